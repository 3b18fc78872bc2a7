//! A bound on a percentile is about all operations, failures included.

use dynamo_sim::{Answer, Fit, Results, Scenario, Status};

use super::field;
use crate::common::{copy, folder, root};

fn chosen(scenario: Scenario, bound: &str, first_seed: u64) -> Answer {
    let scenario = scenario.require(bound).expect("it is a bound").seeds(first_seed..=first_seed + 79);
    scenario.choose().expect("it is valid").answer().expect("a choice has one")
}

#[test]
#[ignore = "slow"]
fn a_few_ruined_runs_are_not_averaged_away() {
    for (name, bound) in [
        // The P99 of M/M/1 is ln 100 / (2000 − 1600) s = 11.51 ms.
        ("busy-queue", "get.latency.p99<10.5ms"),
        // 1 − 8 (1 − e^(−1/8)) = 6 % of gets fail.
        ("rare-crash", "get.latency.p99<20ms"),
        ("rare-storm", "get.latency.p99 in late<100ms"),
        ("crash-in-noise", "ops.success>=99%"),
    ] {
        let answer = chosen(field(name), bound, 1);
        assert_ne!(answer.settings[0].fit, Fit::Meets, "{name}: {}", answer.statement);
    }
}

#[test]
#[ignore = "slow"]
fn bursts_that_the_runs_have_missed_do_not_make_a_percentile_meet_its_bound() {
    // The P99.9 of M/M/1 is ln 1000 / (2000 − 1600) s = 17.27 ms. These 80 runs have too few long bursts to show it.
    let answer = chosen(field("busy-queue"), "get.latency.p999<17.2ms", 61);
    assert_eq!(answer.settings[0].fit, Fit::Undecided, "{}", answer.statement);
    assert!(answer.settings[0].bounds[0].value < Some(17.2), "{answer:?}");
    let distant = &chosen(field("busy-queue"), "get.latency.p999<26ms", 1).settings[0];
    assert!(distant.text.ends_with("these runs may have missed rare slow operations"), "{distant:?}");
}

#[test]
fn no_single_run_needs_enough_samples_and_a_verdict_admits_what_it_has_not_seen() {
    let answer = chosen(field("no-queue"), "get.latency.p999<17ms", 1);
    let (setting, bound) = (&answer.settings[0], &answer.settings[0].bounds[0]);
    assert_eq!((setting.fit, setting.seeds), (Fit::Meets, 80));
    // 2 ms · ln 1000
    assert!(bound.low < Some(13.816) && Some(13.816) < bound.high && bound.high <= Some(17.0), "{bound:?}");
    // 1 − 0.025^(1/80)
    assert_eq!(bound.note, "based on 80 runs, a problem in under 1 run of 22 could be missed");
}

/// Every get is refused within no time from the middle of the run on.
fn half_fail() -> Scenario {
    let crash = r#"[{ "at": "500ms", "crash": { "nodes": "n1", "announced": true } }]"#;
    field("no-queue").overrides([("script".into(), crash.into())])
}

#[test]
fn a_failure_counts_as_slow_however_fast_it_is_unless_the_bound_is_on_successes() {
    let answer = chosen(half_fail(), "get.latency.p90<1s", 1);
    let (setting, bound) = (&answer.settings[0], &answer.settings[0].bounds[0]);
    assert_eq!((setting.fit, setting.seeds, bound.value), (Fit::Fails, 5, None), "it fails at the first look");
    assert!(bound.failed.is_some_and(|failed| (failed - 0.5).abs() < 0.04), "{bound:?}");
    assert!(setting.text.ends_with("of gets failed, and it allows 10%"), "{}", setting.text);
    let of_successes = half_fail().require("get.latency_ok.p90<1s").and_then(|scenario| scenario.budget(5).choose());
    assert_eq!(of_successes.expect("it is valid").status(), Status::Passed);
}

