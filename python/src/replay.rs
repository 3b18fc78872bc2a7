//! Bindings for `replay` and `operations`, which repeat a stored run.

use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Error, Policies, Results, Scenario};

use crate::cancellation::Stop;
use crate::error::catch_policy_panic;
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
    stop.run_cancellable(py, 1, |host| {
        let scenario = stored_run(directory, choice, code.as_ref())?.host(host).max_memory(max_memory);
        let replay = scenario.replay()?;
        let hex = |digest: u128| format!("{digest:032x}");
        Ok((hex(replay.digest()), replay.stored_digest().map(hex), replay.caveats().to_vec(), replay.text(100)))
    })
}

/// Repeats a stored run, and returns its operations as CSV. Returns `None` if stopped.
#[pyfunction]
pub fn operations(
    py: Python<'_>,
    directory: PathBuf,
    choice: StoredRunSelector,
    code: Option<PolicyCode>,
    max_memory: u64,
    stop: &Stop,
) -> PyResult<Option<Vec<u8>>> {
    stop.run_cancellable(py, 1, |host| {
        let trace = stored_run(directory, choice, code.as_ref())?.host(host).max_memory(max_memory).trace()?;
        catch_policy_panic(&format!("seed {}", trace.run().seed), || Ok(trace.operation_table()?.csv()))
    })
}

fn stored_run(directory: PathBuf, choice: StoredRunSelector, code: Option<&PolicyCode>) -> Result<Scenario, Error> {
    let (seed, setting, values) = choice;
    let policies = code.map_or_else(Policies::default, PolicyCode::policies);
    let mut scenario = Results::open(directory)?.scenario(&policies)?;
    if let Some(seed) = seed {
        scenario = scenario.seed(seed);
    }
    if let Some(setting) = setting {
        scenario = scenario.setting(setting);
    }
    for (axis, value) in &values {
        scenario = scenario.setting_with(axis, value);
    }
    Ok(scenario)
}
