//! Tests that every command counts a failed operation as slower than any limit when it checks a percentile bound.

use dynamo_sim::{Fit, Scenario, Status};
use serde_json::json;

use super::{bound_scenario, choose_from_seed};
use crate::common::{Folder, assert_has_all, assert_line, folder};

/// Creates a scenario with 1,000 gets per run, of which the last 20% are refused immediately.
///
/// The others have a uniform latency of 1 to 11 ms. A bound counts the failures as slowest, which gives a median of 1 +
/// 10 · 0.5/0.8 = 7.25 ms. The stored metric counts them as fastest, which gives 1 + 10 · 0.3/0.8 = 4.75 ms.
fn fast_failure_fixture(expectation: &str) -> Folder {
    let scenario = r#"{ "version": 2, "duration": "1s",
      "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 },
        "storage": { "read": { "uniform": { "min": "1ms", "max": "11ms" } }, "workers": "unlimited" } },
      "network": { "client": "0s" },
      "clients": [ { "name": "u", "arrival": { "open": { "rate": "1000/s", "spacing": "even" } }, "mix": { "get": 1 } } ],
      "script": [ { "at": "800ms", "crash": { "nodes": "n1", "announced": true } } ],
      "sweep": { "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1] } ] },
      "expect": [ EXPECTATION ] }"#;
    folder(&[("x.json", &scenario.replace("EXPECTATION", expectation))])
}

const COMMANDS: [&str; 4] = [
    "run x.json --set sweep.axes=[] -o run",
    "sweep x.json --seeds 2 -o sweep",
    "choose x.json --budget 5 -o choose",
    "check x.json --as-is --seeds 2",
];

#[test]
fn fast_failures_violate_percentile_bound_in_every_command() {
    let place = fast_failure_fixture(r#"{ "metric": "get.latency.p90", "below": "1s" }"#);
    for command in COMMANDS {
        assert_line(&place.run_expecting(command, 1), &["gets failed", "tolerates only 10%"]);
    }
    let over_seeds = fast_failure_fixture(r#"{ "metric": "get.latency.p90", "below": "1s", "over": "median" }"#);
    assert_line(&over_seeds.run_expecting(COMMANDS[3], 1), &["✗ get.latency.p90", "median", "operations failed"]);
}

#[test]
fn failures_raise_checked_percentile_but_not_stored_metric() {
    let place = fast_failure_fixture(r#"{ "metric": "get.latency.p50", "at_most": "6ms" }"#);
    assert_line(&place.run_expecting(COMMANDS[0], 1), &["failed", "slowest"]);
    let summary = place.json("run/summary.json");
    let [checked, stored] = [&summary["expect"][0]["value"], &summary["metrics"]["get.latency.p50_ms"]];
    let is_near = |value: &serde_json::Value, ms: f64| value.as_f64().is_some_and(|value| (value - ms).abs() < 0.5);
    assert!(is_near(checked, 7.25) && is_near(stored, 4.75), "{checked} {stored}");
    fast_failure_fixture(r#"{ "metric": "get.latency.p50", "at_most": "8ms" }"#).run_ok(COMMANDS[0]);
}

#[test]
fn failures_violate_percentile_bound_despite_too_few_samples() {
    // P99.9 needs 10,000 gets, and allows 10 of them to fail.
    fast_failure_fixture(r#"{ "metric": "get.latency.p999", "below": "1s" }"#).assert_exit(
        COMMANDS[0],
        1,
        &["tolerates only 0.1%"],
    );
    fast_failure_fixture(r#"{ "metric": "get.latency.p999", "window": "before", "below": "1s" }"#).assert_exit(
        COMMANDS[0],
        3,
        &["too few samples"],
    );
}

#[test]
fn range_ratio_and_success_bounds_skip_failure_penalty() {
    let expectations = [
        json!({ "metric": "get.latency_ok.p90", "below": "11ms" }),
        json!({ "metric": "get.latency.p50", "above": "4ms", "below": "6ms" }),
        json!({ "metric": "get.latency.p50", "close_to": "4.75ms", "within": "10%" }),
        json!({ "metric": "get.latency.p90", "versus": { "metric": "get.latency_ok.p90" }, "at_most": 1 }),
    ];
    fast_failure_fixture(&expectations.map(|expectation| expectation.to_string()).join(",")).run_ok(COMMANDS[0]);
}

/// Returns a scenario in which every get in the second half of the run is refused immediately.
fn half_failing_scenario() -> Scenario {
    let crash = r#"[{ "at": "500ms", "crash": { "nodes": "n1", "announced": true } }]"#;
    bound_scenario("no-queue").overrides([("script".into(), crash.into())])
}

#[test]
fn choose_counts_failures_as_slow_except_for_latency_ok() {
    let answer = choose_from_seed(half_failing_scenario(), "get.latency.p90<1s", 1);
    let (setting, bound) = (&answer.settings[0], &answer.settings[0].bounds[0]);
    assert_eq!((setting.fit, setting.seeds, bound.value), (Fit::Fails, 5, None), "it fails at the first look");
    assert!(bound.failed.is_some_and(|failed| (failed - 0.5).abs() < 0.04), "{bound:?}");
    assert_has_all(&setting.text, &["gets failed", "tolerates only 10%"]);
    let successes_only =
        half_failing_scenario().require("get.latency_ok.p90<1s").and_then(|scenario| scenario.budget(5).choose());
    assert_eq!(successes_only.expect("it is valid").status(), Status::Passed);
}

#[test]
fn pooled_percentile_reached_by_failures_is_infinite() {
    let place = folder(&[]);
    let plan = half_failing_scenario()
        .require("get.latency.p99<1s")
        .and_then(|scenario| scenario.precision(0.05).validate())
        .expect("it is valid");
    let sweep = plan.sweep_into(place.join("out")).expect("it runs");
    let (setting, precision) = (&sweep.settings()[0], &sweep.precision().expect("it was asked for").settings[0]);
    assert_eq!((precision.seeds, precision.reached), (40, false));
    assert_eq!(setting.pooled("get.latency.p99"), Some(f64::INFINITY));
    let failed: f64 = place.table("out/summary.csv")[0]["pooled.get.failed.fraction"].parse().expect("a number");
    assert!((failed - 0.5).abs() < 0.02 && precision.latencies[1].failed == Some(failed), "{precision:?}");
    // Before the crash, get latency is exponential with a mean of 2 ms, so its P99 is 2 ms · ln 100 = 9.21 ms.
    let before = place.table("out/windows.csv").into_iter().find(|row| row["window"] == "before").expect("it was open");
    let [low, high] = ["low", "high"].map(|end| before[&format!("pooled.get.latency.p99_ms.{end}")].parse::<f64>());
    assert!(low.is_ok_and(|low| low < 9.21) && high.is_ok_and(|high| 9.21 < high), "{before:?}");
    assert_eq!(before["get.latency.p99_ms"], "", "no run has a P99 of its own");
}
