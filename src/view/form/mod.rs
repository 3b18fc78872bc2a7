//! The form with which every screen and report begins: what ran, and what the clients saw.
//!
//! No rule here asks what varies. A number is left out only if it is zero everywhere, or as it was before the fault.

mod clients;
mod findings;
mod measure;
pub(super) mod phases;
pub(super) mod settings;
pub(super) mod setup;

#[cfg(feature = "cli")]
pub(super) use findings::{despite_overlap, failing_updates, of_grid as findings_of_grid, p999_hint};
#[cfg(feature = "cli")]
pub(super) use measure::is_as_before;

use crate::check::expectation::Query;
use crate::results::outcomes::{Outcome, PHASES, WHOLE};
use crate::results::setup::Setup;

/// Fewer operations, such as those of a script, have no percentile and no share worth showing.
const OPERATIONS_MIN: u64 = 20;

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
#[derive(Default)]
pub(super) struct Sheet {
    /// The headings of the columns that name the rows.
    pub labels: Vec<String>,
    pub rows: Vec<SheetRow>,
    pub columns: Vec<SheetColumn>,
    /// The rarer harms: each as a column, and as a sentence for a view that has no room for that.
    pub rarer: Vec<(SheetColumn, String)>,
    /// Sentences about the harms that have no column, those that did not occur last.
    pub findings: Vec<String>,
    /// Phrases that say how to read the table.
    pub legend: Vec<String>,
}

pub(super) struct SheetRow {
    pub labels: Vec<String>,
    /// The setting, if the row is about all its clients.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page adds no columns"))]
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
    /// The names under which a user may ask for its numbers.
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "a page repeats numbers further down"))]
    pub queries: Vec<Query>,
}

/// The windows that a table tells apart: the phases, if at least two have operations, and otherwise whole runs.
pub(super) fn windows(all: &[Outcome]) -> Vec<&'static str> {
    let phases = Vec::from_iter(PHASES.into_iter().filter(|phase| all.iter().any(|one| one.window == *phase)));
    let has_enough = all.iter().any(|one| one.window != WHOLE && one.count >= OPERATIONS_MIN);
    if phases.len() > 1 && has_enough { phases } else { vec![WHOLE] }
}

pub(super) fn window_label<'a>(window: &'a str, setup: Option<&'a Setup>) -> &'a str {
    match setup.map(|setup| &setup.during[..]) {
        _ if window == WHOLE => "whole run",
        Some(name) if window == PHASES[1] && !name.is_empty() => name,
        _ => window,
    }
}

/// Says what `during` is, if its name does not.
pub(super) fn during_note(windows: &[&str], setup: Option<&Setup>) -> Option<String> {
    (windows.contains(&PHASES[1]) && setup?.has_several_faults).then(|| "during: first fault to end of last".into())
}
