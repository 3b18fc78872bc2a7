//! Tests that the default output does not hide tail latency or saturation caused by a short fault.

use crate::common::{Invocation, folder, replace_result_file, text};

/// 1,800 gets, so each phase has fewer than the 1,000 that a P99 needs. With R=3 a get takes 2 ms, but 77 ms in the
/// middle third of the run.
const SLOW_THIRD: &str = r#"{ "version": 2, "duration": "9s", "network": { "within_region": "0ms" },
  "cluster": { "nodes": 3, "replication": { "r": 3 }, "storage": { "read": "2ms", "workers": "unlimited" } },
  "clients": [{ "rate": "200/s", "mix": { "get": 1 } }],
  "script": [{ "at": "3s", "for": "3s", "slow": { "nodes": "n1", "storage": 38.5 } }] }"#;

#[test]
fn whole_run_is_shown_if_phase_lacks_percentile() {
    let folder = folder(&[("x.json", SLOW_THIRD)]);
    let output = folder.run_ok("run x.json");
    let row = output.lines().find_map(|line| line.trim().strip_prefix("whole run")).expect(&output);
    assert_eq!(row.split_whitespace().collect::<Vec<_>>()[1..3], ["2", "77"], "{output}");

    let grid = "--axis r=1,2,3 --axis w=1,2,3 --set clients.0.mix.put=0.2";
    for axes in ["--axis r=2,3", grid] {
        folder.assert_exit(&format!("sweep x.json --force {axes}"), 0, &["whole run", "get P99"]);
    }
    assert!(!folder.run_ok("run x.json --set clients.0.rate=400/s").contains("whole run"));
}

/// Each disk is normally 10% busy. While it is slow, its load is twice its capacity.
const TWO_SLOW_DISKS: &str = r#"{ "version": 2, "duration": "12s",
  "cluster": { "nodes": 3, "replication": { "r": 3 }, "storage": { "read": "1ms", "workers": 1 } },
  "clients": [{ "rate": "100/s", "mix": { "get": 1 } }],
  "script": [{ "name": "backup", "at": "2s", "for": "2s", "slow": { "nodes": "n1", "storage": 20 } },
    { "name": "scrub", "at": "7s", "for": "2s", "slow": { "nodes": "n2", "storage": 20 } }] }"#;

#[test]
fn saturation_warning_names_every_saturated_window() {
    let nearly_saturated = ["cluster.storage.read=8ms", "script.0.slow.storage=2", "script.1.slow.storage=2"];
    for command in ["run x.json --out out", "sweep x.json --seeds 3 --out out"] {
        for set in [&[][..], &nearly_saturated, &["script.1.slow.storage=9"]] {
            let summary = Invocation::new(command, TWO_SLOW_DISKS, set).summary();
            let mut notices = summary["notices"].as_array().unwrap().iter().filter_map(|notice| notice.as_str());
            assert!(
                notices.any(|notice| notice.contains("backup") && notice.contains("scrub")),
                "{}",
                summary["notices"]
            );
        }
    }
}

#[test]
fn rewording_stored_messages_does_not_affect_other_output() {
    let set = ["script=[]", "duration=2s", "cluster.storage.read=11ms", r#"expect=["get.latency.p50 < 1ms"]"#];
    let folder = Invocation::new("run x.json --out out", TWO_SLOW_DISKS, &set).folder;
    let report = || text(&folder.run("report out --text").stdout);
    let reword = |text: &str| {
        text.replace("load alone", "load ALONE")
            .replace("is saturated", "is SATURATED")
            .replace("\"measured ", "\"MEASURED ")
    };

    let before = report();
    assert_ne!(reword(&before), before);
    replace_result_file(&folder.join("out"), "summary.json", &reword(&folder.read("out/summary.json")));
    assert_eq!(report(), reword(&before));
}
