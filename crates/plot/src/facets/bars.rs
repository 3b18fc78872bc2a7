//! Draws grouped bars.

use super::placed::PlacedPanel;
use super::{Line, LineKind};
use crate::bars::draw_bar;
use crate::canvas::Canvas;
use crate::font::{SMALL, width};
use crate::palette::GRAY;
use crate::style::Style;

/// Draws the bars of a line.
pub(super) fn draw(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) {
    let style = Style::from_index(line.style);
    let half = placed.group_slots(LineKind::Bars).1 / 2.0;
    let top = placed.area.y;
    let base = placed.area.y + placed.area.height;
    for dot in line.dots.iter().filter(|dot| dot.point.x.is_finite()) {
        let point = &dot.point;
        let (x, y) = placed.bar_tip(dot);
        if !point.y.is_finite() {
            let reason = point.label.as_deref().unwrap_or_default();
            canvas.vertical_text(reason, (x + 4.0, base - 4.0 - width(reason, SMALL) / 2.0), SMALL, GRAY);
            continue;
        }
        if placed.y.category_width().is_some() {
            draw_bar((placed.x.to_pixel(0.0), y - half), (x, y + half), style, line.color(), canvas);
            continue;
        }
        // A bar beyond the axis runs to the edge, so that it does not seem to end at the last tick.
        let y = placed.y.to_pixel_unclamped(point.y).clamp(top, base);
        draw_bar((x - half, y), (x + half, base), style, line.color(), canvas);
    }
}
