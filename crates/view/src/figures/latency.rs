//! Plots a run's latency as the fraction of operations that are slower (a complementary CDF), which shows the tail.

use dynamo_sim_plot::figure::{Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use dynamo_sim_results::reader::RunFiles;

use super::common::{OPERATIONS, axis, pluralize_op, run_subtitle, series};

pub(super) fn run_figure(run: &RunFiles) -> Option<Figure> {
    let mut lines = Vec::new();
    for (color, op) in OPERATIONS.iter().enumerate() {
        let points: Vec<_> =
            run.latency_ccdf(op).into_iter().map(|[x, y]| Point { x, y, ..Point::default() }).collect();
        if !points.is_empty() {
            lines.push(series(pluralize_op(op), color, SeriesStyle::Line, points));
        }
    }
    if lines.is_empty() {
        return None;
    }

    let y = axis("Fraction of operations above this latency", Scale::Log, NumberFormat::Percent);
    Some(Figure {
        name: "latency".into(),
        title: "Latency distribution".into(),
        about: run_subtitle(run, "Successful operations only; each line ends where fewer than ten samples remain."),
        x: axis("Latency (ms)", Scale::Log, NumberFormat::Milliseconds),
        panels: vec![Panel { title: String::new(), y, series: lines }],
        shades: Vec::new(),
        notes: Vec::new(),
    })
}
