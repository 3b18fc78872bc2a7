//! A quantile of the samples of all runs together, with its interval.
//!
//! Source: Woodruff, "Confidence intervals for medians and other position measures", 1952.

use super::cell::{Cell, Gap, Statistic};
use super::estimate::{Events, independent, lower_limit, upper_limit};
use super::latencies::RankedLatencies;
use crate::kernel::math::pow;
use crate::measure::Metric;
use crate::measure::metrics::Distribution;

/// A run whose quantile is this many times the pooled one would be hidden by it.
const FAR_FACTOR: u64 = 3;

/// One quantile with the samples of all runs.
pub(crate) struct PooledQuantile<'a> {
    of: Distribution,
    q: f64,
    samples_needed: u64,
    pub times: RankedLatencies<'a>,
    /// `None` if it falls among failed operations.
    estimate: Option<u64>,
    /// Per run, the operations slower than the estimate. `near` also counts those that are nearly as slow.
    above: Vec<Events>,
    near: Vec<Events>,
    /// The lowest and the highest quantile of a run; `u64::MAX` among failures.
    range: (u64, u64),
    are_seeds_apart: bool,
}

impl<'a> PooledQuantile<'a> {
    /// `None` if the metric is no quantile.
    pub fn new(metric: &Metric, times: RankedLatencies<'a>) -> Option<PooledQuantile<'a>> {
        let of = metric.distribution()?;
        let q = metric.quantile()?;
        let samples_needed = metric.samples_needed();
        let estimate = times.quantile(q);
        let above = Vec::new();
        let near = Vec::new();
        Some(PooledQuantile {
            of,
            q,
            samples_needed,
            times,
            estimate,
            above,
            near,
            range: (u64::MAX, 0),
            are_seeds_apart: false,
        })
    }

    /// Takes in one of the runs.
    pub fn add(&mut self, run: RankedLatencies<'_>) {
        let operations @ 1.. = run.total_count() else { return };
        let events = |count: Option<u64>| Events { count: count.unwrap_or(run.failed), operations };
        self.above.push(events(self.estimate.map(|ns| run.count_at_least(ns + 1, true))));
        self.near.push(events(self.estimate.map(|ns| run.count_above_midpoint(ns + 1))));
        let of_run = run.quantile(self.q).unwrap_or(u64::MAX);
        self.range = (self.range.0.min(of_run), self.range.1.max(of_run));
        if let Some(far) = self.estimate.map(|ns| FAR_FACTOR.saturating_mul(ns.max(1))).filter(|far| of_run >= *far) {
            // The tail of a few samples is noise, unless most of them are that slow.
            self.are_seeds_apart |= operations >= self.samples_needed || run.quantile(0.5).is_none_or(|ns| ns >= far);
        }
    }

    fn value(&self, q: f64) -> f64 {
        self.times.quantile(q).map_or(f64::INFINITY, |sample| self.of.to_metric_unit(sample))
    }

    /// The upper end allows for bursts that the runs have missed, which would put the estimate too low. It is infinite if
    /// they may have missed all, so that even the slowest sample is too fast.
    pub fn interval(&self, tail: f64) -> Option<(f64, f64)> {
        let above = independent(&self.above, tail)?;
        let near = independent(&self.near, tail)?;
        let least = lower_limit(1.0 - self.q, above.min(near), tail);
        let most = upper_limit(1.0 - self.q, above, tail);
        let is_bounded = pow(self.q, above.min(near)) <= tail;
        if self.q < 1.0 {
            Some((self.value(1.0 - most), if is_bounded { self.value(1.0 - least) } else { f64::INFINITY }))
        } else {
            None
        }
    }

    /// The cell of a percentile of latency, which is withheld without enough operations.
    pub fn of_latency(&self, metric: &Metric, tail: f64) -> Cell {
        self.latency_cell(metric, || self.cell(tail))
    }

    /// As [`PooledQuantile::of_latency`], for a caller who may have the plain `cell` already. Intervals take long.
    pub fn latency_cell(&self, metric: &Metric, cell: impl FnOnce() -> Cell) -> Cell {
        let all = Events { count: self.times.failed, operations: self.times.total_count() };
        let has_samples = all.operations >= self.samples_needed;
        let cell = if has_samples { cell() } else { Cell::gap(Gap::TooFewSamples, Statistic::Pooled) };
        cell.with_failures(metric, all.fraction())
    }

    pub fn cell(&self, tail: f64) -> Cell {
        let end = |sample| if sample == u64::MAX { f64::INFINITY } else { self.of.to_metric_unit(sample) };
        Cell {
            range: (self.above.len() > 1).then(|| (end(self.range.0), end(self.range.1))),
            are_seeds_apart: self.are_seeds_apart,
            ..Cell::new((self.value(self.q), self.interval(tail)), Statistic::Pooled)
        }
    }
}
