//! The native extension of the Python package. It simulates scenarios and returns result files that are byte-identical
//! to those of the command line. The Python package builds its own objects from these files.

// pyo3's macros generate undocumented functions.
#![allow(missing_docs)]
#![expect(clippy::disallowed_macros, reason = "the policies of a run find each other by its thread")]

mod calibrate;
mod cancellation;
mod check;
mod commands;
mod error;
mod figures;
mod metrics;
mod nines;
mod plan;
mod policy;
mod program;
mod replay;
mod results;
mod scenario;

use dynamo_sim::{Host, Results, Threads};
use error::without_gil;
use pyo3::prelude::*;

#[pymodule]
mod _native {
    #[pymodule_export]
    use super::calibrate::{fit, import_files};
    #[pymodule_export]
    use super::check::{CheckPlan, check, check_exhaustively};
    #[pymodule_export]
    use super::figures::{Drawing, drawings};
    #[pymodule_export]
    use super::nines::estimate_nines;
    #[pymodule_export]
    use super::plan::{Ongoing, Plan, SpotCheck};
    #[pymodule_export]
    use super::policy::arguments::{
        Load, Member, Peer, PlacementRequest, PolicyContext, Replica, Request, RequestResult, Response, Round,
    };
    #[pymodule_export]
    use super::program::{examples, main};
    #[pymodule_export]
    use super::replay::{operations, replay};
    use super::*;
    #[pymodule_export]
    use crate::cancellation::Stop;
    #[pymodule_export]
    use crate::commands::{drills, predict, shrink, trace};
    #[pymodule_export]
    use crate::results::{Stored, choose, compare, save, screen, series, slices, table, values};

    /// Returns the simulator's name and version.
    #[pyfunction(name = "program")]
    fn name_and_version() -> String {
        dynamo_sim::program()
    }

    /// Returns the number of CPUs this process may use, given its affinity mask and cgroup quota.
    #[pyfunction]
    fn cpus() -> usize {
        Threads::default().threads()
    }

    /// Returns the maximum size of a scenario file, in bytes.
    #[pyfunction]
    fn max_bytes() -> usize {
        dynamo_sim::Scenario::MAX_BYTES
    }

    /// Returns the JSON Schema of scenario files.
    #[pyfunction]
    fn schema() -> String {
        dynamo_sim::schema()
    }

    /// Returns the HTML report for the results in a directory.
    #[pyfunction]
    fn html(py: Python<'_>, directory: &str) -> PyResult<String> {
        without_gil(py, || Results::open(directory)?.report())
    }
}
