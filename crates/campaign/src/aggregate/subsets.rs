//! Records a run's metrics per window, client group and region, so that stored results can be sliced by them.

use dynamo_sim_core::check::REGION_PREFIX;
use dynamo_sim_core::cluster::{RunConfig, WindowSpan};
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::measure::{Metric, RunMetrics, Scope};
use dynamo_sim_data::packed_run::Values;
use dynamo_sim_scenario::show::MAX_STORED_REGIONS;

use super::Row;
use crate::runs::names::region_group_id;

/// A subset of a run's operations, selected by window and by clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct OperationSubset {
    pub window: Option<String>,
    /// The name of a client group, or a region's name prefixed with [`REGION_PREFIX`].
    pub clients: Option<String>,
}

/// Returns whether a sweep stores per-region metrics for this configuration.
pub fn has_regions(config: &RunConfig) -> bool {
    (2..=MAX_STORED_REGIONS).contains(&config.region_names.len())
}

/// Returns the client groups and regions whose metrics are stored.
pub fn stored_client_subsets(config: &RunConfig) -> Vec<(String, GroupId)> {
    let groups = if config.groups.len() > 1 { &config.groups[..] } else { &[] };
    let groups = groups.iter().zip(0..);
    let regions = if config.region_totals && has_regions(config) { &config.region_names[..] } else { &[] };
    let regions = regions
        .iter()
        .enumerate()
        .map(|(index, name)| (format!("{REGION_PREFIX}{name}"), region_group_id(config, index)));
    groups.map(|(group, id)| (group.name.clone(), GroupId(id))).chain(regions).collect()
}

fn push_subset(row: &mut Row, subset: OperationSubset, [values, weights]: [Values; 2]) {
    if !weights.is_empty() {
        row.weights.push((subset.clone(), weights));
    }
    row.parts.push((subset, values));
}

/// Adds, for each window, the metrics that a row's `windows` lack.
pub(super) fn add_windows(row: &mut Row, config: &RunConfig, measured: &RunMetrics) {
    let mut missing_metrics = None;
    for (window, number) in config.windows.iter().zip(0..).skip(1).filter(|(_, number)| measured.was_open(*number)) {
        let metrics = match window.span {
            WindowSpan::Settle if config.settle.0 == 0 => continue,
            WindowSpan::Settle => &Metric::all_where(Metric::is_sliced),
            _ => &*missing_metrics.get_or_insert_with(|| Metric::all_where(Metric::is_in_window_parts)),
        };
        let subset = OperationSubset { window: Some(window.name.clone()), clients: None };
        push_subset(row, subset, measured.values_and_weights(metrics, &Scope { window: number, ..Scope::default() }));
    }
}

/// Adds the metrics of each group and region, in each window in which clients run.
pub(super) fn add_clients(row: &mut Row, config: &RunConfig, measured: &RunMetrics) {
    let mut metrics = None;
    for (name, id) in stored_client_subsets(config) {
        let metrics = metrics.get_or_insert_with(|| Metric::all_where(Metric::is_sliced_by_clients));
        for (window, number) in config.windows.iter().zip(0..) {
            if window.span != WindowSpan::Settle && measured.was_open(number) {
                let subset =
                    OperationSubset { window: (number > 0).then(|| window.name.clone()), clients: Some(name.clone()) };
                let scope = Scope { window: number, client: Some(id), ..Scope::default() };
                push_subset(row, subset, measured.values_and_weights(metrics, &scope));
            }
        }
    }
}
