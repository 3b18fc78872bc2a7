//! A run as a script of its faults and requests.
//!
//! Clients wait for responses, so removing any fault from a run shifts all later requests, and a violation vanishes by
//! chance. In a script, each request keeps its time, its node and its random delays.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use super::{Examiner, FAULT_BEGINS, FirstViolation};
use crate::campaign::shrink::case::{Candidate, is_seen_on_the_way};
use crate::campaign::shrink::record::{Recorder, Request};
use crate::campaign::shrink::search::Search;
use crate::campaign::shrink::{Judge, MAX_SCRIPTED_REQUESTS, faults, requests, retries, script};
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::outcome::{FaultResult, MoveResult};
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize;
use crate::network::DropReason;
use crate::scenario::analysis::effects::Timeline;
use crate::scenario::build::failures::expand_failures;
use crate::scenario::build::key_position;
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{self, Name, Position, Select, Spec, Step, Targets};
use crate::trace::explain::{Explanation, TimedClause};
use dynamo_sim_data::narration::names::TraceFormatter;

#[derive(Clone)]
pub(crate) struct Replay {
    /// The scenario with its client groups, and with its random faults as steps.
    base: Spec,
    original: Rc<Candidate>,
    /// The requests of the client groups that the script repeats.
    requests: Recorder,
    /// The key of the violation, and its position on the ring.
    key: (KeyId, Position),
    /// Whether a write that contacts several nodes is sent by a client group. Otherwise it goes to one of them.
    keeps_retries: bool,
}

impl Replay {
    /// Records the run of `spec`, and keeps what precedes `violation`.
    pub(super) fn record(examiner: &Examiner<'_>, spec: &Spec, violation: &FirstViolation) -> Option<Replay> {
        let mut base = spec.clone();
        let mut original = examiner.prepare(&base.to_string())?;
        if base.failures.is_some() {
            base = expand_failures(&base, base.seed.0, &original.loaded.files).ok()?.spec;
            original = examiner.prepare(&base.to_string())?;
        }
        let mut recorder = Recorder::default();
        let end = examiner.observe(&original.built.config, &mut recorder)?;
        recorder.pin_draws(&mut base);
        let base = faults::without_turns(&faults::without_chaos(&base, &original.built), &original.built, &end);
        let mut base = faults::merge_restarts_into_crashes(&base);

        let until = violation.at.unwrap_or(SimTime::MAX);
        base = script::without_steps(&base, &script::step_indices(&base, |step| step.at > Some(Span(until.0))));
        if is_seen_on_the_way(examiner.property) {
            (base.settle, base.measure.until_settled) = (Span::ZERO, false);
        }
        let key = violation.key?;
        let name = original.built.config.keys.name(key);
        let position = key_position(&base, &original.loaded.files, &name)?;
        let requests = recorder.select(|request| request.began_at <= until);
        Some(Replay { base, original: Rc::new(original), requests, key: (key, position), keeps_retries: false })
    }

    /// Removes the steps and requests that a violation does not need. Returns `None` if no script has the violation.
    pub(super) fn reduce(self, explanation: &Explanation, budget: u64, judge: &mut Judge<'_>) -> (Option<Replay>, u64) {
        let starts = self.starting_points(explanation);
        // The search never runs its first value, so that must differ from every real candidate.
        let placeholder =
            Replay { base: Spec { about: "-".repeat(self.base.about.len() + 1), ..self.base.clone() }, ..self };
        let mut judge = |texts: &[String]| judge(texts);
        let mut progress = |_, _: &Replay| {};
        let mut search = Search::new(placeholder, budget, &mut judge, &mut progress);
        if search.take_first(starts).is_none() {
            return (None, search.runs);
        }
        remove_steps(&mut search, explanation);
        let operations = Vec::from_iter(search.best.requests.operations().map(|operation| operation[0].op));
        let has_fewer_requests = search.take_away(operations.len(), |replay, removed| {
            let removed = BTreeSet::from_iter(removed.iter().map(|index| operations[*index]));
            replay.with_operations(|operation| !removed.contains(&operation[0].op))
        });
        if has_fewer_requests {
            remove_steps(&mut search, explanation);
        }
        (Some(search.best), search.runs)
    }

