//! Checks the verdict on lost writes by reading the data back.
//!
//! Each random scenario runs twice. The first run ends after the cluster has healed, and gives the checker's verdict.
//! The second repeats it and then reads every key from all its owners. The runs are separate so that the read repairs
//! of these reads cannot influence the verdict. The oracle uses only the requests and responses that clients see.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::version::Scheme;
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime, Span};
use dynamo_sim_core::protocol::{Outcome, operation_of};
use dynamo_sim_core::workload::OpKind;
use serde_json::{Value as Json, json};

use crate::common::{Invocation, TestRng, config, run_text, search_size};

const KEYS: u64 = 40;
const LOAD_SECONDS: u64 = 6;
/// Long enough for Riak's handoff, which waits up to four minutes for an idle range.
const SETTLE_SECONDS: u64 = 400;

fn key_names() -> Vec<String> {
    (0..KEYS).map(|key| format!("K{key}")).collect()
}

/// Only one fault of a scenario may stop nodes, since a node cannot crash while it is down.
fn random_fault(rng: &mut TestRng, may_stop_nodes: bool) -> Json {
    let first = rng.between(0, 5);
    let nodes: Vec<_> = (0..6).map(|offset| format!("n{}", (first + offset) % 6 + 1)).collect();
    let (affected, others) = nodes.split_at(rng.between(2, 3) as usize);
    let faults = [
        json!({ "cut": { "between": [affected, others] } }),
        json!({ "cut": { "between": [affected, others] } }),
        json!({ "crash": { "nodes": affected } }),
        json!({ "pause": { "nodes": affected } }),
        json!({ "crash": { "nodes": affected[0], "disk": "lost" } }),
    ];
    let mut step = rng.pick(if may_stop_nodes { &faults[..] } else { &faults[..1] });
    step["at"] = json!(format!("{}ms", rng.between(500, 2_500)));
    step["for"] = json!(format!("{}ms", rng.between(2_000, 3_400)));
    step
}

/// Bits 0 to 3 of the seed turn on hints, read repair, anti-entropy and a `store` preset. So 16 consecutive seeds cover
/// all combinations.
fn random_scenario(seed: u64) -> Json {
    let rng = &mut TestRng::new(seed);
    let switch = |bit: u64, settings: Json| if seed >> bit & 1 == 1 { settings } else { json!("off") };
    let hints = rng.pick(&[
        json!("on"),
        json!("on"),
        json!({ "scan_every": "never" }),
        json!({ "scan_every": "never", "deliver": "recovery" }),
    ]);
    let mut script: Vec<_> = (0..rng.between(1, 2)).map(|index| random_fault(rng, index == 0)).collect();
    match rng.between(0, 5) {
        0 => script.push(json!({ "at": "5950ms", "join": "n7" })),
        1 => script.push(json!({ "at": "5950ms", "leave": "n6" })),
        _ => {}
    }
    let mut scenario = json!({
        "version": 2, "seed": seed, "duration": format!("{LOAD_SECONDS}s"), "settle": format!("{SETTLE_SECONDS}s"),
        "cluster": {
            "nodes": 6, "spares": 1, "replication": { "w": rng.between(1, 2) },
            "hints": switch(0, hints), "read_repair": switch(1, json!("on")), "anti_entropy": switch(2, json!({ "every": "5s" })),
        },
        "clients": [{ "name": "app", "count": 4, "rate": "30/s", "keys": { "only": key_names() }, "mix": { "get": 1, "put": 2 } }],
        "script": script,
    });
    if seed >> 3 & 1 == 1 {
        scenario["store"] = json!(rng.pick(&["cassandra-4.1", "scylladb-6", "riak-3"]));
    } else {
        scenario["cluster"]["versioning"] = json!(rng.pick(&["dotted", "dotted", "last_write_wins"]));
        scenario["cluster"]["transfer"] = json!({ "leftovers": rng.pick(&["handed_over", "kept"]) });
        scenario["clients"][0]["mix"]["update"] = json!(rng.between(0, 1));
    }
    scenario
}

struct Write {
    key: KeyId,
    sent_at: SimTime,
    acknowledged_at: Option<SimTime>,
    is_update: bool,
    /// The writes in the context that the client sent.
    parents: Vec<OpId>,
}

#[derive(Default)]
struct ClientLog {
    writes: BTreeMap<OpId, Write>,
    /// When each write was first returned by a read.
    first_read_at: BTreeMap<OpId, SimTime>,
    /// The writes that the final read of each key returned.
    read_back: BTreeMap<KeyId, Vec<OpId>>,
}

