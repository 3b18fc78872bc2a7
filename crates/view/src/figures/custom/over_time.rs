//! Plots time series: one line per setting, with a band over its seeds and its faults shaded.

use dynamo_sim_campaign::runs::FaultSpan;
use dynamo_sim_campaign::statistics::{Cell, MIN_REPORTED_FAILURE_RATE, MissingReason, Statistic};
use dynamo_sim_core::measure::humanize::duration_ms;
use dynamo_sim_core::measure::{GaugeStat, Kind, Metric, OpClass};
use dynamo_sim_plot::figure::{Axis, NumberFormat, Point, Scale, SeriesStyle, Shade};
use dynamo_sim_results::lookup::SeriesPointExt;
use dynamo_sim_results::lookup::{
    LookupError, MetricReader, ResultFiles, SeriesByQuery, SeriesPoint, sparse_buckets_note,
};
use dynamo_sim_scenario::show::{CustomFigure, DataSource, PlottedQuantity};

use super::{Content, Subject, Trace, outages};
use crate::figures::common::{axis, distinct, format_list, unfinished_note_prefix};

/// Time axis units with their length in milliseconds. The first that fits five times into the runs is used.
const TIME_UNITS: [(&str, f64); 4] = [("days", 8.64e7), ("h", 3.6e6), ("min", 6e4), ("s", 1e3)];
/// A line with at most this many buckets is drawn as steps. A sloping line would start to rise before the bucket in
/// which the value rose.
const STEPS_MAX: usize = 100;
const STALL_WARNING: &str = "The request rate drops sharply at times: closed-loop clients send nothing while waiting, \
    so latency alone hides the stall.";

/// One time bucket, aggregated over a setting's runs.
pub(super) struct Bucket {
    pub at_ms: f64,
    pub to_ms: f64,
    pub cell: Cell,
    /// For a latency, the mean number of operations per run.
    pub operations: f64,
}

/// The buckets of one metric for one subject.
struct Line<'a> {
    y: usize,
    subject: &'a Subject<'a>,
    buckets: Vec<Bucket>,
}

struct TimeAxis {
    end_ms: f64,
    unit_ms: f64,
}

