//! Detects the conditions that fail a supervised membership change.

use std::collections::BTreeSet;

use crate::cluster::environment::Environment;
use crate::cluster::membership::commands::{is_down, is_up_to_a_member};
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::Script;
use crate::kernel::ids::NodeId;
use crate::node::change_plan::ChangePlan;
use crate::protocol::admin::Admin;
use crate::protocol::membership_rules::Failure;
use crate::ring::{ChangeKind, RingTransition};

/// The change in progress, as the node that decides on it sees it.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    pub step: &'a RingTransition,
    pub plan: &'a ChangePlan,
    pub decider: NodeId,
    pub is_streaming: bool,
    /// Whether this is the first review since the decider began to stream.
    pub has_just_begun: bool,
}

/// An unfinished stream.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Stream {
    source: NodeId,
    receiver: NodeId,
}

impl Attempt<'_> {
    /// Returns the receivers that the change still waits for.
    pub(crate) fn unready_receivers(&self, env: &Environment<'_>) -> impl Iterator<Item = NodeId> {
        let receivers = env.shared.receivers(self.step).into_iter().filter(|node| !self.plan.skipped.contains(node));
        receivers.filter(|&node| env.shared.changes.ready_entry(self.step.to, node).is_none())
    }

    /// Returns the nodes that must pass a barrier: all members and receivers that are not ignored.
    pub(crate) fn participants(&self) -> impl Iterator<Item = NodeId> {
        let members = self.step.before.iter().flat_map(|ring| ring.members());
        members.chain(&self.step.gainers).copied().filter(|node| !self.plan.skipped.contains(node))
    }

    /// Returns the cause if the condition `failure` holds.
    pub(crate) fn detect(&self, env: &Environment<'_>, failure: Failure) -> Option<Cause> {
        let suspects = |node: NodeId, peer: NodeId| env.processes.is_up(node) && !env.nodes[node.index()].trusts(peer);
        let has_crashed = |node: &NodeId| env.processes.is_down(*node);
        let node = match (failure, self.is_streaming) {
            (Failure::OtherRack, _) => self.replacement_in_other_rack(env),
            (Failure::AloneInRegion, _) => self.only_node_of_region(env),
            (Failure::LeaverCrashes, _) => Some(self.plan.runner).filter(has_crashed),
            (Failure::BarrierFails, false) => self.participants().find(|&node| is_down(env, self.decider, node)),
            (Failure::BarrierFails, true) | (_, false) => None,
            (Failure::OldNodeReturns, true) if self.unready_receivers(env).next().is_none() => {
                let old = env.shared.changes.get(self.step.change).kind.removed_node();
                old.filter(|&old| is_up_to_a_member(env, old))
            }
            (Failure::ReceiverCrashes, true) => self.unready_receivers(env).find(has_crashed),
            (Failure::SourceCrashes, true) => self.streams(env).iter().map(|stream| stream.source).find(has_crashed),
            (Failure::PeerDownAtStart, true) if self.has_just_begun => {
                let mut peers = self.streams(env).into_iter().flat_map(|stream| [stream.source, stream.receiver]);
                peers.find(|&peer| suspects(self.decider, peer))
            }
            (Failure::NoSource, true) if self.has_just_begun => self.replica_of_dead_range(env),
            (Failure::OldNodeReturns | Failure::PeerDownAtStart | Failure::NoSource, true) => None,
            (Failure::PeerMarkedDown, true) => {
                let mut watches = self.streams(env).into_iter().flat_map(|Stream { source, receiver }| {
                    [(self.decider, source), (self.decider, receiver), (receiver, source), (source, receiver)]
                });
                watches.find(|&(observer, peer)| suspects(observer, peer)).map(|(_, peer)| peer)
            }
        };
        Some(Cause { failure, node: node? })
    }

    fn replacement_in_other_rack(&self, env: &Environment<'_>) -> Option<NodeId> {
        let ChangeKind::Replace { old, new } = env.shared.changes.get(self.step.change).kind else { return None };
        let nodes = &env.shared.layout.config().nodes;
        let location = |node: NodeId| (nodes[node.index()].region, nodes[node.index()].rack);
        (location(old) != location(new)).then_some(new)
    }

    /// Returns the node that joins or leaves, if it moves replicas and no other node of its region holds any.
    fn only_node_of_region(&self, env: &Environment<'_>) -> Option<NodeId> {
        let (node, moving, others) = match env.shared.changes.get(self.step.change).kind {
            ChangeKind::Join(node) => (node, &self.step.gainers, self.step.before.as_ref()?),
            ChangeKind::Leave(node) => (node, &self.step.losers, self.step.after.as_ref()?),
            _ => return None,
        };
        let regions = &env.shared.geography.regions;
        let is_alone = others.holders().iter().all(|other| regions[other.index()] != regions[node.index()]);
        (is_alone && moving.contains(&node) && !env.shared.config.per_region.is_empty()).then_some(node)
    }

    /// Returns a replica, other than the old node, of a moving range whose replicas are all down.
    fn replica_of_dead_range(&self, env: &Environment<'_>) -> Option<NodeId> {
        let before = self.step.before.as_ref()?;
        let ranges = self.step.moves.iter().map(|moved| before.replicas_of(moved.segment, before.replicas()));
        let dead = ranges.filter(|owners| owners.iter().all(|&owner| is_down(env, self.decider, owner)));
        dead.flatten().copied().find(|owner| !self.plan.skipped.contains(owner))
    }

    fn streams(&self, env: &Environment<'_>) -> BTreeSet<Stream> {
        let mut streams = BTreeSet::new();
        for receiver in self.unready_receivers(env) {
            let sources = env.nodes[receiver.index()].transfers().unfinished_sources(&env.shared, receiver, self.step);
            streams.extend(sources.into_iter().map(|source| Stream { source, receiver }));
        }
        streams
    }
}

