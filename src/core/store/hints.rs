//! The hints that a stand-in keeps on disk for unreachable owners (Dynamo §4.6).
//!
//! Hints are separate from the node's own versions and are scanned by owner. When they are scanned and delivered is
//! decided in `node::handoff`.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use super::hint_log::HintLog;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::kernel::weights::KeyWeights;
use crate::version::Siblings;
use crate::version::siblings::{MergeEffect, merge_effect};
use crate::version::{ClockScope, Scheme, Version};

/// Identifies a stored hint. Hints sort by the replica that they are meant for (the owner), then by key, then by
/// arrival.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HintKey {
    pub owner: NodeId,
    pub key: KeyId,
    /// The hint's sequence number, which the store assigns in order of arrival.
    pub seq: u64,
}

/// A write that is kept for an unreachable replica until it can be handed off.
#[derive(Clone, Debug)]
pub struct Hint {
    pub version: Version,
    pub created_at: SimTime,
    /// The hint's size in bytes, both on disk and on the wire.
    pub bytes: u64,
}

/// The result of adding a hint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Added {
    /// The hint is stored.
    Stored {
        /// The number of older hints that the new hint superseded and deleted.
        replaced: u32,
    },
    /// Nothing was stored, because a hint for this owner already has the write or a write that supersedes it.
    AlreadyThere,
    /// The hint was dropped because the store is full, so the write has one copy fewer.
    Dropped,
}

/// The hints that a node keeps for others (Dynamo §4.6).
#[derive(Clone, Debug, Default)]
pub struct Hints {
    hints: HintLog,
    /// An index of all hints by sequence number, so the oldest comes first.
    by_age: BTreeMap<u64, HintKey>,
    /// An index of (owner, sequence number) pairs, which finds the oldest hint for an owner.
    by_owner: BTreeSet<(NodeId, u64)>,
    /// For each key, the sorted hints that no other hint supersedes. The index exists because every read checks its key
    /// for hints, and most keys have none.
    by_key: Map<KeyId, SmallVec<[(HintKey, Hint); 1]>>,
    next_seq: u64,
    bytes: u64,
    max: Option<u64>,
    /// Whether the store acts as a log, which keeps a hint even after a newer hint supersedes it.
    is_log: bool,
    /// The real hints that a hint stands for, by its key, and their sum over the store.
    weights: KeyWeights,
    real_len: u64,
}

impl Hints {
    /// An empty store of at most `max` hints; `None` for no limit.
    pub fn new(max: Option<u64>) -> Hints {
        Hints { max, ..Hints::default() }
    }

    /// Sets whether the store acts as a log, which keeps a hint even after a newer hint supersedes it.
    pub(crate) fn with_log_mode(self, is_log: bool) -> Hints {
        Hints { is_log, ..self }
    }

    /// Gives an empty store the weights of a sample. A log has a hint for each write, and any other store for each key.
    pub(crate) fn set_weights(&mut self, keys: &KeyWeights) {
        self.weights = if self.is_log {
            KeyWeights { strata: Vec::new(), default_weight: keys.default_weight }
        } else {
            keys.clone()
        };
    }

    /// The number of real hints that a hint of this key stands for.
    pub(crate) fn weight(&self, key: KeyId) -> u64 {
        self.weights.weight(key)
    }

    /// The number of real hints that the stored ones stand for.
    pub(crate) fn weighted_len(&self) -> u64 {
        self.real_len
    }

