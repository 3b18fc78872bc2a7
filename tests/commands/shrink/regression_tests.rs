//! Tests that a regression test extends the user's file, so that it passes when the bug is fixed there and fails when
//! it returns.

use serde_json::{Value as Json, json};

use crate::common::{Folder, copy_fixtures, entries, folder};

/// Asserts that `test` fails with its buggy base, passes with the fix, and fails again once the fix is reverted.
#[track_caller]
fn assert_fails_only_with_bug(folder: &Folder, test: &str, base: &str, (bug, fix): (&str, &str)) {
    let buggy = folder.read(base);
    assert!(buggy.contains(bug), "{buggy}");
    for (text, status) in [(&buggy, 1), (&buggy.replace(bug, fix), 0), (&buggy, 1)] {
        folder.write(base, text);
        folder.assert_exit(&format!("run {test} --force"), status, &[]);
    }
}

fn has_control_steps(test: &Json) -> bool {
    test["script"][0]["name"] == "control-1"
}

const LAST_WRITE_WINS: (&str, &str) = ("last_write_wins", "dotted");

#[test]
#[ignore = "slow"]
fn shrunk_test_extends_base_by_relative_path() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.write("tests/of/today/.keep", "");
    folder.assert_exit("shrink lww.json --test -o tests/of/today/lost.json", 0, &[]);
    let test = folder.json("tests/of/today/lost.json");
    assert_eq!(json!([test["version"], test["extends"], test["cluster"]]), json!([2, "../../../lww.json", null]));
    assert!(has_control_steps(&test), "{test}");
    assert_fails_only_with_bug(&folder, "tests/of/today/lost.json", "lww.json", LAST_WRITE_WINS);
    // A field in the test overrides the base.
    let mut fixed = test;
    fixed["cluster"] = json!({ "versioning": "dotted" });
    folder.write("tests/of/today/lost.json", fixed.to_string());
    folder.assert_exit("run tests/of/today/lost.json --force", 0, &[]);
}

