//! A slab for open requests. Its ids are never reused, even after a crash, so a late answer to an old request cannot be
//! taken for an answer to a new one.

use crate::kernel::mutant::{self, Mutant};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::operation::RequestId;

/// The exclusive limit on a node's incarnation number, for which request ids have 17 bits.
pub const INCARNATIONS_MAX: u32 = 1 << 17;

/// The number of low bits of an id that index its slot. The next 8 bits hold the high part of the incarnation number,
/// and the upper 32 bits hold the slot's generation.
const SLOT_BITS: u32 = 24;

fn slot_of(id: RequestId) -> usize {
    (id.0 % (1 << SLOT_BITS)) as usize
}

#[derive(Debug)]
#[repr(C)]
struct Slot<T> {
    /// The id of the current value, or of the next value if the slot is free.
    id: RequestId,
    /// The index of the next slot in the free list.
    next_free: u32,
    value: Option<T>,
}

/// A slab that stores values under ids which are never reused.
#[derive(Debug)]
pub struct Slots<T> {
    slots: Vec<Slot<T>>,
    /// The head of the free list. The index is out of bounds if no slot is free.
    free: u32,
    len: u32,
    /// The generation at which new slots begin in this incarnation.
    base: u32,
    /// The bits of the incarnation number that do not fit into a generation, shifted into the top byte.
    upper: u32,
}

impl<T> Slots<T> {
    /// Creates an empty slab. `incarnation` counts the restarts of the process, and keeps the ids distinct from those
    /// of earlier incarnations.
    pub fn new(incarnation: u32) -> Slots<T> {
        // A generation has 10 bits of the incarnation number, and 22 bits that count the uses of a slot. A slot is
        // retired after 2^22 uses. Scenarios with too many restarts are rejected before the run.
        assert!(incarnation < INCARNATIONS_MAX, "a node restarts fewer than 2^17 times");
        let incarnation = if mutant::is(Mutant::REUSES_REQUEST_IDS) { 0 } else { incarnation };
        Slots {
            slots: Vec::new(),
            free: u32::MAX,
            len: 0,
            base: incarnation << 22,
            upper: incarnation >> 10 << SLOT_BITS,
        }
    }

    /// Adds a value under a new id.
    #[inline(always)]
    pub fn insert(&mut self, value: T) -> RequestId {
        if self.free as usize >= self.slots.len() {
            self.grow();
        }
        let Slot { id, next_free, value: entry } = &mut self.slots[self.free as usize];
        self.free = *next_free;
        self.len += 1;
        // A free slot has nothing to drop.
        std::mem::forget(entry.replace(value));
        *id
    }

    #[cold]
    fn grow(&mut self) {
        assert!(self.slots.len() < 1 << SLOT_BITS, "fewer than 2^24 requests at a time");
        self.free = self.slots.len() as u32;
        let id = RequestId(u64::from(self.base) << 32 | u64::from(self.upper | self.free));
        self.slots.push(Slot { id, next_free: u32::MAX, value: None });
    }

    #[inline(always)]
    pub(super) fn get_mut(&mut self, id: RequestId) -> Option<&mut T> {
        self.slots.get_mut(slot_of(id)).filter(|slot| slot.id == id)?.value.as_mut()
    }

    #[inline]
    pub(in crate::node) fn contains(&self, id: RequestId) -> bool {
        self.slots.get(slot_of(id)).is_some_and(|slot| slot.id == id && slot.value.is_some())
    }

    /// Returns the coverage point for a response to an unknown id: its request has either ended or was lost in a crash.
    pub(super) fn stale_id_coverage_point(&self, id: RequestId) -> CoveragePoint {
        let incarnation = |upper: u32, generation: u32| upper >> SLOT_BITS << 10 | generation >> 22;
        if incarnation(id.0 as u32, (id.0 >> 32) as u32) < incarnation(self.upper, self.base) {
            CoveragePoint::AnswerToEarlierLife
        } else {
            CoveragePoint::AnswerAfterEnd
        }
    }

    pub(super) fn remove(&mut self, id: RequestId) -> Option<T> {
        self.free(id)?.take()
    }

    /// Removes a value by dropping it in place, which is cheaper than moving it out.
    pub(super) fn discard(&mut self, id: RequestId) {
        if let Some(value) = self.free(id) {
            *value = None;
        }
    }

    /// Puts the slot of `id` on the free list under its next generation, and returns its content for the caller to
    /// clear. A slot that has used all generations of this incarnation is retired instead.
    #[inline(always)]
    fn free(&mut self, id: RequestId) -> Option<&mut Option<T>> {
        let slot = self.slots.get_mut(slot_of(id)).filter(|slot| slot.id == id && slot.value.is_some())?;
        if ((id.0 >> 32) + 1) >> 22 == u64::from(self.base >> 22) {
            slot.id.0 += 1 << 32;
            slot.next_free = std::mem::replace(&mut self.free, slot_of(id) as u32);
        }
        self.len -= 1;
        Some(&mut slot.value)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().filter_map(|slot| slot.value.as_ref())
    }

    pub(in crate::node) fn len(&self) -> usize {
        self.len as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_never_reused() {
        let mut slots = Slots::new(3);
        let first = slots.insert('a');
        assert_eq!(slots.remove(first), Some('a'));
        let second = slots.insert('b');
        assert_ne!(first, second);
        assert!(slots.get_mut(first).is_none() && slots.contains(second));
        slots.discard(first);
        assert_eq!(slots.len(), 1, "it has ended already");
        let third = Slots::new(4).insert('c');
        assert!(third != first && third != second && !slots.contains(third));
    }

    #[test]
    fn ids_of_different_incarnations_differ_even_after_many_restarts() {
        let mut ids = std::collections::BTreeSet::new();
        for incarnation in [0, 1, 1_023, 1_024, 1_025, 2_048, INCARNATIONS_MAX - 1] {
            let mut slots = Slots::new(incarnation);
            let id = slots.insert(());
            assert!(
                ids.insert(id) && slots.contains(id) && !slots.contains(RequestId::NONE),
                "incarnation {incarnation}"
            );
            for &earlier in ids.iter().filter(|earlier| **earlier != id) {
                assert!(!slots.contains(earlier) && slots.remove(earlier).is_none());
                assert_eq!(slots.stale_id_coverage_point(earlier), CoveragePoint::AnswerToEarlierLife);
            }
            slots.discard(id);
            assert_eq!((slots.len(), slots.stale_id_coverage_point(id)), (0, CoveragePoint::AnswerAfterEnd));
        }
    }
}
