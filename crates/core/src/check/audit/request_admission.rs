//! Audits coordinator admission: requests start in order, and are queued or rejected only at the concurrency limit.
//! A stopping node also rejects new requests. `requests` audits admitted requests.

use std::collections::VecDeque;

use super::step::{AuditContext, AuditedStep};
use crate::kernel::time::SimTime;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::node_event::{AdmissionEvent, NodeEvent};
use crate::protocol::operation::Outcome;

/// Mirrors one process's admission queue.
#[derive(Default)]
pub(super) struct RequestAdmissionAudit {
    waiting: VecDeque<(SimTime, Input)>,
    /// When a slot became free while a request was waiting.
    free_since: Option<SimTime>,
}

impl RequestAdmissionAudit {
    /// Dequeues the next request and its arrival time on `NextRequest`. The caller audits that request as the step's
    /// input.
    pub(super) fn dequeue_if_woken(&mut self, input: &Input) -> Option<(SimTime, Input)> {
        if matches!(input, Input::Wake(BackgroundTimer::NextRequest)) { self.waiting.pop_front() } else { None }
    }

    /// Returns whether the input is a request that must not start now. `in_flight` counts the admitted requests that
    /// had no reply before the step.
    pub(super) fn defer_or_reject(&mut self, step: &AuditedStep<'_>, has_waited: bool, in_flight: usize) -> bool {
        let admission = step.admission();
        let request = step.received.filter(|msg| matches!(msg.message, Message::Get { .. } | Message::Put { .. }));
        let Some(request) = request else { return false };
        let limit = admission.limit.map_or(usize::MAX, |limit| limit as usize);
        let waited = step.now.since(step.arrived_at);
        let ahead = self.waiting.len();
        let expected = if has_waited && admission.timeout.is_some_and(|timeout| waited >= timeout) {
            Some(AdmissionEvent::Expired { waited })
        } else if has_waited {
            Some(AdmissionEvent::Admitted { waited })
        } else if step.node.is_stopping() {
            Some(AdmissionEvent::Stopping)
        } else if in_flight < limit && ahead == 0 {
            None
        } else if admission.queue.is_some_and(|queue| in_flight + ahead >= limit + queue as usize) {
            Some(AdmissionEvent::QueueFull)
        } else {
            Some(AdmissionEvent::Queued { ahead: ahead as u32 })
        };
        let actual = step.node_events.iter().find_map(|node_event| match **node_event {
            NodeEvent::Admission { op, step: event, .. } if op == request.op => Some(event),
            _ => None,
        });
        require!(
            step,
            LimitsAreKept,
            actual == expected,
            "violated admission control: it should have {}",
            match expected {
                None => "admitted a request immediately".to_string(),
                Some(AdmissionEvent::Admitted { waited }) => format!("admitted a request after a wait of {waited}"),
                Some(AdmissionEvent::Queued { ahead }) => format!("queued a request at position {}", ahead + 1),
                Some(AdmissionEvent::QueueFull) => "rejected a request because the queue was full".to_string(),
                Some(AdmissionEvent::Expired { waited }) => format!("timed out a request after a wait of {waited}"),
                Some(AdmissionEvent::Stopping) => "rejected a request during shutdown".to_string(),
            }
        );
        match expected {
            None | Some(AdmissionEvent::Admitted { .. }) => return false,
            Some(AdmissionEvent::Queued { .. }) => {
                require!(
                    step,
                    LimitsAreKept,
                    sent_outcomes(step).next().is_none(),
                    "processed a request that should have waited for admission"
                );
                self.waiting.push_back((step.now, step.input.clone()));
            }
            Some(AdmissionEvent::QueueFull | AdmissionEvent::Expired { .. } | AdmissionEvent::Stopping) => {
                let is_refused = sent_outcomes(step).eq([Some(Outcome::NoCoordinator)]);
                require!(step, RepliesFollowAnswers, is_refused, "did not reject a request that it could not admit");
            }
        }
        true
    }

    pub(super) fn after_step(&mut self, step: &AuditedStep<'_>, in_flight: usize) {
        let Some(limit) = step.admission().limit.map(|limit| limit as usize) else { return };
        self.check_deadlines(step);
        require!(
            step,
            LimitsAreKept,
            in_flight <= limit,
            "coordinated more concurrent requests than its admission limit allows"
        );
        self.free_since = if in_flight < limit && !self.waiting.is_empty() { Some(step.now) } else { None };
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        let is_overdue = self.free_since.is_some_and(|since| ctx.is_overdue(since));
        require!(ctx, LimitsAreKept, !is_overdue, "left a request waiting for admission although a slot was free");
    }
}

/// Returns the outcome, if any, of each foreground message that the step sent.
fn sent_outcomes(step: &AuditedStep<'_>) -> impl Iterator<Item = Option<Outcome>> {
    step.sent.iter().filter(|msg| !msg.op.is_background()).map(|msg| match *msg.message {
        Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. } => Some(outcome),
        Message::ForwardAck { refused, .. } => refused,
        _ => None,
    })
}
