//! The storage work of anti-entropy. Reading or storing a batch is a background task whose cost depends on its number
//! of keys, so load and admission control (Dynamo §6.5) slow an exchange down.

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::node::Context;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::version::Siblings;

use super::Exchanges;
use super::exchange::Phase;
use super::message::ExchangeMessage;

/// A storage operation on behalf of an exchange.
#[derive(Debug)]
pub(super) enum Task {
    /// Reads one batch of the keys and hashes in the differing leaves.
    ReadLeaves { number: u32 },
    /// Reads a batch of keys to send. Each key comes with the versions that the peer is known to have.
    Read { number: u32, keys: Vec<(KeyId, Siblings)> },
    /// Stores a batch of versions received from the peer.
    Store { from: NodeId, op: OpId, batch: u32, items: Vec<(KeyId, Siblings)> },
}

impl Exchanges {
    /// Submits a task of an exchange to storage as background work. `peer` is the node that waits for the result.
    pub(super) fn submit(&mut self, cx: &mut Context, (peer, op): (NodeId, OpId), task: Task) {
        let (writes, objects) = match &task {
            Task::ReadLeaves { .. } => (false, 1),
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
    pub fn on_stored(&mut self, cx: &mut Context, task_number: u32) {
        match self.tasks.remove(&task_number).expect("each task completes exactly once") {
            Task::ReadLeaves { number } => self.on_leaf_read(cx, number),
            Task::Read { number, keys } => self.on_batch_read(cx, number, keys),
            Task::Store { from, op, batch, items } => self.on_batch_stored(cx, (from, op), batch, items),
        }
    }

    /// Counts one finished read of leaf keys, and sends the key lists after the last read.
    fn on_leaf_read(&mut self, cx: &mut Context, number: u32) {
        // The peer may have ended the exchange during the read.
        let Some(exchange) = self.get_mut(number) else { return };
        exchange.pending_tasks -= 1;
        let Phase::ReadLeaves { reads, step, leaves } = &mut exchange.phase else {
            unreachable!("the ReadLeaves phase lasts until its last read completes")
        };
        *reads -= 1;
        if *reads == 0 {
            let message = ExchangeMessage::Leaves { step: *step, leaves: std::mem::take(leaves) };
            exchange.phase = Phase::Receive { sends_afterwards: true };
            exchange.send(cx, message);
        }
    }
}
