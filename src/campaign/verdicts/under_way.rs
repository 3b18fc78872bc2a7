//! Warns of a bound that holds in the window of a fault only because that lacks the operations which the fault interrupted.

use std::collections::BTreeSet;

use super::bound_rule::{Clients, bounded};
use crate::campaign::runs::facts::RunsWithFacts;
use crate::campaign::runs::notices::kind::{Notice, NoticeKind};
use crate::check::expectation::{BoundKind, Expectation, Narrow, Query, Subject};
use crate::check::{Judgement, Verdict};
use crate::measure::Metric;
use crate::scenario::Loaded;

/// For a bound in the window of the scenario's only fault: the same number in `during`.
pub(super) fn with_those_under_way(loaded: &Loaded, expectation: &Expectation) -> Option<Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    let spec = &loaded.base;
    let is_upper = bounds.iter().all(|bound| [BoundKind::Below, BoundKind::AtMost].contains(&bound.kind));
    let counts_harm = matches!(query.metric, Metric::Failures(..) | Metric::Unfinished(_) | Metric::StaleReads);
    let limits_harm = bounded(expectation).is_some() || (counts_harm && is_upper);
    if !limits_harm {
        return None;
    }

    let mut faults = spec.script.iter().filter(|step| step.action.disturbs());
    let fault = faults.next()?;
    let is_alone = faults.next().is_none() && spec.chaos.is_none() && spec.failures.is_none();
    let is_its_window = fault.name.is_some() && fault.name.as_deref() == query.narrow.window.as_deref();
    let narrow = Narrow { window: Some("during".into()), ..query.narrow.clone() };
    if is_alone && is_its_window && fault.repeat.is_none() { Some(Query { narrow, ..query.clone() }) } else { None }
}

/// Warns of each bound that holds for the operations that arrive in a fault, but not with those that it interrupted.
pub(crate) fn notices(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &[Judgement],
) -> Vec<Notice> {
    let notice = |(expectation, number): (&Expectation, u32)| {
        let Subject::Metric { query: whole, .. } = &expectation.subject else { return None };
        let widened = &with_those_under_way(loaded, expectation)?;
        let held =
            judgements.iter().filter(|judgement| judgement.expectation == number && judgement.verdict == Verdict::Held);
        let held = BTreeSet::from_iter(held.map(|judgement| judgement.setting));
        let mut judged = Clients { runs, expectation, whole, query: widened }.judge().into_iter();
        judged.find(|judgement| judgement.verdict == Verdict::Broken && held.contains(&judgement.setting))?;
        let metric = &whole.metric;
        let fault = whole.narrow.window.as_deref()?;
        Some(format!(
            "the bound on {metric} holds `in {fault}` but not `in during`, which also has the operations that were under way \
             when the fault began"
        ))
    };
    expectations.iter().zip(0..).filter_map(notice).map(|text| Notice::new(NoticeKind::Other, text)).collect()
}
