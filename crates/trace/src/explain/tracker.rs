//! An observer that follows each write to its replicas and records which replicas respond to each read.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use dynamo_sim_core::check::is_cut_between;
use dynamo_sim_core::cluster::{
    Action, Fault, FinishedOperation, Header, Inspector, Interest, Observation, Observer, Reception, ResendKind,
    RunConfig,
};
use dynamo_sim_core::kernel::{GroupId, KeyId, Map, NodeId, OpId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::network::{DropReason, Leg, MessageFate};
use dynamo_sim_core::node::Message;
use dynamo_sim_core::protocol::{
    AdmissionEvent, AppliedBy, Deletes, DiskFate, NodeEvent, Outcome, Quorum, StampClock, operation_of,
};
use dynamo_sim_core::ring::Placement;
use dynamo_sim_core::version::Version;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::TraceFormatter;

use super::mechanism::{Mechanism, Refusal, Silence};

/// The number of recent writes to remember per key when all keys are tracked.
const MAX_WRITES_PER_KEY: usize = 8;

/// An event in the life of a write at one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ReplicaEvent {
    Sent,
    Dropped(DropReason),
    ReceiverDown,
    ReceiverPaused,
    Received,
    Shed,
    Stored,
    /// The node has the write again, because a crash undid what had replaced it.
    Restored,
    /// The node stores a hint for this owner.
    Hinted(NodeId),
    /// The node keeps the version of this other write instead.
    Displaced(OpId),
    /// The copy is gone, for a reason that the checker counts as the cause of a loss.
    Lost(LossCause),
    /// A tombstone has expired, or the hint store is full.
    Discarded,
    /// The node has passed its copy or its hint on to the owners.
    HandedOff,
}

impl ReplicaEvent {
    pub(super) const fn is_holding(self) -> bool {
        matches!(self, ReplicaEvent::Stored | ReplicaEvent::Restored | ReplicaEvent::Hinted(_))
    }

    pub(super) const fn is_destroyed_by_fault(self) -> bool {
        matches!(self, ReplicaEvent::Lost(LossCause::DiskLoss | LossCause::Unflushed))
    }

    /// Returns how the event takes a copy away for good, if it does.
    pub(super) const fn loss(self) -> Option<Mechanism> {
        match self {
            ReplicaEvent::Lost(cause) => Some(Mechanism::Loss(cause)),
            ReplicaEvent::Discarded => Some(Mechanism::DiscardedCopy),
            _ => None,
        }
    }

    pub(super) const fn is_message_event(self) -> bool {
        use ReplicaEvent::*;
        matches!(self, Sent | Dropped(_) | ReceiverDown | ReceiverPaused | Received | Shed)
    }
}

/// A tracked get, put or delete.
#[derive(Debug)]
pub(super) struct TrackedOp {
    pub id: OpId,
    pub kind: OpKind,
    pub key: KeyId,
    /// Whether this is the get or the put of an update.
    pub is_part: bool,
    pub started_at: SimTime,
    pub ended: Option<(SimTime, Outcome)>,
    pub coordinator: Option<NodeId>,
    /// The key's owners, each listed once for each of its vnodes that is a replica.
    pub owners: Vec<NodeId>,
    /// The nodes that stopped owning the key in the latest membership change, which a coordinator may not know yet.
    pub former_owners: Vec<NodeId>,
    /// The nodes that are about to own the key.
    pub pending: Vec<NodeId>,
    /// The owners that the coordinator suspected.
    pub suspected: Vec<NodeId>,
    /// The replicas whose responses counted towards R or W.
    pub quorum_replicas: Vec<NodeId>,
    /// The nodes in `quorum_replicas` that own the key but answered the read as a stand-in, from another of their
    /// vnodes.
    pub fallbacks: Vec<NodeId>,
    pub read: Vec<Version>,
    pub version: Option<Version>,
    /// The writes in the causal context that the client sent with this write.
    pub context: Vec<OpId>,
    /// When the writes that the read missed were acknowledged, oldest first.
    pub missed: Vec<SimTime>,
    /// Whether the latest read of the key missed this write, so that later reads may need it for their cause.
    is_missed: bool,
    /// When the client sent the request again.
    pub resends: Vec<SimTime>,
    /// When the request was forwarded to a coordinator, from which node and to which.
    pub forwards: Vec<(SimTime, NodeId, NodeId)>,
    /// When the request reached a paused node on its way to a coordinator, and which.
    pub holdups: Vec<(SimTime, NodeId)>,
    /// When, where and why the request was refused.
    pub refusals: Vec<(SimTime, NodeId, Refusal)>,
    /// The skews of the clock that gave the write its timestamp.
    pub skews: Vec<ClockSkew>,
    /// When and where each version of the write was created. There are two if a forwarded write seems lost, or is
    /// retried.
    pub creations: Vec<(SimTime, NodeId, Version)>,
    /// When, where and by which mechanism the write was stored, other than by its own requests.
    pub repairs: Vec<(SimTime, NodeId, AppliedBy)>,
    /// Replica events in chronological order. A read has one per response: `Stored` if the node has a value, otherwise
    /// `Received`.
    pub replica_events: Vec<(SimTime, NodeId, ReplicaEvent)>,
    /// The messages until the request ended. Empty if all keys are tracked.
    pub messages: Vec<TrackedMessage>,
}

