//! Describes the scope of a measurement: its time window and its clients.

use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_core::measure::humanize::with_unit;
use dynamo_sim_results::{Column, ColumnScope};

/// Describes a window, for use within a sentence.
pub(crate) fn describe_window(window: &str) -> String {
    match window {
        "all" => "in the whole run".into(),
        "before" => "before any fault".into(),
        "during" => "during faults".into(),
        "after" => "after the faults".into(),
        name => format!("during {name:?}"),
    }
}

/// Describes the window and the clients of a measurement, unless they are the whole run and all clients. Names are
/// enclosed in `quotes`.
pub(super) fn describe_scope(scope: &ColumnScope, quotes: &str) -> Vec<String> {
    let step = scope.step.as_ref().map(|step| format!("during {quotes}{step}{quotes}"));
    let window = step.or_else(|| (scope.window != "all").then(|| describe_window(&scope.window)));
    let clients = scope.clients.as_ref().map(|clients| match clients.strip_prefix("region:") {
        Some(region) => format!("for region {quotes}{region}{quotes}"),
        None => format!("for {quotes}{clients}{quotes}"),
    });
    window.into_iter().chain(clients).collect()
}

/// Describes the filters of a query, as used in figure labels.
pub(super) fn describe_filters(filter: &QueryFilter) -> Vec<String> {
    let parts = [
        filter.window.as_deref().map(describe_window),
        filter.group().map(|group| format!("for {group}")),
        filter.region().map(|region| format!("region {region}")),
        filter.nodes.as_ref().map(|nodes| format!("at {}", nodes.join(" "))),
        filter.step.as_ref().map(|step| format!("for step {step:?}")),
    ];
    parts.into_iter().flatten().collect()
}

/// Counts stop when the load ends. Returns a note if many more events occurred afterwards, in the `settle` period.
pub(super) fn settle_note(column: &Column) -> Option<String> {
    let mut query = column.query()?;
    let amount = with_unit(column.in_settle?, query.metric.unit());
    let up_to = if column.cells.len() > 1 { "up to " } else { "" };
    query.narrow.window = Some("settle".into());
    Some(format!(
        "`{}` is counted only until the load ends; the metric `{query}` counts {up_to}{amount} more after that",
        query.metric
    ))
}

/// Returns the labels of the metrics that a topic requested, but that are hidden because they are zero.
pub(super) fn hidden_zero_labels(columns: &[Column]) -> Vec<String> {
    let zeros = columns.iter().filter(|column| column.asked && column.is_hidden && column.is_zero());
    let mut labels = Vec::new();
    for query in zeros.filter_map(Column::query) {
        let mut parts = vec![query.metric.label().replace(": ", " by ")];
        parts.extend(describe_filters(&query.narrow));
        labels.push(parts.join(" "));
    }
    labels
}
