//! Tests `plot` on stored results: figure contents, output paths, deterministic output and invalid input.

use std::fs;
use std::path::Path;

use dynamo_sim_plot::figure::{Figure, Point, Scale, Series, SeriesStyle};
use dynamo_sim_plot::{self as plot, Sheet};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::sealed;
use dynamo_sim_view::figures;
use serde_json::json;

use crate::common::{self, DISKS, assert_one_with_terms, assert_terms, folder, replace_result_file, text};

mod advice;
mod all_settings;
mod consistency_levels;
mod curves;
mod design_review;
mod faults;
mod first_figures;
mod intervals;
mod label_overlap;
mod latest_results;
mod main_figures;
mod measured_data;
mod options;
mod overview;
mod paper_layout;
mod physical_size;
mod publication;
mod ratios;
mod reference_curves;
mod scorecard;
mod styles;
mod sweep_figures;
mod table_agreement;
mod tables;
mod trade_offs;

fn write_files(directory: &Path, files: &[(&str, &str)]) {
    fs::create_dir_all(directory).expect("it can be made");
    for (name, text) in files {
        fs::write(directory.join(name), text).expect("it can be written");
    }
}

/// Writes `files`, and the manifest that the program would have written for them.
fn write_results(directory: &Path, files: &[(&str, &str)], seeds: &[u64]) {
    write_files(directory, files);
    let hash = |text: &str| json!(format!("{:032x}", xxhash_rust::xxh3::xxh3_128(text.as_bytes())));
    let hashes: serde_json::Map<_, _> = files.iter().map(|(name, text)| (name.to_string(), hash(text))).collect();
    let manifest = sealed(&json!({
        "format": 5, "scenario_hash": "00ff", "program": program_name(), "seeds": seeds, "digests": [], "files": hashes,
    }));
    write_files(directory, &[("manifest.json", &manifest)]);
}

fn program_name() -> String {
    format!("dynamo-sim {}", env!("CARGO_PKG_VERSION"))
}

