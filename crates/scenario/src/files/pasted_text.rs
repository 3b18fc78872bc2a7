//! Splits pasted text into lines, and removes the noise added by terminals, email and chat.

use std::borrow::Cow;
use std::fmt;

use dynamo_sim_data::InputError;
use dynamo_sim_data::text::check_line_count;

/// The maximum number of lines: enough for two `nodetool ring` listings of the largest ring that a scenario may have.
const MAX_LINES: usize = 1 << 21;

/// A source location: a file and a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceLine {
    /// The name of the file.
    pub file: String,
    /// The 1-based line number.
    pub line: usize,
}

impl SourceLine {
    /// Adds this file and line to an error.
    pub fn locate(&self, error: InputError) -> InputError {
        error.in_file(&self.file).on_line(self.line as u32)
    }

    pub fn error(&self, reason: impl Into<String>) -> InputError {
        self.locate(InputError::new(reason))
    }
}

impl fmt::Display for SourceLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// The classification of a line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LineKind {
    /// Not yet consumed by any parser.
    Unused,
    /// A shell prompt with its command, or the fence of a code block. It ends the output above it.
    Prompt,
    Used,
}

pub struct Line {
    pub text: String,
    pub kind: LineKind,
}

pub struct Paste<'a> {
    file: &'a str,
    pub lines: Vec<Line>,
}

impl<'a> Paste<'a> {
    pub fn new(file: &'a str, text: &str) -> Result<Paste<'a>, InputError> {
        check_line_count(text, MAX_LINES).map_err(|error| error.in_file(file))?;
        // A recorded terminal session ends its lines with two carriage returns.
        let raw_lines = text.split('\n').flat_map(|line| line.trim_end_matches('\r').split('\r'));
        Ok(Paste { file, lines: raw_lines.map(parse_line).collect() })
    }

    /// Returns the location of the line at `index`.
    pub fn location(&self, index: usize) -> SourceLine {
        SourceLine { file: self.file.into(), line: index + 1 }
    }
}

fn parse_line(raw: &str) -> Line {
    let sanitized = strip_markup(sanitize(raw));
    // A final backslash stays, because it continues the line in a properties file.
    let text = strip_prefixes(&sanitized);
    let text = if text.trim_end().ends_with('\\') { text } else { strip_line_break(text) };
    let trimmed = text.trim();
    match split_prompt(trimmed) {
        Some((prompt, statement)) if prompt.contains("cqlsh") => {
            Line { text: statement.into(), kind: LineKind::Unused }
        }
        Some(_) => Line { text: trimmed.into(), kind: LineKind::Prompt },
        None if trimmed.starts_with("```") => Line { text: String::new(), kind: LineKind::Prompt },
        None => Line { text: text.trim_end().into(), kind: LineKind::Unused },
    }
}

/// Removes the tags of a code block in HTML, a closing fence after the last cell, and Markdown's escape of underscores.
fn strip_markup(line: String) -> String {
    let unfenced = line.trim_end().strip_suffix("```").filter(|rest| !rest.contains('`') && !rest.trim().is_empty());
    let line = unfenced.unwrap_or(&line).replace("\\_", "_");
    ["<pre>", "</pre>", "<code>", "</code>"].iter().fold(line, |line, tag| line.replace(tag, ""))
}

/// Removes the mark with which Markdown or HTML forces a line break.
fn strip_line_break(line: &str) -> &str {
    let marks = ["\\", "<br>", "<br/>", "<br />", "<BR>"];
    marks.iter().find_map(|mark| line.trim_end().strip_suffix(mark)).unwrap_or(line)
}

/// Strips colours, quote markers and log prefixes from a line.
pub(crate) fn strip_decorations(raw: &str) -> Cow<'_, str> {
    if raw.is_ascii() && !raw.contains('\u{1b}') {
        strip_line_break(strip_prefixes(raw)).into()
    } else {
        strip_line_break(strip_prefixes(&sanitize(raw))).to_string().into()
    }
}

/// Removes colours and invisible characters, and undoes the typography of word processors.
fn sanitize(raw: &str) -> String {
    let mut text = String::with_capacity(raw.len());
    let mut chars = raw.chars();
    while let Some(next) = chars.next() {
        match next {
            '\u{1b}' => match chars.next() {
                Some('[') => _ = chars.find(char::is_ascii_alphabetic),
                // Skips an escape sequence that sets the window's title.
                Some(']') => _ = chars.find(|end| *end == '\u{7}'),
                _ => {}
            },
            '\u{a0}' | '\u{202f}' => text.push(' '),
            '\u{2018}' | '\u{2019}' => text.push('\''),
            '\u{201c}' | '\u{201d}' => text.push('"'),
            '\u{2013}' | '\u{2014}' | '\u{2212}' => text.push('-'),
            '\u{feff}' | '\u{200b}' => {}
            control if control.is_control() && control != '\t' => {}
            other => text.push(other),
        }
    }
    text
}

