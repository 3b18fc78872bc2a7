//! Audits anti-entropy (Dynamo §4.7): each round starts an exchange, and an undisturbed exchange leaves both replicas
//! equal. Under a policy, the chosen peers must be contacted and the named keys transferred.

use super::detector::DetectorAudit;
use super::step::{AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::anti_entropy::{ExchangeMessage, ReconciliationMessage};
use crate::node::message::{Message, siblings_bytes};
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Pairs;
use crate::protocol::node_event::NodeEvent;

/// An exchange is abandoned after this long without a message.
const EXCHANGE_TIMEOUT: Span = Span::from_secs(5);
/// Maximum concurrent batch reads per exchange.
const MAX_CONCURRENT_BATCHES: u64 = 16;
/// Keys compared per exchange. The next comparison resumes where this one stopped.
const KEYS_PER_COMPARISON: u32 = 128;

fn as_exchange<'a>(msg: &PeerMessage<'a>) -> Option<&'a ExchangeMessage> {
    match msg.message {
        Message::Exchange(message) => Some(message),
        _ => None,
    }
}

/// Returns whether `msg` brings a tombstone that has expired only because the receiver's clock is ahead.
fn has_expired_tombstone(step: &AuditedStep<'_>, msg: &PeerMessage<'_>) -> bool {
    let Some(ExchangeMessage::Keys { items, .. }) = as_exchange(msg) else { return false };
    let mut versions = items.iter().flat_map(|(_, siblings)| siblings.iter());
    step.node.hardware().skew > 0 && versions.any(|version| step.has_expired(version, step.node))
}

fn belongs_to_exchange(msg: &PeerMessage<'_>) -> bool {
    matches!(msg.message, Message::Exchange(_) | Message::Reconciliation(_))
}

/// Returns the first range to compare, if the message opens an exchange.
fn opening_range(msg: &PeerMessage<'_>) -> Option<SegmentId> {
    match msg.message {
        Message::Exchange(message) if let ExchangeMessage::Roots(roots) = &**message => Some(roots.first()?.range),
        Message::Reconciliation(message) if let ReconciliationMessage::Offer { ranges, .. } = &**message => {
            Some(ranges.first()?.last)
        }
        _ => None,
    }
}

/// Returns whether `node`'s rounds cover a range with these owners.
fn round_covers(step: &AuditedStep<'_>, owners: &[NodeId], node: NodeId) -> bool {
    let repairs_all_pairs =
        step.protocol().anti_entropy.is_some_and(|settings| settings.pairs == Pairs::All && settings.every.is_some());
    if repairs_all_pairs { owners.first() == Some(&node) } else { owners.contains(&node) }
}

/// Audits one process's exchanges.
#[derive(Default)]
pub(super) struct ExchangeAudit {
    /// Possibly open exchanges, each with its peer and the time of its start or last received message.
    last_heard: Vec<(OpId, NodeId, SimTime)>,
    /// Locally started exchanges with no response yet.
    unanswered: Vec<OpId>,
    /// Open exchanges after the previous step.
    open_count: usize,
    /// When an exchange last ended.
    last_closed_at: SimTime,
    throttle: ThrottleAudit,
}