/// Writes a sweep over N, R and W with three settings: fast but stale, slower but fresh, and dominated.
fn write_sweep_fixture(directory: &Path) {
    let setting = |number: u64, [n, r, w]: [u64; 3]| json!({ "setting": number, "values": { "n": n.to_string(), "r": r.to_string(), "w": w.to_string() }, "n": n, "r": r, "w": w, "quorum": "strict", "nodes": 5 });
    let harm = |setting: u64, kind: &str, total: u64, runs_with: u64, [low, high]: [f64; 2]| {
        json!({ "setting": setting, "kind": kind, "total": total, "operations": 1000, "runs_with": runs_with, "runs": 6,
            "fraction": total as f64 / 1e3, "low": low, "high": high })
    };
    let harms = [
        harm(0, "stale_reads", 10, 6, [0.008, 0.02]),
        harm(0, "failed_operations", 0, 0, [0.0, 0.459]),
        harm(1, "stale_reads", 2, 1, [0.0001, 0.01]),
        harm(1, "failed_operations", 250, 6, [0.125, 0.5]),
        harm(2, "stale_reads", 0, 0, [0.0, 0.459]),
    ];
    let summary = json!({
        "format": 1, "scenario": "small", "about": "", "status": "held", "seeds": [1, 2, 3, 4, 5, 6], "harms": harms,
        "axes": (["n", "r", "w"].map(|name| json!({ "name": name, "values": [] }))),
        "skipped": [], "statements": [], "notices": [],
        "settings": [setting(0, [3, 1, 1]), setting(1, [3, 2, 2]), setting(2, [3, 3, 3])],
        "expect": [{ "text": "ops.rate above 1", "setting": 0, "value": 2, "held": true, "because": "", "claim": null }],
        "frontier": { "of": ["get.latency.p999_ms"], "window": "all", "best": [0, 1],
            "dominated": [{ "setting": 2, "by": [1], "text": "" }] },
    });
    let metrics =
        ["get.latency.p999_ms", "put.latency.p999_ms", "stale.fraction", "convergence.time_ms", "ops.success"];
    let columns: Vec<String> =
        metrics.iter().flat_map(|m| [m.to_string(), format!("{m}.low"), format!("{m}.high")]).collect();
    let table = format!(
        "setting,n,r,w,seeds,broken,{}\n\
         0,3,1,1,6,0,10,9,12,20,20,20,0.01,0.008,0.02,500,400,inf,1,1,1\n\
         1,3,2,2,6,0,30,30,30,50,50,50,0,0,0.001,inf,inf,inf,0.75,0.5,0.875\n\
         2,3,3,3,6,0,90,90,90,80,80,80,0,0,0,,,,,,\n",
        columns.join(",")
    );
    write_results(
        directory,
        &[
            ("summary.json", &summary.to_string()),
            ("scenario.json", "{}"),
            (
                "runs.csv",
                "setting,n,r,w,seed,digest,status,stale.reads\n\
                 0,3,1,1,1,00ff,held,9\n1,3,2,2,1,00ff,held,0\n1,3,2,2,2,00ff,held,2\n2,3,3,3,1,00ff,held,0\n",
            ),
            ("summary.csv", &table),
            (
                "windows.csv",
                "setting,n,r,w,window,seeds,get.success,get.success.low,get.success.high,ops.success,ops.success.low,\
                 ops.success.high\n\
                 0,3,1,1,before,6,0.1,0.1,0.1,0.1,0.1,0.1\n0,3,1,1,cut,6,0.9,0.8,0.95,1,1,1\n\
                 0,3,1,1,crash,6,0.7,0.7,0.7,1,1,1\n1,3,2,2,cut,6,0.5,0.4,0.6,0.75,0.5,0.875\n\
                 1,3,2,2,crash,6,,,,,,\n",
            ),
            (
                "latency.csv",
                "setting,n,r,w,op,outcome,quantile,latency_ms,samples\n\
                 0,3,1,1,get,ok,0.5,2,100\n0,3,1,1,get,ok,0.9,8,100\n0,3,1,1,get,ok,0.999,,100\n\
                 0,3,1,1,get,ok,1,50,100\n0,3,1,1,get,failed,0.5,900,100\n1,3,2,2,get,ok,0.5,4,100\n",
            ),
            (
                "staleness.csv",
                "setting,n,r,w,after_ms,fresh,low,high,level,independent,reads\n\
                 0,3,1,1,0,0.5,0.4,0.6,0.95,seeds,100\n0,3,1,1,10,1,0.9,1,0.95,seeds,100\n\
                 1,3,2,2,0,1,0.9,1,0.95,seeds,100\n2,3,3,3,0,1,0.9,1,0.95,seeds,100\n",
            ),
            ("differences.csv", "setting,versus,axis,metric,difference,low,high,seeds\n"),
        ],
        &[1, 2, 3, 4, 5, 6],
    );
}

/// Writes a four-second run of three nodes with a network partition and a crash.
fn write_run_fixture(directory: &Path) {
    let share = |share: f64| json!({ "load.share": share, "coordinator.share": 0, "stored.share": share });
    let summary = json!({
        "format": 1, "scenario": "small", "seed": 7, "digest": "00ff", "status": "held", "virtual_ms": 4000.0,
        "setting": {}, "metrics": {}, "windows": {}, "clients": {}, "samples": {},
        "steps": [], "expect": [], "properties": [], "notices": [],
        "nodes": { "A": share(0.5), "B": share(0.25), "C": share(0.25) },
        "faults": [
            { "step": "split", "kind": "cut", "from_ms": 1000.0, "to_ms": 2500.0, "hits": 3 },
            { "step": "dead", "kind": "crash", "from_ms": 3000.0, "to_ms": null, "hits": 1 },
        ],
    });
    write_results(
        directory,
        &[
            ("summary.json", &summary.to_string()),
            ("scenario.json", "{}"),
            (
                "timeline.csv",
                "at_ms,ops.rate_per_s,get.success,put.success,get.latency.p99_ms,put.latency.p99_ms,stale.fraction,\
                 hints.pending,divergent_keys,faults\n\
                 0,10,1,1,5,,0,0,,\n1000,20,0.5,1,,,0.25,0,,split\n2000,10,1,,6,,0,0,,split\n3000,10,1,1,7,,0,0,,dead\n",
            ),
            ("latency.csv", "op,outcome,quantile,latency_ms,samples\nget,ok,0.5,2,100\nget,ok,0.9,8,100\n"),
            ("staleness.csv", "after_ms,fresh,low,high,reads\n"),
        ],
        &[7],
    );
}

