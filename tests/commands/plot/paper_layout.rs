//! Tests print-ready layout: long tables, colliding labels, and sets of figures.

use serde_json::{Value as Json, json};

use super::publication::run_tool;
use super::trade_offs::run_sweep;
use crate::common::{Folder, folder};

/// Runs a sweep over 25 labels and four rates.
fn hundred_settings() -> Folder {
    let labels = ["zażółć".into(), "λ=1".into()].into_iter().chain((3..=25).map(|number| format!("row{number}x")));
    let points: Vec<_> = labels.map(|label: String| json!({ "label": label, "set": { "r": 1 } })).collect();
    run_sweep(
        &json!({ "version": 2, "duration": "300ms", "settle": "0s", "cluster": { "nodes": 3 }, "clients": [{ "name": "app", "rate": "100/s" }],
        "network": { "within_region": { "exponential": { "mean": "1ms" } } },
        "sweep": { "seeds": 3, "axes": [{ "name": "variant", "points": points },
            { "name": "rate", "path": "clients.app.rate", "values": ["100/s", "200/s", "300/s", "400/s"] }] } }),
    )
}

#[test]
#[ignore = "needs pdflatex with booktabs, and pdftotext of Poppler"]
fn latex_long_table_keeps_every_row_across_pages() {
    let folder = hundred_settings();
    let numbers =
        ["get.latency.mean", "put.latency.mean", "get.latency.p50", "ops.success", "stale.fraction", "ops.throughput"];
    let numbers = numbers.map(|name| format!("--y {name}")).join(" ");
    for (options, packages) in [("", "booktabs,graphicx"), ("--no-title", "booktabs")] {
        folder.run_ok(&format!("plot out {numbers} {options} -o t.tex"));
        let preamble = format!(r"\documentclass{{article}}\usepackage[T1]{{fontenc}}\usepackage{{lmodern,{packages}}}");
        folder.write("paper.tex", preamble + r"\begin{document}\noindent\input{t.tex}\end{document}");
        let log = run_tool(&folder, "pdflatex", &["-interaction=nonstopmode", "-halt-on-error", "paper.tex"]);
        assert!(!log.contains("Overfull") && !log.contains("too large"), "{log}");
        let pages = run_tool(&folder, "pdftotext", &["-layout", "paper.pdf", "-"]);
        let rows = pages.lines().filter(|line| line.contains("00/s")).count();
        let blocks = pages.matches("row25x").count() / 4;
        assert!(blocks > 0 && rows == 100 * blocks && pages.contains("ół"), "{rows} rows: {pages}");
    }
}

fn read_level_scenario(threads: Json, show: Json) -> Json {
    json!({ "version": 2, "duration": "1s", "settle": "0s", "cluster": { "nodes": 3, "replication": { "w": 1 } },
        "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [{ "name": "app", "count": 1, "arrival": { "closed": {} }, "mix": { "get": 1 } }], "show": show,
        "sweep": { "seeds": 2, "axes": [{ "name": "r", "path": "r", "values": [1, 2, 3] },
            { "name": "threads", "path": "clients.app.count", "values": threads }] } })
}

/// Returns whether the labels are at the line ends. In a legend they would share one row.
fn has_line_end_labels(folder: &Folder, name: &str) -> bool {
    let svg = folder.read(&format!("figures/{name}.svg"));
    let height = |label: &str| {
        let element = svg.split(&format!(">{label}</text>")).next().unwrap().rsplit("<text").next().unwrap();
        element.split(" y=\"").nth(1).unwrap().split('"').next().unwrap().to_string()
    };
    height("r=1") != height("r=3")
}

#[test]
fn colliding_line_labels_switch_figure_set_to_legend() {
    let mean = json!({ "name": "mean", "y": "get.latency.mean", "x": "threads", "by": "r" });
    let cdf = json!({ "name": "cdf", "y": "get.latency", "by": "r", "where": { "threads": 4 }, "x_axis": "0..50" });
    let folder = run_sweep(&read_level_scenario(json!([1, 4]), json!({ "figures": [mean, cdf] })));
    folder.run_ok("plot out --all --format svg --text");
    assert_eq!(["mean", "cdf"].map(|name| has_line_end_labels(&folder, name)), [false, false]);
    // A figure of the set looks the same when it is drawn alone.
    folder.run_ok("plot out --figure mean --text -o figures/alone.svg");
    assert_eq!(folder.read("figures/alone.svg"), folder.read("figures/mean.svg"));
    folder.run_ok("plot out --y get.latency.mean --x threads --by r --text -o figures/own.svg");
    assert!(has_line_end_labels(&folder, "own"));
    // All lines of the success rate end at 100 %, so their labels would collide. The latency figure that is drawn with
    // it then gets a legend too.
    folder.run_ok("plot out --y get.latency.mean --y ops.success --x threads --by r --text --format svg");
    assert!(!has_line_end_labels(&folder, "get-latency-mean-ms-against-threads"));
}

#[test]
#[ignore = "slow"]
fn axis_is_logarithmic_if_spacing_is_more_even() {
    for (threads, is_log) in [([1, 4, 8, 12], false), ([1, 2, 5, 12], true), ([1, 2, 5, 10], false)] {
        let folder = run_sweep(&read_level_scenario(json!(threads), json!(null)));
        let render = |options: &str| {
            folder.run_ok(&format!("plot out --y get.latency.mean --x threads --by r {options} -o f.svg"));
            folder.read("f.svg")
        };
        assert_eq!(render("") == render("--x-axis log"), is_log, "{threads:?}");
    }
}

#[test]
fn show_section_sets_default_size_and_format() {
    let figures = json!([{ "name": "a", "y": "get.latency.mean" }, { "name": "b", "y": "ops.throughput", "format": "svg", "width": "100mm" },
        { "name": "t", "kind": "table" }]);
    let show = json!({ "width": "84mm", "height": "60mm", "no_title": true, "format": "pdf", "figures": figures });
    let results = run_sweep(&read_level_scenario(json!([1, 2]), show.clone()));
    results.run_ok("plot out --figure a --figure b --figure t");
    let files = results.files("figures");
    assert_eq!(files.keys().collect::<Vec<_>>(), ["a.pdf", "b.svg", "t.csv", "t.md", "t.tex"]);
    // 84 mm are 238.1 pt, and 60 mm are 170.1.
    assert!(String::from_utf8_lossy(&files["a.pdf"]).contains(" 238.1"));
    assert!(!results.read("figures/t.tex").contains("caption"));
    for (field, value, message) in
        [("width", json!("wide"), "show.width: expected a length"), ("figures", json!([]), "show.figures")]
    {
        let mut wrong = show.clone();
        wrong[field] = value;
        folder(&[("s.json", &read_level_scenario(json!([1, 2]), wrong).to_string())]).assert_refused(
            "validate s.json",
            2,
            message,
        );
    }
}

#[test]
fn heatmap_cell_affected_by_failures_is_hatched() {
    let folder = run_sweep(
        &json!({ "version": 2, "duration": "3s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "clients": [{ "rate": "200/s", "mix": { "put": 1 } }], "script": [{ "at": "1s", "crash": "n1" }],
        "sweep": { "seeds": 2, "axes": { "w": [1, 2, 3], "r": [1] } } }),
    );
    folder.run_ok("plot out --y put.latency.p90 --x w --by r --kind heatmap -o f.svg");
    let svg = folder.read("f.svg").to_lowercase();
    assert!(svg.contains("hatched"));
    assert_eq!(svg.matches("#872a04").count(), 1, "only the slowest sound cell has the darkest shade");
}
