//! A table of numbers with their intervals, drawn for a page or a slide.

#![allow(missing_docs, reason = "the field names are self-explanatory")]

use crate::canvas::{Align, Canvas, SOLID};
use crate::font::{SMALL, max_text_width, truncate, wrapped};
use crate::grids::Cell;
use crate::intervals::text_key;
use crate::legend::{self, LegendEntry};
use crate::palette::{BLACK, GRAY};
use crate::sheet::{Frame, TIGHT_LINE_HEIGHT};

/// The gap between two columns.
const GAP: f64 = 14.0;
/// A heading is wrapped at this width, unless its cells are wider.
const HEADING_WRAP_WIDTH: f64 = 110.0;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Table {
    /// The stem of the table's file names.
    pub name: String,
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    /// The headings of the row-label columns.
    pub label_headings: Vec<String>,
    pub columns: Vec<Column>,
    pub rows: Vec<TableRow>,
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Column {
    /// The machine-readable name.
    pub name: String,
    pub heading: String,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct TableRow {
    /// The sweep setting, if all cells in the row belong to the same setting.
    pub setting: Option<u64>,
    pub labels: Vec<String>,
    pub cells: Vec<Cell>,
}

impl Table {
    /// Returns the entries that explain the marks in the table's intervals.
    pub fn key(&self) -> Vec<LegendEntry> {
        text_key(&Vec::from_iter(self.rows.iter().flat_map(|row| &row.cells).map(|cell| cell.detail.as_str())))
    }
}

/// A column with its width, the lines of its heading, and the two lines of each cell.
struct ColumnLayout<'a> {
    width: f64,
    align: Align,
    heading: Vec<String>,
    cells: Vec<[&'a str; 2]>,
}

impl<'a> ColumnLayout<'a> {
    fn new(heading: &str, cells: Vec<[&'a str; 2]>, align: Align, max_width: f64) -> ColumnLayout<'a> {
        let cells_width = max_text_width(cells.iter().flatten(), SMALL).min(max_width);
        let heading = wrapped(heading, SMALL, cells_width.max(HEADING_WRAP_WIDTH.min(max_width)));
        ColumnLayout { width: cells_width.max(max_text_width(&heading, SMALL)), align, heading, cells }
    }
}

/// Draws the table, continuing with further columns below if it is too wide. Returns its bottom edge.
pub(crate) fn paint(table: &Table, frame: &Frame, canvas: &mut dyn Canvas) -> f64 {
    let available_width = frame.width - 2.0 * frame.margin;
    let mut label_columns = Vec::new();
    for (index, heading) in table.label_headings.iter().enumerate() {
        let labels = table.rows.iter().map(|row| [&row.labels[index][..], ""]).collect();
        label_columns.push(ColumnLayout::new(
            heading,
            labels,
            Align::Left,
            0.6 * available_width / table.label_headings.len() as f64,
        ));
    }
    let mut columns = Vec::new();
    for (index, column) in table.columns.iter().enumerate() {
        let cells = table.rows.iter().map(|row| [&row.cells[index].text[..], &row.cells[index].detail]).collect();
        columns.push(ColumnLayout::new(&column.heading, cells, Align::Right, available_width));
    }

    let mut blocks: Vec<Vec<&ColumnLayout>> = Vec::new();
    for column in &columns {
        match blocks.last_mut().filter(|block| block_width(block) + GAP + column.width <= available_width) {
            Some(block) => block.push(column),
            None => blocks.push(label_columns.iter().chain([column]).collect()),
        }
    }
    let mut bottom = frame.top - GAP;
    for block in &blocks {
        bottom = draw_block(block, frame.margin, bottom + GAP, canvas);
    }
    let key = table.key();
    if key.is_empty() { bottom } else { legend::draw(&key, frame, bottom - 4.0, canvas) }
}

fn block_width(block: &[&ColumnLayout]) -> f64 {
    block.iter().map(|column| column.width + GAP).sum::<f64>() - GAP
}

fn draw_block(block: &[&ColumnLayout], left: f64, top: f64, canvas: &mut dyn Canvas) -> f64 {
    let heading = block.iter().map(|column| column.heading.len()).fold(1, usize::max) as f64 * TIGHT_LINE_HEIGHT;
    let has_details = block.iter().flat_map(|column| &column.cells).any(|[_, detail]| !detail.is_empty());
    let row_height = if has_details { 2.0 } else { 1.0 } * TIGHT_LINE_HEIGHT + 4.0;
    let rule = top + heading + 7.0;
    let bottom = rule + block[0].cells.len() as f64 * row_height + 3.0;
    let mut x = left;
    for column in block {
        let anchor = if column.align == Align::Left { x } else { x + column.width };
        let mut write = |text: &str, y: f64, color| {
            if !text.is_empty() {
                canvas.text(&truncate(text, SMALL, column.width + 0.1), (anchor, y), column.align, SMALL, color);
            }
        };
        for (line_index, line) in column.heading.iter().rev().enumerate() {
            write(line, rule - 6.0 - line_index as f64 * TIGHT_LINE_HEIGHT, BLACK);
        }
        for (line_index, [text, detail]) in column.cells.iter().enumerate() {
            let y = rule + line_index as f64 * row_height + TIGHT_LINE_HEIGHT + 1.0;
            write(text, y, BLACK);
            write(detail, y + TIGHT_LINE_HEIGHT, GRAY);
        }
        x += column.width + GAP;
    }
    for (y, weight) in [(top, 1.2), (rule, 0.7), (bottom, 1.2)] {
        canvas.line(&[(left, y), (left + block_width(block), y)], BLACK, weight, SOLID);
    }
    bottom
}
