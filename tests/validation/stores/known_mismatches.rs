//! Tests the store presets in operational scenarios: known mismatches, ports of the stores' own test suites, and the
//! remaining modelling gaps.

use dynamo_sim_core::cluster::texts;
use dynamo_sim_scenario::spec::Store;

use super::*;
use crate::common::{assert_golden, assert_terms, count_with_terms, read, read_json};

fn parse_scenario(scenario: &Json) -> Scenario {
    Scenario::from_text(&scenario.to_string()).unwrap_or_else(|error| panic!("{}: {error}", scenario["about"]))
}

/// Returns an error message unless the scenario passes or, if `gap` is given, fails with a notice about that gap.
fn find_failure(scenario: &Json, gap: Option<&str>) -> Option<String> {
    let Some(gap) = gap else {
        let sweep = parse_scenario(scenario).sweep().unwrap();
        return (sweep.status() != Status::Passed).then(|| sweep.text(120).unwrap());
    };
    let run = parse_scenario(scenario).run().unwrap();
    let row = Store::gaps_table().lines().find(|row| row.contains(gap)).map(String::from);
    let is_reported =
        row.is_some_and(|row| row.ends_with("|  |  |") || run.notices().iter().any(|notice| notice.contains(gap)));
    (run.status() != Status::Violated || !is_reported).then(|| format!("no gap {gap:?}: {}", run.text(120)))
}

