//! The report of hey: `99% in 0.0220 secs`. Its percentiles cover all responses, whatever their status.

use super::Resolution;
use super::report::{Report, count};
use crate::kernel::time::Span;
use crate::scenario::files::FileErrors;
use crate::scenario::text::contains;

/// `None` if the text is not hey's.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Latency distribution:") || !contains(text, "% in ") {
        return Ok(None);
    }
    let (mut all, mut failed) = (0.0, 0.0);
    let report = Report::of_lines(text, |report, line, words| {
        match *words {
            // hey prints this for a percentile that has too few requests.
            ["0%" | "0%%", ..] => {}
            [rank, "in", value, "secs"] => {
                report.timed_quantile("", (rank.trim_end_matches('%'), &format!("{value}s")), line)?;
                report.operation("")?.resolution = Resolution::Step(Span::from_us(100));
            }
            [rank, "in", ..] if rank.ends_with('%') => report.unread.push(line),
            ["Requests/sec:", _] => report.load = Some(line),
            [status, responses, "responses"] => {
                let responses = count(responses)? as f64;
                all += responses;
                if !status.starts_with("[2") {
                    failed += responses;
                    report.errors.push(line);
                }
            }
            ["Error", "distribution:"] => report.errors.push(line),
            _ => {}
        }
        Ok(())
    })?;
    Ok(Some(report.with_requests((all > 0.0).then_some(all as u64), failed / all.max(1.0))))
}
