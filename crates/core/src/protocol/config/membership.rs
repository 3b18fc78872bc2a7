//! Membership configuration: gossip, failure detectors, and the transfer of ranges.

use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::protocol::membership_rules::RuleSet;

/// The number of gossip rounds after which every node knows a change, in all but one in millions of runs.
pub const GOSSIP_ROUNDS: u64 = 20;

/// The number of gossip periods for which a removed node is still chosen as a peer. Otherwise that node would not learn
/// of its removal.
pub(crate) const FAREWELL_PERIODS: u64 = 64;

/// Direction of a gossip exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GossipMode {
    PushPull,
    Push,
    Pull,
}

/// Whether all nodes gossip at the same instant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rounds {
    /// Each node gossips at its own offset within the gossip period.
    Spread,
    /// All nodes gossip at the same instant, for comparison with models that assume synchronous rounds.
    Together,
}

/// What members do with the messages of a node that has been replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplacedNodePolicy {
    /// Members accept messages from the replaced node, so it can hand over the data that it still holds.
    Admitted,
    /// Members drop all messages from the replaced node.
    Banned,
}

/// How the cluster treats a membership command that could endanger data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AdminCommandPolicy {
    /// The command is carried out regardless of the risk.
    Forced,
    /// The command is refused if Cassandra's safety checks would refuse it.
    Checked,
    /// Membership changes run one at a time, need a majority of the members, and are refused while another member is
    /// down (ScyllaDB).
    Queued,
}

/// Whether a restarted node considers a member up or down until it first receives a message from that member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InitialPeerStatus {
    Trusts,
    Suspects,
}

/// How the phi accrual detector's heartbeats are distributed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HeartbeatMode {
    /// Each member sends heartbeats directly to every other member.
    Direct,
    /// Heartbeats are counters that each node exchanges with a few peers, which pass them on by gossip (Cassandra).
    Gossiped,
}

/// The settings of gossip-based membership (Dynamo §4.8).
#[derive(Clone, PartialEq, Debug)]
pub struct Membership {
    /// How often a node starts a gossip round. `None` disables periodic gossip.
    pub gossip_every: Option<Span>,
    pub mode: GossipMode,
    pub fan_out: u32,
    pub rounds: Rounds,
    /// The seed nodes, which all other nodes know from the start.
    pub seeds: Vec<NodeId>,
    pub replaced_nodes: ReplacedNodePolicy,
    pub commands: AdminCommandPolicy,
    pub rules: RuleSet,
    pub after_restart: InitialPeerStatus,
    /// How long after a restart a node starts to accept client requests. Until then it serves only its peers.
    pub admits_clients_after: Span,
    /// The maximum time that a clean shutdown waits for in-flight requests.
    pub drain_timeout: Span,
    /// How long a replacement waits before it announces itself.
    pub replacement_wait: Span,
    /// Whether the hints for a node that has left the ring go to the new owners. Otherwise they expire.
    pub redirects_hints: bool,
    pub handoff_ticks: Option<HandoffTicks>,
    /// Whether the members have no history of gossiped heartbeats when the run begins.
    pub just_started: bool,
}

/// The pace at which the partitions of a membership change begin to move.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct HandoffTicks {
    pub interval: Span,
    pub partitions: u32,
}

impl HandoffTicks {
    pub fn new(interval: Span, partitions: u32) -> HandoffTicks {
        HandoffTicks { interval, partitions }
    }

    /// Returns the time until `partitions` partitions have started to move.
    pub(crate) fn time_for(self, partitions: usize) -> Span {
        Span(self.interval.0.saturating_mul((partitions as u64).div_ceil(self.partitions.into()))).min(Span::MAX)
    }
}

