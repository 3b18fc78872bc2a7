//! The observer that builds a [`Recording`].

use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim_core::check::{Checker, CheckerOptions};
use dynamo_sim_core::cluster::{
    FinishedOperation, Header, Inspector, Interest, Observation, Observer, Reception, RunConfig,
};
use dynamo_sim_core::kernel::{GroupId, KeyId, Map, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::network::{Leg, MessageFate};
use dynamo_sim_core::node::{ExchangeMessage, LeftoverMessage, Message as Sent, ReadPart, TransferMessage};
use dynamo_sim_core::protocol::{AppliedBy, NodeEvent};
use dynamo_sim_core::ring::Placement;
use dynamo_sim_core::staleness::ReadVerdict;
use dynamo_sim_core::store::HintKey;
use dynamo_sim_core::version::{Siblings, Version};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::{TraceFormatter, parent_op};
use smallvec::SmallVec;

use super::tokens::TokenHistory;
use super::{
    CreatedVersion, Hint, HintOutcome, KeyBatch, KeyListing, ListingPurpose, Message, MessageRole, MessageStatus,
    Operation, PreferenceList, Recording, SpanKind, StateSpan, StorageChange,
};
use crate::messages::mentioned_keys;

/// The time and the node of an event.
type EventSite = (SimTime, NodeId);

/// Records a run.
#[derive(Debug)]
pub struct Recorder<'a> {
    config: &'a RunConfig,
    recording: Recording,
    /// The index of each operation, keyed by (ID, whether it is an update). The flag is needed because an update has
    /// the same ID as its get.
    operations: Map<(OpId, bool), u32>,
    /// For each scripted client, the script step of its next operation.
    next_step: Map<SessionId, u32>,
    /// For each node and key, the index of its latest entry in `storage_changes`.
    latest_changes: BTreeMap<(NodeId, KeyId), u32>,
    /// The indices of the hints that nodes currently hold. Sorted by key first, because every hint event looks up the
    /// hints of one key.
    hints: BTreeMap<(NodeId, KeyId, HintKey), u32>,
    /// The indices of the spans that are still open: faults by step, nodes that are down or paused, and suspicions.
    open_faults: Vec<(u32, u32)>,
    open_outages: Map<NodeId, u32>,
    open_suspicions: BTreeMap<(NodeId, NodeId), u32>,
    /// The newest placement, which reflects the most membership changes.
    placement: Option<Rc<Placement>>,
    /// The index of each key's latest preference list.
    latest_lists: Vec<u32>,
    /// The intended owner of the next batch of hints that a node sends.
    next_hint_owner: Option<NodeId>,
    /// The indices of requests to replicas, by operation, sender and receiver. They link a response to its request when
    /// the replica sends it later, after waiting for storage.
    replica_requests: Map<(OpId, NodeId, NodeId), u32>,
    /// The index and verdict of each stale read.
    stale_reads: Vec<(u32, ReadVerdict)>,
    /// Whether to omit data that only diagrams, pages and exports need.
    pub(super) highlights_only: bool,
    /// The keys whose events reach this recorder, or `None` for all keys.
    pub(super) watched_keys: Option<Vec<KeyId>>,
}

impl<'a> Recorder<'a> {
    /// Creates a recorder for a run that has not started.
    pub fn new(config: &'a RunConfig) -> Recorder<'a> {
        Recorder {
            config,
            recording: Recording { tokens: TokenHistory::new(config), ..Recording::default() },
            operations: Map::default(),
            next_step: Map::default(),
            latest_changes: BTreeMap::new(),
            hints: BTreeMap::new(),
            open_faults: Vec::new(),
            open_outages: Map::default(),
            open_suspicions: BTreeMap::new(),
            placement: None,
            latest_lists: Vec::new(),
            next_hint_owner: None,
            replica_requests: Map::default(),
            stale_reads: Vec::new(),
            highlights_only: false,
            watched_keys: None,
        }
    }

    /// Creates the checker that must observe the same run, because it decides which writes are lost.
    pub fn checker(&self) -> Checker<'a> {
        let mut checker = Checker::new(self.config, CheckerOptions::default());
        checker.list_lost_writes();
        checker
    }

