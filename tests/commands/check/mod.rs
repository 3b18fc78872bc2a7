//! Tests for `check`: its output is independent of the job count, every seed is reproducible, and each violation comes
//! with a command that reproduces it.

#![allow(clippy::disallowed_methods, reason = "tests start the program and look at what it printed")]

mod advice;
mod causes;
mod distributed;
mod exhaustive;
pub mod exit_status;
mod explicit_defaults;
mod fault_injection;
mod fault_search;
mod fixes;
mod harms;
mod passes;
pub mod random_scenarios;
mod stories;
mod story_details;
mod story_reads;
mod story_relations;
mod summary;
mod symptoms;
mod weaknesses;
mod wipes;

use std::process::Output;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use dynamo_sim::{Host, Progress, Scenario};
use dynamo_sim_scenario::generate::{Additions, Swarm};
use dynamo_sim_scenario::source::Memory;
use serde_json::Value as Json;

use crate::common::{
    Folder, assert_has_all, assert_line, copy_fixtures, first_lines, folder, folder_with_scenario, read, run, status,
    text,
};

/// A user scenario without faults, with an expectation that random faults violate.
pub const NO_FAULTS: &str = r#"{ "version": 1, "duration": "20s", "settle": "5s", "cluster": { "nodes": 5, "versioning": "dotted" },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "20/s" } }, "keys": { "uniform": { "count": 10 } } } ],
  "expect": [ { "metric": "faults.hits", "equals": 0 } ] }"#;

/// All nodes crash and never restart.
const ALL_NODES_DOWN: &str = r#"{ "version": 1, "duration": "5s", "settle": "5s", "cluster": { "nodes": 3 },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "5/s" } } } ],
  "script": [ { "at": "2s", "crash": { "nodes": "all" } } ],
  "expect": [ { "metric": "ops.count", "above": 0 }, { "property": "lists_are_distinct" } ] }"#;

const FAILING_STEP: &str = r#"{ "version": 1, "cluster": { "nodes": ["A", "B", "C"] },
  "script": [ { "name": "r", "at": "0ms", "client": "z", "get": { "key": "K", "via": "A" }, "expect": { "values": ["v1"] } } ] }"#;

fn parse_stdout(output: &Output) -> Json {
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {}", text(&output.stderr)))
}

fn json_output(folder: &Folder, command: &str) -> Json {
    parse_stdout(&folder.run(&format!("{command} --format json")))
}

#[test]
fn default_profile_output_is_independent_of_job_count() {
    let directory = folder(&[]);
    let serial = run(&["check", "--seeds", "16..20", "--details", "-j", "1"], directory.path());
    let parallel = run(&["check", "--seeds", "16..20", "--details", "-j", "2"], directory.path());
    assert!(matches!(status(&serial), 0 | 3), "{}{}", text(&serial.stdout), text(&serial.stderr));
    assert_eq!((status(&serial), text(&serial.stdout)), (status(&parallel), text(&parallel.stdout)));
    let printed = text(&serial.stdout);
    assert!(printed.contains("5 seeds; digest "), "{printed}");
    let row = |name: &str| -> Vec<u64> {
        let line =
            printed.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("no {name}: {printed}"));
        line.split_whitespace().skip(1).map(|cell| cell.parse().expect("a number")).collect()
    };
    assert_eq!(row("lists_are_distinct"), [5, 5, 0, 0, 0]);
    assert!(row("regular")[0] > 0 && row("regular")[0] < 5, "seeds differ in what they may assert");
    assert!(!printed.contains(" s,"), "no wall clock among the data: {printed}");
    assert_eq!(std::fs::read_dir(directory.path()).expect("it is there").count(), 0, "it writes no file");
}

#[test]
#[ignore = "slow"]
fn run_with_chaos_reproduces_checked_digest() {
    let directory = folder(&[("own.json", NO_FAULTS)]);
    for (file, seed) in [(None, 7), (None, 8), (Some("own.json"), 7)] {
        let range = format!("{seed}..{seed}");
        let mut check = vec!["check", "--format", "json", "--seeds", &range];
        check.extend(file);
        let report = parse_stdout(&run(&check, directory.path()));
        if let Some(failure) = report["failing"].get(0) {
            assert!(failure["drawn"].as_object().is_some_and(|drawn| !drawn.is_empty()), "{failure}");
        }
        let seed = seed.to_string();
        let out = format!("out-{}-{seed}", file.unwrap_or("none"));
        let mut rerun = vec!["run", "--chaos", "--seed", &seed, "--format", "json", "--out", &out];
        rerun.extend(file);
        let rerun = parse_stdout(&run(&rerun, directory.path()));
        assert_eq!(report["digest"], rerun["digest"], "{file:?} {seed}");
        let plain = ["run", "own.json", "--seed", &seed, "--format", "json", "--out", "plain", "--force"];
        assert_ne!(parse_stdout(&run(&plain, directory.path()))["digest"], rerun["digest"], "chaos makes a difference");
    }
}

