//! Tests `shrink`: random faults and clients can be converted to script steps without changing the run, and the shrunk
//! scenario is small and still fails.

#![allow(clippy::disallowed_methods, reason = "a test starts the program and looks at its files")]

mod generated_tests;
mod regression_test_keys;
mod regression_tests;

use std::path::Path;
use std::process::Output;

use dynamo_sim_core::cluster;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::build::{BuiltRun, run_config};
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::spec::{Nodes, Seed, Spec};
use dynamo_sim_scenario::{Decode, decoded, load};
use dynamo_sim_search::shrink::{Recorder, Request, faults, requests, script};
use serde_json::{Value as Json, json};

use crate::common::{self, Folder, copy_fixtures, folder_with_scenario, one_line, run, status, text};

fn build(spec: &Spec) -> BuiltRun {
    let text = spec.to_string();
    let loaded = load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    let spec = &loaded.settings[0].spec;
    run_config(spec, spec.seed.0, &loaded.files).unwrap_or_else(|errors| panic!("{errors:?}\n{text}"))
}

/// Runs a scenario, and returns its digest and recorded requests.
fn simulate(built: &BuiltRun) -> (u128, Recorder) {
    let mut recorder = Recorder::default();
    let end = cluster::run(&built.config, &mut [&mut recorder]);
    (end.digest, recorder)
}

/// A request as its client saw it: start time, kind, key, contacted node, and end time with outcome.
type ObservedRequest = (u64, OpKind, String, Option<String>, Option<(u64, Outcome)>);

fn observe_request(built: &BuiltRun, request: &Request) -> ObservedRequest {
    let config = &built.config;
    let via = request.via.map(|node| config.node_names[node.index()].clone());
    let ended = request.ended.map(|(time, outcome)| (time.0, outcome));
    (request.began_at.0, request.kind, config.keys.name(request.key), via, ended)
}

fn observed_requests(built: &BuiltRun, recorder: &Recorder) -> Vec<ObservedRequest> {
    let mut observed: Vec<ObservedRequest> =
        recorder.requests.iter().map(|request| observe_request(built, request)).collect();
    observed.sort();
    observed
}

const FAULT_CLASSES: [&str; 9] = ["crash", "pause", "slow", "cut", "link", "skew", "wipe", "join", "leave"];

fn spec(tree: &Json) -> Spec {
    decoded(tree).expect("it is a scenario")
}

/// Returns a scenario with random faults of the classes in `enabled`.
fn chaos_spec(seed: u64, enabled: &[&str], shape: &str) -> Spec {
    let mut chaos = json!({ "from": "1s", "present": 1, "down_at_once": 2 });
    for class in FAULT_CLASSES {
        let every = json!({ "exponential": { "mean": "1500ms" } });
        let duration = json!({ "uniform": { "min": "200ms", "max": "2s" } });
        chaos[class] = match class {
            _ if !enabled.contains(&class) => json!("off"),
            "wipe" => json!({ "every": every, "fraction": 0.5 }),
            "join" | "leave" => json!({ "every": { "exponential": { "mean": "4s" } } }),
            "crash" => json!({ "every": every, "for": duration, "disk": { "kept": 1, "tail_lost": 1, "lost": 1 } }),
            "cut" => {
                let others = ["halves", "isolate", "one_way", "bridge", "majorities_ring"];
                let weight = |name: &&str| (name.to_string(), json!(u8::from(*name == shape || shape == "any")));
                let mut weights: serde_json::Map<String, Json> = others.iter().map(weight).collect();
                if shape == "any" {
                    weights.insert("majorities_ring".into(), json!(0));
                }
                json!({ "every": every, "for": duration, "shapes": weights, "among": ["all", "clients"] })
            }
            "link" => {
                json!({ "every": every, "for": duration, "slower": 2, "extra": { "exponential": { "mean": "1ms" } } })
            }
            _ => json!({ "every": every, "for": duration }),
        };
    }
    if shape == "majorities_ring" {
        chaos["cut"]["among"] = json!("all");
    }
    spec(&json!({
        "version": 2, "seed": seed, "duration": "8s", "settle": "2s",
        "cluster": { "nodes": 6, "spares": 2, "versioning": "dotted", "storage": { "read": "1ms", "write": { "exponential": { "mean": "2ms" } } },
            "anti_entropy": { "every": "2s" }, "hints": { "scan_every": "1s" } },
        "clients": [ { "name": "users", "count": 3, "arrival": { "closed": { "think": { "exponential": { "mean": "50ms" } } } },
            "keys": { "uniform": { "count": 12 } }, "mix": { "get": 0.5, "update": 0.5 } } ],
        "script": [ { "at": "3s", "client": "ann", "get": { "key": "k1" } } ],
        "chaos": chaos
    }))
}

