//! Warns about throttles that have little effect. A sender waits after a batch rather than before it, so it finishes
//! one batch too early.

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject, RunConfig};
use dynamo_sim_core::measure::humanize::duration_ms;
use dynamo_sim_core::measure::{Metric, RunMetrics, Scope};
use dynamo_sim_core::protocol::Stats;

/// A single batch defeats the throttle if it takes more than this fraction of the total time.
const MAX_BATCH_FRACTION: f64 = 0.25;

/// The throttle delay, in milliseconds, above which a batch of hints or anti-entropy counts as oversized. They send
/// about a second's worth at a time, so only a single large value makes a batch this long.
const OVERSIZED_MS: f64 = 2_000.0;

const TRANSFER: &str = "transfer";
const LARGE_VALUES_CAUSE: &str = "values are";

/// Returns a notice for each throttle where a single batch made up a large part of the work.
pub(crate) fn oversized_batch_notices(config: &RunConfig, measured: &RunMetrics) -> Vec<Notice> {
    // Skip scaled-down runs, in which each simulated key represents more real data. The simulator chose their batch
    // sizes, not the user.
    if config.bulk.is_some() || !measured.has_full_load() {
        return Vec::new();
    }
    let time = |metric| measured.value(&metric, &Scope::default()).number().unwrap_or(f64::INFINITY);
    let transfer = config.node.transfer.throttle.and_then(|rate| {
        let batch_ms = max_over_nodes(measured, |stats| stats.transfer_charge_max) / 1e6;
        let is_overfull = batch_ms / 1e3 * rate > 2.0 * config.node.transfer.batch as f64;
        notice(
            TRANSFER,
            if is_overfull { LARGE_VALUES_CAUSE } else { "`cluster.transfer.batch` is" },
            batch_ms,
            time(Metric::MovementTime),
        )
    });
    let oversized = |counter| Some(max_over_nodes(measured, counter) / 1e6).filter(|ms| *ms > OVERSIZED_MS);
    let hints = oversized(|stats| stats.hints_charge_max)
        .and_then(|batch_ms| notice("hints", LARGE_VALUES_CAUSE, batch_ms, time(Metric::HintsDrainTime)));
    let repair = oversized(|stats| stats.exchange_charge_max).and_then(|batch_ms| {
        let total_ms =
            1e3 * max_over_nodes(measured, |stats| stats.exchange_bytes) / config.node.anti_entropy?.throttle?;
        notice("anti_entropy", LARGE_VALUES_CAUSE, batch_ms, total_ms)
    });
    [transfer, hints, repair].into_iter().flatten().collect()
}

/// Returns the maximum of a counter over all nodes.
fn max_over_nodes(measured: &RunMetrics, counter: fn(&Stats) -> u64) -> f64 {
    measured.end().nodes.iter().map(counter).max().unwrap_or(0) as f64
}

fn notice(mechanism: &str, cause: &str, batch_ms: f64, total_ms: f64) -> Option<Notice> {
    if batch_ms > MAX_BATCH_FRACTION * total_ms {
        let kind =
            if mechanism == TRANSFER { NoticeKind::CoarseTransferThrottle } else { NoticeKind::CoarseRepairThrottle };
        let text = format!(
            "{cause} too large for `cluster.{mechanism}.throttle` to be accurate: a node sends its first batch of \
             data unthrottled, so it finishes up to {} sooner than the throttle allows",
            duration_ms(batch_ms)
        );
        Some(Notice::new(kind, text).with_subject(NoticeSubject::Field(format!("cluster.{mechanism}.throttle"))))
    } else {
        None
    }
}
