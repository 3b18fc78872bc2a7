//! When the steps of a script begin and end, as far as that is known before a run.

use std::collections::{BTreeMap, BTreeSet};

use super::clients::bounds;
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::name_table::{NameTable, step_numbers};
use crate::scenario::names::{Select, Selector};
use crate::scenario::spec::{Action, Spec, Step, TurnBy};

const UNKNOWN: u64 = u64::MAX;
/// How long a scripted client waits, unless its step says otherwise.
const TIMEOUT: Span = Span::from_secs(2);
/// A step may wait for a crash that a later step ends. Each pass over the script resolves one more link of such a chain.
const PASSES: usize = 4;
/// The most restarts of a node that are examined in the search for one that certainly follows a crash. The search
/// begins with the first restart that may follow the crash.
const RESTARTS_TRIED: usize = 8;

/// A time of the run, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct StepTime {
    pub earliest: u64,
    pub latest: u64,
    /// If the time varies between runs, the event that it follows at a fixed offset.
    pub(super) anchor: Option<Anchor>,
    /// The offset from `anchor`, or the absolute time if there is no anchor.
    pub(super) offset: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Anchor {
    BeginOf(usize),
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

    /// A time between `least` and `most` nanoseconds later.
    fn plus_range(self, [least, most]: [u64; 2], anchor: Anchor) -> StepTime {
        if least == most {
            return self.plus(least);
        }
        let earliest = self.earliest.saturating_add(least);
        let latest = self.latest.saturating_add(most);
        StepTime { earliest, latest, anchor: Some(anchor), offset: 0 }
    }
}

/// Nothing has to recover from a skew.
fn must_end(step: &Step) -> bool {
    step.action.may_last() && !matches!(step.action, Action::Skew(_))
}

/// The times of all steps of a script.
pub(crate) struct Timeline<'a> {
    pub(super) spec: &'a Spec,
    pub(super) name_table: &'a NameTable,
    pub(super) awaited: Vec<Option<usize>>,
    /// For each step, the start of its chain of `after` dependencies. A step's first follower continues its chain, so
    /// that a search can skip a whole chain at once.
    chain_starts: Vec<usize>,
    /// For each step, the start of its first repetition.
    begins: Vec<StepTime>,
    /// For each step, the end of its last repetition; `None` if nothing is known to end it.
    ends: Vec<Option<StepTime>>,
    /// The steps that restart each target, by their earliest time.
    restarts: BTreeMap<String, Vec<usize>>,
}

