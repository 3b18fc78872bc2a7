//! Hinted handoff (Dynamo §4.6).
//!
//! A stand-in that accepts a write for an unreachable owner stores the write on disk as a hint, apart from its own data
//! (`store_hint`). The stand-in scans its hints periodically (`scan`), and sends them to each owner that has recovered
//! (`deliver`). A hint is deleted only after the owner has acknowledged it (`on_ack`).
//!
//! Hints that coordinators store (`request::hinting`) are delivered by this code too. Statistics are kept in
//! `bookkeeping`, and additions to the paper's rule are in these files:
//!
//! | file | subject |
//! |---|---|
//! | `eager` | delivery as soon as the owner recovers, without waiting for a scan |
//! | `redirect` | hints whose owner has left the ring |
//! | `readdress` | hints whose owner is still a member, but loses their key |
//! | `recovery` | a restarted owner that asks for its hints before it serves reads |
//! | `expiry` | the time to live of hints, and the hint window |
//! | `throttle` | the limit on the rate of delivery |
//! | `window` | how many hints Cassandra and ScyllaDB keep in flight |
//! | `buffer` | Cassandra's buffer of new hints |
//! | `hint_files` | Cassandra's dispatcher, which sends only closed hint files |
//! | `idleness` | Riak's handoff after a range has been idle |

mod bookkeeping;
pub(super) mod buffer;
mod eager;
mod expiry;
mod hint_files;
pub(super) mod idleness;
mod readdress;
pub(super) mod recovery;
mod redirect;
mod throttle;
mod window;

use std::collections::{BTreeMap, VecDeque};

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::context::PeriodicTask;
use crate::node::members::heartbeat;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::Deliver;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::store::{Added, HintKey};
use crate::version::Version;

use readdress::{is_readdressed, sender_may_readdress};
use redirect::has_left;
use throttle::Throttle;

pub(super) use bookkeeping::HintSource;
pub(super) use redirect::on_offer;

/// How long the sender of a batch waits for an acknowledgement or a progress report. After this time the next scan may
/// send the hints again.
const ACK_TIMEOUT: Span = Span::from_secs(1);

/// The owner for which hints were stored, and the node to which they are sent. The two nodes differ only if the owner
/// has left the ring, or loses a hint's key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct HintRoute {
    owner: NodeId,
    to: NodeId,
}

/// A batch of hints that has been sent and is not acknowledged yet.
#[derive(Debug)]
struct Batch {
    route: HintRoute,
    hints: Vec<HintKey>,
    /// The bytes of the real hints that the batch represents.
    bytes: u64,
    sent_at: SimTime,
    /// When the batch has passed the bandwidth limits. It cannot time out earlier, or its copies would fill a slow link.
    departs_at: SimTime,
    /// The last hint of this batch. The route's next batch starts after that hint.
    last: HintKey,
    /// When the batch was sent, or when its receiver last reported progress.
    last_heard_at: SimTime,
    /// Whether the batch has timed out, so that its hints may be sent again. The batch is still remembered, because on
    /// a slow link the acknowledgement can arrive after the timeout.
    is_late: bool,
}

/// A node's hint deliveries in progress. A crash loses this state, but not the hints, which are on disk.
#[derive(Debug, Default)]
pub(super) struct Handoff {
    /// The unacknowledged batches, by batch number.
    batches: BTreeMap<u32, Batch>,
    throttle: Throttle,
    /// The routes that wait for room in a window that all owners share, in FIFO order, each with the hint after which
    /// its next batch starts.
    waiting_for_slots: VecDeque<(HintRoute, Option<HintKey>)>,
    /// For each owner, the sequence number below which its hints are in a closed hint file and may be sent. Used only
    /// with [`Deliver::SecondScan`].
    closed: Map<NodeId, u64>,
    /// For each hint whose owner has left the ring, the new owners of its key that have acknowledged the hint.
    acked_by: Map<HintKey, SmallVec<NodeId, 3>>,
    /// The restarted owners that have asked for their hints, each with the operation and number of its latest request.
    callers: Map<NodeId, (OpId, u32)>,
}

