//! Latencies in a table: samples, or quantiles if a column has fractions.

use std::collections::BTreeMap;

use super::{kind, word};
use crate::kernel::time::Span;
use crate::scenario::files::heading::Heading;
use crate::scenario::files::quantiles::{FRACTIONS, fraction, named};
use crate::scenario::files::samples::likely_columns;
use crate::scenario::files::sheet::{Column, Sheet, is_numeric, is_summary};
use crate::scenario::files::table::Row;
use crate::scenario::files::{Parsed, Wrong};
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::{self, Context, Dimension};
use crate::scenario::text::excerpt;
use crate::workload::OpKind;

/// The cells of one series.
#[derive(Default)]
pub(super) struct Cells {
    pub kind: Option<OpKind>,
    pub client: Option<String>,
    pub samples: Vec<Span>,
    pub quantiles: Vec<QuantileRow>,
    pub count: Option<u64>,
}

pub(super) struct QuantileRow {
    pub fraction: f64,
    pub value: Span,
    pub line: u32,
}

/// Which column is which.
struct Columns {
    width: usize,
    quantile: Option<usize>,
    is_percent: bool,
    op: Option<usize>,
    client: Option<usize>,
    outcome: Option<usize>,
    count: Option<usize>,
    /// Each with the operation that its heading names.
    values: Vec<(Column, Option<OpKind>)>,
}

/// The series of a table; `None` if the text has no column of latencies. `unit` is that of bare numbers.
pub(super) fn read(text: &str, unit: Option<Span>) -> Result<Option<Parsed<Vec<Cells>>>, Wrong> {
    const SKIPPED_MAX: usize = 8;
    let Ok(mut sheet) = Sheet::of_numbers(text, 1) else { return Ok(None) };
    let Some(columns) = Columns::of(&mut sheet, unit)? else { return Ok(None) };
    let mut all: BTreeMap<(Option<String>, Option<&str>), Cells> = BTreeMap::new();
    let (mut wrong, mut skipped) = (Wrong::default(), Vec::new());
    for row in sheet
        .rows()
        .filter(|row| !is_summary(row.cell(0)) || columns.quantile.is_some() && named(row.cell(0)).is_some())
    {
        let unknown_op = cell(&row, columns.op).filter(|op| kind(op).is_none());
        if let Some(label) = unknown_op.or(cell(&row, columns.outcome).filter(|outcome| *outcome != "ok")) {
            let note = format!("the rows of {} are skipped", excerpt(label));
            skipped.extend((!skipped.contains(&note) && skipped.len() < SKIPPED_MAX).then_some(note));
        } else if let Err(reason) =
            sheet.check_width(&row, columns.width, columns.width).and_then(|()| columns.add(&row, &mut all))
        {
            wrong.add(row.line, reason);
        }
    }
    wrong.or(Some(Parsed { value: all.into_values().collect(), notices: [sheet.notices, skipped].concat() }))
}

fn cell<'a>(row: &'a Row<'_>, column: Option<usize>) -> Option<&'a str> {
    column.map(|column| row.cell(column)).filter(|cell| !cell.is_empty())
}

impl Columns {
    fn of(sheet: &mut Sheet<'_>, unit: Option<Span>) -> Result<Option<Columns>, Wrong> {
        let Some(first) = sheet.rows().find(|row| row.cells.iter().any(|cell| is_numeric(cell))) else {
            return Ok(None);
        };
        let headings = sheet.headings.clone();
        let width = if headings.is_empty() { first.width() } else { headings.len() };
        let called = |names: &[&str]| headings.iter().position(|heading| names.contains(&&*heading.name));
        let quantile = called(&FRACTIONS).or((headings.is_empty() && width == 2).then_some(0));
        let count = called(&["samples", "count"]);
        let operation = |heading: &Heading| heading.name.split('_').find_map(kind);
        let mut numbers: Vec<usize> = (0..headings.len()).filter(|at| operation(&headings[*at]).is_some()).collect();
        if numbers.is_empty() {
            numbers = match width {
                1 | 2 if headings.is_empty() => vec![width - 1],
                _ => likely_columns(&headings, &first, Dimension::Time),
            };
            numbers.retain(|at| ![quantile, count].contains(&Some(*at)));
            if numbers.len() != 1 {
                return Ok(None);
            }
        }
        if quantile.is_none() && count.is_some() {
            return Err(Wrong::of_line(
                sheet.line,
                "with a count, rows are not single samples; give samples or quantiles",
            ));
        }
        let mark = sheet.mark(&numbers.iter().copied().chain(quantile).collect::<Vec<_>>());
        let mut values = Vec::new();
        for number in numbers {
            let mut column = sheet.column(number, Dimension::Time, mark)?;
            let of_label = unit.and_then(|unit| quantity::number(&unit.0.to_string(), Context::default()).ok());
            column.context.unit = column.context.unit.or(of_label);
            sheet.inherit_unit(&mut column);
            values.push((column, headings.get(number).and_then(operation)));
        }
        let context = Context { unit: None, ..values[0].0.context };
        let is_above_one = |row: Row<'_>| {
            let number = cell(&row, quantile).and_then(|cell| quantity::number(cell, context).ok());
            number.is_some_and(|number| number.to_f64() > 1.0) && !is_summary(row.cell(0))
        };
        let is_percent = quantile.is_some() && sheet.rows().any(is_above_one);
        let [op, client, outcome] = [&["op", "operation"][..], &["client"], &["outcome"]].map(called);
        Ok(Some(Columns { width, quantile, is_percent, op, client, outcome, count, values }))
    }

    fn add(
        &self,
        row: &Row<'_>,
        all: &mut BTreeMap<(Option<String>, Option<&'static str>), Cells>,
    ) -> Result<(), InputError> {
        for (column, own) in &self.values {
            let Some(value) = column.amount(row).map_err(|error| error.field("latency"))? else { continue };
            let (kind, client) = (own.or(cell(row, self.op).and_then(kind)), cell(row, self.client).map(String::from));
            let cells = all.entry((client.clone(), kind.map(word))).or_insert_with(|| Cells {
                kind,
                client,
                ..Cells::default()
            });
            let Some(quantile) = self.quantile else {
                cells.samples.push(Span(value));
                continue;
            };
            let at = fraction(row.cell(quantile), Context { unit: None, ..column.context }, self.is_percent);
            let fraction = at.map_err(|error| error.field("quantile"))?.0;
            cells.quantiles.push(QuantileRow { fraction, value: Span(value), line: row.line });
            cells.count = cell(row, self.count).and_then(|count| count.parse().ok());
        }
        Ok(())
    }
}
