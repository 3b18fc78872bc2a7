//! Data that a node holds and no longer owns (Dynamo §4.9: nodes "no longer have to store some of their keys").
//!
//! No acknowledged write may be lost, so a node drops such a leftover only when it knows that the data is elsewhere. A
//! key that the node streamed itself, and that has not changed since, is dropped as soon as the membership change is in
//! force. Other keys were written late, or the node was down when their range moved. For those, the node sends hashes
//! to the owners, the owners fetch the keys that they lack, and only then are the keys dropped. The node keeps watching
//! a lost segment for a while, since coordinators with an old ring may still send writes. None of this happens if the
//! configuration keeps leftovers until a cleanup, or to the copies that a lower N leaves behind.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::transfer::message::{LeftoverMessage, TransferMessage, send};
use crate::node::transfer::reclaim::drop_key;
use crate::node::transfer::source::Source;
use crate::protocol::config;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::ring::Placement;
use crate::version::Siblings;

/// How long after losing a segment a node keeps checking it for late writes, even if the segment is empty.
const WATCH_PERIOD: Span = Span::from_secs(60);
/// How long a node first waits for the owner's reply about leftovers, the keys that it holds and no longer owns.
/// The wait doubles with each retry, up to `RETRY_DELAY_MAX`.
const RETRY_DELAY_MIN: Span = Span::from_ms(1_900);
const RETRY_DELAY_MAX: Span = Span::from_secs(30);

/// The progress of handing over one segment that this node no longer owns.
#[derive(Debug, Default)]
pub(crate) struct Leftover {
    lost_at: SimTime,
    round: u32,
    retry_delay: Span,
    retry_at: SimTime,
    /// The keys, with their hashes, that were sent to the owners in the current round.
    listed_keys: Vec<(KeyId, u64)>,
    /// The owners that have confirmed that they hold all keys in `listed_keys`.
    confirmed_by: SmallVec<NodeId, 4>,
}

impl Leftover {
    /// Returns whether the hashes of the `remaining` keys must be sent to the owners now. If the keys have changed, a
    /// new round starts immediately. Otherwise the current round is retried with exponential backoff.
    fn is_due(&mut self, now: SimTime, remaining: Vec<(KeyId, u64)>, op_counter: &mut u32) -> bool {
        if remaining != self.listed_keys {
            // The counter survives crashes, so a reply to an earlier incarnation cannot match the new round.
            *op_counter += 1;
            self.round = *op_counter;
            self.listed_keys = remaining;
            self.retry_delay = RETRY_DELAY_MIN;
            self.confirmed_by.clear();
        } else if now < self.retry_at {
            return false;
        } else {
            self.retry_delay = Span((self.retry_delay.0 * 2).min(RETRY_DELAY_MAX.0));
        }
        self.retry_at = now + self.retry_delay;
        true
    }
}

/// The segments that this node no longer owns, and still hands over or watches for late writes.
#[derive(Debug, Default)]
pub(crate) struct Leftovers {
    pub segments: BTreeMap<SegmentId, Leftover>,
}

impl Leftovers {
    pub(crate) fn add(&mut self, segment: SegmentId, now: SimTime) {
        self.segments.entry(segment).or_insert_with(|| Leftover { lost_at: now, retry_at: now, ..Leftover::default() });
    }
}

impl Source {
    /// Reviews the segments that this node no longer owns: drops the keys that were handed over, and sends the
    /// owners the hashes of the rest.
    pub(super) fn review_leftovers(&mut self, cx: &mut Context) {
        if cx.shared.config.transfer.leftovers == config::LeftoverPolicy::Kept {
            cx.memory.ranges.leftovers.segments.clear();
        } else if !cx.disk.surplus_segments.is_empty() {
            cx.memory.ranges.leftovers.segments.retain(|segment, _| !cx.disk.surplus_segments.contains(segment));
        }
        if cx.memory.ranges.leftovers.segments.is_empty() {
            return;
        }
        let placement = cx.placement();
        // Empty segments are skipped until their watch ends. Most are empty, and a modulo ring has tens of thousands.
        let roots = cx.disk.roots(cx.shared);
        let needs_check = |(segment, leftover): (&SegmentId, &Leftover)| {
            if roots.root(*segment) != 0 || cx.now.since(leftover.lost_at) > WATCH_PERIOD {
                Some(*segment)
            } else {
                None
            }
        };
        let segments: Vec<SegmentId> = cx.memory.ranges.leftovers.segments.iter().filter_map(needs_check).collect();
        for segment in segments {
            self.review_leftover(cx, &placement, segment);
        }
    }

    /// Drops the keys of `segment` that were handed over, and sends the segment's owners the hashes of the rest.
    fn review_leftover(&mut self, cx: &mut Context, placement: &Placement, segment: SegmentId) {
        if may_gain(cx, placement, segment) {
            return;
        }
        let remaining = self.drop_handed_over(cx, placement, segment);
        let leftovers = &mut cx.memory.ranges.leftovers.segments;
        let leftover = leftovers.get_mut(&segment).expect("the segment is a leftover");
        if remaining.is_empty() {
            if cx.now.since(leftover.lost_at) > WATCH_PERIOD {
                leftovers.remove(&segment);
                self.handed_over.remove(&segment);
            }
            return;
        }
        if !leftover.is_due(cx.now, remaining, &mut cx.disk.background_op_count) {
            return;
        }
        let round = leftover.round;
        let keys = leftover.listed_keys.clone();
        let owners = placement.ring.replicas_of(segment, placement.ring.replicas());
        // The only owner that had not replied may have lost the range. Keys are dropped only when a reply arrives, so
        // all owners are asked again.
        if owners.iter().all(|owner| leftover.confirmed_by.contains(owner)) {
            leftover.confirmed_by.clear();
        }
        let unconfirmed: SmallVec<NodeId, 4> =
            owners.iter().copied().filter(|owner| !leftover.confirmed_by.contains(owner)).collect();
        for owner in unconfirmed {
            let message = LeftoverMessage::Show { segment, round, keys: keys.clone() };
            send(cx, owner, TransferMessage::Leftover(message));
        }
    }

