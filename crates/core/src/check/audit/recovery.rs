//! Audits hint recovery: a restarted node waits until all members report having no hints for it, or until the timeout.
//! `handoff` audits the senders.

use std::collections::BTreeSet;

use super::step::{AuditContext, AuditedStep};
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::RecoveredNode;
use crate::ring::MemberStatus;

/// Interval between hint requests to nodes that have not yet answered with `NoHints`.
const CALL_INTERVAL: Span = Span::from_secs(1);

struct HintWait {
    deadline: SimTime,
    /// When hints were last requested from the nodes not in `drained`.
    called_at: SimTime,
    call: u32,
    /// When `call` was first sent. It is not resent at the same instant.
    call_started_at: SimTime,
    /// Nodes asked for hints. `drained` holds those that answered the latest call with `NoHints`.
    called: BTreeSet<NodeId>,
    drained: BTreeSet<NodeId>,
}

/// Audits one process's wait for hints.
#[derive(Default)]
pub(super) struct RecoveryAudit(Option<HintWait>);

impl RecoveryAudit {
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, crashes: u32) {
        let is_start = matches!(step.input, Input::Start);
        if let Some(hints) = step
            .protocol()
            .hints
            .filter(|hints| is_start && crashes > 0 && hints.recovered_node == RecoveredNode::Waits)
        {
            let (called, drained) = Default::default();
            self.0 = Some(HintWait {
                deadline: step.now + hints.wait_at_most,
                called_at: step.now,
                call: 0,
                call_started_at: step.now,
                called,
                drained,
            });
        }
        let Some(wait) = &mut self.0 else {
            return require!(
                step,
                RecoveryWaitsForHints,
                !step.node.waits_for_hints(),
                "is waiting for hints although it has no post-crash recovery in progress"
            );
        };
        let mut is_answer = false;
        if let Some(msg) =
            step.received.filter(|msg| matches!(*msg.message, Message::NoHints { call } if call == wait.call))
        {
            is_answer = true;
            wait.drained.insert(msg.peer_node());
        }
        for msg in &step.sent {
            let Message::HintsCall { call } = *msg.message else { continue };
            if std::mem::replace(&mut wait.call, call) != call {
                wait.drained.clear();
                wait.call_started_at = step.now;
            }
            wait.called.insert(msg.peer_node());
        }
        let holders = step.placement.ring.holders().iter().copied();
        let mut unresponsive = holders.filter(|node| *node != step.node_id && !wait.drained.contains(node));
        let is_member = |node: &NodeId| step.member_status(*node) == MemberStatus::Member;
        if !step.node.waits_for_hints() {
            let may_stop = step.now >= wait.deadline || unresponsive.find(is_member).is_none();
            require!(step, RecoveryWaitsForHints, may_stop, "stopped waiting for hints before all of them had arrived");
            self.0 = None;
        } else if is_start || step.background_timer == Some(BackgroundTimer::Recovery) {
            wait.called_at = step.now;
            let is_called = |node| step.has_sent(node, |message| matches!(message, Message::HintsCall { .. }));
            require!(
                step,
                RecoveryWaitsForHints,
                !is_start && wait.call_started_at == step.now || unresponsive.filter(is_member).all(is_called),
                "did not request its hints from all members"
            );
        } else if is_answer {
            let is_complete = unresponsive.next().is_none() && wait.called.is_subset(&wait.drained);
            require!(
                step,
                RecoveryWaitsForHints,
                !is_complete,
                "is still waiting for hints although all of them have arrived"
            );
        }
        self.check_deadlines(step);
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        let Some(wait) = &self.0 else { return };
        require!(ctx, TimeoutsAreKept, !ctx.is_overdue(wait.deadline), "waited for its hints longer than configured");
        require!(
            ctx,
            RecoveryWaitsForHints,
            !ctx.is_overdue(wait.called_at + CALL_INTERVAL),
            "stopped requesting hints while still waiting for them"
        );
    }
}
