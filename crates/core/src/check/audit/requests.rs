//! Audits gets and puts at their coordinator: it replies exactly when the replica responses or the timeout allow.
//!
//! A basic quorum request goes to the first N nodes and awaits R or W responses; `targets` predicts all its replica
//! requests. For other requests, `partial_reads` and `writes` check the replica requests as they are sent.
//! `read_repair` audits read repair.

mod partial_reads;
mod read_repair;
mod targets;
mod writes;

use std::rc::Rc;

use smallvec::SmallVec;

use super::detector::DetectorAudit;
use super::stale_reads::{ObservedQuorum, StaleReadAudit};
use super::step::{AuditContext, AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::{span, timestamp};
use crate::node::message::{Message, Put, ReadPart};
use crate::node::outputs::{BackgroundTimer, Input, Timer};
use crate::protocol::config::Coordination;
use crate::protocol::config::{
    Conflicts, LocalWriteOrder, NotFoundPolicy, PendingReplicaPolicy, QuorumSettings, QuorumSettingsId,
};
use crate::protocol::level::{Quota, Scope};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::{Placement, View};
use crate::version::{NextCounter, Scheme, Siblings, Version};

use partial_reads::PartialReadAudit;
use read_repair::ReadRepairAudit;
use targets::{TargetState, Targets};

/// Request audit state shared by all nodes.
#[derive(Default)]
pub(super) struct SharedRequestState {
    /// The placement of each view sent with `NotOwner`, keyed by view hash.
    pub placements: Map<u128, Rc<Placement>>,
    /// Reads that found stale replicas. `repairing_reads` counts those that repaired them.
    stale_reads: u64,
    repairing_reads: u64,
}

/// A request in flight at its coordinator.
struct InFlightRequest {
    op: OpId,
    key: KeyId,
    /// The settings at the request's start. A `replicate` step may have changed N since.
    profile: QuorumSettings,
    profile_id: QuorumSettingsId,
    started_at: SimTime,
    deadline: Option<SimTime>,
    /// The version being written, or `None` for a read.
    version: Option<Version>,
    targets: Targets,
    /// Read responses, in arrival order.
    responses: SmallVec<(NodeId, Siblings), 3>,
    /// The number of `responses` that form the reply, once the quorum is met.
    responses_in_reply: Option<usize>,
    partial: PartialReadAudit,
    /// Replicas for which the coordinator had to store a hint.
    hinted: SmallVec<NodeId, 2>,
    /// The owners that redirects have named, the latest redirect first.
    named_owners: Vec<NodeId>,
    repairs: ReadRepairAudit,
    reply: Option<(Outcome, SimTime)>,
}

/// Audits the requests that one process coordinates.
#[derive(Default)]
pub(super) struct RequestAudit {
    in_flight: Map<RequestId, Box<InFlightRequest>>,
    /// The number of in-flight requests that have not been replied to yet.
    pub pending_replies: usize,
}

/// Returns the request ID in a replica request or response.
fn request_id(message: &Message) -> Option<RequestId> {
    match message {
        Message::Read { request, .. } | Message::Write { request, .. } | Message::Repair { request, .. } => {
            Some(*request)
        }
        Message::Relay(relay) => Some(relay.request),
        other => response_request_id(other),
    }
}

fn response_request_id(message: &Message) -> Option<RequestId> {
    match message {
        Message::ReadReply { request, .. } | Message::WriteAck { request, .. } => Some(*request),
        Message::NotOwner { request, .. } | Message::RepairAck { request, .. } => Some(*request),
        Message::Refused(original) => request_id(original),
        _ => None,
    }
}

impl RequestAudit {
    pub(super) fn on_step(
        &mut self,
        step: &AuditedStep<'_>,
        (shared, stale_reads): (&mut SharedRequestState, &mut StaleReadAudit),
        table: &ShadowTable,
        detector: &mut DetectorAudit,
    ) {
        let is_first_step =
            matches!(step.input, Input::Message { message: Message::Get { .. } | Message::Put { .. }, .. });
        let id = match *step.input {
            _ if is_first_step => self.start_request(step, table),
            Input::Message { ref message, .. } => response_request_id(message),
            Input::Timer(timer) => Some(timer.request()),
            Input::Wake(BackgroundTimer::Late(id) | BackgroundTimer::Deadline(id) | BackgroundTimer::Hedge(id)) => {
                Some(id)
            }
            _ => {
                step.sent.first().filter(|msg| msg.peer == step.actor).and_then(|msg| response_request_id(msg.message))
            }
        };
        let Some((id, request)) = id.and_then(|id| Some((id, self.in_flight.get_mut(&id)?))) else { return };
        request.check_deadlines(step);
        let previous_target_count = request.targets.iter().len();
        let must_hedge =
            matches!(step.background_timer, Some(BackgroundTimer::Hedge(_))) && request.on_hedge_timer(step);
        match step.received {
            Some(msg) if response_request_id(msg.message).is_some() => request.on_replica_response(step, msg, shared),
            None if matches!(step.input, Input::Timer(Timer::Peer(_))) => request.on_peer_timer(step, detector),
            _ => {}
        }
        for &msg in &step.sent {
            match msg.message {
                Message::GetReply { .. } | Message::PutReply { .. } => {
                    self.pending_replies -= usize::from(request.reply.is_none());
                    request.on_reply(step, msg, stale_reads);
                }
                message if request_id(message) != Some(id) => {}
                message if response_request_id(message).is_some() => request.on_replica_response(step, msg, shared),
                _ => request.on_replica_request(step, msg),
            }
        }
        let is_pending = step.node.is_request_pending(id);
        // A write that is stored locally first contacts the other replicas in a later step.
        let is_first_step = is_first_step && !request.writes_locally_first(step);
        request.after_step(step, (is_first_step, is_pending), shared);
        match (request.targets.is_basic_quorum, request.is_write()) {
            (true, _) => {}
            (false, true) => request.after_write_step(step, is_first_step, is_pending),
            (false, false) if is_first_step => request.after_first_round(step),
            (false, false) => request.after_read_step(step, previous_target_count, must_hedge),
        }
        if !is_pending {
            self.in_flight.remove(&id);
        }
    }

    pub(super) fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        for request in self.in_flight.sorted_keys().iter().filter_map(|id| self.in_flight.get(id)) {
            request.check_deadlines(ctx);
        }
    }

    /// Starts tracking a client request. Returns its ID if this node coordinates it.
    fn start_request(&mut self, step: &AuditedStep<'_>, table: &ShadowTable) -> Option<RequestId> {
        let PeerMessage { op, message, .. } = step.received?;
        let (key, profile_id, put) = match message {
            Message::Get { key, profile } => (*key, *profile, None),
            Message::Put { key, profile, put, .. } if super::forwarding::should_coordinate(step) => {
                (*key, *profile, Some(put))
            }
            _ => return None,
        };
        let profile = step.protocol().profiles[usize::from(profile_id.0)];
        let targets = Targets::plan(step, (op, key), &profile, put.is_some());
        let version = step.node_events.iter().find_map(|node_event| match node_event {
            NodeEvent::Coordinated { version, .. } => Some(version.clone()),
            _ => None,
        });
        let id = step.sent.iter().find_map(|msg| request_id(msg.message));
        let name = step.names().key(key);
        if id.is_none() && version.is_none() {
            check_refusal_cause(step, key, &targets, put.map(|put| &**put));
            return None;
        }
        require!(
            step,
            RepliesFollowAnswers,
            targets.can_start(step),
            "started a request for {name} without enough available replicas"
        );
        if let Some(put) = put
            && step.protocol().coordination.conflicts == Conflicts::Refused
        {
            // A hint may hide one of the table's versions from the coordinator.
            let may_be_hidden = !step.is_version_order_transitive() && step.node.hints().has_key(key);
            let is_current = may_be_hidden || put.context.covers(table.versions(key), step.scheme());
            require!(
                step,
                RepliesFollowAnswers,
                is_current,
                "accepted a conflicting write of {name} although `cluster.coordination.conflicts` is `refused`"
            );
        }
        let timeout = if put.is_some() { profile.put_timeout } else { profile.timeout };
        let admission_deadline = step.admission().timeout.map(|timeout| step.arrived_at + timeout);
        let request = Box::new(InFlightRequest {
            op,
            key,
            profile,
            profile_id,
            started_at: step.now,
            deadline: timeout.map(|timeout| step.now + timeout).into_iter().chain(admission_deadline).min(),
            version,
            targets,
            responses: SmallVec::new(),
            responses_in_reply: None,
            partial: PartialReadAudit::default(),
            hinted: SmallVec::new(),
            named_owners: Vec::new(),
            repairs: ReadRepairAudit::default(),
            reply: None,
        });
        self.in_flight.insert(id?, request);
        self.pending_replies += 1;
        id
    }
}