/// A message of a request, with its latest event.
#[derive(Clone, Copy, Debug)]
pub(super) struct TrackedMessage {
    pub header: Header,
    pub at: SimTime,
    pub event: ReplicaEvent,
}

/// A clock skew fault that has started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClockSkew {
    pub step: u32,
    pub since: SimTime,
    pub is_ahead: bool,
    pub has_ended: bool,
}

/// A write that a node holds. If it is held as a hint, the second field is the owner that the hint is for.
type HeldWrite = (OpId, Option<NodeId>);

/// An observer that tracks the reads and writes of one key, or of all keys.
#[derive(Debug)]
pub struct WriteTracker<'a> {
    pub(super) names: TraceFormatter<'a>,
    tracked_key: Option<KeyId>,
    operations: Map<OpId, TrackedOp>,
    /// The operations of each key, in start order. Reads are omitted if all keys are tracked.
    by_key: BTreeMap<KeyId, VecDeque<OpId>>,
    held: Map<(KeyId, NodeId), Vec<HeldWrite>>,
    /// The most recently finished read. If all keys are tracked, it is evicted when the next read finishes.
    last_read: Option<OpId>,
    placement: Option<Rc<Placement>>,
    former_placement: Option<Rc<Placement>>,
    /// The latest placement with pending replicas.
    changing_placement: Option<Rc<Placement>>,
    /// The crashes and wipes, with their effect on the disk.
    pub(super) data_losses: Vec<(SimTime, NodeId, DiskFate)>,
    /// When a node crashed or was paused.
    pub(super) outages: Vec<(SimTime, NodeId, Silence)>,
    /// When a node began to suspect a peer. Empty if all keys are tracked.
    pub(super) suspicions: Vec<(SimTime, NodeId, NodeId)>,
    /// The writes that left no hint for an owner because of the hint window. Empty if all keys are tracked.
    pub(super) past_hint_window: Vec<(OpId, NodeId)>,
    has_found_initial_value: bool,
    initial_value: Option<OpId>,
    skews: Vec<ClockSkew>,
    /// The script steps of the active partitions.
    cuts: Vec<u32>,
    /// The number of stale reads by cause, where `None` is an unknown cause.
    pub stale_reads: BTreeMap<Option<Mechanism>, u64>,
    /// The number of reads that missed a write of their own session, by cause.
    pub own_writes_missed: BTreeMap<Option<Mechanism>, u64>,
}

