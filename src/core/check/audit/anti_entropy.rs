//! Anti-entropy (Dynamo §4.7): a round begins an exchange, and one that nothing disturbs leaves both replicas equal.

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

/// An exchange in which nothing comes for so long is given up.
const PATIENCE: Span = Span::from_secs(5);
/// Batches of one exchange that storage may read concurrently.
const WINDOW: u64 = 16;
/// Keys that are compared after one exchange; the next one goes on from there.
const COMPARED: u32 = 128;

fn exchange_of<'a>(mail: &PeerMessage<'a>) -> Option<&'a ExchangeMessage> {
    match mail.message {
        Message::Exchange(message) => Some(message),
        _ => None,
    }
}

/// Whether a round of a node covers a range with these owners.
fn covers(at: &AuditedStep<'_>, owners: &[NodeId], node: NodeId) -> bool {
    let are_repairs =
        at.protocol().anti_entropy.is_some_and(|settings| settings.pairs == Pairs::All && settings.every.is_some());
    if are_repairs { owners.first() == Some(&node) } else { owners.contains(&node) }
}

/// The exchanges of one process.
#[derive(Default)]
pub(super) struct ExchangeAudit {
    /// Those that may be open: the peer, and when it last sent something or the exchange began.
    heard: Vec<(OpId, NodeId, SimTime)>,
    /// Those begun here that have had no answer.
    unanswered: Vec<OpId>,
    /// How many were open after the last step.
    open: usize,
    /// When one has last ended.
    closed_at: SimTime,
    throttle: ThrottleAudit,
}

impl ExchangeAudit {
    pub fn on_step(&mut self, at: &AuditedStep<'_>, suspicions: &mut DetectorAudit) {
        let Some(config) = at.protocol().anti_entropy else { return };
        let open_before = std::mem::replace(&mut self.open, at.node.exchanges_open());
        if self.open < open_before {
            self.closed_at = at.now;
        }
        if let Some(mail) = at.received.filter(|mail| exchange_of(mail).is_some()) {
            self.heard.retain(|(op, ..)| *op != mail.op);
            self.unanswered.retain(|op| *op != mail.op);
            self.heard.push((mail.op, mail.peer_node(), at.now));
        }
        let mut has_begun = false;
        for mail in &at.sent {
            match exchange_of(mail) {
                Some(ExchangeMessage::Roots(_)) => {
                    has_begun = true;
                    self.unanswered.push(mail.op);
                    self.heard.push((mail.op, mail.peer_node(), at.now));
                    let is_able = at.background_timer.is_none() || at.trusts(mail.peer_node());
                    require!(at, ExchangesRepair, is_able, "began an exchange with a suspect");
                }
                Some(ExchangeMessage::Keys { items, .. }) => {
                    let Some(rate) = config.throttle else { continue };
                    self.throttle.check_send_allowed(
                        at,
                        if at.is_storage_instant { 0 } else { WINDOW * self.heard.len() as u64 },
                        "keys",
                    );
                    let bytes = items.iter().map(|(key, held)| siblings_bytes(held) * at.config.keys.weight(*key));
                    self.throttle.charge(at.now, bytes.sum(), rate);
                }
                _ => {}
            }
        }
        match at.background_timer {
            Some(BackgroundTimer::AntiEntropy)
                if open_before == 0 && !has_begun && at.node.suspects().next().is_none() =>
            {
                let keys = (0..at.cluster.keys.len().min(COMPARED)).map(|key| at.owners(KeyId(key)));
                let shares = keys.filter(|owners| owners.len() > 1).any(|owners| covers(at, owners, at.node_id));
                // The repair of the last round may be between two exchanges.
                let is_repairing = config.pairs == Pairs::All && self.closed_at == at.now;
                // The turn may be the peer's, and all vnodes of a random range may be on this node.
                let may_pass = config.pairs == Pairs::OneRange || at.placement.ring.has_vnodes();
                require!(
                    at,
                    ExchangesRepair,
                    !shares || is_repairing || may_pass,
                    "began no exchange in its anti-entropy round"
                );
            }
            Some(BackgroundTimer::Exchange(_))
                if self.open < open_before
                    && !at
                        .node_events
                        .iter()
                        .any(|node_event| matches!(node_event, NodeEvent::ExchangeOver { .. })) =>
            {
                let silent = || self.heard.iter().filter(|(.., heard_at)| *heard_at + PATIENCE <= at.now);
                require!(at, TimeoutsAreKept, silent().count() > 0, "gave up an exchange before the timeout");
                // A peer that has answered once is no suspect for falling silent.
                for &(_, peer, _) in silent().filter(|(op, ..)| self.unanswered.contains(op)) {
                    suspicions.record_timeout(peer, silent().count() == 1);
                }
            }
            _ => {}
        }
        if self.open == 0 {
            self.heard.clear();
            self.unanswered.clear();
        }
    }
}

