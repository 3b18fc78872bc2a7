//! Locates the separator, header and data of a table among titles, comments and totals, and parses columns of
//! quantities. All table parsers build on this module, and interpret the columns themselves.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::pluralize;

use super::FileErrors;
use super::heading::{Heading, is_unit};
use super::table::{Separator, Table, TableLine};
use crate::input_error::InputError;
use crate::quantity::{DecimalMark, Dimension, Numeral, ParseContext, ParsedUnit, QuantityError, normalize_ascii};
use crate::text::excerpt;

/// The number of leading rows that are searched for the header.
const HEADER_SEARCH_ROWS: usize = 256;

/// Placeholders for a missing value, in lower case.
const MISSING: [&str; 12] = ["", "-", "--", "–", "—", "n/a", "#n/a", "na", "<na>", "nan", "null", "none"];

/// The labels of rows that summarise those above them, in lower case.
const SUMMARIES: [&str; 13] = [
    "total",
    "totals",
    "grand total",
    "sum",
    "summe",
    "count",
    "mean",
    "average",
    "avg",
    "std",
    "median",
    "min",
    "max",
];

/// A table whose header and data have been found.
pub struct Sheet<'a> {
    /// One heading per column; empty if there is no header.
    pub headings: Vec<Heading>,
    /// The line number of the header, or of the first data row if there is no header.
    pub line: u32,
    /// Notices about guesses and skipped input.
    pub notices: Vec<String>,
    header: Option<TableLine<'a>>,
    /// Titles and comments above the header.
    preamble: Vec<TableLine<'a>>,
    body: Table<'a>,
}

/// A column of quantities.
#[derive(Clone, Copy)]
pub struct QuantityColumn {
    pub index: usize,
    pub dimension: Dimension,
    pub context: ParseContext,
}

