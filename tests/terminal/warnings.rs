//! Tests the warnings of runs and sweeps, and that following their advice works.

use crate::common::advice::{CRASH, REGIONS, SCENARIO, STRICT, assert_cured, between, invoke, project, run};
use crate::common::assert_has_all;

const DISKS: &str = "cluster.storage.read=8ms cluster.storage.write=8ms";
const HOT_KEY: &str = "clients.app.keys=1";

/// Each case is the overrides that trigger a warning, its advice, and the overrides that apply the advice.
const CASES: [(&str, &str, &str); 13] = [
    (DISKS, "lower it", "clients.app.rate=50/s"),
    (DISKS, "raise `cluster.storage.workers`", "cluster.storage.workers=4"),
    ("cluster.storage.throughput=100kB/s", "lower it", "clients.app.rate=15/s"),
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
        "`w` longer",
        "windows.w.to=1s",
    ),
    (
        r#"script=[{"at":"50ms","for":"50ms","pause":"n1"}]
           expect=[{"metric":"get.latency.p50","window":"before","below":"20ms"}]"#,
        "begin later",
        "script.0.at=1s",
    ),
];

#[test]
fn following_a_warning_ends_it_without_new_harm() {
    for (cause, advice, remedy) in CASES {
        for variant in ["", HOT_KEY].into_iter().filter(|variant| variant.is_empty() || !cause.contains(variant)) {
            let cause = format!("{cause} {variant}");
            let after = run(&format!("{cause} {remedy}"));
            assert_cured(advice, &run(&cause), &after);
            after.must_not_say(" ! ");
        }
    }
}

#[test]
fn a_remedy_that_may_fail_or_do_harm_is_not_advised() {
    let cold_hedge = r#"cluster.reads={"ask":"needed","hedge":{"percentile":0.99,"of":"reads","warm":false}}"#;
    let rolling_kill = r#"script=[{"at":"100ms","for":"300ms","crash":"all","in_turn":{}}]"#;
    for (cause, fact, remedy) in [
        ("cluster.storage.throughput=100kB/s", "the load alone takes", "workers"),
        ("cluster.coordination.admission.limit=1", "waited for admission", "raise"),
        (&format!("{DISKS} {HOT_KEY}"), "the load alone takes", "add nodes"),
        (&format!("cluster.cpu=6ms {HOT_KEY}"), "the CPU is saturated", "add nodes"),
        (&format!("{CRASH} cluster.nodes=3"), "no hints are stored", "cluster.nodes"),
        (&format!("{CRASH} {cold_hedge}"), "before coordinators first compute", "warm up"),
        (&format!("{rolling_kill} {STRICT} w=3"), "Failures: ", "announced"),
    ] {
        run(cause).must_say(fact).must_not_say(remedy);
    }
    invoke("run x.json --axis network.within_region=1ms,60ms", "").must_say("default differs").must_not_say("set it");
}

#[test]
fn a_sweep_over_idle_hints_warns_and_names_a_value_that_stores_some() {
    for nodes in [5, 3] {
        let cause = format!("{CRASH} {STRICT} cluster.nodes={nodes}");
        let sweep = |value: &str| invoke(&format!("run x.json --axis cluster.hints=off,{value}"), &cause);
        let idle = sweep("on");
        let value = between(&idle.must_say("! cluster.hints: has no effect").screen, "the value ", " ");
        sweep(value).must_pass().must_not_say("no effect").must_not_say("changes no run");

        let after = run(&format!("{cause} cluster.hints={value}"));
        assert_cured("no hints", &run(&format!("{cause} cluster.hints=on")), &after);
        assert!(after.metric("hints.created") > 0.0);
    }
}