#[test]
fn the_pooled_value_stands_beside_the_median_and_has_no_precision_where_failures_reach_it() {
    let place = folder(&[]);
    let plan = half_fail()
        .require("get.latency.p99<1s")
        .and_then(|scenario| scenario.precision(0.05).validate())
        .expect("it is valid");
    let sweep = plan.sweep_into(place.join("out")).expect("it runs");
    let (setting, precision) = (&sweep.settings()[0], &sweep.precision().expect("it was asked for").settings[0]);
    assert_eq!((precision.seeds, precision.reached), (40, false));
    assert_eq!(setting.pooled("get.latency.p99"), Some(f64::INFINITY));
    let failed: f64 = place.table("out/summary.csv")[0]["pooled.get.failed.fraction"].parse().expect("a number");
    assert!((failed - 0.5).abs() < 0.02 && precision.latencies[1].failed == Some(failed), "{precision:?}");
    // Before the crash a get takes an exponential time with a mean of 2 ms, whose P99 is 2 ms · ln 100.
    let before = place.table("out/windows.csv").into_iter().find(|row| row["window"] == "before").expect("it was open");
    let [low, high] = ["low", "high"].map(|end| before[&format!("pooled.get.latency.p99_ms.{end}")].parse::<f64>());
    assert!(low.is_ok_and(|low| low < 9.21) && high.is_ok_and(|high| 9.21 < high), "{before:?}");
    assert_eq!(before["get.latency.p99_ms"], "", "no run has a P99 of its own");
}

#[test]
#[ignore = "slow"]
fn the_fewest_nodes_that_meet_a_bound_are_one_command() {
    // A get asks two of the disks that are up for 0.3 ms, and a put up to three for 0.1 ms: 20,000 operations a second keep
    // 9.6 disks busy at least, and each node has four.
    let scenario = field("how-many-nodes").overrides(
        [
            ("cluster.storage.workers", "4"),
            ("warmup", "100ms"),
            ("duration", "300ms"),
            ("clients.app.keys.uniform.count", "500"),
            ("sweep.axes.nodes.values", "[12, 3, 6]"),
        ]
        .map(|(path, value)| (path.into(), value.into())),
    );
    let scenario = scenario.require("get.latency.p90<10ms").expect("it is a bound").budget(6);
    let answer =
        scenario.clone().rank_by("nodes").and_then(|by| by.choose()).expect("it runs").answer().expect("it is chosen");
    let verdicts: Vec<_> = answer.settings.iter().map(|one| (&one.name[..], one.fit, one.seeds)).collect();
    assert_eq!(verdicts, [("nodes=6", Fit::Meets, 6), ("nodes=12", Fit::Undecided, 5), ("nodes=3", Fit::Fails, 5)]);
    assert!(answer.statement.starts_with("6 nodes are the fewest that meet the bound"), "{}", answer.statement);
    assert!(answer.settings[1].is_unconfirmed());
    let said = |by: Result<Scenario, dynamo_sim::Error>| by.expect_err("it is no order").to_string();
    assert!(said(scenario.clone().rank_by("node")).contains("did you mean `nodes`"));
    let loads = scenario.axis("rate", "clients.app.arrival.open.rate", ["1/s", "2/s"]).expect("it is a field");
    assert!(said(loads.rank_by("rate")).contains("a load is no choice"));
}

#[test]
fn stored_verdicts_about_averages_are_judged_again_or_withdrawn() {
    let place = folder(&[]);
    copy(&root().join("tests/released/c970450/choose"), &place.join("choose"));
    let stored = place.json("choose/summary.json")["answer"].clone();
    let answer =
        Results::open(place.join("choose")).expect("it opens").answer().expect("its journal has the latencies");
    // Its table of quantiles is of all runs together, and hardly any get has failed.
    let quantiles = place.table("choose/latency.csv");
    let is_median = |row: &&std::collections::BTreeMap<String, String>| {
        [&row["setting"], &row["op"], &row["outcome"], &row["quantile"]] == ["0", "get", "ok", "0.5"]
    };
    let median: f64 = quantiles.iter().find(is_median).expect("it is there")["latency_ms"].parse().expect("a number");
    let value =
        answer.settings.iter().find(|one| one.setting == 0).and_then(|one| one.bounds[0].value).expect("it has one");
    assert!((value / median - 1.0).abs() < 0.002 && stored["settings"][0]["bounds"][0]["value"] != value, "{value}");
    assert!(answer.warnings.iter().any(|text| text.ends_with("rare problems may be missed")), "{answer:?}");

    std::fs::remove_file(place.join("choose/journal.jsonl")).expect("it is there");
    let without = Results::open(place.join("choose")).expect("it opens");
    assert_eq!((without.answer(), without.status()), (None, Status::Inconclusive));
    assert!(without.notices().iter().any(|notice| notice.contains("run the sweep again")), "{:?}", without.notices());
    place.ok("report choose");
    assert!(!place.read("choose.html").contains("is the cheapest"));
}
