//! Tests the rule for all advice: with a printed fix, fewer of the same seeds show the problem, and the fix names
//! what it makes worse.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::exhaustive::generator::{print_progress, scenario_numbers};
use super::json_output;
use super::story_relations::draw_weak_scenario;
use crate::common::{Folder, TestRng, copy_fixtures, folder, search_size};

/// Returns the number of runs with each harm, and under `failing` the number of failing seeds.
fn affected_runs(report: &Json) -> BTreeMap<&str, u64> {
    let harms = report["harms"].as_array().unwrap().iter();
    let harms = harms.map(|harm| (harm["kind"].as_str().unwrap(), harm["runs_with"].as_u64().unwrap()));
    harms.chain([("failing", report["seeds"]["failing"].as_u64().unwrap())]).collect()
}

/// Applies each fix in the report of `command`, and asserts that it meets the rule. Returns the number of fixes.
fn assert_fixes_help(dir: &Folder, command: &str, report: &Json) -> usize {
    let harms = report["harms"].as_array().unwrap().iter();
    let harm_fixes = harms.map(|harm| (harm["kind"].as_str().unwrap(), &harm["gone_with"]));
    let mut fixes = Vec::from_iter(harm_fixes.chain([("failing", &report["explanation"]["fix"])]));
    fixes.retain(|(_, fix)| !fix.is_null());

    let before = affected_runs(report);
    let mut changed_reports = BTreeMap::new();
    for (problem, fix) in &fixes {
        let set = fix["set"].as_object().unwrap().iter();
        let options = String::from_iter(set.map(|(path, value)| format!(" --set {path}={}", value.as_str().unwrap())));
        let command = format!("{command}{options}");
        let changed = changed_reports.entry(options).or_insert_with(|| json_output(dir, &command));
        let after = affected_runs(changed);
        let runs_after = after.get(problem).copied().unwrap_or(0);
        assert!(runs_after < before[problem], "{command}: {problem}: {before:?}, then {after:?}");
        assert_eq!([&fix["effect"]["before"], &fix["effect"]["after"]], [before[problem], runs_after], "{command}");
        for (harm, runs) in after.iter().filter(|(name, _)| **name != "failing") {
            let runs_before = before.get(harm).copied().unwrap_or(0);
            let price = if *runs > runs_before { json!({ "before": runs_before, "after": runs }) } else { Json::Null };
            assert_eq!(fix["effect"]["worsened"][harm], price, "{command}: {harm}");
        }
    }
    fixes.len()
}

/// R = 1 and W = 3 overlap, but R = 1 and W = 2 do not. A crash fails every write at W = 3, and none at W = 2.
#[test]
fn fix_that_breaks_the_overlap_of_quorums_names_its_price() {
    let file = json!({
        "version": 2, "duration": "2s", "settle": "2s", "script": [{ "at": "1s", "for": "2s", "crash": "n3" }],
        "cluster": { "nodes": 3, "versioning": "dotted", "detector": "perfect",
            "replication": { "r": 1, "w": 3, "quorum": "strict" } },
        "clients": [{ "count": 2, "arrival": { "closed": { "think": "50ms" } }, "mix": { "get": 1, "put": 1 } }],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let fix = json_output(&dir, "check a.json --seeds 3")["harms"][0]["gone_with"].take();
    assert_eq!(fix["set"], json!({ "cluster.replication.w": "quorum" }));
    assert!(fix["effect"]["lost_guarantees"].as_array().unwrap().contains(&json!("regular")), "{fix}");
    dir.assert_exit("check a.json --seeds 3", 0, &["w=quorum (3 → 0 of 3 runs), but it gives up", "regular"]);
}

#[test]
#[ignore = "slow"]
fn advice_for_write_all_and_for_retries_meets_the_rule() {
    let dir = copy_fixtures(&["check/stories"]);
    for command in ["check one-all.json --seeds 10", "check retry-lin.json --seeds 20"] {
        assert_fixes_help(&dir, command, &json_output(&dir, command));
    }
}

#[test]
#[ignore = "slow: a search"]
fn each_fix_of_a_drawn_failure_meets_the_rule() {
    const COMMAND: &str = "check a.json --seeds 20";
    let wanted = search_size(10, 100);
    let mut failures = 0;
    let mut fixes = 0;
    for number in scenario_numbers(3 * wanted) {
        let mut file = draw_weak_scenario(&mut TestRng::new(number));
        file["duration"] = "4s".into();
        let dir = folder(&[("a.json", &file.to_string())]);
        let report = json_output(&dir, COMMAND);
        print_progress(&format!("{number}: {file}"));
        fixes += assert_fixes_help(&dir, COMMAND, &report);
        failures += u64::from(report["seeds"]["failing"] != 0);
        if failures == wanted {
            break;
        }
    }
    print_progress(&format!("{failures} failures, {fixes} fixes"));
    assert!(failures == wanted && fixes as u64 >= wanted / 2, "{failures} failures, {fixes} fixes");
}

/// Every run has failed reads, because R = N. Raising W makes writes fail too.
#[test]
#[ignore = "slow"]
fn fix_names_a_harm_that_grows_within_its_runs() {
    let file = json!({
        "version": 2, "duration": "5s", "settle": "30s", "expect": ["no_lost_acknowledged_writes"],
        "cluster": { "nodes": 6, "racks": 3, "storage": { "flush": "3s" },
            "replication": { "n": 2, "r": 2, "w": 1, "quorum": "strict" } },
        "clients": [{ "count": 3, "rate": "30/s", "keys": 200, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "1s", "for": "1s", "crash": "rack:r2" },
            { "at": "1800ms", "for": "1s", "crash": { "nodes": "rack:r1", "disk": "tail_lost" } }],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let fix = json_output(&dir, "check a.json --seeds 10")["explanation"]["fix"].take();
    assert_eq!(fix["set"], json!({ "cluster.replication.w": "quorum" }));
    let failed = ["before", "after"].map(|side| fix["effect"]["grown"]["failed_operations"][side].as_f64());
    // Half of the operations are puts, which now need both replicas, as gets do.
    let ratio = failed[1].expect("it has grown") / failed[0].unwrap();
    assert!((1.6..2.4).contains(&ratio), "{fix}");
}

/// A read returns a put that has reached one replica, and the next read misses it. Other delays hide the violation, so
/// no control run has it, and there is no stale read whose fix could be borrowed.
#[test]
#[ignore = "slow"]
fn blocking_read_repair_is_offered_for_a_rare_partial_write() {
    let file = json!({
        "version": 2, "duration": "8s", "chaos": ["crash", "cut", "link"], "expect": ["monotonic_reads"],
        "cluster": { "nodes": 3, "versioning": "last_write_wins", "replication": { "quorum": "strict" } },
        "clients": [{ "name": "app", "count": 6, "arrival": { "closed": { "think": "5ms" } }, "keys": 2,
            "mix": { "get": 4, "put": 1 } }],
    });
    let report = json_output(&folder(&[("a.json", &file.to_string())]), "check a.json --seeds 5..5");
    assert_eq!(report["explanation"]["fix"]["set"], json!({ "cluster.read_repair.mode": "blocking" }));
}
