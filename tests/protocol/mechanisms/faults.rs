//! Tests storage and network options, and scripted and random faults of disks, links and processes.

use super::{LOAD_SCENARIO, SimulatedRun, assert_distinct_runs, assert_each_increases, scripted_scenario, simulate};
use crate::common::folder;

#[test]
fn storage_options_take_effect() {
    let storage = |value| [("cluster.storage", value)];
    let get = |run: &SimulatedRun| run.metric("get.latency.mean");
    let put = |run: &SimulatedRun| run.metric("put.latency.mean");
    let slow = r#"{"read": "3ms", "write": "3ms"}"#;
    assert_each_increases(&[
        ("read", LOAD_SCENARIO, &[], &storage(r#"{"read": "5ms"}"#), get),
        ("write", LOAD_SCENARIO, &[], &storage(r#"{"write": "5ms"}"#), put),
        (
            "workers",
            LOAD_SCENARIO,
            &storage(r#"{"read": "3ms", "write": "3ms", "workers": 8}"#),
            &storage(slow),
            |run| run.sum_over_nodes(|stats| stats.queue_wait),
        ),
        (
            "buffer",
            LOAD_SCENARIO,
            &storage(slow),
            &storage(r#"{"read": "3ms", "write": "3ms", "buffer": "on"}"#),
            |run| run.sum_over_nodes(|stats| stats.buffered_writes),
        ),
        (
            "buffer latency",
            LOAD_SCENARIO,
            &storage(r#"{"read": "3ms", "write": "3ms", "buffer": "on"}"#),
            &storage(slow),
            put,
        ),
        (
            "durable_copies",
            LOAD_SCENARIO,
            &storage(r#"{"write": "9ms", "workers": 9, "buffer": {"durable_copies": 1}}"#),
            &storage(r#"{"write": "9ms", "workers": 9, "buffer": {"durable_copies": 3}}"#),
            put,
        ),
        (
            "cache",
            LOAD_SCENARIO,
            &storage(slow),
            &storage(r#"{"read": "3ms", "write": "3ms", "cache": "on"}"#),
            |run| run.sum_over_nodes(|stats| stats.cache_hits),
        ),
        (
            "cache.count",
            LOAD_SCENARIO,
            &storage(r#"{"read": "3ms", "write": "3ms", "cache": {"count": 2}}"#),
            &storage(r#"{"read": "3ms", "write": "3ms", "cache": {"count": 100}}"#),
            |run| run.sum_over_nodes(|stats| stats.cache_hits),
        ),
        (
            "cache.hit",
            LOAD_SCENARIO,
            &storage(r#"{"read": "3ms", "cache": {"hit": "0s"}}"#),
            &storage(r#"{"read": "3ms", "cache": {"hit": {"uniform": {"min": "1ms", "max": "3ms"}}}}"#),
            get,
        ),
    ]);
    let anti_entropy = ("cluster.anti_entropy.every", r#""300ms""#);
    let wiped: &str =
        &LOAD_SCENARIO.replace("\"script\": [", r#""script": [ { "at": "3s", "wipe": { "nodes": "n3" } }, "#);
    let background =
        |value| [anti_entropy, ("cluster.storage.background", value), ("cluster.storage.read", r#""5ms""#)];
    assert_distinct_runs(&[(
        "background",
        wiped,
        &[&background(r#""unlimited""#), &background(r#"{"slices": {"count": 1}}"#)],
    )]);
    assert_each_increases(&[
        ("admission", LOAD_SCENARIO, &background(r#""unlimited""#), &background(r#""admission""#), |run| {
            run.sum_over_nodes(|stats| stats.slice_samples)
        }),
        (
            "admission.target",
            LOAD_SCENARIO,
            &background(r#"{"admission": {"target": "1ms", "over": "1s"}}"#),
            &background(r#"{"admission": {"target": "1s", "over": "1s"}}"#),
            |run| run.sum_over_nodes(|stats| stats.slices_granted),
        ),
    ]);
    let tail = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 3 } },
           { "at": "30ms", "for": "10ms", "crash": { "nodes": "all", "disk": "tail_lost" } },
           { "at": "90ms", "client": "z", "get": { "key": "K", "via": "B", "r": 1 } }"#,
    );
    let flushed = |flush| simulate(&tail, &[("cluster.storage.flush", flush)]).values(1);
    assert_eq!((flushed(r#""before_ack""#), flushed(r#""1s""#)), (vec!["v1".into()], vec!["v0".into()]));
    let disk = |disk| simulate(&tail, &[("script.1.crash.disk", disk)]).values(1);
    assert_eq!((disk(r#""kept""#), disk(r#""lost""#)), (vec!["v1".to_string()], vec![]));
}

#[test]
fn network_options_take_effect() {
    let get = |run: &SimulatedRun| run.metric("get.latency.mean");
    let link = |fields: &str| format!(r#"[ {{ "between": ["n1", "all"], {fields} }} ]"#);
    let [delay, loss, duplicate, narrow] =
        [r#""delay": "20ms""#, r#""loss": 0.3"#, r#""duplicate": 0.5"#, r#""bandwidth": "20kB/s""#].map(link);
    let jitter = ("network.within_region", r#"{"exponential": {"mean": "5ms"}}"#);
    let fifo = link(r#""fifo": true"#);
    assert_each_increases(&[
        ("within_region", LOAD_SCENARIO, &[], &[("network.within_region", r#""3ms""#)], get),
        ("client", LOAD_SCENARIO, &[], &[("network.client", r#""9ms""#)], get),
        ("loss", LOAD_SCENARIO, &[], &[("network.loss", "0.2")], get),
        ("duplicate", LOAD_SCENARIO, &[], &[("network.duplicate", "0.5")], |run| run.end.events as f64),
        ("bandwidth", LOAD_SCENARIO, &[], &[("network.bandwidth", r#""50kB/s""#)], get),
        ("link delay", LOAD_SCENARIO, &[], &[("network.links", &delay)], get),
        ("link loss", LOAD_SCENARIO, &[], &[("network.links", &loss)], get),
        ("link duplicate", LOAD_SCENARIO, &[], &[("network.links", &duplicate)], |run| run.end.events as f64),
        ("link bandwidth", LOAD_SCENARIO, &[], &[("network.links", &narrow)], get),
    ]);
    assert_distinct_runs(&[
        ("fifo", LOAD_SCENARIO, &[&[jitter], &[jitter, ("network.fifo", "true")]]),
        ("link fifo", LOAD_SCENARIO, &[&[jitter], &[jitter, ("network.links", &fifo)]]),
        (
            "within_rack",
            LOAD_SCENARIO,
            &[&[("cluster.racks", "2")], &[("cluster.racks", "2"), ("network.within_rack", r#""100us""#)]],
        ),
    ]);
}

/// Anti-entropy writes the wiped keys back during the fault, and no client sends a request.
#[test]
fn background_work_counts_no_disk_errors() {
    let run = simulate(
        r#"{ "version": 2, "duration": "3s", "keys": { "K": { "value": "v" } },
          "cluster": { "nodes": 3, "anti_entropy": { "every": "500ms" }, "storage": { "read": "1ms", "write": "1ms" } },
          "script": [ { "at": "0s", "for": "2s", "disk_error": { "nodes": "n1", "on": "both" } }, { "at": "100ms", "wipe": "n1" } ] }"#,
        &[],
    );
    assert_eq!([run.end.faults[0].hits, run.end.faults[1].hits], [0, 1]);
}

#[test]
fn fault_options_take_effect() {
    let faulty = |fault: &str| {
        LOAD_SCENARIO.replace(r#""crash": { "nodes": "n2" }"#, fault).replace(r#""name": "down", "#, r#""name": "f", "#)
    };
    let get = |run: &SimulatedRun| run.metric("get.latency.mean");
    let hits = |run: &SimulatedRun| run.end.faults[0].hits as f64;
    let slow = faulty(r#""slow": { "nodes": "all" }"#);
    let link = faulty(r#""link": { "between": ["n1", ["n2", "n3", "n4", "n5", "n6"]], "slower": 1 }"#);
    let error = faulty(r#""disk_error": { "nodes": "n2", "on": "read", "chance": 0.1 }"#);
    let disk = ("cluster.storage", r#"{"read": "1ms", "write": "1ms", "workers": 8}"#);
    let pause = faulty(r#""pause": { "nodes": "n2" }"#);
    let cut = faulty(r#""cut": { "between": ["n2", ["n1", "n3", "n4", "n5", "n6"]] }"#);
    let one_way = faulty(r#""cut": { "from": "n2", "to": "all" }"#);
    assert_each_increases(&[
        ("slow.storage", &slow, &[disk], &[disk, ("script.f.slow.storage", "5")], get),
        ("slow.network", &slow, &[], &[("script.f.slow.network", "5")], get),
        ("link.slower", &link, &[], &[("script.f.link.slower", "20")], get),
        ("link.extra", &link, &[], &[("script.f.link.extra", r#"{"exponential": {"mean": "20ms"}}"#)], get),
        ("link.loss", &link, &[], &[("script.f.link.loss", "0.5")], hits),
        ("link.duplicate", &link, &[], &[("script.f.link.duplicate", "0.5")], hits),
        ("disk_error.chance", &error, &[], &[("script.f.disk_error.chance", "1")], hits),
        ("disk_error.on", &error, &[], &[("script.f.disk_error.on", r#""both""#)], hits),
        ("pause", &pause, &[("script.f", "null")], &[], |run| run.metric("get.latency.max")),
    ]);
    assert!(hits(&simulate(&cut, &[])) > hits(&simulate(&one_way, &[])) / 4.0 && hits(&simulate(&one_way, &[])) > 0.0);
    let wipe = LOAD_SCENARIO
        .replace(r#""for": "1500ms", "crash": { "nodes": "n2" }"#, r#""wipe": { "nodes": "n2", "fraction": 0.3 }"#);
    assert_each_increases(&[("wipe.fraction", &wipe, &[], &[("script.down.wipe.fraction", "1")], hits)]);
    let repeated = [("script.down.repeat", r#"{"every": "1700ms", "times": 2}"#), ("script.down.for", r#""300ms""#)];
    assert_eq!(
        (simulate(LOAD_SCENARIO, &[]).end.faults.len(), simulate(LOAD_SCENARIO, &repeated).end.faults.len()),
        (1, 2)
    );
}

#[test]
fn node_recovers_from_overlapping_pause_and_crash() {
    let both = |first: &str, second: &str| {
        LOAD_SCENARIO.replace(
            r#"{ "name": "down", "at": "1s", "for": "1500ms", "crash": { "nodes": "n2" } }"#,
            &format!(
                r#"{{ "at": "500ms", "for": "2s", "{first}": {{ "nodes": "n2" }} }},
                   {{ "at": "1s", "for": "500ms", "{second}": {{ "nodes": "n2" }} }}"#
            ),
        )
    };
    for (first, second) in [("pause", "crash"), ("crash", "pause")] {
        let steps = both(first, second);
        let alive = steps.replace(
            "\"script\": [",
            r#""script": [ { "at": "4s", "client": "z", "get": { "key": "k1", "via": "n2" } }, "#,
        );
        let end = simulate(&alive, &[]).end;
        let outcome = format!("{:?}", end.steps[0].outcome);
        assert_eq!(outcome, "Some(Ok)", "a {second} during a {first} is over, and the node answers");
    }
}

#[test]
fn each_class_of_random_faults_changes_the_run() {
    let quiet = r#"{"crash": "off", "pause": "off", "slow": "off", "cut": "off", "link": "off", "present": 1"#;
    let classes = ["crash", "pause", "slow", "cut", "link", "wipe", "skew", "join", "leave"];
    for class in classes {
        let profile =
            format!(r#"{quiet}, "{class}": {{"every": "500ms"}}}}"#).replacen(&format!(r#""{class}": "off", "#), "", 1);
        let profile = profile
            .replacen(&format!(r#""{class}": "off""#), r#""present": 1"#, 1)
            .replace(r#""present": 1, "present": 1"#, r#""present": 1"#);
        let scenario =
            LOAD_SCENARIO.replace(r#"{ "name": "down", "at": "1s", "for": "1500ms", "crash": { "nodes": "n2" } }"#, "");
        let [without, with] = [simulate(&scenario, &[]), simulate(&scenario, &[("chaos", &profile)])]
            .map(|simulated| simulated.end.digest);
        assert_ne!(without, with, "chaos of class {class} changes the run");
    }
}

#[test]
fn random_partitions_and_link_faults_can_include_clients() {
    let profile = |class: &str, among: &str| {
        let others: Vec<String> = ["crash", "pause", "slow", "cut", "link"]
            .iter()
            .filter(|other| **other != class)
            .map(|other| format!(r#""{other}": "off""#))
            .collect();
        format!(r#"{{"present": 1, "{class}": {{"every": "500ms", "among": {among}}}, {}}}"#, others.join(", "))
    };
    for class in ["cut", "link"] {
        let nodes = r#"["n1", "n2", "n3", "n4"]"#;
        let with_clients = r#"["n1", "n2", "n3", "n4", "clients"]"#;
        let [nodes, clients] =
            [nodes, with_clients].map(|among| simulate(LOAD_SCENARIO, &[("chaos", &profile(class, among))]));
        assert_ne!(nodes.end.digest, clients.end.digest, "{class}");
    }
}

/// With merged clocks, a write covers every counter that its coordinator has issued. Of two puts without a context, the
/// second arrives while the first is still waiting for the disk, and must not replace it.
#[test]
fn write_awaiting_disk_becomes_sibling_of_next_write() {
    let steps = r#"
        { "name": "p1", "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "context": "none" } },
        { "name": "p2", "at": "2ms", "client": "bob", "put": { "key": "K", "value": "v2", "via": "A", "context": "none" } },
        { "name": "g", "at": "1s", "client": "ann", "get": { "key": "K", "via": "B", "r": 3 } }"#;
    let merged = ("cluster.versioning", r#"{ "vector_clock": { "next": "merged" } }"#);
    for write in ["0s", "10ms"] {
        let simulated = simulate(
            &scripted_scenario(steps),
            &[merged, ("cluster.storage", &format!(r#"{{ "write": "{write}" }}"#))],
        );
        assert_eq!(simulated.values(2), ["v0", "v1", "v2"], "a write takes {write}");
    }
}

/// A write to the west goes through a relay, B or C. One run crashes B and the other C, so the relay is down in exactly
/// one run. A live relay acknowledges after one 20 ms round trip. A crashed relay takes one round trip to refuse, and
/// the write to the other node takes another.
#[test]
fn write_reaches_region_when_relay_refuses() {
    let scenario = r#"{ "version": 2,
      "cluster": { "regions": ["east", "west"], "ring": { "owners": ["A", "B", "C"] }, "hints": "off",
        "nodes": [{ "name": "A", "region": "east" }, { "name": "B", "region": "west" }, { "name": "C", "region": "west" }],
        "replication": { "w": 2, "quorum": "strict" }, "membership": { "gossip_every": "never" },
        "coordination": { "remote_writes": "relayed", "crashed_peers": "refuse" } },
      "network": { "within_region": "1ms", "client": "0s", "between_regions": "10ms" },
      "keys": { "K": { "first": "A", "value": "v0" } },
      "script": [ { "at": "0s", "crash": { "nodes": "DOWN" } },
        { "at": "1ms", "client": "c", "put": { "key": "K", "value": "v1", "via": "A" } } ] }"#;
    let runs = ["B", "C"].map(|node| simulate(&scenario.replace("DOWN", node), &[]));
    assert!(runs.iter().all(|run| run.metric("put.success") == 1.0));
    let [first, second] = runs.map(|run| run.latency_ms(0));
    assert_eq!([first.min(second), first.max(second)], [20.0, 40.0]);
}

#[test]
fn network_slowdown_applies_once_between_slow_nodes() {
    let file = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "network": { "client": "0s", "within_region": "1ms" }, "clients": [{ "rate": "100/s", "mix": { "get": 1 } }],
        "script": [{ "at": "0s", "slow": { "nodes": "all", "network": 3 } }],
        "expect": ["get.latency.p50 < 6.1ms", "get.latency.p50 > 5.9ms"] }"#;
    folder(&[("a.json", file)]).run_ok("run a.json");
}
