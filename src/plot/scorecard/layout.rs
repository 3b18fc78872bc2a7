//! Where the rows and columns of a scorecard are, in pixels from the upper left corner.

use super::{Cell, Column, Row, Scorecard, Verdict};
use crate::font::{width, wrapped};
use crate::layout::{Frame, LINE, SMALL, Sheet, TEXT};

/// Width of the sign of a verdict, with the gap after it.
pub const SIGN: f64 = 13.0;
/// The shortest full bar that stands beside its number. With less room bars lie below their numbers.
const LEAST_BAR: f64 = 56.0;
/// Labels take at most this part of the width.
const LABELS_WIDTH: f64 = 0.3;
/// Narrower sheets have no remarks.
const REMARKS_FROM: f64 = 640.0;
/// From one line of a cell to the next.
pub const CELL_LINE: f64 = 14.0;

pub struct Layout {
    pub size: (f64, f64),
    pub frame: Frame,
    /// Left edge and width of each label.
    pub keys: Vec<(f64, f64)>,
    pub columns: Vec<ColumnPlace>,
    /// Left edge of the verdicts.
    pub verdicts: f64,
    pub has_remarks: bool,
    /// Whether bars lie below their numbers.
    pub is_stacked: bool,
    /// Top of the headings.
    pub top: f64,
    /// Top of each row, and the bottom of the last.
    pub edges: Vec<f64>,
    /// Base line of the first note.
    pub notes: f64,
}

pub struct ColumnPlace {
    pub left: f64,
    pub width: f64,
    pub title: Vec<String>,
    pub details: Vec<String>,
    /// Left edge and length of a full bar.
    pub bar: (f64, f64),
}

impl Layout {
    /// With rows stretched to the height that is asked for, as far as they can be read.
    pub fn of(card: &Scorecard, sheet: &Sheet) -> Layout {
        const PADDING: f64 = 11.0;
        const LEAST_PADDING: f64 = 2.0;
        let free = Layout::padded(card, sheet, PADDING);
        let Some(height) = sheet.height.map(|height| height / sheet.scale()) else { return free };
        let padding = PADDING + (height - free.size.1) / card.rows.len().max(1) as f64;
        let layout = Layout::padded(card, sheet, padding.max(LEAST_PADDING));
        if padding < LEAST_PADDING { layout } else { Layout { size: (free.size.0, height), ..layout } }
    }

    fn padded(card: &Scorecard, sheet: &Sheet, padding: f64) -> Layout {
        let frame = Frame::of(&card.title, &card.about, &card.notes, sheet);
        let (full, margin) = (frame.width, frame.margin);
        let is_wide = full >= REMARKS_FROM;
        let gap = if is_wide { 20.0 } else { 7.0 };
        let keys = keys(card, margin + 4.0, LABELS_WIDTH * full, gap * 0.6);
        let left = keys.last().map_or(margin, |(left, width)| left + width + gap);
        let remarks = card.rows.iter().map(|row| width(&row.remark, SMALL)).fold(0.0, f64::max).min(0.2 * full);
        let has_signs = card.rows.iter().any(|row| row.verdict != Verdict::None);
        let verdicts = full - margin - if has_signs { SIGN + 4.0 } else { 0.0 } - if is_wide { remarks } else { 0.0 };
        let step = (verdicts - left) / card.columns.len().max(1) as f64;
        let wide = (step - gap).max(1.0);
        let numbers: Vec<f64> = (0..card.columns.len()).map(|at| number_width(card, at)).collect();
        let mut with_bars = card.columns.iter().zip(&numbers).filter(|(column, _)| column.most.is_some());
        let is_stacked = with_bars.any(|(_, number)| wide - number < LEAST_BAR);
        let place = |(at, column): (usize, &Column)| {
            let left = left + at as f64 * step;
            let before = if is_stacked { 0.0 } else { numbers[at] };
            ColumnPlace {
                left,
                width: wide,
                title: wrapped(&column.title, TEXT, wide),
                details: column.details.iter().flat_map(|detail| wrapped(detail, SMALL, wide)).collect(),
                bar: (left + before, wide - before),
            }
        };
        let columns: Vec<ColumnPlace> = card.columns.iter().enumerate().map(place).collect();
        let heading = |place: &ColumnPlace| place.title.len() as f64 * LINE + place.details.len() as f64 * CELL_LINE;
        let top = frame.top;
        let mut edges = vec![top + columns.iter().map(heading).fold(LINE, f64::max) + 6.0];
        for row in &card.rows {
            let lines = row.cells.iter().zip(&columns).map(|(cell, place)| 1 + note_lines(cell, place).len()).max();
            let bars = if is_stacked { 4.0 } else { 0.0 };
            edges.push(edges[edges.len() - 1] + lines.unwrap_or(1) as f64 * CELL_LINE + bars + padding);
        }
        let bottom = edges[edges.len() - 1];
        let notes = bottom + 24.0;
        let size = (full, frame.bottom(bottom, notes));
        Layout { size, frame, keys, columns, verdicts, has_remarks: is_wide, is_stacked, top, edges, notes }
    }
}

/// The lines of a cell below its number.
pub fn note_lines(cell: &Cell, place: &ColumnPlace) -> Vec<String> {
    wrapped(&cell.note, SMALL, place.width)
}

/// What the numbers of a column need, with their signs and the gap before the bars.
fn number_width(card: &Scorecard, column: usize) -> f64 {
    let cells = || card.rows.iter().filter_map(|row| row.cells.get(column));
    let has_signs = cells().any(|cell| matches!(cell.verdict, Verdict::Violated | Verdict::Undecided));
    cells().map(|cell| width(&cell.text, SMALL)).fold(0.0, f64::max) + 8.0 + if has_signs { SIGN } else { 0.0 }
}

/// Labels side by side; all shrink alike if they need more than `most`.
fn keys(card: &Scorecard, mut left: f64, most: f64, gap: f64) -> Vec<(f64, f64)> {
    let widest = |(at, key): (usize, &String)| {
        let label = |row: &Row| row.labels.get(at).map_or(0.0, |label| width(label, TEXT));
        card.rows.iter().map(label).fold(width(key, TEXT), f64::max)
    };
    let widths: Vec<f64> = card.keys.iter().enumerate().map(widest).collect();
    let shrink = (most / widths.iter().sum::<f64>()).min(1.0);
    let place = |width: &f64| {
        let place = (left, width * shrink);
        left += place.1 + gap;
        place
    };
    widths.iter().map(place).collect()
}
