//! The inputs and outputs of a node. They are plain values, so that tests can print and compare them.

#![expect(missing_docs, reason = "a field is named after what it holds")]

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId};
use crate::kernel::time::Span;
use crate::node::anti_entropy::RepairRequest;
use crate::node::message::Message;
use crate::protocol::admin::{Admin, Task};
use crate::protocol::config::QuorumSettingsId;
use crate::protocol::coverage::CoveragePoint;
use crate::protocol::node_event::{Interest, NodeEvent, TraceDetail};
use crate::protocol::operation::RequestId;

/// A timeout of a request. Timers of equal duration fire in the order in which they were set. Most requests have ended
/// before their timer fires; see [`crate::node::Node::timer_is_live`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Timer {
    /// The timeout for one peer's answer, after which the request turns to another node.
    Peer(RequestId),
    /// The overall timeout of the request, after which the client gets an error.
    Deadline(RequestId),
    /// The end of the wait for the late answers of a get, or for the answers to a poll of coordinators.
    Late(RequestId),
}

impl Timer {
    /// Returns the request that the timer belongs to.
    pub const fn request(self) -> RequestId {
        match self {
            Timer::Peer(request) | Timer::Deadline(request) | Timer::Late(request) => request,
        }
    }
}

/// A background timer, which a node sets for service times and periodic tasks. A crash cancels all of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BackgroundTimer {
    /// Storage has finished the task in this slot.
    Storage(u32),
    /// The periodic flush of the disk.
    Flush,
    /// The background writer of the write buffer is due to write to disk.
    BufferWriter,
    /// The next gossip round is due.
    Gossip,
    /// The next anti-entropy round is due.
    AntiEntropy,
    /// The periodic scan for hints that can be delivered is due.
    HintScan,
    /// The throttle allows the next batch of hints.
    HintBatch,
    /// A batch of hints has not been acknowledged in time.
    HintRetry(u32),
    /// The failure detector is due to probe suspected peers.
    Probe,
    /// The next round of heartbeats is due.
    Heartbeat,
    /// The node is due to offer the ranges that have to move, and to hand over keys that it no longer owns.
    Transfer,
    /// The throttle allows the next batch of the range transfer with this number.
    TransferBatch(u32),
    /// The anti-entropy exchange with this number may send its next part after the throttle, or checks its timeout.
    Exchange(u32),
    /// The admission controller for background work is due to check the latency percentile of reads (Dynamo §6.5).
    Admission,
    /// The node is due to notify senders that their batches are still waiting for its storage.
    Progress,
    /// The grace period of a tombstone has ended, so the tombstone can be removed.
    Reap,
    /// A get stops waiting for late answers, and performs its read repair.
    Late(RequestId),
    /// The overall timeout of a request that has less than the usual time left.
    Deadline(RequestId),
    /// A restarted node asks its peers for its hints again, or stops waiting for them.
    Recovery,
    /// The speculative retry of a get is due, which asks one more replica.
    Hedge(RequestId),
    /// The pings of one round time out.
    PingTimeout,
    /// The given destination's share of the throttle allows its next batch of hints.
    HintTurn(NodeId),
    /// The next anti-entropy exchange of a full repair is due.
    Repair,
    /// A coordinator has a free slot for the first request that waits for admission.
    NextRequest,
}

/// An event that a node handles in one step.
#[derive(Clone, Debug)]
pub enum Input {
    /// A message has arrived. `attempt` identifies the client's attempt at the operation `op`.
    Message { from: Endpoint, op: OpId, attempt: u16, message: Message },
    /// A timeout of a request has fired.
    Timer(Timer),
    /// A background timer has fired.
    Wake(BackgroundTimer),
    /// The process has started: at the beginning, or after a crash.
    Start,
    /// The process is about to shut down cleanly.
    Stop,
    /// The process is about to die, and its connections close.
    Killed,
    /// The perfect failure detector reports that a peer has become unreachable or reachable.
    Peer { peer: NodeId, reachable: bool },
    /// An administrator orders the node to delete the keys that it no longer owns.
    Cleanup,
    /// An administrator's command.
    Admin(Admin),
    /// The supervisor of membership changes gives the node these entries of the change log.
    Learn(Box<crate::ring::View>),
    /// Runs one round of a background task immediately, with the peer `with` if one is given.
    Run { task: Task, with: Option<NodeId> },
    /// Orders the node to repair all its ranges by anti-entropy.
    Repair(Box<RepairRequest>),
}

