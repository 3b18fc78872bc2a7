//! Tests the rules for all advice: with a printed fix, fewer of the same seeds show the problem, the fix is as narrow
//! as possible, and it names whatever `compare` calls worse.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::exhaustive::generator::{print_progress, scenario_numbers};
use super::json_output;
use super::story_relations::draw_weak_scenario;
use crate::common::{Folder, TestRng, combined_output, copy_fixtures, folder, one_line, search_size, status};

fn set_options(fix: &Json) -> String {
    let set = fix["set"].as_object().unwrap().iter();
    String::from_iter(set.map(|(path, value)| format!(" --set {path}={}", value.as_str().unwrap())))
}

fn priced_measures(fix: &Json) -> BTreeSet<&str> {
    fix["effect"]["price"].as_array().unwrap().iter().map(|cost| cost["measure"].as_str().unwrap()).collect()
}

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
        let options = set_options(fix);
        let command = format!("{command}{options}");
        let changed = changed_reports.entry(options).or_insert_with(|| json_output(dir, &command));
        let after = affected_runs(changed);
        let runs_after = after.get(problem).copied().unwrap_or(0);
        assert!(runs_after < before[problem], "{command}: {problem}: {before:?}, then {after:?}");
        assert_eq!([&fix["effect"]["before"], &fix["effect"]["after"]], [before[problem], runs_after], "{command}");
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
    let screen = one_line(&dir.run_ok("check a.json --seeds 3"));
    assert!(screen.contains("w=quorum (3 → 0 of 3 runs), but it worsens stale reads ("), "{screen}");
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

/// Writes reach two of the three replicas in each region, so two local ones are enough for the group that reads one.
#[test]
#[ignore = "slow"]
fn fix_changes_only_the_affected_group_to_the_nearest_level() {
    let report = json_output(&copy_fixtures(&["check/advice"]), "check each-local-one.json --seeds 5");
    let fix = &report["explanation"]["fix"];
    assert_eq!(fix["set"], json!({ "clients.dash.r": "local_quorum" }));
    // The group now waits for a second replica, and the other group for nothing new.
    let price = priced_measures(fix);
    assert!(price.contains("get P50 of dash") && !price.contains("get P50 of api"), "{fix}");
}

