//! Tests that `replay` reproduces runs from a results directory alone and reports any differences, and how `--verify`
//! compares two processes.

use std::fs;
use std::io::Write;
use std::process::Stdio;

use dynamo_sim::{Policies, Scenario};

use super::compare::directories::suites;
use super::trace::{CE1, CE3, QUICKSTART};
use crate::common::{
    Folder, Process, assert_has_all, assert_line, copy, edit_sealed_manifest, folder, has_all, one_line, program,
    replace_result_file, root, run_in_root, text, trace_stdout,
};

const SCENARIO: &str = r#"// The comment must survive the name scenario.json.
{ "version": 1, "duration": "300ms", "cluster": { "nodes": 3 },
  "network": { "within_region": { "samples": { "file": "../data/my delays.csv" } } },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "200/s" } } } ] }"#;
const DELAYS: &str = "1ms\n2ms\n7ms\n";
const REPRODUCED: &str = "✓ Reproduced";

fn project() -> Folder {
    folder(&[("in/study/a.jsonc", SCENARIO), ("in/data/my delays.csv", DELAYS)])
}

/// Runs `command`, and copies its results to `paper` in an otherwise empty folder.
fn standalone_results(project: Folder, command: &str) -> Folder {
    project.run_ok(&format!("{command} -o out"));
    let elsewhere = folder(&[]);
    copy(&project.join("out"), &elsewhere.join("paper"));
    elsewhere
}

#[test]
fn run_replays_after_source_files_are_deleted() {
    // Only in this order do the overrides give R=1.
    let set = r#"--set cluster.replication.r=3 --set cluster.replication={"w":3} --set cluster.replication.r=1"#;
    let dir = standalone_results(project(), &format!("run in/study/a.jsonc --seed 7 {set}"));
    let summary = dir.json("paper/summary.json");
    dir.assert_exit("replay paper", 0, &[REPRODUCED, "a: 3 nodes", "seed 7", summary["digest"].as_str().unwrap()]);
    dir.assert_exit("replay paper --verify", 0, &["both processes produced the same run"]);
    dir.assert_exit("report paper --playback", 0, &["playback.html"]);
    dir.assert_refused_with("replay paper --seed 1", 2, &["seed 1", "7"]);
    dir.assert_refused_with("replay paper --set duration=1s", 2, &["--set", "stored run"]);
}

#[test]
fn any_run_of_a_sweep_replays() {
    let axis = r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,4,2]}]"#;
    let dir = standalone_results(project(), &format!("sweep in/study/a.jsonc --seeds 4..5 {axis}"));
    let digests = dir.json("paper/manifest.json")["digests"].take();
    for (selection, index) in [("--setting 0", 0), ("--where r=2 --seed 5", 3)] {
        dir.assert_exit(&format!("replay paper {selection}"), 0, &[REPRODUCED, digests[index].as_str().unwrap()]);
    }
    dir.assert_refused("replay paper --seed 4", 2, "choose one with --setting");
}

const SWEEP: &str = "sweep in/study/a.jsonc --seeds 2 --axis r=1,2";

#[test]
#[ignore = "slow"]
fn all_runs_replay_regardless_of_original_options() {
    let commands = [
        (format!("{SWEEP} --long --show get.latency.p90 --require get.latency.p50<1s --by get.latency.mean"), "4 runs"),
        (format!("{SWEEP} --precision 0.5 --budget 6"), "12 runs"),
        ("run in/study/a.jsonc ce-3-sloppy-stale-after-ack".into(), "paper/a: Reproduced: the digests of 1 run"),
    ];
    for (command, runs) in commands {
        let project = project();
        project.run(&format!("{command} -o paper"));
        assert!(!project.assert_exit("replay paper", 0, &[runs, "and all "]).contains("Not compared"), "{command}");
    }
}

