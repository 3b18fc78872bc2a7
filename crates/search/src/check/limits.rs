//! Tells a limit that forbids too much of a harm from one that demands it.

use dynamo_sim_core::check::{BoundKind, Expectation, Subject};

/// Returns whether `value` is on the harmful side of a bound that `limit` has in this setting.
pub(super) fn exceeds_limit(limit: &Expectation, setting: u32, value: f64) -> bool {
    let Subject::Metric { query, versus: None, bounds, .. } = &limit.subject else { return false };
    let Some(position) = limit.settings.iter().position(|other| *other == setting) else { return false };
    bounds.iter().any(|bound| {
        let Some(threshold) = limit.bound_at(bound, position) else { return false };
        match (query.metric.is_more_better(), bound.kind) {
            (false, BoundKind::AtMost | BoundKind::Equals) => value > threshold,
            (false, BoundKind::Below) => value >= threshold,
            (true, BoundKind::AtLeast | BoundKind::Equals) => value < threshold,
            (true, BoundKind::Above) => value <= threshold,
            _ => false,
        }
    })
}
