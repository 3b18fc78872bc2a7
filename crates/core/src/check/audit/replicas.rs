//! Audits replicas: every request gets one response, which reflects the stored data and the storage latency.
//! `stored_versions` audits the data itself.

mod shedding;

use std::collections::VecDeque;
use std::rc::Rc;

use super::background_admission::BackgroundAdmissionAudit;
use super::handoff::ShadowHints;
use super::requests::SharedRequestState;
use super::step::{AuditedStep, PeerMessage};
use super::transfers::RingHistory;
use crate::kernel::dist::Dist;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::span;
use crate::node::message::{Message, RelayedCopy};
use crate::node::outputs::{BackgroundTimer, Output};
use crate::protocol::config::Stage;
use crate::protocol::disk::FailingAccess;
use crate::protocol::membership_rules::{Command, PendingHints};
use crate::protocol::node_event::NodeEvent;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

/// A request awaiting a response from storage.
struct PendingRequest {
    from: NodeId,
    message: Message,
    arrived_at: SimTime,
    /// Whether a disk error may have dropped the request.
    may_be_lost: bool,
    /// Whether an earlier response may have answered this request instead of its twin.
    is_ambiguous: bool,
    /// Requests for other vnodes that were assumed to be shed, although this one may have been instead.
    shed_twins: Vec<Message>,
}

/// Returns the worker pool for `stage`. Without stages, one pool serves everything.
fn pool_for_stage(step: &AuditedStep<'_>, stage: Stage) -> Stage {
    if step.protocol().storage.stages.is_some() { stage } else { Stage::Reads }
}

impl PendingRequest {
    fn pool(&self, step: &AuditedStep<'_>) -> Stage {
        pool_for_stage(step, if matches!(self.message, Message::Read { .. }) { Stage::Reads } else { Stage::Writes })
    }
}

/// Audits one process's storage requests.
#[derive(Default)]
pub(super) struct ReplicaAudit {
    pending: VecDeque<PendingRequest>,
    /// The pool of each in-flight access, by slot.
    slots: Map<u32, Stage>,
    /// In-flight accesses per pool.
    accesses: [u32; Stage::ALL.len()],
    is_writer_due: bool,
    admission: BackgroundAdmissionAudit,
}

fn is_response_to(response: &Message, original: &Message) -> bool {
    if response.vnode() != original.vnode() {
        return false;
    }
    match (response, original) {
        (Message::ReadReply { request, part, .. }, Message::Read { request: expected, part: expected_part, .. }) => {
            request == expected && part == expected_part
        }
        (Message::NotOwner { request, of_write: false, .. }, Message::Read { request: expected, .. })
        | (Message::NotOwner { request, of_write: true, .. }, Message::Write { request: expected, owner: None, .. })
        | (Message::WriteAck { request, .. }, Message::Write { request: expected, .. }) => request == expected,
        (Message::RepairAck { request, version }, Message::Repair { request: expected, version: sent, .. }) => {
            request == expected && version == sent
        }
        (Message::HintsAck { batch }, Message::Hints { batch: sent, .. }) => batch == sent,
        _ => false,
    }
}

/// Returns whether a read or write `(may fail, must fail)` now.
fn disk_failure_modes(step: &AuditedStep<'_>, is_write: bool) -> (bool, bool) {
    let other_access = if is_write { FailingAccess::Read } else { FailingAccess::Write };
    let chance =
        step.node.hardware().disk_error.filter(|(access, _)| *access != other_access).map_or(0.0, |(_, chance)| chance);
    (chance > 0.0, chance >= 1.0)
}

impl ReplicaAudit {
    /// Returns whether storage has no outstanding work.
    pub(super) fn is_idle(&self) -> bool {
        self.slots.is_empty() && !self.is_writer_due
    }

    /// Returns the versions of `key` queued for this node's own table.
    pub(super) fn queued_versions(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.pending.iter().filter_map(move |request| match &request.message {
            Message::Write { key: other, owner: None, version, .. } if *other == key => Some(version),
            _ => None,
        })
    }

