//! Evaluates a single finished run and builds its result files.

use dynamo_sim_campaign::aggregate::Row;
use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_campaign::{Campaign, RunSummaries};
use dynamo_sim_core::check::{ExpectationResult, Query, QueryFilter};
use dynamo_sim_core::cluster::{Notice, RunConfig};
use dynamo_sim_core::measure::{MetricValue, Scope, Unit};

use super::lookup::tidy_tables::TidyTable;
use crate::summary::run_summary::build_summary;
use crate::tables;

/// The only run of a campaign.
#[derive(Debug)]
pub struct SingleRun<'a> {
    /// The scenario.
    pub campaign: &'a Campaign,
    /// Caveats about the scenario.
    pub notices: &'a [Notice],
    /// What was simulated.
    pub config: &'a RunConfig,
    /// The result of the run, with all its measurements.
    pub run: &'a RunResult,
    /// The summary of the run.
    pub kept: RunSummaries,
    /// The verdicts on the expectations.
    pub judgements: Vec<ExpectationResult>,
}

impl<'a> SingleRun<'a> {
    /// Evaluates the campaign's expectations against the run.
    pub fn new(
        campaign: &'a Campaign,
        notices: &'a [Notice],
        config: &'a RunConfig,
        run: &'a RunResult,
    ) -> SingleRun<'a> {
        let kept = RunSummaries::from_runs(&campaign.checks, [run.summary()]);
        let judgements = campaign.evaluate(&kept);
        SingleRun { campaign, notices, config, run, kept, judgements }
    }

    /// Renders `summary.json`.
    pub fn summary(&self) -> String {
        build_summary(self.campaign, self.notices, self.config, self.run, &self.judgements).to_file()
    }

    /// Builds all files except the history and the manifest, with their names.
    ///
    /// # Panics
    /// Panics if the run did not keep its measurements.
    pub fn files(&self) -> Vec<(&'static str, Vec<u8>)> {
        let measured = self.run.measured.as_ref().expect("a single run keeps all numbers");
        let mut files = vec![
            ("summary.json", self.summary().into_bytes()),
            ("timeline.csv", tables::timeline(self.config, measured)),
            ("latency.csv", tables::latency(measured)),
            ("latency.hlog", tables::hlog(self.config, measured)),
            ("staleness.csv", tables::staleness(measured)),
            ("scenario.json", self.campaign.loaded.stored_text().into_bytes()),
        ];
        let mut row = Row::from_client_metrics(self.config, measured);
        row.add_user_readings(&self.run.user_readings);
        // The summary records only that these durations did not end, so store their lower bounds here.
        let times = measured.values_where(&Scope::default(), |metric| metric.unit() == Unit::Ms).into_iter();
        let unfinished = times.filter(|(_, value)| matches!(value, MetricValue::AtLeast(_)));
        row.asked.extend(unfinished.map(|(metric, value)| (Query { metric, narrow: QueryFilter::default() }, value)));
        let table = |kind: TidyTable| kind.build_run_file(&self.campaign.loaded, self.run.setting, self.run.seed, &row);
        if !row.parts.is_empty() || !row.asked.is_empty() {
            files.push(table(TidyTable::Slices));
        }
        files.push(super::lookup::distributions::build_file(self.config, measured, &row));
        if let Some(tail) = super::summary::latency_bands::summarize_run(&self.campaign.loaded, self.run) {
            files.push(super::tail::build_file(&self.campaign.loaded, &tail));
        }
        if row.series.is_some() {
            files.push(table(TidyTable::Series));
        }
        files
    }
}
