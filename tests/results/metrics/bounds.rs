//! Tests that bounds and rankings use the same value of a metric as tables show.

use serde_json::json;

use super::{assert_output, csv_column};
use crate::common::{Folder, copy_fixtures};

fn inputs() -> Folder {
    copy_fixtures(&["numbers"])
}

fn column(folder: &Folder, name: &str) -> Vec<f64> {
    let summary = folder.json("out/summary.json");
    let column = summary["columns"].as_array().unwrap().iter().find(|entry| entry["of"] == name).unwrap();
    column["cells"].as_array().unwrap().iter().map(|cell| cell["value"].as_f64().unwrap()).collect()
}

#[test]
#[ignore = "slow"]
fn maximum_is_checked_in_every_run() {
    let folder = inputs();
    assert_output(
        &folder,
        "choose unequal.json --axis w=2 --require 'vulnerability.max<5s' -o out",
        1,
        &["worst value 9,867 ms"],
    );
    let longest = csv_column(&folder, "out/runs.csv", &[], "vulnerability.max_ms").into_iter().fold(0.0, f64::max);
    assert!((column(&folder, "vulnerability.max")[0] - longest).abs() < 1e-3 && longest > 5e3);
}

#[test]
#[ignore = "slow"]
fn percentiles_of_any_distribution_are_pooled() {
    let command = "choose queue.json --set n=1 --set r=1 --set w=1 --budget 60 --require 'queue.wait.p99<100ms'";
    assert_output(&inputs(), command, 3, &["queue.wait.p99 is 117 ms"]);
}

#[test]
#[ignore = "slow"]
fn mean_is_pooled_in_tables_bounds_and_rankings() {
    let folder = inputs();
    assert_output(&folder, "sweep unequal.json -o out --show get.latency.mean --require 'get.latency.mean<1s'", 0, &[]);
    let per_run = |name| csv_column(&folder, "out/runs.csv", &[("w", "2")], name);
    let (means, counts) = (per_run("get.latency.mean_ms"), per_run("get.count"));
    let pooled = means.iter().zip(&counts).map(|(mean, count)| mean * count).sum::<f64>() / counts.iter().sum::<f64>();
    assert!((column(&folder, "get.latency.mean")[1] - pooled).abs() < 1e-4);
    assert_output(
        &folder,
        "sweep unequal.json --require 'ops.success>90%' --by get.latency.mean",
        0,
        &["W=1 has the lowest"],
    );
}

#[test]
#[ignore = "slow"]
fn violation_shows_seed_range_and_marks_violating_runs() {
    let folder = inputs();
    assert_output(&folder, "sweep unequal.json --require 'convergence.time<20ms' -o out", 1, &["to 9.87 s"]);
    let runs = folder.table("out/runs.csv");
    for run in &runs {
        assert_eq!(run["status"] == "broken", run["convergence.time_ms"].parse::<f64>().unwrap() >= 20.0, "{run:?}");
    }
    let broken = runs.iter().filter(|run| run["status"] == "broken").count() as f64;
    assert!(broken > 2.0 && csv_column(&folder, "out/summary.csv", &[], "broken").iter().sum::<f64>() == broken);
}

#[test]
fn freshness_bound_needs_enough_reads() {
    let folder = inputs();
    assert_output(
        &folder,
        "run one-read.json --show fresh_at(0s)",
        3,
        &["fresh_at(0s) too few", "needs 1,000 reads", "had only 1;"],
    );
    // Each of fifty reads comes one second after a write. All are fresh, but fifty samples can only confirm a fresh
    // rate of up to 1 − 1/50 = 98%.
    let group = |start: &str, kind: &str| {
        json!({ "name": kind, "start": start, "arrival": { "open": { "rate": "0.5/s", "spacing": "even" } },
            "keys": { "only": ["K"] }, "mix": { kind: 1 } })
    };
    let file = json!({ "version": 2, "duration": "100s", "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 } },
        "clients": [group("0s", "put"), group("1s", "get")] });
    folder.write("fifty.json", file.to_string());
    assert_output(&folder, "run fifty.json --set expect=[\"fresh_at(1s)>=98%\"]", 0, &[]);
    assert_output(
        &folder,
        "run fifty.json --set expect=[\"fresh_at(1s)>=99%\"]",
        3,
        &["needs 100 reads", "had only 50;"],
    );
    assert_output(&folder, "run fifty.json --set expect=[\"fresh_at(1s)>=99.9%\"] --set r=3", 0, &[]);
}

