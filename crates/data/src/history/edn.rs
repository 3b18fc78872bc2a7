//! Parses the subset of EDN that histories use: nil, booleans, integers, strings, keywords, lists, vectors and maps.
//! Tags are ignored in favour of the tagged value, and `#_` discards a value.

use std::fmt;
use std::str::CharIndices;

use super::Problems;

/// The limit on nesting, which is deeper than any real history.
const MAX_DEPTH: u32 = 32;
/// The largest number of values in a file. Each value takes 40 bytes of memory.
const MAX_VALUES: usize = 1 << 25;

/// A value and the line on which it starts.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Node<'a> {
    /// The line number, from 1.
    pub line: u32,
    pub value: Edn<'a>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Edn<'a> {
    Nil,
    Bool(bool),
    Int(i64),
    String(String),
    /// `:keyword`, without its colon
    Keyword(&'a str),
    /// Any other single token, such as a symbol or a number that is not an integer.
    Token(&'a str),
    /// A list, vector or set.
    List(Vec<Node<'a>>),
    /// A map, in the order of the file.
    Map(Vec<(Node<'a>, Node<'a>)>),
}

impl<'a> Edn<'a> {
    /// Returns the value of a keyword in a map.
    pub(crate) fn get(&self, keyword: &str) -> Option<&Edn<'a>> {
        let Edn::Map(entries) = self else { return None };
        let is_wanted = |key: &Node<'_>| key.value == Edn::Keyword(keyword);
        entries.iter().find(|(key, _)| is_wanted(key)).map(|(_, value)| &value.value)
    }
}

/// Returns whether a line begins with a tag or `#_`, rather than a shell-style comment.
pub(crate) fn starts_with_tag(line: &str) -> bool {
    let Some(rest) = line.strip_prefix('#') else { return false };
    let tag = rest.split(['{', '[', '(', ' ']).next().unwrap_or(rest);
    let is_followed = rest[tag.len()..].trim_start().starts_with(['{', '[', '(']);
    rest.starts_with('_')
        || tag.starts_with(|c: char| c.is_alphabetic() || c == ':')
            && (is_followed || tag == rest && tag.contains(['.', '/']))
}

/// Parses all values of a text. A top-level list or vector is flattened into its elements. Stops at the first malformed
/// value.
pub(crate) fn read<'a>(text: &'a str, problems: &mut Problems) -> Vec<Node<'a>> {
    read_all(Reader { rest: text, line: 1, ..Reader::default() }, problems)
}

/// Parses JSON in the same way. Its strings become keywords, unless they have escapes.
pub(crate) fn read_json<'a>(text: &'a str, problems: &mut Problems) -> Vec<Node<'a>> {
    read_all(Reader { rest: text, line: 1, is_json: true, ..Reader::default() }, problems)
}

fn read_all<'a>(mut reader: Reader<'a>, problems: &mut Problems) -> Vec<Node<'a>> {
    let mut all = Vec::new();
    loop {
        match reader.next_value() {
            Ok(None) => return all,
            Ok(Some(Node { value: Edn::List(nodes), .. })) => all.extend(nodes),
            Ok(Some(node)) => all.push(node),
            Err(error) => {
                problems.add(reader.line, "", error.to_string());
                return all;
            }
        }
    }
}

/// An EDN syntax error.
#[derive(Debug)]
pub(crate) enum EdnError {
    TooDeep,
    TooManyValues,
    EofInValue,
    EofInString,
    KeyWithoutValue,
    StrayBracket(char),
    /// An unknown escape sequence, with the text after the backslash.
    UnknownEscape(String),
}

impl fmt::Display for EdnError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EdnError::TooDeep => write!(f, "nesting exceeds the limit of {MAX_DEPTH} levels"),
            EdnError::TooManyValues => write!(f, "the input exceeds the limit of {MAX_VALUES} values"),
            EdnError::EofInValue => f.write_str("unexpected end of file inside a value; the last line is truncated"),
            EdnError::EofInString => f.write_str("unexpected end of file inside a string; the last line is truncated"),
            EdnError::KeyWithoutValue => f.write_str("a map has a key without a value"),
            EdnError::StrayBracket(bracket) => write!(f, "unmatched `{bracket}`"),
            EdnError::UnknownEscape(escape) => write!(f, "invalid escape sequence `\\{escape}`"),
        }
    }
}

