//! Arranges the overview's curves in panels, with a row for each window.

use dynamo_sim_plot::facets::{Dot, Facet, Line, PanelRow};
use dynamo_sim_plot::figure::{Axis, NumberFormat, Point, Scale};
use dynamo_sim_plot::{LegendEntry, LegendSymbol};
use dynamo_sim_results::outcomes::{Window, windows};
use dynamo_sim_results::summary::SweepSummary;

use super::curves::Curve;
use crate::figures::common::{axis, uppercase_first};
use crate::figures::metric::choose_scale;
use crate::figures::metric_labels::QuantityLabels;
use crate::figures::table_cells::MARK_MEANING;
use crate::outcome_tables::labels::window_label;

/// A linear axis ends at this multiple of the highest point, even if an interval is longer.
const HEADROOM: f64 = 1.5;
/// A logarithmic axis ends at no more than this multiple of the highest point.
const LOG_HEADROOM: f64 = 10.0;

pub(super) struct PanelGrid<'a> {
    sweep: &'a SweepSummary,
    has_phases: bool,
    axes: Vec<Axis>,
    pub rows: Vec<PanelRow>,
}

/// Returns the index of the first item that `is_match` accepts, and appends one if there is none.
fn find_or_push<T>(items: &mut Vec<T>, is_match: impl Fn(&T) -> bool, new: impl FnOnce() -> T) -> usize {
    items.iter().position(is_match).unwrap_or_else(|| {
        items.push(new());
        items.len() - 1
    })
}

impl<'a> PanelGrid<'a> {
    pub(super) fn new(sweep: &'a SweepSummary) -> PanelGrid<'a> {
        PanelGrid { sweep, has_phases: windows(&sweep.outcomes) != [Window::Whole], axes: Vec::new(), rows: Vec::new() }
    }

    /// Adds `points` to the line in the curve's panel that has the name of `line`. The panel is added even without
    /// points, so that phases have the same columns. Their markers are hollow if the setting `has_failures`.
    pub(super) fn add(&mut self, curve: &Curve, line: Line, points: &[Point], has_failures: bool) {
        let panel = self.panel(curve);
        if points.is_empty() {
            return;
        }
        let index = find_or_push(&mut panel.lines, |other| other.name == line.name, || line.clone());
        let dots = &mut panel.lines[index].dots;
        for point in points {
            let dot = Dot { is_hollow: has_failures, ..Dot::from(point.clone()) };
            dots.insert(dots.partition_point(|dot| dot.point.x <= point.x), dot);
        }
    }

    /// Returns the panel of a curve. Adds it, with its row and its axis, if it is new.
    fn panel(&mut self, curve: &Curve) -> &mut Facet {
        // The label of a named metric has its own window.
        let has_own_window = curve.window == Window::Whole && curve.quantity.narrow.window.is_some();
        let title = if has_own_window { String::new() } else { self.row_title(curve.window) };
        let new_axis = axis(&curve.axis_label, Scale::Linear, curve.quantity.axis().form);
        let y_axis_index = find_or_push(&mut self.axes, |axis| axis.label == curve.axis_label, || new_axis);
        let new_row = PanelRow { title: title.clone(), panels: Vec::new() };
        let row = find_or_push(&mut self.rows, |row| row.title == title, || new_row);

        let panels = &mut self.rows[row].panels;
        let new_panel = Facet { y_axis_index, ..Facet::default() };
        let index = find_or_push(panels, |panel| panel.y_axis_index == y_axis_index, || new_panel);
        &mut panels[index]
    }

    /// Puts the rows in the order of the phases, which the first measure may lack. The row of whole runs comes last,
    /// unless it `has_named_metrics`.
    pub(super) fn sort_rows(&mut self, has_named_metrics: bool) {
        let titles = Window::PHASES.map(|window| self.row_title(window));
        self.rows.sort_by_key(|row| {
            let phase = titles.iter().position(|title| *title == row.title);
            if has_named_metrics { phase } else { phase.or(Some(titles.len())) }
        });
    }

    fn row_title(&self, window: Window) -> String {
        match window_label(window, self.sweep.setup.as_ref()) {
            _ if !self.has_phases => String::new(),
            // Such a label begins with the name of a node, as in `n2 down`.
            label if window == Window::During && label != window.key() => label.into(),
            label => uppercase_first(label),
        }
    }

    fn panels(&self) -> impl Iterator<Item = &Facet> {
        self.rows.iter().flat_map(|row| &row.panels)
    }

    /// Returns the vertical axes, with scales and limits that suit their points.
    pub(super) fn fitted_axes(&self) -> Vec<Axis> {
        let mut axes = self.axes.clone();
        for (index, axis) in axes.iter_mut().enumerate() {
            let panels = self.panels().filter(|panel| panel.y_axis_index == index);
            fit_axis(axis, &Vec::from_iter(panels.flat_map(Facet::dots).map(|dot| &dot.point)));
        }
        axes
    }

    /// Explains the arrows of unfinished values, if there are any.
    pub(super) fn arrow_note(&self) -> Option<String> {
        let has_unfinished = self.panels().flat_map(Facet::dots).any(|dot| dot.point.y.is_infinite());
        has_unfinished.then(|| "A thick arrow is an unfinished value, and starts at its lower bound.".into())
    }

    pub(super) fn legend(&self) -> Vec<LegendEntry> {
        let mut lines: Vec<&Line> = self.panels().flat_map(|panel| &panel.lines).collect();
        lines.retain(|line| !line.name.is_empty());
        lines.sort_by_key(|line| line.style);
        let mut entries = Vec::new();
        for line in lines {
            let symbol = LegendSymbol::Sample { kind: line.kind, style: line.style, is_pale: false };
            find_or_push(&mut entries, |entry: &LegendEntry| entry.text == line.name, || symbol.with_label(&line.name));
        }
        if self.panels().flat_map(Facet::dots).any(|dot| dot.is_hollow) {
            entries.push(LegendSymbol::Hollow.with_label(MARK_MEANING));
        }
        entries
    }
}

/// Starts a linear axis at zero, so that a small difference looks small.
fn fit_axis(axis: &mut Axis, points: &[&Point]) {
    let mut highest: f64 = 0.0;
    let mut highest_end: f64 = 0.0;
    for point in points {
        let (low, high) = point.y_interval.unwrap_or((point.y, point.y));
        // An unfinished duration is drawn as an arrow from its lower bound.
        let value = if point.y.is_finite() { point.y } else { low };
        if value.is_finite() {
            highest = highest.max(value);
            highest_end = highest_end.max(high);
        }
    }

    if axis.form == NumberFormat::Milliseconds {
        axis.scale = choose_scale(points.iter().map(|point| point.y).filter(|y| y.is_finite()));
    }
    if axis.scale == Scale::Linear {
        axis.least = Some(0.0);
    }
    let top = match axis.scale {
        Scale::Log => {
            let ends = points.iter().map(|point| point.y_extent(&Scale::Log).1).filter(|end| end.is_finite());
            ends.fold(HEADROOM * highest, f64::max).min(LOG_HEADROOM * highest)
        }
        Scale::Linear | Scale::Names(_) => 1.05 * highest_end.clamp(highest, HEADROOM * highest),
    };
    if top > 0.0 {
        axis.most = Some(if axis.form == NumberFormat::Percent { top.min(highest.max(1.0)) } else { top });
    }
}
