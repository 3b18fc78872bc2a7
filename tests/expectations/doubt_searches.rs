//! Searches random scenarios for passes that hide a doubt, a void step, a missed fault or a violation.

#![expect(clippy::disallowed_macros, reason = "with --nocapture it shows how much was checked")]

use dynamo_sim_core::cluster::NoticeKind;
use serde_json::{Value as Json, json};

use crate::common::{Folder, TestRng, folder, search_size, status, text};

fn seeds() -> std::ops::RangeInclusive<u64> {
    1..=search_size(10, 200)
}

/// Samples a healthy cluster of four nodes and a spare, under four seconds of load.
fn sample_cluster(rng: &mut TestRng) -> Json {
    let arrival = rng.pick(&[json!({ "open": { "rate": "150/s" } }), json!({ "closed": { "think": "20ms" } })]);
    json!({
        "version": 2, "seed": rng.between(1, 999), "duration": "4s", "settle": "3min",
        "measure": { "until_settled": true },
        "store": rng.pick(&[Json::Null, json!("cassandra-5.0"), json!("scylladb-6"), json!("riak-3")]),
        "cluster": {
            "nodes": 4, "spares": 1, "replication": { "r": 2, "w": 2 },
            "storage": { "read": "400us", "write": "150us", "flush": "before_ack" }
        },
        "clients": [{ "name": "a", "count": 3, "arrival": arrival, "keys": 20, "mix": { "get": 3, "put": 1 } }]
    })
}

fn sample_fault(rng: &mut TestRng) -> Json {
    let node = format!("n{}", rng.between(1, 4));
    rng.pick(&[json!({ "crash": node }), json!({ "pause": node }), json!({ "slow": { "nodes": node, "storage": 5 } })])
}

fn timed(mut step: Json, at_ms: u64, for_ms: u64) -> Json {
    step["at"] = json!(format!("{at_ms}ms"));
    step["for"] = json!(format!("{for_ms}ms"));
    step
}

/// Runs a command on a scenario, and returns its exit status and JSON output.
#[track_caller]
fn execute(folder: &Folder, command: &str, file: &Json) -> (i32, Json) {
    folder.write("x.json", file.to_string());
    let output = folder.run(&format!("{command} x.json --format json"));
    assert!([0, 1, 3].contains(&status(&output)), "{command} {file}: {}", text(&output.stderr));
    (status(&output), serde_json::from_slice(&output.stdout).expect("it is JSON"))
}

/// Limits that random scenarios mostly meet, each with the doubts that concern it besides [`DOUBTS_ABOUT_ALL`].
const LIMITS: [(&str, &[&str]); 5] = [
    ("no_lost_acknowledged_writes", &["consistency_gap"]),
    ("ops.success >= 10%", &["step_in_warmup", "step_after_load", "availability_gap", "instant_disk"]),
    (
        "get.latency.mean < 1min",
        &["step_in_warmup", "coordinated_omission", "latency_gap", "repair_gap", "instant_disk"],
    ),
    ("recovered.after < 1h", &["unrecovered", "recovery_gap"]),
    ("stale.fraction < 90%", &["step_in_warmup", "step_after_load", "consistency_gap"]),
];
const DOUBTS_ABOUT_ALL: [&str; 4] = ["step_refused", "step_unfinished", "step_without_effect", "idle_clients"];

