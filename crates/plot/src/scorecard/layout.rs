//! Computes the positions of a scorecard's rows and columns, in pixels from the upper left corner.

use super::{Cell, Column, Scorecard, ScorecardRow, Verdict, draw};
use crate::canvas::NullCanvas;
use crate::font::{BODY_SIZE, SMALL, min_wrap_width, width, wrapped};
use crate::sheet::{Frame, LINE_HEIGHT, Sheet};

/// The width of a verdict icon, including the gap after it.
pub(super) const VERDICT_ICON_WIDTH: f64 = 13.0;
/// The minimum length of a full bar beside its number. With less room, bars are drawn below their numbers.
const MIN_BAR_LENGTH: f64 = 56.0;
/// The maximum width of the row labels, as a fraction of the figure width.
const LABELS_WIDTH_FRACTION: f64 = 0.3;
/// The minimum sheet width at which remarks are shown.
const MIN_WIDTH_FOR_REMARKS: f64 = 640.0;
/// The usual and the smallest vertical padding of a row.
const PADDING: f64 = 11.0;
const MIN_PADDING: f64 = 2.0;
/// The line height within a cell.
pub(super) const CELL_LINE_HEIGHT: f64 = 14.0;

pub(crate) struct Layout {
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
    /// The baseline of the first note.
    pub notes_baseline: f64,
}

pub(crate) struct ColumnLayout {
    pub left: f64,
    pub width: f64,
    pub title: Vec<String>,
    pub details: Vec<String>,
    /// Left edge and length of a full bar.
    pub bar: (f64, f64),
}

impl Layout {
    /// Lays out a scorecard, scaling its rows to the sheet's height as far as they stay legible.
    pub(crate) fn new(card: &Scorecard, sheet: &Sheet) -> Layout {
        let frame = Frame::new(&card.title, &card.subtitle, &card.notes, sheet);
        let natural = Layout::padded(card, frame.clone(), PADDING);
        let Some(height) = sheet.height.map(|height| height / sheet.scale()) else { return natural };
        let padding = PADDING + (height - natural.size.1) / card.rows.len().max(1) as f64;
        let layout = Layout::padded(card, frame, padding.max(MIN_PADDING));
        if padding < MIN_PADDING { layout } else { Layout { size: (natural.size.0, height), ..layout } }
    }

    /// Lays out a table at the top of `frame`, with `stretch` times the usual padding of rows.
    pub(crate) fn with_stretch(card: &Scorecard, frame: Frame, stretch: f64) -> Layout {
        Layout::padded(card, frame, (PADDING * stretch).max(MIN_PADDING))
    }

    /// Returns whether each column has room for its longest word.
    pub(crate) fn fits_all_words(&self, card: &Scorecard) -> bool {
        self.columns.iter().zip(min_column_widths(card)).all(|(column, minimum)| column.width >= minimum)
    }

    fn padded(card: &Scorecard, frame: Frame, padding: f64) -> Layout {
        let figure_width = frame.width;
        let margin = frame.margin;
        let is_wide = figure_width >= MIN_WIDTH_FOR_REMARKS;
        let gap = if is_wide { 20.0 } else { 7.0 };
        let label_columns = place_label_columns(card, margin + 4.0, LABELS_WIDTH_FRACTION * figure_width, gap * 0.6);
        let left = label_columns.last().map_or(margin, |(left, width)| left + width + gap);
        let widest_remark =
            card.rows.iter().map(|row| width(&row.remark, SMALL)).fold(0.0, f64::max).min(0.3 * figure_width);
        let has_icons = card.rows.iter().any(|row| !matches!(row.verdict, Verdict::None | Verdict::Dominated));
        let icons_width = if has_icons { VERDICT_ICON_WIDTH + 4.0 } else { 0.0 };
        let remarks_width = if is_wide { widest_remark } else { 0.0 };
        let verdicts_left = figure_width - margin - icons_width - remarks_width;

        let widths = column_widths(card, verdicts_left - left - card.columns.len() as f64 * gap);
        let number_widths: Vec<f64> = (0..card.columns.len()).map(|index| number_width(card, index)).collect();
        let is_stacked = (0..widths.len()).any(|index| {
            card.columns[index].bar_max.is_some() && widths[index] - number_widths[index] < MIN_BAR_LENGTH
        });
        let column_layout = |(index, column): (usize, &Column)| {
            let left = left + widths[..index].iter().sum::<f64>() + index as f64 * gap;
            let column_width = widths[index];
            let before = if is_stacked { 0.0 } else { number_widths[index] };
            ColumnLayout {
                left,
                width: column_width,
                title: wrapped(&column.title, BODY_SIZE, column_width),
                details: column.details.iter().flat_map(|detail| wrapped(detail, SMALL, column_width)).collect(),
                bar: (left + before, column_width - before),
            }
        };
        let columns: Vec<ColumnLayout> = card.columns.iter().enumerate().map(column_layout).collect();
        let heading = |column_layout: &ColumnLayout| {
            column_layout.title.len() as f64 * LINE_HEIGHT + column_layout.details.len() as f64 * CELL_LINE_HEIGHT
        };
        let top = frame.top;
        let mut row_edges = vec![top + columns.iter().map(heading).fold(LINE_HEIGHT, f64::max) + 6.0];
        for row in &card.rows {
            let lines = row_line_count(row, &label_columns, &columns);
            let bars = if is_stacked { 4.0 } else { 0.0 };
            row_edges.push(row_edges[row_edges.len() - 1] + lines as f64 * CELL_LINE_HEIGHT + bars + padding);
        }
        let bottom = draw::key(card, &frame, row_edges[row_edges.len() - 1], &mut NullCanvas);
        let notes_baseline = bottom + 24.0;
        let size = (figure_width, frame.total_height(bottom, notes_baseline));
        Layout {
            size,
            frame,
            label_columns,
            columns,
            verdicts_left,
            has_remarks: is_wide,
            is_stacked,
            top,
            row_edges,
            notes_baseline,
        }
    }
}

