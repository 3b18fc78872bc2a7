//! The goals of a search: the properties that it tries to violate, derived from the scenario's expectations.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::harms::ForbiddenHarm;
use dynamo_sim_campaign::verdicts::Handling;
use dynamo_sim_core::check::{Expectation, Property, Query, Subject};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

/// The properties whose violation clients can observe. `all` searches for these even if nothing guarantees them.
const CLIENT_VISIBLE_PROPERTIES: [Property; 12] = [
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

const UNSUPPORTED_METRIC_REASON: &str = "exhaustive search checks only properties, and the bounds that stand for \
                                         one, such as `lost.writes = 0`; use `run` to check this expectation";

const WINDOW_REASON: &str = "the executions of an exhaustive search have no windows; use `check` without --exhaustive";

/// What a violation means for the verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Assertion {
    /// A violation is only reported.
    None,
    /// The configuration guarantees the property, and the scenario expects `all`.
    Guaranteed,
    /// The scenario names the property or metric in an expectation.
    Named,
    /// The scenario expects a violation.
    MustBreak,
}

/// A property that the search tries to violate.
#[derive(Clone, PartialEq, Debug)]
pub struct Goal {
    pub property: Property,
    /// The metric that must be zero, such as a count of stale reads, if the scenario bounds that metric instead of
    /// naming the property.
    pub metric: Option<Query>,
    pub(super) assertion: Assertion,
}

/// Returns whether an expectation is a numeric limit, rather than a property or a harm that must not occur.
pub fn is_sla(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Metric { .. })
        && (0..expectation.settings.len()).all(|index| ForbiddenHarm::of(expectation, index).is_none())
}

