//! Configuration of coordination, repair, gossip and storage (see `docs/reference/mechanisms.md`).

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{
    AdminCommandPolicy, Conflicts, CrashVisibility, Deliver, Flush, GossipMode, HeartbeatMode, HintHolder,
    HintRetention, HintsInFlight, Idle, InitialPeerStatus, JoinMode, LeftoverPolicy, LocalWriteOrder, Pairs,
    RemoteWriteMode, RepairMode, ReplacedNodePolicy, Rounds, RuleSet, StandIns, StreamSources, SuspectPolicy,
    TombstoneTtlStart, Unavailable, WriteCoordinator,
};
pub use dynamo_sim_core::protocol::{
    AntiEntropy, Background, Buffer, Deletes, Detector, Hints, Queue, RecoveredNode, Transfer,
};

use super::super::decode::{Decode, Definitions, choice, decode_word, decode_word_or, object, words, words_schema};
use super::super::errors::Errors;
use super::admission::AdmissionLimits;
use super::distribution::DistSpec;
use super::handoff_ticks::HandoffTicks;
use super::policy::{GossipPeers, NamedPolicy, OrPolicy, Pluggable};
use crate::syntax::json::{Node, Value};
use crate::values::containers::{Mechanism, OrForever, OrNever, OrUnlimited};
use crate::values::names::Name;
use crate::values::numbers::Fraction;
use crate::values::scalars::{Size, Throttle};

object! {
    /// Which node coordinates a request, and its timeouts.
    pub struct Coordination {
        /// Which node coordinates a write: any of the first N healthy nodes of the preference list; the first healthy
        /// node; the fastest responder to the preceding read; the contacted node, even if it is not in the list; or the
        /// first owner to respond to a poll.
        write_coordinator: WriteCoordinator = "any_of_list",
        /// Time until the request fails; `{"get": "5s", "put": "2s"}` sets separate timeouts for reads and writes.
        timeout: OrNever as TimeoutsRepr and put_timeout: Option<OrNever> = "1s",
        /// Time until the next node of the preference list is tried. Default: at least 100 ms, growing with the delays.
        peer_timeout: OrNever as PeerTimeoutRepr and derives_peer_timeout: bool,
        /// Whether a write that conflicts with the stored versions is kept or refused.
        conflicts: Conflicts = "kept",
        /// What happens if too few nodes appear to be up for R or W: `"at_once"` refuses the operation immediately, and
        /// `"tried"` contacts the suspected nodes anyway.
        unavailable: Unavailable = "tried",
        /// Whether requests go to suspected replicas that have no stand-in, or skip them while the others suffice.
        suspects: SuspectPolicy = "asked",
        /// Whether a write goes to each replica in another region, or to one of them, which forwards it.
        remote_writes: RemoteWriteMode = "direct",
        /// Whether a crashed peer is silent, or refuses a request after one round trip and is then suspected. With
        /// `"known"`, members also suspect it one message delay after the crash. A paused or partitioned peer is always
        /// silent.
        crashed_peers: CrashVisibility = "silent",
        /// Whether a coordinator that is a replica stores a write in parallel with sending it to the others, or stores
        /// it first. With `"required"`, it stores it first, and the put fails if it cannot.
        own_copy: LocalWriteOrder = "together",
        /// Limits the requests that a coordinator admits.
        admission: AdmissionLimits = {},
        /// Whether reads and writes carry their request's deadline, so that a replica drops those that it cannot start
        /// in time.
        propagates_deadline: bool = false,
        /// Whether a put fails as soon as too many replicas have reported errors, instead of at its timeout.
        writes_fail_fast: bool = false,
        /// A put is refused if it would leave its coordinator with more siblings than this.
        max_siblings: OrUnlimited<u32> = "unlimited",
        /// With a `"polled"` coordinator, a node with this many requests in the key's storage queue leaves the put to a
        /// node that has fewer.
        busy_queue: OrUnlimited<u32> = "unlimited",
        /// Whether a put at the level `"any"` fails if neither a replica nor a hint has stored it.
        any_needs_copy: bool = false,
    }
}

/// The file representation of `peer_timeout`. The flag is set if the field is omitted. The timeout is then
/// [`Coordination::MIN_PEER_TIMEOUT`] until loading derives it from the delays.
#[derive(Clone, Copy, Debug, PartialEq)]
struct PeerTimeoutRepr(OrNever, bool);

