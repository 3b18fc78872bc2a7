//! The state that all nodes share: the configuration, the positions of keys, the log of membership changes, and the
//! ring that follows from each view of that log.
//!
//! Each real node would hold or compute its own copy. The copies would be equal, so the simulator keeps only one.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::rng::Keyed;
use crate::kernel::sampler::Sampler;
use crate::kernel::time::Span;
use crate::node::anti_entropy::OwnedRanges;
use crate::node::change_plan::ChangePlan;
use crate::node::geography::Geography;
use crate::node::members::quiescence::QuiescentLinks;
use crate::node::request::tail_latency::TailLatencyEstimates;
use crate::protocol::config::{
    Config, Deletes, Detector, LocalWriteOrder, PendingReplicaPolicy, ReadConfig, RemoteWriteMode, RepairMode,
    ReplacedNodePolicy, RequestAdmission, SuspectPolicy, TombstoneTtlStart,
};
use crate::protocol::scripted_choices::ScriptedChoices;
use crate::ring::{ChangeLog, Directory, Layout, OwnershipDiffCache, Placement, PlacementCache, View};
use crate::version::Scheme;

/// The state that all nodes of one run share, because each node would know or compute the same.
#[derive(Debug)]
pub struct Shared {
    /// The configuration of the protocol.
    pub config: Config,
    /// The part of the ring that is fixed for the whole run, whichever nodes are members.
    pub layout: Layout,
    /// The position of each key on the ring.
    pub keys: Directory,
    /// All membership changes ever announced.
    pub changes: ChangeLog,
    /// The plan of each supervised change, by its number.
    pub(crate) plans: BTreeMap<u32, ChangePlan>,
    /// The source of random draws that are determined by the seed and a key, and not by the order of drawing.
    pub draws: Keyed,
    /// Maps a scripted operation to another operation whose random draws it reuses.
    pub borrowed_luck: Map<OpId, OpId>,
    /// The scripted choices that replace random ones, by operation.
    pub(crate) picks: Map<OpId, ScriptedChoices>,
    /// Service time of a read.
    pub read_time: Sampler,
    /// Service time of a write.
    pub write_time: Sampler,
    /// Service time of a read that finds its object in the cache.
    pub hit_time: Sampler,
    /// Whether disk latency is not modelled at all: it has no service times, limit of throughput, cache or write
    /// buffer.
    pub instant_storage: bool,
    /// Whether the failure detector is perfect, so that a suspected node is really unreachable.
    pub certain: bool,
    /// Whether gets without a consistency level take the paper's path: ask N nodes, and count R answers.
    pub(crate) has_plain_reads: bool,
    /// Whether every answer to a get counts and has the replica's versions, and the reply waits for no repair.
    pub(crate) has_plain_answers: bool,
    /// Whether puts without a consistency level take the paper's path: write to N nodes, and count W answers.
    pub(crate) has_plain_writes: bool,
    /// Whether gets follow Dynamo's rules. Unlike `has_plain_reads`, this also holds when the reaping of tombstones
    /// sends gets along the extended path, as a consistency level does.
    pub(crate) reads_as_dynamo: bool,
    /// Whether admission has any limit, or messages carry deadlines.
    pub(crate) limits_requests: bool,
    pub(crate) geography: Geography,
    /// Whether timestamps decide between versions, either at replicas or when clients merge siblings.
    pub stamps_decide: bool,
    /// For each node, the number of requests whose coordinator suspected it while it was among the key's first N.
    pub passed_over: Vec<u64>,
    pub(crate) quiescent_links: QuiescentLinks,
    /// The initial latency estimates for speculative retries, if those have a warm start.
    pub(crate) tail_latencies: Option<TailLatencyEstimates>,
    /// A cache of the ring that follows from each view of the membership.
    pub rings: PlacementCache,
    pub(crate) differences: OwnershipDiffCache,
    /// A cache of the ranges that each node owns on those rings, for anti-entropy.
    pub owned: OwnedRanges,
    /// The mean interval between gossiped heartbeats before the run, once a node has needed it.
    pub(crate) mean_heartbeat_interval: Option<Span>,
}

