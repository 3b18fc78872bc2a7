//! Tests the command line's exit statuses, its use of stdout and stderr, and which files it writes.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use crate::common::{PAIR, Process, assert_command_refused, folder, program, run, status, text};

#[test]
fn usage_errors_come_with_a_hint() {
    let directory = folder(&[("a.json", PAIR)]);
    let assert_rejected =
        |arguments: &[&str], message: &str| assert_command_refused(&run(arguments, directory.path()), 2, message);
    assert_rejected(&["run", "a.json", "--forse"], "--force");
    assert_rejected(&["run"], "FILE");
    assert_rejected(&["rum", "a.json"], "run");
    assert_rejected(&[], "Usage");
    assert_rejected(&["run", "a.json", "--seed", "1", "--seeds", "2"], "cannot be used with");
    assert_rejected(&["run", "a.json", "--seeds", "1..0"], "1..0");
    assert_rejected(&["run", "a.json", "--seeds", "1..1000000000000"], "at most 1000000,");
    assert_rejected(&["run", "a.json", "--seed", "-1"], "");
    assert_rejected(&["run", "a.json", "--seed", "18446744073709551616"], "seed");
    assert_rejected(&["run", "a.json", "--seed", "random"], "seed");
    assert_rejected(&["run", "a.json", "-j", "0"], "");
    assert_rejected(&["run", "a.json", "--set", "cluster.replicaton.r=3"], "cluster.replicaton");
    assert_rejected(&["run", "a.json", "--set", "cluster.replication.r=7"], "cluster.replication.r");
    assert_rejected(&["run", "a.json", "--set", "cluster"], "path=value");
    assert!(!directory.path().join("results").exists(), "nothing is written");
    let hex = run(&["run", "a.json", "--seed", "0xFF", "--quiet"], directory.path());
    assert_eq!(status(&hex), 0, "{}", text(&hex.stderr));
    assert!(directory.path().join("results/a/run-255/summary.json").exists());
}

#[test]
fn unreadable_input_errors_name_the_cause() {
    let directory =
        folder(&[("empty.json", ""), ("bom.json", "\u{feff}"), ("typo.json", &PAIR.replace("cluster", "claster"))]);
    let assert_rejected = |file: &str, message: &str| {
        assert_command_refused(&run(&["run", file], directory.path()), 2, message);
        assert_command_refused(&run(&["validate", file], directory.path()), 2, message);
    };
    assert_rejected("missing.json", "missing.json");
    std::fs::create_dir(directory.join("no-scenarios")).expect("it can be made");
    assert_rejected("no-scenarios", "directory");
    assert_rejected("empty.json", "empty");
    assert_rejected("bom.json", "empty");
    assert_rejected("typo.json", "typo.json:1:");
    assert_rejected("typo.json", "did you mean");
    std::fs::write(directory.path().join("binary.json"), [0x89, 0xfe, 0, 1]).expect("it can be written");
    assert_rejected("binary.json", "not valid UTF-8 text");
    assert!(!directory.path().join("results").exists(), "nothing is written");
}

#[test]
#[ignore = "slow"]
fn huge_names_and_values_are_rejected_quickly() {
    let long = "x".repeat(10_000_000);
    let directory = folder(&[
        ("key.json", &PAIR.replace("\"version\"", &format!("\"{long}\": 1, \"version\""))),
        ("value.json", &PAIR.replace("\"version\"", &format!("\"settle\": \"{long}\", \"version\""))),
    ]);
    for file in ["key.json", "value.json"] {
        // Comparing such a name with the known ones would take minutes, which counts as a hang.
        let output = Process::start(&mut program(&["validate", file], directory.path())).output();
        assert_command_refused(&output, 2, "xxx");
        assert!(output.stderr.len() < 10_000, "{file}: {} bytes are printed", output.stderr.len());
    }
}

#[cfg(unix)]
#[test]
fn named_pipe_input_does_not_hang() {
    let directory = folder(&[]);
    let made =
        std::process::Command::new("mkfifo").arg(directory.path().join("pipe.json")).status().expect("mkfifo is there");
    assert!(made.success());
    for command in ["validate", "history"] {
        directory.assert_refused_with(&format!("{command} pipe.json"), 2, &["pipe.json:", "regular file"]);
        assert_command_refused(&run(&[command, "."], directory.path()), 2, ".: is a directory");
    }
    let listed = run(&["list", "."], directory.path());
    assert!(text(&listed.stdout).starts_with("pipe  (invalid;"), "{}", text(&listed.stderr));
}

