//! Converts Rust errors into exceptions, all of which are defined by the Python package.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use dynamo_sim::{Error, Problem};
use pyo3::call::PyCallArgs;
use pyo3::prelude::*;

/// Converts an error to `PolicyError` if a policy failed, to `OutputError` if it concerns results or is an internal
/// bug, and otherwise to `ScenarioError` with the line, column, path and message of each problem.
pub fn to_py_err(py: Python<'_>, error: &Error) -> PyErr {
    let text = match error {
        _ if error.is_of_a_policy() => return new_exception(py, "PolicyError", (error.reason(),)),
        Error::Metric(reason) => return new_exception(py, "MetricError", (reason,)),
        Error::Output(_) | Error::Stored { .. } | Error::Bug(_) => return to_output_error(py, error),
        Error::SeveralSettings { count, .. } => format!("found {count} settings; choose one with `setting`"),
        _ => error.reason(),
    };
    let to_tuple = |problem: Problem| {
        let (line, column) = problem.position.unzip();
        (line, column, problem.path, problem.message)
    };
    new_exception(py, "ScenarioError", (text, error.problems().into_iter().map(to_tuple).collect::<Vec<_>>()))
}

/// Converts an error of any kind to `OutputError`.
pub fn to_output_error(py: Python<'_>, error: &Error) -> PyErr {
    new_exception(py, "OutputError", (error.reason(),))
}

/// Instantiates the exception `class` of `dynamo_sim._errors`.
pub fn new_exception<'py>(py: Python<'py>, class: &str, arguments: impl PyCallArgs<'py>) -> PyErr {
    let instance = py.import("dynamo_sim._errors").and_then(|module| module.getattr(class)?.call1(arguments));
    instance.map_or_else(|error| error, PyErr::from_value)
}

/// Calls `work` with the GIL released, and converts its error to an exception.
pub fn without_gil<T: Send>(py: Python<'_>, work: impl FnOnce() -> Result<T, Error> + Send) -> PyResult<T> {
    py.detach(work).map_err(|error| to_py_err(py, &error))
}

/// Converts a policy's panic into an error prefixed with `context`. Tracing and shrinking need this because they let
/// such panics unwind.
pub fn catch_policy_panic<T>(context: &str, work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|payload| {
        let error = payload.downcast_ref::<String>().map(|message| Error::Bug(format!("{context}: {message}")));
        Err(error.filter(Error::is_of_a_policy).unwrap_or_else(|| resume_unwind(payload)))
    })
}
