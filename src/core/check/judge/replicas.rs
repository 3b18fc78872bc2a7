//! The versions that replicas hold: whether they agree and never regress, and how many copies each acknowledged write
//! has.

use std::rc::Rc;

use super::Judge;
use super::ground_truth::{WriteRecord, WriteStatus, any_covers, covers, is_covered};
use super::past::EventIndex;
use super::replica_state::{DiskView, Holder, KeyReplicas};
use super::vulnerable::DurabilityChange;
use crate::check::properties::Property;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::cluster::observation::Observation;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::measure::metrics::{LossCause, SessionGuarantee};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::AppliedBy;
use crate::ring::Placement;
use crate::version::siblings::{difference_by_ptr, same_versions};
use crate::version::{Scheme, Siblings, Version};
use std::collections::BTreeSet;

/// How many keys have live replicas that differ, over time.
#[derive(Default)]
pub(super) struct Divergence {
    pub divergent_keys: u64,
    since: SimTime,
    /// Keys times nanoseconds, until `since`.
    sum: u128,
    /// How many keys may differ in a cluster that counts as converged, and of how many keys.
    tolerated: (u64, u32),
    is_beyond_tolerance: bool,
    /// When it last came within the tolerance.
    converged_at: SimTime,
    /// When the window `all` opened and when it closed, each with the sum until then.
    window_all: [(SimTime, u128); 2],
}

impl Divergence {
    /// Keys times nanoseconds, until now.
    fn sum(&self, now: SimTime) -> u128 {
        self.sum + u128::from(self.divergent_keys) * u128::from(now.since(self.since).0)
    }

    pub fn track_measurement_window(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::WindowOpens { window: 0, .. } => self.window_all = [(now, self.sum(now)); 2],
            Observation::WindowCloses { window: 0, .. } => self.window_all[1] = (now, self.sum(now)),
            _ => {}
        }
    }

    /// The mean number of keys in the window `all`. An idle `settle` would dilute that of the whole run.
    pub fn mean(&self) -> f64 {
        let [(from, before), (to, after)] = self.window_all;
        (after - before) as f64 / to.since(from).0.max(1) as f64
    }
}

#[inline(always)]
fn differ<'v>(mut replicas: impl Iterator<Item = &'v [Version]>) -> bool {
    replicas.next().is_some_and(|first| replicas.any(|other| !same_versions(first, other)))
}

/// Whether siblings have a version, or one that covers it.
#[inline(always)]
fn holds(held: &[Version], version: &Version, scheme: Scheme) -> bool {
    if let [only] = held {
        return covers(only, version, scheme);
    }
    // They are sorted by dot, and mostly have the very version.
    let place = held.partition_point(|held| held.dot() < version.dot());
    held.get(place).is_some_and(|held| held.same(version)) || any_covers(held, version, scheme)
}

impl KeyReplicas {
    /// How many owners hold a write or a version that covers it.
    #[inline(always)]
    pub(super) fn count_copies(&self, version: &Version, scheme: Scheme) -> u64 {
        self.owners().filter(|owner| holds(&owner.siblings, version, scheme)).count() as u64
    }

    /// An owner that has neither a write nor a version that covers it on disk.
    pub(super) fn find_owner_missing(
        &self,
        key: KeyId,
        version: &Version,
        scheme: Scheme,
        disks: DiskView<'_>,
    ) -> Option<NodeId> {
        let lacks = |owner: &&Holder| !holds(disks.durable_versions(owner.node, key, &owner.siblings), version, scheme);
        self.owners().find(lacks).map(|owner| owner.node)
    }
}