/// Each edit leaves the run digests intact and updates the file's hash in the manifest. So `replay` can detect it only
/// by recomputing the file.
#[test]
#[ignore = "slow"]
fn edited_number_in_any_file_fails_replay() {
    let dir = standalone_results(project(), &format!("{SWEEP} --long"));
    let names: Vec<_> = dir.files("paper").into_keys().collect();
    let mut edited = 0;
    for name in
        names.iter().filter(|name| !["manifest.json", "scenario.json"].contains(&name.as_str()) && !name.contains('/'))
    {
        // Change the digit after the last decimal point in the file.
        let text = dir.read(&format!("paper/{name}"));
        let is_decimal = |offset: &usize| {
            text.as_bytes()[offset - 1].is_ascii_digit() && text.as_bytes()[offset + 1].is_ascii_digit()
        };
        let Some(offset) = text.rmatch_indices('.').map(|(offset, _)| offset).find(is_decimal) else { continue };
        let digit = if &text[offset + 1..offset + 2] == "7" { "8" } else { "7" };
        replace_result_file(&dir.join("paper"), name, &[&text[..=offset], digit, &text[offset + 2..]].concat());
        let stdout = dir.run_expecting("replay paper", 1);
        assert_line(&stdout, &["Not reproduced", "4 runs match", "1 value"]);
        assert_line(&stdout, &[name.as_str()]);
        replace_result_file(&dir.join("paper"), name, &text);
        edited += 1;
    }
    assert!(edited >= 7, "{edited} of {names:?}");
}

#[test]
fn only_digests_decide_for_results_of_another_build() {
    let dir = standalone_results(project(), SWEEP);
    let runs = dir.read("paper/runs.csv");
    let count = &dir.table("paper/runs.csv")[0]["get.count"];
    let forged = runs.replacen(&format!(",{count},"), ",999,", 1);
    replace_result_file(&dir.join("paper"), "runs.csv", &forged);
    edit_sealed_manifest(&dir.join("paper"), |manifest| manifest["build"] = "0123456789ab".into());
    dir.assert_exit(
        "replay paper",
        0,
        &["1 value differs, possibly because this build", &format!("stored 999, now {count}")],
    );
    let digest = &dir.table("paper/runs.csv")[3]["digest"];
    replace_result_file(&dir.join("paper"), "runs.csv", &runs.replace(digest.as_str(), &"0".repeat(32)));
    dir.assert_exit("replay paper", 1, &["digest differs in 1 of 4 runs", "--setting 1 --seed 2"]);
}

#[test]
fn runs_with_random_faults_replay() {
    for scenario in ["in/study/a.jsonc", ""] {
        standalone_results(project(), &format!("run {scenario} --chaos --seed 3")).assert_exit(
            "replay paper",
            0,
            &[REPRODUCED],
        );
    }
}

#[test]
#[ignore = "slow"]
fn large_data_file_is_requested_and_verified() {
    let (project, large) = (project(), format!("{DELAYS}#{}\n", "x".repeat(8 << 20)));
    project.write("in/data/my delays.csv", &large);
    let dir = standalone_results(project, "run in/study/a.jsonc");
    let output = dir.assert_exit("replay paper", 2, &["../data/my delays.csv", "8 MiB"]);
    let wanted = output.split_once("copy it to ").unwrap().1.split_once(" (").unwrap().0;
    dir.write(wanted, DELAYS);
    dir.assert_refused_with("replay paper", 2, &[wanted, "differs from the ../data/my delays.csv"]);
    dir.write(wanted, large);
    dir.assert_exit("replay paper", 0, &[REPRODUCED]);
}

#[test]
fn different_digest_from_old_build_fails_replay() {
    let dir = folder(&[]);
    copy(&crate::common::released_path("be0eea6/run"), &dir.join("old"));
    dir.assert_exit("replay old", 1, &["✗ Not reproduced", "produced by dynamo-sim 0.1.0 (build be0eea6)"]);
}

#[test]
fn running_stored_scenario_warns_about_omitted_options() {
    let dir = standalone_results(folder(&[]), "run smallest --seed 7 --set duration=100ms");
    dir.assert_exit("run paper/scenario.json --set duration=50ms", 0, &["also used --seed 7, but", "replay paper"]);
    dir.assert_exit("sweep paper/scenario.json --seed 7 --dry-run", 0, &["also used --set duration=100ms, but"]);
    assert!(!dir.assert_exit("run paper/scenario.json --seed 7 --set duration=100ms", 0, &[]).contains("also used"));
}

#[test]
fn in_memory_results_replay_and_save_without_data_files() {
    let project = project();
    let plan = Scenario::load(project.join("in/study/a.jsonc")).unwrap().seed(2).validate().unwrap();
    fs::remove_dir_all(project.join("in")).unwrap();
    let run = plan.run().unwrap();
    let replay = run.scenario(&Policies::default()).unwrap().replay().unwrap();
    assert_eq!((replay.digest(), replay.stored_digest()), (run.digest(), Some(run.digest())));
    run.save(project.join("saved")).unwrap();
    plan.run_into(project.join("written")).unwrap();
    assert_eq!(project.files("saved"), project.files("written"));
}

