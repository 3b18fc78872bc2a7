//! A Dynamo node as a state machine without I/O: `Node::handle` is given the time and one input, changes the node's
//! state and appends outputs. A node has no event queue, no network, no clock and no file.
//!
//! | module | subject | Dynamo |
//! |---|---|---|
//! | `request` | coordinating gets and puts: quorums, consistency levels, timeouts, read repair | §4.5, §4.6, §5 |
//! | `storage` | the storage of a replica: queue, cache, write buffer, flushes and tombstones | §5, §6.1, §6.5 |
//! | `members` | gossip of membership changes, failure detection | §4.8 |
//! | `handoff` | hinted handoff, and a recovering node that waits for its hints | §4.6 |
//! | `transfer` | moving ranges to new owners | §4.9 |
//! | `anti_entropy` | exchanges in which two replicas compare Merkle trees | §4.7 |
//!
//! `Disk` holds the state that survives a crash, and `Memory` the volatile state.

pub(crate) mod anti_entropy;
pub(crate) mod change_plan;
pub(crate) mod completed_wait;
mod context;
mod crash;
mod dispatch;
pub(crate) mod geography;
mod handoff;
pub(crate) mod members;
pub(crate) mod message;
pub(crate) mod outputs;
mod peer_selection;
pub(crate) mod request;
pub(crate) mod shared;
mod state;
pub(crate) mod storage;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod transfer;

pub use anti_entropy::{ExchangeMessage, PEER_TIMEOUT as EXCHANGE_TIMEOUT, ReconciliationMessage, merkle_tree};
use context::Context;
use dispatch::StateMachines;
pub use members::gossip::GossipMessage;
pub use message::{Message, ReadPart, RelayedWrite};
use outputs::Timer;
pub use outputs::{BackgroundTimer, Input, Output, Outputs};
pub use request::INCARNATIONS_MAX;
pub use request::slots::Slots;
pub use shared::Shared;
pub use state::Hardware;
use state::{Disk, Memory};
pub use transfer::{LeftoverMessage, TransferMessage};

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::storage::queue::JobWork;
use crate::protocol::config::{Config, Stage};
use crate::protocol::stats::{Peaks, Stats};
use crate::ring::{Ring, View};
use crate::store::{Hints, MerkleRoots, Table};
use crate::version::Version;

/// One Dynamo node. A run may have thousands of nodes, so here and in the nested structs the fields that every message
/// needs come first and share cache lines.
#[repr(C, align(64))]
pub struct Node {
    id: NodeId,
    machines: StateMachines,
    memory: Memory,
    disk: Disk,
    /// The node's counters since the start of the run.
    pub stats: Stats,
    /// The computer that the node runs on.
    pub hardware: Hardware,
}

impl std::fmt::Debug for Node {
    /// Prints only the node's id, because its data would fill pages.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Node").field(&self.id).finish()
    }
}

impl Node {
    /// Returns the peak queue length and hint backlog since the last call, and resets the peaks.
    pub(crate) fn take_peaks(&mut self) -> Peaks {
        let stats = &mut self.stats;
        let queue_length = self.memory.storage.longest_queue_len() as u64;
        Peaks {
            queue_length: std::mem::replace(&mut stats.queue_length_peak, queue_length),
            hints_held: std::mem::replace(&mut stats.hints_held_peak, stats.hints_held),
            hints_bytes: std::mem::replace(&mut stats.hints_bytes_peak, stats.hints_bytes),
        }
    }

    /// Records the age of the oldest hint. Call before the hints are lost.
    pub(crate) fn record_hint_age(&mut self, now: SimTime) {
        self.stats.record_hint_age(self.disk.hints.oldest_at(), now);
    }

    /// Resets the maximum queue length, so that it excludes the warm-up.
    pub(crate) fn end_warmup(&mut self) {
        let length = self.memory.storage.longest_queue_len() as u64;
        self.stats.queue_length_max = length;
        self.stats.queue_length_peak = length;
    }

    /// Creates a node without data, whose initial view of the membership is `view`.
    pub fn new(shared: &Shared, id: NodeId, view: View) -> Node {
        Node {
            id,
            disk: Disk::new(shared, id, view),
            memory: Memory::new(shared, 0),
            machines: StateMachines::new(0),
            stats: Stats::default(),
            hardware: Hardware::HEALTHY,
        }
    }

    /// Returns whether the node has restarted, and refuses reads until its peers have delivered their hints for it.
    pub fn waits_for_hints(&self) -> bool {
        self.memory.waits_for_hints
    }

    /// Handles one input, and appends the resulting messages, timers and node events to `out`.
    #[inline]
    pub fn handle(&mut self, shared: &mut Shared, now: SimTime, input: Input, out: &mut Outputs) {
        let (machines, mut cx) = self.parts(shared, now, out);
        machines.handle(&mut cx, input);
    }

