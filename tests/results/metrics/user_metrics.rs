//! Tests metrics that a user's function computes from the operations of each run.

use std::sync::Arc;

use dynamo_sim::{Coverage, Destination, Error, Existing, Scenario, Shard, Threads, UserMetric, UserValue};
use serde_json::json;

use super::{assert_output, plotted_values};
use crate::common::{Folder, assert_same_files, folder};

const SCENARIO: &str = r#"{ "version": 2, "name": "shop", "warmup": "200ms", "duration": "1s",
  "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1, "quorum": "strict" } },
  "network": { "within_region": { "exponential": { "mean": "10ms" } } },
  "clients": [ { "count": 5, "rate": "400/s", "keys": 3, "mix": { "get": 1, "put": 1 } } ],
  "sweep": { "seeds": 5, "axes": { "w": [1, 2] } } }"#;

fn stale(code: &str) -> UserMetric {
    let metric = UserMetric::new("stale_fraction", code, |operations| {
        let reads: Vec<bool> = operations.rows().filter(|row| row.measured).filter_map(|row| row.stale).collect();
        UserValue::Ratio(reads.iter().filter(|is_stale| **is_stale).count() as f64, reads.len() as f64)
    });
    metric.unwrap().lower_is_better()
}

fn scenario(place: &Folder) -> Scenario {
    Scenario::load(place.join("s.json")).unwrap()
}

fn project() -> Folder {
    folder(&[("s.json", SCENARIO)])
}

/// Returns the value and interval of a metric in each setting of the results in `out`.
fn estimates(place: &Folder, metric: &str) -> Vec<[f64; 3]> {
    place.run_ok(&format!("plot out --kind table --y {metric} -o table.csv"));
    let estimate = |row: &std::collections::BTreeMap<String, String>| {
        ["", ".low", ".high"].map(|suffix| row[&format!("{metric}{suffix}")].parse().unwrap())
    };
    place.table("table.csv").iter().map(estimate).collect()
}

#[test]
fn recomputed_stale_fraction_equals_the_built_in() {
    let place = project();
    let sweep = |jobs, out| {
        let scenario = scenario(&place).metric(stale("1")).host(Arc::new(Threads(jobs)));
        scenario.validate().unwrap().sweep_into(place.join(out)).unwrap()
    };
    assert_eq!(sweep(1, "out").digests(), scenario(&place).sweep().unwrap().digests());
    sweep(2, "parallel");
    assert_same_files(&place.files("out"), &place.files("parallel"));

    let built_in = estimates(&place, "stale.fraction");
    assert!(built_in.iter().all(|[value, low, high]| 0.0 < *low && low < value && value < high), "{built_in:?}");
    assert_eq!(estimates(&place, "user.stale_fraction"), built_in);
    assert_eq!(
        plotted_values(&place, "--y user.stale_fraction --x w", &[]),
        plotted_values(&place, "--y stale.fraction --x w", &[])
    );
    let latex_numbers = |metric: &str| {
        place.run_ok(&format!("plot out --kind table --y {metric} -o table.tex"));
        let text = place.read("table.tex");
        let rows = text.lines().filter(|line| line.starts_with(['1', '2']));
        rows.map(String::from).collect::<Vec<_>>()
    };
    assert_eq!(latex_numbers("user.stale_fraction"), latex_numbers("stale.fraction"));
    assert_eq!(latex_numbers("user.stale_fraction").len(), 2);
    assert_output(&place, "plot out --y user.other --x w", 2, &["user.stale_fraction"]);
    assert_output(&place, "replay out --setting 0 --seed 1 --verify", 0, &[]);
}

#[test]
fn numbers_get_a_mean_and_a_t_interval() {
    let place = project();
    let surplus =
        UserMetric::new("surplus", "", |operations| UserValue::Number(operations.rows().len() as f64 - 500.0));
    let nothing = UserMetric::new("nothing", "", |_| UserValue::Ratio(0.0, 0.0));
    let plan = scenario(&place).metric(surplus.unwrap()).metric(nothing.unwrap()).validate().unwrap();
    let sweep = plan.sweep_into(place.join("out")).unwrap();
    assert!(sweep.values("user.nothing").unwrap().iter().all(|run| run.value.is_none()));

    let values: Vec<f64> = sweep.values("user.surplus").unwrap()[..5].iter().map(|run| run.value.unwrap()).collect();
    let mean = values.iter().sum::<f64>() / 5.0;
    let error = (values.iter().map(|value| (value - mean) * (value - mean)).sum::<f64>() / 4.0 / 5.0).sqrt();
    // About 400 operations leave a negative surplus. Student's t with four degrees of freedom is 2.7764.
    let expected = [mean, mean - 2.7764 * error, mean + 2.7764 * error];
    let found = estimates(&place, "user.surplus")[0];
    assert!(mean < 0.0 && found.iter().zip(expected).all(|(a, b)| (a - b).abs() < 0.01), "{found:?} {expected:?}");
    assert!((plotted_values(&place, "--y user.surplus --x w", &[])[0] - mean).abs() < 0.01);
    place.run_ok("plot out --kind table --y user.surplus -o table.md");
    let table = place.read("table.md").replace('−', "-");
    let interval = table.lines().find(|line| line.starts_with("| 1")).unwrap().split(['(', ')']).nth(1).unwrap();
    let ends: Vec<f64> = interval.split(" to ").map(|end| end.parse().unwrap()).collect();
    assert!((ends[0] - expected[1]).abs() < 1.0 && (ends[1] - expected[2]).abs() < 1.0, "{table}");
    assert_output(&place, "choose out --require user.surplus>=0", 1, &[]);
    assert_output(&place, "choose out --require user.surplus<=0", 0, &[]);
}

