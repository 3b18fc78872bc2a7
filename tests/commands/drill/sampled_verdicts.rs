//! Tests that an expectation that a sampled run cannot verify is inconclusive, or passes with a caveat.

use serde_json::json;

use super::{fixture_at_rate, scenario_folder};
use crate::common::assert_line;

const CHOOSE: &str = "choose --details --budget 5 --set cluster.replication.n=3 --set cluster.replication.r=2 \
    --set cluster.replication.w=2";
const ROUGH: &str = "rough estimate";
const NONE_SEEN: &str = "can miss rare violations";
const NO_LATENCY: &str = "not measure latency";
const P99: &str = "--require get.latency.p99<50ms --force";

/// Reads need all three replicas, and the failed node owns half of the keys.
#[test]
fn failed_reads_in_sampled_drill_violate_p99_bound() {
    let expected = ["long-outage", "of gets failed", "tolerates only 1%"];
    fixture_at_rate("sampled-p99", 40).assert_exit(&format!("drill x.json long-outage=2min {P99}"), 1, &expected);
}

#[test]
fn latency_bound_is_evaluated_only_at_full_load() {
    let folder = fixture_at_rate("sampled-p99", 20);
    let drill =
        "drill x.json none=1s long-outage=10s --set cluster.replication.r=one --require get.latency.p50<50ms --force";
    folder.assert_exit(drill, 3, &["long-outage", NO_LATENCY]);
    folder.assert_exit(&format!("{drill} node-slow=1s"), 0, &["not evaluated in long-outage"]);
}

#[test]
fn sampled_zero_lost_writes_pass_only_if_guaranteed() {
    let (folder, run) = (fixture_at_rate("sample-loss", 300), "run x.json --set sample=20 --force");
    let inconclusive = [NONE_SEEN, "sample=null"];
    for expectation in [r#""metric":"lost.writes","equals":0"#, r#""property":"no_lost_acknowledged_writes""#] {
        let run = format!("{run} --set duration=10s --set expect=[{{{expectation}}}]");
        folder.assert_exit(&run, 3, &inconclusive);
        folder.run_ok(&format!("{run} --set cluster.versioning=dotted"));
    }
    // The sample has 900 operations. Even with no failure, that establishes a success rate of only 1 - 3/900 = 99.7%.
    folder.run_ok(&format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.99}}]"#));
    folder.assert_exit(
        &format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.999}}]"#),
        3,
        &inconclusive,
    );
}

#[test]
fn auto_sampled_drill_passes_zero_count_with_caveat() {
    let drill = "drill x.json none=1s long-outage=10s --require hints.dropped<=0";
    assert_line(&fixture_at_rate("sampled-p99", 20).run_expecting(drill, 0), &["passed", NONE_SEEN]);
}

