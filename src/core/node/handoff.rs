//! Hinted handoff (Dynamo §4.6): a stand-in keeps a write on disk for its owner, apart from its own data,
//! and hands it over when the owner is back. A hint is deleted only after the owner has acknowledged it. Hints that
//! coordinators keep (`request::hinting`) are delivered in the same way.
//!
//! An owner that has left the ring never comes back for its hints. Its keys have owners all the same, and which of
//! them lacks a write cannot be seen from outside: each of them is offered the hint, takes it if it lacks it, and
//! the hint is deleted when all of them have it.

pub(super) mod buffer;
pub(super) mod idleness;
pub(super) mod recovery;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::Message;
use crate::node::outputs::Wake;
use crate::node::storage::queue::{Job, JobWork};
use crate::protocol::config::Deliver;
use crate::protocol::marks::Mark;
use crate::protocol::note::Note;
use crate::store::{Added, HintKey};
use crate::version::{Applied, Siblings, Version, Whole};

/// Hints in one message.
const BATCH: u32 = 64;
/// How long a batch may stay without its ack, or a sign that storage is at work on it, before the next scan takes the
/// hints up again.
const ACK_WAIT: Span = Span::from_secs(1);

/// A way that hints go: for whom they were kept, and to whom they go. That is another node if the owner has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Way {
    owner: NodeId,
    to: NodeId,
}

/// A batch on its way.
#[derive(Debug)]
struct Batch {
    way: Way,
    hints: Vec<HintKey>,
    last: HintKey,
    /// When it was sent, or the receiver last reported that it is at work on it.
    news_at: SimTime,
    /// The sender has stopped waiting, and may send the hints again. On a slow link the acknowledgement can still come.
    is_late: bool,
}

/// Deliveries under way. Memory: a crash forgets them, the hints themselves stay.
#[derive(Debug, Default)]
pub(super) struct Handoff {
    batches: BTreeMap<u32, Batch>,
    /// Ways whose next batch waits for its turn, and what that starts behind. First come, first served.
    waiting: VecDeque<(Way, Option<HintKey>)>,
    /// Whether the next turn is due some time.
    is_armed: bool,
    /// When the throttle lets the next batch go.
    free_at: SimTime,
    /// The same for each receiver, where the throttle is shared.
    free_for: Map<NodeId, SimTime>,
    /// With delivery at the second scan: the hints of an owner below this number are in a closed file, and may go.
    closed: Map<NodeId, u64>,
    /// Of hints whose owner has left: which of today's owners have it.
    taken: Map<HintKey, SmallVec<[NodeId; 3]>>,
    /// Owners that wait for their hints, and the number of their last call.
    callers: Map<NodeId, (OpId, u32)>,
}

/// Whether an owner is known to have left the ring. One that this node does not know yet has not.
fn has_left(cx: &mut Context, owner: NodeId) -> bool {
    !cx.placement().ring.is_member(owner) && cx.commons.changes.is_removed(&cx.disk.view, owner)
}

/// Whether hints go out as soon as somebody can take them; otherwise they wait for the scan.
fn delivers_at_once(cx: &Context) -> bool {
    cx.commons.config.hints.is_some_and(|hints| hints.deliver == Deliver::Recovery) && !cx.disk.hints.is_empty()
}

fn expire(cx: &mut Context) {
    let Some(ttl) = cx.commons.config.hints.and_then(|hints| hints.ttl) else { return };
    for (at, version) in cx.disk.hints.expire(cx.now, ttl) {
        cx.stats.hints_expired += 1;
        cx.out.note(|| Note::HintDropped { owner: at.owner, key: at.key, expired: true, version });
    }
    cx.gauge_hints();
}

fn shares_throttle(cx: &Context) -> bool {
    cx.commons.config.hints.is_some_and(|hints| hints.throttle_is_shared)
}

/// Bytes a second: of all hints that this node sends, or with a shared throttle of those for one receiver.
fn rate(cx: &mut Context) -> Option<f64> {
    let rate = cx.commons.config.hints?.throttle?;
    let is_shared = shares_throttle(cx) && !mutant::is(Mutant::M71);
    let others = if is_shared { cx.placement().ring.members().len().saturating_sub(1) } else { 1 };
    Some(rate / others.max(1) as f64)
}

