//! The receiving end of range transfers (Dynamo §4.9): chooses a source for each segment that this node gains, stores
//! the batches, and detects when all segments have arrived. `transfer` decides when to do so, and for which membership
//! change.

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use super::ticks::HandoffSchedule;
use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::message::siblings_bytes;
use crate::node::transfer::message::{TransferMessage, keys_bytes, send};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::membership_rules::{Command, Sources};
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::ring::{ChangeKind, RingTransition};
use crate::version::Siblings;

/// How long a receiver waits for an offer from a node that loses the segment, before it accepts another source.
const BEST_SOURCE_WAIT: Span = Span::from_ms(1_500);
/// Replaces `BEST_SOURCE_WAIT` when transfers model data of realistic size. With a short wait, the random timing of
/// gossip would decide the sources, and hence how many hours a join takes.
const BEST_SOURCE_WAIT_BULK: Span = Span::from_secs(30);
/// A receiver replaces a source that has sent nothing for this long.
const SOURCE_TIMEOUT: Span = Span::from_secs(4);

/// If all owners of a segment are being removed and have been silent for this long, the receiver takes the segment over
/// without data. The value is Cassandra's ring delay.
const REMOVED_SOURCE_TIMEOUT: Span = Span::from_secs(30);

/// A received batch of keys, with its sender and its position in the stream.
#[derive(Debug)]
pub(super) struct Batch {
    pub from: NodeId,
    pub op: OpId,
    pub target_ring: u128,
    pub stream: u32,
    pub index: u32,
    pub keys: Vec<(KeyId, Siblings)>,
    pub completed_segments: Vec<SegmentId>,
}

/// The progress of receiving one segment that this node gains.
#[derive(Debug, Default)]
pub(super) struct IncomingSegment {
    pub has_arrived: bool,
    /// The earliest time at which the segment may be requested.
    due_at: SimTime,
    /// The node that was confirmed as the segment's source. `request` is the number of that confirmation.
    pub source: Option<NodeId>,
    request: u32,
    /// When the segment was last requested, or its transfer last showed progress. The source's timeout runs from then.
    last_progress_at: SimTime,
    /// The nodes that have offered the segment. The flag marks a preferred source, usually one that loses the segment.
    offers: SmallVec<(NodeId, bool), 3>,
    /// The sources that have sent the whole segment. This matters when a segment must be streamed from several
    /// replicas.
    pub sent_by: SmallVec<NodeId, 2>,
    keys: u32,
    bytes: u64,
}

impl IncomingSegment {
    fn add_offer(&mut self, from: NodeId, is_preferred: bool) {
        if !self.offers.iter().any(|&(node, _)| node == from) && !self.sent_by.contains(&from) {
            self.offers.push((from, is_preferred));
        }
    }

    /// Chooses the segment's source among the offers. A node that loses the segment is preferred, since it must hand
    /// its data over in any case. Failing that, the first offer is taken if `accept_any` returns true.
    fn best_offer(&self, accept_any: impl FnOnce() -> bool) -> Option<NodeId> {
        let best = self.offers.iter().find(|(_, is_preferred)| *is_preferred);
        match (best, self.offers.first()) {
            (Some(&(node, _)), _) => Some(node),
            (None, Some(&(node, _))) if accept_any() => Some(node),
            (None, _) => None,
        }
    }
}

/// The state of this node as a receiver of segments during the pending membership change.
#[derive(Debug, Default)]
pub(super) struct Receiver {
    /// When this node started to work on the current membership change.
    started_at: SimTime,
    pub incoming: BTreeMap<SegmentId, IncomingSegment>,
    /// The number of segments that have not yet arrived in full, plus one until `last_tick` has passed.
    pub missing: u32,
    /// When the change's last scheduled handoff begins. Cleared once that time has passed.
    last_tick: Option<SimTime>,
    /// The index of the next expected batch, by source and stream.
    expected: Map<(NodeId, u32), u32>,
    /// When each source last sent anything about a transfer.
    heard_at: Map<NodeId, SimTime>,
}

impl Receiver {
    /// Discards the progress of all incoming segments, because their membership change is no longer the current one.
    pub(super) fn reset(&mut self, now: SimTime) {
        self.incoming.clear();
        self.missing = 0;
        self.started_at = now;
        self.last_tick = None;
    }