impl ExchangeAudit {
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, detector: &mut DetectorAudit) {
        let Some(config) = step.protocol().anti_entropy else { return };
        let open_before = std::mem::replace(&mut self.open_count, step.node.exchanges_open());
        if self.open_count < open_before {
            self.last_closed_at = step.now;
        }
        if let Some(msg) = step.received.filter(belongs_to_exchange) {
            self.last_heard.retain(|(op, ..)| *op != msg.op);
            self.unanswered.retain(|op| *op != msg.op);
            self.last_heard.push((msg.op, msg.peer_node(), step.now));
        }
        let chosen_peers = step.chosen_peers();
        let mut started = 0;
        for msg in &step.sent {
            if opening_range(msg).is_some() {
                started += 1;
                self.unanswered.push(msg.op);
                self.last_heard.push((msg.op, msg.peer_node(), step.now));
                check_peer(step, msg.peer_node(), chosen_peers);
            } else if let (Some(ExchangeMessage::Keys { items, .. }), Some(rate)) = (as_exchange(msg), config.throttle)
            {
                self.throttle.check_send_allowed(
                    step,
                    if step.is_storage_instant { 0 } else { MAX_CONCURRENT_BATCHES * self.last_heard.len() as u64 },
                    "keys",
                );
                let bytes =
                    items.iter().map(|(key, siblings)| siblings_bytes(siblings) * step.config.keys.weight(*key));
                self.throttle.charge(step.now, bytes.sum(), rate);
            }
        }
        match step.background_timer {
            Some(BackgroundTimer::AntiEntropy) if let Some(peers) = chosen_peers => require!(
                step,
                ExchangesRepair,
                open_before > 0 || started == peers.len(),
                "did not start an anti-entropy exchange with each peer that the policy chose"
            ),
            Some(BackgroundTimer::AntiEntropy)
                if open_before == 0 && started == 0 && step.node.suspects().next().is_none() =>
            {
                let keys = (0..step.cluster.keys.len().min(KEYS_PER_COMPARISON)).map(|key| step.owners(KeyId(key)));
                let has_shared_range =
                    keys.filter(|owners| owners.len() > 1).any(|owners| round_covers(step, owners, step.node_id));
                // The previous round's repair may be between two exchanges.
                let is_repairing = config.pairs == Pairs::All && self.last_closed_at == step.now;
                // It may be the peer's turn, or all vnodes of the random range may be local.
                let may_skip = config.pairs == Pairs::OneRange || step.placement.ring.has_vnodes();
                require!(
                    step,
                    ExchangesRepair,
                    !has_shared_range || is_repairing || may_skip,
                    "did not start an exchange in its anti-entropy round"
                );
            }
            Some(BackgroundTimer::Exchange(_))
                if self.open_count < open_before
                    && !step
                        .node_events
                        .iter()
                        .any(|node_event| matches!(node_event, NodeEvent::ExchangeOver { .. })) =>
            {
                let timed_out =
                    || self.last_heard.iter().filter(|(.., heard_at)| *heard_at + EXCHANGE_TIMEOUT <= step.now);
                require!(
                    step,
                    TimeoutsAreKept,
                    timed_out().count() > 0,
                    "abandoned an anti-entropy exchange before the timeout"
                );
                // A timeout counts against a peer only if it never responded.
                for &(_, peer, _) in timed_out().filter(|(op, ..)| self.unanswered.contains(op)) {
                    detector.record_timeout(peer, timed_out().count() == 1);
                }
            }
            _ => {}
        }
        if self.open_count == 0 {
            self.last_heard.clear();
            self.unanswered.clear();
        }
    }
}

/// Checks the peer with which a node has started an exchange.
fn check_peer(step: &AuditedStep<'_>, peer: NodeId, chosen_peers: Option<&[NodeId]>) {
    match chosen_peers {
        Some(peers) => require!(
            step,
            ExchangesRepair,
            peers.contains(&peer),
            "started an anti-entropy exchange with a node that the policy did not choose"
        ),
        None => require!(
            step,
            ExchangesRepair,
            step.background_timer.is_none() || step.trusts(peer),
            "started an anti-entropy exchange with a suspected node"
        ),
    }
}

/// An exchange during which neither node had another exchange, went down or lost data.
struct UndisturbedExchange {
    op: OpId,
    nodes: [NodeId; 2],
    started_at: SimTime,
    /// Hash of both nodes' view.
    view: u128,
    /// The exchanged range, if rounds cover only one.
    single_range: Option<SegmentId>,
    /// The keys that a reconciliation policy has named, each with the node that must send it.
    named: Vec<(KeyId, NodeId)>,
}

impl UndisturbedExchange {
    fn peer_of(&self, node: NodeId) -> NodeId {
        if node == self.nodes[0] { self.nodes[1] } else { self.nodes[0] }
    }
}

/// Checks that undisturbed exchanges make replicas converge.
#[derive(Default)]
pub(super) struct ExchangeOutcomeAudit {
    undisturbed: Vec<UndisturbedExchange>,
    next_key: u32,
}

impl ExchangeOutcomeAudit {
    /// Stops tracking the node's exchanges, which may now be incomplete.
    pub(super) fn mark_disturbed(&mut self, node: NodeId) {
        self.undisturbed.retain(|exchange| !exchange.nodes.contains(&node));
    }

