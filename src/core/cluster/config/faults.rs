//! The kinds of faults.

use crate::kernel::ids::{GroupId, KeyId, NodeId};
use crate::network::{CutSpec, Degrade};
use crate::protocol::disk::{DiskFate, FailingAccess};

/// The data that a running node loses.
#[derive(Clone, PartialEq, Debug)]
#[doc(alias = "WipeScope")]
pub enum WipeWhat {
    Keys(Vec<KeyId>),
    /// The node loses each of its keys with this probability.
    Fraction(f64),
    All,
}

/// A change of the client load: another request rate, a hot key, or both.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Load {
    /// The factor by which the arrival rates of open-loop client groups are multiplied.
    pub factor: f64,
    /// The fraction of operations that are redirected to a single hot key.
    pub hot_key_fraction: f64,
}

/// A fault that a step of the script injects.
#[derive(Clone, PartialEq, Debug)]
pub enum Fault {
    /// The nodes' processes crash, and restart when the fault ends.
    Crash {
        nodes: Vec<NodeId>,
        disk: DiskFate,
        /// Whether the processes shut down cleanly and notify their peers.
        announced: bool,
        /// Whether the machines lose power, so that requests to them time out instead of being refused.
        silent: bool,
    },
    /// Running nodes lose data.
    Wipe {
        nodes: Vec<NodeId>,
        what: WipeWhat,
    },
    /// The nodes' processes freeze without losing state, and resume when the fault ends.
    Pause {
        nodes: Vec<NodeId>,
    },
    /// Nodes become slower.
    Slow {
        nodes: Vec<NodeId>,
        /// The factor by which the nodes' storage service times are multiplied.
        storage: f64,
        /// The factor by which the delays of the nodes' messages are multiplied.
        network: f64,
    },
    DiskError {
        nodes: Vec<NodeId>,
        on: FailingAccess,
        chance: f64,
    },
    Skew {
        nodes: Vec<NodeId>,
        clients: Vec<GroupId>,
        /// The offset that is added to the clocks, in nanoseconds.
        by: i64,
    },
    Cut(Vec<CutSpec>),
    Link {
        ends: CutSpec,
        degrade: Degrade,
    },
    Load(Load),
}

impl Fault {
    /// Returns the nodes that the fault targets. The list is empty for partitions, link faults and load changes.
    pub fn nodes(&self) -> &[NodeId] {
        match self {
            Fault::Crash { nodes, .. }
            | Fault::Wipe { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Slow { nodes, .. }
            | Fault::DiskError { nodes, .. }
            | Fault::Skew { nodes, .. } => nodes,
            Fault::Cut(_) | Fault::Link { .. } | Fault::Load(_) => &[],
        }
    }

    /// Returns a copy of the fault that affects `targets` instead. A fault without target nodes is copied unchanged.
    pub fn of_nodes(&self, targets: Vec<NodeId>) -> Fault {
        let mut fault = self.clone();
        match &mut fault {
            Fault::Crash { nodes, .. }
            | Fault::Wipe { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Slow { nodes, .. }
            | Fault::DiskError { nodes, .. }
            | Fault::Skew { nodes, .. } => *nodes = targets,
            Fault::Cut(_) | Fault::Link { .. } | Fault::Load(_) => {}
        }
        fault
    }

    /// Returns whether the fault stops the processes of its target nodes.
    pub fn stops_nodes(&self) -> bool {
        match self {
            Fault::Crash { .. } | Fault::Pause { .. } => true,
            Fault::Wipe { .. }
            | Fault::Slow { .. }
            | Fault::DiskError { .. }
            | Fault::Skew { .. }
            | Fault::Cut(_)
            | Fault::Link { .. }
            | Fault::Load(_) => false,
        }
    }

    /// Returns whether the fault makes some nodes completely unreachable from others.
    pub fn is_outage(&self) -> bool {
        match self {
            Fault::Crash { .. } | Fault::Pause { .. } | Fault::Cut(_) => true,
            Fault::Wipe { .. }
            | Fault::Slow { .. }
            | Fault::DiskError { .. }
            | Fault::Skew { .. }
            | Fault::Link { .. }
            | Fault::Load(_) => false,
        }
    }

    /// Returns whether the fault destroys data that has been flushed to disk.
    pub fn destroys_durable_data(&self) -> bool {
        match self {
            Fault::Wipe { .. } => true,
            Fault::Crash { disk, .. } => *disk == DiskFate::Lost,
            Fault::Pause { .. }
            | Fault::Slow { .. }
            | Fault::DiskError { .. }
            | Fault::Skew { .. }
            | Fault::Cut(_)
            | Fault::Link { .. }
            | Fault::Load(_) => false,
        }
    }

    /// Returns the name of this kind of fault in scenario files and results.
    pub const fn name(&self) -> &'static str {
        match self {
            Fault::Crash { .. } => "crash",
            Fault::Wipe { .. } => "wipe",
            Fault::Pause { .. } => "pause",
            Fault::Slow { .. } => "slow",
            Fault::DiskError { .. } => "disk_error",
            Fault::Skew { .. } => "skew",
            Fault::Cut(_) => "cut",
            Fault::Link { .. } => "link",
            Fault::Load(_) => "load",
        }
    }
}
