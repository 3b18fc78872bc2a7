//! The observer that builds a [`Recording`].

use std::collections::BTreeMap;
use std::rc::Rc;

use smallvec::SmallVec;

use super::finds::Stranded;
use super::overwrites::Overwrites;
use super::tokens::Tokens;
use super::{
    Batch, CreatedVersion, Hint, HintEnd, Listing, Message, MessageEnd, Operation, PreferenceList, Purpose, Recording,
    Role, SpanKind, StateSpan, Stored,
};
use crate::check::delivery::DeliveryForecast;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Ending, Finished, Header, Interest, Observation, Observer, Reception};
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::network::{Leg, MessageFate};
use crate::node::anti_entropy::ExchangeMessage;
use crate::node::message::{Message as Sent, ReadPart};
use crate::node::transfer::{LeftoverMessage, TransferMessage};
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::ring::Placement;
use crate::staleness::ReadVerdict;
use crate::store::HintKey;
use crate::trace::messages::keys_of;
use crate::version::{Siblings, Version};
use crate::workload::OpKind;
use dynamo_sim_data::narration::names::{TraceFormatter, parent_op};

/// The time and the node of an event.
type At = (SimTime, NodeId);

/// Records a run.
#[derive(Debug)]
pub(crate) struct Recorder<'a> {
    config: &'a RunConfig,
    recording: Recording,
    /// The index of each operation, keyed by its ID and by whether it is an update, which shares its ID with its get.
    operations: Map<(OpId, bool), u32>,
    /// For each scripted client, the script step of its next operation.
    next_step: Map<SessionId, u32>,
    /// For each node and key, the index of its latest entry in `stored`.
    held: BTreeMap<(NodeId, KeyId), u32>,
    /// The indices of the hints that nodes currently hold. Sorted by key first, because every hint event looks up the
    /// hints of one key.
    hints: BTreeMap<(NodeId, KeyId, HintKey), u32>,
    /// The indices of the spans that are still open: faults by step, nodes that are down or paused, and suspicions.
    faults: Vec<(u32, u32)>,
    down: Map<NodeId, u32>,
    suspicions: BTreeMap<(NodeId, NodeId), u32>,
    /// The newest placement, which reflects the most membership changes.
    placement: Option<Rc<Placement>>,
    /// The index of each key's latest preference list.
    lists: Vec<u32>,
    /// The intended owner of the next batch of hints that a node sends.
    hints_of: Option<NodeId>,
    /// The indices of requests to replicas, by operation, sender and receiver. Storage may delay the response to a
    /// request.
    asked: Map<(OpId, NodeId, NodeId), u32>,
    /// The index and verdict of each stale read.
    stale: Vec<(u32, ReadVerdict)>,
    overwrites: Overwrites,
    stranded: Stranded,
    /// Whether to omit data that only diagrams, pages and exports need.
    pub(super) is_for_finds: bool,
    /// The keys whose events reach this recorder, or `None` for all keys.
    pub(super) watched_keys: Option<Vec<KeyId>>,
}

