//! A replica and its storage: every question gets one answer, from what the node holds, in the time that storage takes.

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
use crate::protocol::node_event::NodeEvent;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

/// A question that storage has not answered.
struct Question {
    from: NodeId,
    message: Message,
    came_at: SimTime,
    /// Whether a disk error may have swallowed it.
    may_be_lost: bool,
}

/// The pool that serves a stage. Without stages, one serves all.
fn pool_of(at: &AuditedStep<'_>, stage: Stage) -> Stage {
    if at.protocol().storage.stages.is_some() { stage } else { Stage::Reads }
}

impl Question {
    fn pool(&self, at: &AuditedStep<'_>) -> Stage {
        pool_of(at, if matches!(self.message, Message::Read { .. }) { Stage::Reads } else { Stage::Writes })
    }
}

/// The storage of one process.
#[derive(Default)]
pub(super) struct ReplicaAudit {
    questions: VecDeque<Question>,
    /// The accesses in progress by slot, each with its pool.
    slots: Map<u32, Stage>,
    /// Their number in each pool.
    accesses: [u32; Stage::ALL.len()],
    is_writer_due: bool,
    admission: BackgroundAdmissionAudit,
}

fn answers(answer: &Message, question: &Message) -> bool {
    if answer.vnode() != question.vnode() {
        return false;
    }
    match (answer, question) {
        (Message::ReadReply { request, part, .. }, Message::Read { request: asked, part: wanted, .. }) => {
            request == asked && part == wanted
        }
        (Message::NotOwner { request, of_write: false, .. }, Message::Read { request: asked, .. })
        | (Message::NotOwner { request, of_write: true, .. }, Message::Write { request: asked, owner: None, .. })
        | (Message::WriteAck { request, .. }, Message::Write { request: asked, .. }) => request == asked,
        (Message::RepairAck { request, version }, Message::Repair { request: asked, version: sent, .. }) => {
            request == asked && version == sent
        }
        (Message::HintsAck { batch }, Message::Hints { batch: sent, .. }) => batch == sent,
        _ => false,
    }
}

/// Whether the disk may fail at such an access now, and whether it must.
fn disk_fails(at: &AuditedStep<'_>, writes: bool) -> (bool, bool) {
    let other_access = if writes { FailingAccess::Read } else { FailingAccess::Write };
    let chance = at.node.hardware().disk_error.filter(|(on, _)| *on != other_access).map_or(0.0, |(_, chance)| chance);
    (chance > 0.0, chance >= 1.0)
}

impl ReplicaAudit {
    /// Whether storage has nothing to do.
    pub fn is_idle(&self) -> bool {
        self.slots.is_empty() && !self.is_writer_due
    }

    /// The versions of a key that wait for storage and that are for this node's own table.
    pub fn queued_versions(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.questions.iter().filter_map(move |question| match &question.message {
            Message::Write { key: other, owner: None, version, .. } if *other == key => Some(version),
            _ => None,
        })
    }

    pub fn on_step(
        &mut self,
        at: &AuditedStep<'_>,
        rings: &RingHistory,
        hints: &ShadowHints,
        shared: &mut SharedRequestState,
    ) {
        self.count_accesses(at);
        self.admission.on_step(at);
        if let Some(mail) = at.received {
            self.on_question(at, mail);
        }
        let may_shed = at.protocol().storage.queue.can_shed() || at.protocol().requests_expire();
        let mut shed = may_shed.then(|| shedding::shed_requests(at));
        for &mail in &at.sent {
            match mail.message {
                Message::ReadReply { .. } | Message::WriteAck { .. }
                    if shed.as_mut().is_some_and(|shed| self.match_rejection(at, mail, shed)) => {}
                Message::Read { .. } | Message::Write { .. } | Message::Repair { .. } | Message::Hints { .. }
                    if mail.peer == at.actor =>
                {
                    self.on_question(at, mail)
                }
                Message::HintsAck { .. }
                    if matches!(at.received.map(|received| received.message), Some(Message::HintsOffer { .. }))
                        && mail.peer != at.actor => {}
                Message::NotOwner { view, .. } => {
                    shared.placements.insert(view.hash(), Rc::clone(at.placement));
                    self.on_answer(at, mail, rings, hints);
                }
                Message::ReadReply { .. }
                | Message::WriteAck { .. }
                | Message::RepairAck { .. }
                | Message::HintsAck { .. } => {
                    self.on_answer(at, mail, rings, hints);
                }
                _ => {}
            }
        }
        if !self.questions.is_empty() && disk_fails(at, true).0 {
            // A repair or a batch of hints that fails gets no answer.
            let is_silent =
                |question: &&mut Question| matches!(question.message, Message::Repair { .. } | Message::Hints { .. });
            for question in self.questions.iter_mut().filter(is_silent) {
                question.may_be_lost = true;
            }
        }
        if let Some(shed) = shed {
            self.check_shed_requests(at, shed);
        }
        if !self.questions.is_empty() {
            for pool in [Stage::Reads, Stage::Writes] {
                self.nothing_waits_in_vain(at, pool);
            }
        }
    }

