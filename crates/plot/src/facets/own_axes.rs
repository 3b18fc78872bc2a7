//! Lays out a grid whose panels show different quantities, so that each needs a vertical axis of its own.

use std::collections::VecDeque;
use std::ops::Range;

use super::axes::draw_x_ticks;
use super::layout::{MIN_PANEL_HEIGHT, balanced_chunk_size, y_axis};
use super::mappings::x_mapping;
use super::placed::{PANEL_GAP, PlacedAxis, PlacedPanel};
use super::{Facet, Facets, panel};
use crate::canvas::{Align, Canvas, NullCanvas, SOLID};
use crate::font::{BODY_SIZE, SMALL, max_text_width, width, wrapped};
use crate::labels::Rect;
use crate::legend;
use crate::palette::{BLACK, GRID};
use crate::sheet::{Frame, Sheet, TIGHT_LINE_HEIGHT};

/// The width that a panel needs with its ticks, on a narrow sheet and on a wide one.
const MIN_COLUMN_WIDTH: (f64, f64) = (120.0, 175.0);
/// The height of a panel that is alone on a wide sheet.
const MAX_PANEL_HEIGHT: f64 = 260.0;
/// Panels are at least this high, unless the sheet has a fixed height.
const MIN_USUAL_HEIGHT: f64 = 72.0;
/// The gap between the labels of the ticks and their panel.
const TICK_GAP: f64 = 5.0;
/// The height of the ticks below a panel, with their labels.
const X_TICKS_HEIGHT: f64 = 20.0;

/// Panels that belong together, each with its heading.
struct Row<'a> {
    title: &'a str,
    panels: Vec<(String, &'a Facet)>,
}

struct Layout<'a> {
    figure: &'a Facets,
    frame: &'a Frame,
    rows: Vec<Row<'a>>,
    columns: usize,
    /// The distance from one column to the next.
    pitch: f64,
    /// The width of the ticks' labels in each column.
    gutter: f64,
    height: f64,
}

/// Draws the legend and the panels, which are `stretch` times their usual height. Returns the last baseline.
pub(super) fn paint(figure: &Facets, frame: &Frame, sheet: &Sheet, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    let layout = Layout::new(figure, frame, sheet, stretch);
    // The grid may be tall, so its legend comes first.
    let mut bottom = legend::draw(&figure.legend, frame, frame.top - 13.0, canvas) + 4.0;
    let bands = layout.rows.iter().flat_map(|row| row.panels.chunks(layout.columns));
    let mut remaining_counts: VecDeque<usize> = bands.map(<[_]>::len).collect();
    for row in &layout.rows {
        if !row.title.is_empty() {
            bottom = layout.draw_row_title(row.title, bottom, canvas);
        }
        for panels in row.panels.chunks(layout.columns) {
            bottom = layout.draw_panels(panels, bottom + PANEL_GAP / 2.0, canvas);
            remaining_counts.pop_front();
            let continued = remaining_counts.iter().copied().max().unwrap_or(0);
            if continued < panels.len() {
                bottom = layout.draw_x_label(continued..panels.len(), bottom, canvas);
            }
        }
    }
    bottom
}

fn given_rows(figure: &Facets) -> Vec<Row<'_>> {
    let mut rows = Vec::new();
    for row in &figure.rows {
        let panels = row.panels.iter().map(|panel| (figure.y[panel.y_axis_index].label.clone(), panel));
        rows.push(Row { title: &row.title, panels: panels.collect() });
    }
    rows
}

/// Turns the leading rows that have the same axes into columns. Returns `None` if there is only one such row.
fn transposed_rows(figure: &Facets) -> Option<Vec<Row<'_>>> {
    let mut given = given_rows(figure);
    let axes = |row: &Row<'_>| Vec::from_iter(row.panels.iter().map(|(_, panel)| panel.y_axis_index));
    let count = given.iter().take_while(|row| axes(row) == axes(&given[0])).count();
    if count < 2 {
        return None;
    }

    let others = given.split_off(count);
    let mut rows = Vec::new();
    for (index, (_, first)) in given[0].panels.iter().enumerate() {
        let panels = given.iter().map(|row| (row.title.into(), row.panels[index].1));
        rows.push(Row { title: &figure.y[first.y_axis_index].label, panels: panels.collect() });
    }
    rows.extend(others);
    Some(rows)
}

/// Puts all panels in one row, and moves the title of each given row into the headings.
fn merged_row(figure: &Facets) -> Row<'_> {
    let mut panels = Vec::new();
    for row in given_rows(figure) {
        for (label, panel) in row.panels {
            let heading = if row.title.is_empty() { label } else { format!("{}: {label}", row.title) };
            panels.push((heading, panel));
        }
    }
    Row { title: "", panels }
}

