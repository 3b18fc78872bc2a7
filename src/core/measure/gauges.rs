//! The levels of the cluster in windows and buckets: queues, hints, stored keys, views, suspicions and divergent keys.
//!
//! A run records them only on request.

use super::detection::DetectionTotals;
use super::formulas::MetricContext;
use super::intervals::IntervalAccumulators;
use super::judged::Judged;
use super::load::NodeLoads;
use super::metrics::{Distribution, Metric};
use super::tally::{CensoredDurations, DurationStats, Small};
use crate::cluster::observation::{GaugeSnapshot, ViewGauges};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::protocol::stats::{Peaks, Stats};

/// What the recorder knows of a window or a bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct ClusterGauges {
    /// By node.
    peaks: Vec<Peaks>,
    /// The keys of each member at the end.
    pub stored_keys: NodeLoads,
    pub views: Option<ViewGauges>,
    pub detection: DetectionTotals,
}

impl ClusterGauges {
    /// The highest level at any of these nodes, or at any node.
    pub fn peak(&self, nodes: Option<&[NodeId]>, level: fn(&Peaks) -> u64) -> u64 {
        let chosen =
            self.peaks.iter().zip(0..).filter(|(_, node)| nodes.is_none_or(|all| all.contains(&NodeId(*node))));
        chosen.map(|(peaks, _)| level(peaks)).max().unwrap_or(0)
    }
}

#[derive(Clone, Debug)]
pub(super) struct GaugeRecorder {
    pub intervals: IntervalAccumulators<ClusterGauges>,
    /// Whether a wanted metric needs the levels of each node, which take most of the memory.
    keeps_nodes: bool,
}

impl GaugeRecorder {
    pub fn new(windows: usize, wanted: &[Metric]) -> GaugeRecorder {
        GaugeRecorder {
            intervals: IntervalAccumulators::new(windows),
            keeps_nodes: wanted.iter().any(Metric::has_nodes),
        }
    }

    /// Adds the time since the last boundary to all that was open in it.
    pub fn record(&mut self, now: SimTime, levels: &GaugeSnapshot, detection: &DetectionTotals) {
        let has_lasted = now > self.intervals.last_boundary();
        for totals in self.intervals.active_at_mut(now) {
            totals.detection.merge(detection);
            if has_lasted || totals.views.is_none() {
                let agreement_min =
                    totals.views.map_or(1.0, |known| known.agreement_min).min(levels.views.agreement_min);
                totals.views = Some(ViewGauges { agreement_min, ..levels.views });
            }
            if has_lasted && self.keeps_nodes {
                totals.peaks.resize(levels.peaks.len(), Peaks::default());
                for (known, new) in totals.peaks.iter_mut().zip(&levels.peaks) {
                    *known = known.max(new);
                }
                let stored = Vec::from_iter(levels.stored_keys.iter().map(|&(node, keys)| (node, keys as f64)));
                totals.stored_keys = (stored.clone(), stored.iter().map(|(_, keys)| keys).sum());
            }
        }
    }

    /// Adds the times that the end of the run has cut off to all that was open until then.
    pub fn record_unfinished(&mut self, end: SimTime, detection: &DetectionTotals) {
        for totals in self.intervals.active_at_mut(SimTime(end.0.saturating_sub(1))) {
            totals.detection.merge(detection);
        }
    }
}

/// What the judge knows of a window or a bucket. A write counts where it is acknowledged.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicaGauges {
    pub divergent_max: u64,
    pub divergent_end: u64,
    /// Divergent keys times nanoseconds.
    pub divergent_key_ns: u128,
    pub copies_at_ack: Small,
    pub vulnerability: CensoredDurations<9>,
}

#[derive(Clone, Debug)]
pub(crate) struct ReplicaGaugeRecorder {
    pub intervals: IntervalAccumulators<ReplicaGauges>,
    /// Whether a wanted metric needs the histograms.
    keeps_writes: bool,
    counted_to: SimTime,
}

