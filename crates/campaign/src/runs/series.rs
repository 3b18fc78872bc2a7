//! The time series of one run, and the fault intervals that figures shade.

use dynamo_sim_core::check::Query;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::{BucketValue, RunMetrics, Scope};
use dynamo_sim_data::narration::step_name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::names::scope;

/// The time interval of a fault or a membership change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FaultSpan {
    pub step: String,
    pub from_ns: u64,
    pub to_ns: u64,
}

/// The time series that a run recorded.
#[derive(Clone, PartialEq, Debug)]
pub struct RunSeries {
    pub bucket_ns: u64,
    /// The end of the last bucket.
    pub until_ns: u64,
    pub faults: Vec<FaultSpan>,
    pub values: Vec<(Query, Vec<BucketValue>)>,
}

/// Parses query names and resolves their scopes, skipping queries whose window, clients or nodes this run lacks.
/// Settings of a sweep may differ in those.
pub(crate) fn resolve_queries<'a>(config: &'a RunConfig, names: &'a [String]) -> impl Iterator<Item = (Query, Scope)> {
    let queries = names.iter().filter_map(|name| name.parse::<Query>().ok());
    let scoped = queries.filter_map(|query| scope(config, &query.narrow).map(|scope| (query, scope)));
    scoped.filter(|(_, scope)| scope.nodes.as_ref().is_none_or(|nodes| !nodes.is_empty()))
}

impl FaultSpan {
    pub fn collect_from_run(config: &RunConfig, measured: &RunMetrics) -> Vec<FaultSpan> {
        let end = measured.end();
        let until = config.series_until().map_or(end.ended_at, |until| until.min(end.ended_at));
        let span = |step, from: SimTime, to: Option<SimTime>| FaultSpan {
            step: step_name(config, step),
            from_ns: from.0,
            to_ns: to.unwrap_or(until).0,
        };
        let faults = end.faults.iter().map(|fault| span(fault.step, fault.from, fault.to));
        faults.chain(end.moves.iter().map(|change| span(change.step, change.from, change.to))).collect()
    }
}

impl RunSeries {
    pub fn from_run(config: &RunConfig, measured: &RunMetrics) -> Option<RunSeries> {
        let end = measured.end();
        let until = config.series_until()?.min(end.ended_at);
        Some(RunSeries {
            bucket_ns: config.measure.bucket.0,
            until_ns: until.0,
            faults: FaultSpan::collect_from_run(config, measured),
            values: resolve_queries(config, &config.series)
                .map(|(query, _)| query)
                .zip(measured.series().to_vec())
                .collect(),
        })
    }
}
