//! The state at the end of a run: lost writes and their causes, replicas that differ, pending hints, leaks.

use std::collections::{BTreeMap, BTreeSet};

use super::ground_truth::{AckedDelete, ContentKind, EarlyLoss, WriteRecord, WriteStatus};
use super::widening::WideningTracker;
use super::{Judge, NameResolver, entry_of};
use crate::check::linear::online::KeyVerdict;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{BacklogKind, Ending};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::{pluralize, span};
use crate::measure::judged::{MIN_SETTLE, REPAIR_SETTLE_TIME};
use crate::measure::metrics::LossCause;
use crate::protocol::stats::Stats;
use crate::ring::Placement;
use crate::version::siblings::same_versions;
use crate::version::{Dot, Scheme, Version};

/// A suspicion that has lasted this long without a fault counts as permanent.
const STUBBORN: Span = Span::from_secs(10);

impl Judge<'_> {
    /// Judges the final state of the nodes.
    pub(super) fn check_final_state(&mut self, ending: &Ending<'_>) {
        let Ending { nodes, up, .. } = *ending;
        debug_assert!(!self.has_stale_vulnerable_write(nodes), "a write has become durable unnoticed");
        // Of a key that nobody wrote there is nothing to say but whether its replicas are equal.
        self.replicas.reload_from_nodes(nodes, &self.truth.keys);
        self.found.backlog = ending.backlog.or(self.were_clients_late().then_some(BacklogKind::Clients));
        self.numbers.has_backlog = self.found.backlog.is_some();
        self.numbers.may_still_converge = self.may_still_converge(ending);
        self.found.backlog = self.found.backlog.or(self.are_all_hints_new(nodes).then_some(BacklogKind::Hints));
        self.check_operations(ending);
        self.check_messages(ending);
        self.check_hints(nodes);
        self.check_trees(nodes);
        if let Some(placement) = ending.placement {
            self.check_members(nodes, up, placement);
            self.check_waiting_hints(nodes, up, placement);
            self.check_replicas(ending, placement);
            self.check_newest_survives(nodes, up, placement);
        }
        self.check_for_lost_writes(ending);
        self.sessions.removed_items.count_final_resurrections(&|key| self.replicas.reconciled(key, self.scheme));
        self.count_final_copies();
        self.count_remaining_vulnerable();
        self.count_lagging_keys(ending);
        self.measure_convergence(self.conditions.last_change);
    }

    /// Whether operations that waited in a queue have left the cluster less than half of its time to settle.
    fn were_clients_late(&self) -> bool {
        let grace = Span(self.config.settle.0 / 2).max(Span::from_secs(1));
        !self.config.groups.is_empty()
            && self.config.duration.is_some_and(|end| self.sessions.last_active_at.0.saturating_sub(end.0) > grace.0)
    }

    /// The checks that take long: linearizability and widening.
    pub(super) fn finish_histories(&mut self) {
        self.numbers.widening = self.widenings.take().map(WideningTracker::finish);
        if let Some(linear) = self.linear.take() {
            let verdicts = linear.finish();
            let of = |wanted: fn(&KeyVerdict) -> bool| -> u64 {
                let keys = verdicts.iter().filter(|(_, verdict)| wanted(verdict));
                keys.map(|(key, _)| self.config.keys.weight(*key)).sum()
            };
            let undecided = of(|verdict| matches!(verdict, KeyVerdict::Undecided));
            let illegal = of(|verdict| matches!(verdict, KeyVerdict::Illegal { .. }));
            self.numbers.linearizable = Some([illegal, undecided]);
            self.found.undecided = undecided;
            for (key, verdict) in verdicts {
                let KeyVerdict::Illegal { witness, .. } = verdict else { continue };
                let name = self.key_name(key);
                let op = NameResolver::new(self.config).operation(OpId(witness));
                self.found.add_at(Property::Linearizable, None, &[op, name], || {
                    format!("operation {op} on {name} cannot be linearized")
                });
            }
        }
    }

    /// Whether there are hints, and all were stored in the second half of the cool-down, less than two scans ago.
    fn are_all_hints_new(&self, nodes: Inspector<'_>) -> bool {
        let Some(every) = self.config.node.hints.and_then(|hints| hints.scan_every) else { return false };
        let recently = Span(every.0.saturating_mul(2).min(self.config.settle.0 / 2));
        let oldest = nodes.iter().filter_map(|node| node.hints().oldest_at()).min();
        oldest.is_some_and(|oldest| self.now.since(oldest) < recently)
    }

    /// Whether the run ended so soon that replicas which differ say nothing about the cluster.
    fn may_still_converge(&self, ending: &Ending<'_>) -> bool {
        let has_rounds = self.config.node.anti_entropy.is_some_and(|repair| repair.every.is_some());
        let repairs = has_rounds || ending.nodes.iter().any(|node| !node.hints().owners().is_empty());
        self.may_write_be_under_way(ending) || repairs && self.config.settle < REPAIR_SETTLE_TIME
    }

    fn may_write_be_under_way(&self, ending: &Ending<'_>) -> bool {
        if self.numbers.has_backlog {
            return true;
        }
        // A cool-down that is so short is not examined for a backlog.
        self.config.settle < MIN_SETTLE
            && (ending.under_way > 0
                || ending.nodes.iter().any(|node| node.requests_open() > 0)
                || self.conditions.has_active_faults())
    }

    fn check_operations(&mut self, ending: &Ending<'_>) {
        let unfinished = ending.unfinished.iter().filter(|op| op.has_started).count() as i64;
        let open = self.sessions.in_flight_count();
        if open != unfinished {
            self.found.add(Property::OperationsConserved, || {
                format!("operations do not add up: {open} still open, {unfinished} counted as unfinished")
            });
        }
    }

    fn check_messages(&mut self, ending: &Ending<'_>) {
        let traffic = ending.network.all();
        let arrived = ending.arrived;
        let under_way = ending.under_way;
        if traffic.messages + traffic.duplicated != arrived + traffic.lost() + under_way {
            self.found.add(Property::MessagesConserved, || {
                let sent = traffic.messages + traffic.duplicated;
                format!(
                    "messages do not add up: {sent} sent, {arrived} arrived, {} lost, {under_way} in flight",
                    traffic.lost()
                )
            });
        }
    }

    fn check_hints(&mut self, nodes: Inspector<'_>) {
        let mut sums = Stats::default();
        for node in nodes.iter() {
            sums.add(node.stats());
        }
        let pending: u64 = nodes.iter().map(|node| node.hints().weighted_len()).sum();
        let gone = sums.hints_delivered + sums.hints_expired + sums.hints_lost + sums.hints_replaced;
        if sums.hints_created != gone + pending {
            self.found.add(Property::HintsConserved, || {
                format!("hints do not add up: {} created, {gone} accounted for, {pending} pending", sums.hints_created)
            });
        }
    }

    /// Running nodes have received their hints, and hints for nodes that left have gone to the current owners.
    fn check_waiting_hints(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        if self.conditions.has_active_faults() {
            return;
        }
        // Nodes that are not members learn of changes late or never.
        for node in nodes.iter().filter(|node| up[node.id().index()] && placement.ring.is_member(node.id())) {
            for owner in node.hints().owners() {
                let has_left = !placement.ring.is_member(owner);
                if has_left || up[owner.index()] {
                    let why = if has_left { "has left" } else { "is up" };
                    let count = node.hints().of_owner(owner).count();
                    let node = self.node_name(node.id());
                    let owner = self.node_name(owner);
                    self.found.add_at(Property::HintsFindOwners, None, &[node, owner], || {
                        format!("at the end {node} still holds {} for {owner}, which {why}", pluralize(count, "hint"))
                    });
                }
            }
        }
    }

    /// The incrementally updated tree sums equal the sums over the stored keys.
    fn check_trees(&mut self, nodes: Inspector<'_>) {
        // By segment: the sum over a node's keys less its root. Each node leaves it at 0.
        let mut errors: Vec<u64> = Vec::new();
        for (node, kept) in nodes.iter().filter_map(|node| Some((node, node.roots()?))) {
            let keys = node.table().keys_sorted();
            let stored = keys.iter().map(|&key| (nodes.keys.segment(key), node.table().hash(key)));
            for (segment, hash) in
                stored.chain(kept.segments().map(|segment| (segment, kept.root(segment).wrapping_neg())))
            {
                let error = entry_of(&mut errors, segment.index());
                *error = error.wrapping_add(hash);
            }
            let segments = keys.iter().map(|&key| nodes.keys.segment(key)).chain(kept.segments());
            let wrong = segments.filter(|segment| std::mem::take(&mut errors[segment.index()]) != 0).min();
            if let Some(segment) = wrong {
                let name = self.node_name(node.id());
                self.found.add_at(Property::TreesAgree, None, &[name], || {
                    format!("the Merkle tree of {name} for range {} does not match its keys", segment.0)
                });
            }
        }
    }

    /// Leaks, and suspicions that were never withdrawn.
    fn check_members(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        // Nodes that are not members learn of changes late or never.
        let members = nodes.iter().filter(|node| up[node.id().index()] && placement.ring.is_member(node.id()));
        let mut views: Vec<u128> = members.map(|node| node.view().hash()).collect();
        sort::ascending(&mut views);
        views.dedup();
        if views.len() > 1 {
            self.found.add(Property::ViewsConverge, || {
                format!("at the end the running members have {} different membership views", views.len())
            });
        }
        let is_fault_free = !self.conditions.has_active_faults();
        let quiet_for = self.now.since(self.conditions.last_heal.unwrap_or(SimTime::ZERO));
        for node in nodes.iter().filter(|node| up[node.id().index()]) {
            let requests = node.requests_open();
            let exchanges = node.exchanges_open();
            if requests > 0 || exchanges > nodes.count() {
                let name = self.node_name(node.id());
                self.found.add_at(Property::NothingLeaks, None, &[name], || {
                    let requests = pluralize(requests, "request");
                    let exchanges = pluralize(exchanges, "exchange");
                    format!("at the end {name} still has {requests} and {exchanges} open")
                });
            }
            if !is_fault_free || !placement.ring.is_member(node.id()) {
                continue;
            }
            for suspect in node.suspects() {
                let since =
                    self.conditions.suspected_since.get(&(node.id(), suspect)).copied().unwrap_or(SimTime::ZERO);
                let age = self.now.since(since).min(quiet_for);
                if self.conditions.is_up(suspect)
                    && placement.ring.is_member(suspect)
                    && age >= STUBBORN + self.config.node.detector.announces_within().unwrap_or_default()
                {
                    let node = self.node_name(node.id());
                    let suspect = self.node_name(suspect);
                    self.found.add_at(Property::DetectorIsSound, None, &[node, suspect], || {
                        format!("at the end {node} suspects {suspect}, which has been healthy for {}", span(age))
                    });
                }
            }
        }
    }

    /// All replicas of a key are equal, and none holds a version that was replaced.
    fn check_replicas(&mut self, ending: &Ending<'_>, placement: &Placement) {
        let Ending { nodes, up, .. } = *ending;
        let n = placement.ring.replicas();
        for key in self.replicas.possibly_divergent_keys(nodes, &placement.ring) {
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), n);
            let mut live = owners.iter().filter(|owner| up[owner.index()]);
            let Some(first) = live.next() else { continue };
            let mut held = nodes.node(*first).versions(key);
            if let Some(other) = live.find(|other| !same_versions(held, nodes.node(**other).versions(key))) {
                let is_first = self.found.of(Property::Convergence).is_none();
                let why = if is_first { self.why_different(key, [*first, *other], nodes) } else { String::new() };
                let involved = [self.key_name(key), self.node_name(*first), self.node_name(*other)];
                self.violated(Property::Convergence, &involved, || why);
                // The next read or repair would spread a deleted value against which no tombstone is left.
                let mut copies =
                    owners.iter().filter(|owner| up[owner.index()]).map(|owner| nodes.node(*owner).versions(key));
                match copies.find(|copy| self.has_returned_unread(key, copy)) {
                    Some(copy) if !self.may_write_be_under_way(ending) => held = copy,
                    _ => continue,
                }
            }
            let Some(truth) = self.truth.key(key) else { continue };
            let mut writes = held.iter().filter_map(|version| Some((version, truth.find(version)?.event)));
            let has_returned = |(version, event): &(&Version, _)| {
                truth.replaced.contains(*event) && !(version.is_tombstone() && truth.is_deleted(*event))
            };
            if let Some((old, event)) = writes.find(has_returned) {
                if self.has_returned_unread(key, held) {
                    self.numbers.resurrected += 1;
                    self.numbers.resurrected_lasting += 1;
                }
                let (property, by) = if truth.is_deleted(event) {
                    (Property::NoResurrectedDeletes, "delete")
                } else {
                    (Property::NoResurrectedSiblings, "write")
                };
                let key = self.key_name(key);
                let old = self.dot_name(old.dot());
                let example = || format!("at the end {key} holds {old}, which an acknowledged {by} had replaced");
                self.found.add_at(property, None, &[key], example);
            }
        }
    }

    /// Whether a deleted value is among these versions for good, and no read has counted its return.
    fn has_returned_unread(&self, key: KeyId, held: &[Version]) -> bool {
        let Some(truth) = self.truth.key(key) else { return false };
        let is_stored = |delete: &AckedDelete| {
            self.replicas.all_versions(key, |_| true).any(|version| truth.includes(version, delete.put))
        };
        let values = held.iter().filter(|version| !version.is_tombstone()).filter_map(|version| truth.find(version));
        values.filter(|write| truth.is_deleted(write.event)).any(|write| {
            let mut deletes = truth.deletes().iter().filter(|delete| delete.past.contains(write.event));
            deletes.all(|delete| !delete.resurrected && !is_stored(delete))
        })
    }

    /// Why two replicas of a key differ.
    fn why_different(&self, key: KeyId, pair: [NodeId; 2], nodes: Inspector<'_>) -> String {
        let dots = |node: NodeId| -> Vec<String> {
            let held = nodes.node(node).versions(key);
            held.iter().map(|version| self.dot_name(version.dot()).to_string()).collect()
        };
        let [left, right] = pair.map(|node| format!("{} has [{}]", self.node_name(node), dots(node).join(", ")));
        let waiting = nodes.iter().flat_map(|node| {
            node.hints().owners().into_iter().map(move |owner| (node, owner, node.hints().of_owner(owner).count()))
        });
        let mut hints: Vec<String> = waiting
            .map(|(node, owner, count)| {
                let hints = pluralize(count, "hint");
                format!("{} holds {hints} for {}", self.node_name(node.id()), self.node_name(owner))
            })
            .collect();
        if self.conditions.has_active_faults() {
            hints.push("a fault is still active".into());
        }
        let hints = if hints.is_empty() { String::new() } else { format!("; {}", hints.join(", ")) };
        format!("key {}: {left}, {right}{hints}", self.key_name(key))
    }

    /// Acknowledged writes that no node has, directly or in a version that stands for them. What is on the disk of a
    /// crashed or paused node is out of reach, and not lost, unless the node is banned. Stranded writes are lost too.
    fn check_for_lost_writes(&mut self, ending: &Ending<'_>) {
        let up = ending.up;
        self.mark_banned_copies_at_risk();
        let mut lost = BTreeMap::new();
        let mut masked = BTreeMap::new();
        for (key, truth) in self.truth.touched_keys() {
            let there = truth.covered_puts(self.usable_copies(key), self.tombstones_go, &self.memo);
            let is_deleted = !truth.deletes().is_empty() && self.is_deleted(key);
            // A tombstone may be discarded on arrival, unseen. Under last write wins that is assumed if nothing befell it.
            let is_kept = |write: &&WriteRecord| {
                let is_redundant = is_deleted || write.early_loss == Some(EarlyLoss::Redundant);
                if write.content == ContentKind::Tombstone && is_redundant && !there.contains(write.put) {
                    return false;
                }
                !(self.tombstones_go && truth.is_deleted(write.put))
                    || self.scheme == Scheme::LastWriteWins && truth.loss_cause(write.put) != LossCause::Unexplained
            };
            let mut stranded = BTreeSet::new();
            if self.replicas.has_non_owner_copies(key) {
                for write in self.stranded_writes(key, truth, ending) {
                    stranded.insert(write.put);
                    lost.entry((key, LossCause::Stranded, false)).or_insert((0, write.dot, write.op)).0 +=
                        write.acked_count;
                }
            }
            if up.contains(&false) {
                let held = self.replicas.all_versions(key, |node| up[node.index()] && !self.is_banned(node));
                let in_reach = truth.covered_puts(held, self.tombstones_go, &self.memo);
                let is_away = |write: &&WriteRecord| {
                    there.contains(write.put) && !in_reach.contains(write.put) && !stranded.contains(&write.put)
                };
                let away = truth.acked_writes_not_in(&in_reach.seen).filter(is_kept).filter(is_away);
                self.numbers.unreachable += away.map(|write| u64::from(write.acked_count)).sum::<u64>();
            }
            if let Some(lost) = &mut self.numbers.lost_initial_values {
                *lost += u64::from(truth.is_initial_value_lost(&there.seen, self.tombstones_go))
                    * self.config.keys.weight(key);
            }
            for put in truth.acked_writes_not_in(&there.seen).filter(is_kept) {
                if stranded.contains(&put.put) {
                    continue;
                }
                if there.contains(put.put) {
                    self.numbers.overwritten += u64::from(put.acked_count);
                    continue;
                }
                let cause = truth.loss_cause(put.put);
                let is_buried = cause == LossCause::Tombstone
                    || cause == LossCause::LastWriteWins
                        && self.replicas.stored_versions(key).all(Version::is_tombstone);
                let (count, ..) = lost
                    .entry((key, cause, is_buried && put.content == ContentKind::Recreation))
                    .or_insert((0, put.dot, put.op));
                *count += put.acked_count;
            }
            let masked_before = (self.numbers.masked_writes, masked.len());
            for (put, how) in truth.early_losses() {
                match (how, is_kept(&put) && !there.contains(put.put) || stranded.contains(&put.put)) {
                    (EarlyLoss::Shadowed, true) => self.numbers.shadowed_and_lost += u64::from(put.acked_count),
                    // `shadowed.writes` lacks them, and they have violated the property already.
                    (EarlyLoss::ShadowedUnmeasured, false) => self.numbers.masked_writes += u64::from(put.acked_count),
                    (EarlyLoss::Missing(cause), false) => {
                        masked.entry((key, cause)).or_insert((0, put.op)).0 += put.acked_count
                    }
                    _ => {}
                }
            }
            self.numbers.masked_keys += u64::from((self.numbers.masked_writes, masked.len()) != masked_before);
            // A write that failed but is stored in the end has taken effect.
            if !truth.has_writes() {
                continue;
            }
            let stored = self.replicas.stored_versions(key).filter_map(|version| truth.find(version));
            for write in stored.filter(|write| {
                matches!(write.status, WriteStatus::Unknown | WriteStatus::Refused) && !write.read_before_ack
            }) {
                if let Some(place) = self.sessions.count_phantom(write) {
                    self.numbers.each_open(place, |tally| tally.phantoms += 1);
                }
            }
        }
        self.report_lost(lost);
        self.report_masked(masked);
    }

    /// Takes the number of lost writes by key, cause and whether the tombstone of an earlier delete hides them, with the first of them.
    fn report_lost(&mut self, lost: BTreeMap<(KeyId, LossCause, bool), (u32, Dot, OpId)>) {
        for ((key, cause, recreates), (count, dot, op)) in lost {
            self.numbers.record_lost(cause, count.into());
            let key = self.key_name(key);
            let dot = self.dot_name(dot);
            let session = self.session_name(op.session());
            let example = || {
                let more = if count > 1 {
                    format!(", nor {}", pluralize(u64::from(count - 1), "other write"))
                } else {
                    String::new()
                };
                let holder = if cause == LossCause::Stranded { "owner" } else { "node" };
                format!(
                    "no {holder} holds write {dot} of {key}, acknowledged to {session}{more} (cause: {})",
                    cause.word()
                )
            };
            let involved = [key, self.write_name(op)];
            self.found.add_at(Property::NoLostAcknowledgedWrites, None, &involved, example);
            if !super::allowed_losses::is_allowed(cause, self.config) {
                self.found.add_at(Property::LossesAreExplained, None, &involved, example);
            }
            if cause == LossCause::Truncation {
                self.found.add_at(Property::PruningIsSafe, None, &involved, example);
            }
            if recreates {
                self.found.add_at(Property::RecreatedKeysSurvive, None, &involved, example);
            }
        }
    }

    /// Under last write wins all running owners hold the greatest version that any replica has ever stored.
    fn check_newest_survives(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        for (key, newest) in self.conditions.newest_versions.iter() {
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), placement.ring.replicas());
            let lacks = |owner: &&NodeId| {
                up[owner.index()] && !nodes.node(**owner).versions(key).iter().any(|held| held.same(newest))
            };
            if let Some(owner) = owners.iter().find(lacks).copied()
                && !self.tombstones_go
            {
                let owner = self.node_name(owner);
                let key = self.key_name(key);
                let dot = self.dot_name(newest.dot());
                self.found.add_at(Property::NewestWriteWins, None, &[owner, key], || {
                    format!("at the end {owner} lacks the newest write of {key}, {dot}")
                });
            }
        }
    }
}