impl<'a> WriteTracker<'a> {
    /// Creates a tracker that remembers everything about `key`, or only the latest writes of every key if it is `None`.
    pub fn new(config: &'a RunConfig, key: Option<KeyId>) -> WriteTracker<'a> {
        WriteTracker {
            names: TraceFormatter { config },
            tracked_key: key,
            operations: Map::default(),
            by_key: BTreeMap::new(),
            held: Map::default(),
            last_read: None,
            placement: None,
            former_placement: None,
            changing_placement: None,
            data_losses: Vec::new(),
            suspicions: Vec::new(),
            past_hint_window: Vec::new(),
            has_found_initial_value: false,
            initial_value: None,
            outages: Vec::new(),
            skews: Vec::new(),
            cuts: Vec::new(),
            stale_reads: BTreeMap::new(),
            own_writes_missed: BTreeMap::new(),
        }
    }

    /// Tracks the initial value from the start of the run, since it can be lost without any request for its key.
    pub fn track_initial_value(&mut self) {
        self.by_key.extend(self.tracked_key.map(|key| (key, VecDeque::new())));
    }

    pub(super) fn operation(&self, id: OpId) -> Option<&TrackedOp> {
        self.operations.get(&id)
    }

    pub(super) fn operations_for_key(&self, key: Option<KeyId>) -> impl DoubleEndedIterator<Item = &TrackedOp> {
        key.and_then(|key| self.by_key.get(&key)).into_iter().flatten().filter_map(|id| self.operation(*id))
    }

    /// Returns the operations on the tracked key.
    pub(super) fn tracked_operations(&self) -> impl DoubleEndedIterator<Item = &TrackedOp> {
        self.operations_for_key(self.tracked_key)
    }

    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = &TrackedOp> {
        self.tracked_operations().filter(|operation| operation.version.is_some())
    }

    pub(super) fn reads(&self) -> impl DoubleEndedIterator<Item = &TrackedOp> {
        self.tracked_operations()
            .filter(|operation| operation.kind == OpKind::Get && operation.outcome() == Some(Outcome::Ok))
    }

    pub(super) fn initial_value(&self) -> Option<&TrackedOp> {
        self.operation(self.initial_value?)
    }

    pub(super) fn has_ring_changed(&self) -> bool {
        self.former_placement.is_some() || self.changing_placement.is_some()
    }

    pub(super) fn disk_lost_at(&self, node: NodeId, before: SimTime) -> Option<SimTime> {
        let mut losses = self.data_losses.iter().filter(|loss| (loss.1, loss.2) == (node, DiskFate::Lost));
        losses.rfind(|(time, ..)| *time <= before).map(|(time, ..)| *time)
    }

    fn on_started(&mut self, started_at: SimTime, (id, kind, is_part): (OpId, OpKind, bool), key: KeyId) {
        if kind == OpKind::Update || self.tracked_key.is_some_and(|tracked_key| tracked_key != key) {
            return;
        }
        self.operations.insert(id, TrackedOp { is_part, ..TrackedOp::new(id, kind, key, started_at) });
        if kind != OpKind::Get || self.tracked_key.is_some() {
            let ids = self.by_key.entry(key).or_default();
            ids.push_back(id);
            let is_missed = |id: &OpId| self.operations.get(id).is_some_and(|write| write.is_missed);
            let mut others = (0..ids.len()).filter(|index| !is_missed(&ids[*index]));
            if self.tracked_key.is_none()
                && let Some(oldest) = others.next()
                && others.count() >= MAX_WRITES_PER_KEY
            {
                ids.remove(oldest).map(|oldest| self.operations.remove(&oldest));
            }
        }
    }

    fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let Some(operation) = self.operations.get_mut(&finished.op).filter(|operation| operation.kind == finished.kind)
        else {
            return;
        };
        operation.ended = Some((now, finished.outcome));
        operation.read = finished.read.to_vec();
        if let Some(verdict) = finished.verdict {
            operation.missed = verdict.oldest_missed.into_iter().take(verdict.missed as usize).collect();
        }
        if finished.kind != OpKind::Get {
            return;
        }
        self.find_fallbacks(finished.op);
        if self.tracked_key.is_some() {
            return;
        }
        let missed = self.operation(finished.op).map(|read| read.missed.clone()).unwrap_or_default();
        for id in self.by_key.get(&finished.key).into_iter().flatten().filter(|_| finished.verdict.is_some()) {
            if let Some(write) = self.operations.get_mut(id) {
                write.is_missed = missed.contains(&write.ended_at());
            }
        }
        self.last_read.replace(finished.op).map(|last| self.operations.remove(&last));
        if finished.verdict.is_some_and(|verdict| verdict.is_stale()) {
            let Some(read) = self.operation(finished.op) else { return };
            let stale_cause = self.missed_writes(read).next_back().map(|write| self.classify_miss(read, write));
            let own_write = self.missed_writes(read).rfind(|write| write.id.session() == read.id.session());
            let own_write_cause = own_write.map(|write| self.classify_miss(read, write));
            *self.stale_reads.entry(stale_cause).or_default() += 1;
            *self.own_writes_missed.entry(own_write_cause).or_default() += u64::from(own_write_cause.is_some());
        }
    }

    /// Infers which responses to a read came from fallback vnodes. A response does not identify its vnode, so it counts
    /// as a fallback if the owner holds a write that the read did not see.
    fn find_fallbacks(&mut self, id: OpId) {
        if !self.names.config.ring.has_vnodes() {
            return;
        }
        let Some(read) = self.operation(id) else { return };
        let mut fallbacks = Vec::new();
        for &node in &read.quorum_replicas {
            if !read.suspected.is_empty() && read.owners.contains(&node) && self.holds_unreturned_value(node, read) {
                fallbacks.push(node);
            }
        }
        self.operations.get_mut(&id).expect("it was found").fallbacks = fallbacks;
    }

    /// Returns whether `node` responded to a read while holding a value that the read did not return.
    fn holds_unreturned_value(&self, node: NodeId, read: &TrackedOp) -> bool {
        let finds_nothing = read.read.is_empty() && !self.operations_for_key(Some(read.key)).any(TrackedOp::is_delete);
        if finds_nothing && read.is_held_by(node, read.ended_at()) {
            return true;
        }
        let mut puts =
            self.operations_for_key(Some(read.key)).filter(|write| write.version.is_some() && !write.is_delete());
        puts.any(|put| {
            put.is_held_by(node, read.responded_at(node))
                && !read.read.iter().any(|version| self.may_be_as_new(version, put))
        })
    }

