//! Tests `compare` on changes with a known effect, and on results written by released versions.

pub mod directories;
mod every_metric;
mod guarantees;
mod headlines;
mod known_changes;
mod matching;
mod noise;
mod regressions;
mod significance;
mod suites;
mod write_quorums;

use dynamo_sim::ChangeVerdict::Better;
use dynamo_sim::{Change, ChangeVerdict, Changes, Results, Scenario, Status};
use serde_json::Value as Json;

use crate::common::{Folder, assert_line, copy_fixtures, folder, read, root};

fn compare_override(name: &str, (path, value): (&str, &str), seeds: u64) -> Changes {
    let old = Scenario::load(root().join(format!("tests/data/compare/{name}.json"))).unwrap().seeds(1..=seeds);
    old.sweep().unwrap().compare(&old.set(path, value).unwrap().sweep().unwrap()).unwrap()
}

fn row<'a>(changes: &'a Changes, measure: &str) -> &'a Change {
    changes.rows.iter().find(|row| row.measure == measure).unwrap_or_else(|| panic!("no {measure}: {changes:#?}"))
}

pub fn compare_fixture(name: &str) -> Folder {
    folder(&[("s.json", &read(format!("tests/data/compare/{name}.json")))])
}

#[track_caller]
fn assert_near(value: Option<f64>, expected: f64, tolerance: f64) {
    assert!(value.is_some_and(|value| (value - expected).abs() <= tolerance), "{value:?} is not {expected}");
}

fn scenario(name: &str, set: &[(&str, &str)]) -> Scenario {
    let file = Scenario::load(root().join(format!("tests/data/compare/regressions/{name}.json"))).unwrap();
    set.iter().fold(file, |scenario, (path, value)| scenario.set(path, value).unwrap())
}

fn compare_sweeps(name: &str, given: &[(&str, &str)], change: &[(&str, &str)], seeds: u64) -> Changes {
    let [old, new] =
        [given, &[given, change].concat()].map(|set| scenario(name, set).seeds(1..=seeds).sweep().unwrap());
    old.compare(&new).unwrap()
}

/// Runs a drill before and after `change`, and compares the results in both directions.
fn compare_drills(name: &str, drill: &str, change: (&str, &str)) -> [Changes; 2] {
    let [old, new] = [&[][..], &[change]].map(|set| {
        scenario(name, set).drills(&["none=1s", drill]).unwrap().scenario().clone().seeds(1..=5).sweep().unwrap()
    });
    [old.compare(&new).unwrap(), new.compare(&old).unwrap()]
}

fn has_better(changes: &Changes) -> bool {
    changes.rows.iter().any(|row| row.verdict == Better)
}

/// Runs `command` with the `old` and the `new` options, and returns the output of `compare`.
#[track_caller]
fn compare_options(command: &str, [old, new]: [&str; 2], exit: i32, expected_text: &[&str]) -> String {
    let dir = copy_fixtures(&["compare/metrics"]);
    dir.run_ok(&format!("{command} -q -o old {old}"));
    dir.run_ok(&format!("{command} -q -o new {new}"));
    assert!(crate::common::combined_output(&dir.run("compare old new")).lines().count() <= 30);
    assert!(!dir.assert_exit("compare old new --format markdown", exit, &[]).contains("✅ changed"));
    dir.assert_exit("compare old new", exit, expected_text)
}

/// Runs `command` on a scenario in `regressions/` without and with `change`, and returns the JSON report of `compare`.
#[track_caller]
fn compare_as_json(command: &str, change: &str) -> Json {
    compare_with_baseline(command)(change)
}

/// Like [`compare_as_json`], but returns a closure so that several changes can share one baseline.
#[track_caller]
fn compare_with_baseline(command: &str) -> impl Fn(&str) -> Json {
    let dir = copy_fixtures(&["compare/regressions"]);
    dir.run_ok(&format!("{command} -q -o old"));
    move |change| {
        dir.run_ok(&format!("{command} -q -o new --force {change}"));
        serde_json::from_slice(&dir.run("compare old new --format json").stdout).unwrap()
    }
}