#[test]
fn shards_merge_without_the_function_unless_one_lacks_the_metric() {
    let place = project();
    let with_metric = scenario(&place).metric(stale("1")).validate().unwrap();
    with_metric.sweep_into(place.join("whole")).unwrap();
    for number in [1, 2] {
        with_metric.shard_into(Shard::new(number, 2).unwrap(), place.join(&format!("shard-{number}"))).unwrap();
    }
    place.run_ok("merge s.json shard-1 shard-2 -o merged");
    assert_same_files(&place.files("whole"), &place.files("merged"));

    let plain = scenario(&place).validate().unwrap();
    let changed = scenario(&place).metric(stale("2")).validate().unwrap();
    for (plan, name) in [(&plain, "plain"), (&changed, "changed")] {
        plan.shard_into(Shard::new(1, 2).unwrap(), place.join(name)).unwrap();
        let error = plain.merge(&[name, "shard-2"].map(|name| place.join(name)), Coverage::Complete, place.join("out"));
        assert!(matches!(&error, Err(Error::Stored { reason, .. }) if reason.contains("user.stale_fraction")));
    }
}

#[test]
fn failing_function_keeps_finished_runs_for_the_same_code() {
    let place = project();
    let resumed = || Destination::new(place.join("out")).existing(Existing::ResumeIfInterrupted);
    let sweep = |scenario: Scenario| scenario.host(Arc::new(Threads(1))).validate().unwrap().sweep_into(resumed());
    let last_digest = scenario(&place).sweep().unwrap().digests().pop().unwrap();
    let flaky = |fails: bool| {
        let last_digest = last_digest.clone();
        let metric = UserMetric::fallible("flaky", "", move |operations| {
            let is_last = format!("{:032x}", operations.digest()) == last_digest;
            // The value shows whether a run was kept from the first attempt.
            if fails && is_last { Err("is unwell".into()) } else { Ok(UserValue::Number(fails.into())) }
        });
        scenario(&place).metric(metric.unwrap())
    };

    let Err(Error::Metric(message)) = sweep(flaky(true)) else { panic!("the function fails") };
    assert!(["user.flaky", "setting 1", "w=2", "seed 5"].iter().all(|part| message.contains(part)), "{message}");
    for other in [scenario(&place), flaky(false).metric(stale("1"))] {
        assert!(sweep(other).unwrap_err().to_string().contains("`user."));
    }
    let values = sweep(flaky(false)).unwrap().values("user.flaky").unwrap();
    assert_eq!(values.iter().filter(|run| run.value == Some(1.0)).count(), 9);
    assert!(sweep(scenario(&place).seeds(6)).is_err(), "the new runs would lack the metric");
}

#[test]
fn limits_and_rankings_accept_the_metric() {
    let place = project();
    let single = || scenario(&place).set("sweep", "null").unwrap();
    let status = |limit: &str| {
        let scenario = single().set("expect", json!([limit])).unwrap().metric(stale("1"));
        scenario.run().unwrap().status().key()
    };
    assert_eq!([status("user.stale_fraction < 90%"), status("user.stale_fraction < 0.1%")], ["held", "broken"]);
    assert_output(&place, "sweep s.json --require user.stale_fraction<1%", 2, &["user.stale_fraction", "--metrics"]);

    let copies = UserMetric::new("copies", "", |operations| {
        UserValue::Number(operations.rows().map(|row| row.replicas.len()).max().unwrap() as f64)
    });
    let plan = scenario(&place).metric(stale("1")).metric(copies.unwrap().higher_is_better()).validate().unwrap();
    plan.sweep_into(place.join("out")).unwrap();
    let best = |options: &str| place.json_output(&format!("choose out {options}"), 0)["answer"]["best"].clone();
    assert_eq!(best("--require user.stale_fraction<90%"), json!([0]));
    assert_eq!(best("--require user.stale_fraction<90% --by user.copies"), json!([1]));
}

#[test]
fn compare_follows_the_declared_direction() {
    let place = project();
    let copies = |name| {
        let function = |operations: &dynamo_sim::Operations| {
            UserValue::Number(operations.rows().map(|row| row.replicas.len()).max().unwrap() as f64)
        };
        UserMetric::new(name, "", function).unwrap()
    };
    for (w, out) in [(1, "old"), (2, "new")] {
        let scenario = scenario(&place).set("sweep.axes", "[]").unwrap().set("w", w).unwrap();
        let scenario = scenario.metric(copies("cost").lower_is_better()).metric(copies("safety").higher_is_better());
        scenario.metric(copies("plain")).validate().unwrap().sweep_into(place.join(out)).unwrap();
    }
    let report = place.json_output("compare old new", 1);
    let rows = ["rows", "also_changed"].into_iter().flat_map(|list| report[list].as_array().unwrap());
    let own = rows.filter(|row| row["measure"].as_str().unwrap().starts_with("user."));
    assert_eq!(
        Vec::from_iter(own.map(|row| json!([row["measure"], row["old"], row["new"], row["verdict"]]))),
        [
            json!(["user.cost", 1.0, 2.0, "worse"]),
            json!(["user.safety", 1.0, 2.0, "better"]),
            json!(["user.plain", 1.0, 2.0, "changed"])
        ]
    );
}
