//! Where latency over time would hide an outage: buckets in which operations fail, or in which closed clients stall.

use super::over_time::Bucket;
use crate::measure::humanize::{duration_ms, precise_percent};
use crate::results::numbers::Gap;

/// With fewer operations in its fullest bucket, half as many in another may be noise.
const OPERATIONS_MIN: f64 = 100.0;

/// The stretches of time in which failures reach a latency, each with the share of operations that fail.
pub(super) fn failures(buckets: &[Bucket]) -> Vec<String> {
    let fails = |bucket: &Bucket| bucket.cell.value == Err(Gap::Failures);
    let stretches = buckets.chunk_by(|bucket, next| fails(bucket) == fails(next)).filter(|stretch| fails(&stretch[0]));
    stretches.map(failure_words).collect()
}

fn failure_words(stretch: &[Bucket]) -> String {
    let most = stretch.iter().map(|bucket| bucket.cell.failed).fold(0.0, f64::max);
    let up_to = if stretch.iter().any(|bucket| bucket.cell.failed < most) { "up to " } else { "" };
    format!(
        "{} to {} ({up_to}{} fail)",
        duration_ms(stretch[0].at_ms),
        duration_ms(stretch[stretch.len() - 1].to_ms),
        precise_percent(most)
    )
}

/// Whether, while the load lasts, operations begin at less than half the rate of an earlier or later bucket.
pub(super) fn has_stall(buckets: &[Bucket], load_ends_ms: f64) -> bool {
    // Clients that start late may do so within a bucket.
    let idle = buckets.iter().take_while(|bucket| bucket.operations == 0.0).count();
    let loaded = buckets.iter().skip(idle + idle.min(1)).filter(|bucket| bucket.to_ms <= load_ends_ms);
    let rate = |bucket: &Bucket| bucket.operations / (bucket.to_ms - bucket.at_ms);
    let highest = loaded.clone().filter(|bucket| bucket.operations >= OPERATIONS_MIN).map(rate).fold(0.0, f64::max);
    loaded.into_iter().any(|bucket| rate(bucket) < highest / 2.0)
}
