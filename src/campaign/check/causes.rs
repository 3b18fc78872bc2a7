//! The recorded causes of harms. The checker records the cause of each lost write, and clients record the cause of each
//! failed operation.
//!
//! For harms without a recorded cause, `experiments` searches for one.

use crate::measure::metrics::{FailureReason, LossCause};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
    pub const fn description(self) -> Option<&'static str> {
        Some(match self {
            Cause::Loss(LossCause::LastWriteWins) => "last write wins kept another write, which had a higher timestamp",
            Cause::Loss(LossCause::ClockCollision) => "the vector clock of a concurrent write covered theirs",
            Cause::Loss(LossCause::Truncation) => "a truncated or merged vector clock hid them",
            Cause::Loss(LossCause::StandInCrash) => "a stand-in lost its hints with its disk",
            Cause::Loss(LossCause::HintExpired) => "their hints were discarded",
            Cause::Loss(LossCause::DiskLoss) => "the disks that held them were lost",
            Cause::Loss(LossCause::Unflushed) => "the nodes that held them went down before they had flushed them",
            Cause::Loss(LossCause::Tombstone) => "the tombstone of a delete that had not seen them replaced them",
            Cause::Loss(LossCause::Cleanup) => "a cleanup deleted their last copy",
            Cause::Loss(LossCause::Banned) => "the only node that holds them was replaced, and is banned",
            Cause::Loss(LossCause::Stranded) => "only non-owners hold them, and nothing delivers them to an owner",
            Cause::Loss(LossCause::NeverStored) => "the level `any` acknowledged them without a copy",
            Cause::Loss(LossCause::Unexplained) => "none is known, which is a bug of the simulator",
            Cause::Failure(FailureReason::Timeout) | Cause::Unrecorded => return None,
            Cause::Failure(FailureReason::TooFewReplicas) => "too few replicas were available",
            Cause::Failure(FailureReason::NoCoordinator) => "no coordinator took the request",
            Cause::Failure(FailureReason::Refused) => "the write was refused",
            Cause::SiblingUnion => "the union of siblings keeps an item that one of them removed, as in Dynamo's cart",
            Cause::LossyMerge => "the clients' merge discards what only some siblings have",
            Cause::Shadowed => "an earlier write had a higher timestamp, as when clocks differ",
            Cause::HoldersDown => "the nodes that hold them are down at the end",
        })
    }
}

/// The event counts of one harm, by cause.
#[derive(Clone, Default, Debug)]
pub(super) struct Causes(pub Vec<(Cause, u64)>);

impl Causes {
    pub fn merge(&mut self, other: &Causes) {
        for &(cause, events) in &other.0 {
            match self.0.iter_mut().find(|(existing, _)| *existing == cause) {
                Some((_, existing)) => *existing += events,
                None => self.0.push((cause, events)),
            }
        }
    }

    /// Returns the cause with the most events; the first one on a tie.
    pub fn most_common(&self) -> Option<(Cause, u64)> {
        self.0.iter().rev().copied().filter(|(_, events)| *events > 0).max_by_key(|(_, events)| *events)
    }
}

super::wire::wire!(Causes { 0 });
super::wire::wire!(Cause: Loss(cause) | Failure(reason) | LossyMerge | HoldersDown | SiblingUnion | Shadowed | Unrecorded);
