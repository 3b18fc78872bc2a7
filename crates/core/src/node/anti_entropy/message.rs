//! The messages of an anti-entropy exchange, and their sizes on the wire.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use crate::kernel::ids::{KeyId, SegmentId};
use crate::node::message::{KEY_BYTES, Message, siblings_bytes};
use crate::store::merkle::LeafEntry;
use crate::version::Siblings;

/// Bytes of a hash on the wire.
pub(super) const HASH_BYTES: u64 = 8;
/// Bytes of a range's or tree node's number on the wire.
pub(super) const INDEX_BYTES: u64 = 4;

/// The Merkle root of one range. The range is identified by its last segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RangeRoot {
    pub range: SegmentId,
    /// The number of segments in the range, which lets the receiver detect that its own ring has different bounds.
    pub segments: u32,
    pub root: u64,
    /// Whether the comparison is part of a full repair, which must not skip a range that another exchange is
    /// synchronising.
    pub is_full_repair: bool,
}

/// The differing nodes of one range's Merkle tree, with the sender's hashes of the two children of each node.
#[derive(Clone, Debug)]
pub struct Branches {
    pub range: SegmentId,
    pub nodes: Vec<u32>,
    pub hashes: Vec<u64>,
}

/// The sender's keys in one differing leaf, with their hashes, sorted by key.
#[derive(Clone, Debug)]
pub struct LeafKeys {
    pub range: SegmentId,
    pub leaf: u32,
    pub entries: Vec<LeafEntry>,
}

/// A message of an anti-entropy exchange. `step` numbers the messages with which the two nodes take turns to descend
/// their Merkle trees.
#[derive(Clone, Debug)]
pub enum ExchangeMessage {
    /// Opens the exchange with the Merkle roots of the ranges to compare.
    Roots(Vec<RangeRoot>),
    /// Lists the tree nodes of one level that differ, with the sender's hashes of their children.
    Children { step: u32, level: u32, branches: Vec<Branches> },
    /// Lists the leaves that differ, with the sender's keys in each leaf.
    Leaves { step: u32, leaves: Vec<LeafKeys> },
    /// Carries a batch of keys with the versions that the receiver may lack. Each sender numbers its own batches.
    Keys { batch: u32, items: Vec<(KeyId, Siblings)> },
    /// Acknowledges that a batch of keys has been stored.
    Taken { batch: u32 },
    /// Ends the sender's turn, and requests these keys and any other versions that the receiver has found the sender to
    /// lack.
    Want(Vec<KeyId>),
    /// Ends the exchange.
    Done,
}

impl ExchangeMessage {
    /// The size of the message's payload on the wire, in bytes.
    pub fn bytes(&self) -> u64 {
        let as_u64 = |count: usize| count as u64;
        match self {
            ExchangeMessage::Roots(roots) => as_u64(roots.len()) * (INDEX_BYTES + HASH_BYTES),
            ExchangeMessage::Children { branches, .. } => branches
                .iter()
                .map(|branch| {
                    INDEX_BYTES + INDEX_BYTES * as_u64(branch.nodes.len()) + HASH_BYTES * as_u64(branch.hashes.len())
                })
                .sum(),
            ExchangeMessage::Leaves { leaves, .. } => {
                leaves.iter().map(|leaf| 2 * INDEX_BYTES + (KEY_BYTES + HASH_BYTES) * as_u64(leaf.entries.len())).sum()
            }
            ExchangeMessage::Keys { items, .. } => items.iter().map(|(_, siblings)| item_bytes(siblings)).sum(),
            ExchangeMessage::Want(keys) => KEY_BYTES * as_u64(keys.len()),
            ExchangeMessage::Taken { .. } => INDEX_BYTES,
            ExchangeMessage::Done => 0,
        }
    }
}

impl From<ExchangeMessage> for Message {
    fn from(message: ExchangeMessage) -> Message {
        Message::Exchange(Box::new(message))
    }
}

/// The bounds of a range, which mean the same in every view of the ring.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct RangeBounds {
    /// The last segment, which identifies the range.
    pub last: SegmentId,
    pub segments: u32,
}

/// A message with which two nodes find their differing keys under a reconciliation policy. The transfer then uses
/// [`ExchangeMessage`].
#[derive(Clone, Debug)]
pub enum ReconciliationMessage {
    /// Opens the exchange with the ranges to compare.
    Offer {
        ranges: Vec<RangeBounds>,
        is_repair: bool,
    },
    /// Lists the offered ranges that the sender shares, and is not synchronising with another node.
    Accept(Vec<RangeBounds>),
    Policy(PolicyMessage),
}

/// A policy's message, with what the simulator adds to it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PolicyMessage {
    pub step: u32,
    pub payload: Vec<u8>,
    /// The keys that the sender's policy requested in this turn.
    pub wanted: Vec<KeyId>,
    /// In the first message, the ranges to compare.
    pub ranges: Vec<RangeBounds>,
    /// The number of accepted ranges that `ranges` omits, because another exchange has claimed them meanwhile. Only
    /// those are on the wire.
    pub withdrawn: u64,
    /// Whether the sender has keys to send after the comparison.
    pub has_keys: bool,
}

impl ReconciliationMessage {
    /// The size of the message on the wire without its header, in bytes.
    pub fn bytes(&self) -> u64 {
        match self {
            ReconciliationMessage::Offer { ranges, .. } | ReconciliationMessage::Accept(ranges) => {
                INDEX_BYTES * ranges.len() as u64
            }
            ReconciliationMessage::Policy(PolicyMessage { payload, wanted, withdrawn, .. }) => {
                payload.len() as u64 + KEY_BYTES * wanted.len() as u64 + INDEX_BYTES * withdrawn
            }
        }
    }
}

impl From<ReconciliationMessage> for Message {
    fn from(message: ReconciliationMessage) -> Message {
        Message::Reconciliation(Box::new(message))
    }
}

/// Bytes of a key with these versions on the wire.
pub(super) fn item_bytes(siblings: &Siblings) -> u64 {
    KEY_BYTES + siblings_bytes(siblings)
}
