//! The bars of a chart: side by side, hatched so that they differ without colour, and with their intervals.

use crate::canvas::{At, Canvas};
use crate::draw::{BLACK, GRAY, PAPER, WHOLE, fill_rect, series_color};
use crate::figure::{Axis, Panel, Scale, Series, SeriesStyle};
use crate::font::{SMALL, width};
use crate::layout::PanelLayout;
use crate::style::Style;

/// The share of a name's room that its bars take.
const FILLED: f64 = 0.8;
/// The distance between the lines of a hatch.
const HATCH: f64 = 6.0;
/// For each mark, the directions of the lines that hatch its bars.
const HATCHES: [&[At]; 7] = [
    &[],
    &[(1.0, -1.0)],
    &[(1.0, 0.0)],
    &[(1.0, -1.0), (1.0, 1.0)],
    &[(1.0, 1.0)],
    &[(1.0, 0.0), (0.0, 1.0)],
    &[(0.0, 1.0)],
];

fn all(panel: &Panel) -> impl Iterator<Item = &Series> {
    panel.series.iter().filter(|series| series.mark == SeriesStyle::Bars)
}

/// Whether each series is one bar that has its name below it, so that it needs neither a legend nor room for others.
pub fn are_labeled_by_axis(panel: &Panel, x: &Axis) -> bool {
    let Scale::Names(names) = &x.scale else { return false };
    let is_named = |series: &Series| matches!(&series.points[..], [point] if names.get(point.x as usize).is_some_and(|name| series.name.ends_with(name)));
    let places = std::collections::BTreeSet::from_iter(
        all(panel).flat_map(|series| &series.points).map(|point| point.x as usize),
    );
    places.len() == all(panel).count() && !places.is_empty() && all(panel).all(is_named)
}

/// The thickness of a bar, and for each series how far its bars lie from the middle of their name.
pub fn thickness_and_offsets(panel: &Panel, x: &Axis, place: &PanelLayout) -> (f64, Vec<f64>) {
    let count = if are_labeled_by_axis(panel, x) { 1 } else { all(panel).count().max(1) };
    let thickness =
        place.x.category_width().or(place.y.category_width()).map_or(12.0, |room| room * FILLED / count as f64);
    let middle = (count - 1) as f64 / 2.0;
    let mut offsets = vec![0.0; panel.series.len()];
    let bars = panel.series.iter().zip(&mut offsets).filter(|(series, _)| series.mark == SeriesStyle::Bars);
    for (number, (_, offset)) in bars.enumerate() {
        *offset = ((number % count) as f64 - middle) * thickness;
    }
    (thickness, offsets)
}

/// Draws the bars whose ends are at `ends`.
pub fn draw(series: &Series, ends: &[At], thickness: f64, place: &PanelLayout, canvas: &mut dyn Canvas) {
    let half = thickness / 2.0;
    let top = place.area.y;
    let base = place.area.y + place.area.height;
    for (point, &(x, y)) in series.points.iter().zip(ends).filter(|(point, _)| point.x.is_finite()) {
        if !point.y.is_finite() {
            let why = point.label.as_deref().unwrap_or_default();
            canvas.vertical_text(why, (x + 4.0, base - 4.0 - width(why, SMALL) / 2.0), SMALL, GRAY);
            continue;
        }
        if place.y.category_width().is_some() {
            draw_bar((place.x.to_pixel(0.0), y - half), (x, y + half), series, canvas);
            continue;
        }
        // A bar beyond the axis runs to the edge, so that it does not seem to end at the last tick.
        let y = place.y.to_pixel_unclamped(point.y).clamp(top, base);
        draw_bar((x - half, y), (x + half, base), series, canvas);
        let Some((low, high)) = point.y_interval else { continue };
        if !place.y.contains(point.y) {
            continue;
        }
        let ends = [low, high].map(|end| (x, place.y.to_pixel(end)));
        let cap = (half / 2.0).min(4.0);
        // The light edge keeps the line visible on a dark bar.
        canvas.line(&[(x, y), ends[0]], PAPER, 2.6, WHOLE);
        canvas.line(&ends, BLACK, 1.1, WHOLE);
        // An end beyond the axis has no cap, so that it does not seem to end there.
        for (_, (_, y)) in
            [low, high].into_iter().zip(ends).filter(|(end, _)| end.is_finite() && place.y.contains(*end))
        {
            canvas.line(&[(x - cap, y), (x + cap, y)], BLACK, 1.1, WHOLE);
        }
    }
}

/// Draws a hatched rectangle from its upper left to its lower right corner.
pub fn draw_bar(from: At, to: At, series: &Series, canvas: &mut dyn Canvas) {
    fill_rect(from, to, series_color(series), canvas);
    let wide = to.0 - from.0;
    let high = to.1 - from.1;
    let directions = if wide > 0.0 && high > 0.0 { HATCHES[Style::from_index(series.color).marker()] } else { &[] };
    for direction in directions {
        let reach = (wide + high) / HATCH;
        for along in (-(reach as i32)..=reach as i32).map(|number| (f64::from(number) + 0.5) * HATCH) {
            // Lines are counted from the base, so that those of neighbouring bars are level.
            let start = if direction.0 == 0.0 { (from.0 + along, to.1) } else { (from.0, to.1 - along) };
            let across = stretch_within(start.0, direction.0, (from.0, to.0));
            let down = stretch_within(start.1, direction.1, (from.1, to.1));
            let ends = [across.0.max(down.0), across.1.min(down.1)];
            if ends[0] < ends[1] {
                let line = ends.map(|far| (start.0 + far * direction.0, start.1 + far * direction.1));
                canvas.line(&line, PAPER, 0.9, WHOLE);
            }
        }
    }
}

fn stretch_within(start: f64, step: f64, (low, high): At) -> (f64, f64) {
    match step {
        0.0 if (low..=high).contains(&start) => (f64::NEG_INFINITY, f64::INFINITY),
        0.0 => (0.0, 0.0),
        _ if step > 0.0 => (low - start, high - start),
        _ => (start - high, start - low),
    }
}
