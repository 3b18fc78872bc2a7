//! Tests that a scenario and a seed determine a run bit for bit, regardless of observers, process, number of jobs and
//! build profile, and that unrelated components do not affect each other's random numbers.
//!
//! `UPDATE_GOLDEN=1 cargo test determinism::` regenerates the golden digests. Review the diff before committing, and
//! explain in the commit message why they changed.

use std::path::Path;
use std::process::Command;

use dynamo_sim_campaign::aggregate::{Record, Row};
use dynamo_sim_campaign::simulate;
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer, Precomputed, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::Recorder;

use crate::common::{
    self, Folder, OverrideList, PROGRAM, assert_golden, assert_same_files, build_run_config, folder, load_file,
    program_from_env, root,
};

/// Scenario file, setting index, seed, and overrides that keep the run short.
type RunCase = (&'static str, usize, u64, &'static [(&'static str, &'static str)]);

/// One run of each kind.
const RUNS: &[RunCase] = &[
    ("scenarios/smallest.json", 0, 1, &[("duration", "2s")]),
    ("scenarios/ce-3-sloppy-stale-after-ack.json", 0, 1, &[]),
    ("scenarios/hint-exercise.json", 1, 1, &[]),
    ("scenarios/seeds-heal-split-ring.json", 1, 2, &[]),
    ("scenarios/chaos.json", 0, 3, &[]),
    ("scenarios/chaos.json", 0, 4, &[("fault_search", "{}")]),
    ("scenarios/join-under-load.json", 1, 1, &[("clients.users.arrival.open.rate", "50/s"), ("settle", "1s")]),
    (
        "benches/everything.json",
        0,
        1,
        &[("duration", "300ms"), ("script.down.at", "100ms"), ("script.down.for", "100ms")],
    ),
    ("benches/cassandra.json", 0, 1, &[("clients.app.arrival.open.rate", "50/s")]),
    (
        "benches/cassandra.json",
        0,
        2,
        &[
            ("store", "scylladb-6"),
            ("clients.app.arrival.open.rate", "50/s"),
            ("settle", "10min"),
            ("measure.until_settled", "true"),
        ],
    ),
    (
        "benches/cassandra.json",
        0,
        3,
        &[
            ("clients.app.arrival.open.rate", "50/s"),
            ("clients.app.routing", r#"{"ring_aware":{"among":"all"}}"#),
            ("clients.app.failures_known", "at_once"),
            ("script.down.repeat", "null"),
            ("script.down.for", "3s"),
            ("script.up", r#"{"at":"1s","for":"1s","slow":{"nodes":"region:east","network":3}}"#),
        ],
    ),
    // The driver avoids slow replicas.
    ("tests/data/cassandra/scenarios/link-43.json", 0, 1, &[("clients.quorum", "null"), ("clients.all.stop", "25s")]),
    // Write contexts grow beyond 1,000 scattered dots (past writes that a clock cannot express because of a gap).
    (
        "benches/hot-key.json",
        0,
        1,
        &[("duration", "2300ms"), ("clients.writers.count", "2"), ("clients.readers.rate", "20/s")],
    ),
];

fn config(file: &str, setting: usize, seed: u64, changes: OverrideList<'_>) -> RunConfig {
    build_run_config(&load_file(file, changes), setting, seed)
}

fn config_from_text(text: &str) -> RunConfig {
    common::config(text, &[], 1)
}

fn run_unobserved(config: &RunConfig) -> RunOutcome {
    cluster::run(config, &mut [])
}

#[test]
fn same_seed_gives_identical_run() {
    for (file, setting, seed, changes) in RUNS {
        let config = config(file, *setting, *seed, changes);
        assert_eq!(run_unobserved(&config), run_unobserved(&config), "{file}: one process, one seed, one run");
    }
}

/// Subscribes to all observations and counts them, to show that some were delivered.
#[derive(Default)]
struct CountingObserver {
    observations: u64,
}

impl Observer for CountingObserver {
    fn interest(&self) -> Interest {
        Interest {
            merges: true,
            operations: true,
            notes: true,
            changes: true,
            waits: true,
            messages: true,
            faults: true,
            totals: true,
            marks: true,
            reads: true,
            answers: true,
            steps: true,
            levels: true,
        }
    }
    fn observe(&mut self, _: SimTime, _: &Observation<'_>) {
        self.observations += 1;
    }
}

#[test]
fn observers_do_not_change_a_run() {
    for (file, setting, seed, changes) in RUNS {
        let config = config(file, *setting, *seed, changes);
        let (mut recorder, mut counter) = (Recorder::new(&config), CountingObserver::default());
        let observed = cluster::run(&config, &mut [&mut recorder, &mut counter]);
        assert!(counter.observations > 0, "{file}: there is something to hear");
        let unobserved = run_unobserved(&config);
        assert_eq!(
            (observed.digest, observed.events),
            (unobserved.digest, unobserved.events),
            "{file}: the same events"
        );
        assert_eq!(observed.steps, unobserved.steps, "{file}: what steps come to does not depend on who listens");
        assert!(observed == unobserved, "{file}: observers cannot touch the run");
    }
}

#[test]
fn different_seeds_give_different_runs() {
    // A script without randomness gives the same run for every seed. All other scenarios must differ.
    let seed_independent = ["scenarios/ce-3-sloppy-stale-after-ack.json"];
    for (file, setting, seed, changes) in RUNS.iter().filter(|(file, ..)| !seed_independent.contains(file)) {
        let [first, second] =
            [*seed, seed + 1].map(|seed| run_unobserved(&config(file, *setting, seed, changes)).digest);
        assert_ne!(first, second, "{file}: a seed is named in every draw");
    }
}

#[test]
fn digests_match_golden_file() {
    let lines = RUNS.iter().map(|(file, setting, seed, changes)| {
        let end = run_unobserved(&config(file, *setting, *seed, changes));
        format!("{:032x} {:>8} events  {file} setting {setting} seed {seed}\n", end.digest, end.events)
    });
    let actual: String = lines.collect();
    assert_golden("tests/golden/digests.txt", &actual, "UPDATE_GOLDEN=1 cargo test determinism::");
}

/// The build ID is a hash of the golden files. A fix to a metric changes no run digest, so this file makes sure that it
/// still changes the build ID.
#[test]
fn metrics_match_golden_file() {
    let lines = RUNS.iter().map(|(file, setting, seed, changes)| {
        let config = config(file, *setting, *seed, changes);
        let Row { columns, windows, .. } =
            Record::from_run(&config, &simulate(&config, 0, &Default::default(), true)).row;
        let values = columns.iter().chain(windows.iter().flat_map(|(_, values)| values));
        let text: String = values.map(|(metric, value)| format!("{metric} {:?}\n", value.number())).collect();
        format!("{:016x}  {file} setting {setting} seed {seed}\n", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
    });
    assert_golden("tests/golden/metrics.txt", &lines.collect::<String>(), "UPDATE_GOLDEN=1 cargo test determinism::");
}

/// Runs `program run`, writing the results to `out`, and returns the exit status.
fn run(program: &Path, arguments: &[&str], out: &Path) -> i32 {
    let run = Command::new(program)
        .arg("run")
        .args(arguments)
        .arg("--quiet")
        .arg("--out")
        .arg(out)
        .current_dir(root())
        .output()
        .expect("the program starts");
    let status = run.status.code().expect("the program ends by itself");
    // With few seeds, an expectation over all seeds may be inconclusive or fail. Only the files matter here.
    assert!(matches!(status, 0 | 1 | 3), "{arguments:?}: {status}: {}", String::from_utf8_lossy(&run.stderr));
    status
}

fn assert_equal_files(folder: &Folder, left: &Path, right: &Path) {
    let [left, right] = [left, right].map(|path| folder.files(&path.to_string_lossy()));
    assert!(left.len() > 2, "there are results to compare: {:?}", left.keys());
    assert_same_files(&left, &right);
}

/// `DYNAMO_SIM` can name the binary of another build, such as `target/release/dynamo-sim`. By default, both processes
/// use this build.
#[test]
fn results_of_two_processes_are_equal_byte_for_byte() {
    let other_build = program_from_env().unwrap_or_else(|| PROGRAM.into());
    let folder = folder(&[]);
    let everything = ["duration=300ms", "script.down.at=100ms", "script.down.for=100ms"];
    let everything: Vec<&str> =
        ["benches/everything.json"].into_iter().chain(everything.into_iter().flat_map(|set| ["--set", set])).collect();
    for (name, arguments) in
        [("everything", &everything[..]), ("chaos", &["scenarios/chaos.json", "--seeds", "1..5", "--jobs", "1"])]
    {
        let [first, second] = ["one", "other"].map(|process| folder.path().join(format!("{name}-{process}")));
        assert_eq!(run(PROGRAM.as_ref(), arguments, &first), run(&other_build, arguments, &second));
        assert_equal_files(&folder, &first, &second);
    }
}

#[test]
fn results_do_not_depend_on_the_number_of_jobs() {
    let folder = folder(&[]);
    for (name, arguments) in [
        ("seeds", &["scenarios/chaos.json", "--seeds", "1..5"][..]),
        ("settings", &["scenarios/lww-skew.json", "--seeds", "7..20"][..]),
    ] {
        let [one, three] = ["1", "3"].map(|jobs| {
            let out = folder.path().join(format!("{name}-{jobs}"));
            run(PROGRAM.as_ref(), &[arguments, &["--jobs", jobs]].concat(), &out);
            out
        });
        assert_equal_files(&folder, &one, &three);
    }
}

/// Records the intended start time and the key of each operation of the first client group, in start order.
#[derive(Default)]
struct Arrivals {
    first_group: Vec<(u64, u32)>,
}

impl Observer for Arrivals {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }
    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        // An update is a single arrival; its get and put are derived from it.
        if let Observation::Started { group, key, intended_at, part: false, .. } = observation
            && group.index() == 0
        {
            self.first_group.push((intended_at.0, key.0));
        }
    }
}

fn arrivals(config: &RunConfig) -> Vec<(u64, u32)> {
    let mut arrivals = Arrivals::default();
    cluster::run(config, &mut [&mut arrivals]);
    arrivals.first_group
}

/// Builds a small cluster with the observed client group, plus extra cluster fields, groups and top-level fields.
fn small_cluster_config(cluster: &str, extra_clients: &str, extra_fields: &str) -> RunConfig {
    config_from_text(&format!(
        r#"{{
          "version": 2, "duration": "5s",
          "cluster": {{ "nodes": 6{cluster} }},
          "clients": [
            {{ "name": "users", "count": 20, "arrival": {{ "open": {{ "rate": "300/s" }} }},
              "keys": {{ "zipf": {{ "count": 500 }} }} }}{extra_clients}
          ]{extra_fields}
        }}"#
    ))
}

