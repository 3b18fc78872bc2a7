//! What a metric means in a run in which one simulated key and operation stands for many.

use super::metrics::{AntiEntropyCount, Metric};

/// How the value of the simulated run becomes that of the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Scaling {
    /// A share, a duration on the real clock, or a count of something that is not thinned.
    Same,
    /// It counts keys or operations.
    Sampled,
    /// It counts what a change of the members moves.
    Moved,
    /// It depends on queues, or mixes thinned traffic with other.
    Unknown,
}

impl Metric {
    /// Whether a sampled run has no value for it.
    pub fn needs_full_load(&self) -> bool {
        self.scaling() == Scaling::Unknown
    }

    pub(super) fn scaling(&self) -> Scaling {
        use Metric::*;
        match self {
            Count(_) | Rate(_) | Failures(..) | Goodput(_) | Throughput(_) | Unfinished(_) | StaleReads => {
                Scaling::Sampled
            }
            LostWrites | Lost(_) | LostByCleanup | LostNeverStored | LostInitialValues | UnreachableWrites => {
                Scaling::Sampled
            }
            OverwrittenWrites | PhantomWrites | ResurrectedItems | SessionViolations(_) | SiblingsFalse => {
                Scaling::Sampled
            }
            SiblingsFalseDominance | ClockTruncated | LinearizableViolations | LinearizableUndecided => {
                Scaling::Sampled
            }
            RegularViolations | DivergentKeysMax | DivergentKeysMean | DivergentKeysEnd => Scaling::Sampled,
            Hints(_) | HintsHeldMax | HintsBytesMax | HintsReplaced | HintsPastWindow => Scaling::Sampled,
            ReadRepairWrites | AntiEntropy(AntiEntropyCount::Keys) | FaultsFailures => Scaling::Sampled,
            MovementKeys | MovementScanned | MovementDuplicates | MovementBytes => Scaling::Moved,
            Latency(..) | LatencySent(..) | LatencyOk(..) | Vulnerability(_) | AtomicityWidening(_) => Scaling::Unknown,
            QueueWait(_) | QueueLengthMax | QueueRefused | QueueExpired | BackgroundRate => Scaling::Unknown,
            BackgroundSlices | StorageUtilization | CpuUtilization | NetworkUtilization => Scaling::Unknown,
            ReadsHedged | HedgesSent | HedgesWon | RetriesDenied | SuccessWorst(_) => Scaling::Unknown,
            Messages(_) | Bytes(_) | BytesAcrossRacks | BytesAcrossRegions => Scaling::Unknown,
            AntiEntropy(AntiEntropyCount::Hashes) | AntiEntropyBytes | AntiEntropyFullScan => Scaling::Unknown,
            AntiEntropyAmplification => Scaling::Unknown,
            MultiGetCount | MultiGetUnfinished => Scaling::Sampled,
            MultiGetLatency(_) => Scaling::Unknown,
            _ => Scaling::Same,
        }
    }
}
