//! Parses the k6 summary: `http_req_duration...: avg=4.1ms med=3.71ms p(95)=6.53ms`, followed by lines for some tags.

use dynamo_sim_data::InputError;
use dynamo_sim_data::files::{FileErrors, K6_METRIC};
use dynamo_sim_data::text::contains;

use super::report::{Report, parse_count, parse_percentage, parse_span};

/// The tag of the line for successful requests.
const SUCCESS_TAG: &str = "expected_response:true";

/// Parses the latencies of HTTP requests, or returns `None` if the text is not from k6. `tag` selects another metric
/// instead, or a sub-metric, which k6 prints in braces, as in `{ expected_response:true }`.
pub(super) fn read(text: &str, tag: Option<&str>) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "..:") || !contains(text, " med=") && !contains(text, " p(") {
        return Ok(None);
    }
    // Read only the totals at the top. A full summary repeats the metrics below them for each scenario and group.
    let totals = ["█ SCENARIO:", "█ GROUP:"].iter().fold(text, |text, title| text.split(title).next().unwrap_or(text));
    let mut metric = String::new();
    let mut trends = Vec::new();
    let mut total = None;
    let mut failure_rate = 0.0;
    let mut report = Report::from_lines(totals, |report, line, words| {
        let joined = words.join(" ");
        let Some((name, values)) = joined.split_once("..: ") else { return Ok(()) };
        let is_submetric = name.contains('{');
        let name = name.trim_matches(['✓', '✗', ' ', '.', '{', '}']);
        if !is_submetric {
            metric = name.into();
        }
        let first = values.split(' ').next().unwrap_or(values);
        match name {
            "http_reqs" => {
                total = Some(parse_count(first)?);
                report.load_line = Some(line);
            }
            "http_req_failed" => {
                failure_rate = parse_percentage(first)?;
                if failure_rate > 0.0 {
                    report.error_lines.push(line);
                }
            }
            _ if first.contains('=') && (!is_submetric || metric == K6_METRIC) => {
                trends.push((name.to_string(), values.to_string(), line))
            }
            _ => {}
        }
        Ok(())
    })?;
    let names = || trends.iter().map(|(name, ..)| name.as_str());
    let wanted = tag.or(names().find(|name| *name == SUCCESS_TAG)).unwrap_or(K6_METRIC);
    if names().all(|name| name != wanted) {
        let error = InputError::new(format!("metric {wanted:?} not found; select a metric with `tag:NAME=FILE`"));
        return Err(error.suggest(wanted, names()).into());
    }
    for (name, values, line) in trends.iter().filter(|(name, ..)| name == wanted) {
        for (rank, value) in values.split(' ').map(|pair| pair.split_once('=').unwrap_or((pair, ""))) {
            let rank = if rank == "med" { "median" } else { rank.trim_matches(['p', '(', ')']) };
            if rank != "count" && !(rank == "median" && values.contains("p(50)")) {
                report.add_statistic(name, (rank, value), *line).map_err(|error| error.on_line(*line))?;
            }
        }
    }
    if tag.is_none() {
        report.notes.push(format!(
            "{K6_METRIC} combines all HTTP methods; use `k6 run --out csv=FILE` to separate them, or \
             `tag:NAME=FILE` to select a sub-metric (a line in braces)"
        ));
    }
    let find_values = |wanted: &str| trends.iter().find(|(name, ..)| name == wanted).map(|(_, values, _)| values);
    if failure_rate > 0.0
        && let (Some(requests), Some(successes)) = (find_values(K6_METRIC), find_values(SUCCESS_TAG))
        && have_similar_latencies(requests, successes)
    {
        report.warn_possible_failures(
            failure_rate,
            "k6 counts them as failed, but they may be 404 responses and were not slow, so the latencies are used",
        );
        report.error_lines.clear();
        total = total.map(|total| (total as f64 * (1.0 - failure_rate)) as u64);
        failure_rate = 0.0;
    }
    let requests = if tag.is_none() { total } else { None };
    let mut report = report.with_requests(requests, failure_rate);
    for (_, series) in &mut report.operations {
        series.max_count = total;
    }
    Ok(Some(report))
}

/// Returns whether the mean and percentiles of all requests are at most 25 % above those of the successful ones. If so,
/// the failed requests were not timeouts.
fn have_similar_latencies(requests: &str, successes: &str) -> bool {
    let time = |pair: &str| parse_span(pair.split_once('=')?.1).ok();
    let mut pairs = requests.split(' ').zip(successes.split(' '));
    pairs.all(|(request, success)| match (time(request), time(success)) {
        _ if request.starts_with("max=") || request.starts_with("count=") => true,
        (Some(request), Some(success)) => request.as_ms() <= 1.25 * success.as_ms(),
        _ => false,
    })
}
