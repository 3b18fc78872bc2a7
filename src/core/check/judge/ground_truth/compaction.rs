//! Forgetting: what nobody can ask about any more goes, and puts that no question can tell apart become one record.

use std::ops::Range;

use crate::check::judge::past::{EventIndex, EventSet, Renumbering, SetOpCache, WeightAccumulator};
use smallvec::{SmallVec, smallvec};

use super::KeyGroundTruth;
use super::log::{WriteLog, record_index};
use super::overwrites::OPEN_BOUND;
use crate::kernel::map::Map;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::rng::derive;
use crate::version::WeakVersion;

/// Fewer records are not worth a sweep.
const SWEPT_FROM: usize = 16;

/// A value for each record of a key.
type ByRecord<T> = SmallVec<[T; 32]>;

/// The most versions whose memory waits to be freed.
const SPENT_MAX: usize = 4096;

/// The last handles of versions that are gone, which keep their memory. Allocators are fastest where freeing and allocating
/// alternate, so one is freed for each new version.
#[derive(Default)]
pub struct DeferredFrees(Vec<WeakVersion>);

impl DeferredFrees {
    fn add(&mut self, gone: WeakVersion) {
        if self.0.len() < SPENT_MAX {
            self.0.push(gone);
        }
    }

    /// Frees one, and prefetches the next: a new version is likely to get its memory.
    #[inline]
    pub fn free_one(&mut self) {
        self.0.pop();
        if let Some(next) = self.0.last() {
            next.address().prefetch();
        }
    }
}

impl KeyGroundTruth {
    /// Makes room for another record. Events may be numbered anew.
    #[inline(always)]
    pub(super) fn reserve_record(&mut self, spent: &mut DeferredFrees, memo: &SetOpCache) {
        if self.log.writes.len() == self.log.writes.capacity() {
            self.sweep_or_grow(spent, memo);
        }
    }

    #[inline(never)]
    fn sweep_or_grow(&mut self, spent: &mut DeferredFrees, memo: &SetOpCache) {
        let room = self.log.writes.len();
        if room >= SWEPT_FROM {
            self.sweep(spent, memo);
        }
        let writes = &mut self.log.writes;
        if 4 * (room - writes.len()) < room.max(1) {
            writes.reserve_exact((2 * writes.len()).max(2) - writes.len());
        } else if 8 * writes.len().max(SWEPT_FROM) < room {
            writes.shrink_to(room / 4);
        }
    }

    fn sweep(&mut self, spent: &mut DeferredFrees, memo: &SetOpCache) {
        let is_asked_for = self.forget_versions(spent);
        if 4 * is_asked_for.iter().filter(|is_asked_for| !**is_asked_for).count() < is_asked_for.len() {
            // The log has to grow anyway.
            return;
        }
        let in_sets = self.sets_of_each();
        let kept_before = self.log.unite(&is_asked_for, &in_sets);
        let renumber = |event: &mut EventIndex| *event = kept_before[*event as usize];
        for delete in self.deletes.iter_mut().flat_map(|deletes| &mut deletes.last) {
            renumber(&mut delete.put);
        }
        let mut renumbering = Renumbering::new(&kept_before, memo);
        self.each_set(|past| renumbering.renumber(past));
        self.each_bound(renumber);
        if let Some(causes) = &mut self.loss_causes {
            causes.found_missing = EventSet::default();
        }
        for (at, write) in self.log.writes.iter_mut().enumerate() {
            write.event = 2 * at as EventIndex + 1;
            renumber(&mut write.put);
            if let Some(version) = write.version.as_ref().and_then(WeakVersion::get) {
                version.set_index_hint(at);
                if let Some(outline) = &write.stub {
                    outline.set_index_hint(at);
                }
            }
        }
    }

    /// Forgets the versions that no longer exist. Returns for each record whether a question may still name its events.
    fn forget_versions(&mut self, spent: &mut DeferredFrees) -> ByRecord<bool> {
        let WriteLog { writes, ended_count: ended, .. } = &mut self.log;
        for at in 0..writes.len() {
            prefetch_entry(writes, at);
        }
        writes.iter().filter_map(|write| write.version.as_ref()).for_each(WeakVersion::prefetch);
        let mut is_asked_for: ByRecord<bool> = smallvec![false; writes.len()];
        for (at, write) in writes.iter_mut().enumerate() {
            if let Some(gone) = write.version.take_if(|version| version.is_gone()) {
                spent.add(gone);
                write.version = write.stub.take().map(|outline| outline.weak()).filter(|outline| !outline.is_gone());
                if write.version.is_none() {
                    write.past = EventSet::default();
                }
            }
            if write.version.is_some() || write.retained_until > *ended {
                is_asked_for[at] = true;
                is_asked_for[record_index(write.put)] = true;
            } else {
                write.timing = None;
                write.extras = None;
            }
        }
        for delete in self.deletes() {
            is_asked_for[record_index(delete.put)] = true;
        }
        is_asked_for
    }

