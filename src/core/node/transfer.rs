//! Range transfer between old and new owners (Dynamo §4.9): "nodes … offer to and upon confirmation from X
//! transfer the appropriate set of keys. By adding a confirmation round between the source and the
//! destination, it is made sure that the destination node does not receive any duplicate transfers".
//!
//! All owners of a moving segment before the change are its possible sources. The receiver confirms one, rather
//! one that loses the segment: what is handed over by who gives it up is all that has to be handed over. The
//! source streams the keys in batches, one on its way at a time; the receiver stores a batch before it
//! acknowledges it, and announces that it is ready when every segment has come. A periodic review repeats offers,
//! sends lost batches again and replaces a source that has timed out, so nothing here has to
//! survive a crash: a node that is back reads from its view what is still to be done.
//!
//! This file knows which change is worked on and what storage does for it; the two ends are in `source` and `receiver`.
//! What becomes of data that a node no longer owns is in `leftovers`.

mod leftovers;
mod message;
mod ranges;
mod receiver;
mod source;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::protocol::note::Note;
use crate::ring::{Placement, Step};
use crate::version::Siblings;

pub use message::{LeftoverMessage, TransferMessage};
pub(crate) use ranges::Ranges;

use message::answer;
use receiver::{Batch, Receiver};
use source::{Cut, Source};

/// What storage does for a transfer.
#[derive(Debug)]
enum Task {
    /// Reads the next batch of a stream.
    Read {
        receiver: NodeId,
        stream: u32,
        cut: Cut,
    },
    Store(Batch),
    /// Stores what a node that no longer owns it had left.
    StoreLeftovers {
        from: NodeId,
        op: OpId,
        segment: SegmentId,
        round: u32,
        keys: Vec<(KeyId, Siblings)>,
    },
    /// Reads what an owner lacks of this node's leftovers.
    ReadLeftovers {
        owner: NodeId,
        segment: SegmentId,
        round: u32,
        keys: Vec<KeyId>,
    },
}

/// Transfers under way. Memory: a crash forgets them.
#[derive(Debug, Default)]
pub(crate) struct Transfers {
    /// The changes in force when last looked at, and their name.
    in_force: Vec<u32>,
    name: Option<u128>,
    /// The change that is worked on.
    step: Option<Rc<Step>>,
    /// The ends of the last step that has had to wait, and when its wait is over.
    awaited: Option<((u128, u128), SimTime)>,
    /// The change for which all has come that this node gains. The next thing to do is to announce it.
    pub ready: Option<Rc<Step>>,
    source: Source,
    receiver: Receiver,
    tasks: BTreeMap<u32, Task>,
    tasks_begun: u32,
}

