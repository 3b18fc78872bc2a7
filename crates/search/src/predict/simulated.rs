//! Estimates the simulated values that a prediction is compared with.

use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::kernel::{derive, math};
use dynamo_sim_core::measure::{Estimate, Freshness, Metric};

use super::Numbers;

/// The number of random half-samples of the runs from which an error is estimated.
const HALF_SAMPLES: u64 = 20;

/// Returns the value of each query, with its standard error if there are several runs.
pub(super) fn estimates(runs: &[&RunResult], queries: &[Query]) -> Numbers {
    queries.iter().map(|query| mean_over_runs(runs, query).or_else(|| pooled_visibility(runs, query))).collect()
}

/// Returns the mean over the runs, or `None` unless every run has a value.
fn mean_over_runs(runs: &[&RunResult], query: &Query) -> Option<Estimate> {
    let values: Vec<f64> = runs.iter().map(|run| run.values.get(query)?.number()).collect::<Option<_>>()?;
    (!values.is_empty()).then(|| mean(&values))
}

fn mean(values: &[f64]) -> Estimate {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    Estimate { value: mean, error: math::sqrt(squares / (count - 1.0) / count) }
}

/// Estimates how long a write takes to become visible, from the reads of all runs together. The standard error comes
/// from repeating the estimate on random halves of the runs, which scatter around the full estimate about as much as
/// that does around the true value. Leaving out one run at a time (a jackknife) would often give zero error, since the
/// estimate changes in steps.
fn pooled_visibility(runs: &[&RunResult], query: &Query) -> Option<Estimate> {
    let Metric::Visibility(_) = query.metric else { return None };
    let quantile = query.metric.quantile()?;
    let pooled = pooled_freshness(runs.iter().copied(), query)?;
    let value = pooled.time_until_visible(quantile, query.metric.samples_needed()).number()?;

    let mut squares = Vec::new();
    for half in 0..HALF_SAMPLES {
        let chosen = runs.iter().copied().filter(|run| derive(run.seed, half) >> 63 == 0);
        if let Some(ns) = pooled_freshness(chosen, query)?.visibility(quantile) {
            let distance = ns / 1e6 - value;
            squares.push(distance * distance);
        }
    }
    Some(Estimate { value, error: math::sqrt(mean(&squares).value) })
}

fn pooled_freshness<'a>(runs: impl Iterator<Item = &'a RunResult>, query: &Query) -> Option<Freshness> {
    let mut pooled = Freshness::default();
    for run in runs {
        pooled.add_run(run.freshness.get(&query.narrow)?, run.seed);
    }
    Some(pooled)
}
