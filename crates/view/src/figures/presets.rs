//! Defines the built-in figures that are custom figures with preset options.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::MissingReason;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Scale};
use dynamo_sim_results::outcomes::{CLASSES, GETS};
use dynamo_sim_scenario::show::{BuiltIn, FigureOptions};

use super::common::{SERIES_MAX, axis, distinct, metric_axis, pluralize_op, uppercase_first};
use super::custom::overview::is_ordered;
use super::custom::{self};
use super::harms::rate_column;
use super::levels::Parameter;
use super::metric::{choose_scale, recovery_column};
use super::settings::{Setting, Settings, window_query};
use crate::harm_text::describe_loss_causes;

/// Draws a custom figure under the name of a built-in one. Returns `None` if the results have no data for it.
fn draw(settings: &Settings, figure: BuiltIn, options: FigureOptions) -> Option<Drawing> {
    let mut drawing = custom::sweep_drawing(settings, &options).ok()?;
    *drawing.name_mut() = figure.name().into();
    Some(drawing)
}

/// Compares the settings by the metrics `y`. Returns `None` if there is only one setting.
fn compare(settings: &Settings, figure: BuiltIn, title: &str, y: Vec<String>) -> Option<Drawing> {
    let x = custom::overview::swept_axis(settings)?;
    let mut options = FigureOptions { y, x: Some(x.clone()), ..FigureOptions::default() };
    if !is_ordered(settings, x) {
        options.kind = Some("bars".into());
    }
    let mut drawing = draw(settings, figure, options)?;
    *drawing.title_mut() = format!("{title} by {}", settings.varied_axes_label());
    Some(drawing)
}

/// Plots the tail of an operation's latency. Failures count as the slowest, since a setting whose slow requests fail
/// would otherwise look fastest.
pub(super) fn latency(settings: &Settings, figure: BuiltIn) -> Option<Drawing> {
    let class = figure.latency_class()?;
    // Looking for samples would take a pass over the runs.
    let prefix = format!("{}.", class.as_str());
    if !settings.numbers.column_names().iter().any(|name| name.starts_with(&prefix)) {
        return None;
    }
    let mut options = FigureOptions::latency_tail(class);
    if settings.list.len() > SERIES_MAX {
        let level = if class == GETS || class.single_op().is_none() { Parameter::R } else { Parameter::W };
        options.by = settings.axes.iter().find(|axis| *axis == level.axis(settings)).cloned();
    }

    let mut drawing = draw(settings, figure, options)?;
    let operations = pluralize_op(class.as_str());
    *drawing.title_mut() = format!("Latency distribution of {operations}");
    let [x_axes, y_axes] = drawing.axes_mut();
    for axis in x_axes {
        axis.label = "Latency (ms)".into();
    }
    for axis in y_axes {
        axis.label = format!("Fraction of {operations} above this latency");
    }
    Some(drawing)
}

/// Plots the rate of a harm, if any setting has it.
pub(super) fn harm(settings: &Settings, figure: BuiltIn, kind: HarmKind) -> Option<Drawing> {
    let harms: Vec<_> = settings.list.iter().filter_map(|setting| setting.harm(kind)).collect();
    if harms.iter().all(|harm| harm.total == 0) {
        return None;
    }
    let y = format!("{} in {}", rate_column(kind), settings.harm_window());
    let mut drawing = compare(settings, figure, &uppercase_first(kind.words()), vec![y])?;

    let causes = describe_loss_causes(|metric| settings.files.values.total(metric));
    if kind == HarmKind::LostWrites && !causes.is_empty() {
        drawing.notes_mut().push(format!("Writes were lost{causes}."));
    }
    if harms.iter().any(|harm| harm.runs > 1 && harm.is_rough()) {
        drawing.notes_mut().push("An interval may be too narrow if fewer than 10 runs were affected.".into());
    }
    Some(drawing)
}

