//! The summaries of all runs of a campaign, against which expectations are evaluated.

use crate::runs::status::StatusExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dynamo_sim_core::check::{ExpectationResult, Property, PropertyResult, Query, Runs, Verdict};
use dynamo_sim_core::measure::MetricValue;

use super::facts::{Fact, FactValue, RunsWithFacts};
use super::result::{Checks, RunSummary};
use super::status::Status;

/// The run summaries of one campaign, ordered by setting and then by seed.
#[derive(Clone, Debug, Default)]
pub struct RunSummaries {
    /// The runs' checks as sorted lists, so that a binary search finds the index of a value.
    queries: Arc<[Query]>,
    facts: Arc<[Fact]>,
    properties: Arc<[Property]>,
    runs: Vec<Arc<RunSummary>>,
    /// The setting and the seed of each run that violates an expectation. A judgement names only the first.
    pub violating: BTreeSet<(u32, u64)>,
}

impl RunSummaries {
    /// Collects runs, given in any order, that all evaluated `checks`.
    pub fn from_runs(checks: &Checks, runs: impl IntoIterator<Item = impl Into<Arc<RunSummary>>>) -> RunSummaries {
        let mut runs: Vec<Arc<RunSummary>> = runs.into_iter().map(Into::into).collect();
        runs.sort_by_key(|run| (run.setting, run.seed));
        RunSummaries {
            queries: checks.queries.iter().cloned().collect(),
            facts: checks.facts.iter().cloned().collect(),
            properties: checks.properties.iter().copied().collect(),
            runs,
            ..RunSummaries::default()
        }
    }

    /// Splits the runs into one collection per seed.
    pub(crate) fn split_by_seed(&self) -> impl Iterator<Item = RunSummaries> {
        let mut seeds: BTreeMap<u64, Vec<Arc<RunSummary>>> = BTreeMap::new();
        for run in &self.runs {
            seeds.entry(run.seed).or_default().push(Arc::clone(run));
        }
        seeds.into_values().map(|runs| RunSummaries {
            queries: Arc::clone(&self.queries),
            facts: Arc::clone(&self.facts),
            properties: Arc::clone(&self.properties),
            runs,
            ..RunSummaries::default()
        })
    }

    /// Returns all runs, ordered by setting and then by seed.
    pub fn as_slice(&self) -> &[Arc<RunSummary>] {
        &self.runs
    }

    /// Returns the queries that each run evaluated for the expectations.
    pub fn queries(&self) -> &[Query] {
        &self.queries
    }

    /// Returns the runs of a setting, ordered by seed.
    pub fn for_setting(&self, setting: u32) -> &[Arc<RunSummary>] {
        let start = self.runs.partition_point(|run| run.setting < setting);
        let end = self.runs.partition_point(|run| run.setting <= setting);
        &self.runs[start..end]
    }

    /// Returns the runs in which the simulator failed.
    pub fn failed_runs(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.iter().map(|run| &**run).filter(|run| run.failed.is_some())
    }

    /// Returns the hexadecimal digests of all runs in which the simulator did not fail.
    pub fn digests(&self) -> Vec<String> {
        let completed = self.runs.iter().filter(|run| run.failed.is_none());
        completed.map(|run| format!("{:032x}", run.digest)).collect()
    }

    /// Returns the status of one run. An expectation that another seed violated does not count against it.
    pub fn run_status(&self, run: &RunSummary, judgements: &[ExpectationResult]) -> Status {
        if run.failed.is_some() {
            return Status::Failed;
        }
        let index = self.for_setting(run.setting).binary_search_by_key(&run.seed, |other| other.seed);
        let index = index.ok().map(|index| index as u32);
        let applies_to_run = |judgement: &&ExpectationResult| {
            judgement.setting == run.setting
                && (judgement.verdict != Verdict::Broken
                    || judgement.broken_by.is_none_or(|violator| Some(violator) == index))
        };
        Status::from_judgements(
            judgements.iter().filter(applies_to_run),
            run.violated_step.is_some() || self.violating.contains(&(run.setting, run.seed)),
        )
    }
}

impl Runs for RunSummaries {
    fn seeds(&self, setting: u32) -> u32 {
        self.for_setting(setting).len() as u32
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let values = self.for_setting(setting).get(seed as usize).map(|run| &run.values);
        let value = values.zip(self.queries.binary_search(query).ok()).map(|(values, index)| values[index]);
        value.unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        let findings = self.for_setting(setting).get(seed as usize).map(|run| &run.findings);
        let finding = findings.zip(self.properties.binary_search(&property).ok());
        finding.map_or(PropertyResult::NotJudged("no run was recorded"), |(findings, index)| findings[index].clone())
    }
}

impl RunsWithFacts for RunSummaries {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        Some(self.for_setting(setting).get(seed as usize)?.facts[self.facts.binary_search(fact).ok()?])
    }
}
