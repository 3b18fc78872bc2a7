//! Script steps that do not take effect immediately.
//!
//! A graceful shutdown first drains in-flight requests, a replacement waits to confirm that the old node stays silent,
//! a new node may have to wait for a seed, and Riak's commands wait for all members.

use std::collections::BTreeSet;

use crate::cluster::config::{Action, Fault, RunConfig, WindowSpan};
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::commands;
use crate::cluster::membership::commands::{classify, is_connected};
use crate::cluster::membership::seed_discovery::{
    Discovery, discover, discover_for_replacement, record_failed_attempt, seeker,
};
use crate::cluster::script::Script;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::admin::Admin;
use crate::protocol::membership_rules::DownNodes;

/// How often a draining node checks for in-flight requests (from Cassandra's `Server.close`).
const DRAIN_POLL_INTERVAL: Span = Span::from_ms(100);

/// How often a command checks whether the members that it waits for are back.
const MEMBER_POLL_INTERVAL: Span = Span::from_secs(1);

/// One repetition of a script step that has started but not yet taken effect.
#[derive(Clone, Copy)]
pub(crate) struct PendingStep {
    pub step: u32,
    pub round: u32,
    pub started_at: SimTime,
    /// The duration of the step's fault, measured from `started_at`.
    pub fault_duration: Option<Span>,
}

impl PendingStep {
    /// Returns the nodes that this step shuts down gracefully.
    pub(crate) fn nodes_to_drain<'c>(&self, config: &'c RunConfig) -> &'c [NodeId] {
        match &config.steps[self.step as usize].action {
            Action::Fault(Fault::Crash { nodes, announced: true, .. }) => nodes,
            _ => &[],
        }
    }

    /// Returns the unreachable members that this command waits for, if the store needs all members to agree on the
    /// ring. A node that a command removes counts as marked down.
    pub(crate) fn awaited_members(&self, env: &Environment<'_>, script: &Script) -> BTreeSet<NodeId> {
        let Some((command, via)) = self.command_that_awaits_members(env) else { return BTreeSet::new() };
        let waiting = script.deferred.iter().filter_map(|other| Some(other.command_that_awaits_members(env)?.0));
        let announced = script.pending_changes.keys().map(|change| script.commands[change].0);
        let commands = waiting.chain(announced).chain([command]);
        let removed: Vec<NodeId> = commands.filter_map(|command| command.change().removed_node()).collect();
        let members = (0..env.node_count as u32).map(NodeId).filter(|node| env.serving[node.index()]);
        let is_reachable = |node: NodeId| env.processes.is_up(node) && is_connected(env, via, node);
        members.filter(|&node| !is_reachable(node) && !removed.contains(&node)).collect()
    }

    fn command_that_awaits_members(&self, env: &Environment<'_>) -> Option<(Admin, NodeId)> {
        let Action::Admin { command, via, .. } = env.config.steps[self.step as usize].action else { return None };
        let rules = env.config.node.membership_rules(classify(env, command, via));
        (rules.down_nodes.rule == DownNodes::Awaited).then_some((command, via))
    }

    /// Returns whether this command waits for a member, or behind an earlier command that does.
    fn awaits_members(&self, env: &Environment<'_>, script: &Script) -> bool {
        let Some((_, via)) = self.command_that_awaits_members(env) else { return false };
        // A node that is down receives no command.
        if env.now == self.started_at && !env.processes.is_up(via) {
            return false;
        }
        let is_earlier = |other: &PendingStep| {
            (other.started_at, other.step) < (self.started_at, self.step)
                && other.command_that_awaits_members(env).is_some()
        };
        script.deferred.iter().any(is_earlier) || !self.awaited_members(env, script).is_empty()
    }

    /// Returns when this replacement reached a seed, or started if it needs none.
    pub(crate) fn found_ring_at(&self, script: &Script) -> Option<SimTime> {
        script.found_ring_at.get(&(self.step, self.started_at)).copied()
    }

    /// Returns the delay until the step should be checked again, or zero if it can take effect now.
    fn next_delay(&self, env: &Environment<'_>, script: &Script) -> Span {
        let membership = &env.config.node.membership;
        let remaining = |timeout: Span| Span(timeout.0.saturating_sub(env.now.since(self.started_at).0));
        let is_busy = |node: &NodeId| {
            env.processes.is_up(*node) && env.nodes[node.index()].unanswered_requests().next().is_some()
        };
        match env.config.steps[self.step as usize].action {
            Action::Admin { command: Admin::Replace { new, .. }, .. } => match self.found_ring_at(script) {
                _ if commands::refuses_seed(env, new) => Span::ZERO,
                Some(found_at) if found_at == env.now && script.refuses_to_start_replacement(env) => Span::ZERO,
                Some(found_at) => Span(membership.replacement_wait.0.saturating_sub(env.now.since(found_at).0)),
                None => discover_for_replacement(env, new, env.now.since(self.started_at)).delay(),
            },
            Action::Admin { command: Admin::Join(joiner), via, .. } => {
                discover(env, joiner, via, env.now.since(self.started_at)).delay()
            }
            _ if self.nodes_to_drain(env.config).iter().any(is_busy) => {
                remaining(membership.drain_timeout.min(self.fault_duration.unwrap_or(Span::MAX)))
                    .min(DRAIN_POLL_INTERVAL)
            }
            _ => Span::ZERO,
        }
    }
}

