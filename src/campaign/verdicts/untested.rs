//! A property that an expectation names has not passed if no run could have violated it.
//!
//! If failures took the opportunity away, the verdict is inconclusive. If the workload never offers one, the field
//! `untested` decides, and the reason says that nothing was tested.

use super::ruling::Decision;
use crate::campaign::runs::facts::{Facts, JudgedRun, RunsWithFacts};
use crate::check::expectation::{Expectation, Subject};
use crate::check::opportunities::{Opportunities, UntestedReason};
use crate::check::{Judgement, Property, Verdict};
use crate::scenario::Loaded;
use crate::scenario::spec::UntestedVerdict;

pub(crate) fn names_a_property(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Property { is_all: false, must_break: false, .. })
}

/// The property that an expectation names, if it applies to this setting.
pub(crate) fn property_in(expectation: &Expectation, setting: u32) -> Option<Property> {
    let Subject::Property { properties, .. } = &expectation.subject else { return None };
    let index = names_a_property(expectation).then(|| expectation.settings.binary_search(&setting).ok())??;
    properties[index].first().copied()
}

/// What the runs of a setting together did that could have violated a property.
pub(crate) fn opportunities(runs: &dyn RunsWithFacts, setting: u32) -> Opportunities {
    let of_runs = (0..runs.seeds(setting)).map(|seed| JudgedRun { runs, setting, seed }.opportunities());
    of_runs.fold(Opportunities::default(), Opportunities::union)
}

/// The expectations of some judgements, and the opportunities of each setting's runs.
pub(crate) struct Tested<'a> {
    pub expectations: &'a [Expectation],
    pub of_setting: &'a dyn Fn(u32) -> Opportunities,
}

impl Tested<'_> {
    /// Why no run could have violated the property of a judgement that has passed, if none could.
    fn gap(&self, judgement: &Judgement) -> Option<UntestedReason> {
        let expectation = self.expectations.get(judgement.expectation as usize);
        if judgement.verdict != Verdict::Held {
            return None;
        }
        let property = property_in(expectation?, judgement.setting)?;
        (self.of_setting)(judgement.setting).untested_reason(property)
    }

    /// Gives the judgements of untested properties their verdicts and reasons.
    pub fn qualify(&self, loaded: &Loaded, judgements: &mut [Judgement]) {
        for judgement in judgements {
            let Some(untested) = self.gap(judgement) else { continue };
            let (verdict, cause) = match loaded.settings[judgement.setting as usize].spec.untested {
                _ if untested.is_due_to_failures => (Verdict::NotJudged, ", since the operations failed"),
                UntestedVerdict::Inconclusive => (Verdict::NotJudged, ""),
                UntestedVerdict::Passes => (Verdict::Held, ""),
            };
            judgement.verdict = verdict;
            judgement.because = format!("not tested: {}{cause}", untested.reason);
        }
    }

    /// The decision on a judgement that was qualified.
    pub fn decision(&self, judgement: &Judgement) -> Decision {
        self.gap(judgement).map_or(judgement.verdict.into(), |_| Decision::NotTested)
    }
}
