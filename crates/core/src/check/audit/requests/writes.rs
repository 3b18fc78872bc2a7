//! Audits Cassandra-style writes: one message per remote region, and a coordinator hint for every replica that missed
//! the write.

use smallvec::SmallVec;

use super::InFlightRequest;
use super::targets::TargetState;
use crate::check::audit::step::AuditedStep;
use crate::kernel::ids::NodeId;
use crate::node::message::Message;
use crate::protocol::config::RemoteWriteMode;
use crate::protocol::node_event::NodeEvent;

impl InFlightRequest {
    pub(super) fn after_write_step(&mut self, step: &AuditedStep<'_>, is_first_step: bool, is_pending: bool) {
        // If the local write fails, the coordinator may write to a stand-in directly.
        if is_first_step && self.targets.count(TargetState::Failed) == 0 {
            self.check_one_relay_per_region(step);
        }
        if step.protocol().coordinators_hint() && !step.is_client_coordinator() {
            self.check_coordinator_hints(step, is_first_step, is_pending);
        }
    }

    fn check_one_relay_per_region(&self, step: &AuditedStep<'_>) {
        let relays = step.protocol().coordination.remote_writes == RemoteWriteMode::Relayed;
        let mut relayed_regions: SmallVec<u32, 4> = SmallVec::new();
        let local_region = step.geography.region_of(step.node_id, self.op);
        for msg in step.sent.iter().filter(|msg| matches!(msg.message, Message::Write { .. } | Message::Relay(_))) {
            let region = step.geography.regions[msg.peer_node().index()];
            let is_relay = matches!(msg.message, Message::Relay(_));
            let is_valid =
                is_relay == (relays && region != local_region) && !(is_relay && relayed_regions.contains(&region));
            let name = step.names().node(msg.peer_node());
            require!(
                step,
                RequestsReachReplicas,
                is_valid || !self.targets.contains(msg.peer_node()),
                "sent a write to {name} by the wrong route (direct or relayed)"
            );
            if is_relay {
                relayed_regions.push(region);
            }
        }
    }

    fn check_coordinator_hints(&mut self, step: &AuditedStep<'_>, is_first_step: bool, is_pending: bool) {
        let Some(version) = &self.version else { return };
        let names = step.names();
        let skipped =
            self.targets.owners.iter().copied().filter(|&owner| is_first_step && !self.targets.contains(owner));
        let needs_hint = |state| {
            state == TargetState::Failed || !is_pending && matches!(state, TargetState::Waiting | TargetState::TimedOut)
        };
        let missing = self.targets.iter().filter(|target| needs_hint(target.state)).map(|target| target.node);
        let due: SmallVec<NodeId, 4> =
            skipped.chain(missing).filter(|node| *node != step.node_id && !self.hinted.contains(node)).collect();
        for &node in &due {
            let mut stored_hints = step.node.hints().iter_key(self.key).filter(|(hint_key, _)| hint_key.owner == node);
            let has_hint = step.node_events.iter().any(|event| is_about_hint_for(event, node))
                || stored_hints.any(|(_, hint)| step.is_covered(version, std::slice::from_ref(&hint.version)));
            require!(
                step,
                HintsAreHandedOver,
                has_hint,
                "did not store a hint for {}, which missed a write",
                names.node(node)
            );
        }
        self.hinted.extend(due);
        for node_event in &step.node_events {
            let NodeEvent::HintStored { owner, .. } = **node_event else { continue };
            let stands_in =
                self.targets.iter().any(|target| target.node == step.node_id && target.owner == Some(owner));
            let has_cause = self.hinted.contains(&owner)
                || stands_in
                || (is_first_step || self.writes_locally_first(step)) && !step.trusts(owner);
            require!(
                step,
                HintsAreHandedOver,
                has_cause,
                "stored a hint for {} although that replica did not need one",
                names.node(owner)
            );
        }
        let is_early = !is_pending
            && self.targets.count(TargetState::TimedOut) > 0
            && self.deadline.is_some_and(|due| step.now < due);
        require!(
            step,
            TimeoutsAreKept,
            !is_early,
            "stopped waiting for a replica of {} before the timeout",
            names.key(self.key)
        );
    }
}

/// Returns whether the event reports storing, dropping or refusing a hint for `node`.
fn is_about_hint_for(node_event: &NodeEvent, node: NodeId) -> bool {
    match *node_event {
        NodeEvent::HintStored { owner, .. }
        | NodeEvent::HintDropped { owner, .. }
        | NodeEvent::HintPastWindow { owner, .. } => owner == node,
        _ => false,
    }
}
