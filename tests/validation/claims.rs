//! Checks the ledger of claims, `docs/claims.json`: each row has a verdict, the scenarios and tests it cites exist and
//! agree with it, and scripted scenarios meet their expectations. `scripts/scenarios.sh` runs the longer scenarios.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Output;

use dynamo_sim_results::files::sorted_entries;
use serde_json::Value as Json;

use crate::common::{combined_output, folder, read, read_json, root, run};

/// Number of claims for each ID prefix.
const CLAIM_COUNTS: [(&str, usize); 8] =
    [("A", 16), ("B", 18), ("C", 10), ("Q", 22), ("V", 14), ("H", 13), ("G", 10), ("M", 6)];

/// Claims about terminology, which no run can decide.
const UNTESTABLE_CLAIMS: [&str; 1] = ["G8"];

fn string_field<'j>(row: &'j Json, field: &str) -> &'j str {
    row[field].as_str().unwrap_or_else(|| panic!("{field} of {row} is text"))
}

fn as_slice(value: &Json) -> &[Json] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn load_claims() -> Vec<Json> {
    as_slice(&read_json("docs/claims.json")).to_vec()
}

/// Returns all scenarios with their paths relative to the repository root.
fn scenarios() -> Vec<(String, Json)> {
    let folders = ["scenarios", "scenarios/claims"];
    let names = folders.iter().flat_map(|folder| {
        let entries = sorted_entries(&root().join(folder)).expect("the folder is there");
        entries.into_iter().filter(|name| name.ends_with(".json")).map(move |name| format!("{folder}/{name}"))
    });
    names.map(|path| (path.clone(), read_json(&path))).collect()
}

#[test]
fn ledger_has_one_complete_row_per_claim_in_order() {
    let expected: Vec<String> = CLAIM_COUNTS
        .iter()
        .flat_map(|(letter, count)| (1..=*count).map(move |number| format!("{letter}{number}")))
        .collect();
    let ledger = load_claims();
    let ids: Vec<&str> = ledger.iter().map(|row| string_field(row, "id")).collect();
    assert_eq!(ids, expected);
    for row in &ledger {
        for field in ["claim", "where", "because"] {
            assert!(!string_field(row, field).is_empty(), "{field} of {} says something", string_field(row, "id"));
        }
        let is_shown = !as_slice(&row["by"]).is_empty();
        assert_eq!(is_shown, !UNTESTABLE_CLAIMS.contains(&string_field(row, "id")), "{row}");
    }
}

#[test]
fn ledger_verdicts_match_cited_scenarios() {
    let mut scenario_verdicts: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    for (path, scenario) in scenarios() {
        let decided: BTreeSet<&str> =
            as_slice(&scenario["expect"]).iter().filter_map(|e| e["claim"].as_str()).collect();
        let claimed = scenario["claims"].as_object().cloned().unwrap_or_default();
        for (id, verdict) in &claimed {
            assert!(decided.contains(id.as_str()), "an expectation of {path} decides {id}");
            let verdict = verdict.as_str().expect("a verdict is a word").replace('_', " ");
            scenario_verdicts.entry(id.clone()).or_default().insert(path.clone(), verdict);
        }
    }
    for row in load_claims() {
        let (id, verdict) = (string_field(&row, "id"), string_field(&row, "verdict"));
        assert!(["holds", "holds if", "fails"].contains(&verdict), "{id}: {verdict}");
        let mut cited = BTreeMap::new();
        for citation in as_slice(&row["by"]).iter().map(|citation| citation.as_str().expect("a path is text")) {
            match citation.split_once("::") {
                Some((file, test)) => {
                    assert!(read(file).contains(&format!("fn {test}(")), "{id}: {citation} is a test")
                }
                None => drop(cited.insert(citation.to_string(), verdict.to_string())),
            }
        }
        assert_eq!(cited, scenario_verdicts.remove(id).unwrap_or_default(), "{id}: ledger, then scenarios");
    }
    assert!(scenario_verdicts.is_empty(), "claims without a row: {scenario_verdicts:?}");
}

#[test]
#[ignore = "slow"]
fn each_ledger_metric_has_expectation_in_cited_scenario() {
    for row in load_claims() {
        let paths = as_slice(&row["by"]).iter().filter_map(Json::as_str).filter(|by| !by.contains("::"));
        let mut metrics = BTreeSet::new();
        for expectation in paths.flat_map(|path| crate::common::load_file(path, &[]).base.expect) {
            metrics.extend([expectation.metric, expectation.versus.and_then(|versus| versus.metric)]);
        }
        for number in as_slice(&row["numbers"]).iter().map(|number| number.as_str().expect("a metric is text")) {
            assert!(metrics.contains(&Some(number.to_string())), "{}: {number}", string_field(&row, "id"));
        }
    }
}

