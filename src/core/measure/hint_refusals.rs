//! Tells a dropped hint from one that a full stand-in only passed on.
//!
//! A node counts each hint that it has no room for, since it cannot know whether the coordinator finds another stand-in.
//! A hint is dropped once, by the last node that was asked, and not at all if that node stores it.

use std::collections::BTreeMap;

use super::window::WindowTotals;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::version::WriteId;

/// A refusal is remembered for at least this long, which outlasts the search for a stand-in.
const MEMORY: Span = Span::from_secs(30);

/// Where a refusal was counted.
#[derive(Clone, Copy, Debug)]
pub(super) struct HintRefusal {
    pub node: NodeId,
    pub windows: u64,
    pub bucket: Option<u32>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct HintRefusals {
    /// The last refusal of each write for each owner: since `renewed_at`, and in the period before.
    last: [BTreeMap<(WriteId, NodeId), HintRefusal>; 2],
    renewed_at: SimTime,
    /// The refusals that were not the last, by the mask of their windows and by node.
    by_windows: BTreeMap<(u64, NodeId), u64>,
    by_bucket: BTreeMap<(u32, NodeId), u64>,
}

impl HintRefusals {
    /// A node was asked to keep a write for an owner, so an earlier refusal of that hint has not dropped it.
    pub fn on_hint_offered(&mut self, hint: (WriteId, NodeId)) {
        let Some(HintRefusal { node, windows, bucket }) = self.last.iter_mut().find_map(|all| all.remove(&hint)) else {
            return;
        };
        *self.by_windows.entry((windows, node)).or_default() += 1;
        if let Some(bucket) = bucket {
            *self.by_bucket.entry((bucket, node)).or_default() += 1;
        }
    }

    pub fn on_refused(&mut self, now: SimTime, hint: (WriteId, NodeId), refusal: HintRefusal) {
        self.on_hint_offered(hint);
        if now.since(self.renewed_at) > MEMORY {
            self.last[1] = std::mem::take(&mut self.last[0]);
            self.renewed_at = now;
        }
        self.last[0].insert(hint, refusal);
    }

    /// Takes the hints that were passed on out of the nodes' counts. A write stands for `sample` real ones.
    pub fn adjust_dropped_counts(&self, windows: &mut [WindowTotals], sample: u64) {
        for (&(mask, node), count) in &self.by_windows {
            for (_, window) in windows.iter_mut().enumerate().filter(|(number, _)| mask >> number & 1 == 1) {
                let dropped = &mut window.nodes[node.index()].hints_dropped;
                *dropped = dropped.saturating_sub(count * sample);
            }
        }
    }

    /// The hints that some nodes, or all, passed on in a bucket of the series.
    pub fn redirected_count(&self, bucket: u32, nodes: Option<&[NodeId]>) -> u64 {
        let all = self.by_bucket.range((bucket, NodeId(0))..(bucket + 1, NodeId(0)));
        all.filter(|((_, node), _)| nodes.is_none_or(|nodes| nodes.contains(node))).map(|(_, count)| count).sum()
    }
}
