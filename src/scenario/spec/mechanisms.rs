//! How nodes coordinate, repair, gossip and store (`docs/reference/mechanisms.md`).

use super::super::containers::{Mechanism, OrForever, OrNever, OrUnlimited};
use super::super::decode::{Decode, Definitions, choice, object, words};
use super::super::errors::Errors;
use super::super::json::Node;
use super::super::names::Name;
use super::super::numbers::Fraction;
use super::super::scalars::{Size, Throttle};
use super::distribution::DistSpec;
use crate::kernel::time::Span;
pub use crate::protocol::config::{
    AntiEntropy, Background, Buffer, Deletes, Detector, Hints, ReadRepair, RecoveredNode, Transfer,
};
use crate::protocol::config::{
    Conflicts, Deliver, Flush, GossipMode, Pairs, RepairMode, Rounds, StandIns, Unavailable, WriteCoordinator,
};

object! {
    /// Which node coordinates a request, and its timeouts.
    pub struct Coordination {
        /// Who coordinates a write: any owner; the first healthy node of the preference list; the node that answered the
        /// preceding read first; or the contacted node, even outside the list.
        write_coordinator: WriteCoordinator = "any_of_list",
        /// Time until the request fails.
        timeout: OrNever = "1s",
        /// Time until the next node of the preference list is tried.
        peer_timeout: OrNever = "100ms",
        /// Whether a write that conflicts with the stored versions is kept or refused.
        conflicts: Conflicts = "kept",
        /// What happens if too few nodes seem to be up for R or W: `"at_once"` refuses the operation immediately, `"tried"`
        /// asks the suspected nodes anyway.
        unavailable: Unavailable = "tried",
    }
}

object! {
    /// Hinted handoff.
    spells Hints {
        /// How often a stand-in (fallback node) looks for hints to deliver.
        scan_every: Option<Span> as OrNever = "10s",
        /// When hints are delivered: at each scan, or also as soon as the owner is seen again.
        deliver: Deliver = "scan",
        /// A hint expires after this time.
        ttl: Option<Span> as OrNever = "never",
        /// The most hints that a node holds.
        max_per_node: Option<u64> as OrUnlimited<u64> = "unlimited",
        /// How fast hints are sent.
        throttle: Option<f64> as Throttle = "unlimited",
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
        /// Whether the peer is chosen at random or round robin.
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
        /// Writes become durable before they are acknowledged, or periodically, each node at its own phase.
        flush: Flush = "before_ack",
        /// A write buffer in memory (Dynamo §6.1).
        buffer: Mechanism<Buffer> = "off",
        /// A read cache.
        cache: Mechanism<Cache> = "off",
        /// Limits background work.
        background: Background = "unlimited",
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
            /// How long after the delete the tombstone is kept.
            keep: Option<Span> as OrForever = "forever",
        },
        /// A delete leaves nothing.
        remove => Remove {},
    }
}

words! {
    Unavailable { Tried = "tried", AtOnce = "at_once" }
    Conflicts { Kept = "kept", Refused = "refused" }
    RecoveredNode { Serves = "serves", Waits = "waits" }
    Deliver { Scan = "scan", Recovery = "recovery" }
    StandIns { Repaired = "repaired", PassedOver = "passed_over" }
    RepairMode { Async = "async", Blocking = "blocking" }
    Pairs { Random = "random", InTurn = "in_turn" }
    GossipMode { PushPull = "push_pull", Push = "push", Pull = "pull" }
    Rounds { Spread = "spread", Together = "together" }
    WriteCoordinator {
        AnyOfList = "any_of_list",
        First = "first",
        FastestReader = "fastest_reader",
        Contacted = "contacted",
    }
}
