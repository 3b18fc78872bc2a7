//! Hints for a member that no longer owns their key, or is giving it up. The paper delivers them to that member, which
//! hands the write over. The stores hand nothing over, and so send such a hint to all replicas of its key.

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId};
use crate::node::Context;
use crate::protocol::config::Config;
use crate::protocol::membership_rules::{Command, PendingHints};
use crate::ring::Placement;
use crate::store::HintKey;
use crate::version::Version;

use super::HintSource;

fn rule(config: &Config, command: Command) -> PendingHints {
    config.membership_rules(command).hints.rule
}

/// Returns the owners of `key`, followed by its pending replicas.
pub(super) fn all_replicas(cx: &Context, placement: &Placement, key: KeyId) -> SmallVec<NodeId, 4> {
    let segment = cx.shared.keys.segment(key);
    let mut replicas = SmallVec::from(placement.ring.replicas_of(segment, placement.ring.replicas()));
    replicas.extend(placement.gaining.get(&segment).into_iter().flatten().copied());
    replicas
}

/// Returns whether the holder of a hint may have to send it to all replicas, although its owner is still a member.
pub(super) fn sender_may_readdress(cx: &Context) -> bool {
    !cx.shared.plans.is_empty() && rule(&cx.shared.config, Command::Join) == PendingHints::ReaddressedBySender
}

/// Returns whether this node sends a hint to all replicas, because its owner has lost the key or is leaving.
pub(super) fn is_readdressed(cx: &Context, placement: &Placement, hint: &HintKey) -> bool {
    if !sender_may_readdress(cx) || !placement.ring.is_member(hint.owner) {
        return false;
    }
    let is_leaving = placement.leaving.contains(&hint.owner)
        && rule(&cx.shared.config, Command::Decommission) == PendingHints::ReaddressedBySender;
    is_leaving || !all_replicas(cx, placement, hint.key).contains(&hint.owner)
}

impl Context<'_> {
    /// Stores a received hint as a hint for each replica of its key, if this node is not one of them and the store's
    /// receivers do that. Returns whether it did.
    pub(in crate::node) fn readdress_received_hint(&mut self, key: KeyId, version: &Version) -> bool {
        if self.shared.plans.is_empty()
            || rule(&self.shared.config, Command::Join) != PendingHints::ReaddressedByReceiver
        {
            return false;
        }
        let placement = self.placement();
        let replicas = all_replicas(self, &placement, key);
        if replicas.contains(&self.id) {
            return false;
        }
        for replica in replicas {
            self.store_hint(replica, key, version, HintSource::Readdressed);
        }
        true
    }
}
