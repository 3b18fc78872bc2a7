//! The rules by which a store refuses a command to join, leave or replace a node (`membership.commands`), and
//! what it does before it carries one out.

use std::collections::BTreeSet;

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::node::outputs::Input;
use crate::protocol::admin::Admin;
use crate::protocol::config::{AdminCommandPolicy, JoinMode};
use crate::ring::{ChangeKind, Placement, movement};

use crate::cluster::environment::Environment;
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::script::Script;

/// Whether `node` counts as down for a command that is given at `via`: it has crashed, or `via` suspects it.
fn is_down(env: &Environment<'_>, via: NodeId, node: NodeId) -> bool {
    env.processes.is_down(node) || !env.nodes[via.index()].trusts(node)
}

fn any_down(env: &Environment<'_>, via: NodeId, nodes: impl Iterator<Item = NodeId>) -> Option<String> {
    let down: BTreeSet<NodeId> = nodes.filter(|&node| is_down(env, via, node)).collect();
    (!down.is_empty()).then(|| format_node_list(env, &down))
}

/// Whether fewer nodes than the replication factor would remain if `node` left. With replication factors per region,
/// only the node's region counts.
fn leaves_too_few(env: &Environment<'_>, placement: &Placement, node: NodeId) -> bool {
    let config = &env.shared.config;
    let regions = &env.shared.geography.regions;
    let is_in_scope = |other: NodeId| config.per_region.is_empty() || regions[other.index()] == regions[node.index()];
    let stays = |&&other: &&NodeId| other != node && !placement.leaving.contains(&other) && is_in_scope(other);
    let copies = config.per_region.get(regions[node.index()] as usize).copied().unwrap_or(config.n.into());
    placement.ring.holders().contains(&node) && placement.ring.holders().iter().filter(stays).count() < copies as usize
}

/// Returns the reason for a refusal if `via` cannot reach a majority of the members. This applies only to stores that
/// commit changes of membership and schema through Raft (ScyllaDB).
pub(crate) fn missing_majority_reason(env: &Environment<'_>, placement: &Placement, via: NodeId) -> Option<String> {
    let members = placement.ring.members();
    let is_reachable =
        |node: NodeId| env.transport.network.reachable(Endpoint::node(via), Endpoint::node(node), GroupId(0));
    let votes = members.iter().filter(|&&node| !is_down(env, via, node) && is_reachable(node)).count();
    if env.config.node.membership.commands != AdminCommandPolicy::Queued || 2 * votes > members.len() {
        return None;
    }
    Some(format!("it needs more than half of the {} members, and reaches {votes}", members.len()))
}

impl Script {
    /// Returns the reason why the store refuses a membership command that is given at `via`; `None` if it accepts the
    /// command.
    pub fn rejection_reason(&mut self, env: &mut Environment<'_>, command: Admin, via: NodeId) -> Option<String> {
        let rules = env.config.node.membership.commands;
        self.withdraw_forgotten(env, command, via);
        if rules == AdminCommandPolicy::Forced {
            return None;
        }
        let placement = env.newest_placement()?;
        if let Some(reason) = missing_majority_reason(env, &placement, via) {
            return Some(reason);
        }
        let ring = &placement.ring;
        let is_empty = env.config.node.transfer.joins == JoinMode::Empty;
        match (command, rules) {
            (Admin::Replace { old, .. }, _) => (!is_down(env, via, old)).then(|| "that node is alive".into()),
            // Removing a dead node is exempt from the checks below.
            (Admin::Leave(node), _) if is_down(env, via, node) || !ring.is_member(node) => None,
            (Admin::Join(node), _) if is_empty || ring.is_member(node) => None,
            (_, AdminCommandPolicy::Queued | AdminCommandPolicy::Forced) => {
                let staying = ring.members().iter().copied().filter(|node| !placement.leaving.contains(node));
                any_down(env, via, staying).map(|down| format!("all members must be up, and these are not: {down}"))
            }
            (Admin::Join(_), AdminCommandPolicy::Checked) if !self.pending_changes.is_empty() => {
                Some("another node is joining or leaving".into())
            }
            (Admin::Join(node), AdminCommandPolicy::Checked) => {
                let moves = movement(ring, &env.shared.layout.latest().after_join(ring, node), ring.replicas());
                let losers = moves.iter().flat_map(|moved| moved.losers.iter().copied());
                any_down(env, via, losers).map(|down| format!("it needs ranges from nodes that are not up: {down}"))
            }
            (Admin::Leave(node), AdminCommandPolicy::Checked) if leaves_too_few(env, &placement, node) => {
                Some("fewer nodes than copies would remain".into())
            }
            (Admin::Leave(node), AdminCommandPolicy::Checked) => {
                let gains = placement.step.as_ref().is_some_and(|step| step.gainers.contains(&node));
                gains.then(|| "that node is receiving ranges".into())
            }
        }
    }

    /// Runs a cleanup on all members before a leave, if the store does. The leave may give ranges back to the nodes that
    /// lost them by a join, whose old copies would resurrect deleted values.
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

    /// Cancels the pending joins of nodes that `via` has given up as unresponsive, so that they do not block later
    /// membership changes.
    fn withdraw_forgotten(&mut self, env: &mut Environment<'_>, command: Admin, via: NodeId) {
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