#[test]
#[ignore = "slow: a search"]
fn no_command_passes_an_expectation_in_doubt() {
    let folder = folder(&[]);
    let mut passes = 0;
    let mut doubted = 0;
    for seed in seeds() {
        let rng = &mut TestRng::new(seed);
        let mut file = sample_cluster(rng);
        file["warmup"] = json!(rng.pick(&["0s", "0s", "2s"]));
        file["settle"] = json!(rng.pick(&["1s", "3min"]));
        let second_step = rng.pick(&[
            Json::Null,
            Json::Null,
            json!({ "at": "2500ms", "join": "n5" }),
            json!({ "at": "2500ms", "leave": "n4" }),
            json!({ "at": "10ms", "for": "50ms", "disk_error": { "nodes": "n5", "on": "read" } }),
        ]);
        file["script"] = json!([timed(sample_fault(rng), rng.between(100, 3_000), rng.between(100, 900)), second_step]);
        let (limit, own_doubts) = rng.pick(&LIMITS);
        file["expect"] = json!([limit]);

        // Each command has the same single run, so the notices of `run` are those of all.
        let (run_status, summary) = execute(&folder, "run --force", &file);
        let is_raised = |name: &&&str| summary["notice_kinds"][**name].is_array();
        let doubts: Vec<&str> = DOUBTS_ABOUT_ALL.iter().chain(own_doubts).filter(is_raised).copied().collect();
        assert!(doubts.iter().all(|name| NoticeKind::from_name(name).is_some_and(|kind| kind.doubt().is_some())));
        if doubts.is_empty() {
            passes += u32::from(run_status == 0);
            continue;
        }

        doubted += 1;
        assert_ne!(run_status, 0, "run despite {doubts:?}: {file}");
        let own_seed = &file["seed"];
        for command in ["sweep --force -o swept --axis w=2", &format!("check --as-is --seeds {own_seed}..{own_seed}")] {
            assert_ne!(execute(&folder, command, &file).0, 0, "{command} despite {doubts:?}: {file}");
        }
        // `choose` adds other seeds, which may test what this one did not.
        let (choice_status, choice) = execute(&folder, "choose --force -o chosen --axis w=2 --budget 5", &file);
        let remaining: Vec<_> = doubts.iter().filter(|name| choice["notice_kinds"][**name].is_array()).collect();
        let is_in_some_runs = choice["notice_kinds"]["in_some_runs"].is_array();
        assert!(choice_status != 0 || remaining.is_empty() || is_in_some_runs, "choose despite {remaining:?}: {file}");
    }
    println!("{passes} passes, {doubted} in doubt");
    assert!(passes > 0 && doubted > 0);
}

#[test]
#[ignore = "slow: a search"]
fn pass_ends_if_its_step_is_made_void() {
    let folder = folder(&[]);
    let mut sabotaged = 0;
    for seed in seeds() {
        let rng = &mut TestRng::new(seed);
        let mut file = sample_cluster(rng);
        let is_fault = rng.between(0, 1) == 0;
        let step = if is_fault {
            timed(sample_fault(rng), 500, rng.between(300, 900))
        } else {
            rng.pick(&[json!({ "at": "500ms", "join": "n5" }), json!({ "at": "500ms", "leave": "n4" })])
        };
        file["script"] = json!([step]);
        file["expect"] = json!([rng.pick(&["ops.success >= 50%", "stale.fraction < 50%", "get.latency.p50 < 1s"])]);
        if execute(&folder, "run --force", &file).0 != 0 {
            continue;
        }

        if is_fault && rng.between(0, 1) == 0 {
            file["warmup"] = json!("2s");
        } else if is_fault {
            // The spare has no data, and gets no requests.
            file["script"][0] = timed(json!({ "slow": { "nodes": "n5", "storage": 5 } }), 500, 500);
        } else if rng.between(0, 1) == 0 {
            file["script"][0]["at"] = json!("3999.9ms");
            file["settle"] = json!("0s");
        } else {
            // The node is down, so it cannot run the command.
            file["script"] = json!([timed(json!({ "crash": "n3" }), 100, 900), { "at": "500ms", "leave": { "node": "n4", "via": "n3" } }]);
        }
        for command in ["run --force", "sweep --force -o swept --seeds 2", "check --as-is --seeds 2"] {
            assert_ne!(execute(&folder, command, &file).0, 0, "{command}: {file}");
        }
        sabotaged += 1;
    }
    println!("{sabotaged} passes were sabotaged");
    assert!(2 * sabotaged >= seeds().count());
}

