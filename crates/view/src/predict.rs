//! Formats a prediction beside the simulated values, as text, JSON and CSV. The "ladder" is a series of simulations,
//! each of which adds one more of the mechanisms that the model omits.

use std::fmt::Write;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{
    After, Estimate, Metric, MetricOp, Question, Stat, Unit, VisibilityQuantile, decimal, humanize, plain,
};
use dynamo_sim_data::{to_csv, to_strings};
use dynamo_sim_results::summary::number;
use dynamo_sim_scenario::sweep::disambiguate_name;
use dynamo_sim_search::predict::{Numbers, PredictionOptions, Row};
use serde_json::{Value as Json, json};

use super::numbers::percentile_from_digits;
use super::terminal::{self, DIM, RESET, Title, new_table, render_table, write_paragraph};

/// Returns the four metrics shown for each step of the ladder.
fn headline_metrics() -> [Metric; 4] {
    let p999 = |op| Metric::Latency(op, Stat::P999);
    [
        Metric::FreshAt(After(Span::ZERO)),
        Metric::Visibility(VisibilityQuantile::P99),
        p999(MetricOp::Get),
        p999(MetricOp::Put),
    ]
}

/// Formats the name of a row: its setting, client group, and quorums such as `n=3 r=1 w=2`.
fn row_name(row: &Row) -> String {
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

fn metric_label(metric: &Metric) -> String {
    match metric {
        Metric::FreshAt(After(Span::ZERO)) => "fresh at 0ms".into(),
        Metric::FreshAt(After(after)) => format!("fresh at {after}"),
        Metric::Visibility(q) => format!("{} % fresh after, ms", percentile_from_digits(&q.word()[1..])),
        Metric::Latency(op, stat) => format!("{}, ms", latency_name(*op, *stat)),
        other => other.to_string(),
    }
}

/// Returns the name of a latency statistic, such as `get P99.9`.
fn latency_name(op: MetricOp, stat: Stat) -> String {
    let name = stat.word();
    format!("{} P{}", op.word(), name.strip_prefix('p').map_or(name.into(), percentile_from_digits))
}

/// Formats a value with a precision suited to its unit and magnitude.
fn format_value(value: f64, unit: Unit) -> String {
    let places = match (unit, value.abs()) {
        _ if !value.is_finite() => return if value.is_nan() { "–".into() } else { "∞".into() },
        (Unit::Fraction, _) => 5,
        (_, size) if size < 10.0 => 3,
        (_, size) if size < 100.0 => 2,
        _ => 1,
    };
    format!("{value:.places$}")
}

fn format_estimate(estimate: Option<Estimate>, unit: Unit) -> String {
    estimate.map_or("–".into(), |estimate| format_value(estimate.value, unit))
}

/// Formats the error of an estimate with two significant digits.
fn format_error(estimate: Option<Estimate>) -> String {
    let Some(error) = estimate.map(|estimate| estimate.error).filter(|error| error.is_finite()) else {
        return String::new();
    };
    let places = [10.0, 1.0, 0.1, 0.01, 0.001, 0.0001].iter().position(|threshold| error >= *threshold).unwrap_or(6);
    plain(format!("{error:.places$}").parse().unwrap_or(error))
}

fn format_difference(from: Option<Estimate>, to: Option<Estimate>, unit: Unit) -> String {
    match from.zip(to) {
        // The guard excludes `inf - inf` and missing values.
        Some((from, to)) if (to.value - from.value).is_finite() => {
            let text = format_value(to.value - from.value, unit);
            let is_zero = text.chars().all(|c| matches!(c, '0' | '.' | '-'));
            match text.strip_prefix('-') {
                _ if is_zero => "0".into(),
                Some(_) => text,
                None => format!("+{text}"),
            }
        }
        _ => "–".into(),
    }
}

/// Formats the prediction for the terminal.
pub fn text(title: &Title<'_>, rows: &[Row], options: &PredictionOptions) -> String {
    let mut out = String::new();
    terminal::write_title(&mut out, title);
    let description = format!(
        "WARS model, {}, seed {}; ± is one standard error",
        humanize::pluralize(options.trials, "trial"),
        options.seed
    );
    write_paragraph(&mut out, "", 0, &description, title.width, DIM);
    for (index, row) in rows.iter().enumerate() {
        let _ = writeln!(out, "\n{}{}{RESET}", terminal::BOLD, row_name(row));
        write_estimates(&mut out, row, options);
        // Settings that differ only in R and W have the same table.
        if !row.all.is_empty() && !rows[..index].iter().any(|other| other.all == row.all) {
            write_quorum_table(&mut out, row, options);
        }
        write_ladder(&mut out, row, options);
        terminal::write_notices(&mut out, "", row.notes.iter(), title.width);
    }
    if rows.iter().any(|row| row.predicted.is_some() && row.ladder.is_empty()) {
        let is_simulated = rows.iter().any(|row| row.simulated.is_some());
        let option = if is_simulated { "`--ladder`" } else { "`--ladder`, without `--no-simulation`," };
        let omissions = format!(
            "The model has only the delays between nodes. A simulation adds the clients' own hop, disks, queues, \
             timeouts, faults and repair; {option} shows what each changes."
        );
        out.push('\n');
        write_paragraph(&mut out, "", 0, &omissions, title.width, "");
    }
    terminal::write_notices(&mut out, "\n", title.notices.iter(), title.width);
    out
}

fn write_estimates(out: &mut String, row: &Row, options: &PredictionOptions) {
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
    let mut rows = new_table(&header.iter().map(ToString::to_string).collect::<Vec<_>>());
    for (index, metric) in options.metrics.iter().enumerate() {
        let unit = metric.unit();
        let predicted = row.predicted.as_ref().and_then(|numbers| numbers[index]);
        let mut cells = vec![metric_label(metric), format_estimate(predicted, unit), format_error(predicted)];
        if let Some(simulated) = &row.simulated {
            let simulated = simulated[index];
            cells.push(format_estimate(simulated, unit));
            if has_errors {
                cells.push(format_error(simulated));
            }
            cells.push(format_difference(predicted, simulated, unit));
        }
        rows.add_row(cells);
    }
    out.push_str(&render_table(&mut rows, 1));
}

fn write_quorum_table(out: &mut String, row: &Row, options: &PredictionOptions) {
    let columns: Vec<usize> = (0..options.metrics.len())
        .filter(|&index| {
            matches!(
                options.metrics[index],
                Metric::FreshAt(After(Span::ZERO))
                    | Metric::Visibility(VisibilityQuantile::P99 | VisibilityQuantile::P999)
                    | Metric::Latency(_, Stat::P50 | Stat::P999)
            )
        })
        .collect();
    let _ =
        writeln!(out, "\n  {DIM}all combinations of R and W for N = {}, from the same trials{RESET}", row.question.n);
    let names = columns.iter().map(|&index| match &options.metrics[index] {
        Metric::Visibility(q) => format!("{} % after", percentile_from_digits(&q.word()[1..])),
        Metric::Latency(op, stat) => latency_name(*op, *stat),
        metric => metric_label(metric),
    });
    let header: Vec<String> = ["r".to_string(), "w".to_string()].into_iter().chain(names).collect();
    let mut rows = new_table(&header);
    for (r, w, numbers) in &row.all {
        let cells = columns.iter().map(|&index| format_estimate(numbers[index], options.metrics[index].unit()));
        rows.add_row([r.to_string(), w.to_string()].into_iter().chain(cells).collect::<Vec<_>>());
    }
    out.push_str(&render_table(&mut rows, 0));
}

/// Returns the display name of a step of the ladder. JSON and CSV keep the raw names, which programs rely on.
fn mechanism_label(mechanism: &str) -> &str {
    match mechanism {
        "its conditions" => "model, simulated",
        "+ loss, order, pipes" => "+ loss, order, bandwidth",
        other => other,
    }
}

fn write_ladder(out: &mut String, row: &Row, options: &PredictionOptions) {
    let (Some(model), Some(last_step)) = (&row.predicted, row.ladder.last()) else { return };
    let columns: Vec<usize> = headline_metrics()
        .iter()
        .filter_map(|metric| options.metrics.iter().position(|other| other == metric))
        .collect();
    let header = ["", "fresh", "", "99 %", "", "get P99.9", "", "put P99.9", ""];
    let mut rows = new_table(&header.map(String::from));
    let mut add_row = |name: &str, numbers: &Numbers, previous: Option<&Numbers>| {
        let mut cells = vec![name.to_string()];
        for &index in &columns {
            let unit = options.metrics[index].unit();
            cells.push(format_estimate(numbers[index], unit));
            cells.push(
                previous.map_or(String::new(), |previous| format_difference(previous[index], numbers[index], unit)),
            );
        }
        rows.add_row(cells);
    };
    add_row("model", model, None);
    let mut previous = model;
    for (mechanism, numbers) in &row.ladder {
        add_row(mechanism_label(mechanism), numbers, Some(previous));
        previous = numbers;
    }
    add_row("total", &last_step.1, Some(model));
    let _ = writeln!(
        out,
        "\n  {DIM}each row adds one simulated mechanism to the row above{RESET}\n  {DIM}columns: fraction of fresh \
         reads right after a write, time until 99 % are fresh, latencies (ms){RESET}"
    );
    out.push_str(&render_table(&mut rows, 1));
}

/// Formats the prediction as JSON.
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
        let all_quorums =
            row.all.iter().map(|(r, w, predicted)| json!({ "r": r, "w": w, "predicted": numbers(predicted) }));
        let ladder = row
            .ladder
            .iter()
            .map(|(mechanism, simulated)| json!({ "adds": mechanism, "simulated": numbers(simulated) }));
        json!({
            "setting": row.setting, "values": values, "client": row.client, "n": n, "r": r, "w": w,
            "predicted": row.predicted.as_ref().map(numbers), "simulated": row.simulated.as_ref().map(numbers),
            "all": all_quorums.collect::<Vec<_>>(), "ladder": ladder.collect::<Vec<_>>(), "notes": row.notes,
        })
    });
    json!({
        "format": 1, "scenario": name, "trials": options.trials, "seed": options.seed,
        "settings": settings.collect::<Vec<_>>(), "notices": notices,
    })
}