/// Plots each operation's success rate in the fault windows that are the worst for some setting.
pub(super) fn availability(settings: &Settings) -> Option<Drawing> {
    let mut y = Vec::new();
    for rate in CLASSES.map(|class| class.success_metric()) {
        let worst = settings.list.iter().filter_map(|setting| settings.numbers.worst_window(&rate, setting.number));
        let (failing, unaffected): (Vec<_>, Vec<_>) = worst.partition(|(_, cell)| cell.value != Ok(1.0));
        let windows = if failing.is_empty() { &unaffected[..unaffected.len().min(1)] } else { &failing };
        for window in distinct(windows.iter().map(|(window, _)| *window)) {
            y.push(window_query(rate.clone(), &window).to_string());
        }
    }
    if y.is_empty() {
        return None;
    }
    let mut drawing = compare(settings, BuiltIn::Availability, "Success rate", y)?;
    let [_, y_axes] = drawing.axes_mut();
    for axis in y_axes.into_iter().filter(|axis| axis.label == "Fraction") {
        axis.label = "Success rate".into();
    }
    Some(drawing)
}

/// Returns whether some runs ended with their load, so that their replicas had no time to converge.
pub(super) fn is_convergence_truncated(settings: &Settings) -> bool {
    let time = |setting: &Setting| setting.column_cell(&Metric::ConvergenceTime.column(), "all").value;
    settings.list.iter().any(|setting| setting.stored.lacks_settle && time(setting) == Err(MissingReason::NeverEnded))
}

/// Plots the time from the last write or fault until all replicas agree.
pub(super) fn convergence(settings: &Settings) -> Option<Drawing> {
    let column = Metric::ConvergenceTime.column();
    // A run without writes after a fault has a convergence time of 0, which is not worth a figure.
    settings.numbers.column(&column, "all").iter().find(|time| time.magnitude() > Some(0.0))?;
    let has_truncated = is_convergence_truncated(settings);
    if has_truncated && !settings.request.includes_sparse {
        return None;
    }

    // If writes continue after a fault, convergence only measures how fast the last write spreads, however long the
    // recovery took.
    let mut y = vec![column];
    y.extend(recovery_column(settings));
    let mut drawing = compare(settings, BuiltIn::Convergence, "Time until replicas agree", y)?;
    if has_truncated {
        let note = "Convergence cannot be measured without `settle`, because the run ends while its last writes are in \
                    flight.";
        drawing.notes_mut().insert(0, note.into());
    }
    Some(drawing)
}

/// Plots ring balance against metadata size (Dynamo, Figure 8).
pub(super) fn balance(settings: &Settings) -> Option<Figure> {
    const BALANCE: &str = "ring.efficiency";
    const FIELD: &str = "per_node";
    let sweep = settings.files;
    let tokens = settings.axes.iter().find(|axis| *axis == FIELD || sweep.axis_varies(axis, FIELD))?;
    let is_numeric = |setting: &Setting| setting.value(tokens).parse().is_ok_and(f64::is_finite);
    if !settings.has_column(BALANCE) || !settings.list.iter().all(is_numeric) {
        return None;
    }
    let mut figure = custom::chart(settings, BALANCE, tokens, None).ok()?;
    let mut sizes = Vec::new();
    for panel in &mut figure.panels {
        panel.y = Axis { most: Some(1.0), ..metric_axis(BALANCE, Scale::Linear) };
        for point in panel.series.iter_mut().flat_map(|series| &mut series.points) {
            point.x *= settings.find(point.setting? as usize)?.stored.nodes as f64;
            sizes.push(point.x);
        }
    }
    figure.x =
        axis(format!("Size of the metadata: nodes × {tokens}"), choose_scale(sizes.into_iter()), NumberFormat::Plain);
    let title = "Ring balance vs. metadata size (Dynamo, Figure 8)".into();
    Some(Figure { name: BuiltIn::Balance.name().into(), title, ..figure })
}
