//! Tests the rules by which Cassandra and ScyllaDB join, decommission, remove and replace nodes.

use dynamo_sim_core::protocol::{Command, RuleSet};

use super::*;
use crate::common::{Invocation, assert_golden, read, run_text, scenario_text};

const STORES: [&str; 2] = ["cassandra-4.1", "scylladb-6"];

fn fixture(name: &str) -> Json {
    serde_json::from_str(&scenario_text(&format!("stores/membership/{name}"))).unwrap()
}

/// Runs the program, so that `DYNAMO_SIM` can select another build.
fn run(scenario: &Json, seed: u64) -> Invocation {
    run_text(&with(scenario.clone(), "seed", seed).to_string(), &[])
}

/// Returns `scenario` with one more step.
fn with_step(mut scenario: Json, step: Json) -> Json {
    scenario["script"].as_array_mut().unwrap().push(step);
    scenario
}

/// Asserts that n1's ring has these members at the time `at`.
#[track_caller]
fn assert_members(scenario: &Json, at: &str, members: &[&str]) -> Invocation {
    let inspect = json!({ "at": at, "inspect": { "node": "n1" }, "expect": { "members": members } });
    let run = run(&with_step(scenario.clone(), inspect), 1);
    run.assert_success();
    run
}

/// Each write reached two old replicas. If the leaver was one of them, its stream brings the write to the new replica.
#[test]
fn only_the_leaver_streams_in_a_decommission() {
    for seed in 1..=5 {
        let run = run(&fixture("paused-leaver"), seed);
        assert_eq!(run.metric("stale.reads"), 0.0, "seed {seed}");
        assert!(run.metric("movement.keys") > 0.0);
    }
}

#[test]
fn leave_runs_on_the_leaver_unless_via_names_another_node() {
    let announcer = |store: &str, leave: Json| {
        let scenario = json!({ "version": 2, "store": store, "duration": "2s", "cluster": { "nodes": 5 },
            "script": [{ "at": "1s", "leave": leave }] });
        traced_events(&scenario, "membership")[0]["node"].take()
    };
    for store in STORES {
        assert_eq!(announcer(store, json!("n5")), "n5");
        assert_eq!(announcer(store, json!({ "node": "n5", "via": "n2" })), "n2");
    }
    assert_eq!(announcer("riak-3", json!("n5")), "n1");
}

/// Only the hints that reach the former owner between its stream and the switch may miss the new owner.
#[test]
fn cassandra_readdresses_hints_that_reach_a_former_owner() {
    let behind = run(&fixture("former-owner"), 1).metric("sync.keys_behind");
    assert!(behind < 20.0, "{behind}");
}

/// The throttle ensures that hints for n2 are still being sent when the join completes.
#[test]
fn scylladb_sends_hints_for_a_former_owner_to_all_replicas() {
    let scenario = with(fixture("former-owner"), "store", "scylladb-6");
    let scenario = with(scenario, "cluster.hints", json!({ "throttle": "300kB/s" }));
    let behind = run(&scenario, 1).metric("sync.keys_behind");
    assert!(behind < 20.0, "{behind}");
}

#[test]
#[ignore = "slow"]
fn scylladb_switches_replicas_without_stale_reads() {
    for step in [json!({ "at": "1s", "join": "spare" }), json!({ "at": "1s", "leave": "n6" })] {
        let scenario = with(with(fixture("scylla-join"), "duration", "4s"), "script", json!([step]));
        for seed in 1..=5 {
            let run = run(&scenario, seed);
            assert_eq!(run.metric("stale.reads"), 0.0, "{step}, seed {seed}");
            assert!(run.metric("movement.time_ms") < 2_000.0);
        }
    }
}

#[test]
fn join_fails_if_its_source_is_marked_down() {
    for store in STORES {
        // ScyllaDB streams at once, so the throttle keeps the stream open until n2 is marked down.
        let scenario = with(with(fixture("cut-source"), "store", store), "cluster.transfer.throttle", "10kB/s");
        let scenario = with(with(scenario, "cluster.transfer.batch", "10kB"), "duration", "300s");
        assert_members(&scenario, "299s", &["n1", "n2", "n3", "n4"]).assert_warns(&["failed", "n2", "marked down"]);
    }
}

/// Afterwards each key has at most one dead replica of three.
#[test]
fn cassandra_removal_skips_a_dead_receiver() {
    let scenario = fixture("removenode-beside-a-dead-node");
    assert_members(&scenario, "200s", &["n1", "n3", "n4", "n5", "n6"]).assert_warns(&["without waiting", "n3"]);
}

