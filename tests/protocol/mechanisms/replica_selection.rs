//! Tests which replicas a request is sent to, and when a read is hedged.

use crate::common::{run_file, run_text, scenario_text};

/// A message takes 10 ms to region x and 70 ms back, and 30 ms to region y and 10 ms back. So y is nearer, with a round
/// trip of 40 ms.
#[test]
fn nearest_region_is_chosen_by_round_trip_time() {
    assert_eq!(run_text(&scenario_text("reads/lopsided"), &["duration=1s"]).metric("get.latency.max_ms"), 40.0);
}

/// Reads take 25 ms plus an exponential delay with mean 0.5 ms. A hedge at P90 must still fire for 10 % of them, which
/// gives 1.1 tries per get, and a hedge at P50 for half.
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
