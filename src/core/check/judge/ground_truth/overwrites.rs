//! What a version stands for under last write wins, beyond what it had seen.
//!
//! A put or delete outside an update is an overwrite. It may take effect at any moment until it is acknowledged or first
//! read, so it stands for every write that began before then. The write of an update stands for what the version that it
//! read stands for. Records are in the order in which writes began, so in both cases one event bounds these writes.

use super::log::record_index;
use super::{CoordinatedWrite, KeyGroundTruth, WriteRecord};
use crate::check::judge::past::{EventIndex, EventSet, SetOpCache};
use crate::version::Version;

/// The bound of an overwrite that has been neither acknowledged nor read.
pub(super) const OPEN_BOUND: EventIndex = EventIndex::MAX;

/// The puts that some versions stand for.
#[derive(Clone, Default, Debug)]
pub struct CoveredPuts {
    /// Their own, and those that they had seen.
    pub seen: EventSet,
    /// All puts below this event.
    pub(super) overwrite_bound: EventIndex,
}

impl CoveredPuts {
    pub fn contains(&self, put: EventIndex) -> bool {
        put < self.overwrite_bound || self.seen.contains(put)
    }

    fn add(&mut self, write: &WriteRecord, overwrites: EventIndex, memo: &SetOpCache) {
        self.seen.insert(write.put);
        self.seen.union_with(&write.past, memo);
        self.overwrite_bound = self.overwrite_bound.max(overwrites);
    }
}

impl KeyGroundTruth {
    /// What these versions stand for, and with `tombstones_go` the tombstones that were discarded.
    pub fn covered_puts<'a>(
        &self,
        held: impl Iterator<Item = &'a Version>,
        tombstones_go: bool,
        memo: &SetOpCache,
    ) -> CoveredPuts {
        let deletes = if tombstones_go { self.deletes.as_ref() } else { None };
        let mut effects = deletes.map_or_else(CoveredPuts::default, |deletes| deletes.discarded.clone());
        // Replicas mostly hold the very same version.
        let mut last: Option<&Version> = None;
        for version in held {
            if !last.replace(version).is_some_and(|last| last.same(version))
                && let Some(write) = self.find(version)
            {
                effects.add(write, write.overwrite_bound(), memo);
            };
        }
        effects
    }

    /// A version is acknowledged or read: writes that begin from now on come after its put.
    pub fn close_overwrite_bound(&mut self, version: &Version) {
        let Some(put) = self.find(version).filter(|write| write.overwrite_bound() == OPEN_BOUND).map(|write| write.put)
        else {
            return;
        };
        let now = self.log.next_event();
        for write in self.log.writes[record_index(put)..].iter_mut().filter(|write| write.put == put) {
            let Some(timing) = &mut write.timing else { continue };
            timing.overwrite_bound = now;
            if timing.is_discarded {
                self.deletes.get_or_insert_default().discarded.overwrite_bound = now;
            }
        }
    }

    /// A replica has discarded a tombstone, which counts as held from now on. It hides no write that has yet to begin.
    pub fn on_tombstone_discarded(&mut self, tombstone: &Version, memo: &SetOpCache) {
        let now = self.log.next_event();
        let Some(write) = self.log.find_mut(tombstone) else { return };
        let Some(timing) = &mut write.timing else { return };
        timing.is_discarded = true;
        self.deletes.get_or_insert_default().discarded.add(write, write.overwrite_bound().min(now), memo);
    }

    /// The bound of a version that has just been made of a request.
    pub(super) fn initial_overwrite_bound(&self, made: &CoordinatedWrite<'_>, request: &WriteRecord) -> EventIndex {
        let read = made.context.iter().filter_map(|version| self.find(version)).map(WriteRecord::overwrite_bound);
        let overwritten = if request.retained_until > self.log.ended_count {
            request.overwrite_bound()
        } else {
            self.of_forgotten(made)
        };
        read.max().unwrap_or(0).min(self.log.next_event()).max(overwritten)
    }

    /// A coordinator is very late. If the put was settled meanwhile, that was before the remembered requests ended.
    #[cold]
    fn of_forgotten(&self, made: &CoordinatedWrite<'_>) -> EventIndex {
        let is_of_update = !made.op.number().is_multiple_of(2);
        let oldest = self.log.oldest_request();
        if is_of_update || !made.may_overwrite {
            0
        } else if made.is_unsettled {
            OPEN_BOUND
        } else {
            oldest.map_or(self.log.next_event(), |write| write.put)
        }
    }
}
