//! Formats a prediction beside the simulated values, as text, JSON and CSV. The "ladder" adds the mechanisms that the
//! model omits, one by one.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use super::numbers::percentile_from_digits;
use super::terminal::{self, DIM, RESET, Title, align, paragraph, table};
use crate::campaign::predict::{Numbers, PredictionOptions, Row};
use crate::kernel::time::Span;
use crate::measure::Metric;
use crate::measure::humanize;
use crate::measure::metrics::{After, MetricOp, Stat, Unit, VisibilityQuantile};
use crate::measure::models::scene::Question;
use crate::measure::models::wars::Estimate;
use crate::measure::number::{decimal, plain};
use crate::results::summary::of_run::number;
use crate::results::tables::{self, texts};
use crate::scenario::sweep::renamed;

/// The four metrics that are shown for each step of the ladder.
fn headlines() -> [Metric; 4] {
    let p999 = |op| Metric::Latency(op, Stat::P999);
    [
        Metric::FreshAt(After(Span::ZERO)),
        Metric::Visibility(VisibilityQuantile::P99),
        p999(MetricOp::Get),
        p999(MetricOp::Put),
    ]
}

/// The name of a row: its setting and client group, and `n=3 r=1 w=2`.
fn name(row: &Row) -> String {
    let mut parts: Vec<String> = row.values.iter().map(|(axis, value)| format!("{axis}={value}")).collect();
    parts.extend(row.client.iter().map(|client| format!("client {client}")));
    let Question { n, r, w, .. } = row.question;
    // N, R or W is omitted if an axis of the sweep already names it.
    for (name, value) in [("n", n), ("r", r), ("w", w)] {
        let part = format!("{name}={value}");
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    parts.join("  ")
}

/// The human-readable name of a metric.
fn metric_label(metric: &Metric) -> String {
    match metric {
        Metric::FreshAt(After(Span::ZERO)) => "fresh at 0ms".into(),
        Metric::FreshAt(After(after)) => format!("fresh at {after}"),
        Metric::Visibility(q) => format!("{} % fresh after, ms", percentile_from_digits(&q.word()[1..])),
        Metric::Latency(op, stat) => format!("{}, ms", latency_name(*op, *stat)),
        other => other.to_string(),
    }
}

/// The name of a latency statistic, such as `get P99.9`.
fn latency_name(op: MetricOp, stat: Stat) -> String {
    let word = stat.word();
    format!("{} P{}", op.word(), word.strip_prefix('p').map_or(word.into(), percentile_from_digits))
}

/// A number with as many digits as a reader needs.
fn digits(value: f64, unit: Unit) -> String {
    let places = match (unit, value.abs()) {
        _ if !value.is_finite() => return if value.is_nan() { "–".into() } else { "∞".into() },
        (Unit::Fraction, _) => 5,
        (_, size) if size < 10.0 => 3,
        (_, size) if size < 100.0 => 2,
        _ => 1,
    };
    format!("{value:.places$}")
}

fn value(estimate: Option<Estimate>, unit: Unit) -> String {
    estimate.map_or("–".into(), |estimate| digits(estimate.value, unit))
}

/// Formats the error of an estimate with two significant digits.
fn error(estimate: Option<Estimate>) -> String {
    let Some(error) = estimate.map(|estimate| estimate.error).filter(|error| error.is_finite()) else {
        return String::new();
    };
    let places = [10.0, 1.0, 0.1, 0.01, 0.001, 0.0001].iter().position(|least| error >= *least).unwrap_or(6);
    plain(format!("{error:.places$}").parse().unwrap_or(error))
}

fn difference(from: Option<Estimate>, to: Option<Estimate>, unit: Unit) -> String {
    match from.zip(to) {
        // The guard excludes `inf - inf` and missing values.
        Some((from, to)) if (to.value - from.value).is_finite() => {
            let text = digits(to.value - from.value, unit);
            let is_nothing = text.chars().all(|c| matches!(c, '0' | '.' | '-'));
            match text.strip_prefix('-') {
                _ if is_nothing => "0".into(),
                Some(_) => text,
                None => format!("+{text}"),
            }
        }
        _ => "–".into(),
    }
}

/// The prediction as text for a terminal.
pub fn text(title: &Title<'_>, rows: &[Row], options: &PredictionOptions) -> String {
    let mut out = String::new();
    terminal::head(&mut out, title);
    let about = format!(
        "WARS model, {}, seed {}; ± is one standard error",
        humanize::pluralize(options.trials, "trial"),
        options.seed
    );
    paragraph(&mut out, "", 0, &about, title.width, DIM);
    for (number, row) in rows.iter().enumerate() {
        let _ = writeln!(out, "\n{}{}{RESET}", terminal::BOLD, name(row));
        numbers(&mut out, row, options);
        // Settings that differ in R and W only have the same table.
        if !row.all.is_empty() && !rows[..number].iter().any(|other| other.all == row.all) {
            all_quorums_table(&mut out, row, options);
        }
        ladder(&mut out, row, options);
        terminal::notices(&mut out, "", row.notes.iter(), title.width);
    }
    terminal::notices(&mut out, "\n", title.notices.iter(), title.width);
    out
}

fn numbers(out: &mut String, row: &Row, options: &PredictionOptions) {
    if row.predicted.is_none() && row.simulated.is_none() {
        return;
    }
    let has_errors = row.simulated.iter().flatten().flatten().any(|estimate| estimate.error.is_finite());
    let mut header = vec!["", "predicted", "±"];
    if row.simulated.is_some() {
        header.push("simulated");
        if has_errors {
            header.push("±");
        }
        header.push("difference");
    }
    let mut rows = table(&header.iter().map(ToString::to_string).collect::<Vec<_>>());
    for (at, metric) in options.metrics.iter().enumerate() {
        let unit = metric.unit();
        let predicted = row.predicted.as_ref().and_then(|numbers| numbers[at]);
        let mut cells = vec![metric_label(metric), value(predicted, unit), error(predicted)];
        if let Some(simulated) = &row.simulated {
            let simulated = simulated[at];
            cells.push(value(simulated, unit));
            if has_errors {
                cells.push(error(simulated));
            }
            cells.push(difference(predicted, simulated, unit));
        }
        rows.add_row(cells);
    }
    out.push_str(&align(&mut rows, 1));
}

fn all_quorums_table(out: &mut String, row: &Row, options: &PredictionOptions) {
    let columns: Vec<usize> = (0..options.metrics.len())
        .filter(|&at| {
            matches!(
                options.metrics[at],
                Metric::FreshAt(After(Span::ZERO))
                    | Metric::Visibility(VisibilityQuantile::P99 | VisibilityQuantile::P999)
                    | Metric::Latency(_, Stat::P50 | Stat::P999)
            )
        })
        .collect();
    let _ = writeln!(out, "\n  {DIM}every R and W for N = {}, from the same trials{RESET}", row.question.n);
    let names = columns.iter().map(|&at| match &options.metrics[at] {
        Metric::Visibility(q) => format!("{} % after", percentile_from_digits(&q.word()[1..])),
        Metric::Latency(op, stat) => latency_name(*op, *stat),
        metric => metric_label(metric),
    });
    let header: Vec<String> = ["r".to_string(), "w".to_string()].into_iter().chain(names).collect();
    let mut rows = table(&header);
    for (r, w, numbers) in &row.all {
        let cells = columns.iter().map(|&at| value(numbers[at], options.metrics[at].unit()));
        rows.add_row([r.to_string(), w.to_string()].into_iter().chain(cells).collect::<Vec<_>>());
    }
    out.push_str(&align(&mut rows, 0));
}

/// The human-readable name of a step of the ladder. JSON and CSV keep the raw names, which programs rely on.
fn rung_name(brings: &str) -> &str {
    match brings {
        "its conditions" => "model, simulated",
        "+ loss, order, pipes" => "+ loss, order, bandwidth",
        other => other,
    }
}

fn ladder(out: &mut String, row: &Row, options: &PredictionOptions) {
    let (Some(model), Some(top)) = (&row.predicted, row.ladder.last()) else { return };
    let columns: Vec<usize> =
        headlines().iter().filter_map(|metric| options.metrics.iter().position(|other| other == metric)).collect();
    let header = ["", "fresh", "", "99 %", "", "get P99.9", "", "put P99.9", ""];
    let mut rows = table(&header.map(String::from));
    let mut line = |name: &str, numbers: &Numbers, before: Option<&Numbers>| {
        let mut cells = vec![name.to_string()];
        for &at in &columns {
            let unit = options.metrics[at].unit();
            cells.push(value(numbers[at], unit));
            cells.push(before.map_or(String::new(), |before| difference(before[at], numbers[at], unit)));
        }
        rows.add_row(cells);
    };
    line("model", model, None);
    let mut before = model;
    for (brings, numbers) in &row.ladder {
        line(rung_name(brings), numbers, Some(before));
        before = numbers;
    }
    line("total", &top.1, Some(model));
    let _ = writeln!(
        out,
        "\n  {DIM}one effect per line: share of reads fresh at 0ms, time until 99 % are fresh, latencies (ms){RESET}"
    );
    out.push_str(&align(&mut rows, 1));
}

/// The prediction as JSON.
pub fn json(name: &str, rows: &[Row], options: &PredictionOptions, notices: &[String]) -> Json {
    let numbers = |numbers: &Numbers| -> Json {
        let pairs = options.metrics.iter().zip(numbers).filter_map(|(metric, estimate)| {
            let estimate = (*estimate)?;
            Some((
                metric.column(),
                json!({ "value": number(estimate.value, Unit::Ms), "error": number(estimate.error, Unit::Ms) }),
            ))
        });
        pairs.collect()
    };
    let settings = rows.iter().map(|row| {
        let values: Json = row.values.iter().cloned().collect();
        let Question { n, r, w, .. } = row.question;
        let all = row.all.iter().map(|(r, w, predicted)| json!({ "r": r, "w": w, "predicted": numbers(predicted) }));
        let ladder =
            row.ladder.iter().map(|(brings, simulated)| json!({ "adds": brings, "simulated": numbers(simulated) }));
        json!({
            "setting": row.setting, "values": values, "client": row.client, "n": n, "r": r, "w": w,
            "predicted": row.predicted.as_ref().map(numbers), "simulated": row.simulated.as_ref().map(numbers),
            "all": all.collect::<Vec<_>>(), "ladder": ladder.collect::<Vec<_>>(), "notes": row.notes,
        })
    });
    json!({
        "format": 1, "scenario": name, "trials": options.trials, "seed": options.seed,
        "settings": settings.collect::<Vec<_>>(), "notices": notices,
    })
}

/// The prediction as CSV, with one number in each row.
pub fn csv(axes: &[String], rows: &[Row], options: &PredictionOptions) -> Vec<u8> {
    let head = ["client", "n", "r", "w", "source", "metric", "value", "error"];
    // An axis that has the name of a fixed column is renamed, as in the tables of a sweep.
    let is_taken = |name: &str| head.contains(&name) || axes.iter().any(|axis| axis == name);
    let columns =
        axes.iter().map(|axis| if head.contains(&axis.as_str()) { renamed(axis, is_taken) } else { axis.clone() });
    let mut lines = vec![[texts(&["setting"]), columns.collect(), texts(&head)].concat()];

    for row in rows {
        for ([r, w], source, numbers) in numbers_by_source(row) {
            for (metric, estimate) in options.metrics.iter().zip(numbers) {
                let Some(estimate) = estimate else { continue };
                let mut record = vec![row.setting.to_string()];
                record.extend(row.values.iter().map(|(_, value)| value.clone()));
                record.push(row.client.clone().unwrap_or_default());
                record.extend([usize::from(row.question.n), r, w].map(|number| number.to_string()));
                record.extend([source.to_string(), metric.column()]);
                record.extend([estimate.value, estimate.error].map(decimal));
                lines.push(record);
            }
        }
    }
    tables::csv(lines)
}

/// All numbers of a row, each with its R and W and the name of its source.
fn numbers_by_source(row: &Row) -> Vec<([usize; 2], &str, &Numbers)> {
    let asked = [row.question.r, row.question.w].map(usize::from);
    let mut sources = Vec::new();
    if let Some(numbers) = &row.predicted {
        sources.push((asked, "predicted", numbers));
    }
    for (r, w, numbers) in &row.all {
        if [*r, *w] != asked {
            sources.push(([*r, *w], "predicted", numbers));
        }
    }
    if let Some(numbers) = &row.simulated {
        sources.push((asked, "simulated", numbers));
    }
    for (step, numbers) in &row.ladder {
        sources.push((asked, step, numbers));
    }
    sources
}
