//! The simulator for Python: a scenario in, files of results out. They are those of the command line, byte for byte, and
//! what has a form of its own in Python is made from them there.

// The macros of pyo3 make functions without comments of their own.
#![allow(missing_docs)]

mod ask;
mod plan;
mod program;
mod stop;
mod what;

use std::path::Path;

use pyo3::call::PyCallArgs;
use pyo3::prelude::*;

use dynamo_sim::report::figures;
use dynamo_sim::report::page::page;
use dynamo_sim::report::plot::{self, Sheet};
use dynamo_sim::report::results::Results;
use dynamo_sim::report::run_dir::{pretty, program};
use dynamo_sim::scenario;

/// Raises `dynamo_sim.OutputError`.
fn output_error(py: Python<'_>, why: impl ToString) -> PyErr {
    raised(py, "OutputError", (why.to_string(),))
}

/// An exception of the Python half, which defines them all.
fn raised<'py>(py: Python<'py>, class: &str, arguments: impl PyCallArgs<'py>) -> PyErr {
    let made = py.import("dynamo_sim._errors").and_then(|module| module.getattr(class)?.call1(arguments));
    made.map_or_else(|error| error, PyErr::from_value)
}

#[pymodule]
mod _native {
    use super::*;

    #[pymodule_export]
    use super::ask::{check, prediction, shrunk, traced};
    #[pymodule_export]
    use super::plan::{Ongoing, Plan};
    #[pymodule_export]
    use super::program::{examples, main};
    #[pymodule_export]
    use super::stop::Stop;

    /// Name and version of the simulator.
    #[pyfunction(name = "program")]
    fn name_and_version() -> String {
        program()
    }

    /// The CPUs that this process may use, within its affinity mask and the quota of its control group.
    #[pyfunction]
    fn cpus() -> usize {
        std::thread::available_parallelism().map_or(1, usize::from)
    }

    /// The JSON Schema of scenarios.
    #[pyfunction]
    fn schema() -> String {
        pretty(&scenario::schema())
    }

    /// Name, title and SVG of each figure of the results in a directory.
    #[pyfunction]
    fn drawings(py: Python<'_>, directory: &str) -> PyResult<Vec<(String, String, String)>> {
        let drawn = py.detach(|| {
            let figures = figures::all(&Results::read(Path::new(directory))?);
            let svg = |figure| String::from_utf8_lossy(&plot::svg(figure, &Sheet::default())).into_owned();
            Ok(figures.iter().map(|figure| (figure.name.clone(), figure.title.clone(), svg(figure))).collect())
        });
        drawn.map_err(|why: String| output_error(py, why))
    }

    /// The HTML page of the results in a directory.
    #[pyfunction]
    fn html(py: Python<'_>, directory: &str) -> PyResult<String> {
        let made = py.detach(|| {
            let results = Results::read(Path::new(directory))?;
            page(&results, &figures::all(&results))
        });
        made.map_err(|why| output_error(py, why))
    }
}
