//! Tests `import` of the settings in `cassandra.yaml`.

use serde_json::json;

use super::{YAML, finding_text, fixture, import, scenario_tree};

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
