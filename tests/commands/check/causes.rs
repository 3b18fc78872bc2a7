//! Tests that `check` names a cause only if it was recorded or shown by experiment, and identifies harms that also
//! occur without faults.

use serde_json::{Value as Json, json};

use super::harms::{find_harm, run_json};
use super::json_output;
use crate::common::{copy_fixtures, folder, folder_with_scenario, text};

/// Only the `reports` clients can read stale data: their R + W = 1 + 2 is not greater than N = 3, unlike the R + W = 4
/// of `app`. Lost messages make such reads frequent.
const LEVELS: &str = r#"{ "version": 1, "store": "cassandra-4.1", "duration": "6s",
  "cluster": { "nodes": 4, "replication": { "r": "quorum", "w": "quorum" }, "storage": { "flush": "before_ack" } },
  "network": { "connections": { "recovers_losses": false } },
  "clients": [
    { "name": "app", "count": 2, "arrival": { "open": { "rate": "40/s" } }, "keys": { "uniform": { "count": 10 } }, "mix": { "get": 1, "put": 1 } },
    { "name": "reports", "r": "one", "arrival": { "open": { "rate": "20/s" } }, "keys": { "uniform": { "count": 10 } }, "mix": { "get": 1 } } ],
  "expect": [ { "metric": "stale.reads", "equals": 0 } ] }"#;

/// The quorums overlap, but a replica that misses a delete keeps its value for longer than the others keep the tombstone.
const REAPED: &str = r#"{ "version": 2, "duration": "30s", "chaos": ["crash"],
  "cluster": { "nodes": 3, "replication": { "quorum": "strict" }, "hints": "off", "deletes": { "tombstone": { "keep": "1s" } } },
  "clients": [ { "count": 6, "rate": "40/s", "keys": 50, "mix": { "get": 0.5, "update": 0.3, "delete": 0.2 } } ] }"#;

/// During the partition, each half can serve every key: from an owner because R = W = 1, and from stand-ins because the
/// quorum is sloppy.
const TWO_CAUSES: &str = r#"{ "version": 1, "duration": "3s",
  "cluster": { "nodes": 4, "replication": { "r": 1, "w": 1 }, "versioning": "dotted", "detector": "perfect", "read_repair": "off" },
  "clients": [ { "name": "app", "count": 4, "arrival": { "open": { "rate": "100/s" } }, "keys": { "uniform": { "count": 10 } },
    "mix": { "get": 1, "update": 1 } } ],
  "script": [ { "at": "1s", "for": "1s", "cut": { "between": [["n1", "n2"], ["n3", "n4"]] } } ] }"#;

/// The node can serve only 100 of the 200 reads that arrive per second.
const OVERLOADED: &str = r#"{ "version": 1, "duration": "3s",
  "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "read": "10ms", "queue": { "limit": 5 } } },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "200/s" } }, "mix": { "get": 1 } } ],
  "script": [ { "at": "1s", "for": "100ms", "pause": { "nodes": "n1" } } ] }"#;

#[test]
#[ignore = "slow"]
fn blames_weak_consistency_level_and_suggests_working_fix() {
    let directory = folder(&[("levels.json", LEVELS)]);
    let command = "check levels.json --seeds 6";
    let screen = directory.assert_exit(&format!("{command} -j 1"), 1, &["fixed by --set clients.reports.r=quorum"]);
    let parallel = directory.assert_exit(&format!("{command} -j 2"), 1, &[]);
    assert_eq!(screen.split("digest").next(), parallel.split("digest").next());
    directory.assert_exit(
        &format!("{command} -j 1 --details --set clients.reports.r=quorum"),
        0,
        &["Not seen: lost writes, stale reads"],
    );
}

#[test]
#[ignore = "slow"]
fn blames_stale_reads_on_tombstone_expiry_not_levels() {
    let directory = folder(&[("reaped.json", REAPED)]);
    let check = run_json(&directory, "check reaped.json --seeds 8");
    let set = &find_harm(&check, "stale_reads")["gone_with"]["set"];
    assert_eq!(set["cluster.deletes.tombstone.keep"], "forever", "{check}");
    assert!(set["cluster.replication.r"].is_null() && set["cluster.replication.w"].is_null(), "{set}");
    assert!(check["experiment_runs"].as_u64().is_some_and(|runs| runs <= 50), "{check}");
}

