//! Tests that every scenario option has its documented effect, by comparing small runs with and without it.
//!
//! If an option is parsed but ignored, the two runs are identical and the test fails.

mod anti_entropy;
mod clients;
mod deletes;
mod exact_values;
mod faults;
mod hinted_handoff;
mod membership;
mod replica_selection;

use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Observer, RunOutcome};
use dynamo_sim_core::measure::{Recorder, RunMetrics, Scope};
use dynamo_sim_core::protocol::Stats;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::metrics;

use crate::common::{OverrideList, assert_terms, load_text};

struct SimulatedRun {
    end: RunOutcome,
    measured: RunMetrics,
}

impl SimulatedRun {
    fn sum_over_nodes(&self, counter: fn(&Stats) -> u64) -> f64 {
        self.end.nodes.iter().map(counter).sum::<u64>() as f64
    }
    fn metric(&self, path: &str) -> f64 {
        let metric = metrics::parse(path).expect("it is a metric");
        self.measured.value(&metric, &Scope::default()).number().unwrap_or(0.0)
    }
    fn latency_ms(&self, step: usize) -> f64 {
        self.end.steps[step].latency.map_or(0.0, |latency| latency.0 as f64 / 1e6)
    }
    fn values(&self, step: usize) -> Vec<String> {
        self.end.steps[step].values.clone()
    }
}

fn simulate(scenario: &str, set: OverrideList<'_>) -> SimulatedRun {
    simulate_seed(scenario, 5, set)
}

fn simulate_seed(scenario: &str, seed: u64, set: OverrideList<'_>) -> SimulatedRun {
    let loaded = load_text(scenario, set);
    let built = run_config(&loaded.settings[0].spec, seed, &loaded.files).unwrap_or_else(|e| panic!("{set:?}: {e:?}"));
    let mut recorder = Recorder::new(&built.config);
    let mut observers: [&mut dyn Observer; 1] = [&mut recorder];
    let end = cluster::run(&built.config, &mut observers);
    let measured = recorder.finish(&built.config, &end, None);
    SimulatedRun { end, measured }
}

/// Option name, scenario, two sets of overrides, and a measure that must be greater with the second set.
type Case<'a> = (&'a str, &'a str, OverrideList<'a>, OverrideList<'a>, fn(&SimulatedRun) -> f64);

