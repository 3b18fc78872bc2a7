//! Discards unreliable percentiles. Every parsed series is checked against two rules: one for failed requests, and one
//! for the number of requests.

use super::USABLE;
use super::columns::{QuantileRow, RawSeries};
use crate::kernel::time::Span;
use crate::measure::humanize::{pluralize, truncated_list};
use crate::scenario::input_error::InputError;

pub(super) const NO_LATENCY: &str = "no quantile from P1 to P99.9 has a latency above 0";

/// The minimum number of requests beyond a quantile. With fewer, it is mostly noise.
const BEYOND_MIN: f64 = 10.0;

/// A percentile above this multiple of the lowest one looks like a stall.
const STALL_FACTOR: u64 = 5;

/// The maximum fraction of a mean that may come from failed requests.
const MEAN_ERROR_MAX: f64 = 0.05;

/// A summary of what was discarded from a series.
#[derive(Default)]
pub(super) struct LeftOut {
    /// The fraction of requests that failed or were delayed by failures, if they may determine a percentile.
    pub for_failures: Option<f64>,
    pub notes: Vec<String>,
}

/// The reason why a whole series is unusable.
pub(super) struct Unusable {
    pub error: InputError,
    /// The bare reason, for use in a notice if the file has other series.
    pub reason: String,
    pub is_for_failures: bool,
}

impl Unusable {
    fn new(reason: String) -> Unusable {
        Unusable { error: InputError::new(&reason), reason, is_for_failures: false }
    }

    fn with_hint(self, hint: &str, line: u32) -> Unusable {
        let error = self.error.hint(hint);
        Unusable { error: if line > 0 { error.on_line(line) } else { error }, ..self }
    }
}

/// Returns the fraction of requests between a quantile and the nearer end of the distribution.
fn beyond(fraction: f64) -> f64 {
    fraction.min(1.0 - fraction)
}

fn usable(rows: &[QuantileRow]) -> impl Iterator<Item = &QuantileRow> {
    rows.iter().filter(|row| USABLE.contains(&row.fraction))
}

/// Removes the quantiles that sampling noise or failures may determine. The samples of `series` must be sorted.
pub(super) fn keep_trusted(series: &mut RawSeries) -> Result<LeftOut, Unusable> {
    let rows: Vec<_> = usable(&series.quantiles).copied().collect();
    let Some(lowest) = rows.iter().map(|row| row.value.0).filter(|ns| *ns > 0).min() else {
        return Err(Unusable::new(NO_LATENCY.into()));
    };
    let failure_rate = series.failure_rate.max(share_of_slow_failures(&series.samples, &series.failed_samples));
    let filter = Rules {
        failed: failure_rate,
        doubtful: series.possible_failure_rate,
        lowest,
        count: series.count.or(series.max_count),
    };
    let noun = series.kind.map_or("request", super::op_kind_name);
    let requests = pluralize(filter.count.unwrap_or(0), "request");

    if !rows.iter().any(|row| filter.is_clear(row)) {
        let reason = format!("{:.2}% of the {noun}s failed, which may decide each percentile", 100.0 * failure_rate);
        let unusable = Unusable { is_for_failures: true, ..Unusable::new(reason) };
        return Err(unusable.with_hint("measure at a load at which they succeed", rows[0].line));
    }
    let (well_sampled, undersampled): (Vec<QuantileRow>, Vec<QuantileRow>) =
        rows.iter().partition(|row| filter.is_backed(row));
    if !well_sampled.iter().any(|row| filter.is_clear(row)) {
        let reason = format!("{requests} (allowed at least 20, and ten beyond a percentile)");
        return Err(Unusable::new(reason).with_hint("measure for longer", rows[0].line));
    }

    let mut discarded = LeftOut::default();
    if !undersampled.is_empty() && series.samples.is_empty() {
        let names: Vec<_> = undersampled.iter().map(|row| format!("P{}", (row.fraction * 1e5).round() / 1e3)).collect();
        let names = truncated_list(names.iter().map(String::as_str), 6);
        discarded.notes.push(format!("left out, with fewer than ten of {requests} beyond: {names}"));
    }
    if well_sampled.iter().any(|row| !filter.is_clear(row)) {
        discarded.for_failures = Some(failure_rate.max(series.possible_failure_rate));
    }
    if let Some(cause) = filter.distortion_of_mean(series) {
        series.mean = None;
        discarded.notes.push(format!("the mean of the {noun}s is left out, since {cause} may decide it"));
    }
    // The maximum is used only as a bound, which holds for any number of requests.
    let is_max = |row: &QuantileRow| row.fraction == 1.0 && failure_rate == 0.0 && discarded.for_failures.is_none();
    series.quantiles.retain(|row| is_max(row) || row.fraction < 1.0 && filter.is_clear(row) && filter.is_backed(row));
    Ok(discarded)
}

struct Rules {
    failed: f64,
    doubtful: f64,
    /// The lowest percentile, in nanoseconds.
    lowest: u64,
    count: Option<u64>,
}

impl Rules {
    /// Returns whether failures cannot distort `row`. A failure may hide a slow request or a fast one, so failures may
    /// be
    /// at most a quarter of either side.
    fn is_clear(&self, row: &QuantileRow) -> bool {
        4.0 * self.failed <= beyond(row.fraction) && !self.is_doubtful_stall(row)
    }

    fn is_doubtful_stall(&self, row: &QuantileRow) -> bool {
        4.0 * self.doubtful > 1.0 - row.fraction && row.value.0 / STALL_FACTOR > self.lowest
    }

    fn is_backed(&self, row: &QuantileRow) -> bool {
        self.count.is_none_or(|count| count as f64 * beyond(row.fraction) > BEYOND_MIN - 1e-3)
    }

    /// Returns what may make the mean unrepresentative of typical requests, if anything.
    fn distortion_of_mean(&self, series: &RawSeries) -> Option<&'static str> {
        let mean = series.mean?;
        let slowest = series.quantiles.iter().find(|row| row.fraction == 1.0).map_or(Span::MAX, |row| row.value);
        let has_stalls = usable(&series.quantiles).any(|row| self.is_doubtful_stall(row));
        if has_stalls || !series.omits_failures && self.failed * slowest.as_ms() > MEAN_ERROR_MAX * mean.as_ms() {
            return Some("failures");
        }
        let highest = usable(&series.quantiles).filter(|row| row.fraction >= 0.9).map(|row| row.value).max()?;
        (mean > highest).then_some("a few very slow ones")
    }
}

/// Returns the fraction of requests that failed no sooner than the slowest 1 % succeeded, as timeouts do. An earlier
/// failure hides no slow request.
fn share_of_slow_failures(successes: &[Span], failures: &[Span]) -> f64 {
    let Some(slow) = successes.get(successes.len() * 99 / 100) else { return 0.0 };
    let count = failures.iter().filter(|latency| *latency >= slow).count();
    count as f64 / (count + successes.len()) as f64
}
