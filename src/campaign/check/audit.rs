//! Which seeds of a check also test the simulator itself.
//!
//! Those tests take half of the time, and say nothing about the user's cluster. They only observe, so leaving them out
//! changes no digest.

use super::SeedResult;
use crate::check::Property;
use crate::check::audit::Auditor;
use crate::check::expectation::{Expectation, Subject};
use crate::check::properties::PropertyGroup;

const FIRST_AUDITED: u64 = 20;
const THEN_EVERY: u64 = 10;

/// Whether the seed at this position, counted from 1, is audited even if it passes.
pub(super) const fn is_scheduled(position: u64) -> bool {
    position <= FIRST_AUDITED || position.is_multiple_of(THEN_EVERY)
}

/// Whether a property is judged only in audited runs.
pub(super) fn tests_the_simulator(property: Property) -> bool {
    Auditor::is_required_for(property)
        || property.group() == PropertyGroup::World
        || property == Property::AnswersCountOnce
}

/// Whether an expectation can be judged only in audited runs.
pub(super) fn is_needed_by(expectation: &Expectation) -> bool {
    matches!(&expectation.subject, Subject::Property { properties, .. }
        if properties.iter().flatten().any(|property| tests_the_simulator(*property)))
}

/// Whether an audited run has a violation that the same run shows without the audit too.
pub(super) fn fails_without_it(run: &SeedResult) -> bool {
    !run.has_failed
        && run.broken.iter().any(|violation| !Property::from_name(&violation.what).is_some_and(tests_the_simulator))
}
