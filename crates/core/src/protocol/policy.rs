//! PolicySet: decisions that a user's code may take in place of the simulator's.
//!
//! A policy sees its arguments and a [`PolicyContext`], and cannot reach the rest of the run.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fmt;

use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;
use crate::kernel::time::SimTime;

/// Gives a policy the virtual time, and random draws that derive from the run's seed. Each instance of a policy has its
/// own random stream.
#[derive(Clone, Debug)]
pub struct PolicyContext {
    pub(super) now: SimTime,
    pub(super) draws: Stream,
}

impl PolicyContext {
    /// The time since the run began.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.now.0)
    }

    /// A random number in [0, 1).
    pub fn unit(&mut self) -> f64 {
        self.draws.unit()
    }

    /// A random number in [0, bound).
    ///
    /// # Panics
    /// If `bound` is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        self.draws.below(bound as u64) as usize
    }

    /// Puts a list into a random order.
    pub fn shuffle<T>(&mut self, list: &mut [T]) {
        self.draws.shuffle(list);
    }
}

/// Chooses R or W for each request, among the `levels` that a group of clients lists in the scenario. Each such group
/// has its own instance.
pub trait Levels {
    /// Returns the consistency level for `request`, which must be one of `request.among`. Called before the first
    /// attempt and before each retry; a hedged request keeps the level of the original.
    fn level(&mut self, cx: &mut PolicyContext, request: &Request<'_>) -> ConsistencyLevel;

    /// Called when a request has ended. The result does not say whether a read was stale, since no real client knows
    /// that.
    fn on_result(&mut self, _cx: &mut PolicyContext, _result: &RequestResult<'_>) {}
}

/// A value of R or W, as it is written in a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ConsistencyLevel {
    /// A fixed number of replicas must respond.
    Count(u32),
    /// A named level, such as `local_quorum`. A level that the scenario spells out as a list of requirements is named
    /// `other`.
    Named(&'static str),
}

impl fmt::Display for ConsistencyLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConsistencyLevel::Count(count) => count.fmt(f),
            ConsistencyLevel::Named(name) => name.fmt(f),
        }
    }
}

/// A client request for which a [`Levels`] policy must choose the consistency level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Request<'a> {
    /// Whether the request is a get, a put or a delete. An update consists of two requests: a get, then a put.
    pub op: RequestKind,
    /// The numeric id of the requested key.
    pub key: u32,
    /// The numeric id of the client session, unique across all groups of clients.
    pub session: u32,
    /// The number of the attempt: 0 for the first, 1 for the first retry, and so on.
    pub attempt: u32,
    /// The consistency levels that the policy may choose from, in the order in which the scenario lists them.
    pub among: &'a [ConsistencyLevel],
}

/// What a request does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[expect(missing_docs, reason = "a variant whose name says it has no comment")]
pub enum RequestKind {
    Get,
    Put,
    Delete,
}

impl RequestKind {
    /// Returns `get`, `put` or `delete`.
    pub const fn name(self) -> &'static str {
        match self {
            RequestKind::Get => "get",
            RequestKind::Put => "put",
            RequestKind::Delete => "delete",
        }
    }
}

/// The result of a request, as its client sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RequestResult<'a> {
    /// The request as it was passed to [`Levels::level`].
    pub request: Request<'a>,
    /// The consistency level that the policy chose for the request.
    pub level: ConsistencyLevel,
    /// Whether the request succeeded.
    pub ok: bool,
    /// The time from the choice of the level to the end of the request.
    pub latency: Duration,
}

/// Decides which replicas a read asks. Each coordinator has an instance, which a crash resets.
pub trait ReplicaSelection {
    /// Sorts `replicas` so that the best comes first. They are passed in the order of the preference list, without
    /// suspected nodes.
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]);

    /// Called when the coordinator has sent a read to a replica.
    fn on_sent(&mut self, _cx: &mut PolicyContext, _node: NodeId) {}

    /// Called once for each read sent to a replica, when that read is answered, fails or times out, even if the client
    /// already has its result.
    fn on_response(&mut self, _cx: &mut PolicyContext, _response: Response) {}
}