    /// Starts waiting for the segments that this node gains by `step`.
    pub(super) fn begin(&mut self, cx: &Context, step: &RingTransition) {
        let schedule = cx.shared.config.membership.handoff_ticks.map(|ticks| HandoffSchedule::new(ticks, step));
        self.last_tick = schedule.as_ref().map(|schedule| cx.now + schedule.last_offset());
        self.missing += u32::from(self.last_tick.is_some());
        for moved in step.moves.iter().filter(|moved| cx.shared.receivers_of(step, moved).contains(&cx.id)) {
            // A segment that contains none of the run's keys has no data to stream, so it counts as arrived.
            let has_arrived =
                cx.shared.keys.keys_of(moved.segment).is_empty() || cx.shared.starts_empty(step, moved.segment, cx.id);
            self.missing += u32::from(!has_arrived);
            let due_at =
                cx.now + schedule.as_ref().map_or(Span::ZERO, |schedule| schedule.start_offset(moved.segment, cx.id));
            self.incoming.insert(
                moved.segment,
                IncomingSegment { has_arrived, due_at, last_progress_at: cx.now, ..IncomingSegment::default() },
            );
        }
    }

    /// Returns whether the last tick has just passed, and nothing else is missing.
    pub(super) fn complete_on_last_tick(&mut self, now: SimTime) -> bool {
        let has_passed = self.last_tick.take_if(|time| *time <= now).is_some();
        self.missing -= u32::from(has_passed);
        has_passed && self.missing == 0
    }

    /// Restarts the timeouts of the segments that come from the source `from`, because their transfer is making
    /// progress. Segments without a confirmed source are included, since any node may be streaming those unasked.
    pub(super) fn on_progress(&mut self, now: SimTime, from: NodeId) {
        self.heard_at.insert(from, now);
        for incoming in
            self.incoming.values_mut().filter(|incoming| incoming.source.is_none_or(|source| source == from))
        {
            incoming.last_progress_at = now;
        }
    }

    fn pending_segment(&mut self, segment: SegmentId) -> Option<&mut IncomingSegment> {
        self.incoming.get_mut(&segment).filter(|incoming| !incoming.has_arrived)
    }

    /// Returns the missing `segment` if `source` owns it before `step`. A rival step that leads to the same ring has
    /// other owners, which may lack writes.
    fn pending_segment_of(
        &mut self,
        step: &RingTransition,
        source: NodeId,
        segment: SegmentId,
    ) -> Option<&mut IncomingSegment> {
        let is_owner = step.before.as_ref().is_some_and(|before| before.holds(source, segment));
        self.pending_segment(segment).filter(|_| is_owner)
    }

    pub(super) fn on_offer(
        &mut self,
        cx: &mut Context,
        step: &RingTransition,
        from: NodeId,
        segments: &[(SegmentId, bool)],
    ) {
        self.heard_at.insert(from, cx.now);
        let mut unconfirmed: BTreeMap<u32, Vec<SegmentId>> = BTreeMap::new();
        for &(segment, loses_segment) in segments {
            // Sources keep offering the segments that have arrived, and finding the preferred sources is slow.
            if self.pending_segment(segment).is_none() {
                continue;
            }
            let wanted = self.wanted_sources(cx, step, segment);
            let nearest = self.nearest_source(cx, step, segment);
            let is_mandatory = cx.shared.mandatory_sources(step, segment, cx.id).contains(&from);
            let Some(incoming) = self.pending_segment_of(step, from, segment) else { continue };
            if incoming.source == Some(from) {
                // The source has missed the confirmation, or has restarted since, so the confirmation is repeated.
                unconfirmed.entry(incoming.request).or_default().push(segment);
            }
            if nearest.map_or(wanted.is_empty() || wanted.contains(&from), |nearest| nearest == from) {
                // The nearest or a mandatory replica counts as a preferred source, because no better offer will come.
                incoming.add_offer(from, loses_segment || nearest.is_some() || is_mandatory);
            }
        }
        for (request, segments) in unconfirmed {
            send(cx, from, TransferMessage::Confirm { to: step.to, request, segments });
        }
        self.confirm(cx, step);
    }

