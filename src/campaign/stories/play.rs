//! Runs one execution and checks it against the open goals.

use std::sync::Arc;

use super::goals::Goal;
use super::outlook::{Agenda, Judged};
use super::scope::Scope;
use super::script::{Ending, KEY};
use super::state::State;
use super::story::{Choice, Phase, Story};
use crate::campaign::runs::facts::Facts;
use crate::campaign::runs::result::RunResult;
use crate::campaign::runs::simulate::simulate_observed;
use crate::check::Finding;
use crate::check::opportunities::Opportunities;
use crate::check::probe::{Probe, ProbeReport};
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;

/// The result of the search for one goal.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    /// A counterexample. No execution with fewer faults violates the goal.
    Violated {
        story: Story,
        spec: Box<Spec>,
        example: String,
    },
    /// All executions with up to this many faults were tried; `None` if not even the fault-free ones were.
    Survived(Option<u32>),
    NotTested(&'static str),
}

/// An execution that is waiting to be run.
pub(crate) struct Job {
    pub(super) story: Story,
    /// The state in which the last phase begins.
    pub(super) before: Arc<State>,
    /// The end time of the execution, if it has already run and must now run until the cluster has settled.
    pub(super) ended_at: Option<Span>,
    pub(super) is_of_mechanisms: bool,
}

#[derive(Default)]
pub(crate) struct StoryRun {
    pub(super) seen: ProbeReport,
    pub(super) digest: u128,
    pub(super) opportunities: Opportunities,
    pub(super) violations: Vec<(usize, Answer)>,
}

/// Returns the open goals that a run violates, with their indices.
fn violated<'a>(tracker: &'a Agenda<'_>, run: &RunResult) -> Vec<(usize, &'a Goal)> {
    if run.answers.is_empty() && !run.findings.values().any(|finding| matches!(finding, Finding::Violated { .. })) {
        return Vec::new();
    }
    tracker.open().filter(|(_, goal)| goal.violation_in(run).is_some()).collect()
}

impl Job {
    pub(super) fn play(&self, scope: &Scope, tracker: &Agenda<'_>) -> Result<StoryRun, InputError> {
        let mut result = StoryRun::default();
        let mut ended_at = self.ended_at;
        let execution = &self.story;
        let rings = execution.phases.len() == 1 || matches!(execution.last().choices.last(), Some(Choice::Join(_)));
        let checks =
            |is_settled| tracker.checks(Judged { at_rest: is_settled, rings, mechanisms: self.is_of_mechanisms });
        if ended_at.is_none() {
            let config = scope.config_of(&scope.spec_of(execution, Ending::Open))?;
            let key = config.keys.id(KEY).expect("a story has its key");
            let mut probe = Probe::new(key, &scope.cases[execution.case].nodes);
            let run = simulate_observed(&config, 0, checks(false), false, vec![&mut probe]);
            // A violation is only suspected here: a short run may end while a coordinator still holds a copy that will
            // become a hint.
            let is_valid = probe.report.lost_messages <= execution.lost_messages && !probe.report.has_overtaking_write;
            let is_suspect = is_valid && !violated(tracker, &run).is_empty();
            result.digest = run.end.digest;
            result.opportunities = run.opportunities();
            ended_at = if is_suspect { probe.report.inspected_at } else { None };
            result.seen = probe.report;
        }
        let Some(at) = ended_at.map(|at| scope.pace.rounded(at)) else { return Ok(result) };
        let execution = execution.followed_by(Phase::gap(at));
        let run_settled = |spec: Spec| -> Result<(Spec, RunResult), InputError> {
            let run = simulate_observed(&scope.config_of(&spec)?, 0, checks(true), false, Vec::new());
            Ok((spec, run))
        };
        let plain = run_settled(scope.spec_of(&execution, Ending::Settled(at)))?;
        result.digest ^= plain.1.end.digest;
        for (goal_index, goal) in violated(tracker, &plain.1) {
            let key_in = |run: &RunResult| run.end.violations.get(goal.property.name()).map(|site| site.keys.clone());
            let has_same_violation =
                |(_, run): &(Spec, RunResult)| goal.violation_in(run).is_some() && key_in(run) == key_in(&plain.1);
            let mut with_control = None;
            if execution.faults > 0 {
                with_control =
                    run_settled(scope.spec_of(&execution, Ending::WithControl(at))).ok().filter(has_same_violation);
            }
            let at_fixed_times = with_control.as_ref().unwrap_or(&plain);
            let chained = run_settled(scope.in_sequence(&execution, &at_fixed_times.0)).ok().filter(has_same_violation);
            let (spec, run) = chained.as_ref().unwrap_or(at_fixed_times);
            let execution = execution.clone();
            let example = goal.violation_in(run).unwrap_or_default();
            result
                .violations
                .push((goal_index, Answer::Violated { story: execution, spec: Box::new(spec.clone()), example }));
        }
        Ok(result)
    }
}
