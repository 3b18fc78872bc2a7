//! The second half of an anti-entropy exchange: the transfer of the keys that have been found to differ.
//!
//! The node that finished the comparison sends its versions first, and then requests the keys that it lacks. Keys travel
//! in acknowledged batches, several of which may be in flight.

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::protocol::node_event::{AppliedBy, NodeEvent, TraceDetail};
use crate::version::{self, Siblings};

use super::Exchanges;
use super::differences::Differences;
use super::exchange::{ACK_ATTEMPT_BIT, EndOfTurn, Phase, SendAction};
use super::message::{ExchangeMessage, item_bytes};
use super::tasks::Task;
use super::timers::pause;

impl Exchanges {
    /// Starts to transfer the keys that differ.
    pub(super) fn begin_transfer(&mut self, cx: &mut Context, number: u32, differences: Differences) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.outbox.extend(differences.to_send.into_iter().map(|key| (key, Siblings::new())));
        exchange.wanted = differences.wanted;
        exchange.phase = Phase::Send { last: EndOfTurn::Want };
        self.send_keys(cx, number);
    }

    /// Reads and sends as many batches of keys as the window and the throttle allow. Once all batches are acknowledged,
    /// requests the keys that this node lacks, or ends the exchange.
    pub(super) fn send_keys(&mut self, cx: &mut Context, number: u32) {
        let throttle = cx.shared.config.anti_entropy.and_then(|config| config.throttle);
        // Storage may finish a read immediately, which can end the exchange.
        while let Some(exchange) = self.exchanges.get_mut(&number) {
            // A sampled key is charged to the throttle for all the real keys that it represents.
            let weight = |key: KeyId| if throttle.is_some() { cx.shared.keys.weights.weight(key) } else { 1 };
            let bytes_of = |key: KeyId| item_bytes(&Siblings::from(cx.disk.table.get(key))) * weight(key);
            match exchange.next_send_action(cx.now, throttle.map(|rate| (rate, self.next_batch_at)), bytes_of) {
                SendAction::Wait => return,
                SendAction::Pause(until) => return pause(cx, number, exchange, until),
                SendAction::Read { keys, bytes } => {
                    let peer_and_op = (exchange.peer, exchange.op);
                    if let Some(rate) = throttle {
                        let charge = (bytes as f64 / rate * 1e9) as u64;
                        cx.stats.exchange_charge_max = cx.stats.exchange_charge_max.max(charge);
                        self.next_batch_at = cx.now + Span(charge);
                    }
                    self.submit(cx, peer_and_op, Task::Read { number, keys });
                }
                SendAction::EndOfTurn(EndOfTurn::Want) => {
                    exchange.phase = Phase::Receive { sends_afterwards: false };
                    let wanted = std::mem::take(&mut exchange.wanted);
                    return exchange.send(cx, ExchangeMessage::Want(wanted));
                }
                SendAction::EndOfTurn(EndOfTurn::Done) => return self.end(cx, number),
            }
        }
    }

    /// Sends a batch that storage has read. The batch has the current versions, which may be newer than those that
    /// were compared.
    pub(super) fn on_batch_read(&mut self, cx: &mut Context, number: u32, keys: Vec<(KeyId, Siblings)>) {
        // The peer may have ended the exchange during the read.
        let Some(exchange) = self.get_mut(number) else { return };
        exchange.pending_tasks -= 1;
        let mut items = Vec::with_capacity(keys.len());
        for (key, theirs) in keys {
            let missing = version::missing_versions(cx.disk.table.get(key), &theirs);
            if !missing.is_empty() {
                cx.stats.exchange_keys += cx.shared.keys.weights.weight(key);
                cx.stats.exchange_bytes += item_bytes(&missing);
                items.push((key, missing));
            }
        }
        if items.is_empty() {
            self.send_keys(cx, number);
            return;
        }
        let batch = exchange.next_batch;
        exchange.next_batch += 1;
        exchange.in_flight.insert(batch);
        exchange.last_heard_at = cx.now;
        cx.out.record_change(|| NodeEvent::KeysExchanged {
            to: exchange.peer,
            op: exchange.op,
            begun_at: exchange.started_at,
            keys: items.iter().map(|(key, _)| *key).collect(),
        });
        exchange.send(cx, ExchangeMessage::Keys { batch, items });
    }

    /// Submits a received batch of keys to storage, unless it is a duplicate. The batch is stored even if this node has
    /// forgotten the exchange, so that the transfer is not wasted.
    pub(super) fn on_keys(
        &mut self,
        cx: &mut Context,
        (from, op, number): (NodeId, OpId, Option<u32>),
        batch: u32,
        items: Vec<(KeyId, Siblings)>,
    ) {
        if let Some(number) = number {
            let exchange = self.get_mut(number).expect("exchange must be open");
            if !exchange.batches_seen.insert(batch) {
                return;
            }
            exchange.on_peer_transfer();
            exchange.pending_tasks += 1;
        }
        self.submit(cx, (from, op), Task::Store { from, op, batch, items });
    }

    /// Applies and acknowledges a received batch. If this node has yet to send, it queues the keys of which the peer
    /// lacks versions.
    pub(super) fn on_batch_stored(
        &mut self,
        cx: &mut Context,
        (from, op): (NodeId, OpId),
        batch: u32,
        items: Vec<(KeyId, Siblings)>,
    ) {
        let mut exchange = self.find(from, op).and_then(|number| self.get_mut(number));
        for (key, theirs) in items {
            if theirs.same(cx.disk.table.get(key)) {
                cx.stats.exchange_wasted += cx.shared.keys.weights.weight(key);
                cx.out.record_trace_detail(TraceDetail::KeyAlreadyInSync { key });
            }
            let mut is_useful = false;
            for version in theirs.iter() {
                is_useful |= cx.apply_from(key, version, AppliedBy::AntiEntropy);
            }
            if is_useful {
                cx.stats.exchange_useful_bytes += item_bytes(&theirs);
            } else {
                cx.stats.exchange_unneeded += cx.shared.keys.weights.weight(key);
            }
            if let Some(exchange) = &mut exchange
                && let Phase::Receive { sends_afterwards: true } = exchange.phase
            {
                exchange.named.remove(&key);
                // Hashes do not show which replica is newer, so the stale one may have sent the key first.
                if !version::missing_versions(cx.disk.table.get(key), &theirs).is_empty() {
                    exchange.outbox.push_back((key, theirs));
                }
            }
        }
        if let Some(exchange) = exchange {
            exchange.pending_tasks = exchange.pending_tasks.saturating_sub(1);
        }
        // The batch is acknowledged even if this node has forgotten the exchange, so that the peer can send its
        // remaining keys.
        cx.out.send(Endpoint::node(from), op, ACK_ATTEMPT_BIT | batch as u16, ExchangeMessage::Taken { batch }.into());
    }

    /// Frees a place in the window for the next batch, unless the acknowledgement is a duplicate.
    pub(super) fn on_taken(&mut self, cx: &mut Context, number: u32, batch: u32) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        if exchange.in_flight.remove(&batch) {
            self.send_keys(cx, number);
        }
    }

    /// Reverses the direction of the transfer: the peer has sent all its keys, and requests the `keys` that it lacks.
    pub(super) fn on_want(&mut self, cx: &mut Context, number: u32, keys: Vec<KeyId>) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.on_peer_transfer();
        // A duplicate of the request finds the exchange in another phase.
        if let Phase::Receive { sends_afterwards: true } = exchange.phase {
            if mutant::is(Mutant::EXCHANGE_WITHHOLDS_KEYS) {
                self.end(cx, number);
                return;
            }
            let mut named = std::mem::take(&mut exchange.named);
            for key in &keys {
                named.remove(key);
            }
            exchange.outbox.extend(keys.into_iter().chain(named).map(|key| (key, Siblings::new())));
            exchange.phase = Phase::Send { last: EndOfTurn::Done };
            self.send_keys(cx, number);
        }
    }

    /// Whether this node is in the final sending phase of an exchange, after which the peer sends no keys back.
    pub(crate) fn is_in_final_send(&self, peer: NodeId, op: OpId) -> bool {
        self.find(peer, op)
            .is_some_and(|number| matches!(self.exchanges[&number].phase, Phase::Send { last: EndOfTurn::Done }))
    }
}
