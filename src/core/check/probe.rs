//! The observer of a story of the exhaustive search: what its last operation has touched, and the state in which it leaves
//! its key.
//!
//! The nodes that take part in a story are known by their places in a list.

use smallvec::SmallVec;

use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Header, Interest, Observation, Observer, Reception};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::rng::derive;
use crate::kernel::time::{SimTime, Span};
use crate::network::{DropReason, Leg, MessageFate};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::version::Version;
use crate::workload::OpKind;

/// A set of places, with a bit for each.
pub type NodeMask = u128;

/// The most nodes that can take part.
pub const MAX_PROBED_NODES: usize = NodeMask::BITS as usize;

/// A hash of numbers in their order.
#[inline(never)]
pub fn hash_ordered(numbers: &[u64]) -> u64 {
    hash_all(numbers.iter().copied())
}

fn hash_all(numbers: impl IntoIterator<Item = u64>) -> u64 {
    numbers.into_iter().fold(1, |hash, number| derive(derive(hash, 1) ^ number, 2))
}

/// A hash of numbers in any order.
#[inline(never)]
pub fn hash_unordered(numbers: &[u64]) -> u64 {
    numbers.iter().fold(0, |sum: u64, number| sum.wrapping_add(derive(*number, 3)))
}

/// What a node has of the key.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct NodeState {
    /// Whether it holds more than the initial value, as a copy or as a hint.
    pub has_write: bool,
    /// Whether it holds a tombstone.
    pub has_tombstone: bool,
    /// Whether it holds hints.
    pub has_hints: bool,
    /// Whether a power failure would undo something.
    pub is_unflushed: bool,
    /// Whether it coordinates a request that some replica has not answered.
    pub is_coordinating: bool,
    /// Whether a write is on its way to it.
    pub has_incoming_write: bool,
    /// Whether it suspects any node.
    pub has_suspects: bool,
    /// A hash of what a read can meet: its versions and hints, and the suspicions that it has or is under.
    pub visible_hash: u64,
    /// A hash of that and of all the rest, without `view`.
    pub full_hash: u64,
    /// The hash of its view of the members.
    pub view_hash: u64,
    /// The nodes that it suspects, and those that it holds hints for.
    related: [NodeMask; 2],
}

/// What a story has done until its key was inspected.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct ProbeReport {
    /// When the key was inspected; `None` if it never was.
    pub inspected_at: Option<Span>,
    /// By place.
    pub nodes: Vec<NodeState>,
    /// A hash of how often each write was coordinated, of how each operation has ended, and of what it has read.
    pub history_hash: u64,
    /// The replicas whose answers have counted for the read in the last operation. One with several copies may repeat.
    pub read_responders: Vec<usize>,
    /// Likewise for its write.
    pub write_responders: Vec<usize>,
    /// The node that has coordinated the last request.
    pub coordinator: Option<usize>,
    /// Whether the last operation had not ended when the key was inspected.
    pub was_in_flight: bool,
    /// Whether any write was acknowledged.
    pub has_acknowledged_write: bool,
    /// Whether the last acknowledged write is on no node, but still on its way to one.
    pub has_write_only_in_flight: bool,
    /// Whether a write has begun at such a moment.
    pub has_overtaking_write: bool,
    /// How many messages the script has made the network lose.
    pub lost_messages: u32,
    /// When a node has learnt of a step of a join.
    pub view_changes: Vec<Span>,
    /// By leg: the replicas at one end of a message of the last operation.
    messages: [NodeMask; Leg::ALL.len()],
}

impl ProbeReport {
    /// The replicas that were sent, or have sent, a message of this leg in the last operation.
    #[inline(never)]
    pub fn messages(&self, leg: Leg) -> NodeMask {
        self.messages[leg as usize]
    }

    /// The replicas that have had any message in the last operation.
    #[inline(never)]
    pub fn contacted(&self) -> NodeMask {
        self.messages.iter().fold(0, |all, places| all | places)
    }

    /// A hash of the nodes' `rows` in any order, with who suspects whom, and who holds hints for whom.
    #[inline(never)]
    pub fn state_hash(&self, rows: &[u64]) -> u64 {
        let with_relations = |(row, node): (&u64, &NodeState)| {
            hash_ordered(&[*row, hash_of_places(rows, node.related[0]), hash_of_places(rows, node.related[1])])
        };
        let all: SmallVec<[u64; 16]> = rows.iter().zip(&self.nodes).map(with_relations).collect();
        hash_ordered(&[self.history_hash, hash_unordered(&all)])
    }
}