#[test]
fn scylladb_removes_or_replaces_beside_a_dead_node_only_if_told_to_ignore_it() {
    let crash = json!({ "at": "1s", "crash": ["n2", "n3"] });
    let replace = json!({ "at": "40s", "replace": { "node": "n2", "with": "n6" } });
    let remove = json!({ "at": "40s", "leave": "n2" });
    for (step, members) in [(replace, &["n1", "n3", "n4", "n5", "n6"][..]), (remove, &["n1", "n3", "n4", "n5"])] {
        let scenario = |step: &Json| with(fixture("replace-beside-a-dead-node"), "script", json!([crash, step]));
        assert_members(&scenario(&step), "110s", &["n1", "n2", "n3", "n4", "n5"])
            .assert_warns(&["ignore_dead_nodes", "n3"]);
        assert_members(&scenario(&with(step, "ignore_dead_nodes", ["n3"])), "110s", members);
    }
}

fn five_nodes(store: &str, script: Json) -> Json {
    json!({ "version": 2, "store": store, "duration": "150s", "cluster": { "nodes": 5, "spares": 1 },
        "clients": [{ "rate": "2/s", "keys": 50 }], "script": script })
}

#[test]
fn forcing_a_refused_command_completes_it() {
    let beside_dead_node = |step: Json| five_nodes("scylladb-6", json!([{ "at": "1s", "crash": "n2" }, step]));
    let live_node = json!([{ "at": "1s", "replace": { "node": "n2", "with": "n6" } }]);
    for (scenario, members) in [
        (beside_dead_node(json!({ "at": "40s", "join": "n6" })), &["n1", "n2", "n3", "n4", "n5", "n6"][..]),
        (beside_dead_node(json!({ "at": "40s", "leave": "n5" })), &["n1", "n2", "n3", "n4"]),
        (five_nodes("cassandra-4.1", live_node), &["n1", "n3", "n4", "n5", "n6"]),
    ] {
        assert_members(&scenario, "149s", &["n1", "n2", "n3", "n4", "n5"]).assert_warns(&["rejected", "forced"]);
        let forced = assert_members(&with(scenario, "cluster.membership.commands", "forced"), "149s", members);
        assert!(forced.metric("movement.time_ms") < 150_000.0);
    }
}

#[test]
fn gaps_of_removals_follow_the_command_that_ran() {
    let pause = json!([{ "at": "5s", "for": "2s", "pause": "n4" }, { "at": "6s", "leave": "n4" }]);
    run(&five_nodes("cassandra-4.1", pause.clone()), 1).assert_does_not_print("removenode");
    run(&five_nodes("scylladb-6", pause), 1).assert_does_not_print("banned");
    let removal = json!([{ "at": "1s", "crash": "n2" }, { "at": "40s", "leave": "n2" }]);
    run(&five_nodes("cassandra-4.1", removal.clone()), 1).assert_prints("removenode");
    let mut ignores_live_node = removal;
    ignores_live_node[1]["ignore_dead_nodes"] = json!(["n3"]);
    run(&five_nodes("scylladb-6", ignores_live_node), 1).assert_prints("banned");
}

#[test]
fn ignore_dead_nodes_needs_known_nodes_a_departure_and_scylladb() {
    let outcome = |store: &str, step: Json| {
        let script = json!([{ "at": "1s", "crash": ["n2", "n3"] }, with(step, "at", "40s")]);
        run(&with(with(fixture("replace-beside-a-dead-node"), "store", store), "script", script), 1)
    };
    for step in
        [json!({ "leave": "n2", "ignore_dead_nodes": ["n9"] }), json!({ "join": "n6", "ignore_dead_nodes": [] })]
    {
        assert_eq!(outcome("scylladb-6", step).assert_prints("ignore_dead_nodes").status, 2);
    }
    outcome("cassandra-4.1", json!({ "leave": "n2", "ignore_dead_nodes": ["n3"] }))
        .assert_warns(&["ignore_dead_nodes", "no effect"]);
}

/// The replacement would complete at 130 s: 40 s, the wait of 60 s, and the ring delay. The old node returns at 110 s.
#[test]
fn cassandra_does_not_replace_a_node_that_has_returned() {
    let scenario = fixture("the-replaced-node-returns");
    run(&scenario, 1).assert_success().assert_warns(&["failed", "n2", "up again"]);

    let stays_dead = json!([{ "at": "1s", "crash": "n2" }, scenario["script"][1]]);
    assert_members(&with(scenario, "script", stays_dead), "230s", &["n1", "n3", "n4", "n5"]);
}

