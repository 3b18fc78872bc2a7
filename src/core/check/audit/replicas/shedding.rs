//! A storage queue refuses a request only when it is full, and drops one when, and only when, it has expired.

use super::{Question, ReplicaAudit, answers};
use crate::check::audit::step::{AuditedStep, PeerMessage};
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::measure::humanize::span;
use crate::node::message::Message;
use crate::protocol::config::Stage;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;

impl Question {
    /// Whether it is too late to serve it after such a wait.
    fn is_over(&self, at: &AuditedStep<'_>, waited: Span) -> bool {
        self.came_at + waited > self.message.deadline()
            || self.message.expires_after(at.protocol()).is_some_and(|longest| waited > longest)
    }

    /// Its coordinator and request, unless it is background work.
    fn request(&self) -> Option<(NodeId, RequestId)> {
        match self.message {
            Message::Read { request, .. } | Message::Write { request, .. } | Message::Repair { request, .. } => {
                Some((self.from, request))
            }
            _ => None,
        }
    }
}

/// What a step has shed: of which request, and after how long if it has expired.
pub(super) type ShedRequests = Vec<((NodeId, RequestId), Option<Span>)>;

pub(super) fn shed_requests(at: &AuditedStep<'_>) -> ShedRequests {
    let shed = |node_event: &&NodeEvent| match **node_event {
        NodeEvent::Shed { from, request, expired_after, .. } => Some(((from, request), expired_after)),
        _ => None,
    };
    at.node_events.iter().filter_map(shed).collect()
}

impl ReplicaAudit {
    /// Whether an answer refuses the newest question, which then is done with.
    pub(super) fn match_rejection(
        &mut self,
        at: &AuditedStep<'_>,
        mail: PeerMessage<'_>,
        shed: &mut ShedRequests,
    ) -> bool {
        let Some(question) = self
            .questions
            .iter()
            .rposition(|question| question.from == mail.peer_node() && answers(mail.message, &question.message))
        else {
            return false;
        };
        if let Message::ReadReply { service, siblings: Some(_), .. } = *mail.message {
            let question = &self.questions[question];
            let waited = at.now.since(question.came_at + service);
            require!(
                at,
                LifetimesAreKept,
                !question.is_over(at, waited),
                "served a read that had waited {}",
                span(waited)
            );
        }
        let is_error =
            matches!(mail.message, Message::ReadReply { siblings: None, .. } | Message::WriteAck { stored: false, .. });
        let request = self.questions[question].request();
        let Some(place) = shed.iter().position(|&(of, expired)| is_error && Some(of) == request && expired.is_none())
        else {
            return false;
        };
        shed.remove(place);
        self.refuse(at, question);
        true
    }

    fn requests(&self, at: &AuditedStep<'_>, pool: Stage) -> impl Iterator<Item = &Question> {
        self.questions.iter().filter(move |question| question.request().is_some() && question.pool(at) == pool)
    }

    fn refuse(&mut self, at: &AuditedStep<'_>, question: usize) {
        let pool = self.questions.remove(question).expect("the caller found it").pool(at);
        let storage = &at.protocol().storage;
        let is_full = storage.queue.limit.is_some_and(|limit| self.requests(at, pool).count() >= limit as usize)
            && (storage.stage_workers(pool) == Some(self.accesses[pool as usize]) || storage.workers_per_partition);
        require!(at, FailuresAreExplained, is_full, "refused a request although its queue had room");
    }

    /// Takes out what was shed without an answer: expired requests, and refused repairs.
    pub(super) fn check_shed_requests(&mut self, at: &AuditedStep<'_>, shed: ShedRequests) {
        let storage = &at.protocol().storage;
        for (request, expired_after) in shed {
            let waited = expired_after.unwrap_or(Span::ZERO);
            let is_it =
                |question: &Question| question.request() == Some(request) && at.now.since(question.came_at) == waited;
            let Some(question) = self.questions.iter().rposition(is_it) else {
                return require!(at, ReplicasAnswerHonestly, false, "shed a request that it did not have");
            };
            if expired_after.is_some() {
                let is_due = self.questions[question].is_over(at, waited);
                require!(at, LifetimesAreKept, is_due, "dropped a request after only {}", span(waited));
                self.questions.remove(question);
            } else {
                let is_repair = matches!(self.questions[question].message, Message::Repair { .. });
                require!(at, ReplicasAnswerHonestly, is_repair, "refused a request without an answer");
                self.refuse(at, question);
            }
        }
        let Some(limit) = storage.queue.limit else { return };
        if storage.workers_per_partition {
            return;
        }
        for pool in [Stage::Reads, Stage::Writes] {
            let held = self.requests(at, pool).filter(|question| !question.may_be_lost).count();
            let room = limit as usize + self.accesses[pool as usize] as usize;
            require!(at, LimitsAreKept, held <= room, "queues more requests than its limit");
        }
    }
}
