//! Runs the scenarios with known values in `tests/data/mechanisms`. Each `about` field has the arithmetic.
//!
//! The auditor cannot detect a wrong time, rate or count that a mechanism applies consistently.

use serde_json::{Value as Json, json};

use crate::common::{json_files, read_json};

fn cases() -> impl Iterator<Item = Json> {
    json_files("tests/data/mechanisms").into_iter().flat_map(|file| read_json(file).as_array().unwrap().clone())
}

fn assert_all_pass(cases: impl Iterator<Item = Json>, at_least: usize) {
    let runs: Vec<_> = cases
        .map(|case| (dynamo_sim::Scenario::from_text(&case["scenario"].to_string()).unwrap().run().unwrap(), case))
        .collect();
    let failed = runs.iter().filter(|(run, _)| run.status() != dynamo_sim::Status::Passed);
    let failed: Vec<String> = failed.map(|(run, case)| format!("{}\n{}", case["test"], run.text(120))).collect();
    assert!(runs.len() >= at_least && failed.is_empty(), "of {} cases:\n{}", runs.len(), failed.join("\n"));
}

#[test]
fn times_rates_and_counts_match_calculated_values() {
    assert_all_pass(cases(), 100);
}

/// On a tiny cluster every node owns every key, so code that confuses two roles still gives the right value. A case
/// sets `depends_on_size` if its arithmetic counts nodes or replicas, or needs a node to own every key.
#[test]
fn calculated_values_hold_on_five_nodes_with_three_replicas() {
    assert_all_pass(cases().filter(|case| case["depends_on_size"] != true).filter_map(scale_to_five_nodes), 60);
}

/// Scales a case up to five nodes and N = 3. Returns `None` unless it lists the owners of a smaller cluster.
fn scale_to_five_nodes(mut case: Json) -> Option<Json> {
    let cluster = &mut case["scenario"]["cluster"];
    let members = cluster["nodes"].as_array()?.iter().filter(|node| node["member"] != false).count();
    let replicas = cluster["replication"].get("n").map_or(Some(3), Json::as_u64)?;
    if members > 5 || replicas > 3 || (members, replicas) == (5, 3) {
        return None;
    }
    for list in ["/nodes", "/ring/owners"] {
        cluster
            .pointer_mut(list)?
            .as_array_mut()?
            .extend(["W", "X", "Y", "Z"][..5 - members].iter().map(|name| json!(name)));
    }
    cluster["replication"]["n"] = json!(3);
    Some(case)
}