    pub(super) fn on_step(
        &mut self,
        step: &AuditedStep<'_>,
        rings: &RingHistory,
        hints: &ShadowHints,
        shared: &mut SharedRequestState,
    ) {
        self.count_accesses(step);
        self.admission.on_step(step);
        if let Some(msg) = step.received {
            self.on_request(step, msg);
        }
        let may_shed = step.protocol().storage.queue.can_shed() || step.protocol().requests_expire();
        let mut shed = may_shed.then(|| shedding::shed_requests(step));
        for &msg in &step.sent {
            match msg.message {
                Message::ReadReply { .. } | Message::WriteAck { .. }
                    if shed.as_mut().is_some_and(|shed| self.match_rejection(step, msg, shed)) => {}
                Message::Read { .. } | Message::Write { .. } | Message::Repair { .. } | Message::Hints { .. }
                    if msg.peer == step.actor =>
                {
                    self.on_request(step, msg)
                }
                Message::HintsAck { .. }
                    if matches!(step.received.map(|received| received.message), Some(Message::HintsOffer { .. }))
                        && msg.peer != step.actor => {}
                Message::NotOwner { view, .. } => {
                    shared.placements.insert(view.hash(), Rc::clone(step.placement));
                    self.on_response(step, msg, rings, hints);
                }
                Message::ReadReply { .. }
                | Message::WriteAck { .. }
                | Message::RepairAck { .. }
                | Message::HintsAck { .. } => {
                    self.on_response(step, msg, rings, hints);
                }
                _ => {}
            }
        }
        if !self.pending.is_empty() && disk_failure_modes(step, true).0 {
            // A failed repair or hint batch gets no response.
            let fails_silently = |request: &&mut PendingRequest| {
                matches!(request.message, Message::Repair { .. } | Message::Hints { .. })
            };
            for request in self.pending.iter_mut().filter(fails_silently) {
                request.may_be_lost = true;
            }
        }
        if let Some(shed) = shed {
            self.check_shed_requests(step, shed);
        }
        if !self.pending.is_empty() {
            for pool in [Stage::Reads, Stage::Writes] {
                self.check_no_idle_worker(step, pool);
            }
        }
    }

    fn count_accesses(&mut self, step: &AuditedStep<'_>) {
        match step.background_timer {
            Some(BackgroundTimer::Storage(slot)) => {
                if let Some(pool) = self.slots.remove(&slot) {
                    self.accesses[pool as usize] -= 1;
                }
            }
            Some(BackgroundTimer::BufferWriter) => self.is_writer_due = false,
            _ => {}
        }
        if !step.is_storage_instant {
            for output in step.outputs {
                match *output {
                    Output::Wake { wake: BackgroundTimer::Storage(slot), after } => {
                        let pool = pool_for_stage(step, step.node.storage_stage(slot));
                        self.slots.insert(slot, pool);
                        self.accesses[pool as usize] += 1;
                        let workers = step.protocol().storage.stage_workers(pool);
                        let is_within_limit = workers.is_none_or(|workers| self.accesses[pool as usize] <= workers);
                        require!(
                            step,
                            LimitsAreKept,
                            is_within_limit,
                            "ran more concurrent storage accesses than it has workers"
                        );
                        require!(
                            step,
                            LimitsAreKept,
                            is_service_time(step, after),
                            "took {} for a storage access, which does not match the configured service time",
                            span(after)
                        );
                    }
                    Output::Wake { wake: BackgroundTimer::BufferWriter, .. } => self.is_writer_due = true,
                    _ => {}
                }
            }
        }
    }

    fn on_request(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>) {
        let mut enqueue = |from, message| {
            self.pending.push_back(PendingRequest {
                from,
                message,
                arrived_at: step.now,
                may_be_lost: false,
                is_ambiguous: false,
                shed_twins: Vec::new(),
            })
        };
        match msg.message {
            Message::Read { .. } | Message::Write { .. } | Message::Repair { .. } | Message::Hints { .. } => {
                enqueue(msg.peer_node(), msg.message.clone());
            }
            Message::Relay(relay) => {
                for recipient in relay.recipients.iter().filter(|recipient| recipient.node != step.node_id) {
                    let is_relayed = step.has_sent(recipient.node, |message| matches!(message, Message::Relay(_)));
                    require!(
                        step,
                        RequestsReachReplicas,
                        is_relayed,
                        "did not relay a write to {}",
                        step.names().node(recipient.node)
                    );
                }
                for recipient in relay.recipients.iter().filter(|recipient| recipient.node == step.node_id) {
                    let request = relay.request;
                    let key = relay.key;
                    let version = relay.version.clone();
                    let RelayedCopy { vnode, owner, durable, .. } = *recipient;
                    enqueue(
                        relay.coordinator,
                        Message::Write { request, vnode, key, owner, durable, version, deadline: relay.deadline },
                    );
                }
            }
            _ => {}
        }
    }

