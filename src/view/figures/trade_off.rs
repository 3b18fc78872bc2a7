//! What a choice of N, R and W buys and costs: latency, staleness and availability of every setting.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::common::{MOST_SERIES, OPERATIONS, axis, distinct, finite, metric_axis};
use super::common::{metric_words, series, value_label, with_interval};
use super::settings::{Setting, Settings};
use crate::kernel::sort;
use crate::plot::figure::{self, Axis, Figure, Form, Mark, Panel, Point, Scale, Series};
use crate::results::reader::{Row, SweepFiles};

const STALE: &str = "stale.fraction";
/// More labels than these make nothing clearer: then only settings that nothing beats have one.
const MOST_LABELS: usize = 30;

/// The tail of the latency of one kind of operation against stale reads, and against what fails during a fault.
pub fn trade_off(settings: &Settings, op: &str) -> Option<Figure> {
    let sweep = settings.files;
    let calm = sweep.summary["frontier"]["window"].as_str().filter(|window| *window != "all");
    // P99 where some settings have too few operations for a P99.9.
    let tails = ["p999", "p99"].map(|quantile| format!("{op}.latency.{quantile}_ms"));
    let count = |latency: &String| placed(settings, latency, calm, stale).len();
    let latency = tails.iter().rev().max_by_key(|latency| count(latency))?;
    let placed = placed(settings, latency, calm, stale);
    if placed.len() < 2 || placed.iter().all(|(_, point)| point.y == 0.0) {
        return None;
    }
    let best = frontier(&placed.iter().map(|(_, point)| (point.x, point.y)).collect::<Vec<_>>());
    let (beaten, pale) = match dominated(sweep) {
        Some(dominated) => {
            let of = measures(sweep);
            (dominated, format!("Pale: another setting is nowhere worse and somewhere better, seed by seed, in {of}."))
        }
        None => {
            let beaten = (0..placed.len()).filter(|at| !best.contains(at));
            let beaten = beaten.map(|at| placed[at].0.number).collect();
            (beaten, "Pale: another setting is as good in both and better in one.".into())
        }
    };
    let is_pale = |(setting, _): &(&Setting, Point)| beaten.contains(&setting.number);
    let mut notes: Vec<String> = placed.iter().any(is_pale).then_some(pale).into_iter().collect();
    if placed.len() > MOST_LABELS {
        notes.push("Settings that others beat have no label.".into());
    }
    if best.len() > 1 {
        notes.push("Dashed: nothing lies to the left of it and below.".into());
    }
    let mut series = vec![stairs(&best.iter().map(|at| (placed[*at].1.x, placed[*at].1.y)).collect::<Vec<_>>())];
    series.extend(dots(settings, &placed, &beaten));
    let mut panels = vec![Panel { title: String::new(), y: metric_axis(STALE, Scale::Log), series }];
    let failing = self::placed(settings, latency, calm, failing);
    if failing.iter().any(|(_, point)| point.y > 0.0) {
        let y = axis("Operations that fail, in the worst window of a fault", Scale::Log, Form::Percent);
        panels.push(Panel { title: String::new(), y, series: dots(settings, &failing, &beaten) });
    }
    match [&placed, &failing].map(|all| all.iter().filter(|(_, point)| point.y == 0.0).count()).into_iter().max() {
        None | Some(0) => {}
        Some(1) => notes.push("0% has a place of its own below the logarithmic axis.".into()),
        _ => {
            notes.push("0% has a place of its own below the logarithmic axis; dots there are spread to be seen.".into())
        }
    }
    if calm.is_some() {
        notes.push("Latency is that before the first fault.".into());
    }
    let against = if panels.len() > 1 { "stale reads and failures" } else { "stale reads" };
    Some(Figure {
        name: format!("trade-off-{op}"),
        title: format!("Latency of {op}s against {against}"),
        about: settings.about_labelled(&settings.of_medians()),
        x: metric_axis(latency, Scale::Log),
        panels,
        shades: Vec::new(),
        notes,
    })
}

