//! The nodes, the ring, and what is kept where (`docs/reference/cluster.md`).

use super::super::containers::{Map, OneOrMany, OrUnlimited};
use super::super::decode::{Decode, Definitions, choice, object, words, wrong};
use super::super::errors::Errors;
use super::super::json::{Node, Value};
use super::super::names::Name;
use super::super::scalars::{Position, Token};
use super::mechanisms::*;
use crate::kernel::time::Span;
use crate::protocol::config::{Counting, Quorum, StampClock};
use crate::ring::{Assignment, Boundary, HashKind, Spread};
use crate::scenario::containers::Mechanism;
use crate::version::NextCounter;

object! {
    /// The cluster: with defaults, the numbers of the Dynamo paper.
    pub struct Cluster {
        /// A count makes `n1 … nS`; a list has names, or objects.
        nodes: Nodes,
        /// Nodes that run but are not members, named on from the members; `join` adds them.
        spares: u32 = 0,
        /// Names of the regions.
        regions: Vec<Name> = ["local"],
        /// Racks `r1 …`; rack j lies in region j mod regions, node i in rack i mod racks. Default: number of regions.
        racks: Option<u32>,
        /// How the key space is dealt out.
        ring: Ring = "equal_partitions",
        /// Which nodes a key's list has.
        placement: Placement = {},
        /// How many copies, and how many answers are waited for.
        replication: Replication = {},
        /// How versions of a key are told apart.
        versioning: Versioning = "vector_clock",
        /// Who leads a request, and how long it waits.
        coordination: Coordination = {},
        /// Hinted handoff (Dynamo §4.6).
        hints: Mechanism<Hints> = "on",
        /// Stale replicas are written to after a read (Dynamo §5).
        read_repair: Mechanism<ReadRepair> = "on",
        /// Merkle trees compared between replicas (Dynamo §4.7).
        anti_entropy: Mechanism<AntiEntropy> = "on",
        /// Gossip of the members (Dynamo §4.8).
        membership: Membership = {},
        /// Who is believed to be down.
        detector: Detector = "local",
        /// How ranges are handed over (Dynamo §4.9).
        transfer: Transfer = {},
        /// What a delete leaves behind.
        deletes: Deletes = {"tombstone": {"keep": "forever"}},
        /// What reading and writing costs a node.
        storage: Storage = {},
    }
}

/// The nodes: a count, or a list of names and objects.
#[derive(Clone, Debug, PartialEq)]
pub enum Nodes {
    /// `n1 … nS`.
    Count(u32),
    /// One by one.
    List(Vec<NodeEntry>),
}

impl Decode for Nodes {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Number(_) => u32::decode(node, cx).map(Nodes::Count),
            Value::List(_) => Vec::decode(node, cx).map(Nodes::List),
            _ => wrong(node, cx, "not nodes", "a count ≥ 1, or a list of names and objects"),
        }
    }
    fn encode(&self) -> serde_json::Value {
        match self {
            Nodes::Count(count) => count.encode(),
            Nodes::List(nodes) => nodes.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [{ "type": "integer", "minimum": 1 }, Vec::<NodeEntry>::schema(defs)] })
    }
}

/// A node of the list: its name, or an object.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEntry(pub NodeSpec);

impl Decode for NodeEntry {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Text(_) => Name::decode(node, cx).map(|name| NodeEntry(NodeSpec::new(name))),
            _ => NodeSpec::decode(node, cx).map(NodeEntry),
        }
    }
    fn encode(&self) -> serde_json::Value {
        match self.0.encode() {
            serde_json::Value::Object(fields) if fields.len() == 1 => self.0.name.encode(),
            fields => fields,
        }
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [Name::schema(defs), NodeSpec::schema(defs)] })
    }
}

object! {
    /// A node, or several alike.
    pub struct NodeSpec {
        /// Its name.
        name: Name,
        /// More than 1 makes `name1 …`.
        count: u32 = 1,
        /// Its region.
        region: Option<Name>,
        /// Its rack; a rack is in one region.
        rack: Option<Name>,
        /// 0: holds no data, only coordinates; service times are divided by it.
        capacity: f64 = 1,
        /// Whether it is a member from the start.
        member: bool = true,
    }
}

impl NodeSpec {
    /// A member of which nothing else is said.
    pub fn new(name: Name) -> NodeSpec {
        NodeSpec { name, count: 1, region: None, rack: None, capacity: 1.0, member: true }
    }
}

choice! {
    /// How the key space is dealt out (Dynamo §6.2).
    pub enum Ring {
        /// Strategy 1: random tokens, ranges by token.
        random_tokens => RandomTokens(RandomTokens),
        /// Strategy 2: random tokens, equal partitions.
        random_tokens_over_partitions => RandomTokensOverPartitions(RandomTokensOverPartitions),
        /// Strategy 3: Q/S partitions a node; join steals, leave returns.
        equal_partitions => EqualPartitions(EqualPartitions),
        /// Strategy 1 with these tokens; numbers are those of Cassandra's Murmur3 partitioner.
        tokens => Tokens(Map<Vec<Token>>),
        /// Strategy 3: as many equal partitions, with these owners in this order.
        owners => Owners(Vec<Name>),
        /// Hash mod S, the baseline that reshuffles.
        modulo => Modulo,
    }
}