/// A streaming reader of EDN values.
#[derive(Default)]
pub(crate) struct Reader<'a> {
    rest: &'a str,
    line: u32,
    value_count: usize,
    /// Whether the reader is parsing the fields of one event in a row, rather than whole events.
    is_row: bool,
    is_json: bool,
}

impl<'a> Reader<'a> {
    /// Continues with the fields of a row of the same file.
    pub(crate) fn begin_row(&mut self, row: &'a str, line: u32) {
        self.rest = row;
        self.line = line;
        self.is_row = true;
    }

    /// Returns the input that has not been read yet.
    pub(crate) fn rest(&self) -> &'a str {
        self.rest
    }

    /// Reads the next value; `None` at the end of the text.
    pub(crate) fn next_value(&mut self) -> Result<Option<Node<'a>>, EdnError> {
        self.skip_ignored(0, !self.is_row)?;
        if self.rest.is_empty() { Ok(None) } else { self.value(0).map(Some) }
    }

    fn take(&mut self, bytes: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(bytes);
        self.line += taken.matches('\n').count() as u32;
        self.rest = rest;
        taken
    }

    /// Skips whitespace, commas, comments and discarded values. Between events, also accepts other languages' comment
    /// markers.
    fn skip_ignored(&mut self, depth: u32, is_between_events: bool) -> Result<(), EdnError> {
        if depth > MAX_DEPTH {
            return Err(EdnError::TooDeep);
        }
        loop {
            let space = self.rest.len()
                - self
                    .rest
                    .trim_start_matches(|c: char| c.is_whitespace() || c == ',' || c == ':' && self.is_json)
                    .len();
            self.take(space);
            if self.rest.starts_with(';') || is_between_events && self.is_at_foreign_comment() {
                self.take(self.rest.find('\n').unwrap_or(self.rest.len()));
            } else if self.rest.starts_with("#_") {
                self.take(2);
                self.value(depth + 1)?;
            } else {
                return Ok(());
            }
        }
    }

    fn is_at_foreign_comment(&self) -> bool {
        ["# ", "#\t", "#\n", "#\r", "## ", "###", "//", "```", "#{:"].iter().any(|marker| self.rest.starts_with(marker))
    }

    fn value(&mut self, depth: u32) -> Result<Node<'a>, EdnError> {
        self.skip_ignored(depth, false)?;
        self.value_count += 1;
        if self.value_count > MAX_VALUES {
            return Err(EdnError::TooManyValues);
        }
        let line = self.line;
        let first = self.rest.chars().next().ok_or(EdnError::EofInValue)?;
        let value = match first {
            '{' => {
                let nodes = self.read_until('}', 1, depth)?;
                if nodes.len() % 2 == 1 {
                    return Err(EdnError::KeyWithoutValue);
                }
                let mut entries = Vec::with_capacity(nodes.len() / 2);
                let mut nodes = nodes.into_iter();
                entries.extend(std::iter::from_fn(|| Some((nodes.next()?, nodes.next()?))));
                Edn::Map(entries)
            }
            '[' => Edn::List(self.read_until(']', 1, depth)?),
            '(' => Edn::List(self.read_until(')', 1, depth)?),
            '"' => {
                let start = self.rest;
                let text = self.text()?;
                let written = &start[1..start.len() - self.rest.len() - 1];
                if self.is_json && written == text { Edn::Keyword(written) } else { Edn::String(text) }
            }
            '#' if self.rest.starts_with("#{") => Edn::List(self.read_until('}', 2, depth)?),
            '#' if self.rest.starts_with("##") => Edn::Token(self.word()),
            // A character literal may be a bracket or a quote.
            '\\' => {
                let start = self.rest;
                self.take(1);
                Edn::Token(&start[..1 + self.word().len()])
            }
            '#' => {
                self.word();
                return self.value(depth + 1);
            }
            '}' | ']' | ')' => return Err(EdnError::StrayBracket(first)),
            _ => match self.word() {
                "nil" => Edn::Nil,
                "null" if self.is_json => Edn::Nil,
                "true" => Edn::Bool(true),
                "false" => Edn::Bool(false),
                word => match (word.strip_prefix(':'), word.strip_suffix('N').unwrap_or(word).parse::<i64>()) {
                    (Some(name), _) => Edn::Keyword(name),
                    (None, Ok(number)) => Edn::Int(number),
                    (None, Err(_)) => Edn::Token(word),
                },
            },
        };
        Ok(Node { line, value })
    }

    fn read_until(&mut self, end: char, opening: usize, depth: u32) -> Result<Vec<Node<'a>>, EdnError> {
        self.take(opening);
        let mut nodes = Vec::new();
        loop {
            self.skip_ignored(depth + 1, depth == 0 && end != '}' && !self.is_row)?;
            if self.rest.starts_with(end) {
                self.take(1);
                nodes.shrink_to_fit();
                return Ok(nodes);
            }
            nodes.push(self.value(depth + 1)?);
        }
    }

    fn word(&mut self) -> &'a str {
        let ends = |c: char| c.is_whitespace() || ",;\"{}[]()".contains(c);
        let first = self.rest.chars().next().map_or(0, char::len_utf8);
        let more = self.rest[first..].find(ends).unwrap_or(self.rest.len() - first);
        self.take(first + more)
    }

    fn text(&mut self) -> Result<String, EdnError> {
        self.take(1);
        let mut text = String::new();
        let mut characters = self.rest.char_indices();
        while let Some((index, c)) = characters.next() {
            match c {
                '"' => {
                    self.take(index + 1);
                    return Ok(text);
                }
                '\\' => match characters.next().map(|(_, escaped)| escaped) {
                    Some('n') => text.push('\n'),
                    Some('t') => text.push('\t'),
                    Some('r') => text.push('\r'),
                    Some('b') => text.push('\u{8}'),
                    Some('f') => text.push('\u{c}'),
                    Some(c @ ('"' | '\\' | '/')) => text.push(c),
                    Some('u') => {
                        let mut units = vec![read_code_unit(&mut characters)?];
                        while characters.as_str().starts_with("\\u") {
                            characters.nth(1);
                            units.push(read_code_unit(&mut characters)?);
                        }
                        for decoded in char::decode_utf16(units) {
                            match decoded {
                                Ok(c) => text.push(c),
                                // Half of a surrogate pair stays escaped, so that different strings remain different.
                                Err(half) => text += &format!("\\u{:x}", half.unpaired_surrogate()),
                            }
                        }
                    }
                    other => return Err(EdnError::UnknownEscape(other.unwrap_or(' ').into())),
                },
                c => text.push(c),
            }
        }
        Err(EdnError::EofInString)
    }
}

