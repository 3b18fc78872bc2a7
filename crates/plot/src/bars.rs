//! Draws a single bar. Bars are hatched so that they can be distinguished without colour.

use crate::canvas::{Canvas, CanvasPoint, Color, SOLID, fill_rect};
use crate::palette::PAPER;
use crate::style::Style;

/// The distance between the lines of a hatch.
const HATCH_SPACING: f64 = 6.0;
/// The directions of the hatch lines, indexed by marker shape.
const HATCH_DIRECTIONS: [&[CanvasPoint]; 7] = [
    &[],
    &[(1.0, -1.0)],
    &[(1.0, 0.0)],
    &[(1.0, -1.0), (1.0, 1.0)],
    &[(1.0, 1.0)],
    &[(1.0, 0.0), (0.0, 1.0)],
    &[(0.0, 1.0)],
];

/// Draws a hatched rectangle from its upper left to its lower right corner.
pub(crate) fn draw_bar(from: CanvasPoint, to: CanvasPoint, style: Style, color: Color, canvas: &mut dyn Canvas) {
    fill_rect(from, to, color, canvas);
    let bar_width = to.0 - from.0;
    let bar_height = to.1 - from.1;
    let directions = if bar_width > 0.0 && bar_height > 0.0 { HATCH_DIRECTIONS[style.marker()] } else { &[] };
    for direction in directions {
        let reach = (bar_width + bar_height) / HATCH_SPACING;
        for offset in (-(reach as i32)..=reach as i32).map(|index| (f64::from(index) + 0.5) * HATCH_SPACING) {
            // Lines are counted from the base, so that those of neighbouring bars are level.
            let start = if direction.0 == 0.0 { (from.0 + offset, to.1) } else { (from.0, to.1 - offset) };
            let x_range = clip_parameter_range(start.0, direction.0, (from.0, to.0));
            let y_range = clip_parameter_range(start.1, direction.1, (from.1, to.1));
            let ends = [x_range.0.max(y_range.0), x_range.1.min(y_range.1)];
            if ends[0] < ends[1] {
                let line = ends.map(|t| (start.0 + t * direction.0, start.1 + t * direction.1));
                canvas.line(&line, PAPER, 0.9, SOLID);
            }
        }
    }
}

/// Returns the length of the tip of a pointed bar that is `height` high.
pub(crate) fn tip_length(height: f64) -> f64 {
    height.max(6.0)
}

/// Draws a bar whose right end is pointed, to show that it is cut off.
pub(crate) fn draw_pointed_bar(
    (left, top): CanvasPoint,
    (right, bottom): CanvasPoint,
    color: Color,
    canvas: &mut dyn Canvas,
) {
    let neck = right - tip_length(bottom - top);
    canvas.area(&[(left, top), (neck, top), (right, top.midpoint(bottom)), (neck, bottom), (left, bottom)], color);
}

fn clip_parameter_range(start: f64, step: f64, (low, high): CanvasPoint) -> (f64, f64) {
    match step {
        0.0 if (low..=high).contains(&start) => (f64::NEG_INFINITY, f64::INFINITY),
        0.0 => (0.0, 0.0),
        _ if step > 0.0 => (low - start, high - start),
        _ => (start - high, start - low),
    }
}