impl ReplicaGaugeRecorder {
    pub fn new(windows: usize, wanted: &[Metric]) -> ReplicaGaugeRecorder {
        let is_of_writes = |metric: &Metric| {
            matches!(metric.distribution(), Some(Distribution::CopiesAtAck | Distribution::Vulnerability))
        };
        ReplicaGaugeRecorder {
            intervals: IntervalAccumulators::new(windows),
            keeps_writes: wanted.iter().any(is_of_writes),
            counted_to: SimTime::ZERO,
        }
    }

    /// So many keys have differed since the last call. A number that lasted no time does not count.
    #[inline(never)]
    pub fn record_divergence(&mut self, now: SimTime, keys: u64) {
        let lasted = now.since(std::mem::replace(&mut self.counted_to, now)).0;
        if lasted > 0 {
            for totals in self.intervals.active_at_mut(now) {
                totals.divergent_key_ns += u128::from(keys) * u128::from(lasted);
                totals.divergent_max = totals.divergent_max.max(keys);
                totals.divergent_end = keys;
            }
        }
    }

    #[inline(never)]
    pub fn record_write(&mut self, acked_at: SimTime, count: &dyn Fn(&mut ReplicaGauges)) {
        if self.keeps_writes {
            self.intervals.active_at_mut(acked_at).for_each(count);
        }
    }
}

/// Each of these is of the window or the bucket if the run has recorded that, and else of the whole run.
impl<'a> MetricContext<'a> {
    pub(super) fn cluster_gauges(&self) -> Option<&'a ClusterGauges> {
        self.run?.recorder.gauges.as_ref()?.intervals.get(self.scope.window, self.bucket)
    }

    pub fn replica_gauges(&self) -> Option<&'a ReplicaGauges> {
        self.run?.judged()?.gauges.as_ref()?.intervals.get(self.scope.window, self.bucket)
    }

    pub fn peak(&self, level: fn(&Peaks) -> u64, of_run: fn(&Stats) -> u64) -> u64 {
        let whole_run = || self.final_stats().map(of_run).max().unwrap_or(0);
        self.cluster_gauges().map_or_else(whole_run, |levels| levels.peak(self.scope.nodes.as_deref(), level))
    }

    /// The totals of each node in scope when the run ended, which is after the window `all`.
    pub fn final_stats(&self) -> impl Iterator<Item = &'a Stats> {
        let is_asked = |node: u32| self.scope.nodes.as_ref().is_none_or(|nodes| nodes.contains(&NodeId(node)));
        self.run().end().nodes.iter().zip(0..).filter(move |(_, node)| is_asked(*node)).map(|(stats, _)| stats)
    }

    pub fn views(&self) -> ViewGauges {
        let end = self.run().end();
        self.cluster_gauges().and_then(|levels| levels.views).unwrap_or(ViewGauges {
            agreement: end.agreement_end,
            agreement_min: end.agreement_min.min(end.agreement_end),
            distinct_views: end.split_rings,
            informed_fraction: end.informed_end,
        })
    }

    pub fn detection(&self) -> &'a DetectionTotals {
        self.cluster_gauges().map_or(&self.run().recorder.detection.totals, |levels| &levels.detection)
    }

    pub fn copies_at_ack(&self, judged: &'a Judged) -> &'a Small {
        self.replica_gauges().map_or(&judged.copies_at_ack, |levels| &levels.copies_at_ack)
    }

    /// The times that have ended, and those that have not.
    pub fn vulnerability(&self, judged: &'a Judged) -> [&'a DurationStats<9>; 2] {
        let ended = judged.completed_vulnerability.as_ref().unwrap_or(&judged.vulnerability);
        self.replica_gauges().map_or([ended, &judged.unfinished_vulnerability], |levels| levels.vulnerability.as_pair())
    }
}
