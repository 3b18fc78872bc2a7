//! Handles replica changes: checks that replicas never regress, and measures divergence and the replica counts of
//! acknowledged writes.

use std::rc::Rc;

use super::Checker;
use super::fates::Fate;
use super::ground_truth::{WriteStatus, any_covers, covers, is_covered};
use super::past::EventIndex;
use super::replica_state::{DiskView, Holder, KeyReplicas};
use super::vulnerable::DurabilityChange;
use crate::check::properties::Property;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::cluster::observation::Observation;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::AppliedBy;
use crate::ring::Placement;
use crate::version::siblings::{difference_by_ptr, same_versions};
use crate::version::{Scheme, Siblings, Version};
use std::collections::BTreeSet;

/// The number of keys with divergent live replicas, over time.
#[derive(Default)]
pub(super) struct Divergence {
    pub divergent_keys: u64,
    since: SimTime,
    /// Time integral of `divergent_keys` up to `since`, in key-nanoseconds.
    integral: u128,
    /// The most divergent keys that still count as converged, and the key count this was computed for.
    tolerated: (u64, u32),
    is_beyond_tolerance: bool,
    /// When divergence last fell within the tolerance.
    converged_at: SimTime,
    /// The end of the first fault since which divergence has not been within the tolerance.
    pub fault_ended_at: Option<SimTime>,
    /// The longest time from the end of a fault until divergence was within the tolerance.
    longest_after_fault: Span,
    /// Time and integral at the opening and closing of the `all` window.
    measurement_window: [(SimTime, u128); 2],
}

impl Divergence {
    /// Returns the integral up to `now`, in key-nanoseconds.
    fn integral(&self, now: SimTime) -> u128 {
        self.integral + u128::from(self.divergent_keys) * u128::from(now.since(self.since).0)
    }

    /// Ends the time since a fault if divergence is within the tolerance. A node that restarts is compared only after
    /// its fault has ended, so that instant does not count.
    #[inline(always)]
    fn end_time_since_fault(&mut self, now: SimTime) {
        if let Some(ended_at) = self.fault_ended_at.take_if(|ended_at| *ended_at < now && !self.is_beyond_tolerance) {
            let elapsed = Span(self.converged_at.0.saturating_sub(ended_at.0));
            self.longest_after_fault = self.longest_after_fault.max(elapsed);
        }
    }

    pub(super) fn track_measurement_window(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::WindowOpens { window: 0, .. } => self.measurement_window = [(now, self.integral(now)); 2],
            Observation::WindowCloses { window: 0, .. } => self.measurement_window[1] = (now, self.integral(now)),
            _ => {}
        }
    }

    /// Returns the mean over the `all` window. An idle `settle` period would dilute a whole-run mean.
    pub(super) fn mean(&self) -> f64 {
        let [(from, before), (to, after)] = self.measurement_window;
        (after - before) as f64 / to.since(from).0.max(1) as f64
    }
}

#[inline(always)]
fn any_differ<'v>(mut replicas: impl Iterator<Item = &'v [Version]>) -> bool {
    replicas.next().is_some_and(|first| replicas.any(|other| !same_versions(first, other)))
}

/// Returns whether any of the siblings covers `version`.
#[inline(always)]
fn siblings_cover(stored: &[Version], version: &Version, scheme: Scheme) -> bool {
    if let [only] = stored {
        return covers(only, version, scheme);
    }
    // Siblings are sorted by dot and usually include the exact version.
    let index = stored.partition_point(|sibling| sibling.dot() < version.dot());
    stored.get(index).is_some_and(|sibling| sibling.same(version)) || any_covers(stored, version, scheme)
}

impl KeyReplicas {
    /// Counts the owners that store a version covering `version`.
    #[inline(always)]
    pub(super) fn count_copies(&self, version: &Version, scheme: Scheme) -> u64 {
        self.owners().filter(|owner| siblings_cover(&owner.siblings, version, scheme)).count() as u64
    }

