//! The samples behind a statistic, in a form that can be pooled across runs.

use super::buckets::{RankedLatencies, SparseHistogram};
use super::formulas::MetricContext;
use super::freshness::Freshness;
use super::metrics::{Distribution, OpClass};
use super::run_metrics::MetricValue;
use super::tally::{DurationStats, Tally};

/// A distribution from one run, or pooled from several.
#[derive(Clone, Debug)]
pub enum Samples {
    /// A histogram, and the number of failed operations or unfinished durations, which rank after all its values.
    Histogram(SparseHistogram, u64),
    /// Read freshness by delay.
    Freshness(Box<Freshness>),
}

impl Samples {
    /// Returns the histogram with failures ranked last, unless `distribution` excludes them.
    pub fn latencies(&self, distribution: Distribution) -> Option<RankedLatencies<'_>> {
        let Samples::Histogram(ok, failed) = self else { return None };
        Some(RankedLatencies {
            ok,
            failed: if matches!(distribution, Distribution::LatencyOk(_)) { 0 } else { *failed },
        })
    }

    /// Returns the number of samples in `distribution`.
    pub fn count(&self, distribution: Distribution) -> u64 {
        match self {
            Samples::Histogram(..) => self.latencies(distribution).map_or(0, RankedLatencies::total_count),
            Samples::Freshness(freshness) => freshness.reads(),
        }
    }

    /// Returns a quantile in the metric's unit, regardless of sample count. It is infinite if it falls among failures
    /// or unfinished durations.
    pub fn quantile(&self, distribution: Distribution, q: f64) -> f64 {
        let value = match self {
            Samples::Histogram(..) => {
                self.latencies(distribution).and_then(|times| Some(distribution.to_metric_unit(times.quantile(q)?)))
            }
            Samples::Freshness(freshness) => freshness.visibility(q).map(|ns| ns / 1e6),
        };
        value.unwrap_or(f64::INFINITY)
    }

    /// Pools the samples of `(seed, samples)` runs.
    pub fn pooled(runs: &[(u64, &Samples)]) -> Samples {
        let mut histogram = SparseHistogram::default();
        let mut failures = 0;
        let mut freshness = None::<Box<Freshness>>;
        for (seed, run) in runs {
            match run {
                Samples::Histogram(ok, failed) => {
                    histogram.add(ok);
                    failures += failed;
                }
                Samples::Freshness(run_freshness) => freshness.get_or_insert_default().add_run(run_freshness, *seed),
            }
        }
        freshness.map_or(Samples::Histogram(histogram, failures), Samples::Freshness)
    }
}

/// A metric value and its weight for pooling runs.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct WeightedValue {
    /// In the metric's unit.
    pub value: MetricValue,
    /// The denominator of a fraction, rate or mean; otherwise 0.
    pub weight: f64,
}

impl From<MetricValue> for WeightedValue {
    fn from(value: MetricValue) -> WeightedValue {
        WeightedValue { value, weight: 0.0 }
    }
}

fn censored_samples<const B: u32>([completed, unfinished]: [&DurationStats<B>; 2]) -> Samples {
    Samples::Histogram(SparseHistogram::resample(completed), unfinished.count())
}

/// Builds samples in which reads that missed more writes than the checker remembers rank last.
fn staleness_samples(tally: &Tally, select: fn(&Tally) -> SparseHistogram) -> Samples {
    let truncated = tally.truncated_reads.as_deref().map(select).unwrap_or_default();
    Samples::Histogram(select(tally).subtract(&truncated), truncated.count)
}

impl MetricContext<'_> {
    /// Returns `None` if the run did not measure the distribution.
    pub(super) fn distribution_samples(&self, distribution: Distribution) -> Option<Samples> {
        let tally = self.tally;
        let judged = || self.run?.judged();
        let latency = |class: OpClass, from_sent| {
            let ok = SparseHistogram::of(&tally.latency(class.index(), Some(0), from_sent));
            Some(Samples::Histogram(ok, self.failed_count(class)))
        };
        let histogram = match distribution {
            Distribution::Latency(class) => return latency(class, false),
            Distribution::LatencyOk(op) => return latency(op.into(), false),
            Distribution::LatencySent(op) => return latency(op.into(), true),
            Distribution::Visibility => return Some(Samples::Freshness(Box::new(tally.freshness.clone()))),
            Distribution::StaleVersions => {
                return Some(staleness_samples(tally, |reads| SparseHistogram::resample(&reads.missed)));
            }
            Distribution::StaleAge => {
                return Some(staleness_samples(tally, |reads| SparseHistogram::of(&reads.stale_age)));
            }
            Distribution::Siblings => SparseHistogram::resample(&tally.siblings),
            Distribution::SiblingsBytes => SparseHistogram::of(&tally.sibling_bytes),
            Distribution::ClockEntries => SparseHistogram::resample(&tally.clock_entries),
            Distribution::AtomicityWidening => SparseHistogram::resample(judged()?.widening.as_ref()?),
            Distribution::CopiesAtAck => SparseHistogram::resample(self.copies_at_ack(judged()?)),
            Distribution::Vulnerability => return Some(censored_samples(self.vulnerability(judged()?))),
            Distribution::DetectionLatency if self.config.detects_by_sampled_load => return None,
            Distribution::DetectionLatency => {
                return Some(censored_samples(self.detection().detection_latency.as_pair()));
            }
            Distribution::DetectionMistake => {
                return Some(censored_samples(self.detection().false_suspicion_duration.as_pair()));
            }
            Distribution::QueueWait => {
                let mut waits = SparseHistogram::resample(&self.queue_waits_in_scope());
                if let count @ 1.. = self.stats().queue_tasks.saturating_sub(waits.count) {
                    waits.add(&SparseHistogram { cells: vec![(0, count)], count, min: 0, max: 0 });
                }
                waits
            }
        };
        Some(Samples::Histogram(histogram, 0))
    }

    /// Counts operations that failed or never ended.
    pub(super) fn failed_count(&self, class: OpClass) -> u64 {
        let [started, ok] = self.tally.started_and_ok(class.index());
        started - ok
    }

    /// Returns the wait times of storage tasks that had to queue.
    pub(super) fn queue_waits_in_scope(&self) -> DurationStats<9> {
        let mut merged = DurationStats::default();
        match &self.scope.nodes {
            None => self.queue_waits.iter().for_each(|waits| merged.add(waits)),
            Some(nodes) => nodes.iter().for_each(|node| merged.add(&self.queue_waits[node.index()])),
        }
        merged
    }
}
