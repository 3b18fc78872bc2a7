//! Parses a hey report: `99% in 0.0220 secs`. Its percentiles cover all responses, whatever their status, but no
//! request without a response.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::contains;

use super::Resolution;
use super::keywords::is_success_status;
use super::report::{Report, failure_fraction, parse_count};

/// The maximum number of responses that hey records.
const MAX_RESPONSES: u64 = 1_000_000;

/// Parses a report, or returns `None` if the text is not from hey.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Latency distribution:") || !contains(text, "% in ") {
        return Ok(None);
    }
    let mut responded = 0_u64;
    let mut error_responses = 0_u64;
    let mut unanswered = None::<u64>;
    let mut seconds = None;
    let mut rate = None;
    let mut report = Report::from_lines(text, |report, line, words| {
        match *words {
            // hey prints this for a percentile that has too few requests.
            ["0%" | "0%%", ..] => {}
            [rank, "in", value, "secs"] => {
                report.add_statistic("", (rank.trim_end_matches('%'), &format!("{value}s")), line)?;
                report.series_mut("")?.resolution = Resolution::Step(Span::from_us(100));
            }
            [rank, "in", ..] if rank.ends_with('%') => report.unparsed_lines.push(line),
            ["Average:", time, "secs"] => report.add_statistic("", ("mean", &format!("{time}s")), line)?,
            ["Total:", time, "secs"] => seconds = time.parse::<f64>().ok(),
            ["Requests/sec:", number] => (rate, report.load_line) = (number.parse::<f64>().ok(), Some(line)),
            [status, responses, "responses"] => {
                let responses = parse_count(responses)?;
                responded = responded.saturating_add(responses);
                if status == "[404]" {
                    report.notes.push(format!("the 404 responses on line {line} are counted as successes"));
                } else if !is_success_status(status.trim_matches(['[', ']'])) {
                    error_responses = error_responses.saturating_add(responses);
                    report.error_lines.push(line);
                }
            }
            ["Error", "distribution:"] => {
                unanswered = Some(0);
                report.error_lines.push(line);
            }
            [errors, ..] if errors.starts_with('[') && errors.ends_with(']') => {
                if let Some(sum) = &mut unanswered {
                    *sum = sum.saturating_add(parse_count(errors.trim_matches(['[', ']']))?);
                }
            }
            _ => {}
        }
        Ok(())
    })?;
    // Duration × rate gives the number of requests sent, so unanswered requests can be counted even if the report is
    // cut off before its list of errors. Both factors are rounded, hence the 0.1 % margin.
    let sent = seconds.zip(rate).map_or(0, |(time, rate)| (0.999 * time * rate) as u64);
    let is_complete = (1..MAX_RESPONSES).contains(&responded);
    let unanswered = unanswered.unwrap_or(if is_complete { sent.saturating_sub(responded) } else { 0 });
    let answered = if responded >= MAX_RESPONSES { sent.saturating_sub(unanswered).max(responded) } else { responded };
    let unanswered_rate = failure_fraction(answered, unanswered);
    let failure_rate =
        unanswered_rate + (1.0 - unanswered_rate) * failure_fraction(responded - error_responses, error_responses);
    let exceeds_limit = match responded {
        0 => sent.saturating_sub(unanswered) > MAX_RESPONSES,
        // hey stops counting at `MAX_RESPONSES`, so the true count may be higher. Assume that it is, unless the
        // estimate from the request rate shows otherwise.
        MAX_RESPONSES => sent == 0 || answered > MAX_RESPONSES,
        _ => responded > MAX_RESPONSES,
    };
    if exceeds_limit {
        drop_mean(&mut report);
    }
    Ok(Some(report.with_requests((responded > 0).then_some(responded), failure_rate)))
}

/// Discards the mean of a run with more than `MAX_RESPONSES` responses. hey overstates that mean, because it divides
/// the total time of all responses by only the number that it has recorded (`finalize` in `requester/report.go`).
fn drop_mean(report: &mut Report) {
    for (_, series) in &mut report.operations {
        if series.mean.take().is_some() {
            report
                .notes
                .push("ignoring the mean, because hey overstates it in runs with more than a million responses".into());
        }
    }
}
