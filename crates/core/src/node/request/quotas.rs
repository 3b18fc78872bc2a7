//! Counts answers against a consistency level. A level is a set of quotas, such as "two replicas in the local region",
//! and each target counts towards some of them.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::request::tally::Target;
use crate::protocol::level::{Quota, Scope};

/// The quotas of a request, all of which must be met.
#[derive(Clone, Debug)]
pub(crate) struct QuotaSet {
    quotas: SmallVec<Quota, 2>,
    /// The region of each node.
    regions: Rc<[u32]>,
    /// The number of hints that the coordinator has stored for this put. They count at level ANY.
    pub hints: u32,
}

impl QuotaSet {
    pub(crate) fn new(quotas: SmallVec<Quota, 2>, regions: Rc<[u32]>) -> QuotaSet {
        QuotaSet { quotas, regions, hints: 0 }
    }

    /// Whether any of the quotas has the given scope.
    pub(crate) fn has_scope(&self, scope: Scope) -> bool {
        self.quotas.iter().any(|quota| quota.scope == scope)
    }

    fn is_in_region(&self, quota: &Quota, node: NodeId) -> bool {
        quota.region.is_none_or(|region| self.regions[node.index()] == region)
    }

    fn counts(&self, quota: &Quota, target: &Target) -> bool {
        match quota.scope {
            Scope::HintsToo => true,
            Scope::Owners => target.counts_toward_quorum && target.owner.is_none(),
            Scope::Any | Scope::Local | Scope::EachRegion => {
                target.counts_toward_quorum
                    && (self.is_in_region(quota, target.node) || mutant::is(Mutant::LOCAL_LEVEL_COUNTS_REMOTE))
            }
        }
    }

    /// Whether the targets selected by `is_included` fall short of `quota`.
    fn is_unmet(&self, quota: &Quota, targets: &[Target], is_included: &impl Fn(&Target) -> bool) -> bool {
        let mut missing = quota.count.saturating_sub(if quota.scope == Scope::HintsToo { self.hints } else { 0 });
        if missing as usize > targets.len() {
            return true;
        }
        for target in targets {
            if missing == 0 {
                break;
            } else if is_included(target) && self.counts(quota, target) {
                missing -= 1;
            }
        }
        missing > 0
    }

    /// Whether the targets selected by `is_included` meet all quotas.
    pub(crate) fn is_satisfied(&self, targets: &[Target], is_included: impl Fn(&Target) -> bool) -> bool {
        !self.quotas.iter().any(|quota| self.is_unmet(quota, targets, &is_included))
    }

    /// Whether `other` would count towards a quota that the targets selected by `is_included` do not meet.
    pub(crate) fn would_help(&self, other: &Target, targets: &[Target], is_included: impl Fn(&Target) -> bool) -> bool {
        self.quotas.iter().any(|quota| self.counts(quota, other) && self.is_unmet(quota, targets, &is_included))
    }

    /// Whether a target counts for any quota.
    pub(crate) fn counts_target(&self, target: &Target) -> bool {
        self.quotas.iter().any(|quota| self.counts(quota, target))
    }

    /// Whether `node` can replace `other`: every quota whose region includes `other` must also include `node`.
    pub(crate) fn can_replace(&self, node: NodeId, other: NodeId) -> bool {
        self.quotas.iter().all(|quota| self.is_in_region(quota, node) || !self.is_in_region(quota, other))
    }

    /// Requires one more acknowledgement because of the pending replica `node`, in each quota that covers its region.
    /// `raises` selects the kinds of consistency level to which this applies.
    pub(crate) fn add_pending(&mut self, node: NodeId, raises: impl Fn(Scope) -> bool) {
        for index in 0..self.quotas.len() {
            let quota = self.quotas[index];
            self.quotas[index].count += u32::from(
                raises(quota.scope) && self.is_in_region(&quota, node) && !mutant::is(Mutant::PENDING_DOES_NOT_RAISE_W),
            );
        }
    }
}
