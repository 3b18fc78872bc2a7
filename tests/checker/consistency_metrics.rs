//! Tests the checker's consistency metrics against hand-computed values for small scripts.
//!
//! Unless a step says otherwise, a message takes 1 ms, and a node's message to itself takes no time. A put sent to
//! coordinator A at 0 ms is on A at 1 ms and on B and C at 2 ms; its client gets the response at 4 ms.

use dynamo_sim_campaign::{Checks, RunResult, simulate};
use dynamo_sim_core::check::{Property, PropertyResult, Query, QueryFilter, ViolatedPrecondition};
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::{load, metrics};
use serde_json::Value as Json;

use crate::common::{
    assert_one_with_terms, assert_terms, combined_output, folder, load_text, read, run, summary_notices_of_kind,
};

/// Returns a scenario that runs `steps` on one key with three owners and no repair mechanism.
fn scenario_with_steps(steps: &str) -> String {
    r#"{ "version": 2, "settle": "1s",
      "cluster": { "nodes": ["A", "B", "C", "D"], "ring": { "owners": ["A", "B", "C", "D"] }, "versioning": "dotted",
        "hints": "off", "read_repair": "off", "anti_entropy": "off" },
      "network": { "within_region": "1ms" },
      "keys": { "K": { "first": "A", "value": "v0" } },
      "script": [ STEPS ] }"#
        .replace("STEPS", steps)
}

/// Parses a metric with an optional filter after `@`, such as `session.monotonic_reads.violations@client:bob`.
fn parse_query(text: &str) -> Query {
    let (path, suffix) = text.split_once('@').unwrap_or((text, ""));
    let mut filter = QueryFilter { window: None, client: None, nodes: None, step: None };
    match suffix.split_once(':') {
        Some(("client", name)) => filter.client = Some(name.into()),
        Some(("window", name)) => filter.window = Some(name.into()),
        _ => assert!(suffix.is_empty(), "{suffix}"),
    }
    Query { metric: metrics::parse(path).unwrap_or_else(|error| panic!("{path}: {error:?}")), narrow: filter }
}

fn run_with_queries(scenario: &str, set: &[(&str, &str)], queries: &[&str]) -> RunResult {
    let loaded = load_text(scenario, set);
    let built = run_config(&loaded.settings[0].spec, 1, &loaded.files).unwrap_or_else(|error| panic!("{error:?}"));
    let checks = Checks {
        queries: queries.iter().map(|text| parse_query(text)).collect(),
        properties: Property::ALL.iter().copied().collect(),
        ..Checks::default()
    };
    let run = simulate(&built.config, 0, &checks.into(), false);
    for step in &run.end.steps {
        assert!(step.broken.as_ref().is_none_or(Vec::is_empty), "step {}: {:?}", step.step, step.broken);
    }
    run
}

/// Asserts that the run has the expected metrics, and that no loss is unexplained or due to truncation.
fn assert_metrics(scenario: &str, set: &[(&str, &str)], expected: &[(&str, f64)]) -> RunResult {
    let mut queries: Vec<&str> = expected.iter().map(|(text, _)| *text).collect();
    queries.extend(["lost.truncation", "lost.unexplained"]);
    let run = run_with_queries(scenario, set, &queries);
    let value = |text: &str| run.values[&parse_query(text)].number();
    let mut mismatches: Vec<String> = expected
        .iter()
        .filter(|(text, wanted)| value(text) != Some(*wanted))
        .map(|(text, wanted)| format!("{text} is {:?}, not {wanted}", run.values[&parse_query(text)]))
        .collect();
    // Without an acknowledged write there is nothing to lose.
    let forbidden =
        ["lost.truncation", "lost.unexplained"].into_iter().filter(|text| value(text).is_some_and(|n| n != 0.0));
    mismatches.extend(forbidden.map(String::from));
    assert!(mismatches.is_empty(), "{}\n{:?}", mismatches.join("\n"), run.findings);
    run
}

fn is_violated(run: &RunResult, property: Property) -> bool {
    matches!(run.findings[&property], PropertyResult::Violated { .. })
}

fn shipped_scenario(name: &str) -> String {
    read(format!("scenarios/{name}.json"))
}

