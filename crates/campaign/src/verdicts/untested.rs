//! The one rule for properties and limits alike: an expectation passes only if some run could have violated it, and no
//! notice puts it in doubt.
//!
//! A scenario can accept a doubt by its name, unless the operations that could have violated the expectation all failed.

use dynamo_sim_core::check::{Bound, BoundKind, Expectation, ExpectationResult, Property, Query, Subject, Verdict};
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_scenario::spec::{Action, Spec, UntestedVerdict};
use dynamo_sim_scenario::{Loaded, Setting};

use super::decision::Decision;
use crate::runs::doubts::{DoubtSet, concerns_property, means_untested};
use crate::runs::facts::{Fact, FactValue, RunsWithFacts};
use crate::runs::opportunity::{LimitOpportunity, can_be_untested, harmed_operations};

/// A user who asks whether deletes return may mean the items of a set, which `no_resurrected_deletes` does not cover.
const REMOVED_ITEMS_ADVICE: &str = "to check that removed items do not reappear, expect `resurrected.lasting = 0`";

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

/// Returns the facts that the rule needs for an expectation.
pub(crate) fn required_facts(expectation: &Expectation) -> impl Iterator<Item = Fact> {
    [opportunity_fact(expectation), ceiling_fact(expectation), doubts_fact(expectation)].into_iter().flatten()
}

/// Returns `None` if the expectation demands a violation or a harm, since no doubt can undo one that has occurred.
fn doubts_fact(expectation: &Expectation) -> Option<Fact> {
    match &expectation.subject {
        Subject::Property { must_break: true, .. } => None,
        Subject::Property { .. } => Some(Fact::Doubts(None)),
        Subject::Metric { .. } if demands_harm(expectation) && !accepts_any_fraction(expectation) => None,
        Subject::Metric { query, .. } => Some(Fact::Doubts(Some(query.clone()))),
    }
}

/// Returns the fact that a limit on a count of harmed operations needs, unless one such operation violates it.
fn ceiling_fact(expectation: &Expectation) -> Option<Fact> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    harmed_operations(&query.metric)?;
    let allows_one =
        bounds.iter().all(|bound| bound.values.iter().flatten().any(|limit| is_within(1, bound.kind, *limit)));
    allows_one.then(|| Fact::Ceiling(query.clone()))
}

/// Returns whether an upper limit allows every count up to `count`.
fn is_within(count: u64, kind: BoundKind, limit: f64) -> bool {
    match kind {
        BoundKind::Below => (count as f64) < limit,
        BoundKind::AtMost => count as f64 <= limit,
        BoundKind::Above | BoundKind::AtLeast | BoundKind::Equals | BoundKind::CloseTo => false,
    }
}

fn demands_harm(expectation: &Expectation) -> bool {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return false };
    let is_from_good_side = |bound: &Bound| match bound.kind {
        BoundKind::Below | BoundKind::AtMost => query.metric.is_more_better(),
        BoundKind::Above | BoundKind::AtLeast => !query.metric.is_more_better(),
        BoundKind::Equals => query.metric.measures_harm() && limited_query(expectation).is_none(),
        BoundKind::CloseTo => false,
    };
    // The program does not know which side of a user's metric is good.
    !query.metric.is_user_defined() && bounds.iter().all(is_from_good_side)
}

/// Returns the fact that says whether a run could have violated the expectation, or `None` if any run could.
fn opportunity_fact(expectation: &Expectation) -> Option<Fact> {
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

/// Combines the values of a required fact in two runs. A run from a build that did not record the fact keeps the
/// verdict that it had.
pub fn merge(left: FactValue, right: FactValue) -> FactValue {
    match (left, right) {
        (FactValue::Opportunities(left), FactValue::Opportunities(right)) => {
            FactValue::Opportunities(left.union(right))
        }
        (FactValue::LimitOpportunity(left), FactValue::LimitOpportunity(right)) => {
            FactValue::LimitOpportunity(left.min(right))
        }
        (FactValue::Doubts(left), FactValue::Doubts(right)) => FactValue::Doubts(left.merge(right)),
        (FactValue::Ceiling(left), FactValue::Ceiling(right)) => FactValue::Ceiling(left.max(right)),
        (FactValue::Absent, other) | (other, FactValue::Absent) => other,
        _ => FactValue::NotStored,
    }
}

/// Returns the value of a required fact for all runs of a setting together.
pub fn merged_fact(runs: &dyn RunsWithFacts, setting: u32, fact: &Fact) -> Option<FactValue> {
    (0..runs.seeds(setting)).filter_map(|seed| runs.fact(setting, seed, fact)).reduce(merge)
}

/// The verdict on an expectation that was not tested, or that a notice puts in doubt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Untested {
    pub verdict: Verdict,
    /// The name by which the scenario can accept the doubt; `None` if the operations failed.
    pub kind: Option<NoticeKind>,
    cause: &'static str,
    remedy: &'static str,
}

