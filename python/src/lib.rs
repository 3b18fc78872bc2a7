//! The simulator for Python: a scenario in, files of results out. They are those of the command line, byte for byte, and
//! what has a form of its own in Python is made from them there.

// The macros of pyo3 make functions without comments of their own.
#![allow(missing_docs)]
#![expect(clippy::disallowed_macros, reason = "the policies of a run find each other by its thread")]

mod ask;
mod calibrate;
mod check;
mod error;
mod figures;
mod nines;
mod plan;
mod policy;
mod program;
mod replay;
mod stop;
mod stored;
mod what;

use pyo3::prelude::*;

use dynamo_sim::{Host, Results, Threads};

use error::detached;

#[pymodule]
mod _native {
    use super::*;

    #[pymodule_export]
    use super::ask::{drills, prediction, shrunk, traced};
    #[pymodule_export]
    use super::calibrate::{fit, import_files};
    #[pymodule_export]
    use super::check::{CheckPlan, check, check_exhaustively};
    #[pymodule_export]
    use super::figures::{Drawing, drawings};
    #[pymodule_export]
    use super::nines::estimate;
    #[pymodule_export]
    use super::plan::{Ongoing, Plan, SpotCheck};
    #[pymodule_export]
    use super::policy::arguments::{Load, PolicyContext, Replica, Request, RequestResult, Response};
    #[pymodule_export]
    use super::program::{examples, main};
    #[pymodule_export]
    use super::replay::replayed;
    #[pymodule_export]
    use super::stop::Stop;
    #[pymodule_export]
    use super::stored::{Stored, choose, compare, save, screen, series, slices, values};

    /// Name and version of the simulator.
    #[pyfunction(name = "program")]
    fn name_and_version() -> String {
        dynamo_sim::program()
    }

    /// The CPUs that this process may use, within its affinity mask and the quota of its control group.
    #[pyfunction]
    fn cpus() -> usize {
        Threads::default().threads()
    }

    /// The size of the largest scenario that is read.
    #[pyfunction]
    fn max_bytes() -> usize {
        dynamo_sim::Scenario::MAX_BYTES
    }

    /// The JSON Schema of scenarios.
    #[pyfunction]
    fn schema() -> String {
        dynamo_sim::schema()
    }

    /// The HTML page of the results in a directory.
    #[pyfunction]
    fn html(py: Python<'_>, directory: &str) -> PyResult<String> {
        detached(py, || Results::open(directory)?.report())
    }
}
