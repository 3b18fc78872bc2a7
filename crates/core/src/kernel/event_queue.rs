//! The scheduler: merges the event queue and timers into one ordered sequence, and holds the simulation clock.
//!
//! Simultaneous events and timers fire in the order in which they were scheduled. All higher layers rely on this.

use super::queue::{NEVER, Queue, key_seq, key_time};
use super::time::{SimTime, Span};
use super::timers::Timers;

/// An event or timer that is due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Due<E, T> {
    /// An event from the queue.
    Event(E),
    /// A timer, which may have become obsolete.
    Timer(T),
}

/// The kind of the next entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// An event from the queue.
    Event,
    /// A timer, which may have become obsolete.
    Timer,
}

/// Pending events and timers, ordered by (time, sequence number).
#[derive(Clone, Debug)]
pub struct EventQueue<E, T> {
    events: Queue<E>,
    timers: Timers<T>,
    next_seq: u64,
    now: SimTime,
}

impl<E, T> Default for EventQueue<E, T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<E, T> EventQueue<E, T> {
    /// Creates an empty scheduler at time 0.
    pub fn new() -> EventQueue<E, T> {
        EventQueue { events: Queue::new(), timers: Timers::new(), next_seq: 0, now: SimTime::ZERO }
    }

    /// Returns the time of the most recent event or timer.
    pub fn now(&self) -> SimTime {
        self.now
    }

    /// Schedules an event and returns its sequence number.
    ///
    /// # Panics
    /// If `at` is in the past.
    #[inline(always)]
    pub fn schedule(&mut self, at: SimTime, event: E) -> u64 {
        self.schedule_with(at, || event)
    }

    /// Like [`EventQueue::schedule`], but constructs the event in place to avoid copying it.
    ///
    /// # Panics
    /// If `at` is in the past.
    #[inline(always)]
    pub(crate) fn schedule_with(&mut self, at: SimTime, event: impl FnOnce() -> E) -> u64 {
        assert!(at >= self.now, "nothing is scheduled in the past");
        let seq = self.allocate_seq();
        self.events.push_with(at, seq, event);
        seq
    }

    /// Schedules an event under the sequence number of a past event, preserving its order among simultaneous events.
    pub(crate) fn reschedule_with_seq(&mut self, at: SimTime, seq: u64, event: E) {
        assert!(at > self.now, "a number is reused only at a later time");
        self.events.push_with(at, seq, || event);
    }

    /// Sets a timer for `now + after` and returns its sequence number. May drop timers of the same duration that fail
    /// `is_live`. Use few distinct durations; see `Timers`.
    ///
    /// # Panics
    /// If `now` is in the past.
    #[inline(always)]
    pub fn set_timer(&mut self, now: SimTime, after: Span, timer: T, is_live: impl Fn(&T) -> bool) -> u64 {
        assert!(now >= self.now, "no timer is set in the past");
        let seq = self.allocate_seq();
        self.timers.set(now, after, seq, timer, is_live);
        seq
    }

    /// Returns the time of the earliest event or timer that satisfies `predicate`. Takes linear time.
    pub fn earliest(&self, predicate: impl Fn(Due<&E, &T>) -> bool) -> Option<SimTime> {
        let mut earliest = self.timers.earliest(|timer| predicate(Due::Timer(timer)));
        for (at, event) in self.events.iter() {
            if earliest.is_none_or(|earliest| at < earliest) && predicate(Due::Event(event)) {
                earliest = Some(at);
            }
        }
        earliest
    }

    /// Returns the time of the next event or timer.
    #[cfg(test)]
    fn peek_time(&mut self) -> Option<SimTime> {
        let min_key = self.events.peek_key(self.timers.peek_key()).min(self.timers.peek_key());
        (min_key != NEVER).then(|| key_time(min_key))
    }

    /// Removes the next event or timer and advances the current time to it.
    #[inline]
    #[expect(clippy::should_implement_trait, reason = "the agenda grows while it is read, so it is no iterator")]
    pub fn next(&mut self) -> Option<(SimTime, u64, Due<E, T>)> {
        let seq = key_seq(self.events.peek_key(self.timers.peek_key()).min(self.timers.peek_key()));
        let due = match self.advance(SimTime::MAX)? {
            Next::Event => Due::Event(self.take_event()?),
            Next::Timer => Due::Timer(self.take_timer()),
        };
        Some((self.now, seq, due))
    }

