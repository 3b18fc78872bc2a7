//! The messages of a range transfer.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::node::Context;
use crate::node::message::{KEY_BYTES, Message, siblings_bytes};
use crate::protocol::node_event::NodeEvent;
use crate::store::merkle::entry_hash;
use crate::version::Siblings;
use crate::version::siblings::versions_hash;

/// A message of the range transfer protocol. The field `to` identifies the target ring: the set of membership changes
/// that will be in force after the transfer.
#[derive(Clone, Debug)]
pub enum TransferMessage {
    /// A source offers to stream these segments. Each segment's flag is whether the source loses ownership of it.
    Offer { to: u128, segments: Vec<(SegmentId, bool)> },
    /// A pending replica asks a source to stream these segments. The number `request` lets the source recognise a
    /// repeated confirmation.
    Confirm { to: u128, request: u32, segments: Vec<SegmentId> },
    /// A source reports that it is still streaming these segments, so that the receiver does not replace it.
    OnTheWay { to: u128, segments: Vec<SegmentId> },
    /// Keys with all their versions. The segments in `done` are complete with this batch.
    Batch { to: u128, stream: u32, index: u32, keys: Vec<(KeyId, Siblings)>, done: Vec<SegmentId> },
    /// The receiver has stored batch `index` of `stream`.
    Ack { stream: u32, index: u32 },
    /// A message that hands over data that its holder no longer owns.
    Leftover(LeftoverMessage),
}

/// A message by which a node hands over keys of a segment that it does not own. `round` matches replies to the list of
/// keys that they answer.
#[derive(Clone, Debug)]
pub enum LeftoverMessage {
    /// The holder lists its leftover keys to an owner, each with the hash of its versions.
    Show { segment: SegmentId, round: u32, keys: Vec<(KeyId, u64)> },
    /// An owner requests the listed keys that it lacks or whose hashes differ. An empty list confirms that the owner
    /// needs nothing more.
    Want { segment: SegmentId, round: u32, keys: Vec<KeyId> },
    /// The holder sends the keys that the owner requested, with all their versions.
    Give { segment: SegmentId, round: u32, keys: Vec<(KeyId, Siblings)> },
}

/// Returns the size on the wire of these keys and their versions, in bytes.
pub(super) fn keys_bytes(keys: &[(KeyId, Siblings)]) -> u64 {
    keys.iter().map(|(_, siblings)| KEY_BYTES + siblings_bytes(siblings)).sum()
}

impl TransferMessage {
    /// Returns the size of the message on the wire, in bytes.
    pub fn bytes(&self) -> u64 {
        match self {
            TransferMessage::Offer { segments, .. } => 16 + 5 * segments.len() as u64,
            TransferMessage::Confirm { segments, .. } | TransferMessage::OnTheWay { segments, .. } => {
                16 + 4 * segments.len() as u64
            }
            TransferMessage::Batch { keys, done, .. } => 24 + 4 * done.len() as u64 + keys_bytes(keys),
            TransferMessage::Ack { .. } => 8,
            TransferMessage::Leftover(LeftoverMessage::Show { keys, .. }) => 8 + (KEY_BYTES + 8) * keys.len() as u64,
            TransferMessage::Leftover(LeftoverMessage::Want { keys, .. }) => 8 + KEY_BYTES * keys.len() as u64,
            TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) => 8 + keys_bytes(keys),
        }
    }
}

/// Sends a transfer message under a new background operation id.
pub(super) fn send(cx: &mut Context, to: NodeId, message: TransferMessage) {
    let op = cx.next_background_op();
    send_with_id(cx, (op, 0), to, message);
}

/// Sends a transfer message under the given operation id and attempt, so that a retransmission can keep its id.
pub(super) fn send_with_id(cx: &mut Context, (op, attempt): (OpId, u16), to: NodeId, message: TransferMessage) {
    match &message {
        TransferMessage::Batch { keys, .. } => cx.out.record_change(|| {
            let hash = |(key, siblings): &(KeyId, Siblings)| (*key, entry_hash(*key, versions_hash(siblings)));
            NodeEvent::HandingOver { keys: keys.iter().map(hash).collect() }
        }),
        TransferMessage::Leftover(LeftoverMessage::Show { keys, .. }) => {
            cx.out.record_change(|| NodeEvent::HandingOver { keys: keys.clone() })
        }
        _ => {}
    }
    cx.out.send(Endpoint::node(to), op, attempt, Message::Transfer(Box::new(message)));
}

/// Sends a reply under the operation id `op` of the message that it answers.
pub(super) fn reply(cx: &mut Context, to: NodeId, op: OpId, message: TransferMessage) {
    cx.out.send_to_node(to, op, Message::Transfer(Box::new(message)));
}
