//! Acknowledged writes that lack durable copies: for how long, and how long after each fault.

mod sync;

use std::collections::VecDeque;

use super::Judge;
use super::ground_truth::covers;
use super::replica_state::DiskView;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::judged::Recovery;
use crate::protocol::config::HintRetention;
use crate::version::Version;

/// A write looks for a chain to follow among so many of the oldest and of the newest. Each blind write begins a chain, and
/// would otherwise try all those of an outage in vain.
const CHAINS_TRIED: usize = 64;

/// An acknowledged write with fewer than N durable copies.
pub(super) struct VulnerableWrite {
    version: Version,
    /// When it was acknowledged, or lost copies.
    since: SimTime,
    /// Its number among all of them: what a fault waits for began before the fault was over.
    number: u64,
    /// Whether it had had N copies before.
    again: bool,
}

/// Writes, each of which covers the one before: as long as the first has fewer than N durable copies, all have.
pub(super) struct WriteChain {
    first: VulnerableWrite,
    /// Nearly always there are none.
    later: VecDeque<VulnerableWrite>,
    /// An owner whose disk lacks the first. Nothing that happens at another node can make the chain safe.
    waits_for: NodeId,
    /// The number of writes at the front that every owner can serve, although some have not flushed them.
    synced: u32,
    /// An owner that cannot serve the next write, if one is known.
    sync_waits_for: Option<NodeId>,
}

/// What may have given writes of a key their last durable copy. A key may have thousands of siblings, and as many chains, so
/// only those are looked at that this can concern.
#[derive(Clone, Copy)]
pub(super) enum DurabilityChange<'a> {
    /// One more version is on a node's disk.
    Version(NodeId, &'a Version),
    /// A node has written changes to its disk.
    Flush(NodeId),
    /// The owners have changed, or a crash has decided what stays.
    Any,
}

impl WriteChain {
    fn last(&self) -> &VulnerableWrite {
        self.later.back().unwrap_or(&self.first)
    }

    /// Adds a write that covers the last one. `is_logged` says that a log of hints keeps versions alive anyway.
    fn follow(&mut self, write: VulnerableWrite, is_logged: bool) {
        let last = self.later.back_mut().unwrap_or(&mut self.first);
        // A copy, because a shared version would keep its record alive for as long as it lacks copies.
        if !is_logged {
            last.version = last.version.copy();
        }
        self.later.push_back(write);
    }

    pub fn iter(&self) -> impl Iterator<Item = &VulnerableWrite> {
        std::iter::once(&self.first).chain(&self.later)
    }
}

/// A fault that is over, while acknowledged writes from before its end lack copies.
pub(super) struct PendingRecovery {
    /// The place of its result.
    place: usize,
    /// The numbers of these writes are smaller.
    below: u64,
    /// How many there are.
    left: u64,
}

/// Counts writes that lack copies, and tracks the faults whose recovery waits for them.
#[derive(Default)]
pub(super) struct PendingWrites {
    count: u64,
    /// In the order of their ends. What an earlier fault waits for, a later one waits for too.
    pub recovering: VecDeque<PendingRecovery>,
}

impl PendingWrites {
    fn faults_waiting_for(&mut self, write: &VulnerableWrite) -> impl Iterator<Item = &mut PendingRecovery> {
        self.recovering.iter_mut().rev().take_while(|fault| write.number < fault.below)
    }

    /// Removes a write, and completes the `results` of the faults that waited only for it.
    #[inline(always)]
    fn complete(&mut self, write: &VulnerableWrite, now: SimTime, results: &mut [Recovery]) {
        self.count -= 1;
        if !self.recovering.is_empty() {
            self.complete_recoveries(write, now, results);
        }
    }

    fn complete_recoveries(&mut self, write: &VulnerableWrite, now: SimTime, results: &mut [Recovery]) {
        for fault in self.faults_waiting_for(write) {
            fault.left -= 1;
        }
        while let Some(&PendingRecovery { place, left: 0, .. }) = self.recovering.front() {
            self.recovering.pop_front();
            results[place].took = Some(now.since(results[place].from));
        }
    }

    /// Adds the result of a fault that ends now, and that waits for the pending writes numbered below `below`.
    fn begin_recovery(&mut self, step: u32, now: SimTime, below: u64, results: &mut Vec<Recovery>) {
        if self.count > 0 {
            self.recovering.push_back(PendingRecovery { place: results.len(), below, left: self.count });
        }
        let took = if self.count == 0 { Some(Span::ZERO) } else { None };
        results.push(Recovery { step, from: now, took });
    }
}

