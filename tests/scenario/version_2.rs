//! Tests version 2 of the scenario format, which differs from version 1 in three defaults.

use dynamo_sim::Scenario;
use dynamo_sim_scenario::Decode;
use serde_json::{Value as Json, json};

use crate::common::{OverrideList, TestRng, copy_fixtures, load_text, scenario_digest, search_size};

#[test]
fn version_2_keeps_siblings_and_version_1_suggests_fix() {
    let folder = copy_fixtures(&["first"]);
    let run =
        r#"run minimal.json --set duration=5s --set clients.users.count=50 --set clients.users.mix={"get":1,"put":1}"#;
    folder.assert_exit(run, 0, &["were lost", "cluster.versioning=dotted"]);
    folder.assert_exit(&format!("{run} --set version=2"), 0, &["or lost writes", "siblings", "per non-empty read"]);
    folder.assert_exit("sweep grid.json", 0, &["Writes were lost", "dotted"]);
    folder.assert_exit("sweep grid.json --set version=2", 0, &["or lost writes"]);
}

#[test]
fn healthy_wan_cluster_has_no_stale_reads() {
    let folder = copy_fixtures(&["first"]);
    folder.assert_exit("run wan.json", 0, &[" 1.46% "]);
    folder.assert_exit("run wan.json --set version=2 -o out", 0, &["peer_timeout defaults to 300ms"]);
    let summary = folder.json("out/summary.json");
    assert_eq!(summary["metrics"]["ops.success"].as_f64(), Some(1.0));
    assert_eq!(summary["metrics"]["stale.reads"].as_f64(), Some(0.0));
}

#[test]
fn sweep_and_compare_report_changed_default_timeout() {
    let (folder, sweep) = (copy_fixtures(&["first"]), "sweep wan.json --set version=2 --set duration=1s --seeds 2");
    folder.assert_exit(&format!("{sweep} --axis network.between_regions=10ms,50ms"), 0, &["from 100ms to 200ms"]);
    folder.assert_exit(&format!("{sweep} -o old"), 0, &["peer_timeout defaults to 300ms"]);
    folder.run_ok(&format!("{sweep} -o new --set network.between_regions=50ms"));
    let compared = crate::common::combined_output(&folder.run("compare old new"));
    assert!(compared.contains("peer_timeout changed from 300ms to 200ms"), "{compared}");
}

#[test]
#[ignore = "slow"]
fn untested_property_is_inconclusive() {
    let folder = copy_fixtures(&["first"]);
    for command in ["run", "check --seeds 2", "sweep --seeds 2"] {
        for (options, status) in
            [("version=1", 0), ("version=2", 3), ("untested=inconclusive", 3), ("version=2 --set untested=passes", 0)]
        {
            folder.assert_exit(
                &format!("{command} no-writes.json --set duration=1s --set {options}"),
                status,
                &["not tested"],
            );
        }
    }
}

const REGIONS: &str = r#"{ "version": 2, "cluster": { "nodes": 6, "regions": ["a", "b", "c"] }, "network": { "between_regions": "1ms" } }"#;

