//! Splits lines into cells, supporting the common separators and quoting styles.
//!
//! Each row is a single line, so an unclosed quote cannot swallow later rows. The `csv` crate is not used for reading
//! because it treats a quote after a space as text, and cannot split on runs of spaces.

use std::borrow::Cow;

use crate::input_error::InputError;
use crate::text::check_line_count;

/// The maximum number of lines in a table.
pub const MAX_LINES: usize = 10_000_000;
/// The maximum number of cells in a row.
const MAX_COLUMNS: usize = 4_096;

/// The delimiter between cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Separator {
    Character(char),
    /// Any number of spaces and tabs.
    Spaces,
    /// Each line is one cell.
    None,
}

/// The lines of a table, with the separator that splits them into cells.
#[derive(Clone, Copy, Debug)]
pub struct Table<'a> {
    text: &'a str,
    first_line: u32,
    pub separator: Separator,
}

/// A line that is not blank.
#[derive(Clone, Debug)]
pub struct TableLine<'a> {
    /// The one-based line number.
    pub line: u32,
    /// The cells, unquoted and trimmed.
    pub cells: Vec<Cow<'a, str>>,
    /// An error in splitting the line, which makes its cells unreliable.
    pub error: Option<InputError>,
    text: &'a str,
    /// The table from this row on.
    pub remaining: Table<'a>,
}

impl<'a> Table<'a> {
    /// Returns the table under each possible separator, ordered so that separators least likely to fit by accident come
    /// first.
    pub fn candidates(text: &'a str) -> Result<Vec<Table<'a>>, InputError> {
        check_line_count(text, MAX_LINES)?;
        let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
        let declared = first.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.chars().next());
        if let Some(character) = declared.filter(|character| *character != '"') {
            return Ok(vec![Table { text: rest, first_line: 2, separator: Separator::Character(character) }]);
        }
        let characters = ['\t', ';', '|', ','].map(Separator::Character);
        let separators = characters.into_iter().chain([Separator::Spaces, Separator::None]);
        Ok(separators.map(|separator| Table { text, first_line: 1, separator }).collect())
    }

    /// Returns the rows, comments included. Blank rows and rules such as `|---|---|` are left out.
    pub fn rows(self) -> impl Iterator<Item = TableLine<'a>> {
        let mut remaining = self;
        let rows = self.text.split_inclusive('\n').map(move |text| {
            let row = TableLine::new(text.trim_end_matches(['\n', '\r']), remaining);
            remaining.text = &remaining.text[text.len()..];
            remaining.first_line += 1;
            row
        });
        let is_rule = |cell: &str| cell.bytes().all(|byte| matches!(byte, b'-' | b'=' | b':' | b'+' | b' '));
        rows.filter(move |row| {
            let is_horizontal_rule =
                row.cells.iter().all(|cell| is_rule(cell)) && row.cells.iter().any(|cell| cell.len() > 2);
            (row.width() > 0 || row.error.is_some()) && !is_horizontal_rule && !row.text.starts_with("```")
        })
    }

    pub(super) fn contains_period(self) -> bool {
        self.text.contains('.')
    }

    /// Returns whether any cell may contain a comma, or points between groups of digits as in `1.000.000`. The check
    /// scans the text without splitting rows.
    pub(super) fn may_have_commas_or_groups(self) -> bool {
        let only_separates = self.separator == Separator::Character(',') && !self.text.contains('"');
        let is_group = |part: &[u8]| matches!(part.len(), 2 | 3) && part.iter().all(u8::is_ascii_digit);
        !self.text.is_ascii()
            || !only_separates && self.text.contains(',')
            || self.text.as_bytes().split(|byte| *byte == b'.').skip(1).any(is_group)
    }

    /// Returns the table without its first line.
    pub fn skip_first_line(self) -> Table<'a> {
        let text = self.text.split_once('\n').map_or("", |(_, rest)| rest);
        Table { text, first_line: self.first_line + 1, ..self }
    }

    /// Splits off the rows at the end for which `is_footer` holds, and returns their first cells.
    pub fn strip_footer(&mut self, is_footer: impl Fn(&TableLine<'_>) -> bool) -> Vec<String> {
        let mut labels = Vec::new();
        for line in self.text.split_inclusive('\n').rev() {
            match (Table { text: line, ..*self }).rows().next() {
                Some(row) if is_footer(&row) => labels.push(row.cells[0].to_string()),
                Some(row) if !row.is_comment() || labels.is_empty() => break,
                _ => {}
            }
            self.text = &self.text[..self.text.len() - line.len()];
        }
        labels.reverse();
        labels
    }
}

