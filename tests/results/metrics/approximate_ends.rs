//! Tests the approximate upper ends of percentiles when only some runs have a long queue.

use crate::common::copy_fixtures;

#[test]
#[ignore = "slow"]
fn ends_rise_with_the_percentile_and_stay_below_the_timeout() {
    let place = copy_fixtures(&["staleness"]);
    place.run_ok("sweep page.json --seeds 5 --axis r=2,3 -o out");
    let names = ["p90", "p99", "p999"].map(|stat| format!("get.latency_ok.{stat}_ms in during"));
    let metrics = names.each_ref().map(|name| format!("--y '{name}'")).join(" ");
    super::assert_output(&place, &format!("plot out --kind table {metrics} -o table.csv"), 0, &[]);
    for row in place.table("table.csv") {
        let ends = names.each_ref().map(|name| row[&format!("{name}.high")].parse::<f64>().unwrap());
        // A client gives up after 2 s.
        assert!(ends.is_sorted() && ends[2] <= 2_000.0, "{row:?}");
    }
}
