//! Runs the stories of a scope in the order of their number of faults, until each goal is violated or all are tried.
//!
//! Stories run in batches of a fixed size and are taken up in order, so the result does not depend on the threads.

use crate::scenario::swarm::FaultKind;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use super::faults::Kinds;
use super::goals::Goal;
use super::outlook::{Agenda, Outlook};
use super::play::{Answer, Job, StoryRun};
use super::schedules::Next;
use super::scope::Scope;
use super::state::{Grain, State};
use super::story::{Choice, OpenOutage, Phase, Story};
use super::successors::Successors;
use crate::check::opportunities::Opportunities;
use crate::check::probe::{ProbeReport, hash_ordered};
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::scenario::input_error::InputError;
use crate::workload::OpKind;

const BATCH: usize = 32;

/// How far a search goes in each setting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub faults: u32,
    pub stories: u64,
}

/// The result of a search.
pub(crate) struct Searched {
    /// In the order of the scope's goals.
    pub answers: Vec<Answer>,
    pub stories: u64,
    pub digest: u128,
    /// The kinds of fault that the stories have had. [`FaultKind::Slow`] stands for late messages.
    pub tried: Kinds,
    /// Whether the runner has ended it.
    pub is_stopped: bool,
    /// Whether it ended early because enough asserted goals were violated.
    pub has_failed_fast: bool,
}

/// Plays jobs in parallel, given the number of stories so far and the faults of these. `None` ends the search.
pub(crate) type Runner<'a> = dyn Fn(
        &[Job],
        &(dyn Fn(&Job) -> Result<StoryRun, InputError> + Sync),
        (u64, u32),
    ) -> Option<Vec<Result<StoryRun, InputError>>>
    + 'a;

pub(crate) struct Search<'a> {
    scope: &'a Scope,
    limits: Limits,
    pub(super) prunes: bool,
    /// How many more asserted goals may be violated before the search ends. The current batch is always finished.
    pub failures_left: u64,
    /// Called when an asserted goal is first violated, with the number of faults.
    pub on_failure: &'a dyn Fn(&Goal, u32),
    agenda: Agenda<'a>,
    /// By faults, phases and choices, so that the simplest story is found first.
    queue: BTreeMap<u64, VecDeque<Job>>,
    /// The keys of the stories that were queued, each with its faults, and those of the states that stories have gone on from.
    known: BTreeSet<u64>,
    opportunities: Opportunities,
    tried: Kinds,
}

