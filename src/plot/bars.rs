//! Draws grouped bars with their error bars. Bars are hatched so that they can be distinguished without colour.

use std::collections::BTreeSet;

use crate::arrows::{UP, draw_open_end};
use crate::canvas::{At, Canvas, Color, WHOLE, fill_rect};
use crate::facets::{Facet, Line, LineKind, PlacedPanel};
use crate::figure::{Axis, Scale};
use crate::font::{SMALL, width};
use crate::palette::{BLACK, GRAY, PAPER};
use crate::style::Style;

/// The distance between the lines of a hatch.
const HATCH_SPACING: f64 = 6.0;
/// The directions of the hatch lines, indexed by marker shape.
const HATCH_DIRECTIONS: [&[At]; 7] = [
    &[],
    &[(1.0, -1.0)],
    &[(1.0, 0.0)],
    &[(1.0, -1.0), (1.0, 1.0)],
    &[(1.0, 1.0)],
    &[(1.0, 0.0), (0.0, 1.0)],
    &[(0.0, 1.0)],
];

/// Returns whether each line is a single bar labelled by the axis, and so needs neither a legend nor grouping.
pub fn are_labeled_by_axis(panel: &Facet, x: &Axis) -> bool {
    let Scale::Names(names) = &x.scale else { return false };
    let mut categories = BTreeSet::new();
    for line in panel.lines.iter().filter(|line| line.kind == LineKind::Bars) {
        let [dot] = &line.dots[..] else { return false };
        let category = dot.point.x as usize;
        let is_named = names.get(category).is_some_and(|name| line.name.ends_with(name));
        if !is_named || !categories.insert(category) {
            return false;
        }
    }
    !categories.is_empty()
}

/// Draws the bars of a line.
pub fn draw(placed: &PlacedPanel, line: &Line, canvas: &mut dyn Canvas) {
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
        let Some((low, high)) = point.y_interval else { continue };
        if !placed.y.contains(point.y) {
            continue;
        }
        let ends = [low, high].map(|end| (x, placed.y.to_pixel(end)));
        let cap = (half / 2.0).min(4.0);
        // The light edge keeps the line visible on a dark bar.
        canvas.line(&[(x, y), ends[0]], PAPER, 2.6, WHOLE);
        canvas.line(&ends, BLACK, 1.1, WHOLE);
        if !(high.is_finite() && placed.y.contains(high)) {
            draw_open_end(ends[1], UP, BLACK, canvas);
        }
        // An interval end beyond the axis gets no cap, which would suggest that the interval ends there.
        for (_, (_, y)) in
            [low, high].into_iter().zip(ends).filter(|(end, _)| end.is_finite() && placed.y.contains(*end))
        {
            canvas.line(&[(x - cap, y), (x + cap, y)], BLACK, 1.1, WHOLE);
        }
    }
}

/// Draws a hatched rectangle from its upper left to its lower right corner.
pub fn draw_bar(from: At, to: At, style: Style, color: Color, canvas: &mut dyn Canvas) {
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
                canvas.line(&line, PAPER, 0.9, WHOLE);
            }
        }
    }
}

fn clip_parameter_range(start: f64, step: f64, (low, high): At) -> (f64, f64) {
    match step {
        0.0 if (low..=high).contains(&start) => (f64::NEG_INFINITY, f64::INFINITY),
        0.0 => (0.0, 0.0),
        _ if step > 0.0 => (low - start, high - start),
        _ => (start - high, start - low),
    }
}
