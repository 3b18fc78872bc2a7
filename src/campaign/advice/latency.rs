//! Percentiles of all operations of a setting together, with their intervals.
//!
//! Source: Woodruff, "Confidence intervals for medians and other position measures", 1952.

use std::io;

use super::estimate::{Events, TAIL, independent, lower_limit, upper_limit};
use super::evidence::{OPS, STATS};
use crate::campaign::aggregate::{Aggregate, Distributions};
use crate::campaign::pooled_latencies::{Percentile, Times};
use crate::campaign::reduction::{Reduced, Statistic};
use crate::check::expectation::Query;
use crate::kernel::math::pow;
use crate::measure::Metric;
use crate::measure::metrics::Distribution;

/// A run whose quantile is this many times the pooled one would be hidden by it.
const FAR_FACTOR: u64 = 3;

/// A pooled latency percentile in milliseconds. A value or interval end that falls among failed operations is infinite.
#[derive(Clone, PartialEq, Debug)]
pub struct Latency {
    /// The percentile and the operations that it covers.
    pub percentile: Percentile,
    /// The estimate.
    pub value: f64,
    /// The operations of all runs, and how many of them failed or never ended.
    pub failed: Events,
    /// The 95 % confidence interval; `None` for a single run.
    pub interval: Option<(f64, f64)>,
    /// The wider interval at the confidence level that verdicts use.
    pub joint_interval: Option<(f64, f64)>,
    /// The estimate as tables show it.
    pub(crate) reduced: Reduced,
}

fn milliseconds(times: Times<'_>, q: f64) -> f64 {
    times.quantile(q).map_or(f64::INFINITY, |ns| ns as f64 / 1e6)
}

impl Latency {
    /// The estimate alone, from the sum of all runs.
    pub(super) fn value_of(percentile: &Percentile, all: &Distributions) -> Option<f64> {
        all.times(percentile).map(|times| milliseconds(times, percentile.q))
    }

    /// Whether there are enough operations for this percentile, by the same rule as for a single run.
    pub fn has_samples(&self) -> bool {
        self.failed.operations >= self.percentile.metric.samples_needed()
    }
}

/// Estimates percentiles from the merged histograms of several runs, and their intervals from the individual runs.
pub struct Estimator<'a> {
    parts: Vec<(Percentile, PooledQuantile<'a>)>,
}

/// One quantile with the samples of all runs.
pub(crate) struct PooledQuantile<'a> {
    of: Distribution,
    q: f64,
    samples_needed: u64,
    times: Times<'a>,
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
    pub fn new(metric: &Metric, times: Times<'a>) -> Option<PooledQuantile<'a>> {
        let (of, q, samples_needed) = (metric.distribution()?, metric.quantile()?, metric.samples_needed());
        let (estimate, above, near) = (times.quantile(q), Vec::new(), Vec::new());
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
    pub fn add(&mut self, run: Times<'_>) {
        let operations @ 1.. = run.operations() else { return };
        let events = |count: Option<u64>| Events { count: count.unwrap_or(run.failed), operations };
        self.above.push(events(self.estimate.map(|ns| run.count_from(ns + 1, true))));
        self.near.push(events(self.estimate.map(|ns| run.count_near(ns + 1))));
        let own = run.quantile(self.q).unwrap_or(u64::MAX);
        self.range = (self.range.0.min(own), self.range.1.max(own));
        if let Some(far) = self.estimate.map(|ns| FAR_FACTOR.saturating_mul(ns.max(1))).filter(|far| own >= *far) {
            // The tail of a few samples is noise, unless most of them are that slow.
            self.are_seeds_apart |= operations >= self.samples_needed || run.quantile(0.5).is_none_or(|ns| ns >= far);
        }
    }

    fn value(&self, q: f64) -> f64 {
        self.times.quantile(q).map_or(f64::INFINITY, |sample| self.of.in_unit(sample))
    }

    /// The upper end allows for bursts that the runs have missed, which would put the estimate too low. It is infinite if
    /// they may have missed all, so that even the slowest sample is too fast.
    fn interval(&self, tail: f64) -> Option<(f64, f64)> {
        let (above, near) = (independent(&self.above, tail)?, independent(&self.near, tail)?);
        let (least, most) = (lower_limit(1.0 - self.q, above.min(near), tail), upper_limit(1.0 - self.q, above, tail));
        let is_bounded = pow(self.q, above.min(near)) <= tail;
        (self.q < 1.0)
            .then(|| (self.value(1.0 - most), if is_bounded { self.value(1.0 - least) } else { f64::INFINITY }))
    }

    pub fn reduced(&self, tail: f64) -> Reduced {
        let end = |sample| if sample == u64::MAX { f64::INFINITY } else { self.of.in_unit(sample) };
        Reduced {
            range: (self.above.len() > 1).then(|| (end(self.range.0), end(self.range.1))),
            are_seeds_apart: self.are_seeds_apart,
            ..Reduced::new((self.value(self.q), self.interval(tail)), Statistic::Pooled)
        }
    }
}

impl<'a> Estimator<'a> {
    /// Starts estimating the percentiles for which the merged histograms in `all` have operations.
    pub fn new(percentiles: Vec<Percentile>, all: &'a Distributions) -> Estimator<'a> {
        let part = |one: Percentile| PooledQuantile::new(&one.metric, all.times(&one)?).map(|pooled| (one, pooled));
        Estimator { parts: percentiles.into_iter().filter_map(part).collect() }
    }

    /// Takes in one of the runs.
    pub fn add(&mut self, run: &Distributions) {
        for (percentile, pooled) in &mut self.parts {
            if let Some(times) = run.times(percentile) {
                pooled.add(times);
            }
        }
    }

    /// Computes the estimates and intervals. `tail` is the one-sided error probability of a verdict.
    pub fn finish(self, tail: f64) -> Vec<Latency> {
        let latency = |(percentile, pooled): (Percentile, PooledQuantile<'_>)| {
            let (reduced, failed) =
                (pooled.reduced(TAIL), Events { count: pooled.times.failed, operations: pooled.times.operations() });
            Latency {
                value: reduced.value.unwrap_or(f64::INFINITY),
                failed,
                interval: reduced.interval,
                joint_interval: pooled.interval(tail),
                reduced: reduced.with_failures(&percentile.metric, failed.fraction()),
                percentile,
            }
        };
        self.parts.into_iter().map(latency).collect()
    }
}

/// Estimates a setting's bounded percentiles, and the standard percentiles of each window with stored latencies.
pub(super) fn of_setting(
    aggregate: &Aggregate,
    setting: u32,
    bounded: &[Percentile],
    tail: f64,
) -> io::Result<Vec<Latency>> {
    let Some(all) = aggregate.distributions(setting) else { return Ok(Vec::new()) };
    let mut percentiles = bounded.to_vec();
    for population in all
        .populations()
        .filter(|population| OPS.contains(&population.class()) && population.client.is_none() && !population.from_sent)
    {
        let class = population.class();
        let of_successes = STATS.into_iter().filter_map(|stat| Some(Metric::LatencyOk(class.single()?, stat)));
        let metrics = STATS.into_iter().map(|stat| class.latency(stat)).chain(of_successes);
        let of = |metric| Percentile::from_query(&Query { metric, narrow: population.narrow() });
        percentiles.extend(metrics.filter_map(of).filter(|percentile| !bounded.contains(percentile)));
    }
    let mut estimator = Estimator::new(percentiles, all);
    for run in aggregate.runs_of(setting) {
        estimator.add(&*aggregate.latencies(run)?);
    }
    Ok(estimator.finish(tail))
}
