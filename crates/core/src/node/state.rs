//! The state of a node: its disk, its memory and its hardware.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use crate::kernel::ids::{ActorId, KeyId, NodeId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::handoff::buffer::HintBuffer;
use crate::node::handoff::idleness::Activity;
use crate::node::members::counters::HeartbeatCounters;
use crate::node::members::detector::Detector;
use crate::node::members::ping::PingState;
use crate::node::request::admission::Admission;
use crate::node::shared::Shared;
use crate::node::storage::admission::SlidingPercentile;
use crate::node::storage::buffer::BufferWriter;
use crate::node::storage::cache::Cache;
use crate::node::storage::queue::StorageQueue;
use crate::node::transfer::{
    RangeOwnership, {DroppedSegments, ReadyRing},
};
use crate::protocol::config::{Background, Config, HintRetention, RecoveredNode};
use crate::protocol::disk::FailingAccess;
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::FailureDetector;
use crate::protocol::stats::Stats;
use crate::ring::{Placement, View};
use crate::store::merkle::entry_hash;
use crate::store::{Hints, MerkleRoots, Table};
use crate::version::siblings::versions_hash;
use crate::version::{self, ClockScope, Scheme, Siblings, Version};

/// The minimum number of updates for which Merkle roots are maintained without being read.
const UNREAD_UPDATES_MIN: u32 = 1024;

/// An undo log: the versions that each key had before the changes that a crash can still lose.
pub(crate) type UndoLog = BTreeMap<KeyId, Siblings>;

/// The persistent state of a node, which survives a crash unless the disk is lost too.
#[repr(C)]
pub(crate) struct Disk {
    pub scheme: Scheme,
    /// The id under which this node appears in the vector clocks of the writes that it coordinates.
    pub actor: ActorId,
    /// The timestamp of the last write that this node coordinated.
    pub last_stamp: u64,
    pub table: Table,
    /// The segments that this node has owned or was ready to own, and that an outdated ring may still assign to it.
    pub former_segments: BTreeSet<SegmentId>,
    /// The segments that this node has lost to a change of N. Their keys are not handed over, and stay until a cleanup.
    pub surplus_segments: BTreeSet<SegmentId>,
    /// The rings for which this node has announced that it has the data, while they may still be pending.
    pub ready_rings: Vec<ReadyRing>,
    /// For each key with unflushed changes, the versions that it reverts to if a crash loses those changes.
    pub unflushed: Map<KeyId, Siblings>,
    /// For each key with changes that are only in the write buffer, the versions that it reverts to in a crash.
    pub buffered: UndoLog,
    /// The highest clock counter that this node has issued for a key, if the table may not show it. This record
    /// prevents two writes from getting the same counter.
    pub issued_counters: Map<KeyId, u32>,
    /// The writes that this node keeps for unreachable replicas (Dynamo §4.6).
    pub hints: Hints,
    /// The membership changes that this node knows. They are persistent, as in Dynamo §4.8.1.
    pub view: View,
    /// The roots of the Merkle trees, each the sum of its leaves. `None` until they are needed.
    pub roots: Option<MerkleRoots>,
    /// The number of updates to `roots` since they were last read.
    root_updates_unread: u32,
    /// The deletion time, by the coordinator's clock, and the key of each tombstone in the table or among the hints.
    /// Some of these tombstones may have been superseded since.
    pub tombstones: BTreeSet<(SimTime, KeyId)>,
    /// The incarnation number: how often the process has crashed.
    pub incarnation: u32,
    /// The number of background operations that this node has begun, from which their ids are made.
    pub background_op_count: u32,
    /// The sequence number of the last gossiped suspicion of itself that this node has refuted. It is persistent,
    /// because peers would ignore a refutation with a lower number after a restart.
    pub refutation_number: u32,
    /// Whether answers to reads include hinted versions. They do if stand-ins keep the hints, but not if coordinators
    /// do.
    serves_hints: bool,
    pub dropped_segments: DroppedSegments,
}

impl Disk {
    pub(crate) fn new(shared: &Shared, id: NodeId, view: View) -> Disk {
        Disk {
            scheme: shared.config.versioning.scheme,
            table: Table::new(),
            former_segments: BTreeSet::new(),
            surplus_segments: BTreeSet::new(),
            ready_rings: Vec::new(),
            dropped_segments: DroppedSegments::new(),
            hints: Hints::new(shared.config.hints.and_then(|hints| hints.max_per_node))
                .with_log_mode(shared.config.hints.is_some_and(|hints| hints.keeps == HintRetention::All)),
            roots: None,
            root_updates_unread: 0,
            unflushed: Map::default(),
            buffered: UndoLog::default(),
            tombstones: BTreeSet::new(),
            view,
            actor: ActorId::new(id, 0),
            incarnation: 0,
            background_op_count: 0,
            refutation_number: 0,
            serves_hints: !shared.config.coordinators_hint(),
            last_stamp: 0,
            issued_counters: Map::default(),
        }
    }

