//! Audits range transfers (Dynamo §4.9): a source sends every key, a receiver is ready only after storing them all, and
//! a former owner deletes only data that the owners have confirmed.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use smallvec::SmallVec;

use super::fault_log::FaultLog;
use super::step::{AuditContext, AuditedStep, PeerMessage};
use super::stored_versions::ShadowTable;
use super::throttle::ThrottleAudit;
use crate::check::checker::REMOVED_SOURCE_TIMEOUT;
use crate::cluster::inspector::{Inspector, NodeInspector};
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

/// Maximum interval between a former owner's offers of leftover keys.
const MAX_OFFER_INTERVAL: Span = Span::from_secs(32);
/// Minimum delay before resending a batch.
const MIN_RESEND_DELAY: Span = Span::from_ms(1_900);

/// The rings that one node has used.
#[derive(Default)]
pub(super) struct RingHistory {
    placement: Option<Rc<Placement>>,
    since: SimTime,
    former: Vec<Rc<Ring>>,
    /// The number of `former` rings predating the last change of N, which leaves their data in place.
    rings_before_n_change: usize,
}

impl RingHistory {
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>) {
        if self.placement.as_ref().is_some_and(|known| known.view == step.placement.view) {
            return;
        }
        self.since = step.now;
        let previous = self.placement.replace(Rc::clone(step.placement));
        // Without keys, a node does not track its ranges.
        let before = if step.cluster.keys.is_empty() { None } else { previous };
        let is_new =
            |change: &&u32| before.as_ref().is_some_and(|before| before.in_force.binary_search(change).is_err());
        let sets_replication = |change: &u32| matches!(step.changes.get(*change).kind, ChangeKind::SetReplication(_));
        let has_replication_changed = step.placement.in_force.iter().filter(is_new).any(sets_replication);
        // A script sets N in the view of a paused node too, which may handle other input before it reports the result.
        if let Some(before) = before.as_ref().filter(|_| !has_replication_changed) {
            check_changes_reported(step, before);
        }
        self.former
            .extend(before.filter(|before| before.name != step.placement.name).map(|before| Rc::clone(&before.ring)));
        if has_replication_changed {
            self.rings_before_n_change = self.former.len();
        }
    }

    /// Returns whether `node` owned `segment` in an earlier ring since the last change of N.
    pub(super) fn previously_owned(&self, node: NodeId, segment: SegmentId) -> bool {
        self.former[self.rings_before_n_change..].iter().any(|ring| ring.holds(node, segment))
    }
}

/// Checks that completed membership changes are reported, since move durations are measured from these events.
fn check_changes_reported(step: &AuditedStep<'_>, before: &Placement) {
    if step.is_client_coordinator() || matches!(step.input, Input::Start) {
        return;
    }
    let is_new = |change: &&u32| !before.in_force.contains(change) && !step.changes.get(**change).skips_transfer;
    for &change_id in step.placement.in_force.iter().filter(is_new) {
        let is_reported = step
            .node_events
            .iter()
            .any(|node_event| matches!(node_event, NodeEvent::ChangeInPlace { change } if *change == change_id));
        require!(step, MetricsMatchHistory, is_reported, "did not report that a membership change is complete");
    }
}

/// The ring transition that a process is working on.
struct ActiveTransition {
    transition: Rc<RingTransition>,
    since: SimTime,
    /// The number of keys when the transition started.
    key_count: u32,
    received_segments: BTreeSet<SegmentId>,
}

/// The batches from one source to one receiver.
#[derive(Default)]
struct Stream {
    sent: BTreeSet<KeyId>,
    last: Option<SentBatch>,
}

/// A stream's latest batch.
struct SentBatch {
    op: OpId,
    index: u32,
    /// When the batch was last sent, or its receiver last reported progress.
    last_activity_at: SimTime,
    hashes: Vec<(KeyId, u64)>,
}

/// The confirming owner (`None` for a batch's receiver) and the hash of the confirmed versions.
type Confirmation = (Option<NodeId>, u64);

/// A received, unacknowledged batch.
struct ReceivedBatch {
    to: u128,
    keys: Vec<(KeyId, Siblings)>,
    done: Vec<SegmentId>,
}

/// Audits one process's transfers.
#[derive(Default)]
pub(super) struct TransferAudit {
    started_at: Option<SimTime>,
    active: Option<ActiveTransition>,
    streams: BTreeMap<u32, Stream>,
    throttle: ThrottleAudit,
    /// Keyed by source, stream and index. `None` once acknowledged.
    received: Map<(NodeId, u32, u32), Option<ReceivedBatch>>,
    /// Leftover keys offered to their owners, by segment and round. `offered_at` holds each segment's latest offer
    /// time.
    offered: Map<(SegmentId, u32), Vec<(KeyId, u64)>>,
    offered_at: Map<SegmentId, SimTime>,
    confirmed: Map<KeyId, SmallVec<Confirmation, 3>>,
}

