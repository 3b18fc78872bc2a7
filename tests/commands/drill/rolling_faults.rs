//! Tests faults that hit nodes one after another (`in_turn`), and steps that wait for recovery.

use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Action, RunOutcome};
use serde_json::{Value as Json, json};

use crate::common::config;

/// Runs `script`. Returns the run's outcome and, for each fault, its nodes, start time and end time in seconds.
fn simulate(script: Json) -> (RunOutcome, Vec<(Vec<usize>, f64, f64)>) {
    let mut scenario = super::cluster(&["east"], 20, 100);
    (scenario["duration"], scenario["script"]) = (json!({ "after_recovery": "1s", "at_most": "10min" }), script);
    let config = config(&scenario.to_string(), &[], 1);
    let end = cluster::run(&config, &mut []);
    let faults = end.faults.iter().map(|fault| {
        let Action::Fault(action) = &config.steps[fault.step as usize].action else { panic!("it is a fault") };
        let nodes = action.nodes().iter().map(|node| node.index()).collect();
        (nodes, fault.from.0 as f64 / 1e9, fault.to.expect("it ends").0 as f64 / 1e9)
    });
    let faults = faults.collect();
    (end, faults)
}

#[test]
fn in_turn_crashes_nodes_sequentially() {
    let (_, faults) =
        simulate(json!([{ "at": "0s", "for": "20s", "in_turn": { "wait": "10s" }, "crash": { "nodes": "all" } }]));
    let expected: Vec<_> = (0..6).map(|node| (vec![node], 30.0 * node as f64, 30.0 * node as f64 + 20.0)).collect();
    assert_eq!(faults, expected, "the last is over after 170 s");
}

#[test]
fn rolling_restart_and_next_step_wait_for_recovery() {
    let (end, faults) = simulate(json!([
        { "name": "roll", "at": "1s", "for": "20s", "in_turn": { "by": "rack" }, "crash": { "nodes": "all" } },
        { "after": { "recovered": "roll" }, "for": "1s", "pause": { "nodes": "n1" } },
    ]));
    let nodes: Vec<&[usize]> = faults.iter().map(|fault| &fault.0[..]).collect();
    assert_eq!(nodes, [&[0, 3][..], &[1, 4], &[2, 5], &[0]]);
    for (pair, recovery) in faults.windows(2).zip(&end.recoveries) {
        assert_eq!(recovery.to.map(|at| at.0 as f64 / 1e9), Some(pair[1].1));
        // Cassandra flushes hints every 10 s, scans for them equally often, and delivers them on the second scan.
        assert!((10.0..35.0).contains(&(pair[1].1 - pair[0].2)), "{faults:?}");
    }
}
