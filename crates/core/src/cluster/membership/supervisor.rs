//! Decides when a membership change completes or fails under a store's rules (`protocol::membership_rules`).
//!
//! In the stores, one node makes that decision: the node that runs Cassandra's command, or ScyllaDB's topology
//! coordinator. It depends on broken streams and on Raft, which nodes do not simulate, so the simulator decides on that
//! node's behalf. The decision is an entry of the change log. `failures` has the conditions that fail a change, and
//! `topology_log` what is specific to ScyllaDB.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::commands::{Request, is_connected, is_down, running_members};
use crate::cluster::membership::failures::{Attempt, Cause};
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::membership::topology_log::{Barriers, TopologyLog};
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::Script;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::change_plan::ChangePlan;
use crate::node::outputs::Input;
use crate::protocol::admin::Admin;
use crate::protocol::membership_rules::{Announcer, Command, DownNodes, Failure, Switch};
use crate::ring::{ChangeKind, RingTransition, View};

/// How often pending changes are reviewed, in addition to when a view or a connection changes.
const REVIEW_EVERY: Span = Span::from_secs(1);

/// The supervised changes of a run.
#[derive(Default)]
pub(crate) struct Supervisor {
    /// The changes that may still need a decision, by number.
    pub changes: BTreeMap<u32, Progress>,
    /// The nodes that commands have declared dead. ScyllaDB ignores them in later removals and replacements too.
    ignored: BTreeSet<NodeId>,
    next_review_at: Option<SimTime>,
    pub log: TopologyLog,
}

/// The progress of one supervised change.
#[derive(Default)]
pub(crate) struct Progress {
    /// The start of streaming at which the peers were last checked. A restart of the runner makes a new start.
    checked_start: Option<SimTime>,
    pub barriers: Barriers,
}

impl Script {
    /// Returns the nodes that take no part in a command issued at `via`. `ignored` is the step's list of dead nodes.
    pub(crate) fn skipped_nodes(
        &self,
        env: &Environment<'_>,
        (admin, command): (Admin, Command),
        via: NodeId,
        ignored: &[NodeId],
    ) -> BTreeSet<NodeId> {
        let ignores_all = env.config.node.membership.commands.safeguards().ignores_dead_members.rule;
        let nodes = (0..env.node_count as u32).map(NodeId);
        let down = nodes.filter(|&node| env.serving[node.index()] && is_down(env, via, node));
        let mut skipped = BTreeSet::from_iter(dead_node(admin, command));
        match env.config.node.membership_rules(command).down_nodes.rule {
            DownNodes::Needed | DownNodes::Awaited => {}
            DownNodes::Skipped => skipped.extend(down),
            DownNodes::SkippedIfIgnored => {
                skipped.extend(ignored);
                skipped.extend(down.filter(|node| ignores_all || self.supervisor.ignored.contains(node)));
            }
        }
        skipped
    }

    /// Tells `via` of the failed changes of a command's nodes. The operator knows of them, and may retry at once.
    pub(crate) fn recall_failures(&mut self, env: &mut Environment<'_>, admin: Admin, via: NodeId) {
        let mut view = View::empty();
        for node in admin.change().nodes() {
            for abort in env.shared.changes.aborts_of_node(node) {
                view.insert(abort);
            }
        }
        self.tell(env, via, &view);
    }

    /// Records the plan of the change that `via` is about to announce.
    pub(crate) fn plan_change(
        &mut self,
        env: &mut Environment<'_>,
        Request { admin, command, via, skipped, .. }: Request,
    ) {
        let kind = admin.change();
        let rules = env.config.node.membership_rules(command);
        let runner = match rules.announcer.rule {
            Announcer::AnyMember => None,
            Announcer::NewNode => kind.added_node(),
            Announcer::Leaver => kind.removed_node(),
        };
        let plan = ChangePlan { command, sources: rules.sources.rule, runner: runner.unwrap_or(via), skipped };
        env.shared.plans.insert(env.shared.changes.len(), plan);
    }

    /// Starts to supervise a change that `via` has announced.
    pub(crate) fn supervise(&mut self, env: &mut Environment<'_>, change: u32, admin: Admin, via: NodeId) {
        let plan = env.shared.plans[&change].clone();
        let rules = env.config.node.membership_rules(plan.command);
        if rules.can_ignore_nodes() {
            self.supervisor.ignored.clone_from(&plan.skipped);
        }
        let earlier_changes: Vec<u32> = self.pending_changes.keys().copied().filter(|&other| other < change).collect();
        for earlier in earlier_changes {
            let new_node = env.shared.changes.get(earlier).kind.added_node();
            if new_node.is_some() && new_node == admin.change().removed_node() {
                self.abort_change(env, earlier, via);
            } else if let Some(earlier_plan) = env.shared.plans.get_mut(&earlier)
                && env.config.node.membership_rules(earlier_plan.command).down_nodes.rule != DownNodes::Needed
            {
                // The earlier change would wait forever for a node that is now declared dead.
                earlier_plan.skipped.extend(dead_node(admin, plan.command));
            }
        }
        if rules.switch.rule == Switch::Barriers {
            self.commit_announcement(env, via);
        }
    }

