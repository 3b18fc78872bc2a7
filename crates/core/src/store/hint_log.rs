//! Hint storage, ordered by [`HintKey`].
//!
//! In log mode, a hot key can have thousands of hints. They arrive and leave in order, so each (owner, key) pair has a
//! queue. A single tree of all hints would outgrow the CPU caches in a long outage.

use std::collections::{BTreeMap, VecDeque};

use super::hints::{Hint, HintKey};
use crate::kernel::ids::{KeyId, NodeId};

#[derive(Clone, Debug, Default)]
pub(super) struct HintLog(BTreeMap<(NodeId, KeyId), VecDeque<(HintKey, Hint)>>);

fn search_queue(queue: &VecDeque<(HintKey, Hint)>, hint_key: HintKey) -> Result<usize, usize> {
    if queue[0].0 == hint_key { Ok(0) } else { queue.binary_search_by_key(&hint_key, |(hint_key, _)| *hint_key) }
}

impl HintLog {
    /// Appends a hint, whose sequence number must exceed all earlier ones.
    pub(super) fn push(&mut self, hint_key: HintKey, hint: Hint) {
        self.0
            .entry((hint_key.owner, hint_key.key))
            .or_insert_with(|| VecDeque::with_capacity(1))
            .push_back((hint_key, hint));
    }

    pub(super) fn get(&self, hint_key: HintKey) -> Option<&Hint> {
        let queue = self.0.get(&(hint_key.owner, hint_key.key))?;
        Some(&queue[search_queue(queue, hint_key).ok()?].1)
    }

    pub(super) fn remove(&mut self, hint_key: HintKey) -> Option<Hint> {
        let queue = self.0.get_mut(&(hint_key.owner, hint_key.key))?;
        let (_, hint) = queue.remove(search_queue(queue, hint_key).ok()?)?;
        if queue.is_empty() {
            self.0.remove(&(hint_key.owner, hint_key.key));
        }
        Some(hint)
    }

    /// Iterates over all hints at or after `first`, which need not exist.
    pub(super) fn iter_from(&self, first: HintKey) -> impl Iterator<Item = (&HintKey, &Hint)> {
        let queues = self.0.range((first.owner, first.key)..).map(|(_, queue)| queue);
        queues
            .flat_map(move |queue| queue.range(search_queue(queue, first).unwrap_or_else(|next| next)..))
            .map(|(hint_key, hint)| (hint_key, hint))
    }
}
