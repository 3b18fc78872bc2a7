//! Predicts which copies and hints would still reach an owner of their key after a run ends.
//!
//! Reads in a healthy cluster ask only owners, so a copy that never reaches one is *stranded*. The forecast assumes that
//! active faults heal and that no new fault or command follows. It therefore ignores read repair, which sees a
//! non-owner's copy only during a fault.

use crate::cluster::observation::FinalState;
use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::protocol::config::{Config, Deliver, HintHolder, Hints, LeftoverPolicy, RecoveredNode};
use crate::protocol::membership_rules::{Command, PendingHints};
use crate::ring::Placement;
use crate::version::Version;

/// A forecast of deliveries from the final state of a run.
#[derive(Clone, Copy)]
pub(crate) struct DeliveryForecast<'a> {
    config: &'a Config,
    ending: &'a FinalState<'a>,
    placement: &'a Placement,
}

impl<'a> DeliveryForecast<'a> {
    /// Returns `None` if the ring has no members.
    pub(crate) fn new(config: &'a Config, ending: &'a FinalState<'a>) -> Option<DeliveryForecast<'a>> {
        Some(DeliveryForecast { config, ending, placement: ending.placement? })
    }

    /// Returns whether `holder`'s copy of `key` is already on an owner, or will be transferred to one.
    pub(crate) fn will_deliver_copy(self, holder: NodeId, key: KeyId) -> bool {
        let segment = self.ending.nodes.keys.segment(key);
        if self.is_owner(holder, segment) {
            return true;
        }
        // A node searches its table for keys that it does not own when it restarts, and when its ring changes.
        let node = self.ending.nodes.node(holder);
        let will_change_ring = !self.placement.pending.is_empty() || self.ending.has_stale_ring[holder.index()];
        let will_search = self.ending.crashed[holder.index()] || will_change_ring;
        self.may_hand_over(holder, segment) && (will_search || node.has_leftover(segment))
    }

    /// Returns whether the hint that `holder` stores for `target` is readable on an owner of `key`, or will reach one.
    pub(crate) fn will_deliver_hint(self, holder: NodeId, target: NodeId, key: KeyId) -> bool {
        let Some(hints) = self.config.hints else { return false };
        let segment = self.ending.nodes.keys.segment(key);
        if hints.holder == HintHolder::StandIn && self.is_owner(holder, segment) {
            return true;
        }
        let has_route = if self.placement.ring.is_member(target) {
            let is_readdressed = self.config.membership_rules(Command::Join).hints.rule != PendingHints::Delivered;
            is_readdressed || self.may_hand_over(target, segment)
        } else {
            self.config.membership.redirects_hints
        };
        (has_route || self.is_owner(target, segment)) && self.will_send_hints(hints, holder, target, segment)
    }

    /// Returns the versions of `key` that are in flight to an owner, or queued there.
    pub(crate) fn in_flight_versions(self, key: KeyId) -> impl Iterator<Item = &'a Version> {
        let segment = self.ending.nodes.keys.segment(key);
        let writes = self.ending.writes_in_flight.get(&key).into_iter().flatten();
        writes.filter(move |(receiver, _)| self.is_owner(*receiver, segment)).map(|(_, version)| version)
    }

    /// Returns whether `node` owns the segment, or will once the current membership change completes.
    fn is_owner(self, node: NodeId, segment: SegmentId) -> bool {
        let is_gaining = self.placement.gaining.get(&segment).is_some_and(|nodes| nodes.contains(&node));
        is_gaining || self.placement.ring.holds(node, segment)
    }

    /// Returns whether `node` transfers its keys in `segment` to their owners on noticing that it does not own them.
    fn may_hand_over(self, node: NodeId, segment: SegmentId) -> bool {
        self.config.transfer.leftovers == LeftoverPolicy::HandedOver
            && !self.ending.nodes.node(node).has_surplus(segment)
    }

    fn will_send_hints(self, hints: Hints, holder: NodeId, target: NodeId, segment: SegmentId) -> bool {
        let sender = self.ending.nodes.node(holder);
        let will_restart = self.ending.crashed[target.index()] && self.placement.ring.is_member(target);
        let will_request_hints = will_restart && hints.recovered_node == RecoveredNode::Waits;
        if will_request_hints || self.ending.nodes.node(target).waits_for_hints() || sender.is_sending_hints(target) {
            return true;
        }
        let is_scanned = hints.scan_every.is_some();
        match hints.deliver {
            Deliver::Scan | Deliver::SecondScan => is_scanned,
            Deliver::Recovery => is_scanned || !sender.trusts(target),
            Deliver::Idle(rule) => is_scanned && sender.can_become_idle(self.config, rule, segment),
        }
    }
}