pub(super) fn content<'a>(
    numbers: &MetricReader,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
) -> Result<Content<'a>, LookupError> {
    let mut series = numbers.series(&figure.queries())?;
    // After the load ends, client counts and rates are 0, which would look like an outage.
    let load_ends = numbers.parts.duration.as_ms();
    let has_settle = series.keys().any(|query| !query.metric.has_groups());
    for points in series.values_mut() {
        points.retain(|point| has_settle || point.at_ms < load_ends);
        points.retain(|point| subjects.binary_search_by_key(&point.setting, |subject| subject.setting).is_ok());
    }
    let with_data =
        series.values().flatten().filter(|point| point.value.is_some() || point.samples > 0 || point.at_ms < load_ends);
    let end_ms = with_data.map(|point| point.to_ms).fold(0.0, f64::max);
    let (unit, unit_ms) = TIME_UNITS.into_iter().find(|(_, ms)| end_ms >= 5.0 * ms).unwrap_or(TIME_UNITS[3]);
    let time = TimeAxis { end_ms, unit_ms };

    let mut lines = Vec::new();
    for (y, quantity) in figure.y.iter().enumerate() {
        lines.extend(subjects.iter().map(|subject| Line {
            y,
            subject,
            buckets: buckets(numbers, &series, quantity, subject, end_ms),
        }));
    }

    let lengths = series.values().flatten().filter(|point| point.at_ms == 0.0).map(|point| point.to_ms);
    let min_length = lengths.clone().fold(f64::INFINITY, f64::min);
    let max_length = lengths.fold(0.0, f64::max);
    let length = if min_length < max_length {
        format!("{} to {}", duration_ms(min_length), duration_ms(max_length))
    } else {
        duration_ms(max_length)
    };
    let is_last_bucket_short = series.iter().any(|(query, query_points)| {
        query.metric.is_additive() && query_points.iter().any(|point| point.to_ms - point.at_ms < 0.999 * min_length)
    });
    let at_the_latest = if numbers.parts.durations_differ { " at the latest" } else { "" };
    let mut notes = Vec::new();
    if end_ms > load_ends {
        notes.push(format!("The load ends at {}{at_the_latest}.", duration_ms(load_ends)));
    }
    if subjects.iter().any(|subject| faults(numbers, subject).1) {
        notes.push("Faults that differ between seeds are not shaded.".into());
    }
    if is_last_bucket_short {
        notes.push("The last bucket is shorter, so its counts are lower.".into());
    }

    let traces = lines
        .iter()
        .map(|line| time.trace(numbers, line, &figure.y[line.y], |bucket| (bucket.cell.value.ok(), bucket.cell.range)));
    let mut content = Content {
        baseline: None,
        x: Axis {
            least: Some(0.0),
            most: Some(end_ms / unit_ms),
            ..axis(format!("Time ({unit})"), Scale::Linear, NumberFormat::Plain)
        },
        y: figure.y.clone(),
        style: SeriesStyle::Line,
        traces: traces.collect(),
        description: format!("Buckets of {length}{}.{}", bucketing_note(&series), statistic_note(&lines, figure)),
        notes,
        warnings: Vec::new(),
        unfinished_notes: Vec::new(),
    };
    content.warnings.extend(unfinished_note(&lines, figure));
    let has_stall = add_outages(&mut content, numbers, &lines, &time);
    if lines.iter().flat_map(|line| &line.buckets).any(|bucket| bucket.cell.value == Err(MissingReason::TooFewSamples))
    {
        // The usual note advises longer buckets to close the gaps. Omit that advice if clients stall, because longer
        // buckets would hide the stall.
        let reason =
            if has_stall { Some("some buckets have too few samples".into()) } else { sparse_buckets_note(&series) };
        content.warnings.extend(reason.map(|reason| format!("Some points are missing because {reason}.")));
    }
    Ok(content)
}

/// Lists the periods for which only a lower bound is known, as for a duration that never ended.
fn unfinished_note(lines: &[Line], figure: &CustomFigure) -> Option<String> {
    let is_unfinished = |bucket: &Bucket| bucket.cell.value == Err(MissingReason::NeverEnded);
    let mut periods = Vec::new();
    for line in lines {
        for period in line
            .buckets
            .chunk_by(|bucket, next| is_unfinished(bucket) == is_unfinished(next))
            .filter(|period| is_unfinished(&period[0]))
        {
            let [from, to] = [period[0].at_ms, period[period.len() - 1].to_ms].map(duration_ms);
            let name = format!("{} {}", figure.y[line.y], line.subject.label(|_| true));
            periods.push((
                unfinished_note_prefix(figure.y[line.y].metric()),
                format!("{} from {from} to {to}", name.trim_end()),
            ));
        }
    }
    let sentence = |note: String| {
        let spans: Vec<_> = periods.iter().filter(|period| period.0 == note).map(|period| period.1.clone()).collect();
        format!("{note}: {}.", format_list(&spans))
    };
    distinct(periods.iter().map(|period| period.0.as_str()))
        .into_iter()
        .map(sentence)
        .reduce(|text, next| text + " " + &next)
}

