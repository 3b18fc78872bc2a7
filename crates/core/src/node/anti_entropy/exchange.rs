//! One node's side of an anti-entropy exchange: its phase, the keys left to send, and the next action.

use std::collections::{BTreeSet, VecDeque};

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::Message;
use crate::version::Siblings;

use super::policy_side::PolicySide;
use super::trees::Trees;

/// The maximum number of keys in one batch. It is also the number of keys and hashes that are adjacent on disk, and
/// that one read of a leaf fetches.
pub(super) const MAX_BATCH_KEYS: usize = 64;
/// The size in bytes at which a batch of keys is full.
const MAX_BATCH_BYTES: f64 = 1e6;
/// The maximum number of batches of one exchange that are being read or are in flight.
const MAX_OUTSTANDING_BATCHES: u32 = 16;
/// The bit that is set in the attempt number of acknowledgements. The network's random draws are keyed by that number,
/// so acknowledgements share no draws with the other messages of the exchange.
pub(super) const ACK_ATTEMPT_BIT: u16 = 1 << 15;

/// The message with which a node finishes its turn after it has sent all its keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum EndOfTurn {
    /// Requests the keys that this node lacks.
    Want,
    /// Ends the exchange.
    Done,
}

/// The phase of an exchange, as one of its two nodes sees it.
#[derive(Clone, Debug)]
pub(super) enum Phase {
    /// The nodes look for the differing keys. This node waits for the peer's message with this step number.
    Compare { step: u32 },
    /// The node sends batches of keys, and then the message `last`.
    Send { last: EndOfTurn },
    /// The node receives keys. With `sends_afterwards`, its own turn to send is still to come, so it records the keys
    /// of which the peer lacks versions.
    Receive { sends_afterwards: bool },
}

/// The next action of a node that is sending keys.
#[derive(Debug)]
pub(super) enum SendAction {
    Wait,
    /// Pause until this time, when the throttle allows the next batch.
    Pause(SimTime),
    /// Read a batch of size `bytes` from storage. Each key comes with the versions that the peer is known to have.
    Read {
        keys: Vec<(KeyId, Siblings)>,
        bytes: u64,
    },
    /// Finish the turn, because all batches are acknowledged.
    EndOfTurn(EndOfTurn),
}

/// One node's state of an anti-entropy exchange with one peer.
#[derive(Debug)]
pub(super) struct Exchange {
    pub op: OpId,
    pub peer: NodeId,
    pub is_initiator: bool,
    /// Whether the exchange is part of a full repair, like that of `nodetool repair`.
    pub is_repair: bool,
    /// Whether the peer has sent a message since the exchange was opened.
    pub peer_responded: bool,
    pub phase: Phase,
    pub trees: Trees,
    /// The reconciliation policy, from this node's first turn until the comparison ends.
    pub policy: Option<Box<PolicySide>>,
    /// The keys that either policy has told this node to send, until its turn to send begins.
    pub named: BTreeSet<KeyId>,
    /// A message that is sent once storage has read its content, with the number of unfinished reads.
    pub unread_message: Option<(Message, u32)>,
    /// The differing ranges that this exchange has claimed. Other exchanges, except repairs, skip these ranges.
    /// Otherwise a node that has lost its disk would receive every key from each of the other replicas.
    pub ranges: BTreeSet<SegmentId>,
    /// The keys left to send, each with the versions that the peer is known to have.
    pub outbox: VecDeque<(KeyId, Siblings)>,
    /// The keys that the peer has and this node lacks.
    pub wanted: Vec<KeyId>,
    /// The number of unfinished storage tasks of this exchange.
    pub pending_tasks: u32,
    /// The numbers of the batches that have been sent and are not acknowledged yet.
    pub in_flight: BTreeSet<u32>,
    pub next_batch: u32,
    /// The numbers of the received batches, kept to detect duplicates.
    pub batches_seen: BTreeSet<u32>,
    /// The end of the current pause, if the throttle is holding back the next batch.
    pub paused_until: Option<SimTime>,
    /// When the next progress report is due, which keeps the peer from timing out while this node is throttled.
    pub report_at: SimTime,
    /// The time from which the peer's timeout counts: the last message received, batch sent or pause ended.
    pub last_heard_at: SimTime,
    /// When to check next whether the peer has timed out.
    pub check_at: SimTime,
    /// The number of messages sent. It keys the network's random draws for each message.
    messages_sent: u16,
    pub started_at: SimTime,
}

impl Exchange {
    pub(super) fn new(op: OpId, peer: NodeId, is_initiator: bool, now: SimTime, timeout: Span) -> Exchange {
        Exchange {
            op,
            peer,
            is_initiator,
            is_repair: false,
            peer_responded: false,
            phase: Phase::Compare { step: if is_initiator { 1 } else { 2 } },
            trees: Trees::default(),
            policy: None,
            named: BTreeSet::new(),
            unread_message: None,
            ranges: BTreeSet::new(),
            outbox: VecDeque::new(),
            wanted: Vec::new(),
            pending_tasks: 0,
            in_flight: BTreeSet::new(),
            next_batch: 0,
            batches_seen: BTreeSet::new(),
            paused_until: None,
            report_at: now,
            last_heard_at: now,
            check_at: now + timeout,
            messages_sent: 0,
            started_at: now,
        }
    }

