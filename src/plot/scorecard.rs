//! A table whose cells are bars: a row for each candidate, a column for each criterion, and a verdict on each row.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod draw;
mod layout;

pub(crate) use draw::figure;
pub(crate) use layout::Layout;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Scorecard {
    /// Stem of its files.
    pub name: String,
    /// Its message, as a heading.
    pub title: String,
    /// One line below the title.
    pub about: String,
    /// Headings of the labels that name a row.
    pub keys: Vec<String>,
    pub columns: Vec<Column>,
    pub rows: Vec<Row>,
    /// What a reader must know: what the numbers are, and what was left out.
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Column {
    pub title: String,
    /// Smaller lines below the title.
    pub details: Vec<String>,
    /// Values at which a dashed line runs down the column.
    pub bounds: Vec<f64>,
    /// The value of a full bar; a bar beyond it ends in a point. A column without it has only text.
    pub most: Option<f64>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Row {
    /// One for each key.
    pub labels: Vec<String>,
    /// One for each column.
    pub cells: Vec<Cell>,
    pub verdict: Verdict,
    /// A few words after the sign of the verdict, where there is room.
    pub remark: String,
    /// Whether it is the answer.
    pub is_highlighted: bool,
    /// The setting of a sweep that it shows: on a page a click chooses it.
    pub setting: Option<u64>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Cell {
    /// The length of its bar.
    pub value: Option<f64>,
    pub interval: Option<(f64, f64)>,
    pub text: String,
    /// A second, paler line.
    pub note: String,
    pub verdict: Verdict,
}

/// Decides colour and sign.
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
