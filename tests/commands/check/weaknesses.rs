//! Tests that `check` finds known weaknesses often, and none where the configuration guarantees the property.

use serde_json::json;

use super::json_output;
use crate::common::{Folder, copy_fixtures, folder, json_files, search_size};

fn weak_files() -> Vec<String> {
    let name = |path: std::path::PathBuf| format!("weak/{}", path.file_name().unwrap().to_str().unwrap());
    json_files("tests/data/check/weak").into_iter().map(name).collect()
}

/// `docs/methods/check.md` states these figures.
#[test]
#[ignore = "too slow for CI: 100 seeds of every weak file"]
fn each_weakness_fails_23_percent_of_seeds_and_the_median_is_77() {
    let (dir, seeds) = (copy_fixtures(&["check"]), 100);
    let failing =
        |file: &String| json_output(&dir, &format!("check {file} --seeds {seeds}"))["seeds"]["failing"].as_u64();
    let mut percents: Vec<_> =
        weak_files().into_iter().map(|file| (failing(&file).unwrap() * 100 / seeds, file)).collect();
    percents.sort();
    let middle = percents.len() / 2;
    assert!(percents[0].0 >= 23 && percents[middle - 1].0 + percents[middle].0 >= 2 * 77, "{percents:?}");
}

fn printed_command<'a>(output: &'a str, label: &str) -> &'a str {
    let command = output.lines().find_map(|line| line.trim_start().strip_prefix(label)).expect(output);
    command.trim_start().strip_prefix("dynamo-sim ").expect(command)
}

#[test]
#[ignore = "slow"]
fn failing_seed_repeats_and_shrinks_by_printed_commands() {
    for file in weak_files().into_iter().step_by(search_size(5, 1)) {
        let dir = copy_fixtures(&["check"]);
        let output = dir.run_expecting(&format!("check {file} --seeds 100 --fail-fast 1"), 1);
        dir.run_expecting(printed_command(&output, "repeat"), 1);
        dir.run_ok(&format!("{} -o small.json", printed_command(&output, "reduce")));
        dir.assert_exit("run small.json -o small", 0, &["Violates"]);
    }
}

/// Returns 20 configurations, each with properties that it guarantees under the faults that it enables.
fn guaranteeing_configurations() -> Vec<serde_json::Value> {
    let lost = "no_lost_acknowledged_writes";
    let strict = |n, r, w| json!({ "nodes": 5, "replication": { "n": n, "r": r, "w": w, "quorum": "strict" } });
    let with = |field: &str, value: serde_json::Value| {
        let mut cluster = strict(3, 2, 2);
        cluster[field] = value;
        cluster
    };
    let racks = json!([{ "name": "a", "count": 2, "rack": "a" }, { "name": "b", "count": 2, "rack": "b" },
        { "name": "c", "count": 2, "rack": "c" }]);
    let clusters = [
        (strict(3, 2, 2), json!([lost, "regular", "read_your_writes"])),
        (strict(3, 1, 3), json!([lost, "regular"])),
        (strict(3, 3, 1), json!([lost, "regular"])),
        (strict(5, 3, 3), json!([lost, "regular", "monotonic_writes"])),
        (strict(3, 1, 1), json!([lost, "convergence"])),
        (json!({ "nodes": 5 }), json!([lost, "convergence"])),
        (json!({ "nodes": 7, "replication": { "w": 1 } }), json!([lost])),
        (with("read_repair", json!({ "mode": "blocking" })), json!(["monotonic_reads", "writes_follow_reads"])),
        (with("nodes", racks), json!([lost, "regular"])),
        (with("hints", json!("off")), json!(["regular", "convergence"])),
    ];
    let fault_models = [json!({ "skew": "on" }), json!({ "down_at_once": 3, "crash": { "scope": ["node", "rack"] } })];
    let mut files = Vec::new();
    for (cluster, expect) in clusters {
        for chaos in &fault_models {
            let clients = json!([{ "count": 4, "rate": "200/s", "keys": 20, "mix": { "get": 1, "update": 1 } }]);
            files
                .push(json!({ "version": 2, "duration": "20s", "settle": "30min", "cluster": cluster, "clients": clients, "chaos": chaos,
                "expect": expect }));
        }
    }
    files
}

#[test]
#[ignore = "slow"]
fn guaranteeing_configurations_never_fail() {
    for file in guaranteeing_configurations() {
        let dir: Folder = folder(&[("a.json", &file.to_string())]);
        // No guarantee covers a lost disk.
        let check = json_output(&dir, &format!("check a.json --seeds {} --set chaos.wipe=off", search_size(3, 200)));
        assert!(!check["notices"].to_string().contains("not guaranteed"), "{file}: {}", check["notices"]);
        assert_eq!((&check["status"], &check["failing"]), (&json!("held"), &json!([])), "{file}");
    }
}
