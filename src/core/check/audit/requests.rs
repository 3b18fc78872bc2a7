//! Gets and puts at their coordinator: a reply comes when, and only when, the answers or the timeout allow it.
//!
//! A plain request goes to the first N nodes and counts R or W answers; `targets` predicts its every question. The
//! questions of other requests are taken as they come, and checked by the rules of `partial` for reads and of `writes`
//! for writes. `repairs` has the contract of read repair.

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
use crate::protocol::level::Scope;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::{Placement, View};
use crate::version::{NextCounter, Scheme, Siblings, Version};

use partial_reads::PartialRead;
use read_repair::ReadRepairAudit;
use targets::{TargetState, Targets};

/// What the requests of all nodes share.
#[derive(Default)]
pub(super) struct SharedRequestState {
    /// The rings of the views that replicas have sent with `NotOwner`, by the hash of the view.
    pub placements: Map<u128, Rc<Placement>>,
    /// Reads that found stale replicas, and those of them that repaired.
    stale_reads: u64,
    repairing_reads: u64,
}

/// A request that is open at its coordinator.
struct Open {
    op: OpId,
    key: KeyId,
    /// As it was when the request began. A `replicate` step may have changed N since.
    profile: QuorumSettings,
    profile_id: QuorumSettingsId,
    began_at: SimTime,
    deadline: Option<SimTime>,
    /// The version of a write.
    version: Option<Version>,
    targets: Targets,
    /// The answers to a read, in their order.
    answers: SmallVec<[(NodeId, Siblings); 3]>,
    /// How many of them make the reply, once there are enough.
    gathered: Option<usize>,
    partial: PartialRead,
    /// The replicas of a write for which the coordinator had to keep a hint.
    hinted: SmallVec<[NodeId; 2]>,
    repairs: ReadRepairAudit,
    reply: Option<(Outcome, SimTime)>,
}

/// The requests of one process.
#[derive(Default)]
pub(super) struct RequestAudit {
    open: Map<RequestId, Box<Open>>,
    /// How many of them still owe their client a reply.
    pub pending_replies: usize,
}

/// The request that a message asks for or answers.
fn request_of(message: &Message) -> Option<RequestId> {
    match message {
        Message::Read { request, .. } | Message::Write { request, .. } | Message::Repair { request, .. } => {
            Some(*request)
        }
        Message::Relay(relay) => Some(relay.request),
        other => answered_request(other),
    }
}

fn answered_request(message: &Message) -> Option<RequestId> {
    match message {
        Message::ReadReply { request, .. } | Message::WriteAck { request, .. } => Some(*request),
        Message::NotOwner { request, .. } | Message::RepairAck { request, .. } => Some(*request),
        Message::Refused(question) => request_of(question),
        _ => None,
    }
}

impl RequestAudit {
    pub fn on_step(
        &mut self,
        at: &AuditedStep<'_>,
        (shared, stale): (&mut SharedRequestState, &mut StaleReadAudit),
        copies: &ShadowTable,
        suspicions: &mut DetectorAudit,
    ) {
        let is_first = matches!(at.input, Input::Message { message: Message::Get { .. } | Message::Put { .. }, .. });
        let id = match *at.input {
            _ if is_first => self.begin(at, copies),
            Input::Message { ref message, .. } => answered_request(message),
            Input::Timer(timer) => Some(timer.request()),
            Input::Wake(BackgroundTimer::Late(id) | BackgroundTimer::Deadline(id) | BackgroundTimer::Hedge(id)) => {
                Some(id)
            }
            _ => at.sent.first().filter(|mail| mail.peer == at.actor).and_then(|mail| answered_request(mail.message)),
        };
        let Some((id, open)) = id.and_then(|id| Some((id, self.open.get_mut(&id)?))) else { return };
        open.nothing_is_overdue(at);
        let known = open.targets.iter().len();
        let must_hedge = matches!(at.background_timer, Some(BackgroundTimer::Hedge(_))) && open.on_hedge_timer(at);
        match at.received {
            Some(mail) if answered_request(mail.message).is_some() => open.on_answer(at, mail, shared),
            None if matches!(at.input, Input::Timer(Timer::Peer(_))) => open.on_peer_timer(at, suspicions),
            _ => {}
        }
        for &mail in &at.sent {
            match mail.message {
                Message::GetReply { .. } | Message::PutReply { .. } => {
                    self.pending_replies -= usize::from(open.reply.is_none());
                    open.on_reply(at, mail, stale);
                }
                message if request_of(message) != Some(id) => {}
                message if answered_request(message).is_some() => open.on_answer(at, mail, shared),
                _ => open.on_question(at, mail),
            }
        }
        let is_open = at.node.is_request_pending(id);
        // The first questions of a write that is stored here first come later.
        let is_first = is_first && !open.holds_copies(at);
        open.after_step(at, (is_first, is_open), shared);
        match (open.targets.is_basic_quorum, open.is_write()) {
            (true, _) => {}
            (false, true) => open.after_write_step(at, is_first, is_open),
            (false, false) if is_first => open.after_first_round(at),
            (false, false) => open.after_read_step(at, known, must_hedge),
        }
        if !is_open {
            self.open.remove(&id);
        }
    }

