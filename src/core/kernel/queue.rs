//! The event queue: a hierarchical timing wheel that yields events in exact (time, number) order.
//!
//! Five levels of 4 096 slots; a slot of the lowest level is a granule of 2^12 ns, a slot of the next is 4 096 of those,
//! and so on beyond the end of time. A push finds its slot from the highest bit in which its granule differs from the
//! current one, and a pop takes the last event of the current granule, which is sorted. An event stays in one cell of a
//! slab from push to pop: slots are lists that run through the cells. Free cells are reused last in, first out, so that
//! they stay in cache.

use super::prefetch::prefetch_entry;
use super::time::SimTime;

const GRANULE_BITS: u32 = 12;
const SLOT_BITS: u32 = 12;
const SLOTS: usize = 1 << SLOT_BITS;
const LEVELS: usize = (64 - GRANULE_BITS).div_ceil(SLOT_BITS) as usize;

const SEQ_BITS: u32 = 40;
const CELL_BITS: u32 = 24;

/// Time (64 bits), number (40) and cell of the slab (24), so that one comparison decides the order.
pub(super) type SortKey = u128;

/// Later than everything.
pub(super) const NEVER: SortKey = SortKey::MAX;

pub(super) fn sort_key(at: SimTime, seq: u64, cell: u32) -> SortKey {
    u128::from(at.0) << 64 | u128::from(seq << CELL_BITS | u64::from(cell))
}
pub(super) fn key_time(key: SortKey) -> SimTime {
    SimTime((key >> 64) as u64)
}
pub(super) fn key_seq(key: SortKey) -> u64 {
    key as u64 >> CELL_BITS
}
fn cell_of(key: SortKey) -> usize {
    (key as u64 & ((1 << CELL_BITS) - 1)) as usize
}
fn granule_of(key: SortKey) -> u64 {
    (key >> (64 + GRANULE_BITS)) as u64
}

#[cold]
fn lengthen(slots: &mut Vec<u32>, last: usize) {
    slots.resize((last + 1).next_power_of_two(), 0);
}

#[derive(Clone, Debug)]
struct Cell<T> {
    key: SortKey,
    /// The next cell of the same slot, or the cell that was freed before this one; 0 for none.
    next: u32,
    payload: Option<T>,
}

/// A set of slots of one level.
#[derive(Clone, Copy, Debug)]
struct Slots {
    words: [u64; SLOTS / 64],
    /// A bit for each word that is not 0.
    any: u64,
}

impl Slots {
    #[inline]
    fn add(&mut self, slot: usize) {
        self.words[slot / 64] |= 1 << (slot % 64);
        self.any |= 1 << (slot / 64);
    }

    /// The first slot; 0 if there is none.
    #[inline]
    fn first(&self) -> usize {
        let place = self.any.trailing_zeros() as usize % 64;
        place * 64 + self.words[place].trailing_zeros() as usize % 64
    }

    #[inline]
    fn take_first(&mut self) -> usize {
        let slot = self.first();
        let word = &mut self.words[slot / 64];
        *word &= word.wrapping_sub(1);
        if *word == 0 {
            self.any &= self.any.wrapping_sub(1);
        }
        slot
    }
}

/// Events in the order of their time, and of their number where times are equal.
#[derive(Clone, Debug)]
pub struct Queue<T> {
    /// The granule that `current` holds; the wheel holds later ones only.
    granule: u64,
    /// The events of the current granule, and any earlier ones that were added after a peek; latest first.
    current: Vec<SortKey>,
    /// The first cell of each slot of the lowest level; 0 for none.
    lowest: Box<[u32; SLOTS]>,
    /// The first cells of the other levels, up to the last slot that was used. A short run uses few.
    upper: [Vec<u32>; LEVELS - 1],
    occupied: [Slots; LEVELS],
    /// The first is never used.
    cells: Vec<Cell<T>>,
    free: u32,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Queue<T> {
    /// An empty queue.
    pub fn new() -> Queue<T> {
        Queue {
            granule: 0,
            current: Vec::new(),
            lowest: vec![0; SLOTS].try_into().expect("there is an entry for each slot"),
            upper: Default::default(),
            occupied: [Slots { words: [0; SLOTS / 64], any: 0 }; LEVELS],
            cells: vec![Cell { key: 0, next: 0, payload: None }],
            free: 0,
        }
    }

    /// Adds an event. `seq` decides between events of one instant; no two events may share both.
    ///
    /// # Panics
    /// If `seq` is 2^40 or more, or nearly 2^24 events are pending.
    #[inline]
    pub fn push(&mut self, at: SimTime, seq: u64, payload: T) {
        self.push_with(at, seq, || payload);
    }

    /// As [`Queue::push`]. The payload is made in its cell, which saves copies of a large one.
    #[inline(always)]
    pub(super) fn push_with(&mut self, at: SimTime, seq: u64, payload: impl FnOnce() -> T) {
        assert!(seq < 1 << SEQ_BITS, "a run schedules fewer than 2^40 events");
        if self.free == 0 {
            self.grow();
        }
        let cell = self.free;
        let key = sort_key(at, seq, cell);
        let next = self.place(key);
        let place = &mut self.cells[cell as usize];
        self.free = std::mem::replace(&mut place.next, next);
        place.key = key;
        // A free cell has nothing to drop.
        std::mem::forget(place.payload.replace(payload()));
    }

    /// Time and number of the earliest event.
    #[inline]
    pub fn peek(&mut self) -> Option<(SimTime, u64)> {
        let least = self.peek_key(NEVER);
        (least != NEVER).then(|| (key_time(least), key_seq(least)))
    }

    /// Removes the earliest event.
    #[inline]
    pub fn pop(&mut self) -> Option<(SimTime, u64, T)> {
        let (at, seq) = self.peek()?;
        Some((at, seq, self.pop_peeked()?))
    }

    /// All events with their times, in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (SimTime, &T)> {
        self.cells.iter().filter_map(|cell| Some((key_time(cell.key), cell.payload.as_ref()?)))
    }

