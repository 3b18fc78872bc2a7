//! Checks that no request stays at a node longer than `admission.timeout`, whatever it waits for. The check uses only
//! messages, so it is independent of the node's timers.

use super::step::AuditedStep;
use crate::kernel::ids::OpId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::humanize::span;
use crate::node::message::Message;

/// One process's request deadlines, keyed by operation and attempt.
#[derive(Default)]
pub(super) struct DeadlineAudit(Map<(OpId, u16), SimTime>);

impl DeadlineAudit {
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        let Some(limit) = step.admission().timeout else { return };
        if let Some(msg) = step.received {
            match msg.message {
                Message::Get { .. } | Message::Put { .. } => _ = self.0.insert((msg.op, msg.attempt), step.now + limit),
                Message::ForwardAck { .. } => _ = self.0.remove(&(msg.op, msg.attempt)),
                _ => {}
            }
        }
        for msg in &step.sent {
            let deadline = match msg.message {
                Message::GetReply { .. } | Message::PutReply { .. } | Message::ForwardAck { refused: Some(_), .. } => {
                    self.0.remove(&(msg.op, msg.attempt))
                }
                Message::Poll { .. } | Message::Put { .. } => self.0.get(&(msg.op, msg.attempt)).copied(),
                _ => None,
            };
            let is_late = deadline.is_some_and(|deadline| step.is_overdue(deadline));
            require!(step, TimeoutsAreKept, !is_late, "kept a request open beyond its time limit of {}", span(limit));
        }
    }
}
