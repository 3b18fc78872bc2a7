//! Metamorphic tests of `check --exhaustive`: relations that any sound search satisfies, whatever its results.
//!
//! `STORY_SCENARIOS=1..300` selects the scenarios, and `DYNAMO_SIM` the binary.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Output};

use serde_json::Value as Json;

use super::generator;
use crate::common::{Folder, combined_output, folder, search_size, status, tested_program};

/// A search with one fault that needs more executions than this is skipped as too large.
const BUDGET: u64 = 6000;

fn run(dir: &Folder, file: &Json, arguments: &[&str]) -> Output {
    dir.write("a.json", file.to_string());
    let mut command = Command::new(tested_program());
    let output = command.args(arguments).args(["a.json", "-j", "1"]).current_dir(dir.path()).output().unwrap();
    assert!(status(&output) <= 3, "{file}\n{}", combined_output(&output));
    output
}

/// Returns the minimum fault count and the untried faults, or the reason there is no result. The count is `limit + 1`
/// if `limit` faults violate nothing.
fn min_faults(dir: &Folder, file: &Json, limit: u64) -> Result<(u64, String), &'static str> {
    let (faults, budget) = (limit.to_string(), (BUDGET * limit * limit).to_string());
    let output =
        run(dir, file, &["check", "--exhaustive", "--faults", &faults, "--budget", &budget, "--format", "json"]);
    let report: Json = serde_json::from_slice(&output.stdout).map_err(|_| "invalid")?;
    let finding = &report["findings"][0];
    let fewest = match (finding["faults"].as_u64(), finding["survives"].as_u64()) {
        (Some(faults), _) => faults,
        (None, Some(survived)) if survived == limit => limit + 1,
        _ if finding["not_tested"].is_string() => limit + 1,
        _ => return Err("too large"),
    };
    Ok((fewest, report["faults"]["not_tried"].to_string()))
}

/// Returns variants of `file` that must not lower the minimum fault count, as `(name, scenario, may_raise_it)`.
fn variants(file: &Json) -> Vec<(&'static str, Json, bool)> {
    let with = |change: &dyn Fn(&mut Json)| {
        let mut changed = file.clone();
        change(&mut changed);
        changed
    };
    let without = |number: usize| {
        with(&|file| {
            let class = file["chaos"]["faults"].as_array_mut().unwrap().remove(number);
            file["chaos"].as_object_mut().unwrap().remove(class.as_str().unwrap());
        })
    };
    let swaps = [("\"n1\"", "\"n2\""), ("rack:r1", "rack:r2"), ("region:east", "region:west")];
    let swapped = swaps.iter().fold(file.to_string(), |text, (from, to)| text.replace(from, to));
    // Swapping the regions gives an equivalent scenario only if no client group has a single session, because a single
    // session always runs in the first region.
    let are_alike =
        !swapped.contains("region:") || file["clients"].as_array().unwrap().iter().all(|group| group["count"] != 1);
    let mut cases = vec![("fewer kinds", without(0), true), ("fewer kinds", without(1), true)];
    cases.push(("seed", with(&|file| file["seed"] = 77.into()), false));
    cases.push(("names", serde_json::from_str(&swapped).unwrap(), false));
    cases.retain(|(name, changed, _)| changed != file && (are_alike || *name != "names"));
    cases
}

/// Finds a violation with random faults. Returns its script if `shrink` reduces it to one key and at most three
/// operations.
fn shrink_random_violation(dir: &Folder, file: &Json) -> Result<Vec<Json>, &'static str> {
    let output = run(dir, file, &["check", "--seeds", "20", "--fail-fast", "1", "--format", "json"]);
    let report: Json = serde_json::from_slice(&output.stdout).unwrap();
    let seed = report["failing"][0]["seed"].as_u64().ok_or("no violation")?.to_string();
    let shrunk =
        run(dir, file, &["shrink", "--chaos", "--seed", &seed, "--test", "--budget", "600", "-o", "b.json", "--force"]);
    let test = (status(&shrunk) == 0).then(|| serde_json::from_str::<Json>(&dir.read("b.json")).unwrap());
    let test = test.ok_or("not shrunk")?;
    let mut script = test["script"].as_array().filter(|_| test["clients"].is_null()).ok_or("not shrunk")?.clone();
    script.retain(|step| !step["name"].as_str().is_some_and(|name| name.starts_with("control")));
    let operations: Vec<_> = script.iter().filter_map(operation).collect();
    let keys = BTreeSet::from_iter(operations.iter().map(|request| request["key"].as_str().or(request.as_str())));
    (operations.len() <= 3 && keys.len() == 1).then_some(script).ok_or("larger")
}

