//! Tests which replicas a request is sent to, and when a read is hedged.

use crate::common::{run_file, run_text, scenario_text};

/// From home, x is 10 ms out and 70 ms back; y is 30 ms out and 10 ms back.
#[test]
fn the_nearest_region_is_that_with_the_shortest_round_trip() {
    assert_eq!(run_text(&scenario_text("reads/lopsided"), &["duration=1s"]).metric("get.latency.max_ms"), 40.0);
}

/// Reads take 25 ms plus an exponential delay with mean 0.5 ms.
#[test]
fn a_hedge_at_a_percentile_fires_for_the_slower_reads_even_if_latencies_are_close() {
    for (hedge, tries) in [("clients.users.hedge=90p", 1.1), ("clients.users.hedge=50p", 1.5)] {
        let run = run_text(&scenario_text("reads/narrow-hedge"), &[hedge, "warmup=10s", "duration=40s"]);
        assert!((run.metric("get.tries") - tries).abs() < 0.03, "{hedge}: {}", run.metric("get.tries"));
    }
}

#[test]
fn a_suspected_replica_is_still_asked_if_stand_ins_do_not_count() {
    run_file("reads/suspects-are-not-tried", &[]).must_exit(0);
    run_file("reads/suspects-are-not-tried", &["cluster.coordination.unavailable=at_once"]).must_exit(1);
}
