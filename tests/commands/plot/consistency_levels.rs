//! Tests that setting names and figures show the clients' consistency levels, which may differ from the cluster's.

use serde_json::{Value as Json, json};

use super::trade_offs::{fixture, swept};
use crate::common::Folder;

/// Returns a scenario with N=3 and W=3, an axis on R, and one client group with W=1.
fn own_w() -> Json {
    let mut scenario = fixture("own-w", 1);
    scenario["duration"] = json!("1s");
    scenario
}

fn add_group(scenario: &mut Json, mix: &str) {
    let group = json!({ "name": "other", "arrival": { "open": { "rate": "50/s" } }, "mix": { mix: 1 } });
    scenario["clients"].as_array_mut().expect("a list").push(group);
}

/// Returns R, W and the overlap flag for each cell of the quorum grid.
fn cells(folder: &Folder) -> Vec<String> {
    folder.ok("plot out --figure quorums -o cells.csv");
    folder
        .table("cells.csv")
        .iter()
        .map(|cell| format!("{} W={} {}", cell["series"], cell["x"], cell["overlap"]))
        .collect()
}

fn name(folder: &Folder, setting: usize) -> Json {
    folder.json("out/summary.json")["settings"][setting]["name"].clone()
}

#[test]
fn the_level_of_the_only_writers_replaces_that_of_the_cluster() {
    let mut scenario = own_w();
    add_group(&mut scenario, "get");
    let folder = swept(&scenario);
    assert_eq!(cells(&folder), ["R=1 W=1 0", "R=2 W=1 0", "R=3 W=1 1"]);
    assert_eq!(name(&folder, 1), "N=3 R=2 W=1");
}

#[test]
fn where_groups_differ_all_levels_are_named_and_the_weakest_decides_the_overlap() {
    let mut scenario = own_w();
    add_group(&mut scenario, "put");
    let folder = swept(&scenario);
    assert_eq!(cells(&folder), ["R=1 W=1&3 0", "R=2 W=1&3 0", "R=3 W=1&3 1"]);
    assert_eq!(name(&folder, 0), "N=3 R=1 W=1&3");
}

#[test]
fn an_axis_on_the_level_of_a_group_has_curves() {
    let mut scenario = own_w();
    scenario["sweep"]["axes"][0] = json!({ "name": "reads", "path": "clients.app.r", "values": ["one", "all"] });
    let folder = swept(&scenario);
    assert_eq!(cells(&folder), ["R=one W=1 0", "R=all W=1 1"]);
    folder.ok("plot out --figure trade-off -o curves.csv");
    assert_eq!(folder.table("curves.csv").len(), 2);
}

#[test]
fn an_axis_on_a_level_that_clients_override_is_not_shown_as_their_level() {
    let mut scenario = own_w();
    scenario["sweep"]["axes"][0] = json!({ "name": "w", "path": "cluster.replication.w", "values": [2, 3] });
    let folder = swept(&scenario);
    assert_eq!(name(&folder, 1), "cluster.replication.w=3");
    folder.refused("plot out --figure quorums", 2, "R or W");
}
