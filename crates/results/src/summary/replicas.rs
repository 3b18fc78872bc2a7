//! The stored form of [`SyncStatus`].

use dynamo_sim_core::measure::{SyncState, SyncStatus};
use dynamo_sim_data::encoding::null_as_infinity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::round_to_six_decimals;

/// Whether all owners can serve the writes that were acknowledged before the faults ended.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReplicaStatus {
    pub state: SyncState,
    /// The longest time from the end of a fault until the owners caught up, or else until the end of the run.
    #[serde(deserialize_with = "null_as_infinity")]
    pub elapsed_ms: f64,
    /// The value of `sync.keys_behind`.
    pub keys_behind: u64,
}

impl From<SyncStatus> for ReplicaStatus {
    fn from(status: SyncStatus) -> ReplicaStatus {
        let elapsed_ms = round_to_six_decimals(status.elapsed.as_ms());
        ReplicaStatus { state: status.state, elapsed_ms, keys_behind: status.keys_behind }
    }
}
