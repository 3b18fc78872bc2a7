//! Tests `import` on files from real clusters. They belong to third parties and are not in the repository. Run with
//! `STORE_FILES_DIR=… cargo test --test suite import::published -- --ignored`.

use std::path::PathBuf;

use dynamo_sim::ring::{Layout, shares_primary};
use dynamo_sim::{Import, Measurements};
use serde_json::{Value as Json, json};

use super::{finding_text, scenario_tree, try_import};
use crate::common::{config, read};

fn path(name: &str) -> PathBuf {
    PathBuf::from(std::env::var_os("STORE_FILES_DIR").expect("STORE_FILES_DIR names the folder of the files"))
        .join(name)
}

/// Imports a file, and asserts that the report has the `taken` entries and that the scenario runs.
#[track_caller]
fn import(name: &str, taken: &[(&str, &str)]) -> Import {
    let import = Import::load([path(name)]).unwrap();
    for (subject, text) in taken {
        assert_eq!(finding_text(import.taken(), subject), *text, "{name}");
    }
    let run = import.scenario().set("duration", "6s").unwrap().run().unwrap();
    assert_eq!(run.metric("ops.success"), Some(1.0), "{name}");
    import
}

fn column(nodes: &Json, field: &str) -> Vec<String> {
    nodes.as_array().unwrap().iter().map(|node| node[field].as_str().unwrap().into()).collect()
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn shipped_configurations_have_the_known_defaults() {
    let both = [
        ("partitioner", "Murmur3Partitioner"),
        ("hint window", "3h"),
        ("hint throttle", "1MiB/s"),
        ("read timeout", "5s"),
        ("write timeout", "2s"),
        ("read workers", "32"),
        ("write workers", "32"),
        ("commit log flush", "10s"),
        ("snitch reset", "10min"),
    ];
    let new =
        import("cassandra-4.1.yaml", &[&both[..], &[("tokens", "16 per node"), ("snitch badness", "1")]].concat());
    assert!(finding_text(new.taken(), "token allocation").contains("for replication factor 3"));
    assert!(finding_text(new.not_simulated(), "SimpleSnitch").contains("ring order"));
    assert_eq!(
        scenario_tree(&new)["cluster"].as_object().unwrap().keys().collect::<Vec<_>>(),
        ["nodes", "replication", "storage"]
    );
    let old =
        import("cassandra-3.11.yaml", &[&both[..], &[("tokens", "256 per node"), ("snitch badness", "0.1")]].concat());
    assert_eq!(scenario_tree(&old)["cluster"]["coordination"]["propagates_deadline"], json!(false));
    assert_eq!(scenario_tree(&old)["cluster"]["reads"], json!({ "order": { "latency": { "badness": 0.1 } } }));
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn schema_gives_replication_grace_and_speculative_retry() {
    let taken = [
        ("copies", "3 in us-east, 3 in us-west-2"),
        ("grace of tombstones", "10d"),
        ("speculative retry", "99.0percentile"),
    ];
    let schema = import("schema-two-dcs.cql", &taken);
    assert!(scenario_tree(&schema)["cluster"]["reads"].is_null());
    assert!(finding_text(schema.not_simulated(), "dclocal_read_repair_chance").ends_with(" 0.1"));
    let counters =
        try_import(&[&read(path("schema-two-dcs.cql"))], |options| options.table = Some("test_count".into()));
    assert!(finding_text(counters.unwrap().not_simulated(), "counter").contains("last-write-wins"));
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn status_gives_regions_racks_members_and_copies() {
    let cluster = &scenario_tree(&import("status-two-dcs.txt", &[("tokens", "256 per node")]))["cluster"];
    let racks = ["eu-central-1a", "eu-central-1b", "eu-central-1a", "eu-west-1b", "eu-west-1c", "eu-west-1a"];
    assert_eq!(column(&cluster["nodes"], "rack"), racks);
    assert_eq!((&cluster["regions"], &cluster["replication"]["n"]), (&json!(["eu-central", "eu-west"]), &json!(2)));
    let cluster = &scenario_tree(&import("status-joining.txt", &[]))["cluster"];
    let nodes = json!([{ "name": "n1", "rack": "B1" }, { "name": "n2", "rack": "B1" }, { "name": "n3", "rack": "B1", "member": false }]);
    assert_eq!((&cluster["regions"], &cluster["nodes"]), (&json!(["DC1"]), &nodes));
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn rings_reproduce_printed_ownership_exactly() {
    let taken = [
        ("tokens", "all 48 from the ring"),
        ("shares", "n1 59.34%, n2 75.99%, n3 64.66%, matching the ownership in the nodetool output"),
    ];
    let ring = config(import("ring-16-tokens.txt", &taken).scenario_json(), &[], 1).ring;
    let layout = Layout::new(ring.clone());
    let first = shares_primary(&layout, &layout.initial_ring(&ring.initial_members));
    assert_eq!(
        first.iter().map(|share| format!("{:.2}", 100.0 * share)).collect::<Vec<_>>(),
        ["31.64", "35.71", "32.65"]
    );
    let sixths = "n1 16.67%, n2 16.67%, n3 16.67%, n4 16.67%, n5 16.67%, n6 16.67%, matching the ownership in the nodetool output";
    let old = scenario_tree(&import("ring-1.0-random-partitioner.txt", &[("shares", sixths)]));
    assert_eq!(column(&old["cluster"]["nodes"], "region"), ["dc1", "dc1", "dc1", "dc2", "dc2", "dc2"]);
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn tablehistograms_give_storage_times_in_any_column_order() {
    for (name, size, read, write) in [
        (
            "tablehistograms-write-first.txt",
            "17.084kB",
            "24.6us 182.79us 315.85us 545.79us 654.95us 785.94us 17.43692ms",
            "42.51us 73.46us 88.15us 126.93us 152.32us 182.79us 12.10897ms",
        ),
        (
            "tablehistograms-read-first.txt",
            "446B",
            "21us 86us 124us 310us 535us 924us 14.237ms",
            "4us 72us 124us 310us 9.887ms 24.601ms 219.342ms",
        ),
    ] {
        let import = import(name, &[]);
        assert!(finding_text(import.not_simulated(), "partition size").contains(&format!(" {size};")));
        let storage = &scenario_tree(&import)["cluster"]["storage"];
        let measured = |access: &str| {
            [0, 1, 2, 3, 4, 5, 9]
                .map(|index| storage[access]["quantiles"]["points"][index][1].as_str().unwrap())
                .join(" ")
        };
        assert_eq!([measured("read"), measured("write")], [read, write]);
    }
}

#[test]
#[ignore = "needs the outside files in STORE_FILES_DIR"]
fn proxyhistograms_are_compared_and_never_taken_as_storage_times() {
    for (name, expected) in [
        (
            "proxyhistograms-six-columns.txt",
            [[454.83, 545.79, 654.95, 785.94, 3379.39], [219.34, 263.21, 315.85, 379.02, 2346.80]],
        ),
        ("proxyhistograms-nan.txt", [[124.0, 372.0, 3973.0, 3973.0, 3973.0], [535.0, 1916.0, 6866.0, 9887.0, 11864.0]]),
    ] {
        let import = import(name, &[]);
        assert_eq!(import.unknown_delays(), ["network", "storage"]);
        let fit = import.scenario().fit(&Measurements::load(path(name)).unwrap(), &[]).unwrap();
        let micros = |series: &dynamo_sim::ComparedSeries| {
            series
                .quantiles
                .iter()
                .map(|quantile| (quantile.bucket_ms.unwrap().1 * 1e5).round() / 100.0)
                .collect::<Vec<_>>()
        };
        assert_eq!(fit.series().iter().map(micros).collect::<Vec<_>>(), expected);
    }
}
