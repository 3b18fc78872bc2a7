//! Errors as the exceptions of the Python half, which defines them all.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use pyo3::call::PyCallArgs;
use pyo3::prelude::*;

use dynamo_sim::{Error, Problem};

/// `PolicyError` for a policy, `OutputError` for results, and otherwise `ScenarioError` with line, column, path and message of each problem.
pub fn raise(py: Python<'_>, error: &Error) -> PyErr {
    let text = match error {
        _ if error.is_of_a_policy() => return exception(py, "PolicyError", (error.reason(),)),
        Error::Output(_) | Error::Stored { .. } | Error::Bug(_) => {
            return exception(py, "OutputError", (error.reason(),));
        }
        Error::SeveralSettings { count, .. } => format!("{count} settings: choose one with `setting`"),
        _ => error.reason(),
    };
    let tuple = |problem: Problem| {
        let (line, column) = problem.position.unzip();
        (line, column, problem.path, problem.message)
    };
    exception(py, "ScenarioError", (text, error.problems().into_iter().map(tuple).collect::<Vec<_>>()))
}

pub fn exception<'py>(py: Python<'py>, class: &str, arguments: impl PyCallArgs<'py>) -> PyErr {
    let made = py.import("dynamo_sim._errors").and_then(|module| module.getattr(class)?.call1(arguments));
    made.map_or_else(|error| error, PyErr::from_value)
}

/// Does some work without the interpreter's lock, and raises its error.
pub fn detached<T: Send>(py: Python<'_>, work: impl FnOnce() -> Result<T, Error> + Send) -> PyResult<T> {
    py.detach(work).map_err(|error| raise(py, &error))
}

/// Catches the failure of a policy in a trace or in shrinking, which let it unwind. `place` begins its message.
pub fn caught<T>(place: &str, work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|payload| {
        let error = payload.downcast_ref::<String>().map(|message| Error::Bug(format!("{place}: {message}")));
        Err(error.filter(Error::is_of_a_policy).unwrap_or_else(|| resume_unwind(payload)))
    })
}
