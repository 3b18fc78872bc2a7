//! Checks that membership state never regresses: the view (Dynamo §4.8.1: "persisted"), the incarnation number with
//! which a node refutes suspicions, and the latest number gossiped about each peer. Views and a node's own number
//! survive crashes.

use super::Checker;
use crate::check::properties::Property;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::measure::humanize::pluralize;
use crate::ring::View;

/// Each node's last observed membership state.
pub(super) struct KnownViews {
    /// Indexed by node.
    views: Vec<View>,
    /// The incarnation number of each node's last refutation.
    last_refutation: Vec<Option<u32>>,
    /// The last gossiped incarnation number, by observer and peer.
    peer_incarnations: Map<(NodeId, NodeId), u32>,
}

impl KnownViews {
    pub(super) fn new(config: &RunConfig) -> KnownViews {
        let nodes = config.node_names.len();
        KnownViews {
            views: vec![View::empty(); nodes],
            last_refutation: vec![None; nodes],
            peer_incarnations: Map::default(),
        }
    }

    /// Forgets the peer incarnation numbers that a crashed node had seen. Its view and its own number survive.
    pub(super) fn on_crash(&mut self, node: NodeId) {
        self.peer_incarnations.retain(|(observer, _)| *observer != node);
    }
}

impl Checker<'_> {
    pub(super) fn check_view_monotonic(&mut self, node: NodeId, nodes: Inspector<'_>) {
        let Some(view) = nodes.get(node).map(NodeInspector::view) else { return };
        let previous = std::mem::replace(&mut self.known_views.views[node.index()], view.clone());
        let forgotten = previous.difference(view).mine;
        if forgotten > 0 {
            let node = self.node_name(node);
            self.violated(Property::ViewsNeverFall, &[node], || {
                format!("{node} lost {} from its membership view", pluralize(forgotten, "membership change"))
            });
        }
    }

    /// Checks that a refutation uses a higher incarnation number than the last.
    pub(super) fn on_suspicion_refuted(&mut self, node: NodeId, incarnation: u32) {
        let Some(last_refutation) = self.known_views.last_refutation.get_mut(node.index()) else { return };
        let previous = last_refutation.replace(incarnation);
        if let Some(previous) = previous.filter(|previous| *previous >= incarnation) {
            let node = self.node_name(node);
            self.violated(Property::ViewsNeverFall, &[node], || {
                format!(
                    "{node} refuted a suspicion with incarnation number {incarnation}, although it had already used \
                     {previous}"
                )
            });
        }
    }

    /// Checks that a peer's incarnation number has not decreased.
    pub(super) fn on_peer_status_changed(&mut self, node: NodeId, peer: NodeId, nodes: Inspector<'_>) {
        let Some(incarnation) = nodes.get(node).and_then(|node| node.number_of(peer)) else { return };
        let previous = self.known_views.peer_incarnations.insert((node, peer), incarnation);
        if let Some(previous) = previous.filter(|previous| *previous > incarnation) {
            let node = self.node_name(node);
            let peer = self.node_name(peer);
            self.violated(Property::ViewsNeverFall, &[node, peer], || {
                format!(
                    "{node} accepted gossip about {peer} with incarnation number {incarnation}, although it had \
                     already seen {previous}"
                )
            });
        }
    }
}
