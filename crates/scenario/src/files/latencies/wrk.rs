//! Parses wrk and wrk2 reports: `99.000%   19.10ms` below `Latency Distribution`. They cover responses of any status.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::quantity::{Dimension, ParseContext};
use dynamo_sim_data::text::contains;

use super::USABLE_QUANTILES;
use super::report::{Report, parse_count};

/// The shortest timeout that wrk2 accepts.
const MIN_TIMEOUT_NS: f64 = 1e9;

/// Parses a report, or returns `None` if the text is not from wrk or wrk2.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Thread Stats") && !contains(text, "Latency Distribution (HdrHistogram") {
        return Ok(None);
    }
    let mut section = None;
    let mut total = None;
    let mut error_responses = 0;
    let mut socket_errors = 0_u64;
    let mut connections = None;
    let mut mean = None;
    let mut slowest = None;
    let mut duration = None;
    let is_wrk2 = contains(text, "HdrHistogram");
    let mut timeouts_or_idle = 0;
    let report = Report::from_lines(text, |report, line, words| {
        match (words, section.take()) {
            (["Latency", "Distribution", title @ ..], _) => {
                section = Some(if title.contains(&"Uncorrected") { "uncorrected" } else { "recorded" });
            }
            ([rank, value @ ..], Some(name)) if rank.ends_with('%') => {
                section = Some(name);
                report.add_statistic(name, (rank.trim_end_matches('%'), &expand_minutes(&value.join(" "))), line)?;
            }
            ([rank, _], None) if rank.ends_with('%') => report.unparsed_lines.push(line),
            ([_, "threads", "and", number, "connections"], _) => connections = Some(parse_count(number)? as f64),
            (["Latency", average, _, max, _], _) => (mean, slowest) = (parse_ns(average), parse_ns(max)),
            ([requests, "requests", "in", time, ..], _) => {
                total = Some(parse_count(requests)?);
                duration = parse_ns(time.trim_end_matches(','));
            }
            (["Non-2xx", .., responses], _) => {
                error_responses = parse_count(responses)?;
            }
            (["Socket", "errors:", errors @ ..], _) => {
                for pair in errors.as_chunks::<2>().0 {
                    let number = parse_count(pair[1].trim_end_matches(','))?;
                    match pair[0] {
                        "timeout" if is_wrk2 => {
                            timeouts_or_idle = number;
                            continue;
                        }
                        // A connection that was never established carried no request.
                        "connect" => {}
                        _ => socket_errors = socket_errors.saturating_add(number),
                    }
                    if number > 0 {
                        report.error_lines.push(line);
                    }
                }
            }
            (["Requests/sec:", _], _) => report.load_line = Some(line),
            _ => {}
        }
        Ok(())
    })?;
    if report.operations.is_empty() {
        return Err(InputError::new("this wrk report has no percentiles").hint("run wrk with --latency").into());
    }
    let fraction = |number: u64| total.map_or(0.0, |total| number as f64 / total.max(1) as f64).min(1.0);
    let mut report = report.with_requests(total, fraction(socket_errors));
    if error_responses > 0 {
        report.warn_possible_failures(
            fraction(error_responses),
            "wrk does not distinguish errors from 404 responses, and includes both in its latencies",
        );
    }
    if timeouts_or_idle > 0 {
        report.warn_possible_failures(
            fraction(timeouts_or_idle),
            "wrk2 does not distinguish timeouts from idle connections",
        );
    }

    let connection_time = connections.zip(duration).map(|(connections, duration)| connections * duration);
    let timed_out = if slowest < Some(MIN_TIMEOUT_NS) { 0 } else { timeouts_or_idle };
    let possible_failures = error_responses.saturating_add(timed_out);
    for (name, series) in &mut report.operations {
        // While a failing request stalls a connection, both tools also record high latencies for the requests that it
        // holds up. If those are enough to reach a percentile, the highest percentile is nearly the length of a stall.
        // Use that length to estimate the fraction of connection time that was spent in stalls.
        let stall =
            series.quantiles.iter().filter(|row| USABLE_QUANTILES.contains(&row.fraction)).map(|row| row.value.0).max();
        let delayed = connection_time.map_or(0.0, |time| possible_failures as f64 * stall.unwrap_or(0) as f64 / time);
        series.possible_failure_rate = delayed.max(fraction(possible_failures)).min(1.0);
        if name == "recorded" {
            series.mean = mean.map(|ns| Span(ns as u64));
        }
        // Each connection carries one request at a time, so real latencies cannot add up to more than connections ×
        // duration (Little's law). If they do, wrk has added samples for requests that it never sent. This does not
        // apply to wrk2, which times each request from when it was due to be sent.
        if let (Some(mean), Some(total), Some(time)) = (mean, total, connection_time) {
            series.has_synthetic_samples = !is_wrk2 && mean * total as f64 > 1.05 * time;
        }
    }
    Ok(Some(report))
}

/// Expands the unit `m`, which means minutes in wrk, to `min`.
fn expand_minutes(time: &str) -> String {
    time.strip_suffix('m').map_or(time.into(), |minutes| format!("{minutes}min"))
}

fn parse_ns(time: &str) -> Option<f64> {
    Dimension::Time.parse(&expand_minutes(time), ParseContext::default()).ok().map(|ns| ns.to_f64())
}
