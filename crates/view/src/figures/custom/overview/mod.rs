//! Builds the figure `overview`: the columns of a sweep's tables against the swept axis, with a row for each phase.

mod curves;
mod grid;
mod ranking;

use curves::{Curve, Curves};
use dynamo_sim_campaign::statistics::{Cell, Statistic};
use dynamo_sim_plot::facets::{Facets, LabelPlacement, Line, LineKind};
use dynamo_sim_plot::figure::{Axis, Scale};
use dynamo_sim_scenario::show::{CustomFigure, Dimension, FigureKind, Split, XAxis};
use dynamo_sim_scenario::values::AxisUnit;
use grid::PanelGrid;

use super::notes::point_notes;
use super::values::Values;
use super::{Subject, points, zeros};
use crate::cell::{cells_agree, with_stored_interval};
use crate::columns::worst_clients::widest_gap;
use crate::figures::common::{SERIES_MAX, distinct, lowercase_first};
use crate::figures::metric::choose_sweep_axis_scale;
use crate::figures::numeric_axis::NumericAxis;
use crate::figures::settings::{Settings, qualified_axis_name};

pub const NAME: &str = "overview";

/// Returns the axis to plot against: the ordered one with the most values, or else the one with the most values.
pub(in crate::figures) fn swept_axis<'a>(settings: &'a Settings) -> Option<&'a String> {
    let rank = |axis: &&String| (is_ordered(settings, axis), settings.values(axis).len());
    settings.axes.iter().rev().max_by_key(rank)
}

/// Returns whether the values of `axis` are numbers. Beside two or more, one may be a word such as `never`.
pub(in crate::figures) fn is_ordered(settings: &Settings, axis: &str) -> bool {
    let values = settings.values(axis);
    let mut numbers = values.clone();
    numbers.retain(|value| AxisUnit::detect(std::slice::from_ref(value)).is_some());
    let max_words = if numbers.len() >= 2 { 1 } else { 0 };
    values.len() - numbers.len() <= max_words && AxisUnit::detect(&numbers).is_some()
}

/// Returns `None` if no column differs between the settings, or if the other axes would need too many lines.
pub(in crate::figures) fn figure(settings: &Settings) -> Option<Facets> {
    let swept = swept_axis(settings)?;
    let x = Dimension::Axis(swept.clone());
    let no_split = Split::new();
    let mut subjects = Vec::new();
    for setting in &settings.list {
        let values = settings.axes.iter().map(|axis| (Dimension::Axis(axis.clone()), setting.value(axis).into()));
        subjects.push(Subject { setting: setting.number, split: &no_split, values: values.collect() });
    }
    let line_names: Vec<_> = subjects.iter().map(|subject| subject.label(|dimension| *dimension != x)).collect();
    // Results that are restricted to a window still have the tables of whole runs.
    if distinct(line_names.iter().map(String::as_str)).len() > SERIES_MAX || settings.files.window.is_some() {
        return None;
    }

    let Curves { mut curves, unchanged } = Curves::new(settings);
    let cells: Vec<_> = curves.iter().map(|curve| curve.cells(settings)).collect();
    let omitted = ranking::keep_best_panels(&mut curves, &cells);
    let mut notes = curves::notes(settings, &curves);
    notes.extend(omitted);
    if !unchanged.is_empty() {
        notes.push(format!("Unchanged: {}.", unchanged.join("; ")));
    }
    let gap = widest_gap(&settings.files.values, |number| settings.find(number).is_some());
    notes.extend(gap.map(|gap| gap.describe(&settings.files.values).replace('`', "")));
    let figure = CustomFigure {
        y: curves.iter().map(|curve| curve.quantity.clone()).collect(),
        topics: Vec::new(),
        x: XAxis::Dimension(x),
        by: None,
        kind: FigureKind::Markers,
        baseline: Vec::new(),
        splits: vec![Split::new()],
    };
    let mut values = Values::new(&settings.numbers, &figure, &subjects, Some(settings)).ok()?;
    for (curve, cells) in curves.iter().zip(&mut values.absolute) {
        notes.extend(follow_table(curve, &subjects, cells));
    }
    if values.absolute.iter().all(|cells| cells_agree(cells)) {
        return None;
    }

    let cells_by_metric: Vec<_> = figure.y.iter().zip(values.absolute.iter().cloned()).collect();
    notes.extend(zeros::notes(&figure, &subjects, &cells_by_metric, settings));
    let subtitle = settings.subtitle(&describe_statistics(settings, &values.absolute));
    let content = points::content(values, &figure, &subjects, true);

    let kind = if is_ordered(settings, swept) { LineKind::ConnectedMarkers } else { LineKind::Markers };
    let other_axes: Vec<_> = settings.axes.iter().filter(|axis| *axis != swept).cloned().collect();
    let mut grid = PanelGrid::new(&settings.files.values);
    for (curve, traces) in curves.iter().zip(content.traces.chunks(subjects.len())) {
        for ((trace, setting), line_name) in traces.iter().zip(&settings.list).zip(&line_names) {
            let (name, style) = if other_axes.is_empty() {
                (curve.line_name.clone(), curve.style)
            } else {
                (line_name.clone(), settings.style_for_axes(setting, &other_axes))
            };
            let line = Line { name, style, is_pale: false, kind, dots: Vec::new() };
            grid.add(curve, line, &trace.points, setting.has_failures_in(curve.window.key()));
        }
    }

    grid.sort_rows(curves[0].relevance == ranking::Relevance::Requested);
    let y = grid.fitted_axes();
    notes.extend(grid.arrow_note());
    let positions = content.traces.iter().flat_map(|trace| &trace.points).map(|point| point.x);
    let mut x = with_room_for_zero(content.x.clone(), positions);
    x.label =
        NumericAxis::from_settings(settings, swept).map_or_else(|| settings.axis_label(swept), |axis| axis.label());

    let axis_names: Vec<_> = settings.axes.iter().map(|axis| qualified_axis_name(&settings.numbers, axis)).collect();
    Some(Facets {
        name: NAME.into(),
        title: format!("Effect of {}", axis_names.join(" and ")),
        subtitle,
        x: vec![x],
        y,
        is_stacked: false,
        has_axis_per_panel: true,
        legend: grid.legend(),
        rows: grid.rows,
        zero_bands: Vec::new(),
        label_placement: LabelPlacement::Legend,
        notes: distinct(notes.iter().map(String::as_str)),
    })
}

