//! Arrows at the edge of a panel that mark infinite values, such as a duration that outlasted its run.

use crate::canvas::{Canvas, CanvasPoint, Color, SOLID};
use crate::clip::PlotArea;
use crate::figure::Point;
use crate::labels::Rect;

const LENGTH: f64 = 18.0;
const HEAD_LENGTH: f64 = 8.0;
const HEAD_WIDTH: f64 = 9.0;

pub(crate) const RIGHT: CanvasPoint = (1.0, 0.0);
pub(crate) const UP: CanvasPoint = (0.0, -1.0);

#[derive(Clone, Copy)]
pub(crate) struct Arrow {
    tip: CanvasPoint,
    /// A unit vector.
    direction: CanvasPoint,
}

impl Arrow {
    pub(crate) fn new(tip: CanvasPoint, direction: CanvasPoint) -> Arrow {
        Arrow { tip, direction }
    }

    /// Returns the arrow for a point with one infinite coordinate. `position` gives the finite coordinate in pixels.
    pub(crate) fn for_point(point: &Point, position: CanvasPoint, plot_area: &PlotArea) -> Option<Arrow> {
        if point.x == f64::INFINITY && plot_area.y.contains(point.y) {
            Some(Arrow { tip: (plot_area.x.to_pixel(point.x), position.1), direction: RIGHT })
        } else if point.y == f64::INFINITY && plot_area.x.contains(point.x) {
            Some(Arrow { tip: (position.0, plot_area.y.to_pixel(point.y)), direction: UP })
        } else {
            None
        }
    }

    /// Moves an upward arrow down until its tail is at the height `tail`.
    pub(crate) fn lowered_to(self, tail: f64) -> Arrow {
        Arrow { tip: (self.tip.0, self.tip.1.max(tail - LENGTH)), ..self }
    }

    pub(crate) fn tail(self) -> CanvasPoint {
        self.offset(LENGTH, 0.0)
    }

    /// Returns the area that labels must avoid.
    pub(crate) fn bounds(self) -> Rect {
        let (width, height) = if self.direction.1 == 0.0 { (LENGTH, HEAD_WIDTH) } else { (HEAD_WIDTH, LENGTH) };
        Rect::centered_at(self.offset(LENGTH / 2.0, 0.0), width, height)
    }

    pub(crate) fn draw(self, color: Color, canvas: &mut dyn Canvas) {
        canvas.line(&[self.tail(), self.offset(HEAD_LENGTH / 2.0, 0.0)], color, 2.0, SOLID);
        let [left, right] = [-0.5, 0.5].map(|side| self.offset(HEAD_LENGTH, side * HEAD_WIDTH));
        canvas.area(&[self.tip, left, right], color);
    }

    /// Returns a position relative to the tip.
    fn offset(self, back: f64, sideways: f64) -> CanvasPoint {
        let (dx, dy) = self.direction;
        (self.tip.0 - back * dx - sideways * dy, self.tip.1 - back * dy + sideways * dx)
    }
}