    /// Returns the versions of `key` that this node answers a read with: its own copy, merged with its hints as a
    /// stand-in.
    #[inline(always)]
    pub(crate) fn local_versions(&self, key: KeyId) -> Siblings {
        let mut siblings = self.table.siblings(key);
        if !self.hints.is_empty() && self.serves_hints {
            self.merge_hints_into(key, &mut siblings);
        }
        siblings
    }

    #[inline(never)]
    pub(crate) fn merge_hints_into(&self, key: KeyId, siblings: &mut Siblings) {
        for hints in self.hints.by_owner_of_key(key) {
            match hints {
                [(_, only)] => _ = siblings.apply(&only.version, self.scheme, ClockScope::Write),
                _ => siblings.apply_concurrent(
                    hints.iter().map(|(_, hint)| &hint.version),
                    self.scheme,
                    ClockScope::Write,
                ),
            }
        }
    }

    /// Saves this node's last counter for `key` before `incoming` is stored. A truncated clock may lack this node's
    /// entry and still supersede the versions that have it. The next write coordinated here would then reuse a dot.
    pub(crate) fn remember_own_counter(&mut self, key: KeyId, incoming: &Version) {
        let Scheme::VectorClock { max_entries: Some(_), .. } = self.scheme else { return };
        let me = self.actor;
        if incoming.clock().get(me) > 0 {
            return;
        }
        let counter = version::max_counter(self.table.get(key), me);
        if counter > 0 {
            let issued = self.issued_counters.entry(key).or_insert(0);
            *issued = counter.max(*issued);
        }
    }

    /// Removes all versions of `key` except `retained`, and remembers this node's last clock counter for the key.
    pub(crate) fn retain_versions(&mut self, shared: &Shared, key: KeyId, retained: Siblings) {
        // Counters outlive the versions that show them, or the next write coordinated here would reuse a dot.
        let counter = version::max_counter(self.table.get(key), self.actor);
        if counter > 0 && self.scheme != Scheme::LastWriteWins {
            // The node may have issued higher counters, for writes that it coordinated but did not store.
            let issued = self.issued_counters.entry(key).or_insert(0);
            *issued = counter.max(*issued);
        }
        self.set_key(shared, key, retained);
    }

    /// Replaces the versions of `key` with `versions`, and updates the Merkle root.
    pub(crate) fn set_key(&mut self, shared: &Shared, key: KeyId, versions: Siblings) {
        let old = versions_hash(self.table.get(key));
        let new = versions_hash(&versions);
        self.table.replace(key, versions);
        self.update_root(shared, key, old, new);
    }

    /// Returns the roots of the Merkle trees. They are computed at the first call, and then maintained incrementally
    /// for as long as that is cheaper than recomputing them.
    pub(crate) fn roots(&mut self, shared: &Shared) -> &MerkleRoots {
        self.root_updates_unread = 0;
        self.roots.get_or_insert_with(|| compute_roots(&self.table, shared))
    }

    /// Updates the root of a key's range after the hash of the key's versions has changed.
    #[inline(always)]
    pub(crate) fn update_root(&mut self, shared: &Shared, key: KeyId, old: u64, new: u64) {
        if let Some(roots) = &mut self.roots
            && old != new
        {
            roots.update(shared.keys.segment(key), entry_hash(key, old), entry_hash(key, new));
            self.root_updates_unread += 1;
            if self.root_updates_unread > UNREAD_UPDATES_MIN.max(self.table.len().saturating_mul(4)) {
                self.drop_roots(shared);
            }
        }
    }

    /// Stops maintaining the Merkle roots, unless they disagree with the table. Recomputing wrong roots later would
    /// hide the bug from anti-entropy and from the checker.
    #[cold]
    fn drop_roots(&mut self, shared: &Shared) {
        let recomputed = compute_roots(&self.table, shared);
        self.roots.take_if(|maintained| {
            maintained
                .segments()
                .chain(recomputed.segments())
                .all(|segment| maintained.root(segment) == recomputed.root(segment))
        });
        self.root_updates_unread = 0;
    }

