//! The queries that each run must answer, the result of one run, and the summaries that are kept of many runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::status::Status;
use crate::campaign::facts::Fact;
use crate::check::expectation::{Expectation, Query, Subject};
use crate::check::properties::{Finding, Property};
use crate::check::{Judgement, Runs, Verdict};
use crate::cluster::outcome::RunEnd;
use crate::kernel::sort;
use crate::measure::{Measured, Metric, MetricValue};
use crate::protocol::coverage::Coverage;

/// The queries and properties that each run must evaluate for the expectations.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Checks {
    /// The metrics to measure, each with its window and scope.
    pub queries: BTreeSet<Query>,
    /// The properties to check.
    pub properties: BTreeSet<Property>,
    /// Whether coverage points are counted.
    pub marks: bool,
}

impl Checks {
    /// Collects the queries and properties that these expectations need.
    pub fn of(expectations: &[Expectation]) -> Checks {
        let mut wanted = Checks::default();
        for expectation in expectations {
            match &expectation.subject {
                Subject::Metric { query, versus, .. } => {
                    let is_of_coverage = |query: &Query| matches!(query.metric, Metric::Marks(_));
                    wanted.marks |=
                        is_of_coverage(query) || versus.as_ref().is_some_and(|versus| is_of_coverage(&versus.query));
                    wanted.queries.insert(query.clone());
                    wanted.queries.extend(versus.as_ref().map(|versus| versus.query.clone()));
                }
                Subject::Property { properties, .. } => wanted.properties.extend(properties.iter().flatten()),
            }
        }
        wanted
    }

    /// If an expectation names `all`, also checks the properties that `all` does not assert.
    pub fn with_unasserted(mut self, expectations: &[Expectation]) -> Checks {
        if expectations.iter().any(|one| matches!(one.subject, Subject::Property { is_all: true, .. })) {
            self.properties.extend(Property::ALL);
        }
        self
    }
}

/// The result of one finished run.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// Number of its setting.
    pub setting: u32,
    /// Its seed.
    pub seed: u64,
    /// The final state of the simulation.
    pub end: RunEnd,
    /// The value of each query in [`Checks`].
    pub answers: BTreeMap<Query, MetricValue>,
    /// The finding for each property in [`Checks`].
    pub findings: BTreeMap<Property, Finding>,
    /// The counts of coverage points, if they were requested.
    pub marks: Option<Coverage>,
    /// All measurements, if they were requested.
    pub measured: Option<Measured>,
    /// The name of the first script step whose own expectations were violated.
    pub broken_step: Option<String>,
}

/// The small part of a run's result that stays in memory during a sweep.
#[derive(Clone, PartialEq, Debug)]
pub struct RunSummary {
    /// Number of its setting.
    pub setting: u32,
    /// Its seed.
    pub seed: u64,
    /// The hash that identifies the run.
    pub digest: u128,
    /// The name of the first script step whose own expectations were violated.
    pub broken_step: Option<String>,
    /// The answers to the queries of [`Checks`], in its order.
    pub answers: Vec<MetricValue>,
    /// The findings for the properties of [`Checks`], in its order.
    pub findings: Vec<Finding>,
    /// The error message if the simulator failed in this run, which then has no other results.
    pub failed: Option<String>,
}

impl RunSummary {
    /// The properties among `checks` that it has violated.
    pub(crate) fn violated(&self, checks: &Checks) -> impl Iterator<Item = Property> {
        let findings = checks.properties.iter().zip(&self.findings);
        findings.filter(|(_, finding)| matches!(finding, Finding::Violated { .. })).map(|(property, _)| *property)
    }

    /// The summary of a run in which the simulator failed.
    pub fn failed(setting: u32, seed: u64, wanted: &Checks, why: String) -> RunSummary {
        RunSummary {
            setting,
            seed,
            digest: 0,
            broken_step: None,
            answers: vec![MetricValue::NothingToMeasure; wanted.queries.len()],
            findings: vec![Finding::NotJudged("the run failed"); wanted.properties.len()],
            failed: Some(why),
        }
    }
}

