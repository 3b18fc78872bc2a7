//! Mirrors each node's table to audit its changes. A version appears only with a node event, and disappears only for a
//! cause that the configuration allows: it is superseded, expires, is handed over with confirmation, is deleted by
//! a cleanup, or is lost to a fault that may destroy it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use smallvec::SmallVec;

use super::step::{AuditContext, AuditedStep};
use super::transfers::TransferAudit;
use crate::cluster::config::{Action, Fault, WipeScope};
use crate::cluster::inspector::NodeInspector;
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

/// The auditor's record of one key at one node.
#[derive(Clone, Default)]
pub(super) struct ShadowEntry {
    current: Siblings,
    /// The versions that would survive a worst-case crash.
    durable: Siblings,
    /// When the node started holding any version of the key.
    pub held_since: SimTime,
    /// When the entry last changed, excluding anti-entropy.
    pub changed_at: SimTime,
    /// When the node last lost a version or hint that was not superseded.
    pub lost_at: Option<SimTime>,
}

/// The auditor's copy of one node's table.
#[derive(Default)]
pub(super) struct ShadowTable {
    /// The node's initial data, still current for keys absent from `entries`.
    initial: Option<NodeInitialValues>,
    entries: Map<KeyId, ShadowEntry>,
    /// The keys of `entries`.
    keys: Vec<KeyId>,
    /// Keys whose versions are not durable.
    volatile: BTreeSet<KeyId>,
    /// Tombstone expiry times, in the node's local time.
    expiries: BTreeSet<(SimTime, KeyId)>,
    /// The node's clock skew, and when it last changed.
    skew: (i64, SimTime),
}

/// The changes that a step reports for one key.
#[derive(Default)]
struct KeyChange<'a> {
    applied: SmallVec<&'a Version, 2>,
    is_from_anti_entropy: bool,
    is_reaped: bool,
    is_removed: bool,
    is_written_out: bool,
    may_be_buffered: bool,
}

fn changed_key(node_event: &NodeEvent) -> Option<KeyId> {
    match *node_event {
        NodeEvent::Applied { key, .. } | NodeEvent::Reaped { key } | NodeEvent::WrittenOut { key } => Some(key),
        NodeEvent::Removed { key } | NodeEvent::CleanedUp { key } => Some(key),
        _ => None,
    }
}

/// Returns whether the step handles a write that may be buffered.
fn has_buffered_write(step: &AuditedStep<'_>) -> bool {
    step.received.iter().chain(step.sent.iter().filter(|msg| msg.peer == step.actor)).any(|msg| match msg.message {
        Message::Write { durable, .. } => !durable,
        Message::Relay(relay) => {
            relay.recipients.iter().any(|recipient| recipient.node == step.node_id && !recipient.durable)
        }
        _ => false,
    })
}

impl ShadowTable {
    /// Records the node's initial data.
    pub(super) fn init(&mut self, node: NodeInspector<'_>) {
        self.initial = node.table().initial().cloned();
    }

    fn entry(&mut self, key: KeyId) -> &mut ShadowEntry {
        self.entries.entry(key).or_insert_with(|| {
            self.keys.push(key);
            ShadowEntry::from_initial(self.initial.as_ref(), key).unwrap_or_default()
        })
    }

    /// Adds entries for all keys that the node changed, reported or not.
    fn track_changed_keys(&mut self, node: NodeInspector<'_>) {
        let mut changed = node.table().keys_changed_since(self.initial.as_ref());
        changed.retain(|key| !self.entries.contains_key(key));
        changed.sort_unstable();
        changed.into_iter().for_each(|key| _ = self.entry(key));
    }

