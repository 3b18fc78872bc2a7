//! Formats the values of a custom figure as heat map or table cells.

use std::collections::BTreeMap;

use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::measure::Unit;
use dynamo_sim_core::measure::humanize::with_unit;
use dynamo_sim_data::InputError;
use dynamo_sim_plot::grids::{Cell as GridCell, Grid, GridAxis, Grids, Section};
use dynamo_sim_plot::table::{Column, Table, TableRow};
use dynamo_sim_plot::{APPROXIMATE_MARK, LegendSymbol};
use dynamo_sim_scenario::show::{CustomFigure, Dimension, XAxis};

use super::Subject;
use super::values::Values;
use crate::cell::{NO_DATA, cell_text};
use crate::figures::common::{distinct, not_drawn_note, value_label};
use crate::figures::metric_labels::{QuantityLabels, RELATIVE_TO};
use crate::figures::table_cells::failure_mark;
use crate::numbers::displayed_high;

/// The largest number of grids in a heat map.
const GRIDS_MAX: usize = 36;

/// Formats a value with the terminal output's precision. Except for counts and risks, adds trailing zeros up to three
/// significant digits so that columns line up.
fn format_number(value: f64, unit: Unit) -> String {
    let text = with_unit(value, if matches!(unit, Unit::Fraction | Unit::Risk) { unit } else { Unit::Ratio });
    let (digits, percent) = text.strip_suffix('%').map_or((&text[..], ""), |digits| (digits, "%"));
    let digit_count = digits.trim_start_matches(['0', '.']).chars().filter(char::is_ascii_digit).count();
    if value == 0.0 || digit_count >= 3 || matches!(unit, Unit::Count | Unit::Risk) {
        return text;
    }
    format!("{digits}{}{}{percent}", if digits.contains('.') { "" } else { "." }, "0".repeat(3 - digit_count))
}

pub(super) fn grid_cell(cell: &Cell, unit: Unit, setting: usize) -> GridCell {
    let format_value = |value: f64| if value.is_finite() { format_number(value, unit) } else { "∞".into() };
    let value = cell.magnitude().filter(|size| cell.value.is_ok() || size.is_infinite());
    let text = cell_text(cell, &format_value);
    let interval = if cell.value.is_ok() { cell.interval } else { None };
    let is_approximate = interval.is_some() && cell.is_approximate;
    let mut detail = String::new();
    if let (Ok(value), Some((low, high))) = (cell.value, interval)
        && low < high
    {
        // A dash would merge with a minus sign.
        let separator = if low < 0.0 { " to " } else { "–" };
        // With one event in a few runs, the interval's lower end is tiny and would print with a dozen zeros, so show 0.
        let low = format_value(if (0.0..value / 1e3).contains(&low) { 0.0 } else { low });
        let low = if high.is_finite() { low.trim_end_matches('%') } else { &low };
        let mark = if is_approximate { APPROXIMATE_MARK } else { "" };
        detail = format!("{mark}{low}{separator}{}", format_value(displayed_high(value, high, unit)));
    }
    GridCell {
        value,
        interval,
        is_approximate,
        marked_failure_rate: failure_mark(cell),
        text,
        detail,
        is_past_boundary: false,
        setting: setting as u64,
    }
}

/// Returns the subjects' dimensions other than `x`.
fn other_dimensions<'a>(figure: &CustomFigure, subjects: &'a [Subject]) -> Vec<&'a Dimension> {
    let dimensions = subjects.iter().take(1).flat_map(|subject| &subject.values).map(|(dimension, _)| dimension);
    dimensions.filter(|dimension| figure.x != XAxis::Dimension((*dimension).clone())).collect()
}

fn dimension_values(dimension: &Dimension, subjects: &[Subject]) -> Vec<String> {
    distinct(subjects.iter().map(|subject| subject.value(dimension)))
}

