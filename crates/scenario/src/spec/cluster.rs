//! The `cluster` section: nodes, ring, placement, replication and versioning (see `docs/reference/cluster.md`).

use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Count, Counting, HintsInFlight, PendingReplicaPolicy, Quorum, StampClock};
use dynamo_sim_core::ring::{Assignment, Boundary, HashKind, Spread};
use dynamo_sim_core::version::NextCounter;

use super::super::decode::{Decode, Definitions, choice, object, words, wrong};
use super::super::errors::Errors;
use super::anti_entropy::{AntiEntropyPolicies, AntiEntropyRepr};
use super::levels::{Level, PerRegion, QuorumSizeRepr, ReplicationFactorRepr};
use super::mechanisms::*;
use super::policy::{NamedPolicy, OrPolicy, Pluggable};
use super::reads::{ReadConfig, ReadsRepr};
use crate::syntax::json::{Node, Value};
use crate::values::containers::{Map, Mechanism, OneOrMany, OrUnlimited};
use crate::values::names::Name;
use crate::values::scalars::{Position, Size, Token};

object! {
    /// The nodes and their protocol. Most defaults are those of the Dynamo paper.
    pub struct Cluster {
        /// A count S creates `n1` … `nS`; a list holds names or node objects.
        nodes: Nodes,
        /// Nodes that run but are not members until a `join`; their names continue those of the members.
        spares: u32 = 0,
        /// The names of the regions (data centers).
        regions: Vec<Name> = ["local"],
        /// Creates racks `r1`, `r2` and so on. Rack j is in region j mod regions, and node i is in rack i mod racks.
        /// Default: one rack per region.
        racks: Option<u32>,
        /// The size of one copy of all data, for `nines`, `drill` and runs with a `sample`.
        data: Option<Size>,
        /// How the key space is divided.
        ring: Ring = "equal_partitions",
        /// How preference lists are built.
        placement: Placement = {},
        /// N, R, W and the kind of quorum.
        replication: Replication = {},
        /// Which replicas a read contacts, and what it requests from them.
        reads: ReadConfig as ReadsRepr and order_policy: Option<NamedPolicy> = {},
        /// How versions of a key are ordered.
        versioning: Versioning = "dotted",
        /// Which node coordinates, and its timeouts.
        coordination: Coordination = {},
        /// Hinted handoff (Dynamo §4.6).
        hints: Mechanism<Hints> = "on",
        /// How many hints a node sends to an owner before it waits for an acknowledgement.
        hints_in_flight: HintsInFlight = "batch",
        /// Read repair (Dynamo §5).
        read_repair: Mechanism<ReadRepair> = "on",
        /// Anti-entropy repair with Merkle trees (Dynamo §4.7).
        anti_entropy: Mechanism<AntiEntropy> as AntiEntropyRepr and anti_entropy_policies: AntiEntropyPolicies = "on",
        /// Membership gossip (Dynamo §4.8).
        membership: Membership = {},
        /// Failure detection.
        detector: Detector as OrPolicy<Detector> and detector_policy: Option<NamedPolicy> = "local",
        /// Streaming of ranges to their new owners (Dynamo §4.9).
        transfer: Transfer = {},
        /// Whether deletes leave tombstones, and for how long.
        deletes: Deletes = {"tombstone": {"keep": "forever"}},
        /// Service times and durability.
        storage: Storage = {},
        /// The CPU time of a request when using all processors of a node, divided by the node's `capacity`. A node
        /// processes requests serially: each operation that it coordinates, and each read or write that it serves as a
        /// replica.
        cpu: Span = "0s",
    }
    finish finish_cluster;
}

/// Resolves the hint TTL `"as_tombstones"` to the lifetime of tombstones.
fn finish_cluster(mut cluster: Cluster) -> Cluster {
    if let (Mechanism::On(hints), Deletes::Tombstone { keep, .. }) = (&mut cluster.hints, cluster.deletes)
        && hints.ttl_follows_tombstones
    {
        hints.ttl = keep;
    }
    cluster
}

/// The nodes: a count, or a list of names and objects.
#[derive(Clone, Debug, PartialEq)]
pub enum Nodes {
    /// A number of nodes S, named `n1` to `nS`.
    Count(u32),
    /// An explicit list of nodes.
    List(Vec<NodeEntry>),
}

