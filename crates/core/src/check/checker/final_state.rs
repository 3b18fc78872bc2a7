//! End-of-run checks: lost writes and their causes, divergent replicas, pending hints and leaks.

use std::collections::{BTreeMap, BTreeSet};

use super::anomalies::{Anomaly, AnomalyKind};
use super::ground_truth::{AckedDelete, ContentKind, EarlyLoss, WriteRecord, WriteStatus, covers};
use super::widening::WideningTracker;
use super::{Checker, NameResolver, entry_of};
use crate::check::linear::KeyVerdict;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{BacklogKind, FinalState};
use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::checker_metrics::{MIN_SETTLE, REPAIR_SETTLE_TIME};
use crate::measure::humanize::{pluralize, span};
use crate::measure::metrics::LossCause;
use crate::protocol::config::REPAIR_ROUNDS;
use crate::protocol::operation::operation_of;
use crate::protocol::stats::Stats;
use crate::ring::{Placement, Ring};
use crate::version::siblings::same_versions;
use crate::version::{Dot, Scheme, Version};

/// A suspicion that lasts this long without a fault counts as permanent.
const PERMANENT_SUSPICION_AGE: Span = Span::from_secs(10);

/// Writes of one key that were lost in the same way. `dot` and `op` identify the first.
struct LostWrites {
    count: u32,
    dot: Dot,
    op: OpId,
    are_all_shadowed: bool,
}

impl LostWrites {
    fn new(first: &WriteRecord) -> Self {
        Self { count: 0, dot: first.dot, op: first.op, are_all_shadowed: true }
    }

    fn add(&mut self, write: &WriteRecord) {
        self.count += write.acked_count;
        self.are_all_shadowed &= matches!(write.early_loss, Some(EarlyLoss::Shadowed | EarlyLoss::ShadowedUnmeasured));
    }
}

/// The items that lost writes had added.
#[derive(Default)]
struct ItemLosses {
    items: u64,
    /// Each write with the cause of its loss, and whether a later write has masked that.
    writes: Vec<(KeyId, OpId, LossCause, bool)>,
}

impl ItemLosses {
    fn add(&mut self, key: KeyId, write: &WriteRecord, cause: LossCause, is_masked: bool) {
        if write.acked_items() > 0 {
            self.items += write.acked_items();
            self.writes.push((key, write.op, cause, is_masked));
        }
    }
}

