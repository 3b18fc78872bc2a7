//! What the stories of a setting try to violate, from the scenario's expectations.

use crate::campaign::harms::ruled_out_by;
use crate::campaign::plan::Campaign;
use crate::campaign::runs::facts::Facts;
use crate::campaign::runs::result::RunResult;
use crate::campaign::verdicts::checklist::Handling;
use crate::check::expectation::{Bound, BoundKind, Expectation, Narrow, Over, Query, Subject};
use crate::check::{Finding, Property};
use crate::scenario::spec::Spec;

/// The properties whose violation clients can see. `all` looks for these also where nothing guarantees them.
const OF_CLIENTS: [Property; 12] = [
    Property::NoLostAcknowledgedWrites,
    Property::Regular,
    Property::Linearizable,
    Property::ReadYourWrites,
    Property::MonotonicReads,
    Property::MonotonicWrites,
    Property::WritesFollowReads,
    Property::MergesKeepItems,
    Property::NoResurrectedSiblings,
    Property::NoResurrectedDeletes,
    Property::RecreatedKeysSurvive,
    Property::Convergence,
];

const NO_HARM: &str = "stories judge only properties, and bounds of 0 on the harms that these cover; `run` judges it";

/// What a violation means for the verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Assertion {
    /// It is only reported.
    None,
    /// The configuration guarantees the property, and the scenario expects `all`.
    Guaranteed,
    Named,
    /// The scenario expects a violation.
    MustBreak,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Goal {
    pub property: Property,
    /// The count of a harm that must be zero, if the scenario names that instead of the property.
    pub metric: Option<Query>,
    pub(super) assertion: Assertion,
}

/// Whether an expectation is a limit, unlike a property or a harm that must not occur.
pub(crate) fn is_sla(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Metric { .. })
        && (0..expectation.settings.len()).all(|place| Goal::of_metric(expectation, place).is_none())
}

impl Goal {
    /// The goals of a setting, and what becomes of each expectation. `spec` has the faults of the stories.
    pub(super) fn all_of(
        campaign: &Campaign,
        setting: u32,
        spec: &Spec,
        is_all_added: bool,
    ) -> (Vec<Goal>, Vec<Handling>) {
        let mut goals = Vec::new();
        let mut expects_all = false;
        let mut handlings = vec![Handling::Missing; campaign.expectations.len()];
        let all = campaign.expectations.iter().zip(&campaign.loaded.base.expect);
        for ((expectation, written), handling) in all.zip(&mut handlings) {
            let Some(at) = expectation.settings.iter().position(|listed| *listed == setting) else { continue };
            match &expectation.subject {
                Subject::Property { is_all: true, .. } => (expects_all, *handling) = (true, Handling::Judged),
                Subject::Property { properties, must_break, .. } => {
                    // A sweep does not assert a property in the settings where it cannot hold.
                    let assertion = if properties[at].is_empty() { Assertion::None } else { Assertion::Named };
                    let assertion = if *must_break { Assertion::MustBreak } else { assertion };
                    let property = written.property.as_deref().and_then(Property::from_name);
                    goals.extend(property.map(|property| Goal { property, metric: None, assertion }));
                    *handling = if assertion == Assertion::None { Handling::Missing } else { Handling::Judged };
                }
                Subject::Metric { .. } => {
                    let goal = Goal::of_metric(expectation, at);
                    *handling = if goal.is_some() { Handling::Judged } else { Handling::Beyond(NO_HARM) };
                    goals.extend(goal.filter(|goal| !goals.contains(goal)));
                }
            }
        }
        // The `all` that `check` adds would make the search for one harm many times as long.
        let threats = spec.threats();
        let expects_all = expects_all && (!is_all_added || goals.is_empty());
        if expects_all {
            for property in Property::ALL.iter().copied() {
                let assertion = if threats.is_asserted(property) { Assertion::Guaranteed } else { Assertion::None };
                let is_new = goals.iter().all(|goal| goal.property != property || goal.metric.is_some());
                let is_sought = is_new && (assertion == Assertion::Guaranteed || OF_CLIENTS.contains(&property));
                if is_sought {
                    goals.push(Goal { property, metric: None, assertion });
                }
            }
        }
        (goals, handlings)
    }