    /// The key of the earliest event; it may be [`NEVER`] instead if that is later than `bound`. The wheel must not run far
    /// ahead of a timer, or all that follows from the timer would be sorted into `current`.
    #[inline(always)]
    pub(super) fn peek_key(&mut self, bound: SortKey) -> SortKey {
        if self.current.is_empty() {
            self.turn(bound);
        }
        self.current.last().copied().unwrap_or(NEVER)
    }

    /// Removes the event that [`Queue::least`] has just found.
    #[inline(always)]
    pub(super) fn pop_peeked(&mut self) -> Option<T> {
        let at = cell_of(self.current.pop().expect("an event was found"));
        let cell = &mut self.cells[at];
        cell.next = std::mem::replace(&mut self.free, at as u32);
        cell.payload.take()
    }

    #[cold]
    fn grow(&mut self) {
        assert!(self.cells.len() < 1 << CELL_BITS, "fewer than 2^24 events are pending at once");
        self.free = self.cells.len() as u32;
        self.cells.push(Cell { key: 0, next: 0, payload: None });
    }

    /// Gives an event its place in time. Returns the cell that comes after its own in the list of its slot.
    #[inline(always)]
    fn place(&mut self, key: SortKey) -> u32 {
        let granule = granule_of(key);
        if granule > self.granule {
            let apart = granule ^ self.granule;
            if apart < SLOTS as u64 {
                return self.link(0, granule, key);
            }
            let level = apart.ilog2() / SLOT_BITS;
            return self.link(level as usize, granule >> (level * SLOT_BITS), key);
        }
        self.place_early(key);
        0
    }

    #[inline(always)]
    fn link(&mut self, level: usize, slot: u64, key: SortKey) -> u32 {
        let slot = slot as usize % SLOTS;
        self.occupied[level].add(slot);
        if level == 0 {
            return std::mem::replace(&mut self.lowest[slot], cell_of(key) as u32);
        }
        let slots = &mut self.upper[level - 1];
        if slots.len() <= slot {
            lengthen(slots, slot);
        }
        std::mem::replace(&mut slots[slot], cell_of(key) as u32)
    }

    #[inline(never)]
    fn place_early(&mut self, key: SortKey) {
        // Latest first: the next events are at the end, where an insertion is cheap.
        let at = self.current.partition_point(|&other| other > key);
        self.current.insert(at, key);
    }

    /// Advances to the next granule with events, if there is one.
    #[inline(always)]
    fn turn(&mut self, bound: SortKey) {
        while self.occupied[0].any == 0 {
            if !self.spread(bound) || !self.current.is_empty() {
                return;
            }
        }
        let granule = self.granule >> SLOT_BITS << SLOT_BITS | self.occupied[0].first() as u64;
        if granule > granule_of(bound) {
            return;
        }
        self.granule = granule;
        let slot = self.occupied[0].take_first();
        let mut at = std::mem::take(&mut self.lowest[slot]);
        prefetch_entry(&self.cells, self.lowest[self.occupied[0].first()] as usize);
        while at != 0 {
            let cell = &self.cells[at as usize];
            self.current.push(cell.key);
            at = cell.next;
        }
        let order =
            |left: &mut SortKey, right: &mut SortKey| (*left, *right) = ((*left).max(*right), (*left).min(*right));
        match &mut self.current[..] {
            [] | [_] => {}
            [left, right] => order(left, right),
            [first, second, third] => {
                order(first, second);
                order(second, third);
                order(first, second);
            }
            several => several.sort_unstable_by(|a, b| b.cmp(a)),
        }
    }