/// Formats the prediction as CSV, with one value per row.
pub fn csv(axes: &[String], rows: &[Row], options: &PredictionOptions) -> Vec<u8> {
    let fixed_columns = ["client", "n", "r", "w", "source", "metric", "value", "error"];
    // An axis that has the name of a fixed column is renamed, as in the tables of a sweep.
    let is_taken = |name: &str| fixed_columns.contains(&name) || axes.iter().any(|axis| axis == name);
    let columns = axes.iter().map(|axis| {
        if fixed_columns.contains(&axis.as_str()) { disambiguate_name(axis, is_taken) } else { axis.clone() }
    });
    let mut lines = vec![[to_strings(&["setting"]), columns.collect(), to_strings(&fixed_columns)].concat()];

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
    to_csv(lines)
}

/// Returns all sets of values in a row, each with its R and W and the name of its source.
fn numbers_by_source(row: &Row) -> Vec<([usize; 2], &str, &Numbers)> {
    let configured = [row.question.r, row.question.w].map(usize::from);
    let mut sources = Vec::new();
    if let Some(numbers) = &row.predicted {
        sources.push((configured, "predicted", numbers));
    }
    for (r, w, numbers) in &row.all {
        if [*r, *w] != configured {
            sources.push(([*r, *w], "predicted", numbers));
        }
    }
    if let Some(numbers) = &row.simulated {
        sources.push((configured, "simulated", numbers));
    }
    for (step, numbers) in &row.ladder {
        sources.push((configured, step, numbers));
    }
    sources
}
