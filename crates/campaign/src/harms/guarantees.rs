//! Derives a configuration's guarantees to its clients from the assumptions of the properties.

use dynamo_sim_core::check::{Property, ViolatedPrecondition};
use dynamo_sim_scenario::analysis::Threats;
use dynamo_sim_scenario::spec::Spec;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The properties whose violation clients can observe.
pub const CLIENT_VISIBLE: [Property; 8] = [
    Property::NoLostAcknowledgedWrites,
    Property::Regular,
    Property::Linearizable,
    Property::ReadYourWrites,
    Property::MonotonicReads,
    Property::Convergence,
    Property::AcksAreHonest,
    Property::MergesKeepItems,
];

/// Whether a configuration, with the faults of its scenario, guarantees a property.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PropertyGuarantee {
    /// The name of the property.
    pub property: String,
    /// Whether all its assumptions are met, and no run of the setting has violated it.
    pub guaranteed: bool,
    /// The first assumption that is not met.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub because: String,
    /// All assumptions that are not met. Since format 8.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<Reason>,
}

impl PropertyGuarantee {
    /// Returns whether the expectation `"all"` asserts the property. It does so despite late writes and policies.
    pub fn is_asserted(&self) -> bool {
        let tolerated = ViolatedPrecondition::OF_LATE_WRITES.iter().chain(&ViolatedPrecondition::OF_POLICIES);
        let is_tolerated = |reason: &Reason| tolerated.clone().any(|threat| threat.name() == reason.kind);
        self.guaranteed || !self.reasons.is_empty() && self.reasons.iter().all(is_tolerated)
    }
}

/// An assumption of a property that a scenario does not meet.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Reason {
    /// A stable identifier, which does not change when `text` is reworded.
    pub kind: String,
    pub origin: Origin,
    pub text: String,
}

/// The part of a scenario that invalidates a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// The cluster or its clients, even without faults.
    Configuration,
    /// The scenario's faults, perhaps together with the configuration.
    Faults,
    /// The run ends too soon.
    Settle,
    /// No assumption is known to be unmet, but a run has violated the property.
    Runs,
}

/// Returns the guarantees of a setting.
pub fn guarantees(spec: &Spec) -> Vec<PropertyGuarantee> {
    guarantees_by_group(spec, &[None]).remove(0)
}

/// Returns the guarantees for each of these client groups. `None` means all clients.
pub fn guarantees_by_group(spec: &Spec, groups: &[Option<&str>]) -> Vec<Vec<PropertyGuarantee>> {
    let healthy = spec.without_faults();
    let threats = spec.threats();
    let when_healthy = healthy.threats();
    groups.iter().map(|group| group_guarantees(*group, &threats, &when_healthy)).collect()
}

fn group_guarantees(group: Option<&str>, threats: &Threats<'_>, when_healthy: &Threats<'_>) -> Vec<PropertyGuarantee> {
    let reason = |threat: ViolatedPrecondition| {
        let origin = match threat {
            ViolatedPrecondition::FewRepairRounds | ViolatedPrecondition::FewGossipRounds => Origin::Settle,
            _ if when_healthy.affects_group(group, threat) => Origin::Configuration,
            _ => Origin::Faults,
        };
        Reason { kind: threat.name().into(), origin, text: threat.reason().into() }
    };
    let guarantee = |property: Property| {
        let reasons: Vec<Reason> =
            property.threats().filter(|threat| threats.affects_group(group, *threat)).map(reason).collect();
        let because = reasons.first().map_or_else(String::new, |first| first.text.clone());
        PropertyGuarantee { property: property.name().into(), guaranteed: reasons.is_empty(), because, reasons }
    };
    CLIENT_VISIBLE.map(guarantee).into()
}