/// Samples a cluster whose quorums, versions or disks may be too weak for some property.
fn sample_weak_cluster(rng: &mut TestRng) -> Json {
    let versioning = rng.pick(&[
        json!("dotted"),
        json!("vector_clock"),
        json!("last_write_wins"),
        json!({ "last_write_wins": { "tick": "1s" } }),
    ]);
    let mix = rng.pick(&[json!({ "get": 1, "put": 1 }), json!({ "get": 1, "update": 1 })]);
    json!({
        "version": 2, "duration": "4s",
        "cluster": {
            "nodes": rng.between(3, 4), "versioning": versioning,
            "replication": { "r": rng.between(1, 2), "w": rng.between(1, 2), "quorum": rng.pick(&["strict", "sloppy"]) },
            "storage": { "flush": rng.pick(&[json!("before_ack"), json!("1s")]) }
        },
        "clients": [{ "name": "a", "count": 3, "arrival": { "closed": { "think": "30ms" } }, "keys": 5, "mix": mix }]
    })
}

#[test]
#[ignore = "slow: a search"]
fn random_faults_find_what_the_exhaustive_search_finds() {
    const PROPERTIES: [&str; 4] =
        ["no_lost_acknowledged_writes", "no_stale_reads", "read_your_writes", "monotonic_reads"];
    let folder = folder(&[]);
    let mut violated = 0;
    let mut missed = Vec::new();
    for seed in seeds() {
        let rng = &mut TestRng::new(seed);
        let mut file = sample_weak_cluster(rng);
        file["expect"] = json!([rng.pick(&PROPERTIES)]);
        if execute(&folder, "check --exhaustive --faults 2 --budget 3000", &file).0 != 1 {
            continue;
        }
        violated += 1;
        if execute(&folder, "check --seeds 300 --fail-fast 1", &file).0 != 1 {
            missed.push(file.to_string());
        }
    }
    println!("random faults found {} of {violated}", violated - missed.len());
    assert!(violated > 0 && missed.is_empty(), "{}", missed.join("\n"));
}

#[test]
#[ignore = "slow: a search"]
fn violated_limit_of_zero_is_violated_for_some_group_and_window() {
    let folder = folder(&[]);
    let mut violated = 0;
    for seed in seeds() {
        let rng = &mut TestRng::new(seed);
        let mut file = sample_weak_cluster(rng);
        let mut reader = file["clients"][0].clone();
        reader["name"] = json!("b");
        reader["mix"] = json!({ "get": 1 });
        reader["r"] = json!(rng.between(1, 2));
        file["clients"].as_array_mut().unwrap().push(reader);
        file["windows"] = json!({ "early": { "from": "0s", "to": "2s" }, "late": { "from": "2s", "to": "4s" } });
        file["chaos"] = json!(["cut", "crash"]);
        let metric = rng.pick(&["stale.reads", "session.monotonic_reads.violations"]);
        let command = rng.pick(&[
            "run --force",
            "sweep --force -o swept --seeds 2",
            "check --seeds 2 --skip-sla",
            "check --exhaustive --faults 1 --budget 3000",
        ]);
        let mut is_violated = |field: &str, name: &str| {
            file["expect"] = json!([{ "metric": metric, "equals": 0, field: name }]);
            execute(&folder, command, &file).0 == 1
        };
        if !is_violated("window", "all") {
            continue;
        }

        violated += 1;
        assert!(is_violated("client", "a") || is_violated("client", "b"), "{command}, seed {seed}");
        // The executions of an exhaustive search have no windows.
        let has_windows = !command.contains("--exhaustive");
        assert!(
            !has_windows || is_violated("window", "early") || is_violated("window", "late"),
            "{command}, seed {seed}"
        );
    }
    println!("{violated} limits were violated");
    assert!(violated > 0);
}