    pub(super) fn get(&self, key: KeyId) -> Option<Cow<'_, ShadowEntry>> {
        self.entries
            .get(&key)
            .map(Cow::Borrowed)
            .or_else(|| ShadowEntry::from_initial(self.initial.as_ref(), key).map(Cow::Owned))
    }

    /// Returns the key's versions as of the last audited step.
    pub(super) fn versions(&self, key: KeyId) -> &[Version] {
        let initial_versions =
            || self.initial.as_ref().and_then(|values| values.get(key)).map_or(&[][..], std::slice::from_ref);
        self.entries.get(&key).map_or_else(initial_versions, |entry| &entry.current)
    }

    /// Records that the node no longer holds a hint for `key`.
    pub(super) fn on_hint_removed(&mut self, now: SimTime, key: KeyId) {
        self.entry(key).lost_at = Some(now);
    }

    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, is_idle: bool, transfers: &TransferAudit) {
        if step.node.hardware().skew != self.skew.0 {
            self.skew = (step.node.hardware().skew, step.now);
        }
        if !step.node_events.is_empty() {
            let mut node_events: SmallVec<(KeyId, &NodeEvent), 4> = SmallVec::new();
            for &node_event in &step.node_events {
                if let Some(key) = changed_key(node_event) {
                    node_events.push((key, node_event));
                }
            }
            node_events.sort_by_key(|(key, _)| *key);
            for node_events in node_events.chunk_by(|left, right| left.0 == right.0) {
                self.on_node_events(step, node_events, transfers);
            }
            for node_event in &step.node_events {
                if let NodeEvent::HintDelivered { key, .. } | NodeEvent::HintDropped { key, expired: true, .. } =
                    **node_event
                {
                    self.on_hint_removed(step.now, key);
                }
            }
        }
        if let Some(Message::Read { key, .. }) = step.received.map(|msg| msg.message) {
            self.check_unchanged(step, step.node, *key);
        }
        let storage = &step.protocol().storage;
        let flushes = step.background_timer == Some(BackgroundTimer::Flush);
        if flushes || matches!(step.input, Input::Stop) {
            for key in self.volatile.clone() {
                self.record_durability(step.node, key);
            }
        }
        if is_idle && (flushes || storage.flush == Flush::BeforeAck) || flushes && storage.buffer.is_none() {
            require!(
                step,
                PeriodsAreKept,
                self.volatile.is_empty(),
                "has unflushed writes that should already be durable"
            );
        }
        if let Some(buffer) = storage.buffer
            && storage.flush == Flush::BeforeAck
        {
            require!(
                step,
                LimitsAreKept,
                self.volatile.len() <= buffer.count as usize,
                "held more keys in its write buffer than `cluster.storage.buffer.count` allows"
            );
        }
        if !self.expiries.is_empty() {
            self.check_tombstones_expired(step, step.node);
        }
    }

    fn on_node_events(
        &mut self,
        step: &AuditedStep<'_>,
        node_events: &[(KeyId, &NodeEvent)],
        transfers: &TransferAudit,
    ) {
        let key = node_events[0].0;
        let mut change = KeyChange::default();
        let name = step.names().key(key);
        for (_, node_event) in node_events {
            match node_event {
                NodeEvent::Applied { version, by, .. } => {
                    change.applied.push(version);
                    change.is_from_anti_entropy = *by == AppliedBy::AntiEntropy;
                    change.may_be_buffered |= *by == AppliedBy::Write && has_buffered_write(step);
                    self.expiries.extend(step.tombstone_expiry(version).map(|expiry| (expiry, key)));
                }
                NodeEvent::Reaped { .. } => change.is_reaped = true,
                NodeEvent::WrittenOut { .. } => change.is_written_out = true,
                _ => {
                    change.is_removed = true;
                    let may_delete = matches!(step.input, Input::Cleanup)
                        || transfers.has_handed_over(step, key, self.versions(key));
                    require!(
                        step,
                        LossesAreExplained,
                        may_delete,
                        "deleted {name} before the key's owners had confirmed receiving it"
                    );
                    require!(
                        step,
                        LossesAreExplained,
                        !step.owners(key).contains(&step.node_id),
                        "deleted {name} although it is an owner of that key"
                    );
                }
            }
        }
        let entry = self.entry(key);
        entry.apply_change(step, key, &change);
        let durable_before = entry.durable.clone();
        self.record_durability(step.node, key);
        if change.is_reaped || change.is_removed || change.is_written_out {
            return;
        }
        let storage = &step.protocol().storage;
        let entry = self.entry(key);
        if storage.flush != Flush::BeforeAck {
            let is_allowed = storage.buffer.is_some() || entry.durable.same(&durable_before);
            require!(step, PeriodsAreKept, is_allowed, "made {name} durable without a flush");
        } else if storage.buffer.is_none() || !change.may_be_buffered {
            require!(step, ReplicasAnswerHonestly, entry.durable.same(&entry.current), "did not store {name} durably");
        }
    }

    fn record_durability(&mut self, node: NodeInspector<'_>, key: KeyId) {
        let after_crash = node.undone_by_crash(key);
        let entry = self.entry(key);
        entry.durable = after_crash.map_or_else(|| entry.current.clone(), Siblings::from);
        if after_crash.is_some() {
            self.volatile.insert(key);
        } else {
            self.volatile.remove(&key);
        }
    }

    fn check_unchanged(&self, ctx: &AuditContext<'_>, node: NodeInspector<'_>, key: KeyId) {
        let is_same = self.versions(key) == node.versions(key);
        require!(
            ctx,
            LossesAreExplained,
            is_same,
            "changed its stored versions of {} without a corresponding write or removal",
            ctx.names().key(key)
        );
    }

    /// Checks that no tombstone outlives its TTL.
    fn check_tombstones_expired(&mut self, ctx: &AuditContext<'_>, node: NodeInspector<'_>) {
        while let Some(&(expiry, key)) = self.expiries.first()
            && ctx.local_time(node) > expiry
            && ctx.now > self.skew.1
            && !ctx.is_catching_up()
        {
            self.expiries.pop_first();
            let is_gone = node.versions(key).iter().all(|version| ctx.tombstone_expiry(version) != Some(expiry));
            require!(ctx, LifetimesAreKept, is_gone, "still stores an expired tombstone of {}", ctx.names().key(key));
        }
    }

    /// Checks the data left by a crash or by the wipe in scenario step `wipe`. Returns whether any version was lost.
    pub(super) fn on_data_lost(
        &mut self,
        ctx: &AuditContext<'_>,
        node: NodeInspector<'_>,
        crash: Option<DiskFate>,
        wipe: Option<u32>,
    ) -> bool {
        let storage = &ctx.protocol().storage;
        let wiped = match wipe.map(|step| &ctx.config.steps[step as usize].action) {
            Some(Action::Fault(Fault::Wipe { what, .. })) => Some(what),
            _ => None,
        };
        let mut has_lost = false;
        self.track_changed_keys(node);
        if crash == Some(DiskFate::Lost) || wiped.is_some() {
            self.initial.clone().iter().flat_map(NodeInitialValues::keys).for_each(|&key| _ = self.entry(key));
        }
        for &key in &self.keys {
            let entry = self.entries.get_mut(&key).expect("every key in `keys` has an entry");
            let remaining = node.versions(key);
            let is_expected = match (crash, wiped) {
                (Some(DiskFate::Lost), _) | (None, Some(WipeScope::All)) => remaining.is_empty(),
                (None, Some(WipeScope::Keys(keys))) if keys.contains(&key) => remaining.is_empty(),
                (None, Some(WipeScope::Fraction(_))) => remaining.is_empty() || entry.current.same(remaining),
                (None, _) => entry.current.same(remaining),
                (Some(DiskFate::Kept), _) if storage.buffer.is_none() => entry.current.same(remaining),
                // Data that has left the buffer survives, flushed or not.
                (Some(DiskFate::Kept), _) if storage.flush != Flush::BeforeAck => {
                    self.volatile.contains(&key) || entry.current.same(remaining)
                }
                (Some(_), _) => entry.durable.same(remaining),
            };
            require!(
                ctx,
                LossesAreExplained,
                is_expected,
                "has the wrong versions of {} after a crash or wipe",
                ctx.names().key(key)
            );
            // A restored version may have the same clock as the lost one.
            if entry.current[..] != *remaining {
                has_lost |= !entry.current.is_empty();
                entry.current = remaining.into();
                entry.lost_at = Some(ctx.now);
                entry.changed_at = ctx.now;
                entry.held_since = ctx.now;
                self.expiries.extend(
                    remaining.iter().filter_map(|version| ctx.tombstone_expiry(version)).map(|expiry| (expiry, key)),
                );
            }
            entry.durable = node.undone_by_crash(key).map_or_else(|| entry.current.clone(), Siblings::from);
        }
        self.volatile.retain(|&key| node.undone_by_crash(key).is_some());
        has_lost
    }

    pub(super) fn on_run_end(&mut self, ctx: &AuditContext<'_>, node: NodeInspector<'_>, is_up: bool) {
        self.track_changed_keys(node);
        for &key in &self.keys {
            self.check_unchanged(ctx, node, key);
        }
        if is_up {
            self.check_tombstones_expired(ctx, node);
        }
    }
}

