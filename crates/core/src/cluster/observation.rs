//! The events that a run reports to its observers: finished operations, node events, messages, faults and totals.
//!
//! Observers cannot influence the run, which is bit-for-bit identical with or without them.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use std::rc::Rc;

use super::inspector::{Inspector, NodeInspector};
use super::outcome::UnfinishedOperation;
use crate::kernel::ids::{Endpoint, GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::network::{self, Leg, MessageFate};
use crate::node::completed_wait::CompletedWait;
use crate::node::geography::Geography;
use crate::node::message::Message;
use crate::node::outputs::{Input, LocalMessage, Output};
use crate::protocol::admin::Admin;
use crate::protocol::config::Config;
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;
use crate::protocol::policy::ConsistencyLevel;
use crate::protocol::stats::Peaks;
use crate::protocol::stats::Stats;
use crate::ring::{ChangeLog, Placement};
use crate::staleness::ReadVerdict;
use crate::version::{Siblings, Value, Version};
use crate::workload::OpKind;

pub use crate::protocol::node_event::Interest;

/// A finished client operation.
#[derive(Clone, Copy, Debug)]
pub struct FinishedOperation<'a> {
    pub op: OpId,
    pub group: GroupId,
    pub session: SessionId,
    pub kind: OpKind,
    /// Whether this is the get or put within an update. The whole update is reported separately as well.
    pub part: bool,
    pub key: KeyId,
    /// The intended start time, from which latency is measured.
    pub intended_at: SimTime,
    /// When the request was sent.
    pub sent_at: SimTime,
    /// When the response arrived, or the client gave up.
    pub ended_at: SimTime,
    pub outcome: Outcome,
    /// The kind of request that would have followed, such as the put of an update, but is never sent because this
    /// request failed.
    pub never_tried: Option<OpKind>,
    /// A bit mask of the measurement windows that were open when the operation was due.
    pub windows: u64,
    /// The versions that the read returned. There are none for a write or a failure.
    pub read: &'a Siblings,
    /// The acknowledged writes that a successful read missed; `None` for other operations.
    pub verdict: Option<&'a ReadVerdict>,
    /// The version that was written, if the client received a response.
    pub written: Option<&'a Version>,
    /// The context of a write: the versions that the client had seen, and that the write supersedes.
    pub context: &'a Siblings,
    pub nodes: Inspector<'a>,
}

/// The result of a multi-key read. Each of its gets is also reported as a separate operation.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct MultiGetResult {
    pub group: GroupId,
    pub session: SessionId,
    /// A bit mask of the measurement windows that were open when the multi-get was due.
    pub windows: u64,
    /// The latency, measured from the intended start.
    pub latency: Span,
    /// The outcome of the first failed get, or `Ok` if none failed; `None` if the run ended before the last get
    /// finished.
    pub outcome: Option<Outcome>,
}

