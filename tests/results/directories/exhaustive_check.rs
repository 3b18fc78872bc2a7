//! Tests the counterexample and regression test files that `check --exhaustive` writes.

use super::{edit, snapshot};
use crate::common::{Folder, copy, entries, folder, json_files};

/// The nodes are listed by name, because with a node count `--test` also tries each test on two larger clusters.
const WEAK: &str = r#"{ "version": 2, "duration": "1s",
    "cluster": { "nodes": ["n1", "n2", "n3"], "replication": { "r": 1, "w": 1 } },
  "clients": [ { "rate": "9/s", "mix": { "get": 1, "put": 1 } } ], "expect": [ "stale.reads = 0" ] }"#;
const CHECK: &str = "check --exhaustive --faults 0";
const FIRST: &str = "tests/a-stale-reads.json";

fn project() -> Folder {
    folder(&[("a.json", WEAK), ("b.json", WEAK), ("other/a.json", WEAK)])
}

#[test]
fn a_second_bug_gets_a_test_of_its_own_and_a_known_bug_none() {
    let folder = project();
    folder.exits(&format!("{CHECK} a.json --test -o tests"), 1, &[FIRST]);
    let first = folder.read(FIRST);
    for _ in 0..2 {
        folder.exits(&format!("{CHECK} a.json --set w=2 --test -o tests"), 1, &["run tests/a-stale-reads-2.json"]);
    }
    assert_eq!(folder.read(FIRST), first);
    folder.exits("run tests/a-stale-reads-2.json", 1, &[]);

    // Git may convert line endings.
    edit(&folder, FIRST, "\n", "\r\n");
    let before = snapshot(&folder.join("tests"));
    folder.exits(&format!("{CHECK} a.json --test -o tests"), 1, &[FIRST]);
    assert_eq!(before.len(), 2);
    assert!(snapshot(&folder.join("tests")) == before);
}

#[test]
fn neither_a_test_nor_a_story_replaces_an_edited_test() {
    let original = project();
    original.exits(&format!("{CHECK} a.json --test -o tests"), 1, &[]);
    edit(&original, FIRST, r#""extends""#, r#""seed": 7, "extends""#);
    let edited = original.read(FIRST);
    for option in ["--test", ""] {
        let folder = folder(&[]);
        copy(original.path(), folder.path());
        folder.exits(&format!("{CHECK} a.json {option} -o tests"), 1, &[]);
        assert_eq!(folder.read(FIRST), edited);
    }
}

#[test]
fn a_story_replaces_the_story_of_the_last_check() {
    let folder = project();
    folder.exits(&format!("{CHECK} a.json"), 1, &[]);
    folder.exits(&format!("{CHECK} a.json --set w=2"), 1, &[]);
    assert_eq!(entries(folder.join("results/stories")).len(), 1);
    assert_eq!(folder.json("results/stories/a-stale-reads.json")["cluster"]["replication"]["w"], 2);
}

#[test]
fn the_tests_of_several_files_lie_side_by_side() {
    let folder = project();
    let tests = ["tests/a-stale-reads-2.json", FIRST, "tests/b-stale-reads.json"];
    folder.exits(&format!("{CHECK} a.json b.json other/a.json --test -o tests"), 1, &tests);
    assert_eq!(json_files(folder.join("tests")), tests.map(|test| folder.join(test)));
    folder.exits(&format!("run {}", tests.join(" ")), 1, &["3 violated"]);
}

#[test]
fn every_file_that_is_written_is_named() {
    for arguments in ["a.json --axis cluster.nodes=3,4,5,6", "a.json b.json"] {
        let folder = project();
        let output = folder.exits(&format!("{CHECK} {arguments} -o out"), 1, &[]);
        let written = snapshot(&folder.join("out"));
        assert!(written.len() > 1);
        for path in written.keys() {
            assert!(output.contains(path.file_name().unwrap().to_str().unwrap()), "{path:?}: {output}");
        }
    }
}

#[test]
fn the_verdict_is_shown_although_its_stories_cannot_be_written() {
    let folder = project();
    folder.write("results", "a file");
    for files in ["a.json", "a.json b.json"] {
        let output = folder.exits(&format!("{CHECK} {files}"), 4, &["Failed", "results/stories", "--out"]);
        assert!(!output.contains("dynamo-sim run"), "there is no file to run: {output}");
        let junit = folder.exits(&format!("{CHECK} {files} --format junit"), 4, &["<failure", "<error"]);
        assert_eq!(junit.matches("<?xml").count(), 1);
    }
}
