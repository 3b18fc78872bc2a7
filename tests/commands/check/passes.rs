//! Tests that a pass covers what the user asked for, or says what it leaves out.

use serde_json::{Value as Json, json};

use super::json_output;
use crate::common::advice::between;
use crate::common::{Folder, copy_fixtures, first_lines, folder, one_line};

fn fixtures() -> Folder {
    copy_fixtures(&["check/passes"])
}

#[test]
#[ignore = "slow"]
fn own_faults_keep_the_cool_down() {
    let dir = fixtures();
    let mut file = dir.json("named-chaos.json");
    let named = json_output(&dir, "check named-chaos.json --seeds 2");
    file.as_object_mut().unwrap().remove("chaos");
    dir.write("added.json", file.to_string());
    let added = json_output(&dir, "check added.json --seeds 2");
    assert_eq!((&named["status"], &named["digest"]), (&json!("broken"), &added["digest"]));

    // The stand-ins' hints expire 10 s after the writes, which is after the load and before their first scan.
    file["script"] = json!([{ "at": "1s", "for": "8s", "crash": ["n1", "n2", "n3", "n4", "n5"] }]);
    dir.write("scripted.json", file.to_string());
    dir.run_expecting("check scripted.json --seeds 1", 1);
    dir.run_expecting("check scripted.json --seeds 1 --as-is", 0);
}

#[test]
fn verdict_on_scripted_faults_names_option_for_random_ones() {
    let dir = fixtures();
    let verdict = first_lines(2, &dir.run_ok("check one-step.json --seeds 3"));
    let option = between(&verdict, "--set ", " ");
    dir.run_expecting(&format!("check one-step.json --seeds 3 --set {option}"), 1);
    for format in ["markdown", "junit"] {
        assert!(dir.run_ok(&format!("check one-step.json --seeds 1 --format {format}")).contains(option), "{format}");
    }
    assert!(!dir.run_ok("check one-step.json --seeds 1 --as-is").contains(option));
    assert!(dir.run_ok("check --help").contains(option));
}

/// Bob reads A, writes B and reads A again, because A's put is retried.
#[test]
fn retried_put_takes_effect_once() {
    for versioning in ["last_write_wins", "dotted"] {
        let dir = fixtures();
        let run = format!("run retry.json --set cluster.versioning={versioning} --set expect=[\"linearizable\"]");
        dir.run_expecting(&format!("{run} --history -o out"), 1);
        dir.run_expecting("history out/history.jsonl", 1);
        dir.run_expecting(&format!("{run} --set clients.app.retries=0 -o once"), 0);
    }
}

#[test]
fn retry_that_nobody_can_observe_is_linearizable() {
    let dir = fixtures();
    let mut file = dir.json("retry.json");
    file["script"].as_array_mut().unwrap().remove(2);
    file["expect"] = json!(["linearizable"]);
    dir.write("retry.json", file.to_string());
    dir.run_ok("run retry.json --history -o out");
    dir.run_ok("history out/history.jsonl");
}

/// Version 0.15.0 recorded each attempt as a write of its own.
#[test]
fn stored_history_with_two_attempts_keeps_its_verdict() {
    let events = [
        json!({ "format": "dynamo-sim history", "version": 2, "object": "register" }),
        json!({ "event": "invoke", "op": 1, "client": "app/1", "kind": "put", "key": "K" }),
        json!({ "event": "write", "op": 1, "write": 1 }),
        json!({ "event": "invoke", "op": 2, "client": "bob", "kind": "get", "key": "K" }),
        json!({ "event": "return", "op": 2, "outcome": "ok", "values": [1] }),
        json!({ "event": "invoke", "op": 3, "client": "bob", "kind": "put", "key": "K" }),
        json!({ "event": "write", "op": 3, "write": 2 }),
        json!({ "event": "return", "op": 3, "outcome": "ok", "write": 2 }),
        json!({ "event": "write", "op": 1, "write": 3 }),
        json!({ "event": "return", "op": 1, "outcome": "ok", "write": 3 }),
        json!({ "event": "invoke", "op": 4, "client": "bob", "kind": "get", "key": "K" }),
        json!({ "event": "return", "op": 4, "outcome": "ok", "values": [3] }),
    ];
    folder(&[("h.jsonl", &events.map(|event| format!("{event}\n")).concat())]).run_ok("history h.jsonl");
}

#[test]
fn undelivered_hints_are_inconclusive() {
    let dir = fixtures();
    let run = "run hints.json --set expect=[\"hints_reach_owners\"] --force";
    dir.run_expecting(run, 0);
    dir.run_expecting(&format!("{run} --set hints.scan_every=never"), 3);
}