impl Decode for PeerTimeoutRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        OrNever::decode(node, cx).map(|timeout| PeerTimeoutRepr(timeout, false))
    }
    fn absent() -> Option<Self> {
        Some(PeerTimeoutRepr(OrNever(Some(Coordination::MIN_PEER_TIMEOUT)), true))
    }
    fn encode(&self) -> serde_json::Value {
        self.0.encode()
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        OrNever::schema(defs)
    }
}

impl Coordination {
    /// The lower limit of a derived `peer_timeout`.
    pub(crate) const MIN_PEER_TIMEOUT: Span = Span::from_ms(100);

    /// Returns the write timeout, which defaults to the read timeout, `timeout`.
    pub fn write_timeout(&self) -> Option<Span> {
        self.put_timeout.unwrap_or(self.timeout).0
    }

    /// Returns the longer of the read and write timeouts, or `None` if either is `"never"`.
    pub(crate) fn max_timeout(&self) -> Option<Span> {
        Some(self.timeout.0?.max(self.write_timeout()?))
    }
}

object! {
    /// Separate timeouts for reads and writes.
    pub struct Timeouts {
        /// Time until a read fails.
        get: OrNever = "1s",
        /// Time until a write fails.
        put: OrNever = "1s",
    }
}

/// The file representation of `coordination.timeout`: the request timeout, and the separate write timeout, if any.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TimeoutsRepr(pub OrNever, pub Option<OrNever>);

impl Decode for TimeoutsRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Timeouts::decode(node, cx).map(|timeouts| TimeoutsRepr(timeouts.get, Some(timeouts.put))),
            _ => OrNever::decode(node, cx).map(|timeout| TimeoutsRepr(timeout, None)),
        }
    }
    fn encode(&self) -> serde_json::Value {
        self.1.map_or_else(|| self.0.encode(), |put| Timeouts { get: self.0, put }.encode())
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [OrNever::schema(defs), Timeouts::schema(defs)] })
    }
}

object! {
    /// A throttle shared by all nodes, like Cassandra's `hinted_handoff_throttle`.
    pub struct SharedThrottle {
        /// The maximum rate at which one owner receives hints. Each other node sends at this rate divided by the number
        /// of other nodes.
        shared: Option<f64> as Throttle,
    }
}

/// The file representation of `hints.throttle`: the rate, and whether it is shared by all nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HintThrottleRepr(pub Option<f64>, pub bool);

impl Decode for HintThrottleRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => SharedThrottle::decode(node, cx).map(|throttle| HintThrottleRepr(throttle.shared, true)),
            _ => Throttle::decode(node, cx).map(|throttle| HintThrottleRepr(throttle.0, false)),
        }
    }
    fn encode(&self) -> serde_json::Value {
        if self.1 { SharedThrottle { shared: self.0 }.encode() } else { Throttle(self.0).encode() }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [Throttle::schema(defs), SharedThrottle::schema(defs)] })
    }
}

/// Declares a type that is written as a duration, `"never"`, or a keyword that takes the value from another field. The
/// `bool` is true for the keyword.
macro_rules! time_or_word {
    ($(#[doc = $doc:literal])+ $name:ident, $word:literal) => {
        $(#[doc = $doc])+
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub struct $name(pub Option<Span>, pub bool);

        impl Decode for $name {
            fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
                match node.as_text() {
                    Some(text) if text.starts_with(char::is_alphabetic) => {
                        let words = [("never", false), ($word, true)];
                        decode_word_or(node, &words, "a duration", cx).map(|is_word| $name(None, is_word))
                    }
                    _ => Span::decode(node, cx).map(|time| $name(Some(time), false)),
                }
            }
            fn encode(&self) -> serde_json::Value {
                if self.1 { $word.into() } else { OrNever(self.0).encode() }
            }
            fn schema(defs: &mut Definitions) -> serde_json::Value {
                serde_json::json!({ "oneOf": [{ "enum": ["never", $word] }, Span::schema(defs)] })
            }
        }
    };
}

time_or_word! {
    /// The file representation of `hints.ttl`.
    HintTtl, "as_tombstones"
}

time_or_word! {
    /// The file representation of `storage.queue.expire_after`.
    Expiry, "timeout"
}

object! {
    /// Delivers hints once their range is idle.
    spells Idle {
        /// The hints of a range are delivered once it has had no request for a random time between this and twice this.
        idle: Span,
        /// Storage engine housekeeping resets the idle timer about this often (± 30 %), as bitcask's merge check does.
        restarted_every: Option<Span> as OrNever = "never",
    }
}

const DELIVER_KEYWORDS: [(&str, Deliver); 3] =
    [("scan", Deliver::Scan), ("recovery", Deliver::Recovery), ("second_scan", Deliver::SecondScan)];

impl Decode for Deliver {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Idle::decode(node, cx).map(Deliver::Idle),
            _ => decode_word_or(node, &DELIVER_KEYWORDS, "{\"idle\": …}", cx),
        }
    }
    fn encode(&self) -> serde_json::Value {
        match *self {
            Deliver::Idle(idle) => idle.encode(),
            word => DELIVER_KEYWORDS.iter().find(|(_, delivery)| *delivery == word).map(|(word, _)| *word).into(),
        }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [words_schema(&DELIVER_KEYWORDS.map(|(word, _)| word)), Idle::schema(defs)] })
    }
}