/// Checks that a coordinator that contacted no replica reported a valid reason.
fn check_refusal_cause(step: &AuditedStep<'_>, key: KeyId, targets: &Targets, put: Option<&Put>) {
    let name = step.names().key(key);
    let reported = step.sent.iter().find_map(|msg| match *msg.message {
        Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. } => Some(outcome),
        Message::ForwardAck { refused, .. } => refused,
        _ => None,
    });
    let has_cause = match (reported, put) {
        (Some(Outcome::TooFewReplicas), _) => targets.may_lack_replicas(step),
        (Some(Outcome::Ok), None) => {
            let has_no_replicas = |quota: &Quota| {
                quota.region.is_some_and(|region| step.protocol().per_region.get(region as usize) == Some(&0))
            };
            step.protocol().reads.succeeds_without_replicas && targets.quotas.iter().all(has_no_replicas)
        }
        (Some(Outcome::Refused), Some(put)) => {
            let mut stored = step.node.versions(key).iter().chain(step.node.hints().of_key(key));
            // A merged clock also conflicts with the writes in the storage queue.
            let may_be_queued = matches!(step.scheme(), Scheme::VectorClock { next: NextCounter::Merged, .. })
                && !step.is_storage_instant;
            let Coordination { conflicts, max_siblings, .. } = step.protocol().coordination;
            let count = step.node.versions(key).len() + step.node.hints().of_key(key).count();
            (conflicts == Conflicts::Refused || max_siblings.is_some_and(|max| may_be_queued || count >= max as usize))
                && (may_be_queued
                    || stored.any(|version| !put.context.covers(std::slice::from_ref(version), step.scheme())))
        }
        _ => false,
    };
    let outcome_name = reported.map_or("nothing", Outcome::word);
    require!(
        step,
        FailuresAreExplained,
        has_cause,
        "responded `{outcome_name}` for {name} without contacting a replica, although it should have accepted the \
         request"
    );
}

