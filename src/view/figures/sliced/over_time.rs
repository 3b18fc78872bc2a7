//! Series over time: a line for each setting, with a band over its seeds, and the faults shaded.

use super::{Content, Subject, Trace, outages};
use crate::measure::metrics::{Kind, LevelStat, Metric, OpClass};
use crate::measure::wording::duration;
use crate::plot::figure::{Axis, Form, Point, Scale, SeriesStyle, Shade};
use crate::results::numbers::FAILED_MIN;
use crate::results::numbers::series::{AllSeries, SeriesPoint, gaps};
use crate::results::numbers::{Cell, FaultSpan, Files, Gap, Numbers, Statistic, Unanswered};
use crate::scenario::show::custom::{CustomFigure, Plotted, Source};
use crate::view::figures::common::{axis, distinct, listed, open_ended};

/// The units of the time axis with their milliseconds. The first unit that fits five times into the runs is used.
const UNITS: [(&str, f64); 4] = [("days", 8.64e7), ("h", 3.6e6), ("min", 6e4), ("s", 1e3)];
/// Up to so many buckets are drawn as steps, so that no line climbs before its bucket.
const STEPS_MAX: usize = 100;
const STALL: &str =
    "At times far fewer operations begin: closed clients send nothing while they wait, so latency alone hides a stall.";

/// One bucket of all runs of a setting.
pub(super) struct Bucket {
    pub at_ms: f64,
    pub to_ms: f64,
    pub cell: Cell,
    /// Of a latency: the mean number of operations in a run.
    pub operations: f64,
}

/// The buckets of one number for one subject.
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
    numbers: &Numbers,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
) -> Result<Content<'a>, Unanswered> {
    let mut series = numbers.series(&figure.queries())?;
    // After the load has ended, the counts and rates of clients are 0, which would look like an outage.
    let load_ends = numbers.parts.duration.as_ms();
    let has_settle = series.keys().any(|query| !query.metric.has_groups());
    let is_drawn = |point: &SeriesPoint| {
        (has_settle || point.at_ms < load_ends)
            && subjects.binary_search_by_key(&point.setting, |one| one.setting).is_ok()
    };
    series.values_mut().for_each(|points| points.retain(is_drawn));
    let with_data = series.values().flatten().filter(|it| it.value.is_some() || it.samples > 0 || it.at_ms < load_ends);
    let end_ms = with_data.map(|point| point.to_ms).fold(0.0, f64::max);
    let (unit, unit_ms) = UNITS.into_iter().find(|(_, ms)| end_ms >= 5.0 * ms).unwrap_or(UNITS[3]);
    let (time, mut lines) = (TimeAxis { end_ms, unit_ms }, Vec::new());
    for (y, number) in figure.y.iter().enumerate() {
        lines.extend(subjects.iter().map(|subject| Line {
            y,
            subject,
            buckets: buckets(numbers, &series, number, subject, end_ms),
        }));
    }
    let lengths = || series.values().flatten().filter(|point| point.at_ms == 0.0).map(|point| point.to_ms);
    let (least, most) = (lengths().fold(f64::INFINITY, f64::min), lengths().fold(0.0, f64::max));
    let length = if least < most { format!("{} to {}", duration(least), duration(most)) } else { duration(most) };
    let is_cut = series
        .iter()
        .any(|(query, all)| query.metric.is_additive() && all.iter().any(|it| it.to_ms - it.at_ms < 0.999 * least));
    let at_the_latest = if numbers.parts.durations_differ { " at the latest" } else { "" };
    let notes = [
        (end_ms > load_ends).then(|| format!("The load ends at {}{at_the_latest}.", duration(load_ends))),
        subjects
            .iter()
            .any(|one| faults(numbers, one).1)
            .then(|| "Faults that differ between the seeds are not shaded.".into()),
        is_cut.then(|| "The last bucket is shorter, so its counts are lower.".into()),
    ];
    let trace =
        |line: &Line<'a>| time.trace(numbers, line, &figure.y[line.y], |one| (one.cell.value.ok(), one.cell.range));
    let mut content = Content {
        baseline: None,
        x: Axis {
            least: Some(0.0),
            most: Some(end_ms / unit_ms),
            ..axis(format!("Time ({unit})"), Scale::Linear, Form::Plain)
        },
        y: figure.y.clone(),
        style: SeriesStyle::Line,
        traces: lines.iter().map(trace).collect(),
        statistic: format!("Buckets of {length}{}.{}", counting(&series), statistic(&lines, figure)),
        notes: notes.into_iter().flatten().collect(),
        warnings: Vec::new(),
    };
    content.warnings.extend(unfinished(&lines, figure));
    let has_stall = add_outages(&mut content, numbers, &lines, &time);
    if lines.iter().flat_map(|line| &line.buckets).any(|one| one.cell.value == Err(Gap::TooFewSamples)) {
        // Longer buckets would close the gaps, but erase the stall.
        let why = if has_stall { Some("some buckets have too few samples".into()) } else { gaps(&series) };
        content.warnings.extend(why.map(|why| format!("There are gaps, because {why}.")));
    }
    Ok(content)
}