    /// Stores `version` as a hint for the replica `owner`. Unless the store acts as a log, the owner's hints that the
    /// version supersedes are deleted.
    pub fn add(&mut self, owner: NodeId, key: KeyId, version: &Version, scheme: Scheme, now: SimTime) -> Added {
        let mut covered = SmallVec::<[HintKey; 2]>::new();
        let mut is_obsolete = false;
        for (&at, hint) in self.iter_key(key).filter(|(at, _)| at.owner == owner) {
            match merge_effect(&hint.version, version, scheme, ClockScope::Write) {
                MergeEffect::Obsolete if self.is_log => is_obsolete = true,
                MergeEffect::Duplicate | MergeEffect::Obsolete => return Added::AlreadyThere,
                MergeEffect::Replaces => covered.push(at),
                MergeEffect::Concurrent => {}
            }
        }
        let replaced = if self.is_log { 0 } else { covered.len() as u32 };
        if replaced == 0 && self.max.is_some_and(|max| self.real_len >= max) {
            return Added::Dropped;
        }
        for &at in &covered {
            if self.is_log {
                self.remove_from_key_index(at);
            } else {
                self.remove(at);
            }
        }
        let at = HintKey { owner, key, seq: self.next_seq };
        self.next_seq += 1;
        let bytes = version.wire_bytes();
        self.real_len += self.weight(key);
        self.bytes += bytes * self.weight(key);
        self.by_age.insert(at.seq, at);
        self.by_owner.insert((owner, at.seq));
        let hint = Hint { version: version.clone(), created_at: now, bytes };
        if !is_obsolete {
            let of_key = self.by_key.entry(key).or_default();
            of_key.insert(of_key.partition_point(|(other, _)| *other < at), (at, hint.clone()));
        }
        self.hints.push(at, hint);
        Added::Stored { replaced }
    }

    /// The number of hints.
    pub fn len(&self) -> u64 {
        self.by_age.len() as u64
    }

    /// Whether the store has no hints.
    pub fn is_empty(&self) -> bool {
        self.by_age.is_empty()
    }

    /// The total size of the real hints that the stored ones stand for, in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// When the oldest hint was stored.
    pub fn oldest_at(&self) -> Option<SimTime> {
        Some(self.get(*self.by_age.values().next()?)?.created_at)
    }

    /// When the oldest hint for an owner was stored.
    pub fn oldest_of(&self, owner: NodeId) -> Option<SimTime> {
        let (_, seq) = self.by_owner.range((owner, 0)..=(owner, u64::MAX)).next()?;
        Some(self.get(self.by_age[seq])?.created_at)
    }

    /// The sequence number that the next stored hint will get.
    pub(crate) fn next_seq(&self) -> u64 {
        self.next_seq
    }

    /// The nodes for which hints are waiting, sorted by id.
    pub fn owners(&self) -> Vec<NodeId> {
        let mut owners = Vec::new();
        let mut from = NodeId(0);
        // Skips from owner to owner instead of iterating over their hints.
        while let Some((at, _)) = self.hints.iter_from(first_of(from)).next() {
            owners.push(at.owner);
            from = NodeId(at.owner.0 + 1);
        }
        owners
    }

    /// Whether there is a hint for a key, of any owner.
    pub fn has_key(&self, key: KeyId) -> bool {
        self.by_key.get(&key).is_some()
    }

