//! Builds the labels and axes for the metrics in custom figures.

use super::common::{axis, capital, metric_name, plural, with_unit};
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Unit};
use crate::plot::figure::{Axis, Form, Scale};
use crate::scenario::show::custom::{POOLED, Plotted, Source};
use crate::view::percentile::Percentile;
use crate::view::place::narrow_words;

/// The separator between a metric's label and its baseline's label.
pub(super) const RELATIVE: &str = ", relative to ";

impl Plotted {
    pub(super) fn unit(&self) -> Unit {
        match &self.source {
            Source::Metric(metric) => metric.unit(),
            Source::Failures(_) => Unit::Fraction,
            Source::Samples(distribution) => distribution.p99().unit(),
            Source::Column if self.column.ends_with("_ms") => Unit::Ms,
            Source::Column => Unit::Count,
        }
    }

    fn name(&self) -> (String, &'static str) {
        match &self.source {
            Source::Metric(metric) => metric_name(&format!("{POOLED}{}", metric.column())),
            Source::Failures(class) if class.single_op() == Some(MetricOp::Ops) => ("Failed operations".into(), ""),
            Source::Failures(class) => (format!("Failed {}", plural(class.as_str())), ""),
            Source::Samples(distribution) => (
                capital(distribution.p99().label().trim_start_matches("P99 ")),
                metric_name(&distribution.p99().column()).1,
            ),
            Source::Column => metric_name(&self.column),
        }
    }

    fn narrowed(&self, name: String) -> String {
        [vec![name], narrow_words(&self.narrow)].concat().join(", ")
    }

    pub(super) fn label(&self) -> String {
        self.narrowed(self.name().0)
    }

    /// Returns a short line label, such as `get P99.9`.
    pub(super) fn line_label(&self) -> String {
        let path = self.metric().map_or(self.column.clone(), Metric::to_string);
        let [op, kind @ ("latency" | "latency_ok"), ref stat @ ..] = path.splitn(3, '.').collect::<Vec<_>>()[..] else {
            return self.label();
        };
        let stat = Percentile::of_metric(&path).map_or(stat.concat(), |percentile| percentile.lines("").remove(0));
        let name = if stat.is_empty() { plural(op) } else { format!("{op} {stat}") };
        self.narrowed(if kind == "latency" { name } else { format!("successful {name}") })
    }

    pub(super) fn axis(&self) -> Axis {
        let form = if self.unit() == Unit::Fraction { Form::Percent } else { Form::Plain };
        axis(self.narrowed(with_unit(self.name())), Scale::Linear, form)
    }
}

/// Returns the label for an axis shared by metrics with the same unit.
pub fn shared_label(metrics: &[&Plotted]) -> String {
    let are_latencies = metrics.iter().all(|metric| metric.column.contains(".latency"));
    match metrics[0].unit() {
        _ if metrics.len() == 1 => metrics[0].axis().label,
        _ if metrics.iter().all(|metric| metric.column == metrics[0].column) => with_unit(metrics[0].name()),
        Unit::Ms if are_latencies => "Latency (ms)".into(),
        Unit::Ms => "Time (ms)".into(),
        Unit::Count => "Count".into(),
        Unit::Fraction => "Share".into(),
        Unit::Bytes => "Size (bytes)".into(),
        Unit::PerSecond => "Rate (per second)".into(),
        Unit::PerOp => "Per operation".into(),
        Unit::Ratio | Unit::Risk => "Ratio".into(),
    }
}

/// Returns every label that a figure may give the metric named `text`.
pub fn labels_of(text: &str) -> Vec<String> {
    let median_label = text.parse::<Query>().ok().filter(|query| query.narrow == Narrow::default());
    let median_label = median_label.map(|query| with_unit(metric_name(&query.metric.column())));
    let labels = Plotted::named(text, &[])
        .into_iter()
        .flat_map(|plotted| [plotted.axis().label, plotted.line_label(), plotted.label()]);
    median_label.into_iter().chain(labels).collect()
}
