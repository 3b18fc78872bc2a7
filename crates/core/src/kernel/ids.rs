//! Identifiers used within a run. They are small integers, so that tables can be arrays and events stay compact.
//!
//! Names exist only in `scenario` and `report`.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub struct $name(pub $inner);

        impl $name {
            /// Returns the ID as a table index.
            pub const fn index(self) -> usize {
                self.0 as usize
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }
    };
}

id!(
    /// A physical node, member or spare, numbered from 0 in scenario order.
    NodeId(u32)
);
id!(
    /// A key, numbered from 0 in order of first use.
    #[derive(Serialize, Deserialize)]
    KeyId(u32)
);
id!(
    /// A segment of the ring: the smallest range whose owners can differ (see `ring`).
    SegmentId(u32)
);
id!(
    /// A client session: one of a group's sessions, or a scripted client.
    SessionId(u32)
);
id!(
    /// A group of identical sessions (`users`), or one scripted client.
    GroupId(u16)
);

/// The writer of a version: a (node, epoch) pair. A node that loses its disk becomes a new actor, so that it never
/// reuses a counter for a different value (Riak's issue 679).
///
/// The low 20 bits are the node, the high 12 its epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ActorId(pub u32);

impl ActorId {
    /// The maximum number of epochs per node.
    pub const EPOCHS_MAX: u32 = 1 << 12;

    /// Creates the actor for `node` in the zero-based `epoch`.
    pub const fn new(node: NodeId, epoch: u32) -> Self {
        assert!(node.0 < 1 << 20 && epoch < ActorId::EPOCHS_MAX, "at most 2^20 nodes and 4 096 epochs");
        ActorId(epoch << 20 | node.0)
    }

    /// Returns the actor's node.
    pub const fn node(self) -> NodeId {
        NodeId(self.0 & 0xf_ffff)
    }

    /// Returns the zero-based epoch.
    pub const fn epoch(self) -> u32 {
        self.0 >> 20
    }
}

/// Identifies a client operation or a node's background exchange. Also keys the random delays of its messages.
///
/// Layout: bit 63 background, bit 62 scripted, bits 32..62 session (or node), bits 0..32 number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct OpId(pub u64);

impl OpId {
    const BACKGROUND: u64 = 1 << 63;
    const SCRIPTED: u64 = 1 << 62;

    /// Returns the ID of a session's `number`-th operation.
    pub const fn of_session(session: SessionId, number: u32) -> Self {
        OpId((session.0 as u64) << 32 | number as u64)
    }

    /// Returns the ID of a session's `number`-th operation, marked as having scriptable message delivery.
    pub const fn scripted(session: SessionId, number: u32) -> Self {
        OpId(Self::SCRIPTED | (session.0 as u64) << 32 | number as u64)
    }

    /// Returns the ID of a node's `number`-th background exchange.
    pub const fn background(node: NodeId, number: u32) -> Self {
        OpId(Self::BACKGROUND | (node.0 as u64) << 32 | number as u64)
    }

    /// Returns whether a script may control the delivery of this operation's messages.
    pub const fn is_scripted(self) -> bool {
        self.0 & (Self::BACKGROUND | Self::SCRIPTED) == Self::SCRIPTED
    }

    /// Returns whether this is a background exchange.
    pub const fn is_background(self) -> bool {
        self.0 & Self::BACKGROUND != 0
    }

    /// Returns the session. Valid only for client operations.
    pub const fn session(self) -> SessionId {
        SessionId((self.0 >> 32) as u32 & 0x3fff_ffff)
    }

    /// Returns the ID of this operation's second request, such as the put of an update.
    pub(crate) const fn second_request(self) -> OpId {
        OpId(self.0 + 1)
    }

    /// Returns the sequence number within the session or node.
    pub const fn number(self) -> u32 {
        self.0 as u32
    }
}

/// The sender or receiver of a message: a node or a client session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Endpoint(pub u32);

impl Endpoint {
    const CLIENT: u32 = 1 << 31;

    /// Returns the endpoint of a node.
    pub const fn node(node: NodeId) -> Self {
        Endpoint(node.0)
    }

    /// Returns the endpoint of a client session.
    pub const fn client(session: SessionId) -> Self {
        Endpoint(session.0 | Self::CLIENT)
    }

    /// Returns the node, or `None` for a client.
    pub const fn as_node(self) -> Option<NodeId> {
        if self.0 & Self::CLIENT == 0 { Some(NodeId(self.0)) } else { None }
    }

    /// Returns the session, or `None` for a node.
    pub const fn as_client(self) -> Option<SessionId> {
        if self.0 & Self::CLIENT != 0 { Some(SessionId(self.0 & !Self::CLIENT)) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actor_id_round_trips_node_and_epoch() {
        let actor = ActorId::new(NodeId(99), 3);
        assert_eq!((actor.node(), actor.epoch()), (NodeId(99), 3));
        let last = ActorId::new(NodeId((1 << 20) - 1), (1 << 12) - 1);
        assert_eq!((last.node(), last.epoch()), (NodeId((1 << 20) - 1), (1 << 12) - 1));
    }

    #[test]
    fn op_ids_of_different_kinds_are_distinct() {
        let session = OpId::of_session(SessionId(5), 8);
        let scripted = OpId::scripted(SessionId(5), 8);
        let background = OpId::background(NodeId(5), 8);
        assert!(session != scripted && scripted != background && background != session);
        for op in [session, scripted] {
            assert_eq!((op.session(), op.number(), op.is_background()), (SessionId(5), 8, false));
        }
        assert_eq!([session, scripted, background].map(OpId::is_scripted), [false, true, false]);
        assert!(background.is_background());
    }

    #[test]
    fn endpoint_is_either_node_or_client() {
        assert_eq!(Endpoint::node(NodeId(4)).as_node(), Some(NodeId(4)));
        assert_eq!(Endpoint::node(NodeId(4)).as_client(), None);
        assert_eq!(Endpoint::client(SessionId(4)).as_client(), Some(SessionId(4)));
        assert_eq!(Endpoint::client(SessionId(4)).as_node(), None);
    }
}
