//! Tests the notes and hints that `plot` prints, and that following them works.

use crate::common::advice::project;

const SWEEP: &str = "sweep x.json --force -o out --seeds 3 --axis r=1,2 --set duration=500ms";
const PLOT: &str = "plot out --no-title -o f.svg";

#[test]
fn a_refused_figure_is_drawn_as_its_hint_says() {
    let folder = project();
    folder.ok("run x.json -o out");
    for (wrong, hint, right) in [
        ("--y get.latency --x client", &["`by`"][..], "--y get.latency --by client"),
        ("--y get.latency.p50 --x r", &["--x", "time", "region", "client"], "--y get.latency.p50 --x client"),
        ("", &["--figure"], "--figure latency"),
        ("--figure latency --format png", &["--format"], "--figure latency"),
    ] {
        folder.exits(&format!("{PLOT} {wrong}"), 2, hint);
        folder.ok(&format!("{PLOT} {right}"));
    }
}

#[test]
fn a_sweep_records_what_a_figure_lacked() {
    let read_back = r#"--set w=1 --set duration=3s --set clients.app.mix={"write_then_read":1} --set clients.app.keys=new
        --set cluster.hints=off --set cluster.read_repair=off"#;
    for (figure, status, advice, remedy) in [
        ("--y siblings.p90", 0, "`--show`", "--show siblings.p90"),
        ("--figure visibility", 2, "`write_then_read`", read_back),
    ] {
        let folder = project();
        let plot = format!("{PLOT} {figure}");
        folder.ok(SWEEP);
        folder.exits(&plot, status, &[advice]);
        folder.ok(&format!("{SWEEP} {remedy}"));
        assert!(!folder.exits(&plot, 0, &[]).contains(advice));
    }
}

#[test]
#[ignore = "slow"]
fn where_chooses_a_panel_that_was_not_drawn() {
    let folder = project();
    let keys: Vec<String> = (1..=37).map(|count| count.to_string()).collect();
    let axes = format!("--axis clients.app.keys={} --axis r=1,2", keys.join(","));
    folder.ok(&format!("sweep x.json -o out --seeds 1 --set duration=20ms --set settle=0s {axes}"));
    let plot = format!("{PLOT} --y ops.count --x r --by client --kind heatmap");
    folder.exits(&plot, 0, &["Not drawn: keys=37. --where chooses them"]);
    assert!(!folder.exits(&format!("{plot} --where keys=37"), 0, &[]).contains("Not drawn"));
}

#[test]
fn an_svg_with_text_keeps_a_character_that_the_font_lacks() {
    let folder = project();
    folder.ok(SWEEP);
    folder.exits(&format!("{PLOT} --y get.latency.p50 --rename r=読 --text"), 0, &["font", "読", "SVG", "--text"]);
    assert!(folder.read("f.svg").contains('読'));
}
