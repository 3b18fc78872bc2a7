//! One thing that an operation adds to the tally of each of its windows, as a value that can be kept for later.

use super::tally::{EndedOperation, SuccessfulRead, Tally};
use crate::cluster::observation::{MultiGetEnd, Resend};
use crate::protocol::policy::ConsistencyLevel;
use crate::workload::OpKind;

#[derive(Clone, Copy, Debug)]
pub(super) enum Entry {
    Started { kind: OpKind, part: bool },
    LevelChosen { is_write: bool, level: ConsistencyLevel },
    Resent { kind: OpKind, part: bool, resend: Resend },
    UpdateRestarts,
    Ended(EndedOperation),
    Read(SuccessfulRead),
    UnpairedRead,
    Written { clock_entries: u64 },
    MultiGetEnded(MultiGetEnd),
}

impl Entry {
    #[inline(always)]
    pub fn add_to(&self, tally: &mut Tally) {
        match *self {
            Entry::Started { kind, part } => tally.started(kind as usize, part),
            Entry::LevelChosen { is_write, level } => tally.levels.record(is_write, level),
            Entry::Resent { kind, part, resend } => tally.resends.record(kind, part, resend),
            Entry::UpdateRestarts => tally.resends.record_restart(),
            Entry::Ended(ref ended) => tally.ended(ended),
            Entry::Read(ref read) => tally.count_read(read),
            Entry::UnpairedRead => tally.freshness.has_unpaired = true,
            Entry::Written { clock_entries } => tally.clock_entries.record(clock_entries),
            Entry::MultiGetEnded(ref end) => tally.multi_get_ended(end),
        }
    }

    /// It has happened in a window that does not count its operation (1), or outside one that does (-1).
    pub fn add_crossing_to(&self, tally: &mut Tally, way: i64) {
        match self {
            Entry::Started { part: false, .. } => tally.crossings.moved[0] += way,
            Entry::Ended(ended) => tally.crossings.ended(ended, way),
            Entry::Read(read) => {
                tally.crossings.read(read, way);
                tally.crossings.moved[1] += way;
            }
            _ => {}
        }
    }
}
