//! Computes when the steps of a script start and end, as far as that can be known before a run.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;

use super::clients::duration_bounds;
use crate::name_table::{NameTable, step_indices};
use crate::spec::{Action, Spec, Step, TurnBy, any_fault};
use crate::values::names::{Select, Selector};

const UNKNOWN: u64 = u64::MAX;
/// The timeout of a scripted client, unless its step sets one.
const DEFAULT_CLIENT_TIMEOUT: Span = Span::from_secs(2);
/// The maximum number of passes that compute the times of the steps. One is not always enough: a step may wait for a
/// crash to end, and that end is known only once a later `restart` step has its time. Each pass resolves one more such
/// dependency.
const MAX_PASSES: usize = 4;
/// The maximum number of restart steps that `restart_after` examines for one node. It begins at the first restart that
/// may follow the crash, and looks for one that certainly does.
const MAX_RESTARTS_EXAMINED: usize = 8;

/// Bounds on a point in time during the run, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StepTime {
    pub earliest: u64,
    pub latest: u64,
    /// If the time varies between runs, the event that it follows at a fixed offset.
    pub(super) anchor: Option<Anchor>,
    /// The offset from `anchor`, or the absolute time if there is no anchor.
    pub(super) offset: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Anchor {
    StartOf(usize),
    EndOf(usize),
}

impl StepTime {
    fn at(time: u64) -> StepTime {
        StepTime { earliest: time, latest: time, anchor: None, offset: time }
    }

    pub(super) fn plus(self, span: u64) -> StepTime {
        let [earliest, latest, offset] = [self.earliest, self.latest, self.offset].map(|ns| ns.saturating_add(span));
        StepTime { earliest, latest, offset, ..self }
    }

    /// Returns a time between `min` and `max` nanoseconds later. Unless these are equal, the result varies between
    /// runs, and `anchor` identifies it.
    fn plus_range(self, [min, max]: [u64; 2], anchor: Anchor) -> StepTime {
        if min == max {
            return self.plus(min);
        }
        let earliest = self.earliest.saturating_add(min);
        let latest = self.latest.saturating_add(max);
        StepTime { earliest, latest, anchor: Some(anchor), offset: 0 }
    }
}

/// Returns whether the cluster can recover only after the step ends.
fn must_end(step: &Step) -> bool {
    step.action.is_fault_that(|facts| facts.lasts && facts.needs_recovery)
}

/// The start and end times of all steps of a script.
pub struct Timeline<'a> {
    pub(super) spec: &'a Spec,
    pub(super) name_table: &'a NameTable,
    /// For each step, the index of the step that it waits for, if any.
    pub(super) dependencies: Vec<Option<usize>>,
    /// For each step, the index of the first step in its chain. A chain is a sequence of steps in which each is `after`
    /// the previous one. If several steps wait for the same step, the first continues its chain and the others start
    /// new ones. This lets `waits_for` skip a whole chain at once.
    chain_starts: Vec<usize>,
    /// For each step, the start of its first repetition.
    starts: Vec<StepTime>,
    /// For each step, the end of its last repetition; `None` if nothing is known to end it.
    ends: Vec<Option<StepTime>>,
    /// The steps that restart each target, sorted by their earliest time.
    restarts: BTreeMap<String, Vec<usize>>,
}

