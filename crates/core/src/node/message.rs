//! The messages between nodes and clients, as plain values.
//!
//! A message takes at most 40 bytes of memory, because versions are shared handles and batches are boxed. Its size on
//! the wire is that of a real message with the same content, and is computed on demand.

#![expect(missing_docs, reason = "a field is named after what it holds")]

use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::node::anti_entropy::{ExchangeMessage, ReconciliationMessage};
use crate::node::members::gossip::{DIGEST_BYTES, GossipMessage};
use crate::node::transfer::TransferMessage;
use crate::protocol::config::{Config, QuorumSettingsId};
use crate::protocol::operation::{Outcome, RequestId};
use crate::ring::View;
use crate::version::{Siblings, Value, Version};

/// A client's write.
#[derive(Clone, Debug)]
pub struct Put {
    /// The new value; [`Value::Tombstone`] deletes.
    pub value: Value,
    /// The size of the value in bytes.
    pub size: u32,
    /// The versions that the client had read, which this write supersedes (the context of Dynamo §4.4).
    pub context: Siblings,
    /// The time on the client's clock, in nanoseconds. It is used if clients assign the timestamps.
    pub client_stamp: u64,
    /// The node that answered the preceding read fastest, if the client knows one.
    pub preferred: Option<NodeId>,
}

/// Whether a read asks a replica for its full versions or for a digest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadPart {
    Data,
    /// A hash of the versions. The simulated answer carries the versions, but the coordinator may only compare them.
    Digest,
    /// The full versions, in the second round that follows a digest mismatch.
    DataAfterMismatch,
}

/// One recipient of a relayed write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RelayedCopy {
    pub node: NodeId,
    pub vnode: u8,
    /// If the recipient is a stand-in, the owner that it stands in for.
    pub owner: Option<NodeId>,
    pub durable: bool,
}

/// A write for several nodes of one region, sent through one of them. Each node acknowledges directly to the
/// coordinator.
#[derive(Clone, Debug)]
pub struct RelayedWrite {
    pub coordinator: NodeId,
    pub request: RequestId,
    pub key: KeyId,
    pub version: Version,
    /// The recipients: the receiver of this message, and the nodes to which it must forward the write.
    pub recipients: Vec<RelayedCopy>,
    pub deadline: SimTime,
}

