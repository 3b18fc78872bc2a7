//! Files as operators have them, one step off the usual.

use dynamo_sim::ring::{Layout, shares_any};
use serde_json::{Value as Json, json};

use super::{STATUS, cluster, import, text_of, tree, try_import};
use crate::common::{config, read, root};

fn field(name: &str) -> String {
    read(root().join("tests/field/import").join(name))
}

/// The rack of each node.
fn racks(text: &str) -> String {
    let nodes = cluster(&[text])["nodes"].take();
    Vec::from_iter(nodes.as_array().unwrap().iter().map(|node| node["rack"].as_str().unwrap())).join(" ")
}

#[test]
fn each_row_of_nodetool_is_a_node_or_is_listed() {
    assert_eq!(racks(&field("status-stopped.txt")), "a b c a");
    assert_eq!(racks(&field("status-remarks.txt")), "a a a");
    assert_eq!(racks(&field("zero-token-node.txt")), "a b c");
    assert_eq!(import(&[&field("zero-token-node.txt")]).not_simulated()[0].source, "f:9");
    let names = ["analytics", "app"].map(|end| format!("aws-eu-central-1-production-{end}"));
    assert_eq!(cluster(&[&field("status-long-names.txt")])["regions"], json!(names));
    let error = try_import(&[&field("status-stopped.txt").replace("DS ", "down ")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:8: not a row"), "{error}");
    let error = try_import(&[&field("status-stopped.txt").replace("Rack", "Rack production")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:6: the header has more columns"), "{error}");
}

#[test]
fn the_size_of_a_partition_is_not_that_of_a_write() {
    let size = |given: Option<&str>| {
        let import =
            try_import(&[&field("wide-partitions.txt")], |options| options.value_size = given.map(String::from));
        tree(&import.unwrap())["clients"][0]["value_size"].take()
    };
    assert_eq!([size(None), size(Some("200B"))], [Json::Null, json!("200B")]);
}

#[test]
fn statements_mean_what_they_do_in_cassandra() {
    let copies = |texts: &[&str]| cluster(texts)["replication"]["n"].take();
    let (factor, twice) = (field("default-factor.cql"), field("if-not-exists.cql"));
    let status = STATUS.replace("west", "analytics");
    assert_eq!(copies(&[&factor, &status]), json!({ "per_region": { "analytics": 1, "East": 3 } }));
    assert!(text_of(import(&[&factor]).not_simulated(), "replication_factor").starts_with("3 in every other"));
    assert_eq!([copies(&[&twice]), copies(&[&twice.replacen(";\n", ";\nDROP KEYSPACE shop;\n", 1)])], [3, 1]);
    assert!(text_of(import(&[&field("everywhere-first.cql")]).assumed(), "keyspace").starts_with("shop,"));
}

#[test]
fn settings_that_bear_on_the_model_are_taken_or_listed() {
    let import = import(&[&field("unread-settings.yaml")]);
    assert_eq!(tree(&import)["cluster"]["transfer"], json!({ "joins": "empty" }));
    let keys = "hinted_handoff_disabled_datacenters, inter_dc_stream_throughput_outbound, max_hints_delivery_threads";
    assert_eq!(text_of(import.not_simulated(), "other settings"), keys);
}

#[test]
fn a_manifest_gives_nodes_and_its_own_settings() {
    let k8ssandra = field("k8ssandra-two-documents.yaml");
    let own = cluster(&[&k8ssandra]);
    assert_eq!([&own["storage"]["workers"], &own["coordination"]["timeout"]["get"]], [&json!(2), &json!("800ms")]);
    assert_eq!(racks(&k8ssandra), [["east-default"; 6], ["west-default"; 6]].concat().join(" "));

    let store = |release: &str| {
        let manifest =
            format!("kind: CassandraDatacenter\nmetadata:\n  name: a\nspec:\n  size: 3\n  serverVersion: {release}\n");
        tree(&import(&[&manifest]))["store"].take()
    };
    assert_eq!([store("4.1.5"), store("5.0.2")], ["cassandra-4.1", "cassandra-5.0"]);

    let scylla = include_str!("files/scylla-operator.yaml");
    let own = tree(&import(&[scylla]));
    assert_eq!([&own["store"], &own["cluster"]["coordination"]["timeout"]["get"]], ["scylladb-6", "700ms"]);
    assert_eq!(racks(scylla), "a a b b c");
    assert_eq!(racks("datacenter: north\nracks:\n- name: a\n  members: 3\n"), "a a a");
    let error = try_import(&[&scylla.replace("ScyllaCluster", "ScyllaDBCluster")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:9:") && error.contains("nodetool status"), "{error}");
}

#[test]
fn load_gives_the_data_and_tokens_give_the_printed_shares() {
    let shares = [49.1, 50.9, 55.0, 45.0, 50.0, 50.0];
    let row = |(at, share): (usize, &f64)| format!("UN 192.0.2.{at} 500 GiB 16 {share:.1}% id r{}\n", at / 2);
    let rows: String = shares.iter().enumerate().map(row).collect();
    let import = import(&[&format!("Datacenter: a\n-- Address Load Tokens Owns (effective) Host ID Rack\n{rows}")]);
    // Three copies of 1000 GiB.
    assert_eq!(tree(&import)["cluster"]["data"], "1070GB");
    let twice =
        import.scenario().set("failures", r#"{ "machine": { "afr": 0.1, "back_after": "1h" }, "data": "1TB" }"#);
    assert!(twice.unwrap().validate().is_err_and(|error| error.to_string().contains("another name of `cluster.data`")));
    let ring = config(import.scenario_json(), &[], 7).ring;
    let layout = Layout::new(ring.clone()).with_copies_per_region(&[3]);
    let own = shares_any(&layout, &layout.initial_ring(&ring.initial_members), 3);
    assert!(
        layout.segments() == 96 && own.iter().zip(shares).all(|(own, share)| (100.0 * own - share).abs() < 0.05),
        "{own:?}"
    );
}