    fn of_metric(expectation: &Expectation, place: usize) -> Option<Goal> {
        let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
        // A mean below 1 allows some runs a harm.
        let is_whole = query.metric.is_whole() && matches!(expectation.over, None | Some(Over::Each));
        let means_zero = |bound: &Bound| match (bound.kind, expectation.bound_at(bound, place)) {
            (BoundKind::Equals | BoundKind::AtMost, Some(0.0)) => true,
            (BoundKind::AtMost, Some(limit)) => is_whole && (0.0..1.0).contains(&limit),
            (BoundKind::Below, Some(limit)) => is_whole && limit > 0.0 && limit <= 1.0,
            _ => false,
        };
        let allows_zero = |bound: &Bound| match (bound.kind, expectation.bound_at(bound, place)) {
            (BoundKind::AtLeast, Some(limit)) => limit <= 0.0,
            (BoundKind::AtMost | BoundKind::Below, Some(limit)) => limit > 0.0,
            (_, limit) => limit.is_none(),
        };
        let forbids =
            bounds.iter().any(means_zero) && bounds.iter().all(|bound| means_zero(bound) || allows_zero(bound));
        let property = ruled_out_by(&query.metric)?;
        if !forbids || query.narrow != Narrow::default() {
            return None;
        }
        Some(Goal { property, metric: Some(query.clone()), assertion: Assertion::Named })
    }

    /// The name of the property or of the metric.
    pub fn name(&self) -> String {
        self.metric.as_ref().map_or(self.property.name().into(), ToString::to_string)
    }

    /// Whether a violation fails the check.
    pub const fn is_asserted(&self) -> bool {
        matches!(self.assertion, Assertion::Guaranteed | Assertion::Named)
    }

    pub const fn must_break(&self) -> bool {
        matches!(self.assertion, Assertion::MustBreak)
    }

    /// Whether the scenario has an expectation of its own about it.
    pub const fn is_named(&self) -> bool {
        matches!(self.assertion, Assertion::Named | Assertion::MustBreak)
    }

    /// Whether it is worth a line also if no story violates it.
    pub fn is_of_interest(&self) -> bool {
        self.assertion != Assertion::Guaranteed || OF_CLIENTS.contains(&self.property)
    }

    /// Whether only a read can violate it.
    pub const fn is_of_reads(&self) -> bool {
        use Property::*;
        matches!(self.property, Regular | Linearizable | ReadYourWrites | MonotonicReads)
    }

    /// Whether only a write that was acknowledged can violate it.
    pub(super) const fn is_of_acknowledged_writes(&self) -> bool {
        matches!(self.property, Property::Regular | Property::ReadYourWrites | Property::NoLostAcknowledgedWrites)
    }

    /// Whether it is about the rings of a run, whatever its clients do.
    pub(super) const fn is_of_rings(&self) -> bool {
        use Property::*;
        matches!(self.property, ListsAreDistinct | RangesCoverRing | MinimalMovement | PlacementIsFair)
    }

    /// Whether it can be judged only after the cluster has come to rest.
    pub(super) const fn needs_rest(&self) -> bool {
        use Property::*;
        matches!(self.property, Convergence | NewestWriteWins | NoResurrectedSiblings | NoResurrectedDeletes)
            || matches!(self.property, HintsFindOwners | NothingLeaks | ViewsConverge | DetectorIsSound | MovesComplete)
    }

    /// The judge's description of a violation, if the run has one.
    pub(super) fn violation_in(&self, run: &RunResult) -> Option<String> {
        let example = match run.findings.get(&self.property) {
            Some(Finding::Violated { example, .. }) => Some(example.clone()),
            _ => None,
        };
        let Some(query) = &self.metric else {
            let is_excused = self.assertion == Assertion::Guaranteed && run.late_write().excuses(self.property);
            return if is_excused { None } else { example };
        };
        let count = run.value(query)?.number().filter(|count| *count > 0.0)?;
        Some(example.unwrap_or_else(|| format!("{query} is {count}")))
    }
}
