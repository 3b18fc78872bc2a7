//! Decides which seeds of a check also run the simulator's self-tests (the audit).
//!
//! The audit takes half of the run time and says nothing about the user's cluster. It only observes, so skipping it
//! changes no digest.

use dynamo_sim_core::check::{Auditor, Expectation, Property, PropertyGroup, Subject};

use super::{SeedResult, Seeds};

const INITIAL_AUDITED_SEEDS: u64 = 20;
const AUDIT_INTERVAL: u64 = 10;

/// The number of failing seeds that are audited. A weak configuration fails in most seeds, for the same reason.
const AUDITED_FAILING_SEEDS: u64 = 10;

/// Returns whether the seed at this 1-based position is audited even if it passes.
pub(super) const fn is_scheduled(position: u64) -> bool {
    position <= INITIAL_AUDITED_SEEDS || position.is_multiple_of(AUDIT_INTERVAL)
}

impl Seeds {
    /// Returns whether the next seed, which has these runs, is one of the first to fail and has not been audited.
    pub fn needs_audit(&self, runs: &[SeedResult]) -> bool {
        self.failing_seeds < AUDITED_FAILING_SEEDS && runs.iter().any(|run| !run.broken.is_empty() && !run.is_audited)
    }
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
