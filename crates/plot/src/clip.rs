//! Clips lines and bands to the limits of their axes. Clamping their points to the edge would show wrong values.

use crate::axis::AxisMapping;
use crate::canvas::CanvasPoint;
use crate::figure::Point;

/// The two axes of a panel.
#[derive(Clone, Copy)]
pub(crate) struct PlotArea<'a> {
    pub x: &'a AxisMapping,
    pub y: &'a AxisMapping,
}

/// A function that gives the signed distance of a position from an edge, positive on the inner side.
type Edge = Box<dyn Fn(CanvasPoint) -> f64>;

impl PlotArea<'_> {
    /// Returns the position of a point, even if it lies beyond the axes.
    pub(crate) fn to_pixel(self, point: &Point) -> CanvasPoint {
        (self.x.to_pixel_unclamped(point.x), self.y.to_pixel_unclamped(point.y))
    }

    /// Returns the four edges of the panel. `floor` replaces the lower edge of the vertical axis.
    fn edges(&self, floor: Option<f64>) -> [Edge; 4] {
        let (left, right) = self.x.pixel_range();
        let (top, bottom) = self.y.pixel_range();
        let bottom = floor.unwrap_or(bottom);
        [
            Box::new(move |position| position.0 - left),
            Box::new(move |position| right - position.0),
            Box::new(move |position| position.1 - top),
            Box::new(move |position| bottom - position.1),
        ]
    }

    /// Returns the parts of a line that lie within the axes, or above `floor` if it is given.
    pub(crate) fn clip_line(&self, line: &[CanvasPoint], floor: Option<f64>) -> Vec<Vec<CanvasPoint>> {
        let clip = |parts: Vec<Vec<CanvasPoint>>, edge: &Edge| {
            parts.iter().flat_map(|part| clip_to_edge(part, edge)).collect()
        };
        self.edges(floor).iter().fold(vec![line.to_vec()], clip).into_iter().filter(|part| part.len() > 1).collect()
    }

    /// Returns the polygons of the interval band along a line. A point without an interval leaves a gap, since a
    /// zero-width band would imply certainty. An unbounded band reaches the edge.
    pub(crate) fn interval_bands<'a>(&self, points: impl Iterator<Item = &'a Point>) -> Vec<Vec<CanvasPoint>> {
        let intervals: Vec<_> = points.map(|point| self.interval_ends(point)).collect();
        let mut bands = Vec::new();
        for run in intervals.split(Option::is_none) {
            let upper = run.iter().flatten().map(|[_, high]| *high);
            let lower = run.iter().flatten().map(|[low, _]| *low);
            let corners = self.clipped_polygon(upper.chain(lower.rev()).collect());
            if corners.len() > 2 {
                bands.push(corners);
            }
        }
        bands
    }

    fn interval_ends(&self, point: &Point) -> Option<[CanvasPoint; 2]> {
        let (low, high) = point.y_interval?;
        Some([low, high].map(|end| (self.x.to_pixel_unclamped(point.x), self.y.to_pixel_unclamped(end))))
    }

    fn clipped_polygon(&self, mut corners: Vec<CanvasPoint>) -> Vec<CanvasPoint> {
        for edge in &self.edges(None) {
            if corners.iter().any(|corner| edge(*corner) < 0.0) {
                corners.push(corners[0]);
            }
            corners = clip_to_edge(&corners, edge).concat();
        }
        corners
    }
}

/// Returns the parts of a line on the inner side of an edge.
fn clip_to_edge(line: &[CanvasPoint], edge: &Edge) -> Vec<Vec<CanvasPoint>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    for (index, &to) in line.iter().enumerate() {
        let from = line[index.saturating_sub(1)];
        if (edge(from) < 0.0) != (edge(to) < 0.0) {
            let fraction = edge(from) / (edge(from) - edge(to));
            part.push((from.0 + fraction * (to.0 - from.0), from.1 + fraction * (to.1 - from.1)));
        }
        if edge(to) >= 0.0 {
            part.push(to);
        } else if !part.is_empty() {
            parts.push(std::mem::take(&mut part));
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::axis::AxisPadding;
    use crate::figure::{Axis, NumberFormat, Scale};

    #[test]
    fn clipping_preserves_slope() {
        let axis = Axis {
            label: String::new(),
            scale: Scale::Linear,
            form: NumberFormat::Plain,
            least: Some(0.0),
            most: Some(100.0),
        };
        let mapping = AxisMapping::new(&axis, &[], 0.0, 100.0, AxisPadding::default());
        let plot_area = PlotArea { x: &mapping, y: &mapping };
        let peak = [(0.0, 0.0), (40.0, 200.0), (80.0, 0.0)].map(|(x, y)| Point { x, y, ..Point::default() });
        assert_eq!(
            peak.each_ref().map(|point| mapping.contains(point.x) && mapping.contains(point.y)),
            [true, false, true]
        );
        let rounded = |part: Vec<CanvasPoint>| part.iter().map(|(x, y)| (x.round(), y.round())).collect::<Vec<_>>();
        let parts: Vec<_> =
            plot_area.clip_line(&peak.map(|point| plot_area.to_pixel(&point)), None).into_iter().map(rounded).collect();
        assert_eq!(parts, [[(0.0, 0.0), (20.0, 100.0)], [(60.0, 100.0), (80.0, 0.0)]]);
    }
}
