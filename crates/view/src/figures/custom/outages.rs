//! Detects outages that latency over time would hide: buckets in which operations fail or closed-loop clients stall.

use dynamo_sim_campaign::statistics::MissingReason;
use dynamo_sim_core::measure::humanize::{duration_ms, precise_percent};

use super::over_time::Bucket;

/// A bucket needs this many operations to serve as the reference for a stall. With fewer, a drop by half may be noise.
const OPERATIONS_MIN: f64 = 100.0;

/// Describes the periods in which so many operations failed that the latency has no value, each with its failure rate.
pub(super) fn failure_periods(buckets: &[Bucket]) -> Vec<String> {
    let fails = |bucket: &Bucket| bucket.cell.value == Err(MissingReason::TooManyFailures);
    let periods = buckets.chunk_by(|bucket, next| fails(bucket) == fails(next)).filter(|period| fails(&period[0]));
    periods.map(format_failure_period).collect()
}

fn format_failure_period(period: &[Bucket]) -> String {
    let max_rate = period.iter().map(|bucket| bucket.cell.failure_rate).fold(0.0, f64::max);
    let up_to = if period.iter().any(|bucket| bucket.cell.failure_rate < max_rate) { "up to " } else { "" };
    format!(
        "{} to {} ({up_to}{} fail)",
        duration_ms(period[0].at_ms),
        duration_ms(period[period.len() - 1].to_ms),
        precise_percent(max_rate)
    )
}

/// Returns whether, during the load, operations start at less than half the rate of an earlier or later bucket.
pub(super) fn has_stall(buckets: &[Bucket], load_ends_ms: f64) -> bool {
    // Skip the idle buckets at the start, and the bucket after them: clients that start late may be active for only
    // part of it.
    let idle = buckets.iter().take_while(|bucket| bucket.operations == 0.0).count();
    let loaded = buckets.iter().skip(idle + idle.min(1)).filter(|bucket| bucket.to_ms <= load_ends_ms);
    let rate = |bucket: &Bucket| bucket.operations / (bucket.to_ms - bucket.at_ms);
    let highest = loaded.clone().filter(|bucket| bucket.operations >= OPERATIONS_MIN).map(rate).fold(0.0, f64::max);
    loaded.into_iter().any(|bucket| rate(bucket) < highest / 2.0)
}