/// Returns the figures that are plain charts.
fn charts(results: &Results) -> Vec<Figure> {
    let chart = |drawing| if let plot::Drawing::Chart(chart) = drawing { Some(chart) } else { None };
    figures::drawings(results).into_iter().filter_map(chart).collect()
}

fn load_figures(make: fn(&Path)) -> (Results, Vec<Figure>) {
    let directory = folder(&[]);
    make(directory.path());
    let results = Results::read(directory.path()).expect("it is whole");
    let figures = charts(&results);
    (results, figures)
}

fn find_figure<'a>(figures: &'a [Figure], name: &str) -> &'a Figure {
    figures
        .iter()
        .find(|figure| figure.name == name)
        .unwrap_or_else(|| panic!("no {name} in {:?}", figures.iter().map(|figure| &figure.name).collect::<Vec<_>>()))
}

fn coordinates(series: &Series) -> Vec<(f64, f64)> {
    series.points.iter().map(|point| (point.x, point.y)).collect()
}

/// Returns the data of one figure of the hand-written sweep.
fn fixture_data(name: &str) -> (Vec<plot::DataRecord>, Vec<String>) {
    let (results, _) = load_figures(write_sweep_fixture);
    let mut drawing =
        figures::drawings(&results).into_iter().find(|drawing| drawing.caption().name == name).expect(name);
    (drawing.data(), drawing.notes_mut().clone())
}

#[test]
fn sweep_gets_only_figures_it_has_data_for() {
    let (results, _) = load_figures(write_sweep_fixture);
    let drawings = figures::drawings(&results);
    let names: Vec<&str> = drawings.iter().map(|drawing| drawing.caption().name).collect();
    assert!(names.ends_with(&["stale-reads", "failures", "availability", "latency-get", "convergence"]), "{names:?}");
    assert!(names.iter().all(|name| figures::names(&results).contains(name)), "{names:?}");
}

#[test]
fn availability_figure_has_the_worst_fault_window_of_each_setting() {
    let (points, _) = fixture_data("availability");
    let rates = Vec::from_iter(points.iter().map(|point| (point.setting.unwrap(), point.y.value.unwrap())));
    assert_eq!(rates, [(0, 0.7), (0, 0.9), (1, 0.5)], "the crash and the cut, but not the window before");
    assert_eq!(points[2].y.interval, Some((0.4, 0.6)));
}

#[test]
fn latency_falls_back_to_quantiles_without_histograms() {
    let (mut points, _) = fixture_data("latency-get");
    points.retain(|point| point.setting == Some(0));
    let rounded = points.iter().map(|point| (point.x.value.unwrap(), (point.y.value.unwrap() * 1e9).round() / 1e9));
    assert_eq!(Vec::from_iter(rounded), [(2.0, 0.5), (8.0, 0.1)], "without empty cells, the slowest, and what failed");
}

#[test]
fn unconverged_setting_gets_arrow_and_note() {
    let (points, notes) = fixture_data("convergence");
    assert_eq!(Vec::from_iter(points.iter().filter_map(|point| point.y.value)), [500.0, f64::INFINITY]);
    assert_eq!(points[0].y.interval, Some((400.0, f64::INFINITY)));
    assert_eq!(notes.len(), 2, "{notes:?}");
    assert_terms(&notes[0], &["Not reached", "r=2"]);
    assert_terms(&notes[1], &["convergence.time", "r=3"]);
}

