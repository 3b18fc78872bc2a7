//! The replica's side of requests: reads and updates the table, the hint store and the Merkle hashes, and replies to
//! the requester.

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, tag, unit};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::handoff::HintSource;
use crate::node::message::{Message, ReadPart};
use crate::node::outputs::BackgroundTimer;
use crate::node::storage::buffer;
use crate::node::storage::queue::{Job, JobWork};
use crate::node::storage::workers::JobResult;
use crate::protocol::config::{Flush, Stage};
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::disk::FailingAccess;
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::protocol::operation::RequestId;
use crate::store::Added;
use crate::version::{Applied, ClockScope, Siblings, Value, Version};

impl Context<'_> {
    /// Executes a storage job whose `service_time` has elapsed. The reply is sent to a remote requester,
    /// or returned if the job is this node's own.
    pub(crate) fn execute_job(&mut self, job: Job, service_time: Span) -> Option<JobResult> {
        // A background job only models the time of its accesses, so it cannot fail.
        let fails = matches!(job.work, JobWork::Request(_)) && self.disk_fails(&job);
        let Job { from, op, attempt, work } = job;
        let message = match work {
            JobWork::Request(message) => message,
            JobWork::Background { task, .. } => return Some(JobResult::Task(task)),
        };
        let response = match message {
            Message::Read { request, vnode, key, as_owner, part, .. } => {
                let mut response =
                    self.build_read_reply(from, (op, attempt), (request, vnode, key, part), as_owner, fails);
                if let Message::ReadReply { queue_length, service, .. } = &mut response {
                    *queue_length = self.memory.storage.len(Stage::Reads) as u32;
                    *service = service_time;
                }
                response
            }
            Message::Write { request, vnode, .. } if fails => Message::WriteAck { request, vnode, stored: false },
            Message::Write { request, vnode, key, owner, durable, version, .. } => {
                let stored = self.store_write(key, owner, durable, &version);
                self.build_write_ack(from, (op, attempt), (request, vnode, key), owner, stored)
            }
            // A failed repair or hint gets no acknowledgement, so that its sender does not believe that it is stored.
            Message::Repair { .. } | Message::Hints { .. } if fails => return None,
            Message::Repair { request, key, owner, version, several } => {
                let mut is_useful = self.store_repair(key, owner, &version);
                if let Some(versions) = several {
                    is_useful |= self.store_siblings(key, owner, &versions);
                }
                self.stats.repairs_useful += u64::from(is_useful);
                Message::RepairAck { request, version }
            }
            Message::Hints { batch, hints } => {
                for (key, version) in hints.iter() {
                    if self.readdress_received_hint(*key, version) {
                        continue;
                    }
                    let is_new = self.apply_from(*key, version, AppliedBy::Hint);
                    if !is_new {
                        self.stats.hints_duplicated += self.disk.hints.weight(*key);
                    }
                    self.schedule_handover_if_unowned(*key);
                }
                Message::HintsAck { batch }
            }
            other => unreachable!("{other:?} is not a storage request"),
        };
        respond(self, from, (op, attempt), response)
    }

    /// Whether an injected disk fault makes `job` fail. The random draw is keyed by the job's operation.
    fn disk_fails(&mut self, job: &Job) -> bool {
        let Some((failing_access, chance)) = self.hardware.disk_error else { return false };
        let writes = job.work.is_write();
        let is_affected = match failing_access {
            FailingAccess::Both => true,
            FailingAccess::Read => !writes,
            FailingAccess::Write => writes,
        };
        let tag = tag(u8::from(writes), self.id.0, job.attempt);
        let draw = || self.shared.draws.bits(Purpose::DiskError, self.shared.draw_key(job.op), tag);
        let fails = is_affected && unit(draw()) < chance;
        self.hardware.disk_errors += u64::from(fails);
        if fails && self.shared.config.storage.stops_on_error {
            self.out.notify(NodeEvent::DiskFailed);
        }
        fails
    }

    /// Stores all but the first version of a read repair. Other repairs have often delivered most of them already.
    #[cold]
    fn store_siblings(&mut self, key: KeyId, owner: Option<NodeId>, versions: &Siblings) -> bool {
        let existing = match self.hint_owner(owner) {
            Some(owner) => self.disk.hints.siblings(owner, key),
            None => self.disk.table.siblings(key),
        };
        let mut is_useful = false;
        for version in existing.unseen_in(&versions[1..], self.disk.scheme) {
            is_useful |= self.store_repair(key, owner, version);
        }
        is_useful
    }

    /// Stores a version sent by read repair. Returns whether the version was new to this node.
    fn store_repair(&mut self, key: KeyId, owner: Option<NodeId>, version: &Version) -> bool {
        match self.hint_owner(owner) {
            // A full hint store drops the repair. The owner gets its copy another way, so the read need not wait.
            Some(owner) => matches!(self.store_hint(owner, key, version, HintSource::ReadRepair), Added::Stored { .. }),
            None => {
                let is_new = self.apply_from(key, version, AppliedBy::ReadRepair);
                self.schedule_handover_if_lost(key, owner);
                is_new
            }
        }
    }

    /// Builds this replica's reply to a coordinator's read. The reply carries no versions if the disk fails, or if this
    /// node has restarted and still waits for its hints.
    #[inline(always)]
    pub(crate) fn build_read_reply(
        &mut self,
        coordinator: NodeId,
        (op, attempt): (OpId, u16),
        (request, vnode, key, part): (RequestId, u8, KeyId, ReadPart),
        as_owner: bool,
        fails: bool,
    ) -> Message {
        self.stats.reads += 1;
        if !as_owner {
            self.record_stand_in_activity(key);
        } else if self.has_released_range(key) {
            return self.not_owner(request, vnode, false);
        }
        if self.memory.waits_for_hints {
            self.out.reach(CoveragePoint::ReadWhileRecovering);
        }
        let siblings =
            if fails || self.memory.waits_for_hints { None } else { Some(self.vnode_versions(vnode, as_owner, key)) };
        self.out.record_read(|| NodeEvent::Served { op, key });
        if siblings.is_some() {
            self.out.record_answer(|| NodeEvent::Replied { to: coordinator, op, attempt, request });
        }
        Message::ReadReply { request, vnode, siblings, part, queue_length: 0, service: Span::ZERO }
    }

    /// Builds this replica's reply to a coordinator's write. `stored` is whether the write succeeded here, and `owner`
    /// is the node that this node stands in for, if any.
    #[inline(always)]
    pub(crate) fn build_write_ack(
        &mut self,
        coordinator: NodeId,
        (op, attempt): (OpId, u16),
        (request, vnode, key): (RequestId, u8, KeyId),
        owner: Option<NodeId>,
        stored: bool,
    ) -> Message {
        if stored {
            self.out.record_answer(|| NodeEvent::Replied { to: coordinator, op, attempt, request });
        }
        if owner.is_none() && self.has_released_range(key) {
            return self.not_owner(request, vnode, true);
        }
        Message::WriteAck { request, vnode, stored }
    }

    /// Returns the versions of `key` that a read of this vnode finds.
    #[inline(always)]
    pub(super) fn vnode_versions(&mut self, vnode: u8, as_owner: bool, key: KeyId) -> Siblings {
        if !as_owner && vnode > 0 { self.stand_in_versions(key) } else { self.disk.local_versions(key) }
    }

    /// Returns the versions of `key` that a stand-in vnode holds. If this node also owns the key through another vnode,
    /// the stand-in sees only the hints, and not the owner's table.
    #[cold]
    fn stand_in_versions(&mut self, key: KeyId) -> Siblings {
        if self.shared.config.hints.is_none() || !self.placement().ring.holds(self.id, self.shared.keys.segment(key)) {
            return self.disk.local_versions(key);
        }
        let mut existing = Siblings::new();
        self.disk.merge_hints_into(key, &mut existing);
        existing
    }

    #[cold]
    fn not_owner(&mut self, request: RequestId, vnode: u8, of_write: bool) -> Message {
        self.stats.misrouted += 1;
        Message::NotOwner { request, vnode, of_write, view: Box::new(self.disk.view.clone()) }
    }

    /// Stores a coordinator's write in the table, or as a hint if this node stands in for `owner`. Returns `false` if
    /// the hint store dropped the write.
    pub(crate) fn store_write(&mut self, key: KeyId, owner: Option<NodeId>, durable: bool, version: &Version) -> bool {
        self.stats.writes += 1;
        match self.hint_owner(owner) {
            Some(owner) => {
                self.store_hint(owner, key, version, HintSource::Write) != Added::Dropped
                    || mutant::is(Mutant::ACKS_DROPPED_HINT)
            }
            None => {
                let applied = self.apply(key, version, ClockScope::Write, durable);
                if applied == Applied::Obsolete {
                    self.out.reach(CoveragePoint::ObsoleteWrite);
                }
                if matches!(applied, Applied::Stored { .. }) {
                    self.out.record_change(|| NodeEvent::Applied {
                        key,
                        version: version.clone(),
                        by: AppliedBy::Write,
                    });
                }
                self.schedule_handover_if_lost(key, owner);
                true
            }
        }
    }

    /// Returns `owner` if a write meant for that node must be stored here as a hint. Returns `None` if the write
    /// belongs in this node's own table.
    pub(crate) fn hint_owner(&self, owner: Option<NodeId>) -> Option<NodeId> {
        owner.filter(|&owner| owner != self.id && self.shared.config.hints.is_some())
    }

    /// Stores a version that arrived by hinted handoff, read repair, anti-entropy or a range transfer. Returns whether
    /// the version was new to this replica.
    pub(crate) fn apply_from(&mut self, key: KeyId, version: &Version, by: AppliedBy) -> bool {
        // A hint is a delayed write from a coordinator. All other mechanisms copy versions that a replica had stored.
        let scope = if by == AppliedBy::Hint { ClockScope::Write } else { ClockScope::Stored };
        // An expired tombstone still removes the versions that it supersedes, but is otherwise not stored again.
        if self.is_expired_tombstone(version) && !self.disk.table.replaces_any(key, version, self.disk.scheme, scope) {
            return false;
        }
        let by_repair = matches!(by, AppliedBy::Hint | AppliedBy::ReadRepair);
        let saved_roots =
            if mutant::is(Mutant::TREE_MISSES_REPAIRS) && by_repair { Some(self.disk.roots.clone()) } else { None };
        let applied = self.apply(key, version, scope, true);
        if let Some(roots) = saved_roots {
            self.disk.roots = roots;
        }
        let is_new = matches!(applied, Applied::Stored { .. });
        if is_new {
            self.out.record_change(|| NodeEvent::Applied { key, version: version.clone(), by });
        }
        is_new
    }

    /// Merges `version` into the table. Also updates the Merkle hashes, the record of unflushed writes that a crash may
    /// undo, and the expiry times of tombstones. A `durable` write bypasses the write buffer.
    pub(crate) fn apply(&mut self, key: KeyId, version: &Version, scope: ClockScope, durable: bool) -> Applied {
        let storage = &self.shared.config.storage;
        let flushes_later = matches!(storage.flush, Flush::Every(_)) || mutant::is(Mutant::ACKS_WITHOUT_FLUSH);
        let mut leaves_buffer = false;
        if !durable && storage.buffer.is_some_and(|buffer| buffer::has_room_for(&self.disk.buffered, key, buffer.count))
        {
            self.disk.buffered.entry(key).or_insert_with(|| Siblings::from(self.disk.table.get(key)));
            self.stats.buffered_writes += 1;
            if !self.memory.buffer_writer.is_active {
                self.memory.buffer_writer.is_active = true;
                self.out.set_background_timer(Span::ZERO, BackgroundTimer::BufferWriter);
            }
        } else if flushes_later || !self.disk.buffered.is_empty() {
            // A direct write puts the whole object on disk, including any of its versions that were only buffered.
            let before = self.disk.buffered.remove(&key);
            leaves_buffer = before.is_some();
            if flushes_later {
                let existing = || Siblings::from(self.disk.table.get(key));
                self.disk.unflushed.entry(key).or_insert_with(|| before.unwrap_or_else(existing));
            }
        }
        self.disk.remember_own_counter(key, version);
        let change = self.disk.table.apply(key, version, self.disk.scheme, scope);
        self.disk.update_root(self.shared, key, change.old, change.new);
        if let Applied::Stored { dropped } = change.applied
            && matches!(version.value(), Value::Tombstone)
        {
            if dropped > 0 {
                self.out.reach(CoveragePoint::TombstoneCovers);
            }
            self.reap(key);
            if !self.is_expired_tombstone(version) {
                self.disk.record_tombstones(self.shared, key, std::slice::from_ref(version));
                self.schedule_tombstone_expiry();
            }
        }
        // Observers learn only after the purge of tombstones that the key is on disk. Otherwise they would count the
        // purged versions as durable, although those never reached the disk.
        if leaves_buffer {
            self.out.record_change(|| NodeEvent::WrittenOut { key });
        }
        change.applied
    }
}

/// Sends `response` to the node `to`. If `to` is this node itself, returns the response to the caller instead.
#[inline(always)]
pub(super) fn respond(
    cx: &mut Context,
    to: NodeId,
    (op, attempt): (OpId, u16),
    response: Message,
) -> Option<JobResult> {
    if to == cx.id {
        if cx.out.interest.steps {
            cx.out.record_local(op, attempt, &response);
        }
        return Some(JobResult::Response(response));
    }
    cx.out.send(Endpoint::node(to), op, attempt, response);
    None
}

/// Flushes the disk, which makes all writes on it durable, and schedules the next flush.
pub(crate) fn on_flush_timer(cx: &mut Context) {
    cx.out.record_change(|| NodeEvent::Flushed { keys: cx.disk.unflushed.sorted_keys() });
    cx.disk.unflushed.clear();
    let Flush::Every(period) = cx.shared.config.storage.flush else {
        unreachable!("only periodic flushes have a timer")
    };
    cx.out.set_background_timer(period, BackgroundTimer::Flush);
}
