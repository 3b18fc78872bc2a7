//! Warns when a bound holds in a fault's window only because the window excludes the operations in flight at its start.

use std::collections::BTreeSet;

use dynamo_sim_core::check::{BoundKind, Expectation, ExpectationResult, Query, QueryFilter, Subject, Verdict};
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::Loaded;

use super::bound_rule::{ClientRuns, bounded_query};
use crate::runs::facts::RunsWithFacts;

/// Returns the equivalent query for the window `during`, if the bound is on the window of the scenario's only fault.
pub(super) fn query_including_in_flight(loaded: &Loaded, expectation: &Expectation) -> Option<Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    let spec = &loaded.base;
    let is_upper = bounds.iter().all(|bound| [BoundKind::Below, BoundKind::AtMost].contains(&bound.kind));
    let counts_harm = matches!(query.metric, Metric::Failures(..) | Metric::Unfinished(_) | Metric::StaleReads);
    let limits_harm = bounded_query(expectation).is_some() || (counts_harm && is_upper);
    if !limits_harm {
        return None;
    }

    let mut faults = spec.script.iter().filter(|step| step.action.disturbs());
    let fault = faults.next()?;
    let is_only_fault = faults.next().is_none() && spec.chaos.is_none() && spec.failures.is_none();
    let is_fault_window = fault.name.is_some() && fault.name.as_deref() == query.narrow.window.as_deref();
    let narrow = QueryFilter { window: Some("during".into()), ..query.narrow.clone() };
    if is_only_fault && is_fault_window && fault.repeat.is_none() {
        Some(Query { narrow, ..query.clone() })
    } else {
        None
    }
}

/// Warns about each bound that holds for operations arriving during a fault, but not once interrupted ones are
/// included.
pub fn notices(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &[ExpectationResult],
) -> Vec<Notice> {
    let notice = |(expectation, index): (&Expectation, u32)| {
        let Subject::Metric { query: overall, .. } = &expectation.subject else { return None };
        let widened_query = &query_including_in_flight(loaded, expectation)?;
        let held =
            judgements.iter().filter(|judgement| judgement.expectation == index && judgement.verdict == Verdict::Held);
        let held = BTreeSet::from_iter(held.map(|judgement| judgement.setting));
        let mut widened_judgements =
            ClientRuns { runs, expectation, overall, query: widened_query }.evaluate().into_iter();
        widened_judgements
            .find(|judgement| judgement.verdict == Verdict::Broken && held.contains(&judgement.setting))?;
        let metric = &overall.metric;
        let fault = overall.narrow.window.as_deref()?;
        Some(format!(
            "the bound on {metric} is met in window `{fault}`, as required, but would be violated in window `during`, \
             which adds the operations already in flight when the fault began"
        ))
    };
    expectations.iter().zip(0..).filter_map(notice).map(|text| Notice::new(NoticeKind::InFlight, text)).collect()
}
