//! The configuration of the protocol, as plain data. `scenario` builds it and checks all rules between fields before
//! the run.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::dist::Dist;
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::protocol::level::{Copies, Count, Level, Scope};
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::{FailureDetector, ReplicaSelection};
use crate::version::Scheme;

#[doc(hidden)]
pub use crate::released::config::*;

/// Whether other nodes may stand in for unreachable owners of a key (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quorum {
    /// Requests go to the first N healthy nodes of the preference list. Stand-ins keep their copies as hints.
    Sloppy,
    /// Requests go only to the first N nodes of the preference list.
    Strict,
}

/// Whether a kind of answer counts towards R or W.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Counting {
    Count,
    Ignore,
}

/// The quorum settings of a class of operations: N, R, W, consistency levels and timeouts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuorumSettings {
    /// Length of the preference list that the operation uses.
    pub n: u8,
    /// The number of replies that a get waits for. With a `read_level`, this is the fewest that can meet that level.
    pub r: u8,
    /// The number of acknowledgements that a put waits for. With a `write_level`, this is the fewest that can meet that
    /// level.
    pub w: u8,
    pub quorum: Quorum,
    /// How long the coordinator waits before it fails a get. `None` means no timeout.
    pub timeout: Option<Span>,
    /// How long the coordinator waits before it fails a put. `None` means no timeout.
    pub put_timeout: Option<Span>,
    /// The consistency level of gets. With `None`, any `r` replies suffice.
    pub read_level: Option<Level>,
    /// The consistency level of puts. With `None`, any `w` acknowledgements suffice.
    pub write_level: Option<Level>,
}

impl QuorumSettings {
    /// Creates settings with plain counts for R and W, and with one timeout for both gets and puts.
    pub fn new((n, r, w): (u8, u8, u8), quorum: Quorum, timeout: Option<Span>) -> QuorumSettings {
        QuorumSettings { n, r, w, quorum, timeout, put_timeout: timeout, read_level: None, write_level: None }
    }

    /// Returns the consistency level of writes if `of_writes` is set, and otherwise that of reads. A plain W or R is
    /// converted to a level.
    pub fn level(&self, of_writes: bool) -> Level {
        let (level, count) = if of_writes { (self.write_level, self.w) } else { (self.read_level, self.r) };
        level.unwrap_or_else(|| Level::of(Count::Number(count), Scope::Any))
    }

    /// The number of copies that a write is certain to have when it is acknowledged: W, or 0 if a hint alone can meet
    /// the consistency level.
    pub fn copies_at_ack(&self) -> u8 {
        if self.write_level.is_some_and(|level| level.has(Scope::HintsToo)) { 0 } else { self.w }
    }
}

/// Whether a write waits for pending replicas, the nodes that are still receiving the key's range. Pending replicas are
/// sent the write in either case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pending {
    /// Acknowledgements from pending replicas do not count towards W.
    Ignore,
    /// Each pending replica raises W by one, and its acknowledgement counts.
    Add,
}

/// Whether requests go to owners that the coordinator suspects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Suspects {
    /// A suspected owner is sent the request unless a stand-in replaces it, because the suspicion may be wrong.
    Asked,
    /// Suspected owners are sent the request only if it cannot succeed without them.
    Skipped,
}

/// How a write reaches the replicas in other regions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemoteWrites {
    Direct,
    /// The coordinator sends the write to one replica in each remote region, which forwards it to the others there.
    Relayed,
}

/// What a node observes when it sends a request to a crashed process. A paused or unreachable process never responds,
/// whatever this setting is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CrashedPeers {
    Silent,
    /// The connection is refused, after one round trip.
    Refuse,
    /// New connections are refused and open ones close, so members learn of the crash one message delay later (Riak).
    Known,
}

/// Whether a coordinator that is itself a replica stores a write before it sends the write to the other replicas, or
/// does both in parallel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnCopy {
    Together,
    /// The coordinator stores its own copy first, and only then sends the write to the other replicas (Riak).
    First,
}

/// How many replicas a read asks at first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fanout {
    All,
    /// The read asks only as many replicas as its consistency level needs.
    Needed,
    /// The read asks the given number of replicas, or more if its consistency level needs more.
    AtLeast(u8),
}

