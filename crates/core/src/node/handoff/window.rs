//! How many hints a node sends to an owner before it waits for an acknowledgement ([`HintsInFlight`]).

use crate::kernel::ids::KeyId;
use crate::kernel::time::Span;
use crate::node::Context;
use crate::protocol::config::HintsInFlight;
use crate::store::HintKey;
use crate::version::Version;

use super::{Batch, Handoff, HintRoute};

/// The maximum number of hints in one message, unless all hints in flight travel together.
const BATCH_HINTS_MAX: u32 = 64;

impl Handoff {
    /// Returns whether the route's unacknowledged batches leave room for another. `starts_over` is true for a scan.
    pub(super) fn has_room(&self, cx: &Context, route: HintRoute, starts_over: bool) -> bool {
        let unacknowledged = || self.batches.values().filter(|batch| batch.route == route);
        let is_idle = unacknowledged().all(|batch| batch.is_late);
        let Some(page_size) = page_size(cx, route) else { return is_idle };
        // Cassandra waits for a whole page before it reads the next, but its rate limiter saves up the time of that wait.
        // The page therefore limits the rate as a sliding window does. After a timeout it sends nothing new.
        if unacknowledged().any(|batch| batch.is_late) || self.is_page_lost(cx, route) {
            is_idle && starts_over
        } else {
            unacknowledged().map(|batch| batch.bytes).sum::<u64>() < page_size
        }
    }

    /// Returns whether a batch of the route waits for the link beyond the store's timeout. Cassandra then sends the
    /// whole page again, so no acknowledgement counts. A sampled hint represents many, so its wait says nothing.
    pub(super) fn is_page_lost(&self, cx: &Context, route: HintRoute) -> bool {
        let (Some(timeout), Some(_)) = (cx.shared.config.hint_page_timeout(), page_size(cx, route)) else {
            return false;
        };
        self.batches.values().any(|batch| {
            batch.route == route
                && batch.departs_at > batch.sent_at + timeout
                && batch.hints.iter().all(|hint| cx.disk.hints.weight(hint.key) == 1)
        })
    }

    /// Returns how many more hints this node may have in flight, if all owners share that limit.
    pub(super) fn free_slots(&self, cx: &Context) -> Option<u64> {
        let HintsInFlight::Shared { count } = cx.shared.config.hints_in_flight else { return None };
        let in_flight = self.batches.values().filter(|batch| !batch.is_late).flat_map(|batch| &batch.hints);
        let used: u64 = in_flight.map(|hint| cx.disk.hints.weight(hint.key)).sum();
        Some(u64::from(count).saturating_sub(used))
    }

    /// Gives the free slots of a shared window to the routes that have waited longest.
    pub(super) fn fill_free_slots(&mut self, cx: &mut Context) {
        while self.free_slots(cx) != Some(0)
            && let Some((route, after)) = self.waiting_for_slots.pop_front()
        {
            self.deliver(cx, route, after);
        }
    }

    /// Ends a batch with the hint that fills the window, counting the real hints that each sampled one represents.
    pub(super) fn fit_into_window(&self, cx: &Context, route: HintRoute, batch: &mut Vec<(HintKey, Version)>) {
        let in_flight = self.batches.values().filter(|other| other.route == route && !other.is_late);
        let mut bytes: u64 = in_flight.map(|other| other.bytes).sum();
        let mut hints = 0;
        let free_slots = self.free_slots(cx);
        let fills_window = |(hint_key, version): &(HintKey, Version)| {
            hints += cx.disk.hints.weight(hint_key.key);
            bytes += real_bytes(cx, hint_key.key, version);
            match cx.shared.config.hints_in_flight {
                HintsInFlight::Concurrent { count } => hints >= u64::from(count),
                HintsInFlight::Shared { .. } => Some(hints) >= free_slots,
                HintsInFlight::Batch | HintsInFlight::Page { .. } => {
                    page_size(cx, route).is_some_and(|size| bytes >= size)
                }
            }
        };
        if let Some(last) = batch.iter().position(fills_window) {
            batch.truncate(last + 1);
        }
    }

    /// Holds back the next batch of a sampled run, if the acknowledged one represents more real hints than fit one round
    /// trip.
    pub(super) fn pace_sampled_hints(&mut self, cx: &Context, batch: &Batch) {
        let real_hints: u64 = batch.hints.iter().map(|hint| cx.disk.hints.weight(hint.key)).sum();
        let per_round_trip = match cx.shared.config.hints_in_flight {
            HintsInFlight::Batch => return,
            HintsInFlight::Page { size } => size.div_ceil((batch.bytes / real_hints.max(1)).max(1)),
            HintsInFlight::Concurrent { count } | HintsInFlight::Shared { count } => count.into(),
        };
        let is_sampled = real_hints > batch.hints.len() as u64;
        if is_sampled && real_hints > per_round_trip && !batch.is_late {
            let further_round_trips = real_hints as f64 / per_round_trip as f64 - 1.0;
            let pause = Span((cx.now.since(batch.sent_at).0 as f64 * further_round_trips) as u64);
            let free_at = self.throttle.free_at_mut(cx, batch.route.to);
            *free_at = (*free_at).max(cx.now + pause.min(Span::MAX));
        }
    }
}

/// Returns the limit on a route's unacknowledged bytes, or `None` if it has one batch in flight at a time. Hints for a
/// new owner are offered first, so they always travel one batch at a time.
pub(super) fn page_size(cx: &Context, route: HintRoute) -> Option<u64> {
    match cx.shared.config.hints_in_flight {
        HintsInFlight::Page { size } if route.to == route.owner && route.to != cx.id => Some(size),
        HintsInFlight::Page { .. }
        | HintsInFlight::Batch
        | HintsInFlight::Concurrent { .. }
        | HintsInFlight::Shared { .. } => None,
    }
}

pub(super) fn max_batch_len(cx: &Context) -> u32 {
    match cx.shared.config.hints_in_flight {
        HintsInFlight::Concurrent { count } | HintsInFlight::Shared { count } => count,
        HintsInFlight::Batch | HintsInFlight::Page { .. } => BATCH_HINTS_MAX,
    }
}

/// Returns the bytes of all real hints that a simulated hint represents.
pub(super) fn real_bytes(cx: &Context, key: KeyId, version: &Version) -> u64 {
    version.wire_bytes() * cx.disk.hints.weight(key)
}
