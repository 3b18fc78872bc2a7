//! Estimates latency percentiles and their confidence intervals, pooled over all runs of a setting.

use std::io;

use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat};

use crate::aggregate::{Aggregate, Distributions};
use crate::statistics::cell::Cell;
use crate::statistics::estimate::{EventCount, TAIL_95};
use crate::statistics::latencies::Percentile;
use crate::statistics::quantile::{ApproximateEnd, PooledQuantile};

/// A latency percentile over all runs of a setting, in milliseconds. Failed operations count as infinitely slow, so the
/// value or an end of an interval is infinite if too many failed (over 1 % for P99).
#[derive(Clone, PartialEq, Debug)]
pub struct PooledLatency {
    /// The percentile and the operations that it covers.
    pub percentile: Percentile,
    /// The estimate.
    pub value: f64,
    /// The number of failed or unfinished operations, out of all operations of all runs.
    pub failed: EventCount,
    /// The 95 % confidence interval; `None` for a single run.
    pub interval: Option<(f64, f64)>,
    /// The wider interval at the confidence level that verdicts use.
    pub joint_interval: Option<(f64, f64)>,
    /// The upper end that files report if `interval` has none and the setting's queues are stable.
    pub approximate_high: Option<ApproximateEnd>,
    /// The estimate as tables show it.
    pub cell: Cell,
}

impl PooledLatency {
    /// Returns the estimate without an interval, from the merged distributions of all runs.
    pub fn point_estimate(percentile: &Percentile, merged: &Distributions) -> Option<Cell> {
        Some(
            PooledQuantile::new(&percentile.metric, merged.ranked_latencies(percentile)?)?
                .to_latency_cell(&percentile.metric, TAIL_95),
        )
    }

    /// Returns whether there are enough operations for this percentile, by the rule used for a single run.
    pub fn has_enough_samples(&self) -> bool {
        self.failed.operations >= self.percentile.metric.samples_needed()
    }
}

/// Estimates percentiles from the merged histograms of several runs, and their intervals from the individual runs.
pub struct Estimator<'a> {
    quantiles: Vec<(Percentile, PooledQuantile<'a>)>,
}

impl<'a> Estimator<'a> {
    /// Creates an estimator for the percentiles that have operations in the `merged` histograms.
    pub fn new(percentiles: Vec<Percentile>, merged: &'a Distributions) -> Estimator<'a> {
        let prepare = |percentile: Percentile| {
            PooledQuantile::new(&percentile.metric, merged.ranked_latencies(&percentile)?)
                .map(|pooled| (percentile, pooled))
        };
        Estimator { quantiles: percentiles.into_iter().filter_map(prepare).collect() }
    }

    /// Adds one run.
    pub fn add(&mut self, run: &Distributions) {
        for (percentile, pooled) in &mut self.quantiles {
            if let Some(times) = run.ranked_latencies(percentile) {
                pooled.add_run(times);
            }
        }
    }

    /// Computes the estimates and intervals. `tail` is the one-sided error probability of a verdict.
    pub fn finish(self, tail: f64) -> Vec<PooledLatency> {
        let latency = |(percentile, pooled): (Percentile, PooledQuantile<'_>)| {
            let cell = pooled.to_cell(TAIL_95);
            let failed = EventCount { count: pooled.latencies.failed, operations: pooled.latencies.total_count() };
            PooledLatency {
                value: cell.value.unwrap_or(f64::INFINITY),
                failed,
                interval: cell.interval,
                approximate_high: pooled.approximate_high(),
                joint_interval: pooled.interval(tail),
                cell: pooled.to_latency_cell_with(&percentile.metric, || cell),
                percentile,
            }
        };
        self.quantiles.into_iter().map(latency).collect()
    }
}

/// Estimates a setting's latency percentiles: those in `bounded`, which some bound limits, and `COMPARED_PERCENTILES`
/// for each window whose latencies are stored.
pub(super) fn estimate_for_setting(
    aggregate: &Aggregate,
    setting: u32,
    bounded: &[Percentile],
    tail: f64,
) -> io::Result<Vec<PooledLatency>> {
    let Some(merged) = aggregate.distributions(setting) else { return Ok(Vec::new()) };
    let mut percentiles = bounded.to_vec();
    for population in merged.populations().filter(|population| {
        COMPARED_OPS.contains(&population.class()) && population.client.is_none() && !population.from_sent
    }) {
        let class = population.class();
        let success_metrics =
            COMPARED_PERCENTILES.into_iter().filter_map(|stat| Some(Metric::LatencyOk(class.single_op()?, stat)));
        let metrics = COMPARED_PERCENTILES.into_iter().map(|stat| class.latency_metric(stat)).chain(success_metrics);
        let to_percentile = |metric| Percentile::from_query(&Query { metric, narrow: population.narrow() });
        percentiles.extend(metrics.filter_map(to_percentile).filter(|percentile| !bounded.contains(percentile)));
    }
    let mut estimator = Estimator::new(percentiles, merged);
    for run in aggregate.setting_runs(setting) {
        estimator.add(&*aggregate.latencies(run)?);
    }
    Ok(estimator.finish(tail))
}

pub const COMPARED_OPS: [OpClass; 4] = [
    OpClass::Single(MetricOp::Get),
    OpClass::Single(MetricOp::Put),
    OpClass::Single(MetricOp::Update),
    OpClass::MultiGet,
];

/// The percentiles by which latencies are compared, in order of preference.
pub const COMPARED_PERCENTILES: [Stat; 3] = [Stat::P999, Stat::P99, Stat::P50];