impl Decode for Nodes {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Number(_) => u32::decode(node, cx).map(Nodes::Count),
            Value::List(_) => Vec::decode(node, cx).map(Nodes::List),
            _ => wrong(node, cx, "invalid type", "a node count of at least 1 or a list of node names and objects"),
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

/// An entry in the node list, written as a name or as an object.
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
    /// A node, or several identical ones.
    pub struct NodeSpec {
        /// The name of the node.
        name: Name,
        /// More than 1 creates identical nodes `name1`, `name2` and so on.
        count: u32 = 1,
        /// The node's region.
        region: Option<Name>,
        /// The node's rack within that region.
        rack: Option<Name>,
        /// Divides the node's service times. With 0, the node holds no data and only coordinates.
        capacity: f64 = 1,
        /// Whether the node is a member from the start.
        member: bool = true,
    }
}

impl NodeSpec {
    /// Creates a member node with default values for all other fields.
    pub fn new(name: Name) -> NodeSpec {
        NodeSpec { name, count: 1, region: None, rack: None, capacity: 1.0, member: true }
    }
}

choice! {
    /// How the key space is divided among the nodes (Dynamo §6.2).
    pub enum Ring {
        /// Strategy 1: random tokens, which delimit the ranges.
        random_tokens => RandomTokens(RandomTokens),
        /// Strategy 2: random tokens over equal partitions.
        random_tokens_over_partitions => RandomTokensOverPartitions(RandomTokensOverPartitions),
        /// Strategy 3: Q/S partitions per node; a joining node takes partitions from the others, and a leaving node
        /// returns them.
        equal_partitions => EqualPartitions(EqualPartitions),
        /// Strategy 1 with explicit tokens; integers are tokens of Cassandra's Murmur3 partitioner.
        tokens => Tokens(Map<Vec<Token>>),
        /// Strategy 3 with one equal partition per entry, owned in this order.
        owners => Owners(Vec<Name>),
        /// Hash mod S, a baseline that reshuffles keys when the membership changes.
        modulo => Modulo,
    }
}

impl Ring {
    /// Returns the tokens per node and the number of partitions, each if it is configured as a count.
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
    /// Strategy 1: random tokens, which delimit the ranges.
    pub struct RandomTokens {
        /// Tokens (vnodes) per node.
        per_node: u32 = 128,
    }
}

object! {
    /// Strategy 2: random tokens over equal partitions.
    pub struct RandomTokensOverPartitions {
        /// Tokens (vnodes) per node.
        per_node: u32 = 64,
        /// The number of equal partitions of the ring.
        partitions: u32 = 1024,
    }
}

object! {
    /// Strategy 3: equal partitions, 32 per node by default.
    pub struct EqualPartitions {
        /// Partitions per node; excludes `partitions`. Default: 32.
        per_node: Option<u32>,
        /// The number of partitions of the ring; excludes `per_node`.
        partitions: Option<u32>,
        /// How partitions are assigned initially. `"claimed"` uses Riak's claim algorithm, also for membership changes.
        assignment: Assignment = "random",
    }
    at_most_one ["per_node", "partitions"];
}

object! {
    /// How preference lists are built.
    pub struct Placement {
        /// The hash that places a key on the ring.
        hash: HashKind = "md5",
        /// Whether a key belongs to the first token at or after it, or strictly after it.
        boundary: Boundary = "at_or_after",
        /// What the entries of a preference list must differ in, as far as possible; `"regions"` spreads over regions,
        /// then racks. With `"partitions"`, one node may act as several replicas or stand-ins, as with Riak's vnodes.
        spread: Spread = "regions",
        /// Whether nodes get tokens in proportion to their capacity.
        by_capacity: bool = true,
        /// How the tokens of `random_tokens` are chosen, and those of spares that `tokens` does not list.
        tokens: TokenChoice = "random",
        /// What decides the replicas of each range.
        replicas: ReplicaSource as OrPolicy<ReplicaSource> and replicas_policy: Option<NamedPolicy> = "ring",
    }
}

impl Placement {
    pub const REPLICAS_PATH: &str = "cluster.placement.replicas";

    /// Returns whether a policy or explicit sets replace the walk around the ring.
    pub fn is_custom(&self) -> bool {
        self.replicas != ReplicaSource::Ring || self.replicas_policy.is_some()
    }
}

choice! {
    /// What decides the replicas of each range.
    pub enum ReplicaSource {
        /// The nodes that follow the range on the ring.
        ring => Ring,
        /// One equal partition for each list of nodes. The first N are its replicas, and others are its first stand-ins.
        sets => Sets(Arc<Vec<Vec<Name>>>),
        /// Like `sets`, from a CSV file with one list in each row.
        file => File(String),
    }
}

impl Pluggable for ReplicaSource {
    const POLICY_PLACEHOLDER: ReplicaSource = ReplicaSource::Ring;
}

