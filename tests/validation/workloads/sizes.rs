//! Tests that storage time grows with value size when the disk has limited throughput.

use super::*;

const DISK: (&str, &str) = ("cluster.storage.throughput", "100MB/s");
const SIZE: &str = "clients.u.value_size";

#[test]
fn disk_throughput_limits_read_rate() {
    // A read occupies a single worker for 10 ms plus 100 µs. With more workers, only disk throughput limits the rate.
    for (workers, rate) in [("1", 99.0), ("8", 100.0), ("unlimited", 100.0)] {
        let run =
            run_passing(with_overrides(load_scenario("tests/data/workloads/large-values.json"), &[(WORKERS, workers)]));
        assert_close(&run, "get.throughput", rate, 0.002);
        assert_close(&run, "storage.utilization", 1.0, 0.002);
    }
}

#[test]
#[ignore = "slow"]
fn mixed_value_sizes_match_mg1_queue() {
    let sizes = r#"{ "mixture": [{ "weight": 0.9, "of": "100kB" }, { "weight": 0.1, "of": "1100kB" }] }"#;
    let keys = ("clients.u.keys", r#"{ "uniform": { "count": 1000000 } }"#);
    for (n, workers) in [("1", "1"), ("3", "32")] {
        let cluster = [("cluster.nodes", n), ("cluster.replication.n", n), (WORKERS, workers)];
        let run = run_passing(with_overrides(
            ideal_scenario(&[DISK, (SIZE, sizes), keys, (RATE, "250/s"), ("duration", "600s")]),
            &cluster,
        ));
        // The service time S is 1 ms (90 %) or 11 ms (10 %). The mean latency of an M/G/1 queue is E[S] + λ E[S²] / (2
        // (1 − ρ)) = 2 + 0.25 × 13 / (2 × 0.5).
        assert_close(&run, "get.latency.mean", 5.25, 0.04);
        assert_close(&run, "storage.utilization", 0.5, 0.02);
    }
}

/// Runs three widely spaced operations on one key with a 1 MB value.
fn run_three_operations(set: OverrideList<'_>) -> Run {
    let group = [
        ("clients.u.arrival", r#"{ "closed": { "think": "100ms" } }"#),
        ("clients.u.keys", r#"{ "only": ["K"] }"#),
        ("clients.u.operations", "3"),
    ];
    run_passing(ideal_scenario(&[&[DISK, (SIZE, "1MB")], &group[..], &CHECKED, set].concat()))
}

#[test]
fn disk_time_covers_all_siblings_for_reads_but_one_version_for_writes() {
    let blind = [("clients.u.mix", r#"{ "write_then_read": 1 }"#), ("clients.u.context", "none"), (READ, "1ms")];
    let run = run_three_operations(&blind);
    assert_close(&run, "put.latency.max", 10.0, 0.0);
    // The reads return 2, 3 and 4 siblings, which take 10 ms each, on top of the 1 ms access time.
    assert_close(&run, "get.latency.mean", 31.0, 0.0);
}

#[test]
fn disk_time_reflects_cache_write_buffer_and_slowdown() {
    let cached = run_three_operations(&[("cluster.storage.cache", r#"{ "hit": "1ms" }"#)]);
    assert_close(&cached, "get.latency.mean", (10.0 + 1.0 + 1.0) / 3.0, 0.0);
    let buffered = run_three_operations(&[("cluster.storage.buffer", "on"), ("clients.u.mix", r#"{ "put": 1 }"#)]);
    assert_close(&buffered, "put.latency.max", 0.0, 0.0);
    // The buffer is flushed later, which takes 30 ms of the 10 s.
    assert_close(&buffered, "storage.utilization", 0.003, 0.0);
    let slow = run_three_operations(&[(
        "script",
        r#"[{ "at": "0s", "for": "1s", "slow": { "nodes": "all", "storage": 3 } }]"#,
    )]);
    assert_close(&slow, "get.latency.max", 30.0, 0.0);
}