    pub(super) fn send(&mut self, cx: &mut Context, message: impl Into<Message>) {
        // The initiator uses odd attempt numbers and its peer even ones, so that no two messages share a random draw.
        let attempt = (self.messages_sent.wrapping_mul(2) % ACK_ATTEMPT_BIT) | u16::from(self.is_initiator);
        self.messages_sent = self.messages_sent.wrapping_add(1);
        cx.out.send(Endpoint::node(self.peer), self.op, attempt, message.into());
    }

    /// Sends a message that helps to find the differing keys.
    pub(super) fn send_comparison(&mut self, cx: &mut Context, message: impl Into<Message>) {
        let message = message.into();
        cx.stats.tree_bytes += message.bytes();
        cx.stats.exchange_round_trips += u64::from(self.is_initiator);
        self.send(cx, message);
    }

    /// Whether this node is waiting for the message with this step number of the comparison.
    pub(super) fn is_awaiting_step(&self, step: u32) -> bool {
        matches!(self.phase, Phase::Compare { step: awaited } if awaited == step)
    }

    /// Handles a sign that the peer's policy has ended the comparison, and that the peer has begun to send.
    pub(super) fn on_peer_transfer(&mut self) {
        if self.policy.take().is_some() {
            self.phase = Phase::Receive { sends_afterwards: true };
        }
    }

    /// Decides the next action in sending keys, and takes the next batch from the outbox if one may be sent. `throttle`
    /// holds the rate in bytes per second and the earliest time of the next batch.
    pub(super) fn next_send_action(
        &mut self,
        now: SimTime,
        throttle: Option<(f64, SimTime)>,
        bytes_of: impl Fn(KeyId) -> u64,
    ) -> SendAction {
        let Phase::Send { last } = self.phase else { return SendAction::Wait };
        let outstanding = self.pending_tasks + self.in_flight.len() as u32;
        if self.outbox.is_empty() {
            return if outstanding == 0 { SendAction::EndOfTurn(last) } else { SendAction::Wait };
        }
        if outstanding >= MAX_OUTSTANDING_BATCHES || self.paused_until.is_some() {
            return SendAction::Wait;
        }
        if let Some((_, next_batch_at)) = throttle.filter(|(_, next_batch_at)| *next_batch_at > now) {
            self.paused_until = Some(next_batch_at);
            return SendAction::Pause(next_batch_at);
        }
        // A batch holds about one second's worth of bytes at most, so that throttled traffic is not bursty.
        let limit = throttle.map_or(MAX_BATCH_BYTES, |(rate, _)| rate.min(MAX_BATCH_BYTES));
        let mut keys = Vec::new();
        let mut bytes = 0;
        while keys.len() < MAX_BATCH_KEYS && (bytes as f64) < limit {
            let Some((key, theirs)) = self.outbox.pop_front() else { break };
            bytes += bytes_of(key);
            keys.push((key, theirs));
        }
        self.pending_tasks += 1;
        SendAction::Read { keys, bytes }
    }

    /// Checks whether the peer has timed out. Returns `None` if it has, and otherwise the time of the next check.
    pub(super) fn check_timeout(&mut self, now: SimTime, timeout: Span) -> Option<SimTime> {
        // The peer does not time out while this node is waiting for its own storage or throttle.
        let is_busy = self.pending_tasks > 0 || self.paused_until.is_some();
        self.check_at = if is_busy { now } else { self.last_heard_at } + timeout;
        (self.check_at > now).then_some(self.check_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sends_keys_in_batches_then_requests_missing_keys() {
        let timeout = Span::from_secs(5);
        let mut exchange = Exchange::new(OpId(1), NodeId(1), true, SimTime::ZERO, timeout);
        let next = |exchange: &mut Exchange, throttle| exchange.next_send_action(SimTime(7), throttle, |_| 100);
        assert!(
            exchange.is_awaiting_step(1) && matches!(next(&mut exchange, None), SendAction::Wait),
            "the trees are compared first"
        );
        exchange.phase = Phase::Send { last: EndOfTurn::Want };
        exchange.outbox = (0..70).map(|key| (KeyId(key), Siblings::new())).collect();
        assert!(matches!(next(&mut exchange, Some((1e6, SimTime(9)))), SendAction::Pause(SimTime(9))));
        assert!(matches!(next(&mut exchange, None), SendAction::Wait), "the exchange is paused");
        exchange.paused_until = None;
        assert!(matches!(next(&mut exchange, None), SendAction::Read { keys, bytes: 6_400 } if keys.len() == 64));
        assert!(matches!(next(&mut exchange, Some((150.0, SimTime(3)))), SendAction::Read { bytes: 200, .. }));
        assert!(matches!(next(&mut exchange, None), SendAction::Read { bytes: 400, .. }));
        assert!(matches!(next(&mut exchange, None), SendAction::Wait), "three batches are outstanding");
        assert_eq!(exchange.check_timeout(SimTime::ZERO + timeout, timeout), Some(SimTime::ZERO + timeout + timeout));
        exchange.pending_tasks = 0;
        assert!(matches!(next(&mut exchange, None), SendAction::EndOfTurn(EndOfTurn::Want)));
        assert_eq!(exchange.check_timeout(SimTime::ZERO + timeout, timeout), None, "the peer has timed out");
    }
}