#[test]
fn random_faults_written_as_script_steps_give_the_same_run() {
    let mut steps_seen = 0;
    let mut compare = |spec: &Spec, case: &str| {
        let built = build(spec);
        let written = faults::without_chaos(spec, &built);
        assert!(written.chaos.is_none());
        let rebuilt = build(&written);
        let mut windows = rebuilt.config.windows.clone();
        // Only scripted faults get a `recovery` window under load.
        windows.retain(|window| window.name != "recovery" || built.config.windows.contains(window));
        assert_eq!(windows, built.config.windows, "{case}: drawn faults are no windows");
        assert_eq!(simulate(&built).0, simulate(&rebuilt).0, "{case}: {written}");
        steps_seen += rebuilt.config.steps.len() - 1;
    };
    for seed in 1..=2 {
        for class in FAULT_CLASSES {
            compare(&chaos_spec(seed, &[class], "any"), &format!("{class}, seed {seed}"));
        }
        compare(&chaos_spec(seed, &FAULT_CLASSES, "any"), &format!("all classes, seed {seed}"));
    }
    for shape in ["halves", "isolate", "one_way", "bridge"] {
        compare(&chaos_spec(1, &["cut", "crash", "wipe"], shape), shape);
    }
    assert!(steps_seen > 100, "{steps_seen} faults were written");
}

#[test]
fn majorities_ring_written_as_cuts_gives_same_responses() {
    for seed in 1..=3 {
        let tree = chaos_spec(seed, &["cut", "crash", "slow"], "majorities_ring");
        let built = build(&tree);
        let written = faults::without_chaos(&tree, &built);
        let rebuilt = build(&written);
        assert!(rebuilt.config.steps.len() > built.config.steps.len(), "one cut became several");
        assert_eq!(
            observed_requests(&built, &simulate(&built).1),
            observed_requests(&rebuilt, &simulate(&rebuilt).1),
            "seed {seed}"
        );
    }
}

/// Returns a scenario with a crash, a lossy link and a partition, whose only client group has the fields of `group`.
fn spec_with_group(group: &Json) -> Spec {
    let mut users = json!({ "name": "users", "count": 3, "keys": { "uniform": { "count": 10 } } });
    for (name, value) in group.as_object().expect("it has fields") {
        users[name] = value.clone();
    }
    spec(&json!({
        "version": 2, "seed": 5, "duration": "5s", "settle": "1s",
        "cluster": { "nodes": 6, "storage": { "read": { "exponential": { "mean": "1ms" } }, "write": { "exponential": { "mean": "3ms" } } },
            "read_repair": { "chance": 0.5 } },
        "network": { "loss": 0.01 },
        "clients": [ users ],
        "script": [
            { "at": "1s", "for": "1s", "crash": { "nodes": "n2" } },
            { "at": "2s", "for": "1s", "link": { "between": ["n3", ["n1", "n4"]], "loss": 0.3, "slower": 5 } },
            { "at": "2500ms", "client": "ann", "update": { "key": "k3", "add": "x" } },
            { "at": "3s", "for": "500ms", "cut": { "between": ["n5", "client:users"] } }
        ]
    }))
}