    pub fn check_deadlines(&self, at: &AuditContext<'_>) {
        for open in self.open.sorted_keys().iter().filter_map(|id| self.open.get(id)) {
            open.nothing_is_overdue(at);
        }
    }

    /// A client's request has come. Returns its id if this node coordinates it.
    fn begin(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable) -> Option<RequestId> {
        let PeerMessage { op, message, .. } = at.received?;
        let (key, profile_id, put) = match message {
            Message::Get { key, profile } => (*key, *profile, None),
            Message::Put { key, profile, put, .. } if super::forwarding::should_coordinate(at) => {
                (*key, *profile, Some(put))
            }
            _ => return None,
        };
        let profile = at.protocol().profiles[usize::from(profile_id.0)];
        let targets = Targets::plan(at, (op, key), &profile, put.is_some());
        let version = at.node_events.iter().find_map(|node_event| match node_event {
            NodeEvent::Coordinated { version, .. } => Some(version.clone()),
            _ => None,
        });
        let id = at.sent.iter().find_map(|mail| request_of(mail.message));
        let name = at.names().key(key);
        if id.is_none() && version.is_none() {
            refusal_has_cause(at, key, &targets, put.map(|put| &**put));
            return None;
        }
        require!(at, RepliesFollowAnswers, targets.can_start(at), "began a request for {name} without enough replicas");
        if let Some(put) = put
            && at.protocol().coordination.conflicts == Conflicts::Refused
        {
            // A hint may hide a version of the table from the coordinator.
            let may_be_hidden = !at.is_version_order_transitive() && at.node.hints().has_key(key);
            let is_current = may_be_hidden || put.context.covers(copies.versions(key), at.scheme());
            require!(at, RepliesFollowAnswers, is_current, "accepted a write of {name} that conflicts with its copy");
        }
        let timeout = if put.is_some() { profile.put_timeout } else { profile.timeout };
        let latest = at.admission().timeout.map(|timeout| at.arrived_at + timeout);
        let open = Box::new(Open {
            op,
            key,
            profile,
            profile_id,
            began_at: at.now,
            deadline: timeout.map(|timeout| at.now + timeout).into_iter().chain(latest).min(),
            version,
            targets,
            answers: SmallVec::new(),
            gathered: None,
            partial: PartialRead::default(),
            hinted: SmallVec::new(),
            repairs: ReadRepairAudit::default(),
            reply: None,
        });
        self.open.insert(id?, open);
        self.pending_replies += 1;
        id
    }
}

