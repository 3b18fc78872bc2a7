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

/// Strict or sloppy (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quorum {
    /// The first N healthy nodes of the preference list; stand-ins hold hints.
    Sloppy,
    /// The first N nodes and no others.
    Strict,
}

/// Whether a kind of answer counts towards R or W.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Counting {
    Count,
    Ignore,
}

/// N, R and W of a class of operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Profile {
    /// Length of the preference list that the operation uses.
    pub n: u8,
    /// Answers a get waits for; with a level, the fewest that meet it.
    pub r: u8,
    /// Acknowledgements a put waits for; with a level, the fewest that meet it.
    pub w: u8,
    pub quorum: Quorum,
    /// After this the coordinator gives up a get; `None`: never.
    pub timeout: Option<Span>,
    /// The same for a put.
    pub put_timeout: Option<Span>,
    /// Whose answers a get needs; `None`: any `r`.
    pub read_level: Option<Level>,
    /// Whose acknowledgements a put needs; `None`: any `w`.
    pub write_level: Option<Level>,
}

impl Profile {
    /// Any `r` and `w` of `n` nodes, with one timeout.
    pub fn new((n, r, w): (u8, u8, u8), quorum: Quorum, timeout: Option<Span>) -> Profile {
        Profile { n, r, w, quorum, timeout, put_timeout: timeout, read_level: None, write_level: None }
    }

    /// The level of its writes or reads, also where that is a plain count.
    pub fn level(&self, of_writes: bool) -> Level {
        let (level, count) = if of_writes { (self.write_level, self.w) } else { (self.read_level, self.r) };
        level.unwrap_or_else(|| Level::of(Count::Number(count), Scope::Any))
    }

    /// The copies that an acknowledged write has for certain.
    pub fn copies_at_ack(&self) -> u8 {
        if self.write_level.is_some_and(|level| level.has(Scope::HintsToo)) { 0 } else { self.w }
    }
}

/// What a write needs of pending replicas: nodes that are receiving its range. They get the write in any case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pending {
    /// Their acknowledgements do not count.
    Ignore,
    /// Each raises W by one, and its acknowledgement counts.
    Add,
}

/// Whether requests go to owners that the coordinator suspects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Suspects {
    /// Yes, unless a stand-in takes their place: the suspicion may be wrong.
    Asked,
    /// Only if the request cannot succeed without them.
    Skipped,
}

/// How a write reaches the replicas in other regions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemoteWrites {
    Direct,
    /// One replica of each region gets it, and forwards it to the others.
    Relayed,
}

/// What a node learns that sends a request to a crashed process. A paused or unreachable one is always silent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CrashedPeers {
    Silent,
    /// The connection is refused, after one round trip.
    Refuse,
    /// The same, and its connections close, so that members know of the crash one message delay later (Riak).
    Known,
}

/// When a coordinator that is a replica sends a write to the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnCopy {
    Together,
    /// When it has stored its own copy (Riak).
    First,
}

/// How many replicas a read asks at first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fanout {
    All,
    /// As many as its level needs.
    Needed,
    /// So many, or those that its level needs.
    AtLeast(u8),
}

/// The order in which a read that does not ask all replicas chooses them.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum ReadOrder {
    /// That of the preference list.
    List,
    /// The coordinator itself, its rack, its region, then other regions by their round trip.
    Nearest,
    Random,
    /// As `Nearest`, unless measured latencies speak against it: Cassandra's dynamic snitch.
    Latency {
        /// The order changes when a replica is this share slower than the one that could have its place.
        badness: f64,
        /// The period of new scores.
        every: Span,
        /// The period after which all samples are cleared.
        reset: Span,
        /// Samples are rounded down to this.
        tick: Span,
    },
    /// The fewest unanswered reads of this coordinator first.
    LeastOutstanding,
    /// For each place the better of two random replicas, by the same count.
    TwoChoices,
    /// As [`Config::selection`] ranks them.
    Policy,
}

/// What the percentile of a hedge is of.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HedgeSamples {
    /// Whole reads (Cassandra).
    Reads,
    /// The longest round trip to a replica of each read (ScyllaDB).
    Replies,
}

