//! Finds the differing keys with a user's reconciliation policy, in place of Merkle trees.
//!
//! The two nodes may have different views of the ring, so they first agree on the ranges: the initiator offers some,
//! and its peer accepts those that it shares. Their policies then take turns, and the node whose policy sends no reply
//! begins the transfer.

use std::collections::BTreeSet;

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::node::Context;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::policy::Entry;

use super::differences::Differences;
use super::exchange::{MAX_BATCH_KEYS, Phase};
use super::message::{PolicyMessage, RangeBounds, ReconciliationMessage};
use super::policy_side::PolicySide;
use super::{Exchanges, ranges};

/// The maximum number of policy messages in one exchange.
const MAX_MESSAGES: u32 = 1_000;
/// The maximum total length of the policy messages in one exchange.
const MAX_BYTES: u64 = 256_000_000;
/// The step at which the peer accepts the ranges. The policy's messages follow.
const ACCEPT_STEP: u32 = 1;

impl Exchanges {
    /// Handles a message of the comparison that `op` names. Duplicate and late messages are ignored.
    pub(crate) fn on_reconciliation(
        &mut self,
        cx: &mut Context,
        from: NodeId,
        op: OpId,
        message: ReconciliationMessage,
    ) {
        match (message, self.on_heard_from(cx, from, op)) {
            (ReconciliationMessage::Offer { ranges, is_repair }, None) => {
                self.on_offer(cx, from, op, ranges, is_repair)
            }
            (ReconciliationMessage::Offer { .. }, Some(_)) | (_, None) => {}
            (ReconciliationMessage::Accept(ranges), Some(number)) => self.on_accept(cx, number, ranges),
            (ReconciliationMessage::Policy(message), Some(number)) => self.on_policy_message(cx, number, message),
        }
    }

    /// Claims and accepts the offered ranges that both nodes replicate, with the same bounds.
    fn on_offer(&mut self, cx: &mut Context, from: NodeId, op: OpId, mut offered: Vec<RangeBounds>, is_repair: bool) {
        let Some(number) = self.accept(cx, from, op, is_repair) else { return };
        let ring = cx.placement().ring.clone();
        offered.retain(|&RangeBounds { last, segments }| {
            let has_same_bounds =
                ring.is_range_end(last) && ranges::range_segments(&ring, last).count() == segments as usize;
            has_same_bounds && ring.holds(cx.id, last) && ring.holds(from, last)
        });
        let claimed = self.claim(number, offered);
        if claimed.is_empty() {
            return self.end(cx, number);
        }
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.send_comparison(cx, ReconciliationMessage::Accept(claimed));
    }

    /// Claims the accepted ranges, and sends the policy's first message.
    fn on_accept(&mut self, cx: &mut Context, number: u32, accepted: Vec<RangeBounds>) {
        if !self.exchanges[&number].is_awaiting_step(ACCEPT_STEP) {
            return;
        }
        let accepted_count = accepted.len();
        let ranges = self.claim(number, accepted);
        if ranges.is_empty() {
            return self.end(cx, number);
        }
        let side = self.load_policy(cx, number, &ranges);
        let payload = side.policy.call(cx.now, |policy, policy_cx| policy.start(policy_cx));
        let withdrawn = (accepted_count - ranges.len()) as u64;
        let message =
            PolicyMessage { step: ACCEPT_STEP + 1, payload, wanted: Vec::new(), ranges, withdrawn, has_keys: false };
        self.send_policy_message(cx, number, message);
    }

    /// Claims for an exchange those of `ranges` that no other exchange is synchronising, and returns them.
    fn claim(&mut self, number: u32, mut ranges: Vec<RangeBounds>) -> Vec<RangeBounds> {
        if !self.exchanges[&number].is_repair {
            ranges.retain(|range| !self.is_comparing(range.last));
        }
        self.get_mut(number).expect("exchange must be open").ranges.extend(ranges.iter().map(|range| range.last));
        ranges
    }

