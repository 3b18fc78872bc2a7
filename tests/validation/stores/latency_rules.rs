//! Tests store and driver rules that determine latency: hedging, timeouts, disk errors and read-before-write.

use crate::common::measurement_files;

fn metric(run: &str, name: &str) -> f64 {
    let folder = measurement_files();
    folder.run_ok(&format!("run {run} -o out"));
    folder.json("out/summary.json")["metrics"][name].as_f64().unwrap()
}

/// The expected P99 is the sum of a hedge delay of 2 or 3 ms, a 0.5 ms round trip each for the hedge and the client,
/// and a disk read of up to 2 ms.
#[test]
#[ignore = "slow"]
fn scylladb_keeps_hedging_early_with_slow_disk() {
    for factor in [30, 100] {
        let p99 = metric(&format!("scylla-slow.json --set script.slow.slow.storage={factor}"), "get.latency.p99_ms");
        assert!((3.5..6.5).contains(&p99), "{p99} ms with a disk {factor} times slower");
    }
}

#[test]
fn each_driver_uses_its_default_timeout() {
    measurement_files().run_ok("run java-3.json");
    for store in ["cassandra-4.1", "scylladb-6"] {
        let run = format!("java-3.json --set store={store} --set expect=[] --set script.gc.for=15s --set duration=20s");
        for (driver, timeout_ms) in [("java-4", 2e3), ("java-3", 12e3), ("python", 10e3)] {
            let run = format!("{run} --set clients.app.failures_known.by_effects.driver={driver}");
            assert_eq!(metric(&run, "put.latency.max_ms"), timeout_ms, "{run}");
        }
        assert_eq!(metric(&format!("{run} --set clients.app.timeout=2s"), "put.latency.max_ms"), 2e3);
    }
}

#[test]
fn import_reports_assumed_client_timeout() {
    let command = "import raised-timeouts.yaml -o x.json";
    measurement_files().assert_exit(command, 0, &["client timeout 2s", "--set clients.app.timeout="]);
    assert!(
        !measurement_files()
            .assert_exit(&format!("{command} --set clients.app.timeout=12s"), 0, &[])
            .contains("client timeout")
    );
}

#[test]
fn disk_error_stops_node_under_best_effort_policy() {
    let folder = measurement_files();
    folder.write("c.yaml", "num_tokens: 16\ndisk_failure_policy: best_effort\n");
    folder.assert_exit("import c.yaml --rate 100/s -o x.json", 0, &["best_effort"]);
    let fault =
        r#"--set script=[{"at":"6s","disk_error":{"nodes":"n1","on":"read"}}] --set expect=["get.success>99%"]"#;
    for store in ["cassandra-4.1", "scylladb-6"] {
        folder.run_ok(&format!("run x.json {fault} --set store={store} -o {store}"));
    }
}

/// The coordinator stores its copy first, so a put waits for two vnodes in sequence. A read takes 5 ms, a write 1 ms.
#[test]
fn riak_reads_old_object_before_writing() {
    for (set, ms) in [
        ("seed=1", 12.0),
        ("cluster.versioning=newest_sibling", 12.0),
        ("cluster.versioning=last_write_wins", 2.0),
        ("cluster.versioning=last_write_wins --set cluster.storage.reads_before_writes=true", 12.0),
        ("clients.app.keys=new", 2.0),
        ("clients.app.keys=new --set cluster.storage.keys_in_memory=false", 12.0),
    ] {
        let run = format!("riak-put.json --set network.within_region=0s --set {set}");
        let median = metric(&run, "put.latency.p50_ms");
        assert!((median - ms).abs() < 0.1, "{median} ms with {set}");
    }
    measurement_files().run_ok("check riak-put.json --seeds 3");
}
