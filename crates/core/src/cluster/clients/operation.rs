//! The state of one client operation. An operation has one or two parts, each of which is a get or a put.

use std::rc::Rc;

use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::{Message, Put};
use crate::protocol::config::QuorumSettingsId;
use crate::protocol::operation::{Outcome, RequestId};
use crate::version::{Siblings, Value, Version};
use crate::workload::OpKind;
use crate::workload::config::{OperationKind, RetryPolicy, RetryTarget};

/// The highest attempt number. The id of a write has room for only 256 attempts.
const LAST_ATTEMPT: u16 = 255;

/// The get or put that an operation is currently executing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    Get,
    /// The read of a read-modify-write update.
    UpdateGet,
    /// The write of a read-modify-write update.
    UpdatePut,
    Put,
    /// The write of a `write_then_read` operation.
    PutBeforeReadBack,
    /// The read of a `write_then_read` operation.
    ReadBack,
}

/// The original request of a hedged get. The hedge is the current attempt, and the original is the attempt before it.
#[derive(Clone, Copy)]
pub(super) struct HedgedRequest {
    target_node: Option<NodeId>,
}

/// The state that an update keeps across restarts.
pub(super) struct RestartState {
    /// The id under which the end of the whole update is reported.
    pub first_put: OpId,
    pub count: u32,
    /// The backoff before the latest restart.
    pub last_backoff: Span,
}

/// An operation in progress.
pub(super) struct PendingOperation {
    /// The id of the current get or put. The second part of an operation has its own id.
    pub op: OpId,
    pub attempt: u16,
    pub group: GroupId,
    pub kind: OperationKind,
    pub stage: Stage,
    pub key: KeyId,
    pub profile: QuorumSettingsId,
    pub timeout: Option<Span>,
    /// The number of retries of the current get or put. A resend after a refused connection does not count.
    pub retry_count: u32,
    /// Whether the operation's group hedges reads, backs off before retries or has a retry budget.
    pub is_paced: bool,
    /// Whether a `write_then_read` or a restarted update is waiting between a put and the following get.
    pub is_between_parts: bool,
    /// The length of the backoff before the latest retry.
    pub last_backoff: Span,
    /// When the get was last sent, not counting hedges. It is updated only if `is_paced` is set.
    pub last_sent_at: SimTime,
    pub hedged: Option<HedgedRequest>,
    /// The node to which the current attempt was sent.
    pub target_node: Option<NodeId>,
    /// The nodes that earlier attempts went to, and that the next retry or hedge should avoid.
    pub avoided_nodes: Vec<NodeId>,
    /// When the operation was due to begin. Its latency counts from this time.
    pub intended_at: SimTime,
    /// When the operation's first request was sent.
    pub started_at: SimTime,
    /// When the current get or put was due to begin.
    pub stage_due_at: SimTime,
    /// When the first attempt of the current get or put was sent.
    pub first_sent_at: SimTime,
    /// A bit mask of the measurement windows that were open when the operation was due.
    pub windows: u64,
    /// The value of a write, once it is known.
    pub value: Value,
    pub size: u32,
    pub context: Siblings,
    /// The value of `SessionCache::response_seq` when the operation began. A response with a higher number overlapped
    /// this operation.
    pub response_seq_at_start: u64,
    /// The replica that responded first to a read of the key.
    pub fastest_replica: Option<NodeId>,
    /// Random bits that choose the item that an update removes.
    pub item_selector: u64,
    /// The index of the script step that started the operation, if it is scripted.
    pub step: Option<u32>,
    /// The node to contact, if a script names one.
    pub via: Option<NodeId>,
    /// The node to which the operation's latest read was sent.
    pub read_coordinator: Option<NodeId>,
    /// Whether the read missed an acknowledged write. Only scripted operations report this.
    pub stale: Option<bool>,
    /// The slot of the multi-get that this get belongs to.
    pub multi_get: Option<u32>,
    pub restarts: Option<Box<RestartState>>,
}

