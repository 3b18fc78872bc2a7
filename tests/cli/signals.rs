//! Tests that a process stopped by a signal or a full disk leaves nothing that looks like finished results, and holds
//! no lock.

#![cfg(unix)]

use crate::common::{Folder, Process, assert_same_files, folder, status, wait_until};

/// A single run takes longer than any test waits, so a process that exits must have stopped mid-run.
const ENDLESS: &str = r#"{ "version": 1, "duration": "10h", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "3000/s" } } } ], "sweep": { "seeds": 2 } }"#;
const RUN: &str = "run endless.json -o out -j 1 --max-memory 1TB";

fn scenarios() -> Folder {
    folder(&[("endless.json", ENDLESS), ("short.json", &ENDLESS.replace("10h", "1s"))])
}

/// Starts a command and waits until it has created its journal. By then its signal handlers are installed.
fn start_until_journal_exists(command: &mut std::process::Command, directory: &Folder) -> Process {
    let process = Process::start(command);
    wait_until("the journal exists", || directory.join("out/journal.partial").exists());
    process
}

#[test]
fn signal_exits_with_130_and_leaves_no_results() {
    for signal in ["INT", "TERM", "HUP"] {
        if signal == "HUP" && !cfg!(target_os = "linux") {
            continue;
        }
        let directory = scenarios();
        let mut process = start_until_journal_exists(&mut directory.command(RUN), &directory);
        process.signal(signal);
        assert_eq!(status(&process.output()), 130, "{signal}");
        assert!(directory.files("out").keys().all(|name| name.ends_with(".partial")), "nothing looks like results");
    }
}

#[test]
fn signal_stops_whole_suite() {
    let directory = scenarios();
    let mut process = Process::start(&mut directory.command(&format!("{RUN} short.json")));
    wait_until("the journal exists", || directory.join("out/endless/journal.partial").exists());
    process.signal("INT");
    assert_eq!(status(&process.output()), 130);
    assert!(!directory.join("out/short").exists());
}

#[cfg(target_os = "linux")]
#[test]
fn ignored_signals_stay_ignored() {
    let directory = scenarios();
    let line = format!("trap '' HUP INT; exec \"$0\" {RUN} 2>/dev/null >&2");
    let mut shell = std::process::Command::new("sh");
    let mut process = start_until_journal_exists(
        shell.args(["-c", &line, crate::common::PROGRAM]).current_dir(directory.path()),
        &directory,
    );
    let state = crate::common::read(format!("/proc/{}/status", process.child.id()));
    let ignored = state.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect("Linux lists them");
    // SIGHUP and SIGINT are signals 1 and 2.
    assert_eq!(u64::from_str_radix(ignored.trim(), 16).expect("a mask") & 0b11, 0b11);
    process.signal("TERM");
    assert_eq!(status(&process.output()), 130);
}

#[test]
fn output_directory_is_locked_against_second_process() {
    let directory = scenarios();
    let first = start_until_journal_exists(&mut directory.command(RUN), &directory);
    directory.assert_refused_with("run short.json -o out --force", 4, &["out:", "another process"]);
    drop(first);
    directory.run_ok("run short.json -o out --force");
}

#[test]
fn rerun_after_kill_writes_same_files() {
    let directory = scenarios();
    directory.run_ok("run short.json -o fresh -q");
    let fresh = directory.files("fresh");
    for (out, awaited) in [("early", ""), ("running", "journal.partial"), ("writing", "runs.csv")] {
        let mut process = Process::start(&mut directory.command(&format!("run short.json -o {out} -q -j 1")));
        wait_until("it has written", || directory.join(out).join(awaited).exists() || process.has_ended());
        drop(process);
        for (name, bytes) in directory.files(out) {
            assert!(name.ends_with(".partial") || bytes == fresh[&name], "{out}/{name} is whole");
        }
        directory.run_ok(&format!("run short.json -o {out} -q"));
        assert_same_files(&directory.files(out), &fresh);
    }
}

