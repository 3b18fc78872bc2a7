//! A distribution of all runs together: its CDF, or its tail on a logarithmic axis.

use super::{Content, Subject, Trace};
use crate::measure::metrics::{Distribution, Unit};
use crate::measure::wording::share;
use crate::plot::figure::{Axis, Point, Scale, SeriesStyle};
use crate::results::numbers::SLOWER_OPERATIONS_MIN;
use crate::results::numbers::{Numbers, Samples, Unanswered};
use crate::scenario::show::custom::{CustomFigure, Source};
use crate::view::figures::common::listed;
use crate::view::figures::quantity::shared_label;

/// The points of a line: evenly spaced shares, and more for each decade of the tail.
const SHARES: u32 = 200;
const PER_DECADE: i32 = 25;
/// Times are drawn on a logarithmic axis if they span this factor.
const LOG_SPAN: f64 = 30.0;

pub(super) fn content<'a>(
    numbers: &Numbers,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
    is_tail: bool,
) -> Result<Content<'a>, Unanswered> {
    let all = numbers.samples(&figure.queries())?;
    let (mut traces, mut failing, mut empty) = (Vec::new(), [const { Vec::new() }; 3], Vec::new());
    for (y, number) in figure.y.iter().enumerate() {
        let Source::Samples(of) = number.source else {
            unreachable!("a distribution shares its figure with no number")
        };
        for subject in subjects {
            let samples = &all[&number.within(subject.split).expect("it is no column")][subject.setting];
            let name = [number.to_string(), subject.label(|_| true)].join(", ").trim_end_matches(", ").to_string();
            if let Samples::Histogram(ok, failed @ 1..) = samples {
                let failed = share(*failed as f64 / (ok.count + failed) as f64);
                match of.operations() {
                    Some(_) => failing[usize::from(of.has_failures())].push(format!("{name} ({failed} fail)")),
                    None => failing[2].push(format!("{name} ({failed})")),
                }
            }
            let point = |(x, q): (f64, f64)| Point {
                x,
                y: if is_tail { 1.0 - q } else { q },
                setting: Some(subject.setting as u64),
                ..Point::default()
            };
            let points = Vec::from_iter(line(samples, of, is_tail).into_iter().map(point));
            let have_all_failed = matches!(samples, Samples::Histogram(ok, 1..) if ok.count == 0);
            empty.extend((points.is_empty() && !have_all_failed).then_some(name));
            traces.push(Trace { y, subject, points, shades: Vec::new() });
        }
    }
    // The lowest samples lie arbitrarily close to 0, so they do not decide the scale.
    let xs = |from: f64| {
        traces
            .iter()
            .flat_map(|one| &one.points)
            .filter(move |it| (if is_tail { 1.0 - it.y } else { it.y }) >= from)
            .map(|it| it.x)
    };
    let least = |from| xs(from).fold(f64::INFINITY, f64::min);
    let is_log = figure.y[0].unit() != Unit::Count
        && least(0.0) > 0.0
        && (is_tail || xs(0.0).fold(0.0, f64::max) >= LOG_SPAN * least(0.5));
    let x = Axis {
        label: shared_label(&Vec::from_iter(&figure.y)),
        scale: if is_log { Scale::Log } else { Scale::Linear },
        // Values far from 0 would otherwise make one vertical stroke.
        least: (!is_log && 2.0 * least(0.0) <= xs(0.0).fold(0.0, f64::max)).then_some(0.0),
        ..figure.y[0].axis()
    };
    let notes = [
        ("Failures are left out", &failing[0]),
        ("Failures rank last, so a line ends where they begin", &failing[1]),
        ("Values with only a lower bound rank last, so a line ends where they begin", &failing[2]),
        ("Too few samples to draw", &empty),
    ];
    let notes = notes
        .into_iter()
        .filter(|(_, names)| !names.is_empty())
        .map(|(note, names)| format!("{note}: {}.", listed(names)));
    let statistic = [
        numbers.files.has_seeds().then_some("Pooled over the seeds."),
        is_tail.then_some("A line ends where ten samples are left."),
    ];
    let statistic = Vec::from_iter(statistic.into_iter().flatten()).join(" ");
    Ok(Content {
        baseline: None,
        x,
        y: figure.y.clone(),
        style: SeriesStyle::Line,
        traces,
        statistic,
        notes: notes.collect(),
        warnings: Vec::new(),
    })
}

/// Values with the share of the samples at or below each.
fn line(samples: &Samples, of: Distribution, is_tail: bool) -> Vec<(f64, f64)> {
    let count = samples.count(of) as f64;
    let succeeded = samples.times(of).map_or(1.0, |times| times.ok.count as f64 / count);
    let last = succeeded.min(if is_tail { 1.0 - SLOWER_OPERATIONS_MIN / count } else { 1.0 });
    if count == 0.0 || last <= 0.0 {
        return Vec::new();
    }
    let ratio = crate::kernel::math::exp(-std::f64::consts::LN_10 / f64::from(PER_DECADE));
    let tail = std::iter::successors(Some(0.1), |left| Some(left * ratio))
        .take_while(|left| *left > (1.0 - last).max(0.5 / count));
    let body = (1..SHARES).map(|step| f64::from(step) / f64::from(SHARES));
    let mut shares = Vec::from_iter(body.chain(tail.map(|left| 1.0 - left)).filter(|q| *q < last).chain([last]));
    shares.sort_by(f64::total_cmp);
    let mut points =
        Vec::from_iter(shares.into_iter().map(|q| (samples.quantile(of, q), q)).filter(|(x, _)| x.is_finite()));
    points.splice(..0, points.first().map(|(x, _)| (*x, 0.0)));
    points
}
