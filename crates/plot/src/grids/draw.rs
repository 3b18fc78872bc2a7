//! Lays out and draws grids.

use std::ops::Range;

use super::intervals::{self, CellScale};
use super::{Grid, Grids, Section};
use crate::axis::format_estimate;
use crate::canvas::{Align, Canvas, CanvasPoint, Color, SOLID, fill_rect};
use crate::figure::NumberFormat;
use crate::font::{BODY_SIZE, SMALL, max_text_width, truncate, width, wrapped};
use crate::labels::Rect;
use crate::legend::{self, BORDER_WIDTH};
use crate::palette::{BLACK, GRAY, PAPER};
use crate::sheet::{Frame, LINE_HEIGHT, Sheet, TIGHT_LINE_HEIGHT};
use crate::svg::tooltip_attributes;

/// The gap between two grids.
const GAP: f64 = 12.0;
/// The gap between two sections that stand side by side.
const SECTION_GAP: f64 = 24.0;
/// The gap between text and its neighbour.
const PADDING: f64 = 5.0;
/// The largest width of a cell.
const MAX_CELL_WIDTH: u32 = 80;

/// Consecutive columns of a grid that are drawn together. A grid that is wider than the sheet is split into several
/// blocks.
struct Block<'a> {
    grid: &'a Grid,
    columns: Range<usize>,
    /// The minimum width of a column.
    cell: f64,
    /// The width of the enclosing section.
    available_width: f64,
}

/// What all cells of a section have in common.
#[derive(Clone, Copy)]
struct CellStyle<'a> {
    figure: &'a Grids,
    section: &'a Section,
    row_height: f64,
    scale: Option<CellScale>,
}

/// Draws the sections and the legend, with rows `stretch` times their usual height. Returns the last baseline.
pub(crate) fn paint(figure: &Grids, frame: &Frame, sheet: &Sheet, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    let columns = if sheet.is_slide() { section_columns(figure, frame) } else { 1 };
    let available_width = section_width(frame, columns);
    let has_error_bars = figure.sections.iter().any(|section| CellScale::new(figure, section).is_some());
    let min_height = TIGHT_LINE_HEIGHT + 1.0 + if has_error_bars { intervals::HEIGHT } else { 0.0 };
    let mut row_height = (stretch * if available_width > 700.0 { 30.0 } else { 22.0 }).max(min_height);
    if figure.cells().any(|cell| !cell.detail.is_empty()) {
        row_height += TIGHT_LINE_HEIGHT;
    }
    let lines = |cell: f64| {
        figure.sections.iter().map(|section| arrange_blocks(section, cell, available_width).len()).sum::<usize>()
    };
    let min_lines = lines(0.0);
    let cell =
        (0..=MAX_CELL_WIDTH).rev().step_by(2).map(f64::from).find(|cell| lines(*cell) <= min_lines).unwrap_or(0.0);
    let mut y = frame.top;
    for sections in figure.sections.chunks(columns) {
        let left = |column: usize| frame.margin + column as f64 * (available_width + SECTION_GAP);
        let mut top = y;
        for (column, section) in sections.iter().enumerate() {
            top = top.max(draw_heading(section, (left(column), y), available_width, canvas));
        }
        for (column, section) in sections.iter().enumerate() {
            let style = CellStyle { figure, section, row_height, scale: CellScale::new(figure, section) };
            y = y.max(draw_blocks(&arrange_blocks(section, cell, available_width), (left(column), top), style, canvas));
        }
        y += PADDING;
    }
    legend::draw(&[figure.legend.clone(), intervals::key(figure)].concat(), frame, y - GAP - PADDING, canvas)
}

fn section_width(frame: &Frame, columns: usize) -> f64 {
    (frame.width - 2.0 * frame.margin + SECTION_GAP) / columns as f64 - SECTION_GAP
}

/// Returns the number of sections side by side on a slide: enough for two rows, as long as no section has to wrap.
fn section_columns(figure: &Grids, frame: &Frame) -> usize {
    let count = figure.sections.len();
    let preferred = count.div_ceil(2).max(count.min(2));
    let fits = |columns: &usize| {
        figure.sections.iter().all(|section| arrange_blocks(section, 0.0, section_width(frame, *columns)).len() == 1)
    };
    (2..=preferred).rev().find(fits).unwrap_or(1)
}

