//! Tests that the addresses of the user's machines stay in the user's own file.

use serde_json::json;
use xxhash_rust::xxh3::xxh3_128;

use super::snapshot;
use crate::common::{Folder, edit_sealed_manifest, folder, replace_result_file};

const ADDRESS: &str = "198.51.100.";

const STATUS: &str = "Datacenter: East
================
--  Address       Load     Tokens  Owns (effective)  Host ID                               Rack
UN  198.51.100.1  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000a  1a
UN  198.51.100.2  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000b  1b
UN  198.51.100.3  1.2 GiB  8       100.0%            00000000-0000-4000-8000-00000000000c  1c
";

const COMPACT: &str = r#"{"version":2,"addresses":{"n1":"198.51.100.1"},"duration":"50ms","cluster":{"nodes":3},"clients":[{"rate":"100/s"}]}"#;

#[track_caller]
fn assert_no_address_in(folder: &Folder, directory: &str) {
    let files = snapshot(&folder.join(directory));
    assert!(!files.is_empty());
    for (path, bytes) in files {
        assert!(!String::from_utf8_lossy(&bytes).contains(ADDRESS), "{} has an address", path.display());
    }
}

#[test]
#[ignore = "slow"]
fn results_of_imported_cluster_have_no_addresses_and_still_replay() {
    let folder = folder(&[("status.txt", STATUS), ("child.json", r#"{ "extends": "cluster.json" }"#)]);
    folder.run_ok("import status.txt --rate 100/s --set warmup=0s --set duration=300ms --set settle=0s");
    assert!(folder.read("cluster.json").contains(ADDRESS));

    for command in [
        "run cluster.json -o out/run",
        "report out/run --playback",
        "run child.json -o out/child",
        "sweep cluster.json --seeds 2 -o out/sweep",
        "sweep cluster.json --seeds 3 -o out/sweep",
        "report out/sweep",
        "sweep cluster.json --seeds 3 --shard 1/1 -o out/shard",
        "merge cluster.json out/shard -o out/merged",
        r#"nines cluster.json --set failures={"disk":{"afr":0.03,"replaced_after":"6h"}} -o out/nines"#,
        "replay out/sweep",
        "compare out/sweep out/merged",
    ] {
        folder.run_ok(command);
    }
    folder.run("drill cluster.json node-pause=1s --seeds 1 -o out/drill");
    assert!(folder.join("out/drill/scenario.json").exists() && folder.join("out/nines/loss-0.json").exists());
    assert_no_address_in(&folder, "out");

    // The stored scenario is the same scenario, so it may be run into the same directory.
    let before = folder.json("out/run/manifest.json")["digests"].clone();
    folder.run_ok("run out/run/scenario.json -o out/run");
    assert_eq!(folder.json("out/run/manifest.json")["digests"], before);
}

#[test]
fn addresses_are_removed_in_any_spelling_and_position() {
    for text in [
        r#"{ "Addresses": { "n1": "198.51.100.1" }, "version": 2, "cluster": { "nodes": 3 } }"#,
        "\u{feff}{ // a\r\"version\": 2, \"cluster\": { \"nodes\": 3 }, // b\r\"\\u0061ddresses\": { \"n1\": \"198.51.100.1\" }, }",
    ] {
        let folder = folder(&[("a.jsonc", text)]);
        folder.run_ok("run a.jsonc -o out");
        assert_no_address_in(&folder, "out");
        let expected = xxh3_128(br#"{"version":2,"cluster":{"nodes":3}}"#);
        assert_eq!(folder.json("out/manifest.json")["scenario_hash"], format!("{expected:032x}"));
    }
}

#[test]
fn results_whose_hash_includes_addresses_are_recognised() {
    let folder = folder(&[("a.json", COMPACT)]);
    folder.run_ok("run a.json -o out/run");
    replace_result_file(&folder.join("out/run"), "scenario.json", COMPACT);
    let hash = format!("{:032x}", xxh3_128(COMPACT.as_bytes()));
    edit_sealed_manifest(&folder.join("out/run"), |manifest| manifest["scenario_hash"] = json!(hash));

    assert!(!folder.run_expecting("replay out/run", 0).contains("cannot be reconstructed"));
    folder.run_ok("report out/run -o out/report.html");
    folder.run_ok("run a.json -o out/run");
    assert_no_address_in(&folder, "out");
}