fn measures_with<'a>(verdict: &str, changes: &'a Json) -> Vec<&'a str> {
    let rows = changes["rows"].as_array().unwrap().iter().filter(|row| row["verdict"] == verdict);
    rows.map(|row| row["measure"].as_str().unwrap()).collect()
}

/// Asserts that the report of a suite comparison passes all `count` scenarios as not worse.
#[track_caller]
pub fn assert_none_worse(report: &str, count: u32) {
    let verdict = format!(": {count} with no observed regression.");
    let is_verdict = |line: &str| {
        let numbers: Vec<u32> = line.split_whitespace().filter_map(|word| word.parse().ok()).collect();
        line.contains(['✓', '✅']) && line.ends_with(&verdict) && numbers == [count, count]
    };
    assert!(report.lines().any(is_verdict), "{report}");
}

const BASE_SWEEP: &str = "sweep one-copy.json --seeds 8 --set duration=2s";

/// Saves an edited copy of a scenario as `edited.json`.
fn save_edited(folder: &Folder, name: &str, change: impl FnOnce(&mut Json)) {
    let mut file = folder.json(name);
    change(&mut file);
    folder.write("edited.json", file.to_string());
}

fn reverse(list: &mut Json) {
    list.as_array_mut().unwrap().reverse();
}

/// Sweeps two scenarios with their options, and compares them.
#[track_caller]
fn compare_files(folder: &Folder, [old, new]: [&str; 2], status: i32, expected_text: &[&str]) -> String {
    folder.run_ok(&format!("sweep {old} --seeds 5 -o old --force"));
    folder.run_ok(&format!("sweep {new} --seeds 5 -o new --force"));
    folder.assert_exit("compare old new", status, expected_text)
}

#[test]
#[ignore = "slow"]
fn ten_percent_slower_reads_are_measured_as_such() {
    let changes = compare_override("calm", ("cluster.storage.read.exponential.mean", "2.2ms"), 40);
    assert_eq!((changes.status(), changes.statement()), (Status::Violated, "3 metrics worse".into()));
    // A get takes the faster of two reads with a mean of 2 ms each, so its latency is exponential with a mean of 1 ms.
    // Its P50 is then ln 2 ms, and its P99 is ln 100 = 4.61 ms.
    for (measure, ms, t) in [("get P50", std::f64::consts::LN_2, 28.9), ("get P99", 4.61, 11.2)] {
        let row = row(&changes, measure);
        assert_near(row.old, ms, 0.04 * ms);
        assert_near(row.new, 1.1 * row.old.unwrap(), 0.002 * ms);
        assert_near(row.t, t, 0.1 * t);
        // Student's t for 40 seeds (39 degrees of freedom). The significance level of 0.025 is divided among the six
        // rows that differ.
        assert_near(row.t_critical, 2.78, 0.01);
    }
    assert!(!changes.text(100).contains("equal"));
}

/// With few seeds, an extra degree of freedom would give far more false positives than the significance level allows.
#[test]
fn critical_t_for_five_seeds_has_four_degrees_of_freedom() {
    let changes = compare_override("calm", ("cluster.storage.read.exponential.mean", "2.2ms"), 5);
    let differing = changes.rows.iter().filter(|row| row.t.is_some()).count();
    let t = row(&changes, "get P50").t_critical.unwrap();
    // The tail of Student's distribution with four degrees of freedom has a closed form.
    let tail = 0.5 - t * (t * t + 6.0) / (2.0 * (t * t + 4.0) * (t * t + 4.0).sqrt());
    assert_near(Some(tail * differing as f64), 0.025, 0.000_5);
}

