//! The `Host` for simulations started from Python, which another thread can cancel.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;

use dynamo_sim::{Error, Host, Threads};

use crate::error::to_py_err;

/// A cancellation flag for the runs that it is passed to.
#[pyclass(frozen, module = "dynamo_sim._native")]
#[derive(Default)]
pub struct Stop(Arc<AtomicBool>);

#[pymethods]
impl Stop {
    #[new]
    fn new() -> Stop {
        Stop::default()
    }

    /// Stops the runs.
    fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

struct PythonHost {
    stop: Arc<AtomicBool>,
    threads: Threads,
}

impl Host for PythonHost {
    fn threads(&self) -> usize {
        self.threads.threads()
    }

    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}

impl Stop {
    /// Calls `work` with the GIL released, passing a host with `jobs` threads. Returns `None` if stopped.
    pub fn run_cancellable<T: Send>(
        &self,
        py: Python<'_>,
        jobs: usize,
        work: impl FnOnce(Arc<dyn Host>) -> Result<T, Error> + Send,
    ) -> PyResult<Option<T>> {
        let host = Arc::new(PythonHost { stop: Arc::clone(&self.0), threads: Threads(jobs) });
        match py.detach(|| work(host)) {
            Err(Error::Interrupted(_)) => Ok(None),
            result => result.map(Some).map_err(|error| to_py_err(py, &error)),
        }
    }
}