    /// Returns the recording of a run that finished at `end`.
    pub fn finish(mut self, end: SimTime, checker: Checker<'_>) -> Recording {
        self.recording.end = end;
        for span in &mut self.recording.spans {
            span.has_ended = span.to != SimTime::MAX;
            span.to = span.to.min(end);
        }
        let (violations, _) = checker.finish();
        self.recording.mark_hidden_losses(violations.hidden_losses());
        self.recording.collect_highlights(&self.stale_reads, violations.lost_writes());
        self.recording
    }

    fn operation_mut(&mut self, op: OpId) -> Option<&mut Operation> {
        let index = *self.operations.get(&(op, false))?;
        Some(&mut self.recording.operations[index as usize])
    }

    fn on_started(&mut self, now: SimTime, started: OperationStart, intended_at: SimTime) {
        let OperationStart { op, kind, part, group, session, key } = started;
        let step = match self.next_step.remove(&session) {
            None if part => self
                .operations
                .get(&(parent_op(op), true))
                .and_then(|index| self.recording.operations[*index as usize].step),
            step => step,
        };
        let is_update = kind == OpKind::Update;
        self.operations.insert((op, is_update), self.recording.operations.len() as u32);
        self.recording.operations.push(Operation {
            id: op,
            step,
            group,
            session,
            kind,
            key,
            is_part: part,
            intended_at,
            started_at: now,
            ended_at: None,
            outcome: None,
            read: Siblings::new(),
            written: None,
            created_versions: SmallVec::new(),
            coordinator: None,
            quorum_replicas: SmallVec::new(),
            missed_count: 0,
            missed_versions: SmallVec::new(),
            staleness: Span::ZERO,
        });
    }

    fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let is_update = finished.kind == OpKind::Update;
        let op = if is_update { parent_op(finished.op) } else { finished.op };
        let Some(&index) = self.operations.get(&(op, is_update)) else { return };
        let operation = &mut self.recording.operations[index as usize];
        operation.ended_at = Some(now);
        operation.outcome = Some(finished.outcome);
        operation.read = finished.read.clone();
        operation.written = finished.written.cloned();
        if let Some(verdict) = finished.verdict.filter(|verdict| verdict.is_stale()) {
            operation.missed_count = verdict.missed;
            operation.staleness = verdict.age(finished.sent_at);
            self.stale_reads.push((index, *verdict));
        }
        if !is_update && let Some(written) = finished.written {
            self.on_acked(now, written);
        }
    }

    fn on_acked(&mut self, now: SimTime, version: &Version) {
        let Some(index) = self.recording.version_index(version) else { return };
        self.recording.versions[index as usize].acked_at = Some(now);
    }

    fn on_version_created(&mut self, now: SimTime, (op, key): (OpId, KeyId), version: &Version, context: &[Version]) {
        let index = self.recording.versions.len() as u32;
        let operation = self.operations.get(&(op, false)).copied();
        if let Some(operation) = operation {
            self.recording.operations[operation as usize].created_versions.push(index);
        }
        let parents = context.iter().map(Version::write).collect();
        self.recording.add_version(CreatedVersion {
            at: now,
            key,
            version: version.clone(),
            operation,
            parents,
            acked_at: None,
            lost_at: None,
            hidden_loss_at: None,
        });
    }

    /// Records the versions of `key` that a node currently stores, if they have changed.
    fn poll_key(&mut self, (now, node): EventSite, key: KeyId, applied_by: Option<AppliedBy>, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(node) else { return };
        let versions = state.versions(key);
        let before =
            self.latest_changes.get(&(node, key)).map(|last| &self.recording.storage_changes[*last as usize].versions);
        // An event that changes a key twice is reported twice, both times with the final state, so duplicates are
        // skipped.
        if before.map_or(versions.is_empty(), |before| before.versions() == versions) {
            return;
        }
        self.latest_changes.insert((node, key), self.recording.storage_changes.len() as u32);
        self.recording.storage_changes.push(StorageChange {
            at: now,
            node,
            key,
            versions: Siblings::from(versions),
            applied_by,
        });
    }

    /// Reads a node's hints for one key or for all keys. Hints that have disappeared are recorded as ended by `reason`.
    fn poll_hints(&mut self, (now, holder): EventSite, key: Option<KeyId>, reason: HintOutcome, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(holder) else { return };
        let first = HintKey { owner: NodeId(0), key: KeyId(0), seq: 0 };
        let last = HintKey { owner: NodeId(u32::MAX), key: KeyId(u32::MAX), seq: u64::MAX };
        let known =
            self.hints.range((holder, key.unwrap_or(first.key), first)..=(holder, key.unwrap_or(last.key), last));
        let removed: Vec<HintKey> = known
            .map(|((.., hint_key), _)| *hint_key)
            .filter(|hint_key| state.hints().get(*hint_key).is_none())
            .collect();
        for hint_key in removed {
            if let Some(index) = self.hints.remove(&(holder, hint_key.key, hint_key)) {
                self.recording.hints[index as usize].removal = Some((now, reason));
            }
        }
        for (hint_key, hint) in key.into_iter().flat_map(|key| state.hints().iter_key(key)) {
            self.hints.entry((holder, hint_key.key, *hint_key)).or_insert_with(|| {
                let HintKey { owner, key, .. } = *hint_key;
                self.recording.hints.push(Hint {
                    at: now,
                    holder,
                    owner,
                    key,
                    version: hint.version.clone(),
                    removal: None,
                });
                self.recording.hints.len() as u32 - 1
            });
        }
    }

    /// Reads which peers a node suspects, and opens or closes suspicion spans accordingly.
    fn poll_suspects(&mut self, (now, node): EventSite, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(node) else { return };
        let suspects: Vec<NodeId> = state.suspects().collect();
        let known = self.open_suspicions.range((node, NodeId(0))..=(node, NodeId(u32::MAX)));
        let known: Vec<(NodeId, u32)> = known.map(|((_, peer), index)| (*peer, *index)).collect();
        for (peer, index) in &known {
            if suspects.binary_search(peer).is_err() {
                self.recording.spans[*index as usize].to = now;
                self.open_suspicions.remove(&(node, *peer));
            }
        }
        for peer in suspects {
            if !self.open_suspicions.contains_key(&(node, peer)) {
                let index = self.open_span(now, SpanKind::Suspects(node, peer));
                self.open_suspicions.insert((node, peer), index);
            }
        }
    }

    /// Records the changed preference lists of the keys from index `first` on.
    fn poll_preference_lists(&mut self, now: SimTime, first: usize, nodes: Inspector<'_>) {
        if self.highlights_only {
            return;
        }
        let Some(placement) = &self.placement else { return };
        if let Some(TokenHistory { key_positions: keys, .. }) = &mut self.recording.tokens {
            keys.extend((keys.len() as u32..nodes.keys.len()).map(|key| nodes.keys.position(KeyId(key))));
        }
        for key in (first as u32..nodes.keys.len()).map(KeyId) {
            let list = placement.ring.list(nodes.keys.segment(key));
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), placement.ring.replicas()).len() as u8;
            let known = self.latest_lists.get(key.index()).map(|last| &self.recording.preference_lists[*last as usize]);
            if known.is_some_and(|known| known.nodes[..] == *list && known.owner_count == owners) {
                continue;
            }
            let index = self.recording.preference_lists.len() as u32;
            match self.latest_lists.get_mut(key.index()) {
                Some(last) => *last = index,
                None => self.latest_lists.push(index),
            }
            let nodes = SmallVec::from(list);
            self.recording.preference_lists.push(PreferenceList { at: now, key, nodes, owner_count: owners });
        }
    }

    fn on_placed(&mut self, now: SimTime, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let rank = |placement: &Placement| (placement.in_force.len(), placement.pending.len());
        let is_first = self.placement.is_none();
        if self.placement.as_ref().is_some_and(|known| rank(placement) <= rank(known)) {
            return;
        }
        if let Some(tokens) = &mut self.recording.tokens {
            tokens.record_ring(now, &placement.ring);
        }
        self.placement = Some(Rc::clone(placement));
        self.poll_preference_lists(now, 0, nodes);
        if is_first {
            for node in nodes.iter() {
                for key in self.watched_keys.clone().unwrap_or_else(|| node.table().keys_sorted()) {
                    self.poll_key((now, node.id()), key, None, nodes);
                }
            }
        }
    }

    /// Opens a span and returns its index.
    fn open_span(&mut self, now: SimTime, kind: SpanKind) -> u32 {
        self.recording.spans.push(StateSpan { from: now, to: SimTime::MAX, has_ended: false, kind });
        self.recording.spans.len() as u32 - 1
    }

    fn on_fault(&mut self, now: SimTime, step: u32, is_start: bool) {
        if is_start {
            let index = self.open_span(now, SpanKind::Fault(step));
            self.open_faults.push((step, index));
        } else if let Some(position) = self.open_faults.iter().position(|(open_step, _)| *open_step == step) {
            let (_, index) = self.open_faults.remove(position);
            self.recording.spans[index as usize].to = now;
        }
    }

    /// Records that a node crashes or pauses. If the node is already down, a pause is ignored, and a crash ends the
    /// open span and begins a new span.
    fn on_down(&mut self, (now, node): EventSite, crashed: bool) {
        if let Some(&index) = self.open_outages.get(&node) {
            if !crashed {
                return;
            }
            self.recording.spans[index as usize].to = now;
        }
        let kind = if crashed { SpanKind::Crashed(node, None) } else { SpanKind::Paused(node) };
        let index = self.open_span(now, kind);
        self.open_outages.insert(node, index);
    }

    fn on_up(&mut self, (now, node): EventSite) {
        if let Some(index) = self.open_outages.remove(&node) {
            self.recording.spans[index as usize].to = now;
        }
    }

    fn on_data_lost(
        &mut self,
        site: EventSite,
        crash: Option<dynamo_sim_core::protocol::DiskFate>,
        nodes: Inspector<'_>,
    ) {
        let (_, node) = site;
        if let Some(index) = self.open_outages.get(&node)
            && let SpanKind::Crashed(_, fate) = &mut self.recording.spans[*index as usize].kind
        {
            *fate = crash;
        }
        let keys: Vec<KeyId> =
            self.latest_changes.range((node, KeyId(0))..=(node, KeyId(u32::MAX))).map(|((_, key), _)| *key).collect();
        for key in keys {
            self.poll_key(site, key, None, nodes);
        }
        self.poll_hints(site, None, HintOutcome::Lost, nodes);
        self.poll_suspects(site, nodes);
    }

    fn on_node_event(&mut self, site: EventSite, event: &NodeEvent, nodes: Inspector<'_>) {
        match event {
            NodeEvent::Applied { key, by, .. } => {
                self.poll_key(site, *key, Some(*by), nodes);
            }
            NodeEvent::Reaped { key } => {
                self.poll_key(site, *key, None, nodes);
            }
            NodeEvent::Removed { key } | NodeEvent::CleanedUp { key } => self.poll_key(site, *key, None, nodes),
            NodeEvent::HintStored { key, .. } => self.poll_hints(site, Some(*key), HintOutcome::Replaced, nodes),
            NodeEvent::HintDelivered { key, .. } => self.poll_hints(site, Some(*key), HintOutcome::Delivered, nodes),
            NodeEvent::HintDropped { key, expired: true, .. } => {
                self.poll_hints(site, Some(*key), HintOutcome::Expired, nodes);
            }
            NodeEvent::HintDropped { owner, key, expired: false, version } => {
                let (now, holder) = site;
                let ends = Some((now, HintOutcome::Full));
                let owner = *owner;
                let key = *key;
                let version = version.clone();
                self.recording.hints.push(Hint { at: now, holder, owner, key, version, removal: ends });
            }
            NodeEvent::Waited { waited } => self.recording.queue_waits.push((site.0, site.1, *waited)),
            NodeEvent::HintsSent { owner, .. } => self.next_hint_owner = Some(*owner),
            NodeEvent::Suspected { .. } | NodeEvent::NotYetHeard { .. } | NodeEvent::Trusted { .. } => {
                self.poll_suspects(site, nodes)
            }
            NodeEvent::Coordinated { op, key, version, context } => {
                self.poll_preference_lists(site.0, self.latest_lists.len(), nodes);
                self.on_version_created(site.0, (*op, *key), version, context);
            }
            NodeEvent::Counted { op, from, .. } => {
                if let Some(operation) = self.operation_mut(*op) {
                    operation.quorum_replicas = from.clone();
                }
            }
            _ => {}
        }
    }

    fn on_sent(&mut self, now: SimTime, header: Header, message: &Sent, fate: MessageFate, cause: Option<u32>) {
        let Header { from, to, op, attempt, leg, number } = header;
        assert!(number as usize == self.recording.messages.len(), "the run numbers its messages from 0");
        let operation = self.operations.get(&(op, false)).copied();
        let keys = mentioned_keys(message);
        let key = keys.first().copied().or(operation.map(|index| self.recording.operations[index as usize].key));
        let (payload, extra_entries) = carried_versions(message, key);
        let recorded = Message {
            sent_at: now,
            arrives_at: now,
            from,
            to,
            leg,
            attempt,
            status: MessageStatus::InFlight,
            operation,
            key,
            outcome: match message {
                Sent::GetReply { outcome, .. } | Sent::PutReply { outcome, .. } => Some(*outcome),
                _ => None,
            },
            payload,
            extra_entries,
            listing: listing_purpose(message).map(|purpose| Box::new(KeyListing { purpose, keys: keys.to_vec() })),
            summary: match message {
                Sent::Exchange(step) if key.is_none() => {
                    Some(TraceFormatter { config: self.config }.exchange(step).into())
                }
                Sent::Reconciliation(step) => Some(TraceFormatter { config: self.config }.reconciliation(step).into()),
                _ => None,
            },
            hint_owner: self.hint_owner(header, message),
            role: message_role(message),
            cause: self.resolve_cause(header, cause),
        };
        match fate {
            MessageFate::Deliver(arrives) => self.recording.messages.push(Message { arrives_at: arrives, ..recorded }),
            MessageFate::Twice(first, second) => {
                let copy = Message { arrives_at: second, ..recorded.clone() };
                self.recording.messages.extend([Message { arrives_at: first, ..recorded }, copy]);
            }
            MessageFate::Lost(reason) => {
                self.recording.messages.push(Message { status: MessageStatus::Lost(reason), ..recorded })
            }
        }
    }

    /// Returns the intended owner if the message stores or delivers a hint.
    fn hint_owner(&mut self, header: Header, message: &Sent) -> Option<NodeId> {
        match message {
            Sent::Write { owner, .. } | Sent::Repair { owner, .. } => {
                owner.filter(|&owner| header.to.as_node() != Some(owner))
            }
            Sent::Relay(relay) => relay.recipients.iter().find(|copy| header.to.as_node() == Some(copy.node))?.owner,
            Sent::Hints { .. } | Sent::HintsOffer { .. } => self.next_hint_owner.take(),
            _ => None,
        }
    }

    /// Returns the index of the message that triggered this message.
    fn resolve_cause(&mut self, header: Header, handled: Option<u32>) -> Option<u32> {
        let Header { from, to, op, leg, .. } = header;
        if matches!(leg, Leg::WriteAck | Leg::ReadResponse)
            && let (Some(from), Some(to)) = (from.as_node(), to.as_node())
        {
            let request = self.replica_requests.remove(&(op, to, from));
            return handled.or(request);
        }
        // A client may begin its next operation as soon as a response arrives, but that response is not the cause.
        let starts_new_operation = |cause: &Message| {
            leg == Leg::ClientRequest
                && cause
                    .operation
                    .is_none_or(|index| parent_op(self.recording.operations[index as usize].id) != parent_op(op))
        };
        handled.filter(|cause| !starts_new_operation(&self.recording.messages[*cause as usize]))
    }

    fn on_arrived(&mut self, now: SimTime, header: Header, reception: Reception) {
        let Header { from, to, op, leg, number, .. } = header;
        let message = &mut self.recording.messages[number as usize];
        // A stalled connection may have delayed the arrival. A message that waited at a paused node keeps its earlier
        // arrival time.
        if reception != Reception::Stopped && !matches!(message.status, MessageStatus::Arrived(_)) {
            message.arrives_at = now;
        }
        message.status = MessageStatus::Arrived(reception);
        if reception != Reception::Taken {
            return;
        }
        match (leg, from.as_node(), to.as_node()) {
            (Leg::WriteRequest | Leg::ReadRequest, Some(from), Some(to)) => {
                _ = self.replica_requests.insert((op, from, to), number)
            }
            (Leg::ClientResponse, Some(from), _) => {
                if let Some(operation) = self.operation_mut(op).filter(|operation| operation.ended_at.is_none()) {
                    operation.coordinator = Some(from);
                }
            }
            _ => {}
        }
    }
}