impl<'a> TableLine<'a> {
    fn new(text: &'a str, remaining: Table<'a>) -> TableLine<'a> {
        let mut row = TableLine { line: remaining.first_line, cells: Vec::new(), error: None, text, remaining };
        if let Some(cells) = split_unquoted(text, remaining.separator) {
            return TableLine { cells, ..row };
        }
        let mut rest = Some(match remaining.separator {
            Separator::Character('|') => {
                text.trim().strip_prefix('|').map_or(text, |inner| inner.strip_suffix('|').unwrap_or(inner))
            }
            Separator::Character(_) => text,
            Separator::Spaces | Separator::None => text.trim(),
        });
        while let Some(text) = rest {
            if row.cells.len() == MAX_COLUMNS {
                row.error = Some(InputError::over_limit(MAX_COLUMNS, "columns"));
                break;
            }
            rest = row.push_cell(text);
        }
        row
    }

    /// Appends the first cell of `text` to the row, and returns the text after its separator.
    fn push_cell(&mut self, text: &'a str) -> Option<&'a str> {
        let separator = self.remaining.separator;
        let text = text.trim_start_matches(|c: char| c.is_whitespace() && separator != Separator::Character(c));
        let (quoted, text) = match text.strip_prefix('"') {
            Some(inner) => {
                let end = closing_quote(inner).unwrap_or_else(|| {
                    self.error = Some(InputError::new("unclosed quote, or line break inside a quoted cell"));
                    inner.len()
                });
                (Some(&inner[..end]), inner.get(end + 1..).unwrap_or(""))
            }
            None => (None, text),
        };
        let split = match separator {
            Separator::Character(character) => text.split_once(character),
            Separator::Spaces => text.split_once([' ', '\t']),
            Separator::None => None,
        };
        let (bare, rest) = split.map_or((text, None), |(bare, rest)| (bare, Some(rest)));
        self.cells.push(match quoted {
            None => bare.trim_end().into(),
            Some(quoted) => (quoted.replace("\"\"", "\"") + bare).trim().to_string().into(),
        });
        rest
    }

    /// Returns the cell of a column; empty beyond the end of the row.
    pub fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", |cell| cell)
    }

    /// Returns the number of cells up to the last that is not empty.
    pub fn width(&self) -> usize {
        self.cells.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1)
    }

    /// Returns whether the line begins with `#` or `//`. Spreadsheet errors such as `#N/A` and `#DIV/0!` are not
    /// comments.
    pub fn is_comment(&self) -> bool {
        let first = self.cell(0);
        let is_error = || {
            first == "#N/A" || first.ends_with(['!', '?']) && !first.contains(|c: char| c == ' ' || c.is_lowercase())
        };
        matches!(first.as_bytes(), [b'/', b'/', ..]) || matches!(first.as_bytes(), [b'#', ..]) && !is_error()
    }

    /// Re-parses a comment without its marker. NumPy writes the header in a comment.
    pub(crate) fn strip_comment_marker(&self) -> TableLine<'a> {
        TableLine::new(self.text.trim_start().trim_start_matches(['#', '/']), self.remaining)
    }
}

/// Splits, in a single pass, a line that has no quotes or padding. Returns `None` for any other line.
fn split_unquoted(text: &str, separator: Separator) -> Option<Vec<Cow<'_, str>>> {
    if text.len() >= MAX_COLUMNS || separator == Separator::Character('|') {
        return None;
    }
    let mut cells = Vec::with_capacity(8);
    let mut start = 0;
    for (index, byte) in text.bytes().enumerate() {
        if byte.is_ascii() && separator == Separator::Character(byte.into()) {
            cells.push(Cow::Borrowed(&text[start..index]));
            start = index + 1;
        } else if !byte.is_ascii_graphic() || byte == b'"' {
            return None;
        }
    }
    cells.push(Cow::Borrowed(&text[start..]));
    Some(cells)
}

/// Returns the byte offset of the first quote that is not doubled.
fn closing_quote(text: &str) -> Option<usize> {
    let mut from = 0;
    loop {
        let quote = from + text[from..].find('"')?;
        if !text[quote + 1..].starts_with('"') {
            return Some(quote);
        }
        from = quote + 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &str, separator: Separator) -> Vec<(u32, Vec<String>)> {
        let rows = Table { text, first_line: 1, separator }.rows();
        rows.map(|row| (row.line, row.cells.iter().map(|cell| cell.to_string()).collect())).collect()
    }

    #[test]
    fn strips_quotes_and_padding() {
        let cells = |line, cells: [&str; 2]| (line, cells.map(String::from).to_vec());
        let expected = [cells(1, ["a", "b"]), cells(3, ["1", "x, \"y\""]), cells(4, ["2", "5\""])];
        assert_eq!(rows("a,b\r\n , \n1, \"x, \"\"y\"\"\" \n2 ,5\"", Separator::Character(',')), expected);
        assert_eq!(rows("| a | b |\n|---|:-:|\n|1|\"x, \"\"y\"\"\"|\n2|5\"", Separator::Character('|')), expected);
        assert_eq!(rows(" a   b\n--- ---\n1\t \"x, \"\"y\"\"\"\n2 5\" \n", Separator::Spaces), expected);
    }

    #[test]
    fn unclosed_quote_affects_only_its_row() {
        let table = Table { text: "1,\"x\n2,z\n", first_line: 1, separator: Separator::Character(',') };
        assert_eq!(table.rows().map(|row| row.error.is_some()).collect::<Vec<_>>(), [true, false]);
    }
}