/// A message between two nodes, or between a client and a node. A `request` is numbered by its coordinator, and a
/// `batch` of hints by its sender. `vnode` numbers, from 0, the replicas of one request that are on the same node.
/// A replica does not begin a read or a write after its `deadline`.
#[derive(Clone, Debug)]
pub enum Message {
    /// A client asks a node to coordinate a read.
    Get { key: KeyId, profile: QuorumSettingsId },
    /// A client asks a node to coordinate a write, or a node forwards that request to another node.
    Put {
        key: KeyId,
        profile: QuorumSettingsId,
        /// The id of the request at the forwarding node, or `RequestId::NONE` if a client sent the message.
        forwarded: RequestId,
        /// Whether another node may be coordinating this put already. If so, no failure may be reported as definite.
        again: bool,
        put: Rc<Put>,
    },
    /// A node that has a put to forward asks whether the receiver is available as its coordinator.
    Poll { request: RequestId, key: KeyId },
    /// The answer to a `Poll`: the sender is available as a coordinator. If it is busy, `busy_queue` is the length of
    /// its queue.
    PollAck { request: RequestId, busy_queue: Option<u32> },
    /// The receiver of a forwarded put reports whether it coordinates the put.
    ForwardAck {
        request: RequestId,
        /// The reason, if the put is refused. The forwarding node replies to the client, because it knows whether
        /// another node may be coordinating the put.
        refused: Option<Outcome>,
    },
    /// The reply to a client's get. `fastest` is the replica that answered first.
    GetReply { outcome: Outcome, fastest: NodeId, siblings: Siblings },
    /// The reply to a client's put. The client can use the written version as the context of its next put.
    PutReply { outcome: Outcome, version: Option<Version> },
    /// A coordinator reads from one replica. `as_owner` says whether the coordinator considers the replica an owner of
    /// the key, as opposed to a stand-in.
    Read { request: RequestId, vnode: u8, key: KeyId, as_owner: bool, part: ReadPart, deadline: SimTime },
    /// A replica answers a read with its versions and its load. `siblings` is `None` if the replica's disk failed or
    /// its queue was full.
    ReadReply {
        request: RequestId,
        vnode: u8,
        siblings: Option<Siblings>,
        part: ReadPart,
        queue_length: u32,
        service: Span,
    },
    /// A coordinator asks one replica to store a version.
    Write {
        request: RequestId,
        vnode: u8,
        key: KeyId,
        /// The hint of Dynamo §4.6: the owner that this copy is meant for, if the receiver is a stand-in.
        owner: Option<NodeId>,
        /// Whether the receiver must bypass its write buffer and write to disk (Dynamo §6.1).
        durable: bool,
        version: Version,
        deadline: SimTime,
    },
    /// A write on its way to the node that relays it in a remote region, or from that node to another replica.
    Relay(Box<RelayedWrite>),
    /// A coordinator has found these tombstones at all owners, so the receiver begins the grace period for reaping
    /// them.
    Reap { key: KeyId, tombstones: Box<Siblings> },
    /// The enclosed message met a refused connection, because the receiving process has crashed.
    Refused(Box<Message>),
    /// The connection on which a client awaits a response has closed, because the process has crashed.
    Closed,
    /// The sender announces that it is shutting down. `life` is its incarnation number.
    ShuttingDown { life: u32 },
    /// A replica answers a write. `stored` is false if the replica's disk failed or its queue was full.
    WriteAck { request: RequestId, vnode: u8, stored: bool },
    /// A former owner answers a read or a write for a range that it has given up. `view` lets the coordinator find the
    /// new owners. The former owner still stores a write, and hands it over later.
    NotOwner { request: RequestId, vnode: u8, of_write: bool, view: Box<View> },
    /// Read repair sends a stale replica, or the stand-in for `owner`, the versions that it lacks. If there are
    /// `several`, `version` is the first of them. Only a blocking repair is acknowledged.
    Repair { request: RequestId, key: KeyId, owner: Option<NodeId>, version: Version, several: Option<Box<Siblings>> },
    /// A replica acknowledges a repair. `version` adds no size on the wire, since an id in the header would be enough.
    RepairAck { request: RequestId, version: Version },
    /// Hinted handoff delivers one batch of hints to their owner.
    Hints { batch: u32, hints: Box<Vec<(KeyId, Version)>> },
    /// Offers a current owner a batch of hints whose original owner has left the ring. Only keys and clocks are on the
    /// wire, without values.
    HintsOffer { batch: u32, hints: Box<Vec<(KeyId, Version)>> },
    /// The answer to a `HintsOffer`: the indices in the batch of the hints that the sender lacks.
    HintsWanted { batch: u32, wanted: Box<Vec<u32>> },
    /// The owner acknowledges that it has stored a batch of hints.
    HintsAck { batch: u32 },
    /// A node that has restarted asks a peer for the hints kept for it. `call` numbers these requests.
    HintsCall { call: u32 },
    /// The answer to a `HintsCall`: the sender has no more hints for the restarted node.
    NoHints { call: u32 },
    /// A message of an anti-entropy exchange, which compares Merkle trees (Dynamo §4.7).
    Exchange(Box<ExchangeMessage>),
    /// A message of the transfer of ranges to new owners (Dynamo §4.9).
    Transfer(Box<TransferMessage>),
    /// A gossip message about membership (Dynamo §4.8).
    Gossip(Box<GossipMessage>),
    /// The sender announces that it serves requests. The receiver announces itself in return, unless `answers` marks
    /// this message as such a response.
    Announcement { answers: bool },
    /// The failure detector checks whether the receiver is alive.
    Probe { sent_at: SimTime },
    /// The answer to a `Probe`: the sender is alive.
    ProbeAck,
    /// A keep-alive: a batch that the receiver has sent or is waiting for is delayed by storage or a throttle. `batch`
    /// is the id of its background operation.
    InProgress { batch: OpId },
    /// A heartbeat for the phi accrual failure detector. `life` is the sender's incarnation number.
    Heartbeat { life: u32 },
    /// Gossips the latest heartbeat counter that the sender knows for each node. `answers` marks the last message of an
    /// exchange, in which the counters that were not requested are 0.
    Counters { counters: Rc<[u64]>, answers: bool },
    /// The response to the `Counters` that opened an exchange, which are repeated in `digest`. Only the entries that
    /// differ are on the wire: a higher counter is an update, and a lower one a request for an update.
    CountersAck { digest: Rc<[u64]>, counters: Rc<[u64]> },
    /// A message with which a user's policy finds the differing keys of an anti-entropy exchange.
    Reconciliation(Box<ReconciliationMessage>),
}