impl Handoff {
    /// Storage is at work on a batch of this node's.
    pub fn on_progress(&mut self, now: SimTime, op: OpId) {
        if let Some(batch) = self.batches.get_mut(&op.number()) {
            batch.news_at = now;
        }
    }

    /// The periodic scan: old hints are thrown away, the others go to whoever is back.
    pub fn on_scan_time(&mut self, cx: &mut Context) {
        self.scan(cx);
        if let Some(period) = cx.commons.config.hints.and_then(|hints| hints.scan_every) {
            cx.out.wake(period, Wake::HintScan);
        }
    }

    pub fn scan(&mut self, cx: &mut Context) {
        let Some(config) = cx.commons.config.hints else { return };
        expire(cx);
        if let Some(oldest) = cx.disk.hints.oldest_at() {
            cx.stats.hints_age_max = cx.stats.hints_age_max.max(cx.now.since(oldest).0);
        }
        let hints = &cx.disk.hints;
        self.taken.retain(|at| hints.get(*at).is_some());
        for owner in cx.disk.hints.owners() {
            let closes = config.deliver == Deliver::SecondScan && (cx.trusts(owner) || has_left(cx, owner));
            // Cassandra's dispatcher goes on until no closed file is left. If it has an older one to send, as after a kill
            // that the first scans had not noticed, it also finds the one that this scan closes.
            let closed = self.closed.get(&owner).copied().unwrap_or(0);
            if closes && cx.disk.hints.of_owner(owner).any(|(at, _)| at.seq < closed) {
                self.closed.insert(owner, cx.hints_flushed());
            }
            self.hand_over(cx, owner);
            if closes {
                self.closed.insert(owner, cx.hints_flushed());
            }
        }
    }

    /// A node is back and calls for its hints: it gets them now, whenever they are handed over otherwise.
    pub fn on_call(&mut self, cx: &mut Context, owner: NodeId, op: OpId, call: u32) {
        self.callers.insert(owner, (op, call));
        self.hand_over(cx, owner);
        self.answer_call(cx, owner);
    }

    /// Answers an owner that waits for its hints once none is left here. Those of one that has left the ring are for others.
    fn answer_call(&mut self, cx: &mut Context, owner: NodeId) {
        let Some(&(op, call)) = self.callers.get(&owner) else { return };
        if cx.disk.hints.of_owner(owner).next().is_none() || has_left(cx, owner) {
            self.callers.remove(&owner);
            cx.out.send_node(owner, op, Message::NoHints { call });
        }
    }

    /// A suspect is trusted again: it gets its hints, and those of nodes that have left the ring.
    pub fn on_owner_back(&mut self, cx: &mut Context, peer: NodeId) {
        if delivers_at_once(cx) {
            for owner in cx.disk.hints.owners() {
                if owner == peer || has_left(cx, owner) {
                    self.deliver(cx, Way { owner, to: peer }, None);
                }
            }
        }
    }

    /// Another ring is in force: owners may have left with it.
    pub fn on_owners_changed(&mut self, cx: &mut Context) {
        if delivers_at_once(cx) {
            for owner in cx.disk.hints.owners() {
                if has_left(cx, owner) {
                    self.hand_over(cx, owner);
                }
            }
        }
    }

    /// Sends the hints of an owner to whoever they are for now.
    fn hand_over(&mut self, cx: &mut Context, owner: NodeId) {
        if !has_left(cx, owner) {
            if cx.trusts(owner) {
                self.deliver(cx, Way { owner, to: owner }, None);
            }
            return;
        }
        let placement = cx.placement();
        let ring = &placement.ring;
        let kept: Vec<HintKey> = cx.disk.hints.of_owner(owner).map(|(at, _)| *at).collect();
        let mut heirs = BTreeSet::<NodeId>::new();
        for at in &kept {
            heirs.extend(ring.replicas_of(cx.commons.keys.segment(at.key), ring.replicas()));
        }
        // Who lacked a hint may have lost its range meanwhile.
        for at in kept {
            self.forget_if_taken(cx, at, None);
        }
        cx.gauge_hints();
        for to in heirs {
            if cx.trusts(to) {
                self.deliver(cx, Way { owner, to }, None);
            }
        }
    }

