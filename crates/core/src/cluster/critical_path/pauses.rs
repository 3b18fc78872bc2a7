//! Separates process pauses from time in a queue. A paused node serves none of its queues.

use std::ops::Range;

use super::causes::{Cause, CauseTree};
use super::component::Component;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

/// Each node's pauses in chronological order. An ongoing pause ends at `SimTime::MAX`.
#[derive(Debug)]
pub(super) struct Pauses(Vec<Vec<Range<SimTime>>>);

impl Pauses {
    pub(super) fn new(node_count: usize) -> Pauses {
        Pauses(vec![Vec::new(); node_count])
    }

    pub(super) fn set_paused(&mut self, now: SimTime, node: NodeId, is_paused: bool) {
        let pauses = &mut self.0[node.index()];
        if let Some(last) = pauses.last_mut() {
            last.end = last.end.min(now);
        }
        if is_paused {
            pauses.push(now..SimTime::MAX);
        }
    }

    /// Appends a wait in a queue of `node`, split around the node's pauses.
    #[inline]
    pub(super) fn extend_queue_wait(
        &self,
        tree: &mut CauseTree,
        mut cause: Cause,
        to: SimTime,
        queue: Component,
        node: NodeId,
    ) -> Cause {
        if cause.at == to {
            return cause;
        }
        let pauses = &self.0[node.index()];
        let first = pauses.partition_point(|pause| pause.end <= cause.at);
        for pause in pauses[first..].iter().take_while(|pause| pause.start < to) {
            cause = tree.extend(cause, pause.start, queue, Some(node));
            cause = tree.extend(cause, pause.end.min(to), Component::Pause, Some(node));
        }
        tree.extend(cause, to, queue, Some(node))
    }
}