#[test]
fn progress_counts_each_seed_before_next_starts() {
    /// Field 0 is the number of finished seeds. Field 1 is what that number was when a run last reported its progress.
    #[derive(Default)]
    struct Watcher(AtomicU64, AtomicU64);
    impl Host for Watcher {
        fn threads(&self) -> usize {
            1
        }

        fn progress(&self, progress: Progress<'_>) {
            match progress {
                Progress::Seeds { done, .. } => self.0.store(done, Relaxed),
                Progress::Time(_) => self.1.store(self.0.load(Relaxed), Relaxed),
                _ => {}
            }
        }
    }
    let (directory, watcher) = (folder(&[("step.json", FAILING_STEP)]), Arc::new(Watcher::default()));
    let scenario = Scenario::load(directory.join("step.json")).expect("it is valid");
    scenario.seeds(1..=3).host(watcher.clone()).check().expect("it runs");
    assert_eq!((watcher.0.load(Relaxed), watcher.1.load(Relaxed)), (3, 2));
}

#[test]
fn violation_is_reported_with_reproducing_command() {
    let directory = folder(&[("own.json", NO_FAULTS), ("step.json", FAILING_STEP)]);
    let path = directory.path();
    let broken = run(&["check", "own.json", "--seeds", "1..8", "--set", "cluster.nodes=4"], path);
    let printed = text(&broken.stdout);
    assert_eq!(status(&broken), 1, "{printed}{}", text(&broken.stderr));
    let line = printed.lines().find(|line| line.starts_with("    seed ")).expect("a line for a failing seed");
    assert!(line.contains("faults.hits equals 0: measured "), "{line}");
    let command = printed.lines().find_map(|line| line.strip_prefix("    repeat  dynamo-sim ")).expect("a command");
    assert!(command.starts_with("run own.json --chaos --seed ") && command.ends_with(" --set cluster.nodes=4"));
    let mut again: Vec<&str> = command.split(' ').collect();
    again.extend(["--out", "again"]);
    assert_eq!(status(&run(&again, path)), 1, "the command breaks it again: {command}");

    // With `--as-is`, no faults are injected and nothing fails.
    let held = run(
        &["check", "own.json", "--seeds", "1..3", "--as-is", "--set", "expect.0.metric=ops.failures.timeout"],
        path,
    );
    assert!(matches!(status(&held), 0 | 3), "{}{}", text(&held.stdout), text(&held.stderr));

    // An expectation aggregated over all seeds.
    let mean = r#"expect=[{ "metric": "ops.count", "above": 100000, "over": "mean" }]"#;
    let broken = run(&["check", "own.json", "--seeds", "1..2", "--set", mean], path);
    let printed = text(&broken.stdout);
    assert_eq!(status(&broken), 1, "{printed}{}", text(&broken.stderr));
    assert!(printed.contains("ops.count above 100000, mean over seeds: violated: measured "), "{printed}");

    let step = run(&["check", "step.json", "--seeds", "1..2", "--fail-fast", "1"], path);
    let printed = text(&step.stdout);
    assert_eq!(status(&step), 1, "{printed}");
    assert!(printed.contains("seed    1: step r: ") && printed.contains("1 seed, 1 failing"), "{printed}");
}