/// An exchange that has had its two nodes to itself.
struct Undisturbed {
    op: OpId,
    nodes: [NodeId; 2],
    began_at: SimTime,
    /// The hash of the view that both have.
    view: u128,
    /// Its range, where a round has only one.
    only: Option<SegmentId>,
}

/// The exchanges of all nodes.
#[derive(Default)]
pub(super) struct ExchangeOutcomeAudit {
    undisturbed: Vec<Undisturbed>,
    next_key: u32,
}

impl ExchangeOutcomeAudit {
    /// The exchanges of a node may no longer be complete.
    pub fn mark_disturbed(&mut self, node: NodeId) {
        self.undisturbed.retain(|exchange| !exchange.nodes.contains(&node));
    }

    /// Call it after `copies` has seen the step.
    pub fn on_step(&mut self, at: &AuditedStep<'_>, copies: &[ShadowTable]) {
        for mail in at.received.iter().chain(&at.sent).filter(|mail| exchange_of(mail).is_some()) {
            self.undisturbed.retain(|exchange| exchange.op == mail.op || !exchange.nodes.contains(&at.node_id));
        }
        for mail in &at.sent {
            match exchange_of(mail) {
                Some(ExchangeMessage::Roots(roots)) => {
                    let has_one = at.protocol().anti_entropy.is_some_and(|settings| settings.pairs == Pairs::OneRange);
                    let peer = at.cluster.node(mail.peer_node());
                    let view = at.node.view().hash();
                    if at.node.exchanges_open() == 1 && peer.exchanges_open() == 0 && peer.view().hash() == view {
                        self.undisturbed.push(Undisturbed {
                            op: mail.op,
                            nodes: [at.node_id, mail.peer_node()],
                            began_at: at.now,
                            view,
                            only: if has_one { roots.first().map(|root| root.range) } else { None },
                        });
                    }
                }
                Some(ExchangeMessage::Done) => {
                    let Some(place) = self.undisturbed.iter().position(|exchange| exchange.op == mail.op) else {
                        continue;
                    };
                    let exchange = self.undisturbed.swap_remove(place);
                    self.compare(at, &exchange, copies);
                }
                _ => {}
            }
        }
    }

    fn compare(&mut self, at: &AuditedStep<'_>, exchange: &Undisturbed, copies: &[ShadowTable]) {
        let [left, right] = exchange.nodes.map(|node| at.cluster.node(node));
        if [left, right].iter().any(|node| node.view().hash() != exchange.view) || !at.is_version_order_transitive() {
            return;
        }
        let count = at.cluster.keys.len();
        for key in (0..count.min(COMPARED)).map(|step| KeyId((self.next_key + step) % count)) {
            if !exchange.nodes.iter().all(|node| at.owners(key).contains(node))
                || !covers(at, at.owners(key), exchange.nodes[0])
                || exchange.only.is_some_and(|range| range != at.segment(key))
                || left.versions(key) == right.versions(key)
            {
                continue;
            }
            let has_changed =
                |node: &NodeId| copies[node.index()].get(key).is_some_and(|copy| copy.changed_at >= exchange.began_at);
            let has_all = |to, from: crate::cluster::inspector::Inspected<'_>| {
                from.versions(key)
                    .iter()
                    .all(|version| at.has_expired(version, to) || at.is_covered(version, to.versions(key)))
            };
            let is_repaired = exchange.nodes.iter().any(has_changed) || has_all(left, right) && has_all(right, left);
            require!(at, ExchangesRepair, is_repaired, "ended an exchange that left {} unequal", at.names().key(key));
        }
        self.next_key = (self.next_key + COMPARED) % count.max(1);
    }
}
