//! Tests that `--require` checks a bound on all runs pooled, whereas `expect` checks each run.

use crate::common::gate_scenarios;

/// A run has about 225 gets, and a P99 needs 1,000.
const SWEEP: &str = "sweep plain.json --axis r=2,3 --seeds 20";

#[test]
fn required_percentile_passes_if_pooled_runs_meet_it() {
    let place = gate_scenarios();
    assert!(place.run_ok(&format!("{SWEEP} --require get.latency.p99<100ms -o out")).contains("✓ plain"));
    place.run_ok("replay out");
    place.run_ok("sweep plain.json --seeds 20 --require get.latency.p99<100ms -o one");
    place.assert_exit(&format!("{SWEEP} --require get.latency.p999<100ms -o rare"), 3, &["too few samples"]);
    place.assert_exit(&format!("{SWEEP} --require get.latency.p99<1ms -o tight"), 3, &["✗"]);
}

#[test]
fn bound_met_when_pooled_still_shows_number_of_violating_runs() {
    let place = gate_scenarios();
    let command = format!("{SWEEP} --require get.latency.p50<6.4ms -o out");
    let screen = place.assert_exit(&command, 1, &["met over all runs combined"]);
    let runs = place.table("out/runs.csv");
    let slow = runs.iter().filter(|run| run["r"] == "2" && run["get.latency.p50_ms"].parse::<f64>().unwrap() >= 6.4);
    assert!(screen.contains(&format!("✓ but ✗ in {}/20", slow.count())), "{screen}");
}

#[test]
fn scenario_expectation_is_checked_per_run() {
    let place = gate_scenarios();
    place.write("own.json", r#"{ "extends": "plain.json", "expect": ["get.latency.p99 < 100ms"] }"#);
    place.assert_exit(&SWEEP.replace("plain", "own"), 3, &["each run needs 1,000 gets"]);
}
