//! Determines whether the cluster is back to normal after a fault. Too few samples never count as "unchanged".

use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::measure::{OpClass, Stat};

use super::{CLASSES, Outcome, Window, find};

/// A percentile counts as unchanged if it differs by at most this fraction.
const TOLERANCE: f64 = 0.1;
/// A maximum counts as unchanged unless it grows by more than this factor. Maxima are noisy, but such growth indicates
/// a stall that may have hit too few operations to show in P99.
const STALL_FACTOR: f64 = 2.0;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LatencyChange {
    Same,
    Different,
    Unknown,
}

fn classify_change(before: Cell, later: Cell, stat: Stat) -> LatencyChange {
    match (before.value, later.value) {
        (Ok(before), Ok(later)) if stat == Stat::Max && later <= STALL_FACTOR * before => LatencyChange::Same,
        (Ok(before), Ok(later)) if (later - before).abs() <= TOLERANCE * before => LatencyChange::Same,
        (Ok(_), Ok(_)) => LatencyChange::Different,
        (Err(_), _) | (_, Err(_)) => LatencyChange::Unknown,
    }
}

/// Returns whether P50 and P99 are known to match their pre-fault values, and no higher statistic contradicts that.
/// The maximum may at most double.
fn are_latencies_unchanged(table: &[Outcome], later: &Outcome, class: OpClass) -> bool {
    let Some(before) = find(table, later.setting, Window::Before, &later.clients) else { return false };
    if before.operation(class).is_none() && later.operation(class).is_none() {
        return true;
    }
    let stat_change = |stat| classify_change(before.latency(class, stat), later.latency(class, stat), stat);
    [Stat::P50, Stat::P99, Stat::Max].map(stat_change) == [LatencyChange::Same; 3]
        && stat_change(Stat::P999) != LatencyChange::Different
}

/// Returns whether a view may omit an outcome: it is after the fault, with no harm and unchanged latencies.
pub fn is_back_to_normal(table: &[Outcome], outcome: &Outcome) -> bool {
    outcome.window == Window::After
        && !outcome.has_harm()
        && CLASSES.into_iter().all(|class| are_latencies_unchanged(table, outcome, class))
}