object! {
    /// Hinted handoff.
    spells Hints {
        /// Which node stores a hint: a stand-in (fallback node), or the coordinator. The latter requires a strict
        /// quorum, and does not serve reads from its hints.
        holder: HintHolder = "stand_in",
        /// No hint is created for an owner that has been suspected for longer than this, or whose oldest hint is older
        /// than this.
        window: Option<Span> as OrUnlimited<Span> = "unlimited",
        /// How often a node looks for hints to deliver.
        scan_every: Option<Span> as OrNever = "10s",
        /// When hints are delivered: at each scan; also as soon as the owner is seen again; at the second scan that
        /// finds the owner up, as in Cassandra; or with `{"idle": "60s"}` at a scan after their range has been idle, as
        /// in Riak.
        deliver: Deliver = "scan",
        /// Hints are buffered and flushed this often, and cannot be delivered before the flush. 0 disables the buffer.
        flush_every: Span = "0s",
        /// A hint expires after this time; with `"as_tombstones"` after `deletes.tombstone.keep`.
        ttl: Option<Span> as HintTtl and ttl_follows_tombstones: bool = "never",
        /// Whether a hint replaces older hints for the same key, or all are kept and sent, like a log.
        keeps: HintRetention = "newest",
        /// The maximum number of hints that a node holds.
        max_per_node: Option<u64> as OrUnlimited<u64> = "unlimited",
        /// How fast a node sends hints; with `{"shared": …}` how fast an owner receives them from all nodes.
        throttle: Option<f64> as HintThrottleRepr and throttle_is_shared: bool = "unlimited",
        /// Whether a restarted node serves reads immediately or waits for its hints.
        recovered_node: RecoveredNode = "serves",
        /// The maximum time that a restarted node waits for its hints.
        wait_at_most: Span = "5min",
    }
}

choice! {
    /// How many hints a node sends to an owner before it waits for an acknowledgement.
    spells HintsInFlight {
        /// One batch of 64 hints.
        batch => Batch {},
        /// As many batches as fit a page, as in Cassandra.
        page => Page {
            /// The size of a page.
            size: u64 as Size = "512KiB",
        },
        /// A number of hints that the owner stores concurrently.
        concurrent => Concurrent {
            /// The number of hints for each owner.
            count: u32 = 64,
        },
        /// Like `concurrent`, but all owners share the number, as in ScyllaDB.
        shared => Shared {
            /// The number of hints for all owners together. ScyllaDB allows 8 for each core.
            count: u32 = 64,
        },
    }
}

/// The file representation of read repair's `wait`, which works like [`PeerTimeoutRepr`].
#[derive(Clone, Copy, Debug, PartialEq)]
struct RepairWaitRepr(Span, bool);

impl Decode for RepairWaitRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        Span::decode(node, cx).map(|wait| RepairWaitRepr(wait, false))
    }
    fn absent() -> Option<Self> {
        Some(RepairWaitRepr(Coordination::MIN_PEER_TIMEOUT, true))
    }
    fn encode(&self) -> serde_json::Value {
        self.0.encode()
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        Span::schema(defs)
    }
}

object! {
    /// The coordinator of a read updates replicas that returned stale data.
    pub struct ReadRepair {
        /// Whether the client waits for the repair.
        mode: RepairMode = "async",
        /// How long the coordinator waits for late responses. Default: at least 100 ms, growing with the delays.
        wait: Span as RepairWaitRepr and derives_wait: bool,
        /// The probability that a read triggers a repair.
        chance: f64 as Fraction = 1.0,
        /// Whether a stand-in whose response lacks a version receives it as a hint for the owner, or is skipped.
        stand_ins: StandIns = "repaired",
    }
}

