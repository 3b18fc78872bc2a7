//! Sources of metric error in sampled runs, which simulate only a subset of the operations.

use super::{AntiEntropyCount, Metric};

/// The source of a metric's sampling error.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SamplingError {
    /// The metric is either unchanged by sampling or unavailable.
    Unaffected,
    /// The small number of operations counted.
    OfOperations,
    /// The small number of events counted, and simulated keys receiving fewer writes than real keys.
    OfKeys,
    /// The metric describes stale reads, so it inherits the error of their count.
    OfStaleReads,
    /// Inherits the error of another metric.
    Like(Metric),
    /// Shares the error estimate of a group.
    Shared(ErrorGroup),
}

/// A group of metrics that share one estimate of their sampling error.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum ErrorGroup {
    /// The operation count of a client group.
    Operations,
    /// The failed operations of a client group.
    Failures,
    /// `stale.reads` and `stale.fraction`.
    StaleReads,
    /// `lost.writes` and `lost.fraction`.
    LostWrites,
    /// Hint counters.
    Hints,
    /// Hint delivery time, as in `recovered.after`.
    Recovery,
    /// `divergent_keys.max` and `.end`.
    DifferingKeys,
    /// The keys that anti-entropy sends, and the time until all copies are restored.
    Repair,
    /// The data volume and duration of a membership change.
    Movement,
}

impl ErrorGroup {
    /// Returns a label for use within a sentence.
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
