//! Tests that tables, grids and figures have the same values and missing values as `summary.json`.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::rows;
use super::table_parser::{Entry, outcome, parse_entries, window};
use crate::common::{Folder, folder, root};

const PERCENTILES: [&str; 3] = ["P50", "P99", "P99.9"];

fn fraction(events: &Json, operations: &Json) -> Option<f64> {
    Some(events.as_f64()? / operations.as_f64()?).filter(|value| value.is_finite())
}

fn operations<'a>(outcome: &'a Json, op: &str) -> &'a Json {
    let mut candidates = outcome["operations"].as_array().into_iter().flatten();
    candidates.find(|operations| operations["op"] == op.replace('-', "_")).unwrap_or(&Json::Null)
}

fn failure_rate(operations: &Json) -> Option<f64> {
    fraction(&operations["failed"], &operations["count"])
}

/// Returns the stored value for a column heading: `Some(None)` if it is missing, and `None` if the column is not
/// compared.
fn stored_value(outcome: &Json, heading: &str, is_fraction: bool) -> Option<Option<f64>> {
    Some(match heading.split_once(' ')? {
        ("stale", "reads") => fraction(&outcome["stale"], &outcome["reads"]),
        ("failed", "ops") => failure_rate(outcome),
        ("failed", op) if is_fraction => failure_rate(operations(outcome, op.trim_end_matches('s'))),
        ("failed", op) => operations(outcome, op.trim_end_matches('s'))["failed"].as_f64(),
        (op, _) if failure_rate(operations(outcome, op)) > Some(0.5) => None,
        (op, "max") => operations(outcome, op)["max_ms"].as_f64(),
        (op, stat) => {
            operations(outcome, op)["latencies_ms"][PERCENTILES.iter().position(|name| *name == stat)?].as_f64()
        }
    })
}

/// Returns a percentile in which failed operations count as slowest. It is infinite if the percentile falls among the
/// failures, or if over 1% of the operations (and at least ten) failed.
fn percentile_with_failures(outcome: &Json, op: &str, stat: &str) -> Option<f64> {
    let stats = operations(outcome, op);
    let index = PERCENTILES.iter().position(|name| *name == stat)?;
    let failed = failure_rate(stats)?;
    if failed > [0.5, 0.01, 0.001][index] || failed > 0.01 && stats["failed"].as_u64() >= Some(10) {
        return Some(f64::INFINITY);
    }
    stats[if failed > 0.0 { "with_failures_ms" } else { "latencies_ms" }][index].as_f64()
}

fn parse_cell(text: &str) -> Option<f64> {
    let text = text.trim_end_matches([' ', '✓', '✗', '?', '*']);
    let cell = Entry { text: text.into(), row: Default::default(), phase: String::new(), heading: String::new() };
    if ["never", "none seen"].contains(&text) { Some(0.0) } else { cell.number() }
}

#[track_caller]
fn assert_close(shown: Option<f64>, stored: Option<f64>, tolerance: f64, context: impl std::fmt::Display) {
    let agree = match (shown, stored) {
        (Some(shown), Some(stored)) => shown == stored || (shown - stored).abs() <= tolerance * shown.min(stored),
        _ => shown == stored,
    };
    assert!(agree, "{shown:?} for {stored:?}: {context}");
}

/// Returns the index of the setting whose values are the longest prefix of a row label.
fn find_setting(summary: &Json, label: &str) -> Option<usize> {
    let label = format!("{} ", label.trim_start_matches(['✓', '✗', '?', ' ']));
    let values = |setting: &Json| -> String {
        setting["values"].as_object().unwrap().values().map(|value| format!("{} ", value.as_str().unwrap())).collect()
    };
    let matching =
        summary["settings"].as_array()?.iter().map(values).enumerate().filter(|(_, prefix)| label.starts_with(prefix));
    matching.max_by_key(|(_, values)| values.len()).map(|(setting, _)| setting)
}

