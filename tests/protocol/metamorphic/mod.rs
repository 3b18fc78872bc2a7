//! Tests that need no expected value: relations between two runs, bounds that hold for every run, and comparisons of
//! pure functions with their definitions. Inputs are generated from seeds, and a failure prints its scenario.
//!
//! `RELATIONS_TIMES=10 cargo test metamorphic:: -- --include-ignored` generates ten times as many cases.

mod bounds;
mod clocks;
mod fault_tolerance;
mod feature_pairs;
pub mod generator;
mod hedges;
mod neutral_changes;
mod optimizations;
mod recovery;
mod rings;
mod sampled_runs;
mod slices;
mod symmetry;
mod vector_clocks;

use std::collections::BTreeMap;

use dynamo_sim_campaign::runs::simulate_observed;
use dynamo_sim_core::cluster::Observer;
use dynamo_sim_core::measure::{RunMetrics, Scope};
use dynamo_sim_scenario::metrics;
use serde_json::Value as Json;

use crate::common::{OverrideList, config};

fn run(scenario: &Json, set: OverrideList<'_>) -> RunMetrics {
    run_with_observers(scenario, set, Vec::new())
}

fn run_with_observers(scenario: &Json, set: OverrideList<'_>, observers: Vec<&mut dyn Observer>) -> RunMetrics {
    let config = config(&scenario.to_string(), set, scenario["seed"].as_u64().expect("it has a seed"));
    simulate_observed(&config, 0, &Default::default(), true, observers).measured.expect("all is kept")
}

fn metric(run: &RunMetrics, path: &str) -> f64 {
    let value = run.value(&metrics::parse(path).expect("it is a metric"), &Scope::default());
    value.number().unwrap_or_else(|| panic!("{path} is {value:?}"))
}

/// Asserts that two runs agree on every metric whose path `is_compared` accepts.
fn assert_same_metrics(scenario: &Json, runs: [&RunMetrics; 2], is_compared: impl Fn(&str) -> bool) {
    let mut pairs: BTreeMap<String, [Option<f64>; 2]> = BTreeMap::new();
    for (side, run) in runs.into_iter().enumerate() {
        for (metric, value) in run.values(&Scope::default(), |metric| is_compared(&metric.to_string())) {
            pairs.entry(metric.to_string()).or_default()[side] = value.number();
        }
    }
    assert!(pairs.len() > 20, "there are metrics to compare: {pairs:?}");
    pairs.retain(|_, [left, right]| left != right);
    assert!(pairs.is_empty(), "{pairs:?}\n{scenario}");
}
