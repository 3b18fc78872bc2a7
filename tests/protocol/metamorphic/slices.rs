//! Tests that a metric has the same value as a timeline bucket or a window, and as a stored slice or an expectation.

use dynamo_sim::{Query, Results, Scenario};
use dynamo_sim_campaign::runs::scope;
use dynamo_sim_campaign::{Campaign, simulate};
use dynamo_sim_core::measure::Metric;
use serde_json::{Value as Json, json};

use super::generator::{CaseRng, cases, push};
use crate::common::load_text;

/// Generates a scenario with two regions and a second client group whose operations fall exactly on bucket boundaries.
fn random_scenario(rng: &mut CaseRng) -> Json {
    let mut scenario = rng.scenario_for_store(None);
    let mut other = rng.choose_json(json!([
        { "mix": { "get": 1, "update": 1, "delete": 1 }, "retries": 2, "timeout": "300ms" },
        { "mix": { "write_then_read": 1 }, "keys": "new" },
        { "mix": { "get": 1 }, "fan_out": 3 },
        { "mix": { "update": 1 }, "one_at_a_time": true, "location": "region:b" }
    ]));
    for (field, value) in [("name", json!("other")), ("count", json!(3)), ("start", json!("750ms"))] {
        other[field] = value;
    }
    other["arrival"] = json!({ "open": { "rate": "40/s", "spacing": "even" } });
    push(&mut scenario["clients"], other);
    scenario["cluster"]["regions"] = json!(["a", "b"]);
    scenario["cluster"]["racks"] = json!(2);
    scenario["network"]["between_regions"] = json!("5ms");
    scenario["settle"] = json!(rng.choose(&["0s", "2s"]));
    if rng.in_range(0..=2) == 0 {
        rng.add_membership_change(&mut scenario);
    }
    scenario
}

fn assert_buckets_equal_windows(count: u64) {
    let parts = ["", " of other", " of region:b", " at n2"];
    let names = Metric::all()
        .into_iter()
        .filter(Metric::has_windows)
        .flat_map(|metric| parts.map(|part| format!("{metric}{part}")));
    let series: Vec<Query> = names.filter_map(|name| name.parse().ok()).collect();
    for mut rng in cases(count) {
        let mut scenario = random_scenario(&mut rng);
        let digest = super::run(&scenario, &[]).end().digest;
        let (length, end): (u32, u32) =
            (rng.choose(&[250, 1_000, 1_750]), if scenario["settle"] == "0s" { 6_000 } else { 8_000 });
        scenario["measure"] = json!({ "bucket": format!("{length}ms"), "load_window": "500ms" });
        for bucket in 0..end.div_ceil(length) {
            let [from, to] = [bucket, bucket + 1].map(|index| format!("{}ms", end.min(index * length)));
            scenario["windows"][format!("b{bucket}")] = json!({ "from": from, "to": to });
        }
        let series_json = Json::from_iter(series.iter().map(Query::to_string)).to_string();
        let campaign = Campaign::from_scenario(load_text(&scenario.to_string(), &[("series", &series_json)]), None)
            .expect("it is valid");
        let (config, _) = campaign.config(0, rng.seed).expect("it makes a run");
        let run = simulate(&config, 0, &campaign.checks, true).measured.expect("all is kept");
        assert_eq!((run.end().digest, run.series().len()), (digest, series.len()));
        let mut nonzero = 0;
        for (query, values) in series.iter().zip(run.series()) {
            assert_eq!(values.len() as u32, end.div_ceil(length));
            for (bucket, found) in values.iter().enumerate() {
                let mut narrow = query.narrow.clone();
                narrow.window = Some(format!("b{bucket}"));
                let window_value = run.value(&query.metric, &scope(&config, &narrow).expect("it has these parts"));
                assert_eq!(found.value, window_value, "{query}, bucket {bucket}\n{scenario}");
                nonzero += usize::from(window_value.number() > Some(0.0));
            }
        }
        assert!(nonzero > 300, "{nonzero} values are above 0\n{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn bucket_equals_window_with_same_bounds() {
    assert_buckets_equal_windows(12);
}

fn value(results: &Results, name: &str) -> Option<f64> {
    results.values(name).expect("it is stored").first()?.value
}

#[test]
#[ignore = "slow"]
fn sliced_metric_equals_expectation_with_same_filter() {
    for mut rng in cases(4) {
        let mut scenario = random_scenario(&mut rng);
        scenario["windows"] = json!({ "early": { "from": "1s", "to": "3s" } });
        let plain = Scenario::from_text(&scenario.to_string()).expect("it is text");
        let (mut with_expectations, mut names) = (plain.clone(), Vec::new());
        for (metric, bound) in
            [("ops.success", "0"), ("get.count", "0"), ("get.latency_ok.mean", "0ms"), ("stale.reads", "0")]
        {
            for clients in ["", "of app", "of region:a", "of region:b"] {
                let name = format!("{metric} in {} {clients}", rng.choose(&["all", "during", "early"]));
                with_expectations = with_expectations.require(&format!("{name} >= {bound}")).expect("it is a bound");
                names.push(name);
            }
        }
        let (run, sweep) = (plain.run().expect("it runs"), plain.sweep().expect("it runs"));
        let expected = with_expectations.run().expect("it runs").expectations();
        assert!(expected.iter().filter(|expectation| expectation.value > Some(0.0)).count() >= 8);
        for (name, expected) in names.iter().zip(expected) {
            let decimals = |value: Option<f64>| value.map(|value| format!("{value:.6}"));
            for results in [&*run, &*sweep] {
                assert_eq!(decimals(value(results, name)), decimals(expected.value), "{name}\n{scenario}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn region_and_group_counts_sum_to_totals() {
    for mut rng in cases(4) {
        let scenario = random_scenario(&mut rng);
        let sweep = Scenario::from_text(&scenario.to_string()).and_then(|parsed| parsed.sweep()).expect("it runs");
        let unsliced = super::run(&scenario, &[]);
        for metric in ["ops.count", "put.count", "ops.failures.timeout", "stale.reads"] {
            for parts in [["region:a", "region:b"], ["app", "other"]] {
                let sum = |window| {
                    parts
                        .iter()
                        .filter_map(|part| value(&sweep, &format!("{metric} in {window} of {part}")))
                        .sum::<f64>()
                };
                assert_eq!(sum("all"), super::metric(&unsliced, metric), "{metric}\n{scenario}");
                assert_eq!(Some(sum("during")), value(&sweep, &format!("{metric} in during")), "{metric}\n{scenario}");
            }
        }
    }
}
