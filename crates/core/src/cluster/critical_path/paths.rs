//! Tracks the messages, queues and timers of in-flight operations to find their critical paths.
//!
//! Each pending message, queue entry and timer stores its cause. The step that handles it extends that chain and passes
//! it to the step's outputs. A chain never crosses into another operation.

use super::causes::{Cause, CauseTree};
use super::component::{Component, Segment};
use super::pauses::Pauses;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{FinishedOperation, Header, Interest, NodeStep, Observation, Observer, Reception};
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::mutant;
use crate::kernel::time::SimTime;
use crate::network::{Leg, MessageFate};
use crate::node::completed_wait::{CompletedWait, WaitKind};
use crate::node::message::{Message, ReadPart};
use crate::node::outputs::{BackgroundTimer, Input, Output, Timer};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// An observer that finds the critical path of each successful operation.
#[derive(Debug)]
pub struct CriticalPaths {
    /// The region of each node.
    regions: Vec<u32>,
    pauses: Pauses,
    /// The index in `operations` of each get or put in flight.
    slots: Map<OpId, usize>,
    /// Slots are reused to keep their allocations.
    operations: Vec<Operation>,
    free_slots: Vec<usize>,
    /// The event that is being handled, if it belongs to an operation in flight.
    current: Option<(OpId, Cause)>,
    path: Vec<Segment>,
    /// The path of the get that preceded the latest successful put of an update.
    update_get: Vec<Segment>,
}

/// A get or put in flight.
#[derive(Debug, Default)]
struct Operation {
    tree: CauseTree,
    last_attempt: Cause,
    last_contacted: Option<NodeId>,
    /// The nodes that have received the operation from its client, or by forwarding.
    coordinators: Vec<NodeId>,
    messages: Vec<PendingMessage>,
    queue_entries: Vec<(QueueKey, Cause)>,
    timers: Vec<PendingTimer>,
    /// For the put of an update, the path of its get.
    update_get: Vec<Segment>,
}

#[derive(Debug)]
struct PendingMessage {
    number: u32,
    cause: Cause,
    server: Option<NodeId>,
    is_at_paused_node: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct QueueKey {
    queue: Component,
    node: NodeId,
    attempt: u16,
}

#[derive(Debug)]
struct PendingTimer {
    node: NodeId,
    id: TimerId,
    due_at: SimTime,
    cause: Cause,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum TimerId {
    Request(Timer),
    Background(BackgroundTimer),
}

impl CriticalPaths {
    /// Creates the observer for one run.
    pub fn new(config: &RunConfig) -> CriticalPaths {
        CriticalPaths {
            regions: config.network.nodes.iter().map(|location| location.region).collect(),
            pauses: Pauses::new(config.node_names.len()),
            slots: Map::default(),
            operations: Vec::new(),
            free_slots: Vec::new(),
            current: None,
            path: Vec::new(),
            update_get: Vec::new(),
        }
    }

    /// Returns the critical path of the latest successful operation, in chronological order.
    pub fn latest(&self) -> &[Segment] {
        &self.path
    }

    fn current_cause(&self, now: SimTime, op: OpId) -> Option<Cause> {
        match self.current {
            Some((current_op, cause)) if current_op == op && cause.at == now => Some(cause),
            _ => None,
        }
    }

    fn on_started(&mut self, now: SimTime, op: OpId, intended_at: SimTime, is_update_put: bool) {
        let slot = self.free_slots.pop().unwrap_or(self.operations.len());
        if slot == self.operations.len() {
            self.operations.push(Operation::default());
        }
        self.slots.insert(op, slot);

        let operation = &mut self.operations[slot];
        operation.reset(now, intended_at);
        if is_update_put {
            // The put starts in the event in which its get finished.
            operation.update_get.extend(&self.path);
        }
    }

    fn on_sent(&mut self, now: SimTime, header: &Header, message: &Message, fate: MessageFate) {
        let Some(&slot) = self.slots.get(&header.op) else { return };
        let server = server_end(header, message);
        let cause = if header.leg == Leg::ClientRequest {
            Some(self.operations[slot].begin_attempt(now, server))
        } else {
            self.current_cause(now, header.op)
        };
        // A connection closed by a crash has no cause within this operation. Such a message never leads to success.
        let Some(cause) = cause else { return };

        let component = match (header.from.as_node(), header.to.as_node()) {
            _ if is_second_round(message) => Component::SecondRound,
            (Some(from), Some(to)) if self.regions[from.index()] == self.regions[to.index()] => Component::LocalNetwork,
            (Some(_), Some(_)) => Component::CrossRegionNetwork,
            (None, _) | (_, None) => Component::ClientNetwork,
        };
        let operation = &mut self.operations[slot];
        let mut expect_arrival = |number, due_at| {
            let cause = operation.tree.extend(cause, due_at, component, server);
            operation.messages.push(PendingMessage { number, cause, server, is_at_paused_node: false });
        };
        match fate {
            MessageFate::Deliver(at) => expect_arrival(header.number, at),
            MessageFate::Twice(first, second) => {
                expect_arrival(header.number, first);
                expect_arrival(header.number.wrapping_add(1), second);
            }
            MessageFate::Lost(_) => {}
        }
    }

