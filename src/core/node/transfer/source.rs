//! Handing ranges over (Dynamo §4.9): what this node offers to those who gain, and the streams of batches to
//! those who have confirmed it. One batch of a stream is on its way at a time; all streams of a node share its
//! throttle. When and for which change is the business of `transfer`.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::commons::Commons;
use crate::node::message::KEY_BYTES;
use crate::node::outputs::Wake;
use crate::node::transfer::Task;
use crate::node::transfer::message::{TransferMessage, send, send_as};
use crate::protocol::marks::Mark;
use crate::ring::{RingKind, Step};
use crate::store::Table;
use crate::version::{Siblings, Version};

/// A batch that is not acknowledged for so long is sent again.
const RESEND: Span = Span::from_ms(1_900);
/// The longest that a stream waits for an acknowledgement before it sends a batch again.
const PATIENCE_MAX: Span = Span::from_secs(16);
/// Times that a batch is sent before the stream is given up.
const SENDS_MAX: u16 = 8;

/// A batch that waits for its acknowledgement.
#[derive(Debug)]
struct Flight {
    keys: Vec<(KeyId, Siblings)>,
    hashes: Vec<u64>,
    done: Vec<SegmentId>,
    /// Names the batch, however often it is sent.
    op: OpId,
    /// When it was last sent, or the receiver reported that it is at work on it.
    news_at: SimTime,
    sends: u16,
}

/// What a batch takes from a stream: keys, and the segments that end with them.
#[derive(Debug)]
pub(super) struct Cut {
    pub keys: Vec<KeyId>,
    done: Vec<SegmentId>,
    bytes: u64,
}

/// Segments on their way from this node to one receiver.
#[derive(Debug)]
struct Stream {
    receiver: NodeId,
    /// The receiver's number of its request; 0 if it was not asked.
    request: u32,
    to: u128,
    segments: VecDeque<SegmentId>,
    /// Keys of the first segment that are still to be sent, once it was begun.
    keys: Option<VecDeque<KeyId>>,
    index: u32,
    /// Segments that end with the batch which is being read, while one is.
    reading: Option<Vec<SegmentId>>,
    flight: Option<Flight>,
    /// How long it waits for an acknowledgement.
    patience: Span,
}

impl Stream {
    fn new(receiver: NodeId, request: u32, to: u128, segments: Vec<SegmentId>) -> Stream {
        let segments = segments.into();
        let (keys, reading, flight) = (None, None, None);
        Stream { receiver, request, to, segments, keys, index: 0, reading, flight, patience: RESEND }
    }

    fn unfinished(&self) -> impl Iterator<Item = SegmentId> + '_ {
        let in_flight = self.flight.iter().flat_map(|flight| &flight.done);
        self.segments.iter().chain(self.reading.iter().flatten()).chain(in_flight).copied()
    }

    /// Takes the keys of the next batch, as many as fill it now.
    fn cut(&mut self, commons: &Commons, table: &Table) -> Cut {
        let mut cut = Cut { keys: Vec::new(), done: Vec::new(), bytes: 0 };
        while let Some(&segment) = self.segments.front() {
            let left = self.keys.get_or_insert_with(|| commons.keys.keys_of(segment).iter().copied().collect());
            while cut.bytes < commons.config.transfer.batch
                && let Some(key) = left.pop_front()
            {
                let held = table.get(key);
                if !held.is_empty() {
                    cut.bytes += wire_bytes(held);
                    cut.keys.push(key);
                }
            }
            if !left.is_empty() {
                if mutant::is(Mutant::M49) {
                    left.pop_front();
                }
                break;
            }
            cut.done.push(segment);
            self.segments.pop_front();
            self.keys = None;
        }
        cut
    }

    /// The receiver has stored a batch. Returns it if it is the one that is waited for.
    fn on_ack(&mut self, now: SimTime, index: u32) -> Option<Flight> {
        let flight = if self.index == index { self.flight.take()? } else { return None };
        self.index += 1;
        // Of a batch that was sent twice nobody knows which copy was acknowledged (Karn and Partridge 1987).
        if flight.sends == 1 {
            self.patience = Span((2 * now.since(flight.news_at).0).clamp(RESEND.0, PATIENCE_MAX.0));
        }
        Some(flight)
    }

    /// Whether the batch on its way has to be sent again. Then the next wait is twice as long: on a slow link every further
    /// copy would delay the acknowledgement even more.
    fn is_late(&mut self, now: SimTime) -> bool {
        let is_late = self.flight.as_ref().is_some_and(|flight| now.since(flight.news_at) >= self.patience);
        if is_late {
            self.patience = Span((2 * self.patience.0).min(PATIENCE_MAX.0));
        }
        is_late
    }
}

