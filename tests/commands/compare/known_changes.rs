//! Tests `compare`, `check` and `drill` on configuration changes that are known to be bad or harmless.
//!
//! In `tests/data/compare/planted/changes.json`, `given` applies to both scenarios and `change` only to the new one.
//! `check` names a harm that the change must increase, and `drill` names a drill that must reveal the change.

use dynamo_sim::{CheckOptions, Scenario, Status};
use serde_json::Value as Json;

use crate::common::{read_json, root};

fn with(scenario: Scenario, fields: &Json) -> Scenario {
    let fields = fields.as_object().into_iter().flatten();
    fields.fold(scenario, |scenario, (path, value)| scenario.set(path, value.to_string()).unwrap())
}

fn old_and_new(given: &Json, change: &Json) -> [Scenario; 2] {
    let old = with(Scenario::load(root().join("tests/data/compare/planted/base.json")).unwrap(), given);
    [old.clone(), with(old, change)]
}

/// Returns each entry of `list` in `changes.json`, with its old and new scenario.
fn planted(list: &str) -> Vec<(Json, [Scenario; 2])> {
    let sides = |row: &Json| (row.clone(), old_and_new(&row["given"], &row["change"]));
    read_json("tests/data/compare/planted/changes.json")[list].as_array().unwrap().iter().map(sides).collect()
}

/// Compares each pair of scenarios, and concatenates the reports of the comparisons that end with `status`.
fn ending_with(status: Status, rows: impl IntoIterator<Item = [Scenario; 2]>) -> String {
    let comparisons = rows.into_iter().map(|[old, new]| old.sweep().unwrap().compare(&new.sweep().unwrap()).unwrap());
    comparisons.filter(|changes| changes.status() == status).map(|changes| changes.details(120)).collect()
}

#[test]
#[ignore = "slow"]
fn compare_passes_no_known_bad_config_change_and_fails_no_harmless_one() {
    for (list, rows, wrong) in [("bad", 28, Status::Passed), ("harmless", 8, Status::Violated)] {
        let entries = planted(list);
        assert_eq!(entries.len(), rows);
        let reports = ending_with(wrong, entries.into_iter().map(|(_, sides)| sides));
        assert!(reports.is_empty(), "{reports}");
    }
}

#[test]
#[ignore = "slow"]
fn check_and_drill_detect_the_anomalies_caused_by_known_bad_config_changes() {
    let mut as_is = CheckOptions::default();
    as_is.as_is = true;
    for (row, sides) in planted("bad") {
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
            assert_ne!(ending_with(Status::Violated, [drills]), "", "{row}");
        }
    }
}
