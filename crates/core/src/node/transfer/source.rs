//! The sending end of range transfers (Dynamo §4.9): offers segments to pending replicas, and streams batches to those
//! that confirm. Each stream has one batch in flight at a time, and all streams of a node share its throttle.
//! `transfer` decides when to do so, and for which membership change.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::KEY_BYTES;
use crate::node::outputs::BackgroundTimer;
use crate::node::shared::Shared;
use crate::node::transfer::Task;
use crate::node::transfer::message::{TransferMessage, send, send_with_id};
use crate::node::transfer::reclaim;
use crate::protocol::coverage::CoveragePoint;
use crate::ring::{RingKind, RingTransition};
use crate::store::Table;
use crate::version::{Siblings, Version};

/// The initial and minimum timeout after which an unacknowledged batch is sent again.
const RESEND_AFTER_MIN: Span = Span::from_ms(1_900);
/// The longest that a stream waits for an acknowledgement before it sends a batch again.
const RESEND_AFTER_MAX: Span = Span::from_secs(16);
/// How many times a batch is sent before its stream is abandoned.
const SENDS_MAX: u16 = 8;

/// A batch that waits for its acknowledgement.
#[derive(Debug)]
struct InFlightBatch {
    keys: Vec<(KeyId, Siblings)>,
    hashes: Vec<u64>,
    done: Vec<SegmentId>,
    /// The operation id of the batch, which all its retransmissions share.
    op: OpId,
    /// When the batch was last sent, or the receiver last reported progress on it. The resend timeout runs from then.
    last_activity_at: SimTime,
    sends: u16,
}

/// The keys chosen for the next batch of a stream, and the segments that this batch completes.
#[derive(Debug)]
pub(super) struct BatchPlan {
    pub keys: Vec<KeyId>,
    done: Vec<SegmentId>,
    bytes: u64,
}

/// Segments on their way from this node to one receiver.
#[derive(Debug)]
struct Stream {
    receiver: NodeId,
    /// The number of the confirmation by which the receiver requested this stream, or 0 if the stream is sent unasked.
    request: u32,
    to: u128,
    segments: VecDeque<SegmentId>,
    /// The keys of the first of `segments` that remain to be sent. `None` until that segment is started.
    keys: Option<VecDeque<KeyId>>,
    index: u32,
    /// While storage reads a batch, the segments that this batch completes. `None` if no read is in progress.
    reading: Option<Vec<SegmentId>>,
    flight: Option<InFlightBatch>,
    /// How long the stream waits for an acknowledgement before it sends the batch again.
    resend_after: Span,
}

impl Stream {
    fn new(receiver: NodeId, request: u32, to: u128, segments: Vec<SegmentId>) -> Stream {
        let segments = segments.into();
        Stream {
            receiver,
            request,
            to,
            segments,
            keys: None,
            index: 0,
            reading: None,
            flight: None,
            resend_after: RESEND_AFTER_MIN,
        }
    }

