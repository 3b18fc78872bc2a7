//! A restarted node that waits for its hints: until all members have said that they keep none, or for the maximum time.

use std::collections::BTreeSet;

use super::step::{AuditContext, AuditedStep};
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::RecoveredNode;
use crate::ring::MemberStatus;

/// The period after which silent nodes are called again.
const CALL_EVERY: Span = Span::from_secs(1);

struct Wait {
    ends_at: SimTime,
    /// When the silent nodes were last called.
    called_at: SimTime,
    call: u32,
    /// When that call was first sent. It is not repeated in the same instant.
    call_began_at: SimTime,
    /// The nodes that were called, and those that have answered the last call.
    called: BTreeSet<NodeId>,
    free: BTreeSet<NodeId>,
}

/// The wait of one process.
#[derive(Default)]
pub(super) struct RecoveryAudit(Option<Wait>);

impl RecoveryAudit {
    pub fn on_step(&mut self, at: &AuditedStep<'_>, crashes: u32) {
        let is_start = matches!(at.input, Input::Start);
        if let Some(hints) =
            at.protocol().hints.filter(|hints| is_start && crashes > 0 && hints.recovered_node == RecoveredNode::Waits)
        {
            let (called, free) = Default::default();
            self.0 = Some(Wait {
                ends_at: at.now + hints.wait_at_most,
                called_at: at.now,
                call: 0,
                call_began_at: at.now,
                called,
                free,
            });
        }
        let Some(wait) = &mut self.0 else {
            return require!(at, RecoveryWaitsForHints, !at.node.waits_for_hints(), "waits for hints without a cause");
        };
        let mut is_answer = false;
        if let Some(mail) =
            at.received.filter(|mail| matches!(*mail.message, Message::NoHints { call } if call == wait.call))
        {
            is_answer = true;
            wait.free.insert(mail.peer_node());
        }
        for mail in &at.sent {
            let Message::HintsCall { call } = *mail.message else { continue };
            if std::mem::replace(&mut wait.call, call) != call {
                wait.free.clear();
                wait.call_began_at = at.now;
            }
            wait.called.insert(mail.peer_node());
        }
        let holders = at.placement.ring.holders().iter().copied();
        let mut silent = holders.filter(|node| *node != at.node_id && !wait.free.contains(node));
        let is_member = |node: &NodeId| at.member_status(*node) == MemberStatus::Member;
        if !at.node.waits_for_hints() {
            let is_due = at.now >= wait.ends_at || silent.find(is_member).is_none();
            require!(at, RecoveryWaitsForHints, is_due, "stopped waiting before it had its hints");
            self.0 = None;
        } else if is_start || at.background_timer == Some(BackgroundTimer::Recovery) {
            wait.called_at = at.now;
            let is_called = |node| at.has_sent(node, |message| matches!(message, Message::HintsCall { .. }));
            require!(
                at,
                RecoveryWaitsForHints,
                !is_start && wait.call_began_at == at.now || silent.filter(is_member).all(is_called),
                "did not call for all its hints"
            );
        } else if is_answer {
            let has_all = silent.next().is_none() && wait.called.is_subset(&wait.free);
            require!(at, RecoveryWaitsForHints, !has_all, "still waits although it has all its hints");
        }
        self.check_deadlines(at);
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        let Some(wait) = &self.0 else { return };
        require!(at, TimeoutsAreKept, !at.is_overdue(wait.ends_at), "waits for its hints for longer than configured");
        require!(
            at,
            RecoveryWaitsForHints,
            !at.is_overdue(wait.called_at + CALL_EVERY),
            "no longer calls for its hints"
        );
    }
}
