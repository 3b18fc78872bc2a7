//! The recorded causes of harms. The checker records the cause of each lost write, and clients record the cause of each
//! failed operation.
//!
//! For harms without a recorded cause, `experiments` searches for one.

use dynamo_sim_core::measure::{FailureReason, LossCause};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Cause {
    Loss(LossCause),
    Failure(FailureReason),
    LossyMerge,
    HoldersDown,
    SiblingUnion,
    Shadowed,
    Unrecorded,
}

impl Cause {
    /// Describes the cause. Returns `None` for a mere symptom such as a timeout, which explains nothing.
    pub(super) const fn description(self) -> Option<&'static str> {
        Some(match self {
            Cause::Loss(LossCause::LastWriteWins) => "last-write-wins kept another write with a higher timestamp",
            Cause::Loss(LossCause::ClockCollision) => {
                "a concurrent write's vector clock wrongly superseded these writes"
            }
            Cause::Loss(LossCause::Truncation) => "truncating or merging vector clocks made these writes look obsolete",
            Cause::Loss(LossCause::StandInCrash) => "a stand-in lost its disk, including the hints stored on it",
            Cause::Loss(LossCause::HintExpired) => "the hints for these writes were discarded",
            Cause::Loss(LossCause::DiskLoss) => "the disks that stored these writes were lost",
            Cause::Loss(LossCause::Unflushed) => "the nodes that held these writes went down before flushing them",
            Cause::Loss(LossCause::Tombstone) => "a delete's vector clock wrongly superseded these writes",
            Cause::Loss(LossCause::Cleanup) => "a cleanup of keys that a node no longer owns deleted the last copy",
            Cause::Loss(LossCause::Banned) => {
                "the only node that stores these writes was replaced and is banned from the cluster"
            }
            Cause::Loss(LossCause::Stranded) => {
                "these writes are stored only on non-owners, and no mechanism delivers them to an owner"
            }
            Cause::Loss(LossCause::NeverStored) => {
                "consistency level `any` acknowledged these writes before any copy was stored"
            }
            Cause::Loss(LossCause::Unexplained) => "the cause is unknown (internal error)",
            Cause::Failure(FailureReason::Timeout) | Cause::Unrecorded => return None,
            Cause::Failure(FailureReason::TooFewReplicas) => "too few replicas were available",
            Cause::Failure(FailureReason::NoCoordinator) => "no coordinator accepted the request",
            Cause::Failure(FailureReason::Refused) => "a write was refused to avoid siblings, or replicas had errors",
            Cause::SiblingUnion => {
                "merging siblings by union restores an item that one sibling removed, as in Dynamo's shopping cart"
            }
            Cause::LossyMerge => "the clients' merge discards items that are present in only some siblings",
            Cause::Shadowed => "an earlier write had a higher timestamp, so it won under last-write-wins",
            Cause::HoldersDown => "the nodes that store these writes are down at the end of the run",
        })
    }
}

/// The event counts of one harm, by cause.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(super) struct Causes(pub Vec<(Cause, u64)>);

impl Causes {
    pub(super) fn merge(&mut self, other: &Causes) {
        for &(cause, events) in &other.0 {
            match self.0.iter_mut().find(|(existing, _)| *existing == cause) {
                Some((_, existing)) => *existing += events,
                None => self.0.push((cause, events)),
            }
        }
    }

    /// Returns the cause with the most events; the first one on a tie.
    pub(super) fn most_common(&self) -> Option<(Cause, u64)> {
        self.0.iter().rev().copied().filter(|(_, events)| *events > 0).max_by_key(|(_, events)| *events)
    }
}
