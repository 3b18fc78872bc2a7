//! The event queue behind `EventQueue`: a hierarchical timing wheel that yields events in exact (time, sequence number)
//! order.
//!
//! The wheel has five levels of 4,096 slots, covering all of `SimTime`. A slot on the lowest level spans one granule of
//! 2^12 ns, and each level is 4,096 times coarser. A push selects the level from the highest bit in which the event's
//! granule differs from the current one. A pop takes from the sorted events of the current granule. Events stay in one
//! slab cell from push to pop, and slots are linked lists of cells. Free cells are reused in LIFO order for cache
//! locality.

use super::prefetch::prefetch_entry;
use super::time::SimTime;

const GRANULE_BITS: u32 = 12;
const SLOT_BITS: u32 = 12;
const SLOTS: usize = 1 << SLOT_BITS;
const LEVELS: usize = (64 - GRANULE_BITS).div_ceil(SLOT_BITS) as usize;

const SEQ_BITS: u32 = 40;
const CELL_BITS: u32 = 24;

/// Packs time (64 bits), sequence number (40) and slab index (24), so that one comparison orders two events.
pub(super) type SortKey = u128;

/// A key that sorts after every event.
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
fn key_cell(key: SortKey) -> usize {
    (key as u64 & ((1 << CELL_BITS) - 1)) as usize
}
fn key_granule(key: SortKey) -> u64 {
    (key >> (64 + GRANULE_BITS)) as u64
}

#[cold]
fn grow_slots(slots: &mut Vec<u32>, last: usize) {
    slots.resize((last + 1).next_power_of_two(), 0);
}

#[derive(Clone, Debug)]
struct Cell<T> {
    key: SortKey,
    /// The next cell in the slot's list or the free list; 0 ends the list.
    next: u32,
    payload: Option<T>,
}

/// A bitmap of one level's occupied slots.
#[derive(Clone, Copy, Debug)]
struct SlotBitmap {
    words: [u64; SLOTS / 64],
    /// One bit per non-zero word.
    nonzero_words: u64,
}

impl SlotBitmap {
    #[inline]
    fn add(&mut self, slot: usize) {
        self.words[slot / 64] |= 1 << (slot % 64);
        self.nonzero_words |= 1 << (slot / 64);
    }

    /// Returns the first occupied slot, or 0 if there is none.
    #[inline]
    fn first(&self) -> usize {
        let word_index = self.nonzero_words.trailing_zeros() as usize % 64;
        word_index * 64 + self.words[word_index].trailing_zeros() as usize % 64
    }

    #[inline]
    fn take_first(&mut self) -> usize {
        let slot = self.first();
        let word = &mut self.words[slot / 64];
        *word &= word.wrapping_sub(1);
        if *word == 0 {
            self.nonzero_words &= self.nonzero_words.wrapping_sub(1);
        }
        slot
    }
}

/// A priority queue of events, ordered by time and then by sequence number.
#[derive(Clone, Debug)]
pub struct Queue<T> {
    /// The granule that `current` holds; the wheel holds later ones only.
    granule: u64,
    /// The events of the current granule, and any earlier ones that were added after a peek; latest first.
    current: Vec<SortKey>,
    /// The list head of each slot on the lowest level, or 0 if empty.
    lowest: Box<[u32; SLOTS]>,
    /// The list heads of the upper levels, grown on demand because short runs use few slots.
    upper: [Vec<u32>; LEVELS - 1],
    occupied: [SlotBitmap; LEVELS],
    /// The slab. Cell 0 is an unused sentinel.
    cells: Vec<Cell<T>>,
    free: u32,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Queue<T> {
    /// Creates an empty queue.
    pub fn new() -> Queue<T> {
        Queue {
            granule: 0,
            current: Vec::new(),
            lowest: vec![0; SLOTS].try_into().expect("there is an entry for each slot"),
            upper: Default::default(),
            occupied: [SlotBitmap { words: [0; SLOTS / 64], nonzero_words: 0 }; LEVELS],
            cells: vec![Cell { key: 0, next: 0, payload: None }],
            free: 0,
        }
    }

    /// Adds an event. `seq` breaks ties between simultaneous events; (`at`, `seq`) must be unique.
    ///
    /// # Panics
    /// If `seq` is 2^40 or more, or nearly 2^24 events are pending.
    #[inline]
    pub fn push(&mut self, at: SimTime, seq: u64, payload: T) {
        self.push_with(at, seq, || payload);
    }

    /// Like [`Queue::push`], but constructs the payload in place to avoid copying it.
    #[inline(always)]
    pub(super) fn push_with(&mut self, at: SimTime, seq: u64, payload: impl FnOnce() -> T) {
        assert!(seq < 1 << SEQ_BITS, "a run schedules fewer than 2^40 events");
        if self.free == 0 {
            self.grow();
        }
        let cell = self.free;
        let key = sort_key(at, seq, cell);
        let next = self.insert_key(key);
        let entry = &mut self.cells[cell as usize];
        self.free = std::mem::replace(&mut entry.next, next);
        entry.key = key;
        // A free cell has nothing to drop.
        std::mem::forget(entry.payload.replace(payload()));
    }

    /// Returns the time and sequence number of the earliest event.
    #[inline]
    pub fn peek(&mut self) -> Option<(SimTime, u64)> {
        let min_key = self.peek_key(NEVER);
        (min_key != NEVER).then(|| (key_time(min_key), key_seq(min_key)))
    }

    /// Removes the earliest event.
    #[inline]
    pub fn pop(&mut self) -> Option<(SimTime, u64, T)> {
        let (at, seq) = self.peek()?;
        Some((at, seq, self.pop_peeked()?))
    }

    /// Iterates over all events and their times, in arbitrary order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (SimTime, &T)> {
        self.cells.iter().filter_map(|cell| Some((key_time(cell.key), cell.payload.as_ref()?)))
    }

