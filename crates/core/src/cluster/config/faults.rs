//! The kinds of faults, and the facts about each.
//!
//! Code that depends on what a fault does asks for a fact instead of matching on the kind, so that it also handles
//! kinds that are added later.

use crate::kernel::ids::{GroupId, KeyId, NodeId};
use crate::network::{Degrade, PartitionSpec};
use crate::protocol::disk::{DiskFate, FailingAccess};

/// The data that a running node loses.
#[derive(Clone, PartialEq, Debug)]
pub enum WipeScope {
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
        what: WipeScope,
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
    Cut(Vec<PartitionSpec>),
    Link {
        ends: PartitionSpec,
        degrade: Degrade,
    },
    Load(Load),
}

/// What a kind of fault does, whatever its parameters are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FaultFacts {
    /// The name in scenario files and results.
    pub name: &'static str,
    /// The name in a sentence, as in "the slowdown of n2".
    pub label: &'static str,
    /// The state of a target in the label of a table row, as in "n2 down". With `None`, the row is labelled "during".
    pub phase: Option<&'static str>,
    /// Whether the fault takes `for`. Otherwise it ends as it begins.
    pub lasts: bool,
    /// Whether the fault takes `in_turn`.
    pub takes_turns: bool,
    /// Whether the cluster can recover only after the fault has ended.
    pub needs_recovery: bool,
    process: Process,
    messages: Messages,
    disk: Disk,
    /// Whether the fault always destroys flushed data, which voids the guarantees of durability.
    pub loses_data: bool,
    /// Whether the fault offsets clocks, which clients have too.
    pub skews_clocks: bool,
    /// Whether operations may fail although enough replicas are running and reachable.
    pub threatens_availability: bool,
}

/// What a fault does to the processes of its nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Process {
    Runs,
    Pauses,
    Crashes,
}

/// What a fault does to the messages of its nodes or links. Any effect disables the network's fast path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Messages {
    Unchanged,
    /// Messages may be late, and therefore out of order, but all arrive.
    Delayed,
    DelayedOrLost,
    /// No message passes, which a perfect failure detector sees.
    Blocked,
}

/// What a fault does to the disk accesses of its nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Disk {
    Unchanged,
    /// Service times are multiplied, so a disk that takes no time is not affected.
    Slowed,
    /// Accesses may fail. This disables the fast path for disks that take no time, and triggers `stops_on_error`.
    Failing,
}

#[rustfmt::skip]
impl FaultFacts {
    pub const CRASH: FaultFacts = FaultFacts {
        name: "crash", label: "crash", phase: Some("down"), lasts: true, takes_turns: true, needs_recovery: true,
        process: Process::Crashes, messages: Messages::Unchanged, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: false, threatens_availability: false,
    };
    pub const WIPE: FaultFacts = FaultFacts {
        name: "wipe", label: "wipe", phase: None, lasts: false, takes_turns: true, needs_recovery: true,
        process: Process::Runs, messages: Messages::Unchanged, disk: Disk::Unchanged,
        loses_data: true, skews_clocks: false, threatens_availability: false,
    };
    pub const PAUSE: FaultFacts = FaultFacts {
        name: "pause", label: "pause", phase: Some("paused"), lasts: true, takes_turns: true, needs_recovery: true,
        process: Process::Pauses, messages: Messages::Unchanged, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: false, threatens_availability: false,
    };
    pub const SLOW: FaultFacts = FaultFacts {
        name: "slow", label: "slowdown", phase: None, lasts: true, takes_turns: true, needs_recovery: true,
        process: Process::Runs, messages: Messages::Delayed, disk: Disk::Slowed,
        loses_data: false, skews_clocks: false, threatens_availability: true,
    };
    pub const DISK_ERROR: FaultFacts = FaultFacts {
        name: "disk_error", label: "disk error", phase: None, lasts: true, takes_turns: true, needs_recovery: true,
        process: Process::Runs, messages: Messages::Unchanged, disk: Disk::Failing,
        loses_data: false, skews_clocks: false, threatens_availability: true,
    };
    pub const SKEW: FaultFacts = FaultFacts {
        name: "skew", label: "clock skew", phase: None, lasts: true, takes_turns: false, needs_recovery: false,
        process: Process::Runs, messages: Messages::Unchanged, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: true, threatens_availability: false,
    };
    pub const CUT: FaultFacts = FaultFacts {
        name: "cut", label: "cut", phase: None, lasts: true, takes_turns: false, needs_recovery: true,
        process: Process::Runs, messages: Messages::Blocked, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: false, threatens_availability: false,
    };
    pub const LINK: FaultFacts = FaultFacts {
        name: "link", label: "bad link", phase: None, lasts: true, takes_turns: false, needs_recovery: true,
        process: Process::Runs, messages: Messages::DelayedOrLost, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: false, threatens_availability: true,
    };
    pub const LOAD: FaultFacts = FaultFacts {
        name: "load", label: "load change", phase: None, lasts: true, takes_turns: false, needs_recovery: true,
        process: Process::Runs, messages: Messages::Unchanged, disk: Disk::Unchanged,
        loses_data: false, skews_clocks: false, threatens_availability: false,
    };
}

