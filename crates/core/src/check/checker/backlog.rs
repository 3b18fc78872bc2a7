//! Buffers frequent events and passes them to the checks in batches.
//!
//! The cluster's code and state do not fit in the CPU caches together with the checker's. Batching also reveals the
//! upcoming keys, so they can be prefetched, which saves about 5 % of the reference case.
//!
//! Verdicts do not depend on the batch size: each event carries the node state it needs, and the backlog is flushed
//! before any other observation that could affect a verdict.

use super::Checker;
use super::replica_state::DiskView;
use crate::check::properties::Property;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId};
use crate::kernel::prefetch::{PREFETCH_MIN_KEYS, prefetch_entry};
use crate::kernel::time::SimTime;
use crate::protocol::config::QuorumSettingsId;
use crate::protocol::node_event::AppliedBy;
use crate::protocol::operation::Outcome;
use crate::version::{PrefetchAddress, Siblings, Version};

/// Number of events in a full batch.
const BATCH_SIZE: usize = 8192;

/// Number of events between prefetch stages.
const PREFETCH_DISTANCE: usize = 4;

/// An operation, or part of an update, that its client has completed.
pub(super) struct CompletedOp {
    pub op: OpId,
    pub key: KeyId,
    pub outcome: Outcome,
    pub sent_at: SimTime,
    pub windows: u64,
    pub group: GroupId,
}

/// An event whose checks are deferred.
pub(super) enum DeferredEvent {
    ReadStarted {
        op: OpId,
        windows: u64,
        group: GroupId,
    },
    /// `part` is true for the write of an update.
    WriteStarted {
        op: OpId,
        key: KeyId,
        part: bool,
        windows: u64,
        group: GroupId,
    },
    Coordinated {
        node: NodeId,
        op: OpId,
        key: KeyId,
        version: Version,
        context: Siblings,
    },
    /// A replica applied `version` and now holds `stored`. `key_count` is the run's current key count.
    Applied {
        node: NodeId,
        key: KeyId,
        version: Version,
        by: AppliedBy,
        stored: Siblings,
        key_count: u32,
    },
    RepairSent {
        node: NodeId,
        key: KeyId,
        version: Version,
    },
    /// A coordinator responded `ok`.
    RespondedOk {
        node: NodeId,
        op: OpId,
        key: KeyId,
        attempt: u16,
        profile: QuorumSettingsId,
        version: Option<Version>,
    },
    ReadEnded(CompletedOp, Siblings),
    WriteEnded(CompletedOp, Option<Version>),
}

/// Prefetch targets for an event, precomputed to avoid an unpredictable branch on the event's variant.
struct PrefetchHint {
    key: KeyId,
    address: PrefetchAddress,
}

impl DeferredEvent {
    /// Events without a key use key 0, which then stays cached.
    #[inline(always)]
    fn prefetch_hint(&self) -> PrefetchHint {
        let prefetch_hint = |key: &KeyId, version| PrefetchHint { key: *key, address: PrefetchAddress::new(version) };
        match self {
            DeferredEvent::ReadStarted { .. } => prefetch_hint(&KeyId(0), None),
            DeferredEvent::WriteStarted { key, .. } => prefetch_hint(key, None),
            DeferredEvent::Coordinated { key, version, .. }
            | DeferredEvent::Applied { key, version, .. }
            | DeferredEvent::RepairSent { key, version, .. } => prefetch_hint(key, Some(version)),
            DeferredEvent::RespondedOk { key, version, .. }
            | DeferredEvent::WriteEnded(CompletedOp { key, .. }, version) => prefetch_hint(key, version.as_ref()),
            DeferredEvent::ReadEnded(CompletedOp { key, .. }, read) => prefetch_hint(key, read.first()),
        }
    }
}

struct QueuedEvent {
    at: SimTime,
    prefetch_hint: PrefetchHint,
    event: DeferredEvent,
}

/// Events that have not been checked yet.
pub(super) struct Backlog {
    events: Vec<QueuedEvent>,
    batch_size: usize,
    /// Whether any node has ever held unflushed data. From then on verdicts may depend on any node's disk, so events
    /// are checked immediately.
    needs_disk_state: bool,
}

impl Default for Backlog {
    fn default() -> Backlog {
        Backlog { events: Vec::new(), batch_size: BATCH_SIZE, needs_disk_state: false }
    }
}

