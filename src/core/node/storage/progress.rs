//! Signs of life from long work. A batch of hints, of a transfer or of an exchange can take storage a minute, and its
//! sender cannot tell a slow disk from a lost message. So a node reports to everyone whose batch lies with its storage that
//! it is still at work, several times within the time after which a sender gives up. A lost batch is missed as soon as
//! before, and none is sent twice because a disk is slow. A sender that waits for its throttle reports in the same way.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::machines::Machines;
use crate::node::message::Message;
use crate::node::outputs::Wake;

/// How often senders get a report: a quarter of the shortest patience, that for hints.
const REPORT_EVERY: Span = Span::from_ms(250);

impl Machines {
    /// Reports to everyone whose batch lies with storage.
    pub(crate) fn on_report_time(&mut self, cx: &mut Context) {
        let mut awaited: Vec<(NodeId, OpId)> = cx.memory.storage.awaited().collect();
        sort::ascending(&mut awaited);
        awaited.dedup();
        cx.memory.is_reporting = false;
        if !awaited.is_empty() {
            cx.begin_reporting();
        }
        for (peer, batch) in awaited {
            if peer == cx.id {
                self.on_progress(cx, peer, batch);
            } else {
                cx.report_progress(peer, batch);
            }
        }
    }

    /// A peer's storage is at work on a batch that this node has sent, or waits for.
    pub(crate) fn on_progress(&mut self, cx: &mut Context, from: NodeId, batch: OpId) {
        if self.exchanges.on_progress(cx.now, from, batch) {
            return;
        }
        if batch == OpId::background(cx.id, batch.number()) {
            self.handoff.on_progress(cx.now, batch);
            self.transfers.on_progress(cx.now, batch);
        } else {
            self.transfers.on_source_progress(cx.now, from);
        }
    }
}

impl Context<'_> {
    /// Tells a peer that what it waits for is slow, and not lost.
    pub(crate) fn report_progress(&mut self, peer: NodeId, batch: OpId) {
        // Under a name of its own: one that is lost must not stand for all.
        let op = self.conversation();
        self.out.send_node(peer, op, Message::InProgress { batch });
    }

    /// Storage has a batch that somebody waits for.
    pub(crate) fn begin_reporting(&mut self) {
        if !std::mem::replace(&mut self.memory.is_reporting, true) {
            self.out.wake(REPORT_EVERY, Wake::Progress);
        }
    }
}
