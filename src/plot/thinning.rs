//! Leaves out the points of a long line that no zoom would show apart.

use std::borrow::Cow;

use crate::figure::{Panel, Point, Series, SeriesStyle};

/// Lines with up to this many points stay whole. A page's closest zoom has about as many pixels.
const WHOLE_UP_TO: usize = 12_000;

/// The width of a column, in pixels.
const COLUMN: f64 = 0.25;

fn is_long(series: &Series) -> bool {
    series.points.len() > WHOLE_UP_TO && !matches!(series.mark, SeriesStyle::Bars | SeriesStyle::Dots)
}

/// `left` gives the pixel of a value on the horizontal axis.
pub(crate) fn thinned<'a>(panel: &'a Panel, left: &dyn Fn(f64) -> f64) -> Cow<'a, Panel> {
    if !panel.series.iter().any(is_long) {
        return Cow::Borrowed(panel);
    }
    let mut panel = panel.clone();
    panel.series.iter_mut().filter(|series| is_long(series)).for_each(|line| line.points = outline(&line.points, left));
    Cow::Owned(panel)
}

/// The first, lowest, highest and last point of each column (Jugel et al. 2014, "M4"), so that no spike is lost. A gap
/// stays if it fills a column.
fn outline(points: &[Point], left: &dyn Fn(f64) -> f64) -> Vec<Point> {
    let column = |point: &Point| (left(point.x) / COLUMN).floor();
    let mut kept = Vec::new();
    for points in points.chunk_by(|one, next| column(one) == column(next)) {
        let drawn = || (0..points.len()).filter(|&at| points[at].y.is_finite());
        let heights = |at: usize| {
            let Point { y, y_interval, .. } = points[at];
            let (low, high) = y_interval.unwrap_or((y, y));
            [y, -y, high, -low]
        };
        let extreme =
            |which: usize| drawn().max_by(|&one, &other| heights(one)[which].total_cmp(&heights(other)[which]));
        let chosen: Vec<usize> =
            (0..4).filter_map(extreme).chain(drawn().next().or(Some(0))).chain(drawn().next_back()).collect();
        let stays = |at: &usize| chosen.contains(at) || points[*at].label.is_some();
        kept.extend((0..points.len()).filter(stays).map(|at| points[at].clone()));
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spikes_and_wide_gaps_stay() {
        let height = |x| match x {
            150 => 9.0,
            160 => -9.0,
            170 | 200..300 => f64::NAN,
            _ => 1.0,
        };
        let points: Vec<Point> = (0..400).map(|x| Point { x: x.into(), y: height(x), ..Point::default() }).collect();
        // A column has 100 points.
        let kept: Vec<f64> = outline(&points, &|x| x / 400.0).iter().map(|point| point.x).collect();
        assert_eq!(kept, [0.0, 99.0, 100.0, 150.0, 160.0, 199.0, 200.0, 300.0, 399.0]);
    }
}
