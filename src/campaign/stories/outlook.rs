//! The goals that are still open, and what they need of a story that has begun with some operations.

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

/// What may follow some operations.
#[derive(Default)]
pub(super) struct Outlook {
    /// Whether the schedule of any open goal begins with them.
    pub is_open: bool,
    pub next: Vec<Operation>,
    /// Whether they end with a read, and nothing after that matters.
    pub is_over: bool,
    pub has_later_write: bool,
    /// Whether they lead to a violation only if a write among them was acknowledged.
    pub needs_acknowledgement: bool,
    /// Whether a goal is judged when the cluster has come to rest after them.
    pub needs_rest: bool,
    /// Whether the schedule of a goal that no client could notice begins with them.
    pub is_of_mechanisms: bool,
}

/// The goals by which a run is judged besides those that clients can notice at once. Each kind takes time to check.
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

pub(super) struct Agenda<'a> {
    goals: &'a [Goal],
    /// By goal and by case.
    schedules: Vec<Vec<Vec<Schedule>>>,
    /// By goal; `None` while it is open.
    pub answers: Vec<Option<Answer>>,
    /// By the case and the operations.
    outlooks: BTreeMap<u128, Arc<Outlook>>,
    /// By [`Judged::number`].
    checks: [Arc<Checks>; 8],
}

impl<'a> Agenda<'a> {
    pub fn new(scope: &'a Scope) -> Agenda<'a> {
        let of_goal = |goal: &Goal| {
            scope.cases.iter().map(|case| schedules(goal.property, &case.clients, scope.traits)).collect()
        };
        let schedules: Vec<Vec<Vec<Schedule>>> = scope.goals.iter().map(of_goal).collect();
        let answers = scope.goals.iter().zip(&schedules).map(|(goal, schedules)| {
            if schedules.iter().all(Vec::is_empty) {
                Some(Answer::NotTested("the clients have no operations for it"))
            } else if scope.unsettled.contains(&goal.property) {
                Some(Answer::NotTested("repairs take too long; raise `settle`"))
            } else {
                None
            }
        });
        let goals = &scope.goals[..];
        let answers = answers.collect();
        let (outlooks, checks) = Default::default();
        let mut agenda = Agenda { goals, schedules, answers, outlooks, checks };
        agenda.renew();
        agenda
    }

    /// The open goals with their numbers.
    pub fn open(&self) -> impl Iterator<Item = (usize, &Goal)> {
        self.goals.iter().enumerate().filter(|(number, _)| self.answers[*number].is_none())
    }

    pub fn answer(&mut self, goal: usize, answer: Answer) {
        if self.answers[goal].is_none() {
            self.answers[goal] = Some(answer);
            self.renew();
        }
    }

    fn renew(&mut self) {
        self.outlooks.clear();
        self.checks = std::array::from_fn(|number| self.checks_of_open_goals(number));
    }

    fn checks_of_open_goals(&self, number: usize) -> Arc<Checks> {
        let judged = Judged { at_rest: number & 1 != 0, rings: number & 2 != 0, mechanisms: number & 4 != 0 };
        let goals = || self.open().map(|(_, goal)| goal).filter(|goal| judged.has(goal));
        Arc::new(Checks {
            properties: goals().map(|goal| goal.property).collect(),
            queries: goals().filter_map(|goal| goal.metric.clone()).collect(),
            facts: BTreeSet::from([Fact::LateWrite, Fact::Opportunities]),
            omits_notices: true,
            ..Checks::default()
        })
    }

    pub fn checks(&self, judged: Judged) -> &Arc<Checks> {
        &self.checks[judged.number()]
    }

    /// What may follow the operations of a story, and one more.
    pub fn outlook(&mut self, story: &Story, more: Option<Operation>) -> Arc<Outlook> {
        let mut key = story.case as u128;
        for phase in &story.phases {
            if let Some((operation, _)) = phase.operation {
                key = key << 24 | u128::from(operation.code());
            }
        }
        let key = more.map_or(key, |operation| key << 24 | u128::from(operation.code()));
        if let Some(known) = self.outlooks.get(&key) {
            return Arc::clone(known);
        }
        let outlook = Arc::new(self.after(story.case, &story.operations().into_iter().chain(more).collect::<Vec<_>>()));
        self.outlooks.insert(key, Arc::clone(&outlook));
        outlook
    }

    fn after(&self, case: usize, operations: &[Operation]) -> Outlook {
        let mut outlook = Outlook { is_over: true, needs_acknowledgement: true, ..Outlook::default() };
        for (number, goal) in self.open() {
            for rest in self.schedules[number][case].iter().filter_map(|schedule| schedule.strip_prefix(operations)) {
                let has_later_write = rest.iter().any(|operation| operation.kind != OpKind::Get);
                outlook.is_open = true;
                outlook.next.extend(rest.first().filter(|next| !outlook.next.contains(next)));
                outlook.is_over &= rest.is_empty() && goal.is_of_reads();
                outlook.has_later_write |= has_later_write;
                outlook.needs_acknowledgement &= goal.is_of_acknowledged_writes() && !has_later_write;
                outlook.needs_rest |= goal.needs_rest();
                outlook.is_of_mechanisms |= !goal.is_of_interest();
            }
        }
        outlook
    }
}
