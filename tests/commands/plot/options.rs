//! Tests the `plot` options that apply to any figure, and that none is silently ignored.

use crate::common::{Folder, combined_output, copy_fixtures, folder, status};
use crate::results::metrics::{assert_output, cut_with, plotted_values};

fn plot_outcome(folder: &Folder, arguments: &str) -> (i32, String, Vec<Vec<u8>>) {
    let _ = std::fs::remove_dir_all(folder.join("f"));
    let output = folder.run(&format!("plot {arguments} -o f --format svg"));
    let files = if folder.join("f").exists() { folder.files("f").into_values().collect() } else { Vec::new() };
    (status(&output), combined_output(&output), files)
}

#[test]
#[ignore = "slow"]
fn each_plot_option_changes_figure_or_output() {
    let folder = folder(&[("cut.json", &cut_with(r#""series": ["get.count"]"#)), ("ref.csv", "x,y\n1,0.5\n2,0.6\n")]);
    folder.run_ok("sweep cut.json -o sweep");
    folder.run_ok("run cut.json --where r=2 --seed 1 -o run");
    let options = "--no-intervals|--x client|--by region|--tail|--window cut|--where r=2|--percentile 50|--medians|--rename r=R|--x-axis 0.5..90|\
                   --y-axis 0.2..0.9|--reference ref.csv|--height 200mm|--width 120mm|--font-size 12pt|--no-title|--text|\
                   --kind bars|--baseline r=2|--style r=2=pink|--title T";
    let help = folder.run_ok("plot --help");
    let flags = help.lines().filter_map(|line| line.strip_prefix("      --")?.split(' ').next());
    let others = ["format", "figure", "all", "y", "color", "max-memory", "force"];
    assert_eq!(
        flags.filter(|flag| !options.contains(&format!("--{flag}")) && !others.contains(flag)).collect::<Vec<_>>(),
        [""; 0]
    );
    let figures = "sweep --figure availability|sweep --figure failures|sweep --figure latency-get|sweep --y get.success|sweep --y get.latency|\
                   sweep --y get.count --x time|run --figure timeline|run --figure latency|run --y get.latency";
    let mut ignored = Vec::new();
    for figure in figures.split('|') {
        let plain = plot_outcome(&folder, figure);
        assert_eq!(plain.0, 0, "{figure}: {}", plain.1);
        ignored.extend(
            options
                .split('|')
                .map(|option| format!("{figure} {option}"))
                .filter(|arguments| plot_outcome(&folder, arguments) == plain),
        );
    }
    assert!(ignored.is_empty(), "{ignored:#?}");
}

#[test]
#[ignore = "slow"]
fn latency_figures_accept_by_and_window() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("run r5.json --set duration=25s -o out");
    assert_output(&folder, "plot out --figure latency --by region", 0, &["latency-by-region.svg"]);
    assert!(!plotted_values(&folder, "--figure latency --by region", &[("series", "successful gets, ap")]).is_empty());
    assert_output(&folder, "plot out --figure latency --by nonsense", 2, &["nonsense"]);
    folder.run_ok("run r2.json --set cluster.reads.ask=needed --set duration=7s --seeds 1 -o reads");
    assert_output(&folder, "plot reads --figure latency-get --window slow", 0, &["latency-get-in-slow.svg"]);
}

#[test]
fn narrow_figure_keeps_full_series_names() {
    let folder = folder(&[("cut.json", &cut_with(r#""series": ["get.success", "stale.fraction"]"#))]);
    folder.run_ok("sweep cut.json -o out");
    folder.run_ok("plot out --y get.success --y stale.fraction --x time --width 84mm --text -o f.svg");
    let svg = folder.read("f.svg");
    assert!(svg.contains("Success rate of gets, r=2") && !svg.contains('…'), "{svg}");
}

#[test]
fn label_in_seconds_can_be_renamed_and_keeps_its_scale() {
    // A write takes up to 30 s to reach the crashed node.
    let scenario = r#"{ "version": 2, "duration": "32s", "settle": "100s", "cluster": { "nodes": 5 },
      "clients": [{ "rate": "30/s", "keys": 20 }], "script": [{ "at": "1s", "for": "30s", "crash": "n2" }] }"#;
    let dir = crate::common::folder(&[("s.json", scenario)]);
    dir.run_ok("sweep s.json --seeds 1 --axis r=1,2 -o out");
    let texts = |rules: &[&str]| {
        let mut command = dir.command("plot out --y vulnerability.max --text -o f.svg");
        let output = command.args(rules.iter().flat_map(|rule| ["--rename", rule])).output().unwrap();
        assert!(output.status.success(), "{}", crate::common::combined_output(&output));
        let svg = dir.read("f.svg");
        Vec::from_iter(svg.split("</text>").filter_map(|part| Some(part.rsplit_once('>')?.1.to_string())))
    };

    let original = texts(&[]);
    let label = original.iter().find(|text| text.ends_with("(s)")).unwrap();
    for (old, new) in [(&**label, "Window (s)"), (label, "Window"), ("vulnerability.max", "Window [s]")] {
        let expected: Vec<_> = original.iter().map(|text| if text == label { new } else { text }).collect();
        assert_eq!(texts(&[&format!("{old}={new}")]), expected);
    }
}