impl Untested {
    pub fn reason(self) -> String {
        let Untested { cause, remedy, .. } = self;
        let Some(kind) = self.kind else { return format!("not tested: {cause}, because the operations failed") };
        let prefix = if means_untested(kind) { "not tested: " } else { "" };
        if self.verdict == Verdict::Held {
            format!("{prefix}{cause}; {remedy}")
        } else {
            format!(r#"{prefix}{cause}; {remedy}, or add "accept": "{}""#, kind.name())
        }
    }

    /// Returns whether the doubt remains even if another run has tested the expectation.
    pub(crate) fn applies_to_all_runs(self) -> bool {
        self.kind.is_some_and(|kind| !means_untested(kind))
    }
}

/// The rule for one expectation in one setting.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct OpportunityRule {
    opportunity_fact: Option<Fact>,
    ceiling_fact: Option<Fact>,
    doubts_fact: Fact,
    property: Option<Property>,
    bounds: Vec<(BoundKind, f64)>,
    /// The doubts that the scenario raises before any run.
    scenario_doubts: DoubtSet,
    /// The kinds of doubt that apply to the expectation.
    applicable: DoubtSet,
    accepted: DoubtSet,
    means_items: bool,
    accepts_any_fraction: bool,
}

impl OpportunityRule {
    /// Returns `None` if nothing can put the expectation in doubt.
    pub(crate) fn new(loaded: &Loaded, expectation: &Expectation, setting: &Setting) -> Option<OpportunityRule> {
        let property = named_property(expectation, setting.number);
        let (query, bounds) = match &expectation.subject {
            Subject::Metric { query, bounds, .. } => (Some(query), &bounds[..]),
            Subject::Property { .. } => (None, &[][..]),
        };
        let position = expectation.settings.binary_search(&setting.number).ok();
        let is_applicable = |kind: &NoticeKind| {
            !is_intended(*kind, loaded, setting) && (query.is_some() || concerns_property(*kind, property))
        };
        let accepted = match setting.spec.untested {
            UntestedVerdict::Passes => NoticeKind::DOUBTS.iter().copied().collect(),
            UntestedVerdict::Inconclusive => {
                let for_all = setting.spec.accept.as_slice().iter().map(|doubt| doubt.0);
                for_all.chain(expectation.accepted.iter().copied()).collect()
            }
        };
        Some(OpportunityRule {
            opportunity_fact: opportunity_fact(expectation),
            ceiling_fact: ceiling_fact(expectation),
            doubts_fact: doubts_fact(expectation)?,
            property,
            bounds: bounds
                .iter()
                .filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, position?)?)))
                .collect(),
            scenario_doubts: DoubtSet::from_notices(loaded.notices.iter().chain(&setting.notices), query),
            applicable: NoticeKind::DOUBTS.iter().copied().filter(is_applicable).collect(),
            accepted,
            means_items: property == Some(Property::NoResurrectedDeletes) && removes_items(&setting.spec),
            accepts_any_fraction: accepts_any_fraction(expectation),
        })
    }

    /// Returns the verdict on runs with these facts, or `None` if they may pass.
    pub(crate) fn untested(&self, fact: &dyn Fn(&Fact) -> Option<FactValue>) -> Option<Untested> {
        let mut doubts = self.scenario_doubts;
        if let Some(FactValue::Doubts(of_runs)) = fact(&self.doubts_fact) {
            doubts = doubts.union(of_runs);
        }
        let mut candidates = Vec::from_iter(
            self.opportunity_fact.as_ref().and_then(fact).and_then(|value| self.missing_opportunity(value)),
        );
        if let Some(FactValue::Ceiling(ceiling)) = self.ceiling_fact.as_ref().and_then(fact)
            && self.bounds.iter().all(|(kind, limit)| is_within(ceiling, *kind, *limit))
        {
            let cause = "the limit exceeds the number of such operations";
            candidates.push(self.verdict(NoticeKind::NoOpportunity, cause, "lower it, or raise `duration`"));
        }
        candidates.extend(doubts.iter().map(|kind| self.verdict(kind, kind.description(), kind.remedy())));
        candidates.retain(|candidate| candidate.kind.is_none_or(|kind| self.applicable.contains(kind)));

        // An expectation with an accepted doubt passes, but one that was never tested still says so.
        let inconclusive = candidates.iter().find(|candidate| candidate.verdict != Verdict::Held);
        inconclusive.or(candidates.iter().find(|candidate| !candidate.applies_to_all_runs())).copied()
    }

    fn missing_opportunity(&self, value: FactValue) -> Option<Untested> {
        let failed = |cause| Untested { verdict: Verdict::NotJudged, kind: None, cause, remedy: "" };
        Some(match value {
            _ if self.accepts_any_fraction => {
                let cause = "the metric is a fraction, so any value meets this bound";
                self.verdict(NoticeKind::NoOpportunity, cause, "write a percentage with `%`")
            }
            FactValue::Opportunities(opportunities) => {
                let untested = opportunities.untested_reason(self.property?)?;
                if untested.is_due_to_failures {
                    return Some(failed(untested.reason));
                }
                let remedy = if self.means_items { REMOVED_ITEMS_ADVICE } else { untested.remedy };
                self.verdict(NoticeKind::NoOpportunity, untested.reason, remedy)
            }
            FactValue::LimitOpportunity(LimitOpportunity::Missing(need)) => {
                self.verdict(need.notice_kind(), need.missing_reason(), need.remedy())
            }
            FactValue::LimitOpportunity(LimitOpportunity::Prevented(need)) => failed(need.missing_reason()),
            _ => return None,
        })
    }

    fn verdict(&self, kind: NoticeKind, cause: &'static str, remedy: &'static str) -> Untested {
        let verdict = if self.accepted.contains(kind) { Verdict::Held } else { Verdict::NotJudged };
        Untested { verdict, kind: Some(kind), cause, remedy }
    }
}