/// Returns the fewest panels side by side with which no row wraps more often than it must.
fn column_count(rows: &[Row<'_>], max_columns: usize) -> usize {
    rows.iter().map(|row| balanced_chunk_size(row.panels.len(), max_columns)).fold(1, usize::max)
}

/// Returns the number of panels above each other.
fn band_count(rows: &[Row<'_>], max_columns: usize) -> usize {
    let columns = column_count(rows, max_columns);
    rows.iter().map(|row| row.panels.len().div_ceil(columns)).sum()
}

impl<'a> Layout<'a> {
    fn new(figure: &'a Facets, frame: &'a Frame, sheet: &Sheet, stretch: f64) -> Layout<'a> {
        let available_width = frame.width - 2.0 * frame.margin + PANEL_GAP;
        let (narrow, wide) = MIN_COLUMN_WIDTH;
        // A sheet with a fixed height needs as many columns as it can hold.
        let min_width = if sheet.height.is_some() { narrow } else { (frame.width / 5.5).clamp(narrow, wide) };
        let max_columns = ((available_width / min_width) as usize).max(1);

        // Rows that would wrap, or that have only one panel, may take less height as columns.
        let mut rows = given_rows(figure);
        let is_awkward = rows.first().is_some_and(|row| !(2..=max_columns).contains(&row.panels.len()));
        if is_awkward
            && let Some(transposed) = transposed_rows(figure)
            && band_count(&transposed, max_columns) <= band_count(&rows, max_columns)
        {
            rows = transposed;
        }
        // Rows of unequal length leave gaps.
        let merged = vec![merged_row(figure)];
        let is_ragged = rows.iter().any(|row| row.panels.len() != rows[0].panels.len());
        if is_ragged && band_count(&merged, max_columns) < band_count(&rows, max_columns) {
            rows = merged;
        }

        let columns = column_count(&rows, max_columns);
        let pitch = available_width / columns as f64;
        let max_height = MAX_PANEL_HEIGHT / (band_count(&rows, max_columns) as f64).sqrt();
        let height = ((0.7 * pitch).min(max_height).max(MIN_USUAL_HEIGHT) * stretch).max(MIN_PANEL_HEIGHT);
        let ticks = (0..figure.y.len()).flat_map(|index| y_axis(figure, frame, index, 0.0, height).ticks(1.0));
        let gutter = max_text_width(ticks.map(|tick| tick.text), SMALL) + TICK_GAP;
        Layout { figure, frame, rows, columns, pitch, gutter, height }
    }

    /// Draws the label of the horizontal axis below the `columns` that end at `top`, or once at the bottom if it is too
    /// long for that. Returns the last baseline.
    fn draw_x_label(&self, columns: Range<usize>, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let label = &self.figure.x[0].label;
        let Frame { margin, width: frame_width, .. } = *self.frame;
        let panel_width = self.pitch - PANEL_GAP - self.gutter;
        if width(label, SMALL) <= panel_width {
            for column in columns {
                let middle = margin + column as f64 * self.pitch + self.gutter + panel_width / 2.0;
                canvas.text(label, (middle, top + TIGHT_LINE_HEIGHT), Align::Middle, SMALL, BLACK);
            }
            return top + TIGHT_LINE_HEIGHT;
        }

        if columns.start > 0 {
            return top;
        }
        let mut baseline = top;
        for line in wrapped(label, SMALL, frame_width - 2.0 * margin) {
            baseline += TIGHT_LINE_HEIGHT;
            canvas.text(&line, (frame_width / 2.0, baseline), Align::Middle, SMALL, BLACK);
        }
        baseline
    }

    /// Draws a row's title with a rule below it, and returns their bottom edge.
    fn draw_row_title(&self, title: &str, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let Frame { margin, width, .. } = *self.frame;
        let mut baseline = top + 4.0;
        for line in wrapped(title, BODY_SIZE, width - 2.0 * margin) {
            baseline += 15.0;
            canvas.text(&line, (margin, baseline), Align::Left, BODY_SIZE, BLACK);
        }
        canvas.line(&[(margin, baseline + 4.0), (width - margin, baseline + 4.0)], GRID, 0.9, SOLID);
        baseline + 2.0
    }

    /// Draws panels side by side below their headings, and returns the bottom edge of their ticks.
    fn draw_panels(&self, panels: &[(String, &Facet)], top: f64, canvas: &mut dyn Canvas) -> f64 {
        let column_width = self.pitch - PANEL_GAP;
        let headings: Vec<_> = panels.iter().map(|(heading, _)| wrapped(heading, SMALL, column_width)).collect();
        let heading_lines = headings.iter().map(Vec::len).max().unwrap_or(0);
        let last_baseline = top + heading_lines as f64 * TIGHT_LINE_HEIGHT;

        let mut bottom = top;
        for (column, ((_, panel), heading)) in panels.iter().zip(&headings).enumerate() {
            let left = self.frame.margin + column as f64 * self.pitch;
            for (index, line) in heading.iter().rev().enumerate() {
                canvas.text(line, (left, last_baseline - index as f64 * TIGHT_LINE_HEIGHT), Align::Left, SMALL, BLACK);
            }
            let width = column_width - self.gutter;
            let area = Rect { x: left + self.gutter, y: last_baseline + 8.0, width, height: self.height };
            bottom = bottom.max(self.draw_panel(panel, area, canvas));
        }
        bottom
    }

    /// Draws a panel with the ticks of both axes, and returns their bottom edge.
    fn draw_panel(&self, panel: &Facet, area: Rect, canvas: &mut dyn Canvas) -> f64 {
        let Layout { figure, frame, .. } = *self;
        let mapping = x_mapping(figure, panel.x_axis_index, area.x, area.width);
        let spacing = (area.width / 6.0).clamp(14.0, 50.0);
        let x = PlacedAxis::horizontal(&figure.x[panel.x_axis_index], mapping, spacing, frame.width);
        let y = y_axis(figure, frame, panel.y_axis_index, area.y, area.height);
        let placed = PlacedPanel {
            figure,
            figure_width: frame.width,
            panel,
            area,
            overhang: 0.0,
            x_axis: &x,
            x: &x.mapping,
            y: &y.mapping,
            zero_bands: &[],
            offset: (0.0, 0.0),
        };
        if !canvas.is_null() {
            let ticks = y.ticks(1.0);
            for tick in &ticks {
                canvas.text(&tick.text, (area.x - TICK_GAP, tick.position + 4.3), Align::Right, SMALL, BLACK);
            }
            panel::draw(&placed, &ticks, canvas);
        }
        area.y + area.height + X_TICKS_HEIGHT + draw_x_ticks(&placed, &mut NullCanvas)
    }
}