    /// Drops the keys of `segment` that have not changed since a receiver acknowledged them. Returns the remaining keys
    /// with their hashes.
    fn drop_handed_over(&mut self, cx: &mut Context, placement: &Placement, segment: SegmentId) -> Vec<(KeyId, u64)> {
        let mut remaining = Vec::new();
        if cx.disk.roots(cx.shared).root(segment) == 0 {
            return remaining;
        }
        let handed_over = self.handed_over.get(&segment);
        for key in cx.shared.keys.keys_of(segment).to_vec() {
            let hash = cx.disk.table.hash(key);
            if hash == 0 {
                continue;
            }
            let handed_over = handed_over.and_then(|keys| keys.get(&key));
            if handed_over == Some(&hash) || (mutant::is(Mutant::DROPS_CHANGED_LEFTOVER) && handed_over.is_some()) {
                drop_key(cx, placement, key);
                cx.out.record_change(|| NodeEvent::Removed { key });
            } else {
                remaining.push((key, hash));
            }
        }
        remaining
    }

    /// Records that `owner` holds all leftover keys listed in `round`. Once every owner does, drops those keys from
    /// this node.
    pub(super) fn on_owner_confirmed(&mut self, cx: &mut Context, owner: NodeId, segment: SegmentId, round: u32) {
        let placement = cx.placement();
        let must_keep = placement.ring.holds(cx.id, segment) || may_gain(cx, &placement, segment);
        let leftovers = &mut cx.memory.ranges.leftovers.segments;
        // A late reply may be about an earlier round, or about a segment that is no longer a leftover.
        let Some(leftover) = leftovers.get_mut(&segment).filter(|leftover| leftover.round == round) else { return };
        if !leftover.confirmed_by.contains(&owner) {
            leftover.confirmed_by.push(owner);
        }
        let owners = placement.ring.replicas_of(segment, placement.ring.replicas());
        if must_keep || !owners.iter().all(|owner| leftover.confirmed_by.contains(owner)) {
            return;
        }
        // A key that has changed since its hash was sent is kept, and goes into the next round.
        for (key, hash) in std::mem::take(&mut leftover.listed_keys) {
            if cx.disk.table.hash(key) == hash {
                drop_key(cx, &placement, key);
                cx.out.record_change(|| NodeEvent::Removed { key });
            }
        }
        self.review_leftover(cx, &placement, segment);
    }
}

/// Returns whether a pending membership change may make this node an owner of `segment`. If so, the node must keep the
/// segment's data.
fn may_gain(cx: &Context, placement: &Placement, segment: SegmentId) -> bool {
    placement.gaining.get(&segment).is_some_and(|gaining| gaining.contains(&cx.id))
        || cx.has_announced_ready(placement, segment)
}

impl Context<'_> {
    /// Deletes the keys that this node neither owns nor is receiving, without checking that their owners have them, as
    /// `nodetool cleanup` does.
    pub(crate) fn clean_up(&mut self) {
        self.disk.surplus_segments.clear();
        let placement = self.placement();
        for key in self.disk.table.keys_sorted() {
            let segment = self.shared.keys.segment(key);
            let is_foreign = !placement.ring.holds(self.id, segment)
                || mutant::is(Mutant::CLEANUP_KEEPS_PRIMARY_ONLY) && placement.ring.primary(segment) != self.id;
            if is_foreign && !may_gain(self, &placement, segment) {
                drop_key(self, &placement, key);
                self.disk.unflushed.remove(&key);
                self.disk.buffered.remove(&key);
                self.out.record_change(|| NodeEvent::CleanedUp { key });
            }
        }
    }
}

/// Sends `owner` the leftover keys that it requested, after storage has read them.
pub(super) fn send_leftovers(cx: &mut Context, owner: NodeId, (segment, round): (SegmentId, u32), keys: Vec<KeyId>) {
    let with_versions = |key: KeyId| (key, Siblings::from(cx.disk.table.get(key)));
    let keys = keys.into_iter().map(with_versions).filter(|(_, siblings)| !siblings.is_empty()).collect();
    cx.out.reach(CoveragePoint::LeftoverHandedOver);
    send(cx, owner, TransferMessage::Leftover(LeftoverMessage::Give { segment, round, keys }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_leftovers_are_listed_immediately_and_unchanged_ones_with_backoff() {
        let at = |ms| SimTime::ZERO + Span::from_ms(ms);
        let (mut leftover, mut op_counter) = (Leftover::default(), 8);
        let mut is_due = |now, hash| leftover.is_due(at(now), vec![(KeyId(1), hash)], &mut op_counter);
        assert!(is_due(0, 5) && !is_due(1_899, 5) && is_due(1_900, 5) && !is_due(5_699, 5) && is_due(5_700, 5));
        assert!(is_due(5_701, 6), "a changed key is listed immediately");
        assert_eq!((leftover.round, op_counter), (10, 10));
    }
}
