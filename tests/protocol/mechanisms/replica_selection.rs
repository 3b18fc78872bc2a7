//! Tests which replicas a request is sent to, and when a read is hedged.

use crate::common::{run_file, run_text, scenario_text};

/// From home, x is 10 ms out and 70 ms back; y is 30 ms out and 10 ms back.
#[test]
fn nearest_region_is_chosen_by_round_trip_time() {
    assert_eq!(run_text(&scenario_text("reads/lopsided"), &["duration=1s"]).metric("get.latency.max_ms"), 40.0);
}

/// Reads take 25 ms plus an exponential delay with mean 0.5 ms.
#[test]
fn percentile_hedge_fires_with_narrow_latency_distribution() {
    for (hedge, tries) in [("clients.users.hedge=90p", 1.1), ("clients.users.hedge=50p", 1.5)] {
        let run = run_text(&scenario_text("reads/narrow-hedge"), &[hedge, "warmup=10s", "duration=40s"]);
        assert!((run.metric("get.tries") - tries).abs() < 0.03, "{hedge}: {}", run.metric("get.tries"));
    }
}

#[test]
fn suspect_is_queried_if_stand_ins_do_not_count() {
    run_file("reads/suspects-are-not-tried", &[]).assert_status(0);
    run_file("reads/suspects-are-not-tried", &["cluster.coordination.unavailable=at_once"]).assert_status(1);
}