#[test]
fn arrivals_are_independent_of_other_clients_and_faults() {
    let baseline = arrivals(&small_cluster_config("", "", ""));
    assert!(baseline.len() > 1000, "300 arrivals a second for five seconds: {}", baseline.len());
    let others = r#", { "name": "others", "count": 7, "key_prefix": "o", "arrival": { "open": { "rate": "100/s" } } }"#;
    let closed = r#", { "name": "more", "count": 3, "arrival": { "closed": { "think": { "exponential": { "mean": "5ms" } } } } }"#;
    let crash = r#", "script": [ { "name": "down", "at": "1s", "for": "2s", "crash": { "nodes": "n2" } } ]"#;
    let cut =
        r#", "script": [ { "name": "split", "at": "1s", "for": "2s", "cut": { "between": ["n1", ["n2", "n3"]] } } ]"#;
    let chaos = r#", "chaos": {}"#;
    let scripted = r#", "script": [ { "name": "look", "at": "1s", "client": "ann", "get": { "key": "k1" } } ]"#;
    let buckets = r#", "measure": { "bucket": "100ms" }"#;
    for (change, config) in [
        ("a group with keys of its own", small_cluster_config("", others, "")),
        ("a group with the same keys", small_cluster_config("", closed, "")),
        ("a crash", small_cluster_config("", "", crash)),
        ("a cut", small_cluster_config("", "", cut)),
        ("random faults", small_cluster_config("", "", chaos)),
        ("a scripted client", small_cluster_config("", "", scripted)),
        ("another bucket", small_cluster_config("", "", buckets)),
        ("a larger W", small_cluster_config(r#", "replication": { "w": 3 }"#, "", "")),
        ("no hints", small_cluster_config(r#", "hints": "off""#, "", "")),
    ] {
        assert_eq!(arrivals(&config), baseline, "{change} does not change this group's draws");
    }
}

#[test]
fn timeline_bucket_size_does_not_change_run() {
    let [first, second] = ["", r#", "measure": { "bucket": "70ms", "load_window": "1s" }"#].map(|extra_fields| {
        let config = small_cluster_config("", "", extra_fields);
        let mut recorder = Recorder::new(&config);
        cluster::run(&config, &mut [&mut recorder])
    });
    assert_eq!(first, second, "what is measured is not what happens");
}

#[test]
fn shared_precomputed_data_does_not_change_runs() {
    let changes: [&[(&str, &str)]; 5] = [
        &[],
        &[("cluster.placement.hash", "murmur3")],
        &[("clients.users.key_prefix", "other")],
        &[("clients.users.keys.uniform.count", "2000")],
        &[("network.within_region.exponential.mean", "2ms")],
    ];
    let small = [("duration", "20ms"), ("cluster.nodes", "8")];
    let configs = changes.map(|change| config("benches/reference.json", 0, 1, &[&small, change].concat()));
    let shared = std::sync::Arc::new(Precomputed::of(&configs[0]));
    let digests = configs.map(|mut config| {
        let alone = cluster::run(&config, &mut []);
        config.precomputed = shared.clone();
        assert_eq!(cluster::run(&config, &mut []), alone);
        alone.digest
    });
    assert!(!digests[1..].contains(&digests[0]), "each change makes another run");
}