impl Observer for ClientLog {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let Observation::Finished(op) = observation else { return };
        let succeeded = op.outcome == Outcome::Ok;
        for version in op.read.iter() {
            self.first_read_at.entry(operation_of(version.write())).or_insert(now);
        }
        if op.kind == OpKind::Put {
            let parents = op.context.iter().map(|version| operation_of(version.write())).collect();
            let acknowledged_at = succeeded.then_some(now);
            self.writes.insert(
                op.op,
                Write { key: op.key, sent_at: op.sent_at, acknowledged_at, is_update: op.part, parents },
            );
        } else if succeeded && now > SimTime::ZERO + Span::from_secs(LOAD_SECONDS + SETTLE_SECONDS) {
            self.read_back.insert(op.key, op.read.iter().map(|version| operation_of(version.write())).collect());
        }
    }
}

impl ClientLog {
    /// Counts the acknowledged writes for which the final reads returned neither the write nor a successor.
    fn missing_writes(&self, scheme: Scheme) -> usize {
        let mut covered = BTreeSet::new();
        let mut overwritten_until = BTreeMap::new();
        let mut pending: Vec<_> = self.read_back.values().flatten().collect();
        while let Some(id) = pending.pop() {
            let Some(write) = self.writes.get(id) else { continue };
            if covered.insert(id) {
                pending.extend(&write.parents);
            }
            // With timestamps, a plain put also supersedes all writes that began before it was acknowledged or read.
            if scheme == Scheme::LastWriteWins && !write.is_update {
                let until = overwritten_until.entry(write.key).or_insert(SimTime::ZERO);
                let observed_at = write.acknowledged_at.into_iter().chain(self.first_read_at.get(id).copied()).min();
                *until = observed_at.unwrap_or(SimTime::MAX).max(*until);
            }
        }
        let is_overwritten =
            |write: &Write| overwritten_until.get(&write.key).is_some_and(|until| write.sent_at <= *until);
        let acknowledged = self.writes.iter().filter(|(_, write)| write.acknowledged_at.is_some());
        acknowledged.filter(|(id, write)| !covered.contains(id) && !is_overwritten(write)).count()
    }
}

/// Repeats a run, reads every key from all its owners, and returns the number of acknowledged writes that are missing.
fn read_back(mut scenario: Json, seed: u64) -> usize {
    scenario["clients"][0]["stop"] = scenario["duration"].take();
    scenario["duration"] = json!(format!("{}s", LOAD_SECONDS + SETTLE_SECONDS + 5));
    scenario["settle"] = json!("0s");
    for key in key_names() {
        let get = json!({ "key": key, "r": "all", "quorum": "strict", "via": "n1" });
        let step = json!({ "at": format!("{}s", LOAD_SECONDS + SETTLE_SECONDS + 1), "client": format!("reader-{key}"), "get": get });
        scenario["script"].as_array_mut().unwrap().push(step);
    }
    let config = config(&scenario.to_string(), &[], seed);
    let mut log = ClientLog::default();
    cluster::run(&config, &mut [&mut log]);
    assert_eq!(log.read_back.len() as u64, KEYS, "seed {seed}: a final read failed");
    log.missing_writes(config.node.versioning.scheme)
}

fn replicas_have_caught_up(run: &Invocation) -> bool {
    run.summary()["replicas"]["state"] == "caught_up" || run.metric("divergent_keys.end") == 0.0
}

#[test]
#[ignore = "slow: a search"]
fn read_back_returns_every_write_not_reported_lost() {
    let mut clean_runs = 0;
    let mut runs_with_losses = 0;
    for seed in 1..=search_size(20, 300) {
        let scenario = random_scenario(seed);
        let run = run_text(&scenario.to_string(), &[]);
        let lost = run.metric("lost.writes") as usize;
        let missing = read_back(scenario.clone(), seed);
        if lost == 0 && replicas_have_caught_up(&run) {
            assert_eq!(missing, 0, "unreported losses in {scenario}");
            clean_runs += 1;
        }
        assert!(lost <= missing, "{lost} writes are reported lost, but only {missing} are missing in {scenario}");
        runs_with_losses += usize::from(lost > 0);
    }
    assert!(clean_runs >= 3 && runs_with_losses >= 2, "{clean_runs} clean runs, {runs_with_losses} with losses");
}
