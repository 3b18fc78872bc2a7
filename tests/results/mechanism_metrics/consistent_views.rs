//! Tests that the metrics of a topic (a mechanism, such as `hints`) have the same values in terminal output, summaries,
//! HTML reports and figures.
//!
//! `python/tests/test_topics.py` checks the same scenarios from Python.

use std::collections::BTreeMap;

use dynamo_sim_core::measure::humanize::{compact_number, duration_ms, precise_percent};
use dynamo_sim_core::measure::{Metric, Topic, Unit};
use serde_json::Value as Json;

use super::{TOPICS, page_data, topic_line};
use crate::common::{folder, read, root};

/// Positive, finite values by metric path.
type MetricValues = BTreeMap<String, f64>;

fn positive_values(pairs: impl Iterator<Item = (String, Option<f64>)>) -> MetricValues {
    pairs.filter_map(|(name, value)| Some((name, value.filter(|value| value.is_finite() && *value > 0.0)?))).collect()
}

fn summary_values(summary: &Json) -> MetricValues {
    let columns = summary["columns"].as_array().unwrap().iter();
    let visible = columns.filter(|column| column["asked"] == true && column["is_hidden"] != true);
    positive_values(visible.map(|column| (column["of"].as_str().unwrap().into(), column["cells"][0]["value"].as_f64())))
}

fn page_values(page: &Json) -> MetricValues {
    let columns = page["asked"].as_array().unwrap().iter();
    positive_values(columns.map(|column| (column["name"].as_str().unwrap().into(), column["cells"][0][0].as_f64())))
}

#[track_caller]
fn assert_same(found: &MetricValues, expected: &MetricValues, scenario: &str) {
    assert!(found.keys().eq(expected.keys()), "{found:?}\n{expected:?}\n{scenario}");
    for (name, value) in expected {
        assert!((found[name] - value).abs() <= 1e-6 + 1e-3 * value, "{name}: {} and {value}\n{scenario}", found[name]);
    }
}

/// Formats a value as a topic line does, without its time unit.
fn format_value(metric: &Metric, value: f64) -> String {
    match metric.unit() {
        Unit::Ms => duration_ms(value).split(' ').next().unwrap().into(),
        Unit::Fraction => precise_percent(value),
        _ => compact_number(value),
    }
}

fn assert_line_has_only_known_values(text: &str, topic: Topic, numbers: &MetricValues, summary: &Json) {
    let mut allowed = vec!["0".to_string()];
    for metric in topic.metrics() {
        allowed.extend(numbers.get(&metric.to_string()).map(|value| format_value(&metric, *value)));
    }
    allowed.extend(summary["windows"]["during"]["stand_ins.fraction"].as_f64().map(precise_percent));

    for word in text.replace("under 1.01", "1").split(' ').map(|word| word.trim_matches(['(', ')', ',', ';'])) {
        if word.starts_with(|first: char| first.is_ascii_digit()) {
            assert!(allowed.iter().any(|number| number == word), "{word} of {text:?} is not in {allowed:?}");
        }
    }
}

fn assert_views_agree(scenario: &str) {
    let place = folder(&[("s.json", scenario)]);
    let show = format!("--show {}", TOPICS.join(","));
    let screen = place.run_ok(&format!("run s.json {show} -o run"));
    let summary = place.json("run/summary.json");
    let numbers = summary_values(&summary);
    place.run_ok(&format!("sweep s.json --seeds 1 {show} -o sweep"));
    assert_same(&summary_values(&place.json("sweep/summary.json")), &numbers, scenario);

    let page = page_data(&place, &format!("run {show}"));
    assert_same(&page_values(&page), &numbers, scenario);
    for entry in page["topics"].as_array().unwrap() {
        assert_eq!(entry[1], topic_line(&screen, entry[0].as_str().unwrap()));
    }

    let mut plotted = MetricValues::new();
    for &topic in Topic::ALL {
        assert_line_has_only_known_values(&topic_line(&screen, topic.name()), topic, &numbers, &summary);
        place.run_ok(&format!("plot sweep --y {} -o figure.csv", topic.name()));
        plotted.extend(positive_values(place.table("figure.csv").iter().map(|bar| {
            let metric = topic.metrics().into_iter().find(|metric| topic.heading(metric) == Some(&bar["panel"]));
            (metric.unwrap().to_string(), bar["x"].parse().ok())
        })));
    }
    assert_same(&plotted, &numbers, scenario);
}

fn scenarios() -> String {
    read(root().join("tests/data/topics/varied.jsonl"))
}

#[test]
fn views_agree_for_a_partition() {
    assert_views_agree(scenarios().lines().next().unwrap());
}

#[test]
#[ignore = "slow"]
fn views_agree_for_varied_scenarios() {
    scenarios().lines().skip(1).for_each(assert_views_agree);
}