/// A replica that a read may ask.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Replica {
    /// The id of the replica's node.
    pub node: NodeId,
    /// The number of reads from this coordinator that the replica has not answered, and that have not timed out.
    pub outstanding: u32,
}

/// The outcome of one read that a coordinator sent to one replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Response {
    /// The replica to which the read was sent.
    pub node: NodeId,
    /// The time from sending the read to its response, or the read timeout if there was no response.
    pub latency: Duration,
    /// The storage load that the replica reported with its data. `None` if the replica failed, refused the read or did
    /// not respond.
    pub load: Option<Load>,
    /// Whether the replica failed to respond in time.
    pub timed_out: bool,
}

/// The load of a replica's storage, which the replica reports with each response to a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Load {
    /// The number of jobs that were waiting for a storage worker when the replica sent the response.
    pub queue_length: u32,
    /// How long the read occupied a worker.
    pub service_time: Duration,
}

/// Decides which peers a node suspects. Each node has an instance, which a crash resets.
///
/// Once a period, each member sends a heartbeat to all others, and each node probes its suspects.
pub trait FailureDetector {
    /// The time between heartbeats. It is read once, before the run.
    fn period(&self) -> Duration {
        Duration::from_secs(1)
    }

    /// Called when the node gets evidence that `peer` is up or down.
    fn observe(&mut self, cx: &mut PolicyContext, peer: NodeId, evidence: Evidence);

    /// Returns whether the node should consider `peer` down. Called once a period, after a message from a suspected
    /// peer, and after a failure of a trusted peer.
    fn suspects(&mut self, cx: &mut PolicyContext, peer: NodeId) -> bool;
}

/// An event that indicates to a failure detector whether a peer is up or down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Evidence {
    /// A heartbeat from the peer has arrived.
    Heartbeat,
    /// A message other than a heartbeat has arrived from the peer.
    Message,
    /// The peer has not answered a request within `peer_timeout`.
    Timeout,
    /// The peer has refused a connection, or announced its shutdown.
    Down,
}

/// Merges the siblings of a set when a client updates the set. Each group of clients, and each update in a script, has
/// its own instance.
pub trait Merge {
    /// Returns the items of the merged set. `siblings` holds two or more versions, sorted by timestamp with the newest
    /// last.
    fn merge(&mut self, cx: &mut PolicyContext, siblings: &[Sibling]) -> BTreeSet<u32>;
}

/// One of the concurrent versions of a set.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Sibling {
    /// The items in this version of the set, each identified by a number.
    pub items: BTreeSet<u32>,
    /// Whether this version is a tombstone. A tombstone has no items.
    pub is_deleted: bool,
}

/// Decides which nodes store each of the equal partitions of the key space.
///
/// It is called for the initial members, and after each join and leave. It must be a pure function of its arguments:
/// each call gets a new instance and the same random numbers, and the time is always zero.
pub trait ReplicaPlacement {
    /// Returns a list of at least `request.n` distinct members for each partition. The first `n` are the replicas, and
    /// any others are the first stand-ins.
    fn place(&mut self, cx: &mut PolicyContext, request: &PlacementRequest<'_>) -> Vec<Vec<NodeId>>;
}

/// The cluster on which a [`ReplicaPlacement`] policy must place the partitions.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct PlacementRequest<'a> {
    /// The number of partitions, which never changes.
    pub partitions: usize,
    /// The number of replicas: N, or the number of members if that is smaller.
    pub n: usize,
    /// The members that store data, sorted by id.
    pub members: &'a [Member],
    /// The replicas of each partition before the join or leave; `None` at the start. They include a node that has left.
    pub previous: Option<&'a [Vec<NodeId>]>,
}

