//! Tests that `check` injects faults where they can have an effect, and counts only effective faults as tried.

use dynamo_sim_core::cluster::{Action, Fault};
use serde_json::{Value as Json, json};

use super::harms::{find_harm, run_json};
use crate::common::{assert_line, config, folder};

/// The application assigns timestamps. A clock that steps back by 2 s gives the later of two writes the older timestamp.
const SKEW: &str = r#"{ "version": 1, "store": "cassandra-4.1", "duration": "3s", "settle": "2s",
  "cluster": { "nodes": 4, "replication": { "r": "quorum", "w": "quorum" }, "versioning": { "last_write_wins": { "tick": "1ns" } } },
  "clients": [
    { "name": "readers", "arrival": { "open": { "rate": "50/s" } }, "keys": { "uniform": { "count": 5 } }, "mix": { "get": 1 } },
    { "name": "writers", "arrival": { "open": { "rate": "50/s" } }, "keys": { "uniform": { "count": 5 } }, "mix": { "put": 1 } } ],
  "chaos": { "present": 1, "skew": { "by": "2s", "every": "1s", "for": "500ms" },
    "crash": "off", "pause": "off", "slow": "off", "cut": "off", "link": "off" },
  "expect": [ { "metric": "stale.reads", "equals": 0 } ] }"#;

/// Returns the `faults` report of `check` for `steps`, with nine members, four spares, and clients that stop after 2 s.
fn fault_report(steps: &str) -> Json {
    let text = format!(
        r#"{{ "version": 1, "duration": "10s", "cluster": {{ "nodes": 9, "spares": 4 }}, "script": [{steps}],
          "clients": [ {{ "name": "app", "operations": 20, "arrival": {{ "closed": {{ "think": "100ms" }} }} }} ] }}"#
    );
    run_json(&folder(&[("a.json", &text)]), "check a.json --seeds 1")["faults"].clone()
}

#[test]
fn skew_targets_clocks_that_assign_timestamps() {
    let skewed = |set: &[(&str, &str)]| {
        let steps = config(SKEW, set, 1).steps;
        let Action::Fault(Fault::Skew { nodes, clients, .. }) = &steps[0].action else { panic!("{steps:?}") };
        (nodes.len(), clients.iter().map(|group| group.index()).collect::<Vec<_>>())
    };
    assert_eq!(skewed(&[]), (1, vec![1]));
    assert_eq!(skewed(&[("cluster.versioning.last_write_wins.clock", "node")]), (1, vec![]));
    assert_eq!(skewed(&[("chaos.skew.among", "client:readers")]), (0, vec![0]));

    let directory = folder(&[("skew.json", SKEW)]);
    let tried = "Faults tried";
    let effective = directory.run_expecting("check skew.json --seeds 1 -j 1 --details", 1);
    assert_line(&effective, &[tried, "clock skew", "1 run"]);
    assert_line(&effective, &["cause", "triggered by clock skew"]);

    let ineffective = directory.run_expecting("check skew.json --seeds 1 -j 1 --details --set chaos.skew.among=n1", 0);
    assert_line(&ineffective, &["No fault", "effect"]);
    assert_line(&ineffective, &["clock skew", "no effect"]);
    assert!(!ineffective.contains(tried), "{ineffective}");
}

