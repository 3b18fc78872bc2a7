//! Tests that each `ViolatedPrecondition` (a violated precondition of a guarantee) has an example that violates the property.
//!
//! The examples are the rows of `tests/data/witnesses.json`. In each row, `set` has the overrides that add the threat
//! to the base scenario, and `violates` lists the properties that the run then violates. `with` names a second threat
//! if the first cannot occur alone. `none` says why a threat has no example.

use std::collections::BTreeSet;

use dynamo_sim::{Property, Scenario, Status};
use serde_json::{Value as Json, json};

use crate::common::read_json;

const HARM_PROPERTIES: [Property; 4] =
    [Property::NoLostAcknowledgedWrites, Property::Regular, Property::ReadYourWrites, Property::MergesKeepItems];

fn names(list: &Json) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Json::as_str)
}

#[test]
fn every_precondition_has_an_example_or_exemption() {
    let file = read_json("tests/data/witnesses.json");
    let rows = file["threats"].as_array().unwrap().iter();
    let listed =
        rows.flat_map(|row| names(&row["violates"]).map(|property| (property, row["threat"].as_str().unwrap())));
    let expected =
        HARM_PROPERTIES.iter().flat_map(|property| property.threats().map(|threat| (property.name(), threat.name())));
    assert_eq!(BTreeSet::from_iter(listed), BTreeSet::from_iter(expected));
}

#[test]
#[ignore = "slow"]
fn each_example_violates_only_its_own_precondition() {
    let file = read_json("tests/data/witnesses.json");
    for row in file["threats"].as_array().unwrap().iter().filter(|row| row["none"].is_null()) {
        let expect: Json = names(&row["violates"]).map(|name| json!({ "property": name, "must": "break" })).collect();
        let base = Scenario::from_text(&file["base"].to_string()).unwrap().set("expect", expect.to_string()).unwrap();
        let fields = row["set"].as_object().unwrap().iter();
        let run =
            fields.fold(base, |scenario, (path, value)| scenario.set(path, value.to_string()).unwrap()).run().unwrap();
        assert_eq!(run.status(), Status::Passed, "{row}");
        let summary: Json = serde_json::from_slice(&run.file("summary.json").unwrap()).unwrap();
        for property in names(&row["violates"]) {
            let guarantee =
                summary["guarantees"].as_array().unwrap().iter().find(|entry| entry["property"] == property);
            let kinds = guarantee.unwrap()["reasons"].as_array().unwrap().iter().map(|reason| &reason["kind"]);
            assert_eq!(kinds.filter(|kind| **kind != row["with"]).collect::<Vec<_>>(), [&row["threat"]], "{row}");
        }
    }
}
