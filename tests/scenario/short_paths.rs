//! Tests that paths may omit `cluster.` and `cluster.replication.`, and that a guessed field name gets the exact fix.

use dynamo_sim::Scenario;
use serde_json::{Value as Json, json};

use crate::common::{Folder, folder};

const SCENARIO: &str =
    r#"{ "version": 2, "duration": "20ms", "cluster": { "nodes": 5 }, "clients": [{ "rate": "100/s" }] }"#;

fn summary(folder: &Folder, arguments: &str) -> Json {
    serde_json::from_str(&folder.run_ok(&format!("{arguments} -o out --force --format json"))).unwrap()
}

fn with_axes(axes: Json) -> Folder {
    let mut scenario: Json = serde_json::from_str(SCENARIO).unwrap();
    scenario["sweep"] = json!({ "axes": axes });
    folder(&[("a.json", &scenario.to_string())])
}

#[test]
fn short_and_long_overrides_write_same_files() {
    let folder = folder(&[("a.json", SCENARIO)]);
    folder.run_ok("run a.json -o short --set Hints=off --set quorum=strict --set replication.w=3 --axis nodes=3,4");
    folder.run_ok(
        "run a.json -o long --set cluster.hints=off --set cluster.replication.quorum=strict --set w=3 \
         --axis cluster.nodes=3,4",
    );
    assert!(folder.files("short") == folder.files("long"));
}

#[test]
fn file_axes_and_where_accept_short_paths() {
    for axes in [
        json!({ "quorum": ["sloppy", "strict"] }),
        json!([{ "name": "kind", "path": "quorum", "values": ["sloppy", "strict"] }]),
    ] {
        for path in ["quorum", "replication.quorum"] {
            let summary = summary(&with_axes(axes.clone()), &format!("sweep a.json --seeds 2 --where {path}=strict"));
            assert_eq!(summary["settings"].as_array().unwrap().len(), 1);
            assert_eq!(summary["settings"][0]["quorum"], "strict");
        }
    }
}

#[test]
fn axis_name_takes_precedence_over_short_path() {
    let folder = with_axes(json!([
        { "name": "size", "path": "cluster.nodes", "values": [5] },
        { "name": "nodes", "path": "cluster.replication.n", "values": [3, 4] },
    ]));
    for option in ["--axis", "--where"] {
        let summary = summary(&folder, &format!("sweep a.json --seeds 2 {option} nodes=4"));
        assert_eq!(summary["settings"][0]["nodes"], 5);
        assert_eq!(summary["settings"][0]["n"], 4);
    }
}

#[test]
fn api_accepts_short_paths_and_rejects_unknown_subfields() {
    let scenario = Scenario::from_text(SCENARIO).unwrap().set("hints.ttl", "1s").unwrap();
    let expanded: Json = serde_json::from_str(&scenario.expanded().unwrap()).unwrap();
    assert_eq!(expanded["cluster"]["hints"]["ttl"], "1s");
    assert!(scenario.clone().set("hints.colour", 1).is_err());
    assert_eq!(scenario.axis("size", "nodes", [3, 4]).unwrap().validate().unwrap().setting_count(), 2);
}

#[test]
fn guessed_mechanism_setting_gets_valid_fix() {
    let folder = folder(&[("a.json", SCENARIO)]);
    for (guess, path, value) in [
        ("gossip=off", "membership.gossip_every", "never"),
        ("membership=false", "membership.gossip_every", "never"),
        ("gossip.interval=5s", "membership.gossip_every", "5s"),
        ("gossip.fanout=3", "membership.fan_out", "3"),
        ("sloppy_quorum=off", "replication.quorum", "strict"),
        ("anti_entropy=10s", "anti_entropy.every", "10s"),
        ("merkle_depth=4", "anti_entropy.depth", "4"),
        ("read_repair=0.1", "read_repair.chance", "0.1"),
        ("phi_threshold=4", "detector.phi.threshold", "4"),
        ("ring.per_node=8", "ring.equal_partitions.per_node", "8"),
        ("vclocks=off", "versioning", "last_write_wins"),
    ] {
        folder.assert_exit(&format!("validate a.json --set {guess}"), 2, &[&format!("`cluster.{path}` to `{value}`")]);
        folder.run_ok(&format!("validate a.json --set {path}={value}"));
    }
    folder.assert_exit("run a.json --axis gossip=on,off", 2, &["membership.gossip_every", "`never`", "`detector`"]);
    folder.write("b.json", r#"{ "version": 2, "cluster": { "nodes": 3, "gossip": "off" } }"#);
    folder.assert_exit("validate b.json", 2, &[r#""gossip_every": "never""#]);
}
