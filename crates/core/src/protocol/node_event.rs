//! Node events: plain values by which a node reports to observers what happens inside it.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::version::{Siblings, Version};

use super::admin::Admin;
use super::config::QuorumSettingsId;
use super::coverage::CoveragePoint;
use super::operation::{Outcome, RequestId};

/// An event inside a node. Events that are only counted are in [`crate::protocol::stats::Stats`] instead.
#[derive(Clone, Debug)]
pub enum NodeEvent {
    /// A replica's copy of a key has changed.
    Applied { key: KeyId, version: Version, by: AppliedBy },
    /// A stand-in or a coordinator has stored a hint.
    HintStored {
        owner: NodeId,
        key: KeyId,
        version: Version,
        /// The number of older hints for this owner and key that the new hint replaced.
        replaced: u32,
        /// Whether the version came from read repair rather than a write.
        by_read_repair: bool,
    },
    /// A stand-in sends a batch of hints.
    HintsSent {
        owner: NodeId,
        /// The node that receives the hints: `owner`, or a current owner of the keys if `owner` has left the ring.
        to: NodeId,
        hints: Vec<(KeyId, Version)>,
    },
    /// A hint was acknowledged by its owner or, if that owner has left the ring, by all current owners of the key.
    HintDelivered {
        owner: NodeId,
        key: KeyId,
        /// Whether the hint went to the key's current owners, because its original owner had left the ring.
        redirected: bool,
        version: Version,
    },
    /// A hint was deleted without delivery.
    HintDropped {
        owner: NodeId,
        key: KeyId,
        /// Whether the hint expired. Otherwise it was dropped because the hint store was full.
        expired: bool,
        version: Version,
    },
    /// A restarted node answers no reads yet, because these nodes may hold hints for it.
    WaitsForHints { of: Vec<NodeId> },
    /// A restarted node answers reads again.
    WaitedForHints {
        /// The nodes that may still hold hints for the restarted node. Empty unless the wait timed out.
        without: Vec<NodeId>,
    },
    /// The node's failure detector now considers `peer` down.
    Suspected { peer: NodeId },
    /// A restarted node treats `peer` as down until it receives a message from that peer. This is an initial state, and
    /// not a verdict of the failure detector.
    NotYetHeard { peer: NodeId },
    /// The node considers `peer` up again.
    Trusted { peer: NodeId },
    /// A storage task begins after a wait. Tasks that begin at once are not reported.
    Waited { waited: Span },
    /// An overloaded replica refuses or drops a read, a write or a repair that the coordinator `from` has sent.
    Shed {
        from: NodeId,
        request: RequestId,
        op: OpId,
        key: KeyId,
        /// How long the request had been queued when it expired. `None` if it was refused because the queue was full.
        expired_after: Option<Span>,
    },
    /// A coordinator has created the new version for a client's write.
    Coordinated {
        op: OpId,
        key: KeyId,
        version: Version,
        /// The versions that the client had seen.
        context: Siblings,
    },
    /// A coordinator answers a client.
    Answered {
        op: OpId,
        attempt: u16,
        key: KeyId,
        outcome: Outcome,
        /// The version that a write made; `None` for reads.
        version: Option<Version>,
        profile: QuorumSettingsId,
    },
    /// A node sends keys that it will delete, or their hashes, to a new owner.
    HandingOver {
        /// The keys and the hashes of their versions.
        keys: Vec<(KeyId, u64)>,
    },
    /// A node sends keys in an exchange of anti-entropy.
    KeysExchanged {
        to: NodeId,
        op: OpId,
        /// When the exchange began at this node.
        begun_at: SimTime,
        keys: Vec<KeyId>,
    },
    /// An exchange of anti-entropy is complete.
    ExchangeOver { with: NodeId, op: OpId },
    /// A reconciliation policy has named keys to send and to request.
    KeysNamed { op: OpId, send: Vec<KeyId>, request: Vec<KeyId> },
    /// A policy has chosen the peers of a gossip or anti-entropy round.
    PeersChosen { peers: Vec<NodeId> },
    /// An anti-entropy repair that a script ordered has ended. `missed` lists the peers with which it did not complete.
    RepairOver { order: u32, missed: Vec<NodeId> },
    /// A disk access has failed, so the node shuts down.
    DiskFailed,
    /// The node has deleted a key that others own now.
    Removed { key: KeyId },
    /// A cleanup has deleted a key that this node no longer owns, without checking that the owners have the key.
    CleanedUp { key: KeyId },
    /// The node has deleted expired tombstones of a key; live siblings stay.
    Reaped { key: KeyId },
    /// The versions of a key have left the write buffer for the disk.
    WrittenOut { key: KeyId },
    /// The disk is flushed. These keys had been written since the last flush.
    Flushed { keys: Vec<KeyId> },
    /// A replica has read the versions for its answer.
    Served { op: OpId, key: KeyId },
    /// A replica answers a coordinator: with its versions, or with an acknowledgement.
    Replied { to: NodeId, op: OpId, attempt: u16, request: RequestId },
    /// A coordinator has counted as many answers as it needs.
    Counted {
        op: OpId,
        attempt: u16,
        request: RequestId,
        from: SmallVec<NodeId, 4>,
        /// The number of replies that the request required: R for a read, W for a write.
        need: u8,
        /// Whether a node in `from` stands in for an owner.
        has_stand_in: bool,
    },
    /// A node announces the membership change that an administrator's command asks for.
    CommandAnnounced { command: Admin },
    /// A node announces that it has received all its new ranges.
    Ready {
        /// Identifies the set of membership changes in force before the step for which the node has received data.
        from: u128,
        /// Identifies the set of membership changes that will be in force once all pending replicas are ready.
        to: u128,
    },
    /// A node refutes a suspicion of itself with this incarnation number.
    Denied { number: u32 },
    /// A coordinator has enough answers to a read.
    Gathered { op: OpId, key: KeyId, from: SmallVec<NodeId, 4> },
    /// A read asks one replica more, because others have not answered in time.
    Hedged { op: OpId, key: KeyId, to: NodeId },
    /// A read begins a second round, because digests differ.
    DigestsDiffer { op: OpId, key: KeyId },
    /// No hint is stored for a write, because its owner has been down for longer than the hint window.
    HintPastWindow { owner: NodeId, key: KeyId, version: Version },
    /// No hint is stored for a write, because a stored hint equals or supersedes it.
    HintNotNeeded { key: KeyId, version: Version },
    /// Read repair sends a version to a stale replica.
    /// If a message carries several, this is the first.
    RepairSent { to: NodeId, key: KeyId, version: Version },
    /// This node's view of the membership has changed.
    ViewChanged,
    /// A membership change is complete at this node: all copies are at their owners.
    ChangeInPlace {
        /// The index of the membership change in the change log.
        change: u32,
    },
    /// A new owner has received a whole range.
    RangeArrived { keys: u32, bytes: u64 },
    /// The node has reached a coverage point.
    Reached(CoveragePoint),
    /// A coordinator could not admit a request immediately.
    Admission { op: OpId, key: KeyId, step: AdmissionEvent },
    /// Work that metrics count but that is not visible in any message.
    QuietWork(TraceDetail),
}

