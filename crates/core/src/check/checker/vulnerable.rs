//! Measures how long acknowledged writes lack N durable copies, and how long recovery takes after each fault.

mod sync;

use std::collections::VecDeque;

use super::Checker;
use super::ground_truth::covers;
use super::replica_state::DiskView;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::checker_metrics::Recovery;
use crate::protocol::config::HintRetention;
use crate::version::Version;

/// A new write tries to extend only this many of the oldest chains and as many of the newest. Each blind write starts a
/// chain, so would otherwise scan all those of an outage.
const CHAIN_SEARCH_LIMIT: usize = 64;

/// An acknowledged write with fewer than N durable copies.
pub(super) struct VulnerableWrite {
    version: Version,
    /// When the write was acknowledged or lost copies.
    since: SimTime,
    /// Sequence number. A fault's recovery waits only for writes numbered before its end.
    sequence: u64,
    /// Whether the write previously had N copies.
    was_durable: bool,
}

/// A sequence of writes, each covering its predecessor. While the first lacks N durable copies, all do.
pub(super) struct WriteChain {
    first: VulnerableWrite,
    /// Nearly always empty.
    rest: VecDeque<VulnerableWrite>,
    /// An owner whose disk lacks the first write. Storing or flushing data on another node cannot advance the chain.
    waits_for: NodeId,
    /// Number of leading writes that every owner can serve, although some have not flushed them.
    synced: u32,
    /// An owner that cannot serve the next write, if one is known.
    sync_waits_for: Option<NodeId>,
    /// False if the last search for purged deletes found that the last write is a value, or that an owner covers it.
    may_be_purged: bool,
}

/// A change that may have made writes fully durable. A key may have thousands of siblings, and as many chains, so only
/// affected chains are rechecked.
#[derive(Clone, Copy)]
pub(super) enum DurabilityChange<'a> {
    /// A node stored a version durably.
    Version(NodeId, &'a Version),
    /// A node flushed to disk.
    Flush(NodeId),
    /// The owners changed, or a crash determined which data survives.
    Any,
}

impl WriteChain {
    fn last(&self) -> &VulnerableWrite {
        self.rest.back().unwrap_or(&self.first)
    }

    /// Appends a write that covers the last one. `is_logged` means that a hint log keeps versions alive anyway.
    fn append(&mut self, write: VulnerableWrite, is_logged: bool) {
        let last = self.rest.back_mut().unwrap_or(&mut self.first);
        // Copy, because a shared version would keep its record alive while it is vulnerable.
        if !is_logged {
            last.version = last.version.copy();
        }
        self.rest.push_back(write);
        self.may_be_purged = true;
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &VulnerableWrite> {
        std::iter::once(&self.first).chain(&self.rest)
    }
}

/// An ended fault whose recovery is incomplete: writes acknowledged before its end still lack copies.
pub(super) struct PendingRecovery {
    /// Index into the recovery results.
    result_index: usize,
    /// Awaited writes have sequence numbers below this.
    sequence_limit: u64,
    /// Number of writes still awaited.
    remaining: u64,
}

/// Counts writes that lack copies, and tracks the faults whose recovery waits for them.
#[derive(Default)]
pub(super) struct PendingWrites {
    count: u64,
    /// Ordered by end time. A later fault awaits every write that an earlier one does.
    pub recovering: VecDeque<PendingRecovery>,
}

impl PendingWrites {
    fn faults_waiting_for(&mut self, write: &VulnerableWrite) -> impl Iterator<Item = &mut PendingRecovery> {
        self.recovering.iter_mut().rev().take_while(|fault| write.sequence < fault.sequence_limit)
    }

    /// Removes a write, and completes the `results` of faults that awaited only it.
    #[inline(always)]
    fn complete(&mut self, write: &VulnerableWrite, now: SimTime, results: &mut [Recovery]) {
        self.count -= 1;
        if !self.recovering.is_empty() {
            self.complete_recoveries(write, now, results);
        }
    }

    fn complete_recoveries(&mut self, write: &VulnerableWrite, now: SimTime, results: &mut [Recovery]) {
        for fault in self.faults_waiting_for(write) {
            fault.remaining -= 1;
        }
        while let Some(&PendingRecovery { result_index, remaining: 0, .. }) = self.recovering.front() {
            self.recovering.pop_front();
            results[result_index].took = Some(now.since(results[result_index].from));
        }
    }

