//! Taking ranges over (Dynamo §4.9): whom this node confirms as the source of each segment it gains, how it
//! stores what comes, and when all is there. When and for which change is the business of `transfer`.

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::siblings_bytes;
use crate::node::transfer::message::{TransferMessage, keys_bytes, send};
use crate::protocol::config::Sources;
use crate::protocol::marks::Mark;
use crate::protocol::note::{AppliedBy, Note};
use crate::ring::Step;
use crate::version::Siblings;

/// How long a receiver waits for an offer by a node that loses the segment.
const BEST_SOURCE_WAIT: Span = Span::from_ms(1_500);
/// The same for data of real size, where the luck of gossip would decide the sources, and so the hours that a join takes.
const BEST_SOURCE_WAIT_BULK: Span = Span::from_secs(30);
/// A source that sends nothing for so long is replaced.
const SOURCE_TIMEOUT: Span = Span::from_secs(4);

/// A segment whose owners are all being removed, and silent for so long, is taken over empty. Cassandra's ring delay.
const REMOVED_SOURCE_TIMEOUT: Span = Span::from_secs(30);

/// A batch as it came.
#[derive(Debug)]
pub(super) struct Batch {
    pub from: NodeId,
    pub op: OpId,
    pub to: u128,
    pub stream: u32,
    pub index: u32,
    pub keys: Vec<(KeyId, Siblings)>,
    pub done: Vec<SegmentId>,
}

/// A segment that this node gains.
#[derive(Debug, Default)]
pub(super) struct Incoming {
    pub has_arrived: bool,
    /// Who was confirmed, and under which number.
    pub source: Option<NodeId>,
    request: u32,
    /// When something of it was last seen, or asked for.
    seen_at: SimTime,
    /// Who has offered it, and whether it gives it up.
    offers: SmallVec<[(NodeId, bool); 3]>,
    /// Who has sent all of it, where one source is not enough.
    sent_by: SmallVec<[NodeId; 2]>,
    keys: u32,
    bytes: u64,
}

impl Incoming {
    fn add_offer(&mut self, from: NodeId, gives_up: bool) {
        if !self.offers.iter().any(|&(node, _)| node == from) && !self.sent_by.contains(&from) {
            self.offers.push((from, gives_up));
        }
    }

    /// Whom to take the segment from: who gives it up has to hand it over in any case. Others will do if nobody like that
    /// is waited for.
    fn best_offer(&self, others_will_do: impl FnOnce() -> bool) -> Option<NodeId> {
        let best = self.offers.iter().find(|(_, gives_up)| *gives_up);
        best.or_else(|| self.offers.first().filter(|_| others_will_do())).map(|&(node, _)| node)
    }
}

/// What this node gains by the pending change.
#[derive(Debug, Default)]
pub(super) struct Receiver {
    /// When the change became the one to work on.
    since: SimTime,
    pub incoming: BTreeMap<SegmentId, Incoming>,
    /// Segments that have not arrived.
    pub missing: u32,
    /// The index that is expected next, by source and stream.
    expected: Map<(NodeId, u32), u32>,
    /// When each source last sent anything about a transfer.
    heard_at: Map<NodeId, SimTime>,
}

impl Receiver {
    /// Another change, or none, is worked on.
    pub fn forget(&mut self, now: SimTime) {
        self.incoming.clear();
        (self.missing, self.since) = (0, now);
    }

    /// This node gains segments by the change.
    pub fn begin(&mut self, cx: &Context, step: &Step) {
        for m in step.moves.iter().filter(|m| m.gainers.contains(&cx.id)) {
            // Of a key that nobody has ever named there is nothing to send.
            let has_arrived = cx.commons.keys.keys_of(m.segment).is_empty();
            self.missing += u32::from(!has_arrived);
            self.incoming.insert(m.segment, Incoming { has_arrived, seen_at: cx.now, ..Incoming::default() });
        }
    }

    /// A source is at work, or this node on what came from it. Where nobody is asked, each may be the one.
    pub fn on_progress(&mut self, now: SimTime, from: NodeId) {
        self.heard_at.insert(from, now);
        for incoming in self.incoming.values_mut().filter(|i| i.source.is_none_or(|source| source == from)) {
            incoming.seen_at = now;
        }
    }

    fn waiting_for(&mut self, segment: SegmentId) -> Option<&mut Incoming> {
        self.incoming.get_mut(&segment).filter(|incoming| !incoming.has_arrived)
    }

    pub fn on_offer(&mut self, cx: &mut Context, step: &Step, from: NodeId, segments: &[(SegmentId, bool)]) {
        self.heard_at.insert(from, cx.now);
        let mut unconfirmed: BTreeMap<u32, Vec<SegmentId>> = BTreeMap::new();
        for &(segment, gives_up) in segments {
            let (wanted, nearest) = (self.wanted_sources(cx, step, segment), self.nearest_source(cx, step, segment));
            let Some(incoming) = self.waiting_for(segment) else { continue };
            if incoming.source == Some(from) {
                // It does not know that it was confirmed, or it has been down since.
                unconfirmed.entry(incoming.request).or_default().push(segment);
            }
            if nearest.map_or(wanted.is_empty() || wanted.contains(&from), |nearest| nearest == from) {
                // No better offer than that of the nearest will come.
                incoming.add_offer(from, gives_up || nearest.is_some());
            }
        }
        for (request, segments) in unconfirmed {
            send(cx, from, TransferMessage::Confirm { to: step.to, request, segments });
        }
        self.confirm(cx, step);
    }

