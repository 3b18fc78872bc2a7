//! Tests hinted handoff: which writes create hints, and how hints reach their owners.

use super::{
    LOAD_SCENARIO, OverrideList, assert_each_increases, scripted_scenario, scripted_scenario_with_cluster, simulate,
    simulate_seed,
};
use crate::common::run_file;

#[test]
fn hinted_handoff_options_take_effect() {
    let scan = ("cluster.hints.scan_every", r#""500ms""#);
    let never = ("cluster.hints.scan_every", r#""1h""#);
    let recovery = ("cluster.hints.deliver", r#""recovery""#);
    assert_each_increases(&[
        ("hints", LOAD_SCENARIO, &[("cluster.hints", r#""off""#)], &[], |run| {
            run.sum_over_nodes(|stats| stats.hints_created)
        }),
        ("scan_every", LOAD_SCENARIO, &[never], &[scan], |run| run.sum_over_nodes(|stats| stats.hints_delivered)),
        ("deliver", LOAD_SCENARIO, &[never], &[never, recovery], |run| {
            run.sum_over_nodes(|stats| stats.hints_delivered)
        }),
        ("ttl", LOAD_SCENARIO, &[scan], &[scan, ("cluster.hints.ttl", r#""100ms""#)], |run| {
            run.sum_over_nodes(|stats| stats.hints_expired)
        }),
        ("max_per_node", LOAD_SCENARIO, &[scan], &[scan, ("cluster.hints.max_per_node", "1")], |run| {
            run.sum_over_nodes(|stats| stats.hints_dropped)
        }),
        ("throttle", LOAD_SCENARIO, &[scan], &[scan, ("cluster.hints.throttle", r#""100B/s""#)], |run| {
            run.end.hints_pending as f64
        }),
        (
            "replaced",
            LOAD_SCENARIO,
            &[("clients.users.keys.*.count", "40"), scan],
            &[("clients.users.keys.*.count", "2"), scan],
            |run| run.sum_over_nodes(|stats| stats.hints_replaced),
        ),
    ]);
    let steps = scripted_scenario(
        r#"{ "at": "0s", "crash": { "nodes": "B" } },
           { "at": "10ms", "client": "z", "put": { "key": "K", "value": "v1", "via": "A", "w": 2 } },
           { "at": "300ms", "restart": { "nodes": "B" } },
           { "at": "310ms", "client": "z", "get": { "key": "K", "via": "B", "r": 1 } }"#,
    );
    let off = ("cluster.hints.scan_every", r#""1h""#);
    assert_eq!(simulate(&steps, &[off]).values(1), ["v0"], "who serves at once serves what it has");
    let waits = ("cluster.hints.recovered_node", r#""waits""#);
    assert_eq!(simulate(&steps, &[off, waits]).values(1), ["v1"], "who waits for its hints leaves reads to others");
    // The only node with the hint crashed and was replaced, so B does not wait for it and serves its own value.
    let replaced = scripted_scenario(
        r#"{ "at": "0s", "crash": { "nodes": "B" } },
           { "at": "10ms", "client": "z", "put": { "key": "K", "value": "v1", "via": "A", "w": 2 } },
           { "at": "1s", "crash": { "nodes": "D", "disk": "lost" } },
           { "at": "2s", "replace": { "node": "D", "with": "n5", "via": "A" } },
           { "at": "20s", "restart": { "nodes": "B" } },
           { "at": "40s", "client": "z", "get": { "key": "K", "via": "B", "r": 1 } }"#,
    );
    let spare = ("cluster.spares", "1");
    let gossip = ("cluster.membership.gossip_every", r#""1s""#);
    assert_eq!(simulate(&replaced, &[spare, gossip, waits]).values(1), ["v0"]);
    let wait_limit = ("cluster.hints.wait_at_most", r#""30s""#);
    let late = |set: OverrideList<'_>| simulate(include_str!("../../../scenarios/waits-for-hints.json"), set).values(2);
    assert_eq!((late(&[]), late(&[wait_limit])), (vec!["v1".into()], vec!["v0".into()]), "it waits as long as it may");
}

#[test]
fn hint_replay_is_disk_bound_and_sends_no_duplicates() {
    let scenario = r#"{
      "version": 2, "duration": "120s",
      "cluster": { "nodes": 6, "detector": "perfect", "versioning": "last_write_wins", "hints": { "deliver": "recovery" }, "read_repair": "off", "anti_entropy": "off",
        "storage": { "read": "100us", "write": { "exponential": { "mean": "5ms" } } } },
      "clients": [ { "name": "app", "count": 20, "stop": "20s", "arrival": { "open": { "rate": "100/s" } }, "keys": "new", "mix": { "put": 1 } } ],
      "script": [ { "name": "away", "at": "0s", "for": "30s", "crash": { "nodes": "n2" } },
                  { "name": "disk", "at": "25s", "for": "95s", "slow": { "nodes": "n2", "storage": 1, "network": 1 } } ]
    }"#;
    for (seed, slower) in [(1, "1"), (2, "4"), (3, "10")] {
        let simulated = simulate_seed(scenario, seed, &[("script.disk.slow.storage", slower)]);
        let created = simulated.sum_over_nodes(|stats| stats.hints_created);
        let (writes, drained) = (created * 5.0 * slower.parse::<f64>().unwrap(), simulated.metric("hints.drain_time"));
        let context =
            format!("seed {seed}: {created} hints, {writes} ms of writing, all handed over after {drained} ms");
        assert!(created > 800.0 && simulated.end.hints_pending == 0, "{context}");
        assert_eq!(simulated.sum_over_nodes(|stats| stats.hints_duplicated), 0.0, "{context}");
        // A stand-in sends the next batch once the previous one is stored, so the replay takes as long as the disk
        // writes. Their times are random, but the sum of about 1,000 is within 10 % of its expected value.
        assert!(drained > 0.9 * writes && drained < 1.1 * writes + 1_000.0, "{context}");
    }
}

#[test]
fn hints_for_or_on_departed_node_reach_current_owners() {
    let dead = include_str!("../../../scenarios/hints-for-the-dead.json");
    let leaver = include_str!("../../../scenarios/hints-of-a-leaver.json");
    let (spare, ring) = (("cluster.spares", "1"), "cluster.ring");
    let versionings = [r#""vector_clock""#, r#""dotted""#, r#""last_write_wins""#];
    for versioning in versionings.map(|word| ("cluster.versioning", word)) {
        for deliver in [r#""scan""#, r#""recovery""#].map(|word| ("cluster.hints.deliver", word)) {
            let simulated = simulate(dead, &[versioning, deliver, ("expect", "[]")]);
            let broken: Vec<_> = simulated.end.steps.iter().filter_map(|step| step.broken.clone()).flatten().collect();
            assert!(broken.is_empty(), "{versioning:?} {deliver:?}: {broken:?}");
            assert_eq!(
                (simulated.end.hints_pending, simulated.sum_over_nodes(|stats| stats.hints_delivered)),
                (0, 2.0)
            );

            let random = (ring, r#"{ "random_tokens": { "per_node": 16 } }"#);
            let replaced = ("script.go", r#"{ "replace": { "node": "C", "with": "n6", "via": "A" }, "at": "8600ms" }"#);
            let sets: [&[(&str, &str)]; 3] = [&[], &[random], &[spare, replaced]];
            for set in sets {
                let simulated = simulate(leaver, &[&[versioning, deliver], set].concat());
                let context = format!("{versioning:?} {deliver:?} {set:?}");
                assert_eq!(simulated.end.hints_pending, 0, "{context}");
                let sent = simulated.sum_over_nodes(|stats| stats.hints_delivered);
                assert!(
                    sent > 100.0 && simulated.sum_over_nodes(|stats| stats.hints_duplicated) <= sent / 20.0,
                    "{context}: who has it is asked"
                );
            }
        }
    }
    // The throttle applies per node, not per destination: four stand-ins send about 700 kB to several owners each.
    let drained = |rate: &str| simulate(leaver, &[("cluster.hints.throttle", rate)]).metric("hints.drain_time") / 1e3;
    let (slow, slower) = (drained(r#""20kB/s""#), drained(r#""10kB/s""#));
    assert!(slow > 10.0 && slower > 1.5 * slow, "{slow} s, {slower} s");
}

/// E was down while both owners of K were replaced. Using its outdated ring, it sends them a write long after they last
/// scanned for leftover keys. They must forward it to the current owners.
#[test]
fn write_routed_by_outdated_ring_reaches_current_owners() {
    let simulated = simulate(
        &scripted_scenario_with_cluster(
            r#""nodes": ["A", "B", "C", "D", "E"], "spares": 2, "ring": { "owners": ["A", "B", "C", "D", "E"] },
               "versioning": "dotted", "replication": { "n": 2, "r": 1, "w": 2 }, "anti_entropy": { "every": "5s" },
               "coordination": { "write_coordinator": "contacted" }"#,
            r#"{ "name": "c", "at": "1s", "for": "119s", "crash": { "nodes": "E" } },
               { "name": "ra", "at": "2s", "replace": { "node": "A", "with": "n6", "via": "C" } },
               { "name": "rb", "at": "12s", "replace": { "node": "B", "with": "n7", "via": "C" } },
               { "name": "p", "at": "120001ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "E" } },
               { "name": "g", "at": "400s", "client": "bob", "get": { "key": "K", "via": "C", "r": 2 } }"#,
        ),
        &[],
    );
    assert_eq!(simulated.values(1), ["v1"]);
}

/// Each batch needs over a second, and several stand-ins send at once.
#[test]
fn hints_arrive_over_a_low_bandwidth_link() {
    let scenario = r#"{ "version": 2, "duration": "120s",
      "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "hints": { "scan_every": "5s" },
        "read_repair": "off", "anti_entropy": "off" },
      "network": { "within_region": "1ms", "client": "1ms", "bandwidth": "1MB/s" },
      "clients": [ { "name": "users", "stop": "30s", "arrival": { "open": { "rate": "5/s", "spacing": "even" } },
        "keys": "new", "mix": { "put": 1 }, "value_size": "30kB" } ],
      "script": [ { "name": "c", "at": "0s", "for": "40s", "crash": { "nodes": "C" } } ] }"#;
    let simulated = simulate(scenario, &[]);
    assert!(simulated.sum_over_nodes(|stats| stats.hints_created) > 100.0);
    assert_eq!(simulated.end.hints_pending, 0);
}

/// B's only hint has 100 kB, so it takes 10 s at 10 kB/s and 5 s at 20 kB/s. The first scan comes within 2 s.
#[test]
fn hint_that_waits_for_bandwidth_is_not_sent_again() {
    let limit_of_node = ["network.links=[]", "network.bandwidth=20kB/s"];
    for (set, transit_ms) in [(&[][..], 10_000.0), (&limit_of_node[..], 5_000.0)] {
        let run = run_file("hints/slow-link", set);
        let drain_ms = run.assert_status(0).metric("hints.drain_time_ms");
        assert!((transit_ms..transit_ms + 2_100.0).contains(&drain_ms), "{set:?}: {drain_ms} ms");
    }
}

#[test]
fn recovered_node_does_not_await_hints_from_removed_node() {
    run_file("hints/waits-for-a-removed-node", &[]).assert_status(0);
}

#[test]
fn cluster_of_n_nodes_produces_no_hints_notice() {
    let [three, four] =
        ["cluster.nodes=3", "cluster.nodes=4"].map(|nodes| run_file("hints/three-nodes-make-no-hints", &[nodes]));
    let field = "cluster.hints:";
    assert_eq!(three.assert_warns(&[field, "N", "3"]).metric("hints.created"), 0.0);
    assert!(!four.contains_text(field) && four.metric("hints.created") > 0.0);
}

#[test]
fn hint_outcomes_sum_to_hints_created() {
    let by_newer_hints = "newer ones";
    let none_replaced = run_file("hints/hints-none-replaced", &[]);
    assert!(
        !none_replaced.contains_text(by_newer_hints) && none_replaced.metric("hints.replaced") == 0.0,
        "{}",
        none_replaced.output
    );
    let few_keys = [r#"clients.u.keys={"uniform": {"count": 10}}"#, "cluster.versioning=last_write_wins"];
    let replaced = run_file("hints/hints-none-replaced", &few_keys);
    let ends =
        ["delivered", "replaced", "expired", "lost", "pending"].map(|end| replaced.metric(&format!("hints.{end}")));
    assert_eq!(replaced.assert_details_contain(by_newer_hints).metric("hints.created"), ends.iter().sum::<f64>());
    run_file("hints/hints-none-replaced", &["warmup=4s"]).assert_details_contain("left over from the warm-up");
}