    /// Checks that no request waits while the pool has a free worker.
    fn check_no_idle_worker(&mut self, step: &AuditedStep<'_>, pool: Stage) {
        let storage = &step.protocol().storage;
        let accesses = self.accesses[pool as usize];
        if pool != pool_for_stage(step, pool) || storage.stage_workers(pool).is_some_and(|workers| accesses >= workers)
        {
            return;
        }
        if self.slots.is_empty() {
            for request in self.pending.drain(..).filter(|request| !request.may_be_lost) {
                require!(
                    step,
                    ReplicasAnswerHonestly,
                    false,
                    "did not respond to a request from {}",
                    step.names().node(request.from)
                );
            }
        } else if self.pending.len() > accesses as usize && !storage.workers_per_partition {
            let requests = self
                .pending
                .iter()
                .filter(|request| matches!(request.message, Message::Read { .. } | Message::Write { .. }));
            let are_served = requests.filter(|request| request.pool(step) == pool).count() <= accesses as usize;
            require!(step, LimitsAreKept, are_served, "left a request queued although a storage worker was free");
        }
    }

    fn on_response(&mut self, step: &AuditedStep<'_>, msg: PeerMessage<'_>, rings: &RingHistory, hints: &ShadowHints) {
        let to = msg.peer_node();
        let response = msg.message;
        let is_match = |request: &PendingRequest| request.from == to && is_response_to(response, &request.message);
        if !self.pending.iter().any(is_match) {
            self.restore_shed_twin(to, response);
        }
        // A duplicate read may be served from memory on arrival, while the original waits for the disk.
        let is_from_memory = step.background_timer.is_none() && matches!(response, Message::ReadReply { .. });
        // A node may receive one write or repair twice: as a replica and as a stand-in. Only the former can be
        // redirected, so it is matched last.
        let is_hint = |request: &PendingRequest| matches!(request.message, Message::Write { owner: Some(_), .. });
        let pending = || self.pending.iter();
        let index = if is_from_memory {
            pending().rposition(is_match)
        } else {
            pending().position(|request| is_hint(request) && is_match(request)).or_else(|| pending().position(is_match))
        };
        let Some(index) = index else {
            return require!(
                step,
                ReplicasAnswerHonestly,
                false,
                "sent {} a response that matches no request",
                step.names().node(to)
            );
        };
        let PendingRequest { message: request, arrived_at, is_ambiguous, .. } =
            self.pending.remove(index).expect("index was just found");
        let mut is_unambiguous = !is_ambiguous;
        for twin in self.pending.iter_mut().filter(|request| is_match(request)) {
            twin.is_ambiguous = true;
            is_unambiguous = false;
        }
        if matches!((&request, step.background_timer), (Message::Read { .. }, Some(BackgroundTimer::Storage(_)))) {
            self.admission.on_read(step, is_unambiguous.then(|| step.now.since(arrived_at)));
        }
        let is_storage_done = step.is_storage_instant
            || step.protocol().storage.buffer.is_some()
            || matches!(step.background_timer, Some(BackgroundTimer::Storage(_)));
        require!(step, ReplicasAnswerHonestly, is_storage_done, "responded before the storage access had completed");
        match (&request, response) {
            (Message::Read { key, as_owner, .. }, _) => check_read_response(step, (*key, *as_owner), response, rings),
            (Message::Write { .. } | Message::Repair { .. }, _) if !is_unambiguous => {}
            (Message::Write { key, owner, version, .. }, _) => {
                check_write_response(step, (*key, *owner, version), response, (rings, hints))
            }
            (Message::Repair { key, owner, .. }, _) => {
                let is_stored =
                    request.repaired().iter().all(|version| has_stored_or_hinted(step, *key, *owner, version))
                        || hints.has_refused_hint(step, *owner);
                require!(
                    step,
                    ReplicasAnswerHonestly,
                    is_stored,
                    "acknowledged a repair of {} that it has not stored",
                    step.names().key(*key)
                );
            }
            (Message::Hints { hints, .. }, _) => {
                let are_all_stored =
                    hints.iter().all(|(key, version)| has_accepted_hint(step, *key, version)) || !is_unambiguous;
                require!(step, ReplicasAnswerHonestly, are_all_stored, "acknowledged hints that it has not stored");
            }
            _ => {}
        }
    }
}