fn simulate(path: &str, more: &[&str], out: &Path) -> Output {
    run(&[&["run", path, "--force", "-j", "1", "--out", &out.to_string_lossy()], more].concat(), root())
}

#[test]
#[ignore = "slow"]
fn scripted_claim_scenarios_meet_expectations() {
    let out = folder(&[]);
    let mut simulated = 0;
    for (path, scenario) in scenarios() {
        let is_script = scenario.get("clients").is_none() && scenario.get("script").is_some();
        let is_short = scenario["sweep"].get("seeds").is_none();
        if scenario.get("claims").is_none() || !is_script || !is_short {
            continue;
        }
        let run = simulate(&path, &[], out.path());
        assert_eq!(run.status.code(), Some(0), "{path}:\n{}", combined_output(&run));
        simulated += 1;
    }
    assert!(simulated >= 40, "only {simulated} scripts were played");
}

/// Scenarios, each with an override that falsifies its claim or makes a false claim true.
const FALSIFYING_OVERRIDES: [(&str, &str); 30] = [
    ("a1-a2-list-and-context", "script.blind.put.context=with-context"),
    ("a5-q22-when-writes-fail", "cluster.replication.stand_in_acks=ignore"),
    ("b1-place-of-cart-123", "cluster.placement.hash=murmur3"),
    ("b5-two-tokens-one-copy", "keys.K.at=95deg"),
    ("b7-figure-2-ranges", "cluster.placement.boundary=after"),
    ("b15-too-few-racks", "cluster.placement.spread=nodes"),
    ("c4-who-may-lead", "script.p4.put.via=A"),
    ("c7-states-of-a-request", "cluster.read_repair=off"),
    ("c8-c9-all-are-asked", r#"cluster.replication={"n":2,"r":1,"w":1}"#),
    ("c10-walk-through-of-a-write", "script.put.put.via=A"),
    ("g3-g7-who-hears-of-a-death", "cluster.detector=perfect"),
    ("g9-one-round-drawn", "script.N2-N4.at=12500ms"),
    ("h2-then-b-and-c", r#"script.put.put={"key":"K","value":"v1","via":"B","w":1,"reaches":["B"]}"#),
    ("h3-the-hint-goes-outside", "cluster.replication.quorum=strict"),
    ("h4-stand-in-dies-first", "script.disk-C.crash.disk=kept"),
    ("h5-life-of-a-hint", "script.answers-lost.link.loss=0"),
    ("h10-repair-before-or-after", "cluster.read_repair.wait=1ms"),
    ("h11-only-what-is-read", "script.get.get.key=never-read"),
    ("m3-from-hash-to-repair", "cluster.versioning=last_write_wins"),
    ("q1-quorums-that-meet", r#"script.write.put.legs={"write_request":{"B":"60ms"}}"#),
    ("q2-quorums-that-miss", "cluster.replication.w=3"),
    ("q7-read-during-write-all", "cluster.replication.r=3"),
    ("q8-three-of-five", r#"script.write.put={"key":"K","value":"new","via":"coordinator","w":2,"reaches":["A","B"]}"#),
    ("q10-q11-smallest-to-largest", "script.write.put.legs.write_request.C=41ms"),
    ("v1-figure-3-clocks", "script.D4.put.via=Sy"),
    ("v2-newer-or-beside", "cluster.versioning=last_write_wins"),
    ("v3-three-answers", "script.v3.put.context=v2"),
    ("v4-equal-newer-beside", "cluster.read_repair=off"),
    ("v8-conflicts-refused", "script.ben.put.context=ann"),
    ("v14-old-is-not-beside", "script.v1.put.w=3"),
];

#[test]
#[ignore = "slow"]
fn claim_scenario_fails_with_falsifying_override() {
    let out = folder(&[]);
    for (name, change) in FALSIFYING_OVERRIDES {
        let path = format!("scenarios/claims/{name}.json");
        let run = simulate(&path, &["--set", change], out.path());
        assert_eq!(run.status.code(), Some(1), "{name} with {change}:\n{}", combined_output(&run));
    }
}
