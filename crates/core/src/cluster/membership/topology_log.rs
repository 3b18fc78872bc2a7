//! ScyllaDB's topology log, and the barriers of its topology coordinator (`topology_coordinator.cc`).
//!
//! Raft is not simulated. An entry needs a leader with a majority, and then reaches every node that is connected to one
//! that has it, at once. That also does the work of ScyllaDB's fence, by which a replica refuses the requests of a
//! coordinator with an older topology.
//!
//! ScyllaDB moves all reads to the new replicas before it stops writing to the old ones, which takes a few round trips.
//! Here both happen in the same instant. Either way, every read meets every acknowledged write.

use std::collections::{BTreeMap, BTreeSet};

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::change_plan::ChangePlan;
use crate::protocol::config::ReplacedNodePolicy;
use crate::protocol::membership_rules::Refusal;
use crate::ring::{ChangeKind, MemberStatus, View};

use crate::cluster::environment::Environment;
use crate::cluster::faults::processes::ProcessState;
use crate::cluster::membership::commands::{count_votes, is_connected, is_down, running_members};
use crate::cluster::membership::failures::Attempt;
use crate::cluster::membership::seed_discovery::RING_DELAY;
use crate::cluster::script::Script;

/// How often the first barrier checks whether the members' earlier requests have ended.
const DRAIN_POLL_INTERVAL: Span = Span::from_ms(10);

/// The committed entries, and the leader that commits them.
#[derive(Default)]
pub(crate) struct TopologyLog {
    /// `None` until the first commit.
    committed: Option<View>,
    leader: Option<NodeId>,
    /// The hash of the entries that wait in the inbox of each paused node.
    queued: BTreeMap<NodeId, u128>,
}

/// The progress of a change through its two barriers.
#[derive(Default)]
pub(crate) struct Barriers {
    /// When all participants knew the change. The first barrier waits for the requests that began until then.
    known_at: Option<SimTime>,
    /// When the last barrier found a participant down.
    failed_at: Option<SimTime>,
    /// The participants that have passed the last barrier.
    passed_by: BTreeSet<NodeId>,
}

impl TopologyLog {
    /// Returns a running member that reaches a majority, preferably the previous leader. Ignored nodes have no vote.
    pub(crate) fn leader(&mut self, env: &mut Environment<'_>, plan: &ChangePlan) -> Option<NodeId> {
        let needs_majority =
            env.config.node.membership_rules(plan.command).refusals.rule.contains(&Refusal::NoMajority);
        let mut candidates: Vec<NodeId> = running_members(env).filter(|node| !plan.skipped.contains(node)).collect();
        if let Some(index) = candidates.iter().position(|&node| Some(node) == self.leader) {
            candidates[..=index].rotate_right(1);
        }
        self.leader = candidates.into_iter().find(|&candidate| {
            let mut voters = env.node_placement(candidate).ring.members().to_vec();
            voters.retain(|voter| !plan.skipped.contains(voter));
            !needs_majority || 2 * count_votes(env, &voters, candidate) > voters.len()
        });
        self.leader
    }

    pub(crate) fn has_leader(&self) -> bool {
        self.leader.is_some()
    }
}

impl Script {
    /// Commits the change that `via` has just announced, unless `via` belongs to a separate ring.
    pub(crate) fn commit_announcement(&mut self, env: &mut Environment<'_>, via: NodeId) {
        let view = env.nodes[via.index()].view().clone();
        if env.shared.changes.initial_count() == 0 || view.contains(0) {
            self.commit(env, via, &view);
        }
    }

    /// Gives a new leader the committed entries, which it has in Raft, and commits `change` if only gossip has brought
    /// it there.
    pub(crate) fn catch_up(&mut self, env: &mut Environment<'_>, leader: NodeId, change: u32) {
        let view = env.nodes[leader.index()].view().clone();
        let is_current =
            |committed: &View| view.includes(committed) && committed.contains(change) == view.contains(change);
        if !self.supervisor.log.committed.as_ref().is_some_and(is_current) {
            self.commit(env, leader, &view);
        }
    }

    /// Appends the entries of `view` to the log, and replicates it from `leader`.
    pub(crate) fn commit(&mut self, env: &mut Environment<'_>, leader: NodeId, view: &View) {
        let committed = self.supervisor.log.committed.get_or_insert_with(View::empty);
        committed.merge_known(view, committed.difference(view));
        let committed = committed.clone();
        self.tell(env, leader, &committed);
        self.replicate_log(env);
    }