    fn may_be_as_new(&self, version: &Version, write: &TrackedOp) -> bool {
        self.source_write(version).is_some_and(|source| source.ended_at() > write.started_at)
            || self.uses_timestamps() && write.version.as_ref().is_some_and(|written| version.rank() >= written.rank())
    }

    fn record_event(&mut self, op: OpId, event: (SimTime, NodeId, ReplicaEvent)) {
        if let Some(operation) = self.operations.get_mut(&op) {
            operation.replica_events.push(event);
        }
    }

    fn record_refusal(&mut self, op: OpId, (now, node): (SimTime, NodeId), refusal: Refusal) {
        if let Some(request) = self.operations.get_mut(&op).filter(|request| request.ended.is_none()) {
            request.refusals.push((now, node, refusal));
        }
    }

    fn on_forward(&mut self, now: SimTime, header: Header) {
        if let Some((from, to)) = header.from.as_node().zip(header.to.as_node())
            && let Some(write) = self.operations.get_mut(&header.op)
            && !write.forwards.iter().any(|(_, earlier_from, earlier_to)| (*earlier_from, *earlier_to) == (from, to))
        {
            write.forwards.push((now, from, to));
        }
    }

    fn record_message(&mut self, at: SimTime, header: Header, event: ReplicaEvent) {
        let Some(request) = self.operations.get_mut(&header.op) else { return };
        if self.tracked_key.is_some() && request.ended.is_none() {
            request.messages.retain(|message| message.header.number != header.number);
            request.messages.push(TrackedMessage { header, at, event });
        }
    }

    /// Records a partition, which also holds up the messages that are in flight.
    fn on_cut(&mut self, now: SimTime, step: u32) {
        self.cuts.push(step);
        let open = self.tracked_operations().filter(|request| request.ended.is_none());
        let messages = open.flat_map(|request| &request.messages).filter(|message| message.event == ReplicaEvent::Sent);
        for header in Vec::from_iter(messages.map(|message| message.header)) {
            if is_cut_between(self.names.config, step, header.from, header.to) {
                self.record_message(now, header, ReplicaEvent::Dropped(DropReason::Cut));
            }
        }
    }

    fn on_message(&mut self, now: SimTime, header: Header, event: ReplicaEvent) {
        self.record_message(now, header, event);
        if header.leg == Leg::WriteRequest
            && let Some(to) = header.to.as_node()
        {
            // A connection that gives up a held message drops it a second time.
            let last = self.operation(header.op).and_then(|operation| operation.last_event(to, now));
            if last.is_none_or(|(_, last)| last != event || !matches!(event, ReplicaEvent::Dropped(_))) {
                self.record_event(header.op, (now, to, event));
            }
        }
    }

    /// Records the changes in what a node holds for `key`. `removal` is the event for writes that vanished without
    /// being replaced.
    fn poll_key(&mut self, (now, node): (SimTime, NodeId), key: KeyId, removal: ReplicaEvent, nodes: Inspector<'_>) {
        if !self.by_key.contains_key(&key) {
            return;
        }
        let Some(state) = nodes.get(node) else { return };
        let stored = state.versions(key).iter().map(|version| (operation_of(version.write()), None));
        let hints = state
            .hints()
            .iter_key(key)
            .map(|(hint_key, hint)| (operation_of(hint.version.write()), Some(hint_key.owner)));
        // A hint matters only while the node does not store its write too.
        let mut held = Vec::from_iter(stored);
        held.extend(Vec::from_iter(hints.filter(|(write, _)| !held.contains(&(*write, None)))));
        let before = self.held.insert((key, node), held.clone()).unwrap_or_default();
        let added = held.iter().filter(|version| !before.contains(version));
        let is_data_loss = removal.is_destroyed_by_fault();
        for (write, _) in before.iter().filter(|(write, _)| held.iter().all(|(other, _)| other != write)) {
            let winner = self.find_winner(added.clone().map(|(added, _)| *added), *write).filter(|_| !is_data_loss);
            self.record_event(*write, (now, node, winner.map_or(removal, ReplicaEvent::Displaced)));
        }
        for (write, owner) in added {
            let stored = if is_data_loss { ReplicaEvent::Restored } else { ReplicaEvent::Stored };
            self.record_event(*write, (now, node, owner.map_or(stored, ReplicaEvent::Hinted)));
        }
    }

