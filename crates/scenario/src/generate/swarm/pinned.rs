//! Finds the fields of `chaos` that `check` would have chosen if the scenario did not set them.
//!
//! Even a field's default value narrows the search, so a check that passes must name these fields.

use super::chaos::ChaosValue;
use super::sampler::FieldSampler;
use super::{Additions, FaultKind, Swarm};
use crate::spec::Chaos;
use crate::values::names::Select;

/// A field that `check` does not vary, because the scenario sets it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PinnedField {
    pub path: String,
    /// What `check` would try without the field.
    pub untried: &'static str,
}

const OTHER_VALUES: &str = "other values";

impl PinnedField {
    /// Returns whether the field also narrows the exhaustive search, which ignores rates and sizes.
    pub fn excludes_fault_kind(&self) -> bool {
        self.untried == FaultKind::PowerFailure.label()
    }
}

impl Swarm<'_> {
    /// Returns the fields with which the scenario narrows the search.
    pub fn pinned_fields(&self) -> Vec<PinnedField> {
        let Some(chaos) = &self.chaos else { return Vec::new() };
        if self.additions != Additions::Chaos || self.is_built_in {
            return Vec::new();
        }
        let mut fields = vec![PinnedField { path: "chaos.present".into(), untried: "other mixes of faults" }];
        for value in self.sample_all_fields(&FieldSampler::new(0, self.chaos_duration), chaos) {
            if let Some(untried) = untried_without(&value, chaos) {
                fields.push(PinnedField { path: value.path(), untried });
            }
        }
        if chaos.wipe.as_on().is_some_and(|wipe| wipe.among.0 == [Select::All]) {
            fields.push(PinnedField { path: "chaos.wipe.among".into(), untried: "wipes of a single node" });
        }
        fields.retain(|field| self.draft.says(&field.path));
        fields
    }
}

/// Returns what is not tried if `chaos` keeps its own value for the field of `value`; `None` if nothing is lost.
fn untried_without(value: &ChaosValue, chaos: &Chaos) -> Option<&'static str> {
    match value {
        ChaosValue::Interval(..) => Some("faults in episodes"),
        ChaosValue::Shapes(_) => Some("partitions that target nodes, racks and regions"),
        ChaosValue::DownAtOnce(nodes) if u64::from(chaos.down_at_once) < *nodes => Some("two nodes down at once"),
        ChaosValue::DownAtOnce(_) => None,
        ChaosValue::DiskWeights if chaos.crash.as_on().is_some_and(|crash| crash.disk.tail_lost == 0.0) => {
            Some(FaultKind::PowerFailure.label())
        }
        ChaosValue::DiskWeights | ChaosValue::Duration(..) => Some(OTHER_VALUES),
        ChaosValue::SlowStorage(_) | ChaosValue::SlowNetwork(_) => Some(OTHER_VALUES),
        ChaosValue::Loss(_) | ChaosValue::Duplicate(_) => Some(OTHER_VALUES),
    }
}
