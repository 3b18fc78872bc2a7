//! Binding for `nines`, which returns the same data that the command line writes.

use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Existing, parse};

use crate::cancellation::Stop;
use crate::figures::Drawing;
use crate::results::TEXT_WIDTH;
use crate::scenario::ScenarioArgs;

/// The JSON, the CSV, the figures, the likeliest loss of each setting, and the text output.
type NinesOutput = (String, Vec<u8>, Vec<Drawing>, Vec<Option<String>>, String);

/// Estimates durability and availability, like `dynamo-sim nines`. `goal` is the precision and the budget. `out` is
/// the output directory and whether to overwrite it. Returns `None` if stopped.
#[pyfunction(name = "nines")]
pub fn estimate_nines(
    py: Python<'_>,
    what: ScenarioArgs,
    goal: (Option<String>, Option<u64>),
    out: Option<(PathBuf, bool)>,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<NinesOutput>> {
    stop.run_cancellable(py, jobs, |host| {
        let precision = goal.0.as_deref().map(parse::share).transpose()?;
        let mut scenario = what.scenario()?.host(host);
        if let Some(precision) = precision {
            scenario = scenario.precision(precision);
        }
        if let Some(budget) = goal.1 {
            scenario = scenario.budget(budget);
        }
        let nines = match out {
            Some((path, true)) => scenario.nines_into(Some(&path), Existing::Overwrite)?.0,
            Some((path, false)) => scenario.nines_into(Some(&path), Existing::Refuse)?.0,
            None => scenario.nines()?,
        };
        let figures = nines.figures().into_iter().map(Drawing).collect();
        let losses = nines.settings().map(|setting| setting.likeliest_loss_with_files_in(what.directory())).collect();
        Ok((nines.json(), nines.csv(), figures, losses, nines.text(TEXT_WIDTH)))
    })
}