/// Asserts that the clients' operations have the same results when a script issues them instead.
fn assert_scripted_clients_match(spec: &Spec, case: &str) -> Vec<ObservedRequest> {
    let built = build(spec);
    let (_, recorder) = simulate(&built);
    let written = requests::without_clients(spec, &built, &recorder).expect("the clients can be written");
    assert!(written.clients.is_empty());
    let rebuilt = build(&written);
    let (original, scripted) =
        (observed_requests(&built, &recorder), observed_requests(&rebuilt, &simulate(&rebuilt).1));
    assert!(original.len() > 50, "{case}: {} requests", original.len());
    assert_eq!(original.len(), scripted.len(), "{case}");
    for (original, scripted) in original.iter().zip(&scripted) {
        assert_eq!(original, scripted, "{case}");
    }
    original
}

#[test]
#[ignore = "slow"]
fn client_operations_written_as_script_steps_get_the_same_responses() {
    let closed = json!({ "closed": { "think": { "exponential": { "mean": "60ms" } } } });
    let open = json!({ "open": { "rate": "60/s" } });
    let everything = json!({ "get": 1, "update": 1, "put": 1, "delete": 0.5, "write_then_read": 0.5 });
    for arrival in [&closed, &open] {
        for data in [json!("blob"), json!({ "set": { "merge": "union" } }), json!("counter")] {
            let group = json!({ "arrival": arrival, "data": data, "mix": everything, "read_after": { "uniform": { "min": "1ms", "max": "9ms" } } });
            let seen = assert_scripted_clients_match(&spec_with_group(&group), &group.to_string());
            assert!(
                seen.iter().any(|(.., ended)| ended.is_some_and(|(_, outcome)| outcome != Outcome::Ok)),
                "faults bit"
            );
        }
    }
    let group = json!({ "arrival": open, "r": 1, "w": 3, "quorum": "strict", "timeout": "80ms", "context": "none",
        "routing": { "ring_aware": {} }, "mix": { "get": 1, "put": 1, "remove": 1 }, "data": { "set": { "merge": "or_set" } } });
    assert_scripted_clients_match(&spec_with_group(&group), "a quorum and a timeout of their own");
}

#[test]
fn scripted_regional_clients_keep_routes_and_partitions() {
    let tree = json!({
        "version": 2, "seed": 2, "duration": "4s",
        "cluster": { "nodes": 6, "regions": ["east", "west"] },
        "network": { "between_regions": { "normal": { "mean": "40ms", "sd": "5ms" } } },
        "clients": [
            { "name": "near", "count": 4, "arrival": { "closed": { "think": "50ms" } } },
            { "name": "far", "location": "region:west", "arrival": { "closed": { "think": "50ms" } },
              "routing": { "load_balancer": { "among": "region:east" } } }
        ],
        "script": [ { "at": "1s", "for": "1s", "cut": { "between": ["region:east", "region:west"] } } ]
    });
    assert_scripted_clients_match(&spec(&tree), "two regions");
}

#[test]
fn client_driven_coordination_is_not_converted_to_script_steps() {
    let tree =
        spec_with_group(&json!({ "arrival": { "closed": {} }, "operations": 20, "routing": { "client_driven": {} } }));
    let built = build(&tree);
    assert!(requests::without_clients(&tree, &built, &simulate(&built).1).is_none());
}

fn stderr(output: &Output) -> String {
    text(&output.stderr)
}

fn folder(name: &str, tree: &Json) -> Folder {
    common::folder(&[(name, &tree.to_string())])
}

fn read(path: &Path) -> Spec {
    let text = common::read(path);
    let read = spec(&serde_json::from_str(&text).expect("it is JSON"));
    assert_eq!(text, read.to_string(), "it is written as scenarios are");
    read
}