    pub(super) fn on_still_streaming(
        &mut self,
        cx: &mut Context,
        step: &RingTransition,
        from: NodeId,
        segments: &[SegmentId],
    ) {
        self.heard_at.insert(from, cx.now);
        for &segment in segments {
            let Some(incoming) = self.pending_segment_of(step, from, segment) else { continue };
            match incoming.source {
                Some(source) if source == from => incoming.last_progress_at = cx.now,
                Some(_) => {}
                // This node has restarted and forgotten that it asked `from` for the range. That `from` is still
                // sending counts as a new offer to be the source.
                None => incoming.add_offer(from, step.loses_segment(from, segment)),
            }
        }
        self.confirm(cx, step);
    }

    /// Confirms a source for each segment that has none and whose best offer is good enough.
    fn confirm(&mut self, cx: &mut Context, step: &RingTransition) {
        let best_source_wait = if cx.shared.config.moves_bulk { BEST_SOURCE_WAIT_BULK } else { BEST_SOURCE_WAIT };
        let wait_expired = cx.now.since(self.started_at) >= best_source_wait;
        let request = cx.disk.background_op_count + 1;
        let mut chosen: BTreeMap<NodeId, Vec<SegmentId>> = BTreeMap::new();
        for (&segment, incoming) in self
            .incoming
            .iter_mut()
            .filter(|(_, incoming)| !incoming.has_arrived && incoming.source.is_none() && incoming.due_at <= cx.now)
        {
            if incoming.offers.is_empty() {
                continue;
            }
            let has_no_loser = || step.segment_move(segment).is_none_or(|moved| moved.losers.is_empty());
            if let Some(required) = required_sources(cx, step, segment) {
                incoming.offers.retain(|(node, _)| required.contains(node));
            }
            let Some(source) = incoming.best_offer(|| wait_expired || has_no_loser()) else { continue };
            incoming.source = Some(source);
            incoming.request = request;
            incoming.last_progress_at = cx.now;
            chosen.entry(source).or_default().push(segment);
        }
        for (source, segments) in chosen {
            send(cx, source, TransferMessage::Confirm { to: step.to, request, segments });
        }
    }

    /// Returns the index of the next batch that this node expects in the given stream of the source `from`.
    pub(super) fn next_batch_index(&self, from: NodeId, stream: u32) -> u32 {
        self.expected.get(&(from, stream)).copied().unwrap_or(0)
    }

    /// Records the arrival of the next expected batch of a stream.
    pub(super) fn on_batch(&mut self, now: SimTime, batch: &Batch) {
        self.expected.insert((batch.from, batch.stream), batch.index + 1);
        self.on_progress(now, batch.from);
    }

    /// Records that a batch for `step` has been stored. Returns whether the batch completed the last missing segment.
    pub(super) fn on_stored(&mut self, cx: &mut Context, step: &RingTransition, batch: &Batch) -> bool {
        for (key, siblings) in &batch.keys {
            // A node that had announced its readiness before a restart tracks no incoming segments.
            if let Some(incoming) = self.incoming.get_mut(&cx.shared.keys.segment(*key)) {
                incoming.keys += 1;
                incoming.bytes += siblings_bytes(siblings);
            }
        }
        let before = self.missing;
        for &segment in &batch.completed_segments {
            let wanted = self.wanted_sources(cx, step, segment);
            // Another source may have completed the segment first.
            let Some(incoming) = self.pending_segment_of(step, batch.from, segment) else { continue };
            incoming.sent_by.push(batch.from);
            if wanted.iter().any(|node| !incoming.sent_by.contains(node)) {
                incoming.source.take_if(|source| *source == batch.from);
                incoming.offers.retain(|(node, _)| *node != batch.from && wanted.contains(node));
                continue;
            }
            incoming.has_arrived = true;
            let keys = incoming.keys;
            let bytes = incoming.bytes;
            self.missing -= 1;
            cx.out.report(|| NodeEvent::RangeArrived { keys, bytes });
        }
        self.missing < before && (self.missing == 0 || mutant::is(Mutant::READY_AFTER_FIRST_RANGE))
    }

    fn is_silent(&self, now: SimTime, node: NodeId) -> bool {
        let heard_at = self.heard_at.get(&node).map_or(self.started_at, |&time| time.max(self.started_at));
        now.since(heard_at) >= REMOVED_SOURCE_TIMEOUT
    }