/// An action that a node asks the simulator to perform.
#[derive(Debug)]
#[repr(u8)]
pub enum Output {
    /// Sends a message. `attempt` identifies the client's attempt at the operation `op`.
    Send { attempt: u16, to: Endpoint, op: OpId, message: Message },
    /// Sets a timeout for a request.
    Timer { after: Span, timer: Timer },
    /// Sets a background timer.
    Wake { after: Span, wake: BackgroundTimer },
    /// Reports a node event to the observers.
    Note(NodeEvent),
}

impl Output {
    /// Returns whether the output can be overwritten without being dropped: it is a timer, or the placeholder that
    /// [`Message::take`] or [`NodeEvent::take`] leaves.
    fn owns_nothing(&self) -> bool {
        match self {
            Output::Send { message, .. } => matches!(message, Message::ProbeAck),
            Output::Note(node_event) => matches!(node_event, NodeEvent::ViewChanged),
            Output::Timer { .. } | Output::Wake { .. } => true,
        }
    }
}

/// A request of a node to its own storage, or the answer. It does not cross the network, so it is not an [`Output`].
#[derive(Debug)]
pub struct LocalMessage {
    /// The number of outputs that the step had produced before this message.
    pub output_index: usize,
    pub op: OpId,
    pub attempt: u16,
    pub message: Message,
}

/// The header of a client's request: the fields that a coordinator needs to route the request and to reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RequestHeader {
    pub client: Endpoint,
    pub op: OpId,
    /// The client's attempt number for the operation, which distinguishes retries.
    pub attempt: u16,
    pub key: KeyId,
    pub profile: QuorumSettingsId,
}

/// The list of a node's outputs, which is reused for every step. Node events that no observer wants are never built.
#[derive(Default, Debug)]
pub struct Outputs {
    /// The first `len` items are the outputs. The rest are placeholders without heap memory: overwriting one builds an
    /// output in place, whereas a push would copy it.
    items: Vec<Output>,
    len: usize,
    /// The kinds of node events that observers have subscribed to.
    pub interest: Interest,
    /// The messages between the node and its own storage. They are recorded only if an observer inspects every step.
    pub(crate) local: Vec<LocalMessage>,
}

#[cold]
fn grow(items: &mut Vec<Output>) -> &mut Output {
    items.push(Output::Note(NodeEvent::ViewChanged));
    items.last_mut().expect("an item was just pushed")
}

impl Outputs {
    /// Creates an empty list that records the kinds of node events in `interest`.
    pub fn new(interest: Interest) -> Outputs {
        Outputs { items: Vec::new(), len: 0, interest, local: Vec::new() }
    }

    #[inline(always)]
    fn push(&mut self, output: impl FnOnce() -> Output) {
        let index = self.len;
        let slot = if index < self.items.len() { &mut self.items[index] } else { grow(&mut self.items) };
        debug_assert!(slot.owns_nothing(), "{slot:?} should have been moved out");
        std::mem::forget(std::mem::replace(slot, output()));
        self.len = index.wrapping_add(1);
    }

    #[inline(always)]
    pub(super) fn send(&mut self, to: Endpoint, op: OpId, attempt: u16, message: Message) {
        self.push(move || Output::Send { to, op, attempt, message });
    }

    /// Sends the message that the closure builds. Building it directly in the list saves a copy.
    #[inline(always)]
    pub(super) fn send_with(&mut self, to: Endpoint, op: OpId, attempt: u16, message: impl FnOnce() -> Message) {
        self.push(move || Output::Send { to, op, attempt, message: message() });
    }

    pub(super) fn send_to_node(&mut self, to: NodeId, op: OpId, message: Message) {
        self.send(Endpoint::node(to), op, 0, message);
    }