impl<'a> Recorder<'a> {
    /// Creates a recorder for a run that has not started.
    pub fn new(config: &'a RunConfig) -> Recorder<'a> {
        Recorder {
            config,
            recording: Recording { tokens: Tokens::new(config), ..Recording::default() },
            operations: Map::default(),
            next_step: Map::default(),
            held: BTreeMap::new(),
            hints: BTreeMap::new(),
            faults: Vec::new(),
            down: Map::default(),
            suspicions: BTreeMap::new(),
            placement: None,
            lists: Vec::new(),
            hints_of: None,
            asked: Map::default(),
            stale: Vec::new(),
            overwrites: Overwrites::default(),
            stranded: Stranded::default(),
            is_for_finds: false,
            watched_keys: None,
        }
    }

    /// Returns the recording of a run that finished, or was stopped early, at `end`.
    pub fn finish(mut self, end: SimTime) -> Recording {
        self.recording.end = end;
        for span in &mut self.recording.spans {
            span.has_ended = span.to != SimTime::MAX;
            span.to = span.to.min(end);
        }
        self.recording.collect_finds(self.config, &self.stale, &self.overwrites, &self.stranded);
        self.recording
    }

    /// Records the copies and hints that will never reach an owner.
    fn on_over(&mut self, ending: &Ending<'_>) {
        let Some(forecast) = DeliveryForecast::new(&self.config.node, ending) else { return };
        for (&(holder, key), &index) in &self.held {
            if !forecast.will_deliver_copy(holder, key) {
                self.stranded.copies.insert(index as usize);
                self.stranded.arriving.extend(forecast.in_flight_versions(key).cloned());
            }
        }
        for (&(holder, _, hint), &index) in &self.hints {
            if !forecast.will_deliver_hint(holder, hint.owner, hint.key) {
                self.stranded.hints.insert(index as usize);
                self.stranded.arriving.extend(forecast.in_flight_versions(hint.key).cloned());
            }
        }
    }

    fn operation(&mut self, op: OpId) -> Option<&mut Operation> {
        let index = *self.operations.get(&(op, false))?;
        Some(&mut self.recording.operations[index as usize])
    }

    fn on_started(&mut self, now: SimTime, started: Started, intended_at: SimTime) {
        let Started { op, kind, part, group, session, key } = started;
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
            part,
            intended: intended_at,
            begins: now,
            ends: None,
            outcome: None,
            read: Siblings::new(),
            written: None,
            made: SmallVec::new(),
            coordinator: None,
            counted: SmallVec::new(),
            missed: 0,
            missed_versions: SmallVec::new(),
            missed_for: Span::ZERO,
        });
    }

    fn on_finished(&mut self, now: SimTime, finished: &Finished<'_>) {
        let is_update = finished.kind == OpKind::Update;
        let op = if is_update { parent_op(finished.op) } else { finished.op };
        let Some(&index) = self.operations.get(&(op, is_update)) else { return };
        let operation = &mut self.recording.operations[index as usize];
        operation.ends = Some(now);
        operation.outcome = Some(finished.outcome);
        operation.read = finished.read.clone();
        operation.written = finished.written.cloned();
        if let Some(verdict) = finished.verdict.filter(|verdict| verdict.is_stale()) {
            operation.missed = verdict.missed;
            operation.missed_for = verdict.age(finished.sent_at);
            self.stale.push((index, *verdict));
        }
        if !is_update && let Some(written) = finished.written {
            self.on_acked(now, written);
        }
        for version in finished.read.iter() {
            self.overwrites.settle(&self.recording, version);
        }
    }

    fn on_acked(&mut self, now: SimTime, version: &Version) {
        let Some(index) = self.recording.index_of(version) else { return };
        self.recording.versions[index as usize].acked = Some(now);
        self.overwrites.settle(&self.recording, version);
    }

    fn on_made(&mut self, now: SimTime, (op, key): (OpId, KeyId), version: &Version, context: &[Version]) {
        let index = self.recording.versions.len() as u32;
        let operation = self.operations.get(&(op, false)).copied();
        if let Some(operation) = operation {
            self.recording.operations[operation as usize].made.push(index);
        }
        let parents = context.iter().map(Version::write).collect();
        self.recording.add_version(CreatedVersion {
            at: now,
            key,
            version: version.clone(),
            operation,
            parents,
            acked: None,
            lost: None,
        });
    }

    /// Records the versions of `key` that a node currently stores, if they have changed.
    fn poll_key(&mut self, (now, node): At, key: KeyId, applied_by: Option<AppliedBy>, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(node) else { return };
        let versions = state.versions(key);
        let before = self.held.get(&(node, key)).map(|last| &self.recording.stored[*last as usize].versions);
        // An event that changes a key twice is reported twice, both times with the final state, so duplicates are
        // skipped.
        if before.map_or(versions.is_empty(), |before| before.versions() == versions) {
            return;
        }
        self.held.insert((node, key), self.recording.stored.len() as u32);
        self.recording.stored.push(Stored { at: now, node, key, versions: Siblings::from(versions), by: applied_by });
    }

    /// Reads a node's hints for one key or for all keys. Hints that have disappeared are recorded as ended by `reason`.
    fn poll_hints(&mut self, (now, holder): At, key: Option<KeyId>, reason: HintEnd, nodes: Inspector<'_>) {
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
                self.recording.hints[index as usize].ends = Some((now, reason));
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
                    ends: None,
                });
                self.recording.hints.len() as u32 - 1
            });
        }
    }

    /// Reads which peers a node suspects, and opens or closes suspicion spans accordingly.
    fn poll_suspects(&mut self, (now, node): At, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(node) else { return };
        let suspects: Vec<NodeId> = state.suspects().collect();
        let known = self.suspicions.range((node, NodeId(0))..=(node, NodeId(u32::MAX)));
        let known: Vec<(NodeId, u32)> = known.map(|((_, peer), index)| (*peer, *index)).collect();
        for (peer, index) in &known {
            if suspects.binary_search(peer).is_err() {
                self.recording.spans[*index as usize].to = now;
                self.suspicions.remove(&(node, *peer));
            }
        }
        for peer in suspects {
            if !self.suspicions.contains_key(&(node, peer)) {
                let index = self.begin(now, SpanKind::Suspects(node, peer));
                self.suspicions.insert((node, peer), index);
            }
        }
    }

    /// Records the changed preference lists of the keys from index `first` on.
    fn poll_lists(&mut self, now: SimTime, first: usize, nodes: Inspector<'_>) {
        if self.is_for_finds {
            return;
        }
        let Some(placement) = &self.placement else { return };
        if let Some(Tokens { keys, .. }) = &mut self.recording.tokens {
            keys.extend((keys.len() as u32..nodes.keys.len()).map(|key| nodes.keys.position(KeyId(key))));
        }
        for key in (first as u32..nodes.keys.len()).map(KeyId) {
            let list = placement.ring.list(nodes.keys.segment(key));
            let owners = placement.ring.replicas_of(nodes.keys.segment(key), placement.ring.replicas()).len() as u8;
            let known = self.lists.get(key.index()).map(|last| &self.recording.lists[*last as usize]);
            if known.is_some_and(|known| known.nodes[..] == *list && known.owners == owners) {
                continue;
            }
            let index = self.recording.lists.len() as u32;
            match self.lists.get_mut(key.index()) {
                Some(last) => *last = index,
                None => self.lists.push(index),
            }
            let nodes = SmallVec::from_slice(list);
            self.recording.lists.push(PreferenceList { at: now, key, nodes, owners });
        }
    }

    fn on_placed(&mut self, now: SimTime, placement: &Rc<Placement>, nodes: Inspector<'_>) {
        let rank = |placement: &Placement| (placement.in_force.len(), placement.pending.len());
        let is_first = self.placement.is_none();
        if self.placement.as_ref().is_some_and(|known| rank(placement) <= rank(known)) {
            return;
        }
        if let Some(tokens) = &mut self.recording.tokens {
            tokens.on_ring(now, &placement.ring);
        }
        self.placement = Some(Rc::clone(placement));
        self.poll_lists(now, 0, nodes);
        if is_first {
            for node in nodes.iter() {
                for key in self.watched_keys.clone().unwrap_or_else(|| node.table().keys_sorted()) {
                    self.poll_key((now, node.id()), key, None, nodes);
                }
            }
        }
    }

    /// Opens a span and returns its index.
    fn begin(&mut self, now: SimTime, kind: SpanKind) -> u32 {
        self.recording.spans.push(StateSpan { from: now, to: SimTime::MAX, has_ended: false, what: kind });
        self.recording.spans.len() as u32 - 1
    }

    fn on_fault(&mut self, now: SimTime, step: u32, is_start: bool) {
        if is_start {
            let index = self.begin(now, SpanKind::Fault(step));
            self.faults.push((step, index));
        } else if let Some(position) = self.faults.iter().position(|(open_step, _)| *open_step == step) {
            let (_, index) = self.faults.remove(position);
            self.recording.spans[index as usize].to = now;
        }
    }

    /// Records that a node crashes or pauses. If the node is already down, a pause is ignored, and a crash ends the
    /// open span and begins a new span.
    fn on_down(&mut self, (now, node): At, crashed: bool) {
        if let Some(&index) = self.down.get(&node) {
            if !crashed {
                return;
            }
            self.recording.spans[index as usize].to = now;
        }
        let kind = if crashed { SpanKind::Crashed(node, None) } else { SpanKind::Paused(node) };
        let index = self.begin(now, kind);
        self.down.insert(node, index);
    }

    fn on_up(&mut self, (now, node): At) {
        if let Some(index) = self.down.remove(&node) {
            self.recording.spans[index as usize].to = now;
        }
    }

    fn on_data_lost(&mut self, site: At, crash: Option<crate::protocol::disk::DiskFate>, nodes: Inspector<'_>) {
        let (_, node) = site;
        if let Some(index) = self.down.get(&node)
            && let SpanKind::Crashed(_, fate) = &mut self.recording.spans[*index as usize].what
        {
            *fate = crash;
        }
        let keys: Vec<KeyId> =
            self.held.range((node, KeyId(0))..=(node, KeyId(u32::MAX))).map(|((_, key), _)| *key).collect();
        for key in keys {
            self.poll_key(site, key, None, nodes);
        }
        self.poll_hints(site, None, HintEnd::Lost, nodes);
        self.poll_suspects(site, nodes);
    }

    fn on_node_event(&mut self, site: At, event: &NodeEvent, nodes: Inspector<'_>) {
        match event {
            NodeEvent::Applied { key, by, version } => {
                if nodes.get(site.1).is_some_and(|node| node.versions(*key).is_empty()) {
                    self.overwrites.discard(&self.recording, version);
                }
                self.poll_key(site, *key, Some(*by), nodes);
            }
            NodeEvent::Reaped { key } => {
                let before = self.held.get(&(site.1, *key)).map(|last| &self.recording.stored[*last as usize].versions);
                for old in before.iter().flat_map(|held| held.iter()) {
                    self.overwrites.discard(&self.recording, old);
                }
                self.poll_key(site, *key, None, nodes);
            }
            NodeEvent::Removed { key } | NodeEvent::CleanedUp { key } => self.poll_key(site, *key, None, nodes),
            NodeEvent::HintStored { key, .. } => self.poll_hints(site, Some(*key), HintEnd::Replaced, nodes),
            NodeEvent::HintDelivered { key, .. } => self.poll_hints(site, Some(*key), HintEnd::Delivered, nodes),
            NodeEvent::HintDropped { key, expired: true, .. } => {
                self.poll_hints(site, Some(*key), HintEnd::Expired, nodes);
            }
            NodeEvent::HintDropped { owner, key, expired: false, version } => {
                let (now, holder) = site;
                let ends = Some((now, HintEnd::Full));
                let owner = *owner;
                let key = *key;
                let version = version.clone();
                self.recording.hints.push(Hint { at: now, holder, owner, key, version, ends });
            }
            NodeEvent::Waited { waited } => self.recording.waits.push((site.0, site.1, *waited)),
            NodeEvent::HintsSent { owner, .. } => self.hints_of = Some(*owner),
            NodeEvent::Suspected { .. } | NodeEvent::NotYetHeard { .. } | NodeEvent::Trusted { .. } => {
                self.poll_suspects(site, nodes)
            }
            NodeEvent::Coordinated { op, key, version, context } => {
                self.poll_lists(site.0, self.lists.len(), nodes);
                self.on_made(site.0, (*op, *key), version, context);
            }
            NodeEvent::Counted { op, from, .. } => {
                if let Some(operation) = self.operation(*op) {
                    operation.counted = from.clone();
                }
            }
            _ => {}
        }
    }

    fn on_sent(&mut self, now: SimTime, header: Header, message: &Sent, fate: MessageFate, cause: Option<u32>) {
        let Header { from, to, op, attempt, leg, number } = header;
        assert!(number as usize == self.recording.messages.len(), "the run numbers its messages from 0");
        let operation = self.operations.get(&(op, false)).copied();
        let keys = keys_of(message);
        let key = keys.first().copied().or(operation.map(|index| self.recording.operations[index as usize].key));
        let (payload, extra_entries) = contents(message, key);
        let recorded = Message {
            sent: now,
            arrives: now,
            from,
            to,
            leg,
            attempt,
            end: MessageEnd::UnderWay,
            operation,
            key,
            outcome: match message {
                Sent::GetReply { outcome, .. } | Sent::PutReply { outcome, .. } => Some(*outcome),
                _ => None,
            },
            carries: payload,
            further: extra_entries,
            listing: purpose(message).map(|purpose| Box::new(Listing { purpose, keys: keys.to_vec() })),
            summary: match message {
                Sent::Exchange(step) if key.is_none() => {
                    Some(TraceFormatter { config: self.config }.exchange(step).into())
                }
                _ => None,
            },
            hint_for: self.hint_for(header, message),
            role: role(message),
            cause: self.cause(header, cause),
        };
        match fate {
            MessageFate::Deliver(arrives) => self.recording.messages.push(Message { arrives, ..recorded }),
            MessageFate::Twice(first, second) => {
                let copy = Message { arrives: second, ..recorded.clone() };
                self.recording.messages.extend([Message { arrives: first, ..recorded }, copy]);
            }
            MessageFate::Lost(reason) => {
                self.recording.messages.push(Message { end: MessageEnd::Lost(reason), ..recorded })
            }
        }
    }

    /// Returns the intended owner if the message stores or delivers a hint.
    fn hint_for(&mut self, header: Header, message: &Sent) -> Option<NodeId> {
        match message {
            Sent::Write { owner, .. } | Sent::Repair { owner, .. } => {
                owner.filter(|&owner| header.to.as_node() != Some(owner))
            }
            Sent::Relay(relay) => relay.recipients.iter().find(|copy| header.to.as_node() == Some(copy.node))?.owner,
            Sent::Hints { .. } | Sent::HintsOffer { .. } => self.hints_of.take(),
            _ => None,
        }
    }

    /// Returns the index of the message that triggered this message.
    fn cause(&mut self, header: Header, handled: Option<u32>) -> Option<u32> {
        let Header { from, to, op, leg, .. } = header;
        if matches!(leg, Leg::WriteAck | Leg::ReadResponse)
            && let (Some(from), Some(to)) = (from.as_node(), to.as_node())
        {
            let request = self.asked.remove(&(op, to, from));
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
        if reception != Reception::Stopped && !matches!(message.end, MessageEnd::Arrived(_)) {
            message.arrives = now;
        }
        message.end = MessageEnd::Arrived(reception);
        if reception != Reception::Taken {
            return;
        }
        match (leg, from.as_node(), to.as_node()) {
            (Leg::WriteRequest | Leg::ReadRequest, Some(from), Some(to)) => {
                _ = self.asked.insert((op, from, to), number)
            }
            (Leg::ClientResponse, Some(from), _) => {
                if let Some(operation) = self.operation(op).filter(|operation| operation.ends.is_none()) {
                    operation.coordinator = Some(from);
                }
            }
            _ => {}
        }
    }
}

