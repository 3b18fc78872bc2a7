//! Tests how the figures of a sweep show its harms, recommendation and load curve, and what they cost to draw.

#![allow(clippy::disallowed_methods, reason = "valgrind counts the program's instructions")]

use std::process::Command;

use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::figure::{Figure, Scale, SeriesStyle};
use dynamo_sim_plot::scorecard::{Scorecard, Verdict};
use dynamo_sim_results::reader::Results;
use dynamo_sim_view::figures::{against, drawings};
use serde_json::{Value as Json, json};

use crate::common::{
    Folder, assert_terms, combined_output, count_with_terms, folder, one_line, read_json, status, tested_program, text,
};

fn fixture(name: &str) -> Json {
    read_json(format!("tests/data/advice/{name}.json"))
}

/// A sweep on disk, with its standard output and figures.
struct SweepOutput {
    folder: Folder,
    stdout: String,
    results: Results,
    drawings: Vec<Drawing>,
}

impl SweepOutput {
    fn run(scenario: &Json) -> SweepOutput {
        let folder = folder(&[("s.json", &scenario.to_string())]);
        let output = folder.run("sweep s.json --out out");
        assert!(matches!(status(&output), 0 | 1 | 3), "{}", combined_output(&output));
        let results = Results::read(&folder.join("out")).expect("they were written");
        SweepOutput { stdout: one_line(&text(&output.stdout)), drawings: drawings(&results), results, folder }
    }

    fn drawing(&self, name: &str) -> &Drawing {
        self.drawings
            .iter()
            .find(|drawing| drawing.caption().name == name)
            .unwrap_or_else(|| panic!("no figure {name}"))
    }

    fn scorecard(&self, name: &str) -> &Scorecard {
        let Drawing::Scorecard(card) = self.drawing(name) else { panic!("{name} is a chart") };
        card
    }

    fn chart(&self, name: &str) -> &Figure {
        let Drawing::Chart(figure) = self.drawing(name) else { panic!("{name} is a scorecard") };
        figure
    }
}

