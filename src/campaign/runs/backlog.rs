//! Whether the operations in progress still pile up when the load ends.
//!
//! A queue that grows makes a run look the better the shorter it is. The utilisation of a whole run does not show one that
//! began late, or one at a single partition of a node.

use crate::cluster::config::RunConfig;
use crate::kernel::time::SimTime;
use crate::measure::Measured;
use crate::protocol::config::Conflicts;
use crate::protocol::operation::Outcome;
use crate::workload::config::{Arrival, GroupConfig, OperationKind};
use crate::workload::rate_at;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Backlog {
    /// By so many gets and puts; negative if it shrank.
    Grew(f64),
    /// All clients wait for their responses, so nothing can pile up.
    ClosedClients,
    /// The steady time holds no whole bucket of the timeline, or the mix of operations is not known in advance.
    Unknown,
}

/// The increase in the number of gets and puts in progress, over the last third of the time since the last fault or
/// load change.
pub(super) fn growth(config: &RunConfig, measured: &Measured) -> Backlog {
    if config.groups.iter().all(|group| matches!(group.arrival, Arrival::Closed { .. })) {
        return Backlog::ClosedClients;
    }
    let load_ends = measured.end().load_ended_at.unwrap_or(measured.end().ended_at);
    let steady = last_change(config, measured, load_ends);
    let last_third = SimTime(load_ends.0 - load_ends.since(steady).0 / 3);
    // Skip the bucket that contains the change: the jump at the change is not steady growth.
    let rows = measured.timeline().iter().filter(|row| steady < row.at && row.to <= load_ends);
    let last = rows.clone().next_back().map(|row| row.at);
    let (Some(last), Some(requests)) = (last, requests_per_operation(config, steady)) else {
        return Backlog::Unknown;
    };
    let rows = rows.filter(|row| row.at >= last_third.min(last));
    let (started, ended) =
        rows.fold((0, 0), |sum, row| (sum.0 + row.started, sum.1 + row.ended[0][0] + row.ended[1][0]));
    Backlog::Grew(started as f64 * requests - ended as f64)
}

/// When a fault, a change of the members or a rate of the clients last began or ended.
fn last_change(config: &RunConfig, measured: &Measured, load_ends: SimTime) -> SimTime {
    let end = measured.end();
    let faults = end.faults.iter().flat_map(|fault| [Some(fault.from), fault.to]);
    let changes = end.moves.iter().flat_map(|change| [Some(change.from), change.to]);
    let rates = config.groups.iter().flat_map(|group| {
        let next = |at: &SimTime| Some(rate_at(group, *at).1).filter(|next| at < next && *next < load_ends);
        [std::iter::successors(Some(group.start), next).last(), Some(group.stop)]
    });
    faults.chain(changes).chain(rates).flatten().filter(|at| *at < load_ends).max().unwrap_or(SimTime::ZERO)
}

/// The mean number of gets and puts per operation. It is needed because the timeline counts operations when they start,
/// but gets and puts when they end.
fn requests_per_operation(config: &RunConfig, at: SimTime) -> Option<f64> {
    let mut requests = 0.0;
    let mut rate = 0.0;
    for group in &config.groups {
        let arrivals = rate_at(group, at).0;
        let (requests_each, operations_each) = work_per_arrival(group);
        requests += arrivals * requests_each;
        rate += arrivals * operations_each;
    }
    let mean = requests / rate;
    let has_conflicts = config.node.coordination.conflicts == Conflicts::Refused;
    let keeps_the_mean = |group: &GroupConfig| match group.arrival {
        // The number of retried updates is not known in advance.
        _ if has_conflicts && group.retries > 0 && group.driver.retry.on.contains(&Outcome::Refused) => false,
        Arrival::Open { .. } => true,
        Arrival::Closed { .. } => {
            let (requests, operations) = work_per_arrival(group);
            (requests / operations - mean).abs() < 1e-9
        }
        Arrival::Trace(_) => false,
    };
    if rate > 0.0 && config.groups.iter().all(keeps_the_mean) { Some(mean) } else { None }
}

/// The mean numbers of requests and of operations that one arrival brings.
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
