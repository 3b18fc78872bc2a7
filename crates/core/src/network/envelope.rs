//! Message metadata passed to the network, and the delivery outcomes that it returns.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{Endpoint, GroupId};
use crate::kernel::time::SimTime;

use super::leg::Leg;

/// The metadata of a message. The network never sees the payload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Envelope {
    pub from: Endpoint,
    pub to: Endpoint,
    /// The group of the client, if one endpoint is a client; otherwise ignored.
    pub group: GroupId,
    pub leg: Leg,
    /// The operation or exchange ID, part of the key for the message's random samples.
    pub op: u64,
    /// The replica at one end of the leg, also part of the key.
    pub replica: u32,
    /// The client's attempt number, also part of the key.
    pub attempt: u16,
    pub bytes: u64,
}

/// The outcome of sending a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageFate {
    /// The message arrives at this time, unless a partition starts first: see [`super::Network::passes_at_delivery`].
    Deliver(SimTime),
    /// The message is duplicated. The times are those of the original and the duplicate, either of which may be
    /// earlier.
    Twice(SimTime, SimTime),
    /// The message never arrives.
    Lost(DropReason),
}

impl MessageFate {
    /// Returns the arrival time of the last copy, or time zero if the message is lost.
    pub(super) fn latest_arrival(self) -> SimTime {
        match self {
            MessageFate::Deliver(arrival) => arrival,
            MessageFate::Twice(first, second) => first.max(second),
            MessageFate::Lost(_) => SimTime::ZERO,
        }
    }
}

/// Why a message is lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DropReason {
    /// Random loss on a link.
    Chance,
    Cut,
    /// Dropped by a script. The network itself never uses this reason.
    Script,
}