#[test]
#[ignore = "slow"]
fn large_data_file_may_share_name_with_result_file() {
    let large = format!("{DELAYS}#{}\n", "x".repeat(8 << 20));
    let project = folder(&[("a.jsonc", &SCENARIO.replace("../data/my delays", "latency")), ("latency.csv", &large)]);
    let dir = standalone_results(project, "run a.jsonc");
    let hash = dir.json("paper/manifest.json")["data"]["latency.csv"].take();
    let copy = format!("data-{:.12}-latency.csv", hash.as_str().unwrap());
    dir.assert_exit("replay paper", 2, &["copy it to", &copy]);
    dir.write(&format!("paper/{copy}"), large);
    dir.assert_exit("replay paper", 0, &[REPRODUCED]);
}

#[test]
fn results_can_be_shrunk_and_traced_after_source_files_are_deleted() {
    // Only the slowest delay of the file is above the bound, so the counterexample needs the file.
    let (project, dir) = (project(), folder(&[]));
    project.assert_exit(
        r#"run in/study/a.jsonc -o out --set expect=[{"metric":"get.latency.max","below":"6ms"}]"#,
        1,
        &[],
    );
    copy(&project.join("out"), &dir.join("paper"));
    drop(project);
    dir.assert_exit("trace paper", 0, &["app/"]);
    dir.run_ok("shrink paper --budget 2 -o small.json");
    fs::remove_dir_all(dir.join("paper")).unwrap();
    assert!(dir.read("small.json").contains("-my_delays.csv"));
    dir.run_ok("run small.json");
}

#[test]
fn results_directory_takes_precedence_over_example_name() {
    let dir = folder(&[("smallest/notes.txt", "")]);
    dir.run_ok("run smallest --set duration=100ms -o chaos");
    dir.assert_exit("replay chaos", 0, &[REPRODUCED, "smallest: 5 nodes"]);
    assert!(!dir.run_ok("replay smallest").contains(REPRODUCED), "a directory without results hides no example");
}

#[test]
fn unexpected_digest_is_reported_in_first_line() {
    let dir = standalone_results(folder(&[]), "run smallest --set duration=100ms");
    for target in ["paper", "smallest"] {
        let output = dir.assert_exit(&format!("replay {target} --expect-digest {:032x}", 1), 1, &[]);
        assert!(output.starts_with("✗ Not reproduced"), "{output}");
    }
}

