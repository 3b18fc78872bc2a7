//! Tests the counterexample and regression test files that `check --exhaustive` writes.

use super::{edit, snapshot};
use crate::common::{Folder, copy, entries, folder, json_files};

/// The nodes are listed by name, because with a node count `--test` also tries each test on two larger clusters.
const WEAK_QUORUMS: &str = r#"{ "version": 2, "duration": "1s",
    "cluster": { "nodes": ["n1", "n2", "n3"], "replication": { "r": 1, "w": 1 } },
  "clients": [ { "rate": "9/s", "mix": { "get": 1, "put": 1 } } ], "expect": [ "stale.reads = 0" ] }"#;
const CHECK: &str = "check --exhaustive --faults 0";
const FIRST_TEST: &str = "tests/a-stale-reads.json";

fn project() -> Folder {
    folder(&[("a.json", WEAK_QUORUMS), ("b.json", WEAK_QUORUMS), ("other/a.json", WEAK_QUORUMS)])
}

#[test]
#[ignore = "slow"]
fn new_bug_gets_new_test_but_known_bug_does_not() {
    let folder = project();
    folder.assert_exit(&format!("{CHECK} a.json --test -o tests"), 1, &[FIRST_TEST]);
    let first = folder.read(FIRST_TEST);
    for _ in 0..2 {
        folder.assert_exit(
            &format!("{CHECK} a.json --set w=2 --test -o tests"),
            1,
            &["run tests/a-stale-reads-2.json"],
        );
    }
    assert_eq!(folder.read(FIRST_TEST), first);
    folder.assert_exit("run tests/a-stale-reads-2.json", 1, &[]);

    // Git may convert line endings.
    edit(&folder, FIRST_TEST, "\n", "\r\n");
    let before = snapshot(&folder.join("tests"));
    folder.assert_exit(&format!("{CHECK} a.json --test -o tests"), 1, &[FIRST_TEST]);
    assert_eq!(before.len(), 2);
    assert!(snapshot(&folder.join("tests")) == before);
}

#[test]
fn edited_regression_test_is_never_overwritten() {
    let original = project();
    original.assert_exit(&format!("{CHECK} a.json --test -o tests"), 1, &[]);
    edit(&original, FIRST_TEST, r#""extends""#, r#""seed": 7, "extends""#);
    let edited = original.read(FIRST_TEST);
    for option in ["--test", ""] {
        let folder = folder(&[]);
        copy(original.path(), folder.path());
        folder.assert_exit(&format!("{CHECK} a.json {option} -o tests"), 1, &[]);
        assert_eq!(folder.read(FIRST_TEST), edited);
    }
}

#[test]
fn counterexample_replaces_that_of_previous_check() {
    let folder = project();
    folder.assert_exit(&format!("{CHECK} a.json"), 1, &[]);
    folder.assert_exit(&format!("{CHECK} a.json --set w=2"), 1, &[]);
    assert_eq!(entries(folder.join("results/stories")).len(), 1);
    assert_eq!(folder.json("results/stories/a-stale-reads.json")["cluster"]["replication"]["w"], 2);
}

#[test]
fn tests_of_several_scenarios_share_one_folder() {
    let folder = project();
    let tests = ["tests/a-stale-reads-2.json", FIRST_TEST, "tests/b-stale-reads.json"];
    folder.assert_exit(&format!("{CHECK} a.json b.json other/a.json --test -o tests"), 1, &tests);
    assert_eq!(json_files(folder.join("tests")), tests.map(|test| folder.join(test)));
    folder.assert_exit(&format!("run {}", tests.join(" ")), 1, &["3 violated"]);
}

#[test]
fn output_names_every_written_file() {
    for arguments in ["a.json --axis cluster.nodes=3,4,5,6", "a.json b.json"] {
        let folder = project();
        let output = folder.assert_exit(&format!("{CHECK} {arguments} -o out"), 1, &[]);
        let written = snapshot(&folder.join("out"));
        assert!(written.len() > 1);
        for path in written.keys() {
            assert!(output.contains(path.file_name().unwrap().to_str().unwrap()), "{path:?}: {output}");
        }
    }
}

#[test]
fn verdict_is_printed_when_counterexamples_cannot_be_written() {
    let folder = project();
    folder.write("results", "a file");
    for files in ["a.json", "a.json b.json"] {
        let output = folder.assert_exit(&format!("{CHECK} {files}"), 4, &["Failed", "results/stories", "--out"]);
        assert!(!output.contains("dynamo-sim run"), "there is no file to run: {output}");
        let junit = folder.assert_exit(&format!("{CHECK} {files} --format junit"), 4, &["<failure", "<error"]);
        assert_eq!(junit.matches("<?xml").count(), 1);
    }
}
