//! Tests time series of metrics in runs and sweeps.

use super::{CUT, assert_output, csv_column, cut_with, follow_advice, slices_fixture};
use crate::common::{assert_same_files, folder};

const SERIES: &str = r#""series": ["get.count of west", "ops.success of east", "get.latency.p90"]"#;

#[test]
fn series_is_bucketed_by_arrival_time_and_its_figure_marks_the_fault() {
    let folder = folder(&[("cut.json", &cut_with(SERIES))]);
    folder.run_ok("run cut.json --where r=2 --seed 1 -o run");
    assert_eq!(csv_column(&folder, "run/series.csv", &[("client", "west")], "value")[1..], [50.0; 5]);
    assert_eq!(csv_column(&folder, "run/series.csv", &[("client", "east")], "value")[..4], [1.0, 1.0, 0.0, 0.0]);
    folder.run_ok("sweep cut.json -o sweep");
    for results in ["run", "sweep"] {
        assert_output(
            &folder,
            &format!("plot {results} --y 'ops.success of east' --x time --text -o figure.svg"),
            0,
            &[],
        );
        assert!(folder.read("figure.svg").contains(">cut<"), "{results}");
    }
}

#[test]
fn suggested_command_records_missing_series() {
    let folder = slices_fixture("vc.json");
    folder.run_ok("sweep vc.json --seeds 2 --where limit=2 --where limit=20 --set measure.bucket=2s -o out");
    follow_advice(&folder, "plot out --y clock.entries.mean --x time");
    folder.run_ok("plot out-more --y clock.entries.mean --x time -o clocks.csv");
    let [truncated, growing] = ["2", "20"].map(|limit| csv_column(&folder, "clocks.csv", &[("limit", limit)], "y"));
    assert!(truncated.len() == 10 && truncated.iter().all(|entries| *entries <= 2.0), "{truncated:?}");
    assert!(growing[9] > 2.0 && growing[9] > growing[0], "{growing:?}");
}

#[test]
#[ignore = "slow"]
fn undersampled_buckets_are_gaps_with_suggested_length() {
    let folder =
        folder(&[("cut.json", &cut_with(r#""series": ["get.latency.p90"], "measure": { "bucket": "400ms" }"#))]);
    folder.run_ok("sweep cut.json -o out");
    // P90 needs 100 samples, and a bucket has 40.
    assert_output(
        &folder,
        "plot out --y get.latency.p90 --x time --where r=1",
        2,
        &["100 samples", "measure.bucket=1.2s for longer buckets"],
    );
    folder.run_ok("sweep cut.json --set measure.bucket=1200ms -o longer");
    assert!(!assert_output(&folder, "plot longer --y get.latency.p90 --x time", 0, &[]).contains("points are missing"));
}

#[test]
#[ignore = "slow"]
fn series_are_identical_across_shards_and_resume() {
    let folder = folder(&[("cut.json", &cut_with(SERIES))]);
    folder.run_ok("sweep cut.json -o whole");
    assert_eq!(folder.table("whole/series.csv").len(), 4 * 3 * 6);
    folder.run_ok("sweep cut.json --shard 1/2 -o one");
    folder.run_ok("sweep cut.json --shard 2/2 -o two");
    folder.run_ok("merge cut.json two one -o merged");
    folder.write(
        "resumed/journal.partial",
        folder.read("whole/journal.jsonl").split_inclusive('\n').take(3).collect::<String>(),
    );
    assert_output(
        &folder,
        "sweep cut.json --resume --show 'get.rate in cut' -o resumed",
        2,
        &["did not record get.rate in cut"],
    );
    folder.run_ok("sweep cut.json --resume -o resumed");
    for other in ["merged", "resumed"] {
        assert_same_files(&folder.files("whole"), &folder.files(other));
    }
    folder.run_ok("merge cut.json one --partial -o some");
    assert_output(&folder, "report some --text --show 'get.count in cut of east'", 0, &[" 100 "]);
}

#[test]
fn invalid_or_oversized_series_is_rejected() {
    let folder = folder(&[("cut.json", CUT)]);
    for (options, reason) in [
        (r#"series=["lost.writes"]"#, "has no time series"),
        (r#"'series=["get.count in cut"]'"#, "covers the whole run"),
        (r#"series=["get.count","put.count"] --set measure.bucket=100us"#, "60,000 buckets × 2 series"),
    ] {
        assert_output(&folder, &format!("validate cut.json --set {options}"), 2, &[reason]);
    }
}

#[test]
fn half_length_last_bucket_counts_half_the_bytes() {
    let folder = slices_fixture("half-a-bucket.json");
    folder.run_ok("run half-a-bucket.json -o out");
    let bytes = csv_column(&folder, "out/timeline.csv", &[], "bytes.foreground");
    assert!(bytes.len() == 6 && (bytes[5] / bytes[4] - 0.5).abs() < 0.01, "{bytes:?}");
}

#[test]
fn rate_excludes_time_after_load() {
    let fields = r#""settle": "4s", "series": ["get.rate", "get.throughput"], "measure": { "bucket": "5s" }"#;
    let folder = folder(&[("cut.json", &cut_with(fields))]);
    folder.run_ok("run cut.json --where r=1 --seed 1 -o out");
    let rates = csv_column(&folder, "out/series.csv", &[], "value");
    assert!(rates.len() == 4 && rates.iter().all(|rate| (rate - 100.0).abs() < 1.0), "{rates:?}");
}

#[test]
fn gauge_is_plotted_at_end_of_bucket() {
    let folder = folder(&[("cut.json", &cut_with(r#""series": ["hints.pending"]"#))]);
    folder.run_ok("run cut.json --where r=1 --set cluster.replication.quorum=sloppy -o out");
    folder.run_ok("plot out --y hints.pending --x time -o hints.csv");
    assert_eq!(csv_column(&folder, "hints.csv", &[], "x")[..2], [1.0, 2.0]);
}

/// Whether a read would have been fresh is known only when the slow replicas get the write, after its bucket has ended.
#[test]
fn bucket_counts_read_write_pairs_resolved_after_it_ends() {
    let file = r#"{ "version": 2, "duration": "3s", "settle": "9s",
      "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1, "quorum": "strict" }, "read_repair": "off", "hints": "off",
        "coordination": { "timeout": "never", "peer_timeout": "never" } },
      "network": { "client": "1ms", "within_region": "3s" }, "series": ["fresh_at(10ms)"],
      "clients": [{ "rate": "1000/s", "keys": "new", "mix": { "write_then_read": 1 } }] }"#;
    let folder = crate::common::folder(&[("s.json", file)]);
    folder.run_ok("run s.json -o out");
    folder.run_ok("plot out --y fresh_at(10ms) --x time -o f.csv");
    // One read in three goes to the node that has coordinated the write.
    let fresh = super::csv_column(&folder, "f.csv", &[("x", "1.5")], "y")[0];
    assert!((fresh - 1.0 / 3.0).abs() < 0.05, "{fresh}");
}
