//! Tests client groups, rates, connections, capacity, worker pools, disk stalls, throttles and changes of N. The
//! scenarios are in `tests/data/load`.

mod capacity;
mod client_groups;
mod crashed_requests;
mod disk_stalls;
mod known_gaps;
mod rates;
mod surplus_replicas;
mod throttles;
mod worker_pools;

use crate::common::{combined_output, folder, one_line, read_json, root, status};
use serde_json::Value as Json;

fn fixture(name: &str) -> Json {
    read_json(root().join(format!("tests/data/load/{name}.json")))
}

/// Runs a scenario, asserts that its expectations pass, and returns its summary.
#[track_caller]
fn run_passing(scenario: &Json) -> Json {
    let folder = folder(&[("s.json", &scenario.to_string())]);
    let output = folder.run("run s.json --out out");
    assert_eq!(status(&output), 0, "{}", one_line(&combined_output(&output)));
    folder.json("out/summary.json")
}

/// Runs a scenario and returns the named metrics, such as `"get.latency.p99 in during"`.
#[track_caller]
fn run_metrics<const N: usize>(scenario: &Json, names: [&str; N]) -> [f64; N] {
    let mut scenario = scenario.clone();
    scenario["show"] = serde_json::json!({ "metrics": &names[..] });
    let run = dynamo_sim::Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
    names.map(|name| run.metric(name).unwrap_or_else(|| panic!("no {name}")))
}
