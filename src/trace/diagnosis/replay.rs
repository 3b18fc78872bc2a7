//! A run as a script of its faults and requests.
//!
//! Clients wait for responses, so removing any fault from a run shifts all later requests, and a violation vanishes by
//! chance. In a script, each request keeps its time, its node and its random delays.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::rc::Rc;

use super::{Examiner, FAULT_BEGINS, FirstViolation, is_same};
use crate::campaign::shrink::case::{Candidate, is_seen_on_the_way};
use crate::campaign::shrink::record::{Recorder, Request};
use crate::campaign::shrink::search::Search;
use crate::campaign::shrink::{MAX_SCRIPTED_REQUESTS, Verdict, faults, requests, retries, script};
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::outcome::{FaultResult, MoveResult};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize;
use crate::network::DropReason;
use crate::scenario::analysis::effects::Timeline;
use crate::scenario::build::failures::expand_failures;
use crate::scenario::build::{build_run_config, key_position};
use crate::scenario::name_table::NameTable;
use crate::scenario::rules;
use crate::scenario::spec::{self, Name, Position, Select, Spec, Step, Targets};
use crate::trace::explain::{Explanation, TimedClause};
use dynamo_sim_data::narration::names::TraceFormatter;

/// A run with its faults as steps, and the requests that it made.
#[derive(Clone)]
struct Recording {
    /// The scenario with its client groups.
    base: Spec,
    original: Rc<Candidate>,
    requests: Recorder,
    /// The key of the violation, and its position on the ring.
    key: (KeyId, Position),
}

