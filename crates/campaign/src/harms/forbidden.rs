//! Recognises expectations that forbid a harm altogether, such as `stale.reads = 0`.

use dynamo_sim_core::check::{Bound, BoundKind, Expectation, Property, Query, QueryFilter, SeedAggregation, Subject};
use dynamo_sim_core::measure::Metric;

use super::{CheckHarmKind, ruled_out_by};
use crate::harms::CheckHarmKindExt;

/// A harm that an expectation requires to be zero, in the whole run or for some clients or window.
pub struct ForbiddenHarm<'a> {
    pub query: &'a Query,
    /// The property whose guarantee rules out the harm.
    pub property: Property,
}

impl ForbiddenHarm<'_> {
    /// `index` is the position of a setting in `expectation.settings`.
    pub fn of(expectation: &Expectation, index: usize) -> Option<ForbiddenHarm<'_>> {
        let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
        // A mean below 1 still allows the harm in some runs.
        let is_count_per_run =
            query.metric.is_whole() && matches!(expectation.over, None | Some(SeedAggregation::Each));
        let means_zero = |bound: &Bound| match (bound.kind, expectation.bound_at(bound, index)) {
            (BoundKind::Equals | BoundKind::AtMost, Some(0.0)) => true,
            (BoundKind::AtMost, Some(limit)) => is_count_per_run && (0.0..1.0).contains(&limit),
            (BoundKind::Below, Some(limit)) => is_count_per_run && limit > 0.0 && limit <= 1.0,
            _ => false,
        };
        let allows_zero = |bound: &Bound| match (bound.kind, expectation.bound_at(bound, index)) {
            (BoundKind::AtLeast, Some(limit)) => limit <= 0.0,
            (BoundKind::AtMost | BoundKind::Below, Some(limit)) => limit > 0.0,
            (_, limit) => limit.is_none(),
        };
        let forbids =
            bounds.iter().any(means_zero) && bounds.iter().all(|bound| means_zero(bound) || allows_zero(bound));
        // No guarantee rules out the return of a removed item, but the same executions bring back a deleted key.
        let is_resurrection = matches!(query.metric, Metric::ResurrectedLasting | Metric::ResurrectedItems);
        let property = if is_resurrection { Property::NoResurrectedDeletes } else { ruled_out_by(&query.metric)? };
        if !forbids {
            return None;
        }
        Some(ForbiddenHarm { query, property })
    }

    /// Returns whether the harm is forbidden for all clients and the whole run.
    pub fn is_unscoped(&self) -> bool {
        self.query.narrow == QueryFilter::default()
    }

    /// Returns the kind of harm, if the metric is its count.
    pub fn counted_kind(&self) -> Option<CheckHarmKind> {
        CheckHarmKind::from_metric(&self.query.metric).filter(|kind| kind.declaration().metric == self.query.metric)
    }
}
