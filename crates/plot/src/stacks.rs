//! Horizontal stacked bars: a row for each setting, in panels side by side.

#![allow(missing_docs, reason = "the field names are self-explanatory")]

use crate::axis::{format_tick, nice_step};
use crate::bars;
use crate::canvas::{Align, Canvas, CanvasPoint, SOLID};
use crate::figure::NumberFormat;
use crate::font::{BODY_SIZE, SMALL, max_text_width, truncate, width, wrapped};
use crate::palette::{BLACK, GRAY, GRID, TEXT_COLORS};
use crate::sheet::{Frame, LINE_HEIGHT, TIGHT_LINE_HEIGHT};
use crate::style::Style;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct StackedBarChart {
    /// The stem of the figure's file names.
    pub name: String,
    pub title: String,
    pub subtitle: String,
    pub x_label: String,
    /// The parts of a bar, from left to right.
    pub layers: Vec<Layer>,
    pub rows: Vec<StackRow>,
    pub panels: Vec<StackPanel>,
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Layer {
    pub name: String,
    /// The index of a [`Style`].
    pub style: usize,
}

#[derive(Clone, PartialEq, Debug)]
pub struct StackRow {
    pub label: String,
    pub setting: Option<u64>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct StackPanel {
    pub title: String,
    /// One bar per row.
    pub bars: Vec<StackedBar>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct StackedBar {
    /// One value per layer; empty if the row has no data.
    pub values: Vec<f64>,
    /// The text at the end of the bar.
    pub label: String,
    /// Text drawn in red after the label.
    pub warning: String,
}

const PANEL_GAP: f64 = 18.0;
const PANEL_WIDTH_MIN: f64 = 170.0;
const TEXT_GAP: f64 = 5.0;
const TICK_DISTANCE: f64 = 55.0;

/// Panels share a scale if their longest bars differ by at most this factor.
const SHARED_SCALE_RATIO: f64 = 4.0;

struct PanelArea {
    left: f64,
    top: f64,
    width: f64,
    row_height: f64,
}

impl StackedBar {
    fn total(&self) -> f64 {
        self.values.iter().sum()
    }
}

impl StackPanel {
    /// Returns the largest scale, in pixels per unit, at which every bar fits with its text. Infinite if there are no
    /// bars.
    fn scale(&self, panel_width: f64) -> f64 {
        let mut scale = f64::INFINITY;
        for bar in self.bars.iter().filter(|bar| bar.total() > 0.0) {
            let text_width = width(&bar.label, SMALL) + width(&bar.warning, SMALL) + 2.0 * TEXT_GAP;
            scale = scale.min((panel_width - text_width).max(panel_width / 5.0) / bar.total());
        }
        scale
    }
}

/// Draws the legend and the panels, and returns their bottom edge. `stretch` scales the height of the rows.
pub(crate) fn paint(figure: &StackedBarChart, frame: &Frame, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    let label_width = max_text_width(figure.rows.iter().map(|row| &row.label), SMALL).min(frame.width / 3.0) + 1.0;
    let labels: Vec<_> = figure.rows.iter().map(|row| wrapped(&row.label, SMALL, label_width)).collect();
    let label_height = labels.iter().map(Vec::len).max().unwrap_or(1) as f64 * TIGHT_LINE_HEIGHT;
    let default_height = if figure.rows.len() > 12 { 19.0 } else { 28.0 };
    let row_height = (default_height * stretch).max(label_height);

    let left = frame.margin + label_width + 8.0;
    let available_width = frame.width - frame.margin - left + PANEL_GAP;
    let columns = ((available_width / (PANEL_WIDTH_MIN + PANEL_GAP)) as usize).min(figure.panels.len()).max(1);
    let panel_width = available_width / columns as f64 - PANEL_GAP;
    let smallest_scale = figure.panels.iter().map(|panel| panel.scale(panel_width)).fold(f64::INFINITY, f64::min);

    let mut bottom = paint_legend(&figure.layers, frame, canvas);
    for panels in figure.panels.chunks(columns) {
        let top = bottom + 34.0;
        for (row, lines) in labels.iter().enumerate() {
            let middle = top + (row as f64 + 0.5) * row_height;
            for (index, line) in lines.iter().enumerate() {
                let offset = (index as f64 - (lines.len() - 1) as f64 / 2.0) * TIGHT_LINE_HEIGHT;
                canvas.text(line, (left - 8.0, middle + offset + 4.0), Align::Right, SMALL, BLACK);
            }
        }
        for (column, panel) in panels.iter().enumerate() {
            let left = left + column as f64 * (panel_width + PANEL_GAP);
            let area = PanelArea { left, top, width: panel_width, row_height };
            let panel_scale = panel.scale(panel_width);
            let scale = if panel_scale <= smallest_scale * SHARED_SCALE_RATIO { smallest_scale } else { panel_scale };
            bottom = paint_axis(figure, &area, scale, canvas);
            paint_panel(panel, &figure.layers, &area, scale, canvas);
        }
    }
    bottom
}

/// Draws the legend, and returns its last baseline.
fn paint_legend(layers: &[Layer], frame: &Frame, canvas: &mut dyn Canvas) -> f64 {
    let (mut x, mut y) = (frame.margin, frame.top + 10.0);
    for layer in layers {
        let entry_width = 21.0 + width(&layer.name, SMALL);
        if x > frame.margin && x + entry_width > frame.width - frame.margin {
            x = frame.margin;
            y += LINE_HEIGHT;
        }
        paint_layer(layer, (x, y - 10.0), (x + 16.0, y + 2.0), canvas);
        canvas.text(&layer.name, (x + 21.0, y), Align::Left, SMALL, BLACK);
        x += entry_width + 14.0;
    }
    y
}

/// Draws the horizontal axis, and returns the baseline of its label.
fn paint_axis(figure: &StackedBarChart, area: &PanelArea, scale: f64, canvas: &mut dyn Canvas) -> f64 {
    let bottom = area.top + figure.rows.len() as f64 * area.row_height + 2.0;
    canvas.line(&[(area.left, area.top), (area.left, bottom)], GRID, 1.0, SOLID);
    canvas.line(&[(area.left, bottom), (area.left + area.width, bottom)], GRAY, 1.0, SOLID);
    if scale.is_normal() && scale > 0.0 {
        let step = nice_step(TICK_DISTANCE / scale);
        for tick in 0..=((area.width - 10.0) / (step * scale)) as u32 {
            let value = f64::from(tick) * step;
            let x = area.left + value * scale;
            canvas.line(&[(x, bottom), (x, bottom + 4.0)], GRAY, 1.0, SOLID);
            canvas.text(
                &format_tick(value, NumberFormat::Plain, step),
                (x, bottom + LINE_HEIGHT),
                Align::Middle,
                SMALL,
                GRAY,
            );
        }
    }
    let baseline = bottom + 2.0 * LINE_HEIGHT;
    canvas.text(&figure.x_label, (area.left + area.width / 2.0, baseline), Align::Middle, SMALL, BLACK);
    baseline
}

fn paint_panel(panel: &StackPanel, layers: &[Layer], area: &PanelArea, scale: f64, canvas: &mut dyn Canvas) {
    canvas.text(
        &truncate(&panel.title, BODY_SIZE, area.width),
        (area.left, area.top - 7.0),
        Align::Left,
        BODY_SIZE,
        BLACK,
    );
    let half_height = (area.row_height * 0.37).min(18.0);
    for (row, bar) in panel.bars.iter().enumerate() {
        let middle = area.top + (row as f64 + 0.5) * area.row_height;
        let mut x = area.left;
        for (layer, value) in layers.iter().zip(&bar.values).filter(|(_, value)| **value > 0.0) {
            let end = (x + value * scale).min(area.left + area.width);
            paint_layer(layer, (x, middle - half_height), (end, middle + half_height), canvas);
            x = end;
        }
        for (text, color) in [(&bar.label, BLACK), (&bar.warning, TEXT_COLORS[1])] {
            if !text.is_empty() {
                canvas.text(text, (x + TEXT_GAP, middle + 4.0), Align::Left, SMALL, color);
                x += TEXT_GAP + width(text, SMALL);
            }
        }
    }
}

fn paint_layer(layer: &Layer, from: CanvasPoint, to: CanvasPoint, canvas: &mut dyn Canvas) {
    let style = Style::from_index(layer.style);
    bars::draw_bar(from, to, style, style.color(), canvas);
}
