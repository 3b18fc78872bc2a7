//! End-to-end tests: the workflow's checks catch a harmful edit, and the commands in their reports generate regression
//! tests that keep working after other edits.

use super::project::{Project, STEADY, UNRELATED_EDITS, test_commands};
use crate::common::{status, text};

/// Pairs of a project in `tests/data/projects` and an edit to its base, in the syntax of [`Project::edit`]. CI runs the
/// first two. The first four are one of each project.
const HARMFUL_EDITS: &[(&str, &str)] = &[
    ("dynamo", "cluster.versioning=vector_clock"),
    ("cassandra", "cluster.storage.flush=10s"),
    ("riak", "cluster.versioning=last_write_wins"),
    ("regions", "clients.1.r=local_one"),
    ("dynamo", "cluster.replication.quorum=sloppy"),
    ("dynamo", r#"clients.0.data={"set":{"merge":"newest"}}"#),
    ("cassandra", "clients.0.w=one"),
    ("cassandra", "cluster.read_repair=off"),
    ("riak", "cluster.storage.flush=30s cluster.replication.w=1"),
    ("regions", "cluster.replication.w=local_one"),
    ("dynamo", "cluster.replication.n=5"),
    ("dynamo", "cluster.anti_entropy=off cluster.read_repair=off"),
    ("cassandra", "cluster.deletes.tombstone.keep=1s"),
    ("cassandra", "cluster.versioning.last_write_wins.tick=1s"),
    ("cassandra", "clients.0.mix.update=2"),
    ("riak", "cluster.versioning=newest_sibling"),
    ("riak", "cluster.hints.ttl=1s"),
    ("regions", "clients.0.routing.ring_aware.among=all"),
    ("regions", "cluster.replication.n.per_region=1 cluster.storage.flush=10s"),
    ("regions", "cluster.versioning.last_write_wins.clock=lamport"),
];
const PROJECT_COUNT: usize = 4;
const EDITS_IN_CI: usize = 2;

/// The example workflow's checks, with limits on their running time.
const CHECKS: [&str; 2] = ["--skip-sla --seeds 80 --fail-fast 1", "--exhaustive --faults 1 --budget 1500"];

const OTHER_RINGS: [&str; 3] =
    ["cluster.nodes=8", "cluster.nodes=18", r#"cluster.ring={"random_tokens":{"per_node":3}}"#];

/// Runs the checks, and then the commands in their reports.
fn write_tests(project: &Project) -> Result<(), String> {
    for options in CHECKS {
        let output = project.folder.run(&format!("check {STEADY} {options} --format markdown"));
        if matches!(status(&output), 0 | 3) {
            continue;
        }
        let report = text(&output.stdout);
        let commands = test_commands(&report);
        if commands.is_empty() {
            return Err(format!("the report has no command:\n{report}"));
        }
        for command in commands {
            let count_before = project.tests().len();
            let (_, output) = project.run_report_command(command);
            if project.tests().len() == count_before {
                return Err(format!("{command} wrote no test:\n{output}"));
            }
        }
    }
    if project.tests().is_empty() { Err("no check fails".into()) } else { Ok(()) }
}

fn verify_edit_yields_tests(name: &str, edit: &str) -> Result<(), String> {
    let project = Project::from_fixture(name);
    project.edit(edit);
    write_tests(&project)?;

    let mut cases: Vec<(String, &[i32])> = vec![(edit.into(), &[1]), (String::new(), &[0])];
    for ring in OTHER_RINGS {
        cases.push((format!("{edit} {ring}"), &[1, 3]));
    }
    let unrelated = UNRELATED_EDITS.join(" ");
    cases.push((format!("{edit} {unrelated}"), &[1]));
    cases.push((unrelated, &[0]));

    for test in project.tests() {
        for (edits, allowed) in &cases {
            let (code, output) = project.run_test(&test, edits);
            if !allowed.contains(&code) {
                return Err(format!(
                    "{test} exits with {code} for {edits:?}:\n{}\n{output}",
                    project.folder.read(&test)
                ));
            }
        }
    }
    Ok(())
}

fn assert_edits_yield_tests(edits: &[(&str, &str)]) {
    let mut failures = Vec::new();
    for (name, edit) in edits {
        if let Err(reason) = verify_edit_yields_tests(name, edit) {
            failures.push(format!("{name} with {edit}: {reason}"));
        }
    }
    assert!(failures.is_empty(), "{} of {} edits fail:\n{}", failures.len(), edits.len(), failures.join("\n\n"));
}

#[test]
#[ignore = "slow"]
fn harmful_edits_yield_regression_tests() {
    assert_edits_yield_tests(&HARMFUL_EDITS[..EDITS_IN_CI]);
}

#[test]
#[ignore = "too slow for CI: two checks and a shrink for each edit"]
fn remaining_harmful_edits_yield_regression_tests() {
    assert_edits_yield_tests(&HARMFUL_EDITS[EDITS_IN_CI..]);
}

#[test]
#[ignore = "too slow for CI: 80 seeds for each project"]
fn unedited_projects_pass_check() {
    for (name, _) in &HARMFUL_EDITS[..PROJECT_COUNT] {
        Project::from_fixture(name).folder.run_ok(&format!("check {STEADY} {}", CHECKS[0]));
    }
}
