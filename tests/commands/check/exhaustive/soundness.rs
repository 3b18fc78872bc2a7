//! What holds for any sound search, whatever its answers are. `STORY_SCENARIOS=1..300` sets the scenarios, and `DYNAMO_SIM`
//! the program.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Output};

use serde_json::Value as Json;

use super::generator;
use crate::common::{Folder, folder, printed, search_size, status, tested_program};

/// A search that needs more stories is too large.
const BUDGET: &str = "6000";

/// The fewest faults of a search that found none.
const MORE: u64 = 2;

fn run(place: &Folder, file: &Json, arguments: &[&str]) -> Output {
    place.write("a.json", file.to_string());
    let mut command = Command::new(tested_program());
    let output = command.args(arguments).args(["a.json", "-j", "1"]).current_dir(place.path()).output().unwrap();
    assert!(status(&output) <= 3, "{file}\n{}", printed(&output));
    output
}

/// The fewest faults, up to one, and what was not tried; or why there is no answer.
fn fewest(place: &Folder, file: &Json) -> Result<(u64, String), &'static str> {
    let output = run(place, file, &["check", "--exhaustive", "--faults", "1", "--budget", BUDGET, "--format", "json"]);
    let report: Json = serde_json::from_slice(&output.stdout).map_err(|_| "invalid")?;
    let finding = &report["findings"][0];
    let fewest = match (finding["faults"].as_u64(), finding["survives"].as_u64()) {
        (Some(faults), _) => faults,
        (None, Some(1)) => MORE,
        _ if finding["not_tested"].is_string() => MORE,
        _ => return Err("too large"),
    };
    Ok((fewest, report["faults"]["not_tried"].to_string()))
}

/// Changes that must not lower the fewest faults, each with whether it may raise them.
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
    let swapped = swaps.iter().fold(file.to_string(), |text, (one, other)| text.replace(one, other));
    // A lone session is in the first region, so the regions are not alike.
    let are_alike =
        !swapped.contains("region:") || file["clients"].as_array().unwrap().iter().all(|it| it["count"] != 1);
    let mut all = vec![("fewer kinds", without(0), true), ("fewer kinds", without(1), true)];
    all.push(("seed", with(&|file| file["seed"] = 77.into()), false));
    all.push(("names", serde_json::from_str(&swapped).unwrap(), false));
    all.retain(|(name, changed, _)| changed != file && (are_alike || *name != "names"));
    all
}

/// The script of a violation by random faults, if `shrink` has reduced one to one key and three operations.
fn small_violation(place: &Folder, file: &Json) -> Result<Vec<Json>, &'static str> {
    let output = run(place, file, &["check", "--seeds", "20", "--fail-fast", "1", "--format", "json"]);
    let report: Json = serde_json::from_slice(&output.stdout).unwrap();
    let seed = report["failing"][0]["seed"].as_u64().ok_or("no violation")?.to_string();
    let shrunk = run(
        place,
        file,
        &["shrink", "--chaos", "--seed", &seed, "--test", "--budget", "600", "-o", "b.json", "--force"],
    );
    let test = (status(&shrunk) == 0).then(|| serde_json::from_str::<Json>(&place.read("b.json")).unwrap());
    let test = test.ok_or("not shrunk")?;
    let mut script = test["script"].as_array().filter(|_| test["clients"].is_null()).ok_or("not shrunk")?.clone();
    script.retain(|step| !step["name"].as_str().is_some_and(|name| name.starts_with("control")));
    let operations: Vec<_> = script.iter().filter_map(operation).collect();
    let keys = BTreeSet::from_iter(operations.iter().map(|it| it["key"].as_str().or(it.as_str())));
    (operations.len() <= 3 && keys.len() == 1).then_some(script).ok_or("larger")
}

fn operation(step: &Json) -> Option<&Json> {
    ["get", "put", "delete", "update"].iter().find_map(|kind| step.get(kind))
}

fn faults_of(script: &[Json]) -> u64 {
    let of_step = |step: &Json| match (operation(step), step.get("crash").or(step.get("wipe")).or(step.get("pause"))) {
        (Some(request), _) => {
            request.to_string().matches("\"lost\"").count() + usize::from(request.get("reaches").is_some())
        }
        (_, Some(hit)) => hit.get("nodes").unwrap_or(hit).as_array().map_or(1, Vec::len),
        _ => 1,
    };
    script.iter().map(of_step).sum::<usize>() as u64
}

/// Whether a script needs something that a report names as not tried.
fn is_named(script: &[Json], not_tried: &str) -> bool {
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
fn the_fewest_faults_obey_the_relations_of_a_sound_search() {
    let (place, mut counts, mut breaches) = (folder(&[]), BTreeMap::<String, u32>::new(), Vec::new());
    let mut count = |what: String| *counts.entry(what).or_default() += 1;
    for number in generator::numbers(search_size(6, 20)) {
        let file = generator::scenario(number, false);
        let found = fewest(&place, &file);
        count(found.as_ref().map_or_else(|why| format!("scenarios: {why}"), |_| "scenarios: finished".into()));
        let Ok((least, not_tried)) = found else { continue };
        let mut breach = |what: String| {
            generator::show(&format!("{number}: {least} faults, but {what}\n{file}\n"));
            breaches.push(number);
        };
        for (name, changed, may_rise) in variants(&file) {
            let found = fewest(&place, &changed);
            count(format!("{name}: {}", found.as_ref().map_or_else(|why| *why, |_| "compared")));
            match found {
                Ok((other, _)) if other < least || other > least && !may_rise => {
                    breach(format!("{other} by {name}: {changed}"))
                }
                _ => {}
            }
        }
        let Ok(script) = small_violation(&place, &file).inspect_err(|why| count(format!("random: {why}"))) else {
            continue;
        };
        let is_missed = faults_of(&script) < least;
        count(format!("random: {}", if is_missed { "named as not tried" } else { "found" }));
        if is_missed && !is_named(&script, &not_tried) {
            breach(format!("random faults find {}", Json::from(script)));
        }
    }
    generator::show(&format!("{counts:#?}"));
    assert_eq!(breaches, [0; 0]);
    assert!(counts["random: found"] > 0 && counts["names: compared"] > 0);
}
