//! Decides how the intervals of a line are shown, draws its error bars, and lists the marks for the legend.
//!
//! A curve of one setting or run has a band. All other points have error bars, because a band between two settings
//! would suggest intervals for values that were never simulated.

use super::mappings::{x_mapping, y_mapping};
use super::placed::{INSET, PlacedPanel};
use super::{Dot, Facets, Line, LineKind};
use crate::arrows::{RIGHT, UP};
use crate::axis::AxisMapping;
use crate::canvas::{Canvas, CanvasPoint, SOLID};
use crate::clip::PlotArea;
use crate::intervals::{self, End, ErrorBar};
use crate::legend::{LegendEntry, LegendSymbol};
use crate::palette::{BLACK, PAPER};

/// The length of the axes on which the legend is worked out. It exceeds that of any panel, so that rounding to pixels
/// cannot hide an end beyond the axis that a panel shows.
const NOMINAL_LENGTH: f64 = 1e5;

/// An interval of a dot that is drawn as an error bar.
struct DotInterval<'a> {
    dot: &'a Dot,
    /// [`UP`] or [`RIGHT`].
    direction: CanvasPoint,
    ends: (f64, f64),
    bar: ErrorBar,
}

/// Returns whether the vertical intervals of a line form a band.
pub(super) fn has_band(line: &Line) -> bool {
    let is_one_setting = || line.dots.windows(2).all(|pair| pair[0].point.setting == pair[1].point.setting);
    line.kind == LineKind::Band || line.kind.is_series() && is_one_setting()
}

/// Returns whether a line's band has any width at the dot with this index.
fn is_in_band(line: &Line, index: usize) -> bool {
    let has_interval =
        |index: usize| line.dots.get(index).is_some_and(|dot| dot.point.is_finite() && dot.point.y_interval.is_some());
    let is_flat_segment = line.dots[index].point.x_interval.is_some();
    has_interval(index) && (is_flat_segment || has_interval(index.wrapping_sub(1)) || has_interval(index + 1))
}

/// Returns whether a dot has a marker, a bar or an arrow within the axes.
fn is_drawn(dot: &Dot, axes: PlotArea) -> bool {
    let is_shown = |axis: &AxisMapping, value: f64| axis.contains(value) || value == f64::INFINITY;
    is_shown(axes.x, dot.point.x) && (dot.zero_band.is_some() || is_shown(axes.y, dot.point.y))
}

fn error_bars<'a>(figure: &Facets, line: &'a Line, axes: PlotArea) -> Vec<DotInterval<'a>> {
    let has_band = has_band(line);
    let mut found = Vec::new();
    for (index, dot) in line.dots.iter().enumerate() {
        let point = &dot.point;
        let mut add = |interval: Option<(f64, f64)>, is_approximate, axis: &AxisMapping, direction| {
            if let Some(ends) = interval.filter(|(low, high)| low < high && is_drawn(dot, axes)) {
                let [low, high] = [ends.0, ends.1].map(|end| End::new(end, axis.has_position_for(end)));
                found.push(DotInterval { dot, direction, ends, bar: ErrorBar { low, high, is_approximate } });
            }
        };
        // The horizontal interval of a series is the extent of a flat segment.
        if !line.kind.is_series() {
            add(point.x_interval, point.is_x_approximate, axes.x, RIGHT);
        }
        let is_banded = has_band && is_in_band(line, index);
        let arrow_shows_lower_bound = figure.has_axis_per_panel && point.y.is_infinite();
        if !is_banded && !arrow_shows_lower_bound {
            add(point.y_interval, point.is_y_approximate, axes.y, UP);
        }
    }
    found
}

/// Draws the error bars of a line, and returns their ends.
pub(super) fn draw_error_bars(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) -> Vec<Vec<CanvasPoint>> {
    // In a stack, error bars must stand out from the grid lines that they may lie on.
    let width = if placed.figure.is_stacked { 1.2 } else { 0.8 };
    let mut drawn = Vec::new();
    for interval in error_bars(placed.figure, line, placed.plot_area()) {
        let ends = end_positions(placed, &interval);
        if line.kind == LineKind::Bars {
            // The light edge keeps the line visible on a dark bar.
            canvas.line(&[placed.bar_tip(interval.dot), ends[0]], PAPER, 2.6, SOLID);
            interval.bar.draw(ends, interval.direction, BLACK, width, canvas);
        } else {
            interval.bar.draw(ends, interval.direction, line.color(), width, canvas);
        }
        drawn.push(ends.into());
    }
    drawn
}

fn end_positions(placed: &PlacedPanel, interval: &DotInterval) -> [CanvasPoint; 2] {
    let DotInterval { dot, ends: (low, high), bar, .. } = *interval;
    // An infinite coordinate puts the error bar at the edge, beside the dot's arrow.
    let (edge_x, edge_y) = placed.bar_tip(dot);
    if interval.direction == RIGHT {
        let y = if dot.zero_band.is_some() { placed.dot_position(dot).1 } else { edge_y };
        return [low, high].map(|end| (placed.x.to_pixel(end) + placed.offset.0, y));
    }

    // A bar that leaves the axis runs to the edge of the panel, so that it does not seem to end at the last tick.
    let height = |value: f64, end: End, overshoot: f64| {
        let on_axis = placed.y.to_pixel(value) + placed.offset.1;
        if end == End::OnAxis { on_axis } else { (on_axis + overshoot).min(placed.area.y + placed.area.height) }
    };
    let x = placed.off_axis_x(dot).unwrap_or(edge_x);
    [(x, height(low, bar.low, INSET)), (x, height(high, bar.high, -INSET))]
}

/// Returns a legend entry for each kind of band, error bar and arrow in the figure.
pub(crate) fn key(figure: &Facets) -> Vec<LegendEntry> {
    let x_axes = Vec::from_iter((0..figure.x.len()).map(|index| x_mapping(figure, index, 0.0, NOMINAL_LENGTH)));
    let y_axes = Vec::from_iter((0..figure.y.len()).map(|index| y_mapping(figure, index, 0.0, NOMINAL_LENGTH)));
    let mut bars = Vec::new();
    let mut has_bands = false;
    let mut has_arrows = false;
    for panel in figure.panels() {
        let axes = PlotArea { x: &x_axes[panel.x_axis_index], y: &y_axes[panel.y_axis_index] };
        for line in &panel.lines {
            bars.extend(error_bars(figure, line, axes).iter().map(|interval| interval.bar));
            has_bands |= has_band(line) && (0..line.dots.len()).any(|index| is_in_band(line, index));
            has_arrows |= line.dots.iter().any(|dot| figure.has_arrow_for(dot) && is_drawn(dot, axes));
        }
    }

    let mut entries = Vec::new();
    if has_bands && figure.legend.iter().all(|entry| entry.symbol != LegendSymbol::Band) {
        entries.push(LegendSymbol::Band.with_label("interval"));
    }
    entries.extend(intervals::key(&bars));
    if has_arrows {
        entries.push(LegendSymbol::Arrow.with_label("no finite value"));
    }
    entries
}