impl Transfers {
    pub fn receivers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.source.receivers()
    }

    /// Does what follows if another ring is in force. Returns whether one is: owners may have left with it.
    pub fn look_at_ring(&mut self, cx: &mut Context, placement: &Placement) -> bool {
        let is_new = self.name != Some(placement.name);
        if is_new {
            ranges::on_new_ring(cx, &placement.ring);
            self.note_in_place(cx, &placement.in_force);
            self.name = Some(placement.name);
            self.source.tend_leftovers(cx);
        }
        is_new
    }

    fn note_in_place(&mut self, cx: &mut Context, in_force: &[u32]) {
        let is_first_look = self.name.is_none() && cx.disk.lives > 0;
        let before = std::mem::replace(&mut self.in_force, in_force.to_vec());
        for &change in in_force.iter().filter(|change| !is_first_look && before.binary_search(change).is_err()) {
            if !cx.commons.changes.get(change).moves_nothing {
                cx.out.notify(Note::ChangeInPlace { change });
            }
        }
    }

    /// Does what follows if another change is the one to work on.
    pub fn look_at_step(&mut self, cx: &mut Context, placement: &Placement) {
        // Two concurrent changes lead to the same ring in either order, by different steps.
        let ends = |step: &Rc<Step>| (step.from, step.to);
        let step = placement.step.as_ref().filter(|step| self.has_waited(cx, ends(step)));
        if self.step.as_ref().map(ends) != step.map(ends) {
            self.begin_step(cx, step.cloned());
        }
        // Who is ready looks at its ranges again as soon as that is announced.
        if self.ready.is_none() {
            self.arm_review(cx);
        }
    }

    /// Whether all nodes have had their time to learn of a step, so that its ranges miss no write.
    fn has_waited(&mut self, cx: &mut Context, ends: (u128, u128)) -> bool {
        self.awaited.take_if(|(awaited, _)| *awaited != ends);
        let (_, until) = *self.awaited.get_or_insert((ends, cx.now + cx.commons.config.transfer.wait));
        if cx.now < until {
            cx.wake_review();
        }
        cx.now >= until
    }

    fn arm_review(&mut self, cx: &mut Context) {
        let before = self.step.as_ref().and_then(|step| step.before.as_ref());
        let gives = before.is_some_and(|ring| ring.is_member(cx.id)) || !self.source.is_idle();
        if gives || self.receiver.missing > 0 || !cx.memory.ranges.leftovers.segments.is_empty() {
            cx.wake_review();
        }
    }

    /// Another change, or none, is the one to work on.
    fn begin_step(&mut self, cx: &mut Context, step: Option<Rc<Step>>) {
        // What came for a change that is not in force after all is nobody's business but the owners'.
        for &segment in self.receiver.incoming.keys() {
            if cx.memory.ranges.belongs_to_others(cx.id, segment) {
                cx.memory.ranges.leftovers.add(segment, cx.now);
            }
        }
        self.receiver.forget(cx.now);
        self.source.forget_streams();
        self.source.handed_over.retain(|segment| cx.memory.ranges.leftovers.segments.contains_key(segment));
        self.step.clone_from(&step);
        let Some(step) = step else { return };
        let is_announced = cx.commons.changes.is_ready(&cx.disk.view, step.to, cx.id);
        if step.gainers.binary_search(&cx.id).is_ok() && !is_announced {
            self.receiver.begin(cx, &step);
            if self.receiver.missing == 0 {
                self.ready = Some(step);
                return;
            }
        }
        if cx.commons.config.transfer.confirm {
            self.source.offer(cx, &step);
        } else {
            for (receiver, segments) in source::offers(cx, &step) {
                let segments = segments.into_iter().map(|(segment, _)| segment).collect();
                let task = self.source.begin(cx, &step, (receiver, 0), segments);
                self.submit(cx, task);
            }
        }
    }

    pub fn on_message(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: TransferMessage) {
        // A node that does not know a change yet ignores what is sent for it. It is sent again.
        let step_to = |to: u128| self.step.clone().filter(|step| step.to == to);
        match message {
            TransferMessage::Offer { to, segments } => {
                if let Some(step) = step_to(to) {
                    self.receiver.on_offer(cx, &step, from, &segments);
                }
            }
            TransferMessage::Confirm { to, request, segments } => {
                if let Some(step) = step_to(to) {
                    let task = self.source.begin(cx, &step, (from, request), segments);
                    self.submit(cx, task);
                }
            }
            TransferMessage::OnTheWay { to, segments } => {
                if let Some(step) = step_to(to) {
                    self.receiver.on_the_way(cx, &step, from, &segments);
                }
            }
            TransferMessage::Batch { to, stream, index, keys, done } => {
                self.on_batch(cx, Batch { from, op, to, stream, index, keys, done });
            }
            TransferMessage::Ack { stream, index } => {
                if let Some(step) = &self.step {
                    let task = self.source.on_ack(cx, step, from, (stream, index));
                    self.submit(cx, task);
                }
            }
            TransferMessage::Leftover(message) => self.on_leftover(cx, from, op, message),
        }
    }

    fn on_batch(&mut self, cx: &mut Context, batch: Batch) {
        let Batch { from, op, to, stream, index, .. } = batch;
        let is_known = self.name == Some(to) || self.step.as_ref().is_some_and(|step| step.to == to);
        let expected = self.receiver.expected(from, stream);
        // This node does not know the change yet, or the beginning of the stream was met in an earlier life: it is sent
        // again, or another stream is asked for.
        if !is_known || index > expected {
            return;
        }
        if index < expected {
            let is_it = |batch: &Batch| (batch.from, batch.stream, batch.index) == (from, stream, index);
            if !self.tasks.values().any(|task| matches!(task, Task::Store(batch) if is_it(batch))) {
                answer(cx, from, op, TransferMessage::Ack { stream, index });
            }
            return;
        }
        self.receiver.on_batch(cx.now, &batch);
        self.submit(cx, Some(Task::Store(batch)));
    }

    fn on_leftover(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: LeftoverMessage) {
        // Whether storage reads or writes what this message is about.
        let is_busy_with = |segment: SegmentId, round: u32| {
            self.tasks.values().any(|task| match *task {
                Task::StoreLeftovers { from: peer, segment: s, round: r, .. }
                | Task::ReadLeftovers { owner: peer, segment: s, round: r, .. } => {
                    (peer, s, r) == (from, segment, round)
                }
                Task::Read { .. } | Task::Store(_) => false,
            })
        };
        match message {
            LeftoverMessage::Show { segment, round, keys } => {
                // What it was given already is being written, and the answer follows.
                if !is_busy_with(segment, round) {
                    let lacking = keys.iter().filter(|(key, hash)| cx.disk.table.hash(*key) != *hash);
                    let keys = lacking.map(|&(key, _)| key).collect();
                    answer(cx, from, op, TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }));
                }
            }
            LeftoverMessage::Want { segment, round, keys } if keys.is_empty() => {
                self.source.on_owner_has(cx, from, segment, round);
            }
            LeftoverMessage::Want { segment, round, keys } => {
                if !is_busy_with(segment, round) {
                    self.source.wanted.insert((segment, from), (round, keys));
                    self.give_wanted(cx);
                }
            }
            LeftoverMessage::Give { segment, round, keys } => {
                self.submit(cx, Some(Task::StoreLeftovers { from, op, segment, round, keys }));
            }
        }
    }

    /// Storage of a peer, or this node's own, is at work on a batch of this node's.
    pub fn on_progress(&mut self, now: SimTime, op: OpId) {
        self.source.on_progress(now, op);
    }

    /// A source is at work on what this node has confirmed.
    pub fn on_source_progress(&mut self, now: SimTime, from: NodeId) {
        self.receiver.on_progress(now, from);
    }

    fn give_wanted(&mut self, cx: &mut Context) {
        while let Some(task) = self.source.next_wanted(cx) {
            self.submit(cx, Some(task));
        }
    }

    /// The throttle lets the next batch of a stream go, or the next leftovers.
    pub fn go_on(&mut self, cx: &mut Context, stream: u32) {
        if self.source.wanted_timer.take_if(|timer| *timer == stream).is_some() {
            return self.give_wanted(cx);
        }
        let task = self.source.go_on(cx, stream);
        self.submit(cx, task);
    }

    /// Gives storage a task, if there is one, and goes on with what is done at once.
    fn submit(&mut self, cx: &mut Context, task: Option<Task>) {
        let Some(task) = task else { return };
        let (from, op, writes, objects) = match &task {
            Task::Read { receiver, cut, .. } => (*receiver, cx.conversation(), false, cut.keys.len()),
            Task::ReadLeftovers { owner, keys, .. } => (*owner, cx.conversation(), false, keys.len()),
            Task::Store(Batch { from, op, keys, .. }) | Task::StoreLeftovers { from, op, keys, .. } => {
                (*from, *op, true, keys.len())
            }
        };
        self.tasks_begun += 1;
        self.tasks.insert(self.tasks_begun, task);
        let task = BackgroundTask::Transfer(self.tasks_begun);
        let work = JobWork::Background { task, writes, objects: objects as u32 };
        if cx.submit(Job { from, op, attempt: 0, work }).is_some() {
            self.on_stored(cx, self.tasks_begun);
        }
    }

    /// Storage has done a task.
    pub fn on_stored(&mut self, cx: &mut Context, job: u32) {
        match self.tasks.remove(&job).expect("a task is done once") {
            Task::Read { stream, cut, .. } => self.source.on_read(cx, stream, cut),
            Task::Store(batch) => {
                receiver::take_in(cx, &batch.keys);
                answer(cx, batch.from, batch.op, TransferMessage::Ack { stream: batch.stream, index: batch.index });
                if let Some(step) = self.step.as_ref().filter(|step| step.to == batch.to)
                    && self.receiver.on_stored(cx, step, &batch)
                {
                    self.ready = Some(Rc::clone(step));
                }
            }
            Task::StoreLeftovers { from, op, segment, round, keys } => {
                receiver::take_in(cx, &keys);
                let keys = Vec::new();
                answer(cx, from, op, TransferMessage::Leftover(LeftoverMessage::Want { segment, round, keys }));
            }
            Task::ReadLeftovers { owner, segment, round, keys } => leftovers::give(cx, owner, (segment, round), keys),
        }
    }

    /// The periodic review, after a look at the view. Offers are repeated, since some may have been lost, and as a
    /// sign of life of a slow stream.
    pub fn on_time(&mut self, cx: &mut Context) {
        self.source.tend_leftovers(cx);
        let step = self.step.clone();
        if let Some(step) = step.as_ref().filter(|_| cx.commons.config.transfer.confirm) {
            self.source.offer(cx, step);
        } else {
            self.source.report_waits(cx);
        }
        self.source.resend(cx);
        if let Some(step) = step {
            let at_work = self.tasks.values().filter_map(|task| match task {
                Task::Store(batch) => Some(batch.from),
                _ => None,
            });
            self.receiver.replace_sources(cx, &step, at_work.collect());
            if self.receiver.give_up_on_silent(cx, &step) {
                self.ready = Some(step);
            }
        }
        self.arm_review(cx);
    }
}