    /// Tracks the initial value of the tracked key like a write, from the first operation on that key.
    fn find_initial_value(&mut self, nodes: Inspector<'_>) {
        let Some(key) = self.tracked_key.filter(|key| self.by_key.contains_key(key)) else { return };
        self.has_found_initial_value = true;
        let holders =
            nodes.iter().filter_map(|node| Some((node.id(), node.versions(key).iter().find(|v| v.is_initial())?)));
        for (node, version) in holders {
            let id = operation_of(version.write());
            self.initial_value = Some(id);
            if !self.operations.contains_key(&id) {
                let initial = TrackedOp::new(id, OpKind::Put, key, SimTime::ZERO);
                self.operations.insert(id, TrackedOp { version: Some(version.clone()), ..initial });
            }
            self.record_event(id, (SimTime::ZERO, node, ReplicaEvent::Stored));
            self.held.insert((key, node), vec![(id, None)]);
        }
    }

    /// Records an operation's coordinator and the current owners of its key.
    fn record_coordinator(&mut self, op: OpId, node: NodeId, nodes: Inspector<'_>) -> Option<&mut TrackedOp> {
        let operation = self.operations.get_mut(&op)?;
        let ring = &self.placement.as_ref()?.ring;
        if operation.ended.is_none() && operation.coordinator.replace(node) != Some(node) {
            operation.owners = ring.votes_of(nodes.keys.segment(operation.key), ring.replicas());
            let segment = nodes.keys.segment(operation.key);
            let former = self.former_placement.iter().map(|placement| &placement.ring);
            let former = former.flat_map(|ring| ring.replicas_of(segment, ring.replicas())).copied();
            operation.former_owners = former.filter(|node| !operation.owners.contains(node)).collect();
            let pending = self
                .changing_placement
                .iter()
                .filter_map(|placement| placement.gaining.get(&segment))
                .flatten()
                .copied();
            operation.pending = pending
                .filter(|node| {
                    ![&operation.owners, &operation.former_owners].iter().any(|owners| owners.contains(node))
                })
                .collect();
            let suspects = nodes.get(node).into_iter().flat_map(|state| state.suspects());
            operation.suspected = suspects.filter(|peer| operation.owners.contains(peer)).collect();
        }
        Some(operation)
    }

    /// Returns the skews that still affect the timestamps of a clock. `has_clock` tests a skew's nodes and groups.
    fn skews_of(&self, has_clock: impl Fn(&[NodeId], &[GroupId]) -> bool) -> Vec<ClockSkew> {
        let config = self.names.config;
        let applies = |skew: &ClockSkew| match &config.steps[skew.step as usize].action {
            Action::Fault(Fault::Skew { nodes, clients, .. }) => has_clock(nodes, clients),
            _ => false,
        };
        let versioning = &config.node.versioning;
        let stays_ahead = versioning.stamp == StampClock::Node || versioning.has_driver_timestamps();
        self.skews
            .iter()
            .copied()
            .filter(|skew| !skew.has_ended || stays_ahead && skew.is_ahead)
            .filter(applies)
            .collect()
    }

