//! Finds acknowledged writes that only non-owners hold, and that no mechanism will deliver to an owner.

use super::Checker;
use super::ground_truth::{ContentKind, EarlyLoss, KeyGroundTruth, WriteRecord, covers};
use crate::check::delivery::DeliveryForecast;
use crate::cluster::observation::FinalState;
use crate::kernel::ids::KeyId;
use crate::protocol::config::HintRetention;
use crate::version::Version;

impl Checker<'_> {
    /// Returns the key's stranded writes, excluding those that no node stores, which are lost for another cause.
    #[inline(never)]
    pub(super) fn stranded_writes<'t>(
        &self,
        key: KeyId,
        truth: &'t KeyGroundTruth,
        ending: &FinalState<'_>,
    ) -> Vec<&'t WriteRecord> {
        let Some(forecast) = DeliveryForecast::new(&self.config.node, ending) else { return Vec::new() };
        if self.owners_hold_all_copies(key, forecast) {
            return Vec::new();
        }
        let mut delivered: Vec<&Version> = forecast.in_flight_versions(key).collect();
        for (holder, versions) in self.replicas.holders(key) {
            if !self.is_banned(holder) && forecast.will_deliver_copy(holder, key) {
                delivered.extend(versions);
            }
        }
        let mut delivered_hints = Vec::new();
        for (holder, pending) in self.replicas.hints(key) {
            for (hint_key, hint) in ending.nodes.node(holder).hints().iter_key(key) {
                if !self.is_banned(holder) && forecast.will_deliver_hint(holder, hint_key.owner, key) {
                    delivered.push(&hint.version);
                    delivered_hints.push((&hint.version, pending));
                }
            }
        }

        let mut readable = truth.covered_puts(delivered.iter().copied(), self.deletes_are_forgotten, &self.memo);
        if truth.acked_writes_not_in(&readable.seen).all(|write| readable.contains(write.put)) {
            return Vec::new();
        }
        // `iter_key` omits superseded hints, but they are sent too. A hot key has thousands, so they are added last.
        if self.config.node.hints.is_some_and(|hints| hints.keeps != HintRetention::Newest) {
            for (newest, pending) in delivered_hints {
                delivered.extend(pending.iter().filter(|older| covers(newest, older, self.scheme)));
            }
            readable = truth.covered_puts(delivered.iter().copied(), self.deletes_are_forgotten, &self.memo);
        }
        let stored_anywhere = truth.covered_puts(self.usable_copies(key), self.deletes_are_forgotten, &self.memo);
        let mut stranded = Vec::new();
        for write in truth.acked_writes_not_in(&readable.seen) {
            if stored_anywhere.contains(write.put)
                && !readable.contains(write.put)
                && self.is_loss_observable(write, truth, &delivered)
            {
                stranded.push(write);
            }
        }
        stranded
    }

    /// Fast path for the common case after a join: former owners store nothing that an owner lacks.
    fn owners_hold_all_copies(&self, key: KeyId, forecast: DeliveryForecast<'_>) -> bool {
        let Some(&owner) = self.replicas.owners(key).first() else { return false };
        let stored = self.replicas.versions_at(key, owner);
        let owner_has = |version: &Version| version.is_initial() || stored.iter().any(|copy| copy.same(version));
        self.replicas.all_versions(key, |_| true).all(owner_has)
            && !self.is_banned(owner)
            && forecast.will_deliver_copy(owner, key)
    }

    /// Returns whether readers could notice that `write` is missing from `delivered`.
    fn is_loss_observable(&self, write: &WriteRecord, truth: &KeyGroundTruth, delivered: &[&Version]) -> bool {
        if write.content != ContentKind::Tombstone {
            // A deleted value leaves no successor once its tombstone has been purged.
            return !(self.deletes_are_forgotten && truth.is_deleted(write.put));
        }
        // The delete took effect and was purged. A leftover copy on a stand-in does not turn that into a loss.
        if self.deletes_are_forgotten && truth.was_purged(write.put) {
            return false;
        }
        // A delete is missed only if a value survives.
        let (tombstones, values): (Vec<&Version>, Vec<&Version>) =
            delivered.iter().partition(|version| version.is_tombstone());
        let survives = |value: &&Version| !tombstones.iter().any(|tombstone| covers(tombstone, value, self.scheme));
        write.early_loss != Some(EarlyLoss::Redundant) && values.iter().any(survives)
    }
}
