//! Tests the advice printed for inconclusive results: following it leads to a verdict.

use crate::common::advice::{CRASH, REGIONS, invoke, project, run};
use crate::common::{
    Invocation, assert_has_all, assert_line, combined_output, copy, one_line, released_path, scenario_text,
};

const CHOOSE: &str = "choose x.json --axis r=1,2 --budget 5";

/// Prefix of the advice to increase a field.
const RAISE: &str = "raise `";

#[test]
fn longer_settle_decides_property_blocked_by_backlog() {
    let long_timeouts = "cluster.coordination.peer_timeout=4s cluster.coordination.timeout=10s";
    let crash = r#"script=[{"at":"0s","for":"2s","crash":"n1"}]"#;
    let no_repair = "cluster.hints=off cluster.read_repair=off";
    let join = r#"cluster.spares=1 script=[{"at":"0s","for":"1800ms","crash":"n2"},{"at":"1900ms","join":"n6"}]"#;
    let late_crash = r#"clients.app.rate=200/s w=1 script=[{"at":"1900ms","for":"99ms","crash":"n1"}]"#;
    for (cause, reason) in [
        ("cluster.storage.write=400ms", "storage"),
        ("cluster.cpu=1s", "CPU"),
        (
            &format!(r#"{crash} {no_repair} cluster.anti_entropy={{"every":"1s","throttle":"200B/s"}}"#),
            "anti-entropy was still waiting",
        ),
        (&format!("{crash} {long_timeouts}"), "client operations"),
        (&format!(r#"{join} expect=["hints_find_owners"]"#), "join"),
        (r#"network.bandwidth=1kB/s cluster.spares=1 script=[{"at":"1s","join":"n6"}]"#, "gossip"),
        ("network.bandwidth=1kB/s", "in flight"),
        (&format!(r#"{late_crash} {long_timeouts} expect=["hints_find_owners"]"#), "late write"),
    ] {
        let settled = |time| run(&format!(r#"clients.app.rate=50/s expect=["convergence"] {cause} settle={time}"#));
        let short = settled("5s");
        let summary = short.summary();
        let verdict = &summary["expect"][0];
        assert_eq!(verdict["decision"], "inconclusive", "{}", short.output);
        let explanation = verdict["because"].as_str().unwrap();
        assert_has_all(explanation, &[reason]);
        short.assert_prints(explanation);
        settled("10min").assert_success();
    }
}

#[test]
fn longer_settle_lets_exhaustive_check_await_rare_repairs() {
    let search = "check x.json --exhaustive --faults 0";
    let rare = r#"expect=["convergence"] cluster.anti_entropy.every=10h"#;
    invoke(search, rare).assert_prints(RAISE).assert_prints("`settle`");
    invoke(search, &format!("{rare} settle=1000h")).assert_success();
}

#[test]
fn longer_settle_is_not_advised_for_possibly_endless_time() {
    let down = r#"duration=300ms settle=1min script=[{"at":"0s","crash":"n2"}] expect=["hints.age_max<1d"]"#;
    assert_eq!(invoke(CHOOSE, down).assert_prints("still in progress").assert_does_not_print(RAISE).status, 3);
}

#[test]
fn longer_duration_decides_bound_with_growing_queue() {
    const GROWING: &str = "still grow";
    let choose = |duration| {
        let command = "choose x.json --require get.latency.p90<1500ms --budget 20";
        Invocation::new(command, &scenario_text("bounds/late-loss"), &["sweep.axes.workers.values=[1]", duration])
    };
    choose("duration=7s").assert_prints(GROWING).assert_prints("`duration`");
    assert_eq!(choose("duration=20s").assert_does_not_print(GROWING).status, 1);
}

#[test]
fn late_reads_need_longer_duration_not_write_then_read() {
    let fresh = r#"r=1 w=1 expect=["fresh_at(100ms)>0.99"]"#;
    run(fresh).assert_prints("raise `duration`").assert_does_not_print("write_then_read");
    run(&format!("{fresh} duration=300s")).assert_success();
    assert_eq!(run(&format!(r#"{fresh} clients.app.mix={{"write_then_read":1}}"#)).status, 3);
}

#[test]
fn larger_budget_reaches_verdict() {
    for (command, small, advice, large) in [
        ("choose x.json --axis r=1,2 --require get.latency.p50<0.82ms", 5, "raise --budget", 40),
        ("sweep x.json --precision 2%", 40, "raise --budget to continue", 80),
    ] {
        let folder = project();
        let with_budget = |budget| format!("{command} --set duration=200ms --budget {budget}");
        let before = combined_output(&folder.run(&with_budget(small)));
        assert!(one_line(&before).contains(advice), "{before}");
        assert!(!folder.assert_exit(&with_budget(large), 0, &[]).contains(advice));
    }
}

#[test]
fn bound_with_client_checks_only_that_group() {
    let groups = format!(
        r#"{REGIONS} duration=1s clients=[{{"name":"a","rate":"200/s"}},{{"name":"b","rate":"40/s","r":3}}]
        expect=[{{"metric":"get.latency.p50","below":"5ms"}}]"#
    );
    invoke(CHOOSE, &groups).assert_success().assert_prints("an expectation with `client`");
    assert_eq!(invoke(CHOOSE, &format!("{groups} expect.0.client=b")).assert_does_not_print("with `client`").status, 1);
}

#[test]
fn suggested_command_checks_skipped_expectation() {
    let exhaustive = "check x.json --exhaustive --faults 0";
    let single_setting = r#"expect=["get.latency.p50<9ms",{"metric":"ops.success","above":0.5,"where":{"r":1}}]"#;
    let risk = r#"failures={"disk":{"afr":0.02,"replaced_after":"1h"}} expect=["loss.chance<0.01"]"#;
    let step = r#"script=[{"at":"0s","client":"ann","put":{"key":"K","value":"v"},"expect":{"outcome":"ok"}}]"#;
    for (first, cause, advice, second) in [
        (CHOOSE, single_setting, "use `sweep`", "sweep x.json --axis r=1,2 --seeds 5"),
        ("check x.json --seeds 1", risk, "use `sweep`", "sweep x.json --seeds 5"),
        (exhaustive, step, "use `run`", "run x.json"),
    ] {
        let cause = format!("clients.app.rate=50/s {cause}");
        invoke(first, &cause).assert_prints(advice);
        invoke(second, &cause).assert_success().assert_does_not_print("not evaluated");
    }
}

#[test]
fn compare_checks_replicas_with_suggested_settle() {
    let compare = |settle| {
        let folder = project();
        folder.run_ok(&format!(
            "sweep x.json --seeds 5 -o a --set clients.app.rate=20/s --set {CRASH} --set settle={settle}"
        ));
        folder.run_expecting("compare a a --details", 0)
    };
    assert_line(&compare("0s"), &["`settle`", "1s"]);
    assert!(!compare("1s").contains("`settle`"));
}

#[test]
fn rerunning_old_results_restores_verdicts() {
    let folder = project();
    copy(&released_path("c970450/choose"), &folder.join("old"));
    std::fs::remove_file(folder.join("old/journal.jsonl")).unwrap();
    folder.assert_exit("report old --text", 0, &["run the sweep again"]);
    folder.run_ok("choose old/scenario.json --require get.latency.p50<1s --budget 5 -o new");
    assert!(!folder.assert_exit("report new --text", 0, &[]).contains("run the sweep again"));
}

#[test]
fn comparing_same_seeds_shows_whether_rare_harm_is_new() {
    let folder = project();
    let sweep = "sweep x.json --set r=1 --set w=1 --set cluster.replication.quorum=strict";
    folder.run_ok(&format!("{sweep} --seeds 1..5 -o other"));
    folder.run_ok(&format!("{sweep} --seeds 6..10 -o same"));
    folder.run_ok(&format!("{sweep} --seeds 6..10 -o new --set network.loss=0.0007"));
    folder.assert_exit("compare other new", 0, &["use the same seeds"]);
    assert!(!folder.assert_exit("compare same new", 3, &["failed operations"]).contains("use the same seeds"));
}