    /// Advances the clock to the next entry and returns its kind, unless it is later than `limit`. The caller must take
    /// the entry before scheduling anything else.
    #[inline(always)]
    pub fn advance(&mut self, limit: SimTime) -> Option<Next> {
        let event = self.events.peek_key(self.timers.peek_key());
        let timer = self.timers.peek_key();
        let (at, next) = if event < timer {
            (key_time(event), Next::Event)
        } else if timer != NEVER {
            (key_time(timer), Next::Timer)
        } else {
            return None;
        };
        if at > limit {
            return None;
        }
        debug_assert!(at >= self.now, "time does not go backwards");
        self.now = at;
        Some(next)
    }

    /// Removes the event that [`EventQueue::advance`] reached. Returns an `Option` because unwrapping would copy the event.
    #[inline(always)]
    pub(crate) fn take_event(&mut self) -> Option<E> {
        self.events.pop_peeked()
    }

    /// Removes the timer that [`EventQueue::advance`] reached.
    #[inline]
    pub(crate) fn take_timer(&mut self) -> T {
        self.timers.pop_earliest()
    }

    #[inline]
    fn allocate_seq(&mut self) -> u64 {
        let seq = self.next_seq;
        self.next_seq += 1;
        seq
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    #[test]
    fn events_and_timers_share_one_order() {
        let mut agenda = EventQueue::new();
        agenda.schedule(SimTime(100), "message");
        agenda.set_timer(SimTime(0), Span(100), "timeout", |_| true);
        agenda.schedule(SimTime(100), "late message");
        agenda.schedule(SimTime(50), "early message");
        assert_eq!(agenda.peek_time(), Some(SimTime(50)));
        assert_eq!(agenda.advance(SimTime(49)), None);
        let order: Vec<_> = std::iter::from_fn(|| agenda.next()).collect();
        assert_eq!(
            order,
            [
                (SimTime(50), 3, Due::Event("early message")),
                (SimTime(100), 0, Due::Event("message")),
                (SimTime(100), 1, Due::Timer("timeout")),
                (SimTime(100), 2, Due::Event("late message")),
            ]
        );
        assert_eq!(agenda.now(), SimTime(100));
    }

    #[test]
    #[should_panic(expected = "nothing is scheduled in the past")]
    fn scheduling_in_the_past_panics() {
        let mut agenda = EventQueue::<(), ()>::new();
        agenda.schedule(SimTime(10), ());
        agenda.next();
        agenda.schedule(SimTime(9), ());
    }

    #[test]
    fn random_schedule_matches_sorted_map() {
        for seed in 0..20 {
            let mut rng = Stream::new(seed, Purpose::Chaos, 2);
            let mut agenda = EventQueue::new();
            let mut reference = BTreeMap::new();
            agenda.schedule(SimTime(0), 0u64);
            reference.insert((SimTime(0), 0), Due::Event(0u64));
            let mut remaining = 5_000;
            while let Some((at, seq, due)) = agenda.next() {
                assert_eq!(reference.pop_first(), Some(((at, seq), due)), "seed {seed}");
                if remaining == 0 {
                    continue;
                }
                remaining -= 1;
                for _ in 0..rng.below(3) + u64::from(reference.is_empty()) {
                    let payload = rng.bits();
                    if rng.chance(0.5) {
                        let after = Span([0, 3_000, 1_000_000][rng.below(3) as usize]);
                        let seq = agenda.set_timer(at, after, payload, |_| true);
                        reference.insert((at + after, seq), Due::Timer(payload));
                    } else {
                        let delay_bits = rng.below(24);
                        let when = at + Span(rng.below(1 << delay_bits));
                        let seq = agenda.schedule(when, payload);
                        reference.insert((when, seq), Due::Event(payload));
                    }
                }
                if rng.chance(0.5) {
                    assert_eq!(agenda.peek_time(), reference.first_key_value().map(|(key, _)| key.0), "seed {seed}");
                }
            }
            assert!(reference.is_empty(), "nothing was forgotten (seed {seed})");
        }
    }
}
