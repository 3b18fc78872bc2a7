//! Opens, finds and ends the exchanges of a node.

use crate::kernel::ids::{NodeId, OpId, SegmentId};
use crate::node::Context;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::node_event::NodeEvent;

use super::exchange::Exchange;
use super::{ExchangeMessage, Exchanges, PEER_TIMEOUT};

/// The maximum number of concurrent exchanges initiated by peers. Further exchanges are declined, unless they belong to
/// a repair.
const MAX_INCOMING_EXCHANGES: usize = 8;

/// The node that initiated an exchange.
#[derive(PartialEq)]
pub(super) enum Initiator {
    ThisNode,
    Peer,
}

impl Exchanges {
    /// Registers a new exchange, starts its timeout, and returns its number.
    pub(super) fn open_exchange(
        &mut self,
        cx: &mut Context,
        op: OpId,
        peer: NodeId,
        initiator: Initiator,
        is_repair: bool,
    ) -> u32 {
        let is_initiator = initiator == Initiator::ThisNode;
        let number = self.next_number;
        self.next_number += 1;
        cx.out.set_background_timer(PEER_TIMEOUT, BackgroundTimer::Exchange(number));
        let mut exchange = Exchange::new(op, peer, is_initiator, cx.now, PEER_TIMEOUT);
        exchange.is_repair = is_repair;
        self.exchanges.insert(number, exchange);
        number
    }

    /// Opens this node's side of an exchange that a peer has begun. Returns `None` if the exchange is declined.
    pub(super) fn accept(&mut self, cx: &mut Context, from: NodeId, op: OpId, is_repair: bool) -> Option<u32> {
        let incoming = self.exchanges.values().filter(|exchange| !exchange.is_initiator).count();
        // Two nodes that begin an exchange with each other simultaneously would send everything twice, so only the
        // exchange begun by the node with the smaller id continues.
        let loses_tie_break = self.has_begun_with(from) && cx.id < from;
        let number = self.open_exchange(cx, op, from, Initiator::Peer, is_repair);
        if !is_repair && (incoming >= MAX_INCOMING_EXCHANGES || loses_tie_break) {
            self.end(cx, number);
            return None;
        }
        Some(number)
    }

    /// Finds the exchange to which a message belongs, and restarts its timeout.
    pub(super) fn on_heard_from(&mut self, cx: &Context, from: NodeId, op: OpId) -> Option<u32> {
        let number = self.find(from, op)?;
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.last_heard_at = cx.now;
        exchange.peer_responded = true;
        Some(number)
    }

    /// Ends an exchange normally, and notifies the peer.
    pub(super) fn end(&mut self, cx: &mut Context, number: u32) {
        let mut exchange = self.remove(cx, number, true);
        exchange.send(cx, ExchangeMessage::Done);
        cx.out.record_change(|| NodeEvent::ExchangeOver { with: exchange.peer, op: exchange.op });
    }

    /// Removes an exchange. If a repair at this node began the exchange, that repair continues.
    pub(super) fn remove(&mut self, cx: &mut Context, number: u32, is_complete: bool) -> Exchange {
        let exchange = self.exchanges.remove(&number).expect("exchange must be open");
        if exchange.is_repair && exchange.is_initiator {
            self.repairs.on_exchange_finished(cx, exchange.peer, is_complete);
        }
        exchange
    }

    /// The number of exchanges in progress.
    pub(crate) fn in_progress(&self) -> usize {
        self.exchanges.len()
    }

    pub(crate) fn has_tasks(&self) -> bool {
        !self.tasks.is_empty()
    }

    pub(super) fn find(&self, peer: NodeId, op: OpId) -> Option<u32> {
        self.exchanges
            .iter()
            .find(|(_, exchange)| exchange.peer == peer && exchange.op == op)
            .map(|(&number, _)| number)
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut Exchange> {
        self.exchanges.get_mut(&number)
    }

    /// Whether an open exchange is already synchronising `range`.
    pub(super) fn is_comparing(&self, range: SegmentId) -> bool {
        self.exchanges.values().any(|exchange| exchange.ranges.contains(&range))
    }

    pub(super) fn has_begun_with(&self, peer: NodeId) -> bool {
        self.exchanges.values().any(|exchange| exchange.is_initiator && exchange.peer == peer)
    }
}
