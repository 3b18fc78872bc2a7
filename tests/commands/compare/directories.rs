//! Tests that `compare` and `replay` account for all results in a directory tree.

use std::fs;

use crate::commands::compare::assert_none_worse;
use crate::common::{Folder, copy, folder};

const SCENARIO: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 4, "replication": { "quorum": "strict" } },
  "network": { "within_region": "1ms" }, "clients": [ { "rate": "50/s" } ] }"#;

/// Creates a folder whose `old` and `new` directories hold a suite's results, in the layout used without `-o`.
pub fn suites() -> Folder {
    let folder = folder(&[("a.json", SCENARIO), ("b.json", SCENARIO)]);
    folder.assert_exit("run a.json b.json --seeds 5", 0, &[]);
    ["old", "new"].iter().for_each(|side| copy(&folder.join("results"), &folder.join(side)));
    folder
}

#[test]
#[ignore = "slow"]
fn drill_results_do_not_hide_suite_results() {
    let folder = suites();
    folder.assert_exit("sweep b.json --seeds 5 --set r=1 -o new/b/sweep --force", 0, &[]);
    for side in ["old", "new"] {
        folder.assert_exit(&format!("drill a.json node-down=1s -o {side}/drills"), 0, &[]);
    }
    folder.assert_exit("compare old new", 1, &["3 scenarios: 1 worse"]);
    folder.assert_exit("replay new", 0, &["✓ 3 results: 3 reproduced."]);
}

#[test]
fn unfinished_sweep_is_reported_and_inconclusive() {
    let folder = suites();
    let journal = folder.read("old/b/sweep/journal.jsonl");
    fs::remove_dir_all(folder.join("old/b/sweep")).unwrap();
    folder.write("old/b/sweep/journal.partial", &journal);
    let named = "an unfinished sweep";
    folder.assert_exit("replay old", 3, &["? 2 results: 1 unfinished, 1 reproduced.", "old/b/sweep", named]);
    folder.assert_exit("compare old new", 3, &["1 unfinished", "old/b/sweep", named]);
    folder.assert_exit("compare old new --format junit", 3, &[r#"errors="1""#]);
    // A second sweep into a directory keeps the earlier results until it ends.
    folder.write("new/a/sweep/journal.partial", &journal);
    folder.assert_exit("compare old/a/sweep new/a/sweep", 3, &["? Undecided", "not finished", named]);
    folder.assert_exit("compare old/a new/a --format junit", 3, &[r#"errors="1""#]);
}

#[test]
fn reports_runs_missing_from_partial_results() {
    let folder = suites();
    folder.assert_exit("sweep b.json --seeds 10 --shard 1/2 -o shard", 0, &[]);
    folder.assert_exit("merge b.json shard --partial -o new/b/sweep --force", 0, &[]);
    for format in ["text", "markdown"] {
        folder.assert_exit(
            &format!("compare old new --format {format}"),
            0,
            &["5 of the 10 runs planned for the new results: not evaluated"],
        );
    }
}

#[test]
fn new_directory_may_be_nested_in_old() {
    let folder = suites();
    copy(&folder.join("new"), &folder.join("old/later"));
    assert_none_worse(&folder.run_expecting("compare old old/later", 0), 2);
}

#[test]
#[cfg(unix)]
fn symlink_cycle_is_not_followed() {
    let folder = suites();
    std::os::unix::fs::symlink("..", folder.join("new/a/up")).unwrap();
    folder.assert_exit("compare old new", 0, &["2 scenarios"]);
}