    /// Extends a message's chain to its arrival. A message to a paused node arrives again on resume.
    fn on_arrived(&mut self, now: SimTime, header: &Header, reception: Reception) -> Option<(OpId, Cause)> {
        let Operation { tree, messages, .. } = &mut self.operations[*self.slots.get(&header.op)?];
        let message = messages.iter_mut().find(|message| message.number == header.number)?;
        message.cause = if message.is_at_paused_node {
            tree.extend(message.cause, now, Component::Pause, header.to.as_node())
        } else {
            tree.extend(message.cause, now, Component::Retransmission, message.server)
        };
        message.is_at_paused_node = reception == Reception::ReceiverPaused;
        Some((header.op, message.cause))
    }

    fn on_step(&mut self, now: SimTime, step: &NodeStep<'_>) -> Option<(OpId, Cause)> {
        let op = match step.input {
            Input::Message { op, .. } => *op,
            _ => step.ended_wait?.op,
        };
        let operation = &mut self.operations[*self.slots.get(&op)?];
        let node = step.node.id();
        let is_inside_client = node.index() >= step.nodes.count();

        let cause = match step.input {
            Input::Message { message: Message::Get { .. } | Message::Put { .. }, .. } if is_inside_client => {
                operation.begin_attempt(now, None)
            }
            Input::Message { .. } => {
                let arrival = operation.take_message(step.message_number?)?;
                self.pauses.extend_queue_wait(&mut operation.tree, arrival, now, Component::Cpu, node)
            }
            _ => {
                let due = operation.end_wait(now, step, &self.pauses)?;
                // Only a pause makes a timer fire late.
                operation.tree.extend(due, now, Component::Pause, Some(node))
            }
        };
        if let Input::Message { message: Message::Get { .. } | Message::Put { .. }, .. } = step.input {
            operation.coordinators.push(node);
        }
        operation.record_queue_entries(step, cause);
        operation.record_timers(step, cause);
        Some((op, cause))
    }

    fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let Some(slot) = self.slots.remove(&finished.op) else { return };
        self.free_slots.push(slot);
        if finished.outcome != Outcome::Ok {
            return;
        }

        let response = self.current_cause(now, finished.op);
        // A planted bug may complete one request with another's replies.
        assert!(response.is_some() || mutant::planted().is_some(), "a response has no critical path");
        let operation = &mut self.operations[slot];
        operation.tree.write_path(response.unwrap_or_default(), &mut self.path);
        for segment in self.path.iter_mut().filter(|segment| segment.component == Component::Pause) {
            if segment.node.is_some_and(|node| operation.coordinators.contains(&node)) {
                segment.component = Component::CoordinatorPause;
            }
        }
        std::mem::swap(&mut self.update_get, &mut operation.update_get);
    }

    /// Prepends the update's get to the path of its put, which has just finished. Earlier rounds count as retries.
    fn on_update_succeeded(&mut self, update: &FinishedOperation<'_>) {
        self.path.splice(..0, self.update_get.drain(..));
        let last_round_at = self.path.first().map_or(update.ended_at, |segment| segment.from);
        if last_round_at == update.intended_at {
            return;
        }
        let earlier = [
            Segment { component: Component::ClientWait, node: None, from: update.intended_at, to: update.sent_at },
            Segment { component: Component::ClientRetry, node: None, from: update.sent_at, to: last_round_at },
        ];
        self.path.splice(..0, earlier.into_iter().filter(|segment| segment.from < segment.to));
    }
}

impl Observer for CriticalPaths {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, steps: true, faults: true, ..Interest::default() }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, kind, intended_at, part, .. } if kind != OpKind::Update => {
                self.on_started(now, op, intended_at, part && kind == OpKind::Put);
            }
            Observation::Sent { ref header, message, fate, .. } => self.on_sent(now, header, message, fate),
            Observation::Arrived { ref header, end: reception, .. } if reception != Reception::Stopped => {
                self.current = self.on_arrived(now, header, reception);
            }
            Observation::Handled(step) => self.current = self.on_step(now, step),
            Observation::Finished(finished) if finished.kind != OpKind::Update => self.on_finished(now, finished),
            Observation::Finished(update) if update.outcome == Outcome::Ok => self.on_update_succeeded(update),
            Observation::Down { node, crashed, .. } => self.pauses.set_paused(now, node, !crashed),
            Observation::Up { node, .. } => self.pauses.set_paused(now, node, false),
            _ => {}
        }
    }
}

impl Operation {
    fn reset(&mut self, now: SimTime, intended_at: SimTime) {
        self.tree.clear();
        self.messages.clear();
        self.queue_entries.clear();
        self.timers.clear();
        self.coordinators.clear();
        self.update_get.clear();
        self.last_attempt = self.tree.extend(Cause::root(intended_at), now, Component::ClientWait, None);
        self.last_contacted = None;
    }