fn operation(step: &Json) -> Option<&Json> {
    ["get", "put", "delete", "update"].iter().find_map(|kind| step.get(kind))
}

fn count_faults(script: &[Json]) -> u64 {
    let step_faults =
        |step: &Json| match (operation(step), step.get("crash").or(step.get("wipe")).or(step.get("pause"))) {
            (Some(request), _) => {
                request.to_string().matches("\"lost\"").count() + usize::from(request.get("reaches").is_some())
            }
            (_, Some(hit)) => hit.get("nodes").unwrap_or(hit).as_array().map_or(1, Vec::len),
            _ => 1,
        };
    script.iter().map(step_faults).sum::<usize>() as u64
}

/// Returns whether `script` needs a fault that the report lists as not tried.
fn needs_untried_fault(script: &[Json], not_tried: &str) -> bool {
    let is_partial = |step: &Json| step["cut"].get("from").is_some() || step["name"].to_string().contains("bridge");
    let has = |action: &str| script.iter().filter(|step| step.get(action).is_some()).count();
    let needs = [
        ("one-way", script.iter().any(is_partial)),
        ("duplicated", script.iter().any(|step| step.to_string().contains("duplicate"))),
        ("orders", has("join") > 0),
    ];
    needs.iter().any(|(words, is_needed)| *is_needed && not_tried.contains(words))
}

#[test]
#[ignore = "slow: a search"]
fn minimum_fault_counts_satisfy_sound_search_relations() {
    let (dir, mut counts, mut breaches) = (folder(&[]), BTreeMap::<String, u32>::new(), Vec::new());
    let mut count = |what: String| *counts.entry(what).or_default() += 1;
    for number in generator::scenario_numbers(search_size(6, 20)) {
        let file = generator::scenario(number, false);
        let found = min_faults(&dir, &file, 1);
        count(found.as_ref().map_or_else(|why| format!("scenarios: {why}"), |_| "scenarios: finished".into()));
        let Ok((minimum, not_tried)) = found else { continue };
        let mut breach = |what: String| {
            generator::print_progress(&format!("{number}: {minimum} faults, but {what}\n{file}\n"));
            breaches.push(number);
        };
        for (name, changed, may_rise) in variants(&file) {
            let found = min_faults(&dir, &changed, 1);
            count(format!("{name}: {}", found.as_ref().map_or_else(|why| *why, |_| "compared")));
            match found {
                Ok((other, _)) if other < minimum || other > minimum && !may_rise => {
                    breach(format!("{other} by {name}: {changed}"))
                }
                _ => {}
            }
        }
        let Ok(script) = shrink_random_violation(&dir, &file).inspect_err(|why| count(format!("random: {why}"))) else {
            continue;
        };
        let faults = count_faults(&script);
        let is_missed = if faults == 2 && minimum == 2 {
            let deeper = min_faults(&dir, &file, 2);
            count(format!("two faults: {}", deeper.as_ref().map_or_else(|why| *why, |_| "compared")));
            deeper.is_ok_and(|(minimum, _)| minimum > 2)
        } else {
            faults < minimum
        };
        count(format!("random: {}", if is_missed { "named as not tried" } else { "found" }));
        if is_missed && !needs_untried_fault(&script, &not_tried) {
            breach(format!("random faults find {}", Json::from(script)));
        }
    }
    generator::print_progress(&format!("{counts:#?}"));
    assert_eq!(breaches, [0; 0]);
    assert!(counts["random: found"] > 0 && counts["names: compared"] > 0);
}
