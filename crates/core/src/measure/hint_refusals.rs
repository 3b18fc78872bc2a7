//! Distinguishes dropped hints from hints that a full stand-in refused and that were then offered to another node.
//!
//! A node counts every hint it has no room for, since it cannot know whether the coordinator finds another stand-in.
//! Only the last node asked should count a drop, and only if it also refuses.

use std::collections::BTreeMap;

use super::window::WindowTotals;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::version::WriteId;

/// The minimum time a refusal is remembered; longer than the search for a stand-in.
const RETENTION: Span = Span::from_secs(30);

/// Where a refusal was counted.
#[derive(Clone, Copy, Debug)]
pub(super) struct HintRefusal {
    pub node: NodeId,
    pub windows: u64,
    pub bucket: Option<u32>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct HintRefusals {
    /// The latest refusal per (write, owner), in two generations: since `rotated_at`, and the period before.
    latest: [BTreeMap<(WriteId, NodeId), HintRefusal>; 2],
    rotated_at: SimTime,
    /// Superseded refusals, keyed by window mask and node.
    by_windows: BTreeMap<(u64, NodeId), u64>,
    by_bucket: BTreeMap<(u32, NodeId), u64>,
}

impl HintRefusals {
    /// Records that a hint was offered to a node, which supersedes any earlier refusal.
    pub(super) fn on_hint_offered(&mut self, hint: (WriteId, NodeId)) {
        let Some(HintRefusal { node, windows, bucket }) =
            self.latest.iter_mut().find_map(|generation| generation.remove(&hint))
        else {
            return;
        };
        *self.by_windows.entry((windows, node)).or_default() += 1;
        if let Some(bucket) = bucket {
            *self.by_bucket.entry((bucket, node)).or_default() += 1;
        }
    }

    pub(super) fn on_refused(&mut self, now: SimTime, hint: (WriteId, NodeId), refusal: HintRefusal) {
        self.on_hint_offered(hint);
        if now.since(self.rotated_at) > RETENTION {
            self.latest[1] = std::mem::take(&mut self.latest[0]);
            self.rotated_at = now;
        }
        self.latest[0].insert(hint, refusal);
    }

    /// Subtracts redirected hints from the nodes' drop counts. Each write represents `sample` real ones.
    pub(super) fn adjust_dropped_counts(&self, windows: &mut [WindowTotals], sample: u64) {
        for (&(mask, node), count) in &self.by_windows {
            for (_, window) in windows.iter_mut().enumerate().filter(|(index, _)| mask >> index & 1 == 1) {
                let dropped = &mut window.nodes[node.index()].hints_dropped;
                *dropped = dropped.saturating_sub(count * sample);
            }
        }
    }

    /// Counts the hints redirected in a series bucket by `nodes` (`None`: all nodes).
    pub(super) fn redirected_count(&self, bucket: u32, nodes: Option<&[NodeId]>) -> u64 {
        let entries = self.by_bucket.range((bucket, NodeId(0))..(bucket + 1, NodeId(0)));
        entries.filter(|((_, node), _)| nodes.is_none_or(|nodes| nodes.contains(node))).map(|(_, count)| count).sum()
    }
}
