//! What the judge remembers of clients: their operations under way, and the writes that they gave up or were refused.

use std::collections::{BTreeSet, VecDeque};

use super::ground_truth::WriteRecord;
use super::removed_items::RemovedItems;
use super::session_history::{HistoryCache, Turn};
use crate::kernel::ids::{GroupId, KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::session_map::SessionMap;
use crate::kernel::time::SimTime;

/// Writes of clients that gave up which are remembered: at least so many, and at most twice as many.
const GIVEN_UP: usize = 1 << 16;

/// Operations that were refused and are remembered, in case they appear after all.
const REFUSALS: usize = 1 << 12;

/// An operation under way.
#[derive(Clone, Copy)]
pub(super) struct InFlightOp {
    /// The windows that were open when it began, and the group of its client.
    pub stats_scope: (u64, GroupId),
    pub started_at: SimTime,
    /// What had ended by this turn had ended when the operation was sent. Nothing else binds it.
    pub turn: Turn,
    /// For the put of an update, the `turn` at which the whole update began.
    pub first_turn: Turn,
}

/// Everything about clients.
#[derive(Default)]
pub(super) struct Sessions {
    pub history: HistoryCache,
    pub in_flight: SessionMap<OpId, InFlightOp>,
    pub turn: Turn,
    /// When an operation last began, or stored its write.
    pub last_active_at: SimTime,
    /// That of the read that ended last. The put of an update begins directly after its get has ended.
    pub last_read_turn: Turn,
    /// Whole updates that have begun, less those that have ended.
    pub updates_in_flight: i64,
    /// Writes of the last while whose clients gave up: a coordinator may hear of one later.
    pub abandoned: [Map<OpId, InFlightOp>; 2],
    /// Those of them that are counted as having taken effect. A write may have a version for each of its tries.
    phantoms: [Map<OpId, ()>; 2],
    /// Tries that a coordinator has refused.
    pub refused: BTreeSet<(OpId, u16)>,
    refused_in_order: VecDeque<(OpId, u16)>,
    pub irregular_keys: BTreeSet<KeyId>,
    pub removed_items: RemovedItems,
}

impl Sessions {
    /// The operations that have begun and not ended, updates and their parts alike.
    pub fn in_flight_count(&self) -> i64 {
        self.in_flight.count() as i64 + self.updates_in_flight
    }

    /// A version of a failed write has appeared. Returns the windows and the group that count it, unless they have.
    pub fn count_phantom(&mut self, write: &WriteRecord) -> Option<(u64, GroupId)> {
        let place = write.extras.as_ref()?.stats_scope?;
        let is_new = self.phantoms.iter().all(|counted| counted.get(&write.op).is_none());
        self.phantoms[0].insert(write.op, ());
        is_new.then_some(place)
    }

    /// Whether the client of a write has given up, and the write has not appeared.
    pub fn is_unsettled(&self, op: OpId) -> bool {
        self.abandoned.iter().any(|ended| ended.get(&op).is_some())
            && self.phantoms.iter().all(|counted| counted.get(&op).is_none())
    }

    pub fn record_abandoned(&mut self, op: OpId, open: InFlightOp) {
        if self.abandoned[0].len() >= GIVEN_UP {
            self.abandoned.swap(0, 1);
            self.abandoned[0].clear();
            self.phantoms.swap(0, 1);
            self.phantoms[0].clear();
        }
        self.abandoned[0].insert(op, open);
    }

    /// A coordinator has told a client that a try had no effect.
    pub fn record_refusal(&mut self, op: OpId, attempt: u16) {
        if self.refused.insert((op, attempt)) {
            self.refused_in_order.push_back((op, attempt));
            if self.refused_in_order.len() > REFUSALS
                && let Some(oldest) = self.refused_in_order.pop_front()
            {
                self.refused.remove(&oldest);
            }
        }
    }
}