/// Returns a scenario in which partitions cause stale reads under a sloppy quorum, among much unrelated activity.
fn stale_read_scenario() -> Json {
    json!({
        "version": 1, "duration": "12s", "settle": "2s",
        "cluster": { "nodes": 7, "racks": 3, "versioning": "dotted", "hints": { "scan_every": "2s" } },
        "clients": [ { "name": "users", "count": 3, "operations": 60, "arrival": { "closed": { "think": { "exponential": { "mean": "100ms" } } } },
            "keys": { "uniform": { "count": 8 } }, "data": "set", "mix": { "get": 0.5, "update": 0.5 } } ],
        "chaos": { "from": "1s", "to": "11s", "present": 1, "down_at_once": 2, "cut": { "every": { "exponential": { "mean": "2s" } } } },
        "expect": [ { "metric": "get.count", "at_least": 1 }, { "metric": "stale.reads", "at_most": 0, "window": "all" } ],
        "sweep": { "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] }
    })
}

#[test]
#[ignore = "slow"]
fn failing_run_shrinks_to_small_reproducer() {
    let directory = folder("stale.json", &stale_read_scenario());
    let path = directory.path();
    let shrink = |jobs: &str, out: &str| {
        run(&["shrink", "stale.json", "--seed", "3", "--setting", "1", "-j", jobs, "-o", out, "--budget", "300"], path)
    };
    let serial = shrink("1", "one.json");
    assert_eq!(status(&serial), 0, "{}", stderr(&serial));
    assert!(
        stderr(&serial).contains("stale.reads") && stderr(&serial).contains("is still violated"),
        "{}",
        stderr(&serial)
    );
    let tree = read(&path.join("one.json"));
    let (operations, faults) = script::counts(&tree);
    let built = build(&tree);
    let nodes = built.config.node_names.len();
    let text = std::fs::read_to_string(path.join("one.json")).expect("it is there");
    assert!(
        nodes <= 6 && operations <= 10 && faults <= 4,
        "{nodes} nodes, {operations} operations, {faults} faults\n{text}"
    );
    assert!(tree.clients.is_empty() && tree.chaos.is_none() && tree.sweep.axes.is_empty(), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{text}");
    // The file alone reproduces the failure, with its own seed.
    let output = run(&["run", "one.json", "-q"], path);
    assert_eq!(status(&output), 0, "{}\n{text}", stderr(&output));
    let validate = run(&["validate", "one.json"], path);
    assert_eq!(status(&validate), 0, "{}", stderr(&validate));
    // The result does not depend on the number of jobs.
    let parallel = shrink("3", "three.json");
    assert_eq!(status(&parallel), 0, "{}", stderr(&parallel));
    assert_eq!(text, std::fs::read_to_string(path.join("three.json")).expect("it is there"));
    assert_eq!(stderr(&serial).replace("one.", "x."), stderr(&parallel).replace("three.", "x."));
    let diagram = std::fs::read_to_string(path.join("one.svg")).expect("its diagram is there");
    assert!(
        diagram.starts_with("<svg") && stderr(&serial).contains("diagram written to one.svg"),
        "{}",
        stderr(&serial)
    );
    // An existing file is not overwritten.
    let again = shrink("1", "one.json");
    assert_eq!(status(&again), 4, "{}", stderr(&again));
    assert!(stderr(&again).contains("--force"), "{}", stderr(&again));
    assert_eq!(text, std::fs::read_to_string(path.join("one.json")).expect("it is there"));
    let left: Vec<_> =
        std::fs::read_dir(path).expect("it can be read").map(|entry| entry.expect("an entry").file_name()).collect();
    assert!(left.iter().all(|name| !name.to_string_lossy().ends_with(".partial")), "{left:?}");
}

#[test]
#[ignore = "slow"]
fn latency_violation_shrinks_to_one_operation_and_fault() {
    let tree = json!({
        "version": 1, "duration": "3s", "cluster": { "nodes": 5 },
        "clients": [ { "name": "users", "arrival": { "closed": { "think": "50ms" } } } ],
        "script": [ { "at": "1s", "for": "500ms", "pause": { "nodes": "n2" } } ],
        "expect": [ { "metric": "get.latency.max", "at_most": "5ms" } ]
    });
    let directory = folder("slow.json", &tree);
    let output = run(&["shrink", "slow.json", "-o", "out.json", "--budget", "100"], directory.path());
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    let shrunk = read(&directory.path().join("out.json"));
    assert_eq!(script::counts(&shrunk), (1, 1), "{shrunk}");
    let output = run(&["run", "out.json", "-q"], directory.path());
    assert_eq!(status(&output), 0, "{}\n{shrunk}", stderr(&output));
}

#[test]
#[ignore = "slow"]
fn shrinking_preserves_the_violated_property() {
    let directory = folder("stale.json", &stale_read_scenario());
    let path = directory.path();
    let arguments =
        ["shrink", "stale.json", "--seed", "3", "--where", "r=2", "--property", "regular", "--budget", "300"];
    let output = run(&arguments, path);
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    let tree = read(&path.join("stale-3-regular.json"));
    let text = tree.to_string();
    assert_eq!(tree.expect.encode(), json!([{ "property": "regular", "must": "break" }]), "{text}");
    assert!(tree.about.starts_with("Violates regular: "), "{text}");
    let nodes = build(&tree).config.node_names.len();
    let (operations, faults) = script::counts(&tree);
    assert!(nodes <= 6 && operations <= 10 && faults <= 4, "{text}");
    let output = run(&["run", "stale-3-regular.json", "-q"], path);
    assert_eq!(status(&output), 0, "{}\n{text}", stderr(&output));
    // Without its script, the file no longer reproduces the violation.
    let without_script =
        ["run", "stale-3-regular.json", "-q", "-o", "mended", "--set", "script=[]", "--set", "duration=1s"];
    assert_eq!(status(&run(&without_script, path)), 3, "without operations nothing can be judged");
}

#[test]
#[ignore = "slow"]
fn violated_step_expectation_is_shrunk() {
    let mut script = vec![
        json!({ "name": "p1", "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } }),
        json!({ "name": "loss", "at": "2s", "wipe": { "nodes": "B", "keys": ["K"] } }),
        json!({ "at": "4s", "client": "ben", "get": { "key": "K", "via": "B", "reaches": ["B", "C"] }, "expect": { "values": ["v1"] } }),
    ];
    for number in 0..20 {
        let (key, at) = (format!("other{}", number % 4), format!("{}ms", 1100 + 100 * number));
        script.push(json!({ "at": at, "client": "zoe", "put": { "key": key, "value": "x" } }));
    }
    script.push(json!({ "name": "down", "at": "1500ms", "crash": { "nodes": "E" } }));
    script.push(json!({ "name": "up", "at": "1700ms", "restart": { "nodes": "E" } }));
    let tree = json!({
        "version": 1,
        "cluster": { "nodes": ["A", "B", "C", "D", "E"], "ring": { "owners": ["A", "B", "C", "D", "E"] },
            "replication": { "quorum": "strict" }, "read_repair": "off", "anti_entropy": "off" },
        "network": { "within_region": "1ms" },
        "keys": { "K": { "first": "A", "value": "v0" } },
        "script": script
    });
    let directory = folder("lost.json", &tree);
    let path = directory.path();
    let output = run(&["shrink", "lost.json"], path);
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    // An unnamed step is identified by its index.
    let shrunk = read(&path.join("lost-1-step-2.json"));
    let left = shrunk.to_string();
    assert!(matches!(&shrunk.cluster.nodes, Nodes::List(nodes) if nodes.len() == 3), "{left}");
    assert!(script::counts(&shrunk).0 <= 2 && script::counts(&shrunk).1 <= 1, "{left}");
    let output = run(&["run", "lost-1-step-2.json", "-q"], path);
    assert_eq!(status(&output), 0, "{}\n{left}", stderr(&output));
}

#[test]
#[ignore = "slow"]
fn unscriptable_clients_are_shrunk_as_client_groups() {
    let tree = json!({
        "version": 1, "duration": "10s",
        "cluster": { "nodes": 5, "replication": { "quorum": "strict" }, "coordination": { "timeout": "300ms" } },
        "clients": [
            { "name": "own", "count": 4, "arrival": { "open": { "rate": "40/s" } }, "routing": { "client_driven": {} } },
            { "name": "others", "arrival": { "closed": { "think": "100ms" } } }
        ],
        "script": [ { "at": "2s", "for": "6s", "crash": { "nodes": ["n1", "n2", "n3"] } }, { "at": "3s", "for": "1s", "pause": { "nodes": "n4" } } ],
        "expect": [ { "metric": "ops.success", "at_least": 1 } ]
    });
    let directory = folder("own.json", &tree);
    let path = directory.path();
    let output = run(&["shrink", "own.json", "-o", "out.json", "--budget", "300"], path);
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    let shrunk = read(&path.join("out.json"));
    let output = run(&["run", "out.json", "-q"], path);
    assert_eq!(status(&output), 0, "{}\n{shrunk}", stderr(&output));
    assert!(script::counts(&shrunk).1 <= 1, "{shrunk}");
}

/// Shrinks a read that overtakes the session's own write, which needs unlucky delays. Returns the folder with
/// `small.json`.
fn shrink_race(cluster: &Json, network: &Json) -> Folder {
    let tree = json!({
        "version": 1, "duration": "2s", "cluster": cluster, "network": network,
        "clients": [ { "name": "app", "arrival": { "closed": {} }, "operations": 200, "timeout": "20ms",
            "keys": { "uniform": { "count": 2 } }, "mix": { "get": 1, "put": 1 } } ],
        "expect": [ { "metric": "stale.reads", "equals": 0 } ]
    });
    let directory = folder("race.json", &tree);
    let output = run(&["shrink", "race.json", "-o", "small.json"], directory.path());
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    directory
}

/// A part of the caveat that a shrunk file may not reproduce its failure in this build.
const OTHER_BUILD: &str = "another build";

/// A part of the same caveat for a file that records no digest.
const NO_DIGEST: &str = "no digest";

/// Runs `file`, and returns the exit status and stdout joined into one line.
fn run_scenario(file: &str, more: &[&str], directory: &Path) -> (i32, String) {
    let output = run(&[&["run", file, "--force", "-o", "out"], more].concat(), directory);
    (status(&output), one_line(&text(&output.stdout)))
}

#[test]
#[ignore = "slow"]
fn shrunk_race_has_fixed_delays_and_reproduces_with_any_seed() {
    let cluster = json!({ "nodes": 3, "replication": { "r": 1, "w": 1 } });
    let delay = json!({ "exponential": { "mean": "3ms" } });
    for network in [json!({ "within_region": delay }), json!({ "within_region": "1ms", "loss": 0.15 })] {
        let directory = shrink_race(&cluster, &network);
        let small = read(&directory.path().join("small.json"));
        assert!(small.digest.is_none() && small.script.iter().all(|step| step.draws.is_none()), "{small}");
        assert_eq!(small.to_string().matches("\"legs\"").count(), 1, "only the write needs any: {small}");
        // Other seeds stand in for a build that samples different random numbers.
        let (status, printed) = run_scenario("small.json", &["--seeds", "1000..1099"], directory.path());
        assert_eq!(status, 0, "{small}\n{printed}");
        let (status, printed) = run_scenario("small.json", &["--set", "cluster.replication.w=3"], directory.path());
        assert!(status != 0 && !printed.contains(OTHER_BUILD), "{printed}");
    }
}

#[test]
#[ignore = "slow"]
fn shrinking_removes_a_whole_chain_of_irrelevant_operations() {
    // The write reaches one replica, and the last read queries another. Each read in between waits for the previous
    // one.
    let first = json!({ "name": "s0", "client": "a", "at": "0s", "put": { "key": "k", "value": "v", "via": "n1", "reaches": ["n1"] } });
    let read = |number: u32, key: &str| json!({ "name": format!("s{number}"), "client": "a", "after": format!("s{}", number - 1), "get": { "key": key, "via": "n2" } });
    let script: Vec<Json> =
        [first].into_iter().chain((1..=27).map(|number| read(number, "idle"))).chain([read(28, "k")]).collect();
    let tree = json!({
        "version": 1, "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 } }, "script": script,
        "expect": [ { "metric": "stale.reads", "equals": 0 } ]
    });
    let directory = folder("idle.json", &tree);
    let output = run(&["shrink", "idle.json", "-o", "small.json"], directory.path());
    assert_eq!(status(&output), 0, "{}", stderr(&output));
    let small = self::read(&directory.path().join("small.json"));
    assert_eq!(script::counts(&small), (2, 0), "{small}");
}

#[test]
#[ignore = "slow"]
fn seed_dependent_shrunk_failure_records_its_digest() {
    // A script step cannot fix the disk latency.
    let storage = json!({ "write": { "exponential": { "mean": "5ms" } }, "workers": "unlimited" });
    let cluster = json!({ "nodes": 3, "replication": { "r": 1, "w": 1 }, "storage": storage });
    let directory = shrink_race(&cluster, &json!({ "within_region": "1ms" }));
    let path = directory.path();
    let small = read(&path.join("small.json"));
    let digest = small.digest.unwrap_or_else(|| panic!("it depends on its seed: {small}"));
    let (status, printed) = run_scenario("small.json", &[], path);
    assert!(status == 0 && printed.contains(&digest.to_string()), "{small}\n{printed}");

    // Changing the file's seed stands in for a build that samples different random numbers.
    let mut printed = (2..100).filter_map(|seed| {
        std::fs::write(path.join("later.json"), Spec { seed: Seed(seed), ..small.clone() }.to_string())
            .expect("writable");
        Some(run_scenario("later.json", &[], path)).filter(|(status, _)| *status == 1)
    });
    let (_, printed) = printed.next().expect("some draws miss the failure");
    assert!(printed.contains(OTHER_BUILD) && printed.contains(&digest.to_string()), "{printed}");
}

#[test]
fn failing_step_mentions_other_build_if_digest_differs() {
    let mut tree = json!({ "version": 2, "digest": "0".repeat(32), "cluster": { "nodes": 3 },
        "script": [ { "at": "0s", "client": "ann", "get": { "key": "K" }, "expect": { "values": ["v"] } } ] });
    let blames_the_build = |tree: &Json, more: &[&str]| {
        let (status, printed) = run_scenario("x.json", more, folder("x.json", tree).path());
        assert_eq!(status, 1, "{printed}");
        assert!(!printed.contains(NO_DIGEST), "{printed}");
        printed.contains(OTHER_BUILD)
    };
    assert!(blames_the_build(&tree, &[]));
    assert!(!blames_the_build(&tree, &["--seed", "2"]) && !blames_the_build(&tree, &["--set", "cluster.nodes=4"]));
    tree["digest"] = json!(format!("{:032x}", simulate(&build(&spec(&tree))).0));
    assert!(!blames_the_build(&tree, &[]), "it is the same run");
    tree["digest"] = json!("12");
    let refused = run(&["validate", "x.json"], folder("x.json", &tree).path());
    assert!(status(&refused) == 2 && stderr(&refused).contains("invalid digest"), "{}", stderr(&refused));
}

#[test]
fn file_shrunk_by_old_release_is_not_reported_fixed() {
    let mut tree: Json = serde_json::from_str(include_str!("../../data/compat/old-shrunk.json")).expect("it is JSON");
    let has_caveat = |tree: &Json| {
        let (status, printed) = run_scenario("x.json", &[], folder("x.json", tree).path());
        assert!(status == 1 && printed.contains("but the property held"), "{printed}");
        assert_eq!(printed.contains(OTHER_BUILD), printed.contains(NO_DIGEST), "{printed}");
        printed.contains(OTHER_BUILD)
    };
    assert!(has_caveat(&tree));
    tree["script"][0]["draws"] = Json::Null;
    tree["script"][1]["at"] = json!("500ms");
    assert!(has_caveat(&tree), "its delays are still drawn");
    tree["network"]["within_region"] = json!("1ms");
    assert!(!has_caveat(&tree));
}

#[test]
fn invalid_shrink_usage_is_rejected() {
    let passing = json!({ "version": 2, "cluster": { "nodes": 3 },
        "script": [ { "at": "0s", "client": "ann", "get": { "key": "K" }, "expect": { "outcome": "ok" } } ],
        "expect": [ { "metric": "get.count", "equals": 1 }, { "property": "minimal_movement", "must": "break" } ] });
    let directory = folder("held.json", &passing);
    let refused = |arguments: &[&str], message: &str| {
        let output = run(arguments, directory.path());
        assert_eq!(status(&output), 2, "{arguments:?}: {}", stderr(&output));
        assert!(stderr(&output).contains(message), "{arguments:?}: {}", stderr(&output));
        assert!(output.stdout.is_empty());
    };
    refused(&["shrink", "held.json"], "violates no property");
    refused(&["shrink", "held.json", "--property", "lists_are_distinct"], "`lists_are_distinct` is not violated");
    refused(&["shrink", "held.json", "--property", "convergense"], "did you mean `convergence`?");
    refused(&["shrink", "held.json", "--setting", "1"], "unknown setting 1");
    refused(&["shrink", "missing.json"], "missing.json");
    refused(&["shrink", "held.json", "--set", "cluster.nodes=0"], "at least 1 node, got 0");
    let left = std::fs::read_dir(directory.path()).expect("it can be read").count();
    assert_eq!(left, 1, "nothing was written");
}

#[test]
#[ignore = "slow"]
fn shrunk_scenario_has_no_redundant_fault() {
    let folder = folder_with_scenario("compare/regressions/gate");
    folder.run_ok("shrink s.json --chaos --seed 1 --set cluster.replication.quorum=sloppy -o small.json");
    folder.run_ok("replay small.json");
    let small = folder.json("small.json");
    for (index, _) in
        small["script"].as_array().unwrap().iter().enumerate().filter(|(_, step)| step["client"].is_null())
    {
        folder.assert_exit(&format!("replay small.json --set script.{index}=null"), 1, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn shrunk_final_state_violation_keeps_settle_time() {
    let folder = copy_fixtures(&["check"]);
    folder.run_ok("shrink ci.json --chaos --seed 2 --set chaos.wipe=off -o small.json");
    assert_eq!(folder.json("small.json")["settle"], "60s");
    // With anti-entropy, the violation that the file expects is gone.
    folder.assert_exit(r#"run small.json --set cluster.anti_entropy={"every":"3s"}"#, 1, &["expected a violation"]);
}

#[test]
fn shrink_suggests_chaos_for_passing_seed() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.assert_exit("shrink ci/scenarios/steady.json --seed 10", 2, &["violates no property", "add --chaos"]);
    let output = folder.assert_exit("shrink ci/scenarios/steady.json --seed 10 --chaos", 2, &["violates no property"]);
    assert!(!output.contains("add --chaos"), "{output}");
}

#[test]
fn setting_of_a_sweep_shrinks_with_the_expectations_that_apply_to_it() {
    let folder = crate::common::folder(&[(
        "a.json",
        r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
          "sweep": { "axes": { "r": [1, 2] } },
          "expect": [{ "metric": "get.count", "equals": 0, "where": { "r": 2 } }] }"#,
    )]);
    folder.run("shrink a.json --where r=2 --budget 20 --test -o small.json");
    folder.run_expecting("run small.json", 1);
    folder.run("shrink a.json --where r=1 --budget 20 -o none.json");
    assert!(!folder.join("none.json").exists());
}
