//! The messages of gossiped suspicion. A *rumour* claims that a node is suspected or alive; `detector` decides which
//! rumours are believed.

use crate::kernel::ids::{NodeId, OpId};
use crate::node::Context;
use crate::node::members::detector::{Rumour, RumourEffect};
use crate::node::members::gossip::{self, GossipMessage};
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;

/// Sends this node's rumours about suspected and recovered nodes to a gossip peer. Sends nothing if there are no
/// rumours.
pub(crate) fn send(cx: &mut Context, peer: NodeId) {
    let rumours = cx.memory.detector.rumours();
    if !rumours.is_empty() {
        gossip::send(cx, peer, GossipMessage::Rumours { rumours, answers: false });
    }
}

/// Replies to a peer's `rumours` with the rumours of this node that were not among them.
pub(crate) fn reply(cx: &mut Context, from: NodeId, op: OpId, rumours: &[Rumour]) {
    let mut unsent = cx.memory.detector.rumours();
    unsent.retain(|rumour| !rumours.contains(rumour));
    if !unsent.is_empty() {
        let message = GossipMessage::Rumours { rumours: unsent, answers: true };
        cx.out.send_to_node(from, op, Message::Gossip(Box::new(message)));
    }
}

/// Passes a received rumour to the failure detector, and acts on the result. Returns whether the rumour has cleared the
/// suspicion of the node that it is about.
pub(crate) fn on_rumour(cx: &mut Context, rumour: Rumour) -> bool {
    let peer = rumour.node;
    let effect = cx.memory.detector.on_rumour(cx.id, rumour);
    match effect {
        RumourEffect::Unchanged => {}
        RumourEffect::Refuted { incarnation: number } => {
            cx.out.reach(CoveragePoint::RumourDenied);
            cx.disk.refutation_number = number;
            cx.out.report(|| NodeEvent::Denied { number });
        }
        RumourEffect::Suspected => {
            cx.out.reach(CoveragePoint::SuspectedByRumour);
            heartbeat::on_suspected(cx, peer);
            heartbeat::start_probing(cx);
        }
        RumourEffect::Trusted => cx.out.notify(NodeEvent::Trusted { peer }),
    }
    effect == RumourEffect::Trusted
}