/// Strips email quote markers and log prefixes, keeping the indentation.
fn strip_prefixes(mut text: &str) -> &str {
    let strippers: [fn(&str) -> Option<&str>; 3] =
        [|text| text.strip_prefix('>'), strip_timestamp, strip_container_prefix];
    while let Some(rest) = strippers.iter().find_map(|strip| strip(text.trim_start())) {
        text = rest.strip_prefix(' ').unwrap_or(rest);
    }
    text
}

/// Strips a leading timestamp such as `2025-01-01T10:00:00.123Z` or `[2025-01-01 10:00:00]`.
fn strip_timestamp(text: &str) -> Option<&str> {
    const PATTERN: &str = "0000-00-00T00:00:00";
    let (time, rest) = text.strip_prefix('[').unwrap_or(text).split_at_checked(PATTERN.len())?;
    let matches_pattern = |(byte, expected): (u8, u8)| match expected {
        b'0' => byte.is_ascii_digit(),
        b'T' => byte == b'T' || byte == b' ',
        symbol => byte == symbol,
    };
    if !time.bytes().zip(PATTERN.bytes()).all(matches_pattern) {
        return None;
    }
    let rest = rest.trim_start_matches(|symbol: char| symbol.is_ascii_digit() || ".,:+-Z]".contains(symbol));
    // Kubernetes log files also name the output stream.
    Some(rest.strip_prefix(" stdout F").unwrap_or(rest))
}

/// Strips a leading `[pod/NAME/CONTAINER]` from kubectl, or `NAME-1  |` from Docker Compose.
fn strip_container_prefix(text: &str) -> Option<&str> {
    if let Some(rest) = text.strip_prefix("[pod/") {
        return Some(rest.split_once(']')?.1);
    }
    let (name, rest) = text.split_once(' ')?;
    let is_numbered = name.rsplit_once(['-', '_']).is_some_and(|(_, number)| number.parse::<u8>().is_ok());
    if is_numbered { rest.trim_start().strip_prefix('|') } else { None }
}

/// Splits a line into a prompt such as `ann@db1:~$` and what was typed after it.
fn split_prompt(line: &str) -> Option<(&str, &str)> {
    let is_end = |(index, symbol): &(usize, char)| {
        "$#>%".contains(*symbol) && line[index + 1..].chars().next().is_none_or(char::is_whitespace)
    };
    let (index, symbol) = line.char_indices().find(is_end)?;
    let head = &line[..index];
    // The prompt may be preceded by the name of a virtual environment.
    let prompt_text = head.strip_prefix('(').and_then(|rest| rest.split_once(") ")).map_or(head, |(_, rest)| rest);
    let first = prompt_text.split(' ').next().unwrap_or("");
    let is_prompt = match symbol {
        // Not a prompt: the line is a YAML comment, or begins with a YAML key.
        _ if head.starts_with('#') || first.ends_with(':') => false,
        '#' if prompt_text.is_empty() => false,
        // An arrow such as `->` is not a prompt.
        '>' if prompt_text.bytes().all(|byte| b"-=".contains(&byte)) => false,
        // `50%` begins a row of percentiles.
        '%' => prompt_text.is_empty() || first.contains('@') && prompt_text.split_whitespace().count() <= 2,
        _ => {
            first == prompt_text || first.contains('@') && prompt_text.split_whitespace().count() <= 2 || first == "PS"
        }
    };
    is_prompt.then(|| (head, line[index + 1..].trim_start()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_prompts_are_distinguished_from_rows_and_comments() {
        let prompts = [
            "$ nodetool status",
            "ann@db1:~$ nodetool ring",
            "[root@db1 conf]# cat cassandra.yaml",
            "(tools) ann@db1 ~ % nodetool status",
            "bash-5.1$",
            "PS C:\\Program Files> nodetool status",
            "\u{1b}[32mann@db1\u{1b}[0m:~$ ls",
            "  ```yaml",
        ];
        for text in prompts {
            assert_eq!(parse_line(text).kind, LineKind::Prompt, "{text}");
        }
        let others =
            ["50%  12.00", "# a comment", "## more", "num_tokens: 4 # few", "note: >", "UN db1 1 KB 4 50% id a"];
        for text in others {
            assert_eq!((parse_line(text).kind, parse_line(text).text.as_str()), (LineKind::Unused, text));
        }
        assert_eq!(parse_line("ann@cqlsh:shop> USE shop;").text, "USE shop;");
        assert_eq!(parse_line("> >   key:\u{a0}\u{2018}a\u{2019}").text, "  key: 'a'");
    }
}
