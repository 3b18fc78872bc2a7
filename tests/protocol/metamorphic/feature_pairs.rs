//! Pairwise testing: every pair of commands, faults and mechanisms occurs in some run, and the auditor accepts all
//! runs.

use std::collections::BTreeSet;

use dynamo_sim_campaign::verdicts::expectations;
use dynamo_sim_campaign::{Checks, simulate};
use dynamo_sim_core::check::PropertyResult;
use serde_json::{Value as Json, json};

use super::generator::{CaseRng, cases, push};
use crate::common::{build_run_config, folder, load_text, read, root};

/// Returns the candidate values of each field. A run uses one value per field.
fn field_choices() -> Json {
    json!({
        "cluster.versioning": ["vector_clock", "dotted", "last_write_wins", "newest_sibling"],
        "cluster.placement.spread": ["nodes", "partitions"],
        "cluster.reads": [{}, { "ask": "needed", "hedge": "3ms" }, { "ask": "needed", "hedge": "always", "digests": true },
            { "not_found": "waits", "order": "latency" }],
        "cluster.replication.quorum": ["sloppy", "strict"],
        "cluster.replication.pending": ["ignore", "add"],
        "cluster.coordination.write_coordinator": ["any_of_list", "contacted", "polled"],
        "cluster.coordination.peer_timeout": ["100ms", "never"],
        "cluster.coordination.crashed_peers": ["silent", "refuse"],
        "cluster.coordination.own_copy": ["together", "first"],
        "cluster.hints": ["off", { "scan_every": "1s", "max_per_node": 12 }, { "scan_every": "1s", "keeps": "all", "throttle": "20kB/s" }],
        "cluster.read_repair": ["on", { "mode": "blocking" }],
        "cluster.detector": ["local", "gossiped", "phi", "ping"],
        "cluster.deletes": [{ "tombstone": {} }, { "tombstone": { "keep": "1s", "from": "all_have_it" } }],
        "cluster.storage": [{}, { "read": "2ms", "write": "3ms", "flush": "500ms" }],
        "sample": [null, 2]
    })
}

/// Returns the candidate script steps. A run includes each with probability 1/3.
fn candidate_steps() -> Json {
    json!([
        { "for": "1s", "crash": { "nodes": "n1", "disk": "tail_lost" } },
        { "for": "1s", "crash": { "nodes": "n2", "announced": true } },
        // This one may hit a node that is down.
        { "for": "1s", "crash": { "nodes": "1 of all", "disk": "lost", "silent": true } },
        { "for": "1500ms", "pause": { "nodes": "n1" } },
        { "for": "1s", "slow": { "nodes": "n2", "storage": 5, "network": 60 } },
        { "for": "1s", "disk_error": { "nodes": "n2", "on": "both", "chance": 0.5 } },
        { "for": "1s", "skew": { "nodes": "n1", "by": "-2s" } },
        { "for": "1s", "cut": { "from": "n1", "to": ["n2", "n3"] } },
        { "for": "1s", "link": { "between": ["n2", ["n1", "n3"]], "loss": 0.2, "duplicate": 0.3 } },
        { "for": "1s", "load": { "factor": 2, "hot": 0.3 } },
        { "wipe": { "nodes": "n3", "fraction": 0.5 } },
        { "join": { "node": "n6", "via": "n3" } },
        { "leave": { "node": "n4", "via": "n3" } },
        { "replace": { "node": "n5", "with": "n7", "via": "n3" } },
        { "repair": { "nodes": "n1" } },
        { "cleanup": { "nodes": ["n1", "n2", "n3"] } },
        { "replicate": { "n": 4 } },
        { "run": { "task": "anti_entropy", "node": "n2" } }
    ])
}

/// A field path and its value, or a step and an empty string.
type Feature = (String, String);

fn all_features() -> Vec<Feature> {
    let mut features: Vec<Feature> =
        candidate_steps().as_array().unwrap().iter().map(|step| (step.to_string(), String::new())).collect();
    for (path, values) in field_choices().as_object().unwrap() {
        features.extend(values.as_array().unwrap().iter().map(|value| (path.clone(), value.to_string())));
    }
    features
}

