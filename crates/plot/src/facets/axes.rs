//! Draws the ticks of a panel's horizontal axis.

use super::page::axis_attributes;
use super::placed::{PANEL_GAP, PlacedPanel};
use super::{LabelPlacement, LineKind};
use crate::axis::Tick;
use crate::canvas::{Align, Canvas, SOLID};
use crate::figure::NumberFormat;
use crate::figure::Scale;
use crate::font::{SMALL, truncate, width, wrapped};
use crate::group_digits;
use crate::palette::BLACK;
use crate::sheet::TIGHT_LINE_HEIGHT;

/// The maximum length of a rotated category label.
const MAX_ROTATED_LABEL_LENGTH: f64 = 130.0;

/// Up to this many swept values keep their ticks in a small panel, even if some labels do not fit.
const MAX_CROWDED_TICKS: usize = 6;

/// Draws the ticks of the horizontal axis below a panel. Returns the height that they need beyond a single line.
pub(super) fn draw_x_ticks(placed: &PlacedPanel, canvas: &mut dyn Canvas) -> f64 {
    let axis = placed.x_axis;
    placed.figure.open_group(&|| axis_attributes(axis, &axis.axis.label), canvas);
    let height = match (&axis.axis.scale, placed.x.category_width()) {
        // With less room than one line of text, some names must be omitted.
        (Scale::Names(names), Some(room)) if (TIGHT_LINE_HEIGHT..axis.spacing).contains(&room) => {
            draw_crowded_names(placed, names, room, canvas)
        }
        _ => {
            draw_tick_row(placed, canvas);
            TIGHT_LINE_HEIGHT
        }
    };
    placed.figure.close_group(canvas);
    (height - TIGHT_LINE_HEIGHT).max(0.0)
}

fn draw_tick_row(placed: &PlacedPanel, canvas: &mut dyn Canvas) {
    let right = placed.area.x + placed.area.width;
    let bottom = placed.area.y + placed.area.height;
    // Labels may reach halfway into the gap. Where a line begins at the edge, the first one needs more than that.
    let label_overhang = if placed.figure.label_placement == LabelPlacement::AlongLine {
        (PANEL_GAP - 2.0, 0.0)
    } else if placed.figure.has_axis_per_panel {
        // The ticks of the vertical axes keep the panels apart.
        (1.5 * PANEL_GAP, 1.5 * PANEL_GAP)
    } else {
        (PANEL_GAP / 2.0 - 1.0, PANEL_GAP / 2.0 - 1.0)
    };
    let end_of_ticks = if placed.off_axis_left() < right { placed.off_axis_left() - 2.0 } else { f64::INFINITY };
    for tick in swept_ticks(placed).unwrap_or_else(|| placed.x_axis.ticks(1.0)) {
        let half = width(&tick.text, SMALL) / 2.0;
        // A stack has grid lines instead of tick marks, and no neighbour that a label could touch.
        if !placed.figure.is_stacked {
            canvas.line(&[(tick.position, bottom), (tick.position, bottom + 3.5)], BLACK, 0.9, SOLID);
            if tick.position - half < placed.area.x - label_overhang.0
                || tick.position + half > (right + label_overhang.1).min(end_of_ticks)
            {
                continue;
            }
        }
        if tick.text.is_empty() {
            continue;
        }
        let middle = tick.position.min(placed.figure_width - 2.0 - half).max(2.0 + half);
        canvas.text(&tick.text, (middle, bottom + 16.0), Align::Middle, SMALL, BLACK);
    }
}

