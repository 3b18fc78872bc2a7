//! How gets and puts are coordinated: quorums, reads, versions and admission.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::kernel::time::Span;
use crate::protocol::level::{Count, Level, Scope};
use crate::version::Scheme;

/// Whether other nodes may stand in for unreachable owners of a key (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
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

    /// Returns the consistency level of writes if `is_write` is set, and otherwise that of reads. A plain W or R is
    /// converted to a level.
    pub fn level(&self, is_write: bool) -> Level {
        let (level, count) = if is_write { (self.write_level, self.w) } else { (self.read_level, self.r) };
        level.unwrap_or_else(|| Level::single(Count::Number(count), Scope::Any))
    }

    /// The number of copies that a write is certain to have when it is acknowledged: W, or 0 if a hint alone can meet
    /// the consistency level.
    pub fn copies_at_ack(&self) -> u8 {
        if self.write_level.is_some_and(|level| level.has_scope(Scope::HintsToo)) { 0 } else { self.w }
    }
}

/// Whether a write waits for pending replicas, the nodes that are still receiving the key's range. Pending replicas are
/// sent the write in either case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PendingReplicaPolicy {
    /// Acknowledgements from pending replicas do not count towards W.
    Ignore,
    /// Each pending replica raises W by one, and its acknowledgement counts.
    Add,
}

/// Whether requests go to owners that the coordinator suspects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SuspectPolicy {
    /// A suspected owner is sent the request unless a stand-in replaces it, because the suspicion may be wrong.
    Asked,
    /// Suspected owners are sent the request only if it cannot succeed without them.
    Skipped,
}

/// How a write reaches the replicas in other regions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemoteWriteMode {
    Direct,
    /// The coordinator sends the write to one replica in each remote region, which forwards it to the others there.
    Relayed,
}

/// What a node observes when it sends a request to a crashed process. A paused or unreachable process never responds,
/// whatever this setting is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CrashVisibility {
    Silent,
    /// The connection is refused, after one round trip.
    Refuse,
    /// New connections are refused and open ones close, so members learn of the crash one message delay later (Riak).
    Known,
}

/// Whether a coordinator that is itself a replica stores a write before it sends the write to the other replicas, or
/// does both in parallel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LocalWriteOrder {
    Together,
    /// The coordinator stores its own copy first, and only then sends the write to the other replicas.
    First,
    /// Like `First`, but the put fails if the coordinator cannot store its own copy (Riak).
    Required,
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
    /// The user's policy in [`Config::selection`](super::Config::selection) ranks the replicas.
    Policy,
}

impl ReadOrder {
    /// Whether any order of the replicas can occur, at random or depending on past latencies.
    pub const fn is_unpredictable(self) -> bool {
        !matches!(self, ReadOrder::List | ReadOrder::Nearest | ReadOrder::Policy)
    }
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

/// How a read treats a "not found" response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotFoundPolicy {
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
pub enum ReadErrorPolicy {
    /// The coordinator sends the read to another replica.
    Another,
    /// The coordinator asks no further replica, so the read fails unless the replicas already asked suffice.
    Fail,
    /// Like `Fail`, but the read waits for a speculative retry that could still complete it (ScyllaDB).
    Hedge,
}

/// How a coordinator performs reads: which replicas it asks, for values or digests, and how it counts their replies.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ReadConfig {
    pub ask: Fanout,
    pub order: ReadOrder,
    pub hedge: Hedge,
    /// Whether one replica is asked for the value, and the others for its hash.
    pub digests: bool,
    pub not_found: NotFoundPolicy,
    pub on_error: ReadErrorPolicy,
    /// Whether read repair also compares the digests that arrive after the reply (ScyllaDB).
    pub compares_late_digests: bool,
    /// Whether a local quorum in a region without replicas needs no answers, so that the read finds nothing (ScyllaDB).
    pub succeeds_without_replicas: bool,
}

impl ReadConfig {
    /// Dynamo's reads: all replicas are asked for their versions.
    pub const ALL_REPLICAS: ReadConfig = ReadConfig {
        ask: Fanout::All,
        order: ReadOrder::List,
        hedge: Hedge::Never,
        digests: false,
        not_found: NotFoundPolicy::Counts,
        on_error: ReadErrorPolicy::Another,
        compares_late_digests: false,
        succeeds_without_replicas: false,
    };

    /// Whether a read at `level` that is coordinated in `region` succeeds without asking any replica.
    pub fn needs_no_answer(&self, level: Option<Level>, per_region: &[u32], region: u32) -> bool {
        self.succeeds_without_replicas
            && level == Some(Level::single(Count::Quorum, Scope::Local))
            && per_region.get(region as usize) == Some(&0)
    }
}

/// Index into [`Config::profiles`](super::Config::profiles).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuorumSettingsId(pub u16);

/// The source of write timestamps under last write wins.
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
    /// The resolution of the timestamps that Cassandra's and ScyllaDB's drivers generate, in nanoseconds.
    const DRIVER_TICK: u64 = 1_000;

    /// Whether a driver generates the timestamps, so that those of one client group always rise (the Java driver's
    /// `MonotonicTimestampGenerator`). Any other tick stands for the application's own timestamps.
    pub fn has_driver_timestamps(&self) -> bool {
        self.stamp == StampClock::Client && self.tick == Versioning::DRIVER_TICK
    }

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
    pub suspects: SuspectPolicy,
    pub remote_writes: RemoteWriteMode,
    pub crashed_peers: CrashVisibility,
    pub own_copy: LocalWriteOrder,
    pub admission: RequestAdmission,
    /// Whether reads and writes carry their request's deadline, so that a replica drops those that it cannot begin in
    /// time.
    pub propagates_deadline: bool,
    /// Whether a put fails as soon as too many replicas have reported errors, instead of at its timeout.
    pub writes_fail_fast: bool,
    /// The sibling limit. A put that would exceed it at the coordinator is refused.
    pub max_siblings: Option<u32>,
    /// With [`WriteCoordinator::Polled`], the length of a storage queue from which a node leaves puts to other
    /// coordinators (Riak's soft limit).
    pub busy_queue: Option<u32>,
    /// Whether a put at level ANY fails if neither a replica nor a hint has stored it (ScyllaDB).
    pub any_needs_copy: bool,
}

/// A coordinator's limits on concurrent requests and on the duration of each request. `None` means no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct RequestAdmission {
    /// The maximum number of admitted requests that await their reply.
    pub limit: Option<u32>,
    /// The maximum number of requests queued for admission.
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
