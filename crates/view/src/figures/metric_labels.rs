//! Builds the labels and axes for the metrics in custom figures.

use super::common::number_format;
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, Unit};
use dynamo_sim_plot::figure::{Axis, Scale};
use dynamo_sim_scenario::show::{DataSource, POOLED_PREFIX, PlottedQuantity};

use super::common::{append_unit, axis, metric_name, pluralize_op, uppercase_first};
use crate::percentile::Percentile;
use crate::scope_labels::describe_filters;

/// The separator between a metric's label and its baseline's label.
pub(super) const RELATIVE_TO: &str = ", relative to ";

/// The unit, labels and axis of a plotted quantity.
pub(super) trait QuantityLabels {
    fn unit(&self) -> Unit;
    fn name_and_unit(&self) -> (String, &'static str);
    fn with_scope(&self, name: String) -> String;
    fn label(&self) -> String;
    /// Returns a short line label, such as `get P99.9`.
    fn line_label(&self) -> String;
    fn axis(&self) -> Axis;
}

impl QuantityLabels for PlottedQuantity {
    fn unit(&self) -> Unit {
        match &self.source {
            DataSource::Metric(metric) => metric.unit(),
            DataSource::Failures(_) => Unit::Fraction,
            DataSource::Samples(distribution) => distribution.p99().unit(),
            DataSource::Column if self.column.ends_with("_ms") => Unit::Ms,
            DataSource::Column => Unit::Count,
        }
    }

    fn name_and_unit(&self) -> (String, &'static str) {
        match &self.source {
            DataSource::Metric(metric) => metric_name(&format!("{POOLED_PREFIX}{}", metric.column())),
            DataSource::Failures(class) if class.single_op() == Some(MetricOp::Ops) => ("Failed operations".into(), ""),
            DataSource::Failures(class) => (format!("Failed {}", pluralize_op(class.as_str())), ""),
            DataSource::Samples(distribution) => (
                uppercase_first(distribution.p99().label().trim_start_matches("P99 ")),
                metric_name(&distribution.p99().column()).1,
            ),
            DataSource::Column => metric_name(&self.column),
        }
    }

    fn with_scope(&self, name: String) -> String {
        [vec![name], describe_filters(&self.narrow)].concat().join(", ")
    }

    fn label(&self) -> String {
        self.with_scope(self.name_and_unit().0)
    }

    fn line_label(&self) -> String {
        let path = self.metric().map_or(self.column.clone(), Metric::to_string);
        let [op, kind @ ("latency" | "latency_ok"), ref stat @ ..] = path.splitn(3, '.').collect::<Vec<_>>()[..] else {
            return self.label();
        };
        let stat = Percentile::from_metric_path(&path)
            .map_or(stat.concat(), |percentile| percentile.label_lines("").remove(0));
        let name = if stat.is_empty() { pluralize_op(op) } else { format!("{op} {stat}") };
        self.with_scope(if kind == "latency" { name } else { format!("successful {name}") })
    }

    fn axis(&self) -> Axis {
        axis(self.with_scope(append_unit(self.name_and_unit())), Scale::Linear, number_format(self.unit()))
    }
}

/// Returns the label for an axis shared by metrics with the same unit.
pub(super) fn shared_label(metrics: &[&PlottedQuantity]) -> String {
    let are_latencies = metrics.iter().all(|metric| metric.column.contains(".latency"));
    match metrics[0].unit() {
        _ if metrics.len() == 1 => metrics[0].axis().label,
        _ if metrics.iter().all(|metric| metric.column == metrics[0].column) => append_unit(metrics[0].name_and_unit()),
        Unit::Ms if are_latencies => "Latency (ms)".into(),
        Unit::Ms => "Time (ms)".into(),
        Unit::Count => "Count".into(),
        Unit::Fraction => "Fraction".into(),
        Unit::Bytes => "Size (bytes)".into(),
        Unit::PerSecond => "Rate (per second)".into(),
        Unit::PerOp => "Per operation".into(),
        Unit::Ratio | Unit::Risk => "Ratio".into(),
    }
}

/// Returns every label that a figure may give the metric named `text`.
pub(super) fn possible_labels(text: &str) -> Vec<String> {
    let median_label = text.parse::<Query>().ok().filter(|query| query.narrow == QueryFilter::default());
    let median_label = median_label.map(|query| append_unit(metric_name(&query.metric.column())));
    let labels = PlottedQuantity::from_name(text, &[])
        .into_iter()
        .flat_map(|plotted| [plotted.axis().label, plotted.line_label(), plotted.label()]);
    median_label.into_iter().chain(labels).collect()
}
