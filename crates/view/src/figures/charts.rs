//! Builds figures as plain charts for [`all`], whose return type cannot hold facets or scorecards.

use super::availability::worst_failures;
use super::common::{ValueWithInterval, axis, series};
use super::levels::{Latencies, Parameter, TradeOffMetrics};
use super::settings::{Setting, Settings};
use super::{Request, SINGLE_SIDE_CURVES, drawings, metric, visibility};
use crate::campaign::harms::HarmKind;
use crate::plot::Drawing;
use crate::plot::figure::{Figure, NumberFormat, Panel, Point, Scale, Series, SeriesStyle};
use crate::results::reader::Results;

/// Returns all figures that the results have data for and that can be drawn as plain charts.
pub fn all(results: &Results) -> Vec<Figure> {
    let mut charts = Vec::new();
    let mut visibility = None;
    if let Results::Sweep(sweep) = results
        && !sweep.values.has_cases()
    {
        let request = Request::default();
        let settings = Settings::new(sweep, &request);
        charts.extend(trade_off(&settings, Parameter::R, SINGLE_SIDE_CURVES[0]));
        charts.extend(trade_off(&settings, Parameter::W, SINGLE_SIDE_CURVES[1]));
        if has_harm(&settings, HarmKind::LostWrites) {
            charts.extend(metric::figure_by_setting(&settings, "lost.writes"));
        }
        visibility = visibility::sweep_chart(&settings);
    }
    for drawing in drawings(results) {
        if let Drawing::Chart(chart) = drawing {
            charts.push(chart);
        }
    }
    let after_latencies =
        charts.iter().rposition(|chart| chart.name.starts_with("latency-")).map_or(0, |index| index + 1);
    charts.splice(after_latencies..after_latencies, visibility);
    charts
}

fn has_harm(settings: &Settings, kind: HarmKind) -> bool {
    settings.list.iter().filter_map(|setting| setting.harm(kind)).any(|harm| harm.total > 0)
}

/// Plots each setting's latency against its stale reads, and against its failures if there are any.
fn trade_off(settings: &Settings, side: Parameter, name: &str) -> Option<Figure> {
    if settings.list.len() < 2 {
        return None;
    }
    let latencies = Latencies::from_settings(settings);
    let stale = harm_panel(settings, &latencies, side, "Stale reads", |setting| {
        setting.harm_cell(HarmKind::StaleReads)?.estimate()
    })?;
    let failed = harm_panel(settings, &latencies, side, "Failures during the worst fault", |setting| {
        Some((worst_failures(setting)?.rate, None))
    });

    let operation = if side == Parameter::R { "Read" } else { "Write" };
    Some(Figure {
        name: name.into(),
        title: format!("{operation} latency vs. stale reads"),
        about: settings.subtitle_with_keys("Dominated settings are faded."),
        x: axis(format!("{operation} latency, {} (ms)", latencies.name()), Scale::Log, NumberFormat::Plain),
        panels: [stale].into_iter().chain(failed).collect(),
        shades: Vec::new(),
        notes: latencies.notes(settings, &settings.list.iter().collect::<Vec<_>>(), &[side]),
    })
}

/// Plots a harm against read or write latency. Returns `None` if no setting has the harm.
fn harm_panel(
    settings: &Settings,
    latencies: &Latencies,
    side: Parameter,
    label: &str,
    harm: fn(&Setting) -> Option<ValueWithInterval>,
) -> Option<Panel> {
    let mut frontier = series("", 0, SeriesStyle::Dots, Vec::new());
    let mut dominated = Series { pale: true, ..frontier.clone() };
    let mut has_harm = false;
    for setting in &settings.list {
        let Some(tail) = latencies.tail(setting, side) else { continue };
        let Some((x, x_interval)) = tail.estimate() else { continue };
        let Some((y, y_interval)) = harm(setting) else { continue };
        has_harm |= y > 0.0;
        let label = Some(settings.label(setting));
        let point =
            Point { x, y, x_interval, y_interval, is_x_approximate: tail.is_approximate, label, ..setting.point() };
        if !setting.dominated_by.is_empty() {
            dominated.points.push(point);
        } else {
            frontier.points.push(point);
        }
    }
    if !has_harm {
        return None;
    }

    let mut series = vec![dominated, frontier];
    series.retain(|series| !series.points.is_empty());
    Some(Panel { title: String::new(), y: axis(label, Scale::Log, NumberFormat::Percent), series })
}