    /// Returns the replicas that must each send `segment`: its mandatory sources or else, if the node that loses it
    /// cannot and the rule names several replicas, the live owners. Otherwise the list is empty, and any one source
    /// suffices.
    fn wanted_sources(&self, cx: &Context, step: &RingTransition, segment: SegmentId) -> SmallVec<NodeId, 4> {
        let mandatory = cx.shared.mandatory_sources(step, segment, cx.id);
        if !mandatory.is_empty() || !orphan_sources(cx, step).are_several() || !self.is_orphaned(cx, step, segment) {
            return mandatory;
        }
        let mut live = self.live_owners(cx, step, segment);
        cx.shared.geography.prefer_region_of(cx.id, &mut live);
        live
    }

    /// Returns the nearest live owner of `segment`, which is its only acceptable source if the node that loses it
    /// cannot send it and the rule is [`Sources::NearestReplica`]. Returns `None` in all other cases.
    fn nearest_source(&self, cx: &Context, step: &RingTransition, segment: SegmentId) -> Option<NodeId> {
        if orphan_sources(cx, step) != Sources::NearestReplica || !self.is_orphaned(cx, step, segment) {
            return None;
        }
        let distance = |node: &NodeId| cx.shared.geography.proximity_key(cx.id, OpId::background(cx.id, 0), *node).0;
        self.live_owners(cx, step, segment).into_iter().filter(|node| *node != cx.id).min_by_key(distance)
    }

    /// Returns whether the node that loses `segment` will not stream it, because that node is being replaced, or is
    /// being removed while it is down.
    fn is_orphaned(&self, cx: &Context, step: &RingTransition, segment: SegmentId) -> bool {
        if let Some(plan) = cx.shared.plans.get(&step.change) {
            if matches!(plan.command, Command::Removal | Command::Replacement) {
                return true;
            } else if !cx.shared.mandatory_sources(step, segment, cx.id).is_empty() {
                return false;
            }
        }
        let can_send = |&loser: &NodeId| cx.trusts(loser) && !self.is_silent(cx.now, loser);
        let losers = step.segment_move(segment).map_or(&[][..], |moved| &moved.losers);
        let has_no_sender = !losers.is_empty() && !losers.iter().any(can_send);
        is_replacement(cx, step) || has_no_sender && required_sources(cx, step, segment).is_none()
    }

    /// Returns the owners of `segment` before `step` that are not suspected, silent or being removed, in ring order.
    fn live_owners(&self, cx: &Context, step: &RingTransition, segment: SegmentId) -> SmallVec<NodeId, 4> {
        let is_live = |&node: &NodeId| {
            cx.trusts(node) && !self.is_silent(cx.now, node) && !cx.shared.changes.is_removed(&cx.disk.view, node)
        };
        let owners = step.before.iter().flat_map(|before| before.replicas_of(segment, before.replicas()));
        owners.copied().filter(is_live).collect()
    }

    /// Stops waiting for a segment if one source has sent it and the remaining sources are silent, or if all its owners
    /// are silent and being removed. If such a node comes back, it hands over its keys as leftovers. Returns whether
    /// this ended the wait for the last missing segment.
    pub(super) fn abandon_silent_sources(&mut self, cx: &Context, step: &RingTransition) -> bool {
        // The first members of a ring have no sources to wait for.
        let Some(before) = &step.before else { return false };
        let is_gone =
            |&node: &NodeId| self.is_silent(cx.now, node) && cx.shared.changes.is_removed(&cx.disk.view, node);
        let mut abandoned = Vec::new();
        for (&segment, incoming) in self.incoming.iter().filter(|(_, incoming)| !incoming.has_arrived) {
            let are_all_gone = before.replicas_of(segment, before.replicas()).iter().all(is_gone);
            let have_all_sent = !are_all_gone
                && !incoming.sent_by.is_empty()
                && self.wanted_sources(cx, step, segment).iter().all(|node| incoming.sent_by.contains(node));
            if (are_all_gone || have_all_sent) && cx.shared.mandatory_sources(step, segment, cx.id).is_empty() {
                abandoned.push(segment);
            }
        }

        for &segment in &abandoned {
            self.pending_segment(segment).expect("the segment is still missing").has_arrived = true;
            self.missing -= 1;
        }
        !abandoned.is_empty() && self.missing == 0
    }

