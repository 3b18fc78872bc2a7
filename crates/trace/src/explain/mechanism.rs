//! The ways in which a violation can come about.

use dynamo_sim_core::measure::LossCause;

/// What all violations with the same kind of cause have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Mechanism {
    Loss(LossCause),
    NoOverlap,
    StandIn,
    OwnersChanged,
    DiscardedCopy,
    HiddenWrite,
    PartialWrite,
    LostOutsideOverlap,
    RepeatedWrite,
    EqualTimestamps,
    TimestampsOutOfOrder,
    ReusedVersionId,
    UnrepairedLoss,
    UnrepairedMiss,
    MissingInitialValue,
    StoredOutOfOrder,
    RestoredValue,
    ValueInHint,
    MissedReplacement,
    LateValue,
    Refusal(Refusal),
    Silence(Silence),
    FailedRequest,
    LossyMerge,
    RestoredItem,
    HoldersDown,
    /// The configuration lacks something that the property assumes.
    UnmetAssumption,
}

/// Why a node did not respond to a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Silence {
    Partition,
    Down,
    Paused,
    LostMessage,
    /// The coordinator took it to be down, and did not ask it.
    Suspected,
    Slow,
    /// A replica has received the request, which is in its queues or storage.
    Unserved,
    /// Another node was to pass the write on to it.
    NotReached,
}

/// Why a node refused a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Refusal {
    AdmissionQueueFull,
    AdmissionExpired,
    Stopping,
    ReplicaQueueFull,
    ReplicaExpired,
}

impl Refusal {
    /// Returns the end of a sentence about the node, after "because".
    pub(super) const fn reason(self) -> &'static str {
        match self {
            Refusal::AdmissionQueueFull => "its admission queue was full",
            Refusal::AdmissionExpired => "the request had waited too long for admission",
            Refusal::Stopping => "it was shutting down",
            Refusal::ReplicaQueueFull => "its queue of replica requests was full",
            Refusal::ReplicaExpired => "the request had passed its deadline",
        }
    }
}

impl Mechanism {
    pub const UNKNOWN: Mechanism = Mechanism::Loss(LossCause::Unexplained);

    /// Returns the mechanism of a lost write, unless another write has won. Only the versions show how it did.
    pub const fn of_loss(cause: LossCause) -> Option<Mechanism> {
        use LossCause::*;
        match cause {
            LastWriteWins | ClockCollision | Truncation | Tombstone => None,
            StandInCrash | HintExpired | DiskLoss | Unflushed | Cleanup | Banned | Stranded | NeverStored
            | Unexplained => Some(Mechanism::Loss(cause)),
        }
    }

    /// Says why reads miss writes by this mechanism.
    pub const fn stale_read_reason(self) -> &'static str {
        match self {
            Mechanism::NoOverlap => "the read and write quorums need not overlap",
            Mechanism::StandIn => "a stand-in counted towards a sloppy quorum, so the two quorums need not overlap",
            Mechanism::OwnersChanged => "the owners of the key changed between the write and the read",
            Mechanism::Loss(LossCause::Unflushed) => {
                "every replica common to both quorums went down before flushing the write"
            }
            Mechanism::Loss(LossCause::DiskLoss) => "every replica common to both quorums lost its disk",
            Mechanism::Loss(LossCause::HintExpired | LossCause::Cleanup) | Mechanism::DiscardedCopy => {
                "every replica common to both quorums discarded the write"
            }
            Mechanism::HiddenWrite => "the write is hidden by another write's timestamp or vector clock",
            Mechanism::PartialWrite => "an in-flight or failed write reached only some replicas",
            Mechanism::LostOutsideOverlap => "a replica that responded had stored the write but later lost it",
            _ => self.label(),
        }
    }

    /// Returns a noun phrase.
    pub const fn label(self) -> &'static str {
        match self {
            Mechanism::Loss(LossCause::LastWriteWins) => "concurrent updates under last-write-wins",
            Mechanism::Loss(LossCause::ClockCollision) => "a vector clock that hides a concurrent write",
            Mechanism::Loss(LossCause::Truncation) => "a truncated vector clock",
            Mechanism::Loss(LossCause::Tombstone) => "a tombstone that hides a write",
            Mechanism::Loss(LossCause::StandInCrash) => "a hint lost with a disk",
            Mechanism::Loss(LossCause::HintExpired) => "an expired hint",
            Mechanism::Loss(LossCause::DiskLoss) => "a lost disk",
            Mechanism::Loss(LossCause::Unflushed) => "a crash before the flush",
            Mechanism::Loss(LossCause::Cleanup) => "a cleanup",
            Mechanism::Loss(LossCause::Banned) => "a banned node",
            Mechanism::Loss(LossCause::Stranded) => "a write stranded on non-owners",
            Mechanism::Loss(LossCause::NeverStored) => "an acknowledgement without a copy",
            Mechanism::Loss(LossCause::Unexplained) => "an unknown cause",
            Mechanism::NoOverlap => "quorums that do not overlap",
            Mechanism::StandIn => "a stand-in in a quorum",
            Mechanism::OwnersChanged => "a change of owners",
            Mechanism::DiscardedCopy => "a discarded copy",
            Mechanism::HiddenWrite => "a write that hides another",
            Mechanism::PartialWrite => "a write that reached only some replicas",
            Mechanism::LostOutsideOverlap => "a lost copy outside the write's quorum",
            Mechanism::RepeatedWrite => "a write that takes effect twice",
            Mechanism::EqualTimestamps => "equal timestamps",
            Mechanism::TimestampsOutOfOrder => "timestamps out of order",
            Mechanism::ReusedVersionId => "a reused version ID",
            Mechanism::UnrepairedLoss => "a lost copy that nothing repairs",
            Mechanism::UnrepairedMiss => "a missed write that nothing repairs",
            Mechanism::MissingInitialValue => "a missing initial value",
            Mechanism::StoredOutOfOrder => "a write stored before its predecessor",
            Mechanism::RestoredValue => "a crash that restores an old value",
            Mechanism::ValueInHint => "an old value in a hint",
            Mechanism::MissedReplacement => "a replica that missed a write",
            Mechanism::LateValue => "an old value that arrives late",
            Mechanism::Refusal(Refusal::AdmissionQueueFull) => "a full admission queue",
            Mechanism::Refusal(Refusal::AdmissionExpired) => "a long wait for admission",
            Mechanism::Refusal(Refusal::Stopping) => "a node that is shutting down",
            Mechanism::Refusal(Refusal::ReplicaQueueFull) => "a full queue on a replica",
            Mechanism::Refusal(Refusal::ReplicaExpired) => "an expired deadline on a replica",
            Mechanism::Silence(Silence::Partition) => "a network partition",
            Mechanism::Silence(Silence::Down) => "a node that is down",
            Mechanism::Silence(Silence::Paused) => "a paused node",
            Mechanism::Silence(Silence::LostMessage) => "a lost message",
            Mechanism::Silence(Silence::Suspected) => "a replica that is taken to be down",
            Mechanism::Silence(Silence::Slow) => "a late response",
            Mechanism::Silence(Silence::Unserved) => "a replica's queues or storage",
            Mechanism::Silence(Silence::NotReached) => "a write that is not passed on",
            Mechanism::FailedRequest => "a failed request",
            Mechanism::LossyMerge => "a merge that drops items",
            Mechanism::RestoredItem => "a concurrent write that still has a removed item",
            Mechanism::HoldersDown => "a write that only stopped nodes have",
            Mechanism::UnmetAssumption => "an assumption that the configuration does not meet",
        }
    }
}
