//! Bindings for `drill`, `predict`, `shrink` and `trace`. They return the command line's output, or `None` if stopped.

use std::ops::ControlFlow;
use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Comparison, PredictOptions, ScenarioSize, ShrinkOptions, parse};

use crate::error::{caught, detached, exception};
use crate::stop::Stop;
use crate::stored::WIDTH;
use crate::what::{What, Which};

/// Returns the file name and text of the scenario that `dynamo-sim drill --write` writes.
#[pyfunction]
pub fn drills(py: Python<'_>, what: What, names: Vec<String>) -> PyResult<(String, String)> {
    detached(py, || {
        let drills = what.scenario()?.drills(&names.iter().map(String::as_str).collect::<Vec<_>>())?;
        Ok((format!("{}.json", drills.scenario().validate()?.name()), drills.json(None)?))
    })
}

/// Returns the output of `dynamo-sim predict` as JSON, CSV and text. `model` is the number of trials, their seed, and
/// whether to predict every R and W. `simulate` is `nothing`, `scenario` or `ladder`.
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

/// The number of nodes, operations and faults, and the duration in milliseconds.
type Sizes = (usize, usize, usize, f64);

/// The reduced scenario, the violated property or expectation, a description of the violation, the sizes before and
/// after, the number of runs, and whether no smaller candidate was left to try.
type Shrunk = (String, String, String, (Sizes, Sizes), u64, bool);

/// Shrinks a failing run, like `dynamo-sim shrink`. `search` is the property and the budget. If `test_in` is given, the
/// result is a regression test for a file in that directory.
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
        let counterexample = caught("while shrinking", || what.one(which)?.host(host).shrink_with(&options))?;
        let size_tuple =
            |size: ScenarioSize| (size.nodes, size.operations, size.faults, size.duration.as_nanos() as f64 / 1e6);
        let test = test_in.as_deref().and_then(|directory| counterexample.test_in(directory));
        let text = test.unwrap_or_else(|| counterexample.json_with_files_in(what.directory()));
        let sizes = (size_tuple(counterexample.size_before()), size_tuple(counterexample.size()));
        Ok((
            text,
            counterexample.violated().into(),
            counterexample.example().into(),
            sizes,
            counterexample.run_count(),
            counterexample.is_smallest(),
        ))
    })
}

/// The keys, nodes, operations and event kinds to include in a trace.
type Filter = (Vec<String>, Vec<String>, Vec<String>, Vec<String>);

/// Returns the lines of `dynamo-sim trace --format json`. `times` is the start and end time.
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
    let parse_time = |text: &Option<String>| text.as_deref().map(parse::duration).transpose();
    let (from, to) = detached(py, || Ok((parse_time(&times.0)?, parse_time(&times.1)?)))?;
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