#[test]
#[ignore = "slow"]
fn generated_test_inherits_fix_through_two_base_files() {
    let folder = copy_fixtures(&["verdicts/ci"]);
    folder.write("cluster.json", folder.read("cluster-buggy.json"));
    folder.assert_exit("shrink scenarios/chaos.json --chaos --seed 10 --test -o test.json", 0, &[]);
    assert_fails_only_with_bug(&folder, "test.json", "cluster.json", (r#""flush": "10s""#, r#""flush": "before_ack""#));
}

#[test]
fn exhaustive_check_uses_clients_and_faults_of_base() {
    let folder = copy_fixtures(&["verdicts"]);
    let base = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "versioning": "last_write_wins",
      "storage": { "flush": "10s" } }, "clients": [ { "rate": "9/s", "mix": { "put": 1 } } ], "chaos": ["crash"], "expect": ["lost.writes = 0"] }"#;
    folder.write("base.json", base);
    folder.write("test.json", r#"{ "extends": "base.json", "clients": null, "chaos": null, "duration": null }"#);
    // The default clients issue updates, of which last write wins would lose one.
    folder.assert_exit(
        "check test.json --exhaustive --faults 1",
        0,
        &["late messages, crashes, power failures Not tried", "`chaos` of the file it `extends`"],
    );
}

#[test]
#[ignore = "slow"]
fn shrunk_test_keeps_and_reports_setting_and_overrides() {
    let folder = copy_fixtures(&["verdicts"]);
    let sweep_fields = r#""version": 1, "sweep": { "axes": { "r": [1, 2] } }, "show": { "metrics": ["get.count"] }"#;
    folder.write("lww.json", folder.read("lww.json").replace(r#""version": 2"#, sweep_fields));
    let notice = "the test overrides cluster.nodes, cluster.replication.r,";
    folder.assert_exit("shrink lww.json --where r=1 --set cluster.nodes=4 --test -o test.json", 0, &[notice]);
    let test = folder.json("test.json");
    assert_eq!(json!([test["version"], test["cluster"]]), json!([1, { "nodes": 4, "replication": { "r": 1 } }]));
    assert_fails_only_with_bug(&folder, "test.json", "lww.json", LAST_WRITE_WINS);
}

#[test]
#[ignore = "slow"]
fn output_is_standalone_without_test_option_or_base_file() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.assert_exit("run lww.json -o stored", 1, &[]);
    for command in ["shrink lww.json", "shrink stored --test"] {
        folder.assert_exit(&format!("{command} -o small.json --force"), 0, &[]);
        let small = folder.json("small.json");
        assert!(small["extends"].is_null() && small["cluster"].is_object(), "{command}: {small}");
    }
    folder.assert_exit("check two.json --exhaustive --faults 0", 1, &[]);
    assert!(folder.json("results/stories/two-stale-reads.json")["extends"].is_null());
}

#[test]
fn shrunk_test_never_overwrites_its_base() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.write("own.json", r#"{ "extends": "lww.json" }"#);
    for file in ["own.json", "./lww.json"] {
        folder.assert_exit(&format!("shrink own.json --test --force -o {file}"), 2, &["the test extends it"]);
    }
}

#[test]
fn counterexample_becomes_test_that_follows_its_base() {
    let folder = copy_fixtures(&["verdicts"]);
    let delays = r#""network": { "within_region": { "exponential": { "mean": "2ms" } } }, "chaos""#;
    folder.write("two.json", folder.read("two.json").replace(r#""chaos""#, delays));
    folder.assert_exit(
        "check two.json --exhaustive --faults 0 --test -o tests",
        1,
        &["run tests/two-stale-reads.json"],
    );
    let test = folder.json("tests/two-stale-reads.json");
    assert_eq!(json!([test["version"], test["extends"], test["cluster"]]), json!([2, "../two.json", null]));
    assert!(has_control_steps(&test), "{test}");
    let quorums = (r#""r": 1, "w": 1"#, r#""r": 2, "w": 2, "quorum": "strict""#);
    assert_fails_only_with_bug(&folder, "tests/two-stale-reads.json", "two.json", quorums);
}

#[test]
fn only_counterexamples_that_fail_check_become_tests() {
    let weak = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 } },
      "clients": [ { "rate": "9/s", "mix": { "get": 1, "put": 1 } } ], "expect": [ "all", "stale.reads = 0" ] }"#;
    let folder = folder(&[("weak.json", weak)]);
    folder.assert_exit("check weak.json --exhaustive --faults 0 -o stories", 1, &[]);
    folder.assert_exit("check weak.json --exhaustive --faults 0 -o tests --test", 1, &[]);
    assert!(entries(folder.join("stories")).len() > 1);
    assert_eq!(entries(folder.join("tests")), [folder.join("tests/weak-stale-reads.json")]);
    folder.assert_exit("check weak.json --test", 2, &["--exhaustive"]);
}

/// The reads have R = 2 of 3, so they overlap the batch writes at W = 2, but not at W = 1.
#[test]
#[ignore = "slow"]
fn override_of_a_base_group_applies_to_the_test() {
    let folder = copy_fixtures(&["check/stories"]);
    folder.run_ok("shrink batch-w1.json --chaos --seed 1 --test -o test.json");
    folder.run_expecting("run test.json -o before", 1);
    folder.run_expecting("run test.json --set clients.app.w=quorum -o other", 1);
    folder.run_ok("run test.json --set clients.batch.w=quorum -o after");
    folder.run_ok("replay after");
    folder.run_expecting("run test.json --set clients.batsh.w=quorum -o misspelt", 2);
}

#[test]
#[ignore = "slow"]
fn test_of_returning_items_passes_with_an_observed_remove_set() {
    let folder = copy_fixtures(&["check/stories"]);
    folder.run_ok("shrink union-cart.json --chaos --seed 2 --budget 150 --test -o test.json");
    folder.run_ok("run test.json --set clients.app.data.set.merge=or_set --force");
    let merges = (r#""data": "set""#, r#""data": { "set": { "merge": "or_set" } }"#);
    assert_fails_only_with_bug(&folder, "test.json", "union-cart.json", merges);
}

/// The only returning item of this seed needs a get and a put through different nodes.
#[test]
#[ignore = "slow"]
fn test_of_returning_items_passes_with_the_fix_or_says_that_it_cannot() {
    let folder = copy_fixtures(&["check/stories"]);
    let output = folder.run_expecting("shrink union-cart.json --chaos --seed 1 --test -o test.json", 0);
    let base = folder.read("union-cart.json").replace(r#""set""#, r#"{ "set": { "merge": "or_set" } }"#);
    folder.write("union-cart.json", base);
    assert_ne!(folder.run("run test.json").status.success(), output.contains("`merge`"), "{output}");
}