impl<'a> Timeline<'a> {
    pub fn of(spec: &'a Spec, name_table: &'a NameTable) -> Timeline<'a> {
        let script = &spec.script;
        let numbers = step_numbers(spec);
        // A step that waits for a later one is an error, which a rule reports.
        let awaited =
            |(at, step): (usize, &Step)| numbers.get(&**step.after.as_ref()?).copied().filter(|awaited| *awaited < at);
        let awaited: Vec<_> = script.iter().enumerate().map(awaited).collect();
        let mut chain_starts = Vec::with_capacity(script.len());
        let mut has_follower = vec![false; script.len()];
        for (at, awaited) in awaited.iter().enumerate() {
            let continued = awaited.filter(|awaited| !std::mem::replace(&mut has_follower[*awaited], true));
            chain_starts.push(continued.map_or(at, |awaited| chain_starts[awaited]));
        }
        let begins = vec![StepTime::at(0); script.len()];
        let ends = vec![None; script.len()];
        let restarts = BTreeMap::new();
        let mut timeline = Timeline { spec, name_table, awaited, chain_starts, begins, ends, restarts };
        for _ in 0..PASSES {
            timeline.follow_script();
            if !timeline.end_crashes() {
                break;
            }
        }
        timeline
    }

    pub fn begin(&self, step: usize) -> StepTime {
        self.begins[step]
    }

    /// The latest end of a step; `u64::MAX` if that is unknown, or it has none.
    pub fn latest_end(&self, step: usize) -> u64 {
        self.ends[step].map_or(UNKNOWN, |end| end.latest)
    }

    /// Whether every fault certainly ends while clients are still running. Without a `duration`, the run waits for all
    /// faults that have an end.
    pub fn heals(&self) -> bool {
        let is_in_time = |end: StepTime| self.spec.duration.is_none_or(|duration| end.latest <= duration.0);
        self.spec.script.iter().zip(&self.ends).all(|(step, end)| !must_end(step) || end.is_some_and(is_in_time))
    }

    /// Whether nothing ends some fault, or only after the run.
    pub fn has_endless_fault(&self) -> bool {
        let run_ends = self.spec.duration.map_or(UNKNOWN, |duration| duration.0.saturating_add(self.spec.settle.0));
        let mut faults = self.spec.script.iter().zip(&self.ends).filter(|(step, _)| must_end(step));
        faults.any(|(step, end)| step.action.is_fault() && end.is_none_or(|end| end.earliest > run_ends))
    }

    /// Whether the nodes of a crash may start again.
    pub fn may_restart(&self, crash: usize) -> bool {
        let restarts = |step: &Step| matches!(step.action, Action::Restart(_));
        self.ends[crash].is_some() || self.spec.script.iter().any(restarts)
    }

    /// The longest that one repetition of a step lasts, if that is known.
    pub fn lasts(&self, step: usize) -> Option<Span> {
        let begin = self.last_begin(step);
        let end = self.ends[step]?;
        if !self.spec.script[step].action.may_last() {
            return None;
        }
        self.spec.script[step]
            .for_
            .or((begin.anchor == end.anchor).then(|| Span(end.offset.saturating_sub(begin.offset))))
    }

    /// Whether step `later` begins only after step `earlier` has ended, because it waits for it directly or indirectly.
    pub fn waits_for(&self, later: usize, earlier: usize) -> bool {
        let mut chain_ends = std::iter::successors(self.awaited[later], |at| self.awaited[self.chain_starts[*at]]);
        chain_ends.any(|end| self.chain_starts[end] == self.chain_starts[earlier] && earlier <= end)
    }

    /// The first restart that is sure to follow a crash of a target at this time.
    pub(super) fn restart_after(&self, target: &str, crash: usize, crashed: StepTime) -> Option<usize> {
        let is_sure = |restart: &usize| {
            let begin = self.begins[*restart];
            let follows_anchor = match crashed.anchor {
                Some(Anchor::EndOf(anchor)) => self.waits_for(*restart, anchor),
                _ => false,
            };
            // Steps of the same time run in the order of the script.
            let crash_is_by =
                if follows_anchor || begin.anchor == crashed.anchor { crashed.earliest } else { crashed.latest };
            (crash_is_by, crash) < (begin.earliest, *restart)
        };
        let of = |target: &str| {
            let target_restarts = self.restarts.get(target)?;
            let first = target_restarts.partition_point(|restart| self.begins[*restart].earliest < crashed.earliest);
            target_restarts[first..].iter().copied().take(RESTARTS_TRIED).find(is_sure)
        };
        of(target).into_iter().chain(of(EVERY_NODE)).min_by_key(|restart| self.begins[*restart].latest)
    }

    /// For a step that acts on several nodes, each target with its delay from the step's start. `None` for other steps,
    /// or if the times of the turns are unknown.
    pub(super) fn turns(&self, step: usize) -> Option<Vec<(String, u64)>> {
        let step = &self.spec.script[step];
        let selector = nodes_of(&step.action)?;
        let Some(turns) = &step.in_turn else {
            return Some(self.targets(selector).into_iter().map(|target| (target, 0)).collect());
        };
        let period = turns.wait.0?.0.saturating_add(step.for_.unwrap_or_default().0);
        let mut offsets = Vec::new();
        let mut seen = BTreeSet::new();
        let mut turn_numbers = BTreeMap::new();
        for part in &selector.0 {
            for number in self
                .name_table
                .nodes_of(&Selector(vec![part.clone()]))?
                .into_iter()
                .filter(|number| seen.insert(*number))
            {
                let node = &self.name_table.nodes[number];
                let turn_key =
                    if turns.by == TurnBy::Rack { (&node.region, &node.rack) } else { (&node.name, &node.name) };
                let next = turn_numbers.len() as u64;
                offsets.push((node.name.clone(), period.saturating_mul(*turn_numbers.entry(turn_key).or_insert(next))));
            }
        }
        Some(offsets)
    }

    /// The names of the nodes of a selector. If they depend on the ring or on a random choice, the selector itself is
    /// used as the name.
    fn targets(&self, selector: &Selector) -> Vec<String> {
        match self.name_table.nodes_of(selector) {
            Some(nodes) => nodes.into_iter().map(|node| self.name_table.nodes[node].name.clone()).collect(),
            None => vec![format!("{selector:?}")],
        }
    }

    fn last_begin(&self, step: usize) -> StepTime {
        let repeat = self.spec.script[step].repeat.as_ref();
        self.begins[step]
            .plus(repeat.map_or(0, |repeat| repeat.every.0.saturating_mul(repeat.times.saturating_sub(1).into())))
    }

    fn follow_script(&mut self) {
        for (at, step) in self.spec.script.iter().enumerate() {
            self.begins[at] = match self.awaited[at] {
                None => StepTime::at(step.at.unwrap_or_default().0),
                Some(awaited) => {
                    let unknown = self.begins[awaited].plus_range([0, UNKNOWN], Anchor::EndOf(awaited));
                    let [least, most] = step.plus.as_ref().map_or([0; 2], bounds);
                    let waits_longer = step.awaits_recovery && self.spec.script[awaited].action.disturbs();
                    let wait = [least, if waits_longer { UNKNOWN } else { most }];
                    self.ends[awaited].unwrap_or(unknown).plus_range(wait, Anchor::BeginOf(at))
                }
            };
            if let Some(lengths) = self.lengths(at) {
                self.ends[at] = Some(self.last_begin(at).plus_range(lengths, Anchor::EndOf(at)));
            }
        }
    }

    /// The least and the greatest length of a step; `None` for a fault that does not end by itself.
    fn lengths(&self, at: usize) -> Option<[u64; 2]> {
        let step = &self.spec.script[at];
        if let Some(operation) = step.action.operation() {
            let parts = if matches!(step.action, Action::Update(_)) { 2 } else { 1 };
            let timeout = operation.timeout.as_ref().map_or(Some(TIMEOUT), |timeout| timeout.0);
            return Some([0, timeout.map_or(UNKNOWN, |timeout| timeout.0.saturating_mul(parts))]);
        }
        let each = match &step.action {
            Action::Crash(_) | Action::Pause(_) | Action::Slow(_) | Action::DiskError(_) => step.for_?.0,
            Action::Skew(_) | Action::Cut(_) | Action::Link(_) | Action::Load(_) => step.for_?.0,
            Action::Join(_) | Action::Leave(_) | Action::Replace(_) | Action::Repair(_) | Action::Run(_) => {
                return Some([0, UNKNOWN]);
            }
            Action::Inspect(_) | Action::Restart(_) | Action::Wipe(_) | Action::Cleanup(_) | Action::Replicate(_) => 0,
            Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) => {
                unreachable!("an operation has its timeout")
            }
        };
        let Some(turns) = &step.in_turn else { return Some([each; 2]) };
        if let Some(last) = self.turns(at).and_then(|all| all.into_iter().map(|(_, delay)| delay).max()) {
            return Some([last.saturating_add(each); 2]);
        }
        let period = turns.wait.0.map_or(UNKNOWN, |wait| wait.0).saturating_add(each);
        Some([each, period.saturating_mul(self.name_table.nodes.len() as u64)])
    }

    /// Ends the crashes whose nodes are all restarted. Returns whether any end has changed.
    fn end_crashes(&mut self) -> bool {
        self.restarts.clear();
        for (at, step) in self.spec.script.iter().enumerate() {
            let Action::Restart(restart) = &step.action else { continue };
            // A random selector may pick different nodes each time that it is drawn.
            let targets = match &restart.nodes.0[..] {
                [Select::All] => vec![EVERY_NODE.into()],
                parts if parts.iter().any(|part| matches!(part, Select::Some(..))) => Vec::new(),
                _ => self.targets(&restart.nodes),
            };
            for target in targets {
                self.restarts.entry(target).or_default().push(at);
            }
        }
        let begins = &self.begins;
        for all in self.restarts.values_mut() {
            sort::by_key(all, |at| (begins[*at].earliest, *at));
        }
        let mut has_changed = false;
        if !self.restarts.is_empty() {
            for (at, step) in self.spec.script.iter().enumerate() {
                let (Action::Crash(crash), None) = (&step.action, &step.in_turn) else { continue };
                let restart = |target: &String| Some(self.begins[self.restart_after(target, at, self.last_begin(at))?]);
                let restarts: Option<Vec<StepTime>> = self.targets(&crash.nodes).iter().map(restart).collect();
                let last = restarts.and_then(|all| all.into_iter().max_by_key(|time| time.latest));
                let scheduled_end = if step.for_.is_some() { self.ends[at] } else { None };
                let end = scheduled_end.into_iter().chain(last).min_by_key(|end| end.latest);
                has_changed |= std::mem::replace(&mut self.ends[at], end) != end;
            }
        }
        has_changed
    }
}

/// The target of a restart of `all`. No node has this name.
const EVERY_NODE: &str = "*";

/// The nodes of an action that does the same to each of them.
fn nodes_of(action: &Action) -> Option<&Selector> {
    match action {
        Action::Crash(crash) => Some(&crash.nodes),
        Action::Restart(only) | Action::Pause(only) => Some(&only.nodes),
        Action::Slow(slow) => Some(&slow.nodes),
        Action::DiskError(error) => Some(&error.nodes),
        Action::Wipe(wipe) => Some(&wipe.nodes),
        Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) | Action::Inspect(_) => None,
        Action::Skew(_) | Action::Cut(_) | Action::Link(_) | Action::Load(_) => None,
        Action::Join(_) | Action::Leave(_) | Action::Replace(_) => None,
        Action::Run(_) | Action::Cleanup(_) | Action::Repair(_) | Action::Replicate(_) => None,
    }
}
