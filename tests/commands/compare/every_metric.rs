//! Tests the verdict of `compare` for each metric, by making only that metric worse in stored results.

use dynamo_sim::{Results, Status};
use dynamo_sim_core::measure::{Direction, Metric, Unit};

use crate::common::{Folder, copy, edit_sealed_manifest, folder, replace_result_file};

/// Rewrites the runs in `side` to contain `metric`, with values within a few percent of `value`.
fn store_metric(dir: &Folder, side: &str, metric: &Metric, value: f64) -> Results {
    let rows = (1..=6).map(|seed| format!("0,{seed},1,1000,{}\n", value * (1.0 + f64::from(seed) / 200.0)));
    replace_result_file(
        &dir.join(side),
        "runs.csv",
        &format!("setting,seed,digest,ops.count,{}\n{}", metric.column(), String::from_iter(rows)),
    );
    Results::open(dir.join(side)).unwrap()
}

#[test]
#[ignore = "slow"]
fn only_client_visible_metrics_fail_comparison() {
    let dir = folder(&[(
        "a.json",
        r#"{ "version": 1, "duration": "1s", "settle": "10min", "cluster": { "nodes": 3, "membership": { "gossip_every": "never" } } }"#,
    )]);
    dir.run_ok("sweep a.json --seeds 6 -q -o old");
    edit_sealed_manifest(&dir.join("old"), |manifest| {
        _ = manifest["files"].as_object_mut().unwrap().shift_remove("journal.jsonl")
    });
    copy(&dir.join("old"), &dir.join("new"));
    for metric in Metric::all().into_iter().filter(|metric| metric.to_string() != "ops.count") {
        let [low, high] = if metric.unit() == Unit::Fraction { [0.3, 0.6] } else { [1_000.0, 2_000.0] };
        let [old, new] = if metric.direction() == Direction::LowerIsWorse { [high, low] } else { [low, high] };
        let changes =
            store_metric(&dir, "old", &metric, old).compare(&store_metric(&dir, "new", &metric, new)).unwrap();
        match metric.direction() {
            Direction::Descriptive => {
                assert_eq!((changes.status(), changes.also_changed.len()), (Status::Passed, 1), "{metric}")
            }
            _ => assert_eq!(changes.status(), Status::Violated, "{metric}"),
        }
    }
}

#[test]
fn latencies_failures_losses_and_staleness_count_as_client_visible() {
    const CLIENT_VISIBLE: [&str; 9] =
        ["get.lat", "put.lat", "delete.lat", ".failures", ".success", ".unfinished", "stale.", "lost.", "session."];
    for metric in Metric::all() {
        let path = metric.to_string();
        let is_named = CLIENT_VISIBLE.iter().any(|word| path.contains(word)) && !path.ends_with(".max");
        assert!(!is_named || metric.direction() != Direction::Descriptive, "{path}");
    }
}
