//! Detects settings whose queues have not reached a steady state, so that their runs do not represent longer ones.

use super::evidence::RunMeasurements;
use crate::aggregate::Row;
use crate::runs::backlog::Backlog;
use crate::runs::facts::RunFacts;
use crate::runs::notices::load::{HIGH_UTILIZATION, RESOURCES, SATURATED_UTILIZATION, format_whole_percent};
use crate::runs::result::RunSummary;
use crate::statistics::estimate::{MIN_SEEDS, mean};

/// The probability of reporting growth for queues that are in a steady state.
const FALSE_POSITIVE_RATE: f64 = 0.001;

/// The smallest increase in in-flight operations that counts as a growing queue. An increase of one is not enough: even
/// with evenly spaced arrivals the number varies by one, and it does so identically in every run.
const MIN_GROWTH: f64 = 2.0;

/// How close one run came to the cluster's capacity.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CapacityUse {
    /// The utilization of the busiest instance of each of [`RESOURCES`].
    utilization: [f64; RESOURCES.len()],
    /// See [`Backlog::Grew`].
    growth: Option<f64>,
}

impl CapacityUse {
    pub(super) fn from_run(run: &RunSummary, row: &Row) -> CapacityUse {
        let growth = match run.backlog() {
            // Closed-loop clients keep a cluster busy without any queue growing.
            Backlog::ClosedLoop => return CapacityUse::default(),
            Backlog::Grew(requests) => Some(requests),
            Backlog::Unknown => None,
        };
        CapacityUse { utilization: RESOURCES.map(|(metric, _)| row.number(&metric).unwrap_or(0.0)), growth }
    }
}

/// Returns the name and mean utilization over the runs of each of [`RESOURCES`].
fn mean_utilizations(runs: &[RunMeasurements]) -> impl Iterator<Item = (&'static str, f64)> {
    RESOURCES.into_iter().enumerate().map(|(index, (_, resource))| {
        (resource, runs.iter().map(|run| run.capacity_use.utilization[index]).sum::<f64>() / runs.len() as f64)
    })
}

/// Describes a resource that is so busy that runs differ widely, if there is one.
pub(super) fn high_utilization_note(runs: &[RunMeasurements]) -> Option<String> {
    let (resource, utilization) = mean_utilizations(runs).find(|(_, utilization)| *utilization >= HIGH_UTILIZATION)?;
    Some(format!("runs can vary widely at {} {resource} utilization", format_whole_percent(utilization)))
}

/// Returns why longer runs would perform worse, if they would. Growth is tested only once, at the last analysis.
pub(super) fn non_steady_state_reason(runs: &[RunMeasurements], is_last: bool) -> Option<String> {
    if runs.len() < MIN_SEEDS {
        return None;
    }
    if let Some((resource, utilization)) = saturated_resource(runs) {
        let utilization = format_whole_percent(utilization);
        return Some(format!(
            "the busiest {resource} is in use {utilization} of the time, so longer runs would be slower"
        ));
    }

    let growth = growth_by_run(runs);
    if is_last && growth.len() >= MIN_SEEDS && is_significant(&growth) {
        Some("queues are still growing when the load ends, so longer runs would be slower; raise `duration`".into())
    } else {
        None
    }
}

/// Returns whether the runs show no sign of a queue that is still growing when the load ends.
///
/// With a saturated resource, growth is likely, so it need not be significant. Saturation alone does not show growth: a
/// replica selection that prefers short queues keeps a slow disk busy, but its queue short.
pub(super) fn has_stable_queues(runs: &[RunMeasurements]) -> bool {
    let growth = growth_by_run(runs);
    if saturated_resource(runs).is_some() {
        growth.len() >= 2 && mean(&growth, FALSE_POSITIVE_RATE).value < MIN_GROWTH
    } else {
        growth.len() < 2 || !is_significant(&growth)
    }
}

fn saturated_resource(runs: &[RunMeasurements]) -> Option<(&'static str, f64)> {
    mean_utilizations(runs).find(|(_, utilization)| *utilization >= SATURATED_UTILIZATION)
}

fn growth_by_run(runs: &[RunMeasurements]) -> Vec<f64> {
    runs.iter().filter_map(|run| run.capacity_use.growth).collect()
}

fn is_significant(growth: &[f64]) -> bool {
    let estimate = mean(growth, FALSE_POSITIVE_RATE);
    estimate.value >= MIN_GROWTH && estimate.interval.is_some_and(|(low, _)| low > 0.0)
}
