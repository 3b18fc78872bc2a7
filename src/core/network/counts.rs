//! Counts of messages and bytes, leg by leg.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::envelope::{DropReason, MessageFate};
use super::leg::{Leg, TrafficClass};

/// Messages of one leg, or of several together.
///
/// Every copy ends in one way: `messages + duplicated` is the number of copies delivered to a node or client, running
/// or not, plus [`TrafficCounts::lost`], plus those in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TrafficCounts {
    /// Messages to other endpoints.
    pub messages: u64,
    /// Their bytes, each message once.
    pub bytes: u64,
    /// Second copies that the network created.
    pub duplicated: u64,
    pub lost_by_chance: u64,
    /// Dropped by a cut, at sending or in flight (then each copy counts).
    pub lost_by_cut: u64,
    /// Dropped by a script.
    pub lost_by_script: u64,
    /// Messages of a node to itself, which are part of no other count.
    pub loopback: u64,
}

impl TrafficCounts {
    /// Copies that never arrived.
    pub const fn lost(&self) -> u64 {
        self.lost_by_chance + self.lost_by_cut + self.lost_by_script
    }

    /// Adds other counts.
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

/// The numbers of all legs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TrafficTotals {
    /// Indexed by [`Leg::index`].
    pub legs: [TrafficCounts; Leg::COUNT],
    /// How many of the messages dropped by cuts were in flight when the cut began.
    pub cut_in_flight: u64,
}

impl TrafficTotals {
    /// Of one leg.
    pub const fn leg(&self, leg: Leg) -> &TrafficCounts {
        &self.legs[leg.index()]
    }

    /// All legs of a class together.
    pub fn class(&self, class: TrafficClass) -> TrafficCounts {
        self.sum(|leg| leg.class() == class)
    }

    /// Of all legs.
    pub fn all(&self) -> TrafficCounts {
        self.sum(|_| true)
    }

    fn sum(&self, which: impl Fn(Leg) -> bool) -> TrafficCounts {
        let mut sum = TrafficCounts::default();
        for leg in Leg::ALL.into_iter().filter(|leg| which(*leg)) {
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
    fn a_class_is_the_sum_of_its_legs() {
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