    /// Returns scripts with ever more requests: those that `explanation` tells, all for its key, and those for any key,
    /// whose timeouts may have made nodes suspect each other.
    fn starting_points(&self, explanation: &Explanation) -> Vec<Replay> {
        let is_told = |request: &&Request| explanation.told_requests.contains(&request.op);
        let selections = [
            self.with_operations(|operation| operation.iter().any(is_told)),
            self.with_operations(|operation| operation[0].key == self.key.0),
            self.clone(),
        ];
        let last_told = self.requests.requests.iter().rposition(|request| is_told(&request));
        let end = last_told.map_or(SimTime::MAX, |index| self.requests.requests[index].began_at);

        let mut starts = Vec::new();
        for mut selection in selections {
            if selection.requests.requests.len() > MAX_SCRIPTED_REQUESTS {
                let earlier = selection.requests.requests.iter().rev().filter(|request| request.began_at <= end);
                let start = earlier.take(MAX_SCRIPTED_REQUESTS).last().map_or(end, |request| request.began_at);
                selection = selection.with_operations(|operation| (start..=end).contains(&operation[0].began_at));
            }
            starts.extend([selection.clone(), Replay { keeps_retries: true, ..selection }]);
        }
        starts
    }

    /// Returns the steps that `explanation` does not tell, each with the nanoseconds of its start and its end.
    fn untold_steps(&self, explanation: &Explanation) -> Vec<(usize, (u64, u64))> {
        let name_table = NameTable::of(&self.base);
        let timeline = Timeline::new(&self.base, &name_table);
        let names = &self.original.built.config.node_names;
        let steps =
            (0..self.base.script.len()).map(|step| (step, (timeline.start(step).earliest, timeline.latest_end(step))));
        steps.filter(|(step, period)| !is_told(explanation, &self.base.script[*step], *period, names)).collect()
    }

    fn with_operations(&self, keep: impl Fn(&[&Request]) -> bool) -> Replay {
        let kept = self.requests.operations().filter(|operation| keep(operation)).flatten();
        let kept = BTreeSet::from_iter(kept.map(|request| request.op));
        Replay { requests: self.requests.select(|request| kept.contains(&request.op)), ..self.clone() }
    }

    /// Returns the same faults and requests with the cluster, network and client settings of `changed`.
    pub(super) fn with_settings_of(&self, changed: &Spec) -> Replay {
        let Spec { cluster, network, clients, .. } = changed.clone();
        Replay { base: Spec { cluster, network, clients, ..self.base.clone() }, ..self.clone() }
    }

    /// Returns the script; `None` if its clients do something that a script cannot.
    pub fn spec(&self) -> Option<Spec> {
        let built = &self.original.built;
        if self.keeps_retries {
            retries::with_retrying_groups(&self.base, built, &self.requests, self.key)
        } else {
            Some(script::without_unused_keys(&requests::without_clients(&self.base, built, &self.requests)?))
        }
    }

    /// Describes the faults and membership changes of the script that `explanation` does not tell.
    pub fn fault_events(&self, examiner: &Examiner<'_>, explanation: &Explanation) -> Option<Vec<TimedClause>> {
        if !self.base.script.iter().any(|step| step.action.disturbs()) {
            return Some(Vec::new());
        }
        // The groups stay, so that a fault names them as the user's file does.
        let mut spec = self.base.clone();
        spec.clients.iter_mut().for_each(|group| group.operations.0 = Some(1));
        let config = examiner.config(&spec)?;
        let end = examiner.observe(&config, &mut Recorder::default())?;
        Some(describe_faults(&config, (&end.faults, &end.moves), explanation))
    }
}

