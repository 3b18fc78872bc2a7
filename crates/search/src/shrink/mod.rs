//! Shrinks a failing run to the smallest scenario found that still has the same violation.
//!
//! First, random faults and client requests are written out as script steps. Then steps, clients, keys, nodes and time
//! are removed as long as the scenario still fails. Each candidate is written as text, parsed like any scenario, and
//! simulated. Finally, the message delays that the failure needs are written out.

pub(crate) mod case;
mod delays;
pub mod faults;
mod nodes;
mod passes;
pub(crate) mod record;
pub(crate) mod regression;
pub mod requests;
pub(crate) mod retries;
pub mod script;
pub(crate) mod search;
mod sequences;

pub use case::{Case, Target};
use dynamo_sim_core::check::{Expectation, Property, Subject, Verdict as Judged};
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::RunOutcome;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::expand_failures;
use dynamo_sim_scenario::source::Source;
use dynamo_sim_scenario::spec::{Action, Digest, ItemValue, LatencyBound, Name, OneOrMany, Spec, Step, StepExpect};
use dynamo_sim_scenario::{defaults, spec};
pub use faults::without_chaos;
pub use record::{Recorder, Request};
pub use regression::{has_literal_merges, with_control_operations};
use requests::SetWrites;
pub use requests::original_group_name;
pub use search::{Judge, Verdict, judge_by};

/// The search for the smallest scenario.
type Search<'a> = search::Search<'a, Spec>;

/// The maximum number of requests to convert into steps, since the script is parsed again for each candidate.
pub(crate) const MAX_SCRIPTED_REQUESTS: usize = 2_000;

/// The part of the run budget reserved for the final passes, which make the result readable.
const FINAL_PASS_RUNS: u64 = 8;

/// The part of the run budget reserved for making message delays explicit.
const DELAY_PASS_RUNS: u64 = 2;

/// The size of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Size {
    /// The number of nodes, including spares.
    pub nodes: usize,
    /// The number of client requests. An update counts as two.
    pub operations: usize,
    /// The number of faults and membership changes.
    pub faults: usize,
    /// The length of the run, excluding the time to settle.
    pub duration: Span,
}

/// The shrunk scenario, with statistics about the search.
#[derive(Clone, PartialEq, Debug)]
pub struct ShrinkResult {
    /// The scenario, with the failure as its expectation.
    pub spec: Spec,
    /// The name of the violated property, expectation or step.
    pub broken: String,
    /// An example of the violation from the shrunk scenario's run.
    pub example: String,
    /// The size of the original scenario.
    pub before: Size,
    /// The size of the shrunk scenario; all zero if shrinking was cancelled before it could be measured.
    pub after: Size,
    /// The number of runs that shrinking took.
    pub runs: u64,
    /// Whether the search ran out of smaller candidates, rather than out of budget.
    pub is_smallest: bool,
}

/// Shrinks the failing scenario `start`, from which [`Case::new`] built `case`, within a budget of runs.
///
/// # Errors
/// Returns an error if the result cannot be written as a scenario that expects its own failure.
pub fn shrink(
    case: &Case<'_>,
    start: &Spec,
    budget: u64,
    judge: &mut Judge<'_>,
    progress: &mut dyn FnMut(u64, &Spec),
) -> Result<ShrinkResult, String> {
    let before = size_of_run(case, start);
    let main_budget = budget.saturating_sub(DELAY_PASS_RUNS + FINAL_PASS_RUNS);
    let is_stopped = || case.is_stopped();
    let mut search = Search::new(start.clone(), main_budget, judge, progress).with_stop_check(&is_stopped);
    if case.is_seen_on_the_way() {
        passes::shorten_settle(&mut search);
    }
    convert_faults_to_steps(&mut search, case);
    if must_keep_merges(case, start) {
        // Updates change the timing of their puts, which the only violation of a shortened run rarely survives.
        convert_clients_to_steps(&mut search, case);
    }
    passes::shorten_run(&mut search);
    convert_clients_to_steps(&mut search, case);
    let mut is_smallest = false;
    while !search.is_spent() && !is_smallest {
        let previous = search.best.clone();
        passes::shorten_run(&mut search);
        passes::remove_keys(&mut search);
        passes::remove_faults(&mut search);
        passes::remove_clients(&mut search);
        passes::remove_operations(&mut search);
        passes::shrink_groups(&mut search);
        convert_clients_to_steps(&mut search, case);
        search.take(script::without_unused_keys(&search.best));
        if !case.is_regression_test {
            passes::remove_nodes(&mut search, case);
        }
        passes::simplify_network(&mut search);
        passes::simplify_steps(&mut search, case);
        passes::simplify_config(&mut search, case);
        passes::shrink_faults(&mut search);
        passes::shorten_gaps(&mut search);
        passes::round_times(&mut search);
        is_smallest = search.best == previous && !search.is_spent();
    }
    search.allow(budget.saturating_sub(search.runs + FINAL_PASS_RUNS));
    delays::make_explicit(&mut search, case);
    // Some operations were needed only because they changed the random delays of others. Now that the delays are
    // written out, they can be removed.
    is_smallest &= sequences::remove_sequences(&mut search);
    is_smallest &= delays::remove_redundant_faults(&mut search, case);
    search.allow(FINAL_PASS_RUNS.min(budget));
    if !case.concerns_final_state(&search.best) {
        passes::shorten_settle(&mut search);
    }
    search.take(script::without_unused_keys(&search.best));
    search.take(script::sort_steps(&search.best));
    search.take(script::normalize_step_names(&search.best));
    let result = build_result(case, search.best.clone(), before, search.runs, is_smallest)?;
    Ok(if case.is_regression_test {
        ShrinkResult { spec: regression::build_test(case, &search.best, &result), ..result }
    } else {
        result
    })
}

