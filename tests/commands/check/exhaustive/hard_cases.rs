//! Edge cases of `check --exhaustive`: violations that are easy to prune by mistake, searches that end early, and
//! explanations that are easy to get wrong.

use std::process::Output;

use serde_json::{Value as Json, json};

use crate::common::{
    Folder, assert_one_with_terms, assert_terms, combined_output, folder, read, status, tested_program,
};

fn fixture_folder(name: &str) -> Folder {
    folder(&[(name, &read(format!("tests/data/check/stories/{name}")))])
}

fn exhaustive_command(dir: &Folder, arguments: &str) -> std::process::Command {
    let mut command = std::process::Command::new(tested_program());
    command.args(["check", "--exhaustive"]).args(arguments.split(' ')).current_dir(dir.path());
    command
}

fn report_in(dir: &Folder, arguments: &str) -> Json {
    let output: Output = exhaustive_command(dir, arguments).args(["--format", "json"]).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", combined_output(&output)))
}

/// Runs the search and returns its JSON report. `arguments` must start with the name of a fixture.
fn report(arguments: &str) -> Json {
    report_in(&fixture_folder(arguments.split(' ').next().unwrap()), arguments)
}

fn min_faults(arguments: &str) -> Option<u64> {
    report(arguments)["findings"][0]["faults"].as_u64()
}

#[test]
#[ignore = "slow"]
fn pauses_are_explored_alongside_partitions() {
    let found = ["", " --set chaos=[\"pause\"]"].map(|more| min_faults(&format!("pause.json --faults 1{more}")));
    assert_eq!(found, [Some(1); 2]);
}

#[test]
fn node_restricted_fault_gets_key_owned_by_its_targets() {
    for rack in ["r1", "r2", "r3", "r4"] {
        assert_eq!(min_faults(&format!("among.json --faults 1 --set chaos.wipe.among=rack:{rack}")), Some(1), "{rack}");
    }
}

#[test]
fn temporary_skew_loses_write_of_single_session() {
    assert_eq!(min_faults("skew.json --faults 1"), Some(1));
}

#[test]
fn per_group_locks_do_not_prevent_lost_updates() {
    for (names, expected) in [(&["a"][..], None), (&["a", "b"], Some(0))] {
        let group = |name| json!({ "name": name, "count": 2, "rate": "9/s", "keys": 1, "one_at_a_time": true, "mix": { "update": 1 } });
        let file = json!({
            "version": 2, "duration": "10s", "clients": names.iter().map(group).collect::<Json>(),
            "cluster": { "nodes": 3, "versioning": "last_write_wins", "replication": { "quorum": "strict" } },
            "expect": ["no_lost_acknowledged_writes"],
        });
        let report = report_in(&folder(&[("a.json", &file.to_string())]), "a.json --faults 0");
        assert_eq!(report["findings"][0]["faults"].as_u64(), expected, "{names:?}");
    }
}

#[test]
#[ignore = "slow"]
fn random_choice_explores_both_outcomes_for_any_seed() {
    for seed in 1..=4 {
        assert_eq!(min_faults(&format!("chance.json --faults 0 --set seed={seed}")), Some(0), "{seed}");
    }
    assert_eq!(min_faults("chance.json --faults 0 --set cluster.read_repair.chance=1"), None);
}

#[test]
fn partition_is_one_fault_and_second_join_is_untried() {
    assert_eq!(min_faults("partition.json --faults 1"), Some(1));
    assert!(report("two-joins.json --faults 1")["faults"]["not_tried"].to_string().contains("a second join"));
}

#[test]
#[ignore = "slow"]
fn typical_single_fault_search_needs_tenth_of_budget() {
    for file in ["crash.json", "all.json", "regions.json"] {
        assert_eq!(report(&format!("{file} --faults 1 --budget 20000"))["status"], "held", "{file}");
    }
}

#[test]
fn only_executed_faults_are_reported_as_tried() {
    let faults = &report("regions.json --budget 40")["faults"];
    assert!(faults["tried"] == json!([]) && faults["not_tried"].to_string().contains("crashes"), "{faults}");
}

