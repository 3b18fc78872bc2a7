//! Finds out whether the settings' times to sync can be compared.

use dynamo_sim_results::outcomes::{ALL_CLIENTS, PUTS, Window, find};
use dynamo_sim_results::summary::SweepSummary;

use crate::cell::are_close;

/// Returns whether the setting whose replicas were in sync soonest also acknowledged fewer writes during the fault than
/// the slowest one. A write that fails leaves nothing to sync.
pub(crate) fn do_failed_writes_explain_sync(sweep: &SweepSummary) -> bool {
    let Some(column) = sweep.mechanisms.iter().chain(&sweep.columns).find(|column| column.is_recovery_time()) else {
        return false;
    };
    let mut settings = Vec::new();
    for setting in 0..sweep.settings.len() {
        let puts =
            find(&sweep.outcomes, setting, Window::During, ALL_CLIENTS).and_then(|during| during.operation(PUTS));
        settings.extend(column.cell(setting).magnitude().zip(puts.map(|puts| 1.0 - puts.failure_rate())));
    }
    let fastest = settings.iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let slowest = settings.iter().max_by(|a, b| a.0.total_cmp(&b.0));
    match (fastest, slowest) {
        (Some(&(_, fastest_success)), Some(&(_, slowest_success))) => {
            fastest_success < slowest_success && !are_close(&[fastest_success, slowest_success])
        }
        (None, _) | (_, None) => false,
    }
}

/// Returns a note if one setting was in sync only after the runs of another had ended. A run continues while operations
/// are in flight, so its length depends on the timeouts.
pub(crate) fn unequal_runs_note(sweep: &SweepSummary) -> Option<&'static str> {
    let column = sweep.mechanisms.iter().chain(&sweep.columns).find(|column| column.is_recovery_time())?;
    let cells: Vec<_> = (0..sweep.settings.len()).map(|setting| column.cell(setting)).collect();
    let longest_finished = cells.iter().filter_map(|cell| cell.value.ok()).reduce(f64::max)?;
    let unfinished = cells.iter().filter_map(|cell| cell.unfinished).filter(|time| !time.is_stalled);
    let shortest_unfinished = unfinished.map(|time| time.lasted_ms).reduce(f64::min)?;
    (longest_finished > shortest_unfinished && !are_close(&[longest_finished, shortest_unfinished])).then_some(
        "some runs ended sooner after the fault than others, so unfinished times and values at the end are not \
         comparable",
    )
}