impl Context<'_> {
    /// Stores a version as a hint for `owner`, unless the hint window has passed or the hint store is full.
    pub(super) fn store_hint(&mut self, owner: NodeId, key: KeyId, version: &Version, source: HintSource) -> Added {
        if self.is_past_hint_window(owner) {
            self.count_hint_past_window(owner, key, version, source);
            return Added::Dropped;
        }
        self.prepare_for_hint(key, version);
        let added = self.disk.hints.add(owner, key, version, self.disk.scheme, self.now);
        self.count_hint(owner, key, version, source, added);
        added
    }
}

impl Handoff {
    /// Schedules the first scan when the process starts.
    pub(super) fn start(&mut self, cx: &mut Context) {
        let Some(config) = cx.shared.config.hints else { return };
        let restarts_dispatcher = config.deliver == Deliver::SecondScan && cx.disk.incarnation > 0;
        if restarts_dispatcher {
            self.load_hint_files(cx);
        }
        if let Some(period) = config.scan_every {
            // Cassandra's first scan is one period after the start (`HintsService.startDispatch`).
            let delay = if restarts_dispatcher { period } else { cx.initial_offset(PeriodicTask::HintScan, period) };
            cx.out.set_background_timer(delay, BackgroundTimer::HintScan);
        }
    }

    /// Runs the periodic scan of the stored hints, and schedules the next scan.
    pub(super) fn on_scan_timer(&mut self, cx: &mut Context) {
        self.scan(cx);
        let period = cx.shared.config.hints.and_then(|hints| hints.scan_every);
        cx.out.set_background_timer(period.expect("only periodic scans have a timer"), BackgroundTimer::HintScan);
    }

    /// Drops expired hints, and sends the other hints to the owners that this node believes to be up.
    pub(super) fn scan(&mut self, cx: &mut Context) {
        let Some(config) = cx.shared.config.hints else { return };
        expiry::expire(cx);
        let hints = &cx.disk.hints;
        self.acked_by.retain(|hint_key| hints.get(*hint_key).is_some());
        for owner in cx.disk.hints.owners() {
            if config.deliver == Deliver::SecondScan {
                self.dispatch_hint_files(cx, owner);
            } else {
                self.hand_over(cx, owner);
            }
        }
    }

    /// Starts to send the hints of `owner`: to the owner unless it is suspected, or to the new owners if it has left
    /// the ring.
    fn hand_over(&mut self, cx: &mut Context, owner: NodeId) {
        if has_left(cx, owner) {
            if cx.shared.config.membership.redirects_hints {
                self.redirect(cx, owner)
            } else {
                expiry::expire_all_for(cx, owner)
            }
        } else if cx.trusts(owner) {
            self.deliver(cx, HintRoute { owner, to: owner }, None);
            if sender_may_readdress(cx) {
                self.redirect(cx, owner);
            }
        }
    }

    /// Sends as many batches of hints on a route as its window allows, starting after the hint `after`.
    fn deliver(&mut self, cx: &mut Context, route: HintRoute, mut after: Option<HintKey>) {
        while !self.is_queued(route) && self.has_room(cx, route, after.is_none()) {
            let in_flight = self.batches.values().filter(|batch| batch.route == route && !batch.is_late);
            after = after.max(in_flight.map(|batch| batch.last).max());
            if self.is_throttled(cx.now, route.to) {
                return self.queue(cx, route, after);
            }
            if self.free_slots(cx) == Some(0) {
                return self.waiting_for_slots.push_back((route, after));
            }
            if !self.send_batch(cx, route, after) || window::page_size(cx, route).is_none() {
                return;
            }
        }
    }

