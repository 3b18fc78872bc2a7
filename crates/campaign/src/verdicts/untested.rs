//! The one rule for properties and limits alike: an expectation passes only if some run could have violated it.
//!
//! If the operations that could have violated it all failed, the verdict is inconclusive. If the workload has no such
//! operations, the scenario field `untested` decides the verdict, and the reason says that nothing was tested.

use dynamo_sim_core::check::{Bound, BoundKind, Expectation, ExpectationResult, Property, Query, Subject, Verdict};
use dynamo_sim_scenario::spec::{Action, Spec, UntestedVerdict};
use dynamo_sim_scenario::{Loaded, Setting};

use super::decision::Decision;
use crate::runs::facts::{Fact, FactValue, RunsWithFacts};
use crate::runs::opportunity::{LimitOpportunity, Need, can_be_untested};

/// A user who asks whether deletes return may mean the items of a set, which `no_resurrected_deletes` does not cover.
const REMOVED_ITEMS_ADVICE: &str = "; to check that removed items do not reappear, expect `resurrected.lasting = 0`";

pub(crate) fn removes_items(spec: &Spec) -> bool {
    spec.clients.iter().any(|group| group.normalized_mix().remove > 0.0)
        || spec.script.iter().any(|step| matches!(&step.action, Action::Update(update) if update.remove.is_some()))
}

/// Returns the property that an expectation names, if it applies to this setting.
pub fn named_property(expectation: &Expectation, setting: u32) -> Option<Property> {
    let Subject::Property { properties, is_all: false, must_break: false } = &expectation.subject else { return None };
    properties[expectation.settings.binary_search(&setting).ok()?].first().copied()
}

/// Returns the query of an expectation that only limits its metric from the bad side, or demands its best value. Any
/// other bound needs some harm to be met, so it cannot pass for lack of harm.
pub(super) fn limited_query(expectation: &Expectation) -> Option<&Query> {
    let Subject::Metric { query, bounds, .. } = &expectation.subject else { return None };
    let is_more_better = query.metric.is_more_better();
    let is_limit = |bound: &Bound| match bound.kind {
        BoundKind::Below | BoundKind::AtMost => !is_more_better,
        BoundKind::Above | BoundKind::AtLeast => is_more_better,
        BoundKind::Equals | BoundKind::CloseTo => {
            bound.values.iter().flatten().all(|value| *value == f64::from(is_more_better))
        }
    };
    bounds.iter().all(is_limit).then_some(query)
}

/// Returns the fact that says whether a run could have violated the expectation, or `None` if any run could.
pub fn required_fact(expectation: &Expectation) -> Option<Fact> {
    if matches!(expectation.subject, Subject::Property { is_all: false, must_break: false, .. }) {
        return Some(Fact::Opportunities);
    }
    let query = if accepts_any_fraction(expectation) {
        let Subject::Metric { query, .. } = &expectation.subject else { return None };
        query
    } else {
        limited_query(expectation).filter(|query| can_be_untested(query))?
    };
    Some(Fact::LimitOpportunity(query.clone()))
}

/// Returns whether every fraction meets the expectation's bounds, as when a percentage lacks its `%`.
fn accepts_any_fraction(expectation: &Expectation) -> bool {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return false };
    let is_always_met = |bound: &Bound| {
        bound.values.iter().flatten().all(|&value| match bound.kind {
            BoundKind::Below => value > 1.0,
            BoundKind::AtMost => value >= 1.0,
            BoundKind::Above => value < 0.0,
            BoundKind::AtLeast => value <= 0.0,
            BoundKind::Equals | BoundKind::CloseTo => false,
        })
    };
    query.metric.is_at_most_one() && bounds.iter().all(is_always_met)
}

/// Combines the values of a [`required_fact`] in two runs. A run from a build that did not record the fact keeps the
/// verdict that it had.
pub fn merge(left: FactValue, right: FactValue) -> FactValue {
    match (left, right) {
        (FactValue::Opportunities(left), FactValue::Opportunities(right)) => {
            FactValue::Opportunities(left.union(right))
        }
        (FactValue::LimitOpportunity(left), FactValue::LimitOpportunity(right)) => {
            FactValue::LimitOpportunity(left.min(right))
        }
        (FactValue::Absent, other) | (other, FactValue::Absent) => other,
        _ => FactValue::NotStored,
    }
}

