//! Parses the reference data that a figure is compared with: a table of points, or the output of `predict`.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::files::{FileErrors, unescape_formula};
use dynamo_sim_data::quantity::{Dimension, ParseContext, QuantityError};
use dynamo_sim_data::text::{escape_control_chars, excerpt, normalize_text};
use dynamo_sim_data::{Decimal, InputError, quantity};

use super::heading::Heading;
use super::sheet::{Sheet, is_missing, is_numeric, is_summary};
use super::table::{Table, TableLine};
use crate::values::quantity::AxisUnit;
use crate::values::scalars::parse_duration;

const PREDICTION_HEADINGS: [&str; 3] = ["source", "metric", "value"];
/// The accepted headings for the column of curve names.
const CURVE_NAME_HEADINGS: [&str; 6] = ["series", "label", "name", "curve", "dataset", "legend"];
const DEFAULT_CURVE_NAME: &str = "reference";

pub enum Reference {
    Curves(Curves),
    Predictions(Vec<Prediction>),
}

pub struct Curves {
    /// The headings of the columns other than x, y and `series`. They may name axes of a sweep.
    pub extra_headings: Vec<String>,
    pub points: Vec<ReferencePoint>,
}

pub struct ReferencePoint {
    pub line: u32,
    pub series: String,
    pub x: Amount,
    pub y: Amount,
    /// The point's cells in the columns [`Curves::extra_headings`]; `None` for an empty cell.
    pub extra_cells: Vec<Option<String>>,
}

#[derive(Clone, Copy)]
pub struct Amount {
    pub value: f64,
    /// `None` for a bare number, which has the unit of the figure's axis. A percentage has [`AxisUnit::None`].
    pub unit: Option<AxisUnit>,
}

/// The predicted fraction of stale reads at one time after a write.
pub struct Prediction {
    /// The cells of the prediction's row, by column. They identify the setting.
    pub cells: Vec<(String, String)>,
    pub after_ms: f64,
    pub stale: f64,
}

/// The layout of a table of points.
struct ColumnLayout {
    /// The x and y columns of each curve. Plot digitisers write one pair per curve, side by side.
    pairs: Vec<[usize; 2]>,
    /// The name of each pair.
    titles: Vec<String>,
    /// The column that names the curve of each row.
    name_column: Option<usize>,
    width: usize,
}

/// Parses a table of points or of predictions. Also returns notices about anything that was guessed or skipped.
pub fn read(file: &str, text: &str) -> Result<(Reference, Vec<String>), InputError> {
    let text = normalize_text(text);
    let is_known = |heading: &&Heading| {
        is_axis_heading(heading, "x") || is_axis_heading(heading, "y") || PREDICTION_HEADINGS.contains(&&*heading.name)
    };
    let sheet = Sheet::parse_with_header(&text, |headings| headings.iter().filter(is_known).count());
    let mut sheet = sheet.map_err(|errors: FileErrors| errors.errors[0].clone().in_file(file))?;
    let column = |name: &str| sheet.headings.iter().rposition(|heading| heading.name == name);
    let reference = if let [Some(source), Some(metric), Some(value)] = PREDICTION_HEADINGS.map(column) {
        parse_predictions(&mut sheet, [source, metric, value]).map(Reference::Predictions)
    } else if let Some(columns) =
        layout_from_header(&mut sheet, &text).or_else(|| layout_from_position(&mut sheet, &text))
    {
        parse_curves(&mut sheet, &columns).map(Reference::Curves)
    } else {
        Err(InputError::new("the header must have columns named x and y")
            .on_line(sheet.line)
            .hint("write `series,x,y`, or pass the output of `predict --format csv`"))
    };
    Ok((reference.map_err(|error| error.in_file(file))?, sheet.notices))
}

/// Returns whether a heading is `letter`, optionally numbered: `x`, `x2`, or `X.1` as pandas renames duplicates.
fn is_axis_heading(heading: &Heading, letter: &str) -> bool {
    heading.name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '_') == letter
}