/// The attributes of an operation that has just started.
struct OperationStart {
    op: OpId,
    kind: OpKind,
    part: bool,
    group: GroupId,
    session: SessionId,
    key: KeyId,
}

/// Returns why a message lists keys without their versions, or `None` if it does not.
fn listing_purpose(message: &Sent) -> Option<ListingPurpose> {
    match message {
        Sent::Exchange(exchange) => match **exchange {
            ExchangeMessage::Leaves { .. } => Some(ListingPurpose::Compare),
            ExchangeMessage::Want(_) => Some(ListingPurpose::Request),
            _ => None,
        },
        Sent::Transfer(transfer) => match **transfer {
            TransferMessage::Leftover(LeftoverMessage::Show { .. }) => Some(ListingPurpose::Compare),
            TransferMessage::Leftover(LeftoverMessage::Want { .. }) => Some(ListingPurpose::Request),
            _ => None,
        },
        _ => None,
    }
}

fn message_role(message: &Sent) -> Option<MessageRole> {
    match message {
        Sent::Read { part, .. } | Sent::ReadReply { part, .. } => match part {
            ReadPart::Data => None,
            ReadPart::Digest => Some(MessageRole::Digest),
            ReadPart::DataAfterMismatch => Some(MessageRole::SecondRound),
        },
        Sent::Relay(relay) if relay.recipients.len() > 1 => Some(MessageRole::Relay),
        Sent::Refused(_) => Some(MessageRole::Refusal),
        Sent::Closed => Some(MessageRole::ConnectionClosed),
        Sent::Reap { .. } => Some(MessageRole::Reap),
        Sent::ShuttingDown { .. } => Some(MessageRole::Shutdown),
        _ => None,
    }
}