#[test]
fn any_metric_is_drawn_against_any_axis_or_metric() {
    let (results, _) = load_figures(write_sweep_fixture);
    let Results::Sweep(sweep) = &results else { panic!("it is a sweep") };
    let figure = figures::against(sweep, "get.latency.p999", "r", None).expect("both are there");
    assert_eq!(figure.name, "get-latency-p999-ms-against-r");
    assert_eq!(figure.panels.len(), 1, "n does not vary");
    let series = &figure.panels[0].series;
    assert_eq!(series.iter().map(|series| series.name.as_str()).collect::<Vec<_>>(), ["w=1", "w=2", "w=3"]);
    assert_eq!(series.iter().map(coordinates).collect::<Vec<_>>(), [[(1.0, 10.0)], [(2.0, 30.0)], [(3.0, 90.0)]]);
    let figure = figures::against(sweep, "stale.fraction", "put.latency.p999_ms", Some("n")).expect("both are there");
    let labels: Vec<_> = figure.panels[0].series[0].points.iter().filter_map(|point| point.label.as_deref()).collect();
    assert_eq!((figure.panels.len(), labels), (1, vec!["r=1, w=1", "r=2, w=2", "r=3, w=3"]));
    let figure = figures::against(sweep, "ops.success in cut", "get.success in cut", Some("n")).expect("it has a cut");
    assert_eq!(coordinates(&figure.panels[0].series[0]), [(0.9, 1.0), (0.5, 0.75)]);
    assert!(figure.notes[0].ends_with("ops.success: n=3, r=3, w=3."), "{:?}", figure.notes);
    let wrong = |y, x, by| figures::against(sweep, y, x, by).expect_err("it is wrong");
    assert!(wrong("stale.fracton", "r", None).contains("stale.fraction"));
    assert!(wrong("stale.fraction", "zzz", None).contains("n, r, w"));
    assert!(wrong("stale.fraction", "r", Some("qqqq")).contains("n, r, w"));
}

#[test]
fn timeline_has_gaps_for_missing_values_and_shades_faults() {
    let (_, figures) = load_figures(write_run_fixture);
    let names: Vec<&str> = figures.iter().map(|figure| figure.name.as_str()).collect();
    assert_eq!(names, ["timeline", "latency", "load"]);
    let figure = find_figure(&figures, "timeline");
    let labels: Vec<&str> = figure.panels.iter().map(|panel| panel.y.label.as_str()).collect();
    assert_eq!(
        labels,
        ["Operations per second", "P99, failures included (ms)", "Success rate", "Stale reads"],
        "no hints, nobody compared"
    );
    assert_terms(&figure.about, &["small", "seed 7", "bucket", "ends"]);
    let latency = &figure.panels[1].series;
    assert_eq!(latency.len(), 1, "no put has a P99");
    assert_eq!(latency[0].points.iter().map(|point| point.x).collect::<Vec<_>>(), [0.0, 1.0, 2.0, 3.0, 4.0]);
    assert!(latency[0].points[1].y.is_nan());
    assert_eq!(coordinates(&figure.panels[3].series[0]), [(0.0, 0.0), (1.0, 0.25), (2.0, 0.0), (3.0, 0.0), (4.0, 0.0)]);
    let shades: Vec<(f64, f64, &str)> = figure.shades.iter().map(|s| (s.from, s.to, s.label.as_str())).collect();
    assert_eq!(shades, [(1.0, 2.5, "split"), (3.0, 4.0, "dead")], "what does not end lasts until the end");
}

#[test]
fn timeline_omits_idle_end_of_run() {
    let scenario = r#"{ "version": 2, "duration": "3s", "settle": "20s", "cluster": { "nodes": 3 },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } } } ], "measure": { "bucket": "1s" } }"#;
    let directory = folder(&[("s.json", scenario)]);
    directory.run_ok("run s.json --out out");
    let figures = charts(&Results::read(&directory.join("out")).expect("it was written"));
    let figure = find_figure(&figures, "timeline");
    assert_eq!(figure.x.most, Some(4.0));
    assert_terms(&figure.notes[0], &["idle", "23 s"]);
}