/// A coordinator has asked nobody: it must say why, and be right.
fn refusal_has_cause(at: &AuditedStep<'_>, key: KeyId, targets: &Targets, put: Option<&Put>) {
    let name = at.names().key(key);
    let said = at.sent.iter().find_map(|mail| match *mail.message {
        Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. } => Some(outcome),
        Message::ForwardAck { refused, .. } => refused,
        _ => None,
    });
    let has_cause = match (said, put) {
        (Some(Outcome::TooFewReplicas), _) => targets.may_lack_replicas(at),
        (Some(Outcome::Refused), Some(put)) => {
            let mut held = at.node.versions(key).iter().chain(at.node.hints().of_key(key));
            // A merged clock also conflicts with the writes in the storage queue.
            let may_be_queued =
                matches!(at.scheme(), Scheme::VectorClock { next: NextCounter::Merged, .. }) && !at.is_storage_instant;
            let Coordination { conflicts, max_siblings, .. } = at.protocol().coordination;
            let count = at.node.versions(key).len() + at.node.hints().of_key(key).count();
            (conflicts == Conflicts::Refused
                || max_siblings.is_some_and(|most| may_be_queued || count >= most as usize))
                && (may_be_queued || held.any(|held| !put.context.covers(std::slice::from_ref(held), at.scheme())))
        }
        _ => false,
    };
    let word = said.map_or("nothing", Outcome::word);
    require!(at, FailuresAreExplained, has_cause, "asked no replica of {name} and answered `{word}` without a cause");
}

impl Open {
    fn is_write(&self) -> bool {
        self.version.is_some()
    }

    fn holds_copies(&self, at: &AuditedStep<'_>) -> bool {
        at.protocol().coordination.own_copy == LocalWriteOrder::First
            && self.is_write()
            && self.targets.contains(at.node_id)
    }

    fn never_fails(&self) -> bool {
        self.is_write() && self.profile.level(true).has_scope(Scope::HintsToo)
    }

    /// The peer timeout, unless the request's own comes first.
    fn peer_timeout(&self, at: &AuditContext<'_>) -> Option<Span> {
        let peer = at.protocol().coordination.peer_timeout?;
        self.deadline.is_none_or(|deadline| self.began_at + peer < deadline).then_some(peer)
    }

    /// Whether it still looks for replicas to ask. A write does so after its reply too.
    fn needs_replicas(&self) -> bool {
        self.is_write() || self.reply.is_none()
    }

    fn nothing_is_overdue(&self, at: &AuditContext<'_>) {
        let name = at.names().key(self.key);
        if let (None, Some(due)) = (self.reply, self.deadline) {
            require!(
                at,
                TimeoutsAreKept,
                !at.is_overdue(due),
                "missed the timeout of a request for {name} at {}",
                timestamp(due)
            );
        }
        if let (None, Some(due)) = (self.reply, self.partial.hedge_deadline) {
            require!(
                at,
                TimeoutsAreKept,
                !at.is_overdue(due),
                "missed the speculative retry of {name} at {}",
                timestamp(due)
            );
        }
        if let Some(peer) = self.peer_timeout(at) {
            for target in self.targets.iter().filter(|target| target.state == TargetState::Waiting) {
                let node = at.names().node(target.node);
                let due = target.sent_at + peer;
                require!(
                    at,
                    TimeoutsAreKept,
                    !at.is_overdue(due),
                    "missed the peer timeout of {node} at {}",
                    timestamp(due)
                );
            }
        }
    }

    fn on_peer_timer(&mut self, at: &AuditedStep<'_>, suspicions: &mut DetectorAudit) {
        let Some(peer) = at.protocol().coordination.peer_timeout else { return };
        self.targets.mark_timed_out(at.now, peer, |node| suspicions.record_timeout(node, true));
        if self.needs_replicas() {
            self.targets.expect_stand_ins(at, TargetState::TimedOut);
        }
    }

    fn on_question(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>) {
        let replica = (mail.peer_node(), mail.message.vnode());
        let (key, version) = match mail.message {
            Message::Read { key, part, as_owner, .. } => {
                self.on_read_part_requested(at, replica, *part);
                self.targets.on_read(at, replica, *as_owner);
                (key, None)
            }
            Message::Write { key, owner, durable, version, .. } => {
                self.targets.on_write(at, replica, *owner, *durable);
                (key, Some(version))
            }
            Message::Relay(relay) => {
                for copy in &relay.recipients {
                    self.targets.on_write(at, (copy.node, copy.vnode), copy.owner, copy.durable);
                }
                (&relay.key, Some(&relay.version))
            }
            Message::Repair { key, owner, .. } => {
                self.on_repair(at, (mail.peer_node(), *owner), mail.message.repaired());
                (key, None)
            }
            _ => return,
        };
        let is_its_own = *key == self.key && version == self.version.as_ref();
        require!(at, RequestsReachReplicas, is_its_own, "sent another key or version than its request is about");
        let is_propagated = at.protocol().coordination.propagates_deadline;
        // Nobody waits for the extra copy to a pending replica.
        let is_extra = || {
            at.protocol().pending == PendingReplicaPolicy::Ignore
                && at.placement.gaining.get(&at.segment(self.key)).is_some_and(|gaining| gaining.contains(&replica.0))
        };
        if is_propagated && !is_extra() && !matches!(mail.message, Message::Repair { .. }) {
            let is_carried = mail.message.deadline() == self.deadline.unwrap_or(Message::NO_DEADLINE);
            require!(at, TimeoutsAreKept, is_carried, "sent another deadline than that of its request");
        }
    }