fn layout_from_header(sheet: &mut Sheet<'_>, text: &str) -> Option<ColumnLayout> {
    let width = sheet.headings.len();
    let [xs, ys] = ["x", "y"].map(|letter| {
        (0..width).filter(|column| is_axis_heading(&sheet.headings[*column], letter)).collect::<Vec<_>>()
    });
    // Several y columns may share the preceding x column.
    let x_column_for = |index: usize, y: usize| {
        if xs.len() == ys.len() { xs.get(index) } else { xs.iter().rfind(|x| **x < y).or(xs.first()) }
    };
    let pairs: Vec<[usize; 2]> =
        ys.iter().enumerate().filter_map(|(index, &y)| Some([*x_column_for(index, y)?, y])).collect();
    pairs.first()?;
    let titles = read_titles(sheet, text, &pairs).unwrap_or_else(|| match pairs.len() {
        1 => vec![DEFAULT_CURVE_NAME.into()],
        count => (1..=count).map(|index| format!("{DEFAULT_CURVE_NAME} {index}")).collect(),
    });
    let names =
        CURVE_NAME_HEADINGS.iter().find_map(|name| sheet.headings.iter().position(|heading| heading.name == *name));
    Some(ColumnLayout { pairs, titles, name_column: names.or_else(|| guess_name_column(sheet)), width })
}

/// Reads the names of side-by-side curves from the row above the header.
fn read_titles(sheet: &mut Sheet<'_>, text: &str, pairs: &[[usize; 2]]) -> Option<Vec<String>> {
    if pairs.len() < 2 {
        return None;
    }
    let separator = sheet.rows().next()?.remaining.separator;
    let table = Table::candidates(text).ok()?.into_iter().find(|table| table.separator == separator)?;
    let above = table.rows().take_while(|row| row.line < sheet.line).last()?;
    let title = |[x, y]: &[usize; 2]| [above.cell(*y), above.cell(*x)].into_iter().find(|cell| !cell.is_empty());
    let titles: Vec<&str> = pairs.iter().filter_map(title).collect();
    if BTreeSet::from_iter(&titles).len() != pairs.len() {
        return None;
    }
    // This replaces the notice that the row is skipped.
    sheet.notices = vec![format!("using line {} for the curve names", above.line)];
    Some(titles.into_iter().map(String::from).collect())
}

/// Finds the first non-numeric column that splits the rows into several curves.
fn guess_name_column(sheet: &mut Sheet<'_>) -> Option<usize> {
    let rows: Vec<TableLine<'_>> = sheet.rows().filter(|row| !is_summary(row.cell(0))).collect();
    let splits_rows = |column: &usize| {
        let labels: BTreeSet<&str> = rows.iter().map(|row| row.cell(*column)).collect();
        (2..=rows.len() / 2).contains(&labels.len())
            && labels.iter().all(|label| !label.is_empty() && !is_numeric(label))
    };
    let column = (0..sheet.headings.len()).find(splits_rows)?;
    sheet.notices.push(format!("using column {} for the curve names", excerpt(&sheet.headings[column].text)));
    Some(column)
}

/// Replaces `sheet` by a headerless one, if the text has exactly the columns `x,y` or `series,x,y`.
fn layout_from_position<'a>(sheet: &mut Sheet<'a>, text: &'a str) -> Option<ColumnLayout> {
    let headerless = Sheet::parse_numeric(text, 2).ok().filter(|headerless| headerless.headings.is_empty())?;
    let first = headerless.rows().next()?;
    let (width, names, order) = match first.width() {
        2 => (2, None, "x,y"),
        3 if !is_numeric(first.cell(0)) => (3, Some(0), "series,x,y"),
        _ => return None,
    };
    *sheet = headerless;
    sheet.notices.push(format!("the file has no header; assuming the columns are {order}"));
    Some(ColumnLayout {
        pairs: vec![[width - 2, width - 1]],
        titles: vec![DEFAULT_CURVE_NAME.into()],
        name_column: names,
        width,
    })
}