/// An event reported to an [`Observer`].
#[derive(Clone, Copy, Debug)]
pub enum Observation<'a> {
    /// All replicas of a key start the run with this version.
    FirstValue {
        key: KeyId,
        version: &'a Version,
    },
    /// An operation has begun, and its request is sent.
    Started {
        op: OpId,
        kind: OpKind,
        group: GroupId,
        session: SessionId,
        key: KeyId,
        intended_at: SimTime,
        /// A bit mask of the measurement windows that were open when the operation was due.
        windows: u64,
        /// Whether this is the get or put within an update.
        part: bool,
    },
    /// A client retries or hedges a request, its hedge wins, or its retry budget denies another request.
    Resent {
        op: OpId,
        kind: OpKind,
        /// Whether the request is the get or put within an update.
        part: bool,
        group: GroupId,
        key: KeyId,
        /// A bit mask of the measurement windows that were open when the operation was due.
        windows: u64,
        resend: ResendKind,
    },
    /// A policy has chosen the consistency level of a request.
    LevelChosen {
        op: OpId,
        group: GroupId,
        key: KeyId,
        /// A bit mask of the measurement windows that were open when the operation was due.
        windows: u64,
        is_write: bool,
        level: ConsistencyLevel,
    },
    /// A client has merged the siblings of a set or counter that the get of its update returned.
    Merged {
        op: OpId,
        key: KeyId,
        siblings: &'a [Version],
        merged: &'a Value,
    },
    /// An operation has ended.
    Finished(&'a FinishedOperation<'a>),
    Node {
        node: NodeId,
        note: &'a NodeEvent,
        /// The state of all nodes after the step that produced the node event.
        nodes: Inspector<'a>,
    },
    /// A node has learnt of a membership change that results in this replica placement. The initial placement is also
    /// reported, at the start of the run.
    Placed {
        node: NodeId,
        placement: &'a Rc<Placement>,
        nodes: Inspector<'a>,
    },
    /// A message was sent.
    Sent {
        header: Header,
        message: &'a Message,
        fate: MessageFate,
        /// The sequence number of the message that the sender was handling when it sent this message; `None` for
        /// timers, scripts and clients' first requests.
        cause: Option<u32>,
    },
    /// A message has arrived, or was dropped in flight.
    Arrived {
        header: Header,
        sent_at: SimTime,
        message: &'a Message,
        end: Reception,
    },
    /// A node has handled an input. Its outputs have not taken effect yet.
    Handled(&'a NodeStep<'a>),
    /// A group of clients has fetched the ring.
    RingFetched {
        group: GroupId,
        /// The coordinator inside the group's clients, if they coordinate their own requests.
        coordinator: Option<NodeId>,
        placement: &'a Placement,
    },
    /// A step of the script begins.
    StepBegins {
        step: u32,
    },
    /// A step of the script inspects the nodes.
    Inspected {
        nodes: Inspector<'a>,
    },
    FaultBegins {
        step: u32,
    },
    FaultEnds {
        step: u32,
        /// Whether the fault dropped, delayed or changed anything.
        had_effect: bool,
    },
    /// A node has crashed or is paused.
    Down {
        node: NodeId,
        /// True if the node has crashed, false if it is paused.
        crashed: bool,
        nodes: Inspector<'a>,
    },
    Up {
        node: NodeId,
        nodes: Inspector<'a>,
    },
    /// A crash or a wipe may have deleted data of a node.
    DataLost {
        node: NodeId,
        /// The effect of the crash on the disk; `None` if a running node was wiped.
        crash: Option<DiskFate>,
        /// The state of all nodes after the loss.
        nodes: Inspector<'a>,
    },
    /// The run has ended.
    Over(&'a FinalState<'a>),
    WindowOpens {
        window: u32,
        totals: &'a Totals<'a>,
    },
    WindowCloses {
        window: u32,
        totals: &'a Totals<'a>,
    },
    /// A timeline bucket has ended.
    Bucket {
        totals: &'a Totals<'a>,
    },
    /// An interval over which the nodes' loads are compared has ended.
    LoadWindow {
        totals: &'a Totals<'a>,
    },
    MultiGetEnded(&'a MultiGetResult),
    /// The `put` of an update was rejected, and is about to be reported as finished. The update restarts with `get`
    /// after a backoff of `after`.
    UpdateRestarts {
        put: OpId,
        get: OpId,
        group: GroupId,
        key: KeyId,
        /// A bit mask of the measurement windows that were open when the update was due.
        windows: u64,
        after: Span,
    },
    /// The intended start time of the next reported operation. Emitted only if the run records time series or the
    /// operation is in the window `before`.
    Due {
        at: SimTime,
    },
    /// The next reported read is stale, but missed only writes from clients in other regions. Emitted only if the run
    /// is measured by region.
    MissedOnlyRemoteWrites,
    /// All operations of the window `before` that were due before `until` have ended, and no fault has begun earlier.
    BeforeReaches {
        until: SimTime,
        /// Whether the first fault has just begun. If so, operations that were due at or after `until` count towards
        /// `during`.
        is_final: bool,
    },
    /// A time series bucket ends, and the next begins unless the run has ended.
    SeriesBoundary {
        totals: &'a Totals<'a>,
    },
    /// All operations that were due in an earlier time series bucket have ended.
    SeriesDrained {
        bucket: u32,
    },
    /// Gauge readings, taken just before a window or a time series bucket begins or ends.
    Levels(&'a GaugeSnapshot),
    /// A join, a leave or a replacement is complete.
    MembersChanged(Admin),
}

/// The cluster's gauge readings for the interval since the previous snapshot.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GaugeSnapshot {
    /// The peak values of each node, indexed by node.
    pub(crate) peaks: Vec<Peaks>,
    /// The number of keys that each member stores, in id order.
    pub(crate) stored_keys: Vec<(NodeId, u64)>,
    pub(crate) views: ViewGauges,
}

/// The agreement between the running members' views at the end of an interval.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct ViewGauges {
    pub agreement: f64,
    /// The lowest agreement during the interval.
    pub agreement_min: f64,
    pub distinct_views: u64,
    /// The fraction of running members that know all announced changes.
    pub informed_fraction: f64,
}

