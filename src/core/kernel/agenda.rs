//! The agenda: the event queue, the timeouts, and the counter that numbers both.
//!
//! Simultaneous events and timers happen in the order in which they were scheduled; all modules above rely on this. The
//! agenda also holds the current time.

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

/// What is next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// An event from the queue.
    Event,
    /// A timer, which may have become obsolete.
    Timer,
}

/// Events and timers in the order of (time, number).
#[derive(Clone, Debug)]
pub struct Agenda<E, T> {
    events: Queue<E>,
    timers: Timers<T>,
    next_seq: u64,
    now: SimTime,
}

impl<E, T> Default for Agenda<E, T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<E, T> Agenda<E, T> {
    /// An empty agenda at time 0.
    pub fn new() -> Agenda<E, T> {
        Agenda { events: Queue::new(), timers: Timers::new(), next_seq: 0, now: SimTime::ZERO }
    }

    /// The current time: that of the last event or timer.
    pub fn now(&self) -> SimTime {
        self.now
    }

    /// Schedules an event and returns its number.
    ///
    /// # Panics
    /// If `at` is in the past.
    #[inline(always)]
    pub fn schedule(&mut self, at: SimTime, event: E) -> u64 {
        self.schedule_with(at, || event)
    }

    /// As [`Agenda::schedule`]. The event is made in its place, which saves copies of a large one.
    ///
    /// # Panics
    /// If `at` is in the past.
    #[inline(always)]
    pub fn schedule_with(&mut self, at: SimTime, event: impl FnOnce() -> E) -> u64 {
        assert!(at >= self.now, "nothing is scheduled in the past");
        let seq = self.number();
        self.events.push_with(at, seq, event);
        seq
    }

    /// Schedules an event with the number of one that is over, so that it keeps its place among simultaneous events.
    pub(crate) fn reschedule_with_seq(&mut self, at: SimTime, seq: u64, event: E) {
        assert!(at > self.now, "a number is reused only at a later time");
        self.events.push_with(at, seq, || event);
    }

    /// Sets a timer for `now + after` and returns its number. Timers of the same length for which `is_live` is false
    /// may be dropped. There should be few lengths: see `Timers`.
    ///
    /// # Panics
    /// If `now` is in the past.
    #[inline(always)]
    pub fn set_timer(&mut self, now: SimTime, after: Span, timer: T, is_live: impl Fn(&T) -> bool) -> u64 {
        assert!(now >= self.now, "no timer is set in the past");
        let seq = self.number();
        self.timers.set(now, after, seq, timer, is_live);
        seq
    }

    /// The time of the earliest event or timer that `is_wanted` accepts. It looks at all of them.
    pub fn earliest(&self, is_wanted: impl Fn(Due<&E, &T>) -> bool) -> Option<SimTime> {
        let mut earliest = self.timers.earliest(|timer| is_wanted(Due::Timer(timer)));
        for (at, event) in self.events.iter() {
            if earliest.is_none_or(|earliest| at < earliest) && is_wanted(Due::Event(event)) {
                earliest = Some(at);
            }
        }
        earliest
    }

    /// The time of the next event or timer.
    #[cfg(test)]
    fn peek_time(&mut self) -> Option<SimTime> {
        let least = self.events.peek_key(self.timers.peek_key()).min(self.timers.peek_key());
        (least != NEVER).then(|| key_time(least))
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

    /// Advances the current time to the next event or timer, unless that is later than `limit`, and says what it is. It is
    /// to be taken before anything else is scheduled.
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

    /// The event to which [`Agenda::advance`] has advanced. It stays an option because taking it out would copy it.
    #[inline(always)]
    pub fn take_event(&mut self) -> Option<E> {
        self.events.pop_peeked()
    }

    /// The timer to which [`Agenda::advance`] has advanced.
    #[inline]
    pub fn take_timer(&mut self) -> T {
        self.timers.pop_earliest()
    }

    #[inline]
    fn number(&mut self) -> u64 {
        let seq = self.next_seq;
        self.next_seq += 1;
        seq
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::{Purpose, Stream};
    use std::collections::BTreeMap;

    #[test]
    fn events_and_timers_share_one_order() {
        let mut agenda = Agenda::new();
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
    fn the_past_is_closed() {
        let mut agenda = Agenda::<(), ()>::new();
        agenda.schedule(SimTime(10), ());
        agenda.next();
        agenda.schedule(SimTime(9), ());
    }

    #[test]
    fn a_busy_agenda_agrees_with_a_sorted_map() {
        for seed in 0..20 {
            let mut random = Stream::new(seed, Purpose::Chaos, 2);
            let mut agenda = Agenda::new();
            let mut plain = BTreeMap::new();
            agenda.schedule(SimTime(0), 0u64);
            plain.insert((SimTime(0), 0), Due::Event(0u64));
            let mut stop_at = 5_000;
            while let Some((at, seq, due)) = agenda.next() {
                assert_eq!(plain.pop_first(), Some(((at, seq), due)), "seed {seed}");
                if stop_at == 0 {
                    continue;
                }
                stop_at -= 1;
                for _ in 0..random.below(3) + u64::from(plain.is_empty()) {
                    let name = random.bits();
                    if random.chance(0.5) {
                        let after = Span([0, 3_000, 1_000_000][random.below(3) as usize]);
                        let seq = agenda.set_timer(at, after, name, |_| true);
                        plain.insert((at + after, seq), Due::Timer(name));
                    } else {
                        let reach = random.below(24);
                        let when = at + Span(random.below(1 << reach));
                        let seq = agenda.schedule(when, name);
                        plain.insert((when, seq), Due::Event(name));
                    }
                }
                if random.chance(0.5) {
                    assert_eq!(agenda.peek_time(), plain.first_key_value().map(|(key, _)| key.0), "seed {seed}");
                }
            }
            assert!(plain.is_empty(), "nothing was forgotten (seed {seed})");
        }
    }
}
