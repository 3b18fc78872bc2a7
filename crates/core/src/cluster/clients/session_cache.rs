//! The state that sessions keep for each key: the context of their next write, and their own counter totals.

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, SessionId};
use crate::kernel::map::Map;
use crate::store::InitialValues;
use crate::version::value::WriterTotals;
use crate::version::{Scheme, Siblings, Value, Version, merge_values};
use crate::workload::config::{ContextRule, Data, OperationKind};
use crate::workload::values::{self, WriteParams};

use super::operation::{ClientResponse, PendingOperation};

/// The last versions of a key that a session has seen.
#[derive(Clone, Default)]
struct KeyState {
    last_seen: Siblings,
    last_read: Option<Siblings>,
    fastest_replica: Option<NodeId>,
    /// The sequence number of the response that last updated `last_seen`.
    response_seq: u64,
}

pub(super) struct SessionCache {
    /// The initial value of each key, known to every client.
    initial_values: Option<Rc<InitialValues>>,
    key_states: Map<(SessionId, KeyId), KeyState>,
    /// The totals that each session has added to each counter.
    counter_totals: Map<(SessionId, KeyId), WriterTotals>,
    /// A counter that gives each newly written value or set item its own number.
    next_item: u32,
    /// The number of responses recorded so far in all sessions. It serves as a logical clock to detect overlapping
    /// operations.
    pub response_seq: u64,
}

impl SessionCache {
    /// Creates an empty cache. New items are numbered from `first_item`.
    pub(super) fn new(initial_values: Option<Rc<InitialValues>>, first_item: u32) -> SessionCache {
        SessionCache {
            initial_values,
            key_states: Map::default(),
            counter_totals: Map::default(),
            next_item: first_item,
            response_seq: 0,
        }
    }

    pub(super) fn initial_value(&self, key: KeyId) -> Option<&Version> {
        self.initial_values.as_ref()?.get(key)
    }

    /// Returns the context for a session's next write of a key.
    pub(super) fn context(&self, session: SessionId, key: KeyId, rule: ContextRule) -> Siblings {
        let initial_context = || self.initial_value(key).cloned().map(Siblings::one).unwrap_or_default();
        let state = self.key_states.get(&(session, key));
        match rule {
            ContextRule::None => Siblings::new(),
            ContextRule::LastSeen => state.map_or_else(initial_context, |state| state.last_seen.clone()),
            ContextRule::LastRead => state.and_then(|state| state.last_read.clone()).unwrap_or_else(initial_context),
        }
    }

    /// Returns the replica that responded first to the session's last read of a key.
    pub(super) fn fastest_replica(&self, session: SessionId, key: KeyId) -> Option<NodeId> {
        self.key_states.get(&(session, key)).and_then(|state| state.fastest_replica)
    }

    /// Updates the session's context for a key after a response. Returns whether the operation overlapped another
    /// operation of the session on that key. In that case the response may be the older one, so it is merged into the
    /// context instead of replacing it.
    pub(super) fn record_response(&mut self, op: &PendingOperation, response: &ClientResponse, scheme: Scheme) -> bool {
        let state = self.key_states.entry((op.session(), op.key)).or_default();
        state.fastest_replica = op.fastest_replica.or(state.fastest_replica);
        let versions = response.written.clone().map_or_else(|| response.read.clone(), Siblings::one);
        if op.is_read() {
            state.last_read = Some(versions.clone());
        }
        let has_overlapped = state.response_seq > op.response_seq_at_start;
        state.last_seen =
            if has_overlapped { Siblings::merged(scheme, [&versions, &state.last_seen]) } else { versions };
        self.response_seq += 1;
        state.response_seq = self.response_seq;
        has_overlapped
    }

    /// Sets the value and size that `op` writes. The value is derived from `merged` if the caller has merged the
    /// siblings already, and otherwise from the versions in `read`.
    pub(super) fn prepare_write_value(
        &mut self,
        data: Data,
        op: &mut PendingOperation,
        read: &[Version],
        merged: Option<Value>,
    ) {
        self.next_item = self.next_item.wrapping_add(1);
        let totals = if matches!(data, Data::Counter(_)) {
            let is_decrement = op.kind == OperationKind::Remove;
            if op.restarts.is_some() {
                // Undo the change already recorded for the refused put.
                let totals =
                    self.counter_totals.get_mut(&(op.session(), op.key)).expect("the refused put recorded its totals");
                totals.added -= u64::from(!is_decrement);
                totals.subtracted -= u64::from(is_decrement);
            }
            self.record_counter_change(op.session(), op.key, is_decrement)
        } else {
            WriterTotals { writer: u64::from(op.session().0), added: 0, subtracted: 0 }
        };
        let params = WriteParams {
            unique_id: self.next_item,
            writer_totals: totals,
            item_selector: op.item_selector,
            min_size: op.size,
        };
        let new_value =
            values::build_value(data, op.kind, || merged.unwrap_or_else(|| merge_values(data.merge(), read)), params);
        op.value = new_value.value;
        op.size = new_value.size;
    }

    /// Records that a session increments or decrements a counter by one. Returns the session's previous totals.
    fn record_counter_change(&mut self, session: SessionId, key: KeyId, is_decrement: bool) -> WriterTotals {
        let zero = WriterTotals { writer: u64::from(session.0), added: 0, subtracted: 0 };
        let totals = self.counter_totals.entry((session, key)).or_insert(zero);
        let before = *totals;
        totals.added += u64::from(!is_decrement);
        totals.subtracted += u64::from(is_decrement);
        before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_session_keeps_its_own_counter_totals() {
        let mut cache = SessionCache::new(None, 0);
        let (left, right, key) = (SessionId(1), SessionId(2), KeyId(0));
        cache.record_counter_change(left, key, false);
        cache.record_counter_change(left, key, true);
        cache.record_counter_change(right, key, false);
        assert_eq!(cache.record_counter_change(left, key, false), WriterTotals { writer: 1, added: 1, subtracted: 1 });
        assert_eq!(cache.record_counter_change(right, key, false), WriterTotals { writer: 2, added: 1, subtracted: 0 });
    }
}
