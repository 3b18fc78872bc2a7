//! Tests which results `compare` uses when a folder holds several results of one scenario.

use std::fs;

use super::{advised_comparisons, lose_the_guarantee, project};
use crate::commands::compare::assert_none_worse;
use crate::common::{Folder, assert_line, copy, entries, folder, released, status};

const SEVERAL: &str = "several results";

fn keep_a_baseline(folder: &Folder) {
    copy(&folder.join("results"), &folder.join("baseline"));
}

#[test]
fn a_scenario_with_an_outdated_folder_is_undecided_and_its_pairs_are_named() {
    let folder = project();
    folder.ok("run a.json b.json --seeds 5");
    keep_a_baseline(&folder);
    lose_the_guarantee(&folder, "b.json");
    folder.ok("run a.json b.json --seeds 5");

    let screen = folder.exits("compare baseline results", 3, &["a Identical", SEVERAL]);
    let commands = advised_comparisons(&screen);
    assert_eq!(commands, ["compare baseline/b/sweep results/b/sweep-2", "compare baseline/b/sweep results/b/sweep"]);
    folder.exits(&commands[0], 1, &["reads can be stale"]);
    for format in ["json", "junit", "markdown"] {
        folder.exits(&format!("compare baseline results --format {format}"), 3, &[&commands[0]]);
    }
    for sides in ["baseline/b results/b", "baseline/b/sweep results/b", "results baseline"] {
        folder.exits(&format!("compare {sides}"), 3, &[SEVERAL]);
    }

    fs::remove_dir_all(folder.join("results/b/sweep")).unwrap();
    folder.exits("compare baseline results", 1, &["b Worse"]);
}

#[test]
fn equal_folders_on_both_sides_do_not_tell_which_is_current() {
    for second in ["run a.json", "run a.json --seed 2", "sweep a.json --seeds 2"] {
        let folder = project();
        folder.ok("run a.json");
        lose_the_guarantee(&folder, "a.json");
        folder.ok(second);
        keep_a_baseline(&folder);
        folder.exits("compare baseline results", 3, &[SEVERAL]);
    }
}

#[test]
fn an_edit_is_not_hidden_by_another_command_or_another_folder() {
    for second in ["run a.json", "sweep a.json --seeds 2 -o results/again"] {
        let folder = project();
        folder.ok("sweep a.json --seeds 2");
        keep_a_baseline(&folder);
        lose_the_guarantee(&folder, "a.json");
        folder.ok(second);
        folder.exits("compare baseline results", 3, &[SEVERAL]);
    }
}

#[test]
fn results_that_cannot_outdate_each_other_are_paired_by_their_folders() {
    for commands in [
        ["run a.json", "sweep a.json --seeds 2 --set w=3"],
        ["run a.json --seed 1", "run a.json --seed 2"],
        ["run a.json -o results/two", "run a.json --set r=3 -o results/three"],
    ] {
        let folder = project();
        for command in commands {
            folder.ok(command);
        }
        keep_a_baseline(&folder);
        assert_none_worse(&folder.screen("compare baseline results", 0), 2);
    }
}

#[test]
fn the_list_of_a_forced_suite_hides_no_folder_of_another_command() {
    let folder = project();
    folder.ok("run a.json b.json -o results");
    keep_a_baseline(&folder);
    folder.ok("run a.json b.json -o results --force");
    lose_the_guarantee(&folder, "b.json");
    folder.ok("run b.json");
    folder.exits("compare baseline results", 3, &[SEVERAL, "results/b/run-1"]);
}

#[test]
fn a_renewed_baseline_is_compared_without_the_results_that_were_moved_aside() {
    let folder = folder(&[]);
    copy(&released("e9d9a48"), folder.path());
    for out in ["suite", "pr"] {
        folder.ok(&format!("run folder/first.json folder/second.json -o {out}"));
    }
    let screen = folder.screen("compare suite pr", 0);
    assert_none_worse(&screen, 2);
    assert_line(&screen, &["suite/earlier"]);
    folder.exits("replay suite", 0, &["2 results: 2 reproduced"]);
    assert_eq!(folder.ok("report suite").lines().count(), 2);

    assert_eq!(folder.ok("report suite/earlier").lines().count(), 2);
    assert_eq!(status(&folder.run("compare suite/earlier suite/earlier")), 0);
    assert!(dynamo_sim::Results::open_all(&entries(folder.join("suite/earlier"))[0]).is_ok());
}

#[test]
fn a_scenario_may_be_called_earlier() {
    let folder = project();
    folder.write("earlier.json", folder.read("a.json"));
    folder.ok("run a.json earlier.json");
    keep_a_baseline(&folder);
    lose_the_guarantee(&folder, "earlier.json");
    folder.ok("run a.json earlier.json --force");
    folder.exits("compare baseline results", 1, &["earlier Worse"]);
}

#[test]
fn a_forgotten_out_hides_no_edit() {
    let folder = project();
    folder.ok("run a.json -o results");
    keep_a_baseline(&folder);
    lose_the_guarantee(&folder, "a.json");
    folder.ok("run a.json");
    let screen = folder.exits("compare baseline results", 3, &[SEVERAL]);
    assert_eq!(advised_comparisons(&screen), ["compare baseline results/a/run-1"]);
}

#[test]
fn like_is_paired_with_like_whatever_its_number() {
    let folder = project();
    let run_both = || ["run a.json", "sweep a.json --seeds 2 --axis w=2,3"].map(|command| folder.ok(command));
    run_both();
    keep_a_baseline(&folder);
    lose_the_guarantee(&folder, "a.json");
    run_both();
    let commands = advised_comparisons(&folder.exits("compare baseline results", 3, &[SEVERAL]));
    assert_eq!(commands.iter().map(|command| status(&folder.run(command))).collect::<Vec<_>>(), [1, 1, 0, 0]);

    for outdated in ["results/a/run-1", "results/a/sweep"] {
        fs::remove_dir_all(folder.join(outdated)).unwrap();
    }
    folder.exits("compare baseline results", 1, &["2 worse"]);
    run_both();
    folder.exits("compare baseline/a/run-1 results", 3, &[SEVERAL]);
    for other_experiment in ["results/a/sweep", "results/a/sweep-2"] {
        fs::remove_dir_all(folder.join(other_experiment)).unwrap();
    }
    folder.exits("compare baseline/a/run-1 results", 1, &["1 worse"]);
}
