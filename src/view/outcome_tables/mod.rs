//! The tables that start every terminal output and report: the setup of the runs, and the outcomes that clients saw.
//!
//! This module selects the rows and columns and formats the cells; the terminal and the HTML page render the resulting
//! [`Sheet`]. A number is omitted only if it is zero everywhere, or known to be the same as before the fault.

mod by_operation;
pub(super) mod by_phase;
pub(super) mod by_setting;
mod clients;
#[cfg(feature = "cli")]
pub(super) mod collapse;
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
use crate::view::harm_text::AffectedRuns;
use findings::Findings;
use measure::Measure;

/// How much detail a sheet contains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DetailLevel {
    /// Only failures, stale reads and lost writes. The metrics in the scenario's `show` replace the latencies.
    HarmsOnly,
    Standard,
    /// Every setting, group, phase and percentile.
    Full,
}

/// A table of formatted text, ready for the terminal or a page to render.
#[derive(Clone, Default)]
pub(super) struct Sheet {
    /// The headings of the row label columns.
    pub labels: Vec<String>,
    pub rows: Vec<SheetRow>,
    pub columns: Vec<SheetColumn>,
    /// The rarer harms, each as a column and as a sentence for views that have no room for the column.
    pub rare_harms: Vec<(SheetColumn, String)>,
    pub findings: Findings,
    /// Notes on how to read the table.
    pub legend: Vec<String>,
}

#[derive(Clone)]
pub(super) struct SheetRow {
    pub labels: Vec<String>,
    /// The setting index, if the row covers all clients of that setting.
    pub setting: Option<usize>,
}

#[derive(Clone, Default)]
pub(super) struct SheetColumn {
    /// The heading that spans this column and its neighbours, or empty for whole runs.
    pub phase: String,
    /// The first word of the heading, such as `get` or `failed`. Adjacent columns that share it need to show it only
    /// once.
    pub subject: String,
    /// The rest of the heading, line by line.
    pub name: Vec<String>,
    pub cells: Vec<String>,
    /// The indices of the rows that show a harm.
    pub harmed_rows: Vec<usize>,
    /// If a harm in this column occurred in only some runs, the run counts of the first such cell. The legend uses them
    /// as its example of the `(6/12)` notation.
    pub affected_runs: Option<AffectedRuns>,
    /// The queries with which a user can request this column's values.
    pub queries: Vec<Query>,
    /// The window and the measure shown, if the column compares settings within one window.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "only the terminal collapses rows"))]
    pub source: Option<(Window, Measure)>,
}

impl Sheet {
    /// Returns the legend, including the entries that depend on the current columns.
    pub fn full_legend(&self) -> Vec<String> {
        let mut legend = self.legend.clone();
        legend.extend(self.columns.iter().find_map(|column| column.affected_runs).map(AffectedRuns::legend));
        legend
    }
}

impl SheetColumn {
    /// Appends a cell for a harm that occurred.
    fn push_harm(&mut self, text: String, affected_runs: Option<AffectedRuns>) {
        self.harmed_rows.push(self.cells.len());
        self.affected_runs = self.affected_runs.or(affected_runs);
        self.cells.push(match affected_runs {
            Some(runs) => format!("{text} {}", runs.cell_suffix()),
            None => text,
        });
    }
}
