//! Tests the invariants that hold at the end of a run despite faults: messages and hints are conserved, no request
//! stays open, replicas converge, acknowledged writes survive, and no two writes share a dot.

use std::collections::BTreeMap;

use dynamo_sim::version::siblings::same_versions;
use dynamo_sim::version::vector_clock::Dot;
use dynamo_sim::version::{ClockScope, Scheme, Siblings, Version, WriteId};
use dynamo_sim_core::cluster::{Interest, Observation, Observer, RunConfig, Simulation};
use dynamo_sim_core::kernel::{KeyId, NodeId, SimTime};
use dynamo_sim_core::protocol::{NodeEvent, Outcome};

use crate::common::config;

/// Records acknowledged writes, the versions each node applied, and reused dots.
#[derive(Default)]
struct GroundTruth {
    scheme: Option<Scheme>,
    acked: Vec<(KeyId, Version)>,
    applied: BTreeMap<(NodeId, KeyId), Siblings>,
    dots: BTreeMap<(KeyId, Dot), WriteId>,
    reused_dots: Vec<String>,
    writes: u64,
}

impl Observer for GroundTruth {
    fn interest(&self) -> Interest {
        Interest { operations: true, notes: true, changes: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let scheme = self.scheme.expect("it is set before the run");
        match observation {
            Observation::Finished(finished) if finished.outcome == Outcome::Ok => {
                if let Some(version) = finished.written {
                    self.acked.push((finished.key, version.clone()));
                }
            }
            Observation::Node { note: NodeEvent::Coordinated { key, version, .. }, node, .. } => {
                self.writes += 1;
                let known = *self.dots.entry((*key, version.dot())).or_insert(version.write());
                if known != version.write() {
                    self.reused_dots.push(format!("{now:?}: {node:?} gives {key:?} the dot {:?} again", version.dot()));
                }
            }
            Observation::Node { note: NodeEvent::Applied { key, version, .. }, node, .. } => {
                self.applied.entry((*node, *key)).or_default().apply(version, scheme, ClockScope::Stored);
            }
            _ => {}
        }
    }
}

/// The invariants that hold only for some configurations.
#[derive(Clone, Copy)]
struct Guarantees {
    /// No acknowledged write is lost and no replica regresses. Requires that no disk loses data.
    durable: bool,
    /// No two writes share a dot.
    unique_dots: bool,
}

const ALL_GUARANTEES: Guarantees = Guarantees { durable: true, unique_dots: true };
const UNIQUE_DOTS_ONLY: Guarantees = Guarantees { durable: false, unique_dots: true };
const BASIC_GUARANTEES: Guarantees = Guarantees { durable: false, unique_dots: false };

/// Checks that all messages and hints are accounted for, and that after the faults every node is up and leaks no
/// requests or exchanges.
fn check_conservation(simulation: &mut Simulation, violations: &mut Vec<String>) {
    let traffic = simulation.traffic().all();
    let (arrived, in_flight) = simulation.arrived_and_under_way();
    if traffic.messages + traffic.duplicated != arrived + traffic.lost() + in_flight {
        violations.push(format!("messages: {traffic:?}, {arrived} arrived, {in_flight} under way"));
    }
    // Hints.
    let mut totals = dynamo_sim_core::protocol::Stats::default();
    simulation.nodes().iter().for_each(|node| totals.add(&node.stats));
    let pending: u64 = simulation.nodes().iter().map(|node| node.hints().len()).sum();
    let removed = totals.hints_delivered + totals.hints_expired + totals.hints_lost + totals.hints_replaced;
    if totals.hints_created != removed + pending || totals.hints_held != pending {
        violations.push(format!(
            "hints: {pending} pending, {} held, {} created: {totals:?}",
            totals.hints_held, totals.hints_created
        ));
    }
    // Leaks.
    for node in simulation.nodes() {
        if node.requests_open() > 0 || node.exchanges_open() > 1 {
            let (requests, exchanges) = (node.requests_open(), node.exchanges_open());
            violations.push(format!("{:?} has {requests} requests and {exchanges} exchanges open", node.id()));
        }
        if !simulation.is_up(node.id()) {
            violations.push(format!("{:?} is not up", node.id()));
        }
    }
}

/// Simulates one run and returns its invariant violations.
fn find_violations(config: &RunConfig, guarantees: Guarantees) -> Vec<String> {
    let scheme = config.node.versioning.scheme;
    let mut truth = GroundTruth { scheme: Some(scheme), ..GroundTruth::default() };
    let mut violations = Vec::new();
    let mut observers: [&mut dyn Observer; 1] = [&mut truth];
    let mut simulation = Simulation::new(config, &mut observers);
    simulation.simulate();
    check_conservation(&mut simulation, &mut violations);
    // All members must have the same view, and the replicas of each key must agree.
    let views: Vec<_> = simulation.nodes().iter().map(|node| node.view().clone()).collect();
    let placement = simulation.shared().placement(&views[0]);
    let is_member = |node: usize| placement.ring.is_member(NodeId(node as u32));
    if (0..views.len()).any(|node| is_member(node) && views[node].hash() != views[0].hash()) {
        violations.push("the views of members differ".into());
    }
    // Only members are checked, because non-members receive no heartbeats.
    for node in simulation.nodes().iter().filter(|node| placement.ring.is_member(node.id())) {
        if let Some(suspect) = node.suspects().find(|&suspect| placement.ring.is_member(suspect)) {
            violations.push(format!("{:?} suspects {suspect:?} in peace", node.id()));
        }
    }
    let n = usize::from(config.node.n);
    let mut final_versions: BTreeMap<KeyId, Siblings> = BTreeMap::new();
    let mut replica_lists: BTreeMap<KeyId, Vec<NodeId>> = BTreeMap::new();
    for key in (0..simulation.shared().keys.len()).map(KeyId) {
        let segment = simulation.shared().keys.segment(key);
        let replicas: Vec<NodeId> = placement.ring.list(segment).iter().copied().take(n).collect();
        let versions = |node: NodeId| simulation.nodes()[node.index()].versions(key);
        let first = versions(replicas[0]);
        if let Some(other) = replicas.iter().find(|&&other| !same_versions(first, versions(other))) {
            let [first_dots, other_dots] =
                [first, versions(*other)].map(|held| held.iter().map(|v| v.dot()).collect::<Vec<_>>());
            violations.push(format!("{key:?}: {:?} has {first_dots:?}, {other:?} has {other_dots:?}", replicas[0]));
        }
        final_versions.insert(key, Siblings::from(first));
        replica_lists.insert(key, replicas);
    }
    drop(simulation);
    if guarantees.unique_dots {
        violations.append(&mut truth.reused_dots);
    }
    if guarantees.durable {
        for (key, version) in &truth.acked {
            if !final_versions[key].covers(std::slice::from_ref(version), scheme) {
                violations.push(format!("{key:?}: the acknowledged {:?} is on no replica", version.dot()));
            }
        }
        for ((node, key), seen) in &truth.applied {
            if replica_lists[key].contains(node) && !final_versions[key].covers(seen.versions(), scheme) {
                violations.push(format!("{key:?}: {node:?} has gone back"));
            }
        }
    }
    if truth.writes == 0 {
        violations.push("nothing was written".into());
    }
    violations
}

const BASE: &str = r#"{
  "version": 1, "duration": "12s", "settle": "40s",
  "cluster": { "nodes": 6, "spares": 2, "racks": 3, "versioning": "dotted", "ring": { "equal_partitions": { "per_node": 4 } },
    "anti_entropy": { "every": "2s" }, "hints": { "scan_every": "1s" }, "membership": { "gossip_every": "200ms" } },
  "clients": [ { "name": "users", "count": 6, "arrival": { "closed": { "think": { "exponential": { "mean": "60ms" } } } },
    "keys": { "uniform": { "count": 12 } }, "mix": { "get": 0.3, "update": 0.3, "put": 0.35, "delete": 0.05 } } ],
  "script": [],
  "chaos": { "from": "1s", "to": "11s", "present": 0.7, "down_at_once": 2,
    "crash": { "every": "2500ms", "for": { "exponential": { "mean": "1s" } } },
    "pause": { "every": "3s", "for": { "exponential": { "mean": "700ms" } } },
    "slow": "off",
    "cut": { "every": "3s", "for": { "exponential": { "mean": "1s" } } },
    "link": { "every": "3s", "for": "2s", "loss": 0.15, "duplicate": 0.1, "slower": 3, "extra": { "exponential": { "mean": "5ms" } } } }
}"#;