impl Shared {
    /// Creates the shared state at the start of a run, in which `members` form the ring.
    pub fn new(config: Config, layout: Layout, members: &[NodeId]) -> Shared {
        let read_time = config.storage.read.compile();
        let write_time = config.storage.write.compile();
        let hit_time = config.storage.cache.as_ref().map_or(Dist::Constant(0), |cache| cache.hit.clone()).compile();
        let instant_storage = read_time.is_zero()
            && write_time.is_zero()
            && config.storage.throughput.is_none()
            && config.storage.cache.is_none()
            && config.storage.buffer.is_none();
        let asks_first_n = config.coordination.suspects == SuspectPolicy::Asked && !layout.config().has_vnodes();
        let waits_for_all = matches!(config.deletes, Deletes::Tombstone { from: TombstoneTtlStart::AllHaveIt, .. });
        let reads_as_dynamo = asks_first_n && config.reads == ReadConfig::ALL_REPLICAS;
        let mut changes = ChangeLog::new(members);
        changes.is_supervised = config.membership.rules.supervises_changes();
        Shared {
            reads_as_dynamo,
            has_plain_reads: reads_as_dynamo && !waits_for_all,
            has_plain_answers: reads_as_dynamo
                && config.read_repair.is_none_or(|repair| repair.mode != RepairMode::Blocking),
            has_plain_writes: asks_first_n
                && config.pending == PendingReplicaPolicy::Ignore
                && config.coordination.remote_writes == RemoteWriteMode::Direct
                && config.coordination.own_copy == LocalWriteOrder::Together
                && !config.coordinators_hint()
                && !waits_for_all,
            limits_requests: config.coordination.admission != RequestAdmission::default()
                || config.coordination.propagates_deadline,
            geography: Geography::from_nodes(&layout.config().nodes),
            draws: Keyed::new(config.seed),
            borrowed_luck: Map::default(),
            picks: Map::default(),
            stamps_decide: config.versioning.scheme == Scheme::LastWriteWins,
            certain: config.detector == Detector::Perfect,
            changes,
            plans: BTreeMap::new(),
            passed_over: vec![0; layout.config().nodes.len()],
            layout,
            keys: Directory::default(),
            read_time,
            write_time,
            hit_time,
            instant_storage,
            quiescent_links: QuiescentLinks::default(),
            tail_latencies: None,
            rings: PlacementCache::default(),
            differences: OwnershipDiffCache::default(),
            owned: OwnedRanges::default(),
            mean_heartbeat_interval: None,
            config,
        }
    }

    /// Returns the key for an operation's random draws: its own id, or the id of the operation whose draws it reuses.
    #[inline]
    pub(crate) fn draw_key(&self, op: OpId) -> u64 {
        self.borrowed_luck.get(&op).map_or(op.0, |other| other.0)
    }

    /// Returns the scripted choices that replace an operation's random ones, if any.
    #[inline(always)]
    pub(crate) fn scripted_choices(&self, op: OpId) -> Option<&ScriptedChoices> {
        if op.is_scripted() { self.picks.get(&op) } else { None }
    }

    /// Returns whether some node may be banned: the configuration bans replaced nodes, and a replacement has been
    /// announced.
    pub(crate) fn has_banned_nodes(&self) -> bool {
        self.config.membership.replaced_nodes == ReplacedNodePolicy::Banned
            && self
                .changes
                .topology_changes()
                .iter()
                .any(|&change_id| self.changes.get(change_id).kind.is_replacement())
    }

    /// Returns the placement of replicas that follows from a membership view. The result is cached for each view.
    pub fn placement(&mut self, view: &View) -> Rc<Placement> {
        self.rings.placement(&self.layout, &self.changes, &self.keys, view)
    }
}
