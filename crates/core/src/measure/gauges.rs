//! Cluster gauges per window and bucket: queues, hints, stored keys, views, suspicions and divergent keys.
//!
//! They are recorded only on request.

use super::checker_metrics::CheckerMetrics;
use super::detection::DetectionTotals;
use super::formulas::MetricContext;
use super::intervals::IntervalAccumulators;
use super::load::NodeLoads;
use super::metrics::{Distribution, Metric};
use super::tally::{CensoredDurations, CountStats, DurationStats};
use crate::cluster::observation::{GaugeSnapshot, ViewGauges};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::protocol::stats::{Peaks, Stats};

/// The gauges that the recorder collects for one window or bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct ClusterGauges {
    /// Indexed by node.
    peaks: Vec<Peaks>,
    /// Each member's key count at the end of the interval.
    pub stored_keys: NodeLoads,
    pub views: Option<ViewGauges>,
    pub detection: DetectionTotals,
}

impl ClusterGauges {
    /// Returns the highest gauge value among `nodes`, or among all nodes if `None`.
    pub(super) fn peak(&self, nodes: Option<&[NodeId]>, gauge: fn(&Peaks) -> u64) -> u64 {
        let in_scope =
            self.peaks.iter().zip(0..).filter(|(_, node)| nodes.is_none_or(|nodes| nodes.contains(&NodeId(*node))));
        in_scope.map(|(peaks, _)| gauge(peaks)).max().unwrap_or(0)
    }
}

#[derive(Clone, Debug)]
pub(super) struct GaugeRecorder {
    pub intervals: IntervalAccumulators<ClusterGauges>,
    /// Whether a requested metric needs per-node gauges, which take most of the memory.
    keeps_nodes: bool,
}

impl GaugeRecorder {
    pub(super) fn new(windows: usize, wanted: &[Metric]) -> GaugeRecorder {
        GaugeRecorder {
            intervals: IntervalAccumulators::new(windows),
            keeps_nodes: wanted.iter().any(Metric::has_nodes),
        }
    }

    /// Records the period since the last boundary in every open window and bucket.
    pub(super) fn record(&mut self, now: SimTime, snapshot: &GaugeSnapshot, detection: &DetectionTotals) {
        let has_elapsed = now > self.intervals.last_boundary();
        for totals in self.intervals.active_at_mut(now) {
            totals.detection.merge(detection);
            if has_elapsed || totals.views.is_none() {
                let agreement_min =
                    totals.views.map_or(1.0, |current| current.agreement_min).min(snapshot.views.agreement_min);
                totals.views = Some(ViewGauges { agreement_min, ..snapshot.views });
            }
            if has_elapsed && self.keeps_nodes {
                totals.peaks.resize(snapshot.peaks.len(), Peaks::default());
                for (current, new) in totals.peaks.iter_mut().zip(&snapshot.peaks) {
                    *current = current.max(new);
                }
                let stored: Vec<_> = snapshot.stored_keys.iter().map(|&(node, keys)| (node, keys as f64)).collect();
                totals.stored_keys = (stored.clone(), stored.iter().map(|(_, keys)| keys).sum());
            }
        }
    }

    /// Adds durations censored by the end of the run to the intervals open until then.
    pub(super) fn record_unfinished(&mut self, end: SimTime, detection: &DetectionTotals) {
        for totals in self.intervals.active_at_mut(SimTime(end.0.saturating_sub(1))) {
            totals.detection.merge(detection);
        }
    }
}

/// The gauges that the checker collects for one window or bucket. Writes count where they are acknowledged.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicaGauges {
    pub divergent_max: u64,
    pub divergent_end: u64,
    /// The integral of divergent keys over nanoseconds.
    pub divergent_key_ns: u128,
    pub copies_at_ack: CountStats,
    pub vulnerability: CensoredDurations<9>,
}

#[derive(Clone, Debug)]
pub(crate) struct ReplicaGaugeRecorder {
    pub intervals: IntervalAccumulators<ReplicaGauges>,
    /// Whether a requested metric needs the histograms.
    keeps_writes: bool,
    counted_to: SimTime,
}

