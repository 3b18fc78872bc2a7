//! Tests that `compare` fails a change that loses a guarantee, even if no run shows the harm.

use dynamo_sim::ChangeVerdict::Worse;
use dynamo_sim::Status;

use super::{PLAIN, compared_files, compared_json, compared_options, edit, measures_with, reverse, row, swept};
use crate::common::{assert_has_all, copy_of};

/// Sweeps `scenario` without and with `change`. Asserts the exit status of `compare` and returns its output.
#[track_caller]
fn compared_after(scenario: &str, change: &str, exit: i32) -> String {
    let dir = copy_of(&["guarantees"]);
    dir.ok(&format!("sweep {scenario} --seeds 6 --set duration=2s -q -o old"));
    dir.ok(&format!("sweep {scenario} --seeds 6 --set duration=2s -q -o new {change}"));
    dir.exits("compare old new --details", exit, &[])
}

#[test]
#[ignore = "slow"]
fn a_lost_guarantee_is_reported_although_another_client_group_never_had_it() {
    let output = compared_after("masked.json", "--set clients.orders.r=one --set clients.orders.w=one", 1);
    assert!(output.contains("reads can be stale for the clients orders"), "{output}");
}

#[test]
#[ignore = "slow"]
fn quorums_must_overlap_only_among_groups_that_share_keys() {
    let change = "--set clients.logs.r=1 --set clients.logs.w=3";
    for (keys, is_lost) in [("key_prefix=log", false), ("key_prefix=k", true), (r#"keys={"only":["k7"]}"#, true)] {
        let output = compared_after(
            &format!("own-keys.json --set clients.logs.mix.update=1 --set clients.logs.{keys}"),
            change,
            1,
        );
        assert_eq!(output.contains("R + W"), is_lost, "{output}");
    }
}

#[test]
fn keys_that_nobody_writes_need_no_quorum() {
    let readers = r#"own-keys.json --set clients.logs.mix={"get":1} --set clients.logs.key_prefix="#;
    for (prefix, exit) in [("log", 0), ("k", 1)] {
        compared_after(&format!("{readers}{prefix} --set clients.logs.r=2"), "--set clients.logs.r=1", exit);
    }
}

#[test]
#[ignore = "slow"]
fn more_nodes_risk_clock_truncation_only_if_any_node_may_coordinate() {
    compared_after("grow.json", "--set cluster.nodes=11", 0);
    let any_node = "grow.json --set cluster.coordination.write_coordinator=contacted";
    assert!(compared_after(any_node, "--set cluster.nodes=11", 1).contains("truncated"));
}

#[test]
#[ignore = "slow"]
fn tombstone_expiry_loses_a_guarantee_only_if_it_falls_within_the_run() {
    for (keep, exit) in [("10d", 0), ("1min", 0), ("3s", 1)] {
        let output = compared_after("grow.json", &format!("--set cluster.deletes.tombstone.keep={keep}"), exit);
        assert!(output.contains("tombstones expire"), "{output}");
    }
}

const SHORT: (&str, &str) = ("duration", "200ms");

#[test]
fn losing_quorum_overlap_is_a_regression_even_if_no_run_has_a_stale_read() {
    let changes = swept("gate", &[SHORT], &[("cluster.replication.w", "1")], 1);
    let stale = row(&changes, "stale reads");
    assert_eq!((stale.verdict, stale.new, stale.old_guaranteed, stale.new_guaranteed), (Worse, Some(0.0), true, false));
    let screen = changes.text(100);
    assert_has_all(screen.lines().next().unwrap(), &["Worse", "stale", "R + W"]);
    assert!(screen.lines().count() <= 20, "{screen}");
}

#[test]
fn a_guarantee_lost_only_to_a_changed_settle_time_or_fault_script_is_no_regression() {
    let wipe = ("script", r#"[{"at":"100ms","wipe":{"nodes":"n1"}}]"#);
    for (change, property) in [(("settle", "2s"), "`convergence`"), (wipe, "`regular`")] {
        let changes = swept("gate", &[SHORT, ("cluster.anti_entropy.every", "2s")], &[change], 1);
        assert_ne!(changes.status(), Status::Violated);
        assert!(changes.notes.iter().any(|note| note.starts_with(property)), "{changes:#?}");
    }
}

#[test]
fn hint_expiry_loses_a_guarantee_only_under_a_sloppy_quorum() {
    for (quorum, status) in [("strict", Status::Passed), ("sloppy", Status::Violated)] {
        let changes =
            swept("gate", &[SHORT, ("cluster.replication.quorum", quorum)], &[("cluster.hints.ttl", "1s")], 1);
        assert_eq!(changes.status(), status, "{changes:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn fewer_copies_at_the_acknowledgement_are_a_lost_guarantee() {
    for change in [
        r#"--set cluster.replication={"n":1,"r":1,"w":1,"quorum":"strict"}"#,
        "--set clients.app.r=3 --set clients.app.w=1",
    ] {
        compared_options(PLAIN, ["", change], 1, &["fewer copies, 1 instead of 2"]);
    }
}

#[test]
fn reordering_script_steps_does_not_hide_a_lost_guarantee_from_compare() {
    let folder = copy_of(&["compare/groups"]);
    edit(&folder, "clocks.json", |file| reverse(&mut file["script"]));
    let new = "edited.json --set cluster.versioning.last_write_wins.clock=node";
    assert!(!compared_files(&folder, ["clocks.json", new], 1, &["skewed clocks"]).contains("differ in faults"));
}

#[test]
#[ignore = "slow"]
fn a_lost_guarantee_names_the_affected_clients_and_is_listed_after_observed_anomalies() {
    let folder = copy_of(&["compare/groups"]);
    let new = "bank.json --set clients.billing.w=local_quorum";
    compared_files(&folder, ["bank.json", new], 1, &["reads can be stale for the clients audit, since"]);
    let new = "bank.json --set cluster.deletes.tombstone.keep=5s";
    let screen = compared_files(&folder, ["bank.json", new], 1, &["✗ Worse"]);
    let (headline, _) = screen.split_once("old → new").expect(&screen);
    let [seen, possible] = ["deletes that return", "acknowledged writes"].map(|harm| headline.find(harm));
    assert!(seen.is_some() && seen < possible, "{screen}");
    assert!(screen.rfind("deletes that return") < screen.rfind("lost writes"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_hint_or_tombstone_limit_that_the_runs_cannot_reach_is_mentioned_but_no_regression() {
    let folder = copy_of(&["compare/groups"]);
    for (name, change) in [("bank", "deletes.tombstone.keep=4h"), ("carts", "hints.max_per_node=10000000")] {
        let new = format!("{name}.json --set cluster.{change}");
        compared_files(&folder, [&format!("{name}.json"), &new], 0, &["not within these runs"]);
    }
    compared_files(&folder, ["carts.json", "carts.json --set cluster.hints.max_per_node=1000"], 1, &["can be lost"]);
}

#[test]
fn quorums_that_stop_overlapping_are_worse_although_others_never_overlapped() {
    let own_writes = &["read-your-writes violations"][..];
    let everywhere = r#"--set clients=[{"count":2,"rate":"20/s","mix":{"get":1,"put":1}}]"#;
    // Each region has 3 replicas: 2 + 2 and 1 + 3 overlap, and 1 + 2 do not.
    for (given, change, worse) in [
        ("", "--set r=local_one", own_writes),
        ("", "--set clients.eu.r=local_one", own_writes),
        (everywhere, "--set r=local_one", own_writes),
        ("--set clients.eu.r=all", "--set clients.eu.r=local_quorum", &["stale reads"]),
        ("", "--set clients.eu.r=local_one --set clients.eu.w=all", &[]),
        (r#"--set clients.eu.mix={"get":1}"#, "--set clients.eu.r=local_one", &[]),
    ] {
        let changes = compared_json(&format!("run regions.json {given}"), change);
        assert_eq!(measures_with("worse", &changes), worse, "{given} {change}");
    }
}

#[test]
fn tombstones_that_newly_expire_within_the_hint_window_are_worse() {
    // Cassandra's hint window is 3 h.
    for (deletes, old, new, status) in [
        (1, "10d", "179min", "broken"),
        (1, "forever", "1h", "broken"),
        (1, "10d", "3h", "held"),
        (1, "2h", "1h", "held"),
        (0, "10d", "1h", "held"),
    ] {
        let keep = "--set cluster.deletes.tombstone.keep";
        let command = format!("run regions.json --set clients.us.mix.delete={deletes} {keep}={old}");
        assert_eq!(compared_json(&command, &format!("{keep}={new}"))["status"], status, "{old} → {new}");
    }
}

#[test]
fn a_guarantee_is_gained_by_durable_writes_but_not_by_milder_faults() {
    let command = r#"sweep gate.json --seeds 5 --set duration=200ms --set settle=0s --set cluster.storage.flush=1s
        --set script=[{"at":"0ms","for":"1ms","crash":{"nodes":"n1","disk":"tail_lost"}}]"#;
    for (change, is_gained) in [("cluster.storage.flush=before_ack", true), ("script.0.crash.disk=kept", false)] {
        let changes = compared_json(command, &format!("--set {change}"));
        assert_eq!(measures_with("better", &changes).contains(&"lost writes"), is_gained, "{changes}");
        assert_eq!(changes["notes"].to_string().contains("no_lost_acknowledged_writes"), is_gained, "{changes}");
        assert_eq!(changes["status"], "held");
    }
}
