//! Records statistics and events for stored hints, and updates the state that depends on a new hint. In a sampled run,
//! one hint represents several.

use crate::kernel::ids::{KeyId, NodeId};
use crate::node::Context;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::NodeEvent;
use crate::store::Added;
use crate::version::Version;

/// The kind of request that created a hint.
#[derive(Clone, Copy)]
pub(in crate::node) enum HintSource {
    Write,
    ReadRepair,
    /// A hint that has reached a node that no longer owns its key.
    Readdressed,
}

impl Context<'_> {
    /// Updates the hint buffer, range idle times and tombstone expiry before a hint is stored.
    pub(super) fn prepare_for_hint(&mut self, key: KeyId, version: &Version) {
        self.flush_hints_if_due();
        self.record_stand_in_activity(key);
        self.disk.record_tombstones(self.shared, key, std::slice::from_ref(version));
        self.schedule_tombstone_expiry();
        self.record_hint_age();
    }

    /// Returns the number of real writes that one simulated write represents. A key is repaired once, however many real
    /// reads ask for it.
    fn real_writes(&self, key: KeyId, source: HintSource) -> u64 {
        match source {
            HintSource::Write => self.shared.keys.weights.default_weight,
            HintSource::ReadRepair | HintSource::Readdressed => self.disk.hints.weight(key),
        }
    }

    pub(super) fn count_hint_past_window(&mut self, owner: NodeId, key: KeyId, version: &Version, source: HintSource) {
        self.stats.hints_past_window += self.real_writes(key, source);
        self.out.reach(CoveragePoint::HintPastWindow);
        self.out.report(|| NodeEvent::HintPastWindow { owner, key, version: version.clone() });
    }

    pub(super) fn count_hint(
        &mut self,
        owner: NodeId,
        key: KeyId,
        version: &Version,
        source: HintSource,
        added: Added,
    ) {
        let real_writes = self.real_writes(key, source);
        match added {
            Added::Stored { replaced } => {
                // In a sample, the real writes may outnumber the real keys. The surplus has replaced other hints.
                let weight = self.disk.hints.weight(key);
                let surplus = real_writes.saturating_sub(weight);
                self.stats.hints_created += weight + surplus;
                self.stats.hints_replaced += weight * u64::from(replaced) + surplus;
                let by_read_repair = matches!(source, HintSource::ReadRepair);
                if by_read_repair {
                    self.stats.hints_by_read_repair += weight + surplus;
                }
                self.out.report(|| NodeEvent::HintStored {
                    owner,
                    key,
                    version: version.clone(),
                    replaced,
                    by_read_repair,
                });
            }
            Added::AlreadyThere => self.out.report(|| NodeEvent::HintNotNeeded { key, version: version.clone() }),
            Added::Dropped => {
                self.stats.hints_dropped += real_writes;
                self.out.report(|| NodeEvent::HintDropped { owner, key, expired: false, version: version.clone() });
            }
        }
        self.update_hint_gauges();
    }

    /// Records the age of the oldest hint. Call before removing hints.
    pub(in crate::node) fn record_hint_age(&mut self) {
        self.stats.record_hint_age(self.disk.hints.oldest_at(), self.now);
    }

    /// Updates the statistics of the current and peak number and size of the stored hints.
    pub(in crate::node) fn update_hint_gauges(&mut self) {
        self.stats.hints_held = self.disk.hints.weighted_len();
        self.stats.hints_bytes = self.disk.hints.bytes();
        self.stats.hints_held_max = self.stats.hints_held_max.max(self.stats.hints_held);
        self.stats.hints_held_peak = self.stats.hints_held_peak.max(self.stats.hints_held);
        self.stats.hints_bytes_peak = self.stats.hints_bytes_peak.max(self.stats.hints_bytes);
        self.stats.hints_bytes_max = self.stats.hints_bytes_max.max(self.stats.hints_bytes);
    }
}
