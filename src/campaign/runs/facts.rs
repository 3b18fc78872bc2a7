//! What verdicts need to know of a run beside its metrics.
//!
//! A run that has just finished works these facts out. Summaries and journals are released types without room for
//! them, and `released::facts` carries them through those.

use super::backlog::{self, Backlog};
use super::late_writes::LateWrite;
use super::names::scope;
use super::result::{Checks, RunSummary};
use super::{for_bound, rough};
use crate::check::Runs;
use crate::check::expectation::{Narrow, Query};
use crate::check::judge::Violations;
use crate::check::opportunities::Opportunities;
use crate::cluster::config::RunConfig;
use crate::measure::{Measured, Metric, MetricValue};

/// A fact that runs are asked to keep. Each has a method of [`Facts`].
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Fact {
    Opportunities,
    LateWrite,
    Backlog,
    IsRough(Query),
    ForBound(Query),
    Reads(Query),
}

pub(crate) trait Facts {
    /// A metric; `None` if the run was not asked for it.
    fn value(&self, query: &Query) -> Option<MetricValue>;
    /// A metric as a bound judges it, with failed operations as the slowest.
    fn for_bound(&self, metric: &Metric, narrow: &Narrow) -> Option<MetricValue>;
    /// Whether a sampled run is too small for more than a rough value of the query.
    fn is_rough(&self, query: &Query) -> bool;
    /// The reads from which `fresh_at` is estimated; `None` if no read can be stale, or the run did not keep it.
    fn reads(&self, query: &Query) -> Option<u64>;
    /// What clients did that could have violated a property.
    fn opportunities(&self) -> Opportunities;
    fn late_write(&self) -> LateWrite;
    fn backlog(&self) -> Backlog;
}

/// The facts in the summary of a run that was asked for these checks.
pub(crate) struct SummarizedRun<'a>(pub &'a Checks, pub &'a RunSummary);

/// The facts of one of the runs that are being judged.
pub(crate) struct JudgedRun<'a> {
    pub runs: &'a dyn Runs,
    pub setting: u32,
    pub seed: u32,
}

/// The facts of a run whose observers are still at hand.
pub(super) struct FinishedRun<'a> {
    pub config: &'a RunConfig,
    pub measured: Option<&'a Measured>,
    pub violations: Option<&'a Violations>,
}

impl Facts for FinishedRun<'_> {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        Some(self.measured?.value(&query.metric, &scope(self.config, &query.narrow)?))
    }

    fn for_bound(&self, metric: &Metric, narrow: &Narrow) -> Option<MetricValue> {
        for_bound::value(self.config, self.measured?, &Query { metric: metric.clone(), narrow: narrow.clone() })
    }

    fn is_rough(&self, query: &Query) -> bool {
        let sampled = self.measured.filter(|measured| !measured.has_full_load()).zip(scope(self.config, &query.narrow));
        sampled.is_some_and(|(measured, scope)| rough::is_rough(self.config, measured, &query.metric, &scope))
    }

    fn reads(&self, query: &Query) -> Option<u64> {
        self.measured?.reads_behind(&query.metric, &scope(self.config, &query.narrow)?)
    }

    fn opportunities(&self) -> Opportunities {
        self.violations.map(Violations::opportunities).unwrap_or_default()
    }

    fn late_write(&self) -> LateWrite {
        LateWrite::in_run(self.config, self.violations)
    }

    fn backlog(&self) -> Backlog {
        self.measured.map_or(Backlog::Unknown, |measured| backlog::growth(self.config, measured))
    }
}