/// Names the stretches that have no value because only a lower bound is known, as of a time that never ended.
fn unfinished(lines: &[Line], figure: &CustomFigure) -> Option<String> {
    let is_open = |one: &Bucket| one.cell.value == Err(Gap::Never);
    let mut stretches = Vec::new();
    for line in lines {
        for own in line.buckets.chunk_by(|one, next| is_open(one) == is_open(next)).filter(|own| is_open(&own[0])) {
            let [from, to] = [own[0].at_ms, own[own.len() - 1].to_ms].map(duration);
            let name = format!("{} {}", figure.y[line.y], line.subject.label(|_| true));
            stretches.push((open_ended(figure.y[line.y].metric()), format!("{} from {from} to {to}", name.trim_end())));
        }
    }
    let sentence = |note: String| {
        let own = Vec::from_iter(stretches.iter().filter(|one| one.0 == note).map(|one| one.1.clone()));
        format!("{note}: {}.", listed(&own))
    };
    distinct(stretches.iter().map(|one| one.0.as_str())).into_iter().map(sentence).reduce(|all, next| all + " " + &next)
}

fn buckets(numbers: &Numbers, series: &AllSeries, number: &Plotted, subject: &Subject, end_ms: f64) -> Vec<Bucket> {
    let query = number.within(subject.split).expect("only metrics have series");
    let all = &series[&query];
    let own = all[all.partition_point(|it| it.setting < subject.setting)..]
        .iter()
        .take_while(|it| it.setting == subject.setting);
    let mut own = Vec::from_iter(own.filter(|point| point.at_ms < end_ms).copied());
    own.sort_by(|one, other| one.at_ms.total_cmp(&other.at_ms));
    let bucket = |runs: &[SeriesPoint]| {
        let cell = SeriesPoint::cell(runs, &query.metric, numbers.rule);
        Bucket {
            at_ms: runs[0].at_ms,
            to_ms: runs[0].to_ms,
            cell: if let Source::Failures(_) = number.source { cell.complement() } else { cell },
            operations: runs.iter().map(|run| run.operations(&query.metric)).sum::<u64>() as f64 / runs.len() as f64,
        }
    };
    own.chunk_by(|one, next| one.at_ms == next.at_ms).map(bucket).collect()
}

/// The faults that all runs of a subject have, and whether some have others.
fn faults<'a>(numbers: &Numbers<'a>, subject: &Subject) -> (&'a [FaultSpan], bool) {
    match numbers.files {
        Files::Run(run) => (&run.values.shaded, false),
        Files::Sweep(sweep) => {
            let own = &sweep.values.settings[subject.setting];
            (&own.faults, own.has_other_faults)
        }
    }
}

/// In which bucket an operation counts.
fn counting(series: &AllSeries) -> &'static str {
    let of_clients = series.keys().map(|query| &query.metric).filter(|metric| metric.has_groups());
    let has = |at_end: bool| {
        of_clients.clone().any(|metric| matches!(metric, Metric::Throughput(_) | Metric::Goodput(_)) == at_end)
    };
    match (has(false), has(true)) {
        (true, true) => "; operations count at their arrival, but for throughput at their end",
        (true, false) => "; operations count at their arrival",
        (false, true) => "; operations count at their end",
        (false, false) => "",
    }
}