    fn unfinished(&self) -> impl Iterator<Item = SegmentId> + '_ {
        let in_flight = self.flight.iter().flat_map(|flight| &flight.done);
        self.segments.iter().chain(self.reading.iter().flatten()).chain(in_flight).copied()
    }

    /// Takes keys from the front of the stream until their current sizes fill one batch.
    fn plan_batch(&mut self, shared: &Shared, table: &Table) -> BatchPlan {
        let mut plan = BatchPlan { keys: Vec::new(), done: Vec::new(), bytes: 0 };
        while let Some(&segment) = self.segments.front() {
            let remaining = self.keys.get_or_insert_with(|| shared.keys.keys_of(segment).iter().copied().collect());
            while plan.bytes < shared.config.transfer.batch
                && let Some(key) = remaining.pop_front()
            {
                let versions = table.get(key);
                if !versions.is_empty() {
                    plan.bytes += wire_bytes(versions);
                    plan.keys.push(key);
                }
            }
            if !remaining.is_empty() {
                if mutant::is(Mutant::SKIPS_KEY_AFTER_BATCH) {
                    remaining.pop_front();
                }
                break;
            }
            plan.done.push(segment);
            self.segments.pop_front();
            self.keys = None;
        }
        plan
    }

    /// Handles the acknowledgement of batch `index`, and adapts the resend timeout. Returns the batch, or `None` if
    /// that batch is not in flight.
    fn on_ack(&mut self, now: SimTime, index: u32) -> Option<InFlightBatch> {
        let flight = if self.index == index { self.flight.take()? } else { return None };
        self.index += 1;
        // A resent batch gives no round-trip sample, since either copy may have been acknowledged (Karn and Partridge
        // 1987).
        if flight.sends == 1 {
            self.resend_after =
                Span((2 * now.since(flight.last_activity_at).0).clamp(RESEND_AFTER_MIN.0, RESEND_AFTER_MAX.0));
        }
        Some(flight)
    }

    /// Returns whether the batch in flight has timed out and must be sent again. If so, the timeout is doubled, because
    /// on a slow link every further copy would delay the acknowledgement even more.
    fn is_late(&mut self, now: SimTime) -> bool {
        let is_late =
            self.flight.as_ref().is_some_and(|flight| now.since(flight.last_activity_at) >= self.resend_after);
        if is_late {
            self.resend_after = Span((2 * self.resend_after.0).min(RESEND_AFTER_MAX.0));
        }
        is_late
    }
}

/// The state of this node as a source of range transfers: its outgoing streams and their throttle.
#[derive(Debug, Default)]
pub(super) struct Source {
    streams: BTreeMap<u32, Stream>,
    /// For each segment that this node loses, the hash of each key as a receiver acknowledged it. A key that still has
    /// this hash is safe to drop.
    pub handed_over: Map<SegmentId, BTreeMap<KeyId, u64>>,
    /// The earliest time at which the throttle allows the next batch.
    free_at: SimTime,
    /// Leftover keys that owners have requested and that wait for the throttle, by segment and owner, with the round of
    /// each request.
    pub requested_leftovers: BTreeMap<(SegmentId, NodeId), (u32, Vec<KeyId>)>,
    /// The id of the throttle timer after which the keys in `requested_leftovers` are sent, if that timer is set.
    pub leftover_timer: Option<u32>,
}

/// Lists the segments that this node can stream for `step`, by pending replica. Replicas that are already ready are
/// left out. Each segment's flag is whether this node loses ownership of it.
pub(super) fn offers(cx: &mut Context, step: &RingTransition) -> BTreeMap<NodeId, Vec<(SegmentId, bool)>> {
    let mut offers: BTreeMap<NodeId, Vec<(SegmentId, bool)>> = BTreeMap::new();
    let Some(before) = step.before.as_ref().filter(|before| before.is_member(cx.id)) else { return offers };
    let is_ready = |node: NodeId| cx.shared.changes.is_ready(&cx.disk.view, step.to, node);
    let waiting: Vec<NodeId> =
        cx.shared.receivers(step).into_iter().filter(|&replica| replica != cx.id && !is_ready(replica)).collect();
    if waiting.is_empty() {
        return offers;
    }
    let placement = cx.placement();
    for moved in &step.moves {
        if before.holds(cx.id, moved.segment)
            && !cx.shared.keys.keys_of(moved.segment).is_empty()
            && !reclaim::lacks_keys(cx, &placement, moved.segment)
        {
            for &receiver in
                cx.shared.receivers_of(step, moved).iter().filter(|replica| waiting.binary_search(replica).is_ok())
            {
                offers.entry(receiver).or_default().push((moved.segment, moved.losers.contains(&cx.id)));
            }
        }
    }
    offers
}

/// Returns the size on the wire of one key with its `versions`, in bytes.
fn wire_bytes(versions: &[Version]) -> u64 {
    KEY_BYTES + versions.iter().map(Version::wire_bytes).sum::<u64>()
}

