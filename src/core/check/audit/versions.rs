//! The version that a coordinator makes: the client's value, a clock that follows its context, the configured stamp.

use super::replicas::ReplicaAudit;
use super::step::AuditedStep;
use super::stored_versions::ShadowTable;
use crate::kernel::ids::{ActorId, KeyId};
use crate::node::message::{Message, Put};
use crate::protocol::config::StampClock;
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::version::{NextCounter, Scheme, Version};

/// What one node has issued.
#[derive(Default)]
pub(super) struct VersionAudit {
    /// `None` if it may have been lost.
    last_stamp: Option<u64>,
    actor: Option<ActorId>,
    has_lost_data: bool,
}

impl VersionAudit {
    pub fn on_data_lost(&mut self, has_lost: bool, crash: Option<DiskFate>) {
        self.has_lost_data |= has_lost;
        if matches!(crash, None | Some(DiskFate::Lost)) {
            self.last_stamp = None;
        }
    }

    /// Call it before `copies` and `replica` have seen the step.
    pub fn on_step(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable, replica: &ReplicaAudit) {
        let Some(Message::Put { key, put, .. }) = at.received.map(|mail| mail.message) else { return };
        let Some(NodeEvent::Coordinated { version, .. }) =
            at.node_events.iter().find(|node_event| matches!(node_event, NodeEvent::Coordinated { .. }))
        else {
            return;
        };
        let name = at.names().key(*key);
        let actor = version.dot().actor;
        let is_clients = *version.value() == put.value && version.size() == put.size && actor.node() == at.node_id;
        require!(at, VersionsFollowContexts, is_clients, "made a version of {name} that is not its client's write");
        let is_dated = !version.is_tombstone() || version.deleted_at() == at.local_time(at.node);
        require!(at, LifetimesAreKept, is_dated, "dated a delete of {name} wrongly");
        let is_stamped = self.is_stamped_rightly(at, version.stamp(), put, copies.versions(*key));
        require!(at, VersionsFollowContexts, is_stamped, "gave a write of {name} a stamp that is not its clock's");
        clock_follows_context(at, (*key, version), put);
        if matches!(at.scheme(), Scheme::VectorClock { next: NextCounter::Merged, max_entries: None }) {
            let mut local = copies.versions(*key).iter().chain(replica.queued_versions(*key));
            let has_all = local.all(|held| version.whole_clock_covers(held.clock()));
            require!(at, VersionsFollowContexts, has_all, "did not merge the clocks of its copies of {name}");
        }
        let must_be_new = std::mem::take(&mut self.has_lost_data) && at.protocol().versioning.new_id_after_wipe;
        let is_reused = self.actor.replace(actor) == Some(actor);
        require!(at, IncarnationsAreSeparate, !(must_be_new && is_reused), "kept its identity after it lost data");
        self.last_stamp = Some(version.stamp());
    }

    fn is_stamped_rightly(&self, at: &AuditedStep<'_>, stamp: u64, put: &Put, held: &[Version]) -> bool {
        let versioning = at.protocol().versioning;
        let rounded = |time: u64| time - time % versioning.tick;
        let clock = rounded(at.local_time(at.node).0);
        match (versioning.stamp, self.last_stamp) {
            (StampClock::Wall, _) if versioning.follows_context => {
                stamp == put.context.iter().map(|seen| seen.stamp() + 1).fold(clock.max(1), u64::max)
            }
            (StampClock::Wall, _) => stamp == clock,
            (StampClock::Client, _) => stamp == rounded(put.client_stamp),
            (StampClock::Node, Some(last)) => stamp == clock.max(last + 1),
            (StampClock::Node, None) => stamp >= clock,
            (StampClock::Lamport, last) => {
                held.iter().chain(put.context.iter()).map(Version::stamp).chain(last).all(|earlier| stamp > earlier)
            }
        }
    }
}

/// A vector clock has all that the client had seen, and of other nodes no more.
fn clock_follows_context(at: &AuditedStep<'_>, (key, version): (KeyId, &Version), put: &Put) {
    let Scheme::VectorClock { next, max_entries } = at.scheme() else { return };
    let name = at.names().key(key);
    let clock = version.clock();
    let has_all = put.context.iter().all(|seen| version.whole_clock_covers(seen.clock()));
    require!(at, VersionsFollowContexts, has_all, "made a version of {name} that does not descend from its context");
    let mut others = clock.entries().iter().filter(|entry| entry.actor != version.dot().actor);
    let has_no_more = next == NextCounter::Merged
        || others.all(|entry| put.context.iter().any(|seen| seen.clock().get(entry.actor) == entry.counter));
    require!(at, VersionsFollowContexts, has_no_more, "made a version of {name} that claims more than its context");
    let is_short = max_entries.is_none_or(|most| clock.len() as u64 <= u64::from(most));
    require!(at, LimitsAreKept, is_short, "made a clock of {} entries for {name}", clock.len());
}
