//! What the error of a metric rests on, in a run that simulates only a sample of the operations.

use super::{AntiEntropyCount, Metric};

/// Where the error of a metric comes from.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SamplingError {
    /// Sampling leaves it as it is, or without a value.
    Unaffected,
    /// From the few operations that it counts.
    OfOperations,
    /// From the few events that it counts, and from keys that get fewer writes than real ones.
    OfKeys,
    /// It describes the stale reads, and has the error of their count.
    OfStaleReads,
    /// It has the error of another metric.
    Like(Metric),
    /// It has the error of its group.
    Shared(ErrorGroup),
}

/// A group of metrics that share one estimate of their sampling error.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum ErrorGroup {
    /// The number of operations of some group.
    Operations,
    /// The failed operations of some group.
    Failures,
    /// `stale.reads` and its share.
    StaleReads,
    /// `lost.writes` and its share.
    LostWrites,
    /// The counts of hints.
    Hints,
    /// The time that hints take, as in `recovered.after`.
    Recovery,
    /// `divergent_keys.max` and `.end`.
    DifferingKeys,
    /// The keys that anti-entropy sends, and the time until all copies are restored.
    Repair,
    /// The size and the time of a change of the members.
    Movement,
}

impl ErrorGroup {
    /// Its name within a sentence.
    #[doc(hidden)]
    pub fn label(self) -> &'static str {
        match self {
            ErrorGroup::Operations => "operation counts",
            ErrorGroup::Failures => "failures",
            ErrorGroup::StaleReads => "stale reads",
            ErrorGroup::LostWrites => "lost writes",
            ErrorGroup::Hints => "hints",
            ErrorGroup::Recovery => "recovery time",
            ErrorGroup::DifferingKeys => "differing keys",
            ErrorGroup::Repair => "repairs",
            ErrorGroup::Movement => "data movement",
        }
    }
}

impl AntiEntropyCount {
    pub(super) fn sampling_error(self) -> SamplingError {
        use AntiEntropyCount::*;
        match self {
            Keys => SamplingError::Shared(ErrorGroup::Repair),
            Rounds | Hashes | TreesRebuilt => SamplingError::Unaffected,
        }
    }
}
