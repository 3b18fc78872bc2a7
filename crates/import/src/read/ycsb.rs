//! Parses the properties of a YCSB workload file, which Java reads as `name=value`, `name: value` or `name value`.

use std::ops::Range;

use dynamo_sim_data::files::{is_workload_property, split_property};
use dynamo_sim_scenario::files::{LineKind, Paste, SourceLine};

use super::settings::is_setting;

#[derive(Clone, Debug)]
pub struct Property {
    pub name: String,
    pub value: String,
    pub location: SourceLine,
}

/// Reads the properties in line order. The paste is split into sections at shell prompts, and a section is read only if
/// it has a property that is typical of YCSB. Java would accept any line as a property, so in a section that also has
/// other content, a line counts only if it is such a typical property or uses `=`.
pub(super) fn read(paste: &mut Paste<'_>) -> Vec<Property> {
    let mut found = Vec::new();
    let mut start = 0;
    while start < paste.lines.len() {
        let end = start + paste.lines[start..].iter().take_while(|line| line.kind != LineKind::Prompt).count();
        found.extend(read_output(paste, start..end));
        start = end + 1;
    }
    found
}

fn read_output(paste: &mut Paste<'_>, output: Range<usize>) -> Vec<Property> {
    let lines = logical_lines(paste, output.clone());
    let mut found = Vec::new();
    if !lines.iter().any(|(_, text)| is_workload_property(text)) {
        return found;
    }
    let is_alone = paste.lines[output].iter().all(|line| line.kind == LineKind::Unused)
        && !lines.iter().filter_map(|(_, text)| split_property(text)).any(|(name, ..)| is_setting(name));
    for (indices, text) in lines {
        if let Some((name, separator, value)) = split_property(&text)
            && (is_alone || separator == '=' || is_workload_property(&text))
        {
            found.push(Property { name: name.into(), value: unescape(value), location: paste.location(indices.start) });
            for line in &mut paste.lines[indices] {
                line.kind = LineKind::Used;
            }
        }
    }
    found
}

/// Returns the unused lines with continuations joined, and their index ranges. An odd number of trailing backslashes
/// continues a line, unless it is a comment.
fn logical_lines(paste: &Paste<'_>, output: Range<usize>) -> Vec<(Range<usize>, String)> {
    let mut lines = Vec::<(Range<usize>, String)>::new();
    let mut continued = None;
    for index in output.filter(|index| paste.lines[*index].kind == LineKind::Unused) {
        let text = paste.lines[index].text.as_str();
        let is_continued = (text.len() - text.trim_end_matches('\\').len()) % 2 == 1;
        let text = &text[..text.len() - usize::from(is_continued)];
        let unfinished = if continued == Some(index) { lines.last_mut() } else { None };
        match unfinished {
            Some((indices, joined)) => {
                indices.end = index + 1;
                joined.push_str(text.trim_start());
            }
            None if text.trim_start().starts_with(['#', '!']) => continue,
            None => lines.push((index..index + 1, text.into())),
        }
        continued = is_continued.then_some(index + 1);
    }
    lines
}

/// Resolves Java's escapes. A malformed one becomes U+FFFD, which no valid number or name contains.
fn unescape(value: &str) -> String {
    let mut text = String::new();
    let mut chars = value.chars();
    while let Some(next) = chars.next() {
        text.push(match (next == '\\').then(|| chars.next()).flatten() {
            None => next,
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\u{c}',
            Some('u') => {
                let code = (0..4).try_fold(0, |code, _| Some(code * 16 + chars.next()?.to_digit(16)?));
                code.and_then(char::from_u32).unwrap_or(char::REPLACEMENT_CHARACTER)
            }
            Some(other) => other,
        });
    }
    text
}
