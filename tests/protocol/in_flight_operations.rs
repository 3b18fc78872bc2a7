//! Tests how operations that are still in flight at the end of a run are completed and counted.

use crate::common::{FileRun, run_file};

/// Asserts that every started operation of kind `op` is counted as succeeded, failed or unfinished.
fn assert_all_operations_counted(run: &FileRun, op: &str) {
    let reasons = ["timeout", "too_few_replicas", "no_coordinator", "refused"];
    let failed: f64 = reasons.iter().map(|reason| run.metric(&format!("{op}.failures.{reason}"))).sum();
    let (started, unfinished) = (run.metric(&format!("{op}.count")), run.metric(&format!("{op}.unfinished")));
    let succeeded = (started * run.metric(&format!("{op}.success"))).round();
    assert_eq!(started, succeeded + failed + unfinished, "{op}: {}", run.output);
}

#[test]
fn in_flight_operations_run_until_response_or_timeout() {
    let (cut_off, settled) =
        (run_file("unfinished/never-answered", &[]), run_file("unfinished/never-answered", &["settle=3s"]));
    cut_off.assert_status(1).assert_details_contain("get 19,887 10.3%");
    assert_eq!(cut_off.metric("get.latency.p99_ms").round(), 1_001.0);
    for column in ["get.count", "get.success", "get.latency.mean_ms", "get.failures.timeout", "get.unfinished"] {
        assert_eq!(cut_off.metric(column), settled.metric(column), "{column}");
    }
    assert!(cut_off.summary["virtual_ms"].as_f64().is_some_and(|ms| ms < 11_010.0), "it ends with the last answer");
    assert_all_operations_counted(&cut_off, "get");
}

/// Disables all timeouts, so a get that cannot reach its quorum waits forever.
const NO_TIMEOUTS: [&str; 3] =
    ["clients.u.timeout=never", "cluster.coordination.timeout=never", "cluster.coordination.peer_timeout=never"];

#[test]
#[ignore = "slow"]
fn stuck_operations_count_as_unfinished_and_slowest() {
    let run_with_expectation = |expect: &str| {
        run_file("unfinished/never-answered", &[&NO_TIMEOUTS[..], &[&format!("expect=[{expect}]")]].concat())
    };
    let stuck = run_with_expectation(r#"{"metric": "get.latency.p99", "at_most": "5ms"}"#);
    stuck.assert_status(1).assert_prints("10.3% of gets failed, but this percentile tolerates only 1%");
    stuck
        .assert_details_contain("get 19,887 10.3%")
        .assert_details_contain("unfinished 2,042")
        .assert_details_contain("≥ ");
    assert!(stuck.summary["virtual_ms"].as_f64().is_some_and(|ms| ms < 10_010.0), "nothing is left to wait for");
    assert_all_operations_counted(&stuck, "get");
    run_with_expectation(r#"{"metric": "get.latency.p50", "at_most": "5ms"}"#).assert_status(0);
    run_with_expectation(r#"{"metric": "get.latency.p99", "at_least": "0.01ms", "at_most": "5ms"}"#).assert_status(3);
    run_with_expectation(r#"{"metric": "get.latency.mean", "at_most": "0.1ms"}"#)
        .assert_status(1)
        .assert_prints("measured at least");
    run_with_expectation(r#"{"metric": "get.latency.max", "at_least": "0.1ms"}"#).assert_status(0);
    run_with_expectation(r#"{"metric": "get.success_worst", "at_least": 0.999}"#).assert_status(1);
}

#[test]
fn unfinished_counts_include_update_parts_and_lock_waiters() {
    let mix = r#"clients.u.mix={"update": 1, "write_then_read": 1, "delete": 1}"#;
    for lock in ["clients.u.one_at_a_time=false", "clients.u.one_at_a_time=true"] {
        let set = [mix, lock, "clients.u.arrival.open.rate=100/s", r#"expect=[{"property": "operations_conserved"}]"#];
        let stuck = run_file("unfinished/never-answered", &[&NO_TIMEOUTS[..], &set].concat());
        stuck.assert_status(0);
        for op in ["get", "put", "update", "delete", "ops"] {
            assert!(stuck.metric(&format!("{op}.unfinished")) > 10.0, "{op}, {lock}: {}", stuck.output);
            assert_all_operations_counted(&stuck, op);
        }
    }
}

#[test]
fn client_queued_operations_count_in_arrival_window() {
    let overloaded = run_file(
        "unfinished/never-answered",
        &["clients.u.one_at_a_time=true", "script=null", "duration=1s", "expect=null"],
    );
    assert!(overloaded.metric("get.count") > 1_900.0, "2,000 were offered: {}", overloaded.output);
    assert_eq!((overloaded.metric("get.success"), overloaded.metric("get.unfinished")), (1.0, 0.0));
    assert!(overloaded.metric("get.latency.max_ms") > 500.0, "{}", overloaded.output);
}

#[test]
fn run_without_timeouts_waits_for_pauses_and_queues() {
    let pause = r#"script=[{"at": "9s", "for": "5s", "pause": {"nodes": ["n2", "n3"]}}]"#;
    for (cause, least_ms) in [(&[pause][..], 4_900.0), (&["script=null", "cluster.storage.read=1ms"], 9_000.0)] {
        let slow = run_file("unfinished/never-answered", &[&NO_TIMEOUTS[..], cause].concat());
        assert_eq!((slow.metric("get.success"), slow.metric("get.unfinished")), (1.0, 0.0), "{cause:?}");
        assert!(slow.metric("get.latency.max_ms") > least_ms, "{}", slow.output);
    }
}

#[test]
fn step_without_response_fails_its_expectation() {
    let script = r#"script=[{"at": "0s", "crash": {"nodes": ["n2", "n3"]}},
        {"name": "g", "at": "1s", "client": "ann", "get": {"key": "K", "via": "n1", "timeout": "never"}, "expect": {"values": []}},
        {"name": "h", "after": "g", "client": "ann", "get": {"key": "K"}}]"#;
    let stuck = run_file("unfinished/never-answered", &[NO_TIMEOUTS[1], script, "clients=null", "expect=null"]);
    stuck.assert_status(1).assert_prints("step g: the step got no response").assert_prints("step h did not begin");
}
