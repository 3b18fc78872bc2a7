//! The figures of a sweep as plain charts, for callers of [`all`], whose return type cannot hold facets or scorecards.

use super::availability::worst_failures;
use super::common::{Estimate, axis, series};
use super::levels::{Latencies, Measures, Parameter};
use super::settings::{Setting, Settings};
use super::{HALVES, Request, drawings, metric, visibility};
use crate::campaign::harms::HarmKind;
use crate::plot::Drawing;
use crate::plot::figure::{Figure, Form, Panel, Point, Scale, Series, SeriesStyle};
use crate::results::reader::Results;

/// All figures that the results have data for and that can be drawn as plain charts.
pub fn all(results: &Results) -> Vec<Figure> {
    let mut charts = Vec::new();
    let mut visibility = None;
    if let Results::Sweep(sweep) = results
        && !sweep.values.has_cases()
    {
        let request = Request::default();
        let settings = Settings::new(sweep, &request);
        charts.extend(trade_off(&settings, Parameter::R, HALVES[0]));
        charts.extend(trade_off(&settings, Parameter::W, HALVES[1]));
        if has_harm(&settings, HarmKind::LostWrites) {
            charts.extend(metric::by_setting(&settings, "lost.writes"));
        }
        visibility = visibility::as_chart(&settings);
    }
    for drawing in drawings(results) {
        if let Drawing::Chart(chart) = drawing {
            charts.push(chart);
        }
    }
    let after_latencies = charts.iter().rposition(|chart| chart.name.starts_with("latency-")).map_or(0, |at| at + 1);
    charts.splice(after_latencies..after_latencies, visibility);
    charts
}

fn has_harm(settings: &Settings, kind: HarmKind) -> bool {
    settings.list.iter().filter_map(|setting| setting.harm(kind)).any(|harm| harm.total > 0)
}

/// A dot for each setting: its latency against its stale reads, and against its failures if there are any.
fn trade_off(settings: &Settings, side: Parameter, name: &str) -> Option<Figure> {
    let latencies = Latencies::from_settings(settings);
    let panel = |label: &str, height: fn(&Setting) -> Option<Estimate>| {
        let point = |setting: &Setting| {
            let (x, x_interval) = latencies.tail(setting, side)?.estimate()?;
            let (y, y_interval) = height(setting)?;
            Some(Point { x, y, x_interval, y_interval, label: Some(settings.label(setting)), ..setting.point() })
        };
        let mut series = Vec::from([true, false].map(|pale| {
            let own = settings.list.iter().filter(|setting| setting.dominated_by.is_some() == pale);
            Series { pale, ..series("", 0, SeriesStyle::Dots, own.filter_map(point).collect()) }
        }));
        series.retain(|series| !series.points.is_empty());
        let has_harm = series.iter().flat_map(|series| &series.points).any(|point| point.y > 0.0);
        has_harm.then(|| Panel { title: String::new(), y: axis(label, Scale::Log, Form::Percent), series })
    };
    let stale = panel("Stale reads", |setting| setting.harm_cell(HarmKind::StaleReads)?.estimate())?;
    let failed = panel("Failures during the worst fault", |setting| Some((worst_failures(setting)?.share, None)));
    let operation = if side == Parameter::R { "Read" } else { "Write" };
    (settings.list.len() > 1).then(|| Figure {
        name: name.into(),
        title: format!("{operation} latency against stale reads"),
        about: settings.subtitle_with_keys("Dominated settings are pale."),
        x: axis(format!("{operation} latency, {} (ms)", latencies.name()), Scale::Log, Form::Plain),
        panels: [stale].into_iter().chain(failed).collect(),
        shades: Vec::new(),
        notes: latencies.notes(settings, &settings.list.iter().collect::<Vec<_>>(), &[side]),
    })
}
