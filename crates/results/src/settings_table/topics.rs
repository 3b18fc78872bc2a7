//! Finds the mechanisms that were active in a sweep, and the metrics of a topic that deserve a column.

use std::cmp::Ordering;
use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::measure::{Kind, LoadKind, Metric, Topic};
use dynamo_sim_scenario::Loaded;

use super::varying::{axis_path_segments, ratio_beyond_seed_noise};
use super::{Column, StoredCell};

/// Indicators that a sweep is about a topic, strongest first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Relevance {
    is_on_axis: bool,
    is_configured: bool,
    /// The largest max/min ratio among the topic's metrics, excluding counts, which grow with any load.
    max_ratio: f64,
}

/// Returns the names of the active topics, most relevant first.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn active_topics(loaded: &Loaded, aggregate: &Aggregate) -> io::Result<Vec<String>> {
    let measured = aggregate.metrics();
    let mut metrics: Vec<_> = Topic::ALL.iter().flat_map(|topic| topic.metrics()).collect();
    metrics.retain(|metric| measured.contains(metric));
    let mut active = Vec::new();
    aggregate.for_each_metric_column(&metrics, |metric, numbers| {
        if numbers.iter().flatten().any(|number| *number > Some(0.0)) {
            active.push((metric.clone(), ratio_beyond_seed_noise(metric, numbers)));
        }
    })?;

    let axis_fields = axis_path_segments(loaded);
    let written_fields = loaded.explicit_cluster_fields();
    let mut topics = Vec::new();
    for &topic in Topic::ALL {
        let variations: Vec<_> = active.iter().filter(|(metric, _)| topic.heading(metric).is_some()).collect();
        if variations.is_empty() {
            continue;
        }
        let spreads = variations.iter().filter(|(metric, _)| metric.kind() != Kind::Count).map(|(_, ratio)| *ratio);
        let relevance = Relevance {
            is_on_axis: axis_fields.iter().any(|field| topic.scenario_fields().contains(field)),
            is_configured: written_fields.iter().any(|field| topic.scenario_fields().contains(&field.as_str())),
            max_ratio: spreads.fold(1.0, f64::max),
        };
        topics.push((topic, relevance));
    }
    topics.sort_by(|(_, a), (_, b)| b.partial_cmp(a).unwrap_or(Ordering::Equal));
    Ok(topics.iter().map(|(topic, _)| topic.name().into()).collect())
}

impl Column {
    /// Returns whether the column was measured, and is zero wherever it was.
    pub fn is_zero(&self) -> bool {
        !self.has_activity() && self.cells.iter().any(|cell| cell.value == Some(0.0))
    }

    pub(super) fn has_activity(&self) -> bool {
        let is_active = |cell: &StoredCell| cell.value > Some(0.0) || cell.never || cell.runs_unfinished.is_some();
        self.in_settle.is_some() || self.cells.iter().any(is_active)
    }
}

/// Hides a topic's empty, zero and duplicate columns. If that would hide all, the first measured one stays visible.
pub fn hide_idle(columns: &mut [Column]) {
    let mut previous: &[StoredCell] = &[];
    for column in columns.iter_mut() {
        let is_duplicate =
            column.cells == previous && column.query().is_some_and(|query| may_duplicate_previous(&query.metric));
        column.is_hidden = is_duplicate || !column.has_activity();
        previous = &column.cells;
    }
    if !columns.is_empty() && columns.iter().all(|column| column.is_hidden) {
        let first_zero = columns.iter().position(Column::is_zero);
        columns[first_zero.unwrap_or(0)].is_hidden = false;
    }
}

/// Returns whether a metric usually equals the previous one in its topic. Load per capacity equals plain load if all
/// nodes have the same capacity, and the replicas sent equal the replicas reassigned if each is sent once.
fn may_duplicate_previous(metric: &Metric) -> bool {
    match metric.per_window() {
        Metric::MaxOverMean(kind) | Metric::LoadShare(kind) => kind == LoadKind::LoadPerCapacity,
        other => other == Metric::MovementKeys,
    }
}