    /// The hinted versions of a key, sorted by owner and then by arrival. Superseded hints are left out.
    pub fn of_key(&self, key: KeyId) -> impl Iterator<Item = &Version> + '_ {
        self.iter_key(key).map(|(_, hint)| &hint.version)
    }

    /// The hinted versions of a key for one owner. Superseded hints are left out.
    pub(crate) fn siblings(&self, owner: NodeId, key: KeyId) -> Siblings {
        let for_owner = self.iter_key(key).filter(|(at, _)| at.owner == owner);
        Siblings::from_unsorted(for_owner.map(|(_, hint)| hint.version.clone()).collect())
    }

    /// The hints for a key, sorted by owner and then by arrival. Superseded hints are left out.
    pub fn iter_key(&self, key: KeyId) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.by_key.get(&key).map_or(&[][..], |of_key| of_key).iter().map(|(at, hint)| (at, hint))
    }

    /// The hints in order of owner, key and arrival.
    pub fn iter(&self) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.hints.iter_from(first_of(NodeId(0)))
    }

    /// An owner's hints in order of key and arrival.
    pub fn of_owner(&self, owner: NodeId) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.hints.iter_from(first_of(owner)).take_while(move |(at, _)| at.owner == owner)
    }

    /// The next batch to hand off to `owner`: up to `max` hints that satisfy `is_due`, in key order, following the hint
    /// `after`. The hints stay stored until [`Hints::remove`], because delivering a write twice is harmless and losing
    /// it is not.
    pub fn batch(
        &self,
        owner: NodeId,
        after: Option<HintKey>,
        max: u32,
        is_due: impl Fn(&HintKey) -> bool,
    ) -> Vec<(HintKey, Version)> {
        let first = after.map_or(first_of(owner), |after| HintKey { seq: after.seq + 1, ..after });
        let next = self.hints.iter_from(first).take_while(|(at, _)| at.owner == owner);
        next.filter(|(at, _)| is_due(at)).take(max as usize).map(|(at, hint)| (*at, hint.version.clone())).collect()
    }

    /// Returns the hint that `at` identifies, if it is still stored.
    pub fn get(&self, at: HintKey) -> Option<&Hint> {
        self.hints.get(at)
    }

    /// Deletes a hint, as after its owner's acknowledgement. Returns `false` if the hint was already replaced or has
    /// expired.
    pub fn remove(&mut self, at: HintKey) -> bool {
        let Some(hint) = self.hints.remove(at) else { return false };
        self.by_age.remove(&at.seq);
        self.by_owner.remove(&(at.owner, at.seq));
        self.remove_from_key_index(at);
        self.real_len -= self.weight(at.key);
        self.bytes -= hint.bytes * self.weight(at.key);
        true
    }

    fn remove_from_key_index(&mut self, at: HintKey) {
        let Some(of_key) = self.by_key.get_mut(&at.key) else { return };
        of_key.retain(|(other, _)| *other != at);
        if of_key.is_empty() {
            self.by_key.remove(&at.key);
        }
    }

    /// Deletes the hints that are older than `ttl` and returns them, oldest first.
    pub fn expire(&mut self, now: SimTime, ttl: Span) -> Vec<(HintKey, Version)> {
        let mut expired = Vec::new();
        while let Some(&at) = self.by_age.values().next() {
            let hint = self.hints.get(at).expect("it is in the index");
            if now.since(hint.created_at) <= ttl && (expired.is_empty() || !mutant::is(Mutant::HINTS_EXPIRE_TOGETHER)) {
                break;
            }
            expired.push((at, hint.version.clone()));
            self.remove(at);
        }
        expired
    }

    /// Deletes all hints, as when the disk is wiped. The sequence numbers continue.
    pub fn clear(&mut self) {
        let weights = std::mem::take(&mut self.weights);
        *self = Hints { weights, max: self.max, is_log: self.is_log, next_seq: self.next_seq, ..Hints::default() };
    }
}

