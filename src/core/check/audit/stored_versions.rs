//! The copies in the table of one node. A version appears only with a node event, and disappears only for a cause that
//! the configuration allows: a newer version, its lifetime, a confirmed handover, or a fault that takes just what it
//! may.

use std::borrow::Cow;
use std::collections::BTreeSet;

use smallvec::SmallVec;

use super::step::{AuditContext, AuditedStep};
use super::transfers::TransferAudit;
use crate::cluster::config::{Action, Fault, WipeWhat};
use crate::cluster::inspector::Inspected;
use crate::kernel::ids::KeyId;
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::{Deletes, Flush, TombstoneTtlStart};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::store::NodeInitialValues;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

/// One key at one node.
#[derive(Clone, Default)]
pub(super) struct ShadowEntry {
    held: Siblings,
    /// What a crash that loses all it can would leave.
    durable: Siblings,
    /// Since when the node has held some version.
    pub held_since: SimTime,
    /// When it last changed, other than by anti-entropy.
    pub changed_at: SimTime,
    /// When the node last lost a version or a hint that nothing replaced.
    pub lost_at: Option<SimTime>,
}

/// The copies of one node.
#[derive(Default)]
pub(super) struct ShadowTable {
    /// What the node began with, and still has of the keys that are not listed.
    initial: Option<NodeInitialValues>,
    copies: Map<KeyId, ShadowEntry>,
    /// The keys in `copies`.
    keys: Vec<KeyId>,
    /// Keys whose versions are not durable.
    volatile: BTreeSet<KeyId>,
    /// When the tombstones expire, by the node's clock.
    expiries: BTreeSet<(SimTime, KeyId)>,
    /// When the node's clock was last set.
    skew: (i64, SimTime),
}

/// What a step says that it did to a key.
#[derive(Default)]
struct Change<'a> {
    arrived: SmallVec<[&'a Version; 2]>,
    is_by_exchange: bool,
    is_reaped: bool,
    is_removed: bool,
    is_written_out: bool,
    may_be_buffered: bool,
}

fn key_of(node_event: &NodeEvent) -> Option<KeyId> {
    match *node_event {
        NodeEvent::Applied { key, .. } | NodeEvent::Reaped { key } | NodeEvent::WrittenOut { key } => Some(key),
        NodeEvent::Removed { key } | NodeEvent::CleanedUp { key } => Some(key),
        _ => None,
    }
}

/// Whether the step has a write that need not bypass the buffer.
fn has_buffered_write(at: &AuditedStep<'_>) -> bool {
    at.received.iter().chain(at.sent.iter().filter(|mail| mail.peer == at.actor)).any(|mail| match mail.message {
        Message::Write { durable, .. } => !durable,
        Message::Relay(relay) => relay.recipients.iter().any(|copy| copy.node == at.node_id && !copy.durable),
        _ => false,
    })
}

impl ShadowTable {
    /// Takes what a node holds at the beginning.
    pub fn init(&mut self, here: Inspected<'_>) {
        self.initial = here.table().initial().cloned();
    }

    fn entry(&mut self, key: KeyId) -> &mut ShadowEntry {
        self.copies.entry(key).or_insert_with(|| {
            self.keys.push(key);
            ShadowEntry::at_first(self.initial.as_ref(), key).unwrap_or_default()
        })
    }

    /// Lists the keys that the node has changed, whether or not it has said so.
    fn list_changed(&mut self, here: Inspected<'_>) {
        let mut changed = here.table().keys_changed_since(self.initial.as_ref());
        changed.retain(|key| !self.copies.contains_key(key));
        changed.sort_unstable();
        changed.into_iter().for_each(|key| _ = self.entry(key));
    }

