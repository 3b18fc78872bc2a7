//! The rules by which a store rejects a join, leave or replace command (`membership.commands`), and the preparations
//! that it makes before executing one.

use std::collections::BTreeSet;

use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::node::outputs::Input;
use crate::protocol::admin::Admin;
use crate::protocol::config::JoinMode;
use crate::protocol::membership_rules::{Command, Refusal};
use crate::ring::{ChangeKind, Placement, movement};

use crate::cluster::environment::Environment;
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::script::Script;

/// Returns whether `node` counts as down for a command issued at `via`: it has crashed, or `via` suspects it.
pub(crate) fn is_down(env: &Environment<'_>, via: NodeId, node: NodeId) -> bool {
    env.processes.is_down(node) || !env.nodes[via.index()].trusts(node)
}

/// Returns whether `node` has not crashed, and some other running member does not suspect it.
pub(crate) fn is_up_to_a_member(env: &Environment<'_>, node: NodeId) -> bool {
    running_members(env).any(|member| member != node && !is_down(env, member, node))
}

pub(crate) fn running_members(env: &Environment<'_>) -> impl Iterator<Item = NodeId> {
    (0..env.node_count as u32).map(NodeId).filter(|&node| env.serving[node.index()] && env.processes.is_up(node))
}

/// Returns whether no network partition separates two nodes.
pub(crate) fn is_connected(env: &Environment<'_>, from: NodeId, to: NodeId) -> bool {
    env.transport.network.reachable(Endpoint::node(from), Endpoint::node(to), GroupId(0))
}

/// Counts the `voters` that are up, and that `via` can reach.
pub(crate) fn count_votes(env: &Environment<'_>, voters: &[NodeId], via: NodeId) -> usize {
    voters.iter().filter(|&&node| !is_down(env, via, node) && is_connected(env, via, node)).count()
}

