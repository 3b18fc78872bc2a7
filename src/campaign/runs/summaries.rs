//! The summaries of all runs of a campaign, by which expectations are judged.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::facts::{Fact, FactValue, RunsWithFacts};
use super::result::{Checks, RunSummary};
use super::status::Status;
use crate::check::expectation::Query;
use crate::check::properties::{Finding, Property};
use crate::check::{Judgement, Runs, Verdict};
use crate::kernel::sort;
use crate::measure::MetricValue;

/// The runs of one campaign, setting by setting and seed by seed.
#[derive(Clone, Debug, Default)]
pub struct RunSummaries {
    /// The checks of the runs as sorted lists, in which a binary search finds the place of a value.
    queries: Arc<[Query]>,
    facts: Arc<[Fact]>,
    properties: Arc<[Property]>,
    runs: Vec<Arc<RunSummary>>,
    /// The setting and the seed of each run that violates an expectation. A judgement names only the first.
    pub(crate) violating: BTreeSet<(u32, u64)>,
    pub(crate) released: crate::released::shapes::KeptCache,
}

impl RunSummaries {
    /// Collects runs, given in any order, that all evaluated `checks`.
    pub(crate) fn collect(checks: &Checks, runs: impl IntoIterator<Item = impl Into<Arc<RunSummary>>>) -> RunSummaries {
        let mut runs: Vec<Arc<RunSummary>> = runs.into_iter().map(Into::into).collect();
        sort::by_key(&mut runs, |run| (run.setting, run.seed));
        RunSummaries {
            queries: checks.queries.iter().cloned().collect(),
            facts: checks.facts.iter().cloned().collect(),
            properties: checks.properties.iter().copied().collect(),
            runs,
            ..RunSummaries::default()
        }
    }

    /// The runs of each seed by themselves.
    pub(crate) fn by_seed(&self) -> impl Iterator<Item = RunSummaries> {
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

    /// In the order of settings, then of seeds.
    pub(crate) fn all(&self) -> &[Arc<RunSummary>] {
        &self.runs
    }

    /// What the expectations asked of each run.
    pub fn queries(&self) -> &[Query] {
        &self.queries
    }

    /// The runs of a setting, in the order of seeds.
    pub(crate) fn of_setting(&self, setting: u32) -> &[Arc<RunSummary>] {
        let from = self.runs.partition_point(|run| run.setting < setting);
        let to = self.runs.partition_point(|run| run.setting <= setting);
        &self.runs[from..to]
    }

    /// The runs in which the program failed.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &RunSummary> {
        self.runs.iter().map(|run| &**run).filter(|run| run.failed.is_some())
    }

    /// The digests, in hex, of all runs in which the simulator did not fail.
    pub fn digests(&self) -> Vec<String> {
        let whole = self.runs.iter().filter(|run| run.failed.is_none());
        whole.map(|run| format!("{:032x}", run.digest)).collect()
    }

    /// The verdict on one run. An expectation that another seed has violated does not count against it.
    pub(crate) fn verdict(&self, run: &RunSummary, judgements: &[Judgement]) -> Status {
        if run.failed.is_some() {
            return Status::Failed;
        }
        let index = self.of_setting(run.setting).binary_search_by_key(&run.seed, |other| other.seed);
        let index = index.ok().map(|index| index as u32);
        let is_own = |judgement: &&Judgement| {
            judgement.setting == run.setting
                && (judgement.verdict != Verdict::Broken || judgement.broken_by.is_none_or(|by| Some(by) == index))
        };
        Status::of(
            judgements.iter().filter(is_own),
            run.broken_step.is_some() || self.violating.contains(&(run.setting, run.seed)),
        )
    }
}

impl Runs for RunSummaries {
    fn seeds(&self, setting: u32) -> u32 {
        self.of_setting(setting).len() as u32
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let answers = self.of_setting(setting).get(seed as usize).map(|run| &run.answers);
        let answer = answers.zip(self.queries.binary_search(query).ok()).map(|(answers, index)| answers[index]);
        answer.unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let findings = self.of_setting(setting).get(seed as usize).map(|run| &run.findings);
        let finding = findings.zip(self.properties.binary_search(&property).ok());
        finding.map_or(Finding::NotJudged("no run"), |(findings, index)| findings[index].clone())
    }
}

impl RunsWithFacts for RunSummaries {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        Some(self.of_setting(setting).get(seed as usize)?.facts[self.facts.binary_search(fact).ok()?])
    }
}