/// Any running node can violate these, or they concern only the ring.
const ALWAYS_EXERCISED: [&str; 11] = [
    "lists_are_distinct",
    "ranges_cover_ring",
    "placement_is_fair",
    "detector_is_sound",
    "suspicions_follow_evidence",
    "nothing_leaks",
    "messages_conserved",
    "periods_are_kept",
    "timeouts_are_kept",
    "lifetimes_are_kept",
    "limits_are_kept",
];

/// Returns the properties that pass if the scenario names each of them.
fn passing_properties(file: &Json) -> Vec<String> {
    let mut passing = Vec::new();
    for property in dynamo_sim::Property::ALL {
        let mut file = file.clone();
        file["expect"] = json!([property.name()]);
        // A scenario may not name a property that cannot hold in it.
        let Ok(run) = dynamo_sim::Scenario::from_text(&file.to_string()).and_then(|scenario| scenario.run()) else {
            continue;
        };
        if run.status() == dynamo_sim::Status::Passed {
            passing.push(property.name().to_string());
        }
    }
    passing.sort();
    passing
}

#[test]
fn idle_cluster_passes_only_properties_that_it_exercises() {
    let file = json!({
        "version": 2, "duration": "1s",
        "cluster": { "nodes": 3, "anti_entropy": "off", "membership": { "gossip_every": "never" } },
        "clients": [{ "rate": "1/h", "start": "999ms" }], "accept": "idle_clients",
    });
    let mut expected = ALWAYS_EXERCISED;
    expected.sort();
    assert_eq!(passing_properties(&file), expected);
}

/// The opposite of the last test: a run that uses every mechanism leaves no self-check untested.
#[test]
#[ignore = "slow"]
fn busy_cluster_exercises_every_mechanism() {
    let file = json!({
        "version": 2, "duration": "20s", "settle": "2min",
        "cluster": { "nodes": 5, "spares": 1, "detector": "perfect", "anti_entropy": { "every": "1s" },
            "versioning": { "vector_clock": { "max_entries": 2 } } },
        "clients": [{ "name": "app", "count": 3, "rate": "50/s", "keys": 20, "mix": { "get": 3, "put": 3, "delete": 1 } },
            { "name": "strict", "rate": "10/s", "keys": 20, "quorum": "strict", "w": 3, "mix": { "put": 1 } }],
        "script": [{ "at": "1s", "for": "3s", "crash": "n2" }, { "at": "8s", "join": "spare" }, { "at": "7s", "wipe": "n3" },
            { "at": "5s", "for": "1s", "cut": [["n1"], ["n2", "n3", "n4", "n5"]] }],
    });
    let passing = passing_properties(&file);
    let mechanisms = [
        "refused_writes_never_appear",
        "truncation_drops_oldest",
        "hints_conserved",
        "batches_delete_what_they_carried",
        "read_repair_is_sound",
        "exchanges_repair",
        "gossip_is_exchanged",
        "views_converge",
        "crashes_hold",
        "cuts_hold",
        "trees_agree",
        "one_reply_per_request",
    ];
    assert!(mechanisms.iter().all(|name| passing.iter().any(|other| other == name)), "{passing:?}");
}

#[test]
fn recreation_and_second_exchange_must_occur() {
    let put = |at| json!({ "at": at, "client": "ann", "put": { "key": "K", "value": "v", "via": "n1" } });
    let delete = json!({ "at": "1s", "client": "ann", "delete": { "key": "K", "via": "n1" } });
    let wipe = json!({ "at": "1s", "wipe": "n2" });
    let exchange = |at| json!({ "at": at, "run": { "task": "anti_entropy", "node": "n1", "with": "n2" } });
    let cases = [
        ("recreated_keys_survive", vec![put("0s"), delete, put("2s")]),
        ("second_exchange_is_quiet", vec![put("0s"), wipe, exchange("2s"), exchange("3s")]),
    ];
    for (property, script) in cases {
        for (steps, code) in [(&script[..], 0), (&script[..script.len() - 1], 3)] {
            let cluster = json!({ "nodes": 3, "anti_entropy": "off" });
            let file =
                json!({ "version": 2, "settle": "1s", "cluster": cluster, "script": steps, "expect": [property] });
            folder(&[("a.json", &file.to_string())]).run_expecting("run a.json", code);
        }
    }
}

const DURABLE: &str = "--set cluster.storage.flush=before_ack";