    /// Sends the next batch of a way, one batch at a time.
    fn deliver(&mut self, cx: &mut Context, way: Way, after: Option<HintKey>) {
        let is_waiting = self.waiting.iter().any(|(waits, _)| *waits == way);
        if is_waiting || self.batches.values().any(|batch| batch.way == way && !batch.is_late) {
            return;
        }
        if cx.now < self.free_for.get(&way.to).copied().unwrap_or(self.free_at) {
            self.queue(cx, way, after);
            return;
        }
        if cx.commons.config.hints.is_some_and(|hints| hints.ttl_follows_tombstones) {
            expire(cx);
        }
        let batch = self.cut(cx, way, after);
        let Some(&(last, _)) = batch.last() else { return };
        let Way { owner, to } = way;
        let op = cx.conversation();
        // Unique also over crashes: an ack for an earlier life's batch must not delete another's hints.
        let number = cx.disk.conversations;
        let (sent, hints): (Vec<HintKey>, Vec<(KeyId, Version)>) =
            batch.into_iter().map(|(at, version)| (at, (at.key, version))).unzip();
        cx.out.note(|| Note::HintsSent { owner, to, hints: hints.clone() });
        if mutant::is(Mutant::M17) {
            sent.iter().for_each(|&at| _ = cx.disk.hints.remove(at));
            cx.gauge_hints();
        }
        let hints = Box::new(hints);
        // Per destination only the last late batch is remembered.
        self.batches.retain(|_, late| !(late.is_late && late.way == way));
        self.batches.insert(number, Batch { way, hints: sent, last, news_at: cx.now, is_late: false });
        cx.out.wake(ACK_WAIT, Wake::HintRetry(number));
        if to == owner {
            self.send(cx, (to, op), number, hints);
            return;
        }
        cx.out.reach(Mark::HintRedirected);
        if to != cx.id {
            cx.out.send(Endpoint::node(to), op, 0, Message::HintsOffer { batch: number, hints });
            return;
        }
        let work = JobWork::Asked(Message::Hints { batch: number, hints });
        if cx.submit(Job { from: cx.id, op, attempt: 0, work }).is_some() {
            self.on_ack(cx, number);
        }
    }

    /// The next hints of a way: as many as go in one message, and no more than the throttle lets pass in a second, but at
    /// least one.
    fn cut(&self, cx: &mut Context, way: Way, after: Option<HintKey>) -> Vec<(HintKey, Version)> {
        let placement = cx.placement();
        let ring = &placement.ring;
        let waits_for_scan = cx.commons.config.hints.is_some_and(|hints| hints.deliver == Deliver::SecondScan)
            && !self.callers.contains_key(&way.owner)
            && !mutant::is(Mutant::M72);
        let closed = if waits_for_scan {
            self.closed.get(&way.owner).copied().unwrap_or(0)
        } else if self.callers.contains_key(&way.owner) {
            u64::MAX
        } else {
            cx.hints_flushed()
        };
        let is_for_receiver = |at: &HintKey| {
            way.to == way.owner
                || ring.replicas_of(cx.commons.keys.segment(at.key), ring.replicas()).contains(&way.to)
                    && self.taken.get(at).is_none_or(|by| !by.contains(&way.to))
        };
        let is_called_for = self.callers.contains_key(&way.owner);
        let is_due = |at: &HintKey| at.seq < closed && (is_called_for || cx.is_idle(cx.commons.keys.segment(at.key)));
        let mut batch = cx.disk.hints.batch(way.owner, after, BATCH, |at| is_due(at) && is_for_receiver(at));
        if let Some(rate) = rate(cx) {
            let mut bytes = 0.0;
            let fits = batch.iter().take_while(|(_, version)| {
                bytes += version.wire_bytes() as f64;
                bytes <= rate
            });
            let fits = fits.count().max(1);
            batch.truncate(fits);
        }
        batch
    }

    /// Sends hints themselves: all that the throttle of a node is about, whoever they go to.
    #[expect(clippy::box_collection, reason = "a message carries them so, to be small where it carries none")]
    fn send(&mut self, cx: &mut Context, (to, op): (NodeId, OpId), batch: u32, hints: Box<Vec<(KeyId, Version)>>) {
        if let Some(rate) = rate(cx) {
            let bytes: u64 = hints.iter().map(|(_, version)| version.wire_bytes()).sum();
            let free_at = if shares_throttle(cx) { self.free_for.entry(to).or_default() } else { &mut self.free_at };
            *free_at = cx.now.max(*free_at) + Span((bytes as f64 / rate * 1e9) as u64);
        }
        cx.out.send(Endpoint::node(to), op, 0, Message::Hints { batch, hints });
    }

