//! Tests what `--force` and `--resume` replace, and that following the advice to use `--force` loses no other results.

use super::{interrupt, project, suggested_force_options};
use crate::common::{assert_same_files, status};

#[test]
fn discarding_interrupted_sweep_preserves_finished_one() {
    for (command, first) in [
        ("sweep a.json", "results/a/sweep"),
        ("run a.json", "results/a/sweep"),
        ("drill a.json node-pause=1s", "results/a-drills/sweep"),
    ] {
        let folder = project();
        folder.run_ok(&format!("{command} --seeds 2"));
        let finished = folder.files(first);
        assert_eq!(status(&interrupt(&folder, &format!("{command} --set r=1 --seeds 5000"))), 130);

        let shorter = format!("{command} --set r=1 --seeds 2");
        let refusal =
            folder.assert_exit(&shorter, 4, &[&format!("{first}-2: contains a different, interrupted sweep")]);
        let output = folder.assert_exit(&format!("{shorter} {}", suggested_force_options(&refusal).unwrap()), 0, &[]);

        assert_same_files(&folder.files(first), &finished);
        assert!(folder.join(&format!("{first}-2/manifest.json")).exists());
        assert!(output.contains(&format!("overwriting an interrupted sweep in {first}-2")), "{output}");
    }
}

#[test]
fn forcing_numbered_folder_preserves_first_folder() {
    let folder = project();
    folder.run_ok("run a.json");
    let finished = folder.files("results/a/run-1");
    folder.write("results/a/run-1-2/notes.txt", "mine");

    let refusal = folder.assert_exit("run a.json --set r=1", 4, &["run-1-2: contains unrelated files"]);
    folder.run_ok(&format!("run a.json --set r=1 {}", suggested_force_options(&refusal).unwrap()));

    assert_same_files(&folder.files("results/a/run-1"), &finished);
    assert_eq!(folder.read("results/a/run-1-2/notes.txt"), "mine");
}

#[test]
fn force_advice_for_suite_targets_one_scenario() {
    let folder = project();
    interrupt(&folder, "sweep b.json --seeds 5000");
    folder.assert_exit(
        "run a.json b.json --seeds 2",
        4,
        &["`--out results/b/sweep --force` (with only this scenario)"],
    );
    folder.run_ok("run b.json --seeds 2 --out results/b/sweep --force");
}

#[test]
fn plain_force_replaces_first_folder_and_reports_its_contents() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 3 --set w=3");
    folder.run_ok("sweep a.json --seeds 2 --set r=1");
    let second = folder.files("results/a/sweep-2");

    let note = "overwriting the results of 3 runs with --set cluster.replication.w=3 in results/a/sweep";
    folder.assert_exit("sweep a.json --seeds 2 --force", 0, &[note]);
    assert_eq!(folder.table("results/a/sweep/runs.csv").len(), 2);
    assert_same_files(&folder.files("results/a/sweep-2"), &second);

    // Repeating runs, or adding to them, loses nothing.
    for command in ["sweep a.json --seeds 2 --force", "sweep a.json --seeds 3"] {
        assert!(!folder.assert_exit(command, 0, &[]).contains("overwriting"), "{command}");
    }
}

#[test]
fn every_command_reports_what_force_replaces() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 2 --shard 1/1 -o shard");
    let nines = r#"nines a.json --set failures={"disk":{"afr":0.02,"replaced_after":"12h"},"data":"1GB"}"#;
    for (number, (first, second)) in [
        ("run a.json", "run a.json --seed 2"),
        ("run a.json", "merge a.json shard"),
        ("run a.json", "sweep a.json --seeds 2 --shard 1/2"),
        ("run a.json b.json", "run a.json b.json --seed 2"),
        (nines, &format!("{nines} --seed 2")),
    ]
    .into_iter()
    .enumerate()
    {
        folder.run_ok(&format!("{first} -o out-{number}"));
        folder.assert_exit(&format!("{second} -o out-{number} --force"), 0, &["note: overwriting the "]);
    }
}

#[test]
fn two_interrupted_sweeps_can_both_be_resumed() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 2");
    let commands = ["sweep a.json --seeds 5000 --set r=1", "sweep a.json --seeds 5000"];
    for option in ["", "--resume"] {
        for command in commands {
            assert_eq!(status(&interrupt(&folder, &format!("{command} {option}"))), 130, "{command} {option}");
        }
    }
}

#[test]
fn resume_finds_sweep_after_gap_in_folder_numbers() {
    let folder = project();
    interrupt(&folder, "sweep a.json --seeds 5000 -o results/a/sweep-3");
    let before = folder.read("results/a/sweep-3/journal.partial");
    assert_eq!(status(&interrupt(&folder, "sweep a.json --seeds 5000 --resume")), 130);
    assert!(folder.read("results/a/sweep-3/journal.partial").len() > before.len());
    assert!(!folder.join("results/a/sweep").exists());
}

#[test]
fn resume_with_empty_journal_does_not_replace_results() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 2 -o out");
    let runs = folder.read("out/runs.csv");
    folder.write("out/journal.partial", "");
    folder.assert_exit("sweep a.json --seeds 2 --set r=1 -o out --resume", 4, &["for a different scenario"]);
    assert_eq!(folder.read("out/runs.csv"), runs);
    folder.run_ok("sweep a.json --seeds 3 -o out --resume");
}
