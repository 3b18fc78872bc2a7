//! Why a harm came about in a run.
//!
//! The judge records the cause of each lost write, and a client that of each failure. Of other harms nobody does. Their
//! candidates are the assumptions of `check::assumptions` that the configuration breaks and that the run made use of.

use super::faults::TriedFaults;
use crate::check::Property;
use crate::check::assumptions::Threat;
use crate::measure::metrics::{FailureReason, LossCause};
use crate::protocol::marks::{Mark, Marks};
use crate::scenario::spec::Spec;
use crate::scenario::swarm::FaultKind;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    Loss(LossCause),
    Failure(FailureReason),
    Unfinished,
    HoldersDown,
    /// Clients merged siblings of a set from which others remove.
    Merges,
    /// Nodes lost unflushed writes, which only anti-entropy would bring back.
    UnflushedUnrepaired,
    Threat(Threat),
}

impl Cause {
    /// Whether it was recorded with each event, and not inferred from the run.
    pub const fn is_recorded(self) -> bool {
        !matches!(self, Cause::Merges | Cause::UnflushedUnrepaired | Cause::Threat(_))
    }

    pub const fn words(self) -> &'static str {
        match self {
            Cause::Loss(LossCause::LastWriteWins) => "last write wins kept another write, which had not seen them",
            Cause::Loss(LossCause::ClockCollision) => "the vector clock of a concurrent write covered theirs",
            Cause::Loss(LossCause::Truncation) => "a truncated or merged vector clock hid them",
            Cause::Loss(LossCause::StandInCrash) => "a stand-in lost its hints with its disk",
            Cause::Loss(LossCause::HintExpired) => "their hints were discarded",
            Cause::Loss(LossCause::DiskLoss) => "the disks that held them were lost",
            Cause::Loss(LossCause::Unflushed) => "the nodes that held them went down before they had flushed them",
            Cause::Loss(LossCause::Tombstone) => "the tombstone of a delete that had not seen them replaced them",
            Cause::Loss(LossCause::Cleanup) => "a cleanup deleted their last copy",
            Cause::Loss(LossCause::NeverStored) => "the level `any` acknowledged them without a copy",
            Cause::Loss(LossCause::Unexplained) => "none is known, which is a bug of the simulator",
            Cause::Failure(FailureReason::Timeout) => "timeouts",
            Cause::Failure(FailureReason::TooFewReplicas) => "too few replicas were available",
            Cause::Failure(FailureReason::NoCoordinator) => "the client reached no coordinator",
            Cause::Failure(FailureReason::Refused) => "the write was refused",
            Cause::Unfinished => "no answer came before the run ended",
            Cause::HoldersDown => "the nodes that hold them are down at the end",
            Cause::Merges => "clients merged siblings, of which one still had the removed item",
            Cause::Threat(Threat::CrashesLoseAcked) => "nodes went down and lost writes that they had not flushed",
            Cause::UnflushedUnrepaired => "nodes went down and lost unflushed writes, and anti-entropy (repair) is off",
            Cause::Threat(Threat::DisksLoseData) => "disks were lost",
            Cause::Threat(Threat::SloppyQuorums) => "the quorum is sloppy, so stand-ins answered in place of owners",
            Cause::Threat(Threat::NoAntiEntropy) => "replicas missed or lost writes, and anti-entropy (repair) is off",
            Cause::Threat(Threat::LevelsMiss) => {
                "reads and writes need not share a replica, as with ONE, or local levels in two regions"
            }
            Cause::Threat(threat) => threat.reason(),
        }
    }
}

/// What a run shows of the threats in its configuration.
pub(super) struct Circumstances<'a> {
    pub spec: &'a Spec,
    pub faults: &'a TriedFaults,
    pub marks: &'a Marks,
}

impl Circumstances<'_> {
    /// The threats to these properties that the run made use of, in the order of their tables. If it used none, the
    /// first that the configuration has.
    pub fn candidates(&self, properties: &[Property]) -> Vec<Cause> {
        let threats = self.spec.threats_to(properties);
        let used: Vec<Threat> = threats.iter().copied().filter(|threat| self.has_used(*threat)).collect();
        let threats = if used.is_empty() { threats.into_iter().take(1).collect() } else { used };
        threats.into_iter().map(Cause::Threat).collect()
    }

    pub fn has_reached(&self, marks: &[Mark]) -> bool {
        marks.iter().any(|mark| self.marks.count(*mark) > 0)
    }

    fn has_used(&self, threat: Threat) -> bool {
        match threat {
            Threat::CrashesLoseAcked => self.has_reached(&[Mark::UnflushedLost]),
            Threat::DisksLoseData => self.faults.has(FaultKind::LostDisk),
            Threat::MembersChange | Threat::StrandedCopies => self.faults.has(FaultKind::MembershipChange),
            Threat::SloppyQuorums | Threat::NoHints => {
                self.has_reached(&[Mark::AckedWithStandIn, Mark::ReadByStandIn, Mark::StandInCalled, Mark::HintStored])
            }
            Threat::TimestampsDecide => self.faults.has(FaultKind::Skew) || self.has_reached(&[Mark::StampBehind]),
            Threat::TombstonesExpire => self.has_reached(&[Mark::TombstoneReaped]),
            Threat::ClocksTruncated => self.has_reached(&[Mark::ClockTruncated]),
            Threat::HintsLimited => self.has_reached(&[Mark::HintExpired, Mark::HintDropped]),
            // The others are at work in every run, or leave no trace.
            _ => true,
        }
    }
}

/// How a cause goes with a harm over the runs of a setting.
#[derive(Clone, Copy, Debug)]
struct Score {
    cause: Cause,
    /// Events, if the cause is recorded; otherwise runs with the harm.
    with_harm: u64,
    /// Runs in which it was a candidate, and no harm came of it.
    without_harm: u64,
}

/// The causes of one harm, in the order in which they were met.
#[derive(Clone, Default, Debug)]
pub(super) struct Causes(Vec<Score>);

impl Causes {
    /// Counts of recorded causes.
    pub fn recorded(counts: impl IntoIterator<Item = (Cause, u64)>) -> Causes {
        Causes(counts.into_iter().map(|(cause, with_harm)| Score { cause, with_harm, without_harm: 0 }).collect())
    }

    /// The candidates of one run.
    pub fn inferred(candidates: Vec<Cause>, has_harm: bool) -> Causes {
        let score = |cause| Score { cause, with_harm: has_harm.into(), without_harm: (!has_harm).into() };
        Causes(candidates.into_iter().map(score).collect())
    }

    pub fn add(&mut self, other: &Causes) {
        for score in &other.0 {
            match self.0.iter_mut().find(|known| known.cause == score.cause) {
                Some(known) => {
                    known.with_harm += score.with_harm;
                    known.without_harm += score.without_harm;
                }
                None => self.0.push(*score),
            }
        }
    }

    /// The cause that goes with most of the harm, and with how much. Of two that do so equally, the one that is rarer
    /// without the harm explains more.
    pub fn commonest(&self) -> Option<(Cause, u64)> {
        let scores = self.0.iter().filter(|score| score.with_harm > 0);
        let best = scores.min_by_key(|score| (u64::MAX - score.with_harm, score.without_harm))?;
        Some((best.cause, best.with_harm))
    }
}
