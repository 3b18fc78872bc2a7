//! Plots the success rate of each setting during its worst fault.

use super::common::{OPERATIONS, axis, describe_window, distinct, pluralize_op, series};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::measure::metrics::{Metric, MetricOp};
use crate::plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, Series, SeriesStyle};
use crate::results::lookup::{Cell, Statistic};

/// Returns the fault window with the lowest success rate, and that rate.
fn worst_window<'a>(setting: &Setting<'a>, column: &str) -> Option<(&'a str, Cell)> {
    setting.numbers.worst_window(&Metric::from_path(column)?, setting.number)
}

/// The failure rate of operations during one fault.
pub(super) struct FaultFailures<'a> {
    window: &'a str,
    pub rate: f64,
    pub interval: Option<(f64, f64)>,
    /// Whether the rate is pooled over all runs, rather than taken from the median run.
    pub is_pooled: bool,
}

/// Returns the success rate during the only fault, or `None` if there are several or no operation ran during it.
pub(super) fn success_during_single_fault(setting: &Setting) -> Option<Cell> {
    if !setting.numbers.has_single_fault() {
        return None;
    }
    let success = setting.cell(Metric::Success(MetricOp::Ops), "during");
    success.value.is_ok().then_some(success)
}

/// Returns the failure rate during the worst fault.
pub(super) fn worst_failures<'a>(setting: &Setting<'a>) -> Option<FaultFailures<'a>> {
    let (window, success) = match success_during_single_fault(setting) {
        Some(success) => ("during", success),
        None => worst_window(setting, "ops.success")?,
    };
    let (share, interval) = success.complement().estimate()?;
    Some(FaultFailures { window, rate: share, interval, is_pooled: success.statistic == Statistic::Pooled })
}

/// Returns `during the worst fault`, or `in the worst window` if the scenario names windows but has no fault.
fn worst_window_label<'a>(settings: impl IntoIterator<Item = &'a Setting<'a>>) -> &'static str {
    if settings.into_iter().any(|setting| setting.windows.contains(&"during") || setting.numbers.parts.has_disruptions)
    {
        "during the worst fault"
    } else {
        "in the worst window"
    }
}

/// Returns a phrase that says in which window the [`worst_failures`] of `settings` occur, such as `during faults`.
pub(super) fn failure_window_label(settings: &[&Setting]) -> String {
    let failing = settings.iter().filter_map(|setting| worst_failures(setting)).filter(|worst| worst.rate > 0.0);
    match &distinct(failing.map(|worst| worst.window))[..] {
        [only] => describe_window(only),
        _ => worst_window_label(settings.iter().copied()).into(),
    }
}

/// Plots each setting's success rate in its worst window.
pub(super) fn figure(settings: &Settings) -> Option<Figure> {
    let y = settings.name_axis()?;
    let windows = distinct(settings.list.iter().flat_map(|setting| settings.numbers.fault_windows(setting.number)));
    let is_recovery = |window: &str| settings.list[0].numbers.is_recovery(window);
    let faults: Vec<&String> = windows.iter().filter(|window| !is_recovery(window)).collect();
    let only_fault = if let [only] = faults[..] { Some(only.as_str()) } else { None };

    let mut has_recovery = false;
    let mut rates = Vec::new();
    let mut all_series: Vec<Series> = Vec::new();
    for (color, op) in OPERATIONS.iter().enumerate() {
        let column = format!("{op}.success");
        let mut points = Vec::new();
        for (row, setting) in settings.list.iter().enumerate() {
            let Some((window, rate)) = worst_window(setting, &column) else { continue };
            let Some((x, x_interval)) = rate.estimate() else { continue };
            rates.push(rate);
            let position = (x, row as f64);
            has_recovery |= is_recovery(window) && x < 1.0;
            // Label a dot with its window only if a noticeable fraction of operations failed.
            let needs_label = only_fault != Some(window)
                && window != "during"
                && x < 0.999
                && !has_label_nearby(&all_series, position, window);
            let label = needs_label.then(|| window.to_string());
            points.push(Point { x, y: row as f64, x_interval, label, ..setting.point() });
        }
        if points.is_empty() {
            continue;
        }
        // An update is a get followed by a put, so its points may duplicate a series that is already drawn.
        let is_duplicate = all_series.iter().any(|series| coordinates(&series.points) == coordinates(&points));
        if !is_duplicate {
            all_series.push(series(pluralize_op(op), color, SeriesStyle::Dots, points));
        }
    }
    if all_series.is_empty() {
        return None;
    }

    let title = match only_fault {
        Some(fault) if has_recovery => {
            format!("Success rate {}, or during recovery if lower", describe_window(fault))
        }
        Some(fault) => format!("Success rate {}", describe_window(fault)),
        None => format!("Success rate {}", worst_window_label(&settings.list)),
    };
    const RARE: &str = "Some settings have failures in at most half of their runs, which the median hides; see the \
        `failures` figure.";
    let failures = settings.list.iter().filter_map(|setting| setting.harm(HarmKind::FailedOperations));
    let has_rare_failures = rates.iter().any(|rate| rate.statistic == Statistic::Median)
        && failures.into_iter().any(|harm| harm.total > 0 && 2 * harm.runs_with <= harm.runs);
    let mut notes = Vec::new();
    if only_fault.is_none()
        && let Some(window) = take_shared_label(&mut all_series)
    {
        notes.push(format!("All points below 99.9% were measured {}.", describe_window(&window)));
    }
    if has_rare_failures {
        notes.push(RARE.into());
    }

    let x = axis("Success rate", Scale::Linear, NumberFormat::Percent);
    Some(Figure {
        name: "availability".into(),
        title,
        about: settings.subtitle_with_keys(&settings.describe_statistic(&rates)),
        x: Axis { most: Some(1.0), ..x },
        panels: vec![Panel { title: String::new(), y, series: all_series }],
        shades: Vec::new(),
        notes,
    })
}

/// If all dot labels are equal, removes them and returns the shared label.
fn take_shared_label(all_series: &mut [Series]) -> Option<String> {
    let labels = all_series.iter().flat_map(|series| &series.points).filter_map(|point| point.label.as_deref());
    let [shared] = <[String; 1]>::try_from(distinct(labels)).ok()?;
    for point in all_series.iter_mut().flat_map(|series| &mut series.points) {
        point.label = None;
    }
    Some(shared)
}

/// Returns whether a nearby dot already has `label`, since gets and puts often fail together.
fn has_label_nearby(all_series: &[Series], position: (f64, f64), label: &str) -> bool {
    let is_near = |point: &&Point| point.y == position.1 && (point.x - position.0).abs() < 0.02;
    let points = all_series.iter().flat_map(|series| &series.points);
    points.filter(is_near).any(|point| point.label.as_deref() == Some(label))
}

fn coordinates(points: &[Point]) -> Vec<(f64, f64)> {
    points.iter().map(|point| (point.x, point.y)).collect()
}
