//! Tombstones that wait for all owners, as Riak's: their lifetime begins when a read has found them at every owner.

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

/// The tombstones that one process has seen, and is to remove.
#[derive(Default)]
pub(super) struct ReapingAudit {
    /// The versions of a key that nodes have shown in an answer to a read or a repair, by hash.
    seen: BTreeSet<(KeyId, NodeId, u64)>,
    /// The keys of the reads that this process has sent, by request.
    keys: Map<u64, KeyId>,
    /// Its repairs of several versions, by what their acknowledgements name: request, replica and first version.
    repairs: Map<(u64, NodeId, u64), Siblings>,
    /// The orders that it has, the earliest first.
    orders: VecDeque<(SimTime, KeyId, Siblings)>,
    /// The keys that it has read as their sole owner. They may have more owners by the time of the removal.
    read_alone: BTreeSet<KeyId>,
}

impl ReapingAudit {
    /// Call it before `copies` has seen the step.
    #[inline(always)]
    pub fn on_step(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable) {
        if let Deletes::Tombstone { keep: Some(keep), from: TombstoneTtlStart::AllHaveIt } = at.protocol().deletes {
            self.follow(at, copies, keep);
        }
    }

    fn follow(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable, keep: Span) {
        let mut has_own_order = false;
        let inbound = at.received.iter().map(|mail| (mail, true));
        for (mail, is_inbound) in inbound.chain(at.sent.iter().map(|mail| (mail, mail.peer == at.actor))) {
            match mail.message {
                Message::Read { request, key, .. } if !is_inbound || mail.peer == at.actor => {
                    self.keys.insert(request.0, *key);
                    if at.owners(*key) == [at.node_id] {
                        self.read_alone.insert(*key);
                    }
                }
                Message::ReadReply { request, siblings: Some(held), .. } if is_inbound => {
                    self.see(*request, mail.peer_node(), held)
                }
                Message::Repair { request, version, several: Some(versions), .. }
                    if !is_inbound || mail.peer == at.actor =>
                {
                    self.repairs.insert((request.0, mail.peer_node(), version.hash()), (**versions).clone());
                }
                Message::RepairAck { request, version } if is_inbound => {
                    let several = self.repairs.remove(&(request.0, mail.peer_node(), version.hash()));
                    self.see(*request, mail.peer_node(), several.as_deref().unwrap_or(std::slice::from_ref(version)))
                }
                Message::Reap { key, tombstones } if is_inbound => {
                    self.orders.push_back((at.now + keep, *key, (**tombstones).clone()))
                }
                Message::Reap { key, tombstones } => {
                    self.is_unanimous(at, *key, tombstones);
                    if at.owners(*key).contains(&at.node_id) && !std::mem::replace(&mut has_own_order, true) {
                        self.orders.push_back((at.now + keep, *key, (**tombstones).clone()));
                    }
                }
                _ => {}
            }
        }
        self.follows_orders(at, copies);
    }

    fn see(&mut self, request: RequestId, node: NodeId, versions: &[Version]) {
        let Some(&key) = self.keys.get(&request.0) else { return };
        // Clocks made from the context alone can give a value the hash of a tombstone.
        self.seen.extend(versions.iter().map(|version| (key, node, version.hash())));
    }

    fn is_unanimous(&self, at: &AuditedStep<'_>, key: KeyId, tombstones: &Siblings) {
        let has_them = |&owner: &NodeId| {
            tombstones
                .iter()
                .all(|tombstone| tombstone.is_tombstone() && self.seen.contains(&(key, owner, tombstone.hash())))
        };
        let name = at.names().key(key);
        require!(
            at,
            LifetimesAreKept,
            at.owners(key).iter().all(has_them),
            "gave up a tombstone of {name} that an owner may lack"
        );
        let is_told = |&owner: &NodeId| {
            owner == at.node_id || at.has_sent(owner, |message| matches!(message, Message::Reap { .. }))
        };
        require!(at, LifetimesAreKept, at.owners(key).iter().all(is_told), "did not tell all owners to remove {name}");
    }

    fn follows_orders(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable) {
        let mut due: SmallVec<[KeyId; 2]> = SmallVec::new();
        while let Some((time, key, tombstones)) = self.orders.front()
            && (at.is_overdue(*time) || *time <= at.now && at.background_timer == Some(BackgroundTimer::Reap))
        {
            let held = copies.versions(*key);
            let is_replaced = !tombstones.same(held) || !held.iter().all(Version::is_tombstone);
            let is_gone = is_replaced || at.node.versions(*key).is_empty();
            require!(at, LifetimesAreKept, is_gone, "keeps an expired tombstone of {}", at.names().key(*key));
            due.push(*key);
            self.orders.pop_front();
        }
        for node_event in &at.node_events {
            // A sole owner gives itself the order without a message.
            let NodeEvent::Reaped { key } = **node_event else { continue };
            let is_due = due.contains(&key) || at.owners(key).len() == 1 || self.read_alone.contains(&key);
            require!(at, LifetimesAreKept, is_due, "removed a tombstone of {} before its time", at.names().key(key));
        }
    }
}