    fn on_answer(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>, shared: &SharedRequestState) {
        let from = (mail.peer_node(), mail.message.vnode());
        let is_of_round = |part: &ReadPart| self.partial.is_second_round == (*part == ReadPart::DataAfterMismatch);
        match mail.message {
            Message::ReadReply { part, .. } if !is_of_round(part) => {}
            Message::Refused(question) if matches!(&**question, Message::Read { part, .. } if !is_of_round(part)) => {}
            Message::Refused(question) if matches!(&**question, Message::Relay(relay) if relay.coordinator != at.node_id) =>
                {}
            Message::ReadReply { siblings: Some(held), part, .. } => {
                let counts = !held.is_empty() || at.protocol().reads.not_found == NotFoundPolicy::Counts;
                let is_late_digest = *part == ReadPart::Digest && (self.gathered.is_some() || self.reply.is_some());
                if self
                    .targets
                    .record_response(from, if counts { TargetState::Responded } else { TargetState::NotFound })
                    && !is_late_digest
                {
                    self.answers.push((from.0, held.clone()));
                }
            }
            Message::WriteAck { stored: true, .. } => _ = self.targets.record_response(from, TargetState::Responded),
            Message::RepairAck { version, .. } => self.repairs.on_ack(from.0, version),
            Message::NotOwner { view, .. } => self.on_not_owner(at, from, view, shared),
            Message::Refused(question) => match &**question {
                Message::Relay(relay) => relay
                    .recipients
                    .iter()
                    .filter(|copy| copy.node == from.0)
                    .for_each(|copy| self.on_failure(at, (copy.node, copy.vnode))),
                _ => self.on_failure(at, from),
            },
            _ => self.on_failure(at, from),
        }
        if self.gathered.is_none() && self.reply.is_none() && self.targets.has_quorum(at) && self.are_digests_resolved()
        {
            self.gathered = Some(self.answers.len());
        }
    }

    fn on_failure(&mut self, at: &AuditedStep<'_>, from: (NodeId, u8)) {
        if self.targets.record_response(from, TargetState::Failed) && self.needs_replicas() {
            self.targets.expect_stand_ins(at, TargetState::Failed);
        }
    }

    /// The answer of a former owner does not count, and a new owner is asked in its place.
    fn on_not_owner(&mut self, at: &AuditedStep<'_>, from: (NodeId, u8), view: &View, shared: &SharedRequestState) {
        let local_placement = if from.0 == at.node_id { Some(at.placement) } else { None };
        let Some(placement) = local_placement.or_else(|| shared.placements.get(&view.hash())) else { return };
        let n = at.protocol().profiles[usize::from(self.profile_id.0)].n;
        let owners = placement.ring.replicas_of(at.segment(self.key), n.into());
        if self.is_write() && (owners.contains(&from.0) || self.targets.has_contacted_pending_owner(at, from.0)) {
            self.targets.record_response(from, TargetState::Responded);
        } else if !(self.needs_replicas() && self.targets.expect_redirect(at, from, owners)) {
            self.on_failure(at, from);
        }
    }

