//! Tests the Cassandra, ScyllaDB and Riak presets against rules derived from the stores' source code and against user
//! reports, and compares the simulator with measured Garage and Riak clusters.

mod blocking_operations;
mod cassandra_measured;
mod connections;
mod defaults;
mod disks;
mod drivers;
mod garage;
mod gossip;
mod hints;
mod joins;
mod known_mismatches;
mod latency_rules;
mod levels;
mod maintenance;
mod membership_rules;
mod placement;
mod random_changes;
mod reads;
mod requests;
mod riak;
mod riak_measured;
mod seed_nodes;
mod source_rules;
mod vnodes;

use dynamo_sim::{Scenario, Status};
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer, RunOutcome};
use dynamo_sim_core::kernel::{Endpoint, SimTime};
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::node::Message;
use dynamo_sim_core::protocol::Stats;
use serde_json::{Value as Json, json};

use crate::common::{config, folder, json_files};

/// Returns a scenario with regions east and west, each with three replicas. E4 holds no data. Storage and client links
/// have zero latency.
fn two_regions() -> Json {
    let node = |name: &str, region| json!({ "name": name, "region": region, "capacity": u8::from(name != "E4") });
    let (east, west) =
        (["E1", "E2", "E3", "E4"].map(|name| node(name, "east")), ["W1", "W2", "W3"].map(|name| node(name, "west")));
    json!({
        "version": 1, "store": "cassandra-4.1", "settle": "6s",
        "cluster": { "nodes": ([&east[..], &west[..]].concat()), "ring": { "owners": ["E1", "W1", "E2", "W2", "E3", "W3"] } },
        "network": { "within_region": "1ms", "between_regions": "40ms", "client": "0s" },
        "keys": { "K": { "first": "E1", "value": "old" } }
    })
}

/// Returns a single-region scenario with replicas A, B and C, and coordinator X.
fn one_region() -> Json {
    json!({
        "version": 1, "store": "cassandra-4.1", "settle": "6s",
        "cluster": { "nodes": ["A", "B", "C", { "name": "X", "capacity": 0 }], "ring": { "owners": ["A", "B", "C"] } },
        "network": { "within_region": "1ms", "client": "0s" },
        "keys": { "K": { "first": "A", "value": "old" } }
    })
}

/// Returns a step that crashes `nodes` at time zero and notifies all other nodes.
fn announced_crash(nodes: &[&str]) -> Json {
    json!({ "at": "0s", "crash": { "nodes": nodes, "announced": true } })
}

/// Returns a step that crashes `node` at time zero, leaving the others to detect it.
fn unannounced_crash(node: &str) -> Json {
    json!({ "at": "0s", "crash": { "nodes": node } })
}

fn get(via: &str, r: impl Into<Json>) -> Json {
    json!({ "at": "1s", "client": "ann", "get": { "key": "K", "via": via, "r": r.into(), "timeout": "never" } })
}

fn put(via: &str, w: impl Into<Json>) -> Json {
    json!({ "at": "1s", "client": "ann", "put": { "key": "K", "value": "new", "via": via, "w": w.into(), "timeout": "never" } })
}

/// Returns `value` with the field at the dotted `path` set to `new`.
fn with(mut value: Json, path: &str, new: impl Into<Json>) -> Json {
    *path.split('.').fold(&mut value, |value, field| &mut value[field]) = new.into();
    value
}

/// Returns the events of one kind that `trace` prints for a scenario.
fn traced_events(scenario: &Json, kind: &str) -> Vec<Json> {
    let trace =
        folder(&[("s.json", &scenario.to_string())]).run_ok(&format!("trace s.json --format json --all --kind {kind}"));
    trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns the time of a traced event, in seconds.
fn event_seconds(event: &Json) -> f64 {
    event["at_ms"].as_f64().unwrap() / 1e3
}

struct SentMessage {
    at: SimTime,
    from: String,
    to: String,
    leg: Leg,
    message: Message,
}

struct MessageRecorder<'a> {
    names: &'a [String],
    sent: Vec<SentMessage>,
}

impl Observer for MessageRecorder<'_> {
    fn interest(&self) -> Interest {
        Interest { messages: true, ..Interest::default() }
    }

    fn observe(&mut self, at: SimTime, observation: &Observation<'_>) {
        let name = |end: Endpoint| end.as_node().map_or("client".into(), |node| self.names[node.index()].clone());
        if let Observation::Sent { header, message, .. } = observation
            && !matches!(header.leg, Leg::Gossip | Leg::Probe)
        {
            let (from, to, message) = (name(header.from), name(header.to), (*message).clone());
            self.sent.push(SentMessage { at, from, to, leg: header.leg, message });
        }
    }
}

/// A finished run and the messages it sent, excluding gossip and heartbeats.
struct Execution {
    end: RunOutcome,
    names: Vec<String>,
    sent: Vec<SentMessage>,
}

fn simulate(scenario: Json, steps: &[Json]) -> Execution {
    let config = config(&with(scenario, "script", steps).to_string(), &[], 1);
    let mut wire = MessageRecorder { names: &config.node_names, sent: Vec::new() };
    let end = cluster::run(&config, &mut [&mut wire]);
    let broken: Vec<&String> = end.steps.iter().flat_map(|step| step.broken.iter().flatten()).collect();
    assert!(broken.is_empty(), "{broken:?}");
    Execution { end, sent: wire.sent, names: config.node_names }
}

impl Execution {
    /// Returns the outcome of the last operation and its latency in whole milliseconds.
    fn last_outcome(&self) -> (&'static str, u64) {
        let last = self.end.steps.iter().rfind(|step| step.outcome.is_some()).expect("an operation has ended");
        (last.outcome.unwrap().word(), last.latency.unwrap().0 / 1_000_000)
    }

    /// Returns the values read by the last operation.
    fn last_read_values(&self) -> &[String] {
        &self.end.steps.iter().rfind(|step| step.outcome.is_some()).expect("an operation has ended").values
    }

    fn stats(&self, node: &str) -> &Stats {
        &self.end.nodes[self.names.iter().position(|name| name == node).unwrap()]
    }

    fn stored_keys(&self, node: &str) -> u64 {
        self.end.stored_keys[self.names.iter().position(|name| name == node).unwrap()]
    }

    fn internode_messages(&self) -> impl Iterator<Item = &SentMessage> {
        self.sent.iter().filter(|sent| sent.from != "client" && sent.to != "client")
    }

    fn receivers(&self, leg: Leg) -> Vec<&str> {
        self.sent.iter().filter(|sent| sent.leg == leg).map(|sent| &sent.to[..]).collect()
    }
}

const UNAVAILABLE: (&str, u64) = ("too_few_replicas", 0);

#[test]
#[ignore = "slow"]
fn reproduces_behaviour_reported_by_store_users() {
    let files = json_files("tests/data/stores/user_reports");
    assert_eq!(files.len(), 28);
    let fails = |file| {
        let sweep = Scenario::load(file).unwrap().sweep().unwrap();
        (sweep.status() != Status::Passed).then(|| format!("{}: {:#?}", sweep.name(), sweep.expectations()))
    };
    let failed: Vec<String> = files.iter().filter_map(fails).collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}
