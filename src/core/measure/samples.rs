//! The samples behind a statistic, in the form in which several runs are pooled.

use super::buckets::{RankedLatencies, SparseHistogram};
use super::formulas::MetricContext;
use super::freshness::Freshness;
use super::measured::MetricValue;
use super::metrics::{Distribution, OpClass};
use super::tally::{DurationStats, Tally};

/// A distribution in one run, or in several together.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Samples {
    /// A histogram, and the number of operations that failed or of times that had not ended, which rank after all its values.
    Histogram(SparseHistogram, u64),
    /// How reads become fresh.
    Freshness(Box<Freshness>),
}

impl Samples {
    /// The histogram as that of a distribution, which may leave the failures out.
    pub fn latencies(&self, of: Distribution) -> Option<RankedLatencies<'_>> {
        let Samples::Histogram(ok, failed) = self else { return None };
        Some(RankedLatencies { ok, failed: if matches!(of, Distribution::LatencyOk(_)) { 0 } else { *failed } })
    }

    /// The number of samples of a distribution.
    pub fn count(&self, of: Distribution) -> u64 {
        match self {
            Samples::Histogram(..) => self.latencies(of).map_or(0, RankedLatencies::total_count),
            Samples::Freshness(freshness) => freshness.reads(),
        }
    }

    /// A quantile in the unit of its metric, however few the samples. It is infinite where failures or unfinished times reach it.
    pub fn quantile(&self, of: Distribution, q: f64) -> f64 {
        let found = match self {
            Samples::Histogram(..) => self.latencies(of).and_then(|times| Some(of.to_metric_unit(times.quantile(q)?))),
            Samples::Freshness(freshness) => freshness.visibility(q).map(|ns| ns / 1e6),
        };
        found.unwrap_or(f64::INFINITY)
    }

    /// The samples of all these runs, each with its seed.
    pub fn pooled(runs: &[(u64, &Samples)]) -> Samples {
        let mut all = SparseHistogram::default();
        let mut failures = 0;
        let mut freshness = None::<Box<Freshness>>;
        for (seed, run) in runs {
            match run {
                Samples::Histogram(ok, failed) => {
                    all.add(ok);
                    failures += failed;
                }
                Samples::Freshness(of_run) => freshness.get_or_insert_default().add_run(of_run, *seed),
            }
        }
        freshness.map_or(Samples::Histogram(all, failures), Samples::Freshness)
    }
}

/// The value of a metric, and how much it counts when runs are pooled.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct WeightedValue {
    /// In the metric's unit.
    pub value: MetricValue,
    /// The denominator of a share, a rate or a mean; otherwise 0.
    pub weight: f64,
}

impl From<MetricValue> for WeightedValue {
    fn from(value: MetricValue) -> WeightedValue {
        WeightedValue { value, weight: 0.0 }
    }
}

fn of_times<const B: u32>([ended, unfinished]: [&DurationStats<B>; 2]) -> Samples {
    Samples::Histogram(SparseHistogram::resample(ended), unfinished.count())
}

/// Reads that have missed more writes than the judge remembers rank last.
fn of_reads(tally: &Tally, of: fn(&Tally) -> SparseHistogram) -> Samples {
    let cut = tally.truncated_reads.as_deref().map(of).unwrap_or_default();
    Samples::Histogram(of(tally).subtract(&cut), cut.count)
}

impl MetricContext<'_> {
    /// `None` if the run has not measured the distribution.
    pub fn distribution_samples(&self, distribution: Distribution) -> Option<Samples> {
        let tally = self.tally;
        let judged = || self.run?.judged();
        let latency = |class: OpClass, from_sent| {
            let ok = SparseHistogram::of(&tally.latency(class.index(), Some(0), from_sent));
            Some(Samples::Histogram(ok, self.failed_count(class)))
        };
        let buckets = match distribution {
            Distribution::Latency(class) => return latency(class, false),
            Distribution::LatencyOk(op) => return latency(op.into(), false),
            Distribution::LatencySent(op) => return latency(op.into(), true),
            Distribution::Visibility => return Some(Samples::Freshness(Box::new(tally.freshness.clone()))),
            Distribution::StaleVersions => {
                return Some(of_reads(tally, |reads| SparseHistogram::resample(&reads.missed)));
            }
            Distribution::StaleAge => return Some(of_reads(tally, |reads| SparseHistogram::of(&reads.stale_age))),
            Distribution::Siblings => SparseHistogram::resample(&tally.siblings),
            Distribution::SiblingsBytes => SparseHistogram::of(&tally.sibling_bytes),
            Distribution::ClockEntries => SparseHistogram::resample(&tally.clock_entries),
            Distribution::AtomicityWidening => SparseHistogram::resample(judged()?.widening.as_ref()?),
            Distribution::CopiesAtAck => SparseHistogram::resample(self.copies_at_ack(judged()?)),
            Distribution::Vulnerability => return Some(of_times(self.vulnerability(judged()?))),
            Distribution::DetectionLatency => return Some(of_times(self.detection().detection_latency.as_pair())),
            Distribution::DetectionMistake => {
                return Some(of_times(self.detection().false_suspicion_duration.as_pair()));
            }
            Distribution::QueueWait => {
                let mut all = SparseHistogram::resample(&self.queue_waits_in_scope());
                if let count @ 1.. = self.stats().queue_tasks.saturating_sub(all.count) {
                    all.add(&SparseHistogram { cells: vec![(0, count)], count, min: 0, max: 0 });
                }
                all
            }
        };
        Some(Samples::Histogram(buckets, 0))
    }

    /// The operations that failed or never ended.
    pub fn failed_count(&self, class: OpClass) -> u64 {
        let [started, ok] = self.tally.started_and_ok(class.index());
        started - ok
    }

    /// The waits of the storage tasks that could not begin immediately.
    pub fn queue_waits_in_scope(&self) -> DurationStats<9> {
        let mut all = DurationStats::default();
        match &self.scope.nodes {
            None => self.queue_waits.iter().for_each(|waits| all.add(waits)),
            Some(nodes) => nodes.iter().for_each(|node| all.add(&self.queue_waits[node.index()])),
        }
        all
    }
}
