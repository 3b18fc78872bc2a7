//! Measures each key's distance from an atomic register: the least widening of operation intervals that makes its
//! history linearizable.

use std::collections::BTreeMap;

use crate::check::linear::Operation;
use crate::check::linear::models::RegisterCall;
use crate::check::linear::widening::{Widening, least_widening};
use crate::cluster::observation::FinishedOperation;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::tally::DurationStats;
use crate::protocol::operation::{Outcome, logical_write};
use crate::version::{Siblings, Version, WriteId};
use crate::workload::OpKind;

/// One key's history. Writes are numbered in coordination order; 0 is the initial value.
#[derive(Default)]
struct RegisterHistory {
    has_initial_value: bool,
    was_deleted: bool,
    write_numbers: Map<WriteId, i64>,
    /// Times are in nanoseconds.
    history: Vec<Operation<RegisterCall>>,
    /// Each write's index in `history`, by write number minus one.
    write_indices: Vec<usize>,
}

/// The histories of all keys, modelled as registers of write numbers.
///
/// A read of several siblings counts as reading the last one coordinated. A write begins with the client's first
/// request, takes effect once, and stays open if its outcome is unknown. Keys that were ever deleted are
/// excluded, since registers have no deletes.
#[derive(Default)]
pub(super) struct WideningTracker {
    keys: BTreeMap<KeyId, RegisterHistory>,
    /// Operation start times. Reads are kept until they end, and writes permanently, since an attempt may be
    /// coordinated late.
    started_at: Map<OpId, SimTime>,
}

impl WideningTracker {
    pub(super) fn record_initial_value(&mut self, key: KeyId, version: &Version) {
        let key = self.keys.entry(key).or_default();
        key.has_initial_value = true;
        key.write_numbers.insert(version.write(), 0);
    }

    pub(super) fn on_started(&mut self, now: SimTime, op: OpId) {
        self.started_at.insert(op, now);
    }

    /// Adds a newly coordinated write to the history.
    pub(super) fn on_version_created(&mut self, now: SimTime, key: KeyId, op: OpId, version: &Version) {
        let started_at = self.started_at.get(&op).copied().unwrap_or(now);
        let key = self.keys.entry(key).or_default();
        key.was_deleted |= version.is_tombstone();
        if key.was_deleted {
            *key = RegisterHistory { was_deleted: true, ..RegisterHistory::default() };
            return;
        }
        let write = logical_write(version.write());
        if key.write_numbers.contains_key(&write) {
            return;
        }
        key.write_indices.push(key.history.len());
        let number = key.write_indices.len() as i64;
        key.write_numbers.insert(write, number);
        key.history.push(Operation::open(started_at.0, RegisterCall::Write(Some(number))));
    }

    pub(super) fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let is_read = finished.kind == OpKind::Get;
        let started_at = if is_read { self.started_at.remove(&finished.op) } else { None };
        if finished.outcome != Outcome::Ok {
            return;
        }
        let key = self.keys.entry(finished.key).or_default();
        if key.was_deleted {
            return;
        }
        if is_read {
            let started_at = started_at.unwrap_or(finished.sent_at);
            let call = RegisterCall::Read(key.newest(finished.read));
            key.history.push(Operation::new(started_at.0, now.0, call));
        } else if let Some(number) = finished.written.and_then(|version| key.number_of(version))
            && let Some(&index) = key.write_indices.get((number - 1) as usize)
        {
            key.history[index].returned = Some(now.0);
        }
    }

    /// Returns the least widening of each accessed key, in nanoseconds. Skips keys with a read of a never-written
    /// value, which another property reports.
    pub(super) fn finish(self) -> DurationStats<9> {
        let mut stats = DurationStats::default();
        for key in self.keys.into_values().filter(|key| !key.history.is_empty()) {
            if let Widening::Enough(least) = least_widening(key.has_initial_value.then_some(0), &key.history) {
                stats.record(least);
            }
        }
        stats
    }
}

impl RegisterHistory {
    fn number_of(&self, version: &Version) -> Option<i64> {
        self.write_numbers.get(&logical_write(version.write())).copied()
    }

    /// Returns the number of the newest version read, or `None` for an empty read.
    fn newest(&self, read: &Siblings) -> Option<i64> {
        read.iter().map(|version| self.number_of(version).unwrap_or(i64::MAX)).max()
    }
}