impl Goal {
    /// Returns the goals of a setting, and how each expectation is handled. `spec` has the faults that executions use.
    pub(super) fn for_setting(
        campaign: &Campaign,
        setting: u32,
        spec: &Spec,
        is_all_added: bool,
    ) -> (Vec<Goal>, Vec<Handling>) {
        let mut goals = Vec::new();
        let mut expects_all = false;
        let mut handlings = vec![Handling::Missing; campaign.expectations.len()];
        let expectations = campaign.expectations.iter().zip(&campaign.loaded.base.expect);
        for ((expectation, declared), handling) in expectations.zip(&mut handlings) {
            let Some(index) = expectation.settings.iter().position(|listed| *listed == setting) else { continue };
            match &expectation.subject {
                Subject::Property { is_all: true, .. } => (expects_all, *handling) = (true, Handling::Evaluated),
                Subject::Property { properties, must_break, .. } => {
                    // A sweep does not assert a property in the settings where it cannot hold.
                    let assertion = if properties[index].is_empty() { Assertion::None } else { Assertion::Named };
                    let assertion = if *must_break { Assertion::MustBreak } else { assertion };
                    let property = declared.property.as_deref().and_then(Property::from_name);
                    goals.extend(property.map(|property| Goal { property, metric: None, assertion }));
                    *handling = if assertion == Assertion::None { Handling::Missing } else { Handling::Evaluated };
                }
                Subject::Metric { .. } => {
                    let harm = ForbiddenHarm::of(expectation, index);
                    let has_window = harm
                        .as_ref()
                        .is_some_and(|harm| !matches!(harm.query.narrow.window.as_deref(), None | Some("all")));
                    // Executions delete keys, but never remove items from sets.
                    let only_removes = spec.clients.iter().all(|group| !group.deletes())
                        && spec.clients.iter().any(ClientGroup::updates);
                    let is_searchable = |harm: &ForbiddenHarm<'_>| {
                        !(has_window || only_removes && harm.property == Property::NoResurrectedDeletes)
                    };
                    let goal = harm.filter(is_searchable).map(|harm| Goal {
                        property: harm.property,
                        metric: Some(harm.query.clone()),
                        assertion: Assertion::Named,
                    });
                    *handling = if goal.is_some() {
                        Handling::Evaluated
                    } else if has_window {
                        Handling::Unsupported(WINDOW_REASON)
                    } else {
                        Handling::Unsupported(UNSUPPORTED_METRIC_REASON)
                    };
                    goals.extend(goal.filter(|goal| !goals.contains(goal)));
                }
            }
        }
        // `check` adds the expectation `all` to a file that names no property. Ignore it if the file has goals of its
        // own, since it would make the search for those many times longer.
        let threats = spec.threats();
        let expects_all = expects_all && (!is_all_added || goals.is_empty());
        if expects_all {
            for property in Property::ALL.iter().copied() {
                let assertion = if threats.is_asserted(property) { Assertion::Guaranteed } else { Assertion::None };
                let is_new = goals.iter().all(|goal| goal.property != property || goal.metric.is_some());
                let is_wanted =
                    is_new && (assertion == Assertion::Guaranteed || CLIENT_VISIBLE_PROPERTIES.contains(&property));
                if is_wanted {
                    goals.push(Goal { property, metric: None, assertion });
                }
            }
        }
        (goals, handlings)
    }

    /// Returns the name of the metric, or else of the property.
    pub fn name(&self) -> String {
        self.metric.as_ref().map_or(self.property.name().into(), ToString::to_string)
    }

    /// Returns whether the goal is to lose no acknowledged write, for which `check` may add a lost disk.
    pub(super) fn is_about_lost_disks(&self) -> bool {
        let counts_all_losses = self
            .metric
            .as_ref()
            .is_none_or(|query| matches!(query.metric, Metric::LostWrites | Metric::LostFraction | Metric::LostItems));
        self.assertion == Assertion::Named && self.property.is_about_lost_disks() && counts_all_losses
    }

    /// Returns whether a violation fails the check.
    pub const fn is_asserted(&self) -> bool {
        matches!(self.assertion, Assertion::Guaranteed | Assertion::Named)
    }

    pub const fn must_break(&self) -> bool {
        matches!(self.assertion, Assertion::MustBreak)
    }

    /// Returns whether the scenario has an explicit expectation about this goal.
    pub const fn is_named(&self) -> bool {
        matches!(self.assertion, Assertion::Named | Assertion::MustBreak)
    }

    /// Returns whether the goal is reported even if no execution violates it.
    pub fn is_always_reported(&self) -> bool {
        self.assertion != Assertion::Guaranteed || CLIENT_VISIBLE_PROPERTIES.contains(&self.property)
    }

    /// Returns whether only a read can violate the goal.
    pub(crate) const fn concerns_reads(&self) -> bool {
        use Property::*;
        matches!(self.property, Regular | Linearizable | ReadYourWrites | MonotonicReads)
    }

    /// Returns whether only an acknowledged write can violate the goal.
    pub(super) const fn concerns_acknowledged_writes(&self) -> bool {
        matches!(self.property, Property::Regular | Property::ReadYourWrites | Property::NoLostAcknowledgedWrites)
    }

    /// Returns whether the goal concerns the rings of a run, regardless of what clients do.
    pub(super) const fn concerns_rings(&self) -> bool {
        use Property::*;
        matches!(self.property, ListsAreDistinct | RangesCoverRing | MinimalMovement | PlacementIsFair)
    }

    /// Returns whether the goal can be checked only after the cluster has settled.
    pub(super) const fn needs_settling(&self) -> bool {
        use Property::*;
        matches!(self.property, Convergence | NewestWriteWins | NoResurrectedSiblings | NoResurrectedDeletes)
            || matches!(self.property, HintsFindOwners | NothingLeaks | ViewsConverge | DetectorIsSound | MovesComplete)
            // Hints are delivered and anti-entropy runs only after a while.
            || matches!(self.property, HintsReachOwners | HintsAreHandedOver | BatchesDeleteWhatTheyCarried)
            || matches!(self.property, ExchangesRepair | SecondExchangeIsQuiet | GossipIsExchanged)
            || matches!(self.property, OwnershipKept | ReadyNodesAreWhole | RangesMoveWhole)
    }
}
