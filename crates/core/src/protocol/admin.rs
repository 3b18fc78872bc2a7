//! Commands that an administrator or a script gives to a node.

use crate::kernel::ids::NodeId;
use crate::ring::ChangeKind;

/// A membership change that an administrator orders (Dynamo §4.8.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admin {
    /// A node becomes a member.
    Join(NodeId),
    /// The member leaves the ring.
    Leave(NodeId),
    /// One node takes the place of another.
    Replace {
        /// The node that leaves.
        old: NodeId,
        /// The node that joins.
        new: NodeId,
    },
}

/// A background task that a script can start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    /// A gossip exchange with one peer.
    Gossip,
    /// Anti-entropy of all ranges shared with the peer.
    AntiEntropy,
    /// One scan of the hint store.
    Hints,
}

impl Admin {
    /// Returns the membership change that the command announces.
    pub(crate) fn change(self) -> ChangeKind {
        match self {
            Admin::Join(node) => ChangeKind::Join(node),
            Admin::Leave(node) => ChangeKind::Leave(node),
            Admin::Replace { old, new } => ChangeKind::Replace { old, new },
        }
    }

    /// Describes the command in words, such as "the join of n7". `names` is indexed by node id.
    pub fn described(self, names: &[String]) -> String {
        let name = |node: NodeId| &names[node.index()];
        match self {
            Admin::Join(node) => format!("the join of {}", name(node)),
            Admin::Leave(node) => format!("the leave of {}", name(node)),
            Admin::Replace { old, new } => format!("the replacement of {} by {}", name(old), name(new)),
        }
    }

    /// Describes the command once it is known whether a leave is the removal of a dead node, or a decommission.
    pub(crate) fn described_as(self, is_removal: bool, names: &[String]) -> String {
        match self {
            Admin::Leave(node) if is_removal => format!("the removal of {}", names[node.index()]),
            Admin::Leave(node) => format!("the decommission of {}", names[node.index()]),
            Admin::Join(_) | Admin::Replace { .. } => self.described(names),
        }
    }
}