    fn on_node_event(&mut self, site @ (now, node): (SimTime, NodeId), event: &NodeEvent, nodes: Inspector<'_>) {
        if !self.has_found_initial_value {
            self.find_initial_value(nodes);
        }
        let repair = match event {
            NodeEvent::Applied { version, by, .. } if *by != AppliedBy::Write => Some((version, *by)),
            NodeEvent::HintStored { version, by_read_repair: true, .. } => Some((version, AppliedBy::ReadRepair)),
            _ => None,
        };
        if let Some((version, by)) = repair
            && let Some(write) = self.operations.get_mut(&operation_of(version.write()))
        {
            write.repairs.push((now, node, by));
        }
        match event {
            NodeEvent::Coordinated { op, version, context, .. } => {
                let skews = self.skews_of(|nodes, _| nodes.contains(&node));
                let clock = self.names.config.node.versioning.stamp;
                let Some(write) = self.record_coordinator(*op, node, nodes) else { return };
                write.version = Some(version.clone());
                write.context = context.iter().map(|seen| operation_of(seen.write())).collect();
                if matches!(clock, StampClock::Node | StampClock::Wall) {
                    write.skews = skews;
                }
                write.creations.push((now, node, version.clone()));
            }
            NodeEvent::Counted { op, from, .. } => {
                let is_strict = self.names.config.node.profiles.iter().all(|levels| levels.quorum == Quorum::Strict);
                let operation = self.record_coordinator(*op, node, nodes).filter(|operation| operation.ended.is_none());
                if let Some(operation) = operation {
                    operation.quorum_replicas = from.to_vec();
                    // A strict quorum has no stand-ins, so the coordinator's ring is older than the last change.
                    let others = (0..from.len()).filter(|position| is_strict && operation.is_stand_in(*position));
                    operation.former_owners.extend(Vec::from_iter(others.map(|position| from[position])));
                }
            }
            // A coordinator that gives up at once has told of no other event.
            NodeEvent::Answered { op, outcome, .. }
                if *outcome != Outcome::Ok
                    && self.operation(*op).is_some_and(|request| request.coordinator.is_none()) =>
            {
                self.record_coordinator(*op, node, nodes);
            }
            NodeEvent::Suspected { peer, .. } if self.tracked_key.is_some() => self.suspicions.push((now, node, *peer)),
            NodeEvent::HintPastWindow { owner, key, version } if self.tracked_key == Some(*key) => {
                self.past_hint_window.push((operation_of(version.write()), *owner));
            }
            NodeEvent::Replied { op, .. } => self.on_reply(site, *op, nodes),
            NodeEvent::Shed { op, expired_after, .. } => {
                self.record_event(*op, (now, node, ReplicaEvent::Shed));
                let refusal = if expired_after.is_some() { Refusal::ReplicaExpired } else { Refusal::ReplicaQueueFull };
                self.record_refusal(*op, site, refusal);
            }
            NodeEvent::Admission { op, step, .. } => match step {
                AdmissionEvent::QueueFull => self.record_refusal(*op, site, Refusal::AdmissionQueueFull),
                AdmissionEvent::Expired { .. } => self.record_refusal(*op, site, Refusal::AdmissionExpired),
                AdmissionEvent::Stopping => self.record_refusal(*op, site, Refusal::Stopping),
                AdmissionEvent::Queued { .. } | AdmissionEvent::Admitted { .. } => {}
            },
            NodeEvent::HintDropped { key, .. } => {
                self.poll_key(site, *key, ReplicaEvent::Lost(LossCause::HintExpired), nodes)
            }
            NodeEvent::Applied { key, .. } | NodeEvent::HintStored { key, .. } | NodeEvent::Reaped { key } => {
                self.poll_key(site, *key, ReplicaEvent::Discarded, nodes)
            }
            NodeEvent::HintDelivered { key, .. } | NodeEvent::Removed { key } => {
                self.poll_key(site, *key, ReplicaEvent::HandedOff, nodes);
            }
            NodeEvent::CleanedUp { key } => self.poll_key(site, *key, ReplicaEvent::Lost(LossCause::Cleanup), nodes),
            _ => {}
        }
    }

    /// Records a replica's response. A replica also acknowledges a write that loses to the version it already holds.
    fn on_reply(&mut self, (now, node): (SimTime, NodeId), op: OpId, nodes: Inspector<'_>) {
        let Some((kind, key)) = self.operation(op).map(|operation| (operation.kind, operation.key)) else { return };
        if kind == OpKind::Get {
            let has_value =
                nodes.get(node).is_some_and(|state| state.versions(key).iter().any(|version| !version.is_tombstone()));
            return self
                .record_event(op, (now, node, if has_value { ReplicaEvent::Stored } else { ReplicaEvent::Received }));
        }
        self.poll_key((now, node), key, ReplicaEvent::Discarded, nodes);
        let held = self.held.get(&(key, node)).map_or(&[][..], Vec::as_slice);
        if held.iter().all(|(write, _)| *write != op) {
            let leaves_no_version = self.names.config.node.deletes == Deletes::Remove
                && self.operation(op).is_some_and(TrackedOp::is_delete);
            let winner = self.find_winner(held.iter().map(|(write, _)| *write), op);
            let winner = winner.filter(|winner| !leaves_no_version || self.has_prevailed(*winner, op));
            self.record_event(op, (now, node, winner.map_or(ReplicaEvent::Discarded, ReplicaEvent::Displaced)));
        }
    }

    /// Returns the one of `siblings` that is kept instead of `loser`. If no clock says which, that is the first.
    fn find_winner(&self, mut siblings: impl Iterator<Item = OpId> + Clone, loser: OpId) -> Option<OpId> {
        siblings.clone().find(|sibling| self.has_prevailed(*sibling, loser)).or(siblings.next())
    }

    /// Returns whether some version of `write` prevails over some version of `other`.
    pub(super) fn has_prevailed(&self, write: OpId, other: OpId) -> bool {
        let versions = |op| self.operation(op).into_iter().flat_map(TrackedOp::versions);
        versions(write).any(|version| versions(other).any(|other| self.prevails(version, other)))
    }

    fn on_data_lost(&mut self, site: (SimTime, NodeId), disk: DiskFate, nodes: Inspector<'_>) {
        self.data_losses.push((site.0, site.1, disk));
        let cause = if disk == DiskFate::Lost { LossCause::DiskLoss } else { LossCause::Unflushed };
        for key in self.by_key.keys().copied().collect::<Vec<_>>() {
            self.poll_key(site, key, ReplicaEvent::Lost(cause), nodes);
        }
    }
}

