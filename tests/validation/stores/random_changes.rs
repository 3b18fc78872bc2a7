//! Searches for stale QUORUM reads in random membership changes with random faults.

use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim::ring::Placement;
use dynamo_sim_core::cluster::{Action, Fault, RunConfig};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, Span};
use dynamo_sim_core::network::PartitionSpec;
use dynamo_sim_core::node::Input;
use dynamo_sim_core::protocol::{Admin, Outcome};
use dynamo_sim_core::workload::OpKind;

use super::*;
use crate::common::{TestRng, search_size};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Changes {
    JoinsAndDecommissions,
    RemovalsAndReplacements,
}

const MEMBERS: [&str; 6] = ["n1", "n2", "n3", "n4", "n5", "n6"];

/// Returns a cluster with up to three membership changes, which stream for several seconds, and up to four faults.
///
/// One node misses the first writes to the keys `cold`, which are read only at the end, so a stream from the wrong
/// replica shows. The keys `hot` are written and read all the time, so a gap in the switch of replicas shows.
fn random_scenario(store: &str, changes: Changes, seed: u64) -> Json {
    let mut rng = TestRng::new(seed);
    let ms = |ms: u64| format!("{ms}ms");
    let ring_delay = if store == "scylladb-6" { 0 } else { 30_000 };
    let mut script =
        vec![json!({ "at": "0s", "for": "5s", "crash": { "nodes": rng.pick(&MEMBERS), "announced": true } })];

    let mut survivors = MEMBERS.to_vec();
    let mut at = 20_000;
    let mut departures = Vec::new();
    for spare in &["n7", "n8", "n9"][..rng.between(1, 3) as usize] {
        let member = rng.pick(&survivors);
        let adds_node = rng.pick(&[false, true]);
        let mut step = match (changes, adds_node) {
            (Changes::JoinsAndDecommissions, true) => json!({ "join": spare }),
            (Changes::RemovalsAndReplacements, true) => json!({ "replace": { "node": member, "with": spare } }),
            (_, false) => json!({ "leave": member }),
        };
        if changes == Changes::RemovalsAndReplacements {
            script.push(json!({ "at": ms(at - 1_000), "crash": member }));
            let dead: Vec<&str> = MEMBERS.into_iter().filter(|node| !survivors.contains(node)).collect();
            step["ignore_dead_nodes"] = json!(dead);
        }
        if changes == Changes::RemovalsAndReplacements || !adds_node {
            survivors.retain(|node| *node != member);
            departures.push((member, at));
        }
        script.push(with(step, "at", ms(at)));
        at += rng.pick(&[2_000, ring_delay + 20_000]);
    }

    // Nodes that stay dead are left alone. Each node crashes at most once.
    let mut targets = if changes == Changes::RemovalsAndReplacements { survivors } else { MEMBERS.to_vec() };
    targets.push("n7");
    for _ in 0..rng.between(1, 4) {
        let node = targets.remove(rng.between(0, targets.len() as u64 - 1) as usize);
        let cut_off = rng.pick(&[json!([node]), json!([node, targets.first().unwrap_or(&"n9")])]);
        let all = MEMBERS.into_iter().chain(["n7", "n8", "n9"]);
        let others: Vec<&str> = all.filter(|other| !cut_off.as_array().unwrap().contains(&json!(other))).collect();
        let fault = rng.pick(&[
            json!({ "pause": { "nodes": node } }),
            json!({ "crash": { "nodes": node, "silent": true } }),
            json!({ "crash": { "nodes": node } }),
            json!({ "cut": { "between": [cut_off, others] } }),
            json!({ "slow": { "nodes": node, "storage": 50 } }),
        ]);
        let longest = rng.pick(&[3_000, 15_000, 70_000]);
        let mut start = rng.between(15_000, at + ring_delay + 5_000);
        let length = rng.between(100, longest);
        // The leave of a node that is down, or still suspected, would be a removal.
        if let Some(&(_, leaves_at)) = departures.iter().find(|(leaver, _)| *leaver == node)
            && (start..start + length + 10_000).contains(&leaves_at)
        {
            start = leaves_at + 100;
        }
        script.push(with(with(fault, "at", ms(start)), "for", ms(length)));
    }

    let end = at + 2 * ring_delay + 40_000;
    let group = |name: &str, prefix: &str, keys: u32, rate: &str, mix: Json| {
        json!({ "name": name, "key_prefix": prefix, "keys": { "uniform": { "count": keys } }, "rate": rate, "mix": mix,
            "value_size": "10kB", "retries": 0 })
    };
    json!({
        "version": 2, "store": store, "duration": ms(end), "settle": "0s",
        "cluster": {
            "nodes": 6, "spares": 3, "replication": { "r": "quorum", "w": "quorum" }, "hints": rng.pick(&["on", "off"]),
            "ring": { "random_tokens": { "per_node": 8 } }, "transfer": { "throttle": "100kB/s", "batch": "30kB" },
            "storage": { "flush": "before_ack", "read": "200us", "write": { "lognormal": { "median": "2ms", "sigma": 2 } } }
        },
        "clients": [
            with(group("early", "cold", 150, "40/s", json!({ "put": 1 })), "stop", "5s"),
            group("steady", "cold", 150, "1/s", json!({ "put": 1 })),
            with(group("late", "cold", 150, "100/s", json!({ "get": 1 })), "start", ms(end - 4_000)),
            with(group("busy", "hot", 6, "60/s", json!({ "get": 0.7, "put": 0.3 })), "start", "15s")
        ],
        "script": script
    })
}

