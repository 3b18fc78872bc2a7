//! Sets of writes, kept as intervals: a write has nearly always seen all earlier ones but a few.

use smallvec::SmallVec;

/// A write, by its index among those of its key.
pub(super) type Event = u32;

/// First and last event of an interval.
type Run = (Event, Event);

/// A set of events.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Past {
    /// In order, with gaps between them.
    runs: SmallVec<[Run; 2]>,
}

impl Clone for Past {
    /// A derived clone would copy the intervals one by one.
    fn clone(&self) -> Past {
        Past { runs: SmallVec::from_slice(&self.runs) }
    }
}

impl Past {
    #[inline(always)]
    pub fn has(&self, event: Event) -> bool {
        match self.runs[..] {
            [(first, last)] => first <= event && event <= last,
            _ => self.run_at(event).is_some(),
        }
    }

    /// The interval that an event is in.
    #[inline(never)]
    fn run_at(&self, event: Event) -> Option<Run> {
        let place = self.runs.partition_point(|&(_, last)| last < event);
        self.runs.get(place).copied().filter(|&(first, _)| first <= event)
    }

    #[inline(always)]
    pub fn add(&mut self, event: Event) {
        self.add_run((event, event));
    }

    #[inline(always)]
    fn add_run(&mut self, run: Run) {
        match self.runs.last_mut() {
            // Nearly always it extends the newest.
            Some((first, last)) if *first <= run.0 && run.0 <= *last + 1 => *last = run.1.max(*last),
            None => self.runs.push(run),
            Some(_) => self.insert(run),
        }
    }

    /// Adds an interval in the place of those that it touches.
    fn insert(&mut self, (first, last): Run) {
        let from = self.runs.partition_point(|run| run.1 + 1 < first);
        let to = self.runs.partition_point(|run| run.0 <= last + 1);
        if from == to {
            return self.runs.insert(from, (first, last));
        }
        self.runs[from] = (first.min(self.runs[from].0), last.max(self.runs[to - 1].1));
        if from + 1 < to {
            self.runs.drain(from + 1..to);
        }
    }

    #[inline(always)]
    pub fn merge(&mut self, other: &Past) {
        match other.runs[..] {
            [run] => self.add_run(run),
            _ => self.merge_several(other),
        }
    }

    fn merge_several(&mut self, other: &Past) {
        if other.is_within(self) {
            return;
        }
        if self.is_within(other) {
            self.runs.clear();
            self.runs.extend_from_slice(&other.runs);
        } else {
            self.runs.extend_from_slice(&other.runs);
            self.join();
        }
    }

    fn is_within(&self, other: &Past) -> bool {
        self.runs.iter().all(|run| other.run_at(run.0).is_some_and(|(_, last)| run.1 <= last))
    }

    pub fn runs(&self) -> &[Run] {
        &self.runs
    }

    /// The same set after some events were dropped. `kept_before` counts the events kept before each event and at the
    /// end.
    pub fn renumber(&mut self, kept_before: &[Event]) {
        self.runs.retain(|run| {
            let (first, behind) = (kept_before[run.0 as usize], kept_before[run.1 as usize + 1]);
            *run = (first, behind.wrapping_sub(1));
            first < behind
        });
        if self.runs.len() > 1 {
            self.join();
        }
        // Most sets have one or two intervals again, which need no memory of their own.
        self.runs.shrink_to_fit();
    }

    /// Sorts the intervals and joins those that touch.
    fn join(&mut self) {
        // The stable sort is faster on input that is mostly sorted.
        self.runs.sort();
        self.runs.dedup_by(|next, run| {
            let touches = next.0 <= run.1 + 1;
            if touches {
                run.1 = run.1.max(next.1);
            }
            touches
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn past(events: &[Event]) -> Past {
        let mut past = Past::default();
        events.iter().for_each(|&event| past.add(event));
        past
    }

    #[test]
    fn gaps_close_when_what_was_missing_comes() {
        let mut seen = past(&[2, 0]);
        assert_eq!([0, 1, 2, 3].map(|event| seen.has(event)), [true, false, true, false]);
        seen.merge(&past(&[1, 7, 6]));
        assert_eq!(seen.runs(), [(0, 2), (6, 7)]);
        seen.merge(&Past::default());
        assert_eq!(seen, past(&[7, 6, 2, 1, 0]));
    }

    #[test]
    fn numbers_are_given_anew_without_those_that_went() {
        // Of 0 to 7 only 1, 4 and 7 are kept.
        let kept_before = [0, 0, 1, 1, 1, 2, 2, 2, 3];
        let renumbered = |events: &[Event]| {
            let mut past = past(events);
            past.renumber(&kept_before);
            past
        };
        assert_eq!(renumbered(&[1, 2, 4]), past(&[0, 1]));
        assert_eq!(renumbered(&[0, 1, 5, 6, 7]), past(&[0, 2]));
        assert_eq!(renumbered(&[2, 3]), Past::default());
    }

    #[test]
    fn any_two_sets_of_seven_events_merge_into_their_union() {
        let events = |bits: u32| (0..7).filter(|event| bits >> event & 1 == 1).collect::<Vec<Event>>();
        for (one, other) in (0..128).flat_map(|one| (0..128).map(move |other| (one, other))) {
            let mut merged = past(&events(one));
            merged.merge(&past(&events(other)));
            assert_eq!((0..8).filter(|event| merged.has(*event)).collect::<Vec<_>>(), events(one | other));
            assert_eq!(merged, past(&events(one | other)), "intervals that touch are one");
            assert_eq!(merged, past(&[events(one), events(other)].concat()));
        }
    }
}