impl Observer for WriteTracker<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            messages: true,
            faults: true,
            answers: true,
            ..Interest::default()
        }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        if let Observation::Placed { nodes, .. } | Observation::Down { nodes, .. } = *observation
            && !self.has_found_initial_value
        {
            self.find_initial_value(nodes);
        }
        match *observation {
            Observation::Started { op, kind, key, part, group, .. } => {
                self.on_started(now, (op, kind, part), key);
                if self.names.config.node.versioning.stamp == StampClock::Client {
                    let skews = self.skews_of(|_, groups| groups.contains(&group));
                    self.operations.get_mut(&op).into_iter().for_each(|operation| operation.skews.clone_from(&skews));
                }
            }
            Observation::Resent { op, resend: ResendKind::Retry { after }, .. } => {
                if let Some(operation) = self.operations.get_mut(&op) {
                    operation.resends.push(now + after);
                }
            }
            Observation::Finished(finished) => self.on_finished(now, finished),
            Observation::Node { node, note: event, nodes } => self.on_node_event((now, node), event, nodes),
            Observation::Sent { header, fate, message, .. } => {
                if header.leg == Leg::Forward && matches!(message, Message::Put { .. }) {
                    self.on_forward(now, header);
                }
                let is_cut = |step: &u32| is_cut_between(self.names.config, *step, header.from, header.to);
                let event = match fate {
                    MessageFate::Lost(reason) => ReplicaEvent::Dropped(reason),
                    // A connection holds the message until the partition ends.
                    _ if self.cuts.iter().any(is_cut) => ReplicaEvent::Dropped(DropReason::Cut),
                    _ => ReplicaEvent::Sent,
                };
                self.on_message(now, header, event);
            }
            Observation::Arrived { header, end: Reception::ReceiverPaused, .. }
                if matches!(header.leg, Leg::ClientRequest | Leg::Forward) =>
            {
                self.record_message(now, header, ReplicaEvent::ReceiverPaused);
                if let Some((write, node)) = self.operations.get_mut(&header.op).zip(header.to.as_node())
                    && write.kind != OpKind::Get
                    && write.creations.is_empty()
                {
                    write.holdups.push((now, node));
                }
            }
            Observation::Arrived { header, end: reception, .. } => {
                let fate = match reception {
                    Reception::Taken => ReplicaEvent::Received,
                    Reception::Stopped => ReplicaEvent::Dropped(DropReason::Cut),
                    Reception::ReceiverDown => ReplicaEvent::ReceiverDown,
                    Reception::ReceiverPaused => ReplicaEvent::ReceiverPaused,
                };
                self.on_message(now, header, fate);
            }
            Observation::Placed { placement, .. } => {
                if !placement.gaining.is_empty() {
                    self.changing_placement = Some(Rc::clone(placement));
                }
                if self.placement.as_ref().is_none_or(|known| placement.in_force.len() > known.in_force.len()) {
                    self.former_placement = self.placement.replace(Rc::clone(placement));
                }
            }
            Observation::Down { node, crashed, .. } => {
                self.outages.push((now, node, if crashed { Silence::Down } else { Silence::Paused }));
            }
            Observation::DataLost { node, crash, nodes } => {
                self.on_data_lost((now, node), crash.unwrap_or(DiskFate::Lost), nodes);
            }
            Observation::FaultBegins { step } => match self.names.config.steps[step as usize].action {
                Action::Fault(Fault::Skew { by, .. }) => {
                    self.skews.push(ClockSkew { step, since: now, is_ahead: by > 0, has_ended: false })
                }
                Action::Fault(Fault::Cut(_)) => self.on_cut(now, step),
                _ => {}
            },
            Observation::FaultEnds { step, .. } => {
                self.cuts.retain(|cut| *cut != step);
                for skew in self.skews.iter_mut().filter(|skew| skew.step == step) {
                    skew.has_ended = true;
                }
            }
            _ => {}
        }
    }
}

impl TrackedOp {
    fn new(id: OpId, kind: OpKind, key: KeyId, started_at: SimTime) -> TrackedOp {
        let (owners, former_owners, suspected, quorum_replicas, read, missed, replica_events) = Default::default();
        let (is_part, ended, coordinator, version, skews, creations, fallbacks, pending, resends) = Default::default();
        #[rustfmt::skip]
        let operation = TrackedOp {
            id, kind, key, is_part, started_at, ended, coordinator, owners, former_owners, suspected,
            quorum_replicas, read, missed, resends, version, skews, creations, replica_events, fallbacks, pending,
            is_missed: false, repairs: Vec::new(), context: Vec::new(), forwards: Vec::new(), holdups: Vec::new(),
            refusals: Vec::new(), messages: Vec::new(),
        };
        operation
    }

