//! Tests that setting an already configured mechanism to `"on"` keeps its fields, such as `every`. In version 1 files
//! and in results of earlier releases, `"on"` resets them to their defaults.

use serde_json::{Value as Json, json};

use crate::common::{Folder, copy, folder, load_text, released_path};

/// Returns a folder with two scenarios, and results of version 0.13. `switch.json` runs anti-entropy every 100 ms, and
/// has an axis that sets it to `"on"` and `"off"`. `child.json` extends that file and sets anti-entropy to `"on"`.
fn samples() -> Folder {
    let folder = folder(&[]);
    copy(&released_path("0.13-repair"), folder.path());
    folder
}

fn digest(folder: &Folder, arguments: &str) -> Json {
    folder.run_ok(&format!("run {arguments} -o out --force"));
    folder.json("out/summary.json")["digest"].clone()
}

#[test]
fn switching_on_keeps_settings_in_overrides_axes_and_extends() {
    let folder = samples();
    let unchanged = digest(&folder, "switch.json --set sweep=null");
    assert_ne!(unchanged, folder.json("set/summary.json")["digest"]);
    for arguments in [
        "switch.json --set sweep=null --set cluster.anti_entropy=on",
        "switch.json --set sweep=null --set Cluster.Anti_Entropy=True",
        "switch.json --where anti_entropy=on",
        r#"switch.json --set cluster.anti_entropy={"every":"100ms"} --where anti_entropy=on"#,
        "child.json",
    ] {
        assert_eq!(digest(&folder, arguments), unchanged, "{arguments}");
    }
}

#[test]
fn new_results_replay_with_kept_settings() {
    let folder = samples();
    folder.run_ok("sweep switch.json -o out");
    folder.run_ok("replay out");
}

#[test]
fn switching_on_keeps_settings_of_every_kind_of_switch() {
    let text = json!({ "version": 2, "duration": "10s",
        "cluster": { "nodes": 3, "hints": { "scan_every": "1s" }, "read_repair": { "chance": 0.5 } },
        "network": { "connections": { "give_up_after": "5s" } },
        "clients": [{ "name": "app", "rate": "1/s", "retries": { "times": 1, "backoff": { "jitter": "none" } } }],
        "chaos": { "crash": { "every": "3s" }, "cut": "off" } })
    .to_string();
    let unchanged = load_text(&text, &[]).base;
    for path in [
        "cluster.hints",
        "cluster.read_repair",
        "network.connections",
        "clients.app.retries.backoff",
        "chaos",
        "chaos.crash",
    ] {
        assert!(load_text(&text, &[(path, "on")]).base == unchanged, "{path}");
    }
}

#[test]
fn switching_on_drops_settings_equivalent_to_off() {
    let text = r#"{ "version": 2, "duration": "10s", "chaos": "off",
        "cluster": { "nodes": 3, "anti_entropy": { "every": "never", "depth": 4 } } }"#;
    for (path, expected) in [("chaos", "{}"), ("cluster.anti_entropy", r#"{ "depth": 4 }"#)] {
        assert!(load_text(text, &[(path, "on")]).base == load_text(text, &[(path, expected)]).base, "{path}");
    }
}

#[test]
fn switching_on_resets_settings_in_version_1_files_but_not_overrides() {
    let folder = samples();
    folder.write("switch.json", folder.read("switch.json").replace(r#""version": 2"#, r#""version": 1"#));
    let reset = digest(&folder, "switch.json --set sweep=null --set cluster.anti_entropy={}");
    for arguments in ["switch.json --where anti_entropy=on", "child.json"] {
        assert_eq!(digest(&folder, arguments), reset, "{arguments}");
        assert!(folder.json("out/summary.json")["notices"].to_string().contains("cluster.anti_entropy"));
    }

    let kept = digest(&folder, "switch.json --set sweep=null");
    assert_eq!(digest(&folder, "switch.json --set sweep=null --set cluster.anti_entropy=on"), kept);
    let mut without_axes = folder.json("switch.json");
    without_axes["sweep"] = Json::Null;
    folder.write("plain.json", without_axes.to_string());
    folder.run_ok("sweep plain.json --axis cluster.anti_entropy=on,off -o swept");
    assert!(folder.read("swept/runs.csv").contains(kept.as_str().unwrap()));
}

#[test]
fn results_and_shards_of_earlier_releases_replay() {
    let folder = samples();
    folder.run_ok("merge switch.json axis-shard -o merged-axis");
    folder.run_ok("merge child.json child-shard -o merged-child");
    for results in ["set", "axis", "merged-axis", "merged-child"] {
        folder.run_ok(&format!("replay {results}"));
    }
}