    /// Reviews the changes that are pending in the new view of `node`. That can include a completed change, if it was
    /// completed without knowledge of another one.
    pub(crate) fn review_after_view_change(&mut self, env: &mut Environment<'_>, node: NodeId) {
        if env.shared.plans.is_empty() || env.shared.keys.is_empty() {
            return;
        }
        for &change in &env.node_placement(node).pending {
            self.supervisor.changes.entry(change).or_default();
        }
        self.schedule_review(env, Span::ZERO);
    }

    /// Schedules a review after `delay`, unless no change is pending or an earlier review is scheduled.
    pub(crate) fn schedule_review(&mut self, env: &mut Environment<'_>, delay: Span) {
        let due = env.now + delay;
        if !self.supervisor.changes.is_empty() && self.supervisor.next_review_at.is_none_or(|next| due < next) {
            self.supervisor.next_review_at = Some(due);
            env.schedule(delay, Event::ReviewChanges);
        }
    }

    /// Handles an [`Event::ReviewChanges`], unless an earlier review has superseded it.
    pub(crate) fn on_review_due(&mut self, env: &mut Environment<'_>) {
        if self.supervisor.next_review_at.take_if(|next| *next == env.now).is_some() {
            self.review_changes(env);
        }
    }

    /// Completes or fails each supervised change whose time has come.
    #[cold]
    pub(crate) fn review_changes(&mut self, env: &mut Environment<'_>) {
        for change in self.supervisor.changes.keys().copied().collect::<Vec<u32>>() {
            self.review_change(env, change);
        }
        self.schedule_review(env, REVIEW_EVERY);
    }

    fn review_change(&mut self, env: &mut Environment<'_>, change: u32) {
        if env.shared.changes.is_aborted(change) {
            self.supervisor.changes.remove(&change);
            return;
        }
        let plan = env.shared.plans[&change].clone();
        let rules = env.config.node.membership_rules(plan.command);
        let has_barriers = rules.switch.rule == Switch::Barriers;
        let decider = if has_barriers { self.supervisor.log.leader(env, &plan) } else { Some(runner(env, &plan)) };
        let Some(decider) = decider else { return };
        // This failure needs no running decider, and applies even before the change's turn.
        if rules.failures.rule.contains(&Failure::LeaverCrashes)
            && env.processes.is_down(plan.runner)
            && self.fail_change(env, change, decider, &Cause { failure: Failure::LeaverCrashes, node: plan.runner })
        {
            return;
        }
        if has_barriers {
            self.catch_up(env, decider, change);
        }

        if !env.nodes[decider.index()].view().contains(change) {
            return;
        }
        let placement = env.node_placement(decider);
        if !placement.pending.contains(&change) {
            self.supervisor.changes.remove(&change);
        } else if let Some(step) = placement.step.as_ref().filter(|step| step.change == change)
            && env.processes.is_up(decider)
        {
            self.advance_change(env, step, &plan, decider);
        }
    }

    /// Fails or completes the change in progress, or passes its next barrier, if the time for that has come.
    fn advance_change(&mut self, env: &mut Environment<'_>, step: &RingTransition, plan: &ChangePlan, decider: NodeId) {
        let rules = env.config.node.membership_rules(plan.command);
        let has_barriers = rules.switch.rule == Switch::Barriers;
        let start = env.nodes[decider.index()].transfers().streaming_start_of(step);
        let is_streaming = if has_barriers {
            env.shared.changes.has_passed_barrier(env.nodes[decider.index()].view(), step.to)
        } else {
            start.is_some_and(|start| start <= env.now)
        };
        let progress = self.supervisor.changes.entry(step.change).or_default();
        let has_just_begun = is_streaming && std::mem::replace(&mut progress.checked_start, start) != start;

        let attempt = Attempt { step, plan, decider, is_streaming, has_just_begun };
        let cause = rules.failures.rule.iter().find_map(|&failure| attempt.detect(env, failure));
        if let Some(cause) = cause
            && self.fail_change(env, step.change, decider, &cause)
        {
            return;
        }

        if is_streaming {
            let has_all_data = attempt.unready_receivers(env).next().is_none();
            if has_all_data && (!has_barriers || self.passes_last_barrier(env, &attempt)) {
                self.complete_change(env, &attempt);
            }
        } else if has_barriers {
            self.try_first_barrier(env, &attempt);
        } else if let Some(start) = start {
            self.schedule_review(env, start - env.now);
        }
    }

