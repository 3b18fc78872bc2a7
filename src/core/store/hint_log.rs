//! Hints in the order of [`HintKey`].
//!
//! A log has thousands of hints for a hot key. They arrive and leave in order, so each owner and key has a queue. One tree
//! of all hints would outgrow the processor's caches in a long outage.

use std::collections::{BTreeMap, VecDeque};

use super::hints::{Hint, HintKey};
use crate::kernel::ids::{KeyId, NodeId};

#[derive(Clone, Debug, Default)]
pub(super) struct HintLog(BTreeMap<(NodeId, KeyId), VecDeque<(HintKey, Hint)>>);

fn place(queue: &VecDeque<(HintKey, Hint)>, at: HintKey) -> Result<usize, usize> {
    if queue[0].0 == at { Ok(0) } else { queue.binary_search_by_key(&at, |(at, _)| *at) }
}

impl HintLog {
    /// Adds a hint with a greater sequence number than all before.
    pub fn push(&mut self, at: HintKey, hint: Hint) {
        self.0.entry((at.owner, at.key)).or_insert_with(|| VecDeque::with_capacity(1)).push_back((at, hint));
    }

    pub fn get(&self, at: HintKey) -> Option<&Hint> {
        let queue = self.0.get(&(at.owner, at.key))?;
        Some(&queue[place(queue, at).ok()?].1)
    }

    pub fn remove(&mut self, at: HintKey) -> Option<Hint> {
        let queue = self.0.get_mut(&(at.owner, at.key))?;
        let (_, hint) = queue.remove(place(queue, at).ok()?)?;
        if queue.is_empty() {
            self.0.remove(&(at.owner, at.key));
        }
        Some(hint)
    }

    /// All hints from one on, which need not exist.
    pub fn iter_from(&self, first: HintKey) -> impl Iterator<Item = (&HintKey, &Hint)> {
        let queues = self.0.range((first.owner, first.key)..).map(|(_, queue)| queue);
        queues
            .flat_map(move |queue| queue.range(place(queue, first).unwrap_or_else(|next| next)..))
            .map(|(at, hint)| (at, hint))
    }
}
