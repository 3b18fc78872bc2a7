//! Where the rows and columns of a scorecard are, in pixels from the upper left corner.

use super::{Cell, Column, Scorecard, ScorecardRow, Verdict};
use crate::font::{BODY_SIZE, SMALL, min_wrap_width, width, wrapped};
use crate::layout::{Frame, LINE_HEIGHT, Sheet};

/// Width of the sign of a verdict, with the gap after it.
pub const VERDICT_ICON_WIDTH: f64 = 13.0;
/// The shortest full bar that stands beside its number. With less room bars lie below their numbers.
const LEAST_BAR: f64 = 56.0;
/// Labels take at most this part of the width.
const LABELS_WIDTH: f64 = 0.3;
/// Narrower sheets have no remarks.
const REMARKS_FROM: f64 = 640.0;
/// The usual and the smallest vertical padding of a row.
const PADDING: f64 = 11.0;
const LEAST_PADDING: f64 = 2.0;
/// The line height within a cell.
pub const CELL_LINE_HEIGHT: f64 = 14.0;

pub struct Layout {
    pub size: (f64, f64),
    pub frame: Frame,
    /// Left edge and width of each label.
    pub label_columns: Vec<(f64, f64)>,
    pub columns: Vec<ColumnLayout>,
    /// Left edge of the verdicts.
    pub verdicts_left: f64,
    pub has_remarks: bool,
    /// Whether bars lie below their numbers.
    pub is_stacked: bool,
    /// Top of the headings.
    pub top: f64,
    /// Top of each row, and the bottom of the last.
    pub row_edges: Vec<f64>,
    /// Base line of the first note.
    pub notes_baseline: f64,
}

pub struct ColumnLayout {
    pub left: f64,
    pub width: f64,
    pub title: Vec<String>,
    pub details: Vec<String>,
    /// Left edge and length of a full bar.
    pub bar: (f64, f64),
}

impl Layout {
    /// Lays out a scorecard, scaling its rows to the sheet's height as far as they stay legible.
    pub fn new(card: &Scorecard, sheet: &Sheet) -> Layout {
        let frame = Frame::new(&card.title, &card.subtitle, &card.notes, sheet);
        let free = Layout::padded(card, frame.clone(), PADDING);
        let Some(height) = sheet.height.map(|height| height / sheet.scale()) else { return free };
        let padding = PADDING + (height - free.size.1) / card.rows.len().max(1) as f64;
        let layout = Layout::padded(card, frame, padding.max(LEAST_PADDING));
        if padding < LEAST_PADDING { layout } else { Layout { size: (free.size.0, height), ..layout } }
    }

    /// Lays out a table at the top of `frame`, with `stretch` times the usual padding of rows.
    pub fn with_stretch(card: &Scorecard, frame: Frame, stretch: f64) -> Layout {
        Layout::padded(card, frame, (PADDING * stretch).max(LEAST_PADDING))
    }

    /// Whether each column has room for its longest word.
    pub fn fits_all_words(&self, card: &Scorecard) -> bool {
        self.columns.iter().zip(least_column_widths(card)).all(|(column, least)| column.width >= least)
    }

    fn padded(card: &Scorecard, frame: Frame, padding: f64) -> Layout {
        let full = frame.width;
        let margin = frame.margin;
        let is_wide = full >= REMARKS_FROM;
        let gap = if is_wide { 20.0 } else { 7.0 };
        let keys = label_columns(card, margin + 4.0, LABELS_WIDTH * full, gap * 0.6);
        let left = keys.last().map_or(margin, |(left, width)| left + width + gap);
        let widest_remark = card.rows.iter().map(|row| width(&row.remark, SMALL)).fold(0.0, f64::max).min(0.3 * full);
        let has_signs = card.rows.iter().any(|row| !matches!(row.verdict, Verdict::None | Verdict::Dominated));
        let signs_width = if has_signs { VERDICT_ICON_WIDTH + 4.0 } else { 0.0 };
        let remarks_width = if is_wide { widest_remark } else { 0.0 };
        let verdicts_left = full - margin - signs_width - remarks_width;

        let widths = column_widths(card, verdicts_left - left - card.columns.len() as f64 * gap);
        let numbers: Vec<f64> = (0..card.columns.len()).map(|at| number_width(card, at)).collect();
        let is_stacked =
            (0..widths.len()).any(|at| card.columns[at].bar_max.is_some() && widths[at] - numbers[at] < LEAST_BAR);
        let place = |(at, column): (usize, &Column)| {
            let left = left + widths[..at].iter().sum::<f64>() + at as f64 * gap;
            let wide = widths[at];
            let before = if is_stacked { 0.0 } else { numbers[at] };
            ColumnLayout {
                left,
                width: wide,
                title: wrapped(&column.title, BODY_SIZE, wide),
                details: column.details.iter().flat_map(|detail| wrapped(detail, SMALL, wide)).collect(),
                bar: (left + before, wide - before),
            }
        };
        let columns: Vec<ColumnLayout> = card.columns.iter().enumerate().map(place).collect();
        let heading = |place: &ColumnLayout| {
            place.title.len() as f64 * LINE_HEIGHT + place.details.len() as f64 * CELL_LINE_HEIGHT
        };
        let top = frame.top;
        let mut edges = vec![top + columns.iter().map(heading).fold(LINE_HEIGHT, f64::max) + 6.0];
        for row in &card.rows {
            let lines = row_line_count(row, &keys, &columns);
            let bars = if is_stacked { 4.0 } else { 0.0 };
            edges.push(edges[edges.len() - 1] + lines as f64 * CELL_LINE_HEIGHT + bars + padding);
        }
        let bottom = edges[edges.len() - 1];
        let notes = bottom + 24.0;
        let size = (full, frame.total_height(bottom, notes));
        Layout {
            size,
            frame,
            label_columns: keys,
            columns,
            verdicts_left: verdicts_left,
            has_remarks: is_wide,
            is_stacked,
            top,
            row_edges: edges,
            notes_baseline: notes,
        }
    }
}

