//! The limit on the rate of hint delivery, which the paper does not have.
//!
//! The throttle either limits all hints that one node sends, or is shared: then it limits what one owner receives, and
//! each other node may use an equal part of the rate.

use std::collections::VecDeque;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::store::HintKey;
use crate::version::Version;

use super::window::real_bytes;
use super::{Handoff, HintRoute};

#[derive(Debug, Default)]
pub(super) struct Throttle {
    /// The routes whose next batch waits for the throttle, in FIFO order, each with the hint after which that batch
    /// starts.
    waiting: VecDeque<(HintRoute, Option<HintKey>)>,
    /// Whether the throttle's timer is set.
    is_timer_set: bool,
    /// The earliest time at which the throttle allows the next batch.
    free_at: SimTime,
    /// The earliest time of the next batch to each receiver. Used instead of `free_at` if the throttle applies per
    /// receiver.
    free_at_by_receiver: Map<NodeId, SimTime>,
}

impl Throttle {
    /// Returns the earliest time of the next batch to `to`.
    pub(super) fn free_at_mut(&mut self, cx: &Context, to: NodeId) -> &mut SimTime {
        if shares_throttle(cx) { self.free_at_by_receiver.entry(to).or_default() } else { &mut self.free_at }
    }
}

impl Handoff {
    /// Returns the routes whose next batch waits for the throttle, or for room in a shared window.
    pub(super) fn queued_routes(&self) -> impl Iterator<Item = HintRoute> {
        self.throttle.waiting.iter().chain(&self.waiting_for_slots).map(|(route, _)| *route)
    }

    pub(super) fn is_queued(&self, route: HintRoute) -> bool {
        self.queued_routes().any(|queued| queued == route)
    }

    /// Returns whether the throttle forbids sending a batch to `to` now.
    pub(super) fn is_throttled(&self, now: SimTime, to: NodeId) -> bool {
        now < self.throttle.free_at_by_receiver.get(&to).copied().unwrap_or(self.throttle.free_at)
    }

    /// Sends a batch of hints and charges its bytes to the throttle, whether the receiver is the original owner or a
    /// new owner.
    #[expect(clippy::box_collection, reason = "messages box their hints to keep the enum of messages small")]
    pub(super) fn send(
        &mut self,
        cx: &mut Context,
        (to, op): (NodeId, OpId),
        batch: u32,
        hints: Box<Vec<(KeyId, Version)>>,
    ) {
        if let Some(rate) = rate(cx) {
            let bytes: u64 = hints.iter().map(|(key, version)| real_bytes(cx, *key, version)).sum();
            let free_at = self.throttle.free_at_mut(cx, to);
            let charge = (bytes as f64 / rate * 1e9) as u64;
            cx.stats.hints_charge_max = cx.stats.hints_charge_max.max(charge);
            *free_at = cx.now.max(*free_at) + Span(charge);
        }
        cx.out.send(Endpoint::node(to), op, 0, Message::Hints { batch, hints });
    }

    /// Queues the next batch of a route, and sets a timer for the time at which the throttle allows that batch.
    pub(super) fn queue(&mut self, cx: &mut Context, route: HintRoute, after: Option<HintKey>) {
        self.throttle.waiting.push_back((route, after));
        if shares_throttle(cx) {
            let free_at = self.throttle.free_at_by_receiver.get(&route.to).map_or(cx.now, |&time| time.max(cx.now));
            cx.out.set_background_timer(free_at.since(cx.now), BackgroundTimer::HintTurn(route.to));
        } else {
            self.set_throttle_timer(cx);
        }
    }

    /// Handles the timer of a per-receiver throttle: sends the first batch that is queued for `to`.
    pub(crate) fn on_receiver_throttle_timer(&mut self, cx: &mut Context, to: NodeId) {
        let index = self.throttle.waiting.iter().position(|(route, _)| route.to == to);
        let (route, after) =
            index.and_then(|index| self.throttle.waiting.remove(index)).expect("each timer has a queued batch");
        self.deliver(cx, route, after);
    }

    /// Sets the timer of the node-wide throttle if a batch is queued and the timer is not set yet.
    fn set_throttle_timer(&mut self, cx: &mut Context) {
        if !self.throttle.waiting.is_empty() && !std::mem::replace(&mut self.throttle.is_timer_set, true) {
            cx.out.set_background_timer(
                Span(self.throttle.free_at.0.saturating_sub(cx.now.0)),
                BackgroundTimer::HintBatch,
            );
        }
    }

    /// Handles the timer of the node-wide throttle: sends the first queued batch.
    pub(crate) fn on_throttle_timer(&mut self, cx: &mut Context) {
        self.throttle.is_timer_set = false;
        let (route, after) = self.throttle.waiting.pop_front().expect("the timer is set only while a batch is queued");
        self.deliver(cx, route, after);
        self.set_throttle_timer(cx);
    }
}

/// Shortens a batch to the bytes that the throttle allows in one second, but keeps at least one hint.
pub(super) fn limit_batch(cx: &mut Context, batch: &mut Vec<(HintKey, Version)>) {
    let Some(rate) = rate(cx) else { return };
    let mut bytes = 0.0;
    let fitting = batch.iter().take_while(|(hint_key, version)| {
        bytes += real_bytes(cx, hint_key.key, version) as f64;
        bytes <= rate
    });
    let count = fitting.count().max(1);
    batch.truncate(count);
}

/// Returns whether the throttle limits what one owner receives from all nodes, instead of what one node sends.
fn shares_throttle(cx: &Context) -> bool {
    cx.shared.config.hints.is_some_and(|hints| hints.throttle_is_shared)
}

/// Returns the rate at which this node may send hints, in bytes per second, or `None` without a throttle. The rate
/// covers all receivers together, or each receiver separately if the throttle is shared among the senders.
fn rate(cx: &mut Context) -> Option<f64> {
    let rate = cx.shared.config.hints?.throttle?;
    let is_shared = shares_throttle(cx) && !mutant::is(Mutant::SHARED_THROTTLE_UNDIVIDED);
    let senders = if is_shared { cx.placement().ring.members().len().saturating_sub(1) } else { 1 };
    Some(rate / senders.max(1) as f64)
}
