//! `drill`, `predict`, `shrink` and `trace`: what the command line prints as JSON, or `None` after a stop.

use std::ops::ControlFlow;
use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Comparison, PredictOptions, ScenarioSize, ShrinkOptions, parse};

use crate::error::{caught, detached, exception};
use crate::stop::Stop;
use crate::stored::WIDTH;
use crate::what::{What, Which};

/// The name and the text of the scenario that `dynamo-sim drill --write` writes.
#[pyfunction]
pub fn drills(py: Python<'_>, what: What, names: Vec<String>) -> PyResult<(String, String)> {
    detached(py, || {
        let drills = what.scenario()?.drills(&names.iter().map(String::as_str).collect::<Vec<_>>())?;
        Ok((format!("{}.json", drills.scenario().validate()?.name()), drills.json(None)?))
    })
}

/// What `dynamo-sim predict` prints as JSON, CSV and text. `model` is the number of trials, their seed, and whether every R and
/// W are asked for; `simulate` is `nothing`, `scenario` or `ladder`.
#[pyfunction(name = "predict")]
pub fn prediction(
    py: Python<'_>,
    what: What,
    model: (u64, u64, bool),
    after: Vec<String>,
    simulate: &str,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<(String, Vec<u8>, String)>> {
    stop.work(py, jobs, |host| {
        let mut options = PredictOptions::default();
        (options.trials, options.seed, options.all_quorums) = model;
        options.after = after.iter().map(|text| parse::duration(text)).collect::<Result<_, _>>()?;
        options.comparison = match simulate {
            "nothing" => Comparison::Nothing,
            "ladder" => Comparison::Ladder,
            _ => Comparison::Scenario,
        };
        let prediction = what.scenario()?.host(host).predict_with(&options)?;
        Ok((prediction.json(), prediction.csv(), prediction.text(WIDTH)))
    })
}

/// Nodes, operations, faults, and the duration in milliseconds.
type Sizes = (usize, usize, usize, f64);

/// A smaller scenario, what it violates, how that looks, how large it was and is, the runs that it took, and whether nothing
/// smaller was left to try.
type Shrunk = (String, String, String, (Sizes, Sizes), u64, bool);

/// Does what `dynamo-sim shrink` does. `test_in` asks for a regression test, and is the directory of its file.
#[pyfunction(name = "shrink")]
pub fn shrunk(
    py: Python<'_>,
    what: What,
    which: Which,
    search: (Option<String>, u64),
    test_in: Option<PathBuf>,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<Shrunk>> {
    stop.work(py, jobs, |host| {
        let mut options = ShrinkOptions::default();
        options.property = search.0.as_deref().map(parse::property).transpose()?;
        options.budget = search.1;
        options.as_test = test_in.is_some();
        let found = caught("while shrinking", || what.one(which)?.host(host).shrink_with(&options))?;
        let size =
            |size: ScenarioSize| (size.nodes, size.operations, size.faults, size.duration.as_nanos() as f64 / 1e6);
        let test = test_in.as_deref().and_then(|directory| found.test_in(directory));
        let text = test.unwrap_or_else(|| found.json_with_files_in(what.directory()));
        let sizes = (size(found.size_before()), size(found.size()));
        Ok((text, found.violated().into(), found.example().into(), sizes, found.run_count(), found.is_smallest()))
    })
}

/// Keys, nodes, operations and kinds of events.
type Filter = (Vec<String>, Vec<String>, Vec<String>, Vec<String>);

/// The lines of `dynamo-sim trace --format json`. `times` are the start and the end.
#[pyfunction(name = "trace")]
pub fn traced(
    py: Python<'_>,
    what: What,
    which: Which,
    only: Filter,
    times: (Option<String>, Option<String>),
    all: bool,
    stop: &Stop,
) -> PyResult<Option<Vec<String>>> {
    let time = |text: &Option<String>| text.as_deref().map(parse::duration).transpose();
    let (from, to) = detached(py, || Ok((time(&times.0)?, time(&times.1)?)))?;
    if let (Some(start), Some(end)) = times
        && from > to
    {
        return Err(exception(
            py,
            "ScenarioError",
            (format!("start {start} is after end {end}"), Vec::<String>::new()),
        ));
    }
    stop.work(py, 1, |host| {
        let (keys, nodes, operations, kinds) = only;
        let kinds: Vec<_> = kinds.iter().map(|name| parse::event_kind(name)).collect::<Result<_, _>>()?;
        let trace = what.one(which)?.host(host).trace()?.between(from, to)?.background(all);
        let mut lines = Vec::new();
        caught(&format!("seed {}", trace.run().seed), || {
            trace.keys(keys).nodes(nodes).operations(operations).kinds(kinds).for_each_line(true, |line| {
                lines.push(line);
                ControlFlow::Continue(())
            })
        })?;
        Ok(lines)
    })
}
