//! Tests on random weak configurations that `run`, `check`, `trace` and `shrink` describe the same violation.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::exhaustive::generator::{print_progress, scenario_numbers};
use super::json_output;
use crate::common::advice::between;
use crate::common::{Folder, TestRng, combined_output, folder, one_line, search_size, status};

const NO_STALE_READS: &str = "stale.reads = 0";

/// Changes that may or may not remove a violation.
const CHANGES: [(&str, &str); 4] = [
    ("cluster.storage.flush", "before_ack"),
    ("cluster.replication.quorum", "strict"),
    ("cluster.replication.r", "quorum"),
    ("cluster.replication.w", "quorum"),
];

/// For each kind of fault, the words of which the steps must have one.
const FAULT_WORDS: [(&str, &[&str]); 9] = [
    ("crash", &["crash", "power", "loses its disk", "shutdown"]),
    ("wipe", &["loses"]),
    ("cut", &[": cut "]),
    ("link", &[": link "]),
    ("pause", &[": pause "]),
    ("slow", &[" slow"]),
    ("skew", &[": clock "]),
    ("join", &[" joins"]),
    ("leave", &[" leaves"]),
];

/// For each cause in the output of `run`, the words of which the mechanism must have one.
const CAUSE_WORDS: [(&str, &[&str]); 9] = [
    ("unflushed", &["flush"]),
    ("disk_loss", &["lost disk"]),
    ("stand_in_crash", &["hint lost"]),
    ("hint_expired", &["expired hint"]),
    ("stranded", &["stranded"]),
    ("last_write_wins", &["timestamps", "last-write-wins", "twice"]),
    ("clock_collision", &["vector clock", "version ID"]),
    ("tombstone", &["vector clock", "version ID"]),
    ("truncation", &["vector clock"]),
];

pub(super) fn draw_weak_scenario(rng: &mut TestRng) -> Json {
    let store = rng.pick(&[None, None, None, Some("cassandra-4.1"), Some("scylladb-6"), Some("riak-3")]);
    let [r, w] = rng.pick(&[[1, 1], [2, 2], [2, 2], [1, 2], [2, 1], [1, 3]]);
    let mut cluster = json!({ "nodes": rng.between(3, 6), "replication": { "r": r, "w": w } });
    cluster["storage"] = json!({ "flush": rng.pick(&["before_ack", "before_ack", "5s"]) });
    if store.is_none() {
        cluster["replication"]["quorum"] = rng.pick(&["strict", "sloppy"]).into();
        cluster["versioning"] = rng.pick(&["dotted", "vector_clock", "last_write_wins"]).into();
        cluster["hints"] = rng.pick(&[json!("on"), json!("off"), json!({ "ttl": "1s" })]);
    }
    let mut chaos = vec!["crash", "cut", rng.pick(&["pause", "link", "skew", "wipe", "slow"])];
    if rng.between(1, 4) == 1 {
        (cluster["spares"], cluster["transfer"]) = (json!(1), json!({ "joins": "empty" }));
        chaos.push("join");
    }
    let mut group = json!({ "name": "app", "count": 4, "arrival": { "closed": { "think": "100ms" } }, "keys": 10 });
    group["mix"] = rng.pick(&[json!({ "get": 2, "put": 2 }), json!({ "get": 2, "update": 2 })]);
    let mut properties = vec!["no_lost_acknowledged_writes", NO_STALE_READS, "read_your_writes", "monotonic_reads"];
    if rng.between(1, 3) == 1 {
        group["mix"]["delete"] = 1.into();
        cluster["deletes"] = json!({ "tombstone": { "keep": "1s" } });
        properties.extend(["no_resurrected_deletes"; 3]);
    }
    if rng.between(1, 3) == 1 {
        (group["timeout"], group["retries"]) = (json!("300ms"), json!({ "times": 2, "on": ["timeout"], "to": "next" }));
        properties.push("no_lost_acknowledged_writes");
    }
    json!({
        "version": 2, "store": store, "duration": "8s", "settle": "40s", "cluster": cluster, "clients": [group],
        "chaos": chaos, "expect": [rng.pick(&properties)],
    })
}

/// Returns `file` after editing it as these overrides would.
fn with_changes<'a>(file: &Json, changes: impl IntoIterator<Item = (&'a str, &'a str)>) -> Json {
    let mut file = file.clone();
    for (path, value) in changes {
        let mut field = &mut file;
        for name in path.split('.') {
            if field.is_string() {
                *field = Json::Null;
            }
            field = if field.is_array() { &mut field[0] } else { &mut field[name] };
        }
        *field = serde_json::from_str(value).unwrap_or_else(|_| value.into());
    }
    file
}

fn has_word(text: &str, table: &[(&str, &[&str])], name: &str) -> bool {
    table.iter().any(|(entry, words)| *entry == name && words.iter().any(|word| text.contains(word)))
}

