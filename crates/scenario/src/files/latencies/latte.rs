//! Parses a latte report: sections such as `CYCLE LATENCY for read [ms]`, with a row for each percentile.

use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::{contains, excerpt};

use super::columns::QuantileRow;
use super::keywords::normalize_level;
use super::parse_op_kind;
use super::report::{Report, content_lines, failure_fraction, parse_count, parse_latency};
use crate::files::quantile_labels::parse_named_quantile;

const FUNCTION_TITLE_PREFIX: &str = "CYCLE LATENCY for ";

/// The current and the former title of the section that covers all requests.
const OVERALL_TITLES: [&str; 2] = ["RESPONSE LATENCY [ms]", "RESPONSE TIMES [ms]"];

/// Parses a report, or returns `None` if the text is not from latte.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    let has_functions = contains(text, FUNCTION_TITLE_PREFIX);
    if !has_functions && !OVERALL_TITLES.iter().any(|title| contains(text, title)) {
        return Ok(None);
    }
    let mut report = Report::default();
    let mut parse_errors = FileErrors::default();
    // The function that the current section measures, and whether the section's rows are used.
    let mut section = None::<(String, bool)>;
    let mut has_requests_per_op = false;
    let mut cycles = None;
    let mut errors = 0;
    for (number, line) in content_lines(text) {
        let words: Vec<&str> = line.split_whitespace().collect();
        if let Some((name, _)) = line.split_once(FUNCTION_TITLE_PREFIX).and_then(|(_, rest)| rest.split_once(" [ms]")) {
            section = Some((name.trim().into(), true));
        } else if OVERALL_TITLES.iter().any(|title| line.contains(title)) {
            section = Some((String::new(), !has_functions));
            if has_functions {
                report
                    .notes
                    .push(format!("ignoring the section on line {number}, because it combines all workload functions"));
            }
        } else if let Some((name, is_used)) = section.as_ref()
            && !line.contains("══")
        {
            if *is_used {
                parse_row(&mut report, name, &words, number).unwrap_or_else(|error| parse_errors.add(number, error));
            }
            section.take_if(|_| words[0] == "Max");
        } else {
            section = None;
            report.parse_level_option(&words, "--consistency", number);
            match words[..] {
                ["Consistency", word] => report.level = normalize_level(word),
                ["Throughput", "[op/s]" | "[req/s]", ..] => report.load_line = Some(number),
                ["Cycles" | "Calls", "[op]", total, ..] => cycles = parse_count(total).ok(),
                ["Errors", _, failed, ..] | ["Failed", "Reqs", _, failed, ..] if parse_count(failed) != Ok(0) => {
                    errors = errors.max(parse_count(failed).unwrap_or(0));
                    report.error_lines.push(number);
                }
                [_, "[req/op]", count, ..] | ["[req/op]", count, ..] if has_functions => {
                    has_requests_per_op = true;
                    check_one_request_per_cycle(count).unwrap_or_else(|error| parse_errors.add(number, error));
                }
                ["Min" | "Max", _, ..] => report.unparsed_lines.push(number),
                [percent, _, "±", _] if percent.parse::<f64>().is_ok() => report.unparsed_lines.push(number),
                [.., last]
                    if line.contains("Consistency")
                        || ["One", "Quorum", "All"].iter().any(|suffix| last.ends_with(suffix)) =>
                {
                    report.unparsed_lines.push(number)
                }
                _ => {}
            }
        }
    }
    if has_functions && !has_requests_per_op {
        report.notes.push(
            "latte times whole workload functions, and the report has no `req/op` line; assuming one request \
                 per function call"
                .into(),
        );
    }
    let failure_rate = cycles.map_or(0.0, |total| failure_fraction(total.saturating_sub(errors), errors));
    for (name, series) in &mut report.operations {
        series.kind = name.split('_').find_map(parse_op_kind);
        series.max_count = cycles;
        series.failure_rate = failure_rate;
    }
    parse_errors.into_result(Some(report))
}

/// Fails unless each cycle makes exactly one request. latte times cycles, which are calls of a workload function, so
/// their latencies are request latencies only in that case.
fn check_one_request_per_cycle(per_cycle: &str) -> Result<(), InputError> {
    if per_cycle.parse() == Ok(1.0) {
        return Ok(());
    }
    let error = InputError::new("latte times whole workload functions, so each function must make exactly one request");
    Err(error
        .field("req/op")
        .got(excerpt(per_cycle))
        .allowed("1")
        .hint("measure a workload with one request per function"))
}

fn parse_row(report: &mut Report, name: &str, words: &[&str], line: u32) -> Result<(), InputError> {
    let ([label, value] | [label, value, "±", _]) = words else {
        let error = InputError::new("expected a percentile and one latency");
        return Err(error.hint("if this report compares two runs, pass the report of a single run"));
    };
    let fraction = parse_named_quantile(label)
        .or_else(|| parse_named_quantile(&format!("p{label}")))
        .map(|quantile| quantile.to_f64())
        .filter(|quantile| *quantile <= 1.0);
    let fraction = fraction.ok_or_else(|| InputError::new("invalid percentile").allowed("Min, Max, or 0 to 100"))?;
    report.add_quantile(name, QuantileRow { fraction, value: parse_latency(value, 1e6)?, line }).map(|_| ())
}