#[test]
fn timeline_p99_excludes_timeouts_and_unnamed_fault_counts_as_during() {
    let mut scenario = trade_offs::fixture("split", 1);
    scenario["settle"] = json!("2s");
    scenario["network"] = json!({ "client": "1ms", "within_region": "1ms" });
    let directory = folder(&[("s.json", &scenario.to_string())]);
    directory.run_ok("run s.json --out out");
    let all = charts(&Results::read(&directory.join("out")).expect("it was written"));
    let gets = &find_figure(&all, "timeline").panels[1].series[0];
    let p99: Vec<f64> = gets.points.iter().map(|point| point.y).filter(|ms| !ms.is_nan()).collect();
    // A get that succeeds takes two round trips of 2 ms.
    assert!(p99.len() >= 20 && p99.iter().all(|ms| (ms - 4.0).abs() < 0.05), "{p99:?}");

    scenario["sweep"]["axes"] = json!([{ "name": "r", "path": "cluster.replication.r", "values": [2, 3] }]);
    let swept = trade_offs::run_sweep(&scenario);
    swept.run_ok("plot out --figure availability -o a.csv");
    let points = swept.table("a.csv");
    assert!(!points.is_empty() && points.iter().all(|point| point["series"].ends_with("during faults")), "{points:?}");
}

#[test]
fn load_figure_has_bar_per_node_and_mean_line() {
    let (_, figures) = load_figures(write_run_fixture);
    let figure = find_figure(&figures, "load");
    assert_eq!(figure.x.scale, Scale::Names(vec!["A".into(), "B".into(), "C".into()]));
    assert_eq!(figure.panels.len(), 2, "nobody coordinated");
    let [bars, mean] = &figure.panels[0].series[..] else { panic!("two series") };
    assert_eq!((bars.mark, coordinates(bars)), (SeriesStyle::Bars, vec![(0.0, 0.5), (1.0, 0.25), (2.0, 0.25)]));
    assert_eq!(mean.mark, SeriesStyle::Dashed);
    assert!(mean.points.iter().all(|point| (point.y - 1.0 / 3.0).abs() < 1e-12));
}

#[test]
fn labels_are_drawn_on_top_of_lines() {
    let (_, figures) = load_figures(write_run_fixture);
    let text = String::from_utf8(plot::svg(find_figure(&figures, "latency"), &Sheet::default())).expect("it is text");
    let first = text.find("aria-label=\"gets").expect("lines have labels");
    let lines = text[first..].matches("<polyline").count();
    assert_eq!(lines, 0, "labels lie on lines, not below them");
    let paper = text[..first].rsplit("<polygon").next().expect("a label lies on paper");
    assert!(paper.contains("#ffffff") && !paper.contains("opacity"), "{paper}");
}

#[test]
fn figure_output_is_deterministic() {
    for make in [write_sweep_fixture, write_run_fixture] {
        for figure in load_figures(make).1 {
            let svg = plot::svg(&figure, &Sheet::default());
            assert_eq!(svg, plot::svg(&figure, &Sheet::default()), "{}", figure.name);
            let text = String::from_utf8(svg).expect("it is text");
            assert!(
                text.starts_with("<svg ") && text.ends_with("</svg>\n") && !text.contains("NaN"),
                "{}",
                figure.name
            );
        }
    }
    let (_, figures) = load_figures(write_run_fixture);
    let figure = find_figure(&figures, "latency");
    let png = plot::png(figure, &Sheet::default());
    assert_eq!(png, plot::png(figure, &Sheet::default()));
    // Check the signature and the size, which is twice that of the SVG. No chunk records a time or a creator.
    let number = |offset: usize| u32::from_be_bytes(png[offset..offset + 4].try_into().expect("four bytes"));
    assert_eq!((&png[1..4], number(16)), (&b"PNG"[..], 1920));
    let height: u32 = String::from_utf8(plot::svg(figure, &Sheet::default()))
        .expect("it is text")
        .split("height=\"")
        .nth(1)
        .and_then(|rest| rest.split('"').next().map(str::to_string))
        .and_then(|text| text.parse().ok())
        .expect("it has a height");
    assert_eq!(number(20), 2 * height);
    for chunk in [&b"tEXt"[..], b"tIME", b"iTXt", b"zTXt"] {
        assert!(!png.windows(4).any(|bytes| bytes == chunk), "{chunk:?}");
    }
}