impl ReplicaGaugeRecorder {
    pub(crate) fn new(windows: usize, wanted: &[Metric]) -> ReplicaGaugeRecorder {
        let needs_writes = |metric: &Metric| {
            matches!(metric.distribution(), Some(Distribution::CopiesAtAck | Distribution::Vulnerability))
        };
        ReplicaGaugeRecorder {
            intervals: IntervalAccumulators::new(windows),
            keeps_writes: wanted.iter().any(needs_writes),
            counted_to: SimTime::ZERO,
        }
    }

    /// Records that `keys` keys have been divergent since the last call. Ignores zero-length periods.
    #[inline(never)]
    pub(crate) fn record_divergence(&mut self, now: SimTime, keys: u64) {
        let elapsed = now.since(std::mem::replace(&mut self.counted_to, now)).0;
        if elapsed > 0 {
            for totals in self.intervals.active_at_mut(now) {
                totals.divergent_key_ns += u128::from(keys) * u128::from(elapsed);
                totals.divergent_max = totals.divergent_max.max(keys);
                totals.divergent_end = keys;
            }
        }
    }

    #[inline(never)]
    pub(crate) fn record_write(&mut self, acked_at: SimTime, update: &dyn Fn(&mut ReplicaGauges)) {
        if self.keeps_writes {
            self.intervals.active_at_mut(acked_at).for_each(update);
        }
    }
}

/// These accessors use the window's or bucket's gauges if recorded, and otherwise whole-run values.
impl<'a> MetricContext<'a> {
    pub(super) fn cluster_gauges(&self) -> Option<&'a ClusterGauges> {
        self.run?.recorder.gauges.as_ref()?.intervals.get(self.scope.window, self.bucket)
    }

    pub(super) fn replica_gauges(&self) -> Option<&'a ReplicaGauges> {
        self.run?.judged()?.gauges.as_ref()?.intervals.get(self.scope.window, self.bucket)
    }

    pub(super) fn peak(&self, gauge: fn(&Peaks) -> u64, run_peak: fn(&Stats) -> u64) -> u64 {
        let whole_run = || self.final_stats().map(run_peak).max().unwrap_or(0);
        self.cluster_gauges().map_or_else(whole_run, |gauges| gauges.peak(self.scope.nodes.as_deref(), gauge))
    }

    /// Returns each in-scope node's totals at the end of the run, after the `all` window.
    pub(super) fn final_stats(&self) -> impl Iterator<Item = &'a Stats> {
        let in_scope = |node: u32| self.scope.nodes.as_ref().is_none_or(|nodes| nodes.contains(&NodeId(node)));
        self.run().end().nodes.iter().zip(0..).filter(move |(_, node)| in_scope(*node)).map(|(stats, _)| stats)
    }

    pub(super) fn views(&self) -> ViewGauges {
        let end = self.run().end();
        self.cluster_gauges().and_then(|gauges| gauges.views).unwrap_or(ViewGauges {
            agreement: end.agreement_end,
            agreement_min: end.agreement_min.min(end.agreement_end),
            distinct_views: end.split_rings,
            informed_fraction: end.informed_end,
        })
    }

    pub(super) fn detection(&self) -> &'a DetectionTotals {
        self.cluster_gauges().map_or(&self.run().recorder.detection.totals, |gauges| &gauges.detection)
    }

    pub(super) fn copies_at_ack(&self, judged: &'a CheckerMetrics) -> &'a CountStats {
        self.replica_gauges().map_or(&judged.copies_at_ack, |gauges| &gauges.copies_at_ack)
    }

    /// Returns the `[completed, unfinished]` vulnerability durations.
    pub(super) fn vulnerability(&self, judged: &'a CheckerMetrics) -> [&'a DurationStats<9>; 2] {
        let completed = judged.completed_vulnerability.as_ref().unwrap_or(&judged.vulnerability);
        self.replica_gauges()
            .map_or([completed, &judged.unfinished_vulnerability], |gauges| gauges.vulnerability.as_pair())
    }
}
