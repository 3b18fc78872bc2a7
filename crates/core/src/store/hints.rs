//! The hints that a stand-in keeps on disk for unreachable owners (Dynamo §4.6).
//!
//! Hints are stored separately from the node's own versions and are scanned by owner. `node::handoff` schedules their
//! delivery.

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
    by_key: Map<KeyId, SmallVec<(HintKey, Hint), 1>>,
    next_seq: u64,
    bytes: u64,
    max: Option<u64>,
    /// Whether the store acts as a log, which keeps a hint even after a newer hint supersedes it.
    is_log: bool,
    /// Per-key sampling weights (real hints per stored hint). `weighted_len` is their sum over the store.
    weights: KeyWeights,
    weighted_len: u64,
}

impl Hints {
    /// Creates an empty store for at most `max` hints, or an unbounded store if `max` is `None`.
    pub fn new(max: Option<u64>) -> Hints {
        Hints { max, ..Hints::default() }
    }

    /// Sets whether the store acts as a log, which keeps a hint even after a newer hint supersedes it.
    pub(crate) fn with_log_mode(self, is_log: bool) -> Hints {
        Hints { is_log, ..self }
    }

    /// Sets the sampling weights of an empty store. A log has one hint per write and uses only the default weight;
    /// other stores have one per key.
    pub(crate) fn set_weights(&mut self, keys: &KeyWeights) {
        self.weights = if self.is_log {
            KeyWeights { strata: Vec::new(), default_weight: keys.default_weight }
        } else {
            keys.clone()
        };
    }

    /// Returns the number of real hints that one stored hint for `key` represents.
    pub(crate) fn weight(&self, key: KeyId) -> u64 {
        self.weights.weight(key)
    }

    /// Returns the number of real hints that the stored hints represent.
    pub(crate) fn weighted_len(&self) -> u64 {
        self.weighted_len
    }

    /// Stores `version` as a hint for the replica `owner`. Unless the store acts as a log, the owner's hints that the
    /// version supersedes are deleted.
    pub fn add(&mut self, owner: NodeId, key: KeyId, version: &Version, scheme: Scheme, now: SimTime) -> Added {
        let mut superseded = SmallVec::<HintKey, 2>::new();
        let mut is_obsolete = false;
        for (&hint_key, hint) in self.iter_key(key).filter(|(hint_key, _)| hint_key.owner == owner) {
            match merge_effect(&hint.version, version, scheme, ClockScope::Write) {
                MergeEffect::Obsolete if self.is_log => is_obsolete = true,
                MergeEffect::Duplicate | MergeEffect::Obsolete => return Added::AlreadyThere,
                MergeEffect::Replaces => superseded.push(hint_key),
                MergeEffect::Concurrent => {}
            }
        }
        let replaced = if self.is_log { 0 } else { superseded.len() as u32 };
        if replaced == 0 && self.max.is_some_and(|max| self.weighted_len >= max) {
            return Added::Dropped;
        }
        for &hint_key in &superseded {
            if self.is_log {
                self.remove_from_key_index(hint_key);
            } else {
                self.remove(hint_key);
            }
        }
        let hint_key = HintKey { owner, key, seq: self.next_seq };
        self.next_seq += 1;
        let bytes = version.wire_bytes();
        self.weighted_len += self.weight(key);
        self.bytes += bytes * self.weight(key);
        self.by_age.insert(hint_key.seq, hint_key);
        self.by_owner.insert((owner, hint_key.seq));
        let hint = Hint { version: version.clone(), created_at: now, bytes };
        if !is_obsolete {
            let key_hints = self.by_key.entry(key).or_default();
            key_hints.insert(key_hints.partition_point(|(other, _)| *other < hint_key), (hint_key, hint.clone()));
        }
        self.hints.push(hint_key, hint);
        Added::Stored { replaced }
    }

    /// Returns the number of hints.
    pub fn len(&self) -> u64 {
        self.by_age.len() as u64
    }

    /// Returns whether the store has no hints.
    pub fn is_empty(&self) -> bool {
        self.by_age.is_empty()
    }

    /// Returns the total size in bytes of the real hints that the stored hints represent.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the creation time of the oldest hint.
    pub fn oldest_at(&self) -> Option<SimTime> {
        Some(self.get(*self.by_age.values().next()?)?.created_at)
    }

    /// Returns the creation time of the oldest hint for `owner`.
    pub fn oldest_of(&self, owner: NodeId) -> Option<SimTime> {
        let (_, seq) = self.by_owner.range((owner, 0)..=(owner, u64::MAX)).next()?;
        Some(self.get(self.by_age[seq])?.created_at)
    }

    /// Returns the sequence number that the next stored hint will get.
    pub(crate) fn next_seq(&self) -> u64 {
        self.next_seq
    }