fn buckets(
    numbers: &MetricReader,
    series: &SeriesByQuery,
    quantity: &PlottedQuantity,
    subject: &Subject,
    end_ms: f64,
) -> Vec<Bucket> {
    let query = quantity.query_for(subject.split).expect("only metrics have series");
    let all_points = &series[&query];
    let points = all_points[all_points.partition_point(|point| point.setting < subject.setting)..]
        .iter()
        .take_while(|point| point.setting == subject.setting);
    let mut points: Vec<_> = points.filter(|point| point.at_ms < end_ms).copied().collect();
    points.sort_by(|left, other| left.at_ms.total_cmp(&other.at_ms));
    let bucket = |runs: &[SeriesPoint]| {
        let cell = SeriesPoint::reduce_bucket(runs, &query.metric, numbers.rule);
        Bucket {
            at_ms: runs[0].at_ms,
            to_ms: runs[0].to_ms,
            cell: if let DataSource::Failures(_) = quantity.source { cell.complement() } else { cell },
            operations: runs.iter().map(|run| run.operation_count(&query.metric)).sum::<u64>() as f64
                / runs.len() as f64,
        }
    };
    points.chunk_by(|point, next| point.at_ms == next.at_ms).map(bucket).collect()
}

/// Returns the faults common to all of a subject's runs, and whether some runs have others.
fn faults<'a>(numbers: &MetricReader<'a>, subject: &Subject) -> (&'a [FaultSpan], bool) {
    match numbers.files {
        ResultFiles::Run(run) => (&run.values.shaded, false),
        ResultFiles::Sweep(sweep) => {
            let setting = &sweep.values.settings[subject.setting];
            (&setting.faults, setting.has_other_faults)
        }
    }
}

/// Describes which bucket an operation is counted in.
fn bucketing_note(series: &SeriesByQuery) -> &'static str {
    let client_metrics = series.keys().map(|query| &query.metric).filter(|metric| metric.has_groups());
    let has_metric = |at_end: bool| {
        client_metrics.clone().any(|metric| matches!(metric, Metric::Throughput(_) | Metric::Goodput(_)) == at_end)
    };
    match (has_metric(false), has_metric(true)) {
        (true, true) => "; operations are bucketed by arrival time, or by completion time for throughput",
        (true, false) => "; operations are bucketed by arrival time",
        (false, true) => "; operations are bucketed by completion time",
        (false, false) => "",
    }
}

/// Describes the lines and bands over several seeds.
fn statistic_note(lines: &[Line], figure: &CustomFigure) -> String {
    let names: Vec<_> =
        figure.y.iter().enumerate().filter_map(|(y, quantity)| Some((statistic_name(lines, y)?, quantity))).collect();
    let text = match &distinct(names.iter().map(|(name, _)| *name))[..] {
        [] => return String::new(),
        [name] => name.clone(),
        _ => format_list(&names.iter().map(|(name, quantity)| format!("{name} for {quantity}")).collect::<Vec<_>>()),
    };
    format!(" Lines show {text}. Bands show the range across seeds.")
}

fn statistic_name(lines: &[Line], y: usize) -> Option<&'static str> {
    let all_buckets = lines.iter().filter(|line| line.y == y).flat_map(|line| &line.buckets);
    Some(match all_buckets.filter(|bucket| bucket.cell.range.is_some()).map(|bucket| bucket.cell.statistic).min()? {
        Statistic::Median => "medians",
        Statistic::Mean => "means",
        Statistic::Pooled => "pooled values",
    })
}

