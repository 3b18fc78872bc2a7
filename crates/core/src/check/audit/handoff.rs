//! Audits hinted handoff (Dynamo §4.6): hints are sent exactly when due, and kept until acknowledged, superseded or
//! expired. `recovery` audits nodes awaiting their hints.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::detector::DetectorAudit;
use super::step::{AuditContext, AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::cluster::inspector::NodeInspector;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::admin::Task;
use crate::protocol::config::{self, Deliver, Hints, HintsInFlight};
use crate::protocol::disk::DiskFate;
use crate::protocol::membership_rules::{Command, PendingHints};
use crate::protocol::node_event::NodeEvent;
use crate::version::Version;

/// How long a sender waits for the acknowledgement of a batch.
const ACK_TIMEOUT: Span = Span::from_secs(1);

struct Hint {
    version: Version,
    stored_at: SimTime,
    /// When another hint with the same owner and version was last removed from a log of hints.
    twin_removed_at: Option<SimTime>,
    acked_by: SmallVec<NodeId, 3>,
}

/// The auditor's copy of one node's stored hints, keyed by owner and key.
#[derive(Default)]
pub(super) struct ShadowHints {
    hints: BTreeMap<(NodeId, KeyId), Vec<Hint>>,
    count: u64,
}

impl ShadowHints {
    fn for_owner(&self, owner: NodeId) -> impl Iterator<Item = (KeyId, &Hint)> {
        let of_owner = self.hints.range((owner, KeyId(0))..=(owner, KeyId(u32::MAX)));
        of_owner.flat_map(|(&(_, key), hints)| hints.iter().map(move |hint| (key, hint)))
    }

    /// Returns whether the step refused a hint. The events reporting this are audited separately.
    pub(super) fn has_refused_hint(&self, step: &AuditedStep<'_>, owner: Option<NodeId>) -> bool {
        let refuses = |node_event: &&NodeEvent| {
            matches!(node_event, NodeEvent::HintPastWindow { .. } | NodeEvent::HintDropped { expired: false, .. })
        };
        owner.is_some() && step.node_events.iter().any(refuses)
    }

    fn store(&mut self, step: &AuditedStep<'_>, owner_and_key: (NodeId, KeyId), version: &Version) {
        let hints = self.hints.entry(owner_and_key).or_default();
        self.count -= hints.len() as u64;
        if step.protocol().hints.is_none_or(|hints| hints.keeps == config::HintRetention::Newest) {
            hints.retain(|older| !step.is_covered(&older.version, std::slice::from_ref(version)));
        }
        hints.push(Hint {
            version: version.clone(),
            stored_at: step.now,
            twin_removed_at: None,
            acked_by: SmallVec::new(),
        });
        self.count += hints.len() as u64;
        let max_hints = step.protocol().hints.and_then(|hints| hints.max_per_node);
        require!(
            step,
            LimitsAreKept,
            max_hints.is_none_or(|max_hints| self.count <= max_hints),
            "stores more hints than the configured limit"
        );
    }

    fn take(&mut self, now: SimTime, owner_and_key: (NodeId, KeyId), version: &Version) -> Option<Hint> {
        let hints = self.hints.get_mut(&owner_and_key)?;
        let hint = hints.remove(hints.iter().position(|hint| hint.version == *version)?);
        for twin in hints.iter_mut().filter(|twin| twin.version == *version) {
            twin.twin_removed_at = Some(now);
        }
        if hints.is_empty() {
            self.hints.remove(&owner_and_key);
        }
        self.count -= 1;
        Some(hint)
    }

    fn on_node_event(&mut self, step: &AuditedStep<'_>, node_event: &NodeEvent) {
        let names = step.names();
        match *node_event {
            NodeEvent::HintStored { owner, key, ref version, .. } => self.store(step, (owner, key), version),
            NodeEvent::HintDelivered { owner, key, ref version, .. } => {
                let acked_by = self.take(step.now, (owner, key), version).map(|hint| hint.acked_by).unwrap_or_default();
                let is_acked = acked_by.contains(&owner) && !is_readdressed(step, owner, key)
                    || step.owners(key).iter().all(|new_owner| acked_by.contains(new_owner));
                require!(
                    step,
                    LossesAreExplained,
                    is_acked,
                    "deleted a hint for {} before its delivery was acknowledged",
                    names.node(owner)
                );
            }
            NodeEvent::HintDropped { expired: false, .. } => {
                let max_hints = step.protocol().hints.and_then(|hints| hints.max_per_node);
                let hint_count = if step.config.sample > 1 { step.node.hints().weighted_len() } else { self.count };
                require!(
                    step,
                    LimitsAreKept,
                    max_hints.is_some_and(|max_hints| hint_count >= max_hints),
                    "dropped a hint although its hint store was not full"
                );
            }
            NodeEvent::HintDropped { owner, key, expired: true, ref version } => {
                let ttl = step.protocol().hints.and_then(|hints| hints.ttl);
                let is_past_ttl = self
                    .take(step.now, (owner, key), version)
                    .zip(ttl)
                    .is_some_and(|(hint, ttl)| step.now > hint.stored_at + ttl);
                let is_due = is_past_ttl
                    || step.has_expired(version, step.node)
                    || !step.protocol().membership.redirects_hints && step.has_left(owner);
                require!(
                    step,
                    LifetimesAreKept,
                    is_due,
                    "dropped a hint for {} before the hint expired",
                    names.node(owner)
                );
            }
            _ => {}
        }
    }

    /// Checks that hints survive a crash that keeps the disk, and a partial wipe.
    pub(super) fn on_data_lost(
        &mut self,
        ctx: &AuditContext<'_>,
        node: NodeInspector<'_>,
        crash: Option<DiskFate>,
        table: &mut ShadowTable,
    ) {
        if crash == Some(DiskFate::Lost) || crash.is_none() && node.hints().is_empty() {
            for &(_, key) in self.hints.keys() {
                table.on_hint_removed(ctx.now, key);
            }
            *self = ShadowHints::default();
        }
        require!(
            ctx,
            LossesAreExplained,
            node.hints().len() == self.count,
            "has the wrong number of hints after a crash or wipe"
        );
    }
}

/// An unacknowledged batch of hints.
struct Batch {
    owner: NodeId,
    to: NodeId,
    hints: Vec<(KeyId, Version)>,
    sent_at: SimTime,
    /// When the batch left the node, or its receiver last reported progress.
    last_activity_at: SimTime,
    has_timed_out: bool,
}

/// Audits one process's hint deliveries.
#[derive(Default)]
pub(super) struct HandoffAudit {
    batches: BTreeMap<u32, Batch>,
    /// Keyed by receiver if the throttle is shared, otherwise by this node's ID.
    throttles: Map<NodeId, ThrottleAudit>,
    /// The number of members after the previous step, if the throttle is shared.
    member_count: Option<usize>,
    /// The last scan at which each owner could receive its hints.
    scanned_at: Map<NodeId, SimTime>,
    /// The last such scan with no delivery in flight, which certainly closed the owner's hint file.
    closed_at: Map<NodeId, SimTime>,
    /// Owners that requested their hints and have not yet been sent `NoHints`.
    requesters: Vec<NodeId>,
}

impl HandoffAudit {
    #[inline(always)]
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, hints: &mut ShadowHints, detector: &mut DetectorAudit) {
        let Some(config) = &step.protocol().hints else { return };
        let received = step.received.map(|msg| msg.message);
        let is_quiet = hints.count == 0 && step.node_events.is_empty() && self.batches.is_empty();
        if !is_quiet
            || matches!(received, Some(Message::HintsCall { .. } | Message::HintsOffer { .. }))
            || !self.requesters.is_empty()
        {
            self.on_busy_step(step, hints, detector, *config);
        }
        if config.throttle_is_shared {
            self.member_count = Some(step.placement.ring.members().len());
        }
    }

    #[inline(never)]
    fn on_busy_step(
        &mut self,
        step: &AuditedStep<'_>,
        hints: &mut ShadowHints,
        detector: &mut DetectorAudit,
        config: Hints,
    ) {
        // Owners whose hints are due in this step, each with the first due key.
        let mut due: SmallVec<(NodeId, KeyId), 2> = SmallVec::new();
        if let Some(msg) = step.received {
            self.on_message(step, msg, hints, &mut due);
        }
        for (&batch_id, batch) in &mut self.batches {
            if let Some(departs_at) = step.node.hint_departure(batch_id) {
                batch.last_activity_at = batch.last_activity_at.max(departs_at);
            }
        }
        if let Input::Start = step.input {
            // A restart closes all hint files.
            for owner in step.node.hints().owners() {
                self.scanned_at.insert(owner, step.now);
                self.closed_at.insert(owner, step.now);
            }
        }
        if let Some(BackgroundTimer::HintRetry(batch_id)) = step.background_timer
            && let Some(batch) = self
                .batches
                .get_mut(&batch_id)
                .filter(|batch| !batch.has_timed_out && step.now >= batch.last_activity_at + ACK_TIMEOUT)
        {
            batch.has_timed_out = true;
            detector.record_timeout(batch.to, true);
        }
        let closed_files = if is_scan(step) { self.files_closed_by_scan(step, config) } else { Vec::new() };
        let mut batches =
            step.node_events.iter().filter(|node_event| matches!(node_event, NodeEvent::HintsSent { .. }));
        for &msg in &step.sent {
            match *msg.message {
                Message::HintsAck { batch } if msg.peer == step.actor => self.on_ack(step, batch, hints, &mut due),
                Message::Hints { batch, .. } if self.batches.contains_key(&batch) => {
                    self.charge_throttle(step, msg, config)
                }
                Message::Hints { batch, .. } | Message::HintsOffer { batch, .. } => {
                    if let Some(node_event) = batches.next() {
                        self.on_batch(step, (batch, node_event), hints, config);
                    }
                    self.charge_throttle(step, msg, config);
                }
                Message::NoHints { .. } => {
                    let has_no_hints = hints.for_owner(msg.peer_node()).next().is_none()
                        || step.node.hints().of_owner(msg.peer_node()).next().is_none();
                    require!(
                        step,
                        RecoveryWaitsForHints,
                        has_no_hints || step.has_left(msg.peer_node()),
                        "reported having no hints for a node although it has some"
                    );
                    self.requesters.retain(|requester| *requester != msg.peer_node());
                }
                _ => {}
            }
        }
        for node_event in &step.node_events {
            check_hint_window(step, node_event, detector);
            hints.on_node_event(step, node_event);
        }
        require!(
            step,
            LossesAreExplained,
            step.node.hints().len() == hints.count,
            "stores a number of hints that does not match the hints it has created and deleted"
        );
        let may_fall_due =
            |event: &&NodeEvent| matches!(event, NodeEvent::Trusted { .. } | NodeEvent::ChangeInPlace { .. });
        if !due.is_empty() || is_scan(step) || step.node_events.iter().any(may_fall_due) {
            self.check_due_hints_sent(step, hints, config, due);
        }
        for owner in closed_files {
            self.closed_at.insert(owner, step.now);
        }
    }

    /// Returns the owners whose hint files this scan certainly closes. Call before the step's batches are recorded.
    fn files_closed_by_scan(&mut self, step: &AuditedStep<'_>, config: Hints) -> Vec<NodeId> {
        let mut owners = step.node.hints().owners();
        owners.retain(|&owner| {
            let is_in_flight = self.batches.values().any(|batch| batch.owner == owner && !batch.has_timed_out);
            let may_be_queued = self.may_hold_back(step, owner, config) || step.is_catching_up();
            step.has_left(owner) || step.trusts(owner) && !is_in_flight && !may_be_queued
        });
        owners
    }

    fn on_message(
        &mut self,
        step: &AuditedStep<'_>,
        msg: PeerMessage<'_>,
        hints: &mut ShadowHints,
        due: &mut SmallVec<(NodeId, KeyId), 2>,
    ) {
        match msg.message {
            Message::HintsAck { batch } => self.on_ack(step, *batch, hints, due),
            Message::HintsCall { .. } => {
                self.requesters.push(msg.peer_node());
                due.push((msg.peer_node(), KeyId(0)));
                let is_answered = step.has_sent(msg.peer_node(), |message| matches!(message, Message::NoHints { .. }));
                let has_hints = hints.for_owner(msg.peer_node()).next().is_some();
                require!(
                    step,
                    RecoveryWaitsForHints,
                    is_answered || has_hints,
                    "did not respond to a request for hints when it had no hints to send"
                );
            }
            Message::HintsWanted { batch, .. } => {
                let Some(batch) = self.batches.get_mut(batch) else { return };
                batch.last_activity_at = step.now;
                // A late request may end a suspicion, and so start a delivery that replaces its batch.
                let is_sent = step.has_sent(msg.peer_node(), |message| match message {
                    Message::Hints { .. } => true,
                    Message::HintsOffer { .. } => batch.has_timed_out,
                    _ => false,
                });
                require!(step, HintsAreHandedOver, is_sent, "did not send the requested hints");
            }
            Message::InProgress { batch }
                if *batch == crate::kernel::ids::OpId::background(step.node_id, batch.number()) =>
            {
                if let Some(batch) = self.batches.get_mut(&batch.number()) {
                    batch.last_activity_at = step.now;
                }
            }
            Message::HintsOffer { hints, .. } => {
                let missing = (0..)
                    .zip(hints.iter())
                    .filter(|(_, (key, version))| !step.is_covered(version, step.node.versions(*key)));
                let missing: Vec<u32> = missing.map(|(index, _)| index).collect();
                let requests_missing = step.has_sent(msg.peer_node(), |message| match message {
                    Message::HintsWanted { wanted, .. } => missing.iter().all(|index| wanted.contains(index)),
                    Message::HintsAck { .. } => missing.is_empty(),
                    _ => false,
                });
                require!(
                    step,
                    ReplicasAnswerHonestly,
                    requests_missing,
                    "was offered hints for writes that it lacks, but did not request them"
                );
            }
            _ => {}
        }
    }

    /// Returns whether a batch has waited for the link so long that the store repeats its whole page.
    fn is_page_lost(&self, step: &AuditedStep<'_>, owner: NodeId, to: NodeId) -> bool {
        let (Some(timeout), Some(_)) = (step.protocol().hint_page_timeout(), page_size(step, owner, to)) else {
            return false;
        };
        self.batches.iter().any(|(&batch_id, batch)| {
            (batch.owner, batch.to) == (owner, to)
                && step.node.hint_departure(batch_id).is_some_and(|departs_at| departs_at > batch.sent_at + timeout)
                && batch.hints.iter().all(|(key, _)| step.node.hints().weight(*key) == 1)
        })
    }

    fn on_ack(
        &mut self,
        step: &AuditedStep<'_>,
        batch_id: u32,
        shadow: &mut ShadowHints,
        due: &mut SmallVec<(NodeId, KeyId), 2>,
    ) {
        if self.batches.get(&batch_id).is_some_and(|batch| self.is_page_lost(step, batch.owner, batch.to)) {
            return;
        }
        let Some(Batch { owner, to, hints, sent_at, has_timed_out, .. }) = self.batches.remove(&batch_id) else {
            return;
        };
        for (key, version) in &hints {
            let copies = shadow.hints.get_mut(&(owner, *key)).into_iter().flatten();
            let copies: Vec<_> = copies.filter(|hint| hint.version == *version).collect();
            // A log of hints may hold a version twice, and a batch need not carry both copies.
            let stored = step.node.hints().iter_key(*key);
            let is_none_deleted =
                stored.filter(|(hint_key, stored)| hint_key.owner == owner && stored.version == *version).count()
                    >= copies.len();
            for hint in copies {
                hint.acked_by.push(to);
                // The sender may have abandoned the batch, stored the same version again, or already removed the copy
                // that the batch carried.
                let is_still_stored = to == owner
                    && !is_readdressed(step, owner, *key)
                    && !has_timed_out
                    && hint.stored_at < sent_at
                    && hint.twin_removed_at < Some(sent_at)
                    && is_none_deleted;
                require!(
                    step,
                    HintsAreHandedOver,
                    !is_still_stored,
                    "still stores a hint that {} has acknowledged",
                    step.names().node(owner)
                );
            }
        }
        if let Some((key, _)) = hints.last()
            && to == owner
            && !step.has_left(owner)
        {
            due.push((owner, KeyId(key.0 + 1)));
        }
    }

    fn on_batch(
        &mut self,
        step: &AuditedStep<'_>,
        (batch_id, node_event): (u32, &NodeEvent),
        shadow: &ShadowHints,
        config: Hints,
    ) {
        let &NodeEvent::HintsSent { owner, to, ref hints } = node_event else { return };
        let name = step.names().node(to);
        let received = step.received.map(|msg| msg.message);
        let continues_delivery = matches!(received, Some(Message::HintsAck { .. }))
            || matches!(
                step.background_timer,
                Some(BackgroundTimer::HintBatch | BackgroundTimer::HintTurn(_) | BackgroundTimer::Storage(_))
            )
            || shared_window(step).is_some() && matches!(step.background_timer, Some(BackgroundTimer::HintRetry(_)));
        let starts_delivery =
            is_scan(step) || matches!(received, Some(Message::HintsCall { .. })) || config.deliver == Deliver::Recovery;
        require!(
            step,
            HintsAreHandedOver,
            continues_delivery || starts_delivery && step.trusts(to),
            "sent hints to {name} although nothing had triggered a delivery"
        );
        let is_owner = to == owner
            || step.protocol().membership.redirects_hints
                && hints.iter().all(|(key, _)| step.owners(*key).contains(&to))
            || hints.iter().all(|(key, _)| {
                step.is_replica(to, *key) && (step.has_left(owner) || is_readdressed(step, owner, *key))
            }) && senders_readdress(step);
        require!(
            step,
            HintsAreHandedOver,
            is_owner || precedes_ring_change(step, node_event),
            "sent hints to {name}, which does not own their keys"
        );
        if config.deliver == Deliver::SecondScan && !self.requesters.contains(&owner) {
            let scanned_at = self.scanned_at.get(&owner).copied();
            // A log of hints may hold a version twice, and the older copy is the one that is sent.
            let is_new = |(key, version): &(KeyId, Version)| {
                let stored = shadow.hints.get(&(owner, *key)).into_iter().flatten();
                stored.filter(|hint| hint.version == *version).map(|hint| hint.stored_at).min() > scanned_at
            };
            let follows_older =
                is_scan(step) && shadow.for_owner(owner).any(|(_, hint)| Some(hint.stored_at) <= scanned_at);
            require!(
                step,
                HintsAreHandedOver,
                follows_older || !hints.iter().any(is_new),
                "sent new hints to {name} too early: `second_scan` delivery waits for two scans that find the node up"
            );
        }
        let has_same_route = |batch: &Batch| (batch.owner, batch.to) == (owner, to);
        let is_waiting = self.batches.values().any(|batch| {
            has_same_route(batch) && !batch.has_timed_out && step.now < batch.last_activity_at + ACK_TIMEOUT
        });
        let in_flight = || self.batches.values().filter(|batch| has_same_route(batch) && !batch.has_timed_out);
        let page_size = page_size(step, owner, to);
        let has_room = page_size.is_some_and(|size| {
            let hints = in_flight().flat_map(|batch| &batch.hints);
            hints.map(|(key, version)| version.wire_bytes() * step.node.hints().weight(*key)).sum::<u64>() < size
        });
        let may_send = !is_waiting || has_room || to == step.node_id;
        require!(step, TimeoutsAreKept, may_send, "resent hints to {name} before the timeout");
        if page_size.is_none() || in_flight().next().is_none() {
            self.batches.retain(|_, batch| !has_same_route(batch));
        }
        // The last hint of a sampled batch may represent more hints than fit.
        if let Some(window) = shared_window(step)
            && step.config.sample <= 1
        {
            let fits = self.hints_in_flight(step) + hints.len() as u64 <= window;
            require!(step, LimitsAreKept, fits, "has more hints in flight than `cluster.hints_in_flight` allows");
        }
        self.batches.insert(
            batch_id,
            Batch {
                owner,
                to,
                hints: hints.clone(),
                sent_at: step.now,
                last_activity_at: step.now,
                has_timed_out: false,
            },
        );
        self.throttle(step, to, config).check_send_allowed(step, 0, "hints");
    }

    fn hints_in_flight(&self, step: &AuditedStep<'_>) -> u64 {
        let hints = self.batches.values().filter(|batch| !batch.has_timed_out).flat_map(|batch| &batch.hints);
        hints.map(|(key, _)| step.node.hints().weight(*key)).sum()
    }

    /// Returns whether a batch for `to` may be waiting for the throttle, or for room in a shared window.
    fn may_hold_back(&mut self, step: &AuditedStep<'_>, to: NodeId, config: Hints) -> bool {
        may_be_paced(step)
            || self.throttle(step, to, config).is_busy(step.now)
            || shared_window(step).is_some_and(|window| self.hints_in_flight(step) >= window)
    }

    fn throttle(&mut self, step: &AuditedStep<'_>, to: NodeId, config: Hints) -> &mut ThrottleAudit {
        self.throttles.entry(if config.throttle_is_shared { to } else { step.node_id }).or_default()
    }

    fn charge_throttle(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>, config: Hints) {
        if let (Message::Hints { hints, .. }, Some(rate), true) = (msg.message, config.throttle, msg.peer != step.actor)
        {
            // A step may send hints before or after it changes the ring.
            let after = step.placement.ring.members().len();
            let rates = [self.member_count.unwrap_or(after), after]
                .map(|members| if config.throttle_is_shared { rate / (members.max(2) - 1) as f64 } else { rate });
            let bytes = hints.iter().map(|(key, version)| version.wire_bytes() * step.node.hints().weight(*key)).sum();
            self.throttle(step, msg.peer_node(), config).charge_at_either(step.now, bytes, rates);
        }
    }

    /// Checks that due hints are in flight or throttled.
    fn check_due_hints_sent(
        &mut self,
        step: &AuditedStep<'_>,
        shadow: &ShadowHints,
        config: Hints,
        mut due: SmallVec<(NodeId, KeyId), 2>,
    ) {
        if is_scan(step) {
            due.extend(step.node.hints().owners().into_iter().map(|owner| (owner, KeyId(0))));
            let is_within_ttl = |hint: &Hint| config.ttl.is_none_or(|ttl| step.now <= hint.stored_at + ttl);
            require!(
                step,
                LifetimesAreKept,
                shadow.hints.values().flatten().all(is_within_ttl),
                "still stores an expired hint"
            );
        }
        if config.deliver == Deliver::Recovery {
            for node_event in &step.node_events {
                match node_event {
                    // An interrupted delivery resumes where it stopped.
                    NodeEvent::Trusted { .. }
                        if step.received.is_some_and(|msg| matches!(msg.message, Message::HintsAck { .. })) => {}
                    NodeEvent::Trusted { peer } if !step.has_left(*peer) => due.push((*peer, KeyId(0))),
                    NodeEvent::ChangeInPlace { .. } if !step.cluster.keys.is_empty() => {
                        let departed = step.node.hints().owners().into_iter().filter(|owner| step.has_left(*owner));
                        due.extend(departed.map(|owner| (owner, KeyId(0))));
                    }
                    _ => {}
                }
            }
        }

        // The auditor cannot tell when a range is idle.
        due.retain(|(owner, _)| !matches!(config.deliver, Deliver::Idle(_)) || self.requesters.contains(owner));
        for (owner, first_key) in due {
            let waits_for_scan = config.deliver == Deliver::SecondScan && !self.requesters.contains(&owner);
            let closed_at =
                if waits_for_scan { self.closed_at.get(&owner).copied().unwrap_or_default() } else { step.now };
            let flush_delay = if self.requesters.contains(&owner) { Span::ZERO } else { config.flush_every };
            let has_left = step.has_left(owner);
            if has_left && !step.protocol().membership.redirects_hints {
                continue;
            }
            let mut receivers: SmallVec<NodeId, 4> = SmallVec::new();
            for (key, hint) in shadow
                .for_owner(owner)
                .filter(|(key, hint)| *key >= first_key && hint.stored_at + flush_delay < closed_at)
            {
                let new_owners = match (has_left, is_readdressed(step, owner, key)) {
                    (true, _) => step.owners(key),
                    // Only a scan that finds the owner up readdresses its hints.
                    (false, true) if is_scan(step) && step.trusts(owner) => step.owners(key),
                    (false, true) => &[],
                    (false, false) => std::slice::from_ref(&owner),
                };
                for new_owner in new_owners {
                    if !hint.acked_by.contains(new_owner) && !receivers.contains(new_owner) {
                        receivers.push(*new_owner);
                    }
                }
            }
            for to in
                receivers.into_iter().filter(|&to| to != step.node_id && step.trusts(to) && !step.is_catching_up())
            {
                let mut batches = self.batches.values().filter(|batch| batch.owner == owner && batch.to == to);
                // A timeout within a page stops the delivery until the next scan.
                let is_stopped = page_size(step, owner, to).is_some() && !is_scan(step);
                let is_sent = batches.any(|batch| is_stopped || step.now <= batch.last_activity_at + ACK_TIMEOUT);
                let is_sent_or_throttled = is_sent || self.may_hold_back(step, to, config);
                require!(
                    step,
                    HintsAreHandedOver,
                    is_sent_or_throttled,
                    "did not send hints to {} when their delivery was due",
                    step.names().node(to)
                );
            }
            if is_scan(step) && (has_left || step.trusts(owner)) {
                self.scanned_at.insert(owner, step.now);
            }
        }
    }
}

