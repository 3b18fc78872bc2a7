//! Tests the `drill` command line and the sweep that it generates.

use serde_json::json;

use super::{cluster, scenario_folder};
use crate::common::{Folder, assert_same_files, folder, root};

/// Dynamo as described in the paper, in one region, with closed-loop clients.
const PAPER: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 4, "versioning": "dotted" },
  "clients": [ { "name": "app", "count": 2, "arrival": { "closed": { "think": "100ms" } } } ] }"#;

fn labels(folder: &Folder, file: &str) -> Vec<String> {
    let points = folder.json(file)["sweep"]["axes"][0]["points"].clone();
    points.as_array().expect("a list").iter().map(|point| point["label"].as_str().expect("a text").into()).collect()
}

#[test]
fn inapplicable_drills_are_listed_with_reason() {
    let folder = folder(&[("x.json", PAPER)]);
    let expected = [
        "rack-down (there is one rack)",
        "region-down, region-cut (there is one region)",
        "add-node, replace-node, long-outage (without `cluster.data`)",
        "hides stalls",
    ];
    folder.assert_exit("drill x.json -o out", 0, &expected);
    assert_eq!(
        labels(&folder, "out/scenario.json"),
        ["none", "node-down", "node-pause", "node-slow", "rolling-restart"]
    );
    assert!(!folder.assert_exit("plot out --format svg", 0, &["drills.svg"]).contains("no data"));
    assert!(folder.read("figures/drills.svg").contains("rolling-restart"));
}

#[test]
#[ignore = "slow"]
fn every_store_gets_valid_drills() {
    for store in ["cassandra-4.1", "cassandra-5.0", "scylladb-6", "riak-3"] {
        let folder = scenario_folder(&json!({ "version": 1, "store": store, "duration": "1s",
            "cluster": { "nodes": 6, "data": "1TB", "transfer": { "throttle": "50MB/s" }, "hints": { "throttle": "1MB/s" },
                "storage": { "throughput": "200MB/s" } },
            "clients": [ { "name": "app", "arrival": { "open": { "rate": "100/s" } } } ] }));
        folder.run_ok("drill x.json --write drills.json");
        assert!(
            labels(&folder, "drills.json").ends_with(&["add-node", "replace-node", "long-outage"].map(String::from))
        );
        folder.run_ok("validate drills.json");
    }
}

#[test]
#[ignore = "slow"]
fn every_example_gets_valid_drills_or_a_reason() {
    const REASONS: [&str; 3] = ["at least one client group", "set `loop`", "--max-memory"];
    let mut valid_count = 0;
    for file in crate::common::json_files(root().join("scenarios")) {
        let drills = dynamo_sim::Scenario::load(&file).and_then(|scenario| scenario.drills(&[]));
        match drills.and_then(|drills| drills.scenario().validate()).map_err(|error| error.to_string()) {
            Ok(_) => valid_count += 1,
            Err(why) => assert!(REASONS.iter().any(|reason| why.contains(reason)), "{file:?}: {why}"),
        }
    }
    assert!(valid_count > 20, "{valid_count}");
}

#[test]
fn drills_target_region_with_clients() {
    let folder = scenario_folder(&cluster(&["east", "west"], 20, 100));
    for (region, node) in [("east", "n1"), ("west", "n7")] {
        folder.run_ok(&format!(
            "drill x.json node-down --set clients.app.location=region:{region} --write {region}.json"
        ));
        let step = &folder.json(&format!("{region}.json"))["sweep"]["axes"][0]["points"][1]["set"]["script"][0];
        assert_eq!(step["crash"]["nodes"], node);
    }
}

#[test]
fn invalid_drills_are_rejected() {
    let folder = folder(&[("x.json", PAPER)]);
    let owners = r#"--set cluster.ring={"owners":["n1","n2","n3","n4"]} --set cluster.transfer.throttle=1MB/s"#;
    for (arguments, expected) in [
        ("node-dwn", &["`node-down`"][..]),
        ("node-down=5", &["node-down:", "unit"]),
        ("node-down=31d", &["1s to 30d"]),
        ("region-cut", &["region-cut:", "one region"]),
        ("add-node --set cluster.data=100TB --set cluster.transfer.throttle=1MB/s", &["30 d"]),
        ("--set duration=5s", &["duration:", "replace"]),
        (&format!("add-node --set cluster.data=1GB {owners}"), &["add-node:", "no partition"]),
    ] {
        folder.assert_exit(&format!("drill x.json {arguments}"), 2, expected);
    }
}

#[test]
fn bound_must_hold_in_every_drill() {
    let folder = scenario_folder(&cluster(&["east"], 20, 100));
    let drill = "drill x.json none=1s node-down=5s node-slow=5s --force --require ops.success>=99%";
    folder.assert_exit(drill, 0, &["✓ ops.success", "expected ≥ 99%"]);
    folder.assert_exit(
        &format!("{drill} --set cluster.replication.w=all"),
        1,
        &["violated in 1 of 3", "drill=node-down"],
    );
}

#[test]
fn sharded_drills_produce_identical_tables() {
    let folder = scenario_folder(&cluster(&["east", "west"], 20, 100));
    folder.run_ok("drill x.json none=1s region-down=5s -o whole");
    folder.run_ok("drill x.json none=1s region-down=5s --write drills.json");
    folder.run_ok("sweep drills.json --shard 1/2 -o one");
    folder.run_ok("sweep drills.json --shard 2/2 -o two");
    folder.assert_exit("merge drills.json one two -o merged", 0, &["region-down east 5 s"]);
    let [mut whole, mut merged] = ["whole", "merged"].map(|directory| folder.files(directory));
    [&mut whole, &mut merged].into_iter().for_each(|files| files.retain(|name, _| name.ends_with(".csv")));
    assert!(whole.contains_key("regions.csv") && whole.contains_key("timelines.csv"));
    assert_same_files(&whole, &merged);
}

/// With R = 3 reads fail while a node is down, and with R = 1 and W = 2 they are stale once it is back.
#[test]
#[ignore = "slow"]
fn choose_requires_bounds_in_every_fault_case() {
    let mut scenario = cluster(&["east"], 100, 50);
    let crash = json!([{ "at": "1s", "for": "2s", "crash": { "nodes": "rack:east-0", "announced": true } }]);
    scenario["duration"] = "6s".into();
    scenario["cluster"]["membership"] = json!({ "admits_clients_after": "0s" });
    scenario["sweep"] = json!({ "axes": [
        { "name": "r", "path": "cluster.replication.r", "values": [1, 3, 2] },
        { "name": "case", "cases": true,
          "points": [ { "label": "calm", "set": {} }, { "label": "crash", "set": { "script": crash } } ] },
    ] });
    let bounds = "--require ops.success>=95% --require stale.fraction<3%";
    let expected = ["N=3 R=2 W=local_quorum is the cheapest", "crash: stale.fraction", "crash: ops.success"];
    scenario_folder(&scenario).assert_exit(&format!("choose x.json {bounds} --budget 10"), 0, &expected);
}

#[test]
fn old_drill_results_can_be_plotted_and_reported() {
    for format in ["format-6", "format-7"] {
        let folder = folder(&[]);
        crate::common::copy(&crate::common::released_path(format).join("drills"), &folder.join("drills"));
        folder.assert_exit("plot drills --format svg", 0, &["drills.svg"]);
        folder.assert_exit("report drills --text", 0, &["node-pause n3 1 s"]);
        folder.run_ok("report drills");
    }
}
