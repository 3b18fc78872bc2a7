//! Adds figures for the metrics that have expectations or distinguish the settings.

use dynamo_sim_core::measure::Metric;
use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::figure::{Figure, Scale};
use dynamo_sim_results::lookup::LookupError;
use dynamo_sim_results::reader::SweepFiles;

use super::common::{distinct, sanitize_file_name};
use super::harms::harm_kind_for_column;
use super::levels::Parameter;
use super::numeric_axis::NumericAxis;
use super::settings::Settings;
use super::{Request, custom};
use crate::columns::metrics;

/// The maximum number of figures that are added for metrics whose values vary with the settings.
const LEADING_FIGURES_MAX: usize = 2;
/// The maximum number of automatic figures for metrics with expectations.
const EXPECTATION_FIGURES_MAX: usize = 6;

/// Plots metric `y` against an axis or another metric, with one colour per value of the axis `by`.
///
/// # Errors
/// Fails if a metric or axis is unknown, suggesting the nearest name.
pub fn against(sweep: &SweepFiles, y: &str, x: &str, by: Option<&str>) -> Result<Figure, String> {
    custom::chart(&Settings::new(sweep, &Request::default()), y, x, by).map_err(|error| match error {
        LookupError::InvalidQuery(error) => error.into(),
        LookupError::Unreadable(error) => error.into(),
    })
}

/// Suggests a custom figure for results that have no standard figure.
#[cfg(not(target_family = "wasm"))]
pub fn custom_figure_hint(results: &dynamo_sim_results::reader::Results) -> String {
    let dynamo_sim_results::reader::Results::Sweep(sweep) = results else {
        return "this run has no data to plot".into();
    };
    let request = Request::default();
    let settings = Settings::new(sweep, &request);
    let differs = |metric: &String| {
        let mut values = settings.list.iter().filter_map(|setting| setting.column_cell(metric, "all").value.ok());
        values.next().is_some_and(|first| values.any(|value| value != first))
    };
    let options =
        settings.numbers.column_names().into_iter().filter(differs).take(4).map(|metric| format!(" --y {metric}"));
    match options.collect::<String>().as_str() {
        "" => "no metric differs between settings".into(),
        options => format!("to plot the metrics that differ between settings, use{options}"),
    }
}

/// Chooses a logarithmic scale if the values span more than a decade.
pub(super) fn choose_scale(values: impl Iterator<Item = f64> + Clone) -> Scale {
    let min = values.clone().fold(f64::INFINITY, f64::min);
    let max = values.fold(0.0, f64::max);
    if min > 0.0 && max / min > 10.0 { Scale::Log } else { Scale::Linear }
}

/// Chooses the scale for a sweep axis: logarithmic only if that also narrows the widest gap between its values.
pub(super) fn choose_sweep_axis_scale(values: impl Iterator<Item = f64> + Clone) -> Scale {
    let mut sorted = Vec::from_iter(values.clone());
    sorted.sort_by(f64::total_cmp);
    let widest_gap = |transform: fn(f64) -> f64| {
        let gaps = sorted.windows(2).map(|pair| transform(pair[1]) - transform(pair[0]));
        gaps.clone().fold(0.0, f64::max) / gaps.sum::<f64>()
    };
    match choose_scale(values) {
        Scale::Log if widest_gap(dynamo_sim_core::kernel::ln) < widest_gap(|value| value) => Scale::Log,
        _ => Scale::Linear,
    }
}

/// Returns the column for the time that replicas take to catch up after a fault, if any.
pub(super) fn recovery_column(settings: &Settings) -> Option<String> {
    let sweep = &settings.files.values;
    let columns = sweep.mechanisms.iter().chain(&sweep.columns).filter(|column| column.is_recovery_time());
    columns.filter_map(|column| column.query()).map(|query| query.metric.column()).next()
}

/// Plots the metrics that have expectations, against the longest numeric axis or else by setting. Skips metrics that
/// are always 0 or that another figure already shows.
pub(super) fn expectation_figures(settings: &Settings, others: &[Drawing]) -> Vec<Figure> {
    let sweep = settings.files;
    let metric_names = sweep.values.expect.iter().filter_map(|verdict| verdict.subject.as_ref()?.metric.as_deref());
    let columns: Vec<String> = metric_names.filter_map(|name| Some(Metric::from_column(name)?.column())).collect();
    let wanted = columns
        .iter()
        .map(String::as_str)
        .filter(|column| !is_already_shown(column, others) && is_ever_above_zero(settings, column));
    let columns = distinct(wanted);
    let longest = longest_numeric_axis(settings);
    let figures = columns.iter().filter_map(|column| column_figure(settings, column, longest.as_deref()));
    figures.take(EXPECTATION_FIGURES_MAX).collect()
}