/// Checks a cell that gives one range for all settings, such as `4–4.18`. Returns the number of values that it covers.
fn compare_range(cell: &Entry, clients: &str, summary: &Json) -> usize {
    let settings = 0..summary["settings"].as_array().unwrap().len();
    let windows: Vec<_> = match &cell.phase[..] {
        "" => vec!["before", "during", "after", "all"],
        phase => vec![window(phase)],
    };
    let outcomes =
        settings.flat_map(|setting| windows.iter().map(move |window| outcome(summary, setting, window, clients)));
    let values: Vec<_> = outcomes.filter_map(|outcome| stored_value(outcome, &cell.heading, true)?).collect();
    let Some(ends) = cell.range() else { return 0 };
    // The line below the table need not cover whole runs.
    let is_stored = |end: &f64| values.iter().any(|value| (value - end).abs() <= 0.006 * end);
    let is_within = |value: &f64| (0.994 * ends[0]..=1.006 * ends[1]).contains(value);
    let covers_all = cell.phase.is_empty() || values.iter().all(is_within);
    assert!(values.is_empty() || ends.iter().all(is_stored) && covers_all, "{cell:?} for {values:?}");
    values.len()
}

fn compare_table(screen: &str, summary: &Json) -> usize {
    let has_one_setting = summary["settings"].as_array().is_none_or(|settings| settings.len() == 1);
    let mut count = 0;
    for cell in parse_entries(screen) {
        let mut outcomes = summary["outcomes"].as_array().into_iter().flatten();
        let clients = if outcomes.any(|outcome| outcome["clients"] == cell.row[0]) { &cell.row[0] } else { "" };
        if cell.is_collapsed() {
            count += compare_range(&cell, clients, summary);
            continue;
        }
        let row_outcome = match find_setting(summary, &cell.row[1]) {
            _ if has_one_setting => outcome(summary, 0, window(&cell.row[1]), clients),
            Some(setting) => outcome(summary, setting, window(&cell.phase), clients),
            None => continue,
        };
        // A legend may happen to end below a heading.
        if let Some(value) =
            stored_value(row_outcome, &cell.heading, cell.text.contains('%')).filter(|_| cell.text.len() < 30)
        {
            assert_close(parse_cell(&cell.text), value, 0.006, format_args!("{cell:?}\n{screen}"));
            count += 1;
        }
    }
    count
}

/// Checks the grids of a sweep whose only axes are R and W, each from 1 to 3.
fn compare_grids(screen: &str, summary: &Json) -> usize {
    let mut count = 0;
    for grid in screen.split("\n  N=3, ").skip(1) {
        let header: Vec<_> = grid
            .lines()
            .next()
            .unwrap()
            .split("  ")
            .map(str::trim)
            .filter(|heading_text| !heading_text.is_empty())
            .collect();
        for r in 0..3 {
            let outcome_for_w = |w: usize| outcome(summary, 3 * r + w, window(header[0]), "");
            let mut harm = "stale reads";
            for (heading, text) in header[1..].iter().zip(&rows(grid, &format!("R={}", r + 1))[0]) {
                if heading.starts_with("failed") {
                    harm = "failed ops";
                }
                if let Some((_, w)) = heading.split_once("W=") {
                    let value = stored_value(outcome_for_w(w.parse::<usize>().unwrap() - 1), harm, true).unwrap();
                    assert_close(parse_cell(text), value, 0.006, grid);
                } else {
                    let stat = heading.trim_start_matches("get ");
                    let ms = |w| {
                        if stat == "max" && failure_rate(operations(outcome_for_w(w), "get")) > Some(0.01) {
                            Some(f64::INFINITY)
                        } else if stat == "max" {
                            stored_value(outcome_for_w(w), heading, true)?.or(Some(f64::INFINITY))
                        } else {
                            percentile_with_failures(outcome_for_w(w), "get", stat)
                        }
                    };
                    let shown = if text.ends_with("fail") {
                        Some(f64::INFINITY)
                    } else {
                        parse_cell(text.rsplit('–').next().unwrap())
                    };
                    assert_close(shown, (0..3).filter_map(ms).reduce(f64::max), 0.05, grid);
                }
                count += 1;
            }
        }
    }
    count
}

