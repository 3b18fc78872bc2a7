//! Tests which results `compare` uses when a folder holds several results of one scenario.

use std::fs;

use super::{project, suggested_comparisons, weaken_read_quorum};
use crate::commands::compare::assert_none_worse;
use crate::common::{Folder, assert_line, copy, entries, folder, released_path, status};

const SEVERAL_RESULTS: &str = "multiple result directories";

fn save_baseline(folder: &Folder) {
    copy(&folder.join("results"), &folder.join("baseline"));
}

#[test]
fn outdated_folder_makes_compare_inconclusive_and_lists_pairs() {
    let folder = project();
    folder.run_ok("run a.json b.json --seeds 5");
    save_baseline(&folder);
    weaken_read_quorum(&folder, "b.json");
    folder.run_ok("run a.json b.json --seeds 5");

    let screen = folder.assert_exit("compare baseline results", 3, &["a Identical", SEVERAL_RESULTS]);
    let commands = suggested_comparisons(&screen);
    assert_eq!(commands, ["compare baseline/b/sweep results/b/sweep-2", "compare baseline/b/sweep results/b/sweep"]);
    folder.assert_exit(&commands[0], 1, &["reads can be stale"]);
    for format in ["json", "junit", "markdown"] {
        folder.assert_exit(&format!("compare baseline results --format {format}"), 3, &[&commands[0]]);
    }
    for sides in ["baseline/b results/b", "baseline/b/sweep results/b", "results baseline"] {
        folder.assert_exit(&format!("compare {sides}"), 3, &[SEVERAL_RESULTS]);
    }

    fs::remove_dir_all(folder.join("results/b/sweep")).unwrap();
    folder.assert_exit("compare baseline results", 1, &["b Worse"]);
}

#[test]
fn ambiguous_results_are_inconclusive_even_if_both_sides_match() {
    for second in ["run a.json", "run a.json --seed 2", "sweep a.json --seeds 2"] {
        let folder = project();
        folder.run_ok("run a.json");
        weaken_read_quorum(&folder, "a.json");
        folder.run_ok(second);
        save_baseline(&folder);
        folder.assert_exit("compare baseline results", 3, &[SEVERAL_RESULTS]);
    }
}

#[test]
fn edit_is_not_hidden_by_other_command_or_folder() {
    for second in ["run a.json", "sweep a.json --seeds 2 -o results/again"] {
        let folder = project();
        folder.run_ok("sweep a.json --seeds 2");
        save_baseline(&folder);
        weaken_read_quorum(&folder, "a.json");
        folder.run_ok(second);
        folder.assert_exit("compare baseline results", 3, &[SEVERAL_RESULTS]);
    }
}

#[test]
fn independent_results_are_paired_by_folder() {
    for commands in [
        ["run a.json", "sweep a.json --seeds 2 --set w=3"],
        ["run a.json --seed 1", "run a.json --seed 2"],
        ["run a.json -o results/two", "run a.json --set r=3 -o results/three"],
    ] {
        let folder = project();
        for command in commands {
            folder.run_ok(command);
        }
        save_baseline(&folder);
        assert_none_worse(&folder.run_expecting("compare baseline results", 0), 2);
    }
}

#[test]
fn forced_suite_index_does_not_hide_other_results() {
    let folder = project();
    folder.run_ok("run a.json b.json -o results");
    save_baseline(&folder);
    folder.run_ok("run a.json b.json -o results --force");
    weaken_read_quorum(&folder, "b.json");
    folder.run_ok("run b.json");
    folder.assert_exit("compare baseline results", 3, &[SEVERAL_RESULTS, "results/b/run-1"]);
}

#[test]
#[ignore = "slow"]
fn regenerated_baseline_excludes_archived_results() {
    let folder = folder(&[]);
    copy(&released_path("e9d9a48"), folder.path());
    for out in ["suite", "pr"] {
        folder.run_ok(&format!("run folder/first.json folder/second.json -o {out}"));
    }
    let screen = folder.run_expecting("compare suite pr", 0);
    assert_none_worse(&screen, 2);
    assert_line(&screen, &["suite/earlier"]);
    folder.assert_exit("replay suite", 0, &["2 results: 2 reproduced"]);
    assert_eq!(folder.run_ok("report suite").lines().count(), 2);

    assert_eq!(folder.run_ok("report suite/earlier").lines().count(), 2);
    assert_eq!(status(&folder.run("compare suite/earlier suite/earlier")), 0);
    assert!(dynamo_sim::Results::open_all(&entries(folder.join("suite/earlier"))[0]).is_ok());
}

#[test]
fn scenario_named_earlier_is_not_mistaken_for_archive_folder() {
    let folder = project();
    folder.write("earlier.json", folder.read("a.json"));
    folder.run_ok("run a.json earlier.json");
    save_baseline(&folder);
    weaken_read_quorum(&folder, "earlier.json");
    folder.run_ok("run a.json earlier.json --force");
    folder.assert_exit("compare baseline results", 1, &["earlier Worse"]);
}

#[test]
fn omitting_out_does_not_hide_edit() {
    let folder = project();
    folder.run_ok("run a.json -o results");
    save_baseline(&folder);
    weaken_read_quorum(&folder, "a.json");
    folder.run_ok("run a.json");
    let screen = folder.assert_exit("compare baseline results", 3, &[SEVERAL_RESULTS]);
    assert_eq!(suggested_comparisons(&screen), ["compare baseline results/a/run-1"]);
}

#[test]
fn results_are_paired_by_kind_regardless_of_folder_number() {
    let folder = project();
    let run_both = || ["run a.json", "sweep a.json --seeds 2 --axis w=2,3"].map(|command| folder.run_ok(command));
    run_both();
    save_baseline(&folder);
    weaken_read_quorum(&folder, "a.json");
    run_both();
    let commands = suggested_comparisons(&folder.assert_exit("compare baseline results", 3, &[SEVERAL_RESULTS]));
    assert_eq!(commands.iter().map(|command| status(&folder.run(command))).collect::<Vec<_>>(), [1, 1, 0, 0]);

    for outdated in ["results/a/run-1", "results/a/sweep"] {
        fs::remove_dir_all(folder.join(outdated)).unwrap();
    }
    folder.assert_exit("compare baseline results", 1, &["2 worse"]);
    run_both();
    folder.assert_exit("compare baseline/a/run-1 results", 3, &[SEVERAL_RESULTS]);
    for other_experiment in ["results/a/sweep", "results/a/sweep-2"] {
        fs::remove_dir_all(folder.join(other_experiment)).unwrap();
    }
    folder.assert_exit("compare baseline/a/run-1 results", 1, &["1 worse"]);
}
