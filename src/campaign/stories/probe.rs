//! The observer of a story: what its last operation has touched, and the state in which it leaves the key.

use std::collections::{BTreeMap, BTreeSet};

use super::scope::Part;
use super::story::Choice;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Header, Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::network::{Leg, MessageFate};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::version::Version;
use crate::workload::OpKind;
use dynamo_sim_data::narration::names::whole;

/// What a node has of the key. Versions are known by the ids of their writes.
#[derive(Clone, Default, Debug)]
pub(super) struct NodeState {
    pub versions: Vec<u64>,
    pub has_write: bool,
    pub has_tombstone: bool,
    pub is_unflushed: bool,
    pub hints: Vec<(NodeId, u64)>,
    pub suspects: Vec<NodeId>,
    /// Whether it coordinates a request that some replica has not answered.
    pub is_coordinating: bool,
    /// The operations whose messages are on their way to it.
    pub awaited: Vec<u64>,
    /// The hash of its view of the members.
    pub view: u64,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Observed {
    /// When the last phase was over; `None` if that never was.
    pub at: Option<Span>,
    /// In the order of the parts.
    pub nodes: Vec<NodeState>,
    /// How each operation has ended, and what it has read.
    pub history: Vec<u64>,
    /// The messages of the last operation, by the replica's end.
    pub messages: BTreeSet<(Leg, NodeId)>,
    /// The replicas whose answers have counted for it, by the leg of those answers.
    pub counted: BTreeSet<(Leg, NodeId)>,
    pub coordinator: Option<NodeId>,
    /// Whether the last operation had not ended when the nodes were inspected.
    was_under_way: bool,
    /// The last write that was acknowledged.
    pub latest_write: Option<u64>,
    /// When a node has learnt of a step of a join.
    pub view_changes: Vec<Span>,
}

impl Observed {
    /// Whether the last operation has waited for one of its late messages, whose lateness has then changed nothing.
    pub fn has_waited_for(&self, choices: &[Choice]) -> bool {
        choices.iter().any(|choice| match *choice {
            Choice::Late(Leg::WriteRequest, node) => {
                self.counted.contains(&(Leg::WriteAck, node)) && !self.was_under_way
            }
            Choice::Late(Leg::ReadResponse, node) => self.counted.contains(&(Leg::ReadResponse, node)),
            _ => false,
        })
    }

    /// Whether a write is on no node, but still on its way to one. The judge takes it for lost if another write begins
    /// now, although it is only late.
    pub fn has_write_only_in_flight(&self) -> bool {
        let is_held = |write: &u64| {
            self.nodes.iter().any(|it| it.versions.contains(write) || it.hints.iter().any(|(_, own)| own == write))
        };
        let is_pending = self.nodes.iter().any(|it| it.is_coordinating || !it.awaited.is_empty());
        is_pending && !self.latest_write.iter().all(is_held)
    }
}

pub(super) struct Probe<'a> {
    key: KeyId,
    parts: &'a [Part],
    /// The latest operation on the key, and whether its current request is a read.
    current: Option<(OpId, bool)>,
    in_flight: BTreeMap<u32, Header>,
    pub seen: Observed,
}

impl<'a> Probe<'a> {
    pub fn new(key: KeyId, parts: &'a [Part]) -> Probe<'a> {
        Probe { key, parts, current: None, in_flight: BTreeMap::new(), seen: Observed::default() }
    }

    fn is_current(&self, op: OpId) -> bool {
        self.current.is_some_and(|(current, _)| current == whole(op))
    }

    fn inspect(&mut self, now: SimTime, nodes: Inspector<'_>) {
        let state = |part: &Part| {
            let node = nodes.get(part.node)?;
            let (versions, mut hints) = (node.versions(self.key), Vec::new());
            hints.extend(node.hints().iter_key(self.key).map(|(at, hint)| (at.owner, hint.version.write().0)));
            let awaited = self.in_flight.values().filter(|header| header.to.as_node() == Some(part.node));
            Some(NodeState {
                versions: versions.iter().map(|version| version.write().0).collect(),
                has_write: !hints.is_empty() || !versions.iter().all(Version::is_initial),
                has_tombstone: versions.iter().any(Version::is_tombstone),
                is_unflushed: node.undone_by_crash(self.key).is_some(),
                hints,
                suspects: node.suspects().collect(),
                is_coordinating: node.requests_open() > 0,
                awaited: awaited.map(|header| header.op.0).collect(),
                view: node.view().hash() as u64,
            })
        };
        self.seen.nodes = self.parts.iter().map(|part| state(part).unwrap_or_default()).collect();
        self.seen.at = Some(Span(now.0));
    }
}

impl Observer for Probe<'_> {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, faults: true, notes: true, answers: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Sent { header, fate, .. } if header.op.is_scripted() => {
                let is_to_a_replica = matches!(header.leg, Leg::WriteRequest | Leg::ReadRepair | Leg::Forward);
                if is_to_a_replica && !matches!(fate, MessageFate::Lost(_)) {
                    self.in_flight.insert(header.number, *header);
                }
                let replica =
                    if matches!(header.leg, Leg::WriteAck | Leg::ReadResponse) { header.from } else { header.to };
                let is_between_nodes = header.from.as_node().is_some() && header.to.as_node().is_some();
                let replica = replica.as_node().filter(|_| is_between_nodes && self.is_current(header.op));
                self.seen.messages.extend(replica.map(|replica| (header.leg, replica)));
            }
            Observation::Arrived { header, .. } if header.op.is_scripted() => _ = self.in_flight.remove(&header.number),
            Observation::Started { op, key, kind, .. } if *key == self.key => {
                if !self.is_current(*op) {
                    (self.seen.messages, self.seen.counted, self.seen.coordinator) = Default::default();
                }
                self.seen.was_under_way = true;
                self.current = Some((whole(*op), *kind == OpKind::Get));
            }
            Observation::Finished(finished) if finished.key == self.key && self.seen.at.is_none() => {
                let written = finished.written.filter(|_| finished.outcome == Outcome::Ok);
                self.seen.latest_write = written.map(|version| version.write().0).or(self.seen.latest_write);
                self.seen.was_under_way &= !self.is_current(finished.op);
                self.seen.history.extend([finished.op.0, finished.outcome as u64, finished.read.len() as u64]);
                self.seen.history.extend(finished.read.iter().map(|version| version.write().0));
            }
            Observation::Node { node, note: NodeEvent::Counted { op, from, .. }, .. } if self.is_current(*op) => {
                let leg = if matches!(self.current, Some((_, true))) { Leg::ReadResponse } else { Leg::WriteAck };
                self.seen.counted.extend(from.iter().map(|replica| (leg, *replica)));
                self.seen.coordinator = Some(*node);
            }
            Observation::Node { node, note: NodeEvent::ViewChanged, .. } if self.seen.at.is_none() => {
                self.seen.view_changes.extend(self.parts.iter().any(|part| part.node == *node).then_some(Span(now.0)));
            }
            Observation::Inspected { nodes } => self.inspect(now, *nodes),
            _ => {}
        }
    }
}
