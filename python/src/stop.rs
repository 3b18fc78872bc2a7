//! Python as the host of simulations, which another thread can stop.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;

use dynamo_sim::{Error, Host, Threads};

use crate::error::raise;

/// A switch that stops the runs it was given to.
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

struct Interpreter {
    stop: Arc<AtomicBool>,
    threads: Threads,
}

impl Host for Interpreter {
    fn threads(&self) -> usize {
        self.threads.threads()
    }

    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}

impl Stop {
    /// Does some work without the interpreter's lock, in a host with so many threads. `None` if it was stopped.
    pub fn work<T: Send>(
        &self,
        py: Python<'_>,
        jobs: usize,
        work: impl FnOnce(Arc<dyn Host>) -> Result<T, Error> + Send,
    ) -> PyResult<Option<T>> {
        let host = Arc::new(Interpreter { stop: Arc::clone(&self.0), threads: Threads(jobs) });
        match py.detach(|| work(host)) {
            Err(Error::Interrupted(_)) => Ok(None),
            done => done.map(Some).map_err(|error| raise(py, &error)),
        }
    }
}
