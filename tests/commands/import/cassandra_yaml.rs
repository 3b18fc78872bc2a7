//! Tests `import` of the settings in `cassandra.yaml`.

use serde_json::json;

use super::{YAML, fixture, import, text_of, tree};

#[test]
fn relevant_settings_are_imported_or_listed_as_not_simulated() {
    let import = import(&[&fixture("unread-settings.yaml")]);
    assert_eq!(tree(&import)["cluster"]["transfer"], json!({ "joins": "empty" }));
    let keys = "hinted_handoff_disabled_datacenters, inter_dc_stream_throughput_outbound, max_hints_delivery_threads";
    assert_eq!(text_of(import.not_simulated(), "other settings"), keys);
}

#[test]
fn cassandra_5_is_known_by_its_settings() {
    let store = |text: &str| tree(&import(&[text]))["store"].take();
    assert_eq!(store(&format!("{YAML}storage_compatibility_mode: CASSANDRA_4\n")), "cassandra-5.0");
    let dse = fixture("datacenter-without-tokens.yaml").replace(": cassandra\n", ": dse\n").replace("4.1.3", "5.1.30");
    assert_eq!([store(YAML), store(&dse)], ["cassandra-4.1"; 2]);
}

#[test]
fn a_disk_failure_policy_that_keeps_the_node_serving_is_taken() {
    let stops = |policy: &str| {
        let import = import(&[&format!("num_tokens: 16\ndisk_failure_policy: {policy}\n")]);
        tree(&import)["cluster"]["storage"]["stops_on_error"] != false
    };
    assert_eq!(["stop", "die", "stop_paranoid", "best_effort", "ignore"].map(stops), [true, true, true, true, false]);
}
