//! Encodes a run's latency breakdown in a journal line.

use dynamo_sim_core::measure::TailSums;
use dynamo_sim_data::{pack, unpack};
use serde::Deserialize;
use serde_json::{Value as Json, json};

/// Returns `null` for a run that did not record the breakdown.
pub(super) fn encode(sums: &TailSums) -> Json {
    if sums.runs == 0 {
        return Json::Null;
    }
    let groups = sums.groups.iter().map(|((class, windows), sums)| json!([class, windows, pack(sums)]));
    json!({ "groups": Json::from_iter(groups) })
}

/// Returns `None` if the value is damaged.
pub(super) fn decode(json: &Json) -> Option<TailSums> {
    let mut sums = TailSums::default();
    if json.is_null() {
        return Some(sums);
    }
    sums.runs = 1;
    for group in json["groups"].as_array()? {
        let class = usize::deserialize(&group[0]).ok()?;
        let windows = Vec::deserialize(&group[1]).ok()?;
        sums.groups.insert((class, windows), unpack(group[2].as_str()?)?);
    }
    Some(sums)
}
