//! Writes as Cassandra's: one message to each other region, and a hint at the coordinator for every replica that has not
//! stored the write.

use smallvec::SmallVec;

use super::Open;
use super::targets::TargetState;
use crate::check::audit::step::AuditedStep;
use crate::kernel::ids::NodeId;
use crate::node::message::Message;
use crate::protocol::config::RemoteWriteMode;
use crate::protocol::node_event::NodeEvent;

impl Open {
    pub(super) fn after_write_step(&mut self, at: &AuditedStep<'_>, is_first: bool, is_open: bool) {
        // The coordinator's own failure is a cause to write to a stand-in directly.
        if is_first && self.targets.count(TargetState::Failed) == 0 {
            self.crosses_regions_once(at);
        }
        if at.protocol().coordinators_hint() && !at.is_client_coordinator() {
            self.keeps_hints(at, is_first, is_open);
        }
    }

    fn crosses_regions_once(&self, at: &AuditedStep<'_>) {
        let relays = at.protocol().coordination.remote_writes == RemoteWriteMode::Relayed;
        let mut reached: SmallVec<[u32; 4]> = SmallVec::new();
        let local = at.geography.region_of(at.node_id, self.op);
        for mail in at.sent.iter().filter(|mail| matches!(mail.message, Message::Write { .. } | Message::Relay(_))) {
            let region = at.geography.regions[mail.peer_node().index()];
            let is_relay = matches!(mail.message, Message::Relay(_));
            let is_right = is_relay == (relays && region != local) && !(is_relay && reached.contains(&region));
            let name = at.names().node(mail.peer_node());
            require!(
                at,
                RequestsReachReplicas,
                is_right || !self.targets.contains(mail.peer_node()),
                "wrote to {name} by the wrong way"
            );
            if is_relay {
                reached.push(region);
            }
        }
    }

    fn keeps_hints(&mut self, at: &AuditedStep<'_>, is_first: bool, is_open: bool) {
        let Some(version) = &self.version else { return };
        let names = at.names();
        let skipped = self.targets.owners.iter().copied().filter(|&owner| is_first && !self.targets.contains(owner));
        let is_due = |state| {
            state == TargetState::Failed || !is_open && matches!(state, TargetState::Waiting | TargetState::TimedOut)
        };
        let missing = self.targets.iter().filter(|target| is_due(target.state)).map(|target| target.node);
        let due: SmallVec<[NodeId; 4]> =
            skipped.chain(missing).filter(|node| *node != at.node_id && !self.hinted.contains(node)).collect();
        for &node in &due {
            let mut kept = at.node.hints().iter_key(self.key).filter(|(place, _)| place.owner == node);
            let is_kept = at.node_events.iter().any(|event| is_about_hint_for(event, node))
                || kept.any(|(_, hint)| at.is_covered(version, std::slice::from_ref(&hint.version)));
            require!(at, HintsAreHandedOver, is_kept, "kept no hint for {}, which missed a write", names.node(node));
        }
        self.hinted.extend(due);
        for node_event in &at.node_events {
            let NodeEvent::HintStored { owner, .. } = **node_event else { continue };
            let stands_in = self.targets.iter().any(|target| target.node == at.node_id && target.owner == Some(owner));
            let has_cause =
                self.hinted.contains(&owner) || stands_in || (is_first || self.holds_copies(at)) && !at.trusts(owner);
            require!(at, HintsAreHandedOver, has_cause, "kept a hint for {} without a cause", names.node(owner));
        }
        let is_early =
            !is_open && self.targets.count(TargetState::TimedOut) > 0 && self.deadline.is_some_and(|due| at.now < due);
        require!(at, TimeoutsAreKept, !is_early, "gave up a replica of {} before the timeout", names.key(self.key));
    }
}

/// Whether an event says what became of a hint for `node`.
fn is_about_hint_for(node_event: &NodeEvent, node: NodeId) -> bool {
    match *node_event {
        NodeEvent::HintStored { owner, .. }
        | NodeEvent::HintDropped { owner, .. }
        | NodeEvent::HintPastWindow { owner, .. } => owner == node,
        _ => false,
    }
}