impl<'a> Sheet<'a> {
    /// Opens a table by its column names. `score` counts the expected names in a row, and the first row with the best
    /// score is the header.
    pub fn parse_with_header(text: &'a str, score: impl Fn(&[Heading]) -> usize) -> Result<Sheet<'a>, FileErrors> {
        let mut best: Option<((usize, bool), TableLine<'a>)> = None;
        let tables = Table::candidates(text)?;
        for (table, row) in
            tables.iter().flat_map(|table| table.rows().take(HEADER_SEARCH_ROWS).map(move |row| (table, row)))
        {
            let is_comment = row.is_comment();
            let row = if is_comment { row.strip_comment_marker() } else { row };
            if row.cells.len() > 1 || best.is_none() && table.separator == Separator::None {
                let rank = (score(&headings(&row)), !is_comment);
                if best.as_ref().is_none_or(|(best, _)| rank > *best) {
                    best = Some((rank, row));
                }
            }
        }
        let (_, header) = best.ok_or_else(no_rows_error)?;
        let table =
            tables.into_iter().find(|table| table.separator == header.remaining.separator).ok_or_else(no_rows_error)?;
        Ok(Sheet::with_header(table, header))
    }

    /// Parses a numeric table with at least `min_columns` columns. The header, if any, is the non-numeric row above the
    /// data that has the most cells.
    pub fn parse_numeric(text: &'a str, min_columns: usize) -> Result<Sheet<'a>, FileErrors> {
        let tables = Table::candidates(text)?;
        let layouts = || tables.iter().filter_map(|table| Layout::find(*table));
        let is_wide = |layout: &Layout<'_>| layout.first.cells.len() >= min_columns;
        let layout = layouts().find(|layout| is_wide(layout) && layout.is_consistent(min_columns));
        if let Some(layout) = layout.or_else(|| layouts().find(is_wide)) {
            return Ok(layout.into_sheet(min_columns));
        }
        // No cell looks like a number. Assuming the usual layout gives errors that name the offending cells.
        let first_rows = tables.iter().filter_map(|table| Some((*table, table.rows().find(|row| !row.is_comment())?)));
        let usable = first_rows.filter(|(table, _)| table.separator != Separator::Spaces);
        let (table, header) = usable.max_by_key(|(_, row)| row.cells.len()).ok_or_else(no_rows_error)?;
        Ok(if header.cells.iter().any(|cell| is_numeric(cell)) {
            Sheet::without_header(table, header)
        } else {
            Sheet::with_header(table, header)
        })
    }

    /// Parses a headerless table with known column `names`. Returns `None` unless the first row matches the format.
    pub(crate) fn parse_headerless(
        text: &'a str,
        names: &[&str],
        is_row: impl Fn(&TableLine<'_>) -> bool,
    ) -> Option<Sheet<'a>> {
        let first = |table: Table<'a>| Some((table, table.rows().find(|row| !row.is_comment())?));
        let mut first_rows = Table::candidates(text).ok()?.into_iter().filter_map(first);
        let (table, first) =
            first_rows.find(|(_, row)| (row.width()..=row.cells.len()).contains(&names.len()) && is_row(row))?;
        Some(Sheet {
            headings: names.iter().copied().map(Heading::new).collect(),
            ..Sheet::without_header(table, first)
        })
    }

    /// Creates a headerless sheet whose data starts at `first`.
    fn without_header(table: Table<'a>, first: TableLine<'a>) -> Sheet<'a> {
        let preamble: Vec<TableLine<'a>> = table.rows().take_while(|row| row.line < first.line).collect();
        let mut titles = preamble.iter().filter(|row| !row.is_comment());
        let notice = titles.next().map(|title| match titles.next_back() {
            None => format!("skipped line {} as a title ({})", title.line, excerpt(title.cell(0))),
            Some(last) => format!("skipped lines {} to {}, which look like titles", title.line, last.line),
        });
        let notices = notice.into_iter().collect();
        Sheet { headings: Vec::new(), line: first.line, notices, header: None, preamble, body: first.remaining }
    }

    fn with_header(table: Table<'a>, header: TableLine<'a>) -> Sheet<'a> {
        let mut headings = headings(&header);
        let mut body = header.remaining.skip_first_line();
        if let Some(units) = body.rows().next().filter(is_row_of_units) {
            headings.resize(headings.len().max(units.width()), Heading::default());
            for (heading, cell) in headings.iter_mut().zip(&units.cells) {
                heading.unit = Heading::new(&format!("({})", cell.trim_matches(['(', ')', '[', ']'])))
                    .unit
                    .filter(|unit| is_unit(unit))
                    .or(heading.unit.take());
            }
            body = units.remaining.skip_first_line();
        }
        Sheet { headings, body, header: Some(header.clone()), ..Sheet::without_header(table, header) }
    }

    /// Returns whether cells are separated by runs of spaces, so that an empty cell leaves no trace.
    pub(crate) fn is_space_separated(&self) -> bool {
        self.body.separator == Separator::Spaces
    }

    /// Drops summary rows, such as totals and averages, from the end of the data.
    pub(crate) fn skip_summaries(&mut self) {
        let labels = self.body.strip_footer(|row| is_summary(row.cell(0)));
        if let Some(label) = labels.first() {
            self.notices.push(format!("skipped the summary rows at the end, starting at {}", excerpt(label)));
        }
    }

    /// Returns the rows of data.
    pub fn rows(&self) -> impl Iterator<Item = TableLine<'a>> {
        self.rows_and_comments().filter(|row| !row.is_comment())
    }

