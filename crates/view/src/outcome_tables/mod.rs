//! The tables that start every terminal output and report: the setup of the runs, and the outcomes that clients saw.
//!
//! This module lays out the rows and formats the cells; the terminal and the HTML page render the resulting
//! [`Sheet`]. A number is omitted only if it is zero everywhere, or if a range that contains it is shown.

mod by_operation;
pub(super) mod by_phase;
pub(super) mod by_setting;
mod clients;
pub(super) mod findings;
pub(super) mod grids;
mod headings;
pub(super) mod labels;
pub(super) mod legend;
pub(super) mod measure;
pub(super) mod metrics;
mod peer_timeouts;
pub(super) mod run_harms;
pub(super) mod selection;
pub(super) mod setup;
mod shorten;
pub(super) mod tail;
pub(super) mod whole_run;
mod worst_step;

use dynamo_sim_core::check::Query;
use findings::Findings;

use crate::harm_text::AffectedRuns;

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
    /// The columns that agree in all rows, each with one cell. They form a line below the table.
    pub common: Vec<SheetColumn>,
    pub common_label: String,
    pub findings: Findings,
    /// Notes on how to read the table.
    pub legend: Vec<String>,
}

#[derive(Clone)]
pub(super) struct SheetRow {
    pub labels: Vec<String>,
    /// The setting index, if the row covers all clients of one setting.
    pub setting: Option<usize>,
}

#[derive(Clone, Default)]
pub(super) struct SheetColumn {
    /// The first word of the heading, such as `get` or `failed`. Adjacent columns that share it need to show it only
    /// once.
    pub subject: String,
    /// The rest of the heading, line by line.
    pub name: Vec<String>,
    pub cells: Vec<String>,
    /// For each cell of an outcome, its number if the text has nothing else. Only such cells can form a range.
    pub values: Vec<Option<f64>>,
    /// The indices of the rows that show a harm.
    pub harmed_rows: Vec<usize>,
    /// If a harm in this column occurred in only some runs, the run counts of the first such cell. The legend uses them
    /// as its example of the `(6/12)` notation.
    pub affected_runs: Option<AffectedRuns>,
    /// The queries with which a user can request this column's values.
    pub queries: Vec<Query>,
}

impl Sheet {
    /// Returns the legend, including the entries that depend on the current columns.
    pub(crate) fn full_legend(&self) -> Vec<String> {
        let mut legend = self.legend.clone();
        legend.extend(self.all_columns().find_map(|column| column.affected_runs).map(AffectedRuns::legend));
        legend
    }

    pub(crate) fn all_columns(&self) -> impl Iterator<Item = &SheetColumn> {
        self.columns.iter().chain(&self.common)
    }

    /// Formats the columns that agree, as in `all 4 settings: get P50 1–1.04, P99 2.2; put P50 3`.
    pub(crate) fn common_line(&self) -> Option<String> {
        let mut phrases = Vec::new();
        for columns in self.common.chunk_by(|left, right| left.subject == right.subject && !left.subject.is_empty()) {
            let cells = columns.iter().map(|column| format!("{} {}", column.name.join(" ").trim(), column.cells[0]));
            phrases.push(format!("{} {}", columns[0].subject, Vec::from_iter(cells).join(", ")).trim().to_string());
        }
        (!phrases.is_empty()).then(|| format!("{}: {}", self.common_label, phrases.join("; ")))
    }
}

impl SheetColumn {
    fn push(&mut self, text: String, value: Option<f64>) {
        self.cells.push(text);
        self.values.push(value);
    }

    /// Appends a cell for a harm that occurred.
    fn push_harm(&mut self, text: String, value: Option<f64>, affected_runs: Option<AffectedRuns>) {
        self.harmed_rows.push(self.cells.len());
        self.affected_runs = self.affected_runs.or(affected_runs);
        match affected_runs {
            Some(runs) => self.push(format!("{text} {}", runs.cell_suffix()), None),
            None => self.push(text, value),
        }
    }
}
