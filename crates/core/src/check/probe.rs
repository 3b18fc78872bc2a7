//! Observes one execution of the exhaustive search. Reports the nodes that the last operation involved, and the
//! resulting state of the key, to `campaign::stories`.
//!
//! Nodes are identified by their index in the list of participants.

use smallvec::SmallVec;

use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Header, Interest, Observation, Observer, Reception};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::rng::derive;
use crate::kernel::time::{SimTime, Span};
use crate::network::{Leg, MessageFate};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::version::Version;
use crate::workload::OpKind;

/// A bit set of participant indices.
pub type NodeMask = u128;

/// The maximum number of participating nodes.
pub const MAX_PROBED_NODES: usize = NodeMask::BITS as usize;

/// Returns an order-dependent hash of `values`.
#[inline(never)]
pub fn hash_ordered(values: &[u64]) -> u64 {
    hash_all(values.iter().copied())
}

fn hash_all(values: impl IntoIterator<Item = u64>) -> u64 {
    values.into_iter().fold(1, |hash, value| derive(derive(hash, 1) ^ value, 2))
}

/// Returns an order-independent hash of `values`.
#[inline(never)]
pub fn hash_unordered(values: &[u64]) -> u64 {
    values.iter().fold(0, |sum: u64, value| sum.wrapping_add(derive(*value, 3)))
}

/// One node's state with respect to the probed key.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct NodeState {
    /// Whether the node holds anything but the initial value, as a replica or a hint.
    pub has_write: bool,
    /// Whether the node holds a tombstone.
    pub has_tombstone: bool,
    /// Whether the node holds hints.
    pub has_hints: bool,
    /// Whether a power failure would lose unflushed changes.
    pub is_unflushed: bool,
    /// Whether the node is coordinating a request that some replica has not answered.
    pub is_coordinating: bool,
    /// Whether a write is in flight to the node.
    pub has_incoming_write: bool,
    /// Whether the node suspects any peer.
    pub has_suspects: bool,
    /// A hash of the state that can affect a read: versions, hints, and suspicions by or of the node.
    pub visible_hash: u64,
    /// A hash of `visible_hash` and all remaining state except the membership view.
    pub full_hash: u64,
    /// A hash of the node's membership view.
    pub view_hash: u64,
    /// The peers that the node suspects, and the peers that it holds hints for.
    related: [NodeMask; 2],
}

/// A summary of an execution up to the inspection of its key.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct ProbeReport {
    /// When the key was inspected; `None` if it never was.
    pub inspected_at: Option<Span>,
    /// The state of each node, by participant index.
    pub nodes: Vec<NodeState>,
    /// A hash of how often each write was coordinated, and of each operation's outcome and read result.
    pub history_hash: u64,
    /// The replicas whose responses counted towards the last operation's read. A node with several copies may repeat.
    pub read_responders: Vec<usize>,
    /// The replicas whose responses counted towards the last operation's write. A node with several copies may repeat.
    pub write_responders: Vec<usize>,
    /// The coordinator of the last request.
    pub coordinator: Option<usize>,
    /// Whether the last operation was still in flight when the key was inspected.
    pub was_in_flight: bool,
    /// Whether any write was acknowledged.
    pub has_acknowledged_write: bool,
    /// Whether the last acknowledged write is stored on no node, but a pending message or request may still carry it.
    pub has_write_only_in_flight: bool,
    /// Whether a new write was coordinated while `has_write_only_in_flight` was true and a message was in flight.
    pub has_overtaking_write: bool,
    /// The times at which a participant's membership view changed, for example during a join.
    pub view_changes: Vec<Span>,
    /// For each leg, the replicas that sent or were sent a message in the last operation.
    messages: [NodeMask; Leg::ALL.len()],
}

impl ProbeReport {
    /// Returns the replicas that sent or were sent a message of `leg` in the last operation.
    #[inline(never)]
    pub fn messages(&self, leg: Leg) -> NodeMask {
        self.messages[leg as usize]
    }

    /// Returns the replicas that sent or were sent any message in the last operation.
    #[inline(never)]
    pub fn contacted(&self) -> NodeMask {
        self.messages.iter().fold(0, |combined, mask| combined | mask)
    }

