//! Draws grouped bars with their error bars. Bars are hatched so that they can be distinguished without colour.

use crate::arrows::{UP, draw_open_end};
use crate::canvas::{At, Canvas, WHOLE, fill_rect};
use crate::draw::series_color;
use crate::figure::{Axis, Panel, Scale, Series, SeriesStyle};
use crate::font::{SMALL, width};
use crate::layout::PanelLayout;
use crate::palette::{BLACK, GRAY, PAPER};
use crate::style::Style;

/// The fraction of a category's width that its bars fill.
const FILL_FRACTION: f64 = 0.8;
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

fn bar_series(panel: &Panel) -> impl Iterator<Item = &Series> {
    panel.series.iter().filter(|series| series.mark == SeriesStyle::Bars)
}

/// Returns whether each series is a single bar labelled by the axis, and so needs neither a legend nor grouping.
pub fn are_labeled_by_axis(panel: &Panel, x: &Axis) -> bool {
    let Scale::Names(names) = &x.scale else { return false };
    let is_named = |series: &Series| matches!(&series.points[..], [point] if names.get(point.x as usize).is_some_and(|name| series.name.ends_with(name)));
    let categories = std::collections::BTreeSet::from_iter(
        bar_series(panel).flat_map(|series| &series.points).map(|point| point.x as usize),
    );
    categories.len() == bar_series(panel).count() && !categories.is_empty() && bar_series(panel).all(is_named)
}

/// Returns the bar thickness, and each series' offset from the centre of its category.
pub fn thickness_and_offsets(panel: &Panel, x: &Axis, layout: &PanelLayout) -> (f64, Vec<f64>) {
    let count = if are_labeled_by_axis(panel, x) { 1 } else { bar_series(panel).count().max(1) };
    let thickness = layout
        .x
        .category_width()
        .or(layout.y.category_width())
        .map_or(12.0, |slot_width| slot_width * FILL_FRACTION / count as f64);
    let middle = (count - 1) as f64 / 2.0;
    let mut offsets = vec![0.0; panel.series.len()];
    let bars = panel.series.iter().zip(&mut offsets).filter(|(series, _)| series.mark == SeriesStyle::Bars);
    for (index, (_, offset)) in bars.enumerate() {
        *offset = ((index % count) as f64 - middle) * thickness;
    }
    (thickness, offsets)
}

/// Draws the bars of a series. `ends` holds the pixel position of each bar's tip.
pub fn draw(series: &Series, ends: &[At], thickness: f64, layout: &PanelLayout, canvas: &mut dyn Canvas) {
    let half = thickness / 2.0;
    let top = layout.area.y;
    let base = layout.area.y + layout.area.height;
    for (point, &(x, y)) in series.points.iter().zip(ends).filter(|(point, _)| point.x.is_finite()) {
        if !point.y.is_finite() {
            let reason = point.label.as_deref().unwrap_or_default();
            canvas.vertical_text(reason, (x + 4.0, base - 4.0 - width(reason, SMALL) / 2.0), SMALL, GRAY);
            continue;
        }
        if layout.y.category_width().is_some() {
            draw_bar((layout.x.to_pixel(0.0), y - half), (x, y + half), series, canvas);
            continue;
        }
        // A bar beyond the axis runs to the edge, so that it does not seem to end at the last tick.
        let y = layout.y.to_pixel_unclamped(point.y).clamp(top, base);
        draw_bar((x - half, y), (x + half, base), series, canvas);
        let Some((low, high)) = point.y_interval else { continue };
        if !layout.y.contains(point.y) {
            continue;
        }
        let ends = [low, high].map(|end| (x, layout.y.to_pixel(end)));
        let cap = (half / 2.0).min(4.0);
        // The light edge keeps the line visible on a dark bar.
        canvas.line(&[(x, y), ends[0]], PAPER, 2.6, WHOLE);
        canvas.line(&ends, BLACK, 1.1, WHOLE);
        if !(high.is_finite() && layout.y.contains(high)) {
            draw_open_end(ends[1], UP, BLACK, canvas);
        }
        // An interval end beyond the axis gets no cap, which would suggest that the interval ends there.
        for (_, (_, y)) in
            [low, high].into_iter().zip(ends).filter(|(end, _)| end.is_finite() && layout.y.contains(*end))
        {
            canvas.line(&[(x - cap, y), (x + cap, y)], BLACK, 1.1, WHOLE);
        }
    }
}

/// Draws a hatched rectangle from its upper left to its lower right corner.
pub fn draw_bar(from: At, to: At, series: &Series, canvas: &mut dyn Canvas) {
    fill_rect(from, to, series_color(series), canvas);
    let bar_width = to.0 - from.0;
    let bar_height = to.1 - from.1;
    let directions = if bar_width > 0.0 && bar_height > 0.0 {
        HATCH_DIRECTIONS[Style::from_index(series.color).marker()]
    } else {
        &[]
    };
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
