//! Audits anti-entropy (Dynamo §4.7): each round starts an exchange, and an undisturbed exchange leaves both replicas
//! equal.

use super::detector::DetectorAudit;
use super::step::{AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::anti_entropy::ExchangeMessage;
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
    pub fn on_step(&mut self, step: &AuditedStep<'_>, detector: &mut DetectorAudit) {
        let Some(config) = step.protocol().anti_entropy else { return };
        let open_before = std::mem::replace(&mut self.open_count, step.node.exchanges_open());
        if self.open_count < open_before {
            self.last_closed_at = step.now;
        }
        if let Some(msg) = step.received.filter(|msg| as_exchange(msg).is_some()) {
            self.last_heard.retain(|(op, ..)| *op != msg.op);
            self.unanswered.retain(|op| *op != msg.op);
            self.last_heard.push((msg.op, msg.peer_node(), step.now));
        }
        let mut has_started = false;
        for msg in &step.sent {
            match as_exchange(msg) {
                Some(ExchangeMessage::Roots(_)) => {
                    has_started = true;
                    self.unanswered.push(msg.op);
                    self.last_heard.push((msg.op, msg.peer_node(), step.now));
                    let is_allowed = step.background_timer.is_none() || step.trusts(msg.peer_node());
                    require!(
                        step,
                        ExchangesRepair,
                        is_allowed,
                        "started an anti-entropy exchange with a suspected node"
                    );
                }
                Some(ExchangeMessage::Keys { items, .. }) => {
                    let Some(rate) = config.throttle else { continue };
                    self.throttle.check_send_allowed(
                        step,
                        if step.is_storage_instant { 0 } else { MAX_CONCURRENT_BATCHES * self.last_heard.len() as u64 },
                        "keys",
                    );
                    let bytes =
                        items.iter().map(|(key, siblings)| siblings_bytes(siblings) * step.config.keys.weight(*key));
                    self.throttle.charge(step.now, bytes.sum(), rate);
                }
                _ => {}
            }
        }
        match step.background_timer {
            Some(BackgroundTimer::AntiEntropy)
                if open_before == 0 && !has_started && step.node.suspects().next().is_none() =>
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

/// An exchange during which neither node had another exchange, went down or lost data.
struct UndisturbedExchange {
    op: OpId,
    nodes: [NodeId; 2],
    started_at: SimTime,
    /// Hash of both nodes' view.
    view: u128,
    /// The exchanged range, if rounds cover only one.
    single_range: Option<SegmentId>,
}

/// Checks that undisturbed exchanges make replicas converge.
#[derive(Default)]
pub(super) struct ExchangeOutcomeAudit {
    undisturbed: Vec<UndisturbedExchange>,
    next_key: u32,
}

impl ExchangeOutcomeAudit {
    /// Stops tracking the node's exchanges, which may now be incomplete.
    pub fn mark_disturbed(&mut self, node: NodeId) {
        self.undisturbed.retain(|exchange| !exchange.nodes.contains(&node));
    }

    /// Must be called after `tables` have processed the step.
    pub fn on_step(&mut self, step: &AuditedStep<'_>, tables: &[ShadowTable]) {
        for msg in step.received.iter().chain(&step.sent).filter(|msg| as_exchange(msg).is_some()) {
            self.undisturbed.retain(|exchange| exchange.op == msg.op || !exchange.nodes.contains(&step.node_id));
        }
        for msg in &step.sent {
            match as_exchange(msg) {
                Some(ExchangeMessage::Roots(roots)) => {
                    let is_single_range =
                        step.protocol().anti_entropy.is_some_and(|settings| settings.pairs == Pairs::OneRange);
                    let peer = step.cluster.node(msg.peer_node());
                    let view = step.node.view().hash();
                    if step.node.exchanges_open() == 1 && peer.exchanges_open() == 0 && peer.view().hash() == view {
                        self.undisturbed.push(UndisturbedExchange {
                            op: msg.op,
                            nodes: [step.node_id, msg.peer_node()],
                            started_at: step.now,
                            view,
                            single_range: if is_single_range { roots.first().map(|root| root.range) } else { None },
                        });
                    }
                }
                Some(ExchangeMessage::Done) => {
                    let Some(index) = self.undisturbed.iter().position(|exchange| exchange.op == msg.op) else {
                        continue;
                    };
                    let exchange = self.undisturbed.swap_remove(index);
                    self.check_converged(step, &exchange, tables);
                }
                _ => {}
            }
        }
    }

    fn check_converged(&mut self, step: &AuditedStep<'_>, exchange: &UndisturbedExchange, tables: &[ShadowTable]) {
        let [left, right] = exchange.nodes.map(|node| step.cluster.node(node));
        if [left, right].iter().any(|node| node.view().hash() != exchange.view) || !step.is_version_order_transitive() {
            return;
        }
        let count = step.cluster.keys.len();
        for key in (0..count.min(KEYS_PER_COMPARISON)).map(|offset| KeyId((self.next_key + offset) % count)) {
            if !exchange.nodes.iter().all(|node| step.owners(key).contains(node))
                || !round_covers(step, step.owners(key), exchange.nodes[0])
                || exchange.single_range.is_some_and(|range| range != step.segment(key))
                || left.versions(key) == right.versions(key)
            {
                continue;
            }
            let has_changed = |node: &NodeId| {
                tables[node.index()].get(key).is_some_and(|entry| entry.changed_at >= exchange.started_at)
            };
            let has_all = |to, from: crate::cluster::inspector::Inspected<'_>| {
                from.versions(key)
                    .iter()
                    .all(|version| step.has_expired(version, to) || step.is_covered(version, to.versions(key)))
            };
            let is_repaired = exchange.nodes.iter().any(has_changed) || has_all(left, right) && has_all(right, left);
            require!(
                step,
                ExchangesRepair,
                is_repaired,
                "finished an anti-entropy exchange, but the replicas of {} still differ",
                step.names().key(key)
            );
        }
        self.next_key = (self.next_key + KEYS_PER_COMPARISON) % count.max(1);
    }
}