impl InFlightRequest {
    fn is_write(&self) -> bool {
        self.version.is_some()
    }

    fn writes_locally_first(&self, step: &AuditedStep<'_>) -> bool {
        step.protocol().coordination.own_copy != LocalWriteOrder::Together
            && self.is_write()
            && self.targets.contains(step.node_id)
    }

    /// Returns whether the coordinator's required copy has failed before any other was stored or sent.
    fn lacks_own_copy(&self, step: &AuditedStep<'_>) -> bool {
        step.protocol().coordination.own_copy == LocalWriteOrder::Required
            && self.is_write()
            && self.targets.count(TargetState::Failed) > 0
            && self.targets.iter().all(|target| target.node == step.node_id && target.state != TargetState::Responded)
    }

    fn accepts_hint(&self) -> bool {
        self.is_write() && self.profile.level(true).has_scope(Scope::HintsToo)
    }

    /// Returns the peer timeout, unless the request's deadline comes first.
    fn peer_timeout(&self, ctx: &AuditContext<'_>) -> Option<Span> {
        let peer_timeout = ctx.protocol().coordination.peer_timeout?;
        self.deadline.is_none_or(|deadline| self.started_at + peer_timeout < deadline).then_some(peer_timeout)
    }

    /// Returns whether more replicas may be contacted. Writes continue after their reply.
    fn needs_replicas(&self) -> bool {
        self.is_write() || self.reply.is_none()
    }

