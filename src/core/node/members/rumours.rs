//! Rumours of who is suspect, where suspicion is gossiped. Which of them is believed is decided in `detector`.

use crate::kernel::ids::{NodeId, OpId};
use crate::node::Context;
use crate::node::members::detector::{News, Rumour};
use crate::node::members::gossip::{self, GossipMessage};
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::protocol::marks::Mark;
use crate::protocol::note::Note;

/// Sends a peer all rumours, beside the views; while nobody is suspect, there are none.
pub fn send(cx: &mut Context, peer: NodeId) {
    let rumours = cx.memory.detector.rumours();
    if !rumours.is_empty() {
        gossip::send(cx, peer, GossipMessage::Rumours { rumours, answers: false });
    }
}

/// Answers rumours with those that the other did not send.
pub fn answer(cx: &mut Context, from: NodeId, op: OpId, rumours: &[Rumour]) {
    let mut mine = cx.memory.detector.rumours();
    mine.retain(|rumour| !rumours.contains(rumour));
    if !mine.is_empty() {
        let message = GossipMessage::Rumours { rumours: mine, answers: true };
        cx.out.send_node(from, op, Message::Gossip(Box::new(message)));
    }
}

/// Takes a rumour in. Returns whether its peer is trusted again.
pub fn on_rumour(cx: &mut Context, rumour: Rumour) -> bool {
    let peer = rumour.node;
    let news = cx.memory.detector.on_rumour(cx.id, rumour);
    match news {
        News::Nothing => {}
        News::Denied { number } => {
            cx.out.reach(Mark::RumourDenied);
            cx.disk.denied = number;
            cx.out.note(|| Note::Denied { number });
        }
        News::Suspected => {
            cx.out.reach(Mark::SuspectedByRumour);
            heartbeat::on_suspected(cx, peer);
            heartbeat::begin_probing(cx);
        }
        News::Trusted => cx.out.notify(Note::Trusted { peer }),
    }
    news == News::Trusted
}