/// Runs the smallest scenario once more, to describe its failure and make it the expectation.
fn build_result(
    case: &Case<'_>,
    spec: Spec,
    before: Size,
    runs: u64,
    is_smallest: bool,
) -> Result<ShrinkResult, String> {
    let Some((result, recorder)) = case.run_and_record(&spec) else {
        case.is_stopped().then_some(()).ok_or("internal error: shrinking produced an invalid scenario")?;
        let broken = case.short(&spec);
        let example = String::new();
        let spec = Spec { about: format!("Violates {broken}."), ..spec };
        return Ok(ShrinkResult { spec, broken, example, before, after: Size::default(), runs, is_smallest: false });
    };
    let (broken, example) = case.describe(&result);
    let about =
        if example.is_empty() { format!("Violates {broken}.") } else { format!("Violates {broken}: {example}") };
    let spec = Spec { about: truncate_to_line(&about), ..with_expected_failure(case, &spec, &result)? };
    let digest = delays::depends_on_seed(case, &spec).then_some(Digest(result.outcome.end.digest));
    let spec = Spec { digest, ..spec };
    let after = measure_size(&result.candidate, &recorder, &result.outcome.end);
    Ok(ShrinkResult { spec, broken, example, before, after, runs, is_smallest })
}

/// Runs a scenario to measure its size, which is all zero if the run is cancelled.
pub fn size_of_run(case: &Case<'_>, spec: &Spec) -> Size {
    let run = case.prepare(spec).and_then(|candidate| Some((case.record_requests(&candidate)?, candidate)));
    run.map(|((recorder, end), candidate)| measure_size(&candidate, &recorder, &end)).unwrap_or_default()
}

/// Measures the size of a scenario from its run.
fn measure_size(candidate: &case::Candidate, recorder: &Recorder, end: &RunOutcome) -> Size {
    let config = &candidate.built.config;
    let duration_ns = end.ended_at.0.saturating_sub(config.settle.0);
    let is_fault =
        |step: &&cluster::Step| matches!(step.action, cluster::Action::Fault(_) | cluster::Action::Admin { .. });
    Size {
        nodes: config.node_names.len(),
        operations: recorder.requests.len(),
        faults: config.steps.iter().filter(is_fault).count(),
        duration: Span(duration_ns),
    }
}

/// Turns random faults into script steps, and merges each crash and its restart into a crash with a duration.
fn convert_faults_to_steps(search: &mut Search<'_>, case: &Case<'_>) {
    if search.best.failures.is_some()
        && let Some(candidate) = case.prepare(&search.best)
    {
        let expanded = expand_failures(&search.best, candidate.built.config.seed, &candidate.loaded.files);
        search.take(expanded.expect("its run was built").spec);
    }
    if search.best.chaos.is_some()
        && let Some(candidate) = case.prepare(&search.best)
    {
        search.take(faults::without_chaos(&search.best, &candidate.built));
    }
    search.take(faults::merge_restarts_into_crashes(&search.best));
}