    /// Sends the next batch of a route. Returns false if no hint is due.
    fn send_batch(&mut self, cx: &mut Context, route: HintRoute, after: Option<HintKey>) -> bool {
        expiry::expire_before_sending(cx);
        let batch = self.next_batch(cx, route, after);
        let Some(&(last, _)) = batch.last() else { return false };
        let bytes = batch.iter().map(|(hint_key, version)| window::real_bytes(cx, hint_key.key, version)).sum();
        let HintRoute { owner, to } = route;
        let op = cx.next_background_op();
        // Batch numbers come from a counter on disk, so they are unique across crashes. Otherwise an acknowledgement
        // meant for an earlier incarnation could delete the hints of another batch.
        let batch_number = cx.disk.background_op_count;
        let (sent, hints): (Vec<HintKey>, Vec<(KeyId, Version)>) =
            batch.into_iter().map(|(hint_key, version)| (hint_key, (hint_key.key, version))).unzip();
        cx.out.report(|| NodeEvent::HintsSent { owner, to, hints: hints.clone() });
        if mutant::is(Mutant::DELETES_HINTS_WHEN_SENT) {
            for &hint in &sent {
                cx.disk.hints.remove(hint);
            }
            cx.update_hint_gauges();
        }
        let hints = Box::new(hints);
        // A new delivery supersedes the route's timed-out batches, so that they do not accumulate.
        if self.batches.values().all(|other| other.route != route || other.is_late) {
            self.batches.retain(|_, other| other.route != route);
        }
        let batch = Batch {
            route,
            hints: sent,
            bytes,
            sent_at: cx.now,
            departs_at: cx.now,
            last,
            last_heard_at: cx.now,
            is_late: false,
        };
        self.batches.insert(batch_number, batch);
        cx.out.set_background_timer(ACK_TIMEOUT, BackgroundTimer::HintRetry(batch_number));
        if to == owner {
            self.send(cx, (to, op), batch_number, hints);
        } else {
            self.offer(cx, (to, op), batch_number, hints);
        }
        true
    }

    /// Returns whether a batch of the hints for `owner` is in flight or waits for its turn.
    pub(super) fn is_sending(&self, owner: NodeId) -> bool {
        self.queued_routes().any(|route| route.owner == owner)
            || self.batches.values().any(|batch| batch.route.owner == owner && !batch.is_late)
    }

    /// Selects the hints for the next batch of a route. The batch is empty if no hint is due.
    fn next_batch(&self, cx: &mut Context, route: HintRoute, after: Option<HintKey>) -> Vec<(HintKey, Version)> {
        let placement = cx.placement();
        // An owner that has asked for its hints gets all of them, without the delays of Cassandra and Riak.
        let is_requested = self.callers.contains_key(&route.owner);
        let sendable_below = if is_requested { u64::MAX } else { self.sendable_watermark(cx, route.owner) };
        let mut batch = cx.disk.hints.batch(route.owner, after, window::max_batch_len(cx), |hint_key| {
            let is_due = hint_key.seq < sendable_below
                && (is_requested || cx.is_range_idle(cx.shared.keys.segment(hint_key.key)));
            is_due && self.takes_route(cx, &placement, hint_key, route)
        });
        throttle::limit_batch(cx, &mut batch);
        self.fit_into_window(cx, route, &mut batch);
        batch
    }

    /// Handles the acknowledgement of a batch: deletes the delivered hints, and continues with the route's next batch.
    pub(super) fn on_ack(&mut self, cx: &mut Context, batch_number: u32) {
        if self.batches.get(&batch_number).is_some_and(|batch| self.is_page_lost(cx, batch.route)) {
            return;
        }
        // The acknowledgement may be a duplicate, or its batch was superseded or forgotten in a crash.
        let Some(batch) = self.batches.remove(&batch_number) else { return };
        self.pace_sampled_hints(cx, &batch);
        let Batch { route, hints, last, .. } = batch;
        let hints = if mutant::is(Mutant::DELETES_HINTS_BEYOND_BATCH) {
            cx.disk
                .hints
                .of_owner(route.owner)
                .map(|(hint_key, _)| *hint_key)
                .filter(|hint_key| *hint_key <= last)
                .collect()
        } else {
            hints
        };
        for hint_key in hints {
            self.delete_if_delivered(cx, hint_key, Some(route.to));
        }
        cx.update_hint_gauges();
        self.fill_free_slots(cx);
        if route.to == cx.id {
            // Local storage may acknowledge synchronously, so the next batch is queued to avoid recursion.
            self.queue(cx, route, Some(last));
        } else {
            self.deliver(cx, route, Some(last));
        }
        self.notify_if_drained(cx, route.owner);
    }

