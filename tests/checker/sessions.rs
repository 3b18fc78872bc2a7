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
