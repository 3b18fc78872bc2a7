//! How nodes coordinate, repair, gossip and store (`docs/reference/mechanisms.md`).

use super::super::containers::{Mechanism, OrForever, OrNever, OrUnlimited};
use super::super::decode::{Decode, Definitions, choice, decode_word_or, object, words, words_schema};
use super::super::errors::Errors;
use super::super::json::{Node, Value};
use super::super::names::Name;
use super::super::numbers::Fraction;
use super::super::scalars::{Size, Throttle};
use super::admission::AdmissionLimits;
use super::distribution::DistSpec;
use super::handoff_ticks::HandoffTicks;
use super::policy::Pluggable;
use crate::kernel::time::Span;
use crate::protocol::config::{
    AdminCommandPolicy, Conflicts, CrashVisibility, Deliver, Flush, GossipMode, HeartbeatMode, HintHolder,
    HintRetention, Idle, InitialPeerStatus, JoinMode, LeftoverPolicy, LocalWriteOrder, Pairs, RemoteWriteMode,
    RepairMode, ReplacedNodePolicy, Rounds, StandIns, StreamSources, SuspectPolicy, TombstoneTtlStart, Unavailable,
    WriteCoordinator,
};
pub use crate::protocol::config::{
    AntiEntropy, Background, Buffer, Deletes, Detector, Hints, Queue, ReadRepair, RecoveredNode, Transfer,
};

object! {
    /// Which node coordinates a request, and its timeouts.
    pub struct Coordination {
        /// Who coordinates a write: any owner; the first healthy node of the preference list; the node that answered the
        /// preceding read first; the contacted node, even outside the list; or the owner that answers a poll first.
        write_coordinator: WriteCoordinator = "any_of_list",
        /// Time until the request fails; `{"get": "5s", "put": "2s"}` has one for each.
        timeout: OrNever as WrittenTimeouts and put_timeout: Option<OrNever> = "1s",
        /// Time until the next node of the preference list is tried. In version 2 the default grows with the delays.
        peer_timeout: OrNever = "100ms",
        /// Whether a write that conflicts with the stored versions is kept or refused.
        conflicts: Conflicts = "kept",
        /// What happens if too few nodes seem to be up for R or W: `"at_once"` refuses the operation immediately, `"tried"`
        /// asks the suspected nodes anyway.
        unavailable: Unavailable = "tried",
        /// Whether requests go to suspected replicas that have no stand-in, or skip them while the others suffice.
        suspects: SuspectPolicy = "asked",
        /// Whether a write goes to each replica in another region, or to one of them, which forwards it.
        remote_writes: RemoteWriteMode = "direct",
        /// Whether a crashed peer is silent, or refuses a request after one round trip and is suspected for it; with
        /// `"known"` members also suspect it one message delay after its crash. A paused or cut-off peer is always silent.
        crashed_peers: CrashVisibility = "silent",
        /// Whether a coordinator that is a replica sends a write to the others together with storing it, or stores it first.
        own_copy: LocalWriteOrder = "together",
        /// How many requests a coordinator takes on.
        admission: AdmissionLimits = {},
        /// Whether reads and writes carry their request's deadline, so that a replica drops those that it cannot begin in time.
        propagates_deadline: bool = false,
        /// Whether a put fails as soon as too many replicas have reported errors, instead of at its timeout.
        writes_fail_fast: bool = false,
        /// A put is refused if it would leave its coordinator with more siblings.
        max_siblings: OrUnlimited<u32> = "unlimited",
    }
}

impl Coordination {
    /// The timeout of writes; `timeout` is that of reads.
    pub(crate) fn timeout_of_puts(&self) -> Option<Span> {
        self.put_timeout.unwrap_or(self.timeout).0
    }