    /// Replaces sources that have timed out. The sources in `being_stored` are exempt, because this node is still
    /// storing their batches.
    pub(super) fn replace_sources(&mut self, cx: &mut Context, step: &RingTransition, being_stored: BTreeSet<NodeId>) {
        for from in being_stored {
            self.on_progress(cx.now, from);
        }
        let config = cx.shared.config.transfer;
        let is_late = |incoming: &IncomingSegment| {
            !incoming.has_arrived && cx.now.since(incoming.last_progress_at) >= SOURCE_TIMEOUT
        };
        for (&segment, incoming) in self.incoming.iter_mut().filter(|(_, incoming)| is_late(incoming)) {
            let timed_out = incoming.source.take();
            if timed_out.is_some() {
                cx.out.reach(CoveragePoint::DonorGivenUp);
            }
            incoming.offers.retain(|(node, _)| Some(*node) != timed_out);
            if !config.confirm {
                let before = step.before.as_ref().expect("an incoming segment has previous owners");
                // Sources stream unasked in this mode, but the stream was lost. From now on this node requests the
                // segment from its previous owners, round robin.
                let mut mandatory = cx.shared.mandatory_sources(step, segment, cx.id);
                mandatory.retain(|node| !incoming.sent_by.contains(node));
                let owners =
                    if mandatory.is_empty() { before.replicas_of(segment, before.replicas()) } else { &mandatory };
                let start = owners.iter().position(|&node| Some(node) == timed_out).map_or(0, |index| index + 1);
                let next =
                    (0..owners.len()).map(|offset| owners[(start + offset) % owners.len()]).find(|&node| node != cx.id);
                incoming.offers = next.map(|node| (node, true)).into_iter().collect();
                incoming.last_progress_at = cx.now;
            }
        }
        self.confirm(cx, step);
    }
}

/// Returns the only nodes that may send `segment`, or `None` if any owner may. Without a supervisor, which would fail
/// the change, a strict join does not insist on a node that is being removed.
fn required_sources(cx: &Context, step: &RingTransition, segment: SegmentId) -> Option<SmallVec<NodeId, 4>> {
    if cx.shared.changes.is_supervised {
        return Some(cx.shared.mandatory_sources(step, segment, cx.id)).filter(|sources| !sources.is_empty());
    }
    let is_join = |&change: &u32| matches!(cx.shared.changes.get(change).kind, ChangeKind::Join(_));
    if !step.changes.iter().all(is_join)
        || cx.shared.config.membership_rules(Command::Join).sources.rule != Sources::Loser
    {
        return None;
    }
    let losers = &step.segment_move(segment)?.losers[..];
    losers.iter().any(|&loser| !cx.shared.changes.is_removed(&cx.disk.view, loser)).then(|| losers.into())
}

/// Returns which replicas stream a range whose former owner is dead.
fn orphan_sources(cx: &Context, step: &RingTransition) -> Sources {
    let command = if is_replacement(cx, step) { Command::Replacement } else { Command::Removal };
    cx.shared.config.membership_rules(command).sources.rule
}

fn is_replacement(cx: &Context, step: &RingTransition) -> bool {
    step.changes.iter().any(|&change| cx.shared.changes.get(change).kind.is_replacement())
}

/// Stores the versions of transferred keys, and counts the keys and bytes in the node's statistics.
pub(super) fn store_keys(cx: &mut Context, keys: &[(KeyId, Siblings)]) {
    for (key, siblings) in keys {
        let mut is_new = false;
        for version in siblings.iter() {
            is_new |= cx.apply_from(*key, version, AppliedBy::Transfer);
        }
        cx.stats.moved_keys += 1;
        cx.stats.duplicate_keys += u64::from(!is_new);
    }
    cx.stats.moved_bytes += keys_bytes(keys);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_losing_segment_is_preferred_source() {
        let mut incoming = IncomingSegment::default();
        assert_eq!(incoming.best_offer(|| true), None);
        incoming.add_offer(NodeId(1), false);
        incoming.add_offer(NodeId(2), false);
        assert_eq!((incoming.best_offer(|| false), incoming.best_offer(|| true)), (None, Some(NodeId(1))));
        incoming.add_offer(NodeId(3), true);
        assert_eq!(incoming.best_offer(|| false), Some(NodeId(3)));
    }
}