#[test]
fn identical_verdict_requires_equal_digests_and_metrics() {
    let renamed = compare_override("calm", ("clients.users.name", "people"), 3);
    assert!(renamed.status() == Status::Passed && renamed.statement().starts_with("Identical"), "{renamed:#?}");
    assert_eq!(renamed.edits, ["clients.users.name users → people"]);
    let blind = compare_override("calm", ("measure.judge", "false"), 10);
    assert_eq!((blind.status(), &*row(&blind, "lost writes").reason), (Status::Inconclusive, "not measured in new"));
    assert_eq!(row(&blind, "get P50").verdict, ChangeVerdict::Identical);
}

#[test]
#[ignore = "slow"]
fn rare_retry_storm_is_undecided_until_enough_seeds() {
    let folder = folder(&[("s.jsonc", &format!("// A comment.\n{}", read("tests/data/compare/storm.json")))]);
    let compare = |seeds: u32, status: i32, expected_text: &[&str]| {
        folder.run_ok(&format!("sweep s.jsonc --seeds {seeds} -o main"));
        folder.run_ok(&format!("sweep s.jsonc --seeds {seeds} -o pr --set clients.users.retries=3"));
        folder.assert_exit("compare main pr", status, expected_text)
    };
    compare(4, 0, &["Identical", "other seeds"]);
    // With 40 seeds, P99.9 already reveals the retry storms, but the rise in failures is not yet significant.
    compare(40, 1, &["Worse: get P99.9.", "undecided; seed 23: 61.9%, worst old ", "no change seen; at most +"]);
    let expected_text = [
        "main → pr: 80 seeds; clients.users.retries 0 → 3",
        "6.17% in 10 runs worse; seed 61: 95.8%",
        "6.17% fail worse; too many failures to measure",
        "6.17% fail worse; latency of successes rose",
    ];
    let screen = compare(80, 1, &expected_text);
    let replayed = crate::cli::ci_reports::run_shell(&folder, &screen[screen.find("dynamo-sim replay pr/").unwrap()..]);
    assert!(replayed.1.contains(&folder.table("pr/runs.csv")[60]["digest"]), "{replayed:?}");
    folder.assert_exit("compare pr main", 0, &["Better: failed operations"]);
}

#[test]
#[ignore = "slow"]
fn write_loss_in_one_of_twenty_runs_never_passes() {
    for (seeds, verdict, runs) in [(80, ChangeVerdict::Undecided, [0, 3]), (400, ChangeVerdict::Worse, [1, 20])] {
        let changes = compare_override("loss", ("cluster.replication.n", "1"), seeds);
        let lost = row(&changes, "lost writes");
        assert_eq!((lost.verdict, [lost.old_runs_with, lost.new_runs_with]), (verdict, runs.map(Some)));
        assert_eq!(changes.status(), Status::Violated, "fewer copies are worse, whatever the runs show");
    }
}

