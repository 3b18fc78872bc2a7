//! Tests queries of stored results by window, client group and region, which need no new run.

use super::{CUT, assert_output, csv_column, follow_advice, slices_fixture};
use crate::common::{copy, entries, folder};

#[test]
fn run_prints_separate_row_for_partitioned_region() {
    let screen = slices_fixture("geo.json").run_ok("run geo.json --where r=quorum --where w=quorum --seed 1");
    let failed = |region: &str| {
        let row = screen.lines().find(|line| line.contains(region)).unwrap_or_else(|| panic!("{screen}"));
        row.split_whitespace()
            .nth(2)
            .and_then(|share| share.trim_end_matches('%').parse::<f64>().ok())
            .expect("a share")
    };
    // A quorum is five of nine replicas, and `ap` has three.
    assert!(failed("region:ap") > 99.0 && failed("region:us") < 1.0, "{screen}");
}

#[test]
#[ignore = "slow"]
fn window_option_applies_to_both_axes_and_labels() {
    let folder = slices_fixture("geo.json");
    folder.run_ok("sweep geo.json --seeds 2 --where w=local_one -o out");
    folder.run_ok("plot out --all --format csv");
    let first = &folder.table("figures/trade-off.csv")[0];
    assert!(first["x_label"].ends_with("before any fault") && first["y_label"].contains("whole run"), "{first:?}");
    assert!(folder.table("figures/visibility.csv")[0]["y_label"].contains("with \"cut\""));
    assert!(csv_column(&folder, "figures/visibility.csv", &[], "y_high").iter().all(|share| *share <= 1.0));
    assert_output(&folder, "plot out --all --format csv --window cut", 0, &["cannot be restricted", "visibility"]);
    let first = &folder.table("figures/trade-off-in-cut.csv")[0];
    assert!(first["x_label"].contains("during \"cut\"") && first["y_label"].ends_with("during \"cut\""), "{first:?}");
    // With two seeds, the interval of the median contains both values.
    let cells = [("window", "cut"), ("setting", &first["setting"])];
    let [low, high] =
        ["low", "high"].map(|end| csv_column(&folder, "out/windows.csv", &cells, &format!("stale.fraction.{end}"))[0]);
    assert!((low..=high).contains(&first["y"].parse().expect("a share")));
    assert_output(&folder, "plot out --window cut --figure visibility", 2, &["`visibility` cannot be restricted"]);
    assert_output(&folder, "plot out --window cat", 2, &["did you mean `cut`?"]);
    folder.run_ok("plot out --y get.latency.p50 --x r --by region --window before -o regions.csv");
    // A quorum is five of nine replicas, and each region has three. So a get waits for one round trip to the nearest
    // other region.
    for (region, round_trip) in [("us", 80.0), ("eu", 80.0), ("ap", 160.0)] {
        let median = csv_column(&folder, "regions.csv", &[("series", region), ("r", "quorum")], "y")[0];
        assert!((round_trip..round_trip + 10.0).contains(&median), "{region}: {median}");
    }
}

#[test]
fn shown_count_reports_part_accrued_during_settle() {
    let folder = slices_fixture("merkle.json");
    let command = "sweep merkle.json --where depth=4 --show anti_entropy.bytes --show anti_entropy.keys --long -o out";
    assert_output(&folder, command, 0, &["`anti_entropy.bytes in settle` counts"]);
    let summary = folder.json("out/summary.json");
    let requested = summary["columns"].as_array().expect("a list").iter().filter(|column| column["asked"] == true);
    assert_eq!(requested.map(|column| &column["average"]).collect::<Vec<_>>(), ["mean", "mean"]);
    // The crashed node missed three fifths of 700 updates of 1 kB each, so about 420 kB must be repaired.
    let bytes =
        csv_column(&folder, "out/slices.csv", &[("window", "settle"), ("metric", "anti_entropy.bytes")], "value");
    assert!(bytes.len() == 3 && bytes.iter().all(|bytes| *bytes > 300e3), "{bytes:?}");
    assert_output(&folder, "report out --text --show 'anti_entropy.bytes in settle'", 0, &["in settle"]);
}

#[test]
fn run_and_report_show_the_same_numbers() {
    const SHOW: &str = "--show 'get.count in cut of region:ap' --show 'get.latency.p50 in cut' --show get.latency.mean";
    for options in ["", "--where r=2 --seed 1"] {
        let [with_show, later] = [0, 1].map(|_| folder(&[("cut.json", CUT)]));
        let screen = assert_output(&with_show, &format!("run cut.json {options} {SHOW} -o out"), 0, &["ap ", " 100 "]);
        later.run_ok(&format!("run cut.json {options} -o out"));
        assert_eq!(assert_output(&later, &format!("report out --text {SHOW}"), 0, &[]), screen);
    }
}

#[test]
#[ignore = "slow"]
fn unrecorded_metric_error_suggests_command_to_record_it() {
    let folder = folder(&[("cut.json", CUT)]);
    folder.run_ok("sweep cut.json -o out");
    follow_advice(&folder, "report out --text --show 'get.rate in cut of east'");
    assert_output(&folder, "plot out-more --y 'get.rate in cut of east' -o rate.csv", 0, &[]);
    assert_eq!(csv_column(&folder, "rate.csv", &[], "y"), [50.0, 50.0]);
    follow_advice(&folder, "plot out --y get.rate --x time");
    assert_output(&folder, "plot out --y 'ops.success in cat'", 2, &["did you mean `cut`?"]);
    assert_output(&folder, "report out --text --show 'get.count of ap'", 2, &["of region:ap"]);
    assert_output(&folder, "report out --text --show 'lost.writes in cut'", 2, &["not measured per window"]);
}

