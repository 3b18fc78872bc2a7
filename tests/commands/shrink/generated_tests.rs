//! Tests which failure becomes a regression test, and what that test inherits from its base.

use serde_json::{Value as Json, json};

use crate::cli::ci_workflow::project::{Project, STEADY, UNRELATED_EDITS, test_commands};
use crate::common::text;

const TEST: &str = "scenarios/steady-read_your_writes.json";
const WRITE_TESTS: &str = "check scenarios/*.json --exhaustive --faults 0 --test -o scenarios";

/// With N = 3 and W = 2, a read at R = 1 can miss a write.
const WEAK_READS: &str = "clients.0.r=1";

fn project_with_test() -> Project {
    let project = Project::new(json!({
        "version": 2, "duration": "10s", "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
        "clients": [{ "name": "app", "rate": "9/s", "mix": { "get": 1, "put": 1 } }], "expect": ["read_your_writes"],
    }));
    project.edit(WEAK_READS);
    project.folder.assert_exit(WRITE_TESTS, 1, &[]);
    project
}

/// Returns a project in which a put reaches only n1, and a get only n2. That violates both `read_your_writes` and the
/// SLA `get.count < 1`.
fn project_with_two_violations() -> Project {
    Project::new(json!({
        "version": 2, "network": { "within_region": "1ms" },
        "cluster": { "nodes": 2, "replication": { "n": 2, "r": 1, "w": 1 } },
        "script": [
            { "at": "0s", "client": "ann", "put": { "key": "K", "value": "v", "via": "n1", "reaches": ["n1"] } },
            { "at": "10ms", "client": "ann", "get": { "key": "K", "via": "n2", "reaches": ["n2"] } },
        ],
        "expect": ["get.count < 1", "read_your_writes"],
    }))
}

fn report(project: &Project, command: &str, format: &str) -> String {
    text(&project.folder.run(&format!("{command} --format {format}")).stdout)
}

#[test]
fn chaos_shrink_prefers_property_violation_to_sla() {
    let folder = project_with_two_violations().folder;
    folder.run_ok(&format!("shrink {STEADY} --chaos --budget 1 -o property.json"));
    assert_eq!(folder.json("property.json")["expect"][0]["property"], "read_your_writes");
    folder.run_ok(&format!("shrink {STEADY} --budget 1 -o first.json"));
    assert_eq!(folder.json("first.json")["expect"][0]["metric"], "get.count");
}

