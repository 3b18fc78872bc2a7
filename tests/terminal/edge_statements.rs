//! Tests that the sentences and numbers of a run stay true in unusual configurations.

use crate::common::{Folder, folder, one_line};

/// Creates `s.json` with constant delays of 1 ms, unless `fields` has a network.
fn scenario(fields: &str) -> Folder {
    let network = if fields.contains("\"network\"") { "" } else { r#""network": { "within_region": "1ms" },"# };
    folder(&[("s.json", &format!(r#"{{ "version": 2, {network} {fields} }}"#))])
}

fn output(place: &Folder, command: &str) -> String {
    one_line(&crate::common::combined_output(&place.run(command)))
}

#[track_caller]
fn metric(place: &Folder, directory: &str, column: &str) -> Option<f64> {
    let summary = place.json(&format!("{directory}/summary.json"));
    summary["metrics"][column].as_f64()
}

/// The hint for C arrives after the key was deleted and its tombstones have expired.
#[test]
fn deleted_value_that_returns_to_an_owner_is_not_in_sync() {
    let place = scenario(
        r#""duration": "5s", "settle": "3min", "keys": { "K": { "first": "A" } },
        "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "anti_entropy": "off",
            "detector": "perfect", "hints": { "scan_every": "2min" }, "deletes": { "tombstone": { "keep": "1s" } } },
        "script": [{ "at": "1s", "for": "1s", "crash": "C" },
            { "at": "1500ms", "client": "ann", "put": { "key": "K", "value": "v", "via": "A" } },
            { "at": "3s", "client": "ann", "delete": { "key": "K", "via": "A" } }]"#,
    );
    place.run_ok("run s.json -o expired");
    assert_eq!(metric(&place, "expired", "sync.keys_behind"), Some(1.0));
    place.run_ok("run s.json --set deletes.tombstone.keep=1h -o kept");
    assert_eq!(metric(&place, "kept", "sync.keys_behind"), Some(0.0));
}

#[test]
fn expired_hints_do_not_drain() {
    let place = scenario(
        r#""duration": "12s", "cluster": { "nodes": 4 }, "clients": [{ "rate": "20/s", "mix": { "put": 1 } }],
        "script": [{ "at": "1s", "for": "3s", "crash": "n2" }], "settle": "30s""#,
    );
    assert!(output(&place, "run s.json --details").contains("drained"));
    let expired = output(&place, r#"run s.json --details --set hints={"ttl":"100ms"}"#);
    assert!(expired.contains(" expired") && !expired.contains("drained"), "{expired}");
}

#[test]
fn join_without_gossip_waits_for_sources_that_know_nothing_of_it() {
    let place = scenario(
        r#""duration": "20s", "cluster": { "nodes": 6, "spares": 1, "membership": { "gossip_every": "never" } },
        "clients": [{ "rate": "20/s", "keys": 300 }], "script": [{ "at": "1s", "join": "n7" }]"#,
    );
    let screen = output(&place, "run s.json");
    assert!(screen.contains("gossip has not reached") && !screen.contains("still being transferred"), "{screen}");
}

#[test]
fn stand_ins_are_blamed_only_if_the_cluster_has_any() {
    let place = scenario(
        r#""duration": "1s", "cluster": { "nodes": 3, "hints": "off", "deletes": { "tombstone": { "keep": "2s" } } },
        "clients": [{ "rate": "20/s", "mix": { "get": 1, "put": 1, "delete": 1 } }],
        "script": [{ "at": "100ms", "for": "500ms", "crash": "n2" }], "expect": ["no_resurrected_deletes"]"#,
    );
    let blames = |nodes| output(&place, &format!("run s.json --details --set nodes={nodes}")).contains("never hand");
    assert_eq!([blames(3), blames(4)], [false, true]);
}

#[test]
fn skewed_client_gets_no_warning_about_clocks_of_nodes() {
    let place = scenario(
        r#""store": "cassandra-4.1", "cluster": { "nodes": 3 }, "script": [
            { "at": "0s", "skew": { "nodes": "client:ann", "by": "5s" } },
            { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v" } }]"#,
    );
    let gaps = |target| {
        output(&place, &format!("run s.json --set script.0.skew.nodes={target}")).matches("differs from").count()
    };
    assert_eq!(gaps("n1"), gaps("client:ann") + 1);
}

/// A put that waits for a peer timeout takes at least 100 ms, and is retried by nobody.
#[test]
fn only_puts_whose_clients_waited_count_as_peer_timeouts() {
    let place = scenario(
        r#""duration": "4s", "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] },
            "coordination": { "write_coordinator": "first" } }, "keys": { "K": { "first": "A" } },
        "script": [{ "at": "0s", "for": "3s", "cut": { "from": "A", "to": "D" } },
            { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v", "via": "D" } }]"#,
    );
    // A answers the client, although its acknowledgement does not reach D.
    place.run_ok("run s.json -o lost-ack");
    assert!(metric(&place, "lost-ack", "put.latency.max_ms") < Some(10.0));
    assert_eq!(metric(&place, "lost-ack", "peer_timeouts.writes"), Some(0.0));

    place.run_ok("run s.json --set script.0.cut.from=D --set script.0.cut.to=A -o lost-put");
    assert!(metric(&place, "lost-put", "put.latency.max_ms") > Some(100.0));
    assert_eq!(metric(&place, "lost-put", "peer_timeouts.writes"), Some(1.0));
}

/// Depending on the length of the fault, the waits show in its P99 or only in the P99.9 of the whole run.
#[test]
fn waits_for_peer_timeouts_are_given_for_one_named_window() {
    let place = scenario(
        r#""duration": "20s", "cluster": { "nodes": 6, "replication": { "r": 3, "w": 3 } },
        "clients": [{ "rate": "1200/s", "keys": 5000, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "5s", "for": "5s", "crash": "n2" }]"#,
    );
    for seconds in 4..=7 {
        let screen = output(&place, &format!("run s.json --set script.0.for={seconds}s"));
        let (note, _) = screen.split_once(" waited for a peer timeout").expect(&screen);
        assert!(note.ends_with(" during faults") || note.ends_with(" in the whole run"), "{screen}");
    }
}

#[test]
fn write_that_its_owners_overwrote_is_not_stranded() {
    let place = scenario(
        r#""duration": "5s", "settle": "1min", "keys": { "K": { "first": "A", "value": ["x"] } },
        "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "hints": "off",
            "read_repair": "off", "detector": "perfect", "versioning": "last_write_wins" },
        "script": [{ "at": "500ms", "for": "1s", "crash": "C" },
            { "at": "900ms", "client": "bob",
              "update": { "key": "K", "add": "b", "via": "A", "legs": { "client_response": "900ms" }, "timeout": "5s" } },
            { "at": "1s", "client": "ann", "update": { "key": "K", "add": "a", "via": "A" } }]"#,
    );
    place.run_ok("run s.json -o out");
    let lost = ["lost.writes", "lost.stranded"].map(|column| metric(&place, "out", column).unwrap_or(0.0));
    assert_eq!(lost, [1.0, 0.0]);
}

/// With three of five nodes down, no key has all of its three replicas. Only puts that outlast the fault succeed.
#[test]
fn step_named_recovery_can_be_the_worst_fault() {
    let place = scenario(
        r#""duration": "6s", "clients": [{ "rate": "200/s", "mix": { "put": 1 }, "timeout": "200ms" }],
        "cluster": { "nodes": 5, "replication": { "w": 3, "quorum": "strict" } },
        "script": [{ "name": "first", "at": "1s", "for": "1s", "crash": "n1" },
            { "name": "recovery", "at": "4s", "for": "1s", "crash": ["n2", "n3", "n4"] }]"#,
    );
    let screen = output(&place, "sweep s.json --axis r=2,3 --seeds 1");
    let (_, rest) = screen.split_once("During `recovery`, ").expect(&screen);
    assert!(rest.split('%').next().unwrap().parse::<f64>().unwrap() > 99.0, "{screen}");
}

#[test]
fn peer_timeout_ignores_a_delay_that_links_override() {
    let in_two_links = r#"["n1", "all"], "delay": "1ms" }, { "between": [["n2", "n3", "n4"], ["n2", "n3", "n4"]]"#;
    for ends in [r#"["region:local", "region:local"]"#, r#"["all", "all"]"#, in_two_links] {
        let place = scenario(&format!(
            r#""cluster": {{ "nodes": 4, "replication": {{ "r": 3 }} }}, "keys": {{ "K": {{ "value": "v" }} }},
            "network": {{ "client": "1ms", "within_region": "100ms", "links": [{{ "between": {ends}, "delay": "1ms" }}] }},
            "script": [{{ "at": "0s", "for": "9s", "pause": "1 of replicas:K" }}, {{ "at": "1s", "client": "ann", "get": {{ "key": "K" }} }}]"#
        ));
        place.run_ok("run s.json -o out");
        // The peer timeout of 100 ms, and at most six hops.
        let latency = metric(&place, "out", "get.latency.max_ms").unwrap();
        assert!((100.0..=106.5).contains(&latency), "{ends}: {latency}");
    }
}

/// Each replica takes 5 ms, and the hedge follows after 3 ms.
#[test]
fn reads_that_clients_coordinate_count_as_hedged() {
    let place = scenario(
        r#""duration": "1s", "clients": [{ "rate": "50/s", "mix": { "get": 1 }, "routing": "client_driven" }],
        "cluster": { "nodes": 3, "replication": { "quorum": "strict" }, "reads": { "ask": "needed", "hedge": "3ms" },
            "storage": { "read": "5ms", "workers": "unlimited" } }"#,
    );
    place.run_ok("run s.json -o out");
    assert_eq!(metric(&place, "out", "reads.hedged"), Some(1.0));
    assert_eq!(metric(&place, "out", "reads.digest_mismatches"), Some(0.0));
}

const IDLE_DAYS: &str = r#""duration": "2d", "sample": 100, "cluster": { "nodes": 5, "anti_entropy": { "every": "1min" } },
    "clients": [{ "rate": "0.05/s", "keys": 10000, "mix": { "get": 1, "put": 1 } }]"#;

#[test]
fn sampled_run_counts_the_exchanges_that_it_skips() {
    let place = scenario(IDLE_DAYS);
    place.run_ok("run s.json -o out");
    let rounds = 5.0 * 2.0 * 24.0 * 60.0;
    assert_eq!(metric(&place, "out", "anti_entropy.rounds"), Some(rounds));
    // A simulated exchange takes at least three events.
    assert!(metric(&place, "out", "run.events").unwrap() < 3.0 * rounds);
}

#[test]
fn anti_entropy_resumes_for_a_fault_in_an_idle_run() {
    let place = scenario(&format!(r#"{IDLE_DAYS}, "script": [{{ "at": "1d", "wipe": "n2" }}]"#));
    place.run_ok("run s.json --set read_repair=off -o out");
    assert_eq!(metric(&place, "out", "sync.keys_behind"), Some(0.0));
    assert!(metric(&place, "out", "sync.time_ms").is_some_and(|ms| ms > 0.0 && ms < 3_600_000.0));
}

#[test]
fn detection_by_timeouts_is_not_measured_in_a_sampled_run() {
    let place = scenario(
        r#""duration": "60s", "cluster": { "nodes": 5 }, "clients": [{ "rate": "1000/s", "keys": 100000 }],
        "script": [{ "at": "5s", "for": "50s", "crash": "n2" }], "sample": 100"#,
    );
    place.run_ok("run s.json -o timeouts");
    assert_eq!(metric(&place, "timeouts", "detection.latency.mean_ms"), None);
    place.assert_exit(r#"run s.json --set expect=["detection.latency.mean<1s"]"#, 3, &["sample=null"]);
    place.run_ok("run s.json --set detector=phi -o heartbeats");
    assert!(metric(&place, "heartbeats", "detection.latency.mean_ms").is_some());
}
