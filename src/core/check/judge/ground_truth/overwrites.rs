//! What a version stands for under last write wins, beyond what it had seen.
//!
//! A put or delete outside an update is an overwrite. It may take effect at any moment until it is acknowledged or first
//! read, so it stands for every write that began before then. The write of an update stands for what the version that it
//! read stands for. Records are in the order in which writes began, so in both cases one event bounds these writes.

use super::log::index_of;
use super::{KeyTruth, Made, Write};
use crate::check::judge::past::{Event, Memo, Past};
use crate::version::Version;

/// The bound of an overwrite that has been neither acknowledged nor read.
pub(super) const UNSETTLED: Event = Event::MAX;

/// The puts that some versions stand for.
#[derive(Clone, Default, Debug)]
pub struct Effects {
    /// Their own, and those that they had seen.
    pub seen: Past,
    /// All puts below this event.
    pub(super) overwrites: Event,
}

impl Effects {
    pub fn has(&self, put: Event) -> bool {
        put < self.overwrites || self.seen.has(put)
    }

    fn add(&mut self, write: &Write, overwrites: Event, memo: &Memo) {
        self.seen.add(write.put);
        self.seen.merge(&write.past, memo);
        self.overwrites = self.overwrites.max(overwrites);
    }
}

impl KeyTruth {
    /// What these versions stand for, and with `tombstones_go` the tombstones that were discarded.
    pub fn effects_of<'a>(&self, held: impl Iterator<Item = &'a Version>, tombstones_go: bool, memo: &Memo) -> Effects {
        let deletes = if tombstones_go { self.deletes.as_ref() } else { None };
        let mut effects = deletes.map_or_else(Effects::default, |deletes| deletes.discarded.clone());
        // Replicas mostly hold the very same version.
        let mut last: Option<&Version> = None;
        for version in held {
            if !last.replace(version).is_some_and(|last| last.same(version))
                && let Some(write) = self.find(version)
            {
                effects.add(write, write.overwrites(), memo);
            };
        }
        effects
    }

    /// A version is acknowledged or read: writes that begin from now on come after its put.
    pub fn settle(&mut self, version: &Version) {
        let Some(put) = self.find(version).filter(|write| write.overwrites() == UNSETTLED).map(|write| write.put)
        else {
            return;
        };
        let now = self.log.next_event();
        for write in self.log.writes[index_of(put)..].iter_mut().filter(|write| write.put == put) {
            let Some(timing) = &mut write.timing else { continue };
            timing.overwrites = now;
            if timing.is_discarded {
                self.deletes.get_or_insert_default().discarded.overwrites = now;
            }
        }
    }

    /// A replica has discarded a tombstone, which counts as held from now on. It hides no write that has yet to begin.
    pub fn discard(&mut self, tombstone: &Version, memo: &Memo) {
        let now = self.log.next_event();
        let Some(write) = self.log.find_mut(tombstone) else { return };
        let Some(timing) = &mut write.timing else { return };
        timing.is_discarded = true;
        self.deletes.get_or_insert_default().discarded.add(write, write.overwrites().min(now), memo);
    }

    /// The bound of a version that has just been made of a request.
    pub(super) fn overwrites_of(&self, made: &Made<'_>, request: &Write) -> Event {
        let read = made.context.iter().filter_map(|version| self.find(version)).map(Write::overwrites);
        let overwritten =
            if request.remembered_until > self.log.ended { request.overwrites() } else { self.of_forgotten(made) };
        read.max().unwrap_or(0).min(self.log.next_event()).max(overwritten)
    }

    /// A coordinator is very late. If the put was settled meanwhile, that was before the remembered requests ended.
    #[cold]
    fn of_forgotten(&self, made: &Made<'_>) -> Event {
        let is_of_update = !made.op.number().is_multiple_of(2);
        let oldest = self.log.oldest_request();
        if is_of_update || !made.may_overwrite {
            0
        } else if made.is_unsettled {
            UNSETTLED
        } else {
            oldest.map_or(self.log.next_event(), |write| write.put)
        }
    }
}