#[test]
fn an_idle_field_is_a_warning_only_in_a_sweep_that_sets_it() {
    let warning = "! cluster.reads.hedge: has no effect";
    let points = r#"[{"label":"a","set":{}},{"label":"b","set":{"cluster.reads":{"hedge":"5ms"}}}]"#;
    invoke("run x.json --axis cluster.reads.hedge=never,5ms", "").must_say(warning);
    run(&format!(r#"sweep.axes=[{{"name":"reads","points":{points}}}]"#)).must_say(warning);
    invoke("run x.json --axis cluster.reads.ask=all,needed", "cluster.reads.hedge=5ms")
        .must_pass()
        .must_not_say(warning);
}

#[test]
fn a_skew_without_effect_says_whose_clocks_count() {
    let skew = |versioning: &str, target: &str| -> Option<String> {
        let step = format!(r#"{{"at":"0s","skew":{{"nodes":"{target}","by":"50ms"}}}}"#);
        let overrides = format!("duration=500ms cluster.versioning={versioning} script=[{step}]");
        let sweep = invoke("sweep x.json --seeds 2 -o out", &overrides);
        let summary = sweep.must_pass().summary();
        assert!(summary["notice_kinds"]["few_ineffective_faults"].is_null(), "{}", sweep.screen);
        let notice = summary["notice_kinds"]["ineffective_faults"][0].as_str()?;
        sweep.must_say(notice);
        Some(notice.to_string())
    };
    for (clock, idle, effective) in [("client", "n1", "client:app"), ("node", "client:app", "n1")] {
        let versioning = format!(r#"{{"last_write_wins":{{"clock":"{clock}"}}}}"#);
        assert_has_all(&skew(&versioning, idle).expect("a notice"), &[format!("{clock}s give").as_str(), "timestamps"]);
        assert_eq!(skew(&versioning, effective), None);
    }
    assert_has_all(&skew("dotted", "n1").expect("a notice"), &["no timestamps"]);
}

#[test]
fn a_nearer_coordinator_is_advised_with_its_price() {
    const FIELD: &str = "cluster.coordination.write_coordinator";
    let before = run(&format!("{REGIONS} w=1"));
    let summary = before.summary();
    let mut notices = summary["notices"].as_array().unwrap().iter().map(|notice| notice.as_str().unwrap());
    let notice = notices.find(|notice| notice.contains(FIELD)).expect("a notice");
    assert_has_all(notice, &["contacted", "stale"]);
    before.must_say(notice);

    let after = run(&format!("{REGIONS} w=1 {FIELD}=contacted"));
    after.must_pass().must_not_say(FIELD);
    assert!(after.metric("put.latency.mean_ms") < before.metric("put.latency.mean_ms"));
    assert_eq!((after.metric("ops.success"), after.metric("lost.writes")), (1.0, 0.0));
}

#[test]
fn the_level_of_a_group_is_set_in_the_place_of_the_clusters() {
    let before = run("clients.app.r=2 r=3");
    let path = between(&before.screen, "keeps it; set ", " ");
    assert_cured("keeps it", &before, &run(&format!("{path}=3")));
}

#[test]
fn choose_frees_the_levels_of_all_groups_at_once() {
    let groups = r#"n=2 duration=200ms clients=[{"name":"a","rate":"50/s","r":2},{"name":"b","rate":"50/s","r":2}]"#;
    let choose = "choose x.json --require get.latency.p50<20ms --budget 5";
    let before = invoke(choose, groups);
    let overrides = between(&before.screen, "candidate; `", "`").replace("--set", "");
    invoke(choose, &format!("{groups} {overrides}")).must_say("R=1").must_not_say("keep their own");
}

#[test]
fn a_file_gets_its_own_values_back_from_the_sweep_of_its_base() {
    let folder = project();
    let sweep = r#"{ "sweep": { "seeds": "1..2", "axes": { "r": [1, 2] } },"#;
    folder.write("base.json", SCENARIO.replacen('{', sweep, 1));
    for (field, start, end, result) in [
        (r#""seed": 50"#, "`sweep.seeds`; ", " runs this", "1 seed"),
        (r#""cluster": { "replication": { "r": 3 } }"#, "every run; ", " removes", "1 setting"),
    ] {
        folder.write("x.json", format!(r#"{{ "extends": "base.json", {field} }}"#));
        let output = folder.exits("validate x.json", 0, &["no effect"]);
        folder.write("x.json", format!(r#"{{ "extends": "base.json", {field}, {} }}"#, between(&output, start, end)));
        assert!(!folder.exits("validate x.json", 0, &[result]).contains("no effect"));
    }
}

#[test]
fn choose_decides_with_more_seeds() {
    let choose = "choose x.json --axis r=1,2 --require get.latency.p90<20ms";
    invoke(&format!("{choose} --budget 5"), "duration=100ms").must_say("add seeds");
    invoke(&format!("{choose} --budget 40"), "duration=100ms").must_pass();
}

#[test]
fn the_advised_clients_make_a_load() {
    let idle = run("clients=null");
    let clients = between(&idle.screen, r#"add "clients": "#, ".").replace(' ', "");
    assert_eq!(run(&format!("clients={clients}")).must_not_say("no operations").metric("ops.success"), 1.0);
}

#[test]
fn lost_messages_are_not_blamed_for_the_failures_of_a_crash() {
    let crash = format!("{CRASH} {STRICT} w=3");
    let rare_loss = run(&format!("{crash} network.loss=0.000001"));
    assert!(rare_loss.must_not_say("nothing resends").metric("ops.success") < 1.0);
    run(&format!("{crash} duration=4s network.loss=0.02")).must_say("nothing resends");
}

#[test]
fn values_with_commas_become_an_axis() {
    run("network.within_region=1,5ms").must_say("`sweep --axis`");
    invoke("sweep x.json --seeds 1 --axis network.within_region=1ms,5ms", "").must_pass().must_say("2 settings");
}

#[test]
fn a_point_takes_the_place_of_a_null_on_an_axis() {
    let folder = project();
    let validate = |axes: &str| {
        folder.write("x.json", SCENARIO.replacen('{', &format!(r#"{{ "sweep": {{ "axes": {axes} }},"#), 1));
        folder.exits("validate x.json", 0, &[])
    };
    let before = validate(r#"{ "chaos": [null, ["crash"]] }"#);
    let without = between(&before, "`points`, with ", " x.json").replace("PATH", r#""chaos""#);
    let with = r#"{ "label": "with", "set": { "chaos": ["crash"] } }"#;
    let after = validate(&format!(r#"[{{ "name": "chaos", "points": [{without}, {with}] }}]"#));
    assert!(after.contains("2 settings") && !after.contains("no value"), "{after}");
}

#[test]
fn a_named_field_closes_the_gap_to_a_store() {
    for (cause, advice, remedy) in [
        (
            r#"store=cassandra-4.1 cluster.spares=1 cluster.membership.seeds=["n1","n6"] script=[{"at":"1s","join":"n6"}]"#,
            "`transfer.joins`",
            "cluster.transfer.joins=empty",
        ),
        (
            r#"store=cassandra-4.1 r=2 w=2 clients.app.failures_known.by_effects.driver=python
               cluster.coordination.admission={"limit":1,"queue":0}"#,
            "only `retries` does",
            "clients.app.retries=3",
        ),
        ("store=riak-3 duration=100ms clients.app.rate=7000/s", "set `cluster.cpu`", "cluster.cpu=10us"),
    ] {
        let details = |remedy| invoke("run x.json --details", &format!("cluster.versioning=null {cause} {remedy}"));
        details("").must_say(advice);
        details(remedy).must_pass().must_not_say(advice);
    }
}

#[test]
fn an_expectation_of_each_run_advises_only_longer_runs() {
    let scenario = r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
        "expect": ["get.latency.p90 < 1s"], "sweep": { "seeds": 2, "axes": { "clients.0.rate": ["100/s", "110/s"] } } }"#;
    let folder = crate::common::folder(&[("a.json", scenario)]);
    assert!(!folder.exits("run a.json", 3, &["`duration`"]).contains("add seeds"));
    folder.ok("run a.json --set duration=2s");
}
