//! Restricts a sweep's results to a single window, for the built-in figures.

use std::collections::BTreeMap;

use dynamo_sim_campaign::statistics::{Cell, MissingReason, ReduceOptions, Statistic, ValueWithInterval};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat};
use dynamo_sim_data::to_csv;
use dynamo_sim_scenario::show::POOLED_PREFIX;

use super::{LookupError, MetricReader};
use crate::reader::{SweepFiles, Table};
use crate::tables::APPROXIMATE_SUFFIX;

/// Returns the metrics that the figures need. The first two are the harms.
fn figure_metrics() -> Vec<Metric> {
    let mut metrics = vec![Metric::StaleFraction, Metric::Success(MetricOp::Ops), Metric::Success(MetricOp::Update)];
    for op in [MetricOp::Get.into(), MetricOp::Put.into(), OpClass::MultiGet] {
        metrics.push(op.success_metric());
        for stat in [Stat::P50, Stat::P99, Stat::P999] {
            metrics.extend(
                [op.latency_metric(stat)].into_iter().chain(op.single_op().map(|op| Metric::LatencyOk(op, stat))),
            );
        }
    }
    metrics
}

/// Returns the cells of a setting, keyed by their column names in `windows.csv`.
fn setting_cells(cells_by_metric: &[(&Metric, Vec<Cell>)], setting: usize) -> BTreeMap<String, String> {
    let mut cells = BTreeMap::new();
    for (metric, settings) in cells_by_metric {
        let cell = &settings[setting];
        let estimate = if cell.value == Err(MissingReason::TooManyFailures) {
            cell.estimate().or(Some((f64::INFINITY, None)))
        } else {
            cell.estimate()
        };
        let is_pooled = cell.statistic == Statistic::Pooled && metric.quantile().is_some();
        let (pooled, plain) = if is_pooled { (estimate, None) } else { (None, estimate) };
        let pooled_column = format!("{POOLED_PREFIX}{}", metric.column());
        add_estimate(&mut cells, &pooled_column, pooled);
        cells.insert(pooled_column + APPROXIMATE_SUFFIX, u8::from(cell.is_approximate).to_string());
        add_estimate(&mut cells, &metric.column(), plain);
        if let Some((op, _)) = OpClass::from_latency_metric(metric) {
            let failed = estimate.map(|_| (cell.failure_rate, None));
            add_estimate(&mut cells, &format!("{POOLED_PREFIX}{}.failed.fraction", op.as_str()), failed);
        }
    }
    cells
}

/// Adds a column and its interval columns, even if there is no value.
fn add_estimate(cells: &mut BTreeMap<String, String>, column: &str, estimate: Option<ValueWithInterval>) {
    let (value, interval) = estimate.unzip();
    let (low, high) = interval.flatten().unzip();
    for (suffix, number) in [("", value), (".low", low), (".high", high)] {
        let cell = cells.entry(format!("{column}{suffix}")).or_default();
        if let Some(number) = number {
            *cell = number.to_string();
        }
    }
}

impl MetricReader<'_> {
    /// Returns a copy of `sweep` with the harms and latencies of one window. It has no verdicts, because those apply to
    /// other time spans.
    pub fn restrict_to_window(&self, sweep: &SweepFiles, window: &str) -> Result<SweepFiles, LookupError> {
        let mut sweep = SweepFiles { window: Some(window.into()), ..sweep.clone() };
        let values = &mut sweep.values;
        values.answer = None;
        values.frontier = None;
        values.columns = Vec::new();
        if window == "all" {
            return Ok(sweep);
        }

        self.parts.check_window(window)?;
        let narrow = QueryFilter { window: Some(window.into()), ..QueryFilter::default() };
        let slices = self.collect_slices(
            &figure_metrics().into_iter().map(|metric| Query { metric, narrow: narrow.clone() }).collect::<Vec<_>>(),
        )?;
        let mut rows = Vec::new();
        let settings = 0..values.settings.len();
        values.harms =
            settings.clone().flat_map(|index| slices[..2].iter().filter_map(move |slice| slice.harm(index))).collect();
        if values.harms.is_empty() && slices[1].is_stored() {
            return Err(self.not_stored_error(&format!("an operation count for window `{window}`"), "").into());
        }
        let cells_by_metric: Vec<_> =
            slices.iter().map(|slice| (&slice.query.metric, slice.cells(ReduceOptions::default()))).collect();
        for setting in settings {
            let mut cells = setting_cells(&cells_by_metric, setting);
            cells.extend([("setting".into(), setting.to_string()), ("window".into(), window.into())]);
            if rows.is_empty() {
                rows.push(cells.keys().cloned().collect());
            }
            rows.push(cells.into_values().collect());
        }
        sweep.windows = Table::parse(&sweep.path, &to_csv(rows), |_| true)?;
        Ok(sweep)
    }
}