/// Returns ticks at the swept values, if the panel shows a sweep and their labels fit.
fn swept_ticks(placed: &PlacedPanel) -> Option<Vec<Tick>> {
    let shows_sweep = placed.figure.label_placement == LabelPlacement::End || placed.figure.has_axis_per_panel;
    if placed.figure.is_stacked || !shows_sweep || placed.x.category_width().is_some() {
        return None;
    }
    let length = placed.x_axis.label_length;
    // A panel that lacks some points gets the same ticks as the others, if all are drawn against one axis.
    let panels = if placed.figure.has_axis_per_panel { placed.figure.panels().collect() } else { vec![placed.panel] };
    let lines = panels.iter().flat_map(|panel| &panel.lines).filter(|line| line.kind != LineKind::Reference);
    let swept = lines.flat_map(|line| &line.dots).map(|dot| dot.point.x).filter(|x| placed.x.contains(*x));
    let text = |x: f64| match placed.figure.x[placed.panel.x_axis_index].form {
        // Rounding removes the error of the multiplication.
        NumberFormat::Percent => format!("{}%", (x * 1e12).round() / 1e10),
        NumberFormat::Plain | NumberFormat::Milliseconds => group_digits(&x.to_string()),
    };
    let mut ticks: Vec<Tick> = swept.map(|x| Tick { position: placed.x.to_pixel(x), text: text(x) }).collect();
    ticks.sort_by(|tick, other| tick.position.total_cmp(&other.position));
    ticks.dedup();
    if ticks.iter().any(|tick| tick.text.len() >= 7) {
        return None;
    }
    if placed.figure.has_axis_per_panel && ticks.len() <= MAX_CROWDED_TICKS {
        remove_touching_labels(&mut ticks, length);
        return Some(ticks);
    }
    let fit = |pair: &[Tick]| pair[1].position - pair[0].position > length(&pair[0].text).max(length(&pair[1].text));
    (ticks.len() > 2 && ticks.windows(2).all(fit)).then_some(ticks)
}

/// Clears the label of each tick that would touch the previous label.
fn remove_touching_labels(ticks: &mut [Tick], length: fn(&str) -> f64) {
    let mut occupied_until = f64::NEG_INFINITY;
    for tick in ticks {
        let half = length(&tick.text) / 2.0 - 1.0;
        if tick.position - half < occupied_until {
            tick.text.clear();
        } else {
            occupied_until = tick.position + half;
        }
    }
}

/// Draws category names wrapped or else rotated, because an unlabelled bar is meaningless. Returns their height.
fn draw_crowded_names(placed: &PlacedPanel, names: &[String], room: f64, canvas: &mut dyn Canvas) -> f64 {
    let top = placed.area.y + placed.area.height;
    // A long name, such as `unlimited` after numbers, may use the room that its neighbours leave.
    let are_apart = |pair: &[String]| width(&pair[0], SMALL) + width(&pair[1], SMALL) <= 2.0 * (room - 4.0);
    let fit_unwrapped = placed.figure.has_axis_per_panel && names.windows(2).all(are_apart);
    let max_width = if fit_unwrapped { room + 2.0 * PANEL_GAP } else { room - 4.0 };
    let wrapped_names: Vec<_> = names.iter().map(|name| wrapped(name, SMALL, max_width)).collect();
    let is_rotated = wrapped_names.iter().any(|lines| lines.len() > 3 || lines.iter().any(|line| line.ends_with('…')));

    let mut height: f64 = 0.0;
    for (index, (name, lines)) in names.iter().zip(&wrapped_names).enumerate() {
        let middle = placed.x.to_pixel(index as f64);
        if is_rotated {
            let text = truncate(name, SMALL, MAX_ROTATED_LABEL_LENGTH);
            canvas.vertical_text(&text, (middle + 4.0, top + 6.0 + width(&text, SMALL) / 2.0), SMALL, BLACK);
            height = height.max(width(&text, SMALL));
        } else {
            for (row, line) in lines.iter().enumerate() {
                canvas.text(line, (middle, top + 16.0 + row as f64 * TIGHT_LINE_HEIGHT), Align::Middle, SMALL, BLACK);
            }
            height = height.max(lines.len() as f64 * TIGHT_LINE_HEIGHT);
        }
    }
    height
}