    fn count_accesses(&mut self, at: &AuditedStep<'_>) {
        match at.background_timer {
            Some(BackgroundTimer::Storage(slot)) => {
                if let Some(pool) = self.slots.remove(&slot) {
                    self.accesses[pool as usize] -= 1;
                }
            }
            Some(BackgroundTimer::BufferWriter) => self.is_writer_due = false,
            _ => {}
        }
        if !at.is_storage_instant {
            for output in at.outputs {
                match *output {
                    Output::Wake { wake: BackgroundTimer::Storage(slot), after } => {
                        let pool = pool_of(at, at.node.storage_stage(slot));
                        self.slots.insert(slot, pool);
                        self.accesses[pool as usize] += 1;
                        let workers = at.protocol().storage.stage_workers(pool);
                        let is_staffed = workers.is_none_or(|workers| self.accesses[pool as usize] <= workers);
                        require!(at, LimitsAreKept, is_staffed, "serves more accesses at once than it has workers");
                        require!(at, LimitsAreKept, is_service_time(at, after), "takes {} for an access", span(after));
                    }
                    Output::Wake { wake: BackgroundTimer::BufferWriter, .. } => self.is_writer_due = true,
                    _ => {}
                }
            }
        }
    }

    fn on_question(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>) {
        let mut node_event =
            |from, message| self.questions.push_back(Question { from, message, came_at: at.now, may_be_lost: false });
        match mail.message {
            Message::Read { .. } | Message::Write { .. } | Message::Repair { .. } | Message::Hints { .. } => {
                node_event(mail.peer_node(), mail.message.clone());
            }
            Message::Relay(relay) => {
                for copy in relay.recipients.iter().filter(|copy| copy.node != at.node_id) {
                    let is_relayed = at.has_sent(copy.node, |message| matches!(message, Message::Relay(_)));
                    require!(
                        at,
                        RequestsReachReplicas,
                        is_relayed,
                        "did not relay a write to {}",
                        at.names().node(copy.node)
                    );
                }
                for copy in relay.recipients.iter().filter(|copy| copy.node == at.node_id) {
                    let request = relay.request;
                    let key = relay.key;
                    let version = relay.version.clone();
                    let RelayedCopy { vnode, owner, durable, .. } = *copy;
                    node_event(
                        relay.coordinator,
                        Message::Write { request, vnode, key, owner, durable, version, deadline: relay.deadline },
                    );
                }
            }
            _ => {}
        }
    }

    /// A pool works as long as it has questions.
    fn nothing_waits_in_vain(&mut self, at: &AuditedStep<'_>, pool: Stage) {
        let storage = &at.protocol().storage;
        let accesses = self.accesses[pool as usize];
        if pool != pool_of(at, pool) || storage.stage_workers(pool).is_some_and(|workers| accesses >= workers) {
            return;
        }
        if self.slots.is_empty() {
            for question in self.questions.drain(..).filter(|question| !question.may_be_lost) {
                require!(
                    at,
                    ReplicasAnswerHonestly,
                    false,
                    "left {} without an answer",
                    at.names().node(question.from)
                );
            }
        } else if self.questions.len() > accesses as usize && !storage.workers_per_partition {
            let requests = self
                .questions
                .iter()
                .filter(|question| matches!(question.message, Message::Read { .. } | Message::Write { .. }));
            let are_served = requests.filter(|request| request.pool(at) == pool).count() <= accesses as usize;
            require!(at, LimitsAreKept, are_served, "lets a request wait for a free worker");
        }
    }

