//! Computes a run's metrics for comparison with bounds, ranking failed operations as the slowest, and making the
//! adjustments that `verdicts::adjusted_values` describes.

use crate::harms::CheckHarmKindExt;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{Distribution, Metric, MetricValue, RankedLatencies, RunMetrics};

use super::names::scope;
use super::unfinished;
use crate::harms::CheckHarmKind;
use crate::statistics::cell::falls_among_failures;
use crate::statistics::latencies::{LatencyPool, Percentile};

/// Returns the value to compare with a bound, or `None` if the run lacks the query's window or clients.
pub(super) fn compute(config: &RunConfig, measured: &RunMetrics, query: &Query) -> Option<MetricValue> {
    let scope = scope(config, &query.narrow)?;
    let value = measured.value(&query.metric, &scope);
    let Some(percentile) = Percentile::from_query(query) else {
        let lasted = unfinished::lasted_unless_stalled(config, measured, &query.metric, &scope);
        return Some(adjust(&query.metric, value, lasted, &|metric| measured.value(metric, &scope).number()));
    };
    let pool = LatencyPool::from_tally(measured.tally(scope.window, scope.client), &percentile.population);
    // A sampled run measures no latencies. Its percentile is known only if so many operations failed that it is
    // infinite (`Never`).
    percentile_with_failures(&percentile, RankedLatencies { ok: &pool.ok, failed: pool.failed })
        .filter(|ranked| measured.has_full_load() || *ranked == MetricValue::Never)
        .or(Some(value))
}

/// Returns the value of a metric other than a latency percentile for comparison with a bound. `lasted_ms` is how long
/// an unfinished time that can still end has lasted. `lookup` gives other metrics of the same scope.
pub(crate) fn adjust(
    metric: &Metric,
    value: MetricValue,
    lasted_ms: Option<f64>,
    lookup: &dyn Fn(&Metric) -> Option<f64>,
) -> MetricValue {
    let hidden = || CheckHarmKind::HIDDEN_LOSSES.into_iter().filter_map(|kind| kind.total(lookup)).sum::<f64>();
    match (metric, value, lasted_ms) {
        (_, MetricValue::Never, Some(lasted_ms)) => MetricValue::AtLeast(lasted_ms),
        (Metric::LinearizableViolations, MetricValue::Number(keys), _)
            if lookup(&Metric::LinearizableUndecided) > Some(0.0) =>
        {
            MetricValue::AtLeast(keys)
        }
        (Metric::LostWrites, MetricValue::Number(lost), _) => MetricValue::Number(lost + hidden()),
        (Metric::LostFraction, MetricValue::Number(lost), _) => {
            let writes = CheckHarmKind::LostWrites.events(lookup).map_or(1, |events| events.operations);
            MetricValue::Number((lost + hidden() / writes as f64).min(1.0))
        }
        _ => mask_if_most_failed(metric, value, lookup),
    }
}

/// Returns `value`, or `Never` for a mean latency if most operations failed.
pub(crate) fn mask_if_most_failed(
    metric: &Metric,
    value: MetricValue,
    lookup: &dyn Fn(&Metric) -> Option<f64>,
) -> MetricValue {
    let class =
        metric.distribution().filter(|distribution| distribution.includes_failures()).and_then(Distribution::op_class);
    match class.and_then(|class| lookup(&class.success_metric())) {
        Some(success) if falls_among_failures(metric, 1.0 - success) => MetricValue::Never,
        _ => value,
    }
}

/// Computes a percentile with failed operations ranked slowest. Returns `None` if no operation failed, in which case
/// the plain metric applies.
pub(crate) fn percentile_with_failures(percentile: &Percentile, latencies: RankedLatencies<'_>) -> Option<MetricValue> {
    let latencies = Some(percentile.restrict(latencies)).filter(|latencies| latencies.failed > 0)?;
    let needed = percentile.metric.samples_needed();
    // Whether the failures exceed what the percentile allows (1 % for P99) even among `needed` operations. If so, more
    // samples could not give a finite value, however fast they were.
    let has_too_many_failures = latencies.failed as f64 > (1.0 - percentile.q) * needed as f64 * (1.0 + 1e-9);
    Some(match latencies.quantile(percentile.q) {
        _ if latencies.total_count() < needed && !has_too_many_failures => MetricValue::TooFewSamples,
        Some(ns) => MetricValue::Number(ns as f64 * 1e-6),
        None => MetricValue::Never,
    })
}