#[test]
fn names_joint_causes_but_no_unrelated_setting() {
    let directory = folder(&[("two.json", TWO_CAUSES)]);
    let check = run_json(&directory, "check two.json --seeds 2");
    let both = json!({ "cluster.replication.r": "quorum", "cluster.replication.w": "quorum", "cluster.replication.quorum": "strict" });
    let fix = &find_harm(&check, "stale_reads")["gone_with"];
    assert_eq!((&fix["set"], &fix["after"]), (&both, &json!(0)), "{check}");
}

#[test]
fn single_anomaly_gets_no_fix_and_clean_run_no_experiments() {
    let once = r#"{ "version": 2, "cluster": { "nodes": ["A", "B"], "replication": { "n": 2, "r": 1, "w": 1 } }, "script": [
      { "at": "0s", "client": "z", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A"] } },
      { "at": "50ms", "client": "y", "get": { "key": "K", "via": "B", "reaches": ["B"] } } ] }"#;
    let directory = folder(&[("once.json", once), ("slow.json", OVERLOADED)]);
    let check =
        run_json(&directory, "check once.json --seeds 1 --set cluster.coordination.write_coordinator=contacted");
    let stale = find_harm(&check, "stale_reads");
    assert!(stale["cause"].as_str().is_some_and(|cause| cause.contains("need not overlap")), "{check}");
    assert_eq!((&stale["total"], &stale["gone_with"]), (&json!(1), &json!(null)));
    let quiescent = run_json(&directory, "check slow.json --seeds 1 --set cluster.storage.read=0s");
    assert_eq!((&quiescent["harms"], &quiescent["experiment_runs"]), (&json!([]), &json!(0)));
}

#[test]
fn failures_from_overload_are_not_blamed_on_concurrent_faults() {
    let directory = folder(&[("slow.json", OVERLOADED)]);
    let check = run_json(&directory, "check slow.json --seeds 1");
    let failed = find_harm(&check, "failed_operations");
    let [total, operations] = ["total", "operations"].map(|key| failed["without_faults"][key].as_f64().expect(key));
    assert!((0.42..0.56).contains(&(total / operations)), "{check}");
    assert_eq!(failed["gone_with"]["set"], json!({ "cluster.storage.workers": "unlimited" }), "{check}");
    directory.assert_exit("check slow.json --seeds 1 --details", 0, &["; also without faults ("]);
}

fn harm_cause(check: &Json, kind: &str) -> String {
    let harm = check["harms"].as_array().unwrap().iter().find(|harm| harm["kind"] == kind);
    harm.unwrap_or_else(|| panic!("no {kind}: {check}"))["cause"].as_str().unwrap().into()
}

#[test]
fn blames_sequential_client_anomalies_on_clock_skew() {
    for (name, kind) in [("skew-cause", "stale_reads"), ("lww", "lost_writes")] {
        let cause = harm_cause(
            &json_output(&folder_with_scenario(&format!("check/{name}")), "check s.json --seeds 3 --set duration=4s"),
            kind,
        );
        assert!(cause.ends_with("(triggered by clock skew)") && !cause.contains("concurrent"), "{name}: {cause}");
    }
}

#[test]
fn blames_timeouts_on_responsible_fault_only() {
    let script =
        r#"[{"at":"1s","for":"2s","pause":{"nodes":"n1"}},{"at":"0s","for":"1s","slow":{"nodes":"n2","network":2}}]"#;
    let cause = harm_cause(
        &json_output(
            &folder_with_scenario("compare/regressions/dilute"),
            &format!("check s.json --seeds 2 --set script={script}"),
        ),
        "failed_operations",
    );
    assert!(
        cause.ends_with("(triggered by pauses)") && !cause.contains("slow") && !cause.contains("timeouts"),
        "{cause}"
    );
}

#[test]
fn finds_cause_that_is_a_sweep_axis() {
    let [with_sweep, without_sweep] = ["", " --set sweep=null --set cluster.replication.r=1"].map(|set| {
        harm_cause(
            &json_output(&folder_with_scenario("check/axis-cause"), &format!("check s.json --as-is --seeds 3{set}")),
            "stale_reads",
        )
    });
    assert!(with_sweep == without_sweep && with_sweep.contains("need not overlap"), "{with_sweep}; {without_sweep}");
}

#[test]
#[ignore = "slow"]
fn blames_resurrected_items_on_sibling_union() {
    assert!(
        harm_cause(&json_output(&folder(&[]), "check chaos --seeds 1"), "returning_deletes")
            .contains("siblings by union")
    );
}

