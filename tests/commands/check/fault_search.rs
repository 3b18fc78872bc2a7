//! Tests that the faults of `check` stay inside the user's fault model.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Action, Fault, RunConfig, StepTrigger};
use dynamo_sim_core::network::PartitionSpec;
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_scenario::generate::swarm;
use dynamo_sim_scenario::source::Memory;

use crate::common::{build_run_config, config};

const SEEDS: std::ops::RangeInclusive<u64> = 1..=40;

/// Returns a scenario of 20 s with nine nodes. The nodes with indices 0 to 2 are the first of three racks.
fn scenario(chaos: &str) -> String {
    let rack = |name| format!(r#"{{ "name": "{name}", "count": 3, "rack": "{name}" }}"#);
    let nodes = ["a", "b", "c"].map(rack).join(",");
    format!(
        r#"{{ "version": 2, "duration": "20s", "cluster": {{ "nodes": [{nodes}] }}, "clients": [{{ "rate": "10/s" }}],
          "chaos": {chaos} }}"#
    )
}

/// A fault with its start and end in milliseconds.
type TimedFault = (f64, f64, Fault);

fn faults_of(config: RunConfig) -> Vec<TimedFault> {
    let timed = config.steps.into_iter().map(|step| match (step.when, step.lasts, step.action) {
        (StepTrigger::At(at), Some(lasts), Action::Fault(fault)) => {
            (at.as_ms(), at.as_ms() + lasts.mean() / 1e6, fault)
        }
        other => panic!("{other:?}"),
    });
    timed.collect()
}

/// Returns the faults that `check` injects, by seed.
fn checked_runs(chaos: &str) -> Vec<Vec<TimedFault>> {
    let source = Memory::new("a.json", &scenario(chaos));
    let load = |seed| swarm::load(&source, &[], Some(seed)).unwrap_or_else(|errors| panic!("{errors}")).0;
    SEEDS.map(|seed| faults_of(build_run_config(&load(seed), 0, seed))).collect()
}

fn plain_runs(chaos: &str) -> Vec<Vec<TimedFault>> {
    SEEDS.map(|seed| faults_of(config(&scenario(chaos), &[], seed))).collect()
}

fn node_indices(fault: &Fault) -> Vec<usize> {
    fault.nodes().iter().map(|node| node.index()).collect()
}

#[test]
#[ignore = "slow"]
fn every_run_has_a_fault() {
    for chaos in [r#"["crash"]"#, r#"["skew"]"#, r#"["wipe", "cut"]"#, "{}"] {
        assert!(checked_runs(chaos).iter().all(|faults| !faults.is_empty()), "{chaos}");
    }
}

#[test]
fn faults_respect_classes_nodes_and_times() {
    let chaos = r#"{ "faults": ["crash", "cut"], "from": "5s", "to": "9s",
        "crash": { "among": "rack:a", "disk": { "kept": 1 } } }"#;
    for (start, end, fault) in checked_runs(chaos).concat() {
        assert!(5_000.0 <= start && end <= 9_000.000_001, "{start} to {end}");
        assert!(matches!(fault, Fault::Cut(_) | Fault::Crash { disk: DiskFate::Kept, .. }), "{fault:?}");
        assert!(matches!(fault, Fault::Cut(_)) || node_indices(&fault).iter().all(|node| *node < 3), "{fault:?}");
    }
}

#[test]
fn outages_reach_but_never_exceed_down_at_once() {
    for limit in [1, 3] {
        let runs = checked_runs(&format!(r#"{{ "faults": ["crash", "pause", "wipe"], "down_at_once": {limit} }}"#));
        let peak = |faults: &Vec<TimedFault>| {
            let down_at = |time: f64| faults.iter().filter(|(start, end, _)| (*start..*end).contains(&time)).count();
            faults.iter().map(|(start, ..)| down_at(*start)).max()
        };
        assert_eq!(runs.iter().filter_map(peak).max(), Some(limit));
    }
}

#[test]
fn given_rate_and_duration_are_followed_exactly() {
    let chaos = r#"{ "faults": ["slow", "cut"], "slow": { "every": "6s", "for": "1s" }, "cut": { "for": "2s" } }"#;
    for faults in checked_runs(chaos) {
        let (cuts, slowdowns): (Vec<_>, Vec<_>) = faults.iter().partition(|(.., fault)| matches!(fault, Fault::Cut(_)));
        let times: Vec<_> = slowdowns.iter().map(|(start, end, _)| (*start, *end)).collect();
        assert!(times.is_empty() || times == [(6e3, 7e3), (12e3, 13e3), (18e3, 19e3)], "{times:?}");
        let is_whole = |start: f64, end: f64| (end - (start + 2e3).min(20e3)).abs() < 1e-3;
        assert!(cuts.iter().all(|(start, end, _)| is_whole(*start, *end)), "{cuts:?}");
    }
}

#[test]
fn given_presence_selects_same_runs_as_without_check() {
    let chaos = r#"{ "faults": ["crash"], "present": 0.5 }"#;
    let frequent = r#"{ "faults": ["crash"], "present": 0.5, "crash": { "every": "1s" } }"#;
    let are_empty = |runs: Vec<Vec<TimedFault>>| runs.iter().map(Vec::is_empty).collect::<Vec<_>>();
    assert_eq!(are_empty(checked_runs(chaos)), are_empty(plain_runs(frequent)));
}

#[test]
fn only_check_isolates_racks_and_only_without_given_shapes() {
    let rack_cuts = |runs: Vec<Vec<TimedFault>>| {
        let racks: Vec<_> =
            [0, 3, 6].map(|first| dynamo_sim_core::network::EndpointSet::of_nodes(first..first + 3)).into();
        let isolates_rack =
            |cut: &PartitionSpec| matches!(cut, PartitionSpec::Between(sides) if racks.contains(&sides[0]));
        runs.concat().iter().filter(|(.., fault)| matches!(fault, Fault::Cut(cuts) if isolates_rack(&cuts[0]))).count()
    };
    assert!(rack_cuts(checked_runs(r#"["cut"]"#)) > SEEDS.count());
    assert_eq!(rack_cuts(checked_runs(r#"{ "faults": ["cut"], "cut": { "shapes": { "halves": 1 } } }"#)), 0);
    assert_eq!(rack_cuts(plain_runs(r#"{ "faults": ["cut"], "present": 1 }"#)), 0);
}

#[test]
#[ignore = "slow"]
fn crash_takes_down_what_its_scope_names() {
    let racks = [vec![0, 1, 2], vec![3, 4, 5], vec![6, 7, 8]];
    let single_nodes: Vec<_> = (0..9).map(|node| vec![node]).collect();
    for (scope, expected) in [("node", &single_nodes[..]), ("rack", &racks), ("cluster", &[racks.concat()])] {
        let chaos = format!(r#"{{ "faults": ["crash"], "present": 1, "crash": {{ "scope": "{scope}" }} }}"#);
        for runs in [checked_runs(&chaos), plain_runs(&chaos)] {
            let crashed: BTreeSet<_> = runs.concat().iter().map(|(.., fault)| node_indices(fault)).collect();
            assert_eq!(Vec::from_iter(crashed), expected);
        }
    }
}
