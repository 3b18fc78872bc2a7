//! Defines the slices (windows, groups, regions, nodes) in which each metric is available, and which are stored by
//! default.

use super::{Breakdown, HintCount, Kind, MessageClass, Metric, MetricOp, OpClass, Stat, TimeScope};

impl Metric {
    /// Returns whether the metric is available per window, and thus as a time series.
    pub fn has_windows(&self) -> bool {
        matches!(self.period(), TimeScope::Windows | TimeScope::WindowsOnRequest)
    }

    /// Returns whether windows and buckets are measured only on request.
    pub fn has_windows_on_request(&self) -> bool {
        self.period() == TimeScope::WindowsOnRequest
    }

    /// Returns whether the metric is available per client group.
    pub fn has_groups(&self) -> bool {
        self.breakdown() == Breakdown::Client
    }

    /// Returns whether the metric is available per node set.
    pub fn has_nodes(&self) -> bool {
        self.breakdown() == Breakdown::Node
    }

    /// Explains why the metric is unavailable per `window`, `group`, `region` or `node`.
    pub fn why_not_per(&self, part: &str) -> &'static str {
        match (part, self.breakdown()) {
            _ if self.is_user_defined() => "its function chooses the operations; filter them there",
            (_, Breakdown::Step) => "it has one value per fault; select the fault with `of STEP`",
            ("window", _) if self.kind() == Kind::PerRun => "it summarises the whole run",
            ("window", _) if self.needs_judge() => "it depends on each key's entire history",
            ("window", _) => "it is a total computed at the end of the run",
            ("node", Breakdown::Client | Breakdown::AllClients) => "it describes client operations",
            (_, Breakdown::Client | Breakdown::AllClients) => "it is aggregated over all clients",
            ("node", Breakdown::AllNodes) => "it combines observations from all nodes",
            (_, Breakdown::Node | Breakdown::AllNodes) => "it describes nodes, not clients",
            (_, Breakdown::Run) => "it describes the cluster as a whole",
        }
    }

    /// Returns whether this is a load-balance metric.
    pub fn is_of_balance(&self) -> bool {
        use Metric::*;
        matches!(self, Efficiency(_) | MaxOverMean(_) | LoadCv(_) | LoadJain(_) | LoadShare(_) | LoadImbalanced(_))
            || matches!(self, RequestImbalance | RequestImbalanceByCapacity)
    }

    /// Returns whether this is an event count that sums across consecutive windows.
    pub fn is_additive(&self) -> bool {
        self.kind() == Kind::Count && self.has_windows()
    }

    /// Returns whether results store the metric per window: client-visible metrics, success latencies and counts.
    pub fn is_sliced(&self) -> bool {
        self.is_stored_by_part()
            || matches!(self, Metric::LatencyOk(MetricOp::Get | MetricOp::Put | MetricOp::Delete, _))
            || matches!(self, Metric::SiblingsWhenFound)
            || self.is_whole() && self.period() == TimeScope::Windows
    }

    /// Returns whether the metric appears in `windows.csv` and `differences.csv`.
    pub fn is_headline(&self) -> bool {
        matches!(
            self,
            Metric::Success(_)
                | Metric::Latency(
                    MetricOp::Get | MetricOp::Put | MetricOp::Update | MetricOp::Delete,
                    Stat::P50 | Stat::P99 | Stat::P999
                )
                | Metric::MultiGetSuccess
                | Metric::MultiGetLatency(Stat::P50 | Stat::P99 | Stat::P999)
                | Metric::StaleFraction
                | Metric::Hints(HintCount::Created | HintCount::Delivered)
                | Metric::Messages(MessageClass::All)
        )
    }

    /// Returns whether journals store the metric under `windows`: headline metrics, and the counts needed to pool
    /// ratios.
    pub fn is_in_window_rows(&self) -> bool {
        self.is_headline() || matches!(self, Metric::Count(_) | Metric::MultiGetCount)
    }

    /// Returns whether journals store the per-window value under `parts`.
    pub fn is_in_window_parts(&self) -> bool {
        self.is_sliced() && !self.is_in_window_rows()
    }

    /// Returns whether results store the metric per group and region.
    pub fn is_sliced_by_clients(&self) -> bool {
        self.has_groups() && self.is_sliced()
    }

    /// Returns whether this is a latency percentile that sweeps also pool across runs.
    pub fn is_pooled_percentile(&self) -> bool {
        let (Metric::Latency(_, stat) | Metric::LatencyOk(_, stat) | Metric::MultiGetLatency(stat)) = self else {
            return false;
        };
        matches!(stat, Stat::P50 | Stat::P99 | Stat::P999)
    }

    /// For a ratio or mean over operations that results already count, returns the denominator: the operation class,
    /// and whether only successes count.
    pub fn counted_among(&self) -> Option<(OpClass, bool)> {
        use Metric::*;
        Some(match *self {
            Success(op) | Tries(op) | Latency(op, Stat::Mean) | LatencySent(op, Stat::Mean) => (op.into(), false),
            LatencyOk(op, Stat::Mean) => (op.into(), true),
            SlowerThan(class, _) => (class, false),
            MultiGetSuccess | MultiGetLatency(Stat::Mean) => (OpClass::MultiGet, false),
            StaleFraction
            | StaleVersions(Stat::Mean)
            | WithinVersions(_)
            | WithinVersionsAt(..)
            | Siblings(Stat::Mean)
            | SiblingsShare(_)
            | SiblingsBytes(Stat::Mean)
            | ReadRepairWritesPerRead => (MetricOp::Get.into(), true),
            Messages(_) | Bytes(_) | BytesAcrossRacks | BytesAcrossRegions | RoutingExtraHops | RoutingMisrouted => {
                (MetricOp::Ops.into(), false)
            }
            _ => return None,
        })
    }

    /// Filters [`Metric::all`]. Not generic, so that it is optimised regardless of the calling crate.
    #[inline(never)]
    pub fn all_where(predicate: fn(&Metric) -> bool) -> Vec<Metric> {
        Metric::all().into_iter().filter(predicate).collect()
    }
}