#[test]
#[ignore = "slow"]
fn nan_infinite_and_extreme_values_are_drawn_without_a_panic() {
    let (_, figures) = load_figures(write_run_fixture);
    let plain = find_figure(&figures, "latency");
    let extremes = [0.0, -1.0, f64::NAN, f64::INFINITY, 1e300, 1e-300, 5.0];
    for scale in [Scale::Linear, Scale::Log, Scale::Names(vec!["a".into(), "b".into()]), Scale::Names(Vec::new())] {
        for mark in [SeriesStyle::Line, SeriesStyle::Step, SeriesStyle::Dots, SeriesStyle::Bars, SeriesStyle::Dashed] {
            for count in 0..extremes.len() {
                let mut figure = plain.clone();
                figure.x.scale = scale.clone();
                figure.panels[0].y.scale = if mark == SeriesStyle::Bars { Scale::Linear } else { scale.clone() };
                let point = |index: usize| Point {
                    x: extremes[(index + count) % extremes.len()],
                    y: extremes[index],
                    x_interval: Some((extremes[index], 1.0)),
                    y_interval: Some((f64::NEG_INFINITY, f64::NAN)),
                    label: Some("a label that is rather long for such a small point".into()),
                    ..Point::default()
                };
                figure.panels[0].series[0].mark = mark;
                figure.panels[0].series[0].points = (0..count).map(point).collect();
                let text = String::from_utf8(plot::svg(&figure, &Sheet::default())).expect("it is text");
                assert!(!text.contains("NaN") && !text.contains("inf\""), "{scale:?} {mark:?} {count}");
            }
        }
    }
}

#[test]
fn figures_are_written_beside_results_and_listed() {
    let directory = folder(&[]);
    write_run_fixture(&directory.path().join("small/run-7"));
    write_sweep_fixture(&directory.path().join("small/sweep"));
    let output = common::run(&["plot", "small", "--all", "--format", "svg"], directory.path());
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let listed = text(&output.stdout);
    let lines: Vec<&str> = listed.lines().collect();
    assert_eq!(lines.len(), 13);
    assert_eq!(lines[0], "small/figures/run-7-timeline.svg");
    assert_eq!(lines[3], "small/figures/scorecard.svg");
    assert!(lines.iter().all(|line| directory.path().join(line).is_file()));
    let main = common::run(&["plot", "small/sweep", "--format", "svg"], directory.path());
    assert_eq!(text(&main.stdout), "small/figures/scorecard.svg\n");
    assert_one_with_terms(text(&main.stderr).lines(), &["small/sweep:", "--all", "trade-off", "stale-reads"]);
    let again = common::run(&["plot", "small/sweep", "--figure", "trade-off", "-o", "out"], directory.path());
    assert_eq!(text(&again.stdout), "out/trade-off.svg\nout/trade-off.png\n");
    let read = |path: &str| fs::read(directory.path().join(path)).expect("it is there");
    assert_eq!(read("out/trade-off.svg"), read("small/figures/trade-off.svg"), "another process, the same bytes");
    let custom =
        common::run(&["plot", "small/sweep", "--y", "stale.fraction", "--x", "r", "--format", "svg"], directory.path());
    assert_eq!(text(&custom.stdout), "small/figures/stale-fraction-against-r.svg\n", "{}", text(&custom.stderr));
}

#[test]
fn choose_and_sweep_figures_get_different_file_names() {
    let directory = folder(&[]);
    write_sweep_fixture(&directory.join("small/choose"));
    write_sweep_fixture(&directory.join("small/sweep"));
    let listed = directory.run_ok("plot small --figure scorecard --format svg");
    assert_eq!(listed, "small/figures/choose-scorecard.svg\nsmall/figures/scorecard.svg\n");
}

/// Returns the numeric value of the first attribute called `name`.
fn attribute(svg: &str, name: &str) -> f64 {
    let value = svg.split(&format!(" {name}=\"")).nth(1).and_then(|rest| rest.split('"').next());
    value.and_then(|value| value.parse().ok()).unwrap_or_else(|| panic!("{name} is a number"))
}

