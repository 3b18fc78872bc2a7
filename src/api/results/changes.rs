//! A comparison of two sets of results, and its reports.

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::verdicts::Omission;
use dynamo_sim_compare::{Change, ComparisonReport};
use dynamo_sim_data::encoding::to_text;
use dynamo_sim_view::ci::{comparison_markdown, comparison_suite};
#[cfg(feature = "cli")]
use dynamo_sim_view::terminal::{Verbosity, render_comparison};
use serde::Serialize;

/// The result of comparing two stored results.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(into = "ComparisonReport")]
#[non_exhaustive]
pub struct Changes {
    /// The directory of the old results; `old` if they are in memory.
    pub old: String,
    /// The directory of the new results; `new` if they are in memory.
    pub new: String,
    /// The differences in the scenario, its data files and policies, and the build.
    pub edits: Vec<String>,
    /// The minimum and maximum number of run pairs per setting.
    pub seeds: (usize, usize),
    /// The relative change below which a measure counts as unchanged.
    pub tolerance: f64,
    /// The compared measures, grouped by setting.
    pub rows: Vec<Change>,
    /// Other significant changes that are not regressions, with one metric per family.
    pub also_changed: Vec<Change>,
    /// What was not compared, and why.
    pub notes: Vec<String>,
    warnings: Vec<String>,
    pub(crate) left_out: Vec<Omission>,
    recounted: bool,
}

impl Changes {
    pub(super) fn from_report(report: ComparisonReport) -> Changes {
        let ComparisonReport {
            old,
            new,
            edits,
            seeds,
            tolerance,
            rows,
            also_changed,
            notes,
            warnings,
            left_out,
            recounted,
        } = report;
        Changes { old, new, edits, seeds, tolerance, rows, also_changed, notes, warnings, left_out, recounted }
    }

    /// Copies the fields, because the caller may have edited them.
    pub(crate) fn report(&self) -> ComparisonReport {
        self.clone().into()
    }

    /// Returns violated if any row is worse. Otherwise returns inconclusive if any row is undecided, there are no rows
    /// or a sweep is unfinished, and passed if not.
    pub fn status(&self) -> Status {
        self.report().status()
    }

    /// Returns a summary of the verdicts, such as `1 metric worse, 2 metrics better`.
    pub fn statement(&self) -> String {
        self.report().statement()
    }

    /// Returns the comparison as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        render_comparison(&self.report(), Verbosity::Summary, width)
    }

    /// Returns the comparison with all rows and replay commands, as `--details` prints it.
    #[cfg(feature = "cli")]
    pub fn details(&self, width: usize) -> String {
        render_comparison(&self.report(), Verbosity::Details, width)
    }

    /// Returns all fields, the status and the statement as JSON.
    pub fn json(&self) -> String {
        #[derive(Serialize)]
        struct Json<'a> {
            #[serde(flatten)]
            report: &'a ComparisonReport,
            status: Status,
            statement: String,
        }
        let report = self.report();
        to_text(&Json { report: &report, status: report.status(), statement: report.statement() })
    }

    /// Returns a Markdown report for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        comparison_markdown(&self.report())
    }

    /// Returns a JUnit XML report for CI systems, with a test case for each row.
    pub fn junit(&self) -> String {
        comparison_suite(&self.report()).to_xml()
    }
}

impl From<Changes> for ComparisonReport {
    fn from(changes: Changes) -> ComparisonReport {
        let Changes { old, new, edits, seeds, tolerance, rows, also_changed, notes, warnings, left_out, recounted } =
            changes;
        ComparisonReport { old, new, edits, seeds, tolerance, rows, also_changed, notes, warnings, left_out, recounted }
    }
}
