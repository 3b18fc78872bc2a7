//! Moving ranges (Dynamo §4.9): a source sends every key, a receiver is ready only when it has stored them all, and a
//! former owner deletes only what the owners have confirmed.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use smallvec::SmallVec;

use super::fault_log::FaultLog;
use super::step::{AuditContext, AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::{KEY_BYTES, Message, siblings_bytes};
use crate::node::outputs::Input;
use crate::node::transfer::{LeftoverMessage, TransferMessage};
use crate::protocol::config::{JoinMode, LeftoverPolicy};
use crate::protocol::node_event::NodeEvent;
use crate::ring::{ChangeKind, Placement, Ring, RingTransition};
use crate::version::siblings::versions_hash;
use crate::version::{Siblings, Version};

/// How long a receiver waits for sources that are being removed.
const REMOVED_SOURCE_TIMEOUT: Span = Span::from_secs(30);
/// A former owner shows its keys to the owners at least this often.
const SHOWS_EVERY: Span = Span::from_secs(32);
/// No batch is sent again sooner.
const RESEND: Span = Span::from_ms(1_900);

/// The rings that one node has gone by.
#[derive(Default)]
pub(super) struct RingHistory {
    placement: Option<Rc<Placement>>,
    since: SimTime,
    former: Vec<Rc<Ring>>,
    /// How many of `former` came before the last change of N, which leaves their copies where they are.
    kept_count: usize,
}

impl RingHistory {
    pub fn on_step(&mut self, at: &AuditedStep<'_>) {
        if self.placement.as_ref().is_some_and(|known| known.view == at.placement.view) {
            return;
        }
        self.since = at.now;
        let previous = self.placement.replace(Rc::clone(at.placement));
        // Without keys a node does not follow its ranges.
        let before = if at.cluster.keys.is_empty() { None } else { previous };
        if let Some(before) = &before {
            reports_changes_in_force(at, before);
        }
        let is_new =
            |change: &&u32| before.as_ref().is_some_and(|before| before.in_force.binary_search(change).is_err());
        let sets_n = |change: &u32| matches!(at.changes.get(*change).kind, ChangeKind::SetReplication(_));
        let has_new_n = at.placement.in_force.iter().filter(is_new).any(sets_n);
        self.former
            .extend(before.filter(|before| before.name != at.placement.name).map(|before| Rc::clone(&before.ring)));
        if has_new_n {
            self.kept_count = self.former.len();
        }
    }

    /// Whether a node owned a segment by an earlier ring since the last change of N.
    pub fn previously_owned(&self, node: NodeId, segment: SegmentId) -> bool {
        self.former[self.kept_count..].iter().any(|ring| ring.holds(node, segment))
    }
}

/// The time of a move is measured by these reports.
fn reports_changes_in_force(at: &AuditedStep<'_>, before: &Placement) {
    if at.is_client_coordinator() || matches!(at.input, Input::Start) {
        return;
    }
    let is_new = |change: &&u32| !before.in_force.contains(change) && !at.changes.get(**change).skips_transfer;
    for &number in at.placement.in_force.iter().filter(is_new) {
        let is_reported = at
            .node_events
            .iter()
            .any(|node_event| matches!(node_event, NodeEvent::ChangeInPlace { change } if *change == number));
        require!(at, MetricsMatchHistory, is_reported, "did not report that a membership change is complete");
    }
}

/// The change that a process works on.
struct Work {
    step: Rc<RingTransition>,
    since: SimTime,
    /// The number of keys then.
    keys: u32,
    arrived: BTreeSet<SegmentId>,
}

/// The batches of one source to one receiver.
#[derive(Default)]
struct Stream {
    sent: BTreeSet<KeyId>,
    last: Option<Sent>,
}

/// The last batch of a stream.
struct Sent {
    op: OpId,
    index: u32,
    /// When it was last sent, or its receiver last reported on it.
    news_at: SimTime,
    hashes: Vec<(KeyId, u64)>,
}

/// The hash of versions, and who has confirmed them: an owner, or with `None` the receiver of a batch.
type Confirmation = (Option<NodeId>, u64);

/// A batch that has come, and is not acknowledged.
struct Received {
    to: u128,
    keys: Vec<(KeyId, Siblings)>,
    done: Vec<SegmentId>,
}

/// The transfers of one process.
#[derive(Default)]
pub(super) struct TransferAudit {
    started_at: Option<SimTime>,
    work: Option<Work>,
    streams: BTreeMap<u32, Stream>,
    throttle: ThrottleAudit,
    /// By source, stream and index; `None` once it is acknowledged.
    received: Map<(NodeId, u32, u32), Option<Received>>,
    /// Leftovers that were shown to their owners, by segment and round, and when each segment last was.
    shown: Map<(SegmentId, u32), Vec<(KeyId, u64)>>,
    shown_at: Map<SegmentId, SimTime>,
    confirmed: Map<KeyId, SmallVec<[Confirmation; 3]>>,
}

fn transfer_of<'a>(mail: &PeerMessage<'a>) -> Option<&'a TransferMessage> {
    match mail.message {
        Message::Transfer(message) => Some(message),
        _ => None,
    }
}

