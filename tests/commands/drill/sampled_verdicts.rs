//! Tests that an expectation that a sampled run cannot verify is inconclusive, or passes with a caveat.

use serde_json::json;

use super::{fixture_file, with};
use crate::common::assert_line;

const CHOOSE: &str = "choose --details --budget 5 --set cluster.replication.n=3 --set cluster.replication.r=2 \
    --set cluster.replication.w=2";
const ROUGH: &str = "rough number";
const NONE_SEEN: &str = "none seen";
const NO_LATENCY: &str = "not measure latency";
const P99: &str = "--require get.latency.p99<50ms --force";

/// Reads need all three replicas, and the failed node owns half of the keys.
#[test]
fn failed_reads_in_a_sampled_drill_violate_a_p99_latency_bound() {
    let expected = ["long-outage", "of gets failed", "it allows 1%"];
    fixture_file("sampled-p99", 40).exits(&format!("drill x.json long-outage=2min {P99}"), 1, &expected);
}

#[test]
fn a_latency_bound_is_judged_only_in_drills_at_full_load() {
    let folder = fixture_file("sampled-p99", 20);
    let drill =
        "drill x.json none=1s long-outage=10s --set cluster.replication.r=one --require get.latency.p50<50ms --force";
    folder.exits(drill, 3, &["long-outage", NO_LATENCY]);
    folder.exits(&format!("{drill} node-slow=1s"), 0, &["not judged in long-outage"]);
}

