//! Estimates a quantile and its interval from the pooled samples of all runs.
//!
//! Source: Woodruff, "Confidence intervals for medians and other position measures", 1952.

use super::cell::{Cell, MissingReason, Statistic};
use super::estimate::{EventCount, effective_sample_size, lower_limit, upper_limit};
use super::latencies::RankedLatencies;
use crate::kernel::math::pow;
use crate::measure::Metric;
use crate::measure::metrics::Distribution;

/// A run whose quantile is this many times the pooled one is an outlier that pooling would hide.
const OUTLIER_FACTOR: u64 = 3;

/// One quantile of the pooled samples of all runs.
pub(crate) struct PooledQuantile<'a> {
    distribution: Distribution,
    q: f64,
    samples_needed: u64,
    pub latencies: RankedLatencies<'a>,
    /// The pooled quantile; `None` if too many operations failed for it to have a value.
    estimate: Option<u64>,
    /// For each run, the operations that are slower than the estimate.
    above: Vec<EventCount>,
    /// For each run, the operations in `above` and those that are nearly as slow.
    near: Vec<EventCount>,
    /// The lowest and the highest quantile of any run. `u64::MAX` means that too many of the run's operations failed.
    range: (u64, u64),
    has_outlier_seeds: bool,
}

impl<'a> PooledQuantile<'a> {
    /// Starts from the pooled `latencies`. Returns `None` if the metric is not a quantile.
    pub fn new(metric: &Metric, latencies: RankedLatencies<'a>) -> Option<PooledQuantile<'a>> {
        let distribution = metric.distribution()?;
        let q = metric.quantile()?;
        let samples_needed = metric.samples_needed();
        let estimate = latencies.quantile(q);
        let above = Vec::new();
        let near = Vec::new();
        Some(PooledQuantile {
            distribution,
            q,
            samples_needed,
            latencies,
            estimate,
            above,
            near,
            range: (u64::MAX, 0),
            has_outlier_seeds: false,
        })
    }

    /// Adds the samples of one run, from which the variance between runs is estimated.
    pub fn add_run(&mut self, run: RankedLatencies<'_>) {
        let operations @ 1.. = run.total_count() else { return };
        let events = |count: Option<u64>| EventCount { count: count.unwrap_or(run.failed), operations };
        self.above.push(events(self.estimate.map(|ns| run.count_at_least(ns + 1, true))));
        self.near.push(events(self.estimate.map(|ns| run.count_above_midpoint(ns + 1))));
        let run_quantile = run.quantile(self.q).unwrap_or(u64::MAX);
        self.range = (self.range.0.min(run_quantile), self.range.1.max(run_quantile));
        if let Some(threshold) = self
            .estimate
            .map(|ns| OUTLIER_FACTOR.saturating_mul(ns.max(1)))
            .filter(|threshold| run_quantile >= *threshold)
        {
            // A high quantile of only a few samples is noise. Such a run is an outlier only if its median is that slow
            // too.
            self.has_outlier_seeds |=
                operations >= self.samples_needed || run.quantile(0.5).is_none_or(|ns| ns >= threshold);
        }
    }

    fn value(&self, q: f64) -> f64 {
        self.latencies.quantile(q).map_or(f64::INFINITY, |sample| self.distribution.to_metric_unit(sample))
    }

    /// Returns the confidence interval. Its upper end allows for bursts of slow operations that the runs missed, which
    /// would make the estimate too low. That end is infinite if the runs may have missed all bursts, because the true
    /// quantile may then exceed even the slowest sample.
    pub fn interval(&self, tail: f64) -> Option<(f64, f64)> {
        let above = effective_sample_size(&self.above, tail)?;
        let near = effective_sample_size(&self.near, tail)?;
        let min_fraction = lower_limit(1.0 - self.q, above.min(near), tail);
        let max_fraction = upper_limit(1.0 - self.q, above, tail);
        let is_bounded = pow(self.q, above.min(near)) <= tail;
        if self.q < 1.0 {
            Some((
                self.value(1.0 - max_fraction),
                if is_bounded { self.value(1.0 - min_fraction) } else { f64::INFINITY },
            ))
        } else {
            None
        }
    }

    /// Returns the cell for a latency percentile, which has no value unless there are enough operations.
    pub fn to_latency_cell(&self, metric: &Metric, tail: f64) -> Cell {
        self.to_latency_cell_with(metric, || self.to_cell(tail))
    }

    /// Like [`PooledQuantile::to_latency_cell`], but calls `cell` instead of `PooledQuantile::to_cell`. A caller that
    /// already has that cell can thus avoid computing its expensive interval again.
    pub fn to_latency_cell_with(&self, metric: &Metric, cell: impl FnOnce() -> Cell) -> Cell {
        let failures = EventCount { count: self.latencies.failed, operations: self.latencies.total_count() };
        let has_samples = failures.operations >= self.samples_needed;
        let cell = if has_samples { cell() } else { Cell::missing(MissingReason::TooFewSamples, Statistic::Pooled) };
        cell.with_failures(metric, failures.fraction())
    }

    pub fn to_cell(&self, tail: f64) -> Cell {
        let end = |sample| if sample == u64::MAX { f64::INFINITY } else { self.distribution.to_metric_unit(sample) };
        Cell {
            range: (self.above.len() > 1).then(|| (end(self.range.0), end(self.range.1))),
            has_outlier_seeds: self.has_outlier_seeds,
            ..Cell::new((self.value(self.q), self.interval(tail)), Statistic::Pooled)
        }
    }
}
