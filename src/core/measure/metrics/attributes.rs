//! The columns of the table of metrics.

use super::{AntiEntropyCount, HintCount, LevelName, LevelSide, LoadKind, Metric, MetricOp, Narrowing};

/// What sort of number a metric is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// How often something happened, such as hints created.
    Count,
    /// One sum divided by another, such as a success rate or a throughput.
    Share,
    /// A statistic of samples, such as a percentile of latency.
    Distribution,
    /// A statistic of a quantity that has a value at each moment, such as the length of a queue.
    Level(LevelStat),
    /// One value for each run, such as the time to converge.
    PerRun,
}

/// What a metric says of a level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LevelStat {
    /// Its mean over time.
    Mean,
    /// Its highest value.
    Max,
    /// Its lowest value.
    Min,
    /// Its last value.
    End,
}

/// The times for which a metric has a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeScope {
    /// Each window, and each bucket of a series.
    Windows,
    /// The whole run, with `warmup` and `settle`, and the windows and series that a run is asked for.
    WindowsOnRequest,
    /// The whole run. An expectation's window is ignored, with a notice.
    WholeRun,
    /// The whole run. An expectation with a window is inconclusive.
    OnlyWholeRun,
}

/// The parts of a cluster for which a metric has a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Breakdown {
    /// Each group of clients.
    Client,
    /// It is about clients, but known only of all together.
    AllClients,
    /// Any set of nodes.
    Node,
    /// It is about nodes, but known only of all together.
    AllNodes,
    /// Each fault.
    Step,
    Run,
}

/// Which values are better, and whether clients feel the difference.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Preference {
    HigherIsWorse,
    LowerIsWorse,
    /// Clients do not feel it. A ranking takes it for a cost.
    Descriptive,
    /// Clients do not feel it, and a ranking prefers more.
    MoreIsBetter,
}

/// When result files have a metric. Expectations may use it in any case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::measure) enum OutputCondition {
    Always,
    With(Feature),
    /// If the run had operations of this kind.
    WithOperations(MetricOp),
    /// If it had such operations, and clients retry or hedge.
    WithResends(MetricOp),
    /// If a policy may choose this level.
    WithLevel(LevelSide, LevelName),
    /// Only for named nodes.
    ForNodes,
}

/// Something that a run may have or lack.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::measure) enum Feature {
    Hints,
    ReadRepair,
    AntiEntropy,
    Gossip,
    Moves,
    Hedges,
    RetryBudget,
    MultiGets,
    Sample,
    Overwrites,
    Timestamps,
    QueueLimit,
    Expiry,
    Admission,
    Racks,
    /// Nodes that hold data differ in capacity.
    Capacities,
    PeerTimeouts,
}

/// How the value of a sampled run becomes that of the real cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::measure) enum Scaling {
    /// A share, a duration on the real clock, or a count of something that is not thinned.
    Same,
    /// It counts operations, which all have the same weight.
    Sampled,
    /// It counts keys or hints. Their weights differ, so the run has added those up.
    Weighted,
    /// It counts what a change of the members moves.
    Moved,
    /// It depends on queues, or mixes thinned traffic with other.
    Unknown,
}

/// An edit of a scenario that no client or member notices. It moves only the metrics whose rows say so.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NeutralEdit {
    /// A fault that has no effect.
    VoidFault,
    /// Spare nodes that never join.
    Spares,
    /// A longer `settle`, after all is calm.
    Settle,
    Inspection,
    /// Another length of the buckets.
    Buckets,
    /// A fault that begins and ends long after all is calm. Only idle nodes notice it.
    LateFault,
}

impl Metric {
    /// Whether a sampled run has no value for it.
    pub fn needs_full_load(&self) -> bool {
        self.scaling() == Scaling::Unknown
    }

    /// Whether it counts operations, keys or hints, of which a sampled run sees only a part.
    pub fn counts_sampled_events(&self) -> bool {
        matches!(self.scaling(), Scaling::Sampled | Scaling::Weighted)
    }

    /// If it measures a mechanism that can be off: a count that results have exactly if the mechanism is on.
    pub fn sign_of_mechanism(&self) -> Option<Metric> {
        use Feature::*;
        let OutputCondition::With(feature) = self.presence() else { return None };
        Some(match feature {
            Hints => Metric::Hints(HintCount::Created),
            ReadRepair => Metric::ReadRepairWrites,
            AntiEntropy => Metric::AntiEntropy(AntiEntropyCount::Rounds),
            Gossip => Metric::GossipMessages,
            Hedges => Metric::HedgesSent,
            RetryBudget => Metric::RetriesDenied,
            QueueLimit => Metric::QueueRefused,
            Expiry => Metric::QueueExpired,
            PeerTimeouts => Metric::PeerTimeoutReads,
            Admission => Metric::AdmissionWaited,
            Moves | MultiGets | Sample | Overwrites | Timestamps | Racks | Capacities => return None,
        })
    }

    /// What it can be narrowed to.
    pub fn narrowing(&self) -> Narrowing {
        match self.breakdown() {
            Breakdown::Client | Breakdown::AllClients => Narrowing::Client,
            Breakdown::Node | Breakdown::AllNodes => Narrowing::Node,
            Breakdown::Step => Narrowing::Step,
            Breakdown::Run => Narrowing::Run,
        }
    }
}

impl HintCount {
    pub(super) fn kind(self) -> Kind {
        use HintCount::*;
        match self {
            Created | Delivered | Expired | Dropped | Lost | Duplicated => Kind::Count,
            Pending => Kind::Level(LevelStat::End),
        }
    }
}

impl AntiEntropyCount {
    pub(super) fn scaling(self) -> Scaling {
        match self {
            AntiEntropyCount::Rounds | AntiEntropyCount::TreesRebuilt => Scaling::Same,
            AntiEntropyCount::Keys => Scaling::Weighted,
            AntiEntropyCount::Hashes => Scaling::Unknown,
        }
    }
}

impl LoadKind {
    pub(super) fn kind(self) -> Kind {
        if self == LoadKind::Stored { Kind::Level(LevelStat::End) } else { Kind::PerRun }
    }

    pub(super) fn period(self) -> TimeScope {
        match self {
            LoadKind::Load | LoadKind::LoadPerCapacity | LoadKind::Coordinator => TimeScope::Windows,
            LoadKind::Stored => TimeScope::WindowsOnRequest,
            LoadKind::Primary | LoadKind::Ring => TimeScope::WholeRun,
        }
    }
}