    /// A batch of a way waits for its turn.
    fn queue(&mut self, cx: &mut Context, way: Way, after: Option<HintKey>) {
        self.waiting.push_back((way, after));
        if shares_throttle(cx) {
            let free_at = self.free_for.get(&way.to).map_or(cx.now, |&at| at.max(cx.now));
            cx.out.wake(free_at.since(cx.now), Wake::HintTurn(way.to));
        } else {
            self.arm(cx);
        }
    }

    /// It is the turn of the next batch for a receiver that has a share of the throttle to itself.
    pub fn on_turn_of(&mut self, cx: &mut Context, to: NodeId) {
        let place = self.waiting.iter().position(|(way, _)| way.to == to);
        if let Some((way, after)) = place.and_then(|place| self.waiting.remove(place)) {
            self.deliver(cx, way, after);
        }
    }

    fn arm(&mut self, cx: &mut Context) {
        if !self.waiting.is_empty() && !std::mem::replace(&mut self.is_armed, true) {
            cx.out.wake(Span(self.free_at.0.saturating_sub(cx.now.0)), Wake::HintBatch);
        }
    }

    /// It is the next batch's turn.
    pub fn on_turn(&mut self, cx: &mut Context) {
        self.is_armed = false;
        if let Some((way, after)) = self.waiting.pop_front() {
            self.deliver(cx, way, after);
        }
        self.arm(cx);
    }

    /// One of today's owners lacks these of a batch that it was offered.
    pub fn on_wanted(&mut self, cx: &mut Context, (from, op): (NodeId, OpId), number: u32, wanted: &[u32]) {
        let Some(batch) = self.batches.get_mut(&number).filter(|batch| batch.way.to == from) else { return };
        batch.news_at = cx.now;
        let wanted = wanted.iter().filter_map(|&index| batch.hints.get(index as usize));
        let hints = wanted.filter_map(|&at| Some((at.key, cx.disk.hints.get(at)?.version.clone())));
        let hints = Box::new(hints.collect());
        self.send(cx, (from, op), number, hints);
    }

    /// A batch is stored where it went.
    pub fn on_ack(&mut self, cx: &mut Context, number: u32) {
        let Some(Batch { way, hints, last, .. }) = self.batches.remove(&number) else { return };
        let hints = if mutant::is(Mutant::M34) {
            cx.disk.hints.of_owner(way.owner).map(|(at, _)| *at).filter(|at| *at <= last).collect()
        } else {
            hints
        };
        for at in hints {
            self.forget_if_taken(cx, at, Some(way.to));
        }
        cx.gauge_hints();
        if way.to == cx.id {
            // Its own storage may answer at once: the next batch begins anew instead of within this one.
            self.queue(cx, way, Some(last));
        } else {
            self.deliver(cx, way, Some(last));
        }
        self.answer_call(cx, way.owner);
    }

    /// Somebody has stored a hint, or its owners have changed: it is deleted if whoever it is for has it.
    fn forget_if_taken(&mut self, cx: &mut Context, at: HintKey, by: Option<NodeId>) {
        if by != Some(at.owner) {
            if let Some(by) = by {
                let taken = self.taken.entry(at).or_default();
                if !taken.contains(&by) {
                    taken.push(by);
                }
            }
            let placement = cx.placement();
            let owners = placement.ring.replicas_of(cx.commons.keys.segment(at.key), placement.ring.replicas());
            let taken = self.taken.get(&at).map_or(&[][..], |taken| taken);
            if !owners.iter().all(|owner| taken.contains(owner)) {
                return;
            }
        }
        self.taken.remove(&at);
        if let Some(version) = cx.disk.hints.get(at).map(|hint| hint.version.clone()) {
            cx.disk.hints.remove(at);
            cx.stats.hints_delivered += 1;
            let redirected = by != Some(at.owner);
            cx.out.note(|| Note::HintDelivered { owner: at.owner, key: at.key, redirected, version });
        }
    }

    /// If a batch was not acknowledged in time, its hints wait for the next scan.
    pub fn on_retry_time(&mut self, cx: &mut Context, number: u32) {
        let Some(batch) = self.batches.get_mut(&number) else { return };
        let due = batch.news_at + ACK_WAIT;
        if cx.now < due {
            cx.out.wake(due - cx.now, Wake::HintRetry(number));
        } else if !std::mem::replace(&mut batch.is_late, true) {
            let to = batch.way.to;
            cx.out.reach(Mark::HintsRetried);
            heartbeat::on_peer_timeout(cx, to);
        }
    }
}

