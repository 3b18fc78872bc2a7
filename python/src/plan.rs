//! Bindings for planning and simulating a scenario's runs, which the Python package distributes over threads or
//! processes.

#![expect(clippy::disallowed_types, reason = "Python shares its objects between threads")]

use std::sync::Mutex;

use pyo3::prelude::*;

use dynamo_sim::{Destination, Error, Existing, Job, SweepWriter, Worker, parse};

use crate::cancellation::Stop;
use crate::error::{new_exception, without_gil};
use crate::scenario::ScenarioArgs;

/// The name and contents of each file.
type Files = Vec<(String, Vec<u8>)>;

/// Whether to choose a setting, the bounds, the metric to rank by, the precision, the budget, and added axes.
#[derive(FromPyObject, Default)]
pub struct SweepGoal(bool, Vec<String>, Option<String>, Option<String>, Option<u64>, Vec<(String, String)>);

/// A sweep that is being written to a directory. Holds `None` once it is finished.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct Ongoing(Mutex<Option<SweepWriter>>);

impl Ongoing {
    /// Calls `work` with the GIL released. `work` returns `None` if the sweep is already finished, which raises
    /// `OutputError`.
    fn with_writer<T: Send>(
        &self,
        py: Python<'_>,
        work: impl FnOnce(&mut Option<SweepWriter>) -> Option<Result<T, Error>> + Send,
    ) -> PyResult<T> {
        let result = without_gil(py, || self.0.lock().ok().and_then(|mut writer| work(&mut writer)).transpose())?;
        result.ok_or_else(|| new_exception(py, "OutputError", ("the sweep has already finished, or failed earlier",)))
    }
}

#[pymethods]
impl Ongoing {
    /// Records a simulated run.
    fn add(&self, py: Python<'_>, run: &str) -> PyResult<()> {
        self.with_writer(py, |writer| Some(writer.as_mut()?.add(run)))
    }
}

/// A sample of stored runs that must give the same result when simulated again.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct SpotCheck(dynamo_sim::SpotCheck);

#[pymethods]
impl SpotCheck {
    fn jobs(&self) -> Vec<(usize, u64)> {
        self.0.jobs().into_iter().map(|job| (job.setting, job.seed)).collect()
    }

    fn verify(&self, py: Python<'_>, run: &str) -> PyResult<()> {
        without_gil(py, || self.0.verify(run))
    }
}

/// All runs of a scenario: each of its settings with each seed.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct Plan {
    plan: dynamo_sim::Plan,
    worker: Worker,
    /// Names the expectations that were dropped, because the added axes lack their settings.
    #[pyo3(get)]
    axes_note: Option<String>,
}

#[pymethods]
impl Plan {
    #[new]
    #[pyo3(signature = (what, goal = None))]
    fn new(py: Python<'_>, what: ScenarioArgs, goal: Option<SweepGoal>) -> PyResult<Plan> {
        let SweepGoal(chooses, bounds, by, precision, budget, axes) = goal.unwrap_or_default();
        without_gil(py, || {
            let (scenario, axes_note) = what.scenario()?.with_axes(&axes)?;
            let scenario = bounds.iter().try_fold(scenario, |scenario, bound| scenario.require(bound))?;
            let mut scenario = by.iter().try_fold(scenario, |scenario, metric| scenario.rank_by(metric))?;
            if let Some(precision) = &precision {
                scenario = scenario.precision(parse::share(precision)?);
            }
            if let Some(budget) = budget {
                scenario = scenario.budget(budget);
            }
            let plan = if chooses { scenario.plan_choice() } else { scenario.validate() }?;
            Ok(Plan { worker: plan.worker(), plan, axes_note })
        })
    }

    /// Returns the setting and seed of each pending run, ordered by seed.
    #[pyo3(signature = (ongoing = None))]
    fn jobs(&self, py: Python<'_>, ongoing: Option<&Ongoing>) -> PyResult<Vec<(usize, u64)>> {
        let jobs = match ongoing {
            Some(ongoing) => ongoing.with_writer(py, |writer| Some(Ok(writer.as_ref()?.pending())))?,
            None => self.plan.jobs(),
        };
        Ok(jobs.into_iter().map(|job| (job.setting, job.seed)).collect())
    }

    /// Returns the first run of each combination of policies, with the error to report if two simulations of it differ.
    fn policy_probes(&self) -> Vec<((usize, u64), String)> {
        self.plan.policy_probes().into_iter().map(|(job, error)| ((job.setting, job.seed), error.reason())).collect()
    }

    #[getter]
    fn name(&self) -> &str {
        self.plan.name()
    }

    #[getter]
    fn notices(&self) -> Vec<String> {
        self.plan.notices().to_vec()
    }

    #[getter]
    fn hash(&self) -> String {
        self.plan.hash()
    }

    /// The overrides that give a worker the same scenario.
    #[getter]
    fn overrides(&self) -> Vec<(String, String)> {
        self.plan.overrides().to_vec()
    }

    /// The name and hash of each data file.
    #[getter]
    fn data(&self) -> Vec<(String, String)> {
        self.plan.data_files().into_iter().collect()
    }

    /// Simulates one run of a sweep, and returns the record to pass to [`Ongoing::add`]. `place` is the setting's
    /// index.
    fn play(&self, py: Python<'_>, place: usize, seed: u64, stop: &Stop) -> PyResult<Option<String>> {
        stop.run_cancellable(py, 1, |host| self.worker.simulate(Job { setting: place, seed }, &*host))
    }

    /// Samples the stored runs that use policies and that a sweep into this directory would keep.
    fn spot_check(&self, py: Python<'_>, directory: &str) -> SpotCheck {
        SpotCheck(py.detach(|| self.plan.spot_check(directory)))
    }

    /// Starts the sweep in a directory, or resumes it if it was interrupted there. `force` overwrites existing results.
    fn begin(&self, py: Python<'_>, directory: &str, force: bool) -> PyResult<Ongoing> {
        let existing = if force { Existing::Overwrite } else { Existing::ResumeIfInterrupted };
        let writer = without_gil(py, || self.plan.begin_sweep(Destination::new(directory).existing(existing)))?;
        Ok(Ongoing(Mutex::new(Some(writer))))
    }

    /// Evaluates the sweep, writes its files and returns the status.
    fn finish(&self, py: Python<'_>, ongoing: &Ongoing) -> PyResult<&'static str> {
        ongoing.with_writer(py, |writer| Some(writer.take()?.finish().map(|sweep| sweep.status().key())))
    }

    /// Simulates the plan's only run. Returns the status, the digests, and the result files including the manifest.
    fn single(
        &self,
        py: Python<'_>,
        stop: &Stop,
        history: bool,
    ) -> PyResult<Option<(&'static str, Vec<String>, Files)>> {
        stop.run_cancellable(py, 1, |host| {
            let run = self.plan.clone().history(history).host(host).run()?;
            let files = run.file_names().chain(["manifest.json"]).map(|name| Ok((name.to_string(), run.file(name)?)));
            Ok((run.status().key(), run.digests(), files.collect::<Result<_, Error>>()?))
        })
    }
}
