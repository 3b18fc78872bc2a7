//! The attributes that the metric table declares for each metric.

use super::{AntiEntropyCount, FilterDimension, HintCount, LevelName, LevelSide, LoadKind, Metric, MetricOp};

/// The statistical type of a metric.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// How often something happened, such as hints created.
    Count,
    /// A ratio of two sums, such as a success rate or a throughput.
    Share,
    /// A statistic of samples, such as a percentile of latency.
    Distribution,
    /// A statistic of a gauge, such as a queue length.
    Level(GaugeStat),
    /// One value for each run, such as the time to converge.
    PerRun,
}

/// The statistic that summarises a gauge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GaugeStat {
    /// The time-weighted mean.
    Mean,
    /// The maximum.
    Max,
    /// The minimum.
    Min,
    /// The final value.
    End,
}

/// The time ranges over which a metric is measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeScope {
    /// Each window, and each bucket of a series.
    Windows,
    /// The whole run, including `warmup` and `settle`, plus explicitly requested windows and series.
    WindowsOnRequest,
    /// The whole run. An expectation's window is ignored, with a notice.
    WholeRun,
    /// The whole run. An expectation with a window is inconclusive.
    OnlyWholeRun,
}

/// The dimension by which a metric can be broken down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Breakdown {
    /// Per client group.
    Client,
    /// A client metric, available only in aggregate.
    AllClients,
    /// Any set of nodes.
    Node,
    /// A node metric, available only in aggregate.
    AllNodes,
    /// Per fault.
    Step,
    Run,
}

/// The preferred direction of a metric, and whether changes affect clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Preference {
    HigherIsWorse,
    LowerIsWorse,
    /// Does not affect clients. Rankings treat the metric as a cost.
    Descriptive,
    /// Does not affect clients. Rankings prefer higher values.
    MoreIsBetter,
}

/// The condition for writing a metric to result files. Expectations can use the metric regardless.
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

/// An optional feature of a run.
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
    /// Data nodes have unequal capacities.
    Capacities,
    PeerTimeouts,
}

/// How a metric is scaled from a sampled run to the full cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::measure) enum Scaling {
    /// Not scaled: a fraction, a real-time duration, or a count of unsampled events.
    Same,
    /// A count of operations, which all have the same weight.
    Sampled,
    /// A count of keys or hints. Their weights differ, so the run has already summed the weights.
    Weighted,
    /// A count of data moved by membership changes.
    Moved,
    /// Cannot be scaled: depends on queueing, or mixes sampled and unsampled traffic.
    Unknown,
}

/// A scenario edit that is invisible to clients and members. Only metrics that list it under `moved by` may change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NeutralEdit {
    /// A fault that has no effect.
    VoidFault,
    /// Spare nodes that never join.
    Spares,
    /// A longer `settle`, after the cluster is idle.
    Settle,
    /// An `inspect` step.
    Inspection,
    /// A different bucket width.
    Buckets,
    /// A fault that begins and ends long after the cluster is idle, so only idle nodes observe it.
    LateFault,
}

impl Metric {
    /// Returns whether the metric is unavailable in sampled runs.
    pub fn needs_full_load(&self) -> bool {
        self.scaling() == Scaling::Unknown
    }

    /// Returns whether the metric [needs the full load](Metric::needs_full_load) if nodes detect outages by timeouts.
    pub fn measures_detection(&self) -> bool {
        matches!(self.row(), Metric::DetectionLatency(_) | Metric::DetectionNoticed | Metric::DetectionDisagreement)
    }

    /// Returns whether the metric counts operations, keys or hints, of which a sampled run simulates a subset.
    pub fn counts_sampled_events(&self) -> bool {
        matches!(self.scaling(), Scaling::Sampled | Scaling::Weighted)
    }

    /// For a metric of an optional mechanism, returns a counter that appears in results exactly when the mechanism is
    /// enabled.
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

    /// Returns the dimension by which the metric can be filtered.
    pub fn narrowing(&self) -> FilterDimension {
        match self.breakdown() {
            Breakdown::Client | Breakdown::AllClients => FilterDimension::Client,
            Breakdown::Node | Breakdown::AllNodes => FilterDimension::Node,
            Breakdown::Step => FilterDimension::Step,
            Breakdown::Run => FilterDimension::Run,
        }
    }
}

impl HintCount {
    pub(super) fn kind(self) -> Kind {
        use HintCount::*;
        match self {
            Created | Delivered | Expired | Dropped | Lost | Duplicated => Kind::Count,
            Pending => Kind::Level(GaugeStat::End),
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
        if self == LoadKind::Stored { Kind::Level(GaugeStat::End) } else { Kind::PerRun }
    }

    pub(super) fn period(self) -> TimeScope {
        match self {
            LoadKind::Load | LoadKind::LoadPerCapacity | LoadKind::Coordinator => TimeScope::Windows,
            LoadKind::Stored => TimeScope::WindowsOnRequest,
            LoadKind::Primary | LoadKind::Ring => TimeScope::WholeRun,
        }
    }
}