/// A stand-in offers hints of an owner that has left the ring.
pub(super) fn on_offer(cx: &mut Context, (from, op): (NodeId, OpId), batch: u32, hints: &[(KeyId, Version)]) {
    let lacks = |(key, version): &(KeyId, Version)| {
        let mut held = Siblings::from(cx.disk.table.get(*key));
        matches!(held.apply(version, cx.disk.scheme, Whole::Write), Applied::Stored { .. })
    };
    let wanted: Vec<u32> = (0..).zip(hints).filter(|(_, hint)| lacks(hint)).map(|(index, _)| index).collect();
    let answer = if wanted.is_empty() {
        Message::HintsAck { batch }
    } else {
        Message::HintsWanted { batch, wanted: Box::new(wanted) }
    };
    cx.out.send_node(from, op, answer);
}

impl Context<'_> {
    /// Whether an owner has been away for longer than the window: by this node's suspicion, or by its oldest hint here,
    /// which outlasts a restart.
    fn is_past_window(&self, owner: NodeId) -> bool {
        let Some(window) = self.commons.config.hints.and_then(|hints| hints.window) else { return false };
        let suspected_at = self.memory.suspected_at.get(&owner).copied();
        let suspected_at = suspected_at.filter(|_| !self.trusts(owner) || mutant::is(Mutant::M70));
        suspected_at.into_iter().chain(self.disk.hints.oldest_of(owner)).any(|since| self.now.since(since) > window)
    }

    /// Keeps a write for its owner.
    pub(super) fn store_hint(&mut self, owner: NodeId, key: KeyId, version: &Version) -> Added {
        if self.is_past_window(owner) {
            self.stats.hints_past_window += 1;
            self.out.reach(Mark::HintPastWindow);
            self.out.note(|| Note::HintPastWindow { owner, key, version: version.clone() });
            return Added::Dropped;
        }
        self.flush_hints_if_due();
        self.stands_in_for(key);
        self.disk.note_tombstones(self.commons, key, std::slice::from_ref(version));
        self.await_tombstones();
        let added = self.disk.hints.add(owner, key, version, self.disk.scheme, self.now);
        match added {
            Added::Stored { replaced } => {
                self.stats.hints_created += 1;
                self.stats.hints_replaced += u64::from(replaced);
                self.out.note(|| Note::HintStored { owner, key, version: version.clone(), replaced });
            }
            Added::AlreadyThere => {}
            Added::Dropped => {
                self.stats.hints_dropped += 1;
                self.out.note(|| Note::HintDropped { owner, key, expired: false, version: version.clone() });
            }
        }
        self.gauge_hints();
        added
    }

    pub(super) fn gauge_hints(&mut self) {
        self.stats.hints_held = self.disk.hints.len();
        self.stats.hints_bytes = self.disk.hints.bytes();
        self.stats.hints_held_max = self.stats.hints_held_max.max(self.stats.hints_held);
        self.stats.hints_bytes_max = self.stats.hints_bytes_max.max(self.stats.hints_bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::outputs::Output;
    use crate::node::testing::{World, config};
    use crate::version::Value;

    #[test]
    fn a_hint_is_deleted_only_when_its_owner_has_stored_it() {
        let mut world = World::new(config(2), 3, 3);
        let key = world.add_keys(1)[0];
        let version = world.version(1, &[], Value::Blob(1));
        let mut handoff = Handoff::default();
        world.step(2, |cx| cx.store_hint(NodeId(0), key, &version));
        let sent = world.outputs(2, |cx| handoff.on_call(cx, NodeId(0), OpId(7), 5));
        let [Output::Send { message: Message::Hints { batch, hints }, .. }, ..] = &sent[..] else { panic!("{sent:?}") };
        assert_eq!((hints.len(), world.nodes[2].hints().len()), (1, 1));
        assert!(world.outputs(2, |cx| handoff.on_ack(cx, batch + 1)).is_empty(), "that is another batch");
        let answer = world.outputs(2, |cx| handoff.on_ack(cx, *batch));
        assert!(matches!(answer[..], [Output::Send { message: Message::NoHints { call: 5 }, .. }]), "{answer:?}");
        assert!(world.nodes[2].hints().is_empty());
    }
}