/// What the lines and bands of several seeds are.
fn statistic(lines: &[Line], figure: &CustomFigure) -> String {
    let of = |y: usize| {
        let all = lines.iter().filter(|line| line.y == y).flat_map(|line| &line.buckets);
        Some(match all.filter(|one| one.cell.range.is_some()).map(|one| one.cell.statistic).min()? {
            Statistic::Median => "medians",
            Statistic::Mean => "means",
            Statistic::Pooled => "pooled",
        })
    };
    let all = Vec::from_iter(figure.y.iter().enumerate().filter_map(|(y, number)| Some((of(y)?, number))));
    let words = match &distinct(all.iter().map(|(word, _)| *word))[..] {
        [] => return String::new(),
        [word] => word.clone(),
        _ => listed(&Vec::from_iter(all.iter().map(|(word, number)| format!("{word} for {number}")))),
    };
    format!(" Lines are {words}, and bands span the seeds.")
}

/// Adds the failures and the stalls behind each latency, as warnings and as further numbers. Returns whether clients stall.
fn add_outages<'a>(content: &mut Content<'a>, numbers: &Numbers, lines: &[Line<'a>], time: &TimeAxis) -> bool {
    let mut has_stall = false;
    for own in lines.chunk_by(|one, next| one.y == next.y) {
        let number = content.y[own[0].y].clone();
        let Some(class): Option<OpClass> = number.metric().and_then(|metric| metric.distribution()?.operations())
        else {
            continue;
        };
        let stretches = Vec::from_iter(own.iter().flat_map(|line| {
            let subject = line.subject.label(|_| true);
            outages::failures(&line.buckets)
                .into_iter()
                .map(move |when| format!("{subject} from {when}").trim().to_string())
        }));
        content.warnings.extend(
            stretches.first().map(|_| format!("No {number}, because failures reach it: {}.", listed(&stretches))),
        );
        if !numbers.series_have_failures() && numbers.files.has_failures() {
            content.warnings.push(format!(
                "These results do not say where operations failed, so {number} may show an outage as fast."
            ));
        }
        let mut add = |source: Source, shown_by: Metric, height: fn(&Bucket) -> Option<f64>| {
            let more = Plotted::new(source, number.narrow.clone());
            if content.y.iter().all(|y| *y != more && (y.metric(), &y.narrow) != (Some(&shown_by), &more.narrow)) {
                let trace =
                    |line| Trace { y: content.y.len(), ..time.trace(numbers, line, &more, |one| (height(one), None)) };
                content.traces.extend(own.iter().map(trace));
                content.y.push(more);
            }
        };
        if !stretches.is_empty() || own.iter().flat_map(|line| &line.buckets).any(|one| one.cell.failed >= FAILED_MIN) {
            add(Source::Failures(class), class.success(), |one| (one.operations > 0.0).then_some(one.cell.failed));
        }
        let stalls = |line: &Line| outages::has_stall(&line.buckets, numbers.parts.duration.as_ms());
        if numbers.parts.has_closed_clients && own.iter().any(stalls) {
            add(Source::Metric(class.count()), class.count(), |one| Some(one.operations));
            has_stall = true;
        }
    }
    content.warnings.extend(has_stall.then(|| STALL.into()));
    has_stall
}

impl TimeAxis {
    /// A point lies in the middle of its bucket, or at the end if the metric is a state at that time.
    fn trace<'a>(
        &self,
        numbers: &Numbers,
        line: &Line<'a>,
        number: &Plotted,
        height: impl Fn(&Bucket) -> (Option<f64>, Option<(f64, f64)>),
    ) -> Trace<'a> {
        let is_state = number.metric().is_some_and(|metric| metric.kind() == Kind::Level(LevelStat::End));
        let is_step = !is_state && line.buckets.len() <= STEPS_MAX;
        let point = |one: &Bucket| {
            let (y, band) = height(one);
            Point {
                x: if is_state { one.to_ms } else { one.at_ms.midpoint(one.to_ms) } / self.unit_ms,
                x_interval: is_step.then(|| (one.at_ms / self.unit_ms, one.to_ms / self.unit_ms)),
                y: y.unwrap_or(f64::NAN),
                y_interval: y.and(band),
                setting: Some(line.subject.setting as u64),
                ..Point::default()
            }
        };
        let shade = |fault: &FaultSpan| {
            let [from, to] = [fault.from_ns, fault.to_ns].map(|ns| (ns as f64 / 1e6).min(self.end_ms));
            (from < self.end_ms).then(|| Shade {
                from: from / self.unit_ms,
                to: to / self.unit_ms,
                label: fault.step.clone(),
            })
        };
        let shades = faults(numbers, line.subject).0.iter().filter_map(shade).collect();
        Trace { y: line.y, subject: line.subject, points: line.buckets.iter().map(point).collect(), shades }
    }
}