words! {
    /// How tokens are chosen when the file does not list them.
    pub enum TokenChoice {
        /// Each token has a random position.
        Random = "random",
        /// Tokens are allocated to balance ownership within a region for three replicas, as in Cassandra 4 and 5.
        Allocated = "allocated",
    }
}

object! {
    /// The number of replicas, and how many responses reads and writes wait for.
    pub struct Replication {
        /// The number of replicas of a key (the replication factor): a total, or `{"per_region": 3}`.
        n: u32 as ReplicationFactorRepr and per_region: Option<PerRegion> = 3,
        /// Responses that a read waits for: a count, or a level such as `"local_quorum"`.
        r: u32 as QuorumSizeRepr<u32> and read_level: Option<Level> = 2,
        /// Acknowledgements that a write waits for: a count, or a level.
        w: u32 as QuorumSizeRepr<u32> and write_level: Option<Level> = 2,
        /// Riak's durable writes: every write also waits for this many acknowledgements, even if its `w` is lower.
        dw: Option<Count>,
        /// Whether stand-ins (fallback nodes) take the place of unreachable replicas.
        quorum: Quorum = "sloppy",
        /// Whether the acknowledgement of a stand-in (fallback node) counts towards W. With `"ignore"`, stand-ins store
        /// hints that do not count, even under a strict quorum.
        stand_in_acks: Counting = "count",
        /// Whether the coordinator's own replica counts.
        own_ack: Counting = "count",
        /// Whether each node that is receiving a key's range (a pending replica) raises W by one and counts towards it.
        pending: PendingReplicaPolicy = "ignore",
    }
}

choice! {
    /// How versions of a key are ordered (Dynamo §4.4).
    pub enum Versioning {
        /// The vector clocks of Dynamo §4.4.
        vector_clock => VectorClock(VectorClock),
        /// Dotted version vectors.
        dotted => Dotted(Dotted),
        /// The latest timestamp wins.
        last_write_wins => LastWriteWins(LastWriteWins),
        /// A write replaces the versions that it has seen, and nodes keep only the newest of concurrent writes, as with
        /// Riak's `allow_mult: false`.
        newest_sibling => NewestSibling,
    }
}

impl Versioning {
    /// Returns whether each key keeps only the version with the newest timestamp.
    pub fn keeps_one_version(&self) -> bool {
        matches!(self, Versioning::LastWriteWins(_) | Versioning::NewestSibling)
    }
}

object! {
    /// Dynamo's vector clocks.
    pub struct VectorClock {
        /// A coordinator's next counter is one more than its largest counter in the stored versions and the context, in
        /// the context alone, or in their merged clock.
        next: NextCounter = "local_max",
        /// The maximum number of entries in a clock; the oldest entries are dropped first.
        max_entries: OrUnlimited<u32> = 10,
        /// Whether a node that lost its disk takes a new identity in clocks.
        new_id_after_wipe: bool = true,
    }
}

object! {
    /// Dotted version vectors.
    pub struct Dotted {
        /// Whether a node that lost its disk takes a new identity in clocks.
        new_id_after_wipe: bool = true,
    }
}

object! {
    /// Last write wins.
    pub struct LastWriteWins {
        /// The source of timestamps: the coordinator's clock (`"node"` is monotonic, `"wall"` can go backwards), the
        /// client's clock, or a Lamport counter.
        clock: StampClock = "node",
        /// The resolution of the clock.
        tick: Span = "1ns",
    }
}

object! {
    /// A key with a chosen position or an initial value.
    pub struct KeySpec {
        /// Places the key in the first range of this node, so that its preference list starts there; excludes `at`.
        first: Option<Name>,
        /// The position of the key. Default: the key's hash.
        at: Option<Position>,
        /// The initial value, which all replicas hold at the start. Default: the key does not exist.
        value: Option<ItemValue>,
    }
    at_most_one ["first", "at"];
}

/// A stored value: a single string, or the items of a set.
pub type ItemValue = OneOrMany<String>;

words! {
    Quorum { Sloppy = "sloppy", Strict = "strict" }
    Counting { Count = "count", Ignore = "ignore" }
    StampClock { Node = "node", Wall = "wall", Client = "client", Lamport = "lamport" }
    Assignment { Random = "random", Striped = "striped", Claimed = "claimed" }
    HashKind { Md5 = "md5", Murmur3 = "murmur3", Siphash = "siphash" }
    Boundary { AtOrAfter = "at_or_after", After = "after" }
    Spread { Regions = "regions", Racks = "racks", Nodes = "nodes", Partitions = "partitions" }
    NextCounter { LocalMax = "local_max", Context = "context", Merged = "merged" }
}
