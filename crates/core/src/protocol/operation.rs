//! Ids of requests and writes, and outcomes of operations.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::OpId;
use crate::version::WriteId;

/// A request in progress at a node: generation in the high half, slot in the low half. Generations are never reused,
/// even after a crash, so a late answer cannot match another request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId(pub u64);

impl RequestId {
    /// The placeholder id for messages that belong to no request.
    pub const NONE: RequestId = RequestId(u64::MAX);
}

/// The outcome of an operation, as its client observes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    /// Enough replicas answered.
    Ok,
    /// Too few replicas answered in time. A write may have taken effect.
    Timeout,
    /// Too few replicas were reachable. No message was sent.
    TooFewReplicas,
    /// No node was found that may coordinate the operation.
    NoCoordinator,
    /// A write was refused because it would have created siblings, or a read failed because replicas returned errors.
    Refused,
}

impl Outcome {
    /// The name of this outcome in scenario files and results.
    pub const fn word(self) -> &'static str {
        match self {
            Outcome::Ok => "ok",
            Outcome::Timeout => "timeout",
            Outcome::TooFewReplicas => "too_few_replicas",
            Outcome::NoCoordinator => "no_coordinator",
            Outcome::Refused => "refused",
        }
    }
}

/// Builds the id of a write from the client's operation and the number of its attempt.
pub(crate) fn write_id(op: OpId, attempt: u16) -> WriteId {
    assert!(
        op.session().0 < 1 << 22 && attempt < 1 << 8,
        "a write id has room for 4 million sessions and 256 attempts"
    );
    WriteId(op.0 & !(0xff << 54) | u64::from(attempt) << 54)
}

/// Extracts the client's operation from a write id. All attempts of an operation give the same result.
pub fn operation_of(write: WriteId) -> OpId {
    OpId(write.0 & !(0xff << 54))
}

/// Returns the id that a history gives a write: that of its first attempt. An operation may take effect only once,
/// however often it is sent or coordinated.
pub fn logical_write(write: WriteId) -> WriteId {
    WriteId(operation_of(write).0)
}

/// Extracts the number of the client's attempt from a write id.
pub(crate) fn attempt_of(write: WriteId) -> u16 {
    (write.0 >> 54 & 0xff) as u16
}