/// With R = 1, the search finds a stale read in one of its first executions. Searching up to five faults takes minutes,
/// so it is still running when it is interrupted.
#[test]
#[cfg(unix)]
#[ignore = "slow"]
fn interrupted_search_reports_findings_so_far() {
    let mut file: Json = serde_json::from_str(&read("tests/data/check/stories/all.json")).unwrap();
    (file["expect"], file["sweep"]) = (json!(["regular", "convergence"]), json!({ "axes": { "r": [1, 2] } }));
    let dir = folder(&[("a.json", &file.to_string())]);
    let mut command = exhaustive_command(&dir, "a.json --faults 5 --format junit");
    command.stdout(std::process::Stdio::piped()).stderr(std::process::Stdio::null());
    let interrupted_after = |seconds| {
        let mut process = crate::common::Process::start(&mut command);
        std::thread::park_timeout(std::time::Duration::from_secs(seconds));
        process.signal("INT");
        process.output()
    };
    // A busy machine needs longer for the first finding.
    let has_finding =
        |output: &Output| combined_output(output).contains("regular with r=1 is violated without any fault");
    let output = [2, 8, 32].into_iter().map(interrupted_after).find(has_finding).unwrap();
    let has_all = ["convergence with r=2", "</testsuite"].map(|words| combined_output(&output).contains(words));
    assert_eq!(combined_output(&output).matches("<?xml").count(), 1);
    assert!(status(&output) == 130 && has_all == [true; 2], "{}", combined_output(&output));
}

fn explanation(arguments: &str) -> String {
    let finding = &report(arguments)["findings"][0];
    format!("{} {}", finding["steps"], finding["cause"])
}

