//! Checks metrics against the analytically derived cases in `tests/data/metrics/`.
//!
//! A case has a derivation (`about`), a patch to `base.json` (`with`, where null removes a field) and its `values`:
//! a number, `"0.5 ± 0.1"`, `"≥ 4"`, `"never"`, `"off"`, or `"none"` and `"too few"` for no value.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::{Scenario, Status};
use dynamo_sim_core::measure::{Metric, Unit};
use rayon::prelude::*;
use serde_json::{Value as Json, json};

use crate::common::{json_files, read, read_json, root};

/// Metrics whose exact cases are separate tests: metric path prefix, file and test name.
const TESTED_ELSEWHERE: [(&str, &str, &str); 6] = [
    ("levels.", "protocol/policies/levels.rs", "level_is_chosen_per_retry_but_not_per_hedge"),
    ("<risk>", "commands/nines/exact_values.rs", "estimates_match_the_exact_values"),
    ("<op>.slower_than(T)", "results/metrics/deadlines.rs", "fraction_over_a_deadline_matches_a_recount"),
    ("user.<name>", "results/metrics/user_metrics.rs", "recomputed_stale_fraction_equals_the_built_in"),
    ("messages.transfer", "validation/metrics/recount.rs", "transfer_metrics_match_observed_messages"),
    ("bytes.transfer", "validation/metrics/recount.rs", "transfer_metrics_match_observed_messages"),
];

/// Metrics that are nonzero only if the simulator has a bug.
const BUG_INDICATORS: [&str; 2] = ["lost.truncation", "lost.unexplained"];

fn cases() -> Vec<Json> {
    let files = json_files(root().join("tests/data/metrics")).into_iter().filter(|path| !path.ends_with("base.json"));
    files.flat_map(|path| read_json(path).as_array().unwrap().clone()).collect()
}

fn patch(file: &mut Json, changes: &Json) {
    let Some(changes) = changes.as_object() else { return *file = changes.clone() };
    if !file.is_object() {
        *file = json!({});
    }
    for (field, value) in changes {
        match value {
            Json::Null => _ = file.as_object_mut().unwrap().remove(field),
            _ => patch(&mut file[field], value),
        }
    }
}

fn matches_expected(cell: &Json, expected: &Json) -> bool {
    let is_near = |key: &str, value: f64, tolerance: Option<f64>| {
        cell[key].as_f64().is_some_and(|actual| (actual - value).abs() <= tolerance.unwrap_or(1e-6 + 2e-6 * value))
    };
    match expected.as_str() {
        None => is_near("value", expected.as_f64().unwrap(), None),
        Some("never") => cell["never"] == true && cell["at_least"].is_null(),
        Some("off") => *cell == json!({ "off": true }),
        Some("too few") => *cell == json!({ "too_few": true }),
        Some("none") => *cell == json!({}) || *cell == json!({ "no_event": true }),
        Some(text) => {
            let (key, text) = text.strip_prefix("≥ ").map_or(("value", text), |rest| ("at_least", rest));
            is_near(
                key,
                parse_number(text).unwrap(),
                text.split_once(" ± ").map(|(_, tolerance)| tolerance.parse().unwrap()),
            )
        }
    }
}

/// Parses the number in an expected value, ignoring `≥` and the tolerance.
fn parse_number(text: &str) -> Option<f64> {
    text.trim_start_matches(['"', '≥', ' ']).split([' ', '"']).next()?.parse().ok()
}

fn find_mismatches(case: &Json) -> Vec<String> {
    let mut file = read_json(root().join("tests/data/metrics/base.json"));
    patch(&mut file, &case["with"]);
    let values = case["values"].as_object().unwrap();
    let scenario = Scenario::from_text(&file.to_string());
    let scenario = scenario.and_then(|scenario| values.keys().try_fold(scenario, |scenario, name| scenario.show(name)));
    let summary: Json = match scenario.and_then(|scenario| scenario.run()) {
        Ok(run) if run.status() == Status::Passed => {
            serde_json::from_slice(&run.file("summary.json").unwrap()).unwrap()
        }
        Ok(run) => return vec![format!("{}: {}", case["about"], run.text(120))],
        Err(error) => return vec![format!("{}: {error}", case["about"])],
    };
    let name =
        |column: &Json| format!("{} {}", column["of"].as_str().unwrap(), column["narrowed"].as_str().unwrap_or(""));
    let wrong = values.iter().filter_map(|(metric, expected)| {
        let cell =
            &summary["columns"].as_array()?.iter().find(|column| name(column).trim() == metric).unwrap()["cells"][0];
        (!matches_expected(cell, expected)).then(|| format!("{metric} is {cell}, not {expected}. {}", case["about"]))
    });
    wrong.collect()
}