    /// Returns the nodes for which hints are waiting, sorted by id.
    pub fn owners(&self) -> Vec<NodeId> {
        let mut owners = Vec::new();
        let mut from = NodeId(0);
        // Skips from owner to owner instead of iterating over their hints.
        while let Some((hint_key, _)) = self.hints.iter_from(lower_bound(from)).next() {
            owners.push(hint_key.owner);
            from = NodeId(hint_key.owner.0 + 1);
        }
        owners
    }

    /// Returns whether the store has a hint for `key`, for any owner.
    pub fn has_key(&self, key: KeyId) -> bool {
        self.by_key.get(&key).is_some()
    }

    /// Returns the hinted versions of a key, sorted by owner and then by arrival. Superseded hints are left out.
    pub fn of_key(&self, key: KeyId) -> impl Iterator<Item = &Version> + '_ {
        self.iter_key(key).map(|(_, hint)| &hint.version)
    }

    /// Returns each owner's hints for a key in order of arrival. They are concurrent, since superseded hints are left out.
    pub(crate) fn by_owner_of_key(&self, key: KeyId) -> impl Iterator<Item = &[(HintKey, Hint)]> {
        self.by_key.get(&key).map_or(&[][..], |key_hints| key_hints).chunk_by(|a, b| a.0.owner == b.0.owner)
    }

    /// Returns the hinted versions of a key for one owner. Superseded hints are left out.
    pub(crate) fn siblings(&self, owner: NodeId, key: KeyId) -> Siblings {
        let for_owner = self.iter_key(key).filter(|(hint_key, _)| hint_key.owner == owner);
        Siblings::from_unsorted(for_owner.map(|(_, hint)| hint.version.clone()).collect())
    }

    /// Returns the hints for a key, sorted by owner and then by arrival. Superseded hints are left out.
    pub fn iter_key(&self, key: KeyId) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.by_key.get(&key).map_or(&[][..], |key_hints| key_hints).iter().map(|(hint_key, hint)| (hint_key, hint))
    }

    /// Returns the hints in order of owner, key and arrival.
    pub fn iter(&self) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.hints.iter_from(lower_bound(NodeId(0)))
    }

    /// Returns an owner's hints in order of key and arrival.
    pub fn of_owner(&self, owner: NodeId) -> impl Iterator<Item = (&HintKey, &Hint)> + '_ {
        self.hints.iter_from(lower_bound(owner)).take_while(move |(hint_key, _)| hint_key.owner == owner)
    }

    /// Returns the next batch to hand off to `owner`: up to `max` hints that satisfy `is_due`, in key order, following
    /// the hint `after`. The hints stay stored until [`Hints::remove`], because delivering a write twice is harmless
    /// and losing it is not.
    pub fn batch(
        &self,
        owner: NodeId,
        after: Option<HintKey>,
        max: u32,
        is_due: impl Fn(&HintKey) -> bool,
    ) -> Vec<(HintKey, Version)> {
        let first = after.map_or(lower_bound(owner), |after| HintKey { seq: after.seq + 1, ..after });
        let next = self.hints.iter_from(first).take_while(|(hint_key, _)| hint_key.owner == owner);
        next.filter(|(hint_key, _)| is_due(hint_key))
            .take(max as usize)
            .map(|(hint_key, hint)| (*hint_key, hint.version.clone()))
            .collect()
    }

    /// Returns the hint that `hint_key` identifies, if it is still stored.
    pub fn get(&self, hint_key: HintKey) -> Option<&Hint> {
        self.hints.get(hint_key)
    }

    /// Deletes a hint, as after its owner's acknowledgement. Returns `false` if the hint was already replaced or has
    /// expired.
    pub fn remove(&mut self, hint_key: HintKey) -> bool {
        let Some(hint) = self.hints.remove(hint_key) else { return false };
        self.by_age.remove(&hint_key.seq);
        self.by_owner.remove(&(hint_key.owner, hint_key.seq));
        self.remove_from_key_index(hint_key);
        self.weighted_len -= self.weight(hint_key.key);
        self.bytes -= hint.bytes * self.weight(hint_key.key);
        true
    }

    fn remove_from_key_index(&mut self, hint_key: HintKey) {
        let Some(key_hints) = self.by_key.get_mut(&hint_key.key) else { return };
        key_hints.retain(|(other, _)| *other != hint_key);
        if key_hints.is_empty() {
            self.by_key.remove(&hint_key.key);
        }
    }

    /// Deletes the hints that are older than `ttl` and returns them, oldest first.
    pub fn expire(&mut self, now: SimTime, ttl: Span) -> Vec<(HintKey, Version)> {
        let mut expired = Vec::new();
        while let Some(&hint_key) = self.by_age.values().next() {
            let hint = self.hints.get(hint_key).expect("indexed hint must exist");
            if now.since(hint.created_at) <= ttl && (expired.is_empty() || !mutant::is(Mutant::HINTS_EXPIRE_TOGETHER)) {
                break;
            }
            expired.push((hint_key, hint.version.clone()));
            self.remove(hint_key);
        }
        expired
    }

    /// Deletes all hints, as when the disk is wiped. The sequence numbers continue.
    pub fn clear(&mut self) {
        let weights = std::mem::take(&mut self.weights);
        *self = Hints { weights, max: self.max, is_log: self.is_log, next_seq: self.next_seq, ..Hints::default() };
    }
}

