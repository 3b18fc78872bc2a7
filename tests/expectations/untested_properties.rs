//! Tests that no command reports a property as passed if the run could not test it.

use crate::common::{assert_line, copy_fixtures};

#[test]
fn property_untested_due_to_failures_is_inconclusive() {
    let folder = copy_fixtures(&["properties"]);
    for command in ["check alldown.json --seeds 5", "run alldown.json", "sweep alldown.json --seeds 2 -o out"] {
        assert!(!folder.assert_exit(command, 3, &["not tested", "failed"]).contains("passed"), "{command}");
    }
    folder.run_ok("check alldown.json --seeds 2 --set script.out.for=1s");
}

#[test]
fn property_untestable_by_workload_is_not_reported_as_passed() {
    let folder = copy_fixtures(&["properties"]);
    for command in ["run", "sweep --seeds 2 -o out", "check --seeds 2"] {
        let screen = folder.run_ok(&format!("{command} never-tested.json"));
        let first = screen.lines().find(|line| !line.trim().is_empty()).unwrap();
        assert!(first.contains("not tested") && !screen.to_lowercase().contains("passed"), "{screen}");
    }
    let screen = folder.run_ok("run never-tested.json --set clients.writers.mix.get=1 --set cluster.replication.w=3");
    assert!(screen.contains("was not violated in 1 run") && !screen.contains("not tested"), "{screen}");
}

#[test]
fn suite_and_junit_reports_mark_untested_properties() {
    let folder = copy_fixtures(&["properties", "compare/groups"]);
    let strict = "--set cluster.replication.w=3 --set cluster.versioning=dotted";
    for property in ["regular", "merges_keep_items"] {
        let options = format!(r#"--set clients.readers.key_prefix=other --set expect=[{{"property":"{property}"}}]"#);
        folder.assert_exit(&format!("run never-tested.json {strict} {options}"), 0, &["1 of 1 expectation not tested"]);
    }
    for command in ["run", "check --seeds 1"] {
        let screen = folder.run_expecting(&format!("{command} never-tested.json strict.json"), 0);
        assert_line(&screen, &["2 scenarios", "1 with a property", "not tested"]);
        let junit = folder.run_ok(&format!("{command} never-tested.json --format junit"));
        let cases: Vec<_> =
            junit.split("<testcase").filter(|case| case.contains(r#"name="read_your_writes"#)).collect();
        assert!(cases.len() == 1 && cases[0].contains("<skipped"), "{junit}");
    }
}

#[test]
fn reads_concurrent_with_only_write_leave_regularity_untested() {
    let screen = crate::common::folder(&[]).run_expecting("run ce-1-new-old-inversion", 0);
    assert_line(&screen, &["regular", "not tested", "read after", "acknowledged"]);
}

#[test]
fn short_settle_note_names_one_range_option() {
    let riak = r#"{ "version": 2, "store": "riak-3", "duration": "10s", "clients": [{ "rate": "10/s" }],
      "cluster": { "nodes": 6, "anti_entropy": { "every": "10s" } }, "expect": ["convergence"] }"#;
    let folder = crate::common::folder(&[("riak.json", riak)]);
    // Anti-entropy needs three passes over 64 partitions, each with two other owners. That is 384 rounds of 10 s, or
    // 3,840 s.
    folder.assert_exit("validate riak.json --set settle=3830s", 0, &["`settle` is too short", "`one_range`"]);
    assert!(!folder.assert_exit("validate riak.json --set settle=3840s", 0, &[]).contains("`settle` is too short"));
}
