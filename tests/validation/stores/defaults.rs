//! Tests the `"store"` presets: their defaults are pinned, scenarios can override them, and invalid settings are
//! rejected.

use dynamo_sim_scenario::spec::Store;

use super::*;
use crate::common::{DID_YOU_MEAN, assert_golden, assert_terms, folder};

fn small_scenario(store: Json) -> Json {
    json!({ "version": 1, "store": store, "duration": "30s", "cluster": { "nodes": 5 },
        "clients": [{ "name": "app", "arrival": { "open": { "rate": "50/s" } }, "mix": { "get": 3, "put": 1, "delete": 1 } }],
        "script": [{ "at": "1s", "for": "5s", "crash": { "nodes": "n2" } }] })
}

fn parse_scenario(scenario: &Json) -> Scenario {
    Scenario::from_text(&scenario.to_string()).unwrap()
}

fn expand(scenario: &Json) -> Json {
    serde_json::from_str(&parse_scenario(scenario).expanded().unwrap()).unwrap()
}

#[test]
fn defaults_match_golden_and_expansion_gives_same_run() {
    use dynamo_sim_scenario::Decode;
    let mut pinned = String::new();
    for store in Store::ALL {
        let scenario = small_scenario(store.encode());
        let folder = folder(&[("s.json", &scenario.to_string())]);
        let written = crate::common::text(&folder.run("validate s.json --expand").stdout);
        assert!(!written.contains("\"store\""));
        let run = parse_scenario(&scenario).run().unwrap();
        let (digest, metrics) = (run.digest(), xxhash_rust::xxh3::xxh3_64(&run.csv().unwrap()));
        assert_eq!(Scenario::from_text(&written).unwrap().run().unwrap().digest(), digest);
        pinned += &format!("{} {digest:032x}, metrics {metrics:016x}\n{written}", store.encode());
    }
    assert_golden(
        "tests/golden/stores.txt",
        &pinned,
        "UPDATE_GOLDEN=1 cargo test stores::defaults; a store's defaults change only to correct them",
    );
}

#[test]
fn overrides_merge_by_field_and_other_variants_replace_defaults() {
    let field = |store: &str, path: &str, replacement: Json| {
        let scenario = expand(&with(small_scenario(json!(store)), path, replacement));
        path.split('.').fold(&scenario, |value, field| &value[field]).clone()
    };
    let cassandra = |path, replacement| field("cassandra-4.1", path, replacement);
    assert_eq!(cassandra("cluster.coordination.timeout", json!({ "get": "1s" })), json!({ "get": "1s", "put": "2s" }));
    assert_eq!(cassandra("cluster.detector", json!({ "local": {} })), json!({ "local": {} }));
    assert_eq!(cassandra("cluster.detector", json!("phi"))["phi"]["longest_interval"], "2s");
    assert_eq!(
        (cassandra("cluster.hints", json!("off")), &cassandra("cluster.hints", json!("on"))["window"]),
        (json!("off"), &json!("3h"))
    );
    let ring = field("riak-3", "cluster.ring.equal_partitions", json!({ "per_node": 4 }));
    assert_eq!(ring, json!({ "per_node": 4, "assignment": "claimed" }));
}

#[test]
fn sweep_axis_can_vary_store() {
    let sweep = parse_scenario(&small_scenario(Json::Null))
        .axis("store", "store", ["cassandra-4.1", "riak-3"])
        .unwrap()
        .sweep()
        .unwrap();
    let alone = ["cassandra-4.1", "riak-3"]
        .map(|store| format!("{:032x}", parse_scenario(&small_scenario(json!(store))).run().unwrap().digest()));
    assert_eq!(sweep.digests(), alone);
}

#[test]
fn invalid_store_settings_are_rejected_with_field_path() {
    for (path, value, terms) in [
        ("store", json!("cassandra"), &["store:", r#""cassandra""#, r#""cassandra-4.1""#][..]),
        ("cluster.replication.n.per_region", json!({ "eest": 3 }), &["region", r#""eest""#, "`east`"]),
        ("cluster.replication.n.per_region", json!(0), &["at least one region", "members"]),
        ("cluster.replication.n.per_region", json!(u32::MAX), &["255"]),
        ("cluster.replication.r", json!("any"), &["cluster.replication.r:", r#""any""#, "writes"]),
        ("cluster.replication.r", json!("local_qourum"), &[DID_YOU_MEAN, r#""local_quorum""#]),
        ("cluster.replication.w", json!({ "count": 4, "of": "local" }), &["4", "3 replicas"]),
        ("cluster.replication.w", json!([]), &["list", "1 to 4"]),
        ("cluster.replication", json!({ "n": 3, "w": "each_quorum" }), &["requires", "`cluster.replication.n`"]),
        ("cluster.replication.quorum", json!("sloppy"), &["cluster.hints.holder:", "strict"]),
        ("cluster.coordination.write_coordinator", json!("first"), &[r#""contacted""#]),
        ("cluster.reads.hedge.every", json!("0s"), &["cluster.reads.hedge.every:", "longer", "0s"]),
        ("script", json!([with(get("E1", 1), "get.n", 2)]), &["get.n:", "`cluster.replication.n.per_region`"]),
    ] {
        let error = parse_scenario(&with(two_regions(), path, value))
            .validate()
            .err()
            .unwrap_or_else(|| panic!("{terms:?}"))
            .to_string();
        assert_terms(&error, terms);
    }
}

#[test]
fn predict_reports_inapplicable_model() {
    let error = parse_scenario(&small_scenario(json!("cassandra-4.1"))).predict().err().unwrap().to_string();
    assert_terms(&error, &["model", "cluster.reads.ask"]);
}

#[test]
fn traces_and_diagrams_show_digests_relays_and_speculative_retries() {
    let steps = [unannounced_crash("E2"), put("E1", "quorum"), with(get("E1", "local_quorum"), "at", "1000.5ms")];
    let scenario = with(with(two_regions(), "cluster.reads.hedge", "10ms"), "script", steps);
    let folder = folder(&[("s.json", &scenario.to_string())]);
    folder.assert_exit(
        "trace s.json",
        0,
        &["digest request K", "speculative retry: also asks E3", "for W1, W2, W3", "stores a hint for E2"],
    );
    folder.assert_exit("trace s.json --format mermaid", 0, &["read, digest", "to forward"]);
}