impl FaultFacts {
    pub fn pauses(&self) -> bool {
        self.process == Process::Pauses
    }

    pub fn crashes(&self) -> bool {
        self.process == Process::Crashes
    }

    /// Returns whether the fault may end a process, on a cluster with this value of `storage.stops_on_error`.
    pub fn may_crash(&self, stops_on_error: bool) -> bool {
        self.crashes() || stops_on_error && self.fails_disk()
    }

    pub fn stops_nodes(&self) -> bool {
        self.process != Process::Runs
    }

    pub fn affects_messages(&self) -> bool {
        self.messages != Messages::Unchanged
    }

    pub(crate) fn delays_messages(&self) -> bool {
        matches!(self.messages, Messages::Delayed | Messages::DelayedOrLost)
    }

    pub fn may_lose_messages(&self) -> bool {
        matches!(self.messages, Messages::DelayedOrLost | Messages::Blocked)
    }

    pub fn blocks_messages(&self) -> bool {
        self.messages == Messages::Blocked
    }

    pub fn slows_disk(&self) -> bool {
        self.disk == Disk::Slowed
    }

    pub fn fails_disk(&self) -> bool {
        self.disk == Disk::Failing
    }

    /// Returns whether the fault makes some nodes completely unreachable from others.
    pub fn is_outage(&self) -> bool {
        self.stops_nodes() || self.blocks_messages()
    }
}

impl Fault {
    pub const fn facts(&self) -> &'static FaultFacts {
        match self {
            Fault::Crash { .. } => &FaultFacts::CRASH,
            Fault::Wipe { .. } => &FaultFacts::WIPE,
            Fault::Pause { .. } => &FaultFacts::PAUSE,
            Fault::Slow { .. } => &FaultFacts::SLOW,
            Fault::DiskError { .. } => &FaultFacts::DISK_ERROR,
            Fault::Skew { .. } => &FaultFacts::SKEW,
            Fault::Cut(_) => &FaultFacts::CUT,
            Fault::Link { .. } => &FaultFacts::LINK,
            Fault::Load(_) => &FaultFacts::LOAD,
        }
    }

    /// Returns the nodes and the links that the fault targets.
    fn targets(&self) -> (&[NodeId], &[PartitionSpec]) {
        match self {
            Fault::Crash { nodes, .. }
            | Fault::Wipe { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Slow { nodes, .. }
            | Fault::DiskError { nodes, .. }
            | Fault::Skew { nodes, .. } => (nodes, &[]),
            Fault::Cut(cuts) => (&[], cuts),
            Fault::Link { ends, .. } => (&[], std::slice::from_ref(ends)),
            Fault::Load(_) => (&[], &[]),
        }
    }

    /// Returns the nodes that the fault targets. The list is empty for partitions, link faults and load changes.
    pub fn nodes(&self) -> &[NodeId] {
        self.targets().0
    }

    /// Returns the links that the fault targets. The list is empty for a fault of nodes.
    pub fn links(&self) -> &[PartitionSpec] {
        self.targets().1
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
        self.facts().stops_nodes()
    }

    /// Returns whether the fault makes some nodes completely unreachable from others.
    pub fn is_outage(&self) -> bool {
        self.facts().is_outage()
    }

    /// Returns whether the fault destroys data that has been flushed to disk.
    pub fn destroys_durable_data(&self) -> bool {
        self.facts().loses_data || matches!(self, Fault::Crash { disk: DiskFate::Lost, .. })
    }

    /// Returns the name of this kind of fault in scenario files and results.
    pub const fn name(&self) -> &'static str {
        self.facts().name
    }
}
