//! Tests that a setting with saturated disks or growing queues is not reported as meeting a bound.
//!
//! The `about` field of each scenario derives the expected values.

use dynamo_sim::{Answer, Fit};

use super::{bound_scenario, choose_with_budget, cluster_sizes_fixture, scenario_with_overrides};
use crate::common::{assert_has_all, assert_line, has_all};

#[track_caller]
fn assert_undecided(answer: &Answer, name: &str, reason_parts: &[&str]) {
    let setting = answer.settings.iter().find(|entry| entry.name == name).expect("it was tried");
    assert!(setting.fit == Fit::Undecided && has_all(&setting.text, reason_parts), "{setting:?}");
}

#[test]
fn saturated_disks_leave_bound_undecided_in_short_runs() {
    // 400 gets a second take 10 ms each: four disks are 100 % busy, and five 80 %.
    let scenario =
        scenario_with_overrides("fewest", &[("sweep.axes.nodes.values", "[5, 4]")]).require("get.latency.p90<900ms");
    let sweep = scenario.and_then(|scenario| scenario.rank_by("nodes")?.budget(5).choose()).expect("it is valid");
    let answer = sweep.answer().expect("a choice has one");
    assert_eq!(answer.choice().map(|choice| choice.name.as_str()), Some("nodes=5"));
    assert_has_all(&answer.statement, &["5 nodes", "minimum", "undecided", "nodes=4"]);
    assert_undecided(&answer, "nodes=4", &["busiest disk", "100%"]);
}

#[test]
fn closed_loop_clients_can_meet_bound_on_saturated_disk() {
    // Four sessions share one disk, so a get waits for three others at most.
    let closed = [
        ("sweep.axes.nodes.values", "[1]"),
        ("cluster.storage.read", "10ms"),
        ("clients.u.count", "4"),
        ("clients.u.arrival", r#"{"closed": {}}"#),
    ];
    assert_eq!(
        choose_with_budget(scenario_with_overrides("fewest", &closed), "get.latency.p90<41ms", 5).settings[0].fit,
        Fit::Meets
    );
}

#[test]
fn saturated_single_node_rack_leaves_bound_undecided() {
    let answer = choose_with_budget(bound_scenario("small-rack"), "put.latency.p90<100ms", 5);
    assert_undecided(&answer, "N=3 R=2 W=2", &["busiest disk"]);
    assert_eq!([Fit::Meets, Fit::Undecided, Fit::Fails].map(|fit| answer.with(fit).count()), [0, 1, 1]);
    assert_has_all(&answer.statement, &["Undecided", "1 of 2"]);
}

#[test]
#[ignore = "slow"]
fn growing_queue_is_detected_without_whole_run_saturation() {
    for name in ["hot-partition", "late-loss"] {
        let answer = choose_with_budget(
            scenario_with_overrides(name, &[("sweep.axes.workers.values", "[1]")]),
            "get.latency.p90<1500ms",
            20,
        );
        assert_undecided(&answer, "workers=1", &["still grow"]);
    }
}

#[test]
fn latency_step_is_not_mistaken_for_growing_queue() {
    // From 1 s on, the load doubles with other kinds of operations, and each takes 100 ms longer. No queue forms.
    let changes = [
        ("duration", "4s"),
        ("sweep.axes.workers.values", r#"["unlimited"]"#),
        ("script", r#"[{ "at": "1s", "slow": { "nodes": "all", "storage": 11 } }]"#),
        ("cluster.storage.write", "10ms"),
        (
            "clients",
            r#"[{ "name": "a", "arrival": { "open": { "rate": "100/s" } }, "mix": { "get": 1 } },
                { "name": "b", "arrival": { "open": { "rate": "100/s" } }, "mix": { "update": 3, "delete": 1 }, "start": "1s" }]"#,
        ),
    ];
    let answer = choose_with_budget(scenario_with_overrides("late-loss", &changes), "get.latency.p90<1s", 10);
    assert_eq!(answer.settings[0].fit, Fit::Meets, "{answer:?}");
}

#[test]
#[ignore = "slow"]
fn choice_with_busy_disks_warns_and_stays_on_frontier() {
    let place = cluster_sizes_fixture();
    let screen = place.run_ok("choose sizes.json --by nodes --require get.latency.p50<50ms --budget 5 -o out");
    let (_, busy) = screen.split_once("note with nodes=2, the busiest disk is at ").expect(&screen);
    assert!((88..95).contains(&busy[..2].parse().unwrap()), "{screen}");
    assert_line(&screen, &["note with nodes=2", "below 80% utilization is nodes=4"]);
    assert!(screen.lines().count() <= 20 && !screen.contains("176%") && screen.contains("× 5 seeds"), "{screen}");
    assert!(place.run_ok("report out --text --details").contains("176%"));
    assert!(place.json("out/summary.json")["frontier"]["best"].as_array().unwrap().contains(&1.into()));
}

/// Each request keeps three of six disks busy for 1.5 ms on average, so 2,000 requests/s need 9 s of disk time per
/// second, and only 6 s are available.
#[test]
fn sweep_names_setting_that_saturates_disk() {
    let text = r#"{ "version": 2, "duration": "5s", "cluster": { "nodes": 6, "storage": { "read": "1ms", "write": "2ms", "workers": 1 } },
      "network": { "within_region": "1ms" }, "clients": [ { "count": 9, "rate": "400/s", "mix": { "get": 1, "put": 1 } } ],
      "sweep": { "axes": [ { "name": "rate", "path": "clients.0.rate", "values": ["400/s", "2000/s"] } ] } }"#;
    let folder = crate::common::folder(&[("rates.json", text)]);
    folder.run_ok("sweep rates.json -o out");
    let notices = folder.json("out/summary.json")["notices"].to_string();
    assert!(notices.contains("of the time with rate=2000/s: the disk is saturated"), "{notices}");
    assert!(!notices.contains("400/s"), "{notices}");
}