/// The attributes of an operation that has just started.
struct Started {
    op: OpId,
    kind: OpKind,
    part: bool,
    group: GroupId,
    session: SessionId,
    key: KeyId,
}

/// Returns why a message lists keys without their versions, or `None` if it does not.
fn purpose(message: &Sent) -> Option<Purpose> {
    match message {
        Sent::Exchange(exchange) => match **exchange {
            ExchangeMessage::Leaves { .. } => Some(Purpose::Compare),
            ExchangeMessage::Want(_) => Some(Purpose::Request),
            _ => None,
        },
        Sent::Transfer(transfer) => match **transfer {
            TransferMessage::Leftover(LeftoverMessage::Show { .. }) => Some(Purpose::Compare),
            TransferMessage::Leftover(LeftoverMessage::Want { .. }) => Some(Purpose::Request),
            _ => None,
        },
        _ => None,
    }
}

fn role(message: &Sent) -> Option<Role> {
    match message {
        Sent::Read { part, .. } | Sent::ReadReply { part, .. } => match part {
            ReadPart::Data => None,
            ReadPart::Digest => Some(Role::Digest),
            ReadPart::DataAfterMismatch => Some(Role::SecondRound),
        },
        Sent::Relay(relay) if relay.recipients.len() > 1 => Some(Role::Relay),
        Sent::Refused(_) => Some(Role::Refusal),
        Sent::Closed => Some(Role::Closing),
        Sent::Reap { .. } => Some(Role::Reap),
        Sent::ShuttingDown { .. } => Some(Role::Shutdown),
        _ => None,
    }
}

