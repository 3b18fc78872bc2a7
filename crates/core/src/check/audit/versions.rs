//! Audits the versions that coordinators create: each has the client's value, a clock descending from its context, and
//! the configured timestamp.

use super::replicas::ReplicaAudit;
use super::step::AuditedStep;
use super::stored_versions::ShadowTable;
use crate::kernel::ids::{ActorId, KeyId};
use crate::node::message::{Message, Put};
use crate::protocol::config::StampClock;
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::version::{NextCounter, Scheme, Version};

/// Audits the versions that one node creates.
#[derive(Default)]
pub(super) struct VersionAudit {
    /// `None` if the node may have lost its last timestamp.
    last_stamp: Option<u64>,
    actor: Option<ActorId>,
    has_lost_data: bool,
}

impl VersionAudit {
    pub(super) fn on_data_lost(&mut self, has_lost: bool, crash: Option<DiskFate>) {
        self.has_lost_data |= has_lost;
        if matches!(crash, None | Some(DiskFate::Lost)) {
            self.last_stamp = None;
        }
    }

    /// Must be called before `table` and `replica` process the step.
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, table: &ShadowTable, replica: &ReplicaAudit) {
        let Some(Message::Put { key, put, .. }) = step.received.map(|msg| msg.message) else { return };
        let Some(NodeEvent::Coordinated { version, .. }) =
            step.node_events.iter().find(|node_event| matches!(node_event, NodeEvent::Coordinated { .. }))
        else {
            return;
        };
        let name = step.names().key(*key);
        let actor = version.dot().actor;
        let matches_put = *version.value() == put.value && version.size() == put.size && actor.node() == step.node_id;
        require!(
            step,
            VersionsFollowContexts,
            matches_put,
            "created a version of {name} that does not match the client's write"
        );
        let has_valid_delete_time = !version.is_tombstone() || version.deleted_at() == step.local_time(step.node);
        require!(step, LifetimesAreKept, has_valid_delete_time, "recorded the wrong deletion time for {name}");
        let has_valid_stamp = self.is_stamp_valid(step, version.stamp(), put, table.versions(*key));
        require!(
            step,
            VersionsFollowContexts,
            has_valid_stamp,
            "gave a write of {name} a timestamp that does not match the configured clock"
        );
        check_clock(step, (*key, version), put);
        if matches!(step.scheme(), Scheme::VectorClock { next: NextCounter::Merged, max_entries: None }) {
            let mut local = table.versions(*key).iter().chain(replica.queued_versions(*key));
            let covers_local = local.all(|stored| version.whole_clock_covers(stored.clock()));
            require!(
                step,
                VersionsFollowContexts,
                covers_local,
                "did not merge the vector clocks of its stored versions of {name}"
            );
        }
        let needs_new_actor = std::mem::take(&mut self.has_lost_data) && step.protocol().versioning.new_id_after_wipe;
        let is_reused = self.actor.replace(actor) == Some(actor);
        require!(
            step,
            IncarnationsAreSeparate,
            !(needs_new_actor && is_reused),
            "reused its old vector clock ID after losing data, although `new_id_after_wipe` is set"
        );
        self.last_stamp = Some(version.stamp());
    }

    fn is_stamp_valid(&self, step: &AuditedStep<'_>, stamp: u64, put: &Put, stored: &[Version]) -> bool {
        let versioning = step.protocol().versioning;
        let rounded = |time: u64| time - time % versioning.tick;
        let clock = rounded(step.local_time(step.node).0);
        match (versioning.stamp, self.last_stamp) {
            (StampClock::Wall, _) if versioning.follows_context => {
                stamp == put.context.iter().map(|seen| seen.stamp() + 1).fold(clock.max(1), u64::max)
            }
            (StampClock::Wall, _) => stamp == clock,
            (StampClock::Client, _) => stamp == rounded(put.client_stamp),
            (StampClock::Node, Some(last)) => stamp == clock.max(last + 1),
            (StampClock::Node, None) => stamp >= clock,
            (StampClock::Lamport, last) => {
                stored.iter().chain(put.context.iter()).map(Version::stamp).chain(last).all(|earlier| stamp > earlier)
            }
        }
    }
}

/// Checks that a vector clock covers the client's context, and, unless clocks are merged, claims nothing more about
/// other nodes.
fn check_clock(step: &AuditedStep<'_>, (key, version): (KeyId, &Version), put: &Put) {
    let Scheme::VectorClock { next, max_entries } = step.scheme() else { return };
    let name = step.names().key(key);
    let clock = version.clock();
    let covers_context = put.context.iter().all(|seen| version.whole_clock_covers(seen.clock()));
    require!(
        step,
        VersionsFollowContexts,
        covers_context,
        "created a version of {name} that does not descend from the write's causal context"
    );
    let mut others = clock.entries().iter().filter(|entry| entry.actor != version.dot().actor);
    let is_within_context = next == NextCounter::Merged
        || others.all(|entry| put.context.iter().any(|seen| seen.clock().get(entry.actor) == entry.counter));
    require!(
        step,
        VersionsFollowContexts,
        is_within_context,
        "created a version of {name} whose vector clock has entries that are not in the write's causal context"
    );
    let is_within_limit = max_entries.is_none_or(|max| clock.len() as u64 <= u64::from(max));
    require!(
        step,
        LimitsAreKept,
        is_within_limit,
        "created a vector clock with {} entries for {name}, which exceeds the limit",
        clock.len()
    );
}
