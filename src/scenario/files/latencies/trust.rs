//! Which percentiles of a measurement are used. Every reader's series passes these two rules: for failures, and for the
//! number of requests.

use super::USABLE;
use super::columns::{QuantileRow, SeriesCells};
use crate::kernel::time::Span;
use crate::measure::wording::{counted, list};
use crate::scenario::files::FileErrors;
use crate::scenario::input_error::InputError;

/// A quantile with fewer requests beyond it is mostly noise.
const BEYOND_MIN: f64 = 10.0;

/// What the rules have left out.
#[derive(Default)]
pub(super) struct LeftOut {
    /// The share of the requests that failed or were held up, if they may decide a percentile.
    pub for_failures: Option<f64>,
    pub note: Option<String>,
}

/// The share of the requests on the nearer side of a quantile.
fn beyond(fraction: f64) -> f64 {
    fraction.min(1.0 - fraction)
}

fn usable(rows: &[QuantileRow]) -> impl Iterator<Item = &QuantileRow> {
    rows.iter().filter(|row| USABLE.contains(&row.fraction))
}

/// Removes the quantiles of a series that chance or failures may decide. Its samples must be sorted.
pub(super) fn keep_trusted(cells: &mut SeriesCells) -> Result<LeftOut, FileErrors> {
    let Some(line) = usable(&cells.quantiles).next().map(|row| row.line) else { return Ok(LeftOut::default()) };
    let refusal = |error: InputError| FileErrors::from(if line > 0 { error.on_line(line) } else { error });
    let (failed, held_up) =
        (cells.failed.max(share_of_slow_failures(&cells.samples, &cells.failed_samples)), cells.held_up);
    // A failure may stand for a slow request or for a fast one, so failures may be at most a quarter of either side. Those
    // that were held up are all slow, so they hardly move a median that they do not reach.
    let is_clear = |fraction: f64| {
        4.0 * failed <= beyond(fraction) && held_up * if fraction > 0.5 { 4.0 } else { 1.0 } <= 1.0 - fraction
    };
    let count = cells.count.or(cells.count_at_most);
    let is_backed = |fraction: f64| count.is_none_or(|count| count as f64 * beyond(fraction) > BEYOND_MIN - 1e-3);

    let fractions = Vec::from_iter(usable(&cells.quantiles).map(|row| row.fraction));
    if !fractions.iter().any(|&fraction| is_clear(fraction)) {
        let noun = cells.kind.map_or("request", super::word);
        let other = if cells.kind.is_some() { "; a label such as `get=FILE` takes one operation alone" } else { "" };
        let hint = format!("measure at a load at which they succeed{other}");
        let what = if held_up > failed { "failed, or may have waited behind those," } else { "failed," };
        let reason =
            format!("{:.2}% of the {noun}s {what} which may decide each percentile", 100.0 * failed.max(held_up));
        return Err(refusal(InputError::new(reason).hint(hint)));
    }
    let (backed, rare): (Vec<f64>, Vec<f64>) = fractions.iter().partition(|&&fraction| is_backed(fraction));
    let requests = counted(count.unwrap_or(0), "request");
    if !backed.iter().any(|&fraction| is_clear(fraction)) {
        let allowed = "at least 20, and ten beyond a percentile";
        return Err(refusal(InputError::new(requests).allowed(allowed).hint("measure for longer")));
    }
    // The slowest request is used only as a limit, which holds for any count.
    let is_max = |fraction: f64| fraction == 1.0 && failed == 0.0;
    cells.quantiles.retain(|row| is_max(row.fraction) || is_clear(row.fraction) && is_backed(row.fraction));
    let names = Vec::from_iter(rare.iter().map(|fraction| format!("P{}", (fraction * 1e5).round() / 1e3)));
    let note = (!names.is_empty() && cells.samples.is_empty()).then(|| {
        format!("left out, with fewer than ten of {requests} beyond: {}", list(names.iter().map(String::as_str), 6))
    });
    let for_failures = backed.iter().any(|&fraction| !is_clear(fraction)).then_some(failed.max(held_up));
    Ok(LeftOut { for_failures, note })
}

/// The share of the requests that failed no sooner than the slowest 1 % succeeded, as timeouts do. An earlier failure
/// hides no slow request.
fn share_of_slow_failures(successes: &[Span], failures: &[Span]) -> f64 {
    let Some(slow) = successes.get(successes.len() * 99 / 100) else { return 0.0 };
    let count = failures.iter().filter(|latency| *latency >= slow).count();
    count as f64 / (count + successes.len()) as f64
}