fn assert_invariants_hold(name: &str, set: &[(&str, &str)], guarantees: Guarantees, seeds: u64) {
    let mut violations = Vec::new();
    for seed in 1..=seeds {
        let config = config(BASE, set, seed);
        let found = find_violations(&config, guarantees);
        violations.extend(found.into_iter().take(4).map(|violation| format!("{name}, seed {seed}: {violation}")));
    }
    assert!(violations.is_empty(), "{} violations:\n{}", violations.len(), violations.join("\n"));
}

const TAIL_LOSS: (&str, &str) = ("chaos.crash.disk", r#"{"kept": 1, "tail_lost": 2}"#);
const DISK_LOSS: (&str, &str) = ("chaos.crash.disk", r#"{"kept": 1, "tail_lost": 1, "lost": 1}"#);
const WIPE: (&str, &str) = ("chaos.wipe", r#"{"every": "3s"}"#);
const SLOW_DISKS: (&str, &str) =
    ("cluster.storage", r#"{"read": {"exponential": {"mean": "2ms"}}, "write": {"exponential": {"mean": "8ms"}}}"#);
const JOIN: (&str, &str) = ("chaos.join", r#"{"every": "3s"}"#);
const LEAVE: (&str, &str) = ("chaos.leave", r#"{"every": "4s"}"#);

#[test]
#[ignore = "slow"]
fn invariants_hold_under_process_and_network_faults() {
    assert_invariants_hold("plain", &[], ALL_GUARANTEES, 30);
}

#[test]
fn all_invariants_hold_with_slow_disks() {
    assert_invariants_hold("slow disks", &[SLOW_DISKS], ALL_GUARANTEES, 20);
}

#[test]
#[ignore = "slow"]
fn joins_and_leaves_lose_no_write() {
    // These seeds reuse a dot if dropping a key also discards its later counters.
    for seed in [1025, 1040, 1048, 1226, 1263, 1318] {
        assert_eq!(find_violations(&config(BASE, &[JOIN, LEAVE], seed), ALL_GUARANTEES), [""; 0], "seed {seed}");
    }
    assert_invariants_hold("membership", &[JOIN, LEAVE], ALL_GUARANTEES, 25);
}

#[test]
fn invariants_hold_with_joins_and_leaves_on_random_tokens() {
    assert_invariants_hold(
        "tokens",
        &[JOIN, LEAVE, ("cluster.ring", r#"{"random_tokens": {"per_node": 4}}"#)],
        ALL_GUARANTEES,
        15,
    );
}

#[test]
#[ignore = "slow"]
fn losing_unflushed_writes_never_reuses_a_dot() {
    let flush = ("cluster.storage", r#"{"flush": "400ms"}"#);
    assert_invariants_hold("tail", &[TAIL_LOSS, flush], UNIQUE_DOTS_ONLY, 20);
    assert_invariants_hold("tail, slow disks", &[TAIL_LOSS, SLOW_DISKS], UNIQUE_DOTS_ONLY, 10);
}

#[test]
#[ignore = "slow"]
fn invariants_hold_with_disk_loss_and_membership_changes() {
    assert_invariants_hold("lost", &[DISK_LOSS, WIPE], UNIQUE_DOTS_ONLY, 20);
    assert_invariants_hold("lost under change", &[DISK_LOSS, WIPE, JOIN, LEAVE], UNIQUE_DOTS_ONLY, 10);
}

#[test]
fn failure_detectors_clear_suspicions_after_faults_end() {
    for detector in [r#"{"phi": {"heartbeat_every": "200ms"}}"#, r#""gossiped""#, r#""perfect""#] {
        assert_invariants_hold(detector, &[("cluster.detector", detector)], ALL_GUARANTEES, 8);
    }
}

#[test]
fn vector_clocks_and_timestamps_converge() {
    assert_invariants_hold("vector clocks", &[("cluster.versioning", r#""vector_clock""#)], BASIC_GUARANTEES, 10);
    let skew = ("chaos.skew", "{}");
    assert_invariants_hold("last write", &[("cluster.versioning", r#""last_write_wins""#), skew], BASIC_GUARANTEES, 10);
}

#[test]
fn write_buffer_never_reuses_dots() {
    let storage = (
        "cluster.storage",
        r#"{"read": "1ms", "write": "4ms", "buffer": {"count": 50, "durable_copies": 1}, "background": {"slices": {"count": 2}}}"#,
    );
    assert_invariants_hold("buffer", &[storage], UNIQUE_DOTS_ONLY, 10);
}

#[test]
fn invariants_hold_with_strict_quorums_and_each_write_coordinator() {
    assert_invariants_hold("strict", &[("cluster.replication", r#"{"quorum": "strict"}"#)], ALL_GUARANTEES, 8);
    for coordinator in [r#""first""#, r#""contacted""#, r#""fastest_reader""#] {
        assert_invariants_hold(
            coordinator,
            &[("cluster.coordination.write_coordinator", coordinator)],
            ALL_GUARANTEES,
            6,
        );
    }
}

#[test]
fn replacement_under_chaos_loses_no_write() {
    let steps = r#"[ { "at": "3s", "replace": { "node": "n2", "with": "n7" } },
        { "at": "5s", "for": "2s", "cut": { "from": "n1", "to": ["n3", "n4"] } } ]"#;
    assert_invariants_hold(
        "replace",
        &[("script", steps), ("chaos.crash", r#""off""#), ("chaos.pause", r#""off""#)],
        ALL_GUARANTEES,
        12,
    );
}