    pub fn on_the_way(&mut self, cx: &mut Context, step: &Step, from: NodeId, segments: &[SegmentId]) {
        self.heard_at.insert(from, cx.now);
        for &segment in segments {
            let Some(incoming) = self.waiting_for(segment) else { continue };
            match incoming.source {
                Some(source) if source == from => incoming.seen_at = cx.now,
                Some(_) => {}
                // Sent to an earlier life of this node.
                None => incoming.add_offer(from, step.gives_up(from, segment)),
            }
        }
        self.confirm(cx, step);
    }

    /// Confirms a source for each segment that has none and whose best offer is good enough.
    fn confirm(&mut self, cx: &mut Context, step: &Step) {
        let patience = if cx.commons.config.moves_bulk { BEST_SOURCE_WAIT_BULK } else { BEST_SOURCE_WAIT };
        let is_urgent = cx.now.since(self.since) >= patience;
        let request = cx.disk.conversations + 1;
        let mut chosen: BTreeMap<NodeId, Vec<SegmentId>> = BTreeMap::new();
        for (&segment, incoming) in self.incoming.iter_mut().filter(|(_, i)| !i.has_arrived && i.source.is_none()) {
            let nobody_gives_up = || step.move_of(segment).is_none_or(|m| m.losers.is_empty());
            let Some(source) = incoming.best_offer(|| is_urgent || nobody_gives_up()) else { continue };
            (incoming.source, incoming.request, incoming.seen_at) = (Some(source), request, cx.now);
            chosen.entry(source).or_default().push(segment);
        }
        for (source, segments) in chosen {
            send(cx, source, TransferMessage::Confirm { to: step.to, request, segments });
        }
    }

    /// The batch of a stream that is expected next.
    pub fn expected(&self, from: NodeId, stream: u32) -> u32 {
        self.expected.get(&(from, stream)).copied().unwrap_or(0)
    }

    /// The batch that is expected has come.
    pub fn on_batch(&mut self, now: SimTime, batch: &Batch) {
        self.expected.insert((batch.from, batch.stream), batch.index + 1);
        self.on_progress(now, batch.from);
    }

    /// A batch for this change is stored. Returns whether that was all that was missing.
    pub fn on_stored(&mut self, cx: &mut Context, step: &Step, batch: &Batch) -> bool {
        for (key, held) in &batch.keys {
            if let Some(incoming) = self.incoming.get_mut(&cx.commons.keys.segment(*key)) {
                incoming.keys += 1;
                incoming.bytes += siblings_bytes(held);
            }
        }
        let before = self.missing;
        for &segment in &batch.done {
            let wanted = self.wanted_sources(cx, step, segment);
            let Some(incoming) = self.waiting_for(segment) else { continue };
            incoming.sent_by.push(batch.from);
            if wanted.iter().any(|node| !incoming.sent_by.contains(node)) {
                incoming.source.take_if(|source| *source == batch.from);
                incoming.offers.retain(|(node, _)| *node != batch.from && wanted.contains(node));
                continue;
            }
            incoming.has_arrived = true;
            let (keys, bytes) = (incoming.keys, incoming.bytes);
            self.missing -= 1;
            cx.out.note(|| Note::RangeArrived { keys, bytes });
        }
        self.missing < before && (self.missing == 0 || mutant::is(Mutant::M42))
    }

    fn is_silent(&self, now: SimTime, node: NodeId) -> bool {
        let heard_at = self.heard_at.get(&node).map_or(self.since, |&at| at.max(self.since));
        now.since(heard_at) >= REMOVED_SOURCE_TIMEOUT
    }

    /// The owners that must all have sent a segment, where an orphaned one is taken from all: the live ones of its region,
    /// or else of any.
    fn wanted_sources(&self, cx: &Context, step: &Step, segment: SegmentId) -> SmallVec<[NodeId; 4]> {
        if cx.commons.config.transfer.sources != Sources::All || !self.is_orphaned(cx, step, segment) {
            return SmallVec::new();
        }
        let mut live = self.live_owners(cx, step, segment);
        let is_near =
            |node: NodeId| cx.commons.geography.regions[node.index()] == cx.commons.geography.regions[cx.id.index()];
        if live.iter().any(|&node| is_near(node)) {
            live.retain(|node| is_near(*node));
        }
        live
    }

    /// The only owner that a segment is taken from, where that goes by distance and the node that gives it up does not send it.
    fn nearest_source(&self, cx: &Context, step: &Step, segment: SegmentId) -> Option<NodeId> {
        if cx.commons.config.transfer.sources != Sources::Nearest || !self.is_orphaned(cx, step, segment) {
            return None;
        }
        let remoteness = |node: &NodeId| cx.commons.geography.remoteness(cx.id, OpId::background(cx.id, 0), *node).0;
        self.live_owners(cx, step, segment).into_iter().filter(|node| *node != cx.id).min_by_key(remoteness)
    }

