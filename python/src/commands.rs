//! Bindings for `drill`, `predict`, `shrink` and `trace`. They return the command line's output, or `None` if stopped.

use std::ops::ControlFlow;
use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{Comparison, PredictOptions, ScenarioSize, ShrinkOptions, parse};

use crate::cancellation::Stop;
use crate::error::{catch_policy_panic, new_exception, without_gil};
use crate::results::TEXT_WIDTH;
use crate::scenario::{RunSelector, ScenarioArgs};

/// Returns the file name and text of the scenario that `dynamo-sim drill --write` writes.
#[pyfunction]
pub fn drills(py: Python<'_>, what: ScenarioArgs, names: Vec<String>) -> PyResult<(String, String)> {
    without_gil(py, || {
        let drills = what.scenario()?.drills(&names.iter().map(String::as_str).collect::<Vec<_>>())?;
        Ok((format!("{}.json", drills.scenario().validate()?.name()), drills.json(None)?))
    })
}

/// Returns the output of `dynamo-sim predict` as JSON, CSV and text. `model` is the number of trials, their seed, and
/// whether to predict every R and W. `simulate` is `nothing`, `scenario` or `ladder`.
#[pyfunction]
pub fn predict(
    py: Python<'_>,
    what: ScenarioArgs,
    model: (u64, u64, bool),
    after: Vec<String>,
    simulate: &str,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<(String, Vec<u8>, String)>> {
    stop.run_cancellable(py, jobs, |host| {
        let mut options = PredictOptions::default();
        (options.trials, options.seed, options.all_quorums) = model;
        options.after = after.iter().map(|text| parse::duration(text)).collect::<Result<_, _>>()?;
        options.comparison = match simulate {
            "nothing" => Comparison::Nothing,
            "ladder" => Comparison::Ladder,
            _ => Comparison::Scenario,
        };
        let prediction = what.scenario()?.host(host).predict_with(&options)?;
        Ok((prediction.json(), prediction.csv(), prediction.text(TEXT_WIDTH)))
    })
}

/// The number of nodes, operations and faults, and the duration in milliseconds.
type SizeTuple = (usize, usize, usize, f64);

/// The reduced scenario, the violated property or expectation, a description of the violation, the sizes before and
/// after, the number of runs, and whether no smaller candidate was left to try.
type ShrinkOutput = (String, String, String, (SizeTuple, SizeTuple), u64, bool);

/// Shrinks a failing run, like `dynamo-sim shrink`. `search` is the property and the budget. If `test_in` is given, the
/// result is a regression test for a file in that directory.
#[pyfunction]
pub fn shrink(
    py: Python<'_>,
    what: ScenarioArgs,
    which: RunSelector,
    search: (Option<String>, u64),
    test_in: Option<PathBuf>,
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<ShrinkOutput>> {
    stop.run_cancellable(py, jobs, |host| {
        let mut options = ShrinkOptions::default();
        options.property = search.0.as_deref().map(parse::property).transpose()?;
        options.budget = search.1;
        options.as_test = test_in.is_some();
        let counterexample =
            catch_policy_panic("while shrinking", || what.single_run(which)?.host(host).shrink_with(&options))?;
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
type TraceFilter = (Vec<String>, Vec<String>, Vec<String>, Vec<String>);

/// Returns the lines of `dynamo-sim trace --format json`. `times` is the start and end time.
#[pyfunction]
pub fn trace(
    py: Python<'_>,
    what: ScenarioArgs,
    which: RunSelector,
    only: TraceFilter,
    times: (Option<String>, Option<String>),
    all: bool,
    stop: &Stop,
) -> PyResult<Option<Vec<String>>> {
    let parse_time = |text: &Option<String>| text.as_deref().map(parse::duration).transpose();
    let (from, to) = without_gil(py, || Ok((parse_time(&times.0)?, parse_time(&times.1)?)))?;
    if let (Some(start), Some(end)) = times
        && from > to
    {
        return Err(new_exception(
            py,
            "ScenarioError",
            (format!("start {start} is after end {end}"), Vec::<String>::new()),
        ));
    }
    stop.run_cancellable(py, 1, |host| {
        let (keys, nodes, operations, kinds) = only;
        let kinds: Vec<_> = kinds.iter().map(|name| parse::event_kind(name)).collect::<Result<_, _>>()?;
        let trace = what.single_run(which)?.host(host).trace()?.between(from, to)?.background(all);
        let mut lines = Vec::new();
        catch_policy_panic(&format!("seed {}", trace.run().seed), || {
            trace.keys(keys).nodes(nodes).operations(operations).kinds(kinds).for_each_line(true, |line| {
                lines.push(line);
                ControlFlow::Continue(())
            })
        })?;
        Ok(lines)
    })
}
