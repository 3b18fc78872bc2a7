//! Tests `import` of the settings in `cassandra.yaml`.

use dynamo_sim::{Import, ImportOptions, InputFile};
use serde_json::json;

use super::{YAML, finding_text, fixture, import, scenario_tree};
use crate::common::{assert_has_all, folder, read};

#[test]
fn relevant_settings_are_imported_or_listed_as_not_simulated() {
    let import = import(&[&fixture("unread-settings.yaml")]);
    assert_eq!(scenario_tree(&import)["cluster"]["transfer"], json!({ "joins": "empty" }));
    let keys = "hinted_handoff_disabled_datacenters, inter_dc_stream_throughput_outbound, max_hints_delivery_threads";
    assert_eq!(finding_text(import.not_simulated(), "other settings"), keys);
}

#[test]
fn detects_cassandra_5_from_settings() {
    let store = |text: &str| scenario_tree(&import(&[text]))["store"].take();
    assert_eq!(store(&format!("{YAML}storage_compatibility_mode: CASSANDRA_4\n")), "cassandra-5.0");
    let dse = fixture("datacenter-without-tokens.yaml").replace(": cassandra\n", ": dse\n").replace("4.1.3", "5.1.30");
    assert_eq!([store(YAML), store(&dse)], ["cassandra-4.1"; 2]);
}

#[test]
fn only_ignore_disk_failure_policy_keeps_node_serving() {
    let stops = |policy: &str| {
        let import = import(&[&format!("num_tokens: 16\ndisk_failure_policy: {policy}\n")]);
        scenario_tree(&import)["cluster"]["storage"]["stops_on_error"] != false
    };
    assert_eq!(["stop", "die", "stop_paranoid", "best_effort", "ignore"].map(stops), [true, true, true, true, false]);
}

#[test]
fn native_transport_timeout_limits_drain_only_in_cassandra_5() {
    let drain_timeout = |yaml: &str| {
        let import = import(&[&format!("num_tokens: 16\nnative_transport_timeout: 8s\n{yaml}")]);
        scenario_tree(&import)["cluster"]["membership"]["drain_timeout"].take()
    };
    assert_eq!(drain_timeout("storage_compatibility_mode: CASSANDRA_4\n"), "8s");
    assert_eq!(drain_timeout(""), json!(null));
}

#[test]
fn seeds_are_mapped_through_addresses_or_assumed() {
    let [yaml, status] = ["seeds/cassandra.yaml", "seeds/status.txt"].map(fixture);
    let imported = |seeds: &str| {
        let folder = folder(&[("c.yaml", &yaml.replace("192.0.2.13,192.0.2.15", seeds)), ("status.txt", &status)]);
        let output = folder.run_ok("import c.yaml status.txt -o c.json");
        assert!(!output.contains("192.0.2") && !output.contains("example.org"), "{output}");
        (folder.json("c.json")["cluster"]["membership"]["seeds"].take(), output.contains("cluster.membership.seeds="))
    };
    assert_eq!(imported("192.0.2.13,192.0.2.15"), (json!(["n3", "n5"]), false));
    assert_eq!(imported(" 192.0.2.15:7000, db.example.org, 192.0.2.15,"), (json!(["n5"]), false));
    assert_eq!(imported("db.example.org"), (json!(null), true));
    assert_eq!(finding_text(import(&[&status]).assumed(), "seeds"), "the first node");
    let partly_known = import(&[&yaml.replace("192.0.2.13", "192.0.2.99"), &status]);
    assert_has_all(finding_text(partly_known.not_simulated(), "seeds"), &["1 seed"]);
}

#[test]
fn store_is_imported_only_with_evidence() {
    let full = read("tests/data/import/files/short-scylla.yaml");
    let (heading, body) = full.split_once('\n').unwrap();
    let neutral = body.replace("/scylla/", "/db/");
    let cases = [
        ("scylla.yaml", full.clone(), "scylladb-6", true),
        ("cassandra.yaml", body.to_string(), "scylladb-6", true),
        ("cassandra/scylla.yaml", neutral.clone(), "scylladb-6", true),
        ("node.yaml", format!("{heading}\n{neutral}"), "scylladb-6", true),
        ("cassandra.yaml", format!("{heading}\n{neutral}"), "cassandra-4.1", true),
        ("node.yaml", neutral.replace("_in_ms: 3000", ": 3s"), "cassandra-4.1", true),
        ("node.yaml", neutral.clone(), "cassandra-4.1", false),
    ];
    for (name, text, store, has_evidence) in cases {
        let import = Import::new(&[InputFile::from_text(name, &text)], &ImportOptions::default()).unwrap();
        let is_taken = import.taken().iter().any(|finding| finding.subject == "store");
        assert_eq!((&scenario_tree(&import)["store"], is_taken), (&json!(store), has_evidence), "{name}: {text}");
    }
}