impl PendingOperation {
    /// Creates an operation that begins at `now`. The caller fills in the settings of the client group, such as the
    /// timeout.
    pub(super) fn new(op: OpId, group: GroupId, kind: OperationKind, key: KeyId, now: SimTime) -> PendingOperation {
        PendingOperation {
            op,
            attempt: 0,
            group,
            kind,
            stage: match kind {
                OperationKind::Get => Stage::Get,
                OperationKind::Update | OperationKind::Remove => Stage::UpdateGet,
                OperationKind::Put | OperationKind::Delete => Stage::Put,
                OperationKind::WriteThenRead => Stage::PutBeforeReadBack,
            },
            key,
            profile: QuorumSettingsId(0),
            timeout: None,
            retry_count: 0,
            is_paced: false,
            is_between_parts: false,
            last_backoff: Span::ZERO,
            last_sent_at: now,
            hedged: None,
            target_node: None,
            avoided_nodes: Vec::new(),
            intended_at: now,
            started_at: now,
            stage_due_at: now,
            first_sent_at: now,
            windows: 0,
            value: Value::Tombstone,
            size: 0,
            context: Siblings::new(),
            response_seq_at_start: 0,
            fastest_replica: None,
            item_selector: 0,
            step: None,
            via: None,
            read_coordinator: None,
            stale: None,
            multi_get: None,
            restarts: None,
        }
    }

    pub(super) fn session(&self) -> SessionId {
        self.op.session()
    }

    /// Returns whether the current part is a read.
    pub(super) fn is_read(&self) -> bool {
        matches!(self.stage, Stage::Get | Stage::UpdateGet | Stage::ReadBack)
    }

    /// Returns the kind under which metrics count the current get or put, and whether it is a part of an update.
    pub(super) fn metric_kind(&self) -> (OpKind, bool) {
        match self.stage {
            Stage::Get | Stage::ReadBack => (OpKind::Get, false),
            Stage::UpdateGet => (OpKind::Get, true),
            Stage::UpdatePut => (OpKind::Put, true),
            Stage::Put if self.kind == OperationKind::Delete => (OpKind::Delete, false),
            Stage::Put | Stage::PutBeforeReadBack => (OpKind::Put, false),
        }
    }

    /// Returns the kind of request that follows if the current one succeeds; `None` if the operation ends with it.
    pub(super) fn next_kind(&self) -> Option<OpKind> {
        match self.stage {
            Stage::UpdateGet => Some(OpKind::Put),
            Stage::PutBeforeReadBack => Some(OpKind::Get),
            Stage::Get | Stage::UpdatePut | Stage::Put | Stage::ReadBack => None,
        }
    }

    pub(super) fn has_attempts_left(&self) -> bool {
        self.attempt < LAST_ATTEMPT
    }

    /// Returns whether the rule allows a retry after this failure.
    pub(super) fn may_retry(&self, outcome: Outcome, (max_retries, rule): (u32, &RetryPolicy)) -> bool {
        self.retry_count < max_retries
            && (rule.on.contains(&outcome) || mutant::is(Mutant::RETRIES_EVERY_FAILURE))
            && self.has_attempts_left()
    }

    /// Prepares the next attempt as a retry. `target` selects any node, the same node or an untried node.
    pub(super) fn prepare_retry(&mut self, target: RetryTarget) {
        self.retry_count += 1;
        self.attempt += 1;
        match target {
            RetryTarget::Any => self.target_node = None,
            RetryTarget::Same => {}
            RetryTarget::Next => self.avoided_nodes.extend(self.target_node.take()),
        }
    }

    /// Prepares the next attempt as a hedge, which avoids the node of the outstanding request.
    pub(super) fn prepare_hedge(&mut self) {
        self.hedged = Some(HedgedRequest { target_node: self.target_node });
        self.avoided_nodes.extend(self.target_node.take());
        self.attempt += 1;
    }

    /// Given one attempt of a hedged get, returns the number of the other attempt; `None` if the get is not hedged.
    pub(super) fn paired_attempt(&self, attempt: u16) -> Option<u16> {
        self.hedged.map(|_| if attempt == self.attempt { attempt - 1 } else { self.attempt })
    }