#[test]
fn labels_cannot_inject_terminal_escapes_or_spreadsheet_formulas() {
    let points = r#""sweep": { "axes": [ { "name": "a", "path": "about", "values": ["=1+1", "\u001b[31mred"] } ] },"#;
    let scenario = PAIR.replace(r#""cluster""#, &format!(r#""about": "a\u001b[31m\u0007b", {points} "cluster""#));
    let directory = folder(&[("a.json", &scenario)]);
    let path = directory.path();
    let listed = run(&["list", "."], path);
    assert_eq!(text(&listed.stdout), "a  a [31m b\n", "{}", text(&listed.stderr));
    assert_eq!(status(&run(&["run", "a.json", "-q", "-o", "out"], path)), 0);
    let runs = std::fs::read_to_string(path.join("out/runs.csv")).expect("it is there");
    assert!(runs.contains("\n0,'=1+1,1,"), "{runs}");
    let drawn = run(&["plot", "out", "--format", "svg", "--y", "put.latency.max", "--x", "a"], path);
    let figure = std::fs::read_to_string(path.join(text(&drawn.stdout).trim())).expect("its path was printed");
    assert!(figure.contains("\"=1+1\"") && !figure.contains(|c: char| c.is_control() && c != '\n'), "{figure}");
}

#[test]
fn scenario_can_be_read_from_stdin() {
    let directory = folder(&[]);
    let mut process = Process::start(directory.command("run - -o out").stdin(Stdio::piped()));
    process.child.stdin.take().expect("it was asked for").write_all(PAIR.as_bytes()).expect("it reads");
    let output = process.output();
    assert_eq!(status(&output), 0, "{}", text(&output.stderr));
    assert!(directory.path().join("out/manifest.json").exists());
}

#[test]
fn output_directory_is_created_but_not_overwritten() {
    let directory = folder(&[("a.json", PAIR), ("b.json", &PAIR.replace("v1", "v2")), ("file", "")]);
    let path = directory.path();
    let code = |arguments: &[&str]| status(&run(arguments, path));
    assert_eq!(code(&["run", "a.json", "-o", "deep/er/out"]), 0, "a missing directory is made");
    assert_eq!(code(&["run", "a.json", "-o", "deep/er/out"]), 0, "the same results may be written again");
    assert_command_refused(&run(&["run", "b.json", "-o", "deep/er/out"], path), 4, "--force");
    assert_eq!(code(&["run", "b.json", "-o", "deep/er/out", "--force"]), 0);
    assert_command_refused(
        &run(&["run", "b.json", "-o", "deep/er/out", "--seed", "2"], path),
        4,
        "results for different seeds; use --force",
    );
    assert_command_refused(&run(&["run", "a.json", "-o", "file"], path), 4, "found a file");
    assert_command_refused(&run(&["run", "a.json", "-o", "file/below"], path), 4, "file/below");
    if Path::new("/proc/version").exists() {
        assert_command_refused(&run(&["run", "a.json", "-o", "/proc/out"], path), 4, "/proc/out");
    }
}

#[test]
fn full_disk_is_an_error_but_closed_pipe_is_not() {
    let directory = folder(&[("a.json", PAIR)]);
    if let Ok(full) = std::fs::OpenOptions::new().write(true).open("/dev/full") {
        let output = program(&["schema"], directory.path()).stdout(full).output().expect("it starts");
        assert_eq!(status(&output), 4, "{}", text(&output.stderr));
    }
    for arguments in [&["schema"][..], &["run", "a.json", "--format", "json"], &["completions", "bash"]] {
        let mut process = Process::start(&mut program(arguments, directory.path()));
        drop(process.child.stdout.take());
        let output = process.output();
        let (code, stderr) = (output.status.code(), text(&output.stderr));
        assert!(code == Some(0) && !stderr.contains("panicked"), "{arguments:?}: {code:?} {stderr}");
    }
}

#[test]
#[cfg(unix)]
fn exceeding_the_ulimit_on_file_size_is_reported() {
    let directory = folder(&[("pair.json", PAIR)]);
    let limited = ["-c", "ulimit -f 1; exec \"$0\" run pair.json --quiet", crate::common::PROGRAM];
    let output = std::process::Command::new("sh").args(limited).current_dir(directory.path()).output();
    assert_command_refused(&output.expect("it starts"), 4, "File too large");
    let left = directory.files("results/pair/run-1");
    assert!(left.keys().all(|name| name.ends_with(".partial")), "nothing is half-written");
}

/// A xorshift generator with a fixed seed, so that failures are reproducible.
struct XorShift(u64);

impl XorShift {
    fn next_below(&mut self, below: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % below.max(1) as u64) as usize
    }
}

