//! The observer that follows each write to its replicas, and notes which replicas answer each read.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use super::Cause;
use crate::check::Property;
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Finished, Header, Interest, Observation, Observer, Reception};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::network::{DropReason, Leg, MessageFate};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::{Outcome, operation_of};
use crate::ring::Placement;
use crate::version::Version;
use crate::workload::OpKind;
use dynamo_sim_data::narration::names::TraceFormatter;

/// The latest writes of each key that are remembered if all keys are watched.
const REMEMBERED: usize = 8;

/// What happens to a write at one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    Sent,
    Dropped(DropReason),
    FindsItDown,
    FindsItPaused,
    Arrives,
    Shed,
    Stored,
    /// The node stores a hint for this owner.
    Hinted(NodeId),
    /// The node keeps the version of this other write in its place.
    Displaced(OpId),
    /// What the crash did to the disk.
    Destroyed(DiskFate),
    /// A tombstone has expired, or the store of hints is full.
    Discarded,
    /// Its hint has expired.
    HintDropped,
    /// The node has passed its copy or its hint on to the owners.
    HandedOver,
    CleanedUp,
}

impl Fate {
    pub const fn is_of_a_message(self) -> bool {
        use Fate::*;
        matches!(self, Sent | Dropped(_) | FindsItDown | FindsItPaused | Arrives | Shed)
    }
}

/// A get, a put or a delete.
#[derive(Debug)]
pub(super) struct Operation {
    pub id: OpId,
    pub kind: OpKind,
    pub key: KeyId,
    /// Whether it is the get or the put of an update.
    pub is_part: bool,
    pub began: SimTime,
    pub ended: Option<(SimTime, Outcome)>,
    pub coordinator: Option<NodeId>,
    pub owners: Vec<NodeId>,
    /// Those that owned the key before the latest change of the members, which a coordinator may not have heard of.
    pub former_owners: Vec<NodeId>,
    /// The nodes that are about to own the key.
    pub pending: Vec<NodeId>,
    /// The owners that the coordinator suspected.
    pub suspected: Vec<NodeId>,
    /// The replicas whose answers counted towards R or W.
    pub counted: Vec<NodeId>,
    /// The owners among them for which a fallback vnode on the same node has answered a read.
    pub fallbacks: Vec<NodeId>,
    pub read: Vec<Version>,
    pub version: Option<Version>,
    /// The writes in its context.
    pub parents: Vec<OpId>,
    /// The latest skew of the clock that has stamped it.
    pub skew: Option<Skew>,
    /// When a version was made of it, and where. That happens twice if a forwarded write seems lost, or is retried.
    pub made: Vec<(SimTime, NodeId)>,
    /// In the order of time. A read has one for each answer: `Stored` if the node has a value, and else `Arrives`.
    pub fates: Vec<(SimTime, NodeId, Fate)>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Skew {
    pub step: u32,
    pub has_ended: bool,
}

/// A write that a node holds, with the owner if it holds a hint.
type Held = (OpId, Option<NodeId>);

/// Watches one key, or all.
#[derive(Debug)]
pub(crate) struct WriteTracker<'a> {
    pub(super) names: TraceFormatter<'a>,
    only: Option<KeyId>,
    operations: Map<OpId, Operation>,
    /// The operations of each key, in the order in which they began. If all keys are watched, reads are left out.
    by_key: BTreeMap<KeyId, VecDeque<OpId>>,
    held: Map<(KeyId, NodeId), Vec<Held>>,
    /// The read that has ended last, which is forgotten next if all keys are watched.
    last_read: Option<OpId>,
    placement: Option<Rc<Placement>>,
    former_placement: Option<Rc<Placement>>,
    /// The latest one with pending replicas.
    changing_placement: Option<Rc<Placement>>,
    lost_disks: Vec<(SimTime, NodeId)>,
    skews: Vec<Skew>,
    /// The number of stale reads of each cause; `None` if it is not known.
    pub stale_reads: BTreeMap<Option<Cause>, u64>,
    /// The reads that missed a write of their own session, likewise.
    pub own_writes_missed: BTreeMap<Option<Cause>, u64>,
}