/// When a request reached its coordinator, and what the coordinator knew of the ring then.
#[derive(Clone)]
struct Coordination {
    at: SimTime,
    node: NodeId,
    placement: Rc<Placement>,
    /// The key's owners and pending replicas.
    replicas: Vec<NodeId>,
    pending: Vec<NodeId>,
}

struct StaleRead {
    read: Coordination,
    missed_write: Coordination,
}

/// Finds the reads that return an older timestamp than a write that was acknowledged before they were sent.
#[derive(Default)]
struct StaleReadFinder {
    coordinations: BTreeMap<OpId, Coordination>,
    /// The end, timestamp and id of each acknowledged write.
    writes: BTreeMap<KeyId, Vec<(SimTime, u64, OpId)>>,
    stale_reads: Vec<StaleRead>,
}

impl Observer for StaleReadFinder {
    fn interest(&self) -> Interest {
        Interest { operations: true, steps: true, ..Interest::default() }
    }

    fn observe(&mut self, at: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Handled(step) => {
                let Input::Message { op, message: Message::Get { key, .. } | Message::Put { key, .. }, .. } =
                    step.input
                else {
                    return;
                };
                let segment = step.nodes.keys.segment(*key);
                let pending = step.placement.gaining.get(&segment).map_or(&[][..], |nodes| nodes);
                let coordination = Coordination {
                    at,
                    node: step.node.id(),
                    placement: Rc::clone(step.placement),
                    replicas: [step.placement.ring.replicas_of(segment, 3), pending].concat(),
                    pending: pending.to_vec(),
                };
                self.coordinations.insert(*op, coordination);
            }
            Observation::Finished(done) if done.outcome == Outcome::Ok => {
                let writes = self.writes.entry(done.key).or_default();
                if let Some(version) = done.written {
                    writes.push((at, version.stamp(), done.op));
                } else if done.kind == OpKind::Get {
                    let returned = done.read.iter().map(|version| version.stamp()).max();
                    let missed =
                        writes.iter().rfind(|(ended_at, stamp, _)| *ended_at < done.sent_at && Some(*stamp) > returned);
                    if let Some((_, _, write)) = missed {
                        let [read, missed_write] = [&done.op, write].map(|op| self.coordinations[op].clone());
                        self.stale_reads.push(StaleRead { read, missed_write });
                    }
                }
            }
            _ => {}
        }
    }
}

/// The ways in which the stores' own code allows a stale read. docs/reference/membership.md lists them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Allowed {
    /// Cassandra: the write's coordinator had switched to the new replicas, and the read's had not
    /// (`StorageService.handleStateNormal`).
    GossipedSwitch,
    /// Cassandra: the write left out a pending replica, because its coordinator had not heard of the change within the
    /// ring delay (`StorageService.bootstrap`), or had forgotten a silent joiner (`Gossiper.doStatusCheck`).
    PendingReplicaLeftOut,
    /// ScyllaDB: a network partition kept the switch from the read's coordinator (`write_both_read_new`).
    SwitchWithoutMinority,
    /// ScyllaDB: two of the key's three replicas were dead, and the operator told a change to ignore one of them
    /// (`do_decommission_removenode_with_repair`, `replace_with_repair`). The model has more of these than ScyllaDB,
    /// where an earlier change may have repaired the third replica. That is a listed gap.
    QuorumWasDead,
}

const RING_DELAY: Span = Span::from_secs(30);

/// Returns the faults that had lasted for the ring delay at `from`, and were still active at `to`.
fn long_faults<'a>(config: &'a RunConfig, end: &RunOutcome, from: SimTime, to: SimTime) -> Vec<&'a Fault> {
    let mut faults = Vec::new();
    for result in &end.faults {
        if let Action::Fault(fault) = &config.steps[result.step as usize].action
            && result.from + RING_DELAY < from
            && result.to.is_none_or(|end| to <= end)
        {
            faults.push(fault);
        }
    }
    faults
}

fn separates(fault: &Fault, first: NodeId, second: NodeId) -> bool {
    let [PartitionSpec::Between(sides)] = fault.links() else { return false };
    sides[0].nodes.contains(&first) != sides[0].nodes.contains(&second)
}