/// Returns whether a batch was addressed on a ring that a later change of the same step has replaced.
fn precedes_ring_change(step: &AuditedStep<'_>, batch: &NodeEvent) -> bool {
    let mut later = step.node_events.iter().skip_while(|node_event| !std::ptr::eq(**node_event, batch));
    step.protocol().membership.redirects_hints
        && later.any(|node_event| matches!(node_event, NodeEvent::ChangeInPlace { .. }))
}

fn senders_readdress(step: &AuditedStep<'_>) -> bool {
    step.has_supervised_change() && step.hint_rule(Command::Join) == PendingHints::ReaddressedBySender
}

/// Returns whether a hint for a member must go to all replicas, because the member has lost the key or is leaving.
fn is_readdressed(step: &AuditedStep<'_>, owner: NodeId, key: KeyId) -> bool {
    if !senders_readdress(step) || !step.placement.ring.is_member(owner) {
        return false;
    }
    let is_leaving = step.placement.leaving.contains(&owner)
        && step.hint_rule(Command::Decommission) == PendingHints::ReaddressedBySender;
    is_leaving || !step.is_replica(owner, key)
}

/// Returns whether a batch may wait because the previous one represented the hints of several round trips.
fn may_be_paced(step: &AuditedStep<'_>) -> bool {
    step.config.sample > 1 && step.protocol().hints_in_flight != HintsInFlight::Batch
}

