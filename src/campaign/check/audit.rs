//! Decides which seeds of a check also run the simulator's self-tests (the audit).
//!
//! The audit takes half of the run time and says nothing about the user's cluster. It only observes, so skipping it
//! changes no digest.

use super::SeedResult;
use crate::check::Property;
use crate::check::audit::Auditor;
use crate::check::expectation::{Expectation, Subject};
use crate::check::properties::PropertyGroup;

const INITIAL_AUDITED_SEEDS: u64 = 20;
const AUDIT_INTERVAL: u64 = 10;

/// Returns whether the seed at this 1-based position is audited even if it passes.
pub(super) const fn is_scheduled(position: u64) -> bool {
    position <= INITIAL_AUDITED_SEEDS || position.is_multiple_of(AUDIT_INTERVAL)
}

/// Returns whether a property is checked only in audited runs.
pub(super) fn is_self_test(property: Property) -> bool {
    Auditor::is_required_for(property)
        || property.group() == PropertyGroup::World
        || property == Property::AnswersCountOnce
}

/// Returns whether an expectation can be evaluated only in audited runs.
pub(super) fn is_needed_by(expectation: &Expectation) -> bool {
    matches!(&expectation.subject, Subject::Property { properties, .. }
        if properties.iter().flatten().any(|property| is_self_test(*property)))
}

/// Returns whether an audited run has a violation that would also appear without the audit.
pub(super) fn fails_without_audit(run: &SeedResult) -> bool {
    !run.has_failed
        && run.broken.iter().any(|violation| !Property::from_name(&violation.what).is_some_and(is_self_test))
}
