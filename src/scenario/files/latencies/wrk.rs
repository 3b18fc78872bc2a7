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
    let (mut section, mut all, mut failed) = (None, None, 0);
    let (mut connections, mut slowest, mut duration) = (None, None, None);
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
            (["Latency", _, _, max, _], _) => slowest = nanoseconds(max),
            ([requests, "requests", "in", time, ..], _) => {
                (all, duration) = (Some(count(requests)?), nanoseconds(time.trim_end_matches(',')))
            }
            (["Non-2xx", .., responses], _) => {
                failed = count(responses)?;
                report.errors.push(line);
            }
            (["Socket", "errors:", ..], _) => report.errors.push(line),
            (["Requests/sec:", _], _) => report.load = Some(line),
            _ => {}
        }
        Ok(())
    })?;
    if report.operations.is_empty() {
        return Err(InputError::new("this report of wrk has no percentiles").hint("run it with --latency").into());
    }
    // Both tools also count the requests that a slow one has held up, so a failure weighs by the time that it took.
    let by_time = || Some(slowest? / (connections? * duration?));
    let weight = all.map_or(0.0, |all| 1.0 / all as f64).max(by_time().unwrap_or(0.0)).min(1.0);
    Ok(Some(report.with_requests(all, (failed as f64 * weight).min(1.0))))
}

/// In wrk, `m` is a minute.
fn with_minutes(time: &str) -> String {
    time.strip_suffix('m').map_or(time.into(), |minutes| format!("{minutes}min"))
}

fn nanoseconds(time: &str) -> Option<f64> {
    Dimension::Time.read(&with_minutes(time), Context::default()).ok().map(|ns| ns.to_f64())
}
