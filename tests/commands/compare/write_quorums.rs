//! Tests that `compare` counts the replicas, racks and regions that an acknowledged write must reach.

use serde_json::{Value as Json, json};

use crate::common::{Folder, folder};

const REGIONS: &str = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "200ms",
  "cluster": { "nodes": 9, "regions": ["a", "b", "c"] }, "network": { "between_regions": "2ms" },
  "clients": [{ "rate": "50/s", "mix": { "put": 1 }, "location": "region:a" }] }"#;

/// Racks r1, r2 and r3 hold n1 and n4, n2 and n5, and n3 and n6.
const RACKS: &str = r#"{ "version": 2, "duration": "200ms",
  "cluster": { "nodes": 6, "racks": 3, "replication": { "n": 5, "r": 3, "w": 3, "quorum": "strict" } },
  "clients": [{ "rate": "50/s", "mix": { "put": 1 } }] }"#;

/// Returns the rows of lost guarantees whose measure ends in "waited for", as `{"racks": [old, new]}`.
fn reductions(dir: &Folder) -> Json {
    let changes: Json = serde_json::from_slice(&dir.run("compare old new --format json").stdout).unwrap();
    let mut found = json!({});
    for row in changes["rows"].as_array().unwrap() {
        if let Some(name) = row["measure"].as_str().unwrap().strip_suffix(" waited for") {
            assert_eq!((&row["verdict"], &changes["status"]), (&json!("worse"), &json!("broken")));
            found[name] = json!([&row["old"], &row["new"]].map(|count| count.as_f64().unwrap() as u32));
        }
    }
    found
}

fn compare_runs(scenario: &str, [old, new]: [&str; 2]) -> Json {
    let dir = folder(&[("s.json", scenario)]);
    dir.run_ok(&format!("run s.json -q -o old {old}"));
    dir.run_ok(&format!("run s.json -q -o new {new}"));
    reductions(&dir)
}