    fn on_reply(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>, stale: &mut StaleReadAudit) {
        let (Message::GetReply { outcome, .. } | Message::PutReply { outcome, .. }) = *mail.message else { return };
        let name = at.names().key(self.key);
        require!(at, RepliesFollowAnswers, self.reply.is_none(), "replied twice to a request for {name}");
        match outcome {
            Outcome::Ok => self.on_success(at, mail.message, stale),
            Outcome::Timeout
                if self.is_write() && at.protocol().coordination.writes_fail_fast && !self.targets.may_succeed(at) => {}
            Outcome::Timeout => {
                let is_due = self.deadline.is_some_and(|due| at.now >= due);
                let waited = at.now.since(self.began_at);
                require!(at, TimeoutsAreKept, is_due, "gave up a request for {name} after only {}", span(waited));
            }
            _ => {
                let is_hopeless = self.is_read_doomed(at);
                require!(
                    at,
                    FailuresAreExplained,
                    is_hopeless,
                    "gave up a request for {name} that could still succeed"
                );
            }
        }
        self.reply = Some((outcome, at.now));
    }

    fn on_success(&mut self, at: &AuditedStep<'_>, reply: &Message, stale: &mut StaleReadAudit) {
        let name = at.names().key(self.key);
        let is_excused = if self.is_write() { self.never_fails() } else { self.may_reply_not_found(at) };
        let is_met = self.gathered.is_some();
        require!(at, RepliesFollowAnswers, is_met || is_excused, "answered `ok` for {name} without its quorum");
        let count = self.answers.len().min(*self.gathered.get_or_insert(self.answers.len()));
        let mut answered: SmallVec<[NodeId; 4]> = self.answers[..count].iter().map(|(node, _)| *node).collect();
        match reply {
            Message::GetReply { siblings, fastest, .. } => {
                let merged = Siblings::merged(at.scheme(), self.answers[..count].iter().map(|(_, held)| held));
                let is_right = merged.same(siblings) && answered.first() == Some(fastest);
                require!(
                    at,
                    RepliesFollowAnswers,
                    is_right,
                    "replied for {name} with other than what its quorum holds"
                );
                self.before_reply(at, &merged, is_met);
            }
            Message::PutReply { version, .. } => {
                require!(at, RepliesFollowAnswers, *version == self.version, "acknowledged another version of {name}");
                answered = self
                    .targets
                    .iter()
                    .filter(|target| target.state == TargetState::Responded)
                    .map(|target| target.node)
                    .collect();
            }
            _ => {}
        }
        let need = if self.is_write() { self.profile.copies_at_ack() } else { self.profile.r };
        let owners = self.targets.owners.clone();
        let shares_nodes = self
            .targets
            .iter()
            .any(|target| target.vnode > 0 && target.owner.is_some() && answered.contains(&target.node));
        stale.on_quorum(
            self.op,
            ObservedQuorum {
                responders: answered,
                owners,
                has_colocated_stand_in: shares_nodes,
                n: self.profile.n,
                required: if is_met { need } else { 0 },
            },
        );
    }

    fn after_step(&mut self, at: &AuditedStep<'_>, (is_first, is_open): (bool, bool), shared: &mut SharedRequestState) {
        let name = at.names().key(self.key);
        let has_failed = self.reply.is_some_and(|(outcome, _)| outcome != Outcome::Ok);
        if !has_failed {
            self.targets.check_all_contacted(at, is_first);
        }
        if self.reply.is_none() {
            require!(at, RepliesFollowAnswers, is_open, "dropped a request for {name} without a reply");
            let is_ready = self.gathered.is_some() && !self.repairs.is_awaiting_acks();
            require!(at, RepliesFollowAnswers, !is_ready, "has the quorum of a request for {name}, and does not reply");
            // A second round gets its chance even if most replicas have failed in the first.
            let has_chance = self.partial.is_second_round && self.targets.may_succeed(at);
            let is_hopeless = self.gathered.is_none() && self.is_read_doomed(at) && !has_chance;
            require!(at, RepliesFollowAnswers, !is_hopeless, "keeps a read of {name} open that cannot succeed");
        } else if !self.is_write() {
            self.after_reply(at, is_open, shared);
        } else if !is_open && self.deadline.is_none_or(|due| at.now < due) {
            let is_waiting = self.targets.iter().any(|target| target.state == TargetState::Waiting);
            require!(at, RequestsReachReplicas, !is_waiting, "stopped looking after the copies of a write of {name}");
        }
    }
}
