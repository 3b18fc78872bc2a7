//! Small scenarios that each read one data file, and helpers to load them.

use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::{Loaded, load};

use crate::common::{build_run_config, root};

pub const ROUND_TRIPS: &str = r#"{ "version": 1, "duration": "1s",
    "cluster": { "nodes": 3, "regions": ["london", "tokyo", "sydney"] },
    "network": { "round_trips": { "file": "data" } } }"#;
pub const SAMPLES: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
    "network": { "within_region": { "samples": { "file": "data" } } } }"#;
pub const QUANTILES: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
    "network": { "within_region": { "quantiles": { "file": "data" } } } }"#;
pub const TRACE: &str = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
    "clients": [{ "name": "users", "arrival": { "trace": { "file": "data" } } }] }"#;

pub fn fixture_file(name: &str) -> Vec<u8> {
    std::fs::read(root().join("tests/data/input").join(name)).expect("the file is there")
}

/// Loads `scenario` with `data` as its data file. Errors are returned as text.
pub fn load_with_data(scenario: &str, data: impl Into<Vec<u8>>) -> Result<Loaded, String> {
    let mut source = Memory::new("x.json", scenario);
    source.files.insert("data".into(), data.into());
    load(&source, &[]).map_err(|errors| errors.to_string())
}

/// Returns the `Debug` output of the run configuration, so that two configurations can be compared.
#[track_caller]
pub fn config_debug_string(scenario: &str, data: impl Into<Vec<u8>>) -> String {
    let config = build_run_config(&load_with_data(scenario, data).unwrap_or_else(|errors| panic!("{errors}")), 0, 1);
    format!("{config:?}")
}
