//! Lets a read under dotted version vectors end its search for missed writes early.
//!
//! A key's tips are its acknowledged versions that no other acknowledged version has seen. Dotted causality is
//! transitive, so a read that has seen all tips has missed nothing. Clocks alone cannot show this: a write-only client
//! never sees the dots of other clients' writes, so its clock stops at the first gap.

use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;
use crate::version::{Dot, Version};

/// A snapshot requires at least one new acknowledgement per this many tips, which bounds the memory of all snapshots.
const TIPS_PER_ACK: usize = 8;

/// The tips of each key that has more than one.
#[derive(Clone, Debug, Default)]
pub(super) struct AckFrontiers(Map<KeyId, Frontier>);

#[derive(Clone, Debug)]
struct Frontier {
    dots: Vec<Dot>,
    acks_since_snapshot: usize,
}

impl AckFrontiers {
    /// Adds an acknowledged version that does not supersede all earlier versions, the last of which was `previous`.
    pub(super) fn add(&mut self, key: KeyId, version: &Version, previous: Dot) {
        let tips = self.0.entry(key).or_insert_with(|| Frontier { dots: vec![previous], acks_since_snapshot: 0 });
        tips.dots.retain(|dot| !version.has_seen(*dot));
        tips.dots.push(version.dot());
        tips.acks_since_snapshot += 1;
    }

    /// Clears a key's tips once one version supersedes all others.
    pub(super) fn remove(&mut self, key: KeyId) {
        self.0.remove(&key);
    }

    /// Returns a key's tips, unless the last snapshot is too recent.
    pub(super) fn snapshot_if_due(&mut self, key: KeyId) -> Option<Box<[Dot]>> {
        let tips = self.0.get_mut(&key).filter(|tips| tips.acks_since_snapshot * TIPS_PER_ACK >= tips.dots.len())?;
        tips.acks_since_snapshot = 0;
        Some(tips.dots.as_slice().into())
    }
}

/// Returns whether every tip is in `versions` (sorted by dot) or in the causal past of one.
pub(super) fn is_covered_by(tips: &[Dot], versions: &[Version]) -> bool {
    tips.iter().all(|&tip| {
        versions.binary_search_by_key(&tip, Version::dot).is_ok()
            || versions.iter().any(|version| version.has_seen(tip))
    })
}
