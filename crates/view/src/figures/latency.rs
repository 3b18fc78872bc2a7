//! Plots latency as the fraction of operations that are slower (a complementary CDF), which shows the tail.

use super::common::{LINES_MAX, OPERATIONS, PANELS_MAX, axis, distinct, pluralize_op, run_subtitle};
use super::common::{format_list, not_drawn_note, series, value_label};
use super::settings::{Setting, Settings, window_query};
use crate::campaign::harms::HarmKind;
use crate::measure::Metric;
use crate::measure::humanize::precise_percent;
use crate::plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use crate::results::lookup::MIN_REPORTED_FAILURE_RATE;
use crate::results::reader::RunFiles;

const LINE_END_NOTE: &str = "each line ends where fewer than ten samples remain";

fn figure(name: &str, title: String, subtitle: String, panels: Vec<Panel>, notes: Vec<String>) -> Figure {
    Figure {
        name: name.into(),
        title,
        about: subtitle,
        x: axis("Latency (ms)", Scale::Log, NumberFormat::Plain),
        panels,
        shades: Vec::new(),
        notes,
    }
}

/// Builds a run's latency figure, with all operation kinds.
pub(super) fn run_figure(run: &RunFiles) -> Option<Figure> {
    let lines = OPERATIONS.iter().enumerate().filter_map(|(color, op)| {
        let points: Vec<_> =
            run.latency_ccdf(op).into_iter().map(|[x, y]| Point { x, y, ..Point::default() }).collect();
        if points.is_empty() {
            return None;
        }
        Some(series(pluralize_op(op), color, SeriesStyle::Line, points))
    });
    let lines: Vec<_> = lines.collect();
    if lines.is_empty() {
        return None;
    }
    let y = axis("Fraction of operations above this latency", Scale::Log, NumberFormat::Percent);
    let panel = Panel { title: String::new(), y, series: lines };
    let subtitle = run_subtitle(run, &format!("Successful operations only; {LINE_END_NOTE}."));
    Some(figure("latency", "Latency distribution".into(), subtitle, vec![panel], Vec::new()))
}

/// Builds a sweep's latency figure. Up to five settings share one panel. With more, one axis selects the panel and
/// another the colour, which is `by` if that names an axis. With a single axis, consecutive settings share a panel.
pub(super) fn sweep_figure(settings: &Settings, op: &str, by: &str) -> Option<Figure> {
    let tails = settings.numbers.latency_ccdfs(op);
    let mut curves = Vec::new();
    let mut has_failures = false;
    let mut failing = Vec::new();
    for setting in &settings.list {
        let failed = failure_rate(setting, op);
        has_failures |= failed > 0.0;
        if failed >= MIN_REPORTED_FAILURE_RATE {
            failing.push(format!("{} ({})", settings.label(setting), precise_percent(failed)));
        }
        // Count failed operations as slower than all others. Otherwise a setting whose slow requests fail would look
        // fastest.
        let point = |&[x, slower]: &[f64; 2]| Point { x, y: failed + (1.0 - failed) * slower, ..setting.point() };
        let points: Vec<_> = tails[setting.number].iter().map(point).collect();
        if !points.is_empty() {
            curves.push(Curve { setting, points });
        }
    }
    if curves.is_empty() {
        return None;
    }

    let mut notes = Vec::new();
    if settings.numbers.has_coarse_ccdfs() {
        notes.push("These results have no histograms, so lines interpolate between a few quantiles.".into());
    }
    if !failing.is_empty() {
        notes.push(format!("Lines level off at the failure rate: {}.", format_list(&failing)));
    }
    let y = axis(format!("Fraction of {} above this latency", pluralize_op(op)), Scale::Log, NumberFormat::Percent);
    let subtitle = if has_failures {
        "Pooled over all seeds; a failed request counts as slower than any successful one.".into()
    } else {
        format!("Successful operations, pooled over all seeds; {LINE_END_NOTE}.")
    };
    let (subtitle, panels) = if curves.len() <= LINES_MAX || settings.axes.len() < 2 {
        (settings.subtitle_with_keys(&subtitle), panels_in_order(settings, &curves, &y, &mut notes))
    } else {
        (settings.subtitle_with_keys(&subtitle), panels_by_axis(settings, &curves, by, &y, &mut notes))
    };
    let title = format!("Latency distribution of {}", pluralize_op(op));
    Some(figure(&format!("latency-{}", op.replace('_', "-")), title, subtitle, panels, notes))
}