/// Half of the operations go to three hot keys. The sample gives those keys only a tenth of their writes, so it
/// underestimates conflicts. At full load, 4 % of the writes are lost, which violates the scenario's bound of 2 %.
#[test]
#[ignore = "slow"]
fn imprecise_sampled_count_leaves_upper_bound_inconclusive() {
    let folder = fixture_at_rate("rough", 1_000);
    for command in ["run", "sweep --seeds 5", "check --as-is --seeds 2", CHOOSE] {
        folder.assert_exit(&format!("{command} x.json --set sample=10"), 3, &[ROUGH, "sample=null"]);
    }
    folder.assert_exit("run x.json --set duration=5s --force", 1, &[]);
    let run = "run x.json --set sample=10 --force";
    folder.run_ok(&format!("{run} --set cluster.versioning=dotted"));
    folder.assert_exit(&format!(r#"{run} --set expect=[{{"metric":"lost.writes","below":5}}]"#), 1, &[]);
    folder.run_ok(&format!(r#"{run} --set expect=[{{"metric":"lost.writes","above":5}}]"#));
}

#[test]
#[ignore = "slow"]
fn twenty_imprecise_runs_leave_stale_read_bound_inconclusive() {
    fixture_at_rate("sample", 500).assert_exit("sweep x.json --seeds 20 --require stale.fraction<0.1%", 3, &[ROUGH]);
}

/// A sampled count is precise enough if two standard deviations are below 15% of it. For n events that is 2/√n, so it
/// takes at least 178 events.
#[test]
fn large_sampled_count_passes_unless_keys_are_undersampled() {
    let folder = fixture_at_rate("sample-loss", 4_000);
    let lossy = "--set sample=2 --set duration=3s --set network.loss=0.3 --set cluster.replication.r=1 \
        --set cluster.replication.w=1 --set clients.app.count=1000 --set expect=null --require stale.fraction<90% --force";
    for (keys, status) in [(1_000, 0), (60, 3)] {
        let out = format!("-o k{keys} --set clients.app.keys.uniform.count={keys}");
        folder.assert_exit(&format!("sweep x.json --seeds 1 {lossy} {out}"), status, &[]);
        let runs = folder.table(&format!("k{keys}/runs.csv"));
        assert!(runs[0]["stale.reads"].parse::<u32>().unwrap() > 2 * 178);
    }
}

#[test]
#[ignore = "slow"]
fn commands_agree_on_inconclusive_sampled_expectations() {
    for (expectation, status) in [
        (r#""metric":"lost.fraction","below":0.5"#, 3),
        (r#""property":"no_lost_acknowledged_writes""#, 3),
        (r#""metric":"get.latency.p50","below":"1s""#, 3),
        (r#""metric":"ops.success","at_least":0.5"#, 0),
        (r#""metric":"ring.spread_violations","equals":0"#, 0),
    ] {
        let folder = fixture_at_rate("sample-loss", 300);
        for command in ["run", "sweep --seeds 5", "check --as-is --seeds 2", CHOOSE] {
            let expected: &[&str] = if status == 3 { &["sample=null"] } else { &[] };
            folder.assert_exit(
                &format!("{command} x.json --set sample=200 --set expect=[{{{expectation}}}]"),
                status,
                expected,
            );
        }
    }
}

#[test]
fn sampled_zero_stale_reads_pass_only_with_overlapping_quorums() {
    let group = |name: &str, level: u32| json!({ "name": name, "key_prefix": name, "r": level, "w": level, "arrival": { "open": { "rate": "100/s" } } });
    for (client, status) in [("orders", 0), ("logs", 3)] {
        let scenario = json!({
            "version": 2, "duration": "10s", "sample": 20, "clients": [group("orders", 2), group("logs", 1)],
            "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict" } },
            "expect": [{ "metric": "stale.reads", "client": client, "equals": 0 }],
        });
        scenario_folder(&scenario).assert_exit("run x.json", status, &[]);
    }
}

#[test]
fn check_qualifies_absence_of_harms_in_sampled_runs() {
    assert_line(
        &fixture_at_rate("sample", 500).run_expecting("check x.json --as-is --seeds 3 --details", 0),
        &["Not seen", "sample"],
    );
}

/// At full load, each of four disks receives 225 writes per second. With `write=50ms` it could serve only 20, but the
/// sampled runs are too light to show that overload.
#[test]
#[ignore = "slow"]
fn sampled_comparison_is_inconclusive_for_latency_or_load_changes() {
    let folder = fixture_at_rate("sample-loss", 300);
    let sweep = "sweep x.json --seeds 5 --set sample=200 --set expect=null --force";
    folder.run_ok(&format!("{sweep} -o old"));
    for (change, status, expected) in [
        ("cluster.storage.write=50ms", 3, NO_LATENCY),
        ("clients.app.retries=5", 3, "full load"),
        ("cluster.replication.r=1", 1, "a guarantee is lost"),
        ("clients.app.name=web", 0, "Identical"),
    ] {
        folder.run_ok(&format!("{sweep} -o new --set {change}"));
        folder.assert_exit("compare old new", status, &[expected]);
    }
}

/// Each bottleneck is too slow for 200 operations per second, but fast enough for 10.
#[test]
fn sampled_run_is_inconclusive_if_full_load_may_overload() {
    let file = r#"{ "version": 2, "duration": "5s", "settle": "5s", "cluster": { "nodes": 3 }, "network": { "client": "20ms" },
      "clients": [ { "name": "app", "count": 1, "arrival": { "open": { "rate": "200/s" } }, "mix": { "get": 1 } } ] }"#;
    let folder = crate::common::folder(&[("x.json", file)]);
    let (success, throughput) = (r#""ops.success","at_least":0.8"#, r#""ops.throughput","at_least":"100/s""#);
    for (limit, bound) in [
        ("cluster.cpu=20ms", success),
        ("cluster.storage.read=30ms", success),
        ("clients.app.one_at_a_time=true", throughput),
    ] {
        let run = format!(r#"run x.json --force --set {limit} --set expect=[{{"metric":{bound}}}]"#);
        folder.assert_exit(&run, 1, &[]);
        folder.assert_exit(&format!("{run} --set sample=20"), 3, &["full load", "overloads"]);
    }
}