    fn check_deadlines(&self, ctx: &AuditContext<'_>) {
        let name = ctx.names().key(self.key);
        if let (None, Some(due)) = (self.reply, self.deadline) {
            require!(
                ctx,
                TimeoutsAreKept,
                !ctx.is_overdue(due),
                "did not time out a request for {name} at its deadline of {}",
                timestamp(due)
            );
        }
        if let (None, Some(due)) = (self.reply, self.partial.hedge_deadline) {
            require!(
                ctx,
                TimeoutsAreKept,
                !ctx.is_overdue(due),
                "missed the speculative retry for {name} that was due at {}",
                timestamp(due)
            );
        }
        if let Some(peer_timeout) = self.peer_timeout(ctx) {
            for target in self.targets.iter().filter(|target| target.state == TargetState::Waiting) {
                let node = ctx.names().node(target.node);
                let due = target.sent_at + peer_timeout;
                require!(
                    ctx,
                    TimeoutsAreKept,
                    !ctx.is_overdue(due),
                    "missed the peer timeout for {node} that was due at {}",
                    timestamp(due)
                );
            }
        }
    }

    fn on_peer_timer(&mut self, step: &AuditedStep<'_>, detector: &mut DetectorAudit) {
        let Some(peer_timeout) = step.protocol().coordination.peer_timeout else { return };
        self.targets.mark_timed_out(step.now, peer_timeout, |node| detector.record_timeout(node, true));
        if self.needs_replicas() {
            self.targets.expect_stand_ins(step, TargetState::TimedOut);
        }
    }

    fn on_replica_request(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>) {
        let replica = (msg.peer_node(), msg.message.vnode());
        let (key, version) = match msg.message {
            Message::Read { key, part, as_owner, .. } => {
                self.on_read_part_requested(step, replica, *part);
                self.targets.on_read(step, replica, *as_owner);
                (key, None)
            }
            Message::Write { key, owner, durable, version, .. } => {
                self.targets.on_write(step, replica, *owner, *durable);
                (key, Some(version))
            }
            Message::Relay(relay) => {
                for recipient in &relay.recipients {
                    self.targets.on_write(step, (recipient.node, recipient.vnode), recipient.owner, recipient.durable);
                }
                (&relay.key, Some(&relay.version))
            }
            Message::Repair { key, owner, .. } => {
                self.on_repair(step, (msg.peer_node(), *owner), msg.message.repaired());
                (key, None)
            }
            _ => return,
        };
        let matches_request = *key == self.key && version == self.version.as_ref();
        require!(
            step,
            RequestsReachReplicas,
            matches_request,
            "sent a replica a key or version that does not match the client's request"
        );
        let is_propagated = step.protocol().coordination.propagates_deadline;
        // The coordinator does not wait for the extra write to a pending replica.
        let is_extra = || {
            step.protocol().pending == PendingReplicaPolicy::Ignore
                && step
                    .placement
                    .gaining
                    .get(&step.segment(self.key))
                    .is_some_and(|gaining| gaining.contains(&replica.0))
        };
        if is_propagated && !is_extra() && !matches!(msg.message, Message::Repair { .. }) {
            let has_same_deadline = msg.message.deadline() == self.deadline.unwrap_or(Message::NO_DEADLINE);
            require!(
                step,
                TimeoutsAreKept,
                has_same_deadline,
                "sent a replica a deadline that does not match the request's deadline"
            );
        }
    }

