//! Tests that `replay` reproduces runs from a results directory alone, and reports any differences.

use std::fs;

use dynamo_sim::{Policies, Scenario};

use crate::common::{Folder, assert_has_all, assert_line, copy, folder, forge, one_line, reseal};

const SCENARIO: &str = r#"// The comment must survive the name scenario.json.
{ "version": 1, "duration": "300ms", "cluster": { "nodes": 3 },
  "network": { "within_region": { "samples": { "file": "../data/my delays.csv" } } },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "200/s" } } } ] }"#;
const DELAYS: &str = "1ms\n2ms\n7ms\n";
const SAME: &str = "✓ Reproduced";

fn project() -> Folder {
    folder(&[("in/study/a.jsonc", SCENARIO), ("in/data/my delays.csv", DELAYS)])
}

/// Runs `command`, and copies its results to `paper` in an otherwise empty folder.
fn published(project: Folder, command: &str) -> Folder {
    project.ok(&format!("{command} -o out"));
    let elsewhere = folder(&[]);
    copy(&project.join("out"), &elsewhere.join("paper"));
    elsewhere
}

#[test]
fn a_run_replays_to_its_digest_after_its_originals_are_deleted() {
    // Only in this order do the overrides give R=1.
    let set = r#"--set cluster.replication.r=3 --set cluster.replication={"w":3} --set cluster.replication.r=1"#;
    let dir = published(project(), &format!("run in/study/a.jsonc --seed 7 {set}"));
    let summary = dir.json("paper/summary.json");
    dir.exits("replay paper", 0, &[SAME, "a: 3 nodes", "seed 7", summary["digest"].as_str().unwrap()]);
    dir.exits("replay paper --verify", 0, &["two processes"]);
    dir.exits("report paper --playback", 0, &["playback.html"]);
    dir.refused_with("replay paper --seed 1", 2, &["seed 1", "7"]);
    dir.refused_with("replay paper --set duration=1s", 2, &["--set", "stored run"]);
}

#[test]
fn any_run_of_a_sweep_replays() {
    let axis = r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,4,2]}]"#;
    let dir = published(project(), &format!("sweep in/study/a.jsonc --seeds 4..5 {axis}"));
    let digests = dir.json("paper/manifest.json")["digests"].take();
    for (selection, index) in [("--setting 0", 0), ("--where r=2 --seed 5", 3)] {
        dir.exits(&format!("replay paper {selection}"), 0, &[SAME, digests[index].as_str().unwrap()]);
    }
    dir.refused("replay paper --seed 4", 2, "choose one with --setting");
}

const SWEEP: &str = "sweep in/study/a.jsonc --seeds 2 --axis r=1,2";

#[test]
#[ignore = "slow"]
fn all_runs_replay_however_they_were_asked_for() {
    let commands = [
        (format!("{SWEEP} --long --show get.latency.p90 --require get.latency.p50<1s --by get.latency.mean"), "4 runs"),
        (format!("{SWEEP} --precision 0.5 --budget 6"), "12 runs"),
        ("run in/study/a.jsonc ce-3-sloppy-stale-after-ack".into(), "paper/a: Reproduced: the digests of 1 run"),
    ];
    for (command, runs) in commands {
        let project = project();
        project.run(&format!("{command} -o paper"));
        assert!(!project.exits("replay paper", 0, &[runs, "and all "]).contains("Not compared"), "{command}");
    }
}

/// The edit leaves the run digests intact, and the file hashes are updated to match.
#[test]
fn an_edited_number_in_any_file_fails_the_replay() {
    let dir = published(project(), &format!("{SWEEP} --long"));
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
        forge(&dir.join("paper"), name, &[&text[..=offset], digit, &text[offset + 2..]].concat());
        let stdout = dir.screen("replay paper", 1);
        assert_line(&stdout, &["Not reproduced", "4 runs", "the same", "1 value"]);
        assert_line(&stdout, &[name.as_str()]);
        forge(&dir.join("paper"), name, &text);
        edited += 1;
    }
    assert!(edited >= 7, "{edited} of {names:?}");
}

#[test]
fn the_numbers_of_another_build_are_listed_and_only_its_digests_decide() {
    let dir = published(project(), SWEEP);
    let runs = dir.read("paper/runs.csv");
    let count = &dir.table("paper/runs.csv")[0]["get.count"];
    let forged = runs.replacen(&format!(",{count},"), ",999,", 1);
    forge(&dir.join("paper"), "runs.csv", &forged);
    reseal(&dir.join("paper"), |manifest| manifest["build"] = "0123456789ab".into());
    dir.exits("replay paper", 0, &["1 value differs, which another build", &format!("stored 999, now {count}")]);
    let digest = &dir.table("paper/runs.csv")[3]["digest"];
    forge(&dir.join("paper"), "runs.csv", &runs.replace(digest.as_str(), &"0".repeat(32)));
    dir.exits("replay paper", 1, &["another digest in 1 of 4 runs", "--setting 1 --seed 2"]);
}

#[test]
fn runs_with_random_faults_replay() {
    for scenario in ["in/study/a.jsonc", ""] {
        published(project(), &format!("run {scenario} --chaos --seed 3")).exits("replay paper", 0, &[SAME]);
    }
}