fn replicas([a, b, c]: [u32; 3], level: &str) -> String {
    format!(r#"--set n={{"per_region":{{"a":{a},"b":{b},"c":{c}}}}} --set w={level}"#)
}

#[test]
fn majority_that_fits_in_one_region_is_worse() {
    // Three of five acknowledgements need two regions of 2, 2 and 1 replicas, but only one of 3, 1 and 1.
    let [spread, lopsided] = [[2, 2, 1], [3, 1, 1]].map(|counts| replicas(counts, "quorum"));
    assert_eq!(compare_runs(REGIONS, [&spread, &lopsided]), json!({ "regions": [2, 1] }));
    assert_eq!(compare_runs(REGIONS, [&lopsided, &spread]), json!({}));
    // Both levels need four replicas, but a majority of all needs no third region.
    let [each, majority] = ["each_quorum", "quorum"].map(|level| replicas([3, 1, 1], level));
    assert_eq!(compare_runs(REGIONS, [&each, &majority]), json!({ "copies": [4, 3], "regions": [3, 1] }));
}

#[test]
fn quorum_that_fits_in_fewer_racks_is_worse() {
    // Two of five replicas share a rack, and no two of three do.
    assert_eq!(compare_runs(RACKS, ["--set n=3 --set w=2", "--set w=2 --set r=4"]), json!({ "racks": [2, 1] }));
    // One acknowledgement is in one rack, which needs no row of its own.
    assert_eq!(compare_runs(RACKS, ["--set n=3 --set w=2", "--set n=3 --set w=1"]), json!({ "copies": [2, 1] }));
}

#[test]
fn replica_sets_are_read_from_the_stored_results() {
    let dir = folder(&[("s.json", RACKS)]);
    // Both sets span all racks, but only the second has three replicas in one.
    for (name, set) in [("old", "n1,n4,n2,n5,n3"), ("new", "n1,n4,n7,n2,n3")] {
        dir.write("sets.csv", set);
        dir.run_ok(&format!("run s.json -q -o {name} --set nodes=7 --set placement.replicas.file=sets.csv"));
    }
    std::fs::remove_file(dir.join("sets.csv")).unwrap();
    assert_eq!(reductions(&dir), json!({ "racks": [2, 1] }));
}

#[test]
#[ignore = "slow"]
fn small_new_region_matters_only_to_clients_that_write_in_it() {
    let [old, new] = [[3, 0, 0], [3, 1, 0]].map(|counts| replicas(counts, "local_quorum"));
    let fewer = json!({ "copies": [2, 1] });
    for (clients, expected) in [
        ("location=region:a", &json!({})),
        (r#"routing={"load_balancer":{"failover":"never"}}"#, &json!({})),
        (r#"routing={"load_balancer":{"among":"n1"}}"#, &json!({})),
        (r#"routing={"load_balancer":{"failover":"nearest"}}"#, &fewer),
        (r#"routing={"ring_aware":{"among":"all"}}"#, &fewer),
        ("location=spread", &fewer),
    ] {
        let [old, new] = [&old, &new].map(|side| format!("{side} --set clients.0.{clients}"));
        assert_eq!(&compare_runs(REGIONS, [&old, &new]), expected, "{clients}");
    }
}

#[test]
fn small_region_does_not_hide_a_weaker_write_elsewhere() {
    let old = replicas([3, 1, 0], "local_quorum") + " --set clients.0.routing=load_balancer";
    for change in ["--set w=local_one", "--set clients.0.location=region:b"] {
        assert_eq!(compare_runs(REGIONS, [&old, &format!("{old} {change}")]), json!({ "copies": [2, 1] }), "{change}");
    }
}

#[test]
fn lower_w_is_worse_even_if_one_node_may_give_both_acknowledgements() {
    let riak = r#"{ "version": 2, "store": "riak-3", "duration": "200ms", "cluster": { "nodes": 3, "ring": { "owners": ["n1", "n1", "n2", "n3"] } },
     
      "clients": [{ "rate": "50/s", "mix": { "put": 1 } }] }"#;
    assert_eq!(
        compare_runs(riak, ["--set w=2", "--set w=1 --set cluster.replication.dw=1"]),
        json!({ "copies": [2, 1] })
    );
    assert_eq!(compare_runs(riak, ["--set w=2", "--set w=1"]), json!({}), "`dw` is still a quorum");
}

#[test]
fn faster_setting_whose_quorum_fits_in_one_region_does_not_dominate() {
    let dir = folder(&[("s.json", REGIONS)]);
    let axis = r#"--axis n={"per_region":{"a":2,"b":2,"c":1}},{"per_region":{"a":3,"b":1,"c":1}}"#;
    let load = "--set clients.0.mix.get=1 --set clients.0.rate=2000/s --set duration=1s";
    let summary = dir.json_output(&format!("sweep s.json --seeds 5 --set r=quorum --set w=quorum {load} {axis}"), 0);
    assert_eq!(summary["frontier"]["dominated"], json!([]), "{}", summary["frontier"]);
}

/// Returns a client group in region a that has only `operation`, at `level`.
fn group(name: &str, operation: &str, level: &str) -> Json {
    json!({ "name": name, "rate": "50/s", "location": "region:a", "mix": { operation: 1 }, "r": level, "w": level })
}

fn with_clients(groups: &[&Json]) -> String {
    format!("{} --set clients={}", replicas([3, 3, 0], "quorum"), json!(groups))
}

/// With three replicas in each of two regions, `each_quorum` waits for four in both, and `local_quorum` for two in one.
#[test]
#[ignore = "slow"]
fn new_writers_are_compared_with_the_old_ones() {
    let app = group("app", "put", "each_quorum");
    let local = group("batch", "put", "local_quorum");
    let mut logs = group("logs", "put", "one");
    logs["key_prefix"] = "log".into();
    let weaker = json!({ "copies": [4, 2], "regions": [2, 1] });
    let unchanged = json!({});
    for (old, new, expected) in [
        (vec![&app], vec![&app, &local], &weaker),
        (vec![&app, &group("batch", "get", "local_quorum")], vec![&app, &local], &weaker),
        // Weak writes of other keys are no excuse.
        (vec![&app, &logs], vec![&app, &logs, &local], &weaker),
        (vec![&app], vec![&app, &group("batch", "put", "all")], &unchanged),
        (vec![&app], vec![&app, &group("batch", "get", "one")], &unchanged),
        (vec![&app, &local], vec![&app, &local, &group("more", "put", "local_quorum")], &unchanged),
    ] {
        let [old, new] = [old, new].map(|groups| with_clients(&groups));
        assert_eq!(&compare_runs(REGIONS, [&old, &new]), expected, "{old}\n{new}");
    }
}

/// The reader in region b never overlapped the writer, so the clients as a whole lose nothing.
#[test]
fn new_readers_are_compared_with_the_old_ones_in_their_region() {
    let [writer, near, mut far] =
        [("writer", "put"), ("near", "get"), ("far", "get")].map(|(name, op)| group(name, op, "local_quorum"));
    far["location"] = "region:b".into();
    let dir = folder(&[("s.json", REGIONS)]);
    dir.run_ok(&format!("run s.json -q -o old {}", with_clients(&[&writer, &near, &far])));
    for (level, is_worse) in [("local_one", true), ("local_quorum", false)] {
        let clients = with_clients(&[&writer, &near, &far, &group("added", "get", level)]);
        dir.run_ok(&format!("run s.json -q -o {level} {clients}"));
        let output = dir.run(&format!("compare old {level} --format json"));
        let changes: Json = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(changes["status"] == "broken", is_worse, "{changes}");
    }
}
