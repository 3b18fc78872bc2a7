//! Range transfer between old and new owners (Dynamo §4.9): "nodes … offer to and upon confirmation from X
//! transfer the appropriate set of keys. By adding a confirmation round between the source and the
//! destination, it is made sure that the destination node does not receive any duplicate transfers".
//!
//! Any node that owned a moving segment before the membership change can be its source. The receiver confirms one
//! source, preferably a node that loses the segment, because that node has to hand its data over in any case. The
//! source streams the keys in batches, with one batch in flight at a time. The receiver stores each batch before
//! acknowledging it, and announces that it is ready once every segment has arrived. A periodic review repeats offers,
//! resends lost batches and replaces sources that have timed out. So no state here has to survive a crash: a restarted
//! node derives the remaining work from its membership view.
//!
//! This file tracks the membership change in progress and its storage tasks. The two ends of a transfer are in `source`
//! and `receiver`, and `leftovers` handles data that a node holds but no longer owns. `reclaim` gets such data back.

mod leftovers;
mod mandatory_sources;
mod message;
mod ranges;
mod receiver;
mod reclaim;
mod source;
#[cfg(test)]
mod tests;
mod ticks;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::shared::Shared;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::protocol::membership_rules::Switch;
use crate::protocol::node_event::NodeEvent;
use crate::ring::{Placement, RingTransition};
use crate::version::Siblings;

pub use message::{LeftoverMessage, TransferMessage};
pub(crate) use ranges::{RangeOwnership, ReadyRing};
pub(crate) use reclaim::DroppedSegments;

use message::reply;
use receiver::{Batch, Receiver};
use source::{BatchPlan, Source};

/// A disk read or write that a range transfer is waiting for.
#[derive(Debug)]
enum Task {
    /// Reads the next batch of a stream.
    Read {
        receiver: NodeId,
        stream: u32,
        plan: BatchPlan,
    },
    Store(Batch),
    /// Stores keys received from a node that no longer owns them.
    StoreLeftovers {
        from: NodeId,
        op: OpId,
        segment: SegmentId,
        round: u32,
        keys: Vec<(KeyId, Siblings)>,
    },
    /// Reads keys that this node no longer owns, in order to send them to an owner that lacks them.
    ReadLeftovers {
        owner: NodeId,
        segment: SegmentId,
        round: u32,
        keys: Vec<KeyId>,
    },
}

/// The range transfers in progress at this node. This state is volatile, so a crash resets it.
#[derive(Debug, Default)]
pub(crate) struct Transfers {
    /// The membership changes that were in force at the last check of the ring. `ring_id` identifies this set.
    in_force: Vec<u32>,
    ring_id: Option<u128>,
    /// The membership change for which ranges are currently being transferred.
    step: Option<Rc<RingTransition>>,
    /// The latest membership step, identified by its `from` and `to`, and the time at which streaming for it may begin.
    stream_start: Option<((u128, u128), SimTime)>,
    /// The membership change for which this node has received all its new ranges, and has yet to announce that it is
    /// ready.
    pub ready: Option<Rc<RingTransition>>,
    source: Source,
    receiver: Receiver,
    tasks: BTreeMap<u32, Task>,
    last_task_id: u32,
}