    /// Whether the node that gives a segment up does not send it: it is replaced, or removed while it is down.
    fn is_orphaned(&self, cx: &Context, step: &Step, segment: SegmentId) -> bool {
        let sends = |&loser: &NodeId| cx.trusts(loser) && !self.is_silent(cx.now, loser);
        replaces(cx, step) || step.move_of(segment).is_some_and(|m| !m.losers.is_empty() && !m.losers.iter().any(sends))
    }

    /// The former owners of a segment that stay and can be heard, in the order of the ring.
    fn live_owners(&self, cx: &Context, step: &Step, segment: SegmentId) -> SmallVec<[NodeId; 4]> {
        let is_live = |&node: &NodeId| {
            cx.trusts(node) && !self.is_silent(cx.now, node) && !cx.commons.changes.is_removed(&cx.disk.view, node)
        };
        let owners = step.before.iter().flat_map(|before| before.replicas_of(segment, before.replicas()));
        owners.copied().filter(is_live).collect()
    }

    /// Stops waiting for further sources that have fallen silent, and for segments that only silent nodes hold which are
    /// being removed. Should one of those come back, it hands over its keys as leftovers. Returns whether that was all
    /// that was missing.
    pub fn give_up_on_silent(&mut self, cx: &Context, step: &Step) -> bool {
        let Some(before) = &step.before else { return false };
        let is_gone =
            |&node: &NodeId| self.is_silent(cx.now, node) && cx.commons.changes.is_removed(&cx.disk.view, node);
        let is_over = |&(&segment, incoming): &(&SegmentId, &Incoming)| {
            let has_all = || self.wanted_sources(cx, step, segment).iter().all(|node| incoming.sent_by.contains(node));
            !incoming.has_arrived
                && (before.replicas_of(segment, before.replicas()).iter().all(is_gone)
                    || !incoming.sent_by.is_empty() && has_all())
        };
        let over: Vec<SegmentId> = self.incoming.iter().filter(is_over).map(|(&segment, _)| segment).collect();
        for &segment in &over {
            self.waiting_for(segment).expect("it was found so").has_arrived = true;
            self.missing -= 1;
        }
        !over.is_empty() && self.missing == 0
    }

    /// Replaces sources that have timed out. Those in `at_work` have sent what storage is busy
    /// with here.
    pub fn replace_sources(&mut self, cx: &mut Context, step: &Step, at_work: BTreeSet<NodeId>) {
        for from in at_work {
            self.on_progress(cx.now, from);
        }
        let config = cx.commons.config.transfer;
        let is_late = |i: &Incoming| !i.has_arrived && cx.now.since(i.seen_at) >= SOURCE_TIMEOUT;
        for (&segment, incoming) in self.incoming.iter_mut().filter(|(_, incoming)| is_late(incoming)) {
            let given_up = incoming.source.take();
            if given_up.is_some() {
                cx.out.reach(Mark::DonorGivenUp);
            }
            incoming.offers.retain(|(node, _)| Some(*node) != given_up);
            if !config.confirm
                && let Some(before) = &step.before
            {
                // Nobody asked, and what was sent unasked was lost: from now on this node asks, its old owners in turn.
                let owners = before.replicas_of(segment, before.replicas());
                let after = owners.iter().position(|&node| Some(node) == given_up).map_or(0, |place| place + 1);
                let next = (0..owners.len()).map(|i| owners[(after + i) % owners.len()]).find(|&node| node != cx.id);
                incoming.offers = next.map(|node| (node, true)).into_iter().collect();
                incoming.seen_at = cx.now;
            }
        }
        self.confirm(cx, step);
    }
}

fn replaces(cx: &Context, step: &Step) -> bool {
    step.changes.iter().any(|&change| cx.commons.changes.get(change).kind.replaces())
}

/// Stores keys that were sent here.
pub(super) fn take_in(cx: &mut Context, keys: &[(KeyId, Siblings)]) {
    for (key, held) in keys {
        let mut is_news = false;
        for version in held.iter() {
            is_news |= cx.apply_by(*key, version, AppliedBy::Transfer);
        }
        cx.stats.moved_keys += 1;
        cx.stats.duplicate_keys += u64::from(!is_news);
    }
    cx.stats.moved_bytes += keys_bytes(keys);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_gives_a_segment_up_is_the_best_source() {
        let mut incoming = Incoming::default();
        assert_eq!(incoming.best_offer(|| true), None);
        incoming.add_offer(NodeId(1), false);
        incoming.add_offer(NodeId(2), false);
        assert_eq!((incoming.best_offer(|| false), incoming.best_offer(|| true)), (None, Some(NodeId(1))));
        incoming.add_offer(NodeId(3), true);
        assert_eq!(incoming.best_offer(|| false), Some(NodeId(3)));
    }
}
