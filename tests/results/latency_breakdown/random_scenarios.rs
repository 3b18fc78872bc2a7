//! Tests the latency breakdown on the random clusters and faults that `check` generates.

use std::collections::BTreeSet;

use dynamo_sim::{LatencyComponent, Scenario};
use dynamo_sim_scenario::generate::swarm;

use super::checked_paths;
use crate::common::{build_run_config, search_size};

#[test]
#[ignore = "slow: a search"]
fn components_sum_to_every_latency() {
    let mut seen = BTreeSet::new();
    for seed in 1..=search_size(20, 300) {
        let (loaded, _) = swarm::load(&crate::common::profile_source(), &[], Some(seed)).unwrap();
        let paths = checked_paths(&build_run_config(&loaded, 0, seed));
        seen.extend(paths.iter().flatten().map(|segment| segment.component));
    }
    assert!(seen.len() >= search_size(10, LatencyComponent::ALL.len()), "{seen:?}");
}

#[test]
#[ignore = "slow: a search"]
fn breakdown_agrees_with_the_metrics_of_each_window() {
    for seed in 1..=search_size(4, 300) {
        let run = Scenario::profile().chaos(true).seed(seed).show("tail").unwrap().run().unwrap();
        let summary: serde_json::Value = serde_json::from_slice(&run.file("summary.json").unwrap()).unwrap();
        for breakdown in run.tail().unwrap() {
            let metrics =
                if breakdown.window == "all" { &summary["metrics"] } else { &summary["windows"][&breakdown.window] };
            let metric = |name| metrics[format!("{}.{name}", breakdown.operation)].as_f64();
            let context = format!("seed {seed}, {} in {}", breakdown.operation, breakdown.window);

            assert_eq!(metric("count"), Some((breakdown.succeeded + breakdown.failed) as f64), "{context}");
            assert!((metric("success").unwrap() + breakdown.failure_rate() - 1.0).abs() < 1e-5, "{context}");
            if breakdown.operation != "multi_get" && breakdown.succeeded > 0 {
                assert!((metric("latency_ok.mean_ms").unwrap() - breakdown.bands[0].mean_ms).abs() < 1e-5, "{context}");
            }
        }
    }
}
