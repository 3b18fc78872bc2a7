//! Assigns line styles based on all settings in the results, so that a label looks the same in every figure.

use std::collections::BTreeMap;

use dynamo_sim_results::lookup::{MetricReader, ResultFiles};
use dynamo_sim_scenario::show::{Dimension, FigureKind, PlottedQuantity};
use dynamo_sim_scenario::sweep::original_axis_name;

use super::common::{OPERATIONS, distinct, pluralize_op, value_label};
use crate::figures::metric_labels::QuantityLabels;

/// The dimension of labels such as `3/1/2`.
pub(super) const QUORUM_DIMENSION: &str = "N/R/W";

pub(super) struct Styles {
    /// The dimensions in sweep order, each with the number of styles that its values use.
    dimensions: Vec<(String, usize)>,
    by_label: BTreeMap<String, usize>,
    /// The labels of metrics that share a `show` figure.
    metrics: Vec<String>,
}

/// Returns the key that identifies a value: `R=1` differs from `W=1`, but `quorum` is the same on any axis.
fn style_key(dimension: &str, value: &str) -> String {
    let is_bare = !value_label(dimension, value).contains('=');
    if is_bare { value.into() } else { format!("{}={value}", original_axis_name(dimension).to_lowercase()) }
}

impl Styles {
    /// Assigns the styles. `derived` lists extra dimensions with their values, such as the clients' R.
    pub(super) fn new(numbers: &MetricReader, derived: Vec<(String, Vec<String>)>) -> Styles {
        let settings = numbers.settings();
        let parts = &numbers.parts;
        let axes = settings.iter().take(1).flat_map(|labels| labels.iter().enumerate()).map(|(index, (axis, _))| {
            (axis.clone(), distinct(settings.iter().filter_map(|labels| Some(labels.get(index)?.1.as_str()))))
        });
        let run_dimensions = [
            (Dimension::Region, parts.regions.clone()),
            (Dimension::Client, parts.groups.clone()),
            (Dimension::Window, parts.compared_windows()),
            (Dimension::Node, parts.nodes.clone()),
        ];
        let run_dimensions = run_dimensions.map(|(dimension, values)| (dimension.key(), values));
        // A label has one style, even if it occurs in several dimensions. Such dimensions are merged into one pool and
        // numbered together. Otherwise two values of one dimension could get the same style.
        let mut pools = Vec::<Vec<String>>::new();
        let mut first_labels = Vec::new();
        for (name, values) in axes.chain(derived).chain(run_dimensions) {
            let mut labels: Vec<_> = values.iter().map(|value| style_key(&name, value)).collect();
            first_labels.extend(labels.first().map(|first| (name, first.clone())));
            let known = std::collections::BTreeSet::from_iter(labels.clone());
            let joined = pools.extract_if(.., |pool| pool.iter().any(|label| known.contains(label)));
            labels = joined.flatten().chain(labels).collect();
            pools.push(distinct(labels.iter().map(String::as_str)));
        }
        let size = |label: &String| pools.iter().find(|pool| pool.contains(label)).map_or(1, Vec::len);
        let dimensions = first_labels.into_iter().map(|(name, first)| (name, size(&first))).collect();
        let by_label = pools.into_iter().flat_map(|pool| pool.into_iter().zip(0..)).collect();
        let figures = match numbers.files {
            ResultFiles::Run(run) => &run.values.figures,
            ResultFiles::Sweep(sweep) => &sweep.values.figures,
        };
        let shared = figures
            .iter()
            .filter(|figure| {
                figure.y.len() > 1
                    && figure
                        .kind()
                        .is_ok_and(|kind| kind == FigureKind::Markers || kind == FigureKind::Bars && figure.x.is_some())
            })
            .flat_map(|figure| &figure.y);
        let metrics: Vec<_> =
            shared.filter_map(|name| Some(PlottedQuantity::from_name(name, &[]).ok()?.line_label())).collect();
        Styles { dimensions, by_label, metrics: distinct(metrics.iter().map(String::as_str)) }
    }

    /// Returns the style of the line with these pairs of dimension and value.
    pub(super) fn style_for(&self, values: &[(&str, &str)]) -> usize {
        self.style_for_metric(0, values)
    }

    /// Like [`Styles::style_for`], for the metric with index `metric` among several in one panel.
    pub(super) fn style_for_metric(&self, metric: usize, values: &[(&str, &str)]) -> usize {
        self.dimensions.iter().fold(metric, |style, (name, size)| {
            let entry = values.iter().find(|(dimension, _)| dimension == name);
            let position = entry.and_then(|(_, value)| self.by_label.get(&style_key(name, value)));
            position.map_or(style, |position| style.wrapping_mul(*size).wrapping_add(*position))
        })
    }

    /// Returns a style index for each metric that shares a panel, based on its label.
    pub(super) fn metric_indices(&self, labels: &[String]) -> Vec<usize> {
        let operations = OPERATIONS.map(pluralize_op);
        let known = if labels.iter().all(|label| operations.contains(label)) { &operations[..] } else { &self.metrics };
        let all_labels = distinct(known.iter().chain(labels).map(String::as_str));
        labels.iter().filter_map(|label| all_labels.iter().position(|known| known == label)).collect()
    }
}
