//! Tests the drill table in stored results, and how its values are displayed.

use dynamo_sim::Scenario;
use serde_json::{Value as Json, json};

use super::{cluster, scenario_folder};

/// Returns a single-region scenario with one case for each `(label, nodes to crash)` pair.
fn with_cases(cases: &[(&str, Json)]) -> Json {
    let mut scenario = cluster(&["east"], 200, 100);
    let point = |(label, nodes): &(&str, Json)| {
        let crash = json!({ "at": "1s", "for": "2s", "crash": { "nodes": nodes, "announced": true } });
        json!({ "label": label, "set": { "script": [crash] } })
    };
    scenario["duration"] = "4s".into();
    scenario["cluster"]["membership"] = json!({ "admits_clients_after": "0s" });
    scenario["sweep"] =
        json!({ "axes": [{ "name": "drill", "cases": true, "points": cases.iter().map(point).collect::<Vec<_>>() }] });
    scenario
}

/// Each rack has one replica of every key, so a quorum survives the loss of one rack, but never of two.
#[test]
fn multi_target_drill_shows_worst_target() {
    let two_racks = json!(["rack:east-0", "rack:east-1"]);
    let folder = scenario_folder(&with_cases(&[
        ("down", json!("n1")),
        ("down:two", two_racks),
        ("down:one", json!("rack:east-2")),
    ]));
    let output =
        folder.assert_exit("sweep x.json -j 1 -o out", 0, &["down east-0 and east-1 2 s, worst of 3 100% for 2 s"]);
    assert!(!output.contains("down n1") && !output.contains("east-2"), "{output}");
    folder.assert_exit("report out --text --details", 0, &["down n1 2 s 0", "down east-2 2 s 0"]);
    let rows = folder.json("out/summary.json")["cases"][0]["rows"].clone();
    assert_eq!([0, 1, 2].map(|index| rows[index]["worst"] == true), [false, true, false]);
    folder.run_ok("report out -o out.html");
    let figure = folder.read("out.html");
    assert!(figure.contains("data-setting=\"1\"") && !figure.contains("data-setting=\"0\""));
}

/// Local quorums overlap within a region, so without faults a read can miss only a write from the other region. Such a
/// write is in flight for 30 ms, and each region writes each of the 100 keys 0.25 times a second. So 0.03 × 0.25 =
/// 0.75% of the roughly 500 reads are stale.
#[test]
fn rare_stale_reads_are_attributed_to_cross_region_writes() {
    let mut scenario = cluster(&["east", "west"], 100, 100);
    let folder = scenario_folder(&scenario);
    let expected = ["% –", "All stale reads", "another region"];
    folder.assert_exit("drill x.json none=5s -j 1 -o out", 0, &expected);
    let stale = &folder.json("out/summary.json")["cases"][0]["rows"][0]["stale_during"]["fraction"];
    folder.assert_exit("report out --text", 0, &[&format!("none 0 ≈{:.1}", 100.0 * stale.as_f64().unwrap())]);
    // All clients in one region, at levels that do not overlap.
    scenario["clients"][0]["location"] = "region:east".into();
    scenario["clients"][0]["keys"]["uniform"]["count"] = 1.into();
    scenario["cluster"]["replication"] = json!({ "r": "local_one", "w": "local_one" });
    scenario["network"]["within_region"] = json!({ "exponential": { "mean": "5ms" } });
    let drills = Scenario::from_text(&scenario.to_string()).and_then(|scenario| scenario.drills(&["none=1s"]));
    let sweep = drills.and_then(|drills| drills.scenario().sweep()).expect("it runs");
    let row = &sweep.cases()[0].rows[0];
    assert!(row.stale_total > 0 && row.stale_remote == 0, "{row:?}");
}

#[test]
#[ignore = "slow"]
fn report_lists_drills_without_timeline() {
    let mut scenario = cluster(&["east"], 100, 100_000);
    scenario["cluster"]["data"] = "10GB".into();
    let folder = scenario_folder(&scenario);
    folder.assert_exit("drill x.json none=5s add-node -j 1 -o out", 0, &["The last drill is sampled"]);
    folder.run_ok("report out -o out.html");
    let page = folder.read("out.html");
    assert!(page.contains("to draw: add-node.") && !page.contains("data-setting=\"1\""));
}

/// The hints for n1 wait from the end of its pause at 2 s until a step sends them at 12 s.
#[test]
fn short_transfer_does_not_hide_longer_recovery() {
    let mut script = vec![json!({ "at": "1s", "for": "1s", "pause": "n1" }), json!({ "at": "13s", "join": "n5" })];
    script.extend(["n2", "n3", "n4"].map(|node| json!({ "at": "12s", "run": { "task": "hints", "node": node } })));
    let scenario = json!({ "version": 2, "duration": "25s",
        "cluster": { "nodes": 4, "spares": 1, "detector": "perfect", "hints": { "scan_every": "never" } },
        "clients": [{ "rate": "20/s", "keys": 10, "mix": { "put": 1 } }],
        "sweep": { "seeds": 1, "axes": [{ "name": "drill", "cases": true, "points": [{ "label": "both", "set": { "script": script } }] }] } });
    scenario_folder(&scenario).assert_exit("sweep x.json -o out", 0, &["+10 s for hints"]);
}
