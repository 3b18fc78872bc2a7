//! Lets a read under dotted version vectors stop its search for missed writes early.
//!
//! A dotted version has seen all that the versions in its past had seen. So a read that has seen the tips of a key, its
//! acknowledged versions that no other acknowledged one has seen, has missed nothing. Clocks cannot tell that: a client
//! that only writes never sees the counters of the others, and its clock stays at the first gap.

use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;
use crate::version::{Dot, Version};

/// A list of tips is made after at least one acknowledgement for so many tips, which bounds the memory of all lists.
const TIPS_PER_ACK: usize = 8;

/// The tips of the keys that have several.
#[derive(Clone, Debug, Default)]
pub(super) struct AckFrontiers(Map<KeyId, OfKey>);

#[derive(Clone, Debug)]
struct OfKey {
    dots: Vec<Dot>,
    acks_since_list: usize,
}

impl AckFrontiers {
    /// Adds an acknowledged version that does not replace all earlier ones, the last of which was `previous`.
    pub fn add(&mut self, key: KeyId, version: &Version, previous: Dot) {
        let tips = self.0.entry(key).or_insert_with(|| OfKey { dots: vec![previous], acks_since_list: 0 });
        tips.dots.retain(|dot| !version.has_seen(*dot));
        tips.dots.push(version.dot());
        tips.acks_since_list += 1;
    }

    /// A version has replaced all earlier ones.
    pub fn remove(&mut self, key: KeyId) {
        self.0.remove(&key);
    }

    /// The tips of a key, unless they were listed too recently.
    pub fn snapshot_if_due(&mut self, key: KeyId) -> Option<Box<[Dot]>> {
        let tips = self.0.get_mut(&key).filter(|tips| tips.acks_since_list * TIPS_PER_ACK >= tips.dots.len())?;
        tips.acks_since_list = 0;
        Some(tips.dots.as_slice().into())
    }
}

/// Whether each tip is one of these versions, which are sorted by dot, or in the past of one.
pub(super) fn is_covered_by(tips: &[Dot], versions: &[Version]) -> bool {
    tips.iter().all(|&tip| {
        versions.binary_search_by_key(&tip, Version::dot).is_ok()
            || versions.iter().any(|version| version.has_seen(tip))
    })
}