/// Returns the rows without trailing summary rows, such as `mean`. A label that occurs in several rows is not a
/// summary, but the name of a curve.
fn rows_without_summaries<'a>(sheet: &mut Sheet<'a>, names: Option<usize>) -> Vec<TableLine<'a>> {
    let mut rows: Vec<TableLine<'a>> = sheet.rows().collect();
    let is_total = |row: &TableLine<'_>, column: usize| {
        is_summary(row.cell(column)) && rows.iter().filter(|other| other.cell(column) == row.cell(column)).count() == 1
    };
    let is_data = |row: &TableLine<'_>| !is_total(row, 0) && !names.is_some_and(|column| is_total(row, column));
    let end = rows.iter().rposition(is_data).map_or(rows.len(), |last| last + 1);
    sheet
        .notices
        .extend(rows.get(end).map(|row| format!("skipped the summary rows at the end, starting at line {}", row.line)));
    rows.truncate(end);
    rows
}

fn parse_curves(
    sheet: &mut Sheet<'_>,
    ColumnLayout { pairs, titles, name_column: names, width }: &ColumnLayout,
) -> Result<Curves, InputError> {
    let rows = rows_without_summaries(sheet, *names);
    let numeric_columns = pairs.concat();
    let context = ParseContext {
        decimal_mark: sheet.detect_decimal_mark(&numeric_columns),
        default_unit: None,
        is_measured: true,
    };
    let is_extra =
        |index: &usize| !numeric_columns.contains(index) && sheet.headings[*index].name != CURVE_NAME_HEADINGS[0];
    let extras: Vec<usize> = (0..sheet.headings.len()).filter(is_extra).collect();
    let mut points = Vec::new();
    let mut incomplete = 0_usize;
    for (pair, title) in pairs.iter().zip(titles) {
        let [x, y] =
            [NumberColumn::from_sheet(sheet, pair[0], context)?, NumberColumn::from_sheet(sheet, pair[1], context)?];
        for row in &rows {
            sheet
                .check_width(row, pairs[0][0].max(pairs[0][1]) + 1, *width)
                .map_err(|error| error.on_line(row.line))?;
            let missing = pair.map(|column| is_missing(row.cell(column)));
            if missing.contains(&true) {
                incomplete += usize::from(missing.contains(&false));
                continue;
            }
            let series = match names.map(|column| unescape_formula(row.cell(column))) {
                Some(name) if pairs.len() > 1 => format!("{name}, {title}"),
                name => name.unwrap_or(title).into(),
            };
            let extra_cell =
                |index: &usize| Some(unescape_formula(row.cell(*index)).to_string()).filter(|cell| !cell.is_empty());
            let series = escape_control_chars(&series).into();
            let extras = extras.iter().map(extra_cell).collect();
            points.push(ReferencePoint {
                line: row.line,
                series,
                x: x.parse_amount(row)?,
                y: y.parse_amount(row)?,
                extra_cells: extras,
            });
        }
    }
    points.first().ok_or_else(|| InputError::new("no data row has both an x and a y value"))?;
    if incomplete > 0 {
        sheet.notices.push(format!("skipped {} without x or y", pluralize(incomplete, "point")));
    }
    Ok(Curves { extra_headings: extras.iter().map(|index| sheet.headings[*index].text.clone()).collect(), points })
}

/// An x or y column.
struct NumberColumn {
    index: usize,
    name: String,
    /// The unit in the heading, if any, as the amount by which numbers without a unit are multiplied. For example, a
    /// heading in seconds gives 1,000 ms.
    unit_amount: Option<Amount>,
    context: ParseContext,
}

