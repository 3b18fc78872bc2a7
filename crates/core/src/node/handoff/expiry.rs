//! Limits on the age of hints, which the paper does not have: a time to live, and the hint window, after which no more
//! hints are stored for an owner that is down.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::protocol::node_event::NodeEvent;
use crate::store::hints::HintKey;
use crate::version::Version;

/// Drops the hints that have outlived their time to live.
pub(super) fn expire(cx: &mut Context) {
    let Some(ttl) = cx.shared.config.hints.and_then(|hints| hints.ttl) else { return };
    cx.record_hint_age();
    let expired = cx.disk.hints.expire(cx.now, ttl);
    report_expired(cx, expired);
}

/// Drops the hints for a node that has left the ring.
pub(super) fn expire_all_for(cx: &mut Context, owner: NodeId) {
    cx.record_hint_age();
    let expired = cx.disk.hints.batch(owner, None, u32::MAX, |_| true);
    expired.iter().for_each(|(hint_key, _)| _ = cx.disk.hints.remove(*hint_key));
    report_expired(cx, expired);
}

fn report_expired(cx: &mut Context, expired: Vec<(HintKey, Version)>) {
    for (hint_key, version) in expired {
        cx.stats.hints_expired += cx.disk.hints.weight(hint_key.key);
        cx.out.report(|| NodeEvent::HintDropped { owner: hint_key.owner, key: hint_key.key, expired: true, version });
    }
    cx.update_hint_gauges();
}

/// Drops expired hints between two scans if their time to live is the lifetime of tombstones. An older hint could
/// resurrect a value whose tombstone has been removed.
pub(super) fn expire_before_sending(cx: &mut Context) {
    if cx.shared.config.hints.is_some_and(|hints| hints.ttl_follows_tombstones) {
        expire(cx);
    }
}

impl Context<'_> {
    /// Returns whether `owner` has been down for longer than the hint window, so that no more hints are stored for it.
    /// The outage counts from the start of this node's suspicion or from the owner's oldest hint here, whichever is
    /// earlier. Unlike the suspicion, the hint survives a restart of this node. ScyllaDB counts only the suspicion.
    pub(super) fn is_past_hint_window(&self, owner: NodeId) -> bool {
        let Some(window) = self.shared.config.hints.and_then(|hints| hints.window) else { return false };
        let suspected_at = self.memory.suspected_at.get(&owner).copied();
        let suspected_at =
            if !self.trusts(owner) || mutant::is(Mutant::HINT_WINDOW_FROM_OLD_SUSPICION) { suspected_at } else { None };
        let restarts = self.shared.config.membership.rules.hint_rules().window_restarts.rule;
        let oldest_hint = if restarts { None } else { self.disk.hints.oldest_of(owner) };
        suspected_at.into_iter().chain(oldest_hint).any(|since| self.now.since(since) > window)
    }
}