#[test]
fn figures_fit_paper_column() {
    let directory = folder(&[]);
    write_sweep_fixture(&directory.path().join("s"));
    let draw = |options: &str| {
        let arguments = "plot s --figure trade-off-get --format svg ".to_string() + options;
        let output = common::run(&arguments.split_whitespace().collect::<Vec<_>>(), directory.path());
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        let svg = fs::read_to_string(directory.path().join("figures/trade-off-get.svg")).expect("it is there");
        (svg, text(&output.stderr))
    };
    let (millimetre, point) = (96.0 / 25.4, 96.0 / 72.0);
    let (svg, caption) = draw("--width 84mm --height 70mm --no-title --text");
    assert!((attribute(&svg, "width") - 84.0 * millimetre).abs() < 0.01);
    assert!((attribute(&svg, "height") - 70.0 * millimetre).abs() < 0.01);
    // The printed font size is the nominal size times the scale of the drawing.
    let view_width = svg.split("viewBox=\"0 0 ").nth(1).and_then(|rest| rest.split(' ').next()).expect("it has a size");
    let scale = attribute(&svg, "width") / view_width.parse::<f64>().expect("a number");
    let sizes = svg.split("font-size=\"").skip(1).filter_map(|rest| rest.split('"').next()?.parse::<f64>().ok());
    let min_font_size = sizes.fold(f64::INFINITY, f64::min) * scale / point;
    assert!((6.99..7.5).contains(&min_font_size), "{min_font_size} pt");
    assert!(svg.contains(">W=2</text>") && !svg.contains("aria-label"), "texts are texts");
    assert!(!svg.contains("seeds 1–6") && caption.contains("seeds 1–6"), "the caption says it: {caption}");
    let (svg, _) = draw("--width 84mm --font-size 9pt");
    assert!(svg.contains("aria-label=\"W=2\"") && !svg.contains("<text"), "else they are shapes");
    let narrower = svg.split("viewBox=\"0 0 ").nth(1).and_then(|rest| rest.split(' ').next()).expect("it has a size");
    assert!(narrower.parse::<f64>().expect("a number") < view_width.parse::<f64>().expect("a number"));
}

/// Replaces the first occurrence of `from` in a file.
fn edit(path: &Path, from: &str, to: &str) {
    let edited = fs::read_to_string(path).unwrap().replacen(from, to, 1);
    fs::write(path, edited).unwrap();
}