impl NumberColumn {
    fn from_sheet(sheet: &mut Sheet<'_>, index: usize, context: ParseContext) -> Result<NumberColumn, InputError> {
        let Some(heading) = sheet.headings.get(index) else {
            return Ok(NumberColumn { index, name: format!("column {}", index + 1), unit_amount: None, context });
        };
        let mut factor =
            |dimension| heading.unit_factor(dimension, &mut sheet.notices).map_err(|error| error.on_line(sheet.line));
        let unit_amount = match factor(Dimension::Time)? {
            Some(ns) => Some(Amount::from_ns(ns)),
            None => factor(Dimension::Size)?.map(Amount::from_bytes),
        };
        let unit_amount = unit_amount.or_else(|| Amount::parse(&format!("1 {}", heading.unit.as_ref()?), context).ok());
        if let (None, Some(unit)) = (unit_amount, &heading.unit) {
            sheet.notices.push(format!("unknown unit {}; assuming the unit of the axis", excerpt(unit)));
        }
        Ok(NumberColumn { index, name: heading.text.clone(), unit_amount, context })
    }

    fn parse_amount(&self, row: &TableLine<'_>) -> Result<Amount, InputError> {
        let cell = row.cell(self.index);
        let amount = Amount::parse(cell, self.context).map_err(|error| {
            let error =
                error.to_input_error(cell, "number", "a non-negative number with an optional unit, or a percentage");
            error.on_line(row.line).field(&self.name)
        })?;
        match self.unit_amount {
            Some(unit) if amount.unit.is_none() => Ok(Amount { value: amount.value * unit.value, ..unit }),
            _ => Ok(amount),
        }
    }
}

impl Amount {
    fn from_ns(ns: Decimal) -> Amount {
        Amount { value: ns.shifted(-6).to_f64(), unit: Some(AxisUnit::Ms) }
    }

    fn from_bytes(bytes: Decimal) -> Amount {
        Amount { value: bytes.to_f64(), unit: Some(AxisUnit::Bytes) }
    }

    fn parse(text: &str, context: ParseContext) -> Result<Amount, QuantityError> {
        let percent_unit = quantity::normalize_ascii(text).ends_with('%').then_some(AxisUnit::None);
        let attempts = [
            quantity::parse_number(text, context).map(|number| Amount { value: number.to_f64(), unit: percent_unit }),
            Dimension::Time.parse(text, context).map(Amount::from_ns),
            Dimension::Size.parse(text, context).map(Amount::from_bytes),
            quantity::parse_rate(text).map(|rate| Amount::from_rate(rate, AxisUnit::PerSecond)),
            quantity::parse_throughput(text).map(|rate| Amount::from_rate(rate, AxisUnit::BytesPerSecond)),
        ];
        let is_decisive = |attempt: &Result<_, _>| {
            matches!(attempt, Ok(_) | Err(QuantityError::Ambiguous(_) | QuantityError::Negative))
        };
        attempts.into_iter().find(is_decisive).unwrap_or(Err(QuantityError::NotANumber))
    }

    fn from_rate((count, ns): (Decimal, u128), unit: AxisUnit) -> Amount {
        Amount { value: count.to_f64() * 1e9 / ns as f64, unit: Some(unit) }
    }
}

fn parse_predictions(
    sheet: &mut Sheet<'_>,
    [source, metric, value]: [usize; 3],
) -> Result<Vec<Prediction>, InputError> {
    let context =
        ParseContext { decimal_mark: sheet.detect_decimal_mark(&[value]), default_unit: None, is_measured: true };
    let fresh = NumberColumn::from_sheet(sheet, value, context)?;
    let mut result = Vec::new();
    for row in sheet.rows().filter(|row| row.cell(source) == "predicted") {
        let Some(after) = row.cell(metric).strip_prefix("fresh_at(").and_then(|rest| rest.strip_suffix(')')) else {
            continue;
        };
        let after = parse_duration(after).map_err(|error| InputError::new(error).on_line(row.line).field("metric"))?;
        let cells = sheet
            .headings
            .iter()
            .zip(&row.cells)
            .map(|(heading, cell)| (heading.text.clone(), unescape_formula(cell).into()));
        sheet.check_width(&row, value + 1, sheet.headings.len()).map_err(|error| error.on_line(row.line))?;
        let stale = 1.0 - fresh.parse_amount(&row)?.value;
        result.push(Prediction { cells: cells.collect(), after_ms: after.as_ms(), stale });
    }
    Ok(result)
}