#[test]
#[ignore = "slow"]
fn partitions_cut_clients_off_from_their_region() {
    let check = format!("check region-failover.json --seeds 20 {DURABLE} --set chaos=[\"cut\"]");
    fixtures().run_expecting(&format!("{check} --set clients.app.failures_known=at_once"), 1);
}

/// The driver needs 35 s to notice a partition, and the load lasts 30 s.
#[test]
#[ignore = "slow"]
fn pass_in_several_regions_names_outage_of_region() {
    let dir = fixtures();
    let output = first_lines(4, &dir.run_ok(&format!("check region-failover.json --seeds 2 {DURABLE}")));
    let option = between(&output, "(", ")");
    dir.run_expecting(&format!("check region-failover.json --seeds 30 --fail-fast 1 {DURABLE} {option}"), 1);
}

#[test]
#[ignore = "slow"]
fn advised_wipes_spare_two_copies_but_not_one() {
    let dir = fixtures();
    let output = first_lines(4, &dir.run_ok(r#"check two-copies.json --seeds 2 --set chaos=["crash","cut"]"#));
    let option = between(&output, "(", ")").replace('\'', "");
    let survived = dir.json_output(&format!("check two-copies.json --seeds 20 {option}"), 0);
    assert!(survived["faults"]["tried"]["lost_disk"].as_u64() >= Some(10), "{survived}");
    dir.run_expecting(&format!("check two-copies.json --seeds 20 {option} --set w=1"), 1);
}

/// Only with R = W = 1 may a read miss the write.
#[test]
#[ignore = "slow"]
fn each_setting_has_a_verdict() {
    let dir = fixtures();
    let report = dir.json_output("check levels.json --seeds 2", 1);
    let statuses = Vec::from_iter(report["settings"].as_array().unwrap().iter().map(|setting| &setting["status"]));
    assert_eq!(statuses, ["broken", "held", "held"]);

    let text = dir.run_expecting("check levels.json --seeds 2", 1);
    assert!(one_line(&text).contains("passed level=quorum; level=all"), "{text}");
    let junit = dir.run_expecting("check levels.json --seeds 2 --format junit", 1);
    let has_failed =
        |setting: &str| between(&junit, &format!("setting: level={setting}"), "<testcase").contains("<failure");
    assert_eq!(["one", "quorum", "all"].map(has_failed), [true, false, false]);
}

/// The second setting never reads, although the first violates the property.
#[test]
fn untested_setting_does_not_pass() {
    let dir = fixtures();
    let mut file = dir.json("one-step.json");
    file["chaos"] = "on".into();
    file["sweep"] = json!({ "axes": [{ "name": "gets", "path": "clients.0.mix.get", "values": [1, 0] }] });
    dir.write("a.json", file.to_string());
    let report = dir.json_output("check a.json --seeds 2", 1);
    assert_eq!([&report["settings"][0]["status"], &report["settings"][1]["status"]], ["broken", "inconclusive"]);
}

#[test]
fn faults_are_counted_per_run() {
    let crashes = r#"script=[{"at":"1s","for":"1s","crash":"n2","repeat":{"every":"2s","times":3}}]"#;
    let dir = fixtures();
    let check = format!("check one-step.json --seeds 2 --set {crashes} --set expect=[]");
    assert_eq!(dir.json_output(&check, 0)["faults"]["per_run"], 3.0);
    assert!(one_line(&dir.run_ok(&check)).contains("3 faults per run"));
}

#[test]
fn untested_deletes_name_bound_on_removed_items() {
    let dir = fixtures();
    let output = one_line(&dir.run_expecting("run cart.json", 3));
    let mut file = dir.json("cart.json");
    file["expect"] = json!([between(&output, "expect `", "`")]);
    dir.write("bound.json", file.to_string());
    dir.run_expecting("run bound.json", 1);
    dir.run_expecting("run bound.json --set clients.0.data.set.merge=or_set -o or-set", 0);
}

#[test]
fn first_write_of_a_key_tests_no_order_of_versions() {
    let file = r#"{ "version": 2, "duration": "1s", "settle": "1min", "cluster": { "nodes": 3, "versioning": "dotted" },
      "clients": [{ "rate": "20/s", "keys": "new", "mix": { "put": 1 } }] }"#;
    let dir = crate::common::folder(&[("a.json", file)]);
    for property in ["no_resurrected_siblings", "causality_tracked"] {
        let run = format!(r#"run a.json --force --set expect=["{property}"]"#);
        dir.run_expecting(&run, 3);
        dir.run_ok(&format!("{run} --set clients.0.keys=1"));
    }
}