fn as_transfer<'a>(msg: &PeerMessage<'a>) -> Option<&'a TransferMessage> {
    match msg.message {
        Message::Transfer(message) => Some(message),
        _ => None,
    }
}

impl TransferAudit {
    /// Returns whether a batch's receiver, or all the key's owners, confirmed `versions`.
    pub(super) fn has_handed_over(&self, step: &AuditedStep<'_>, key: KeyId, versions: &[Version]) -> bool {
        let is_confirmed_by = |node| {
            self.confirmed
                .get(&key)
                .is_some_and(|confirmations| confirmations.contains(&(node, versions_hash(versions))))
        };
        is_confirmed_by(None) || step.owners(key).iter().all(|&owner| is_confirmed_by(Some(owner)))
    }

    /// Must be called before `table` processes the step.
    pub(super) fn on_step(&mut self, step: &AuditedStep<'_>, table: &ShadowTable, fault_log: &mut FaultLog) {
        self.started_at.get_or_insert(step.now);
        if let Some(&Message::InProgress { batch }) = step.received.map(|msg| msg.message) {
            let sent = self.streams.values_mut().filter_map(|stream| stream.last.as_mut());
            for sent in sent.filter(|sent| sent.op == batch) {
                sent.last_activity_at = step.now;
            }
        }
        if let Some((msg, message)) = step.received.and_then(|msg| Some((msg, as_transfer(&msg)?))) {
            self.on_received(step, msg.peer_node(), message, fault_log);
        }
        for (msg, message) in step.sent.iter().filter_map(|msg| Some((msg, as_transfer(msg)?))) {
            self.on_sent(step, (msg.peer_node(), msg.op), message, table, fault_log);
        }
        for node_event in &step.node_events {
            match **node_event {
                NodeEvent::Ready { from, to } => self.on_ready(step, from, to),
                NodeEvent::ViewChanged => fault_log.membership_progress_at = step.now,
                NodeEvent::ChangeInPlace { change } => check_data_transferred(step, change),
                _ => {}
            }
        }
        let endpoints = |transition: &Rc<RingTransition>| (transition.from, transition.to);
        if self.active.as_ref().map(|active| endpoints(&active.transition))
            != step.placement.step.as_ref().map(endpoints)
        {
            let since = step.now;
            let key_count = step.cluster.keys.len();
            self.active = step.placement.step.clone().map(|transition| ActiveTransition {
                transition,
                since,
                key_count,
                received_segments: BTreeSet::new(),
            });
        }
    }

    fn confirm(&mut self, keys: &[(KeyId, u64)], confirmer: Option<NodeId>) {
        for &(key, hash) in keys {
            let confirmed = self.confirmed.entry(key).or_default();
            if !confirmed.contains(&(confirmer, hash)) {
                confirmed.push((confirmer, hash));
            }
        }
    }

