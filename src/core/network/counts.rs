//! Counts of messages and bytes, leg by leg.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::envelope::{DropReason, MessageFate};
use super::leg::{Leg, TrafficClass};

/// Messages of one leg, or of several together.
///
/// Every copy ends in one way: `messages + duplicated` is the number of copies delivered to a node or client, running
/// or not, plus [`Counts::lost`], plus those in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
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
    pub to_itself: u64,
}

impl Counts {
    /// Copies that never arrived.
    pub const fn lost(&self) -> u64 {
        self.lost_by_chance + self.lost_by_cut + self.lost_by_script
    }

    /// Adds other counts.
    pub fn add(&mut self, other: &Counts) {
        self.messages += other.messages;
        self.bytes += other.bytes;
        self.duplicated += other.duplicated;
        self.lost_by_chance += other.lost_by_chance;
        self.lost_by_cut += other.lost_by_cut;
        self.lost_by_script += other.lost_by_script;
        self.to_itself += other.to_itself;
    }

    pub(super) fn lose(&mut self, cause: DropReason) {
        match cause {
            DropReason::Chance => self.lost_by_chance += 1,
            DropReason::Cut => self.lost_by_cut += 1,
            DropReason::Script => self.lost_by_script += 1,
        }
    }
}

/// The numbers of all legs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Totals {
    /// Indexed by [`Leg::index`].
    pub legs: [Counts; Leg::COUNT],
    /// How many of the messages dropped by cuts were in flight when the cut began.
    pub cut_on_the_way: u64,
}

impl Totals {
    /// Of one leg.
    pub const fn leg(&self, leg: Leg) -> &Counts {
        &self.legs[leg.index()]
    }

    /// All legs of a class together.
    pub fn class(&self, class: TrafficClass) -> Counts {
        self.sum(|leg| leg.class() == class)
    }

    /// Of all legs.
    pub fn all(&self) -> Counts {
        self.sum(|_| true)
    }

    fn sum(&self, which: impl Fn(Leg) -> bool) -> Counts {
        let mut sum = Counts::default();
        for leg in Leg::ALL.into_iter().filter(|leg| which(*leg)) {
            sum.add(self.leg(leg));
        }
        sum
    }

    #[inline]
    pub(super) fn sent(&mut self, leg: Leg, bytes: u64) {
        let counts = &mut self.legs[leg.index()];
        counts.messages += 1;
        counts.bytes += bytes;
    }

    pub(super) fn ended(&mut self, leg: Leg, fate: MessageFate) {
        let counts = &mut self.legs[leg.index()];
        match fate {
            MessageFate::Deliver(_) => {}
            MessageFate::Twice(..) => counts.duplicated += 1,
            MessageFate::Lost(cause) => counts.lose(cause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::SimTime;

    #[test]
    fn a_class_is_the_sum_of_its_legs() {
        let mut totals = Totals::default();
        totals.sent(Leg::Gossip, 100);
        totals.ended(Leg::Gossip, MessageFate::Lost(DropReason::Cut));
        totals.sent(Leg::Probe, 10);
        totals.ended(Leg::Probe, MessageFate::Twice(SimTime(1), SimTime(2)));
        totals.sent(Leg::Hint, 1);
        let gossip = totals.class(TrafficClass::Gossip);
        assert_eq!((gossip.messages, gossip.bytes, gossip.lost(), gossip.duplicated), (2, 110, 1, 1));
        assert_eq!(totals.all().messages, 3);
        assert_eq!(totals.class(TrafficClass::Transfer), Counts::default());
    }
}
