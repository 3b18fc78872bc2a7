//! Tests when script steps and injected faults run, whether they take effect, and the notice given if they do not.

use crate::common::{copy_fixtures, run_file, run_text, three_owner_scenario};

#[test]
fn ineffective_script_step_produces_notice() {
    let down = r#"{ "at": "0s", "crash": { "nodes": "B" } }, "#;
    let repeated = r#""for": "1ms", "repeat": { "every": "1s", "times": 2 }"#;
    let hints = r#""run": { "task": "hints", "node": "A", "with": "B" }"#;
    let second_scan = r#"cluster.hints={ "deliver": "second_scan" }"#;
    let one_copy = r#"cluster.replication={ "n": 1, "r": 1, "w": 1 }"#;
    for (before, step, set, terms) in [
        ("", format!(r#"{repeated}, "crash": {{ "nodes": "1 of all" }}"#), None, &["repeat:", "`1 of all`"][..]),
        ("", format!(r#"{repeated}, "cut": {{ "between": ["A", "1 of all"] }}"#), None, &["repeat:", "`1 of all`"]),
        ("", hints.into(), None, &["run.task:", "`cluster.hints`", "off"]),
        ("", hints.into(), Some(second_scan), &["run.task:", "`cluster.hints.deliver`", "second_scan"]),
        ("", hints.into(), Some("cluster.hints=on"), &["run.with:", "no effect"]),
        ("", r#""run": { "task": "gossip", "node": "A", "with": "A" }"#.into(), None, &["run.with:", "runs the task"]),
        (
            "",
            r#""run": { "task": "anti_entropy", "node": "A", "with": "B" }"#.into(),
            Some(one_copy),
            &["step 0:", "A", "no range"],
        ),
        ("", r#""crash": { "nodes": "A", "disk": "tail_lost" }"#.into(), None, &["crash.disk:", "kept"]),
        ("", r#""slow": { "nodes": "A", "storage": 2, "network": 2 }"#.into(), None, &["slow.storage:", "no effect"]),
        ("", r#""restart": { "nodes": "1 of all" }"#.into(), None, &["step 0:", "crashed"]),
        (down, r#""run": { "task": "gossip", "node": "B" }"#.into(), None, &["step 1:", "B", "down"]),
        (down, r#""cleanup": { "nodes": "all" }"#.into(), None, &["step 1:", "B", "down"]),
    ] {
        run_text(&three_owner_scenario(&format!(r#"{before}{{ "at": "1s", {step} }}"#)), set.as_slice())
            .assert_success()
            .assert_warns(terms);
    }
}

#[test]
fn script_completes_after_long_crash_or_wait() {
    let dir = copy_fixtures(&["headlines"]);
    let quiet = "--set cluster.membership.gossip_every=1h --set cluster.hints=off --set cluster.anti_entropy=off --set cluster.detector=perfect";
    for (set, seconds) in [("down.for=2h", 7_202.0), ("down.for=11d", 950_402.0), ("read.plus=3h", 18_001.0)] {
        dir.run_ok(&format!("run after.json {quiet} --set script.{set} -o {set}"));
        let summary = dir.json(format!("{set}/summary.json").as_str());
        assert_eq!((summary["virtual_ms"].as_f64().unwrap() / 1e3).floor(), seconds, "{set}");
        assert_eq!(summary["metrics"]["get.count"], 1, "{set}");
    }
}

#[test]
fn permanent_fault_window_ends_with_load() {
    let dir = copy_fixtures(&["headlines"]);
    for fault in [r#""crash":{"nodes":"n2"}"#, r#""pause":{"nodes":"n2"}"#] {
        let script = format!(r#"script=[{{"name":"down","at":"1s",{fault}}}]"#);
        let rate = r#"expect=[{"metric":"ops.rate","window":"down","close_to":"500/s","within":"10%"}]"#;
        dir.run_ok(&format!("run down-for-good.json --set settle=5s --set {script} --set {rate}"));
    }
}

#[test]
fn clock_skew_matters_only_if_clock_assigns_timestamps() {
    let skew = r#"script=[{"at": "1s", "skew": {"nodes": "all", "by": "1s"}}]"#;
    let hits = |versioning: &str| {
        run_file("judge/phantoms-without-a-failure", &[skew, &format!("cluster.versioning={versioning}")])
            .metric("faults.hits")
    };
    assert_eq!((hits("dotted"), hits(r#"{"last_write_wins": {"clock": "client"}}"#)), (0.0, 0.0));
    assert!((1_900.0..2_100.0).contains(&hits("last_write_wins")), "500 puts a second for four seconds");
}

#[test]
fn crashes_skipped_by_down_at_once_produce_notice() {
    let chaos = |down_at_once: u32| {
        let crash = r#"{"every": "300ms", "for": "2500ms"}"#;
        let chaos =
            format!(r#"chaos={{"present": 1, "down_at_once": {down_at_once}, "crash": {crash}, "pause": "off"}}"#);
        run_file("hints/hints-none-replaced", &["script=null", &chaos])
    };
    chaos(1).assert_warns(&["chaos.down_at_once:", "skipped", "above 1"]);
    assert!(!chaos(5).contains_text("down_at_once"));
}

#[test]
fn fault_leaving_no_coordinator_counts_as_effective() {
    let folder = copy_fixtures(&["steps"]);
    let cut = r#"--set script=[{"at":"1s","for":"1s","cut":{"between":["clients","all"]}}]"#;
    for options in ["", cut] {
        let output = folder.assert_exit(&format!("run allcrash.json --seed 2 {options}"), 0, &["failed"]);
        assert!(!output.contains("no effect"), "{output}");
    }
}

/// The first get would keep the CPU busy past the restart. The second must take as long as on an idle node.
#[test]
fn crash_clears_cpu_queue() {
    let get = |at: &str| {
        format!(
            r#"{{ "at": "{at}", "client": "c{at}", "get": {{ "key": "K", "via": "A", "r": 1, "timeout": "never" }} }}"#
        )
    };
    let latency = |steps: &[&str]| {
        let set = ["cluster.cpu=400ms", "cluster.coordination.timeout=never", "settle=5s"];
        crate::common::run_text(&crate::common::three_owner_scenario(&steps.join(",")), &set)
            .metric("get.latency_ok.max_ms")
    };
    let crash = r#"{ "at": "10ms", "for": "10ms", "crash": "all" }"#;
    assert_eq!(latency(&[&get("0ms"), crash, &get("30ms")]), latency(&[&get("30ms")]));
}

/// No scan runs between the hint's expiry and the owner's restart, so the delivery itself must check the hint's age.
#[test]
fn hint_older_than_tombstone_ttl_is_not_delivered() {
    let steps = r#"{ "at": "0s", "for": "3s", "crash": "C" }, { "at": "10ms", "client": "c", "put": { "key": "K", "value": "v", "via": "A" } }"#;
    let hints =
        r#"cluster.hints={"holder":"coordinator","ttl":"as_tombstones","deliver":"recovery","scan_every":"100d"}"#;
    for (keep, delivered) in [("1s", 0.0), ("1min", 1.0)] {
        let deletes = format!(r#"cluster.deletes={{"tombstone":{{"keep":"{keep}"}}}}"#);
        let run = crate::common::run_text(
            &crate::common::three_owner_scenario(steps),
            &[hints, &deletes, "cluster.detector=perfect", "duration=5s"],
        );
        assert_eq!([run.metric("hints.created"), run.metric("hints.delivered")], [1.0, delivered]);
    }
}