/// A bound below all hints for an owner.
fn first_of(owner: NodeId) -> HintKey {
    HintKey { owner, key: KeyId(0), seq: 0 }
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;

    use super::*;
    use crate::kernel::ids::ActorId;
    use crate::version::{Value, Write, WriteId, coordinate};

    const DOTTED: Scheme = Scheme::Dotted;
    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    fn write(actor: u32, context: &[Version], number: u64) -> Version {
        let (actor, now_ms, stamp) = (ActorId(actor), 0, number);
        let (value, size, write) = (Value::Blob(number), 100, WriteId(number));
        coordinate(DOTTED, &[], context, Write { actor, now_ms, stamp, value, size, write, issued: 0 })
    }

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn a_hint_stays_until_its_owner_has_acknowledged_it() {
        let mut hints = Hints::new(None);
        let version = write(1, &[], 1);
        assert_eq!(hints.add(A, KeyId(5), &version, DOTTED, at(1)), Added::Stored { replaced: 0 });
        assert_eq!(hints.add(A, KeyId(5), &version, DOTTED, at(2)), Added::AlreadyThere);
        assert_eq!((hints.owners(), hints.bytes(), hints.oldest_at()), (vec![A], version.wire_bytes(), Some(at(1))));
        let batch = hints.batch(A, None, 10, |_| true);
        assert_eq!((batch.len(), hints.len()), (1, 1), "handing over does not delete");
        assert!(hints.remove(batch[0].0));
        assert!(!hints.remove(batch[0].0));
        assert_eq!((hints.is_empty(), hints.bytes(), hints.oldest_at()), (true, 0, None));
    }

    #[test]
    fn a_newer_version_replaces_the_hint_that_it_covers_and_a_sibling_joins() {
        let mut hints = Hints::new(Some(2));
        let v1 = write(1, &[], 1);
        let v2 = write(2, from_ref(&v1), 2);
        let v3 = write(3, from_ref(&v1), 3);
        hints.add(A, KeyId(5), &v1, DOTTED, at(1));
        let old = hints.batch(A, None, 1, |_| true)[0].0;
        assert_eq!(hints.add(A, KeyId(5), &v2, DOTTED, at(2)), Added::Stored { replaced: 1 });
        assert!(!hints.remove(old), "a late acknowledgement of the old hint does not delete the new one");
        assert_eq!(hints.add(A, KeyId(5), &v1, DOTTED, at(3)), Added::AlreadyThere);
        assert_eq!(hints.add(A, KeyId(5), &v3, DOTTED, at(3)), Added::Stored { replaced: 0 });
        assert_eq!(hints.oldest_at(), Some(at(2)));
        // The store is now full, so it accepts only a hint that replaces another hint.
        assert_eq!(hints.add(B, KeyId(5), &v1, DOTTED, at(4)), Added::Dropped);
        let v4 = write(4, &[v2, v3], 4);
        assert_eq!(hints.add(A, KeyId(5), &v4, DOTTED, at(4)), Added::Stored { replaced: 2 });
        assert_eq!((hints.len(), hints.bytes()), (1, v4.wire_bytes()));
    }

    #[test]
    fn batches_go_through_one_owner_in_key_order() {
        let mut hints = Hints::new(None);
        for key in [9, 3, 7, 1] {
            hints.add(B, KeyId(key), &write(1, &[], u64::from(key)), DOTTED, at(1));
        }
        hints.add(NodeId(7), KeyId(2), &write(1, &[], 2), DOTTED, at(1));
        assert_eq!(hints.owners(), [B, NodeId(7)]);
        assert!(hints.of_owner(B).any(|(at, _)| at.key == KeyId(9)) && hints.of_owner(A).next().is_none());
        let keys = |batch: &[(HintKey, Version)]| batch.iter().map(|(at, _)| at.key.0).collect::<Vec<_>>();
        let first = hints.batch(B, None, 3, |_| true);
        assert_eq!(keys(&first), [1, 3, 7]);
        assert_eq!(keys(&hints.batch(B, Some(first[2].0), 3, |_| true)), [9]);
        assert_eq!(keys(&hints.batch(B, Some(first[0].0), 2, |at| at.key != KeyId(3))), [7, 9]);
        assert_eq!(keys(&hints.batch(A, None, 3, |_| true)), [0; 0]);
    }

    #[test]
    fn old_hints_expire_in_order_of_age() {
        let mut hints = Hints::new(None);
        for (key, second) in [(3, 1), (1, 2), (2, 3)] {
            hints.add(A, KeyId(key), &write(1, &[], u64::from(key)), DOTTED, at(second));
        }
        assert!(hints.expire(at(4), Span::from_secs(3)).is_empty(), "a hint lives as long as its limit says");
        let expired = hints.expire(at(6), Span::from_secs(3));
        assert_eq!(expired.iter().map(|(at, _)| at.key.0).collect::<Vec<_>>(), [3, 1]);
        assert_eq!((hints.len(), hints.oldest_at()), (1, Some(at(3))));
        hints.clear();
        assert!(hints.is_empty() && hints.owners().is_empty());
    }
}