/// Adds warnings and extra panels for the failures and stalls that a latency line would hide. Returns whether clients
/// stall.
fn add_outages<'a>(content: &mut Content<'a>, numbers: &MetricReader, lines: &[Line<'a>], time: &TimeAxis) -> bool {
    let mut has_stall = false;
    for metric_lines in lines.chunk_by(|line, next| line.y == next.y) {
        let quantity = content.y[metric_lines[0].y].clone();
        let Some(class): Option<OpClass> = quantity.metric().and_then(|metric| metric.distribution()?.op_class())
        else {
            continue;
        };

        let mut periods = Vec::new();
        for line in metric_lines {
            let subject = line.subject.label(|_| true);
            for when in outages::failure_periods(&line.buckets) {
                periods.push(format!("{subject} from {when}").trim().to_string());
            }
        }
        if !periods.is_empty() {
            content.warnings.push(format!(
                "No value for {quantity}, because too many operations failed: {}.",
                format_list(&periods)
            ));
        }
        if !numbers.series_have_failures() && numbers.files.has_failures() {
            content.warnings.push(format!(
                "These results do not record when operations failed, so {quantity} may look low during an outage."
            ));
        }

        let mut panels = Vec::new();
        let mut buckets = metric_lines.iter().flat_map(|line| &line.buckets);
        if !periods.is_empty() || buckets.any(|bucket| bucket.cell.failure_rate >= MIN_REPORTED_FAILURE_RATE) {
            panels.push(OutagePanel {
                source: DataSource::Failures(class),
                substitute: class.success_metric(),
                height: |bucket| (bucket.operations > 0.0).then_some(bucket.cell.failure_rate),
            });
        }
        let load_ends_ms = numbers.parts.duration.as_ms();
        if numbers.parts.has_closed_clients
            && metric_lines.iter().any(|line| outages::has_stall(&line.buckets, load_ends_ms))
        {
            panels.push(OutagePanel {
                source: DataSource::Metric(class.count_metric()),
                substitute: class.count_metric(),
                height: |bucket| Some(bucket.operations),
            });
            has_stall = true;
        }

        for OutagePanel { source, substitute, height } in panels {
            let added = PlottedQuantity::new(source, quantity.narrow.clone());
            let has_substitute = content.y.iter().any(|y| y.metric() == Some(&substitute) && y.narrow == added.narrow);
            if has_substitute || content.y.contains(&added) {
                continue;
            }
            for line in metric_lines {
                let trace = time.trace(numbers, line, &added, |bucket| (height(bucket), None));
                content.traces.push(Trace { y: content.y.len(), ..trace });
            }
            content.y.push(added);
        }
    }
    if has_stall {
        content.warnings.push(STALL_WARNING.into());
    }
    has_stall
}

/// An extra panel that reveals an outage hidden by a latency.
struct OutagePanel {
    source: DataSource,
    /// A figure that already has this metric does not need the panel.
    substitute: Metric,
    height: fn(&Bucket) -> Option<f64>,
}

impl TimeAxis {
    /// Builds a trace. Each point lies mid-bucket, or at the bucket's end if the metric is a state at that time.
    fn trace<'a>(
        &self,
        numbers: &MetricReader,
        line: &Line<'a>,
        quantity: &PlottedQuantity,
        height: impl Fn(&Bucket) -> (Option<f64>, Option<(f64, f64)>),
    ) -> Trace<'a> {
        let is_state = quantity.metric().is_some_and(|metric| metric.kind() == Kind::Level(GaugeStat::End));
        let is_step = !is_state && line.buckets.len() <= STEPS_MAX;
        let mut points = Vec::new();
        for bucket in &line.buckets {
            let (y, band) = height(bucket);
            points.push(Point {
                x: if is_state { bucket.to_ms } else { bucket.at_ms.midpoint(bucket.to_ms) } / self.unit_ms,
                x_interval: is_step.then(|| (bucket.at_ms / self.unit_ms, bucket.to_ms / self.unit_ms)),
                y: y.unwrap_or(f64::NAN),
                y_interval: y.and(band),
                setting: Some(line.subject.setting as u64),
                ..Point::default()
            });
        }

        let labels = numbers.step_labels();
        let mut shades = Vec::new();
        for fault in faults(numbers, line.subject).0 {
            let [from, to] = [fault.from_ns, fault.to_ns].map(|ns| (ns as f64 / 1e6).min(self.end_ms));
            if from < self.end_ms {
                shades.push(Shade {
                    from: from / self.unit_ms,
                    to: to / self.unit_ms,
                    label: labels[&fault.step].clone(),
                });
            }
        }
        Trace { y: line.y, subject: line.subject, points, shades }
    }
}
