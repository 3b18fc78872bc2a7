//! Describes the state of the replicas after the faults of a run, for the terminal and the reports.

use dynamo_sim_core::measure::SyncState;
use dynamo_sim_core::measure::humanize::{duration_ms, pluralize};
use dynamo_sim_results::Setup;
use dynamo_sim_results::outcomes::{Outcome, Window};
use dynamo_sim_results::summary::{FaultOutcome, ReplicaStatus, SingleRunSummary};

/// Returns the state and a clause that describes it, or `None` if no fault left a replica behind.
pub(super) fn describe(run: &SingleRunSummary) -> Option<(SyncState, String)> {
    let Some(ReplicaStatus { state, elapsed_ms, keys_behind }) = run.replicas else {
        return describe_durability(run);
    };
    if state == SyncState::CaughtUp && elapsed_ms == 0.0 && keys_behind == 0 {
        return None;
    }

    let when = format!("{} after {}", duration_ms(elapsed_ms), describe_fault_end(run));
    let behind = format!("acknowledged writes to {} were still not in sync {when}", pluralize(keys_behind, "key"));
    let text = match (state, describe_ongoing_fault(run)) {
        (SyncState::CaughtUp, None) if keys_behind > 0 => {
            let keys = pluralize(keys_behind, "key");
            format!(
                "writes acknowledged before the fault ended were in sync {when}; later ones left {keys} out of sync"
            )
        }
        (SyncState::CaughtUp, None) => format!("acknowledged writes were in sync {when}"),
        (SyncState::CaughtUp, Some(ongoing)) => format!("replicas were restored {when}; {ongoing} when the run ended"),
        (SyncState::Stalled, _) => format!("{behind}; the enabled background repairs cannot fix them all"),
        _ => format!("{behind}, when the run ended"),
    };
    Some((state, text))
}

/// Returns whether the only fault lasts until the load ends, so that no client sees the recovery.
pub(super) fn load_ends_in_fault(table: &[Outcome], setup: Option<&Setup>) -> bool {
    let has_window = |window| table.iter().any(|outcome| outcome.window == window);
    has_window(Window::During) && !has_window(Window::After) && setup.is_some_and(|setup| !setup.has_several_faults)
}

/// Fallback for results before format 15, which record only when all copies became durable.
fn describe_durability(run: &SingleRunSummary) -> Option<(SyncState, String)> {
    let times = run.faults.iter().filter(|fault| fault.hits > 0).filter_map(|fault| fault.recovery_ms);
    let longest = times.map(|ms| ms.as_f64().unwrap_or(f64::INFINITY)).reduce(f64::max)?;
    if longest == 0.0 {
        None
    } else if longest.is_finite() {
        let text =
            format!("the missing replicas were on disk {} after {}", duration_ms(longest), describe_fault_end(run));
        Some((SyncState::CaughtUp, text))
    } else {
        Some((SyncState::CatchingUp, "not all replicas were on disk when the run ended".into()))
    }
}

fn describe_fault_end(run: &SingleRunSummary) -> String {
    let ended: Vec<&FaultOutcome> = run.faults.iter().filter(|fault| fault.to_ms.is_some()).collect();
    let [fault] = ended[..] else { return "a fault (worst case)".into() };
    match stopped_node(fault) {
        Some(node) => format!("{node} came back"),
        None => "the fault".into(),
    }
}

fn describe_ongoing_fault(run: &SingleRunSummary) -> Option<String> {
    let fault = run.faults.iter().find(|fault| fault.to_ms.is_none())?;
    Some(match stopped_node(fault) {
        Some(node) => format!("{node} had not come back"),
        None => "another fault was still active".into(),
    })
}

/// Returns the node that a fault crashed or paused, if there is exactly one.
fn stopped_node(fault: &FaultOutcome) -> Option<&str> {
    match (&fault.kind[..], &fault.nodes[..]) {
        ("crash" | "pause", [node]) => Some(node),
        _ => None,
    }
}
