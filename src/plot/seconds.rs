//! Draws long durations in seconds. Only the picture changes: the data, and the labels and limits that users edit, stay
//! in milliseconds.

use crate::facets::Facets;
use crate::figure::{Axis, Figure, Point, Scale};

/// The duration from which an axis is drawn in seconds.
const LONG_MS: f64 = 10_000.0;
/// A logarithmic axis with a duration below this stays in milliseconds.
const SHORT_MS: f64 = 100.0;

/// A coordinate and its interval.
type Coordinate<'a> = (&'a mut f64, &'a mut Option<(f64, f64)>);

pub fn chart(figure: &Figure) -> Figure {
    let mut figure = figure.clone();
    let points = figure.panels.iter_mut().flat_map(|panel| &mut panel.series).flat_map(|series| &mut series.points);
    if figure.shades.is_empty()
        && convert(&mut figure.x, points.map(|point| (&mut point.x, &mut point.x_interval)).collect())
    {
        figure.title = figure.title.replace("(ms)", "(s)");
    }
    for panel in &mut figure.panels {
        convert(&mut panel.y, panel.series.iter_mut().flat_map(|series| &mut series.points).map(height).collect());
    }
    figure
}

pub fn facets(figure: &Facets) -> Facets {
    let mut figure = figure.clone();
    let lines = figure.rows.iter_mut().flat_map(|row| &mut row.panels).flat_map(|panel| &mut panel.lines);
    convert(&mut figure.y, lines.flat_map(|line| &mut line.dots).map(|dot| height(&mut dot.point)).collect());
    figure
}

fn height(point: &mut Point) -> Coordinate<'_> {
    (&mut point.y, &mut point.y_interval)
}

/// Converts an axis and its coordinates if the durations are long, and returns whether they are.
fn convert(axis: &mut Axis, coordinates: Vec<Coordinate<'_>>) -> bool {
    let mut values = coordinates.iter().map(|(value, _)| **value).filter(|value| value.is_finite() && *value > 0.0);
    let is_long = values.clone().any(|ms| ms >= LONG_MS) && axis.most.is_none_or(|ms| ms >= LONG_MS);
    if !axis.label.contains("(ms)") || !is_long || axis.scale == Scale::Log && values.any(|ms| ms < SHORT_MS) {
        return false;
    }
    axis.label = axis.label.replace("(ms)", "(s)");
    for limit in [&mut axis.least, &mut axis.most].into_iter().flatten() {
        *limit /= 1e3;
    }
    for (value, interval) in coordinates {
        *value /= 1e3;
        *interval = interval.map(|(low, high)| (low / 1e3, high / 1e3));
    }
    true
}
