//! Runs that lack the number of a bound because nothing bad happened in them.
//!
//! Without stale reads there is no age of stale reads, and without a fault no time to recover. The first meets any upper
//! limit. The second says nothing about the cluster, so the other runs decide.

use std::collections::BTreeMap;

use super::sampled::is_sample;
use crate::campaign::runs::facts::{Fact, FactValue, Facts, JudgedRun, RunsWithFacts};
use crate::check::expectation::{BoundKind, Expectation, Narrow, Over, Query, Subject};
use crate::check::{Finding, Judgement, Property, Runs, Verdict};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

pub(crate) const NO_FAULT: &str = "no data, as no run had a fault for it to measure; add one to `script` or `chaos`";
const NO_END: &str = "no data, as none of a run's faults ended; give a fault a `for` that ends within the run";

/// A metric that a run has exactly if it had a fault.
const SIGN_OF_FAULTS: Metric = Metric::FaultsUnhit;

/// Why a run has no number.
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

/// For an upper limit on a metric that describes events: the count of these.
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

/// The facts that runs must keep for an expectation.
pub(super) fn facts(expectation: &Expectation) -> Vec<Fact> {
    let mut facts: Vec<_> = event_count(expectation).map(Fact::ForBound).collect();
    if plain_query(expectation).is_some_and(needs_a_fault) {
        facts.push(Fact::ForBound(Query { metric: SIGN_OF_FAULTS, narrow: Narrow::default() }));
    }
    facts
}

/// `None` if the run has the number, or lacks it for another reason.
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

/// Whether a run has no say in an expectation, since it had no fault.
pub(crate) fn is_left_out(loaded: &Loaded, expectation: &Expectation, run: &JudgedRun<'_>) -> bool {
    absence(loaded, expectation, run) == Some(Absence::NoFault)
}

#[derive(Clone, Copy)]
struct Member {
    /// Its index among all runs of its setting.
    seed: u32,
    absence: Option<Absence>,
}

/// The runs that decide one expectation.
pub(super) struct DecidingRuns<'a> {
    all: &'a dyn RunsWithFacts,
    /// Only the settings that have a run without the number.
    members: BTreeMap<u32, Vec<Member>>,
}

impl<'a> DecidingRuns<'a> {
    pub fn new(loaded: &Loaded, expectation: &Expectation, all: &'a dyn RunsWithFacts) -> DecidingRuns<'a> {
        let mut deciding = DecidingRuns { all, members: BTreeMap::new() };
        if facts(expectation).is_empty() {
            return deciding;
        }
        let counts_runs = matches!(expectation.over, Some(Over::Some | Over::Share(_)));
        for &setting in &expectation.settings {
            let mut members = Vec::new();
            for seed in 0..all.seeds(setting) {
                members.push(Member {
                    seed,
                    absence: absence(loaded, expectation, &JudgedRun { runs: all, setting, seed }),
                });
            }
            if members.iter().all(|member| member.absence.is_none()) {
                continue;
            }
            members.retain(|member| member.absence != Some(Absence::NoFault));
            // Their zeros would lower the mean and the median of the others.
            if !counts_runs && members.iter().any(|member| member.absence.is_none()) {
                members.retain(|member| member.absence != Some(Absence::NoEvent));
            }
            deciding.members.insert(setting, members);
        }
        deciding
    }

    pub fn are_all_runs(&self) -> bool {
        self.members.is_empty()
    }

    fn member(&self, setting: u32, seed: u32) -> Member {
        self.members.get(&setting).map_or(Member { seed, absence: None }, |members| members[seed as usize])
    }

    /// Turns a judgement of these runs into one of all runs.
    pub fn restate(&self, judgement: &mut Judgement) {
        let Some(members) = self.members.get(&judgement.setting) else { return };
        judgement.broken_by = judgement.broken_by.map(|seed| members[seed as usize].seed);
        if judgement.verdict != Verdict::NotJudged {
            return;
        }
        if members.is_empty() {
            judgement.because = NO_FAULT.into();
        } else if members.iter().any(|member| member.absence == Some(Absence::EndlessFaults)) {
            judgement.because = NO_END.into();
        }
    }
}

impl Runs for DecidingRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.members.get(&setting).map_or(self.all.seeds(setting), |members| members.len() as u32)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let member = self.member(setting, seed);
        if member.absence == Some(Absence::NoEvent) {
            return MetricValue::Number(0.0);
        }
        self.all.value(setting, member.seed, query)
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
