//! Tests the checks of session guarantees: read your writes, monotonic reads and monotonic writes.

use crate::common::{copy_fixtures, folder_with_scenario, run_file};

#[test]
fn monotonic_writes_does_not_order_overlapping_writes() {
    run_file("judge/overlapping-writes-of-a-session", &[]).assert_status(0);
    // The put `fast` is acknowledged at 5 ms. Send `slow` at that instant but just before the acknowledgement, so that
    // the two puts still overlap.
    let tied = run_file("judge/overlapping-writes-of-a-session", &["script.slow.at=5ms"]);
    assert_eq!(tied.assert_status(0).summary["steps"][0]["latency_ms"], 4.0);
}

#[test]
fn overlapping_session_operations_violate_no_guarantee() {
    let clients = r#"clients=[{"name": "u", "arrival": {"open": {"rate": "1000/s"}}, "keys": {"uniform": {"count": 2}},
        "mix": {"get": 1, "put": 1, "update": 1}}]"#;
    let network = r#"network={"within_region": {"exponential": {"mean": "1ms"}}}"#;
    for versioning in ["cluster.versioning=dotted", "cluster.versioning=vector_clock"] {
        let set = [clients, network, versioning, "script=null", "duration=1s", "cluster.read_repair.mode=blocking"];
        let open = run_file("judge/overlapping-writes-of-a-session", &set);
        open.assert_status(0);
        let properties = open.summary["properties"].as_array().expect("a list");
        let is_asserted =
            properties.iter().any(|property| property["name"] == "monotonic_writes" && property["asserted"] == true);
        assert_eq!(is_asserted, versioning.ends_with("dotted"));
    }
}

#[test]
fn monotonic_reads_compares_with_all_earlier_session_reads() {
    folder_with_scenario("judge/new-old-old").run_ok("run s.json");
}

#[test]
#[ignore = "slow"]
fn majority_quorums_show_inversions_in_a_tenth_of_reads() {
    folder_with_scenario("judge/inversions").run_ok("run s.json");
}

#[test]
fn reading_another_clients_delete_violates_no_session_guarantee() {
    for versioning in ["last_write_wins", "dotted"] {
        let read = r#"{"at":"1s","client":"bob","delete":{"key":"K","context":"first"}}"#;
        copy_fixtures(&["guarantees"]).run_ok(&format!("run others-delete.json --set cluster.versioning={versioning} --set script.0.name=first --set script.1={read}"));
    }
    copy_fixtures(&["guarantees"]).run_ok("run others-delete.json");
}

#[test]
fn write_that_loses_to_its_predecessor_violates_order() {
    let inverted = run_file("judge/inverted-timestamps", &[]);
    assert_eq!(inverted.assert_status(1).metric("session.monotonic_writes.violations"), 1.0);
    // The clock goes back by less than the 200 ms between the writes.
    run_file("judge/inverted-timestamps", &["script.1.skew.by=-100ms", "script.3.expect=null"]).assert_status(0);

    // Ann reads the first value instead of writing it.
    let read = r#"script.3={"at": "1.1s", "client": "ann", "get": {"key": "K"}}"#;
    let followed =
        run_file("judge/inverted-timestamps", &["script.0.client=bob", read, r#"expect=["writes_follow_reads"]"#]);
    assert_eq!(followed.assert_status(1).metric("session.writes_follow_reads.violations"), 1.0);
}

#[test]
fn put_after_own_tombstone_expired_keeps_write_order() {
    let expired = r#"{ "version": 2, "cluster": { "nodes": 3, "deletes": { "tombstone": { "keep": "30ms" } } },
      "expect": ["monotonic_writes"], "script": [
        { "at": "0s", "client": "ann", "delete": { "key": "K" } },
        { "at": "100ms", "client": "ann", "get": { "key": "K" } },
        { "at": "200ms", "client": "ann", "put": { "key": "K", "value": "new" } }] }"#;
    crate::common::folder(&[("s.json", expired)]).run_ok("run s.json");
}
