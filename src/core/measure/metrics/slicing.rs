//! The parts of a run in which a metric is measured, and those for which results store it unasked.

use super::OpClass;
use super::{Breakdown, HintCount, Kind, MessageClass, Metric, MetricOp, Stat, TimeScope};

impl Metric {
    /// Whether it has a value in each window, and so can be a series.
    pub fn has_windows(&self) -> bool {
        matches!(self.period(), TimeScope::Windows | TimeScope::WindowsOnRequest)
    }

    /// Whether a run measures it in windows and buckets only if it is asked to.
    pub fn has_windows_on_request(&self) -> bool {
        self.period() == TimeScope::WindowsOnRequest
    }

    /// Whether it has a value for each group of clients.
    pub fn has_groups(&self) -> bool {
        self.breakdown() == Breakdown::Client
    }

    /// Whether it has a value for some of the nodes.
    pub fn has_nodes(&self) -> bool {
        self.breakdown() == Breakdown::Node
    }

    /// Why it has no value per `window`, `group`, `region` or `node`.
    pub fn why_not_per(&self, part: &str) -> &'static str {
        match (part, self.breakdown()) {
            (_, Breakdown::Step) => "it belongs to a fault, which `of STEP` names",
            ("window", _) if self.kind() == Kind::PerRun => "a run has one such value",
            ("window", _) if self.needs_judge() => "only the whole history of a key decides it",
            ("window", _) => "it is a total that is taken when the run ends",
            ("node", Breakdown::Client | Breakdown::AllClients) => "it describes the operations of clients",
            (_, Breakdown::Client | Breakdown::AllClients) => "it describes all clients together",
            ("node", Breakdown::AllNodes) => "it describes how the nodes see or serve each other",
            (_, Breakdown::Node | Breakdown::AllNodes) => "it describes nodes, and no clients",
            (_, Breakdown::Run) => "it describes the cluster as a whole",
        }
    }

    /// Whether it compares the loads of the nodes.
    pub fn is_of_balance(&self) -> bool {
        use Metric::*;
        matches!(self, Efficiency(_) | MaxOverMean(_) | LoadCv(_) | LoadJain(_) | LoadShare(_) | LoadImbalanced(_))
            || matches!(self, RequestImbalance | RequestImbalanceByCapacity)
    }

    /// Whether it counts events, so that its values in consecutive windows add up.
    pub fn is_additive(&self) -> bool {
        self.kind() == Kind::Count && self.has_windows()
    }

    /// Whether results have it for each window: what clients feel, the latencies of successes, and all counts.
    pub fn is_sliced(&self) -> bool {
        self.is_stored_by_part()
            || matches!(self, Metric::LatencyOk(MetricOp::Get | MetricOp::Put | MetricOp::Delete, _))
            || matches!(self, Metric::SiblingsWhenFound)
            || self.is_whole() && self.period() == TimeScope::Windows
    }

    /// Whether `windows.csv` and `differences.csv` have it.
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

    /// Whether a journal has it under `windows`: the headline, and the counts by which shares are pooled.
    pub fn is_in_window_rows(&self) -> bool {
        self.is_headline() || matches!(self, Metric::Count(_) | Metric::MultiGetCount)
    }

    /// Whether a journal has it under `parts` for a window.
    pub fn is_in_window_parts(&self) -> bool {
        self.is_sliced() && !self.is_in_window_rows()
    }

    /// Whether results have it for each group and region.
    pub fn is_sliced_by_clients(&self) -> bool {
        self.has_groups() && self.is_sliced()
    }

    /// Whether it is a percentile of latency that sweeps also give for all runs together.
    pub fn is_pooled_percentile(&self) -> bool {
        let (Metric::Latency(_, stat) | Metric::LatencyOk(_, stat) | Metric::MultiGetLatency(stat)) = self else {
            return false;
        };
        matches!(stat, Stat::P50 | Stat::P99 | Stat::P999)
    }

    /// If it is a share or a mean of operations that results count anyway: these, and whether only their successes.
    pub fn counted_among(&self) -> Option<(OpClass, bool)> {
        use Metric::*;
        Some(match *self {
            Success(op) | Tries(op) | Latency(op, Stat::Mean) | LatencySent(op, Stat::Mean) => (op.into(), false),
            LatencyOk(op, Stat::Mean) => (op.into(), true),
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

    /// The metrics of files that satisfy a condition. It is not generic, so it is optimised whichever crate calls it.
    #[inline(never)]
    pub fn all_where(wanted: fn(&Metric) -> bool) -> Vec<Metric> {
        Metric::all().into_iter().filter(wanted).collect()
    }
}
