//! Tests the `show` section, in which a scenario selects its table columns and figures.

use super::{CUT, assert_output, cut_with};
use crate::common::folder;

const SHOW: &str = r#""show": { "metrics": ["get.count in cut of east"], "figures": [
    { "name": "outage", "x": "time", "y": "ops.success", "by": "client" },
    { "name": "speed", "y": ["get.latency.mean", "get.latency.p50", "get.count"] },
    { "figure": "scorecard", "window": "before" } ] }"#;

#[test]
#[ignore = "slow"]
fn show_figures_come_first_and_show_hides_no_outcome_or_file() {
    let [plain, shown] = [CUT.into(), cut_with(SHOW)].map(|text| folder(&[("cut.json", &text)]));
    assert!(plain.run_ok("sweep cut.json -o out").contains("get P"));
    let screen = assert_output(
        &shown,
        "sweep cut.json -o out",
        0,
        &["for east", "`east`, with N=3 R=2 W=2: 100%", "--figure outage,speed,scorecard-in-before"],
    );
    assert!(screen.contains("get P") && screen.contains("failed"), "{screen}");
    assert_eq!(plain.json("out/manifest.json")["digests"], shown.json("out/manifest.json")["digests"]);
    let commands = screen.split(" Tail: ").next().expect("there is output");
    let plot_output = assert_output(&shown, commands.rsplit("dynamo-sim ").next().expect("there is a command"), 0, &[]);
    assert_eq!(plot_output.matches(".svg").count(), 3);
    let [before, after] = [&plain, &shown].map(|folder| folder.run_ok("plot out --all --format csv"));
    assert!(before.lines().filter(|line| line.ends_with(".csv")).all(|file| after.contains(file)), "{after}");
    let mut axes: Vec<_> = shown.table("figures/speed.csv").into_iter().map(|row| row["y_label"].clone()).collect();
    axes.dedup();
    assert!(axes.len() == 2 && axes[0] == "Latency (ms)", "{axes:?}");
    shown.run_ok("report out");
    let positions = ["\"figure-outage\"", "<details id=\"more-figures\"", "\"figure-scorecard\""]
        .map(|part| shown.read("out.html").find(part));
    assert!(positions[0].is_some() && positions.is_sorted(), "{positions:?}");
}

#[test]
#[ignore = "slow"]
fn editing_show_reruns_sweep_only_if_more_data_is_needed() {
    let folder = folder(&[("cut.json", CUT)]);
    folder.run_ok("sweep cut.json -o out");
    let columns = r#""show": { "metrics": ["get.count of west"] }"#;
    for (show, is_reused) in [(columns, true), (SHOW, false), (&SHOW.replace("speed", "pace"), true), (columns, true)] {
        folder.write("cut.json", cut_with(show));
        assert_eq!(
            assert_output(&folder, "sweep cut.json -o out", 0, &[]).contains("reused 4 runs"),
            is_reused,
            "{show}"
        );
    }
}

#[test]
fn invalid_show_is_rejected_with_line_before_running() {
    for (show, reason) in [
        (r#""metrics": ["get.cuont"]"#, "did you mean `get.count`?"),
        (r#""metrics": ["get.count of region:mars"]"#, "region"),
        (r#""figures": [{ "figure": "tradeoff" }]"#, "did you mean `trade-off`?"),
        (r#""figures": [{ "figure": "visibility", "window": "cut" }]"#, "cannot be restricted"),
        (r#""figures": [{ "x": "time" }]"#, "requires either `y`"),
        (r#""figures": [{ "y": "lost.writes", "x": "time" }]"#, "has no time series"),
        (r#""figures": [{ "y": "get.count", "x": "tiem" }]"#, "did you mean `time`?"),
        (r#""figures": [{ "y": "hints.created", "by": "region" }]"#, "not measured per region"),
        (r#""figures": [{ "y": "get.count", "where": { "r": 3 } }]"#, "where"),
        (r#""figures": [{ "y": "get.count", "y_axis": "cubic" }]"#, "y_axis"),
        (r#""figures": [{ "y": "get.count", "name": "scorecard" }]"#, "built-in"),
    ] {
        let folder = folder(&[("cut.json", &cut_with(&format!("\"show\": {{ {show} }}")))]);
        assert_output(&folder, "run cut.json --set seed=2", 2, &["cut.json:2:", reason]);
        assert!(!folder.join("results").exists());
    }
}

#[test]
fn show_accepts_every_built_in_figure() {
    let figures: Vec<_> = dynamo_sim::figure_names().map(|name| format!("{{ \"figure\": \"{name}\" }}")).collect();
    let text = cut_with(&format!("\"show\": {{ \"figures\": [{}] }}", figures.join(",")));
    assert_output(&folder(&[("cut.json", &text)]), "validate cut.json", 0, &["valid"]);
}

#[test]
fn show_entries_invalidated_by_override_are_omitted() {
    let folder = folder(&[("cut.json", &cut_with(SHOW))]);
    assert_output(
        &folder,
        "run cut.json --set sweep=null --set script=[] --details",
        0,
        &["show.metrics.0 is ignored", "--figure outage"],
    );
}
