//! Tracks which results in a suite's folder are current.
//!
//! `--force` does not delete the results of a removed or invalid scenario. Without this list, `compare` would mistake
//! them for new results.

use std::path::Path;

use super::finder::has_results_nearby;
use super::names::is_named_after;
use crate::files::{OutputError, replace};
use crate::manifest::MANIFEST;

/// The file that lists each folder that a suite has written since the last `--force`. If the file is missing, no folder
/// counts as outdated.
pub const LIST: &str = "renewed.txt";

/// The `--out` folder of a suite.
#[derive(Clone, Copy)]
pub struct SuiteFolder<'a>(pub &'a Path);

/// The status of a result folder according to the list.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ResultStatus {
    Current,
    Outdated,
    Unrecorded,
}

impl SuiteFolder<'_> {
    /// Marks the results that a suite is about to supersede as outdated.
    pub fn begin(self, force: bool) -> Result<(), OutputError> {
        if force && has_results_nearby(self.0) || self.has_own_results() { self.write_list("") } else { Ok(()) }
    }

    pub fn mark_as_current(self, name: &str) -> Result<(), OutputError> {
        let Some(list) = self.read_list() else { return Ok(()) };
        if list.lines().any(|line| line == name) { Ok(()) } else { self.write_list(&format!("{list}{name}\n")) }
    }

    /// Returns whether both a suite and a single scenario have written here, so that either may be outdated.
    pub fn is_mixed(self) -> bool {
        self.has_own_results() && self.read_list().is_some()
    }

    pub fn result_status(self, results: &Path, scenario: &str) -> ResultStatus {
        let Some(list) = self.read_list() else { return ResultStatus::Unrecorded };
        if list.lines().any(|name| self.0.join(name) == results) {
            ResultStatus::Current
        } else if results.parent() == Some(self.0) && is_named_after(results, scenario) {
            ResultStatus::Outdated
        } else {
            // No suite wrote this folder, and it may be newer than the list.
            ResultStatus::Unrecorded
        }
    }

    fn has_own_results(self) -> bool {
        self.0.join(MANIFEST).exists()
    }

    fn read_list(self) -> Option<String> {
        let path = self.0.join(LIST);
        path.is_file().then(|| std::fs::read_to_string(path).unwrap_or_default())
    }

    fn write_list(self, list: &str) -> Result<(), OutputError> {
        replace(&self.0.join(LIST), list.as_bytes())
    }
}