#[test]
fn replay_ignores_policy_hashes_and_journal_checksums() {
    let dir = standalone_results(project(), SWEEP);
    let journal = dir.read("paper/journal.jsonl");
    let journal = journal.replacen(r#""data":{"#, r#""data":{"policy:Coin":"00ff","#, 1);
    replace_result_file(&dir.join("paper"), "journal.jsonl", &journal.replace(r#""xxh3":""#, r#""xxh3":"0"#));
    dir.assert_exit("replay paper", 0, &[REPRODUCED]);
}

#[test]
fn mismatched_replay_reports_largest_change() {
    // A get takes two messages of the client and two between nodes.
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
      "network": { "within_region": "1ms", "client": "1ms" }, "clients": [ { "rate": "200/s", "mix": { "get": 1 } } ] }"#;
    for command in ["run a.json", "sweep a.json --seeds 2"] {
        let dir = standalone_results(folder(&[("a.json", scenario)]), command);
        replace_result_file(
            &dir.join("paper"),
            "scenario.json",
            &scenario.replace(r#""client": "1ms""#, r#""client": "2ms""#),
        );
        for replay in ["replay paper", "replay paper --seed 1"] {
            dir.assert_exit(replay, 1, &["Largest change", "get.latency.p50, from 4 ms to 6 ms (50% more)"]);
        }
    }
}

#[test]
fn mismatched_replay_names_original_program_version() {
    let dir = folder(&[]);
    copy(&crate::common::released_path("46b460d/drill"), &dir.join("old"));
    let manifest = dir.json("old/manifest.json");
    let stdout = dir.run_expecting("replay old", 1);
    assert_has_all(&one_line(&stdout), &["Not reproduced", "Largest change"]);
    assert_line(&stdout, &["stored runs", manifest["program"].as_str().unwrap()]);
}

#[test]
fn replay_compares_digest() {
    let (status, out, stderr) = run_in_root(&["replay", CE3]);
    assert!(out.contains("✓") && out.contains("in 4 ms, stale"), "{out}{stderr}");
    let digest = out.lines().find_map(|line| line.strip_prefix("digest ")).expect("it names the run").to_string();
    assert!(matches!(status, 0 | 3), "as a run of it: {stderr}");
    let (status, ..) = run_in_root(&["replay", CE3, "--expect-digest", &digest]);
    assert_eq!(status, 0);
    let (status, _, stderr) = run_in_root(&["replay", CE3, "--expect-digest", &"0".repeat(32)]);
    assert_eq!(status, 1);
    assert!(stderr.contains(&digest), "{stderr}");
    assert!(!root().join("results/ce-3").join("replay").exists());
    assert!(trace_stdout(&[CE3]).contains(&digest), "a trace ends with the name of the run");
}

#[test]
#[ignore = "slow"]
fn two_processes_simulate_the_same_run() {
    let chaos = ["replay", "scenarios/chaos.json", "--seed", "3", "--verify"];
    for arguments in [&["replay", CE1, "--where", "w=three", "--verify"][..], &chaos] {
        let (status, out, stderr) = run_in_root(arguments);
        assert_eq!(status, 0, "{out}{stderr}");
        assert!(has_all(&out, &["the same run: ", " events, digest "]) && stderr.is_empty(), "{out}{stderr}");
    }
    let (status, _, stderr) = run_in_root(&["replay", CE3, "--verify", "--expect-digest", &"0".repeat(32)]);
    assert_eq!(status, 1, "{stderr}");
}

#[test]
fn verify_reports_first_differing_event() {
    let arguments = [&["replay"], QUICKSTART, &["--verify", "--other-seed", "2"]].concat();
    let (status, out, stderr) = run_in_root(&arguments);
    assert_eq!((status, stderr.as_str()), (1, ""), "{out}");
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!(lines.len(), 5, "{out}");
    assert!(has_all(lines[0], &["differ", "event"]), "{out}");
    assert!(
        lines[1].starts_with("  this process:  event ") && lines[3].starts_with("  other process: event "),
        "{out}"
    );
    assert_ne!(lines[2], lines[4], "both say what they saw");
}

#[test]
fn verify_passes_stdin_scenario_to_both_processes() {
    let scenario = std::fs::read(root().join(CE3)).expect("it is there");
    let mut process = Process::start(program(&["replay", "-", "--verify"], root()).stdin(Stdio::piped()));
    process.child.stdin.take().expect("it was asked for").write_all(&scenario).expect("it reads");
    let output = process.output();
    assert_eq!(output.status.code(), Some(0));
    assert!(text(&output.stdout).contains("the same run"));
}

#[test]
#[ignore = "slow"]
fn unmerged_shards_make_replay_inconclusive() {
    let folder = suites();
    for number in [1, 2] {
        folder.assert_exit(&format!("sweep a.json --seeds 2 --set r=3 --shard {number}/2 -o new/c/{number}"), 0, &[]);
    }
    folder.assert_exit("replay new", 3, &["new/c/1, new/c/2: not evaluated because it is a shard"]);
    folder.assert_exit("merge a.json new/c/1 new/c/2 --set r=3 -o new/c/all", 0, &[]);
    folder.assert_exit("replay new", 0, &["3 reproduced"]);
}

#[test]
fn chaos_run_replays_with_faults_of_its_version() {
    let dir = folder(&[]);
    copy(&crate::common::released_path("0.14-chaos"), dir.path());
    dir.run_ok("run crashes.json --chaos --seed 3 -o new");
    dir.run_ok("run crashes.json --chaos --seed 3 --axis r=2,3 -o axes");
    assert!(["new", "axes"].iter().all(|name| dir.json(&format!("{name}/manifest.json"))["chaos"] == true));
    assert_ne!(dir.json("new/summary.json")["digest"], dir.json("file/summary.json")["digest"]);
    for results in ["file", "built-in", "new", "axes --setting 1"] {
        dir.assert_exit(&format!("replay {results}"), 0, &[REPRODUCED]);
    }
}