    /// Visits all sets of events that questions are answered from.
    fn each_set(&mut self, mut visit: impl FnMut(&mut EventSet)) {
        for write in &mut self.log.writes {
            if write.version.is_some() {
                visit(&mut write.past);
            }
            if let Some(timing) = &mut write.timing {
                visit(&mut timing.replaces);
                timing.context.as_mut().map(&mut visit);
            }
        }
        if let Some(deletes) = &mut self.deletes {
            visit(&mut deletes.all);
            visit(&mut deletes.erased);
            visit(&mut deletes.discarded.seen);
            for delete in &mut deletes.last {
                visit(&mut delete.past);
            }
        }
        if let Some(causes) = &mut self.loss_causes {
            causes.sets_mut().for_each(&mut visit);
        }
        visit(&mut self.replaced);
        visit(&mut self.done);
    }

    /// Visits the events below which a version stands for all puts.
    fn each_bound(&mut self, visit: impl FnMut(&mut EventIndex)) {
        let of_writes =
            self.log.writes.iter_mut().filter_map(|write| Some(&mut write.timing.as_mut()?.overwrite_bound));
        let of_discarded = self.deletes.iter_mut().map(|deletes| &mut deletes.discarded.overwrite_bound);
        of_writes.chain(of_discarded).filter(|bound| **bound != OPEN_BOUND).for_each(visit);
    }

    /// For each put a number that says in which sets it is: the sum of fair bits of each.
    fn sets_of_each(&mut self) -> ByRecord<u64> {
        let mut sums: ByRecord<u64> = smallvec![0; self.log.writes.len() + 1];
        let changes = &mut sums[..];
        let mut number = 0;
        let mut weighing = WeightAccumulator::default();
        let mut add = |run: Range<EventIndex>, bits: u64| {
            let first = record_index(run.start + 1);
            let behind = record_index(run.end + 1);
            changes[first] = changes[first].wrapping_add(bits);
            changes[behind] = changes[behind].wrapping_sub(bits);
        };
        self.each_set(|past| {
            number += 1;
            weighing.add_set(past, derive(0, number), &mut add);
        });
        weighing.finish(add);
        self.each_bound(|bound| {
            number += 1;
            changes[record_index(*bound)] = changes[record_index(*bound)].wrapping_add(derive(0, number));
        });
        let mut sum = 0u64;
        for change in changes {
            sum = sum.wrapping_add(*change);
            *change = sum;
        }
        sums
    }
}

impl WriteLog {
    /// Makes one record of puts that no question can tell apart any more. Returns for each event, and for the end, how many
    /// events come before it now.
    fn unite(&mut self, is_asked_for: &[bool], in_sets: &[u64]) -> Vec<EventIndex> {
        self.old_requests = None;
        let writes = &mut self.writes;
        let mut united = Map::default();
        let mut kept = 0;
        let mut kept_before = Vec::with_capacity(2 * writes.len() + 1);
        for at in 0..writes.len() {
            let write = &writes[at];
            let before = 2 * kept as EventIndex;
            let acked = write.acked_count;
            let has_version = write.version.is_some();
            let first = if is_asked_for[at] {
                Some(kept)
            } else if acked == 0 {
                None
            } else {
                Some(*united.entry((in_sets[at], write.content, write.early_loss)).or_insert(kept))
            };
            match first {
                Some(first) if first < kept => writes[first].acked_count += acked,
                Some(_) => {
                    writes.swap(kept, at);
                    kept += 1;
                }
                None => {}
            }
            // The put takes over the event of a version that is gone, which would be a gap in some sets.
            kept_before.extend([before, 2 * kept as EventIndex - EventIndex::from(has_version)]);
        }
        kept_before.push(2 * kept as EventIndex);
        writes.truncate(kept);
        kept_before
    }
}