    /// Returns the earliest event's key, or possibly [`NEVER`] if that event is later than `bound`. The bound keeps the
    /// wheel from running far past a timer, whose follow-up events would all need sorted insertion into `current`.
    #[inline(always)]
    pub(super) fn peek_key(&mut self, bound: SortKey) -> SortKey {
        if self.current.is_empty() {
            self.advance_wheel(bound);
        }
        self.current.last().copied().unwrap_or(NEVER)
    }

    /// Removes the event that [`Queue::peek_key`] just found.
    #[inline(always)]
    pub(super) fn pop_peeked(&mut self) -> Option<T> {
        let index = key_cell(self.current.pop().expect("an event was found"));
        let cell = &mut self.cells[index];
        cell.next = std::mem::replace(&mut self.free, index as u32);
        cell.payload.take()
    }

    #[cold]
    fn grow(&mut self) {
        assert!(self.cells.len() < 1 << CELL_BITS, "fewer than 2^24 events are pending at once");
        self.free = self.cells.len() as u32;
        self.cells.push(Cell { key: 0, next: 0, payload: None });
    }

    /// Inserts `key` into a wheel slot or `current`. Returns the cell's new `next` link.
    #[inline(always)]
    fn insert_key(&mut self, key: SortKey) -> u32 {
        let granule = key_granule(key);
        if granule > self.granule {
            let differing_bits = granule ^ self.granule;
            if differing_bits < SLOTS as u64 {
                return self.link(0, granule, key);
            }
            let level = differing_bits.ilog2() / SLOT_BITS;
            return self.link(level as usize, granule >> (level * SLOT_BITS), key);
        }
        self.insert_into_current(key);
        0
    }

    #[inline(always)]
    fn link(&mut self, level: usize, slot: u64, key: SortKey) -> u32 {
        let slot = slot as usize % SLOTS;
        self.occupied[level].add(slot);
        if level == 0 {
            return std::mem::replace(&mut self.lowest[slot], key_cell(key) as u32);
        }
        let slots = &mut self.upper[level - 1];
        if slots.len() <= slot {
            grow_slots(slots, slot);
        }
        std::mem::replace(&mut slots[slot], key_cell(key) as u32)
    }

    #[inline(never)]
    fn insert_into_current(&mut self, key: SortKey) {
        // Latest first: the next events are at the end, where an insertion is cheap.
        let index = self.current.partition_point(|&other| other > key);
        self.current.insert(index, key);
    }

