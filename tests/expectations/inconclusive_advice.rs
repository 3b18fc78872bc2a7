//! Tests the advice printed for inconclusive results: following it leads to a verdict.

use crate::common::advice::{CRASH, REGIONS, invoke, project, run};
use crate::common::{Invocation, assert_has_all, assert_line, copy, one_line, printed, released, scenario_text};

const CHOOSE: &str = "choose x.json --axis r=1,2 --budget 5";

/// Prefix of the advice to increase a field.
const RAISE: &str = "raise `";

#[test]
fn a_longer_settle_decides_a_property_that_waited_for_a_queue() {
    let long_timeouts = "cluster.coordination.peer_timeout=4s cluster.coordination.timeout=10s";
    let crash = r#"script=[{"at":"0s","for":"2s","crash":"n1"}]"#;
    let no_repair = "cluster.hints=off cluster.read_repair=off";
    let join = r#"cluster.spares=1 script=[{"at":"0s","for":"1800ms","crash":"n2"},{"at":"1900ms","join":"n6"}]"#;
    let late_crash = r#"clients.app.rate=200/s w=1 script=[{"at":"1900ms","for":"99ms","crash":"n1"}]"#;
    for (cause, reason) in [
        ("cluster.storage.write=400ms", "storage"),
        ("cluster.cpu=1s", "CPU"),
        (&format!(r#"{crash} {no_repair} cluster.anti_entropy={{"every":"1s","throttle":"200B/s"}}"#), "anti-entropy"),
        (&format!("{crash} {long_timeouts}"), "clients"),
        (&format!(r#"{join} expect=["hints_find_owners"]"#), "join"),
        (r#"network.bandwidth=1kB/s cluster.spares=1 script=[{"at":"1s","join":"n6"}]"#, "gossip"),
        ("network.bandwidth=1kB/s", "in flight"),
        (&format!(r#"{late_crash} {long_timeouts} expect=["hints_find_owners"]"#), "hint"),
    ] {
        let settled = |time| run(&format!(r#"clients.app.rate=50/s expect=["convergence"] {cause} settle={time}"#));
        let short = settled("5s");
        let summary = short.summary();
        let verdict = &summary["expect"][0];
        assert_eq!(verdict["decision"], "inconclusive", "{}", short.screen);
        let explanation = verdict["because"].as_str().unwrap();
        assert_has_all(explanation, &[reason]);
        short.must_say(explanation);
        settled("10min").must_pass();
    }
}

#[test]
fn a_longer_settle_lets_stories_wait_for_rare_repairs() {
    let search = "check x.json --exhaustive --faults 0";
    let rare = r#"expect=["convergence"] cluster.anti_entropy.every=10h"#;
    invoke(search, rare).must_say(RAISE).must_say("`settle`");
    invoke(search, &format!("{rare} settle=1000h")).must_pass();
}

#[test]
fn no_longer_settle_is_advised_for_a_time_that_may_have_no_end() {
    let down = r#"duration=300ms settle=1min script=[{"at":"0s","crash":"n2"}] expect=["hints.age_max<1d"]"#;
    assert_eq!(invoke(CHOOSE, down).must_say("not over").must_not_say(RAISE).status, 3);
}

#[test]
fn a_longer_duration_decides_about_a_growing_queue() {
    const GROWING: &str = "still grow";
    let choose = |duration| {
        let command = "choose x.json --require get.latency.p90<1500ms --budget 20";
        Invocation::of(command, &scenario_text("bounds/late-loss"), &["sweep.axes.workers.values=[1]", duration])
    };
    choose("duration=7s").must_say(GROWING).must_say("`duration`");
    assert_eq!(choose("duration=20s").must_not_say(GROWING).status, 1);
}

#[test]
fn late_reads_come_with_a_longer_duration_and_not_with_reading_back() {
    let fresh = r#"r=1 w=1 expect=["fresh_at(100ms)>0.99"]"#;
    run(fresh).must_say("raise `duration`").must_not_say("write_then_read");
    run(&format!("{fresh} duration=30s")).must_pass();
    assert_eq!(run(&format!(r#"{fresh} clients.app.mix={{"write_then_read":1}}"#)).status, 3);
}

#[test]
fn a_larger_budget_goes_on_to_an_answer() {
    for (command, small, advice, large) in [
        ("choose x.json --axis r=1,2 --require get.latency.p50<0.82ms", 5, "(--budget) may decide", 40),
        ("sweep x.json --precision 2%", 40, "a larger --budget continues", 80),
    ] {
        let folder = project();
        let with_budget = |budget| format!("{command} --set duration=200ms --budget {budget}");
        let before = printed(&folder.run(&with_budget(small)));
        assert!(one_line(&before).contains(advice), "{before}");
        assert!(!folder.exits(&with_budget(large), 0, &[]).contains(advice));
    }
}

#[test]
fn a_bound_with_a_client_judges_that_group_alone() {
    let groups = format!(
        r#"{REGIONS} duration=1s clients=[{{"name":"a","rate":"200/s"}},{{"name":"b","rate":"40/s","r":3}}]
        expect=[{{"metric":"get.latency.p50","below":"5ms"}}]"#
    );
    invoke(CHOOSE, &groups).must_pass().must_say("an expectation with `client`");
    assert_eq!(invoke(CHOOSE, &format!("{groups} expect.0.client=b")).must_not_say("with `client`").status, 1);
}

#[test]
fn the_named_command_judges_what_another_leaves_out() {
    let exhaustive = "check x.json --exhaustive --faults 0";
    let single_setting = r#"expect=["get.latency.p50<9ms",{"metric":"ops.success","above":0.5,"where":{"r":1}}]"#;
    let risk = r#"failures={"disk":{"afr":0.02,"replaced_after":"1h"}} expect=["loss.chance<0.01"]"#;
    let step = r#"script=[{"at":"0s","client":"ann","put":{"key":"K","value":"v"},"expect":{"outcome":"ok"}}]"#;
    for (first, cause, advice, second) in [
        (CHOOSE, single_setting, "`sweep` judges it", "sweep x.json --axis r=1,2 --seeds 5"),
        ("check x.json --seeds 1", risk, "`sweep` judges it", "sweep x.json --seeds 5"),
        (exhaustive, step, "`run` judges it", "run x.json"),
    ] {
        let cause = format!("clients.app.rate=50/s {cause}");
        invoke(first, &cause).must_say(advice);
        invoke(second, &cause).must_pass().must_not_say("not judged");
    }
}

#[test]
fn a_comparison_judges_replicas_after_the_settle_that_it_names() {
    let compare = |settle| {
        let folder = project();
        folder.ok(&format!(
            "sweep x.json --seeds 5 -o a --set clients.app.rate=20/s --set {CRASH} --set settle={settle}"
        ));
        folder.screen("compare a a --details", 0)
    };
    assert_line(&compare("0s"), &["`settle`", "1s"]);
    assert!(!compare("1s").contains("`settle`"));
}

#[test]
fn old_results_get_their_verdicts_when_they_are_run_again() {
    let folder = project();
    copy(&released("c970450/choose"), &folder.join("old"));
    std::fs::remove_file(folder.join("old/journal.jsonl")).unwrap();
    folder.exits("report old --text", 0, &["run the sweep again"]);
    folder.ok("choose old/scenario.json --require get.latency.p50<1s --budget 5 -o new");
    assert!(!folder.exits("report new --text", 0, &[]).contains("run the sweep again"));
}

#[test]
fn the_same_seeds_show_whether_a_rare_harm_is_new() {
    let folder = project();
    let sweep = "sweep x.json --set r=1 --set w=1 --set cluster.replication.quorum=strict";
    folder.ok(&format!("{sweep} --seeds 1..5 -o other"));
    folder.ok(&format!("{sweep} --seeds 6..10 -o same"));
    folder.ok(&format!("{sweep} --seeds 6..10 -o new --set network.loss=0.0007"));
    folder.exits("compare other new", 0, &["use the same seeds"]);
    assert!(!folder.exits("compare same new", 3, &["failed operations"]).contains("use the same seeds"));
}
