//! The checks requested of a run, its full result, and its compact summary.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dynamo_sim_core::check::{Expectation, Loss, Property, PropertyResult, Query, QueryFilter, Subject};
use dynamo_sim_core::cluster::RunOutcome;
use dynamo_sim_core::measure::{Freshness, Metric, MetricValue, RunMetrics, TailSums};
use dynamo_sim_core::protocol::Coverage;

use super::facts::{Fact, FactValue, RunFacts};
use super::user_metrics::UserReading;

/// The queries, facts and properties that each run must evaluate for the expectations.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Checks {
    /// The metrics to measure, each with its window and scope.
    pub queries: BTreeSet<Query>,
    /// The facts that verdicts need besides these metrics.
    pub facts: BTreeSet<Fact>,
    /// The properties to check.
    pub properties: BTreeSet<Property>,
    /// Whether coverage points are counted.
    pub counts_coverage: bool,
    /// Whether to skip the notices derived from a run's measurements, because nobody would read them.
    pub omits_notices: bool,
    /// Whether a lost write comes with the incidents that led to its loss, and anomalies are listed.
    pub lists_incidents: bool,
    /// The scopes whose read freshness is recorded, so that it can be pooled over runs.
    pub freshness: BTreeSet<QueryFilter>,
}

impl Checks {
    /// Collects the queries and properties that these expectations need.
    pub fn from_expectations(expectations: &[Expectation]) -> Checks {
        let mut checks = Checks::default();
        for expectation in expectations {
            match &expectation.subject {
                Subject::Metric { query, versus, .. } => {
                    let is_coverage_query = |query: &Query| matches!(query.metric, Metric::Marks(_));
                    checks.counts_coverage |= is_coverage_query(query)
                        || versus.as_ref().is_some_and(|versus| is_coverage_query(&versus.query));
                    checks.queries.insert(query.clone());
                    checks.queries.extend(versus.as_ref().map(|versus| versus.query.clone()));
                }
                Subject::Property { properties, .. } => checks.properties.extend(properties.iter().flatten()),
            }
        }
        checks
    }

    /// If an expectation names `all`, also checks the properties that `all` does not assert.
    pub(crate) fn add_unasserted(&mut self, expectations: &[Expectation]) {
        if expectations.iter().any(|expectation| matches!(expectation.subject, Subject::Property { is_all: true, .. }))
        {
            self.properties.extend(Property::ALL);
        }
    }
}

/// The result of one finished run.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The number of the run's setting.
    pub setting: u32,
    pub seed: u64,
    /// The final state of the simulation.
    pub end: RunOutcome,
    /// The checks that the run evaluated.
    pub checks: Arc<Checks>,
    /// The value of each query of `checks`.
    pub values: BTreeMap<Query, MetricValue>,
    /// The value of each fact of `checks`.
    pub facts: BTreeMap<Fact, FactValue>,
    /// The read freshness for each scope in `checks`.
    pub freshness: BTreeMap<QueryFilter, Freshness>,
    /// The finding for each property of `checks`.
    pub findings: BTreeMap<Property, PropertyResult>,
    /// How the write was lost, for each property whose first violation is a lost write.
    pub first_losses: BTreeMap<Property, Loss>,
    /// Each event that counts as a harm, if `checks` lists incidents.
    pub anomalies: Vec<dynamo_sim_core::check::Anomaly>,
    /// The counts of coverage points, if they were requested.
    pub coverage: Option<Coverage>,
    /// All measurements, if they were requested.
    pub measured: Option<RunMetrics>,
    /// The latency breakdown; empty unless it was requested.
    pub tail: TailSums,
    /// The values of the user's own metrics.
    pub user_readings: Vec<UserReading>,
    /// The name of the first script step whose own expectations were violated.
    pub violated_step: Option<String>,
}

/// The small part of a run's result that stays in memory during a sweep.
#[derive(Clone, PartialEq, Debug)]
pub struct RunSummary {
    /// The number of the run's setting.
    pub setting: u32,
    pub seed: u64,
    /// The hash that identifies the run.
    pub digest: u128,
    /// The name of the first script step whose own expectations were violated.
    pub violated_step: Option<String>,
    /// The checks that the run evaluated, which determine the order of the three lists below.
    pub checks: Arc<Checks>,
    pub values: Vec<MetricValue>,
    pub facts: Vec<FactValue>,
    pub findings: Vec<PropertyResult>,
    /// The error message if the simulator failed in this run, which then has no other results.
    pub failed: Option<String>,
}

impl RunSummary {
    /// Returns the properties that the run violated.
    pub fn violated_properties(&self) -> impl Iterator<Item = Property> {
        let findings = self.checks.properties.iter().zip(&self.findings);
        findings
            .filter(|(_, finding)| matches!(finding, PropertyResult::Violated { .. }))
            .map(|(property, _)| *property)
    }

    /// Creates the summary of a run in which the simulator failed.
    pub fn failed(setting: u32, seed: u64, checks: &Arc<Checks>, message: String) -> RunSummary {
        RunSummary {
            setting,
            seed,
            digest: 0,
            violated_step: None,
            checks: Arc::clone(checks),
            values: vec![MetricValue::NothingToMeasure; checks.queries.len()],
            facts: vec![FactValue::Absent; checks.facts.len()],
            findings: vec![PropertyResult::NotJudged("the run failed"); checks.properties.len()],
            failed: Some(message),
        }
    }
}

impl RunResult {
    /// Adds the value of a user's metric, which expectations on it then see.
    pub fn add_user_reading(&mut self, reading: UserReading) {
        for (query, value) in &mut self.values {
            if query.metric == reading.query.metric && query.narrow.window.as_ref().is_none_or(|name| name == "all") {
                *value = reading.value;
            }
        }
        self.user_readings.push(reading);
    }

    /// Returns the summary that stays in memory during a sweep.
    pub fn summary(&self) -> RunSummary {
        RunSummary {
            setting: self.setting,
            seed: self.seed,
            digest: self.end.digest,
            violated_step: self.violated_step.clone(),
            checks: Arc::clone(&self.checks),
            values: self.values.values().copied().collect(),
            facts: self.facts.values().copied().collect(),
            findings: self.findings.values().cloned().collect(),
            failed: None,
        }
    }

    /// Returns whether a script step's own expectations were violated.
    pub fn has_violated_step(&self) -> bool {
        self.violated_step.is_some()
    }
}

impl RunFacts for RunResult {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        self.values.get(query).copied()
    }

    fn fact(&self, fact: &Fact) -> Option<FactValue> {
        self.facts.get(fact).copied()
    }
}

impl RunFacts for RunSummary {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        self.checks.queries.iter().zip(&self.values).find(|(key, _)| *key == query).map(|(_, value)| *value)
    }

    fn fact(&self, fact: &Fact) -> Option<FactValue> {
        self.checks.facts.iter().zip(&self.facts).find(|(key, _)| *key == fact).map(|(_, value)| *value)
    }
}