/// The order in which a read that does not ask all replicas chooses them.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum ReadOrder {
    /// Replicas are chosen in the order of the preference list.
    List,
    /// The coordinator prefers itself, then its rack, then its region, and then other regions by round-trip time.
    Nearest,
    Random,
    /// Replicas are ordered as for `Nearest`, unless measured latencies show that a near replica is too slow. This is
    /// Cassandra's dynamic snitch.
    Latency {
        /// Replicas are reordered when one is slower, by this fraction, than the replica that could take its position.
        badness: f64,
        /// How often the latency scores of replicas are recomputed.
        every: Span,
        /// The period after which all samples are cleared.
        reset: Span,
        /// Latency samples are rounded down to a multiple of this duration.
        tick: Span,
        /// Whether a replica is timed from the start of the read, instead of from when it is asked. A replica that
        /// answers speculative retries then looks slow too (Cassandra's `ResponseVerbHandler`).
        from_start: bool,
    },
    /// The coordinator prefers the replicas to which it has the fewest outstanding reads.
    LeastOutstanding,
    /// For each position, the coordinator draws two replicas at random and takes the one with fewer outstanding reads.
    TwoChoices,
    /// The user's policy in [`Config::selection`] ranks the replicas.
    Policy,
}

/// Which latencies are sampled to compute the percentile after which a read is hedged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HedgeSamples {
    /// Each sample is the latency of a whole read at its coordinator (Cassandra).
    Reads,
    /// Each sample is the longest round trip to a replica during one read (ScyllaDB).
    Replies,
}

/// The settings of a hedging delay that tracks a percentile of the coordinator's read latency.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct HedgePercentile {
    /// The percentile of read latency that becomes the delay, as a fraction from 0 to 1.
    pub percentile: f64,
    pub at_least: Span,
    pub at_most: Option<Span>,
    /// The period after which the delay is computed again.
    pub every: Span,
    /// The weight of a sample halves in this time.
    pub half_life: Span,
    pub of: HedgeSamples,
    /// Whether coordinators start the run with the hedging delay that a warmed-up cluster would have.
    pub warm: bool,
}

/// When a read asks one replica more than it needs: speculative retry.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum Hedge {
    #[default]
    Never,
    /// Every read asks one extra replica from the start.
    Always,
    After(Span),
    Percentile(HedgePercentile),
}

/// What the answer "not found" means to a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotFound {
    /// A "not found" reply counts towards R, as a reply with a value does.
    Counts,
    /// A "not found" reply does not count towards R. The read keeps waiting while replies with values can still meet
    /// its consistency level (Riak's `notfound_ok: false`).
    Waits,
    /// As with `Waits`, a "not found" reply does not count towards R, but the read ends once a majority of replicas
    /// have replied "not found" or failed (Riak's `basic_quorum`).
    Majority,
}

/// What a read does when a replica answers with an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OnError {
    /// The coordinator sends the read to another replica.
    Another,
    /// The coordinator asks no further replica, so the read fails unless the replicas already asked suffice.
    Fail,
}

/// How a coordinator performs reads: which replicas it asks, for values or digests, and how it counts their replies.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Reads {
    pub ask: Fanout,
    pub order: ReadOrder,
    pub hedge: Hedge,
    /// Whether one replica is asked for the value, and the others for its hash.
    pub digests: bool,
    pub not_found: NotFound,
    pub on_error: OnError,
}

impl Reads {
    /// Dynamo's reads: all replicas are asked for their versions.
    pub const OF_ALL: Reads = Reads {
        ask: Fanout::All,
        order: ReadOrder::List,
        hedge: Hedge::Never,
        digests: false,
        not_found: NotFound::Counts,
        on_error: OnError::Another,
    };
}

/// Index into [`Config::profiles`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuorumSettingsId(pub u16);

/// Which clock stamps a write under last write wins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StampClock {
    /// The coordinator's clock, which a fault can skew. The timestamps that one node issues never decrease.
    Node,
    /// The coordinator's raw wall clock. Timestamps may decrease when the clock is set back.
    Wall,
    /// The client's clock.
    Client,
    /// A Lamport counter.
    Lamport,
}