/// Returns a lower bound on the hint keys of `owner`.
fn lower_bound(owner: NodeId) -> HintKey {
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

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn hint_is_kept_until_acknowledged() {
        let mut hints = Hints::new(None);
        let version = write(1, &[], 1);
        assert_eq!(hints.add(A, KeyId(5), &version, DOTTED, at_secs(1)), Added::Stored { replaced: 0 });
        assert_eq!(hints.add(A, KeyId(5), &version, DOTTED, at_secs(2)), Added::AlreadyThere);
        assert_eq!(
            (hints.owners(), hints.bytes(), hints.oldest_at()),
            (vec![A], version.wire_bytes(), Some(at_secs(1)))
        );
        let batch = hints.batch(A, None, 10, |_| true);
        assert_eq!((batch.len(), hints.len()), (1, 1), "handing over does not delete");
        assert!(hints.remove(batch[0].0));
        assert!(!hints.remove(batch[0].0));
        assert_eq!((hints.is_empty(), hints.bytes(), hints.oldest_at()), (true, 0, None));
    }

    #[test]
    fn newer_version_replaces_hint_and_sibling_is_added() {
        let mut hints = Hints::new(Some(2));
        let v1 = write(1, &[], 1);
        let v2 = write(2, from_ref(&v1), 2);
        let v3 = write(3, from_ref(&v1), 3);
        hints.add(A, KeyId(5), &v1, DOTTED, at_secs(1));
        let old = hints.batch(A, None, 1, |_| true)[0].0;
        assert_eq!(hints.add(A, KeyId(5), &v2, DOTTED, at_secs(2)), Added::Stored { replaced: 1 });
        assert!(!hints.remove(old), "a late acknowledgement of the old hint does not delete the new one");
        assert_eq!(hints.add(A, KeyId(5), &v1, DOTTED, at_secs(3)), Added::AlreadyThere);
        assert_eq!(hints.add(A, KeyId(5), &v3, DOTTED, at_secs(3)), Added::Stored { replaced: 0 });
        assert_eq!(hints.oldest_at(), Some(at_secs(2)));
        // The store is now full, so it accepts only a hint that replaces another hint.
        assert_eq!(hints.add(B, KeyId(5), &v1, DOTTED, at_secs(4)), Added::Dropped);
        let v4 = write(4, &[v2, v3], 4);
        assert_eq!(hints.add(A, KeyId(5), &v4, DOTTED, at_secs(4)), Added::Stored { replaced: 2 });
        assert_eq!((hints.len(), hints.bytes()), (1, v4.wire_bytes()));
    }

    #[test]
    fn batches_cover_one_owner_in_key_order() {
        let mut hints = Hints::new(None);
        for key in [9, 3, 7, 1] {
            hints.add(B, KeyId(key), &write(1, &[], u64::from(key)), DOTTED, at_secs(1));
        }
        hints.add(NodeId(7), KeyId(2), &write(1, &[], 2), DOTTED, at_secs(1));
        assert_eq!(hints.owners(), [B, NodeId(7)]);
        assert!(hints.of_owner(B).any(|(hint_key, _)| hint_key.key == KeyId(9)) && hints.of_owner(A).next().is_none());
        let keys = |batch: &[(HintKey, Version)]| batch.iter().map(|(hint_key, _)| hint_key.key.0).collect::<Vec<_>>();
        let first = hints.batch(B, None, 3, |_| true);
        assert_eq!(keys(&first), [1, 3, 7]);
        assert_eq!(keys(&hints.batch(B, Some(first[2].0), 3, |_| true)), [9]);
        assert_eq!(keys(&hints.batch(B, Some(first[0].0), 2, |hint_key| hint_key.key != KeyId(3))), [7, 9]);
        assert_eq!(keys(&hints.batch(A, None, 3, |_| true)), [0; 0]);
    }

    #[test]
    fn old_hints_expire_in_order_of_age() {
        let mut hints = Hints::new(None);
        for (key, second) in [(3, 1), (1, 2), (2, 3)] {
            hints.add(A, KeyId(key), &write(1, &[], u64::from(key)), DOTTED, at_secs(second));
        }
        assert!(hints.expire(at_secs(4), Span::from_secs(3)).is_empty(), "a hint lives as long as its limit says");
        let expired = hints.expire(at_secs(6), Span::from_secs(3));
        assert_eq!(expired.iter().map(|(hint_key, _)| hint_key.key.0).collect::<Vec<_>>(), [3, 1]);
        assert_eq!((hints.len(), hints.oldest_at()), (1, Some(at_secs(3))));
        hints.clear();
        assert!(hints.is_empty() && hints.owners().is_empty());
    }
}
