//! Tests how `check` reports client-visible harms for a user's scenario, including writes lost to power failures.

use serde_json::{Value as Json, json};

use crate::common::{Folder, assert_line, folder, one_line, status, text};

/// Each key has one replica, which is not flushed before the clients stop.
const ONE_COPY: &str = r#"{ "version": 1, "duration": "2s", "settle": "5s",
  "cluster": { "nodes": 3, "versioning": "dotted", "anti_entropy": "off",
    "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" }, "storage": { "flush": "1h" } },
  "clients": [ { "name": "app", "count": 3, "arrival": { "closed": { "think": "50ms" } },
    "keys": { "uniform": { "count": 10 } }, "mix": { "get": 0.5, "update": 0.5 } } ],
  "expect": [ { "property": "no_lost_acknowledged_writes" } ] }"#;

/// A replica that misses a write never gets it.
const NO_REPAIR: &str = r#"{ "version": 1, "duration": "2s", "settle": "5s",
  "cluster": { "nodes": 4, "replication": { "r": 1, "w": 1, "quorum": "strict" }, "versioning": "last_write_wins",
    "hints": "off", "read_repair": "off", "anti_entropy": "off" },
  "clients": [ { "name": "app", "count": 5, "arrival": { "closed": { "think": "20ms" } },
    "keys": { "uniform": { "count": 20 } }, "mix": { "get": 0.5, "update": 0.5 } } ] }"#;

/// B misses the second put and is then the only replica read. At the end, both nodes are down for one get.
const SCRIPTED: &str = r#"{ "version": 1, "settle": "5s",
  "cluster": { "nodes": ["A", "B"], "replication": { "n": 2, "r": 1, "w": 1, "quorum": "strict" }, "versioning": "dotted",
    "coordination": { "write_coordinator": "contacted" }, "hints": "off", "read_repair": "off", "anti_entropy": "off" },
  "script": [
    { "at": "0s", "client": "z", "put": { "key": "K", "value": "v1", "via": "A" } },
    { "at": "1s", "client": "z", "put": { "key": "K", "value": "v2", "via": "A", "reaches": ["A"] } },
    { "at": "2s", "client": "z", "get": { "key": "K", "via": "B", "reaches": ["B"] } },
    { "at": "3s", "client": "y", "get": { "key": "K", "via": "B", "reaches": ["B"] } },
    { "at": "5s", "for": "10s", "crash": { "nodes": "all" } },
    { "at": "6s", "client": "y", "get": { "key": "K", "via": "A" } } ] }"#;

/// Runs a command, which may be copied from the program's output, and parses its JSON report.
pub fn run_json(directory: &Folder, command: &str) -> Json {
    let arguments = command.trim_start_matches("dynamo-sim ").replace('\'', "");
    let output = directory.run(&format!("{arguments} -j 1 --format json"));
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {}", text(&output.stderr)))
}

pub fn find_harm<'a>(check: &'a Json, kind: &str) -> &'a Json {
    let mut harms = check["harms"].as_array().expect("it has harms").iter();
    harms.find(|harm| harm["kind"] == kind).unwrap_or(&Json::Null)
}

