//! Makes a violation of an eventual property inconclusive if the run ended before the cluster had settled.

use crate::campaign::runs::facts::{Fact, FactValue, Facts, JudgedRun, RunsWithFacts};
use crate::check::assumptions::Guarantee;
use crate::check::expectation::{Expectation, Narrow, Query, Subject};
use crate::check::{self, Finding, Judgement, Property, Runs};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;
use crate::scenario::spec::Spec;

pub(crate) const UNSETTLED: &str = "the cluster had not settled at the end; raise `settle`";

fn is_about_replicas(property: Property) -> bool {
    matches!(property, Property::Convergence | Property::NewestWriteWins)
}

/// Returns the fact for lasting divergence, which has no value if replicas differ while a write or repair is in flight.
fn lasting_differences() -> Fact {
    Fact::ForBound(Query { metric: Metric::DivergentKeysLasting, narrow: Narrow::default() })
}

/// Returns the fact that runs must record if the expectation names a property of the replicas.
pub(super) fn fact(expectation: &Expectation) -> Option<Fact> {
    let Subject::Property { properties, must_break: false, is_all: false } = &expectation.subject else { return None };
    properties.iter().flatten().copied().any(is_about_replicas).then(lasting_differences)
}

/// Returns whether an in-flight write or repair may still make the property hold.
pub(crate) fn may_be_mended(property: Property, run: &dyn Facts) -> bool {
    is_about_replicas(property)
        && run.fact(&lasting_differences()) == Some(FactValue::ForBound(MetricValue::NothingToMeasure))
}

/// Returns whether a violation shows only that `settle` was too short.
pub(crate) fn lacks_time(spec: &Spec, property: Property, run: &dyn Facts) -> bool {
    if may_be_mended(property, run) {
        return spec.guarantee(property) != Guarantee::Guaranteed;
    }
    spec.threats().lacks_only_time(property)
}

/// Evaluates an expectation that names a property of the replicas. Returns `None` for any other expectation.
pub(super) fn judge(loaded: &Loaded, expectation: &Expectation, runs: &dyn RunsWithFacts) -> Option<Vec<Judgement>> {
    fact(expectation)?;
    Some(check::evaluate(std::slice::from_ref(expectation), &PatientRuns { loaded, runs }))
}

/// A view of the runs in which violations caused by a short `settle` are inconclusive.
struct PatientRuns<'a> {
    loaded: &'a Loaded,
    runs: &'a dyn RunsWithFacts,
}

impl Runs for PatientRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.runs.value(setting, seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        let spec = &self.loaded.settings[setting as usize].spec;
        let finding = self.runs.finding(setting, seed, property);
        // A script without load, such as a regression test, deliberately chooses when it is checked.
        if matches!(finding, Finding::Violated { .. })
            && !spec.clients.is_empty()
            && lacks_time(spec, property, &JudgedRun { runs: self.runs, setting, seed })
        {
            return Finding::NotJudged(UNSETTLED);
        }
        finding
    }
}