/// A dot a setting, with a colour for each value on one axis; those that are beaten are pale.
fn dots(settings: &Settings, placed: &[(&Setting, Point)], beaten: &BTreeSet<usize>) -> Vec<Series> {
    let color_axis = color_axis(settings);
    let best = placed.iter().filter(|(setting, _)| !beaten.contains(&setting.number)).count();
    let mut drawn = Vec::new();
    for (color, value) in distinct(placed.iter().map(|(setting, _)| setting.value(&color_axis))).iter().enumerate() {
        // With one axis the labels say it all.
        let name = if settings.axes.len() < 2 { String::new() } else { value_label(&color_axis, value) };
        for pale in [true, false] {
            let is_own =
                |setting: &Setting| setting.value(&color_axis) == value && beaten.contains(&setting.number) == pale;
            let own = placed.iter().filter(|(setting, _)| is_own(setting)).map(|(_, point)| point.clone());
            let has_label = placed.len() <= MOST_LABELS || !pale && best <= MOST_LABELS;
            let own = own.map(|point| if has_label { point } else { Point { label: None, ..point } });
            let own: Vec<Point> = own.collect();
            if !own.is_empty() {
                drawn.push(Series { pale, ..series(name.clone(), color, Mark::Dots, own) });
            }
        }
    }
    drawn
}

/// A number of a setting with its interval.
type Height = fn(&Setting) -> Option<(f64, Option<(f64, f64)>)>;

fn stale(setting: &Setting) -> Option<(f64, Option<(f64, f64)>)> {
    with_interval(&setting.summary, STALE)
}

/// The share of operations that failed in the window of a fault where it is greatest.
fn failing(setting: &Setting) -> Option<(f64, Option<(f64, f64)>)> {
    let (success, interval) = with_interval(&worst(setting, "ops.success")?, "ops.success")?;
    // Without the error of a subtraction from 1.
    let failing = |success: f64| ((1.0 - success) * 1e9).round() / 1e9;
    Some((failing(success), interval.map(|(low, high)| (failing(high), failing(low)))))
}

/// The point of each setting at a height, with its latency in the window `calm`, if there is one.
fn placed<'s>(
    settings: &'s Settings,
    latency: &str,
    calm: Option<&str>,
    height: Height,
) -> Vec<(&'s Setting<'s>, Point)> {
    let place = |setting: &'s Setting| {
        let (x, x_interval) = with_interval(setting.medians(calm.unwrap_or("all"))?, latency)?;
        let (y, y_interval) = height(setting)?;
        Some((setting, Point { x, y, x_interval, y_interval, label: Some(settings.label(setting)), ..setting.point() }))
    };
    settings.list.iter().filter_map(place).collect()
}

/// N if it varies, else the first axis with few enough values; empty if there is none.
fn color_axis(settings: &Settings) -> String {
    let few = |axis: &&String| settings.has_colors_for(axis);
    let n = settings.axes.iter().find(|axis| *axis == "n").filter(few);
    n.or_else(|| settings.axes.iter().find(few)).cloned().unwrap_or_default()
}

/// Numbers of the settings that another one beats, as the sweep says.
fn dominated(sweep: &SweepFiles) -> Option<BTreeSet<usize>> {
    let list = sweep.summary["frontier"]["dominated"].as_array()?;
    Some(list.iter().filter_map(|one| one["setting"].as_u64()).map(|number| number as usize).collect())
}

fn measures(sweep: &SweepFiles) -> String {
    let of = sweep.summary["frontier"]["of"].as_array().map_or(&[][..], Vec::as_slice);
    let names: Vec<&str> = of.iter().filter_map(Json::as_str).collect();
    names.iter().map(|name| metric_words(name)).collect::<Vec<_>>().join(", ")
}

/// Which points nothing beats: no other is as small in both and smaller in one. By growing x, then y; of equal ones the
/// first.
pub fn frontier(points: &[(f64, f64)]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..points.len()).collect();
    sort::by(&mut order, |a, b| {
        let (a, b) = (points[*a], points[*b]);
        a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1))
    });
    let mut least = f64::INFINITY;
    let is_new_least = |at: &usize| {
        let is_less = points[*at].1 < least;
        least = least.min(points[*at].1);
        is_less
    };
    order.into_iter().filter(is_new_least).collect()
}

/// The frontier as stairs: to the right at the same height, then down.
fn stairs(best: &[(f64, f64)]) -> Series {
    let points = figure::stairs(best).into_iter().map(|(x, y)| Point { x, y, ..Point::default() });
    series("", MOST_SERIES - 1, Mark::Dashed, points.collect())
}

