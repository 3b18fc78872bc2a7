//! Tests the automatic fault windows: `before` matches the same time span of a fault-free run, and `during` contains
//! the operations that overlapped the fault.

use rayon::prelude::*;
use serde_json::{Value as Json, json};

use crate::common::{TestRng, folder, search_size};

fn summary(file: &Json) -> Json {
    let folder = folder(&[("s.json", &file.to_string())]);
    folder.run_ok("run s.json -q -o out");
    folder.json("out/summary.json")
}

fn random_scenario(rng: &mut TestRng) -> Json {
    let (kind, fault) = rng.pick(&[
        ("crash", json!("n1")),
        ("pause", json!(["n1", "n2"])),
        ("cut", json!(["region:east", "region:west"])),
        ("slow", json!({ "nodes": "all", "network": 20 })),
    ]);
    let mut clients = json!({ "count": 6, "rate": "300/s", "keys": 5, "timeout": "400ms", "retries": rng.between(0, 1),
        "mix": rng.pick(&[json!({ "get": 2, "put": 1, "update": 1 }), json!({ "get": 1, "write_then_read": 1 })]) });
    match rng.between(0, 3) {
        0 => clients["fan_out"] = 3.into(),
        1 => (clients["one_at_a_time"], clients["rate"]) = (true.into(), "12/s".into()),
        _ => {}
    }
    json!({
        "version": 2, "seed": rng.between(1, 1_000), "duration": "5s", "warmup": "200ms",
        "cluster": { "nodes": 6, "regions": ["east", "west"],
            "replication": { "r": rng.between(1, 2), "w": rng.between(1, 2), "quorum": rng.pick(&["sloppy", "strict"]) } },
        "network": { "between_regions": { "exponential": { "mean": "15ms" } }, "loss": rng.pick(&[0.0, 0.01]) },
        "clients": [clients],
        "script": [{ "at": format!("{}ms", rng.between(2_000, 4_000)), "for": "500ms", kind: fault }]
    })
}

/// Checks `before` against the same span of a fault-free run, and returns the seconds from its end to the fault.
/// Returns 0 without comparing if `before` contains an operation that was in flight at the fault.
fn compare_with_fault_free_run(draw: u64) -> f64 {
    let mut file = random_scenario(&mut TestRng::new(draw));
    let faulty = summary(&file);
    let (before, number) =
        (&faulty["windows"]["before"], |metrics: &Json, name: &str| metrics[name].as_f64().unwrap_or(0.0));
    let phases = ["before", "during", "after"].map(|window| number(&faulty["windows"][window], "ops.count"));
    assert!(phases.iter().sum::<f64>() <= number(&faulty["metrics"], "ops.count"), "draw {draw}");
    // Derive the end of `before`, in seconds, from its count and rate. Err on the early side, because the rate is
    // rounded, and an operation due exactly at the end belongs to `during`.
    let rate = number(before, "ops.rate_per_s");
    let end = 0.2 + number(before, "ops.count") / (rate + 1e-6) - 2e-9;
    let fault = faulty["faults"][0]["from_ms"].as_f64().unwrap();
    // An operation that was failing anyway stays in `before`, although the fault may change its outcome.
    if traced_operations(&file).iter().any(|op| op.0 < end * 1e3 && op.1 >= fault) {
        return 0.0;
    }
    file["script"] = json!([]);
    file["windows"] = json!({ "span": { "from": "200ms", "to": format!("{:.0}ns", end * 1e9) } });
    let fault_free = summary(&file);
    let client_metrics = ["count", "success", "latency", "failures", "stale.", "siblings.mean", "tries"];
    let columns =
        before.as_object().unwrap().keys().filter(|name| client_metrics.iter().any(|part| name.contains(part)));
    assert!(columns.clone().count() > 20, "{before}");
    for column in columns {
        assert_eq!(before[column], fault_free["windows"]["span"][column], "draw {draw}: {column}");
    }
    fault / 1e3 - end
}

#[test]
#[ignore = "slow: a search"]
fn before_window_matches_fault_free_run() {
    let gaps = Vec::from_par_iter((1..=12).into_par_iter().map(compare_with_fault_free_run));
    assert!(gaps.iter().any(|seconds| *seconds > 0.05), "{gaps:?}");
}

#[test]
#[ignore = "slow: a search"]
fn before_window_matches_fault_free_run_in_many_scenarios() {
    (1..=search_size(24, 200)).into_par_iter().for_each(|draw| _ = compare_with_fault_free_run(draw));
}

