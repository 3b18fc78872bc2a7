//! Tests `import` of CQL statements that define keyspaces.

use serde_json::json;

use super::{STATUS, cluster, finding_text, fixture, import};

#[test]
fn replication_follows_cassandra_cql_semantics() {
    let copies = |texts: &[&str]| cluster(texts)["replication"]["n"].take();
    let (factor, twice) = (fixture("default-factor.cql"), fixture("if-not-exists.cql"));
    let status = STATUS.replace("west", "analytics");
    assert_eq!(copies(&[&factor, &status]), json!({ "per_region": { "analytics": 1, "East": 3 } }));
    assert!(
        finding_text(import(&[&factor]).not_simulated(), "replication_factor")
            .starts_with("3 in each data centre that the keyspace does not name")
    );
    assert_eq!([copies(&[&twice]), copies(&[&twice.replacen(";\n", ";\nDROP KEYSPACE shop;\n", 1)])], [3, 1]);
    assert!(finding_text(import(&[&fixture("everywhere-first.cql")]).assumed(), "keyspace").starts_with("shop,"));
}

#[test]
fn partial_rack_list_is_reported_as_not_simulated() {
    let listed = |schema: &str| {
        let import = import(&[&fixture("status-two-centres.txt"), schema]);
        let findings = import.not_simulated().iter().filter(|finding| finding.subject == "list of racks");
        findings.map(|finding| finding.text.split(", but").next().unwrap().to_string()).collect::<Vec<_>>()
    };
    let schema = fixture("rack-list.cql");
    assert_eq!(listed(&schema), ["dc1 has replicas only in r1, r2", "dc2 has replicas only in r3"]);
    assert_eq!(listed(&schema.replace("'r2'", "'r3', 'r2'").replace("['r3']", "[]")), [""; 0]);
}

#[test]
fn stress_profile_statement_ends_with_yaml_block() {
    let profile = fixture("stress-profile.yaml");
    for text in [profile.replace(';', ""), profile] {
        assert_eq!(cluster(&[&text])["replication"]["n"], json!({ "per_region": 2 }));
    }
}

#[test]
fn tool_keyspace_is_used_only_as_last_resort() {
    let keyspace = |name: &str, table: &str| {
        format!(
            "CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': '2'}};\n\
             CREATE TABLE {name}.{table} (id text PRIMARY KEY);\n"
        )
    };
    for (tool, table) in
        [("\"OpsCenter\"", "reports"), ("reaper_db", "cluster"), ("ops", "repair_run"), ("audit", "audit_log")]
    {
        let both = import(&[&(keyspace(tool, table) + &keyspace("shop", "carts"))]);
        assert!(finding_text(both.assumed(), "keyspace").starts_with("shop,"), "{tool}");
        assert_eq!(super::cluster(&[&keyspace(tool, table)])["replication"]["n"], 2);
    }
    let both = import(&[&(keyspace("keyspace1", "standard1") + &keyspace("system_of_record", "carts"))]);
    assert!(finding_text(both.assumed(), "keyspace").starts_with("system_of_record,"));
}