object! {
    /// Nodes gossip their views of the ring.
    pub struct Membership {
        /// How often each node gossips.
        gossip_every: OrNever = "1s",
        /// The direction in which views travel.
        mode: GossipMode = "push_pull",
        /// Peers per round.
        fan_out: u32 = 1,
        /// How the peers of a round are chosen.
        peers: GossipPeers as OrPolicy<GossipPeers> and peers_policy: Option<NamedPolicy> = "random",
        /// Whether the nodes' rounds are spread over the period or simultaneous.
        rounds: Rounds = "spread",
        /// Seed nodes, which every node knows. Default: the first node.
        seeds: Option<Vec<Name>>,
        /// Whether members accept or drop messages from a node that has been replaced.
        replaced_nodes: ReplacedNodePolicy = "admitted",
        /// Whether a restarted node trusts members that it has not heard from yet, or suspects them until they respond.
        after_restart: InitialPeerStatus = "trusts",
        /// How long a restarted node serves its peers before client groups can connect to it.
        admits_clients_after: Span = "0s",
        /// Whether a join, leave, replace or repair is always executed, or is refused whenever Cassandra (`"checked"`)
        /// or ScyllaDB (`"queued"`) would refuse it.
        commands: AdminCommandPolicy = "forced",
        /// Whether an accepted join, leave or replace runs as in the paper, in Cassandra, in ScyllaDB or in Riak.
        rules: RuleSet = "dynamo",
        /// The maximum time that a node waits for in-flight requests during a clean shutdown. Meanwhile it refuses new
        /// ones.
        drain_timeout: Span = "0s",
        /// How long a replacement node waits before it announces itself.
        replacement_wait: Span = "0s",
        /// Whether the hints for a node that has left the ring go to the new owners. Otherwise they expire.
        redirects_hints: bool = true,
        /// Limits how many partition transfers of a membership change start at a time.
        handoff_ticks: Mechanism<HandoffTicks> = "off",
        /// Whether the cluster has just started, so that failure detectors have no history of gossiped heartbeats.
        just_started: bool = false,
    }
}

impl Membership {
    pub(crate) const PEERS_PATH: &str = "cluster.membership.peers";
}

choice! {
    /// The failure detector.
    spells Detector {
        /// Each node suspects peers that leave its requests unanswered (Dynamo §4.8.3).
        local => Local {
            /// Consecutive unanswered requests that cause suspicion.
            failures: u32 = 1,
            /// How often a suspected node is tried again.
            retry_every: Span = "1s",
        },
        /// Phi accrual over heartbeats.
        phi => Phi {
            /// A peer is suspected when phi exceeds this.
            threshold: f64 = 8,
            /// The number of recent heartbeats that are kept.
            window: u32 = 1000,
            /// The time between heartbeats.
            heartbeat_every: Span = "1s",
            /// Heartbeat intervals longer than this are excluded from the mean interval.
            longest_interval: Option<Span> as OrUnlimited<Span> = "unlimited",
            /// Whether each member sends its heartbeat to all others, or gossips all known heartbeats with a few, as in
            /// Cassandra.
            heartbeats: HeartbeatMode = "direct",
        },
        /// Each node pings all others, and suspects one that leaves pings unanswered.
        ping => Ping {
            /// The time between pings.
            every: Span = "2s",
            /// How long a ping waits for its response.
            timeout: Span = "2s",
            /// Consecutive unanswered pings that cause suspicion.
            failures: u32 = 10,
            /// Nodes announce themselves on restart and at this interval, and only an announcement clears a suspicion,
            /// as in Riak. With `"never"`, any message clears it.
            announce_every: Option<Span> as OrNever = "never",
            /// Whether only the answer to a ping or an announcement shows that a peer is up, so that a link must work in
            /// both directions.
            needs_answer: bool = false,
        },
        /// Like `local`, and suspicion is gossiped.
        gossiped => Gossiped {
            /// Consecutive unanswered requests that cause suspicion.
            failures: u32 = 1,
            /// How often a suspected node is tried again.
            retry_every: Span = "1s",
        },
        /// Knows of every failure immediately; for exact scripts and as a baseline.
        perfect => Perfect {},
    }
    apart Policy;
}

impl Pluggable for Detector {
    /// `every` is a placeholder: the policy supplies its period when a run is built.
    const POLICY_PLACEHOLDER: Detector = Detector::Policy { every: Span::ZERO };
}