    fn on_answer(&mut self, at: &AuditedStep<'_>, mail: PeerMessage<'_>, rings: &RingHistory, hints: &ShadowHints) {
        let to = mail.peer_node();
        let answer = mail.message;
        let is_it = |question: &Question| question.from == to && answers(answer, &question.message);
        // The duplicate of a read may be answered from memory as it arrives, while the original waits for the disk.
        let is_from_memory = at.background_timer.is_none() && matches!(answer, Message::ReadReply { .. });
        let mut questions = self.questions.iter();
        let Some(place) = (if is_from_memory { questions.rposition(is_it) } else { questions.position(is_it) }) else {
            return require!(at, ReplicasAnswerHonestly, false, "answered {} without a question", at.names().node(to));
        };
        // A node may be asked twice for one write or repair: as a replica, and as a stand-in.
        let is_clear = self.questions.iter().skip(place + 1).all(|question| !is_it(question));
        let Question { message: question, came_at, .. } = self.questions.remove(place).expect("it was found just now");
        if matches!((&question, at.background_timer), (Message::Read { .. }, Some(BackgroundTimer::Storage(_)))) {
            self.admission.on_read(at, at.now.since(came_at));
        }
        let is_done = at.is_storage_instant
            || at.protocol().storage.buffer.is_some()
            || matches!(at.background_timer, Some(BackgroundTimer::Storage(_)));
        require!(at, ReplicasAnswerHonestly, is_done, "answered before its storage had done the work");
        match (&question, answer) {
            (Message::Read { key, as_owner, .. }, _) => on_read(at, (*key, *as_owner), answer, rings),
            (Message::Write { .. } | Message::Repair { .. }, _) if !is_clear => {}
            (Message::Write { key, owner, version, .. }, _) => {
                on_write(at, (*key, *owner, version), answer, (rings, hints))
            }
            (Message::Repair { key, owner, .. }, _) => {
                let is_taken = question.repaired().iter().all(|version| has_taken(at, *key, *owner, version))
                    || hints.has_refused_hint(at, *owner);
                require!(
                    at,
                    ReplicasAnswerHonestly,
                    is_taken,
                    "acknowledged a repair of {} that it lacks",
                    at.names().key(*key)
                );
            }
            (Message::Hints { hints, .. }, _) => {
                let has_all = hints.iter().all(|(key, version)| at.has_stored(*key, version)) || !is_clear;
                require!(at, ReplicasAnswerHonestly, has_all, "acknowledged hints that it has not stored");
            }
            _ => {}
        }
    }
}

/// Whether a time is that of a read, a write or a hit, as far as constants show it.
fn is_service_time(at: &AuditedStep<'_>, time: Span) -> bool {
    let config = at.protocol();
    let capacity = config.capacity.get(at.node_id.index()).copied().filter(|capacity| *capacity > 0.0).unwrap_or(1.0);
    let factor = at.node.hardware().storage_factor / capacity;
    let hit = config.storage.cache.as_ref().map(|cache| &cache.hit);
    let mut times = Vec::new();
    for dist in [&config.storage.write, &config.storage.read].into_iter().chain(hit) {
        let Dist::Constant(constant) = dist else { return true };
        times.push(*constant as f64 * factor);
    }
    if config.storage.reads_before_writes {
        let with_write = Vec::from_iter(times[1..].iter().map(|read| read + times[0]));
        times.extend(with_write);
    }
    // The time of the bytes comes on top.
    let slack = if config.storage.throughput.is_some() { f64::INFINITY } else { 1.0 };
    let is_absent_key = config.storage.keys_in_memory && time == Span::ZERO;
    is_absent_key || times.iter().any(|expected| (-1.0..=slack).contains(&(time.0 as f64 - expected)))
}

/// Whether a copy is in the table, or among the hints for the owner that this node stands in for.
fn has_taken(at: &AuditedStep<'_>, key: KeyId, owner: Option<NodeId>, version: &Version) -> bool {
    let Some(owner) = owner.filter(|&owner| owner != at.node_id && at.protocol().hints.is_some()) else {
        return at.has_stored(key, version);
    };
    let is_stored = |node_event: &&NodeEvent| matches!(node_event, NodeEvent::HintStored { version: stored, .. } if stored == version);
    let mut hints = at.node.hints().iter_key(key).filter(|(place, _)| place.owner == owner);
    hints.any(|(_, hint)| at.is_covered(version, std::slice::from_ref(&hint.version)))
        || at.node_events.iter().any(is_stored)
}