/// Returns whether `time` matches a read, write or cache hit. Only constant distributions are checked.
fn is_service_time(step: &AuditedStep<'_>, time: Span) -> bool {
    let config = step.protocol();
    let capacity = config.capacity.get(step.node_id.index()).copied().filter(|capacity| *capacity > 0.0).unwrap_or(1.0);
    let factor = step.node.hardware().storage_factor / capacity;
    let hit = config.storage.cache.as_ref().map(|cache| &cache.hit);
    let mut times = Vec::new();
    for dist in [&config.storage.write, &config.storage.read].into_iter().chain(hit) {
        let Dist::Constant(constant) = dist else { return true };
        times.push(*constant as f64 * factor);
    }
    if config.storage.reads_before_writes {
        let with_write: Vec<_> = times[1..].iter().map(|read| read + times[0]).collect();
        times.extend(with_write);
    }
    // With a throughput limit, the time to read or write the bytes is added to the service time.
    let slack = if config.storage.throughput.is_some() { f64::INFINITY } else { 1.0 };
    let is_absent_key = config.storage.keys_in_memory && time == Span::ZERO;
    is_absent_key || times.iter().any(|expected| (-1.0..=slack).contains(&(time.0 as f64 - expected)))
}

/// Returns whether `version` is stored: as a hint if this node stands in for `owner`, otherwise in the table.
fn has_stored_or_hinted(step: &AuditedStep<'_>, key: KeyId, owner: Option<NodeId>, version: &Version) -> bool {
    let Some(owner) = owner.filter(|&owner| owner != step.node_id && step.protocol().hints.is_some()) else {
        return step.has_stored(key, version);
    };
    // Without a transitive order, another version of the same repair may replace the hint that covered `version`.
    let is_stored = |node_event: &&NodeEvent| {
        matches!(node_event, NodeEvent::HintStored { version: stored, .. }
            if stored == version || !step.is_version_order_transitive())
    };
    let mut hints = step.node.hints().iter_key(key).filter(|(hint_key, _)| hint_key.owner == owner);
    hints.any(|(_, hint)| step.is_covered(version, std::slice::from_ref(&hint.version)))
        || step.node_events.iter().any(is_stored)
}

/// Returns whether a delivered hint is stored: in the table or, if this node must readdress it, as a hint for each owner.
fn has_accepted_hint(step: &AuditedStep<'_>, key: KeyId, version: &Version) -> bool {
    let must_readdress = step.has_supervised_change()
        && step.hint_rule(Command::Join) == PendingHints::ReaddressedByReceiver
        && !step.is_replica(step.node_id, key);
    if !must_readdress {
        return step.has_stored(key, version);
    }
    let is_refusal = |node_event: &&NodeEvent| {
        matches!(node_event, NodeEvent::HintPastWindow { .. } | NodeEvent::HintDropped { expired: false, .. })
    };
    step.node_events.iter().any(is_refusal)
        || step.owners(key).iter().all(|&owner| has_stored_or_hinted(step, key, Some(owner), version))
}