fn assert_each_increases(cases: &[Case<'_>]) {
    let mut failures = Vec::new();
    for (name, scenario, less, more, measure) in cases {
        let (less, more) = (measure(&simulate(scenario, less)), measure(&simulate(scenario, more)));
        if less >= more {
            failures.push(format!("{name}: {less} in the first run, {more} in the second"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Asserts that, within each case, all settings produce different digests.
fn assert_distinct_runs(cases: &[(&str, &str, &[OverrideList<'_>])]) {
    let mut failures = Vec::new();
    for (name, scenario, settings) in cases {
        let mut digests: Vec<u128> = settings.iter().map(|set| simulate(scenario, set).end.digest).collect();
        digests.sort_unstable();
        digests.dedup();
        if digests.len() != settings.len() {
            failures.push(format!("{name}: {} settings are {} runs", settings.len(), digests.len()));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// A scenario with light load, one crash and 1 ms messages.
const LOAD_SCENARIO: &str = r#"{
  "version": 1, "duration": "5s", "settle": "4s",
  "cluster": { "nodes": 6, "spares": 1, "versioning": "dotted", "ring": { "equal_partitions": { "per_node": 4 } } },
  "network": { "within_region": "1ms" },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "150/s" } }, "keys": { "uniform": { "count": 40 } },
    "mix": { "get": 0.5, "update": 0.25, "put": 0.25 } } ],
  "script": [ { "name": "down", "at": "1s", "for": "1500ms", "crash": { "nodes": "n2" } } ]
}"#;

/// Builds a scenario that runs `steps` on four nodes with one range each and 1 ms messages.
fn scripted_scenario(steps: &str) -> String {
    r#"{ "version": 1, "settle": "3s",
      "cluster": { "nodes": ["A", "B", "C", "D"], "versioning": "dotted", "ring": { "owners": ["A", "B", "C", "D"] },
        "anti_entropy": "off", "membership": { "gossip_every": "never" }, "hints": { "scan_every": "500ms" } },
      "network": { "within_region": "1ms" },
      "keys": { "K": { "first": "A", "value": "v0" } },
      "script": [ STEPS ] }"#
        .replace("STEPS", steps)
}

fn failed_operations(simulated: &SimulatedRun) -> f64 {
    simulated.metric("ops.count") - simulated.metric("ops.count") * simulated.metric("ops.success")
}

#[test]
fn read_repair_options_take_effect() {
    let lossy = ("network.loss", "0.1");
    let no_hints = ("cluster.hints", r#""off""#);
    assert_each_increases(&[
        ("read_repair", LOAD_SCENARIO, &[lossy, ("cluster.read_repair", r#""off""#)], &[lossy], |run| {
            run.sum_over_nodes(|stats| stats.repairs_sent)
        }),
        ("chance", LOAD_SCENARIO, &[lossy, ("cluster.read_repair.chance", "0.1")], &[lossy], |run| {
            run.sum_over_nodes(|stats| stats.repairs_sent)
        }),
        (
            "stand_ins",
            include_str!("../../../scenarios/not-found-at-first.json"),
            &[],
            &[("cluster.read_repair.stand_ins", r#""passed_over""#)],
            |run| run.metric("stale.reads"),
        ),
        ("useful", LOAD_SCENARIO, &[no_hints, lossy, ("cluster.read_repair", r#""off""#)], &[no_hints, lossy], |run| {
            run.sum_over_nodes(|stats| stats.repairs_useful)
        }),
    ]);
    let steps = scripted_scenario(
        r#"{ "at": "0s", "client": "z", "put": { "key": "K", "value": "v1", "via": "A", "w": 1, "reaches": ["A"], "timeout": "5s" } },
           { "at": "20ms", "client": "z", "get": { "key": "K", "via": "A", "r": 2 } }"#,
    );
    let mode = |mode| [("cluster.read_repair.mode", mode)];
    let [async_latency, blocking_latency] =
        [r#""async""#, r#""blocking""#].map(|m| simulate(&steps, &mode(m)).latency_ms(1));
    assert_eq!((async_latency, blocking_latency), (4.0, 6.0), "a blocking repair is waited for");
    let single_reply = steps.replace("\"r\": 2", "\"r\": 1");
    let wait = |wait| {
        simulate(&single_reply, &[("cluster.read_repair.wait", wait)]).sum_over_nodes(|stats| stats.repairs_sent)
    };
    assert_eq!(wait(r#""100us""#), 0.0, "answers that come later than that are not looked at");
    assert!(wait(r#""100ms""#) > 0.0);
}

#[test]
fn anti_entropy_options_take_effect() {
    let every = |period| ("cluster.anti_entropy.every", period);
    let wiped: &str = &LOAD_SCENARIO
        .replace(r#"crash": { "nodes": "n2" }"#, r#"pause": { "nodes": "n2" }"#)
        .replace("\"script\": [", r#""script": [ { "at": "4s", "wipe": { "nodes": "n3" } }, "#);
    let fast = every(r#""500ms""#);
    assert_each_increases(&[
        ("anti_entropy", LOAD_SCENARIO, &[("cluster.anti_entropy", r#""off""#)], &[every(r#""1s""#)], |run| {
            run.sum_over_nodes(|stats| stats.exchanges)
        }),
        ("every", LOAD_SCENARIO, &[every(r#""3s""#)], &[fast], |run| run.sum_over_nodes(|stats| stats.exchanges)),
        ("depth", wiped, &[fast, ("cluster.anti_entropy.depth", "1")], &[fast], |run| {
            run.sum_over_nodes(|stats| stats.hashes)
        }),
        ("throttle", wiped, &[fast, ("cluster.anti_entropy.throttle", r#""100B/s""#)], &[fast], |run| {
            run.sum_over_nodes(|stats| stats.exchange_keys)
        }),
    ]);
    assert_distinct_runs(&[(
        "pairs",
        LOAD_SCENARIO,
        &[&[fast], &[fast, ("cluster.anti_entropy.pairs", r#""in_turn""#)]],
    )]);
}

#[test]
fn versioning_options_take_effect() {
    let blind = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "context": "none" } },
           { "at": "20ms", "client": "z", "put": { "key": "K", "value": "v2", "via": "A", "context": "none" } },
           { "at": "40ms", "client": "z", "get": { "key": "K", "via": "B", "r": 3 } }"#,
    );
    let read_values = |value: &str| simulate(&blind, &[("cluster.versioning", value)]).values(2);
    assert_eq!(read_values(r#""dotted""#), ["v0", "v1", "v2"], "blind writes are siblings");
    assert_eq!(read_values(r#""last_write_wins""#), ["v2"], "the last write wins");
    let next = |next: &str| read_values(&format!(r#"{{"vector_clock": {{"next": "{next}"}}}}"#));
    assert_eq!(next("local_max"), ["v2"], "the coordinator counts on from what it has");
    assert_ne!(next("context"), ["v2"], "one clock for two values");
    let skewed = format!(r#"{{ "at": "0s", "skew": {{ "nodes": "A", "by": "10s" }} }}, {}"#, "STEPS");
    let skewed = scripted_scenario(&skewed.replace(
        "STEPS",
        r#"{ "at": "1ms", "client": "y", "put": { "key": "K", "value": "v1", "via": "A" } },
           { "at": "20ms", "client": "z", "put": { "key": "K", "value": "v2", "via": "B" } },
           { "at": "40ms", "client": "z", "get": { "key": "K", "via": "B", "r": 3 } }"#,
    ));
    let clock = |clock: &str| {
        simulate(&skewed, &[("cluster.versioning", &format!(r#"{{"last_write_wins": {{"clock": "{clock}"}}}}"#))])
            .values(2)
    };
    assert_eq!(
        (clock("node"), clock("wall"), clock("client"), clock("lamport")),
        (vec!["v1".into()], vec!["v1".into()], vec!["v2".into()], vec!["v2".into()])
    );
    let wiped = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "context": "none" } },
           { "at": "20ms", "wipe": { "nodes": "A" } },
           { "at": "30ms", "client": "z", "put": { "key": "K", "value": "v2", "via": "A", "context": "none" } },
           { "at": "60ms", "client": "z", "get": { "key": "K", "via": "B", "r": 2, "reaches": ["B", "C"] } }"#,
    );
    let new_id = |new| {
        simulate(&wiped, &[("cluster.versioning", &format!(r#"{{"dotted": {{"new_id_after_wipe": {new}}}}}"#))])
            .values(2)
    };
    assert!(new_id(true).contains(&"v2".to_string()), "a wiped node is a new actor: {:?}", new_id(true));
    assert!(new_id(true).len() > new_id(false).len(), "an old one gives old dots again");
    let schemes = (r#"{"vector_clock": {"max_entries": 2}}"#, r#""vector_clock""#);
    assert_each_increases(&[(
        "max_entries",
        LOAD_SCENARIO,
        &[("cluster.versioning", schemes.1)],
        &[("cluster.versioning", schemes.0)],
        |run| run.sum_over_nodes(|stats| stats.clock_truncated),
    )]);
    let tick = |tick| ("cluster.versioning", tick);
    assert_distinct_runs(&[(
        "tick",
        LOAD_SCENARIO,
        &[&[tick(r#""last_write_wins""#)], &[tick(r#"{"last_write_wins": {"tick": "1s"}}"#)]],
    )]);
}

#[test]
fn no_dot_is_reused_while_a_write_waits_for_storage() {
    let steps = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "context": "none" } },
           { "at": "1ms", "client": "z", "put": { "key": "K", "value": "v2", "via": "A", "context": "none" } },
           { "at": "90ms", "client": "z", "get": { "key": "K", "via": "B", "r": 3 } }"#,
    );
    let slow = ("cluster.storage.write", r#""5ms""#);
    assert_eq!(simulate(&steps, &[slow]).values(2), ["v0", "v1", "v2"], "two writes led at once are two versions");
    let failing = steps
        .replace(
            r#"{ "at": "0s","#,
            r#"{ "at": "0s", "for": "15ms", "disk_error": { "nodes": "A", "on": "write" } }, { "at": "0s","#,
        )
        .replace(r#""at": "1ms""#, r#""at": "20ms""#);
    let values = simulate(&failing, &[]).values(2);
    assert_eq!(values, ["v0", "v1", "v2"], "a write that its leader could not store has a dot all the same");
}

#[test]
fn coordination_options_take_effect() {
    let writer = |writer| ("cluster.coordination.write_coordinator", writer);
    assert_each_increases(&[
        ("contacted", LOAD_SCENARIO, &[writer(r#""contacted""#)], &[], |run| {
            run.sum_over_nodes(|stats| stats.forwarded)
        }),
        ("first", LOAD_SCENARIO, &[], &[writer(r#""first""#)], |run| run.sum_over_nodes(|stats| stats.forwarded)),
    ]);
    assert_distinct_runs(&[("fastest_reader", LOAD_SCENARIO, &[&[], &[writer(r#""fastest_reader""#)]])]);
    let lost = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 3, "timeout": "5s",
             "legs": { "write_request": { "C": "lost" } } } }"#,
    );
    let peer = |peer| simulate(&lost, &[("cluster.coordination.peer_timeout", peer)]).latency_ms(0);
    assert_eq!((peer(r#""50ms""#), peer(r#""400ms""#)), (54.0, 404.0), "then a stand-in is asked");
    let strict = ("cluster.replication.quorum", r#""strict""#);
    let timeout = |timeout| simulate(&lost, &[strict, ("cluster.coordination.timeout", timeout)]).latency_ms(0);
    assert_eq!((timeout(r#""200ms""#), timeout(r#""1s""#)), (202.0, 1_002.0), "then the client is told");
    // D owns no replica, so it forwards the write. Messages from B and C to D are lost, so D never learns that C has
    // coordinated the write, and forwards it to another owner.
    let forwarded =
        scripted_scenario(r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "D" } }"#);
    let lossy_links =
        ("network.links", r#"[ { "from": "C", "to": "D", "loss": 1 }, { "from": "B", "to": "D", "loss": 1 } ]"#);
    for writer in ["any_of_list", "first", "contacted"] {
        let writer = format!("{writer:?}");
        let set = [
            lossy_links,
            ("cluster.replication.quorum", r#""strict""#),
            ("cluster.coordination.write_coordinator", &writer),
            ("cluster.coordination.timeout", r#""5s""#),
        ];
        let stats = &simulate(&forwarded, &set).end.nodes;
        assert_eq!(stats[3].puts_coordinated, u64::from(writer == r#""contacted""#), "{writer}");
        assert!(stats.iter().map(|stats| stats.puts_coordinated).sum::<u64>() > 0);
    }
    let blind = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "context": "none" } }"#,
    );
    let outcome = |conflicts| {
        format!("{:?}", simulate(&blind, &[("cluster.coordination.conflicts", conflicts)]).end.steps[0].outcome)
    };
    assert_eq!(outcome(r#""kept""#), "Some(Ok)");
    assert_eq!(outcome(r#""refused""#), "Some(Refused)");
}

#[test]
fn quorum_options_take_effect() {
    let override_one = |field, value| [(field, value)];
    let down = scripted_scenario(
        r#"{ "at": "0s", "crash": { "nodes": "C" } },
           { "at": "10ms", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 3 } },
           { "at": "3s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 3, "quorum": "strict" } },
           { "at": "6s", "client": "y", "get": { "key": "K", "via": "A", "r": 1, "n": 1 } }"#,
    );
    let outcomes = |set: OverrideList<'_>| -> Vec<String> {
        simulate(&down, set)
            .end
            .steps
            .iter()
            .map(|step| format!("{:?}", step.outcome.expect("it is an operation")))
            .collect()
    };
    let defaults = outcomes(&[]);
    assert_eq!(defaults[0], "Ok", "a stand-in counts");
    assert_ne!(defaults[1], "Ok", "a step's own quorum is strict");
    assert_eq!(defaults[2], "Ok");
    assert_ne!(
        outcomes(&override_one("cluster.replication.stand_in_acks", r#""ignore""#))[0],
        "Ok",
        "a stand-in does not count"
    );
    let quick = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 1 } },
           { "at": "50ms", "client": "y", "get": { "key": "K", "via": "A" } },
           { "at": "90ms", "client": "y", "get": { "key": "K", "via": "D", "n": 1, "r": 1 } }"#,
    );
    let latency = |set: OverrideList<'_>, step| simulate(&quick, set).latency_ms(step);
    assert_eq!(latency(&[], 0), 2.0);
    assert_eq!(
        latency(&override_one("cluster.replication.own_ack", r#""ignore""#), 0),
        4.0,
        "others have to acknowledge"
    );
    assert_eq!(latency(&override_one("cluster.replication.r", "1"), 1), 2.0);
    assert_eq!(latency(&[], 1), 4.0);
    assert_each_increases(&[
        ("n", LOAD_SCENARIO, &override_one("cluster.replication.n", "2"), &[], |run| {
            run.end.stored_keys.iter().sum::<u64>() as f64
        }),
        ("quorum", LOAD_SCENARIO, &override_one("cluster.replication.quorum", r#""strict""#), &[], |run| {
            run.sum_over_nodes(|stats| stats.hints_created)
        }),
        (
            "group r",
            LOAD_SCENARIO,
            &override_one("clients.users.r", "1"),
            &override_one("clients.users.r", "3"),
            |run| run.metric("get.latency.mean"),
        ),
        (
            "group w",
            LOAD_SCENARIO,
            &override_one("clients.users.w", "1"),
            &override_one("clients.users.w", "3"),
            |run| run.metric("put.latency.mean"),
        ),
        ("group n", LOAD_SCENARIO, &[("clients.users.n", "2")], &[("clients.users.n", "3")], |run| {
            run.sum_over_nodes(|stats| stats.writes)
        }),
        ("group quorum", LOAD_SCENARIO, &override_one("clients.users.quorum", r#""strict""#), &[], |run| {
            run.sum_over_nodes(|stats| stats.hints_created)
        }),
        (
            "hints of a strict quorum",
            LOAD_SCENARIO,
            &override_one("cluster.replication.quorum", r#""strict""#),
            &[("cluster.replication.quorum", r#""strict""#), ("cluster.replication.stand_in_acks", r#""ignore""#)],
            |run| run.sum_over_nodes(|stats| stats.hints_delivered),
        ),
    ]);
}

#[test]
fn script_step_options_take_effect() {
    let steps = scripted_scenario(
        r#"{ "name": "p", "at": "0s", "client": "y", "put": { "key": "K", "value": "v1", "via": "A", "w": 1, "reaches": ["A"] } },
           { "name": "g", "after": "p", "plus": "10ms", "client": "z", "get": { "key": "K", "via": "B", "r": 1 } }"#,
    );
    assert_eq!(simulate(&steps, &[]).values(1), ["v0"], "the write reached its coordinator alone");
    assert_eq!(simulate(&steps, &[("script.p.put.reaches", "null")]).values(1), ["v1"]);
    assert_eq!(simulate(&steps, &[("script.g.get.legs", r#"{"client_response": "30ms"}"#)]).latency_ms(1), 31.0);
    let late =
        simulate(&steps, &[("script.g.expect", r#"{ "latency": { "at_least": "1s" } }"#)]).end.steps[1].broken.clone();
    let violations = late.expect("the step has an expectation");
    assert_eq!(violations.len(), 1, "{violations:?}");
    assert_terms(&violations[0], &["latency:", "at least 1s", "2ms"]);
    let plus = |plus| simulate(&steps, &[("script.g.plus", plus)]).end.ended_at.0;
    assert!(plus(r#"{"uniform": {"min": "1s", "max": "2s"}}"#) >= plus(r#""10ms""#) + 990_000_000);
    let inspections = scripted_scenario(
        r#"{ "name": "p", "at": "0s", "client": "y",
             "put": { "key": "K", "value": "v1", "via": "A", "legs": { "write_request": { "B": "lost" }, "forward": { "D": "lost" } } } },
           { "at": "400ms", "inspect": { "key": "K" } }, { "at": "400ms", "inspect": { "node": "B" } }"#,
    );
    let inspections = simulate(&inspections, &[]);
    assert_eq!(inspections.values(1)[..3], ["A has v1", "B has v0", "C has v1"]);
    assert_eq!(inspections.values(2), ["members [A, B, C, D]", "suspects []"]);
    assert_eq!(inspections.end.notices.len(), 1, "{:?}", inspections.end.notices);
    assert_terms(&inspections.end.notices[0].text, &["step p", "forward", "D"]);
    // Runs one round of a background task, and returns whether B has the write afterwards.
    let task = |task: &str, switch: (&str, &str)| {
        let steps = scripted_scenario(&format!(
            r#"{{ "at": "0s", "for": "100ms", "crash": {{ "nodes": "B" }} }},
               {{ "at": "10ms", "client": "y", "put": {{ "key": "K", "value": "v1", "via": "A" }} }},
               {{ "at": "400ms", "run": {{ "task": "{task}", "node": "{}", "with": "B" }} }},
               {{ "at": "600ms", "inspect": {{ "key": "K" }}, "expect": {{ "holders": {{ "B": ["v1"] }} }} }}"#,
            if task == "hints" { "D" } else { "A" }
        ));
        let steps = if task == "hints" { steps.replace(r#", "with": "B""#, "") } else { steps };
        let end =
            simulate(&steps, &[switch, ("cluster.hints.scan_every", r#""1h""#), ("cluster.detector", r#""perfect""#)])
                .end;
        end.steps.iter().all(|step| step.broken.as_ref().is_none_or(Vec::is_empty))
    };
    let anti_entropy = ("cluster.anti_entropy", r#"{"every": "never"}"#);
    let off = ("cluster.anti_entropy", r#""off""#);
    assert!(task("hints", off), "a scan delivers the hint");
    assert!(task("anti_entropy", anti_entropy), "a comparison finds the key");
    assert!(!task("gossip", off), "gossip does not");
    // A step that reuses an operation's `draws` has the same delays.
    let replay = scripted_scenario(
        r#"{ "at": "0s", "client": "a", "get": { "key": "K", "via": "A" } },
           { "name": "b", "at": "1s", "client": "b", "get": { "key": "K", "via": "A" } }"#,
    );
    let jitter = ("network.within_region", r#"{"exponential": {"mean": "5ms"}}"#);
    let [independent, replayed] =
        [simulate(&replay, &[jitter]), simulate(&replay, &[jitter, ("script.b.draws", r#""a/1#0""#)])];
    assert_ne!(independent.latency_ms(0), independent.latency_ms(1));
    assert_eq!(replayed.latency_ms(0), replayed.latency_ms(1), "the step has the draws of the operation");
}

/// Builds a scenario that runs `steps` with the given `cluster` fields and 1 ms messages.
fn scripted_scenario_with_cluster(cluster: &str, steps: &str) -> String {
    format!(
        r#"{{ "version": 1, "settle": "5s", "cluster": {{ {cluster} }},
          "network": {{ "within_region": "1ms", "client": "1ms" }}, "keys": {{ "K": {{ "first": "A", "value": "v0" }} }},
          "script": [ {steps} ] }}"#
    )
}
