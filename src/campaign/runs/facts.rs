//! What verdicts need to know of a run beside its metrics.

use super::backlog::{self, Backlog};
use super::late_writes::LateWrite;
use super::names::scope;
use super::{for_bound, rough};
use crate::check::Runs;
use crate::check::expectation::{Narrow, Query};
use crate::check::judge::Violations;
use crate::check::opportunities::Opportunities;
use crate::cluster::config::RunConfig;
use crate::measure::{Measured, Metric, MetricValue};

/// A fact that runs are asked to keep. The method of [`Facts`] that has its name says what it is.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Fact {
    Opportunities,
    LateWrite,
    Backlog,
    IsRough(Query),
    ForBound(Query),
    Reads(Query),
}

/// What a run has kept of the [`Fact`] of the same name.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum FactValue {
    Opportunities(Opportunities),
    LateWrite(LateWrite),
    Backlog(Backlog),
    IsRough(bool),
    ForBound(MetricValue),
    Reads(u64),
    /// The run failed, or lacks the window, the clients or the reads that the fact is about.
    Absent,
    /// The run is from the journal of a build that did not keep the fact.
    NotStored,
}

impl Fact {
    /// Works the fact out from what the observers of a finished run have found.
    pub(super) fn value(
        &self,
        config: &RunConfig,
        measured: Option<&Measured>,
        violations: Option<&Violations>,
    ) -> FactValue {
        let in_scope = |query: &Query| measured.zip(scope(config, &query.narrow));
        let value = match self {
            Fact::Opportunities => {
                Some(FactValue::Opportunities(violations.map(Violations::opportunities).unwrap_or_default()))
            }
            Fact::LateWrite => Some(FactValue::LateWrite(LateWrite::in_run(config, violations))),
            Fact::Backlog => measured.map(|measured| FactValue::Backlog(backlog::growth(config, measured))),
            Fact::IsRough(query) => in_scope(query).map(|(measured, scope)| {
                FactValue::IsRough(
                    !measured.has_full_load() && rough::is_rough(config, measured, &query.metric, &scope),
                )
            }),
            Fact::ForBound(query) => {
                measured.and_then(|measured| for_bound::value(config, measured, query)).map(FactValue::ForBound)
            }
            Fact::Reads(query) => in_scope(query)
                .and_then(|(measured, scope)| measured.reads_behind(&query.metric, &scope))
                .map(FactValue::Reads),
        };
        value.unwrap_or(FactValue::Absent)
    }
}

/// The metrics and the facts of one run.
pub(crate) trait Facts {
    /// A metric; `None` if the run was not asked for it.
    fn value(&self, query: &Query) -> Option<MetricValue>;

    /// `None` if the run was not asked for it.
    fn fact(&self, fact: &Fact) -> Option<FactValue>;

    /// A metric as a bound judges it, with failed operations as the slowest.
    fn for_bound(&self, metric: &Metric, narrow: &Narrow) -> Option<MetricValue> {
        Some(match self.fact(&Fact::ForBound(Query { metric: metric.clone(), narrow: narrow.clone() }))? {
            FactValue::ForBound(value) => value,
            FactValue::NotStored => MetricValue::NotJudged,
            _ => MetricValue::NothingToMeasure,
        })
    }

    /// Whether a sampled run is too small for more than a rough value of the query.
    fn is_rough(&self, query: &Query) -> bool {
        self.fact(&Fact::IsRough(query.clone())) == Some(FactValue::IsRough(true))
    }

    /// The reads from which `fresh_at` is estimated; `None` if no read can be stale, or the run did not keep it.
    fn reads(&self, query: &Query) -> Option<u64> {
        if let FactValue::Reads(reads) = self.fact(&Fact::Reads(query.clone()))? { Some(reads) } else { None }
    }

    /// What clients did that could have violated a property. A run that does not know counts as having tested everything.
    fn opportunities(&self) -> Opportunities {
        if let Some(FactValue::Opportunities(had)) = self.fact(&Fact::Opportunities) { had } else { Opportunities::ALL }
    }

    fn late_write(&self) -> LateWrite {
        if let Some(FactValue::LateWrite(late)) = self.fact(&Fact::LateWrite) { late } else { LateWrite::None }
    }

    fn backlog(&self) -> Backlog {
        if let Some(FactValue::Backlog(backlog)) = self.fact(&Fact::Backlog) { backlog } else { Backlog::Unknown }
    }
}

/// Runs that are judged, with their facts.
pub(crate) trait RunsWithFacts: Runs {
    /// A fact of the run of a setting with the `seed`-th seed.
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue>;
}

/// One of the runs that are being judged.
pub(crate) struct JudgedRun<'a> {
    pub runs: &'a dyn RunsWithFacts,
    pub setting: u32,
    pub seed: u32,
}

impl Facts for JudgedRun<'_> {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        Some(self.runs.value(self.setting, self.seed, query))
    }

    fn fact(&self, fact: &Fact) -> Option<FactValue> {
        self.runs.fact(self.setting, self.seed, fact)
    }
}