    /// Advances to the next slot with events of an upper level, and gives these their places on lower ones. Returns false
    /// if there is none that begins by `bound`.
    #[inline(never)]
    fn spread(&mut self, bound: SortKey) -> bool {
        // Lower levels have earlier events: their slots share all higher bits with the current time.
        let Some(level) = self.occupied.iter().position(|slots| slots.any != 0) else { return false };
        let shift = level as u32 * SLOT_BITS;
        let upper = self.granule >> (shift + SLOT_BITS);
        let granule = (upper << SLOT_BITS | self.occupied[level].first() as u64) << shift;
        if granule > granule_of(bound) {
            return false;
        }
        self.granule = granule;
        let slot = self.occupied[level].take_first();
        let mut at = std::mem::take(&mut self.upper[level - 1][slot]) as usize;
        while at != 0 {
            let Cell { key, next, .. } = self.cells[at];
            self.cells[at].next = self.place(key);
            at = next as usize;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::cmp::Reverse;
    use std::collections::BinaryHeap;

    use super::*;
    use crate::kernel::rng::{Purpose, Stream};

    #[test]
    fn events_come_out_by_time_then_by_number() {
        let mut queue = Queue::new();
        queue.push(SimTime(20), 0, "third");
        queue.push(SimTime(10), 1, "first");
        queue.push(SimTime(10), 2, "second");
        assert_eq!(queue.peek(), Some((SimTime(10), 1)));
        let order: Vec<_> = std::iter::from_fn(|| queue.pop()).map(|(_, _, name)| name).collect();
        assert_eq!(order, ["first", "second", "third"]);
        assert_eq!(queue.peek(), None);
    }

    #[test]
    fn an_event_pushed_before_a_peeked_one_comes_first() {
        let mut queue = Queue::new();
        queue.push(SimTime(u64::MAX), 0, 'z');
        assert_eq!(queue.peek(), Some((SimTime(u64::MAX), 0)));
        queue.push(SimTime(5), 1, 'a');
        queue.push(SimTime(1 << 40), 2, 'b');
        queue.push(SimTime(5), 3, 'c');

        let order: String = std::iter::from_fn(|| queue.pop()).map(|(_, _, name)| name).collect();
        assert_eq!(order, "acbz");
    }

    /// Drives the wheel and a plain heap alike, with horizons from now to the end of time.
    fn compare_with_heap(seed: u64, steps: u32, pending_aim: u64) {
        let mut random = Stream::new(seed, Purpose::Chaos, 0);
        let mut queue = Queue::new();
        let mut heap = BinaryHeap::new();
        let (mut now, mut seq) = (0u64, 0u64);
        for _ in 0..steps {
            let pending = heap.len() as u64;
            if random.below(2 * pending_aim) >= pending {
                let ahead = match random.below(20) {
                    0 => 0,
                    1..=4 => random.below(1 << 14),
                    5..=12 => random.below(1 << 21),
                    13..=17 => random.below(1 << 30),
                    18 => random.bits() >> random.below(40),
                    _ => u64::MAX,
                };
                let at = now.saturating_add(ahead);
                queue.push(SimTime(at), seq, seq);
                heap.push(Reverse((at, seq)));
                seq += 1;
            } else {
                let want = heap.pop().map(|Reverse((at, seq))| (SimTime(at), seq, seq));
                let got = queue.pop();
                assert_eq!(got, want, "the wheel agrees with a heap (seed {seed})");
                now = got.map_or(now, |(at, _, _)| at.0);
                // The end of time was reached: begin again with an empty world.
                if now > 1 << 62 {
                    while let Some(Reverse((at, seq))) = heap.pop() {
                        assert_eq!(queue.pop(), Some((SimTime(at), seq, seq)));
                    }
                    assert_eq!(queue.pop(), None, "both are empty together");
                    (now, queue) = (0, Queue::new());
                }
            }
            if random.below(3) == 0 {
                let want = heap.peek().map(|&Reverse((at, seq))| (SimTime(at), seq));
                assert_eq!(queue.peek(), want, "a peek shows what a pop would give (seed {seed})");
            }
        }
    }

    #[test]
    fn the_order_is_that_of_a_plain_heap() {
        for seed in 0..40 {
            compare_with_heap(seed, 4_000, [1, 3, 30, 600][seed as usize % 4]);
        }
    }

    #[test]
    fn payloads_are_dropped_once_and_cells_are_reused() {
        use std::rc::Rc;
        let token = Rc::new(());
        let mut queue = Queue::new();
        for round in 0..100 {
            queue.push(SimTime(round), round, Rc::clone(&token));
            queue.push(SimTime(round), round + 1_000, Rc::clone(&token));
            queue.pop();
            queue.pop();
        }
        assert_eq!(queue.cells.len(), 3, "two cells are enough for two pending events, beside the one that is none");
        assert_eq!(Rc::strong_count(&token), 1, "a popped payload is gone from the slab");
    }

    #[test]
    fn the_wheel_does_not_run_ahead_of_a_timer() {
        for far in [10_000_000, 60_000_000_000] {
            let mut queue = Queue::new();
            queue.push(SimTime(far), 0, "far");
            assert_eq!(queue.peek_key(sort_key(SimTime(1_000_000), 1, 0)), NEVER);
            queue.push(SimTime(2_000_000), 2, "follows from the timer");
            assert!(queue.current.is_empty(), "it lies in the wheel, and was not sorted");
            assert_eq!([queue.pop(), queue.pop()].map(|event| event.map(|(_, seq, _)| seq)), [Some(2), Some(0)]);
        }
    }
}
