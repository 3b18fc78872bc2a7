//! Detects named properties that held only because no run could have violated them.
//!
//! If the operations that could have violated the property all failed, the verdict is inconclusive. If the workload has
//! no such operations, the scenario field `untested` decides the verdict, and the reason says that nothing was tested.

use super::decision::Decision;
use crate::campaign::runs::facts::{RunFacts, RunRef, RunsWithFacts};
use crate::check::expectation::{Expectation, Subject};
use crate::check::opportunities::{Opportunities, UntestedReason};
use crate::check::{ExpectationResult, Property, Verdict};
use crate::scenario::Loaded;
use crate::scenario::spec::{Action, Spec, UntestedVerdict};

/// A user who asks whether deletes return may mean the items of a set, which `no_resurrected_deletes` does not cover.
const REMOVED_ITEMS_ADVICE: &str = "to check that removed items do not reappear, expect `resurrected.lasting = 0`";

fn removes_items(spec: &Spec) -> bool {
    spec.clients.iter().any(|group| group.normalized_mix().remove > 0.0)
        || spec.script.iter().any(|step| matches!(&step.action, Action::Update(update) if update.remove.is_some()))
}

pub(crate) fn is_named_property(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Property { is_all: false, must_break: false, .. })
}

/// Returns the property that an expectation names, if it applies to this setting.
pub(crate) fn named_property(expectation: &Expectation, setting: u32) -> Option<Property> {
    let Subject::Property { properties, .. } = &expectation.subject else { return None };
    let index = is_named_property(expectation).then(|| expectation.settings.binary_search(&setting).ok())??;
    properties[index].first().copied()
}

/// Returns the union of the opportunities that a setting's runs had to violate properties.
pub(crate) fn opportunities(runs: &dyn RunsWithFacts, setting: u32) -> Opportunities {
    let per_run = (0..runs.seeds(setting)).map(|seed| RunRef { runs, setting, seed }.opportunities());
    per_run.fold(Opportunities::default(), Opportunities::union)
}

/// Checks judgements against the opportunities that each setting's runs had to violate their properties.
pub(crate) struct OpportunityCheck<'a> {
    pub expectations: &'a [Expectation],
    pub opportunities: &'a dyn Fn(u32) -> Opportunities,
}

impl OpportunityCheck<'_> {
    /// Returns why the property of a passing judgement was not tested, or `None` if it was.
    fn untested_reason(&self, judgement: &ExpectationResult) -> Option<UntestedReason> {
        let expectation = self.expectations.get(judgement.expectation as usize);
        if judgement.verdict != Verdict::Held {
            return None;
        }
        let property = named_property(expectation?, judgement.setting)?;
        (self.opportunities)(judgement.setting).untested_reason(property)
    }

    /// Sets the verdict and reason of each judgement whose property was not tested.
    pub fn apply(&self, loaded: &Loaded, judgements: &mut [ExpectationResult]) {
        for judgement in judgements {
            let Some(untested) = self.untested_reason(judgement) else { continue };
            let spec = &loaded.settings[judgement.setting as usize].spec;
            let (verdict, cause) = match spec.untested {
                _ if untested.is_due_to_failures => (Verdict::NotJudged, ", because the operations failed"),
                UntestedVerdict::Inconclusive => (Verdict::NotJudged, ""),
                UntestedVerdict::Passes => (Verdict::Held, ""),
            };
            judgement.verdict = verdict;
            judgement.because = format!("not tested: {}{cause}", untested.reason);
            let property = named_property(&self.expectations[judgement.expectation as usize], judgement.setting);
            if property == Some(Property::NoResurrectedDeletes) && removes_items(spec) {
                judgement.because += &format!("; {REMOVED_ITEMS_ADVICE}");
            }
        }
    }

    /// Returns the decision for a judgement that has been through [`Self::apply`].
    pub fn decision(&self, judgement: &ExpectationResult) -> Decision {
        self.untested_reason(judgement).map_or(judgement.verdict.into(), |_| Decision::NotTested)
    }
}