/// The lines of a cell: those of its text, and those of its note.
pub fn cell_lines(cell: &Cell, place: &ColumnLayout) -> [Vec<String>; 2] {
    // A no-break space keeps a bound in brackets on one line.
    let lines = |text: &String| wrapped(&text.replace("(≤ ", "(≤\u{a0}"), SMALL, place.width);
    [&cell.text, &cell.note].map(|text| lines(text).iter().map(|line| line.replace('\u{a0}', " ")).collect())
}

/// The most lines that a label or a cell of a row has.
pub fn row_line_count(row: &ScorecardRow, keys: &[(f64, f64)], columns: &[ColumnLayout]) -> usize {
    let labels = row.labels.iter().zip(keys).map(|(label, (_, wide))| wrapped(label, BODY_SIZE, *wide).len());
    let cells = row.cells.iter().zip(columns).map(|(cell, place)| cell_lines(cell, place).concat().len());
    labels.chain(cells).fold(1, usize::max)
}

/// The width of the longest word in each column.
fn least_column_widths(card: &Scorecard) -> Vec<f64> {
    let least = |(at, column): (usize, &Column)| {
        let texts = card.rows.iter().filter_map(|row| Some(&row.cells.get(at)?.text)).chain(&column.details);
        texts.map(|text| min_wrap_width(text, SMALL)).fold(min_wrap_width(&column.title, BODY_SIZE), f64::max)
    };
    card.columns.iter().enumerate().map(least).collect()
}

/// Columns share the room equally, except that none is narrower than its longest word while others can give way.
fn column_widths(card: &Scorecard, room: f64) -> Vec<f64> {
    let least = least_column_widths(card);
    let shrink = (room / least.iter().sum::<f64>()).min(1.0);
    let share = least.iter().fold(room / least.len() as f64, |share, _| {
        let (wide, others): (Vec<f64>, Vec<f64>) = least.iter().partition(|least| **least > share);
        (room - wide.iter().sum::<f64>()) / others.len().max(1) as f64
    });
    least.iter().map(|least| (least * shrink).max(share).max(1.0)).collect()
}

/// The width that the numbers of a column need, with their symbols and the gap before the bars.
fn number_width(card: &Scorecard, column: usize) -> f64 {
    let cells = || card.rows.iter().filter_map(|row| row.cells.get(column));
    let has_signs = cells().any(|cell| matches!(cell.verdict, Verdict::Violated | Verdict::Undecided));
    cells().map(|cell| width(&cell.text, SMALL)).fold(0.0, f64::max)
        + 8.0
        + if has_signs { VERDICT_ICON_WIDTH } else { 0.0 }
}

/// The left edge and width of each label column. If they need more than `most`, they are wrapped, and then shrunk in
/// proportion.
fn label_columns(card: &Scorecard, mut left: f64, most: f64, gap: f64) -> Vec<(f64, f64)> {
    let mut widths = label_widths(card, width);
    if widths.iter().sum::<f64>() > most {
        widths = label_widths(card, min_wrap_width);
    }
    let shrink = (most / widths.iter().sum::<f64>()).min(1.0);
    let mut columns = Vec::new();
    for width in widths {
        columns.push((left, width * shrink));
        left += width * shrink + gap;
    }
    columns
}

/// For each key, the width of its heading or of its widest label.
fn label_widths(card: &Scorecard, measure: fn(&str, f64) -> f64) -> Vec<f64> {
    let mut widths = Vec::from_iter(card.label_headings.iter().map(|key| width(key, BODY_SIZE)));
    for ScorecardRow { labels, .. } in &card.rows {
        for (widest, label) in widths.iter_mut().zip(labels) {
            *widest = widest.max(measure(label, BODY_SIZE));
        }
    }
    widths
}
