//! The messages of gossip, and their sizes on the wire.
//!
//! For speed a message carries a handle of the whole view, but has the size of a real message: a digest, plus the
//! changes that the receiver lacks. The sender of a request cannot know those changes, so their size is added to the
//! reply. Two nodes with equal views need no reply.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::node::members::detector::Rumour;
use crate::protocol::config::GossipMode;
use crate::ring::View;

/// The size on the wire of a membership view's digest: the view's hash, its length, and the hashes of its newest
/// chunks.
pub(in crate::node) const DIGEST_BYTES: u64 = 96;

/// The size on the wire of one membership change: its time of issue, its kind, and one or two node ids.
const ENTRY_BYTES: u64 = 24;

/// A gossip message between two nodes. `entries` is the number of membership changes that count towards its size on the
/// wire.
#[derive(Clone, Debug)]
pub enum GossipMessage {
    /// The request that opens a gossip exchange. Depending on `mode`, it pushes the sender's view, pulls the
    /// receiver's, or does both. A pull has only the size of a digest. `together` marks a synchronous round, which all
    /// nodes begin at the same instant.
    Tell { view: View, entries: u32, mode: GossipMode, together: bool },
    /// The reply with the responder's view. `entries` counts the changes that the requester lacked and, in push-pull
    /// mode, also the changes that the responder lacked.
    Answer { view: View, entries: u32 },
    /// Claims about which nodes are suspected, sent if suspicion is gossiped. `answers` marks a reply, which is not
    /// answered again.
    Rumours { rumours: Vec<Rumour>, answers: bool },
}

impl GossipMessage {
    /// Returns the size of the message's payload on the wire, in bytes.
    pub fn bytes(&self) -> u64 {
        match self {
            GossipMessage::Tell { entries, .. } | GossipMessage::Answer { entries, .. } => {
                DIGEST_BYTES + ENTRY_BYTES * u64::from(*entries)
            }
            GossipMessage::Rumours { rumours, .. } => Rumour::BYTES * rumours.len() as u64,
        }
    }
}
