//! Selects the steps and requests of a run that its violation needs.
//!
//! Most of them are near the events of the explanation, and small scripts are cheap. So the search starts with the
//! nearest ones, adds more until the violation recurs, and only then tries to remove each.

use std::cmp::Reverse;
use std::iter::successors;
use std::ops::RangeInclusive;

use dynamo_sim_core::kernel::{NodeId, SimTime, Span};
use dynamo_sim_core::network::DropReason;
use dynamo_sim_scenario::analysis::Timeline;
use dynamo_sim_scenario::spec::{Name, Select, Step, Targets};
use dynamo_sim_scenario::{NameTable, spec};
use dynamo_sim_trace::explain::Explanation;

use super::Examiner;
use super::replay::{Recording, Replay};
use crate::shrink::MAX_SCRIPTED_REQUESTS;
use crate::shrink::record::Request;
use crate::shrink::search::remove_chunks;

/// How much of the budget a script of the whole run takes, beyond the unit that each script takes.
const FULL_SCRIPT_COST: usize = 6;

/// How much of the original violation a script has.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    None,
    SameViolation,
    /// The requests fare alike too, so no fault that the events depend on has been replaced by another.
    SameEvents,
}

/// A step of the script, and its distance from the events.
#[derive(Clone, Copy)]
struct TimedStep {
    index: usize,
    start: SimTime,
    distance: Span,
}

/// The search for a small script of one explained violation.
pub(super) struct Reduction<'a> {
    examiner: &'a Examiner<'a>,
    explanation: &'a Explanation,
    best: Replay,
    likeness: Likeness,
    /// The times of the events, and of what may have caused their suspicions or destroyed their hints.
    times: Vec<SimTime>,
    runs: u64,
    budget_left: u64,
}

impl Reduction<'_> {
    /// Returns the smallest script found within `budget`, if any has the violation, and the number of runs.
    /// `empty` is the script with all steps and no requests of client groups.
    pub(super) fn run(
        examiner: &Examiner<'_>,
        explanation: &Explanation,
        empty: Replay,
        budget: u64,
    ) -> (Option<Replay>, u64) {
        let mut times = explanation.told.coordinator_crashes.clone();
        times.extend(explanation.events.iter().map(|(time, _)| *time));
        times.extend(explanation.told.periods().map(|(from, _)| from));
        let mut search = Reduction {
            examiner,
            explanation,
            best: empty,
            likeness: Likeness::None,
            times,
            runs: 0,
            budget_left: budget,
        };
        for replay in search.starting_points() {
            if search.likeness < Likeness::SameEvents
                && let likeness = search.compare(&replay)
                && likeness > search.likeness
            {
                (search.best, search.likeness) = (replay, likeness);
            }
        }
        if search.likeness == Likeness::None {
            return (None, search.runs);
        }

        let steps = search.untold_steps();
        growing_counts(steps.len()).any(|kept| search.try_script(without_steps(&search.best, &steps[kept..])));
        search.remove_steps(&steps);
        search.best.has_same_events = search.likeness == Likeness::SameEvents;
        search.best.is_reduced = search.budget_left > 0;
        let operation_count = search.best.operations.len();
        search.remove_operations();
        if search.best.operations.len() < operation_count {
            search.remove_steps(&steps);
        }
        (Some(search.best), search.runs)
    }

    /// Runs a script, unless it is invalid or the budget is spent.
    fn compare(&mut self, replay: &Replay) -> Likeness {
        let may_run = self.budget_left > 0 && !(self.examiner.is_stopped)();
        let Some(config) = may_run.then(|| replay.config()).flatten() else { return Likeness::None };
        let Recording { base, requests, .. } = &*replay.recording;
        let extra_cost = FULL_SCRIPT_COST * config.steps.len() / (base.script.len() + requests.requests.len()).max(1);
        self.budget_left = self.budget_left.saturating_sub(1 + extra_cost as u64);
        self.runs += 1;
        let found = self.examiner.examine_script(&config, replay).and_then(|violation| violation.explanation);
        match found.filter(|found| self.explanation.is_same_violation(found) && self.explanation.has_cause_of(found)) {
            Some(found) if found.told.summaries == self.explanation.told.summaries => Likeness::SameEvents,
            Some(_) => Likeness::SameViolation,
            None => Likeness::None,
        }
    }

    /// Makes `replay` the best script if it is as like the original. Returns whether it did.
    fn try_script(&mut self, replay: Replay) -> bool {
        let is_as_like = self.compare(&replay) >= self.likeness;
        if is_as_like {
            self.best = replay;
        }
        is_as_like
    }

    fn remove_each<T>(&mut self, items: &[T], without: impl Fn(&Replay, &[T]) -> Replay) {
        remove_chunks(items, items.len().div_ceil(2), |chunks| {
            chunks.iter().position(|chunk| self.budget_left > 0 && self.try_script(without(&self.best, chunk)))
        });
    }

    fn remove_steps(&mut self, steps: &[TimedStep]) {
        let mut steps = steps.to_vec();
        steps.retain(|step| !self.best.removed_steps.contains(&step.index));
        // Of several faults that would each do, the nearest is the likeliest to have done it, and among those the first.
        steps.sort_by_key(|step| Reverse((step.distance, step.start)));
        self.remove_each(&steps, without_steps);
    }

    fn remove_operations(&mut self) {
        let mut untold = self.best.operations.clone();
        untold.retain(|requests| !requests.iter().any(|op| self.explanation.told.has_request(*op)));
        self.remove_each(&untold, |replay, removed| {
            let mut replay = replay.clone();
            replay.operations.retain(|requests| !removed.contains(requests));
            replay
        });
    }

    /// Returns the time from the end of `period` to the next of `times`, or zero if one is within it.
    fn distance(&self, period: &RangeInclusive<SimTime>) -> Span {
        let later = self.times.iter().filter(|time| *time >= period.start());
        later.min().map_or(Span::MAX, |time| Span(time.0.saturating_sub(period.end().0)))
    }

    /// Returns scripts with ever more requests: the told ones, others for their key, and those for any key, whose
    /// timeouts may have made nodes suspect each other.
    fn starting_points(&self) -> Vec<Replay> {
        let recording = &self.best.recording;
        let is_told = |request: &&Request| self.explanation.told.has_request(request.op);
        let (told, mut others): (Vec<_>, Vec<_>) =
            recording.requests.operations().partition(|requests| requests.iter().any(is_told));
        others.sort_by_cached_key(|requests| self.distance(&(requests[0].began_at..=requests[0].began_at)));
        let of_key = Vec::from_iter(others.iter().filter(|requests| requests[0].key == recording.key.0).cloned());
        // An operation has up to two requests.
        let limit = MAX_SCRIPTED_REQUESTS / 2;

        let mut replays: Vec<Replay> = Vec::new();
        for count in [0, 8, 32, limit] {
            for candidates in [&of_key, &others] {
                let mut chosen = Vec::from_iter(told.iter().chain(candidates.iter().take(count)));
                chosen.sort_by_key(|requests| (requests[0].began_at, requests[0].op));
                let ids = |requests: &Vec<&Request>| requests.iter().map(|request| request.op).collect();
                let replay = Replay { operations: chosen.into_iter().map(ids).collect(), ..self.best.clone() };
                if replays.iter().all(|earlier| earlier.operations != replay.operations) {
                    replays.extend([replay.clone(), Replay { keeps_retries: true, ..replay }]);
                }
            }
        }
        replays
    }

    /// Returns the steps that the explanation does not tell, nearest first.
    fn untold_steps(&self) -> Vec<TimedStep> {
        let base = &self.best.recording.base;
        let name_table = NameTable::of(base);
        let timeline = Timeline::new(base, &name_table);
        let names = &self.best.recording.original.built.config.node_names;
        let mut steps = Vec::new();
        for (index, step) in base.script.iter().enumerate() {
            let period = SimTime(timeline.start(index).earliest)..=SimTime(timeline.latest_end(index));
            if !is_told(self.explanation, step, &period, names) {
                // A change of the owners lasts.
                let is_change =
                    matches!(step.action, spec::Action::Join(_) | spec::Action::Leave(_) | spec::Action::Replicate(_));
                let distance = self.distance(&if is_change { *period.start()..=SimTime::MAX } else { period.clone() });
                steps.push(TimedStep { index, start: *period.start(), distance });
            }
        }
        steps.sort_by_key(|step| step.distance);
        steps
    }
}