/// With two of three nodes down for 1 s of 3, a strict quorum fails a third of 60 operations a second in each run.
#[test]
fn price_of_failures_is_in_operations() {
    let file = json!({
        "version": 2, "duration": "3s", "settle": "2s", "expect": ["no_stale_reads"],
        "cluster": { "nodes": 3, "versioning": "dotted", "detector": "perfect", "hints": "off", "read_repair": "off",
            "replication": { "r": 1, "w": 1, "quorum": "strict" } },
        "clients": [{ "rate": "60/s", "keys": 5, "mix": { "get": 1, "update": 1 }, "timeout": "100ms" }],
        "script": [{ "at": "1s", "for": "1s", "crash": ["n2", "n3"] }],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let fix = json_output(&dir, "check a.json --seeds 5")["explanation"]["fix"].take();
    let failed = &fix["effect"]["grown"]["failed_operations"];
    let [before, after] = ["before", "after"].map(|side| failed[side].as_u64().unwrap());
    assert!((240..480).contains(&after), "{fix}");
    let screen = one_line(&dir.run_expecting("check a.json --seeds 5", 1));
    assert!(screen.contains(&format!("failed operations ({before} → {after})")), "{screen}");
}

/// `r=quorum` helps in the first 20 seeds, but a sloppy quorum can still miss a write.
#[test]
#[ignore = "slow"]
fn fix_is_complete_only_if_all_failing_seeds_pass() {
    let dir = copy_fixtures(&["check/advice"]);
    let command = "check riak-r1.json --seeds 80";
    let fix = json_output(&dir, command)["explanation"]["fix"].take();
    let failing = json_output(&dir, &format!("{command}{}", set_options(&fix)))["seeds"]["failing"].take();
    let is_called_complete = fix["effect"]["after"] == 0 && fix["effect"]["still_failing"].is_null();
    assert_eq!(is_called_complete, failing == 0, "{fix}");
}

/// The tombstones are the cause, and keeping them fails no operation, as a strict quorum would.
#[test]
#[ignore = "slow"]
fn complete_fix_is_preferred_to_a_partial_one() {
    let report = json_output(&copy_fixtures(&["check/advice"]), "check riak-reap.json --seeds 20");
    let fix = &report["explanation"]["fix"];
    assert_eq!(fix["effect"]["after"], 0, "{fix}");
}

#[test]
#[ignore = "slow"]
fn test_of_a_lost_disk_passes_with_its_fix() {
    let dir = copy_fixtures(&["check/advice"]);
    dir.run_ok("shrink scylla-one-disk.json --chaos --seed 1 --test -o t.json");
    dir.run_expecting("run t.json --set sweep.seeds=5 -o before", 1);
    dir.run_ok("run t.json --set sweep.seeds=5 --set w=quorum -o after");
}

#[test]
#[ignore = "slow"]
fn test_with_replicas_per_region_has_a_diagram() {
    let dir = copy_fixtures(&["check/advice"]);
    dir.run_ok("shrink each-local-one.json --chaos --seed 1 --test -o t.json");
    assert!(dir.read("t.svg").contains("<svg"));
}

/// Returns the measures that `compare` calls worse with a fix. A check with `--as-is` has the runs of a sweep.
fn worse_measures(dir: &Folder, fix: &Json) -> BTreeSet<String> {
    dir.run("sweep a.json --seeds 10 -o old");
    dir.run(&format!("sweep a.json --seeds 10 -o new{}", set_options(fix)));
    let comparison = json_output(dir, "compare old new");
    let rows = comparison["rows"].as_array().unwrap().iter().filter(|row| row["verdict"] == "worse");
    rows.map(|row| row["measure"].as_str().unwrap().to_string()).collect()
}

/// Returns whether the regression test of `seed` fails without the fix and passes with it, or says that it cannot.
fn is_test_honest(dir: &Folder, seed: &Json, fix: &Json) -> bool {
    let shrunk = combined_output(&dir.run(&format!("shrink a.json --seed {seed} --test --budget 400 -o test.json")));
    let run = |options: &str| status(&dir.run(&format!("run test.json --force{options}")));
    let has_caveat = ["the test ", "the cause may have changed"].iter().any(|caveat| shrunk.contains(caveat));
    run("") == 1 && (run(&set_options(fix)) == 0 || has_caveat)
}

#[test]
#[ignore = "slow: a search"]
fn fix_of_a_drawn_failure_has_its_whole_price_and_turns_its_test_green() {
    let wanted = search_size(5, 50);
    let mut fixes = 0;
    let mut findings = Vec::new();
    for number in scenario_numbers(5 * wanted) {
        let mut file = draw_weak_scenario(&mut TestRng::new(number));
        file["duration"] = "4s".into();
        // Without `check`'s additions, faults are too rare for so short a run.
        file["chaos"] = json!({ "crash": { "every": "1s", "for": "700ms" }, "cut": { "every": "1s", "for": "500ms" } });
        if file["clients"][0]["mix"]["put"].is_null() {
            let readers = json!({ "name": "readers", "rate": "30/s", "keys": 10, "mix": { "get": 1 } });
            file["clients"].as_array_mut().unwrap().push(readers);
        }
        let dir = folder(&[("a.json", &file.to_string())]);
        let report = json_output(&dir, "check a.json --as-is --seeds 10");
        let fix = &report["explanation"]["fix"];
        if fix.is_null() {
            continue;
        }
        print_progress(&format!("{number}: {} {:?}", fix["set"], priced_measures(fix)));
        let unnamed =
            Vec::from_iter(worse_measures(&dir, fix).into_iter().filter(|row| !priced_measures(fix).contains(&**row)));
        if !unnamed.is_empty() {
            findings.push(format!("{number}: the price lacks {unnamed:?}: {file}"));
        }
        if fix["effect"]["is_complete"] == true && !is_test_honest(&dir, &report["failing"][0]["seed"], fix) {
            findings.push(format!("{number}: the test does not follow the fix {}: {file}", fix["set"]));
        }
        fixes += 1;
        if fixes == wanted {
            break;
        }
    }
    assert!(findings.is_empty() && fixes == wanted, "{fixes} fixes: {findings:#?}");
}
