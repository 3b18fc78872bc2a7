//! Tests the warnings of runs and sweeps, and that following their advice works.

use super::fixture;
use crate::common::advice::{CRASH, REGIONS, SCENARIO, STRICT, assert_advice_resolves, between, invoke, project, run};
use crate::common::assert_has_all;

const DISKS: &str = "cluster.storage.read=8ms cluster.storage.write=8ms";
const HOT_KEY: &str = "clients.app.keys=1";

/// Each case is the overrides that trigger a warning, its advice, and the overrides that apply the advice.
const CASES: [(&str, &str, &str); 13] = [
    (DISKS, "lower the load", "clients.app.rate=50/s"),
    (DISKS, "raise `cluster.storage.workers`", "cluster.storage.workers=4"),
    ("cluster.storage.throughput=100kB/s", "lower the load", "clients.app.rate=15/s"),
    ("cluster.reads.hedge=5ms", r#"set `ask` to "needed""#, "cluster.reads.ask=needed"),
    ("cluster.reads.order=random", r#"set `ask` to "needed""#, "cluster.reads.ask=needed"),
    (r#"clients.app.mix={"get":0.9}"#, "weight", "clients.app.mix.put=0.1"),
    (
        r#"script=[{"at":"1s","slow":{"nodes":"n1","storage":2}}]"#,
        "`cluster.storage.read`",
        "cluster.storage.read=1ms cluster.storage.write=1ms",
    ),
    (
        r#"cluster.versioning=vector_clock clients.app.keys=1 clients.app.mix={"update":1}"#,
        "`cluster.versioning=dotted`",
        "cluster.versioning=dotted",
    ),
    (r#"sample=10 expect=["get.latency.p50<20ms"]"#, "`--set sample=null`", "sample=null"),
    (r#"expect=[{"metric":"stale.fraction","below":5}]"#, r#"did you mean "5%""#, "expect.0.below=5%"),
    (r#"duration=50ms expect=["get.latency.p50<20ms"]"#, "raise `duration`", "duration=1s"),
    (
        r#"windows={"w":{"from":"0s","to":"50ms"}} expect=[{"metric":"get.latency.p50","window":"w","below":"20ms"}]"#,
        "lengthen the window `w`",
        "windows.w.to=1s",
    ),
    (
        r#"script=[{"at":"50ms","for":"50ms","pause":"n1"}]
           expect=[{"metric":"get.latency.p50","window":"before","below":"20ms"}]"#,
        "start the first fault later",
        "script.0.at=1s",
    ),
];

#[test]
fn following_advice_clears_warning_without_new_harm() {
    for (cause, advice, remedy) in CASES {
        for variant in ["", HOT_KEY].into_iter().filter(|variant| variant.is_empty() || !cause.contains(variant)) {
            let cause = format!("{cause} {variant}");
            let after = run(&format!("{cause} {remedy}"));
            assert_advice_resolves(advice, &run(&cause), &after);
            after.assert_does_not_print(" ! ");
        }
    }
}

#[test]
fn unreliable_or_harmful_remedies_are_not_advised() {
    let cold_hedge = r#"cluster.reads={"ask":"needed","hedge":{"percentile":0.99,"of":"reads","warm":false}}"#;
    let rolling_kill = r#"script=[{"at":"100ms","for":"300ms","crash":"all","in_turn":{}}]"#;
    for (cause, fact, remedy) in [
        ("cluster.storage.throughput=100kB/s", "load alone needs", "workers"),
        ("cluster.coordination.admission.limit=1", "waited for admission", "raise"),
        (&format!("{DISKS} {HOT_KEY}"), "load alone needs", "add nodes"),
        (&format!("cluster.cpu=6ms {HOT_KEY}"), "the CPU is saturated", "add nodes"),
        (&format!("{CRASH} cluster.nodes=3"), "no hints are stored", "cluster.nodes"),
        (&format!("{CRASH} {cold_hedge}"), "before coordinators first compute", "warm up"),
        (&format!("{rolling_kill} {STRICT} w=3"), "Failures: ", "announced"),
    ] {
        run(cause).assert_prints(fact).assert_does_not_print(remedy);
    }
    invoke("run x.json --axis network.within_region=1ms,60ms", "")
        .assert_prints("default varies")
        .assert_does_not_print("set it");
}

#[test]
fn ineffective_hints_axis_suggests_effective_value() {
    for nodes in [5, 3] {
        let cause = format!("{CRASH} {STRICT} cluster.nodes={nodes}");
        let sweep = |value: &str| invoke(&format!("run x.json --axis cluster.hints=off,{value}"), &cause);
        let idle = sweep("on");
        let value = between(&idle.assert_prints("note cluster.hints: has no effect").output, "set it to ", " ");
        sweep(value).assert_success().assert_does_not_print("no effect").assert_does_not_print("identical runs");

        let after = run(&format!("{cause} cluster.hints={value}"));
        assert_advice_resolves("to store hints", &run(&format!("{cause} cluster.hints=on")), &after);
        assert!(after.metric("hints.created") > 0.0);
    }
}

#[test]
fn ineffective_field_warns_only_if_sweep_varies_it() {
    let warning = "note cluster.reads.hedge: has no effect";
    let points = r#"[{"label":"a","set":{}},{"label":"b","set":{"cluster.reads":{"hedge":"5ms"}}}]"#;
    invoke("run x.json --axis cluster.reads.hedge=never,5ms", "").assert_prints(warning);
    run(&format!(r#"sweep.axes=[{{"name":"reads","points":{points}}}]"#)).assert_prints(warning);
    invoke("run x.json --axis cluster.reads.ask=all,needed", "cluster.reads.hedge=5ms")
        .assert_success()
        .assert_does_not_print(warning);
}

#[test]
fn ineffective_skew_notice_names_timestamp_source() {
    let skew = |versioning: &str, target: &str| -> Option<String> {
        let step = format!(r#"{{"at":"0s","skew":{{"nodes":"{target}","by":"50ms"}}}}"#);
        let overrides = format!("duration=500ms cluster.versioning={versioning} script=[{step}]");
        let sweep = invoke("sweep x.json --seeds 2 -o out", &overrides);
        let summary = sweep.assert_success().summary();
        assert!(summary["notice_kinds"]["few_ineffective_faults"].is_null(), "{}", sweep.output);
        let kinds = &summary["notice_kinds"];
        let notice = kinds["fault_turned_off"][0].as_str().or(kinds["ineffective_faults"][0].as_str())?;
        sweep.assert_prints(notice);
        Some(notice.to_string())
    };
    for (clock, idle, effective) in [("client", "n1", "client:app"), ("node", "client:app", "n1")] {
        let versioning = format!(r#"{{"last_write_wins":{{"clock":"{clock}"}}}}"#);
        let source = format!("timestamps are assigned by {clock}s");
        assert_has_all(&skew(&versioning, idle).expect("a notice"), &[source.as_str()]);
        assert_eq!(skew(&versioning, effective), None);
    }
    assert_has_all(&skew("dotted", "n1").expect("a notice"), &["does not order writes by timestamp"]);
}

#[test]
fn nearer_coordinator_advice_mentions_staleness_cost() {
    const FIELD: &str = "cluster.coordination.write_coordinator";
    let before = run(&format!("{REGIONS} w=1"));
    let summary = before.summary();
    let mut notices = summary["notices"].as_array().unwrap().iter().map(|notice| notice.as_str().unwrap());
    let notice = notices.find(|notice| notice.contains(FIELD)).expect("a notice");
    assert_has_all(notice, &["contacted", "stale"]);
    before.assert_prints(notice);

    let after = run(&format!("{REGIONS} w=1 {FIELD}=contacted"));
    after.assert_success().assert_does_not_print(FIELD);
    assert!(after.metric("put.latency.mean_ms") < before.metric("put.latency.mean_ms"));
    assert_eq!((after.metric("ops.success"), after.metric("lost.writes")), (1.0, 0.0));
}

#[test]
fn advice_names_group_level_that_overrides_cluster_level() {
    let before = run("clients.app.r=2 r=3");
    let path = between(&before.output, "its own `r`; set ", " ");
    assert_advice_resolves("group overrides this", &before, &run(&format!("{path}=3")));
}

#[test]
fn choose_advice_clears_levels_of_all_groups() {
    let groups = r#"n=2 duration=200ms clients=[{"name":"a","rate":"50/s","r":2},{"name":"b","rate":"50/s","r":2}]"#;
    let choose = "choose x.json --require get.latency.p50<20ms --budget 5";
    let before = invoke(choose, groups);
    let overrides = between(&before.output, "candidate setting; use `", "`").replace("--set", "");
    invoke(choose, &format!("{groups} {overrides}")).assert_prints("R=1").assert_does_not_print("set their own");
}

#[test]
fn advice_restores_values_overridden_by_base_sweep() {
    let folder = project();
    let sweep = r#"{ "sweep": { "seeds": "1..2", "axes": { "r": [1, 2] } },"#;
    folder.write("base.json", SCENARIO.replacen('{', sweep, 1));
    for (field, start, end, result) in [
        (r#""seed": 50"#, "`sweep.seeds`; add ", " to run this", "1 seed"),
        (r#""cluster": { "replication": { "r": 3 } }"#, "every run; add ", " to remove", "1 setting"),
    ] {
        folder.write("x.json", format!(r#"{{ "extends": "base.json", {field} }}"#));
        let output = folder.assert_exit("validate x.json", 0, &["no effect"]);
        folder.write("x.json", format!(r#"{{ "extends": "base.json", {field}, {} }}"#, between(&output, start, end)));
        assert!(!folder.assert_exit("validate x.json", 0, &[result]).contains("no effect"));
    }
}

#[test]
fn choose_decides_with_more_seeds() {
    let choose = "choose x.json --axis r=1,2 --require get.latency.p90<20ms";
    invoke(&format!("{choose} --budget 5"), "duration=100ms").assert_prints("add seeds");
    invoke(&format!("{choose} --budget 40"), "duration=100ms").assert_success();
}

#[test]
fn suggested_clients_section_generates_load() {
    let idle = run("clients=null");
    let clients = between(&idle.output, r#"add "clients": "#, ".").replace(' ', "");
    assert_eq!(run(&format!("clients={clients}")).assert_does_not_print("no operations").metric("ops.success"), 1.0);
}

#[test]
fn message_loss_is_not_blamed_for_crash_failures() {
    let crash = format!("{CRASH} {STRICT} w=3");
    let rare_loss = run(&format!("{crash} network.loss=0.000001"));
    assert!(rare_loss.assert_does_not_print("not retransmitted").metric("ops.success") < 1.0);
    run(&format!("{crash} duration=4s network.loss=0.02")).assert_prints("not retransmitted");
}

#[test]
fn comma_separated_value_suggests_axis() {
    run("network.within_region=1,5ms").assert_prints("`sweep --axis network.within_region=");
    invoke("sweep x.json --seeds 1 --axis network.within_region=1ms,5ms", "")
        .assert_success()
        .assert_prints("2 settings");
}

#[test]
fn advice_replaces_null_axis_value_with_point() {
    let folder = project();
    let validate = |axes: &str| {
        folder.write("x.json", SCENARIO.replacen('{', &format!(r#"{{ "sweep": {{ "axes": {axes} }},"#), 1));
        folder.assert_exit("validate x.json", 0, &[])
    };
    let before = validate(r#"{ "chaos": [null, ["crash"]] }"#);
    let without = between(&before, "`points` with ", " x.json").replace("PATH", r#""chaos""#);
    let with = r#"{ "label": "with", "set": { "chaos": ["crash"] } }"#;
    let after = validate(&format!(r#"[{{ "name": "chaos", "points": [{without}, {with}] }}]"#));
    assert!(after.contains("2 settings") && !after.contains("values are ignored"), "{after}");
}

#[test]
fn suggested_field_resolves_store_fidelity_notice() {
    for (cause, advice, remedy) in [
        (
            r#"store=cassandra-4.1 cluster.spares=1 cluster.membership.seeds=["n1","n6"] script=[{"at":"1s","join":"n6"}]"#,
            "`transfer.joins`",
            "cluster.transfer.joins=empty",
        ),
        (
            r#"store=cassandra-4.1 r=2 w=2 clients.app.failures_known.by_effects.driver=python
               cluster.coordination.admission={"limit":1,"queue":0}"#,
            "only with `retries`",
            "clients.app.retries=3",
        ),
        ("store=riak-3 duration=100ms clients.app.rate=7000/s", "set `cluster.cpu`", "cluster.cpu=10us"),
    ] {
        let details = |remedy| invoke("run x.json --details", &format!("cluster.versioning=null {cause} {remedy}"));
        details("").assert_prints(advice);
        details(remedy).assert_success().assert_does_not_print(advice);
    }
}

#[test]
fn per_run_expectation_advises_longer_runs_not_more_seeds() {
    let scenario = r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
        "expect": ["get.latency.p90 < 1s"], "sweep": { "seeds": 2, "axes": { "clients.0.rate": ["100/s", "110/s"] } } }"#;
    let folder = crate::common::folder(&[("a.json", scenario)]);
    assert!(!folder.assert_exit("run a.json", 3, &["`duration`"]).contains("add seeds"));
    folder.run_ok("run a.json --set duration=2s");
}

#[test]
fn sweep_notice_names_affected_settings() {
    const REPAIR: &str = "only the data that differs has a cost";
    const TIMEOUT: &str = "the model's drivers do not";
    let folder = fixture("outage");
    // At ALL, a paused replica lets reads time out at their coordinator after 5 s, which these clients wait for.
    let set = "--set clients.app.arrival.open.rate=20/s --set cluster.replication.r=all --set cluster.data=1MB \
        --set clients.app.timeout=6s";
    let expected = [format!("{REPAIR} (long-outage)"), format!("{TIMEOUT} (")];
    let command = format!("drill x.json none=1s node-pause long-outage=2s {set} -j 1 -o out");
    let output = folder.assert_exit(&command, 0, &expected.each_ref().map(String::as_str));
    assert_eq!([REPAIR, TIMEOUT].map(|notice| output.matches(notice).count()), [1, 1]);
    let results = dynamo_sim::Results::open(folder.join("out")).expect("they open");
    let has = |drill: &str, notice: &str| {
        let setting = results.settings().iter().find(|setting| setting.value("drill") == Some(drill));
        setting.expect("it has run").notices().iter().any(|text| text.ends_with(notice))
    };
    assert!(has("long-outage", REPAIR) && has("node-pause", TIMEOUT));
    assert!(!has("node-pause", REPAIR) && !has("none", REPAIR) && !has("none", TIMEOUT));
}

#[test]
fn percentile_hedge_warns_until_its_delay_is_computed_in_time() {
    let warning = "until the percentile is computed";
    for (path, setup) in [("clients.app.hedge", ""), ("cluster.reads.hedge", "cluster.reads.ask=needed")] {
        let hedge = |value: &str, rest: &str| run(&format!("{setup} {path}={value} {rest}"));
        hedge("95p", "").assert_prints(&format!("note {path}:")).assert_prints(warning);
        hedge("95p", "warmup=5s duration=7s").assert_success().assert_does_not_print(warning);
        hedge(r#"{"percentile":0.95,"every":"200ms"}"#, "").assert_success().assert_does_not_print(warning);
    }
}

#[test]
fn sweep_warning_names_the_run_whose_numbers_it_has() {
    let cause = "cluster.coordination.admission.limit=1";
    let waited = |output: &str| between(output, "note ", " requests waited").to_string();
    let sweep = invoke("sweep x.json --seeds 3 -o out", cause);
    sweep.assert_prints("numbers for seed 1 only");
    assert_eq!(waited(&sweep.output), waited(&run(cause).output));
}

#[test]
fn sweep_with_load_spike_says_that_values_cover_the_whole_run() {
    let spike = r#"clients=[{"arrival":{"open":{"rate":"100/s","phases":[{"from":"1s","for":"500ms","factor":3}]}}}]"#;
    invoke("run x.json --axis r=1,2", spike).assert_prints("cover the whole run");
    invoke("run x.json --axis r=1,2", "").assert_does_not_print("cover the whole run");
}