/// A delay that follows the latency of a coordinator's reads.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct HedgePercentile {
    /// From 0 to 1.
    pub percentile: f64,
    pub at_least: Span,
    pub at_most: Option<Span>,
    /// The period after which the delay is computed again.
    pub every: Span,
    /// The weight of a sample halves in this time.
    pub half_life: Span,
    pub of: HedgeSamples,
    /// Whether the run begins with the delay of a cluster that has been running.
    pub warm: bool,
}

/// When a read asks one replica more than it needs: speculative retry.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum Hedge {
    #[default]
    Never,
    /// At the start.
    Always,
    After(Span),
    Percentile(HedgePercentile),
}

/// What the answer "not found" means to a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotFound {
    /// It counts like a value.
    Counts,
    /// It does not count: the read goes on while values can still meet its level (Riak's `notfound_ok: false`).
    Waits,
    /// The same, but a majority of such answers and errors ends the read (`basic_quorum`).
    Majority,
}

/// What a read does when a replica answers with an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OnError {
    /// It asks another one.
    Another,
    /// It makes do with those that it has asked.
    Fail,
}

/// Whom reads ask, and for what.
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
pub struct ProfileId(pub u16);

/// Which clock stamps a write under last write wins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StampClock {
    /// The coordinator's clock, which a fault can skew; stamps of a node never decrease.
    Node,
    /// The same clock, but stamps may decrease when it is set back.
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
    /// The clock of stamps under last write wins.
    pub stamp: StampClock,
    /// Resolution of stamps, in nanoseconds, at least 1.
    pub tick: u64,
    /// Whether a stamp of the wall clock is raised above those in the write's context. Then a write replaces what it has seen,
    /// and time decides only between concurrent writes (Riak's `allow_mult: false`).
    pub follows_context: bool,
}

impl Versioning {
    /// Whether a put is meant to replace what its client has not seen. Otherwise such a write is lost.
    pub(crate) fn puts_overwrite(&self) -> bool {
        self.scheme == Scheme::LastWriteWins && !self.follows_context
    }
}

/// Who coordinates a write (Dynamo §6.4 and §5).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteCoordinator {
    /// Any of the top N of the preference list.
    AnyOfList,
    /// The first healthy node of the list.
    First,
    /// The node that answered the preceding read first.
    FastestReader,
    /// The node that the client contacted, even outside the list.
    Contacted,
    /// Any of the top N. Another node polls them, and forwards to the first that answers (Riak).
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

/// How a coordinator handles an operation when it trusts too few nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unavailable {
    /// It sends requests to suspects, unless the detector is perfect.
    Tried,
    /// It refuses the operation at once, before any write.
    AtOnce,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Coordination {
    pub write_coordinator: WriteCoordinator,
    /// After this without an answer the next node of the list is asked; `None`: never.
    pub peer_timeout: Option<Span>,
    pub conflicts: Conflicts,
    pub unavailable: Unavailable,
    pub suspects: Suspects,
    pub remote_writes: RemoteWrites,
    pub crashed_peers: CrashedPeers,
    pub own_copy: OwnCopy,
}

impl Coordination {
    /// How long a poll waits for its first answer, and a polled node has to take a write over. Source: `riak_kv_put_fsm`.
    pub(crate) const POLL_TIMEOUT: Span = Span::from_ms(100);
    pub const POLLED_TIMEOUT: Span = Span::from_secs(3);

    /// After this a forwarded write goes to another node; `None`: never.
    pub(crate) fn forward_timeout(&self) -> Option<Span> {
        self.peer_timeout
            .or((self.write_coordinator == WriteCoordinator::Polled).then_some(Coordination::POLLED_TIMEOUT))
    }
}

/// Who keeps the write for an owner that has not got it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintHolder {
    /// The next node of the preference list (Dynamo §4.6).
    StandIn,
    /// The coordinator, which answers no read with it (Cassandra).
    Coordinator,
}

/// When hints are delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deliver {
    /// At the periodic scan only.
    Scan,
    /// Also as soon as the owner is trusted again.
    Recovery,
    /// One scan that finds the owner trusted closes its file of hints, and the next one sends it. Behind an older file it goes
    /// immediately (Cassandra).
    SecondScan,
    /// At a scan, once their range has been idle (Riak).
    Idle(Idle),
}

/// When the range of a stand-in counts as idle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Idle {
    /// Nothing must have happened for one to two times this.
    pub idle: Span,
    /// The mean period of the storage engine's housekeeping, which restarts that wait as a request does; `None`: never.
    pub restarted_every: Option<Span>,
}