/// How versions are ordered (Dynamo §4.4).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Versioning {
    pub scheme: Scheme,
    /// Whether a node that has lost its disk takes a new actor id.
    pub new_id_after_wipe: bool,
    /// The clock that supplies timestamps under last write wins.
    pub stamp: StampClock,
    /// The resolution of timestamps in nanoseconds, at least 1.
    pub tick: u64,
    /// Whether a wall-clock timestamp is raised above the timestamps in the write's context. A write then always
    /// replaces the versions that its client has read, and time decides only between concurrent writes (Riak's
    /// `allow_mult: false`).
    pub follows_context: bool,
}

impl Versioning {
    /// Whether a put is meant to overwrite versions that its client has not read. If not, a version that is overwritten
    /// unread counts as a lost write.
    pub(crate) fn puts_overwrite(&self) -> bool {
        self.scheme == Scheme::LastWriteWins && !self.follows_context
    }
}

/// Which node coordinates a write (Dynamo §6.4 and §5).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteCoordinator {
    /// Any of the top N of the preference list.
    AnyOfList,
    /// The first healthy node of the preference list coordinates.
    First,
    /// The node that answered the preceding read first.
    FastestReader,
    /// The node that the client contacted coordinates, even if it is not in the preference list.
    Contacted,
    /// Any of the top N nodes of the preference list may coordinate. A node outside the top N polls them, and forwards
    /// the write to the first that replies (Riak).
    Polled,
}

/// How a coordinator handles a write that would create siblings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Conflicts {
    /// Both versions are kept (Dynamo).
    Kept,
    /// The write is refused.
    Refused,
}

/// How a coordinator handles an operation when its failure detector reports too few live replicas for a quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unavailable {
    /// The coordinator tries suspected nodes anyway, unless the failure detector is perfect.
    Tried,
    /// The coordinator refuses the operation immediately, before anything is written.
    AtOnce,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Coordination {
    pub write_coordinator: WriteCoordinator,
    /// How long a coordinator waits for a replica before it also asks the next node of the preference list. With
    /// `None`, a slow replica is never replaced.
    pub peer_timeout: Option<Span>,
    pub conflicts: Conflicts,
    pub unavailable: Unavailable,
    pub suspects: Suspects,
    pub remote_writes: RemoteWrites,
    pub crashed_peers: CrashedPeers,
    pub own_copy: OwnCopy,
    pub admission: RequestAdmission,
    /// Whether reads and writes carry their request's deadline, so that a replica drops those that it cannot begin in time.
    pub propagates_deadline: bool,
    /// Whether a put fails as soon as too many replicas have reported errors, instead of at its timeout.
    pub writes_fail_fast: bool,
    /// A put is refused if it would leave its coordinator with more siblings.
    pub max_siblings: Option<u32>,
}

/// How many requests a coordinator takes on, and how long they may take in all. `None` means no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct RequestAdmission {
    /// The most requests that a node has admitted and not yet replied to.
    pub limit: Option<u32>,
    /// The most requests that wait for admission.
    pub queue: Option<u32>,
    /// The longest time from a request's arrival to its reply.
    pub timeout: Option<Span>,
}

impl Coordination {
    /// How long a node that polls for a coordinator waits for the first reply. The chosen node then has
    /// `POLLED_TIMEOUT` to accept the forwarded write. Source: `riak_kv_put_fsm`.
    pub(crate) const POLL_TIMEOUT: Span = Span::from_ms(100);
    pub const POLLED_TIMEOUT: Span = Span::from_secs(3);

    /// How long a node waits for a forwarded write before it tries another coordinator. `None` means no timeout.
    pub(crate) fn forward_timeout(&self) -> Option<Span> {
        self.peer_timeout
            .or((self.write_coordinator == WriteCoordinator::Polled).then_some(Coordination::POLLED_TIMEOUT))
    }
}

/// Which node stores the hint for an owner that has missed a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintHolder {
    /// The next node of the preference list stores the hint (Dynamo §4.6).
    StandIn,
    /// The coordinator stores the hint, and never serves reads from it (Cassandra).
    Coordinator,
}

