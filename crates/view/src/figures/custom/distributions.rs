//! Plots a distribution pooled over all runs, as a CDF or as its tail on a logarithmic axis.

use std::collections::BTreeMap;

use dynamo_sim_campaign::statistics::{Cell, Statistic};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{Distribution, OpClass, Samples, Unit};
use dynamo_sim_plot::figure::{Axis, Point, Scale, SeriesStyle};
use dynamo_sim_results::lookup::{LookupError, MIN_SLOWER_OPERATIONS, MetricReader};
use dynamo_sim_scenario::show::{CustomFigure, DataSource, PlottedQuantity};

use super::{Content, Subject, Trace};
use crate::figures::common::format_list;
use crate::figures::metric_labels::{QuantityLabels, shared_label};
use crate::figures::table_cells::{failure_mark, with_table_mark};

/// The number of evenly spaced quantiles on a line. The tail also gets `POINTS_PER_DECADE` points for each factor of
/// 10, as between P90 and P99.
const QUANTILE_STEPS: u32 = 200;
const POINTS_PER_DECADE: i32 = 25;
/// Times are drawn on a logarithmic axis if they span this factor.
const LOG_SPAN_MIN: f64 = 30.0;

/// Builds the content of a figure whose x axis shows the values of a distribution.
pub(super) fn build_content<'a>(
    numbers: &MetricReader,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
    is_tail: bool,
) -> Result<Content<'a>, LookupError> {
    let cdfs = match numbers.samples(&figure.queries()) {
        Ok(samples) => pooled_cdfs(&samples, figure, subjects, is_tail),
        Err(error) if is_tail => vec![stored_cdfs(numbers, figure, subjects).ok_or(error)?],
        Err(error) => return Err(error),
    };
    let mut traces = Vec::new();
    let mut line_notes = LineNotes::default();
    for (y, (metric, cdfs)) in figure.y.iter().zip(cdfs).enumerate() {
        let distribution = distribution(metric);
        for (subject, cdf) in subjects.iter().zip(cdfs) {
            let mut name = subject.label(|_| true);
            if figure.y.len() > 1 || name.is_empty() {
                name = format!("{metric}, {name}").trim_end_matches(", ").into();
            }
            let query = metric.query_for(subject.split).expect("it is no column");
            let cell = Cell { failure_rate: cdf.failure_rate, ..Cell::new((0.0, None), Statistic::Pooled) };
            let mark =
                distribution.op_class().and(failure_mark(&with_table_mark(numbers, &query, subject.setting, cell)));
            let points = cdf.points.iter().map(|&(x, q)| Point {
                x,
                y: if is_tail { 1.0 - q } else { q },
                marked_failure_rate: mark,
                setting: Some(subject.setting as u64),
                ..Point::default()
            });
            let points = Vec::from_iter(points);

            if cdf.failure_rate > 0.0 {
                let failed = precise_percent(cdf.failure_rate);
                if distribution.op_class().is_none() {
                    line_notes.lower_bounds.push(format!("{name} ({failed})"));
                } else if distribution.includes_failures() {
                    line_notes.failures_last.push(format!("{name} ({failed} fail)"));
                } else {
                    line_notes.failures_left_out.push(format!("{name} ({failed} fail)"));
                }
            }
            if points.is_empty() && cdf.failure_rate < 1.0 {
                line_notes.too_few.push(name);
            }
            traces.push(Trace { y, subject, points, shades: Vec::new() });
        }
    }

    let mut statistic = Vec::new();
    if numbers.files.has_seeds() {
        statistic.push("Pooled across seeds.");
    }
    if is_tail && numbers.has_coarse_ccdfs() {
        statistic.push("Lines may interpolate between a few quantiles.");
    } else if is_tail {
        statistic.push("Each line ends where only ten samples remain.");
    }
    Ok(Content {
        baseline: None,
        x: value_axis(figure, &traces, is_tail),
        y: figure.y.clone(),
        style: SeriesStyle::Line,
        traces,
        description: statistic.join(" "),
        notes: line_notes.into_notes(),
        unfinished_notes: Vec::new(),
        warnings: Vec::new(),
    })
}

/// The curve of one subject.
struct Cdf {
    /// Values paired with the fraction of samples at or below them.
    points: Vec<(f64, f64)>,
    /// The fraction of samples that failed or were unfinished.
    failure_rate: f64,
}

fn distribution(quantity: &PlottedQuantity) -> Distribution {
    let DataSource::Samples(distribution) = quantity.source else {
        unreachable!("a distribution shares its figure with no number")
    };
    distribution
}

