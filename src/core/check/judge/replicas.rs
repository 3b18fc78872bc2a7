//! The versions that replicas hold: whether they agree and never regress, and how many copies each acknowledged write
//! has.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use smallvec::SmallVec;

use super::ghost::{covers, is_covered};
use super::past::Event;
use super::vulnerable::Chain;
use super::{Judge, entry_of};
use crate::check::properties::Property;
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::prefetch::{prefetch, prefetch_entry};
use crate::kernel::time::{SimTime, Span};
use crate::measure::metrics::{LossCause, SessionGuarantee};
use crate::protocol::disk::DiskFate;
use crate::protocol::note::AppliedBy;
use crate::ring::{Directory, Placement};
use crate::version::siblings::same_versions;
use crate::version::{Scheme, Siblings, Version, WeakVersion};

/// The versions of a key that each replica was last known to hold.
type Held = SmallVec<[(NodeId, Siblings); 3]>;

/// The replicas of a key.
#[derive(Default)]
struct Replicated {
    held: Held,
    /// Acknowledged writes that lack durable copies.
    exposed: Vec<Chain>,
    /// Whether the key is in `Vulnerable::keys`.
    is_listed: bool,
    /// Whether the live replicas differ.
    differ: bool,
}

/// The same. Until somebody asks, they have what was there before the run began.
#[derive(Default)]
struct LazyReplicated {
    first: Option<Version>,
    segment: Option<SegmentId>,
    known: OnceCell<Box<Replicated>>,
}

/// The state of all replicas.
#[derive(Default)]
pub(super) struct Replicas {
    placement: Option<Rc<Placement>>,
    /// Where keys lay at the start.
    first_placement: Option<Rc<Placement>>,
    /// Whether no node joins or leaves.
    pub is_static: bool,
    keys: Vec<LazyReplicated>,
    /// Pending hints by key and stand-in.
    hints: BTreeMap<(KeyId, NodeId), Vec<Version>>,
    /// Keys whose live replicas differ.
    pub divergent: u64,
    divergent_since: SimTime,
    /// How many keys may differ in a cluster that counts as converged, and of how many keys.
    tolerated: (u64, u32),
    /// Divergent keys times nanoseconds.
    divergent_sum: u128,
    /// Since when no more than the tolerated share of keys differs.
    pub converged_since: Option<SimTime>,
}

