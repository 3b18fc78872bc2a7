//! Tests joins, leaves, replacements, key placement and failure detection.

use super::{LOAD_SCENARIO, SimulatedRun, assert_distinct_runs, assert_each_increases, scripted_scenario, simulate};
use crate::common::{FileRun, Invocation, run_file, run_text, three_owner_scenario};

#[test]
fn membership_and_transfer_options_take_effect() {
    let join: &str = &LOAD_SCENARIO.replace(
        r#"{ "name": "down", "at": "1s", "for": "1500ms", "crash": { "nodes": "n2" } }"#,
        r#"{ "name": "join", "at": "1s", "join": { "node": "n7" } }"#,
    );
    let set = |path, value| [("cluster.membership.gossip_every", r#""200ms""#), (path, value)];
    let move_duration =
        |run: &SimulatedRun| run.end.moves[0].to.map_or(1e12, |to| to.since(run.end.moves[0].from).0 as f64);
    let gossip = |run: &SimulatedRun| run.metric("gossip.messages");
    let transfers = |run: &SimulatedRun| run.metric("messages.transfer");
    assert_each_increases(&[
        (
            "gossip_every",
            join,
            &[("cluster.membership.gossip_every", r#""2s""#)],
            &[("cluster.membership.gossip_every", r#""200ms""#)],
            gossip,
        ),
        ("fan_out", join, &[("cluster.membership.fan_out", "1")], &[("cluster.membership.fan_out", "3")], gossip),
        ("confirm", join, &[("cluster.transfer.confirm", "false")], &[("cluster.transfer.confirm", "true")], transfers),
        (
            "batch",
            join,
            &set("cluster.transfer.batch", r#""1MB""#),
            &set("cluster.transfer.batch", r#""1kB""#),
            transfers,
        ),
        (
            "throttle",
            join,
            &set("cluster.transfer.batch", r#""1kB""#),
            &[
                ("cluster.membership.gossip_every", r#""200ms""#),
                ("cluster.transfer.batch", r#""1kB""#),
                ("cluster.transfer.throttle", r#""5kB/s""#),
            ],
            move_duration,
        ),
    ]);
    assert_distinct_runs(&[
        (
            "mode",
            join,
            &[
                &set("cluster.membership.mode", r#""push_pull""#),
                &set("cluster.membership.mode", r#""push""#),
                &set("cluster.membership.mode", r#""pull""#),
            ],
        ),
        (
            "rounds",
            join,
            &[&set("cluster.membership.rounds", r#""spread""#), &set("cluster.membership.rounds", r#""together""#)],
        ),
        (
            "seeds",
            join,
            &[&set("cluster.membership.seeds", r#"["n1"]"#), &set("cluster.membership.seeds", r#"["n3", "n4"]"#)],
        ),
        ("via", join, &[&[], &[("script.join.join.via", r#""n4""#)], &[("script.join.join.via", r#""n2""#)]]),
    ]);
    let replace: &str = &join.replace(r#""join": { "node": "n7" }"#, r#""replace": { "node": "n2", "with": "n7" }"#);
    let replaced = simulate(replace, &set("cluster.membership.fan_out", "1"));
    assert!(replaced.end.moves[0].to.is_some() && replaced.end.stored_keys[6] > 0, "{:?}", replaced.end.moves);
}

#[test]
fn failure_detector_options_take_effect() {
    let detector = |detector| [("cluster.detector", detector)];
    let probes = |run: &SimulatedRun| run.metric("messages.gossip");
    assert_each_increases(&[
        ("failures", LOAD_SCENARIO, &detector(r#"{"local": {"failures": 40}}"#), &[], |run| {
            run.sum_over_nodes(|stats| stats.suspicions)
        }),
        (
            "retry_every",
            LOAD_SCENARIO,
            &detector(r#"{"local": {"retry_every": "5s"}}"#),
            &detector(r#"{"local": {"retry_every": "50ms"}}"#),
            |run| run.end.events as f64,
        ),
        (
            "heartbeat_every",
            LOAD_SCENARIO,
            &detector(r#"{"phi": {}}"#),
            &detector(r#"{"phi": {"heartbeat_every": "100ms"}}"#),
            probes,
        ),
        ("perfect", LOAD_SCENARIO, &detector(r#""perfect""#), &[], |run| run.sum_over_nodes(|stats| stats.suspicions)),
    ]);
    assert_distinct_runs(&[
        (
            "threshold",
            LOAD_SCENARIO,
            &[
                &detector(r#"{"phi": {"heartbeat_every": "100ms"}}"#),
                &detector(r#"{"phi": {"heartbeat_every": "100ms", "threshold": 2}}"#),
            ],
        ),
        ("gossiped", LOAD_SCENARIO, &[&detector(r#""local""#), &detector(r#""gossiped""#)]),
    ]);
    // Only one coordinator contacts the crashed node, so other nodes can learn of the crash only through gossip.
    let scenario = scripted_scenario(
        r#"{ "at": "0s", "crash": { "nodes": "C" } },
           { "at": "10ms", "client": "y", "put": { "key": "K", "value": "v1", "via": "A" } },
           { "at": "2s", "inspect": { "node": "B" }, "expect": { "suspects": ["C"] } }"#,
    );
    let is_suspected = |detector| {
        let gossip = ("cluster.membership.gossip_every", r#""100ms""#);
        let end = simulate(&scenario, &[gossip, ("cluster.detector", detector)]).end;
        end.steps.iter().all(|step| step.broken.as_ref().is_none_or(Vec::is_empty))
    };
    assert!(is_suspected(r#""gossiped""#), "suspicion is gossiped");
    assert!(!is_suspected(r#""local""#), "suspicion stays where it arose");
    let hits = |detector| simulate(LOAD_SCENARIO, &[("cluster.detector", detector)]).end.faults[0].hits;
    assert!(hits(r#""local""#) > 0 && hits(r#""perfect""#) > 0, "a crash that forces stand-ins has bitten");
}

#[test]
fn placement_options_take_effect() {
    assert_distinct_runs(&[
        (
            "hash",
            LOAD_SCENARIO,
            &[&[], &[("cluster.placement.hash", r#""murmur3""#)], &[("cluster.placement.hash", r#""siphash""#)]],
        ),
        (
            "ring",
            LOAD_SCENARIO,
            &[
                &[],
                &[("cluster.ring", r#""random_tokens""#)],
                &[("cluster.ring", r#""random_tokens_over_partitions""#)],
                &[("cluster.ring", r#""modulo""#)],
                &[("cluster.ring", r#"{"equal_partitions": {"partitions": 96}}"#)],
                &[("cluster.ring", r#"{"equal_partitions": {"per_node": 4, "assignment": "striped"}}"#)],
            ],
        ),
        (
            "spread",
            LOAD_SCENARIO,
            &[&[("cluster.racks", "2")], &[("cluster.racks", "2"), ("cluster.placement.spread", r#""nodes""#)]],
        ),
    ]);
    let big = [
        ("cluster.nodes", r#"[{"name": "n1", "capacity": 4}, "n2", "n3", "n4", "n5", "n6"]"#),
        ("cluster.ring", r#""random_tokens""#),
    ];
    let even = [big[0], big[1], ("cluster.placement.by_capacity", "false")];
    assert_each_increases(&[("by_capacity", LOAD_SCENARIO, &even, &big, |run| run.end.stored_keys[0] as f64)]);
    let boundary = r#"{ "version": 2, "cluster": { "nodes": ["A", "B", "C"], "replication": { "n": 1, "r": 1, "w": 1 },
        "ring": { "tokens": { "A": ["0deg"], "B": ["90deg"], "C": ["180deg"] } } },
      "keys": { "K": { "at": "90deg", "value": "v" } } , "script": [ { "at": "0s", "client": "z", "get": { "key": "K", "via": "B" } } ] }"#;
    let holder = |boundary_value| {
        let stored = simulate(boundary, &[("cluster.placement.boundary", boundary_value)]).end.stored_keys;
        stored.iter().position(|&keys| keys > 0)
    };
    assert_eq!((holder(r#""at_or_after""#), holder(r#""after""#)), (Some(1), Some(2)));
}

/// Builds a cluster of four members with 200 keys and one spare. No client sends requests during `steps`.
fn idle_cluster(steps: &str) -> dynamo_sim::Scenario {
    let text = r#"{ "version": 1, "duration": "20s",
      "cluster": { "nodes": [{ "name": "a" }, { "name": "b" }, { "name": "c" }, { "name": "d" }, { "name": "e", "member": false }],
        "replication": { "n": 4 }, "anti_entropy": "off" },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "0.0001/s" } }, "keys": { "uniform": { "count": 200 } } } ] }"#;
    dynamo_sim::Scenario::from_text(text).unwrap().set("script", steps).unwrap()
}

/// With N = 4, each of the four members stores a quarter of all replicas. The replaced node `a` is down and still has
/// its data, but its share must be reported as 0.
#[test]
fn replacement_via_new_node_takes_over_old_share() {
    let expect = r#"[{ "metric": "stored.share", "node": "e", "equals": 0.25 }, { "metric": "stored.share", "node": "a", "equals": 0 }]"#;
    for via in ["b", "e"] {
        let steps = format!(
            r#"[{{ "at": "0s", "crash": {{ "nodes": "a" }} }}, {{ "at": "1s", "replace": {{ "node": "a", "with": "e", "via": "{via}" }} }}]"#
        );
        let run = idle_cluster(&steps)
            .set("cluster.membership.seeds", r#"["b"]"#)
            .unwrap()
            .set("expect", expect)
            .unwrap()
            .run();
        assert_eq!(run.unwrap().status(), dynamo_sim::Status::Passed, "{via}");
    }
}

#[test]
fn crash_with_data_loss_counts_as_effective_without_requests() {
    let hits = |disk: &str| {
        let steps = format!(r#"[{{ "at": "1s", "for": "1ms", "crash": {{ "nodes": "a", "disk": "{disk}" }} }}]"#);
        idle_cluster(&steps).run().unwrap().metric("faults.hits")
    };
    assert_eq!([hits("kept"), hits("lost")], [Some(0.0), Some(200.0)]);
}

#[test]
#[ignore = "slow"]
fn repeats_extending_run_by_years_are_rejected() {
    let text = r#"{ "version": 1, "cluster": { "nodes": 3 },
      "script": [{ "at": "1s", "for": "1s", "crash": { "nodes": "n1" }, "repeat": { "every": "1000d", "times": 2 } }] }"#;
    let dir = crate::common::folder(&[("long.json", text)]);
    dir.assert_refused("run long.json", 2, "more than 365 days");
    dir.run_ok("run long.json --set cluster.anti_entropy=off --set cluster.membership.gossip_every=never");
}

#[test]
fn full_fan_out_gossip_converges_in_one_round() {
    // Sampling peers with replacement would miss a third of the nodes until the next round.
    let scenario = r#"{ "version": 2, "duration": "12s", "network": { "within_region": "1ms" },
      "cluster": { "nodes": 30, "membership": { "gossip_every": "1s", "mode": "push", "fan_out": 29, "rounds": "together" } },
      "script": [ { "at": "500ms", "leave": { "node": "n2" } } ] }"#;
    let run = dynamo_sim::Scenario::from_text(scenario).unwrap().run().unwrap();
    assert_eq!(run.metric("gossip.convergence.rounds").unwrap(), 1.0);
}

/// Reads with R = N = 3 while nodes join and leave.
const READ_ALL_SCENARIO: &str = r#"{ "version": 1, "duration": "15s", "settle": "20s",
  "cluster": { "nodes": 4, "spares": 2, "versioning": "dotted", "detector": "perfect", "replication": { "r": 3, "w": 1, "quorum": "strict" } },
  "clients": [ { "name": "u", "arrival": { "open": { "rate": "20/s" } }, "keys": { "uniform": { "count": 20 } } } ],
  "script": [
    { "at": "1s", "leave": { "node": "n2" } },
    { "at": "1001ms", "join": { "node": "n5" } },
    { "at": "1002ms", "join": { "node": "n6" } },
    { "at": "1003ms", "leave": { "node": "n3" } },
    { "at": "1004ms", "leave": { "node": "n4" } } ],
  "expect": [ { "property": "all" }, { "metric": "get.success", "equals": 1 } ] }"#;

/// The first leave moves ranges to n3 and n4, which are leaving too, so the three leaves take effect together. If they
/// did not wait for the two joins, only one member would remain.
#[test]
fn leaves_wait_for_earlier_joins_to_keep_n_replicas() {
    run_text(READ_ALL_SCENARIO, &[]).assert_success();
}

#[test]
fn read_at_level_all_may_fail_while_views_differ() {
    let set = [
        r#"cluster.hints={"scan_every":"5s","recovered_node":"waits"}"#,
        "cluster.replication.quorum=strict",
        "cluster.replication.r=3",
        "cluster.replication.w=1",
        "cluster.detector=perfect",
        "chaos.slow=off",
        "chaos.link=off",
        "chaos.crash={}",
    ];
    for seed in [140, 181] {
        Invocation::new(&format!("check -j 1 --seeds {seed}..{seed}"), "", &set).assert_success();
    }
}

#[test]
fn nodes_affected_counts_each_node_once() {
    let joins = r#"{ "at": "0s", "join": { "node": "n4" } }, { "at": "20s", "join": { "node": "n5" } }"#;
    // Under modulo placement every change affects every member.
    let run = run_text(&three_owner_scenario(joins), &["cluster.nodes=3", "cluster.spares=2", "cluster.ring=modulo"]);
    assert_eq!(run.metric("movement.nodes_affected"), 5.0);
}

#[test]
fn reads_find_keys_in_moved_ranges() {
    let by_client = r#"clients.app.routing={"client_driven": {"poll": "1h"}}"#;
    let sloppy = ["cluster.replication.quorum=sloppy", "cluster.replication.stand_in_acks=count"];
    let stored = ["cluster.storage.read=0.2ms", "cluster.storage.workers=unlimited"];
    for set in [&[][..], &["cluster.replication.r=3"], &sloppy, &stored, &[by_client]] {
        let joined = run_file("membership/not-found-during-a-join", set);
        joined.assert_status(0);
        assert!(joined.metric("routing.misrouted") > 0.0, "a former owner was asked: {set:?}");
        assert_eq!(joined.metric("routing.redirects") > 0.0, set == [by_client], "only a client renews its ring");
    }
}

#[test]
fn write_to_former_owner_reaches_new_owner() {
    // The writers use the initial ring until they are redirected.
    let clients = r#"clients=[
        {"name": "w", "arrival": {"open": {"rate": "20/s"}}, "mix": {"put": 1}, "routing": {"client_driven": {"poll": "1h"}}}]"#;
    let joined = run_file("membership/not-found-during-a-join", &[clients, "expect=null"]);
    assert_eq!(joined.metric("put.success"), 1.0, "{}", joined.output);
    assert!(joined.metric("routing.redirects") > 0.0 && joined.metric("routing.misrouted") > 0.0, "{}", joined.output);
}

#[test]
#[ignore = "slow"]
fn dead_node_removals_do_not_block_each_other() {
    let steps = |second: &str| {
        format!(
            r#"script=[{{"at": "1s", "crash": {{"nodes": ["n2", "n3"], "disk": "lost"}}}},
                {{"at": "10s", "leave": {{"node": "n2"}}}}, {{"at": "11s", {second}}}]"#
        )
    };
    let replaced = steps(r#""replace": {"node": "n3", "with": "n7"}"#);
    let tokens = r#"cluster.ring={"random_tokens": {"per_node": 8}}"#;
    for set in [&[][..], &[tokens], &["cluster.transfer.confirm=false"], &["cluster.spares=1", &replaced]] {
        let removed = run_file("membership/two-dead-nodes-removed", set);
        removed.assert_status(0);
        assert_eq!((removed.metric("copies.end_min"), removed.metric("lost.writes")), (3.0, 0.0), "{set:?}");
    }
}

#[test]
fn range_becomes_empty_when_its_only_owner_is_dead_and_removed() {
    let removed = run_file(
        "membership/two-dead-nodes-removed",
        &[r#"cluster.replication={"n": 1, "r": 1, "w": 1, "quorum": "strict"}"#],
    );
    removed.assert_status(0).assert_prints("initial values lost");
    assert!(removed.metric("movement.time_ms") >= 30_000.0, "a live owner has half a minute to send it");
}

#[test]
fn blocked_membership_change_reports_its_blocker() {
    let script = r#"script=[{"at": "1s", "crash": {"nodes": ["n2", "n3"]}},
        {"name": "first", "at": "10s", "leave": {"node": "n2"}}, {"name": "second", "at": "11s", "join": {"node": "n7"}}]"#;
    let stuck = run_file("membership/two-dead-nodes-removed", &[script, "cluster.spares=1"]);
    stuck
        .assert_status(1)
        .assert_prints("2 membership changes not complete")
        .assert_prints("movement.time > 593 s expected ≤ 60 s");
    stuck.assert_warns(&["removal of n2", "step first", "waiting for n3 (down)"]);
    stuck.assert_warns(&["join of n7", "step second", "removal of n2"]);
}

#[test]
fn leave_cancels_pending_join_of_same_node() {
    let script = r#"script=[{"at": "0s", "crash": {"nodes": "n7"}},
        {"name": "in", "at": "10s", "join": {"node": "n7"}}, {"name": "out", "at": "20s", "leave": {"node": "n7"}}]"#;
    let withdrawn = run_file("membership/two-dead-nodes-removed", &[script, "cluster.spares=1"]);
    withdrawn.assert_status(0).assert_warns(&["step in", "cancelled"]).assert_warns(&["step out", "cancelled"]);
}

#[test]
fn minimal_movement_is_asserted_only_where_guaranteed() {
    let is_asserted = |run: &FileRun| {
        let properties = run.summary["properties"].as_array().expect("a list");
        properties.iter().any(|property| property["name"] == "minimal_movement" && property["asserted"] == true)
    };
    let elsewhere = run_file("membership/replacement-in-another-rack", &[]);
    let field = "script.1.replace.with:";
    elsewhere.assert_status(0).assert_warns(&[field, "n7 is in rack r1", "n2 in rack r2"]);
    let named = run_file("membership/replacement-in-another-rack", &[r#"expect=[{"property": "minimal_movement"}]"#]);
    named.assert_status(1).assert_prints("after the replacement of n2 by n7, segment");
    assert!(!is_asserted(&elsewhere) && !named.contains_text("NodeId"));

    let in_place =
        r#"script=[{"at": "1s", "crash": {"nodes": "n4"}}, {"at": "2s", "replace": {"node": "n4", "with": "n7"}}]"#;
    let in_place = run_file("membership/replacement-in-another-rack", &[in_place]);
    assert!(is_asserted(in_place.assert_status(0)) && !in_place.contains_text(field));

    let join = r#"script=[{"at": "2s", "join": {"node": "n8"}}]"#;
    assert!(!is_asserted(
        run_file("membership/replacement-in-another-rack", &["cluster.nodes=7", join]).assert_status(0)
    ));
}

#[test]
fn ring_and_key_shares_reflect_final_membership() {
    run_file("membership/four-to-five", &[]).assert_status(0);
    let left =
        run_file("membership/four-to-five", &[r#"script=[{"at": "1s", "leave": {"node": "n2"}}]"#, "expect=null"]);
    for load in ["ring", "primary", "stored"] {
        assert_eq!(left.summary["nodes"]["n2"][format!("{load}.share")], 0.0, "{load}");
        assert!(left.metric(&format!("{load}.max_over_mean")) < 1.05, "{load}: the leaver is not among the nodes");
    }
}

#[test]
fn throttled_transfer_replaces_dead_source_after_normal_timeout() {
    let script = r#"script=[{"at": "1s", "join": {"node": "n5"}}, {"at": "3s", "crash": {"nodes": "n2"}}]"#;
    // A batch takes 10 s at this rate, so the source crashes between two batches.
    let throttle = r#"cluster.transfer={"throttle": "5kB/s", "batch": "50kB"}"#;
    let joined =
        run_file("membership/four-to-five", &[script, "clients.app.keys.uniform.count=400", throttle, "expect=null"]);
    let time = joined.metric("movement.time_ms");
    assert!((10_000.0..20_000.0).contains(&time), "{time} ms: {}", joined.output);
}

/// In this run, a former owner redirects a write to a pending replica (a node that is receiving the range), which
/// the coordinator suspects and has not contacted yet. That replica responds in place of the former owner, so the two
/// nodes count as one response.
#[test]
fn redirect_to_pending_replica_is_not_a_violation() {
    crate::common::folder_with_scenario("check/rare/redirect-to-pending-replica").run_ok("run s.json");
}