    /// Reverts each key of `undo_log` to its earlier versions. Returns the number of keys.
    pub(crate) fn undo(&mut self, shared: &Shared, undo_log: UndoLog) -> u64 {
        let count = undo_log.len() as u64;
        for (key, before) in undo_log {
            self.record_tombstones(shared, key, &before);
            self.set_key(shared, key, before);
        }
        count
    }

    /// Takes a new actor id after a loss of data, if the configuration says so, to avoid reusing clock counters.
    pub(crate) fn renew_actor_id(&mut self, shared: &Shared) {
        if shared.config.versioning.new_id_after_wipe && !mutant::is(Mutant::REUSES_IDENTITY_AFTER_WIPE) {
            self.actor = ActorId::new(self.actor.node(), self.actor.epoch() + 1);
        }
    }
}

fn compute_roots(table: &Table, shared: &Shared) -> MerkleRoots {
    let mut roots = MerkleRoots::new();
    for key in table.keys_sorted() {
        roots.update(shared.keys.segment(key), 0, table.hash(key));
    }
    roots
}

/// The volatile state of a node that its protocols share. A crash resets it.
#[derive(Debug)]
#[repr(C)]
pub(crate) struct Memory {
    /// Whether reads are refused until other nodes have handed over their hints for this one.
    pub waits_for_hints: bool,
    /// Whether there may be replaced nodes whose messages are dropped.
    pub has_bans: bool,
    /// Whether every message from a peer must be checked on arrival, for bans or by a failure detection policy.
    pub filters_messages: bool,
    pub placement: Option<Rc<Placement>>,
    pub detector: Detector,
    pub admission: Admission,
    pub ranges: RangeOwnership,
    pub storage: StorageQueue,
    pub cache: Cache,
    pub buffer_writer: BufferWriter,
    /// The recent read latencies, by which the admission controller limits background work.
    pub read_latencies: Option<Box<SlidingPercentile>>,
    /// Whether the timer is set for the next progress reports to the senders of batches.
    pub progress_timer_set: bool,
    /// When the timer for removing tombstones fires next. `None` if the timer is not set.
    pub next_reap_at: Option<SimTime>,
    /// The tombstones that a get has found at all owners, each with its time of removal, earliest first.
    pub reap_queue: VecDeque<(SimTime, KeyId, Siblings)>,
    /// When this node last began to suspect each peer.
    pub suspected_at: Map<NodeId, SimTime>,
    /// The peers that have announced their shutdown, each with the incarnation that ended.
    pub shut_down_peers: Map<NodeId, u32>,
    pub started_at: SimTime,
    /// When this node last served each segment as a stand-in. It is recorded only if handoff waits until a stand-in is
    /// idle.
    pub stand_in_activity: Map<SegmentId, Activity>,
    pub pings: PingState,
    pub counters: HeartbeatCounters,
    pub hint_buffer: HintBuffer,
    /// The custom failure detection policy, which is created at its first use.
    pub detector_policy: Option<Box<PolicyInstance<dyn FailureDetector>>>,
}

impl Memory {
    pub(crate) fn new(shared: &Shared, incarnation: u32) -> Memory {
        let storage = &shared.config.storage;
        let (slices, read_latencies) = match storage.background {
            Background::Unlimited => (None, None),
            Background::Slices { count } => (Some(count), None),
            Background::Admission { over, slices, .. } => (Some(slices), Some(Box::new(SlidingPercentile::new(over)))),
        };
        let recovered_node = shared.config.hints.map(|hints| hints.recovered_node);
        Memory {
            detector: Detector::default(),
            storage: StorageQueue::from_config(&shared.config, slices),
            cache: Cache::default(),
            buffer_writer: BufferWriter::default(),
            read_latencies,
            progress_timer_set: false,
            placement: None,
            next_reap_at: None,
            reap_queue: VecDeque::new(),
            suspected_at: Map::default(),
            shut_down_peers: Map::default(),
            started_at: SimTime::ZERO,
            stand_in_activity: Map::default(),
            pings: PingState::default(),
            counters: HeartbeatCounters::default(),
            hint_buffer: HintBuffer::default(),
            detector_policy: None,
            has_bans: shared.has_banned_nodes(),
            filters_messages: shared.has_banned_nodes() || shared.config.detection.is_some(),
            admission: Admission::default(),
            ranges: RangeOwnership::default(),
            waits_for_hints: incarnation > 0 && matches!(recovered_node, Some(RecoveredNode::Waits)),
        }
    }
}