/// An internal protocol step that is reported only in traces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TraceDetail {
    /// A coordinator asks a stand-in in the place of an owner.
    StandInAsked { op: OpId, key: KeyId, stand_in: NodeId, owner: NodeId, is_write: bool },
    /// A round of anti-entropy was due but started no exchange.
    RoundSkipped,
    /// The node has compared one level of its Merkle trees with a peer's.
    HashesCompared { with: NodeId, hashes: u64 },
    /// Anti-entropy delivered a key whose versions the node already had.
    KeyAlreadyInSync { key: KeyId },
}

/// An event for a request that a coordinator cannot admit immediately.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AdmissionEvent {
    /// The request is queued behind `ahead` others.
    Queued {
        ahead: u32,
    },
    Admitted {
        waited: Span,
    },
    /// The request is refused because the queue is full.
    QueueFull,
    /// The request is refused because it timed out in the queue.
    Expired {
        waited: Span,
    },
    /// The request is refused because the node is shutting down.
    Stopping,
}

impl NodeEvent {
    /// Moves the event out of `self`, and leaves a placeholder that owns no memory.
    #[inline]
    pub fn take(&mut self) -> NodeEvent {
        std::mem::replace(self, NodeEvent::ViewChanged)
    }
}

/// The mechanism that brought a version to a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AppliedBy {
    Write,
    ReadRepair,
    Hint,
    AntiEntropy,
    Transfer,
}

/// The observations that an observer needs. The union for all observers is computed once, so that unneeded observations
/// are never built.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Interest {
    pub operations: bool,
    /// Infrequent node events: those about hints, suspicions and membership.
    pub notes: bool,
    /// The node events of every write: versions that coordinators create and replicas store, and replies to clients.
    /// Only observers that set this flag receive these events.
    pub changes: bool,
    /// Node events for storage tasks that had to wait in the queue.
    pub waits: bool,
    /// Every message, when it is sent and when it arrives. Only observers that set this flag receive these
    /// observations.
    pub messages: bool,
    /// Steps of the script, faults, and nodes going down and up.
    pub faults: bool,
    /// The boundaries of measurement windows and time buckets, with the running totals at each.
    pub totals: bool,
    /// Node events for coverage points that are reached.
    pub marks: bool,
    /// Node events that show which replicas served each read.
    pub reads: bool,
    /// Node events for the replies that replicas send and coordinators count, and for [`TraceDetail`].
    pub answers: bool,
    /// Each merge of sibling sets that a client performs.
    pub merges: bool,
    /// Every step of every node, with its input and outputs, and the rings that clients fetch. Only observers that set
    /// this flag receive these observations.
    pub steps: bool,
    /// The gauges of nodes and views at the ends of windows and buckets.
    pub levels: bool,
}
