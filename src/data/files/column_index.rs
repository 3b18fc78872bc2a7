//! Finds the columns of a table by name. Tables of results have over a thousand.

use std::collections::BTreeMap;

/// The position of each name in a header. Of equal names the first counts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ColumnIndex(BTreeMap<String, usize>);

impl ColumnIndex {
    /// Indexes the names of a header.
    pub fn from_header(header: &[String]) -> ColumnIndex {
        ColumnIndex(header.iter().cloned().enumerate().rev().map(|(at, name)| (name, at)).collect())
    }

    /// The position of a column, counted from 0.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.0.get(name).copied()
    }
}
