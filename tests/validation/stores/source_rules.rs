//! Tests rules of joins, hints, failure detection and restarts that follow the stores' source code.

use dynamo_sim::{Run, Status};

use super::*;
use crate::common::{TestRng, assert_terms, read_json, search_size};

const STORES: [&str; 2] = ["cassandra-4.1", "scylladb-6"];

fn fixture(name: &str) -> Json {
    read_json(format!("tests/data/stores/rules/{name}.json"))
}

fn run(scenario: &Json, seed: u64) -> Run {
    Scenario::from_text(&scenario.to_string()).unwrap().seed(seed).run().unwrap()
}

fn metric(scenario: &Json, seed: u64, name: &str) -> f64 {
    run(scenario, seed).metric(name).expect(name)
}

#[test]
fn join_waits_for_the_paused_replica_that_loses_a_range() {
    let scenario = with(fixture("paused-source"), "expect", json!(["moves_complete"]));
    let run = run(&scenario, 1);
    assert_eq!((run.metric("stale.reads"), run.status()), (Some(0.0), Status::Passed));
    // Streaming begins 30 s after the command, and the pause ends 4 s later.
    assert!(run.metric("movement.time") > Some(34_000.0));
}

/// Before the join, each node misses writes in turn, so that every range has a replica that is behind.
#[test]
#[ignore = "slow: a search"]
fn quorum_reads_are_never_stale_during_a_join() {
    for store in STORES {
        let mut completed = 0;
        let runs = search_size(20, 200);
        for seed in 1..=runs {
            let mut rng = TestRng::new(seed);
            let streams_at = if store == STORES[0] { 60 } else { 30 };
            let nodes = json!({ "nodes": format!("n{}", rng.between(1, 4)) });
            let kind = rng.pick(&["pause", "pause", "crash"]);
            let at = format!("{}ms", 1_000 * streams_at + 2_000 - rng.between(0, 6_000));
            let fault = json!({ "at": at, "for": format!("{}ms", rng.between(500, 40_000)), kind: nodes });
            let mut scenario = with(with(fixture("paused-source"), "store", store), "duration", "130s");
            scenario["cluster"]["storage"]["flush"] = json!("before_ack");
            scenario["script"][0]["crash"]["nodes"] = json!(format!("n{}", rng.between(1, 4)));
            scenario["script"][2] = fault;
            scenario["clients"][1]["start"] = json!("25s");
            let late_writers = with(with(scenario["clients"][0].clone(), "name", "late"), "rate", "5/s");
            scenario["clients"].as_array_mut().unwrap().push(with(with(late_writers, "start", "25s"), "stop", "130s"));
            let run = run(&scenario, seed);
            assert_eq!(run.metric("stale.reads"), Some(0.0), "seed {seed}: {scenario}");
            completed += u64::from(run.metric("movement.keys") > Some(0.0));
        }
        assert!(completed > runs / 2, "{store}: data moved in {completed} runs");
    }
}

/// Returns the seconds from the first delivered hint to the last.
fn delivery_seconds(scenario: &Json) -> f64 {
    let events = traced_events(scenario, "hints");
    let mut delivered = events.iter().filter(|event| event["event"] == "hint_delivered").map(event_seconds);
    let first = delivered.next().unwrap();
    delivered.next_back().unwrap() - first
}

/// About 3,000 hints of 1 kB cross a link with a round trip of 150 ms. One batch at a time would take 7 s.
#[test]
fn hints_cross_a_long_link_at_the_rate_of_the_throttle_or_window() {
    let mut scenario = with(fixture("far-hints"), "duration", "100s");
    scenario["clients"][0] = with(with(scenario["clients"][0].clone(), "rate", "50/s"), "value_size", "1kB");
    scenario["expect"] =
        json!(["hints_are_handed_over", "limits_are_kept", "timeouts_are_kept", "batches_delete_what_they_carried"]);
    let unthrottled = with(scenario.clone(), "cluster.hints", json!({ "throttle": "unlimited" }));
    // 3 MB take 2.9 s at 1 MiB/s. They fill six pages, the last of which leaves five round trips after the first.
    // ScyllaDB sends 64 hints in each of 47 round trips.
    for (scenario, seconds) in [(scenario.clone(), 2.9), (unthrottled, 0.75), (with(scenario, "store", STORES[1]), 7.0)]
    {
        let measured = delivery_seconds(&scenario);
        assert!((measured / seconds - 1.0).abs() < 0.1, "{measured} s instead of {seconds} s");
        assert_eq!(run(&scenario, 1).status(), Status::Passed);
    }
}

#[test]
#[ignore = "slow"]
fn sampled_run_drains_hints_as_fast_as_full_run() {
    for store in STORES {
        for delay in ["500us", "75ms"] {
            let full = with(with(fixture("far-hints"), "store", store), "network.between_regions", delay);
            // The first scan comes at the same time in both, so only the delivery itself is compared.
            let expected = delivery_seconds(&full);
            for sample in [10, 100] {
                let sampled = delivery_seconds(&with(full.clone(), "sample", sample));
                assert!((sampled / expected - 1.0).abs() < 0.25, "{store}, {delay}: {sampled} s, not {expected} s");
            }
        }
    }
}