#[test]
fn junit_report_has_test_case_per_property() {
    let directory = folder(&[("own.json", NO_FAULTS)]);
    let more = r#"expect=[{"metric":"faults.hits","equals":0},{"metric":"ops.count","above":0},{"metric":"get.latency.p9999","below":"1h"},{"property":"lists_are_distinct"}]"#;
    let check =
        ["check", "own.json", "--seeds", "1..3", "--format", "junit", "--set", more, "--set", r#"chaos=["slow"]"#];
    let output = run(&check, directory.path());
    let xml = text(&output.stdout);
    assert_eq!(status(&output), 1, "{xml}{}", text(&output.stderr));
    assert!(xml.starts_with("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites "), "{xml}");
    let cases = 4 + xml.matches("name=\"harm: ").count();
    assert!(xml.contains(&format!("tests=\"{cases}\" failures=\"1\"")), "{xml}");
    let case = |name: &str| {
        let from = xml.split(&format!("<testcase classname=\"own\" name=\"{name}\" time=\"0\"")).nth(1).expect(name);
        from.split("<testcase").next().expect("a text has a beginning")
    };
    assert!(case("ops.count above 0").starts_with("/>") && case("lists_are_distinct").starts_with("/>"), "{xml}");
    assert!(case("get.latency.p9999 below 3600s").contains("<error message=\"inconclusive in 3 runs: "), "{xml}");
    let failure = case("faults.hits equals 0");
    assert!(failure.contains("<failure message=\"seed 1: measured "), "{xml}");
    let command = "\n  dynamo-sim run own.json --chaos --seed 1 --set 'expect=[{&quot;metric&quot;:";
    assert!(failure.contains(command), "{xml}");
}

#[test]
fn junit_report_passes_only_with_exit_status_0() {
    let directory = folder(&[
        ("own.json", NO_FAULTS),
        ("dead.json", ALL_NODES_DOWN),
        ("step.json", FAILING_STEP),
        ("bad.json", "{ <"),
    ]);
    let report = |arguments: &[&str]| {
        let output = run(&[&["check", "--format", "junit"], arguments].concat(), directory.path());
        let xml = text(&output.stdout);
        let (failures, errors) = (xml.matches("<failure ").count(), xml.matches("<error ").count());
        let totals = format!("failures=\"{failures}\" errors=\"{errors}\"");
        let skipped = format!("skipped=\"{}\"", xml.matches("<skipped ").count());
        assert!(xml.lines().all(|line| line.contains(&skipped) == line.contains("<testsuite ")), "{xml}");
        assert!(xml.matches(&totals).count() == 2 && xml.ends_with("</testsuites>\n"), "{xml}");
        (status(&output), failures > 0, errors > 0)
    };
    let healthy = ["own.json", "--as-is", "--seeds", "5..5", "--set", r#"expect=[{"metric":"ops.count","above":0}]"#];
    assert_eq!(report(&healthy), (0, false, false));
    assert_eq!(report(&["step.json", "--seeds", "1"]), (1, true, false));
    assert_eq!(report(&["bad.json"]), (2, false, true));
    assert_eq!(report(&["dead.json", "--seeds", "1"]), (3, false, true));
    if cfg!(debug_assertions) {
        let panics = ["--mutant", "P01", "--set", r#"cluster.replication={"n":1,"r":1,"w":1}"#];
        assert_eq!(report(&[&healthy[..], &panics].concat()), (70, true, false));
    }
}

#[test]
fn liveness_is_inconclusive_if_all_nodes_stay_down() {
    let directory = folder(&[("dead.json", ALL_NODES_DOWN)]);
    let output = run(&["check", "dead.json", "--seeds", "1..2"], directory.path());
    let printed = text(&output.stdout);
    assert_eq!(status(&output), 3, "{printed}{}", text(&output.stderr));
    assert_line(&printed, &["inconclusive", "liveness", "too few nodes"]);
}

#[test]
fn invalid_usage_is_rejected() {
    let directory = folder(&[
        ("own.json", NO_FAULTS),
        ("mark.json", &NO_FAULTS.replace("faults.hits", "marks.hint_store")),
        (
            "never.json",
            &NO_FAULTS.replace(r#"{ "metric": "faults.hits", "equals": 0 }"#, r#"{ "property": "newest_write_wins" }"#),
        ),
    ]);
    let refused = |arguments: &[&str], expected: &str| {
        let output = run(arguments, directory.path());
        let stderr = text(&output.stderr);
        assert_eq!(status(&output), 2, "{arguments:?}: {stderr}");
        assert!(output.stdout.is_empty(), "{arguments:?}: {}", text(&output.stdout));
        assert!(
            stderr.contains(expected) && !stderr.contains("panicked"),
            "{arguments:?}: {stderr:?} does not say {expected:?}"
        );
    };
    refused(&["check", "--seeds", "5..3"], "reversed");
    refused(&["check", "--seeds=-1"], "--seeds");
    refused(&["check", "--seeds", "0"], "at least 1, got 0");
    refused(&["check", "--seeds", "1..1000000000000"], "at most 1000000, got 1000000000000");
    refused(&["check", "--as-is"], "FILE");
    refused(&["check", "missing.json"], "missing.json");
    refused(&["check", "--set", "cluster.nodes=many"], "cluster.nodes");
    refused(&["check", "mark.json"], "did you mean `hint_stored`?");
    refused(&["check", "never.json"], "cannot hold");
    refused(&["check", "--fail-fast", "0"], "--fail-fast");
    refused(&["check", "--format", "csv"], "csv");
    refused(&["run"], "FILE");
    refused(&["run", "own.json", "--chaos", "--seeds", "1..3"], "--chaos");
}

#[test]
fn default_profile_matches_file_and_injects_every_fault_class() {
    let file = read("scenarios/check.json");
    let source = crate::common::profile_source();
    assert_eq!(source.text, file);
    let swarm = Swarm::read(&source, &[], Additions::Chaos).unwrap_or_else(|errors| panic!("{errors}"));
    let drawn: Vec<_> = (1..=60).flat_map(|seed| swarm.drawn(seed)).collect();
    for class in ["crash", "pause", "slow", "cut", "link", "skew", "wipe", "join", "leave"] {
        let every = format!("chaos.{class}.every");
        assert!(drawn.iter().any(|(path, _)| *path == every), "no seed of 60 has {class}");
    }
    let plain = Memory::new("check.json", &file);
    let swarm = Swarm::read(&plain, &[], Additions::Chaos).unwrap_or_else(|errors| panic!("{errors}"));
    let is_about_faults = |path: &str| path.starts_with("chaos.") || path == "fault_search";
    assert!(swarm.drawn(1).iter().all(|(path, _)| is_about_faults(path)), "a file keeps its own cluster");
}

#[test]
#[ignore = "slow"]
fn audits_sampled_seeds_without_changing_results() {
    let check = |expect: &str| {
        json_output(
            &folder_with_scenario("compare/regressions/gate"),
            &format!("check s.json --seeds 101..131 --set duration=300ms --set settle=5s --set expect=[{expect}]"),
        )
    };
    let [some, all, named, failing] =
        ["", r#"{"property":"all"}"#, r#"{"property":"cuts_hold"}"#, r#"{"metric":"ops.count","equals":0}"#].map(check);
    assert_eq!([&some, &all, &named, &failing].map(|check| check["audited_runs"].as_u64().unwrap()), [21, 31, 31, 21]);
    let totals =
        |check: &Json| check["harms"].as_array().unwrap().iter().map(|harm| harm["total"].clone()).collect::<Vec<_>>();
    assert_eq!((&some["digest"], totals(&some)), (&all["digest"], totals(&all)));
}

#[test]
#[ignore = "slow"]
fn output_starts_with_verdict_and_fits_20_lines() {
    for (quorum, first, details) in
        [("strict", "✓ Passed", &["both expectations", "5 runs"][..]), ("sloppy", "✗ Failed", &["stale reads"])]
    {
        let command = format!("check s.json --seeds 5 --set duration=3s --set cluster.replication.quorum={quorum}");
        let screen = text(&folder_with_scenario("compare/regressions/gate").run(&command).stdout);
        // The price of a fix may take one more line.
        let budget = 20 + usize::from(screen.contains(", but it "));
        assert!(screen.starts_with(first) && screen.lines().count() <= budget, "{screen}");
        assert_has_all(&first_lines(1, &screen), details);
        assert!(screen.lines().all(|line| line.chars().count() <= 100 || line.contains("dynamo-sim")), "{screen}");
    }
}

#[test]
fn reports_replacing_zero_settle_time_with_600_seconds() {
    copy_fixtures(&["compare/groups"]).assert_exit(
        "check strict.json --seeds 1 --set settle=0s",
        0,
        &["`settle` from 0s to 600s"],
    );
}

/// Seeds 1 to 20, 30 and 40 are audited in any case. Only failures among the others add to those.
#[test]
#[ignore = "slow"]
fn audits_first_ten_failing_seeds() {
    let dir = copy_fixtures(&["check"]);
    let check = json_output(
        &dir,
        r#"check strict.json --seeds 40 --set duration=1s --set chaos.present=0.3 --set expect=["ops.success>=0.999"]"#,
    );
    let failing = check["failing"].as_array().unwrap().iter().map(|run| run["seed"].as_u64().unwrap());
    let unscheduled = failing.take(10).filter(|seed| *seed > 20 && seed % 10 != 0).count();
    assert!(unscheduled > 0 && check["audited_runs"] == 22 + unscheduled, "{check}");
}
