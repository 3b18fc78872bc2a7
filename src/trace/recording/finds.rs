//! The analysis after a run: which writes are lost, which writes reads missed, and which operations are notable
//! ("finds").

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::overwrites::Overwrites;
use super::{Find, FindKind, Operation, Recording};
use crate::cluster::config::RunConfig;
use crate::kernel::map::Map;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::Outcome;
use crate::staleness::{MISSED_SHOWN, ReadVerdict};
use crate::version::{Scheme, Version};
use crate::workload::OpKind;

/// How many of the slowest operations are among the finds.
const SLOWEST: usize = 10;

/// The copies and hints at the end of a run that will never reach an owner of their key.
#[derive(Debug, Default)]
pub(super) struct Stranded {
    /// Indices into [`Recording::stored`].
    pub copies: BTreeSet<usize>,
    /// Indices into [`Recording::hints`].
    pub hints: BTreeSet<usize>,
    /// Versions of the same keys that are still in flight to an owner.
    pub arriving: Vec<Version>,
}

impl Operation {
    /// The time from the operation's intended start until its end.
    pub fn latency(&self) -> Option<Span> {
        self.ends.map(|ends| ends.since(self.intended))
    }
}

impl Recording {
    /// The slowest successful operations that `is_asked` accepts, slowest first. An update counts as one operation.
    pub fn slowest(&self, count: usize, is_asked: impl Fn(&Operation) -> bool) -> Vec<Find> {
        let is_done = |of: &Operation| !of.part && of.outcome == Some(Outcome::Ok) && is_asked(of);
        let done = (0..).zip(&self.operations).filter(|(_, of)| is_done(of));
        let mut ranked: Vec<_> = done.map(|(index, operation)| (Reverse(operation.latency()), index)).collect();
        if count < ranked.len() {
            ranked.select_nth_unstable(count);
            ranked.truncate(count);
        }
        sort::ascending(&mut ranked);
        ranked.into_iter().map(|(_, operation)| self.find(FindKind::Slowest, operation, None)).collect()
    }

    /// The operations related to a find: its own first, then the writes that a read missed, or that are concurrent with
    /// a write or have replaced it.
    pub fn neighbours(&self, find: &Find) -> Vec<u32> {
        let subject = &self.operations[find.operation as usize];
        let changed = self.stored.partition_point(|stored| stored.at < find.at);
        let changed =
            self.stored[changed..].iter().take_while(|stored| stored.at == find.at && find.kind.is_of_writes());
        let there = changed.filter(|stored| stored.key == find.key).flat_map(|stored| stored.versions.iter());
        let versions =
            subject.missed_versions.iter().copied().chain(there.filter_map(|version| self.index_of(version)));
        let mut operations = vec![find.operation];
        for operation in versions.filter_map(|version| self.versions[version as usize].operation) {
            if !operations.contains(&operation) {
                operations.push(operation);
            }
        }
        operations
    }

    /// Fills in the missed and the lost writes, and the list of finds.
    pub(super) fn collect_finds(
        &mut self,
        config: &RunConfig,
        stale: &[(u32, ReadVerdict)],
        overwrites: &Overwrites,
        stranded: &Stranded,
    ) {
        self.find_missed(stale);
        let overwrites = if config.node.versioning.scheme == Scheme::LastWriteWins { Some(overwrites) } else { None };
        self.find_lost(config.node.deletes.are_forgotten(), overwrites, stranded);
        let stale = stale.iter().map(|(operation, _)| (FindKind::StaleRead, *operation));
        let failed =
            (0..).zip(&self.operations).filter(|(_, of)| !of.part && of.outcome.is_some_and(|of| of != Outcome::Ok));
        let ended = stale.chain(failed.map(|(operation, _)| (FindKind::Failure, operation)));
        let ended = ended.map(|(kind, operation)| self.find(kind, operation, self.operations[operation as usize].ends));
        let lost = self.versions.iter().filter_map(|made| Some((made.operation?, made.lost?)));
        let lost = lost.map(|(operation, at)| self.find(FindKind::LostWrite, operation, Some(at)));
        let mut finds: Vec<Find> = ended.chain(lost).chain(self.conflicts()).collect();
        sort::by_key(&mut finds, |find| (find.at, find.kind, find.operation));
        // Two coordinators may have made two versions of one lost put.
        finds.dedup();
        finds.extend(self.slowest(SLOWEST, |_| true));
        self.finds = finds;
    }

    fn find(&self, kind: FindKind, operation: u32, at: Option<SimTime>) -> Find {
        let found = &self.operations[operation as usize];
        Find { at: at.unwrap_or(found.begins), kind, key: found.key, operation }
    }

