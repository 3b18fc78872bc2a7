//! Tests that a sampled run skips gossip rounds while nothing fails, and still detects faults as a full run does.

use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer, RunOutcome};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::protocol::NodeEvent;
use serde_json::{Value as Json, json};

use super::{assert_near, cluster, scenario_folder};
use crate::common::config;

const CUT_AT: f64 = 3_600.0;
const HEALED_AT: f64 = 7_200.0;

/// The times at which peers were suspected and trusted again, in seconds.
#[derive(Default)]
struct SuspicionLog {
    suspected: Vec<f64>,
    trusted: Vec<f64>,
}

impl Observer for SuspicionLog {
    fn interest(&self) -> Interest {
        Interest { notes: true, ..Interest::default() }
    }
    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Node { note: NodeEvent::Suspected { .. }, .. } => self.suspected.push(now.0 as f64 / 1e9),
            Observation::Node { note: NodeEvent::Trusted { .. }, .. } => self.trusted.push(now.0 as f64 / 1e9),
            _ => {}
        }
    }
}

/// Returns a scenario in which, after a fault-free hour, one of six nodes is partitioned for an hour.
fn partition_scenario(detector: Json) -> Json {
    let mut scenario = cluster(&["east"], 1, 10_000);
    scenario["cluster"]["detector"] = detector;
    scenario["script"] =
        json!([{ "at": "1h", "for": "1h", "cut": { "between": ["n1", ["n2", "n3", "n4", "n5", "n6"]] } }]);
    scenario["duration"] = json!("3h");
    scenario
}

fn run(scenario: &Json, set: &[(&str, &str)]) -> (SuspicionLog, RunOutcome) {
    let (config, mut log) = (config(&scenario.to_string(), set, 1), SuspicionLog::default());
    let end = cluster::run(&config, &mut [&mut log]);
    assert_eq!(end, cluster::run(&config, &mut []), "the calm ends whether or not anybody hears of a suspicion");
    (log, end)
}

fn phi(heartbeats: &str) -> Json {
    json!({ "phi": { "threshold": 8, "heartbeat_every": "1s", "longest_interval": "2s", "heartbeats": heartbeats } })
}

#[test]
fn partition_after_idle_hour_is_detected_on_time() {
    // The phi detector suspects a peer 8 ln 10 = 18.42 s after its last heartbeat. That heartbeat is up to 1 s old when
    // the partition begins, and phi is evaluated once a second. The ping detector needs three failures: its third ping
    // is sent 2 to 3 s into the partition, and times out after 1 s.
    let ping = json!({ "ping": { "every": "1s", "timeout": "1s", "failures": 3 } });
    for (detector, usual) in [(phi("direct"), 17.4..19.5), (ping, 2.99..4.01)] {
        let (SuspicionLog { suspected, trusted }, _) = run(&partition_scenario(detector), &[("sample", "10")]);
        assert_eq!((suspected.len(), trusted.len()), (10, 10), "five peers and the node, and no false suspicion");
        assert!(suspected.iter().all(|at| usual.contains(&(at - CUT_AT))), "{suspected:?}");
        assert!(trusted.iter().all(|at| (0.0..1.01).contains(&(at - HEALED_AT))), "{trusted:?}");
    }
}

#[test]
#[ignore = "slow"]
fn sampled_gossip_detection_matches_full_run_with_fewer_events() {
    let scenario = partition_scenario(phi("gossiped"));
    let [(full, full_end), (sampled, sampled_end)] = [&[][..], &[("sample", "10")]].map(|set| run(&scenario, set));
    let mean = |times: &[f64]| times.iter().sum::<f64>() / times.len() as f64 - CUT_AT;
    assert_eq!((sampled.suspected.len(), sampled.trusted.len()), (10, 10));
    assert_near("detection", mean(&sampled.suspected), mean(&full.suspected), 0.1);
    // Of 10,800 gossip rounds, the sampled run simulates about 100 after each of the start, the partition and its end.
    // It also simulates the hint flushes and scans every 10 s.
    assert!(sampled_end.events * 10 < full_end.events, "{} of {}", sampled_end.events, full_end.events);
}

#[test]
#[ignore = "slow"]
fn gossip_rounds_are_not_skipped_if_false_suspicions_are_possible() {
    for change in [("network.loss", "0.01"), ("cluster.detector.phi.threshold", "3")] {
        let (_, end) = run(&partition_scenario(phi("gossiped")), &[("sample", "10"), change]);
        let rounds: u64 = end.nodes.iter().map(|node| node.gossip_rounds).sum();
        assert_near(change.0, rounds as f64, 6.0 * 10_800.0, 0.01);
    }
}

#[test]
fn skipping_idle_gossip_preserves_timer_and_detector_invariants() {
    for heartbeats in ["direct", "gossiped"] {
        let mut scenario = partition_scenario(phi(heartbeats));
        scenario["expect"] = json!([{ "property": "periods_are_kept" }, { "property": "suspicions_follow_evidence" }]);
        scenario_folder(&scenario).run_ok("run x.json --set sample=10 -o out");
    }
}