impl RunResult {
    /// The summary of this run, for keeping in memory during a sweep.
    pub fn kept(&self) -> RunSummary {
        RunSummary {
            setting: self.setting,
            seed: self.seed,
            digest: self.end.digest,
            broken_step: self.broken_step.clone(),
            answers: self.answers.values().copied().collect(),
            findings: self.findings.values().cloned().collect(),
            failed: None,
        }
    }

    /// Whether a script step's own expectations were violated.
    pub fn has_broken_step(&self) -> bool {
        self.broken_step.is_some()
    }
}

/// The runs of one campaign, setting by setting and seed by seed.
#[derive(Clone, Debug, Default)]
pub struct RunSummaries {
    /// All queries that the runs evaluated, in the order of their answers.
    answered: Vec<Query>,
    /// The answered queries that are about metrics.
    queries: Vec<Query>,
    properties: Vec<Property>,
    runs: Vec<Arc<RunSummary>>,
    /// The setting and the seed of each run that violates an expectation. A judgement names only the first.
    pub(super) violating: BTreeSet<(u32, u64)>,
}

impl RunSummaries {
    /// Collects runs, given in any order, that all evaluated the checks `wanted`.
    pub fn new(wanted: &Checks, runs: impl IntoIterator<Item = impl Into<Arc<RunSummary>>>) -> RunSummaries {
        let mut runs: Vec<Arc<RunSummary>> = runs.into_iter().map(Into::into).collect();
        sort::by_key(&mut runs, |run| (run.setting, run.seed));
        let (queries, properties) = (wanted.queries.iter().cloned(), wanted.properties.iter().copied());
        let written = queries.clone().filter(|query| Fact::carried_by(query).is_none()).collect();
        RunSummaries {
            answered: queries.collect(),
            queries: written,
            properties: properties.collect(),
            runs,
            violating: BTreeSet::new(),
        }
    }

    /// The runs of each seed by themselves.
    pub(super) fn by_seed(&self) -> impl Iterator<Item = RunSummaries> {
        let mut seeds: BTreeMap<u64, Vec<Arc<RunSummary>>> = BTreeMap::new();
        self.runs.iter().for_each(|run| seeds.entry(run.seed).or_default().push(Arc::clone(run)));
        let RunSummaries { answered, queries, properties, .. } = self;
        seeds.into_values().map(|runs| RunSummaries {
            answered: answered.clone(),
            queries: queries.clone(),
            properties: properties.clone(),
            runs,
            violating: BTreeSet::new(),
        })
    }

    /// In the order of settings, then of seeds.
    pub fn runs(&self) -> &[Arc<RunSummary>] {
        &self.runs
    }

    /// What the expectations asked of each run.
    pub fn queries(&self) -> &[Query] {
        &self.queries
    }

    /// The runs of a setting, in the order of seeds.
    pub fn of(&self, setting: u32) -> &[Arc<RunSummary>] {
        let from = self.runs.partition_point(|run| run.setting < setting);
        let to = self.runs.partition_point(|run| run.setting <= setting);
        &self.runs[from..to]
    }

    /// The runs in which the program failed.
    pub fn failed(&self) -> impl Iterator<Item = &RunSummary> {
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
        let index = self.of(run.setting).binary_search_by_key(&run.seed, |other| other.seed);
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

    /// The verdict on one run, as result files spell it.
    pub fn status(&self, run: &RunSummary, judgements: &[Judgement]) -> &'static str {
        self.verdict(run, judgements).key()
    }
}

impl Runs for RunSummaries {
    fn seeds(&self, setting: u32) -> u32 {
        self.of(setting).len() as u32
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let answers = self.of(setting).get(seed as usize).map(|run| &run.answers);
        let answer = answers.zip(self.answered.binary_search(query).ok()).map(|(answers, index)| answers[index]);
        answer.unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let findings = self.of(setting).get(seed as usize).map(|run| &run.findings);
        let finding = findings.zip(self.properties.binary_search(&property).ok());
        finding.map_or(Finding::NotJudged("no run"), |(findings, index)| findings[index].clone())
    }
}
