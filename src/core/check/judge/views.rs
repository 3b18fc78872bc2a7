//! What nodes know of each other never regresses: the view of the members (Dynamo §4.8.1: "persisted"), the incarnation
//! number with which a node refutes a suspicion, and the number of the last rumour about a peer. Views and a node's own
//! number survive a crash.

use super::Judge;
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::measure::humanize::pluralize;
use crate::ring::View;

/// The last state that each node was in.
pub(super) struct KnownViews {
    /// By node.
    views: Vec<View>,
    /// The number of each node's last refutation.
    denied: Vec<Option<u32>>,
    /// The number of the last rumour, by observer and peer.
    rumours: Map<(NodeId, NodeId), u32>,
}

impl KnownViews {
    pub fn new(config: &RunConfig) -> KnownViews {
        let nodes = config.node_names.len();
        KnownViews { views: vec![View::empty(); nodes], denied: vec![None; nodes], rumours: Map::default() }
    }

    /// A crashed process loses its opinions of peers.
    pub fn on_crash(&mut self, node: NodeId) {
        self.rumours.retain(|(observer, _)| *observer != node);
    }
}

impl Judge<'_> {
    pub(super) fn check_view_monotonic(&mut self, node: NodeId, nodes: Inspector<'_>) {
        let Some(view) = nodes.get(node).map(Inspected::view) else { return };
        let before = std::mem::replace(&mut self.known_views.views[node.index()], view.clone());
        let forgotten = before.difference(view).mine;
        if forgotten > 0 {
            let node = self.node_name(node);
            self.violated(Property::ViewsNeverFall, &[node], || {
                format!("{node} has forgotten {}", pluralize(forgotten, "membership change"))
            });
        }
    }

    /// A node refutes a suspicion of itself.
    pub(super) fn on_suspicion_refuted(&mut self, node: NodeId, number: u32) {
        let Some(denied) = self.known_views.denied.get_mut(node.index()) else { return };
        let before = denied.replace(number);
        if let Some(before) = before.filter(|before| *before >= number) {
            let node = self.node_name(node);
            self.violated(Property::ViewsNeverFall, &[node], || {
                format!("{node} refutes a suspicion with incarnation number {number} after using {before}")
            });
        }
    }

    /// A node's opinion of a peer has changed, perhaps by rumour.
    pub(super) fn on_peer_status_changed(&mut self, node: NodeId, peer: NodeId, nodes: Inspector<'_>) {
        let Some(number) = nodes.get(node).and_then(|node| node.number_of(peer)) else { return };
        let before = self.known_views.rumours.insert((node, peer), number);
        if let Some(before) = before.filter(|before| *before > number) {
            let node = self.node_name(node);
            let peer = self.node_name(peer);
            self.violated(Property::ViewsNeverFall, &[node, peer], || {
                format!("{node} accepts gossip about {peer} with incarnation number {number} after seeing {before}")
            });
        }
    }
}
