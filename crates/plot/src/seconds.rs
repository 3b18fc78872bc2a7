//! Draws long durations in seconds. Only the picture changes: the data, and the labels and limits that users edit, stay
//! in milliseconds.

use crate::facets::{Facet, Facets, PanelRow};
use crate::figure::{Axis, NumberFormat, Point, Scale};

/// The duration from which an axis is drawn in seconds.
const LONG_MS: f64 = 10_000.0;
/// A logarithmic axis with a duration below this stays in milliseconds.
const SHORT_MS: f64 = 100.0;

/// A coordinate and its interval.
type Coordinate<'a> = (&'a mut f64, &'a mut Option<(f64, f64)>);

/// Converts the vertical axes that show long durations, and the horizontal axis of a stack without shades.
pub(crate) fn convert_axes(mut figure: Facets) -> Facets {
    if figure.is_stacked && figure.panels().all(|panel| panel.shades.is_empty()) {
        let points = points(&mut figure.rows, |_| true);
        if convert(&mut figure.x[0], points.map(|point| (&mut point.x, &mut point.x_interval)).collect()) {
            figure.title = figure.title.replace("(ms)", "(s)");
        }
    }
    for (index, axis) in figure.y.iter_mut().enumerate() {
        let points = points(&mut figure.rows, |panel| panel.y_axis_index == index);
        convert(axis, points.map(|point| (&mut point.y, &mut point.y_interval)).collect());
    }
    figure
}

fn points(rows: &mut [PanelRow], is_selected: impl Fn(&Facet) -> bool) -> impl Iterator<Item = &mut Point> {
    let panels = rows.iter_mut().flat_map(|row| &mut row.panels).filter(move |panel| is_selected(panel));
    panels.flat_map(|panel| &mut panel.lines).flat_map(|line| &mut line.dots).map(|dot| &mut dot.point)
}

/// Converts an axis and its coordinates if the durations are long, and returns whether they are.
fn convert(axis: &mut Axis, coordinates: Vec<Coordinate<'_>>) -> bool {
    let mut values = coordinates.iter().map(|(value, _)| **value).filter(|value| value.is_finite() && *value > 0.0);
    let is_long = values.clone().any(|ms| ms >= LONG_MS) && axis.most.is_none_or(|ms| ms >= LONG_MS);
    let has_short = axis.scale == Scale::Log && values.any(|ms| ms < SHORT_MS);
    if axis.form != NumberFormat::Milliseconds || !is_long || has_short {
        return false;
    }
    // A label that the user has replaced may name the unit in other words, which would become wrong.
    if !axis.label.contains("(ms)") {
        return false;
    }

    axis.label = axis.label.replace("(ms)", "(s)");
    axis.form = NumberFormat::Plain;
    for limit in [&mut axis.least, &mut axis.most].into_iter().flatten() {
        *limit /= 1e3;
    }
    for (value, interval) in coordinates {
        *value /= 1e3;
        *interval = interval.map(|(low, high)| (low / 1e3, high / 1e3));
    }
    true
}
