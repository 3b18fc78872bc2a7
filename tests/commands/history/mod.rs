//! Tests for `history`, which checks histories recorded by `run` or by other tools.

mod encodings;
mod exhausted_budget;
mod failed_operations;
mod foreign_formats;

use crate::common::{PAIR, assert_command_refused, folder, run, status, text};

#[test]
fn history_command_checks_history_written_by_run() {
    let directory =
        folder(&[("pair.json", PAIR), ("empty.log", ""), ("bad.log", "INFO  jepsen.util - 0\t:ok\t:read\t1\n")]);
    let path = directory.path();
    assert_eq!(status(&run(&["run", "pair.json", "--history", "--out", "out", "--quiet"], path)), 0);
    let checked = run(&["history", "out/history.jsonl"], path);
    let expected = "out/history.jsonl: siblings, 1 operation on 1 key\n  K: linearizable\n";
    assert_eq!((status(&checked), text(&checked.stdout)), (0, expected.to_string()));
    let edn = run(&["history", "out/history.jsonl", "--to", "edn"], path);
    assert!(text(&edn.stdout).starts_with("{:process 0, :type :invoke, :f :write, :value [\"K\" {:id 1"), "{edn:?}");
    assert_eq!(text(&run(&["history", "empty.log"], path).stdout), "empty.log: valid, 0 operations\n");
    directory.assert_refused_with("history bad.log", 2, &["bad.log:1: process:", "process 0"]);
    assert_command_refused(&run(&["history", "missing"], path), 2, "missing: ");
    directory.assert_refused_with("history a b --to edn", 2, &["--to", "one file"]);
}