/// When hints are delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deliver {
    /// Hints are delivered only by the periodic scan of the hint store.
    Scan,
    /// Hints are delivered by the periodic scan, and also as soon as their owner is no longer suspected.
    Recovery,
    /// The first scan that finds the owner alive closes the owner's hint file, and the next scan sends that file. If an
    /// older file is waiting, the newly closed file follows it immediately (Cassandra).
    SecondScan,
    /// A scan delivers hints only once their range has been idle at the stand-in (Riak).
    Idle(Idle),
}

/// How long a stand-in must see no activity on a range before it hands off the hints of that range.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Idle {
    /// The inactivity timeout. A range counts as idle after one to two times this duration without activity.
    pub idle: Span,
    /// The mean period of the storage engine's housekeeping, which restarts the inactivity timeout as a request does.
    /// `None` means no housekeeping.
    pub restarted_every: Option<Span>,
}

impl Idle {
    /// Each period of housekeeping differs from the mean by up to this share, as that of bitcask's merge check does.
    pub(crate) const JITTER: f64 = 0.3;

    /// The longest time from the last request until a range counts as idle. Returns `None` if housekeeping can restart
    /// the inactivity timeout indefinitely.
    pub fn longest(self) -> Option<Span> {
        let once = self.idle.0.saturating_mul(2);
        let Some(period) = self.restarted_every else { return Some(Span(once)) };
        (once as f64 <= period.0 as f64 * (1.0 - Idle::JITTER)).then_some(Span(once.saturating_mul(2)))
    }
}

/// Whether the hint store keeps all writes of a key for an owner, or only the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeptHints {
    Newest,
    /// Every write is kept as a separate hint, as in a log.
    All,
}

/// How a node behaves after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecoveredNode {
    /// The restarted node serves reads immediately, even if its data is stale.
    Serves,
    /// The restarted node serves reads only after it has received the hints that other nodes hold for it.
    Waits,
}

/// Hinted handoff (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Hints {
    /// How often a node scans its hint store for hints to deliver. `None` disables the scan.
    pub scan_every: Option<Span>,
    pub deliver: Deliver,
    /// How often the buffer of new hints is flushed. A scan does not see hints that are still buffered. Zero means that
    /// hints are not buffered.
    pub flush_every: Span,
    /// The age at which a hint expires. With `None`, hints never expire.
    pub ttl: Option<Span>,
    /// Whether `ttl` is the lifetime of tombstones. If so, an expired hint is never sent, even if it expires between
    /// two scans.
    pub ttl_follows_tombstones: bool,
    pub keeps: KeptHints,
    /// The maximum number of hints that one node may hold.
    pub max_per_node: Option<u64>,
    /// Bytes per second one node may hand off.
    pub throttle: Option<f64>,
    /// Whether `throttle` limits the rate at which an owner receives hints, instead of the rate of each sender. Each of
    /// the other nodes then sends at an equal share of that rate.
    pub throttle_is_shared: bool,
    pub holder: HintHolder,
    /// The hint window: no hint is stored for an owner that has been down for longer than this. `None` means no limit.
    pub window: Option<Span>,
    pub recovered_node: RecoveredNode,
    /// The longest time that a restarted node waits for its hints before it serves reads anyway.
    pub wait_at_most: Span,
}

/// Whether a read waits for its repairs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RepairMode {
    /// Stale replicas are repaired in the background, after the reply to the client (Dynamo §5).
    Async,
    /// The reply waits until the repaired replicas have acknowledged.
    Blocking,
}

/// How read repair treats a stand-in whose answer is stale.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StandIns {
    /// The stand-in receives the missing versions as hints for the owner.
    Repaired,
    /// The stand-in is not repaired.
    PassedOver,
}

/// Read repair (Dynamo §5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ReadRepair {
    /// Whether stale replicas are repaired before or after the reply to the client.
    pub mode: RepairMode,
    /// How long the coordinator waits for late answers after the reply.
    pub wait: Span,
    /// The probability that a read triggers read repair.
    pub chance: f64,
    pub stand_ins: StandIns,
}

/// How a node chooses the range and the peer of each anti-entropy exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pairs {
    /// The node picks a random range, and a random other owner of that range.
    Random,
    /// The node goes through its ranges and their other owners round robin.
    InTurn,
    /// Each round repairs all primary ranges of the node, with all their owners.
    All,
    /// A round compares one range with one other owner, in the order of the ring (Riak).
    OneRange,
}