impl Memory {
    /// Returns whether the joining node `joiner` has been silent for so long that this node sends it no more writes.
    pub(crate) fn has_given_up_on_joiner(&self, config: &Config, now: SimTime, joiner: NodeId) -> bool {
        let Some(timeout) = config.transfer.give_up_after else { return false };
        if self.detector.trusts(joiner) {
            return false;
        }
        let since = self.detector.last_heard_at(joiner).or(self.suspected_at.get(&joiner).copied());
        since.is_some_and(|since| now.since(since) > timeout)
    }
}

/// The computer that a node runs on, with the faults that are injected into its clock and disk.
#[derive(Debug)]
pub struct Hardware {
    /// How far the node's clock is ahead of the true time, in nanoseconds. A negative skew means that it is behind.
    pub skew: i64,
    /// What a clock without skew reads at the start of the run.
    pub(crate) clock_origin: SimTime,
    /// The factor by which storage service times are multiplied. Normal speed is 1.
    pub storage_factor: f64,
    /// The kind of disk access that fails, and the probability of each failure. `None` for a healthy disk.
    pub disk_error: Option<(FailingAccess, f64)>,
    /// Whether any fault that makes disk accesses fail is active.
    pub(crate) has_disk_fault: bool,
    /// The number of disk accesses that have failed.
    pub disk_errors: u64,
    /// How often the clock skew has changed a timestamp that can affect which versions survive.
    pub skewed_stamps: u64,
    /// When the CPU will have finished all requests that it has accepted.
    pub cpu_free_at: SimTime,
    /// The part of `storage_factor` that injected faults cause.
    pub(crate) storage_fault: f64,
    /// The part of `storage_factor` that bulk streaming of ranges causes.
    pub(crate) storage_streams: f64,
    /// The factor by which this node's outgoing streams are slower than their throttle, because a receiver is
    /// saturated.
    pub(crate) stream_stretch: f64,
}

impl Hardware {
    pub(super) const HEALTHY: Hardware = Hardware {
        skew: 0,
        clock_origin: SimTime::ZERO,
        storage_factor: 1.0,
        disk_error: None,
        has_disk_fault: false,
        disk_errors: 0,
        skewed_stamps: 0,
        cpu_free_at: SimTime::ZERO,
        storage_fault: 1.0,
        storage_streams: 1.0,
        stream_stretch: 1.0,
    };
}

impl Hardware {
    /// Returns what the node's clock reads at the true time `now`.
    pub(crate) fn clock_at(&self, now: SimTime) -> SimTime {
        SimTime(now.0.wrapping_add(self.clock_origin.0).saturating_add_signed(self.skew))
    }

    pub(crate) fn slow_down_storage(&mut self, by_faults: f64, by_streams: f64) {
        self.storage_fault = by_faults;
        self.storage_streams = by_streams;
        self.storage_factor = by_faults * by_streams;
    }

    /// Occupies the CPU for the time of one request, which is shorter on a node of higher capacity.
    #[inline(never)]
    pub(super) fn charge_cpu(&mut self, config: &Config, (now, me): (SimTime, NodeId), stats: &mut Stats) {
        let time = match config.capacity.get(me.index()) {
            Some(1.0) => config.cpu.0,
            _ => (config.cpu.0 as f64 / config.capacity_of(me)) as u64,
        };
        let time = Span(time.clamp(1, Span::MAX.0));
        self.cpu_free_at = SimTime(self.cpu_free_at.max(now).0.saturating_add(time.0).min(Span::MAX.0));
        stats.cpu_busy = stats.cpu_busy.saturating_add(time.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::testing::{TestCluster, config};
    use crate::version::Value;

    #[test]
    fn unread_merkle_roots_are_dropped_unless_they_are_wrong() {
        for is_wrong in [false, true] {
            let mut cluster = TestCluster::new(config(1), 1, 1);
            let key = cluster.add_keys(1)[0];
            let version = cluster.version(0, &[], Value::Blob(1));
            cluster.with_context(0, |cx| {
                cx.disk.roots(cx.shared);
                if is_wrong {
                    cx.disk.update_root(cx.shared, key, 0, 7);
                }
                for _ in 0..UNREAD_UPDATES_MIN {
                    cx.disk.set_key(cx.shared, key, Siblings::new());
                    cx.disk.set_key(cx.shared, key, Siblings::one(version.clone()));
                }
                assert_eq!(cx.disk.roots.is_some(), is_wrong);
                let root = cx.disk.roots(cx.shared).root(cx.shared.keys.segment(key));
                assert_eq!(root != cx.disk.table.hash(key), is_wrong);
            });
        }
    }
}