/// Returns the value of a [`required_fact`] for all runs of a setting together.
pub fn merged_fact(runs: &dyn RunsWithFacts, setting: u32, fact: &Fact) -> Option<FactValue> {
    (0..runs.seeds(setting)).filter_map(|seed| runs.fact(setting, seed, fact)).reduce(merge)
}

/// The verdict on an expectation that no run could have violated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Untested {
    pub verdict: Verdict,
    /// The event that never occurred.
    missing: &'static str,
    suffix: &'static str,
}

impl Untested {
    pub fn reason(self) -> String {
        format!("not tested: {}{}", self.missing, self.suffix)
    }
}

/// The rule for one expectation in one setting.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct OpportunityRule {
    pub fact: Fact,
    property: Option<Property>,
    /// The verdict that the field `untested` selects.
    verdict: Verdict,
    advice: &'static str,
    /// Whether the setting is a point of a sweep, which may turn a fault off on purpose.
    is_swept: bool,
    accepts_any_fraction: bool,
}

impl OpportunityRule {
    /// Returns `None` if any run could have violated the expectation.
    pub(crate) fn new(expectation: &Expectation, setting: &Setting) -> Option<OpportunityRule> {
        let property = named_property(expectation, setting.number);
        let means_items = property == Some(Property::NoResurrectedDeletes) && removes_items(&setting.spec);
        Some(OpportunityRule {
            fact: required_fact(expectation)?,
            property,
            verdict: match setting.spec.untested {
                UntestedVerdict::Inconclusive => Verdict::NotJudged,
                UntestedVerdict::Passes => Verdict::Held,
            },
            advice: if means_items { REMOVED_ITEMS_ADVICE } else { "" },
            is_swept: !setting.values.is_empty(),
            accepts_any_fraction: accepts_any_fraction(expectation),
        })
    }

    /// Returns the verdict on runs with this value of the rule's fact, or `None` if they tested the expectation.
    pub(crate) fn untested(&self, value: FactValue) -> Option<Untested> {
        let (missing, is_due_to_failures) = match value {
            _ if self.accepts_any_fraction => ("the metric is a fraction, so any value meets this bound", false),
            FactValue::Opportunities(opportunities) => {
                let untested = opportunities.untested_reason(self.property?)?;
                (untested.reason, untested.is_due_to_failures)
            }
            FactValue::LimitOpportunity(LimitOpportunity::Missing(Need::EnabledFault)) if self.is_swept => return None,
            FactValue::LimitOpportunity(LimitOpportunity::Missing(need)) => (need.missing_reason(), false),
            FactValue::LimitOpportunity(LimitOpportunity::Prevented(need)) => (need.missing_reason(), true),
            _ => return None,
        };
        Some(if is_due_to_failures {
            Untested { verdict: Verdict::NotJudged, missing, suffix: ", because the operations failed" }
        } else {
            Untested { verdict: self.verdict, missing, suffix: self.advice }
        })
    }
}

/// Applies the rule to the results of expectations.
pub struct OpportunityCheck<'a> {
    pub loaded: &'a Loaded,
    pub expectations: &'a [Expectation],
    /// Returns the value of a fact for all runs of a setting together.
    pub merged_fact: &'a dyn Fn(u32, &Fact) -> Option<FactValue>,
}

impl OpportunityCheck<'_> {
    fn untested(&self, judgement: &ExpectationResult) -> Option<Untested> {
        if judgement.verdict != Verdict::Held {
            return None;
        }
        let expectation = self.expectations.get(judgement.expectation as usize)?;
        let rule = OpportunityRule::new(expectation, self.loaded.settings.get(judgement.setting as usize)?)?;
        rule.untested((self.merged_fact)(judgement.setting, &rule.fact)?)
    }

    /// Sets the verdict and reason of each pass that was not tested.
    pub fn apply(&self, judgements: &mut [ExpectationResult]) {
        for judgement in judgements {
            if let Some(untested) = self.untested(judgement) {
                judgement.verdict = untested.verdict;
                judgement.because = untested.reason();
            }
        }
    }

    /// Returns the decision for a judgement that has been through [`Self::apply`].
    pub fn decision(&self, judgement: &ExpectationResult) -> Decision {
        self.untested(judgement).map_or(judgement.verdict.into(), |_| Decision::NotTested)
    }
}
