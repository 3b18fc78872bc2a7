//! Tracks the unseen writes that a version legitimately covers under last-write-wins.
//!
//! A put or delete outside an update is an *overwrite*. It may take effect at any time until it is acknowledged or
//! first read, so it covers every write that started before then. An update's write covers whatever the version it read
//! covers. Records are in start order, so in both cases a single event index bounds the covered writes.

use super::log::record_index;
use super::{CoordinatedWrite, KeyGroundTruth, WriteRecord};
use crate::check::checker::past::{EventIndex, EventSet, SetOpCache};
use crate::version::Version;

/// The bound of an overwrite that has been neither acknowledged nor read.
pub(super) const OPEN_BOUND: EventIndex = EventIndex::MAX;

/// The puts covered by a set of versions.
#[derive(Clone, Default, Debug)]
pub(crate) struct CoveredPuts {
    /// The versions' own puts and those they had seen.
    pub seen: EventSet,
    /// All puts below this event are covered.
    pub(super) overwrite_bound: EventIndex,
}

impl CoveredPuts {
    pub(crate) fn contains(&self, put: EventIndex) -> bool {
        put < self.overwrite_bound || self.seen.contains(put)
    }

    fn add(&mut self, write: &WriteRecord, overwrite_bound: EventIndex, memo: &SetOpCache) {
        self.seen.insert(write.put);
        self.seen.union_with(&write.past, memo);
        self.overwrite_bound = self.overwrite_bound.max(overwrite_bound);
    }
}

impl KeyGroundTruth {
    /// Returns the puts covered by `stored` and, if `deletes_are_forgotten`, by discarded tombstones.
    pub(crate) fn covered_puts<'a>(
        &self,
        stored: impl Iterator<Item = &'a Version>,
        deletes_are_forgotten: bool,
        memo: &SetOpCache,
    ) -> CoveredPuts {
        let deletes = if deletes_are_forgotten { self.deletes.as_ref() } else { None };
        let mut covered = deletes.map_or_else(CoveredPuts::default, |deletes| deletes.discarded.clone());
        // Replicas usually store the identical version.
        let mut last: Option<&Version> = None;
        for version in stored {
            if !last.replace(version).is_some_and(|last| last.same(version))
                && let Some(write) = self.find(version)
            {
                covered.add(write, write.overwrite_bound(), memo);
            };
        }
        covered
    }

    /// Closes the bound once `version` is acknowledged or read: writes that start later follow its put.
    pub(crate) fn close_overwrite_bound(&mut self, version: &Version) {
        let Some(put) = self.find(version).filter(|write| write.overwrite_bound() == OPEN_BOUND).map(|write| write.put)
        else {
            return;
        };
        let next_event = self.log.next_event();
        for write in self.log.writes[record_index(put)..].iter_mut().filter(|write| write.put == put) {
            let Some(timing) = &mut write.timing else { continue };
            timing.overwrite_bound = next_event;
            if timing.is_discarded {
                self.deletes.get_or_insert_default().discarded.overwrite_bound = next_event;
            }
        }
    }

    /// Records a discarded tombstone, which still counts as stored but hides no write that starts later.
    pub(crate) fn on_tombstone_discarded(&mut self, tombstone: &Version, memo: &SetOpCache) {
        let next_event = self.log.next_event();
        let Some(write) = self.log.find_mut(tombstone) else { return };
        let Some(timing) = &mut write.timing else { return };
        timing.is_discarded = true;
        self.deletes.get_or_insert_default().discarded.add(write, write.overwrite_bound().min(next_event), memo);
    }

    /// Returns the overwrite bound of a newly created version.
    pub(super) fn initial_overwrite_bound(
        &self,
        coordinated: &CoordinatedWrite<'_>,
        request: &WriteRecord,
    ) -> EventIndex {
        let context_bounds =
            coordinated.context.iter().filter_map(|version| self.find(version)).map(WriteRecord::overwrite_bound);
        let overwritten = if request.retained_until > self.log.ended_count {
            request.overwrite_bound()
        } else {
            self.bound_for_expired_request(coordinated)
        };
        context_bounds.max().unwrap_or(0).min(self.log.next_event()).max(overwritten)
    }

    /// Handles a very late coordinator. If the put has been acknowledged or read, that happened before the retained
    /// requests ended.
    #[cold]
    fn bound_for_expired_request(&self, coordinated: &CoordinatedWrite<'_>) -> EventIndex {
        let is_update = !coordinated.op.number().is_multiple_of(2);
        let oldest = self.log.oldest_request();
        if is_update || !coordinated.may_overwrite {
            0
        } else if coordinated.is_unsettled {
            OPEN_BOUND
        } else {
            oldest.map_or(self.log.next_event(), |write| write.put)
        }
    }
}
