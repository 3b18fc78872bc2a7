//! An operation's update to its windows' tallies, as a value that the recorder can defer.

use super::tally::{EndedOperation, SuccessfulRead, Tally};
use crate::cluster::observation::{MultiGetResult, ResendKind};
use crate::protocol::policy::ConsistencyLevel;
use crate::workload::OpKind;

#[derive(Clone, Copy, Debug)]
pub(super) enum TallyEvent {
    Started { kind: OpKind, part: bool },
    LevelChosen { is_write: bool, level: ConsistencyLevel },
    Resent { kind: OpKind, part: bool, resend: ResendKind },
    UpdateRestarted,
    Ended(EndedOperation),
    Read(SuccessfulRead),
    UnpairedRead,
    Written { clock_entries: u64 },
    MultiGetEnded(MultiGetResult),
}

impl TallyEvent {
    #[inline(always)]
    pub(super) fn apply(&self, tally: &mut Tally) {
        match *self {
            TallyEvent::Started { kind, part } => tally.started(kind as usize, part),
            TallyEvent::LevelChosen { is_write, level } => tally.levels.record(is_write, level),
            TallyEvent::Resent { kind, part, resend } => tally.resends.record(kind, part, resend),
            TallyEvent::UpdateRestarted => tally.resends.record_restart(),
            TallyEvent::Ended(ref ended) => tally.ended(ended),
            TallyEvent::Read(ref read) => tally.record_read(read),
            TallyEvent::UnpairedRead => tally.freshness.has_unpaired_reads = true,
            TallyEvent::Written { clock_entries } => tally.clock_entries.record(clock_entries),
            TallyEvent::MultiGetEnded(ref end) => tally.record_multi_get(end),
        }
    }

    /// Records that the event occurred in a window that excludes its operation (`delta` = 1), or outside one that
    /// includes it (-1).
    pub(super) fn apply_crossing(&self, tally: &mut Tally, delta: i64) {
        match self {
            TallyEvent::Started { part: false, .. } => tally.crossings.reassigned[0] += delta,
            TallyEvent::Ended(ended) => tally.crossings.record_ended(ended, delta),
            TallyEvent::Read(read) => {
                tally.crossings.record_read(read, delta);
                tally.crossings.reassigned[1] += delta;
            }
            _ => {}
        }
    }
}