    /// The longer of the two timeouts; `None` if one is never.
    pub(crate) fn longest_timeout(&self) -> Option<Span> {
        Some(self.timeout.0?.max(self.timeout_of_puts()?))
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

/// The timeout of requests as a file has it, and that of writes if it has one of its own.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct WrittenTimeouts(pub OrNever, pub Option<OrNever>);

impl Decode for WrittenTimeouts {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Timeouts::decode(node, cx).map(|both| WrittenTimeouts(both.get, Some(both.put))),
            _ => OrNever::decode(node, cx).map(|timeout| WrittenTimeouts(timeout, None)),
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
    /// A throttle that the nodes share, as Cassandra's `hinted_handoff_throttle`.
    pub struct SharedThrottle {
        /// What one owner receives at most: each other node sends to it at this rate divided by their number.
        shared: Option<f64> as Throttle,
    }
}

/// The throttle of hints as a file has it, and whether it is shared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct HintThrottle(pub Option<f64>, pub bool);

impl Decode for HintThrottle {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => SharedThrottle::decode(node, cx).map(|throttle| HintThrottle(throttle.shared, true)),
            _ => Throttle::decode(node, cx).map(|throttle| HintThrottle(throttle.0, false)),
        }
    }
    fn encode(&self) -> serde_json::Value {
        if self.1 { SharedThrottle { shared: self.0 }.encode() } else { Throttle(self.0).encode() }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [Throttle::schema(defs), SharedThrottle::schema(defs)] })
    }
}

/// A time, `"never"`, or a word that takes it from another field; and whether it is that word.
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
    /// The lifetime of hints as a file has it.
    HintTtl, "as_tombstones"
}

time_or_word! {
    /// The longest wait of a request as a file has it.
    Expiry, "timeout"
}

object! {
    /// Handoff after idleness.
    spells Idle {
        /// The hints of a range go when it has had no request for a time drawn from this to twice this.
        idle: Span,
        /// Housekeeping of the storage engine restarts that time about this often (± 30 %), as bitcask's merge check does.
        restarted_every: Option<Span> as OrNever = "never",
    }
}

const DELIVERIES: [(&str, Deliver); 3] =
    [("scan", Deliver::Scan), ("recovery", Deliver::Recovery), ("second_scan", Deliver::SecondScan)];

impl Decode for Deliver {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Map(_) => Idle::decode(node, cx).map(Deliver::Idle),
            _ => decode_word_or(node, &DELIVERIES, "{\"idle\": …}", cx),
        }
    }
    fn encode(&self) -> serde_json::Value {
        match *self {
            Deliver::Idle(idle) => idle.encode(),
            word => DELIVERIES.iter().find(|(_, delivery)| *delivery == word).map(|(word, _)| *word).into(),
        }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [words_schema(&DELIVERIES.map(|(word, _)| word)), Idle::schema(defs)] })
    }
}

object! {
    /// Hinted handoff.
    spells Hints {
        /// Who keeps a hint: a stand-in (fallback node), or the coordinator, which needs a strict quorum and answers no
        /// read with it.
        holder: HintHolder = "stand_in",
        /// No hint is made for an owner that has been suspected for longer than this, or whose oldest hint is older.
        window: Option<Span> as OrUnlimited<Span> = "unlimited",
        /// How often a node looks for hints to deliver.
        scan_every: Option<Span> as OrNever = "10s",
        /// When hints are delivered: at each scan; also as soon as the owner is seen again; at the second scan that finds
        /// the owner up, as in Cassandra; or with `{"idle": "60s"}` at a scan after their range has been idle, as in Riak.
        deliver: Deliver = "scan",
        /// Hints wait in a buffer that is flushed this often, and are not delivered before. With 0 there is none.
        flush_every: Span = "0s",
        /// A hint expires after this time; with `"as_tombstones"` after `deletes.tombstone.keep`.
        ttl: Option<Span> as HintTtl and ttl_follows_tombstones: bool = "never",
        /// Whether a hint replaces the older ones of its key, or all are kept and sent, as from a log.
        keeps: HintRetention = "newest",
        /// The most hints that a node holds.
        max_per_node: Option<u64> as OrUnlimited<u64> = "unlimited",
        /// How fast a node sends hints; with `{"shared": …}` how fast an owner receives them from all nodes.
        throttle: Option<f64> as HintThrottle and throttle_is_shared: bool = "unlimited",
        /// Whether a restarted node serves reads immediately or waits for its hints.
        recovered_node: RecoveredNode = "serves",
        /// The longest that a restarted node waits for its hints.
        wait_at_most: Span = "5min",
    }
}

