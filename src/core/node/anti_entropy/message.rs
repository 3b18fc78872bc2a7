//! The messages of a conversation between two nodes that compare ranges.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{KeyId, SegmentId};
use crate::node::message::{KEY_BYTES, siblings_bytes};
use crate::store::merkle::LeafEntry;
use crate::version::Siblings;

/// Bytes of a hash on the wire.
pub(super) const HASH_BYTES: u64 = 8;
/// Bytes of a range's or tree node's number on the wire.
pub(super) const NUMBER_BYTES: u64 = 4;

/// The root of one range, which is named by the segment that ends it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RangeRoot {
    pub range: SegmentId,
    /// How many segments it has, so that two rings which cut differently are noticed.
    pub segments: u32,
    pub root: u64,
    /// Whether it is part of a repair, which must not leave the range to another conversation.
    pub is_ordered: bool,
}

/// Nodes of one range's tree that differ, with the sender's hashes of their children, two for each.
#[derive(Clone, Debug)]
pub struct Branches {
    pub range: SegmentId,
    pub nodes: Vec<u32>,
    pub hashes: Vec<u64>,
}

/// The sender's keys in one differing leaf with their hashes, by key.
#[derive(Clone, Debug)]
pub struct LeafKeys {
    pub range: SegmentId,
    pub leaf: u32,
    pub entries: Vec<LeafEntry>,
}

/// A message of a conversation. `step` is its place in the alternating descent.
#[derive(Clone, Debug)]
pub enum ExchangeMessage {
    /// Opens: the roots of all shared ranges.
    Roots(Vec<RangeRoot>),
    /// These nodes of one level differ, here are my hashes of their children.
    Children { step: u32, level: u32, branches: Vec<Branches> },
    /// These leaves differ, here are my keys in them.
    Leaves { step: u32, leaves: Vec<LeafKeys> },
    /// A batch of keys with the versions that you lack. Its number is its sender's.
    Keys { batch: u32, items: Vec<(KeyId, Siblings)> },
    /// The batch is stored.
    Taken { batch: u32 },
    /// You have all that I could send; now send me these, and what else you saw that I lack.
    Want(Vec<KeyId>),
    /// The end of the conversation.
    Done,
}

impl ExchangeMessage {
    /// Bytes on the wire.
    pub fn bytes(&self) -> u64 {
        let sum = |count: usize| count as u64;
        match self {
            ExchangeMessage::Roots(roots) => sum(roots.len()) * (NUMBER_BYTES + HASH_BYTES),
            ExchangeMessage::Children { branches, .. } => branches
                .iter()
                .map(|b| NUMBER_BYTES + NUMBER_BYTES * sum(b.nodes.len()) + HASH_BYTES * sum(b.hashes.len()))
                .sum(),
            ExchangeMessage::Leaves { leaves, .. } => {
                leaves.iter().map(|l| 2 * NUMBER_BYTES + (KEY_BYTES + HASH_BYTES) * sum(l.entries.len())).sum()
            }
            ExchangeMessage::Keys { items, .. } => items.iter().map(|(_, siblings)| item_bytes(siblings)).sum(),
            ExchangeMessage::Want(keys) => KEY_BYTES * sum(keys.len()),
            ExchangeMessage::Taken { .. } => NUMBER_BYTES,
            ExchangeMessage::Done => 0,
        }
    }
}

/// Bytes of a key with these versions on the wire.
pub(super) fn item_bytes(siblings: &Siblings) -> u64 {
    KEY_BYTES + siblings_bytes(siblings)
}
