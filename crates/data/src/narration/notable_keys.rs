//! Finds the keys that have a stale read, a failure or one of the slowest operations, so that only these need to be
//! recorded.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use dynamo_sim_core::cluster::{FinishedOperation, Interest, Observation, Observer, RunConfig};
use dynamo_sim_core::kernel::{KeyId, Map, OpId, SimTime, Span};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;

use super::names::parent_op;

/// The operations to look for.
pub struct NotableCriteria {
    pub stale: bool,
    pub failed: bool,
    pub slowest_count: usize,
    /// The time range in which a stale read or failure must end, or a slow operation must begin.
    pub time_range: RangeInclusive<SimTime>,
}

/// Simulates a run, and returns the keys of its notable operations.
pub fn find_notable_keys(config: &RunConfig, criteria: NotableCriteria) -> BTreeSet<KeyId> {
    let mut finder = NotableKeyFinder {
        criteria,
        started_count: 0,
        in_flight: Map::default(),
        slowest: BTreeSet::new(),
        keys: BTreeSet::new(),
    };
    dynamo_sim_core::cluster::run(config, &mut [&mut finder]);
    for (_, _, key) in finder.slowest {
        finder.keys.insert(key);
    }
    finder.keys
}

struct NotableKeyFinder {
    criteria: NotableCriteria,
    started_count: u64,
    /// The sequence number and intended start of each in-flight candidate for the slowest operations.
    in_flight: Map<OpId, (u64, SimTime)>,
    /// The slowest operations so far, fastest first. On a tie, the lower sequence number counts as slower.
    slowest: BTreeSet<(Span, Reverse<u64>, KeyId)>,
    keys: BTreeSet<KeyId>,
}

impl NotableKeyFinder {
    fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let has_failed = finished.outcome != Outcome::Ok;
        let is_stale = finished.verdict.is_some_and(|verdict| verdict.is_stale());
        let is_wanted = (self.criteria.stale && is_stale) || (self.criteria.failed && has_failed);
        if is_wanted && self.criteria.time_range.contains(&now) {
            self.keys.insert(finished.key);
        }
        if finished.part {
            return;
        }

        let op = if finished.kind == OpKind::Update { parent_op(finished.op) } else { finished.op };
        let Some((number, intended_at)) = self.in_flight.remove(&op) else { return };
        if !has_failed {
            self.slowest.insert((now.since(intended_at), Reverse(number), finished.key));
        }
        if self.slowest.len() > self.criteria.slowest_count {
            self.slowest.pop_first();
        }
    }
}

impl Observer for NotableKeyFinder {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, intended_at, part: false, .. } if self.criteria.time_range.contains(&now) => {
                self.in_flight.insert(op, (self.started_count, intended_at));
                self.started_count += 1;
            }
            Observation::Finished(finished) => self.on_finished(now, finished),
            _ => {}
        }
    }
}