/// Makes a linear axis logarithmic if only a zero prevents that. The zero then gets a place of its own.
fn with_room_for_zero(mut axis: Axis, positions: impl Iterator<Item = f64> + Clone) -> Axis {
    if axis.scale == Scale::Linear {
        axis.scale = choose_sweep_axis_scale(positions.filter(|x| *x != 0.0));
    }
    axis
}

/// Replaces an outcome's `cells` by the table's, or returns the notes on another metric's.
///
/// Most of the table's cells have no intervals, so those of `cells` are kept. The two differ only where most operations fail, or
/// if a run without a random fault counts as `before`.
fn follow_table(curve: &Curve, subjects: &[Subject], cells: &mut [Cell]) -> Vec<String> {
    let Some(table_cells) = &curve.table_cells else {
        let labels = subjects.iter().map(|subject| subject.label(|_| true));
        let notes = point_notes(&curve.quantity, &Vec::from_iter(labels.zip(cells.iter().copied())));
        let panel = curve.axis_label.trim_end_matches(" (ms)");
        return notes.iter().map(|note| format!("{panel}: {}", lowercase_first(note))).collect();
    };
    for (cell, table_cell) in cells.iter_mut().zip(table_cells) {
        *cell = with_stored_interval(*table_cell, cell);
    }
    Vec::new()
}

fn describe_statistics(settings: &Settings, cells_by_curve: &[Vec<Cell>]) -> String {
    if settings.seed_count_range.1 < 2 {
        return settings.describe_medians();
    }
    let mut sentences = Vec::new();
    let kinds =
        [(Statistic::Pooled, "Rates and percentiles"), (Statistic::Mean, "Counts"), (Statistic::Median, "Others")];
    for (statistic, subject) in kinds {
        let cells = cells_by_curve.iter().flatten().filter(|cell| cell.statistic == statistic && cell.value.is_ok());
        if cells.clone().next().is_some() {
            sentences.push((subject, settings.describe_statistic(cells)));
        }
    }
    if let [(_, only)] = &sentences[..] {
        return only.clone();
    }
    Vec::from_iter(sentences.iter().map(|(subject, text)| format!("{subject}: {}", lowercase_first(text)))).join(" ")
}