#[test]
fn lost_message_is_one_fault_reported_with_direction() {
    let finding = &report("lost-forward.json --faults 2 --set chaos=[\"link\"]")["findings"][0];
    let steps = finding["steps"].to_string();
    assert_eq!(finding["faults"], 1, "{finding}");
    assert_one_with_terms(steps.split(r#"",""#), &["link", "from", "to", "100%"]);
    assert_one_with_terms(steps.split(r#"",""#), &["coordinates", "v1", "again"]);
}

#[test]
#[ignore = "slow"]
fn fallback_on_owner_node_is_reported_as_stand_in() {
    let script = json!([
        { "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "n1" } },
        { "at": "1s", "cut": [["n1"], ["n2", "n3", "n4", "n5"]] },
        { "at": "150s", "client": "ann", "get": { "key": "K", "via": "n1" } },
    ]);
    let file = json!({
        "version": 2, "store": "riak-3", "cluster": { "nodes": 5, "replication": { "r": 1, "w": 3 } },
        "keys": { "K": { "first": "n1" } }, "script": script,
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let mut trace = std::process::Command::new(tested_program());
    let trace = combined_output(&trace.args(["trace", "a.json"]).current_dir(dir.path()).output().unwrap());
    assert!(trace.contains("a stand-in on n1 served the read; a stand-in counted"), "{trace}");
    assert!(explanation("riak-r1.json --faults 1").contains("a stand-in counted"));
}

#[test]
fn each_expired_hint_is_a_step() {
    let finding = &report("hint-ttl.json")["findings"][0];
    assert_eq!(finding["steps"].to_string().matches("expired hint").count(), 3, "{finding}");
    assert_terms(finding["cause"].as_str().expect("a cause"), &["hint", "expired"]);
}

fn first_finding(file: &Json) -> Json {
    report_in(&folder(&[("a.json", &file.to_string())]), "a.json --faults 1")["findings"][0].take()
}

/// The only node in the east acknowledges the write, which reaches the west late. If that node then crashes, a client
/// that fails over to the west misses its own write.
#[test]
fn client_fails_over_when_its_region_is_down() {
    for (failover, faults) in [("nearest", Some(1)), ("never", None)] {
        let replication =
            json!({ "n": { "per_region": 1 }, "r": "local_quorum", "w": "local_quorum", "quorum": "strict" });
        let file = json!({
            "version": 2, "duration": "10s", "chaos": ["crash"], "expect": ["read_your_writes"],
            "cluster": { "nodes": 2, "regions": ["east", "west"], "replication": replication },
            "network": { "between_regions": "40ms" },
            "clients": [{ "rate": "9/s", "mix": { "put": 1, "get": 1 }, "location": "region:east",
                "routing": { "load_balancer": { "failover": failover } } }],
        });
        assert_eq!(first_finding(&file)["faults"].as_u64(), faults, "{failover}");
    }
}

/// Only n2, which coordinates the deletes, can have a skewed clock. If it is behind, a delete loses to an earlier put.
/// If it is ahead, a delete wins over a later put.
#[test]
fn clock_skew_resurrects_delete_or_hides_recreated_key() {
    let group = |name, mix, node| json!({ "name": name, "rate": "9/s", "mix": mix, "routing": { "load_balancer": { "among": node } } });
    for (property, direction) in [("no_resurrected_deletes", "behind"), ("recreated_keys_survive", "ahead")] {
        let file = json!({
            "version": 2, "duration": "10s", "chaos": { "faults": ["skew"], "skew": { "among": "n2" } }, "expect": [property],
            "cluster": { "nodes": 3, "versioning": "last_write_wins", "replication": { "quorum": "strict" } },
            "clients": [group("a", json!({ "put": 1, "get": 1 }), "n1"), group("b", json!({ "delete": 1 }), "n2")],
        });
        let finding = first_finding(&file);
        let is_reported = finding["steps"].to_string().contains(direction)
            && finding["cause"].to_string().contains("higher timestamp");
        assert!(finding["faults"] == 1 && is_reported, "{finding}");
    }
}

#[test]
fn retried_forward_is_listed_before_write_result() {
    let steps = report("pause.json --faults 1")["findings"][0]["steps"].to_string();
    assert!(steps.rfind("forwards").unwrap() < steps.find("is acknowledged").unwrap(), "{steps}");
}

#[test]
fn picks_field_selects_read_replicas_and_warns_if_ineffective() {
    let script = |node| {
        json!([
            { "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "n1", "reaches": ["n1", "n2"] } },
            { "at": "5ms", "client": "ann", "get": { "key": "K", "via": "n1", "r": 1 }, "picks": { "asks": [node] } },
        ])
    };
    let cluster = json!({ "nodes": 3, "reads": { "ask": "needed", "order": "random" } });
    for (node, result) in [("n2", "get K: v1"), ("n3", "get K: not found")] {
        let dir =
            folder(&[("a.json", &json!({ "version": 2, "cluster": cluster, "script": script(node) }).to_string())]);
        (1..=4).for_each(|seed| drop(dir.assert_exit(&format!("trace a.json --seed {seed}"), 0, &[result])));
        dir.assert_exit("validate a.json --set cluster.reads.order=list", 0, &["picks.asks: has no effect unless"]);
    }
}

/// Riak's 64 partitions do not divide evenly among three nodes. Where the ring wraps around, one node therefore holds
/// two of a key's three replicas, and two lost disks are enough to lose a write.
#[test]
fn explanation_mentions_node_with_two_replicas() {
    let file = json!({
        "version": 2, "duration": "10s", "store": "riak-3", "cluster": { "nodes": 3 }, "chaos": ["wipe"],
        "clients": [{ "rate": "9/s", "mix": { "put": 1 } }], "expect": ["no_lost_acknowledged_writes"],
    });
    let finding = &report_in(&folder(&[("a.json", &file.to_string())]), "a.json")["findings"][0];
    assert!(finding["faults"] == 2 && finding["steps"][0].to_string().contains("has 2 of the 3 replicas"), "{finding}");
}

/// The joining node gets the write and misses the delete, whose tombstones are gone when it receives its ranges.
#[test]
#[ignore = "slow"]
fn read_can_reach_joined_node_for_any_seed() {
    let file = json!({
        "version": 2, "seed": 77, "duration": "5s", "store": "cassandra-4.1", "chaos": ["join"],
        "cluster": { "nodes": 4, "spares": 1, "replication": { "r": 2, "w": 3 }, "deletes": { "tombstone": { "keep": "2s" } } },
        "clients": [{ "arrival": "closed", "mix": { "get": 1, "put": 1, "delete": 1 } }], "expect": ["no_resurrected_deletes"],
    });
    let finding = first_finding(&file);
    assert!(finding["faults"] == 1 && finding["steps"].to_string().contains("the pending replica n5"), "{finding}");
}

/// A session writes, reads and writes again. The read misses the first write, so the second write's context does not
/// include the first and cannot replace it.
#[test]
fn explores_stale_read_between_session_writes() {
    let file = json!({
        "version": 2, "duration": "5s", "chaos": ["wipe"], "expect": ["monotonic_writes"],
        "cluster": { "nodes": 3, "replication": { "r": 1, "w": 3, "quorum": "strict" }, "read_repair": "off" },
        "clients": [{ "arrival": "closed", "mix": { "get": 1, "put": 1 } }],
    });
    let finding = first_finding(&file);
    assert!(finding["faults"] == 1 && finding["steps"].to_string().contains("ann's get"), "{finding}");
}

/// Two reads overlap a put, and only the first finds it. An acknowledgement before them would make the second stale.
#[test]
fn acknowledgement_follows_the_reads_that_it_overlaps() {
    let steps = report("chance.json --faults 1")["findings"][0]["steps"].to_string();
    assert!(steps.rfind("is served").unwrap() < steps.find("is acknowledged").unwrap(), "{steps}");
}