    /// Returns an owner with no durable version covering `version`.
    pub(super) fn find_owner_missing(
        &self,
        key: KeyId,
        version: &Version,
        scheme: Scheme,
        disks: DiskView<'_>,
    ) -> Option<NodeId> {
        let is_missing = |owner: &&Holder| {
            !siblings_cover(disks.durable_versions(owner.node, key, &owner.siblings), version, scheme)
        };
        self.owners().find(is_missing).map(|owner| owner.node)
    }
}

impl Checker<'_> {
    /// Recomputes whether the key's live replicas diverge.
    #[inline(always)]
    pub(super) fn update_divergence(&mut self, key: KeyId, key_count: u32, nodes: Option<Inspector<'_>>) {
        let key_replicas = self.replicas.key_mut(key);
        let live = key_replicas.owners().filter(|owner| !self.fault_state.crashed[owner.node.index()]);
        let differs = any_differ(live.map(|owner| owner.siblings.versions()));
        let differed = std::mem::replace(&mut key_replicas.is_divergent, differs);
        debug_assert!(nodes.is_none_or(|nodes| differs == self.live_owners_differ(key, nodes)));
        self.record_difference(key, [differed, differs], key_count);
    }

    /// Recomputes divergence for keys whose owners have changed, crashed or restarted.
    pub(super) fn update_divergence_for_keys(&mut self, keys: &[KeyId], nodes: Inspector<'_>) {
        for &key in keys {
            // Mid-step, a node may have unreported changes.
            let differs = self.live_owners_differ(key, nodes);
            let differed = self.replicas.keys.get(key).is_some_and(|key_replicas| key_replicas.is_divergent);
            if differs != differed {
                self.replicas.key_mut(key).is_divergent = differs;
            }
            self.record_difference(key, [differed, differs], nodes.keys.len());
        }
    }

    /// Returns whether the live owners differ, by inspecting them directly.
    fn live_owners_differ(&self, key: KeyId, nodes: Inspector<'_>) -> bool {
        let live = self.replicas.owners(key).iter().filter(|owner| !self.fault_state.crashed[owner.index()]);
        any_differ(live.map(|&owner| nodes.node(owner).versions(key)))
    }

    #[inline(always)]
    fn record_difference(&mut self, key: KeyId, [differed, differs]: [bool; 2], key_count: u32) {
        let divergence = &mut self.divergence;
        divergence.end_time_since_fault(self.now);
        if differs != differed {
            divergence.integral = divergence.integral(self.now);
            divergence.since = self.now;
            if let Some(gauges) = &mut self.metrics.gauges {
                gauges.record_divergence(self.now, divergence.divergent_keys);
            }
            let weight = self.config.keys.weight(key);
            divergence.divergent_keys =
                if differs { divergence.divergent_keys + weight } else { divergence.divergent_keys - weight };
            self.metrics.divergent_max = self.metrics.divergent_max.max(divergence.divergent_keys);
        }
        if divergence.tolerated.1 != key_count {
            let tolerated =
                (1.0 - self.config.measure.converged_share) * self.config.keys.weights.total(key_count) as f64;
            divergence.tolerated = (tolerated as u64, key_count);
        }
        if std::mem::replace(&mut divergence.is_beyond_tolerance, divergence.divergent_keys > divergence.tolerated.0) {
            divergence.converged_at = self.now;
        }
    }

    /// Adopts a placement that a node has learnt of, unless the current one has more changes.
    pub(super) fn on_placement_changed(&mut self, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let is_newer = self.replicas.placement().is_none_or(|current| {
            let rank = |placement: &Placement| (placement.in_force.len(), placement.pending.len());
            rank(placement) >= rank(current)
        });
        if !is_newer {
            return;
        }
        if self.replicas.placement().is_none() {
            let initial = nodes.initial_values();
            self.metrics.lost_initial_values = initial.filter(|values| !values.is_empty()).map(|_| 0);
            self.truth.initial = initial.cloned();
            self.replicas.set_initial_values(initial.cloned());
        }
        let moved = self.replicas.set_placement(placement, nodes.keys);
        self.update_divergence_for_keys(&moved, nodes);
        for key in moved {
            if self.replicas.keys.get(key).is_some_and(|key_replicas| !key_replicas.vulnerable_chains.is_empty()) {
                self.update_sync_after_move(key);
                self.resolve_vulnerable(key, DurabilityChange::Any, DiskView(Some(nodes)));
            }
        }
    }

    /// Records and checks a replica's state after it applies `version`.
    pub(super) fn on_applied(
        &mut self,
        (node, key): (NodeId, KeyId),
        (version, by): (&Version, AppliedBy),
        siblings: &Siblings,
        disks: DiskView<'_>,
    ) {
        let stored = siblings.versions();
        if by == AppliedBy::Write {
            self.sessions.last_active_at = self.now;
        }
        let key_replicas = self.replicas.key_mut(key);
        let kept_coverage = key_replicas.has_kept_coverage;
        let before = key_replicas.replace_versions(node, siblings.clone());
        let is_vulnerable = !key_replicas.vulnerable_chains.is_empty();
        let scheme = self.scheme;
        let is_stored = stored.iter().any(|sibling| sibling.same(version));
        let is_replaced = |old: &Version| is_stored && covers(version, old, scheme) || any_covers(stored, old, scheme);
        if self.is_requested(Property::ReplicasNeverGoBack)
            && let Some(lost) = difference_by_ptr(&before, stored).find(|old| !is_replaced(old))
            && !(stored.is_empty() && self.deletes_are_forgotten)
        {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let lost = self.dot_name(lost.dot());
            self.violated(Property::ReplicasNeverGoBack, &[node, key], || {
                format!("{node} no longer stores version {lost} of {key} or any newer version")
            });
        }
        if !is_stored && !stored.contains(version) {
            self.on_version_dropped(node, key, version);
        }
        let durable = siblings_cover(disks.durable_versions(node, key, stored), version, scheme);
        match self.truth.key_mut(key).find_mut(version) {
            None => self.report_invented_version(node, key, by),
            Some(write) => {
                if durable {
                    write.add_holder(node);
                }
                if write.status == WriteStatus::Unknown && matches!(scheme, Scheme::LastWriteWins) {
                    self.competing_writes.record_failed_write(key, version);
                }
                let has_extras = write.extras.is_some();
                let is_pending = write.status == WriteStatus::Pending;
                if has_extras {
                    self.check_session_dependencies(node, key, version, stored);
                }
                let may_be_late = has_extras || by != AppliedBy::Write || version.is_tombstone();
                if may_be_late && !is_pending && scheme != Scheme::LastWriteWins {
                    self.truth.key_mut(key).on_late_arrival(
                        version,
                        &before,
                        scheme,
                        self.fates.at(self.now),
                        &self.memo,
                    );
                }
            }
        }
        if stored.len() > 1
            && (self.is_requested(Property::SiblingsBounded) || self.is_requested(Property::TombstonesWin))
        {
            self.check_siblings(node, key, stored);
        }
        self.record_newest(key, version);
        if is_vulnerable && self.has_unflushed_data() {
            self.update_sync_after_apply(key, node, version);
        }
        if kept_coverage && scheme == Scheme::Dotted && siblings_cover(stored, version, scheme) {
            // A dotted version covers everything that the versions it replaces did.
            self.replicas.key_mut(key).has_kept_coverage = true;
        }
        if is_vulnerable && durable {
            self.resolve_vulnerable(key, DurabilityChange::Version(node, version), disks);
        } else if is_vulnerable && self.deletes_are_forgotten {
            self.resolve_purged_deletes(key, disks);
        }
    }

    /// Reports a stored version that no coordinator created.
    fn report_invented_version(&mut self, node: NodeId, key: KeyId, by: AppliedBy) {
        let node = self.node_name(node);
        let key = self.key_name(key);
        let is_repair = by == AppliedBy::ReadRepair;
        let property = if is_repair { Property::ReadRepairIsSound } else { Property::NoInventedValues };
        self.violated(property, &[node, key], || {
            format!("{node} stored a version of {key} that no coordinator had created")
        });
    }

    /// Checks that read repair sends only existing versions.
    pub(super) fn on_repair_sent(&mut self, node: NodeId, key: KeyId, version: &Version) {
        if self.truth.key_mut(key).find(version).is_none() {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::ReadRepairIsSound, &[node, key], || {
                format!("{node} repaired {key} with a version that no coordinator had created")
            });
        }
    }

    /// Checks that siblings do not outnumber the write chains, and that no tombstone has seen any of its siblings.
    fn check_siblings(&mut self, node: NodeId, key: KeyId, stored: &[Version]) {
        let Some(truth) = self.truth.key(key) else { return };
        let chains = truth.chain_count;
        let is_covered =
            truth.any_descends_from(stored.iter().filter(|version| version.is_tombstone()), stored, &self.memo);
        if stored.len() as u64 > u64::from(chains) {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let count = stored.len();
            self.violated(Property::SiblingsBounded, &[node, key], || {
                let siblings = pluralize(count, "sibling");
                format!("{node} stores {siblings} of {key}, but at most {chains} of the key's writes can be concurrent")
            });
        }
        if is_covered {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::TombstonesWin, &[node, key], || {
                format!("{node} stores a version of {key} alongside a tombstone that supersedes it")
            });
        }
    }

    /// Handles a node's removal of a moved key or, if `is_expiry`, of expired tombstones.
    pub(super) fn on_removed(&mut self, node: NodeId, key: KeyId, is_expiry: bool, nodes: Inspector<'_>) {
        self.disable_batching_if_unflushed(nodes.node(node), key);
        let stored = nodes.node(node).versions(key);
        let before = self.replicas.key_mut(key).replace_versions(node, Siblings::from(stored));
        if is_expiry {
            for old in before.iter().filter(|old| !stored.contains(old)) {
                self.on_version_dropped(node, key, old);
            }
            self.prune_expired_tombstones(key, Some(nodes.node(node)), DiskView(Some(nodes)));
        } else {
            self.check_other_copy_remains(node, key, &before);
        }
        self.update_divergence(key, nodes.keys.len(), Some(nodes));
    }

    /// Handles a cleanup, which may have deleted the key's only copy.
    pub(super) fn on_cleaned_up(&mut self, node: NodeId, key: KeyId, nodes: Inspector<'_>) {
        let before = self.replicas.key_mut(key).replace_versions(node, Siblings::new());
        self.check_other_copy_remains(node, key, &before);
        self.record_lost_versions(key, &before, std::iter::empty(), Fate::CleanedUp(node));
        self.prune_lost_versions(key, Some(nodes.node(node)));
        self.update_divergence(key, nodes.keys.len(), Some(nodes));
    }

    /// Records that a replica dropped a tombstone and everything it covered.
    fn on_version_dropped(&mut self, node: NodeId, key: KeyId, tombstone: &Version) {
        let truth = self.truth.key_mut(key);
        truth.record_holder(node, tombstone, self.scheme);
        if tombstone.is_tombstone() {
            truth.on_tombstone_dropped(tombstone, &self.memo);
            // Otherwise a newer version replaced it in the same step.
            if !is_covered(self.replicas.versions_at(key, node), tombstone, self.scheme, false) {
                truth.on_tombstone_discarded(tombstone, &self.memo);
                self.truth.record_unseen_erasures(key, tombstone, self.scheme);
            }
        }
    }

    /// Checks that another node stores every version deleted by a former owner. Stopped nodes count, since their data is
    /// not lost. The number of holders may fall, since the receiver may already have a copy.
    fn check_other_copy_remains(&mut self, node: NodeId, key: KeyId, before: &[Version]) {
        // After the owners have confirmed a version, a delete may remove it from them and leave no tombstone.
        let is_erased = |version: &Version| {
            let Some(truth) = self.truth.key(key).filter(|_| self.deletes_are_forgotten) else { return false };
            truth.find(version).is_some_and(|write| truth.may_be_erased(write.put))
        };
        let missed = before.iter().filter(|version| !is_erased(version)).find(|version| {
            let mut others = self.replicas.all_versions(key, |other| other != node);
            !others.any(|stored| self.truth.may_have_replaced(key, stored, version, self.scheme))
        });
        if let Some(version) = missed {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let dot = self.dot_name(version.dot());
            self.violated(Property::OwnershipKept, &[node, key], || {
                format!("{node} deleted version {dot} of {key}, which no other node stores")
            });
        }
    }

    /// Checks that truncation evicted a clock's oldest entries. The writer's own entry is never evicted, so it is
    /// ignored.
    pub(super) fn check_truncation_drops_oldest(&mut self, node: NodeId, key: KeyId, version: &Version) {
        let Some(newest_evicted) = version.evicted().iter().map(|entry| entry.at_ms).max() else { return };
        let writer = version.dot().actor;
        let oldest_kept =
            version.clock().entries().iter().filter(|entry| entry.actor != writer).map(|entry| entry.at_ms).min();
        if oldest_kept.is_some_and(|kept| newest_evicted > kept) {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::TruncationDropsOldest, &[node, key], || {
                format!("{node} truncated the vector clock of a write of {key}, but did not remove the oldest entries")
            });
        }
    }

    pub(super) fn on_hint_stored(&mut self, node: NodeId, key: KeyId, version: &Version, nodes: Inspector<'_>) {
        // A hint log contains every write. Under last-write-wins, holders matter only if they count towards W.
        let may_matter = self.scheme != Scheme::LastWriteWins || self.hints_may_count();
        if may_matter && let Some(write) = self.truth.key_mut(key).find_mut(version) {
            write.extras_mut().hint_holders.push(node);
        }
        let before = self.replicas.set_hints(key, nodes.node(node));
        if matches!(self.scheme, Scheme::LastWriteWins) && nodes.node(node).hints().of_key(key).count() <= before.len()
        {
            // The new hint replaced another, possibly of a write that no replica has stored.
            for older in
                before.iter().filter(|older| !older.same(version) && covers(version, older, Scheme::LastWriteWins))
            {
                self.record_fate(key, older, Fate::Superseded(version));
            }
        }
    }

    /// Records that a write lost to a stored hint. No replica may ever see both.
    pub(super) fn on_hint_not_needed(&mut self, key: KeyId, version: &Version, stand_in: NodeInspector<'_>) {
        let supersedes = |newer: &&Version| !newer.same(version) && covers(newer, version, self.scheme);
        if let Some(newer) = stand_in.hints().of_key(key).find(supersedes) {
            self.record_fate(key, version, Fate::Superseded(newer));
        }
    }

    pub(super) fn on_hint_expired(&mut self, node: NodeId, key: KeyId, nodes: Inspector<'_>) {
        self.record_lost_hints(key, nodes.node(node), Fate::HintExpired(node));
        self.prune_lost_versions(key, Some(nodes.node(node)));
    }

    /// Records that a stand-in lost undelivered hints for a key.
    fn record_lost_hints(&mut self, key: KeyId, stand_in: NodeInspector<'_>, fate: Fate<'_>) {
        let before = self.replicas.set_hints(key, stand_in);
        self.record_lost_versions(key, &before, stand_in.hints().of_key(key), fate);
    }

    pub(super) fn record_fate(&mut self, key: KeyId, version: &Version, fate: Fate<'_>) {
        self.truth.key_mut(key).record_fate(version, fate, self.fates.at(self.now), &self.memo);
    }

    /// Records `fate` for each version in `before` that is not in `remaining`.
    fn record_lost_versions<'v>(
        &mut self,
        key: KeyId,
        before: &[Version],
        remaining: impl Iterator<Item = &'v Version>,
        fate: Fate<'_>,
    ) {
        let truth = self.truth.key_mut(key);
        let remaining: BTreeSet<EventIndex> =
            remaining.filter_map(|version| Some(truth.find(version)?.event)).collect();
        for version in before {
            if truth.find(version).is_some_and(|write| !remaining.contains(&write.event)) {
                truth.record_fate(version, fate, self.fates.at(self.now), &self.memo);
            }
        }
    }

    /// Tracks the newest version stored by any replica, which must survive under last-write-wins.
    fn record_newest(&mut self, key: KeyId, version: &Version) {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            let winner = self.fault_state.newest_versions.get(key).cloned();
            if winner.as_ref().is_none_or(|winner| !covers(winner, version, self.scheme)) {
                self.fault_state.newest_versions.set(key, version.clone());
                // The previous winner is not live if a write that lost to it had seen it.
                if let Some(winner) = winner {
                    self.record_fate(key, &winner, Fate::Superseded(version));
                }
                // This includes writes stored only as hints, which will be outdated on arrival.
                self.truth.key_mut(key).on_newest_version(version, self.scheme, self.fates.at(self.now), &self.memo);
            } else {
                self.check_whether_hidden(key, version);
            }
        }
    }

    /// Records `version` as hidden if a newer version had not seen it. Last-write-wins only.
    pub(super) fn check_whether_hidden(&mut self, key: KeyId, version: &Version) {
        if let Some(newest) = self.fault_state.newest_versions.get(key)
            && !covers(version, newest, self.scheme)
        {
            self.truth.key_mut(key).record_fate(version, Fate::Superseded(newest), self.fates.at(self.now), &self.memo);
        }
    }

    /// Counts a write's replicas on acknowledgement, and tracks it until it is durable on N owners.
    pub(super) fn count_copies_at_ack(&mut self, key: KeyId, version: &Version, disks: DiskView<'_>) {
        let key_replicas = self.replicas.key_mut(key);
        let copies = key_replicas.count_copies(version, self.scheme);
        let is_durable = disks.0.is_none() && copies == key_replicas.owners().count() as u64;
        let missing_owner =
            if is_durable { None } else { key_replicas.find_owner_missing(key, version, self.scheme, disks) };
        self.metrics.record_copies_at_ack(self.now, copies);
        self.record_copies(key, version, copies);
        match missing_owner {
            None => self.metrics.record_vulnerability(self.now, self.now),
            Some(owner) => self.track_vulnerable_write(key, version, owner, false),
        }
    }

    /// Updates a write's minimum replica count, and counts its first drop below W.
    fn record_copies(&mut self, key: KeyId, version: &Version, copies: u64) {
        let Some(write) = self.truth.key_mut(key).find_mut(version) else { return };
        let before = write.min_copies.map(u64::from);
        write.min_copies = Some(before.map_or(copies, |before| before.min(copies)) as u8);
        let w = write.profile.map(|profile| u64::from(self.config.node.profiles[usize::from(profile.0)].w));
        if let Some(w) = w
            && copies < w
            && before.is_none_or(|before| before >= w)
        {
            self.metrics.below_w += 1;
        }
        let min_copies = self.metrics.copies_min.get_or_insert(u64::MAX);
        *min_copies = (*min_copies).min(copies);
    }

    /// Handles possible data loss from a crash or wipe.
    pub(super) fn on_data_lost(&mut self, node: NodeId, crash: Option<DiskFate>, nodes: Inspector<'_>) {
        let affected_node = nodes.node(node);
        let mut affected_keys = Vec::new();
        for key in self.replicas.changed_keys(affected_node) {
            let stored = affected_node.versions(key);
            let before = self.replicas.key_mut(key).replace_versions(node, Siblings::from(stored));
            if before.is_empty() {
                // The crash undid a removal.
                continue;
            }
            self.record_lost_versions(key, &before, stored.iter(), Fate::Destroyed(node, crash));
            affected_keys.push(key);
        }
        // Must run before versions that no node stores are pruned.
        for &key in &affected_keys {
            self.recheck_after_data_loss(key, nodes);
        }
        if crash.is_none_or(|fate| fate == DiskFate::Lost) {
            for key in self.replicas.hinted_keys(node) {
                self.record_lost_hints(key, affected_node, Fate::HintDestroyed(node));
            }
            for key in self.truth.keys.keys_where(|_, truth| truth.live_versions.len() > 1) {
                self.prune_lost_versions(key, Some(affected_node));
            }
        }
        for &key in &affected_keys {
            self.recount_copies(key);
            self.update_divergence(key, nodes.keys.len(), Some(nodes));
        }
        // A disk's unflushed tail is durable once it survives a crash.
        self.resolve_all_vulnerable(nodes);
    }

    /// Recounts the replicas of a key's live versions.
    fn recount_copies(&mut self, key: KeyId) {
        let Some(truth) = self.truth.key(key) else { return };
        for version in truth.live_versions.clone() {
            let copies = self.replicas.key_mut(key).count_copies(&version, self.scheme);
            self.record_copies(key, &version, copies);
        }
    }

    /// Drops live versions that no node stores, which would otherwise accumulate. The key's single initial value is
    /// kept.
    pub(super) fn prune_lost_versions(&mut self, key: KeyId, active_node: Option<NodeInspector<'_>>) {
        if self.truth.key(key).is_none_or(|truth| truth.live_versions.len() < 2) {
            return;
        }
        let mut live_versions = std::mem::take(&mut self.truth.key_mut(key).live_versions);
        live_versions.retain(|version| {
            let mut all_copies = self.replicas.all_current_versions(key, active_node);
            version.is_initial() || all_copies.any(|stored| self.truth.subsumes(key, stored, version, self.scheme))
        });
        self.truth.key_mut(key).live_versions = live_versions;
    }

    /// Counts the replicas of live versions at the end of the run.
    pub(super) fn count_final_copies(&mut self) {
        let mut totals = [0u64; 2];
        let mut min_copies: Option<u64> = None;
        for (key, truth) in self.truth.touched_keys() {
            let n = self.replicas.owners(key).len() as u64;
            let mut count = |writes: u64, copies: u64| {
                totals[0] += writes;
                totals[1] += if copies < n { writes } else { 0 };
                min_copies = Some(min_copies.map_or(copies, |min_copies| min_copies.min(copies)));
            };
            let present = truth.included_puts(self.replicas.all_versions(key, |_| true), &self.memo);
            for version in truth.live_writes().filter(|version| truth.is_put_in_set(&present, version)) {
                count(1, self.replicas.key_mut(key).count_copies(version, self.scheme));
            }
            let is_deleted = |put: EventIndex| self.deletes_are_forgotten && truth.is_deleted(put);
            for put in truth.acked_writes_not_in(&present).filter(|write| {
                !truth.is_hidden(write.put) && !is_deleted(write.put) && !truth.replaced.contains(write.put)
            }) {
                count(put.acked_count.into(), 0);
            }
            // The initial value is not a write, so it affects only the minimum.
            if let Some(initial) = truth.live_initial_value() {
                if truth.is_put_in_set(&present, initial) {
                    count(0, self.replicas.key_mut(key).count_copies(initial, self.scheme));
                } else if truth.is_initial_value_lost(&present, self.deletes_are_forgotten) {
                    count(0, 0);
                }
            }
        }
        self.metrics.standing_and_below_n = totals;
        self.metrics.copies_end_min = min_copies;
    }

    /// Records the convergence time and final divergence.
    pub(super) fn measure_convergence(&mut self, quiet_since: SimTime) {
        use crate::measure::checker_metrics::Converged;
        self.metrics.divergent_end = self.divergence.divergent_keys;
        self.metrics.divergent_by_bucket.push(self.metrics.divergent_end);
        self.metrics.quiet_since = quiet_since;
        self.divergence.end_time_since_fault(self.now);
        self.metrics.share_agreed_after =
            (self.config.measure.converged_share < 1.0).then_some(self.divergence.longest_after_fault);
        self.metrics.converged = if self.metrics.acked == 0 {
            Converged::Nothing
        } else if self.divergence.is_beyond_tolerance {
            Converged::Never
        } else {
            Converged::After(Span(self.divergence.converged_at.0.saturating_sub(quiet_since.0)))
        };
    }
}