/// Returns how many hints may be in flight to all owners together, if they share that limit.
fn shared_window(step: &AuditedStep<'_>) -> Option<u64> {
    match step.protocol().hints_in_flight {
        HintsInFlight::Shared { count } => Some(count.into()),
        HintsInFlight::Batch | HintsInFlight::Page { .. } | HintsInFlight::Concurrent { .. } => None,
    }
}

/// Returns how many bytes of hints may be in flight to `to`, if that is more than one batch.
fn page_size(step: &AuditedStep<'_>, owner: NodeId, to: NodeId) -> Option<u64> {
    match step.protocol().hints_in_flight {
        HintsInFlight::Page { size } if to == owner => Some(size),
        _ => None,
    }
}

/// Checks that a hint is refused exactly when its owner has been suspected, or has had hints here, for longer than the
/// window.
fn check_hint_window(step: &AuditedStep<'_>, node_event: &NodeEvent, detector: &DetectorAudit) {
    let (NodeEvent::HintStored { owner, .. } | NodeEvent::HintPastWindow { owner, .. }) = *node_event else { return };
    let window = step.protocol().hints.and_then(|hints| hints.window);
    let suspected_at = if !step.trusts(owner) { detector.suspected_at(owner) } else { None };
    let restarts = step.protocol().membership.rules.hint_rules().window_restarts.rule;
    let oldest_hint = step.node.hints().oldest_of(owner).filter(|_| !restarts);
    let mut unavailable_since = suspected_at.into_iter().chain(oldest_hint);
    let is_past_window = window.is_some_and(|window| unavailable_since.any(|since| step.now > since + window));
    let is_refused = matches!(node_event, NodeEvent::HintPastWindow { .. });
    require!(
        step,
        LifetimesAreKept,
        is_past_window == is_refused,
        "{} a hint for {} although that node's outage had {} `cluster.hints.window`",
        if is_refused { "refused" } else { "stored" },
        step.names().node(owner),
        if is_refused { "not exceeded" } else { "exceeded" }
    );
}

fn is_scan(step: &AuditedStep<'_>) -> bool {
    matches!(step.input, Input::Wake(BackgroundTimer::HintScan) | Input::Run { task: Task::Hints, .. })
}
