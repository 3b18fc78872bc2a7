//! Read-only access to the nodes of a run. Observers have no other access, so they cannot change a node.

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::outputs::Timer;
use crate::node::shared::Shared;
use crate::node::{Hardware, Node};
use crate::protocol::config::{Config, Idle, Stage};
use crate::protocol::operation::RequestId;
use crate::protocol::stats::Stats;
use crate::ring::{Directory, RingTransition, View};
use crate::store::{Hints, InitialValues, MerkleRoots, Table};
use crate::version::Version;

/// A read-only view of the current state of all nodes.
#[derive(Clone, Copy, Debug)]
pub struct Inspector<'a> {
    pub(super) nodes: &'a [Node],
    pub(super) shared: &'a Shared,
    /// The positions of the keys on the ring.
    pub keys: &'a Directory,
}

impl<'a> Inspector<'a> {
    #[inline]
    pub(crate) fn node(self, node: NodeId) -> NodeInspector<'a> {
        NodeInspector(&self.nodes[node.index()])
    }

    /// Returns a read-only view of a node; `None` if the id belongs to a coordinator that runs inside a client.
    #[inline]
    pub fn get(self, node: NodeId) -> Option<NodeInspector<'a>> {
        self.nodes.get(node.index()).map(NodeInspector)
    }

    /// Returns whether the store's rules leave `receiver` no source for `segment`.
    pub(crate) fn starts_empty(self, step: &RingTransition, segment: SegmentId, receiver: NodeId) -> bool {
        self.shared.starts_empty(step, segment, receiver)
    }

    /// Returns the initial values of the keys. Must be called at the start of the run.
    pub(crate) fn initial_values(self) -> Option<&'a Rc<InitialValues>> {
        Some(&self.nodes.first()?.table().initial()?.values)
    }

    /// Iterates over all nodes in the order of their ids.
    pub fn iter(self) -> impl Iterator<Item = NodeInspector<'a>> {
        self.nodes.iter().map(NodeInspector)
    }

    /// Returns the number of nodes, including nodes that are not members of the ring.
    pub fn count(self) -> usize {
        self.nodes.len()
    }
}

/// A read-only view of the current state of one node.
#[derive(Clone, Copy, Debug)]
pub struct NodeInspector<'a>(&'a Node);

impl<'a> NodeInspector<'a> {
    /// Returns the node's id.
    #[inline]
    pub fn id(self) -> NodeId {
        self.0.id()
    }

    /// Returns the stored versions of a key, excluding hints.
    #[inline]
    pub fn versions(self, key: KeyId) -> &'a [Version] {
        self.0.versions(key)
    }

    /// Returns the versions to which a key would revert if the node crashed now and kept its disk; `None` if the
    /// current versions are durable.
    pub(crate) fn undone_by_crash(self, key: KeyId) -> Option<&'a [Version]> {
        self.0.undone_by_crash(key)
    }

    /// Returns the node's table of stored versions.
    pub fn table(self) -> &'a Table {
        self.0.table()
    }

    /// Returns the hints that the node holds for other nodes.
    #[inline]
    pub fn hints(self) -> &'a Hints {
        self.0.hints()
    }

    pub(crate) fn hint_departure(self, batch: u32) -> Option<SimTime> {
        self.0.hint_departure(batch)
    }

    /// Returns the incrementally updated roots of the node's Merkle trees; `None` if the node has not needed them
    /// recently.
    pub fn roots(self) -> Option<&'a MerkleRoots> {
        self.0.roots()
    }

    pub(crate) fn is_stopping(self) -> bool {
        self.0.is_stopping()
    }

    /// Returns the node's membership view.
    pub fn view(self) -> &'a View {
        self.0.view()
    }

    /// Returns the node's statistics since the start of the run.
    pub fn stats(self) -> &'a Stats {
        &self.0.stats
    }

    /// Returns whether a write to a range is safe at this node: the node owns the range in its own view of the ring, or
    /// still hands off the writes that it receives for the range.
    pub(crate) fn answers_for(self, segment: SegmentId) -> bool {
        self.0.answers_for(segment)
    }

    pub(crate) fn has_leftover(self, segment: SegmentId) -> bool {
        self.0.has_leftover(segment)
    }

    pub(crate) fn has_surplus(self, segment: SegmentId) -> bool {
        self.0.has_surplus(segment)
    }

    pub(crate) fn is_sending_hints(self, owner: NodeId) -> bool {
        self.0.is_sending_hints(owner)
    }

    pub(crate) fn can_become_idle(self, config: &Config, rule: Idle, segment: SegmentId) -> bool {
        self.0.can_become_idle(config, rule, segment)
    }

    /// Returns whether the node has restarted and serves no reads until its peers have delivered their hints.
    pub fn waits_for_hints(self) -> bool {
        self.0.waits_for_hints()
    }

    /// Returns the sequence number of the latest rumour that the node knows about a peer, if suspicions are gossiped.
    pub(crate) fn number_of(self, peer: NodeId) -> Option<u32> {
        self.0.number_of(peer)
    }

    /// Returns the peers that the node's failure detector suspects, in id order.
    pub fn suspects(self) -> impl Iterator<Item = NodeId> + 'a {
        self.0.suspects()
    }

    /// Returns whether the node's failure detector considers a peer to be up.
    pub(crate) fn trusts(self, peer: NodeId) -> bool {
        self.0.trusts(peer)
    }

    /// Returns whether the node has stopped sending writes to the joining node `joiner`, which has been unresponsive
    /// for too long.
    pub(crate) fn has_forgotten(self, config: &Config, now: SimTime, joiner: NodeId) -> bool {
        self.0.has_given_up_on_joiner(config, now, joiner)
    }

    /// Returns whether the node is still coordinating a request.
    pub(crate) fn is_request_pending(self, request: RequestId) -> bool {
        self.0.timer_is_live(Timer::Deadline(request))
    }

    /// Returns the stage of the storage access in progress in a slot.
    pub(crate) fn storage_stage(self, slot: u32) -> Stage {
        self.0.slot_stage(slot)
    }

    /// Returns the node's hardware state, such as slowdowns, disk errors and clock skew.
    pub(crate) fn hardware(self) -> &'a Hardware {
        &self.0.hardware
    }

    /// Returns the number of anti-entropy exchanges in progress.
    pub fn exchanges_open(self) -> usize {
        self.0.exchanges_open()
    }

    /// Returns whether the node is sending the final data of an anti-entropy exchange, to which the peer does not
    /// reply.
    pub(crate) fn sends_final_exchange_data(self, peer: NodeId, op: OpId) -> bool {
        self.0.is_in_final_send(peer, op)
    }

    /// Returns the number of requests that the node is currently coordinating.
    pub fn requests_open(self) -> usize {
        self.0.requests_open()
    }
}
