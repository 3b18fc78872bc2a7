//! Exempts runs with [late writes](ViolatedPrecondition::OF_LATE_WRITES) from the properties that such writes can violate.
//!
//! A late write is a version that its writer does not know about, for example from a write that timed out. Nearly every
//! write can time out, so these properties are not guaranteed. But most runs have no late write, and `"all"` still
//! asserts the properties in those runs.

use dynamo_sim_core::check::{Property, ViolatedPrecondition, Violations};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::version::Scheme;
use serde::{Deserialize, Serialize};

/// Whether a run had a late write.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LateWrite {
    None,
    Some,
    /// The run had a late write and uses plain vector clocks, with which such a write can violate more properties.
    WithVectorClocks,
}

impl LateWrite {
    pub(super) fn from_run(config: &RunConfig, violations: Option<&Violations>) -> LateWrite {
        match (violations.is_some_and(Violations::has_late_write), config.node.versioning.scheme) {
            (false, _) => LateWrite::None,
            (true, Scheme::VectorClock { .. }) => LateWrite::WithVectorClocks,
            (true, Scheme::Dotted | Scheme::LastWriteWins) => LateWrite::Some,
        }
    }

    /// Returns whether `"all"` skips `property` in such a run.
    pub fn exempts(self, property: Property) -> bool {
        let triggered: &[ViolatedPrecondition] = match self {
            LateWrite::None => return false,
            LateWrite::Some => &[ViolatedPrecondition::WritesAbandoned, ViolatedPrecondition::CoordinatedTwice],
            LateWrite::WithVectorClocks => &ViolatedPrecondition::OF_LATE_WRITES,
        };
        property.threats().any(|threat| triggered.contains(&threat))
    }
}
