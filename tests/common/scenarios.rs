//! Loads scenarios that are expected to be valid, and builds their run configurations.

use std::path::Path;

use dynamo_sim_campaign::aggregate::Record;
use dynamo_sim_campaign::{Campaign, simulate};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::source::{Disk, Memory, Source};
use dynamo_sim_scenario::{Loaded, load};

use super::root;

/// `(path, value)` overrides, as passed to `--set`.
pub type OverrideList<'a> = &'a [(&'a str, &'a str)];

pub fn load_source(source: &dyn Source, set: OverrideList<'_>) -> Loaded {
    let owned: Vec<_> = set.iter().map(|(path, value)| (path.to_string(), value.to_string())).collect();
    load(source, &owned).unwrap_or_else(|errors| panic!("{errors}\noverrides: {set:?}"))
}

pub fn load_text(text: &str, set: OverrideList<'_>) -> Loaded {
    load_source(&Memory::new("x.json", text), set)
}

/// Loads a scenario file. Relative paths are resolved against the repository root.
pub fn load_file(path: impl AsRef<Path>, set: OverrideList<'_>) -> Loaded {
    load_source(&Disk::open(&root().join(path).to_string_lossy()).expect("the scenario is readable"), set)
}

pub fn build_run_config(loaded: &Loaded, setting: usize, seed: u64) -> RunConfig {
    let built = run_config(&loaded.settings[setting].spec, seed, &loaded.files);
    built.unwrap_or_else(|errors| panic!("{}: {errors:?}", loaded.name)).config
}

/// Builds the run configuration for a scenario's first setting.
pub fn config(text: &str, set: OverrideList<'_>, seed: u64) -> RunConfig {
    build_run_config(&load_text(text, set), 0, seed)
}

/// Four nodes, of which one is down until the load ends.
pub const SHOP: &str = r#"{ "version": 1, "duration": "2s",
  "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict" } },
  "network": { "within_region": { "exponential": { "mean": "1ms" } } },
  "clients": [ { "name": "users", "count": 10, "arrival": { "open": { "rate": "300/s" } },
    "keys": { "uniform": { "count": 50 } }, "mix": { "get": 0.8, "put": 0.2 } } ],
  "script": [ { "name": "down", "at": "1500ms", "for": "500ms", "crash": { "nodes": "n2" } } ] }"#;

/// Runs the scenario's last setting with seed 1 and returns the digest.
pub fn scenario_digest(file: &serde_json::Value, set: OverrideList<'_>) -> u128 {
    let loaded = load_text(&file.to_string(), set);
    dynamo_sim_core::cluster::run(&build_run_config(&loaded, loaded.settings.len() - 1, 1), &mut []).digest
}

/// A sweep over disk latency. A get takes four legs of 1 ms and one disk access: 5, 10 or 50 ms in total.
pub const DISKS: &str = r#"{ "version": 1, "about": "Slow disks make slow reads.", "duration": "3s",
  "show": { "metrics": ["get.latency.mean"] },
  "cluster": { "nodes": 3, "storage": { "read": "1ms", "write": "1ms", "workers": 4 } }, "network": { "within_region": "1ms" },
  "clients": [ { "name": "app", "mix": { "get": 1 }, "arrival": { "open": { "rate": "10/s", "spacing": "even" } } } ],
  "expect": [ { "metric": "get.success", "equals": 1 },
    { "metric": "get.latency.mean", "where": { "disk": "46ms" }, "versus": { "where": { "disk": "1ms" } }, "close_to": 9, "within": 2 } ],
  "sweep": { "seeds": 2, "axes": [ { "name": "disk", "path": "cluster.storage.read", "values": ["1ms", "6ms", "46ms"] } ] } }"#;

/// One scripted put on three nodes.
pub const PAIR: &str = r#"{ "version": 1, "cluster": { "nodes": ["A", "B", "C"] },
  "script": [ { "at": "0ms", "client": "z", "put": { "key": "K", "value": "v1", "via": "A" } } ] }"#;

/// Simulates one run of a campaign, and returns what a sweep keeps of it.
pub fn simulate_record(campaign: &Campaign, setting: usize, seed: u64) -> Record {
    let (config, _) = campaign.config(setting, seed).expect("the setting is valid");
    let number = campaign.loaded.settings[setting].number;
    Record::from_run(&config, &simulate(&config, number, &campaign.checks, true))
}

/// Returns the source of the built-in profile of `check`.
pub fn profile_source() -> Memory {
    Memory::new(dynamo_sim::Scenario::PROFILE, include_str!("../../scenarios/check.json"))
}

/// An override for scripts that were recorded from random faults, some of which hit nothing or never finish.
pub const ACCEPT_VOID_STEPS: &str =
    r#"accept=["step_without_effect","step_unfinished","step_refused","fault_turned_off"]"#;
