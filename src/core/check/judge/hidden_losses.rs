//! Losses that the final state does not show, because a later write stands for what was lost.
//!
//! A shadowed write is dead on arrival. A masked one was held for a while, and was gone when the next write began.

use std::collections::BTreeMap;

use super::Judge;
use super::ground_truth::{EarlyLoss, covers};
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::session_map::SessionMap;
use crate::measure::metrics::LossCause;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};

/// Under last write wins: what each write must beat.
#[derive(Default)]
pub(super) struct CompetingWrites {
    /// The version with the greatest timestamp that was acknowledged, or stored although its write has failed.
    of_keys: KeyMap<Version>,
    /// That of its key when each write in progress began.
    of_writes: SessionMap<OpId, Version>,
}

impl CompetingWrites {
    /// A version of a failed write is stored.
    pub fn record_failed_write(&mut self, key: KeyId, version: &Version) {
        if self.of_keys.get(key).is_none_or(|greatest| covers(version, greatest, Scheme::LastWriteWins)) {
            self.of_keys.set(key, version.clone());
        }
    }
}

impl Judge<'_> {
    /// Notes the rival of a write that begins.
    pub(super) fn record_competing_write(&mut self, op: OpId, key: KeyId) {
        if let Some(rival) = self.rivals.of_keys.get(key) {
            self.rivals.of_writes.insert(op.session(), op, rival.clone());
        }
    }

    /// A write has ended under last write wins, with this version if it was acknowledged.
    pub(super) fn check_shadowed(&mut self, op: OpId, key: KeyId, place: (u64, GroupId), acked: Option<&Version>) {
        let rival = self.rivals.of_writes.remove(op.session(), op);
        let Some(version) = acked else {
            let stored = self.replicas.all_versions(key, |_| true).filter(|held| operation_of(held.write()) == op);
            return stored.for_each(|version| self.rivals.record_failed_write(key, version));
        };
        let greatest = self.rivals.of_keys.get_or_insert_with(key, || version.clone());
        if covers(version, greatest, Scheme::LastWriteWins) {
            *greatest = version.clone();
        } else if let Some(rival) = rival.filter(|rival| !covers(version, rival, Scheme::LastWriteWins)) {
            self.is_shadowed_by(&rival, (op, key), place, version);
        }
    }

    #[cold]
    fn is_shadowed_by(&mut self, rival: &Version, (op, key): (OpId, KeyId), place: (u64, GroupId), version: &Version) {
        let winners = || self.replicas.all_versions(key, |_| true).filter(|held| covers(held, rival, self.scheme));
        // The rival may be lost or purged, and another try of the same write may have a timestamp that beats it.
        if winners().next().is_none() || winners().any(|held| operation_of(held.write()) == op) {
            return;
        }
        if version.is_tombstone() && self.is_deleted(key) {
            return self.truth.key_mut(key).record_early_loss(version, EarlyLoss::Redundant);
        }
        let how = if self.numbers.record_shadowed(place) { EarlyLoss::Shadowed } else { EarlyLoss::ShadowedUnmeasured };
        self.truth.key_mut(key).record_early_loss(version, how);
        let name = self.key_name(key);
        let session = self.session_name(op.session());
        let other = self.session_name(operation_of(rival.write()).session());
        self.violated(Property::NoLostAcknowledgedWrites, &[name, self.write_name(op)], || {
            format!("{session} wrote {name} with a lower timestamp than {other} had before, so its write has no effect")
        });
    }

    /// A write begins after something has befallen earlier ones. It may come to stand for those that no node holds now.
    #[cold]
    pub(super) fn detect_early_losses(&mut self, key: KeyId) {
        let Some(truth) = self.truth.key(key) else { return };
        let there = truth.covered_puts(self.usable_copies(key), self.tombstones_go, &self.memo);
        // Without timestamps, a delete whose tombstone is gone has left nothing, and rightly so.
        let deleted_are_gone = self.tombstones_go && self.scheme != Scheme::LastWriteWins;
        let is_deleted = self.is_deleted(key);
        self.truth.key_mut(key).record_missing_writes(&there, deleted_are_gone, is_deleted, &self.memo);
    }

    /// Whether a key has a tombstone, unless that may have expired, and no value that outlasts it.
    pub(super) fn is_deleted(&self, key: KeyId) -> bool {
        let held = |wanted: bool| {
            self.replicas.all_versions(key, |_| true).filter(move |version| version.is_tombstone() == wanted)
        };
        (self.tombstones_go || held(true).next().is_some())
            && held(false).all(|value| held(true).any(|tombstone| covers(tombstone, value, self.scheme)))
    }

    /// Takes the number of masked writes of each key and cause, with the first of them.
    pub(super) fn report_masked(&mut self, masked: BTreeMap<(KeyId, LossCause), (u32, OpId)>) {
        for ((key, cause), (count, op)) in masked {
            self.numbers.masked_writes += u64::from(count);
            let key = self.key_name(key);
            let session = self.session_name(op.session());
            self.found.add_at(Property::NoLostAcknowledgedWrites, None, &[key, self.write_name(op)], || {
                format!(
                    "a write of {key}, acknowledged to {session}, was lost until a later one replaced it (cause: {})",
                    cause.word()
                )
            });
        }
    }
}