#[test]
fn zero_lost_writes_in_a_sampled_run_pass_only_if_the_configuration_guarantees_it() {
    let (folder, run) = (fixture_file("sample-loss", 300), "run x.json --set sample=20 --force");
    let inconclusive = [NONE_SEEN, "sample=null"];
    for expectation in [r#""metric":"lost.writes","equals":0"#, r#""property":"no_lost_acknowledged_writes""#] {
        let run = format!("{run} --set duration=10s --set expect=[{{{expectation}}}]");
        folder.exits(&run, 3, &inconclusive);
        folder.ok(&format!("{run} --set cluster.versioning=dotted"));
    }
    // 900 operations without a failure establish a success rate of only 99.7%.
    folder.ok(&format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.99}}]"#));
    folder.exits(&format!(r#"{run} --set expect=[{{"metric":"ops.success","at_least":0.999}}]"#), 3, &inconclusive);
}

#[test]
fn an_automatically_sampled_drill_passes_on_a_zero_count_with_a_caveat() {
    let drill = "drill x.json none=1s long-outage=10s --require hints.dropped<=0";
    assert_line(&fixture_file("sampled-p99", 20).screen(drill, 0), &[NONE_SEEN, "in a sample"]);
}

/// Half of the operations go to three keys, which get a tenth of their writes. The full load loses 4 %.
#[test]
#[ignore = "slow"]
fn an_imprecise_count_of_a_sampled_run_leaves_an_upper_bound_inconclusive_in_every_command() {
    let folder = fixture_file("rough", 1_000);
    for command in ["run", "sweep --seeds 5", "check --as-is --seeds 2", CHOOSE] {
        folder.exits(&format!("{command} x.json --set sample=10"), 3, &[ROUGH, "sample=null"]);
    }
    folder.exits("run x.json --set duration=5s --force", 1, &[]);
    let run = "run x.json --set sample=10 --force";
    folder.ok(&format!("{run} --set cluster.versioning=dotted"));
    folder.exits(&format!(r#"{run} --set expect=[{{"metric":"lost.writes","below":5}}]"#), 1, &[]);
    folder.ok(&format!(r#"{run} --set expect=[{{"metric":"lost.writes","above":5}}]"#));
}

#[test]
#[ignore = "slow"]
fn twenty_imprecise_sampled_runs_leave_a_bound_on_stale_reads_inconclusive() {
    fixture_file("sample", 500).exits("sweep x.json --seeds 20 --require stale.fraction<0.1%", 3, &[ROUGH]);
}

/// Two standard deviations of a count are below 15% for 178 or more events.
#[test]
fn a_sampled_count_of_many_events_meets_a_bound_unless_keys_get_too_few_writes() {
    let folder = fixture_file("sample-loss", 4_000);
    let lossy = "--set sample=2 --set duration=3s --set network.loss=0.3 --set cluster.replication.r=1 \
        --set cluster.replication.w=1 --set clients.app.count=1000 --set expect=null --require stale.fraction<90% --force";
    for (keys, status) in [(1_000, 0), (60, 3)] {
        let out = format!("-o k{keys} --set clients.app.keys.uniform.count={keys}");
        folder.exits(&format!("sweep x.json --seeds 1 {lossy} {out}"), status, &[]);
        let runs = folder.table(&format!("k{keys}/runs.csv"));
        assert!(runs[0]["stale.reads"].parse::<u32>().unwrap() > 2 * 178);
    }
}

#[test]
#[ignore = "slow"]
fn all_commands_agree_on_which_expectations_a_sampled_run_leaves_inconclusive() {
    for (expectation, status) in [
        (r#""metric":"lost.fraction","below":0.5"#, 3),
        (r#""property":"no_lost_acknowledged_writes""#, 3),
        (r#""metric":"get.latency.p50","below":"1s""#, 3),
        (r#""metric":"ops.success","at_least":0.5"#, 0),
        (r#""metric":"ring.spread_violations","equals":0"#, 0),
    ] {
        let folder = fixture_file("sample-loss", 300);
        for command in ["run", "sweep --seeds 5", "check --as-is --seeds 2", CHOOSE] {
            let expected: &[&str] = if status == 3 { &["sample=null"] } else { &[] };
            folder.exits(
                &format!("{command} x.json --set sample=200 --set expect=[{{{expectation}}}]"),
                status,
                expected,
            );
        }
    }
}

#[test]
fn zero_stale_reads_in_a_sampled_run_pass_only_for_a_client_group_with_overlapping_quorums() {
    let group = |name: &str, level: u32| json!({ "name": name, "key_prefix": name, "r": level, "w": level, "arrival": { "open": { "rate": "100/s" } } });
    for (client, status) in [("orders", 0), ("logs", 3)] {
        let scenario = json!({
            "version": 1, "duration": "10s", "sample": 20, "clients": [group("orders", 2), group("logs", 1)],
            "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict" } },
            "expect": [{ "metric": "stale.reads", "client": client, "equals": 0 }],
        });
        with(&scenario).exits("run x.json", status, &[]);
    }
}

#[test]
fn check_qualifies_the_absence_of_anomalies_if_its_runs_were_sampled() {
    assert_line(&fixture_file("sample", 500).screen("check x.json --as-is --seeds 3", 0), &["Not seen", "sample"]);
}

/// At full load, each of four disks receives 225 writes per second and can serve only 20.
#[test]
#[ignore = "slow"]
fn comparing_sampled_runs_is_inconclusive_for_changes_that_affect_latency_or_load() {
    let folder = fixture_file("sample-loss", 300);
    let sweep = "sweep x.json --seeds 5 --set sample=200 --set expect=null --force";
    folder.ok(&format!("{sweep} -o old"));
    for (change, status, expected) in [
        ("cluster.storage.write=50ms", 3, NO_LATENCY),
        ("clients.app.retries=5", 3, "full load"),
        ("cluster.replication.r=1", 1, "a guarantee is lost"),
        ("clients.app.name=web", 0, "Identical"),
    ] {
        folder.ok(&format!("{sweep} -o new --set {change}"));
        folder.exits("compare old new", status, &[expected]);
    }
}

/// Each bottleneck is too slow for 200 operations per second, but fast enough for 10.
#[test]
fn a_sampled_run_is_inconclusive_if_the_full_load_may_overload_the_cluster() {
    let file = r#"{ "version": 1, "duration": "5s", "settle": "5s", "cluster": { "nodes": 3 }, "network": { "client": "20ms" },
      "clients": [ { "name": "app", "count": 1, "arrival": { "open": { "rate": "200/s" } }, "mix": { "get": 1 } } ] }"#;
    let folder = crate::common::folder(&[("x.json", file)]);
    let (success, throughput) = (r#""ops.success","at_least":0.8"#, r#""ops.throughput","at_least":"100/s""#);
    for (limit, bound) in [
        ("cluster.cpu=20ms", success),
        ("cluster.storage.read=30ms", success),
        ("clients.app.one_at_a_time=true", throughput),
    ] {
        let run = format!(r#"run x.json --force --set {limit} --set expect=[{{"metric":{bound}}}]"#);
        folder.exits(&run, 1, &[]);
        folder.exits(&format!("{run} --set sample=20"), 3, &["full load", "too much"]);
    }
}
