//! The table of a sweep: a row for each setting.

use super::headings::Headings;
use super::{DIM, Verbosity, align, answer, columns, paragraph, table};
use crate::campaign::harms::HarmKind;
use crate::measure::Metric;
use crate::measure::metrics::Unit;
use crate::measure::wording::{beside, brief, counted, quantity, share, significant};
use crate::results::numbers::{Cell, Gap, Zero};
use crate::results::settings_table::{Average, Column};
use crate::results::summary::{SettingOfSweep, SummaryOfSweep};
use crate::scenario::sweep::written_name;
use crate::view::cell::{NO_DATA, in_brackets, text};
use crate::view::percentile::Percentile;
use crate::view::place::narrow_words;

pub(super) const SETTINGS_ON_A_SCREEN: usize = 20;

pub(super) const NEVER: &str = "never: the configuration rules it out";

/// The largest number of grids in the short output for metrics that the user did not ask for.
const GRIDS_MAX: usize = 2;

/// Writes the table with the columns that were asked for, and as many others as fit.
pub(super) fn settings(out: &mut String, sweep: &SummaryOfSweep, verbosity: Verbosity, width: usize) {
    let (constant, wanted) = without_constant(sweep, wanted_columns(sweep, verbosity), verbosity);
    let (headings, most) = (Headings::new(sweep, &wanted), verbosity.item_limit(SETTINGS_ON_A_SCREEN));
    let is_long = sweep.settings.len() > most && sweep.answer.is_none();
    let in_grids =
        Vec::from_iter(wanted.iter().enumerate().filter(|(at, one)| one.asked || *at < GRIDS_MAX).map(|(_, one)| *one));
    let grids =
        is_long.then(|| in_grids.iter().map(|one| grid(sweep, one, &headings, width)).collect::<Option<Vec<_>>>());
    let (parts, shown, left_out) = match grids.flatten() {
        Some(grids) => (grids, in_grids, 0),
        None => {
            let (parts, shown) = tables(sweep, &wanted, &headings, most, width);
            (parts, shown, sweep.settings.len().saturating_sub(most))
        }
    };
    out.push_str(&parts.join("\n"));
    let cells = shown.iter().flat_map(|column| (0..column.cells.len()).map(|setting| sweep.cell(column, setting)));
    let mut notes = Vec::from_iter(equal_in_all(&constant));
    notes.extend(headings.note(&[&shown[..], &constant].concat()));
    notes.extend(legend(&Vec::from_iter(cells), sweep.is_sampled));
    notes.extend(sweep.columns.is_empty().then(|| "summary.csv has the numbers of each setting".into()));
    let more = [(wanted.len() - shown.len(), "more column"), (left_out, "more setting")]
        .into_iter()
        .filter(|(more, _)| *more > 0);
    let more = Vec::from_iter(more.map(|(more, noun)| counted(more, noun)));
    notes.extend(more.first().map(|_| format!("{} with --details", more.join(" and "))));
    if !notes.is_empty() {
        paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    }
    settle_notes(out, &sweep.columns, width);
}

/// Explains the texts in these cells that do not explain themselves.
fn legend(cells: &[Cell], is_sampled: bool) -> impl Iterator<Item = String> {
    let has = |gap: Gap| cells.iter().any(|cell| cell.value == Err(gap));
    let all = [
        (has(Gap::NoData), if is_sampled { "– no data, or not measured in a sample" } else { "– no data" }),
        (has(Gap::TooFewSamples), "too few: needs more samples"),
        (cells.iter().any(|cell| cell.zero() == Some(Zero::Guaranteed)), NEVER),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, words)| words.into())
}

/// The columns to show. With `show`, the harms of all clients are given in sentences below the table instead.
fn wanted_columns(sweep: &SummaryOfSweep, verbosity: Verbosity) -> Vec<&Column> {
    let is_own_table =
        sweep.has_show && verbosity == Verbosity::Answer && sweep.columns.iter().any(|column| column.asked);
    let is_repeated = |column: &Column| {
        let same = |asked: &Column| {
            asked.asked && asked.of == Metric::StaleFraction.to_string() && asked.narrowed == column.narrowed
        };
        column.of == HarmKind::StaleReads.key() && sweep.columns.iter().any(same)
    };
    let is_needed = |column: &Column| {
        column.asked
            || column.average == Average::Precise
            || sweep.answer.is_some()
            || column.apart.as_ref().is_some_and(|place| place.clients.is_some()) && !is_repeated(column)
    };
    sweep.columns.iter().filter(|column| !column.is_hidden && (!is_own_table || is_needed(column))).collect()
}

/// Takes out the columns that nobody asked for and that read the same in all rows, unless no other would be left.
fn without_constant<'a>(
    sweep: &SummaryOfSweep,
    all: Vec<&'a Column>,
    verbosity: Verbosity,
) -> (Vec<&'a Column>, Vec<&'a Column>) {
    let is_constant = |column: &&Column| {
        let text = |setting: usize| column.cells[setting].value.map(|_| cell(sweep, column, setting));
        let first = column.cells.first().and_then(|_| text(0));
        !column.asked
            && column.apart.is_none()
            && first.is_some()
            && (0..column.cells.len()).all(|at| text(at) == first)
    };
    let is_plain = verbosity == Verbosity::Answer && sweep.answer.is_none() && sweep.precision.is_none();
    if is_plain && !all.iter().all(is_constant) { all.into_iter().partition(is_constant) } else { (Vec::new(), all) }
}