/// A read takes 2 ms and a write 302 ms. The write at 800 ms is still in flight when the fault starts at 1 s, so
/// `before` ends at 800 ms. The read at 900 ms ends before the fault, so it is in neither `before` nor `during`.
#[test]
fn before_window_ends_at_first_in_flight_operation() {
    let get = |at: &str| json!({ "at": at, "client": "a", "get": { "key": "k" } });
    let results = summary(&json!({
        "version": 2, "duration": "2s", "cluster": { "nodes": 3, "storage": { "write": "300ms", "workers": 8 },
            "coordination": { "timeout": "1s", "peer_timeout": "900ms" } },
        "script": [{ "at": "100ms", "client": "b", "put": { "key": "i", "value": "v" } }, get("700ms"), { "at": "800ms", "client": "b", "put": { "key": "j", "value": "v" } }, get("900ms"),
            { "name": "down", "at": "1s", "for": "500ms", "pause": "n1" }, get("1200ms")],
        "windows": { "own": { "from": "0s", "to": "1s" } }
    }));
    let counts = ["before", "during", "down", "own"].map(|window| results["windows"][window]["ops.count"].as_u64());
    assert_eq!(counts, [2, 2, 1, 4].map(Some), "windows that have a name stay as they are");
    let before = &results["windows"]["before"];
    assert_eq!(before["ops.rate_per_s"].as_f64(), Some(2.0 / 0.8));
    assert_eq!(before["ops.throughput_per_s"].as_f64(), Some(3.0), "answers count when they come");
    assert_eq!(results["windows"]["during"]["ops.rate_per_s"].as_f64(), Some(1.0 / 0.5), "one has arrived in it");
}

/// Returns each traced operation's arrival time, end time (both in ms) and whether it succeeded.
fn traced_operations(file: &Json) -> Vec<(f64, f64, bool)> {
    let folder = folder(&[("s.json", &file.to_string())]);
    folder.write("t.csv", folder.command("trace s.json --format csv").output().unwrap().stdout);
    let rows = folder.table("t.csv").into_iter();
    rows.map(|row| {
        let [at, took] = ["at_ms", "latency_ms"].map(|column| row[column].parse().unwrap_or(f64::INFINITY));
        (at, at + took, row["outcome"] == "ok")
    })
    .collect()
}

/// Messages are lost throughout the run, and the fault starts after several timeouts.
#[test]
#[ignore = "slow"]
fn window_counts_match_operations_in_trace() {
    let mut stayed = 0;
    for seed in 1..=8 {
        let file = json!({ "version": 2, "seed": seed, "duration": "2s", "settle": "1s",
            "cluster": { "nodes": 4, "replication": { "r": 1 + seed % 3, "quorum": "strict" } },
            "network": { "loss": 0.01, "within_region": { "exponential": { "mean": "3ms" } } },
            "clients": [{ "count": 10, "rate": "1000/s", "keys": 50, "timeout": "300ms", "mix": { "get": 3, "put": 1 } }],
            "script": [{ "at": "1s", "for": "300ms", "crash": "n2" }] });
        let (ops, windows) = (traced_operations(&file), summary(&file)["windows"].clone());
        let slowest = ops.iter().filter(|op| op.2 && op.1 < 1e3).map(|op| op.1 - op.0).fold(0.0, f64::max);
        let open = ops.iter().filter(|op| op.0 < 1e3 && op.1 >= 1e3);
        let end = open.clone().map(|op| op.0).filter(|at| 1e3 - at <= slowest).fold(1e3, f64::min);
        stayed += open.filter(|op| op.0 < end).count();
        let count_ops = |is_in: &dyn Fn(&(f64, f64, bool)) -> bool| {
            [ops.iter().filter(|op| is_in(op)).count(), ops.iter().filter(|op| is_in(op) && op.2).count()]
        };
        let expected = [
            ("before", count_ops(&|op| op.0 < end)),
            ("during", count_ops(&|op| (end..1_300.0).contains(&op.0) && op.1 >= 1e3)),
        ];
        for (window, counts) in expected {
            let [count, success] = ["ops.count", "ops.success"].map(|name| windows[window][name].as_f64().unwrap());
            assert_eq!([count, (count * success).round()].map(|value| value as usize), counts, "seed {seed}, {window}");
        }
    }
    assert!(stayed > 8, "{stayed}");
}
