//! The storage work of anti-entropy. Reading or storing a batch is a background task whose cost depends on its number
//! of keys, so load and admission control (Dynamo §6.5) slow an exchange down.

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::version::Siblings;

use super::Exchanges;

/// A storage operation on behalf of an exchange.
#[derive(Debug)]
pub(super) enum Task {
    /// Reads one batch of the keys and hashes for a message of the comparison.
    ReadEntries { number: u32 },
    /// Reads a batch of keys to send. Each key comes with the versions that the peer is known to have.
    Read { number: u32, keys: Vec<(KeyId, Siblings)> },
    /// Stores a batch of versions received from the peer.
    Store { from: NodeId, op: OpId, batch: u32, items: Vec<(KeyId, Siblings)> },
}

impl Exchanges {
    /// Submits a task of an exchange to storage as background work. `peer` is the node that waits for the result.
    pub(super) fn submit(&mut self, cx: &mut Context, (peer, op): (NodeId, OpId), task: Task) {
        let (writes, objects) = match &task {
            Task::ReadEntries { .. } => (false, 1),
            Task::Read { keys, .. } => (false, keys.len() as u32),
            Task::Store { items, .. } => (true, items.len() as u32),
        };
        let task_number = self.next_task;
        self.next_task = task_number.wrapping_add(1);
        self.tasks.insert(task_number, task);
        let work = JobWork::Background { task: BackgroundTask::AntiEntropy(task_number), writes, objects };
        if cx.submit(Job { from: peer, op, attempt: task_number as u16, work }).is_some() {
            self.on_stored(cx, task_number);
        }
    }

    /// Continues an exchange after storage has finished one of its tasks.
    pub(crate) fn on_stored(&mut self, cx: &mut Context, task_number: u32) {
        match self.tasks.remove(&task_number).expect("each task completes exactly once") {
            Task::ReadEntries { number } => self.on_entries_read(cx, number),
            Task::Read { number, keys } => self.on_batch_read(cx, number, keys),
            Task::Store { from, op, batch, items } => self.on_batch_stored(cx, (from, op), batch, items),
        }
    }

    /// Sends a message of the comparison after `reads` storage reads.
    pub(super) fn read_and_send(&mut self, cx: &mut Context, number: u32, reads: u32, message: Message) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        if reads == 0 {
            return exchange.send_comparison(cx, message);
        }
        exchange.unread_message = Some((message, reads));
        exchange.pending_tasks += reads;
        let peer_and_op = (exchange.peer, exchange.op);
        for _ in 0..reads {
            self.submit(cx, peer_and_op, Task::ReadEntries { number });
        }
    }

    /// Counts one finished read for a message, and sends the message after the last read.
    fn on_entries_read(&mut self, cx: &mut Context, number: u32) {
        // The peer may have ended the exchange during the read.
        let Some(exchange) = self.get_mut(number) else { return };
        exchange.pending_tasks -= 1;
        let (message, reads) = exchange.unread_message.take().expect("a message waits for its last read");
        if reads == 1 {
            exchange.send_comparison(cx, message);
        } else {
            exchange.unread_message = Some((message, reads - 1));
        }
    }
}
