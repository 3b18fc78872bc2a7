//! Read-only access of observers to the nodes of a run. There is no other access.

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::outputs::Timer;
use crate::node::{Hardware, Node};
use crate::protocol::config::Config;
use crate::protocol::operation::RequestId;
use crate::protocol::stats::Stats;
use crate::ring::{Directory, View};
use crate::store::{Hints, InitialValues, Roots, Table};
use crate::version::Version;

/// The current state of all nodes.
#[derive(Clone, Copy, Debug)]
pub struct Inspector<'a> {
    pub(super) nodes: &'a [Node],
    /// The positions of the keys on the ring.
    pub keys: &'a Directory,
}

impl<'a> Inspector<'a> {
    #[inline]
    pub(crate) fn of(self, node: NodeId) -> Inspected<'a> {
        Inspected(&self.nodes[node.index()])
    }

    /// A node; `None` for the hidden coordinator of a client.
    #[inline]
    pub fn get(self, node: NodeId) -> Option<Inspected<'a>> {
        self.nodes.get(node.index()).map(Inspected)
    }

    /// The initial values of the run; to be asked at its beginning.
    pub(crate) fn initial_values(self) -> Option<&'a Rc<InitialValues>> {
        Some(&self.nodes.first()?.table().initial()?.values)
    }

    /// All nodes, in order.
    pub fn iter(self) -> impl Iterator<Item = Inspected<'a>> {
        self.nodes.iter().map(Inspected)
    }

    /// The number of nodes, members or not.
    pub fn count(self) -> usize {
        self.nodes.len()
    }
}

/// The current state of a node.
#[derive(Clone, Copy, Debug)]
pub struct Inspected<'a>(&'a Node);

impl<'a> Inspected<'a> {
    /// The node's own id.
    #[inline]
    pub fn id(self) -> NodeId {
        self.0.id()
    }

    /// The versions of a key in its table.
    #[inline]
    pub fn versions(self, key: KeyId) -> &'a [Version] {
        self.0.versions(key)
    }

    /// What a crash would put back in the place of the versions of a key, if its disk is kept; `None` if they are durable.
    pub fn undone_by_crash(self, key: KeyId) -> Option<&'a [Version]> {
        self.0.undone_by_crash(key)
    }

    /// The versions that the node stores.
    pub fn table(self) -> &'a Table {
        self.0.table()
    }

    /// The hints that it holds.
    #[inline]
    pub fn hints(self) -> &'a Hints {
        self.0.hints()
    }

    /// The incrementally updated roots of its Merkle trees; `None` if it has not needed any lately.
    pub fn roots(self) -> Option<&'a Roots> {
        self.0.roots()
    }

    /// Its view of the membership.
    pub fn view(self) -> &'a View {
        self.0.view()
    }

    /// Its running totals.
    pub fn stats(self) -> &'a Stats {
        &self.0.stats
    }

    /// Whether it owns a range by its own ring, or still hands over the writes that it receives for it.
    pub fn answers_for(self, segment: SegmentId) -> bool {
        self.0.answers_for(segment)
    }

    /// Whether it has restarted and answers no reads until it has its hints.
    pub fn waits_for_hints(self) -> bool {
        self.0.waits_for_hints()
    }

    /// The number of the last rumour about a peer, if suspicions are gossiped.
    pub fn number_of(self, peer: NodeId) -> Option<u32> {
        self.0.number_of(peer)
    }

    /// The peers that it suspects, in order.
    pub fn suspects(self) -> impl Iterator<Item = NodeId> + 'a {
        self.0.suspects()
    }

    /// Whether it does not suspect a peer.
    pub(crate) fn trusts(self, peer: NodeId) -> bool {
        self.0.trusts(peer)
    }

    /// Whether it has given up a node that is joining.
    pub(crate) fn has_forgotten(self, config: &Config, now: SimTime, joiner: NodeId) -> bool {
        self.0.has_forgotten(config, now, joiner)
    }

    /// Whether it still coordinates a request.
    pub(crate) fn is_open(self, request: RequestId) -> bool {
        self.0.timer_is_live(Timer::Deadline(request))
    }

    /// The faults of its computer.
    pub(crate) fn hardware(self) -> &'a Hardware {
        &self.0.hardware
    }

    /// The number of anti-entropy exchanges in progress.
    pub fn exchanges_open(self) -> usize {
        self.0.exchanges_open()
    }

    /// Whether it has the last turn of an exchange with a peer.
    pub(crate) fn sends_last(self, peer: NodeId, op: OpId) -> bool {
        self.0.sends_last(peer, op)
    }

    /// The number of requests that it coordinates now.
    pub fn requests_open(self) -> usize {
        self.0.requests_open()
    }
}