#[test]
fn ineffective_fault_does_not_count_as_tried() {
    let tried =
        |at: &str, fault: &str| fault_report(&format!(r#"{{ "at": "{at}", "for": "3s", {fault} }}"#))["tried"].clone();
    let cut = r#""cut": { "between": [["n1", "n2"], ["n3", "n4", "n5", "n6", "n7", "n8", "n9"]] }"#;
    assert_eq!((tried("1s", cut), tried("6s", cut)), (json!({ "cut": 1 }), json!({})));
    assert_eq!(tried("1s", r#""crash": { "nodes": "n13", "disk": "lost" }"#), json!({}));
    assert_eq!(tried("1s", r#""slow": { "nodes": "n1", "storage": 10 }"#), json!({}), "disk latency is not modelled");
    // Data can be lost even when no client is running.
    assert_eq!(tried("6s", r#""crash": { "nodes": "n1", "disk": "lost" }"#), json!({ "lost_disk": 1 }));
}

#[test]
fn down_at_once_counts_only_ring_members() {
    let all = fault_report(r#"{ "at": "1s", "for": "1s", "crash": { "nodes": "all" } }"#);
    assert_eq!((&all["down_at_once"], all["not_tried"].get("outage")), (&json!(9), None));
    let third = r#"{ "at": "8s", "for": "1s", "crash": { "nodes": ["n3", "n4"] } }"#;
    for back in [r#""replace": { "node": "n2", "with": "n10", "via": "n1" }"#, r#""restart": { "nodes": "n2" }"#] {
        let steps =
            format!(r#"{{ "at": "1s", "crash": {{ "nodes": ["n2", "n11"] }} }}, {{ "at": "2s", {back} }}, {third}"#);
        assert_eq!(fault_report(&steps)["down_at_once"], 2, "{back}");
    }
}

#[test]
fn reports_untried_rack_failures() {
    // With three replicas in two racks, one rack holds two replicas of each key, and no quorum survives its failure.
    let racks = r#"{ "version": 2, "duration": "4s", "settle": "2s",
      "cluster": { "nodes": [ { "name": "a", "count": 4, "rack": "a" }, { "name": "b", "count": 2, "rack": "b" } ],
        "detector": "perfect", "replication": { "quorum": "strict" } },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "50/s" } }, "retries": 2, "mix": { "get": 1 } } ],
      "chaos": { "present": 1, "down_at_once": 1, "pause": "off", "cut": "off", "slow": "off", "link": "off" },
      "expect": [ { "metric": "ops.success", "at_least": 0.99 } ] }"#;
    let directory = folder(&[("racks.json", racks)]);
    directory.assert_exit("check racks.json --seeds 2 -j 1 --details", 0, &["each rack --set chaos.crash.scope=rack"]);
    directory.run_expecting("check racks.json --seeds 2 --set chaos.crash.scope=rack", 1);
    let down = |rack: &str, at: &str| format!(r#"{{"at":"{at}","for":"1s","crash":{{"nodes":"rack:{rack}"}}}}"#);
    for (steps, is_left_out) in [(down("b", "1s"), true), ([down("a", "1s"), down("b", "2500ms")].join(","), false)] {
        let check =
            run_json(&directory, &format!("check racks.json --seeds 1 --set chaos=null --set script=[{steps}]"));
        assert_eq!(check["faults"]["not_tried"].get("rack").is_some(), is_left_out, "{check}");
    }
}

#[test]
fn suggests_options_for_client_group_that_faults_missed() {
    // The `import` clients write to all three owners, so they fail while any owner is down. But they run for only 0.5 s
    // of the 60 s, before the random faults begin.
    let job = r#"{ "version": 2, "duration": "60s", "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict" } },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "2/s" } }, "mix": { "get": 1 } },
        { "name": "import", "w": "all", "stop": "500ms", "arrival": { "open": { "rate": "100/s" } }, "mix": { "put": 1 } } ],
      "chaos": { "faults": ["cut"], "from": "1s" },
      "expect": [ { "metric": "put.success", "equals": 1 } ] }"#;
    let directory = folder(&[("job.json", job)]);
    let check = run_json(&directory, "check job.json --seeds 4");
    let options = check["faults"]["not_tried"]["clients.import"].as_str().unwrap_or_else(|| panic!("{check}"));
    let aimed = run_json(&directory, &format!("check job.json --seeds 4 {options}"));
    assert_eq!((&check["seeds"]["failing"], aimed["faults"]["not_tried"].get("clients.import")), (&json!(0), None));
    assert!(aimed["seeds"]["failing"] != 0 && !find_harm(&aimed, "failed_operations").is_null(), "{aimed}");
}
