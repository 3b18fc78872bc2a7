//! Runs the script's `replicate` steps. A new replication factor takes effect on all nodes at the same instant, and
//! moves no data.

use crate::cluster::environment::Environment;
use crate::cluster::membership::commands::missing_majority_reason;
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::Script;
use crate::kernel::ids::NodeId;
use crate::node::outputs::BackgroundTimer;
use crate::ring::{ChangeKind, MemberStatus};

impl Script {
    /// Changes the replication factor on all nodes. Returns false, and adds a notice, if the store refuses the change.
    pub(crate) fn set_replication_factor(
        &mut self,
        env: &mut Environment<'_>,
        step: u32,
        n: u8,
        per_region: &[u32],
    ) -> bool {
        if !self.pending_changes.is_empty() {
            self.add_notice(
                env.config,
                NoticeKind::StepRefused,
                step,
                "the replication factor change was rejected because a node is joining or leaving",
            );
            return false;
        }
        if let Some(placement) = env.newest_placement() {
            let mut running = placement.ring.members().iter().filter(|&&node| env.processes.is_up(node));
            if env.config.node.membership.commands.safeguards().has_command_log.rule
                && running.all(|&via| missing_majority_reason(env, &placement, via).is_some())
            {
                self.add_notice(
                    env.config,
                    NoticeKind::StepRefused,
                    step,
                    "the replication factor change was rejected because a majority of the members is not reachable",
                );
                return false;
            }
        }
        let shared = &mut env.shared;
        shared.config.set_replication_factor(n, per_region);
        let epoch = shared.layout.add_replication_epoch(n.into(), per_region);
        let change = shared.changes.announce(env.now, ChangeKind::SetReplication(epoch), true);
        self.replication_factors = Some((n, per_region.to_vec()));
        // A node that is not a member yet learns of the new factor later, with the rest of the membership history.
        let knows_ring = |node: &NodeId| {
            node.index() >= env.node_count
                || env.shared.changes.member_status(env.nodes[node.index()].view(), *node) != MemberStatus::Unknown
        };
        let nodes: Vec<NodeId> = (0..env.nodes.len() as u32).map(NodeId).filter(knows_ring).collect();
        for &node in &nodes {
            let mut view = env.nodes[node.index()].view().clone();
            view.insert(change);
            if node.index() < env.node_count {
                env.views.overwrite_view(node, view.hash());
            }
            env.nodes[node.index()].force_view(&mut env.shared, view);
        }
        let node_count = env.node_count;
        for &node in nodes.iter().filter(|node| node.index() < node_count) {
            if env.interest.changes {
                env.notify_placement(node);
            }
            env.fire_timer(self, node, env.processes.incarnation(node), BackgroundTimer::Transfer);
        }
        true
    }
}