#[test]
#[ignore = "slow"]
fn each_violation_has_cause_and_repeat_command() {
    let one = "--set cluster.replication.r=one --set cluster.replication.w=one";
    let output = copy_fixtures(&["check"]).run(&format!("check ci.json --seeds 20 --set chaos.wipe=off {one}"));
    let screen = text(&output.stdout);
    let count = |word: &str| screen.lines().filter(|line| line.trim_start().starts_with(word)).count();
    assert!(screen.lines().next().unwrap().contains("read-your-writes"), "the commonest leads: {screen}");
    assert!(count("✗") >= 2 && count("repeat") == count("✗") && count("cause") >= count("✗"), "{screen}");
}

#[test]
fn quorums_of_all_replicas_are_never_said_not_to_overlap() {
    let skewed = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "5s",
      "cluster": { "nodes": 3, "replication": { "r": "all", "w": "all" }, "versioning": { "last_write_wins": { "tick": "1ns" } } },
      "clients": [{ "count": 2, "arrival": { "closed": { "think": "25ms" } }, "keys": 2, "mix": { "get": 1, "update": 1 } }],
      "chaos": { "faults": ["skew"], "skew": { "by": "2s" } } }"#;
    let check = run_json(&folder(&[("skewed.json", skewed)]), "check skewed.json --seeds 1");
    let cause = find_harm(&check, "stale_reads")["cause"].to_string();
    assert!(cause.contains("timestamp") && !cause.contains("overlap"), "{cause}");
}

/// The pause is the only fault in the window `gc`, and the cut the only one in `late`.
#[test]
fn each_violated_limit_has_the_steps_and_the_cause_of_its_own_window() {
    let scenario = r#"{ "version": 2, "duration": "4s", "network": { "within_region": "2ms" },
      "cluster": { "nodes": 3, "replication": { "r": 2, "w": 2, "quorum": "strict" } },
      "windows": { "late": { "from": "2s", "to": "4s" } },
      "clients": [{ "name": "cms", "rate": "25/s", "keys": 4, "mix": { "put": 1 } },
        { "name": "mobile", "rate": "30/s", "keys": 4, "r": 1, "mix": { "get": 1 } },
        { "name": "batch", "rate": "15/s", "key_prefix": "b", "w": 3, "timeout": "100ms", "mix": { "put": 1 } }],
      "script": [{ "name": "gc", "at": "500ms", "for": "600ms", "pause": "n1" },
        { "at": "2500ms", "for": "1s", "cut": [["n1", "n2"], ["n3"]] }],
      "expect": ["stale.reads of mobile in late = 0", "ops.success of batch in gc >= 95%"] }"#;
    let parts = ["n1 was paused", "batch/1's put", "mobile/1's get", "R = 1, W = 2"];
    folder(&[("s.json", scenario)]).assert_exit("check s.json --seeds 2", 1, &parts);
}

/// Each disk needs 20 ms for a read, and gets 100 of them a second.
#[test]
fn timeout_on_overloaded_disks_is_blamed_on_their_queues() {
    let scenario = r#"{ "version": 2, "duration": "1s", "chaos": "off",
      "cluster": { "nodes": 3, "replication": { "r": 3, "quorum": "strict" }, "storage": { "read": "20ms" } },
      "clients": [{ "rate": "100/s", "timeout": "200ms", "mix": { "get": 1 } }], "expect": ["ops.success = 1"] }"#;
    folder(&[("s.json", scenario)]).assert_exit("check s.json --seeds 1", 1, &["queues or storage"]);
}

/// The reads of `orders` are fresh, since they share a region with its writes.
#[test]
#[ignore = "slow"]
fn fix_across_regions_leaves_the_reads_of_the_writer_alone() {
    let scenario = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "3s", "chaos": "off",
      "cluster": { "nodes": 6, "regions": ["us", "eu"],
        "replication": { "n": { "per_region": 3 }, "r": "local_quorum", "w": "local_quorum" } },
      "network": { "between_regions": "60ms" },
      "clients": [{ "name": "orders", "location": "region:us", "rate": "30/s", "keys": 5, "mix": { "put": 1, "get": 1 } },
        { "name": "dash", "location": "region:eu", "rate": "30/s", "keys": 5, "mix": { "get": 1 }, "r": "local_one" }],
      "expect": ["stale.fraction of dash < 1%"] }"#;
    let directory = folder(&[("s.json", scenario)]);
    let screen = directory.assert_exit("check s.json --seeds 2", 1, &["clients.dash.r=quorum", "orders.w=quorum"]);
    assert!(!screen.contains("orders.r="), "{screen}");
    let shrunk = directory.run("shrink s.json --chaos --seed 1 --test --budget 100 -o t.json");
    assert!(crate::common::combined_output(&shrunk).contains("cannot pass with clients.dash.r=quorum"));
}
