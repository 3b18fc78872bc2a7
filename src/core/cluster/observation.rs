//! Observations: finished operations, notes of nodes, messages, faults, totals.
//!
//! Observers cannot influence the run: with or without them it is the same to the last bit.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::rc::Rc;

use super::inspector::{Inspected, Inspector};
use super::outcome::UnfinishedOperation;
use crate::kernel::ids::{Endpoint, GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::network::{self, Leg, MessageFate};
use crate::node::geography::Geography;
use crate::node::message::Message;
use crate::node::outputs::{Input, LocalMessage, Output};
use crate::protocol::config::Config;
use crate::protocol::disk::DiskFate;
use crate::protocol::note::Note;
use crate::protocol::operation::Outcome;
use crate::protocol::policy::ConsistencyLevel;
use crate::protocol::stats::Stats;
use crate::ring::{ChangeLog, Placement};
use crate::staleness::ReadVerdict;
use crate::version::{Siblings, Value, Version};
use crate::workload::OpKind;

pub use crate::protocol::note::Interest;

#[derive(Clone, Copy, Debug)]
pub struct Finished<'a> {
    pub op: OpId,
    pub group: GroupId,
    pub session: SessionId,
    pub kind: OpKind,
    /// Whether it is a part of an update, which is reported as a whole as well.
    pub part: bool,
    pub key: KeyId,
    /// The intended start, from which latency counts.
    pub intended_at: SimTime,
    /// When the request was sent.
    pub sent_at: SimTime,
    /// When the answer arrived, or the client gave up.
    pub ended_at: SimTime,
    pub outcome: Outcome,
    /// What was to follow and is never tried, since this has failed.
    pub never_tried: Option<OpKind>,
    /// A bit for each window that was open when it began.
    pub windows: u64,
    /// Empty for writes and failures.
    pub read: &'a Siblings,
    /// What the read missed, if it succeeded.
    pub verdict: Option<&'a ReadVerdict>,
    /// The version that was written, if the client received an answer.
    pub written: Option<&'a Version>,
    /// The versions that the client had seen.
    pub context: &'a Siblings,
    pub nodes: Inspector<'a>,
}

#[derive(Clone, Copy, Debug)]
pub enum Observation<'a> {
    /// The initial value of a key, at all its replicas.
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
        /// A bit for each open window.
        windows: u64,
        /// Whether it is a part of an update.
        part: bool,
    },
    /// A client retries or hedges a get, a put or a delete, or would.
    Resent {
        op: OpId,
        kind: OpKind,
        /// Whether it is a part of an update.
        part: bool,
        group: GroupId,
        key: KeyId,
        /// A bit for each window that was open when it began.
        windows: u64,
        resend: Resend,
    },
    /// A policy has chosen the level of a request.
    LevelChosen {
        op: OpId,
        group: GroupId,
        key: KeyId,
        /// A bit for each window that was open when it began.
        windows: u64,
        is_write: bool,
        level: ConsistencyLevel,
    },
    /// A client has merged the siblings of a set that the get of its update returned.
    Merged {
        op: OpId,
        key: KeyId,
        siblings: &'a [Version],
        merged: &'a Value,
    },
    /// An operation has ended.
    Finished(&'a Finished<'a>),
    Node {
        node: NodeId,
        note: &'a Note,
        /// The state after the step that made the note.
        nodes: Inspector<'a>,
    },
    /// A node has learnt of a membership change; also observed once at the beginning.
    Placed {
        placement: &'a Rc<Placement>,
        nodes: Inspector<'a>,
    },
    /// A message was sent.
    Sent {
        header: Header,
        message: &'a Message,
        fate: MessageFate,
        /// Number of the message that its sender was handling; `None` for timers, scripts and clients' first requests.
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
    },
    /// A step of the script begins.
    StepBegins {
        step: u32,
    },
    FaultBegins {
        step: u32,
    },
    FaultEnds {
        step: u32,
    },
    /// A node has crashed or is paused.
    Down {
        node: NodeId,
        /// Whether it has crashed; otherwise it is paused.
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
        /// The fate of the disk in a crash; `None` for a wipe of a running node.
        crash: Option<DiskFate>,
        /// The state after the loss.
        nodes: Inspector<'a>,
    },
    /// The run is over.
    Over(&'a Ending<'a>),
    WindowOpens {
        window: u32,
        totals: &'a Totals<'a>,
    },
    WindowCloses {
        window: u32,
        totals: &'a Totals<'a>,
    },
    /// A bucket of the timeline is over.
    Bucket {
        totals: &'a Totals<'a>,
    },
    /// A window of the load balance is over.
    LoadWindow {
        totals: &'a Totals<'a>,
    },
}

/// One step of a node, or of the coordinator within a client.
#[derive(Clone, Copy, Debug)]
pub struct NodeStep<'a> {
    /// The node after the step.
    pub here: Inspected<'a>,
    pub input: &'a Input,
    pub outputs: &'a [Output],
    pub local: &'a [LocalMessage],
    /// The rings that follow from its view after the step.
    pub placement: &'a Rc<Placement>,
    pub changes: &'a ChangeLog,
    pub(crate) geography: &'a Geography,
    /// With today's number of copies.
    pub(crate) protocol: &'a Config,
    /// Whether storage takes no time.
    pub is_instant: bool,
    pub nodes: Inspector<'a>,
}

/// A decision of a client about a further request, or its result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resend {
    /// It retries after this backoff.
    Retry {
        after: Span,
    },
    Hedge,
    /// The response to a hedge is the result of the get.
    HedgeWon,
    /// The budget has no token for a retry or a hedge.
    Denied,
}

/// The final state of a run.
#[derive(Clone, Copy, Debug)]
pub struct Ending<'a> {
    pub nodes: Inspector<'a>,
    /// Whether each node is running.
    pub up: &'a [bool],
    /// The placement of the view with the most changes; `None` if no node is a member.
    pub placement: Option<&'a Placement>,
    pub network: &'a network::Totals,
    /// Messages that have arrived, other than those of a node to itself.
    pub arrived: u64,
    /// Messages in flight.
    pub under_way: u64,
    pub unfinished: &'a [UnfinishedOperation],
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header {
    pub from: Endpoint,
    pub to: Endpoint,
    /// The operation or exchange that it belongs to.
    pub op: OpId,
    /// The attempt of the client.
    pub attempt: u16,
    pub leg: Leg,
    /// Counts the messages of a run from 0, so that a sent one is found again when it arrives. The second copy of one
    /// that a link doubles has the next number.
    pub number: u32,
}

/// The reception of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reception {
    /// The receiver handles it.
    Taken,
    /// A cut has dropped it in flight.
    Stopped,
    /// The receiver has crashed.
    ReceiverDown,
    /// The receiver is paused, and handles it later.
    ReceiverPaused,
}

/// Running totals at one instant.
#[derive(Clone, Copy, Debug)]
pub struct Totals<'a> {
    /// Indexed by node.
    pub nodes: &'a [Stats],
    pub network: &'a network::Totals,
    /// How long each bandwidth limit has been used.
    pub links: &'a [Span],
    /// Distinct views of the membership among running members, and the share of pairs of them that agree.
    pub agreement: f64,
}

pub trait Observer {
    /// The observations that it needs.
    fn interest(&self) -> Interest;
    /// Whether its interest in operations includes [`Observation::FirstValue`], for which all initial values are made.
    fn wants_first_values(&self) -> bool {
        true
    }
    fn observe(&mut self, now: SimTime, observation: &Observation<'_>);
}