/// Bytes of headers that every message carries: addresses, ids, lengths.
pub(crate) const HEADER_BYTES: u64 = 48;
/// Bytes of a key on the wire.
pub(crate) const KEY_BYTES: u64 = 16;
/// Bytes of the hash that answers a digest read: an MD5.
const READ_DIGEST_BYTES: u64 = 16;
/// Bytes of the address of a node.
const ADDRESS_BYTES: u64 = 6;
/// Bytes of a gossiped heartbeat counter, with the address of its node.
const COUNTER_BYTES: u64 = ADDRESS_BYTES + 8;

/// Returns the size on the wire of a version without its value, as a context carries it.
#[inline]
fn clock_bytes(version: &Version) -> u64 {
    version.wire_bytes() - u64::from(version.size())
}

/// Returns the size on the wire of all of a key's versions, in bytes.
#[inline(always)]
pub(crate) fn siblings_bytes(siblings: &Siblings) -> u64 {
    match siblings.versions() {
        [only] => only.wire_bytes(),
        many => many.iter().map(Version::wire_bytes).sum(),
    }
}

impl Message {
    /// The deadline of a message that carries none.
    pub(crate) const NO_DEADLINE: SimTime = SimTime(u64::MAX);

    #[inline(always)]
    pub(crate) fn deadline(&self) -> SimTime {
        match self {
            Message::Read { deadline, .. } | Message::Write { deadline, .. } => *deadline,
            Message::Relay(relay) => relay.deadline,
            _ => Message::NO_DEADLINE,
        }
    }

    /// Returns whether a replica drops this message at `now`, after it has been queued since `queued_at`.
    pub(crate) fn has_expired(&self, config: &Config, queued_at: SimTime, now: SimTime) -> bool {
        now > self.deadline() || self.expires_after(config).is_some_and(|limit| now.since(queued_at) > limit)
    }

    /// Returns the versions of a read repair. Other messages have none.
    pub fn repaired(&self) -> &[Version] {
        match self {
            Message::Repair { several: Some(versions), .. } => versions,
            Message::Repair { version, .. } => std::slice::from_ref(version),
            _ => &[],
        }
    }

    /// Returns whether the message comes from the host of a crashed process.
    pub(crate) fn is_sent_by_host(&self) -> bool {
        matches!(self, Message::Refused(_) | Message::Closed)
    }

    /// How long this message may wait in a replica's queue before it is dropped. `None` if it never expires.
    pub(crate) fn expires_after(&self, config: &Config) -> Option<Span> {
        match self {
            _ if config.storage.queue.expires_at_timeout => self.timeout(config),
            Message::Read { .. } | Message::Write { .. } | Message::Relay(_) | Message::Repair { .. } => {
                config.storage.queue.expire_after
            }
            _ => None,
        }
    }

    /// Returns the timeout of a request to a replica. Returns `None` for other messages.
    pub(crate) fn timeout(&self, config: &Config) -> Option<Span> {
        match self {
            Message::Read { .. } => config.profiles[0].timeout,
            Message::Write { .. } | Message::Relay(_) | Message::Repair { .. } => config.profiles[0].put_timeout,
            _ => None,
        }
    }