impl Script {
    /// Defers the step if it has to wait, and returns whether it did. An [`Event::ResumeStep`] checks the step again.
    pub(crate) fn defer_if_needed(&mut self, env: &mut Environment<'_>, pending: PendingStep) -> bool {
        self.seek_seed_for_replacement(env, pending);
        let awaits_members = pending.awaits_members(env, self);
        let delay = if awaits_members { MEMBER_POLL_INTERVAL } else { pending.next_delay(env, self) };
        let PendingStep { step, round, .. } = pending;
        if delay == Span::ZERO {
            return false;
        }
        if awaits_members {
            for member in pending.awaited_members(env, self) {
                env.processes.record_missed_message(member);
            }
        } else if let Action::Admin { command: Admin::Join(joiner), via, .. } = env.config.steps[step as usize].action {
            record_failed_attempt(env, seeker(env, joiner, via));
        }
        let draining = pending.nodes_to_drain(env.config);
        if draining.is_empty() {
            self.windows.on_membership_change_start(env)
        } else {
            self.windows.on_disruption_start(env)
        }
        self.windows.open_matching(env, |span| span == WindowSpan::Step(step));
        for node in draining.iter().filter(|node| env.processes.is_up(**node)) {
            env.nodes[node.index()].refuse_new_requests();
        }
        self.deferred.push(pending);
        env.schedule(delay, Event::ResumeStep { step, round });
        true
    }

    /// Records the time if the step is a replacement whose new node finds the ring now.
    fn seek_seed_for_replacement(&mut self, env: &mut Environment<'_>, pending: PendingStep) {
        let config = env.config;
        let Action::Admin { command: Admin::Replace { new, .. }, options, .. } =
            &config.steps[pending.step as usize].action
        else {
            return;
        };
        if pending.found_ring_at(self).is_some() {
            return;
        }
        let elapsed = env.now.since(pending.started_at);
        if !options.needs_seed || matches!(discover_for_replacement(env, *new, elapsed), Discovery::Found(_)) {
            self.found_ring_at.insert((pending.step, pending.started_at), env.now);
        } else {
            record_failed_attempt(env, *new);
        }
    }

    /// Removes and returns the first deferred step that matches `predicate`.
    pub(crate) fn take_deferred(&mut self, predicate: impl Fn(&PendingStep) -> bool) -> Option<PendingStep> {
        self.deferred.iter().position(predicate).map(|index| self.deferred.remove(index))
    }
}