/// Returns whether `run` and `trace` give the cause of `story`, as far as they give one.
fn causes_agree(dir: &Folder, seed: u64, property: &str, story: &Json) -> bool {
    let run = one_line(&combined_output(&dir.run(&format!("run a.json --chaos --seed {seed} --force"))));
    let trace = |options: &str| dir.run_ok(&format!("trace a.json --chaos --seed {seed} {options}"));
    if property == NO_STALE_READS && !story["cause"].to_string().contains("initial value") {
        return trace("--kind operations").contains(story["cause"].as_str().unwrap());
    }
    if !run.contains("(cause: ") {
        return true;
    }
    let cause = between(&run, "(cause: ", ")");
    let is_masked = run.contains("the final state does not show");
    has_word(story["mechanisms"][0]["mechanism"].as_str().unwrap(), &CAUSE_WORDS, cause)
        && (is_masked || trace("--lost").contains(&format!("(cause: {cause})")))
}

/// Returns the findings about the first failing seed of `file`. Those that begin with `!` contradict a relation.
fn examine(file: &Json) -> Option<Vec<&'static str>> {
    let dir = folder(&[("a.json", &file.to_string())]);
    let report = json_output(&dir, "check a.json --seeds 1..6 --fail-fast=1");
    let seed = report["failing"][0]["seed"].as_u64()?;
    let story = &report["explanation"];
    if story.is_null() {
        return Some(vec!["failures", "no steps"]);
    }
    let mut findings = vec!["failures"];
    let mut add = |applies: bool, finding| findings.extend(applies.then_some(finding));
    add(!causes_agree(&dir, seed, file["expect"][0].as_str().unwrap(), story), "!another cause in run or trace");

    let shrunk = dir.run_expecting(&format!("shrink a.json --chaos --seed {seed} --test --budget 600 -o test.json"), 0);
    let test = dir.json("test.json");
    let kinds = test["script"].as_array().into_iter().flatten().flat_map(|step| step.as_object().unwrap().keys());
    let mut faults = kinds.filter(|kind| FAULT_WORDS.iter().any(|(fault, _)| fault == kind));
    let has_untold_fault = faults.any(|kind| !has_word(&story["events"].to_string(), &FAULT_WORDS, kind));
    add(story["has_all_faults"] == false, "admits that faults may be missing");
    add(story["has_all_faults"] == true && has_untold_fault, "!a fault of the test is not a step");

    let is_standalone = test["extends"].is_null();
    add(is_standalone, "admits that the test does not inherit");
    let test_fails = |base: Json| {
        dir.write("a.json", base.to_string());
        status(&dir.run("run test.json --force")) == 1 || status(&dir.run("sweep test.json --force")) == 1
    };
    let tells_same_story = || {
        let changed = &json_output(&dir, &format!("check a.json --seeds {seed}..{seed}"))["explanation"];
        changed["cause"] == story["cause"] && changed["events"][0] == story["events"][0]
    };
    match story["fix"]["set"].as_object() {
        None => add(true, "no fix"),
        Some(fix) => {
            let fails = test_fails(with_changes(file, fix.iter().map(|(path, to)| (&**path, to.as_str().unwrap()))));
            let is_admitted = shrunk.contains("may have changed");
            add(tells_same_story(), "!the fix leaves the violation");
            add(is_admitted, "admits that the cause may have changed");
            add(fails && !is_admitted && !is_standalone, "!the test fails after the fix");
        }
    }
    for change in CHANGES {
        add(!test_fails(with_changes(file, [change])) && tells_same_story(), "!the test passes without a fix");
    }
    Some(findings)
}

#[test]
#[ignore = "slow: a search"]
fn steps_fix_and_test_concern_one_violation() {
    let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
    for number in scenario_numbers(search_size(14, 260)) {
        let file = draw_weak_scenario(&mut TestRng::new(number));
        let findings = examine(&file).unwrap_or_default();
        if findings.len() > 1 {
            print_progress(&format!("{number}: {:?}\n{file}\n", &findings[1..]));
        }
        for finding in findings {
            *counts.entry(finding).or_default() += 1;
        }
    }
    print_progress(&format!("{counts:#?}"));
    assert!(counts.keys().all(|finding| !finding.starts_with('!')), "{counts:#?}");
    assert!(counts["failures"] >= search_size(8, 200), "{counts:#?}");
}

/// Two owners lose the write with their power, and then serve the read. A smaller run has one of them down instead, but
/// its read needs a stand-in, so a strict quorum would make its test pass.
#[test]
#[ignore = "slow"]
fn regression_test_needs_no_stand_in_if_the_violation_had_none() {
    let file = json!({
        "version": 2, "store": "riak-3", "duration": "8s", "settle": "40s", "chaos": ["crash", "cut", "wipe"],
        "cluster": { "nodes": 4, "replication": { "r": 2, "w": 1 }, "storage": { "flush": "5s" } },
        "clients": [{ "name": "app", "count": 4, "arrival": { "closed": { "think": "100ms" } }, "keys": 10,
            "mix": { "get": 2, "put": 2 }, "timeout": "300ms", "retries": { "times": 2, "on": ["timeout"], "to": "next" } }],
        "expect": ["read_your_writes"],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    dir.run_expecting("shrink a.json --chaos --seed 1 --test --budget 600 -o test.json", 0);
    dir.run_expecting("run test.json --force --set cluster.replication.quorum=strict", 1);
    dir.run_expecting("run test.json --force --set cluster.storage.flush=before_ack", 0);
}