/// A page ends with the third hint of 200 kB, so about 1,200 of them take 400 round trips of 150 ms.
#[test]
fn sampled_hints_larger_than_a_page_take_their_round_trips() {
    let mut scenario = with(fixture("far-hints"), "cluster.hints", json!({ "throttle": "unlimited" }));
    scenario["clients"][0] = with(with(scenario["clients"][0].clone(), "rate", "20/s"), "value_size", "200kB");
    for sample in [1, 2, 10] {
        let scenario = with(scenario.clone(), "sample", sample);
        let per_round_trip = metric(&scenario, 1, "hints.delivered") * 0.15 / delivery_seconds(&scenario);
        assert!((per_round_trip - 3.0).abs() < 0.1, "sample {sample}: {per_round_trip}");
    }
}

#[test]
fn short_cuts_convict_a_node_only_in_a_new_cluster() {
    let convicting_seeds = |is_new: bool| {
        let scenario = with(fixture("one-way-flaps"), "cluster.membership", json!({ "just_started": is_new }));
        let suspicions =
            |seed| ["suspicions.cut_off", "suspicions.after_fault"].map(|name| metric(&scenario, seed, name));
        (1..=20).filter(|&seed| suspicions(seed) != [0.0; 2]).count()
    };
    assert_eq!(convicting_seeds(false), 0);
    assert!(convicting_seeds(true) > 0);
}

/// The reference simulates every round for 1,000 s, so none of the assumed history is left.
#[test]
#[ignore = "slow"]
fn early_crash_is_detected_as_after_a_thousand_idle_seconds() {
    for nodes in [3, 12, 40] {
        let mean_ms = |at: u32| {
            let mut scenario = with(fixture("early-crash"), "cluster.nodes", nodes);
            scenario["script"] = json!([{ "at": format!("{at}s"), "crash": { "nodes": "n2", "silent": true } }]);
            scenario["duration"] = json!(format!("{}s", at + 40));
            (1..=12).map(|seed| metric(&scenario, seed, "detection.latency.mean")).sum::<f64>() / 12.0
        };
        let (early, late) = (mean_ms(3), mean_ms(1_503));
        assert!((early / late - 1.0).abs() < 0.025, "{nodes} nodes: {early} ms, not {late} ms");
    }
}

/// Returns the times, in seconds, at which n3 comes back after its crash at 5 s.
fn start_times(scenario: &Json) -> Vec<f64> {
    let events = traced_events(scenario, "faults");
    events.iter().filter(|event| event["event"] == "up" && event["node"] == "n3").map(event_seconds).collect()
}

/// n3 is restarted at 20 s, and cut off from 10 s on.
#[test]
fn restarted_node_needs_a_peer_in_cassandra() {
    let scenario = with(fixture("lone-restart"), "clients", json!([]));
    let mut healed = scenario.clone();
    healed["script"][1]["for"] = json!("32s");
    let mut restarted = scenario.clone();
    restarted["script"].as_array_mut().unwrap().push(json!({ "at": "145s", "restart": "n3" }));
    for (scenario, expected) in [
        (scenario.clone(), &[][..]),
        (healed, &[45.0]),
        (restarted, &[145.0]),
        (with(scenario.clone(), "cluster.membership.seeds", json!(["n3"])), &[50.0]),
        (with(scenario, "store", STORES[1]), &[20.0]),
    ] {
        assert_eq!(start_times(&scenario), expected, "{scenario}");
    }
}

#[test]
fn whole_cluster_restarts_once_its_seed_does() {
    let crash = |nodes: Json, duration: &str| json!({ "at": "5s", "for": duration, "crash": { "nodes": nodes } });
    let scenario = with(fixture("lone-restart"), "clients", json!([]));
    for (script, expected) in [
        (json!([crash(json!("all"), "15s")]), 20.0),
        (json!([crash(json!(["n2", "n3"]), "15s"), crash(json!("n1"), "22s")]), 27.0),
    ] {
        assert_eq!(start_times(&with(scenario.clone(), "script", script)), [expected]);
    }
}

/// The script's faults all end, so the scenario alone does not show that n3 stays down with hints waiting for it.
#[test]
fn node_that_exits_makes_eventual_properties_inconclusive() {
    let scenario = with(with(fixture("lone-restart"), "settle", "10min"), "expect", json!(["hints_find_owners"]));
    let run = run(&scenario, 1);
    assert_ne!(run.status(), Status::Violated, "{}", run.text(100));
    assert_terms(&run.notices().join("\n"), &["n3", "`restart`"]);
    for metric in ["recovered.after", "sync.time", "recovery.time"] {
        let bounded = with(with(scenario.clone(), "settle", "0s"), "expect", json!([format!("{metric} < 1h")]));
        assert_ne!(self::run(&bounded, 1).status(), Status::Passed, "{metric}");
    }
}

#[test]
fn join_fails_without_a_seed_wherever_the_command_is_issued() {
    for via in [Json::Null, json!("x"), json!("e1")] {
        let mut scenario = fixture("cut-seed");
        scenario["script"][1]["join"]["via"] = via;
        let failed = run(&with(scenario.clone(), "expect", json!(["movement.time < 1h"])), 1);
        assert_terms(&failed.notices().join("\n"), &["x", "failed", "seed"]);
        assert_eq!(failed.status(), Status::Violated);
        scenario["script"][0]["for"] = json!("8s");
        // The attempt at 11 s succeeds, and streaming begins 30 s later.
        assert!((40_000.0..50_000.0).contains(&metric(&scenario, 1, "movement.time")));
    }
}