    pub(super) fn outcome(&self) -> Option<Outcome> {
        self.ended.map(|(_, outcome)| outcome)
    }

    pub(super) fn ended_at(&self) -> SimTime {
        self.ended.map_or(SimTime::MAX, |(time, _)| time)
    }

    pub(super) fn succeeded_by(&self, time: SimTime) -> bool {
        self.outcome() == Some(Outcome::Ok) && self.ended_at() <= time
    }

    /// Returns whether the response at `position` in `quorum_replicas` came from a stand-in, which may run on an
    /// owner's node.
    pub(super) fn is_stand_in(&self, position: usize) -> bool {
        let occurrences =
            |nodes: &[NodeId]| nodes.iter().filter(|node| **node == self.quorum_replicas[position]).count();
        occurrences(&self.quorum_replicas[..=position])
            > occurrences(&self.owners) + occurrences(&self.former_owners) + occurrences(&self.pending)
            || self.fallbacks.contains(&self.quorum_replicas[position])
    }

    /// Returns the versions of this write, oldest first.
    pub(super) fn versions(&self) -> impl Iterator<Item = &Version> {
        let initial = self.version.iter().filter(|_| self.creations.is_empty());
        self.creations.iter().map(|(.., version)| version).chain(initial)
    }

    /// Returns when this write was last coordinated, or else sent.
    pub(super) fn coordinated_at(&self) -> SimTime {
        self.creations.last().map_or(self.started_at, |(time, ..)| *time)
    }

    /// Returns R or W. Pending replicas respond in addition to those, and the level `any` names no replica.
    pub(super) fn quorum_size(&self) -> usize {
        self.quorum_replicas.iter().filter(|node| !self.pending.contains(node)).count().max(1)
    }

    pub(super) fn has_stand_in(&self) -> bool {
        (0..self.quorum_replicas.len()).any(|position| self.is_stand_in(position))
    }

    /// Returns whether every counted response of `node` came from a stand-in.
    pub(super) fn only_stands_in(&self, node: NodeId) -> bool {
        let mut responses = self.quorum_replicas.iter().enumerate();
        responses.all(|(position, other)| *other != node || self.is_stand_in(position))
    }

    pub(super) fn is_delete(&self) -> bool {
        self.version.as_ref().is_some_and(Version::is_tombstone)
    }

    /// Returns whether this read returned a version of `write`.
    pub(super) fn returned(&self, write: &TrackedOp) -> bool {
        self.read.iter().any(|version| operation_of(version.write()) == write.id)
    }

    /// Returns the time at which `node` responded to this read.
    pub(super) fn responded_at(&self, node: NodeId) -> SimTime {
        let response =
            self.replica_events.iter().rfind(|(time, replica, _)| *replica == node && *time <= self.ended_at());
        response.map_or(self.ended_at(), |(time, ..)| *time)
    }

    /// Returns the time at which the last replica of this read's quorum served it. The client learns the result later.
    pub(super) fn served_at(&self) -> SimTime {
        self.quorum_replicas.iter().map(|node| self.responded_at(*node)).max().unwrap_or(self.ended_at())
    }

    /// Returns the owners of the key, followed by any other node involved in this write.
    pub(super) fn involved_nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        let mut nodes = Vec::new();
        for node in self.owners.iter().copied().chain(self.replica_events.iter().map(|(_, node, _)| *node)) {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        nodes.into_iter()
    }

    /// Returns the latest event of this write at `node`, up to `until`. Storage events take precedence, because later
    /// messages add no information, unless they carry a new version of a displaced write.
    pub(super) fn last_event(&self, node: NodeId, until: SimTime) -> Option<(SimTime, ReplicaEvent)> {
        let events = self
            .replica_events
            .iter()
            .filter(|(time, replica, _)| *replica == node && *time <= until)
            .map(|(time, _, event)| (*time, *event));
        let is_outdated = |(time, event): &(SimTime, ReplicaEvent)| {
            matches!(event, ReplicaEvent::Displaced(_))
                && self.creations.iter().any(|(created_at, ..)| time < created_at && *created_at <= until)
        };
        let stored = events.clone().rfind(|(_, event)| !event.is_message_event());
        stored.filter(|event| !is_outdated(event)).or_else(|| events.clone().next_back())
    }

    pub(super) fn is_held_by(&self, node: NodeId, time: SimTime) -> bool {
        self.last_event(node, time).is_some_and(|(_, event)| event.is_holding())
    }

    pub(super) fn holders(&self, time: SimTime) -> Vec<NodeId> {
        self.involved_nodes().filter(|node| self.is_held_by(*node, time)).collect()
    }

    pub(super) fn is_initial(&self) -> bool {
        self.version.as_ref().is_some_and(Version::is_initial)
    }
}
