//! The form with which every screen and report begins: what ran, and what the clients saw.
//!
//! It lays out the table of outcomes. A number is left out only if it is zero everywhere, or known to be as before the fault.

#[cfg(feature = "cli")]
pub(super) mod agreement;
pub(super) mod by_phase;
pub(super) mod by_setting;
mod clients;
pub(super) mod findings;
pub(super) mod labels;
pub(super) mod legend;
pub(super) mod measure;
pub(super) mod peer_timeouts;
mod run_harms;
pub(super) mod selection;
pub(super) mod setup;
pub(super) mod tail;
mod whole_run;
mod worst_step;

use crate::check::expectation::Query;
use crate::results::outcomes::Window;
use crate::view::harm_words::SomeRuns;
use findings::Findings;
use measure::Measure;

/// How much a sheet has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Contents {
    /// Failures, stale reads and lost writes. The scenario's `show` takes the place of the latencies.
    Harms,
    Usual,
    /// Every setting, group, phase and percentile.
    All,
}

/// A table in words, which a terminal or a page lays out.
#[derive(Clone, Default)]
pub(super) struct Sheet {
    /// The headings of the columns that name the rows.
    pub labels: Vec<String>,
    pub rows: Vec<SheetRow>,
    pub columns: Vec<SheetColumn>,
    /// The rarer harms: each as a column, and as a sentence for a view that has no room for that.
    pub rarer: Vec<(SheetColumn, String)>,
    pub findings: Findings,
    /// Phrases that say how to read the table.
    pub legend: Vec<String>,
}

#[derive(Clone)]
pub(super) struct SheetRow {
    pub labels: Vec<String>,
    /// The setting, if the row is about all its clients.
    pub setting: Option<usize>,
}

#[derive(Clone, Default)]
pub(super) struct SheetColumn {
    /// What stands above it and its neighbours; empty for whole runs.
    pub phase: String,
    /// The first word of the heading, which only the first of several neighbours needs: `get`, `failed`.
    pub subject: String,
    /// The rest of the heading, line by line.
    pub name: Vec<String>,
    pub cells: Vec<String>,
    /// The rows in which it shows a harm.
    pub harmed_rows: Vec<usize>,
    /// The first of its harms that only some runs had, by which the legend explains all.
    pub some_runs: Option<SomeRuns>,
    /// The names under which a user may ask for its numbers.
    pub queries: Vec<Query>,
    /// What it shows, if it compares the outcomes of settings in one window.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "only the terminal collapses rows"))]
    pub source: Option<(Window, Measure)>,
}

impl Sheet {
    /// The legend for the columns that it has now.
    pub fn full_legend(&self) -> Vec<String> {
        let mut legend = self.legend.clone();
        legend.extend(self.columns.iter().find_map(|column| column.some_runs).map(SomeRuns::legend));
        legend
    }
}

impl SheetColumn {
    /// Adds the cell of a harm that has occurred.
    fn push_harm(&mut self, number: String, some_runs: Option<SomeRuns>) {
        self.harmed_rows.push(self.cells.len());
        self.some_runs = self.some_runs.or(some_runs);
        self.cells.push(match some_runs {
            Some(runs) => format!("{number} {}", runs.mark()),
            None => number,
        });
    }
}
