//! Timeouts: one queue per length, first in, first out.
//!
//! Timeouts of one length are due in the order in which they were set, so they need no sorting; and nearly all of them
//! are obsolete long before they are due, so the obsolete ones at the head of a lane are dropped whenever it
//! has grown to twice its length. In a general queue they would halve the speed of a run. Timers of random lengths belong in the event queue,
//! since each length opens a lane.

use super::queue::{NEVER, SortKey, key_time, sort_key};
use super::time::{SimTime, Span};
use std::collections::VecDeque;

/// Obsolete timeouts are dropped from lanes that have at least so many.
const SEARCHED: usize = 32;

/// With so many left they are also dropped from behind a live one: that of a lost message stays until it is due.
const SIFTED: usize = 1024;

/// All timeouts of one length.
#[derive(Clone, Debug)]
struct Lane<T> {
    after: Span,
    waiting: VecDeque<(SortKey, T)>,
    /// At this length the obsolete timers at the head are dropped: twice what was left the last time.
    full_at: usize,
}

impl<T> Lane<T> {
    fn head(&self) -> SortKey {
        self.waiting.front().map_or(NEVER, |(key, _)| *key)
    }
}

/// Timeouts in exact (time, number) order.
#[derive(Clone, Debug)]
pub struct Timers<T> {
    lanes: Vec<Lane<T>>,
    /// The least head of all lanes, with its lane.
    least: (SortKey, usize),
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Timers<T> {
    /// Without timers.
    pub fn new() -> Timers<T> {
        Timers { lanes: Vec::new(), least: (NEVER, 0) }
    }

    /// Sets a timer for `now + after`. Timers of this length that `is_live` denies may be dropped and will never be due;
    /// `seq` decides between timers of one instant.
    ///
    /// # Panics
    /// If `now` goes backwards.
    #[inline(always)]
    pub fn set(&mut self, now: SimTime, after: Span, seq: u64, payload: T, is_live: impl Fn(&T) -> bool) {
        let place = self.lanes.iter().position(|lane| lane.after == after).unwrap_or_else(|| {
            self.lanes.push(Lane { after, waiting: VecDeque::new(), full_at: SEARCHED });
            self.lanes.len() - 1
        });
        if self.lanes[place].waiting.len() >= self.lanes[place].full_at {
            self.drop_obsolete(place, is_live);
        }
        let lane = &mut self.lanes[place];
        let key = sort_key(now + after, seq, 0);
        assert!(
            lane.waiting.back().is_none_or(|(last, _)| *last < key),
            "timers of one length are set in the order of time"
        );
        lane.waiting.push_back((key, payload));
        if key < self.least.0 {
            self.least = (key, place);
        }
    }

    /// The key of the earliest timer.
    #[inline]
    pub(super) fn peek_key(&self) -> SortKey {
        self.least.0
    }

    /// Removes the earliest timer, which may be obsolete.
    pub(super) fn pop_earliest(&mut self) -> T {
        let (_, payload) =
            self.lanes[self.least.1].waiting.pop_front().expect("the lane with the least head has a head");
        self.find_least();
        payload
    }

    /// The time of the earliest timer that `is_wanted` accepts.
    pub(super) fn earliest(&self, is_wanted: impl Fn(&T) -> bool) -> Option<SimTime> {
        let first = self.lanes.iter().filter_map(|lane| lane.waiting.iter().find(|(_, payload)| is_wanted(payload)));
        first.map(|(key, _)| key_time(*key)).min()
    }

    /// Obsolete timers included.
    #[cfg(test)]
    fn len(&self) -> usize {
        self.lanes.iter().map(|lane| lane.waiting.len()).sum()
    }

    #[inline(never)]
    fn drop_obsolete(&mut self, place: usize, is_live: impl Fn(&T) -> bool) {
        let lane = &mut self.lanes[place];
        while lane.waiting.front().is_some_and(|(_, payload)| !is_live(payload)) {
            lane.waiting.pop_front();
        }
        if lane.waiting.len() >= SIFTED {
            lane.waiting.retain(|(_, payload)| is_live(payload));
        }
        lane.full_at = SEARCHED.max(2 * lane.waiting.len());
        self.find_least();
    }

    fn find_least(&mut self) {
        let heads = self.lanes.iter().enumerate().map(|(place, lane)| (lane.head(), place));
        self.least = heads.min().unwrap_or((NEVER, 0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::queue::{key_seq, key_time};
    use crate::kernel::rng::{Purpose, Stream};
    use std::collections::BTreeMap;

    const LIVE: fn(&u64) -> bool = |_| true;

    fn peek(timers: &Timers<u64>) -> Option<(SimTime, u64)> {
        let least = timers.peek_key();
        (least != NEVER).then(|| (key_time(least), key_seq(least)))
    }

    fn pop(timers: &mut Timers<u64>) -> Option<(SimTime, u64, u64)> {
        peek(timers).map(|(at, seq)| (at, seq, timers.pop_earliest()))
    }

    #[test]
    fn timers_fall_due_in_the_order_of_time() {
        let mut timers = Timers::new();
        timers.set(SimTime(0), Span(100), 0, 7, LIVE);
        timers.set(SimTime(10), Span(20), 1, 8, LIVE);
        timers.set(SimTime(80), Span(20), 2, 9, LIVE);
        assert_eq!(peek(&timers), Some((SimTime(30), 1)));
        let order: Vec<_> = std::iter::from_fn(|| pop(&mut timers)).collect();
        assert_eq!(order, [(SimTime(30), 1, 8), (SimTime(100), 0, 7), (SimTime(100), 2, 9)]);
    }

    #[test]
    fn obsolete_timers_at_the_head_do_not_pile_up() {
        let mut timers = Timers::new();
        for seq in 0..1_000 {
            // Each timer is obsolete by the time that the next is set.
            timers.set(SimTime(seq), Span(1_000_000), seq, seq, |&payload| payload + 1 > seq);
            assert!(timers.len() <= SEARCHED, "only the newest is live");
        }
    }

    #[test]
    fn the_order_is_that_of_a_plain_sorted_map() {
        for seed in 0..20 {
            let mut random = Stream::new(seed, Purpose::Chaos, 1);
            let mut timers = Timers::new();
            let mut plain = BTreeMap::new();
            let mut now = SimTime(0);
            for seq in 0..3_000 {
                now += Span(random.below(50));
                while peek(&timers).is_some_and(|(at, _)| at <= now) {
                    let (at, seq, payload) = pop(&mut timers).expect("what was peeked can be popped");
                    assert_eq!(plain.pop_first(), Some(((at, seq), payload)), "seed {seed}");
                }
                let after = Span([10, 1_000, 1_000, 5_000, 0][random.below(5) as usize]);
                timers.set(now, after, seq, seq, LIVE);
                plain.insert((now + after, seq), seq);
                assert_eq!(peek(&timers), plain.first_key_value().map(|(&key, _)| key), "seed {seed}");
            }
            assert_eq!(timers.len(), plain.len());
        }
    }

    #[test]
    fn live_timers_are_never_lost_whatever_is_dropped() {
        for seed in 0..20 {
            let mut random = Stream::new(seed, Purpose::Chaos, 6);
            let mut timers = Timers::new();
            let mut live = BTreeMap::new();
            let (mut now, mut dropped) = (SimTime(0), 0);
            for seq in 0..3_000u64 {
                now += Span(random.below(50));
                while peek(&timers).is_some_and(|(at, _)| at <= now) {
                    let (at, seq, _) = pop(&mut timers).expect("what was peeked can be popped");
                    if live.first_key_value() == Some((&(at, seq), &seq)) {
                        live.pop_first();
                    } else {
                        assert!(!live.contains_key(&(at, seq)), "nothing overtakes a live timer (seed {seed})");
                    }
                }
                assert!(live.first_key_value().is_none_or(|(key, _)| key.0 > now), "nothing live is overdue");
                // Most timers become obsolete before they are due.
                if random.chance(0.9) && !live.is_empty() {
                    let nth = random.below(live.len() as u64) as usize;
                    let key = *live.keys().nth(nth).expect("there are so many");
                    live.remove(&key);
                }
                let after = Span([10, 1_000, 5_000][random.below(3) as usize]);
                let held = timers.len();
                timers.set(now, after, seq, seq, |timer| live.values().any(|seq| seq == timer));
                dropped += held + 1 - timers.len();
                live.insert((now + after, seq), seq);
            }
            assert!(dropped > 500, "obsolete timers were dropped, {dropped} of them");
        }
    }

    #[test]
    fn obsolete_timers_do_not_pile_up_behind_live_ones() {
        let mut timers = Timers::new();
        let is_live = |number: &u64| number.is_multiple_of(1_000);
        for number in 0..20_000 {
            timers.set(SimTime(number), Span(1 << 20), number, number, is_live);
        }
        assert!(timers.len() < 2 * SIFTED);
        assert_eq!((0..timers.len()).map(|_| timers.pop_earliest()).filter(is_live).count(), 20);
    }
}
