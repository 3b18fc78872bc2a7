//! Audits load shedding: a storage queue rejects a request only when full, and drops one exactly when it has expired.

use super::{PendingRequest, ReplicaAudit, is_response_to};
use crate::check::audit::step::{AuditedStep, PeerMessage};
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::measure::humanize::span;
use crate::node::message::Message;
use crate::protocol::config::Stage;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;

impl PendingRequest {
    /// Returns whether the request has expired after waiting for `waited`.
    fn has_expired(&self, step: &AuditedStep<'_>, waited: Span) -> bool {
        self.arrived_at + waited > self.message.deadline()
            || self.message.expires_after(step.protocol()).is_some_and(|max_wait| waited > max_wait)
    }

    /// Returns the coordinator and request ID, or `None` for background work.
    fn id(&self) -> Option<(NodeId, RequestId)> {
        match self.message {
            Message::Read { request, .. } | Message::Write { request, .. } | Message::Repair { request, .. } => {
                Some((self.from, request))
            }
            _ => None,
        }
    }
}

/// The requests that a step shed, each with its wait if it expired.
pub(super) type ShedRequests = Vec<((NodeId, RequestId), Option<Span>)>;

pub(super) fn shed_requests(step: &AuditedStep<'_>) -> ShedRequests {
    let shed = |node_event: &&NodeEvent| match **node_event {
        NodeEvent::Shed { from, request, expired_after, .. } => Some(((from, request), expired_after)),
        _ => None,
    };
    step.node_events.iter().filter_map(shed).collect()
}

impl ReplicaAudit {
    /// Returns whether `msg` rejects the newest matching request, and if so removes that request.
    pub(super) fn match_rejection(
        &mut self,
        step: &AuditedStep<'_>,
        msg: PeerMessage<'_>,
        shed: &mut ShedRequests,
    ) -> bool {
        let Some(index) = self
            .pending
            .iter()
            .rposition(|request| request.from == msg.peer_node() && is_response_to(msg.message, &request.message))
        else {
            return false;
        };
        if let Message::ReadReply { service, siblings: Some(_), .. } = *msg.message {
            let request = &self.pending[index];
            let waited = step.now.since(request.arrived_at + service);
            require!(
                step,
                LifetimesAreKept,
                !request.has_expired(step, waited),
                "served an expired read that had been queued for {}",
                span(waited)
            );
        }
        let is_error =
            matches!(msg.message, Message::ReadReply { siblings: None, .. } | Message::WriteAck { stored: false, .. });
        let id = self.pending[index].id();
        let Some(shed_index) =
            shed.iter().position(|&(shed_id, expired)| is_error && Some(shed_id) == id && expired.is_none())
        else {
            return false;
        };
        shed.remove(shed_index);
        self.check_rejection(step, index);
        true
    }

    /// Corrects the guess of which twin has expired, if `response` answers the one that was assumed to.
    pub(super) fn restore_shed_twin(&mut self, to: NodeId, response: &Message) {
        for request in self.pending.iter_mut().filter(|request| request.from == to) {
            if let Some(twin) = request.shed_twins.iter_mut().find(|twin| is_response_to(response, twin)) {
                return std::mem::swap(&mut request.message, twin);
            }
        }
    }

    fn foreground_requests(&self, step: &AuditedStep<'_>, pool: Stage) -> impl Iterator<Item = &PendingRequest> {
        self.pending.iter().filter(move |request| request.id().is_some() && request.pool(step) == pool)
    }

    fn check_rejection(&mut self, step: &AuditedStep<'_>, index: usize) {
        let pool = self.pending.remove(index).expect("caller passes a valid index").pool(step);
        let storage = &step.protocol().storage;
        let is_full =
            storage.queue.limit.is_some_and(|limit| self.foreground_requests(step, pool).count() >= limit as usize)
                && (storage.stage_workers(pool) == Some(self.accesses[pool as usize]) || storage.workers_per_partition);
        require!(step, FailuresAreExplained, is_full, "rejected a request although its queue was not full");
    }

    /// Checks and removes requests shed without a response: expired requests and rejected repairs.
    pub(super) fn check_shed_requests(&mut self, step: &AuditedStep<'_>, shed: ShedRequests) {
        let storage = &step.protocol().storage;
        for (id, expired_after) in shed {
            let waited = expired_after.unwrap_or(Span::ZERO);
            let is_match =
                |request: &PendingRequest| request.id() == Some(id) && step.now.since(request.arrived_at) == waited;
            // Twins may have different deadlines.
            let expired =
                self.pending.iter().rposition(|request| is_match(request) && request.has_expired(step, waited));
            let Some(index) = expired.or_else(|| self.pending.iter().rposition(is_match)) else {
                // A response was attributed to the shed request, but answered its twin, which is left over instead.
                let is_twin = |request: &PendingRequest| request.id() == Some(id) && request.is_ambiguous;
                if let Some(twin) = self.pending.iter().rposition(is_twin) {
                    self.pending.remove(twin);
                    continue;
                }
                return require!(step, ReplicasAnswerHonestly, false, "shed a request that was not in its queue");
            };
            if expired_after.is_some() {
                require!(
                    step,
                    LifetimesAreKept,
                    expired.is_some() || self.pending[index].is_ambiguous,
                    "dropped a queued request as expired after only {}",
                    span(waited)
                );
                let shed = self.pending.remove(index).expect("the index was just found");
                if let Some(twin) = self.pending.iter_mut().rfind(|request| is_match(request)) {
                    twin.shed_twins.push(shed.message);
                    twin.shed_twins.extend(shed.shed_twins);
                }
            } else {
                let is_repair = matches!(self.pending[index].message, Message::Repair { .. });
                require!(step, ReplicasAnswerHonestly, is_repair, "rejected a request without sending a response");
                self.check_rejection(step, index);
            }
        }
        let Some(limit) = storage.queue.limit else { return };
        if storage.workers_per_partition {
            return;
        }
        for pool in [Stage::Reads, Stage::Writes] {
            let pending_count = self.foreground_requests(step, pool).filter(|request| !request.may_be_lost).count();
            let capacity = limit as usize + self.accesses[pool as usize] as usize;
            require!(
                step,
                LimitsAreKept,
                pending_count <= capacity,
                "queued more requests than the queue limit allows"
            );
        }
    }
}