#[test]
fn settings_are_matched_by_their_values() {
    let folder = compare_fixture("loss");
    for (out, values) in [("a", "2,3"), ("b", "4,3,2"), ("c", "5,6")] {
        let axes = format!(r#"sweep.axes=[{{"name":"k","path":"clients.users.count","values":[{values}]}}]"#);
        folder.run_ok(&format!("sweep s.json --seeds 2 -o all/{out} --set {axes}"));
    }
    let added = folder.run_expecting("compare all/a all/b", 0);
    assert_line(&added, &["Identical"]);
    assert_line(&added, &["k=4", "not evaluated", "old results have no matching setting"]);
    assert_line(&folder.run_expecting("compare all/b all/a", 3), &["k=4: runs – – undecided", "missing in new"]);
    folder.assert_refused_with("compare all/a all/c", 2, &["all/a has k=2, k=3", "all/c has k=5, k=6"]);
    assert_line(&folder.run_expecting("compare all all/c", 3), &["multiple result directories", "all/a, all/b"]);
    folder.assert_refused_with("compare s.json all/c", 2, &["s.json:", "results directory"]);
    folder.write("all/a/journal.jsonl", "{}\n");
    folder.assert_refused("compare all/a all/b", 2, "journal.jsonl");
}

#[test]
#[ignore = "slow"]
fn compares_every_release_and_reports_missing_histograms() {
    let stored = |path: &str| Results::open(crate::common::released_path(path)).unwrap();
    let scenario = Scenario::load(crate::common::released_path("46b460d/stored.json")).unwrap();
    let (sweep, run) = (scenario.sweep().unwrap(), scenario.clone().set("sweep", "null").unwrap().run().unwrap());
    let lacks = |changes: &Changes| {
        changes.notes.iter().any(|note| note.starts_with("the old results have no per-run latency histograms"))
    };
    for (release, has_journal) in [
        ("be0eea6", false),
        ("1b82a3f", false),
        ("c970450", true),
        ("46b460d", true),
        ("a1474f7", true),
        ("1aa1273", true),
        ("2e1e0a6", true),
        ("191f355", true),
        ("a26844c", true),
        ("e9d9a48", true),
        ("a74fb5d", true),
        ("7936451", true),
        ("2f8d470", true),
        ("0565096", true),
        ("8be3a20", true),
        ("fd6296c", true),
    ] {
        let old = stored(&format!("{release}/sweep"));
        let changes = old.compare(&sweep).unwrap();
        assert_eq!(lacks(&changes), !has_journal, "{release}");
        assert_near(row(&changes, "stale reads").old, old.harms()[1].fraction, 1e-6);
        for changes in [changes, stored(&format!("{release}/run")).compare(&run).unwrap()] {
            assert_near(row(&changes, "get P50").old, row(&changes, "get P50").new.unwrap(), 0.5);
        }
    }
    let drills = scenario.drills(&["node-down=3s", "node-pause=2s"]).unwrap().scenario().sweep().unwrap();
    assert!(lacks(&stored("46b460d/drill").compare(&drills).unwrap()));
}

#[test]
fn drill_comparison_is_independent_of_run_duration() {
    let drill = |duration: &str| {
        let scenario = Scenario::from_text(
            r#"{ "version": 2, "warmup": "0s", "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 } },
              "clients": [ { "name": "users", "arrival": { "open": { "rate": "50/s" } }, "mix": { "get": 1 }, "timeout": "500ms" } ],
              "sweep": { "seeds": 5, "axes": [ { "name": "drill", "cases": true, "points": [
                { "label": "pause", "set": { "script": [ { "at": "1s", "for": "1s", "pause": { "nodes": "n1" } } ] } } ] } ] } }"#,
        );
        scenario.unwrap().set("duration", duration).unwrap()
    };
    let changes = drill("3s").sweep().unwrap().compare(&drill("12s").sweep().unwrap()).unwrap();
    assert_eq!(changes.statement(), "No change seen", "{changes:#?}");
    // The comparison covers the 2 s from the start of the pause to the end of the shorter run. Gets in the first 0.5 s
    // of the pause time out, which is a quarter of them. Gets in the rest of the pause wait 0 to 500 ms.
    assert_near(row(&changes, "failed operations").new, 0.25, 0.05);
    // Failed gets count as the slowest, so the median during the pause is near the longest successful wait.
    assert_near(row(&changes, "get P50").new, 500.0, 70.0);
    // With 240 ms each way, gets sent between 0.76 s and 1.74 s fail. That is 0.98 s of the 2.24 s from 0.76 s to the
    // end of the run.
    let far = drill("3s")
        .set("network.client", "240ms")
        .unwrap()
        .set("clients.users.arrival.open.spacing", "even")
        .unwrap()
        .sweep()
        .unwrap();
    assert_near(row(&far.compare(&far).unwrap(), "failed operations").new, 0.98 / 2.24, 0.025);
}
