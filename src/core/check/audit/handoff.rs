//! Hinted handoff (Dynamo §4.6): hints are sent when they are due and no sooner, and stay until they are acknowledged,
//! replaced or expired.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::detector::DetectorAudit;
use super::step::{AuditContext, AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::cluster::inspector::Inspected;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::admin::Task;
use crate::protocol::config::{self, Deliver, Hints};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::version::Version;

/// How long a sender waits for the acknowledgement of a batch.
const PATIENCE: Span = Span::from_secs(1);

struct Hint {
    version: Version,
    stored_at: SimTime,
    /// The nodes that have acknowledged it.
    taken_by: SmallVec<[NodeId; 3]>,
}

/// The hints on the disk of one node, by owner and key.
#[derive(Default)]
pub(super) struct ShadowHints {
    hints: BTreeMap<(NodeId, KeyId), Vec<Hint>>,
    count: u64,
}

impl ShadowHints {
    fn of(&self, owner: NodeId) -> impl Iterator<Item = (KeyId, &Hint)> {
        let of_owner = self.hints.range((owner, KeyId(0))..=(owner, KeyId(u32::MAX)));
        of_owner.flat_map(|(&(_, key), hints)| hints.iter().map(move |hint| (key, hint)))
    }

    /// Whether the step has refused a hint. The node events that report this are themselves audited.
    pub fn has_refused_hint(&self, at: &AuditedStep<'_>, owner: Option<NodeId>) -> bool {
        let refuses = |node_event: &&NodeEvent| {
            matches!(node_event, NodeEvent::HintPastWindow { .. } | NodeEvent::HintDropped { expired: false, .. })
        };
        owner.is_some() && at.node_events.iter().any(refuses)
    }

    fn store(&mut self, at: &AuditedStep<'_>, place: (NodeId, KeyId), version: &Version) {
        let hints = self.hints.entry(place).or_default();
        self.count -= hints.len() as u64;
        if at.protocol().hints.is_none_or(|hints| hints.keeps == config::HintRetention::Newest) {
            hints.retain(|older| !at.is_covered(&older.version, std::slice::from_ref(version)));
        }
        hints.push(Hint { version: version.clone(), stored_at: at.now, taken_by: SmallVec::new() });
        self.count += hints.len() as u64;
        let most = at.protocol().hints.and_then(|hints| hints.max_per_node);
        require!(at, LimitsAreKept, most.is_none_or(|most| self.count <= most), "keeps more hints than configured");
    }

    fn take(&mut self, place: (NodeId, KeyId), version: &Version) -> Option<Hint> {
        let hints = self.hints.get_mut(&place)?;
        let hint = hints.remove(hints.iter().position(|hint| hint.version == *version)?);
        if hints.is_empty() {
            self.hints.remove(&place);
        }
        self.count -= 1;
        Some(hint)
    }

    fn on_node_event(&mut self, at: &AuditedStep<'_>, node_event: &NodeEvent) {
        let names = at.names();
        match *node_event {
            NodeEvent::HintStored { owner, key, ref version, .. } => self.store(at, (owner, key), version),
            NodeEvent::HintDelivered { owner, key, ref version, .. } => {
                let taken_by = self.take((owner, key), version).map(|hint| hint.taken_by).unwrap_or_default();
                let is_safe =
                    taken_by.contains(&owner) || at.owners(key).iter().all(|new_owner| taken_by.contains(new_owner));
                require!(
                    at,
                    LossesAreExplained,
                    is_safe,
                    "deleted a hint for {} that was not acknowledged",
                    names.node(owner)
                );
            }
            NodeEvent::HintDropped { expired: false, .. } => {
                let most = at.protocol().hints.and_then(|hints| hints.max_per_node);
                let held = if at.config.sample > 1 { at.node.hints().weighted_len() } else { self.count };
                require!(
                    at,
                    LimitsAreKept,
                    most.is_some_and(|most| held >= most),
                    "dropped a hint although it had room"
                );
            }
            NodeEvent::HintDropped { owner, key, expired: true, ref version } => {
                let ttl = at.protocol().hints.and_then(|hints| hints.ttl);
                let is_old =
                    self.take((owner, key), version).zip(ttl).is_some_and(|(hint, ttl)| at.now > hint.stored_at + ttl);
                let is_due = is_old
                    || at.has_expired(version, at.node)
                    || !at.protocol().membership.redirects_hints && at.has_left(owner);
                require!(at, LifetimesAreKept, is_due, "dropped a hint for {} before its time", names.node(owner));
            }
            _ => {}
        }
    }

    /// Hints survive a crash that keeps the disk, and a wipe of some keys.
    pub fn on_data_lost(
        &mut self,
        at: &AuditContext<'_>,
        here: Inspected<'_>,
        crash: Option<DiskFate>,
        copies: &mut ShadowTable,
    ) {
        if crash == Some(DiskFate::Lost) || crash.is_none() && here.hints().is_empty() {
            for &(_, key) in self.hints.keys() {
                copies.on_hint_removed(at.now, key);
            }
            *self = ShadowHints::default();
        }
        require!(at, LossesAreExplained, here.hints().len() == self.count, "has other hints than the fault leaves");
    }
}

/// A batch that has not been acknowledged.
struct Batch {
    owner: NodeId,
    to: NodeId,
    hints: Vec<(KeyId, Version)>,
    sent_at: SimTime,
    /// When it was sent, or its receiver last reported on it.
    news_at: SimTime,
    is_late: bool,
}

/// The deliveries of one process.
#[derive(Default)]
pub(super) struct HandoffAudit {
    batches: BTreeMap<u32, Batch>,
    /// By receiver where the throttle is shared, otherwise under the node's own id.
    throttles: Map<NodeId, ThrottleAudit>,
    /// The last scan at which each owner could take its hints.
    scanned_at: Map<NodeId, SimTime>,
    /// The last of those scans that has certainly closed the owner's hint file, because no delivery was in progress.
    closed_at: Map<NodeId, SimTime>,
    /// Owners that have called for their hints, and have not been told that none is left.
    callers: Vec<NodeId>,
}

impl HandoffAudit {
    #[inline(always)]
    pub fn on_step(&mut self, at: &AuditedStep<'_>, hints: &mut ShadowHints, suspicions: &mut DetectorAudit) {
        let Some(config) = &at.protocol().hints else { return };
        let received = at.received.map(|mail| mail.message);
        let is_quiet = hints.count == 0 && at.node_events.is_empty() && self.batches.is_empty();
        if !is_quiet
            || matches!(received, Some(Message::HintsCall { .. } | Message::HintsOffer { .. }))
            || !self.callers.is_empty()
        {
            self.on_busy_step(at, hints, suspicions, *config);
        }
    }

    #[inline(never)]
    fn on_busy_step(
        &mut self,
        at: &AuditedStep<'_>,
        hints: &mut ShadowHints,
        suspicions: &mut DetectorAudit,
        config: Hints,
    ) {
        // Owners whose hints from some key on are due in this step.
        let mut due: SmallVec<[(NodeId, KeyId); 2]> = SmallVec::new();
        if let Some(mail) = at.received {
            self.on_message(at, mail, hints, &mut due);
        }
        if let Input::Start = at.input {
            // A restart closes all hint files.
            for owner in at.node.hints().owners() {
                self.scanned_at.insert(owner, at.now);
                self.closed_at.insert(owner, at.now);
            }
        }
        let closed_files = if is_scan(at) { self.files_closed_by_scan(at, config) } else { Vec::new() };
        let mut batches = at.node_events.iter().filter(|node_event| matches!(node_event, NodeEvent::HintsSent { .. }));
        for &mail in &at.sent {
            match *mail.message {
                Message::HintsAck { batch } if mail.peer == at.actor => self.on_ack(at, batch, hints, &mut due),
                Message::Hints { batch, .. } if self.batches.contains_key(&batch) => self.charge(at, mail, config),
                Message::Hints { batch, .. } | Message::HintsOffer { batch, .. } => {
                    if let Some(node_event) = batches.next() {
                        self.on_batch(at, (batch, node_event), hints, config);
                    }
                    self.charge(at, mail, config);
                }
                Message::NoHints { .. } => {
                    let is_true = hints.of(mail.peer_node()).next().is_none()
                        || at.node.hints().of_owner(mail.peer_node()).next().is_none();
                    require!(
                        at,
                        RecoveryWaitsForHints,
                        is_true || at.has_left(mail.peer_node()),
                        "denied that it keeps hints"
                    );
                    self.callers.retain(|caller| *caller != mail.peer_node());
                }
                _ => {}
            }
        }
        for node_event in &at.node_events {
            keeps_window(at, node_event, suspicions);
            hints.on_node_event(at, node_event);
        }
        require!(at, LossesAreExplained, at.node.hints().len() == hints.count, "lost or made a hint without a cause");
        if let Some(BackgroundTimer::HintRetry(number)) = at.background_timer
            && let Some(batch) =
                self.batches.get_mut(&number).filter(|batch| !batch.is_late && at.now >= batch.news_at + PATIENCE)
        {
            batch.is_late = true;
            suspicions.record_timeout(batch.to, true);
        }
        let may_fall_due =
            |event: &&NodeEvent| matches!(event, NodeEvent::Trusted { .. } | NodeEvent::ChangeInPlace { .. });
        if !due.is_empty() || is_scan(at) || at.node_events.iter().any(may_fall_due) {
            self.due_hints_go(at, hints, config, due);
        }
        for owner in closed_files {
            self.closed_at.insert(owner, at.now);
        }
    }

    /// Returns the owners whose hint files this scan certainly closes. Call before the step's batches are recorded.
    fn files_closed_by_scan(&mut self, at: &AuditedStep<'_>, config: Hints) -> Vec<NodeId> {
        let mut owners = at.node.hints().owners();
        owners.retain(|&owner| {
            let is_in_flight = self.batches.values().any(|batch| batch.owner == owner && !batch.is_late);
            let may_be_queued = self.throttle(at, owner, config).is_busy(at.now) || at.is_catching_up();
            at.has_left(owner) || at.trusts(owner) && !is_in_flight && !may_be_queued
        });
        owners
    }

    fn on_message(
        &mut self,
        at: &AuditedStep<'_>,
        mail: PeerMessage<'_>,
        hints: &mut ShadowHints,
        due: &mut SmallVec<[(NodeId, KeyId); 2]>,
    ) {
        match mail.message {
            Message::HintsAck { batch } => self.on_ack(at, *batch, hints, due),
            Message::HintsCall { .. } => {
                self.callers.push(mail.peer_node());
                due.push((mail.peer_node(), KeyId(0)));
                let is_answered = at.has_sent(mail.peer_node(), |message| matches!(message, Message::NoHints { .. }));
                let has_hints = hints.of(mail.peer_node()).next().is_some();
                require!(at, RecoveryWaitsForHints, is_answered || has_hints, "did not say that it keeps no hints");
            }
            Message::HintsWanted { batch, .. } => {
                let Some(batch) = self.batches.get_mut(batch) else { return };
                batch.news_at = at.now;
                let is_sent = at.has_sent(mail.peer_node(), |message| matches!(message, Message::Hints { .. }));
                require!(at, HintsAreHandedOver, is_sent, "did not send the hints that were wanted");
            }
            Message::InProgress { batch }
                if *batch == crate::kernel::ids::OpId::background(at.node_id, batch.number()) =>
            {
                if let Some(batch) = self.batches.get_mut(&batch.number()) {
                    batch.news_at = at.now;
                }
            }
            Message::HintsOffer { hints, .. } => {
                let lacking = (0..)
                    .zip(hints.iter())
                    .filter(|(_, (key, version))| !at.is_covered(version, at.node.versions(*key)));
                let lacking: Vec<u32> = lacking.map(|(place, _)| place).collect();
                let is_honest = at.has_sent(mail.peer_node(), |message| match message {
                    Message::HintsWanted { wanted, .. } => lacking.iter().all(|place| wanted.contains(place)),
                    Message::HintsAck { .. } => lacking.is_empty(),
                    _ => false,
                });
                require!(at, ReplicasAnswerHonestly, is_honest, "did not ask for the offered hints that it lacks");
            }
            _ => {}
        }
    }

    fn on_ack(
        &mut self,
        at: &AuditedStep<'_>,
        number: u32,
        kept: &mut ShadowHints,
        due: &mut SmallVec<[(NodeId, KeyId); 2]>,
    ) {
        let Some(Batch { owner, to, hints, sent_at, is_late, .. }) = self.batches.remove(&number) else { return };
        for (key, version) in &hints {
            let sent = kept.hints.get_mut(&(owner, *key)).into_iter().flatten().filter(|hint| hint.version == *version);
            for hint in sent {
                hint.taken_by.push(to);
                // The sender may have given the batch up, or have stored the same version anew.
                let stays = to == owner
                    && !is_late
                    && hint.stored_at < sent_at
                    && at
                        .node
                        .hints()
                        .iter_key(*key)
                        .any(|(place, held)| place.owner == owner && held.version == *version);
                require!(
                    at,
                    HintsAreHandedOver,
                    !stays,
                    "keeps a hint that {} has acknowledged",
                    at.names().node(owner)
                );
            }
        }
        if let Some((key, _)) = hints.last()
            && to == owner
            && !at.has_left(owner)
        {
            due.push((owner, KeyId(key.0 + 1)));
        }
    }

    fn on_batch(
        &mut self,
        at: &AuditedStep<'_>,
        (number, node_event): (u32, &NodeEvent),
        kept: &ShadowHints,
        config: Hints,
    ) {
        let &NodeEvent::HintsSent { owner, to, ref hints } = node_event else { return };
        let name = at.names().node(to);
        let received = at.received.map(|mail| mail.message);
        let goes_on = matches!(received, Some(Message::HintsAck { .. }))
            || matches!(
                at.background_timer,
                Some(BackgroundTimer::HintBatch | BackgroundTimer::HintTurn(_) | BackgroundTimer::Storage(_))
            );
        let begins =
            is_scan(at) || matches!(received, Some(Message::HintsCall { .. })) || config.deliver == Deliver::Recovery;
        require!(at, HintsAreHandedOver, goes_on || begins && at.trusts(to), "sent hints to {name} out of turn");
        let is_for_it = to == owner
            || at.protocol().membership.redirects_hints && hints.iter().all(|(key, _)| at.owners(*key).contains(&to));
        require!(at, HintsAreHandedOver, is_for_it, "sent hints to {name}, which does not own them");
        if config.deliver == Deliver::SecondScan && !self.callers.contains(&owner) {
            let scanned_at = self.scanned_at.get(&owner).copied();
            let is_new = |(key, version): &(KeyId, Version)| {
                let mut kept = kept.hints.get(&(owner, *key)).into_iter().flatten();
                kept.any(|hint| hint.version == *version && Some(hint.stored_at) > scanned_at)
            };
            let follows_older = is_scan(at) && kept.of(owner).any(|(_, hint)| Some(hint.stored_at) <= scanned_at);
            require!(
                at,
                HintsAreHandedOver,
                follows_older || !hints.iter().any(is_new),
                "sent hints to {name} before their second scan"
            );
        }
        let is_same_way = |batch: &Batch| (batch.owner, batch.to) == (owner, to);
        let is_waiting = self
            .batches
            .values()
            .any(|batch| is_same_way(batch) && !batch.is_late && at.now < batch.news_at + PATIENCE);
        require!(at, TimeoutsAreKept, !is_waiting || to == at.node_id, "sent hints to {name} again before the timeout");
        self.batches.retain(|_, batch| !is_same_way(batch));
        self.batches.insert(
            number,
            Batch { owner, to, hints: hints.clone(), sent_at: at.now, news_at: at.now, is_late: false },
        );
        self.throttle(at, to, config).check_send_allowed(at, 0, "hints");
    }

    fn throttle(&mut self, at: &AuditedStep<'_>, to: NodeId, config: Hints) -> &mut ThrottleAudit {
        self.throttles.entry(if config.throttle_is_shared { to } else { at.node_id }).or_default()
    }

    fn charge(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>, config: Hints) {
        if let (Message::Hints { hints, .. }, Some(rate), true) = (mail.message, config.throttle, mail.peer != at.actor)
        {
            let shares = if config.throttle_is_shared { at.placement.ring.members().len().max(2) - 1 } else { 1 };
            let bytes = hints.iter().map(|(key, version)| version.wire_bytes() * at.node.hints().weight(*key)).sum();
            self.throttle(at, mail.peer_node(), config).charge(at.now, bytes, rate / shares as f64);
        }
    }

    /// Hints that are due are under way, or wait for the throttle.
    fn due_hints_go(
        &mut self,
        at: &AuditedStep<'_>,
        kept: &ShadowHints,
        config: Hints,
        mut due: SmallVec<[(NodeId, KeyId); 2]>,
    ) {
        if is_scan(at) {
            due.extend(at.node.hints().owners().into_iter().map(|owner| (owner, KeyId(0))));
            let is_young = |hint: &Hint| config.ttl.is_none_or(|ttl| at.now <= hint.stored_at + ttl);
            require!(at, LifetimesAreKept, kept.hints.values().flatten().all(is_young), "keeps an expired hint");
        }
        if config.deliver == Deliver::Recovery {
            for node_event in &at.node_events {
                match node_event {
                    // A batch that was under way goes on where it ended.
                    NodeEvent::Trusted { .. }
                        if at.received.is_some_and(|mail| matches!(mail.message, Message::HintsAck { .. })) => {}
                    NodeEvent::Trusted { peer } if !at.has_left(*peer) => due.push((*peer, KeyId(0))),
                    NodeEvent::ChangeInPlace { .. } if !at.cluster.keys.is_empty() => {
                        let gone = at.node.hints().owners().into_iter().filter(|owner| at.has_left(*owner));
                        due.extend(gone.map(|owner| (owner, KeyId(0))));
                    }
                    _ => {}
                }
            }
        }

        // When a range is idle is not known here.
        due.retain(|(owner, _)| !matches!(config.deliver, Deliver::Idle(_)) || self.callers.contains(owner));
        for (owner, first) in due {
            let waits_for_scan = config.deliver == Deliver::SecondScan && !self.callers.contains(&owner);
            let closed_at =
                if waits_for_scan { self.closed_at.get(&owner).copied().unwrap_or_default() } else { at.now };
            let buffered = if self.callers.contains(&owner) { Span::ZERO } else { config.flush_every };
            let has_left = at.has_left(owner);
            if has_left && !at.protocol().membership.redirects_hints {
                continue;
            }
            let mut receivers: SmallVec<[NodeId; 4]> = SmallVec::new();
            for (key, hint) in
                kept.of(owner).filter(|(key, hint)| *key >= first && hint.stored_at + buffered < closed_at)
            {
                let new_owners = if has_left { at.owners(key) } else { std::slice::from_ref(&owner) };
                for new_owner in new_owners {
                    if !hint.taken_by.contains(new_owner) && !receivers.contains(new_owner) {
                        receivers.push(*new_owner);
                    }
                }
            }
            for to in receivers.into_iter().filter(|&to| to != at.node_id && at.trusts(to) && !at.is_catching_up()) {
                let mut batches = self.batches.values().filter(|batch| batch.owner == owner && batch.to == to);
                let is_sent = batches.any(|batch| at.now <= batch.news_at + PATIENCE);
                let goes = is_sent || self.throttle(at, to, config).is_busy(at.now);
                require!(
                    at,
                    HintsAreHandedOver,
                    goes,
                    "does not send the hints that are due to {}",
                    at.names().node(to)
                );
            }
            if is_scan(at) && (has_left || at.trusts(owner)) {
                self.scanned_at.insert(owner, at.now);
            }
        }
    }
}

/// Hints are refused exactly when their owner has been suspected, or has had hints here, for longer than the window.
fn keeps_window(at: &AuditedStep<'_>, node_event: &NodeEvent, suspicions: &DetectorAudit) {
    let (NodeEvent::HintStored { owner, .. } | NodeEvent::HintPastWindow { owner, .. }) = *node_event else { return };
    let window = at.protocol().hints.and_then(|hints| hints.window);
    let suspected_at = if !at.trusts(owner) { suspicions.suspected_at(owner) } else { None };
    let mut away_since = suspected_at.into_iter().chain(at.node.hints().oldest_of(owner));
    let is_past = window.is_some_and(|window| away_since.any(|since| at.now > since + window));
    let is_refused = matches!(node_event, NodeEvent::HintPastWindow { .. });
    require!(at, LifetimesAreKept, is_past == is_refused, "ignored the hint window of {}", at.names().node(owner));
}

fn is_scan(at: &AuditedStep<'_>) -> bool {
    matches!(at.input, Input::Wake(BackgroundTimer::HintScan) | Input::Run { task: Task::Hints, .. })
}
