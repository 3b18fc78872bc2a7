//! The configuration of the protocol, as plain data. `scenario` builds it and checks all rules between fields before
//! the run.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod membership;
mod repair;
mod requests;
mod storage;

use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::protocol::level::{Level, ReplicaCounts};
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::{FailureDetector, PeerSelection, Reconciliation, ReplicaSelection};

pub use {membership::*, repair::*, requests::*, storage::*};

/// The configuration that all nodes share.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// The seed from which all random draws of the run derive.
    pub seed: u64,
    /// The cluster's replication factor N: the number of owners of each key.
    pub n: u8,
    /// The number of replicas in each region, which add up to `n`. Empty if replicas are not configured by region.
    pub per_region: Vec<u32>,
    pub pending: PendingReplicaPolicy,
    pub reads: ReadConfig,
    /// The user's policy that ranks replicas when the read order is [`ReadOrder::Policy`].
    pub selection: Option<Plugin<dyn ReplicaSelection>>,
    /// The quorum settings of each class of operations. The first entry is the cluster's default.
    pub profiles: Vec<QuorumSettings>,
    /// Whether acknowledgements from stand-ins count towards the quorum.
    pub stand_in_acks: Counting,
    /// Whether the coordinator's own copy counts towards the quorum.
    pub own_ack: Counting,
    pub versioning: Versioning,
    pub coordination: Coordination,
    pub hints: Option<Hints>,
    pub hints_in_flight: HintsInFlight,
    pub read_repair: Option<ReadRepair>,
    pub anti_entropy: Option<AntiEntropy>,
    /// The user's policy that finds the differing keys in place of Merkle trees.
    pub reconciliation: Option<Plugin<dyn Reconciliation>>,
    /// The user's policy that chooses the peers of anti-entropy rounds.
    pub anti_entropy_peers: Option<Plugin<dyn PeerSelection>>,
    pub membership: Membership,
    /// The user's policy that chooses the peers of gossip rounds.
    pub gossip_peers: Option<Plugin<dyn PeerSelection>>,
    pub detector: Detector,
    /// The user's failure detector, used when `detector` is [`Detector::Policy`].
    pub detection: Option<Plugin<dyn FailureDetector>>,
    pub transfer: Transfer,
    /// Whether the few simulated keys of a range transfer represent a much larger data set of realistic size.
    pub moves_bulk: bool,
    pub deletes: Deletes,
    pub storage: Storage,
    /// The CPU cost of one request: the time for which it occupies all processors of a node of capacity 1.
    pub cpu: Span,
    /// The relative speed of each node, by node id. A node's service times are divided by its capacity; 0 counts as 1.
    pub capacity: Vec<f64>,
}

impl Config {
    /// Whether replicas drop requests that arrive too late or wait too long.
    pub(crate) fn requests_expire(&self) -> bool {
        self.storage.queue.has_expiry() || self.coordination.propagates_deadline
    }

    /// The replica counts against which the consistency levels in `profile` are evaluated.
    pub fn copies(&self, profile: &QuorumSettings) -> ReplicaCounts<'_> {
        let n = if self.per_region.is_empty() { profile.n } else { self.n };
        ReplicaCounts { n: n.into(), per_region: &self.per_region }
    }

    /// Changes the replication factor. Classes of operations that used the cluster's old N take the new one, and an R
    /// or W that comes from a consistency level is recomputed.
    pub(crate) fn set_replication_factor(&mut self, n: u8, per_region: &[u32]) {
        let old_n = std::mem::replace(&mut self.n, n);
        self.per_region = per_region.to_vec();
        for profile in self.profiles.iter_mut().filter(|profile| profile.n == old_n) {
            let required = |level: Level| level.min_responses(ReplicaCounts { n: n.into(), per_region }).min(255) as u8;
            profile.n = n;
            profile.r = profile.read_level.map_or(profile.r, required);
            profile.w = profile.write_level.map_or(profile.w, required);
        }
    }

    /// The relative speed of `node`, by which its service times are divided. The default is 1.
    #[inline(always)]
    pub(crate) fn capacity_of(&self, node: NodeId) -> f64 {
        self.capacity.get(node.index()).copied().filter(|&capacity| capacity > 0.0).unwrap_or(1.0)
    }

    /// Whether heartbeats and pings also monitor joining nodes. That is needed if writes wait for pending replicas, or
    /// if writes to a silent joining node stop after a timeout.
    pub(crate) fn monitors_joiners(&self) -> bool {
        self.pending == PendingReplicaPolicy::Add || self.transfer.give_up_after.is_some()
    }

    pub(crate) fn gossips_heartbeats(&self) -> bool {
        matches!(self.detector, Detector::Phi { heartbeats: HeartbeatMode::Gossiped, .. })
    }

    /// Whether all hints of a batch take a single storage access together.
    pub(crate) fn stores_hints_at_once(&self) -> bool {
        matches!(self.hints_in_flight, HintsInFlight::Concurrent { .. } | HintsInFlight::Shared { .. })
            && self.storage.stage_workers(Stage::Writes).is_none()
    }

    /// Whether coordinators keep the hints.
    pub fn coordinators_hint(&self) -> bool {
        self.hints.is_some_and(|hints| hints.holder == HintHolder::Coordinator)
    }
}
