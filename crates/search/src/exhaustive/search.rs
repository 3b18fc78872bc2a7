//! Runs the executions of a scope in order of fault count, until every goal is violated or all have been tried.
//!
//! Executions run in fixed-size batches and their results are processed in order, so the outcome does not depend on the
//! number of threads.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use dynamo_sim_core::check::{Opportunities, hash_ordered};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::generate::FaultKind;

use super::execution::{Choice, Execution, OpenOutage, Phase};
use super::faults::FaultKindSet;
use super::goal_tracker::{GoalTracker, Lookahead};
use super::goals::Goal;
use super::job::{Flaw, GoalOutcome, Job, JobResult};
use super::schedules::NextStart;
use super::scope::Scope;
use super::state::{Granularity, State};
use super::successors::Successors;

const BATCH_SIZE: usize = 32;

/// The bounds on the search of each setting.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub faults: u32,
    pub executions: u64,
}

/// The result of a search.
pub struct SearchOutcome {
    /// The outcome of each goal, in the scope's order.
    pub outcomes: Vec<GoalOutcome>,
    pub executions: u64,
    pub digest: u128,
    /// The fault kinds that occurred in some execution. [`FaultKind::Slow`] stands for late messages.
    pub tried_kinds: FaultKindSet,
    /// Whether the runner stopped the search.
    pub is_stopped: bool,
    /// Whether the search ended early because enough asserted goals were violated.
    pub has_failed_fast: bool,
}

/// Runs a batch of jobs in parallel. It also receives the number of executions so far and the batch's fault count.
/// Returning `None` stops the search.
pub(crate) type Runner<'a> = dyn Fn(
        &[Job],
        &(dyn Fn(&Job) -> Result<JobResult, InputError> + Sync),
        (u64, u32),
    ) -> Option<Vec<Result<JobResult, InputError>>>
    + 'a;

