//! Tests Cassandra's failure detector and the gossip that feeds it.

use super::*;
use crate::common::{Table, read_json};

/// Phi reaches 8 after this many mean intervals of silence: 8 ln 10.
const INTERVALS_TO_CONVICT: f64 = 18.42;

fn idle_cluster(nodes: u32, steps: &[Json]) -> Json {
    json!({ "version": 2, "store": "cassandra-4.1", "duration": "130s", "settle": "0s",
        "cluster": { "nodes": nodes, "replication": { "n": 2 } }, "script": steps })
}

/// Returns the rows of `runs.csv` for seeds 1 to 30.
fn run_thirty_seeds(scenario: &Json) -> Table {
    let folder = folder(&[("s.json", &scenario.to_string())]);
    folder.run_ok("sweep s.json --seeds 30 --out out");
    folder.table("out/runs.csv")
}

fn convictions_by_n1(scenario: &Json) -> Vec<f64> {
    let is_conviction = |event: &&Json| event["event"] == "suspected" && event["node"] == "n1";
    traced_events(scenario, "detector").iter().filter(is_conviction).map(event_seconds).collect()
}

/// In a real cluster the node was never marked down (`tests/data/cassandra/measured/flapping.jsonl`).
#[test]
fn short_partitions_do_not_mark_a_node_down() {
    let scenario = with(read_json("tests/data/cassandra/scenarios/flapping.json"), "clients", json!([]));
    let runs = run_thirty_seeds(&scenario);
    let is_conviction = |(column, count): (&String, &String)| column.starts_with("suspicions.") && count != "0";
    let convicting_runs = runs.iter().filter(|run| run.iter().any(is_conviction)).count();
    assert!(convicting_runs <= 3, "{convicting_runs} of 30");
}

#[test]
fn earlier_short_fault_does_not_change_detection_time() {
    let median = |earlier: &[Json]| {
        let crash = json!({ "at": "45s", "crash": "n3" });
        let runs = run_thirty_seeds(&idle_cluster(3, &[earlier, &[crash]].concat()));
        let mut times: Vec<f64> = runs.iter().map(|run| run["detection.latency.mean_ms"].parse().unwrap()).collect();
        times.sort_by(f64::total_cmp);
        times[times.len() / 2]
    };
    let undisturbed = median(&[]);
    for (kind, target) in [("cut", json!([["n1", "n2"], ["n3"]])), ("pause", json!("n3")), ("pause", json!("n1"))] {
        let disturbed = median(&[json!({ "at": "30s", "for": "8s", kind: target })]);
        assert!((disturbed / undisturbed - 1.0).abs() < 0.1, "{kind} {target}: {disturbed} for {undisturbed} ms");
    }
}

/// After its restart, n2 lives for only one gossip round, so n1's window of heartbeat intervals holds just the initial
/// value of 2 s. The second conviction therefore takes twice as long as the first. The tolerance is 1 s, because the
/// last heartbeat comes up to 1 s before the crash, and the check up to 1 s after phi reaches the threshold.
#[test]
fn restart_clears_arrival_window_of_convicted_node() {
    let steps = [json!({ "at": "20s", "for": "30s", "crash": "n2" }), json!({ "at": "51s", "crash": "n2" })];
    let convictions = convictions_by_n1(&idle_cluster(2, &steps));
    assert_eq!(convictions.len(), 2, "{convictions:?}");
    assert!((convictions[0] - 20.0 - INTERVALS_TO_CONVICT).abs() < 2.0, "{convictions:?}");
    assert!((convictions[1] - 51.0 - 2.0 * INTERVALS_TO_CONVICT).abs() < 1.0, "{convictions:?}");
}

/// When n1 resumes at 50 s, n2 has been silent long enough to be convicted, but n1 must wait until 55 s. A request that
/// times out in the meantime must not convict n2 either.
#[test]
fn no_convictions_for_five_seconds_after_local_pause() {
    let steps = [json!({ "at": "20s", "crash": "n2" }), json!({ "at": "21s", "for": "29s", "pause": "n1" })];
    let idle = idle_cluster(2, &steps);
    assert_eq!(convictions_by_n1(&idle), [55.0]);

    let read = json!({ "at": "50100ms", "client": "ann", "get": { "key": "K", "via": "n1", "r": 2 } });
    let with_timeout = with(idle, "cluster.coordination.peer_timeout", "100ms");
    assert_eq!(convictions_by_n1(&with(with_timeout, "script", [&steps[..], &[read]].concat())), [55.0]);
}