    /// Gives the committed entries to every node that is connected to a running node that has them.
    pub(crate) fn replicate_log(&mut self, env: &mut Environment<'_>) {
        let Some(committed) = self.supervisor.log.committed.clone() else { return };
        let followers = (0..env.node_count as u32).map(NodeId).filter(|&node| follows_log(env, &committed, node));
        let (mut informed, mut lagging): (Vec<NodeId>, Vec<NodeId>) =
            followers.partition(|node| env.nodes[node.index()].view().includes(&committed));
        informed.retain(|&node| env.processes.is_up(node));

        while let Some(sender) = informed.pop() {
            let reached: Vec<NodeId> = lagging.extract_if(.., |node| is_connected(env, sender, *node)).collect();
            for node in reached {
                if env.processes.state(node) == ProcessState::Up {
                    informed.push(node);
                } else if self.supervisor.log.queued.insert(node, committed.hash()) == Some(committed.hash()) {
                    continue;
                }
                self.tell(env, node, &committed);
            }
        }
    }

    /// Lets streaming begin once all participants know the change, and have ended the requests that began earlier.
    /// Those writes were not sent to the pending replicas, so the streams must carry them.
    pub(crate) fn try_first_barrier(&mut self, env: &mut Environment<'_>, attempt: &Attempt<'_>) {
        let Some(committed) = &self.supervisor.log.committed else { return };
        let is_informed = |node: NodeId| env.nodes[node.index()].view().includes(committed);
        if !attempt.participants().all(|node| responds(env, attempt.decider, node) && is_informed(node)) {
            return;
        }
        let barriers = &mut self.supervisor.changes.entry(attempt.step.change).or_default().barriers;
        let known_at = *barriers.known_at.get_or_insert(env.now);
        if attempt.participants().any(|node| env.nodes[node.index()].has_unanswered_request_since(known_at)) {
            return self.schedule_review(env, DRAIN_POLL_INTERVAL);
        }
        let mut view = env.nodes[attempt.decider.index()].view().clone();
        view.insert(env.shared.changes.announce(env.now, ChangeKind::Barrier { to: attempt.step.to }, true));
        self.commit(env, attempt.decider, &view);
    }

    /// Returns whether all participants can switch to the new ring. If one is down, the others switch without it after
    /// the ring delay.
    pub(crate) fn passes_last_barrier(&mut self, env: &Environment<'_>, attempt: &Attempt<'_>) -> bool {
        let barriers = &mut self.supervisor.changes.entry(attempt.step.change).or_default().barriers;
        barriers.passed_by.extend(attempt.participants().filter(|&node| responds(env, attempt.decider, node)));
        if let Some(failed_at) = barriers.failed_at {
            return env.now.since(failed_at) >= RING_DELAY;
        }
        let silent: Vec<NodeId> =
            attempt.participants().filter(|&node| !responds(env, attempt.decider, node)).collect();
        if !silent.is_empty() && silent.iter().all(|&node| is_down(env, attempt.decider, node)) {
            barriers.failed_at = Some(env.now);
        }
        silent.is_empty()
    }

    /// Switches the nodes that passed the last barrier, but have been cut off since. In ScyllaDB they already read from
    /// the new replicas.
    pub(crate) fn switch_cut_off_nodes(&mut self, env: &mut Environment<'_>, barriers: &Barriers, view: &View) {
        for &node in &barriers.passed_by {
            if env.processes.is_up(node) {
                self.tell(env, node, view);
            }
        }
    }
}

fn responds(env: &Environment<'_>, leader: NodeId, node: NodeId) -> bool {
    env.processes.is_up(node) && is_connected(env, leader, node)
}

/// Returns whether `node` has a process that receives the log: it is or was a member, and is not banned.
fn follows_log(env: &Environment<'_>, committed: &View, node: NodeId) -> bool {
    let bans = env.config.node.membership.replaced_nodes == ReplacedNodePolicy::Banned;
    let is_admitted = match env.shared.changes.member_status(committed, node) {
        MemberStatus::Unknown => false,
        MemberStatus::Member | MemberStatus::Left(_) => true,
        MemberStatus::Replaced(_) => !bans || env.serving[node.index()],
    };
    is_admitted && !env.processes.is_down(node)
}
