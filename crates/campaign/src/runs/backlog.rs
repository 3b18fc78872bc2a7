//! Detects whether in-flight operations are still accumulating when the load ends.
//!
//! With a growing queue, a shorter run looks better. The utilization over a whole run does not reveal a queue that
//! started growing late, or one at a single partition of a node.

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::RunMetrics;
use dynamo_sim_core::protocol::{Conflicts, Outcome};
use dynamo_sim_core::workload::{Arrival, GroupConfig, OperationKind, rate_at};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub enum Backlog {
    /// The backlog grew by this many gets and puts; negative if it shrank.
    Grew(f64),
    /// All clients are closed-loop, so no backlog can accumulate.
    ClosedLoop,
    /// The growth cannot be measured: the time since the last fault or load change contains no whole timeline bucket,
    /// or the operation mix is not known in advance.
    Unknown,
}

/// Returns by how much the number of in-flight gets and puts grew toward the end of the load. The measurement covers
/// the last third of the time between the last fault or load change and the end of the load.
pub(super) fn measure_growth(config: &RunConfig, measured: &RunMetrics) -> Backlog {
    if config.groups.iter().all(|group| matches!(group.arrival, Arrival::Closed { .. })) {
        return Backlog::ClosedLoop;
    }
    let load_ends = measured.end().load_ended_at.unwrap_or(measured.end().ended_at);
    let steady_since = last_change_time(config, measured, load_ends);
    let last_third = SimTime(load_ends.0 - load_ends.since(steady_since).0 / 3);
    // Skip the bucket that contains the change: the jump at the change is not steady growth.
    let rows = measured.timeline().iter().filter(|row| steady_since < row.at && row.to <= load_ends);
    let last = rows.clone().next_back().map(|row| row.at);
    let (Some(last), Some(requests)) = (last, requests_per_operation(config, steady_since)) else {
        return Backlog::Unknown;
    };
    let rows = rows.filter(|row| row.at >= last_third.min(last));
    let (started, ended) =
        rows.fold((0, 0), |sum, row| (sum.0 + row.started, sum.1 + row.ended[0][0] + row.ended[1][0]));
    Backlog::Grew(started as f64 * requests - ended as f64)
}

/// Returns the last time before `load_ends` at which a fault, a membership change or a client rate started or ended.
fn last_change_time(config: &RunConfig, measured: &RunMetrics, load_ends: SimTime) -> SimTime {
    let end = measured.end();
    let faults = end.faults.iter().flat_map(|fault| [Some(fault.from), fault.to]);
    let changes = end.moves.iter().flat_map(|change| [Some(change.from), change.to]);
    let rates = config.groups.iter().flat_map(|group| {
        let next = |time: &SimTime| Some(rate_at(group, *time).1).filter(|next| time < next && *next < load_ends);
        [std::iter::successors(Some(group.start), next).last(), Some(group.stop)]
    });
    faults.chain(changes).chain(rates).flatten().filter(|time| *time < load_ends).max().unwrap_or(SimTime::ZERO)
}

/// Returns the mean number of gets and puts per operation. It is needed because the timeline counts operations when
/// they start, but gets and puts when they end.
fn requests_per_operation(config: &RunConfig, time: SimTime) -> Option<f64> {
    let mut requests = 0.0;
    let mut rate = 0.0;
    for group in &config.groups {
        let arrivals = rate_at(group, time).0;
        let (requests_each, operations_each) = work_per_arrival(group);
        requests += arrivals * requests_each;
        rate += arrivals * operations_each;
    }
    let mean = requests / rate;
    let has_conflicts = config.node.coordination.conflicts == Conflicts::Refused;
    let preserves_mean = |group: &GroupConfig| match group.arrival {
        // The number of retried updates is not known in advance.
        _ if has_conflicts && group.retries > 0 && group.driver.retry.on.contains(&Outcome::Refused) => false,
        Arrival::Open { .. } => true,
        Arrival::Closed { .. } => {
            let (requests, operations) = work_per_arrival(group);
            (requests / operations - mean).abs() < 1e-9
        }
        Arrival::Trace(_) => false,
    };
    if rate > 0.0 && config.groups.iter().all(preserves_mean) { Some(mean) } else { None }
}

/// Returns the mean numbers of requests and of operations per arrival.
fn work_per_arrival(group: &GroupConfig) -> (f64, f64) {
    let mut requests = 0.0;
    let mut operations = 0.0;
    for (kind, count) in group.operations_of_arrival() {
        let (requests_each, operations_each) = match kind {
            OperationKind::Delete => (0.0, 1.0),
            OperationKind::Get | OperationKind::Put => (1.0, 1.0),
            OperationKind::Update | OperationKind::Remove => (2.0, 1.0),
            OperationKind::WriteThenRead => (2.0, 2.0),
        };
        requests += count * requests_each;
        operations += count * operations_each;
    }
    (requests, operations)
}
