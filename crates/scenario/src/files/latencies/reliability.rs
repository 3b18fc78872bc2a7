//! Discards the unreliable percentiles of a parsed series: those that failed requests may have distorted, and those
//! that rest on too few requests.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_data::InputError;

use super::USABLE_QUANTILES;
use super::columns::{QuantileRow, RawSeries};

pub(super) const NO_LATENCY: &str = "no quantile from P1 to P99.9 has a latency above 0";

/// The minimum number of requests in the tail beyond a quantile; for example, P99 needs 1,000 requests in total. With
/// fewer, the quantile is mostly noise.
const MIN_TAIL_REQUESTS: f64 = 10.0;

/// A percentile that is more than this many times the lowest percentile may measure requests that were stalled behind a
/// failed one.
const STALL_FACTOR: u64 = 5;

/// The maximum fraction of a mean that may come from failed requests.
const MAX_MEAN_ERROR: f64 = 0.05;

/// A summary of what was discarded from a series.
#[derive(Default)]
pub(super) struct Discarded {
    /// The fraction of requests that failed or were delayed by failures. `None` unless a percentile was discarded for
    /// that reason.
    pub failure_rate: Option<f64>,
    pub notes: Vec<String>,
}

/// The reason why a whole series is unusable.
pub(super) struct UnusableSeries {
    pub error: InputError,
    /// The bare reason, for use in a notice if the file has other series.
    pub reason: String,
    pub is_due_to_failures: bool,
}

impl UnusableSeries {
    fn new(reason: String) -> UnusableSeries {
        UnusableSeries { error: InputError::new(&reason), reason, is_due_to_failures: false }
    }

    fn with_hint(self, hint: &str, line: u32) -> UnusableSeries {
        let error = self.error.hint(hint);
        UnusableSeries { error: if line > 0 { error.on_line(line) } else { error }, ..self }
    }
}

/// Returns the fraction of requests between a quantile and the nearer end of the distribution.
fn tail_fraction(fraction: f64) -> f64 {
    fraction.min(1.0 - fraction)
}

fn usable_rows(rows: &[QuantileRow]) -> impl Iterator<Item = &QuantileRow> {
    rows.iter().filter(|row| USABLE_QUANTILES.contains(&row.fraction))
}

/// Removes the quantiles that sampling noise or failures may determine. The samples of `series` must be sorted.
pub(super) fn retain_reliable(series: &mut RawSeries) -> Result<Discarded, UnusableSeries> {
    let rows: Vec<_> = usable_rows(&series.quantiles).copied().collect();
    let Some(lowest) = rows.iter().map(|row| row.value.0).filter(|ns| *ns > 0).min() else {
        return Err(UnusableSeries::new(NO_LATENCY.into()));
    };
    let failure_rate = series.failure_rate.max(slow_failure_rate(&series.samples, &series.failed_samples));
    let filter = ReliabilityFilter {
        failure_rate,
        possible_failure_rate: series.possible_failure_rate,
        lowest_ns: lowest,
        count: series.count.or(series.max_count),
    };
    let noun = series.kind.map_or("request", super::op_kind_name);
    let requests = pluralize(filter.count.unwrap_or(0), "request");

    if !rows.iter().any(|row| filter.is_unaffected_by_failures(row)) {
        let reason =
            format!("{:.2}% of the {noun}s failed, which is enough to distort every percentile", 100.0 * failure_rate);
        let unusable = UnusableSeries { is_due_to_failures: true, ..UnusableSeries::new(reason) };
        return Err(unusable.with_hint("measure at a load that the cluster can serve without failures", rows[0].line));
    }
    let (well_sampled, undersampled): (Vec<QuantileRow>, Vec<QuantileRow>) =
        rows.iter().partition(|row| filter.has_enough_samples(row));
    if !well_sampled.iter().any(|row| filter.is_unaffected_by_failures(row)) {
        let reason =
            format!("too few samples: got {requests}, but need at least 20 for P50, 200 for P95 or 1,000 for P99");
        return Err(UnusableSeries::new(reason).with_hint("measure for longer", rows[0].line));
    }

    let mut discarded = Discarded::default();
    if !undersampled.is_empty() && series.samples.is_empty() {
        let names: Vec<_> = undersampled.iter().map(|row| format!("P{}", (row.fraction * 1e5).round() / 1e3)).collect();
        let names = truncated_list(names.iter().map(String::as_str), 6);
        discarded.notes.push(format!(
            "ignoring {names}, because a reliable percentile needs at least 10 requests on each side, and there are \
             only \
             {requests}"
        ));
    }
    if well_sampled.iter().any(|row| !filter.is_unaffected_by_failures(row)) {
        discarded.failure_rate = Some(failure_rate.max(series.possible_failure_rate));
    }
    if let Some(cause) = filter.mean_distortion(series) {
        series.mean = None;
        discarded.notes.push(format!("ignoring the mean {noun} latency, because {cause} may distort it"));
    }
    // Keep the maximum however few requests there were, because it is used only as an upper bound. Drop it if failures
    // may have affected it.
    let is_max = |row: &QuantileRow| row.fraction == 1.0 && failure_rate == 0.0 && discarded.failure_rate.is_none();
    series.quantiles.retain(|row| {
        is_max(row) || row.fraction < 1.0 && filter.is_unaffected_by_failures(row) && filter.has_enough_samples(row)
    });
    Ok(discarded)
}