impl Replicas {
    pub fn new(config: &RunConfig) -> Replicas {
        let is_static = !config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. }));
        let keys = (0..config.keys.preloaded()).map(|_| LazyReplicated::default()).collect();
        Replicas { is_static, keys, converged_since: Some(SimTime::ZERO), ..Replicas::default() }
    }

    /// Divergent keys times nanoseconds, until now.
    pub fn divergent_sum(&self, now: SimTime) -> u128 {
        self.divergent_sum + u128::from(self.divergent) * u128::from(now.since(self.divergent_since).0)
    }

    /// The first N of the preference list.
    #[inline(always)]
    pub fn owners(&self, key: KeyId, keys: &Directory) -> &[NodeId] {
        let Some(placement) = &self.placement else { return &[] };
        placement.ring.replicas_of(keys.segment(key), placement.ring.replicas())
    }

    /// A key holds this version when the run begins.
    pub fn first_value(&mut self, key: KeyId, version: &Version) {
        entry_of(&mut self.keys, key.index()).first = Some(version.clone());
    }

    /// The first placement of all.
    fn begin(&mut self, placement: &Rc<Placement>, keys: &Directory) {
        self.first_placement = Some(Rc::clone(placement));
        let all = self.keys.iter_mut().enumerate();
        all.for_each(|(key, replicated)| replicated.segment = Some(keys.segment(KeyId(key as u32))));
    }

    /// The nodes that held a key when the run began.
    fn first_holders(&self, of: &LazyReplicated) -> &[NodeId] {
        match (&of.first, of.segment, &self.first_placement) {
            (Some(_), Some(segment), Some(placement)) => placement.ring.replicas_of(segment, placement.ring.replicas()),
            _ => &[],
        }
    }

    #[inline(always)]
    fn replicas(&self, key: KeyId) -> &[(NodeId, Siblings)] {
        self.keys.get(key.index()).map_or(&[], |key| &key.known.get_or_init(|| self.at_first(key)).held)
    }

    #[cold]
    fn at_first(&self, key: &LazyReplicated) -> Box<Replicated> {
        let first = Siblings::from(key.first.as_slice());
        let mut held: Held = self.first_holders(key).iter().map(|&node| (node, first.clone())).collect();
        held.sort_unstable_by_key(|(node, _)| *node);
        Box::new(Replicated { held, ..Replicated::default() })
    }

    #[inline]
    pub fn prefetch(&self, key: KeyId) {
        if let Some(known) = self.known(key) {
            prefetch(known);
        }
    }

    /// Prefetches in three stages, one for each of the last three keys.
    #[inline]
    pub fn look_ahead(&self, [for_entry, for_replicas, for_exposed]: [KeyId; 3]) {
        prefetch_entry(&self.keys, for_entry.index());
        self.prefetch(for_replicas);
        prefetch_entry(self.exposed(for_exposed), 0);
    }

    #[inline(always)]
    fn replicated_mut(&mut self, key: KeyId) -> &mut Replicated {
        if self.known(key).is_none() {
            entry_of(&mut self.keys, key.index());
            self.replicas(key);
        }
        self.keys[key.index()].known.get_mut().expect("it has just been looked up")
    }

    /// A key that anything has happened to.
    fn known(&self, key: KeyId) -> Option<&Replicated> {
        self.keys.get(key.index())?.known.get().map(Box::as_ref)
    }

    /// Acknowledged writes of a key that lack durable copies.
    pub fn exposed(&self, key: KeyId) -> &[Chain] {
        self.known(key).map_or(&[], |known| &known.exposed)
    }

    pub fn exposed_mut(&mut self, key: KeyId) -> &mut Vec<Chain> {
        &mut self.replicated_mut(key).exposed
    }

    /// Marks a key as one of `Vulnerable::keys`. Returns whether it was none before.
    pub fn mark_listed(&mut self, key: KeyId) -> bool {
        !std::mem::replace(&mut self.replicated_mut(key).is_listed, true)
    }

    /// Whether a key still has exposed writes. If not, it is no longer marked as listed.
    pub fn is_still_exposed(&mut self, key: KeyId) -> bool {
        let known = self.replicated_mut(key);
        known.is_listed = !known.exposed.is_empty();
        known.is_listed
    }

    /// The exposed writes of each key.
    pub fn all_exposed(&self) -> impl Iterator<Item = &[Chain]> {
        self.keys.iter().filter_map(|key| Some(&key.known.get()?.exposed[..]))
    }

    /// The keys of which a node no longer has the versions that it was known to have. This takes no memory for keys that
    /// nothing has happened to.
    fn changed(&self, node: Inspected<'_>) -> Vec<KeyId> {
        let keys = self.keys.iter().enumerate().map(|(key, replicated)| (KeyId(key as u32), replicated));
        let has_changed = |(key, replicated): &(KeyId, &LazyReplicated)| {
            let known = match replicated.known.get() {
                Some(_) => self.held_by(*key, node.id()),
                None if self.first_holders(replicated).contains(&node.id()) => replicated.first.as_slice(),
                None => &[],
            };
            !same_versions(known, node.versions(*key))
        };
        keys.filter(has_changed).map(|(key, _)| key).collect()
    }

    /// All versions of a key at any replica.
    pub fn held(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.replicas(key).iter().flat_map(|(_, held)| held.iter())
    }

    pub fn held_by(&self, key: KeyId, node: NodeId) -> &[Version] {
        held_by(self.replicas(key), node)
    }

    /// Replaces the versions of a replica, and returns the former ones.
    #[inline(always)]
    fn set(&mut self, key: KeyId, node: NodeId, now: Siblings) -> Siblings {
        let held = &mut self.replicated_mut(key).held;
        match held.iter().position(|(holder, _)| *holder == node) {
            Some(place) if now.is_empty() => held.swap_remove(place).1,
            Some(place) => std::mem::replace(&mut held[place].1, now),
            None => {
                if !now.is_empty() {
                    held.push((node, now));
                }
                Siblings::new()
            }
        }
    }

    /// Updates the pending hints of a key at a stand-in, and returns the former ones.
    pub fn set_hints(&mut self, key: KeyId, stand_in: Inspected<'_>) -> Vec<Version> {
        let now: Vec<Version> = stand_in.hints().of_key(key).cloned().collect();
        let place = (key, stand_in.id());
        let before = if now.is_empty() { self.hints.remove(&place) } else { self.hints.insert(place, now) };
        before.unwrap_or_default()
    }

    /// The keys of the hints that a stand-in holds.
    fn hinted_keys(&self, stand_in: NodeId) -> Vec<KeyId> {
        self.hints.keys().filter(|(_, node)| *node == stand_in).map(|(key, _)| *key).collect()
    }

    /// All versions of a key that any of these nodes holds, hints included.
    pub fn anywhere(&self, key: KeyId, of: impl Fn(NodeId) -> bool + Copy) -> impl Iterator<Item = &Version> {
        let held = self.replicas(key).iter();
        let held = held.filter(move |(node, _)| of(*node)).flat_map(|(_, held)| held.iter());
        let hints = self.hints.range((key, NodeId(0))..=(key, NodeId(u32::MAX)));
        held.chain(hints.filter(move |((_, node), _)| of(*node)).flat_map(|(_, hints)| hints))
    }

    /// All versions of a key that any node holds. A node in the middle of a step may have changed more than it has said so
    /// far, and is asked itself.
    pub fn anywhere_now<'v>(&'v self, key: KeyId, here: Option<Inspected<'v>>) -> impl Iterator<Item = &'v Version> {
        let own = here.into_iter().flat_map(move |here| here.versions(key).iter().chain(here.hints().of_key(key)));
        own.chain(self.anywhere(key, move |node| here.is_none_or(|here| here.id() != node)))
    }

    /// Looks at all that nodes hold of some keys.
    pub fn take_stock(&mut self, nodes: Inspector<'_>, is_asked_for: impl Fn(KeyId) -> bool) {
        for key in &mut self.keys {
            key.first = None;
            key.known.get_mut().into_iter().for_each(|known| known.held.clear());
        }
        self.hints.clear();
        for node in nodes.iter() {
            for key in node.table().keys_sorted_where(&is_asked_for) {
                self.set(key, node.id(), Siblings::from(node.versions(key)));
            }
            for (hint, kept) in node.hints().iter() {
                self.hints.entry((hint.key, node.id())).or_default().push(kept.version.clone());
            }
        }
    }
}

