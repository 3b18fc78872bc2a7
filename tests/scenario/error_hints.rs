//! Tests that the hints in error messages work, and that unambiguous variants are accepted without one.

use dynamo_sim::NodeId;
use dynamo_sim_core::workload::Routing;

use crate::common::advice::{REGIONS, SCENARIO, between, invoke, project};
use crate::common::{Invocation, load_text};

fn validate(overrides: &str) -> Invocation {
    invoke("validate x.json", overrides)
}

#[track_caller]
fn assert_same_runs(options: &str, usual_options: &str) {
    let output = |options| project().run_ok(&format!("run x.json --set duration=200ms {options}"));
    assert_eq!(output(options), output(usual_options));
}

#[test]
fn paths_accept_bracketed_indices() {
    assert_same_runs("--set clients[0].rate=50/s", "--set clients.0.rate=50/s");
    assert_same_runs("--axis clients[app].count=1,2", "--axis clients.app.count=1,2");
    assert!(load_text(SCENARIO, &[("keys.a[0].value", "v")]).base.keys.get("a[0]").is_some());
}

#[test]
fn command_line_axis_accepts_objects() {
    let mixes = r#"{"get":1,"put":3},{"get":1}"#;
    assert_same_runs(
        &format!("--axis clients.app.mix={mixes}"),
        &format!(r#"--set sweep.axes={{"clients.app.mix":[{mixes}]}}"#),
    );
    project().assert_refused("run x.json --axis clients.app.mix={get:1}", 2, "JSON objects");
}

#[test]
fn seed_range_accepts_hyphen() {
    assert_same_runs("--seeds 2-4", "--seeds 2..4");
    project().assert_refused("run x.json --seeds 4-2", 2, r#"did you mean "2..4""#);
    project().assert_refused("run x.json --seeds=-3", 2, "invalid seed");
}

#[test]
fn off_and_never_are_interchangeable() {
    for path in ["cluster.reads.hedge", "clients.app.hedge", "cluster.anti_entropy.every", "cluster.read_repair"] {
        assert_same_runs(&format!("--set {path}=off"), &format!("--set {path}=never"));
    }
}

#[test]
fn location_is_suggested_only_if_it_exists() {
    for (name, location) in [("eu", "region:eu"), ("r1", "rack:r1")] {
        validate(&format!("{REGIONS} clients.app.location={name}")).assert_prints(&format!("to `{location}`"));
        validate(&format!("{REGIONS} clients.app.location={location}")).assert_success();
    }
    validate("clients.app.region=n1").assert_does_not_print("region:n1");
    let at_node = validate("clients.app.location=n1");
    let group = between(&at_node.assert_does_not_print("region:n1").output, "list `", "`");
    validate(&format!(r#"script=[{{"at":"1s","cut":[["n1","{group}"],["n2"]]}}]"#)).assert_success();
}

#[test]
fn suggested_names_are_valid_replacements() {
    let cut = r#"script=[{"at":"1s","cut":["NAME","n1"]}]"#;
    for (template, wrong, intended) in [
        (cut, "app", "client:app"),
        (cut, "eu", "region:eu"),
        (cut, "r2", "rack:r2"),
        ("cluster.NAME=dotted", "versionin", "versioning"),
        ("clients.NAME.count=2", "ap", "app"),
        (r#"expect=[{"metric":"NAME","equals":0}]"#, "stale.read", "stale.reads"),
        (r#"expect=[{"property":"NAME"}]"#, "convergense", "convergence"),
    ] {
        let with_name = |name| validate(&format!("{REGIONS} {}", template.replace("NAME", name)));
        with_name(wrong).assert_prints(&format!("{intended}`"));
        with_name(intended).assert_success();
    }
    validate(r#"script=[{"at":"1s","crash":"app"}]"#).assert_prints("unknown node").assert_does_not_print("client:");
}

#[test]
fn suggested_override_keeps_other_group_fields() {
    for wrong in ["client.rate", "workload.rate", "rate"] {
        let output = validate(&format!("{wrong}=50/s")).output;
        let advised = format!("--set {}={}", between(&output, "; set `", "`"), between(&output, " to `", "`"));
        assert_same_runs(&advised, "--set clients.app.rate=50/s");
    }
}

#[test]
fn misplaced_field_hint_says_target_is_already_set() {
    for (field, intended) in [(r#""r": 1"#, "r"), (r#""quorum": "strict""#, "quorum"), (r#""rf": 2"#, "n")] {
        let fields = format!(r#"{field}, "replication": {{ "n": 3, "r": 2, "quorum": "sloppy" }}, "nodes""#);
        Invocation::new("validate x.json", &SCENARIO.replace(r#""nodes""#, &fields), &[])
            .assert_prints(&format!("did you mean `cluster.replication.{intended}`? That field is already"));
    }
}

#[test]
fn cross_field_errors_suggest_working_fix() {
    for (cause, hint, remedy) in [
        ("cluster.storage.write_workers=2", r#"`workers_per` to "stage""#, "cluster.storage.workers_per=stage"),
        ("cluster.hints.holder=coordinator", r#"`quorum` to "strict""#, "cluster.replication.quorum=strict"),
        ("duration=null", r#"`"duration": "10s"`"#, "duration=10s"),
        (r#"script=[{"at":"1s","join":"n6"}]"#, r#"`"spares": 1`"#, "cluster.spares=1"),
        (r#"script=[{"at":"1s","get":{"key":"K"}}]"#, r#"`"client": "ann"`"#, "script.0.client=ann"),
        ("failures.disk.afr=0.02", r#"`"replaced_after": "4h"`"#, "failures.disk.replaced_after=4h"),
        (r#"expect=[{"metric":"stale.reads","node":"n1","equals":0}]"#, "not measured per node", "expect.0.node=null"),
        ("clients.app.value_size=1kb", r#"write "1kB" or "1kbit""#, "clients.app.value_size=1kbit"),
        ("clients.app.count=1,000", "write 1000 or", "clients.app.count=1000"),
    ] {
        assert_eq!(validate(cause).assert_prints(hint).status, 2);
        validate(&format!("{cause} {remedy}")).assert_success();
    }
}

#[test]
fn rejected_command_works_with_suggested_option() {
    for (command, wrong, start, end) in [
        ("run x.json", "--nodes 7", "use '", "'"),
        ("run x.json", "--json", "use '", "'"),
        ("run x.json", "--max-memory 1MiB", "use `", "`"),
        ("run x.json", "--rate 50", "use '", "'"),
        ("run x.json", "--rate 50,60", "use '", "'"),
        ("run x.json --set network.between_regions=1ms", "--regions us,eu", "use ", " For"),
        ("trace x.json --format svg -o x.svg", "", "for example ", "\n"),
    ] {
        let folder = project();
        let output = folder.assert_exit(&format!("{command} {wrong}"), 2, &[]);
        folder.run_ok(&format!("{command} {}", between(&output, start, end).replace('\'', "")));
    }
}

#[test]
fn rejected_option_works_with_suggested_command() {
    let folder = project();
    let sweep = "sweep x.json --seeds 2 --set duration=200ms";
    folder.assert_refused(&format!("{sweep} --shard 1/2 --show ops.success"), 2, "option to `merge`");
    folder.run_ok(&format!("{sweep} --shard 1/2 -o a"));
    folder.run_ok(&format!("{sweep} --shard 2/2 -o b"));
    folder.run_ok("merge x.json a b --set duration=200ms -o out --show ops.success");

    folder.assert_refused("report out --playback", 2, "trace --format html");
    folder.run_ok("trace out --seed 1 --format html -o run.html");
}

#[test]
fn file_is_accepted_after_suggested_edit() {
    let sizes = r#"validate x.json --set clients.app.value_size={"samples":{"file":"data"}}"#;
    let trips = r#"validate x.json --set cluster.regions=["us","eu"] --set cluster.nodes=6 --set network.round_trips={"file":"data"}"#;
    let status_table = "Datacenter: dc1\n-- Address Load Tokens Owns Host ID Rack\n\
        UN 198.51.100.1 1.2 GiB 8 ? 00000000-0000-4000-8000-00000000000a r1\n";
    for (command, wrong, status, advice, right) in [
        (
            "validate data",
            r#"{"version":2,"cluster":{"nodes":3},}"#,
            2,
            "remove the comma",
            r#"{"version":2,"cluster":{"nodes":3}}"#,
        ),
        ("validate data", &format!("```json\n{SCENARIO}\n```"), 2, "``` lines", SCENARIO),
        (sizes, "size_kb\n8\n16\n", 0, "kbit", "size_kbit\n8\n16\n"),
        (sizes, "size_kB,count\n8,2\n16,1\n", 2, "remove the column", "size_kB\n8\n16\n"),
        (trips, ",us,eu\nus,,0.08\neu,0.08,\n", 0, "`s`", "s,us,eu\nus,,0.08\neu,0.08,\n"),
        ("import data --copies 1", &format!("{status_table}UN 198.51.100.2 1.2\n"), 2, "is truncated", status_table),
        (
            "history data",
            "read nil",
            2,
            "EDN maps",
            "{:process 0 :type :invoke :f :read :value nil}\n{:process 0 :type :ok :f :read :value nil}\n",
        ),
    ] {
        let folder = project();
        folder.write("data", wrong);
        folder.assert_exit(command, status, &[advice]);
        folder.write("data", right);
        assert!(!folder.assert_exit(command, 0, &[]).contains(advice));
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn out_of_memory_run_completes_with_higher_limit() {
    let backlog = "cluster.storage.read=1s cluster.storage.write=1s clients.app.rate=20000/s";
    let stopped = invoke("run x.json --max-memory 40MiB", backlog);
    let command = between(&stopped.assert_prints("Raise --max-memory").output, "`dynamo-sim ", "`");
    invoke(&format!("{command} x.json"), backlog).assert_prints("most of it for");
    invoke("run x.json --max-memory 1GiB", backlog).assert_success();
}

#[test]
fn tip_for_a_bound_keeps_the_scenarios_expectations() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "50/s" }],
      "expect": ["get.latency.p50<1us"] }"#;
    let folder = crate::common::folder(&[("x.json", scenario)]);
    let output = folder.assert_exit("run x.json --require get.latency.p50<1s --require get.count>0", 2, &[]);
    folder.write("x.json", scenario.replace(r#"1us""#, &format!(r#"1us", {}"#, between(&output, "add `", "`"))));
    let summary = folder.json_output("run x.json", 1);
    let verdicts: Vec<_> = summary["expect"].as_array().unwrap().iter().map(|bound| &bound["held"]).collect();
    assert_eq!(verdicts, [false, true, true]);
}

/// Replaces `wrong` in the scenario by the text that its error says to write, and returns the result.
#[track_caller]
fn follow_hint(scenario: &str, wrong: &str) -> String {
    let error = Invocation::new("validate x.json", scenario, &[]).output;
    scenario.replace(wrong, between(&error, "write `", "`"))
}

#[test]
fn hint_for_via_pins_clients_to_the_node() {
    for (field, store) in [("via", "null"), ("node", "null"), ("coordinator", r#""cassandra-4.1""#)] {
        let wrong = format!(r#""{field}": "n2""#);
        let scenario = format!(
            r#"{{ "version": 2, "store": {store}, "duration": "1s", "cluster": {{ "nodes": 3 }},
              "clients": [{{ "rate": "50/s", {wrong} }}] }}"#
        );
        let config = crate::common::config(&follow_hint(&scenario, &wrong), &[], 1);
        let Routing::LoadBalancer { among, .. } = &config.groups[0].routing else { panic!("{scenario}") };
        assert_eq!(*among, Some(vec![NodeId(1)]));
    }
}

#[test]
fn hint_for_numbered_nodes_has_their_names() {
    for (nodes, numbers, names) in [
        ("4", "[[0, 1, 2], [1, 2, 3]]", r#"[["n1", "n2", "n3"], ["n2", "n3", "n4"]]"#),
        ("4", "[[1, 2, 3], [2, 3, 4]]", r#"[["n1", "n2", "n3"], ["n2", "n3", "n4"]]"#),
        (r#"["A", "B", "C"]"#, "[[2, 0, 1]]", r#"[["C", "A", "B"]]"#),
    ] {
        let wrong = format!(r#""sets": {numbers}"#);
        let scenario = format!(
            r#"{{ "version": 2, "cluster": {{ "nodes": {nodes}, "placement": {{ "replicas": {{ {wrong} }} }} }} }}"#
        );
        let fixed = follow_hint(&scenario, &wrong);
        assert_eq!(fixed, scenario.replace(numbers, names));
        load_text(&fixed, &[]);
    }
    validate(r#"script=[{"at":"1s","crash":{"nodes":0}}]"#).assert_prints("`n1`").assert_does_not_print("n0");
    validate(r#"script=[{"at":"1s","crash":{"nodes":9}}]"#).assert_prints("n1, n2").assert_does_not_print("n9");
}

#[test]
fn example_agrees_with_the_suggested_variant() {
    let output = validate("clients.app.data=pn_counter").assert_does_not_print("blob").output.clone();
    validate(&format!("clients.app.data={}", between(&output, "did you mean `", "`"))).assert_success();
    let output = validate("clients.app.keys=zipff").output;
    let example = between(&output, " to `", "`").replace(' ', "");
    assert!(example.contains("zipf"), "{output}");
    validate(&format!("clients.app.keys={example}")).assert_success();
}

#[test]
fn example_does_not_replace_an_unknown_keyword_by_another() {
    for value in ["g_set", "orset", r#"{"g_set":{}}"#] {
        validate(&format!("clients.app.data={value}"))
            .assert_does_not_print(r#""blob""#)
            .assert_does_not_print("`blob`");
    }
}

#[test]
fn hint_for_consistency_keeps_the_level_and_the_group() {
    let wrong = r#""consistency": "ALL""#;
    let scenario = format!(
        r#"{{ "version": 2, "duration": "1s", "cluster": {{ "nodes": 3 }}, "clients": [{{ "rate": "50/s", {wrong} }}] }}"#
    );
    let fixed = follow_hint(&scenario, wrong);
    assert_eq!(fixed, scenario.replace(wrong, r#""r": "all", "w": "all""#));
    load_text(&fixed, &[]);
    validate("clients.app.consistency=strong").assert_does_not_print("write `");
}

#[test]
fn trace_takes_its_format_from_the_output_file() {
    let folder = project();
    for (file, format) in
        [("a.svg", "svg"), ("a.PNG", "png"), ("a.csv", "csv"), ("a.html", "html"), ("a.mmd", "mermaid")]
    {
        folder.run_ok(&format!("trace x.json --to 10ms -o {file}"));
        folder.run_ok(&format!("trace x.json --to 10ms --format {format} -o explicit --force"));
        assert!(std::fs::read(folder.join(file)).unwrap() == std::fs::read(folder.join("explicit")).unwrap(), "{file}");
    }
}

#[test]
fn expectation_selects_settings_by_the_path_of_an_axis() {
    let folder = project();
    for path in ["clients.0.retries", "clients.app.retries", "retries"] {
        let expect = format!(r#"expect=[{{"metric":"get.count","above":0,"where":{{"{path}":1}}}}]"#);
        let command = format!("run x.json --force --set duration=200ms --axis clients.0.retries=0,1,2 --set {expect}");
        let summary = folder.json_output(&command, 0);
        let settings: Vec<_> = summary["expect"].as_array().unwrap().iter().map(|bound| &bound["setting"]).collect();
        assert_eq!(settings, [1], "{path}");
    }
}
