//! Bindings that open, render, copy and compare stored results.

#![expect(clippy::disallowed_types, reason = "Python shares its objects between threads")]

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use pyo3::prelude::*;

use dynamo_sim::{ChooseOptions, CompareOptions, Destination, Error, Existing, Results, parse};

use crate::error::{to_output_error, without_gil};
use crate::policy::PolicyCode;

/// The width of text output, in columns. A notebook has no terminal to query.
pub const TEXT_WIDTH: usize = 100;

/// Opened results. The Python package reads their files through this class, so it rejects the same files as the command
/// line.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct Stored(Mutex<Results>);

impl Stored {
    fn with_results<T: Send>(
        &self,
        py: Python<'_>,
        work: impl FnOnce(&Results) -> Result<T, Error> + Send,
    ) -> PyResult<T> {
        without_gil(py, || work(&self.0.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

#[pymethods]
impl Stored {
    #[new]
    fn new(py: Python<'_>, directory: PathBuf) -> PyResult<Stored> {
        without_gil(py, || Ok(Stored(Mutex::new(Results::open_lazily(directory)?))))
    }

    fn names(&self, py: Python<'_>) -> PyResult<Vec<String>> {
        self.with_results(py, |results| Ok(results.file_names().map(String::from).collect()))
    }

    fn file(&self, py: Python<'_>, name: &str) -> PyResult<Vec<u8>> {
        self.with_results(py, |results| results.file(name))
    }

    /// Verifies a file without loading it into memory.
    fn verify(&self, py: Python<'_>, name: &str) -> PyResult<()> {
        self.with_results(py, |results| results.reader(name).map(drop))
    }

    /// Raises `OutputError` if writing `path` would destroy stored results or a data file.
    fn check_output(&self, py: Python<'_>, path: PathBuf) -> PyResult<()> {
        self.with_results(py, |results| Ok(results.check_output(&path)))?.map_err(|error| to_output_error(py, &error))
    }

    /// Returns whether the results are from a sweep, and their summary in the current format.
    fn summary(&self, py: Python<'_>) -> PyResult<(bool, Vec<u8>)> {
        self.with_results(py, |results| Ok((results.is_sweep(), results.summary_json()?)))
    }
}

/// Returns the text that the command line prints for the results.
#[pyfunction]
pub fn screen(py: Python<'_>, directory: PathBuf) -> PyResult<String> {
    without_gil(py, || Ok(Results::open_lazily(directory)?.text(TEXT_WIDTH)))
}

/// Applies bounds to a stored sweep, like `dynamo-sim choose DIR -o TO`, and returns the status.
#[pyfunction]
pub fn choose(
    py: Python<'_>,
    directory: PathBuf,
    require: Vec<String>,
    by: Option<String>,
    code: Option<PolicyCode>,
    to: PathBuf,
    force: bool,
) -> PyResult<&'static str> {
    let existing = if force { Existing::Overwrite } else { Existing::Refuse };
    without_gil(py, || {
        let mut options = ChooseOptions::default();
        options.require = require;
        options.rank_by = by;
        options.policies = code.as_ref().map(PolicyCode::policies).unwrap_or_default();
        let choice = Results::open(directory)?.choose(&options)?;
        choice.save(Destination::new(to).existing(existing))?;
        Ok(choice.status().key())
    })
}

/// Copies the results into another directory.
#[pyfunction]
pub fn save(py: Python<'_>, directory: PathBuf, to: PathBuf, force: bool) -> PyResult<()> {
    let existing = if force { Existing::Overwrite } else { Existing::Refuse };
    let saved = py.detach(|| Results::open_lazily(directory)?.save(Destination::new(to).existing(existing)));
    saved.map_err(|error| to_output_error(py, &error))
}

/// A result directory, and whether it is temporary, in which case its name would mean nothing to a reader.
#[derive(FromPyObject)]
pub struct ComparisonInput(String, bool);

/// Returns the output of `dynamo-sim compare` as JSON, text, Markdown and JUnit.
#[pyfunction]
pub fn compare(
    py: Python<'_>,
    old: ComparisonInput,
    new: ComparisonInput,
    tolerance: Option<&str>,
) -> PyResult<[String; 4]> {
    let ComparisonInput(old, is_old_temporary) = old;
    let ComparisonInput(new, is_new_temporary) = new;
    without_gil(py, || {
        let mut options = CompareOptions::default();
        options.tolerance = tolerance.map_or(Ok(options.tolerance), parse::share)?;
        let changes = Results::open(&old)?.compare_with(&Results::open(&new)?, &options)?;
        let mut relabeled = changes.clone();
        if is_old_temporary {
            relabeled.old = "old".into();
        }
        if is_new_temporary {
            relabeled.new = "new".into();
            for command in relabeled.rows.iter_mut().filter_map(|row| row.replay.as_mut()) {
                *command = command.replace(&new, "new");
            }
            if relabeled.rows.iter().any(|row| row.replay.is_some()) {
                relabeled.notes.push("to replay a run, first call `save(\"new\")` on the new results".into());
            }
        }
        // If the new results are in a permanent directory, the reports are byte-identical to the command line's.
        let reported = if is_new_temporary { &relabeled } else { &changes };
        Ok([reported.json(), relabeled.details(TEXT_WIDTH), reported.markdown(), reported.junit()])
    })
}

/// Returns the setting, seed and value of a metric for each run.
#[pyfunction]
pub fn values(py: Python<'_>, directory: PathBuf, name: &str) -> PyResult<Vec<(usize, u64, Option<f64>)>> {
    without_gil(py, || {
        Ok(Results::open(directory)?.values(name)?.iter().map(|run| (run.setting, run.seed, run.value)).collect())
    })
}

#[pyfunction]
pub fn slices(py: Python<'_>, directory: PathBuf) -> PyResult<Vec<u8>> {
    without_gil(py, || Results::open(directory)?.slices_csv())
}

#[pyfunction]
pub fn series(py: Python<'_>, directory: PathBuf) -> PyResult<Vec<u8>> {
    without_gil(py, || Results::open(directory)?.series_csv())
}

#[pyfunction]
pub fn table(py: Python<'_>, directory: PathBuf) -> PyResult<Vec<u8>> {
    without_gil(py, || Results::open(directory)?.table_csv())
}
