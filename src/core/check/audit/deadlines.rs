//! No request outlasts `admission.timeout` at a node, whatever it waits for there. This goes only by the messages that
//! the node receives and sends, so it repeats none of its timers.

use super::step::AuditedStep;
use crate::kernel::ids::OpId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::humanize::span;
use crate::node::message::Message;

/// When each request of a process must end, by operation and attempt.
#[derive(Default)]
pub(super) struct DeadlineAudit(Map<(OpId, u16), SimTime>);

impl DeadlineAudit {
    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        let Some(limit) = at.admission().timeout else { return };
        if let Some(mail) = at.received {
            match mail.message {
                Message::Get { .. } | Message::Put { .. } => _ = self.0.insert((mail.op, mail.attempt), at.now + limit),
                Message::ForwardAck { .. } => _ = self.0.remove(&(mail.op, mail.attempt)),
                _ => {}
            }
        }
        for mail in &at.sent {
            let deadline = match mail.message {
                Message::GetReply { .. } | Message::PutReply { .. } | Message::ForwardAck { refused: Some(_), .. } => {
                    self.0.remove(&(mail.op, mail.attempt))
                }
                Message::Poll { .. } | Message::Put { .. } => self.0.get(&(mail.op, mail.attempt)).copied(),
                _ => None,
            };
            let is_late = deadline.is_some_and(|deadline| at.is_overdue(deadline));
            require!(at, TimeoutsAreKept, !is_late, "kept a request for longer than its limit of {}", span(limit));
        }
    }
}