/// Draws the rows of blocks in one section, and returns their bottom edge.
fn draw_blocks(lines: &[Vec<Block>], (left, mut y): CanvasPoint, style: CellStyle, canvas: &mut dyn Canvas) -> f64 {
    for blocks in lines {
        let spare = (blocks[0].available_width - blocks.iter().map(Block::width).sum::<f64>())
            / (blocks.len().max(2) - 1) as f64;
        let mut x = left;
        let top = y;
        for block in blocks {
            y = y.max(block.draw((x, top), style, canvas) + GAP);
            x += block.width() + spare.min(3.0 * GAP);
        }
    }
    y
}

/// Draws the title and margin note of a section, and returns their bottom edge.
fn draw_heading(section: &Section, (left, mut y): CanvasPoint, available_width: f64, canvas: &mut dyn Canvas) -> f64 {
    for line in wrapped(&section.title, BODY_SIZE, available_width) {
        canvas.text(&line, (left, y + 11.0), Align::Left, BODY_SIZE, BLACK);
        y += LINE_HEIGHT;
    }
    let indent = width(&section.title, BODY_SIZE) + 2.0 * GAP;
    let is_beside = !section.title.is_empty() && indent + width(&section.margin_note, SMALL) <= available_width;
    for line in wrapped(&section.margin_note, SMALL, available_width) {
        y += if is_beside { 0.0 } else { LINE_HEIGHT };
        canvas.text(&line, (left + if is_beside { indent } else { 0.0 }, y - 6.0), Align::Left, SMALL, GRAY);
    }
    y + 2.0
}

/// Splits the grids of a section into blocks, and arranges those in rows of width `available_width`.
fn arrange_blocks(section: &Section, cell: f64, available_width: f64) -> Vec<Vec<Block<'_>>> {
    let mut lines: Vec<Vec<Block>> = Vec::new();
    for grid in &section.grids {
        for block in split_into_blocks(grid, cell, available_width) {
            let fits = |line: &[Block]| {
                line.iter().map(|placed| placed.width() + GAP).sum::<f64>() + block.width() <= available_width
            };
            match lines.last_mut() {
                Some(line) if fits(line) => line.push(block),
                _ => lines.push(vec![block]),
            }
        }
    }
    lines
}

/// Splits the columns of a grid evenly into as few blocks as fit `available_width`, or else into single columns.
fn split_into_blocks(grid: &Grid, cell: f64, available_width: f64) -> Vec<Block<'_>> {
    let count = grid.columns.labels.len();
    let mut blocks = Vec::new();
    for parts in 1..=count {
        let ranges = (0..parts).map(|part| part * count / parts..(part + 1) * count / parts);
        blocks = ranges.map(|columns| Block { grid, columns, cell, available_width }).collect();
        if blocks.iter().all(|block| block.width() <= available_width) {
            break;
        }
    }
    blocks
}

/// Returns the `key=` prefix for a parameter's first value, or an empty string if the user has removed the name.
fn key_prefix(key: &str) -> String {
    if key.is_empty() { String::new() } else { format!("{key}=") }
}

/// Splits a column's label or margin text into short lines.
fn split_label(text: &str) -> Vec<&str> {
    text.split_inclusive(['_', '–', ' ']).map(str::trim).collect()
}

/// Returns the fill and text colours of a cell. Shades darken monotonically, so they keep their order in greyscale.
fn cell_colors(value: Option<f64>, figure: &Grids, section: &Section) -> (Color, Color) {
    const RAMP: [[f64; 3]; 3] = [[254.0, 232.0, 205.0], [246.0, 150.0, 72.0], [135.0, 42.0, 4.0]];
    if value.is_some_and(f64::is_infinite) {
        return (PAPER, BLACK);
    }
    let Some(value) = value.filter(|value| *value > 0.0) else {
        return (Color::solid("tint", (245, 245, 245)), GRAY);
    };
    let span = section.scale_max - figure.scale_min;
    let ramp_position = if value > figure.scale_min { (2.0 * (value - figure.scale_min) / span).min(2.0) } else { 0.0 };
    let (from, fraction) = if ramp_position < 1.0 { (0, ramp_position) } else { (1, ramp_position - 1.0) };
    let rgb = [0, 1, 2]
        .map(|channel| (RAMP[from][channel] + fraction * (RAMP[from + 1][channel] - RAMP[from][channel])) as u8);
    (Color::solid("", rgb.into()), Color::solid("", if ramp_position > 1.45 { (255, 255, 255) } else { (0, 0, 0) }))
}

