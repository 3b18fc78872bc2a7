//! The reports of wrk and wrk2: `99.000%   19.10ms` below `Latency Distribution`. They cover responses of any status.

use super::USABLE;
use super::report::{Report, count};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::{Dimension, ParseContext};
use crate::scenario::text::contains;

/// The shortest timeout that wrk2 takes.
const TIMEOUT_MIN_NS: f64 = 1e9;

/// `None` if the text is of neither.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Thread Stats") && !contains(text, "Latency Distribution (HdrHistogram") {
        return Ok(None);
    }
    let mut section = None;
    let mut all = None;
    let mut refused = 0;
    let mut broken = 0_u64;
    let mut connections = None;
    let mut mean = None;
    let mut slowest = None;
    let mut duration = None;
    let is_wrk2 = contains(text, "HdrHistogram");
    let mut idle = 0;
    let report = Report::of_lines(text, |report, line, words| {
        match (words, section.take()) {
            (["Latency", "Distribution", title @ ..], _) => {
                section = Some(if title.contains(&"Uncorrected") { "uncorrected" } else { "recorded" });
            }
            ([rank, value @ ..], Some(name)) if rank.ends_with('%') => {
                section = Some(name);
                report.timed_quantile(name, (rank.trim_end_matches('%'), &with_minutes(&value.join(" "))), line)?;
            }
            ([rank, _], None) if rank.ends_with('%') => report.unread.push(line),
            ([_, "threads", "and", number, "connections"], _) => connections = Some(count(number)? as f64),
            (["Latency", average, _, max, _], _) => (mean, slowest) = (nanoseconds(average), nanoseconds(max)),
            ([requests, "requests", "in", time, ..], _) => {
                all = Some(count(requests)?);
                duration = nanoseconds(time.trim_end_matches(','));
            }
            (["Non-2xx", .., responses], _) => {
                refused = count(responses)?;
            }
            (["Socket", "errors:", errors @ ..], _) => {
                for pair in errors.chunks_exact(2) {
                    let number = count(pair[1].trim_end_matches(','))?;
                    match pair[0] {
                        "timeout" if is_wrk2 => {
                            idle = number;
                            continue;
                        }
                        // A connection that was never made has had no request.
                        "connect" => {}
                        _ => broken = broken.saturating_add(number),
                    }
                    if number > 0 {
                        report.errors.push(line);
                    }
                }
            }
            (["Requests/sec:", _], _) => report.load = Some(line),
            _ => {}
        }
        Ok(())
    })?;
    if report.operations.is_empty() {
        return Err(InputError::new("this report of wrk has no percentiles").hint("run it with --latency").into());
    }
    let share = |number: u64| all.map_or(0.0, |all| number as f64 / all.max(1) as f64).min(1.0);
    let mut report = report.with_requests(all, share(broken));
    if refused > 0 {
        report.doubt(share(refused), "wrk does not tell errors from the status 404, and times both");
    }
    if idle > 0 {
        report.doubt(share(idle), "wrk2 does not tell timeouts from idle connections");
    }

    let time_of_connections = connections.zip(duration).map(|(connections, duration)| connections * duration);
    let timed_out = if slowest < Some(TIMEOUT_MIN_NS) { 0 } else { idle };
    let suspects = refused.saturating_add(timed_out);
    for (name, cells) in &mut report.operations {
        // Both tools also count the requests that a slow one has held up. If those reach a percentile, the highest
        // percentile is nearly the length of their stall.
        let stall = cells.quantiles.iter().filter(|row| USABLE.contains(&row.fraction)).map(|row| row.value.0).max();
        let held_up = time_of_connections.map_or(0.0, |time| suspects as f64 * stall.unwrap_or(0) as f64 / time);
        cells.possible_failure_rate = held_up.max(share(suspects)).min(1.0);
        if name == "recorded" {
            cells.mean = mean.map(|ns| Span(ns as u64));
        }
        // By Little's law, the requests that wrk has sent cannot take more time than its connections had. Those of wrk2
        // can, since it times each from when it was due.
        if let (Some(mean), Some(all), Some(time)) = (mean, all, time_of_connections) {
            cells.has_synthetic_samples = !is_wrk2 && mean * all as f64 > 1.05 * time;
        }
    }
    Ok(Some(report))
}

/// In wrk, `m` is a minute.
fn with_minutes(time: &str) -> String {
    time.strip_suffix('m').map_or(time.into(), |minutes| format!("{minutes}min"))
}

fn nanoseconds(time: &str) -> Option<f64> {
    Dimension::Time.parse(&with_minutes(time), ParseContext::default()).ok().map(|ns| ns.to_f64())
}
