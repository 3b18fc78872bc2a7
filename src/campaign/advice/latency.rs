//! Percentiles of all operations of a setting together, with their intervals.
//!
//! Source: Woodruff, "Confidence intervals for medians and other position measures", 1952.

use std::io;

use super::estimate::{Events, TAIL, exact, independent};
use super::evidence::{OPS, STATS};
use crate::campaign::fold::{Aggregate, Distributions};
use crate::campaign::pool::{Percentile, Times};
use crate::check::expectation::Query;
use crate::measure::Metric;

/// A pooled percentile in milliseconds. Where failures reach it, or an end of an interval, that is infinite.
#[derive(Clone, PartialEq, Debug)]
pub struct Latency {
    /// Which.
    pub percentile: Percentile,
    /// The estimate.
    pub value: f64,
    /// The operations of all runs, and how many of them failed or never ended.
    pub failed: Events,
    /// At 95 %. One run gives none.
    pub interval: Option<(f64, f64)>,
    /// At the level of a verdict.
    pub joint_interval: Option<(f64, f64)>,
}

fn milliseconds(times: Times<'_>, q: f64) -> f64 {
    times.quantile(q).map_or(f64::INFINITY, |ns| ns as f64 / 1e6)
}

impl Latency {
    /// The estimate alone, from the sum of all runs.
    pub(super) fn value_of(percentile: &Percentile, all: &Distributions) -> Option<f64> {
        all.times(percentile).map(|times| milliseconds(times, percentile.q))
    }

    /// Whether enough operations speak for it, by the rule for a single run.
    pub fn has_samples(&self) -> bool {
        self.failed.operations >= self.percentile.metric.samples_needed()
    }
}

/// Estimates percentiles from the sum of some runs, and then from each of them for the intervals.
pub struct Estimator<'a> {
    /// Each percentile with all its operations, its estimate in nanoseconds, and the operations of each run above that.
    parts: Vec<(Percentile, Times<'a>, Option<u64>, Vec<Events>)>,
}

impl<'a> Estimator<'a> {
    /// Of those percentiles that the runs have operations for.
    pub fn new(percentiles: Vec<Percentile>, all: &'a Distributions) -> Estimator<'a> {
        let part = |percentile: Percentile| {
            let times = all.times(&percentile)?;
            let estimate = times.quantile(percentile.q);
            Some((percentile, times, estimate, Vec::new()))
        };
        Estimator { parts: percentiles.into_iter().filter_map(part).collect() }
    }

    /// Takes in one of the runs.
    pub fn add(&mut self, run: &Distributions) {
        for (percentile, _, estimate, above) in &mut self.parts {
            above.extend(run.times(percentile).map(|times| Events {
                count: estimate.map_or(times.failed, |ns| times.count_from(ns + 1, true)),
                operations: times.operations(),
            }));
        }
    }

    /// `tail` is that of a verdict.
    pub fn finish(self, tail: f64) -> Vec<Latency> {
        let latency = |(percentile, times, _, above): (Percentile, Times<'_>, _, Vec<Events>)| {
            let interval = |tail: f64| {
                let (least, most) = exact(1.0 - percentile.q, independent(&above, tail)?, tail);
                (percentile.q < 1.0).then(|| (milliseconds(times, 1.0 - most), milliseconds(times, 1.0 - least)))
            };
            Latency {
                value: milliseconds(times, percentile.q),
                failed: Events { count: times.failed, operations: times.operations() },
                interval: interval(TAIL),
                joint_interval: interval(tail),
                percentile,
            }
        };
        self.parts.into_iter().map(latency).collect()
    }
}

/// The percentiles of a setting that have a bound, and the usual ones wherever its runs have stored latencies.
pub(super) fn of_setting(
    folded: &Aggregate,
    setting: u32,
    bounded: &[Percentile],
    tail: f64,
) -> io::Result<Vec<Latency>> {
    let Some(all) = folded.distributions(setting) else { return Ok(Vec::new()) };
    let mut percentiles = bounded.to_vec();
    for population in all.populations().filter(|one| OPS.contains(&one.op) && one.client.is_none() && !one.from_sent) {
        let of =
            |stat| Percentile::of(&Query { metric: Metric::Latency(population.op, stat), narrow: population.narrow() });
        percentiles.extend(STATS.into_iter().filter_map(of).filter(|percentile| !bounded.contains(percentile)));
    }
    let mut estimator = Estimator::new(percentiles, all);
    for run in folded.runs_of(setting) {
        estimator.add(&*folded.latencies(run)?);
    }
    Ok(estimator.finish(tail))
}
