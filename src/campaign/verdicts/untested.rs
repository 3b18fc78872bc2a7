//! A property that an expectation names has not passed if no run could have violated it.
//!
//! If failures took the opportunity away, the verdict is inconclusive. If the workload never offers one, the field
//! `untested` decides, and the reason says that nothing was tested.

use super::ruling::Decision;
use crate::campaign::runs::facts::{Facts, JudgedRun};
use crate::check::expectation::{Expectation, Subject};
use crate::check::opportunities::Opportunities;
use crate::check::{Judgement, Property, Runs, Verdict};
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

/// Marks passed judgements as untested if no run could have violated their property.
pub(crate) fn qualify(loaded: &Loaded, expectations: &[Expectation], runs: &dyn Runs, judgements: &mut [Judgement]) {
    let of_setting = |setting: u32| {
        let of_runs = (0..runs.seeds(setting)).map(|seed| JudgedRun { runs, setting, seed }.opportunities());
        of_runs.fold(Opportunities::default(), Opportunities::union)
    };
    qualify_by(loaded, expectations, &of_setting, judgements);
}

/// Like `qualify`, where `of_setting` gives the opportunities of a setting's runs.
pub(crate) fn qualify_by(
    loaded: &Loaded,
    expectations: &[Expectation],
    of_setting: &dyn Fn(u32) -> Opportunities,
    judgements: &mut [Judgement],
) {
    for judgement in judgements.iter_mut().filter(|judgement| judgement.verdict == Verdict::Held) {
        let property =
            expectations.get(judgement.expectation as usize).and_then(|it| property_in(it, judgement.setting));
        let untested = property.and_then(|it| of_setting(judgement.setting).untested(it));
        let Some(untested) = untested else { continue };
        let (decision, cause) = match loaded.settings[judgement.setting as usize].spec.untested {
            _ if untested.is_due_to_failures => (Decision::Inconclusive, ", since the operations failed"),
            UntestedVerdict::Inconclusive => (Decision::Inconclusive, ""),
            UntestedVerdict::Passes => (Decision::NotTested, ""),
        };
        decision.apply_to_untested(&format!("{}{cause}", untested.because), judgement);
    }
}
