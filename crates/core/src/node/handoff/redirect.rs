//! Hints whose owner has left the ring, and so will never collect them.
//!
//! The owner's keys have new owners, but the holder of a hint cannot know which of them lack the write. So the holder
//! offers the hint to each new owner, sends it to those that request it, and deletes it once all new owners have the
//! write.

use std::collections::BTreeSet;

use smallvec::SmallVec;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::storage::queue::{Job, JobWork};
use crate::protocol::coverage::CoveragePoint;
use crate::ring::Placement;
use crate::store::HintKey;
use crate::version::{Applied, ClockScope, Siblings, Version};

use super::readdress::{all_replicas, is_readdressed, sender_may_readdress};
use super::{Handoff, HintRoute};

/// Returns whether this node knows that `owner` has left the ring. False for an owner whose join this node has not
/// learnt of yet.
pub(super) fn has_left(cx: &mut Context, owner: NodeId) -> bool {
    !cx.placement().ring.is_member(owner) && cx.shared.changes.is_removed(&cx.disk.view, owner)
}

/// Returns the nodes that must all get a redirected hint for `key`.
fn new_owners(cx: &Context, placement: &Placement, key: KeyId) -> SmallVec<NodeId, 4> {
    if sender_may_readdress(cx) {
        all_replicas(cx, placement, key)
    } else {
        placement.ring.replicas_of(cx.shared.keys.segment(key), placement.ring.replicas()).into()
    }
}

/// Returns whether a hint may go to other nodes than its owner.
fn may_redirect(cx: &Context, placement: &Placement, hint_key: &HintKey) -> bool {
    let has_left =
        !placement.ring.is_member(hint_key.owner) && cx.shared.changes.is_removed(&cx.disk.view, hint_key.owner);
    !sender_may_readdress(cx) || has_left || is_readdressed(cx, placement, hint_key)
}

impl Handoff {
    /// Starts to deliver the hints that are no longer for `owner` alone to the unsuspected new owners of their keys.
    pub(super) fn redirect(&mut self, cx: &mut Context, owner: NodeId) {
        let placement = cx.placement();
        let mut hint_keys: Vec<HintKey> = cx.disk.hints.of_owner(owner).map(|(hint_key, _)| *hint_key).collect();
        hint_keys.retain(|hint_key| may_redirect(cx, &placement, hint_key));
        let receivers: BTreeSet<NodeId> =
            hint_keys.iter().flat_map(|hint_key| new_owners(cx, &placement, hint_key.key)).collect();
        // The last node that lacked a hint may have lost the key's range meanwhile. Such a hint needs no more delivery.
        for hint_key in hint_keys {
            self.delete_if_delivered(cx, hint_key, None);
        }
        cx.update_hint_gauges();
        for to in receivers {
            if cx.trusts(to) {
                self.deliver(cx, HintRoute { owner, to }, None);
            }
        }
    }

    /// Offers a batch of hints to a new owner. If this node is that new owner, it stores the writes directly.
    #[expect(clippy::box_collection, reason = "messages box their hints to keep the enum of messages small")]
    pub(super) fn offer(
        &mut self,
        cx: &mut Context,
        (to, op): (NodeId, OpId),
        batch_number: u32,
        hints: Box<Vec<(KeyId, Version)>>,
    ) {
        cx.out.reach(CoveragePoint::HintRedirected);
        if to != cx.id {
            cx.out.send(Endpoint::node(to), op, 0, Message::HintsOffer { batch: batch_number, hints });
            return;
        }
        let work = JobWork::Request(Message::Hints { batch: batch_number, hints });
        if cx.submit(Job { from: cx.id, op, attempt: 0, work }).is_some() {
            self.on_ack(cx, batch_number);
        }
    }

    /// Returns whether a hint must still be sent on `route`.
    pub(super) fn takes_route(
        &self,
        cx: &Context,
        placement: &Placement,
        hint_key: &HintKey,
        route: HintRoute,
    ) -> bool {
        if route.to == route.owner && !is_readdressed(cx, placement, hint_key) {
            return true;
        }
        may_redirect(cx, placement, hint_key)
            && new_owners(cx, placement, hint_key.key).contains(&route.to)
            && self.acked_by.get(hint_key).is_none_or(|by| !by.contains(&route.to))
    }

    /// Records that the new owner `by`, if one is given, has acknowledged a hint. Returns whether all new owners have
    /// done so.
    pub(super) fn record_new_owner_ack(&mut self, cx: &mut Context, hint_key: HintKey, by: Option<NodeId>) -> bool {
        if let Some(by) = by {
            let acked_by = self.acked_by.entry(hint_key).or_default();
            if !acked_by.contains(&by) {
                acked_by.push(by);
            }
        }
        let placement = cx.placement();
        let owners = new_owners(cx, &placement, hint_key.key);
        let acked_by = self.acked_by.get(&hint_key).map_or(&[][..], |acked_by| acked_by);
        owners.iter().all(|owner| acked_by.contains(owner))
    }

    /// Sends a new owner the hints that it has requested from an offered batch. `wanted` holds indexes into that batch.
    pub(crate) fn on_hints_wanted(
        &mut self,
        cx: &mut Context,
        (from, op): (NodeId, OpId),
        batch_number: u32,
        wanted: &[u32],
    ) {
        // Since the offer, the batch may have been acknowledged, superseded or forgotten in a crash.
        let Some(batch) = self.batches.get_mut(&batch_number) else { return };
        assert_eq!(batch.route.to, from, "a batch is offered to one node only");
        batch.last_heard_at = cx.now;
        let wanted = wanted.iter().map(|&index| batch.hints.get(index as usize).expect("a wanted hint was offered"));
        // A hint may have expired, or been replaced or wiped, since the offer.
        let hints = wanted.filter_map(|&hint_key| Some((hint_key.key, cx.disk.hints.get(hint_key)?.version.clone())));
        let hints = Box::new(hints.collect());
        self.send(cx, (from, op), batch_number, hints);
    }
}

/// Answers an offer of hints whose owner has left the ring. Requests the hints that this node lacks, or acknowledges
/// the batch if it lacks none.
pub(in crate::node) fn on_offer(cx: &mut Context, (from, op): (NodeId, OpId), batch: u32, hints: &[(KeyId, Version)]) {
    let lacks = |(key, version): &(KeyId, Version)| {
        let mut siblings = Siblings::from(cx.disk.table.get(*key));
        matches!(siblings.apply(version, cx.disk.scheme, ClockScope::Write), Applied::Stored { .. })
    };
    let wanted: Vec<u32> = (0..).zip(hints).filter(|(_, hint)| lacks(hint)).map(|(index, _)| index).collect();
    let response = if wanted.is_empty() {
        Message::HintsAck { batch }
    } else {
        Message::HintsWanted { batch, wanted: Box::new(wanted) }
    };
    cx.out.send_to_node(from, op, response);
}
