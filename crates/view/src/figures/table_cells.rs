//! Reads latencies and their failure marks from the sweep's table, so that a figure and the terminal agree.

use super::settings::Setting;
use crate::cell::cells_agree;
use crate::measure::metrics::{OpClass, Stat};
use crate::percentile::Percentile;
use crate::results::lookup::{Cell, MIN_REPORTED_FAILURE_RATE};
use crate::results::outcomes::{self, Outcome, Window};

/// The legend's words for a latency that [`Setting::marked_failure_rate`] marks.
pub(super) const MARK_MEANING: &str = "over 1% fail";

impl<'a> Setting<'a> {
    /// Returns the table's row for these clients, or `None` if it has none, as for a window that is no phase.
    pub(super) fn outcome(&self, window: &str, clients: &str) -> Option<&'a Outcome> {
        let window = Window::PHASES.into_iter().chain([Window::Whole]).find(|known| known.key() == window)?;
        outcomes::find(self.outcomes, self.number, window, clients)
    }

    /// Returns the table's latency for all clients, or `None` if the table has no latencies for this window.
    pub(super) fn table_latency(&self, class: OpClass, stat: Stat, window: &str) -> Option<Cell> {
        let outcome = self.outcome(window, outcomes::ALL_CLIENTS)?;
        if !outcome.operation(class)?.has_latencies() {
            return None;
        }
        let cell = outcome.latency(class, stat);
        let Some(digits) = stat.word().strip_prefix('p') else { return Some(cell) };

        // The table has no intervals for the latencies of successes, but the stored columns do.
        let includes_failures = class == OpClass::MultiGet;
        let percentile = Percentile { op: class.as_str(), digits, includes_failures, is_median_of_runs: false };
        let stored = self.column_cell(&percentile.column_name(), window);
        Some(if cells_agree(&[cell, stored]) { cell.with_interval_of(&stored) } else { cell })
    }

    /// Returns the failure rate that must accompany a latency of these operations, if it is high enough.
    pub(super) fn marked_failure_rate(&self, class: OpClass, window: &str, clients: &str) -> Option<f64> {
        if let Some(outcome) = self.outcome(window, clients) {
            return outcome.marked_failure_rate(class);
        }
        let mut query = super::window_query(class.success_metric(), window);
        if clients != outcomes::ALL_CLIENTS {
            query.narrow.client = Some(clients.into());
        }
        let failed = self.numbers.cell(&query, self.number).complement().value.ok()?;
        (failed > MIN_REPORTED_FAILURE_RATE).then_some(failed)
    }
}
