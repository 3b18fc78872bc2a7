//! The summary of k6: `http_req_duration...: avg=4.1ms med=3.71ms p(95)=6.53ms`, with lines for some tags below it.

use dynamo_sim_data::files::latencies::load_generators::K6_METRIC;

use super::report::{Report, count, duration, share};
use crate::scenario::files::FileErrors;
use crate::scenario::input_error::InputError;
use crate::scenario::text::contains;

/// The line of the requests that succeeded.
const SUCCESSES: &str = "expected_response:true";

/// The latencies of HTTP requests, or of the metric or the line in braces that `tag` names. `None` if the text is not k6's.
pub(super) fn read(text: &str, tag: Option<&str>) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "..:") || !contains(text, " med=") && !contains(text, " p(") {
        return Ok(None);
    }
    // A full summary goes on to repeat the metrics for each scenario and group.
    let totals = ["█ SCENARIO:", "█ GROUP:"].iter().fold(text, |text, title| text.split(title).next().unwrap_or(text));
    let mut metric = String::new();
    let mut trends = Vec::new();
    let mut all = None;
    let mut failed = 0.0;
    let mut report = Report::of_lines(totals, |report, line, words| {
        let joined = words.join(" ");
        let Some((name, values)) = joined.split_once("..: ") else { return Ok(()) };
        let is_part = name.contains('{');
        let name = name.trim_matches(['✓', '✗', ' ', '.', '{', '}']);
        if !is_part {
            metric = name.into();
        }
        let first = values.split(' ').next().unwrap_or(values);
        match name {
            "http_reqs" => {
                all = Some(count(first)?);
                report.load = Some(line);
            }
            "http_req_failed" => {
                failed = share(first)?;
                if failed > 0.0 {
                    report.errors.push(line);
                }
            }
            _ if first.contains('=') && (!is_part || metric == K6_METRIC) => {
                trends.push((name.to_string(), values.to_string(), line))
            }
            _ => {}
        }
        Ok(())
    })?;
    let names = || trends.iter().map(|(name, ..)| name.as_str());
    let wanted = tag.or(names().find(|name| *name == SUCCESSES)).unwrap_or(K6_METRIC);
    if names().all(|name| name != wanted) {
        let error = InputError::new(format!("no metric {wanted:?}; `tag:NAME=FILE` chooses one"));
        return Err(error.suggest(wanted, names()).into());
    }
    for (name, values, line) in trends.iter().filter(|(name, ..)| name == wanted) {
        for (rank, value) in values.split(' ').map(|pair| pair.split_once('=').unwrap_or((pair, ""))) {
            let rank = if rank == "med" { "median" } else { rank.trim_matches(['p', '(', ')']) };
            if rank != "count" && !(rank == "median" && values.contains("p(50)")) {
                report.timed_quantile(name, (rank, value), *line).map_err(|error| error.on_line(*line))?;
            }
        }
    }
    if tag.is_none() {
        report.notes.push(format!("{K6_METRIC} mixes all HTTP methods; `k6 run --out csv=FILE` keeps them apart, and `tag:NAME=FILE` takes a line in braces"));
    }
    let values_of = |wanted: &str| trends.iter().find(|(name, ..)| name == wanted).map(|(_, values, _)| values);
    if failed > 0.0
        && let (Some(requests), Some(successes)) = (values_of(K6_METRIC), values_of(SUCCESSES))
        && are_as_fast(requests, successes)
    {
        report.doubt(failed, "they were no slower than the others, and k6 also counts the status 404");
        report.errors.clear();
        all = all.map(|all| (all as f64 * (1.0 - failed)) as u64);
        failed = 0.0;
    }
    let requests = if tag.is_none() { all } else { None };
    let mut report = report.with_requests(requests, failed);
    for (_, cells) in &mut report.operations {
        cells.max_count = all;
    }
    Ok(Some(report))
}

/// Whether the mean and the percentiles of all requests are about those of the successes, so that none has timed out.
fn are_as_fast(requests: &str, successes: &str) -> bool {
    let time = |pair: &str| duration(pair.split_once('=')?.1).ok();
    let mut pairs = requests.split(' ').zip(successes.split(' '));
    pairs.all(|(request, success)| match (time(request), time(success)) {
        _ if request.starts_with("max=") || request.starts_with("count=") => true,
        (Some(request), Some(success)) => request.as_ms() <= 1.25 * success.as_ms(),
        _ => false,
    })
}