/// A small scenario that uses a bit of every feature.
const FUZZ_BASE: &str = r#"{ "version": 1, "duration": "200ms", "settle": "100ms", "warmup": "10ms",
  "cluster": { "nodes": 5, "spares": 1, "racks": 2, "ring": { "equal_partitions": { "per_node": 4 } }, "replication": { "n": 3, "r": 2, "w": 2 },
    "versioning": { "vector_clock": { "max_entries": 3 } }, "hints": { "scan_every": "20ms", "ttl": "1s", "throttle": "10kB/s" },
    "detector": { "phi": { "window": 10 } }, "membership": { "gossip_every": "10ms", "fan_out": 2 },
    "anti_entropy": { "every": "50ms", "depth": 4 }, "deletes": { "tombstone": { "keep": "50ms" } },
    "storage": { "read": { "exponential": { "mean": "1ms" } }, "write": "1ms", "flush": "20ms", "buffer": { "count": 10 }, "cache": "on" } },
  "network": { "within_region": { "lognormal": { "median": "250us", "sigma": 0.4 } }, "loss": 0.05, "duplicate": 0.05, "bandwidth": "10MB/s" },
  "clients": [ { "name": "users", "count": 3, "arrival": { "open": { "rate": "300/s", "phases": [ { "from": "50ms", "for": "20ms", "every": "60ms", "factor": 2 } ] } },
    "keys": { "zipf": { "count": 10, "exponent": 0.9 } }, "mix": { "get": 1, "update": 1, "put": 1, "delete": 1, "remove": 1, "write_then_read": 1 },
    "data": { "set": {} }, "value_size": { "pareto": { "scale": "1kB", "shape": 2 } }, "retries": 1, "timeout": "100ms" } ],
  "script": [ { "name": "c", "at": "20ms", "for": "30ms", "crash": { "nodes": "n2", "disk": "tail_lost" } },
    { "at": "30ms", "for": "30ms", "slow": { "nodes": "n3", "storage": 3, "network": 4 } },
    { "at": "40ms", "skew": { "nodes": "n1", "by": "-5ms" } }, { "at": "60ms", "join": { "node": "n6" } },
    { "at": "70ms", "for": "20ms", "link": { "between": [ "n1", "n4" ], "loss": 0.5, "extra": "1ms" }, "repeat": { "every": "30ms", "times": 2 } } ],
  "chaos": { "from": "10ms", "crash": { "every": "50ms", "for": "20ms" }, "cut": { "every": "50ms", "for": "20ms" } },
  "sweep": { "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 2] } ] } }"#;

fn corrupt_scenario(rng: &mut XorShift) -> Vec<u8> {
    let mut bytes = FUZZ_BASE.as_bytes().to_vec();
    let numbers = [
        "0",
        "-1",
        "1e999",
        "-0.0",
        "1e308",
        "18446744073709551616",
        "4294967296",
        "0.5",
        "90",
        "NaN",
        "null",
        "\"\"",
        "[]",
        "{}",
        "\"0s\"",
        "\"292y\"",
        "\"1ns\"",
        "\"106751d\"",
        "\"all\"",
        "true",
        "1000000",
    ];
    // Half of the inputs get only one wrong value, which more often leaves a valid scenario.
    let single_value = rng.next_below(2) == 0;
    for _ in 0..=if single_value { 0 } else { rng.next_below(3) } {
        let offset = rng.next_below(bytes.len());
        match if single_value { 2 } else { rng.next_below(5) } {
            0 => bytes[offset] = rng.next_below(256) as u8,
            1 => drop(bytes.drain(offset..(offset + rng.next_below(30)).min(bytes.len()))),
            2 => {
                // Replace a number or string with another value.
                let from = (offset..bytes.len()).find(|&i| bytes[i] == b':').map_or(offset, |i| i + 1);
                let to = (from..bytes.len()).find(|&i| matches!(bytes[i], b',' | b'}' | b']')).unwrap_or(bytes.len());
                bytes.splice(from..to, numbers[rng.next_below(numbers.len())].bytes());
            }
            3 => {
                let deep = "[".repeat(rng.next_below(3000));
                bytes.splice(offset..offset, deep.bytes());
            }
            _ => {
                let part = bytes[offset..(offset + rng.next_below(200)).min(bytes.len())].to_vec();
                let to = rng.next_below(bytes.len());
                bytes.splice(to..to, part);
            }
        }
    }
    bytes
}

#[test]
#[ignore = "slow: a search"]
fn corrupted_scenarios_never_crash_the_program() {
    let directory = folder(&[]);
    let file = directory.path().join("m.json");
    let mut rng = XorShift(0x9e37_79b9_7f4a_7c15);
    let mut valid = 0;
    for round in 0..150 {
        let bytes = if round == 0 { FUZZ_BASE.as_bytes().to_vec() } else { corrupt_scenario(&mut rng) };
        std::fs::write(&file, &bytes).expect("it can be written");
        let output = Process::start(&mut directory.command("validate m.json")).output();
        let stderr = text(&output.stderr);
        let shown = || format!("round {round}: {stderr}\n{}", text(&bytes));
        assert!(matches!(output.status.code(), Some(0 | 2)) && !stderr.contains("panicked"), "{}", shown());
        if output.status.code() == Some(0) {
            valid += 1;
            // A corrupted scenario may be very expensive, so only the small ones must run.
            let big = bytes.windows(7).any(|part| part == b"1000000") || bytes.windows(6).any(|part| part == b"106751");
            if big {
                continue;
            }
            let output = Process::start(&mut directory.command("run m.json -q --force -o out")).output();
            let (code, stderr) = (output.status.code(), text(&output.stderr));
            assert!(matches!(code, Some(0..=3)) && !stderr.contains("panicked"), "{code:?} {stderr}: {}", shown());
        }
    }
    assert!(valid >= 5, "some mutants are still scenarios ({valid})");
}