/// The state of the exhaustive search of one setting.
pub struct Search<'a> {
    scope: &'a Scope,
    limits: Limits,
    pub(super) prunes: bool,
    /// How many more asserted goals may be violated before the search ends. The current batch is always finished.
    pub failures_left: u64,
    /// Called when an asserted goal is first violated, with the number of faults.
    pub on_failure: &'a dyn Fn(&Goal, u32),
    tracker: GoalTracker<'a>,
    /// Pending jobs, ordered by their numbers of faults, phases and choices, so that the simplest counterexample comes
    /// first.
    queue: BTreeMap<u64, VecDeque<Job>>,
    /// The hashes of the executions already queued, including their faults, and of the states already expanded.
    visited: BTreeSet<u64>,
    opportunities: Opportunities,
    tried: FaultKindSet,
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
            tracker: GoalTracker::new(scope),
            queue,
            visited,
            opportunities,
            tried,
        }
    }

    pub fn run(mut self, runner: &Runner<'_>) -> Result<SearchOutcome, InputError> {
        for (case_index, case) in self.scope.cases.iter().enumerate() {
            self.push(
                Execution::new(case_index, self.scope.timing.start()),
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
            let is_within_budget = executions + batch.len() as u64 <= self.limits.executions;
            let results = is_within_budget
                .then(|| runner(&batch, &|job| job.run(self.scope, &self.tracker), (executions, faults)));
            let Some(Some(results)) = results else {
                completed_faults = faults.checked_sub(1);
                is_stopped = is_within_budget;
                break;
            };
            executions += batch.len() as u64;
            for (job, result) in batch.iter().zip(results) {
                let result = result?;
                hasher.update(&result.digest.to_le_bytes());
                self.process_result(job, result);
            }
        }
        let outcomes =
            self.tracker.outcomes.into_iter().zip(&self.scope.goals).map(|(outcome, goal)| {
                let untested = if completed_faults.is_some() && !has_failed_fast && !is_stopped {
                    self.opportunities.untested_reason(goal.property)
                } else {
                    None
                };
                outcome.unwrap_or(untested.map_or(GoalOutcome::Survived(completed_faults), |untested| {
                    GoalOutcome::NotTested(untested.reason)
                }))
            });
        Ok(SearchOutcome {
            outcomes: outcomes.collect(),
            executions,
            digest: hasher.digest128(),
            tried_kinds: self.tried,
            is_stopped,
            has_failed_fast,
        })
    }

    /// Pops the next executions that an open goal still needs. They all have the same number of faults.
    fn next_batch(&mut self) -> Option<(u32, Vec<Job>)> {
        let mut batch: Vec<Job> = Vec::with_capacity(BATCH_SIZE);
        while let Some(mut entry) = self.queue.first_entry()
            && batch.len() < BATCH_SIZE
        {
            let Some(next) = entry.get().front() else {
                entry.remove();
                continue;
            };
            if batch.first().is_some_and(|first| first.execution.faults != next.execution.faults) {
                break;
            }
            let job = entry.get_mut().pop_front().expect("it has a front");
            let lookahead = self.tracker.lookahead(&job.execution, None);
            let is_wanted = match job.execution.last_phase().operation {
                _ if job.ended_at.is_some() => lookahead.needs_settling,
                Some(_) => lookahead.has_open_goal,
                None => lookahead.has_open_goal && !lookahead.ends_with_final_read,
            };
            if is_wanted {
                batch.push(Job { checks_mechanisms: lookahead.checks_mechanisms, ..job });
            }
        }
        Some((batch.first()?.execution.faults, batch))
    }

    fn push(&mut self, execution: Execution, start_state: &Arc<State>, ended_at: Option<Span>) {
        if execution.faults <= self.limits.faults {
            let priority = u64::from(execution.faults) << 32
                | (execution.phases.len() as u64) << 16
                | execution.last_phase().choices.len() as u64;
            self.queue.entry(priority).or_default().push_back(Job {
                execution,
                start_state: Arc::clone(start_state),
                ended_at,
                checks_mechanisms: true,
            });
        }
    }

    /// Queues an execution with `extra` choices, unless a symmetric one was already queued.
    fn push_with_choices(
        &mut self,
        (execution, start_state): (&Execution, &Arc<State>),
        node_hashes: &[u64],
        extra: &[Choice],
    ) {
        let faults = execution.faults + execution.last_phase().count_added_faults(extra);
        if faults <= self.limits.faults
            && self.visited.insert(start_state.phase_hash(execution.last_phase(), node_hashes, extra))
        {
            self.push(execution.with_choices(extra), start_state, None);
        }
    }

    /// Records the violations of an execution, and queues its successors.
    fn process_result(&mut self, Job { execution, start_state, .. }: &Job, mut result: JobResult) {
        match result.flaw(execution) {
            Some(Flaw::Mistimed(read_end)) => return self.push_retimed(execution, start_state, read_end),
            Some(Flaw::Unsupported) => return,
            None => {}
        }
        self.opportunities = self.opportunities.union(result.opportunities);
        for choice in &execution.last_phase().choices {
            self.tried = self.tried.union(self.covered_kinds(execution, start_state, *choice));
        }
        for (goal_index, outcome) in std::mem::take(&mut result.violations) {
            let goal = &self.scope.goals[goal_index];
            if matches!(outcome, GoalOutcome::Violated { .. })
                && goal.is_asserted()
                && self.tracker.outcomes[goal_index].is_none()
            {
                self.failures_left = self.failures_left.saturating_sub(1);
                (self.on_failure)(goal, execution.faults);
            }
            self.tracker.record_outcome(goal_index, outcome);
        }
        match (result.report.inspected_at, execution.last_phase().operation) {
            (None, _) => {}
            (Some(ended_at), Some(_)) => {
                let read_end = result.traffic.update_read.map(|read| read.ended_at);
                let execution = execution.with_last_phase(|phase| phase.read_ended_at = read_end);
                self.expand_operation(&execution, start_state, &result, ended_at);
            }
            (Some(ended_at), None) => self.expand_gap(execution, start_state, &result, ended_at),
        }
    }

    /// Queues an execution again, because the get of its update ended at another time than its script assumed.
    fn push_retimed(&mut self, execution: &Execution, start_state: &Arc<State>, read_end: Span) {
        // Faults that came too early have changed the get, so its end must be measured again without them.
        let were_early = execution.last_phase().read_ended_at.is_some_and(|assumed| assumed < read_end);
        let read_end = if were_early { None } else { Some(read_end) };
        self.push(execution.with_last_phase(|phase| phase.read_ended_at = read_end), start_state, None);
    }

    /// Returns the fault kinds that a choice covers. A crash also covers a power failure if the node has nothing
    /// unflushed.
    fn covered_kinds(&self, execution: &Execution, start_state: &State, choice: Choice) -> FaultKindSet {
        match (choice.fault_kind(), choice.node()) {
            (Some(FaultKind::Crash), Some(node))
                if !start_state.nodes[node].is_unflushed
                    && self.scope.cases[execution.case].participants[node].faults.contains(FaultKind::PowerFailure) =>
            {
                FaultKindSet::single(FaultKind::Crash).union(FaultKindSet::single(FaultKind::PowerFailure))
            }
            (Some(kind), _) => FaultKindSet::single(kind),
            (None, _) if matches!(choice, Choice::Late(..)) => FaultKindSet::single(FaultKind::Slow),
            (None, _) => FaultKindSet::default(),
        }
    }

    fn successors<'s>(
        &mut self,
        execution: &'s Execution,
        result: &'s JobResult,
        outages: &'s [OpenOutage],
        lookahead: &Lookahead,
    ) -> Successors<'s>
    where
        'a: 's,
    {
        let scope = self.scope;
        let prunes = self.prunes;
        let is_last = lookahead.next_operations.is_empty();
        let is_last_read = lookahead.ends_with_final_read && execution.last_phase().operation.is_some();
        let case = &scope.cases[execution.case];
        Successors {
            scope,
            case,
            execution,
            report: &result.report,
            traffic: &result.traffic,
            outages,
            prunes,
            is_last_read,
            is_last_operation: is_last,
        }
    }

    fn expand_operation(
        &mut self,
        execution: &Execution,
        start_state: &Arc<State>,
        result: &JobResult,
        ended_at: Span,
    ) {
        let scope = self.scope;
        let lookahead = self.tracker.lookahead(execution, None);
        let outages = execution.open_outages();
        let (operation, _) = execution.last_phase().operation.expect("it is an operation");
        let case = &scope.cases[execution.case];
        let prunes = self.prunes;
        let is_last_read = lookahead.ends_with_final_read;
        let successors = self.successors(execution, result, &outages, &lookahead);
        if !lookahead.has_open_goal || prunes && successors.waited_for_late_message() {
            return;
        }
        let node_hashes = start_state.phase_node_hashes(execution.last_phase());
        if let Some((decided, alternatives)) = successors.random_outcomes(&node_hashes) {
            let is_new = self.visited.insert(start_state.phase_hash(execution.last_phase(), &node_hashes, &decided));
            for choices in &alternatives {
                self.push_with_choices((execution, start_state), &node_hashes, choices);
            }
            if is_new {
                self.expand_operation(&execution.with_choices(&decided), start_state, result, ended_at);
            }
            return;
        }
        for variant in successors.postponed_outages() {
            let phase = variant.last_phase();
            if self.visited.insert(start_state.phase_hash(phase, &start_state.phase_node_hashes(phase), &[])) {
                self.push(variant, start_state, None);
            }
        }
        for choices in successors.outage_endings() {
            self.push_with_choices((execution, start_state), &node_hashes, &choices);
        }
        // Further faults cannot make a failed write succeed, unless they make its coordinator fall back to other nodes.
        let is_futile = prunes
            && lookahead.needs_acknowledgement
            && operation.next == NextStart::AfterCompletion
            && !result.report.has_acknowledged_write;
        if operation.next != NextStart::DuringUpdate && (!is_futile || scope.is_sloppy(case, operation)) {
            let may_add_fault = execution.faults < self.limits.faults;
            let is_irrelevant = |choices: &[Choice]| {
                prunes && lookahead.needs_acknowledgement && matches!(choices[0], Choice::Lost(Leg::WriteAck, _))
            };
            let mut alternatives = successors.operation_outages(start_state, &node_hashes, may_add_fault);
            if may_add_fault {
                alternatives.extend(successors.message_losses(start_state, &node_hashes));
                alternatives.extend(successors.losses_after_read(start_state, &node_hashes));
                alternatives
                    .extend(successors.clock_skews(lookahead.has_later_write).into_iter().map(|skew| vec![skew]));
            }
            alternatives.extend(if is_futile { Vec::new() } else { successors.delay_choices(&node_hashes) });
            for choices in alternatives.iter().filter(|choices| !is_irrelevant(choices)) {
                self.push_with_choices((execution, start_state), &node_hashes, choices);
            }
        }
        if is_last_read || is_futile {
            return;
        }
        let state = Arc::new(self.compute_state(&successors, Granularity::Full));
        if !self.visited.insert(state.hash) {
            return;
        }
        if operation.next == NextStart::DuringUpdate {
            return self.push_next_operations(&successors, &state, ended_at, &lookahead);
        }
        let at = scope.timing.round_up(ended_at);
        let gap = execution.followed_by(Phase::gap(at));
        if lookahead.needs_settling && self.is_terminal(&successors) {
            self.push(gap, &state, Some(at + scope.timing.pause));
        } else if outages.is_empty() && prunes {
            // Nothing happens in a gap in which no outage ends, so it needs no run.
            self.expand_gap(&gap, &state, result, at + scope.timing.pause);
        } else {
            self.push(gap, &state, None);
        }
    }

    fn expand_gap(&mut self, execution: &Execution, start_state: &Arc<State>, result: &JobResult, ended_at: Span) {
        let scope = self.scope;
        let lookahead = self.tracker.lookahead(execution, None);
        let outages = execution.open_outages();
        let node_hashes = start_state.phase_node_hashes(execution.last_phase());
        let successors = self.successors(execution, result, &outages, &lookahead);
        for shorter in successors.shorter_waits() {
            self.push(shorter, start_state, None);
        }
        let earlier = Execution { phases: execution.phases[..execution.phases.len() - 1].to_vec(), ..*execution };
        if !self.is_terminal(&successors) {
            for choices in successors.non_fault_gap_choices(&earlier.open_outages()) {
                self.push_with_choices((execution, start_state), &node_hashes, &choices);
            }
        }
        let state = Arc::new(self.compute_state(&successors, Granularity::Full));
        if !self.visited.insert(state.hash) {
            return;
        }
        if execution.faults < self.limits.faults {
            for fault in successors.gap_faults(&node_hashes) {
                self.push_with_choices((execution, start_state), &node_hashes, &[fault]);
            }
        }
        self.push_next_operations(&successors, &state, scope.timing.round_up(ended_at), &lookahead);
        if lookahead.needs_settling {
            self.push(execution.clone(), start_state, Some(ended_at));
        }
    }

    /// Returns whether the execution can go straight to settling: no operation or fault can follow, no hint or
    /// tombstone can expire, and no join is in progress.
    fn is_terminal(&self, successors: &Successors<'_>) -> bool {
        self.prunes
            && successors.is_last_operation
            && successors.execution.faults == self.limits.faults
            && !successors.is_time_sensitive()
    }

    fn push_next_operations(
        &mut self,
        successors: &Successors<'_>,
        state: &Arc<State>,
        at: Span,
        lookahead: &Lookahead,
    ) {
        for &operation in &lookahead.next_operations {
            // Don't start a write while the last acknowledged one is stored nowhere and is still in flight. That write
            // is merely late, but the checker would count it as lost.
            if operation.kind != OpKind::Get && successors.report.has_write_only_in_flight {
                continue;
            }
            let is_last_read =
                self.prunes && self.tracker.lookahead(successors.execution, Some(operation)).ends_with_final_read;
            let state = if is_last_read {
                Arc::new(self.compute_state(successors, Granularity::Visible))
            } else {
                Arc::clone(state)
            };
            if is_last_read && !self.visited.insert(hash_ordered(&[state.hash, operation.code()])) {
                continue;
            }
            for phase in successors.next_phases(at, operation, &state.node_hashes, is_last_read) {
                self.push(successors.execution.followed_by(phase), &state, None);
            }
        }
    }

    /// Computes the state after an execution. Without pruning, all nodes are distinct, and so are all executions that
    /// differ in more than the order of their choices.
    fn compute_state(&self, successors: &Successors<'_>, granularity: Granularity) -> State {
        let Successors { execution, report, outages, .. } = *successors;
        let mut state = State::from_report(self.scope, execution, (report, outages), granularity);
        if !self.prunes {
            state.node_hashes = (0..state.node_hashes.len() as u64).map(|index| hash_ordered(&[index])).collect();
            let hash_phase = |phase: &Arc<Phase>| state.phase_hash(phase, &state.phase_node_hashes(phase), &[]);
            state.hash = hash_ordered(&successors.execution.phases.iter().map(hash_phase).collect::<Vec<_>>());
        }
        state
    }
}
