//! Replaced nodes that the cluster bans. What only they hold can never be read again, so it is lost.

use super::Judge;
use crate::kernel::ids::{KeyId, NodeId};
use crate::measure::metrics::LossCause;
use crate::protocol::admin::Admin;
use crate::protocol::config::ReplacedNodePolicy;
use crate::version::Version;

impl Judge<'_> {
    pub(super) fn on_members_changed(&mut self, command: Admin) {
        command.change().nodes().into_iter().for_each(|node| _ = self.conditions.banned.remove(&node));
        if let (Admin::Replace { old, .. }, ReplacedNodePolicy::Banned) =
            (command, self.config.node.membership.replaced_nodes)
        {
            self.conditions.banned.insert(old);
            self.mark_banned_copies_at_risk();
        }
    }

    pub(super) fn is_banned(&self, node: NodeId) -> bool {
        self.conditions.banned.contains(&node)
    }

    /// The versions of a key that nodes hold which are not banned, hints included.
    pub(super) fn usable_copies(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.replicas.all_versions(key, |node| !self.is_banned(node))
    }

    /// Records the ban as the cause, should a version that a banned node holds turn out to be lost.
    pub(super) fn mark_banned_copies_at_risk(&mut self) {
        let banned = &self.conditions.banned;
        if banned.is_empty() {
            return;
        }
        for key in self.truth.keys.keys_where(|_, _| true) {
            for version in self.replicas.all_versions(key, |node| banned.contains(&node)) {
                self.truth.key_mut(key).add_loss_cause(LossCause::Banned, version, &self.memo);
            }
        }
    }
}