    fn on_replica_response(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>, shared: &SharedRequestState) {
        let from = (msg.peer_node(), msg.message.vnode());
        let is_current_round = |part: &ReadPart| self.partial.is_second_round == (*part == ReadPart::DataAfterMismatch);
        match msg.message {
            Message::ReadReply { part, .. } if !is_current_round(part) => {}
            Message::Refused(original) if matches!(&**original, Message::Read { part, .. } if !is_current_round(part)) =>
                {}
            Message::Refused(original) if matches!(&**original, Message::Relay(relay) if relay.coordinator != step.node_id) =>
                {}
            Message::ReadReply { siblings: Some(versions), part, .. } => {
                let counts = !versions.is_empty() || step.protocol().reads.not_found == NotFoundPolicy::Counts;
                let is_late_digest = *part == ReadPart::Digest
                    && !step.protocol().reads.compares_late_digests
                    && (self.responses_in_reply.is_some() || self.reply.is_some());
                if self
                    .targets
                    .record_response(from, if counts { TargetState::Responded } else { TargetState::NotFound })
                    && !is_late_digest
                {
                    self.responses.push((from.0, versions.clone()));
                }
            }
            Message::WriteAck { stored: true, .. } => _ = self.targets.record_response(from, TargetState::Responded),
            Message::RepairAck { version, .. } => self.repairs.on_ack(from.0, version),
            Message::NotOwner { view, .. } => self.on_not_owner(step, from, view, shared),
            Message::Refused(original) => match &**original {
                Message::Relay(relay) => relay
                    .recipients
                    .iter()
                    .filter(|recipient| recipient.node == from.0)
                    .for_each(|recipient| self.on_failure(step, (recipient.node, recipient.vnode))),
                _ => self.on_failure(step, from),
            },
            _ => self.on_failure(step, from),
        }
        if self.responses_in_reply.is_none()
            && self.reply.is_none()
            && self.targets.has_quorum(step)
            && self.are_digests_resolved()
        {
            self.responses_in_reply = Some(self.responses.len());
        }
    }

    fn on_failure(&mut self, step: &AuditedStep<'_>, from: (NodeId, u8)) {
        if self.targets.record_response(from, TargetState::Failed) && self.needs_replicas() {
            self.targets.expect_stand_ins(step, TargetState::Failed);
        }
    }

    /// Handles `NotOwner`: a former owner's response does not count, and a new owner is contacted instead. For a write,
    /// it does count if the sender's view lists it as an owner, or a pending owner has been contacted.
    fn on_not_owner(&mut self, step: &AuditedStep<'_>, from: (NodeId, u8), view: &View, shared: &SharedRequestState) {
        let local_placement = if from.0 == step.node_id { Some(step.placement) } else { None };
        let Some(placement) = local_placement.or_else(|| shared.placements.get(&view.hash())) else { return };
        let n = step.protocol().profiles[usize::from(self.profile_id.0)].n;
        let owners = placement.ring.replicas_of(step.segment(self.key), n.into());
        if self.is_write() && (owners.contains(&from.0) || self.targets.has_contacted_pending_owner(step, from.0)) {
            self.targets.record_response(from, TargetState::Responded);
            return;
        }
        self.named_owners.splice(..0, owners.iter().copied());
        if !(self.needs_replicas() && self.targets.expect_redirect(step, from, &self.named_owners)) {
            self.on_failure(step, from);
        }
    }

