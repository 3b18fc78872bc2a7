//! Plots how a run's work and data are distributed over its nodes.

use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use dynamo_sim_results::reader::RunFiles;

use super::common::{axis, run_subtitle, series};

const LOAD_METRICS: [(&str, &str); 3] = [
    ("load.share", "Share of requests served"),
    ("coordinator.share", "Share of requests coordinated"),
    ("stored.share", "Share of stored data"),
];

/// Draws one bar per node, and a line at the fraction that perfect balance would give.
pub(super) fn figure(run: &RunFiles) -> Option<Figure> {
    let nodes = &run.values.nodes;
    let names: Vec<String> = nodes.names().map(String::from).collect();
    let mut panels = Vec::new();
    for (metric, label) in LOAD_METRICS {
        let fraction = |index: usize| nodes.0[index].1.get(metric)?.as_f64();
        let points: Vec<Point> = (0..names.len())
            .filter_map(|index| Some(Point { x: index as f64, y: fraction(index)?, ..Point::default() }))
            .collect();
        if points.iter().all(|point| point.y == 0.0) {
            continue;
        }
        let mean = points.iter().map(|point| point.y).sum::<f64>() / points.len() as f64;
        let ends = [-0.5, names.len() as f64 - 0.5];
        let line = ends.map(|x| Point { x, y: mean, ..Point::default() }).to_vec();
        panels.push(Panel {
            title: String::new(),
            y: Axis { least: Some(0.0), ..axis(label, Scale::Linear, NumberFormat::Percent) },
            series: vec![series("", 0, SeriesStyle::Bars, points), series("mean", 6, SeriesStyle::Dashed, line)],
        });
    }
    if panels.is_empty() {
        return None;
    }
    Some(Figure {
        name: "load".into(),
        title: "Load per node".into(),
        about: run_subtitle(run, "One bar per node; the dashed line is the mean."),
        x: axis("Node", Scale::Names(names), NumberFormat::Plain),
        panels,
        shades: Vec::new(),
        notes: Vec::new(),
    })
}
