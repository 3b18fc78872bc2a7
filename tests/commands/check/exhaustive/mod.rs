//! Tests that `check --exhaustive` finds the minimum number of faults that violates a property.

mod coverage;
mod digests;
pub(super) mod generator;
mod hard_cases;
mod oracle;
mod scripted_faults;
mod soundness;

use std::process::Command;

use dynamo_sim::{ExhaustiveCheck, ExhaustiveOptions, Scenario, Status};
use dynamo_sim_scenario::generate::swarm;
use serde_json::{Value as Json, json};

use super::exit_status::{check_fixture, status_and_output};
use crate::common::{
    TestRng, assert_terms, combined_output, count_with_terms, first_lines, folder, has_terms, read, read_json, status,
    tested_program,
};

fn check_exhaustively(file: &Json, faults: u32) -> ExhaustiveCheck {
    let mut options = ExhaustiveOptions::default();
    options.faults = faults;
    Scenario::from_text(&file.to_string()).unwrap().check_exhaustively_with(&options).unwrap()
}

#[test]
#[ignore = "slow"]
fn cassandra_loses_write_with_three_faults_and_counterexample_replays() {
    let dir = check_fixture("power.json");
    // The counterexample is about power failures alone.
    dir.write("power.json", dir.read("power.json").replace(r#""chaos": {}"#, r#""chaos": { "wipe": "off" }"#));
    assert!(
        status_and_output(&dir, "check power.json --seeds 3 --set cluster.storage.flush=20ms")
            .1
            .contains("--exhaustive")
    );
    let (code, text) = status_and_output(&dir, "check power.json --exhaustive");
    assert_eq!(code, 1, "{text}");
    assert!(count_with_terms(text.lines(), &["3 faults", "no_lost_acknowledged_writes", "2"]) > 0, "{text}");
    let repeat = text.lines().find_map(|line| line.strip_prefix("    repeat  dynamo-sim ")).unwrap();
    let (code, replayed) = status_and_output(&dir, repeat);
    assert!(code == 1 && replayed.contains("no_lost_acknowledged_writes: violated"), "{replayed}");
    assert_eq!(status_and_output(&dir, &format!("{repeat} --force --set cluster.storage.flush=before_ack")).0, 0);
    assert_eq!(status_and_output(&dir, "check power.json --exhaustive --faults 2").0, 0);
    assert_eq!(status_and_output(&dir, "check power.json --exhaustive -j 1").1, text);
}

#[test]
fn exhausted_budget_is_inconclusive_in_every_format() {
    let dir = check_fixture("power.json");
    let marks = [
        ("text", "raise --budget"),
        ("json", r#""status": "inconclusive""#),
        ("junit", "<error"),
        ("markdown", "Inconclusive"),
    ];
    for (format, mark) in marks {
        let (code, text) =
            status_and_output(&dir, &format!("check power.json --exhaustive --budget 40 --format {format}"));
        assert!(code == 3 && text.contains(mark), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn sloppy_quorum_counterexample_passes_with_strict_quorum() {
    let dir = check_fixture("riak.json");
    let (code, text) = status_and_output(&dir, "check riak.json --exhaustive -o out");
    assert_eq!(code, 1, "{text}");
    assert!(count_with_terms(text.lines(), &["stand-in", "counted", "sloppy"]) > 0, "{text}");
    assert_eq!(status_and_output(&dir, "run out/riak-read_your_writes.json -o before").0, 1);
    assert_eq!(
        status_and_output(&dir, "run out/riak-read_your_writes.json -o after --set cluster.replication.quorum=strict")
            .0,
        0
    );
}

#[test]
#[ignore = "slow"]
fn three_lost_disks_make_three_replica_read_stale() {
    let check = check_exhaustively(&read_json("tests/data/check/five.json"), 3);
    let [finding] = check.findings() else { panic!("{}", check.text()) };
    assert_eq!((finding.faults, finding.survives), (Some(3), Some(2)));
    let story = Scenario::from_text(finding.story.as_ref().unwrap()).unwrap();
    assert_eq!(story.run().unwrap().status(), Status::Violated);
}

/// A write is lost only if all its N replicas lose their disks. A read is stale if the R + W - N replicas that are in
/// both its quorum and the write's quorum lose theirs.
#[test]
#[ignore = "slow"]
fn minimum_lost_disks_match_quorum_arithmetic() {
    for (n, r, w) in (1..=5u32).flat_map(|n| (1..=n).flat_map(move |r| (1..=n).map(move |w| (n, r, w)))) {
        let file = json!({
            "version": 2, "duration": "10s", "chaos": ["wipe"],
            "cluster": { "nodes": 5, "replication": { "n": n, "r": r, "w": w, "quorum": "strict" } },
            "clients": [{ "arrival": "closed", "mix": { "get": 1, "put": 1 } }],
            "expect": ["no_lost_acknowledged_writes", "stale.reads = 0"],
        });
        let fewest: Vec<_> = check_exhaustively(&file, 5).findings().iter().map(|finding| finding.faults).collect();
        assert_eq!(fewest, [Some(n), Some((r + w).saturating_sub(n))], "N={n} R={r} W={w}");
    }
}

/// Each search checks only one named property, which keeps it short. The eighth example, `ce-8-truncated-clock`, is
/// left out because it needs eleven coordinators.
#[test]
#[ignore = "slow"]
fn rediscovers_shipped_counterexamples_from_cluster_config() {
    let lost = "no_lost_acknowledged_writes";
    let harms = [
        ("ce-1-new-old-inversion", "put", "monotonic_reads", 0, &["failed", "some replicas"][..]),
        ("ce-2-failed-write-visible", "put", "monotonic_reads", 0, &["failed", "some replicas"]),
        ("ce-3-sloppy-stale-after-ack", "put", "regular", 1, &["stand-in", "counted"]),
        ("ce-4-quorum-member-loses-disk", "put", "regular", 1, &["lost", "disk"]),
        ("ce-5-skewed-clock", "put", lost, 1, &["first", "higher timestamp", "clock"]),
        ("ce-6-same-coordinator", "update", lost, 0, &["vector clocks", "coordinator"]),
        ("ce-7-read-one-write-all", "put", "read_your_writes", 1, &["stand-in", "counted"]),
    ];
    for (example, write, property, faults, cause) in harms {
        // A lost disk would violate most of these properties too, and so would a second writer under vector clocks.
        // Limit both, so that the search finds the cause that the example shows.
        let sessions = if property == "read_your_writes" { 1 } else { 2 };
        let wipe = if example.contains("disk") { "on" } else { "off" };
        let file = json!({
            "version": 2, "duration": "10s", "chaos": { "wipe": wipe, "skew": "on" }, "expect": [property],
            "cluster": read_json(format!("scenarios/{example}.json"))["cluster"],
            "clients": [{ "count": sessions, "arrival": "closed", "mix": { "get": 1, write: 1 } }],
        });
        let check = check_exhaustively(&file, 1);
        let found = &check.findings()[0];
        let has_cause = found.cause.as_ref().is_some_and(|actual| has_terms(actual, cause));
        assert!(found.faults == Some(faults) && has_cause, "{example}: {}", check.details());
    }
}

/// Checks the table in `docs/course.md`. A read quorum and a write quorum share R + W - 3 replicas. For a stale read,
/// each of those must crash and be replaced by a stand-in in one of the quorums, which only a sloppy quorum allows.
#[test]
#[ignore = "slow"]
fn course_fault_table_matches_search_and_arithmetic() {
    let check = check_exhaustively(&read_json("tests/data/check/crashes.json"), 3);
    for (quorum, findings) in ["strict", "sloppy"].into_iter().zip(check.findings().chunks(9)) {
        let shared = (1..=3u32).flat_map(|r| (1..=3).map(move |w| (r + w).saturating_sub(3)));
        let fewest: Vec<_> = shared.map(|shared| (quorum == "sloppy" || shared == 0).then_some(shared)).collect();
        assert_eq!(findings.iter().map(|finding| finding.faults).collect::<Vec<_>>(), fewest);
        let cells: Vec<_> = fewest.iter().map(|faults| faults.map_or(">3".into(), |count| count.to_string())).collect();
        assert!(read("docs/course.md").contains(&format!("|{quorum}|{}|", cells.join("|"))));
    }
}

/// Searches the configurations that the default `check` profile generates, with no store and with each store.
#[expect(clippy::disallowed_macros, reason = "with --nocapture it shows how far each search has come")]
fn assert_guarantees_hold(configurations: u64, budget: &str) {
    let (dir, mut violated) = (folder(&[]), Vec::new());
    for seed in 1..=configurations {
        let store =
            [None, Some("cassandra-4.1"), Some("cassandra-5.0"), Some("scylladb-6"), Some("riak-3")][seed as usize % 5];
        let set: Vec<_> = store.map(|store| ("store".to_string(), store.to_string())).into_iter().collect();
        let (loaded, _) = swarm::load(&crate::common::profile_source(), &set, Some(seed)).unwrap();
        let mut file: Json = serde_json::from_str(&loaded.settings[0].spec.single(seed).to_string()).unwrap();
        file["expect"] = json!(["all"]);
        // Two operation types and usually one client keep the search small enough to reach executions with a fault.
        let mut group = file["clients"][0].take();
        let write = ["put", "update", "put", "delete"][seed as usize % 4];
        group["mix"] = json!({ "get": 1, write: 1 });
        group["count"] = json!(if seed % 3 == 0 { 2 } else { 1 });
        file["clients"] = json!([group]);
        dir.write("drawn.json", file.to_string());
        let output = Command::new(tested_program())
            .args(["check", "drawn.json", "--exhaustive", "--faults", "1", "--budget", budget])
            .current_dir(dir.path())
            .output()
            .unwrap();
        println!("seed {seed}: {}", first_lines(1, &combined_output(&output)));
        if ![0, 3].contains(&status(&output)) {
            violated.push(format!("seed {seed}: {file}\n{}", combined_output(&output)));
        }
    }
    assert!(violated.is_empty(), "{}", violated.join("\n"));
}

#[test]
#[ignore = "slow: a search"]
fn guarantees_hold_in_few_random_configurations() {
    assert_guarantees_hold(5, "400");
}

#[test]
#[ignore = "too slow for CI: 600,000 stories; DYNAMO_SIM may name a release build"]
fn guarantees_hold_in_many_random_configurations() {
    assert_guarantees_hold(200, "3000");
}

fn assert_single_join_violates(property: &str, cluster: &Json, cause: &[&str]) {
    let file = json!({
        "version": 2, "duration": "10s", "chaos": ["join"], "expect": [property], "cluster": cluster,
        "clients": [{ "arrival": "closed", "mix": { "get": 1, "put": 1 } }],
    });
    let check = check_exhaustively(&file, 1);
    assert_eq!(check.findings()[0].faults, Some(1), "{}", check.text());
    assert_terms(check.findings()[0].cause.as_deref().expect("a cause"), cause);
}

/// A node that joins without data answers for its keys before the former owner has handed them over.
#[test]
fn empty_join_makes_single_replica_read_stale() {
    let replication = json!({ "n": 2, "r": 1, "w": 2, "quorum": "strict" });
    let cluster = json!({ "nodes": 3, "spares": 1, "transfer": { "joins": "empty" }, "replication": replication });
    assert_single_join_violates("read_your_writes", &cluster, &["owners", "changed"]);
}

/// The new ring's write quorum and the old ring's read quorum need not overlap while only some nodes know that the join
/// is complete.
#[test]
#[ignore = "slow"]
fn join_propagation_makes_strict_quorum_read_stale() {
    let cluster = json!({ "nodes": 3, "spares": 1, "replication": { "quorum": "strict" } });
    assert_single_join_violates("regular", &cluster, &["earlier", "counted"]);
}

/// With N = 2 and W = 1, a write depends on hints alone only if both owners are down.
#[test]
fn two_crashes_lose_write_whose_hints_expire() {
    for (ttl, faults) in [("2s", Some(2)), ("never", None)] {
        let file = json!({
            "version": 2, "duration": "10s", "chaos": ["crash"], "expect": ["no_lost_acknowledged_writes"],
            "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "n": 2, "r": 1, "w": 1 }, "hints": { "ttl": ttl } },
            "clients": [{ "arrival": "closed", "mix": { "put": 1 } }],
        });
        let check = check_exhaustively(&file, 2);
        assert_eq!(check.findings()[0].faults, faults, "{}", check.text());
        let steps = &check.findings()[0].steps;
        let crashes = count_with_terms(steps.iter().map(String::as_str), &["crash of"]);
        assert_eq!(crashes, faults.unwrap_or(0) as usize, "{steps:?}");
        assert_eq!(steps.iter().any(|step| has_terms(step, &["expired hint"])), faults.is_some(), "{steps:?}");
    }
}

/// The counterexample delays a message of the put. Replayed with W = N, the put waits for that message, so the get must
/// start later too. Otherwise it would overlap the put, and could return the old value without being stale.
#[test]
fn counterexample_read_waits_for_slower_write() {
    let file = json!({
        "version": 2, "duration": "10s", "chaos": ["crash"], "expect": ["stale.reads = 0"],
        "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1, "quorum": "strict" } },
        "clients": [
            { "name": "writers", "arrival": "closed", "mix": { "put": 1 } },
            { "name": "readers", "arrival": "closed", "mix": { "get": 1 } }],
    });
    let dir = folder(&[("story.json", check_exhaustively(&file, 0).findings()[0].story.as_ref().unwrap())]);
    dir.assert_exit("trace story.json", 0, &["get K: v0"]);
    dir.assert_exit("trace story.json --set cluster.replication.w=3", 0, &["get K: v1"]);
}

/// With R = 3, no update can read during a partition. So the partition must begin between its get and its put.
#[test]
fn partition_within_update_and_wipe_lose_single_copy() {
    let check = check_exhaustively(&read_json("tests/data/check/weak/one-copy-wiped.json"), 2);
    assert_eq!(check.findings()[0].faults, Some(2), "{}", check.text());
    let story = Scenario::from_text(check.findings()[0].story.as_ref().unwrap()).unwrap();
    assert_eq!(story.run().unwrap().status(), Status::Violated);
}

#[test]
fn disconnected_node_counts_as_one_fault() {
    let mut file = read_json("tests/data/check/one-copy.json");
    file["chaos"] = json!(["wipe", "link"]);
    assert_eq!(check_exhaustively(&file, 2).findings()[0].faults, Some(2));
}

#[test]
fn one_skewed_clock_inverts_order_of_session_writes() {
    let file = json!({
        "version": 2, "store": "cassandra-4.1", "duration": "10s", "chaos": ["skew"],
        "cluster": { "nodes": 3, "replication": { "r": "all", "w": "all" }, "versioning": { "last_write_wins": { "tick": "1ns" } } },
        "clients": [{ "count": 1, "arrival": "closed", "mix": { "get": 1, "put": 1 } }],
        "expect": ["monotonic_writes", "writes_follow_reads"],
    });
    let check = check_exhaustively(&file, 1);
    for finding in check.findings() {
        assert_eq!(finding.faults, Some(1), "{}", check.text());
        assert_terms(finding.cause.as_deref().expect("a cause"), &["first", "higher timestamp"]);
    }
}
