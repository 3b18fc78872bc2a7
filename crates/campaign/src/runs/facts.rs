//! Facts: information about a run, beyond its metrics, that is needed to evaluate expectations.

use dynamo_sim_core::check::{Opportunities, Query, QueryFilter, Runs, Violations};
use dynamo_sim_core::cluster::{Notice, RunConfig};
use dynamo_sim_core::measure::{Metric, MetricValue, RunMetrics};
use serde::{Deserialize, Serialize};

use super::backlog::{self, Backlog};
use super::doubts::DoubtSet;
use super::late_writes::LateWrite;
use super::names::scope;
use super::opportunity::{self, LimitOpportunity};
use super::{bound_metrics, sampling_error};

/// A fact that runs can be asked to record. The corresponding method of `RunFacts` describes each one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Fact {
    Opportunities,
    LateWrite,
    Backlog,
    IsImprecise(Query),
    ValueForBound(Query),
    Reads(Query),
    LimitOpportunity(Query),
    /// The doubts that the run's notices raise about a metric, or else about properties.
    Doubts(Option<Query>),
    /// The highest value that a count could have had.
    Ceiling(Query),
}

/// The recorded value of the [`Fact`] variant with the same name.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub enum FactValue {
    Opportunities(Opportunities),
    LateWrite(LateWrite),
    Backlog(Backlog),
    IsImprecise(bool),
    ValueForBound(MetricValue),
    Reads(u64),
    LimitOpportunity(LimitOpportunity),
    Doubts(DoubtSet),
    Ceiling(u64),
    /// The run failed, or lacks the window, the clients or the reads that the fact is about.
    Absent,
    /// The run comes from a journal written by a build that did not record the fact.
    NotStored,
}

impl Fact {
    /// Computes the fact from the observers' results for a finished run.
    pub(super) fn compute(
        &self,
        config: &RunConfig,
        measured: Option<&RunMetrics>,
        violations: Option<&Violations>,
        notices: &[Notice],
    ) -> FactValue {
        let in_scope = |query: &Query| measured.zip(scope(config, &query.narrow));
        let value = match self {
            Fact::Opportunities => {
                Some(FactValue::Opportunities(violations.map(Violations::opportunities).unwrap_or_default()))
            }
            Fact::Doubts(query) => Some(FactValue::Doubts(DoubtSet::from_notices(notices, query.as_ref()))),
            Fact::Ceiling(query) => in_scope(query).and_then(|(measured, scope)| {
                let lookup = |metric: &Metric| measured.value(metric, &scope).number();
                opportunity::ceiling(&query.metric, config.warmup.0 > 0, &lookup).map(FactValue::Ceiling)
            }),
            Fact::LateWrite => Some(FactValue::LateWrite(LateWrite::from_run(config, violations))),
            Fact::Backlog => measured.map(|measured| FactValue::Backlog(backlog::measure_growth(config, measured))),
            Fact::IsImprecise(query) => in_scope(query).map(|(measured, scope)| {
                FactValue::IsImprecise(
                    !measured.has_full_load() && sampling_error::is_imprecise(config, measured, &query.metric, &scope),
                )
            }),
            Fact::ValueForBound(query) => measured
                .and_then(|measured| bound_metrics::compute(config, measured, query))
                .map(FactValue::ValueForBound),
            Fact::Reads(query) => in_scope(query)
                .and_then(|(measured, scope)| measured.reads_behind(&query.metric, &scope))
                .map(FactValue::Reads),
            Fact::LimitOpportunity(query) => in_scope(query).map(|(measured, scope)| {
                FactValue::LimitOpportunity(opportunity::compute(config, measured, &query.metric, &scope))
            }),
        };
        value.unwrap_or(FactValue::Absent)
    }
}

/// Access to the metrics and facts of one run.
pub trait RunFacts {
    /// Returns a metric's value, or `None` if it was not requested.
    fn value(&self, query: &Query) -> Option<MetricValue>;

    /// Returns a fact's value, or `None` if it was not requested.
    fn fact(&self, fact: &Fact) -> Option<FactValue>;

    /// Returns a metric's value for comparison with a bound, with failed operations ranked slowest.
    fn value_for_bound(&self, metric: &Metric, narrow: &QueryFilter) -> Option<MetricValue> {
        Some(match self.fact(&Fact::ValueForBound(Query { metric: metric.clone(), narrow: narrow.clone() }))? {
            FactValue::ValueForBound(value) => value,
            FactValue::NotStored => MetricValue::NotJudged,
            _ => MetricValue::NothingToMeasure,
        })
    }

    /// Returns whether a sampled run is too small to measure the query precisely.
    fn is_imprecise(&self, query: &Query) -> bool {
        self.fact(&Fact::IsImprecise(query.clone())) == Some(FactValue::IsImprecise(true))
    }

    /// Returns the number of reads from which `fresh_at` is estimated, or `None` if no read can be stale or it was not
    /// recorded.
    fn reads(&self, query: &Query) -> Option<u64> {
        if let FactValue::Reads(reads) = self.fact(&Fact::Reads(query.clone()))? { Some(reads) } else { None }
    }

    /// Returns the client behavior that could have violated a property. A run without this fact counts as having tested
    /// everything.
    fn opportunities(&self) -> Opportunities {
        if let Some(FactValue::Opportunities(opportunities)) = self.fact(&Fact::Opportunities) {
            opportunities
        } else {
            Opportunities::ALL
        }
    }

    fn late_write(&self) -> LateWrite {
        if let Some(FactValue::LateWrite(late)) = self.fact(&Fact::LateWrite) { late } else { LateWrite::None }
    }

    fn backlog(&self) -> Backlog {
        if let Some(FactValue::Backlog(backlog)) = self.fact(&Fact::Backlog) { backlog } else { Backlog::Unknown }
    }
}

/// A set of runs that also provides their facts.
pub trait RunsWithFacts: Runs {
    /// Returns a fact of one run. `seed` is an index into the setting's seeds.
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue>;
}

/// A reference to one of the runs being evaluated.
pub struct RunRef<'a> {
    pub runs: &'a dyn RunsWithFacts,
    pub setting: u32,
    pub seed: u32,
}

impl RunFacts for RunRef<'_> {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        Some(self.runs.value(self.setting, self.seed, query))
    }

    fn fact(&self, fact: &Fact) -> Option<FactValue> {
        self.runs.fact(self.setting, self.seed, fact)
    }
}
