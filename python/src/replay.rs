//! Binding for `replay`, which repeats a stored run.

use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Policies, Results};

use crate::cancellation::Stop;
use crate::policy::PolicyCode;

/// The seed, the setting's index, and its axis values.
type StoredRunSelector = (Option<u64>, Option<u32>, Vec<(String, String)>);

/// The new digest, the stored digest, the caveats, and the text output.
type ReplayOutput = (String, Option<String>, Vec<String>, String);

/// Repeats a stored run, like `dynamo-sim replay DIR`. Returns `None` if stopped.
#[pyfunction]
pub fn replay(
    py: Python<'_>,
    directory: PathBuf,
    choice: StoredRunSelector,
    code: Option<PolicyCode>,
    max_memory: u64,
    stop: &Stop,
) -> PyResult<Option<ReplayOutput>> {
    let (seed, setting, values) = choice;
    stop.run_cancellable(py, 1, |host| {
        let policies = code.as_ref().map_or_else(Policies::default, PolicyCode::policies);
        let mut scenario = Results::open(directory)?.scenario(&policies)?.host(host).max_memory(max_memory);
        if let Some(seed) = seed {
            scenario = scenario.seed(seed);
        }
        if let Some(setting) = setting {
            scenario = scenario.setting(setting);
        }
        for (axis, value) in &values {
            scenario = scenario.setting_with(axis, value);
        }
        let replay = scenario.replay()?;
        let hex = |digest: u128| format!("{digest:032x}");
        Ok((hex(replay.digest()), replay.stored_digest().map(hex), replay.caveats().to_vec(), replay.text(100)))
    })
}