/// All writes that lack copies.
#[derive(Default)]
pub(super) struct VulnerabilityTracker {
    /// How many there have been.
    numbered: u64,
    /// Those that some owner lacks on disk.
    pub not_durable: PendingWrites,
    /// Those among them that some owner cannot serve.
    unsynced: PendingWrites,
}

impl Judge<'_> {
    /// An acknowledged write lacks a durable copy at this owner, and perhaps at others.
    pub(super) fn track_vulnerable_write(&mut self, key: KeyId, version: &Version, waits_for: NodeId, again: bool) {
        let vulnerable = &mut self.vulnerable;
        let write = VulnerableWrite { version: version.clone(), since: self.now, number: vulnerable.numbered, again };
        vulnerable.numbered += 1;
        vulnerable.not_durable.count += 1;
        vulnerable.unsynced.count += 1;
        let is_logged = self.config.node.hints.is_some_and(|hints| hints.keeps == HintRetention::All)
            && self.replicas.hints(key).any(|(_, hints)| !hints.is_empty());
        let chains = &mut self.replicas.key_mut(key).vulnerable_chains;
        let skipped = chains.len().saturating_sub(2 * CHAINS_TRIED);
        let (oldest, newest) = chains.split_at_mut(if skipped > 0 { CHAINS_TRIED } else { 0 });
        let mut tried = oldest.iter_mut().chain(&mut newest[skipped..]);
        match tried.find(|chain| covers(version, &chain.last().version, self.scheme)) {
            Some(chain) => chain.follow(write, is_logged),
            None => {
                chains.reserve_exact(1);
                chains.push(WriteChain {
                    first: write,
                    later: VecDeque::new(),
                    waits_for,
                    synced: 0,
                    sync_waits_for: None,
                });
            }
        }
        if self.has_unflushed_data() {
            self.update_sync_for_new_write(key);
        }
    }

    /// A node has lost data of a key: writes that had N copies may have fewer.
    pub(super) fn recheck_after_data_loss(&mut self, key: KeyId, nodes: Inspector<'_>) {
        self.recheck_synced(key);
        let Some(truth) = self.truth.key(key) else { return };
        let replicated = &*self.replicas.key_mut(key);
        let is_known = |version: &Version| {
            let mut known = replicated.vulnerable_chains.iter().flat_map(WriteChain::iter);
            known.any(|write| write.version.dot() == version.dot())
        };
        let lacks = |version: &Version| {
            Some((version.clone(), replicated.find_owner_missing(key, version, self.scheme, DiskView(Some(nodes)))?))
        };
        let lacking: Vec<_> =
            truth.live_versions.iter().filter(|version| !is_known(version)).filter_map(lacks).collect();
        for (version, owner) in &lacking {
            self.track_vulnerable_write(key, version, *owner, true);
        }
    }

    /// A write has N durable copies, or can no longer be lost.
    fn is_safe(&mut self, write: &VulnerableWrite, was_synced: bool) {
        if !write.again {
            self.numbers.record_vulnerability(write.since, self.now);
        }
        self.vulnerable.not_durable.complete(write, self.now, &mut self.numbers.recoveries);
        if !was_synced {
            self.vulnerable.unsynced.complete(write, self.now, &mut self.numbers.sync_recoveries);
        }
    }

    /// A fault is over.
    pub(super) fn start_fault_recovery(&mut self, step: u32, had_effect: bool) {
        let VulnerabilityTracker { numbered, not_durable, unsynced } = &mut self.vulnerable;
        not_durable.begin_recovery(step, self.now, *numbered, &mut self.numbers.recoveries);
        if had_effect {
            unsynced.begin_recovery(step, self.now, *numbered, &mut self.numbers.sync_recoveries);
        } else {
            self.numbers.sync_recoveries.push(Recovery { step, from: self.now, took: Some(Span::ZERO) });
        }
    }

    /// Writes of a key that now have N durable copies are no longer vulnerable.
    pub(super) fn resolve_vulnerable(&mut self, key: KeyId, gain: DurabilityChange<'_>, disks: DiskView<'_>) {
        if self.tombstones_go {
            self.resolve_purged_deletes(key, disks);
        }
        let mut chains = std::mem::take(&mut self.replicas.key_mut(key).vulnerable_chains);
        let scheme = self.scheme;
        let is_concerned = |chain: &WriteChain| match gain {
            DurabilityChange::Version(node, version) => {
                chain.waits_for == node && covers(version, &chain.first.version, scheme)
            }
            DurabilityChange::Flush(node) => chain.waits_for == node,
            DurabilityChange::Any => true,
        };
        chains.retain_mut(|chain| !is_concerned(chain) || self.settle_chain(key, chain, disks));
        // An empty list is freed: the next write of any key finds its memory in the caches.
        if !chains.is_empty() {
            self.replicas.key_mut(key).vulnerable_chains = chains;
        }
    }

    /// Takes the writes out of a chain that have N durable copies. Returns whether any is left.
    fn settle_chain(&mut self, key: KeyId, chain: &mut WriteChain, disks: DiskView<'_>) -> bool {
        loop {
            if let Some(owner) =
                self.replicas.key_mut(key).find_owner_missing(key, &chain.first.version, self.scheme, disks)
            {
                chain.waits_for = owner;
                return true;
            }
            self.is_safe(&chain.first, chain.synced > 0);
            match chain.synced {
                0 => chain.sync_waits_for = None,
                _ => chain.synced -= 1,
            }
            let Some(next) = chain.later.pop_front() else { return false };
            chain.first = next;
        }
    }

    /// Writes of any key that now have N durable copies are no longer vulnerable.
    pub(super) fn resolve_all_vulnerable(&mut self, nodes: Inspector<'_>) {
        for key in self.replicas.vulnerable_keys() {
            self.resolve_vulnerable(key, DurabilityChange::Any, DiskView(Some(nodes)));
        }
    }

    /// Whether a write counts as vulnerable although it has N durable copies.
    pub(super) fn has_stale_vulnerable_write(&self, nodes: Inspector<'_>) -> bool {
        self.replicas.keys.iter().any(|(key, replicated)| {
            let mut oldest = replicated.vulnerable_chains.iter().map(|chain| &chain.first.version);
            oldest.any(|version| {
                replicated.find_owner_missing(key, version, self.scheme, DiskView(Some(nodes))).is_none()
            })
        })
    }

    /// A tombstone that no owner holds any more will never have N copies. It needs none once no owner has on disk what it
    /// deleted.
    #[inline(never)]
    pub(super) fn resolve_purged_deletes(&mut self, key: KeyId, disks: DiskView<'_>) {
        let Some(truth) = self.truth.key(key).filter(|truth| !truth.deletes().is_empty()) else { return };
        let replicated = self.replicas.key_mut(key);
        let scheme = self.scheme;
        let mut chains = std::mem::take(&mut replicated.vulnerable_chains);
        let is_done = |chain: &mut WriteChain| {
            let last = &chain.last().version;
            // A value that was written after the delete may have a clock that the tombstone covers.
            let was_deleted = |held: &Version| {
                !held.is_tombstone()
                    && covers(last, held, scheme)
                    && truth.find(held).is_none_or(|write| truth.is_deleted(write.event))
            };
            last.is_tombstone()
                && replicated.count_copies(last, scheme) == 0
                && !replicated
                    .owners()
                    .flat_map(|owner| disks.durable_versions(owner.node, key, &owner.siblings))
                    .any(was_deleted)
        };
        let done: Vec<WriteChain> = chains.extract_if(.., is_done).collect();
        replicated.vulnerable_chains = chains;
        for chain in &done {
            for (index, write) in (0..).zip(chain.iter()) {
                self.is_safe(write, index < chain.synced);
            }
        }
    }

    /// Forgets the tombstones of a key that have expired everywhere.
    pub(super) fn prune_expired_tombstones(&mut self, key: KeyId, here: Option<Inspected<'_>>, disks: DiskView<'_>) {
        self.prune_lost_versions(key, here);
        self.resolve_purged_deletes(key, disks);
    }

    /// Writes that never had N durable copies are still vulnerable.
    pub(super) fn count_remaining_vulnerable(&mut self) {
        let first = |write: &&VulnerableWrite| !write.again;
        let chains = self.replicas.keys.values_mut().iter().flat_map(|replicated| &replicated.vulnerable_chains);
        for write in chains.flat_map(WriteChain::iter).filter(first) {
            self.numbers.record_unfinished_vulnerability(write.since, self.now);
        }
    }
}