impl<'a> Search<'a> {
    pub fn new(scope: &'a Scope, limits: Limits) -> Search<'a> {
        let (queue, known, opportunities, tried) = Default::default();
        Search {
            scope,
            limits,
            prunes: true,
            failures_left: u64::MAX,
            on_failure: &|_, _| {},
            agenda: Agenda::new(scope),
            queue,
            known,
            opportunities,
            tried,
        }
    }

    pub fn run(mut self, runner: &Runner<'_>) -> Result<Searched, InputError> {
        for (number, case) in self.scope.cases.iter().enumerate() {
            self.push(Story::new(number, self.scope.pace.start()), &Arc::new(State::initial(number, case)), None);
        }
        let mut stories = 0;
        let mut hasher = xxhash_rust::xxh3::Xxh3Default::new();
        let mut finished = Some(self.limits.faults);
        let mut is_stopped = false;
        let mut has_failed_fast = false;
        while let Some((faults, batch)) = self.next_batch() {
            if self.failures_left == 0 {
                finished = faults.checked_sub(1);
                has_failed_fast = true;
                break;
            }
            let is_affordable = stories + batch.len() as u64 <= self.limits.stories;
            let results =
                is_affordable.then(|| runner(&batch, &|job| job.play(self.scope, &self.agenda), (stories, faults)));
            let Some(Some(results)) = results else {
                finished = faults.checked_sub(1);
                is_stopped = is_affordable;
                break;
            };
            stories += batch.len() as u64;
            for (job, played) in batch.iter().zip(results) {
                let played = played?;
                hasher.update(&played.digest.to_le_bytes());
                self.take_up(job, played);
            }
        }
        let answers = self.agenda.answers.into_iter().zip(&self.scope.goals).map(|(answer, goal)| {
            let untested = if finished.is_some() && !has_failed_fast {
                self.opportunities.untested_reason(goal.property)
            } else {
                None
            };
            answer.unwrap_or(untested.map_or(Answer::Survived(finished), |untested| Answer::NotTested(untested.reason)))
        });
        Ok(Searched {
            answers: answers.collect(),
            stories,
            digest: hasher.digest128(),
            tried: self.tried,
            is_stopped,
            has_failed_fast,
        })
    }

    /// The next stories that an open goal still needs, which all have the same number of faults.
    fn next_batch(&mut self) -> Option<(u32, Vec<Job>)> {
        let mut batch: Vec<Job> = Vec::with_capacity(BATCH);
        while let Some(mut entry) = self.queue.first_entry()
            && batch.len() < BATCH
        {
            let Some(next) = entry.get().front() else {
                entry.remove();
                continue;
            };
            if batch.first().is_some_and(|first| first.story.faults != next.story.faults) {
                break;
            }
            let job = entry.get_mut().pop_front().expect("it has a front");
            let outlook = self.agenda.outlook(&job.story, None);
            let is_wanted = match job.story.last().operation {
                _ if job.ended_at.is_some() => outlook.needs_rest,
                Some(_) => outlook.is_open,
                None => outlook.is_open && !outlook.is_over,
            };
            if is_wanted {
                batch.push(Job { is_of_mechanisms: outlook.is_of_mechanisms, ..job });
            }
        }
        Some((batch.first()?.story.faults, batch))
    }

    fn push(&mut self, story: Story, before: &Arc<State>, ended_at: Option<Span>) {
        if story.faults <= self.limits.faults {
            let place =
                u64::from(story.faults) << 32 | (story.phases.len() as u64) << 16 | story.last().choices.len() as u64;
            self.queue.entry(place).or_default().push_back(Job {
                story,
                before: Arc::clone(before),
                ended_at,
                is_of_mechanisms: true,
            });
        }
    }

    /// Queues a story with more choices, unless one that only swaps equal nodes was.
    fn push_with(&mut self, (story, before): (&Story, &Arc<State>), rows: &[u64], more: &[Choice]) {
        let faults = story.faults + story.last().faults_of(more);
        if faults <= self.limits.faults && self.known.insert(before.key_within(story.last(), rows, more)) {
            self.push(story.with(more), before, None);
        }
    }

    /// Notes the violations of a story, and queues the stories that go on from it.
    fn take_up(&mut self, Job { story, before, .. }: &Job, played: StoryRun) {
        let StoryRun { seen, opportunities, violations, .. } = played;
        // A rule of the script loses every message of its leg to a node, and each of them is a fault.
        if let more @ 1.. = seen.lost_messages.saturating_sub(story.lost_messages) {
            let faults = story.faults + more;
            let lost_messages = seen.lost_messages;
            return self.push(Story { faults, lost_messages, ..story.clone() }, before, None);
        }
        if seen.has_overtaking_write {
            return;
        }
        self.opportunities = self.opportunities.union(opportunities);
        for choice in &story.last().choices {
            self.tried = self.tried.with(self.kinds_of(story, before, *choice));
        }
        for (number, answer) in violations {
            let goal = &self.scope.goals[number];
            if matches!(answer, Answer::Violated { .. }) && goal.is_asserted() && self.agenda.answers[number].is_none()
            {
                self.failures_left = self.failures_left.saturating_sub(1);
                (self.on_failure)(goal, story.faults);
            }
            self.agenda.answer(number, answer);
        }
        match (seen.inspected_at, story.last().operation) {
            (None, _) => {}
            (Some(ended_at), Some(_)) => self.after_operation(story, before, &seen, ended_at),
            (Some(ended_at), None) => self.after_gap(story, before, &seen, ended_at),
        }
    }

    /// The kinds of fault that a choice tries. A crash is also a power failure if the node has nothing to lose by one.
    fn kinds_of(&self, story: &Story, before: &State, choice: Choice) -> Kinds {
        match (choice.fault(), choice.node()) {
            (Some(FaultKind::Crash), Some(node))
                if !before.nodes[node].is_unflushed
                    && self.scope.cases[story.case].participants[node].faults.has(FaultKind::PowerFailure) =>
            {
                Kinds::of(FaultKind::Crash).with(Kinds::of(FaultKind::PowerFailure))
            }
            (Some(kind), _) => Kinds::of(kind),
            (None, _) if matches!(choice, Choice::Late(..)) => Kinds::of(FaultKind::Slow),
            (None, _) => Kinds::default(),
        }
    }

    fn successors<'s>(
        &self,
        story: &'s Story,
        seen: &'s ProbeReport,
        outages: &'s [OpenOutage],
        outlook: &Outlook,
    ) -> Successors<'s>
    where
        'a: 's,
    {
        let scope = self.scope;
        let prunes = self.prunes;
        let is_last = outlook.next.is_empty();
        let is_last_read = outlook.is_over && story.last().operation.is_some();
        Successors { scope, case: &scope.cases[story.case], story, seen, outages, prunes, is_last_read, is_last }
    }

