//! Policies: decisions that a user's code may take in place of the simulator's.
//!
//! A policy sees its arguments and a [`PolicyContext`], and cannot reach the rest of the run.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fmt;

use crate::kernel::ids::NodeId;
use crate::kernel::rng::Stream;
use crate::kernel::time::SimTime;

/// The virtual time, and random draws that follow from the run's seed. Each instance of a policy has its own stream.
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

/// Chooses R or W for each request, among the `levels` that a group of clients lists. Each such group has an instance.
pub trait Levels {
    /// One of `request.among`. It is asked before each first attempt and each retry; a hedge keeps the level.
    fn level(&mut self, cx: &mut PolicyContext, request: &Request<'_>) -> ConsistencyLevel;

    /// A request has ended. Whether a read was stale is not told, since no client knows it.
    fn on_result(&mut self, _cx: &mut PolicyContext, _result: &RequestResult<'_>) {}
}

/// R or W as a scenario writes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ConsistencyLevel {
    /// So many responses.
    Count(u32),
    /// Such as `local_quorum`. A level that is written as its needs is `other`.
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

/// A request that needs a level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Request<'a> {
    /// What it does. An update is a get and then a put.
    pub op: RequestKind,
    /// The number of its key.
    pub key: u32,
    /// The number of its session, among those of all groups.
    pub session: u32,
    /// 0, or the number of its retry.
    pub attempt: u32,
    /// The levels that it may have, in the order of the scenario.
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
    /// `get`, `put` or `delete`.
    pub const fn name(self) -> &'static str {
        match self {
            RequestKind::Get => "get",
            RequestKind::Put => "put",
            RequestKind::Delete => "delete",
        }
    }
}

/// The end of a request, as its client sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RequestResult<'a> {
    /// What the policy was asked.
    pub request: Request<'a>,
    /// What it chose.
    pub level: ConsistencyLevel,
    /// Whether the request succeeded.
    pub ok: bool,
    /// The time since the choice.
    pub latency: Duration,
}

/// Decides which replicas a read asks. Each coordinator has an instance, which a crash resets.
pub trait ReplicaSelection {
    /// Reorders replicas, the best first. They come in the order of the preference list, without suspected ones.
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]);

    /// The coordinator has sent a read to a replica.
    fn on_sent(&mut self, _cx: &mut PolicyContext, _node: NodeId) {}

    /// A read that was sent has ended, also if the client already has its result. Each read ends once.
    fn on_response(&mut self, _cx: &mut PolicyContext, _response: Response) {}
}

/// A replica that a read may ask.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Replica {
    /// Which node it is.
    pub node: NodeId,
    /// Reads of this coordinator that it has not answered, and that have not timed out.
    pub outstanding: u32,
}

/// The end of one read at one replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Response {
    /// The replica.
    pub node: NodeId,
    /// The time since the read was sent; the timeout of reads if there was no response.
    pub latency: Duration,
    /// What the replica reports with its data; `None` if it failed, refused or did not respond.
    pub load: Option<Load>,
    /// Whether it did not respond.
    pub timed_out: bool,
}

/// What a replica reports of its storage with each response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Load {
    /// Jobs that waited for a worker when the response left.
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

    /// The node has learnt something about a peer.
    fn observe(&mut self, cx: &mut PolicyContext, peer: NodeId, evidence: Evidence);

    /// The verdict on a peer. It is asked for once a period, after a sign of life of a suspect, and after a failure of a
    /// trusted peer.
    fn suspects(&mut self, cx: &mut PolicyContext, peer: NodeId) -> bool;
}

/// What a node learns about a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Evidence {
    /// Its heartbeat has arrived.
    Heartbeat,
    /// Any other message of it has arrived.
    Message,
    /// It has not answered a request within `peer_timeout`.
    Timeout,
    /// It has refused a connection, or announced its shutdown.
    Down,
}

/// Merges the siblings of a set when a client updates it. Each group of clients has an instance, and each scripted update.
pub trait Merge {
    /// The items that the client keeps, of two or more siblings. These are in the order of their timestamps, the newest last.
    fn merge(&mut self, cx: &mut PolicyContext, siblings: &[Sibling]) -> BTreeSet<u32>;
}

/// One of the concurrent versions of a set.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Sibling {
    /// Each item is a number.
    pub items: BTreeSet<u32>,
    /// Whether it is the tombstone of a delete, which has no items.
    pub is_deleted: bool,
}