    /// Sends `reply` to the client of a request, and reports the outcome to observers.
    #[inline(always)]
    pub(super) fn reply_to_client(&mut self, header: RequestHeader, reply: Message) {
        let RequestHeader { client, op, attempt, key, profile } = header;
        self.record_change(|| {
            let (outcome, version) = match &reply {
                Message::GetReply { outcome, .. } => (*outcome, None),
                Message::PutReply { outcome, version } => (*outcome, version.clone()),
                other => unreachable!("{other:?} is not a client reply"),
            };
            NodeEvent::Answered { op, attempt, key, outcome, version, profile }
        });
        self.send(client, op, attempt, reply);
    }

    #[inline(always)]
    pub(super) fn set_timer(&mut self, after: Span, timer: Timer) {
        self.push(move || Output::Timer { after, timer });
    }

    #[inline(always)]
    pub(super) fn set_background_timer(&mut self, after: Span, timer: BackgroundTimer) {
        self.push(move || Output::Wake { after, wake: timer });
    }

    /// Emits a node event even if no observer has subscribed, for events that the simulator itself needs.
    #[inline(always)]
    pub(super) fn notify(&mut self, node_event: NodeEvent) {
        self.push(move || Output::Note(node_event));
    }

    /// Emits an infrequent node event, if observers have subscribed to such events.
    pub(super) fn report(&mut self, node_event: impl FnOnce() -> NodeEvent) {
        if self.interest.notes {
            self.notify(node_event());
        }
    }

    /// Emits a node event of the kind that every write causes, if observers have subscribed to changes.
    #[inline(always)]
    pub(super) fn record_change(&mut self, node_event: impl FnOnce() -> NodeEvent) {
        if self.interest.changes {
            self.push(|| Output::Note(node_event()));
        }
    }

    /// Emits a node event about the replicas that a get's result came from, if observers have subscribed to reads.
    #[inline(always)]
    pub(super) fn record_read(&mut self, node_event: impl FnOnce() -> NodeEvent) {
        if self.interest.reads {
            self.notify(node_event());
        }
    }

    /// Emits a node event about answers that replicas gave or a coordinator counted, if observers have subscribed to
    /// answers.
    #[inline(always)]
    pub(super) fn record_answer(&mut self, node_event: impl FnOnce() -> NodeEvent) {
        if self.interest.answers {
            self.notify(node_event());
        }
    }

    /// Emits an event that only traces show, if observers have subscribed to answers.
    pub(super) fn record_trace_detail(&mut self, detail: TraceDetail) {
        self.record_answer(|| NodeEvent::QuietWork(detail));
    }

    /// Records a message between the node and its own storage, for observers that inspect every step.
    #[cold]
    pub(super) fn record_local(&mut self, op: OpId, attempt: u16, message: &Message) {
        self.local.push(LocalMessage { output_index: self.len, op, attempt, message: message.clone() });
    }

    /// Returns the outputs of the last step.
    pub(crate) fn items(&self) -> &[Output] {
        &self.items[..self.len]
    }

    /// Reports that the run has reached a coverage point, which is a rare state that tests should exercise.
    #[inline]
    pub fn reach(&mut self, point: CoveragePoint) {
        if self.interest.marks {
            self.notify(NodeEvent::Reached(point));
        }
    }

    /// Returns whether the last step had no output.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Removes all outputs in order, and keeps the allocation. The caller must consume the whole iterator.
    pub fn drain(&mut self) -> impl Iterator<Item = Output> {
        let outputs = &mut self.items[..std::mem::take(&mut self.len)];
        outputs.iter_mut().map(|output| std::mem::replace(output, Output::Note(NodeEvent::ViewChanged)))
    }

    /// Moves the buffer out, with the number of valid outputs at its front. [`Outputs::restore_buffer`] puts it back.
    #[inline]
    pub(crate) fn take(&mut self) -> (Vec<Output>, usize) {
        (std::mem::take(&mut self.items), std::mem::take(&mut self.len))
    }

    /// Takes back the buffer from [`Outputs::take`]. All its messages and node events must have been moved out.
    #[inline(always)]
    pub(crate) fn restore_buffer(&mut self, items: Vec<Output>) {
        debug_assert_eq!(self.items.capacity(), 0, "node steps must not be nested");
        std::mem::forget(std::mem::replace(&mut self.items, items));
    }
}
