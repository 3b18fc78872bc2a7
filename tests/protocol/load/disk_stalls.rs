//! Tests disks whose speed changes during an access, and busy time that spans a window boundary.

use serde_json::{Value as Json, json};

use super::{fixture, run_metrics, run_passing};

#[test]
fn reads_succeed_soon_after_disk_stall() {
    run_passing(&fixture("a-disk-stalls-for-two-seconds"));
}

#[test]
fn disk_utilization_is_clipped_to_window() {
    run_passing(&fixture("a-window-cuts-an-access"));
}

/// Returns a scenario in which one node receives a 500 ms read at the start of each second.
fn periodic_read_scenario() -> Json {
    let mut scenario = fixture("a-window-cuts-an-access");
    scenario["expect"] = json!([]);
    scenario
}

fn slow_disk_step(at: &str, duration: &str, factor: u32) -> Json {
    json!({ "at": at, "for": duration, "slow": { "nodes": "n1", "storage": factor } })
}

#[test]
fn disk_slowdown_affects_operation_in_progress() {
    let pause = json!({ "at": "4050ms", "for": "300ms", "pause": { "nodes": "n1" } });
    for (script, expected) in [
        // The 500 ms read starts at 4 s. In 200 ms at quarter speed it does only 50 ms of work, so it ends 150 ms late.
        (vec![slow_disk_step("4100ms", "200ms", 4)], 650.0),
        (vec![slow_disk_step("3900ms", "300ms", 4)], 650.0),
        // In 100 ms each at 1/2, 1/10 and 1/5 speed, the read does 80 ms of work, so it ends 220 ms late.
        (vec![slow_disk_step("4100ms", "200ms", 2), slow_disk_step("4200ms", "200ms", 5)], 720.0),
        // The disk keeps working while the process is paused.
        (vec![pause, slow_disk_step("4100ms", "200ms", 4)], 650.0),
    ] {
        for storage in [json!({ "read": "500ms" }), json!({ "read": "100ms", "throughput": "2.5kB/s" })] {
            let mut scenario = periodic_read_scenario();
            scenario["clients"][0]["value_size"] = "1kB".into();
            (scenario["script"], scenario["cluster"]["storage"]) = (script.clone().into(), storage);
            let [slowest, busy] = run_metrics(&scenario, ["get.latency.max", "storage.utilization"]);
            assert!((slowest - expected).abs() < 1.0, "{slowest}: {scenario}");
            assert!((busy - (23.0 * 500.0 + expected) / 24_000.0).abs() < 1e-6, "{busy}: {scenario}");
        }
    }
}

#[test]
fn cpu_bandwidth_and_admission_utilization_are_split_between_windows() {
    for (metric, field, value) in [
        ("cpu.utilization in part", "cpu", json!("500ms")),
        ("storage.utilization in part", "storage", json!({ "throughput": "2kB/s", "workers": "unlimited" })),
        (
            "admission.utilization in part",
            "coordination",
            json!({ "peer_timeout": "never", "admission": { "limit": 1 } }),
        ),
    ] {
        let mut scenario = periodic_read_scenario();
        scenario["clients"][0]["value_size"] = "1kB".into();
        scenario["cluster"][field] = value;
        if field == "cpu" {
            // A get uses the CPU twice: once to coordinate and once to read.
            scenario["cluster"]["cpu"] = "250ms".into();
        }
        let [utilization] = run_metrics(&scenario, [metric]);
        assert!((utilization - 0.5).abs() < 1e-6, "{metric}: {utilization}");
    }
}

#[test]
fn disk_busy_time_stops_at_crash() {
    let mut scenario = periodic_read_scenario();
    scenario["script"] = json!([{ "at": "4100ms", "for": "100ms", "crash": { "nodes": "n1" } }]);
    scenario["windows"]["part"] = json!({ "from": "4s", "to": "5s" });
    let [utilization] = run_metrics(&scenario, ["storage.utilization in part"]);
    assert!((utilization - 0.1).abs() < 1e-6, "{utilization}");
}
