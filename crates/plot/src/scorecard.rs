//! A table whose cells are bars: a row for each candidate, a column for each criterion, and a verdict on each row.

#![allow(missing_docs, reason = "the field and variant names are self-explanatory")]

mod draw;
mod layout;
pub(crate) mod wrap;

pub(crate) use draw::figure;
pub(crate) use layout::Layout;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Scorecard {
    /// The stem of the figure's file names.
    pub name: String,
    /// The heading, which states the conclusion.
    pub title: String,
    /// One line below the title.
    pub subtitle: String,
    /// The headings of the row-label columns.
    pub label_headings: Vec<String>,
    pub columns: Vec<Column>,
    pub rows: Vec<ScorecardRow>,
    /// The notes below the figure, which explain the numbers and what was left out.
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Column {
    pub title: String,
    /// Smaller lines below the title.
    pub details: Vec<String>,
    /// Values at which a dashed line runs down the column.
    pub bounds: Vec<f64>,
    /// The value of a full-length bar; a longer bar gets a pointed tip. If `None`, the column has only text.
    pub bar_max: Option<f64>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct ScorecardRow {
    /// A label for each of the scorecard's `label_headings`.
    pub labels: Vec<String>,
    /// A cell for each column.
    pub cells: Vec<Cell>,
    pub verdict: Verdict,
    /// A short remark after the verdict icon, shown if there is room.
    pub remark: String,
    /// Whether the row is the recommended setting.
    pub is_highlighted: bool,
    /// The setting of a sweep that the row shows. On a page, a click selects that setting.
    pub setting: Option<u64>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Cell {
    /// The value that determines the bar's length.
    pub value: Option<f64>,
    pub interval: Option<(f64, f64)>,
    pub is_approximate: bool,
    /// The failure rate that must accompany a latency, for the exported data.
    pub marked_failure_rate: Option<f64>,
    pub text: String,
    /// A second, paler line.
    pub note: String,
    pub verdict: Verdict,
}

/// The verdict on a row or a cell, which determines its colour and symbol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Verdict {
    #[default]
    None,
    Passed,
    Undecided,
    Violated,
    /// Drawn pale.
    Dominated,
}