impl Idle {
    /// Each period of housekeeping differs from the mean by up to this share, as that of bitcask's merge check does.
    pub(crate) const JITTER: f64 = 0.3;

    /// The longest wait after the last request; `None` if housekeeping can restart it again and again.
    pub fn longest(self) -> Option<Span> {
        let once = self.idle.0.saturating_mul(2);
        let Some(period) = self.restarted_every else { return Some(Span(once)) };
        (once as f64 <= period.0 as f64 * (1.0 - Idle::JITTER)).then_some(Span(once.saturating_mul(2)))
    }
}

/// Which writes of a key are kept for an owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeptHints {
    Newest,
    /// Every one, as in a log.
    All,
}

/// How a node behaves after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecoveredNode {
    /// It serves at once, even if it is stale.
    Serves,
    /// It serves reads only once it has received its hints.
    Waits,
}

/// Hinted handoff (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Hints {
    /// Period of the scan; `None`: never.
    pub scan_every: Option<Span>,
    pub deliver: Deliver,
    /// Hints wait in a buffer that is flushed at this period, and no scan sees them there; 0 for none.
    pub flush_every: Span,
    /// After this a hint expires; `None`: never.
    pub ttl: Option<Span>,
    /// Whether `ttl` is the lifetime of tombstones. Then no hint is sent after it, not even between two scans.
    pub ttl_follows_tombstones: bool,
    pub keeps: KeptHints,
    /// Hints one node may hold.
    pub max_per_node: Option<u64>,
    /// Bytes per second one node may hand off.
    pub throttle: Option<f64>,
    /// Whether the throttle is instead what one owner may receive: each other node has an equal share of it.
    pub throttle_is_shared: bool,
    pub holder: HintHolder,
    /// No hint is made for an owner that has been down for longer; `None`: no limit.
    pub window: Option<Span>,
    pub recovered_node: RecoveredNode,
    /// The maximum wait of a recovered node after its restart.
    pub wait_at_most: Span,
}

/// Whether a read waits for its repairs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RepairMode {
    /// After the reply (Dynamo §5).
    Async,
    /// The reply waits until the repaired replicas have acknowledged.
    Blocking,
}

/// How read repair treats a stand-in whose answer is stale.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StandIns {
    /// It receives the missing versions as hints for the owner.
    Repaired,
    /// It is not repaired.
    PassedOver,
}

/// Read repair (Dynamo §5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ReadRepair {
    /// Before or after the reply.
    pub mode: RepairMode,
    /// How long the coordinator waits for late answers after the reply.
    pub wait: Span,
    /// The chance that a read repairs.
    pub chance: f64,
    pub stand_ins: StandIns,
}

/// The range and peer of each anti-entropy exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pairs {
    /// A random range and a random other owner of it.
    Random,
    /// Ranges and owners in turn.
    InTurn,
    /// A round is a repair of the ranges that the node is first for, with all their owners.
    All,
    /// A round compares one range with one other owner, in the order of the ring (Riak).
    OneRange,
}

/// Merkle anti-entropy (Dynamo §4.7).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct AntiEntropy {
    /// Period of a node's rounds; `None`: only by a script.
    pub every: Option<Span>,
    pub pairs: Pairs,
    /// Levels below the root of a range's tree.
    pub depth: u8,
    /// Bytes per second one node may send.
    pub throttle: Option<f64>,
}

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
    /// Each node has its own phase.
    Spread,
    /// All nodes at once, for comparison with the synchronous model.
    Together,
}

/// What members do with the messages of a node that has been replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplacedNodes {
    /// They take them, so the node hands over what it holds.
    Admitted,
    /// They drop them.
    Banned,
}

/// What becomes of an administrator's command that endangers data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Commands {
    /// It is carried out.
    Forced,
    /// It is refused by Cassandra's rules.
    Checked,
    /// Changes wait for each other, need a majority of the members, and are refused while another member is down (ScyllaDB).
    Queued,
}

/// What a restarted node thinks of members that it has not heard yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AfterRestart {
    Trusts,
    Suspects,
}

/// How the heartbeats of phi accrual travel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Heartbeats {
    /// From each member to each other.
    Direct,
    /// As counters that a few peers exchange and pass on (Cassandra).
    Gossiped,
}

