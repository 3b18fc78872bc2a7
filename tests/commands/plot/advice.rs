//! Tests the notes and hints that `plot` prints, and that following them works.

use crate::common::advice::project;

const SWEEP: &str = "sweep x.json --force -o out --seeds 3 --axis r=1,2 --set duration=500ms";
const PLOT: &str = "plot out --no-title -o f.svg";

#[test]
fn following_error_hint_makes_plot_succeed() {
    let folder = project();
    folder.run_ok("run x.json -o out");
    for (wrong, hint, right) in [
        ("--y get.latency --x client", &["`by`"][..], "--y get.latency --by client"),
        ("--y get.latency.p50 --x r", &["--x", "time", "region", "client"], "--y get.latency.p50 --x client"),
        ("", &["--figure"], "--figure latency"),
        ("--figure latency --format png", &["--format", "omit"], "--figure latency"),
    ] {
        folder.assert_exit(&format!("{PLOT} {wrong}"), 2, hint);
        folder.run_ok(&format!("{PLOT} {right}"));
    }
}

#[test]
fn missing_data_hint_names_sweep_options_that_record_it() {
    let read_back = r#"--set w=1 --set duration=3s --set clients.app.mix={"write_then_read":1} --set clients.app.keys=new
        --set cluster.hints=off --set cluster.read_repair=off"#;
    for (figure, status, advice, remedy) in [
        ("--y siblings.p90", 0, "`--show`", "--show siblings.p90"),
        ("--figure visibility", 2, "`write_then_read`", read_back),
    ] {
        let folder = project();
        let plot = format!("{PLOT} {figure}");
        folder.run_ok(SWEEP);
        folder.assert_exit(&plot, status, &[advice]);
        folder.run_ok(&format!("{SWEEP} {remedy}"));
        assert!(!folder.assert_exit(&plot, 0, &[]).contains(advice));
    }
}

#[test]
#[ignore = "slow"]
fn where_option_selects_omitted_panel() {
    let folder = project();
    let keys: Vec<String> = (1..=37).map(|count| count.to_string()).collect();
    let axes = format!("--axis clients.app.keys={} --axis r=1,2", keys.join(","));
    folder.run_ok(&format!("sweep x.json -o out --seeds 1 --set duration=20ms --set settle=0s {axes}"));
    let plot = format!("{PLOT} --y ops.count --x r --by client --kind heatmap");
    folder.assert_exit(&plot, 0, &["Not drawn: keys=37. Use --where"]);
    assert!(!folder.assert_exit(&format!("{plot} --where keys=37"), 0, &[]).contains("Not drawn"));
}

#[test]
fn text_svg_keeps_characters_missing_from_font() {
    let folder = project();
    folder.run_ok(SWEEP);
    folder.assert_exit(
        &format!("{PLOT} --y get.latency.p50 --rename r=読 --text"),
        0,
        &["font", "読", "SVG", "--text"],
    );
    assert!(folder.read("f.svg").contains('読'));
}
