//! Runs the executions of a scope in order of fault count, until every goal is violated or all have been tried.
//!
//! Executions run in fixed-size batches and their results are processed in order, so the outcome does not depend on the
//! number of threads.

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

/// The bounds on the search of each setting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub faults: u32,
    pub stories: u64,
}

/// The result of a search.
pub(crate) struct Searched {
    /// The outcome of each goal, in the scope's order.
    pub answers: Vec<Answer>,
    pub stories: u64,
    pub digest: u128,
    /// The fault kinds that occurred in some execution. [`FaultKind::Slow`] stands for late messages.
    pub tried: Kinds,
    /// Whether the runner stopped the search.
    pub is_stopped: bool,
    /// Whether the search ended early because enough asserted goals were violated.
    pub has_failed_fast: bool,
}

/// Runs a batch of jobs in parallel. It also receives the number of executions so far and the batch's fault count.
/// Returning `None` stops the search.
pub(crate) type Runner<'a> = dyn Fn(
        &[Job],
        &(dyn Fn(&Job) -> Result<StoryRun, InputError> + Sync),
        (u64, u32),
    ) -> Option<Vec<Result<StoryRun, InputError>>>
    + 'a;

/// The state of the exhaustive search of one setting.
pub(crate) struct Search<'a> {
    scope: &'a Scope,
    limits: Limits,
    pub(super) prunes: bool,
    /// How many more asserted goals may be violated before the search ends. The current batch is always finished.
    pub failures_left: u64,
    /// Called when an asserted goal is first violated, with the number of faults.
    pub on_failure: &'a dyn Fn(&Goal, u32),
    agenda: Agenda<'a>,
    /// Pending jobs, ordered by their numbers of faults, phases and choices, so that the simplest counterexample comes
    /// first.
    queue: BTreeMap<u64, VecDeque<Job>>,
    /// The hashes of the executions that were queued, each with its faults, and of the states that were expanded.
    known: BTreeSet<u64>,
    opportunities: Opportunities,
    tried: Kinds,
}

