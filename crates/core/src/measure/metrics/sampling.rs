//! Sources of metric error in sampled runs, which simulate only a subset of the operations.

use super::{AntiEntropyCount, Metric};

/// The source of a metric's sampling error.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    Shared(SamplingErrorGroup),
}

/// A group of metrics that share one estimate of their sampling error.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SamplingErrorGroup {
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

impl SamplingErrorGroup {
    /// Returns a label for use within a sentence.
    pub fn label(self) -> &'static str {
        match self {
            SamplingErrorGroup::Operations => "operation counts",
            SamplingErrorGroup::Failures => "failures",
            SamplingErrorGroup::StaleReads => "stale reads",
            SamplingErrorGroup::LostWrites => "lost writes",
            SamplingErrorGroup::Hints => "hints",
            SamplingErrorGroup::Recovery => "recovery time",
            SamplingErrorGroup::DifferingKeys => "differing keys",
            SamplingErrorGroup::Repair => "repairs",
            SamplingErrorGroup::Movement => "data movement",
        }
    }
}

impl AntiEntropyCount {
    pub(super) fn sampling_error(self) -> SamplingError {
        use AntiEntropyCount::*;
        match self {
            Keys => SamplingError::Shared(SamplingErrorGroup::Repair),
            Rounds | Hashes | TreesRebuilt => SamplingError::Unaffected,
        }
    }
}
