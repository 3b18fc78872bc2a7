//! Handles runs in which a bounded metric has no value because nothing went wrong.
//!
//! A run without stale reads has no age of stale reads, which meets any upper limit. A run without a fault has no
//! recovery time, which says nothing about the cluster, so the other runs decide.

use std::collections::BTreeMap;

use super::sampled::is_sample;
use crate::campaign::runs::facts::{Fact, FactValue, Facts, JudgedRun, RunsWithFacts};
use crate::check::expectation::{BoundKind, Expectation, Narrow, Over, Query, Subject};
use crate::check::{Finding, Judgement, Property, Runs, Verdict};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

pub(crate) const NO_FAULT: &str = "no data, as no run had a fault for it to measure; add one to `script` or `chaos`";
const NO_END: &str = "no data, as none of a run's faults ended; give a fault a `for` that ends within the run";

/// A metric that has a value if and only if the run had a fault.
const SIGN_OF_FAULTS: Metric = Metric::FaultsUnhit;

/// The reason why a run has no value for a metric.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Absence {
    NoEvent,
    NoFault,
    EndlessFaults,
}

fn plain_query(expectation: &Expectation) -> Option<&Query> {
    match &expectation.subject {
        Subject::Metric { query, versus: None, .. } => Some(query),
        _ => None,
    }
}

/// Returns the query that counts a metric's events, if the expectation is an upper limit on such a metric.
fn event_count(expectation: &Expectation) -> Option<Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    if !bounds.iter().all(|bound| matches!(bound.kind, BoundKind::Below | BoundKind::AtMost)) {
        return None;
    }
    Some(Query { metric: query.metric.events()?, narrow: query.narrow.clone() })
}

fn is_recovery(metric: &Metric) -> bool {
    matches!(metric, Metric::RecoveryTime | Metric::SyncTime | Metric::SyncKeysBehind | Metric::RecoveredAfter)
}

fn needs_a_fault(query: &Query) -> bool {
    let has_window_of_faults = matches!(query.narrow.window.as_deref(), Some("during" | "after" | "recovery"));
    let is_about_faults =
        matches!(query.metric.row(), Metric::FaultsFailures | Metric::ConvergenceTime | Metric::DetectionLatency(_));
    has_window_of_faults || is_about_faults || is_recovery(&query.metric)
}

/// Returns the facts that runs must record for an expectation.
pub(super) fn facts(expectation: &Expectation) -> Vec<Fact> {
    let mut facts: Vec<_> = event_count(expectation).map(Fact::ForBound).collect();
    if plain_query(expectation).is_some_and(needs_a_fault) {
        facts.push(Fact::ForBound(Query { metric: SIGN_OF_FAULTS, narrow: Narrow::default() }));
    }
    facts
}

/// Returns why the run has no value, or `None` if it has one or lacks it for another reason.
fn absence(loaded: &Loaded, expectation: &Expectation, run: &JudgedRun<'_>) -> Option<Absence> {
    let query = plain_query(expectation)?;
    if run.value(query) != Some(MetricValue::NothingToMeasure) {
        return None;
    }
    // A sample can miss rare events.
    if let Some(count) = event_count(expectation)
        && run.for_bound(&count.metric, &count.narrow) == Some(MetricValue::Number(0.0))
        && !is_sample(&loaded.settings[run.setting as usize].spec)
    {
        return Some(Absence::NoEvent);
    }
    if !needs_a_fault(query) {
        return None;
    }
    match run.fact(&Fact::ForBound(Query { metric: SIGN_OF_FAULTS, narrow: Narrow::default() }))? {
        FactValue::ForBound(MetricValue::NothingToMeasure) => Some(Absence::NoFault),
        FactValue::ForBound(_) if is_recovery(&query.metric) && query.metric.needs_judge() => {
            Some(Absence::EndlessFaults)
        }
        _ => None,
    }
}

/// Returns whether a run is excluded from an expectation because it had no fault.
pub(crate) fn is_left_out(loaded: &Loaded, expectation: &Expectation, run: &JudgedRun<'_>) -> bool {
    absence(loaded, expectation, run) == Some(Absence::NoFault)
}

#[derive(Clone, Copy)]
struct Member {
    /// The run's index among all runs of its setting.
    seed: u32,
    absence: Option<Absence>,
}

/// A view of the runs that count toward one expectation.
pub(super) struct DecidingRuns<'a> {
    all: &'a dyn RunsWithFacts,
    /// The included runs by setting. Only settings in which some run lacks the value have an entry.
    members: BTreeMap<u32, Vec<Member>>,
}

impl<'a> DecidingRuns<'a> {
    pub fn new(loaded: &Loaded, expectation: &Expectation, all_runs: &'a dyn RunsWithFacts) -> DecidingRuns<'a> {
        let mut relevant = DecidingRuns { all: all_runs, members: BTreeMap::new() };
        if facts(expectation).is_empty() {
            return relevant;
        }
        let counts_runs = matches!(expectation.over, Some(Over::Some | Over::Share(_)));
        for &setting in &expectation.settings {
            let mut included = Vec::new();
            for seed in 0..all_runs.seeds(setting) {
                included.push(Member {
                    seed,
                    absence: absence(loaded, expectation, &JudgedRun { runs: all_runs, setting, seed }),
                });
            }
            if included.iter().all(|run| run.absence.is_none()) {
                continue;
            }
            included.retain(|run| run.absence != Some(Absence::NoFault));
            // The zeros of runs without events would lower the mean and median of the others.
            if !counts_runs && included.iter().any(|run| run.absence.is_none()) {
                included.retain(|run| run.absence != Some(Absence::NoEvent));
            }
            relevant.members.insert(setting, included);
        }
        relevant
    }

    pub fn are_all_runs(&self) -> bool {
        self.members.is_empty()
    }

    fn member(&self, setting: u32, seed: u32) -> Member {
        self.members.get(&setting).map_or(Member { seed, absence: None }, |included| included[seed as usize])
    }

    /// Maps a judgement's run index back to all runs, and explains a verdict that is inconclusive for lack of faults
    /// that end.
    pub fn restate(&self, judgement: &mut Judgement) {
        let Some(included) = self.members.get(&judgement.setting) else { return };
        judgement.broken_by = judgement.broken_by.map(|seed| included[seed as usize].seed);
        if judgement.verdict != Verdict::NotJudged {
            return;
        }
        if included.is_empty() {
            judgement.because = NO_FAULT.into();
        } else if included.iter().any(|run| run.absence == Some(Absence::EndlessFaults)) {
            judgement.because = NO_END.into();
        }
    }
}

impl Runs for DecidingRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.members.get(&setting).map_or(self.all.seeds(setting), |included| included.len() as u32)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let run = self.member(setting, seed);
        if run.absence == Some(Absence::NoEvent) {
            return MetricValue::Number(0.0);
        }
        self.all.value(setting, run.seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        self.all.finding(setting, self.member(setting, seed).seed, property)
    }
}

impl RunsWithFacts for DecidingRuns<'_> {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        self.all.fact(setting, self.member(setting, seed).seed, fact)
    }
}
