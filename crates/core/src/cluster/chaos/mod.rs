//! Random fault injection: the fault classes of a run, with their frequency, duration and targets.
//!
//! Each class (crashes, partitions, …) has its own random stream, so enabling one does not change the samples of the
//! others. Times and targets are sampled before the run, so that the faults can be written out as a script and shrunk.
//! `cluster::faults` applies them. With a [`Search`], as in `check`, most runs relate their faults in episodes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod class;
mod draw;
mod episodes;
mod outages;
mod search;
mod shapes;
mod streams;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::SimTime;
use crate::network::Degrade;
use crate::protocol::disk::DiskFate;

pub use class::Class;
pub use draw::{DRAWS_MAX, DrawnFaults, draw, draw_with_search};
pub use search::Search;
pub use shapes::Shape;
pub use streams::FaultStream;

/// How often the faults of one class, such as crashes, occur, how long they last, and which nodes they affect.
#[derive(Clone, PartialEq, Debug)]
pub struct Occurrence {
    /// The time between the starts of consecutive faults, in nanoseconds.
    pub every: Dist,
    /// Duration in nanoseconds. A wiped node counts as down for this time; joins and leaves have no duration.
    pub lasts: Dist,
    /// The nodes that the faults may affect; `None` means all initial members.
    pub among: Option<Vec<NodeId>>,
    /// The client groups that partitions and degraded links also affect.
    pub clients: Vec<GroupId>,
}

impl Default for Occurrence {
    /// By default, a fault begins every 10 s and lasts 3 s on average, both exponentially distributed, and may affect
    /// any member.
    fn default() -> Occurrence {
        Occurrence {
            every: Dist::Exponential { mean: 10e9 },
            lasts: Dist::Exponential { mean: 3e9 },
            among: None,
            clients: Vec::new(),
        }
    }
}

/// The settings of random node crashes.
#[derive(Clone, PartialEq, Debug)]
pub struct Crash {
    pub occurs: Occurrence,
    /// The possible outcomes for the node's disk, each with its relative probability.
    pub disk: Vec<(DiskFate, f64)>,
    /// The probability that the process shuts down cleanly and notifies its peers.
    pub announced: f64,
    /// What a crash may take down, each equally likely. Empty means single nodes.
    pub scopes: Vec<Scope>,
}

/// A division of the nodes into failure domains, such as racks.
pub type Domains = Vec<Vec<NodeId>>;

/// The nodes that one crash takes down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Scope {
    Node,
    /// The sampled node and all others of its domain.
    Domain(Domains),
}

/// The settings of random slowdowns of nodes.
#[derive(Clone, PartialEq, Debug)]
pub struct Slow {
    pub occurs: Occurrence,
    /// The factor by which the node's storage service times are multiplied.
    pub storage: f64,
    /// The factor by which the delays of the node's messages are multiplied.
    pub network: f64,
}

/// The settings of random network partitions.
#[derive(Clone, PartialEq, Debug)]
pub struct NetworkPartition {
    pub occurs: Occurrence,
    /// The possible shapes of a cut, each with its relative probability. A shape that needs more nodes than there are
    /// never occurs.
    pub shapes: Vec<(Shape, f64)>,
}

/// The settings of random faults that degrade the links between one node and all others.
#[derive(Clone, PartialEq, Debug)]
pub struct Link {
    pub occurs: Occurrence,
    pub degrade: Degrade,
}

/// The settings of random clock skew.
#[derive(Clone, PartialEq, Debug)]
pub struct Skew {
    pub occurs: Occurrence,
    /// The magnitude of the clock offset in nanoseconds. Its sign is sampled separately.
    pub by: Dist,
}

/// The settings of random data loss on running nodes.
#[derive(Clone, PartialEq, Debug)]
pub struct Wipe {
    pub occurs: Occurrence,
    /// The fraction of its keys that a node loses, from 0 to 1.
    pub fraction: f64,
}

/// The random faults of a run. `None` disables a fault class.
#[derive(Clone, PartialEq, Debug)]
pub struct ChaosConfig {
    /// No fault begins before this time.
    pub from: SimTime,
    /// No fault begins or continues after this time.
    pub to: SimTime,
    /// The probability that an enabled fault class occurs in a run at all, sampled independently for each class.
    pub present: f64,
    /// The maximum number of nodes that are crashed, paused or wiped at once.
    pub down_at_once: u32,
    pub crash: Option<Crash>,
    pub pause: Option<Occurrence>,
    pub slow: Option<Slow>,
    pub cut: Option<NetworkPartition>,
    pub link: Option<Link>,
    pub skew: Option<Skew>,
    pub wipe: Option<Wipe>,
    pub join: Option<Occurrence>,
    pub leave: Option<Occurrence>,
}

/// The nodes that random faults and membership changes can target.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidates {
    /// The members of the ring at the start of the run.
    pub members: Vec<NodeId>,
    /// The spare nodes that may join the ring, in the order in which they join.
    pub spares: Vec<NodeId>,
    /// The seed nodes. A join or leave command goes to the first seed that is a running member, or else to another
    /// running member.
    pub seeds: Vec<NodeId>,
    /// The greatest replication factor N in use. Random leaves keep at least N + 1 members in the ring.
    pub n: u32,
}