    fn begin_attempt(&mut self, now: SimTime, contacted: Option<NodeId>) -> Cause {
        self.last_attempt = self.tree.extend(self.last_attempt, now, Component::ClientRetry, self.last_contacted);
        self.last_contacted = contacted;
        self.last_attempt
    }

    fn take_message(&mut self, number: u32) -> Option<Cause> {
        let index = self.messages.iter().position(|message| message.number == number)?;
        Some(self.messages.swap_remove(index).cause)
    }

    /// Extends the chain of the wait that `step` ends, up to the time at which its timer was due.
    fn end_wait(&mut self, now: SimTime, step: &NodeStep<'_>, pauses: &Pauses) -> Option<Cause> {
        let CompletedWait { attempt, kind, .. } = step.ended_wait?;
        let node = step.node.id();
        match kind {
            WaitKind::Disk(times) => {
                let queue = Component::DiskQueue;
                let queued = self.queue_entry(QueueKey { queue, node, attempt }, times.queued_at)?;
                let worker_acquired = pauses.extend_queue_wait(&mut self.tree, queued, times.started_at, queue, node);
                let transfer_started = self.tree.extend(worker_acquired, times.transfer_started_at, queue, Some(node));
                Some(self.tree.extend(transfer_started, times.ends_at, Component::DiskService, Some(node)))
            }
            WaitKind::Admission { queued_at } => {
                let queue = Component::AdmissionQueue;
                let queued = self.queue_entry(QueueKey { queue, node, attempt }, queued_at)?;
                Some(pauses.extend_queue_wait(&mut self.tree, queued, now, queue, node))
            }
            WaitKind::Timer { silent_peer } => {
                let (id, component) = match *step.input {
                    Input::Timer(timer) => (TimerId::Request(timer), Component::PeerTimeout),
                    Input::Wake(timer @ BackgroundTimer::Hedge(_)) => {
                        (TimerId::Background(timer), Component::HedgeDelay)
                    }
                    Input::Wake(timer) => (TimerId::Background(timer), Component::PeerTimeout),
                    _ => return None,
                };
                let has_fired = |timer: &PendingTimer| timer.node == node && timer.id == id && timer.due_at <= now;
                let timer = self.timers.remove(self.timers.iter().position(has_fired)?);
                Some(self.tree.extend(timer.cause, timer.due_at, component, silent_peer))
            }
        }
    }

    fn queue_entry(&self, target: QueueKey, queued_at: SimTime) -> Option<Cause> {
        let (_, cause) = self.queue_entries.iter().find(|(key, cause)| *key == target && cause.at == queued_at)?;
        Some(*cause)
    }

    /// Records the requests that `step` may have queued.
    fn record_queue_entries(&mut self, step: &NodeStep<'_>, cause: Cause) {
        let mut record = |message: &Message, attempt| {
            if let Some(queue) = queue_for(message) {
                self.queue_entries.push((QueueKey { queue, node: step.node.id(), attempt }, cause));
            }
        };
        if let Input::Message { message, attempt, .. } = step.input {
            record(message, *attempt);
        }
        for local in step.local_messages {
            record(&local.message, local.attempt);
        }
    }

    fn record_timers(&mut self, step: &NodeStep<'_>, cause: Cause) {
        for output in step.outputs {
            let (id, delay) = match *output {
                Output::Timer { after, timer } => (TimerId::Request(timer), after),
                Output::Wake { after, wake } if wake.request().is_some() => (TimerId::Background(wake), after),
                Output::Wake { .. } | Output::Send { .. } | Output::Note(_) => continue,
            };
            self.timers.push(PendingTimer { node: step.node.id(), id, due_at: cause.at + delay, cause });
        }
    }
}

/// Returns the queue in which a message may wait after a node has accepted it.
fn queue_for(message: &Message) -> Option<Component> {
    match message {
        Message::Get { .. } | Message::Put { .. } => Some(Component::AdmissionQueue),
        Message::Read { .. } | Message::Write { .. } | Message::Relay(_) | Message::Repair { .. } => {
            Some(Component::DiskQueue)
        }
        _ => None,
    }
}

/// Returns whether a message follows the first round of a get. A repair delays the get only if it is blocking.
fn is_second_round(message: &Message) -> bool {
    match message {
        Message::Read { part, .. } | Message::ReadReply { part, .. } => *part == ReadPart::DataAfterMismatch,
        _ => matches!(message, Message::Repair { .. } | Message::RepairAck { .. }),
    }
}

/// Returns the receiver of a request, or the sender of a response.
fn server_end(header: &Header, message: &Message) -> Option<NodeId> {
    let is_request = queue_for(message).is_some() || matches!(message, Message::Poll { .. });
    if is_request { header.to.as_node() } else { header.from.as_node() }
}
