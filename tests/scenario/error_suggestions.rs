//! Tests that each mistake in a scenario gives exactly one error, which shows the fix.

use serde_json::{Value as Json, json};

use crate::common::{combined_output, copy_fixtures, folder};

#[test]
fn scenarios_with_guessed_field_names_get_one_error_per_mistake() {
    let folder = copy_fixtures(&["first"]);
    let files: [(&str, &[&str]); 7] = [
        ("mixed", &[r#""replication": { "n": 3 }"#, r#""r": 1"#, r#""w": 1"#, "`within_region`", "`get`", "`put`"]),
        ("faults", &["`script`", r#""nodes": "n1""#, r#""nodes": "n1""#]),
        ("regions", &[r#""regions": ["us", "eu", "asia"], "nodes": 9"#]),
        ("lww", &[r#""versioning": "last_write_wins""#, r#""skew": { "by": "100ms""#]),
        ("expectations", &["`expect`", "`at_most`"]),
        ("store", &[r#""store": "cassandra-4.1"` at the top level"#, r#""nodes": 6"#]),
        ("metrics", &["`measure`", "`bucket`", r#""series": ["get.latency.p99", "update.success"]` at the top level"#]),
    ];
    for (name, fragments) in files {
        let output = combined_output(&folder.run(&format!("validate {name}.json")));
        let errors: Vec<_> =
            output.lines().filter(|line| line.starts_with(name) || line.starts_with("error")).collect();
        assert!(
            errors.len() == fragments.len() && errors.iter().zip(fragments).all(|(error, part)| error.contains(part)),
            "{output}"
        );
    }
}

#[test]
fn wrong_shape_or_location_gets_snippet_with_users_value() {
    let mut failures = Vec::new();
    for (fields, expected) in [
        (json!({ "cluster": 7 }), r#""cluster": { "nodes": 7 }"#),
        (json!({ "cluster": { "nodes": 5, "membership": { "every": "2s" } } }), "`gossip_every`"),
        (json!({ "cluster": { "nodes": 5, "speculative_retry": "99PERCENTILE" } }), r#""hedge": "99p""#),
        (json!({ "clients": [{ "rate": "5/s", "routing": "sticky" }] }), r#"{ "pick": "sticky" }"#),
        (json!({ "script": [{ "at": "1s", "join": "n6" }] }), r#""spares": 1"#),
        (json!({ "script": [{ "at": "1s", "crash": "n1,n2" }] }), r#"["n1", "n2"]"#),
        (json!({ "script": [{ "at": "1s", "rolling_restart": {} }] }), r#""in_turn": {}"#),
        (json!({ "script": [{ "at": "1s", "isolate": "n1" }] }), "for example"),
        (json!({ "cluster": { "nodes": 5, "detector": { "phi": 12 } } }), r#"{ "threshold": 12 }"#),
        (json!({ "expect": ["availability > 99%"] }), "`ops.success`"),
        (json!({ "script": [{ "at": "1s", "set": { "n": 5 } }] }), "replicate"),
        (json!({ "expect": ["rebalance.time < 1s"] }), "`movement.time`"),
        (json!({ "expect": ["utilization.max < 1"] }), "storage.utilization"),
        (json!({ "cluster": {} }), r#""nodes": 3"#),
        (json!({ "version": null }), r#""version": 2"#),
        (json!({ "colour": 1 }), "windows, measure, series, show, expect"),
        (json!({ "seeds": 4 }), r#""sweep": { "seeds": 4 }"#),
        (json!({ "clients": { "rate": "9/s" } }), r#""clients": [{ "rate": "9/s" }]"#),
        (json!({ "clients": [{ "count": 3 }] }), r#""rate": "100/s""#),
        (json!({ "clients": [{ "rate": 500 }] }), r#""rate": "500/s""#),
        (json!({ "clients": [{ "rate": "5/s", "arrival": "closed" }] }), "`rate` and `arrival`"),
        (json!({ "clients": [{ "rate": "5/s", "timeoutMs": 50 }] }), r#""timeout": "50ms""#),
        (json!({ "clients": [{ "rate": "5/s", "keys": { "zipf": 70 } }] }), r#""zipf": { "count": 70 }"#),
        (json!({ "cluster": { "nodes": 5, "hints": { "enabled": false } } }), r#""hints": "off""#),
        (json!({ "network": { "client": { "mean": "3ms" } } }), r#"{ "exponential": { "mean": "3ms" } }"#),
        (json!({ "script": [{ "at": "1s", "nodes": "n2", "type": "crash" }] }), r#""crash": { "nodes": "n2" }"#),
        (json!({ "script": [{ "at": "1s", "crash": "n2", "duration": "2s" }] }), "`for`"),
        (json!({ "script": [{ "at": "1s", "explode": "n2" }] }), "replicate, load"),
        (json!({ "script": [{ "at": "1s", "slow": "n2" }] }), r#"{ "nodes": "n2", "network": 10 }"#),
        (json!({ "failures": [{ "at": "1s", "crash": "n2" }] }), r#""script": ["#),
        (json!({ "expect": ["get.latency.p99 < 20"] }), "a duration"),
        (json!({ "expect": ["no_lost_writes"] }), "`no_lost_acknowledged_writes`"),
        (json!({ "sweep": { "axes": { "workers": [3, 5, 7] } } }), "`cluster.storage.workers`"),
    ] {
        let mut file = json!({ "version": 2, "duration": "5s", "cluster": { "nodes": 5 } });
        file.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let output = errors(&file);
        failures
            .extend((output.lines().count() != 1 || !output.contains(expected)).then(|| format!("{fields}: {output}")));
    }
    assert!(failures.is_empty(), "{}", failures.concat());
}

#[test]
fn misnamed_section_is_validated_in_same_pass() {
    let output = errors(&json!({ "version": 2, "cluster": { "nodes": 3 }, "faults": [{ "at": "1s", "crash": "n7" }] }));
    assert!(output.contains("`script`") && output.contains(r#"unknown node "n7""#), "{output}");
}

fn errors(file: &Json) -> String {
    crate::common::data_files::load_with_data(&file.to_string(), "").map(drop).expect_err("it has a mistake")
}

#[test]
fn unknown_field_rf_suggests_n() {
    folder(&[]).assert_refused("run smallest --set cluster.replication.rf=3", 2, "`cluster.replication.n`");
}

#[test]
fn misplaced_sibling_limit_points_to_its_section() {
    let scenario = dynamo_sim::Scenario::from_text(r#"{ "version": 2, "cluster": { "nodes": 3, "max_siblings": 5 } }"#);
    let Err(error) = scenario.and_then(|scenario| scenario.validate()) else { panic!("the field is misplaced") };
    let [problem] = &error.problems()[..] else { panic!("{error}") };
    assert_eq!(problem.path, "cluster.max_siblings");
    assert!(problem.message.contains("coordination"), "{error}");
}

#[test]
fn repeated_mistake_is_reported_once_with_its_count() {
    let step = |second| {
        format!(r#"{{ "at": "{second}s", "client": "ann", "put": {{ "key": "k" }}, "value": "v", "via": "n1" }}"#)
    };
    let steps = Vec::from_iter((1..=9).map(step)).join(",\n");
    let scenario = format!(r#"{{ "version": 2, "cluster": {{ "nodes": 3 }}, "script": [{steps}] }}"#);
    let output = combined_output(&folder(&[("s.json", &scenario)]).run("validate s.json"));
    assert_eq!([output.lines().count(), output.matches("of 9 ").count()], [2, 2], "{output}");
}

#[test]
fn hint_prefers_a_field_of_the_same_object() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 },
        "clients": [{ "rate": "10/s", "routing": { "load_balancer": { "nodes": "n1" } } }] }"#;
    let place =
        folder(&[("s.json", scenario), ("fixed.json", &scenario.replace(r#""nodes": "n1""#, r#""among": "n1""#))]);
    place.assert_refused("validate s.json", 2, "`among`");
    place.run_ok("validate fixed.json");
}

#[test]
fn near_misses_of_the_readmes_words_get_the_intended_name() {
    for (fields, intended) in [
        (r#""cluster": { "nodes": 3 }, "expect": ["lost.write = 0"]"#, "`lost.writes`"),
        (r#""cluster": { "nodes": 3, "spares": 1 }, "script": [{ "at": "0s", "join": "new" }]"#, r#""spare""#),
        (r#""cluster": { "nodes": 3 }, "script": [{ "at": "0s", "disk_loss": "n1" }]"#, "`wipe`"),
        (r#""cluster": { "nodes": 3 }, "chaos": ["disk_loss"]"#, "`wipe`"),
        (r#""cluster": { "nodes": 3, "conflict_resolution": "lww" }"#, "versioning"),
    ] {
        let folder = folder(&[("a.json", &format!(r#"{{ "version": 2, "duration": "1s", {fields} }}"#))]);
        folder.assert_refused("validate a.json", 2, intended);
    }
}