/// Merkle anti-entropy (Dynamo §4.7).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct AntiEntropy {
    /// How often a node starts an anti-entropy round. With `None`, only a script starts rounds.
    pub every: Option<Span>,
    pub pairs: Pairs,
    /// The number of levels below the root in the Merkle tree of a range.
    pub depth: u8,
    /// Bytes per second one node may send.
    pub throttle: Option<f64>,
}

/// The rounds of gossip after which every node knows a change, in all but one in millions of runs.
pub const GOSSIP_ROUNDS: u64 = 20;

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
pub enum ReplacedNodes {
    /// Members accept messages from the replaced node, so it can hand over the data that it still holds.
    Admitted,
    /// Members drop all messages from the replaced node.
    Banned,
}

/// How the cluster treats a membership command that could endanger data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Commands {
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
pub enum AfterRestart {
    Trusts,
    Suspects,
}

/// How the heartbeats of phi accrual travel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Heartbeats {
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
    pub replaced_nodes: ReplacedNodes,
    pub commands: Commands,
    pub after_restart: AfterRestart,
    /// How long after a restart a node starts to accept client requests. Until then it serves only its peers.
    pub admits_clients_after: Span,
    /// The longest that a node which stops cleanly waits for its requests in flight.
    pub drain_timeout: Span,
    /// How long a replacement waits before it announces itself.
    pub replacement_wait: Span,
    /// Whether the hints for a node that has left the ring go to the new owners. Otherwise they expire.
    pub redirects_hints: bool,
    pub handoff_ticks: Option<HandoffTicks>,
}

/// The pace at which the partitions of a membership change begin to move.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct HandoffTicks {
    pub every: Span,
    pub partitions: u32,
}

impl HandoffTicks {
    pub fn new(every: Span, partitions: u32) -> HandoffTicks {
        HandoffTicks { every, partitions }
    }

    /// The time until so many partitions have begun.
    pub fn time_for(self, partitions: usize) -> Span {
        Span(self.every.0.saturating_mul((partitions as u64).div_ceil(self.partitions.into()))).min(Span::MAX)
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
        heartbeats: Heartbeats,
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
    /// The user's policy in [`Config::detection`] decides which peers are suspected. `every` is the period of
    /// heartbeats, and of probes of suspected peers.
    Policy { every: Span },
}

impl Detector {
    /// The longest time between two announcements that a node sends to a peer that it suspects. Returns `None` if this
    /// detector uses no announcements.
    pub fn announces_within(self) -> Option<Span> {
        let Detector::Ping { every, announce_every, .. } = self else { return None };
        Some(Span(announce_every?.0.saturating_add(every.0)).min(Span::MAX))
    }
}

/// When a node that joins becomes an owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Joins {
    /// The joining node becomes an owner after it has received the data of its ranges.
    WithData,
    /// The joining node becomes an owner immediately, without data (Cassandra's `auto_bootstrap: false`).
    Empty,
}

/// What a node does with keys that it holds and no longer owns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leftovers {
    /// The node hands the keys over to their current owners, and deletes them once those owners have them.
    HandedOver,
    /// The node keeps the keys, and sends them nowhere, until a cleanup deletes them.
    Kept,
}

/// Which of the remaining replicas stream a range whose owner is dead or being replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sources {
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
    pub joins: Joins,
    pub leftovers: Leftovers,
    pub sources: Sources,
    /// How long a node waits before it streams for a membership change, so that all nodes can first learn of the
    /// change.
    pub wait: Span,
    /// A joining node that is suspected and has been silent for this long is sent no more writes. `None` means no
    /// limit.
    pub give_up_after: Option<Span>,
    /// Whether a join fails if a node crashes from which it still needs a range, instead of turning to another replica.
    pub source_crash_fails_join: bool,
    /// Whether all running members clean up before a leave, if a node has joined (ScyllaDB).
    pub cleanup_before_leave: bool,
}

/// When the lifetime of a tombstone begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeptFrom {
    Delete,
    /// The lifetime begins when a read has found the tombstone at all owners of the key (Riak).
    AllHaveIt,
}