/// A former owner says so, and nobody else does.
fn knows_its_ranges(at: &AuditedStep<'_>, key: KeyId, as_owner: bool, answer: &Message, rings: &RingHistory) {
    let name = at.names().key(key);
    let is_owner = || at.placement.ring.holds(at.node_id, at.segment(key));
    if let Message::NotOwner { .. } = answer {
        require!(at, RangesMoveWhole, as_owner && !is_owner(), "denied that it owns {name}");
    } else if as_owner && rings.previously_owned(at.node_id, at.segment(key)) && at.placement.pending.is_empty() {
        require!(at, RangesMoveWhole, is_owner(), "answered for {name} as an owner after it gave up the range");
    }
}

fn on_read(at: &AuditedStep<'_>, (key, as_owner): (KeyId, bool), answer: &Message, rings: &RingHistory) {
    knows_its_ranges(at, key, as_owner, answer, rings);
    let Message::ReadReply { siblings, .. } = answer else { return };
    let name = at.names().key(key);
    let (may_fail, must_fail) = disk_fails(at, false);
    let Some(siblings) = siblings else {
        return require!(
            at,
            FailuresAreExplained,
            may_fail || at.node.waits_for_hints(),
            "failed to read {name} without a cause"
        );
    };
    require!(at, ReplicasAnswerHonestly, !must_fail, "read {name} from a failing disk");
    require!(at, RecoveryWaitsForHints, !at.node.waits_for_hints(), "served {name} while it waits for its hints");
    let is_beside_owner =
        !as_owner && answer.vnode() > 0 && at.protocol().hints.is_some() && at.owners(key).contains(&at.node_id);
    let table = if is_beside_owner { &[] } else { at.node.versions(key) };
    let changes = |node_event: &&NodeEvent| {
        matches!(node_event, NodeEvent::Applied { .. } | NodeEvent::HintStored { .. } | NodeEvent::Reaped { .. })
    };
    require!(
        at,
        ReplicasAnswerHonestly,
        shows_all(at, key, table, siblings) || at.node_events.iter().any(changes),
        "answered for {name} with other than it holds"
    );
}

/// Whether an answer has all versions of the table and of the hints that a stand-in serves, and no others.
fn shows_all(at: &AuditedStep<'_>, key: KeyId, table: &[Version], answer: &Siblings) -> bool {
    let hints = at.node.hints();
    if !hints.has_key(key) || at.protocol().coordinators_hint() {
        return answer.same(table);
    }
    let held = || table.iter().chain(hints.of_key(key));
    // Truncated and merged clocks are not transitive: a version may be replaced by one that is replaced in turn.
    let is_shown = |version: &Version| {
        at.is_covered(version, answer)
            || held().any(|other| other != version && at.is_covered(version, std::slice::from_ref(other)))
    };
    difference_by_ptr(table, answer).chain(hints.of_key(key)).all(is_shown)
        && difference_by_ptr(answer, table).all(|version| held().any(|held| held == version))
}

fn on_write(
    at: &AuditedStep<'_>,
    copy: (KeyId, Option<NodeId>, &Version),
    answer: &Message,
    (rings, hints): (&RingHistory, &ShadowHints),
) {
    let (key, owner, version) = copy;
    let name = at.names().key(key);
    let (may_fail, must_fail) = disk_fails(at, true);
    if let Message::WriteAck { stored: false, .. } = answer {
        let has_cause = may_fail || hints.has_refused_hint(at, owner);
        return require!(at, FailuresAreExplained, has_cause, "failed to write {name} without a cause");
    }
    knows_its_ranges(at, key, owner.is_none(), answer, rings);
    require!(at, ReplicasAnswerHonestly, !must_fail, "wrote {name} to a failing disk");
    require!(
        at,
        ReplicasAnswerHonestly,
        has_taken(at, key, owner, version),
        "acknowledged a write of {name} that it lacks"
    );
}
