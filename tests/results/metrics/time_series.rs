//! Tests time series of metrics in runs and sweeps.

use super::{CUT, cut_with, follow_advice, numbers, says, with};
use crate::common::{assert_same_files, folder};

const SERIES: &str = r#""series": ["get.count of west", "ops.success of east", "get.latency.p90"]"#;

#[test]
fn a_time_series_counts_operations_by_arrival_and_its_figure_shades_the_fault() {
    let folder = folder(&[("cut.json", &cut_with(SERIES))]);
    folder.ok("run cut.json --where r=2 --seed 1 -o run");
    assert_eq!(numbers(&folder, "run/series.csv", &[("client", "west")], "value")[1..], [50.0; 5]);
    assert_eq!(numbers(&folder, "run/series.csv", &[("client", "east")], "value")[..4], [1.0, 1.0, 0.0, 0.0]);
    folder.ok("sweep cut.json -o sweep");
    for results in ["run", "sweep"] {
        says(&folder, &format!("plot {results} --y 'ops.success of east' --x time --text -o figure.svg"), 0, &[]);
        assert!(folder.read("figure.svg").contains(">cut<"), "{results}");
    }
}

#[test]
fn plotting_a_metric_over_time_works_after_the_suggested_command_has_recorded_it() {
    let folder = with("vc.json");
    folder.ok("sweep vc.json --seeds 2 --where limit=2 --where limit=20 --set measure.bucket=2s -o out");
    follow_advice(&folder, "plot out --y clock.entries.mean --x time");
    folder.ok("plot out-more --y clock.entries.mean --x time -o clocks.csv");
    let [truncated, growing] = ["2", "20"].map(|limit| numbers(&folder, "clocks.csv", &[("limit", limit)], "y"));
    assert!(truncated.len() == 10 && truncated.iter().all(|entries| *entries <= 2.0), "{truncated:?}");
    assert!(growing[9] > 2.0 && growing[9] > growing[0], "{growing:?}");
}

#[test]
#[ignore = "slow"]
fn buckets_with_too_few_samples_are_gaps_and_a_length_that_would_do_is_named() {
    let folder =
        folder(&[("cut.json", &cut_with(r#""series": ["get.latency.p90"], "measure": { "bucket": "400ms" }"#))]);
    folder.ok("sweep cut.json -o out");
    // P90 needs 100 samples, and a bucket has 40.
    says(
        &folder,
        "plot out --y get.latency.p90 --x time --where r=1",
        2,
        &["100 samples", "measure.bucket=1.2s would do"],
    );
    folder.ok("sweep cut.json --set measure.bucket=1200ms -o longer");
    assert!(!says(&folder, "plot longer --y get.latency.p90 --x time", 0, &[]).contains("gaps"));
}

#[test]
#[ignore = "slow"]
fn series_are_the_same_through_shards_and_a_resumed_sweep() {
    let folder = folder(&[("cut.json", &cut_with(SERIES))]);
    folder.ok("sweep cut.json -o whole");
    assert_eq!(folder.table("whole/series.csv").len(), 4 * 3 * 6);
    folder.ok("sweep cut.json --shard 1/2 -o one");
    folder.ok("sweep cut.json --shard 2/2 -o two");
    folder.ok("merge cut.json two one -o merged");
    folder.write(
        "resumed/journal.partial",
        folder.read("whole/journal.jsonl").split_inclusive('\n').take(3).collect::<String>(),
    );
    says(
        &folder,
        "sweep cut.json --resume --show 'get.rate in cut' -o resumed",
        2,
        &["did not record get.rate in cut"],
    );
    folder.ok("sweep cut.json --resume -o resumed");
    for other in ["merged", "resumed"] {
        assert_same_files(&folder.files("whole"), &folder.files(other));
    }
    folder.ok("merge cut.json one --partial -o some");
    says(&folder, "report some --text --show 'get.count in cut of east'", 0, &[" 100 "]);
}

#[test]
fn a_series_without_windows_or_past_the_limit_is_refused() {
    let folder = folder(&[("cut.json", CUT)]);
    for (options, reason) in [
        (r#"series=["lost.writes"]"#, "has no series"),
        (r#"'series=["get.count in cut"]'"#, "covers the whole run"),
        (r#"series=["get.count","put.count"] --set measure.bucket=100us"#, "60,000 buckets × 2 series"),
    ] {
        says(&folder, &format!("validate cut.json --set {options}"), 2, &[reason]);
    }
}

#[test]
fn a_half_length_last_bucket_of_the_timeline_counts_half_the_bytes() {
    let folder = with("half-a-bucket.json");
    folder.ok("run half-a-bucket.json -o out");
    let bytes = numbers(&folder, "out/timeline.csv", &[], "bytes.foreground");
    assert!(bytes.len() == 6 && (bytes[5] / bytes[4] - 0.5).abs() < 0.01, "{bytes:?}");
}

#[test]
fn a_rate_leaves_out_the_time_after_the_load() {
    let fields = r#""settle": "4s", "series": ["get.rate", "get.throughput"], "measure": { "bucket": "5s" }"#;
    let folder = folder(&[("cut.json", &cut_with(fields))]);
    folder.ok("run cut.json --where r=1 --seed 1 -o out");
    let rates = numbers(&folder, "out/series.csv", &[], "value");
    assert!(rates.len() == 4 && rates.iter().all(|rate| (rate - 100.0).abs() < 1.0), "{rates:?}");
}

#[test]
fn a_gauge_is_drawn_at_the_end_of_its_bucket() {
    let folder = folder(&[("cut.json", &cut_with(r#""series": ["hints.pending"]"#))]);
    folder.ok("run cut.json --where r=1 --set cluster.replication.quorum=sloppy -o out");
    folder.ok("plot out --y hints.pending --x time -o hints.csv");
    assert_eq!(numbers(&folder, "hints.csv", &[], "x")[..2], [1.0, 2.0]);
}

/// Whether a read would have been fresh is known only when the slow replicas get the write, after its bucket has ended.
#[test]
fn a_bucket_counts_the_pairs_that_are_decided_after_it() {
    let file = r#"{ "version": 2, "duration": "3s", "settle": "9s",
      "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1, "quorum": "strict" }, "read_repair": "off", "hints": "off",
        "coordination": { "timeout": "never", "peer_timeout": "never" } },
      "network": { "client": "1ms", "within_region": "3s" }, "series": ["fresh_at(10ms)"],
      "clients": [{ "rate": "1000/s", "keys": "new", "mix": { "write_then_read": 1 } }] }"#;
    let folder = crate::common::folder(&[("s.json", file)]);
    folder.ok("run s.json -o out");
    folder.ok("plot out --y fresh_at(10ms) --x time -o f.csv");
    // One read in three goes to the node that has coordinated the write.
    let fresh = super::numbers(&folder, "f.csv", &[("x", "1.5")], "y")[0];
    assert!((fresh - 1.0 / 3.0).abs() < 0.05, "{fresh}");
}