#[test]
fn peer_timeout_is_four_times_slowest_p99_clamped() {
    let far = ("network.between_regions", "200ms");
    let chain = r#"{ "links": [ { "between": ["region:a", "region:b"], "delay": "30ms" }, { "between": ["region:b", "region:c"], "delay": "40ms" } ] }"#;
    let cases: [(OverrideList<'_>, Option<f64>); 15] = [
        (&[], Some(100.0)),
        (&[("network.between_regions", "76ms")], Some(350.0)),
        (&[("network.between_regions", r#"{"lognormal":{"median":"7ms","p99":"50ms"}}"#)], Some(200.0)),
        // The P99 is 20 ms × ln 100. Four times that is 368 ms, which is rounded up to a multiple of 50 ms.
        (&[("network.within_region", r#"{"exponential":{"mean":"20ms"}}"#)], Some(400.0)),
        (&[("network.client", "90ms")], Some(100.0)),
        (&[("network", chain)], Some(300.0)),
        (&[("network.links", r#"[{"from":"n1","to":"n4","delay":"60ms"}]"#)], Some(250.0)),
        (&[("keys.K", "{}"), ("network.links", r#"[{"from":"replicas:K","to":"all","delay":"60ms"}]"#)], Some(250.0)),
        (&[far], Some(500.0)),
        (&[far, ("cluster.regions", "null")], Some(100.0)),
        (&[far, ("cluster.coordination.timeout", r#"{"get":"5s","put":"700ms"}"#)], Some(350.0)),
        (&[far, ("cluster.coordination.timeout", "50ms")], Some(100.0)),
        (&[far, ("cluster.coordination.timeout", "never")], Some(800.0)),
        (&[far, ("cluster.coordination.peer_timeout", "20ms")], Some(20.0)),
        (&[far, ("store", "riak-3")], None),
    ];
    for (set, ms) in cases {
        let loaded = load_text(REGIONS, set);
        for spec in [&loaded.base, &loaded.settings[0].spec] {
            assert_eq!(spec.cluster.coordination.peer_timeout.0.map(|span| span.as_ms()), ms, "{set:?}");
        }
    }
    let trips = crate::common::data_files::load_with_data(
        &crate::common::data_files::ROUND_TRIPS.replacen('1', "2", 1),
        "ms,london,tokyo,sydney\nlondon,,200,240\ntokyo,200,,100\nsydney,240,100,\n",
    );
    assert_eq!(trips.unwrap().base.encode()["cluster"]["coordination"]["peer_timeout"], "500ms");
}

#[test]
fn encoding_uses_version_2_and_spells_out_version_1_defaults() {
    let encoded = |set: OverrideList<'_>| load_text(REGIONS, set).base.encode();
    let defaults = |file: Json| {
        let cluster = &file["cluster"];
        json!([file["version"], cluster["versioning"], cluster["coordination"]["peer_timeout"], file["untested"]])
    };
    assert_eq!(defaults(encoded(&[])), json!([2, null, null, null]));
    assert_eq!(defaults(encoded(&[("version", "1")])), json!([2, "vector_clock", "100ms", "passes"]));
    let wildcard = encoded(&[("version", "1"), ("cluster.versioning.*.max_entries", "2")]);
    assert_eq!(wildcard["cluster"]["versioning"], json!({ "vector_clock": { "max_entries": 2 } }));
    for (path, value, versioning) in [
        ("cluster.versioning.vector_clock.max_entries", "2", json!({ "vector_clock": { "max_entries": 2 } })),
        ("cluster.versioning.*.max_entries", "2", json!({ "vector_clock": { "max_entries": 2 } })),
        ("cluster.versioning.*.new_id_after_wipe", "false", json!({ "dotted": { "new_id_after_wipe": false } })),
    ] {
        assert_eq!(encoded(&[(path, value)])["cluster"]["versioning"], versioning);
    }
    assert!(encoded(&[("store", "cassandra-4.1")])["cluster"]["versioning"].to_string().contains("last_write_wins"));
}

#[test]
fn scenarios_generated_from_version_1_are_version_2() {
    // Two clients overwrite one key through one coordinator, so plain vector clocks lose a write.
    let base = r#"{ "version": 1, "duration": "200ms", "cluster": { "nodes": 3 }, "chaos": ["pause"],
      "clients": [ { "count": 2, "rate": "200/s", "keys": 1, "mix": { "update": 1 } } ],
      "expect": ["no_lost_acknowledged_writes"] }"#;
    let folder = crate::common::folder(&[("a.json", base)]);
    folder.run_ok("shrink a.json --budget 30 -o small.json");
    folder.run_expecting("check a.json --exhaustive --faults 0 -o found", 1);
    for (file, status) in [("small.json", 0), ("found/a-no_lost_acknowledged_writes.json", 1)] {
        let scenario = folder.json(file);
        assert_eq!(json!([scenario["version"], scenario["cluster"]["versioning"]]), json!([2, "vector_clock"]));
        folder.run_expecting(&format!("run {file}"), status);
    }

    folder.run_ok("shrink a.json --budget 30 --test -o test.json");
    let test = folder.json("test.json");
    assert_eq!(json!([test["version"], test["extends"]]), json!([1, "a.json"]));
}

#[test]
fn import_writes_version_2() {
    let folder = crate::common::folder(&[("cassandra.yaml", "num_tokens: 16\nhinted_handoff_enabled: true\n")]);
    folder.run_ok("import cassandra.yaml --nodes 3");
    assert_eq!(folder.json("cluster.json")["version"], 2);
}

#[test]
fn shipped_scenarios_are_version_2() {
    for file in crate::common::json_files_below("scenarios").into_iter().chain(crate::common::json_files("examples")) {
        assert_ne!(crate::common::read_json(&file)["version"], 1, "{}", file.display());
    }
}

/// Generates a scenario that sets only nodes, regions, clients and delays. Also returns its largest P99 delay in ms.
fn random_healthy_scenario(number: u64) -> (Json, f64) {
    let mut rng = TestRng::new(number);
    let regions = rng.between(1, 3);
    let mut delay = || {
        let most = rng.pick(&[3, 100]);
        let p99 = rng.between(1, most) as f64 - 0.25;
        let ms = |factor: f64| format!("{:.3}ms", p99 * factor);
        let median = ms(rng.pick(&[0.1, 0.25, 0.5, 0.9]));
        let forms = [
            json!(ms(1.0)),
            json!({ "lognormal": { "median": median, "p99": ms(1.0) } }),
            json!({ "exponential": { "mean": ms(1.0 / 4.605_17) } }),
            json!({ "uniform": { "min": "0ms", "max": ms(1.0 / 0.99) } }),
        ];
        (rng.pick(&forms), p99)
    };
    let ((within, near), (between, far)) = (delay(), delay());
    let mix = rng.pick(&[json!(null), json!({ "get": 1, "put": 1 }), json!({ "get": 1, "update": 1 })]);
    let file = json!({
        "version": 2, "duration": "10s",
        "cluster": { "nodes": rng.between(4, 15), "regions": (["a", "b", "c"][..regions as usize]) },
        "network": { "within_region": within, "between_regions": between },
        "clients": [{ "count": rng.between(1, 50), "rate": format!("{}/s", rng.between(100, 600)), "keys": rng.pick(&[30, 1000]), "mix": mix }],
    });
    (file, if regions > 1 { near.max(far) } else { near })
}

#[test]
#[ignore = "slow"]
fn version_2_digests_match_version_1_with_explicit_defaults() {
    for (mut version_2, p99) in (0..30).map(random_healthy_scenario) {
        (version_2["duration"], version_2["script"]) = (json!("1s"), json!([{ "at": "100ms", "crash": "n1" }]));
        let mut version_1 = version_2.clone();
        (version_1["version"], version_1["cluster"]["versioning"]) = (json!(1), json!("dotted"));
        version_1["cluster"]["coordination"]["peer_timeout"] =
            json!(format!("{}ms", (p99 * 4.0 / 50.0).ceil().max(2.0) * 50.0));
        version_1["cluster"]["read_repair"]["wait"] = version_1["cluster"]["coordination"]["peer_timeout"].clone();
        for set in [&[][..], &[("w", "3"), ("cluster.versioning.vector_clock.max_entries", "2")]] {
            assert_eq!(scenario_digest(&version_1, set), scenario_digest(&version_2, set), "{version_2}");
        }
    }
}

#[test]
#[ignore = "slow: a search"]
fn healthy_clusters_lose_no_writes_and_rarely_read_stale() {
    let (mut stale, mut reads) = (0.0, 0.0);
    let clusters = search_size(50, 200);
    for (file, _) in (0..clusters).map(random_healthy_scenario) {
        let run = Scenario::from_text(&file.to_string()).unwrap().run().unwrap();
        let summary: Json = serde_json::from_slice(&run.file("summary.json").unwrap()).unwrap();
        let value = |metric: &str| summary["metrics"][metric].as_f64();
        assert_eq!((value("lost.writes"), value("masked.writes").unwrap_or(0.0)), (Some(0.0), 0.0), "{file}");
        (stale, reads) = (stale + value("stale.reads").unwrap(), reads + value("get.count").unwrap());
    }
    assert!(reads > 500.0 * clusters as f64 && stale <= reads * 1e-4, "{stale} of {reads} reads were stale");
}