    /// Advances to the next non-empty granule, unless it starts after `bound`.
    #[inline(always)]
    fn advance_wheel(&mut self, bound: SortKey) {
        while self.occupied[0].nonzero_words == 0 {
            if !self.cascade(bound) || !self.current.is_empty() {
                return;
            }
        }
        let granule = self.granule >> SLOT_BITS << SLOT_BITS | self.occupied[0].first() as u64;
        if granule > key_granule(bound) {
            return;
        }
        self.granule = granule;
        let slot = self.occupied[0].take_first();
        let mut index = std::mem::take(&mut self.lowest[slot]);
        prefetch_entry(&self.cells, self.lowest[self.occupied[0].first()] as usize);
        while index != 0 {
            let cell = &self.cells[index as usize];
            self.current.push(cell.key);
            index = cell.next;
        }
        let sort_pair =
            |left: &mut SortKey, right: &mut SortKey| (*left, *right) = ((*left).max(*right), (*left).min(*right));
        match &mut self.current[..] {
            [] | [_] => {}
            [left, right] => sort_pair(left, right),
            [first, second, third] => {
                sort_pair(first, second);
                sort_pair(second, third);
                sort_pair(first, second);
            }
            keys => keys.sort_unstable_by(|a, b| b.cmp(a)),
        }
    }

    /// Advances to the next occupied upper-level slot and redistributes its events to lower levels. Returns false if no
    /// such slot starts by `bound`.
    #[inline(never)]
    fn cascade(&mut self, bound: SortKey) -> bool {
        // Lower levels have earlier events: their slots share all higher bits with the current time.
        let Some(level) = self.occupied.iter().position(|slots| slots.nonzero_words != 0) else { return false };
        let shift = level as u32 * SLOT_BITS;
        let upper = self.granule >> (shift + SLOT_BITS);
        let granule = (upper << SLOT_BITS | self.occupied[level].first() as u64) << shift;
        if granule > key_granule(bound) {
            return false;
        }
        self.granule = granule;
        let slot = self.occupied[level].take_first();
        let mut index = std::mem::take(&mut self.upper[level - 1][slot]) as usize;
        while index != 0 {
            let Cell { key, next, .. } = self.cells[index];
            self.cells[index].next = self.insert_key(key);
            index = next as usize;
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
    fn pops_by_time_then_sequence_number() {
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
    fn earlier_event_pushed_after_peek_pops_first() {
        let mut queue = Queue::new();
        queue.push(SimTime(u64::MAX), 0, 'z');
        assert_eq!(queue.peek(), Some((SimTime(u64::MAX), 0)));
        queue.push(SimTime(5), 1, 'a');
        queue.push(SimTime(1 << 40), 2, 'b');
        queue.push(SimTime(5), 3, 'c');

        let order: String = std::iter::from_fn(|| queue.pop()).map(|(_, _, name)| name).collect();
        assert_eq!(order, "acbz");
    }

    /// Applies the same random operations to the wheel and a binary heap, with delays from zero to the maximum.
    fn compare_with_heap(seed: u64, steps: u32, target_pending: u64) {
        let mut rng = Stream::new(seed, Purpose::Chaos, 0);
        let mut queue = Queue::new();
        let mut heap = BinaryHeap::new();
        let (mut now, mut seq) = (0u64, 0u64);
        for _ in 0..steps {
            let pending = heap.len() as u64;
            if rng.below(2 * target_pending) >= pending {
                let delay = match rng.below(20) {
                    0 => 0,
                    1..=4 => rng.below(1 << 14),
                    5..=12 => rng.below(1 << 21),
                    13..=17 => rng.below(1 << 30),
                    18 => rng.bits() >> rng.below(40),
                    _ => u64::MAX,
                };
                let at = now.saturating_add(delay);
                queue.push(SimTime(at), seq, seq);
                heap.push(Reverse((at, seq)));
                seq += 1;
            } else {
                let expected = heap.pop().map(|Reverse((at, seq))| (SimTime(at), seq, seq));
                let actual = queue.pop();
                assert_eq!(actual, expected, "the wheel agrees with a heap (seed {seed})");
                now = actual.map_or(now, |(at, _, _)| at.0);
                // Time is near its maximum, so drain both queues and restart.
                if now > 1 << 62 {
                    while let Some(Reverse((at, seq))) = heap.pop() {
                        assert_eq!(queue.pop(), Some((SimTime(at), seq, seq)));
                    }
                    assert_eq!(queue.pop(), None, "both are empty together");
                    (now, queue) = (0, Queue::new());
                }
            }
            if rng.below(3) == 0 {
                let expected = heap.peek().map(|&Reverse((at, seq))| (SimTime(at), seq));
                assert_eq!(queue.peek(), expected, "a peek shows what a pop would give (seed {seed})");
            }
        }
    }

    #[test]
    fn order_matches_binary_heap() {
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
        assert_eq!(queue.cells.len(), 3, "two pending events need two cells plus the sentinel");
        assert_eq!(Rc::strong_count(&token), 1, "a popped payload is gone from the slab");
    }

    #[test]
    fn wheel_does_not_advance_past_timer() {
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
