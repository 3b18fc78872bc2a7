//! Client-side state shared by the checks: in-flight operations, and abandoned or refused writes.

use std::collections::{BTreeSet, VecDeque};

use super::ground_truth::WriteRecord;
use super::removed_items::RemovedItems;
use super::session_history::{HistoryCache, Turn};
use crate::kernel::ids::{GroupId, KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::session_map::SessionMap;
use crate::kernel::time::SimTime;

/// The most refused attempts that are remembered by default, in case they take effect anyway.
const MAX_REFUSALS: usize = 1 << 12;

#[derive(Clone, Copy)]
pub(super) struct InFlightOp {
    /// The windows open at its start, and its client's group.
    pub stats_scope: (u64, GroupId),
    pub started_at: SimTime,
    /// The turn at which the operation was sent. Only operations completed by then constrain it.
    pub turn: Turn,
    /// For the put of an update, the `turn` at which the whole update began.
    pub first_turn: Turn,
}

/// The state of all client sessions.
#[derive(Default)]
pub(super) struct Sessions {
    pub history: HistoryCache,
    pub in_flight: SessionMap<OpId, InFlightOp>,
    pub turn: Turn,
    /// When an operation last started or stored its write.
    pub last_active_at: SimTime,
    /// The start turn of the last completed read. An update's put starts immediately after its get ends.
    pub last_read_turn: Turn,
    /// Updates started minus updates completed.
    pub updates_in_flight: i64,
    /// Recent writes whose clients gave up. A coordinator may still receive them.
    pub abandoned: [Map<OpId, InFlightOp>; 2],
    pub abandoned_per_generation: usize,
    /// Abandoned writes already counted as having taken effect. Each attempt may have its own version.
    phantoms: [Map<OpId, ()>; 2],
    /// Attempts that a coordinator has refused.
    pub refused: BTreeSet<(OpId, u16)>,
    refusal_queue: VecDeque<(OpId, u16)>,
    pub max_refusals: usize,
    pub irregular_keys: BTreeSet<KeyId>,
    pub removed_items: RemovedItems,
}

impl Sessions {
    /// Creates the state of sessions that remembers at most `capacity` events of each kind per generation.
    pub(super) fn new(capacity: usize) -> Sessions {
        Sessions {
            history: HistoryCache::new(capacity),
            abandoned_per_generation: capacity,
            max_refusals: capacity.min(MAX_REFUSALS),
            removed_items: RemovedItems::new(capacity),
            ..Sessions::default()
        }
    }

    /// Counts in-flight operations, including both updates and their parts.
    pub(super) fn in_flight_count(&self) -> i64 {
        self.in_flight.count() as i64 + self.updates_in_flight
    }

    /// Records that a failed write became visible. Returns its stats scope, unless already counted.
    pub(super) fn record_phantom_write(&mut self, write: &WriteRecord) -> Option<(u64, GroupId)> {
        let scope = write.extras.as_ref()?.stats_scope?;
        let is_new = self.phantoms.iter().all(|counted| counted.get(&write.op).is_none());
        self.phantoms[0].insert(write.op, ());
        is_new.then_some(scope)
    }

    /// Returns whether a write was abandoned and has not become visible.
    pub(super) fn is_unsettled(&self, op: OpId) -> bool {
        self.abandoned.iter().any(|generation| generation.get(&op).is_some())
            && self.phantoms.iter().all(|counted| counted.get(&op).is_none())
    }

    pub(super) fn record_abandoned(&mut self, op: OpId, operation: InFlightOp) {
        if self.abandoned[0].len() >= self.abandoned_per_generation {
            self.abandoned.swap(0, 1);
            self.abandoned[0].clear();
            self.phantoms.swap(0, 1);
            self.phantoms[0].clear();
        }
        self.abandoned[0].insert(op, operation);
    }

    /// Records that a client was told an attempt had no effect.
    pub(super) fn record_refusal(&mut self, op: OpId, attempt: u16) {
        if self.refused.insert((op, attempt)) {
            self.refusal_queue.push_back((op, attempt));
            if self.refusal_queue.len() > self.max_refusals
                && let Some(oldest) = self.refusal_queue.pop_front()
            {
                self.refused.remove(&oldest);
            }
        }
    }
}
