//! The timers of an anti-entropy exchange: the peer's timeout, and the pauses of the throttle.
//!
//! No message is retransmitted. After a lost message the exchange times out, and a later round finds the remaining
//! differences.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::coverage::CoveragePoint;

use super::Exchanges;
use super::exchange::Exchange;

/// An exchange is abandoned when nothing has arrived from the peer for this long.
pub const PEER_TIMEOUT: Span = Span::from_secs(5);

/// How often a node that waits for its throttle sends a progress report, so that the peer does not time out.
const PROGRESS_REPORT_INTERVAL: Span = Span::from_ms(1_250);

impl Exchanges {
    /// Handles the timer of an exchange: resumes sending after a pause of the throttle, and abandons the exchange if
    /// the peer has timed out.
    pub(crate) fn on_timer(&mut self, cx: &mut Context, number: u32) {
        // The end of an exchange does not cancel its timers.
        let Some(exchange) = self.get_mut(number) else { return };
        if exchange.paused_until.is_some_and(|until| until <= cx.now) {
            exchange.paused_until = None;
            // The peer had nothing to answer during the pause, so its timeout restarts.
            exchange.last_heard_at = cx.now;
            self.send_keys(cx, number);
            // Another exchange may have used the throttle first. A progress report then keeps the peer from timing out.
            if let Some(waiting) = self.get_mut(number).filter(|exchange| exchange.paused_until.is_some())
                && waiting.pending_tasks == 0
                && waiting.in_flight.is_empty()
            {
                cx.report_progress(waiting.peer, waiting.op);
            }
        } else if let Some(until) = exchange.paused_until
            && exchange.report_at <= cx.now
        {
            cx.report_progress(exchange.peer, exchange.op);
            pause(cx, number, exchange, until);
        }
        // Sending may have ended the exchange, and the timer of a pause may fire before the check is due.
        let Some(exchange) = self.get_mut(number).filter(|exchange| cx.now >= exchange.check_at) else {
            return;
        };
        if let Some(next_check) = exchange.check_timeout(cx.now, PEER_TIMEOUT) {
            cx.out.set_background_timer(next_check.since(cx.now), BackgroundTimer::Exchange(number));
            return;
        }
        let peer = exchange.peer;
        let is_unanswered = exchange.is_initiator && !exchange.peer_responded;
        self.remove(cx, number, false);
        cx.out.reach(CoveragePoint::ExchangeSilent);
        if is_unanswered {
            heartbeat::on_peer_timeout(cx, peer);
        }
    }

    /// Restarts the timeout of an exchange, because the peer has reported that it is still working. Returns whether
    /// `op` names an open exchange with that peer.
    pub(crate) fn on_progress(&mut self, now: SimTime, peer: NodeId, op: OpId) -> bool {
        let Some(exchange) = self.find(peer, op).and_then(|number| self.get_mut(number)) else { return false };
        exchange.last_heard_at = now;
        true
    }
}

/// Sets the timer of a throttled exchange for the end of the pause or for the next progress report, whichever is
/// earlier.
pub(super) fn pause(cx: &mut Context, number: u32, exchange: &mut Exchange, until: SimTime) {
    exchange.report_at = cx.now + PROGRESS_REPORT_INTERVAL;
    cx.out.set_background_timer(until.min(exchange.report_at).since(cx.now), BackgroundTimer::Exchange(number));
}
