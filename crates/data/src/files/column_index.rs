//! Column lookup by name. Result tables have over a thousand columns.

use std::collections::BTreeMap;

/// A map from column name to position. For duplicate names, the first column wins.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ColumnIndex(BTreeMap<String, usize>);

impl ColumnIndex {
    /// Indexes the names of a header.
    pub fn from_header(header: &[String]) -> ColumnIndex {
        ColumnIndex(header.iter().cloned().enumerate().rev().map(|(index, name)| (name, index)).collect())
    }

    /// Returns the zero-based position of a column.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.0.get(name).copied()
    }
}