object! {
    /// The coordinator of a read updates replicas that returned stale data.
    spells ReadRepair {
        /// Whether the client waits for the repair.
        mode: RepairMode = "async",
        /// How long the coordinator waits for late responses.
        wait: Span = "100ms",
        /// The probability that a read repairs.
        chance: f64 as Fraction = 1.0,
        /// Whether a stand-in whose response lacks a version receives it as a hint for the owner, or is skipped.
        stand_ins: StandIns = "repaired",
    }
}

object! {
    /// Replicas compare Merkle trees.
    spells AntiEntropy {
        /// How often each node starts an exchange.
        every: Option<Span> as OrNever = "1min",
        /// Whether the peer is chosen at random or round robin. With `"all"` a round is a repair: it makes all owners agree
        /// on the ranges that the node is first for. With `"one_range"` it compares one range with one peer, as in Riak.
        pairs: Pairs = "random",
        /// Levels below the root of a range's tree.
        depth: u8 = 10,
        /// How fast keys are sent.
        throttle: Option<f64> as Throttle = "unlimited",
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
        /// Whether the nodes' rounds are spread over the period or simultaneous.
        rounds: Rounds = "spread",
        /// Seed nodes, which every node knows. Default: the first node.
        seeds: Option<Vec<Name>>,
        /// Whether members take the messages of a node that has been replaced, or drop them.
        replaced_nodes: ReplacedNodePolicy = "admitted",
        /// Whether a restarted node trusts members that it has not heard yet, or suspects them until they answer.
        after_restart: InitialPeerStatus = "trusts",
        /// How long a restarted node serves its peers before groups of clients can connect to it.
        admits_clients_after: Span = "0s",
        /// Whether a join, leave, replace or repair is always carried out, or refused where Cassandra (`"checked"`) or
        /// ScyllaDB (`"queued"`) refuses it.
        commands: AdminCommandPolicy = "forced",
        /// The longest that a node which stops cleanly waits for its requests in flight. Meanwhile it refuses new ones.
        drain_timeout: Span = "0s",
        /// How long a replacement waits before it announces itself.
        replacement_wait: Span = "0s",
        /// Whether the hints for a node that has left the ring go to the new owners. Otherwise they expire.
        redirects_hints: bool = true,
        /// Lets only some partitions of a membership change begin to move at a time.
        handoff_ticks: Mechanism<HandoffTicks> = "off",
    }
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
            /// The number of heartbeats remembered.
            window: u32 = 1000,
            /// The time between heartbeats.
            heartbeat_every: Span = "1s",
            /// Longer intervals between heartbeats are left out of their mean.
            longest_interval: Option<Span> as OrUnlimited<Span> = "unlimited",
            /// Whether each member sends its heartbeat to all others, or exchanges all that it knows with a few, as in Cassandra.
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
            /// Nodes announce themselves at a restart and this often, and only that clears a suspicion, as in Riak. With
            /// `"never"` any message does.
            announce_every: Option<Span> as OrNever = "never",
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
    /// The policy states its period when a run is built.
    const WITH_POLICY: Detector = Detector::Policy { every: Span::ZERO };
}

