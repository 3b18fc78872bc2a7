//! A property that an expectation names has not passed if no run could have violated it.
//!
//! If failures took the opportunity away, the verdict is inconclusive. If the workload never offers one, the field
//! `untested` decides, and the reason says that nothing was tested.

use super::auxiliary_queries::auxiliary;
use crate::check::expectation::{Expectation, Narrow, Query, Subject};
use crate::check::judge::Violations;
use crate::check::opportunities::Opportunities;
use crate::check::{Judgement, Property, Runs, Verdict};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;
use crate::scenario::spec::UntestedVerdict;

/// The prefix of the reason of such a verdict. Results store it.
const NOT_TESTED: &str = "not tested: ";

/// The auxiliary query for the bit set of a run's opportunities to violate properties.
pub(crate) fn query() -> Query {
    auxiliary(&Metric::SiblingsFalse, &Narrow::default())
}

pub(super) fn answer(violations: Option<&Violations>) -> MetricValue {
    MetricValue::Number(violations.map_or(0, |found| found.opportunities().to_bits()).into())
}

/// Decodes the bit set from an answer. Runs of earlier builds have no answer, and count as having tested everything.
pub(super) fn bits(answer: Option<MetricValue>) -> u32 {
    answer.and_then(MetricValue::number).map_or(u32::MAX, |bits| bits as u32)
}

pub(super) fn names_a_property(expectation: &Expectation) -> bool {
    matches!(expectation.subject, Subject::Property { is_all: false, must_break: false, .. })
}

/// The property that an expectation names, if it applies to this setting.
pub(super) fn property_in(expectation: &Expectation, setting: u32) -> Option<Property> {
    let Subject::Property { properties, .. } = &expectation.subject else { return None };
    let index = names_a_property(expectation).then(|| expectation.settings.binary_search(&setting).ok())??;
    properties[index].first().copied()
}

/// Whether a verdict that leaves the exit status at 0 says that nothing was tested.
pub(crate) fn is_untested(verdict: Verdict, because: &str) -> bool {
    verdict == Verdict::Held && because.starts_with(NOT_TESTED)
}

/// Marks passed judgements as untested if no run could have violated their property.
pub(super) fn qualify(loaded: &Loaded, expectations: &[Expectation], runs: &dyn Runs, judgements: &mut [Judgement]) {
    let asked = query();
    let of_setting = |setting: u32| {
        (0..runs.seeds(setting)).fold(0, |all, seed| all | bits(Some(runs.value(setting, seed, &asked))))
    };
    qualify_by(loaded, expectations, &of_setting, judgements);
}

/// Like `qualify`, where `of_setting` gives the union of the opportunity bits of a setting's runs.
pub(super) fn qualify_by(
    loaded: &Loaded,
    expectations: &[Expectation],
    of_setting: &dyn Fn(u32) -> u32,
    judgements: &mut [Judgement],
) {
    for judgement in judgements.iter_mut().filter(|judgement| judgement.verdict == Verdict::Held) {
        let property =
            expectations.get(judgement.expectation as usize).and_then(|it| property_in(it, judgement.setting));
        let untested = property.and_then(|it| Opportunities::from_bits(of_setting(judgement.setting)).untested(it));
        let Some(untested) = untested else { continue };
        judgement.because = format!("{NOT_TESTED}{}", untested.because);
        if untested.is_due_to_failures {
            judgement.verdict = Verdict::NotJudged;
            judgement.because += ", since the operations failed";
        } else if loaded.settings[judgement.setting as usize].spec.untested == UntestedVerdict::Inconclusive {
            judgement.verdict = Verdict::NotJudged;
        }
    }
}
