//! Tests that the grids and curves of a sweep separate the time before, during and after a fault.

use serde_json::Value as Json;

use super::{inputs, rows};
use crate::common::{Files, Folder, assert_line};

/// Returns a folder with the results of `cut-region.json` in `out`, and the output of that sweep.
#[expect(clippy::disallowed_types, reason = "several tests read the same sweep")]
fn cut_region_sweep() -> (Folder, String) {
    static CACHED_SWEEP: std::sync::LazyLock<(Files, String)> = std::sync::LazyLock::new(|| {
        let place = inputs();
        let screen = place.run_ok("sweep cut-region.json --where n=3 --seeds 5 -o out");
        (place.files("out"), screen)
    });
    let place = inputs();
    CACHED_SWEEP.0.iter().for_each(|(name, bytes)| place.write(&format!("out/{name}"), bytes));
    (place, CACHED_SWEEP.1.clone())
}

fn milliseconds(cell: &str) -> f64 {
    cell.trim_end_matches(" ms").rsplit('–').next().unwrap().parse().expect(cell)
}

fn phase<'a>(summary: &'a Json, setting: u64, kind: &str) -> &'a Json {
    summary["phases"]
        .as_array()
        .unwrap()
        .iter()
        .find(|entry| entry["setting"] == setting && entry["kind"] == kind)
        .expect(kind)
}

fn svg(place: &Folder, figure: &str) -> String {
    place.run_ok(&format!("plot out --figure {figure} -o figure.svg"));
    place.read("figure.svg")
}

/// A third of the clients are partitioned for a while. R=3 then fails for all clients, and R=2 for that third.
#[test]
#[ignore = "slow"]
fn partition_leaves_earlier_latency_intact_and_shows_failure_rate() {
    let (place, screen) = cut_region_sweep();
    let healthy = place.run_ok("sweep cut-region.json --where n=3 --seeds 5 --set script=[] -o healthy");
    let [before, without] = [&screen, &healthy].map(|screen| rows(screen, "put P99").remove(0));
    for (before, without) in before.into_iter().zip(without).map(|(a, b)| (milliseconds(a), milliseconds(b))) {
        assert!((before / without - 1.0).abs() < 0.1, "{screen}\n{healthy}");
    }
    let failed = |row: &str| {
        rows(&screen, row)[1]
            .iter()
            .find(|cell| cell.contains("fail"))
            .unwrap()
            .split(['–', '%'])
            .next()
            .unwrap()
            .parse::<f64>()
            .unwrap()
    };
    assert!((failed("R=2") - 100.0 / 3.0).abs() < 3.0 && failed("R=3") > 97.0, "{screen}");
    assert!(screen.lines().count() <= 36, "{screen}");

    assert!(place.run_ok("plot out --format svg").starts_with("./figures/out-fault-trade-off.svg"));
    let figure = svg(&place, "fault-trade-off");
    for words in ["Before the fault", "During the fault", "After the fault", "or failure rate"] {
        assert!(figure.contains(words), "{words}");
    }
    assert!(svg(&place, "fault-quorums").contains("% fail"));
}

#[test]
#[ignore = "slow"]
fn phases_cover_all_operations_except_those_between_them() {
    let (place, _) = cut_region_sweep();
    let summary = place.json("out/summary.json");
    let harms = summary["harms"].as_array().unwrap().iter().filter(|harm| harm["kind"] != "lost_writes");
    assert_eq!(harms.clone().count(), 18);
    for (whole, field) in harms.flat_map(|whole| ["total", "operations"].map(|field| (whole, field))) {
        let part = |kind| {
            let phase_harms = phase(&summary, whole["setting"].as_u64().unwrap(), kind)["harms"].as_array().unwrap();
            phase_harms.iter().find(|harm| harm["kind"] == whole["kind"]).unwrap()[field].as_u64().unwrap()
        };
        // `before` ends early enough to exclude operations in flight when the fault begins, so a few belong to neither
        // phase. No successful operation takes 0.6 s, so the gap is under 5% of the 12 s run.
        let (both, total) = (part("before") + part("from_fault"), whole[field].as_u64().unwrap());
        assert!(both <= total && both as f64 >= 0.95 * total as f64, "{both}: {whole}");
    }
}

#[test]
#[ignore = "slow"]
fn fault_axis_gives_one_figure_with_row_per_value() {
    let place = inputs();
    let screen = place.run_ok("sweep cut-as-axis.json --seeds 3 -o out");
    assert!(screen.contains("fault=healthy: stale reads") && screen.contains("fault=ap cut, during"), "{screen}");
    assert!(!screen.contains("healthy, before"), "{screen}");
    let figure = svg(&place, "fault-trade-off");
    assert!(figure.contains("Healthy") && figure.contains("Ap cut, during the fault"));
    assert!(!svg(&place, "trade-off-fault-healthy").contains("cut&quot;"));
    assert!(svg(&place, "trade-off-fault-ap-cut --percentile 99").contains("or failure rate"));
}

/// The quorum is sloppy, so reads can be stale even if R + W > N.
#[test]
#[ignore = "slow"]
fn stale_reads_despite_quorum_overlap_are_explained() {
    let slow = r#"--set script=[{"at":"3s","for":"5s","slow":{"nodes":"n2","network":50}}] --set duration=20s --set expect=[]"#;
    let screen = inputs().run_ok(&format!("sweep crash.json --axis r=1,2 --axis w=1,3 --seeds 1 {slow}"));
    assert_line(&screen, &["R+W>N", "does not guarantee", "sloppy"]);
}

#[test]
fn table_shows_tail_latency_raised_by_fault() {
    let slow =
        r#"--set script=[{"at":"3s","for":"3s","slow":{"nodes":"all","network":4}}] --set duration=7s --set expect=[]"#;
    let sweep = format!("sweep crash.json --set sweep.axes={{}} --axis clients.0.keys=10,20 --seeds 1 {slow}");
    let screen = inputs().run_ok(&sweep);
    let entries = super::table_parser::parse_entries(&screen);
    let median =
        |phase: &str| entries.iter().find(|entry| entry.phase == phase && entry.heading == "get P50")?.number();
    assert!(median("during").unwrap() > 1.5 * median("before").unwrap(), "{screen}");
}

#[test]
fn grids_show_failures_when_there_are_no_reads() {
    let writers = r#"--set clients.0={"rate":"200/s","mix":{"put":1}} --set duration=16s --set expect=[]"#;
    let screen = inputs().run_ok(&format!("sweep crash.json --axis r=1,2,3 --axis w=1,2,3 --seeds 1 {writers}"));
    assert!(screen.contains("failed: W=1") && !screen.contains("stale: "), "{screen}");
    assert!(!rows(&screen, "put P99").is_empty(), "{screen}");
}
