//! Which percentiles of a measurement are used. Every reader's series passes these two rules: for failures, and for the
//! number of requests.

use super::USABLE;
use super::columns::{QuantileRow, RawSeries};
use crate::kernel::time::Span;
use crate::measure::humanize::{pluralize, truncated_list};
use crate::scenario::input_error::InputError;

pub(super) const NO_LATENCY: &str = "no quantile from P1 to P99.9 has a latency above 0";

/// A quantile with fewer requests beyond it is mostly noise.
const BEYOND_MIN: f64 = 10.0;

/// A percentile above this multiple of the lowest one looks like a stall.
const STALL_FACTOR: u64 = 5;

/// The share of a mean that may come from failed requests.
const MEAN_ERROR_MAX: f64 = 0.05;

/// What the rules have left out.
#[derive(Default)]
pub(super) struct LeftOut {
    /// The share of the requests that failed or were held up, if they may decide a percentile.
    pub for_failures: Option<f64>,
    pub notes: Vec<String>,
}

/// Why nothing of a series can be used.
pub(super) struct Unusable {
    pub error: InputError,
    /// The reason alone, for a file that has other series.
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

/// The share of the requests on the nearer side of a quantile.
fn beyond(fraction: f64) -> f64 {
    fraction.min(1.0 - fraction)
}

fn usable(rows: &[QuantileRow]) -> impl Iterator<Item = &QuantileRow> {
    rows.iter().filter(|row| USABLE.contains(&row.fraction))
}

/// Removes the quantiles of a series that chance or failures may decide. Its samples must be sorted.
pub(super) fn keep_trusted(cells: &mut RawSeries) -> Result<LeftOut, Unusable> {
    let rows: Vec<_> = usable(&cells.quantiles).copied().collect();
    let Some(lowest) = rows.iter().map(|row| row.value.0).filter(|ns| *ns > 0).min() else {
        return Err(Unusable::new(NO_LATENCY.into()));
    };
    let failed = cells.failure_rate.max(share_of_slow_failures(&cells.samples, &cells.failed_samples));
    let rules = Rules { failed, doubtful: cells.possible_failure_rate, lowest, count: cells.count.or(cells.max_count) };
    let noun = cells.kind.map_or("request", super::op_kind_name);
    let requests = pluralize(rules.count.unwrap_or(0), "request");

    if !rows.iter().any(|row| rules.is_clear(row)) {
        let reason = format!("{:.2}% of the {noun}s failed, which may decide each percentile", 100.0 * failed);
        let unusable = Unusable { is_for_failures: true, ..Unusable::new(reason) };
        return Err(unusable.with_hint("measure at a load at which they succeed", rows[0].line));
    }
    let (backed, rare): (Vec<QuantileRow>, Vec<QuantileRow>) = rows.iter().partition(|row| rules.is_backed(row));
    if !backed.iter().any(|row| rules.is_clear(row)) {
        let reason = format!("{requests} (allowed at least 20, and ten beyond a percentile)");
        return Err(Unusable::new(reason).with_hint("measure for longer", rows[0].line));
    }

    let mut left_out = LeftOut::default();
    if !rare.is_empty() && cells.samples.is_empty() {
        let names: Vec<_> = rare.iter().map(|row| format!("P{}", (row.fraction * 1e5).round() / 1e3)).collect();
        let names = truncated_list(names.iter().map(String::as_str), 6);
        left_out.notes.push(format!("left out, with fewer than ten of {requests} beyond: {names}"));
    }
    if backed.iter().any(|row| !rules.is_clear(row)) {
        left_out.for_failures = Some(failed.max(cells.possible_failure_rate));
    }
    if let Some(cause) = rules.distortion_of_mean(cells) {
        cells.mean = None;
        left_out.notes.push(format!("the mean of the {noun}s is left out, since {cause} may decide it"));
    }
    // The slowest request is used only as a limit, which holds for any count.
    let is_max = |row: &QuantileRow| row.fraction == 1.0 && failed == 0.0 && left_out.for_failures.is_none();
    cells.quantiles.retain(|row| is_max(row) || row.fraction < 1.0 && rules.is_clear(row) && rules.is_backed(row));
    Ok(left_out)
}

struct Rules {
    failed: f64,
    doubtful: f64,
    /// The lowest percentile, in nanoseconds.
    lowest: u64,
    count: Option<u64>,
}

impl Rules {
    /// A failure may stand for a slow request or for a fast one, so failures may be at most a quarter of either side.
    fn is_clear(&self, row: &QuantileRow) -> bool {
        4.0 * self.failed <= beyond(row.fraction) && !self.is_doubtful_stall(row)
    }

    fn is_doubtful_stall(&self, row: &QuantileRow) -> bool {
        4.0 * self.doubtful > 1.0 - row.fraction && row.value.0 / STALL_FACTOR > self.lowest
    }

    fn is_backed(&self, row: &QuantileRow) -> bool {
        self.count.is_none_or(|count| count as f64 * beyond(row.fraction) > BEYOND_MIN - 1e-3)
    }

    /// What may make the mean say little about usual requests.
    fn distortion_of_mean(&self, cells: &RawSeries) -> Option<&'static str> {
        let mean = cells.mean?;
        let slowest = cells.quantiles.iter().find(|row| row.fraction == 1.0).map_or(Span::MAX, |row| row.value);
        let has_stalls = usable(&cells.quantiles).any(|row| self.is_doubtful_stall(row));
        if has_stalls || !cells.omits_failures && self.failed * slowest.as_ms() > MEAN_ERROR_MAX * mean.as_ms() {
            return Some("failures");
        }
        let highest = usable(&cells.quantiles).filter(|row| row.fraction >= 0.9).map(|row| row.value).max()?;
        (mean > highest).then_some("a few very slow ones")
    }
}

/// The share of the requests that failed no sooner than the slowest 1 % succeeded, as timeouts do. An earlier failure
/// hides no slow request.
fn share_of_slow_failures(successes: &[Span], failures: &[Span]) -> f64 {
    let Some(slow) = successes.get(successes.len() * 99 / 100) else { return 0.0 };
    let count = failures.iter().filter(|latency| *latency >= slow).count();
    count as f64 / (count + successes.len()) as f64
}
