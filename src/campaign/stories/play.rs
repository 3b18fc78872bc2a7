//! Runs one story, and judges it by the goals that are open.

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

/// What the stories say about a goal.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    /// No story with fewer faults than this one violates it.
    Violated {
        story: Story,
        spec: Box<Spec>,
        example: String,
    },
    /// All stories with up to so many faults were tried; `None` if not even those without one.
    Survived(Option<u32>),
    NotTested(&'static str),
}

/// A story that waits for its run.
pub(crate) struct Job {
    pub(super) story: Story,
    /// The state in which its last phase begins.
    pub(super) before: Arc<State>,
    /// When it was over, if it has run before and now runs until the cluster has come to rest.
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

/// The open goals that a run violates, with their numbers.
fn violated<'a>(agenda: &'a Agenda<'_>, run: &RunResult) -> Vec<(usize, &'a Goal)> {
    if run.answers.is_empty() && !run.findings.values().any(|finding| matches!(finding, Finding::Violated { .. })) {
        return Vec::new();
    }
    agenda.open().filter(|(_, goal)| goal.violation_in(run).is_some()).collect()
}

impl Job {
    pub(super) fn play(&self, scope: &Scope, agenda: &Agenda<'_>) -> Result<StoryRun, InputError> {
        let mut played = StoryRun::default();
        let mut ended_at = self.ended_at;
        let story = &self.story;
        let rings = story.phases.len() == 1 || matches!(story.last().choices.last(), Some(Choice::Join(_)));
        let checks = |at_rest| agenda.checks(Judged { at_rest, rings, mechanisms: self.is_of_mechanisms });
        if ended_at.is_none() {
            let config = scope.config_of(&scope.spec_of(story, Ending::Open))?;
            let key = config.keys.id(KEY).expect("a story has its key");
            let mut probe = Probe::new(key, &scope.cases[story.case].nodes);
            let run = simulate_observed(&config, 0, checks(false), false, vec![&mut probe]);
            // A short run may end while a coordinator still has a copy that it will turn into a hint.
            let counts = probe.report.lost_messages <= story.lost_messages && !probe.report.has_overtaking_write;
            let is_suspect = counts && !violated(agenda, &run).is_empty();
            played.digest = run.end.digest;
            played.opportunities = run.opportunities();
            ended_at = if is_suspect { probe.report.inspected_at } else { None };
            played.seen = probe.report;
        }
        let Some(at) = ended_at.map(|at| scope.pace.rounded(at)) else { return Ok(played) };
        let story = story.followed_by(Phase::gap(at));
        let settled = |spec: Spec| -> Result<(Spec, RunResult), InputError> {
            let run = simulate_observed(&scope.config_of(&spec)?, 0, checks(true), false, Vec::new());
            Ok((spec, run))
        };
        let plain = settled(scope.spec_of(&story, Ending::Settled(at)))?;
        played.digest ^= plain.1.end.digest;
        for (number, goal) in violated(agenda, &plain.1) {
            let key_in = |run: &RunResult| run.end.violations.get(goal.property.name()).map(|site| site.keys.clone());
            let is_alike =
                |(_, run): &(Spec, RunResult)| goal.violation_in(run).is_some() && key_in(run) == key_in(&plain.1);
            let mut with_control = None;
            if story.faults > 0 {
                with_control = settled(scope.spec_of(&story, Ending::WithControl(at))).ok().filter(is_alike);
            }
            let at_fixed_times = with_control.as_ref().unwrap_or(&plain);
            let in_sequence = settled(scope.in_sequence(&story, &at_fixed_times.0)).ok().filter(is_alike);
            let (spec, run) = in_sequence.as_ref().unwrap_or(at_fixed_times);
            let story = story.clone();
            let example = goal.violation_in(run).unwrap_or_default();
            played.violations.push((number, Answer::Violated { story, spec: Box::new(spec.clone()), example }));
        }
        Ok(played)
    }
}
