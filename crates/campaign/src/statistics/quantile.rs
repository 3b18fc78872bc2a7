//! Estimates a quantile and its interval from the pooled samples of all runs.
//!
//! Sources: Woodruff, "Confidence intervals for medians and other position measures", 1952; for sectioning, Nakayama,
//! "Confidence intervals for quantiles using sectioning when applying variance-reduction techniques", 2014.

use dynamo_sim_core::kernel::{exp, ln, pow, sqrt};
use dynamo_sim_core::measure::share::student_t_critical;
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp, RankedLatencies};

use super::cell::{Cell, MissingReason, Statistic};
use super::estimate::{EventCount, TAIL_95, effective_sample_size, lower_limit, pooled_fraction, upper_limit};

/// A run whose quantile is this many times the pooled one is an outlier that pooling would hide.
const OUTLIER_FACTOR: u64 = 3;

/// The factor by which an approximate upper end exceeds the half-width of sectioning. Runs that missed the rare long
/// queues are both too fast and too similar, so the plain half-width covers only about 80 % at a load of 80 %.
const SECTIONING_MARGIN: f64 = 2.0;

/// The percentiles whose approximate upper ends also bound those of all lower percentiles.
const STANDARD_QUANTILES: [f64; 5] = [0.5, 0.9, 0.99, 0.999, 0.9999];

/// Permits approximate upper ends for the percentiles of a setting.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Approximation {
    /// The longest time for which a client waits for one request, including its retries.
    pub timeout_ms: Option<f64>,
}

/// An approximate upper end of a percentile's interval, in the metric's unit.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ApproximateEnd {
    extrapolated: f64,
    slowest_success: f64,
    /// For a latency, the number of consecutive requests in one operation.
    requests: Option<f64>,
}

impl Approximation {
    /// Returns the end, but no more than the timeout allows. If a success took longer, as after waiting in the client,
    /// the timeout evidently is no limit.
    pub fn limit(self, end: ApproximateEnd) -> f64 {
        let high = end.extrapolated.max(end.slowest_success);
        match (self.timeout_ms, end.requests) {
            (Some(timeout), Some(requests)) if end.slowest_success <= timeout * requests => {
                high.min(timeout * requests)
            }
            _ => high,
        }
    }
}

/// How far the runs' own values of a quantile lie from the pooled one.
struct Spread {
    q: f64,
    estimate: u64,
    /// The sum over the runs of ln²(the run's quantile / the estimate).
    squared_log_ratios: f64,
}

/// One quantile of the pooled samples of all runs.
pub struct PooledQuantile<'a> {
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
    /// For each run, the number of failed operations.
    failures: Vec<EventCount>,
    /// The lowest and the highest quantile of any run. `u64::MAX` means that too many of the run's operations failed.
    range: (u64, u64),
    /// The spread of this quantile, and of the higher standard ones that have enough samples.
    spreads: Vec<Spread>,
    has_outlier_seeds: bool,
}

