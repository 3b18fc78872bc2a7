//! Tracks when every owner can serve an acknowledged write.
//!
//! The parent module tracks when the write is durable. The two times differ only if nodes hold unflushed data, so
//! writes are checked separately only in that case.

use std::collections::BTreeSet;

use super::{VulnerableWrite, WriteChain};
use crate::check::checker::Checker;
use crate::check::checker::ground_truth::{AckedDelete, KeyGroundTruth, any_covers, covers};
use crate::check::checker::replica_state::DiskView;
use crate::check::delivery::DeliveryForecast;
use crate::cluster::observation::FinalState;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::SimTime;
use crate::measure::checker_metrics::MIN_SETTLE;
use crate::version::Version;

/// Treats everything that a node holds as present, flushed or not.
const IN_MEMORY: DiskView<'static> = DiskView(None);

impl WriteChain {
    fn get(&self, index: u32) -> Option<&VulnerableWrite> {
        match index {
            0 => Some(&self.first),
            _ => self.rest.get(index as usize - 1),
        }
    }
}

impl Checker<'_> {
    /// Checks the most recently tracked write, which may lack only a flush.
    pub(super) fn update_sync_for_new_write(&mut self, key: KeyId) {
        let sequence = self.vulnerable.next_sequence - 1;
        self.sync_chains(key, |next, _| next.sequence == sequence);
    }

    /// Checks the writes that may have waited for `node` to receive `version`.
    #[inline(never)]
    pub(in crate::check::checker) fn update_sync_after_apply(&mut self, key: KeyId, node: NodeId, version: &Version) {
        let scheme = self.scheme;
        self.sync_chains(key, |next, waits_for| {
            waits_for.is_none_or(|owner| owner == node) && covers(version, &next.version, scheme)
        });
    }

    /// Checks all writes of a key whose owners have changed.
    pub(in crate::check::checker) fn update_sync_after_move(&mut self, key: KeyId) {
        self.sync_chains(key, |_, _| true);
    }

    /// Advances the chains for which `is_affected` holds, given their first unsynced write and the owner it awaits.
    fn sync_chains(&mut self, key: KeyId, is_affected: impl Fn(&VulnerableWrite, Option<NodeId>) -> bool) {
        let key_replicas = self.replicas.key_mut(key);
        let mut chains = std::mem::take(&mut key_replicas.vulnerable_chains);
        for chain in &mut chains {
            let Some(mut write) = chain.get(chain.synced) else { continue };
            if !is_affected(write, chain.sync_waits_for) {
                continue;
            }
            chain.sync_waits_for = loop {
                if let Some(owner) = key_replicas.find_owner_missing(key, &write.version, self.scheme, IN_MEMORY) {
                    break Some(owner);
                }
                self.vulnerable.unsynced.complete(write, self.now, &mut self.metrics.sync_recoveries);
                chain.synced += 1;
                let Some(next) = chain.get(chain.synced) else { break None };
                write = next;
            };
        }
        key_replicas.vulnerable_chains = chains;
    }

    /// Marks writes as unsynced again if an owner has lost them before its flush.
    pub(super) fn recheck_synced(&mut self, key: KeyId) {
        let key_replicas = self.replicas.key_mut(key);
        let mut chains = std::mem::take(&mut key_replicas.vulnerable_chains);
        for chain in &mut chains {
            while chain.synced > 0 {
                let write = chain.get(chain.synced - 1).expect("synced writes are part of the chain");
                let Some(owner) = key_replicas.find_owner_missing(key, &write.version, self.scheme, IN_MEMORY) else {
                    break;
                };
                self.vulnerable.unsynced.count += 1;
                for fault in self.vulnerable.unsynced.faults_waiting_for(write) {
                    fault.remaining += 1;
                }
                chain.synced -= 1;
                chain.sync_waits_for = Some(owner);
            }
        }
        key_replicas.vulnerable_chains = chains;
    }

    /// Counts keys for which an owner lacks an acknowledged write, and decides whether background repair can finish the
    /// post-fault sync.
    pub(in crate::check::checker) fn count_lagging_keys(&mut self, ending: &FinalState<'_>) {
        if self.metrics.sync_recoveries.is_empty() {
            return;
        }
        let missed_deletes = self.count_missed_deletes();
        if self.vulnerable.unsynced.count == 0 {
            return;
        }
        let awaited_limit = self.vulnerable.unsynced.recovering.back().map_or(0, |fault| fault.sequence_limit);
        let has_anti_entropy = self.config.node.anti_entropy.is_some_and(|repair| repair.every.is_some())
            || ending.nodes.iter().any(|node| node.exchanges_open() > 0);

        let mut lacks_source = false;
        for (key, key_replicas) in self.replicas.keys.iter() {
            let mut is_behind = false;
            for chain in &key_replicas.vulnerable_chains {
                let Some(oldest) = chain.get(chain.synced) else { continue };
                is_behind = is_behind || oldest.sequence < awaited_limit || !self.may_be_in_flight(key, oldest);

                // The newest awaited write covers the earlier ones of its chain.
                let unsynced = chain.iter().skip(chain.synced as usize);
                let Some(write) = unsynced.take_while(|write| write.sequence < awaited_limit).last() else { continue };
                let can_be_copied = has_anti_entropy && key_replicas.count_copies(&write.version, self.scheme) > 0;
                lacks_source = lacks_source || !can_be_copied && !self.will_be_handed_off(key, &write.version, ending);
            }
            if is_behind && !missed_deletes.contains(&key) {
                self.metrics.keys_behind += self.config.keys.weight(key);
            }
        }
        self.metrics.is_sync_stalled |= lacks_source && !self.may_writes_still_arrive();
    }

    /// Counts and returns the keys for which an owner has missed a delete that left no tombstone. No chain waits for
    /// such a delete, because there is nothing left to copy.
    fn count_missed_deletes(&mut self) -> BTreeSet<KeyId> {
        let mut keys = BTreeSet::new();
        for (key, truth) in self.truth.touched_keys().filter(|_| self.deletes_are_forgotten) {
            let Some(acked_at) = self.first_missed_delete(key, truth) else { continue };
            if let Some(sync) = self.metrics.sync_recoveries.iter_mut().find(|sync| sync.from >= acked_at) {
                sync.took = None;
                self.metrics.is_sync_stalled = true;
            }
            self.metrics.keys_behind += self.config.keys.weight(key);
            keys.insert(key);
        }
        keys
    }

    /// Returns when the first delete was acknowledged whose tombstone is gone while an owner stores a value it replaced.
    fn first_missed_delete(&self, key: KeyId, truth: &KeyGroundTruth) -> Option<SimTime> {
        let is_missed = |delete: &&AckedDelete| {
            let mut owned = self.replicas.owners(key).iter().flat_map(|owner| self.replicas.versions_at(key, *owner));
            let is_replaced =
                |version: &Version| truth.find(version).is_some_and(|old| delete.past.contains(old.event));
            self.now.since(delete.acked_at) >= MIN_SETTLE
                && !truth.is_hidden(delete.put)
                && owned.any(|version| !version.is_tombstone() && is_replaced(version))
                && !self.replicas.all_versions(key, |_| true).any(|version| truth.includes(version, delete.put))
        };
        truth.deletes().iter().filter(is_missed).map(|delete| delete.acked_at).min()
    }

    fn may_be_in_flight(&self, key: KeyId, write: &VulnerableWrite) -> bool {
        !write.was_durable && self.now.since(write.since) < MIN_SETTLE && !self.has_covering_hint(key, &write.version)
    }

    /// Returns whether a hint or a former owner's copy will deliver `version` to an owner.
    fn will_be_handed_off(&self, key: KeyId, version: &Version, ending: &FinalState<'_>) -> bool {
        let Some(forecast) = DeliveryForecast::new(&self.config.node, ending) else { return false };
        for (holder, _) in self.replicas.hints(key) {
            for (hint_key, hint) in ending.nodes.node(holder).hints().iter_key(key) {
                if covers(&hint.version, version, self.scheme)
                    && forecast.will_deliver_hint(holder, hint_key.owner, key)
                {
                    return true;
                }
            }
        }
        let mut others = self.replicas.holders(key).filter(|(holder, _)| !self.replicas.owners(key).contains(holder));
        others
            .any(|(holder, stored)| any_covers(stored, version, self.scheme) && forecast.will_deliver_copy(holder, key))
    }

    fn has_covering_hint(&self, key: KeyId, version: &Version) -> bool {
        self.replicas.hints(key).any(|(_, hints)| any_covers(hints, version, self.scheme))
    }

    /// Returns whether a write delayed by a fault may still be in flight, or become a hint on timeout.
    fn may_writes_still_arrive(&self) -> bool {
        let healed_at = self.fault_state.last_heal.max(self.fault_state.stalled_until).unwrap_or(self.now);
        let delay = MIN_SETTLE + self.config.longest_hint_delay();
        self.fault_state.has_active_faults()
            || self.metrics.has_backlog
            || self.now.0.saturating_sub(healed_at.0) < delay.0
    }
}
