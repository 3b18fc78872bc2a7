//! A number is the same however it is asked for: as a bucket or a window, as a stored slice or an expectation.

use dynamo_sim::campaign::play::scope;
use dynamo_sim::campaign::{Campaign, simulate};
use dynamo_sim::measure::Metric;
use dynamo_sim::{Query, Results, Scenario};
use serde_json::{Value as Json, json};

use super::generator::{Draws, cases, push};
use crate::common::load_text;

/// With two regions, and a second group whose operations are due exactly at the ends of buckets.
fn drawn(draws: &mut Draws) -> Json {
    let mut scenario = draws.scenario_of(None);
    let mut other = draws.choice(json!([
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
    scenario["settle"] = json!(draws.one_of(&["0s", "2s"]));
    if draws.number(0..=2) == 0 {
        draws.change_members(&mut scenario);
    }
    scenario
}

fn buckets_equal_windows(count: u64) {
    let parts = ["", " of other", " of region:b", " at n2"];
    let names =
        Metric::all().into_iter().filter(Metric::has_windows).flat_map(|one| parts.map(|part| format!("{one}{part}")));
    let series: Vec<Query> = names.filter_map(|name| name.parse().ok()).collect();
    for mut draws in cases(count) {
        let mut scenario = drawn(&mut draws);
        let digest = super::run(&scenario, &[]).end().digest;
        let (length, end): (u32, u32) =
            (draws.one_of(&[250, 1_000, 1_750]), if scenario["settle"] == "0s" { 6_000 } else { 8_000 });
        scenario["measure"] = json!({ "bucket": format!("{length}ms"), "load_window": "500ms" });
        for bucket in 0..end.div_ceil(length) {
            let [from, to] = [bucket, bucket + 1].map(|at| format!("{}ms", end.min(at * length)));
            scenario["windows"][format!("b{bucket}")] = json!({ "from": from, "to": to });
        }
        let all = Json::from_iter(series.iter().map(Query::to_string)).to_string();
        let campaign = Campaign::new(load_text(&scenario.to_string(), &[("series", &all)]), None).expect("it is valid");
        let (config, _) = campaign.config(0, draws.seed).expect("it makes a run");
        let run = simulate(&config, 0, &campaign.wanted, true).measured.expect("all is kept");
        assert_eq!((run.end().digest, run.series().len()), (digest, series.len()));
        let mut nonzero = 0;
        for (query, values) in series.iter().zip(run.series()) {
            assert_eq!(values.len() as u32, end.div_ceil(length));
            for (bucket, found) in values.iter().enumerate() {
                let mut narrow = query.narrow.clone();
                narrow.window = Some(format!("b{bucket}"));
                let of_window = run.value(&query.metric, &scope(&config, &narrow).expect("it has these parts"));
                assert_eq!(found.value, of_window, "{query}, bucket {bucket}\n{scenario}");
                nonzero += usize::from(of_window.number() > Some(0.0));
            }
        }
        assert!(nonzero > 300, "{nonzero} values are above 0\n{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn a_bucket_equals_the_window_with_the_same_ends() {
    buckets_equal_windows(12);
}

fn value(results: &Results, name: &str) -> Option<f64> {
    results.values(name).expect("it is stored").first()?.value
}

#[test]
#[ignore = "slow"]
fn a_metric_by_window_or_group_equals_the_expectation_with_the_same_filter() {
    for mut draws in cases(4) {
        let mut scenario = drawn(&mut draws);
        scenario["windows"] = json!({ "early": { "from": "1s", "to": "3s" } });
        let plain = Scenario::from_text(&scenario.to_string()).expect("it is text");
        let (mut expecting, mut names) = (plain.clone(), Vec::new());
        for (metric, bound) in
            [("ops.success", "0"), ("get.count", "0"), ("get.latency_ok.mean", "0ms"), ("stale.reads", "0")]
        {
            for clients in ["", "of app", "of region:a", "of region:b"] {
                let name = format!("{metric} in {} {clients}", draws.one_of(&["all", "during", "early"]));
                expecting = expecting.require(&format!("{name} >= {bound}")).expect("it is a bound");
                names.push(name);
            }
        }
        let (run, sweep) = (plain.run().expect("it runs"), plain.sweep().expect("it runs"));
        let expected = expecting.run().expect("it runs").expectations();
        assert!(expected.iter().filter(|one| one.value > Some(0.0)).count() >= 8);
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
fn the_counts_of_regions_and_of_groups_add_up_to_those_of_a_run_without_them() {
    for mut draws in cases(4) {
        let scenario = drawn(&mut draws);
        let sweep = Scenario::from_text(&scenario.to_string()).and_then(|one| one.sweep()).expect("it runs");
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
