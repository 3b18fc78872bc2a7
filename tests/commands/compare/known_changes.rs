//! Tests `compare`, `check` and `drill` on configuration changes that are known to be bad or harmless.
//!
//! In `tests/data/compare/planted/changes.json`, `given` applies to both scenarios and `change` only to the new one.
//! `check` names a harm that the change must increase, and `drill` names a drill that must reveal the change.

use dynamo_sim::{CheckOptions, Scenario, Status};
use serde_json::Value as Json;

use crate::common::{read_json, root};

fn with_overrides(scenario: Scenario, fields: &Json) -> Scenario {
    let fields = fields.as_object().into_iter().flatten();
    fields.fold(scenario, |scenario, (path, value)| scenario.set(path, value.to_string()).unwrap())
}

fn old_and_new(given: &Json, change: &Json) -> [Scenario; 2] {
    let old = with_overrides(Scenario::load(root().join("tests/data/compare/planted/base.json")).unwrap(), given);
    [old.clone(), with_overrides(old, change)]
}

/// Returns each entry of `list` in `changes.json`, with its old and new scenario.
fn load_changes(list: &str) -> Vec<(Json, [Scenario; 2])> {
    let sides = |row: &Json| (row.clone(), old_and_new(&row["given"], &row["change"]));
    read_json("tests/data/compare/planted/changes.json")[list].as_array().unwrap().iter().map(sides).collect()
}

/// Compares each pair of scenarios, and concatenates the reports of the comparisons that end with `status`.
fn reports_with_status(status: Status, rows: impl IntoIterator<Item = [Scenario; 2]>) -> String {
    let comparisons = rows.into_iter().map(|[old, new]| old.sweep().unwrap().compare(&new.sweep().unwrap()).unwrap());
    comparisons.filter(|changes| changes.status() == status).map(|changes| changes.details(120)).collect()
}

#[test]
#[ignore = "slow"]
fn bad_changes_never_pass_and_harmless_never_fail() {
    for (list, rows, wrong) in [("bad", 28, Status::Passed), ("harmless", 8, Status::Violated)] {
        let entries = load_changes(list);
        assert_eq!(entries.len(), rows);
        let reports = reports_with_status(wrong, entries.into_iter().map(|(_, sides)| sides));
        assert!(reports.is_empty(), "{reports}");
    }
}

#[test]
#[ignore = "slow"]
fn check_and_drill_detect_known_bad_changes() {
    let mut as_is = CheckOptions::default();
    as_is.as_is = true;
    for (row, sides) in load_changes("bad") {
        if let Some(kind) = row["check"].as_str() {
            let [old, new] = sides.map(|side| {
                let check = side.seeds(1..=2).check_with(&as_is).unwrap();
                check.harms().iter().find(|harm| harm.kind.key() == kind).map_or(0, |harm| harm.total)
            });
            assert!(new > 4 * old, "{row}: {old} → {new}");
        }
        if let Some(drill) = row["drill"].as_str() {
            // A drill injects its own fault.
            let mut given = row["given"].clone();
            given.as_object_mut().unwrap().remove("script");
            let drills = old_and_new(&given, &row["change"]).map(|side| {
                let light = side.set("clients.app.arrival.open.rate", "20/s").unwrap();
                light.drills(&["none=1s", drill]).unwrap().scenario().clone().seeds(1..=5)
            });
            assert_ne!(reports_with_status(Status::Violated, [drills]), "", "{row}");
        }
    }
}