struct ReliabilityFilter {
    failure_rate: f64,
    possible_failure_rate: f64,
    /// The lowest percentile, in nanoseconds.
    lowest_ns: u64,
    count: Option<u64>,
}

impl ReliabilityFilter {
    /// Returns whether there are too few failures to distort the quantile in `row`. A failed request might otherwise
    /// have been slow or fast, so failures may be at most a quarter of the smaller side of the quantile: 0.25 % for
    /// P99.
    fn is_unaffected_by_failures(&self, row: &QuantileRow) -> bool {
        4.0 * self.failure_rate <= tail_fraction(row.fraction) && !self.is_possible_stall(row)
    }

    fn is_possible_stall(&self, row: &QuantileRow) -> bool {
        4.0 * self.possible_failure_rate > 1.0 - row.fraction && row.value.0 / STALL_FACTOR > self.lowest_ns
    }

    fn has_enough_samples(&self, row: &QuantileRow) -> bool {
        self.count.is_none_or(|count| count as f64 * tail_fraction(row.fraction) > MIN_TAIL_REQUESTS - 1e-3)
    }

    /// Returns what may make the mean unrepresentative of typical requests, if anything.
    fn mean_distortion(&self, series: &RawSeries) -> Option<&'static str> {
        let mean = series.mean?;
        let slowest = series.quantiles.iter().find(|row| row.fraction == 1.0).map_or(Span::MAX, |row| row.value);
        let has_stalls = usable_rows(&series.quantiles).any(|row| self.is_possible_stall(row));
        if has_stalls || !series.omits_failures && self.failure_rate * slowest.as_ms() > MAX_MEAN_ERROR * mean.as_ms() {
            return Some("failures");
        }
        let highest = usable_rows(&series.quantiles).filter(|row| row.fraction >= 0.9).map(|row| row.value).max()?;
        (mean > highest).then_some("a few very slow requests")
    }
}

/// Returns the fraction of requests that failed slowly, as timeouts do: they took at least the P99 of the successful
/// requests. Faster failures are ignored, because they do not take a slow request out of the statistics.
fn slow_failure_rate(successes: &[Span], failures: &[Span]) -> f64 {
    let Some(slow) = successes.get(successes.len() * 99 / 100) else { return 0.0 };
    let count = failures.iter().filter(|latency| *latency >= slow).count();
    count as f64 / (count + successes.len()) as f64
}
