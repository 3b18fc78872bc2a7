//! Handles runs in which a bounded metric has no value because nothing went wrong.
//!
//! A run without stale reads has no age of stale reads, which meets any upper limit. A run without a fault has no
//! recovery time, which says nothing about the cluster, so the other runs decide.

use std::collections::BTreeMap;

use dynamo_sim_core::check::{
    BoundKind, Expectation, ExpectationResult, Property, PropertyResult, Query, QueryFilter, Runs, SeedAggregation,
    Subject, Verdict,
};
use dynamo_sim_core::measure::{Metric, MetricValue};
use dynamo_sim_scenario::Loaded;

use super::sampled::is_sampled;
use crate::runs::facts::{Fact, FactValue, RunFacts, RunRef, RunsWithFacts};

pub const NO_FAULT_REASON: &str = "no data, because no run had a fault to measure; add a fault to `script` or `chaos`";
const ENDLESS_FAULTS_REASON: &str =
    "no data, because no fault ended during the run; set `for` so that a fault ends within the run";

/// A metric that has a value if and only if the run had a fault.
const FAULT_INDICATOR: Metric = Metric::FaultsUnhit;

/// The reason why a run has no value for a metric.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AbsenceReason {
    NoEvent,
    NoFault,
    EndlessFaults,
}

fn non_comparative_query(expectation: &Expectation) -> Option<&Query> {
    match &expectation.subject {
        Subject::Metric { query, versus: None, .. } => Some(query),
        _ => None,
    }
}

/// For an upper limit on a metric that has a value only if some event occurs, returns the query that counts those
/// events. For example, the age of stale reads gives the number of stale reads.
fn event_count_query(expectation: &Expectation) -> Option<Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    if !bounds.iter().all(|bound| matches!(bound.kind, BoundKind::Below | BoundKind::AtMost)) {
        return None;
    }
    Some(Query { metric: query.metric.events()?, narrow: query.narrow.clone() })
}

fn is_recovery_metric(metric: &Metric) -> bool {
    matches!(metric, Metric::RecoveryTime | Metric::SyncTime | Metric::SyncKeysBehind | Metric::RecoveredAfter)
}

fn requires_fault(query: &Query) -> bool {
    let has_window_of_faults = matches!(query.narrow.window.as_deref(), Some("during" | "after" | "recovery"));
    let is_about_faults =
        matches!(query.metric.row(), Metric::FaultsFailures | Metric::ConvergenceTime | Metric::DetectionLatency(_));
    has_window_of_faults || is_about_faults || is_recovery_metric(&query.metric)
}

/// Returns the facts that runs must record for an expectation.
pub(super) fn required_facts(expectation: &Expectation) -> Vec<Fact> {
    let mut facts: Vec<_> = event_count_query(expectation).map(Fact::ValueForBound).into_iter().collect();
    if non_comparative_query(expectation).is_some_and(requires_fault) {
        facts.push(Fact::ValueForBound(Query { metric: FAULT_INDICATOR, narrow: QueryFilter::default() }));
    }
    facts
}

/// Returns why the run has no value, or `None` if it has one or lacks it for another reason.
fn absence_reason(loaded: &Loaded, expectation: &Expectation, run: &RunRef<'_>) -> Option<AbsenceReason> {
    let query = non_comparative_query(expectation)?;
    if run.value(query) != Some(MetricValue::NothingToMeasure) {
        return None;
    }
    // A sampled run can miss rare events.
    if let Some(count) = event_count_query(expectation)
        && run.value_for_bound(&count.metric, &count.narrow) == Some(MetricValue::Number(0.0))
        && !is_sampled(&loaded.settings[run.setting as usize].spec)
    {
        return Some(AbsenceReason::NoEvent);
    }
    if !requires_fault(query) {
        return None;
    }
    match run.fact(&Fact::ValueForBound(Query { metric: FAULT_INDICATOR, narrow: QueryFilter::default() }))? {
        FactValue::ValueForBound(MetricValue::NothingToMeasure) => Some(AbsenceReason::NoFault),
        FactValue::ValueForBound(_) if is_recovery_metric(&query.metric) && query.metric.needs_judge() => {
            Some(AbsenceReason::EndlessFaults)
        }
        _ => None,
    }
}