#[test]
#[ignore = "slow"]
fn power_failures_lose_unflushed_writes() {
    let directory = folder(&[("one.json", ONE_COPY)]);
    let says = ["Lost writes in", "before flushing", "power failures"];
    directory.assert_exit("check one.json --seeds 1..12 -j 1 --details", 1, &says);
    // Power failures are also tried if the scenario has its own `chaos` section.
    directory.write("chaos.json", ONE_COPY.replace(r#""expect""#, r#""chaos": {}, "expect""#));
    directory.assert_exit("check chaos.json --seeds 1..12 -j 1 --details", 1, &says);
    let safe = ["Not seen: lost writes", "power failures"];
    directory.assert_exit(
        "check one.json --seeds 1..12 -j 1 --details --set cluster.storage.flush=before_ack --set chaos.wipe=off",
        0,
        &safe,
    );
    let untried = ["Not seen: lost writes", r#"power failures --set 'chaos.crash={"disk":{"tail_lost":1}}'"#];
    directory.assert_exit(
        "check one.json --seeds 1..12 -j 1 --details --set chaos.crash.disk.kept=1 --set chaos.wipe=off",
        0,
        &untried,
    );
    // Without explicit expectations, `check` tests only the properties that the configuration guarantees. Surviving a
    // power failure is not one of them, so it reports the lost writes but passes.
    directory.assert_exit("check one.json --seeds 1..12 -j 1 --details --set expect=[]", 0, &["Lost writes in"]);
}

#[test]
fn blames_lost_and_missed_writes_on_vector_clocks() {
    let cart =
        NO_REPAIR.replace("last_write_wins", "vector_clock").replace(r#""r": 1, "w": 1, "quorum": "strict""#, "");
    let directory = folder(&[("cart.json", &cart.replace(r#""count": 20"#, r#""count": 1"#))]);
    let check = run_json(&directory, "check cart.json --seeds 1..5");
    for kind in ["lost_writes", "own_writes_missed"] {
        assert!(
            find_harm(&check, kind)["cause"].as_str().is_some_and(|cause| cause.contains("vector clock")),
            "{check}"
        );
    }
}

#[test]
fn reports_stale_reads_without_client_writes() {
    let wiped = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3, "replication": { "r": 1 }, "read_repair": "off" },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 } } ],
      "script": [ { "at": "1s", "wipe": { "nodes": "n1" } } ] }"#;
    let directory = folder(&[("wiped.json", wiped)]);
    let check = run_json(&directory, "check wiped.json --seeds 1");
    // The wiped node coordinates a third of the 100 reads in the last second, and its own empty response comes first.
    // So about 33 reads are stale.
    let stale = find_harm(&check, "stale_reads");
    assert!(stale["total"].as_u64().is_some_and(|total| (16..=50).contains(&total)), "{check}");
    assert_eq!(stale["without_faults"]["total"], 0);
    // Without a write or a loss, no read could be stale.
    let quiescent = run_json(&directory, "check wiped.json --seeds 1 --set script=[]");
    assert!(
        quiescent["harms_not_tested"].as_array().is_some_and(|kinds| kinds.contains(&json!("stale_reads"))),
        "{quiescent}"
    );
}

#[test]
#[ignore = "slow"]
fn suggested_option_injects_each_untried_fault() {
    let directory = folder(&[("own.json", &NO_REPAIR.replace(r#""2s", "settle": "5s""#, r#""500ms""#))]);
    let check = "check own.json --seeds 1..2 --set clients.app.count=1";
    let first = run_json(&directory, &format!("{check} --set chaos.present=0"));
    let untried = first["faults"]["not_tried"].as_object().expect("it lists them");
    assert_eq!(untried.len(), 11, "{untried:?}");
    for (fault, advice) in untried {
        let advice = advice.as_str().expect("it is a text");
        let options = match advice.strip_prefix("in \"script\": ") {
            Some(step) => format!("--set script=[{}] --set clients.app.count=5", step.replace(' ', "")),
            None => {
                format!("{advice} --set chaos.present=1 --set duration=30s --set clients.app.arrival.closed.think=1s")
            }
        };
        let again = run_json(&directory, &format!("check own.json --seeds 6 {options}"));
        assert!(again["faults"]["not_tried"].get(fault).is_none(), "{fault}, {options}: {}", again["faults"]);
        if advice.starts_with("--set") {
            assert_eq!(again["unsettled_runs"], 0, "{options} keeps the time to recover");
        }
    }
}

#[test]
fn counts_harms_of_scripted_scenario_exactly() {
    let directory = folder(&[("story.json", SCRIPTED)]);
    let check = run_json(&directory, "check story.json --seeds 1..3");
    let row = |harm: &Json| json!([harm["kind"], harm["runs_with"], harm["total"], harm["operations"]]);
    let rows: Vec<Json> = check["harms"].as_array().expect("it has harms").iter().map(row).collect();
    // Each of the three runs has five operations. Two are successful but stale gets, one of them by the client that
    // wrote, and the last operation fails.
    let expected = json!([
        ["stale_reads", 3, 6, 6],
        ["own_writes_missed", 3, 3, 3],
        ["divergence", 3, 3, null],
        ["failed_operations", 3, 3, 15]
    ]);
    assert_eq!(json!(rows), expected);
    assert_eq!(find_harm(&check, "stale_reads")["without_faults"], json!({ "runs": 1, "total": 2, "operations": 3 }));
    assert_eq!(check["harms_not_tested"], json!(["returning_deletes", "lost_items"]));
    assert_eq!((&check["faults"]["tried"], &check["faults"]["down_at_once"]), (&json!({ "crash": 3 }), &json!(2)));
    // The nodes are down for 10 s of a run that ends 5 s later, at 20 s.
    assert_eq!(check["faults"]["share_of_time"], 0.5);
    // Without settle time, divergence that a repair could still fix is mentioned, but not reported as a harm.
    let no_settle = r#"check story.json --seeds 1 --set settle=0s --set cluster.anti_entropy={"every":"1h"}"#;
    let screen = directory.run_expecting(no_settle, 0);
    assert_line(&screen, &["converge", "`settle`", "1 run"]);
    let flattened = one_line(&screen);
    assert!(!flattened.contains("eplicas that stay different"), "{flattened}");
}

#[test]
#[ignore = "slow"]
fn each_harm_has_reproducing_command_and_expectation() {
    let directory = folder(&[("weak.json", NO_REPAIR)]);
    let command = "check weak.json --seeds 1..6 -j 1";
    let screen = directory.run_ok(command);
    assert!(screen.starts_with("✓ Passed: ") && screen.lines().count() <= 20, "{screen}");
    assert!(screen.lines().nth(4).is_some_and(|line| line.starts_with("  lost writes in ")), "{screen}");
    assert!(!screen.contains("periods_are_kept"), "{screen}");
    let details = directory.run_ok(&format!("{command} --details"));
    assert!(details.contains("periods_are_kept") && !details.contains("dots_unique"), "{details}");
    let junit = directory.run_ok(&format!("{command} --format junit"));
    assert!(junit.contains(r#"failures="0""#) && junit.contains(r#"<property name="lost_writes" value="in "#));
    assert!(junit.contains(r#"<testcase classname="weak" name="harm: lost writes""#), "{junit}");

    let check = run_json(&directory, "check weak.json --seeds 1..6");
    for entry in check["harms"].as_array().expect("it has harms") {
        let [kind, repeat, assertion] = ["kind", "command", "assertion"].map(|key| entry[key].as_str().expect(key));
        assert!(details.contains(repeat) && details.contains(assertion), "{entry}");
        assert_eq!(find_harm(&run_json(&directory, repeat), kind)["runs_with"], 1, "{repeat}");
        let pasted = NO_REPAIR.replace(r#""clients""#, &format!(r#""expect": [ {assertion} ], "clients""#));
        directory.write("pasted.json", pasted);
        let asserted = run_json(&directory, "check pasted.json --seeds 1..6");
        assert_eq!(
            (&asserted["seeds"]["failing"], &asserted["failing"][0]["seed"]),
            (&entry["runs_with"], &entry["seed"])
        );
    }
}

#[test]
#[ignore = "slow"]
fn reports_harms_per_setting_and_keeps_summary_short() {
    let sweep = r#""sweep": { "axes": [ { "name": "r", "path": "script.2.get.r", "values": [1, 2] } ] },
      "expect": [ { "metric": "ops.success", "equals": 1 } ], "script""#;
    let directory = folder(&[("story.json", &SCRIPTED.replace(r#""script""#, sweep))]);
    let output = directory.run("check story.json --seeds 1..50 -j 1");
    let screen = text(&output.stdout);
    assert!(status(&output) == 1 && screen.lines().count() <= 20, "{screen}");
    let screen = text(&directory.run("check story.json --seeds 1..50 --details").stdout);
    // With r=2 the writer's get fails, since it reaches one node.
    for part in [
        "Read-your-writes violations with r=1 in 50 of 50 runs",
        "operations with r=1 in 50 of 50 runs: 50 of 250",
        "operations with r=2 in 50 of 50 runs: 100 of 250",
    ] {
        assert!(screen.contains(part), "{part}: {screen}");
    }
}
