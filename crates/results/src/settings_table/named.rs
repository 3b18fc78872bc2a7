//! Builds the columns of the metrics that a scenario or a command names, and those of the tail latencies.

use std::io;

use dynamo_sim_campaign::Results;
use dynamo_sim_campaign::advice::{ALL, BoundFit, COMPARED_PERCENTILES, LatencyEstimate, find_pooled};
use dynamo_sim_campaign::statistics::Percentile;
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, Unit};
use dynamo_sim_scenario::Loaded;

use super::{Average, Column, StoredCell, new_column, outage, requested};

struct ColumnsBuilder<'a> {
    loaded: &'a Loaded,
    results: &'a Results,
    columns: Vec<Column>,
}

/// Builds the columns of `--precision`, the bounds, the `ranked` metric, the expectations and `show`, and that of the
/// worst outage.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn named_columns(loaded: &Loaded, results: &Results, ranked: Option<&Query>) -> io::Result<Vec<Column>> {
    let mut builder = ColumnsBuilder { loaded, results, columns: Vec::new() };
    builder.add_precise_latencies();
    builder.add_bounded_metrics()?;
    builder.add_queries(ranked.into_iter().chain(results.kept.queries()).cloned())?;

    let mut columns = builder.columns;
    columns.extend(outage::worst_step_column(loaded, results)?);
    let requested = requested::sweep_columns(loaded, &loaded.show_config.columns, &results.folded)?;
    for column in requested::hide_idle_topic_columns(requested, &loaded.show_config.columns_by_name) {
        column.merge_into(&mut columns);
    }
    Ok(columns)
}

/// Returns the highest get and put percentiles for which every setting has enough pooled samples: first including
/// failures, then for successes only.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn tail_latencies(loaded: &Loaded, results: &Results) -> io::Result<Vec<Column>> {
    let window = results.advice.latencies.window;
    let is_known = |metric: &Metric| {
        results.advice.pooled_latencies.iter().all(|latencies| find_pooled(latencies, window, metric).is_some())
    };
    let highest = |op| Some((op, COMPARED_PERCENTILES.into_iter().find(|stat| is_known(&Metric::Latency(op, *stat)))?));
    let tails: Vec<_> = [MetricOp::Get, MetricOp::Put].into_iter().filter_map(highest).collect();

    let mut builder = ColumnsBuilder { loaded, results, columns: Vec::new() };
    for latency in [Metric::Latency, Metric::LatencyOk] {
        builder.add_queries(tails.iter().map(|&(op, stat)| in_window(latency(op, stat), window)))?;
    }
    Ok(builder.columns)
}

/// Returns whether a query is a whole-run harm, which the summary has in `harms`.
fn is_harm(Query { metric, narrow }: &Query) -> bool {
    use Metric::*;
    *narrow == QueryFilter::default()
        && matches!(metric, LostWrites | LostFraction | StaleReads | StaleFraction | Success(MetricOp::Ops))
}

impl ColumnsBuilder<'_> {
    /// Adds a column, unless it already exists or has no data.
    fn add(&mut self, column: Column) {
        let has_data = column.cells.iter().any(|cell| cell.value.is_some() || cell.never || cell.failed.is_some());
        if has_data && self.columns.iter().all(|known| (&known.of, &known.narrowed) != (&column.of, &column.narrowed)) {
            self.columns.push(Column { asked: false, ..column });
        }
    }

    fn add_precise_latencies(&mut self) {
        let Some(precision) = &self.results.advice.precision else { return };
        let mut keys: Vec<(&str, &str)> = Vec::new();
        for latency in precision.settings.iter().flat_map(|setting| &setting.latencies) {
            if !keys.contains(&(&latency.metric, &latency.window)) {
                keys.push((&latency.metric, &latency.window));
            }
        }
        for (column, window) in keys {
            let Some(metric) = column.strip_suffix(Unit::Ms.suffix()).and_then(Metric::from_path) else { continue };
            let mut cells = Vec::new();
            for setting in &precision.settings {
                let estimate =
                    setting.latencies.iter().find(|latency| latency.metric == column && latency.window == window);
                cells.push(estimate.map(precise_cell).unwrap_or_default());
            }
            self.add(new_column(&in_window(metric, window), Average::Precise, cells));
        }
    }

    fn add_bounded_metrics(&mut self) -> io::Result<()> {
        let advice = &self.results.advice;
        let Some(answer) = &advice.answer else { return Ok(()) };
        let bounds = advice.requirements.iter().enumerate();
        let bounds = bounds.filter_map(|(index, requirement)| {
            Some((normalize_window(requirement.query()?.clone()), (index, requirement.bound.limit?)))
        });
        let (queries, bounds): (Vec<Query>, Vec<_>) =
            bounds.filter(|(query, _)| !is_harm(query) || query.metric.unit() != Unit::Count).unzip();
        for ((index, limit), mut column) in bounds.into_iter().zip(self.build_columns(&queries)?) {
            // The runs may have no value for the metric: nines are calculated rather than measured, and a sampled run
            // has failure rates but no latencies. Use the values that the recommendation checked instead.
            if column.cells.iter().all(|cell| StoredCell { too_few: false, ..*cell } == StoredCell::default()) {
                column.average = Average::Verdict;
                for setting in &answer.settings {
                    let BoundFit { value, failed, .. } = setting.bounds[index];
                    let failed = if value.is_none() { failed } else { None };
                    column.cells[setting.setting] = StoredCell { failed, ..StoredCell::from_value(value) };
                }
            }
            self.add(Column { limit: Some(limit), ..column });
        }
        Ok(())
    }

    fn add_queries(&mut self, queries: impl Iterator<Item = Query>) -> io::Result<()> {
        let queries: Vec<_> = queries.map(normalize_window).filter(|query| !is_harm(query)).collect();
        for column in self.build_columns(&queries)? {
            self.add(column);
        }
        Ok(())
    }

    /// Builds a column for each query, reading the runs only for values that the advice has not already pooled.
    fn build_columns(&self, queries: &[Query]) -> io::Result<Vec<Column>> {
        let others: Vec<_> =
            queries.iter().filter(|query| self.pooled_percentile_column(query).is_none()).cloned().collect();
        let mut others = requested::sweep_columns(self.loaded, &others, &self.results.folded)?.into_iter();
        Ok(queries.iter().filter_map(|query| self.pooled_percentile_column(query).or_else(|| others.next())).collect())
    }

    fn pooled_percentile_column(&self, query: &Query) -> Option<Column> {
        let wanted = Percentile::from_query(query)?;
        let mut cells = Vec::new();
        for latencies in &self.results.advice.pooled_latencies {
            cells.push(latencies.iter().find(|latency| latency.percentile == wanted)?.cell);
        }
        Some(Column::from_cells(query, &cells))
    }
}

fn normalize_window(mut query: Query) -> Query {
    query.narrow.window.take_if(|window| window == ALL);
    query
}

pub(crate) fn in_window(metric: Metric, window: &str) -> Query {
    normalize_window(Query { metric, narrow: QueryFilter { window: Some(window.into()), ..QueryFilter::default() } })
}

fn precise_cell(estimate: &LatencyEstimate) -> StoredCell {
    if estimate.failed.is_some() {
        return StoredCell { failed: estimate.failed, ..StoredCell::default() };
    }
    let margin = Some(estimate.reach()).filter(|margin| margin.is_finite());
    StoredCell { reach: margin, ..StoredCell::from_value(Some(estimate.value)) }
}