#[test]
#[ignore = "slow"]
fn known_mismatches_are_fixed_or_get_notice() {
    let gaps = [
        ("hint-not-yet-flushed", "hints that it stored in the last 10 s"),
        ("each-quorum-read", "reads at `each_quorum`"),
        ("wiped-node-restarts", "lost its disk"),
        ("delete-without-context", "without a causal context"),
    ];
    let files = json_files("tests/data/stores/operations");
    assert_eq!(files.len(), 34);
    let failure = |file: &std::path::PathBuf| {
        let name = file.file_stem()?.to_str().filter(|name| *name != "weekly-repair")?;
        let mut scenario = read_json(file);
        if name == "many-changes-without-a-fault" {
            // Its membership changes finish within 100 s.
            (scenario["duration"], scenario["sweep"]) = (json!("110s"), Json::Null);
        }
        find_failure(&scenario, gaps.iter().find(|(gap_name, _)| *gap_name == name).map(|(_, gap)| *gap))
    };
    let failures: Vec<String> = files.iter().filter_map(failure).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The node goes down at hour 73, and repairs run every seven days. If it is down for at most a day, the repair on day
/// 7 reaches it. If it is down for four days, it misses that repair by an hour, and by the next one on day 14 the
/// tombstones of days 3 and 4 have expired.
#[test]
fn weekly_repair_prevents_resurrection_unless_node_misses_it() {
    let mut scenario = with(read_json("tests/data/stores/operations/weekly-repair.json"), "sweep", Json::Null);
    scenario["cluster"]["anti_entropy"] = Json::Null;
    let repair = json!({ "at": "7d", "repeat": { "every": "7d", "times": 3 }, "repair": { "nodes": "all" } });
    scenario["script"].as_array_mut().unwrap().push(repair);
    for (down, is_missed) in [("12h", false), ("1d", false), ("4d", true)] {
        scenario["script"][0]["for"] = json!(down);
        let run = parse_scenario(&scenario).run().unwrap();
        assert_eq!(run.metric("resurrected.items").unwrap() > 0.0, is_missed, "{down}");
        let has_notice = count_with_terms(run.notices(), &["repair", "failed because n2"]) > 0;
        assert_eq!(has_notice, is_missed, "{down}");
    }
}

/// From apache/cassandra-dtest and basho/riak_test; each file is named after its original. Where a dtest makes a replica
/// reject requests, its port has a `disk_error` that does not stop the node.
#[test]
#[ignore = "slow"]
fn ported_store_tests_pass_or_are_known_gaps() {
    let files = json_files("tests/data/stores/suites");
    let tests: Vec<Json> = files.iter().flat_map(|file| read_json(file).as_array().unwrap().clone()).collect();
    assert!(tests.len() >= 40);
    let failure =
        |test: &Json| Some(format!("{}: {}", test["test"], find_failure(&test["scenario"], test["gap"].as_str())?));
    let failures: Vec<String> = tests.iter().filter_map(failure).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn modelling_gaps_table_is_up_to_date() {
    let page = read("docs/reference/gaps.md");
    let (before, rest) = page.split_once("<!-- gaps -->\n").unwrap();
    let after = &rest[rest.find("<!-- end -->").unwrap()..];
    let page = format!("{before}<!-- gaps -->\n{}{after}", Store::gaps_table());
    assert_golden(
        "docs/reference/gaps.md",
        &page,
        "UPDATE_GOLDEN=1 cargo test stores::known_mismatches -- --include-ignored",
    );
}

#[test]
fn gap_notice_requires_matching_store_and_affected_run() {
    let notices = |store: Json, r: &str| {
        let scenario = with(with(two_regions(), "store", store), "script", [get("E4", r)]);
        let scenario = with(scenario, "cluster.replication.n.per_region", 3);
        parse_scenario(&scenario)
            .run()
            .unwrap()
            .notices()
            .iter()
            .filter(|notice| notice.starts_with("differs from"))
            .count()
    };
    // ScyllaDB always gets one notice, about tablets.
    assert_eq!(notices(json!("scylladb-6"), "each_quorum"), 2);
    assert_eq!(notices(json!("scylladb-6"), "quorum"), 1);
    assert_eq!(notices(json!("cassandra-5.0"), "each_quorum"), 0);
    assert_eq!(notices(Json::Null, "each_quorum"), 0);
}

#[test]
#[ignore = "slow"]
fn runs_affected_by_cassandra_gaps_get_notices() {
    let gaps = ["128 requests at a time", "half that of a real cluster", "after packet loss"];
    for (name, reached) in [
        ("queue-50", &gaps[..0]),
        ("queue-80", &gaps[1..2]),
        ("queue-110", &gaps[..2]),
        ("slow", &gaps[..0]),
        ("loss", &gaps[2..]),
    ] {
        let run = parse_scenario(&read_json(format!("tests/data/cassandra/scenarios/{name}.json"))).run().unwrap();
        let is_named = |gap: &&str| run.notices().iter().any(|notice| notice.contains(gap));
        assert!(reached.iter().all(is_named) && (!reached.is_empty() || !gaps.iter().any(is_named)), "{name}");
    }
}

#[test]
fn lightweight_transactions_ttls_and_batches_are_rejected() {
    for (step, terms) in [
        (get("X", "SERIAL"), &["get.r:", "lightweight transactions"][..]),
        (put("X", "local_serial"), &["put.w:", "lightweight transactions"]),
        (with(put("X", "one"), "put.ttl", "60s"), &["put.ttl:", "expiring values"]),
        (json!({ "at": "1s", "batch": [] }), &["batch:", "batches"]),
    ] {
        let error = parse_scenario(&with(one_region(), "script", [step])).run().unwrap_err().to_string();
        assert_terms(&error, terms);
        assert!(error.contains("not modelled") && !error.contains("unknown"), "{error}");
    }
}

#[test]
fn fault_before_speculative_retry_warm_up_gets_notice() {
    let warns = |store: &str, is_warm: bool, at: &str| {
        let scenario = json!({ "version": 2, "store": store, "duration": "8s",
            "cluster": { "nodes": 3, "reads": { "hedge": { "warm": is_warm } } },
            "clients": [{ "name": "app", "arrival": { "open": { "rate": "1/s" } }, "mix": { "get": 1 } }],
            "script": [{ "at": at, "crash": { "nodes": "n1" } }] });
        parse_scenario(&scenario).run().unwrap().notices().iter().any(|notice| notice.contains("first compute"))
    };
    assert!(warns("cassandra-4.1", false, "4s") && !warns("cassandra-4.1", false, "5s"));
    assert!(!warns("cassandra-4.1", true, "4s") && !warns("scylladb-6", false, "0s"));
}

#[test]
fn in_flight_requests_follow_lowered_replication_factor() {
    for name in ["redirects", "stand-ins", "paused"] {
        let scenario = read_json(crate::common::root().join(format!("tests/data/stores/fewer_copies/{name}.json")));
        assert_eq!(find_failure(&scenario, None), None, "{name}");
    }
}

#[test]
fn scylladb_preset_warns_about_tablets_and_tombstone_expiry() {
    let text = r#"{ "version": 2, "store": "scylladb-6", "duration": "2s", "cluster": { "nodes": 3 },
        "clients": [{ "rate": "9/s", "mix": { "delete": 1 } }] }"#;
    let notices =
        |keep| texts(&crate::common::load_text(text, &[("cluster.deletes.tombstone.keep", keep)]).notices).join("");
    assert!(notices("10d").contains("tablets") && !notices("10d").contains("until a repair"));
    assert!(notices("1s").contains("until a repair"));
}
