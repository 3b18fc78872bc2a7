//! Tests how the output reports recovery times, and a run that ends before the cluster has recovered.

use serde_json::Value as Json;

use super::fixture;
use crate::common::{Folder, SHOP, assert_line, folder, has_line};
use crate::html::matches_terminal::{COMMANDS, SMALL};
use crate::results::mechanism_metrics::assert_sync_state;

const TOO_SOON: &str = "load ends";

/// Returns whether `command` warns that the load ends before the recovery from the step `down`.
#[track_caller]
fn warns(place: &Folder, command: &str) -> bool {
    let screen = place.run_expecting(command, 0);
    has_line(&screen, &[TOO_SOON, "recovered", "`down`"])
}

#[test]
#[ignore = "slow"]
fn choose_warns_if_load_ends_before_recovery() {
    const CHEAPEST: &str = "✓ N=3 R=1 W=1";
    let place = folder(&[("shop.json", SHOP)]);
    let choose = "choose shop.json --require stale.fraction<0.5% --budget 10 --set cluster.replication.n=3";
    let screen = place.run_expecting(choose, 0);
    assert_line(&screen, &[CHEAPEST]);
    assert_line(&screen, &["note ", TOO_SOON, "recovered", "`down`"]);
    place.run_ok("plot results/shop/choose --figure scorecard --format svg --text -o .");
    assert!(place.read("choose-scorecard.svg").contains("recovered"));
    // The restarted node lacks half a second of writes, and R=1 reads from it.
    let output = place.assert_exit(&format!("{choose} --set duration=3s --set cluster.hints=off -o longer"), 0, &[]);
    assert!(!output.contains(CHEAPEST) && !output.contains(TOO_SOON), "{output}");
}

#[test]
fn recovery_requires_fault_end_and_hint_delivery() {
    let place = folder(&[("shop.json", SHOP)]);
    let warns_with = |set: &str| warns(&place, &format!("run shop.json --force {set}"));
    let hints = r#"--set cluster.replication.quorum=sloppy --set cluster.hints={"scan_every":"4s"}"#;
    assert!(warns_with("") && warns_with("--set script.down.for=1h"), "it is not over");
    assert!(warns_with(&format!("{hints} --set duration=2050ms")), "hints wait for the next scan");
    assert!(!warns_with(&format!("{hints} --set duration=11s")), "two scans have passed");
    assert!(!warns_with(&format!("{hints} --set script.down.for=null")), "it is meant to stay");
}

#[test]
fn short_run_is_reported_as_catching_up_not_stalled() {
    let place = folder(&[("shop.json", SHOP)]);
    let run = "run shop.json --force --set cluster.read_repair=off --set cluster.hints=off";
    let repair = r#"--set cluster.anti_entropy={"every":"10s"}"#;
    for (settle, repair, state) in [
        ("1ms", repair, "catching_up"),
        ("5min", repair, "caught_up"),
        ("5min", "--set cluster.anti_entropy=off", "stalled"),
    ] {
        let screen = place.run_ok(&format!("{run} --set settle={settle} {repair} -o out"));
        assert_sync_state(&place.json("out/summary.json"), &screen, state);
    }
}

#[test]
fn run_warns_if_load_ends_before_stale_replicas_are_read() {
    let scenario = r#"{ "version": 2, "duration": "2200ms", "clients": [{ "rate": "500/s", "keys": 200 }],
      "cluster": { "nodes": 3, "hints": "off", "replication": { "r": 1, "w": 1, "quorum": "strict" } },
      "script": [{ "name": "down", "at": "500ms", "for": "1500ms", "cut": { "between": ["n1", ["n2", "n3"]] } }] }"#;
    let place = folder(&[("x.json", scenario)]);
    let warns_with = |set: &str| warns(&place, &format!("run x.json --force {set}"));
    assert!(warns_with(""));
    assert!(!warns_with("--set duration=4s"), "the load goes on");
    assert!(!warns_with("--set r=2 --set w=2"), "no read is stale");
}

/// The nodes lose their unflushed writes, which nothing repairs. Their hints are still delivered.
#[test]
fn recovery_time_and_sync_time_are_reported_separately() {
    let folder = fixture("outage");
    let output =
        folder.assert_exit("run x.json --set clients.app.arrival.open.rate=20/s -o out", 0, &["still not in sync"]);
    let summary = folder.json("out/summary.json");
    let (fault, recovered) = (&summary["faults"][0], &summary["metrics"]["recovered.after_ms"]);
    assert_eq!([&fault["recovered_ms"], &fault["recovery_ms"]], [recovered, &Json::Null]);
    let took = dynamo_sim_core::measure::humanize::duration_ms(recovered.as_f64().expect("it has recovered"));
    assert!(output.contains(&format!("Recovered after {took}")), "{output}");
    // If nothing waits for recovery, the sync time is not labeled as recovery.
    folder.write("x.json", SMALL);
    assert!(
        !folder
            .assert_exit(COMMANDS[0].1, 0, &["Acknowledged writes were in sync"])
            .to_lowercase()
            .contains("recovered")
    );
}