    fn on_reply(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>, stale_reads: &mut StaleReadAudit) {
        let (Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. }) = *msg.message else { return };
        let name = step.names().key(self.key);
        require!(step, RepliesFollowAnswers, self.reply.is_none(), "replied twice to a request for {name}");
        match outcome {
            Outcome::Ok => self.on_success(step, msg.message, stale_reads),
            Outcome::Timeout
                if self.is_write()
                    && step.protocol().coordination.writes_fail_fast
                    && !self.targets.may_succeed(step) => {}
            Outcome::Timeout if self.lacks_own_copy(step) => {}
            Outcome::Timeout => {
                let is_due = self.deadline.is_some_and(|due| step.now >= due);
                let waited = step.now.since(self.started_at);
                require!(step, TimeoutsAreKept, is_due, "timed out a request for {name} after only {}", span(waited));
            }
            _ => {
                let is_doomed = self.is_read_doomed(step);
                require!(
                    step,
                    FailuresAreExplained,
                    is_doomed,
                    "failed a request for {name} that could still have succeeded"
                );
            }
        }
        self.reply = Some((outcome, step.now));
    }

    fn on_success(&mut self, step: &AuditedStep<'_>, reply: &Message, stale_reads: &mut StaleReadAudit) {
        let name = step.names().key(self.key);
        let is_exempt = if self.is_write() { self.accepts_hint() } else { self.may_reply_not_found(step) };
        let has_quorum = self.responses_in_reply.is_some();
        require!(
            step,
            RepliesFollowAnswers,
            has_quorum || is_exempt,
            "responded `ok` for {name} without reaching a quorum"
        );
        let count = self.responses.len().min(*self.responses_in_reply.get_or_insert(self.responses.len()));
        let mut answered: SmallVec<NodeId, 4> = self.responses[..count].iter().map(|(node, _)| *node).collect();
        match reply {
            Message::GetReply { siblings, fastest, .. } => {
                let merged =
                    Siblings::merged(step.scheme(), self.responses[..count].iter().map(|(_, versions)| versions));
                let is_valid = merged.same(siblings) && answered.first() == Some(fastest);
                require!(
                    step,
                    RepliesFollowAnswers,
                    is_valid,
                    "returned a result for {name} that does not match the responses of its quorum"
                );
                self.before_reply(step, &merged, has_quorum);
            }
            Message::PutReply { version, .. } => {
                require!(
                    step,
                    RepliesFollowAnswers,
                    *version == self.version,
                    "acknowledged a different version of {name} from the version it wrote"
                );
                answered = self
                    .targets
                    .iter()
                    .filter(|target| target.state == TargetState::Responded)
                    .map(|target| target.node)
                    .collect();
            }
            _ => {}
        }
        let required = if self.is_write() { self.profile.copies_at_ack() } else { self.profile.r };
        let owners = self.targets.owners.clone();
        let has_colocated_stand_in = self
            .targets
            .iter()
            .any(|target| target.vnode > 0 && target.owner.is_some() && answered.contains(&target.node));
        stale_reads.on_quorum(
            self.op,
            ObservedQuorum {
                responders: answered,
                owners,
                has_colocated_stand_in,
                n: self.profile.n,
                required: if has_quorum { required } else { 0 },
            },
        );
    }

    fn after_step(
        &mut self,
        step: &AuditedStep<'_>,
        (is_first_step, is_pending): (bool, bool),
        shared: &mut SharedRequestState,
    ) {
        let name = step.names().key(self.key);
        let has_failed = self.reply.is_some_and(|(outcome, _)| outcome != Outcome::Ok);
        if !has_failed {
            self.targets.check_all_contacted(step, is_first_step);
        }
        if self.reply.is_none() {
            require!(step, RepliesFollowAnswers, is_pending, "dropped a request for {name} without a reply");
            let is_ready = self.responses_in_reply.is_some() && !self.repairs.is_awaiting_acks();
            require!(
                step,
                RepliesFollowAnswers,
                !is_ready,
                "reached a quorum for {name} but did not reply to the client"
            );
            // A second round may proceed even if most replicas failed in the first.
            let may_still_succeed =
                self.partial.is_second_round && self.targets.may_succeed(step) || self.may_await_hedge(step);
            let is_doomed = self.responses_in_reply.is_none() && self.is_read_doomed(step) && !may_still_succeed;
            require!(
                step,
                RepliesFollowAnswers,
                !is_doomed,
                "did not fail a read of {name} that can no longer succeed"
            );
        } else if !self.is_write() {
            self.after_reply(step, is_pending, shared);
        } else if !is_pending && self.deadline.is_none_or(|due| step.now < due) {
            let is_waiting = self.targets.iter().any(|target| target.state == TargetState::Waiting);
            require!(
                step,
                RequestsReachReplicas,
                !is_waiting || self.lacks_own_copy(step),
                "stopped tracking a write of {name} while replica responses were still outstanding"
            );
        }
    }
}
