//! Counts each client group's outcomes in a run, because totals would hide a small group whose operations all fail.

use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{MetricOp, RunMetrics};
use serde::{Deserialize, Serialize};

use crate::runs::names::scope;

/// The operation counts of one client group, not scaled up by `sample`. In a drill they cover the time during
/// faults, and otherwise the whole run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GroupCounts {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    pub operations: u64,
    pub failed: u64,
    /// The number of reads that got a response.
    pub reads: u64,
    pub stale: u64,
}

/// Returns the counts of each group. Empty if there is only one, since its counts equal the run's.
pub(super) fn group_counts(config: &RunConfig, measured: &RunMetrics) -> Vec<GroupCounts> {
    let is_drill = config.after_recovery.is_some() && config.has_faults();
    let window = is_drill.then(|| "during".to_string());
    let groups = if config.groups.len() > 1 { &config.groups[..] } else { &[] };
    let counts = groups.iter().filter_map(|group| {
        let name = group.name.clone();
        let window = window.clone();
        let scope = scope(
            config,
            &QueryFilter { window: window.clone(), client: Some(name.clone()), ..QueryFilter::default() },
        )?;
        let tally = measured.tally(scope.window, scope.client);
        let [operations, ok] = tally.started_and_ok(MetricOp::Ops as usize);
        let reads = tally.missed.count();
        let stale = tally.stale;
        Some(GroupCounts { name, window, operations, failed: operations - ok, reads, stale })
    });
    counts.collect()
}