    fn on_received(
        &mut self,
        step: &AuditedStep<'_>,
        from: NodeId,
        message: &TransferMessage,
        fault_log: &mut FaultLog,
    ) {
        match message {
            TransferMessage::Batch { to, stream, index, keys, done } => {
                let batch = || Some(ReceivedBatch { to: *to, keys: keys.clone(), done: done.clone() });
                self.received.entry((from, *stream, *index)).or_insert_with(batch);
            }
            TransferMessage::Ack { stream, index } => {
                let last = self.streams.get(stream).and_then(|stream| stream.last.as_ref());
                let Some(keys) = last.filter(|sent| sent.index == *index).map(|sent| sent.hashes.clone()) else {
                    return;
                };
                self.confirm(&keys, None);
                fault_log.membership_progress_at = step.now;
            }
            TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }) if keys.is_empty() => {
                let offered = self.offered.get(&(*segment, *round)).cloned();
                self.confirm(&offered.unwrap_or_default(), Some(from));
            }
            TransferMessage::Leftover(LeftoverMessage::Show { keys: offered, .. }) => {
                for msg in step.sent.iter().filter(|msg| msg.peer.as_node() == Some(from)) {
                    let Some(TransferMessage::Leftover(LeftoverMessage::Want { keys, .. })) = as_transfer(msg) else {
                        continue;
                    };
                    let requests_missing =
                        offered.iter().all(|(key, hash)| keys.contains(key) || step.node.table().hash(*key) == *hash);
                    require!(
                        step,
                        ReplicasAnswerHonestly,
                        requests_missing,
                        "did not request missing keys that a former owner offered"
                    );
                }
            }
            TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) if step.is_storage_instant => {
                check_all_stored(step, keys)
            }
            _ => {}
        }
    }

    fn on_sent(
        &mut self,
        step: &AuditedStep<'_>,
        (to, op): (NodeId, OpId),
        message: &TransferMessage,
        table: &ShadowTable,
        fault_log: &mut FaultLog,
    ) {
        match message {
            TransferMessage::Batch { to, stream, index, keys, done } => {
                if self.check_batch(step, (op, *stream, *index), keys) {
                    self.check_segments_complete(step, (*to, *stream), done, table);
                    fault_log.throttled_until = fault_log.throttled_until.max(step.now);
                }
                let time = step.protocol().transfer.throttle.map(|rate| message.bytes() as f64 * 1e9 / rate);
                fault_log.throttled_until += Span((time.unwrap_or(0.0) * step.node.hardware().stream_stretch) as u64);
            }
            TransferMessage::Leftover(LeftoverMessage::Give { .. }) => {
                if let Some(rate) = step.protocol().transfer.throttle {
                    let time = Span((message.bytes() as f64 * 1e9 / rate) as u64);
                    fault_log.throttled_until = fault_log.throttled_until.max(step.now) + time;
                }
            }
            TransferMessage::Ack { stream, index } => {
                let received = self.received.get_mut(&(to, *stream, *index));
                require!(
                    step,
                    RangesMoveWhole,
                    received.is_some(),
                    "acknowledged a transfer batch that it never received"
                );
                let Some(batch) = received.and_then(Option::take) else { return };
                check_all_stored(step, &batch.keys);
                for active in self.active.iter_mut().filter(|active| active.transition.to == batch.to) {
                    active.received_segments.extend(&batch.done);
                }
            }
            TransferMessage::Leftover(LeftoverMessage::Show { segment, round, keys }) => {
                let hashes = keys.iter().map(|(key, _)| (*key, versions_hash(step.node.versions(*key))));
                self.offered.insert((*segment, *round), hashes.collect());
                self.offered_at.insert(*segment, step.now);
            }
            _ => {}
        }
    }

    /// Checks that a batch carries what the node holds, within the configured size and rate. Returns `false` for a
    /// retransmission.
    fn check_batch(
        &mut self,
        step: &AuditedStep<'_>,
        (op, stream_id, index): (OpId, u32, u32),
        keys: &[(KeyId, Siblings)],
    ) -> bool {
        let stream = self.streams.entry(stream_id).or_default();
        if let Some(sent) = stream.last.as_mut().filter(|sent| sent.index == index) {
            require!(
                step,
                TimeoutsAreKept,
                step.now >= sent.last_activity_at + MIN_RESEND_DELAY,
                "resent a transfer batch before the timeout"
            );
            sent.last_activity_at = step.now;
            return false;
        }
        stream.sent.extend(keys.iter().map(|(key, _)| *key));
        let hashes = keys.iter().map(|(key, versions)| (*key, versions.hash())).collect();
        stream.last = Some(SentBatch { op, index, last_activity_at: step.now, hashes });
        let matches_table = keys.iter().all(|(key, versions)| {
            versions.same(step.node.versions(*key))
                || !step.node_events.is_empty() && step.has_stored(*key, &versions[0])
        });
        require!(step, RangesMoveWhole, matches_table, "transferred versions that differ from the versions it stores");
        let config = step.protocol().transfer;
        let bytes = |keys: &[(KeyId, Siblings)]| {
            keys.iter().map(|(_, versions)| KEY_BYTES + siblings_bytes(versions)).sum::<u64>()
        };
        // Values may grow while storage reads them.
        let fits = !step.is_storage_instant || keys.split_last().is_none_or(|(_, rest)| bytes(rest) < config.batch);
        require!(
            step,
            LimitsAreKept,
            fits,
            "sent a batch of {} bytes, which exceeds the batch size limit",
            bytes(keys)
        );
        if let Some(rate) = config.throttle {
            self.throttle.check_send_allowed(
                step,
                if step.is_storage_instant { 0 } else { self.streams.len() as u64 },
                "a batch",
            );
            self.throttle.charge(step.now, bytes(keys), rate);
        }
        true
    }

    /// Checks that each finished segment included every key the source has held since the transition started.
    fn check_segments_complete(
        &self,
        step: &AuditedStep<'_>,
        (to, stream_id): (u128, u32),
        done: &[SegmentId],
        table: &ShadowTable,
    ) {
        let since =
            self.active.as_ref().filter(|active| active.transition.to == to).map_or(step.now, |active| active.since);
        let sent = self.streams.get(&stream_id);
        for &key in done.iter().flat_map(|&segment| step.cluster.keys.keys_of(segment)) {
            let must_send =
                !step.node.versions(key).is_empty() && table.get(key).is_some_and(|entry| entry.held_since < since);
            let is_sent = sent.is_some_and(|stream| stream.sent.contains(&key));
            require!(
                step,
                RangesMoveWhole,
                is_sent || !must_send,
                "omitted {} from a range transfer",
                step.names().key(key)
            );
        }
    }

    fn on_ready(&self, step: &AuditedStep<'_>, from: u128, to: u128) {
        // A rival transition leads to the same ring, but moves other ranges.
        let is_announced = |active: &&ActiveTransition| (active.transition.from, active.transition.to) == (from, to);
        let Some(active) = self.active.as_ref().filter(is_announced) else { return };
        for moved in active.transition.moves.iter().filter(|moved| moved.gainers.contains(&step.node_id)) {
            let has_keys = step.cluster.keys.keys_of(moved.segment).iter().any(|key| key.0 < active.key_count);
            let mut sources =
                active.transition.before.iter().flat_map(|ring| ring.replicas_of(moved.segment, ring.replicas()));
            let are_sources_removed = step.now >= active.since + REMOVED_SOURCE_TIMEOUT
                && sources.all(|&source| step.changes.is_removed(step.node.view(), source));
            let has_arrived = !has_keys
                || active.received_segments.contains(&moved.segment)
                || are_sources_removed
                || step.cluster.starts_empty(&active.transition, moved.segment, step.node_id);
            require!(
                step,
                RangesMoveWhole,
                has_arrived,
                "reported that it had received its new ranges before ring segment {} had arrived",
                moved.segment
            );
        }
    }

    /// Checks that a former owner still offers the keys it has not handed over.
    pub(super) fn on_run_end(
        &self,
        ctx: &AuditContext<'_>,
        (node, nodes): (NodeInspector<'_>, Inspector<'_>),
        rings: &RingHistory,
        table: &ShadowTable,
    ) {
        let is_settled = |placement: &&Rc<Placement>| placement.pending.is_empty() && !rings.former.is_empty();
        let Some(placement) = rings.placement.as_ref().filter(is_settled) else { return };
        let since = rings.since.max(self.started_at.unwrap_or(ctx.now)).max(ctx.pause.ended_at());
        if ctx.protocol().transfer.leftovers == LeftoverPolicy::Kept
            || ctx.now.0.saturating_sub(since.0) < 2 * MIN_RESEND_DELAY.0
        {
            return;
        }
        for key in node.table().keys_sorted() {
            let node_id = node.id();
            let segment = nodes.keys.segment(key);
            let is_left_over = rings.previously_owned(node_id, segment)
                && !placement.ring.holds(node_id, segment)
                && table.get(key).is_some_and(|entry| entry.changed_at < rings.since && entry.held_since < rings.since);
            let is_offered = self
                .offered_at
                .get(&segment)
                .is_some_and(|&offered_at| ctx.now <= offered_at.max(since) + MAX_OFFER_INTERVAL);
            require!(
                ctx,
                MovesComplete,
                !is_left_over || is_offered,
                "still stores {}, which it no longer owns, and is not offering the key to its owners",
                ctx.names().key(key)
            );
        }
    }
}

/// Checks that a change skips its transfer only if it is a join configured to start empty, or there are no keys.
fn check_data_transferred(step: &AuditedStep<'_>, change_id: u32) {
    let change = step.changes.get(change_id);
    let may_be_empty = matches!(change.kind, ChangeKind::Join(_)) && step.protocol().transfer.joins == JoinMode::Empty;
    let has_cause = !change.skips_transfer || may_be_empty || step.cluster.keys.is_empty();
    require!(step, RangesMoveWhole, has_cause, "completed a membership change without moving its ranges");
}

fn check_all_stored(step: &AuditedStep<'_>, keys: &[(KeyId, Siblings)]) {
    for (key, versions) in keys {
        let is_stored = versions.iter().all(|version| step.has_stored(*key, version));
        require!(
            step,
            RangesMoveWhole,
            is_stored,
            "acknowledged the transfer of {} without storing the key",
            step.names().key(*key)
        );
    }
}
