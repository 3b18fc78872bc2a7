//! Tracks banned (replaced) nodes. Versions that only they store can never be read again, so count as lost.

use super::Checker;
use super::fates::Fate;
use crate::kernel::ids::{KeyId, NodeId};
use crate::protocol::admin::Admin;
use crate::protocol::config::ReplacedNodePolicy;
use crate::version::Version;

impl Checker<'_> {
    pub(super) fn on_members_changed(&mut self, command: Admin) {
        command.change().nodes().into_iter().for_each(|node| _ = self.fault_state.banned.remove(&node));
        if let (Admin::Replace { old, .. }, ReplacedNodePolicy::Banned) =
            (command, self.config.node.membership.replaced_nodes)
        {
            self.fault_state.banned.insert(old);
            self.mark_banned_copies_at_risk();
        }
    }

    pub(super) fn is_banned(&self, node: NodeId) -> bool {
        self.fault_state.banned.contains(&node)
    }

    /// Returns the key's versions, including hints, on nodes that are not banned.
    pub(super) fn usable_copies(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.replicas.all_versions(key, |node| !self.is_banned(node))
    }

    /// Records `Banned` as a potential loss cause of every version on a banned node.
    pub(super) fn mark_banned_copies_at_risk(&mut self) {
        let banned = &self.fault_state.banned;
        if banned.is_empty() {
            return;
        }
        for key in self.truth.keys.keys_where(|_, _| true) {
            for &node in banned {
                for version in self.replicas.all_versions(key, |holder| holder == node) {
                    self.truth.key_mut(key).record_fate(
                        version,
                        Fate::Banned(node),
                        self.fates.at(self.now),
                        &self.memo,
                    );
                }
            }
        }
    }
}