/// Returns the store's command for a step's command at `via`.
pub(crate) fn classify(env: &Environment<'_>, admin: Admin, via: NodeId) -> Command {
    match admin {
        Admin::Join(_) => Command::Join,
        Admin::Leave(node) if is_down(env, via, node) => Command::Removal,
        Admin::Leave(_) => Command::Decommission,
        Admin::Replace { .. } => Command::Replacement,
    }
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

/// Returns a rejection reason if `via` cannot reach a majority of the members, which Raft needs to commit a change.
pub(crate) fn missing_majority_reason(env: &Environment<'_>, placement: &Placement, via: NodeId) -> Option<String> {
    let members = placement.ring.members();
    let votes = count_votes(env, members, via);
    if 2 * votes > members.len() {
        return None;
    }
    Some(format!("the command requires a majority of the {} members, but only {votes} can be reached", members.len()))
}

/// Returns whether the store refuses to start `new` as a replacement because it is a seed. Unsupervised changes are
/// exempt: they include the replacements of `failures`, which are never repeated.
pub(crate) fn refuses_seed(env: &Environment<'_>, new: NodeId) -> bool {
    env.config.node.membership_rules(Command::Replacement).refusals.rule.contains(&Refusal::NewNodeIsSeed)
        && env.shared.changes.is_supervised
        && env.config.node.membership.seeds.contains(&new)
}

/// A membership command that has reached a node.
pub(crate) struct Request {
    pub admin: Admin,
    pub command: Command,
    pub via: NodeId,
    /// Whether the command has waited since it started, as a replacement does.
    pub has_waited: bool,
    /// The dead nodes that take no part in the change.
    pub skipped: BTreeSet<NodeId>,
}

impl Script {
    /// Returns the node that receives a leave whose step names none: the leaver or, if it is dead to the cluster or
    /// paused, the first other running member that would not refuse it.
    pub(crate) fn leave_recipient(&self, env: &Environment<'_>, leaver: NodeId) -> NodeId {
        if env.serving[leaver.index()] && env.processes.is_up(leaver) && is_up_to_a_member(env, leaver) {
            return leaver;
        }
        let refusals = env.config.node.membership_rules(Command::Removal).refusals.rule;
        let would_refuse =
            |&member: &NodeId| refusals.contains(&Refusal::RemovalInProgress) && self.runs_removal(env, member);
        running_members(env).filter(|&member| member != leaver).min_by_key(would_refuse).unwrap_or(leaver)
    }

    fn runs_removal(&self, env: &Environment<'_>, node: NodeId) -> bool {
        let mut plans = self.pending_changes.keys().filter_map(|change| env.shared.plans.get(change));
        plans.any(|plan| plan.command == Command::Removal && plan.runner == node)
    }

    /// Returns whether the store refuses a replacement that starts now, because another change is pending. Unsupervised
    /// changes do not count: they include the replacements of `failures`, which are never repeated.
    pub(crate) fn refuses_to_start_replacement(&self, env: &Environment<'_>) -> bool {
        let refusals = env.config.node.membership_rules(Command::Replacement).refusals.rule;
        refusals.contains(&Refusal::ChangePendingAtStart)
            && env.shared.changes.is_supervised
            && !self.pending_changes.is_empty()
    }

    /// Returns the reason why the store rejects a membership command; `None` if it accepts the command.
    pub(crate) fn rejection_reason(&mut self, env: &mut Environment<'_>, request: &Request) -> Option<String> {
        self.cancel_abandoned_joins(env, request.admin, request.via);
        let refusals = env.config.node.membership_rules(request.command).refusals.rule;
        if refusals.is_empty() {
            return None;
        }
        let placement = env.newest_placement()?;
        let moves_no_data = match request.admin {
            Admin::Join(node) => env.config.node.transfer.joins == JoinMode::Empty || placement.ring.is_member(node),
            Admin::Leave(node) => !placement.ring.is_member(node),
            Admin::Replace { .. } => false,
        };
        let mut applicable = refusals.iter().filter(|&&refusal| refusal == Refusal::NoMajority || !moves_no_data);
        applicable.find_map(|&refusal| self.check_refusal(env, &placement, request, refusal))
    }

    /// Returns the reason for a rejection if the condition `refusal` holds.
    fn check_refusal(
        &self,
        env: &Environment<'_>,
        placement: &Placement,
        request: &Request,
        refusal: Refusal,
    ) -> Option<String> {
        let ring = &placement.ring;
        let via = request.via;
        let (Admin::Join(node) | Admin::Leave(node) | Admin::Replace { old: node, .. }) = request.admin;
        match refusal {
            Refusal::NoMajority => missing_majority_reason(env, placement, via),
            Refusal::OtherChangePending => {
                (!self.pending_changes.is_empty()).then(|| "another node is joining or leaving".into())
            }
            Refusal::ChangePendingAtStart => (!request.has_waited && self.refuses_to_start_replacement(env))
                .then(|| "another node is joining, leaving or being replaced".into()),
            Refusal::RemovalInProgress => self
                .runs_removal(env, via)
                .then(|| format!("{} is already running a removal", env.config.node_names[via.index()])),
            Refusal::SourceDown => {
                let moves = movement(ring, &env.shared.layout.latest().after_join(ring, node), ring.replicas());
                let sources = moves.iter().flat_map(|range_move| range_move.losers.iter().copied());
                let down = format_down_nodes(env, via, sources)?;
                Some(format!("the new node needs ranges from unavailable nodes: {down}"))
            }
            Refusal::TooFewNodesRemain => would_leave_too_few_nodes(env, placement, node)
                .then(|| "fewer nodes than the replication factor would remain".into()),
            Refusal::LeaverIsReceiving => {
                let is_receiving = placement.step.as_ref().is_some_and(|step| step.gainers.contains(&node));
                is_receiving.then(|| "the leaving node is still receiving ranges".into())
            }
            Refusal::OldNodeIsUp => (!is_down(env, via, node)).then(|| "the node to be replaced is still up".into()),
            Refusal::NewNodeIsSeed => matches!(request.admin, Admin::Replace { new, .. } if refuses_seed(env, new))
                .then(|| "the new node is a seed, so it would not stream any data".into()),
            Refusal::MemberDown => {
                let is_needed = |node: &NodeId| !placement.leaving.contains(node) && !request.skipped.contains(node);
                let down = format_down_nodes(env, via, ring.members().iter().copied().filter(is_needed))?;
                Some(match request.command {
                    Command::Join | Command::Decommission => format!("all members must be up; unavailable: {down}"),
                    Command::Removal | Command::Replacement => format!(
                        "all other members must be up, or listed in the step's `ignore_dead_nodes`; unavailable: {down}"
                    ),
                })
            }
        }
    }

    /// Runs a cleanup on all running members before a leave, if `cleanup_before_leave` is set and a join came earlier.
    /// The leave may return ranges to nodes that lost them in that join, whose stale data would resurrect deleted
    /// values.
    pub(crate) fn clean_up_before_leave(&mut self, env: &mut Environment<'_>, command: Admin) {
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
                if env.shared.changes.is_supervised {
                    self.abort_change(env, change, via);
                } else {
                    env.dispatch(self, via, Input::Admin(Admin::Leave(node)));
                }
            }
        }
    }
}