/// Runs a command with a file size limit of `blocks`, and asserts that it exits with status 4.
pub(super) fn run_with_full_disk(directory: &Folder, blocks: u32, command: &str) {
    let line = format!("ulimit -f {blocks}; exec \"$0\" {command}");
    let mut shell = std::process::Command::new("sh");
    let output =
        shell.args(["-c", &line]).arg(crate::common::tested_program()).current_dir(directory.path()).output().unwrap();
    assert_eq!(status(&output), 4, "{command}: {}", crate::common::combined_output(&output));
}

#[test]
fn rerun_after_full_disk_succeeds() {
    // The summary fits within the limit, but the timeline written after it does not.
    let run = "run smallest --set duration=3s --set measure.bucket=1ms -q -o out";
    let directory = folder(&[]);
    run_with_full_disk(&directory, 150, run);
    assert!(directory.files("out").is_empty());
    directory.run_ok(run);
    directory.write("out/notes.txt", "mine");
    let complete = directory.files("out");
    run_with_full_disk(&directory, 150, run);
    assert_same_files(&directory.files("out"), &complete);
}

#[test]
fn rerun_succeeds_after_files_were_partly_renamed() {
    let run = "run smallest --set duration=100ms -q -o out";
    let directory = folder(&[]);
    directory.run_ok(run);
    directory.write("out/notes.txt", "mine");
    let complete = directory.files("out");

    // A file cannot replace a directory, so the command stops after it has removed the manifest.
    std::fs::remove_file(directory.join("out/staleness.csv")).unwrap();
    std::fs::create_dir(directory.join("out/staleness.csv")).unwrap();
    directory.run_expecting(run, 4);
    std::fs::remove_dir(directory.join("out/staleness.csv")).unwrap();
    directory.assert_refused("report out", 2, "contains unfinished results");
    directory.assert_refused("run smallest -o out", 4, "a different scenario");
    directory.run_ok(run);
    assert_same_files(&directory.files("out"), &complete);
}

#[test]
fn sweep_stopped_by_full_disk_suggests_resume() {
    let (directory, sweep) = (folder(&[]), "sweep smallest --set duration=100ms --seeds 30 -q");
    run_with_full_disk(&directory, 40, sweep);
    for path in ["results/smallest", "results/smallest/sweep"] {
        directory.assert_exit(&format!("report {path}"), 2, &["--resume", "merge --partial"]);
    }
    directory.run_ok(&format!("{sweep} --resume"));
}

#[test]
#[ignore = "slow"]
fn shrink_can_be_retried_after_full_disk() {
    let failing = ENDLESS
        .replace("10h", "5ms")
        .replace(r#""sweep": { "seeds": 2 }"#, r#""expect": [{ "metric": "ops.count", "equals": 0 }]"#);
    let directory = folder(&[("a.json", &failing)]);
    run_with_full_disk(&directory, 4, "shrink a.json --budget 50");
    directory.run_ok("shrink a.json --budget 50");
    directory.assert_refused("shrink a.json", 4, "already exists");
}

/// `timeout` signals the process and then its group, which must not count as a second request to stop.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn interrupted_search_reports_what_it_completed() {
    let directory = crate::common::copy_fixtures(&["check"]);
    let search = r#"check blocking.json --exhaustive --set read_repair.mode=blocking --faults 16 --budget 10000000"#;
    let mut process = Process::start(&mut directory.command(&format!("{search} --format json")));
    let cpu_ticks = || {
        let stat = crate::common::read(format!("/proc/{}/stat", process.child.id()));
        stat.rsplit(')').next().unwrap().split_whitespace().nth(11).unwrap().parse::<u64>().unwrap()
    };
    wait_until("the search is under way", || cpu_ticks() > 300);
    process.signal("INT");
    process.signal("INT");
    let output = process.output();
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("it prints a report");
    assert!(status(&output) == 130 && report["findings"][0]["survives"].is_u64(), "{report}");
}