object! {
    /// How ranges are streamed to their new owners.
    spells Transfer {
        /// Whether the source asks the receiver before it sends a range.
        confirm: bool = true,
        /// The amount of data sent per batch.
        batch: u64 as Size = "1MB",
        /// How fast ranges are sent.
        throttle: Option<f64> as Throttle = "unlimited",
        /// Whether a joining node becomes an owner after it has received its ranges, or immediately and without data.
        joins: JoinMode = "with_data",
        /// Whether a node deletes keys that it no longer owns once their owners have them, or keeps them until a
        /// `cleanup`.
        leftovers: LeftoverPolicy = "handed_over",
        /// Whether each range of a replaced or dead node is streamed from the first owner that offers it, from the
        /// nearest live owner, or from all live owners (in the same region, if there are any).
        sources: StreamSources = "one",
        /// How long nodes wait after learning of a change before they start streaming.
        wait: Span = "0s",
        /// A joining node that is suspected and has been silent this long gets no more writes, and does not raise W.
        give_up_after: Option<Span> as OrNever = "never",
        /// Whether a join fails if a node that it still needs a range from crashes, instead of switching to another
        /// replica.
        source_crash_fails_join: bool = false,
        /// Whether all running members run a `cleanup` before a leave, if a node has joined.
        cleanup_before_leave: bool = false,
    }
}

object! {
    /// Service times and durability of a node's storage.
    pub struct Storage {
        /// The service time of a read.
        read: DistSpec<Span> = "0s",
        /// The service time of a write.
        write: DistSpec<Span> = "0s",
        /// Requests that a node serves concurrently.
        workers: OrUnlimited<u32> = 1,
        /// Whether `workers` and `queue` apply per node, per partition (like Riak's vnodes), or separately to reads and
        /// writes (like Cassandra's stages).
        workers_per: WorkersPer = "node",
        /// The number of write workers when `workers_per` is `"stage"`, if it differs from `workers`.
        write_workers: Option<OrUnlimited<u32>>,
        /// When requests that wait for a worker are shed.
        queue: Queue = {},
        /// Whether writes become durable before they are acknowledged, or periodically, with a different phase on each
        /// node.
        flush: Flush = "before_ack",
        /// A write buffer in memory (Dynamo §6.1).
        buffer: Mechanism<Buffer> = "off",
        /// A read cache.
        cache: Mechanism<Cache> = "off",
        /// Limits background work.
        background: Background = "unlimited",
        /// The combined read and write throughput of a disk, which makes large values take longer. With `sample`,
        /// streams use part of it.
        throughput: OrUnlimited<super::Throughput> = "unlimited",
        /// Whether a node shuts down when an access first fails due to a `disk_error`, and restarts when that fault
        /// ends.
        stops_on_error: bool = false,
        /// Whether a node keeps its keys in memory, so that reading an absent key takes no service time.
        keys_in_memory: bool = false,
        /// Whether a write or a read repair first reads its key, and so takes both service times.
        reads_before_writes: bool = false,
    }
}

object! {
    /// When a node sheds reads, writes and repairs that wait for its storage.
    spells Queue {
        /// A request is refused if this many are already queued.
        limit: Option<u32> as OrUnlimited<u32> = "unlimited",
        /// A request that has waited longer than this is dropped without a response; `"timeout"` uses its read or write
        /// timeout. This also applies while it waits for the CPU.
        expire_after: Option<Span> as Expiry and expires_at_timeout: bool = "never",
    }
}

impl Decode for Flush {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text() {
            Some("before_ack") => Some(Flush::BeforeAck),
            Some(text) if text.starts_with(|c: char| c.is_ascii_alphabetic()) => {
                let allowed = "\"before_ack\" or a period such as \"1s\"";
                cx.refuse(&node.origin, format!("unknown value {text:?}: expected {allowed}"))
            }
            _ => Span::decode(node, cx).map(Flush::Every),
        }
    }
    fn encode(&self) -> serde_json::Value {
        match self {
            Flush::BeforeAck => serde_json::json!("before_ack"),
            Flush::Every(period) => period.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [{ "const": "before_ack" }, Span::schema(defs)] })
    }
}

object! {
    /// A write buffer in memory.
    spells Buffer {
        /// The number of objects that the buffer holds.
        count: u32 = 1000,
        /// The number of replicas of a write that are written through to disk.
        durable_copies: u8 = 0,
    }
}

object! {
    /// A read cache.
    pub struct Cache {
        /// The number of objects that the cache holds.
        count: u32 = 1000,
        /// The service time of a cache hit.
        hit: DistSpec<Span> = "50us",
    }
}