/// Returns whether a run is excluded from an expectation because it had no fault.
pub fn is_excluded(loaded: &Loaded, expectation: &Expectation, run: &RunRef<'_>) -> bool {
    absence_reason(loaded, expectation, run) == Some(AbsenceReason::NoFault)
}

#[derive(Clone, Copy)]
struct IncludedRun {
    /// The run's index among all runs of its setting.
    seed: u32,
    absence: Option<AbsenceReason>,
}

/// A view of the runs that count toward one expectation.
pub(super) struct RelevantRuns<'a> {
    all_runs: &'a dyn RunsWithFacts,
    /// The included runs by setting. Only settings in which some run lacks the value have an entry.
    included: BTreeMap<u32, Vec<IncludedRun>>,
}

impl<'a> RelevantRuns<'a> {
    pub(super) fn new(loaded: &Loaded, expectation: &Expectation, all_runs: &'a dyn RunsWithFacts) -> RelevantRuns<'a> {
        let mut relevant = RelevantRuns { all_runs, included: BTreeMap::new() };
        if required_facts(expectation).is_empty() {
            return relevant;
        }
        let counts_runs = matches!(expectation.over, Some(SeedAggregation::Some | SeedAggregation::Share(_)));
        for &setting in &expectation.settings {
            let mut included = Vec::new();
            for seed in 0..all_runs.seeds(setting) {
                included.push(IncludedRun {
                    seed,
                    absence: absence_reason(loaded, expectation, &RunRef { runs: all_runs, setting, seed }),
                });
            }
            if included.iter().all(|run| run.absence.is_none()) {
                continue;
            }
            included.retain(|run| run.absence != Some(AbsenceReason::NoFault));
            // The zeros of runs without events would lower the mean and median of the others.
            if !counts_runs && included.iter().any(|run| run.absence.is_none()) {
                included.retain(|run| run.absence != Some(AbsenceReason::NoEvent));
            }
            relevant.included.insert(setting, included);
        }
        relevant
    }

    pub(super) fn is_unfiltered(&self) -> bool {
        self.included.is_empty()
    }

    fn included_run(&self, setting: u32, seed: u32) -> IncludedRun {
        self.included.get(&setting).map_or(IncludedRun { seed, absence: None }, |included| included[seed as usize])
    }

    /// Converts `judgement.broken_by` from an index among the included runs to one among all runs. Also sets the reason
    /// of an inconclusive verdict if no run had a fault, or if some run had only faults that never ended.
    pub(super) fn remap_judgement(&self, judgement: &mut ExpectationResult) {
        let Some(included) = self.included.get(&judgement.setting) else { return };
        judgement.broken_by = judgement.broken_by.map(|seed| included[seed as usize].seed);
        if judgement.verdict != Verdict::NotJudged {
            return;
        }
        if included.is_empty() {
            judgement.because = NO_FAULT_REASON.into();
        } else if included.iter().any(|run| run.absence == Some(AbsenceReason::EndlessFaults)) {
            judgement.because = ENDLESS_FAULTS_REASON.into();
        }
    }
}

impl Runs for RelevantRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.included.get(&setting).map_or(self.all_runs.seeds(setting), |included| included.len() as u32)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let run = self.included_run(setting, seed);
        if run.absence == Some(AbsenceReason::NoEvent) {
            return MetricValue::Number(0.0);
        }
        self.all_runs.value(setting, run.seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        self.all_runs.finding(setting, self.included_run(setting, seed).seed, property)
    }

    fn explain(&self, setting: u32, seed: u32, reason: String) -> String {
        self.all_runs.explain(setting, self.included_run(setting, seed).seed, reason)
    }
}

impl RunsWithFacts for RelevantRuns<'_> {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        self.all_runs.fact(setting, self.included_run(setting, seed).seed, fact)
    }
}