fn must_keep_merges(case: &Case<'_>, spec: &Spec) -> bool {
    case.is_regression_test && regression::concerns_merges(spec)
}

/// Converts the requests of client groups into script steps. If there are too many, shrinks the run first.
fn convert_clients_to_steps(search: &mut Search<'_>, case: &Case<'_>) {
    passes::simplify_clients(search);
    while !search.best.clients.is_empty() && !search.is_spent() {
        let Some(candidate) = case.prepare(&search.best) else { return };
        let Some((recorder, _)) = case.record_requests(&candidate) else { return };
        if recorder.requests.len() <= MAX_SCRIPTED_REQUESTS {
            let best = search.best.clone();
            let script = |writes| requests::with_scripted_requests(&best, &candidate.built, &recorder, &[], writes);
            let merged = if must_keep_merges(case, &best) { script(SetWrites::Merged) } else { None };
            search.take_first([merged, script(SetWrites::Literal)]);
            return;
        }
        let previous = search.best.clone();
        passes::remove_clients(search);
        passes::shrink_groups(search);
        passes::shorten_run(search);
        if search.best == previous {
            return;
        }
    }
}

/// Rewrites the scenario to expect the failing result of its run.
fn with_expected_failure(case: &Case<'_>, spec: &Spec, result: &case::CandidateResult) -> Result<Spec, InputError> {
    let mut spec = spec.clone();
    match &case.target {
        Target::Property(_) => {}
        Target::Metric => {
            let judgement = result.judgements.first().filter(|judgement| judgement.verdict == Judged::Broken);
            let judgement = judgement
                .ok_or_else(|| InputError::new("internal error: the original failure disappeared during shrinking"))?;
            // A duration that never ended has no finite value to expect, so the file keeps its violated bound.
            let Some(observed) = judgement.value.filter(|observed| observed.is_finite()) else { return Ok(spec) };
            spec.expect
                .first_mut()
                .ok_or_else(|| InputError::new("internal error: shrinking removed the failed expectation"))?
                .expect_value(observed, judgement.unit);
        }
        Target::Step(name) => {
            let step = spec.script.iter_mut().find(|step| is_named(step, name)).ok_or_else(|| {
                InputError::new(format!("internal error: shrinking removed the failed step `{name}`"))
            })?;
            step.expect = Some(expectation_from_result(step, name, result)?);
        }
    }
    Ok(spec)
}

fn is_named(step: &Step, name: &str) -> bool {
    step.name.as_deref() == Some(name)
}

/// Converts a step's actual result into an expectation, with the fields that its old expectation checked.
fn expectation_from_result(step: &Step, name: &str, run: &case::CandidateResult) -> Result<StepExpect, InputError> {
    let result = case::step_result(&run.candidate, &run.outcome.end, name)
        .ok_or_else(|| InputError::new(format!("internal error: shrinking removed the failed step `{name}`")))?;
    let outcome =
        result.outcome.ok_or_else(|| InputError::new("cannot shrink a failed expectation of an `inspect` step"))?;
    let node =
        |node: dynamo_sim_core::kernel::NodeId| Name(run.candidate.built.config.node_names[node.index()].clone());
    let old_expect = step.expect.clone().unwrap_or_else(defaults);
    let is_read = matches!(step.action, Action::Get(_)) && outcome == Outcome::Ok;
    Ok(StepExpect {
        outcome: Some(outcome),
        latency: old_expect.latency.and(result.latency).map(LatencyBound::exactly),
        stale: old_expect.stale.and(result.stale),
        coordinator: old_expect.coordinator.and(result.coordinator.map(node)),
        values: is_read.then(|| result.values.iter().map(|text| parse_value(text)).collect()),
        ..defaults()
    })
}

/// Parses a value as it is printed in results: a string, or the items of a set in brackets.
fn parse_value(text: &str) -> ItemValue {
    match text.strip_prefix('[').and_then(|items| items.strip_suffix(']')) {
        Some("") => OneOrMany::Many(Vec::new()),
        Some(items) => OneOrMany::Many(items.split(", ").map(String::from).collect()),
        None => OneOrMany::One(text.to_string()),
    }
}

/// Collapses and truncates text, since `about` is shown as one line of a list.
fn truncate_to_line(text: &str) -> String {
    const MAX_CHARS: usize = 300;
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_CHARS) {
        Some((offset, _)) => format!("{}…", &line[..offset]),
        None => line,
    }
}