    /// Returns the rows below the header, including comments. Repeated headers, as in concatenated files, are skipped.
    pub(crate) fn rows_and_comments(&self) -> impl Iterator<Item = TableLine<'a>> {
        self.body.rows().filter(|row| self.header.as_ref().is_none_or(|header| header.cells != row.cells))
    }

    /// Returns an error if the row is malformed, or if its cell count suggests misaligned columns.
    pub fn check_width(&self, row: &TableLine<'_>, min_cells: usize, max_cells: usize) -> Result<(), InputError> {
        if let Some(error) = &row.error {
            return Err(error.clone());
        }
        if row.cells.len() >= min_cells && row.width() <= max_cells {
            return Ok(());
        }
        let has_commas = row.width() > max_cells && self.body.separator == Separator::Character(',');
        let count = if row.width() > max_cells { row.width() } else { row.cells.len() };
        let cells = pluralize(count, "cell");
        let error = InputError::new(format!("this row has {cells}, but line {} has {max_cells}", self.line));
        Err(if has_commas { error.hint("put quotes around cells that contain a comma") } else { error })
    }

    /// Detects the decimal mark used in these columns.
    pub fn detect_decimal_mark(&mut self, columns: &[usize]) -> DecimalMark {
        let mut mark = DecimalMark::Unknown;
        let mut point_example = None;
        let mut comma_example = None;
        // In most files nothing can contradict the first decimal point, which saves a pass over their rows.
        let is_plain = !self.body.may_have_commas_or_groups();
        if is_plain && !self.body.contains_period() {
            return mark;
        }
        for row in self.rows() {
            if is_plain && mark == DecimalMark::Point {
                break;
            }
            for cell in columns.iter().map(|column| row.cell(*column)).filter(|cell| cell.contains(['.', ','])) {
                let plain = normalize_ascii(cell);
                let Some((numeral, _)) =
                    Numeral::parse_prefix(&plain).filter(|(_, rest)| rest.is_empty() || is_unit(rest))
                else {
                    continue;
                };
                mark = mark.merge(numeral.decimal_mark());
                let is_unseparated =
                    self.body.separator == Separator::None && numeral.decimal_mark() == DecimalMark::Comma;
                if comma_example.is_none() && (numeral.depends_on_mark(DecimalMark::Comma) || is_unseparated) {
                    comma_example = Some(excerpt(cell));
                }
                if point_example.is_none() && numeral.depends_on_mark(DecimalMark::Point) {
                    point_example = Some(excerpt(cell));
                }
            }
        }
        // Spreadsheets write semicolons where the decimal mark is a comma, so `1.250` may well be 1250.
        if mark == DecimalMark::Unknown && self.body.separator == Separator::Character(';') {
            mark = DecimalMark::Mixed;
        }
        let guess = match mark {
            DecimalMark::Point => point_example.map(|cell| (cell, "point")),
            DecimalMark::Comma => comma_example.map(|cell| (cell, "comma")),
            DecimalMark::Unknown | DecimalMark::Mixed => None,
        };
        self.notices.extend(
            guess.map(|(cell, name)| {
                format!("assuming that the decimal separator is a {name} in numbers such as {cell}")
            }),
        );
        mark
    }

    /// Creates a column whose default unit comes from its heading.
    pub fn column(
        &mut self,
        index: usize,
        dimension: Dimension,
        mark: DecimalMark,
    ) -> Result<QuantityColumn, FileErrors> {
        let unit = self.headings.get(index).map(|heading| heading.unit_factor(dimension, &mut self.notices));
        let unit = unit.transpose().map_err(|error| error.on_line(self.line))?.flatten();
        Ok(QuantityColumn {
            index,
            dimension,
            context: ParseContext { decimal_mark: mark, default_unit: unit, is_measured: true },
        })
    }

    /// Sets the column's default unit from a title or comment, unless it already has one.
    pub fn inherit_unit(&mut self, column: &mut QuantityColumn) {
        if column.context.default_unit.is_some() {
            return;
        }
        let cells = self.preamble.iter().rev().flat_map(|row| row.cells.iter().map(move |cell| (row.line, cell)));
        for (line, heading) in cells.map(|(line, cell)| (line, Heading::from_prose(cell))) {
            if let (ParsedUnit::Known(factor), Some(word)) = (heading.parse_unit(column.dimension), heading.unit) {
                column.context.default_unit = Some(factor);
                return self.notices.push(format!("using the unit {word:?} from line {line}"));
            }
        }
    }
}

impl QuantityColumn {
    /// Parses the row's cell into nanoseconds or bytes, rounded down. Returns `None` if the value is missing.
    pub fn parse_amount(&self, row: &TableLine<'_>) -> Result<Option<u64>, InputError> {
        let cell = row.cell(self.index);
        if cell.is_empty() {
            return Ok(None);
        }
        if let Some(amount) = self.parse_plain_amount(cell) {
            return Ok(Some(amount));
        }
        let mut context = self.context;
        // Bytes have no fractions, so `1.500` of them may well be 1500.
        if context.decimal_mark == DecimalMark::Unknown && self.counts_bytes() && !cell.contains(char::is_alphabetic) {
            context.decimal_mark = DecimalMark::Mixed;
        }
        match self.dimension.parse(cell, context).map(|amount| u64::try_from(amount.floor())) {
            Ok(Ok(amount)) if amount <= Span::MAX.0 => Ok(Some(amount)),
            Ok(_) => Err(InputError::new("value is too large").got(excerpt(cell))),
            Err(_) if is_missing(cell) => Ok(None),
            Err(error) => Err(self.cell_error(&error, cell)),
        }
    }

    fn counts_bytes(&self) -> bool {
        self.dimension == Dimension::Size && self.context.default_unit.is_some_and(|unit| unit.floor() == 1)
    }

