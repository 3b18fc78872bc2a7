//! What nodes know about a supervised membership change besides its log entry: the store's command, and the dead nodes
//! that take no part.

use std::collections::BTreeSet;

use crate::kernel::ids::NodeId;
use crate::protocol::membership_rules::{Command, Sources};

/// The details of a command that travel with its announcement.
#[derive(Clone, Debug)]
pub(crate) struct ChangePlan {
    pub command: Command,
    /// The command's rule, kept here because receivers ask for it for every segment.
    pub sources: Sources,
    /// The node that runs the command.
    pub runner: NodeId,
    /// The dead nodes that neither send nor receive, including one that the change removes.
    pub skipped: BTreeSet<NodeId>,
}
