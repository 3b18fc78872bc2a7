//! One side's reconciliation policy in an exchange, and the opaque ids under which it sees keys.
//!
//! Real keys are not dense integers, so a policy that saw [`KeyId`]s could beat Merkle trees by encoding alone.

use std::collections::BTreeSet;

use crate::kernel::ids::{KeyId, SegmentId};
use crate::kernel::rng::{Purpose, Stream, derive};
use crate::node::Context;
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::{Entry, Reconciliation};

use super::message::RangeBounds;

#[derive(Debug)]
pub(super) struct PolicySide {
    pub policy: PolicyInstance<dyn Reconciliation>,
    /// The total length of the policy messages so far, in both directions.
    pub bytes: u64,
    /// The compared segments, in ascending order.
    segments: Vec<SegmentId>,
}

impl PolicySide {
    /// Creates a policy with the random stream of `entity`, and gives it a snapshot of `ranges`.
    pub(super) fn load(cx: &mut Context, entity: u64, ranges: &[RangeBounds]) -> PolicySide {
        let segments = segments_of(ranges, cx.placement().ring.segments());
        let config = &cx.shared.config;
        let plugin = config.reconciliation.as_ref().expect("only a policy offers ranges");
        let mut policy = plugin.instantiate(Stream::new(config.seed, Purpose::Reconciliation, entity));
        let entries = snapshot(cx, &segments);
        policy.call(cx.now, |policy, policy_cx| policy.load(policy_cx, entries));
        PolicySide { policy, bytes: 0, segments }
    }

    /// Converts the opaque ids that the policy has named to keys. Fails the run if one is not a compared key.
    pub(super) fn resolve(&self, cx: &Context, ids: &[u128]) -> BTreeSet<KeyId> {
        let resolve = |&id: &u128| {
            find_key(cx, &self.segments, id).unwrap_or_else(|| {
                self.policy.fail(&format!("named the key {id:032x}, which is not in the ranges that both sides share"))
            })
        };
        ids.iter().map(resolve).collect()
    }
}

/// Returns the opaque id of a key. Its lowest 32 bits hold the [`KeyId`], masked with a hash of the upper half.
fn opaque_id(key: KeyId) -> u128 {
    let high = derive(u64::from(key.0), 1);
    u128::from(high) << 64 | u128::from(derive(high, 1) ^ u64::from(key.0))
}

/// Returns the key with this opaque id, if it lies in one of the sorted `segments`.
fn find_key(cx: &Context, segments: &[SegmentId], id: u128) -> Option<KeyId> {
    let key = KeyId((derive((id >> 64) as u64, 1) ^ id as u64) as u32);
    let exists = key.0 < cx.shared.keys.len() && opaque_id(key) == id;
    (exists && segments.binary_search(&cx.shared.keys.segment(key)).is_ok()).then_some(key)
}

/// Returns the sorted segments of `ranges`. They do not depend on the ring, which may change during an exchange.
fn segments_of(ranges: &[RangeBounds], segment_count: u32) -> Vec<SegmentId> {
    let mut segments = Vec::new();
    for range in ranges {
        let counted_back = |steps: u32| SegmentId((range.last.0 + segment_count - steps) % segment_count);
        segments.extend((0..range.segments).map(counted_back));
    }
    segments.sort_unstable();
    segments
}

/// Returns this node's entries in `segments`, sorted by opaque id.
fn snapshot(cx: &Context, segments: &[SegmentId]) -> Vec<Entry> {
    let keys = segments.iter().flat_map(|&segment| cx.shared.keys.keys_of(segment));
    let entries = keys.map(|&key| Entry { key: opaque_id(key), hash: cx.disk.table.hash(key) });
    let mut stored: Vec<Entry> = entries.filter(|entry| entry.hash != 0).collect();
    stored.sort_unstable();
    stored
}