#[test]
fn visibility_is_zero_when_no_read_can_be_stale() {
    let folder = inputs();
    assert_output(&folder, "run full-quorum.json", 0, &["visibility.p99 0 ms"]);
    assert_output(&folder, "sweep full-quorum.json --seeds 3 --set duration=5s --show visibility.p999 -o out", 0, &[]);
    assert_eq!(column(&folder, "visibility.p999"), [0.0]);
}

#[test]
fn fast_failures_violate_mean_latency_bound() {
    let down = r#"--set script=[{"at":"0s","crash":["n2","n3"]}] --set duration=5s"#;
    let folder = inputs();
    assert_output(
        &folder,
        &format!("run full-quorum.json {down} --set expect=[\"get.latency.mean<2s\"]"),
        1,
        &["100% of operations failed"],
    );
    assert_output(
        &folder,
        &format!("choose full-quorum.json {down} --axis r=2 --require 'get.latency.mean<2s'"),
        1,
        &["100% of operations failed"],
    );
}

#[test]
#[ignore = "slow"]
fn lost_items_bound_is_not_met_if_writes_are_lost() {
    assert_output(&inputs(), "choose cart.json --require lost.items=0 --budget 5", 1, &["No setting meets"]);
}

#[test]
fn writes_held_only_by_banned_node_are_lost() {
    let folder = inputs();
    for restart in ["", "--set script.1.for=80s"] {
        assert_output(
            &folder,
            &format!("run banned.json {restart}"),
            1,
            &["110 acknowledged writes (100%) were lost", "banned"],
        );
    }
}

#[test]
fn percentile_of_constant_latency_is_exact() {
    let folder = inputs();
    assert_output(&folder, "run at-its-limit.json --details", 0, &["get.latency.p99 10 ms"]);
    assert_output(&folder, "run at-its-limit.json --set expect=[\"get.latency.p99<10ms\"]", 1, &[]);
    assert_output(&folder, "sweep at-its-limit.json --seeds 5 --axis r=2,3", 0, &["meets the bound"]);
}

#[test]
fn node_selectors_work_in_show_and_require() {
    let folder = inputs();
    assert_output(
        &folder,
        "run rack.json --show 'coordinator.share at n1 n4' --show 'coordinator.share at all' -o out",
        0,
        &[],
    );
    let shares = csv_column(&folder, "out/slices.csv", &[("metric", "coordinator.share")], "value");
    assert!(matches!(shares[..], [1.0, named, rack] if named == rack), "{shares:?}");
    assert_output(&folder, "run rack.json --show 'coordinator.share at rack:r9'", 2, &["unknown rack"]);
    // With two racks, n4 is no longer in the first, and n3 is.
    assert_output(
        &folder,
        "sweep rack.json --seeds 1 --axis cluster.racks=2,3 --require 'ring.share at rack:r1 <= 0.6'",
        0,
        &[],
    );
}

#[test]
#[ignore = "slow"]
fn percentile_interval_covers_true_value_or_is_unbounded() {
    let folder = inputs();
    let mut file = folder.json("tail.json");
    file["cluster"]["storage"] = json!({ "workers": 1, "read": { "exponential": { "mean": "1ms" } } });
    (file["clients"][0]["rate"], file["warmup"], file["duration"]) = (json!("900/s"), json!("3s"), json!("8s"));
    folder.write("busy.json", file.to_string());
    // The latency of an M/M/1 queue is exponential, here with a mean of 1 / (1,000/s − 900/s) = 10 ms. Its P99.9 is 10
    // ms × ln 1000 = 30 × ln 10 ms.
    let true_p999 = 30.0 * std::f64::consts::LN_10;
    let covers = |group: &u64| {
        folder.run_ok(&format!("sweep busy.json -q --force -o out --seeds {}..{}", 8 * group + 1, 8 * group + 8));
        let [low, high] = ["low", "high"].map(|end| format!("pooled.get.latency.p999_ms.{end}"));
        (csv_column(&folder, "out/summary.csv", &[], &low)[0]..=csv_column(&folder, "out/summary.csv", &[], &high)[0])
            .contains(&true_p999)
    };
    assert!((0..40).filter(covers).count() >= 34);
}
