//! Makes a violation of an eventual property inconclusive if the run ended before the cluster had settled.

use dynamo_sim_core::check;
use dynamo_sim_core::check::{
    Expectation, ExpectationResult, Guarantee, Property, PropertyResult, Query, QueryFilter, Runs, Subject,
};
use dynamo_sim_core::measure::{Metric, MetricValue};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::spec::Spec;

use crate::runs::facts::{Fact, FactValue, RunFacts, RunRef, RunsWithFacts};

pub const UNSETTLED_REASON: &str = "the cluster had not settled by the end of the run; raise `settle`";

fn is_replica_property(property: Property) -> bool {
    matches!(property, Property::Convergence | Property::NewestWriteWins)
}

/// Returns the fact that counts the keys whose replicas stay different. It has no value if replicas differ while a
/// write or repair is still in flight, which shows that the cluster had not settled.
fn lasting_divergence_fact() -> Fact {
    Fact::ValueForBound(Query { metric: Metric::DivergentKeysLasting, narrow: QueryFilter::default() })
}

/// Returns the fact that runs must record if the expectation names a property of the replicas.
pub(super) fn required_fact(expectation: &Expectation) -> Option<Fact> {
    let Subject::Property { properties, must_break: false, is_all: false } = &expectation.subject else { return None };
    properties.iter().flatten().copied().any(is_replica_property).then(lasting_divergence_fact)
}

/// Returns whether an in-flight write or repair may still make the property hold.
pub(crate) fn may_still_converge(property: Property, run: &dyn RunFacts) -> bool {
    is_replica_property(property)
        && run.fact(&lasting_divergence_fact()) == Some(FactValue::ValueForBound(MetricValue::NothingToMeasure))
}

/// Returns whether a violation shows only that `settle` was too short.
pub fn is_settle_too_short(spec: &Spec, property: Property, run: &dyn RunFacts) -> bool {
    if may_still_converge(property, run) {
        return spec.guarantee(property) != Guarantee::Guaranteed;
    }
    spec.threats().needs_only_longer_settle(property)
}

/// Evaluates an expectation that names a property of the replicas. Returns `None` for any other expectation.
pub(super) fn evaluate(
    loaded: &Loaded,
    expectation: &Expectation,
    runs: &dyn RunsWithFacts,
) -> Option<Vec<ExpectationResult>> {
    required_fact(expectation)?;
    Some(check::evaluate(std::slice::from_ref(expectation), &SettleAwareRuns { loaded, runs }))
}

/// A view of the runs in which violations caused by a short `settle` are inconclusive.
struct SettleAwareRuns<'a> {
    loaded: &'a Loaded,
    runs: &'a dyn RunsWithFacts,
}

impl Runs for SettleAwareRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.runs.value(setting, seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        let spec = &self.loaded.settings[setting as usize].spec;
        let finding = self.runs.finding(setting, seed, property);
        // A scenario without client groups, such as a regression test, ends at a deliberately chosen time, so its
        // violations stand.
        if matches!(finding, PropertyResult::Violated { .. })
            && !spec.clients.is_empty()
            && is_settle_too_short(spec, property, &RunRef { runs: self.runs, setting, seed })
        {
            return PropertyResult::NotJudged(UNSETTLED_REASON);
        }
        finding
    }
}
