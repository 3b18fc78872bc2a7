//! Replaces a stored metric where it would give a bound the wrong verdict.
//!
//! - An unfinished time is stored as infinite. Unless it is stalled, only the time that it has lasted is known.
//! - The count of keys that are not linearizable is a lower bound if the check of other keys gave up.
//! - The lost writes of the final state omit those that a later write hides. A limit on lost writes counts them too.

use dynamo_sim_core::check::{Expectation, Property, PropertyResult, Query, Runs, SeedAggregation, Subject};
use dynamo_sim_core::measure::{Metric, MetricValue};

use super::untested::limited_query;
use crate::runs::facts::{Fact, FactValue, RunFacts, RunRef, RunsWithFacts};

fn counts_lost_writes(metric: &Metric) -> bool {
    matches!(metric, Metric::LostWrites | Metric::LostFraction)
}

/// Returns whether a bound on the metric is checked against an adjusted value. `is_limit` means that the bound only
/// forbids a harm.
fn is_adjusted(metric: &Metric, is_limit: bool) -> bool {
    Metric::RECOVERY_TIMES.contains(metric)
        || *metric == Metric::LinearizableViolations
        || is_limit && counts_lost_writes(metric)
}

/// Returns the facts that hold the adjusted values of an expectation.
pub(super) fn required_facts(expectation: &Expectation) -> Vec<Fact> {
    let Subject::Metric { query, versus, .. } = &expectation.subject else { return Vec::new() };
    let is_limit = versus.is_none() && limited_query(expectation).is_some();
    let queries = [query].into_iter().chain(versus.as_ref().map(|versus| &versus.query));
    queries.filter(|query| is_adjusted(&query.metric, is_limit)).cloned().map(Fact::ValueForBound).collect()
}

/// Returns the value to compare with a bound. An unfinished time that already exceeds `limit` stays infinite, so that
/// the verdict shows it as the rest of the output does.
pub(crate) fn adjusted_value(
    run: &dyn RunFacts,
    query: &Query,
    is_limit: bool,
    limit: Option<f64>,
) -> Option<MetricValue> {
    let stored = run.value(query);
    if !is_adjusted(&query.metric, is_limit) {
        return stored;
    }
    match run.fact(&Fact::ValueForBound(query.clone())) {
        Some(FactValue::ValueForBound(MetricValue::AtLeast(lasted)))
            if stored == Some(MetricValue::Never) && limit.is_some_and(|limit| lasted > limit) =>
        {
            stored
        }
        Some(FactValue::ValueForBound(adjusted)) => Some(adjusted),
        _ => stored,
    }
}

/// A view of the runs with the adjusted values of one expectation.
pub(super) struct AdjustedRuns<'a> {
    expectation: &'a Expectation,
    runs: &'a dyn RunsWithFacts,
}

impl<'a> AdjustedRuns<'a> {
    pub(super) fn new(expectation: &'a Expectation, runs: &'a dyn RunsWithFacts) -> AdjustedRuns<'a> {
        AdjustedRuns { expectation, runs }
    }

    pub(super) fn is_unchanged(&self) -> bool {
        required_facts(self.expectation).is_empty()
    }

    /// Returns the highest bound that each run of a setting is compared with, if the runs are compared one by one.
    fn highest_bound(&self, setting: u32) -> Option<f64> {
        let Subject::Metric { versus: None, bounds, .. } = &self.expectation.subject else { return None };
        let index = self.expectation.settings.binary_search(&setting).ok()?;
        let highest = bounds.iter().filter_map(|bound| self.expectation.bound_at(bound, index)).reduce(f64::max);
        highest.filter(|_| self.expectation.over != Some(SeedAggregation::Mean))
    }
}

impl Runs for AdjustedRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let is_limit = !self.is_unchanged() && limited_query(self.expectation).is_some();
        adjusted_value(&RunRef { runs: self.runs, setting, seed }, query, is_limit, self.highest_bound(setting))
            .unwrap_or(MetricValue::NothingToMeasure)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        self.runs.finding(setting, seed, property)
    }

    fn explain(&self, setting: u32, seed: u32, reason: String) -> String {
        match limited_query(self.expectation).filter(|query| counts_lost_writes(&query.metric)) {
            Some(query) if self.value(setting, seed, query) != self.runs.value(setting, seed, query) => {
                format!("{reason}, including the shadowed and masked writes")
            }
            _ => reason,
        }
    }
}

impl RunsWithFacts for AdjustedRuns<'_> {
    fn fact(&self, setting: u32, seed: u32, fact: &Fact) -> Option<FactValue> {
        self.runs.fact(setting, seed, fact)
    }
}