#[test]
fn replica_counts_and_convergence_times_are_exact() {
    // The write is on A at 1 ms and on B at 20 ms, is acknowledged at 22 ms, and is on C at 41 ms. So the replicas
    // differ for 41 − 1 = 40 ms, and the write is vulnerable for 41 − 22 = 19 ms.
    let slow = scenario_with_steps(
        r#"{ "name": "w", "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A",
               "legs": { "write_request": { "B": "19ms", "C": "40ms" } } }, "expect": { "latency": "22ms" } }"#,
    );
    let run = assert_metrics(
        &slow,
        &[],
        &[
            ("copies.at_ack.mean", 2.0),
            ("copies.at_ack.max", 2.0),
            ("copies.min", 2.0),
            ("copies.end_min", 3.0),
            ("copies.below_w", 0.0),
            ("copies.below_n_end", 0.0),
            ("vulnerability.mean", 19.0),
            ("vulnerability.max", 19.0),
            ("convergence.time", 19.0),
            ("divergent_keys.max", 1.0),
            ("divergent_keys.end", 0.0),
            ("lost.writes", 0.0),
            ("lost.fraction", 0.0),
            ("phantom.writes", 0.0),
            ("resurrected.items", 0.0),
        ],
    );
    let length = run.end.ended_at.as_ms();
    assert!(length > 1_000.0, "it settles for a second after its last step: {length}");
    assert_metrics(&slow, &[("duration", "1s")], &[("divergent_keys.mean", 40.0 / 1_000.0)]);
    // All replicas have the write before the client gets the response.
    let quick =
        scenario_with_steps(r#"{ "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A" } }"#);
    assert_metrics(&quick, &[], &[("copies.at_ack.mean", 3.0), ("vulnerability.max", 0.0), ("convergence.time", 0.0)]);
}

