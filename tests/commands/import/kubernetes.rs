//! Tests `import` of Kubernetes manifests for the Cassandra and ScyllaDB operators.

use serde_json::json;

use super::{cluster, finding_text, fixture, import, racks, scenario_tree, try_import};

#[test]
fn manifest_gives_nodes_racks_and_store_settings() {
    let k8ssandra = fixture("k8ssandra-two-documents.yaml");
    let imported = cluster(&[&k8ssandra]);
    assert_eq!(
        [&imported["storage"]["workers"], &imported["coordination"]["timeout"]["get"]],
        [&json!(2), &json!("800ms")]
    );
    assert_eq!(racks(&k8ssandra), [["east-default"; 6], ["west-default"; 6]].concat().join(" "));

    let store = |release: &str| {
        let manifest =
            format!("kind: CassandraDatacenter\nmetadata:\n  name: a\nspec:\n  size: 3\n  serverVersion: {release}\n");
        scenario_tree(&import(&[&manifest]))["store"].take()
    };
    assert_eq!([store("4.1.5"), store("5.0.2")], ["cassandra-4.1", "cassandra-5.0"]);

    let scylla = include_str!("../../data/import/files/scylla-operator.yaml");
    let imported = scenario_tree(&import(&[scylla]));
    assert_eq!([&imported["store"], &imported["cluster"]["coordination"]["timeout"]["get"]], ["scylladb-6", "700ms"]);
    assert_eq!(racks(scylla), "a a b b c");
    assert_eq!(racks("datacenter: north\nracks:\n- name: a\n  members: 3\n"), "a a a");
    let error = try_import(&[&scylla.replace("ScyllaCluster", "ScyllaDBCluster")], |_| ()).unwrap_err();
    assert!(error.starts_with("f:9:") && error.contains("nodetool status"), "{error}");
}

#[test]
fn only_k8ssandra_defaults_to_multiple_tokens() {
    let bare = fixture("datacenter-without-tokens.yaml");
    let tokens = |texts: &[&str]| finding_text(import(texts).taken(), "tokens").to_string();
    assert_eq!(cluster(&[&bare])["ring"], json!({ "random_tokens": { "per_node": 1 } }));
    assert_eq!(tokens(&[&format!("{bare}  config:\n    cassandra-yaml:\n      num_tokens: 8\n")]), "8 per node");
    assert_eq!(tokens(&[&bare, "num_tokens: 4"]), "4 per node");
    let k8ssandra_manifest =
        "kind: K8ssandraCluster\nspec:\n  cassandra:\n    datacenters:\n    - { metadata: { name: a }, size: 3 }\n";
    assert_eq!(finding_text(import(&[k8ssandra_manifest]).assumed(), "tokens"), "16 per node");
}

#[test]
fn scylla_args_are_imported_as_settings() {
    let manifest = fixture("scylla-args.yaml");
    let spaced = manifest.replace("=false", " 0 --smp 2").replace("=500", " '500'");
    for text in [&manifest, &spaced] {
        let imported = cluster(&[text]);
        assert_eq!([&imported["hints"], &imported["coordination"]["timeout"]["get"]], ["off", "500ms"]);
    }
    assert!(finding_text(import(&[&spaced]).not_simulated(), "scyllaArgs").starts_with("only"));
}

#[test]
fn clusters_of_one_name_in_two_namespaces_merge_only_if_seeds_link_them() {
    let node_count = |text: &str| cluster(&[text])["nodes"].as_array().unwrap().len();
    assert_eq!(node_count(&fixture("k8ssandra-two-namespaces.yaml")), 6);

    let scylla = |namespace: &str, members: u32, seeds: &str| {
        format!(
            "kind: ScyllaCluster\nmetadata: {{ name: orders, namespace: {namespace} }}\nspec:\n  externalSeeds: [{seeds}]\n  \
             datacenter: {{ name: {namespace}, racks: [{{ name: a, members: {members} }}] }}\n---\n"
        )
    };
    assert_eq!(node_count(&(scylla("east", 4, "") + &scylla("west", 3, ""))), 4);
    assert_eq!(node_count(&(scylla("east", 4, "") + &scylla("west", 3, "192.0.2.1"))), 7);
}
