//! Bounds a key's write log by dropping unreferenced records and merging puts that no query can distinguish.

use std::ops::Range;

use crate::check::checker::past::{EventIndex, EventSet, Renumbering, SetOpCache, WeightAccumulator};
use smallvec::SmallVec;

use super::KeyGroundTruth;
use super::log::{WriteLog, record_index};
use super::overwrites::OPEN_BOUND;
use crate::kernel::ids::OpId;
use crate::kernel::map::Map;
use crate::kernel::rng::derive;
use crate::version::WeakVersion;

/// Smaller logs are not worth sweeping.
const MIN_SWEEP_LEN: usize = 16;

/// One value per write record.
type PerRecord<T> = SmallVec<T, 32>;

/// Maximum number of versions awaiting deallocation.
const MAX_DEFERRED_FREES: usize = 4096;

/// What sweeps leave of the records that they remove.
#[derive(Default)]
pub(crate) struct SweptRecords {
    /// Weak handles that pin the memory of dropped versions. Allocators are fastest when frees and allocations
    /// alternate, so one handle is freed per new version.
    handles: Vec<WeakVersion>,
    /// The other puts that the record of a put represents. Kept only on request, because it grows with the run.
    pub merged_puts: Option<Map<OpId, Vec<OpId>>>,
}

impl SweptRecords {
    fn add(&mut self, dropped: WeakVersion) {
        if self.handles.len() < MAX_DEFERRED_FREES {
            self.handles.push(dropped);
        }
    }

    fn record_merge(&mut self, put: OpId, into: OpId) {
        let Some(merged_puts) = &mut self.merged_puts else { return };
        let mut puts = merged_puts.remove(&put).unwrap_or_default();
        puts.push(put);
        merged_puts.entry(into).or_default().extend(puts);
    }

    /// Returns the puts that the record of `put` represents, or none if merges are not being kept.
    pub(crate) fn represented_puts(&self, put: OpId) -> impl Iterator<Item = OpId> {
        self.merged_puts.iter().flat_map(move |merged| merged.get(&put).into_iter().flatten().copied().chain([put]))
    }

    /// Frees one handle, whose memory a new version will probably reuse.
    #[inline]
    pub(crate) fn free_one(&mut self) {
        self.handles.pop();
    }
}

impl KeyGroundTruth {
    /// Makes room for another record. May renumber events.
    #[inline(always)]
    pub(super) fn reserve_record(&mut self, swept: &mut SweptRecords, memo: &SetOpCache) {
        if self.log.writes.len() == self.log.writes.capacity() {
            self.sweep_or_grow(swept, memo);
        }
    }

    #[inline(never)]
    fn sweep_or_grow(&mut self, swept: &mut SweptRecords, memo: &SetOpCache) {
        let capacity = self.log.writes.len();
        if capacity >= MIN_SWEEP_LEN {
            self.sweep(swept, memo);
        }
        let writes = &mut self.log.writes;
        if 4 * (capacity - writes.len()) < capacity.max(1) {
            writes.reserve_exact((2 * writes.len()).max(2) - writes.len());
        } else if 8 * writes.len().max(MIN_SWEEP_LEN) < capacity {
            writes.shrink_to(capacity / 4);
        }
    }

    fn sweep(&mut self, swept: &mut SweptRecords, memo: &SetOpCache) {
        let is_referenced = self.release_dropped_versions(swept);
        if 4 * is_referenced.iter().filter(|is_referenced| !**is_referenced).count() < is_referenced.len() {
            // The log has to grow anyway.
            return;
        }
        let fingerprints = self.membership_fingerprints();
        let kept_before = self.log.merge_records(&is_referenced, &fingerprints, swept);
        let renumber = |event: &mut EventIndex| *event = kept_before[*event as usize];
        for delete in self.deletes.iter_mut().flat_map(|deletes| &mut deletes.last) {
            renumber(&mut delete.put);
        }
        let mut renumbering = Renumbering::new(&kept_before, memo);
        self.for_each_set(|past| renumbering.renumber(past));
        self.for_each_bound(renumber);
        if let Some(causes) = &mut self.loss_causes {
            causes.found_missing = EventSet::default();
        }
        for (index, write) in self.log.writes.iter_mut().enumerate() {
            write.event = 2 * index as EventIndex + 1;
            renumber(&mut write.put);
            if let Some(version) = write.version.as_ref().and_then(WeakVersion::get) {
                version.set_index_hint(index);
                if let Some(stub) = &write.stub {
                    stub.set_index_hint(index);
                }
            }
        }
    }