#[test]
fn metrics_match_exact_cases() {
    let wrong: Vec<String> = cases().par_iter().flat_map(find_mismatches).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Recursively collects the exact metric values expected by a mechanism test scenario.
fn collect_expected_values(json: &Json, all: &mut Vec<(String, Json)>) {
    let exact = json.get("equals").or(json.get("close_to"));
    all.extend(json["metric"].as_str().zip(exact).map(|(name, value)| (name.into(), value.clone())));
    let inner =
        json.as_array().into_iter().flatten().chain(json.as_object().into_iter().flat_map(|object| object.values()));
    inner.for_each(|inner| collect_expected_values(inner, all));
}

/// Returns the distinct values that the cases expect for each metric.
fn covered_values() -> BTreeMap<Metric, BTreeSet<String>> {
    let mut all: Vec<_> = cases().iter().flat_map(|case| case["values"].as_object().unwrap().clone()).collect();
    json_files(root().join("tests/data/mechanisms"))
        .iter()
        .for_each(|path| collect_expected_values(&read_json(path), &mut all));
    let mut values: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (name, value) in all.iter().filter(|(_, value)| !matches!(value.as_str(), Some("none" | "too few" | "off"))) {
        let metric = Metric::from_path(name.split(' ').next().unwrap()).unwrap_or_else(|| panic!("{name} is unknown"));
        values.entry(metric.row()).or_default().insert(value.to_string());
    }
    values
}

/// Returns whether a metric belongs to a table row such as `<op>.latency.<stat>` or `fresh_at(T)`.
fn matches_row(metric: &Metric, row: &str) -> bool {
    let parts = |path: &str| path.split(['.', '(', '@', ')']).map(String::from).collect::<Vec<_>>();
    let path = metric.to_string();
    let (actual, pattern) = (parts(&path), parts(row));
    let is_placeholder = |part: &str| part.starts_with('<') || part == "T" || part == "K";
    let has_own_row = || path != row && Metric::rows().iter().any(|(other, ..)| *other == path);
    actual.len() == pattern.len()
        && actual.iter().zip(&pattern).all(|(actual, expected)| actual == expected || is_placeholder(expected))
        && !has_own_row()
}

/// Each table row needs two distinct exact values, and each separate counter within a row needs a nonzero one.
#[test]
fn every_metric_is_covered_by_exact_cases() {
    let covered = covered_values();
    let is_linked = |path: &str| TESTED_ELSEWHERE.iter().any(|(start, ..)| path.starts_with(start));
    let mut missing = Vec::new();
    for (row, ..) in Metric::rows().into_iter().filter(|(row, ..)| !is_linked(row)) {
        let values = covered.iter().filter(|(metric, _)| matches_row(metric, &row)).flat_map(|(_, values)| values);
        missing.extend((BTreeSet::from_iter(values).len() < 2).then_some(row));
    }
    // In these metrics, the variable path segment selects a separate counter, not a statistic or operation kind.
    let is_separate_counter = |metric: &Metric| {
        use Metric::*;
        matches!(metric, Lost(_) | Hints(_) | AntiEntropy(_) | Messages(_) | Bytes(_) | SessionViolations(_))
    };
    for metric in Metric::all().into_iter().filter(is_separate_counter) {
        let (path, is_covered) =
            (metric.to_string(), covered.get(&metric).is_some_and(|all| all.iter().any(|value| value != "0")));
        missing.extend((!is_covered && !is_linked(&path) && !BUG_INDICATORS.contains(&&path[..])).then_some(path));
    }
    assert!(missing.is_empty(), "add cases to tests/data/metrics/ for {missing:?}");
    for (_, file, test) in TESTED_ELSEWHERE {
        assert!(read(root().join("tests").join(file)).contains(&format!("fn {test}(")), "{file} lacks {test}");
    }
}

/// Each such metric needs a case of at least two hours or 1,100 versions, to show that large values are not capped. For
/// a distribution, that case must be a percentile, because a histogram's upper limit affects only percentiles.
#[test]
fn every_duration_and_version_count_has_large_case() {
    let cases = read_json(root().join("tests/data/metrics/large.json"));
    let is_large = |(name, value): (&String, &Json)| {
        let metric = Metric::from_path(name).unwrap();
        let size = match metric {
            Metric::WithinVersions(versions) | Metric::SiblingsShare(versions) => versions.0 as f64 / 1_100.0,
            Metric::WithinVersionsAt(_, after) => after.0.as_secs() / 7_200.0,
            _ => parse_number(&value.to_string())? / if metric.unit() == Unit::Ms { 7.2e6 } else { 1_100.0 },
        };
        let is_percentile = metric.quantile().is_some_and(|q| q < 1.0);
        (size >= 1.0 && (is_percentile || metric.distribution().is_none())).then_some(metric)
    };
    let values = cases.as_array().unwrap().iter().flat_map(|case| case["values"].as_object().unwrap());
    let large: Vec<_> = values.filter_map(is_large).collect();
    let counts_versions =
        |row: &str| row.contains("versions") || ["siblings.<stat>", "siblings.share(K)"].contains(&row);
    let rows = Metric::rows().into_iter().filter(|(row, unit, _)| *unit == Unit::Ms || counts_versions(row));
    let missing: Vec<_> = rows.filter(|(row, ..)| !large.iter().any(|metric| matches_row(metric, row))).collect();
    assert!(missing.is_empty(), "add cases to tests/data/metrics/large.json for {missing:?}");
}
