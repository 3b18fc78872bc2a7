//! Tests that setting names and figures show the clients' consistency levels, which may differ from the cluster's.

use serde_json::{Value as Json, json};

use super::trade_offs::{fixture, run_sweep};
use crate::common::Folder;

/// Returns a scenario with N=3 and W=3, an axis on R, and one client group with W=1.
fn scenario_with_client_w() -> Json {
    let mut scenario = fixture("own-w", 1);
    scenario["duration"] = json!("1s");
    scenario
}

fn add_group(scenario: &mut Json, mix: &str) {
    let group = json!({ "name": "other", "arrival": { "open": { "rate": "50/s" } }, "mix": { mix: 1 } });
    scenario["clients"].as_array_mut().expect("a list").push(group);
}

/// Returns R, W and the overlap flag for each cell of the quorum grid.
fn quorum_cells(folder: &Folder) -> Vec<String> {
    folder.run_ok("plot out --figure quorums -o cells.csv");
    folder
        .table("cells.csv")
        .iter()
        .map(|cell| format!("{} W={} {}", cell["series"], cell["x"], cell["overlap"]))
        .collect()
}

fn setting_name(folder: &Folder, setting: usize) -> Json {
    folder.json("out/summary.json")["settings"][setting]["name"].clone()
}

#[test]
fn sole_writer_level_overrides_cluster_level() {
    let mut scenario = scenario_with_client_w();
    add_group(&mut scenario, "get");
    let folder = run_sweep(&scenario);
    assert_eq!(quorum_cells(&folder), ["R=1 W=1 0", "R=2 W=1 0", "R=3 W=1 1"]);
    assert_eq!(setting_name(&folder, 1), "N=3 R=2 W=1");
}

#[test]
fn mixed_levels_are_all_named_and_weakest_decides_overlap() {
    let mut scenario = scenario_with_client_w();
    add_group(&mut scenario, "put");
    let folder = run_sweep(&scenario);
    assert_eq!(quorum_cells(&folder), ["R=1 W=1&3 0", "R=2 W=1&3 0", "R=3 W=1&3 1"]);
    assert_eq!(setting_name(&folder, 0), "N=3 R=1 W=1&3");
}

#[test]
fn client_level_axis_gets_trade_off_curves() {
    let mut scenario = scenario_with_client_w();
    scenario["sweep"]["axes"][0] = json!({ "name": "reads", "path": "clients.app.r", "values": ["one", "all"] });
    let folder = run_sweep(&scenario);
    assert_eq!(quorum_cells(&folder), ["R=one W=1 0", "R=all W=1 1"]);
    folder.run_ok("plot out --figure trade-off -o curves.csv");
    assert_eq!(folder.table("curves.csv").len(), 2);
}

#[test]
fn overridden_cluster_level_is_not_shown_as_client_level() {
    let mut scenario = scenario_with_client_w();
    scenario["sweep"]["axes"][0] = json!({ "name": "w", "path": "cluster.replication.w", "values": [2, 3] });
    let folder = run_sweep(&scenario);
    assert_eq!(setting_name(&folder, 1), "cluster.replication.w=3");
    folder.assert_refused("plot out --figure quorums", 2, "R or W");
}
