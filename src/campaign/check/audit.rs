//! Decides which seeds of a check also run the simulator's self-tests (the audit).
//!
//! The audit takes half of the run time and says nothing about the user's cluster. It only observes, so skipping it
//! changes no digest.

use super::SeedResult;
use crate::check::Property;
use crate::check::audit::Auditor;
use crate::check::expectation::{Expectation, Subject};
use crate::check::properties::PropertyGroup;

const FIRST_AUDITED: u64 = 20;
const THEN_EVERY: u64 = 10;

/// Returns whether the seed at this 1-based position is audited even if it passes.
pub(super) const fn is_scheduled(position: u64) -> bool {
    position <= FIRST_AUDITED || position.is_multiple_of(THEN_EVERY)
}

/// Returns whether a property is checked only in audited runs.
pub(super) fn tests_the_simulator(property: Property) -> bool {
    Auditor::is_required_for(property)
        || property.group() == PropertyGroup::World
        || property == Property::AnswersCountOnce
}

/// Returns whether an expectation can be evaluated only in audited runs.
pub(super) fn is_needed_by(expectation: &Expectation) -> bool {
    matches!(&expectation.subject, Subject::Property { properties, .. }
        if properties.iter().flatten().any(|property| tests_the_simulator(*property)))
}

/// Returns whether an audited run has a violation that would also appear without the audit.
pub(super) fn fails_without_it(run: &SeedResult) -> bool {
    !run.has_failed
        && run.broken.iter().any(|violation| !Property::from_name(&violation.what).is_some_and(tests_the_simulator))
}
