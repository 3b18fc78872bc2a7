//! Finds the keys that have a stale read, a failure or one of the slowest operations, so that only these need to be
//! recorded.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::names::parent_op;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// The operations to look for.
pub struct NotableCriteria {
    pub stale: bool,
    pub failed: bool,
    pub slowest_count: usize,
    /// A stale read or a failure counts if it ends in this time, and a slow operation if it begins in it.
    pub time_range: RangeInclusive<SimTime>,
}

/// Simulates a run, and returns the keys of its notable operations.
pub fn find_notable_keys(config: &RunConfig, wanted: NotableCriteria) -> BTreeSet<KeyId> {
    let mut search = Search { wanted, begun: 0, open: Map::default(), slowest: BTreeSet::new(), keys: BTreeSet::new() };
    crate::cluster::run(config, &mut [&mut search]);
    for (_, _, key) in search.slowest {
        search.keys.insert(key);
    }
    search.keys
}

struct Search {
    wanted: NotableCriteria,
    begun: u64,
    /// The number and the intended start of each candidate for the slowest that is in progress.
    open: Map<OpId, (u64, SimTime)>,
    /// The fastest first. Of two that took equally long, the one with the lower number counts as slower.
    slowest: BTreeSet<(Span, Reverse<u64>, KeyId)>,
    keys: BTreeSet<KeyId>,
}

impl Search {
    fn on_finished(&mut self, now: SimTime, finished: &Finished<'_>) {
        let has_failed = finished.outcome != Outcome::Ok;
        let is_stale = finished.verdict.is_some_and(|verdict| verdict.is_stale());
        let is_wanted = (self.wanted.stale && is_stale) || (self.wanted.failed && has_failed);
        if is_wanted && self.wanted.time_range.contains(&now) {
            self.keys.insert(finished.key);
        }
        if finished.part {
            return;
        }

        let op = if finished.kind == OpKind::Update { parent_op(finished.op) } else { finished.op };
        let Some((number, intended_at)) = self.open.remove(&op) else { return };
        if !has_failed {
            self.slowest.insert((now.since(intended_at), Reverse(number), finished.key));
        }
        if self.slowest.len() > self.wanted.slowest_count {
            self.slowest.pop_first();
        }
    }
}

impl Observer for Search {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, intended_at, part: false, .. } if self.wanted.time_range.contains(&now) => {
                self.open.insert(op, (self.begun, intended_at));
                self.begun += 1;
            }
            Observation::Finished(finished) => self.on_finished(now, finished),
            _ => {}
        }
    }
}
