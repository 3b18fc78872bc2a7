//! Builds a column for each mechanism that an axis or a script step involves, and for the other metrics that differ
//! most between the settings.

use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricFamily};
use dynamo_sim_scenario::Loaded;

use super::{Column, requested, varying};

/// The number of varying metrics that are stored.
const VARYING_MAX: usize = 3;

pub(crate) struct MetricColumns {
    /// The column of the ranking metric, then those for the axes, then those for the steps. Mechanisms that were idle
    /// in every setting are omitted.
    pub mechanisms: Vec<Column>,
    /// The other metrics that differ most.
    pub varying: Vec<Column>,
}

/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn metric_columns(
    loaded: &Loaded,
    aggregate: &Aggregate,
    ranked: Option<&Query>,
) -> io::Result<MetricColumns> {
    // The case table already shows recovery.
    let (families, step_metrics) = if loaded.base.has_cases() {
        Default::default()
    } else {
        (varying::variation_by_family(aggregate)?, find_step_metrics(loaded, aggregate))
    };
    let axis_metrics = varying::find_axis_metrics(loaded, &families);
    let mut queries: Vec<_> = ranked.into_iter().cloned().collect();
    for metric in axis_metrics.iter().map(|(_, metric)| metric).chain(&step_metrics) {
        let query = Query { metric: metric.clone(), narrow: QueryFilter::default() };
        if !queries.contains(&query) {
            queries.push(query);
        }
    }

    let mechanism_count = queries.len();
    let involved: Vec<_> = queries.iter().map(|query| query.metric.clone()).collect();
    for metric in varying::most_varying_metrics(&families, &involved).into_iter().take(VARYING_MAX) {
        queries.push(Query { metric, narrow: QueryFilter::default() });
    }

    let mut built = requested::sweep_columns(loaded, &queries, aggregate)?;
    let varying = built.drain(mechanism_count..).map(|column| Column { asked: false, ..column }).collect();
    let mut columns = Vec::new();
    for (query, column) in queries.iter().zip(built) {
        let is_needed = Some(query) == ranked || query.metric == varying::FALSE_ALARMS;
        if is_needed || column.has_activity() {
            let leads = axis_metrics.iter().any(|(family, metric)| match family {
                // If an axis varies the load or the hardware, latency matters most, so these columns do not come first.
                MetricFamily::Throughput | MetricFamily::Utilization => false,
                MetricFamily::Recovery => *metric == query.metric || column.is_about_recovery(),
                _ => *metric == query.metric,
            });
            columns.push(Column { asked: false, leads, ..column });
        }
    }
    Ok(MetricColumns { mechanisms: columns, varying })
}

/// Returns the metrics for script steps: recovery after a fault, and data movement after a membership change.
fn find_step_metrics(loaded: &Loaded, aggregate: &Aggregate) -> Vec<Metric> {
    let measured = aggregate.metrics();
    let steps = || loaded.settings.iter().flat_map(|setting| &setting.spec.script);
    let candidates =
        [Metric::SyncTime, Metric::SyncKeysBehind, Metric::MovementTime, Metric::MovementReassigned].into_iter();
    candidates.filter(|metric| measured.contains(metric) && steps().any(|step| step.action.disturbs())).collect()
}