/// Why a change has failed.
pub(crate) struct Cause {
    pub failure: Failure,
    pub node: NodeId,
}

impl Cause {
    fn describe(&self, names: &[String]) -> String {
        let node = &names[self.node.index()];
        match self.failure {
            Failure::OtherRack => format!("{node} is in another rack or region"),
            Failure::AloneInRegion => format!("{node} is the only node of a region that has a replication factor"),
            Failure::NoSource => format!("{node} and all other replicas of a range were down"),
            Failure::LeaverCrashes => format!("{node} crashed"),
            Failure::BarrierFails => format!("{node} was down before streaming began"),
            Failure::OldNodeReturns => format!("{node} is up again"),
            Failure::ReceiverCrashes => format!("its streaming receiver {node} crashed"),
            Failure::SourceCrashes => format!("its streaming source {node} crashed"),
            Failure::PeerDownAtStart => format!("{node} was marked down when streaming began"),
            Failure::PeerMarkedDown => format!("{node} was marked down during streaming"),
        }
    }
}

impl Script {
    /// Ends the step of a failed command with a notice. Its move gets no end time, or the failure would be measured as
    /// a quick change.
    pub(crate) fn record_failure(&mut self, env: &mut Environment<'_>, step: u32, command: Admin, cause: &Cause) {
        let action = match command {
            Admin::Join(_) => "join",
            Admin::Leave(_) => "leave",
            Admin::Replace { .. } => "replace",
        };
        let field = match (command, cause.failure) {
            (Admin::Join(_), Failure::SourceCrashes) => "cluster.transfer.source_crash_fails_join",
            _ => "cluster.membership.rules",
        };
        let reason = cause.describe(&env.config.node_names);
        let description = command.described_as(self.removals.contains(&step), &env.config.node_names);
        let advice = match cause.failure {
            Failure::OtherRack => "put both nodes in the same rack in `cluster.nodes`".into(),
            Failure::AloneInRegion => "keep that factor at 0 during the change, and set it with `replicate`".into(),
            _ => format!("add another `{action}` step to retry"),
        };
        let notice = format!("{description} failed because {reason}; {advice} (`{field}`)");
        self.add_notice(env.config, NoticeKind::StepRefused, step, &notice);
        self.failed_changes.push(step);
        self.finish_command(env, step);
    }
}
