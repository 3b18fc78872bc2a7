//! Tests client options: operation mix and timing, request routing, and sibling merging.

use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{FinishedOperation, Interest, Observation, Observer};
use dynamo_sim_core::kernel::SimTime;

use super::{
    LOAD_SCENARIO, SimulatedRun, assert_distinct_runs, assert_each_increases, failed_operations, scripted_scenario,
    simulate,
};
use crate::common::{config, folder};

#[test]
fn client_options_take_effect() {
    let override_one = |field: &'static str, value| [(field, value)];
    let count = |run: &SimulatedRun| run.metric("ops.count");
    let closed = ("clients.users.arrival", r#"{"closed": {"think": "20ms"}}"#);
    let mix = |mix| ("clients.users.mix", mix);
    let siblings = |run: &SimulatedRun| run.metric("siblings.mean");
    let puts = mix(r#"{"get": 0.5, "put": 0.5}"#);
    let few_keys = ("clients.users.keys.*.count", "2");
    assert_each_increases(&[
        ("start", LOAD_SCENARIO, &override_one("clients.users.start", r#""3s""#), &[], count),
        ("stop", LOAD_SCENARIO, &override_one("clients.users.stop", r#""1s""#), &[], count),
        ("operations", LOAD_SCENARIO, &override_one("clients.users.operations", "10"), &[], count),
        ("rate", LOAD_SCENARIO, &[], &override_one("clients.users.arrival.open.rate", r#""300/s""#), count),
        (
            "phases",
            LOAD_SCENARIO,
            &[],
            &override_one(
                "clients.users.arrival.open.phases",
                r#"[{"from": "1s", "for": "500ms", "every": "1s", "factor": 3}]"#,
            ),
            count,
        ),
        ("think", LOAD_SCENARIO, &[("clients.users.arrival", r#"{"closed": {"think": "90ms"}}"#)], &[closed], count),
        ("count", LOAD_SCENARIO, &[closed], &[closed, ("clients.users.count", "9")], count),
        ("one_at_a_time", LOAD_SCENARIO, &[], &override_one("clients.users.one_at_a_time", "true"), |run| {
            run.metric("ops.latency.mean")
        }),
        (
            "timeout",
            LOAD_SCENARIO,
            &[("network.loss", "0.3")],
            &[("network.loss", "0.3"), ("clients.users.timeout", r#""5ms""#)],
            failed_operations,
        ),
        (
            "retries",
            LOAD_SCENARIO,
            &[("network.loss", "0.2"), ("clients.users.retries", "3")],
            &[("network.loss", "0.2")],
            failed_operations,
        ),
        (
            "context",
            LOAD_SCENARIO,
            &[puts, few_keys],
            &[puts, few_keys, ("clients.users.context", r#""none""#)],
            siblings,
        ),
        ("value_size", LOAD_SCENARIO, &[], &override_one("clients.users.value_size", r#""50kB""#), |run| {
            run.metric("bytes.foreground")
        }),
        ("preload", LOAD_SCENARIO, &[mix(r#"{"get": 1}"#), ("clients.users.preload", "false")], &[], |run| {
            run.end.stored_keys.iter().sum::<u64>() as f64
        }),
        ("mix", LOAD_SCENARIO, &[mix(r#"{"get": 1}"#)], &[mix(r#"{"get": 1, "delete": 1}"#)], |run| {
            run.metric("delete.count")
        }),
        (
            "read_after",
            LOAD_SCENARIO,
            &[mix(r#"{"write_then_read": 1}"#), closed, ("clients.users.read_after", r#""500ms""#)],
            &[mix(r#"{"write_then_read": 1}"#), closed],
            count,
        ),
    ]);
}

#[test]
fn routing_and_key_distribution_options_take_effect() {
    let routing = |value| [("clients.users.routing", value)];
    let hops = |run: &SimulatedRun| run.sum_over_nodes(|stats| stats.forwarded);
    assert_each_increases(&[
        ("ring_aware", LOAD_SCENARIO, &routing(r#""ring_aware""#), &[], hops),
        ("client_driven", LOAD_SCENARIO, &routing(r#""client_driven""#), &[], hops),
        ("among", LOAD_SCENARIO, &[], &routing(r#"{"load_balancer": {"among": "n1"}}"#), |run| {
            run.end.nodes[0].gets_coordinated as f64
        }),
    ]);
    let join: &str = &LOAD_SCENARIO.replace(
        r#"{ "name": "down", "at": "1s", "for": "1500ms", "crash": { "nodes": "n2" } }"#,
        r#"{ "at": "1s", "join": { "node": "n7" } }"#,
    );
    let gossip = ("cluster.membership.gossip_every", r#""100ms""#);
    assert_distinct_runs(&[
        (
            "pick",
            LOAD_SCENARIO,
            &[
                &[],
                &routing(r#"{"load_balancer": {"pick": "in_turn"}}"#),
                &routing(r#"{"load_balancer": {"pick": "sticky"}}"#),
            ],
        ),
        (
            "poll",
            join,
            &[
                &[gossip, ("clients.users.routing", r#"{"client_driven": {"poll": "10s"}}"#)],
                &[gossip, ("clients.users.routing", r#"{"client_driven": {"poll": "1ms"}}"#)],
            ],
        ),
        ("spacing", LOAD_SCENARIO, &[&[], &[("clients.users.arrival.open.spacing", r#""even""#)]]),
        (
            "keys",
            LOAD_SCENARIO,
            &[
                &[],
                &[("clients.users.keys", r#"{"zipf": {"count": 40}}"#)],
                &[("clients.users.keys", r#"{"zipf": {"count": 40, "exponent": 0.5}}"#)],
                &[("clients.users.keys", r#"{"latest": {"count": 40}}"#)],
                &[("clients.users.keys", r#"{"hot": {"count": 40, "hot": 2, "share": 0.9}}"#)],
                &[("clients.users.keys", r#"{"sequential": {"count": 40}}"#)],
                &[("clients.users.keys", r#""new""#)],
                &[("clients.users.keys", r#"{"only": ["a", "b"]}"#)],
                &[("clients.users.key_prefix", r#""other""#)],
            ],
        ),
    ]);
}

/// Region a is down; b is nearer to it than c.
#[test]
fn clients_fail_over_to_the_nearest_region() {
    let outage = r#"{ "version": 2, "duration": "2s",
      "cluster": { "nodes": 6, "regions": ["a", "b", "c"], "detector": "perfect" },
      "network": { "within_region": "1ms", "between_regions": "50ms",
        "links": [ { "from": "region:a", "to": "region:b", "delay": "10ms" } ] },
      "clients": [ { "name": "users", "location": "region:a", "count": 4, "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 } } ],
      "script": [ { "at": "0s", "crash": { "nodes": "region:a" } } ] }"#;
    let coordinated = |simulated: &SimulatedRun| {
        [0, 1, 2].map(|region| (0..2).map(|n| simulated.end.nodes[region + 3 * n].gets_coordinated).sum::<u64>())
    };
    let with_failover = simulate(outage, &[]);
    let [a, b, c] = coordinated(&with_failover);
    assert!(a == 0 && b > 150 && c == 0, "{a}, {b} and {c} gets by region");
    assert_eq!(with_failover.metric("ops.success"), 1.0);
    let without_failover = simulate(outage, &[("clients.users.routing.load_balancer.failover", r#""never""#)]);
    assert_eq!((coordinated(&without_failover), without_failover.metric("ops.success")), ([0, 0, 0], 0.0));
}

/// Records the values that clients wrote.
#[derive(Default)]
struct WrittenValues(std::collections::BTreeSet<String>);

impl Observer for WrittenValues {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }
    fn observe(&mut self, _now: SimTime, observation: &Observation<'_>) {
        if let Observation::Finished(FinishedOperation { written: Some(version), .. }) = observation {
            self.0.insert(format!("{:?}", version.value()));
        }
    }
}

#[test]
fn each_data_type_and_merge_rule_writes_different_values() {
    let mut seen = std::collections::BTreeSet::new();
    let kinds = [
        r#"{"set": {"merge": "union"}}"#,
        r#"{"set": {"merge": "or_set"}}"#,
        r#"{"set": {"merge": "newest"}}"#,
        r#"{"counter": {"merge": "sum"}}"#,
        r#"{"counter": {"merge": "newest"}}"#,
        r#""blob""#,
    ];
    for data in kinds {
        let set =
            [("clients.users.data", data), ("clients.users.keys.*.count", "1"), ("clients.users.context", r#""none""#)];
        let config = config(LOAD_SCENARIO, &set, 5);
        let mut written = WrittenValues::default();
        cluster::run(&config, &mut [&mut written]);
        assert!(written.0.len() > 10 && seen.insert(written.0), "{data} is written like another");
    }
}

/// Amy adds `z` again after Bob has removed it. This is a new addition, so his earlier removal must not cancel it.
#[test]
fn readded_or_set_item_survives_earlier_removal() {
    let update = |at: u32, client: &str, change: &str| {
        let via = if client == "amy" { "A" } else { "B" };
        format!(
            r#"{{ "at": "{at}ms", "client": "{client}", "update": {{ "key": "K", {change}, "merge": "or_set", "via": "{via}", "r": 3, "w": 3 }} }}"#
        )
    };
    let steps = [
        update(0, "amy", r#""add": ["a", "b", "z"]"#),
        update(50, "bob", r#""remove": "z""#),
        update(100, "amy", r#""add": "z""#),
        update(100, "bob", r#""add": "c""#),
        update(150, "amy", r#""add": "d""#),
        r#"{ "at": "200ms", "client": "zoe", "get": { "key": "K", "r": 3 } }"#.into(),
    ];
    assert_eq!(simulate(&scripted_scenario(&steps.join(",")), &[]).values(5), ["[a, b, c, d, z]"]);
}

/// The clients' rack has n1, n4 and n7, each a replica of a third of the keys. With n1 down, gets for its keys must go
/// to replicas in other racks rather than to the nearer n4 or n7, so n4 still coordinates only a third.
#[test]
fn ring_aware_client_prefers_replica_to_nearer_node_under_strict_quorum() {
    let file = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "4s",
        "cluster": { "nodes": 9, "racks": 3,
            "ring": { "owners": ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9"] } },
        "clients": [{ "rate": "500/s", "location": "rack:r1", "keys": 10000, "mix": { "get": 1 },
            "routing": { "ring_aware": { "order": "nearest", "among": "all" } } }],
        "script": [{ "at": "0s", "crash": "n1" }],
        "expect": ["coordinator.share at n4 < 0.37", "coordinator.share at n4 > 0.29"] }"#;
    folder(&[("a.json", file)]).run_ok("run a.json");
}