/// Returns the stored value that a figure's axis label and panel refer to, in the form of `stored_value`.
fn stored_value_for_label(
    summary: &Json,
    setting: usize,
    figure: &str,
    label: &str,
    panel: &str,
) -> Option<Option<f64>> {
    let caption = format!("{panel} {label}").to_lowercase();
    let phases = [
        ("before", "before"),
        ("during the fault", "during"),
        ("during faults", "during"),
        ("after the fault", "after"),
    ];
    let phase = phases.iter().find(|(words, _)| caption.contains(words)).map_or("all", |(_, phase)| phase);
    let phase_outcome = outcome(summary, setting, phase, "");
    let label = label.rsplit(": ").next()?.to_lowercase();
    let (subject, rest) = label.split_once(", ").unwrap_or((&label, ""));
    let stat = rest.split(' ').next()?.to_uppercase();
    let successes_only = figure == "scorecard" && !rest.contains("with failures");
    match subject {
        _ if phase_outcome.is_null() || caption.contains('"') || caption.contains("median") => None,
        "stale reads" => stored_value(phase_outcome, subject, true),
        // A column for one failure reason, such as too few replicas, holds a count.
        "failed operations" if rest.is_empty() || rest.contains("whole run") || rest.contains("fault") => {
            Some(failure_rate(phase_outcome))
        }
        "read latency" if successes_only => stored_value(phase_outcome, &format!("get {stat}"), true),
        "write latency" if successes_only => stored_value(phase_outcome, &format!("put {stat}"), true),
        "read latency" => Some(percentile_with_failures(phase_outcome, "get", &stat)),
        "write latency" => Some(percentile_with_failures(phase_outcome, "put", &stat)),
        _ => None,
    }
}

fn compare_figures(place: &Folder, summary: &Json) -> usize {
    if summary["settings"].as_array().is_none_or(|settings| settings.len() == 1) || summary["outcomes"].is_null() {
        return 0;
    }
    let mut count = 0;
    for figure in ["scorecard", "trade-off", "fault-trade-off", "fault-quorums"] {
        // Not every sweep has each of them.
        if !place.run(&format!("plot out --figure {figure} --format csv -o {figure}")).status.success() {
            continue;
        }
        for (_, bytes) in place.files(figure) {
            for point in csv::Reader::from_reader(&bytes[..]).deserialize::<BTreeMap<String, String>>() {
                let point = point.unwrap();
                let setting = point["setting"].parse().unwrap();
                for (axis, label) in [("x", "x_label"), ("y", "y_label")] {
                    let Some(value) = stored_value_for_label(summary, setting, figure, &point[label], &point["panel"])
                    else {
                        continue;
                    };
                    let [shown, value] = [point[axis].parse().ok(), value].map(|ms| ms.filter(|ms| ms.is_finite()));
                    assert_close(shown, value, 0.003, format_args!("{} {figure}: {point:?}", summary["scenario"]));
                    count += 1;
                }
            }
        }
    }
    count
}

/// Compares the output and the figures of the results in `out` with their summary. Returns how many values were
/// compared in tables and in figures.
pub fn compare_with_summary(place: &Folder, screen: &str) -> [usize; 2] {
    let summary = place.json("out/summary.json");
    let has_grids = screen.contains("\n    R=");
    [if has_grids { 0 } else { compare_table(screen, &summary) }, compare_figures(place, &summary)]
}

#[test]
#[ignore = "slow"]
fn tables_grids_and_figures_match_summary_in_each_phase() {
    for name in ["grid", "nrw"] {
        let place = folder(&[]);
        let screen =
            place.run_ok(&format!("sweep {} -o out", root().join(format!("tests/data/claims/{name}.json")).display()));
        let [in_table, in_figures] = compare_with_summary(&place, &screen);
        let in_grids = compare_grids(&screen, &place.json("out/summary.json"));
        assert!(in_table + in_grids > 50 && in_figures > 150, "{in_table} {in_grids} {in_figures}");
    }
}