fn hash_of_places(rows: &[u64], places: NodeMask) -> u64 {
    let members = rows.iter().enumerate().filter(|(place, _)| places >> place & 1 == 1);
    members.fold(0, |sum: u64, (_, row)| sum.wrapping_add(derive(*row, 4)))
}

/// Watches one key.
#[derive(Debug)]
#[non_exhaustive]
pub struct Probe<'a> {
    key: KeyId,
    nodes: &'a [NodeId],
    /// The latest operation on the key, and whether its current request is a read.
    current: Option<(OpId, bool)>,
    in_flight: Vec<Header>,
    /// The messages that wait for a paused node.
    held: Vec<Header>,
    latest_write: Option<u64>,
    /// What it has seen so far.
    pub report: ProbeReport,
}

impl<'a> Probe<'a> {
    /// `nodes` are those that take part, by place.
    pub fn new(key: KeyId, nodes: &'a [NodeId]) -> Probe<'a> {
        let (current, in_flight, held, latest_write, seen) = Default::default();
        Probe { key, nodes, current, in_flight, held, latest_write, report: seen }
    }

    /// The two requests of an update count as one operation.
    fn is_current(&self, op: OpId) -> bool {
        self.current.is_some_and(|(current, _)| current.0 | 1 == op.0 | 1)
    }

    fn place(&self, node: NodeId) -> Option<usize> {
        self.nodes.iter().position(|listed| *listed == node)
    }

    fn places(&self, nodes: impl Iterator<Item = NodeId>) -> NodeMask {
        nodes.filter_map(|node| self.place(node)).fold(0, |all, place| all | 1 << place)
    }

    fn state_of(&self, id: NodeId, all: Inspector<'_>) -> Option<NodeState> {
        let node = all.get(id)?;
        let versions = node.versions(self.key);
        let hints = Vec::from_iter(node.hints().iter_key(self.key));
        let awaited =
            Vec::from_iter(self.held.iter().chain(&self.in_flight).filter(|header| header.to.as_node() == Some(id)));
        let others = Vec::from_iter(self.nodes.iter().filter_map(|other| all.get(*other)));
        let held_by_others =
            others.iter().flat_map(|other| other.hints().iter_key(self.key)).filter(|(at, _)| at.owner == id);
        let visible = hash_ordered(&[
            hash_all(versions.iter().map(|version| version.write().0)),
            hash_all(hints.iter().map(|(_, hint)| hint.version.write().0)),
            hash_unordered(&Vec::from_iter(held_by_others.map(|(_, hint)| hint.version.write().0))),
            node.suspects().count() as u64,
            u64::from(others.iter().any(|other| other.suspects().any(|suspect| suspect == id))),
        ]);
        let is_unflushed = node.undone_by_crash(self.key).is_some();
        let is_coordinating = node.requests_open() > 0;
        let on_the_way = hash_all(awaited.iter().flat_map(|header| [header.op.0, header.leg as u64]));
        Some(NodeState {
            has_write: !hints.is_empty() || !versions.iter().all(Version::is_initial),
            has_tombstone: versions.iter().any(Version::is_tombstone),
            has_hints: !hints.is_empty(),
            is_unflushed,
            is_coordinating,
            has_incoming_write: !awaited.is_empty(),
            has_suspects: node.suspects().next().is_some(),
            visible_hash: visible,
            full_hash: hash_ordered(&[visible, u64::from(is_unflushed), u64::from(is_coordinating), on_the_way]),
            view_hash: node.view().hash() as u64,
            related: [self.places(node.suspects()), self.places(hints.iter().map(|(at, _)| at.owner))],
        })
    }

    fn is_only_in_flight(&self, all: Inspector<'_>) -> bool {
        let nodes = || self.nodes.iter().filter_map(|node| all.get(*node));
        let is_held = |write: u64| {
            nodes().any(|node| {
                let hints = node.hints().iter_key(self.key).map(|(_, hint)| &hint.version);
                node.versions(self.key).iter().chain(hints).any(|version| version.write().0 == write)
            })
        };
        let is_pending = self.in_flight.len() + self.held.len() > 0 || nodes().any(|node| node.requests_open() > 0);
        is_pending && !self.latest_write.is_none_or(is_held)
    }

    fn inspect(&mut self, now: SimTime, all: Inspector<'_>) {
        self.report.nodes = self.nodes.iter().map(|node| self.state_of(*node, all).unwrap_or_default()).collect();
        self.report.has_write_only_in_flight = self.is_only_in_flight(all);
        self.report.inspected_at = Some(Span(now.0));
        self.report.has_acknowledged_write = self.latest_write.is_some();
    }

    fn on_sent(&mut self, header: Header, fate: MessageFate) {
        self.report.lost_messages +=
            u32::from(matches!(fate, MessageFate::Lost(DropReason::Script | DropReason::Chance)));
        let is_to_a_replica = matches!(header.leg, Leg::WriteRequest | Leg::ReadRepair | Leg::Forward);
        if is_to_a_replica && !matches!(fate, MessageFate::Lost(_)) {
            self.in_flight.push(header);
        }
        let replica = if matches!(header.leg, Leg::WriteAck | Leg::ReadResponse) { header.from } else { header.to };
        let is_between_nodes = header.from.as_node().is_some() && header.to.as_node().is_some();
        if is_between_nodes && self.is_current(header.op) && self.report.inspected_at.is_none() {
            self.report.messages[header.leg as usize] |= self.places(replica.as_node().into_iter());
        }
    }
}

impl Observer for Probe<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            changes: true,
            messages: true,
            faults: true,
            notes: true,
            answers: true,
            ..Interest::default()
        }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Sent { header, fate, .. } if header.op.is_scripted() => self.on_sent(*header, *fate),
            _ if self.report.inspected_at.is_some() => {}
            Observation::Arrived { header, end, .. } if header.op.is_scripted() => {
                let place = self.in_flight.iter().position(|message| message.number == header.number);
                let arrived = place.map(|place| self.in_flight.remove(place));
                self.report.has_write_only_in_flight &= arrived.is_none_or(|message| message.leg == Leg::Forward);
                if *end == Reception::ReceiverPaused {
                    self.held.extend(arrived);
                }
            }
            Observation::Up { node, .. } => self.held.retain(|header| header.to.as_node() != Some(*node)),
            Observation::DataLost { nodes, .. } => {
                self.report.has_write_only_in_flight = self.is_only_in_flight(*nodes)
            }
            Observation::Node { note: NodeEvent::Coordinated { op, key, .. }, .. } if *key == self.key => {
                self.report.has_overtaking_write |= self.report.has_write_only_in_flight && !self.in_flight.is_empty();
                self.report.history_hash = hash_ordered(&[self.report.history_hash, op.0]);
            }
            Observation::Started { op, key, kind, .. } if *key == self.key => {
                if !self.is_current(*op) {
                    let seen = &mut self.report;
                    (seen.messages, seen.read_responders, seen.write_responders, seen.coordinator) = Default::default();
                }
                self.report.was_in_flight = true;
                self.current = Some((*op, *kind == OpKind::Get));
            }
            Observation::Finished(finished) if finished.key == self.key => {
                let written = if finished.outcome == Outcome::Ok { finished.written } else { None };
                self.latest_write = written.map(|version| version.write().0).or(self.latest_write);
                self.report.was_in_flight &= !self.is_current(finished.op);
                let read = hash_all(finished.read.iter().map(|version| version.write().0));
                self.report.history_hash =
                    hash_ordered(&[self.report.history_hash, finished.op.0, finished.outcome as u64, read]);
            }
            Observation::Node { node, note: NodeEvent::Counted { op, from, .. }, .. } if self.is_current(*op) => {
                let places = from.iter().filter_map(|replica| self.place(*replica)).collect();
                let is_read = matches!(self.current, Some((_, true)));
                *(if is_read { &mut self.report.read_responders } else { &mut self.report.write_responders }) = places;
                self.report.coordinator = self.place(*node);
            }
            Observation::Node { node, note: NodeEvent::ViewChanged, .. } if self.nodes.contains(node) => {
                self.report.view_changes.push(Span(now.0));
            }
            Observation::Inspected { nodes } => self.inspect(now, *nodes),
            _ => {}
        }
    }
}