#[test]
fn write_is_vulnerable_until_on_three_disks() {
    let put = r#"{ "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A",
      "legs": { "write_request": { "C": "30ms" } } }, "expect": { "latency": "4ms" } }"#;
    // The put is acknowledged at 4 ms but never flushed. It counts as on disk once it survives the crash at 100 ms,
    // which is 96 ms later.
    let crash = r#"{ "at": "100ms", "for": "10ms", "crash": { "nodes": "all", "disk": "kept" } }"#;
    assert_metrics(
        &scenario_with_steps(&format!("{put}, {crash}")),
        &[("cluster.storage.flush", "1000s")],
        &[("vulnerability.max", 96.0)],
    );
    // C buffers the write at 31 ms and has it on disk at 81 ms, which is 77 ms after the acknowledgement.
    let buffered =
        [("cluster.storage", r#"{ "write": "50ms", "workers": 2, "buffer": "on" }"#), ("cluster.read_repair", "on")];
    assert_metrics(&scenario_with_steps(put), &buffered, &[("vulnerability.max", 77.0)]);
    // A read repair reaches C at 14 ms and is on its disk at 64 ms, 60 ms after the acknowledgement. That counts even
    // though the original write has reached C's buffer in the meantime.
    let get = r#"{ "at": "10ms", "client": "bob", "get": { "key": "K", "via": "A" } }"#;
    assert_metrics(&scenario_with_steps(&format!("{put}, {get}")), &buffered, &[("vulnerability.max", 60.0)]);
}

/// C never gets the write, and B loses it.
const ONE_REPLICA_LEFT: &str = r#"
  { "name": "w", "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
  { "name": "off", "at": "100ms", "wipe": { "nodes": "B", "keys": ["K"] } }"#;

#[test]
fn write_below_w_replicas_is_counted_but_not_lost() {
    let run = assert_metrics(
        &scenario_with_steps(ONE_REPLICA_LEFT),
        &[],
        &[
            ("copies.at_ack.mean", 2.0),
            ("copies.min", 1.0),
            ("copies.end_min", 1.0),
            ("copies.below_w", 1.0),
            ("copies.below_n_end", 1.0),
            ("lost.writes", 0.0),
            ("divergent_keys.end", 1.0),
            ("convergence.time", f64::INFINITY),
        ],
    );
    assert!(is_violated(&run, Property::Convergence));
    // The write is vulnerable from its acknowledgement at 4 ms until the end of the run.
    let exposed = run_with_queries(&scenario_with_steps(ONE_REPLICA_LEFT), &[], &["vulnerability.max"]).values
        [&parse_query("vulnerability.max")];
    assert_eq!(exposed, dynamo_sim_core::measure::MetricValue::AtLeast(run.end.ended_at.as_ms() - 4.0));
}

#[test]
fn each_lost_write_is_attributed_to_its_cause() {
    let one_loss = |cause: &'static str| vec![(cause, 1.0), ("lost.writes", 1.0)];
    assert_metrics(&shipped_scenario("ce-5-skewed-clock"), &[], &one_loss("lost.last_write_wins"));
    assert_metrics(&shipped_scenario("ce-5-skewed-clock"), &[], &[("lost.fraction", 0.5)]);
    let collision = shipped_scenario("ce-6-same-coordinator");
    assert_metrics(&collision, &[], &one_loss("lost.clock_collision"));
    assert_metrics(&collision, &[], &[("siblings.false_dominance", 1.0), ("lost.fraction", 0.5)]);
    // A later write that has seen the winning version does not count as another collision.
    let after = r#"{ "name": "p3", "at": "30ms", "client": "c2", "put": { "key": "K", "value": "v4", "via": "A" } },
    { "name": "final""#;
    let longer = collision.replacen(r#"{ "name": "final""#, after, 1);
    let changed = [("script.final.expect", "null")];
    assert_metrics(&longer, &changed, &[("siblings.false_dominance", 1.0), ("lost.clock_collision", 1.0)]);
    assert_metrics(&shipped_scenario("buffer-lost"), &[], &one_loss("lost.unflushed"));

    // All owners are down. D accepts the write as a stand-in, and then loses its disk or lets the hint expire.
    let stand_in = scenario_with_steps(
        r#"{ "at": "0ms", "for": "10s", "crash": { "nodes": ["A", "B", "C"] } },
           { "name": "w", "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "D", "w": 1 }, "expect": { "outcome": "ok" } },
           LATER"#,
    );
    let sets = [
        ("cluster.hints", r#"{ "scan_every": "1h" }"#),
        ("cluster.detector", r#""perfect""#),
        ("cluster.coordination.write_coordinator", r#""contacted""#),
    ];
    let dies = stand_in.replace("LATER", r#"{ "at": "5s", "for": "1s", "crash": { "nodes": "D", "disk": "lost" } }"#);
    assert_metrics(&dies, &sets, &one_loss("lost.stand_in_crash"));
    let forgets = stand_in.replace(",\n           LATER", "");
    let short = [("cluster.hints", r#"{ "scan_every": "1s", "ttl": "3s" }"#), sets[1], sets[2]];
    assert_metrics(&forgets, &short, &one_loss("lost.hint_expired"));

    // The only replica is lost with its disk.
    let only = |then: &str| {
        scenario_with_steps(&format!(
            r#"{{ "at": "0ms", "client": "ann", "put": {{ "key": "K", "value": "v1", "via": "A", "w": 1, "reaches": ["A"] }} }}, {then}"#
        ))
    };
    assert_metrics(&only(r#"{ "at": "1s", "wipe": { "nodes": "A" } }"#), &[], &one_loss("lost.disk_loss"));
    let crash = only(r#"{ "at": "1s", "for": "1s", "crash": { "nodes": "A", "disk": "lost" } }"#);
    assert_metrics(&crash, &[], &one_loss("lost.disk_loss"));

    // c2 deletes the key through the coordinator of c1's put, without having seen that put. With vector clocks, the
    // tombstone wrongly supersedes the put.
    let tombstone = scenario_with_steps(
        r#"{ "name": "g1", "at": "0ms", "client": "c1", "get": { "key": "K", "via": "A" } },
           { "name": "g2", "at": "0ms", "client": "c2", "get": { "key": "K", "via": "A" } },
           { "at": "10ms", "client": "c1", "put": { "key": "K", "value": "v2", "via": "A", "context": "g1" } },
           { "at": "20ms", "client": "c2", "delete": { "key": "K", "via": "A", "context": "g2" } }"#,
    );
    assert_metrics(&tombstone, &[("cluster.versioning", r#""vector_clock""#)], &one_loss("lost.tombstone"));
    assert_metrics(&tombstone, &[], &[("lost.writes", 0.0)]);
}

/// A gives three blind writes rising counters. The second put replaces the first on A, and the delete outdates both.
#[test]
fn write_that_a_put_and_a_delete_outdate_is_lost_to_the_tombstone() {
    let scenario = scenario_with_steps(
        r#"{ "at": "0ms", "client": "c1", "put": { "key": "K", "value": "v1", "via": "A" } },
           { "at": "10ms", "client": "c2", "put": { "key": "K", "value": "v2", "via": "A", "w": 1, "reaches": ["A"] } },
           { "at": "20ms", "client": "c3", "delete": { "key": "K", "via": "A" } }"#,
    );
    let expected = [("lost.writes", 2.0), ("lost.tombstone", 2.0), ("lost.clock_collision", 0.0)];
    assert_metrics(&scenario, &[("cluster.versioning", r#""vector_clock""#)], &expected);
}

#[test]
fn delivered_hint_is_not_lost_with_its_stand_in() {
    // D hands v1 over to B and loses its disk; later all others lose theirs.
    let steps = r#"{ "at": "0s", "for": "2s", "crash": { "nodes": "B" } },
      { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "w": 3 }, "expect": { "outcome": "ok" } },
      { "at": "10s", "inspect": { "key": "K" }, "expect": { "copies": { "v1": 3 }, "hints": {} } },
      { "at": "11s", "wipe": { "nodes": "D" } },
      { "at": "20s", "wipe": { "nodes": ["A", "B", "C"] } }"#;
    let sets = [("cluster.hints", r#"{ "scan_every": "1s" }"#), ("cluster.detector", r#""perfect""#)];
    assert_metrics(&scenario_with_steps(steps), &sets, &[("lost.disk_loss", 1.0), ("lost.stand_in_crash", 0.0)]);
}

/// Returns a scenario that runs `steps` with last write wins, a strict quorum and no repair.
fn lww_scenario(steps: &str) -> String {
    scenario_with_steps(steps).replace(r#""dotted""#, r#""last_write_wins", "replication": { "quorum": "strict" }"#)
}

/// All owners are across a partition, so ann's update is stored as hints. They are delivered after ben's newer update.
#[test]
fn hinted_write_is_lost_to_newer_write_under_lww() {
    let scenario = r#"{ "version": 2, "settle": "20s",
      "cluster": { "nodes": ["A", "B", "C", "D", "E"], "ring": { "owners": ["A", "B", "C", "D", "E"] }, "detector": "perfect",
        "versioning": "last_write_wins", "hints": { "deliver": "recovery" }, "anti_entropy": "off" },
      "network": { "within_region": "1ms", "client": "1ms" }, "keys": { "K": { "first": "A" } },
      "script": [
        { "name": "split", "at": "1s", "for": "9s", "cut": { "between": [["A", "B", "C"], ["D", "E"]] } },
        { "at": "2s", "client": "ann", "update": { "key": "K", "add": "x", "via": "D" }, "expect": { "outcome": "ok" } },
        { "at": "3s", "client": "ben", "update": { "key": "K", "add": "y", "via": "A" }, "expect": { "outcome": "ok" } } ] }"#;
    assert_metrics(scenario, &[], &[("lost.writes", 1.0), ("lost.last_write_wins", 1.0)]);
}

#[test]
fn put_coordinated_twice_is_not_counted_as_lost() {
    // D forwards the put to C, whose response is lost, and then to another owner.
    let put = r#"{ "at": "0s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "D", "context": "none" }, "expect": { "outcome": "ok" } },
      { "at": "5s", "inspect": { "key": "K" }, "expect": { "copies": { "v1": 3 } } },
      { "at": "6s", "client": "ann", "get": { "key": "K", "via": "A" }, "expect": { "stale": false } }"#;
    let links = |from: &str| format!(r#"[ {{ "from": "{from}", "to": "D", "loss": 1 }} ]"#);
    for versioning in [r#""last_write_wins""#, r#""dotted""#, r#""vector_clock""#] {
        for from in ["A", "B", "C"] {
            let set = [("cluster.versioning", versioning), ("network.links", &links(from))];
            let none = [("lost.writes", 0.0), ("phantom.writes", 0.0), ("session.read_your_writes.violations", 0.0)];
            assert_metrics(&lww_scenario(put), &set, &none);
        }
    }
}

#[test]
fn write_with_slow_clock_is_lost_and_violates_read_your_writes() {
    // C's clock is behind, so v2 gets an older timestamp than v1, which it was meant to replace.
    let steps = r#"{ "at": "0s", "skew": { "nodes": "C", "by": "-500ms" } },
      { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A" } },
      { "at": "1100ms", "client": "ann", "put": { "key": "K", "value": "v2", "via": "C" } },
      { "at": "1200ms", "client": "ann", "get": { "key": "K", "via": "B" }, "expect": { "values": ["v1"], "stale": true } }"#;
    let expected = [
        ("lost.writes", 1.0),
        ("lost.last_write_wins", 1.0),
        ("stale.reads", 1.0),
        ("regular.violations", 1.0),
        ("session.read_your_writes.violations", 1.0),
        ("linearizable.violations", 1.0),
    ];
    let run = assert_metrics(&lww_scenario(steps), &[], &expected);
    assert!(is_violated(&run, Property::ReadYourWrites) && is_violated(&run, Property::Regular));
    // Concurrent writes may be ordered either way.
    let together = steps.replace("1100ms", "1s").replace(
        r#""client": "ann", "put": { "key": "K", "value": "v1""#,
        r#""client": "bob", "put": { "key": "K", "value": "v1""#,
    );
    let expected =
        [("stale.reads", 0.0), ("session.read_your_writes.violations", 0.0), ("linearizable.violations", 0.0)];
    assert_metrics(&lww_scenario(&together.replace(r#", "stale": true"#, "")), &[], &expected);
}

#[test]
fn delayed_put_losing_to_concurrent_put_is_no_violation() {
    // Ann's put is in flight for 50 ms. Bob's completes in that time, and has the later timestamp.
    let steps = r#"{ "at": "0s", "skew": { "nodes": "C", "by": "-500ms" } },
      { "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "C", "legs": { "client_request": "50ms" } } },
      { "at": "1010ms", "client": "bob", "put": { "key": "K", "value": "v2", "via": "A" }, "expect": { "latency": "4ms" } },
      { "at": "1500ms", "client": "ann", "get": { "key": "K", "via": "B" }, "expect": { "values": ["v2"], "stale": false } }"#;
    let none = [("stale.reads", 0.0), ("session.read_your_writes.violations", 0.0), ("linearizable.violations", 0.0)];
    assert_metrics(&lww_scenario(steps), &[], &none);
}

/// In each script, ann's session has two opportunities to violate the guarantee and does so once, which is 500,000 per
/// million. Other sessions have no opportunity.
#[test]
fn session_guarantees_report_violation_count_and_rate() {
    let guarantees = ["read_your_writes", "monotonic_reads", "monotonic_writes", "writes_follow_reads"];
    let properties =
        [Property::ReadYourWrites, Property::MonotonicReads, Property::MonotonicWrites, Property::WritesFollowReads];
    let read_your_writes = r#"
      { "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
      { "at": "10ms", "client": "ann", "get": { "key": "K", "via": "C", "r": 1, "reaches": ["C"] }, "expect": { "values": ["v0"] } },
      { "at": "20ms", "client": "ann", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] }, "expect": { "values": ["v1"] } }"#;
    let monotonic_reads = r#"
      { "at": "0ms", "client": "bob", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
      { "at": "10ms", "client": "ann", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] }, "expect": { "values": ["v1"] } },
      { "at": "20ms", "client": "ann", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] }, "expect": { "values": ["v1"] } },
      { "at": "30ms", "client": "ann", "get": { "key": "K", "via": "C", "r": 1, "reaches": ["C"] }, "expect": { "values": ["v0"] } }"#;
    let monotonic_writes = r#"
      { "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
      { "at": "10ms", "client": "ann", "put": { "key": "K", "value": "v2", "via": "C", "context": "none" } },
      { "at": "20ms", "client": "ann", "put": { "key": "K", "value": "v3", "via": "C", "context": "last_seen" } }"#;
    let writes_follow_reads = r#"
      { "at": "0ms", "client": "bob", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
      { "name": "g", "at": "10ms", "client": "ann", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] }, "expect": { "values": ["v1"] } },
      { "at": "20ms", "client": "ann", "put": { "key": "K", "value": "v2", "via": "C", "context": "none", "w": 3 } },
      { "at": "30ms", "client": "ann", "put": { "key": "K", "value": "v3", "via": "C", "context": "g" } }"#;
    let scripts = [read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads];
    for ((name, property), steps) in guarantees.iter().zip(properties).zip(scripts) {
        let [violations, per_million] =
            ["violations", "per_million"].map(|statistic| format!("session.{name}.{statistic}"));
        let (ann_query, bob_query) = (format!("{violations}@client:ann"), format!("{violations}@client:bob"));
        let run = run_with_queries(&scenario_with_steps(steps), &[], &[&violations, &per_million, &ann_query]);
        let value = |text: &str| run.values[&parse_query(text)].number();
        let actual = [value(&violations), value(&per_million), value(&ann_query)];
        assert_eq!(actual, [Some(1.0), Some(500_000.0), Some(1.0)], "{name}: {:?}", run.findings);
        assert!(is_violated(&run, property), "{name}");
        if steps.contains("bob") {
            let run = run_with_queries(&scenario_with_steps(steps), &[], &[&bob_query]);
            assert_eq!(run.values[&parse_query(&bob_query)].number(), None, "{name}: bob never had a chance");
        }
    }
}

#[test]
fn session_violation_counts_in_window_of_operation_start() {
    let steps = r#"
      { "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] } },
      { "at": "10ms", "client": "ann", "get": { "key": "K", "via": "C", "r": 1, "reaches": ["C"] } },
      { "at": "30ms", "client": "ann", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] } }"#;
    let windows =
        [("windows", r#"{ "early": { "from": "0ms", "to": "20ms" }, "late": { "from": "20ms", "to": "40ms" } }"#)];
    assert_metrics(
        &scenario_with_steps(steps),
        &windows,
        &[
            ("session.read_your_writes.violations@window:early", 1.0),
            ("session.read_your_writes.per_million@window:early", 1e6),
            ("session.read_your_writes.violations@window:late", 0.0),
            ("session.read_your_writes.per_million", 5e5),
        ],
    );
}

#[test]
fn visible_failed_writes_and_resurrected_deletes_are_counted() {
    let run = assert_metrics(
        &shipped_scenario("ce-2-failed-write-visible"),
        &[],
        &[
            ("phantom.writes", 1.0),
            ("linearizable.violations", 1.0),
            ("linearizable.undecided", 0.0),
            ("regular.violations", 0.0),
        ],
    );
    assert!(is_violated(&run, Property::Linearizable) && !is_violated(&run, Property::Regular));
    assert!(!is_violated(&run, Property::AvailableWhenReachable), "the script itself lost the messages");
    // Ann removes the dvd, and ben concurrently adds a cd. The merged siblings contain the dvd, and are read twice.
    let cart = scenario_with_steps(
        r#"{ "at": "0ms", "client": "ann", "put": { "key": "K", "value": ["book"], "via": "A", "reaches": ["A", "B"] } },
           { "at": "10ms", "client": "ben", "put": { "key": "K", "value": ["book", "cd", "dvd"], "via": "C", "w": 1, "reaches": ["C"] } },
           { "at": "20ms", "client": "eve", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] } },
           { "at": "30ms", "client": "eve", "get": { "key": "K", "via": "A", "r": 3 } },
           { "at": "40ms", "client": "eve", "get": { "key": "K", "via": "A", "r": 3 } }"#,
    );
    let value = [("keys.K.value", r#"["book", "dvd"]"#)];
    assert_metrics(&cart, &value, &[("resurrected.items", 1.0), ("siblings.false", 0.0), ("siblings.max", 2.0)]);
    let forgotten = shipped_scenario("tombstone-forgotten");
    let run = assert_metrics(&forgotten, &[], &[("resurrected.items", 1.0)]);
    assert!(is_violated(&run, Property::NoResurrectedDeletes));
}

#[test]
fn crash_that_undoes_delete_causes_divergence() {
    let steps = scenario_with_steps(
        r#"{ "at": "10ms", "client": "ann", "delete": { "key": "K", "via": "A", "w": 3 } },
           { "at": "100ms", "for": "50ms", "crash": { "nodes": ["C"], "disk": "tail_lost" } }"#,
    );
    let set = [("cluster.deletes", r#""remove""#), ("cluster.storage", r#"{ "flush": "1h" }"#)];
    assert_metrics(&steps, &set, &[("divergent_keys.end", 1.0), ("divergent_keys.max", 1.0)]);
}

#[test]
fn clock_truncation_counts_as_false_sibling() {
    assert_metrics(
        &shipped_scenario("ce-8-truncated-clock"),
        &[],
        &[("siblings.false", 1.0), ("siblings.false_dominance", 0.0)],
    );
}

#[test]
fn checker_distinguishes_linearizable_regular_and_weaker_histories() {
    // v1 is read from 2 to 4 ms, v0 from 5 to 7 ms. Had the second read begun 1 ms sooner, it could have been ordered
    // first. The write lasts from 0 to 22 ms, so it constrains neither read.
    let inversion = shipped_scenario("ce-1-new-old-inversion");
    assert_metrics(
        &inversion,
        &[],
        &[
            ("atomicity.widening.max", 1.0),
            ("atomicity.widening.mean", 1.0),
            ("linearizable.violations", 1.0),
            ("regular.violations", 0.0),
            ("stale.reads", 0.0),
        ],
    );
    // v1 is acknowledged at 4 ms; v0 is read from 50 to 52 ms: 46 ms too late.
    let stale = |steps: &str| {
        scenario_with_steps(&format!(
            r#"{{ "at": "0ms", "client": "ann", "put": {{ "key": "K", "value": "v1", "via": "A", "reaches": ["A", "B"] }} }},
               {{ "at": "50ms", "client": "bob", "get": {{ "key": "K", "via": "C", "r": 1, "reaches": ["C"] }} }}{steps}"#
        ))
    };
    let broken = [("atomicity.widening.max", 46.0), ("linearizable.violations", 1.0), ("regular.violations", 1.0)];
    assert_metrics(&stale(""), &[], &broken);
    // A key that is deleted is not checked as a register.
    let deleted = stale(r#", { "at": "90ms", "client": "ann", "delete": { "key": "K", "via": "A" } }"#);
    let run = run_with_queries(&deleted, &[], &["atomicity.widening.max"]);
    assert_eq!(run.values[&parse_query("atomicity.widening.max")].number(), None);
    // A write with an unknown outcome may take effect at any time.
    let open = scenario_with_steps(
        r#"{ "at": "0ms", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A", "reaches": ["A"] }, "expect": { "outcome": "timeout" } },
           { "at": "5s", "client": "bob", "get": { "key": "K", "via": "B", "r": 1, "reaches": ["B"] }, "expect": { "values": ["v0"] } },
           { "at": "6s", "client": "bob", "get": { "key": "K", "via": "A", "r": 1, "reaches": ["A"] }, "expect": { "values": ["v1"] } }"#,
    );
    assert_metrics(
        &open,
        &[],
        &[("atomicity.widening.max", 0.0), ("linearizable.violations", 0.0), ("regular.violations", 0.0)],
    );
}

#[test]
fn expecting_unguaranteed_property_warns_and_impossible_property_fails() {
    let read = |property: &str, r: u32, must: &str| {
        let scenario = scenario_with_steps(r#"{ "at": "0ms", "client": "ann", "get": { "key": "K", "via": "A" } }"#);
        let expect = format!(r#"[ {{ "property": "{property}"{must} }} ]"#);
        let set = [("expect".to_string(), expect), ("cluster.replication.r".to_string(), r.to_string())];
        let loaded = load(&Memory::new("x.json", &scenario), &set).map_err(|errors| errors.to_string())?;
        let unguaranteed = loaded.notices.iter().filter(|notice| notice.kind == NoticeKind::Unguaranteed);
        Ok::<Vec<String>, String>(unguaranteed.map(|notice| notice.text.clone()).collect())
    };
    let notices = read("regular", 2, "").expect("it may hold");
    assert_one_with_terms(notices, &["regular", ViolatedPrecondition::SloppyQuorums.reason()]);
    let error = read("regular", 1, "").expect_err("R + W = N");
    assert_terms(&error, &["`regular`", ViolatedPrecondition::PartialQuorums.reason()]);
    let notices = read("regular", 1, r#", "must": "break""#).expect("it may be asked to break");
    assert!(notices.is_empty(), "{notices:?}");
}

/// Result files record convergence that never happened, properties, the divergence timeline and ineffective faults.
#[test]
fn result_files_record_properties_divergence_and_ineffective_faults() {
    let directory = folder(&[]);
    let path = directory.path();
    let steps = format!(
        r#"{ONE_REPLICA_LEFT}, {{ "name": "idle", "at": "150ms", "for": "1ms", "cut": {{ "between": ["C", "D"] }} }}"#
    );
    let expect =
        r#""expect": [ { "property": "all" }, { "property": "convergence" } ], "measure": { "bucket": "50ms" },"#;
    let scenario = scenario_with_steps(&steps).replacen(
        r#""settle": "1s","#,
        &format!(r#""duration": "200ms", "settle": "20ms", {expect}"#),
        1,
    );
    std::fs::write(path.join("left.json"), scenario).expect("it can be written");
    let run = |arguments: &[&str]| combined_output(&run(arguments, path));
    let output = run(&["run", "left.json", "--out", "one"]);
    let read = |name: &str| {
        std::fs::read_to_string(path.join(name)).unwrap_or_else(|error| panic!("{name}: {error}: {output}"))
    };
    let summary: Json = serde_json::from_str(&read("one/summary.json")).expect("it is JSON");
    let metrics = summary["metrics"].as_object().expect("numbers");
    assert_eq!(metrics.get("convergence.time_ms"), Some(&Json::Null));
    assert_eq!(metrics["copies.below_w"], 1.0);

    let properties = summary["properties"].as_array().expect("a list");
    assert_eq!(properties.len(), Property::ALL.len(), "`all` looks at each");
    let property = |name: &str| properties.iter().find(|entry| entry["name"] == name).expect("it is there");
    let held = property("dots_unique");
    assert_eq!((&held["asserted"], &held["violations"], held.get("because")), (&true.into(), &0.into(), None));
    let named = property("convergence");
    assert_eq!((&named["asserted"], &named["violations"]), (&true.into(), &1.into()));
    assert!(named["because"].as_str().is_some_and(|because| because.contains("key K")), "{named}");
    let measured = property("replicas_never_go_back");
    assert_eq!(
        (&measured["asserted"], &measured["because"]),
        (&false.into(), &ViolatedPrecondition::DisksLoseData.reason().into())
    );

    assert_one_with_terms(summary_notices_of_kind(&summary, "step_without_effect"), &["idle"]);
    assert_one_with_terms(summary_notices_of_kind(&summary, "unguaranteed"), &["convergence"]);
    assert!(!output.contains("✗ replicas_never_go_back"), "{output}");

    // On A from 1 ms on; B loses it at 100 ms; nothing changes after that.
    let mut timeline = csv::Reader::from_reader(read("one/timeline.csv").into_bytes().leak() as &[u8]);
    let column = timeline.headers().expect("a header").iter().position(|name| name == "divergent_keys").expect("it");
    let cells: Vec<String> = timeline.records().map(|row| row.expect("a row")[column].to_string()).collect();
    assert!(cells.len() >= 3 && cells.iter().all(|cell| cell == "1"), "{cells:?}");

    run(&["run", "left.json", "--seeds", "1..2", "--out", "two"]);
    let mut runs = csv::Reader::from_reader(read("two/runs.csv").into_bytes().leak() as &[u8]);
    let names: Vec<String> = runs.headers().expect("a header").iter().map(String::from).collect();
    let column_index =
        |wanted: &str| names.iter().position(|name| name == wanted).unwrap_or_else(|| panic!("no {wanted}: {names:?}"));
    let in_order = ["put.success", "lost.writes", "convergence.time_ms", "divergent_keys.max", "copies.min"];
    let order = in_order.map(&column_index);
    assert!(order.is_sorted(), "the order of the vocabulary: {order:?}");
    let first = runs.records().next().expect("a row").expect("it is read");
    assert_eq!(&first[column_index("convergence.time_ms")], "inf");
    assert!(read("two/summary.csv").contains(",inf,inf,inf,"));
}