choice! {
    /// Limits background work.
    spells Background {
        /// No limit.
        unlimited => Unlimited {},
        /// A fixed limit.
        slices => Slices {
            /// The number of concurrent slices (batches of background work).
            count: u32 = 4,
        },
        /// The admission controller of Dynamo §6.5, which grants as many slices as foreground latency allows.
        admission => Admission {
            /// The latency to stay below.
            target: Span = "50ms",
            /// The quantile that is compared with `target`.
            percentile: f64 as Fraction = 0.99,
            /// The period over which the latency is measured.
            over: Span = "60s",
            /// The maximum number of concurrent slices.
            slices: u32 = 16,
        },
    }
}

choice! {
    /// Whether deletes leave tombstones, and for how long.
    spells Deletes {
        /// A delete leaves a tombstone.
        tombstone => Tombstone {
            /// How long the tombstone is kept.
            keep: Option<Span> as OrForever = "forever",
            /// When that time begins: at the delete, or when a read has found the tombstone at all owners, as in Riak.
            from: TombstoneTtlStart = "delete",
        },
        /// A delete removes the key without leaving a tombstone.
        remove => Remove {},
    }
}

words! {
    /// The unit that has its own workers and queue.
    pub enum WorkersPer {
        /// The node.
        Node = "node",
        /// Each partition of the node.
        Partition = "partition",
        /// One stage for reads, and one for writes, read repairs and hints. Streams and anti-entropy run outside both.
        Stage = "stage",
    }
}

words! {
    Unavailable { Tried = "tried", AtOnce = "at_once" }
    Conflicts { Kept = "kept", Refused = "refused" }
    RecoveredNode { Serves = "serves", Waits = "waits" }
    HintRetention { Newest = "newest", All = "all" }
    HintHolder { StandIn = "stand_in", Coordinator = "coordinator" }
    SuspectPolicy { Asked = "asked", Skipped = "skipped" }
    RemoteWriteMode { Direct = "direct", Relayed = "relayed" }
    CrashVisibility { Silent = "silent", Refuse = "refuse", Known = "known" }
    LocalWriteOrder { Together = "together", First = "first", Required = "required" }
    InitialPeerStatus { Trusts = "trusts", Suspects = "suspects" }
    AdminCommandPolicy { Forced = "forced", Checked = "checked", Queued = "queued" }
    HeartbeatMode { Direct = "direct", Gossiped = "gossiped" }
    StreamSources { One = "one", All = "all", Nearest = "nearest" }
    ReplacedNodePolicy { Admitted = "admitted", Banned = "banned" }
    JoinMode { WithData = "with_data", Empty = "empty" }
    LeftoverPolicy { HandedOver = "handed_over", Kept = "kept" }
    TombstoneTtlStart { Delete = "delete", AllHaveIt = "all_have_it" }
    StandIns { Repaired = "repaired", PassedOver = "passed_over" }
    RepairMode { Async = "async", Blocking = "blocking" }
    Pairs { Random = "random", InTurn = "in_turn", All = "all", OneRange = "one_range" }
    GossipMode { PushPull = "push_pull", Push = "push", Pull = "pull" }
    Rounds { Spread = "spread", Together = "together" }
    WriteCoordinator {
        AnyOfList = "any_of_list",
        First = "first",
        FastestReader = "fastest_reader",
        Contacted = "contacted",
        Polled = "polled",
    }
}

impl Storage {
    /// Returns whether `action` may terminate its nodes' processes: a crash, or a disk error with `stops_on_error`.
    pub(crate) fn may_crash_on(&self, action: &super::Action) -> bool {
        action.is_fault_that(|facts| facts.may_crash(self.stops_on_error))
    }

    /// Returns the number of workers for reads and for writes; `None` means unlimited. Unless `workers_per` is
    /// `"stage"`, both numbers describe the same shared pool.
    pub(crate) fn read_write_workers(&self) -> [Option<u32>; 2] {
        [self.workers.0, self.write_workers.as_ref().map_or(self.workers.0, |workers| workers.0)]
    }
}

// `words!` needs an exhaustive type.
impl Decode for RuleSet {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        decode_word(node, &RuleSet::ALL.map(|rule_set| (rule_set.name(), rule_set)), cx)
    }
    fn encode(&self) -> serde_json::Value {
        self.name().into()
    }
    fn schema(_: &mut Definitions) -> serde_json::Value {
        words_schema(&RuleSet::ALL.map(RuleSet::name))
    }
}