/// What a node has of a key whose replicas hold this.
fn held_by(replicas: &[(NodeId, Siblings)], node: NodeId) -> &[Version] {
    let held = replicas.iter().find(|(holder, _)| *holder == node);
    held.map_or(&[], |(_, held)| held.versions())
}

impl Judge<'_> {
    /// Compares the live replicas of a key again.
    #[inline(always)]
    fn compare(&mut self, key: KeyId, nodes: Inspector<'_>) {
        let replicas = self.replicas.replicas(key);
        let differs = self.live_differ(key, nodes, |owner| held_by(replicas, owner));
        debug_assert_eq!(differs, self.live_differ(key, nodes, |owner| nodes.of(owner).versions(key)));
        self.note_difference(key, differs, nodes);
    }

    pub(super) fn compare_all(&mut self, nodes: Inspector<'_>) {
        for key in (0..nodes.keys.len()).map(KeyId) {
            // In the middle of a step a node may have changed more than it has said so far.
            let differs = self.live_differ(key, nodes, |owner| nodes.of(owner).versions(key));
            self.note_difference(key, differs, nodes);
        }
    }

    /// Whether the live owners of a key hold different versions.
    #[inline(always)]
    fn live_differ<'v>(&self, key: KeyId, nodes: Inspector<'_>, held_by: impl Fn(NodeId) -> &'v [Version]) -> bool {
        let owners = self.replicas.owners(key, nodes.keys);
        let is_live = |owner: &&NodeId| !self.conditions.crashed[owner.index()];
        let mut live = owners.iter().filter(is_live).map(|&owner| held_by(owner));
        live.next().is_some_and(|first| live.any(|other| !same_versions(first, other)))
    }

    #[inline(always)]
    fn note_difference(&mut self, key: KeyId, differs: bool, nodes: Inspector<'_>) {
        let replicas = &mut self.replicas;
        let has_changed = match replicas.keys.get_mut(key.index()).and_then(|key| key.known.get_mut()) {
            Some(known) => std::mem::replace(&mut known.differ, differs) != differs,
            // The replicas of a key that nothing has happened to are equal.
            None if differs => !std::mem::replace(&mut replicas.replicated_mut(key).differ, true),
            None => false,
        };
        if has_changed {
            replicas.divergent_sum = replicas.divergent_sum(self.now);
            replicas.divergent_since = self.now;
            replicas.divergent = if differs { replicas.divergent + 1 } else { replicas.divergent - 1 };
        }
        if replicas.tolerated.1 != nodes.keys.len() {
            let tolerated = (1.0 - self.config.measure.converged_share) * f64::from(nodes.keys.len());
            replicas.tolerated = (tolerated as u64, nodes.keys.len());
        }
        if replicas.divergent > replicas.tolerated.0 {
            replicas.converged_since = None;
        } else if replicas.converged_since.is_none() {
            replicas.converged_since = Some(self.now);
        }
        self.numbers.divergent_max = self.numbers.divergent_max.max(replicas.divergent);
    }

    /// How many owners hold a write or a version that covers it.
    fn copies(&self, key: KeyId, version: &Version, nodes: Inspector<'_>) -> u64 {
        let replicas = self.replicas.replicas(key);
        let holds = |owner: &&NodeId| held_by(replicas, **owner).iter().any(|held| covers(held, version, self.scheme));
        self.replicas.owners(key, nodes.keys).iter().filter(holds).count() as u64
    }

    /// Whether all owners hold a write or a version that covers it on disk.
    pub(super) fn has_durable_copies(&self, key: KeyId, version: &Version, nodes: Inspector<'_>) -> bool {
        let replicas = self.replicas.replicas(key);
        let on_disk = |owner| nodes.of(owner).undone_by_crash(key).unwrap_or(held_by(replicas, owner));
        let holds = |owner: &NodeId| on_disk(*owner).iter().any(|held| covers(held, version, self.scheme));
        self.replicas.owners(key, nodes.keys).iter().all(holds)
    }

    /// A node has learnt of a membership change. The ring with the most changes counts.
    pub(super) fn on_placed(&mut self, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let is_newer = self.replicas.placement.as_ref().is_none_or(|known| {
            let rank = |placement: &Placement| (placement.in_force.len(), placement.pending.len());
            rank(placement) >= rank(known)
        });
        if !is_newer {
            return;
        }
        let is_first = self.replicas.placement.is_none();
        self.replicas.placement = Some(Rc::clone(placement));
        if is_first {
            self.replicas.begin(placement, nodes.keys);
        } else {
            self.compare_all(nodes);
            self.on_flushed(None, nodes);
        }
    }

    /// A replica's copy has changed.
    pub(super) fn on_applied(
        &mut self,
        node: NodeId,
        key: KeyId,
        (version, by): (&Version, AppliedBy),
        nodes: Inspector<'_>,
    ) {
        let siblings = nodes.of(node).table().siblings(key);
        let held = siblings.versions();
        let before = self.replicas.set(key, node, siblings.clone());
        let scheme = self.scheme;
        if let Some(lost) = before.iter().find(|old| !held.iter().any(|new| covers(new, old, scheme)))
            && !(held.is_empty() && self.tombstones_go)
        {
            let (node, key, lost) = (self.node_name(node), self.key_name(key), self.dot_name(lost.dot()));
            self.violated(Property::ReplicasNeverGoBack, || {
                format!("{node} has no longer {lost} of {key}, nor anything newer")
            });
        }
        if !held.contains(version) {
            self.has_deleted(node, key, version);
        }
        let durable = nodes.of(node).undone_by_crash(key).unwrap_or(held);
        let durable = durable.iter().any(|held| covers(held, version, scheme));
        match self.ghost.key_mut(key).find_mut(version) {
            None => self.is_invented(node, key, by),
            Some(write) => {
                if durable && !write.stored_by.contains(&node) {
                    write.stored_by.push(node);
                }
                if write.rare.is_some() {
                    self.follows(node, key, version, held);
                }
            }
        }
        if held.len() > 1 {
            self.are_siblings(node, key, held);
        }
        self.note_newest(key, version);
        self.settle_vulnerable(key, nodes);
        self.compare(key, nodes);
    }

    /// A replica has received what no coordinator had made.
    fn is_invented(&mut self, node: NodeId, key: KeyId, by: AppliedBy) {
        let (node, key) = (self.node_name(node), self.key_name(key));
        let is_repair = by == AppliedBy::ReadRepair;
        let property = if is_repair { Property::ReadRepairIsSound } else { Property::NoInventedValues };
        self.violated(property, || format!("{node} stored of {key} what no coordinator had made"));
    }

    /// Read repair sends existing versions only.
    pub(super) fn on_repair_sent(&mut self, node: NodeId, key: KeyId, version: &Version) {
        if self.ghost.find(key, version).is_none() {
            let (node, key) = (self.node_name(node), self.key_name(key));
            self.violated(Property::ReadRepairIsSound, || format!("{node} repairs {key} with a version of its own"));
        }
    }

    /// A replica that has a write of a session has, or has had, the versions that the session wrote and read before it.
    fn follows(&mut self, node: NodeId, key: KeyId, version: &Version, held: &[Version]) {
        let (scheme, tombstones_go) = (self.scheme, self.tombstones_go);
        let ghost = self.ghost.key_mut(key);
        let Some(write) = ghost.find(version) else { return };
        let missing = |which: usize| {
            let mut before = write.rare.iter().flat_map(|rare| &rare.before[which]);
            !write.out_of_order[which] && before.any(|version| !is_covered(held, version, scheme, tombstones_go))
        };
        let violated = [missing(0), missing(1)];
        if violated == [false; 2] {
            return;
        }
        let Some(op) = write.op else { return };
        if let Some(write) = ghost.find_mut(version) {
            write.out_of_order[0] |= violated[0];
            write.out_of_order[1] |= violated[1];
        }
        for (violated, property, guarantee, what) in [
            (violated[0], Property::MonotonicWrites, SessionGuarantee::MonotonicWrites, "its write before"),
            (violated[1], Property::WritesFollowReads, SessionGuarantee::WritesFollowReads, "what it had read before"),
        ] {
            if !violated {
                continue;
            }
            if let Some(place) = self.place_of(op) {
                self.numbers.each_open(place, |tally| tally.guarantees[guarantee as usize][1] += 1);
            }
            let (node, key, session) = (self.node_name(node), self.key_name(key), self.session_name(op.session()));
            self.violated(property, || format!("{node} holds a write of {session} to {key} without {what}"));
        }
    }

    /// Siblings are concurrent, and no more numerous than the chains of writes.
    fn are_siblings(&mut self, node: NodeId, key: KeyId, held: &[Version]) {
        let Some(ghost) = self.ghost.key(key) else { return };
        let chains = ghost.chains;
        let mut tombstones = held.iter().filter(|version| version.is_tombstone());
        let is_covered = tombstones.any(|tombstone| held.iter().any(|other| ghost.had_seen(tombstone, other)));
        if held.len() as u64 > u64::from(chains) {
            let (node, key, count) = (self.node_name(node), self.key_name(key), held.len());
            self.violated(Property::SiblingsBounded, || {
                format!("{node} holds {count} siblings of {key}, of {chains} chains of writes")
            });
        }
        if is_covered {
            let (node, key) = (self.node_name(node), self.key_name(key));
            self.violated(Property::TombstonesWin, || format!("{node} holds of {key} what its tombstone had seen"));
        }
    }

    /// A node has deleted a key that moved to others, or, if `dead`, expired tombstones.
    pub(super) fn on_removed(&mut self, node: NodeId, key: KeyId, dead: bool, nodes: Inspector<'_>) {
        let held = nodes.of(node).versions(key);
        let before = self.replicas.set(key, node, Siblings::from(held));
        if dead {
            before.iter().filter(|old| !held.contains(old)).for_each(|old| self.has_deleted(node, key, old));
            self.forget_tombstones(key, Some(nodes.of(node)));
        } else {
            self.leaves_another(node, key, &before);
        }
        self.compare(key, nodes);
    }

    /// A replica has deleted a tombstone with all that it covered.
    fn has_deleted(&mut self, node: NodeId, key: KeyId, tombstone: &Version) {
        self.ghost.key_mut(key).had(node, tombstone, self.scheme);
    }

    /// Every version that a node deletes after a transfer is held by another node, running or not: data on the disk of
    /// a stopped node is not lost. The number of holders does not matter, since a copy may arrive where one exists.
    fn leaves_another(&mut self, node: NodeId, key: KeyId, before: &[Version]) {
        let missed = before.iter().find(|version| {
            let mut others = self.replicas.anywhere(key, |other| other != node);
            !others.any(|held| self.ghost.stands_for(key, held, version, self.scheme))
        });
        if let Some(version) = missed {
            let (node, key, dot) = (self.node_name(node), self.key_name(key), self.dot_name(version.dot()));
            self.violated(Property::OwnershipKept, || {
                format!("{node} gave up {dot} of {key}, and nobody else holds it")
            });
        }
    }

    /// A truncated clock has lost its oldest entries, but never the writer's own.
    pub(super) fn drops_the_oldest(&mut self, node: NodeId, key: KeyId, version: &Version) {
        let own = version.dot().actor;
        let oldest_kept =
            version.clock().entries().iter().filter(|entry| entry.actor != own).map(|entry| entry.at_ms).min();
        let youngest_gone = version.evicted().iter().map(|entry| entry.at_ms).max();
        if youngest_gone.zip(oldest_kept).is_some_and(|(gone, kept)| gone > kept) {
            let (node, key) = (self.node_name(node), self.key_name(key));
            self.violated(Property::TruncationDropsOldest, || {
                format!("{node} truncated the clock of a write of {key}, and an older entry stayed")
            });
        }
    }

    /// A stand-in has stored a hint.
    pub(super) fn on_hint_stored(&mut self, node: NodeId, key: KeyId, version: &Version, nodes: Inspector<'_>) {
        if let Some(write) = self.ghost.key_mut(key).find_mut(version) {
            write.rare.get_or_insert_default().hinted_by.push(node);
        }
        self.replicas.set_hints(key, nodes.of(node));
    }

    /// A hint has expired.
    pub(super) fn on_hint_expired(&mut self, node: NodeId, key: KeyId, nodes: Inspector<'_>) {
        self.loses_hints(key, nodes.of(node), LossCause::HintExpired);
        self.forget_what_is_nowhere(key, Some(nodes.of(node)));
    }

    /// A stand-in has lost hints for a key that were not delivered.
    fn loses_hints(&mut self, key: KeyId, stand_in: Inspected<'_>, cause: LossCause) {
        let before = self.replicas.set_hints(key, stand_in);
        let is_left = |version: &WeakVersion| stand_in.hints().of_key(key).any(|held| version.is(held));
        let is_lost = |version: &WeakVersion| before.iter().any(|hint| version.is(hint)) && !is_left(version);
        self.ghost.key_mut(key).befalls(cause, is_lost);
    }

    /// Notes the newest version that any replica has stored: under last write wins it must survive.
    fn note_newest(&mut self, key: KeyId, version: &Version) {
        if matches!(self.scheme, Scheme::LastWriteWins) {
            let newest = entry_of(&mut self.conditions.newest, key.index());
            if newest.as_ref().is_none_or(|newest| !covers(newest, version, self.scheme)) {
                *newest = Some(version.clone());
                // This includes writes that only stand-ins hold: their hints are outdated when they arrive.
                self.ghost.key_mut(key).overtakes(version, self.scheme);
            } else {
                self.look_whether_hidden(key, version);
            }
        }
    }

    /// Under last write wins a version is lost to a newer one that had not seen it.
    pub(super) fn look_whether_hidden(&mut self, key: KeyId, version: &Version) {
        if let Some(Some(newest)) = self.conditions.newest.get(key.index())
            && !covers(version, newest, self.scheme)
        {
            self.ghost.key_mut(key).hides(newest, version, LossCause::LastWriteWins);
        }
    }

    /// Counts the copies of a write at its acknowledgement, and watches it until N owners have it on disk.
    pub(super) fn count_copies_at_ack(&mut self, key: KeyId, version: &Version, nodes: Inspector<'_>) {
        let copies = self.copies(key, version, nodes);
        self.numbers.copies_at_ack.record(copies);
        self.note_copies(key, version, copies);
        if self.has_durable_copies(key, version, nodes) {
            self.numbers.vulnerability.record(0);
        } else {
            self.is_vulnerable(key, version, false);
        }
    }

    /// Notes the number of copies of a write: the fewest so far, and whether that was ever below its W.
    fn note_copies(&mut self, key: KeyId, version: &Version, copies: u64) {
        let Some(write) = self.ghost.key_mut(key).find_mut(version) else { return };
        let before = write.fewest_copies.map(u64::from);
        write.fewest_copies = Some(before.map_or(copies, |before| before.min(copies)) as u8);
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
        let here = nodes.of(node);
        let cause = match crash {
            None | Some(DiskFate::Lost) => LossCause::DiskLoss,
            Some(DiskFate::Kept | DiskFate::TailLost) => LossCause::Unflushed,
        };
        let mut lost_some = Vec::new();
        for key in self.replicas.changed(here) {
            let held = here.versions(key);
            let before = self.replicas.set(key, node, Siblings::from(held));
            if before.is_empty() {
                // The crash has undone a removal.
                continue;
            }
            let is_in = |held: &[Version], version: &WeakVersion| held.iter().any(|held| version.is(held));
            self.ghost.key_mut(key).befalls(cause, |version| is_in(&before, version) && !is_in(held, version));
            lost_some.push(key);
        }
        // Before those that are nowhere any more are forgotten.
        lost_some.iter().for_each(|&key| self.lacks_copies_again(key, nodes));
        if crash.is_none_or(|fate| fate == DiskFate::Lost) {
            for key in self.replicas.hinted_keys(node) {
                self.loses_hints(key, here, LossCause::StandInCrash);
            }
            for key in (0..nodes.keys.len()).map(KeyId) {
                self.forget_what_is_nowhere(key, Some(here));
            }
        }
        for &key in &lost_some {
            self.recount(key, nodes);
            self.compare(key, nodes);
        }
    }

    /// Counts the copies of the current versions of a key again.
    fn recount(&mut self, key: KeyId, nodes: Inspector<'_>) {
        let Some(ghost) = self.ghost.key(key) else { return };
        for version in ghost.standing_writes().cloned().collect::<Vec<_>>() {
            let copies = self.copies(key, &version, nodes);
            self.note_copies(key, &version, copies);
        }
    }

    /// Forgets acknowledged writes that no node has any more, which would otherwise accumulate.
    pub(super) fn forget_what_is_nowhere(&mut self, key: KeyId, here: Option<Inspected<'_>>) {
        if self.ghost.touched(key).is_none_or(|ghost| ghost.standing.len() < 2) {
            return;
        }
        let mut standing = std::mem::take(&mut self.ghost.key_mut(key).standing);
        standing.retain(|version| {
            let mut anywhere = self.replicas.anywhere_now(key, here);
            anywhere.any(|held| self.ghost.stands_for(key, held, version, self.scheme))
        });
        self.ghost.key_mut(key).standing = standing;
    }

    /// Counts the copies of the current versions at the end.
    pub(super) fn count_copies_at_the_end(&mut self, nodes: Inspector<'_>) {
        let mut all = [0u64; 2];
        let mut least: Option<u64> = None;
        for (key, ghost) in self.ghost.all_touched() {
            let n = self.replicas.owners(key, nodes.keys).len() as u64;
            let mut count = |writes: u64, copies: u64| {
                all[0] += writes;
                all[1] += if copies < n { writes } else { 0 };
                least = Some(least.map_or(copies, |least| least.min(copies)));
            };
            let there = ghost.puts_in(self.replicas.anywhere(key, |_| true));
            for version in ghost.standing_writes().filter(|version| ghost.is_among(&there, version)) {
                count(1, self.copies(key, version, nodes));
            }
            let is_deleted = |put: Event| self.tombstones_go && ghost.deleted.has(put);
            for (_, put) in ghost
                .acked_without(&there)
                .filter(|(at, put)| !put.is_hidden() && !is_deleted(*at) && !ghost.replaced.has(*at))
            {
                count(put.acked.into(), 0);
            }
        }
        self.numbers.standing_and_below_n = all;
        self.numbers.copies_end_min = least;
    }

    /// How long the cluster took to converge, and how far its replicas diverged.
    pub(super) fn measure_convergence(&mut self, quiet_since: SimTime) {
        use crate::measure::judged::Converged;
        self.numbers.divergent_end = self.replicas.divergent;
        self.numbers.divergent_by_bucket.push(self.numbers.divergent_end);
        let length = self.now.0.max(1);
        self.numbers.divergent_mean = self.replicas.divergent_sum(self.now) as f64 / length as f64;
        self.numbers.converged = match self.replicas.converged_since {
            _ if self.numbers.acked == 0 => Converged::Nothing,
            Some(since) => Converged::After(Span(since.0.saturating_sub(quiet_since.0))),
            None => Converged::Never,
        };
    }
}