#[test]
fn a_file_that_is_too_large_to_copy_is_asked_for_and_checked() {
    let (project, large) = (project(), format!("{DELAYS}#{}\n", "x".repeat(8 << 20)));
    project.write("in/data/my delays.csv", &large);
    let dir = published(project, "run in/study/a.jsonc");
    let output = dir.exits("replay paper", 2, &["../data/my delays.csv", "8 MiB"]);
    let wanted = output.split_once("copy it to ").unwrap().1.split_once(". ").unwrap().0;
    dir.write(wanted, DELAYS);
    dir.refused_with("replay paper", 2, &[wanted, "not the ../data/my delays.csv"]);
    dir.write(wanted, large);
    dir.exits("replay paper", 0, &[SAME]);
}

#[test]
fn results_of_another_build_are_replayed_and_a_different_digest_fails() {
    let dir = folder(&[]);
    copy(&crate::common::released("be0eea6/run"), &dir.join("old"));
    dir.exits("replay old", 1, &["✗ Not reproduced", "The results are from dynamo-sim 0.1.0 (build be0eea6)"]);
}

#[test]
fn running_a_stored_scenario_warns_of_the_options_it_was_first_run_with() {
    let dir = published(folder(&[]), "run smallest --seed 7 --set duration=100ms");
    dir.exits("run paper/scenario.json --set duration=50ms", 0, &["leaves out --seed 7;", "replay paper"]);
    dir.exits("sweep paper/scenario.json --seed 7 --dry-run", 0, &["leaves out --set duration=100ms;"]);
    assert!(!dir.exits("run paper/scenario.json --seed 7 --set duration=100ms", 0, &[]).contains("leaves out"));
}

#[test]
fn results_in_memory_can_be_replayed_and_saved_after_their_data_files_are_deleted() {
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
fn a_large_data_file_may_have_the_name_of_a_result() {
    let large = format!("{DELAYS}#{}\n", "x".repeat(8 << 20));
    let project = folder(&[("a.jsonc", &SCENARIO.replace("../data/my delays", "latency")), ("latency.csv", &large)]);
    let dir = published(project, "run a.jsonc");
    let hash = dir.json("paper/manifest.json")["data"]["latency.csv"].take();
    let copy = format!("data-{:.12}-latency.csv", hash.as_str().unwrap());
    dir.exits("replay paper", 2, &["copy it to", &copy]);
    dir.write(&format!("paper/{copy}"), large);
    dir.exits("replay paper", 0, &[SAME]);
}

#[test]
fn a_run_shrinks_and_traces_after_its_originals_are_deleted() {
    // Only the slowest delay of the file is above the bound, so the counterexample needs the file.
    let (project, dir) = (project(), folder(&[]));
    project.exits(r#"run in/study/a.jsonc -o out --set expect=[{"metric":"get.latency.max","below":"6ms"}]"#, 1, &[]);
    copy(&project.join("out"), &dir.join("paper"));
    drop(project);
    dir.exits("trace paper", 0, &["app/"]);
    dir.ok("shrink paper --budget 2 -o small.json");
    fs::remove_dir_all(dir.join("paper")).unwrap();
    assert!(dir.read("small.json").contains("-my_delays.csv"));
    dir.ok("run small.json");
}

#[test]
fn replay_prefers_a_results_directory_to_an_example_of_the_same_name() {
    let dir = folder(&[("smallest/notes.txt", "")]);
    dir.ok("run smallest --set duration=100ms -o chaos");
    dir.exits("replay chaos", 0, &[SAME, "smallest: 5 nodes"]);
    assert!(!dir.ok("replay smallest").contains(SAME), "a directory without results hides no example");
}

#[test]
fn an_unexpected_digest_is_reported_in_the_first_line() {
    let dir = published(folder(&[]), "run smallest --set duration=100ms");
    for target in ["paper", "smallest"] {
        let output = dir.exits(&format!("replay {target} --expect-digest {:032x}", 1), 1, &[]);
        assert!(output.starts_with("✗ Not reproduced"), "{output}");
    }
}

#[test]
fn the_hash_of_a_policy_and_the_checksums_after_it_are_no_results() {
    let dir = published(project(), SWEEP);
    let journal = dir.read("paper/journal.jsonl");
    let journal = journal.replacen(r#""data":{"#, r#""data":{"policy:Coin":"00ff","#, 1);
    forge(&dir.join("paper"), "journal.jsonl", &journal.replace(r#""xxh3":""#, r#""xxh3":"0"#));
    dir.exits("replay paper", 0, &[SAME]);
}

#[test]
fn other_runs_are_told_with_their_largest_change() {
    // A get takes two messages of the client and two between nodes.
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
      "network": { "within_region": "1ms", "client": "1ms" }, "clients": [ { "rate": "200/s", "mix": { "get": 1 } } ] }"#;
    for command in ["run a.json", "sweep a.json --seeds 2"] {
        let dir = published(folder(&[("a.json", scenario)]), command);
        forge(&dir.join("paper"), "scenario.json", &scenario.replace(r#""client": "1ms""#, r#""client": "2ms""#));
        for replay in ["replay paper", "replay paper --seed 1"] {
            dir.exits(replay, 1, &["largest change", "get.latency.p50, from 4 ms to 6 ms (50% more)"]);
        }
    }
}

#[test]
fn runs_that_only_an_earlier_version_gives_are_told_with_that_version() {
    let dir = folder(&[]);
    copy(&crate::common::released("46b460d/drill"), &dir.join("old"));
    let manifest = dir.json("old/manifest.json");
    let stdout = dir.screen("replay old", 1);
    assert_has_all(&one_line(&stdout), &["Not reproduced", "largest change"]);
    assert_line(&stdout, &["stored runs", manifest["program"].as_str().unwrap()]);
}
