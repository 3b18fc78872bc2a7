//! Tests that a label has the same line style in all figures of one set of results.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::{Figure, FigureChoice, FigureScope, Layout, Results};
use serde_json::{Value as Json, json};

use super::trade_offs::run_sweep;
use crate::common::TestRng;

fn random_axis(rng: &mut TestRng, name: &str) -> (Json, Vec<String>) {
    let (path, mut values) = match name {
        "r" => ("r", rng.pick(&[json!([1, 2, 3]), json!(["one", "quorum", "all"])])),
        "w" => ("w", rng.pick(&[json!([1, 2, 3]), json!(["any", "quorum", "one"])])),
        "rate" => ("clients.app.rate", json!(["200/s", "300/s", "400/s"])),
        _ => ("cluster.reads.order", json!(["random", "least_outstanding"])),
    };
    let items = values.as_array_mut().expect("a list");
    let rotation = rng.between(0, 1) as usize;
    items.rotate_left(rotation);
    let labels = items.iter().map(|value| value.as_str().map_or(value.to_string(), String::from)).collect();
    (json!({ "name": name, "path": path, "values": values }), labels)
}

fn scenario(axes: &[Json]) -> Json {
    json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 4, "replication": { "r": 1, "w": 1 } },
        "network": { "within_region": { "exponential": { "mean": "4ms" } } },
        "clients": [{ "name": "app", "rate": "300/s", "keys": 2 }], "series": ["get.latency.mean"],
        "measure": { "bucket": "250ms" }, "sweep": { "seeds": 2, "axes": axes } })
}

/// Returns the colour and dash pattern of each SVG line that is neither black nor grey.
fn strokes(svg: &str) -> BTreeSet<String> {
    let attribute =
        |line: &str, name: &str| Some(line.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0.to_string());
    let lines = svg.lines().filter(|line| line.starts_with("<polyline") && !line.contains("stroke-width=\"0."));
    let stroke = |line| {
        let colour = attribute(line, "stroke").filter(|colour| colour[1..3] != colour[5..7])?;
        Some(format!("{colour} {}", attribute(line, "stroke-dasharray").unwrap_or("solid".into())))
    };
    lines.filter_map(stroke).collect()
}

/// Returns the built-in figures, and each kind of custom figure grouped by each axis.
fn all_figures(results: &Results, axes: &[&str], only: &[(String, String)]) -> Vec<Figure> {
    let mut scope = FigureScope::default();
    scope.only = only.to_vec();
    let mut figures = results.figures_with(&FigureChoice::All, &scope).expect("they are drawn");
    for by in axes.iter().map(|axis| Some(axis.to_string())).chain([None]) {
        for (y, x, kind) in [
            ("get.latency", None, None),
            ("get.latency.mean", None, None),
            ("get.latency.mean", None, Some("bars")),
            ("get.latency.mean", Some("time"), None),
            ("get.latency.mean", Some("get.throughput"), None),
        ] {
            scope.kind = kind.map(String::from);
            let choice = FigureChoice::Metrics { y: vec![y.into()], x: x.map(String::from), by: by.clone() };
            figures.extend(results.figures_with(&choice, &scope).expect("it is drawn"));
        }
    }
    figures
}

#[test]
#[ignore = "slow: a search"]
fn each_label_has_one_style_across_random_sweeps() {
    let mut labels = 0;
    for seed in 0..6 {
        let mut rng = TestRng::new(seed);
        let mut names = vec!["r", "w", "rate", "order"];
        (0..2).for_each(|_| _ = names.remove(rng.between(0, names.len() as u64 - 1) as usize));
        let (axes, values): (Vec<_>, Vec<_>) = names.iter().map(|name| random_axis(&mut rng, name)).unzip();
        let folder = run_sweep(&scenario(&axes));
        let results = Results::open(folder.join("out")).expect("they were written");
        let mut filters = vec![Vec::new()];
        for (name, values) in names.iter().zip(&values) {
            let pairs =
                |from: usize| values[from..].iter().map(|value| (name.to_string(), value.clone())).collect::<Vec<_>>();
            filters.extend([pairs(1), pairs(values.len() - 1)]);
        }
        let mut seen = BTreeMap::<String, BTreeMap<usize, String>>::new();
        for (only, figure) in filters
            .iter()
            .flat_map(|only| all_figures(&results, &names, only).into_iter().map(move |figure| (only, figure)))
        {
            let lines = BTreeSet::from_iter(figure.styles().into_iter().filter(|(name, _)| !name.is_empty()));
            let styles = BTreeSet::from_iter(lines.iter().map(|(_, style)| style));
            // Trade-off figures may reuse a style, because the lines for R and for W are in different panels.
            assert!(
                styles.len() == lines.len() || figure.name().starts_with("trade-off"),
                "{} with {only:?}: {lines:?}",
                figure.name()
            );
            for (name, style) in lines {
                // `R=quorum`, `r=quorum` and `quorum` are one label to a reader.
                let part = |part: &str| match part.split_once('=') {
                    Some((_, value)) if value.parse::<u8>().is_err() => value.to_string(),
                    _ => part.to_lowercase(),
                };
                let label = BTreeSet::from_iter(name.split(", ").map(part));
                seen.entry(format!("{label:?}")).or_default().insert(style, format!("{} with {only:?}", figure.name()));
            }
        }
        for (label, styles) in &seen {
            assert_eq!(styles.len(), 1, "seed {seed}, {label}: {styles:#?}");
        }
        labels += seen.len();
    }
    assert!(labels > 50, "{labels}");
}

#[test]
#[ignore = "slow"]
fn styles_apply_consistently_to_figures_and_reports() {
    let axes = [
        json!({ "name": "order", "path": "cluster.reads.order", "values": ["random", "least_outstanding"] }),
        random_axis(&mut TestRng::new(0), "rate").0,
    ];
    let mut file = scenario(&axes);
    file["show"] = json!({ "style": ["least_outstanding=green,wedge,spaced", "nobody=red"] });
    let folder = run_sweep(&file);
    for figure in ["--y get.latency --where rate=300/s", "--y get.latency.mean --x clients.app.rate"] {
        let render = |options: &str| {
            folder.run_ok(&format!("plot out {figure} --by order -o f.svg {options}"));
            Vec::from_iter(strokes(&folder.read("f.svg")))
        };
        // Blue, green and pink from the Okabe-Ito palette.
        assert_eq!(render(""), ["#0072b2 solid", "#009e73 12 8"], "{figure}");
        assert_eq!(render("--style random=pink"), ["#009e73 12 8", "#cc79a7 solid"], "{figure}");
        assert_eq!(render("--where cluster.reads.order=least_outstanding"), ["#009e73 12 8"], "{figure}");
    }
    let results = Results::open(folder.join("out")).expect("they were written");
    assert!(results.report().expect("it is made").contains("stroke-dasharray=\"12 8\""));
    let mut figures = results.figures().expect("they are drawn").into_iter();
    assert!(figures.any(|figure| figure.svg(&Layout::default()).expect("it is drawn").contains("\"12 8\"")));
    folder.assert_exit("plot out --format csv", 0, &["show.style: no line is named \"nobody\""]);
    folder.assert_refused("plot out --style random=teal", 2, "a colour (blue, red");
    folder.assert_refused("plot out --style randon=red", 2, "\"random\"");
}