/// Returns the rate at which this node may stream, in bytes per second. `None` means no throttle.
fn rate(cx: &Context) -> Option<f64> {
    cx.shared.config.transfer.throttle.map(|throttle| throttle / cx.hardware.stream_stretch)
}

impl Source {
    pub(super) fn is_idle(&self) -> bool {
        self.streams.is_empty()
    }

    pub(super) fn receivers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.streams.values().map(|stream| stream.receiver)
    }

    /// Abandons all outgoing streams, because their membership change is no longer the current one.
    pub(super) fn abort_streams(&mut self) {
        self.streams.clear();
    }

    /// Restarts the resend timeout of the batch `op`, which its receiver is still storing.
    pub(super) fn on_progress(&mut self, now: SimTime, op: OpId) {
        let flights = self.streams.values_mut().filter_map(|stream| stream.flight.as_mut());
        for flight in flights.filter(|flight| flight.op == op) {
            flight.last_activity_at = now;
        }
    }

    /// Offers each pending replica the segments that are not being streamed to it, and reports the others as still on
    /// their way.
    pub(super) fn offer(&self, cx: &mut Context, step: &RingTransition) {
        let to = step.to;
        for (receiver, mut segments) in offers(cx, step) {
            let streams = self.streams.values().filter(|stream| stream.receiver == receiver);
            let mut on_the_way: Vec<SegmentId> = streams.flat_map(Stream::unfinished).collect();
            on_the_way.sort();
            segments.retain(|(segment, _)| on_the_way.binary_search(segment).is_err());
            if !segments.is_empty() {
                send(cx, receiver, TransferMessage::Offer { to, segments });
            }
            if !on_the_way.is_empty() {
                send(cx, receiver, TransferMessage::OnTheWay { to, segments: on_the_way });
            }
        }
    }

    /// Sends a progress report to each receiver whose stream waits for the throttle, so that the receiver does not
    /// replace this source. If transfers are confirmed, `offer` does this instead.
    pub(super) fn report_throttled_streams(&self, cx: &mut Context) {
        for (&stream_id, stream) in &self.streams {
            if stream.reading.is_none() && stream.flight.is_none() {
                cx.report_progress(stream.receiver, OpId::background(cx.id, stream_id));
            }
        }
    }

    /// Opens a stream of `segments` to `receiver`, unless one exists for that request. Returns the storage task that
    /// reads the first batch, if the throttle allows it.
    pub(super) fn open_stream(
        &mut self,
        cx: &mut Context,
        step: &RingTransition,
        (receiver, request): (NodeId, u32),
        mut segments: Vec<SegmentId>,
    ) -> Option<Task> {
        // Without a ring before the step, this node has owned nothing that it could send.
        let before = step.before.as_ref()?;
        if self.streams.values().any(|stream| stream.receiver == receiver && stream.request == request) {
            return None;
        }
        segments.retain(|&segment| before.holds(cx.id, segment));
        // A new request for segments that are already streaming means that the receiver has lost the start of the old
        // stream, so that stream is dropped.
        self.streams.retain(|_, stream| {
            stream.receiver != receiver || !stream.unfinished().any(|segment| segments.contains(&segment))
        });
        if segments.is_empty() {
            return None;
        }
        // If tokens define the ranges, handing one over takes a scan of all the node's keys. A fixed partition is
        // handed over as a whole, without that scan (Dynamo §6.2).
        cx.stats.scanned_keys += match cx.shared.layout.config().kind {
            RingKind::RandomTokens { .. } | RingKind::Tokens(_) | RingKind::Modulo => u64::from(cx.disk.table.len()),
            RingKind::RandomTokensOverPartitions { .. } | RingKind::EqualPartitions { .. } | RingKind::Owners(_) => {
                let keys = segments.iter().flat_map(|&segment| cx.shared.keys.keys_of(segment));
                keys.filter(|&&key| !cx.disk.table.get(key).is_empty()).count() as u64
            }
        };
        let stream_id = cx.next_background_op().number();
        self.streams.insert(stream_id, Stream::new(receiver, request, step.to, segments));
        self.resume(cx, stream_id)
    }

    /// Returns the storage task that reads the next batch of stream `stream_id`. Returns `None` if the stream is busy,
    /// or must wait for the throttle, in which case a timer is set.
    pub(super) fn resume(&mut self, cx: &mut Context, stream_id: u32) -> Option<Task> {
        // The stream may have been dropped while it waited for the throttle.
        let stream = self.streams.get_mut(&stream_id)?;
        if stream.reading.is_some() || stream.flight.is_some() {
            return None;
        }
        if cx.now < self.free_at {
            cx.out.set_background_timer(self.free_at - cx.now, BackgroundTimer::TransferBatch(stream_id));
            return None;
        }
        let plan = stream.plan_batch(cx.shared, &cx.disk.table);
        if let Some(throttle) = rate(cx) {
            // All streams share the throttle, so the batch reserves its time before it is read.
            let charge = (plan.bytes as f64 / throttle * 1e9) as u64;
            cx.stats.transfer_charge_max = cx.stats.transfer_charge_max.max(charge);
            self.free_at = cx.now + Span(charge);
        }
        stream.reading = Some(plan.done.clone());
        Some(Task::Read { receiver: stream.receiver, stream: stream_id, plan })
    }

    /// Returns the storage task that reads the next leftover keys that an owner has requested, if the throttle allows
    /// it.
    pub(super) fn next_leftover_task(&mut self, cx: &mut Context) -> Option<Task> {
        let next = self.requested_leftovers.first_entry()?;
        if self.leftover_timer.is_some() {
            return None;
        }
        // If keys represent bulk data, the throttle is scaled down. A late write represents only itself, so leftovers
        // then bypass the throttle.
        if let Some(throttle) = rate(cx)
            && !cx.shared.config.moves_bulk
        {
            if cx.now < self.free_at {
                let timer_id = *self.leftover_timer.insert(cx.next_background_op().number());
                cx.out.set_background_timer(self.free_at - cx.now, BackgroundTimer::TransferBatch(timer_id));
                return None;
            }
            let bytes: u64 = next.get().1.iter().map(|&key| wire_bytes(cx.disk.table.get(key))).sum();
            self.free_at = cx.now + Span((bytes as f64 / throttle * 1e9) as u64);
        }
        let ((segment, owner), (round, keys)) = next.remove_entry();
        Some(Task::ReadLeftovers { owner, segment, round, keys })
    }

    /// Sends a batch that storage has finished reading. The batch carries the keys' current versions, which may have
    /// changed since the keys were chosen.
    pub(super) fn on_read(&mut self, cx: &mut Context, stream_id: u32, plan: BatchPlan) {
        let op = cx.next_background_op();
        // A new request or another membership change may have dropped the stream during the read.
        let Some(stream) = self.streams.get_mut(&stream_id) else { return };
        let table = &cx.disk.table;
        let entries = plan.keys.into_iter().map(|key| (key, Siblings::from(table.get(key))));
        let keys: Vec<(KeyId, Siblings)> = entries.filter(|(_, siblings)| !siblings.is_empty()).collect();
        let hashes = keys.iter().map(|(key, _)| table.hash(*key)).collect();
        stream.reading = None;
        stream.flight = Some(InFlightBatch { keys, hashes, done: plan.done, op, last_activity_at: cx.now, sends: 0 });
        self.send_batch(cx, stream_id);
    }

    fn send_batch(&mut self, cx: &mut Context, stream_id: u32) {
        // `resend` also calls this for timed-out streams that it has just abandoned.
        let Some(stream) = self.streams.get_mut(&stream_id) else { return };
        let flight = stream.flight.as_mut().expect("the batch has been read and is not acknowledged");
        if flight.sends > 0 {
            cx.out.reach(CoveragePoint::BatchRetried);
        }
        let send_id = (flight.op, flight.sends);
        flight.sends += 1;
        flight.last_activity_at = cx.now;
        let to = stream.to;
        let index = stream.index;
        let message = TransferMessage::Batch {
            to,
            stream: stream_id,
            index,
            keys: flight.keys.clone(),
            done: flight.done.clone(),
        };
        // The first send of a batch that represents bulk data is not charged again: its few keys have reserved their
        // time already, and the scaled throttle would count the header as bulk data too.
        if let Some(throttle) = rate(cx)
            && (flight.sends > 1 || !cx.shared.config.moves_bulk)
        {
            // A retransmission is charged to the throttle after the time that other batches have reserved.
            let from = if flight.sends > 1 { cx.now.max(self.free_at) } else { cx.now };
            self.free_at = self.free_at.max(from + Span((message.bytes() as f64 / throttle * 1e9) as u64));
        }
        send_with_id(cx, send_id, stream.receiver, message);
    }

    /// Resends batches that were not acknowledged in time. A stream is abandoned after `SENDS_MAX` sends of one batch.
    pub(super) fn resend(&mut self, cx: &mut Context) {
        let mut late = Vec::new();
        self.streams.retain(|&stream_id, stream| {
            let is_late = stream.is_late(cx.now);
            if is_late {
                late.push(stream_id);
            }
            !is_late || stream.flight.as_ref().is_some_and(|flight| flight.sends < SENDS_MAX)
        });
        for stream_id in late {
            self.send_batch(cx, stream_id);
        }
    }

    /// Handles a receiver's acknowledgement of a batch, and records its keys as handed over. Returns the storage task
    /// that reads the next batch, if one may start.
    pub(super) fn on_ack(
        &mut self,
        cx: &mut Context,
        step: &RingTransition,
        from: NodeId,
        (stream_id, index): (u32, u32),
    ) -> Option<Task> {
        // A late or duplicate acknowledgement finds its stream gone, or its batch no longer in flight.
        let stream = self.streams.get_mut(&stream_id).filter(|stream| stream.receiver == from)?;
        let flight = stream.on_ack(cx.now, index)?;
        let is_finished = stream.segments.is_empty();
        for ((key, _), hash) in flight.keys.iter().zip(flight.hashes) {
            let segment = cx.shared.keys.segment(*key);
            if step.after.as_ref().is_some_and(|ring| !ring.holds(cx.id, segment)) {
                let slot = self.handed_over.entry(segment).or_default().entry(*key).or_insert(hash);
                // Two receivers got different versions of the key, so it must not count as handed over.
                if *slot != hash {
                    *slot = 0;
                }
            }
        }
        if is_finished {
            self.streams.remove(&stream_id);
            return None;
        }
        self.resume(cx, stream_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + Span::from_ms(ms)
    }

    fn set_in_flight(stream: &mut Stream, now: SimTime, sends: u16) {
        let (keys, hashes, done) = (Vec::new(), Vec::new(), vec![SegmentId(3)]);
        stream.flight = Some(InFlightBatch { keys, hashes, done, op: OpId(1), last_activity_at: now, sends });
    }

    #[test]
    fn resend_timeout_is_twice_last_round_trip() {
        let mut stream = Stream::new(NodeId(1), 1, 7, vec![SegmentId(4)]);
        set_in_flight(&mut stream, at(0), 1);
        assert!(stream.unfinished().eq([SegmentId(4), SegmentId(3)]));
        assert!(stream.on_ack(at(3_000), 1).is_none(), "batch 0 is still in flight");
        assert!(stream.on_ack(at(3_000), 0).is_some() && stream.on_ack(at(3_000), 0).is_none());
        set_in_flight(&mut stream, at(3_000), 1);
        assert!(!stream.is_late(at(8_999)) && stream.is_late(at(9_000)));
        assert!(!stream.is_late(at(14_999)) && stream.is_late(at(15_000)), "the timeout doubles");
        set_in_flight(&mut stream, at(15_000), 2);
        assert!(stream.on_ack(at(15_001), 1).is_some());
        assert_eq!(stream.resend_after, RESEND_AFTER_MAX, "the ack of a resent batch gives no round-trip sample");
    }
}
