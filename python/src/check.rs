//! Bindings for `check`, either in this process or with seeds distributed by the Python package.

use pyo3::prelude::*;
use pyo3::types::PyIterator;

use dynamo_sim::{Check, CheckOptions, ExhaustiveOptions};

use crate::cancellation::Stop;
use crate::error::without_gil;
use crate::scenario::ScenarioArgs;

/// The output of `dynamo-sim check` as JSON and as text.
type CheckOutput = (String, String);

/// Each seed with its serialized result.
type SeedRecords = Vec<(u64, Vec<u8>)>;

fn render_check(check: Check) -> CheckOutput {
    (check.json(), check.text())
}

fn check_options(as_is: bool) -> CheckOptions {
    let mut options = CheckOptions::default();
    options.as_is = as_is;
    options
}

/// Checks all seeds on `jobs` threads.
#[pyfunction]
pub fn check(
    py: Python<'_>,
    what: ScenarioArgs,
    as_is: bool,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<CheckOutput>> {
    stop.run_cancellable(py, jobs, |host| {
        what.scenario()?.host(host).check_with(&check_options(as_is)).map(render_check)
    })
}

/// Checks all small executions on `jobs` threads. `limits` is the maximum number of faults and of executions.
#[pyfunction]
pub fn check_exhaustively(
    py: Python<'_>,
    what: ScenarioArgs,
    limits: (u32, u64),
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<CheckOutput>> {
    let mut options = ExhaustiveOptions::default();
    (options.faults, options.budget) = limits;
    stop.run_cancellable(py, jobs, |host| {
        what.scenario()?.host(host).check_exhaustively_with(&options).map(|check| (check.json(), check.text()))
    })
}

/// A check whose seeds can be evaluated separately, such as in worker processes.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct CheckPlan(dynamo_sim::CheckPlan);

#[pymethods]
impl CheckPlan {
    #[new]
    fn new(py: Python<'_>, what: ScenarioArgs, as_is: bool) -> PyResult<CheckPlan> {
        without_gil(py, || what.scenario()?.plan_check(&check_options(as_is)).map(CheckPlan))
    }

    #[getter]
    fn seeds(&self) -> Vec<u64> {
        self.0.seeds().to_vec()
    }

    /// The name and hash of each data file.
    #[getter]
    fn data(&self) -> Vec<(String, String)> {
        self.0.data_files().into_iter().collect()
    }

    /// Checks the given seeds and returns their records for `finish`.
    fn judge(&self, py: Python<'_>, seeds: Vec<u64>, stop: &Stop) -> PyResult<Option<SeedRecords>> {
        stop.run_cancellable(py, 1, |host| {
            Ok(seeds.iter().copied().zip(self.0.clone().host(host).judge(&seeds)?).collect())
        })
    }

    /// Aggregates the records as they arrive. If the iterator raises an exception, the remaining ones count as missing.
    fn finish(
        &self,
        py: Python<'_>,
        records: Py<PyIterator>,
        jobs: usize,
        stop: &Stop,
    ) -> PyResult<Option<CheckOutput>> {
        let next = || Python::attach(|py| records.bind(py).clone().next()?.ok()?.extract::<Vec<u8>>().ok());
        stop.run_cancellable(py, jobs, |host| {
            self.0.clone().host(host).finish(std::iter::from_fn(next)).map(render_check)
        })
    }
}