/// Returns the versions of `key` that a message carries, and the remaining entries if it is a batch.
fn carried_versions(message: &Sent, key: Option<KeyId>) -> (Siblings, Option<KeyBatch>) {
    match message {
        Sent::GetReply { siblings, .. } | Sent::ReadReply { siblings: Some(siblings), .. } => (siblings.clone(), None),
        Sent::Repair { several: Some(versions), .. } => ((**versions).clone(), None),
        Sent::PutReply { version: Some(version), .. }
        | Sent::Write { version, .. }
        | Sent::Repair { version, .. }
        | Sent::RepairAck { version, .. } => (Siblings::one(version.clone()), None),
        Sent::Relay(relay) => (Siblings::one(relay.version.clone()), None),
        Sent::Hints { hints, .. } | Sent::HintsOffer { hints, .. } => {
            // Each sibling of a key is a separate hint.
            let (matching, rest): (Vec<_>, Vec<_>) = hints.iter().partition(|(hint_key, _)| Some(*hint_key) == key);
            let versions: Vec<Version> = matching.into_iter().map(|(_, version)| version.clone()).collect();
            let rest = rest.into_iter().map(|(key, version)| (*key, Siblings::one(version.clone())));
            let rest: Box<[_]> = rest.collect();
            (Siblings::from(&versions[..]), (!rest.is_empty()).then_some(rest))
        }
        Sent::Exchange(exchange) => match &**exchange {
            ExchangeMessage::Keys { items, .. } => split_batch(items),
            _ => (Siblings::new(), None),
        },
        Sent::Transfer(transfer) => match &**transfer {
            TransferMessage::Batch { keys, .. } | TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) => {
                split_batch(keys)
            }
            _ => (Siblings::new(), None),
        },
        _ => (Siblings::new(), None),
    }
}

