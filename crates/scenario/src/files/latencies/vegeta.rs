//! Parses a vegeta text report: `Latencies [mean, 50, 99] 8ms, 7.1ms, 18.4ms`. Its percentiles include failed requests.

use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::contains;

use super::report::{Report, parse_count, parse_percentage};

/// Parses a report, or returns `None` if the text is not from vegeta.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "Latencies") || !contains(text, "mean, 50") {
        return Ok(None);
    }
    let mut total = None;
    let mut failure_rate = 0.0;
    let mut not_found = 0;
    let mut report = Report::from_lines(text, |report, line, words| {
        if let ["Status", "Codes", codes @ ..] = words
            && let Some(number) = codes.iter().find_map(|code| code.strip_prefix("404:"))
        {
            not_found = parse_count(number)?;
            report.notes.push(format!("the 404 responses on line {line} are counted as successes"));
        }
        let rest = words[1..].concat();
        let Some((names, values)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) else { return Ok(()) };
        let [names, values] = [names, values].map(|list| list.split(',').collect::<Vec<_>>());
        match words[0] {
            "Requests" => (total, report.load_line) = (Some(parse_count(values[0])?), Some(line)),
            "Success" => {
                failure_rate = 1.0 - parse_percentage(values[0])?;
                if failure_rate > 0.0 {
                    report.error_lines.push(line);
                }
            }
            "Latencies" if names.len() != values.len() => {
                return Err(InputError::new("expected one latency for each name in the brackets")
                    .hint("check whether the line is truncated or wrapped"));
            }
            "Latencies" => names.into_iter().zip(values).try_for_each(|pair| report.add_statistic("", pair, line))?,
            _ => {}
        }
        Ok(())
    })?;
    if let Some(total @ 1..) = total
        && not_found > 0
    {
        // The success ratio is rounded to four decimal places.
        failure_rate = (failure_rate - not_found as f64 / total as f64 - 0.000_05).max(0.0);
        if failure_rate == 0.0 {
            report.error_lines.clear();
        }
    }
    Ok(Some(report.with_requests(total, failure_rate)))
}