/// Each of three holders has 6,000 writes for three western replicas. At 64 hints per round trip of 150 ms they take
/// 42 s, after up to 10 s until the next scan.
#[test]
#[ignore = "slow"]
fn scylladb_shares_its_hints_in_flight_among_all_owners() {
    let seconds = run(&fixture("scylla-region-hints"), 1).metric("hints.drain_time_ms") / 1e3;
    assert!((42.0..56.0).contains(&seconds), "{seconds}");
}

#[test]
fn overlapping_riak_joins_get_a_notice() {
    let scenario = with(fixture("twelve-riak-nodes-in-one-plan"), "expect", json!([]));
    run(&scenario, 1).assert_warns(&["committed as one plan"]);

    let one_join = json!([scenario["script"][0]]);
    run(&with(scenario, "script", one_join), 1).assert_does_not_print("committed as one plan");
}

#[test]
fn notices_tell_a_decommission_from_a_removal() {
    let leave = |node: &str| json!([{ "at": "1s", "crash": ["n2", "n3"] }, { "at": "40s", "leave": node }]);
    run(&five_nodes("scylladb-6", leave("n5")), 1).assert_warns(&["decommission of n5", "rejected"]);
    run(&five_nodes("scylladb-6", leave("n2")), 1).assert_warns(&["removal of n2", "rejected"]);
}

#[test]
fn command_that_went_to_a_crashed_node_may_be_repeated() {
    let scenario = |crashed: &str, action: &str, node: &str| {
        let command = |at: &str, via: &str| json!({ "at": at, action: { "node": node, "via": via } });
        let script = json!([{ "at": "1s", "for": "5s", "crash": crashed }, command("2s", "n2"), command("10s", "n1")]);
        with(five_nodes("", script), "store", Json::Null)
    };
    assert_members(&scenario("n2", "join", "n6"), "100s", &["n1", "n2", "n3", "n4", "n5", "n6"]);
    assert_members(&scenario("n2", "leave", "n5"), "100s", &["n1", "n2", "n3", "n4"]);
    assert_eq!(run(&scenario("n3", "join", "n6"), 1).status, 2);
}

#[test]
fn scylladb_leaver_repairs_a_remaining_replica_if_no_node_gains_its_range() {
    let run = assert_members(&fixture("scylla-three-to-two"), "59s", &["n1", "n2"]);
    assert_eq!(run.metric("lost.writes"), 0.0);
    assert!(run.metric("movement.keys") > 200.0);
}

#[test]
fn scylladb_replacement_avoids_a_region_that_has_lost_two_nodes() {
    assert_eq!(run(&fixture("scylla-replace-region"), 1).metric("stale.reads"), 0.0);
}

/// The removed node held a third of its region's keys, and 50 reads per second follow for 20 s.
#[test]
fn scylladb_removal_streams_only_within_the_region() {
    let stale = run(&fixture("scylla-remove-only-copy"), 1).metric("stale.reads");
    assert!((250.0..420.0).contains(&stale), "{stale}");
}

#[test]
fn scylladb_fails_the_join_or_leave_of_a_regions_only_node() {
    let join = fixture("scylla-first-of-region");
    run(&join, 1).assert_success().assert_warns(&["failed", "w1"]);

    let mut leave = join;
    leave["cluster"]["nodes"][3]["member"] = json!(true);
    leave["script"][0] = json!({ "at": "5s", "leave": "w1" });
    leave["script"][1]["expect"]["members"] = json!(["e1", "e2", "e3", "w1"]);
    run(&leave, 1).assert_success().assert_warns(&["failed", "w1"]);
}

#[test]
fn scylladb_fails_a_replacement_in_another_rack() {
    let mut scenario = fixture("replacement-in-another-rack");
    run(&scenario, 1).assert_success().assert_warns(&["failed", "rack"]);

    scenario["cluster"]["nodes"][4]["rack"] = json!("z");
    scenario["script"][2]["expect"]["members"] = json!(["n1", "n2", "n3", "n5"]);
    run(&scenario, 1).assert_success();
}

#[test]
fn cassandra_fails_a_replacement_if_a_range_has_no_source() {
    run(&fixture("replace-without-a-source"), 1).assert_success().assert_warns(&["failed", "n3"]);
}

#[test]
fn cassandra_refuses_a_replacement_that_starts_while_another_is_pending() {
    let mut scenario = fixture("two-replacements");
    run(&scenario, 1).assert_success().assert_warns(&["rejected", "n11"]);

    // The first replacement announces itself at 100 s, so the second does not see it.
    scenario["script"][2]["at"] = json!("90s");
    scenario["script"][3]["expect"]["members"] = json!(["n1", "n4", "n5", "n6", "n7", "n8", "n9", "n10", "n11"]);
    run(&scenario, 1).assert_success();
}