/// A sentence such as `all have get P99 541 ms`. The harms have sentences of their own.
fn equal_in_all(columns: &[&Column]) -> Option<String> {
    let words = |column: &&Column| {
        let query = column.query()?;
        let name = Percentile::in_table(column).map(|one| format!("{} {}", one.op.replace('_', "-"), one.label("")));
        let value = quantity(column.cells.first()?.value?, query.metric.unit());
        Some((format!("{} {value}", name.unwrap_or_else(|| query.metric.label())), narrow_words(&query.narrow)))
    };
    let all = Vec::from_iter(columns.iter().filter_map(words));
    let of_place = |own: &[(String, Vec<String>)]| {
        let numbers = Vec::from_iter(own.iter().map(|(number, _)| number.clone())).join(", ");
        [vec![numbers], own[0].1.clone()].concat().join(" ")
    };
    let parts = Vec::from_iter(all.chunk_by(|one, next| one.1 == next.1).map(of_place));
    parts.first().map(|_| format!("all have {}", parts.join(", ")))
}

/// Renders at most `most` settings as a table, and returns the columns used. Required columns that do not fit go into
/// further tables.
fn tables<'a>(
    sweep: &SummaryOfSweep,
    wanted: &[&'a Column],
    headings: &Headings<'_>,
    most: usize,
    width: usize,
) -> (Vec<String>, Vec<&'a Column>) {
    // If not all settings fit, the first settings of the answer are shown, or else an even selection from the sweep.
    let setting_count = sweep.settings.len();
    let mut order: Vec<usize> = match &sweep.answer {
        Some(answer) => answer
            .settings
            .iter()
            .map(|one| one.setting)
            .filter(|setting| *setting < setting_count)
            .take(most)
            .collect(),
        None if setting_count > most => (0..most).map(|row| row * (setting_count - 1) / (most - 1)).collect(),
        None => (0..setting_count).collect(),
    };
    order.sort_unstable();
    let labels = labels(sweep);
    let labels =
        Vec::from_iter([&labels[0]].into_iter().chain(order.iter().map(|setting| &labels[setting + 1])).cloned());
    let texts = |column: &Column| {
        let cells = order.iter().map(|setting| cell(sweep, column, *setting));
        Vec::from_iter([headings.lines(column).join("\n")].into_iter().chain(cells))
    };
    // Two blanks stand before each column.
    let wide = |cells: &[String]| cells.iter().flat_map(|cell| cell.lines()).map(columns).max().unwrap_or(0) + 2;
    let of_labels = (0..labels[0].len()).map(|at| wide(&Vec::from_iter(labels.iter().map(|row| row[at].clone()))));
    let room = width.saturating_sub(of_labels.sum());
    let is_needed = |column: &Column| column.asked || most == usize::MAX;
    let naming = labels[0].len().min(1 + sweep.axes.len());
    let mut spare = room.saturating_sub(wanted.iter().filter(|one| is_needed(one)).map(|one| wide(&texts(one))).sum());
    let (mut parts, mut shown, mut used) = (vec![labels.clone()], Vec::new(), 0);
    for column in wanted {
        let cells = texts(column);
        let Some(left) = spare.checked_sub(if is_needed(column) { 0 } else { wide(&cells) }) else { continue };
        if used > 0 && used + wide(&cells) > room {
            parts.push(labels.clone());
            used = 0;
        }
        (spare, used) = (left, used + wide(&cells));
        parts.last_mut().into_iter().flatten().zip(cells).for_each(|(row, cell)| row.push(cell));
        shown.push(*column);
    }
    (parts.iter().map(|rows| align(table(&rows[0]).add_rows(&rows[1..]), naming)).collect(), shown)
}

/// A grid of one metric, with one axis across and the other axes in the rows; `None` if no such grid fits a screen.
fn grid(sweep: &SummaryOfSweep, column: &Column, headings: &Headings<'_>, width: usize) -> Option<String> {
    let mut axes = Vec::from_iter(sweep.axes.iter().filter(|_| sweep.axes.len() > 1));
    axes.sort_by_key(|axis| axis.values.len());
    axes.into_iter().find_map(|across| {
        let others = Vec::from_iter(sweep.axes.iter().map(|axis| &axis.name).filter(|name| **name != across.name));
        let mut header = Vec::from_iter(others.iter().map(|name| written_name(name).to_string()));
        header.extend(across.values.iter().map(|value| format!("{}={value}", written_name(&across.name))));
        let mut rows: Vec<Vec<String>> = Vec::new();
        for setting in &sweep.settings {
            let key = Vec::from_iter(others.iter().map(|name| setting.values.get(name).cloned().unwrap_or_default()));
            let row = rows.iter().position(|row| row.starts_with(&key)).unwrap_or(rows.len());
            if row == rows.len() {
                rows.push([key, vec!["skipped".into(); across.values.len()]].concat());
            }
            let at = across
                .values
                .iter()
                .position(|value| setting.values.get(&across.name) == Some(value))
                .filter(|_| row < SETTINGS_ON_A_SCREEN)?;
            rows[row][others.len() + at] = cell(sweep, column, setting.setting);
        }
        let text =
            format!("  {}\n{}", headings.lines(column).join(" "), align(table(&header).add_rows(rows), others.len()));
        text.lines().all(|line| columns(line) <= width).then_some(text)
    })
}