/// Returns the wrapped lines of a cell's text and of its note.
pub(super) fn cell_lines(cell: &Cell, column_layout: &ColumnLayout) -> [Vec<String>; 2] {
    // A no-break space keeps a bound in brackets on one line.
    let lines = |text: &String| wrapped(&text.replace("(≤ ", "(≤\u{a0}"), SMALL, column_layout.width);
    [&cell.text, &cell.note].map(|text| lines(text).iter().map(|line| line.replace('\u{a0}', " ")).collect())
}

/// Returns the maximum line count among a row's labels and cells.
pub(super) fn row_line_count(row: &ScorecardRow, label_columns: &[(f64, f64)], columns: &[ColumnLayout]) -> usize {
    let labels = row
        .labels
        .iter()
        .zip(label_columns)
        .map(|(label, (_, label_width))| wrapped(label, BODY_SIZE, *label_width).len());
    let cells =
        row.cells.iter().zip(columns).map(|(cell, column_layout)| cell_lines(cell, column_layout).concat().len());
    labels.chain(cells).fold(1, usize::max)
}

/// Returns the width of the longest word in each column.
fn min_column_widths(card: &Scorecard) -> Vec<f64> {
    let minimum = |(index, column): (usize, &Column)| {
        let texts = card.rows.iter().filter_map(|row| Some(&row.cells.get(index)?.text)).chain(&column.details);
        texts.map(|text| min_wrap_width(text, SMALL)).fold(min_wrap_width(&column.title, BODY_SIZE), f64::max)
    };
    card.columns.iter().enumerate().map(minimum).collect()
}

/// Divides the width equally among columns, except that none is narrower than its longest word while others can shrink.
fn column_widths(card: &Scorecard, available_width: f64) -> Vec<f64> {
    let minimum = min_column_widths(card);
    let shrink = (available_width / minimum.iter().sum::<f64>()).min(1.0);
    let equal_width = minimum.iter().fold(available_width / minimum.len() as f64, |equal_width, _| {
        let (wide, others): (Vec<f64>, Vec<f64>) = minimum.iter().partition(|minimum| **minimum > equal_width);
        (available_width - wide.iter().sum::<f64>()) / others.len().max(1) as f64
    });
    minimum.iter().map(|minimum| (minimum * shrink).max(equal_width).max(1.0)).collect()
}

/// Returns the width that the numbers of a column need, with their symbols and the gap before the bars.
fn number_width(card: &Scorecard, column: usize) -> f64 {
    let cells = || card.rows.iter().filter_map(|row| row.cells.get(column));
    let has_icons = cells().any(|cell| matches!(cell.verdict, Verdict::Violated | Verdict::Undecided));
    cells().map(|cell| width(&cell.text, SMALL)).fold(0.0, f64::max)
        + 8.0
        + if has_icons { VERDICT_ICON_WIDTH } else { 0.0 }
}

/// Returns the left edge and width of each label column. If they need more than `max_width`, they are wrapped, and then
/// shrunk in proportion.
fn place_label_columns(card: &Scorecard, mut left: f64, max_width: f64, gap: f64) -> Vec<(f64, f64)> {
    let mut widths = label_widths(card, width);
    if widths.iter().sum::<f64>() > max_width {
        widths = label_widths(card, min_wrap_width);
    }
    let shrink = (max_width / widths.iter().sum::<f64>()).min(1.0);
    let mut columns = Vec::new();
    for width in widths {
        columns.push((left, width * shrink));
        left += width * shrink + gap;
    }
    columns
}

/// Returns the width of each label column: that of its heading or its widest label.
fn label_widths(card: &Scorecard, measure: fn(&str, f64) -> f64) -> Vec<f64> {
    let mut widths: Vec<_> = card.label_headings.iter().map(|heading| width(heading, BODY_SIZE)).collect();
    for ScorecardRow { labels, .. } in &card.rows {
        for (widest, label) in widths.iter_mut().zip(labels) {
            *widest = widest.max(measure(label, BODY_SIZE));
        }
    }
    widths
}
