//! Remembers the keys and script steps of recent operations, because most messages carry only an operation ID.

use std::collections::VecDeque;

use dynamo_sim_core::kernel::{KeyId, Map, NodeId, OpId};
use dynamo_sim_data::narration::parent_op;
use smallvec::SmallVec;

/// The number of operations to remember, so that memory does not grow with the run.
const CAPACITY: usize = 1 << 16;

/// A bounded table of operations that evicts the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentOps {
    ops: Map<OpId, OpInfo>,
    order: VecDeque<OpId>,
}

#[derive(Clone, Debug)]
struct OpInfo {
    key: KeyId,
    /// The script step that issued the operation.
    step: Option<u32>,
    /// The ID of the operation's get, if one has started.
    read: Option<OpId>,
    /// The nodes that have stored the operation's write, as a copy or as a hint.
    stored_on: SmallVec<NodeId, 4>,
}

impl RecentOps {
    /// Records the start of an operation, with its step if it is scripted.
    pub(crate) fn record_start(&mut self, op: OpId, key: KeyId, step: Option<u32>) {
        let op = parent_op(op);
        if self.ops.contains_key(&op) {
            return;
        }
        if self.order.len() == CAPACITY
            && let Some(oldest) = self.order.pop_front()
        {
            self.ops.remove(&oldest);
        }
        self.ops.insert(op, OpInfo { key, step, read: None, stored_on: SmallVec::new() });
        self.order.push_back(op);
    }

    pub(crate) fn key(&self, op: OpId) -> Option<KeyId> {
        self.ops.get(&parent_op(op)).map(|op| op.key)
    }

    /// Records that an operation, or this part of it, is a get.
    pub(crate) fn record_read(&mut self, part: OpId) {
        if let Some(op) = self.ops.get_mut(&parent_op(part)) {
            op.read = Some(part);
        }
    }

    /// Returns the key of an operation or of a part of an update, but only if it is a get.
    pub(crate) fn read_key(&self, part: OpId) -> Option<KeyId> {
        self.ops.get(&parent_op(part)).filter(|op| op.read == Some(part)).map(|op| op.key)
    }

    pub(crate) fn step(&self, op: OpId) -> Option<u32> {
        self.ops.get(&parent_op(op)).and_then(|op| op.step)
    }

    /// Records that a node has stored the operation's write.
    pub(crate) fn record_stored(&mut self, op: OpId, node: NodeId) {
        if let Some(op) = self.ops.get_mut(&parent_op(op))
            && !op.stored_on.contains(&node)
        {
            op.stored_on.push(node);
        }
    }

    /// Returns whether `node` has stored the operation's write, or `true` if the operation has been evicted.
    pub(crate) fn may_be_stored(&self, op: OpId, node: NodeId) -> bool {
        self.ops.get(&parent_op(op)).is_none_or(|op| op.stored_on.contains(&node))
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::kernel::SessionId;

    use super::*;

    #[test]
    fn oldest_operations_are_evicted() {
        let op = |number: u32| OpId::of_session(SessionId(0), 2 * number);
        let mut recent = RecentOps::default();
        for number in 0..CAPACITY as u32 + 1 {
            recent.record_start(op(number), KeyId(number), (number == 1).then_some(7));
            recent.record_start(op(number), KeyId(0), None);
        }
        assert_eq!((recent.key(op(0)), recent.key(op(1)), recent.step(op(1))), (None, Some(KeyId(1)), Some(7)));
        assert_eq!(recent.key(OpId(op(1).0 + 1)), Some(KeyId(1)), "both parts of an operation have its key");
        assert_eq!(recent.ops.len(), CAPACITY);
        recent.record_stored(op(2), NodeId(1));
        assert_eq!([0, 1].map(|node| recent.may_be_stored(op(2), NodeId(node))), [false, true]);
        assert!(recent.may_be_stored(op(0), NodeId(1)), "who knows");
    }
}
