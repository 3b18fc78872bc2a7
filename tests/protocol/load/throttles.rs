//! Tests the notice for a throttle that has no effect because all data fits in the first batch.

use serde_json::{Value as Json, json};

use super::{fixture, run_passing};
use crate::common::{count_with_terms, summary_notices};

const TOO_LARGE: &str = "too large";

fn has_notice(scenario: &Json, terms: &[&str]) -> bool {
    count_with_terms(summary_notices(&run_passing(scenario)), terms) > 0
}

#[test]
fn transfer_too_small_to_throttle_produces_notice() {
    let mut scenario = fixture("small-throttle");
    assert!(has_notice(&scenario, &["`cluster.transfer.batch`", TOO_LARGE, "`cluster.transfer.throttle`"]));
    // The seventh node receives a seventh of 1,500 replicas of 1 kB. From six sources at 3 kB/s each, that takes 12 s,
    // less the time for the first batch, which is not throttled.
    scenario["cluster"]["transfer"]["batch"] = json!("2kB");
    scenario["expect"] = json!([{ "metric": "movement.time", "above": "11s" }]);
    assert!(!has_notice(&scenario, &[TOO_LARGE]));
}

/// A node misses one write. At the throttle's 1 kB/s, sending the value should take 100 s (100 kB) or 0.1 s (100 B).
#[test]
fn value_too_large_for_throttle_produces_notice() {
    for mechanism in ["hints", "anti_entropy"] {
        for (size, bypasses_throttle) in [("100kB", true), ("100B", false)] {
            let mut scenario = json!({
                "version": 2, "duration": "60s",
                "cluster": { "nodes": 4, "hints": "off", "anti_entropy": "off" },
                "keys": { "K": { "first": "n1" } },
                "clients": [{
                    "name": "app", "start": "2s", "operations": 1, "arrival": "closed", "mix": { "put": 1 },
                    "keys": { "only": ["K"] }, "preload": false, "value_size": size
                }],
                "script": [
                    { "at": "1s", "for": "5s", "crash": { "nodes": "n1" } },
                    { "at": "50s", "repair": { "nodes": "n1" } }
                ]
            });
            scenario["cluster"][mechanism] = json!({ "throttle": "1kB/s" });
            let field = format!("`cluster.{mechanism}.throttle`");
            assert_eq!(has_notice(&scenario, &["values", TOO_LARGE, &field]), bypasses_throttle, "{mechanism}, {size}");
        }
    }
}