/// Returns 0, 2, 8, 32 and so on, below `limit`.
fn growing_counts(limit: usize) -> impl Iterator<Item = usize> {
    successors(Some(0), |count| Some((count * 4).max(2))).take_while(move |count| *count < limit)
}

fn without_steps(replay: &Replay, steps: &[TimedStep]) -> Replay {
    let mut replay = replay.clone();
    replay.removed_steps.extend(steps.iter().map(|step| step.index));
    replay
}

/// Returns whether `explanation` tells an effect of `step`. Other steps could often take its place, but did not.
fn is_told(explanation: &Explanation, step: &Step, period: &RangeInclusive<SimTime>, names: &[String]) -> bool {
    let mut misses = explanation.told.misses.iter().filter(|(time, ..)| period.contains(time));
    let suspicions = explanation.told.suspicions.iter();
    let mut suspicions = suspicions.filter(|(_, from, to)| period.start() <= to && from <= period.end());
    match &step.action {
        spec::Action::Cut(_) | spec::Action::Link(_) if suspicions.clone().next().is_some() => true,
        spec::Action::Join(change) | spec::Action::Leave(change) => {
            explanation.told.members.iter().any(|node| names[node.index()] == change.node.0)
        }
        spec::Action::Cut(_) => misses.any(|(.., reason)| *reason == Some(DropReason::Cut)),
        spec::Action::Link(_) => misses.any(|(.., reason)| *reason == Some(DropReason::Chance)),
        action => {
            let is_outage = matches!(action, spec::Action::Crash(_) | spec::Action::Pause(_));
            let mut action = action.clone();
            let Targets::Nodes(nodes) = action.targets_mut() else { return false };
            let hits = |node: NodeId| nodes.0.contains(&Select::Node(Name(names[node.index()].clone())));
            explanation.told.faults.iter().any(|(time, node)| time == period.start() && hits(*node))
                || is_outage && suspicions.any(|(node, ..)| hits(*node))
                || is_outage && misses.any(|(_, node, reason)| reason.is_none() && hits(*node))
        }
    }
}