    /// Creates this side's policy, and gives it a snapshot of `ranges`.
    fn load_policy(&mut self, cx: &mut Context, number: u32, ranges: &[RangeBounds]) -> &mut PolicySide {
        let exchange = self.get_mut(number).expect("exchange must be open");
        let entity = exchange.op.0 << 1 | u64::from(exchange.is_initiator);
        exchange.policy.insert(Box::new(PolicySide::load(cx, entity, ranges)))
    }

    /// Passes a message to the policy, and sends its reply or begins the transfer.
    fn on_policy_message(&mut self, cx: &mut Context, number: u32, message: PolicyMessage) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        if !exchange.is_awaiting_step(message.step) {
            return;
        }
        if exchange.policy.is_none() {
            exchange.ranges = message.ranges.iter().map(|range| range.last).collect();
            self.load_policy(cx, number, &message.ranges);
        }

        let exchange = self.get_mut(number).expect("exchange must be open");
        let side = exchange.policy.as_mut().expect("the policy has been loaded");
        side.bytes += message.payload.len() as u64;
        let turn = side.policy.call(cx.now, |policy, policy_cx| policy.receive(policy_cx, &message.payload));
        let send = side.resolve(cx, &turn.send);
        let request = side.resolve(cx, &turn.request);
        cx.out.record_change(|| NodeEvent::KeysNamed {
            op: exchange.op,
            send: send.iter().copied().collect(),
            request: request.iter().copied().collect(),
        });
        exchange.named.extend(send.into_iter().chain(message.wanted));

        let Some(payload) = turn.reply else { return self.finish_comparison(cx, number, request, message.has_keys) };
        let wanted = request.into_iter().collect();
        let has_keys = !exchange.named.is_empty();
        let reply =
            PolicyMessage { step: message.step + 1, payload, wanted, ranges: Vec::new(), withdrawn: 0, has_keys };
        self.send_policy_message(cx, number, reply);
    }

    /// Begins the transfer, or ends the exchange if neither side has named a key.
    fn finish_comparison(&mut self, cx: &mut Context, number: u32, mut wanted: BTreeSet<KeyId>, peer_has_keys: bool) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.policy = None;
        let mut to_send = std::mem::take(&mut exchange.named);
        to_send.retain(|&key| !cx.disk.table.get(key).is_empty());
        // The peer answers a key that it receives with its further versions, so a request for it would be redundant.
        wanted.retain(|key| !to_send.contains(key));
        if to_send.is_empty() && wanted.is_empty() && !peer_has_keys {
            return self.end(cx, number);
        }
        let differences = Differences { to_send: Vec::from_iter(to_send), wanted: Vec::from_iter(wanted) };
        self.begin_transfer(cx, number, differences);
    }

    fn send_policy_message(&mut self, cx: &mut Context, number: u32, message: PolicyMessage) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        let side = exchange.policy.as_mut().expect("the policy has been loaded");
        side.bytes += message.payload.len() as u64;
        if message.number() > MAX_MESSAGES {
            side.policy.fail(&format!(
                "did not finish an exchange within {MAX_MESSAGES} messages; end it with a turn that has no reply"
            ));
        }
        if side.bytes > MAX_BYTES {
            side.policy.fail(&format!("did not finish an exchange within {} MB of messages", MAX_BYTES / 1_000_000));
        }
        exchange.phase = Phase::Compare { step: message.step + 1 };
        // A real node would keep a sketch in memory, as it keeps inner hashes, but must read a list of keys from disk.
        // So a message costs as many reads as Merkle leaves of its size, and a short one costs none.
        let reads = message.payload.len() / (MAX_BATCH_KEYS * Entry::BYTES);
        self.read_and_send(cx, number, reads as u32, ReconciliationMessage::Policy(message).into());
    }
}

impl PolicyMessage {
    /// The position of this message among the policy messages of its exchange, from 1.
    pub fn number(&self) -> u32 {
        self.step - ACCEPT_STEP
    }
}