/// Runs a random scenario, and returns its features and any violations of the properties it guarantees.
fn audit_random_scenario(mut rng: CaseRng) -> (BTreeSet<Feature>, Vec<String>) {
    let mut scenario = json!({
        "version": 1, "seed": rng.seed, "duration": "4s", "settle": "20s", "script": [], "expect": [{ "property": "all" }],
        "cluster": { "nodes": 5, "spares": 2, "ring": { "equal_partitions": { "partitions": 16 } },
            "anti_entropy": { "every": "5s", "depth": 2, "throttle": "100kB/s" } },
        "network": { "within_region": { "uniform": { "min": "200us", "max": "3ms" } } },
        "clients": [{ "name": "app", "count": 3, "arrival": { "open": { "rate": "60/s" } }, "keys": { "zipf": { "count": 60 } },
            "mix": { "get": 4, "update": 2, "put": 2, "delete": 1 } }]
    });
    let sample_field = |(path, values): (&String, &Json)| (path.clone(), rng.choose_json(values.clone()).to_string());
    let fields: Vec<Feature> = field_choices().as_object().unwrap().iter().map(sample_field).collect();
    let mut features: BTreeSet<Feature> = fields.iter().cloned().collect();
    for mut step in candidate_steps().as_array().unwrap().iter().cloned() {
        if rng.in_range(1..=3) == 1 {
            features.insert((step.to_string(), String::new()));
            step["at"] = rng.duration_ms(500..=2_400).into();
            push(&mut scenario["script"], step);
        }
    }
    let set: Vec<(&str, &str)> = fields.iter().map(|(path, value)| (&path[..], &value[..])).collect();
    let loaded = load_text(&scenario.to_string(), &set);
    let checks = Checks::from_expectations(&expectations(&loaded).expect("they are valid")).into();
    let run = simulate(&build_run_config(&loaded, 0, rng.seed), 0, &checks, false);
    assert!(run.findings.len() > 30, "the contracts of the mechanisms are guaranteed");
    let overrides: Vec<String> = set.iter().map(|(path, value)| format!("--set '{path}={value}'")).collect();
    let violated = run.findings.iter().filter(|(_, finding)| matches!(finding, PropertyResult::Violated { .. }));
    let describe = |found| format!("seed {}: {found:?}\n{scenario} {}", rng.seed, overrides.join(" "));
    (features, violated.map(describe).collect())
}

#[test]
#[ignore = "slow"]
fn random_runs_cover_all_feature_pairs_without_violations() {
    let (runs, violations): (Vec<_>, Vec<_>) = cases(150).map(audit_random_scenario).unzip();
    assert!(violations.concat().is_empty(), "{}", violations.concat().join("\n"));
    let features = all_features();
    let pairs = features
        .iter()
        .flat_map(|first| features.iter().filter(move |second| first.0 < second.0).map(move |second| [first, second]));
    let uncovered: Vec<_> =
        pairs.filter(|pair| !runs.iter().any(|run| pair.iter().all(|feature| run.contains(feature)))).collect();
    assert!(uncovered.is_empty(), "these never meet: {uncovered:#?}");
}

/// With seed 206, N changes between two attempts of a forwarded write. With seed 1098, N changes while a sole owner
/// waits to remove a tombstone. With seed 223, a coordinator that stores its own copy before contacting the other
/// replicas loses its range during that write.
#[test]
fn replica_set_change_during_request_causes_no_false_violation() {
    for seed in [206, 223, 1_098] {
        assert_eq!(audit_random_scenario(CaseRng::new(seed)).1, [""; 0]);
    }
}

/// A hedge to a node's second vnode must not extend the peer timeout of its first.
#[test]
fn each_vnode_has_its_own_peer_timeout() {
    let scenario = read(root().join("tests/data/drills/vnode-hedge.json"));
    folder(&[("x.json", &scenario)]).run_ok("check x.json --seeds 3");
}