fn cell_texts(card: &Scorecard, row: usize) -> Vec<&str> {
    card.rows[row].cells.iter().map(|cell| cell.text.as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn writes_lost_in_minority_of_runs_are_drawn() {
    let swept = SweepOutput::run(&fixture("one-copy-wins"));
    let runs = swept.folder.table("out/runs.csv");
    let lost = runs.iter().filter(|run| run["setting"] == "0").map(|run| run["lost.writes"].parse::<u64>());
    let lost: Vec<u64> = lost.map(|lost| lost.expect("a count")).filter(|lost| *lost > 0).collect();
    assert!((1..4).contains(&lost.len()), "the median of 8 runs is 0: {lost:?}");
    let total: u64 = lost.iter().sum();
    let rates = Vec::from_iter(swept.drawing("lost-writes").data().iter().filter_map(|point| point.y.value));
    let stored: f64 = swept.folder.table("out/summary.csv")[0]["harms.lost_writes.fraction"].parse().expect("a rate");
    assert!(stored > 0.0 && (rates[0] / stored - 1.0).abs() < 1e-3 && rates[1] == 0.0, "{rates:?}");
    let card = swept.scorecard("scorecard");
    let column = card.columns.iter().position(|column| column.title == "Lost writes").expect("some were lost");
    assert!(card.rows[0].cells[column].note.ends_with(&format!("in {} of 8 runs", lost.len())), "{card:?}");
    assert!(card.rows.iter().all(|row| row.verdict != Verdict::Dominated), "{card:?}");
    let Results::Sweep(files) = &swept.results else { panic!("it is a sweep") };
    let figure = against(files, "lost.writes", "copies", None).expect("both are there");
    assert!((figure.panels[0].series[0].points[0].y - total as f64 / 8.0).abs() < 0.01, "a mean, not a median");
}

#[test]
#[ignore = "slow"]
fn latency_is_drawn_from_a_window_that_has_operations() {
    let swept = SweepOutput::run(&fixture("frontier-no-latency"));
    let pooled = swept.folder.table("out/summary.csv");
    let pooled: Vec<f64> =
        pooled.iter().map(|row| row["pooled.get.latency.p999_ms"].parse().expect("a number")).collect();
    let card = swept.scorecard("scorecard");
    assert_eq!(card.rows.iter().filter_map(|row| row.cells[0].value).collect::<Vec<_>>(), pooled);
    assert_eq!(card.columns[0].details, ["P99.9 in the whole run"]);
    assert!(count_with_terms(&card.notes, &["6 runs", "not a guarantee"]) > 0, "{:?}", card.notes);
}

/// Returns a shortened sweep over load, whose bound is violated before the cluster collapses.
fn load_curve() -> Json {
    let mut scenario = fixture("load-curve");
    (scenario["warmup"], scenario["duration"]) = (json!("200ms"), json!("1.2s"));
    scenario["expect"] = json!([{ "metric": "get.latency.p90", "below": "3.5ms" }]);
    scenario["sweep"]["seeds"] = json!(5);
    scenario["sweep"]["axes"][0]["values"] = json!(["4/ms", "500/s", "1000/s"]);
    scenario
}

#[test]
fn load_sweep_curve_shows_where_bound_is_violated() {
    let swept = SweepOutput::run(&load_curve());
    assert_eq!(swept.drawings[0].caption().name, "throughput-latency", "it comes first");
    let figure = swept.chart("throughput-latency");
    assert_terms(&figure.title, &["get.latency.p90 < 3.5 ms", "1000/s and 4/ms"]);
    assert!(swept.stdout.contains(figure.title.as_str()) && !swept.stdout.contains("dominated"), "{}", swept.stdout);
    assert_eq!(figure.x.scale, Scale::Linear);
    let [curve, bound] = &figure.panels[0].series[..] else { panic!("{:?}", figure.panels[0]) };
    let sides: Vec<(f64, bool)> = curve.points.iter().map(|point| (point.x, point.y < 3.5)).collect();
    assert_eq!((curve.mark, sides), (SeriesStyle::Line, vec![(500.0, true), (1_000.0, true), (4_000.0, false)]));
    assert!(bound.mark == SeriesStyle::Dashed && bound.points.iter().all(|point| point.y == 3.5), "{bound:?}");
    assert_eq!((figure.shades[0].from, figure.shades[0].to), (1_000.0, 4_000.0));
    assert!(figure.panels[1].y.label.to_lowercase().starts_with("throughput"), "{:?}", figure.panels[1].y);
    let served = &figure.panels[1].series[0].points;
    assert!(served.iter().all(|point| (point.y / point.x - 1.0).abs() < 0.1), "{served:?}");
    let axis = &swept.folder.json("out/summary.json")["axes"][0];
    assert_eq!((&axis["unit"], &axis["numbers"]), (&json!("per_s"), &json!([4_000.0, 500.0, 1_000.0])));
}

/// Returns the `nrw-tradeoff` example with N = 3, a thirtieth of its operations, and bounds.
fn small_quorum_example() -> Json {
    let mut scenario = read_json("scenarios/nrw-tradeoff.json");
    for (field, value) in [("warmup", "100ms"), ("duration", "1.5s"), ("settle", "1s")] {
        scenario[field] = json!(value);
    }
    scenario["clients"][0]["rate"] = json!("800/s");
    scenario["clients"][0]["keys"] = json!({ "uniform": { "count": 6 } });
    scenario["cluster"]["nodes"] = json!(3);
    (scenario["script"][0]["at"], scenario["script"][0]["for"]) = (json!("1s"), json!("500ms"));
    scenario["expect"] = json!([
        { "metric": "get.latency.p50", "window": "before", "below": "10ms" },
        { "metric": "stale.fraction", "equals": 0 },
        { "metric": "ops.success", "window": "during", "at_least": 0.95 },
    ]);
    scenario["sweep"] = json!({ "seeds": 5, "axes": [
        { "name": "r", "path": "cluster.replication.r", "values": [1, 2, 3] },
        { "name": "w", "path": "cluster.replication.w", "values": [2] },
    ] });
    scenario
}

#[test]
fn scorecard_marks_chosen_setting_and_rejection_reasons() {
    let swept = SweepOutput::run(&small_quorum_example());
    let card = swept.scorecard("scorecard");
    assert_terms(&card.title, &["N=3 R=2 W=2", "cheapest", "3 bounds"]);
    let titles: Vec<&str> = card.columns.iter().map(|column| column.title.as_str()).collect();
    assert_eq!(titles, ["Read latency", "Write latency", "Stale reads", "Failed operations"]);
    let rows: Vec<_> = card.rows.iter().map(|row| (row.labels.concat(), row.is_highlighted, &row.remark[..])).collect();
    let expected = [("312", false, "stale reads"), ("322", true, "recommended"), ("332", false, "failures")];
    assert_eq!(rows, expected.map(|(labels, is_answer, remark)| (labels.to_string(), is_answer, remark)));
    assert_eq!(card.columns[3].details, ["during faults", "bound ≤\u{a0}5%"], "a success rate is drawn as failures");
    // Timeouts are failures, not latency, and a number has the same digits in the figure and in the summary.
    let answer = swept.folder.json("out/summary.json")["answer"].clone();
    for fit in answer["settings"].as_array().expect("a list") {
        let cell = &card.rows[fit["setting"].as_u64().expect("a number") as usize].cells[0];
        assert!(cell.value == fit["bounds"][0]["value"].as_f64() && cell.value < Some(10.0), "{cell:?}");
    }
    let Drawing::Grids(grids) = swept.drawing("quorums") else { panic!("it is a grid") };
    let failed = grids.sections[1].grids[0].cells[2][0].as_ref().and_then(|cell| cell.value).expect("R=3 fails");
    assert!((failed - card.rows[2].cells[3].value.expect("a share")).abs() < 1e-6, "the grid agrees: {failed}");
    swept.folder.run_ok("plot out --figure scorecard --format svg --text --width 84mm --height 60mm --no-title -o .");
    let svg = swept.folder.read("scorecard.svg");
    assert!(
        cell_texts(card, 0).iter().all(|text| svg.contains(&format!(">{text}</text>"))) && !svg.contains('…'),
        "{svg}"
    );
}

#[test]
fn scorecard_shows_named_quorum_levels() {
    let mut scenario = small_quorum_example();
    let point = |label: &str, r: u64| json!({ "label": label, "set": { "cluster.replication.r": r } });
    scenario["sweep"] = json!({ "axes": [{ "name": "r", "points": [point("one", 1), point("quorum", 2)] }] });
    let swept = SweepOutput::run(&scenario);
    let labels: Vec<String> = swept.scorecard("scorecard").rows.iter().map(|row| row.labels.join("/")).collect();
    assert_eq!(labels, ["3/one/2", "3/quorum/2"]);
}

/// Returns the instruction counts of `plot` and `report` for `10 * tens` settings. Unlike timings, they do not depend
/// on machine load.
fn drawing_costs(tens: usize) -> [f64; 2] {
    let mut scenario = fixture("sweep-1000");
    scenario["sweep"]["axes"][0]["values"].as_array_mut().expect("a list").truncate(tens);
    let folder = folder(&[("s.json", &scenario.to_string())]);
    folder.run_ok("sweep s.json --out out --quiet");
    ["plot out --all --format svg", "report out"].map(|command| {
        let counted = Command::new("valgrind")
            .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"])
            .arg(tested_program())
            .args(command.split(' '))
            .current_dir(folder.path())
            .output();
        assert!(counted.expect("valgrind starts").status.success(), "{command}");
        let counts = folder.read("counts");
        counts.lines().find_map(|line| line.strip_prefix("summary:")?.trim().parse().ok()).expect("a total")
    })
}

#[test]
#[ignore = "needs valgrind"]
fn drawing_cost_grows_linearly_with_the_number_of_settings() {
    // The overview ends at 70 settings, and over 200 no longer fit into the cache of runs, so all sizes lie between. Compare
    // the cost per added setting, because the large fixed cost of the figures would hide a quadratic term in the totals.
    let [small, medium, large] = [8, 12, 20].map(drawing_costs);
    for command in 0..2 {
        let (early, late) = ((medium[command] - small[command]) / 40.0, (large[command] - medium[command]) / 80.0);
        assert!(late <= 1.065 * early, "instructions for 80, 120 and 200 settings: {small:?}, {medium:?}, {large:?}");
    }
}
