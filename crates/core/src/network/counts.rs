//! Message and byte counters for each leg, updated by the network.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::envelope::{DropReason, MessageFate};
use super::leg::{Leg, TrafficClass};

/// Traffic counters for one leg, or summed over several.
///
/// Every copy is accounted for: `messages + duplicated` equals the copies delivered (even to a crashed receiver), plus
/// [`TrafficCounts::lost`], plus the copies in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TrafficCounts {
    /// Messages sent to other endpoints.
    pub messages: u64,
    /// Bytes sent, excluding duplicates.
    pub bytes: u64,
    /// Duplicates created by the network.
    pub duplicated: u64,
    pub lost_by_chance: u64,
    /// Dropped by a partition, when sent or in flight. In flight, each copy counts separately.
    pub lost_by_cut: u64,
    /// Dropped by a script.
    pub lost_by_script: u64,
    /// Messages from a node to itself, which are excluded from all other counters.
    pub loopback: u64,
}

impl TrafficCounts {
    /// Returns the number of copies that never arrived.
    pub const fn lost(&self) -> u64 {
        self.lost_by_chance + self.lost_by_cut + self.lost_by_script
    }

    /// Adds `other` to these counters.
    pub fn add(&mut self, other: &TrafficCounts) {
        self.messages += other.messages;
        self.bytes += other.bytes;
        self.duplicated += other.duplicated;
        self.lost_by_chance += other.lost_by_chance;
        self.lost_by_cut += other.lost_by_cut;
        self.lost_by_script += other.lost_by_script;
        self.loopback += other.loopback;
    }

    pub(super) fn record_loss(&mut self, cause: DropReason) {
        match cause {
            DropReason::Chance => self.lost_by_chance += 1,
            DropReason::Cut => self.lost_by_cut += 1,
            DropReason::Script => self.lost_by_script += 1,
        }
    }
}

/// Traffic counters for all legs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TrafficTotals {
    /// Indexed by [`Leg::index`].
    pub legs: [TrafficCounts; Leg::COUNT],
    /// The number of messages that a partition dropped in flight rather than when sent, including those whose
    /// connection was abandoned.
    pub cut_in_flight: u64,
}

impl TrafficTotals {
    /// Returns the counters for `leg`.
    pub const fn leg(&self, leg: Leg) -> &TrafficCounts {
        &self.legs[leg.index()]
    }

    /// Returns the sum over all legs in `class`.
    pub fn class(&self, class: TrafficClass) -> TrafficCounts {
        self.sum(|leg| leg.class() == class)
    }

    /// Returns the sum over all legs.
    pub fn all(&self) -> TrafficCounts {
        self.sum(|_| true)
    }

    fn sum(&self, include: impl Fn(Leg) -> bool) -> TrafficCounts {
        let mut sum = TrafficCounts::default();
        for leg in Leg::ALL.into_iter().filter(|leg| include(*leg)) {
            sum.add(self.leg(leg));
        }
        sum
    }

    #[inline]
    pub(super) fn record_sent(&mut self, leg: Leg, bytes: u64) {
        let counts = &mut self.legs[leg.index()];
        counts.messages += 1;
        counts.bytes += bytes;
    }

    pub(super) fn record_fate(&mut self, leg: Leg, fate: MessageFate) {
        let counts = &mut self.legs[leg.index()];
        match fate {
            MessageFate::Deliver(_) => {}
            MessageFate::Twice(..) => counts.duplicated += 1,
            MessageFate::Lost(cause) => counts.record_loss(cause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::SimTime;

    #[test]
    fn class_totals_sum_their_legs() {
        let mut totals = TrafficTotals::default();
        totals.record_sent(Leg::Gossip, 100);
        totals.record_fate(Leg::Gossip, MessageFate::Lost(DropReason::Cut));
        totals.record_sent(Leg::Probe, 10);
        totals.record_fate(Leg::Probe, MessageFate::Twice(SimTime(1), SimTime(2)));
        totals.record_sent(Leg::Hint, 1);
        let gossip = totals.class(TrafficClass::Gossip);
        assert_eq!((gossip.messages, gossip.bytes, gossip.lost(), gossip.duplicated), (2, 110, 1, 1));
        assert_eq!(totals.all().messages, 3);
        assert_eq!(totals.class(TrafficClass::Transfer), TrafficCounts::default());
    }
}
