//! The rules by which a store rejects a join, leave or replace command (`membership.commands`), and the preparations
//! that it makes before executing one.

use std::collections::BTreeSet;

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::node::outputs::Input;
use crate::protocol::admin::Admin;
use crate::protocol::config::{AdminCommandPolicy, JoinMode};
use crate::ring::{ChangeKind, Placement, movement};

use crate::cluster::environment::Environment;
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::script::Script;

/// Returns whether `node` counts as down for a command issued at `via`: it has crashed, or `via` suspects it.
fn is_down(env: &Environment<'_>, via: NodeId, node: NodeId) -> bool {
    env.processes.is_down(node) || !env.nodes[via.index()].trusts(node)
}

fn format_down_nodes(env: &Environment<'_>, via: NodeId, nodes: impl Iterator<Item = NodeId>) -> Option<String> {
    let down: BTreeSet<NodeId> = nodes.filter(|&node| is_down(env, via, node)).collect();
    (!down.is_empty()).then(|| format_node_list(env, &down))
}

/// Returns whether fewer nodes than the replication factor would remain if `node` left. With per-region replication
/// factors, only the node's region counts.
fn would_leave_too_few_nodes(env: &Environment<'_>, placement: &Placement, node: NodeId) -> bool {
    let config = &env.shared.config;
    let regions = &env.shared.geography.regions;
    let is_in_scope = |other: NodeId| config.per_region.is_empty() || regions[other.index()] == regions[node.index()];
    let stays = |&&other: &&NodeId| other != node && !placement.leaving.contains(&other) && is_in_scope(other);
    let replication_factor = config.per_region.get(regions[node.index()] as usize).copied().unwrap_or(config.n.into());
    placement.ring.holders().contains(&node)
        && placement.ring.holders().iter().filter(stays).count() < replication_factor as usize
}

/// Returns a rejection reason if `via` cannot reach a majority of the members. This applies only to stores that commit
/// membership and schema changes through Raft (ScyllaDB).
pub(crate) fn missing_majority_reason(env: &Environment<'_>, placement: &Placement, via: NodeId) -> Option<String> {
    let members = placement.ring.members();
    let is_reachable =
        |node: NodeId| env.transport.network.reachable(Endpoint::node(via), Endpoint::node(node), GroupId(0));
    let votes = members.iter().filter(|&&node| !is_down(env, via, node) && is_reachable(node)).count();
    if env.config.node.membership.commands != AdminCommandPolicy::Queued || 2 * votes > members.len() {
        return None;
    }
    Some(format!("the command requires a majority of the {} members, but only {votes} can be reached", members.len()))
}

impl Script {
    /// Returns the reason why the store rejects a membership command issued at `via`; `None` if it accepts the command.
    pub fn rejection_reason(&mut self, env: &mut Environment<'_>, command: Admin, via: NodeId) -> Option<String> {
        let policy = env.config.node.membership.commands;
        self.cancel_abandoned_joins(env, command, via);
        if policy == AdminCommandPolicy::Forced {
            return None;
        }
        let placement = env.newest_placement()?;
        if let Some(reason) = missing_majority_reason(env, &placement, via) {
            return Some(reason);
        }
        let ring = &placement.ring;
        let joins_empty = env.config.node.transfer.joins == JoinMode::Empty;
        match (command, policy) {
            (Admin::Replace { old, .. }, _) => {
                (!is_down(env, via, old)).then(|| "the node to be replaced is still up".into())
            }
            // Removing a dead node is exempt from the checks below.
            (Admin::Leave(node), _) if is_down(env, via, node) || !ring.is_member(node) => None,
            (Admin::Join(node), _) if joins_empty || ring.is_member(node) => None,
            (_, AdminCommandPolicy::Queued | AdminCommandPolicy::Forced) => {
                let staying = ring.members().iter().copied().filter(|node| !placement.leaving.contains(node));
                format_down_nodes(env, via, staying).map(|down| format!("all members must be up; unavailable: {down}"))
            }
            (Admin::Join(_), AdminCommandPolicy::Checked) if !self.pending_changes.is_empty() => {
                Some("another node is joining or leaving".into())
            }
            (Admin::Join(node), AdminCommandPolicy::Checked) => {
                let moves = movement(ring, &env.shared.layout.latest().after_join(ring, node), ring.replicas());
                let sources = moves.iter().flat_map(|range_move| range_move.losers.iter().copied());
                format_down_nodes(env, via, sources)
                    .map(|down| format!("the new node needs ranges from unavailable nodes: {down}"))
            }
            (Admin::Leave(node), AdminCommandPolicy::Checked) if would_leave_too_few_nodes(env, &placement, node) => {
                Some("fewer nodes than the replication factor would remain".into())
            }
            (Admin::Leave(node), AdminCommandPolicy::Checked) => {
                let is_receiving = placement.step.as_ref().is_some_and(|step| step.gainers.contains(&node));
                is_receiving.then(|| "the leaving node is still receiving ranges".into())
            }
        }
    }

    /// Runs a cleanup on all running members before a leave, if `cleanup_before_leave` is set and a join came earlier.
    /// The leave may return ranges to nodes that lost them in that join, whose stale data would resurrect deleted
    /// values.
    pub fn clean_up_before_leave(&mut self, env: &mut Environment<'_>, command: Admin) {
        if env.config.node.transfer.cleanup_before_leave
            && matches!(command, Admin::Leave(node) if env.serving[node.index()])
            && self.commands.values().any(|earlier| matches!(earlier, (Admin::Join(_), true)))
        {
            for node in (0..env.node_count as u32).map(NodeId) {
                if env.serving[node.index()] && env.processes.is_up(node) {
                    env.dispatch(self, node, Input::Cleanup);
                }
            }
        }
    }

    /// Cancels the pending joins of unresponsive nodes that `via` has given up on, so that they do not block later
    /// membership changes.
    fn cancel_abandoned_joins(&mut self, env: &mut Environment<'_>, command: Admin, via: NodeId) {
        for change in self.pending_changes.keys().copied().collect::<Vec<u32>>() {
            if let ChangeKind::Join(node) = env.shared.changes.get(change).kind
                && command != Admin::Leave(node)
                && env.nodes[via.index()].has_given_up_on_joiner(&env.shared.config, env.now, node)
            {
                env.dispatch(self, via, Input::Admin(Admin::Leave(node)));
            }
        }
    }
}
