//! Builds the columns of the mechanisms that an axis or a script step involves, and of the other metrics that depend on
//! the setting.

use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricFamily};
use dynamo_sim_scenario::Loaded;

use super::varying::{axis_path_segments, ratio_beyond_seed_noise};
use super::{Column, requested};

/// The ratio between settings from which a metric is stored although nothing involves it.
const STORED_RATIO: f64 = 1.05;

pub(crate) struct MetricColumns {
    /// The ranking metric, the main metric of each mechanism that an axis sets, and those of the steps. Mechanisms that
    /// were idle in every setting are omitted.
    pub mechanisms: Vec<Column>,
    /// The other metrics that depend on the setting, in the order of their families.
    pub varying: Vec<Column>,
}

/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn metric_columns(
    loaded: &Loaded,
    aggregate: &Aggregate,
    ranked: Option<&Query>,
) -> io::Result<MetricColumns> {
    // Cases differ in length, and therefore in every count.
    let measured = if loaded.base.has_cases() { Vec::new() } else { aggregate.metrics() };
    let axis_fields = axis_path_segments(loaded);
    let mut members = Vec::new();
    let mut axis_members = Vec::new();
    let mut involved = Vec::new();
    for (family, metrics) in MetricFamily::group_metrics(&measured) {
        if family.scenario_fields().iter().any(|field| axis_fields.contains(field)) {
            involved.push(metrics[0].clone());
            axis_members.extend(metrics.clone());
        }
        members.extend(metrics);
    }
    if loaded.settings.iter().flat_map(|setting| &setting.spec.script).any(|step| step.action.disturbs()) {
        let metrics = [Metric::SyncTime, Metric::SyncKeysBehind, Metric::MovementTime, Metric::MovementReassigned];
        involved.extend(metrics.into_iter().filter(|metric| measured.contains(metric)));
    }

    let mut queries: Vec<_> = ranked.into_iter().cloned().collect();
    for metric in &involved {
        add_query(&mut queries, metric);
    }
    let mechanism_count = queries.len();
    aggregate.for_each_metric_column(&members, |metric, numbers| {
        if ratio_beyond_seed_noise(metric, numbers) > STORED_RATIO {
            add_query(&mut queries, metric);
        }
    })?;

    let mut mechanisms = requested::sweep_columns(loaded, &queries, aggregate)?;
    for (column, query) in mechanisms.iter_mut().zip(&queries) {
        column.asked = false;
        column.leads = axis_members.contains(&query.metric);
    }
    let varying = mechanisms.split_off(mechanism_count);
    // Without its false alarms, even if there were none, a faster detector looks better in every way.
    let is_needed = |query: Query| Some(&query) == ranked || query.metric == Metric::SuspicionsHealthy;
    mechanisms.retain(|column| column.has_activity() || column.query().is_some_and(is_needed));
    Ok(MetricColumns { mechanisms, varying })
}

fn add_query(queries: &mut Vec<Query>, metric: &Metric) {
    let query = Query { metric: metric.clone(), narrow: QueryFilter::default() };
    if !queries.contains(&query) {
        queries.push(query);
    }
}