/// Hatches a cell whose value is infinite, leaving a blank area of `text_width` for its text.
fn hatch(Rect { x, y, width, height }: Rect, text_width: f64, canvas: &mut dyn Canvas) {
    let left = x + 1.0;
    let top = y + 1.0;
    let inner_width = width - 2.0;
    let inner_height = height - 2.0;
    for diagonal in (1..(inner_width + inner_height) as u32).step_by(6).map(f64::from) {
        let across = diagonal.min(inner_width);
        let down = diagonal.min(inner_height);
        canvas.line(
            &[(left + across, top + diagonal - across), (left + diagonal - down, top + down)],
            GRAY,
            0.9,
            SOLID,
        );
    }
    let text = Rect::centered_at((x + width / 2.0, y + height / 2.0), text_width + 4.0, SMALL + 2.0);
    fill_rect((text.x, text.y), (text.x + text.width, text.y + text.height), PAPER, canvas);
}

impl Block<'_> {
    fn row_label(&self, row: usize) -> String {
        let rows = &self.grid.rows;
        let label = if row == 0 { key_prefix(&rows.key) + &rows.labels[0] } else { rows.labels[row].clone() };
        truncate(&label, SMALL, self.available_width / 2.0)
    }

    fn labels_width(&self) -> f64 {
        let Grid { rows, columns, .. } = self.grid;
        let labels = (0..rows.labels.len()).map(|row| self.row_label(row));
        max_text_width(labels.chain([key_prefix(&columns.key), columns.margin_title.clone()]), SMALL) + PADDING
    }

    fn column_width(&self, column: usize) -> f64 {
        let Grid { columns, cells, .. } = self.grid;
        let label_lines =
            columns.margin.get(column).into_iter().chain([&columns.labels[column]]).flat_map(|text| split_label(text));
        let texts = cells.iter().filter_map(|row| row[column].as_ref()).flat_map(|cell| [&cell.text[..], &cell.detail]);
        (max_text_width(label_lines.chain(texts), SMALL) + PADDING + 1.0).max(self.cell).max(22.0)
    }

    /// Returns the width of the block. It includes the margin even if that is empty, so that the grids of all sections
    /// line up.
    fn width(&self) -> f64 {
        let margin =
            max_text_width(self.grid.rows.margin.iter().chain([&self.grid.rows.margin_title]), SMALL) + PADDING;
        let columns: f64 = self.columns.clone().map(|column| self.column_width(column)).sum();
        self.labels_width() + (columns + margin).max(width(&self.grid.title, BODY_SIZE))
    }

    /// Draws the block from its upper left corner, and returns its bottom edge.
    fn draw(&self, (x, mut top): CanvasPoint, style: CellStyle, canvas: &mut dyn Canvas) -> f64 {
        let row_height = style.row_height;
        let Grid { title, rows, columns, cells } = self.grid;
        let left = x + self.labels_width();
        if !title.is_empty() {
            canvas.text(title, (left, top + 11.0), Align::Left, BODY_SIZE, BLACK);
            top += TIGHT_LINE_HEIGHT + 1.0;
        }
        let lines = |texts: &[String]| texts.iter().map(|text| split_label(text).len()).max().unwrap_or(0) as f64;
        top += lines(&columns.labels).max(1.0) * TIGHT_LINE_HEIGHT + 3.0;
        let mut right = left;
        let bottom = top + row_height * cells.len() as f64;
        let mut borders = Vec::new();
        for column in self.columns.clone() {
            let cell_width = self.column_width(column);
            let mut write =
                |text, y, color| canvas.text(text, (right + cell_width / 2.0, y), Align::Middle, SMALL, color);
            for (index, line) in split_label(&columns.labels[column]).into_iter().rev().enumerate() {
                write(line, top - 5.0 - index as f64 * TIGHT_LINE_HEIGHT, BLACK);
            }
            for (index, line) in columns.margin.get(column).into_iter().flat_map(|text| split_label(text)).enumerate() {
                write(line, bottom + (index + 1) as f64 * TIGHT_LINE_HEIGHT, GRAY);
            }
            for index in 0..cells.len() {
                let area = Rect { x: right, y: top + index as f64 * row_height, width: cell_width, height: row_height };
                borders.extend(self.draw_cell((index, column), area, style, canvas));
            }
            right += cell_width;
        }
        for border in &borders {
            canvas.line(border, BLACK, BORDER_WIDTH, SOLID);
        }
        canvas.text(&key_prefix(&columns.key), (left - PADDING, top - 5.0), Align::Right, SMALL, BLACK);
        for index in 0..cells.len() {
            let y = top + (index as f64 + 0.5) * row_height + 4.3;
            canvas.text(&self.row_label(index), (left - PADDING, y), Align::Right, SMALL, BLACK);
            if let Some(text) = rows.margin.get(index) {
                canvas.text(text, (right + PADDING, y), Align::Left, SMALL, GRAY);
            }
        }
        if !rows.margin.is_empty() {
            canvas.text(&rows.margin_title, (right + PADDING, top - 5.0), Align::Left, SMALL, GRAY);
        }
        if !columns.margin.is_empty() {
            canvas.text(&columns.margin_title, (left - PADDING, bottom + TIGHT_LINE_HEIGHT), Align::Right, SMALL, GRAY);
        }
        bottom + lines(&columns.margin) * TIGHT_LINE_HEIGHT
    }

    /// Draws a cell, and returns the parts of the heavy line to its right and below it.
    fn draw_cell(
        &self,
        (row, column): (usize, usize),
        area: Rect,
        CellStyle { figure, section, scale, .. }: CellStyle,
        canvas: &mut dyn Canvas,
    ) -> Vec<[CanvasPoint; 2]> {
        let Grid { rows, columns, cells, .. } = self.grid;
        let cell_at = |row: usize, column: usize| cells.get(row)?.get(column)?.as_ref();
        let Some(cell) = cell_at(row, column) else { return Vec::new() };
        let right = area.x + area.width;
        let bottom = area.y + area.height;
        let (fill, color) = cell_colors(cell.value, figure, section);
        canvas.open(&|| {
            let form = if figure.is_percent { NumberFormat::Percent } else { NumberFormat::Plain };
            let value = cell
                .value
                .map_or("no data".into(), |value| format_estimate(value, cell.interval, cell.is_approximate, form));
            let tip = format!("{}={} {}={}: {value}", rows.key, rows.labels[row], columns.key, columns.labels[column]);
            tooltip_attributes(area, Some(cell.setting), &tip)
        });
        fill_rect((area.x + 0.5, area.y + 0.5), (right - 0.5, bottom - 0.5), fill, canvas);
        let mut text_height = area.height;
        if let Some(scale) = scale {
            scale.draw(cell, area, color, canvas);
            text_height -= intervals::HEIGHT;
        }
        let (x, y) = (area.x + area.width / 2.0, area.y + text_height / 2.0 + 4.3);
        if cell.value.is_some_and(f64::is_infinite) {
            hatch(area, width(&cell.text, SMALL), canvas);
        }
        let shift = if cell.detail.is_empty() { 0.0 } else { TIGHT_LINE_HEIGHT / 2.0 };
        canvas.text(&cell.text, (x, y - shift), Align::Middle, SMALL, color);
        if !cell.detail.is_empty() {
            canvas.text(&cell.detail, (x, y + shift), Align::Middle, SMALL, color);
        }
        canvas.close();

        let half = BORDER_WIDTH / 2.0;
        let mut borders = Vec::new();
        if cell_at(row, column + 1).is_some_and(|beside| beside.is_past_boundary != cell.is_past_boundary) {
            borders.push([(right, area.y - half), (right, bottom + half)]);
        }
        if cell_at(row + 1, column).is_some_and(|below| below.is_past_boundary != cell.is_past_boundary) {
            borders.push([(area.x - half, bottom), (right + half, bottom)]);
        }
        borders
    }
}
