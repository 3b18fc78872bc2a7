//! Plots the fault-free latency of each N/R/W choice against its availability during a fault.

use std::f64::consts::LN_10;

use dynamo_sim_campaign::harms::HarmKind::FailedOperations;
use dynamo_sim_core::kernel::ln;
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, Series, SeriesStyle};
use dynamo_sim_results::outcomes::Window;
use dynamo_sim_results::summary::Levels;

use super::common::{axis, distinct, format_list, series};
use super::levels::Parameter;
use super::phases::{self, PhaseFigure, PhaseRow};
use super::settings::{Setting, Settings};
use super::trade_off::operation_name;
use super::trade_off_metrics::TradeOffMetrics;
use crate::cell::unseen_zeros_note;

pub(super) const NAME: &str = "fault-availability";

/// Longer consistency level names are abbreviated in labels.
const LEVEL_LENGTH_MAX: usize = 5;

/// Returns a figure for each combination of the axes other than N, R, W and the fault.
pub(super) fn figures(settings: &Settings) -> Vec<Figure> {
    phases::phase_figures(settings, NAME).into_iter().filter_map(|file| figure(settings, file)).collect()
}

fn figure(settings: &Settings, file: PhaseFigure) -> Option<Figure> {
    let (faults, others): (Vec<_>, Vec<_>) = file.rows.into_iter().partition(|phase| phase.window == Window::During);
    let mut healthy = others.into_iter().find(|phase| phase.window == Window::Before)?;
    // A short fault must not lower the percentiles of the fault-free phase.
    healthy.metrics = TradeOffMetrics::in_window(settings, &healthy.outcomes(), healthy.window.key());

    let mut notes = Vec::new();
    if let Some(setup) = &settings.files.values.setup
        && let [fault] = &setup.steps[..]
    {
        notes.push(format!("Fault: {}.", fault.replace('`', "\"")));
    }
    notes.extend(abbreviation_note(&file.settings));
    let sides = [Parameter::R, Parameter::W];
    let panels: Vec<_> = sides.into_iter().filter_map(|side| panel(&healthy, &faults, side, &mut notes)).collect();
    if panels.is_empty() {
        return None;
    }

    let mut failure_rates = Vec::new();
    let mut max_operations = 10;
    for fault in &faults {
        failure_rates.extend(fault.settings.iter().filter_map(|setting| fault.metrics.harm(setting, FailedOperations)));
        max_operations = fault.outcomes().iter().map(|outcome| outcome.count).fold(max_operations, u64::max);
    }
    if failure_rates.iter().any(|rate| rate.zero_meaning().is_some()) {
        notes.push("An arrow means that no operation failed.".into());
        notes.extend(unseen_zeros_note(&failure_rates).map(|limit| limit + "."));
    }

    // The most nines that the runs can measure are those of one failure among all operations. End the axis just beyond
    // that.
    let x_max = 1.1 * to_nines(1.0 / max_operations as f64);
    let x = axis("Availability (nines: 1 is 90%, 3 is 99.9%)", Scale::Linear, NumberFormat::Plain);
    let interval_note = if settings.seed_count_range.1 > 1 { " Bars are 95 % confidence intervals." } else { "" };
    let fault = if settings.numbers.has_single_fault() { "the fault" } else { "faults" };
    Some(Figure {
        name: file.name,
        title: format!("Fault-free latency vs. availability during {fault}{}", file.title_suffix),
        about: settings.subtitle(&format!("Labels are N/R/W; lower right is better.{interval_note}")),
        x: Axis { least: Some(0.0), most: Some(x_max), ..x },
        panels,
        shades: Vec::new(),
        notes,
    })
}

/// Returns the initials of a long consistency level, such as `LQ` for `local_quorum`.
fn abbreviation(level: &str) -> Option<String> {
    if level.len() <= LEVEL_LENGTH_MAX || level.contains(Levels::SEPARATOR) {
        return None;
    }
    Some(level.split('_').filter_map(|word| word.chars().next()).collect::<String>().to_uppercase())
}

fn abbreviation_note(settings: &[&Setting]) -> Option<String> {
    let levels = distinct(settings.iter().flat_map(|setting| &setting.levels).map(String::as_str));
    let meanings: Vec<_> =
        levels.iter().filter_map(|level| Some(format!("{} is {level}", abbreviation(level)?))).collect();
    if meanings.is_empty() { None } else { Some(meanings.join(", ") + ".") }
}

fn quorum_label(setting: &Setting) -> String {
    setting.levels.clone().map(|level| abbreviation(&level).unwrap_or(level)).join("/")
}

/// Builds the read or write panel, with one colour per fault. Adds a note listing the settings that it cannot show.
fn panel(healthy: &PhaseRow, faults: &[PhaseRow], side: Parameter, notes: &mut Vec<String>) -> Option<Panel> {
    let mut all_series: Vec<Series> = Vec::new();
    let mut missing = Vec::new();
    for (color, fault) in faults.iter().enumerate() {
        let mut points = Vec::new();
        for setting in &fault.settings {
            match point(healthy, fault, setting, side) {
                Some(point) => points.push(point),
                None => missing.push(quorum_label(setting)),
            }
        }
        if !points.is_empty() {
            all_series.push(series(&fault.title, color, SeriesStyle::Dots, points));
        }
    }
    if all_series.is_empty() {
        return None;
    }

    let latency =
        format!("{} latency without the fault, {}", operation_name(side), healthy.metrics.percentile_name(side));
    if !missing.is_empty() {
        let missing = format_list(&distinct(missing.iter().map(String::as_str)));
        notes.push(format!("{latency}: too few samples or too many failures to draw {missing}."));
    }
    // The best settings crowd at the bottom, so their labels get room below them.
    let latencies = all_series.iter().flat_map(|series| &series.points).map(|point| point.y);
    let y_min = latencies.reduce(f64::min).map(|fastest| fastest / 2.0);
    let y = Axis { least: y_min, ..axis(latency + " (ms)", Scale::Log, NumberFormat::Milliseconds) };
    Some(Panel { title: String::new(), y, series: all_series })
}

fn point(healthy: &PhaseRow, fault: &PhaseRow, setting: &Setting, side: Parameter) -> Option<Point> {
    // If an axis enables the fault, the fault-free latency comes from another setting.
    let healthy_setting = healthy.settings.iter().find(|other| other.levels == setting.levels)?;
    let tail = healthy.metrics.tail(healthy_setting, side)?;
    let (y, y_interval) = tail.estimate()?;
    let (failed, interval) = fault.metrics.harm(setting, FailedOperations)?.estimate()?;
    let x_interval = interval.map(|(low, high)| (to_nines(high), to_nines(low)));
    Some(Point {
        x: to_nines(failed),
        y,
        x_interval,
        y_interval,
        is_y_approximate: tail.is_approximate,
        label: Some(quorum_label(setting)),
        ..setting.point()
    })
}

/// Converts a failure rate to nines of availability: 0.001 gives 3.
fn to_nines(failure_rate: f64) -> f64 {
    if failure_rate > 0.0 { ln(1.0 / failure_rate) / LN_10 } else { f64::INFINITY }
}