/// Checks that former owners respond with `NotOwner`, and current owners do not.
fn check_ownership(step: &AuditedStep<'_>, key: KeyId, as_owner: bool, response: &Message, rings: &RingHistory) {
    let name = step.names().key(key);
    let is_owner = || step.placement.ring.holds(step.node_id, step.segment(key));
    if let Message::NotOwner { .. } = response {
        require!(step, RangesMoveWhole, as_owner && !is_owner(), "wrongly responded that it is not an owner of {name}");
    } else if as_owner && rings.previously_owned(step.node_id, step.segment(key)) && step.placement.pending.is_empty() {
        require!(step, RangesMoveWhole, is_owner(), "responded as an owner of {name} after handing over the range");
    }
}

fn check_read_response(
    step: &AuditedStep<'_>,
    (key, as_owner): (KeyId, bool),
    response: &Message,
    rings: &RingHistory,
) {
    check_ownership(step, key, as_owner, response, rings);
    let Message::ReadReply { siblings, .. } = response else { return };
    let name = step.names().key(key);
    let (may_fail, must_fail) = disk_failure_modes(step, false);
    let Some(siblings) = siblings else {
        return require!(
            step,
            FailuresAreExplained,
            may_fail || step.node.waits_for_hints(),
            "failed to read {name} although it had no disk fault"
        );
    };
    require!(
        step,
        ReplicasAnswerHonestly,
        !must_fail,
        "read {name} successfully although a disk fault should have failed the read"
    );
    require!(
        step,
        RecoveryWaitsForHints,
        !step.node.waits_for_hints(),
        "served a read of {name} while still waiting for its hints"
    );
    let is_colocated_stand_in = !as_owner
        && response.vnode() > 0
        && step.protocol().hints.is_some()
        && step.owners(key).contains(&step.node_id);
    let table = if is_colocated_stand_in { &[] } else { step.node.versions(key) };
    let changes_data = |node_event: &&NodeEvent| {
        matches!(node_event, NodeEvent::Applied { .. } | NodeEvent::HintStored { .. } | NodeEvent::Reaped { .. })
    };
    require!(
        step,
        ReplicasAnswerHonestly,
        matches_stored_versions(step, key, table, siblings) || step.node_events.iter().any(changes_data),
        "returned versions of {name} that differ from the versions it stores"
    );
}

/// Returns whether `response` has the versions in the table and in the hints that a stand-in serves, and no others.
/// When hints are included, superseded versions may be omitted.
fn matches_stored_versions(step: &AuditedStep<'_>, key: KeyId, table: &[Version], response: &Siblings) -> bool {
    let hints = step.node.hints();
    if !hints.has_key(key) || step.protocol().coordinators_hint() {
        return response.same(table);
    }
    let stored = || table.iter().chain(hints.of_key(key));
    // Truncated and merged clocks are not transitive: a version's successor may itself be superseded.
    let is_reflected = |version: &Version| {
        response.contains_ptr(version)
            || step.is_covered(version, response)
            || stored().any(|other| other != version && step.is_covered(version, std::slice::from_ref(other)))
    };
    let hinted = Siblings::from_unsorted(hints.of_key(key).cloned().collect());
    let is_stored = |version: &Version| hinted.contains_ptr(version) || stored().any(|other| other == version);
    difference_by_ptr(table, response).chain(hints.of_key(key)).all(is_reflected)
        && difference_by_ptr(response, table).all(is_stored)
}

fn check_write_response(
    step: &AuditedStep<'_>,
    write: (KeyId, Option<NodeId>, &Version),
    response: &Message,
    (rings, hints): (&RingHistory, &ShadowHints),
) {
    let (key, owner, version) = write;
    let name = step.names().key(key);
    let (may_fail, must_fail) = disk_failure_modes(step, true);
    if let Message::WriteAck { stored: false, .. } = response {
        let has_cause = may_fail || hints.has_refused_hint(step, owner);
        return require!(
            step,
            FailuresAreExplained,
            has_cause,
            "failed to write {name} although it had no disk fault and had not refused a hint"
        );
    }
    check_ownership(step, key, owner.is_none(), response, rings);
    require!(
        step,
        ReplicasAnswerHonestly,
        !must_fail,
        "wrote {name} successfully although a disk fault should have failed the write"
    );
    require!(
        step,
        ReplicasAnswerHonestly,
        has_stored_or_hinted(step, key, owner, version),
        "acknowledged a write of {name} that it has not stored"
    );
}