    /// Identifies the writes that stale reads missed, by the acknowledgement times in each read's verdict.
    fn find_missed(&mut self, stale: &[(u32, ReadVerdict)]) {
        let acked = (0..).zip(&self.versions).filter_map(|(index, made)| Some(((made.key, made.acked?), index)));
        let mut acked: Vec<_> = acked.collect();
        sort::ascending(&mut acked);
        for (operation, verdict) in stale {
            let operation = &mut self.operations[*operation as usize];
            let shown = &verdict.oldest_missed[..MISSED_SHOWN.min(verdict.missed as usize)];
            for (place, at) in shown.iter().enumerate() {
                let wanted = (operation.key, *at);
                // Several writes may have been acknowledged at the same instant, and each must be matched only once.
                let same_before = shown[..place].iter().filter(|before| *before == at).count();
                let first = acked.partition_point(|(of, _)| *of < wanted);
                if let Some((of, index)) = acked.get(first + same_before)
                    && *of == wanted
                {
                    operation.missed_versions.push(*index);
                }
            }
        }
    }

    /// Until when each version was held, as a copy or as a hint; [`SimTime::MAX`] if it still is. A stranded copy
    /// counts only until it was stored.
    fn held_until(&self, stranded: &Stranded) -> Vec<SimTime> {
        let mut until: Vec<SimTime> = self.versions.iter().map(|made| made.at).collect();
        let mut next = Map::default();
        for (position, stored) in self.stored.iter().enumerate().rev() {
            let mut replaced = next.insert((stored.node, stored.key), stored.at).unwrap_or(SimTime::MAX);
            if stranded.copies.contains(&position) {
                replaced = stored.at;
            }
            for index in stored.versions.iter().filter_map(|version| self.index_of(version)) {
                until[index as usize] = until[index as usize].max(replaced);
            }
        }
        for (position, hint) in self.hints.iter().enumerate() {
            if let Some(index) = self.index_of(&hint.version) {
                let ended = match hint.ends {
                    Some((at, _)) => at,
                    None if stranded.hints.contains(&position) => hint.at,
                    None => SimTime::MAX,
                };
                until[index as usize] = until[index as usize].max(ended);
            }
        }
        for index in stranded.arriving.iter().filter_map(|version| self.index_of(version)) {
            until[index as usize] = SimTime::MAX;
        }
        until
    }

    /// Marks the acknowledged writes of which neither a copy nor a superseding version is left anywhere. Vector clocks
    /// are not consulted, since they may claim ancestry that does not exist.
    fn find_lost(&mut self, collects_tombstones: bool, overwrites: Option<&Overwrites>, stranded: &Stranded) {
        let mut until = self.held_until(stranded);
        // A version is created after its ancestors, so in reverse order all its descendants have already been visited.
        for index in (0..self.versions.len() as u32).rev() {
            let made = &self.versions[index as usize];
            let first = first_version_of_operation(self, index) as usize;
            // A delete is not lost when its tombstone has been garbage-collected.
            let is_collected =
                collects_tombstones && made.version.is_tombstone() && made.acked.is_some() && overwrites.is_none();
            let last = if is_collected { SimTime::MAX } else { until[index as usize].max(until[first]) };
            until[first] = last;
            let seen = made.parents.iter().filter_map(|write| self.index_of_write(*write));
            for before in seen {
                let before = first_version_of_operation(self, before) as usize;
                until[before] = until[before].max(last);
            }
        }
        if let Some(overwrites) = overwrites {
            overwrites.prolong(self, &mut until);
        }
        for index in 0..self.versions.len() as u32 {
            let last = until[first_version_of_operation(self, index) as usize];
            let made = &mut self.versions[index as usize];
            made.lost = if made.acked.is_some() && last != SimTime::MAX { Some(last) } else { None };
        }
    }

    /// Finds the writes that were stored or read as siblings. Each set of siblings is represented by its latest write.
    fn conflicts(&self) -> Vec<Find> {
        let stored = self.stored.iter().map(|stored| (&stored.versions, stored.at));
        let reads = self.operations.iter().filter(|operation| operation.kind == OpKind::Get);
        let returned = reads.filter_map(|read| Some((&read.read, read.ends?)));
        let mut first_seen: BTreeMap<u32, SimTime> = BTreeMap::new();
        for (siblings, time) in stored.chain(returned).filter(|(siblings, _)| siblings.len() > 1) {
            if let Some(latest) = siblings.iter().filter_map(|version| self.index_of(version)).max() {
                let first = first_seen.entry(latest).or_insert(time);
                *first = time.min(*first);
            }
        }

        let mut finds = Vec::new();
        for (version, time) in first_seen {
            if let Some(operation) = self.versions[version as usize].operation {
                finds.push(self.find(FindKind::Conflict, operation, Some(time)));
            }
        }
        finds
    }
}

/// The versions of one put are equivalent, so the first represents them all.
fn first_version_of_operation(recording: &Recording, index: u32) -> u32 {
    let operation = recording.versions[index as usize].operation;
    operation.map_or(index, |of| recording.operations[of as usize].made[0])
}
