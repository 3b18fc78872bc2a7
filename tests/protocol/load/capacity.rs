//! Tests cluster capacity: throughput saturates, and overload in any phase of a run produces a notice.

use crate::common::{Invocation, assert_terms, has_term, run_file, run_text, scenario_text, summary_notices_of_kind};

/// One disk with a service time of 1 ms, offered 2,000 gets per second.
const SATURATED: &str = r#"{ "version": 1, "warmup": "100ms", "duration": "500ms",
  "cluster": { "nodes": 1, "replication": { "n": 1, "r": 1, "w": 1 }, "storage": { "read": "1ms", "write": "1ms", "workers": 1 } },
  "clients": [ { "name": "u", "count": 5, "arrival": { "open": { "rate": "2000/s", "spacing": "even" } }, "mix": { "get": 1 } } ],
  "expect": [ { "property": "metrics_match_history" } ] }"#;

#[test]
fn throughput_counts_operations_completed_in_window() {
    let run = Invocation::new("run x.json --history --out out", SATURATED, &[]);
    assert_eq!([run.assert_success().metric("ops.rate_per_s"), run.metric("ops.success")], [2_000.0, 1.0]);
    let history = run.folder.read("out/history.jsonl");
    let events = history.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("an event"));
    let returns = events.filter(|event| event["event"] == "return").filter_map(|event| event["at_ns"].as_u64());
    let completed = returns.filter(|time_ns| (100_000_000..500_000_000).contains(time_ns)).count() as f64;
    assert!((399.0..=401.0).contains(&completed), "{completed}");
    for column in ["ops.goodput_per_s", "get.throughput_per_s", "ops.throughput_per_s"] {
        assert!((run.metric(column) - completed / 0.4).abs() < 1e-6, "{column}: {}", run.metric(column));
    }
}

#[test]
fn throughput_counts_update_as_one_operation() {
    let run = run_text(SATURATED, &[r#"clients.u.mix={ "update": 1 }"#, "clients.u.arrival.open.rate=800/s"]);
    let [ops, update, get] =
        ["ops", "update", "get"].map(|op| run.assert_success().metric(&format!("{op}.throughput_per_s")));
    assert!(ops == update && (get + update - 1_000.0).abs() <= 5.0, "{ops} {update} {get}");
}

/// Briefly runs three nodes with four workers each at 20,000 operations per second, to obtain the load prediction.
fn run_three_nodes(set: &[&str]) -> Invocation {
    let three_nodes = [
        "cluster.nodes=3",
        "cluster.storage.workers=4",
        "cluster.storage.workers_per=node",
        "warmup=0s",
        "duration=100ms",
    ];
    let few_keys = "clients.app.keys.uniform.count=100";
    run_text(&scenario_text("load/how-many-nodes"), &[&three_nodes, &[few_keys][..], set].concat())
}

/// The key under which a summary lists the notices that predict an overload.
const OFFERED_LOAD: &str = "offered_load";

/// Returns the only notice that predicts an overload, and asserts that it is printed.
#[track_caller]
fn predicted_overload(run: &Invocation) -> String {
    let mut notices = summary_notices_of_kind(&run.summary(), OFFERED_LOAD);
    assert_eq!(notices.len(), 1, "{}", run.output);
    run.assert_prints(&notices[0]);
    notices.remove(0)
}

/// The load is 70 % gets, which take 0.3 ms on each of two nodes, and 30 % puts, which take 0.1 ms on each live node.
/// With three nodes, the mean of 0.51 ms keeps 12 workers 85 % busy. With one node down, 0.48 ms needs 120 % of 8.
#[test]
fn overload_notice_uses_busiest_phase() {
    assert_terms(&predicted_overload(&run_three_nodes(&[])), &["n2", "down", "120%", "disk", "20000 of 16667"]);
    let outage = predicted_overload(&run_three_nodes(&["script.down.at=50ms", "script.down.for=20ms"]));
    assert_terms(&outage, &["50ms", "n2", "down", "120%"]);
    let brief_outage = predicted_overload(&run_three_nodes(&["script.down.at=50ms", "script.down.for=1ms"]));
    assert!(has_term(&brief_outage, "85%") && !has_term(&brief_outage, "n2"), "{brief_outage}");
    let burst = r#"clients.app.arrival.open.phases=[{ "from": "50ms", "for": "50ms", "factor": 2 }]"#;
    assert_terms(&predicted_overload(&run_three_nodes(&["script=[]", burst])), &["50ms", "170%", "disk", "40000 of"]);
    let leave = r#"script=[{ "at": "50ms", "leave": { "node": "n4" } }]"#;
    assert_terms(&predicted_overload(&run_three_nodes(&["cluster.nodes=4", leave])), &["85%"]);
}

#[test]
fn loads_of_non_overlapping_groups_are_not_summed() {
    let group = |name: &str, when: &str| {
        format!(
            r#"{{ "name": "{name}", {when}: "250ms", "arrival": {{ "open": {{ "rate": "600/s" }} }}, "mix": {{ "get": 1 }} }}"#
        )
    };
    let groups = format!("clients=[{}, {}]", group("early", r#""stop""#), group("late", r#""start""#));
    let summary = run_text(SATURATED, &[&groups]).assert_success().summary();
    let notices = summary_notices_of_kind(&summary, OFFERED_LOAD);
    assert!(notices.is_empty(), "{notices:?}");
}

#[test]
fn notice_names_disk_saturated_only_during_fault() {
    let slow = r#"script=[{ "name": "slow", "at": "1s", "for": "1s", "slow": { "nodes": "n1", "storage": 9 } }]"#;
    run_text(SATURATED, &["duration=3s", "clients.u.arrival.open.rate=100/s", slow])
        .assert_warns(&["disk", "n1", "90%", "slow"]);
}

#[test]
#[ignore = "slow"]
fn collapse_below_capacity_is_attributed_to_stand_ins() {
    let collapsed = run_file("load/collapse-below-capacity", &["duration=30s", "measure.judge=false"]);
    let extra_load = "added to the load";
    collapsed.assert_prints(extra_load);
    let strict = run_file(
        "load/collapse-below-capacity",
        &["duration=30s", "measure.judge=false", "cluster.replication.quorum=strict"],
    );
    assert!(!strict.contains_text(extra_load), "{}", strict.output);
    assert!(collapsed.metric("ops.success") < 0.5 && strict.metric("ops.success") > 0.99);
}
