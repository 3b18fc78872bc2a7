//! Records the waits of one get or put as a tree, rooted at the intended start and branching where a request fans out.

use super::component::{Component, Segment};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

/// An instant in an operation, with the chain of waits that led to it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cause {
    pub at: SimTime,
    last_wait: Option<u32>,
}

impl Cause {
    pub(super) fn root(at: SimTime) -> Cause {
        Cause { at, last_wait: None }
    }
}

#[derive(Debug, Default)]
pub(super) struct CauseTree {
    /// Each wait with the index of its predecessor.
    waits: Vec<(Segment, Option<u32>)>,
}

impl CauseTree {
    pub(super) fn clear(&mut self) {
        self.waits.clear();
    }

    /// Appends a wait that lasts from `cause` until `to`. An empty wait is not stored.
    #[inline]
    pub(super) fn extend(&mut self, cause: Cause, to: SimTime, component: Component, node: Option<NodeId>) -> Cause {
        if to <= cause.at {
            return cause;
        }
        let index = self.waits.len() as u32;
        self.waits.push((Segment { component, node, from: cause.at, to }, cause.last_wait));
        Cause { at: to, last_wait: Some(index) }
    }

    /// Replaces `path` with the waits from the root to `end`.
    pub(super) fn write_path(&self, end: Cause, path: &mut Vec<Segment>) {
        path.clear();
        let mut next = end.last_wait;
        while let Some(index) = next {
            let (segment, predecessor) = self.waits[index as usize];
            path.push(segment);
            next = predecessor;
        }
        path.reverse();
    }
}