#[test]
#[ignore = "slow"]
fn reports_have_a_command_for_each_violation_in_its_setting() {
    let project = project_with_two_violations();
    project.edit(r#"sweep.axes={"r":[2,1]}"#);
    let check = format!("check {STEADY} --seeds 1");
    let markdown = report(&project, &check, "markdown");
    assert_eq!(test_commands(&report(&project, &check, "junit")).len(), 2);
    let result: Json = serde_json::from_str(&report(&project, &check, "json")).unwrap();
    assert!(markdown.contains(result["test_commands"]["read_your_writes"].as_str().unwrap()));

    for command in test_commands(&markdown) {
        let (code, output) = project.run_report_command(&format!("{command} --budget 1"));
        assert_eq!(code, 0, "{output}");
    }
    let tests: Vec<_> = project.tests().iter().map(|test| project.folder.json(test)).collect();
    assert_eq!(tests[0]["expect"][0]["metric"], "get.count");
    assert_eq!(tests[1]["expect"][0]["property"], "read_your_writes");
}

#[test]
fn sla_command_shrinks_sla_despite_property_violation() {
    let project = project_with_two_violations();
    let markdown = report(&project, &format!("check {STEADY} --seeds 1"), "markdown");
    project.run_report_command(&format!("{} --budget 1", test_commands(&markdown)[0]));
    assert_eq!(project.folder.json(&project.tests()[0])["expect"][0]["metric"], "get.count");
}

#[test]
fn exhaustive_reports_include_test_command() {
    let project = project_with_test();
    for format in ["markdown", "junit"] {
        let report = report(&project, &format!("check {STEADY} --exhaustive --faults 0"), format);
        assert_eq!(test_commands(&report).len(), 1, "{report}");
    }
}

#[test]
fn violated_property_says_holds_only_in_junit_name() {
    let project = project_with_two_violations();
    project.folder.write("scenarios/other.json", r#"{ "extends": "steady.json", "expect": ["read_your_writes"] }"#);
    for seeds in [1, 2] {
        let run = format!("run scenarios/*.json --seeds {seeds} --force");
        let markdown = report(&project, &run, "markdown");
        assert!(markdown.contains(r"read\_your\_writes |") && !markdown.contains("writes holds"), "{markdown}");
        assert!(report(&project, &run, "junit").contains(r#"name="read_your_writes holds""#));
    }
}

/// Each key has one replica, which is n1 on this ring. So both puts fail while n1 is down.
fn project_with_two_keys() -> Project {
    let put = |key| json!({ "at": "1s", "client": key, "put": { "key": key, "value": "v", "via": "n2" } });
    Project::new(json!({
        "version": 2, "keys": { "a": { "at": "10deg" }, "b": { "at": "20deg" } },
        "cluster": {
            "nodes": ["n1", "n2"], "ring": { "owners": ["n1", "n2"] },
            "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" },
        },
        "script": [{ "at": "0s", "crash": "n1" }, put("a"), put("b")], "expect": ["put.success > 0"],
    }))
}

const SWAPPED_OWNERS: &str = r#"cluster.ring.owners=["n2","n1"]"#;

#[test]
fn generated_test_with_two_keys_fails_on_another_ring() {
    let project = project_with_two_keys();
    project.folder.run_ok(&format!("shrink {STEADY} --budget 1 --test -o test.json"));
    assert_eq!(project.run_test("test.json", SWAPPED_OWNERS).0, 1);
}

#[test]
fn generated_test_without_roles_is_inconclusive_on_another_ring() {
    let project = project_with_two_keys();
    let load = r#"duration=2s clients=[{"rate":"2/s","keys":{"only":["a"]},"mix":{"get":1}}]"#;
    project.edit(load);
    project.folder.run_ok(&format!("shrink {STEADY} --budget 1 --test -o test.json"));
    for (edit, expected) in [("", 1), ("cluster.replication.n=2", 0), (SWAPPED_OWNERS, 3)] {
        let (code, output) = project.run_test("test.json", &format!("{load} {edit}"));
        assert_eq!(code, expected, "{edit}: {output}");
    }
    project.folder.assert_exit("check test.json --seeds 1", 3, &["regression.ring"]);
    project.folder.run_ok("run test.json --force --set regression.ring=null");

    // The test records a hash of its ring, and is inconclusive on any other ring. The hash must stay the same in later
    // versions, or all such tests that users have generated would become inconclusive.
    assert_eq!(project.folder.json("test.json")["regression"]["ring"], "cf8d91c54e5e244a14235be263635175");
}

#[test]
#[ignore = "slow"]
fn generated_test_ignores_base_experiment_and_delays() {
    let project = project_with_test();
    for edit in UNRELATED_EDITS.into_iter().chain(["network.client=100ms"]) {
        let (code, output) = project.run_test(TEST, &format!("{WEAK_READS} {edit}"));
        assert_eq!(code, 1, "{edit}: {output}");
        project.folder.run_ok(&format!("validate {STEADY}"));
    }
}

#[test]
#[ignore = "slow"]
fn generated_test_inherits_client_group_levels() {
    let project = project_with_test();
    for (edit, expected) in [
        ("", 0),
        (WEAK_READS, 1),
        ("cluster.replication.r=1", 1),
        ("clients.0.r=1 clients.0.w=all", 0),
        ("clients.0.r=1 clients.0.name=renamed", 1),
        (r#"clients=[{"name":"a","rate":"1/s","r":1},{"name":"b","rate":"1/s"}]"#, 2),
        ("clients.0.r=many", 2),
    ] {
        let (code, output) = project.run_test(TEST, edit);
        assert_eq!(code, expected, "{edit}: {output}");
    }
}

#[test]
#[ignore = "slow"]
fn generated_tests_are_not_searched_again() {
    let project = project_with_test();
    let mut test = project.folder.json(TEST);
    test["about"] = "My own words".into();
    project.folder.write("scenarios/renamed.json", test.to_string());
    project.folder.assert_exit(WRITE_TESTS, 1, &["1 violated, 2 skipped"]);
    project.folder.assert_exit(&WRITE_TESTS.replace('*', "renamed"), 1, &[]);
    assert_eq!(project.tests(), ["scenarios/renamed.json", TEST]);
}

/// Generates the tests for a harmful edit, and checks that they fail only with that edit.
#[track_caller]
fn assert_undoing_fixes_the_test(name: &str, edit: &str) {
    let project = Project::from_fixture(name);
    project.edit(edit);
    project.folder.assert_exit(&format!("{WRITE_TESTS} --fail-fast 1"), 1, &[]);
    let test = &project.tests()[0];
    for (edit, expected) in [(edit, 1), ("", 0)] {
        let (code, output) = project.run_test(test, edit);
        assert_eq!(code, expected, "{edit}: {output}");
    }
}

#[test]
#[ignore = "slow"]
fn generated_test_drops_updates_when_base_does() {
    assert_undoing_fixes_the_test("cassandra", "clients.0.mix.update=2");
}

#[test]
#[ignore = "slow"]
fn generated_test_inherits_local_coordinators() {
    assert_undoing_fixes_the_test("regions", "clients.1.location=nowhere");
}

#[test]
fn generated_test_with_load_keeps_group_levels() {
    // The cluster's own R = W = 1 also allows stale reads, but no group uses it.
    let project = Project::new(json!({
        "version": 2, "duration": "1s",
        "network": { "within_region": "1ms", "links": [{ "between": ["region:us", "region:eu"], "delay": "100ms" }] },
        "cluster": { "nodes": 2, "regions": ["us", "eu"], "replication": { "n": { "per_region": 1 }, "r": 1, "w": 1 } },
        "clients": [
            { "name": "us", "location": "region:us", "rate": "20/s", "keys": 1, "mix": { "put": 1 }, "w": "all" },
            { "name": "eu", "location": "region:eu", "rate": "20/s", "keys": 1, "mix": { "get": 1 } },
        ],
        "expect": ["stale.reads = 0"],
    }));
    let harmful = "clients.0.w=local_one";
    project.edit(harmful);
    project.folder.run_ok(&format!("shrink {STEADY} --test -o test.json"));
    assert!(project.folder.json("test.json")["clients"].is_array());
    for (edit, expected) in [(harmful, 1), ("", 0)] {
        let (code, output) = project.run_test("test.json", edit);
        assert_eq!(code, expected, "{edit}: {}\n{output}", project.folder.read("test.json"));
    }
}