    /// Clears the hedge after both requests of a hedged get have ended. A retry to the same node will go to the node of
    /// the original request.
    pub(super) fn end_hedge(&mut self, target: RetryTarget) {
        let Some(original) = self.hedged.take() else { return };
        if target == RetryTarget::Next {
            return;
        }
        self.target_node = original.target_node;
        self.avoided_nodes.clear();
    }

    /// Returns the node to which an outstanding attempt was sent.
    pub(super) fn attempt_target(&self, attempt: u16) -> Option<NodeId> {
        match self.hedged {
            Some(original) if attempt < self.attempt => original.target_node,
            _ => self.target_node,
        }
    }

    /// Prepares an attempt at another node after a refused or closed connection.
    /// Returns false if no attempts are left.
    pub(super) fn try_another_node(&mut self) -> bool {
        let has_attempts = self.has_attempts_left();
        if has_attempts {
            self.attempt += 1;
            self.target_node = None;
        }
        has_attempts
    }

    /// Resets the request state for the operation's second part (the put of an update, or a read-back), which has its
    /// own id.
    pub(super) fn begin_second_part(&mut self, stage: Stage, now: SimTime) {
        self.op = self.op.second_request();
        self.begin_part(stage, now);
    }

    /// Resets the request state for a get or put whose id is already set.
    #[inline(always)]
    pub(super) fn begin_part(&mut self, stage: Stage, now: SimTime) {
        self.stage = stage;
        self.stage_due_at = now;
        self.first_sent_at = now;
        self.attempt = 0;
        self.retry_count = 0;
        self.target_node = None;
        self.is_between_parts = false;
        self.last_backoff = Span::ZERO;
        self.avoided_nodes.clear();
        self.context = Siblings::new();
    }

    /// Builds the message for the current get or put. `now` is the time on the client's clock, which may be skewed.
    pub(super) fn build_request(&self, now: SimTime) -> Message {
        let &PendingOperation { key, profile, .. } = self;
        if self.is_read() {
            return Message::Get { key, profile };
        }
        let put = Put {
            value: self.value.clone(),
            size: self.size,
            context: self.context.clone(),
            client_stamp: now.0,
            preferred: self.fastest_replica,
        };
        Message::Put { key, profile, forwarded: RequestId::NONE, again: false, put: Rc::new(put) }
    }
}

/// The result of a get or put, as the client sees it.
pub(super) struct ClientResponse {
    pub outcome: Outcome,
    pub read: Siblings,
    pub written: Option<Version>,
    /// The replica that responded first to the coordinator.
    pub fastest_replica: Option<NodeId>,
}

impl ClientResponse {
    pub(super) fn without_data(outcome: Outcome) -> ClientResponse {
        ClientResponse { outcome, read: Siblings::new(), written: None, fastest_replica: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn update_get_and_put_have_separate_ids() {
        let id = OpId::of_session(SessionId(4), 6);
        let mut update = PendingOperation::new(id, GroupId(0), OperationKind::Update, KeyId(1), SimTime(5));
        assert_eq!((update.is_read(), update.metric_kind()), (true, (OpKind::Get, true)));
        assert!(matches!(update.build_request(SimTime(5)), Message::Get { .. }));
        update.attempt = 2;
        update.begin_second_part(Stage::UpdatePut, SimTime(9));
        assert_eq!((update.is_read(), update.metric_kind()), (false, (OpKind::Put, true)));
        assert!(matches!(update.build_request(SimTime(9)), Message::Put { .. }));
        assert_eq!((update.op, update.attempt), (OpId::of_session(SessionId(4), 7), 0));
        assert_eq!((update.intended_at, update.stage_due_at), (SimTime(5), SimTime(9)));
    }

    #[test]
    fn refused_request_is_not_retried() {
        let id = OpId::of_session(SessionId(0), 0);
        let mut get = PendingOperation::new(id, GroupId(0), OperationKind::Get, KeyId(1), SimTime(0));
        let one_retry = (1, &RetryPolicy::default());
        assert!(!get.may_retry(Outcome::Refused, one_retry) && get.may_retry(Outcome::Timeout, one_retry));
        get.prepare_retry(RetryTarget::Any);
        assert!(!get.may_retry(Outcome::Timeout, one_retry), "only one retry is allowed");
    }
}
