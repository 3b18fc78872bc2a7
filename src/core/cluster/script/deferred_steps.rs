//! Steps that wait between their start and their effect. A graceful shutdown waits for requests in flight, a replacement
//! checks that the old node stays silent, and a join may have to wait for a seed.

use crate::cluster::config::{Action, Fault, RunConfig, WindowSpan};
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::seed_discovery::{Discovery, discover};
use crate::cluster::script::Script;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::admin::Admin;

/// How often a node that stops looks whether its requests have ended (Cassandra's `Server.close`).
const POLL_EVERY: Span = Span::from_ms(100);

/// A repetition of a step that has begun.
#[derive(Clone, Copy)]
pub(crate) struct PendingStep {
    pub step: u32,
    pub round: u32,
    pub started_at: SimTime,
    /// How long after its beginning its fault ends.
    pub fault_duration: Option<Span>,
}

impl PendingStep {
    /// The nodes that it stops cleanly.
    pub fn nodes_to_drain<'c>(&self, config: &'c RunConfig) -> &'c [NodeId] {
        match &config.steps[self.step as usize].action {
            Action::Fault(Fault::Crash { nodes, announced: true, .. }) => nodes,
            _ => &[],
        }
    }

    /// How much longer it waits before it looks again.
    fn wait(&self, env: &Environment<'_>) -> Span {
        let membership = &env.config.node.membership;
        let left_of = |longest: Span| Span(longest.0.saturating_sub(env.now.since(self.started_at).0));
        let is_busy = |node: &NodeId| {
            env.processes.is_up(*node) && env.nodes[node.index()].unanswered_requests().next().is_some()
        };
        match env.config.steps[self.step as usize].action {
            Action::Admin { command: Admin::Replace { .. }, .. } => left_of(membership.replacement_wait),
            Action::Admin { command: Admin::Join(_), via } => {
                match discover(env, via, env.now.since(self.started_at)) {
                    Discovery::RetryAfter(delay) => delay,
                    Discovery::Found(_) | Discovery::SeparateRing | Discovery::Failed => Span::ZERO,
                }
            }
            _ if self.nodes_to_drain(env.config).iter().any(is_busy) => {
                left_of(membership.drain_timeout.min(self.fault_duration.unwrap_or(Span::MAX))).min(POLL_EVERY)
            }
            _ => Span::ZERO,
        }
    }
}

impl Script {
    /// Returns whether a step has to wait. It then goes on with an [`Event::ResumeStep`].
    pub fn defer_if_needed(&mut self, env: &mut Environment<'_>, begun: PendingStep) -> bool {
        let wait = begun.wait(env);
        let PendingStep { step, round, .. } = begun;
        if wait == Span::ZERO {
            return false;
        }
        let stopping = begun.nodes_to_drain(env.config);
        if stopping.is_empty() {
            self.windows.on_membership_change_start(env)
        } else {
            self.windows.on_disruption_start(env)
        }
        self.windows.open_matching(env, |span| span == WindowSpan::Step(step));
        for node in stopping.iter().filter(|node| env.processes.is_up(**node)) {
            env.nodes[node.index()].refuse_new_requests();
        }
        self.deferred.push(begun);
        env.schedule(wait, Event::ResumeStep { step, round });
        true
    }

    /// Ends the wait of a step.
    pub fn take_deferred(&mut self, is_it: impl Fn(&PendingStep) -> bool) -> Option<PendingStep> {
        self.deferred.iter().position(is_it).map(|place| self.deferred.remove(place))
    }
}