    /// Combines per-node hashes with the history, the suspicions and the hint targets, independently of node order.
    #[inline(never)]
    pub fn state_hash(&self, node_hashes: &[u64]) -> u64 {
        let with_relations = |(node_hash, node): (&u64, &NodeState)| {
            hash_ordered(&[
                *node_hash,
                hash_subset(node_hashes, node.related[0]),
                hash_subset(node_hashes, node.related[1]),
            ])
        };
        let hashes: SmallVec<u64, 16> = node_hashes.iter().zip(&self.nodes).map(with_relations).collect();
        hash_ordered(&[self.history_hash, hash_unordered(&hashes)])
    }
}

fn hash_subset(node_hashes: &[u64], mask: NodeMask) -> u64 {
    let members = node_hashes.iter().enumerate().filter(|(index, _)| mask >> index & 1 == 1);
    members.fold(0, |sum: u64, (_, node_hash)| sum.wrapping_add(derive(*node_hash, 4)))
}

/// An observer that tracks a single key.
#[derive(Debug)]
#[non_exhaustive]
pub struct Probe<'a> {
    key: KeyId,
    nodes: &'a [NodeId],
    /// The latest operation on the key, and whether its current request is a read.
    current: Option<(OpId, bool)>,
    in_flight: Vec<Header>,
    /// Messages buffered for a paused node.
    buffered: Vec<Header>,
    latest_write: Option<u64>,
    /// The observations so far.
    pub report: ProbeReport,
}

