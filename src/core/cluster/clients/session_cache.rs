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
struct Seen {
    last: Siblings,
    last_read: Option<Siblings>,
    fastest: Option<NodeId>,
    /// The sequence number of the response that last updated `last`.
    answer: u64,
}

pub(super) struct SessionCache {
    /// The initial value of each key, known to every client.
    first: Option<Rc<InitialValues>>,
    seen: Map<(SessionId, KeyId), Seen>,
    /// The totals that each session has added to each counter.
    counted: Map<(SessionId, KeyId), WriterTotals>,
    /// A counter that gives each newly written value or set item its own number.
    next_item: u32,
    /// The number of responses recorded so far in all sessions. It serves as a logical clock to detect overlapping
    /// operations.
    pub response_seq: u64,
}

impl SessionCache {
    /// `first` has the initial value of each key; new items are numbered from `items`.
    pub fn new(first: Option<Rc<InitialValues>>, items: u32) -> SessionCache {
        SessionCache { first, seen: Map::default(), counted: Map::default(), next_item: items, response_seq: 0 }
    }

    pub fn initial_value(&self, key: KeyId) -> Option<&Version> {
        self.first.as_ref()?.get(key)
    }

    /// The context of a session's next write of a key.
    pub fn context(&self, session: SessionId, key: KeyId, rule: ContextRule) -> Siblings {
        let first = || self.initial_value(key).cloned().map(Siblings::one).unwrap_or_default();
        let seen = self.seen.get(&(session, key));
        match rule {
            ContextRule::None => Siblings::new(),
            ContextRule::LastSeen => seen.map_or_else(first, |seen| seen.last.clone()),
            ContextRule::LastRead => seen.and_then(|seen| seen.last_read.clone()).unwrap_or_else(first),
        }
    }

    /// The replica that was the first to answer the session's last read of a key.
    pub fn fastest_replica(&self, session: SessionId, key: KeyId) -> Option<NodeId> {
        self.seen.get(&(session, key)).and_then(|seen| seen.fastest)
    }

    /// Updates the session's context for a key after a response. Returns whether the operation overlapped another
    /// operation of the session on that key. In that case the response may be the older one, so it is merged into the
    /// context instead of replacing it.
    pub fn record_response(&mut self, op: &PendingOperation, answer: &ClientResponse, scheme: Scheme) -> bool {
        let seen = self.seen.entry((op.session(), op.key)).or_default();
        seen.fastest = op.fastest_replica.or(seen.fastest);
        let shown = answer.written.clone().map_or_else(|| answer.read.clone(), Siblings::one);
        if op.is_read() {
            seen.last_read = Some(shown.clone());
        }
        let has_overlapped = seen.answer > op.response_seq_at_start;
        seen.last = if has_overlapped { Siblings::merged(scheme, [&shown, &seen.last]) } else { shown };
        self.response_seq += 1;
        seen.answer = self.response_seq;
        has_overlapped
    }

    /// Sets the value and size that `op` writes. The value is derived from `merged` if the caller has merged the
    /// siblings already, and otherwise from the versions in `read`.
    pub fn prepare_write_value(
        &mut self,
        data: Data,
        op: &mut PendingOperation,
        read: &[Version],
        merged: Option<Value>,
    ) {
        self.next_item = self.next_item.wrapping_add(1);
        let counted = if matches!(data, Data::Counter(_)) {
            let takes = op.kind == OperationKind::Remove;
            if op.restarts.is_some() {
                // The refused round has counted this step already.
                let counted = self.counted.get_mut(&(op.session(), op.key)).expect("an earlier round made a value");
                counted.added -= u64::from(!takes);
                counted.subtracted -= u64::from(takes);
            }
            self.count(op.session(), op.key, takes)
        } else {
            WriterTotals { writer: u64::from(op.session().0), added: 0, subtracted: 0 }
        };
        let fresh = WriteParams {
            unique_id: self.next_item,
            writer_totals: counted,
            item_selector: op.item_selector,
            min_size: op.size,
        };
        let made =
            values::build_value(data, op.kind, || merged.unwrap_or_else(|| merge_values(data.merge(), read)), fresh);
        op.value = made.value;
        op.size = made.size;
    }

    /// Records one increment of a counter by a session, or one decrement if `takes` is set. Returns the session's
    /// previous totals.
    fn count(&mut self, session: SessionId, key: KeyId, takes: bool) -> WriterTotals {
        let start = WriterTotals { writer: u64::from(session.0), added: 0, subtracted: 0 };
        let counted = self.counted.entry((session, key)).or_insert(start);
        let before = *counted;
        counted.added += u64::from(!takes);
        counted.subtracted += u64::from(takes);
        before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_session_keeps_its_own_counter_totals() {
        let mut memory = SessionCache::new(None, 0);
        let (left, right, key) = (SessionId(1), SessionId(2), KeyId(0));
        memory.count(left, key, false);
        memory.count(left, key, true);
        memory.count(right, key, false);
        assert_eq!(memory.count(left, key, false), WriterTotals { writer: 1, added: 1, subtracted: 1 });
        assert_eq!(memory.count(right, key, false), WriterTotals { writer: 2, added: 1, subtracted: 0 });
    }
}
