//! The events of the agenda, and their representation in the digest. They are small, since a million of them may be
//! pending.

use crate::cluster::observation::Header;
use crate::kernel::ids::{GroupId, NodeId, OpId, SessionId};
use crate::kernel::time::SimTime;
use crate::node::message::Message;
use crate::node::outputs::{Timer, Wake};

/// An event.
#[derive(Debug)]
pub(super) enum Event {
    Deliver(Delivery),
    /// Work that a node has scheduled; void if the process has crashed since.
    Wake {
        node: NodeId,
        life: u32,
        wake: Wake,
    },
    /// The next arrival of an open group or a trace.
    Arrival(GroupId),
    /// A closed session begins its next operation.
    Session(SessionId),
    /// The read of a `write_then_read`, by the index of the operation.
    ReadBack(u32),
    /// A client learns that no node accepts the connection for this attempt.
    NoCoordinator(OpId, u16),
    /// A step of the script; `round` counts its repetitions.
    Step {
        step: u32,
        round: u32,
    },
    FaultEnds {
        fault: u32,
    },
    Measure(Measure),
}

/// An event for observers alone. It does not count, so that the run is the same without observers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Measure {
    WindowOpens(u32),
    WindowCloses(u32),
    /// A bucket of the timeline is over.
    Bucket,
    /// A window of the load balance is over.
    LoadWindow,
}

/// A message in flight.
#[derive(Debug)]
pub(super) struct Delivery {
    pub header: Header,
    pub sent_at: SimTime,
    pub message: Message,
}

const _: () = assert!(size_of::<Event>() <= 72, "an event fits 72 bytes");

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RunTimer {
    /// Of a request at a node.
    Node(NodeId, Timer),
    /// Of a client: the operation and its attempt.
    Client(OpId, u16),
}

/// The code of a node's timeout in the digest.
pub(super) fn timer_code(timer: Timer) -> u64 {
    match timer {
        Timer::Peer(_) => 0,
        Timer::Deadline(_) => 1,
        Timer::Late(_) => 2,
    }
}

/// The code of a node's scheduled work in the digest.
pub(super) fn wake_code(wake: Wake) -> u64 {
    match wake {
        Wake::Storage(slot) => u64::from(slot),
        Wake::Flush => 1 << 32,
        Wake::BufferWriter => 2 << 32,
        Wake::Gossip => 3 << 32,
        Wake::AntiEntropy => 4 << 32,
        Wake::HintScan => 5 << 32,
        Wake::HintBatch => 6 << 32,
        Wake::HintRetry(batch) => 7 << 32 | u64::from(batch),
        Wake::Probe => 8 << 32,
        Wake::Heartbeat => 9 << 32,
        Wake::Transfer => 10 << 32,
        Wake::TransferBatch(number) => 11 << 32 | u64::from(number),
        Wake::Exchange(number) => 12 << 32 | u64::from(number),
        Wake::Admission => 13 << 32,
        Wake::Reap => 14 << 32,
        Wake::Recovery => 15 << 32,
        Wake::Late(request) => 16 << 32 ^ request.0,
        Wake::Progress => 17 << 32,
    }
}

/// The hash of a message's contents for the digest.
#[inline(always)]
pub(super) fn content_hash(message: &Message) -> u64 {
    match message {
        Message::Write { version, .. } | Message::Repair { version, .. } => version.hash(),
        Message::ReadReply { siblings: Some(siblings), .. } | Message::GetReply { siblings, .. } => siblings.hash(),
        Message::PutReply { version: Some(version), .. } => version.hash(),
        _ => 0,
    }
}