impl<'a> PooledQuantile<'a> {
    /// Starts from the pooled `latencies`. Returns `None` if the metric is not a quantile.
    pub fn new(metric: &Metric, latencies: RankedLatencies<'a>) -> Option<PooledQuantile<'a>> {
        let distribution = metric.distribution()?;
        let q = metric.quantile()?;
        let samples_needed = metric.samples_needed();
        let estimate = latencies.quantile(q);
        let has_samples = |higher: f64| (1.0 - higher) * latencies.total_count() as f64 + 1e-6 >= 10.0;
        let higher = STANDARD_QUANTILES.into_iter().filter(|higher| *higher > q && has_samples(*higher));
        let spread = |q| Some(Spread { q, estimate: latencies.quantile(q)?, squared_log_ratios: 0.0 });
        let spreads = std::iter::once(q).chain(higher).filter_map(spread).collect();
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
            failures: Vec::new(),
            range: (u64::MAX, 0),
            spreads,
            has_outlier_seeds: false,
        })
    }

    /// Adds the samples of one run, from which the variance between runs is estimated.
    pub fn add_run(&mut self, run: RankedLatencies<'_>) {
        let operations @ 1.. = run.total_count() else { return };
        let events = |count: Option<u64>| EventCount { count: count.unwrap_or(run.failed), operations };
        self.above.push(events(self.estimate.map(|ns| run.count_at_least(ns + 1, true))));
        self.near.push(events(self.estimate.map(|ns| run.count_above_midpoint(ns + 1))));
        self.failures.push(EventCount { count: run.failed, operations });
        let run_quantile = run.quantile(self.q).unwrap_or(u64::MAX);
        self.range = (self.range.0.min(run_quantile), self.range.1.max(run_quantile));
        for spread in &mut self.spreads {
            let value = if spread.q == self.q { run_quantile } else { run.quantile(spread.q).unwrap_or(u64::MAX) };
            if value != spread.estimate {
                let log_ratio = ln(value as f64 / spread.estimate as f64);
                spread.squared_log_ratios += log_ratio * log_ratio;
            }
        }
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

    /// Returns an approximate upper end for a 95 % [`interval`](Self::interval) that has none. It extrapolates from the
    /// spread of the runs' own quantiles (sectioning), so verdicts must not rely on it.
    ///
    /// It is at least the slowest success, which is where an interval that is barely bounded ends. It is at most the end
    /// for a higher percentile, which matters if only some runs have slow operations at this one.
    pub fn approximate_high(&self) -> Option<ApproximateEnd> {
        let runs = self.above.len();
        if runs < 2 || self.may_fall_among_failures() {
            return None;
        }
        let student_t = student_t_critical(TAIL_95, runs - 1);
        let extrapolate = |spread: &Spread| {
            let standard_error = sqrt(spread.squared_log_ratios / (runs * (runs - 1)) as f64);
            self.distribution.to_metric_unit(spread.estimate) * exp(SECTIONING_MARGIN * student_t * standard_error)
        };
        let extrapolated = self.spreads.iter().map(extrapolate).filter(|end| end.is_finite()).reduce(f64::min)?;
        let slowest_success = RankedLatencies { failed: 0, ..self.latencies }.quantile(1.0)?;
        let requests = self.distribution.op_class().map(|class| match class.single_op() {
            Some(MetricOp::Update | MetricOp::Ops) => 2.0,
            Some(MetricOp::Get | MetricOp::Put | MetricOp::Delete) | None => 1.0,
        });
        Some(ApproximateEnd {
            extrapolated,
            slowest_success: self.distribution.to_metric_unit(slowest_success),
            requests,
        })
    }

    /// Returns whether the quantile falls among the failures in some run, or at the upper end of the failure rate's 95 %
    /// interval.
    fn may_fall_among_failures(&self) -> bool {
        if self.latencies.failed == 0 {
            return false;
        }
        match pooled_fraction(&self.failures, TAIL_95).interval {
            Some((_, max_failure_rate)) => self.range.1 == u64::MAX || max_failure_rate >= 1.0 - self.q,
            None => true,
        }
    }

    /// Returns the cell for a latency percentile, which has no value unless there are enough operations.
    pub fn to_latency_cell(&self, metric: &Metric, tail: f64) -> Cell {
        self.to_latency_cell_with(metric, || self.to_cell(tail))
    }

    /// Like [`PooledQuantile::to_latency_cell`], but calls `cell` instead of `PooledQuantile::to_cell`. A caller that
    /// already has that cell can thus avoid computing its expensive interval again.
    pub(crate) fn to_latency_cell_with(&self, metric: &Metric, cell: impl FnOnce() -> Cell) -> Cell {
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

#[cfg(test)]
mod tests {
    use dynamo_sim_core::measure::{DurationStats, SparseHistogram};

    use super::*;

    /// Returns the cautious and the displayed cell of P99 for runs of 100 operations. Each run is given by the latency of
    /// 99 of them and that of the slowest, in nanoseconds.
    fn p99_cells(runs: &[(u64, u64)], failed: u64) -> [Cell; 2] {
        let histogram = |runs: &[(u64, u64)]| {
            let mut stats = DurationStats::<11>::default();
            for &(usual, slowest) in runs {
                for ns in std::iter::repeat_n(usual, 99).chain([slowest]) {
                    stats.record(ns);
                }
            }
            SparseHistogram::of(&stats)
        };
        let pooled = histogram(runs);
        let metric = Metric::from_path("get.latency.p99").unwrap();
        let mut quantile = PooledQuantile::new(&metric, RankedLatencies { ok: &pooled, failed }).unwrap();
        for (index, run) in runs.iter().enumerate() {
            let failed = if index == 0 { failed } else { 0 };
            quantile.add_run(RankedLatencies { ok: &histogram(&[*run]), failed });
        }
        let cautious = quantile.to_cell(TAIL_95);
        [cautious, cautious.or_approximate_high(quantile.approximate_high(), Some(Approximation { timeout_ms: None }))]
    }

    fn high_ns(cell: Cell) -> f64 {
        1e6 * cell.interval.unwrap().1
    }

    #[test]
    fn unbounded_interval_ends_at_twice_the_half_width_of_sectioning() {
        // The pooled P99 is 200, and two of three runs have half of that. The standard error of the logarithm is
        // √(2 ln²2 / 6) = 0.40019, and Student's t is 4.3027. So the end is 200 exp(2 × 4.3027 × 0.40019) = 6,260.5.
        let [cautious, displayed] = p99_cells(&[(100, 100), (100, 100), (200, 200)], 0);
        assert_eq!(high_ns(cautious), f64::INFINITY);
        assert!((high_ns(displayed) - 6_260.5).abs() < 1.0 && displayed.is_approximate, "{displayed:?}");
        assert_eq!(displayed.interval.unwrap().0, cautious.interval.unwrap().0);
    }

    #[test]
    fn approximate_end_is_at_least_the_slowest_sample() {
        let [_, displayed] = p99_cells(&[(100, 100), (100, 100), (100, 250)], 0);
        assert!((high_ns(displayed) - 250.0).abs() < 1e-6 && displayed.is_approximate, "{displayed:?}");
    }

    #[test]
    fn bounded_interval_is_kept() {
        let [cautious, displayed] = p99_cells(&[(100, 250); 20], 0);
        assert!(high_ns(cautious).is_finite());
        assert_eq!(displayed, cautious);
    }

    #[test]
    fn possible_failure_or_quantile_of_zero_leaves_interval_unbounded() {
        // One failure in 301 operations does not show that fewer than 1 % fail.
        let with_failure = p99_cells(&[(100, 100), (100, 100), (200, 200)], 1);
        let with_zero = p99_cells(&[(0, 0), (100, 100), (200, 200)], 0);
        for [_, displayed] in [with_failure, with_zero] {
            assert!(high_ns(displayed).is_infinite() && !displayed.is_approximate, "{displayed:?}");
        }
    }
}
