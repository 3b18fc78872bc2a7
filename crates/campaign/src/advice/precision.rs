//! Measures how precisely a setting's headline latencies are known.
//!
//! Seeds are added until the interval is narrow enough (Chow and Robbins 1965). Harms are ignored, because a rare harm
//! would never reach the target.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_core::measure::{MetricOp, OpClass};
use dynamo_sim_data::encoding::{null_as_infinity, rounded, rounded_option};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::bounds::Requirement;
use super::evidence::{ALL, ComparedLatencies, RunMeasurements, find_pooled};
use super::latency::{COMPARED_PERCENTILES, PooledLatency};

/// The number of seeds that run before the precision is first checked. With only 10, a third of the sweeps that have a
/// rare bad run would stop before seeing it.
pub const FIRST_ANALYSIS_SEEDS: usize = 40;

/// The number of operations that must be slower than a percentile, within the first `FIRST_ANALYSIS_SEEDS` seeds, for
/// its precision to be tracked. The highest such percentile is the headline latency.
const MIN_TAIL_OPERATIONS: f64 = 100.0;

/// The requested precision, and the precision that each setting reached.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Precision {
    /// The maximum distance from an estimate to either end of its interval, as a fraction of the estimate.
    #[serde(deserialize_with = "null_as_infinity")]
    pub target: f64,
    pub settings: Vec<SettingPrecision>,
}

/// The headline latencies of one setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SettingPrecision {
    pub setting: usize,
    pub seeds: usize,
    /// Whether the target was reached. False if the seeds ran out first, there are fewer than 40 seeds, too many
    /// operations failed for a percentile to have a value, or there is no latency.
    pub reached: bool,
    pub latencies: Vec<LatencyEstimate>,
}

/// A latency percentile pooled over all runs, with its 95 % interval, in milliseconds. Failed operations count as
/// infinitely slow, so the percentile is infinite if too many failed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LatencyEstimate {
    /// The metric's column.
    pub metric: String,
    pub window: String,
    #[serde(serialize_with = "rounded", deserialize_with = "null_as_infinity")]
    pub value: f64,
    #[serde(serialize_with = "rounded", deserialize_with = "null_as_infinity")]
    pub low: f64,
    #[serde(serialize_with = "rounded", deserialize_with = "null_as_infinity")]
    pub high: f64,
    /// The fraction of operations that failed or never ended, if it is large enough to make the percentile infinite
    /// (over 1 % for P99).
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub failed: Option<f64>,
}

impl LatencyEstimate {
    /// Returns the larger distance from the estimate to an end of its interval, relative to the estimate.
    pub fn reach(&self) -> f64 {
        if self.high.is_infinite() {
            f64::INFINITY
        } else if self.high == self.low {
            0.0
        } else {
            (self.high - self.value).max(self.value - self.low) / self.value
        }
    }

    fn from_latency(latency: &PooledLatency) -> Option<LatencyEstimate> {
        let (low, high) = latency.interval?;
        Some(LatencyEstimate {
            metric: latency.percentile.metric.column(),
            window: latency.percentile.population.window.as_deref().unwrap_or(ALL).into(),
            value: latency.value,
            low,
            high,
            failed: latency.value.is_infinite().then(|| latency.failed.fraction()),
        })
    }
}

impl SettingPrecision {
    /// Estimates the precision of a setting's headline read and write latencies, and of the latencies that have a
    /// bound.
    pub(crate) fn new(
        setting: usize,
        runs: &[RunMeasurements],
        pooled: &[PooledLatency],
        bounds: &[Requirement],
        target: f64,
    ) -> SettingPrecision {
        let window = ComparedLatencies::common_to(&[runs]).window;
        let bounded =
            bounds.iter().filter_map(Requirement::percentile).filter(|latency| latency.population.client.is_none());
        let bounded = bounded.filter_map(|percentile| pooled.iter().find(|latency| latency.percentile == *percentile));
        let mut latencies: Vec<LatencyEstimate> = Vec::new();
        let classes = [OpClass::MultiGet, MetricOp::Get.into(), MetricOp::Put.into()];
        for latency in
            classes.into_iter().filter_map(|op| headline_latency(pooled, window, op, runs.len())).chain(bounded)
        {
            let estimate = LatencyEstimate::from_latency(latency).filter(|estimate| !latencies.contains(estimate));
            latencies.extend(estimate);
        }
        let is_narrow = !latencies.is_empty() && latencies.iter().all(|latency| latency.reach() <= target);
        SettingPrecision {
            setting,
            seeds: runs.len(),
            reached: is_narrow && runs.len() >= FIRST_ANALYSIS_SEEDS,
            latencies,
        }
    }

    /// Returns whether more seeds would help. They would not if so many operations failed that even the lower end of a
    /// percentile's interval is infinite.
    pub fn needs_seeds(&self) -> bool {
        !self.reached && !self.latencies.is_empty() && self.latencies.iter().all(|latency| latency.low.is_finite())
    }
}

/// Returns the highest percentile that at least `MIN_TAIL_OPERATIONS` operations would exceed in `FIRST_ANALYSIS_SEEDS`
/// seeds. Falls back to the lowest percentile.
fn headline_latency<'a>(
    pooled: &'a [PooledLatency],
    window: &str,
    op: OpClass,
    seeds: usize,
) -> Option<&'a PooledLatency> {
    let mut chosen = None;
    for latency in
        COMPARED_PERCENTILES.into_iter().filter_map(|stat| find_pooled(pooled, window, &op.latency_metric(stat)))
    {
        chosen = Some(latency);
        let operations = (latency.failed.operations * FIRST_ANALYSIS_SEEDS as u64) as f64 / seeds as f64;
        if operations * (1.0 - latency.percentile.q) >= MIN_TAIL_OPERATIONS {
            break;
        }
    }
    chosen
}