/// Describes a run's faults and membership changes, except for the faults that `explanation` tells.
pub(super) fn describe_faults(
    config: &RunConfig,
    (faults, moves): (&[FaultResult], &[MoveResult]),
    explanation: &Explanation,
) -> Vec<TimedClause> {
    let is_told = |fault: &FaultResult| match &config.steps[fault.step as usize].action {
        Action::Fault(Fault::Crash { nodes, .. } | Fault::Wipe { nodes, .. }) => {
            nodes.iter().all(|node| explanation.told_faults.contains(&(fault.from, *node)))
        }
        _ => false,
    };
    let faults = faults.iter().filter(|fault| !is_told(fault)).map(|fault| (fault.step, fault.from, fault.to));
    let moves = moves.iter().map(|change| (change.step, change.from, None));

    let names = TraceFormatter { config };
    let describe = |(step, from, to): (u32, SimTime, Option<SimTime>)| {
        let action = &config.steps[step as usize].action;
        let kind = if matches!(action, Action::Fault(_)) { FAULT_BEGINS } else { "the membership changes" };
        let length = to.filter(|to| *to > from).map(|to| format!(" (for {})", humanize::span(to.since(from))));
        (from, format!("{kind}: {}{}", names.action(action), length.unwrap_or_default()))
    };
    faults.chain(moves).map(describe).collect()
}

/// Removes steps, but not the faults and changes that `explanation` tells. Others could often take their place, but did
/// not.
fn remove_steps(search: &mut Search<'_, Replay>, explanation: &Explanation) {
    // Of several faults that would each do, the one that overlaps the events is the likeliest to have done it.
    let times = || explanation.events.iter().map(|(time, _)| time.0);
    let is_early = |(_, end)| Some(end) < times().min();
    let is_late = |(start, _)| Some(start) > times().max();
    for is_remote in [&is_early as &dyn Fn((u64, u64)) -> bool, &is_late] {
        let steps = search.best.untold_steps(explanation).into_iter();
        let remote = steps.filter(|(_, period)| is_remote(*period)).map(|(step, _)| step).collect();
        search.take_first([Replay { base: script::without_steps(&search.best.base, &remote), ..search.best.clone() }]);
    }
    // Among those, the first has already done it, so later ones go first.
    let mut steps = search.best.untold_steps(explanation);
    steps.sort_by_key(|(_, (start, _))| Reverse(*start));
    search.take_away(steps.len(), |replay, removed| Replay {
        base: script::without_steps(&replay.base, &removed.iter().map(|index| steps[*index].0).collect()),
        ..replay.clone()
    });
}

/// Returns whether `explanation` tells an effect of `step`, which is active from `start` to `end`.
fn is_told(explanation: &Explanation, step: &Step, (start, end): (u64, u64), names: &[String]) -> bool {
    let mut misses = explanation.told_misses.iter().filter(|(time, ..)| (start..=end).contains(&time.0));
    match &step.action {
        spec::Action::Join(change) | spec::Action::Leave(change) => {
            explanation.told_members.iter().any(|node| names[node.index()] == change.node.0)
        }
        spec::Action::Cut(_) => misses.any(|(.., reason)| *reason == Some(DropReason::Cut)),
        spec::Action::Link(_) => misses.any(|(.., reason)| *reason == Some(DropReason::Chance)),
        action => {
            let is_outage = matches!(action, spec::Action::Crash(_) | spec::Action::Pause(_));
            let mut action = action.clone();
            let Targets::Nodes(nodes) = action.targets_mut() else { return false };
            let hits = |node: NodeId| nodes.0.contains(&Select::Node(Name(names[node.index()].clone())));
            explanation.told_faults.iter().any(|(time, node)| start == time.0 && hits(*node))
                || is_outage && misses.any(|(_, node, reason)| reason.is_none() && hits(*node))
        }
    }
}

impl fmt::Display for Replay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.spec().map_or(Ok(()), |spec| spec.fmt(f))
    }
}