impl TransferAudit {
    /// Whether these versions of a key are safe with a receiver, or with all its owners.
    pub fn has_handed_over(&self, at: &AuditedStep<'_>, key: KeyId, held: &[Version]) -> bool {
        let has = |node| self.confirmed.get(&key).is_some_and(|all| all.contains(&(node, versions_hash(held))));
        has(None) || at.owners(key).iter().all(|&owner| has(Some(owner)))
    }

    /// Call it before `copies` has seen the step.
    pub fn on_step(&mut self, at: &AuditedStep<'_>, copies: &ShadowTable, fault_log: &mut FaultLog) {
        self.started_at.get_or_insert(at.now);
        if let Some(&Message::InProgress { batch }) = at.received.map(|mail| mail.message) {
            let sent = self.streams.values_mut().filter_map(|stream| stream.last.as_mut());
            for sent in sent.filter(|sent| sent.op == batch) {
                sent.news_at = at.now;
            }
        }
        if let Some((mail, message)) = at.received.and_then(|mail| Some((mail, transfer_of(&mail)?))) {
            self.on_received(at, mail.peer_node(), message, fault_log);
        }
        for (mail, message) in at.sent.iter().filter_map(|mail| Some((mail, transfer_of(mail)?))) {
            self.on_sent(at, (mail.peer_node(), mail.op), message, copies, fault_log);
        }
        for node_event in &at.node_events {
            match **node_event {
                NodeEvent::Ready { to } => self.on_ready(at, to),
                NodeEvent::ViewChanged => fault_log.membership_progress_at = at.now,
                NodeEvent::ChangeInPlace { change } => moves_its_data(at, change),
                _ => {}
            }
        }
        let ends = |step: &Rc<RingTransition>| (step.from, step.to);
        if self.work.as_ref().map(|work| ends(&work.step)) != at.placement.step.as_ref().map(ends) {
            let since = at.now;
            let keys = at.cluster.keys.len();
            self.work = at.placement.step.clone().map(|step| Work { step, since, keys, arrived: BTreeSet::new() });
        }
    }

    fn confirm(&mut self, keys: &[(KeyId, u64)], by: Option<NodeId>) {
        for &(key, hash) in keys {
            let confirmed = self.confirmed.entry(key).or_default();
            if !confirmed.contains(&(by, hash)) {
                confirmed.push((by, hash));
            }
        }
    }