/// The effect of a delete.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deletes {
    /// A delete writes a tombstone, which each replica keeps for `keep` by its own clock, or forever if `keep` is
    /// `None`.
    Tombstone {
        keep: Option<Span>,
        from: KeptFrom,
    },
    Remove,
}

impl Deletes {
    /// Deletes write tombstones that expire `keep` after the delete, or never if `keep` is `None`.
    pub const fn kept_for(keep: Option<Span>) -> Deletes {
        Deletes::Tombstone { keep, from: KeptFrom::Delete }
    }

    /// Whether replicas ever lose the record of a delete, because tombstones expire or are not written at all.
    pub const fn are_forgotten(self) -> bool {
        !matches!(self, Deletes::Tombstone { keep: None, .. })
    }
}

/// When a write is flushed to disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flush {
    /// Each write is flushed before it is acknowledged.
    BeforeAck,
    /// Writes are flushed together at the given period.
    Every(Span),
}

/// The write buffer, which holds up to `count` objects in memory and writes them to disk later (Dynamo §6.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Buffer {
    pub count: u32,
    /// The number of replicas of each write that bypass the buffer and write to disk directly.
    pub durable_copies: u8,
}

/// The read cache, which holds the `count` most recently used objects.
#[derive(Clone, PartialEq, Debug)]
pub struct Cache {
    pub count: u32,
    /// How long a hit takes, in nanoseconds.
    pub hit: Dist,
}

/// How background work shares storage with requests (Dynamo §6.5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Background {
    /// Background tasks wait in the same queue as requests, and any number of them may run at once.
    Unlimited,
    /// A fixed number of concurrent tasks, each with one storage access at a time.
    Slices {
        /// The number of background tasks that may access storage at once.
        count: u32,
    },
    /// An admission controller sets the number of tasks by the latency of requests.
    Admission {
        /// The target for the percentile of foreground latency.
        target: Span,
        /// The percentile of foreground read latency that is compared with `target`, as a fraction from 0 to 1.
        percentile: f64,
        /// The length of the sliding window over which the percentile is measured.
        over: Span,
        /// The maximum number of slices, that is, of background tasks that may access storage at once.
        slices: u32,
    },
}

/// When storage sheds reads, writes and repairs. Background work is never shed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Queue {
    /// A request is refused if this many requests already wait for a storage worker. `None` means no limit.
    pub limit: Option<u32>,
    /// A request that has been queued for longer than this is dropped without a response. `None` means no limit.
    pub expire_after: Option<Span>,
    /// Whether a queued request expires after its own timeout, instead of after `expire_after`.
    pub expires_at_timeout: bool,
}

impl Queue {
    pub fn sheds(self) -> bool {
        self != Queue::default()
    }

    pub(crate) fn expires(self) -> bool {
        self.expire_after.is_some() || self.expires_at_timeout
    }
}

/// Storage and its service times.
#[derive(Clone, PartialEq, Debug)]
pub struct Storage {
    /// Service time of a read, in nanoseconds.
    pub read: Dist,
    /// Service time of a write, in nanoseconds.
    pub write: Dist,
    /// The number of storage accesses that a node serves concurrently. `None` means no limit.
    pub workers: Option<u32>,
    /// Whether each partition on a node has its own queue and its own `workers` workers, instead of sharing them.
    pub workers_per_partition: bool,
    /// If reads and writes each have a queue and workers of their own. Reads then have `workers`.
    pub stages: Option<Stages>,
    pub queue: Queue,
    /// When writes are durable.
    pub flush: Flush,
    pub buffer: Option<Buffer>,
    pub cache: Option<Cache>,
    pub background: Background,
    /// The bytes per second that a node's disk reads and writes. With `None`, size takes no time.
    pub throughput: Option<f64>,
}

/// Separate workers for reads and for writes, as Cassandra's `concurrent_reads` and `concurrent_writes`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Stages {
    /// `None` means no limit.
    pub write_workers: Option<u32>,
}

impl Stages {
    /// Stages in which writes have so many workers.
    pub fn new(write_workers: Option<u32>) -> Stages {
        Stages { write_workers }
    }
}

