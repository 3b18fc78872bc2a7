//! The latency breakdown types stored in `summary.json`.

use dynamo_sim_core::cluster::Component as LatencyComponent;
use dynamo_sim_data::encoding::null_as_infinity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The latency breakdowns of a run or a sweep.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TailSummary {
    /// The requested windows.
    pub shown_windows: Vec<String>,
    /// One entry per setting, window and operation type.
    pub breakdowns: Vec<LatencyBreakdown>,
    /// The settings that have no breakdown because they are sampled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sampled_settings: Vec<usize>,
    /// The settings that have no breakdown because some of their runs did not record it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incomplete_settings: Vec<usize>,
}

/// Where one type of operation spent its time, pooled over the runs of a setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LatencyBreakdown {
    /// The index of the setting.
    pub setting: usize,
    /// `all`, or the name of a window such as `during`.
    pub window: String,
    /// `get`, `put`, `update`, `delete` or `multi_get`. Gets and puts include those within updates.
    pub operation: String,
    /// The number of successful operations.
    pub succeeded: u64,
    /// The number of operations that failed or never ended. No band includes them.
    pub failed: u64,
    /// The band of all successful operations, then those of the slowest 10 %, 1 % and 0.1 %. A band with fewer than
    /// ten operations is omitted.
    pub bands: Vec<LatencyBand>,
}

/// The slowest fraction of the successful operations.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LatencyBand {
    /// The nominal fraction of the operations: 1, 0.1, 0.01 or 0.001.
    #[serde(deserialize_with = "null_as_infinity")]
    pub slowest: f64,
    /// The actual count. A band consists of whole latency buckets, so this may differ from the nominal count.
    pub operations: u64,
    /// The mean latency, which is the sum of the components' means.
    #[serde(deserialize_with = "null_as_infinity")]
    pub mean_ms: f64,
    /// The components that took any time, largest first.
    pub components: Vec<ComponentTime>,
}

/// The time that the operations of a band spent in one component.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ComponentTime {
    /// The kind of wait.
    pub component: LatencyComponent,
    /// The mean over all operations of the band.
    #[serde(deserialize_with = "null_as_infinity")]
    pub mean_ms: f64,
    /// The number of operations in which this component was the largest.
    pub largest_in: u64,
    /// The node that accounts for the largest part of the time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// That node's fraction of the time, from 0 to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_fraction: Option<f64>,
}

impl LatencyBreakdown {
    /// Returns the fraction of operations that failed or never ended.
    pub fn failure_rate(&self) -> f64 {
        self.failed as f64 / (self.failed as f64 + self.succeeded as f64).max(1.0)
    }
}

impl LatencyBand {
    /// Returns the mean time spent in a component, or 0 if no operation waited there.
    pub fn component_ms(&self, component: LatencyComponent) -> f64 {
        self.components.iter().find(|time| time.component == component).map_or(0.0, |time| time.mean_ms)
    }
}