fn is_already_shown(metric: &str, others: &[Drawing]) -> bool {
    let is_drawn = |name: &str| others.iter().any(|figure| figure.caption().name.starts_with(name));
    (is_drawn("trade-off")
        && (metric.starts_with("stale.") || metric.contains("latency.p999") && !metric.starts_with("multi_get")))
        || (is_drawn("throughput-latency") && metric.contains(".latency."))
        || (is_drawn("stale-reads") && harm_kind_for_column(metric).is_some() && metric.starts_with("stale."))
        || (is_drawn("availability") && metric.ends_with(".success"))
        || (is_drawn("lost-writes") && metric == "lost.writes")
        || (is_drawn("balance") && metric == "ring.efficiency")
        || (is_drawn("convergence") && metric == "convergence.time_ms")
}

fn is_ever_above_zero(settings: &Settings, column: &str) -> bool {
    let totals = settings.numbers.totals(|name| name == column);
    let kind = harm_kind_for_column(column);
    settings.list.iter().any(|setting| {
        let is_harmed = kind.and_then(|kind| setting.harm(kind)).is_some_and(|harm| harm.total > 0);
        let has_total = totals.get(&setting.number).is_some_and(|sums| sums.values().any(|sum| *sum != 0.0));
        is_harmed || has_total || setting.column_cell(column, "all").magnitude() > Some(0.0)
    })
}

/// Adds figures for the first few metrics that vary with the settings, and for the time to recover from a fault. Does
/// nothing for sweeps over R, W or the load, whose curves already show the effect of that axis.
pub(super) fn add_varying_metrics(settings: &Settings, drawings: &mut Vec<Drawing>) {
    if !super::levels::groups(settings).is_empty()
        || drawings.iter().any(|drawing| drawing.caption().name == "throughput-latency")
    {
        return;
    }
    let sweep = &settings.files.values;
    let stored: Vec<_> = sweep.mechanisms.iter().chain(&sweep.varying).collect();
    let queries = metrics::most_different(sweep, &stored).into_iter().filter_map(|column| column.query());
    let queries = queries.filter(|query| query.narrow == Default::default());
    let longest = longest_numeric_axis(settings);
    let figures = queries.filter_map(|query| column_figure(settings, &query.metric.column(), longest.as_deref()));
    let mut figures: Vec<_> = figures.take(LEADING_FIGURES_MAX).collect();
    // The first figures may show what repair costs, so put its benefit, the recovery time, among them.
    if let Some(column) = recovery_column(settings)
        && let Some(recovery) = column_figure(settings, &column, longest.as_deref())
        && figures.iter().all(|figure| figure.name != recovery.name)
    {
        figures.insert(figures.len().min(LEADING_FIGURES_MAX - 1), recovery);
    }
    // Insert them after the scorecard, which shows the client outcomes.
    let first = usize::from(drawings.first().is_some_and(|first| matches!(first, Drawing::Scorecard(_))));
    for (offset, figure) in figures.into_iter().enumerate() {
        drawings.retain(|other| other.caption().name != figure.name);
        drawings.insert(first + offset, Drawing::Chart(figure));
    }
}

/// Returns the numeric axis with the most values, ignoring N, R, W and axes with fewer than three values.
fn longest_numeric_axis(settings: &Settings) -> Option<String> {
    let quorum_axes = [Parameter::N, Parameter::R, Parameter::W].map(|parameter| parameter.axis(settings));
    let axes = settings.axes.iter().filter(|axis| !quorum_axes.contains(&axis.as_str()));
    let numeric =
        axes.filter_map(|axis| Some((NumericAxis::from_settings(settings, axis)?, settings.values(axis).len())));
    numeric.filter(|(_, count)| *count >= 3).max_by_key(|(_, count)| *count).map(|(axis, _)| axis.name)
}

/// Plots one metric against a numeric axis, or else against the swept one under the metric's plain name.
fn column_figure(settings: &Settings, column: &str, numeric_axis: Option<&str>) -> Option<Figure> {
    if let Some(axis) = numeric_axis {
        return custom::chart(settings, column, axis, None).ok();
    }
    let figure = custom::chart(settings, column, custom::overview::swept_axis(settings)?, None).ok()?;
    Some(Figure { name: sanitize_file_name(column), ..figure })
}