/// What this node hands over.
#[derive(Debug, Default)]
pub(super) struct Source {
    streams: BTreeMap<u32, Stream>,
    /// By segment that this node gives up: the hash of each key when a receiver acknowledged it.
    pub handed_over: Map<SegmentId, BTreeMap<KeyId, u64>>,
    /// When the throttle lets the next batch go.
    free_at: SimTime,
    /// Leftovers that an owner lacks and that wait for the throttle, with the round in which it asked.
    pub wanted: BTreeMap<(SegmentId, NodeId), (u32, Vec<KeyId>)>,
    /// The number of the timer that ends their wait.
    pub wanted_timer: Option<u32>,
}

/// What this node can send to whom for a change, and whether it gives it up: segments it holds that somebody gains and is
/// not ready with.
pub(super) fn offers(cx: &Context, step: &Step) -> BTreeMap<NodeId, Vec<(SegmentId, bool)>> {
    let mut offers: BTreeMap<NodeId, Vec<(SegmentId, bool)>> = BTreeMap::new();
    let Some(before) = step.before.as_ref().filter(|before| before.is_member(cx.id)) else { return offers };
    let is_ready = |node: NodeId| cx.commons.changes.is_ready(&cx.disk.view, step.to, node);
    let waiting: Vec<NodeId> =
        step.gainers.iter().copied().filter(|&gainer| gainer != cx.id && !is_ready(gainer)).collect();
    if waiting.is_empty() {
        return offers;
    }
    for m in &step.moves {
        if before.holds(cx.id, m.segment) && !cx.commons.keys.keys_of(m.segment).is_empty() {
            for &receiver in m.gainers.iter().filter(|gainer| waiting.binary_search(gainer).is_ok()) {
                offers.entry(receiver).or_default().push((m.segment, m.losers.contains(&cx.id)));
            }
        }
    }
    offers
}

/// What a key with these versions adds to a message.
fn wire_bytes(held: &[Version]) -> u64 {
    KEY_BYTES + held.iter().map(Version::wire_bytes).sum::<u64>()
}

/// The bytes a second that this node may send.
fn rate(cx: &Context) -> Option<f64> {
    cx.commons.config.transfer.throttle.map(|throttle| throttle / cx.hardware.stream_stretch)
}

impl Source {
    pub fn is_idle(&self) -> bool {
        self.streams.is_empty()
    }

