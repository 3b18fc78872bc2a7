//! Tests that a sweep's output has what was varied, and leaves redundant information to `--details`.

use super::rows;
use crate::common::{Folder, folder};

/// Every operation takes two client hops and two hops between nodes: 4 ms.
const CONSTANT: &str = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
    "network": { "client": "1ms", "within_region": "1ms" }, "clients": [{ "rate": "100/s", "mix": { "get": 1 } }] }"#;

const CRASH: &str = r#"{ "version": 2, "duration": "12s", "settle": "12s",
    "cluster": { "nodes": 4, "detector": { "phi": { "threshold": 1 } } },
    "clients": [{ "rate": "40/s", "mix": { "get": 1, "put": 1 } }],
    "script": [{ "at": "3s", "for": "6s", "crash": "n2" }] }"#;

fn inputs() -> Folder {
    folder(&[("constant.json", CONSTANT), ("crash.json", CRASH)])
}

#[test]
fn varied_mechanism_is_the_first_column_of_the_second_table() {
    let output = inputs().run_ok("sweep crash.json --axis cluster.detector.phi.threshold=1,2");
    // Phi reaches a threshold after threshold × ln 10 heartbeat intervals of about a second.
    for threshold in [1.0, 2.0] {
        let first_cell = rows(&output, &threshold.to_string()).pop().unwrap()[0];
        let seconds: f64 = first_cell.strip_suffix(" s").expect(&output).parse().unwrap();
        assert!((seconds - threshold * std::f64::consts::LN_10).abs() < 1.5, "{output}");
    }
}

#[test]
fn named_metrics_come_first_whether_or_not_they_differ() {
    let folder = inputs();
    let output = folder.run_ok("sweep constant.json --axis network.client=1ms,2ms --show get.success");
    assert_eq!(rows(&output, "2ms"), [["100%"], ["6"]], "{output}");

    let output = folder.run_ok("sweep constant.json --axis duration=1s,2s --show get.count");
    let [metrics, outcomes] = ["number of gets", "all 2 settings: get P50 4"].map(|text| output.find(text));
    assert!(metrics.is_some() && metrics < outcomes, "{output}");
}

#[test]
fn settings_within_five_percent_collapse_into_a_range() {
    let folder = inputs();
    let close = folder.run_ok("sweep constant.json --axis network.client=1ms,1.05ms,1.09ms -o close");
    assert!(close.contains("all 3 settings: get P50 4–4.18\n"), "{close}");
    assert_eq!(rows(&folder.run_ok("report close --text --details"), "1  1.05ms")[0], ["4.1"]);

    let apart = folder.run_ok("sweep constant.json --axis network.client=1ms,1.05ms,1.11ms");
    assert_eq!(rows(&apart, "1.11ms"), [["4.22"]], "{apart}");
}

/// P99 needs 1,000 gets, which take 10 s.
#[test]
fn missing_value_is_not_collapsed_with_number() {
    let output = inputs().run_ok("sweep constant.json --axis duration=3s,12s");
    assert_eq!([&rows(&output, "3s")[0], &rows(&output, "12s")[0]], [&["–"], &["4"]], "{output}");
}

#[test]
fn topic_report_has_only_topic_and_violations() {
    let folder = inputs();
    let expect = r#"--set expect=["get.count<1","put.count>1"]"#;
    for (verb, axis) in [("run", ""), ("sweep", "--axis r=1,2")] {
        folder.assert_exit(&format!("{verb} crash.json {axis} {expect} -o {verb}"), 1, &[]);
        let output = folder.run_ok(&format!("report {verb} --text --show hints"));
        assert!(output.contains("delivered") && output.contains("get.count"), "{output}");
        let details = folder.run_ok(&format!("report {verb} --text --show hints --details"));
        for other in ["P50", "put.count", "expired"] {
            assert!(!output.contains(other) && details.contains(other), "{other}: {output}");
        }
    }
}

#[test]
fn run_suggests_working_report_command() {
    let folder = inputs();
    let output = folder.run_ok("run constant.json -o out");
    let (_, arguments) = output.lines().find_map(|line| line.split_once("dynamo-sim report ")).expect(&output);
    folder.run_ok(&format!("report {arguments}"));
    assert!(folder.path().join("out.html").exists());
}

#[test]
fn per_run_verdicts_move_to_details_if_table_has_them() {
    let folder = inputs();
    folder.run("sweep constant.json --seeds 5 --axis network.client=1ms,2ms --require get.latency.p50<5ms -o out");
    let output = folder.run_ok("report out --text");
    assert_eq!([&rows(&output, "✓  1ms")[0], &rows(&output, "✗  2ms")[0]], [&["4"], &["6"]], "{output}");
    assert!(!output.contains("per-run verdicts"), "{output}");
    assert!(folder.run_ok("report out --text --details").contains("per-run verdicts"));
}

#[test]
fn sync_time_moves_to_details_if_fault_outlasts_load() {
    let folder = inputs();
    let sweep = "sweep crash.json --set clients.0.keys=20 --axis cluster.detector.phi.threshold=1,2";
    assert!(folder.run_ok(&format!("{sweep} --axis script.0.for=1s,6s")).contains("time to sync"));
    assert!(!folder.run_ok(&format!("{sweep} --axis script.0.for=9s,12s -o out")).contains("time to sync"));
    assert!(folder.run_ok("report out --text --details").contains("time to sync"));
}

/// P99.9 needs 10,000 gets. The whole run has 12,000, but each phase has only 4,000 and so would need three seeds.
#[test]
fn p999_advice_moves_to_details_once_p999_is_shown() {
    let folder = inputs();
    let fault = r#"--set script=[{"at":"1s","for":"1s","crash":"n1"}] --set clients.0.rate=4000/s"#;
    let output = folder.run_ok(&format!("sweep constant.json {fault} -o out"));
    assert!(output.contains("P99.9") && !output.contains("--seeds"), "{output}");
    assert!(folder.run_ok("report out --text --details").contains("--seeds 3"));
}

/// At 100 gets a second, about five begin during an outage of 50 ms.
#[test]
fn phase_with_few_operations_shows_their_number() {
    let fault = r#"--set script=[{"at":"1s","for":"50ms","crash":"n1"}] --set quorum=strict"#;
    let output = inputs().run_ok(&format!("sweep constant.json {fault} --axis r=1,3"));
    let operations = super::table_parser::cell(&output, "3", "n1 down", "ops").number().unwrap();
    assert!((1.0..15.0).contains(&operations), "{output}");
}

#[test]
fn merkle_depth_sweep_includes_traffic() {
    let folder = inputs();
    let repair = "--set hints=off --set anti_entropy.every=2s --set clients.0.keys=200";
    folder.run_ok(&format!("sweep crash.json {repair} --seeds 3 --axis anti_entropy.depth=1,3 -o out"));
    let summary = folder.json("out/summary.json");
    assert!(summary["mechanisms"].as_array().unwrap().iter().any(|column| column["of"] == "anti_entropy.total.bytes"));
}
