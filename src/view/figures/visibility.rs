//! How soon a write is seen: the share of reads that are fresh, against the time since the acknowledgement.

use super::common::{MOST_PANELS, about_run, axis, finite, listed, series};
use super::settings::{Setting, Settings};
use crate::campaign::advice::harms::HarmKind;
use crate::kernel::sort;
use crate::measure::share::percent;
use crate::measure::wording::count;
use crate::plot::figure::{Axis, Figure, Form, Mark, Panel, Point, Scale};
use crate::results::reader::{Row, RunFiles};

/// Lines with bands that are told apart in one panel.
const MOST_BANDS: usize = 3;

fn points<'a>(rows: impl Iterator<Item = Row<'a>>) -> Vec<Point> {
    let point = |row: Row<'_>| {
        let interval = Option::zip(finite(&row, "low"), finite(&row, "high")).filter(|_| has_band(&row));
        Some(Point {
            x: finite(&row, "after_ms")?,
            y: finite(&row, "fresh")?,
            y_interval: interval,
            ..Point::default()
        })
    };
    rows.filter_map(point).collect()
}

/// The intervals of results format 1 take correlated reads as independent, so they are too narrow to be shown.
fn has_band(row: &Row<'_>) -> bool {
    !row.text("independent").is_empty()
}

/// What the band is.
fn band<'a>(mut rows: impl Iterator<Item = Row<'a>>) -> String {
    let Some(row) = rows.find(has_band) else { return String::new() };
    let level = percent(row.number("level").unwrap_or_default());
    match row.text("independent") {
        "pairs" => format!("Band: exact {level} confidence interval."),
        of => format!("Band: {level} confidence interval, from the variation between {of}."),
    }
}

fn figure(about: String, panels: Vec<Panel>, notes: Vec<String>) -> Figure {
    Figure {
        name: "visibility".into(),
        title: "How soon a write becomes visible (t-visibility)".into(),
        about,
        x: axis("Time from the acknowledgement to the read (ms)", Scale::Log, Form::Plain),
        panels,
        shades: Vec::new(),
        notes,
    }
}

fn y() -> Axis {
    Axis { most: Some(1.0), ..axis("Reads that see the write", Scale::Linear, Form::Percent) }
}

pub fn of_run(run: &RunFiles) -> Option<Figure> {
    let points = points(run.staleness.rows());
    if points.len() < 2 {
        return None;
    }
    let panel = Panel { title: String::new(), y: y(), series: vec![series("", 0, Mark::Line, points)] };
    Some(figure(about_run(run, &band(run.staleness.rows())), vec![panel], Vec::new()))
}

/// A curve a setting, where reads can be stale; of more than a few each has a panel, since their bands overlap.
pub fn of_sweep(settings: &Settings) -> Option<Figure> {
    let mut curves: Vec<(&Setting, Vec<Point>)> = Vec::new();
    let (mut never_stale, mut fresh_here) = (Vec::new(), Vec::new());
    for setting in &settings.list {
        let points = points(setting.staleness.iter().copied());
        if points.is_empty() {
            continue;
        }
        let stale = setting.harm(HarmKind::StaleReads).map_or(0, |harm| harm.total);
        if points.iter().any(|point| point.y < 1.0) {
            curves.push((setting, points));
        } else if stale == 0 {
            never_stale.push(settings.label(setting));
        } else {
            fresh_here.push(format!("{} ({} stale)", settings.label(setting), count(stale)));
        }
    }
    // One time makes no curve.
    if curves.iter().all(|(_, points)| points.len() < 2) {
        return None;
    }
    let mut notes = Vec::new();
    if !never_stale.is_empty() {
        notes.push(format!("No read was stale with {}.", listed(&never_stale)));
    }
    if !fresh_here.is_empty() {
        notes.push(format!("Not drawn, because their stale reads fall outside these times: {}.", listed(&fresh_here)));
    }
    let panels: Vec<Panel> = if curves.len() <= MOST_BANDS {
        let lines = curves.into_iter().enumerate();
        let lines = lines.map(|(color, (setting, points))| series(settings.label(setting), color, Mark::Line, points));
        vec![Panel { title: String::new(), y: y(), series: lines.collect() }]
    } else {
        // Those that are furthest from fresh tell most.
        let least = |points: &[Point]| points.iter().map(|point| point.y).fold(f64::INFINITY, f64::min);
        let mut order: Vec<usize> = (0..curves.len()).collect();
        sort::by(&mut order, |a, b| least(&curves[*a].1).total_cmp(&least(&curves[*b].1)));
        let (drawn, left) = order.split_at(curves.len().min(MOST_PANELS));
        if !left.is_empty() {
            let left: Vec<String> = left.iter().map(|at| settings.label(curves[*at].0)).collect();
            notes.push(format!("Not drawn, because they have fewer stale reads: {}.", listed(&left)));
        }
        let panel = |at: &usize| Panel {
            title: settings.label(curves[*at].0),
            y: y(),
            series: vec![series("", 0, Mark::Line, curves[*at].1.clone())],
        };
        drawn.iter().map(panel).collect()
    };
    let band = band(settings.files.staleness.rows());
    let about = settings.about_labelled(format!("Reads pooled over all seeds. {band}").trim_end());
    Some(figure(about, panels, notes))
}