/// The workers that serve a storage job, if storage has [`Stages`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stage {
    Reads,
    /// Also read repairs and hints.
    Writes,
    /// Streams, anti-entropy and the writer of the buffer, which have any number of workers.
    Tasks,
}

impl Stage {
    pub const ALL: [Stage; 3] = [Stage::Reads, Stage::Writes, Stage::Tasks];
}

impl Storage {
    /// The time that an idle disk takes to transfer so many bytes.
    pub fn transfer_ns(&self, bytes: f64) -> f64 {
        self.throughput.map_or(0.0, |throughput| bytes * 1e9 / throughput)
    }

    /// The number of workers that serve the jobs of a stage; without stages, those that all jobs share. Returns `None`
    /// if workers are unlimited or belong to single partitions.
    pub(crate) fn workers_of(&self, stage: Stage) -> Option<u32> {
        match (self.stages, stage) {
            (None, _) | (_, Stage::Reads) => self.workers.filter(|_| !self.workers_per_partition),
            (Some(stages), Stage::Writes) => stages.write_workers,
            (Some(_), Stage::Tasks) => None,
        }
    }

    /// The time for which the busiest workers of a node have been busy, in nanoseconds for each of them. Workers of
    /// partitions do not count.
    pub fn busiest_workers_ns(&self, stats: &super::stats::Stats) -> f64 {
        let each = |stage, busy: u64| self.workers_of(stage).map_or(0.0, |workers| busy as f64 / f64::from(workers));
        match self.stages {
            None => each(Stage::Reads, stats.storage_busy),
            Some(_) => each(Stage::Reads, stats.read_stage_busy).max(each(Stage::Writes, stats.write_stage_busy)),
        }
    }
}

/// The configuration that all nodes share.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// The seed from which all random draws of the run derive.
    pub seed: u64,
    /// The cluster's replication factor N: the number of owners of each key.
    pub n: u8,
    /// The number of replicas in each region, which add up to `n`. Empty if replicas are not configured by region.
    pub per_region: Vec<u32>,
    pub pending: Pending,
    pub reads: Reads,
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
    pub read_repair: Option<ReadRepair>,
    pub anti_entropy: Option<AntiEntropy>,
    pub membership: Membership,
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
        self.storage.queue.expires() || self.coordination.propagates_deadline
    }

    /// The replica counts against which the consistency levels in `profile` are evaluated.
    pub fn copies(&self, profile: &QuorumSettings) -> Copies<'_> {
        let n = if self.per_region.is_empty() { profile.n } else { self.n };
        Copies { n: n.into(), per_region: &self.per_region }
    }

    /// Changes the replication factor. Classes of operations that used the cluster's old N take the new one, and an R
    /// or W that comes from a consistency level is recomputed.
    pub(crate) fn replicate(&mut self, n: u8, per_region: &[u32]) {
        let before = std::mem::replace(&mut self.n, n);
        self.per_region = per_region.to_vec();
        for profile in self.profiles.iter_mut().filter(|profile| profile.n == before) {
            let answers = |level: Level| level.fewest_answers(Copies { n: n.into(), per_region }).min(255) as u8;
            profile.n = n;
            profile.r = profile.read_level.map_or(profile.r, answers);
            profile.w = profile.write_level.map_or(profile.w, answers);
        }
    }

    /// The relative speed of `node`, by which its service times are divided. The default is 1.
    #[inline(always)]
    pub(crate) fn capacity_of(&self, node: NodeId) -> f64 {
        self.capacity.get(node.index()).copied().filter(|&capacity| capacity > 0.0).unwrap_or(1.0)
    }

    /// Whether heartbeats and pings also monitor joining nodes. That is needed if writes wait for pending replicas, or
    /// if writes to a silent joining node stop after a timeout.
    pub(crate) fn watches_joiners(&self) -> bool {
        self.pending == Pending::Add || self.transfer.give_up_after.is_some()
    }

    pub(crate) fn gossips_heartbeats(&self) -> bool {
        matches!(self.detector, Detector::Phi { heartbeats: Heartbeats::Gossiped, .. })
    }

    /// Whether coordinators keep the hints.
    pub fn coordinators_hint(&self) -> bool {
        self.hints.is_some_and(|hints| hints.holder == HintHolder::Coordinator)
    }
}