object! {
    /// How ranges are streamed to their new owners.
    spells Transfer {
        /// Whether the source asks the receiver before it sends a range.
        confirm: bool = true,
        /// How much is sent at a time.
        batch: u64 as Size = "1MB",
        /// How fast ranges are sent.
        throttle: Option<f64> as Throttle = "unlimited",
        /// Whether a node that joins becomes an owner when it has received its ranges, or immediately and empty.
        joins: JoinMode = "with_data",
        /// Whether a node deletes keys that it no longer owns once their owners have them, or keeps them until a `cleanup`.
        leftovers: LeftoverPolicy = "handed_over",
        /// Whether each range of a replaced or dead node is taken from the first owner that offers it, from the nearest live one,
        /// or from all live ones (of its region, if any).
        sources: StreamSources = "one",
        /// How long nodes know of a change before they stream for it.
        wait: Span = "0s",
        /// A joining node that is suspected and has been silent this long gets no more writes, and does not raise W.
        give_up_after: Option<Span> as OrNever = "never",
        /// Whether a join fails if a node crashes from which it still needs a range, instead of turning to another replica.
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
        /// Whether `workers` and `queue` are those of the node, of each of its partitions, as of Riak's vnodes, or of reads
        /// and of writes each, as of Cassandra's stages.
        workers_per: WorkersPer = "node",
        /// The workers for writes with `workers_per` `"stage"`, if they are not as many as `workers`.
        write_workers: Option<OrUnlimited<u32>>,
        /// When requests that wait for a worker are shed.
        queue: Queue = {},
        /// Writes become durable before they are acknowledged, or periodically, each node at its own phase.
        flush: Flush = "before_ack",
        /// A write buffer in memory (Dynamo §6.1).
        buffer: Mechanism<Buffer> = "off",
        /// A read cache.
        cache: Mechanism<Cache> = "off",
        /// Limits background work.
        background: Background = "unlimited",
        /// What a disk reads and writes in all, so that large values take longer. With `sample`, streams take their share.
        throughput: OrUnlimited<super::Throughput> = "unlimited",
        /// Whether a node shuts down at the first access that a `disk_error` fails, and restarts when that fault ends.
        stops_on_error: bool = false,
        /// Whether a node knows its keys from memory, so that a read of an absent key takes no service time.
        keys_in_memory: bool = false,
        /// Whether a write or a read repair first reads its key, and so takes both service times.
        reads_before_writes: bool = false,
    }
}

object! {
    /// When a node sheds reads, writes and repairs that wait for its storage.
    spells Queue {
        /// A request is refused if so many already wait.
        limit: Option<u32> as OrUnlimited<u32> = "unlimited",
        /// A request that has waited longer is dropped without a response; `"timeout"` is that of its read or write.
        /// This also holds while it waits for the CPU.
        expire_after: Option<Span> as Expiry and expires_at_timeout: bool = "never",
    }
}

impl Decode for Flush {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text() {
            Some("before_ack") => Some(Flush::BeforeAck),
            Some(text) if text.starts_with(|c: char| c.is_ascii_alphabetic()) => {
                let allowed = "\"before_ack\" or a period like \"1s\"";
                cx.refuse(&node.origin, format!("unknown value (got {text:?}, allowed {allowed})"))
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
        /// Objects in the buffer.
        count: u32 = 1000,
        /// Copies of a write that are written through to disk.
        durable_copies: u8 = 0,
    }
}

object! {
    /// A read cache.
    pub struct Cache {
        /// Objects in the cache.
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
            /// The most concurrent slices.
            slices: u32 = 16,
        },
    }
}

choice! {
    /// What a delete leaves behind.
    spells Deletes {
        /// A delete leaves a tombstone.
        tombstone => Tombstone {
            /// How long the tombstone is kept.
            keep: Option<Span> as OrForever = "forever",
            /// When that time begins: at the delete, or when a read has found the tombstone at all owners, as in Riak.
            from: TombstoneTtlStart = "delete",
        },
        /// A delete leaves nothing.
        remove => Remove {},
    }
}

words! {
    /// What has workers and a queue of its own.
    pub enum WorkersPer {
        /// The node.
        Node = "node",
        /// Each of its partitions.
        Partition = "partition",
        /// Its reads, and its writes with read repairs and hints. Streams and anti-entropy run beside both.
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
    LocalWriteOrder { Together = "together", First = "first" }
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
    /// Whether an action may end the processes of its nodes: a crash, or a disk error for which they shut down.
    pub(crate) fn ends_processes_in(&self, action: &super::Action) -> bool {
        matches!(action, super::Action::Crash(_))
            || self.stops_on_error && matches!(action, super::Action::DiskError(_))
    }

    /// The workers that serve reads and those that serve writes, which are the same without stages. `None` is any number.
    pub(crate) fn workers_by_side(&self) -> [Option<u32>; 2] {
        [self.workers.0, self.write_workers.as_ref().map_or(self.workers.0, |workers| workers.0)]
    }
}
