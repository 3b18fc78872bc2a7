//! Plots latencies as the share of operations that are slower (a complementary CDF), which shows the tail.

use super::common::{LINES_MAX, OPERATIONS, PANELS_MAX, axis, distinct, plural, run_subtitle};
use super::common::{listed, not_drawn_note, series, value_label};
use super::settings::{Setting, Settings};
use crate::plot::figure::{Figure, Form, Panel, Point, Scale, SeriesStyle};
use crate::results::reader::RunFiles;

const ENDS: &str = "a line ends where fewer than ten are slower";

fn figure(name: &str, title: String, about: String, panels: Vec<Panel>, notes: Vec<String>) -> Figure {
    Figure {
        name: name.into(),
        title,
        about,
        x: axis("Latency (ms)", Scale::Log, Form::Plain),
        panels,
        shades: Vec::new(),
        notes,
    }
}

/// The latency figure of one run, with all kinds of operations.
pub fn of_run(run: &RunFiles) -> Option<Figure> {
    let lines = OPERATIONS.iter().enumerate().filter_map(|(color, op)| {
        let points = Vec::from_iter(run.tail(op).into_iter().map(|[x, y]| Point { x, y, ..Point::default() }));
        (!points.is_empty()).then(|| series(plural(op), color, SeriesStyle::Line, points))
    });
    let lines: Vec<_> = lines.collect();
    if lines.is_empty() {
        return None;
    }
    let y = axis("Share of operations that are slower", Scale::Log, Form::Percent);
    let panel = Panel { title: String::new(), y, series: lines };
    let about = run_subtitle(run, &format!("Successful operations only; {ENDS}."));
    Some(figure("latency", "Latency distribution".into(), about, vec![panel], Vec::new()))
}

/// The latency figure of a sweep. Up to five settings share one panel. With more, one axis selects the panel and
/// another the colour, which is `by` if that names an axis. With a single axis, each panel holds the next few settings.
pub fn of_sweep(settings: &Settings, op: &str, by: &str) -> Option<Figure> {
    let tails = settings.numbers.tails(op);
    let points = |one: &Setting| Vec::from_iter(tails[one.number].iter().map(|&[x, y]| Point { x, y, ..one.point() }));
    let curves =
        Vec::from_iter(settings.list.iter().map(|one| (one, points(one))).filter(|(_, points)| !points.is_empty()));
    if curves.is_empty() {
        return None;
    }
    let y = || axis(format!("Share of {} that are slower", plural(op)), Scale::Log, Form::Percent);
    let mut notes = Vec::new();
    let mut panels = Vec::new();
    if settings.numbers.are_tails_coarse() {
        notes.push("These results have no histograms, so lines join a few quantiles.".into());
    }
    let about = format!("Successful operations, pooled over all seeds; {ENDS}.");
    let about = if curves.len() <= LINES_MAX || settings.axes.len() < 2 {
        settings.subtitle_with_keys(&about)
    } else {
        settings.about(&about)
    };
    if curves.len() <= LINES_MAX || settings.axes.len() < 2 {
        let count = curves.len().div_ceil(LINES_MAX);
        for few in curves.chunks(curves.len().div_ceil(count)).take(PANELS_MAX) {
            let line = |(setting, points): &(&Setting, Vec<Point>)| {
                series(settings.label(setting), settings.style(setting), SeriesStyle::Line, points.clone())
            };
            panels.push(Panel { title: String::new(), y: y(), series: few.iter().map(line).collect() });
        }
        let labels: Vec<String> = curves.iter().map(|(setting, _)| settings.label(setting)).collect();
        notes.extend(not_drawn_note(&labels, panels.iter().map(|panel| panel.series.len()).sum()));
    } else {
        let is_axis = |axis: &str| settings.axes.iter().any(|known| known == axis);
        let last = settings.axes.last().map_or("", String::as_str);
        let by = if is_axis(by) { by } else { last };
        let rest = settings.axes.iter().find(|axis| *axis != by).map_or("", String::as_str);
        let n = super::levels::Parameter::N.axis(settings);
        let panel_axis = if by != n && is_axis(n) { n } else { rest };
        let groups = distinct(curves.iter().map(|(setting, _)| setting.value(panel_axis)));
        let colors = thinned(distinct(curves.iter().map(|(setting, _)| setting.value(by))), &mut notes);
        for group in groups.iter().take(PANELS_MAX) {
            let mut lines = Vec::new();
            for value in &colors {
                let color = settings.styles.of(&[(by, value)]);
                let own = |setting: &Setting| setting.value(panel_axis) == group && setting.value(by) == value;
                let own = curves.iter().filter(|(setting, _)| own(setting));
                lines.extend(
                    own.map(|(_, points)| series(value_label(by, value), color, SeriesStyle::Line, points.clone())),
                );
            }
            let title = if panel_axis.is_empty() { String::new() } else { value_label(panel_axis, group) };
            panels.push(Panel { title, y: y(), series: lines });
        }
        notes.extend(not_drawn_note(&groups, PANELS_MAX));
        if settings.axes.len() > 2 {
            notes.push(format!("Lines of one colour are settings that differ in axes other than {by}."));
        }
    }
    let title = format!("Latency distribution of {}", plural(op));
    Some(figure(&format!("latency-{}", op.replace('_', "-")), title, about, panels, notes))
}

/// Picks at most [`LINES_MAX`] values, evenly spaced and including the first and the last.
fn thinned(values: Vec<String>, notes: &mut Vec<String>) -> Vec<String> {
    if values.len() <= LINES_MAX {
        return values;
    }
    let last = values.len() - 1;
    let kept: Vec<String> = (0..LINES_MAX).map(|at| values[at * last / (LINES_MAX - 1)].clone()).collect();
    let left: Vec<String> = values.into_iter().filter(|value| !kept.contains(value)).collect();
    notes.push(format!("Not drawn: {}.", listed(&left)));
    kept
}
