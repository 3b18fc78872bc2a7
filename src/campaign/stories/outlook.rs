//! Tracks the open goals, and what they require of an execution given its operations so far.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::goals::Goal;
use super::play::Answer;
use super::schedules::{Operation, Schedule, schedules};
use super::scope::Scope;
use super::story::Story;
use crate::campaign::runs::facts::Fact;
use crate::campaign::runs::result::Checks;
use crate::workload::OpKind;

/// What the open goals require after a prefix of operations.
#[derive(Default)]
pub(super) struct Outlook {
    /// Whether the schedule of any open goal begins with the prefix.
    pub is_open: bool,
    pub next: Vec<Operation>,
    /// Whether the prefix ends with a read, after which nothing matters.
    pub is_over: bool,
    pub has_later_write: bool,
    /// Whether the prefix can lead to a violation only if one of its writes was acknowledged.
    pub needs_acknowledgement: bool,
    /// Whether some goal must be checked once the cluster has settled after the prefix.
    pub needs_rest: bool,
    /// Whether the prefix begins the schedule of a goal that clients cannot observe.
    pub is_of_mechanisms: bool,
}

/// The kinds of goal to check besides those that clients observe immediately. Each kind takes time to check.
#[derive(Clone, Copy)]
pub(super) struct Judged {
    pub at_rest: bool,
    pub rings: bool,
    pub mechanisms: bool,
}

impl Judged {
    const fn number(self) -> usize {
        self.at_rest as usize | (self.rings as usize) << 1 | (self.mechanisms as usize) << 2
    }

    fn has(self, goal: &Goal) -> bool {
        (self.at_rest || !goal.needs_rest())
            && (self.rings || !goal.is_of_rings())
            && (self.mechanisms || goal.is_of_interest())
    }
}

/// The goals of a search, with their schedules and their outcomes so far.
pub(super) struct Agenda<'a> {
    goals: &'a [Goal],
    /// Indexed by goal, then by case.
    schedules: Vec<Vec<Vec<Schedule>>>,
    /// The outcome of each goal; `None` while it is open.
    pub answers: Vec<Option<Answer>>,
    /// A cache, keyed by the case and the operations.
    outlooks: BTreeMap<u128, Arc<Outlook>>,
    /// Indexed by `CheckSelection::index`.
    checks: [Arc<Checks>; 8],
}

impl<'a> Agenda<'a> {
    pub fn new(scope: &'a Scope) -> Agenda<'a> {
        let goal_schedules = |goal: &Goal| {
            scope.cases.iter().map(|case| schedules(goal.property, &case.clients, scope.traits)).collect()
        };
        let schedules: Vec<Vec<Vec<Schedule>>> = scope.goals.iter().map(goal_schedules).collect();
        let outcomes = scope.goals.iter().zip(&schedules).map(|(goal, schedules)| {
            if schedules.iter().all(Vec::is_empty) {
                Some(Answer::NotTested("the clients have no operations for it"))
            } else if scope.unsettled.contains(&goal.property) {
                Some(Answer::NotTested("repairs take too long; raise `settle`"))
            } else {
                None
            }
        });
        let goals = &scope.goals[..];
        let outcomes = outcomes.collect();
        let (lookaheads, checks) = Default::default();
        let mut tracker = Agenda { goals, schedules, answers: outcomes, outlooks: lookaheads, checks };
        tracker.renew();
        tracker
    }

    /// Returns the open goals with their indices.
    pub fn open(&self) -> impl Iterator<Item = (usize, &Goal)> {
        self.goals.iter().enumerate().filter(|(index, _)| self.answers[*index].is_none())
    }

    pub fn answer(&mut self, goal: usize, outcome: Answer) {
        if self.answers[goal].is_none() {
            self.answers[goal] = Some(outcome);
            self.renew();
        }
    }

    fn renew(&mut self) {
        self.outlooks.clear();
        self.checks = std::array::from_fn(|index| self.checks_of_open_goals(index));
    }

    fn checks_of_open_goals(&self, index: usize) -> Arc<Checks> {
        let selection = Judged { at_rest: index & 1 != 0, rings: index & 2 != 0, mechanisms: index & 4 != 0 };
        let goals = || self.open().map(|(_, goal)| goal).filter(|goal| selection.has(goal));
        Arc::new(Checks {
            properties: goals().map(|goal| goal.property).collect(),
            queries: goals().filter_map(|goal| goal.metric.clone()).collect(),
            facts: BTreeSet::from([Fact::LateWrite, Fact::Opportunities]),
            omits_notices: true,
            ..Checks::default()
        })
    }

    pub fn checks(&self, selection: Judged) -> &Arc<Checks> {
        &self.checks[selection.number()]
    }

    /// Returns the lookahead for the operations of an execution, optionally followed by `extra`.
    pub fn outlook(&mut self, execution: &Story, extra: Option<Operation>) -> Arc<Outlook> {
        let mut key = execution.case as u128;
        for phase in &execution.phases {
            if let Some((operation, _)) = phase.operation {
                key = key << 24 | u128::from(operation.code());
            }
        }
        let key = extra.map_or(key, |operation| key << 24 | u128::from(operation.code()));
        if let Some(cached) = self.outlooks.get(&key) {
            return Arc::clone(cached);
        }
        let lookahead =
            Arc::new(self.after(execution.case, &execution.operations().into_iter().chain(extra).collect::<Vec<_>>()));
        self.outlooks.insert(key, Arc::clone(&lookahead));
        lookahead
    }

    fn after(&self, case: usize, operations: &[Operation]) -> Outlook {
        let mut lookahead = Outlook { is_over: true, needs_acknowledgement: true, ..Outlook::default() };
        for (index, goal) in self.open() {
            for rest in self.schedules[index][case].iter().filter_map(|schedule| schedule.strip_prefix(operations)) {
                let has_later_write = rest.iter().any(|operation| operation.kind != OpKind::Get);
                lookahead.is_open = true;
                lookahead.next.extend(rest.first().filter(|next| !lookahead.next.contains(next)));
                lookahead.is_over &= rest.is_empty() && goal.is_of_reads();
                lookahead.has_later_write |= has_later_write;
                lookahead.needs_acknowledgement &= goal.is_of_acknowledged_writes() && !has_later_write;
                lookahead.needs_rest |= goal.needs_rest();
                lookahead.is_of_mechanisms |= !goal.is_of_interest();
            }
        }
        lookahead
    }
}
