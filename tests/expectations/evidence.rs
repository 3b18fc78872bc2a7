//! Tests that an expectation passes only if a run could have violated it, and the checker could have seen that.

use dynamo_sim::{Property, Scenario, Status};
use dynamo_sim_core::check::{Checker, CheckerOptions};
use dynamo_sim_core::cluster;
use dynamo_sim_core::measure::Metric;
use serde_json::{Value as Json, json};

use crate::common::{Folder, assert_line, config, copy_fixtures, read_json, scenario_text};

/// The commands that evaluate a file's expectations, without the file.
const COMMANDS: [&str; 4] = [
    "run --force",
    "sweep --seeds 2 -o swept --force",
    "check --as-is --seeds 2",
    "choose --axis r=2,3 --budget 5 -o chosen --force",
];

fn inputs() -> Folder {
    copy_fixtures(&["evidence"])
}

/// Returns the exit status and the metrics of a run.
fn run(folder: &Folder, arguments: &str, status: i32) -> Json {
    folder.json_output(&format!("run {arguments} --force"), status)["metrics"].take()
}

#[test]
fn session_is_remembered_among_the_reads_of_others() {
    let folder = inputs();
    // 70,000 reads by 100 sessions of 100,000 keys are more pairs than the checker keeps without being asked.
    let shorter = "forgotten-sessions.json --set duration=8s --set script.3.at=7500ms --set clients.noise.rate=10000/s";
    for expect in ["read_your_writes", "session.read_your_writes.violations=0"] {
        let metrics = run(&folder, &format!(r#"{shorter} --set expect=["{expect}"]"#), 1);
        assert_eq!(metrics["session.read_your_writes.violations"], 1);
    }
    run(&folder, &format!("{shorter} --set r=3"), 0);
}

#[test]
fn old_sibling_is_remembered_among_later_writes() {
    assert_eq!(run(&inputs(), "forgotten-sibling.json", 1)["stale.reads"], 1);
}

#[test]
fn old_delete_is_remembered_among_later_deletes() {
    let mut file = read_json("tests/data/evidence/old-delete.json");
    let script = file["script"].as_array_mut().unwrap();
    for round in 0..8 {
        let (client, at) = (format!("c{round}"), 3_000 + 2_000 * round);
        let put =
            json!({ "at": format!("{at}ms"), "client": client, "put": { "key": "K", "value": "x", "via": "n1" } });
        let delete =
            json!({ "at": format!("{}ms", at + 100), "client": client, "delete": { "key": "K", "via": "n1" } });
        script.extend([put, delete]);
    }
    let folder = crate::common::folder(&[("a.json", &file.to_string())]);
    assert_eq!(run(&folder, "a.json", 1)["resurrected.lasting"], 1);
}

#[test]
fn convergence_takes_at_least_as_long_as_catching_up_after_a_fault() {
    let folder = inputs();
    let metrics = run(&folder, "slow-sync.json", 1);
    assert!(metrics["sync.time_ms"].as_f64() > Some(10_000.0));
    assert_eq!(metrics["convergence.time_ms"], metrics["sync.time_ms"]);

    // The cut leaves most keys divergent, and nine in ten agree sooner than all do.
    let most = run(&folder, "slow-sync.json --set measure.converged_share=0.9 --set expect=[]", 0);
    let time = most["convergence.time_ms"].as_f64().unwrap();
    assert!(time > 1_000.0 && Some(time) < metrics["sync.time_ms"].as_f64(), "{time}");
}

#[test]
fn unfinished_time_violates_only_a_limit_that_it_has_exceeded() {
    let folder = inputs();
    folder.assert_exit("run healthy.json --seed 5", 3, &["`settle`"]);
    folder.assert_exit("check healthy.json --as-is --seeds 5..5", 3, &["`settle`"]);
    folder.run_expecting("choose healthy.json --set duration=1s --axis w=1,2 --budget 5", 3);
    run(&folder, "healthy.json --seed 5 --set settle=1s", 0);

    // The run ends 2 s after the cut, which anti-entropy takes longer to repair.
    let slower = "--set quorum=strict --set cluster.anti_entropy.every=5s";
    for metric in ["sync.time", "recovery.time", "convergence.time"] {
        let early =
            |bound: &str| format!(r#"slow-sync.json --set duration=17s {slower} --set expect=["{metric}{bound}"]"#);
        run(&folder, &early("<10s"), 3);
        run(&folder, &early(">10s"), 3);
        run(&folder, &early("<1s"), 1);
        let stalled = "--set cluster.anti_entropy=off --set settle=20s";
        run(&folder, &format!("{} {stalled}", early("<1h")), 1);
    }
}

#[test]
fn limit_during_a_fault_without_effect_is_not_tested() {
    let folder = inputs();
    for command in COMMANDS {
        folder.assert_exit(&format!("{command} ineffective-fault.json"), 3, &["not tested", "no effect"]);
    }
    let named = r#"ineffective-fault.json --set script.0.name=slow --set expect=["get.success\u0020in\u0020slow=1"]"#;
    run(&folder, named, 3);
    folder.assert_exit("run ineffective-fault.json --force --set untested=passes", 0, &["not tested"]);

    let disks = "--set cluster.storage.read=1us";
    run(&folder, &format!("ineffective-fault.json {disks}"), 0);
    let factors = "sweep ineffective-fault.json --seeds 1 --axis script.0.slow.storage=1,100 -o factors --force";
    folder.run_expecting(&format!("{factors} {disks}"), 0);
    folder.run_expecting(factors, 3);
}

#[test]
fn limit_on_a_harm_that_the_workload_cannot_cause_is_not_tested() {
    let folder = inputs();
    for expect in ["no_stale_reads", "resurrected.lasting=0", "regular"] {
        for command in COMMANDS {
            let command = format!(r#"{command} read-only.json --set clients.batch.w=2 --set expect=["{expect}"]"#);
            folder.assert_exit(&command, 3, &["not tested"]);
            folder.run_expecting(&format!("{command} --set untested=passes"), 0);
        }
    }
    folder.assert_exit("check read-only.json --seeds 5", 3, &["not tested"]);
    folder.assert_exit("drill read-only.json node-down --seeds 1", 3, &["not tested"]);
    folder.run_expecting(r#"check read-only.json --seeds 2 --set clients.batch.w=2 --set clients.app.mix.put=1"#, 0);

    folder.run_ok("sweep read-only.json --set expect=[] --axis r=2,3 --seeds 5 -o stored");
    folder.assert_exit("choose stored --require stale.reads=0", 3, &["not tested"]);
}

#[test]
fn items_of_lost_writes_are_lost_items() {
    let folder = inputs();
    folder.run_expecting("check lww-counter.json --seeds 3", 1);
    // Each write adds one increment.
    let metrics = run(&folder, "lww-counter.json", 1);
    let count = |name: &str| metrics[name].as_u64().unwrap();
    assert_eq!(
        count("lost.items"),
        count("lost.writes") + count("masked.writes") + count("shadowed.writes") - count("shadowed.lost")
    );
    assert!(!folder.run_expecting("run lww-counter.json --force", 1).contains("simulator bug"));
}

#[test]
fn undecided_keys_do_not_meet_a_limit_on_linearizability() {
    let hot = r#"read-only.json --set clients.batch.w=2 --set clients.app.keys=1 --set clients.app.mix.put=1
        --set cluster.versioning=last_write_wins --set clients.app.arrival.closed.think=0s --set duration=1s
        --set measure.check_budget=1 --set expect=["linearizable.violations=0"]"#;
    inputs().assert_exit(&format!("run {hot}"), 3, &["check_budget"]);
}

#[test]
fn value_that_loses_to_a_later_put_is_not_resurrected() {
    let folder = inputs();
    folder.run_expecting("check reput.json --seeds 1", 0);
    assert_eq!(run(&folder, "reput.json", 0)["resurrected.lasting"], 0);
}

#[test]
fn pass_of_all_guarantees_names_the_properties_that_it_covers() {
    let folder = inputs();
    for expect in ["null", r#"["all"]"#] {
        for format in ["", "--format markdown"] {
            let command = format!("check cass-all-one.json --seeds 3 --set expect={expect} {format}");
            let start = crate::common::first_lines(6, &folder.run_ok(&command)).replace('\\', "");
            let (_, unasserted) = start.split_once("Not asserted").unwrap_or_else(|| panic!("{start}"));
            assert!(unasserted.contains("regular") && unasserted.contains("read_your_writes"), "{start}");
        }
    }
    let sound = "--set cluster.versioning=dotted --set clients.batch.w=2 --set clients.app.mix.put=1";
    let start = crate::common::first_lines(
        5,
        &folder.run_ok(&format!("check read-only.json --seeds 2 --set expect=null {sound}")),
    );
    let (asserted, _) = start.split_once("Not asserted").unwrap_or_else(|| panic!("{start}"));
    assert!(asserted.contains("regular") && asserted.contains("no_lost_acknowledged_writes"), "{start}");

    let screen = folder.run_ok(r#"run cass-all-one.json --set expect=["all"]"#);
    assert_line(&screen, &["not asserted", "regular"]);
}

fn passes(file: &Json, expectation: Json) -> bool {
    let mut file = file.clone();
    file["expect"] = json!([expectation]);
    // A scenario may not name a property that cannot hold in it, or a metric that it cannot have.
    let run = Scenario::from_text(&file.to_string()).and_then(|scenario| scenario.run());
    run.is_ok_and(|run| run.status() == Status::Passed)
}

/// Returns the metrics of harms whose strictest limit passes.
fn passing_metrics(file: &Json) -> Vec<Metric> {
    let harms = Metric::all().iter().filter(|metric| metric.measures_harm()).cloned().collect::<Vec<_>>();
    let limit = |metric: &Metric| {
        if metric.is_more_better() {
            json!({ "metric": metric.to_string(), "at_least": 1 })
        } else {
            json!({ "metric": metric.to_string(), "at_most": 0 })
        }
    };
    harms.into_iter().filter(|metric| passes(file, limit(metric))).collect()
}

/// The memory of the checkers is that of a run with `remembered_events`, and as large as `property` asks for.
fn is_violation_found(file: &str, set: &[(&str, &str)], property: Property, remembered_events: u32) -> bool {
    let mut config = config(file, set, 1);
    config.remembered_events = remembered_events;
    let options = CheckerOptions { histories: property == Property::Linearizable, ..CheckerOptions::default() };
    let mut checker = Checker::new(&config, options);
    checker.remember_for_property(property);
    cluster::run(&config, &mut [&mut checker]);
    checker.finish().0.of(property).is_some()
}

/// `idle_cluster_passes_only_properties_that_it_exercises` covers the properties of mechanisms.
#[test]
fn nothing_passes_without_an_opportunity_or_with_a_forgetful_checker() {
    let mut file = json!({
        "version": 2, "duration": "1s", "settle": "1s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "clients": [{ "rate": "1/h", "start": "999ms", "keys": 5, "mix": { "get": 1 } }],
        "accept": "idle_clients",
    });
    // The cluster has data, so it could lose some.
    assert_eq!(passing_metrics(&file), [Metric::LostInitialValues]);

    // Reads can fail or be slow, but cause no other harm.
    file["clients"][0] = json!({ "rate": "50/s", "keys": 5, "mix": { "get": 1 }, "data": "set" });
    file["script"] = json!([{ "at": "200ms", "for": "200ms", "pause": "n3" }]);
    let is_about_reads = |name: &str| {
        ["get.", "ops.", "faults.failures", "lost.initial_values", "session.monotonic_reads."]
            .iter()
            .any(|prefix| name.starts_with(prefix))
    };
    let names = passing_metrics(&file).into_iter().map(|metric| metric.to_string());
    assert_eq!(Vec::from_iter(names.filter(|name| !is_about_reads(name))), [""; 0]);
    for property in [Property::Regular, Property::Linearizable, Property::ReadYourWrites, Property::Convergence] {
        assert!(!passes(&file, json!(property.name())), "{property:?}");
    }

    // Every violation that the checker finds with its usual memory, it also finds with the least.
    let weak = scenario_text("evidence/weak");
    let schemes = [r#""dotted""#, r#""last_write_wins""#, r#""vector_clock""#];
    let mut violated = std::collections::BTreeSet::new();
    for (scheme, property) in
        schemes.iter().flat_map(|scheme| Property::ALL.iter().map(move |property| (*scheme, *property)))
    {
        let set = [("cluster.versioning", scheme)];
        if is_violation_found(&weak, &set, property, 1 << 16) {
            violated.insert(property);
            assert!(is_violation_found(&weak, &set, property, 1), "{scheme}: {property:?}");
        }
    }
    use Property::*;
    let sessions = [ReadYourWrites, MonotonicReads, MonotonicWrites, WritesFollowReads];
    for property in sessions.into_iter().chain([Regular, Linearizable, NoLostAcknowledgedWrites, NoResurrectedDeletes])
    {
        assert!(violated.contains(&property), "{property:?}");
    }
}

#[test]
fn requested_counts_do_not_depend_on_the_checkers_memory() {
    use dynamo_sim_core::measure::{Recorder, Scope};
    let counts = |scheme: &str, remembered_events: u32| {
        let mut config = config(&scenario_text("evidence/weak"), &[("cluster.versioning", scheme)], 1);
        config.remembered_events = remembered_events;
        let harms = Vec::from_iter(Metric::all().iter().filter(|metric| metric.measures_harm()).cloned());
        let (mut recorder, mut checker) = (Recorder::new(&config), Checker::new(&config, CheckerOptions::default()));
        harms.iter().for_each(|metric| checker.remember_for_metric(metric));
        let end = cluster::run(&config, &mut [&mut recorder, &mut checker]);
        let metrics = recorder.finish(&config, &end, Some(checker.finish().1));
        let counts = harms.into_iter().filter(Metric::is_whole);
        let exact = counts.filter(|metric| metric.cause_of_lower_bound().is_none());
        Vec::from_iter(exact.map(|metric| (metric.to_string(), metrics.value(&metric, &Scope::default()))))
    };
    for scheme in [r#""dotted""#, r#""last_write_wins""#] {
        let (least, usual) = (counts(scheme, 1), counts(scheme, 1 << 16));
        assert_eq!(Vec::from_iter(least.iter().zip(&usual).filter(|(least, usual)| least != usual)), []);
    }
}

#[test]
fn limit_that_no_fraction_can_reach_is_not_tested() {
    let limit = r#"run lww-counter.json --force --set expect=[{"metric":"lost.fraction","below":"#;
    inputs().assert_exit(&format!("{limit}5}}]"), 3, &["not tested"]);
    inputs().run_expecting(&format!("{limit}0.9}}]"), 0);
}

#[test]
fn bound_that_every_fraction_meets_is_not_tested() {
    let folder = inputs();
    for bound in ["lost.fraction<=100%", "ops.success>=0%"] {
        folder.assert_exit(&format!(r#"run lww-counter.json --force --set expect=["{bound}"]"#), 3, &["not tested"]);
    }
    let failures = r#"--set failures={"disk":{"afr":0.03,"replaced_after":"6h"}}"#;
    folder.assert_exit(&format!(r#"nines healthy.json {failures} --set expect=["loss.chance<2"]"#), 3, &["not tested"]);
}

#[test]
fn replicas_that_are_all_down_have_not_converged() {
    let folder = inputs();
    for expect in ["convergence", "divergent_keys.end=0", "convergence.time<10s"] {
        let command =
            format!(r#"run healthy.json --force --set duration=1s --set settle=5s --set expect=["{expect}"]"#);
        folder.run_expecting(&command, 0);
        folder.run_expecting(&format!(r#"{command} --set script=[{{"at":"900ms","crash":"all"}}]"#), 3);
    }
}