#[test]
fn settings_can_be_ranked_by_regional_metric() {
    let folder = folder(&[("cut.json", &CUT.replace("[1, 2]", "[2, 1]"))]);
    let command =
        "sweep cut.json --seeds 5 --require 'get.count of west>0' --by 'ops.success in cut of region:ap' -o out";
    assert_output(&folder, command, 0, &[]);
    let answer = &folder.json("out/summary.json")["answer"];
    assert!(
        answer["order"] == "highest ops.success in cut of region:ap" && answer["settings"][0]["setting"] == 1,
        "{answer}"
    );
}

#[test]
#[ignore = "slow"]
fn released_results_return_stored_metrics_and_name_missing_ones() {
    let releases: Vec<_> =
        entries(crate::common::released_path("")).into_iter().filter(|entry| entry.join("sweep").exists()).collect();
    assert!(releases.len() >= 14);
    for release in releases {
        let folder = folder(&[]);
        copy(&release, folder.path());
        let [run, sweep] = ["run", "sweep"].map(|name| dynamo_sim::Results::open(folder.join(name)).expect("it opens"));
        let counts = sweep.values("get.count").expect("it is stored").into_iter().filter_map(|entry| entry.value);
        assert_eq!(Vec::from_iter(counts), csv_column(&folder, "sweep/runs.csv", &[], "get.count"));
        let stored = folder.json("run/summary.json")["windows"]["during"]["get.count"].as_f64();
        assert_eq!(run.values("get.count in during").expect("it is stored")[0].value, stored);
        assert_output(&folder, "report sweep --text --show 'get.success in during'", 0, &["during faults"]);
        assert_output(
            &folder,
            "report sweep --text --show 'get.rate in during'",
            2,
            &["do not include `get.rate in during`", "--show"],
        );
        assert!(
            run.series("get.rate")
                .is_err_and(|error| error.to_string().contains("not include a time series of `get.rate`"))
        );
    }
}

#[test]
fn repeated_fault_window_covers_each_repetition() {
    // Puts need all three nodes. They begin at 2.5 s, so only the second crash affects them.
    let scenario = r#"{ "version": 2, "duration": "6s", "cluster": { "nodes": 3, "replication": { "w": 3, "quorum": "strict" } },
      "clients": [ { "name": "w", "start": "2500ms", "arrival": { "open": { "rate": "100/s", "spacing": "even" } }, "mix": { "put": 1 } } ],
      "script": [ { "name": "flap", "at": "1s", "for": "1s", "repeat": { "every": "2s", "times": 2 }, "crash": { "nodes": "n2" } } ] }"#;
    let folder = folder(&[("flap.json", scenario)]);
    // With a period of one second, the crashes run back to back from 1 s to 5 s.
    for (set, puts) in [("", 100.0), ("--set script.flap.repeat.every=1s --set script.flap.repeat.times=4", 250.0)] {
        assert_output(&folder, &format!("sweep flap.json {set} --seeds 1 --long -o {puts}"), 0, &[]);
        let cells = [("window", "flap"), ("metric", "put.count")];
        let counted = csv_column(&folder, &format!("{puts}/slices.csv"), &cells, "value");
        assert!((counted[0] - puts).abs() <= 1.0, "{set}: {counted:?}");
    }
}

#[test]
fn crashed_node_has_zero_utilization() {
    let scenario = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3, "storage": { "read": "1ms", "workers": 1 } },
      "clients": [ { "name": "app", "mix": { "get": 1 }, "arrival": { "open": { "rate": "100/s" } } } ],
      "script": [ { "name": "down", "at": "1s", "for": "1s", "crash": { "nodes": "n2" } } ],
      "expect": [ { "metric": "storage.utilization", "window": "down", "node": "n2", "equals": 0 } ] }"#;
    assert_output(&folder(&[("down.json", scenario)]), "run down.json", 0, &["1 of 1 expectation passed"]);
}

#[test]
fn ranking_by_unknown_window_is_an_error() {
    let command = "sweep cut.json --require 'ops.success>=0.5' --by 'get.latency.p50 in cutt' -o out";
    assert_output(&folder(&[("cut.json", CUT)]), command, 2, &["cutt", "did you mean"]);
}

#[test]
fn expected_count_reports_part_accrued_during_settle() {
    let scenario = r#"{ "version": 2, "duration": "3s", "settle": "15s", "cluster": { "nodes": 5 },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "50/s" } }, "keys": "new", "mix": { "put": 1 } } ],
      "script": [ { "at": "1s", "for": "2s", "crash": { "nodes": "n2" } } ],
      "sweep": { "seeds": 2, "axes": [ { "name": "w", "path": "cluster.replication.w", "values": [1, 2] } ] },
      "expect": [ { "metric": "hints.delivered", "equals": 0 } ] }"#;
    assert_output(
        &folder(&[("late.json", scenario)]),
        "sweep late.json -o out",
        0,
        &["`hints.delivered in settle` counts up to"],
    );
}