/// Returns the whole-run failure rate of `op`, or 0 if unknown.
fn failure_rate(setting: &Setting, op: &str) -> f64 {
    if setting.harm(HarmKind::FailedOperations).is_some_and(|harm| harm.total == 0) {
        return 0.0;
    }
    let success = |op: &str| Metric::from_path(&format!("{op}.success"));
    // One pass over the runs serves the figures of all operations.
    setting.numbers.preload(OPERATIONS.into_iter().filter_map(success).map(|metric| window_query(metric, "all")));
    let Some(success) = success(op) else { return 0.0 };
    setting.cell(success, "all").complement().value.unwrap_or(0.0)
}

struct Curve<'a> {
    setting: &'a Setting<'a>,
    points: Vec<Point>,
}

/// Draws one named line per setting, spread evenly over as few panels as possible.
fn panels_in_order(settings: &Settings, curves: &[Curve], y: &Axis, notes: &mut Vec<String>) -> Vec<Panel> {
    let panels_needed = curves.len().div_ceil(LINES_MAX);
    let mut panels = Vec::new();
    for members in curves.chunks(curves.len().div_ceil(panels_needed)).take(PANELS_MAX) {
        let lines = members.iter().map(|Curve { setting, points }| {
            series(settings.label(setting), settings.style(setting), SeriesStyle::Line, points.clone())
        });
        panels.push(Panel { title: String::new(), y: y.clone(), series: lines.collect() });
    }
    let labels: Vec<String> = curves.iter().map(|curve| settings.label(curve.setting)).collect();
    notes.extend(not_drawn_note(&labels, panels.iter().map(|panel| panel.series.len()).sum()));
    panels
}

/// Draws one panel per value of N, or per value of another axis if N cannot be used. A line's colour shows its value on
/// the axis `by`, or on the last axis if `by` names none.
fn panels_by_axis(settings: &Settings, curves: &[Curve], by: &str, y: &Axis, notes: &mut Vec<String>) -> Vec<Panel> {
    let mut axes: Vec<_> = settings.axes.iter().map(String::as_str).collect();
    let color_axis = if axes.contains(&by) { by } else { axes[axes.len() - 1] };
    axes.retain(|axis| *axis != color_axis);
    let n = super::levels::Parameter::N.axis(settings);
    let panel_axis = if axes.contains(&n) { n } else { axes.first().copied().unwrap_or_default() };
    let groups = distinct(curves.iter().map(|curve| curve.setting.value(panel_axis)));
    let colors = subsample(distinct(curves.iter().map(|curve| curve.setting.value(color_axis))), notes);

    let mut panels = Vec::new();
    for group in groups.iter().take(PANELS_MAX) {
        let mut lines = Vec::new();
        for value in &colors {
            let color = settings.styles.style_for(&[(color_axis, value)]);
            for Curve { setting, points } in curves {
                if setting.value(panel_axis) == group && setting.value(color_axis) == value {
                    lines.push(series(value_label(color_axis, value), color, SeriesStyle::Line, points.clone()));
                }
            }
        }
        let title = if panel_axis.is_empty() { String::new() } else { value_label(panel_axis, group) };
        panels.push(Panel { title, y: y.clone(), series: lines });
    }

    notes.extend(not_drawn_note(&groups, PANELS_MAX));
    if settings.axes.len() > 2 {
        notes.push(format!("Lines of the same colour are settings that differ in axes other than {color_axis}."));
    }
    panels
}

/// Picks at most [`LINES_MAX`] values, evenly spaced and including the first and the last.
fn subsample(values: Vec<String>, notes: &mut Vec<String>) -> Vec<String> {
    if values.len() <= LINES_MAX {
        return values;
    }
    let last = values.len() - 1;
    let kept: Vec<String> = (0..LINES_MAX).map(|index| values[index * last / (LINES_MAX - 1)].clone()).collect();
    let omitted: Vec<String> = values.into_iter().filter(|value| !kept.contains(value)).collect();
    notes.push(format!("Not drawn: {}.", format_list(&omitted)));
    kept
}