    /// Adds the result of a fault that ends now and awaits the pending writes numbered below `sequence_limit`.
    fn begin_recovery(&mut self, step: u32, now: SimTime, sequence_limit: u64, results: &mut Vec<Recovery>) {
        if self.count > 0 {
            self.recovering.push_back(PendingRecovery {
                result_index: results.len(),
                sequence_limit,
                remaining: self.count,
            });
        }
        let took = if self.count == 0 { Some(Span::ZERO) } else { None };
        results.push(Recovery { step, from: now, took });
    }
}

#[derive(Default)]
pub(super) struct VulnerabilityTracker {
    /// Number of writes tracked so far.
    next_sequence: u64,
    /// Writes that some owner lacks on disk.
    pub not_durable: PendingWrites,
    /// The subset that some owner cannot serve.
    unsynced: PendingWrites,
}

impl Checker<'_> {
    /// Starts tracking an acknowledged write that is not durable on the owner `waits_for`, and possibly others.
    pub(super) fn track_vulnerable_write(
        &mut self,
        key: KeyId,
        version: &Version,
        waits_for: NodeId,
        was_durable: bool,
    ) {
        let vulnerable = &mut self.vulnerable;
        let write = VulnerableWrite {
            version: version.clone(),
            since: self.now,
            sequence: vulnerable.next_sequence,
            was_durable,
        };
        vulnerable.next_sequence += 1;
        vulnerable.not_durable.count += 1;
        vulnerable.unsynced.count += 1;
        let is_logged = self.config.node.hints.is_some_and(|hints| hints.keeps == HintRetention::All)
            && self.replicas.hints(key).any(|(_, hints)| !hints.is_empty());
        let chains = &mut self.replicas.key_mut(key).vulnerable_chains;
        let skipped = chains.len().saturating_sub(2 * CHAIN_SEARCH_LIMIT);
        let (oldest, newest) = chains.split_at_mut(if skipped > 0 { CHAIN_SEARCH_LIMIT } else { 0 });
        let mut candidates = oldest.iter_mut().chain(&mut newest[skipped..]);
        match candidates.find(|chain| covers(version, &chain.last().version, self.scheme)) {
            Some(chain) => chain.append(write, is_logged),
            None => {
                chains.reserve_exact(1);
                chains.push(WriteChain {
                    first: write,
                    rest: VecDeque::new(),
                    waits_for,
                    synced: 0,
                    sync_waits_for: None,
                    may_be_purged: true,
                });
            }
        }
        if self.has_unflushed_data() {
            self.update_sync_for_new_write(key);
        }
    }

    /// Tracks writes that fell below N copies when a node lost data.
    pub(super) fn recheck_after_data_loss(&mut self, key: KeyId, nodes: Inspector<'_>) {
        self.recheck_synced(key);
        let Some(truth) = self.truth.key(key) else { return };
        let key_replicas = &*self.replicas.key_mut(key);
        let is_tracked = |version: &Version| {
            let mut tracked = key_replicas.vulnerable_chains.iter().flat_map(WriteChain::iter);
            tracked.any(|write| write.version.dot() == version.dot())
        };
        let with_missing_owner = |version: &Version| {
            Some((version.clone(), key_replicas.find_owner_missing(key, version, self.scheme, DiskView(Some(nodes)))?))
        };
        let under_replicated: Vec<_> =
            truth.live_versions.iter().filter(|version| !is_tracked(version)).filter_map(with_missing_owner).collect();
        for (version, owner) in &under_replicated {
            self.track_vulnerable_write(key, version, *owner, true);
        }
    }

    /// Stops tracking a write that has N durable copies or can no longer be lost.
    fn mark_safe(&mut self, write: &VulnerableWrite, was_synced: bool) {
        if !write.was_durable {
            self.metrics.record_vulnerability(write.since, self.now);
        }
        self.vulnerable.not_durable.complete(write, self.now, &mut self.metrics.recoveries);
        if !was_synced {
            self.vulnerable.unsynced.complete(write, self.now, &mut self.metrics.sync_recoveries);
        }
    }

    /// Starts measuring recovery from an ended fault.
    pub(super) fn start_fault_recovery(&mut self, step: u32, had_effect: bool) {
        let VulnerabilityTracker { next_sequence, not_durable, unsynced } = &mut self.vulnerable;
        not_durable.begin_recovery(step, self.now, *next_sequence, &mut self.metrics.recoveries);
        if had_effect {
            unsynced.begin_recovery(step, self.now, *next_sequence, &mut self.metrics.sync_recoveries);
        } else {
            self.metrics.sync_recoveries.push(Recovery { step, from: self.now, took: Some(Span::ZERO) });
        }
    }

