//! What clients felt in each window, group and region of a run. Only `compare` reads it.

use super::Values;
use super::groups::GROUPS_MAX;
use super::record::is_of_windows;
use crate::campaign::names::{REGION, scope};
use crate::check::expectation::Narrow;
use crate::cluster::config::RunConfig;
use crate::measure::{Measured, Metric};

/// Some of the operations of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
#[non_exhaustive]
pub struct Part {
    pub(crate) window: Option<String>,
    /// A group, or a region after [`REGION`].
    pub(crate) clients: Option<String>,
}

/// Whether a sweep stores each region of a run.
pub(crate) fn has_regions(config: &RunConfig) -> bool {
    (2..=GROUPS_MAX).contains(&config.region_names.len())
}

/// The metrics that a row's `windows` lack, and those of each group and region, in the whole run and during faults.
pub(super) fn values(config: &RunConfig, measured: &Measured, windows: &[(String, Values)]) -> Vec<(Part, Values)> {
    let groups = config.groups.iter().filter(|_| (2..=GROUPS_MAX).contains(&config.groups.len()));
    let regions = config.region_names.iter().filter(|_| config.region_totals);
    let mut parts = Vec::from_iter(windows.iter().map(|(name, _)| Part { window: Some(name.clone()), clients: None }));
    for clients in groups.map(|group| group.name.clone()).chain(regions.map(|name| format!("{REGION}{name}"))) {
        parts.extend([None, Some("during".into())].map(|window| Part { window, clients: Some(clients.clone()) }));
    }
    let measure = |part: Part| {
        let narrow = Narrow { window: part.window.clone(), client: part.clients.clone(), ..Narrow::default() };
        let wanted = if part.clients.is_some() { Metric::is_stored_by_part } else { is_missing_in_windows };
        Some((part, measured.values_where(&scope(config, &narrow)?, wanted)))
    };
    parts.into_iter().filter_map(measure).collect()
}

fn is_missing_in_windows(metric: &Metric) -> bool {
    metric.is_stored_by_part() && !is_of_windows(metric)
}