    /// Parses a cell of digits with at most one decimal point. This fast path bypasses the full quantity parser.
    fn parse_plain_amount(&self, cell: &str) -> Option<u64> {
        let unit = u64::try_from(self.context.default_unit.filter(|unit| unit.scale == 0)?.digits).ok()?;
        let mark = self.context.decimal_mark;
        let is_point_decimal = mark == DecimalMark::Point || mark == DecimalMark::Unknown && !self.counts_bytes();
        let mut digits = 0_u64;
        let mut decimals = None;
        for (index, byte) in cell.bytes().enumerate() {
            match byte {
                b'0'..=b'9' => digits = digits.checked_mul(10)?.checked_add(u64::from(byte - b'0'))?,
                b'.' if is_point_decimal && index > 0 && decimals.is_none() => decimals = Some(cell.len() - index - 1),
                _ => return None,
            }
        }
        let amount = digits.checked_mul(unit)? / 10_u64.checked_pow(decimals.unwrap_or(0) as u32)?;
        (amount <= Span::MAX.0).then_some(amount)
    }

    /// Parses the row's cell into whole nanoseconds or bytes. A missing value is an error.
    pub fn parse_required_amount(&self, row: &TableLine<'_>) -> Result<u64, InputError> {
        self.parse_amount(row)?.ok_or_else(|| InputError::new("missing value"))
    }

    /// Converts a cell's parse error into a user-facing error.
    pub(crate) fn cell_error(&self, error: &QuantityError, cell: &str) -> InputError {
        let unit = if self.dimension == Dimension::Time { "ms" } else { "bytes" };
        match error {
            QuantityError::MissingUnit => InputError::new(format!("{} has no unit", excerpt(cell)))
                .hint(format!("add a unit to the value, or a suffix such as `_{unit}` to the column name")),
            QuantityError::NotANumber => InputError::new("expected a number").got(excerpt(cell)),
            QuantityError::Negative => InputError::new("must not be negative").got(excerpt(cell)),
            _ => self.dimension.to_input_error(error, cell),
        }
    }
}

/// The position of the header and the data in a table, under one choice of separator.
struct Layout<'a> {
    table: Table<'a>,
    /// The rows above the first numeric row.
    above: Vec<TableLine<'a>>,
    first: TableLine<'a>,
}

impl<'a> Layout<'a> {
    fn find(table: Table<'a>) -> Option<Layout<'a>> {
        let mut rows: Vec<TableLine<'a>> = table.rows().take(HEADER_SEARCH_ROWS).collect();
        let numeric: Vec<bool> =
            rows.iter().map(|row| !row.is_comment() && row.cells.iter().any(|cell| is_numeric(cell))).collect();
        // Notes such as `Rows,1000` may stand above the header, which has more cells than any of them.
        let mut max_filled = 0;
        let mut header = 0;
        for (index, row) in rows.iter().enumerate().filter(|(_, row)| !row.is_comment()) {
            if !numeric[index] && count_filled(row) > max_filled.max(2) && numeric.get(index + 1) == Some(&true) {
                header = index;
            }
            max_filled = max_filled.max(if numeric[index] { row.width() } else { count_filled(row) });
        }
        let first = header + numeric[header..].iter().position(|is_numeric| *is_numeric)?;
        rows.truncate(first + 1);
        let first = rows.pop()?;
        Some(Layout { table, above: rows, first })
    }

    /// Returns whether the header and the numbers agree on the separator.
    fn is_consistent(&self, min_columns: usize) -> bool {
        let cells = &self.first.cells;
        let before = self.above.iter().rfind(|row| !row.is_comment()).cloned();
        let before = before.or_else(|| {
            if min_columns == 1 && self.commented_header(cells.len()).is_none() {
                self.commented_header(1)
            } else {
                None
            }
        });
        let is_padding = cells.iter().any(|cell| cell.ends_with([',', ';']));
        let agrees =
            |width: fn(usize, usize) -> bool| before.as_ref().is_none_or(|row| width(row.cells.len(), cells.len()));
        match self.table.separator {
            Separator::None => true,
            Separator::Character(_) => cells.len() > 1 && !is_padding && agrees(|header, _| header > 1),
            Separator::Spaces => {
                let has_loose_unit = cells.iter().skip(1).any(|cell| is_unit(&normalize_ascii(cell)));
                cells.len() > 1 && !has_loose_unit && (min_columns > 1 || agrees(|header, data| header == data))
            }
        }
    }

    /// Returns the last comment line with `width` cells, preferably one that names a unit.
    fn commented_header(&self, width: usize) -> Option<TableLine<'a>> {
        let comments = self.above.iter().filter(|row| row.is_comment()).map(TableLine::strip_comment_marker);
        let is_named = |row: &TableLine<'_>| {
            row.cells.iter().all(|cell| !cell.contains(|c: char| c.is_ascii_digit()) || !cell.contains(' '))
        };
        let has_unit =
            |row: &TableLine<'_>| headings(row).iter().any(|heading| heading.unit.as_deref().is_some_and(is_unit));
        comments
            .filter(|row| row.cells.len() == width && is_named(row) && (width > 1 || has_unit(row)))
            .max_by_key(has_unit)
    }

    fn into_sheet(self, min_columns: usize) -> Sheet<'a> {
        // A data row with a word in place of its number has as many cells as the header, so the cell count alone cannot
        // identify the header.
        let is_header = |row: &TableLine<'_>| headings(row).iter().any(Heading::is_quantity);
        let candidates = self
            .above
            .iter()
            .filter(|row| !row.is_comment() && row.cells.len() >= min_columns && count_filled(row) > 0);
        let header = candidates.max_by_key(|row| (!is_row_of_units(row), count_filled(row), is_header(row))).cloned();
        // In a triangular matrix below `# ms,a,b`, the first row may contain no number.
        let commented = self.commented_header(self.first.cells.len());
        let header = match (header, commented) {
            (Some(header), Some(commented)) if count_filled(&header) == 1 && count_filled(&commented) > 1 => {
                Some(commented)
            }
            (header, commented) => header.or(commented),
        };
        match header {
            Some(header) => Sheet::with_header(self.table, header),
            None => Sheet::without_header(self.table, self.first),
        }
    }
}