    /// Must be called after `tables` have processed the step.
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, tables: &[ShadowTable]) {
        for msg in step.received.iter().chain(&step.sent).filter(|msg| belongs_to_exchange(msg)) {
            self.undisturbed.retain(|exchange| exchange.op == msg.op || !exchange.nodes.contains(&step.node_id));
        }
        if step.received.is_some_and(|msg| has_expired_tombstone(step, &msg)) {
            // The node drops it, and its clock may go back before the exchange ends.
            self.mark_disturbed(step.node_id);
        }
        if step.protocol().reconciliation.is_some() {
            self.record_named_keys(step);
        }
        for msg in &step.sent {
            if let Some(first_range) = opening_range(msg) {
                self.track_if_undisturbed(step, msg, first_range);
            } else if let Some(ExchangeMessage::Done) = as_exchange(msg)
                && let Some(index) = self.undisturbed.iter().position(|exchange| exchange.op == msg.op)
            {
                let exchange = self.undisturbed.swap_remove(index);
                self.check_outcome(step, &exchange, tables);
            }
        }
    }

    fn track_if_undisturbed(&mut self, step: &AuditedStep<'_>, opening: &PeerMessage<'_>, first_range: SegmentId) {
        let is_single_range = step.protocol().anti_entropy.is_some_and(|settings| settings.pairs == Pairs::OneRange);
        let peer = step.cluster.node(opening.peer_node());
        let view = step.node.view().hash();
        if step.node.exchanges_open() == 1 && peer.exchanges_open() == 0 && peer.view().hash() == view {
            self.undisturbed.push(UndisturbedExchange {
                op: opening.op,
                nodes: [step.node_id, opening.peer_node()],
                started_at: step.now,
                view,
                single_range: is_single_range.then_some(first_range),
                named: Vec::new(),
            });
        }
    }

    fn record_named_keys(&mut self, step: &AuditedStep<'_>) {
        for node_event in step.node_events.iter() {
            if let NodeEvent::KeysNamed { op, send, request } = node_event
                && let Some(exchange) = self.undisturbed.iter_mut().find(|exchange| exchange.op == *op)
            {
                let peer = exchange.peer_of(step.node_id);
                exchange.named.extend(send.iter().map(|&key| (key, step.node_id)));
                exchange.named.extend(request.iter().map(|&key| (key, peer)));
            }
        }
    }

    fn check_outcome(&mut self, step: &AuditedStep<'_>, exchange: &UndisturbedExchange, tables: &[ShadowTable]) {
        let [left, right] = exchange.nodes;
        let has_new_view = |node: NodeId| step.cluster.node(node).view().hash() != exchange.view;
        if has_new_view(left) || has_new_view(right) || !step.is_version_order_transitive() {
            return;
        }
        let check_sent = |key: KeyId, from: NodeId| {
            let has_changed = |node: &NodeId| {
                tables[node.index()].get(key).is_some_and(|entry| entry.changed_at >= exchange.started_at)
            };
            let to = step.cluster.node(exchange.peer_of(from));
            let has_arrived = |version| step.has_expired(version, to) || step.is_covered(version, to.versions(key));
            require!(
                step,
                ExchangesRepair,
                exchange.nodes.iter().any(has_changed) || step.cluster.node(from).versions(key).iter().all(has_arrived),
                "finished an anti-entropy exchange, but the replicas of {} still differ",
                step.names().key(key)
            );
        };
        if step.protocol().reconciliation.is_some() {
            return exchange.named.iter().for_each(|&(key, from)| check_sent(key, from));
        }

        let count = step.cluster.keys.len();
        for key in (0..count.min(KEYS_PER_COMPARISON)).map(|offset| KeyId((self.next_key + offset) % count)) {
            let is_compared = exchange.nodes.iter().all(|node| step.owners(key).contains(node))
                && round_covers(step, step.owners(key), left)
                && exchange.single_range.is_none_or(|range| range == step.segment(key));
            if is_compared && step.cluster.node(left).versions(key) != step.cluster.node(right).versions(key) {
                check_sent(key, left);
                check_sent(key, right);
            }
        }
        self.next_key = (self.next_key + KEYS_PER_COMPARISON) % count.max(1);
    }
}
