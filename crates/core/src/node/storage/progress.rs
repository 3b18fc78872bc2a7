//! Progress reports for slow batches. A batch of hints, of a range transfer or of anti-entropy can take storage a
//! minute, and its sender cannot distinguish a slow disk from a lost message. So a node sends keep-alive reports to
//! every peer whose batch is in its storage queue, several times within the sender's timeout. A lost batch is still
//! detected after that timeout, and no batch is sent twice merely because a disk is slow. A sender that waits for its
//! throttle sends such reports too.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::dispatch::StateMachines;
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;

/// How often progress is reported to the senders of batches: a quarter of the shortest batch timeout, which is that of
/// hinted handoff.
const REPORT_EVERY: Span = Span::from_ms(250);

impl StateMachines {
    /// Sends a progress report to every node that waits for a batch in this node's storage queue.
    pub(crate) fn on_progress_timer(&mut self, cx: &mut Context) {
        let mut batches: Vec<(NodeId, OpId)> = cx.memory.storage.awaited_batches().collect();
        batches.sort();
        batches.dedup();
        cx.memory.progress_timer_set = false;
        if !batches.is_empty() {
            cx.start_progress_timer();
        }
        for (peer, batch) in batches {
            if peer == cx.id {
                self.on_progress(cx, peer, batch);
            } else {
                cx.report_progress(peer, batch);
            }
        }
    }

    /// Handles a report that `from` is still working on a batch that this node has sent or expects, so that the batch
    /// does not time out.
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
    /// Notifies `peer` that `batch` is still in progress, and has not been lost.
    pub(crate) fn report_progress(&mut self, peer: NodeId, batch: OpId) {
        // Message loss is sampled per operation id. Each report gets a new id, or the loss of one would repeat for all.
        let op = self.next_background_op();
        self.out.send_to_node(peer, op, Message::InProgress { batch });
    }

    /// Sets the timer for progress reports, unless it is already set. Called when storage has a batch that a node waits
    /// for.
    pub(crate) fn start_progress_timer(&mut self) {
        if !std::mem::replace(&mut self.memory.progress_timer_set, true) {
            self.out.set_background_timer(REPORT_EVERY, BackgroundTimer::Progress);
        }
    }
}
