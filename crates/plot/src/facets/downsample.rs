//! Downsamples long lines by dropping points that are indistinguishable at any zoom level.

use super::{Dot, Facet, Line};

/// Lines with up to this many points are not downsampled. A page is about this many pixels wide at maximum zoom.
const DOWNSAMPLE_THRESHOLD: usize = 12_000;

/// The width of a column, in pixels.
const COLUMN_WIDTH: f64 = 0.25;

fn is_long(line: &Line) -> bool {
    line.dots.len() > DOWNSAMPLE_THRESHOLD && line.kind.is_series()
}

/// Downsamples the long lines of a panel. `x_to_pixel` maps a value on the horizontal axis to its pixel.
pub(crate) fn downsample_panel(panel: &mut Facet, x_to_pixel: &dyn Fn(f64) -> f64) {
    for line in panel.lines.iter_mut().filter(|line| is_long(line)) {
        line.dots = downsample_m4(&line.dots, x_to_pixel);
    }
}

/// Keeps the first, lowest, highest and last point of each column (Jugel et al. 2014, "M4"), so that no spike is lost.
/// Also keeps every labelled point, and any gap that fills a whole column.
fn downsample_m4(dots: &[Dot], x_to_pixel: &dyn Fn(f64) -> f64) -> Vec<Dot> {
    let column = |dot: &Dot| (x_to_pixel(dot.point.x) / COLUMN_WIDTH).floor();
    let mut kept = Vec::new();
    for dots in dots.chunk_by(|dot, next| column(dot) == column(next)) {
        let chosen = ends_and_extremes(dots);
        for (index, dot) in dots.iter().enumerate() {
            if chosen.contains(&index) || dot.point.label.is_some() {
                kept.push(dot.clone());
            }
        }
    }
    kept
}

/// Returns the indices of the first and the last point with a value, and of those whose value or interval is highest or
/// lowest.
fn ends_and_extremes(dots: &[Dot]) -> Vec<usize> {
    let mut drawn = Vec::new();
    for (index, point) in dots.iter().map(|dot| &dot.point).enumerate().filter(|(_, point)| point.y.is_finite()) {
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
    use crate::figure::Point;

    #[test]
    fn downsampling_keeps_spikes_and_wide_gaps() {
        let height = |x| match x {
            150 => 9.0,
            160 => -9.0,
            170 | 200..300 => f64::NAN,
            _ => 1.0,
        };
        let dots: Vec<Dot> = (0..400).map(|x| Point { x: x.into(), y: height(x), ..Point::default() }.into()).collect();
        // A column has 100 points.
        let kept: Vec<f64> = downsample_m4(&dots, &|x| x / 400.0).iter().map(|dot| dot.point.x).collect();
        assert_eq!(kept, [0.0, 99.0, 100.0, 150.0, 160.0, 199.0, 200.0, 300.0, 399.0]);
    }
}