/// A script of some of a run's steps and requests.
#[derive(Clone)]
pub(crate) struct Replay {
    recording: Rc<Recording>,
    removed_steps: BTreeSet<usize>,
    /// The operations of the client groups that the script repeats, each with the IDs of its requests.
    operations: Vec<Vec<OpId>>,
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
        let recording = Rc::new(Recording { base, original: Rc::new(original), requests, key: (key, position) });
        Some(Replay { recording, removed_steps: BTreeSet::new(), operations: Vec::new(), keeps_retries: false })
    }

    /// Selects the steps and requests that a violation needs. Returns `None` if no script has the violation.
    pub(super) fn reduce(
        self,
        examiner: &Examiner<'_>,
        explanation: &Explanation,
        budget: u64,
    ) -> (Option<Replay>, u64) {
        let verdict = |replay: &Replay| match replay.config() {
            None => Verdict::NoScenario,
            Some(config) if is_same(examiner.examine_script(&config).as_ref(), explanation) => Verdict::Fails,
            Some(_) => Verdict::Holds,
        };
        // The search never runs its first value, and without operations there is no retry to keep.
        let placeholder = Replay { keeps_retries: true, ..self.clone() };
        let mut search = Search::of_values(placeholder, budget, &verdict).with_stop_check(examiner.is_stopped);
        if search.take_first(self.starting_points(explanation)).is_none() {
            return (None, search.runs);
        }
        let untold_steps = self.untold_steps(explanation);
        remove_steps(&mut search, &untold_steps, explanation);
        let has_fewer_requests = search.take_away(search.best.operations.len(), |replay, removed| {
            let kept = replay.operations.iter().enumerate().filter(|(index, _)| !removed.contains(index));
            Replay { operations: kept.map(|(_, requests)| requests.clone()).collect(), ..replay.clone() }
        });
        if has_fewer_requests {
            remove_steps(&mut search, &untold_steps, explanation);
        }
        (Some(search.best), search.runs)
    }

    /// Returns scripts with ever more requests: those that `explanation` tells, all for its key, and those for any key,
    /// whose timeouts may have made nodes suspect each other.
    fn starting_points(&self, explanation: &Explanation) -> impl Iterator<Item = Replay> {
        let Recording { requests, key: (key, _), .. } = &*self.recording;
        let is_told = |request: &&Request| explanation.told_requests.contains(&request.op);
        let end = requests.requests.iter().rfind(is_told).map_or(SimTime::MAX, |request| request.began_at);
        let all = Vec::from_iter(requests.operations());
        let told = all.iter().filter(|operation| operation.iter().any(is_told)).cloned().collect();
        let of_key = all.iter().filter(|operation| operation[0].key == *key).cloned().collect();

        [told, of_key, all].into_iter().flat_map(move |mut selection: Vec<Vec<&Request>>| {
            if selection.iter().flatten().count() > MAX_SCRIPTED_REQUESTS {
                selection.retain(|operation| operation[0].began_at <= end);
                let latest = selection.iter().flatten().rev().take(MAX_SCRIPTED_REQUESTS);
                let start = latest.last().map_or(end, |request| request.began_at);
                selection.retain(|operation| operation[0].began_at >= start);
            }
            let ids = |operation: &Vec<&Request>| operation.iter().map(|request| request.op).collect();
            let replay = Replay { operations: selection.iter().map(ids).collect(), ..self.clone() };
            [replay.clone(), Replay { keeps_retries: true, ..replay }]
        })
    }

    /// Returns the steps that `explanation` does not tell, latest first.
    fn untold_steps(&self, explanation: &Explanation) -> Vec<TimedStep> {
        let Recording { base, original, .. } = &*self.recording;
        let name_table = NameTable::of(base);
        let timeline = Timeline::new(base, &name_table);
        let mut steps = Vec::from_iter((0..base.script.len()).map(|index| TimedStep {
            index,
            period: SimTime(timeline.start(index).earliest)..=SimTime(timeline.latest_end(index)),
        }));
        let names = &original.built.config.node_names;
        steps.retain(|step| !is_told(explanation, &base.script[step.index], &step.period, names));
        steps.sort_by_key(|step| Reverse(*step.period.start()));
        steps
    }

    fn without_steps<'s>(&self, steps: impl Iterator<Item = &'s TimedStep>) -> Replay {
        let mut replay = self.clone();
        replay.removed_steps.extend(steps.map(|step| step.index));
        replay
    }

    /// Returns the same faults and requests with the cluster, network and client settings of `changed`.
    pub(super) fn with_settings_of(&self, changed: &Spec) -> Replay {
        let mut replay = self.clone();
        let base = &mut Rc::make_mut(&mut replay.recording).base;
        Spec { cluster: base.cluster, network: base.network, clients: base.clients, .. } = changed.clone();
        replay
    }

    /// Returns the scenario with the remaining steps, and with its client groups.
    fn base(&self) -> Spec {
        script::without_steps(&self.recording.base, &self.removed_steps)
    }

    /// Returns the script; `None` if its clients do something that a script cannot.
    pub fn spec(&self) -> Option<Spec> {
        let Recording { original, requests, key, .. } = &*self.recording;
        let kept = BTreeSet::from_iter(self.operations.iter().flatten());
        let requests = requests.select(|request| kept.contains(&request.op));
        if self.keeps_retries {
            retries::with_retrying_groups(&self.base(), &original.built, &requests, *key)
        } else {
            Some(script::without_unused_keys(&requests::without_clients(&self.base(), &original.built, &requests)?))
        }
    }

    /// Returns the configuration of the script's run; `None` if there is no valid script.
    pub(super) fn config(&self) -> Option<RunConfig> {
        self.build(&self.spec()?)
    }

    /// Builds a run directly. Printing and parsing a script would take several times as long as running it.
    fn build(&self, spec: &Spec) -> Option<RunConfig> {
        let files = &self.recording.original.loaded.files;
        rules::is_valid(spec).then(|| build_run_config(spec, spec.seed.0, files).ok())?
    }

    /// Describes the faults and membership changes of the script that `explanation` does not tell.
    pub fn fault_events(&self, examiner: &Examiner<'_>, explanation: &Explanation) -> Option<Vec<TimedClause>> {
        // The groups stay, so that a fault names them as the user's file does.
        let mut spec = self.base();
        if !spec.script.iter().any(|step| step.action.disturbs()) {
            return Some(Vec::new());
        }
        spec.clients.iter_mut().for_each(|group| group.operations.0 = Some(1));
        let config = self.build(&spec)?;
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

/// A step of the script, and the period in which it is active.
struct TimedStep {
    index: usize,
    period: RangeInclusive<SimTime>,
}

/// Removes those of `steps` that the violation does not need.
fn remove_steps(search: &mut Search<'_, Replay>, steps: &[TimedStep], explanation: &Explanation) {
    // Of several faults that would each do, the one that overlaps the events is the likeliest to have done it.
    let times = || explanation.events.iter().map(|(time, _)| time);
    search.take(search.best.without_steps(steps.iter().filter(|step| Some(step.period.end()) < times().min())));
    search.take(search.best.without_steps(steps.iter().filter(|step| Some(step.period.start()) > times().max())));
    // Among those, the first has already done it, so later ones go first.
    let steps = Vec::from_iter(steps.iter().filter(|step| !search.best.removed_steps.contains(&step.index)));
    search.take_away(steps.len(), |replay, removed| replay.without_steps(removed.iter().map(|index| steps[*index])));
}

/// Returns whether `explanation` tells an effect of `step`. Other steps could often take its place, but did not.
fn is_told(explanation: &Explanation, step: &Step, period: &RangeInclusive<SimTime>, names: &[String]) -> bool {
    let mut misses = explanation.told_misses.iter().filter(|(time, ..)| period.contains(time));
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
            explanation.told_faults.iter().any(|(time, node)| time == period.start() && hits(*node))
                || is_outage && misses.any(|(_, node, reason)| reason.is_none() && hits(*node))
        }
    }
}

/// Identifies the selection.
impl fmt::Display for Replay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", (&self.removed_steps, &self.operations, self.keeps_retries))
    }
}
