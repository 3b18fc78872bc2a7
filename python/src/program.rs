//! The `dynamo-sim` command line and its examples, which are bundled in the wheel.

use std::collections::BTreeMap;
use std::ffi::OsString;

use dynamo_sim::Scenario;
use pyo3::prelude::*;

use crate::policy::PolicyCode;

/// Runs the command line in this process and returns its exit status. See [`dynamo_sim::cli::main_with`].
#[pyfunction]
pub fn main(py: Python<'_>, arguments: Vec<OsString>, launcher: (OsString, Vec<OsString>)) -> u8 {
    py.detach(|| {
        dynamo_sim::cli::main_with_loaders(
            arguments,
            Some(launcher),
            Some(|file| Ok(PolicyCode::read(file)?.policies())),
            Some(crate::metrics::read),
        )
    })
}

/// Returns the text of each example, by name.
#[pyfunction]
pub fn examples() -> BTreeMap<String, String> {
    let example = |name: &str| Some((name.into(), Scenario::example(name).ok()?.source().text().into()));
    Scenario::examples().chain(Scenario::example_files()).filter_map(example).collect()
}
