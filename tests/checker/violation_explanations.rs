//! Tests that `check` and `trace` explain the cause of a violation, and that `shrink` turns it into a regression test.

use crate::commands::check::exit_status::{check_fixture, status_and_output};
use crate::common::{assert_one_with_terms, assert_terms, folder};

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn lost_write_explanation_covers_each_replica() {
    let (code, text) = status_and_output(&check_fixture("power.json"), "check power.json --seeds 1 --details");
    let text = collapse_whitespace(&text);
    assert_eq!(code, 1, "{text}");
    for event in [
        &["users/1's put of k7 is sent via n4", "acknowledged", "n4 and n3"][..],
        &["n3 loses power", "before flushing"],
        &["n4 loses power", "before flushing"],
        &["n2", "network partition", "users/2's put"],
    ] {
        assert_one_with_terms(text.split(". "), event);
    }
}

/// Each of these examples has one stale read, whose cause its `about` states.
#[test]
fn stale_read_explanation_names_both_quorums_and_cause() {
    let causes = [
        ("ce-3-sloppy-stale-after-ack", &["B and C served", "stand-in", "sloppy"][..]),
        ("ce-4-quorum-member-loses-disk", &["A and B acknowledged", "B and C served", "B lost", "disk"]),
        ("ce-7-read-one-write-all --where acks=count", &["stand-in D acknowledged", "A served", "counted"]),
    ];
    for (example, why) in causes {
        let (_, text) = status_and_output(&folder(&[]), &format!("trace {example}"));
        let stale = text.lines().find(|line| line.contains("STALE"));
        assert_terms(stale.expect(&text), why);
        assert!(text.contains("reads locally: "), "{text}");
    }
}

#[test]
fn small_quorums_are_not_blamed_when_all_replicas_lost_write() {
    let wiped = r#"{ "version": 2,
      "cluster": { "nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "replication": { "r": 1, "w": 1 } },
      "network": { "within_region": "1ms" }, "keys": { "K": { "first": "A" } },
      "script": [
        { "at": "0ms", "client": "ann", "put": { "key": "K", "value": "new", "via": "A" } },
        { "at": "50ms", "wipe": "all" },
        { "at": "60ms", "client": "ann", "get": { "key": "K", "via": "C" } } ] }"#;
    let trace = folder(&[("wiped.json", wiped)]).run_ok("trace wiped.json");
    assert_one_with_terms(trace.lines(), &["A acknowledged", "C served", "C lost", "disk"]);
}

#[test]
#[ignore = "slow"]
fn check_explains_stale_reads_too_rare_for_experiment() {
    let (_, text) = status_and_output(&check_fixture("power.json"), "check power.json --seeds 170 --format json -q");
    let result: serde_json::Value = serde_json::from_str(&text).unwrap();
    let stale = result["harms"].as_array().unwrap().iter().find(|harm| harm["kind"] == "stale_reads").unwrap();
    // The quorums are strict and overlap, and no disk is lost.
    assert_terms(stale["cause"].as_str().unwrap(), &["both quorums", "down", "before flushing"]);
}

