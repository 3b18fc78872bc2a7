//! The stored form of [`SyncStatus`].

use super::round_to_six_decimals;
use crate::encoding::{keyed, record};
pub(crate) use crate::measure::sync::SyncState;
use crate::measure::sync::SyncStatus;

keyed!(SyncState, [SyncState::CaughtUp, SyncState::CatchingUp, SyncState::Stalled], SyncState::as_str);

record! {
    /// Whether all owners can serve the writes that were acknowledged before the faults ended.
    #[derive(Clone, Copy, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct ReplicaStatus {
        pub(crate) state: SyncState,
        /// The longest time from the end of a fault until the owners caught up, or else until the end of the run.
        pub(crate) elapsed_ms: f64,
        /// The value of `sync.keys_behind`.
        pub(crate) keys_behind: u64,
    }
}

impl From<SyncStatus> for ReplicaStatus {
    fn from(status: SyncStatus) -> ReplicaStatus {
        let elapsed_ms = round_to_six_decimals(status.elapsed.as_ms());
        ReplicaStatus { state: status.state, elapsed_ms, keys_behind: status.keys_behind }
    }
}
