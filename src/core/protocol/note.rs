//! Notes: events inside a node that it reports to observers, as plain values.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::version::{Siblings, Version};

use super::config::ProfileId;
use super::marks::Mark;
use super::operation::{Outcome, RequestId};

/// An event inside a node. Events that are only counted are in [`crate::protocol::stats::Stats`] instead.
#[derive(Clone, Debug)]
pub enum Note {
    /// A replica's copy of a key has changed.
    Applied { key: KeyId, version: Version, by: AppliedBy },
    /// A stand-in or a coordinator has stored a hint.
    HintStored {
        owner: NodeId,
        key: KeyId,
        version: Version,
        /// How many hints for the same owner it replaced.
        replaced: u32,
    },
    /// A stand-in sends a batch of hints.
    HintsSent {
        owner: NodeId,
        /// The receiver: the owner, or a current one if it has left the ring.
        to: NodeId,
        hints: Vec<(KeyId, Version)>,
    },
    /// The owner, or if it has left the ring all current owners have acknowledged a hint.
    HintDelivered {
        owner: NodeId,
        key: KeyId,
        /// Whether the owner had left the ring, and the hint went to the current ones.
        redirected: bool,
        version: Version,
    },
    /// A hint was deleted without delivery.
    HintDropped {
        owner: NodeId,
        key: KeyId,
        /// Whether it expired; otherwise the store was full.
        expired: bool,
        version: Version,
    },
    /// A restarted node answers no reads yet, because these nodes may hold hints for it.
    WaitsForHints { of: Vec<NodeId> },
    /// A restarted node answers reads again.
    WaitedForHints {
        /// The nodes that may still hold hints for it, if it has waited for the maximum time.
        without: Vec<NodeId>,
    },
    /// A peer is no longer trusted.
    Suspected { peer: NodeId },
    /// A restarted node does not trust a member before it has heard from it. That is no verdict of its detector.
    NotYetHeard { peer: NodeId },
    /// A peer is trusted again.
    Trusted { peer: NodeId },
    /// A storage task begins after a wait. Tasks that begin at once are not reported.
    Waited { waited: Span },
    /// Storage sheds a read, a write or a repair of a coordinator.
    Shed {
        from: NodeId,
        request: RequestId,
        op: OpId,
        key: KeyId,
        /// How long it had waited, if it has expired; otherwise the queue was full.
        expired_after: Option<Span>,
    },
    /// A coordinator has made a version.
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
        profile: ProfileId,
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
    /// A repair that a script has ordered has ended, without these peers.
    RepairOver { order: u32, missed: Vec<NodeId> },
    /// The node has deleted a key that others own now.
    Removed { key: KeyId },
    /// A cleanup has deleted a key that others own, whether they have it or not.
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
        from: SmallVec<[NodeId; 4]>,
        /// R or W.
        need: u8,
    },
    /// A node announces that it has received all its new ranges.
    Ready {
        /// Identifies the changes that are in force once all nodes are ready.
        to: u128,
    },
    /// A node refutes a suspicion of itself with this incarnation number.
    Denied { number: u32 },
    /// A coordinator has enough answers to a read.
    Gathered { op: OpId, key: KeyId, from: SmallVec<[NodeId; 4]> },
    /// A read asks one replica more, because others have not answered in time.
    Hedged { op: OpId, key: KeyId, to: NodeId },
    /// A read begins a second round, because digests differ.
    DigestsDiffer { op: OpId, key: KeyId },
    /// No hint is made for an owner, because it has been down for longer than the window.
    HintPastWindow { owner: NodeId, key: KeyId, version: Version },
    /// Read repair sends a version to a stale replica.
    RepairSent { to: NodeId, key: KeyId, version: Version },
    /// This node's view of the membership has changed.
    ViewChanged,
    /// A membership change is complete at this node: all copies are at their owners.
    ChangeInPlace {
        /// Number of the change.
        change: u32,
    },
    /// A new owner has received a whole range.
    RangeArrived { keys: u32, bytes: u64 },
    /// A rare state is reached.
    Reached(Mark),
}

impl Note {
    /// Takes the note out of what holds it, and leaves one that needs no drop.
    #[inline]
    pub fn take(&mut self) -> Note {
        std::mem::replace(self, Note::ViewChanged)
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
    /// Rare notes of nodes: hints, suspicions, membership.
    pub notes: bool,
    /// Notes of every write: versions that coordinators make and replicas store, and answers to clients. Nobody else gets
    /// them.
    pub changes: bool,
    /// Notes of storage tasks that had to wait.
    pub waits: bool,
    /// Every message when it is sent and when it arrives. Nobody else gets them.
    pub messages: bool,
    /// Steps of the script, faults, and nodes going down and up.
    pub faults: bool,
    /// Windows and buckets, with the totals.
    pub totals: bool,
    /// Notes of rare states.
    pub marks: bool,
    /// Notes of the replicas whose answers a read uses.
    pub reads: bool,
    /// Notes of the answers that replicas give and coordinators count.
    pub answers: bool,
    /// The merges of sets by clients.
    pub merges: bool,
    /// Every step of every node, with its input and outputs, and the rings that clients fetch. Nobody else gets them.
    pub steps: bool,
}