/// Gossip (Dynamo §4.8).
#[derive(Clone, PartialEq, Debug)]
pub struct Membership {
    /// Period; `None`: never.
    pub gossip_every: Option<Span>,
    pub mode: GossipMode,
    pub fan_out: u32,
    pub rounds: Rounds,
    /// Nodes that all others know.
    pub seeds: Vec<NodeId>,
    pub replaced_nodes: ReplacedNodes,
    pub commands: Commands,
    pub after_restart: AfterRestart,
    /// How long after a restart a node takes requests from its peers only.
    pub admits_clients_after: Span,
}

/// Failure detection (Dynamo §4.8.3).
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Detector {
    /// A peer is suspected after unanswered requests; probes clear the suspicion.
    Local {
        /// Unanswered requests in a row.
        failures: u32,
        /// Period of the probes of a suspect.
        retry_every: Span,
    },
    /// Phi accrual over heartbeats (Hayashibara et al.; exponential intervals, as in Cassandra).
    Phi {
        /// Suspicion level.
        threshold: f64,
        /// Intervals remembered for each peer.
        window: u32,
        /// Period of heartbeats.
        heartbeat_every: Span,
        /// Longer intervals are left out of the mean; `None`: none is.
        longest_interval: Option<Span>,
        heartbeats: Heartbeats,
    },
    /// Each node pings all others, and suspects one after unanswered pings.
    Ping {
        every: Span,
        /// How long a ping waits for its answer.
        timeout: Span,
        /// Unanswered pings in a row.
        failures: u32,
        /// The period of the announcements that alone clear a suspicion; `None`: any message does.
        announce_every: Option<Span>,
    },
    /// As `Local`, and suspicion is gossiped.
    Gossiped {
        /// Unanswered requests in a row.
        failures: u32,
        /// Period of the probes of a suspect.
        retry_every: Span,
    },
    /// Every crash and restart is known at once.
    Perfect,
    /// As [`Config::detection`] decides, with heartbeats and probes of suspects at this period.
    Policy { every: Span },
}

impl Detector {
    /// The longest time between two announcements to a suspect; `None` if there are none.
    pub fn announces_within(self) -> Option<Span> {
        let Detector::Ping { every, announce_every, .. } = self else { return None };
        Some(Span(announce_every?.0.saturating_add(every.0)).min(Span::MAX))
    }
}

/// When a node that joins becomes an owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Joins {
    /// When it has received its ranges.
    WithData,
    /// At once (Cassandra's `auto_bootstrap: false`).
    Empty,
}

/// What a node does with keys that it holds and no longer owns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leftovers {
    /// It deletes them once their owners have them.
    HandedOver,
    /// It keeps them to itself, until a cleanup deletes them.
    Kept,
}

/// How many former owners each range of a replaced or dead node is taken from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sources {
    One,
    /// All live ones; of its own region, if that has any (ScyllaDB).
    All,
    /// The nearest live one: of its region, of its rack, then in the order of the ring (Cassandra).
    Nearest,
}

/// Moving ranges to new owners (Dynamo §4.9).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Transfer {
    /// Whether the sender asks before it sends a range.
    pub confirm: bool,
    /// Bytes in one message.
    pub batch: u64,
    /// Bytes per second one node may send.
    pub throttle: Option<f64>,
    pub joins: Joins,
    pub leftovers: Leftovers,
    pub sources: Sources,
    /// How long a node waits before it streams for a change.
    pub wait: Span,
    /// A joining node that is suspected and has been silent for so long gets no more writes; `None`: never.
    pub give_up_after: Option<Span>,
}

/// When the lifetime of a tombstone begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeptFrom {
    Delete,
    /// When a read has found it at all owners (Riak).
    AllHaveIt,
}

/// The effect of a delete.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deletes {
    /// It writes a tombstone, which each replica keeps for this time by its own clock; `None`: forever.
    Tombstone {
        keep: Option<Span>,
        from: KeptFrom,
    },
    Remove,
}

impl Deletes {
    /// Tombstones that last so long after their delete; `None`: forever.
    pub const fn kept_for(keep: Option<Span>) -> Deletes {
        Deletes::Tombstone { keep, from: KeptFrom::Delete }
    }

    /// Whether a delete is ever forgotten.
    pub const fn are_forgotten(self) -> bool {
        !matches!(self, Deletes::Tombstone { keep: None, .. })
    }
}