pub fn no_rows_error() -> FileErrors {
    FileErrors::for_file("the file has no data rows")
}

fn headings(row: &TableLine<'_>) -> Vec<Heading> {
    row.cells[..row.width()].iter().map(|cell| Heading::new(cell)).collect()
}

/// Returns the number of cells that hold a value.
fn count_filled(row: &TableLine<'_>) -> usize {
    row.cells.iter().filter(|cell| !is_missing(cell)).count()
}

pub fn is_missing(cell: &str) -> bool {
    MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
}

pub fn is_summary(label: &str) -> bool {
    let label = label.trim_end_matches(':');
    SUMMARIES.iter().any(|word| word.eq_ignore_ascii_case(label))
}

/// Returns whether a cell looks like a number. A misspelled unit is accepted, so that the row is not skipped as a
/// title.
pub fn is_numeric(cell: &str) -> bool {
    let is_short = |rest: &str| rest.len() <= 4 && !rest.contains(|c: char| c.is_ascii_digit());
    let cell = normalize_ascii(cell);
    Numeral::parse_prefix(&cell).is_some_and(|(_, rest)| {
        is_short(rest) || is_unit(rest) || Dimension::Time.parse(&cell, ParseContext::default()).is_ok()
    })
}

/// Returns whether a row has nothing but units, or dashes for columns without one.
fn is_row_of_units(row: &TableLine<'_>) -> bool {
    let is_unit = |cell: &str| Heading::new(cell).is_bare_unit() || cell == "B";
    row.cells.iter().all(|cell| cell.is_empty() || cell == "-" || is_unit(cell))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::decimal::Decimal;

    proptest! {
        #[test]
        fn fast_path_matches_full_parser(cell in "[0-9.]{1,4}\\.?[0-9]{0,4}|[0-9.]{15,22}", power in -1..10) {
            for mark in [DecimalMark::Unknown, DecimalMark::Point, DecimalMark::Comma, DecimalMark::Mixed] {
                let context = ParseContext { decimal_mark: mark, default_unit: Some(Decimal::whole(1).shifted(power)), is_measured: true };
                let column = QuantityColumn { index: 0, dimension: Dimension::Time, context };
                if let Some(amount) = column.parse_plain_amount(&cell) {
                    prop_assert_eq!(Dimension::Time.parse(&cell, context).map(Decimal::floor), Ok(amount.into()));
                }
            }
        }
    }

    #[test]
    fn detects_mixed_decimal_marks_in_later_rows() {
        for last in ["\"2,5\"", "1.000.000", "1.00.000"] {
            let text = format!("host,ms\na,0.5\nb,0.7\nc,{last}\n");
            assert_eq!(
                Sheet::parse_numeric(&text, 1).expect("a table").detect_decimal_mark(&[1]),
                DecimalMark::Mixed,
                "{last}"
            );
        }
    }
}
