//! Tests bounds in `drill` and `choose` when regions or client groups behave differently.

use dynamo_sim::Fit;
use serde_json::json;

use super::{choose_with_budget, scenario_with_overrides};
use crate::common::{assert_has_all, assert_line, folder, one_line, read};

#[test]
fn drill_checks_required_bounds_per_region() {
    let place = folder(&[("x.json", &read("tests/data/bounds/two-regions.json"))]);
    // Half of the clients are in the region that is down. All of their operations fail, which is 50% of the total.
    let bounds = ["get.latency.p99 in during<20ms", "ops.success in during>=40%", "get.latency_ok.p90 in during<20ms"];
    let mut drill = place.command("drill x.json region-down -o out");
    let output = drill.args(bounds.iter().flat_map(|bound| ["--require", bound])).output().expect("it runs");
    let screen = crate::common::combined_output(&output);
    assert_eq!(crate::common::status(&output), 1, "{screen}");
    assert_line(&screen, &["100% of gets", "failed", "1%"]);
    assert_has_all(&one_line(&screen), &["✗ ops.success", "✓ get.latency_ok.p90", "in region "]);
    // No bound covers puts. Puts in the surviving region wait for its local replicas, and half of all puts fail.
    let during = place.table("out/windows.csv").into_iter().find(|row| row["window"] == "during").expect("it was open");
    let failed: f64 = during["pooled.put.failed.fraction"].parse().expect("the latencies of the drill are stored");
    assert!((failed - 0.5).abs() < 0.03, "{failed}");
}

#[test]
fn choose_checks_fault_cases_per_region() {
    let mut scenario = crate::common::read_json("tests/data/bounds/two-regions.json");
    // Region b has a fiftieth of the load, and its nodes take 50 ms per read instead of 1 ms.
    let group = |name: &str, rate: &str| json!({ "name": name, "location": format!("region:{name}"), "arrival": { "open": { "rate": rate } }, "mix": { "get": 1 } });
    let slow = json!([{ "at": "0s", "slow": { "nodes": "region:b", "storage": 50 } }]);
    (scenario["duration"], scenario["clients"]) = ("1s".into(), json!([group("a", "490/s"), group("b", "10/s")]));
    scenario["cluster"]["storage"] = json!({ "read": "1ms", "workers": "unlimited" });
    scenario["sweep"] = json!({ "axes": [{ "name": "case", "cases": true, "points": [{ "label": "slow", "set": { "script": slow } }] }] });
    let place = folder(&[("x.json", &scenario.to_string())]);
    let choose =
        "choose x.json --budget 5 --set cluster.replication.r=local_quorum --set cluster.replication.w=local_quorum";
    place.assert_exit(
        &format!("{choose} --require get.latency.p90<20ms -o slow"),
        1,
        &["get.latency.p90 in region b is 5"],
    );
    place.run_ok(&format!("{choose} --require get.latency.p50<60ms -o fast"));
}

#[test]
fn choose_warns_when_small_group_violates_bound() {
    let fixed = [("cluster.replication.n", "3"), ("cluster.replication.r", "1"), ("cluster.replication.w", "1")];
    let answer = choose_with_budget(scenario_with_overrides("own-levels", &fixed), "ops.success>=98%", 5);
    assert_eq!(answer.settings[0].fit, Fit::Meets, "0.75 % of all operations fail");
    let warning = answer.warnings.iter().find_map(|warning_text| {
        warning_text.strip_prefix("with N=3 R=1 W=1, ops.success for client group billing is ")
    });
    let success: f64 = warning.and_then(|rest| rest.split('%').next()?.parse().ok()).expect("the group is named");
    assert!((success - 25.0).abs() < 12.0, "{success}");
    assert!(!answer.warnings.concat().contains("client group app"), "{:?}", answer.warnings);
}

#[test]
fn choose_omits_read_level_if_all_groups_override_it() {
    let overrides = [("clients.app.r", "quorum"), ("clients.app.arrival.open.rate", "50/s"), ("script", "[]")];
    let scenario =
        scenario_with_overrides("own-levels", &overrides).require("ops.success>=90%").expect("it is a bound");
    let sweep = scenario.budget(5).choose().expect("it is valid");
    let answer = sweep.answer().expect("a choice has one");
    assert!(answer.statement.starts_with("N=2 R=own W=1 is the cheapest"), "{}", answer.statement);
    assert!(sweep.notices().iter().any(|notice| notice.contains("their own `r` (app, billing)")));
}