    /// Returns the vnode that a replica request is addressed to, or that an answer comes from. Returns 0 for other
    /// messages.
    pub(crate) fn vnode(&self) -> u8 {
        match self {
            Message::Read { vnode, .. }
            | Message::ReadReply { vnode, .. }
            | Message::Write { vnode, .. }
            | Message::WriteAck { vnode, .. }
            | Message::NotOwner { vnode, .. } => *vnode,
            Message::Refused(request) => request.vnode(),
            _ => 0,
        }
    }

    /// Moves the message out and leaves a placeholder, which is cheaper than moving the event that contains it.
    #[inline]
    pub fn take(&mut self) -> Message {
        std::mem::replace(self, Message::ProbeAck)
    }

    /// Returns whether the message belongs to the second round of a read, or to a poll. Its operation then uses the
    /// same kind of network hop twice, so the message needs a separate draw for its delay.
    #[inline(always)]
    pub(crate) fn is_second_round(&self) -> bool {
        matches!(
            self,
            Message::Read { part: ReadPart::DataAfterMismatch, .. }
                | Message::ReadReply { part: ReadPart::DataAfterMismatch, .. }
                | Message::Poll { .. }
                | Message::PollAck { .. }
        )
    }

    /// Returns the size of the message on the wire, in bytes, including the header.
    #[inline(always)]
    pub fn bytes(&self) -> u64 {
        HEADER_BYTES
            + match self {
                Message::Get { .. } | Message::Read { .. } | Message::Reap { .. } => KEY_BYTES,
                Message::Put { put, .. } => {
                    KEY_BYTES + u64::from(put.size) + put.context.iter().map(clock_bytes).sum::<u64>()
                }
                Message::GetReply { siblings, .. } => siblings_bytes(siblings),
                Message::PutReply { version, .. } => version.as_ref().map_or(0, clock_bytes),
                Message::ReadReply { siblings: Some(_), part: ReadPart::Digest, .. } => READ_DIGEST_BYTES,
                Message::Relay(relay) => {
                    KEY_BYTES + relay.version.wire_bytes() + ADDRESS_BYTES * relay.recipients.len() as u64
                }
                Message::ReadReply { siblings, .. } => siblings.as_ref().map_or(0, siblings_bytes),
                Message::Repair { several: Some(versions), .. } => KEY_BYTES + siblings_bytes(versions),
                Message::Write { version, .. } | Message::Repair { version, .. } => KEY_BYTES + version.wire_bytes(),
                Message::HintsOffer { hints, .. } => {
                    hints.iter().map(|(_, version)| KEY_BYTES + clock_bytes(version)).sum()
                }
                Message::HintsWanted { wanted, .. } => 4 * wanted.len() as u64,
                Message::Hints { hints, .. } => hints.iter().map(|(_, version)| KEY_BYTES + version.wire_bytes()).sum(),
                Message::NotOwner { .. } => DIGEST_BYTES,
                Message::Exchange(exchange) => exchange.bytes(),
                Message::Reconciliation(message) => message.bytes(),
                Message::Transfer(transfer) => transfer.bytes(),
                Message::Gossip(gossip) => gossip.bytes(),
                Message::Counters { counters, answers: false } => COUNTER_BYTES * counters.len() as u64,
                Message::Counters { counters, answers: true } => {
                    COUNTER_BYTES * counters.iter().filter(|&&counter| counter != 0).count() as u64
                }
                Message::CountersAck { digest, counters } => {
                    COUNTER_BYTES * digest.iter().zip(counters.iter()).filter(|(old, new)| old != new).count() as u64
                }
                Message::ForwardAck { .. }
                | Message::Poll { .. }
                | Message::PollAck { .. }
                | Message::Announcement { .. }
                | Message::WriteAck { .. }
                | Message::RepairAck { .. }
                | Message::HintsAck { .. }
                | Message::HintsCall { .. }
                | Message::NoHints { .. }
                | Message::Probe { .. }
                | Message::ProbeAck
                | Message::InProgress { .. }
                | Message::Refused(_)
                | Message::Closed
                | Message::ShuttingDown { .. }
                | Message::Heartbeat { .. } => 0,
            }
    }
}

const _: () = assert!(size_of::<Message>() <= 40, "a message fits an event of 72 bytes");