/// Returns the versions of `key` that a message carries, and the remaining entries if it is a batch.
fn contents(message: &Sent, key: Option<KeyId>) -> (Siblings, Option<Batch>) {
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

fn split_batch(items: &[(KeyId, Siblings)]) -> (Siblings, Option<Batch>) {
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
            messages: !self.is_for_finds,
            faults: true,
            answers: !self.is_for_finds,
            waits: !self.is_for_finds,
            ..Interest::default()
        }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::FirstValue { key, version } => {
                let version = version.clone();
                let parents = SmallVec::new();
                let initial =
                    CreatedVersion { at: now, key, version, operation: None, parents, acked: None, lost: None };
                self.recording.add_version(initial);
            }
            Observation::Started { op, kind, group, session, key, intended_at, part, .. } => {
                self.on_started(now, Started { op, kind, part, group, session, key }, intended_at);
            }
            Observation::UpdateRestarts { put, get, .. } => {
                self.recording.restarts.insert(get, self.recording.whole(put));
            }
            Observation::Finished(finished) => self.on_finished(now, finished),
            Observation::Node { node, note: event, nodes } => self.on_node_event((now, node), event, nodes),
            Observation::Placed { placement, nodes } => self.on_placed(now, placement, nodes),
            Observation::Sent { header, message, fate, cause } => self.on_sent(now, header, message, fate, cause),
            Observation::Arrived { header, end: reception, .. } => self.on_arrived(now, header, reception),
            Observation::StepBegins { step } => {
                self.recording.steps.push((now, step));
                if let crate::cluster::config::Action::Operation(operation) = &self.config.steps[step as usize].action {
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
            Observation::Over(ending) => self.on_over(ending),
            Observation::WindowOpens { .. }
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