/// A member of the cluster.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Member {
    /// The id of the node.
    pub node: NodeId,
    /// The number of the node's region.
    pub region: u32,
    /// The number of the node's rack, which is unique across all regions.
    pub rack: u32,
    /// The node's capacity relative to other nodes.
    pub capacity: f64,
}

/// Finds the keys on which two replicas differ, in place of Merkle trees. Each side of each anti-entropy exchange has its
/// own instance.
///
/// The sides take turns to send messages, until one of them has nothing more to say. The simulator then transfers the
/// keys that either side has named.
pub trait Reconciliation {
    /// Called first on both sides, with a snapshot of this side's entries in the ranges to compare, sorted by key.
    fn load(&mut self, cx: &mut PolicyContext, entries: Vec<Entry>);

    /// Returns the first message. Called only on the side that began the exchange.
    fn start(&mut self, cx: &mut PolicyContext) -> Vec<u8>;

    /// Handles a message from the other side.
    fn receive(&mut self, cx: &mut PolicyContext, message: &[u8]) -> Turn;
}

/// A stored key or tombstone, as a [`Reconciliation`] policy sees it. Both fields are uniformly distributed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// An opaque identifier of the key, which is the same on all nodes.
    pub key: u128,
    /// A hash of the key and its versions.
    pub hash: u64,
}

impl Entry {
    /// The size of an encoded entry, which is what Merkle trees are charged for each entry of a leaf.
    pub const BYTES: usize = 24;

    /// Encodes the key and then the hash, both big-endian.
    pub fn to_bytes(self) -> [u8; Entry::BYTES] {
        let mut bytes = [0; Entry::BYTES];
        bytes[..16].copy_from_slice(&self.key.to_be_bytes());
        bytes[16..].copy_from_slice(&self.hash.to_be_bytes());
        bytes
    }

    /// Decodes the result of [`to_bytes`](Entry::to_bytes).
    pub fn from_bytes(bytes: [u8; Entry::BYTES]) -> Entry {
        let key = u128::from_be_bytes(std::array::from_fn(|index| bytes[index]));
        let hash = u64::from_be_bytes(std::array::from_fn(|index| bytes[16 + index]));
        Entry { key, hash }
    }
}

/// What one side of a [`Reconciliation`] does in response to a message. The default ends the comparison.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Turn {
    /// The next message. `None` ends the comparison.
    pub reply: Option<Vec<u8>>,
    /// The keys to send to the other side, which sends back any further versions that it has of them.
    pub send: Vec<u128>,
    /// The keys to request from the other side.
    pub request: Vec<u128>,
}

impl Turn {
    /// Returns a turn that sends `message`, and names no keys.
    pub fn reply(message: Vec<u8>) -> Turn {
        Turn { reply: Some(message), ..Turn::default() }
    }
}

/// Chooses the peers of a node's gossip or anti-entropy rounds. Each node has an instance for each of the two, which a
/// crash resets.
pub trait PeerSelection {
    /// Returns the distinct candidates to contact in this round, which may be none. Not called if there are no
    /// candidates.
    fn peers(&mut self, cx: &mut PolicyContext, round: &Round<'_>) -> Vec<NodeId>;
}

/// A round for which a [`PeerSelection`] policy must choose the peers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Round<'a> {
    /// The node that runs the round.
    pub own: Peer,
    /// The time divided by the period, rounded down. Without a period, the number of this instance's earlier rounds.
    pub number: u64,
    /// The other nodes that may be contacted, sorted by id. For gossip, these are the members, the seeds and the nodes
    /// that have recently left. For anti-entropy, they are the nodes with which this node shares a range.
    pub candidates: &'a [Peer],
}

/// A node in a [`Round`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Peer {
    /// The id of the node.
    pub node: NodeId,
    /// The number of the node's region.
    pub region: u32,
    /// The number of the node's rack, which is unique across all regions.
    pub rack: u32,
    /// Whether the node is a gossip seed.
    pub is_seed: bool,
    /// Whether the node that runs the round considers this node down.
    pub is_suspected: bool,
}