/// Finds the failure to shrink. Returns it with a scenario whose only expectation is the violated one.
///
/// # Errors
/// Returns an error if nothing is violated, or if the violations cannot be shrunk.
pub fn find(files: &dyn Source, single: &Spec, wanted: Option<Property>) -> Result<(Target, Spec), String> {
    find_violation(files, single, wanted, &|_| false)?.ok_or_else(|| no_violation_message(wanted))
}

/// Returns the error message for a run that has no violation to shrink.
pub fn no_violation_message(wanted: Option<Property>) -> String {
    match wanted {
        Some(property) => format!("property `{}` is not violated in this run", property.name()),
        None => "this run violates no property or expectation".into(),
    }
}

/// Like [`find`], but returns `Ok(None)` if the run has no violation. An expectation for which `is_last_resort` returns
/// true is chosen only if no other can be shrunk.
pub fn find_violation(
    files: &dyn Source,
    single: &Spec,
    wanted: Option<Property>,
    is_last_resort: &dyn Fn(&Expectation) -> bool,
) -> Result<Option<(Target, Spec)>, String> {
    let mut single = single.clone();
    // Drop metadata about the original file, such as where its values came from, since shrinking replaces those values.
    single.origins.0.clear();
    single.regression = None;
    // The search shortens `settle` by itself.
    single.measure.until_settled = false;
    // Name the steps that have expectations, since their indices change during shrinking.
    for (index, step) in single.script.iter_mut().enumerate().filter(|(_, step)| step.expect.is_some()) {
        step.name.get_or_insert_with(|| Name(format!("step-{index}")));
    }
    let try_target = |target: Target, expect: Vec<spec::Expectation>| {
        let spec = Spec { expect, ..single.clone() };
        Case::new(files, target.clone(), &spec).map(|_| (target, spec))
    };
    let try_property = |property: Property| try_target(Target::Property(property), vec![expect_violation(property)]);
    if let Some(property) = wanted {
        return Ok(try_property(property));
    }
    let mut reasons = Vec::new();
    let run = case::run_spec(files, &single).ok_or("cannot run the scenario; use `run` to see the error")?;
    let expectations = dynamo_sim_campaign::verdicts::expectations(&run.candidate.loaded)?;
    let mut violated: Vec<_> = run.judgements.iter().filter(|judgement| judgement.verdict == Judged::Broken).collect();
    violated.sort_by_key(|judgement| is_last_resort(&expectations[judgement.expectation as usize]));
    for judgement in violated {
        let index = judgement.expectation as usize;
        let found = match &expectations[index].subject {
            Subject::Property { must_break: true, .. } => {
                reasons.push(format!(
                    "expectation `{}`: the expected violation did not occur, so there is nothing to shrink",
                    judgement.text
                ));
                continue;
            }
            Subject::Property { .. } => {
                dynamo_sim_campaign::verdicts::asserted_properties(&run.outcome, [&expectations[index]])
                    .into_iter()
                    .find_map(try_property)
            }
            Subject::Metric { .. } => {
                let isolated = dynamo_sim_campaign::verdicts::expect::for_single_run(
                    &single.expect[index],
                    &expectations[index],
                    judgement.setting,
                );
                isolated.and_then(|isolated| try_target(Target::Metric, vec![isolated]))
            }
        };
        match found {
            Some(found) => return Ok(Some(found)),
            None => reasons.push(format!(
                "expectation `{}` compares multiple settings or seeds, but `shrink` works on a single run",
                judgement.text
            )),
        }
    }
    for name in single.script.iter().filter(|step| step.expect.is_some()).filter_map(|step| step.name.as_deref()) {
        match case::step_result(&run.candidate, &run.outcome.end, name)
            .filter(|result| !case::broken(result).is_empty())
        {
            Some(result) if result.outcome.is_none() => {
                reasons.push(format!(
                    "step {name}: `shrink` supports a step's `expect` only if the step is a client operation"
                ));
            }
            Some(_) => {
                if let Some(found) = try_target(Target::Step(name.to_string()), Vec::new()) {
                    return Ok(Some(found));
                }
            }
            None => {}
        }
    }
    if reasons.is_empty() {
        return Ok(None);
    }
    Err(format!("these failures cannot be shrunk:\n{}", reasons.join("\n")))
}

/// Returns an expectation that `property` is violated, which makes each candidate's run check the property.
fn expect_violation(property: Property) -> spec::Expectation {
    spec::Expectation::of_property(property.name(), Some(spec::Must::Break))
}
