//! Whether the runs of a setting are too short to stand for a longer time, because its queues have not settled.

use super::evidence::Sample;
use crate::campaign::aggregate::Row;
use crate::campaign::runs::backlog::Backlog;
use crate::campaign::runs::facts::Facts;
use crate::campaign::runs::notices::load::{RESOURCES, SATURATED, STRAINED, whole_percent};
use crate::campaign::runs::result::RunSummary;
use crate::campaign::statistics::estimate::{SEEDS_MIN, mean, mean_and_error};

/// The chance that queues which have settled are said to grow.
const FALSE_GROWTH: f64 = 0.001;

/// The least backlog growth that counts. Even with evenly spaced arrivals, the number of operations in progress varies
/// by one, and it does so alike in every run.
const GROWTH_MIN: f64 = 2.0;

/// How near one run was to its capacity.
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
            // Closed clients keep a cluster busy without any queue growing.
            Backlog::ClosedClients => return CapacityUse::default(),
            Backlog::Grew(requests) => Some(requests),
            Backlog::Unknown => None,
        };
        CapacityUse { utilization: RESOURCES.map(|(metric, _)| row.number(&metric).unwrap_or(0.0)), growth }
    }
}

/// The mean over the runs for each of [`RESOURCES`], with its name.
fn utilizations(samples: &[Sample]) -> impl Iterator<Item = (&'static str, f64)> {
    RESOURCES.into_iter().enumerate().map(|(at, (_, resource))| {
        (resource, samples.iter().map(|run| run.strain.utilization[at]).sum::<f64>() / samples.len() as f64)
    })
}

/// Describes a resource that is so busy that runs differ widely, if there is one.
pub(super) fn strained(samples: &[Sample]) -> Option<String> {
    let (resource, busy) = utilizations(samples).find(|(_, busy)| *busy >= STRAINED)?;
    Some(format!("the {resource} is {} busy", whole_percent(busy)))
}

/// Why longer runs would be worse than these, if they would. Growth is tested once, at the last analysis.
pub(super) fn unsettled(samples: &[Sample], is_last: bool) -> Option<String> {
    if samples.len() < SEEDS_MIN {
        return None;
    }
    if let Some((resource, busy)) = utilizations(samples).find(|(_, busy)| *busy >= SATURATED) {
        let busy = whole_percent(busy);
        return Some(format!("the busiest {resource} is in use {busy} of the time, so longer runs would be slower"));
    }

    let growth: Vec<f64> = samples.iter().filter_map(|run| run.strain.growth).collect();
    if !is_last || growth.len() < SEEDS_MIN {
        return None;
    }
    let (least, _) = mean(&growth, FALSE_GROWTH).interval?;
    let is_growing = least > 0.0 && mean_and_error(&growth).0 >= GROWTH_MIN;
    is_growing.then(|| "queues still grow when the load ends, so longer runs would be slower: raise `duration`".into())
}