/// Returns the curves, indexed by metric and then by subject.
fn pooled_cdfs(
    samples: &BTreeMap<Query, Vec<Samples>>,
    figure: &CustomFigure,
    subjects: &[Subject],
    is_tail: bool,
) -> Vec<Vec<Cdf>> {
    let cdf = |metric: &PlottedQuantity, subject: &Subject| {
        let samples = &samples[&metric.query_for(subject.split).expect("it is no column")][subject.setting];
        let failure_rate = match samples {
            Samples::Histogram(ok, failed @ 1..) => *failed as f64 / (ok.count + failed) as f64,
            _ => 0.0,
        };
        Cdf { points: cdf_points(samples, distribution(metric), is_tail), failure_rate }
    };
    figure.y.iter().map(|metric| subjects.iter().map(|subject| cdf(metric, subject)).collect()).collect()
}

/// Reads the curves of a sweep without per-run histograms from its tables, which cover only whole runs.
fn stored_cdfs(numbers: &MetricReader, figure: &CustomFigure, subjects: &[Subject]) -> Option<Vec<Cdf>> {
    let [query] = &figure.queries()[..] else { return None };
    let (class, _) = OpClass::from_latency_metric(&query.metric).filter(|_| query.narrow == QueryFilter::default())?;
    let success = Query { metric: class.success_metric(), narrow: QueryFilter::default() };
    let tails = numbers.latency_ccdfs(class.as_str());
    let mut cdfs = Vec::new();
    for subject in subjects {
        let succeeded = numbers.cell(&success, subject.setting).value.unwrap_or(1.0);
        let points = tails.get(subject.setting)?.iter().map(|[ms, slower]| (*ms, succeeded * (1.0 - slower)));
        cdfs.push(Cdf { points: points.collect(), failure_rate: 1.0 - succeeded });
    }
    Some(cdfs)
}

/// The names of the lines that need a note, grouped by reason.
#[derive(Default)]
struct LineNotes {
    failures_left_out: Vec<String>,
    failures_last: Vec<String>,
    lower_bounds: Vec<String>,
    too_few: Vec<String>,
}

impl LineNotes {
    fn into_notes(self) -> Vec<String> {
        let notes = [
            ("Failed operations are excluded", self.failures_left_out),
            ("Failed operations are ranked as the slowest, so lines end where the failures begin", self.failures_last),
            (
                "Samples that were unfinished at the end of the run or too large to track are ranked as the largest, \
                 so lines end where they begin",
                self.lower_bounds,
            ),
            ("Too few samples to draw", self.too_few),
        ];
        let needed = notes.into_iter().filter(|(_, names)| !names.is_empty());
        needed.map(|(note, names)| format!("{note}: {}.", format_list(&names))).collect()
    }
}

fn value_axis(figure: &CustomFigure, traces: &[Trace], is_tail: bool) -> Axis {
    let points = traces.iter().flat_map(|trace| &trace.points);
    let min = points.clone().map(|point| point.x).fold(f64::INFINITY, f64::min);
    let max = points.clone().map(|point| point.x).fold(0.0, f64::max);
    // The lowest samples lie arbitrarily close to 0, so they do not decide the scale.
    let min_median = points.filter(|point| point.y >= 0.5).map(|point| point.x).fold(f64::INFINITY, f64::min);
    let is_log = figure.y[0].unit() != Unit::Count && min > 0.0 && (is_tail || max >= LOG_SPAN_MIN * min_median);
    // Start the axis at 0 only if the values reach down to half their maximum. Otherwise the whole distribution would
    // be squeezed into a nearly vertical line.
    let begins_at_zero = !is_log && 2.0 * min <= max;
    Axis {
        label: shared_label(&Vec::from_iter(&figure.y)),
        scale: if is_log { Scale::Log } else { Scale::Linear },
        least: begins_at_zero.then_some(0.0),
        ..figure.y[0].axis()
    }
}

/// Returns values paired with the fraction of samples at or below them.
fn cdf_points(samples: &Samples, distribution: Distribution, is_tail: bool) -> Vec<(f64, f64)> {
    let count = samples.count(distribution) as f64;
    let succeeded = samples.latencies(distribution).map_or(1.0, |times| times.ok.count as f64 / count);
    let last = succeeded.min(if is_tail { 1.0 - MIN_SLOWER_OPERATIONS / count } else { 1.0 });
    if count == 0.0 || last <= 0.0 {
        return Vec::new();
    }
    let ratio = dynamo_sim_core::kernel::exp(-std::f64::consts::LN_10 / f64::from(POINTS_PER_DECADE));
    let tail = std::iter::successors(Some(0.1), |remaining| Some(remaining * ratio))
        .take_while(|remaining| *remaining > (1.0 - last).max(0.5 / count));
    let body = (1..QUANTILE_STEPS).map(|step| succeeded * f64::from(step) / f64::from(QUANTILE_STEPS));
    let mut quantiles: Vec<_> =
        body.chain(tail.map(|remaining| 1.0 - remaining)).filter(|q| *q < last).chain([last]).collect();
    quantiles.sort_by(f64::total_cmp);
    let mut points: Vec<_> =
        quantiles.into_iter().map(|q| (samples.quantile(distribution, q), q)).filter(|(x, _)| x.is_finite()).collect();
    points.splice(..0, points.first().map(|(x, _)| (*x, 0.0)));
    points
}
