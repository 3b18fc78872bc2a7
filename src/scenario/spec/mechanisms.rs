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
    /// Who leads a request, and how long it waits.
    pub struct Coordination {
        /// Who leads a write.
        write_coordinator: WriteCoordinator = "any_of_list",
        /// Until a request has failed.
        timeout: OrNever = "1s",
        /// Until the next node of the list is tried.
        peer_timeout: OrNever = "100ms",
        /// What becomes of a write that conflicts with what is stored.
        conflicts: Conflicts = "kept",
        /// What becomes of a request for which too few nodes are trusted.
        unavailable: Unavailable = "tried",
    }
}

object! {
    /// Hinted handoff.
    spells Hints {
        /// How often a stand-in looks for hints to deliver.
        scan_every: Option<Span> as OrNever = "10s",
        /// When hints are delivered.
        deliver: Deliver = "scan",
        /// A hint is dropped after this long.
        ttl: Option<Span> as OrNever = "never",
        /// Hints that a node holds at most.
        max_per_node: Option<u64> as OrUnlimited<u64> = "unlimited",
        /// How fast hints are sent.
        throttle: Option<f64> as Throttle = "unlimited",
        /// Whether a node that is back serves before its hints have come.
        recovered_node: RecoveredNode = "serves",
        /// For how long at most.
        wait_at_most: Span = "5min",
    }
}

object! {
    /// Stale replicas are written to after a read.
    spells ReadRepair {
        /// Whether the client waits for it.
        mode: RepairMode = "async",
        /// How long late answers are waited for.
        wait: Span = "100ms",
        /// The chance that a read repairs.
        chance: f64 as Fraction = 1.0,
        /// Whether stand-ins that lack what others hold get it too, as a hint.
        stand_ins: StandIns = "repaired",
    }
}

object! {
    /// Replicas compare Merkle trees.
    spells AntiEntropy {
        /// How often, per node.
        every: Option<Span> as OrNever = "1min",
        /// With whom.
        pairs: Pairs = "random",
        /// Levels below the root of a range's tree.
        depth: u8 = 10,
        /// How fast keys are sent.
        throttle: Option<f64> as Throttle = "unlimited",
    }
}

object! {
    /// Gossip of the members.
    pub struct Membership {
        /// How often, per node.
        gossip_every: OrNever = "1s",
        /// Who learns from whom.
        mode: GossipMode = "push_pull",
        /// How many others are told at once.
        fan_out: u32 = 1,
        /// Whether the nodes gossip at one moment.
        rounds: Rounds = "spread",
        /// Nodes that every node knows; default: the first.
        seeds: Option<Vec<Name>>,
    }
}

choice! {
    /// Who is believed to be down.
    spells Detector {
        /// By unanswered requests, each node for itself (Dynamo §4.8.3).
        local => Local {
            /// Unanswered requests in a row.
            failures: u32 = 1,
            /// How often a suspect is tried again.
            retry_every: Span = "1s",
        },
        /// Phi accrual over heartbeats.
        phi => Phi {
            /// Suspicion above this.
            threshold: f64 = 8,
            /// Heartbeats remembered.
            window: u32 = 1000,
            /// How often a node is heard of.
            heartbeat_every: Span = "1s",
        },
        /// As `local`; suspicion is gossiped.
        gossiped => Gossiped {
            /// Unanswered requests in a row.
            failures: u32 = 1,
            /// How often a suspect is tried again.
            retry_every: Span = "1s",
        },
        /// Knows at once; for exact scripts and as a baseline.
        perfect => Perfect {},
    }
}

object! {
    /// How ranges are handed over.
    spells Transfer {
        /// Ask before a range is sent.
        confirm: bool = true,
        /// How much is sent at once.
        batch: u64 as Size = "1MB",
        /// How fast.
        throttle: Option<f64> as Throttle = "unlimited",
    }
}

object! {
    /// What reading and writing costs a node.
    pub struct Storage {
        /// Time of a read.
        read: DistSpec<Span> = "0s",
        /// Time of a write.
        write: DistSpec<Span> = "0s",
        /// Requests served at once.
        workers: OrUnlimited<u32> = 1,
        /// When a write is safe from a crash.
        flush: Flush = "before_ack",
        /// Objects in memory before they are written (Dynamo §6.1).
        buffer: Mechanism<Buffer> = "off",
        /// Objects in memory to be read again.
        cache: Mechanism<Cache> = "off",
        /// What background work may take (Dynamo §6.5).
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
    /// Objects in memory before they are written.
    spells Buffer {
        /// How many.
        count: u32 = 1000,
        /// Copies of a write that are written through.
        durable_copies: u8 = 0,
    }
}

object! {
    /// Objects in memory to be read again.
    pub struct Cache {
        /// How many.
        count: u32 = 1000,
        /// Time of a read that finds its object there.
        hit: DistSpec<Span> = "50us",
    }
}

choice! {
    /// What background work may take.
    spells Background {
        /// As much as there is.
        unlimited => Unlimited {},
        /// A fixed number of background tasks at once.
        slices => Slices {
            /// How many.
            count: u32 = 4,
        },
        /// As many as foreground latency allows: the paper's controller (Dynamo §6.5).
        admission => Admission {
            /// The latency to stay below.
            target: Span = "50ms",
            /// Of this quantile.
            percentile: f64 as Fraction = 0.99,
            /// Measured over this long.
            over: Span = "60s",
            /// At most so many at once.
            slices: u32 = 16,
        },
    }
}

choice! {
    /// What a delete leaves behind.
    spells Deletes {
        /// A mark, kept for a while.
        tombstone => Tombstone {
            /// For how long after the delete.
            keep: Option<Span> as OrForever = "forever",
        },
        /// Nothing.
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
