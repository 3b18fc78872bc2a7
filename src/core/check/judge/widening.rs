//! How far each key is from an atomic register, in time: collects its history and computes the least widening.

use std::collections::BTreeMap;

use crate::check::linear::Operation;
use crate::check::linear::models::RegisterCall;
use crate::check::linear::widening::{Widening, least_widening};
use crate::cluster::observation::Finished;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::tally::DurationStats;
use crate::protocol::operation::Outcome;
use crate::version::{Siblings, Version, WriteId};
use crate::workload::OpKind;

/// The history of a key. Writes are numbered in the order in which coordinators made them; 0 is the initial value.
#[derive(Default)]
struct RegisterHistory {
    holds_first: bool,
    was_deleted: bool,
    numbers: Map<WriteId, i64>,
    /// Instants in nanoseconds.
    history: Vec<Operation<RegisterCall>>,
    /// The index in `history` of each write, by its number less one.
    places: Vec<usize>,
}

/// The histories of all keys, as registers of write numbers.
///
/// A read of several siblings counts as a read of the newest of them, in the order in which coordinators made them.
/// Every attempt of a write counts as a write that began when the client first asked; one of unknown outcome is open
/// until the end. A key that was ever deleted is left out, since a register has no deletes.
#[derive(Default)]
pub(super) struct WideningTracker {
    keys: BTreeMap<KeyId, RegisterHistory>,
    /// When operations began: reads until they end, writes permanently, since an attempt may be coordinated late.
    began: Map<OpId, SimTime>,
}

impl WideningTracker {
    pub fn record_initial_value(&mut self, key: KeyId, version: &Version) {
        let key = self.keys.entry(key).or_default();
        key.holds_first = true;
        key.numbers.insert(version.write(), 0);
    }

    pub fn on_started(&mut self, now: SimTime, op: OpId) {
        self.began.insert(op, now);
    }

    /// A coordinator has made a version.
    pub fn on_version_created(&mut self, now: SimTime, key: KeyId, op: OpId, version: &Version) {
        let began = self.began.get(&op).copied().unwrap_or(now);
        let key = self.keys.entry(key).or_default();
        key.was_deleted |= version.is_tombstone();
        if key.was_deleted {
            *key = RegisterHistory { was_deleted: true, ..RegisterHistory::default() };
            return;
        }
        key.places.push(key.history.len());
        let number = key.places.len() as i64;
        key.numbers.insert(version.write(), number);
        key.history.push(Operation::open(began.0, RegisterCall::Write(Some(number))));
    }

    pub fn on_finished(&mut self, now: SimTime, finished: &Finished<'_>) {
        let is_read = finished.kind == OpKind::Get;
        let began = if is_read { self.began.remove(&finished.op) } else { None };
        if finished.outcome != Outcome::Ok {
            return;
        }
        let key = self.keys.entry(finished.key).or_default();
        if key.was_deleted {
            return;
        }
        if is_read {
            let began = began.unwrap_or(finished.sent_at);
            let call = RegisterCall::Read(key.newest(finished.read));
            key.history.push(Operation::new(began.0, now.0, call));
        } else if let Some(number) = finished.written.and_then(|version| key.numbers.get(&version.write()))
            && let Some(&place) = key.places.get((number - 1) as usize)
        {
            key.history[place].returned = Some(now.0);
        }
    }

    /// The least widening of each key that was read or written, in nanoseconds. A key with a read of a value that was
    /// never written has none; another property reports it.
    pub fn finish(self) -> DurationStats<9> {
        let mut all = DurationStats::default();
        for key in self.keys.into_values().filter(|key| !key.history.is_empty()) {
            if let Widening::Enough(least) = least_widening(key.holds_first.then_some(0), &key.history) {
                all.record(least);
            }
        }
        all
    }
}

impl RegisterHistory {
    /// The number of the newest version that was read; `None` if the read was empty.
    fn newest(&self, read: &Siblings) -> Option<i64> {
        read.iter().map(|version| self.numbers.get(&version.write()).copied().unwrap_or(i64::MAX)).max()
    }
}
