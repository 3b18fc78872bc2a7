//! The timers behind `EventQueue`, kept in one FIFO queue (a lane) per duration.
//!
//! Timers of equal duration expire in the order in which they were set, so they need no sorting. Nearly all become
//! obsolete long before they expire, so a lane drops obsolete timers from its head whenever it doubles in length.
//! Keeping them in the event queue would halve the simulation speed. Timers with random durations do belong there,
//! because each distinct duration opens a lane.

use super::queue::{NEVER, SortKey, key_time, sort_key};
use super::time::{SimTime, Span};
use std::collections::VecDeque;

/// The minimum lane length at which obsolete timers are pruned from the head.
const MIN_PRUNE_LEN: usize = 32;

/// If this many timers remain, the whole lane is pruned: the live timer of a lost message blocks the head until it
/// expires.
const FULL_PRUNE_LEN: usize = 1024;

/// The pending timers of one duration.
#[derive(Clone, Debug)]
struct Lane<T> {
    after: Span,
    pending: VecDeque<(SortKey, T)>,
    /// The length that triggers the next pruning: twice the length after the previous one.
    prune_at: usize,
}

impl<T> Lane<T> {
    fn head(&self) -> SortKey {
        self.pending.front().map_or(NEVER, |(key, _)| *key)
    }
}

/// Pending timers, ordered by (time, sequence number).
#[derive(Clone, Debug)]
pub(crate) struct Timers<T> {
    lanes: Vec<Lane<T>>,
    /// The smallest head key of any lane, and that lane's index.
    min_head: (SortKey, usize),
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Timers<T> {
    /// Creates an empty timer set.
    pub(crate) fn new() -> Timers<T> {
        Timers { lanes: Vec::new(), min_head: (NEVER, 0) }
    }

    /// Sets a timer for `now + after`. Timers of this duration that fail `is_live` may be dropped without firing. `seq`
    /// breaks ties between simultaneous timers.
    ///
    /// # Panics
    /// If `now` goes backwards.
    #[inline(always)]
    pub(crate) fn set(&mut self, now: SimTime, after: Span, seq: u64, payload: T, is_live: impl Fn(&T) -> bool) {
        let lane_index = self.lanes.iter().position(|lane| lane.after == after).unwrap_or_else(|| {
            self.lanes.push(Lane { after, pending: VecDeque::new(), prune_at: MIN_PRUNE_LEN });
            self.lanes.len() - 1
        });
        if self.lanes[lane_index].pending.len() >= self.lanes[lane_index].prune_at {
            self.drop_obsolete(lane_index, is_live);
        }
        let lane = &mut self.lanes[lane_index];
        let key = sort_key(now + after, seq, 0);
        assert!(
            lane.pending.back().is_none_or(|(last, _)| *last < key),
            "timers of one length are set in the order of time"
        );
        lane.pending.push_back((key, payload));
        if key < self.min_head.0 {
            self.min_head = (key, lane_index);
        }
    }

    /// Returns the earliest timer's key, or [`NEVER`].
    #[inline]
    pub(super) fn peek_key(&self) -> SortKey {
        self.min_head.0
    }

    /// Removes the earliest timer, which may be obsolete.
    pub(super) fn pop_earliest(&mut self) -> T {
        let (_, payload) =
            self.lanes[self.min_head.1].pending.pop_front().expect("the lane with the least head has a head");
        self.update_min_head();
        payload
    }

    /// Returns the deadline of the earliest timer that satisfies `predicate`.
    pub(super) fn earliest(&self, predicate: impl Fn(&T) -> bool) -> Option<SimTime> {
        let first = self.lanes.iter().filter_map(|lane| lane.pending.iter().find(|(_, payload)| predicate(payload)));
        first.map(|(key, _)| key_time(*key)).min()
    }

    /// Returns the number of timers, including obsolete ones.
    #[cfg(test)]
    fn len(&self) -> usize {
        self.lanes.iter().map(|lane| lane.pending.len()).sum()
    }

    #[inline(never)]
    fn drop_obsolete(&mut self, lane_index: usize, is_live: impl Fn(&T) -> bool) {
        let lane = &mut self.lanes[lane_index];
        while lane.pending.front().is_some_and(|(_, payload)| !is_live(payload)) {
            lane.pending.pop_front();
        }
        if lane.pending.len() >= FULL_PRUNE_LEN {
            lane.pending.retain(|(_, payload)| is_live(payload));
        }
        lane.prune_at = MIN_PRUNE_LEN.max(2 * lane.pending.len());
        self.update_min_head();
    }

    fn update_min_head(&mut self) {
        let heads = self.lanes.iter().enumerate().map(|(lane_index, lane)| (lane.head(), lane_index));
        self.min_head = heads.min().unwrap_or((NEVER, 0));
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
        let min_head = timers.peek_key();
        (min_head != NEVER).then(|| (key_time(min_head), key_seq(min_head)))
    }

    fn pop(timers: &mut Timers<u64>) -> Option<(SimTime, u64, u64)> {
        peek(timers).map(|(at, seq)| (at, seq, timers.pop_earliest()))
    }

    #[test]
    fn timers_fire_in_deadline_order() {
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
            assert!(timers.len() <= MIN_PRUNE_LEN, "only the newest is live");
        }
    }

    #[test]
    fn order_matches_sorted_map() {
        for seed in 0..20 {
            let mut rng = Stream::new(seed, Purpose::Chaos, 1);
            let mut timers = Timers::new();
            let mut reference = BTreeMap::new();
            let mut now = SimTime(0);
            for seq in 0..3_000 {
                now += Span(rng.below(50));
                while peek(&timers).is_some_and(|(at, _)| at <= now) {
                    let (at, seq, payload) = pop(&mut timers).expect("what was peeked can be popped");
                    assert_eq!(reference.pop_first(), Some(((at, seq), payload)), "seed {seed}");
                }
                let after = Span([10, 1_000, 1_000, 5_000, 0][rng.below(5) as usize]);
                timers.set(now, after, seq, seq, LIVE);
                reference.insert((now + after, seq), seq);
                assert_eq!(peek(&timers), reference.first_key_value().map(|(&key, _)| key), "seed {seed}");
            }
            assert_eq!(timers.len(), reference.len());
        }
    }

    #[test]
    fn pruning_never_drops_live_timers() {
        for seed in 0..20 {
            let mut rng = Stream::new(seed, Purpose::Chaos, 6);
            let mut timers = Timers::new();
            let mut live = BTreeMap::new();
            let (mut now, mut dropped) = (SimTime(0), 0);
            for seq in 0..3_000u64 {
                now += Span(rng.below(50));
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
                if rng.chance(0.9) && !live.is_empty() {
                    let nth = rng.below(live.len() as u64) as usize;
                    let key = *live.keys().nth(nth).expect("there are so many");
                    live.remove(&key);
                }
                let after = Span([10, 1_000, 5_000][rng.below(3) as usize]);
                let len_before = timers.len();
                timers.set(now, after, seq, seq, |timer| live.values().any(|seq| seq == timer));
                dropped += len_before + 1 - timers.len();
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
        assert!(timers.len() < 2 * FULL_PRUNE_LEN);
        assert_eq!((0..timers.len()).map(|_| timers.pop_earliest()).filter(is_live).count(), 20);
    }
}
