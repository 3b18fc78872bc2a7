//! The simulated values that stand beside a prediction.

use super::Numbers;
use crate::campaign::runs::result::RunResult;
use crate::check::expectation::Query;
use crate::kernel::math;
use crate::measure::Metric;
use crate::measure::freshness::Freshness;
use crate::measure::models::wars::Estimate;

/// The runs are dealt into at most this many groups, of which the jackknife leaves out one at a time.
const JACKKNIFE_GROUPS: usize = 10;

/// The value of each query, with its standard error if there are several runs.
pub(super) fn estimates(runs: &[&RunResult], queries: &[Query]) -> Numbers {
    queries.iter().map(|query| mean_of_runs(runs, query).or_else(|| pooled_visibility(runs, query))).collect()
}

/// `None` unless every run has a value.
fn mean_of_runs(runs: &[&RunResult], query: &Query) -> Option<Estimate> {
    let values: Vec<f64> = runs.iter().map(|run| run.answers.get(query)?.number()).collect::<Option<_>>()?;
    (!values.is_empty()).then(|| mean(&values))
}

fn mean(values: &[f64]) -> Estimate {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    Estimate { value: mean, error: math::sqrt(squares / (count - 1.0) / count) }
}

/// A time until visible by the reads of all runs together. Its error is that of the jackknife.
fn pooled_visibility(runs: &[&RunResult], query: &Query) -> Option<Estimate> {
    let Metric::Visibility(_) = query.metric else { return None };
    let chance = query.metric.quantile()?;
    let pooled = pooled_freshness(runs.iter().copied(), query)?;
    let value = pooled.time_until_visible(chance, query.metric.samples_needed()).number()?;

    let groups = runs.len().min(JACKKNIFE_GROUPS);
    let mut partial_values = Vec::new();
    for left_out in 0..groups {
        let others = runs.iter().enumerate().filter(|(index, _)| index % groups != left_out);
        let ns = pooled_freshness(others.map(|(_, run)| *run), query)?.visibility(chance)?;
        partial_values.push(ns / 1e6);
    }
    Some(Estimate { value, error: (groups - 1) as f64 * mean(&partial_values).error })
}

fn pooled_freshness<'a>(runs: impl Iterator<Item = &'a RunResult>, query: &Query) -> Option<Freshness> {
    let mut pooled = Freshness::default();
    for run in runs {
        pooled.add_run(run.freshness.get(&query.narrow)?, run.seed);
    }
    Some(pooled)
}
