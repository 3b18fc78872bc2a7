//! Detects settings whose queues have not reached a steady state, so that their runs do not represent longer ones.

use super::evidence::Sample;
use crate::campaign::aggregate::Row;
use crate::campaign::runs::backlog::Backlog;
use crate::campaign::runs::facts::Facts;
use crate::campaign::runs::notices::load::{RESOURCES, SATURATED, STRAINED, whole_percent};
use crate::campaign::runs::result::RunSummary;
use crate::campaign::statistics::estimate::{SEEDS_MIN, mean, mean_and_error};

/// The probability of reporting growth for queues that are in a steady state.
const FALSE_GROWTH: f64 = 0.001;

/// The minimum backlog growth that counts. Even with evenly spaced arrivals, the number of in-flight operations varies
/// by one, and it does so identically in every run.
const GROWTH_MIN: f64 = 2.0;

/// How close one run came to the cluster's capacity.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CapacityUse {
    /// The utilization of the busiest instance of each of [`RESOURCES`].
    utilization: [f64; RESOURCES.len()],
    /// See [`Backlog::Grew`].
    growth: Option<f64>,
}

impl CapacityUse {
    pub fn from_run(run: &RunSummary, row: &Row) -> CapacityUse {
        let growth = match run.backlog() {
            // Closed-loop clients keep a cluster busy without any queue growing.
            Backlog::ClosedClients => return CapacityUse::default(),
            Backlog::Grew(requests) => Some(requests),
            Backlog::Unknown => None,
        };
        CapacityUse { utilization: RESOURCES.map(|(metric, _)| row.number(&metric).unwrap_or(0.0)), growth }
    }
}

/// Returns the name and mean utilization over the runs of each of [`RESOURCES`].
fn utilizations(runs: &[Sample]) -> impl Iterator<Item = (&'static str, f64)> {
    RESOURCES.into_iter().enumerate().map(|(index, (_, resource))| {
        (resource, runs.iter().map(|run| run.strain.utilization[index]).sum::<f64>() / runs.len() as f64)
    })
}

/// Describes a resource that is so busy that runs differ widely, if there is one.
pub(super) fn strained(runs: &[Sample]) -> Option<String> {
    let (resource, utilization) = utilizations(runs).find(|(_, utilization)| *utilization >= STRAINED)?;
    Some(format!("the {resource} is {} busy", whole_percent(utilization)))
}

/// Returns why longer runs would perform worse, if they would. Growth is tested only once, at the last analysis.
pub(super) fn unsettled(runs: &[Sample], is_last: bool) -> Option<String> {
    if runs.len() < SEEDS_MIN {
        return None;
    }
    if let Some((resource, utilization)) = utilizations(runs).find(|(_, utilization)| *utilization >= SATURATED) {
        let utilization = whole_percent(utilization);
        return Some(format!(
            "the busiest {resource} is in use {utilization} of the time, so longer runs would be slower"
        ));
    }

    let growth: Vec<f64> = runs.iter().filter_map(|run| run.strain.growth).collect();
    if !is_last || growth.len() < SEEDS_MIN {
        return None;
    }
    let (lower_limit, _) = mean(&growth, FALSE_GROWTH).interval?;
    let is_growing = lower_limit > 0.0 && mean_and_error(&growth).0 >= GROWTH_MIN;
    is_growing.then(|| "queues still grow when the load ends, so longer runs would be slower: raise `duration`".into())
}
