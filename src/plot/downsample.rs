//! Downsamples long lines by dropping points that are indistinguishable at any zoom level.

use std::borrow::Cow;

use crate::figure::{Panel, Point, Series, SeriesStyle};

/// Lines with up to this many points are not downsampled. A page is about this many pixels wide at maximum zoom.
const DOWNSAMPLE_THRESHOLD: usize = 12_000;

/// The width of a column, in pixels.
const COLUMN_WIDTH: f64 = 0.25;

fn is_long(series: &Series) -> bool {
    series.points.len() > DOWNSAMPLE_THRESHOLD && !matches!(series.mark, SeriesStyle::Bars | SeriesStyle::Dots)
}

/// Downsamples the long lines of a panel. `x_to_pixel` maps a value on the horizontal axis to its pixel.
pub(crate) fn downsample_panel<'a>(panel: &'a Panel, x_to_pixel: &dyn Fn(f64) -> f64) -> Cow<'a, Panel> {
    if !panel.series.iter().any(is_long) {
        return Cow::Borrowed(panel);
    }
    let mut panel = panel.clone();
    for line in panel.series.iter_mut().filter(|series| is_long(series)) {
        line.points = downsample_m4(&line.points, x_to_pixel);
    }
    Cow::Owned(panel)
}

/// Keeps the first, lowest, highest and last point of each column (Jugel et al. 2014, "M4"), so that no spike is lost.
/// Also keeps every labelled point, and any gap that fills a whole column.
fn downsample_m4(points: &[Point], x_to_pixel: &dyn Fn(f64) -> f64) -> Vec<Point> {
    let column = |point: &Point| (x_to_pixel(point.x) / COLUMN_WIDTH).floor();
    let mut kept = Vec::new();
    for points in points.chunk_by(|point, next| column(point) == column(next)) {
        let chosen = ends_and_extremes(points);
        for (index, point) in points.iter().enumerate() {
            if chosen.contains(&index) || point.label.is_some() {
                kept.push(point.clone());
            }
        }
    }
    kept
}

/// Returns the indices of the first and the last point with a value, and of those whose value or interval is highest or
/// lowest.
fn ends_and_extremes(points: &[Point]) -> Vec<usize> {
    let mut drawn = Vec::new();
    for (index, point) in points.iter().enumerate().filter(|(_, point)| point.y.is_finite()) {
        let (low, high) = point.y_interval.unwrap_or((point.y, point.y));
        drawn.push((index, [point.y, -point.y, high, -low]));
    }
    // A column without values keeps its gap in the line.
    if drawn.is_empty() {
        return vec![0];
    }
    let extremes =
        (0..4).filter_map(|side| drawn.iter().max_by(|(_, left), (_, right)| left[side].total_cmp(&right[side])));
    extremes.chain(drawn.first()).chain(drawn.last()).map(|(index, _)| *index).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn downsampling_keeps_spikes_and_wide_gaps() {
        let height = |x| match x {
            150 => 9.0,
            160 => -9.0,
            170 | 200..300 => f64::NAN,
            _ => 1.0,
        };
        let points: Vec<Point> = (0..400).map(|x| Point { x: x.into(), y: height(x), ..Point::default() }).collect();
        // A column has 100 points.
        let kept: Vec<f64> = downsample_m4(&points, &|x| x / 400.0).iter().map(|point| point.x).collect();
        assert_eq!(kept, [0.0, 99.0, 100.0, 150.0, 160.0, 199.0, 200.0, 300.0, 399.0]);
    }
}