/// Writes the requested metrics of a single run, one on each line.
pub(super) fn of_run(out: &mut String, columns: &[Column], width: usize) {
    let name = |column: &Column| format!("{} {}", column.of, column.narrowed).trim_end().to_string();
    let room = columns.iter().map(|column| name(column).chars().count()).max().unwrap_or(0);
    out.push_str(if columns.is_empty() { "" } else { "\n" });
    for column in columns {
        let (cell, number) = (column.cell(0), &|value| quantity(value, unit(column)));
        let value = text(&cell, number) + &in_brackets(&cell, number);
        let value = if value == NO_DATA { "no data".into() } else { value };
        out.push_str(&format!("  {:room$}  {value}\n", name(column)));
    }
    settle_notes(out, columns, width);
}

fn settle_notes(out: &mut String, columns: &[Column], width: usize) {
    columns
        .iter()
        .filter_map(crate::view::place::settle_note)
        .for_each(|note| paragraph(out, "  ", 2, &note, width, ""));
}

/// The header and a row for each setting: its verdict, number and values, and its seeds if their number varies.
fn labels(sweep: &SummaryOfSweep) -> Vec<Vec<String>> {
    if sweep.axes.is_empty() && sweep.answer.is_none() {
        return vec![Vec::new(); 1 + sweep.settings.len()];
    }
    let header = ["#"].into_iter().chain(sweep.axes.iter().map(|axis| written_name(&axis.name))).map(String::from);
    let row = |setting: &SettingOfSweep| {
        let values = sweep.axes.iter().map(|axis| setting.values.get(&axis.name).cloned().unwrap_or_default());
        std::iter::once(setting.setting.to_string()).chain(values).collect()
    };
    let mut rows: Vec<Vec<String>> = std::iter::once(header.collect()).chain(sweep.settings.iter().map(row)).collect();
    if let Some(found) = &sweep.answer {
        rows[0][0].insert_str(0, "  ");
        for ranked in found.settings.iter().filter(|ranked| ranked.setting < sweep.settings.len()) {
            rows[ranked.setting + 1][0].insert_str(0, &format!("{} ", answer::sign(ranked.fit).1));
        }
    }
    // Named points may stand for quorums that their names do not tell.
    let quorums = Vec::from_iter(sweep.settings.iter().map(|one| [one.n, one.r, one.w]));
    let varying = (0..3).filter(|at| quorums.iter().any(|own| own[*at] != quorums[0][*at])).count();
    let is_named = |one: &SettingOfSweep| {
        one.levels.is_none() && one.values.0.iter().all(|(_, label)| !label.contains(char::is_numeric))
    };
    if varying > 1 && sweep.settings.iter().all(is_named) {
        let cells = std::iter::once("N/R/W".into()).chain(quorums.iter().map(|[n, r, w]| format!("{n}/{r}/{w}")));
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    if sweep.settings.iter().any(|setting| setting.runs != sweep.settings[0].runs) {
        let cells = std::iter::once("seeds".to_string()).chain(sweep.settings.iter().map(|one| one.runs.to_string()));
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    rows
}

/// The unit of a column. A column that names no metric holds the share of a harm.
fn unit(column: &Column) -> Unit {
    Metric::from_path(&column.of).map_or(Unit::Fraction, |metric| metric.unit())
}

/// A number without its unit, which the heading has.
fn cell(sweep: &SummaryOfSweep, column: &Column, setting: usize) -> String {
    let (cell, reach) = (sweep.cell(column, setting), column.cells.get(setting).and_then(|stored| stored.reach));
    let with_digits = |value: f64| match (column.limit, unit(column), reach) {
        _ if cell.value.is_err() => number(column, value),
        (Some(limit), unit @ (Unit::Fraction | Unit::Risk), _) => beside(value, limit, unit),
        (Some(limit), ..) => beside(value, limit, Unit::Ratio),
        (_, _, Some(reach)) => format!("{} ±{}%", brief(value), significant(100.0 * reach, 2)),
        _ if column.average == Average::Precise => format!("{} ±∞", brief(value)),
        _ => number(column, value),
    };
    text(&cell, &with_digits) + &in_brackets(&cell, &|value| number(column, value))
}

fn number(column: &Column, value: f64) -> String {
    match unit(column) {
        Unit::Fraction => share(value),
        _ if value.abs() < 1.0 => brief(significant(value, 3)),
        _ => brief(value),
    }
}