impl Checker<'_> {
    /// Runs all checks on the nodes' final state.
    pub(super) fn check_final_state(&mut self, ending: &FinalState<'_>) {
        let FinalState { nodes, up, .. } = *ending;
        debug_assert!(!self.has_stale_vulnerable_write(nodes), "a durable write is still tracked as vulnerable");
        self.track_least_replicated_read_only_key();
        // Unwritten keys need only the replica equality check.
        self.replicas.reload_from_nodes(nodes, &self.truth.keys);
        self.violations.backlog = ending.backlog.or(self.were_clients_late().then_some(BacklogKind::Clients));
        self.violations.has_failed_start = ending.has_failed_start;
        self.metrics.has_backlog = self.violations.backlog.is_some();
        self.metrics.may_still_converge = self.may_still_converge(ending);
        self.violations.backlog =
            self.violations.backlog.or(self.are_all_hints_new(nodes).then_some(BacklogKind::Hints));
        self.check_operations(ending);
        self.check_messages(ending);
        let mut totals = Stats::default();
        for node in nodes.iter() {
            totals.add(node.stats());
        }
        self.opportunities.record_totals(&totals);
        self.check_hints(nodes, &totals);
        if self.is_requested(Property::TreesAgree) {
            self.check_trees(nodes);
        }
        if let Some(placement) = ending.placement {
            self.check_members(nodes, up, placement);
            self.check_waiting_hints(nodes, up, placement);
            self.check_replicas(ending, placement);
            if self.is_requested(Property::NewestWriteWins) {
                self.check_newest_survives(nodes, up, placement);
            }
        }
        self.check_for_lost_writes(ending);
        self.sessions.removed_items.count_final_resurrections(&|key| self.replicas.reconciled(key, self.scheme));
        self.list_returned_items(None);
        self.count_final_copies();
        self.count_remaining_vulnerable();
        self.count_lagging_keys(ending);
        self.measure_convergence(self.fault_state.last_change);
    }

    /// Returns whether queued operations used up more than half of the settle period, and more than a second.
    fn were_clients_late(&self) -> bool {
        let grace = Span(self.config.settle.0 / 2).max(Span::from_secs(1));
        !self.config.groups.is_empty()
            && self.config.duration.is_some_and(|end| self.sessions.last_active_at.0.saturating_sub(end.0) > grace.0)
    }

    /// Runs the expensive history analyses: linearizability and widening.
    pub(super) fn finish_histories(&mut self) {
        self.metrics.widening = self.widening_tracker.take().map(WideningTracker::finish);
        if let Some(linear) = self.linear.take() {
            let verdicts = linear.finish();
            let count_keys = |predicate: fn(&KeyVerdict) -> bool| -> u64 {
                let keys = verdicts.iter().filter(|(_, verdict)| predicate(verdict));
                keys.map(|(key, _)| self.config.keys.weight(*key)).sum()
            };
            let undecided = count_keys(|verdict| matches!(verdict, KeyVerdict::Undecided));
            let illegal = count_keys(|verdict| matches!(verdict, KeyVerdict::Illegal { .. }));
            self.metrics.linearizable = Some([illegal, undecided]);
            self.violations.undecided = undecided;
            for (key, verdict) in verdicts {
                let KeyVerdict::Illegal { witness, .. } = verdict else { continue };
                let name = self.key_name(key);
                let op = NameResolver::new(self.config).operation(OpId(witness));
                self.violations.add_at(Property::Linearizable, None, &[op, name], || {
                    format!("operation {op} on {name} cannot be linearized")
                });
            }
        }
    }

    /// Returns whether hints exist and all are younger than both two scan intervals and half the settle period.
    fn are_all_hints_new(&self, nodes: Inspector<'_>) -> bool {
        let Some(scan_interval) = self.config.node.hints.and_then(|hints| hints.scan_every) else { return false };
        let max_age = Span(scan_interval.0.saturating_mul(2).min(self.config.settle.0 / 2));
        let oldest = nodes.iter().filter_map(|node| node.hints().oldest_at()).min();
        oldest.is_some_and(|oldest| self.now.since(oldest) < max_age)
    }

    /// Returns whether the run ended too early for divergent replicas to be conclusive.
    fn may_still_converge(&self, ending: &FinalState<'_>) -> bool {
        let settle = self.config.settle;
        let is_too_short = |every: Option<Span>, rounds: u64| {
            settle < REPAIR_SETTLE_TIME || every.is_some_and(|every| settle.0 / every.0.max(1) < rounds)
        };
        let awaits_exchange = self.config.node.anti_entropy.is_some_and(|repair| {
            let ring = ending.placement.map(|placement| &placement.ring);
            let (ranges, n) = ring.map_or((0, 0), |ring| (ring.range_ends().len() as u64, ring.replicas()));
            let rounds = repair.pairs.rounds_to_meet(self.config.node_names.len(), ranges, n);
            repair.every.is_some() && is_too_short(repair.every, rounds)
        });
        let awaits_hints = ending.nodes.iter().any(|node| !node.hints().is_empty())
            && is_too_short(self.config.node.hints.and_then(|hints| hints.scan_every), REPAIR_ROUNDS);
        self.may_have_in_flight_writes(ending) || awaits_exchange || awaits_hints
    }

    fn may_have_in_flight_writes(&self, ending: &FinalState<'_>) -> bool {
        if self.metrics.has_backlog {
            return true;
        }
        // Backlog detection is skipped for such a short settle period.
        self.config.settle < MIN_SETTLE
            && (ending.under_way > 0
                || ending.nodes.iter().any(|node| node.requests_open() > 0)
                || self.fault_state.has_active_faults())
    }

    fn check_operations(&mut self, ending: &FinalState<'_>) {
        let unfinished = ending.unfinished.iter().filter(|op| op.has_started).count() as i64;
        let in_flight = self.sessions.in_flight_count();
        if in_flight != unfinished {
            self.violations.add(Property::OperationsConserved, || {
                format!(
                    "operation counts do not match: {in_flight} started and never ended, but the results count \
                     {unfinished} as unfinished"
                )
            });
        }
    }

    fn check_messages(&mut self, ending: &FinalState<'_>) {
        let traffic = ending.network.all();
        let arrived = ending.arrived;
        let in_flight = ending.under_way;
        if traffic.messages + traffic.duplicated != arrived + traffic.lost() + in_flight {
            self.violations.add(Property::MessagesConserved, || {
                let sent = traffic.messages + traffic.duplicated;
                format!(
                    "message counts do not add up: {sent} sent, {arrived} arrived, {} lost, {in_flight} in flight",
                    traffic.lost()
                )
            });
        }
    }

    fn check_hints(&mut self, nodes: Inspector<'_>, totals: &Stats) {
        let pending: u64 = nodes.iter().map(|node| node.hints().weighted_len()).sum();
        let resolved = totals.hints_delivered + totals.hints_expired + totals.hints_lost + totals.hints_replaced;
        if totals.hints_created != resolved + pending {
            self.violations.add(Property::HintsConserved, || {
                format!(
                    "hint counts do not add up: {} created, but {resolved} removed (delivered, expired, lost or \
                     replaced) and {pending} still stored",
                    totals.hints_created
                )
            });
        }
    }

    /// Checks that hints have reached running owners, or were redirected if their owner left.
    fn check_waiting_hints(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        if self.fault_state.has_active_faults() {
            return;
        }
        // Non-members learn of changes late or never.
        for node in nodes.iter().filter(|node| up[node.id().index()] && placement.ring.is_member(node.id())) {
            for owner in node.hints().owners() {
                let has_left = !placement.ring.is_member(owner);
                if has_left || up[owner.index()] {
                    let reason = if has_left { "has left the cluster" } else { "is up" };
                    let count = node.hints().of_owner(owner).count();
                    let node = self.node_name(node.id());
                    let owner = self.node_name(owner);
                    self.violations.add_at(Property::HintsFindOwners, None, &[node, owner], || {
                        format!(
                            "at the end {node} still stores {} for {owner}, although {owner} {reason}",
                            pluralize(count, "hint")
                        )
                    });
                }
            }
        }
    }

    /// Checks the incrementally maintained Merkle roots against the stored keys.
    fn check_trees(&mut self, nodes: Inspector<'_>) {
        // Sum of key hashes minus root, per segment. Reset to 0 after each node.
        let mut errors: Vec<u64> = Vec::new();
        for (node, roots) in nodes.iter().filter_map(|node| Some((node, node.roots()?))) {
            let keys = node.table().keys_sorted();
            let stored = keys.iter().map(|&key| (nodes.keys.segment(key), node.table().hash(key)));
            for (segment, hash) in
                stored.chain(roots.segments().map(|segment| (segment, roots.root(segment).wrapping_neg())))
            {
                let error = entry_of(&mut errors, segment.index());
                *error = error.wrapping_add(hash);
            }
            let segments = keys.iter().map(|&key| nodes.keys.segment(key)).chain(roots.segments());
            let mismatched = segments.filter(|segment| std::mem::take(&mut errors[segment.index()]) != 0).min();
            if let Some(segment) = mismatched {
                let name = self.node_name(node.id());
                self.violations.add_at(Property::TreesAgree, None, &[name], || {
                    format!("the Merkle tree of {name} for range {} does not match its keys", segment.0)
                });
            }
        }
    }

    /// Checks for divergent views, leaks, and suspicions that were never withdrawn.
    fn check_members(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        // Non-members learn of changes late or never.
        let members = nodes.iter().filter(|node| up[node.id().index()] && placement.ring.is_member(node.id()));
        let mut views: Vec<u128> = members.map(|node| node.view().hash()).collect();
        views.sort();
        views.dedup();
        if views.len() > 1 {
            self.violations.add(Property::ViewsConverge, || {
                format!("at the end the running members have {} different membership views", views.len())
            });
        }
        let is_fault_free = !self.fault_state.has_active_faults();
        let fault_free_for = self.now.since(self.fault_state.last_heal.unwrap_or(SimTime::ZERO));
        for node in nodes.iter().filter(|node| up[node.id().index()]) {
            let requests = node.requests_open();
            let exchanges = node.exchanges_open();
            if requests > 0 || exchanges > nodes.count() {
                let name = self.node_name(node.id());
                self.violations.add_at(Property::NothingLeaks, None, &[name], || {
                    let requests = pluralize(requests, "request");
                    let exchanges = pluralize(exchanges, "exchange");
                    format!("at the end {name} still has {requests} and {exchanges} in progress")
                });
            }
            if !is_fault_free || !placement.ring.is_member(node.id()) {
                continue;
            }
            for suspect in node.suspects() {
                let since =
                    self.fault_state.suspected_since.get(&(node.id(), suspect)).copied().unwrap_or(SimTime::ZERO);
                let age = self.now.since(since).min(fault_free_for);
                if self.fault_state.is_up(suspect)
                    && placement.ring.is_member(suspect)
                    && age >= PERMANENT_SUSPICION_AGE + self.config.node.detector.announces_within().unwrap_or_default()
                {
                    let node = self.node_name(node.id());
                    let suspect = self.node_name(suspect);
                    self.violations.add_at(Property::DetectorIsSound, None, &[node, suspect], || {
                        format!("at the end {node} suspects {suspect}, which has been healthy for {}", span(age))
                    });
                }
            }
        }
    }

    /// Checks that each key's replicas are equal and store no superseded version.
    fn check_replicas(&mut self, ending: &FinalState<'_>, placement: &Placement) {
        let FinalState { nodes, up, .. } = *ending;
        let n = placement.ring.replicas();
        self.metrics.lacks_running_owners = lacks_running_owners(&placement.ring, up);
        self.violations.lacks_running_owners = self.metrics.lacks_running_owners;
        for key in self.replicas.possibly_divergent_keys(nodes, &placement.ring) {
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), n);
            let mut live = owners.iter().filter(|owner| up[owner.index()]);
            let Some(first) = live.next() else { continue };
            let mut stored = nodes.node(*first).versions(key);
            if let Some(other) = live.find(|other| !same_versions(stored, nodes.node(**other).versions(key))) {
                let is_first = self.violations.of(Property::Convergence).is_none();
                let reason =
                    if is_first { self.describe_divergence(key, [*first, *other], nodes) } else { String::new() };
                let involved = [self.key_name(key), self.node_name(*first), self.node_name(*other)];
                self.violated(Property::Convergence, &involved, || reason);
                // With its tombstone gone, a deleted value would spread on the next read or repair.
                let mut copies =
                    owners.iter().filter(|owner| up[owner.index()]).map(|owner| nodes.node(*owner).versions(key));
                match copies.find(|copy| self.has_unread_resurrection(key, copy)) {
                    Some(copy) if !self.may_have_in_flight_writes(ending) => stored = copy,
                    _ => continue,
                }
            }
            let Some(truth) = self.truth.key(key) else { continue };
            let mut writes = stored.iter().filter_map(|version| Some((version, truth.find(version)?.event)));
            let is_resurrected = |(version, event): &(&Version, _)| {
                truth.replaced.contains(*event) && !(version.is_tombstone() && truth.is_deleted(*event))
            };
            if let Some((old, event)) = writes.find(is_resurrected) {
                if self.has_unread_resurrection(key, stored) {
                    self.metrics.resurrected += 1;
                    self.metrics.resurrected_lasting += 1;
                    if self.fates.is_listing() {
                        let write = Some(operation_of(old.write()));
                        self.violations.anomalies.push(Anomaly::at_end(AnomalyKind::ReturnedValue, key, write));
                    }
                }
                let (property, replaced_by) = if truth.is_deleted_with_ack(event) {
                    (Property::NoResurrectedDeletes, "delete")
                } else {
                    (Property::NoResurrectedSiblings, "write")
                };
                let key = self.key_name(key);
                let write = self.write_name(operation_of(old.write()));
                let old = self.dot_name(old.dot());
                let example = || {
                    format!(
                        "at the end a replica of {key} still stores version {old}, which an acknowledged \
                         {replaced_by} had replaced"
                    )
                };
                self.violations.add_at(property, None, &[key, write], example);
            }
        }
    }

    /// Returns whether `stored` contains a permanently resurrected value that no read has counted.
    fn has_unread_resurrection(&self, key: KeyId, stored: &[Version]) -> bool {
        let Some(truth) = self.truth.key(key) else { return false };
        let is_stored = |delete: &AckedDelete| {
            self.replicas.all_versions(key, |_| true).any(|version| truth.includes(version, delete.put))
        };
        // Repair replaces a value that loses to another stored version, even if that one has not seen the delete.
        let is_outdated = |value: &Version| {
            self.replicas.all_versions(key, |_| true).any(|other| other != value && covers(other, value, self.scheme))
        };
        let values = stored.iter().filter(|version| !version.is_tombstone() && !is_outdated(version));
        let values = values.filter_map(|version| truth.find(version));
        values.filter(|write| truth.is_deleted_with_ack(write.event)).any(|write| {
            let mut deletes = truth.deletes().iter().filter(|delete| delete.past.contains(write.event)).peekable();
            (deletes.peek().is_some() || truth.is_deleted_long_ago(write.event))
                && deletes.all(|delete| !delete.resurrected && !is_stored(delete))
        })
    }

    /// Describes how two replicas of a key differ.
    fn describe_divergence(&self, key: KeyId, pair: [NodeId; 2], nodes: Inspector<'_>) -> String {
        let dots = |node: NodeId| -> Vec<String> {
            let stored = nodes.node(node).versions(key);
            stored.iter().map(|version| self.dot_name(version.dot()).to_string()).collect()
        };
        let [left, right] = pair.map(|node| format!("{} has writes [{}]", self.node_name(node), dots(node).join(", ")));
        let waiting = nodes.iter().flat_map(|node| {
            node.hints().owners().into_iter().map(move |owner| (node, owner, node.hints().of_owner(owner).count()))
        });
        let mut hints: Vec<String> = waiting
            .map(|(node, owner, count)| {
                let hints = pluralize(count, "hint");
                format!("{} stores {hints} for {}", self.node_name(node.id()), self.node_name(owner))
            })
            .collect();
        if self.fault_state.has_active_faults() {
            hints.push("a fault is still active".into());
        }
        let hints = if hints.is_empty() { String::new() } else { format!(" (possible causes: {})", hints.join("; ")) };
        format!("key {}: {left}, but {right}{hints}", self.key_name(key))
    }

    /// Finds acknowledged writes that no stored version covers, and stranded writes, which also count as lost. Data on
    /// a crashed or paused node is unreachable rather than lost, unless the node is banned.
    fn check_for_lost_writes(&mut self, ending: &FinalState<'_>) {
        let up = ending.up;
        self.mark_banned_copies_at_risk();
        let mut lost = BTreeMap::new();
        let mut masked = BTreeMap::new();
        let mut listed = Vec::new();
        let mut lost_items = ItemLosses::default();
        let mut anomalies = Vec::new();
        for (key, truth) in self.truth.touched_keys() {
            let present = truth.covered_puts(self.usable_copies(key), self.deletes_are_forgotten, &self.memo);
            let is_deleted = !truth.deletes().is_empty() && self.is_deleted(key);
            // A tombstone may be discarded on arrival, unobserved. Under last-write-wins, assume so unless it has a
            // loss cause.
            let must_survive = |write: &&WriteRecord| {
                let is_redundant = is_deleted || write.early_loss == Some(EarlyLoss::Redundant);
                if write.content == ContentKind::Tombstone && is_redundant && !present.contains(write.put) {
                    return false;
                }
                !(self.deletes_are_forgotten && truth.is_deleted(write.put))
                    || self.scheme == Scheme::LastWriteWins && truth.loss_cause(write.put) != LossCause::Unexplained
            };
            let mut stranded = BTreeSet::new();
            if self.replicas.has_non_owner_copies(key) {
                for write in self.stranded_writes(key, truth, ending) {
                    stranded.insert(write.put);
                    // A leftover copy is not why a write is lost if its owners have overwritten it.
                    let cause = match truth.loss_cause(write.put) {
                        cause @ (LossCause::LastWriteWins
                        | LossCause::ClockCollision
                        | LossCause::Truncation
                        | LossCause::Tombstone) => cause,
                        _ => LossCause::Stranded,
                    };
                    listed.push((write.op, cause));
                    lost_items.add(key, write, cause, false);
                    lost.entry((key, cause, false)).or_insert_with(|| LostWrites::new(write)).add(write);
                }
            }
            if up.contains(&false) {
                let live_copies = self.replicas.all_versions(key, |node| up[node.index()] && !self.is_banned(node));
                let reachable = truth.covered_puts(live_copies, self.deletes_are_forgotten, &self.memo);
                let is_unreachable = |write: &&WriteRecord| {
                    present.contains(write.put) && !reachable.contains(write.put) && !stranded.contains(&write.put)
                };
                for write in truth.acked_writes_not_in(&reachable.seen).filter(must_survive).filter(is_unreachable) {
                    self.metrics.unreachable += u64::from(write.acked_count);
                    anomalies.push(Anomaly::at_end(AnomalyKind::UnreachableWrite, key, Some(write.op)));
                }
            }
            if let Some(lost) = &mut self.metrics.lost_initial_values
                && truth.is_initial_value_lost(&present.seen, self.deletes_are_forgotten)
            {
                *lost += self.config.keys.weight(key);
                anomalies.push(Anomaly::at_end(AnomalyKind::LostInitialValue, key, None));
            }
            for put in truth.acked_writes_not_in(&present.seen).filter(must_survive) {
                if stranded.contains(&put.put) {
                    continue;
                }
                if present.contains(put.put) {
                    self.metrics.overwritten += u64::from(put.acked_count);
                    continue;
                }
                let cause = truth.loss_cause(put.put);
                listed.push((put.op, cause));
                lost_items.add(key, put, cause, false);
                let is_hidden_by_tombstone = cause == LossCause::Tombstone
                    || cause == LossCause::LastWriteWins
                        && self.replicas.stored_versions(key).all(Version::is_tombstone);
                lost.entry((key, cause, is_hidden_by_tombstone && put.content == ContentKind::Recreation))
                    .or_insert_with(|| LostWrites::new(put))
                    .add(put);
            }
            let masked_before = (self.metrics.masked_writes, masked.len());
            for (put, early_loss) in truth.early_losses() {
                let is_lost_at_end = must_survive(&put) && !present.contains(put.put) || stranded.contains(&put.put);
                if !is_lost_at_end && early_loss != EarlyLoss::Redundant {
                    let cause =
                        if let EarlyLoss::Missing(cause) = early_loss { cause } else { LossCause::LastWriteWins };
                    lost_items.add(key, put, cause, true);
                    self.violations.hidden_losses.extend(self.fates.is_listing().then_some(put.op));
                }
                match (early_loss, is_lost_at_end) {
                    (EarlyLoss::Shadowed, true) => self.metrics.shadowed_and_lost += u64::from(put.acked_count),
                    // These are not in `shadowed.writes`, and their violation is already reported.
                    (EarlyLoss::ShadowedUnmeasured, false) => self.metrics.masked_writes += u64::from(put.acked_count),
                    (EarlyLoss::Missing(cause), false) => {
                        masked.entry((key, cause)).or_insert((0, put.op)).0 += put.acked_count
                    }
                    _ => {}
                }
            }
            self.metrics.masked_keys += u64::from((self.metrics.masked_writes, masked.len()) != masked_before);
        }
        self.list_lost_puts(listed);
        self.list_anomalies(anomalies);
        self.report_lost_items(lost_items);
        self.report_lost(lost);
        self.report_masked(masked);
        self.count_stored_failed_writes();
    }

    fn list_lost_puts(&mut self, records: Vec<(OpId, LossCause)>) {
        for (record, cause) in records {
            for put in self.swept.represented_puts(record) {
                self.metrics.lost_puts.push(put);
                self.violations.lost_writes.insert(put, self.fates.loss(record, cause, false));
            }
        }
    }

    fn report_lost_items(&mut self, losses: ItemLosses) {
        let Some(total) = &mut self.metrics.lost_items else { return };
        *total += losses.items;
        self.metrics.items_of_lost_writes = losses.items;
        for (key, op, cause, is_masked) in losses.writes {
            let loss = self.fates.loss(op, cause, is_masked);
            self.list_anomalies([Anomaly::of_loss(AnomalyKind::ItemsOfLostWrite, key, op, loss)]);
        }
    }

    /// A failed write that ends up stored has taken effect.
    fn count_stored_failed_writes(&mut self) {
        for (key, truth) in self.truth.touched_keys() {
            if !truth.has_writes() {
                continue;
            }
            let stored = self.replicas.stored_versions(key).filter_map(|version| truth.find(version));
            for write in stored.filter(|write| {
                matches!(write.status, WriteStatus::Unknown | WriteStatus::Refused) && !write.read_while_unacked
            }) {
                if let Some(scope) = self.sessions.record_phantom_write(write) {
                    self.metrics.each_open(scope, |tally| tally.phantoms += 1);
                }
            }
        }
    }

    /// Reports lost writes, grouped by key, cause, and whether an earlier delete's tombstone hides them.
    fn report_lost(&mut self, lost: BTreeMap<(KeyId, LossCause, bool), LostWrites>) {
        for ((key, cause, is_hidden_recreation), LostWrites { count, dot, op, are_all_shadowed }) in lost {
            self.metrics.record_lost(cause, count.into());
            let loss = self.fates.loss(op, cause, false);
            self.list_anomalies([Anomaly::of_loss(AnomalyKind::LostWrite, key, op, loss.clone())]);
            let key = self.key_name(key);
            let dot = self.dot_name(dot);
            let session = self.session_name(op.session());
            let example = || {
                let others = if count > 1 {
                    format!("; the key lost {} in the same way", pluralize(u64::from(count - 1), "other write"))
                } else {
                    String::new()
                };
                let holder = if cause == LossCause::Stranded { "owner" } else { "node" };
                format!(
                    "write {dot} of {key} was acknowledged to {session}, but no {holder} stores it (cause: \
                     {}){others}",
                    cause.word()
                )
            };
            let involved = [key, self.write_name(op)];
            // A shadowed write was reported when it completed.
            if !are_all_shadowed {
                self.violations.add_loss(Property::NoLostAcknowledgedWrites, (None, &loss), &involved, example);
            }
            if !super::allowed_losses::is_allowed(cause, self.config) {
                self.violations.add_loss(Property::LossesAreExplained, (None, &loss), &involved, example);
            }
            if cause == LossCause::Truncation {
                self.violations.add_loss(Property::PruningIsSafe, (None, &loss), &involved, example);
            }
            if is_hidden_recreation {
                self.violations.add_loss(Property::RecreatedKeysSurvive, (None, &loss), &involved, example);
            }
        }
    }

    /// Checks that under last-write-wins every running owner has the greatest version ever stored.
    fn check_newest_survives(&mut self, nodes: Inspector<'_>, up: &[bool], placement: &Placement) {
        for (key, newest) in self.fault_state.newest_versions.iter() {
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), placement.ring.replicas());
            let lacks_newest = |owner: &&NodeId| {
                up[owner.index()] && !nodes.node(**owner).versions(key).iter().any(|stored| stored.same(newest))
            };
            if let Some(owner) = owners.iter().find(lacks_newest).copied()
                && !self.deletes_are_forgotten
            {
                let owner = self.node_name(owner);
                let key = self.key_name(key);
                let dot = self.dot_name(newest.dot());
                self.violations.add_at(Property::NewestWriteWins, None, &[owner, key], || {
                    format!("at the end {owner} is missing the newest write of {key} ({dot})")
                });
            }
        }
    }
}

/// Returns whether keys have several owners, but none has two that are running.
fn lacks_running_owners(ring: &Ring, up: &[bool]) -> bool {
    let running =
        |segment| ring.replicas_of(SegmentId(segment), ring.replicas()).iter().filter(|node| up[node.index()]).count();
    ring.replicas() > 1 && ring.holders().len() > 1 && (0..ring.segments()).all(|segment| running(segment) < 2)
}
