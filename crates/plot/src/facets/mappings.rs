//! Fits the axes of a figure to its points, and maps them to pixels.

use super::placed::{INSET, off_axis_width};
use super::{Facet, Facets, LabelPlacement, LineKind};
use crate::axis::{AxisMapping, AxisPadding, nice_step};
use crate::figure::{Axis, Point, Scale};
use crate::font::{SMALL, max_text_width};

/// The minimum width that is left for a horizontal scale and its padding.
const MIN_SCALE_WIDTH: f64 = 40.0;

/// Returns the width needed for line labels in the panels that use the given horizontal axis.
pub(super) fn line_labels_width(figure: &Facets, axis: usize) -> f64 {
    let lines = figure.panels().filter(|panel| panel.x_axis_index == axis).flat_map(Facet::named_lines);
    if matches!(figure.label_placement, LabelPlacement::AlongLine | LabelPlacement::Legend | LabelPlacement::Beside) {
        0.0
    } else {
        max_text_width(lines.map(|line| &line.name), SMALL)
    }
}

pub(super) fn y_mapping(figure: &Facets, axis_index: usize, top: f64, height: f64) -> AxisMapping {
    let axis = &figure.y[axis_index];
    let is_log = axis.scale == Scale::Log;
    let lines = || figure.panels().filter(|panel| panel.y_axis_index == axis_index).flat_map(|panel| &panel.lines);
    let points = || lines().flat_map(|line| &line.dots).filter(|dot| dot.zero_band.is_none()).map(|dot| &dot.point);
    // With few seeds, a harm's interval may far exceed every point. Its error bar then runs to the edge.
    let has_only_error_bars = lines().all(|line| matches!(line.kind, LineKind::ConnectedMarkers | LineKind::Limit));
    let ceiling = if figure.zero_bands.is_empty() || !has_only_error_bars {
        f64::INFINITY
    } else {
        points().map(|point| point.y).fold(0.0, f64::max) * if is_log { 4.0 } else { 1.5 }
    };
    // The interval of a rare event spans decades and would squeeze all markers of a grid's small panels. It is cut off
    // at the edge instead.
    let is_cut_off = is_log && !figure.is_stacked;
    let extent = |point: &Point| {
        let (low, high) = point.y_extent(&axis.scale);
        [point.y, if is_cut_off { low.max(point.y / 4.0).min(point.y / 1.6) } else { low }, high.min(ceiling)]
    };
    let values: Vec<f64> = points().flat_map(extent).collect();

    let mut least = axis.least;
    let needs_zero = !figure.zero_bands.is_empty() || lines().any(|line| line.kind == LineKind::Bars);
    if least.is_none() && axis.scale == Scale::Linear && needs_zero {
        least = Some(0.0);
    }
    // In a stack, the zeros of a logarithmic axis need room for their labels.
    let zero_band = if figure.is_stacked { (height * 0.3).clamp(28.0, 100.0) } else { 24.0 };
    let padding = AxisPadding { before: if least == Some(0.0) { 0.0 } else { INSET }, after: INSET, zero_band };
    // Categories run from top to bottom.
    let (from, to) = if matches!(axis.scale, Scale::Names(_)) { (top, top + height) } else { (top + height, top) };
    AxisMapping::new(&Axis { least, ..axis.clone() }, &values, from, to, padding)
}

pub(super) fn x_mapping(figure: &Facets, axis_index: usize, left: f64, panel_width: f64) -> AxisMapping {
    let axis = &figure.x[axis_index];
    let panels = || figure.panels().filter(|panel| panel.x_axis_index == axis_index);
    let strip_width = off_axis_width(figure, axis_index);
    // The off-axis strip takes its space from the scale, not from the line labels, which are unreadable if truncated.
    let max_label_width = (panel_width * 0.6).min(panel_width - strip_width - MIN_SCALE_WIDTH);
    let panel_width = panel_width - strip_width;
    let mut values: Vec<f64> = panels().flat_map(|panel| &panel.guides).map(|guide| guide.x).collect();
    for point in panels().flat_map(Facet::dots).map(|dot| &dot.point) {
        let (low, high) = point.x_extent(&axis.scale);
        values.extend([point.x, low, high]);
    }
    if figure.is_stacked {
        return AxisMapping::new(axis, &values, left, left + panel_width, stacked_x_padding(axis));
    }
    if axis.scale == Scale::Log && figure.label_placement == LabelPlacement::Start {
        // Extend the axis to a nearby round number, so that the outermost markers have a tick near them.
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let min = finite().fold(f64::INFINITY, f64::min);
        let max = finite().fold(0.0, f64::max);
        let ends = [1.0 / nice_step(1.0 / min), nice_step(max)].into_iter();
        values.extend(ends.filter(|end| max > 3.0 * min && (min / 1.25..max * 1.25).contains(end)));
    }
    let label_space = line_labels_width(figure, axis_index).min(if strip_width > 0.0 {
        max_label_width.max(panel_width * 0.6)
    } else {
        panel_width * 0.6
    }) + 13.0;
    if figure.label_placement == LabelPlacement::Start && axis.scale == Scale::Log && values.contains(&0.0) {
        // Zeros are mapped to the very start of the axis, so the space for labels must lie outside the mapping.
        return AxisMapping::new(
            axis,
            &values,
            left + label_space - 10.0,
            left + panel_width,
            AxisPadding { before: 8.0, after: 8.0, zero_band: 20.0 },
        );
    }
    let (before, after) = match figure.label_placement {
        LabelPlacement::Start => (label_space, 8.0),
        LabelPlacement::End => (12.0, label_space),
        LabelPlacement::AlongLine => (0.0, 0.0),
        LabelPlacement::Legend if figure.has_axis_per_panel => (8.0, 8.0),
        LabelPlacement::Legend => (4.0, 4.0),
        LabelPlacement::Beside => (20.0, 20.0),
    };
    // Where the swept values are the ticks, the label of the smallest one must fit beside that of zero.
    let zero_band = if figure.has_axis_per_panel { (panel_width / 4.0).clamp(20.0, 40.0) } else { 20.0 };
    AxisMapping::new(axis, &values, left, left + panel_width, AxisPadding { before, after, zero_band })
}

/// Returns the free space at both ends of the horizontal axis of a stack.
fn stacked_x_padding(axis: &Axis) -> AxisPadding {
    match axis.scale {
        Scale::Names(_) => AxisPadding::default(),
        _ => AxisPadding {
            before: if axis.least == Some(0.0) { 0.0 } else { 10.0 },
            after: if axis.most.is_some() { 2.0 } else { 10.0 },
            zero_band: 34.0,
        },
    }
}