    pub fn receivers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.streams.values().map(|stream| stream.receiver)
    }

    /// Another change is worked on.
    pub fn forget_streams(&mut self) {
        self.streams.clear();
    }

    /// A receiver's storage is at work on a batch.
    pub fn on_progress(&mut self, now: SimTime, op: OpId) {
        let flights = self.streams.values_mut().filter_map(|stream| stream.flight.as_mut());
        for flight in flights.filter(|flight| flight.op == op) {
            flight.news_at = now;
        }
    }

    /// Offers what is not on its way.
    pub fn offer(&self, cx: &mut Context, step: &Step) {
        let to = step.to;
        for (receiver, mut segments) in offers(cx, step) {
            let streams = self.streams.values().filter(|stream| stream.receiver == receiver);
            let mut on_the_way: Vec<SegmentId> = streams.flat_map(Stream::unfinished).collect();
            sort::ascending(&mut on_the_way);
            segments.retain(|(segment, _)| on_the_way.binary_search(segment).is_err());
            if !segments.is_empty() {
                send(cx, receiver, TransferMessage::Offer { to, segments });
            }
            if !on_the_way.is_empty() {
                send(cx, receiver, TransferMessage::OnTheWay { to, segments: on_the_way });
            }
        }
    }

    /// Tells the receivers whose streams wait for the throttle that this node is still there. Offers do that where
    /// transfers are confirmed.
    pub fn report_waits(&self, cx: &mut Context) {
        for (&number, stream) in &self.streams {
            if stream.reading.is_none() && stream.flight.is_none() {
                cx.report_progress(stream.receiver, OpId::background(cx.id, number));
            }
        }
    }

    /// Begins to send these segments, unless that request is being met already.
    pub fn begin(
        &mut self,
        cx: &mut Context,
        step: &Step,
        (receiver, request): (NodeId, u32),
        mut segments: Vec<SegmentId>,
    ) -> Option<Task> {
        let before = step.before.as_ref()?;
        if self.streams.values().any(|stream| stream.receiver == receiver && stream.request == request) {
            return None;
        }
        segments.retain(|&segment| before.holds(cx.id, segment));
        // A new request for what is on its way: the receiver has lost the beginning.
        self.streams.retain(|_, stream| {
            stream.receiver != receiver || !stream.unfinished().any(|segment| segments.contains(&segment))
        });
        if segments.is_empty() {
            return None;
        }
        // Dynamo §6.2: where ranges follow tokens, handing one over means to scan all that a node holds;
        // a partition is handed over as it is.
        cx.stats.scanned_keys += match cx.commons.layout.config().kind {
            RingKind::RandomTokens { .. } | RingKind::Tokens(_) | RingKind::Modulo => u64::from(cx.disk.table.len()),
            RingKind::RandomTokensOverPartitions { .. } | RingKind::EqualPartitions { .. } | RingKind::Owners(_) => {
                let keys = segments.iter().flat_map(|&segment| cx.commons.keys.keys_of(segment));
                keys.filter(|&&key| !cx.disk.table.get(key).is_empty()).count() as u64
            }
        };
        let number = cx.conversation().number();
        self.streams.insert(number, Stream::new(receiver, request, step.to, segments));
        self.go_on(cx, number)
    }

    /// Reads the next batch of a stream, if the throttle lets it.
    pub fn go_on(&mut self, cx: &mut Context, number: u32) -> Option<Task> {
        let stream = self.streams.get_mut(&number)?;
        if stream.reading.is_some() || stream.flight.is_some() {
            return None;
        }
        if cx.now < self.free_at {
            cx.out.wake(self.free_at - cx.now, Wake::TransferBatch(number));
            return None;
        }
        let cut = stream.cut(cx.commons, &cx.disk.table);
        if let Some(throttle) = rate(cx) {
            // Streams share the throttle: the place is taken before the batch is read.
            self.free_at = cx.now + Span((cut.bytes as f64 / throttle * 1e9) as u64);
        }
        stream.reading = Some(cut.done.clone());
        Some(Task::Read { receiver: stream.receiver, stream: number, cut })
    }

    /// Reads the next leftovers that an owner lacks, if the throttle lets it.
    pub fn next_wanted(&mut self, cx: &mut Context) -> Option<Task> {
        let next = self.wanted.first_entry().filter(|_| self.wanted_timer.is_none())?;
        // Where keys stand for bulk data the throttle is scaled down, but a late write stands only for itself.
        if let Some(throttle) = rate(cx).filter(|_| !cx.commons.config.moves_bulk) {
            if cx.now < self.free_at {
                let number = *self.wanted_timer.insert(cx.conversation().number());
                cx.out.wake(self.free_at - cx.now, Wake::TransferBatch(number));
                return None;
            }
            let bytes: u64 = next.get().1.iter().map(|&key| wire_bytes(cx.disk.table.get(key))).sum();
            self.free_at = cx.now + Span((bytes as f64 / throttle * 1e9) as u64);
        }
        let ((segment, owner), (round, keys)) = next.remove_entry();
        Some(Task::ReadLeftovers { owner, segment, round, keys })
    }

    /// A batch is read: what is held now is sent, not what was when its keys were chosen.
    pub fn on_read(&mut self, cx: &mut Context, number: u32, cut: Cut) {
        let op = cx.conversation();
        let Some(stream) = self.streams.get_mut(&number) else { return };
        let table = &cx.disk.table;
        let held = cut.keys.into_iter().map(|key| (key, Siblings::from(table.get(key))));
        let keys: Vec<(KeyId, Siblings)> = held.filter(|(_, held)| !held.is_empty()).collect();
        let hashes = keys.iter().map(|(key, _)| table.hash(*key)).collect();
        stream.reading = None;
        stream.flight = Some(Flight { keys, hashes, done: cut.done, op, news_at: cx.now, sends: 0 });
        self.send_flight(cx, number);
    }

    fn send_flight(&mut self, cx: &mut Context, number: u32) {
        let Some(stream) = self.streams.get_mut(&number) else { return };
        let Some(flight) = &mut stream.flight else { return };
        if flight.sends > 0 {
            cx.out.reach(Mark::BatchRetried);
        }
        let name = (flight.op, flight.sends);
        flight.sends += 1;
        flight.news_at = cx.now;
        let (to, index) = (stream.to, stream.index);
        let message =
            TransferMessage::Batch { to, stream: number, index, keys: flight.keys.clone(), done: flight.done.clone() };
        // The few keys of a batch that stands for bulk data have their place, and its header would count as bulk too.
        if let Some(throttle) = rate(cx).filter(|_| flight.sends > 1 || !cx.commons.config.moves_bulk) {
            // A batch that is sent again takes its time after those that others have reserved.
            let from = if flight.sends > 1 { cx.now.max(self.free_at) } else { cx.now };
            self.free_at = self.free_at.max(from + Span((message.bytes() as f64 / throttle * 1e9) as u64));
        }
        send_as(cx, name, stream.receiver, message);
    }

    /// Sends batches again that were not acknowledged in time. A stream whose batches never are is given up.
    pub fn resend(&mut self, cx: &mut Context) {
        let mut late = Vec::new();
        self.streams.retain(|&number, stream| {
            let is_late = stream.is_late(cx.now);
            late.extend(is_late.then_some(number));
            !is_late || stream.flight.as_ref().is_some_and(|flight| flight.sends < SENDS_MAX)
        });
        for number in late {
            self.send_flight(cx, number);
        }
    }

    /// A receiver has stored a batch.
    pub fn on_ack(&mut self, cx: &mut Context, step: &Step, from: NodeId, (number, index): (u32, u32)) -> Option<Task> {
        let stream = self.streams.get_mut(&number).filter(|stream| stream.receiver == from)?;
        let flight = stream.on_ack(cx.now, index)?;
        let is_over = stream.segments.is_empty();
        for ((key, _), hash) in flight.keys.iter().zip(flight.hashes) {
            let segment = cx.commons.keys.segment(*key);
            if step.after.as_ref().is_some_and(|ring| !ring.holds(cx.id, segment)) {
                let slot = self.handed_over.entry(segment).or_default().entry(*key).or_insert(hash);
                // Two receivers were given different versions: neither counts.
                if *slot != hash {
                    *slot = 0;
                }
            }
        }
        if is_over {
            self.streams.remove(&number);
            return None;
        }
        self.go_on(cx, number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + Span::from_ms(ms)
    }

    fn sent(stream: &mut Stream, now: SimTime, sends: u16) {
        let (keys, hashes, done) = (Vec::new(), Vec::new(), vec![SegmentId(3)]);
        stream.flight = Some(Flight { keys, hashes, done, op: OpId(1), news_at: now, sends });
    }

    #[test]
    fn a_stream_waits_twice_as_long_as_the_last_batch_took() {
        let mut stream = Stream::new(NodeId(1), 1, 7, vec![SegmentId(4)]);
        sent(&mut stream, at(0), 1);
        assert!(stream.unfinished().eq([SegmentId(4), SegmentId(3)]));
        assert!(stream.on_ack(at(3_000), 1).is_none(), "batch 0 is on its way");
        assert!(stream.on_ack(at(3_000), 0).is_some() && stream.on_ack(at(3_000), 0).is_none());
        sent(&mut stream, at(3_000), 1);
        assert!(!stream.is_late(at(8_999)) && stream.is_late(at(9_000)));
        assert!(!stream.is_late(at(14_999)) && stream.is_late(at(15_000)), "and then twice as long");
        sent(&mut stream, at(15_000), 2);
        assert!(stream.on_ack(at(15_001), 1).is_some());
        assert_eq!(stream.patience, PATIENCE_MAX, "an answer to one of two copies says nothing");
    }
}