impl Checker<'_> {
    /// Queues an event at the current time.
    #[inline(always)]
    pub(super) fn defer(&mut self, event: impl FnOnce() -> DeferredEvent) {
        let events = &mut self.backlog.events;
        let at = self.now;
        prefetch_entry(events, events.len() + 3);
        // Constructs the entry in place; `push` would copy it.
        events.extend(std::iter::once_with(move || {
            let event = event();
            QueuedEvent { at, prefetch_hint: event.prefetch_hint(), event }
        }));
    }

    /// Checks the queued events if the batch is full.
    #[inline(always)]
    pub(super) fn flush_backlog_if_full(&mut self, nodes: Inspector<'_>) {
        if self.backlog.events.len() >= self.backlog.batch_size {
            self.process_backlog(DiskView(self.backlog.needs_disk_state.then_some(nodes)));
        }
    }

    /// Checks all queued events. Any that need disk state were already handled by [`Checker::flush_backlog_if_full`].
    pub(super) fn flush_backlog(&mut self) {
        if !self.backlog.events.is_empty() {
            self.process_backlog(DiskView(None));
        }
    }

    /// Disables batching if a crash could undo `node`'s change to `key`.
    #[inline(always)]
    pub(super) fn disable_batching_if_unflushed(&mut self, node: NodeInspector<'_>, key: KeyId) {
        if !self.backlog.needs_disk_state && node.undone_by_crash(key).is_some() {
            self.disable_batching();
        }
    }

    /// Returns whether any node has ever held data that a crash could undo.
    #[inline(always)]
    pub(super) fn has_unflushed_data(&self) -> bool {
        self.backlog.needs_disk_state
    }

    /// Checks every later event immediately.
    #[cold]
    pub(super) fn disable_batching(&mut self) {
        self.flush_backlog();
        self.backlog.batch_size = 1;
        self.backlog.needs_disk_state = true;
    }

    #[inline(never)]
    fn process_backlog(&mut self, disks: DiskView<'_>) {
        let now = self.now;
        let mut events = std::mem::take(&mut self.backlog.events);
        let should_prefetch = self.replicas.key_count() >= PREFETCH_MIN_KEYS;
        let mut remaining = events.drain(..);
        while let Some(QueuedEvent { at, event, .. }) = remaining.next() {
            if should_prefetch && let Some(upcoming) = remaining.as_slice().first_chunk() {
                self.prefetch(upcoming);
            }
            self.now = at;
            match event {
                DeferredEvent::ReadStarted { op, windows, group } => {
                    self.on_operation_started(op, (windows, group), false)
                }
                DeferredEvent::WriteStarted { op, key, part, windows, group } => {
                    self.on_operation_started(op, (windows, group), part);
                    self.on_write_started(op, key, part);
                }
                DeferredEvent::Coordinated { node, op, key, version, context } => {
                    self.on_coordinated(node, (op, key), &version, &context);
                    if self.is_requested(Property::TruncationDropsOldest) {
                        self.check_truncation_drops_oldest(node, key, &version);
                    }
                }
                DeferredEvent::Applied { node, key, version, by, stored, key_count } => {
                    self.on_applied((node, key), (&version, by), &stored, disks);
                    self.update_divergence(key, key_count, disks.0);
                }
                DeferredEvent::RepairSent { node, key, version } => self.on_repair_sent(node, key, &version),
                DeferredEvent::RespondedOk { node, op, key, attempt, profile, version } => {
                    self.on_ok_response(node, (op, attempt), (key, profile), version.as_ref(), disks);
                }
                DeferredEvent::ReadEnded(completed, read) => self.on_read_ended(&completed, &read),
                DeferredEvent::WriteEnded(completed, version) => {
                    self.on_write_ended(&completed, version.as_ref(), disks)
                }
            }
        }
        drop(remaining);
        self.now = now;
        self.backlog.events = events;
    }

    /// Prefetches in stages: a pointer must be loaded before it is followed, so nearer events go one level deeper.
    #[inline(always)]
    fn prefetch(&self, next: &[QueuedEvent; 3 * PREFETCH_DISTANCE]) {
        self.truth.keys.prefetch_index(next[3 * PREFETCH_DISTANCE - 1].prefetch_hint.key);
        self.replicas.keys.prefetch_index(next[3 * PREFETCH_DISTANCE - 1].prefetch_hint.key);
        let PrefetchHint { key, address } = next[2 * PREFETCH_DISTANCE - 1].prefetch_hint;
        self.truth.keys.prefetch(key);
        self.replicas.keys.prefetch(key);
        address.prefetch();
        self.truth.prefetch_log(next[PREFETCH_DISTANCE - 1].prefetch_hint.key);
    }
}
