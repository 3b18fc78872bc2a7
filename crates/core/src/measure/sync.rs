//! Reports whether owners caught up with acknowledged writes after a run's faults.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker_metrics::Recovery;
use super::formulas::recovery_time;
use super::{MetricValue, RunMetrics};
use crate::cluster::outcome::FaultResult;
use crate::kernel::time::Span;

/// The state of the replicas at the end of a run. It covers the writes that were acknowledged before a fault ended, so
/// neither failed writes nor the last writes in flight affect it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SyncStatus {
    /// Whether the owners have caught up, or still can.
    pub state: SyncState,
    /// The longest time from a fault's end until the owners caught up or the run ended.
    pub elapsed: Span,
    /// The number of keys for which an owner lacks an acknowledged write, including later writes not in flight.
    pub keys_behind: u64,
}

/// The progress of the owners towards holding all acknowledged writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SyncState {
    /// Every owner can serve the writes.
    CaughtUp,
    /// Some writes are missing, and a longer run may deliver them.
    CatchingUp,
    /// No background mechanism will deliver some of the missing writes.
    Stalled,
}

impl SyncState {
    /// Returns the name that result files use.
    pub const fn as_str(self) -> &'static str {
        match self {
            SyncState::CaughtUp => "caught_up",
            SyncState::CatchingUp => "catching_up",
            SyncState::Stalled => "stalled",
        }
    }
}

impl RunMetrics {
    /// Returns the state of the replicas, or `None` if no fault has ended or the run had no checker.
    pub fn sync_status(&self) -> Option<SyncStatus> {
        let judged = self.judged()?;
        let Some(unfinished) = judged.sync_recoveries.iter().find(|sync| sync.took.is_none()) else {
            let elapsed = judged.sync_recoveries.iter().filter_map(|sync| sync.took).max()?;
            return Some(SyncStatus { state: SyncState::CaughtUp, elapsed, keys_behind: judged.keys_behind });
        };

        let end = &self.end;
        let is_moving =
            end.moves.iter().any(|change| change.to.is_none() && !end.failed_changes.contains(&change.step));
        let state = if judged.is_sync_stalled && !is_moving { SyncState::Stalled } else { SyncState::CatchingUp };
        Some(SyncStatus { state, elapsed: end.ended_at.since(unfinished.from), keys_behind: judged.keys_behind })
    }

    /// Returns `recovery.time` for one fault, or `None` if it did not end or the run had no checker.
    pub fn recovery_from(&self, fault: &FaultResult) -> Option<MetricValue> {
        recovery_of(fault, &self.judged()?.recoveries)
    }

    /// Returns `sync.time` for one fault, or `None` if it did not end or the run had no checker.
    pub fn sync_time_after(&self, fault: &FaultResult) -> Option<MetricValue> {
        recovery_of(fault, &self.judged()?.sync_recoveries)
    }
}

/// Looks up a fault's recovery time in `recoveries`, which is sorted by fault end time.
fn recovery_of(fault: &FaultResult, recoveries: &[Recovery]) -> Option<MetricValue> {
    let end = fault.to?;
    let first = recoveries.partition_point(|recovery| recovery.from < end);
    let simultaneous = recoveries[first..].iter().take_while(|recovery| recovery.from == end);
    simultaneous.copied().find(|recovery| recovery.step == fault.step).map(recovery_time)
}
