//! Tests that each violated property and each limit on a harm, in any scope, gets steps and a cause.

use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::{CLIENT_VISIBLE, CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_core::check::{Property, Query};
use dynamo_sim_trace::explain::Symptom;
use serde_json::{Value as Json, json};

use super::json_output;
use crate::common::{assert_has_all, copy_fixtures, folder, one_line, status};

/// Returns the steps as one text, and the whole explanation.
fn explanation(command: &str) -> (String, Json) {
    let explanation = json_output(&copy_fixtures(&["check/advice"]), command)["explanation"].take();
    (explanation["events"].to_string(), explanation)
}

/// Returns the time of a step in seconds.
fn seconds(step: &str) -> f64 {
    let words = Vec::from_iter(step.split(' '));
    words[1].parse::<f64>().unwrap() * if words[2] == "s" { 1.0 } else { 0.001 }
}

#[test]
fn items_lost_with_a_write_are_explained_by_that_loss() {
    let (steps, explanation) = explanation("check riak-no-mult.json --seeds 2..6");
    assert_has_all(&steps, &["update of", "in favour of"]);
    assert_has_all(explanation["cause"].as_str().unwrap(), &["higher timestamp"]);
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.versioning": "dotted" }));
}

/// The nodes n2, n4 and n6 are in the other region. In seed 3, the partition begins while they respond.
#[test]
fn failed_put_names_the_replicas_beyond_the_partition() {
    for seed in [1, 3] {
        let (steps, explanation) = explanation(&format!("check each-avail.json --seeds {seed}..{seed}"));
        assert_has_all(&steps, &["cut between eu | us", "put of", "times out"]);
        let cause = explanation["cause"].as_str().unwrap();
        assert_has_all(cause, &["partition", "n2", "n4", "n6"]);
        assert!(["n1", "n3", "n5", "slow"].iter().all(|word| !cause.contains(word)), "{cause}");
    }
}

#[test]
#[ignore = "slow"]
fn old_sibling_is_blamed_on_the_truncated_clock() {
    let (_, explanation) = explanation("check truncation.json --seeds 1");
    assert_eq!(explanation["mechanisms"][0]["mechanism"], "a truncated vector clock");
    assert_eq!(explanation["fix"]["set"], json!({ "cluster.versioning.vector_clock.max_entries": "unlimited" }));
}

#[test]
#[ignore = "slow"]
fn limit_in_a_window_is_explained_by_a_read_in_it() {
    let (steps, explanation) = explanation("check hint-window.json --seeds 1");
    let read = explanation["events"].as_array().unwrap().last().unwrap().as_str().unwrap();
    assert!(read.contains("get of") && (60.0..70.1).contains(&seconds(read)), "{read}");
    assert_has_all(&steps, &["no hint is stored"]);
    assert_eq!(explanation["has_all_faults"], true);
}

#[test]
fn limit_that_demands_a_harm_is_not_explained_by_one() {
    let dir = folder(&[("a.json", &weak_cluster("timestamps").to_string())]);
    dir.write("b.json", json!({ "extends": "a.json", "expect": ["stale.reads > 1000000"] }).to_string());
    assert_has_all(&one_line(&dir.run_expecting("check b.json --as-is --seeds 1", 1)), &["cause unknown"]);
}

#[test]
fn each_metric_of_a_harm_has_a_symptom() {
    for kind in CheckHarmKind::ALL {
        for metric in [&kind.declaration().metric].into_iter().chain(&kind.declaration().related) {
            let symptom = Symptom::of_query(&Query { metric: metric.clone(), narrow: Default::default() });
            assert_eq!(symptom.and_then(|symptom| symptom.harm()), Some(kind), "{metric}");
        }
    }
}

/// Returns a cluster with many weaknesses. Both groups meet a fault before the window `late`, and another in it.
fn weak_cluster(variant: &str) -> Json {
    let group = |name: &str| {
        json!({ "name": name, "count": 3, "arrival": { "closed": { "think": "20ms" } }, "keys": 6, "timeout": "100ms",
            "mix": { "get": 3, "put": 2 } })
    };
    let mut file = json!({
        "version": 2, "duration": "3s", "settle": "2s", "untested": "passes",
        "windows": { "late": { "from": "1.5s", "to": "3s" } },
        "cluster": { "nodes": 3, "hints": "off", "read_repair": "off", "anti_entropy": "off",
            "replication": { "r": 1, "w": 1, "quorum": "strict" } },
        "clients": [group("a"), group("b")],
        "script": [{ "at": "300ms", "for": "500ms", "crash": "n1" },
            { "at": "1.8s", "for": "1.2s", "cut": ["n2", ["n1", "n3"]] }, { "at": "2s", "for": "300ms", "pause": "n3" }],
    });
    let mut steps = Vec::new();
    let mut workload = json!({});
    match variant {
        "timestamps" => {
            file["cluster"]["versioning"] = json!({ "last_write_wins": { "clock": "node" } });
            steps.push(json!({ "at": "0s", "skew": { "nodes": "n2", "by": "200ms" } }));
        }
        "deletes" => {
            file["cluster"]["deletes"] = json!({ "tombstone": { "keep": "50ms" } });
            file["cluster"]["versioning"] = json!({ "vector_clock": { "max_entries": 1 } });
            workload = json!({ "mix": { "get": 3, "update": 2, "delete": 1 } });
        }
        "union" | "newest" => {
            file["cluster"]["versioning"] = "dotted".into();
            workload =
                json!({ "mix": { "get": 1, "update": 3, "remove": 1 }, "data": { "set": { "merge": variant } } });
        }
        "disks" => {
            file["cluster"]["replication"]["n"] = 1.into();
            workload = json!({ "keys": 100 });
            steps.extend([json!({ "at": "1s", "wipe": "n2" }), json!({ "at": "2.9s", "crash": "n1" })]);
        }
        "majority" => {
            file["cluster"]["replication"] = json!({ "r": 2, "w": 2, "quorum": "strict" });
            file["cluster"]["storage"] = json!({ "flush": "5s" });
            file["cluster"]["versioning"] = "dotted".into();
            steps.push(json!({ "at": "1s", "for": "10ms", "crash": { "nodes": "all", "disk": "tail_lost" } }));
        }
        "members" => {
            file["cluster"]["spares"] = 1.into();
            file["cluster"]["transfer"] = json!({ "joins": "empty" });
            file["cluster"]["ring"] = "modulo".into();
            file["cluster"]["hints"] = "on".into();
            file["cluster"]["replication"]["quorum"] = "sloppy".into();
            steps.extend([
                json!({ "at": "1s", "cut": ["n1", ["n2", "n3", "n4"]] }),
                json!({ "at": "1.1s", "join": "spare" }),
            ]);
        }
        _ => unreachable!("{variant}"),
    }
    file["script"].as_array_mut().unwrap().extend(steps);
    for group in file["clients"].as_array_mut().unwrap() {
        group.as_object_mut().unwrap().extend(workload.as_object().unwrap().clone());
    }
    file
}

/// Checks one expectation, and returns its steps. Panics unless it is violated for a known cause.
fn told_steps(variant: &str, expectation: &Json) -> Vec<String> {
    let mut file = weak_cluster(variant);
    file["expect"] = json!([expectation]);
    let report = json_output(&folder(&[("a.json", &file.to_string())]), "check a.json --as-is --seeds 1");
    let explanation = &report["explanation"];
    let cause =
        explanation["cause"].as_str().unwrap_or_else(|| panic!("{variant}: {expectation}: {}", report["failing"]));
    assert!(cause != "unknown", "{variant}: {expectation}: {explanation}");
    explanation["events"].as_array().unwrap().iter().map(|step| step.as_str().unwrap().into()).collect()
}

#[test]
#[ignore = "slow"]
fn each_harm_is_told_by_an_operation_in_its_scope() {
    use CheckHarmKind::*;
    for kind in CheckHarmKind::ALL {
        let (variant, subject) = match kind {
            StaleReads | OwnWritesMissed => ("timestamps", "'s get of"),
            ShadowedWrites | Divergence => ("timestamps", "'s put of"),
            FailedOperations => ("timestamps", "'s "),
            LostWrites | MaskedWrites | UnreachableWrites => ("disks", "'s put of"),
            LostInitialValues => ("disks", "initial value of"),
            ReturningDeletes => ("union", "'s update of"),
            LostItems => ("newest", "'s update of"),
            _ => panic!("{kind:?} has no case"),
        };
        let mut scopes = vec![(None, None)];
        if !kind.declaration().metric.is_of_the_whole_run() {
            scopes.extend([(Some("late"), None), (None, Some("a")), (Some("late"), Some("b"))]);
        }
        for (window, group) in scopes {
            let mut expectation: Json = serde_json::from_str(&kind.assertion()).unwrap();
            (expectation["window"], expectation["client"]) = (json!(window), json!(group));
            let steps = told_steps(variant, &expectation);
            let last = steps.iter().rfind(|step| step.contains(subject) && !step.contains("in favour of"));
            let last = last.unwrap_or_else(|| panic!("{expectation}: {steps:#?}"));
            assert!(window.is_none() || seconds(last) >= 1.5, "{expectation}: {steps:#?}");
            assert!(group.is_none_or(|group| last.contains(&format!(" {group}/"))), "{expectation}: {steps:#?}");
        }
    }
}

/// The other properties hold in these clusters, most of them in any. They are told like `causality_tracked`, by what the
/// checker finds.
#[test]
#[ignore = "slow"]
fn each_violated_property_has_steps_and_a_cause() {
    let mut told = BTreeSet::new();
    for variant in ["timestamps", "deletes", "newest", "disks", "majority", "members"] {
        let file = weak_cluster(variant);
        let dir = folder(&[("a.json", &file.to_string())]);
        let report = json_output(&dir, "check a.json --as-is --seeds 1");
        let rows = report["properties"].as_array().unwrap().iter();
        for row in rows.filter(|row| row["violated_where_not_guaranteed"] == 1) {
            let expectation = json!({ "property": row["name"] });
            let property = Property::from_name(row["name"].as_str().unwrap()).unwrap();
            dir.write("b.json", json!({ "extends": "a.json", "expect": [expectation] }).to_string());
            // A property that cannot hold is refused, and others need more time to settle.
            if told.contains(&property) || status(&dir.run("check b.json --as-is --seeds 1")) != 1 {
                continue;
            }
            let steps = told_steps(variant, &expectation);
            let is_told = |step: &String| step.contains("'s ") || step.contains("the checker finds");
            assert!(steps.iter().any(is_told), "{expectation}: {steps:#?}");
            told.insert(property);
        }
    }
    let expected = [Property::MonotonicWrites, Property::WritesFollowReads, Property::NoResurrectedDeletes];
    assert!(CLIENT_VISIBLE.iter().chain(&expected).all(|property| told.contains(property)), "{told:?}");
}
