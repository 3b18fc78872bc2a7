//! The queries that each run must answer, the result of one run, and the summaries that are kept of many runs.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::expectation::{Expectation, Query, Subject};
use crate::check::properties::{Finding, Property};
use crate::cluster::outcome::RunEnd;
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