    pub fn get(&self, key: KeyId) -> Option<Cow<'_, ShadowEntry>> {
        self.copies
            .get(&key)
            .map(Cow::Borrowed)
            .or_else(|| ShadowEntry::at_first(self.initial.as_ref(), key).map(Cow::Owned))
    }

    /// The versions of a key after the last step that was audited.
    pub fn versions(&self, key: KeyId) -> &[Version] {
        let first = || self.initial.as_ref().and_then(|share| share.get(key)).map_or(&[][..], std::slice::from_ref);
        self.copies.get(&key).map_or_else(first, |copy| &copy.held)
    }

    /// The node has lost a hint for a key.
    pub fn on_hint_removed(&mut self, now: SimTime, key: KeyId) {
        self.entry(key).lost_at = Some(now);
    }

    pub fn on_step(&mut self, at: &AuditedStep<'_>, is_idle: bool, transfers: &TransferAudit) {
        if at.node.hardware().skew != self.skew.0 {
            self.skew = (at.node.hardware().skew, at.now);
        }
        if !at.node_events.is_empty() {
            let mut node_events: SmallVec<[(KeyId, &NodeEvent); 4]> = SmallVec::new();
            for &node_event in &at.node_events {
                if let Some(key) = key_of(node_event) {
                    node_events.push((key, node_event));
                }
            }
            node_events.sort_by_key(|(key, _)| *key);
            for node_events in node_events.chunk_by(|left, right| left.0 == right.0) {
                self.on_node_events(at, node_events, transfers);
            }
            for node_event in &at.node_events {
                if let NodeEvent::HintDelivered { key, .. } | NodeEvent::HintDropped { key, expired: true, .. } =
                    **node_event
                {
                    self.on_hint_removed(at.now, key);
                }
            }
        }
        if let Some(Message::Read { key, .. }) = at.received.map(|mail| mail.message) {
            self.is_unchanged(at, at.node, *key);
        }
        let storage = &at.protocol().storage;
        let flushes = at.background_timer == Some(BackgroundTimer::Flush);
        if flushes || matches!(at.input, Input::Stop) {
            for key in self.volatile.clone() {
                self.record_durability(at.node, key);
            }
        }
        if is_idle && (flushes || storage.flush == Flush::BeforeAck) || flushes && storage.buffer.is_none() {
            require!(at, PeriodsAreKept, self.volatile.is_empty(), "has writes that it should have made durable");
        }
        if let Some(buffer) = storage.buffer
            && storage.flush == Flush::BeforeAck
        {
            require!(
                at,
                LimitsAreKept,
                self.volatile.len() <= buffer.count as usize,
                "buffers more keys than configured"
            );
        }
        if !self.expiries.is_empty() {
            self.tombstones_go(at, at.node);
        }
    }

    fn on_node_events(&mut self, at: &AuditedStep<'_>, node_events: &[(KeyId, &NodeEvent)], transfers: &TransferAudit) {
        let key = node_events[0].0;
        let mut change = Change::default();
        let name = at.names().key(key);
        for (_, node_event) in node_events {
            match node_event {
                NodeEvent::Applied { version, by, .. } => {
                    change.arrived.push(version);
                    change.is_by_exchange = *by == AppliedBy::AntiEntropy;
                    change.may_be_buffered |= *by == AppliedBy::Write && has_buffered_write(at);
                    self.expiries.extend(at.tombstone_expiry(version).map(|end| (end, key)));
                }
                NodeEvent::Reaped { .. } => change.is_reaped = true,
                NodeEvent::WrittenOut { .. } => change.is_written_out = true,
                _ => {
                    change.is_removed = true;
                    let is_safe =
                        matches!(at.input, Input::Cleanup) || transfers.has_handed_over(at, key, self.versions(key));
                    require!(at, LossesAreExplained, is_safe, "deleted {name} before its owners had confirmed it");
                    require!(
                        at,
                        LossesAreExplained,
                        !at.owners(key).contains(&at.node_id),
                        "deleted {name}, which it owns"
                    );
                }
            }
        }
        let copy = self.entry(key);
        copy.change(at, key, &change);
        let before = copy.durable.clone();
        self.record_durability(at.node, key);
        if change.is_reaped || change.is_removed || change.is_written_out {
            return;
        }
        let storage = &at.protocol().storage;
        let copy = self.entry(key);
        if storage.flush != Flush::BeforeAck {
            let is_kept = storage.buffer.is_some() || copy.durable.same(&before);
            require!(at, PeriodsAreKept, is_kept, "made {name} durable before its flush");
        } else if storage.buffer.is_none() || !change.may_be_buffered {
            require!(at, ReplicasAnswerHonestly, copy.durable.same(&copy.held), "did not store {name} durably");
        }
    }

    fn record_durability(&mut self, here: Inspected<'_>, key: KeyId) {
        let undone = here.undone_by_crash(key);
        let copy = self.entry(key);
        copy.durable = undone.map_or_else(|| copy.held.clone(), Siblings::from);
        if undone.is_some() {
            self.volatile.insert(key);
        } else {
            self.volatile.remove(&key);
        }
    }

    fn is_unchanged(&self, at: &AuditContext<'_>, here: Inspected<'_>, key: KeyId) {
        let is_same = self.versions(key) == here.versions(key);
        require!(at, LossesAreExplained, is_same, "has changed its copy of {} without a cause", at.names().key(key));
    }

    /// No tombstone outlasts its lifetime.
    fn tombstones_go(&mut self, at: &AuditContext<'_>, here: Inspected<'_>) {
        while let Some(&(end, key)) = self.expiries.first()
            && at.local_time(here) > end
            && at.now > self.skew.1
            && !at.is_catching_up()
        {
            self.expiries.pop_first();
            let is_gone = here.versions(key).iter().all(|version| at.tombstone_expiry(version) != Some(end));
            require!(at, LifetimesAreKept, is_gone, "keeps an expired tombstone of {}", at.names().key(key));
        }
    }

    /// A crash or the wipe of a step has happened. Returns whether it took any version.
    pub fn on_data_lost(
        &mut self,
        at: &AuditContext<'_>,
        here: Inspected<'_>,
        crash: Option<DiskFate>,
        wipe: Option<u32>,
    ) -> bool {
        let storage = &at.protocol().storage;
        let wiped = match wipe.map(|step| &at.config.steps[step as usize].action) {
            Some(Action::Fault(Fault::Wipe { what, .. })) => Some(what),
            _ => None,
        };
        let mut has_lost = false;
        self.list_changed(here);
        if crash == Some(DiskFate::Lost) || wiped.is_some() {
            self.initial.clone().iter().flat_map(NodeInitialValues::keys).for_each(|&key| _ = self.entry(key));
        }
        for &key in &self.keys {
            let copy = self.copies.get_mut(&key).expect("it is listed");
            let left = here.versions(key);
            let is_right = match (crash, wiped) {
                (Some(DiskFate::Lost), _) | (None, Some(WipeWhat::All)) => left.is_empty(),
                (None, Some(WipeWhat::Keys(keys))) if keys.contains(&key) => left.is_empty(),
                (None, Some(WipeWhat::Fraction(_))) => left.is_empty() || copy.held.same(left),
                (None, _) => copy.held.same(left),
                (Some(DiskFate::Kept), _) if storage.buffer.is_none() => copy.held.same(left),
                // What has left the buffer stays, flushed or not.
                (Some(DiskFate::Kept), _) if storage.flush != Flush::BeforeAck => {
                    self.volatile.contains(&key) || copy.held.same(left)
                }
                (Some(_), _) => copy.durable.same(left),
            };
            require!(
                at,
                LossesAreExplained,
                is_right,
                "has other versions of {} than the fault leaves",
                at.names().key(key)
            );
            if !copy.held.same(left) {
                has_lost |= !copy.held.is_empty();
                copy.held = left.into();
                copy.lost_at = Some(at.now);
                copy.changed_at = at.now;
                copy.held_since = at.now;
                self.expiries
                    .extend(left.iter().filter_map(|version| at.tombstone_expiry(version)).map(|end| (end, key)));
            }
            copy.durable = here.undone_by_crash(key).map_or_else(|| copy.held.clone(), Siblings::from);
        }
        self.volatile.retain(|&key| here.undone_by_crash(key).is_some());
        has_lost
    }

    pub fn on_run_end(&mut self, at: &AuditContext<'_>, here: Inspected<'_>, is_up: bool) {
        self.list_changed(here);
        for &key in &self.keys {
            self.is_unchanged(at, here, key);
        }
        if is_up {
            self.tombstones_go(at, here);
        }
    }
}