/// Returns whether a scenario causes a kind of notice on purpose.
fn is_intended(kind: NoticeKind, loaded: &Loaded, setting: &Setting) -> bool {
    // A point of a sweep may turn a fault or a client group off, as a control.
    let is_control = matches!(kind, NoticeKind::FaultTurnedOff | NoticeKind::IdleClients) && !setting.values.is_empty();
    // A regression test ends right after its violation, and a fix may leave its faults nothing to hit.
    let is_cut_down =
        matches!(kind, NoticeKind::StepWithoutEffect | NoticeKind::StepUnfinished) && loaded.base.regression.is_some();
    is_control || is_cut_down
}

/// Applies the rule to the results of expectations.
pub struct OpportunityCheck<'a> {
    pub loaded: &'a Loaded,
    pub expectations: &'a [Expectation],
    /// Returns the value of a fact for all runs of a setting together.
    pub merged_fact: &'a dyn Fn(u32, &Fact) -> Option<FactValue>,
}

impl OpportunityCheck<'_> {
    /// Returns why a pass does not stand, if it does not.
    pub fn untested(&self, judgement: &ExpectationResult) -> Option<Untested> {
        if judgement.verdict != Verdict::Held {
            return None;
        }
        let expectation = self.expectations.get(judgement.expectation as usize)?;
        let rule =
            OpportunityRule::new(self.loaded, expectation, self.loaded.settings.get(judgement.setting as usize)?)?;
        rule.untested(&|fact| self.fact_without_controls(expectation, judgement.setting, fact))
    }

    /// Returns a setting's fact. A fault may have no effect in one setting of a sweep if it has one in another that
    /// the expectation covers: the first is then a control.
    fn fact_without_controls(&self, expectation: &Expectation, setting: u32, fact: &Fact) -> Option<FactValue> {
        const VOID: NoticeKind = NoticeKind::StepWithoutEffect;
        let value = (self.merged_fact)(setting, fact)?;
        let has_effect = |other: &u32| match (self.merged_fact)(*other, fact) {
            Some(FactValue::Doubts(doubts)) => !doubts.contains(VOID),
            _ => false,
        };
        match value {
            FactValue::Doubts(doubts)
                if doubts.contains(VOID)
                    && !self.loaded.base.has_cases()
                    && expectation.settings.iter().any(has_effect) =>
            {
                Some(FactValue::Doubts(doubts.iter().filter(|kind| *kind != VOID).collect()))
            }
            _ => Some(value),
        }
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