    /// Releases dropped versions. Returns, per record, whether a query may still refer to its events.
    fn release_dropped_versions(&mut self, swept: &mut SweptRecords) -> PerRecord<bool> {
        let WriteLog { writes, ended_count, .. } = &mut self.log;
        let mut is_referenced: PerRecord<bool> = SmallVec::from_elem(false, writes.len());
        for (index, write) in writes.iter_mut().enumerate() {
            if let Some(dropped) = write.version.take_if(|version| version.is_gone()) {
                swept.add(dropped);
                write.version = write.stub.take().map(|stub| stub.weak()).filter(|stub| !stub.is_gone());
                if write.version.is_none() {
                    write.past = EventSet::default();
                }
            }
            if write.version.is_some() || write.retained_until > *ended_count {
                is_referenced[index] = true;
                is_referenced[record_index(write.put)] = true;
            } else {
                write.timing = None;
                write.release_extras();
            }
        }
        for delete in self.deletes() {
            is_referenced[record_index(delete.put)] = true;
        }
        is_referenced
    }

    /// Visits every event set that queries use.
    fn for_each_set(&mut self, mut visit: impl FnMut(&mut EventSet)) {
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
            visit(&mut deletes.erased_unseen);
            visit(&mut deletes.discarded.seen);
            for delete in &mut deletes.last {
                visit(&mut delete.past);
            }
        }
        if let Some(causes) = &mut self.loss_causes {
            causes.sets_mut().for_each(&mut visit);
        }
        visit(&mut self.replaced);
        visit(&mut self.acked_or_replaced);
    }

    /// Visits every closed overwrite bound.
    fn for_each_bound(&mut self, visit: impl FnMut(&mut EventIndex)) {
        let write_bounds =
            self.log.writes.iter_mut().filter_map(|write| Some(&mut write.timing.as_mut()?.overwrite_bound));
        let discarded_bounds = self.deletes.iter_mut().map(|deletes| &mut deletes.discarded.overwrite_bound);
        write_bounds.chain(discarded_bounds).filter(|bound| **bound != OPEN_BOUND).for_each(visit);
    }

    /// Fingerprints each put by the sets containing it, as the sum of one pseudorandom value per set.
    fn membership_fingerprints(&mut self) -> PerRecord<u64> {
        let mut sums: PerRecord<u64> = SmallVec::from_elem(0, self.log.writes.len() + 1);
        let deltas = &mut sums[..];
        let mut set_count = 0;
        let mut accumulator = WeightAccumulator::default();
        let mut add = |run: Range<EventIndex>, weight: u64| {
            let first = record_index(run.start + 1);
            let end = record_index(run.end + 1);
            deltas[first] = deltas[first].wrapping_add(weight);
            deltas[end] = deltas[end].wrapping_sub(weight);
        };
        self.for_each_set(|past| {
            set_count += 1;
            accumulator.add_set(past, derive(0, set_count), &mut add);
        });
        accumulator.finish(add);
        self.for_each_bound(|bound| {
            set_count += 1;
            deltas[record_index(*bound)] = deltas[record_index(*bound)].wrapping_add(derive(0, set_count));
        });
        let mut sum = 0u64;
        for delta in deltas {
            sum = sum.wrapping_add(*delta);
            *delta = sum;
        }
        sums
    }
}

impl WriteLog {
    /// Merges indistinguishable puts into one record. Returns the number of surviving events before each old event, and
    /// before the end.
    fn merge_records(
        &mut self,
        is_referenced: &[bool],
        fingerprints: &[u64],
        swept: &mut SweptRecords,
    ) -> Vec<EventIndex> {
        self.old_requests = None;
        let writes = &mut self.writes;
        let mut merged = Map::default();
        let mut kept = 0;
        let mut kept_before = Vec::with_capacity(2 * writes.len() + 1);
        for index in 0..writes.len() {
            let write = &writes[index];
            let before = 2 * kept as EventIndex;
            let acked = write.acked_count;
            let has_version = write.version.is_some();
            let target = if is_referenced[index] {
                Some(kept)
            } else if acked == 0 {
                None
            } else {
                Some(
                    *merged
                        .entry((fingerprints[index], write.content, write.early_loss, write.added_items()))
                        .or_insert(kept),
                )
            };
            match target {
                Some(target) if target < kept => {
                    swept.record_merge(write.op, writes[target].op);
                    writes[target].acked_count += acked;
                }
                Some(_) => {
                    writes.swap(kept, index);
                    kept += 1;
                }
                None => {}
            }
            // The put absorbs its dropped version's event, which would otherwise leave gaps in some sets.
            kept_before.extend([before, 2 * kept as EventIndex - EventIndex::from(has_version)]);
        }
        kept_before.push(2 * kept as EventIndex);
        writes.truncate(kept);
        kept_before
    }
}
