//! Checks YCSB key distributions, multi-gets, large values and refused updates against closed forms and other
//! simulators.

mod fan_out;
mod keys;
mod published;
mod sizes;
mod update_retries;

use dynamo_sim::{Run, Scenario, Status};

use crate::common::{OverrideList, root};

/// A scenario of gets from a single node, with no delays and no timeouts.
const IDEAL: &str = r#"{ "version": 1, "duration": "10s", "measure": { "judge": false },
  "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" }, "versioning": "dotted",
    "coordination": { "timeout": "never", "peer_timeout": "never" }, "read_repair": "off", "anti_entropy": "off",
    "storage": { "workers": "unlimited" } },
  "network": { "within_region": "0s", "client": "0s" },
  "clients": [{ "name": "u", "arrival": { "open": { "rate": "1000/s" } }, "mix": { "get": 1 }, "timeout": "never" }] }"#;
const RATE: &str = "clients.u.arrival.open.rate";
const READ: &str = "cluster.storage.read";
const WORKERS: &str = "cluster.storage.workers";
/// Overrides that enable the checker and the auditor.
const CHECKED: [(&str, &str); 2] = [("measure.judge", "true"), ("expect", r#"[{ "property": "all" }]"#)];

fn with_overrides(scenario: Scenario, set: OverrideList<'_>) -> Scenario {
    scenario.overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn ideal_scenario(set: OverrideList<'_>) -> Scenario {
    with_overrides(Scenario::from_text(IDEAL).unwrap(), set)
}

fn load_scenario(path: &str) -> Scenario {
    Scenario::load(root().join(path)).unwrap()
}

#[track_caller]
fn run_passing(scenario: Scenario) -> Run {
    let run = scenario.run().unwrap();
    assert_eq!(run.status(), Status::Passed, "{}", run.text(120));
    run
}

/// Asserts that a metric is within the relative `tolerance` of `expected`.
#[track_caller]
fn assert_close(run: &Run, metric: &str, expected: f64, tolerance: f64) {
    let value = run.metric(metric).expect(metric);
    assert!((value - expected).abs() <= (tolerance + 1e-9) * expected, "{metric} is {value}, expected {expected}");
}