impl ShadowEntry {
    /// The copy of a key that a node began with.
    fn at_first(initial: Option<&NodeInitialValues>, key: KeyId) -> Option<ShadowEntry> {
        let held = Siblings::one(initial?.get(key)?.clone());
        Some(ShadowEntry { durable: held.clone(), held, ..ShadowEntry::default() })
    }

    fn change(&mut self, at: &AuditedStep<'_>, key: KeyId, change: &Change<'_>) {
        let name = at.names().key(key);
        let after = at.node.table().siblings(key);
        let known = || self.held.iter().chain(change.arrived.iter().copied());
        let is_known = difference_by_ptr(&after, &self.held).all(|version| known().any(|known| known == version));
        require!(at, ReplicasAnswerHonestly, is_known, "holds a version of {name} that it was never sent");
        let is_by_order =
            matches!(at.protocol().deletes, Deletes::Tombstone { keep: Some(_), from: TombstoneTtlStart::AllHaveIt });
        let mut has_lost = change.is_removed;
        let unseen = difference_by_ptr(&self.held, &after).chain(change.arrived.iter().copied());
        for gone in unseen.filter(|version| !change.is_removed && !after.contains(version)) {
            let is_newer = |newer: &&Version| *newer != gone && at.is_covered(gone, std::slice::from_ref(newer));
            if change.arrived.iter().any(is_newer) {
                continue;
            }
            has_lost = true;
            let dot = at.names().dot(gone.dot());
            require!(
                at,
                LossesAreExplained,
                gone.is_tombstone() && change.is_reaped,
                "lost version {dot} of {name} without a cause"
            );
            let is_due = !gone.is_tombstone() || is_by_order || at.has_expired(gone, at.node);
            require!(at, LifetimesAreKept, is_due, "removed a tombstone of {name} before its time");
        }
        if has_lost {
            self.lost_at = Some(at.now);
        }
        if self.held.is_empty() {
            self.held_since = at.now;
        }
        if has_lost || !change.is_by_exchange && !change.arrived.is_empty() {
            self.changed_at = at.now;
        }
        self.held = after;
    }
}
