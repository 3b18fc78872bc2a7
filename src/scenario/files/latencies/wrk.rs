//! The reports of wrk and wrk2: `99.000%   19.10ms` below `Latency Distribution`. They cover responses of any status.

use super::report::{Report, count};
use crate::scenario::files::FileErrors;
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::{Context, Dimension};
use crate::scenario::text::contains;

/// `None` if the text is of neither.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Thread Stats") && !contains(text, "Latency Distribution (HdrHistogram") {
        return Ok(None);
    }
    let (mut section, mut all, mut refused, mut broken) = (None, None, 0, 0_u64);
    let (mut connections, mut mean, mut slowest, mut duration) = (None, None, None, None);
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
                (all, duration) = (Some(count(requests)?), nanoseconds(time.trim_end_matches(',')))
            }
            (["Non-2xx", .., responses], _) => {
                refused = count(responses)?;
                report.errors.push(line);
            }
            (["Socket", "errors:", errors @ ..], _) => {
                // A connection that was never made has had no request.
                for pair in errors.chunks_exact(2).filter(|pair| pair[0] != "connect") {
                    broken = broken.saturating_add(count(pair[1].trim_end_matches(','))?);
                }
                report.errors.push(line);
            }
            (["Requests/sec:", _], _) => report.load = Some(line),
            _ => {}
        }
        Ok(())
    })?;
    if report.operations.is_empty() {
        return Err(InputError::new("this report of wrk has no percentiles").hint("run it with --latency").into());
    }
    let failed = all.map_or(0.0, |all| (refused as f64 + broken as f64) / all.max(1) as f64).min(1.0);
    let mut report = report.with_requests(all, failed);
    let time_of_connections = || Some(connections? * duration?);
    // Both tools also count the requests that a slow one has held up.
    let held_up = || Some((refused as f64 * slowest? / time_of_connections()?).min(1.0));
    // By Little's law, the requests that wrk has sent cannot take more time than its connections had. Those of wrk2 can,
    // since it times each from when it was due.
    let is_padded = || Some(mean? * all? as f64 > 1.05 * time_of_connections()? && !contains(text, "HdrHistogram"));
    for (_, cells) in &mut report.operations {
        (cells.held_up, cells.has_synthetic_samples) = (held_up().unwrap_or(0.0), is_padded().unwrap_or(false));
    }
    Ok(Some(report))
}

/// In wrk, `m` is a minute.
fn with_minutes(time: &str) -> String {
    time.strip_suffix('m').map_or(time.into(), |minutes| format!("{minutes}min"))
}

fn nanoseconds(time: &str) -> Option<f64> {
    Dimension::Time.read(&with_minutes(time), Context::default()).ok().map(|ns| ns.to_f64())
}
