//! Tests multi-key reads (`fan_out`). Tolerances are about three standard errors.

use super::*;
use crate::common::folder;

const FAN_OUT: &str = "clients.u.fan_out";
const EXPONENTIAL: (&str, &str) = (READ, r#"{ "exponential": { "mean": "1ms" } }"#);
const DISK_ERRORS: (&str, &str) =
    ("script", r#"[{ "at": "0s", "disk_error": { "nodes": "all", "on": "read", "chance": 0.01 } }]"#);

#[test]
fn multi_get_latency_is_max_of_its_reads() {
    let run = run_passing(ideal_scenario(&[(FAN_OUT, "10"), EXPONENTIAL]));
    // The maximum of ten exponential 1 ms reads has mean 1 + 1/2 + … + 1/10, and a P99 of −ln(1 − 0.99^0.1).
    assert_close(&run, "multi_get.latency.mean", 2.929, 0.013);
    assert_close(&run, "multi_get.latency.p99", 6.903, 0.045);
    assert_close(&run, "multi_get.count", 10_000.0, 0.03);
    assert_close(&run, "get.count", 10.0 * run.metric("multi_get.count").unwrap(), 0.0);
}

#[test]
fn rare_slow_read_dominates_100_key_multi_get() {
    let read = r#"{ "mixture": [{ "weight": 0.99, "of": "10ms" }, { "weight": 0.01, "of": "1s" }] }"#;
    let run = run_passing(ideal_scenario(&[(FAN_OUT, "100"), (READ, read), (RATE, "150/s")]));
    assert_close(&run, "multi_get.latency.mean", 637.6, 0.06);
}

#[test]
fn multi_get_reads_queue_as_one_job() {
    // An M/G/1 queue whose service time S is the sum of four reads. Its mean latency in milliseconds is E[S] + λ E[S²]
    // / (2 (1 − ρ)) = 4 + 0.125 × 20 / (2 × 0.5).
    let run = run_passing(ideal_scenario(&[
        (FAN_OUT, "4"),
        EXPONENTIAL,
        (WORKERS, "1"),
        (RATE, "125/s"),
        ("duration", "250s"),
    ]));
    assert_close(&run, "multi_get.latency.mean", 6.5, 0.035);
}

#[test]
fn failed_get_fails_multi_get_and_counts_as_slowest() {
    let failing = ideal_scenario(&[(FAN_OUT, "10"), DISK_ERRORS]);
    assert_close(&run_passing(failing.clone()), "multi_get.success", 0.90438, 0.01);
    for (percentile, status) in [("p50", Status::Passed), ("p99", Status::Violated)] {
        let bound = format!(r#"[{{ "metric": "multi_get.latency.{percentile}", "below": "1s" }}]"#);
        assert_eq!(
            with_overrides(failing.clone(), &[("duration", "2s"), ("expect", &bound)]).run().unwrap().status(),
            status
        );
    }
}

#[test]
fn closed_loop_sessions_and_locks_wait_for_whole_multi_get() {
    let five =
        with_overrides(ideal_scenario(&[(FAN_OUT, "5"), (READ, "1ms"), (WORKERS, "1"), ("duration", "1s")]), &CHECKED);
    let closed =
        run_passing(with_overrides(five.clone(), &[("clients.u.arrival", r#"{ "closed": { "think": "5ms" } }"#)]));
    assert_close(&closed, "multi_get.count", 100.0, 0.0);
    assert_close(&closed, "multi_get.latency.max", 5.0, 0.0);
    let three = [("clients.u.arrival", "closed"), ("clients.u.count", "3"), ("clients.u.one_at_a_time", "true")];
    let locked = run_passing(with_overrides(
        with_overrides(five, &three),
        &[(WORKERS, "unlimited"), ("clients.u.operations", "1")],
    ));
    assert_close(&locked, "multi_get.latency.mean", 2.0, 0.0);
}

#[test]
fn unfinished_multi_gets_are_not_successes() {
    for lock in ["false", "true"] {
        let run = run_passing(ideal_scenario(&[
            (FAN_OUT, "3"),
            ("clients.u.operations", "4"),
            ("clients.u.one_at_a_time", lock),
            ("script", r#"[{ "at": "0s", "pause": { "nodes": "all" } }]"#),
        ]));
        let metrics = ["multi_get.count", "multi_get.unfinished", "multi_get.success", "get.unfinished"];
        assert_eq!(metrics.map(|name| run.metric(name).unwrap()), [4.0, 4.0, 0.0, 12.0]);
    }
}

#[test]
fn fan_out_of_one_only_adds_metrics() {
    let mixed = ideal_scenario(&[EXPONENTIAL, ("duration", "1s"), ("clients.u.mix", r#"{ "get": 1, "put": 1 }"#)]);
    let (plain, one) = (run_passing(mixed.clone()), run_passing(with_overrides(mixed.clone(), &[(FAN_OUT, "1")])));
    assert_eq!(plain.digest(), one.digest());
    assert_eq!(one.metric("multi_get.latency.mean"), plain.metric("get.latency.mean"));
    let sweep = mixed.seeds(2).sweep().unwrap();
    for name in sweep.file_names().filter(|name| name.ends_with(".csv")) {
        assert!(!String::from_utf8(sweep.file(name).unwrap()).unwrap().contains("multi_get"), "{name}");
    }
    for keys in ["0", "10001"] {
        assert!(ideal_scenario(&[(FAN_OUT, keys)]).run().unwrap_err().to_string().contains(FAN_OUT));
    }
}

#[test]
#[ignore = "slow"]
fn multi_get_latencies_are_pooled_by_choose_and_plotted() {
    // Four gets of 1 ms take 4, 2 and 1 ms on 1, 2 and 4 workers.
    let scenario = r#"{ "version": 1, "duration": "2s",
      "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "read": "1ms" } },
      "network": { "client": "0s" }, "windows": { "late": { "from": "1s", "to": "2s" } },
      "clients": [{ "name": "u", "arrival": { "open": { "rate": "50/s", "spacing": "even" } }, "mix": { "get": 1 }, "fan_out": 4 }],
      "expect": [{ "metric": "multi_get.latency.p50", "window": "late", "below": "3ms" }, { "metric": "multi_get.success", "above": 0.5 }],
      "sweep": { "axes": [{ "name": "workers", "path": "cluster.storage.workers", "values": [1, 2, 4] }] } }"#;
    let folder = folder(&[("s.json", scenario)]);
    folder.assert_exit("choose s.json --by workers -o out", 0, &["2 workers is the minimum"]);
    let results = dynamo_sim::Results::open(folder.join("out")).unwrap();
    let pooled = results.settings().iter().map(|setting| setting.pooled("multi_get.latency.p50").unwrap());
    assert_eq!(Vec::from_iter(pooled), [4.0, 2.0, 1.0]);
    folder.run_ok("plot out --all -o figures");
    assert!(folder.read("figures/latency-multi-get.svg").contains("multi-gets"));
}

#[test]
fn multi_request_operations_are_not_mistaken_for_growing_queue() {
    for (mix, keys) in [(r#"{ "get": 1, "update": 1 }"#, "5"), (r#"{ "write_then_read": 1 }"#, "null")] {
        let idle = ideal_scenario(&[("clients.u.mix", mix), (FAN_OUT, keys), (RATE, "200/s"), ("duration", "3s")]);
        let choice = idle.axis("workers", WORKERS, [1]).unwrap().require("get.latency.p50<1ms").unwrap().seeds(5);
        let sweep = choice.choose().unwrap();
        assert_eq!(sweep.status(), Status::Passed, "{}", sweep.text(120).unwrap());
    }
}