    fn after_operation(&mut self, story: &Story, before: &Arc<State>, seen: &ProbeReport, ended_at: Span) {
        let scope = self.scope;
        let outlook = self.agenda.outlook(story, None);
        let outages = story.outages();
        let (operation, _) = story.last().operation.expect("it is an operation");
        let case = &scope.cases[story.case];
        let prunes = self.prunes;
        let is_last_read = outlook.is_over;
        let of_run = self.successors(story, seen, &outages, &outlook);
        if !outlook.is_open || prunes && of_run.has_waited() {
            return;
        }
        let rows = before.rows_within(story.last());
        if let Some((decided, all)) = of_run.chance(&rows) {
            let is_new = self.known.insert(before.key_within(story.last(), &rows, &decided));
            for choices in &all {
                self.push_with((story, before), &rows, choices);
            }
            if is_new {
                self.after_operation(&story.with(&decided), before, seen, ended_at);
            }
            return;
        }
        // Further faults do not make a failed write succeed, unless they make its coordinator turn to other nodes.
        let is_in_vain =
            prunes && outlook.needs_acknowledgement && operation.next == Next::AfterIt && !seen.has_acknowledged_write;
        if operation.next != Next::WithIt && (!is_in_vain || scope.is_sloppy(case, operation)) {
            let may_add = story.faults < self.limits.faults;
            let is_idle = |choices: &[Choice]| {
                prunes && outlook.needs_acknowledgement && matches!(choices[0], Choice::Lost(Leg::WriteAck, _))
            };
            let mut all = of_run.faults_of_operation(before, &rows, may_add);
            all.extend(
                if may_add { of_run.skews(outlook.has_later_write) } else { Vec::new() }
                    .into_iter()
                    .map(|skew| vec![skew]),
            );
            all.extend(if is_in_vain { Vec::new() } else { of_run.lateness(&rows) });
            for choices in all.iter().filter(|choices| !is_idle(choices)) {
                self.push_with((story, before), &rows, choices);
            }
        }
        if is_last_read || is_in_vain {
            return;
        }
        let state = Arc::new(self.state(&of_run, Grain::All));
        if !self.known.insert(state.key) {
            return;
        }
        if operation.next == Next::WithIt {
            return self.next_operations(&of_run, &state, ended_at, &outlook);
        }
        let at = scope.pace.rounded(ended_at);
        let gap = story.followed_by(Phase::gap(at));
        if outlook.needs_rest && self.is_ending(&of_run) {
            self.push(gap, &state, Some(at + scope.pace.pause));
        } else if outages.is_empty() && prunes {
            // In a gap in which no outage ends, nothing happens.
            self.after_gap(&gap, &state, seen, at + scope.pace.pause);
        } else {
            self.push(gap, &state, None);
        }
    }

    fn after_gap(&mut self, story: &Story, before: &Arc<State>, seen: &ProbeReport, ended_at: Span) {
        let scope = self.scope;
        let outlook = self.agenda.outlook(story, None);
        let outages = story.outages();
        let rows = before.rows_within(story.last());
        let of_run = self.successors(story, seen, &outages, &outlook);
        for shorter in of_run.shorter_waits() {
            self.push(shorter, before, None);
        }
        let earlier = Story { phases: story.phases[..story.phases.len() - 1].to_vec(), ..*story };
        if !self.is_ending(&of_run) {
            for choices in of_run.other_choices_of_gap(&earlier.outages()) {
                self.push_with((story, before), &rows, &choices);
            }
        }
        let state = Arc::new(self.state(&of_run, Grain::All));
        if !self.known.insert(state.key) {
            return;
        }
        if story.faults < self.limits.faults {
            for fault in of_run.faults_of_gap(&rows) {
                self.push_with((story, before), &rows, &[fault]);
            }
        }
        self.next_operations(&of_run, &state, scope.pace.rounded(ended_at), &outlook);
        if outlook.needs_rest {
            self.push(story.clone(), before, Some(ended_at));
        }
    }

    /// Whether nothing follows a story that could depend on how long its last gap is.
    fn is_ending(&self, of_run: &Successors<'_>) -> bool {
        self.prunes && of_run.is_last && of_run.story.faults == self.limits.faults && !of_run.may_time_matter()
    }

    fn next_operations(&mut self, of_run: &Successors<'_>, state: &Arc<State>, at: Span, outlook: &Outlook) {
        for &operation in &outlook.next {
            // The judge would take such a write for lost if another began now, although it is only late.
            if operation.kind != OpKind::Get && of_run.seen.has_write_only_in_flight {
                continue;
            }
            let is_last_read = self.prunes && self.agenda.outlook(of_run.story, Some(operation)).is_over;
            let state = if is_last_read { Arc::new(self.state(of_run, Grain::Visible)) } else { Arc::clone(state) };
            if is_last_read && !self.known.insert(hash_ordered(&[state.key, operation.code()])) {
                continue;
            }
            for phase in of_run.operations(at, operation, &state.rows, is_last_read) {
                self.push(of_run.story.followed_by(phase), &state, None);
            }
        }
    }

    /// Without pruning, no two stories and no two nodes are alike, whatever the order of the choices.
    fn state(&self, of_run: &Successors<'_>, grain: Grain) -> State {
        let mut state = State::after(self.scope, of_run.story, (of_run.seen, of_run.outages), grain);
        if !self.prunes {
            state.rows = (0..state.rows.len() as u64).map(|place| hash_ordered(&[place])).collect();
            let of_phase = |phase: &Arc<Phase>| state.key_within(phase, &state.rows_within(phase), &[]);
            state.key = hash_ordered(&of_run.story.phases.iter().map(of_phase).collect::<Vec<_>>());
        }
        state
    }
}