/// Windows that are no fault's and no phase's.
const OTHER_WINDOWS: [&str; 6] = ["all", "before", "after", "settle", "during", "warmup"];

fn is_fault(window: &str) -> bool {
    !OTHER_WINDOWS.contains(&window)
}

/// The window of a fault in which a share is least.
fn worst<'a>(setting: &Setting<'a>, column: &str) -> Option<Row<'a>> {
    let rows = setting.windows.iter().copied().filter(|row| is_fault(row.text("window")));
    let with_value = rows.filter_map(|row| Some((finite(&row, column)?, row)));
    with_value.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, row)| row)
}

/// Success of every setting in the window where it is worst.
pub fn availability(settings: &Settings) -> Option<Figure> {
    let sweep = settings.files;
    let y = settings.as_axis()?;
    let windows = distinct(sweep.windows.rows().map(|row| row.text("window")).filter(|window| is_fault(window)));
    let mut drawn: Vec<Series> = Vec::new();
    for (color, op) in OPERATIONS.iter().enumerate() {
        let column = format!("{op}.success");
        let mut points = Vec::new();
        for (at, setting) in settings.list.iter().enumerate() {
            let Some(row) = worst(setting, &column) else { continue };
            let Some((x, x_interval)) = with_interval(&row, &column) else { continue };
            let place = (x, at as f64);
            let window = row.text("window");
            // Where nearly all succeed it does not matter when the others were.
            let is_worth_it = windows.len() > 1 && x < 0.999 && !is_said(&drawn, place, window);
            let label = is_worth_it.then(|| window.to_string());
            points.push(Point { x, y: at as f64, x_interval, label, ..setting.point() });
        }
        if points.is_empty() {
            continue;
        }
        // An update is a put with a get before it: the same points would be drawn twice.
        let is_seen = drawn.iter().any(|series| places(&series.points) == places(&points));
        if !is_seen {
            drawn.push(series(format!("{op}s"), color, Mark::Dots, points));
        }
    }
    if drawn.is_empty() {
        return None;
    }
    let title = match &windows[..] {
        [one] => format!("Success rate during {one:?}"),
        _ => "Success rate during the worst fault".to_string(),
    };
    let x = axis("Success rate", Scale::Linear, Form::Percent);
    Some(Figure {
        name: "availability".into(),
        title,
        about: settings.about_labelled(&settings.of_medians()),
        x: Axis { most: Some(1.0), ..x },
        panels: vec![Panel { title: String::new(), y, series: drawn }],
        shades: Vec::new(),
        notes: Vec::new(),
    })
}

/// Whether a dot nearby has this label: gets and puts often fail together.
fn is_said(drawn: &[Series], place: (f64, f64), label: &str) -> bool {
    let near = |point: &&Point| point.y == place.1 && (point.x - place.0).abs() < 0.02;
    let points = drawn.iter().flat_map(|series| &series.points);
    points.filter(near).any(|point| point.label.as_deref() == Some(label))
}

fn places(points: &[Point]) -> Vec<(f64, f64)> {
    points.iter().map(|point| (point.x, point.y)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_frontier_is_what_nothing_beats() {
        let points = [(3.0, 1.0), (1.0, 3.0), (2.0, 2.0), (2.0, 3.0), (4.0, 1.0), (1.0, 3.0)];
        assert_eq!(frontier(&points), [1, 2, 0], "(2, 3), (4, 1) and the second (1, 3) are beaten or equal");
        let brute = |at: usize| !points.iter().any(|p| p.0 <= points[at].0 && p.1 <= points[at].1 && *p != points[at]);
        let mut expected: Vec<usize> = (0..points.len()).filter(|at| brute(*at)).collect();
        expected.retain(|at| *at != 5);
        let mut found = frontier(&points);
        found.sort();
        assert_eq!(found, expected);
    }

    #[test]
    fn stairs_go_right_then_down() {
        let points = places(&stairs(&[(1.0, 3.0), (2.0, 2.0), (3.0, 0.0)]).points);
        assert_eq!(points, [(1.0, 3.0), (2.0, 3.0), (2.0, 2.0), (3.0, 2.0), (3.0, 0.0)]);
    }
}
