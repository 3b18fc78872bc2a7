//! Plots the healthy latency of each choice of N, R and W against its availability during a fault.

use std::f64::consts::LN_10;

use super::common::{axis, capital, distinct, listed, series};
use super::levels::{Measures, Parameter, overlap_labels};
use super::phases::{self, Stage, Stages};
use super::settings::{Setting, Settings};
use super::trade_off::operation;
use crate::campaign::harms::HarmKind::FailedOperations;
use crate::kernel::math::ln;
use crate::plot::figure::{Axis, Figure, Form, Panel, Point, Scale, Series, SeriesStyle};
use crate::results::outcomes::Window;
use crate::view::cell::limit_of_zeros;

pub const NAME: &str = "fault-availability";

/// The settings that share a colour, and the stage that has their failures.
struct Group<'a> {
    name: &'a str,
    fault: &'a Stage<'a>,
    settings: Vec<&'a Setting<'a>>,
}

/// Returns a figure for each combination of the axes other than N, R, W and the fault.
pub fn figures(settings: &Settings) -> Vec<Figure> {
    phases::files(settings, NAME).into_iter().filter_map(|file| figure(settings, file)).collect()
}

fn figure(settings: &Settings, file: Stages) -> Option<Figure> {
    let (faults, others): (Vec<_>, Vec<_>) = file.rows.into_iter().partition(|stage| stage.window == Window::During);
    let healthy = others.into_iter().find(|stage| stage.window == Window::Before)?.with_own_percentiles(settings);
    let groups = groups(&faults);

    let mut notes = Vec::new();
    if let Some(setup) = &settings.files.values.setup
        && let [fault] = &setup.steps[..]
    {
        notes.push(capital(fault).replace('`', "\"") + ".");
    }
    let sides = [Parameter::R, Parameter::W];
    let panels = Vec::from_iter(sides.into_iter().filter_map(|side| panel(&healthy, &groups, side, &mut notes)));
    if panels.is_empty() {
        return None;
    }

    let mut failure_rates = Vec::new();
    let mut most_operations = 10;
    for fault in &faults {
        for setting in &fault.settings {
            failure_rates.extend(fault.harm(setting, FailedOperations));
            most_operations = most_operations.max(fault.outcome(setting).map_or(0, |outcome| outcome.count));
        }
    }
    if failure_rates.iter().any(|rate| rate.zero().is_some()) {
        notes.push("An arrow means that no operation failed.".into());
        notes.extend(limit_of_zeros(&failure_rates).map(|limit| limit + "."));
    }

    // The axis ends just beyond a single failure, since the runs cannot measure more nines.
    let most = 1.1 * nines(1.0 / most_operations as f64);
    let x = axis("Availability (nines: 1 is 90%, 3 is 99.9%)", Scale::Linear, Form::Plain);
    let bars = if settings.seeds.1 > 1 { " Bars are 95 % confidence intervals." } else { "" };
    let fault = if settings.numbers.has_single_fault() { "the fault" } else { "faults" };
    Some(Figure {
        name: file.name,
        title: format!("Healthy latency against availability during {fault}{}", file.with),
        about: settings.about(&format!("Labels are N/R/W; lower right is better.{bars}")),
        x: Axis { least: Some(0.0), most: Some(most), ..x },
        panels,
        shades: Vec::new(),
        notes,
    })
}

/// Groups the settings by their fault if an axis varies that, and otherwise by whether their quorums overlap.
fn groups<'a>(faults: &'a [Stage<'a>]) -> Vec<Group<'a>> {
    let [fault] = faults else {
        return faults
            .iter()
            .map(|fault| Group { name: &fault.title, fault, settings: fault.settings.clone() })
            .collect();
    };
    let [disjoint_name, overlapping_name] = overlap_labels(&fault.settings);
    let (overlapping, disjoint) = fault.settings.iter().copied().partition(|setting| setting.overlaps());
    vec![
        Group { name: overlapping_name, fault, settings: overlapping },
        Group { name: disjoint_name, fault, settings: disjoint },
    ]
}

/// Builds the panel of reads or of writes, and adds a note on the settings that it cannot show.
fn panel(healthy: &Stage, groups: &[Group], side: Parameter, notes: &mut Vec<String>) -> Option<Panel> {
    let mut drawn: Vec<Series> = Vec::new();
    let mut missing = Vec::new();
    for (color, group) in groups.iter().enumerate() {
        let mut points = Vec::new();
        for setting in &group.settings {
            match point(healthy, group.fault, setting, side) {
                Some(point) => points.push(point),
                None => missing.push(setting.levels.join("/")),
            }
        }
        if !points.is_empty() {
            drawn.push(series(group.name, color, SeriesStyle::Dots, points));
        }
    }
    if drawn.is_empty() {
        return None;
    }

    let latency = format!("{} latency without the fault, {}", operation(side), healthy.percentile(side));
    if !missing.is_empty() {
        let missing = listed(&distinct(missing.iter().map(String::as_str)));
        notes.push(format!("{latency}: too few samples or too many failures to draw {missing}."));
    }
    // The best settings crowd at the bottom, so their labels get room below them.
    let latencies = drawn.iter().flat_map(|series| &series.points).map(|point| point.y);
    let least = latencies.reduce(f64::min).map(|fastest| fastest / 2.0);
    let y = Axis { least, ..axis(latency + " (ms)", Scale::Log, Form::Plain) };
    Some(Panel { title: String::new(), y, series: drawn })
}

fn point(healthy: &Stage, fault: &Stage, setting: &Setting, side: Parameter) -> Option<Point> {
    // If an axis switches the fault on, the healthy latency is that of another setting.
    let healthy_setting = healthy.settings.iter().find(|other| other.levels == setting.levels)?;
    let (y, y_interval) = healthy.tail(healthy_setting, side)?.estimate()?;
    let (failed, interval) = fault.harm(setting, FailedOperations)?.estimate()?;
    let x_interval = interval.map(|(low, high)| (nines(high), nines(low)));
    Some(Point {
        x: nines(failed),
        y,
        x_interval,
        y_interval,
        label: Some(setting.levels.join("/")),
        ..setting.point()
    })
}

/// Converts a failure rate to nines of availability: 0.001 gives 3.
fn nines(failure_rate: f64) -> f64 {
    if failure_rate > 0.0 { ln(1.0 / failure_rate) / LN_10 } else { f64::INFINITY }
}