impl Transfers {
    pub(crate) fn receivers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.source.receivers()
    }

    /// Returns when streaming begins or began for the latest membership step.
    pub(crate) fn streaming_starts_at(&self) -> Option<SimTime> {
        self.stream_start.map(|(_, starts_at)| starts_at)
    }

    /// Returns when streaming begins or began for `step`, if that is this node's latest step.
    pub(crate) fn streaming_start_of(&self, step: &RingTransition) -> Option<SimTime> {
        self.stream_start.filter(|(step_id, _)| *step_id == (step.from, step.to)).map(|(_, starts_at)| starts_at)
    }

    /// Returns the nodes that have yet to send this node, `me`, a range of a supervised `step`: those that must send
    /// it, and the one that this node has chosen.
    pub(crate) fn unfinished_sources(&self, shared: &Shared, me: NodeId, step: &RingTransition) -> BTreeSet<NodeId> {
        let has_begun = self.step.as_ref().is_some_and(|current| (current.from, current.to) == (step.from, step.to));
        let mut sources = BTreeSet::new();
        for moved in step.moves.iter().filter(|moved| shared.receivers_of(step, moved).contains(&me)) {
            let mandatory = || shared.mandatory_sources(step, moved.segment, me).into_iter();
            match self.receiver.incoming.get(&moved.segment).filter(|_| has_begun) {
                Some(incoming) if incoming.has_arrived => {}
                Some(incoming) => {
                    sources.extend(incoming.source);
                    sources.extend(mandatory().filter(|node| !incoming.sent_by.contains(node)));
                }
                None if shared.keys.keys_of(moved.segment).is_empty() => {}
                None => sources.extend(mandatory()),
            }
        }
        sources
    }

    /// Returns the nodes from which this node, `me`, still needs ranges for `step`: the confirmed source of each range,
    /// or else, if `is_strict`, the nodes that lose it. The list is empty before streaming is due.
    pub(crate) fn awaited_sources(
        &self,
        now: SimTime,
        me: NodeId,
        step: &RingTransition,
        is_strict: bool,
    ) -> Vec<NodeId> {
        if self.streaming_start_of(step).is_none_or(|starts_at| now < starts_at) {
            return Vec::new();
        }
        let gained = step.moves.iter().filter(|moved| moved.gainers.contains(&me));
        let sources = gained.flat_map(|moved| match self.receiver.incoming.get(&moved.segment) {
            Some(incoming) if incoming.has_arrived => &[][..],
            Some(incoming) if incoming.source.is_some() => incoming.source.as_slice(),
            _ if is_strict => &moved.losers[..],
            _ => &[],
        });
        sources.copied().collect()
    }

    /// Checks whether a new ring has come into force, and if so starts handing over the data that this node no longer
    /// owns. Returns whether the ring is new, since owners may then have left.
    pub(crate) fn check_ring(&mut self, cx: &mut Context, placement: &Placement) -> bool {
        let is_new = self.ring_id != Some(placement.name);
        if is_new {
            ranges::on_new_ring(cx, &placement.ring);
            self.report_completed_changes(cx, &placement.in_force);
            self.ring_id = Some(placement.name);
            self.source.review_leftovers(cx);
        }
        is_new
    }

    fn report_completed_changes(&mut self, cx: &mut Context, in_force: &[u32]) {
        let has_just_restarted = self.ring_id.is_none() && cx.disk.incarnation > 0;
        let before = std::mem::replace(&mut self.in_force, in_force.to_vec());
        for &change in in_force.iter().filter(|change| !has_just_restarted && before.binary_search(change).is_err()) {
            if !cx.shared.changes.get(change).skips_transfer {
                cx.out.notify(NodeEvent::ChangeInPlace { change });
            }
        }
    }

    /// Checks which membership change is next to be streamed, and starts its transfers if it differs from the current
    /// one.
    pub(crate) fn check_step(&mut self, cx: &mut Context, placement: &Placement) {
        // Two concurrent changes lead to the same ring in either order, by different steps.
        let step_id = |step: &Rc<RingTransition>| (step.from, step.to);
        let step =
            placement.step.as_ref().filter(|step| !awaits_barrier(cx, step) && self.has_waited(cx, step_id(step)));
        if self.step.as_ref().map(step_id) != step.map(step_id) {
            self.begin_step(cx, step.cloned());
        }
        // A node that is ready needs no review timer, because it checks its ranges again right after announcing
        // readiness.
        if self.ready.is_none() {
            self.arm_review(cx);
        }
    }

    /// Returns whether the configured delay before streaming has passed for a membership step. The first call starts
    /// the delay. It gives all nodes time to learn of the step, so that pending replicas miss no write.
    fn has_waited(&mut self, cx: &mut Context, step_id: (u128, u128)) -> bool {
        self.stream_start.take_if(|(previous, _)| *previous != step_id);
        let (_, until) = *self.stream_start.get_or_insert((step_id, cx.now + cx.shared.config.transfer.wait));
        if cx.now < until {
            cx.schedule_review();
        }
        cx.now >= until
    }

    fn arm_review(&mut self, cx: &mut Context) {
        let before = self.step.as_ref().and_then(|step| step.before.as_ref());
        let is_source = before.is_some_and(|ring| ring.is_member(cx.id)) || !self.source.is_idle();
        if is_source || self.receiver.missing > 0 || !cx.memory.ranges.leftovers.segments.is_empty() {
            cx.schedule_review();
        }
    }

    /// Abandons the transfers of the previous membership change, and starts those of `step`, if there is one.
    fn begin_step(&mut self, cx: &mut Context, step: Option<Rc<RingTransition>>) {
        // Data that was received for a change that did not come into force is a leftover, and must go to its owners.
        for &segment in self.receiver.incoming.keys() {
            if cx.memory.ranges.is_owned_elsewhere(cx.id, segment) {
                cx.memory.ranges.leftovers.add(segment, cx.now);
            }
        }
        self.receiver.reset(cx.now);
        self.source.abort_streams();
        self.source.handed_over.retain(|segment| cx.memory.ranges.leftovers.segments.contains_key(segment));
        self.step.clone_from(&step);
        let Some(step) = step else { return };
        let is_announced = cx.shared.changes.is_ready(&cx.disk.view, step.to, cx.id);
        if !is_announced && cx.shared.receivers(&step).contains(&cx.id) {
            self.receiver.begin(cx, &step);
            if self.receiver.missing == 0 {
                self.ready = Some(step);
                return;
            }
        }
        if cx.shared.config.transfer.confirm {
            self.source.offer(cx, &step);
        } else {
            for (receiver, segments) in source::offers(cx, &step) {
                let segments = segments.into_iter().map(|(segment, _)| segment).collect();
                let task = self.source.open_stream(cx, &step, (receiver, 0), segments);
                self.submit(cx, task);
            }
        }
    }

    pub(crate) fn on_message(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: TransferMessage) {
        // Messages about a change that this node does not know yet are ignored. Their sender repeats them.
        let step_with_target = |to: u128| self.step.clone().filter(|step| step.to == to);
        match message {
            TransferMessage::Offer { to, segments } => {
                if let Some(step) = step_with_target(to) {
                    self.receiver.on_offer(cx, &step, from, &segments);
                }
            }
            TransferMessage::Confirm { to, request, segments } => {
                if let Some(step) = step_with_target(to) {
                    let task = self.source.open_stream(cx, &step, (from, request), segments);
                    self.submit(cx, task);
                }
            }
            TransferMessage::OnTheWay { to, segments } => {
                if let Some(step) = step_with_target(to) {
                    self.receiver.on_still_streaming(cx, &step, from, &segments);
                }
            }
            TransferMessage::Batch { to, stream, index, keys, done } => {
                self.on_batch(cx, Batch { from, op, target_ring: to, stream, index, keys, completed_segments: done });
            }
            TransferMessage::Ack { stream, index } => {
                // The acknowledgement may arrive after its membership change is over.
                if let Some(step) = &self.step {
                    let task = self.source.on_ack(cx, step, from, (stream, index));
                    self.submit(cx, task);
                }
            }
            TransferMessage::Leftover(message) => self.on_leftover(cx, from, op, message),
        }
    }

    fn on_batch(&mut self, cx: &mut Context, batch: Batch) {
        let Batch { from, op, target_ring, stream, index, .. } = batch;
        let is_known =
            self.ring_id == Some(target_ring) || self.step.as_ref().is_some_and(|step| step.to == target_ring);
        let expected = self.receiver.next_batch_index(from, stream);
        // Either this node does not know the change yet, or an earlier incarnation received the start of the stream.
        // The batch can be ignored: the source resends it, or this node requests a new stream.
        if !is_known || index > expected {
            return;
        }
        if index < expected {
            let is_this_batch = |batch: &Batch| (batch.from, batch.stream, batch.index) == (from, stream, index);
            if !self.tasks.values().any(|task| matches!(task, Task::Store(batch) if is_this_batch(batch))) {
                reply(cx, from, op, TransferMessage::Ack { stream, index });
            }
            return;
        }
        self.receiver.on_batch(cx.now, &batch);
        self.submit(cx, Some(Task::Store(batch)));
    }

    fn on_leftover(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: LeftoverMessage) {
        // Whether storage is already reading or writing this segment's leftovers for the same peer and round.
        let is_busy_with = |segment: SegmentId, round: u32| {
            self.tasks.values().any(|task| match *task {
                Task::StoreLeftovers { from: peer, segment: task_segment, round: task_round, .. }
                | Task::ReadLeftovers { owner: peer, segment: task_segment, round: task_round, .. } => {
                    (peer, task_segment, task_round) == (from, segment, round)
                }
                Task::Read { .. } | Task::Store(_) => false,
            })
        };
        match message {
            LeftoverMessage::Show { segment, round, keys } => {
                // If keys of this round are still being stored, the reply is sent when that write ends.
                if !is_busy_with(segment, round) {
                    let lacking = keys.iter().filter(|(key, hash)| cx.disk.table.hash(*key) != *hash);
                    let keys = lacking.map(|&(key, _)| key).collect();
                    reply(cx, from, op, TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }));
                }
            }
            LeftoverMessage::Want { segment, round, keys } if keys.is_empty() => {
                self.source.on_owner_confirmed(cx, from, segment, round);
            }
            // A node that has dropped the keys too cannot give them back.
            LeftoverMessage::Want { segment, round: reclaim::ROUND, .. }
                if cx.disk.dropped_segments.contains_key(&segment) => {}
            LeftoverMessage::Want { segment, round, keys } => {
                if !is_busy_with(segment, round) {
                    self.source.requested_leftovers.insert((segment, from), (round, keys));
                    self.send_requested_leftovers(cx);
                }
            }
            LeftoverMessage::Give { segment, round, keys } => {
                self.submit(cx, Some(Task::StoreLeftovers { from, op, segment, round, keys }));
            }
        }
    }

    /// Handles a report that the batch `op`, which this node sent, is still being stored, and postpones its
    /// retransmission.
    pub(crate) fn on_progress(&mut self, now: SimTime, op: OpId) {
        self.source.on_progress(now, op);
    }

    /// Handles a report that the source `from` is still working on this node's ranges, and postpones its timeout.
    pub(crate) fn on_source_progress(&mut self, now: SimTime, from: NodeId) {
        self.receiver.on_progress(now, from);
    }

    fn send_requested_leftovers(&mut self, cx: &mut Context) {
        while let Some(task) = self.source.next_leftover_task(cx) {
            self.submit(cx, Some(task));
        }
    }

    /// Resumes sending when a throttle timer fires. `stream` identifies either a stream or the timer for leftovers.
    pub(crate) fn resume(&mut self, cx: &mut Context, stream: u32) {
        if self.source.leftover_timer.take_if(|timer| *timer == stream).is_some() {
            return self.send_requested_leftovers(cx);
        }
        let task = self.source.resume(cx, stream);
        self.submit(cx, task);
    }

    /// Submits `task`, if any, to storage. If disk latency is not modelled, also handles the task's completion.
    fn submit(&mut self, cx: &mut Context, task: Option<Task>) {
        let Some(task) = task else { return };
        let (from, op, writes, objects) = match &task {
            Task::Read { receiver, plan, .. } => (*receiver, cx.next_background_op(), false, plan.keys.len()),
            Task::ReadLeftovers { owner, keys, .. } => (*owner, cx.next_background_op(), false, keys.len()),
            Task::Store(Batch { from, op, keys, .. }) | Task::StoreLeftovers { from, op, keys, .. } => {
                (*from, *op, true, keys.len())
            }
        };
        self.last_task_id += 1;
        self.tasks.insert(self.last_task_id, task);
        let task = BackgroundTask::Transfer(self.last_task_id);
        let work = JobWork::Background { task, writes, objects: objects as u32 };
        if cx.submit(Job { from, op, attempt: 0, work }).is_some() {
            self.on_stored(cx, self.last_task_id);
        }
    }

    /// Continues a transfer after storage has finished the read or write numbered `job`.
    pub(crate) fn on_stored(&mut self, cx: &mut Context, job: u32) {
        match self.tasks.remove(&job).expect("each task completes once") {
            Task::Read { stream, plan, .. } => self.source.on_read(cx, stream, plan),
            Task::Store(batch) => {
                receiver::store_keys(cx, &batch.keys);
                reply(cx, batch.from, batch.op, TransferMessage::Ack { stream: batch.stream, index: batch.index });
                // The membership change may have ended, or given way to another, while the batch was stored.
                if let Some(step) = self.step.as_ref().filter(|step| step.to == batch.target_ring)
                    && self.receiver.on_stored(cx, step, &batch)
                {
                    self.ready = Some(Rc::clone(step));
                }
            }
            Task::StoreLeftovers { from, op, segment, round, keys } => {
                receiver::store_keys(cx, &keys);
                if round == reclaim::ROUND {
                    cx.disk.dropped_segments.remove(&segment);
                    return;
                }
                let keys = Vec::new();
                reply(cx, from, op, TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }));
            }
            Task::ReadLeftovers { owner, segment, round, keys } => {
                leftovers::send_leftovers(cx, owner, (segment, round), keys)
            }
        }
    }

    /// Runs the periodic review of transfers, after the caller has checked the membership view. Offers are repeated,
    /// because some may have been lost, and to show receivers that a slow stream is still alive.
    pub(crate) fn on_timer(&mut self, cx: &mut Context) {
        self.source.review_leftovers(cx);
        reclaim::request_keys(cx);
        let step = self.step.clone();
        if let Some(step) = step.as_ref()
            && cx.shared.config.transfer.confirm
        {
            self.source.offer(cx, step);
        } else {
            self.source.report_throttled_streams(cx);
        }
        self.source.resend(cx);
        if let Some(step) = step {
            let being_stored = self.tasks.values().filter_map(|task| match task {
                Task::Store(batch) => Some(batch.from),
                _ => None,
            });
            self.receiver.replace_sources(cx, &step, being_stored.collect());
            if self.receiver.abandon_silent_sources(cx, &step) || self.receiver.complete_on_last_tick(cx.now) {
                self.ready = Some(step);
            }
        }
        self.arm_review(cx);
    }
}

/// Returns whether streaming for `step` must wait until all members write to its pending replicas.
fn awaits_barrier(cx: &Context, step: &RingTransition) -> bool {
    let Some(plan) = cx.shared.plans.get(&step.change) else { return false };
    cx.shared.config.membership_rules(plan.command).switch.rule == Switch::Barriers
        && !cx.shared.changes.has_passed_barrier(&cx.disk.view, step.to)
}