    /// Handles a message like [`Node::handle`], but by reference, which saves a copy. The node may move the content out
    /// of `message`. `sent` holds the sender, the operation and its attempt.
    #[inline(always)]
    pub fn receive(
        &mut self,
        shared: &mut Shared,
        now: SimTime,
        sent: (Endpoint, OpId, u16),
        message: &mut Message,
        out: &mut Outputs,
    ) {
        let (machines, mut cx) = self.parts(shared, now, out);
        machines.receive(&mut cx, sent, message);
    }

    /// Handles a background timer like [`Node::handle`], without building an [`Input`].
    #[inline(always)]
    pub(crate) fn fire_timer(&mut self, shared: &mut Shared, now: SimTime, timer: BackgroundTimer, out: &mut Outputs) {
        let (machines, mut cx) = self.parts(shared, now, out);
        machines.on_background_timer(&mut cx, timer);
    }

    #[inline(always)]
    fn parts<'a>(
        &'a mut self,
        shared: &'a mut Shared,
        now: SimTime,
        out: &'a mut Outputs,
    ) -> (&'a mut StateMachines, Context<'a>) {
        let Node { id, disk, memory, machines, stats, hardware } = self;
        (machines, Context { now, id: *id, shared, disk, memory, hardware, stats, out })
    }

    /// Occupies the node's CPU for the time that one incoming request takes.
    pub(crate) fn charge_cpu(&mut self, shared: &Shared, now: SimTime) {
        self.hardware.charge_cpu(&shared.config, (now, self.id), &mut self.stats);
    }

    /// Returns whether the node takes responsibility for its copies in `segment`: it owns the segment, or will hand the
    /// copies over to the owners.
    pub(crate) fn answers_for(&self, segment: SegmentId) -> bool {
        self.memory.ranges.is_responsible_for(self.id, segment)
    }

    /// Returns whether the node is handing `segment` over to its owners.
    pub(crate) fn has_leftover(&self, segment: SegmentId) -> bool {
        self.memory.ranges.leftovers.segments.contains_key(&segment)
    }

    /// Returns whether the node lost `segment` to a lower replication factor. It never hands such data over.
    pub(crate) fn has_surplus(&self, segment: SegmentId) -> bool {
        self.disk.surplus_segments.contains(&segment)
    }

    /// Returns whether the node is in the middle of delivering its hints for `owner`.
    pub(crate) fn is_sending_hints(&self, owner: NodeId) -> bool {
        self.machines.handoff.is_sending(owner)
    }

    /// Records when a batch of hints that waits for bandwidth will have left the node.
    pub(crate) fn set_hint_departure(&mut self, batch: u32, departs_at: SimTime) {
        self.machines.handoff.set_departure(batch, departs_at);
    }

    /// Returns when an unacknowledged batch of hints has left or will have left the node.
    pub(crate) fn hint_departure(&self, batch: u32) -> Option<SimTime> {
        self.machines.handoff.departure(batch)
    }

    /// Returns the requests in the node's storage queue.
    pub(crate) fn requests_in_storage(&self) -> impl Iterator<Item = &message::Message> {
        self.memory.storage.jobs().filter_map(|job| match &job.work {
            JobWork::Request(message) => Some(message),
            JobWork::Background { .. } => None,
        })
    }

    /// Returns whether the request that `timer` belongs to is still open. Otherwise the timer can be dropped.
    pub fn timer_is_live(&self, timer: Timer) -> bool {
        self.machines.requests.open.contains(timer.request())
    }

    /// Leaves the request of `timer` out of the count of waits for a peer timeout, unless its client is still waiting.
    pub(crate) fn discount_wait(&mut self, timer: Timer, is_client_waiting: impl Fn(OpId, u16) -> bool) {
        self.machines.requests.discount_wait(timer.request(), is_client_waiting);
    }

    /// Returns the operation and attempt of each job in the node's storage queue.
    pub(crate) fn operations_in_storage(&self) -> impl Iterator<Item = (OpId, u16)> {
        self.memory.storage.jobs().map(|job| (job.op, job.attempt))
    }

    /// Returns the stage of the storage access that is in progress in a slot.
    pub(crate) fn slot_stage(&self, slot: u32) -> Stage {
        self.memory.storage.in_service(slot).0.work.stage()
    }

    /// Returns the node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the versions of `key` in the node's table. Hints that it keeps for other nodes are not included.
    pub fn versions(&self, key: KeyId) -> &[Version] {
        self.disk.table.get(key)
    }

    /// Returns the versions that `key` would revert to if a crash lost unflushed writes. `None` if its versions are
    /// durable.
    pub(crate) fn undone_by_crash(&self, key: KeyId) -> Option<&[Version]> {
        let undone = self.disk.unflushed.get(&key).or_else(|| self.disk.buffered.get(&key));
        undone.map(|siblings| &siblings[..])
    }

    /// Returns the incrementally maintained roots of the node's Merkle trees. `None` if they have not been needed
    /// lately.
    pub fn roots(&self) -> Option<&MerkleRoots> {
        self.disk.roots.as_ref()
    }

    /// Returns the hints that the node keeps for other nodes.
    pub fn hints(&self) -> &Hints {
        &self.disk.hints
    }

    /// Returns the table of keys and versions that the node stores as a replica.
    pub fn table(&self) -> &Table {
        &self.disk.table
    }

    /// Returns the node's view of the membership.
    pub fn view(&self) -> &View {
        &self.disk.view
    }

    /// Replaces the node's view of the membership, as when a coordinating client has polled a member for it.
    pub(crate) fn set_view(&mut self, view: View) {
        self.disk.view = view;
    }

    /// Replaces the node's view from outside the protocol, and records the segments that the node loses. A paused node
    /// thus knows which ranges it has given up before it answers again.
    pub(crate) fn force_view(&mut self, shared: &mut Shared, view: View) {
        let before = shared.placement(&self.disk.view);
        let after = shared.placement(&view);
        let is_lost =
            |segment: &SegmentId| before.ring.holds(self.id, *segment) && !after.ring.holds(self.id, *segment);
        let lost = (0..before.ring.segments()).map(SegmentId).filter(is_lost);
        self.disk.former_segments.extend(lost.clone());
        self.disk.surplus_segments.extend(lost);
        self.set_view(view);
    }

    /// Returns the sequence number of the latest rumour that the node has about `peer`, if suspicions are gossiped.
    pub(crate) fn number_of(&self, peer: NodeId) -> Option<u32> {
        self.memory.detector.rumour_incarnation(peer)
    }

    /// Returns the range transfers in progress.
    pub(crate) fn transfers(&self) -> &transfer::Transfers {
        &self.machines.transfers
    }

    /// Returns the peers that the node's failure detector suspects, in order.
    pub fn suspects(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.memory.detector.suspects()
    }

    /// Returns whether the node's failure detector considers `peer` alive.
    pub(crate) fn trusts(&self, peer: NodeId) -> bool {
        self.memory.detector.trusts(peer)
    }

    /// Returns when the node last had a sign that `peer` is alive, if it monitors that peer's heartbeats.
    pub(crate) fn last_heard_at(&self, peer: NodeId) -> Option<SimTime> {
        self.memory.detector.last_heard_at(peer)
    }

    /// Notifies the failure detector that the simulator has skipped all heartbeats for the span `skipped` before `now`,
    /// so that the gap is not taken for silence.
    pub(crate) fn skip_heartbeats(&mut self, now: SimTime, skipped: Span) {
        self.memory.detector.skip_heartbeats(now, skipped);
        self.memory.counters.skip_rounds(now, skipped);
    }

    /// Returns whether the node has stopped sending writes to the joining node `joiner`, which has been silent for too
    /// long.
    pub(crate) fn has_given_up_on_joiner(&self, config: &Config, now: SimTime, joiner: NodeId) -> bool {
        self.memory.has_given_up_on_joiner(config, now, joiner)
    }

    /// Returns whether the node is quiescent: it has only periodic rounds to do up to `until`, and suspects no member
    /// of `ring`.
    pub(crate) fn is_quiescent(&self, ring: &Ring, until: SimTime) -> bool {
        let Node { disk, memory, .. } = self;
        self.requests_open() == 0
            && disk.hints.is_empty()
            && disk.unflushed.is_empty()
            && disk.buffered.is_empty()
            && memory.storage.waiting_count() == 0
            && memory.reap_queue.is_empty()
            && memory.next_reap_at.is_none_or(|reap_at| reap_at > until)
            && !memory.waits_for_hints
            && !memory.ranges.is_review_scheduled
            && self.suspects().all(|peer| !ring.is_member(peer))
    }

    /// Returns the number of anti-entropy exchanges that the node has in progress.
    pub fn exchanges_open(&self) -> usize {
        self.machines.exchanges.in_progress()
    }

    pub(crate) fn has_exchange_in_storage(&self) -> bool {
        self.machines.exchanges.has_tasks()
    }

    /// Returns whether the node is sending the final part of the anti-entropy exchange `op` with `peer`.
    pub(crate) fn is_in_final_send(&self, peer: NodeId, op: OpId) -> bool {
        self.machines.exchanges.is_in_final_send(peer, op)
    }

    /// Stops admitting requests, because the process is about to stop.
    pub(crate) fn refuse_new_requests(&mut self) {
        self.memory.admission.is_closed = true;
        self.memory.admission.is_stopping = true;
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.memory.admission.is_stopping
    }

    /// Returns the operation and attempt of each request whose client waits for this node's reply.
    pub(crate) fn unanswered_requests(&self) -> impl Iterator<Item = (OpId, u16)> {
        let headers = self.machines.requests.unanswered_headers().chain(self.memory.admission.queued_client_requests());
        headers.map(|header| (header.op, header.attempt))
    }

    /// Returns whether a request that began by `time` still awaits this coordinator's answer.
    pub(crate) fn has_unanswered_request_since(&self, time: SimTime) -> bool {
        self.machines.requests.has_unanswered_since(time)
    }

    /// Returns the number of requests that the node is coordinating or forwarding, or that wait for admission.
    pub fn requests_open(&self) -> usize {
        self.machines.requests.open.len() + self.memory.admission.queue_len()
    }
}