#[test]
#[ignore = "slow"]
fn invalid_results_are_refused_with_their_location() {
    type Change = fn(&Path);
    /// A name, a change, the arguments, the exit status, and parts of the error.
    type Case = (&'static str, Change, &'static [&'static str], i32, &'static [&'static str]);
    let no_summary: Change = |dir| write_results(&dir.join("r"), &[("summary.json", r#"{ "format": "one" }"#)], &[7]);
    let cases: [Case; 18] = [
        ("nothing", |_| {}, &["empty"], 2, &["empty: "]),
        ("no results", |dir| fs::create_dir(dir.join("empty")).unwrap(), &["empty"], 2, &["no run or sweep results"]),
        (
            "ragged",
            |dir| replace_result_file(&dir.join("r"), "timeline.csv", "at_ms,faults\n0,\n1\n"),
            &["r"],
            2,
            &["timeline.csv:3: "],
        ),
        (
            "no number",
            |dir| replace_result_file(&dir.join("r"), "staleness.csv", "after_ms,fresh\n0,1\n1,x1\n"),
            &["r"],
            2,
            &["staleness.csv:3: fresh", "number", r#""x1""#],
        ),
        ("no JSON", |dir| replace_result_file(&dir.join("r"), "summary.json", "{"), &["r"], 2, &["summary.json: "]),
        ("no summary", no_summary, &["r"], 2, &["summary.json: `format`", "\"one\"", "line 1"]),
        ("missing", |dir| fs::remove_file(dir.join("r/latency.csv")).unwrap(), &["r"], 2, &["latency.csv: "]),
        ("edited", |dir| edit(&dir.join("s/summary.csv"), "0.008", "0.007"), &["s"], 2, &["summary.csv: ", "corrupt"]),
        (
            "edited manifest",
            |dir| edit(&dir.join("r/manifest.json"), "7", "8"),
            &["r"],
            2,
            &["manifest.json: ", "corrupt"],
        ),
        (
            "later format",
            |dir| {
                write_files(&dir.join("r"), &[("manifest.json", r#"{ "format": 99, "program": "dynamo-sim 9.0.0" }"#)])
            },
            &["r"],
            2,
            &["dynamo-sim 9.0.0"],
        ),
        ("no figure", |_| {}, &["r", "--figure", "timelin"], 2, &["`timeline`"]),
        ("no metric", |_| {}, &["s", "--y", "stale.fraktion", "--x", "r"], 2, &["`stale.fraction`"]),
        ("no sweep", |_| {}, &["r", "--y", "stale.fraction", "--x", "r"], 2, &["--y", "sweep", "single run"]),
        ("no length", |_| {}, &["s", "--width", "84"], 2, &["84mm"]),
        ("too narrow", |_| {}, &["s", "--width", "10mm"], 2, &["50mm"]),
        ("too low", |_| {}, &["s", "--height", "1cm"], 2, &["--height: scorecard needs"]),
        (
            "two of a name",
            |dir| ["a/x/s", "b/x/s"].iter().for_each(|path| write_sweep_fixture(&dir.join(path))),
            &["a/x/s", "b/x/s", "-o", "out"],
            2,
            &["would both be"],
        ),
        ("no place", |dir| fs::write(dir.join("out"), "").unwrap(), &["r", "-o", "out"], 4, &["out"]),
    ];
    for (name, change, arguments, code, fragments) in cases {
        let directory = folder(&[]);
        write_run_fixture(&directory.path().join("r"));
        write_sweep_fixture(&directory.path().join("s"));
        change(directory.path());
        let output = common::run(&[&["plot"], arguments].concat(), directory.path());
        let stderr = text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{name}: {stderr}");
        assert!(fragments.iter().all(|part| stderr.contains(part)) && !stderr.contains("panicked"), "{name}: {stderr}");
        assert!(output.stdout.is_empty(), "{name}");
        assert!(!directory.path().join("figures").exists(), "{name}: nothing is written");
    }
}

#[test]
fn plot_draws_timeline_from_run_results() {
    let directory = folder(&[]);
    let scenario = r#"{ "version": 2, "duration": "3s", "settle": "1s", "cluster": { "nodes": 5 },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 0.5, "put": 0.5 } } ],
      "script": [ { "name": "down", "at": "1s", "for": "1s", "crash": { "nodes": "n1" } } ] }"#;
    fs::write(directory.path().join("small.json"), scenario).expect("it can be written");
    let simulated = common::run(&["run", "small.json", "-q"], directory.path());
    assert_eq!(simulated.status.code(), Some(0), "{}", text(&simulated.stderr));
    let output = common::run(&["plot", "results/small"], directory.path());
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let paths = text(&output.stdout).replace(std::path::MAIN_SEPARATOR, "/");
    assert!(paths.starts_with("results/small/figures/run-1-timeline.svg\n"), "{paths}");
}

#[test]
#[ignore = "slow"]
fn figures_of_suite_and_second_sweep_get_unique_names() {
    let folder = folder(&[("a.json", DISKS), ("b.json", DISKS)]);
    let scorecards = |command: &str| {
        folder
            .run_ok(&format!("{command} --figure scorecard --format svg"))
            .lines()
            .map(String::from)
            .collect::<Vec<_>>()
    };
    folder.run_ok("run a.json b.json -o suite");
    let together = scorecards("plot suite");
    assert!(together.len() == 2 && together[0] != together[1], "{together:?}");
    assert_eq!([scorecards("plot suite/a"), scorecards("plot suite/b")].concat(), together);
    folder.run_ok("run a.json");
    assert_eq!(scorecards("plot results/a"), ["results/a/figures/scorecard.svg"]);
    folder.run_ok("run a.json --set duration=4s");
    let expected = ["sweep-", "", "sweep-2-"].map(|prefix| format!("results/a/figures/{prefix}scorecard.svg"));
    assert_eq!(scorecards("plot results/a"), expected);
}