/// Failure detection (Dynamo §4.8.3).
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Detector {
    /// A peer is suspected after unanswered requests; probes clear the suspicion.
    Local {
        /// The number of consecutive unanswered requests after which a peer is suspected.
        failures: u32,
        /// How often a suspected peer is probed.
        retry_every: Span,
    },
    /// Phi accrual over heartbeats (Hayashibara et al.; exponential intervals, as in Cassandra).
    Phi {
        /// The value of phi beyond which a peer is suspected.
        threshold: f64,
        /// The number of intervals between heartbeats that are remembered for each peer.
        window: u32,
        heartbeat_every: Span,
        /// Intervals between heartbeats that exceed this duration are left out of the mean. With `None`, all intervals
        /// count.
        longest_interval: Option<Span>,
        heartbeats: HeartbeatMode,
    },
    /// Each node pings all others, and suspects one after unanswered pings.
    Ping {
        every: Span,
        /// How long a ping waits for its answer.
        timeout: Span,
        /// The number of consecutive unanswered pings after which a peer is suspected.
        failures: u32,
        /// How often a node announces itself. If this is set, only such an announcement clears a suspicion of the node.
        /// With `None`, any message from the node does.
        announce_every: Option<Span>,
        /// Whether only a peer's answer to a ping or an announcement shows that it is up, so that a link must work in
        /// both directions.
        needs_answer: bool,
    },
    /// A peer is suspected after unanswered requests, as with `Local`, and suspicions also spread by gossip.
    Gossiped {
        /// The number of consecutive unanswered requests after which a peer is suspected.
        failures: u32,
        /// How often a suspected peer is probed.
        retry_every: Span,
    },
    /// Every crash and restart is known at once.
    Perfect,
    /// The user's policy in [`Config::detection`](super::Config::detection) decides which peers are suspected. `every`
    /// is the period of heartbeats, and of probes of suspected peers.
    Policy { every: Span },
}

impl Detector {
    /// Whether only a round trip shows that a peer is up.
    pub(crate) fn needs_answer(self) -> bool {
        matches!(self, Detector::Ping { needs_answer: true, .. })
    }

    /// The longest time between two announcements that a node sends to a peer that it suspects. Returns `None` if this
    /// detector uses no announcements.
    pub(crate) fn announces_within(self) -> Option<Span> {
        let Detector::Ping { every, announce_every, .. } = self else { return None };
        Some(Span(announce_every?.0.saturating_add(every.0)).min(Span::MAX))
    }
}

/// When a node that joins becomes an owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JoinMode {
    /// The joining node becomes an owner after it has received the data of its ranges.
    WithData,
    /// The joining node becomes an owner immediately, without data (Cassandra's `auto_bootstrap: false`).
    Empty,
}

/// How a node handles keys that it no longer owns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LeftoverPolicy {
    /// The node hands the keys over to their current owners, and deletes them once those owners have them.
    HandedOver,
    /// The node keeps the keys, and sends them nowhere, until a cleanup deletes them.
    Kept,
}

/// Which of the remaining replicas stream a range whose owner is dead or being replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StreamSources {
    One,
    /// All live replicas stream the range. If the receiver's region has live replicas, only those do (ScyllaDB).
    All,
    /// The live replica nearest to the receiver streams the range. Nearness goes by region, then by rack, then by ring
    /// order (Cassandra).
    Nearest,
}

/// Moving ranges to new owners (Dynamo §4.9).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Transfer {
    /// Whether a source offers a range and waits for the receiver's confirmation before streaming it.
    pub confirm: bool,
    /// The size of one batch of streamed keys, in bytes.
    pub batch: u64,
    /// Bytes per second one node may send.
    pub throttle: Option<f64>,
    pub joins: JoinMode,
    pub leftovers: LeftoverPolicy,
    pub sources: StreamSources,
    /// How long a node waits before it streams for a membership change, so that all nodes can first learn of the
    /// change.
    pub wait: Span,
    /// A joining node that is suspected and has been silent for this long is sent no more writes. `None` means no
    /// limit.
    pub give_up_after: Option<Span>,
    /// Whether a join fails when the source of an unfinished range crashes, instead of switching to another replica.
    pub source_crash_fails_join: bool,
    /// Whether all running members clean up before a leave, if a node has joined (ScyllaDB).
    pub cleanup_before_leave: bool,
}