impl<'a> Timeline<'a> {
    pub fn new(spec: &'a Spec, name_table: &'a NameTable) -> Timeline<'a> {
        let script = &spec.script;
        let indices = step_indices(spec);
        // Waiting for a later step is an error, which validation reports.
        let awaited = |(index, step): (usize, &Step)| {
            indices.get(&**step.after.as_ref()?).copied().filter(|awaited| *awaited < index)
        };
        let awaited: Vec<_> = script.iter().enumerate().map(awaited).collect();
        let mut chain_starts = Vec::with_capacity(script.len());
        let mut has_follower = vec![false; script.len()];
        for (index, awaited) in awaited.iter().enumerate() {
            let continued = awaited.filter(|awaited| !std::mem::replace(&mut has_follower[*awaited], true));
            chain_starts.push(continued.map_or(index, |awaited| chain_starts[awaited]));
        }
        let begins = vec![StepTime::at(0); script.len()];
        let ends = vec![None; script.len()];
        let restarts = BTreeMap::new();
        let mut timeline =
            Timeline { spec, name_table, dependencies: awaited, chain_starts, starts: begins, ends, restarts };
        for _ in 0..MAX_PASSES {
            timeline.compute_step_times();
            if !timeline.resolve_crash_ends() {
                break;
            }
        }
        timeline
    }

    pub fn start(&self, step: usize) -> StepTime {
        self.starts[step]
    }

    /// Returns the latest end of a step, or `u64::MAX` if it is unknown or the step never ends.
    pub fn latest_end(&self, step: usize) -> u64 {
        self.ends[step].map_or(UNKNOWN, |end| end.latest)
    }

    /// Returns whether every fault other than a clock skew certainly ends while clients are still running. Without a
    /// `duration`, the run waits for all faults that have an end.
    pub fn all_faults_heal(&self) -> bool {
        let is_in_time = |end: StepTime| self.spec.duration.is_none_or(|duration| end.latest <= duration.0);
        self.spec.script.iter().zip(&self.ends).all(|(step, end)| !must_end(step) || end.is_some_and(is_in_time))
    }

    /// Returns whether some fault other than a clock skew never ends, or ends only after the run.
    pub fn has_endless_fault(&self) -> bool {
        let run_end = self.spec.duration.map_or(UNKNOWN, |duration| duration.0.saturating_add(self.spec.settle.0));
        let mut faults = self.spec.script.iter().zip(&self.ends).filter(|(step, _)| must_end(step));
        faults.any(|(step, end)| step.action.is_fault() && end.is_none_or(|end| end.earliest > run_end))
    }

    /// Returns whether the nodes of the step `crash` may restart.
    pub(crate) fn may_restart(&self, crash: usize) -> bool {
        let is_restart = |step: &Step| matches!(step.action, Action::Restart(_));
        self.ends[crash].is_some() || self.spec.script.iter().any(is_restart)
    }

    /// Returns the maximum duration of one repetition of a step, if known.
    pub fn max_duration(&self, step: usize) -> Option<Span> {
        let begin = self.last_start(step);
        let end = self.ends[step]?;
        if !self.spec.script[step].action.may_last() {
            return None;
        }
        self.spec.script[step]
            .for_
            .or((begin.anchor == end.anchor).then(|| Span(end.offset.saturating_sub(begin.offset))))
    }

    /// Returns whether step `later` waits, directly or indirectly, for step `earlier` to end.
    pub fn waits_for(&self, later: usize, earlier: usize) -> bool {
        let mut chain_ends =
            std::iter::successors(self.dependencies[later], |index| self.dependencies[self.chain_starts[*index]]);
        chain_ends.any(|end| self.chain_starts[end] == self.chain_starts[earlier] && earlier <= end)
    }

    /// Returns the first restart step that certainly follows a crash of `target` at `crash_time`.
    pub(super) fn restart_after(&self, target: &str, crash: usize, crash_time: StepTime) -> Option<usize> {
        let follows_crash = |restart: &usize| {
            let begin = self.starts[*restart];
            let follows_anchor = match crash_time.anchor {
                Some(Anchor::EndOf(anchor)) => self.waits_for(*restart, anchor),
                _ => false,
            };
            // Simultaneous steps run in script order.
            let crash_bound = if follows_anchor || begin.anchor == crash_time.anchor {
                crash_time.earliest
            } else {
                crash_time.latest
            };
            (crash_bound, crash) < (begin.earliest, *restart)
        };
        let first_restart = |target: &str| {
            let target_restarts = self.restarts.get(target)?;
            let first = target_restarts.partition_point(|restart| self.starts[*restart].earliest < crash_time.earliest);
            target_restarts[first..].iter().copied().take(MAX_RESTARTS_EXAMINED).find(follows_crash)
        };
        first_restart(target)
            .into_iter()
            .chain(first_restart(EVERY_NODE))
            .min_by_key(|restart| self.starts[*restart].latest)
    }

    /// Returns each node that a per-node action affects, with the nanoseconds from the step's start until it is
    /// affected. The delay is zero unless the step has `in_turn`. Returns `None` for other actions, or if the times of
    /// the turns are unknown.
    pub(super) fn target_offsets(&self, step: usize) -> Option<Vec<(String, u64)>> {
        let step = &self.spec.script[step];
        let selector = node_selector(&step.action)?;
        let Some(turns) = &step.in_turn else {
            return Some(self.targets(selector).into_iter().map(|target| (target, 0)).collect());
        };
        let period = turns.wait.0?.0.saturating_add(step.for_.unwrap_or_default().0);
        let mut offsets = Vec::new();
        let mut seen = BTreeSet::new();
        let mut turn_indices = BTreeMap::new();
        for term in &selector.0 {
            for index in
                self.name_table.nodes_of(&Selector(vec![term.clone()]))?.into_iter().filter(|index| seen.insert(*index))
            {
                let node = &self.name_table.nodes[index];
                let turn_key =
                    if turns.by == TurnBy::Rack { (&node.region, &node.rack) } else { (&node.name, &node.name) };
                let next = turn_indices.len() as u64;
                offsets.push((node.name.clone(), period.saturating_mul(*turn_indices.entry(turn_key).or_insert(next))));
            }
        }
        Some(offsets)
    }

    /// Returns the names of the nodes that `selector` selects. If they depend on the ring or on a random choice, the
    /// selector itself is used as the name.
    fn targets(&self, selector: &Selector) -> Vec<String> {
        match self.name_table.nodes_of(selector) {
            Some(nodes) => nodes.into_iter().map(|node| self.name_table.nodes[node].name.clone()).collect(),
            None => vec![format!("{selector:?}")],
        }
    }

    fn last_start(&self, step: usize) -> StepTime {
        let repeat = self.spec.script[step].repeat.as_ref();
        self.starts[step]
            .plus(repeat.map_or(0, |repeat| repeat.every.0.saturating_mul(repeat.times.saturating_sub(1).into())))
    }

    fn compute_step_times(&mut self) {
        for (index, step) in self.spec.script.iter().enumerate() {
            self.starts[index] = match self.dependencies[index] {
                None => StepTime::at(step.at.unwrap_or_default().0),
                Some(awaited) => {
                    let unknown = self.starts[awaited].plus_range([0, UNKNOWN], Anchor::EndOf(awaited));
                    let [min, max] = step.plus.as_ref().map_or([0; 2], duration_bounds);
                    let waits_longer = step.awaits_recovery && self.spec.script[awaited].action.disturbs();
                    let wait = [min, if waits_longer { UNKNOWN } else { max }];
                    self.ends[awaited].unwrap_or(unknown).plus_range(wait, Anchor::StartOf(index))
                }
            };
            if let Some(durations) = self.duration_range(index) {
                self.ends[index] = Some(self.last_start(index).plus_range(durations, Anchor::EndOf(index)));
            }
        }
    }

    /// Returns the minimum and maximum duration of a step, or `None` for a fault that does not end by itself.
    fn duration_range(&self, index: usize) -> Option<[u64; 2]> {
        let step = &self.spec.script[index];
        if let Some(operation) = step.action.operation() {
            let requests = if matches!(step.action, Action::Update(_)) { 2 } else { 1 };
            let timeout = operation.timeout.as_ref().map_or(Some(DEFAULT_CLIENT_TIMEOUT), |timeout| timeout.0);
            return Some([0, timeout.map_or(UNKNOWN, |timeout| timeout.0.saturating_mul(requests))]);
        }
        let per_turn = match &step.action {
            fault if fault.may_last() => step.for_?.0,
            // These steps have no known end, so a fault that waits for one is not certain to end before the load does.
            Action::Join(_) | Action::Leave(_) | Action::Replace(_) | Action::Repair(_) | Action::Run(_) => {
                return Some([0, UNKNOWN]);
            }
            Action::Inspect(_) | Action::Restart(_) | Action::Cleanup(_) | Action::Replicate(_) | any_fault!() => 0,
            Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) => {
                unreachable!("an operation has its timeout")
            }
        };
        let Some(turns) = &step.in_turn else { return Some([per_turn; 2]) };
        if let Some(last) =
            self.target_offsets(index).and_then(|offsets| offsets.into_iter().map(|(_, delay)| delay).max())
        {
            return Some([last.saturating_add(per_turn); 2]);
        }
        let period = turns.wait.0.map_or(UNKNOWN, |wait| wait.0).saturating_add(per_turn);
        Some([per_turn, period.saturating_mul(self.name_table.nodes.len() as u64)])
    }

    /// Sets the end of each crash whose nodes are all restarted. Returns whether any end has changed.
    fn resolve_crash_ends(&mut self) -> bool {
        self.restarts.clear();
        for (index, step) in self.spec.script.iter().enumerate() {
            let Action::Restart(restart) = &step.action else { continue };
            // A restart with a random selector gets no targets: it may pick other nodes than the crash did, even with
            // the same selector.
            let targets = match &restart.nodes.0[..] {
                [Select::All] => vec![EVERY_NODE.into()],
                terms if terms.iter().any(|term| matches!(term, Select::Some(..))) => Vec::new(),
                _ => self.targets(&restart.nodes),
            };
            for target in targets {
                self.restarts.entry(target).or_default().push(index);
            }
        }
        let begins = &self.starts;
        for steps in self.restarts.values_mut() {
            steps.sort_by_key(|index| (begins[*index].earliest, *index));
        }
        let mut has_changed = false;
        if !self.restarts.is_empty() {
            for (index, step) in self.spec.script.iter().enumerate() {
                let (Action::Crash(crash), None) = (&step.action, &step.in_turn) else { continue };
                let restart =
                    |target: &String| Some(self.starts[self.restart_after(target, index, self.last_start(index))?]);
                let restarts: Option<Vec<StepTime>> = self.targets(&crash.nodes).iter().map(restart).collect();
                let last = restarts.and_then(|times| times.into_iter().max_by_key(|time| time.latest));
                let scheduled_end = if step.for_.is_some() { self.ends[index] } else { None };
                let end = scheduled_end.into_iter().chain(last).min_by_key(|end| end.latest);
                has_changed |= std::mem::replace(&mut self.ends[index], end) != end;
            }
        }
        has_changed
    }
}

/// The key in `Timeline::restarts` for steps that restart `all`. It cannot clash with a node name.
const EVERY_NODE: &str = "*";

/// Returns the node selector of an action that applies to each of its nodes separately.
fn node_selector(action: &Action) -> Option<&Selector> {
    let is_per_node = matches!(action, Action::Restart(_)) || action.is_fault_that(|facts| facts.takes_turns);
    if is_per_node { action.nodes() } else { None }
}