fn split_batch(items: &[(KeyId, Siblings)]) -> (Siblings, Option<KeyBatch>) {
    match items {
        [] => (Siblings::new(), None),
        [(_, versions)] => (versions.clone(), None),
        [(_, versions), rest @ ..] => (versions.clone(), Some(rest.into())),
    }
}

impl Observer for Recorder<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            messages: !self.highlights_only,
            faults: true,
            answers: !self.highlights_only,
            waits: !self.highlights_only,
            ..Interest::default()
        }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::FirstValue { key, version } => {
                let version = version.clone();
                let parents = SmallVec::new();
                let initial = CreatedVersion {
                    at: now,
                    key,
                    version,
                    operation: None,
                    parents,
                    acked_at: None,
                    lost_at: None,
                    hidden_loss_at: None,
                };
                self.recording.add_version(initial);
            }
            Observation::Started { op, kind, group, session, key, intended_at, part, .. } => {
                self.on_started(now, OperationStart { op, kind, part, group, session, key }, intended_at);
            }
            Observation::UpdateRestarts { put, get, .. } => {
                self.recording.restarts.insert(get, self.recording.parent_id(put));
            }
            Observation::Finished(finished) => self.on_finished(now, finished),
            Observation::Node { node, note: event, nodes } => self.on_node_event((now, node), event, nodes),
            Observation::Placed { placement, nodes, .. } => self.on_placed(now, placement, nodes),
            Observation::Sent { header, message, fate, cause } => self.on_sent(now, header, message, fate, cause),
            Observation::Arrived { header, end: reception, .. } => self.on_arrived(now, header, reception),
            Observation::StepBegins { step } => {
                self.recording.steps.push((now, step));
                if let dynamo_sim_core::cluster::Action::Operation(operation) = &self.config.steps[step as usize].action
                {
                    self.next_step.insert(operation.session, step);
                }
            }
            Observation::FaultBegins { step } => self.on_fault(now, step, true),
            Observation::FaultEnds { step, .. } => self.on_fault(now, step, false),
            Observation::Down { node, crashed, .. } => self.on_down((now, node), crashed),
            Observation::Up { node, nodes } => {
                self.on_up((now, node));
                self.poll_suspects((now, node), nodes);
            }
            Observation::DataLost { node, crash, nodes } => self.on_data_lost((now, node), crash, nodes),
            Observation::Over(_)
            | Observation::WindowOpens { .. }
            | Observation::WindowCloses { .. }
            | Observation::Bucket { .. }
            | Observation::Due { .. }
            | Observation::MissedOnlyRemoteWrites
            | Observation::BeforeReaches { .. }
            | Observation::Levels(_)
            | Observation::MembersChanged(_)
            | Observation::SeriesBoundary { .. }
            | Observation::SeriesDrained { .. }
            | Observation::Handled(_)
            | Observation::RingFetched { .. }
            | Observation::Inspected { .. }
            | Observation::LevelChosen { .. }
            | Observation::MultiGetEnded(_)
            | Observation::Resent { .. }
            | Observation::Merged { .. }
            | Observation::LoadWindow { .. } => {}
        }
    }
}
