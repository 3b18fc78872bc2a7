//! Tests what every command that writes does to its earlier files: they survive a failed write, and keep their mode.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::signals::run_with_full_disk;
use crate::common::{Folder, combined_output, entries, folder, status};

/// A healthy cluster with failure rates.
const HEALTHY: &str = r#"{ "version": 2, "duration": "300ms", "cluster": { "nodes": 4, "data": "1GB" },
  "network": { "within_region": "1ms" }, "clients": [ { "rate": "1000/s" } ],
  "failures": { "disk": { "afr": 0.03, "replaced_after": "6h" } } }"#;

/// A cluster in which a get can miss the preceding put.
const STALE: &str = r#"{ "version": 2, "duration": "300ms", "chaos": ["pause"], "expect": ["stale.reads = 0"],
  "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 } },
  "network": { "within_region": { "exponential": { "mean": "5ms" } } },
  "clients": [ { "count": 3, "rate": "500/s", "keys": 1, "mix": { "get": 1, "put": 1 } } ] }"#;

/// The commands that write, each after those whose output it reads.
pub(super) const COMMANDS: [&str; 18] = [
    "run healthy.json --history -o run",
    "sweep healthy.json --seeds 2 --long -o sweep",
    "sweep healthy.json --seeds 2 --shard 1/1 -o shard",
    "merge healthy.json shard -o merged",
    "choose stale.json --axis r=2,3 --require 'get.latency.p50<1s' --budget 10 -o choice",
    "choose sweep --require 'get.latency.p50<1s' -o rechosen",
    "drill healthy.json node-pause=1s --seeds 1 -o drill",
    "drill healthy.json node-pause=1s --write drills.json",
    "nines healthy.json -o nines",
    "plot run --format svg -o figures",
    "report run --playback",
    "trace healthy.json --to 10ms -o trace.csv",
    "shrink stale.json --budget 10 -o small.json",
    "check stale.json --exhaustive --faults 0 -o found",
    "fit healthy.json --measured latencies.csv --free network --budget 4 -o fitted.json",
    "import cassandra.yaml --nodes 3 -o imported.json",
    "example trace-replay -o example.json",
    "run healthy.json stale.json -o suite",
];

pub(super) fn project() -> Folder {
    folder(&[
        ("healthy.json", HEALTHY),
        ("stale.json", STALE),
        ("latencies.csv", "op,p50_ms,p99_ms\nget,4,6\nput,5,7\n"),
        ("cassandra.yaml", "num_tokens: 16\nhinted_handoff_enabled: true\n"),
    ])
}

/// Returns the contents of all finished files below `directory`.
pub(super) fn finished_files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in entries(directory) {
        if path.is_dir() {
            files.extend(finished_files(&path));
        } else if path.extension().is_none_or(|extension| extension != "partial") {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

/// Runs a command, whatever its verdict.
pub(super) fn write(project: &Folder, command: &str) {
    let output = project.run(&command.replace('\'', ""));
    assert!([0, 1, 3].contains(&status(&output)), "{command}: {}", combined_output(&output));
}

/// Returns the command with the option that allows it to replace its files.
pub(super) fn forced(command: &str) -> String {
    if command.starts_with("check") { command.into() } else { format!("{command} --force") }
}

/// Runs each command, and then again with a limit on the size of files that only its largest file exceeds.
fn assert_failed_writes_change_nothing(commands: &[&str]) {
    let project = project();
    for command in commands {
        let before = finished_files(project.path());
        write(&project, command);
        let mut new_files = finished_files(project.path());
        new_files.retain(|path, _| !before.contains_key(path));
        let largest = new_files.values().map(Vec::len).max().expect("the command writes a file");

        // `check` skips a file that already has its text, so make the files differ from what the command writes.
        for (path, bytes) in new_files.iter().filter(|_| command.starts_with("check")) {
            fs::write(path, [bytes, &b"\n"[..]].concat()).unwrap();
        }
        let earlier = finished_files(project.path());
        run_with_full_disk(&project, (largest as u32 - 1) / 512, &forced(command));
        let after = finished_files(project.path());
        for (path, bytes) in &earlier {
            assert!(after.get(path) == Some(bytes), "{command}: {} has changed", path.display());
        }
    }
}

#[test]
fn failed_run_or_nines_leaves_earlier_files_whole() {
    assert_failed_writes_change_nothing(&["nines healthy.json -o nines", "run healthy.json -o run"]);
}

#[test]
#[ignore = "slow"]
fn failed_write_of_any_command_leaves_earlier_files_whole() {
    assert_failed_writes_change_nothing(&COMMANDS);
}

fn assert_modes_are_kept(commands: &[&str]) {
    let project = project();
    for command in commands {
        write(&project, command);
        let paths: Vec<PathBuf> = finished_files(project.path()).into_keys().collect();
        for path in &paths {
            fs::set_permissions(path, Permissions::from_mode(0o600)).unwrap();
        }
        write(&project, &forced(command));
        for path in &paths {
            let mode = path.metadata().unwrap().permissions().mode() & 0o777;
            assert_eq!(mode, 0o600, "{command}: {}", path.display());
        }
    }
}

#[test]
fn replaced_scenario_and_results_keep_their_mode() {
    assert_modes_are_kept(&["import cassandra.yaml --nodes 3", "run healthy.json --history"]);
}

#[test]
#[ignore = "slow"]
fn files_that_any_command_replaces_keep_their_mode() {
    assert_modes_are_kept(&COMMANDS);
}
