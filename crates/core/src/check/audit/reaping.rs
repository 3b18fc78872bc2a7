//! Audits Riak-style tombstone reaping: the TTL starts once a read finds the tombstone on every owner.
//! `stored_versions` audits other expiry.

use std::collections::{BTreeSet, VecDeque};

use smallvec::SmallVec;

use super::step::AuditedStep;
use super::stored_versions::ShadowTable;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::config::{Deletes, TombstoneTtlStart};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;
use crate::version::{Siblings, Version};

/// Tracks the tombstones that one process has seen and must reap.
#[derive(Default)]
pub(super) struct ReapingAudit {
    /// Hashes of the versions that each node has confirmed in a read or repair response.
    seen: BTreeSet<(KeyId, NodeId, u64)>,
    /// The key of each sent read, by request.
    read_keys: Map<u64, KeyId>,
    /// Multi-version repairs, keyed like their acknowledgements: by request, replica and first version.
    repairs: Map<(u64, NodeId, u64), Siblings>,
    /// Scheduled removals, earliest first.
    scheduled_reaps: VecDeque<(SimTime, KeyId, Siblings)>,
    /// Keys read while this node was their sole owner. They may gain owners before being reaped.
    read_as_sole_owner: BTreeSet<KeyId>,
}

impl ReapingAudit {
    /// Must be called before `table` processes the step.
    #[inline(always)]
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, table: &ShadowTable) {
        if let Deletes::Tombstone { keep: Some(keep), from: TombstoneTtlStart::AllHaveIt } = step.protocol().deletes {
            self.audit_step(step, table, keep);
        }
    }

    fn audit_step(&mut self, step: &AuditedStep<'_>, table: &ShadowTable, keep: Span) {
        let mut is_scheduled_locally = false;
        let inbound = step.received.iter().map(|msg| (msg, true));
        for (msg, is_inbound) in inbound.chain(step.sent.iter().map(|msg| (msg, msg.peer == step.actor))) {
            match msg.message {
                Message::Read { request, key, .. } if !is_inbound || msg.peer == step.actor => {
                    self.read_keys.insert(request.0, *key);
                    if step.owners(*key) == [step.node_id] {
                        self.read_as_sole_owner.insert(*key);
                    }
                }
                Message::ReadReply { request, siblings: Some(siblings), .. } if is_inbound => {
                    self.record_seen(*request, msg.peer_node(), siblings)
                }
                Message::Repair { request, version, several: Some(versions), .. }
                    if !is_inbound || msg.peer == step.actor =>
                {
                    self.repairs.insert((request.0, msg.peer_node(), version.hash()), (**versions).clone());
                }
                Message::RepairAck { request, version } if is_inbound => {
                    let repaired = self.repairs.remove(&(request.0, msg.peer_node(), version.hash()));
                    self.record_seen(
                        *request,
                        msg.peer_node(),
                        repaired.as_deref().unwrap_or(std::slice::from_ref(version)),
                    )
                }
                Message::Reap { key, tombstones } if is_inbound => {
                    self.scheduled_reaps.push_back((step.now + keep, *key, (**tombstones).clone()))
                }
                Message::Reap { key, tombstones } => {
                    self.check_reap_request(step, *key, tombstones);
                    if step.owners(*key).contains(&step.node_id) && !std::mem::replace(&mut is_scheduled_locally, true)
                    {
                        self.scheduled_reaps.push_back((step.now + keep, *key, (**tombstones).clone()));
                    }
                }
                _ => {}
            }
        }
        self.check_scheduled_reaps(step, table);
    }

    fn record_seen(&mut self, request: RequestId, node: NodeId, versions: &[Version]) {
        let Some(&key) = self.read_keys.get(&request.0) else { return };
        // With clocks derived only from the context, a value can have a tombstone's hash.
        self.seen.extend(versions.iter().map(|version| (key, node, version.hash())));
    }

    fn check_reap_request(&self, step: &AuditedStep<'_>, key: KeyId, tombstones: &Siblings) {
        let has_tombstones = |&owner: &NodeId| {
            tombstones
                .iter()
                .all(|tombstone| tombstone.is_tombstone() && self.seen.contains(&(key, owner, tombstone.hash())))
        };
        let name = step.names().key(key);
        require!(
            step,
            LifetimesAreKept,
            step.owners(key).iter().all(has_tombstones),
            "requested removal of a tombstone of {name} that an owner may not have"
        );
        let is_notified = |&owner: &NodeId| {
            owner == step.node_id || step.has_sent(owner, |message| matches!(message, Message::Reap { .. }))
        };
        require!(
            step,
            LifetimesAreKept,
            step.owners(key).iter().all(is_notified),
            "did not tell all owners to remove the tombstone of {name}"
        );
    }

    fn check_scheduled_reaps(&mut self, step: &AuditedStep<'_>, table: &ShadowTable) {
        let mut due: SmallVec<KeyId, 2> = SmallVec::new();
        while let Some((due_at, key, tombstones)) = self.scheduled_reaps.front()
            && (step.is_overdue(*due_at) || *due_at <= step.now && step.background_timer == Some(BackgroundTimer::Reap))
        {
            let versions = table.versions(*key);
            let is_replaced = !tombstones.same(versions) || !versions.iter().all(Version::is_tombstone);
            let is_gone = is_replaced || step.node.versions(*key).is_empty();
            require!(
                step,
                LifetimesAreKept,
                is_gone,
                "still stores an expired tombstone of {}",
                step.names().key(*key)
            );
            due.push(*key);
            self.scheduled_reaps.pop_front();
        }
        for node_event in &step.node_events {
            // A sole owner schedules its removal without a message.
            let NodeEvent::Reaped { key } = **node_event else { continue };
            let is_due = due.contains(&key) || step.owners(key).len() == 1 || self.read_as_sole_owner.contains(&key);
            require!(
                step,
                LifetimesAreKept,
                is_due,
                "removed a tombstone of {} before the tombstone expired",
                step.names().key(key)
            );
        }
    }
}
