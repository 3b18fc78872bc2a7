//! Runs one execution and checks it against the open goals.

use std::sync::Arc;

use dynamo_sim_campaign::runs::{RunFacts, RunResult, simulate_observed};
use dynamo_sim_core::check::{Opportunities, Probe, ProbeReport, PropertyResult};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::spec::Spec;

use super::clients::Clients;
use super::execution::{Choice, Execution, Phase};
use super::goal_tracker::{CheckSelection, GoalTracker};
use super::goals::Goal;
use super::scope::Scope;
use super::script::{Ending, KEY};
use super::state::State;
use super::traffic::{Traffic, TrafficObserver};
use crate::diagnosis::Narration;

/// The result of the search for one goal.
#[derive(Clone, Debug)]
pub enum GoalOutcome {
    /// A counterexample. No execution with fewer faults violates the goal.
    Violated {
        execution: Execution,
        spec: Box<Spec>,
        example: String,
    },
    /// All executions with up to this many faults were tried; `None` if not even the fault-free ones were.
    Survived(Option<u32>),
    NotTested(&'static str),
}

impl GoalOutcome {
    /// Replays the counterexample to `goal`. The narration is empty if there is none.
    pub fn narrate(&self, scope: &Scope, goal: &Goal) -> Result<Narration, InputError> {
        let GoalOutcome::Violated { spec, .. } = self else { return Ok(Narration::default()) };
        let config = scope.build_config(spec)?;
        Ok(Narration::of_minimal_script(&config, goal.property, config.keys.id(KEY)))
    }
}

/// An execution that is waiting to be run.
pub struct Job {
    pub(super) execution: Execution,
    /// The state in which the last phase begins.
    pub(super) start_state: Arc<State>,
    /// The end time of the execution, if it has already run and must now run until the cluster has settled.
    pub(super) ended_at: Option<Span>,
    pub(super) checks_mechanisms: bool,
}

#[derive(Default)]
pub struct JobResult {
    pub(super) report: ProbeReport,
    pub(super) traffic: Traffic,
    pub(super) digest: u128,
    pub(super) opportunities: Opportunities,
    pub(super) violations: Vec<(usize, GoalOutcome)>,
}

/// A reason why a run is not the execution that was intended.
pub(super) enum Flaw {
    /// The faults within an update were scripted for another time than the end of its get, which is given.
    Mistimed(Span),
    /// The execution is outside the scope of the search.
    Unsupported,
}

impl JobResult {
    pub(super) fn flaw(&self, execution: &Execution) -> Option<Flaw> {
        let phase = execution.last_phase();
        if let Some(inspected_at) = self.report.inspected_at
            && phase.choices.iter().any(|choice| phase.is_after_read(*choice))
        {
            let Some(read) = self.traffic.update_read else { return Some(Flaw::Unsupported) };
            if phase.read_ended_at != Some(read.ended_at) {
                return Some(Flaw::Mistimed(read.ended_at));
            } else if read.ended_at >= inspected_at {
                return Some(Flaw::Unsupported);
            }
        }
        let is_unsupported = self.report.has_overtaking_write || execution.has_excess_losses(&self.traffic.lost);
        is_unsupported.then_some(Flaw::Unsupported)
    }
}

/// Returns the open goals that a run violates, with their indices.
fn violated_goals<'a>(tracker: &'a GoalTracker<'_>, run: &RunResult, clients: &Clients) -> Vec<(usize, &'a Goal)> {
    if run.values.is_empty() && !run.findings.values().any(|finding| matches!(finding, PropertyResult::Violated { .. }))
    {
        return Vec::new();
    }
    tracker.open_goals().filter(|(_, goal)| goal.find_violation(run, clients).is_some()).collect()
}

impl Job {
    pub(super) fn run(&self, scope: &Scope, tracker: &GoalTracker<'_>) -> Result<JobResult, InputError> {
        let mut result = JobResult::default();
        let mut ended_at = self.ended_at;
        let execution = &self.execution;
        let rings =
            execution.phases.len() == 1 || matches!(execution.last_phase().choices.last(), Some(Choice::Join(_)));
        let checks =
            |is_settled| tracker.checks(CheckSelection { is_settled, rings, mechanisms: self.checks_mechanisms });
        let clients = &scope.cases[execution.case].clients;
        if ended_at.is_none() {
            let config = scope.build_config(&scope.build_spec(execution, Ending::Open))?;
            let key = config.keys.id(KEY).expect("a story has its key");
            let nodes = &scope.cases[execution.case].nodes;
            let mut probe = Probe::new(key, nodes);
            let mut observer = TrafficObserver::new(key, nodes, scope.timing.pause);
            let run = simulate_observed(&config, 0, checks(false), false, vec![&mut probe, &mut observer]);
            result.digest = run.end.digest;
            result.opportunities = run.opportunities();
            result.report = probe.report;
            result.traffic = observer.traffic;
            // This run ends without settling, so a violation must be confirmed by the longer run below. For example, a
            // write may look lost while its coordinator still holds a copy that will become a hint.
            let is_violated = !violated_goals(tracker, &run, clients).is_empty();
            // Conversely, a hint may hold the last copy of a write that a late version has replaced everywhere else.
            let may_hide_loss = result.traffic.has_late_coordination
                && scope.traits.may_hide_writes
                && result.report.nodes.iter().any(|node| node.has_hints);
            let is_suspect = result.flaw(execution).is_none() && (is_violated || may_hide_loss);
            ended_at = if is_suspect { result.report.inspected_at } else { None };
        }
        let Some(at) = ended_at.map(|at| scope.timing.round_up(at)) else { return Ok(result) };
        let execution = execution.followed_by(Phase::gap(at));
        let run_settled = |spec: Spec| -> Result<(Spec, RunResult), InputError> {
            let run = simulate_observed(&scope.build_config(&spec)?, 0, checks(true), false, Vec::new());
            Ok((spec, run))
        };
        let plain = run_settled(scope.build_spec(&execution, Ending::Settled(at)))?;
        result.digest ^= plain.1.end.digest;
        result.opportunities = result.opportunities.union(plain.1.opportunities());
        for (goal_index, goal) in violated_goals(tracker, &plain.1, clients) {
            let key_in = |run: &RunResult| run.end.violations.get(goal.property.name()).map(|site| site.keys.clone());
            let has_same_violation = |(_, run): &(Spec, RunResult)| {
                goal.find_violation(run, clients).is_some() && key_in(run) == key_in(&plain.1)
            };
            let mut with_control = None;
            if execution.faults > 0 {
                with_control =
                    run_settled(scope.build_spec(&execution, Ending::WithControl(at))).ok().filter(has_same_violation);
            }
            let at_fixed_times = with_control.as_ref().unwrap_or(&plain);
            let chained = run_settled(scope.chain_steps(&execution, &at_fixed_times.0)).ok().filter(has_same_violation);
            let (spec, run) = chained.as_ref().unwrap_or(at_fixed_times);
            let execution = execution.clone();
            let example = goal.find_violation(run, clients).unwrap_or_default();
            result
                .violations
                .push((goal_index, GoalOutcome::Violated { execution, spec: Box::new(spec.clone()), example }));
        }
        Ok(result)
    }
}