/// Returns whether a change completed between the write and the read, while it ignored a member that holds their key.
fn has_ignored_replica(
    StaleRead { read, missed_write: write }: &StaleRead,
    config: &RunConfig,
    end: &RunOutcome,
) -> bool {
    let mut replicas = [&write.replicas[..], &read.replicas].concat();
    for change in &end.moves {
        let Some(completed_at) = change.to else { continue };
        let Action::Admin { command, options, .. } = &config.steps[change.step as usize].action else { continue };
        let (Admin::Leave(dead) | Admin::Replace { old: dead, .. }) = command else { continue };
        if (write.at..read.at).contains(&completed_at) && options.ignored.iter().any(|node| replicas.contains(node)) {
            return true;
        }
        replicas.retain(|replica| replica != dead);
    }
    false
}

fn explain(stale: &StaleRead, config: &RunConfig, end: &RunOutcome) -> Option<Allowed> {
    let StaleRead { read, missed_write: write } = stale;
    let is_read_behind = write.placement.in_force.iter().any(|change| !read.placement.in_force.contains(change));
    if config.store.as_deref() == Some("scylladb-6") {
        if has_ignored_replica(stale, config, end) {
            return Some(Allowed::QuorumWasDead);
        }
        let faults = long_faults(config, end, write.at, read.at);
        let is_cut_off = faults.iter().any(|fault| separates(fault, read.node, write.node));
        return (is_read_behind && is_cut_off).then_some(Allowed::SwitchWithoutMinority);
    }

    if is_read_behind {
        return Some(Allowed::GossipedSwitch);
    }
    // The write may arrive up to its timeout of 2 s later.
    let known_changes = write.placement.in_force.len() + write.placement.pending.len();
    let is_uninformed = end.moves.get(known_changes).is_some_and(|change| change.from + Span::from_secs(28) < write.at);
    let left_one_out = read.replicas.iter().any(|node| !write.replicas.contains(node));
    let silences_joiner = |fault: &&Fault| {
        write.pending.iter().any(|&node| fault.nodes().contains(&node) || separates(fault, node, write.node))
    };
    let has_given_up = long_faults(config, end, write.at, write.at).iter().any(silences_joiner);
    (is_uninformed && left_one_out || has_given_up).then_some(Allowed::PendingReplicaLeftOut)
}

/// The totals of a search. Each list has the seeds of the runs with such a stale read.
#[derive(Default, Debug)]
struct Findings {
    completed_changes: usize,
    failed_changes: usize,
    allowed: BTreeMap<Allowed, Vec<u64>>,
    unexplained: Vec<u64>,
}

#[allow(clippy::disallowed_macros, reason = "the manual quotes these totals")]
fn search(store: &str, changes: Changes, overrides: &[(&str, &str)], runs: u64) -> Findings {
    let mut findings = Findings::default();
    for seed in 1..=runs {
        let config = config(&random_scenario(store, changes, seed).to_string(), overrides, seed);
        let mut finder = StaleReadFinder::default();
        let end = cluster::run(&config, &mut [&mut finder]);
        findings.completed_changes += end.changes.len();
        findings.failed_changes += end.failed_changes.len();
        for stale in &finder.stale_reads {
            let seeds = match explain(stale, &config, &end) {
                Some(cause) => findings.allowed.entry(cause).or_default(),
                None => &mut findings.unexplained,
            };
            if seeds.last() != Some(&seed) {
                seeds.push(seed);
            }
        }
    }
    println!("{store}, {changes:?}, {runs} runs: {findings:?}");
    findings
}

#[track_caller]
fn assert_only_allowed_stale_reads(store: &str, changes: Changes) {
    let runs = search_size(40, 2_000);
    let findings = search(store, changes, &[], runs);
    let example = findings.unexplained.first().map(|&seed| random_scenario(store, changes, seed).to_string());
    assert_eq!(example, None, "seeds {:?}", findings.unexplained);
    assert!(findings.completed_changes > runs as usize / 2 && findings.failed_changes > 0, "{findings:?}");
}

#[test]
#[ignore = "slow: a search"]
fn cassandra_joins_and_decommissions_keep_quorum_reads_fresh() {
    assert_only_allowed_stale_reads("cassandra-4.1", Changes::JoinsAndDecommissions);
}

#[test]
#[ignore = "slow: a search"]
fn scylladb_joins_and_decommissions_keep_quorum_reads_fresh() {
    assert_only_allowed_stale_reads("scylladb-6", Changes::JoinsAndDecommissions);
}

#[test]
#[ignore = "slow: a search"]
fn scylladb_removals_and_replacements_keep_quorum_reads_fresh() {
    assert_only_allowed_stale_reads("scylladb-6", Changes::RemovalsAndReplacements);
}

#[test]
#[ignore = "slow: a search"]
fn search_finds_stale_reads_under_the_papers_rules() {
    let paper = [("cluster.membership.rules", "dynamo")];
    for store in ["cassandra-4.1", "scylladb-6"] {
        let findings = search(store, Changes::JoinsAndDecommissions, &paper, search_size(40, 200));
        assert!(!findings.unexplained.is_empty(), "{store}");
    }
}
