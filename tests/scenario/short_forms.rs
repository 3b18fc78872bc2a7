//! Tests that the short forms of scenario fields, overrides and axes are equivalent to their long forms.

use serde_json::{Value as Json, json};

use crate::common::{
    TestRng, assert_one_with_terms, assert_usage_error, copy_fixtures, count_with_terms, folder, load_text,
    scenario_digest, summary_notices,
};

/// Generates one scenario in its short and its long form.
fn random_short_and_long_forms(rng: &mut TestRng) -> [Json; 2] {
    let nodes = rng.pick(&[json!("n2"), json!(["n1", "n3"]), json!("rack:r1")]);
    let mut actions =
        Vec::from(["crash", "pause", "wipe", "repair", "cleanup"].map(|name| (name, "nodes", nodes.clone())));
    actions.extend([
        ("join", "node", json!("n6")),
        ("leave", "node", json!("n2")),
        ("cut", "between", json!([["n1"], ["n2", "n3"]])),
    ]);
    let (action, field, value) = rng.pick(&actions);
    let (version, rate, keys) = (rng.between(1, 2), format!("{}/s", rng.between(50, 400)), rng.between(1, 99));
    let (r, w, cluster) = (rng.between(1, 3), rng.between(1, 3), json!({ "nodes": 5, "spares": 1, "racks": 3 }));
    [
        json!({ "version": version, "duration": "1s", "cluster": cluster, "clients": [{ "rate": rate, "keys": keys }],
            "script": [{ "at": "300ms", action: value }, { "at": "1ms", "crash": "n5" }, { "at": "90ms", "restart": "n5" }],
            "expect": ["get.latency.p99.9 of users < 30ms", "all"],
            "sweep": { "axes": { "w": [w], "cluster.replication.r": [r] } } }),
        json!({ "version": version, "duration": "1s", "cluster": cluster,
            "clients": [{ "name": "users", "arrival": { "open": { "rate": rate } }, "keys": { "uniform": { "count": keys } } }],
            "script": [{ "at": "300ms", action: { field: value } }, { "at": "1ms", "crash": { "nodes": "n5" } },
                { "at": "90ms", "restart": { "nodes": "n5" } }],
            "expect": [{ "metric": "get.latency.p999", "client": "users", "below": "30ms" }, { "property": "all" }],
            "sweep": { "axes": [{ "name": "r", "path": "cluster.replication.r", "values": [r] },
                { "name": "w", "path": "cluster.replication.w", "values": [w] }] } }),
    ]
}