/// Reads the four digits after `\u`.
fn read_code_unit(characters: &mut CharIndices<'_>) -> Result<u16, EdnError> {
    let digits: String = characters.take(4).map(|(_, digit)| digit).collect();
    u16::from_str_radix(&digits, 16).map_err(|_| EdnError::UnknownEscape(format!("u{digits}")))
}

/// Quotes and escapes a string for EDN.
pub(crate) fn quote_string(text: &str) -> String {
    let escapes = [('\\', "\\\\"), ('"', "\\\""), ('\n', "\\n"), ('\t', "\\t"), ('\r', "\\r")];
    let escaped = |c: char| match escapes.iter().find(|(known, _)| *known == c) {
        Some((_, escape)) => escape.to_string(),
        None if c.is_control() => format!("\\u{:04x}", u32::from(c)),
        None => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_maps_with_line_numbers() {
        let mut problems = Problems::default();
        let text = "; a history\n[{:process 3, :f :cas, :value [1 nil]}\n #jepsen.op{:key \"a \\\"b\\\"\"}]";
        let nodes = read(text, &mut problems);
        assert!(problems.is_empty(), "{}", problems.text("x"));
        assert_eq!(nodes.iter().map(|node| node.line).collect::<Vec<_>>(), [2, 3]);
        assert_eq!(nodes[0].value.get("process"), Some(&Edn::Int(3)));
        assert_eq!(nodes[1].value.get("key"), Some(&Edn::String("a \"b\"".into())));
    }

    #[test]
    fn truncated_or_malformed_input_is_reported_with_its_line() {
        for (text, expected) in [
            ("{:a 1}\n{:b", "2: unexpected end of file"),
            ("{:a}", "1: a map has a key without"),
            ("\n)", "2: unmatched `)`"),
            ("\"ab", "1: unexpected end of file inside a string"),
            (&"[".repeat(99), "1: nesting exceeds the limit"),
            ("\"\\q\"", "1: invalid escape sequence `\\q`"),
        ] {
            let mut problems = Problems::default();
            read(text, &mut problems);
            assert!(problems.text("x").contains(expected), "{text}: {}", problems.text("x"));
        }
    }
}