impl<'a> WriteTracker<'a> {
    /// Remembers everything about the key `only`, or else the latest writes of each key.
    pub fn new(config: &'a RunConfig, only: Option<KeyId>) -> WriteTracker<'a> {
        WriteTracker {
            names: TraceFormatter { config },
            only,
            operations: Map::default(),
            by_key: BTreeMap::new(),
            held: Map::default(),
            last_read: None,
            placement: None,
            former_placement: None,
            changing_placement: None,
            lost_disks: Vec::new(),
            skews: Vec::new(),
            stale_reads: BTreeMap::new(),
            own_writes_missed: BTreeMap::new(),
        }
    }

    pub(super) fn operation(&self, id: OpId) -> Option<&Operation> {
        self.operations.get(&id)
    }

    pub(super) fn of_key(&self, key: Option<KeyId>) -> impl DoubleEndedIterator<Item = &Operation> {
        key.and_then(|key| self.by_key.get(&key)).into_iter().flatten().filter_map(|id| self.operation(*id))
    }

    /// The operations of the watched key.
    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = &Operation> {
        self.of_key(self.only)
    }

    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = &Operation> {
        self.all().filter(|operation| operation.version.is_some())
    }

    pub(super) fn reads(&self) -> impl DoubleEndedIterator<Item = &Operation> {
        self.all().filter(|operation| operation.kind == OpKind::Get && operation.outcome() == Some(Outcome::Ok))
    }

    pub(super) fn disk_lost_at(&self, node: NodeId, before: SimTime) -> Option<SimTime> {
        self.lost_disks.iter().rfind(|(at, loser)| *loser == node && *at <= before).map(|(at, _)| *at)
    }

    fn on_started(&mut self, began: SimTime, (id, kind, is_part): (OpId, OpKind, bool), key: KeyId) {
        if kind == OpKind::Update || self.only.is_some_and(|only| only != key) {
            return;
        }
        let (owners, former_owners, suspected, counted, read, parents, fates) = Default::default();
        let (ended, coordinator, version, skew, made, fallbacks, pending) = Default::default();
        #[rustfmt::skip]
        let operation = Operation {
            id, kind, key, is_part, began, ended, coordinator, owners, former_owners, suspected, counted, read, version, parents, skew, made, fates,
            fallbacks, pending,
        };
        self.operations.insert(id, operation);
        if kind != OpKind::Get || self.only.is_some() {
            let ids = self.by_key.entry(key).or_default();
            ids.push_back(id);
            if self.only.is_none() && ids.len() > REMEMBERED {
                ids.pop_front().map(|oldest| self.operations.remove(&oldest));
            }
        }
    }

    fn on_finished(&mut self, now: SimTime, finished: &Finished<'_>) {
        let Some(operation) = self.operations.get_mut(&finished.op).filter(|operation| operation.kind == finished.kind)
        else {
            return;
        };
        operation.ended = Some((now, finished.outcome));
        operation.read = finished.read.to_vec();
        if finished.kind != OpKind::Get {
            return;
        }
        self.find_fallbacks(finished.op);
        if self.only.is_some() {
            return;
        }
        self.last_read.replace(finished.op).map(|last| self.operations.remove(&last));
        if finished.verdict.is_some_and(|verdict| verdict.is_stale()) {
            let Some(read) = self.operation(finished.op) else { return };
            let cause = |property| self.missed_by(read, property).map(|(write, _)| self.cause(read, write));
            let of_any = cause(Property::Regular);
            let of_own = cause(Property::ReadYourWrites);
            *self.stale_reads.entry(of_any).or_default() += 1;
            *self.own_writes_missed.entry(of_own).or_default() += u64::from(of_own.is_some());
        }
    }

    /// An answer does not say which vnode of a node has given it. It was a fallback if the owner has a write of which the
    /// read has learnt nothing.
    fn find_fallbacks(&mut self, id: OpId) {
        if !self.names.config.ring.has_vnodes() {
            return;
        }
        let Some(read) = self.operation(id) else { return };
        let mut fallbacks = Vec::new();
        for &node in &read.counted {
            if !read.suspected.is_empty() && read.owners.contains(&node) && self.holds_more_than(node, read) {
                fallbacks.push(node);
            }
        }
        self.operations.get_mut(&id).expect("it was found").fallbacks = fallbacks;
    }

    /// Whether a node had a value that a read has not returned, although the node answered it.
    fn holds_more_than(&self, node: NodeId, read: &Operation) -> bool {
        let finds_nothing = read.read.is_empty() && !self.of_key(Some(read.key)).any(Operation::is_delete);
        if finds_nothing && read.is_on(node, read.ended_at()) {
            return true;
        }
        let mut puts = self.of_key(Some(read.key)).filter(|write| write.version.is_some() && !write.is_delete());
        puts.any(|put| {
            put.is_on(node, read.answered_at(node)) && !read.read.iter().any(|version| self.may_be_as_new(version, put))
        })
    }

    fn may_be_as_new(&self, version: &Version, write: &Operation) -> bool {
        self.operation(operation_of(version.write())).is_some_and(|source| source.ended_at() > write.began)
            || self.has_timestamps() && write.version.as_ref().is_some_and(|written| version.rank() >= written.rank())
    }

    fn note(&mut self, op: OpId, event: (SimTime, NodeId, Fate)) {
        if let Some(operation) = self.operations.get_mut(&op) {
            operation.fates.push(event);
        }
    }

    fn on_write_request(&mut self, now: SimTime, header: Header, fate: Fate) {
        if header.leg == Leg::WriteRequest
            && let Some(to) = header.to.as_node()
        {
            self.note(header.op, (now, to, fate));
        }
    }

    /// Compares what a node holds of a key with what it held. `gone` is the fate of writes that nothing has replaced.
    fn poll(&mut self, (now, node): (SimTime, NodeId), key: KeyId, gone: Fate, nodes: Inspector<'_>) {
        if !self.by_key.contains_key(&key) {
            return;
        }
        let Some(state) = nodes.get(node) else { return };
        let stored = state.versions(key).iter().map(|version| (operation_of(version.write()), None));
        let hints = state.hints().iter_key(key).map(|(at, hint)| (operation_of(hint.version.write()), Some(at.owner)));
        let held: Vec<_> = stored.chain(hints).collect();
        let before = self.held.insert((key, node), held.clone()).unwrap_or_default();
        let mut new = held.iter().filter(|version| !before.contains(version));
        let winner = if matches!(gone, Fate::Destroyed(_)) { None } else { new.clone().next() };
        for (write, _) in before.iter().filter(|(write, _)| held.iter().all(|(other, _)| other != write)) {
            self.note(*write, (now, node, winner.map_or(gone, |(winner, _)| Fate::Displaced(*winner))));
        }
        for (write, owner) in new.by_ref() {
            self.note(*write, (now, node, owner.map_or(Fate::Stored, Fate::Hinted)));
        }
    }

    /// Notes who coordinates an operation, and who owns its key now.
    fn on_coordinator(&mut self, op: OpId, node: NodeId, nodes: Inspector<'_>) -> Option<&mut Operation> {
        let operation = self.operations.get_mut(&op)?;
        let ring = &self.placement.as_ref()?.ring;
        if operation.ended.is_none() && operation.coordinator.replace(node) != Some(node) {
            operation.owners = ring.replicas_of(nodes.keys.segment(operation.key), ring.replicas()).to_vec();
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

    fn on_node_event(&mut self, at @ (now, node): (SimTime, NodeId), event: &NodeEvent, nodes: Inspector<'_>) {
        match event {
            NodeEvent::Coordinated { op, version, context, .. } => {
                let is_of_it = |skew: &Skew| match &self.names.config.steps[skew.step as usize].action {
                    Action::Fault(Fault::Skew { nodes, clients, .. }) => nodes.contains(&node) || !clients.is_empty(),
                    _ => false,
                };
                let skew = self.skews.iter().copied().filter(is_of_it).max_by_key(|skew| !skew.has_ended);
                let Some(write) = self.on_coordinator(*op, node, nodes) else { return };
                write.parents = context.iter().map(|parent| operation_of(parent.write())).collect();
                write.version = Some(version.clone());
                write.skew = skew;
                write.made.push((now, node));
            }
            NodeEvent::Counted { op, from, .. } => {
                let operation = self.on_coordinator(*op, node, nodes).filter(|operation| operation.ended.is_none());
                if let Some(operation) = operation {
                    operation.counted = from.to_vec();
                }
            }
            NodeEvent::Replied { op, .. } => self.on_reply(at, *op, nodes),
            NodeEvent::Shed { op, .. } => self.note(*op, (now, node, Fate::Shed)),
            NodeEvent::HintDropped { key, .. } => self.poll(at, *key, Fate::HintDropped, nodes),
            NodeEvent::Applied { key, .. } | NodeEvent::HintStored { key, .. } | NodeEvent::Reaped { key } => {
                self.poll(at, *key, Fate::Discarded, nodes)
            }
            NodeEvent::HintDelivered { key, .. } | NodeEvent::Removed { key } => {
                self.poll(at, *key, Fate::HandedOver, nodes);
            }
            NodeEvent::CleanedUp { key } => self.poll(at, *key, Fate::CleanedUp, nodes),
            _ => {}
        }
    }

    /// A replica also acknowledges a write that loses to the version which it holds.
    fn on_reply(&mut self, (now, node): (SimTime, NodeId), op: OpId, nodes: Inspector<'_>) {
        let Some((kind, key)) = self.operation(op).map(|operation| (operation.kind, operation.key)) else { return };
        if kind == OpKind::Get {
            let has_value =
                nodes.get(node).is_some_and(|state| state.versions(key).iter().any(|version| !version.is_tombstone()));
            return self.note(op, (now, node, if has_value { Fate::Stored } else { Fate::Arrives }));
        }
        self.poll((now, node), key, Fate::Discarded, nodes);
        let held = self.held.get(&(key, node)).map_or(&[][..], Vec::as_slice);
        if held.iter().all(|(write, _)| *write != op) {
            self.note(op, (now, node, held.first().map_or(Fate::Discarded, |(winner, _)| Fate::Displaced(*winner))));
        }
    }

    fn on_data_lost(&mut self, at: (SimTime, NodeId), disk: DiskFate, nodes: Inspector<'_>) {
        if disk == DiskFate::Lost {
            self.lost_disks.push(at);
        }
        for key in self.by_key.keys().copied().collect::<Vec<_>>() {
            self.poll(at, key, Fate::Destroyed(disk), nodes);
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
        match *observation {
            Observation::Started { op, kind, key, part, .. } => self.on_started(now, (op, kind, part), key),
            Observation::Finished(finished) => self.on_finished(now, finished),
            Observation::Node { node, note, nodes } => self.on_node_event((now, node), note, nodes),
            Observation::Sent { header, fate, .. } => {
                self.on_write_request(
                    now,
                    header,
                    if let MessageFate::Lost(why) = fate { Fate::Dropped(why) } else { Fate::Sent },
                );
            }
            Observation::Arrived { header, end, .. } => {
                let fate = match end {
                    Reception::Taken => Fate::Arrives,
                    Reception::Stopped => Fate::Dropped(DropReason::Cut),
                    Reception::ReceiverDown => Fate::FindsItDown,
                    Reception::ReceiverPaused => Fate::FindsItPaused,
                };
                self.on_write_request(now, header, fate);
            }
            Observation::Placed { placement, .. } => {
                if !placement.gaining.is_empty() {
                    self.changing_placement = Some(Rc::clone(placement));
                }
                if self.placement.as_ref().is_none_or(|known| placement.in_force.len() > known.in_force.len()) {
                    self.former_placement = self.placement.replace(Rc::clone(placement));
                }
            }
            Observation::DataLost { node, crash, nodes } => {
                self.on_data_lost((now, node), crash.unwrap_or(DiskFate::Lost), nodes);
            }
            Observation::FaultBegins { step } => {
                let is_skew =
                    matches!(self.names.config.steps[step as usize].action, Action::Fault(Fault::Skew { .. }));
                if is_skew {
                    self.skews.push(Skew { step, has_ended: false });
                }
            }
            Observation::FaultEnds { step, .. } => {
                for skew in self.skews.iter_mut().filter(|skew| skew.step == step) {
                    skew.has_ended = true;
                }
            }
            _ => {}
        }
    }
}

impl Operation {
    pub fn outcome(&self) -> Option<Outcome> {
        self.ended.map(|(_, outcome)| outcome)
    }

    pub fn ended_at(&self) -> SimTime {
        self.ended.map_or(SimTime::MAX, |(at, _)| at)
    }

    pub fn is_acknowledged_by(&self, at: SimTime) -> bool {
        self.outcome() == Some(Outcome::Ok) && self.ended_at() <= at
    }

    /// Whether the answer at this place among `counted` is that of a stand-in, which may be on the node of an owner.
    pub fn is_stand_in(&self, place: usize) -> bool {
        let times = |nodes: &[NodeId]| nodes.iter().filter(|node| **node == self.counted[place]).count();
        times(&self.counted[..=place]) > times(&self.owners) + times(&self.former_owners) + times(&self.pending)
            || self.fallbacks.contains(&self.counted[place])
    }

    pub fn has_stand_in(&self) -> bool {
        (0..self.counted.len()).any(|place| self.is_stand_in(place))
    }

    pub fn is_delete(&self) -> bool {
        self.version.as_ref().is_some_and(Version::is_tombstone)
    }

    /// Whether this read has returned a version of the write.
    pub fn returns(&self, write: &Operation) -> bool {
        self.read.iter().any(|version| operation_of(version.write()) == write.id)
    }

    /// When a replica answered this read.
    pub fn answered_at(&self, node: NodeId) -> SimTime {
        let answer = self.fates.iter().rfind(|(at, replica, _)| *replica == node && *at <= self.ended_at());
        answer.map_or(self.ended_at(), |(at, ..)| *at)
    }

    /// The owners of the key, and any other node that has had to do with this write.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        let mut all = Vec::new();
        for node in self.owners.iter().copied().chain(self.fates.iter().map(|(_, node, _)| *node)) {
            if !all.contains(&node) {
                all.push(node);
            }
        }
        all.into_iter()
    }

    /// What has happened last to this write at a node. Once it is stored, further messages say nothing new.
    pub fn fate_at(&self, node: NodeId, until: SimTime) -> Option<(SimTime, Fate)> {
        let fates = self
            .fates
            .iter()
            .filter(|(at, replica, _)| *replica == node && *at <= until)
            .map(|(at, _, fate)| (*at, *fate));
        fates.clone().rfind(|(_, fate)| !fate.is_of_a_message()).or_else(|| fates.clone().next_back())
    }

    pub fn is_on(&self, node: NodeId, at: SimTime) -> bool {
        matches!(self.fate_at(node, at), Some((_, Fate::Stored | Fate::Hinted(_))))
    }
}
