//! Groups of clients, their rates, throttles and changes of N. The scenarios are in `tests/data/field/load`.

mod copies;
mod gaps;
mod groups;
mod rates;
mod throttles;

use crate::common::{folder, one_line, printed, read_json, root, status};
use serde_json::Value as Json;

fn field(name: &str) -> Json {
    read_json(root().join(format!("tests/data/field/load/{name}.json")))
}

/// Runs a scenario whose expectations must pass, and returns its summary.
#[track_caller]
fn passes(scenario: &Json) -> Json {
    let folder = folder(&[("s.json", &scenario.to_string())]);
    let output = folder.run("run s.json --out out");
    assert_eq!(status(&output), 0, "{}", one_line(&printed(&output)));
    folder.json("out/summary.json")
}