/// When a write is flushed to disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flush {
    /// Before it is acknowledged.
    BeforeAck,
    /// At the next periodic flush.
    Every(Span),
}

/// Objects kept in memory and written later (Dynamo §6.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Buffer {
    pub count: u32,
    /// Copies of each write that bypass the buffer.
    pub durable_copies: u8,
}

/// Objects with fast reads.
#[derive(Clone, PartialEq, Debug)]
pub struct Cache {
    pub count: u32,
    /// How long a hit takes, in nanoseconds.
    pub hit: Dist,
}

/// How background work shares storage with requests (Dynamo §6.5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Background {
    /// In the same queue, without a limit.
    Unlimited,
    /// A fixed number of concurrent tasks, each with one storage access at a time.
    Slices {
        /// Tasks at a time.
        count: u32,
    },
    /// An admission controller sets the number of tasks by the latency of requests.
    Admission {
        /// The target for the percentile of foreground latency.
        target: Span,
        /// From 0 to 1.
        percentile: f64,
        /// The length of the measured interval.
        over: Span,
        /// Slices at most.
        slices: u32,
    },
}

/// When storage sheds reads, writes and repairs. Background work is never shed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Queue {
    /// A request is refused if so many wait for a worker; `None`: never.
    pub limit: Option<u32>,
    /// A request that has waited longer is dropped without a response; `None`: never.
    pub expire_after: Option<Span>,
    /// Whether that time is instead the request's own timeout.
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
    /// Tasks served at a time; `None`: any number.
    pub workers: Option<u32>,
    /// Whether each partition of a node has so many workers, and its own queue.
    pub workers_per_partition: bool,
    pub queue: Queue,
    /// When writes are durable.
    pub flush: Flush,
    pub buffer: Option<Buffer>,
    pub cache: Option<Cache>,
    pub background: Background,
}

impl Storage {
    /// The workers that all requests of a node share; `None` if there is no such limit.
    pub(crate) fn shared_workers(&self) -> Option<u32> {
        self.workers.filter(|_| !self.workers_per_partition)
    }
}

/// The configuration that all nodes share.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// Seed of the run, for streams and keyed draws.
    pub seed: u64,
    /// N of the cluster: owners of a key.
    pub n: u8,
    /// The copies in each region, which add up to `n`; empty if the ring spreads `n` copies by itself.
    pub per_region: Vec<u32>,
    pub pending: Pending,
    pub reads: Reads,
    /// The policy of [`ReadOrder::Policy`].
    pub selection: Option<Plugin<dyn ReplicaSelection>>,
    /// N, R and W of each class of operations; the first is the cluster's.
    pub profiles: Vec<Profile>,
    /// Whether acknowledgements of stand-ins count.
    pub stand_in_acks: Counting,
    /// Whether the coordinator's own copy counts.
    pub own_ack: Counting,
    pub versioning: Versioning,
    pub coordination: Coordination,
    pub hints: Option<Hints>,
    pub read_repair: Option<ReadRepair>,
    pub anti_entropy: Option<AntiEntropy>,
    pub membership: Membership,
    pub detector: Detector,
    /// The policy of [`Detector::Policy`].
    pub detection: Option<Plugin<dyn FailureDetector>>,
    pub transfer: Transfer,
    /// Whether the keys in a transfer stand for data of real size.
    pub moves_bulk: bool,
    pub deletes: Deletes,
    pub storage: Storage,
    /// What a request takes of all processors of a node of capacity 1.
    pub cpu: Span,
    /// Capacity of each node; service times are divided by it (0 counts as 1).
    pub capacity: Vec<f64>,
}

impl Config {
    /// The copies that the levels of a profile refer to.
    pub fn copies(&self, profile: &Profile) -> Copies<'_> {
        let n = if self.per_region.is_empty() { profile.n } else { self.n };
        Copies { n: n.into(), per_region: &self.per_region }
    }

    /// Gives keys another number of copies. Operations follow, unless they have another N of their own.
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

    /// What a node's times are divided by.
    #[inline(always)]
    pub(crate) fn capacity_of(&self, node: NodeId) -> f64 {
        self.capacity.get(node.index()).copied().filter(|&capacity| capacity > 0.0).unwrap_or(1.0)
    }

    /// Whether heartbeats and pings also concern nodes that are joining: writes wait for them, or they may be given up.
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