    /// Deletes a hint if its owner has stored it or, if the hint is redirected, all new owners have. `acked_by` is
    /// the node that has just acknowledged the hint, or `None` to check again after the owners may have changed.
    fn delete_if_delivered(&mut self, cx: &mut Context, hint_key: HintKey, acked_by: Option<NodeId>) {
        let placement = cx.placement();
        let redirected = acked_by != Some(hint_key.owner) || is_readdressed(cx, &placement, &hint_key);
        if redirected && !self.record_new_owner_ack(cx, hint_key, acked_by) {
            return;
        }
        self.acked_by.remove(&hint_key);
        // The hint may have expired, or been replaced or wiped, since it was sent.
        if let Some(hint) = cx.disk.hints.get(hint_key) {
            let version = hint.version.clone();
            cx.stats.record_hint_age(Some(hint.created_at), cx.now);
            cx.disk.hints.remove(hint_key);
            cx.stats.hints_delivered += cx.disk.hints.weight(hint_key.key);
            cx.out.report(|| NodeEvent::HintDelivered {
                owner: hint_key.owner,
                key: hint_key.key,
                redirected,
                version,
            });
        }
    }

    /// Restarts the timeout of a batch, because its receiver has reported that it is still storing the batch.
    pub(super) fn on_progress(&mut self, now: SimTime, op: OpId) {
        // The report may be late, or be about a batch of a range transfer.
        if let Some(batch) = self.batches.get_mut(&op.number()) {
            batch.last_heard_at = now;
        }
    }

    pub(super) fn set_departure(&mut self, batch_number: u32, departs_at: SimTime) {
        // The step that sent the batch may also have superseded it.
        if let Some(batch) = self.batches.get_mut(&batch_number) {
            batch.departs_at = departs_at;
        }
    }

    pub(super) fn departure(&self, batch_number: u32) -> Option<SimTime> {
        self.batches.get(&batch_number).map(|batch| batch.departs_at)
    }

    /// Checks a batch for a timeout. The hints of a timed-out batch wait for the next scan, and the failure detector is
    /// notified.
    pub(super) fn on_retry_timer(&mut self, cx: &mut Context, batch_number: u32) {
        // An acknowledgement does not cancel the timer of its batch.
        let Some(batch) = self.batches.get_mut(&batch_number) else { return };
        let due = batch.last_heard_at.max(batch.departs_at) + ACK_TIMEOUT;
        if cx.now < due {
            cx.out.set_background_timer(due - cx.now, BackgroundTimer::HintRetry(batch_number));
        } else if !batch.is_late {
            batch.is_late = true;
            let to = batch.route.to;
            cx.out.reach(CoveragePoint::HintsRetried);
            heartbeat::on_peer_timeout(cx, to);
            self.fill_free_slots(cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::message::Message;
    use crate::node::outputs::Output;
    use crate::node::testing::{TestCluster, config};
    use crate::version::Value;

    #[test]
    fn hint_is_deleted_only_after_owner_acks() {
        let mut cluster = TestCluster::new(config(2), 3, 3);
        let key = cluster.add_keys(1)[0];
        let version = cluster.version(1, &[], Value::Blob(1));
        let mut handoff = Handoff::default();
        cluster.with_context(2, |cx| cx.store_hint(NodeId(0), key, &version, HintSource::Write));
        let sent = cluster.outputs(2, |cx| handoff.on_hint_request(cx, NodeId(0), OpId(7), 5));
        let [Output::Send { message: Message::Hints { batch, hints }, .. }, ..] = &sent[..] else { panic!("{sent:?}") };
        assert_eq!((hints.len(), cluster.nodes[2].hints().len()), (1, 1));
        assert!(
            cluster.outputs(2, |cx| handoff.on_ack(cx, batch + 1)).is_empty(),
            "an ack of another batch is ignored"
        );
        let response = cluster.outputs(2, |cx| handoff.on_ack(cx, *batch));
        assert!(matches!(response[..], [Output::Send { message: Message::NoHints { call: 5 }, .. }]), "{response:?}");
        assert!(cluster.nodes[2].hints().is_empty());
    }
}
