//! Random faults: the classes of faults that a run may have, their frequency, duration and targets.
//!
//! Each class of faults (crashes, cuts, …) has its own stream: an additional class does not change the draws of the
//! others. The steps are drawn before the run with their times and nodes, so that a run with random faults can be
//! written as a script, and shrunk. `cluster::faults` carries them out.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod draw;
mod shapes;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::SimTime;
use crate::network::Degrade;
use crate::protocol::disk::DiskFate;

pub use draw::{DRAWS_MAX, DrawnFaults, draw, draw_counting};
pub use shapes::Shape;

/// Frequency, duration and targets of a class.
#[derive(Clone, PartialEq, Debug)]
pub struct Occurrence {
    /// Time between the beginnings of two faults, in nanoseconds.
    pub every: Dist,
    /// Duration in nanoseconds. A wiped node counts as down for this time; joins and leaves have no duration.
    pub lasts: Dist,
    /// The possible targets; `None`: all members.
    pub among: Option<Vec<NodeId>>,
    /// Groups of clients that cuts and bad links affect as well.
    pub clients: Vec<GroupId>,
}

impl Default for Occurrence {
    /// Every 10 s for 3 s, both exponential, among all.
    fn default() -> Occurrence {
        Occurrence {
            every: Dist::Exponential { mean: 10e9 },
            lasts: Dist::Exponential { mean: 3e9 },
            among: None,
            clients: Vec::new(),
        }
    }
}

/// Crashes of nodes, with what becomes of their disks.
#[derive(Clone, PartialEq, Debug)]
pub struct Crash {
    pub occurs: Occurrence,
    /// Fates of the disk and their weights.
    pub disk: Vec<(DiskFate, f64)>,
    /// The chance that the process shuts down cleanly and tells its peers.
    pub announced: f64,
}

/// Candidates that are slower.
#[derive(Clone, PartialEq, Debug)]
pub struct Slow {
    pub occurs: Occurrence,
    /// Factor on service times and delays.
    pub storage: f64,
    /// Factor on service times and delays.
    pub network: f64,
}

/// Cuts of the network, by shape.
#[derive(Clone, PartialEq, Debug)]
pub struct Cut {
    pub occurs: Occurrence,
    /// Shapes and their weights. Shapes that need more nodes than there are never occur.
    pub shapes: Vec<(Shape, f64)>,
}

/// Bad links between one node and all others.
#[derive(Clone, PartialEq, Debug)]
pub struct Link {
    pub occurs: Occurrence,
    pub degrade: Degrade,
}

/// Clocks that are wrong.
#[derive(Clone, PartialEq, Debug)]
pub struct Skew {
    pub occurs: Occurrence,
    /// The offset in nanoseconds, in either direction.
    pub by: Dist,
}

/// Data lost from running nodes.
#[derive(Clone, PartialEq, Debug)]
pub struct Wipe {
    pub occurs: Occurrence,
    /// The share of a node's keys, 0 to 1.
    pub fraction: f64,
}

/// The random faults of a run. A class that is `None` is off.
#[derive(Clone, PartialEq, Debug)]
pub struct ChaosConfig {
    /// No fault begins before this.
    pub from: SimTime,
    /// No fault begins or continues after this.
    pub to: SimTime,
    /// The chance that a class occurs in a run.
    pub present: f64,
    /// The maximum number of nodes that are crashed, paused or wiped at once.
    pub down_at_once: u32,
    pub crash: Option<Crash>,
    pub pause: Option<Occurrence>,
    pub slow: Option<Slow>,
    pub cut: Option<Cut>,
    pub link: Option<Link>,
    pub skew: Option<Skew>,
    pub wipe: Option<Wipe>,
    pub join: Option<Occurrence>,
    pub leave: Option<Occurrence>,
}

/// The nodes of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidates {
    /// Members at the start.
    pub members: Vec<NodeId>,
    /// Candidates that may join, in this order.
    pub spares: Vec<NodeId>,
    /// An administrator gives commands at the first of these that is a member and up, else at any such member.
    pub seeds: Vec<NodeId>,
    /// The greatest N of all profiles: N + 1 members stay.
    pub n: u32,
}