impl Judge<'_> {
    /// Compares the live replicas of a key again.
    #[inline(always)]
    pub(super) fn update_divergence(&mut self, key: KeyId, key_count: u32, nodes: Option<Inspector<'_>>) {
        let replicated = self.replicas.key_mut(key);
        let live = replicated.owners().filter(|owner| !self.conditions.crashed[owner.node.index()]);
        let differs = differ(live.map(|owner| owner.siblings.versions()));
        let differed = std::mem::replace(&mut replicated.is_divergent, differs);
        debug_assert!(nodes.is_none_or(|nodes| differs == self.live_differ(key, nodes)));
        self.record_difference(key, [differed, differs], key_count);
    }

    /// Compares the live replicas of keys whose owners have changed, crashed or restarted.
    pub(super) fn update_divergence_for_keys(&mut self, keys: &[KeyId], nodes: Inspector<'_>) {
        for &key in keys {
            // In the middle of a step a node may have changed more than it has said so far.
            let differs = self.live_differ(key, nodes);
            let differed = self.replicas.keys.get(key).is_some_and(|replicated| replicated.is_divergent);
            if differs != differed {
                self.replicas.key_mut(key).is_divergent = differs;
            }
            self.record_difference(key, [differed, differs], nodes.keys.len());
        }
    }

    /// Whether the live owners of a key hold different versions, if they are asked.
    fn live_differ(&self, key: KeyId, nodes: Inspector<'_>) -> bool {
        let live = self.replicas.owners(key).iter().filter(|owner| !self.conditions.crashed[owner.index()]);
        differ(live.map(|&owner| nodes.node(owner).versions(key)))
    }

    #[inline(always)]
    fn record_difference(&mut self, key: KeyId, [differed, differs]: [bool; 2], key_count: u32) {
        let divergence = &mut self.divergence;
        if differs != differed {
            divergence.sum = divergence.sum(self.now);
            divergence.since = self.now;
            if let Some(levels) = &mut self.numbers.gauges {
                levels.record_divergence(self.now, divergence.divergent_keys);
            }
            let weight = self.config.keys.weight(key);
            divergence.divergent_keys =
                if differs { divergence.divergent_keys + weight } else { divergence.divergent_keys - weight };
            self.numbers.divergent_max = self.numbers.divergent_max.max(divergence.divergent_keys);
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

    /// A node has learnt of a membership change. The ring with the most changes counts.
    pub(super) fn on_placement_changed(&mut self, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let is_newer = self.replicas.placement().is_none_or(|known| {
            let rank = |placement: &Placement| (placement.in_force.len(), placement.pending.len());
            rank(placement) >= rank(known)
        });
        if !is_newer {
            return;
        }
        if self.replicas.placement().is_none() {
            let initial = nodes.initial_values();
            self.numbers.lost_initial_values = initial.filter(|values| !values.is_empty()).map(|_| 0);
            self.truth.initial = initial.cloned();
            self.replicas.set_initial_values(initial.cloned());
        }
        let moved = self.replicas.set_placement(placement, nodes.keys);
        self.update_divergence_for_keys(&moved, nodes);
        for key in moved {
            if self.replicas.keys.get(key).is_some_and(|replicated| !replicated.vulnerable_chains.is_empty()) {
                self.update_sync_after_move(key);
                self.resolve_vulnerable(key, DurabilityChange::Any, DiskView(Some(nodes)));
            }
        }
    }

    /// A replica's copy has changed.
    pub(super) fn on_applied(
        &mut self,
        (node, key): (NodeId, KeyId),
        (version, by): (&Version, AppliedBy),
        siblings: &Siblings,
        disks: DiskView<'_>,
    ) {
        let held = siblings.versions();
        if by == AppliedBy::Write {
            self.sessions.last_active_at = self.now;
        }
        let replicated = self.replicas.key_mut(key);
        let before = replicated.replace_versions(node, siblings.clone());
        let is_exposed = !replicated.vulnerable_chains.is_empty();
        let scheme = self.scheme;
        let is_held = held.iter().any(|held| held.same(version));
        let is_replaced = |old: &Version| is_held && covers(version, old, scheme) || any_covers(held, old, scheme);
        if let Some(lost) = difference_by_ptr(&before, held).find(|old| !is_replaced(old))
            && !(held.is_empty() && self.tombstones_go)
        {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let lost = self.dot_name(lost.dot());
            self.violated(Property::ReplicasNeverGoBack, &[node, key], || {
                format!("{node} no longer holds {lost} of {key} or anything newer")
            });
        }
        if !is_held && !held.contains(version) {
            self.has_deleted(node, key, version);
        }
        let durable = holds(disks.durable_versions(node, key, held), version, scheme);
        match self.truth.key_mut(key).find_mut(version) {
            None => self.is_invented(node, key, by),
            Some(write) => {
                if durable {
                    write.add_holder(node);
                }
                if write.status == WriteStatus::Unknown && matches!(scheme, Scheme::LastWriteWins) {
                    self.rivals.record_failed_write(key, version);
                }
                let is_rare = write.extras.is_some();
                let is_open = write.status == WriteStatus::Pending;
                if is_rare {
                    self.follows(node, key, version, held);
                }
                let may_be_late = is_rare || by != AppliedBy::Write || version.is_tombstone();
                if may_be_late && !is_open && scheme != Scheme::LastWriteWins {
                    self.truth.key_mut(key).on_late_arrival(version, &before, scheme, &self.memo);
                }
            }
        }
        if held.len() > 1 {
            self.are_siblings(node, key, held);
        }
        self.record_newest(key, version);
        if is_exposed && self.has_unflushed_data() {
            self.update_sync_after_apply(key, node, version);
        }
        if is_exposed && durable {
            self.resolve_vulnerable(key, DurabilityChange::Version(node, version), disks);
        } else if is_exposed && self.tombstones_go {
            self.resolve_purged_deletes(key, disks);
        }
    }

    /// A replica has received what no coordinator had made.
    fn is_invented(&mut self, node: NodeId, key: KeyId, by: AppliedBy) {
        let node = self.node_name(node);
        let key = self.key_name(key);
        let is_repair = by == AppliedBy::ReadRepair;
        let property = if is_repair { Property::ReadRepairIsSound } else { Property::NoInventedValues };
        self.violated(property, &[node, key], || {
            format!("{node} stored a version of {key} that no coordinator had created")
        });
    }

    /// Read repair sends existing versions only.
    pub(super) fn on_repair_sent(&mut self, node: NodeId, key: KeyId, version: &Version) {
        if self.truth.key_mut(key).find(version).is_none() {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::ReadRepairIsSound, &[node, key], || {
                format!("{node} repairs {key} with a version that no coordinator had created")
            });
        }
    }

    /// A replica that has a write of a session has, or has had, the versions that the session wrote and read before it.
    fn follows(&mut self, node: NodeId, key: KeyId, version: &Version, held: &[Version]) {
        let scheme = self.scheme;
        let tombstones_go = self.tombstones_go;
        let truth = self.truth.key_mut(key);
        let Some(&mut WriteRecord { op, extras: Some(ref mut rare), .. }) = truth.find_mut(version) else { return };
        let violated = [0, 1].map(|which| {
            let is_missing = rare.session_dependencies[which]
                .iter()
                .any(|version| !is_covered(held, version, scheme, tombstones_go));
            is_missing && !std::mem::replace(&mut rare.out_of_order[which], true)
        });
        for (violated, property, guarantee, what) in [
            (violated[0], Property::MonotonicWrites, SessionGuarantee::MonotonicWrites, "the session's previous write"),
            (
                violated[1],
                Property::WritesFollowReads,
                SessionGuarantee::WritesFollowReads,
                "a version that the session had read",
            ),
        ] {
            if !violated {
                continue;
            }
            if let Some(place) = self.stats_scope(op) {
                self.numbers.each_open(place, |tally| tally.guarantees[guarantee as usize][1] += 1);
            }
            let node = self.node_name(node);
            let key = self.key_name(key);
            let session = self.session_name(op.session());
            self.violated(property, &[node, key, self.write_name(op)], || {
                format!("{node} holds a write by {session} to {key} but not {what}")
            });
        }
    }

    /// Siblings are concurrent, and no more numerous than the chains of writes.
    fn are_siblings(&mut self, node: NodeId, key: KeyId, held: &[Version]) {
        let Some(truth) = self.truth.key(key) else { return };
        let chains = truth.chain_count;
        let is_covered =
            truth.any_descends_from(held.iter().filter(|version| version.is_tombstone()), held, &self.memo);
        if held.len() as u64 > u64::from(chains) {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let count = held.len();
            self.violated(Property::SiblingsBounded, &[node, key], || {
                let siblings = pluralize(count, "sibling");
                let chains = pluralize(chains, "chain");
                format!("{node} holds {siblings} of {key} from only {chains} of writes")
            });
        }
        if is_covered {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::TombstonesWin, &[node, key], || {
                format!("{node} holds a version of {key} that its tombstone covers")
            });
        }
    }

    /// A node has deleted a key that moved to others, or, if `dead`, expired tombstones.
    pub(super) fn on_removed(&mut self, node: NodeId, key: KeyId, dead: bool, nodes: Inspector<'_>) {
        self.disable_batching_if_unflushed(nodes.node(node), key);
        let held = nodes.node(node).versions(key);
        let before = self.replicas.key_mut(key).replace_versions(node, Siblings::from(held));
        if dead {
            for old in before.iter().filter(|old| !held.contains(old)) {
                self.has_deleted(node, key, old);
            }
            self.prune_expired_tombstones(key, Some(nodes.node(node)), DiskView(Some(nodes)));
        } else {
            self.leaves_another(node, key, &before);
        }
        self.update_divergence(key, nodes.keys.len(), Some(nodes));
    }

    /// A cleanup has deleted a key, of which the node may have had the only copy.
    pub(super) fn on_cleaned_up(&mut self, node: NodeId, key: KeyId, nodes: Inspector<'_>) {
        let before = self.replicas.key_mut(key).replace_versions(node, Siblings::new());
        self.has_lost(key, &before, std::iter::empty(), LossCause::Cleanup);
        self.prune_lost_versions(key, Some(nodes.node(node)));
        self.update_divergence(key, nodes.keys.len(), Some(nodes));
    }

    /// A replica has deleted a tombstone with all that it covered.
    fn has_deleted(&mut self, node: NodeId, key: KeyId, tombstone: &Version) {
        let truth = self.truth.key_mut(key);
        truth.record_holder(node, tombstone, self.scheme);
        if tombstone.is_tombstone() {
            truth.on_tombstone_dropped(tombstone, &self.memo);
            // Otherwise a newer version has replaced it in the same step.
            if !is_covered(self.replicas.versions_at(key, node), tombstone, self.scheme, false) {
                truth.on_tombstone_discarded(tombstone, &self.memo);
            }
        }
    }

    /// Every version that a node deletes after a transfer is held by another node, running or not: data on the disk of
    /// a stopped node is not lost. The number of holders does not matter, since a copy may arrive where one exists.
    fn leaves_another(&mut self, node: NodeId, key: KeyId, before: &[Version]) {
        let missed = before.iter().find(|version| {
            let mut others = self.replicas.all_versions(key, |other| other != node);
            !others.any(|held| self.truth.subsumes(key, held, version, self.scheme))
        });
        if let Some(version) = missed {
            let node = self.node_name(node);
            let key = self.key_name(key);
            let dot = self.dot_name(version.dot());
            self.violated(Property::OwnershipKept, &[node, key], || {
                format!("{node} dropped {dot} of {key}, which no other node holds")
            });
        }
    }

    /// A truncated clock has lost its oldest entries, but never the writer's own.
    pub(super) fn check_truncation_drops_oldest(&mut self, node: NodeId, key: KeyId, version: &Version) {
        let Some(youngest_gone) = version.evicted().iter().map(|entry| entry.at_ms).max() else { return };
        let writer = version.dot().actor;
        let oldest_kept =
            version.clock().entries().iter().filter(|entry| entry.actor != writer).map(|entry| entry.at_ms).min();
        if oldest_kept.is_some_and(|kept| youngest_gone > kept) {
            let node = self.node_name(node);
            let key = self.key_name(key);
            self.violated(Property::TruncationDropsOldest, &[node, key], || {
                format!("{node} truncated the clock of a write of {key} but kept an older entry than it removed")
            });
        }
    }

    /// A stand-in has stored a hint.
    pub(super) fn on_hint_stored(&mut self, node: NodeId, key: KeyId, version: &Version, nodes: Inspector<'_>) {
        // A log has a hint of every write. Under last write wins its holder matters only if it counts towards W.
        let may_matter = self.scheme != Scheme::LastWriteWins || self.hints_may_count();
        if may_matter && let Some(write) = self.truth.key_mut(key).find_mut(version) {
            write.extras_mut().hint_holders.push(node);
        }
        let before = self.replicas.set_hints(key, nodes.node(node));
        if matches!(self.scheme, Scheme::LastWriteWins) && nodes.node(node).hints().of_key(key).count() <= before.len()
        {
            // It has replaced a hint, perhaps of a write that no replica has stored.
            for older in before.iter().filter(|older| !older.same(version) && covers(version, older, self.scheme)) {
                self.truth.key_mut(key).record_hidden(version, older, LossCause::LastWriteWins, &self.memo);
            }
        }
    }

    /// A hint has expired.
    pub(super) fn on_hint_expired(&mut self, node: NodeId, key: KeyId, nodes: Inspector<'_>) {
        self.loses_hints(key, nodes.node(node), LossCause::HintExpired);
        self.prune_lost_versions(key, Some(nodes.node(node)));
    }

    /// A stand-in has lost hints for a key that were not delivered.
    fn loses_hints(&mut self, key: KeyId, stand_in: Inspected<'_>, cause: LossCause) {
        let before = self.replicas.set_hints(key, stand_in);
        self.has_lost(key, &before, stand_in.hints().of_key(key), cause);
    }

    /// A node has lost the versions of a key that are not `left`.
    fn has_lost<'v>(
        &mut self,
        key: KeyId,
        before: &[Version],
        left: impl Iterator<Item = &'v Version>,
        cause: LossCause,
    ) {
        let truth = self.truth.key_mut(key);
        let left: BTreeSet<EventIndex> = left.filter_map(|version| Some(truth.find(version)?.event)).collect();
        for version in before {
            if truth.find(version).is_some_and(|write| !left.contains(&write.event)) {
                truth.add_loss_cause(cause, version, &self.memo);
            }
        }
    }

    /// Notes the newest version that any replica has stored: under last write wins it must survive.
    fn record_newest(&mut self, key: KeyId, version: &Version) {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            let winner = self.conditions.newest_versions.get(key).cloned();
            if winner.as_ref().is_none_or(|winner| !covers(winner, version, self.scheme)) {
                self.conditions.newest_versions.set(key, version.clone());
                // The winner so far does not stand if a write that lost against it had seen it.
                if let Some(winner) = winner {
                    self.truth.key_mut(key).record_hidden(version, &winner, LossCause::LastWriteWins, &self.memo);
                }
                // This includes writes that only stand-ins hold: their hints are outdated when they arrive.
                self.truth.key_mut(key).on_newest_version(version, self.scheme, &self.memo);
            } else {
                self.check_whether_hidden(key, version);
            }
        }
    }

    /// Under last write wins a version is hidden by a newer one that had not seen it.
    pub(super) fn check_whether_hidden(&mut self, key: KeyId, version: &Version) {
        if let Some(newest) = self.conditions.newest_versions.get(key)
            && !covers(version, newest, self.scheme)
        {
            self.truth.key_mut(key).record_hidden(newest, version, LossCause::LastWriteWins, &self.memo);
        }
    }

    /// Counts the copies of a write at its acknowledgement, and watches it until N owners have it on disk.
    pub(super) fn count_copies_at_ack(&mut self, key: KeyId, version: &Version, disks: DiskView<'_>) {
        let replicated = self.replicas.key_mut(key);
        let copies = replicated.count_copies(version, self.scheme);
        let is_durable = disks.0.is_none() && copies == replicated.owners().count() as u64;
        let lacking = if is_durable { None } else { replicated.find_owner_missing(key, version, self.scheme, disks) };
        self.numbers.record_copies_at_ack(self.now, copies);
        self.record_copies(key, version, copies);
        match lacking {
            None => self.numbers.record_vulnerability(self.now, self.now),
            Some(owner) => self.track_vulnerable_write(key, version, owner, false),
        }
    }

    /// Notes the number of copies of a write: the fewest so far, and whether that was ever below its W.
    fn record_copies(&mut self, key: KeyId, version: &Version, copies: u64) {
        let Some(write) = self.truth.key_mut(key).find_mut(version) else { return };
        let before = write.min_copies.map(u64::from);
        write.min_copies = Some(before.map_or(copies, |before| before.min(copies)) as u8);
        let w = write.profile.map(|profile| u64::from(self.config.node.profiles[usize::from(profile.0)].w));
        if let Some(w) = w
            && copies < w
            && before.is_none_or(|before| before >= w)
        {
            self.numbers.below_w += 1;
        }
        let least = self.numbers.copies_min.get_or_insert(u64::MAX);
        *least = (*least).min(copies);
    }

    /// A crash or a wipe may have taken data.
    pub(super) fn on_data_lost(&mut self, node: NodeId, crash: Option<DiskFate>, nodes: Inspector<'_>) {
        let here = nodes.node(node);
        let cause = match crash {
            None | Some(DiskFate::Lost) => LossCause::DiskLoss,
            Some(DiskFate::Kept | DiskFate::TailLost) => LossCause::Unflushed,
        };
        let mut lost_some = Vec::new();
        for key in self.replicas.changed_keys(here) {
            let held = here.versions(key);
            let before = self.replicas.key_mut(key).replace_versions(node, Siblings::from(held));
            if before.is_empty() {
                // The crash has undone a removal.
                continue;
            }
            self.has_lost(key, &before, held.iter(), cause);
            lost_some.push(key);
        }
        // Before those that are nowhere any more are forgotten.
        for &key in &lost_some {
            self.recheck_after_data_loss(key, nodes);
        }
        if crash.is_none_or(|fate| fate == DiskFate::Lost) {
            for key in self.replicas.hinted_keys(node) {
                self.loses_hints(key, here, LossCause::StandInCrash);
            }
            for key in self.truth.keys.keys_where(|_, truth| truth.live_versions.len() > 1) {
                self.prune_lost_versions(key, Some(here));
            }
        }
        for &key in &lost_some {
            self.recount(key);
            self.update_divergence(key, nodes.keys.len(), Some(nodes));
        }
        // The unflushed tail of a disk is durable once it has survived a crash.
        self.resolve_all_vulnerable(nodes);
    }

    /// Counts the copies of the current versions of a key again.
    fn recount(&mut self, key: KeyId) {
        let Some(truth) = self.truth.key(key) else { return };
        for version in truth.live_versions.clone() {
            let copies = self.replicas.key_mut(key).count_copies(&version, self.scheme);
            self.record_copies(key, &version, copies);
        }
    }

    /// Forgets acknowledged writes that no node has any more, which would otherwise accumulate. A key has one initial value.
    pub(super) fn prune_lost_versions(&mut self, key: KeyId, here: Option<Inspected<'_>>) {
        if self.truth.key(key).is_none_or(|truth| truth.live_versions.len() < 2) {
            return;
        }
        let mut standing = std::mem::take(&mut self.truth.key_mut(key).live_versions);
        standing.retain(|version| {
            let mut anywhere = self.replicas.all_current_versions(key, here);
            version.is_initial() || anywhere.any(|held| self.truth.subsumes(key, held, version, self.scheme))
        });
        self.truth.key_mut(key).live_versions = standing;
    }

    /// Counts the copies of the current versions at the end.
    pub(super) fn count_final_copies(&mut self) {
        let mut all = [0u64; 2];
        let mut least: Option<u64> = None;
        for (key, truth) in self.truth.touched_keys() {
            let n = self.replicas.owners(key).len() as u64;
            let mut count = |writes: u64, copies: u64| {
                all[0] += writes;
                all[1] += if copies < n { writes } else { 0 };
                least = Some(least.map_or(copies, |least| least.min(copies)));
            };
            let there = truth.included_puts(self.replicas.all_versions(key, |_| true), &self.memo);
            for version in truth.live_writes().filter(|version| truth.is_put_in_set(&there, version)) {
                count(1, self.replicas.key_mut(key).count_copies(version, self.scheme));
            }
            let is_deleted = |put: EventIndex| self.tombstones_go && truth.is_deleted(put);
            for put in truth.acked_writes_not_in(&there).filter(|write| {
                !truth.is_hidden(write.put) && !is_deleted(write.put) && !truth.replaced.contains(write.put)
            }) {
                count(put.acked_count.into(), 0);
            }
            // It is no write, so it counts for the fewest copies only.
            if let Some(first) = truth.live_initial_value() {
                if truth.is_put_in_set(&there, first) {
                    count(0, self.replicas.key_mut(key).count_copies(first, self.scheme));
                } else if truth.is_initial_value_lost(&there, self.tombstones_go) {
                    count(0, 0);
                }
            }
        }
        self.numbers.standing_and_below_n = all;
        self.numbers.copies_end_min = least;
    }

    /// How long the cluster took to converge, and how far its replicas diverged.
    pub(super) fn measure_convergence(&mut self, quiet_since: SimTime) {
        use crate::measure::judged::Converged;
        self.numbers.divergent_end = self.divergence.divergent_keys;
        self.numbers.divergent_by_bucket.push(self.numbers.divergent_end);
        self.numbers.quiet_since = quiet_since;
        self.numbers.converged = if self.numbers.acked == 0 {
            Converged::Nothing
        } else if self.divergence.is_beyond_tolerance {
            Converged::Never
        } else {
            Converged::After(Span(self.divergence.converged_at.0.saturating_sub(quiet_since.0)))
        };
    }
}
