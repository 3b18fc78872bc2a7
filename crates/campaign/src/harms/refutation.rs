//! Withdraws a setting's guarantee of a property if any of its runs violated the property, even though the analysis of
//! the configuration said that it must hold.

use dynamo_sim_core::check::Property;
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::{Metric, SessionGuarantee};

use super::guarantees::{Origin, PropertyGuarantee, Reason};
use super::{CheckHarmKind, ruled_out_by};
use crate::harms::CheckHarmKindExt;

const VIOLATED_REASON: &str = "a run violated the property";

/// Returns pairs of a property and a count metric, where a count above zero proves that the property was violated. Runs
/// record most of these counts even if the property is not checked.
pub fn refuting_metrics() -> impl Iterator<Item = (Property, Metric)> {
    // Lost items refute no single property, because either merges or lost writes can cause them.
    let kinds = CheckHarmKind::ALL.into_iter().filter(|kind| *kind != CheckHarmKind::LostItems);
    let harms = kinds.map(|kind| kind.declaration().metric.clone());
    let sessions = SessionGuarantee::ALL.iter().map(|guarantee| Metric::SessionViolations(*guarantee));
    let metrics = harms.chain(sessions).chain([Metric::DivergentKeysEnd, Metric::LinearizableViolations]);
    // A stale read also refutes linearizability, which is only ever guaranteed where it implies that no read is stale.
    metrics
        .filter_map(|metric| Some((ruled_out_by(&metric)?, metric)))
        .chain([(Property::Linearizable, Metric::StaleReads)])
}

/// Returns whether the counts of one or more runs show a violation of the property.
pub fn is_refuted(property: Property, count: &dyn Fn(&Metric) -> Option<f64>) -> bool {
    refuting_metrics().any(|(refuted, metric)| refuted == property && count(&metric) > Some(0.0))
}

/// Withdraws the guarantees that runs have violated, and returns a notice for each of them.
pub fn withdraw(guarantees: &mut [PropertyGuarantee], is_violated: &dyn Fn(Property) -> bool) -> Vec<Notice> {
    let mut notices = Vec::new();
    for guarantee in guarantees.iter_mut().filter(|guarantee| guarantee.guaranteed) {
        let Some(property) = Property::from_name(&guarantee.property).filter(|property| is_violated(*property)) else {
            continue;
        };
        guarantee.guaranteed = false;
        guarantee.because = VIOLATED_REASON.into();
        guarantee.reasons.push(Reason { kind: "Violated".into(), origin: Origin::Runs, text: VIOLATED_REASON.into() });
        notices.push(Notice::new(NoticeKind::WrongGuarantee, wrong_rule_message(property)));
    }
    notices
}

pub fn wrong_rule_message(property: Property) -> String {
    match property {
        // Guarantees are derived without modelling queueing delays, which can slow down repair in a run.
        Property::Convergence => {
            "replicas still differed at the end of the run, although `settle` is usually long enough for anti-entropy"
                .into()
        }
        _ => format!(
            "a run violated the property `{}`, which was predicted to hold in this configuration (a simulator bug)",
            property.name()
        ),
    }
}

/// The methods of [`PropertyGuarantee`] that the root crate does not export.
pub trait PropertyGuaranteeExt {
    fn is_withdrawn(&self) -> bool;
}

impl PropertyGuaranteeExt for PropertyGuarantee {
    fn is_withdrawn(&self) -> bool {
        self.reasons.iter().any(|reason| reason.origin == Origin::Runs)
    }
}