#[test]
#[ignore = "slow"]
fn short_and_long_forms_give_same_run() {
    let overrides = [
        [("seed", "1"); 2],
        [("n", "4"), ("cluster.replication.n", "4")],
        [("clients.users.rate", "77/s"), ("clients.users.arrival.open.rate", "77/s")],
        [("clients.0.keys", "7"), ("clients.users.keys.uniform.count", "7")],
        [("script.1.crash", r#"["n4","n5"]"#), ("script.1.crash.nodes", r#"["n4","n5"]"#)],
        [("expect.1", "convergence"), ("expect.1.property", "convergence")],
        [("clients.0", r#"{"RATE":"9/s"}"#), ("clients", r#"[{"name":"users","arrival":{"open":{"rate":"9/s"}}}]"#)],
        [("sweep.axes.r.values", "[1]"); 2],
    ];
    for number in 0..48 {
        let ([short, long], sets) =
            (random_short_and_long_forms(&mut TestRng::new(number)), overrides[number as usize % overrides.len()]);
        let spec_and_digest =
            |file: &Json, set| (load_text(&file.to_string(), &[set]).base, scenario_digest(file, &[set]));
        let expected = spec_and_digest(&long, sets[1]);
        for (file, set) in [(&short, sets[0]), (&short, sets[1]), (&long, sets[0])] {
            assert!(spec_and_digest(file, set) == expected, "{file} with {set:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn short_form_experiment_passes_and_plots() {
    let folder = copy_fixtures(&["first"]);
    folder.assert_exit("sweep short.json --seeds 1 --set duration=16s", 0, &["2 of 2 expectations passed", "R=3"]);
    folder.assert_exit("plot results/short --format svg", 0, &["trade-off"]);
}

#[test]
fn command_line_axes_form_grid() {
    let (folder, sweep) = (folder(&[]), "sweep smallest --set duration=200ms");
    folder.assert_exit(
        &format!("{sweep} --axis r=1,2,3 --axis w=1,2,3 -o out"),
        0,
        &["9 settings", "W=1 W=2 W=3", "R=3"],
    );
    folder.assert_exit(&format!("{sweep} --axis seed=1,2"), 0, &["cannot vary `seed`"]);
    folder.assert_exit("replay out --setting 4", 0, &["Reproduced"]);
    assert_usage_error(&folder.run(&format!("{sweep} --axis r=1,2 --set r=1")), &["--set", "no effect"]);
    folder.assert_refused(&format!("{sweep} --axis r=1,,2"), 2, "comma-separated");
    folder.assert_refused(&format!("{sweep} --axis r=1 --axis cluster.replication.R=2"), 2, "more than once");
}

#[test]
fn axis_replaces_same_path_and_keeps_bounds_with_points() {
    let file = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
        "clients": [ { "arrival": "closed", "mix": { "get": 1 } } ],
        "expect": [ { "metric": "get.count", "along": "length", "equals": [10, 20] },
                    { "metric": "get.count", "where": { "length": 10 }, "equals": 10 } ],
        "sweep": { "axes": [ { "name": "length", "path": "clients.users.operations", "values": [10, 20] } ] } }"#;
    let folder = folder(&[("a.json", file)]);
    let command = "sweep a.json --axis clients.0.operations=20,30 -o out";
    folder.assert_exit(command, 0, &["ignoring 1 expectation", "1 of 1"]);
    assert_eq!(folder.table("out/runs.csv").iter().map(|row| &row["length"]).collect::<Vec<_>>(), ["20", "30"]);
    folder.assert_exit("sweep a.json --axis length=20,30 --require get.count<100", 0, &["1 of 1"]);
}

#[test]
fn unused_cluster_r_gets_notice() {
    let (folder, run) = (folder(&[]), "run smallest --set duration=100ms --set r=1");
    let field = "cluster.replication.r:";
    folder.run_ok(&format!("{run} -o used"));
    assert_eq!(count_with_terms(summary_notices(&folder.json("used/summary.json")), &[field]), 0);
    folder.assert_exit(&format!("{run} --set clients.users.r=3 -o unused"), 0, &[field]);
    assert_one_with_terms(summary_notices(&folder.json("unused/summary.json")), &[field, "clients.users.r"]);
}

#[test]
fn spare_resolves_to_first_unused_spare_per_setting() {
    let text = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "spares": 3 },
        "script": [{ "at": "100ms", "join": "spare" }, { "at": "500ms", "join": "spare" }] }"#;
    let folder = crate::common::folder(&[("a.json", text)]);
    let digests = |options: &str| {
        folder.run_ok(&format!("run a.json -o out --force {options}"));
        folder.json("out/manifest.json")["digests"].clone()
    };
    let explicit = digests("--set cluster.nodes=5 --set script.0.join=n6 --set script.1.join=n7");
    assert_eq!(digests("--axis cluster.nodes=3,5")[1], explicit[0]);
    assert_eq!(digests("--set script.1.join=n4"), digests("--set script.1.join=n4 --set script.0.join=n5"));
    folder.assert_exit("validate a.json --set cluster.spares=1", 2, &["script.1.join", r#""spares": 2"#]);
    folder.assert_exit("validate a.json --set script.0.join=spares", 2, &["`spare`"]);
    // If a member is itself named "spare", the step refers to that node, which cannot join again.
    folder.assert_exit(r#"validate a.json --set cluster.nodes=["a","b","spare"]"#, 2, &["script.0.join"]);
}

/// Returns the digests of the runs of a small scenario with these further fields.
fn digests(fields: &str) -> serde_json::Value {
    let scenario =
        format!(r#"{{ "version": 2, "cluster": {{ "nodes": 3 }}, "clients": [{{ "rate": "100/s" }}], {fields} }}"#);
    let place = crate::common::folder(&[("s.json", &scenario)]);
    place.run_ok("run s.json -o out");
    place.json("out/manifest.json")["digests"].clone()
}

#[test]
fn axes_may_stand_directly_in_sweep() {
    let sweep = |fields: &str| digests(&format!(r#""duration": "100ms", "sweep": {{ {fields} }}"#));
    let long = sweep(r#""axes": { "r": [1, 2, 3], "w": [1, 2] }"#);
    assert_eq!(long.as_array().unwrap().len(), 6);
    assert_eq!(sweep(r#""w": [1, 2], "r": [1, 2, 3]"#), long);
    assert_eq!(sweep(r#""r": [1, 2, 3], "axes": { "w": [1, 2] }"#), long);
}

#[test]
fn durations_are_rounded_to_nanoseconds() {
    let with_delay =
        |delay: &str| digests(&format!(r#""duration": "100ms", "network": {{ "within_region": "{delay}" }}"#));
    assert_eq!(with_delay("0.3333333333333333ms"), with_delay("333333ns"));
    assert_eq!(with_delay("0.6666666666666666ms"), with_delay("666667ns"));
}

#[test]
fn words_of_the_readme_expand_to_their_fields() {
    let scenario = |cluster: &Json, rest: &Json| {
        let mut scenario = json!({ "version": 2, "duration": "1s", "network": { "between_regions": "5ms" },
            "cluster": { "nodes": 4, "regions": ["us", "eu"] }, "clients": [{ "rate": "10/s" }] });
        scenario["cluster"].as_object_mut().unwrap().extend(cluster.as_object().unwrap().clone());
        scenario.as_object_mut().unwrap().extend(rest.as_object().unwrap().clone());
        scenario
    };
    let expanded = |scenario: &Json| {
        let folder = crate::common::folder(&[("a.json", &scenario.to_string())]);
        serde_json::from_str::<Json>(&folder.run_ok("validate a.json --expand")).unwrap()
    };
    let in_cluster = [
        [json!({ "hinted_handoff": false }), json!({ "hints": "off" })],
        [json!({ "vnodes": 16 }), json!({ "ring": { "random_tokens": { "per_node": 16 } } })],
        [json!({ "vector_clocks": true }), json!({ "versioning": { "vector_clock": {} } })],
        [json!({ "vector_clocks": "off" }), json!({ "versioning": { "last_write_wins": {} } })],
        [json!({ "vnodes": 2, "ring": null }), json!({ "ring": { "random_tokens": { "per_node": 2 } } })],
        [json!({ "versioning": "vector_clocks" }), json!({ "versioning": "vector_clock" })],
    ];
    let step = |action: &str| json!({ "script": [{ "at": "0s", action: [["n1", "n2"], ["n3", "n4"]] }] });
    let at_top_level = [
        [step("partition"), step("cut")],
        [json!({ "chaos": ["partition"] }), json!({ "chaos": ["cut"] })],
        [json!({ "chaos": { "partition": "off" } }), json!({ "chaos": { "cut": "off" } })],
        [
            json!({ "clients": [{ "rate": "10/s", "region": "eu" }] }),
            json!({ "clients": [{ "rate": "10/s", "location": "region:eu" }] }),
        ],
    ];
    let none = json!({});
    let pairs = in_cluster.iter().map(|pair| pair.each_ref().map(|cluster| scenario(cluster, &none)));
    for [short, long] in pairs.chain(at_top_level.iter().map(|pair| pair.each_ref().map(|rest| scenario(&none, rest))))
    {
        assert_eq!(expanded(&short), expanded(&long));
    }

    let both = scenario(&json!({ "hints": "on", "hinted_handoff": "off" }), &none).to_string();
    crate::common::folder(&[("a.json", &both)]).assert_exit("validate a.json", 2, &["hinted_handoff", "`hints`"]);
    for (alias, expected) in [("vnodes", "tokens per node"), ("vector_clocks", "true, false")] {
        let invalid = scenario(&json!({ alias: "many" }), &none).to_string();
        crate::common::folder(&[("a.json", &invalid)]).assert_exit("validate a.json", 2, &[alias, expected]);
    }
}

#[test]
fn words_of_the_readme_work_in_overrides_and_axes() {
    let file = r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 4 }, "clients": [{ "rate": "50/s" }] }"#;
    let folder = crate::common::folder(&[("a.json", file)]);
    let expanded = |set: &str| folder.run_ok(&format!("validate a.json --expand --set {set}"));
    for [short, full] in [
        ["hinted_handoff=off", "hints=off"],
        ["hinted_handoff.ttl=1s", "hints.ttl=1s"],
        ["vnodes=16", "ring.random_tokens.per_node=16"],
        ["vector_clocks=off", "versioning.last_write_wins={}"],
        ["vector_clocks=False", "versioning.last_write_wins={}"],
        ["vector_clocks.max_entries=4", "versioning.vector_clock.max_entries=4"],
    ] {
        assert_eq!(expanded(short), expanded(full));
        assert_eq!(expanded(&format!("cluster.{short}")), expanded(full));
    }
    let digests = |axis: &str, out: &str| {
        folder.run_ok(&format!("sweep a.json --seeds 1 --axis {axis}=2,16 -o {out}"));
        Vec::from_iter(folder.table(&format!("{out}/runs.csv")).iter().map(|run| run["digest"].clone()))
    };
    assert_eq!(digests("vnodes", "short"), digests("ring.random_tokens.per_node", "full"));
    for [field, one, two] in [["vnodes", "1", "2"], ["hinted_handoff.ttl", "1s", "2s"]] {
        folder.assert_exit(&format!("run a.json --set {field}={one} --axis {field}={one},{two}"), 2, &["no effect"]);
    }
}

/// An alias changes only what it stands for, however the base spells it and wherever the change is written.
#[test]
fn words_of_the_readme_keep_the_other_settings_of_a_mechanism() {
    let long = json!({ "nodes": 4, "hints": { "ttl": "7s" }, "ring": { "random_tokens": { "per_node": 8 } },
        "versioning": { "vector_clock": { "max_entries": 3 } } });
    let short =
        json!({ "nodes": 4, "hinted_handoff": { "ttl": "7s" }, "vnodes": 8, "vector_clocks": { "max_entries": 3 } });
    let changes = [
        ("hinted_handoff", json!(true), "hints", long["hints"].clone()),
        ("hinted_handoff", json!(false), "hints", json!("off")),
        ("hints", json!(false), "hints", json!("off")),
        ("vnodes", json!(2), "ring", json!({ "random_tokens": { "per_node": 2 } })),
        ("vnodes", json!(null), "ring", json!(null)),
        ("vector_clocks", json!(true), "versioning", long["versioning"].clone()),
        ("vector_clocks", json!(false), "versioning", json!({ "last_write_wins": {} })),
        ("versioning", json!("dotted"), "versioning", json!("dotted")),
    ];
    let file = |cluster: &Json| json!({ "version": 2, "duration": "1s", "cluster": cluster }).to_string();
    let only_cluster = |loaded: dynamo_sim_scenario::Loaded| loaded.settings[0].spec.cluster.clone();
    for (name, value, field, result) in changes {
        let mut expected = long.clone();
        expected[field] = result;
        let expected = only_cluster(load_text(&file(&expected), &[]));
        for base in [&long, &short] {
            let child = json!({ "extends": "base.json", "cluster": { name: value } }).to_string();
            let folder = crate::common::folder(&[("base.json", &file(base)), ("child.json", &child)]);
            let mut texts = vec![
                folder.run_ok("validate child.json --expand"),
                folder.run_ok(&format!(
                    "validate base.json --expand --set {name}={}",
                    value.to_string().replace('"', "")
                )),
            ];
            if !value.is_null() {
                texts.push(
                    json!({ "version": 2, "duration": "1s", "cluster": base, "sweep": { name: [value] } }).to_string(),
                );
            }
            for text in texts {
                assert_eq!(only_cluster(load_text(&text, &[])), expected, "{name}={value} in {text}");
            }
        }
    }
}