impl Ring {
    /// How many tokens each node has, and how many partitions there are, where the file says a number.
    pub fn counts(&self) -> (Option<u32>, Option<u32>) {
        match self {
            Ring::RandomTokens(ring) => (Some(ring.per_node), None),
            Ring::RandomTokensOverPartitions(ring) => (Some(ring.per_node), Some(ring.partitions)),
            Ring::EqualPartitions(ring) => (ring.per_node, ring.partitions),
            Ring::Tokens(_) | Ring::Owners(_) | Ring::Modulo => (None, None),
        }
    }
}

object! {
    /// Strategy 1.
    pub struct RandomTokens {
        /// Tokens of a node.
        per_node: u32 = 128,
    }
}

object! {
    /// Strategy 2.
    pub struct RandomTokensOverPartitions {
        /// Tokens of a node.
        per_node: u32 = 64,
        /// Equal partitions.
        partitions: u32 = 1024,
    }
}

object! {
    /// Strategy 3. Without either count, 32 partitions a node.
    pub struct EqualPartitions {
        /// Partitions of a node; 32 unless `partitions` is given.
        per_node: Option<u32>,
        /// Partitions of the ring.
        partitions: Option<u32>,
        /// Who gets which partition at the start.
        assignment: Assignment = "random",
    }
    at_most_one ["per_node", "partitions"];
}

object! {
    /// Which nodes a key's list has.
    pub struct Placement {
        /// The hash that places a key.
        hash: HashKind = "md5",
        /// Whether a token equal to the key owns it.
        boundary: Boundary = "at_or_after",
        /// What a list keeps apart where there are enough.
        spread: Spread = "regions",
        /// Tokens in proportion to capacity.
        by_capacity: bool = true,
    }
}

object! {
    /// How many copies, and how many answers are waited for.
    pub struct Replication {
        /// Copies of a key.
        n: u32 = 3,
        /// Answers a read waits for.
        r: u32 = 2,
        /// Acks a write waits for.
        w: u32 = 2,
        /// Whether stand-ins take part.
        quorum: Quorum = "sloppy",
        /// Whether a stand-in's ack counts.
        stand_in_acks: Counting = "count",
        /// Whether the coordinator's own copy counts.
        own_ack: Counting = "count",
    }
}

choice! {
    /// How versions of a key are told apart (Dynamo §4.4).
    pub enum Versioning {
        /// Dynamo's vector clocks.
        vector_clock => VectorClock(VectorClock),
        /// Dotted version vectors.
        dotted => Dotted(Dotted),
        /// The newest timestamp wins.
        last_write_wins => LastWriteWins(LastWriteWins),
    }
}

object! {
    /// Dynamo's vector clocks.
    pub struct VectorClock {
        /// What a coordinator's next count follows.
        next: NextCounter = "local_max",
        /// Entries kept; the oldest is not stored.
        max_entries: OrUnlimited<u32> = 10,
        /// A node that lost its disk counts under a new identity.
        new_id_after_wipe: bool = true,
    }
}

object! {
    /// Dotted version vectors.
    pub struct Dotted {
        /// A node that lost its disk counts under a new identity.
        new_id_after_wipe: bool = true,
    }
}

object! {
    /// Last write wins.
    pub struct LastWriteWins {
        /// Whose clock stamps a write.
        clock: StampClock = "node",
        /// The clock's resolution.
        tick: Span = "1ns",
    }
}

object! {
    /// A key that matters by itself.
    pub struct KeySpec {
        /// It lies in the first range of this node, so its list starts there.
        first: Option<Name>,
        /// It lies at this position.
        at: Option<Position>,
        /// What all replicas hold at the start; left out: the key does not exist yet.
        value: Option<ItemValue>,
    }
    at_most_one ["first", "at"];
}

/// A value: one text, or the items of a set.
pub type ItemValue = OneOrMany<String>;

words! {
    Quorum { Sloppy = "sloppy", Strict = "strict" }
    Counting { Count = "count", Ignore = "ignore" }
    StampClock { Node = "node", Wall = "wall", Client = "client", Lamport = "lamport" }
    Assignment { Random = "random", Striped = "striped" }
    HashKind { Md5 = "md5", Murmur3 = "murmur3", Siphash = "siphash" }
    Boundary { AtOrAfter = "at_or_after", After = "after" }
    Spread { Regions = "regions", Racks = "racks", Nodes = "nodes" }
    NextCounter { LocalMax = "local_max", Context = "context", Merged = "merged" }
}
