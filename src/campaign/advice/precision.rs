//! How precisely the headline latencies of a setting are known.
//!
//! Seeds are added until the interval is narrow enough (Chow and Robbins 1965). Harms take no part: a rare one would never
//! get there.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use super::bounds::{Reading, Requirement};
use super::estimate::{TAIL, geometric_mean};
use super::evidence::{ALL, Latencies, Sample};
use crate::encoding::record;
use crate::measure::Metric;

record! {
    /// The precision that was asked for, and what each setting has reached.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Precision {
        /// The greatest ratio of an interval's upper end to its estimate, minus 1.
        pub target: f64,
        pub settings: Vec<SettingPrecision>,
    }
}

record! {
    /// The headline latencies of one setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SettingPrecision {
        pub setting: usize,
        pub seeds: usize,
        /// False if the budget ended first, or if there is no latency.
        pub reached: bool,
        pub latencies: Vec<LatencyEstimate>,
    }
}

record! {
    /// The geometric mean of a percentile over the runs, with its 95 % interval, in milliseconds.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct LatencyEstimate {
        /// The metric's column.
        pub metric: String,
        pub window: String,
        pub value: f64 [Rounded],
        pub low: f64 [Rounded],
        pub high: f64 [Rounded],
    }
}

impl LatencyEstimate {
    /// How far the interval reaches above the estimate, as a share of it.
    pub fn reach(&self) -> f64 {
        if self.high == self.value { 0.0 } else { self.high / self.value - 1.0 }
    }
}

impl SettingPrecision {
    /// Of the latencies that settings are compared by, and of those that have a bound.
    pub fn of(setting: usize, samples: &[Sample], requirements: &[Requirement], target: f64) -> SettingPrecision {
        let mut latencies: Vec<LatencyEstimate> = Vec::new();
        let mut add = |metric: &Metric, window: &str, times: Vec<f64>| {
            let metric = metric.column();
            if times.len() > 1 && !latencies.iter().any(|known| known.metric == metric && known.window == window) {
                let estimate = geometric_mean(&times, TAIL);
                let (low, high) = estimate.interval.expect("there are several runs");
                latencies.push(LatencyEstimate { metric, window: window.into(), value: estimate.value, low, high });
            }
        };
        let Latencies { window, metrics, .. } = Latencies::of(&[samples]);
        for metric in &metrics {
            add(metric, window, samples.iter().filter_map(|sample| sample.latency(window, metric)).collect());
        }
        for (bound, query) in requirements.iter().enumerate().filter_map(|(at, one)| Some((at, one.query()?))) {
            let time = |sample: &Sample| match sample.readings[bound] {
                Reading::Value(time) => Some(time),
                _ => None,
            };
            let is_latency =
                matches!(query.metric, Metric::Latency(..) | Metric::LatencyOk(..) | Metric::LatencySent(..));
            if is_latency && query.narrow.client.is_none() {
                let window = query.narrow.window.as_deref().unwrap_or(ALL);
                add(&query.metric, window, samples.iter().filter_map(time).collect());
            }
        }
        let reached = !latencies.is_empty() && latencies.iter().all(|latency| latency.reach() <= target);
        SettingPrecision { setting, seeds: samples.len(), reached, latencies }
    }

    /// Whether more seeds would help.
    pub fn needs_seeds(&self) -> bool {
        !self.reached && !self.latencies.is_empty()
    }
}
