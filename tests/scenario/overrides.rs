//! Tests that overrides, axes and the fixes suggested by errors preserve the user's intent.

use dynamo_sim_core::cluster::texts;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;
use serde_json::{Value as Json, json};

use crate::common::{DID_YOU_MEAN, copy, folder, load_text};

fn scenario(cluster: &Json, group: &Json) -> Json {
    let mut file = json!({ "version": 2, "duration": "1s", "cluster": cluster, "clients": [group],
        "script": [{ "name": "down", "at": "500ms", "for": "300ms", "crash": { "nodes": "n2", "disk": "lost" } }] });
    file["cluster"]["nodes"] = 5.into();
    file["clients"][0]["rate"] = "100/s".into();
    file
}

fn with_keys(keys: &Json) -> String {
    scenario(&json!({}), &json!({ "keys": keys })).to_string()
}

fn errors(file: &Json) -> String {
    load(&Memory::new("a.json", &file.to_string()), &[]).map(|_| ()).expect_err("it has a mistake").to_string()
}

#[test]
fn key_count_override_keeps_key_distribution() {
    let forms = |count: u32| {
        [
            json!({ "zipf": { "count": count, "exponent": 1.2 } }),
            json!({ "latest": { "count": count } }),
            json!({ "sequential": { "count": count } }),
            json!({ "hot": { "count": count, "hot": 5, "share": 0.9 } }),
            json!(count),
        ]
    };
    let without_count = [json!("new"), json!({ "only": ["a"] })].map(|keys| (keys, json!(1000)));
    for (before, after) in forms(20).into_iter().zip(forms(1000)).chain(without_count) {
        let wanted = load_text(&with_keys(&after), &[]).base.clients;
        for set in [
            ("clients.users.keys", "1000"),
            ("clients.0.KEYS", "1_000"),
            ("sweep.axes", r#"{"clients.users.keys":[1000]}"#),
        ] {
            assert!(load_text(&with_keys(&before), &[set]).settings[0].spec.clients == wanted, "{before}, {set:?}");
        }
    }
}

#[test]
fn short_form_action_override_keeps_other_fields() {
    let script = |set| load_text(&with_keys(&json!(9)), &[set]).base.script;
    assert!(script(("script.down.crash", "n3")) == script(("script.down.crash", r#"{"nodes":"n3","disk":"lost"}"#)));
    assert!(script(("script.down.crash", "n3")) != script(("script.down.crash", r#"{"nodes":"n3"}"#)));
}

#[test]
fn released_results_that_override_keys_can_be_replayed() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("a26844c/keys"), &folder.join("old"));
    for results in ["set", "axis"] {
        folder.assert_exit(&format!("replay old/{results}"), 0, &["Reproduced"]);
    }
}

#[test]
fn single_value_resembling_list_gets_notice() {
    let notices = |set| texts(&load_text(&with_keys(&json!(9)), &[set]).notices).join("\n");
    for (set, reading) in [
        (("r", "[1,2,3]"), "all of these replica counts"),
        (("script.down.for", "1s,100ms"), "single value 1.1s"),
        (("clients.users.rate", "50,75/s"), "single value 50.75/s"),
    ] {
        assert!(notices(set).contains(reading) && notices(set).contains("--axis"), "{}", notices(set));
    }
    for set in [("about", "1,2"), ("script.down.crash", r#"["n1","n2"]"#), ("script.down.for", "200ms")] {
        assert!(!notices(set).contains("--axis"), "{}", notices(set));
    }
}

/// Adds the invalid fields `mistaken` at `pointer`, and returns the scenario with the first suggested fix instead.
fn apply_advice(pointer: &str, mistaken: &Json) -> Json {
    let mut file = scenario(&json!({}), &json!({}));
    let clean = file.clone();
    file.pointer_mut(pointer).unwrap().as_object_mut().unwrap().extend(mistaken.as_object().unwrap().clone());
    let (message, mut file) = (errors(&file), clean);
    for advice in message.lines().filter_map(|line| line.split_once("; write `")).take(1) {
        let (fragment, target) = advice.1.split_once('`').unwrap();
        let target = target.split('`').nth(1).map_or(pointer.into(), |path| format!("/{}", path.replace('.', "/")));
        merge(file.pointer_mut(&target).unwrap(), serde_json::from_str(&format!("{{{fragment}}}")).unwrap());
    }
    file
}

fn merge(target: &mut Json, new: Json) {
    match new {
        Json::Object(fields) => fields.into_iter().for_each(|(name, value)| merge(&mut target[name], value)),
        value => *target = value,
    }
}

#[test]
fn following_advice_gives_intended_scenario() {
    let group_cases = [
        (json!({ "writes": 0.1 }), json!({ "mix": { "get": 0.9, "put": 0.1 } })),
        (json!({ "write_percent": 0.5 }), json!({ "mix": { "get": 0.995, "put": 0.005 } })),
        (json!({ "readRatio": "95%" }), json!({ "mix": { "get": 0.95, "put": 0.05 } })),
        (json!({ "reads": 90, "writes": 10 }), json!({ "mix": { "get": 90, "put": 10 } })),
        (json!({ "puts": 0.2, "deletes": 0.05 }), json!({ "mix": { "get": 0.75, "put": 0.2, "delete": 0.05 } })),
        (json!({ "readproportion": 0.5, "updateproportion": 0.5 }), json!({ "mix": { "get": 0.5, "update": 0.5 } })),
        (json!({ "sloppy_quorum": false }), json!({ "quorum": "strict" })),
        (json!({ "no_preload": true }), json!({ "preload": false })),
        (json!({ "token_aware": true }), json!({ "routing": "ring_aware" })),
    ];
    let cluster_cases = [
        (json!({ "sloppy_quorum": false }), json!({ "replication": { "quorum": "strict" } })),
        (json!({ "strict_quorum": true }), json!({ "replication": { "quorum": "strict" } })),
        (json!({ "allow_mult": false }), json!({ "versioning": "newest_sibling" })),
        (json!({ "no_read_repair": true }), json!({ "read_repair": "off" })),
        (json!({ "disableHintedHandoff": true }), json!({ "hints": "off" })),
        (json!({ "sloppy_quorum_disabled": true }), json!({ "replication": { "quorum": "strict" } })),
        (json!({ "lww": true }), json!({ "versioning": "last_write_wins" })),
        (json!({ "dvv_enabled": false }), json!({ "versioning": "vector_clock" })),
        (json!({ "rack_aware": false }), json!({ "placement": { "spread": "nodes" } })),
    ];
    let groups = group_cases.map(|(mistaken, intended)| ("/clients/0", mistaken, scenario(&json!({}), &intended)));
    let clusters = cluster_cases.map(|(mistaken, intended)| ("/cluster", mistaken, scenario(&intended, &json!({}))));
    for (pointer, mistaken, intended) in groups.into_iter().chain(clusters) {
        let advised = apply_advice(pointer, &mistaken);
        let [actual, expected] = [&advised, &intended].map(|file| load_text(&file.to_string(), &[]).base);
        assert!(actual == expected, "{mistaken} became {advised}");
    }
}

#[test]
fn advice_never_inverts_a_switch() {
    for cluster in [json!({ "reads": { "hedge": true } }), json!({ "speculative_retry": true })] {
        let message = errors(&scenario(&cluster, &json!({})));
        assert!(!message.contains("write `"), "{message}");
    }
    for field in ["fsync", "virtual_nodes"] {
        let message = errors(&scenario(&json!({ field: false }), &json!({})));
        assert!(message.contains("unknown field") && !message.contains("write `"), "{message}");
    }
}

#[test]
fn single_fractional_mix_weight_gets_notice() {
    let notices =
        |mix| texts(&load_text(&scenario(&json!({}), &json!({ "mix": mix })).to_string(), &[]).notices).join("\n");
    assert!(notices(json!({ "put": 0.1 })).contains("100% of operations"));
    assert!(!notices(json!({ "put": 1 })).contains("100% of operations"));
    assert!(!notices(json!({ "put": 0.1, "get": 0.1 })).contains("100% of operations"));
}

#[test]
fn statistic_synonyms_get_matching_suggestion() {
    let expecting = |statistic: &str| {
        let mut file = scenario(&json!({}), &json!({}));
        file["expect"] = json!([{ "metric": format!("get.latency.{statistic}"), "below": "1s" }]);
        file
    };
    for (written, intended) in [
        ("p100", "max"),
        ("median", "p50"),
        ("avg", "mean"),
        ("average", "mean"),
        ("p975", "p97.5"),
        ("95th", "p95"),
        ("P75", "p75"),
        ("p99_9", "p999"),
    ] {
        let message = errors(&expecting(written));
        assert!(message.contains(&format!("{DID_YOU_MEAN} `get.latency.{intended}`")), "{message}");
    }
    let mut write_metric = expecting("max");
    write_metric["expect"][0]["metric"] = "write.latency.median".into();
    assert!(errors(&write_metric).contains("`put.latency.p50`"));
    let notices = |statistic| texts(&load_text(&expecting(statistic).to_string(), &[]).notices).join("\n");
    assert!(notices("p0.99").contains(&format!("{DID_YOU_MEAN} `get.latency.p99`")));
    assert!(!notices("p1").contains(DID_YOU_MEAN));
}

#[test]
fn axis_accepts_object_values() {
    let values = r#"{"cluster.anti_entropy":["off",{"every":"5s"}],"clients.0.mix":[{"get":95,"update":5}]}"#;
    let sweep = load_text(&with_keys(&json!(9)), &[("sweep.axes", values)]);
    let set = [("cluster.anti_entropy", r#"{"every":"5s"}"#), ("clients.0.mix", r#"{"get":95,"update":5}"#)];
    let (second, wanted) = (&sweep.settings[1], load_text(&with_keys(&json!(9)), &set).base);
    assert!(second.spec.cluster == wanted.cluster && second.spec.clients == wanted.clients);
    assert_eq!(
        second.values.iter().map(|point| point.value.label()).collect::<Vec<_>>(),
        ["every 5s", "get 95 update 5"]
    );
}

#[test]
fn axes_accept_loose_values_and_paths_with_same_suffix() {
    let folder = folder(&[("a.json", &with_keys(&json!(9)))]);
    let axes = "--axis cluster.hints=True,False --axis cluster.coordination.timeout=1s --axis clients.0.timeout=2s";
    folder.assert_exit(&format!("sweep a.json {axes} -o out"), 0, &["2 settings"]);
    folder.assert_refused("sweep a.json --axis clients.0.keys=500,1,000", 2, "write 1000 instead of 1,000");
    folder.assert_exit("sweep a.json --axis script.down.for=01ms,05ms", 0, &["2 settings"]);
    let runs = folder.table("out/runs.csv");
    assert_eq!([&runs[0]["coordination_timeout"], &runs[0]["clients_0_timeout"]], ["1s", "2s"]);
    let digest = |row: usize| &runs[row]["digest"];
    assert_ne!(digest(0), digest(1));
    let file = load_text(&with_keys(&json!(9)), &[("sweep.axes", r#"{"r":[1],"clients.users.r":[2]}"#)]);
    assert_eq!(
        file.settings[0].values.iter().map(|point| &point.axis).collect::<Vec<_>>(),
        ["replication_r", "users_r"]
    );
}

const TWO_REGIONS: &str = r#"{ "version": 2, "duration": "1s", "clients": [{ "rate": "20/s" }],
    "cluster": { "nodes": 6, "regions": ["dc1", "dc2"], "replication": { "n": { "per_region": 3 } } },
    "network": { "between_regions": "5ms" } }"#;

#[test]
fn unambiguous_short_forms_match_long_forms() {
    for (path, short, long) in [
        ("n", r#"{"dc1":3,"dc2":2}"#, r#"{"per_region":{"dc1":3,"dc2":2}}"#),
        (
            "script",
            r#"[{"at":"0s","replicate":{"n":{"dc1":3}}}]"#,
            r#"[{"at":"0s","replicate":{"n":{"per_region":{"dc1":3}}}}]"#,
        ),
        (
            "chaos",
            r#"{"faults":["crash","wipe"],"crash":{"for":"1s"}}"#,
            r#"{"crash":{"for":"1s"},"wipe":{},"pause":"off","slow":"off","cut":"off","link":"off"}"#,
        ),
        ("expect", r#"["no_stale_reads"]"#, r#"["stale.reads = 0"]"#),
    ] {
        let [actual, expected] = [short, long].map(|value| load_text(TWO_REGIONS, &[(path, value)]).base);
        assert!(actual == expected, "{short}");
    }
    let errors_for = |name| errors(&serde_json::from_str(&TWO_REGIONS.replace("per_region", name)).unwrap());
    assert!(errors_for("per_regoin").contains("per_region") && errors_for("dc3").contains("unknown region \"dc3\""));
}

#[test]
fn contacted_node_coordinates_by_default_only_for_local_writes() {
    let coordination = |set: &[(&str, &str)]| load_text(TWO_REGIONS, set).settings[0].spec.cluster.coordination.clone();
    let contacted = coordination(&[("cluster.coordination.write_coordinator", "contacted")]);
    assert!(["w", "clients.0.w"].iter().all(|path| coordination(&[(path, "local_quorum")]) == contacted));
    assert!(coordination(&[("w", "local_quorum"), ("clients.0.w", "all")]) == coordination(&[]));
}

#[test]
fn released_sweep_that_skipped_local_level_can_be_replayed() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("a26844c/local"), &folder.join("old"));
    folder.assert_exit("replay old", 0, &["Reproduced"]);
}

#[test]
fn no_snippet_is_suggested_if_it_could_change_mix() {
    for group in [json!({ "read_ratio": 0.8, "mix": { "get": 1, "put": 1 } }), json!({ "reads": 3, "writes": 1 })] {
        let message = errors(&scenario(&json!({}), &group));
        assert!(
            message.contains("ratio of operations")
                && message.contains("`mix`")
                && !message.contains("write `")
                && !message.contains(DID_YOU_MEAN),
            "{message}"
        );
    }
    assert!(!errors(&scenario(&json!({}), &json!({ "reads": 80, "writes": 20 }))).contains("`w`"));
}

#[test]
fn short_and_long_forms_combine_in_bases_overrides_and_axes() {
    let part = |n: Json, chaos: Json| json!({ "cluster": { "replication": { "n": n } }, "chaos": chaos });
    let cuts = json!({ "cut": { "for": "1s" }, "wipe": {}, "pause": "off" });
    for (mut base, mut child, set) in [
        (
            part(json!({ "per_region": { "dc1": 3, "dc2": 2 } }), cuts.clone()),
            part(json!({ "dc2": 1 }), json!({ "faults": ["pause"] })),
            "",
        ),
        (
            part(json!({ "dc1": 3, "dc2": 2 }), json!({ "faults": [] })),
            part(json!({ "per_region": { "dc2": 1 } }), json!({ "pause": "on" })),
            "",
        ),
        (part(json!({ "dc1": 3, "dc2": 2 }), cuts), json!({}), " --set n.dc2=1 --set chaos.faults=pause"),
    ] {
        (base["extends"], child["extends"]) = ("first.json".into(), "base.json".into());
        let folder =
            folder(&[("first.json", TWO_REGIONS), ("base.json", &base.to_string()), ("a.json", &child.to_string())]);
        let expanded = String::from_utf8(folder.run(&format!("validate --expand a.json{set}")).stdout).unwrap();
        let wanted = [("n", r#"{"per_region":{"dc1":3,"dc2":1}}"#), ("chaos", r#"["pause"]"#)];
        assert!(load_text(&expanded, &[]).base == load_text(TWO_REGIONS, &wanted).base, "{expanded}");
    }
    let sweep = load_text(TWO_REGIONS, &[("sweep.axes", r#"{"chaos.faults":["cut","pause"]}"#)]);
    assert!(sweep.settings[1].spec.chaos == load_text(TWO_REGIONS, &[("chaos", r#"["pause"]"#)]).base.chaos);
    assert!(
        texts(&load_text(TWO_REGIONS, &[("n", r#"{"dc2":2}"#)]).notices).join("").contains("\"dc1\" is not listed")
    );
}

#[test]
fn stale_reads_in_one_setting_are_reported() {
    let folder = folder(&[("a.json", TWO_REGIONS)]);
    let sweep = "sweep a.json --force --axis r=1,6 --set w=1 --set clients.0.keys=1 --set clients.0.count=2 --set clients.0.rate=200/s --set cluster.replication.quorum=strict";
    folder.assert_exit(&format!(r#"{sweep} --set expect=["no_stale_reads"]"#), 1, &[]);
    folder.assert_exit(&format!(r#"{sweep} --set expect=["regular"]"#), 0, &["regular: not evaluated in r=1"]);
}

#[test]
fn fault_list_must_include_faults_configured_in_same_file() {
    let mut file = scenario(&json!({}), &json!({}));
    file["chaos"] = json!({ "faults": ["cut"], "crash": { "every": "2s" } });
    assert!(errors(&file).contains("chaos.faults: does not list \"crash\""), "{}", errors(&file));
    let relisted = load_text(&file.to_string(), &[("chaos.faults", "crash")]).base;
    file["chaos"]["faults"] = json!(["crash"]);
    assert!(relisted == load_text(&file.to_string(), &[]).base);
    file["chaos"] = json!({ "cut": {}, "crash": { "every": "often" } });
    let child = r#"{ "extends": "base.json", "chaos": { "faults": ["crash"] } }"#;
    folder(&[("base.json", &file.to_string()), ("a.json", child)]).assert_refused("validate a.json", 2, "base.json:1:");
}
