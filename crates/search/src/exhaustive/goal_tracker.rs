//! Tracks the open goals, which are the properties that the search has yet to violate, and which operations they need
//! next in an execution.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dynamo_sim_campaign::runs::{Checks, Fact};
use dynamo_sim_core::workload::OpKind;

use super::cases::SearchCase;
use super::execution::Execution;
use super::goals::Goal;
use super::job::GoalOutcome;
use super::schedules::{Operation, Schedule, schedules_for};
use super::scope::Scope;

/// What the open goals need from an execution, given its operations so far (the prefix). Each goal has schedules: the
/// sequences of operations that could violate it.
#[derive(Default)]
pub(super) struct Lookahead {
    /// Whether the schedule of any open goal begins with the prefix.
    pub has_open_goal: bool,
    pub next_operations: Vec<Operation>,
    /// Whether the prefix ends with a read that completes every matching schedule, so that only the read's result
    /// matters.
    pub ends_with_final_read: bool,
    pub has_later_write: bool,
    /// Whether the prefix can lead to a violation only if one of its writes was acknowledged.
    pub needs_acknowledgement: bool,
    /// Whether some goal must be checked once the cluster has settled after the prefix.
    pub needs_settling: bool,
    /// Whether a schedule that starts with the prefix belongs to a goal about internal mechanisms, which clients cannot
    /// observe.
    pub checks_mechanisms: bool,
}

/// The kinds of goal to check besides those that clients observe immediately. Each kind takes time to check.
#[derive(Clone, Copy)]
pub(super) struct CheckSelection {
    pub is_settled: bool,
    pub rings: bool,
    pub mechanisms: bool,
}

impl CheckSelection {
    const fn index(self) -> usize {
        self.is_settled as usize | (self.rings as usize) << 1 | (self.mechanisms as usize) << 2
    }

    fn includes(self, goal: &Goal) -> bool {
        (self.is_settled || !goal.needs_settling())
            && (self.rings || !goal.concerns_rings())
            && (self.mechanisms || goal.is_always_reported())
    }
}

/// The goals of a search, with their schedules and their outcomes so far.
pub(super) struct GoalTracker<'a> {
    goals: &'a [Goal],
    cases: &'a [SearchCase],
    /// Indexed by goal, then by case.
    schedules: Vec<Vec<Vec<Schedule>>>,
    /// The outcome of each goal; `None` while it is open.
    pub outcomes: Vec<Option<GoalOutcome>>,
    /// A cache, keyed by the case and the operations.
    lookaheads: BTreeMap<u128, Arc<Lookahead>>,
    /// Indexed by `CheckSelection::index`.
    checks: [Arc<Checks>; 8],
}

impl<'a> GoalTracker<'a> {
    pub(super) fn new(scope: &'a Scope) -> GoalTracker<'a> {
        let goal_schedules = |goal: &Goal| {
            let for_case = |case: &SearchCase| {
                if case.clients.roles().into_iter().any(|role| goal.covers(role)) {
                    schedules_for(goal.property, &case.clients, scope.traits)
                } else {
                    Vec::new()
                }
            };
            scope.cases.iter().map(for_case).collect()
        };
        let schedules: Vec<Vec<Vec<Schedule>>> = scope.goals.iter().map(goal_schedules).collect();
        let outcomes = scope.goals.iter().zip(&schedules).map(|(goal, schedules)| {
            if schedules.iter().all(Vec::is_empty) {
                Some(GoalOutcome::NotTested("the clients issue no operations that exercise this property"))
            } else if scope.needs_longer_settle.contains(&goal.property) {
                Some(GoalOutcome::NotTested("repair does not finish before the run ends; raise `settle`"))
            } else {
                None
            }
        });
        let goals = &scope.goals[..];
        let outcomes = outcomes.collect();
        let (lookaheads, checks) = Default::default();
        let mut tracker = GoalTracker { goals, cases: &scope.cases, schedules, outcomes, lookaheads, checks };
        tracker.refresh_caches();
        tracker
    }

    /// Returns the open goals with their indices.
    pub(super) fn open_goals(&self) -> impl Iterator<Item = (usize, &Goal)> {
        self.goals.iter().enumerate().filter(|(index, _)| self.outcomes[*index].is_none())
    }

    pub(super) fn record_outcome(&mut self, goal: usize, outcome: GoalOutcome) {
        if self.outcomes[goal].is_none() {
            self.outcomes[goal] = Some(outcome);
            self.refresh_caches();
        }
    }

    fn refresh_caches(&mut self) {
        self.lookaheads.clear();
        self.checks = std::array::from_fn(|index| self.build_checks(index));
    }

    fn build_checks(&self, index: usize) -> Arc<Checks> {
        let selection =
            CheckSelection { is_settled: index & 1 != 0, rings: index & 2 != 0, mechanisms: index & 4 != 0 };
        let goals = || self.open_goals().map(|(_, goal)| goal).filter(|goal| selection.includes(goal));
        Arc::new(Checks {
            properties: goals().map(|goal| goal.property).collect(),
            queries: goals().flat_map(|goal| self.cases.iter().flat_map(|case| goal.queries(&case.clients))).collect(),
            facts: BTreeSet::from([Fact::LateWrite, Fact::Opportunities]),
            omits_notices: true,
            ..Checks::default()
        })
    }

    pub(super) fn checks(&self, selection: CheckSelection) -> &Arc<Checks> {
        &self.checks[selection.index()]
    }

    /// Returns the lookahead for the operations of an execution, optionally followed by `extra`.
    pub(super) fn lookahead(&mut self, execution: &Execution, extra: Option<Operation>) -> Arc<Lookahead> {
        let mut key = execution.case as u128;
        for phase in &execution.phases {
            if let Some((operation, _)) = phase.operation {
                key = key << 24 | u128::from(operation.code());
            }
        }
        let key = extra.map_or(key, |operation| key << 24 | u128::from(operation.code()));
        if let Some(cached) = self.lookaheads.get(&key) {
            return Arc::clone(cached);
        }
        let lookahead =
            Arc::new(self.compute_lookahead(
                execution.case,
                &execution.operations().into_iter().chain(extra).collect::<Vec<_>>(),
            ));
        self.lookaheads.insert(key, Arc::clone(&lookahead));
        lookahead
    }

    fn compute_lookahead(&self, case: usize, operations: &[Operation]) -> Lookahead {
        let mut lookahead =
            Lookahead { ends_with_final_read: true, needs_acknowledgement: true, ..Lookahead::default() };
        for (index, goal) in self.open_goals() {
            for rest in self.schedules[index][case].iter().filter_map(|schedule| schedule.strip_prefix(operations)) {
                let has_later_write = rest.iter().any(|operation| operation.kind != OpKind::Get);
                lookahead.has_open_goal = true;
                lookahead.next_operations.extend(rest.first().filter(|next| !lookahead.next_operations.contains(next)));
                lookahead.ends_with_final_read &= rest.is_empty() && goal.concerns_reads();
                lookahead.has_later_write |= has_later_write;
                lookahead.needs_acknowledgement &= goal.concerns_acknowledged_writes() && !has_later_write;
                lookahead.needs_settling |= goal.needs_settling();
                lookahead.checks_mechanisms |= !goal.is_always_reported();
            }
        }
        lookahead
    }
}