#[test]
fn cassandra_node_runs_one_removal_at_a_time() {
    let mut scenario = fixture("two-removals");
    run(&scenario, 1).assert_success().assert_warns(&["rejected", "n3"]);

    scenario["script"][2]["leave"] = json!("n3");
    scenario["script"][3]["expect"]["members"] = json!(["n1", "n4", "n5", "n6"]);
    run(&scenario, 1).assert_success();
}

#[test]
fn replacement_needs_any_one_of_the_named_seeds() {
    run(&fixture("replace-with-a-dead-seed"), 1).assert_success();
    for store in STORES {
        let mut scenario = with(fixture("replace-the-only-seed"), "store", store);
        run(&scenario, 1).assert_success().assert_warns(&["n5", "cluster.membership.seeds"]);

        scenario["cluster"]["membership"] = json!({});
        scenario["script"] = json!([{ "at": "1s", "crash": "n1" }, { "at": "40s", "replace": { "node": "n1", "with": "n5" } },
            { "at": "230s", "inspect": { "node": "n2" }, "expect": { "members": ["n2", "n3", "n4", "n5"] } }]);
        run(&scenario, 1).assert_success();
    }
}

#[test]
fn riak_join_waits_until_a_dead_member_is_back_or_removed() {
    let mut scenario = fixture("riak-join-beside-a-dead-node");
    run(&scenario, 1).assert_success().assert_warns(&["waiting for n2"]);

    scenario["script"].as_array_mut().unwrap().pop();
    let removed = with_step(scenario.clone(), json!({ "at": "30s", "leave": "n2" }));
    assert_members(&removed, "239s", &["n1", "n3", "n4", "n5", "n6"]);
    scenario["script"][0]["for"] = json!("100s");
    assert_members(&scenario, "100s", &["n1", "n2", "n3", "n4", "n5"]);
    assert_members(&scenario, "239s", &["n1", "n2", "n3", "n4", "n5", "n6"]);
}

#[test]
fn scylladb_restarts_the_hint_window_with_each_outage() {
    let past_window =
        |store: &str| run(&with(fixture("scylla-hint-window"), "store", store), 1).metric("hints.past_window");
    assert_eq!(past_window("scylladb-6"), 0.0);
    // Cassandra counts from its oldest hint, so it stores none for the writes from 61 s to 93 s.
    assert!(past_window("cassandra-4.1") > 500.0);
}

/// A page of 512 KiB takes 10 s at 50 kB/s and 1 s at 500 kB/s, and the timeout is 2 s. About 1,740 hints are stored.
#[test]
fn cassandra_hints_stall_on_a_link_too_slow_for_a_page() {
    let mut scenario = fixture("slow-link");
    let pending = |scenario: &Json| run(scenario, 1).metric("hints.pending_end");
    assert!(pending(&scenario) > 1_500.0);
    assert_eq!(pending(&with(scenario.clone(), "cluster.membership.rules", "dynamo")), 0.0);
    scenario["network"]["links"][0]["bandwidth"] = json!("500kB/s");
    assert_eq!(pending(&scenario), 0.0);
}

#[test]
fn drill_that_replaces_the_only_seed_names_another() {
    let drills_with_two_seeds = ["n1", "n2", "n3", "n4"].into_iter().filter(|seed| {
        let scenario = json!({ "version": 2, "store": "cassandra-4.1", "duration": "20s",
            "cluster": { "nodes": 4, "data": "1GB", "membership": { "seeds": [seed] } },
            "clients": [{ "rate": "10/s", "keys": 200 }] });
        let drill = Invocation::new("drill x.json replace-node --write drills.json", &scenario.to_string(), &[]);
        drill.assert_success().folder.read("drills.json").contains("cluster.membership.seeds")
    });
    assert_eq!(drills_with_two_seeds.count(), 1);
}

#[test]
fn manual_has_the_table_of_rules() {
    const PAGE: &str = "docs/reference/membership.md";
    let mut page = read(PAGE);
    let tables = Command::ALL.map(|command| (format!("{command:?}"), command.rules_table()));
    for (name, table) in tables.into_iter().chain([("General".to_string(), RuleSet::general_table())]) {
        let marker = format!("<!-- rules: {name} -->\n");
        let start = page.find(&marker).expect("the page has a table for each command") + marker.len();
        let end = start + page[start..].find("<!-- end -->").expect("the table ends");
        page.replace_range(start..end, &table);
    }
    assert_golden(PAGE, &page, "UPDATE_GOLDEN=1 cargo test stores::membership_rules");
}
