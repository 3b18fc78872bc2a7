//! Evaluates the expectation `"all"`, which asserts every guaranteed property. A run with a [late
//! write](crate::runs::late_writes) is exempt from the properties that such a write can violate.

use dynamo_sim_core::check;
use dynamo_sim_core::check::{Expectation, ExpectationResult, Property, PropertyResult, Query, Runs, Subject};
use dynamo_sim_core::measure::MetricValue;

use crate::runs::facts::{RunFacts, RunRef, RunsWithFacts};

pub(super) fn asserts_all_properties(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Property { is_all: true, .. })
}

/// Evaluates `"all"` in each of its settings. A property from which a run is exempt counts as held.
pub(super) fn evaluate_all_properties(expectation: &Expectation, runs: &dyn RunsWithFacts) -> Vec<ExpectationResult> {
    check::evaluate(std::slice::from_ref(expectation), &RunsWithExemptions(runs))
}

struct RunsWithExemptions<'a>(&'a dyn RunsWithFacts);

impl Runs for RunsWithExemptions<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.0.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.0.value(setting, seed, query)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        let finding = self.0.finding(setting, seed, property);
        let run = RunRef { runs: self.0, setting, seed };
        if finding != PropertyResult::Held && run.late_write().exempts(property) {
            PropertyResult::Held
        } else {
            finding
        }
    }
}
