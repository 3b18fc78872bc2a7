//! Tests of bounds (`--require` and `expect`): when a setting meets a bound, fails it, or remains undecided.

mod client_groups;
mod doubt_searches;
mod doubts;
mod evidence;
mod failed_operations;
mod harmless_runs;
mod inconclusive_advice;
mod inconclusive_verdicts;
mod notice_catalogue;
mod percentiles;
mod require_flag;
mod sampled_runs;
mod saturation;
mod skipped;
mod untested_properties;

use dynamo_sim::{Answer, Scenario};

use crate::common::{Folder, folder, root};

fn scenario_with_overrides(name: &str, set: &[(&str, &str)]) -> Scenario {
    bound_scenario(name).overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn choose_with_budget(scenario: Scenario, bound: &str, budget: u64) -> Answer {
    let sweep = scenario.require(bound).and_then(|scenario| scenario.budget(budget).choose());
    sweep.expect("it is valid").answer().expect("a choice has one")
}

fn choose_from_seed(scenario: Scenario, bound: &str, first_seed: u64) -> Answer {
    let scenario = scenario.require(bound).expect("it is a bound").seeds(first_seed..=first_seed + 79);
    scenario.choose().expect("it is valid").answer().expect("a choice has one")
}

pub fn bound_scenario(name: &str) -> Scenario {
    Scenario::load(root().join(format!("tests/data/bounds/{name}.json"))).expect("it is there")
}

/// Each disk serves 1,000 reads/s, so 1,760 reads/s keep two disks 88% busy and four disks 44% busy.
const CLUSTER_SIZES: &str = r#"{ "version": 1, "duration": "4s",
  "cluster": { "nodes": 2, "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" }, "storage": { "read": "1ms", "workers": 1 } },
  "network": { "within_region": "1ms" },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "1760/s" } }, "keys": { "uniform": { "count": 50000 } }, "mix": { "get": 1 } } ],
  "sweep": { "axes": [ { "name": "nodes", "path": "cluster.nodes", "values": [1, 2, 4] } ] } }"#;

pub fn cluster_sizes_fixture() -> Folder {
    folder(&[("sizes.json", CLUSTER_SIZES)])
}
