//! A run over time, with its faults shaded.

use super::common::{about_run, axis, finite, series};
use crate::plot::figure::{Axis, Figure, Form, Mark, Panel, Point, Scale, Shade};
use crate::results::reader::RunFiles;

/// A panel: its axis, and the columns with the names of their lines.
type Strip = (Axis, &'static [(&'static str, &'static str)]);

fn strips() -> Vec<Strip> {
    let percent = |label: &str, least, most| Axis { least, most, ..axis(label, Scale::Linear, Form::Percent) };
    let count = |label: &str| Axis { least: Some(0.0), ..axis(label, Scale::Linear, Form::Plain) };
    vec![
        (count("Operations per second"), &[("ops.rate_per_s", "")]),
        (axis("P99 (ms)", Scale::Log, Form::Plain), &[("get.latency.p99_ms", "get"), ("put.latency.p99_ms", "put")]),
        (percent("Success", None, Some(1.0)), &[("get.success", "get"), ("put.success", "put")]),
        (percent("Stale reads", Some(0.0), None), &[("stale.fraction", "")]),
        (count("Hints pending"), &[("hints.pending", "")]),
        (count("Keys whose replicas differ"), &[("divergent_keys", "")]),
    ]
}

/// Latency, success, staleness, hints and divergence by bucket of time.
pub fn timeline(run: &RunFiles) -> Option<Figure> {
    let end = run.summary["virtual_ms"].as_f64().filter(|end| end.is_finite()).map(|ms| ms / 1e3);
    let mut panels = Vec::new();
    let mut notes = Vec::new();
    for (y, columns) in strips() {
        let mut drawn = Vec::new();
        for (color, (column, name)) in columns.iter().enumerate() {
            let mut points: Vec<Point> = run
                .timeline
                .rows()
                .filter_map(|row| {
                    let x = finite(&row, "at_ms")? / 1e3;
                    Some(Point { x, y: finite(&row, column).unwrap_or(f64::NAN), ..Point::default() })
                })
                .collect();
            if points.iter().all(|point| point.y.is_nan()) {
                continue;
            }
            // The last bucket lasts until the end.
            if let (Some(last), Some(end)) = (points.last().cloned(), end)
                && end > last.x
            {
                points.push(Point { x: end, ..last });
            }
            drawn.push(series(*name, color, Mark::Step, points));
        }
        let is_count = y.least == Some(0.0);
        let all_zero = !drawn.iter().flat_map(|series| &series.points).any(|point| point.y > 0.0);
        if drawn.is_empty() {
            notes.push(format!("No panel {:?}: no bucket has a value.", y.label));
        } else if is_count && all_zero {
            notes.push(format!("No panel {:?}: always 0.", y.label));
        } else {
            panels.push(Panel { title: String::new(), y, series: drawn });
        }
    }
    if panels.is_empty() {
        return None;
    }
    if panels.iter().any(|panel| panel.y.label == "P99 (ms)") {
        notes.push("P99 is of as many buckets together as have 1,000 operations.".into());
    }
    let x = axis("Virtual time (s)", Scale::Linear, Form::Plain);
    Some(Figure {
        name: "timeline".into(),
        title: "The run over time, faults shaded".into(),
        about: about_run(run, "One value a bucket of time."),
        x: Axis { least: Some(0.0), most: end, ..x },
        panels,
        shades: shades(run, end),
        notes,
    })
}

fn shades(run: &RunFiles, end: Option<f64>) -> Vec<Shade> {
    let faults = run.summary["faults"].as_array().map_or(&[][..], Vec::as_slice);
    let one = |fault: &serde_json::Value| {
        let from = fault["from_ms"].as_f64()? / 1e3;
        let to = fault["to_ms"].as_f64().map(|ms| ms / 1e3).or(end).unwrap_or(from);
        Some(Shade { from, to, label: fault["step"].as_str().unwrap_or("fault").to_string() })
    };
    faults.iter().filter_map(one).collect()
}
