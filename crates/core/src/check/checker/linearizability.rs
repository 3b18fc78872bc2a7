//! Checks linearizability online, key by key, in memory that depends on how many operations overlap.
//!
//! `key_history` puts a key's invocations and returns in order. `register` (last-write-wins) and `siblings` track every
//! state in which the key may be after each return, and a history is linearizable if some state is always left. Unlike
//! the general search in [`crate::check::linear`], they rely on every put having a unique ID, which reads return.

mod key_history;
mod operation;
mod register;
mod siblings;
mod states;
#[cfg(test)]
mod tests;

use crate::check::linear::KeyVerdict;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::map::Map;
use crate::version::{Scheme, Version, WriteId};
use key_history::KeyHistory;

/// Recent writes that are part of a history. A write that is retried, or that two nodes coordinate, is there once.
#[derive(Default)]
struct RecordedWrites([Map<WriteId, ()>; 2]);

impl RecordedWrites {
    /// Entries per generation; two generations are kept.
    const GENERATION_CAPACITY: usize = 1 << 16;

    fn contains(&self, write: WriteId) -> bool {
        self.0.iter().any(|generation| generation.contains_key(&write))
    }

    fn insert(&mut self, write: WriteId) {
        if self.0[0].len() >= Self::GENERATION_CAPACITY {
            self.0.swap(0, 1);
            self.0[0].clear();
        }
        self.0[0].insert(write, ());
    }
}

/// The response to a client's operation.
#[derive(Clone, Copy)]
pub(super) enum Response<'a> {
    /// A read returned these versions.
    Read(&'a [Version]),
    /// A put or delete was acknowledged with this version.
    Written(&'a Version),
    /// The operation failed. Versions that it has created, or will create, may still take effect.
    Failed,
}

/// The linearizability checker for all keys of a run.
pub(super) struct LinearizabilityChecker {
    scheme: Scheme,
    /// The number of states that may be visited per operation.
    budget: u64,
    keys: KeyMap<KeyHistory>,
    recorded: RecordedWrites,
}

impl LinearizabilityChecker {
    pub(super) fn new(scheme: Scheme, budget: u64) -> LinearizabilityChecker {
        LinearizabilityChecker { scheme, budget, keys: KeyMap::default(), recorded: RecordedWrites::default() }
    }

    /// Starts a key's history. Must precede the key's first operation.
    pub(super) fn add_key(&mut self, key: KeyId, initial: Option<&Version>) {
        self.keys.set(key, KeyHistory::new(self.scheme, initial.map(Version::write)));
    }

    pub(super) fn on_started(&mut self, key: KeyId, op: OpId, is_delete: bool) {
        if let Some(history) = self.keys.get_mut(key) {
            history.on_started(op, is_delete);
        }
    }

    pub(super) fn on_version_created(&mut self, key: KeyId, op: OpId, version: &Version, context: &[Version]) {
        if let Some(history) = self.keys.get_mut(key) {
            history.on_version_created(op, version, context, &mut self.recorded);
        }
    }

    pub(super) fn on_finished(&mut self, key: KeyId, op: OpId, response: Response<'_>) {
        if let Some(history) = self.keys.get_mut(key) {
            history.on_finished(op, response, &mut self.recorded);
            history.check_ended_operations(self.budget);
        }
    }

    /// Returns the verdict for each key, in the order of keys.
    pub(super) fn finish(mut self) -> Vec<(KeyId, KeyVerdict)> {
        for history in self.keys.values_mut() {
            history.check_remaining_operations(self.budget);
        }
        let mut verdicts: Vec<_> = self.keys.iter().map(|(key, history)| (key, history.verdict())).collect();
        verdicts.sort_by_key(|(key, _)| *key);
        verdicts
    }
}