    fn on_received(&mut self, at: &AuditedStep<'_>, from: NodeId, message: &TransferMessage, fault_log: &mut FaultLog) {
        match message {
            TransferMessage::Batch { to, stream, index, keys, done } => {
                let batch = || Some(Received { to: *to, keys: keys.clone(), done: done.clone() });
                self.received.entry((from, *stream, *index)).or_insert_with(batch);
            }
            TransferMessage::Ack { stream, index } => {
                let last = self.streams.get(stream).and_then(|stream| stream.last.as_ref());
                let Some(keys) = last.filter(|sent| sent.index == *index).map(|sent| sent.hashes.clone()) else {
                    return;
                };
                self.confirm(&keys, None);
                fault_log.membership_progress_at = at.now;
            }
            TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }) if keys.is_empty() => {
                let shown = self.shown.get(&(*segment, *round)).cloned();
                self.confirm(&shown.unwrap_or_default(), Some(from));
            }
            TransferMessage::Leftover(LeftoverMessage::Show { keys: shown, .. }) => {
                for mail in at.sent.iter().filter(|mail| mail.peer.as_node() == Some(from)) {
                    let Some(TransferMessage::Leftover(LeftoverMessage::Want { keys, .. })) = transfer_of(mail) else {
                        continue;
                    };
                    let is_honest =
                        shown.iter().all(|(key, hash)| keys.contains(key) || at.node.table().hash(*key) == *hash);
                    require!(at, ReplicasAnswerHonestly, is_honest, "did not ask for the leftovers that it lacks");
                }
            }
            TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) if at.is_storage_instant => {
                has_stored_all(at, keys)
            }
            _ => {}
        }
    }

    fn on_sent(
        &mut self,
        at: &AuditedStep<'_>,
        (to, op): (NodeId, OpId),
        message: &TransferMessage,
        copies: &ShadowTable,
        fault_log: &mut FaultLog,
    ) {
        match message {
            TransferMessage::Batch { to, stream, index, keys, done } => {
                if self.is_new_batch(at, (op, *stream, *index), keys) {
                    self.is_complete(at, (*to, *stream), done, copies);
                    fault_log.throttled_until = fault_log.throttled_until.max(at.now);
                }
                let time = at.protocol().transfer.throttle.map(|rate| message.bytes() as f64 * 1e9 / rate);
                fault_log.throttled_until += Span((time.unwrap_or(0.0) * at.node.hardware().stream_stretch) as u64);
            }
            TransferMessage::Leftover(LeftoverMessage::Give { .. }) => {
                if let Some(rate) = at.protocol().transfer.throttle {
                    let time = Span((message.bytes() as f64 * 1e9 / rate) as u64);
                    fault_log.throttled_until = fault_log.throttled_until.max(at.now) + time;
                }
            }
            TransferMessage::Ack { stream, index } => {
                let received = self.received.get_mut(&(to, *stream, *index));
                require!(at, RangesMoveWhole, received.is_some(), "acknowledged a batch that it never received");
                let Some(batch) = received.and_then(Option::take) else { return };
                has_stored_all(at, &batch.keys);
                for work in self.work.iter_mut().filter(|work| work.step.to == batch.to) {
                    work.arrived.extend(&batch.done);
                }
            }
            TransferMessage::Leftover(LeftoverMessage::Show { segment, round, keys }) => {
                let hashes = keys.iter().map(|(key, _)| (*key, versions_hash(at.node.versions(*key))));
                self.shown.insert((*segment, *round), hashes.collect());
                self.shown_at.insert(*segment, at.now);
            }
            _ => {}
        }
    }

    /// A batch has what the node holds, within the configured size and rate. Returns whether it is sent for the first time.
    fn is_new_batch(
        &mut self,
        at: &AuditedStep<'_>,
        (op, number, index): (OpId, u32, u32),
        keys: &[(KeyId, Siblings)],
    ) -> bool {
        let stream = self.streams.entry(number).or_default();
        if let Some(sent) = stream.last.as_mut().filter(|sent| sent.index == index) {
            require!(at, TimeoutsAreKept, at.now >= sent.news_at + RESEND, "sent a batch again before the timeout");
            sent.news_at = at.now;
            return false;
        }
        stream.sent.extend(keys.iter().map(|(key, _)| *key));
        let hashes = keys.iter().map(|(key, held)| (*key, held.hash())).collect();
        stream.last = Some(Sent { op, index, news_at: at.now, hashes });
        let is_held = keys.iter().all(|(key, held)| {
            held.same(at.node.versions(*key)) || !at.node_events.is_empty() && at.has_stored(*key, &held[0])
        });
        require!(at, RangesMoveWhole, is_held, "sent other versions than it holds");
        let config = at.protocol().transfer;
        let bytes =
            |keys: &[(KeyId, Siblings)]| keys.iter().map(|(_, held)| KEY_BYTES + siblings_bytes(held)).sum::<u64>();
        // Values may grow while storage reads them.
        let fits = !at.is_storage_instant || keys.split_last().is_none_or(|(_, rest)| bytes(rest) < config.batch);
        require!(at, LimitsAreKept, fits, "sent a batch of {} bytes", bytes(keys));
        if let Some(rate) = config.throttle {
            self.throttle.check_send_allowed(
                at,
                if at.is_storage_instant { 0 } else { self.streams.len() as u64 },
                "a batch",
            );
            self.throttle.charge(at.now, bytes(keys), rate);
        }
        true
    }

    /// A stream that ends a segment has carried every key that the source has held since the change began.
    fn is_complete(&self, at: &AuditedStep<'_>, (to, number): (u128, u32), done: &[SegmentId], copies: &ShadowTable) {
        let since = self.work.as_ref().filter(|work| work.step.to == to).map_or(at.now, |work| work.since);
        let sent = self.streams.get(&number);
        for &key in done.iter().flat_map(|&segment| at.cluster.keys.keys_of(segment)) {
            let is_due =
                !at.node.versions(key).is_empty() && copies.get(key).is_some_and(|copy| copy.held_since < since);
            let is_sent = sent.is_some_and(|stream| stream.sent.contains(&key));
            require!(
                at,
                RangesMoveWhole,
                is_sent || !is_due,
                "left {} out of the range that it sent",
                at.names().key(key)
            );
        }
    }

    fn on_ready(&self, at: &AuditedStep<'_>, to: u128) {
        let Some(work) = self.work.as_ref().filter(|work| work.step.to == to) else { return };
        for moved in work.step.moves.iter().filter(|moved| moved.gainers.contains(&at.node_id)) {
            let has_keys = at.cluster.keys.keys_of(moved.segment).iter().any(|key| key.0 < work.keys);
            let mut sources = work.step.before.iter().flat_map(|ring| ring.replicas_of(moved.segment, ring.replicas()));
            let is_orphan = at.now >= work.since + REMOVED_SOURCE_TIMEOUT
                && sources.all(|&source| at.changes.is_removed(at.node.view(), source));
            let has_arrived = !has_keys || work.arrived.contains(&moved.segment) || is_orphan;
            require!(at, RangesMoveWhole, has_arrived, "announced that it is ready without segment {}", moved.segment);
        }
    }

    /// A former owner still offers what it has not handed over.
    pub fn on_run_end(
        &self,
        at: &AuditContext<'_>,
        (here, nodes): (Inspected<'_>, Inspector<'_>),
        rings: &RingHistory,
        copies: &ShadowTable,
    ) {
        let is_settled = |placement: &&Rc<Placement>| placement.pending.is_empty() && !rings.former.is_empty();
        let Some(placement) = rings.placement.as_ref().filter(is_settled) else { return };
        let since = rings.since.max(self.started_at.unwrap_or(at.now)).max(at.pause.ended_at());
        if at.protocol().transfer.leftovers == LeftoverPolicy::Kept || at.now.0.saturating_sub(since.0) < 2 * RESEND.0 {
            return;
        }
        for key in here.table().keys_sorted() {
            let me = here.id();
            let segment = nodes.keys.segment(key);
            let is_left_over = rings.previously_owned(me, segment)
                && !placement.ring.holds(me, segment)
                && copies.get(key).is_some_and(|copy| copy.changed_at < rings.since && copy.held_since < rings.since);
            let is_offered =
                self.shown_at.get(&segment).is_some_and(|&shown_at| at.now <= shown_at.max(since) + SHOWS_EVERY);
            require!(
                at,
                MovesComplete,
                !is_left_over || is_offered,
                "keeps {} without offering it to its owners",
                at.names().key(key)
            );
        }
    }
}

/// Only a join that is configured so comes into force without a transfer.
fn moves_its_data(at: &AuditedStep<'_>, number: u32) {
    let change = at.changes.get(number);
    let may_be_empty = matches!(change.kind, ChangeKind::Join(_)) && at.protocol().transfer.joins == JoinMode::Empty;
    let has_cause = !change.skips_transfer || may_be_empty || at.cluster.keys.is_empty();
    require!(at, RangesMoveWhole, has_cause, "completed a membership change without moving its ranges");
}

fn has_stored_all(at: &AuditedStep<'_>, keys: &[(KeyId, Siblings)]) {
    for (key, versions) in keys {
        let is_stored = versions.iter().all(|version| at.has_stored(*key, version));
        require!(at, RangesMoveWhole, is_stored, "acknowledged {} without storing it", at.names().key(*key));
    }
}
