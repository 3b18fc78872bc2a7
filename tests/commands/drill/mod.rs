//! Tests for `drill`: the command, its results against calculated values, and sampled runs.
//!
//! `tests/data/mechanisms/recovery.json` covers the script steps that drills are built from.

mod command;
mod exact_values;
mod gossip_skipping;
mod output;
mod rolling_faults;
mod sampled_verdicts;
mod sampling;
mod table;
mod targets;
mod windows;

use serde_json::{Value as Json, json};

use crate::common::{Folder, folder, read_json, root};

/// Returns a Cassandra scenario at LOCAL_QUORUM with six nodes in three racks per region, and two evenly spaced tokens
/// per node.
fn cluster(regions: &[&str], rate: u32, keys: u32) -> Json {
    let (mut nodes, mut tokens) = (Vec::new(), json!({}));
    for (offset, region) in regions.iter().enumerate() {
        for index in 0..6 {
            let name = format!("n{}", nodes.len() + 1);
            tokens[&name] = json!([0, 180].map(|half| format!("{}deg", half + 30 * index + offset)));
            nodes.push(json!({ "name": name, "region": region, "rack": format!("{region}-{}", index % 3) }));
        }
    }
    json!({
        "version": 1, "store": "cassandra-4.1", "duration": "1s",
        "cluster": { "nodes": nodes, "regions": regions, "ring": { "tokens": tokens },
            "replication": { "r": "local_quorum", "w": "local_quorum" } },
        "network": { "within_region": "500us", "between_regions": "30ms" },
        "clients": [ { "name": "app", "count": 12, "arrival": { "open": { "rate": format!("{rate}/s") } },
            "mix": { "get": 0.5, "put": 0.5 }, "keys": { "uniform": { "count": keys } } } ],
    })
}

fn scenario_folder(scenario: &Json) -> Folder {
    folder(&[("x.json", &scenario.to_string())])
}

/// Creates a folder with a scenario from `tests/data/drills`, setting its first client group to `rate` per second.
fn fixture_at_rate(name: &str, rate: u32) -> Folder {
    let mut scenario = read_json(root().join(format!("tests/data/drills/{name}.json")));
    scenario["clients"][0]["arrival"]["open"]["rate"] = json!(format!("{rate}/s"));
    scenario_folder(&scenario)
}

#[track_caller]
#[allow(clippy::disallowed_macros, reason = "`--nocapture` shows the numbers")]
fn assert_near(label: &str, actual: f64, expected: f64, tolerance: f64) {
    println!("{label}: {actual} for {expected}");
    assert!((actual / expected - 1.0).abs() <= tolerance, "{label}: {actual} is not within {tolerance} of {expected}");
}