impl ShadowEntry {
    /// Returns the entry for the key's initial value, if any.
    fn from_initial(initial: Option<&NodeInitialValues>, key: KeyId) -> Option<ShadowEntry> {
        let current = Siblings::one(initial?.get(key)?.clone());
        Some(ShadowEntry { durable: current.clone(), current, ..ShadowEntry::default() })
    }

    fn apply_change(&mut self, step: &AuditedStep<'_>, key: KeyId, change: &KeyChange<'_>) {
        let name = step.names().key(key);
        let after = step.node.table().siblings(key);
        let known = || self.current.iter().chain(change.applied.iter().copied());
        let is_known = difference_by_ptr(&after, &self.current).all(|version| known().any(|other| other == version));
        require!(step, ReplicasAnswerHonestly, is_known, "stores a version of {name} that it never received");
        let is_reaped_on_request =
            matches!(step.protocol().deletes, Deletes::Tombstone { keep: Some(_), from: TombstoneTtlStart::AllHaveIt });
        let mut has_lost = change.is_removed;
        let possibly_lost = difference_by_ptr(&self.current, &after).chain(change.applied.iter().copied());
        for missing in possibly_lost.filter(|version| !change.is_removed && !after.contains(version)) {
            let is_newer =
                |newer: &&Version| *newer != missing && step.is_covered(missing, std::slice::from_ref(newer));
            if change.applied.iter().any(is_newer) {
                continue;
            }
            has_lost = true;
            let dot = step.names().dot(missing.dot());
            require!(
                step,
                LossesAreExplained,
                missing.is_tombstone() && change.is_reaped,
                "lost version {dot} of {name} although no newer version superseded it"
            );
            let is_due = !missing.is_tombstone() || is_reaped_on_request || step.has_expired(missing, step.node);
            require!(step, LifetimesAreKept, is_due, "removed a tombstone of {name} before the tombstone expired");
        }
        if has_lost {
            self.lost_at = Some(step.now);
        }
        if self.current.is_empty() {
            self.held_since = step.now;
        }
        if has_lost || !change.is_from_anti_entropy && !change.applied.is_empty() {
            self.changed_at = step.now;
        }
        self.current = after;
    }
}