/// One step of a node's state machine: an input, and the outputs that it caused. The node may be a coordinator inside a
/// client.
#[derive(Clone, Copy, Debug)]
pub struct NodeStep<'a> {
    /// The node after the step.
    pub node: NodeInspector<'a>,
    pub input: &'a Input,
    /// The [`Header::number`] of the input, if it is a message from the network.
    pub(crate) message_number: Option<u32>,
    pub(crate) ended_wait: Option<CompletedWait>,
    pub outputs: &'a [Output],
    pub local_messages: &'a [LocalMessage],
    /// The replica placement that follows from the node's membership view after the step.
    pub placement: &'a Rc<Placement>,
    pub changes: &'a ChangeLog,
    pub(crate) geography: &'a Geography,
    /// The protocol configuration, with the replication factor that is currently in force.
    pub(crate) protocol: &'a Config,
    /// Whether storage accesses take no time.
    pub has_instant_storage: bool,
    pub nodes: Inspector<'a>,
}

/// The result of a client's attempt to retry or hedge a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ResendKind {
    /// The client retries after a backoff of `after`.
    Retry {
        after: Span,
    },
    Hedge,
    /// The hedge succeeded before the original request, so its response is the result of the get.
    HedgeWon,
    /// A retry or hedge was not sent, because the retry budget is exhausted.
    Denied,
}

/// The final state of a run.
#[derive(Clone, Copy, Debug)]
pub struct FinalState<'a> {
    pub nodes: Inspector<'a>,
    /// Whether each node is running.
    pub up: &'a [bool],
    /// The replica placement of the most up-to-date membership view; `None` if the ring began without members.
    pub placement: Option<&'a Placement>,
    pub network: &'a network::TrafficTotals,
    /// The number of messages that have arrived, not counting messages from a node to itself.
    pub arrived: u64,
    /// The number of messages that are still in flight.
    pub under_way: u64,
    pub unfinished: &'a [UnfinishedOperation],
    /// The kind of work that is still queued, if any.
    pub backlog: Option<BacklogKind>,
    /// Whether a restarted node is still down, because it has found no peer.
    pub(crate) has_failed_start: bool,
    /// Whether each node is down after a crash, as opposed to running or paused.
    pub(crate) crashed: &'a [bool],
    /// Whether each node has yet to learn of a membership change that is in force in `placement`.
    pub(crate) has_stale_ring: &'a [bool],
    pub(crate) writes_in_flight: &'a WritesInFlight,
}

/// For each key, the versions that have been sent to a replica and not yet stored, with their receivers.
pub(crate) type WritesInFlight = Map<KeyId, Vec<(NodeId, Version)>>;

/// The kind of work that is still queued at the end of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BacklogKind {
    Storage,
    Cpu,
    Network,
    /// Keys that rate-limited anti-entropy has yet to send.
    Repair,
    /// Operations that clients delayed until late in the cool-down.
    Clients,
    /// Membership changes whose last step came too late for gossip to spread it.
    MembershipChanges,
    /// Gossip that is delayed in the network while the members' views differ.
    Gossip,
    /// Hints that were stored too late in the cool-down for a scan to deliver them.
    Hints,
    /// Hints that a rate-limited handoff has yet to deliver.
    Handoff,
}

/// The addressing and identifying metadata of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header {
    pub from: Endpoint,
    pub to: Endpoint,
    /// The client operation or background exchange that the message belongs to.
    pub op: OpId,
    /// The number of the client's attempt, from 0. Each retry or hedge has a new number.
    pub attempt: u16,
    pub leg: Leg,
    /// The sequence number of the message in the run, from 0, by which observers match an arrival with its send. If a
    /// link duplicates the message, the duplicate has the next number.
    pub number: u32,
}

/// The outcome of a message at its arrival time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reception {
    /// The receiver is running, and accepts the message.
    Taken,
    /// A network partition has dropped the message in flight.
    Stopped,
    /// The receiver has crashed.
    ReceiverDown,
    /// The receiver is paused, and handles the message when it resumes.
    ReceiverPaused,
}

/// A snapshot of the cumulative statistics of nodes and network.
#[derive(Clone, Copy, Debug)]
pub struct Totals<'a> {
    /// The statistics of each node, indexed by node.
    pub nodes: &'a [Stats],
    pub network: &'a network::TrafficTotals,
    /// The total time for which each node and link with limited bandwidth has been busy.
    pub links: &'a [Span],
    /// The fraction of pairs of running members that have the same membership view.
    pub agreement: f64,
}

/// A read-only listener to the events of a run.
pub trait Observer {
    /// Returns the kinds of observations that this observer needs.
    fn interest(&self) -> Interest;
    /// Returns whether an observer of operations also needs [`Observation::FirstValue`]. If so, the run has to create
    /// the initial values of all keys at its start instead of on demand.
    fn wants_first_values(&self) -> bool {
        true
    }
    fn observe(&mut self, now: SimTime, observation: &Observation<'_>);
}
