//! Admission at a coordinator: requests begin in order, and wait or are refused only while all places are taken.

use std::collections::VecDeque;

use super::step::{AuditContext, AuditedStep};
use crate::kernel::time::SimTime;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::node_event::{AdmissionEvent, NodeEvent};
use crate::protocol::operation::Outcome;

/// The admission queue of one process.
#[derive(Default)]
pub(super) struct RequestAdmissionAudit {
    waiting: VecDeque<(SimTime, Input)>,
    /// Since when a place has been free although a request waits.
    free_since: Option<SimTime>,
}

impl RequestAdmissionAudit {
    /// The request whose turn has come, with its arrival time. The step is audited as if this were its input.
    pub fn dequeue_if_woken(&mut self, input: &Input) -> Option<(SimTime, Input)> {
        if matches!(input, Input::Wake(BackgroundTimer::NextRequest)) { self.waiting.pop_front() } else { None }
    }

    /// Returns whether the input is a request that must not begin now. `taken` is the number of places before the step.
    pub fn defer_or_reject(&mut self, at: &AuditedStep<'_>, has_waited: bool, taken: usize) -> bool {
        let admission = at.admission();
        let request = at.received.filter(|mail| matches!(mail.message, Message::Get { .. } | Message::Put { .. }));
        let Some(request) = request else { return false };
        let limit = admission.limit.map_or(usize::MAX, |limit| limit as usize);
        let waited = at.now.since(at.arrived_at);
        let ahead = self.waiting.len();
        let due = if has_waited && admission.timeout.is_some_and(|timeout| waited >= timeout) {
            Some(AdmissionEvent::Expired { waited })
        } else if has_waited {
            Some(AdmissionEvent::Admitted { waited })
        } else if at.node.is_stopping() {
            Some(AdmissionEvent::Stopping)
        } else if taken < limit && ahead == 0 {
            None
        } else if admission.queue.is_some_and(|queue| taken + ahead >= limit + queue as usize) {
            Some(AdmissionEvent::QueueFull)
        } else {
            Some(AdmissionEvent::Queued { ahead: ahead as u32 })
        };
        let done = at.node_events.iter().find_map(|node_event| match **node_event {
            NodeEvent::Admission { op, step, .. } if op == request.op => Some(step),
            _ => None,
        });
        require!(at, LimitsAreKept, done == due, "admitted, queued or refused a request out of turn");
        match due {
            None | Some(AdmissionEvent::Admitted { .. }) => return false,
            Some(AdmissionEvent::Queued { .. }) => {
                require!(at, LimitsAreKept, outcomes(at).next().is_none(), "acted on a request that has to wait");
                self.waiting.push_back((at.now, at.input.clone()));
            }
            Some(AdmissionEvent::QueueFull | AdmissionEvent::Expired { .. } | AdmissionEvent::Stopping) => {
                let is_refused = outcomes(at).eq([Some(Outcome::NoCoordinator)]);
                require!(at, RepliesFollowAnswers, is_refused, "did not refuse a request that it cannot admit");
            }
        }
        true
    }

    pub fn after_step(&mut self, at: &AuditedStep<'_>, taken: usize) {
        let Some(limit) = at.admission().limit.map(|limit| limit as usize) else { return };
        self.check_deadlines(at);
        require!(at, LimitsAreKept, taken <= limit, "coordinates more requests at once than it may admit");
        self.free_since = if taken < limit && !self.waiting.is_empty() { Some(at.now) } else { None };
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        let is_overdue = self.free_since.is_some_and(|since| at.is_overdue(since));
        require!(at, LimitsAreKept, !is_overdue, "lets a request wait for admission although it has a free place");
    }
}

/// For each message that the step has sent for a client's operation, the outcome that it reports.
fn outcomes(at: &AuditedStep<'_>) -> impl Iterator<Item = Option<Outcome>> {
    at.sent.iter().filter(|mail| !mail.op.is_background()).map(|mail| match *mail.message {
        Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. } => Some(outcome),
        Message::ForwardAck { refused, .. } => refused,
        _ => None,
    })
}