#[test]
#[ignore = "slow"]
fn shrunk_test_fails_with_sloppy_and_passes_with_strict_quorum() {
    let dir = check_fixture("sessions.json");
    let shrink = "shrink sessions.json --set cluster.replication.quorum=sloppy --seed 3 --test -o test.json";
    assert_eq!(status_and_output(&dir, shrink).0, 0);
    assert_eq!(status_and_output(&dir, "run test.json -o before").0, 1);
    dir.write("test.json", dir.read("test.json").replace(r#""quorum": "sloppy""#, r#""quorum": "strict""#));
    assert_eq!(status_and_output(&dir, "run test.json -o after").0, 0);
}

#[test]
#[ignore = "slow"]
fn lost_update_shrinks_to_two_updates() {
    let dir = check_fixture("lost-update.json");
    let (code, text) =
        status_and_output(&dir, "shrink lost-update.json --chaos --seed 1 --set chaos=[\"pause\"] -o small.json");
    let small = dir.read("small.json");
    assert!(code == 0 && text.contains("diagram written to") && !text.contains("may have changed"), "{text}");
    assert_eq!(
        [r#""update""#, r#""client""#, r#""store""#].map(|word| small.matches(word).count()),
        [2, 2, 1],
        "{small}"
    );
}

#[test]
fn shrinking_stored_results_uses_failed_seed() {
    let dir = check_fixture("sessions.json");
    let sloppy = "sessions.json --set cluster.replication.quorum=sloppy";
    let fails = |seed: &u32| status_and_output(&dir, &format!("run {sloppy} --seed {seed} -o {seed}")).0 == 1;
    let first = (1..=3).find(fails).filter(|seed| *seed > 1).expect("seed 1 passes, and a later one fails");
    assert_eq!(status_and_output(&dir, &format!("sweep {sloppy} --seeds 1..{first} -o all")).0, 1);
    let (code, text) = status_and_output(&dir, "shrink all/ --budget 20");
    assert!(code == 0 && text.contains(&format!("-{first}-read_your_writes.json")), "{text}");
}

/// n1 forwards the put at 1 ms, and again after the peer timeout of 100 ms. Each forward takes 150 ms, so the put is
/// coordinated at 151 ms and again at 251 ms.
#[test]
fn explanation_names_put_coordinated_twice() {
    let scenario = r#"{ "version": 2, "expect": ["linearizable"], "network": { "within_region": "1ms" },
      "cluster": { "nodes": 4, "ring": { "owners": ["n2", "n3", "n4", "n1"] }, "replication": { "quorum": "strict" } },
      "keys": { "K": { "first": "n2" } }, "script": [
        { "at": "0s", "client": "ann", "put": { "key": "K", "value": "old", "via": "n1", "legs": { "forward": "150ms" } } },
        { "at": "160ms", "client": "bob", "get": { "key": "K", "via": "n3" } },
        { "at": "170ms", "client": "bob", "put": { "key": "K", "value": "new", "via": "n3" } },
        { "at": "500ms", "client": "bob", "get": { "key": "K", "via": "n3" } }] }"#;
    let (code, text) = status_and_output(&folder(&[("twice.json", scenario)]), "check twice.json --as-is --seeds 1");
    let text = collapse_whitespace(&text);
    assert_eq!(code, 1, "{text}");
    assert_one_with_terms(text.split(". "), &["251 ms", "n3", "coordinates", "again"]);
    assert_terms(&text, &["applied a second time", "timeout"]);
}

/// While its clock is 2 s ahead, n1 gives a put the timestamp 2.1 s. The clock is correct again at 1 s, but n1's
/// timestamps never decrease, so Ann's next put still beats Bob's later one.
#[test]
fn explanation_names_ended_skew_as_timestamp_cause() {
    let scenario = r#"{ "version": 2, "expect": ["read_your_writes"],
      "cluster": { "nodes": 3, "versioning": "last_write_wins", "replication": { "quorum": "strict" } }, "script": [
        { "at": "0s", "for": "1s", "skew": { "nodes": "n1", "by": "2s" } },
        { "at": "100ms", "client": "ann", "put": { "key": "other", "value": "0", "via": "n1" } },
        { "at": "1.1s", "client": "ann", "put": { "key": "K", "value": "1", "via": "n1" } },
        { "at": "1.2s", "client": "bob", "put": { "key": "K", "value": "2", "via": "n2" } },
        { "at": "1.3s", "client": "bob", "get": { "key": "K" } }] }"#;
    let (code, text) = status_and_output(&folder(&[("skew.json", scenario)]), "check skew.json --as-is --seeds 1");
    assert!(
        code == 1 && collapse_whitespace(&text).contains("(clock of n1 is 2000 ms ahead until just before"),
        "{text}"
    );
}

#[test]
fn two_writes_of_one_session_have_different_names() {
    // The updates of the only session overlap, so one replaces another that it has not seen.
    let scenario = r#"{ "version": 2, "duration": "200ms", "cluster": { "nodes": 3, "versioning": "vector_clock" },
        "network": { "client": "20ms" }, "clients": [ { "count": 1, "rate": "100/s", "keys": 1, "mix": { "update": 1 } } ],
        "expect": [ "no_lost_acknowledged_writes" ] }"#;
    let output = crate::common::folder(&[("s.json", scenario)]).assert_exit("check s.json --as-is --seeds 1", 1, &[]);
    let (_, rest) = output.split_once(" drops ").expect(&output);
    let (dropped, kept) = rest.split_once(" in favour of ").expect(&output);
    assert!(!kept.starts_with(dropped), "{output}");
}
