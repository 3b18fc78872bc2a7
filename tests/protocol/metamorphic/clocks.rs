//! Tests that only the differences between clocks matter, and that a driver's timestamps keep rising.

use serde_json::{Value as Json, json};

use super::generator::{CaseRng, cases, push};
use super::{assert_same_metrics, metric, run};
use crate::common::{Invocation, run_file, scenario_text};

/// Returns a scenario with deletes that expire, and the resolution of its clocks in microseconds.
fn scenario_with_clocks(rng: &mut CaseRng) -> (Json, i64) {
    let mut scenario = rng.scenario();
    scenario["clients"][0]["keys"] = json!(8);
    scenario["clients"][0]["mix"]["delete"] = json!(1);
    scenario["cluster"]["deletes"] = json!({ "tombstone": { "keep": "1s", "from": "delete" } });
    scenario["settle"] = json!("3s");
    let tick = rng.choose(&[1, 1_000, 700_000]);
    let timestamps = |clock| json!({ "last_write_wins": { "clock": clock, "tick": format!("{tick}us") } });
    let truncated = json!({ "vector_clock": { "max_entries": 2 } });
    let versioning =
        rng.choose(&[timestamps("node"), timestamps("wall"), timestamps("client"), json!("newest_sibling"), truncated]);
    if rng.choose(&[true, false, false]) {
        scenario["clients"][0]["routing"] = json!("client_driven");
        scenario["clients"][0]["location"] = json!("region:local");
    }
    // Vector clock entries record whole milliseconds.
    let resolution = if versioning["vector_clock"].is_null() { tick } else { 1_000 };
    scenario["cluster"]["versioning"] = versioning;
    (scenario, resolution)
}

#[test]
fn shifting_all_clocks_changes_no_metric() {
    for mut rng in cases(15) {
        let (scenario, tick) = scenario_with_clocks(&mut rng);
        let shifted = |ticks: i64| {
            let mut scenario = scenario.clone();
            let skew = json!({ "nodes": ["all", "clients"], "by": format!("{}us", ticks * tick) });
            push(&mut scenario["script"], json!({ "at": "0s", "skew": skew }));
            scenario
        };
        let unshifted = run(&shifted(0), &[]);
        let ticks = i64::from(rng.in_range(1..=999)) + 20_000_000 / tick;
        for scenario in [shifted(ticks), shifted(-ticks)] {
            // These two say whether the skew has changed any timestamp.
            let is_compared = |path: &str| !["faults.hits", "faults.unhit"].contains(&path);
            assert_same_metrics(&scenario, [&unshifted, &run(&scenario, &[])], is_compared);
        }
    }
}

#[test]
fn lagging_clocks_do_not_stop_at_zero() {
    let lagging = run_file("clocks/all-clocks-lag-alike", &["duration=3s"]);
    assert_eq!((lagging.metric("stale.reads"), lagging.metric("lost.writes")), (0.0, 0.0));
}

#[test]
fn trace_shows_timestamps_relative_to_the_start() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": 3, "versioning": { "last_write_wins": { "clock": "client" } } },
      "script": [{ "at": "0s", "skew": { "nodes": "client:ann", "by": "-3s" } },
        { "at": "1s", "client": "ann", "put": { "key": "K", "value": "a" } },
        { "at": "2s", "client": "bob", "put": { "key": "K", "value": "b" } }] }"#;
    let trace = Invocation::new("trace x.json", scenario, &[]);
    trace.assert_prints("-2000.000 by ann").assert_prints("stamped 2000.000 by bob");
}

/// The script expects the second write.
#[test]
fn only_driver_timestamps_rise_when_the_clock_steps_back() {
    const FILE: &str = "clocks/the-clients-clock-steps-back";
    run_file(FILE, &[]).assert_status(0);
    run_file(FILE, &["store=scylladb-6"]).assert_status(0);
    run_file(FILE, &["cluster.versioning.last_write_wins.tick=1ms"]).assert_status(1);
}

#[test]
fn one_session_keeps_its_order_of_writes() {
    let mut scenario: Json = serde_json::from_str(&scenario_text("clocks/one-session-skew")).unwrap();
    scenario["duration"] = json!("3s");
    scenario["settle"] = json!("0s");
    scenario["chaos"] =
        json!({ "skew": { "every": "200ms", "for": "300ms" }, "crash": "off", "pause": "off", "cut": "off" });
    for (seed, store) in (1..=4).zip(["cassandra-4.1", "scylladb-6"].into_iter().cycle()) {
        scenario["seed"] = json!(seed);
        scenario["store"] = json!(store);
        let run = run(&scenario, &[]);
        assert!(metric(&run, "faults.hits") > 0.0);
        assert_eq!((metric(&run, "stale.reads"), metric(&run, "lost.writes")), (0.0, 0.0), "{scenario}");
    }
}

/// The script expects a fresh read.
#[test]
fn read_of_the_last_write_is_fresh_despite_an_earlier_future_timestamp() {
    run_file("clocks/a-read-after-a-future-tombstone", &[]).assert_status(0);
}

/// Reads also return writes that are still in flight. Each has a lower timestamp than the purged tombstone.
#[test]
fn reads_during_later_writes_are_fresh_despite_an_earlier_future_timestamp() {
    let scenario = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "4s", "settle": "0s",
      "cluster": { "nodes": 3, "replication": { "r": "quorum", "w": "quorum" }, "deletes": { "tombstone": { "keep": "1s" } } },
      "keys": { "K": { "value": "a" } },
      "clients": [
        { "name": "writer", "start": "3s", "arrival": { "closed": { "think": "1ms" } }, "keys": { "only": ["K"] }, "mix": { "put": 1 } },
        { "name": "reader", "start": "3s", "rate": "500/s", "keys": { "only": ["K"] }, "mix": { "get": 1 } }],
      "script": [{ "at": "0s", "skew": { "nodes": "client:ann", "by": "1h" } },
        { "at": "1s", "client": "ann", "delete": { "key": "K" } }] }"#;
    assert_eq!(Invocation::new("run x.json --out out", scenario, &[]).metric("stale.reads"), 0.0);
    Invocation::new("check x.json --seeds 1 --as-is", scenario, &[r#"expect=["all"]"#, "untested=passes"])
        .assert_success();
}
