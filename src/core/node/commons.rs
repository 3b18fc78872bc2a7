//! What every node knows or could compute for itself, kept once: the switches, the keys' places, the
//! log of membership changes and the ring that follows from each view of it.
//!
//! A real node would hold a copy. Here the copies are equal by construction, so they are one.

use std::rc::Rc;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::rng::Keyed;
use crate::kernel::sampler::Sampler;
use crate::kernel::time::Span;
use crate::node::anti_entropy::OwnedRanges;
use crate::node::geography::Geography;
use crate::node::members::calm::CalmLinks;
use crate::protocol::config::{
    Config, Deletes, Detector, KeptFrom, OwnCopy, Pending, Reads, RemoteWrites, ReplacedNodes, Suspects,
};
use crate::ring::{ChangeLog, Directory, Layout, Placement, Rings, View};
use crate::version::Scheme;

/// Shared knowledge of the nodes of one run.
#[derive(Debug)]
pub struct Commons {
    /// The switches.
    pub config: Config,
    /// The ring's fixed part.
    pub layout: Layout,
    /// Where the keys lie.
    pub keys: Directory,
    /// All membership changes ever announced.
    pub changes: ChangeLog,
    /// Keyed draws of the run.
    pub draws: Keyed,
    /// Scripted operations that have the luck of another one, and whose.
    pub borrowed_luck: Map<OpId, OpId>,
    /// Service time of a read.
    pub read_time: Sampler,
    /// Service time of a write.
    pub write_time: Sampler,
    /// Service time of a read that finds its object in the cache.
    pub hit_time: Sampler,
    /// Storage takes no time at all: no queue, no cache, no buffer.
    pub instant_storage: bool,
    /// Suspicion is knowledge.
    pub certain: bool,
    /// Whether reads and writes without a level go to the first N and wait for a count, as Dynamo's do.
    pub(crate) has_plain_reads: bool,
    pub(crate) has_plain_writes: bool,
    /// Whether reads follow Dynamo's rules. They do so also where a level or a rule for tombstones denies them the short path.
    pub(crate) reads_as_dynamo: bool,
    pub(crate) geography: Geography,
    /// Whether stamps order versions: at replicas, or where clients merge siblings.
    pub stamps_decide: bool,
    /// By node: requests that passed it over because their coordinator did not trust it.
    pub passed_over: Vec<u64>,
    pub(crate) calm: CalmLinks,
    /// What a read takes at the percentile of a hedge, without faults and queues.
    pub(crate) slow_read: Span,
    /// The rings that follow from views of the membership.
    pub rings: Rings,
    /// Which ranges each node owns under them.
    pub owned: OwnedRanges,
}

impl Commons {
    /// Shared knowledge at the beginning, with these members.
    pub fn new(config: Config, layout: Layout, members: &[NodeId]) -> Commons {
        let read_time = config.storage.read.compile();
        let write_time = config.storage.write.compile();
        let hit_time = config.storage.cache.as_ref().map_or(Dist::Constant(0), |cache| cache.hit.clone()).compile();
        let instant_storage = read_time.is_zero()
            && write_time.is_zero()
            && config.storage.cache.is_none()
            && config.storage.buffer.is_none();
        let asks_first_n = config.coordination.suspects == Suspects::Asked && !layout.config().has_vnodes();
        let waits_for_all = matches!(config.deletes, Deletes::Tombstone { from: KeptFrom::AllHaveIt, .. });
        let reads_as_dynamo = asks_first_n && config.reads == Reads::OF_ALL;
        Commons {
            reads_as_dynamo,
            has_plain_reads: reads_as_dynamo && !waits_for_all,
            has_plain_writes: asks_first_n
                && config.pending == Pending::Ignore
                && config.coordination.remote_writes == RemoteWrites::Direct
                && config.coordination.own_copy == OwnCopy::Together
                && !config.coordinators_hint()
                && !waits_for_all,
            geography: Geography::of(&layout.config().nodes),
            draws: Keyed::new(config.seed),
            borrowed_luck: Map::default(),
            stamps_decide: config.versioning.scheme == Scheme::LastWriteWins,
            certain: config.detector == Detector::Perfect,
            changes: ChangeLog::new(members),
            passed_over: vec![0; layout.config().nodes.len()],
            layout,
            keys: Directory::default(),
            read_time,
            write_time,
            hit_time,
            instant_storage,
            calm: CalmLinks::default(),
            slow_read: Span::ZERO,
            rings: Rings::default(),
            owned: OwnedRanges::default(),
            config,
        }
    }

    /// The name under which an operation's chances are drawn: its own unless it has borrowed another's.
    #[inline]
    pub fn luck(&self, op: OpId) -> u64 {
        self.borrowed_luck.get(&op).map_or(op.0, |other| other.0)
    }

    /// Whether replaced nodes are banned, and any replacement has been announced.
    pub(crate) fn bans_anybody(&self) -> bool {
        self.config.membership.replaced_nodes == ReplacedNodes::Banned
            && self.changes.structural().iter().any(|&number| self.changes.get(number).kind.replaces())
    }

    /// The rings that follow from a view. Computed once for each view that is asked about.
    pub fn placement(&mut self, view: &View) -> Rc<Placement> {
        self.rings.placement(&self.layout, &self.changes, &self.keys, view)
    }
}