    /// Resolves the key's writes that now have N durable copies.
    pub(super) fn resolve_vulnerable(&mut self, key: KeyId, change: DurabilityChange<'_>, disks: DiskView<'_>) {
        if self.deletes_are_forgotten {
            self.resolve_purged_deletes(key, disks);
        }
        let mut chains = std::mem::take(&mut self.replicas.key_mut(key).vulnerable_chains);
        let scheme = self.scheme;
        let is_affected = |chain: &WriteChain| match change {
            DurabilityChange::Version(node, version) => {
                chain.waits_for == node && covers(version, &chain.first.version, scheme)
            }
            DurabilityChange::Flush(node) => chain.waits_for == node,
            DurabilityChange::Any => true,
        };
        chains.retain_mut(|chain| !is_affected(chain) || self.advance_chain(key, chain, disks));
        // Free an empty list, so the next write of any key reuses its cached memory.
        if !chains.is_empty() {
            self.replicas.key_mut(key).vulnerable_chains = chains;
        }
    }

    /// Removes the chain's writes that have N durable copies. Returns whether any remain.
    fn advance_chain(&mut self, key: KeyId, chain: &mut WriteChain, disks: DiskView<'_>) -> bool {
        loop {
            if let Some(owner) =
                self.replicas.key_mut(key).find_owner_missing(key, &chain.first.version, self.scheme, disks)
            {
                chain.waits_for = owner;
                return true;
            }
            self.mark_safe(&chain.first, chain.synced > 0);
            match chain.synced {
                0 => chain.sync_waits_for = None,
                _ => chain.synced -= 1,
            }
            let Some(next) = chain.rest.pop_front() else { return false };
            chain.first = next;
        }
    }

    /// Resolves all writes that now have N durable copies.
    pub(super) fn resolve_all_vulnerable(&mut self, nodes: Inspector<'_>) {
        for key in self.replicas.vulnerable_keys() {
            self.resolve_vulnerable(key, DurabilityChange::Any, DiskView(Some(nodes)));
        }
    }

    /// Returns whether a write is tracked as vulnerable despite having N durable copies.
    pub(super) fn has_stale_vulnerable_write(&self, nodes: Inspector<'_>) -> bool {
        self.replicas.keys.iter().any(|(key, key_replicas)| {
            let mut oldest = key_replicas.vulnerable_chains.iter().map(|chain| &chain.first.version);
            oldest.any(|version| {
                key_replicas.find_owner_missing(key, version, self.scheme, DiskView(Some(nodes))).is_none()
            })
        })
    }

    /// Resolves tombstones that no owner stores any more. They will never have N copies, and need none once the deleted
    /// values are off every owner's disk.
    #[inline(never)]
    pub(super) fn resolve_purged_deletes(&mut self, key: KeyId, disks: DiskView<'_>) {
        let Some(truth) = self.truth.key(key).filter(|truth| !truth.deletes().is_empty()) else { return };
        let key_replicas = self.replicas.key_mut(key);
        let scheme = self.scheme;
        let mut chains = std::mem::take(&mut key_replicas.vulnerable_chains);
        let has_kept_coverage = std::mem::replace(&mut key_replicas.has_kept_coverage, true);
        let is_done = |chain: &mut WriteChain| {
            // In an outage, a hot key collects a chain for each sibling, and every write passes through here.
            if chain.may_be_purged || !has_kept_coverage {
                let last = &chain.last().version;
                chain.may_be_purged = last.is_tombstone() && key_replicas.count_copies(last, scheme) == 0;
            }
            if !chain.may_be_purged {
                return false;
            }
            let last = &chain.last().version;
            // A value written after the delete may have a clock that the tombstone covers.
            let was_deleted = |stored: &Version| {
                !stored.is_tombstone()
                    && covers(last, stored, scheme)
                    && truth.find(stored).is_none_or(|write| truth.is_deleted(write.event))
            };
            !key_replicas
                .owners()
                .flat_map(|owner| disks.durable_versions(owner.node, key, &owner.siblings))
                .any(was_deleted)
        };
        let done: Vec<WriteChain> = chains.extract_if(.., is_done).collect();
        key_replicas.vulnerable_chains = chains;
        for chain in &done {
            for (index, write) in (0..).zip(chain.iter()) {
                self.mark_safe(write, index < chain.synced);
            }
        }
    }

    /// Forgets the key's tombstones that have expired everywhere.
    pub(super) fn prune_expired_tombstones(
        &mut self,
        key: KeyId,
        active_node: Option<NodeInspector<'_>>,
        disks: DiskView<'_>,
    ) {
        self.prune_lost_versions(key, active_node);
        self.resolve_purged_deletes(key, disks);
    }

    /// Records the writes that never reached N durable copies.
    pub(super) fn count_remaining_vulnerable(&mut self) {
        let was_never_durable = |write: &&VulnerableWrite| !write.was_durable;
        let chains = self.replicas.keys.values_mut().iter().flat_map(|key_replicas| &key_replicas.vulnerable_chains);
        for write in chains.flat_map(WriteChain::iter).filter(was_never_durable) {
            self.metrics.record_unfinished_vulnerability(write.since, self.now);
        }
    }
}