    fn complete_change(&mut self, env: &mut Environment<'_>, attempt: &Attempt<'_>) {
        let Attempt { step, plan, decider, .. } = *attempt;
        let mut view = env.nodes[decider.index()].view().clone();
        let mut skipped = BTreeSet::new();
        for &receiver in &step.gainers {
            match env.shared.changes.ready_entry(step.to, receiver) {
                Some(ready) => _ = view.insert(ready),
                None => _ = skipped.insert(receiver),
            }
        }
        if let Some(&move_index) = self.pending_changes.get(&step.change)
            && !skipped.is_empty()
        {
            let notice = format!(
                "the change completed without waiting for {} to receive ranges",
                format_node_list(env, &skipped)
            );
            self.add_notice(env.config, NoticeKind::StepEvent, self.moves[move_index].step, &notice);
        }
        view.insert(env.shared.changes.announce(env.now, ChangeKind::Complete { to: step.to }, true));
        let progress = self.supervisor.changes.remove(&step.change).unwrap_or_default();
        self.publish(env, plan.command, decider, &view);
        self.switch_cut_off_nodes(env, &progress.barriers, &view);

        // A real leaver keeps gossiping for 30 s before its command returns. A script may stop it as soon as the step
        // ends, so its first round of gossip is immediate.
        let peer = running_members(env).find(|&member| is_connected(env, decider, member));
        if let Some(peer) = peer
            && plan.command == Command::Decommission
        {
            self.tell(env, peer, &view);
        }
    }

    /// Ends a change without effect. Returns false if some node has completed it, or no node is running.
    fn fail_change(&mut self, env: &mut Environment<'_>, change: u32, decider: NodeId, cause: &Cause) -> bool {
        let announcer = if env.processes.is_up(decider) { Some(decider) } else { running_members(env).next() };
        let Some(announcer) = announcer else { return false };
        let Some(move_index) = self.pending_changes.remove(&change) else { return false };
        let step = self.moves[move_index].step;
        self.abort_change(env, change, announcer);
        self.record_failure(env, step, self.commands[&change].0, cause);
        true
    }

    /// Withdraws a change, starting from the view of `announcer`.
    pub(crate) fn abort_change(&mut self, env: &mut Environment<'_>, change: u32, announcer: NodeId) {
        if env.shared.changes.is_aborted(change) {
            return;
        }
        let mut view = env.nodes[announcer.index()].view().clone();
        view.insert(change);
        view.insert(env.shared.changes.announce(env.now, ChangeKind::Abort { change }, true));
        self.publish(env, env.shared.plans[&change].command, announcer, &view);
    }

    /// Makes a decision known: to the node that made it or, through ScyllaDB's log, to all nodes.
    fn publish(&mut self, env: &mut Environment<'_>, command: Command, decider: NodeId, view: &View) {
        match env.config.node.membership_rules(command).switch.rule {
            Switch::Barriers => self.commit(env, decider, view),
            Switch::AnnouncerGossips | Switch::ReceiversGossip => self.tell(env, decider, view),
        }
    }

    /// Adds the entries of `view` to the view of `node`, which must not be down.
    pub(crate) fn tell(&mut self, env: &mut Environment<'_>, node: NodeId, view: &View) {
        if !env.nodes[node.index()].view().includes(view) {
            env.end_quiescence();
            env.dispatch_when_running(self, node, Input::Learn(Box::new(view.clone())));
        }
    }
}

/// Returns the node that a command declares dead.
fn dead_node(admin: Admin, command: Command) -> Option<NodeId> {
    match command {
        Command::Join | Command::Decommission => None,
        Command::Removal | Command::Replacement => admin.change().removed_node(),
    }
}

/// Returns the node that runs a command. If any member can run it, another takes over from one that has crashed.
fn runner(env: &Environment<'_>, plan: &ChangePlan) -> NodeId {
    let is_movable = env.config.node.membership_rules(plan.command).announcer.rule == Announcer::AnyMember;
    if is_movable && (env.processes.is_down(plan.runner) || !env.serving[plan.runner.index()]) {
        running_members(env).find(|member| !plan.skipped.contains(member)).unwrap_or(plan.runner)
    } else {
        plan.runner
    }
}