/// Builds a heat map with `x` across and `by` down, and one grid per combination of the other dimensions.
pub(super) fn heatmap(figure: &CustomFigure, subjects: &[Subject], values: &Values) -> Result<Grids, InputError> {
    let others = other_dimensions(figure, subjects);
    let longest = others.iter().copied().max_by_key(|dimension| dimension_values(dimension, subjects).len());
    let (XAxis::Dimension(across), Some(down)) =
        (&figure.x, figure.by.as_ref().filter(|by| others.contains(by)).or(longest))
    else {
        let error = InputError::new("a heat map requires two axes with more than one value").field("--kind");
        return Err(error.hint("add an axis, or set `by` to `region`, `client`, `node` or `window`"));
    };
    let [rows, columns] = [down, across].map(|dimension| GridAxis {
        key: dimension.name().into(),
        labels: dimension_values(dimension, subjects),
        ..GridAxis::default()
    });
    let (title, unit) = match &values.relative {
        Some((baseline, _)) => (format!("{}{RELATIVE_TO}{baseline}", figure.y[0].label()), Unit::Ratio),
        None => (figure.y[0].axis().label, figure.y[0].unit()),
    };

    let mut grids: Vec<Grid> = Vec::new();
    for ((subject, value), absolute) in subjects.iter().zip(values.plotted(0)).zip(&values.absolute[0]) {
        let title = subject.label(|dimension| dimension != across && dimension != down);
        let index = grids.iter().rposition(|grid| grid.title == title).unwrap_or(grids.len());
        if index == grids.len() {
            let cells = vec![vec![None; columns.labels.len()]; rows.labels.len()];
            grids.push(Grid { title, rows: rows.clone(), columns: columns.clone(), cells });
        }
        let [row, column] = [(&rows, down), (&columns, across)]
            .map(|(axis, dimension)| axis.labels.iter().take_while(|label| *label != subject.value(dimension)).count());
        grids[index].cells[row][column] =
            Some(GridCell { marked_failure_rate: failure_mark(absolute), ..grid_cell(value, unit, subject.setting) });
    }
    let not_drawn = not_drawn_note(&grids.iter().map(|grid| grid.title.clone()).collect::<Vec<_>>(), GRIDS_MAX);
    grids.truncate(GRIDS_MAX);

    let cells: Vec<_> = grids.iter().flat_map(|grid| &grid.cells).flatten().flatten().collect();
    let finite_values = cells.iter().filter_map(|cell| cell.value).filter(|value| value.is_finite());
    let interval_note =
        if cells.iter().any(|cell| !cell.detail.is_empty()) { "; intervals are shown below the values" } else { "" };
    let has_unbounded = cells.iter().any(|cell| cell.value.is_some_and(f64::is_infinite));
    let hatch_note = if has_unbounded {
        " Hatched cells have no finite value: too many operations failed, or the duration outlasted the run."
    } else {
        ""
    };
    let scale_max = finite_values.clone().fold(0.0, f64::max);
    Ok(Grids {
        scale_min: finite_values.reduce(f64::min).unwrap_or(0.0),
        is_percent: unit == Unit::Fraction,
        legend: vec![LegendSymbol::None.with_label(format!("Darker is higher{interval_note}.{hatch_note}"))],
        notes: not_drawn.map(|note| note + " Use --where to select them.").into_iter().collect(),
        sections: vec![Section { title, margin_note: String::new(), scale_max, grids }],
        ..Grids::default()
    })
}

/// Builds a table with one row per subject and one column per metric. With a baseline, each metric also gets a column
/// for its ratio. If the figure's `x` is a dimension, the columns repeat for each of its values.
pub(super) fn table(figure: &CustomFigure, subjects: &[Subject], values: &Values, is_sweep: bool) -> Table {
    let across = if let XAxis::Dimension(across) = &figure.x { Some(across) } else { None };
    let x_values = across.map_or(vec![String::new()], |across| dimension_values(across, subjects));
    let mut columns = Vec::new();
    let mut sources = Vec::new();
    for (y, metric) in figure.y.iter().enumerate() {
        for x_value in &x_values {
            let [key, suffix] = across.map_or(Default::default(), |across| {
                [format!(" at {}={x_value}", across.name()), format!(", {}", value_label(across.name(), x_value))]
            });
            let name = format!("{}{}{key}", metric.column, metric.narrow);
            let is_single_metric = across.is_some() && figure.y.len() == 1;
            let heading = if is_single_metric { suffix[2..].into() } else { metric.axis().label + &suffix };
            columns.push(Column { name: name.clone(), heading });
            sources.push((x_value, &values.absolute[y], metric.unit()));
            if let Some((baseline, ratios)) = &values.relative {
                columns.push(Column { name: name + ".ratio", heading: format!("{}{baseline}", &RELATIVE_TO[2..]) });
                sources.push((x_value, &ratios[y], Unit::Ratio));
            }
        }
    }
    let keys = other_dimensions(figure, subjects);
    let blank = GridCell { text: NO_DATA.into(), ..GridCell::default() };
    let mut rows = Vec::new();
    let mut row_by_labels = BTreeMap::new();
    for (index, subject) in subjects.iter().enumerate() {
        let labels: Vec<_> = keys.iter().map(|key| subject.value(key).to_string()).collect();
        let row = *row_by_labels.entry(labels.clone()).or_insert(rows.len());
        if row == rows.len() {
            let setting = if is_sweep && across.is_none() { Some(subject.setting as u64) } else { None };
            rows.push(TableRow { setting, labels, cells: vec![blank.clone(); columns.len()] });
        }
        for (target, (x_value, values_by_subject, unit)) in rows[row].cells.iter_mut().zip(&sources) {
            if across.is_none_or(|across| subject.value(across) == *x_value) {
                *target = grid_cell(&values_by_subject[index], *unit, subject.setting);
            }
        }
    }
    Table { label_headings: keys.iter().map(|key| key.name().into()).collect(), columns, rows, ..Table::default() }
}