impl<'a> Search<'a> {
    pub fn new(scope: &'a Scope, limits: Limits) -> Search<'a> {
        let (queue, visited, opportunities, tried) = Default::default();
        Search {
            scope,
            limits,
            prunes: true,
            failures_left: u64::MAX,
            on_failure: &|_, _| {},
            agenda: Agenda::new(scope),
            queue,
            known: visited,
            opportunities,
            tried,
        }
    }

    pub fn run(mut self, runner: &Runner<'_>) -> Result<Searched, InputError> {
        for (case_index, case) in self.scope.cases.iter().enumerate() {
            self.push(
                Story::new(case_index, self.scope.pace.start()),
                &Arc::new(State::initial(case_index, case)),
                None,
            );
        }
        let mut executions = 0;
        let mut hasher = xxhash_rust::xxh3::Xxh3Default::new();
        let mut completed_faults = Some(self.limits.faults);
        let mut is_stopped = false;
        let mut has_failed_fast = false;
        while let Some((faults, batch)) = self.next_batch() {
            if self.failures_left == 0 {
                completed_faults = faults.checked_sub(1);
                has_failed_fast = true;
                break;
            }
            let is_within_budget = executions + batch.len() as u64 <= self.limits.stories;
            let results = is_within_budget
                .then(|| runner(&batch, &|job| job.play(self.scope, &self.agenda), (executions, faults)));
            let Some(Some(results)) = results else {
                completed_faults = faults.checked_sub(1);
                is_stopped = is_within_budget;
                break;
            };
            executions += batch.len() as u64;
            for (job, result) in batch.iter().zip(results) {
                let result = result?;
                hasher.update(&result.digest.to_le_bytes());
                self.take_up(job, result);
            }
        }
        let outcomes = self.agenda.answers.into_iter().zip(&self.scope.goals).map(|(outcome, goal)| {
            let untested = if completed_faults.is_some() && !has_failed_fast {
                self.opportunities.untested_reason(goal.property)
            } else {
                None
            };
            outcome.unwrap_or(
                untested.map_or(Answer::Survived(completed_faults), |untested| Answer::NotTested(untested.reason)),
            )
        });
        Ok(Searched {
            answers: outcomes.collect(),
            stories: executions,
            digest: hasher.digest128(),
            tried: self.tried,
            is_stopped,
            has_failed_fast,
        })
    }

    /// Pops the next executions that an open goal still needs. They all have the same number of faults.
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
            let lookahead = self.agenda.outlook(&job.story, None);
            let is_wanted = match job.story.last().operation {
                _ if job.ended_at.is_some() => lookahead.needs_rest,
                Some(_) => lookahead.is_open,
                None => lookahead.is_open && !lookahead.is_over,
            };
            if is_wanted {
                batch.push(Job { is_of_mechanisms: lookahead.is_of_mechanisms, ..job });
            }
        }
        Some((batch.first()?.story.faults, batch))
    }

    fn push(&mut self, execution: Story, start_state: &Arc<State>, ended_at: Option<Span>) {
        if execution.faults <= self.limits.faults {
            let priority = u64::from(execution.faults) << 32
                | (execution.phases.len() as u64) << 16
                | execution.last().choices.len() as u64;
            self.queue.entry(priority).or_default().push_back(Job {
                story: execution,
                before: Arc::clone(start_state),
                ended_at,
                is_of_mechanisms: true,
            });
        }
    }

    /// Queues an execution with `extra` choices, unless a symmetric one was already queued.
    fn push_with(&mut self, (execution, start_state): (&Story, &Arc<State>), node_hashes: &[u64], extra: &[Choice]) {
        let faults = execution.faults + execution.last().faults_of(extra);
        if faults <= self.limits.faults
            && self.known.insert(start_state.key_within(execution.last(), node_hashes, extra))
        {
            self.push(execution.with(extra), start_state, None);
        }
    }

    /// Records the violations of an execution, and queues its successors.
    fn take_up(&mut self, Job { story: execution, before: start_state, .. }: &Job, result: StoryRun) {
        let StoryRun { seen: report, opportunities, violations, .. } = result;
        // A script rule drops every message of its leg to a node, and each dropped message counts as a fault.
        if let extra_losses @ 1.. = report.lost_messages.saturating_sub(execution.lost_messages) {
            let faults = execution.faults + extra_losses;
            let lost_messages = report.lost_messages;
            return self.push(Story { faults, lost_messages, ..execution.clone() }, start_state, None);
        }
        if report.has_overtaking_write {
            return;
        }
        self.opportunities = self.opportunities.union(opportunities);
        for choice in &execution.last().choices {
            self.tried = self.tried.with(self.kinds_of(execution, start_state, *choice));
        }
        for (goal_index, outcome) in violations {
            let goal = &self.scope.goals[goal_index];
            if matches!(outcome, Answer::Violated { .. })
                && goal.is_asserted()
                && self.agenda.answers[goal_index].is_none()
            {
                self.failures_left = self.failures_left.saturating_sub(1);
                (self.on_failure)(goal, execution.faults);
            }
            self.agenda.answer(goal_index, outcome);
        }
        match (report.inspected_at, execution.last().operation) {
            (None, _) => {}
            (Some(ended_at), Some(_)) => self.after_operation(execution, start_state, &report, ended_at),
            (Some(ended_at), None) => self.after_gap(execution, start_state, &report, ended_at),
        }
    }

    /// Returns the fault kinds that a choice covers. A crash also covers a power failure if the node has nothing
    /// unflushed.
    fn kinds_of(&self, execution: &Story, start_state: &State, choice: Choice) -> Kinds {
        match (choice.fault(), choice.node()) {
            (Some(FaultKind::Crash), Some(node))
                if !start_state.nodes[node].is_unflushed
                    && self.scope.cases[execution.case].participants[node].faults.has(FaultKind::PowerFailure) =>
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
        execution: &'s Story,
        report: &'s ProbeReport,
        outages: &'s [OpenOutage],
        lookahead: &Outlook,
    ) -> Successors<'s>
    where
        'a: 's,
    {
        let scope = self.scope;
        let prunes = self.prunes;
        let is_last = lookahead.next.is_empty();
        let is_last_read = lookahead.is_over && execution.last().operation.is_some();
        Successors {
            scope,
            case: &scope.cases[execution.case],
            story: execution,
            seen: report,
            outages,
            prunes,
            is_last_read,
            is_last,
        }
    }

    fn after_operation(&mut self, execution: &Story, start_state: &Arc<State>, report: &ProbeReport, ended_at: Span) {
        let scope = self.scope;
        let lookahead = self.agenda.outlook(execution, None);
        let outages = execution.outages();
        let (operation, _) = execution.last().operation.expect("it is an operation");
        let case = &scope.cases[execution.case];
        let prunes = self.prunes;
        let is_last_read = lookahead.is_over;
        let successors = self.successors(execution, report, &outages, &lookahead);
        if !lookahead.is_open || prunes && successors.has_waited() {
            return;
        }
        let node_hashes = start_state.rows_within(execution.last());
        if let Some((decided, alternatives)) = successors.chance(&node_hashes) {
            let is_new = self.known.insert(start_state.key_within(execution.last(), &node_hashes, &decided));
            for choices in &alternatives {
                self.push_with((execution, start_state), &node_hashes, choices);
            }
            if is_new {
                self.after_operation(&execution.with(&decided), start_state, report, ended_at);
            }
            return;
        }
        // Further faults cannot make a failed write succeed, unless they make its coordinator fall back to other nodes.
        let is_futile = prunes
            && lookahead.needs_acknowledgement
            && operation.next == Next::AfterIt
            && !report.has_acknowledged_write;
        if operation.next != Next::WithIt && (!is_futile || scope.is_sloppy(case, operation)) {
            let may_add_fault = execution.faults < self.limits.faults;
            let is_irrelevant = |choices: &[Choice]| {
                prunes && lookahead.needs_acknowledgement && matches!(choices[0], Choice::Lost(Leg::WriteAck, _))
            };
            let mut alternatives = successors.faults_of_operation(start_state, &node_hashes, may_add_fault);
            alternatives.extend(
                if may_add_fault { successors.skews(lookahead.has_later_write) } else { Vec::new() }
                    .into_iter()
                    .map(|skew| vec![skew]),
            );
            alternatives.extend(if is_futile { Vec::new() } else { successors.lateness(&node_hashes) });
            for choices in alternatives.iter().filter(|choices| !is_irrelevant(choices)) {
                self.push_with((execution, start_state), &node_hashes, choices);
            }
        }
        if is_last_read || is_futile {
            return;
        }
        let state = Arc::new(self.state(&successors, Grain::All));
        if !self.known.insert(state.key) {
            return;
        }
        if operation.next == Next::WithIt {
            return self.next_operations(&successors, &state, ended_at, &lookahead);
        }
        let at = scope.pace.rounded(ended_at);
        let gap = execution.followed_by(Phase::gap(at));
        if lookahead.needs_rest && self.is_ending(&successors) {
            self.push(gap, &state, Some(at + scope.pace.pause));
        } else if outages.is_empty() && prunes {
            // Nothing happens in a gap in which no outage ends, so it needs no run.
            self.after_gap(&gap, &state, report, at + scope.pace.pause);
        } else {
            self.push(gap, &state, None);
        }
    }

    fn after_gap(&mut self, execution: &Story, start_state: &Arc<State>, report: &ProbeReport, ended_at: Span) {
        let scope = self.scope;
        let lookahead = self.agenda.outlook(execution, None);
        let outages = execution.outages();
        let node_hashes = start_state.rows_within(execution.last());
        let successors = self.successors(execution, report, &outages, &lookahead);
        for shorter in successors.shorter_waits() {
            self.push(shorter, start_state, None);
        }
        let earlier = Story { phases: execution.phases[..execution.phases.len() - 1].to_vec(), ..*execution };
        if !self.is_ending(&successors) {
            for choices in successors.other_choices_of_gap(&earlier.outages()) {
                self.push_with((execution, start_state), &node_hashes, &choices);
            }
        }
        let state = Arc::new(self.state(&successors, Grain::All));
        if !self.known.insert(state.key) {
            return;
        }
        if execution.faults < self.limits.faults {
            for fault in successors.faults_of_gap(&node_hashes) {
                self.push_with((execution, start_state), &node_hashes, &[fault]);
            }
        }
        self.next_operations(&successors, &state, scope.pace.rounded(ended_at), &lookahead);
        if lookahead.needs_rest {
            self.push(execution.clone(), start_state, Some(ended_at));
        }
    }

    /// Returns whether nothing follows the execution that could depend on the length of its last gap.
    fn is_ending(&self, successors: &Successors<'_>) -> bool {
        self.prunes
            && successors.is_last
            && successors.story.faults == self.limits.faults
            && !successors.may_time_matter()
    }

    fn next_operations(&mut self, successors: &Successors<'_>, state: &Arc<State>, at: Span, lookahead: &Outlook) {
        for &operation in &lookahead.next {
            // The write is only late, but the checker would consider it lost if another write began now.
            if operation.kind != OpKind::Get && successors.seen.has_write_only_in_flight {
                continue;
            }
            let is_last_read = self.prunes && self.agenda.outlook(successors.story, Some(operation)).is_over;
            let state = if is_last_read { Arc::new(self.state(successors, Grain::Visible)) } else { Arc::clone(state) };
            if is_last_read && !self.known.insert(hash_ordered(&[state.key, operation.code()])) {
                continue;
            }
            for phase in successors.operations(at, operation, &state.rows, is_last_read) {
                self.push(successors.story.followed_by(phase), &state, None);
            }
        }
    }

    /// Computes the state after an execution. Without pruning, all nodes are distinct, and so are all executions that
    /// differ in more than the order of their choices.
    fn state(&self, successors: &Successors<'_>, granularity: Grain) -> State {
        let mut state = State::after(self.scope, successors.story, (successors.seen, successors.outages), granularity);
        if !self.prunes {
            state.rows = (0..state.rows.len() as u64).map(|index| hash_ordered(&[index])).collect();
            let hash_phase = |phase: &Arc<Phase>| state.key_within(phase, &state.rows_within(phase), &[]);
            state.key = hash_ordered(&successors.story.phases.iter().map(hash_phase).collect::<Vec<_>>());
        }
        state
    }
}
