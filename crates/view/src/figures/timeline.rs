//! Plots a run over time, with its faults shaded.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::plain;
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle, Shade};
use dynamo_sim_plot::group_digits;
use dynamo_sim_results::lookup::{MetricReader, ResultFiles};
use dynamo_sim_results::reader::{Row, RunFiles};
use dynamo_sim_results::summary::FaultOutcome;

use super::common::{axis, finite_value, run_subtitle, series};
use super::metric::choose_scale;

/// A panel's axis, and its columns with their line names.
type PanelSpec = (Axis, &'static [(&'static str, &'static str)]);

/// All panels share a legend, so each name has its own colour, and unnamed lines have another.
const LEGEND: [&str; 3] = ["get", "put", "all operations"];

/// The columns that hold the state at the end of a bucket.
const STATE_COLUMNS: [&str; 2] = ["hints.pending", "divergent_keys"];
const P99_OF_SUCCESSES: [(&str, &str); 2] = [("get.latency_ok.p99_ms", "get"), ("put.latency_ok.p99_ms", "put")];
/// The latency columns of earlier result formats, which have no others.
const P99_OF_ALL: [(&str, &str); 2] = [("get.latency.p99_ms", "get"), ("put.latency.p99_ms", "put")];

fn panel_specs(run: &RunFiles) -> Vec<PanelSpec> {
    let (p99, p99_columns) = if run.timeline.has(P99_OF_SUCCESSES[0].0) {
        ("P99 of successes (ms)", &P99_OF_SUCCESSES)
    } else {
        ("P99, failures included (ms)", &P99_OF_ALL)
    };
    let percent =
        |label: &str, min, max| Axis { least: min, most: max, ..axis(label, Scale::Linear, NumberFormat::Percent) };
    let count = |label: &str| Axis { least: Some(0.0), ..axis(label, Scale::Linear, NumberFormat::Plain) };
    vec![
        (count("Operations per second"), &[("ops.rate_per_s", "all operations")]),
        (axis(p99, Scale::Log, NumberFormat::Milliseconds), p99_columns),
        (percent("Success rate", None, Some(1.0)), &[("get.success", "get"), ("put.success", "put")]),
        (percent("Stale reads", Some(0.0), None), &[("stale.fraction", "")]),
        (count("Pending hints"), &[("hints.pending", "")]),
        (count("Divergent keys"), &[("divergent_keys", "")]),
    ]
}

/// Plots latency, success rate, staleness, hints and divergence per time bucket.
pub(super) fn figure(run: &RunFiles) -> Option<Figure> {
    let mut end = Some(run.values.virtual_ms).filter(|end| end.is_finite()).map(|ms| ms / 1e3);
    let mut rows: Vec<Row> = run.timeline.rows().collect();
    let mut panels = Vec::new();
    let mut notes = Vec::new();
    if let (Some(visible_count), Some(run_end)) = (bucket_count_without_idle_tail(&rows), end) {
        end = finite_value(&rows[visible_count], "at_ms").map(|ms| ms / 1e3);
        rows.truncate(visible_count);
        notes.push(format!("Not drawn: the idle end of the run, up to {} s.", group_digits(&plain(run_end))));
    }
    if let Some(from) = drain_bucket_start(&rows, end) {
        end = Some(from);
        rows.pop();
    }
    for (y, columns) in panel_specs(run) {
        let mut all_series = Vec::new();
        for (column, name) in columns {
            let color = LEGEND.iter().position(|known| known == name).unwrap_or(LEGEND.len());
            let mut points: Vec<Point> = rows
                .iter()
                .filter_map(|row| {
                    let x = finite_value(row, "at_ms")? / 1e3;
                    Some(Point { x, y: finite_value(row, column).unwrap_or(f64::NAN), ..Point::default() })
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
            all_series.push(if STATE_COLUMNS.contains(column) {
                series(*name, color, SeriesStyle::Line, shift_to_bucket_ends(&points))
            } else {
                series(*name, color, SeriesStyle::Step, points)
            });
        }
        let is_count = y.least == Some(0.0);
        let all_zero = !all_series.iter().flat_map(|series| &series.points).any(|point| point.y > 0.0);
        if all_series.is_empty() {
            notes.push(format!("{}: no data.", y.label));
        } else if is_count && all_zero {
            let when = if STATE_COLUMNS.contains(&columns[0].0) { "at the end of" } else { "in" };
            notes.push(format!("{}: not drawn, because the value is 0 {when} every time bucket.", y.label));
        } else {
            panels.push(Panel { title: String::new(), y, series: all_series });
        }
    }
    if panels.is_empty() {
        return None;
    }
    if let Some(p99) = panels.iter_mut().find(|panel| panel.y.scale == Scale::Log) {
        // An axis that spans only the values would make their noise look like events.
        p99.y.scale = choose_scale(p99.series.iter().flat_map(|series| &series.points).map(|point| point.y));
        p99.y.least = if p99.y.scale == Scale::Linear { Some(0.0) } else { None };
        notes.push(
            "Each P99 combines buckets until it covers 1,000 operations (or all that remain), so a step can be \
             wider than a fault."
                .into(),
        );
    }
    let x = axis("Virtual time (s)", Scale::Linear, NumberFormat::Plain);
    Some(Figure {
        name: "timeline".into(),
        title: format!("Run timeline{}", if run.values.faults.is_empty() { "" } else { ", faults shaded" }),
        about: run_subtitle(run, "One value per time bucket. Outcomes are counted when the operation ends."),
        x: Axis { least: Some(0.0), most: end, ..x },
        panels,
        shades: fault_shades(run, end),
        notes,
    })
}

/// Moves each value from the start of its bucket to the end, where it was sampled. The line begins at 0, because a run
/// starts without hints or divergent keys.
fn shift_to_bucket_ends(points: &[Point]) -> Vec<Point> {
    [Point::default()]
        .into_iter()
        .chain(points.windows(2).map(|pair| Point { x: pair[1].x, ..pair[0].clone() }))
        .collect()
}

/// Returns the start of the last bucket in seconds, if it only drains in-flight operations: it is shorter than the
/// previous one, and no operation began in it. Its rate of 0 would look like a collapse.
fn drain_bucket_start(rows: &[Row<'_>], end: Option<f64>) -> Option<f64> {
    let [.., previous, last] = rows else { return None };
    let [previous_start, last_start] = [finite_value(previous, "at_ms")? / 1e3, finite_value(last, "at_ms")? / 1e3];
    let is_idle = |row: &Row<'_>| row.number("ops.rate_per_s").is_none_or(|rate| rate == 0.0);
    if end? - last_start < last_start - previous_start && is_idle(last) && !is_idle(previous) {
        Some(last_start)
    } else {
        None
    }
}

/// Returns how many buckets to draw if the run ends with many idle ones, in which no operation runs and nothing
/// changes. A few are kept to show the final state.
fn bucket_count_without_idle_tail(rows: &[Row<'_>]) -> Option<usize> {
    let last = rows.last()?;
    let last_busy = rows.iter().rposition(|row| {
        let has_load = row.number("ops.rate_per_s").is_some_and(|rate| rate != 0.0);
        let changes_later = STATE_COLUMNS.iter().chain(&["faults"]).any(|column| row.text(column) != last.text(column));
        has_load || changes_later
    });
    let busy_count = last_busy? + 1;
    let visible_count = busy_count + 1 + busy_count / 30;
    (visible_count * 10 < rows.len() * 9).then_some(visible_count)
}

fn fault_shades(run: &RunFiles, end: Option<f64>) -> Vec<Shade> {
    let labels = MetricReader::new(ResultFiles::Run(run)).step_labels();
    let shade = |fault: &FaultOutcome| {
        let from = fault.from_ms / 1e3;
        let to = fault.to_ms.map(|ms| ms / 1e3).or(end).unwrap_or(from);
        let to = end.map_or(to, |end| to.min(end));
        (from <= to).then(|| Shade { from, to, label: labels[&fault.step].clone() })
    };
    let faults = BTreeSet::from_iter(run.values.faults.iter().map(|fault| &fault.step));
    let changes = run.values.shaded.iter().filter(|span| !faults.contains(&span.step)).map(|span| {
        let [from, to] = [span.from_ns, span.to_ns].map(|ns| (ns as f64 / 1e9).min(end.unwrap_or(f64::INFINITY)));
        Shade { from, to, label: labels[&span.step].clone() }
    });
    run.values.faults.iter().filter_map(shade).chain(changes).collect()
}