impl<'a> Probe<'a> {
    /// Creates a probe for `key`. `nodes` lists the participants in index order.
    pub fn new(key: KeyId, nodes: &'a [NodeId]) -> Probe<'a> {
        let (current, in_flight, buffered, latest_write, report) = Default::default();
        Probe { key, nodes, current, in_flight, buffered, latest_write, report }
    }

    /// Returns whether `op` belongs to the latest operation. An update's two requests count as one operation.
    fn is_current(&self, op: OpId) -> bool {
        self.current.is_some_and(|(current, _)| current.0 | 1 == op.0 | 1)
    }

    fn index_of(&self, node: NodeId) -> Option<usize> {
        self.nodes.iter().position(|listed| *listed == node)
    }

    fn mask_of(&self, nodes: impl Iterator<Item = NodeId>) -> NodeMask {
        nodes.filter_map(|node| self.index_of(node)).fold(0, |mask, index| mask | 1 << index)
    }

    fn state_of(&self, id: NodeId, inspector: Inspector<'_>) -> Option<NodeState> {
        let node = inspector.get(id)?;
        let versions = node.versions(self.key);
        let hints = Vec::from_iter(node.hints().iter_key(self.key));
        let incoming: Vec<_> =
            self.buffered.iter().chain(&self.in_flight).filter(|header| header.to.as_node() == Some(id)).collect();
        let participants: Vec<_> = self.nodes.iter().filter_map(|peer| inspector.get(*peer)).collect();
        let hints_for_node = participants
            .iter()
            .flat_map(|peer| peer.hints().iter_key(self.key))
            .filter(|(hint_key, _)| hint_key.owner == id);
        let visible_hash = hash_ordered(&[
            hash_all(versions.iter().map(|version| version.write().0)),
            hash_all(hints.iter().map(|(_, hint)| hint.version.write().0)),
            hash_unordered(&hints_for_node.map(|(_, hint)| hint.version.write().0).collect::<Vec<_>>()),
            node.suspects().count() as u64,
            u64::from(participants.iter().any(|peer| peer.suspects().any(|suspect| suspect == id))),
        ]);
        let is_unflushed = node.undone_by_crash(self.key).is_some();
        let is_coordinating = node.requests_open() > 0;
        let incoming_hash = hash_all(incoming.iter().flat_map(|header| [header.op.0, header.leg as u64]));
        Some(NodeState {
            has_write: !hints.is_empty() || !versions.iter().all(Version::is_initial),
            has_tombstone: versions.iter().any(Version::is_tombstone),
            has_hints: !hints.is_empty(),
            is_unflushed,
            is_coordinating,
            has_incoming_write: !incoming.is_empty(),
            has_suspects: node.suspects().next().is_some(),
            visible_hash,
            full_hash: hash_ordered(&[
                visible_hash,
                u64::from(is_unflushed),
                u64::from(is_coordinating),
                incoming_hash,
            ]),
            view_hash: node.view().hash() as u64,
            related: [self.mask_of(node.suspects()), self.mask_of(hints.iter().map(|(hint_key, _)| hint_key.owner))],
        })
    }

    fn is_only_in_flight(&self, inspector: Inspector<'_>) -> bool {
        let nodes = || self.nodes.iter().filter_map(|node| inspector.get(*node));
        let is_stored = |write: u64| {
            nodes().any(|node| {
                let hints = node.hints().iter_key(self.key).map(|(_, hint)| &hint.version);
                node.versions(self.key).iter().chain(hints).any(|version| version.write().0 == write)
            })
        };
        let is_pending = self.in_flight.len() + self.buffered.len() > 0 || nodes().any(|node| node.requests_open() > 0);
        is_pending && !self.latest_write.is_none_or(is_stored)
    }

    fn inspect(&mut self, now: SimTime, inspector: Inspector<'_>) {
        self.report.nodes = self.nodes.iter().map(|node| self.state_of(*node, inspector).unwrap_or_default()).collect();
        self.report.has_write_only_in_flight = self.is_only_in_flight(inspector);
        self.report.inspected_at = Some(Span(now.0));
        self.report.has_acknowledged_write = self.latest_write.is_some();
    }

    fn on_sent(&mut self, header: Header, fate: MessageFate) {
        let is_on_write_path = matches!(header.leg, Leg::WriteRequest | Leg::ReadRepair | Leg::Forward);
        if is_on_write_path && !matches!(fate, MessageFate::Lost(_)) {
            self.in_flight.push(header);
        }
        let replica = if matches!(header.leg, Leg::WriteAck | Leg::ReadResponse) { header.from } else { header.to };
        let is_between_nodes = header.from.as_node().is_some() && header.to.as_node().is_some();
        if is_between_nodes && self.is_current(header.op) && self.report.inspected_at.is_none() {
            self.report.messages[header.leg as usize] |= self.mask_of(replica.as_node().into_iter());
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
                let index = self.in_flight.iter().position(|message| message.number == header.number);
                let arrived = index.map(|index| self.in_flight.remove(index));
                self.report.has_write_only_in_flight &= arrived.is_none_or(|message| message.leg == Leg::Forward);
                if *end == Reception::ReceiverPaused {
                    self.buffered.extend(arrived);
                }
            }
            Observation::Up { node, .. } => self.buffered.retain(|header| header.to.as_node() != Some(*node)),
            Observation::DataLost { nodes, .. } => {
                self.report.has_write_only_in_flight = self.is_only_in_flight(*nodes)
            }
            Observation::Node { note: NodeEvent::Coordinated { op, key, .. }, .. } if *key == self.key => {
                self.report.has_overtaking_write |= self.report.has_write_only_in_flight && !self.in_flight.is_empty();
                self.report.history_hash = hash_ordered(&[self.report.history_hash, op.0]);
            }
            Observation::Started { op, key, kind, .. } if *key == self.key => {
                if !self.is_current(*op) {
                    let report = &mut self.report;
                    (report.messages, report.read_responders, report.write_responders, report.coordinator) =
                        Default::default();
                }
                self.report.was_in_flight = true;
                self.current = Some((*op, *kind == OpKind::Get));
            }
            Observation::Finished(finished) if finished.key == self.key => {
                let written = if finished.outcome == Outcome::Ok { finished.written } else { None };
                self.latest_write = written.map(|version| version.write().0).or(self.latest_write);
                self.report.was_in_flight &= !self.is_current(finished.op);
                let read_hash = hash_all(finished.read.iter().map(|version| version.write().0));
                self.report.history_hash =
                    hash_ordered(&[self.report.history_hash, finished.op.0, finished.outcome as u64, read_hash]);
            }
            Observation::Node { node, note: NodeEvent::Counted { op, from, .. }, .. } if self.is_current(*op) => {
                let responders = from.iter().filter_map(|replica| self.index_of(*replica)).collect();
                let is_read = matches!(self.current, Some((_, true)));
                *(if is_read { &mut self.report.read_responders } else { &mut self.report.write_responders }) =
                    responders;
                self.report.coordinator = self.index_of(*node);
            }
            Observation::Node { node, note: NodeEvent::ViewChanged, .. } if self.nodes.contains(node) => {
                self.report.view_changes.push(Span(now.0));
            }
            Observation::Inspected { nodes } => self.inspect(now, *nodes),
            _ => {}
        }
    }
}
